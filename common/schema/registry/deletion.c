/* Deletes versions and subjects: first softly, which keeps their ids and settings, and then permanently. */
#include "common/schema/registry/pass.h"

const struct schema_version *deletion_find_referrer(const struct pass *pass, int32_t version, bool deleted)
{
    const struct schema_version *each;

    for (size_t at = 0; (each = schema_table_next(pass->table, &at)) != NULL;) {
        if ((deleted || !each->deleted) && (version > 0 || !string_equal(each->subject, pass->subject)) &&
            schema_refers_to(each->entry, pass->subject, version)) {
            return each;
        }
    }
    return NULL;
}

static bool deletion_is_allowed(struct pass *pass, int32_t version, bool permanent)
{
    const struct schema_version *referrer = deletion_find_referrer(pass, version, permanent);

    if (settings_allow_change(pass) && referrer != NULL) {
        const struct string name = pass_may_read(pass, referrer->subject) ? referrer->subject : STRING("a subject");

        pass_fail(pass, REGISTRY_REFERENCED,
                  "One or more references exist to the schema. First delete version %d of %.*s (id %d)%s.",
                  referrer->version, STRING_ARGS(name), referrer->entry->definition.id,
                  permanent ? " permanently" : "");
    }
    return !pass_is_stopped(pass);
}

void route_delete_version(struct pass *pass)
{
    const bool permanent = pass_flag(pass, "permanent");
    const bool latest = pass_version_number(pass) == SCHEMA_VERSION_LATEST;
    const struct schema_version *version = pass_find_version(pass, permanent || !latest);

    if (version == NULL) {
        return;
    }
    if (permanent && !version->deleted) {
        pass_fail(pass, REGISTRY_VERSION_NOT_DELETED,
                  "Subject '%.*s' Version %d was not deleted first before being permanently deleted",
                  STRING_ARGS(pass->subject), version->version);
    } else if (!permanent && version->deleted) {
        pass_fail(pass, REGISTRY_VERSION_IS_DELETED,
                  "Subject '%.*s' Version %d was soft deleted. Set permanent=true to delete permanently",
                  STRING_ARGS(pass->subject), version->version);
    }
    if (!deletion_is_allowed(pass, version->version, permanent)) {
        return;
    }
    struct schema_version deleted = *version;

    deleted.deleted = true;
    if (permanent) {
        records_remove(pass, (struct schema_record_key){SCHEMA_RECORD_VERSION, pass->subject, version->version});
    } else {
        records_put_version(pass, &deleted);
    }
    if (permanent && version == schema_table_newest(pass->table, pass->subject) &&
        schema_version_older(version) == NULL) {
        settings_forget(pass);
    }
    json_number(&pass->json, version->version);
}

/* The record names the highest version even if that is deleted already, because compaction keeps only the last one. */
static void deletion_put_subject(struct pass *pass, int32_t highest)
{
    struct buffer value = {0};
    struct json_writer json;

    json_writer_init(&json, &value);
    json_begin_object(&json);
    json_member_string(&json, "subject", pass->subject);
    json_member_number(&json, "version", highest);
    json_end_object(&json);
    records_put(pass, (struct schema_record_key){SCHEMA_RECORD_DELETE_SUBJECT, pass->subject, 0}, buffer_bytes(&value));
    buffer_deinit(&value);
}

void route_delete_subject(struct pass *pass)
{
    const bool permanent = pass_flag(pass, "permanent");
    const bool live = schema_table_version(pass->table, pass->subject, SCHEMA_VERSION_LATEST) != NULL;

    if (!pass_require_subject(pass, true)) {
        return;
    }
    if (permanent && live) {
        pass_fail(pass, REGISTRY_SUBJECT_NOT_DELETED,
                  "Subject '%.*s' was not deleted first before being permanently deleted", STRING_ARGS(pass->subject));
    } else if (!permanent && !live) {
        pass_fail(pass, REGISTRY_SUBJECT_IS_DELETED,
                  "Subject '%.*s' was soft deleted. Set permanent=true to delete permanently",
                  STRING_ARGS(pass->subject));
    }
    if (!deletion_is_allowed(pass, 0, permanent)) {
        return;
    }
    const struct schema_version *each = schema_table_newest(pass->table, pass->subject);

    if (permanent) {
        settings_forget(pass);
    } else {
        deletion_put_subject(pass, each->version);
    }
    for (; permanent && each != NULL; each = schema_version_older(each)) {
        records_remove(pass, (struct schema_record_key){SCHEMA_RECORD_VERSION, pass->subject, each->version});
    }
    pass->query = permanent ? STRING("deleted=true") : STRING("");
    route_list_versions(pass);
}
