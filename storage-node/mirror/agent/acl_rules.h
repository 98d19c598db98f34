/* Which ACLs a link creates and deletes, and which it lists as differences. Pure. */
#ifndef MIRROR_ACL_RULES_H
#define MIRROR_ACL_RULES_H

#include "common/metadata/acls.h"
#include "storage-node/mirror/agent/findings.h"

#include "wire/describe_acls.h"

/* In this order, no step allows anything that neither the old nor the new ACLs allow. */
enum acl_stage { ACL_ADD_DENIALS, ACL_DROP_GRANTS, ACL_ADD_GRANTS, ACL_DROP_DENIALS, ACL_STAGES };

struct acl_plan {
    struct acl *changes[ACL_STAGES]; /* they borrow the strings of the source's response and of the scope */
    size_t counts[ACL_STAGES];
    int32_t wanted; /* the source's ACLs that the link copies */
    bool needs_origins; /* a further ACL would be listed if all mirrors were among the scope's `reversed` */
};

/* Names of resources of one type, ascending. */
struct acl_names {
    struct string *items;
    size_t count;
};

/* What exists in this cluster, or is about to. */
struct acl_scope {
    const struct mirror_link *link;
    const struct acl_set *acls;
    struct acl_names mirrors;  /* the link's unpromoted topics */
    struct acl_names reversed; /* those of them that have been reversed, or return to this cluster as new copies */
    struct acl_names promoted;
    struct acl_names local_topics; /* all others, except internal ones */
    struct acl_names local_groups; /* with offsets on those */
    struct acl_names link_groups;  /* with offsets on the link's topics only */
    bool groups_unknown;           /* no right on a group may be added */
    bool oauth_groups_on;          /* ACLs for Group:NAME have an effect here */
};

void acl_names_sort(struct acl_names *names);
/* Adds to scope->reversed the mirrors whose originals the source, by its `report`, has taken over from the cluster
 * `cluster_id`. The ACLs of a topic that was deleted and added instead of reversed are just as outdated. */
void acl_scope_add_returning(struct acl_scope *scope, const struct mirror_report *report, struct string cluster_id,
                             struct arena *arena);
/* No ACL that the plan creates covers a local topic or group, and it deletes only the link's ACLs. An ACL that would
 * cover one is confined: it is copied for each name of the link that it covers. */
struct acl_plan agent_plan_acls(const struct describe_acls_response *source, const struct acl_scope *scope,
                                struct arena *arena, struct findings *findings);
/* For a link that copies no ACLs: adds a loss for each of the source's that covers a mirror and does not exist here.
 * Those that serve the migration itself are exempt: of `user`, as whom the link signs in, and denials of Write. */
void agent_find_missing_acls(const struct describe_acls_response *source, const struct acl_scope *scope,
                             struct string user, struct arena *arena, struct findings *findings);

#endif
