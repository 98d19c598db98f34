/* See acl_verdict.h. */
#include "common/security/acl_verdict.h"

#include "common/acl/groups.h"
#include "common/sasl/membership.h"

static bool applies(const struct acl *acl, const struct acl *question, struct string groups)
{
    return (string_equal(acl->principal, question->principal) || string_equal(acl->principal, ACL_EVERY_PRINCIPAL) ||
            acl_groups_have(groups, acl->principal)) &&
           acl_covers_address(acl, question->host) && acl->operation >= ACL_ALL && acl->operation < ACL_OPERATIONS &&
           (acl_operations(acl) & ACL_BIT(question->operation)) != 0;
}

struct acl_verdict acl_decide(const struct acl *question, struct string groups, const struct acl_settings *settings,
                              struct string members, const struct acl *acls, size_t count)
{
    const struct acl *allowing = NULL;
    bool covered = false;

    if (!settings->enabled) {
        return (struct acl_verdict){.reason = ACL_REASON_NO_AUTHORIZER, .allowed = true};
    }
    if (principal_list_has(members, question->principal)) {
        return (struct acl_verdict){.reason = ACL_REASON_MEMBER, .allowed = true};
    }
    if (principal_list_has(settings->super_users, question->principal)) {
        return (struct acl_verdict){.reason = ACL_REASON_SUPER_USER, .allowed = true};
    }
    for (size_t i = 0; i < count; i++) {
        if (!acl_covers_resource(&acls[i], (enum acl_resource_type)question->resource_type, question->name)) {
            continue;
        }
        covered = true;
        if (!applies(&acls[i], question, groups)) {
            continue;
        }
        if (acls[i].permission != ACL_ALLOW) {
            return (struct acl_verdict){.rule = &acls[i], .reason = ACL_REASON_RULE, .allowed = false};
        }
        allowing = allowing != NULL ? allowing : &acls[i];
    }
    if (allowing != NULL) {
        return (struct acl_verdict){.rule = allowing, .reason = ACL_REASON_RULE, .allowed = true};
    }
    if (!covered && settings->allow_if_no_acl) {
        return (struct acl_verdict){.reason = ACL_REASON_NO_ACL, .allowed = true};
    }
    return (struct acl_verdict){.reason = ACL_REASON_DEFAULT, .allowed = false};
}
