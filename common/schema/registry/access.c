/* Who may do what with a subject. A subject that names a topic follows that topic's ACLs. Any other is shared:
 * everybody reads it, any producer may create it outside the prefixes of other teams, and changing it needs a topic ACL
 * that covers its name. See docs/decisions/0102-teams.md. */
#include "common/schema/registry/pass.h"

#include "common/metadata/dead_letter_owner.h"
#include "common/metadata/image.h"
#include "common/metadata/topic_name.h"
#include "common/schema/standard_imports.h"

#include <ctype.h>

/* Whether `name` is written like the full name of a record, and not like a word or a file. */
static bool access_is_record_name(struct string name)
{
    const char *dot = memrchr(name.data, '.', name.size);
    const char *simple = dot != NULL ? dot + 1 : name.data;

    return simple < name.data + name.size && isupper((uint8_t)*simple);
}

/* The T of T-key, T-value or T-RECORD; null for a shared subject. */
static struct string access_topic_of(const struct pass *pass, struct string subject)
{
    const char *hyphen = memrchr(subject.data, '-', subject.size);

    if (hyphen == NULL) {
        return STRING_NULL;
    }
    const struct string topic = {subject.data, (size_t)(hyphen - subject.data)};
    const struct string rest = {hyphen + 1, subject.size - topic.size - 1};
    const struct image *image = pass->state->image;
    struct string stem;

    if (!topic_name_valid(topic) || schema_name_split(rest, '.', STRING("proto"), &stem)) {
        return STRING_NULL;
    }
    if (string_is(rest, "key") || string_is(rest, "value") || access_is_record_name(rest)) {
        return topic;
    }
    /* The title of a JSON Schema may have hyphens itself. */
    for (stem = topic; image != NULL && stem.size > 0; stem.size--) {
        if (subject.data[stem.size] == '-' && image_topic_by_name(image, stem) != NULL) {
            return stem;
        }
    }
    return STRING_NULL;
}

bool pass_may_read(const struct pass *pass, struct string subject)
{
    const struct acl_view *acls = pass->exchange->request.acls;
    const struct string topic = acls != NULL && subject.data != NULL ? access_topic_of(pass, subject) : STRING_NULL;

    return topic.data == NULL || acl_view_allows(acls, ACL_DESCRIBE, ACL_TOPIC, topic) ||
           (pass->state->image != NULL && dead_letters_are_readable(pass->state->image, acls, topic) &&
            !acl_view_denies(acls, ACL_DESCRIBE, ACL_TOPIC, topic));
}

/* What the operation on a subject needs. The name is in the pass's arena. */
static struct acl access_need(const struct pass *pass, enum acl_operation operation, struct string subject)
{
    if (subject.data == NULL) {
        return (struct acl){.operation = ACL_ALTER, .resource_type = ACL_CLUSTER, .name = ACL_CLUSTER_NAME};
    }
    const struct string topic = access_topic_of(pass, subject);

    return (struct acl){.operation = (int8_t)operation,
                        .resource_type = ACL_TOPIC,
                        .name = arena_copy_string(pass->arena, topic.data != NULL ? topic : subject)};
}

bool pass_authorize(struct pass *pass, enum acl_operation operation, struct string subject)
{
    const struct acl need = access_need(pass, operation, subject);

    if (operation == ACL_DESCRIBE ? pass_may_read(pass, subject)
                                  : acl_view_allows(pass->exchange->request.acls, (enum acl_operation)need.operation,
                                                    (enum acl_resource_type)need.resource_type, need.name)) {
        return true;
    }
    pass->exchange->response.denied = need;
    if (subject.data == NULL) {
        return pass_fail(pass, REGISTRY_DENIED, "User is denied this operation: it needs Alter on the cluster.");
    }
    return pass_fail(pass, REGISTRY_DENIED, "User is denied this operation on subject '%.*s': it needs %s on topic:%s.",
                     STRING_ARGS(subject), acl_operation_name(need.operation), need.name.data);
}

static bool access_is_same(const void *value, const void *wanted)
{
    return value == wanted;
}

/* Whether a schema that the caller may read refers to `entry`, directly or not, and through `version` if that is given.
 * The caller could not decode its records otherwise. */
static bool access_is_referred_to(const struct pass *pass, const struct schema_entry *entry,
                                  const struct schema_version *version)
{
    const struct schema_version *each;
    struct buffer queue = {0}; /* of pointers to versions */
    struct map met = {0};
    bool found = false;

    for (size_t at = 0; (each = schema_table_next(pass->table, &at)) != NULL;) {
        if (each->entry->definition.reference_count > 0 && pass_may_read(pass, each->subject)) {
            buffer_append(&queue, (const void *)&each, sizeof(void *));
        }
    }
    for (size_t at = 0; at < queue.size && !found; at += sizeof(void *)) {
        memcpy((void *)&each, queue.data + at, sizeof(void *));
        const struct schema_definition *from = &each->entry->definition;

        for (size_t i = 0; i < from->reference_count && !found; i++) {
            each = schema_table_version(pass->table, from->references[i].subject, from->references[i].version);
            if (each != NULL && map_find(&met, hash_u64((uintptr_t)each), access_is_same, each) == NULL) {
                map_insert(&met, hash_u64((uintptr_t)each), (void *)each);
                buffer_append(&queue, (const void *)&each, sizeof(void *));
                found = version != NULL ? each == version : each->entry == entry;
            }
        }
    }
    buffer_deinit(&queue);
    map_deinit(&met);
    return found;
}

bool pass_authorize_schema(struct pass *pass, const struct schema_entry *entry)
{
    const struct schema_version *each = entry->versions;

    do {
        if (pass_may_read(pass, each->subject)) {
            return true;
        }
        each = each->next;
    } while (each != NULL);
    if (access_is_referred_to(pass, entry, NULL)) {
        return true;
    }
    /* The message names no subject, because the caller may not know its topic. */
    pass->exchange->response.denied = access_need(pass, ACL_DESCRIBE, entry->versions->subject);
    pass->exchange->response.reports_absence = true;
    return pass_fail(pass, REGISTRY_DENIED, "User is denied this schema: it needs Describe on a topic that uses it.");
}

bool pass_authorize_version(struct pass *pass, struct string subject, const struct schema_version *version)
{
    return pass_may_read(pass, subject) || (version != NULL && access_is_referred_to(pass, NULL, version)) ||
           pass_authorize(pass, ACL_DESCRIBE, subject);
}

static bool access_find_any(void *found, const struct stored_acl *stored)
{
    (void)stored;
    *(bool *)found = true;
    return false;
}

/* Whether somebody has All on exactly this prefix of topics, as a team has. */
static bool access_is_team_prefix(const struct acl_view *acls, struct string prefix)
{
    const struct acl filter = {.name = prefix,
                               .resource_type = ACL_TOPIC,
                               .pattern_type = ACL_PREFIXED,
                               .operation = ACL_ALL,
                               .permission = ACL_ALLOW};
    bool found = false;

    (void)acl_set_select(acls->set, &filter, access_find_any, &found);
    return found;
}

/* Whether the caller may write to some name that begins with `prefix`. */
static bool access_writes_under(const struct acl_view *acls, struct string prefix)
{
    bool writes = acl_view_allows(acls, ACL_WRITE, ACL_TOPIC, prefix);

    for (size_t i = 0; i < acl_set_count(acls->set) && !writes; i++) {
        const struct acl *acl = &acl_set_at(acls->set, i)->acl;

        writes = acl->resource_type == ACL_TOPIC && string_starts_with(acl->name, prefix) &&
                 acl_view_allows(acls, ACL_WRITE, ACL_TOPIC, acl->name);
    }
    return writes;
}

/* Whether the subject begins with the prefix of a team under which the caller may write nothing. `dotted` is the
 * subject with dots for slashes. A prefix that ends within a word does not count: topic:c* must not reserve
 * com.example.Order. */
static bool access_is_reserved(const struct acl_view *acls, struct string subject, const char *dotted)
{
    for (size_t size = 1; size <= subject.size; size++) {
        const struct string path = {subject.data, size};
        const struct string prefix = {dotted, size};

        if ((size == subject.size || !isalnum((uint8_t)dotted[size - 1]) || !isalnum((uint8_t)dotted[size])) &&
            (access_is_team_prefix(acls, prefix) || access_is_team_prefix(acls, path)) &&
            !access_writes_under(acls, prefix) && !access_writes_under(acls, path)) {
            return true;
        }
    }
    return false;
}

/* Whether the caller may create the pass's shared subject without an ACL that covers it. */
static bool access_may_create(const struct pass *pass, const struct acl_view *acls)
{
    const struct string subject = pass->subject;
    char *dotted = arena_need(pass->arena, subject.size + 1, 1);

    /* The prefix pay. also reserves pay/refund.proto, for a team whose grant has no ACL for paths. */
    memcpy(dotted, subject.data, subject.size);
    for (char *slash; (slash = memchr(dotted, '/', subject.size)) != NULL;) {
        *slash = '.';
    }
    return schema_table_newest(pass->table, subject) == NULL && acl_view_allows_some(acls, ACL_WRITE, ACL_TOPIC) &&
           !acl_view_denies(acls, ACL_WRITE, ACL_TOPIC, subject) &&
           (schema_import_is_standard(subject) || !access_is_reserved(acls, subject, dotted));
}

bool pass_authorize_registration(struct pass *pass, bool adds)
{
    const struct acl_view *acls = pass->exchange->request.acls;

    if (pass->state->registration_needs_alter) {
        return pass_authorize(pass, adds ? ACL_ALTER : ACL_DESCRIBE, pass->subject);
    }
    if (acls != NULL && access_topic_of(pass, pass->subject).data == NULL && (!adds || access_may_create(pass, acls))) {
        return true;
    }
    return pass_authorize(pass, ACL_WRITE, pass->subject);
}
