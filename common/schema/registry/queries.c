/* The routes that read schemas, versions and subjects. Lists have only what the caller may read. */
#include "common/schema/registry/pass.h"

#include <stdlib.h>

#define METADATA_PAIRS_MAX 16

/* Versions on their way into a response. */
struct version_list {
    struct buffer rows; /* of struct schema_version */
    bool live;          /* which ones it takes */
    bool deleted;
};

bool schema_refers_to(const struct schema_entry *entry, struct string subject, int32_t version)
{
    for (size_t i = 0; i < entry->definition.reference_count; i++) {
        const struct schema_reference *reference = &entry->definition.references[i];

        if ((version == 0 || reference->version == version) && string_equal(reference->subject, subject)) {
            return true;
        }
    }
    return false;
}

int32_t pass_version_number(struct pass *pass)
{
    int32_t number = SCHEMA_VERSION_LATEST;

    if (string_is(pass->number, "latest") ||
        (registry_parse_int32(pass->number, &number) && (number > 0 || number == SCHEMA_VERSION_LATEST))) {
        return number;
    }
    pass_fail(pass, REGISTRY_INVALID_VERSION,
              "The specified version '%.*s' is not a valid version id. Allowed values are between [1, 2^31-1] and the "
              "string \"latest\"", STRING_ARGS(pass->number));
    return 0;
}

static const struct schema_version *query_latest(const struct pass *pass, struct string subject, bool deleted)
{
    return deleted ? schema_table_newest(pass->table, subject)
                   : schema_table_version(pass->table, subject, SCHEMA_VERSION_LATEST);
}

bool pass_require_subject(struct pass *pass, bool deleted)
{
    return query_latest(pass, pass->subject, deleted) != NULL ||
           pass_fail(pass, REGISTRY_NO_SUBJECT, "Subject '%.*s' not found.", STRING_ARGS(pass->subject));
}

const struct schema_version *pass_find_version(struct pass *pass, bool deleted)
{
    const int32_t number = pass_version_number(pass);
    const struct schema_version *version = number == SCHEMA_VERSION_LATEST
                                               ? query_latest(pass, pass->subject, deleted)
                                               : schema_table_version(pass->table, pass->subject, number);

    if (pass_authorize_version(pass, pass->subject, version) && pass_require_subject(pass, deleted) &&
        (version == NULL || (version->deleted && !deleted))) {
        pass_fail(pass, REGISTRY_NO_VERSION, "Version %d not found.", number);
    }
    return pass_is_stopped(pass) ? NULL : version;
}

/* --- lists --- */

static struct version_list version_list_of(const struct pass *pass)
{
    const bool only_deleted = pass_flag(pass, "deletedOnly");

    return (struct version_list){.live = !only_deleted, .deleted = only_deleted || pass_flag(pass, "deleted")};
}

static void version_list_offer(struct version_list *list, const struct pass *pass, const struct schema_version *version)
{
    if ((version->deleted ? list->deleted : list->live) && pass_may_read(pass, version->subject)) {
        buffer_append(&list->rows, version, sizeof(*version));
    }
}

/* Offers the versions of the subjects with the requested prefix, or the highest of each, a live one if there is any. */
static void version_list_offer_all(struct version_list *list, const struct pass *pass, bool one_for_each_subject)
{
    struct string prefix = pass_parameter(pass, "subjectPrefix", 0);
    const struct schema_version *each;

    if (string_starts_with(prefix, STRING(":*:")) || string_starts_with(prefix, STRING(":.:"))) {
        prefix = (struct string){prefix.data + strlen(":*:"), prefix.size - strlen(":*:")};
    }
    for (size_t at = 0; (each = schema_table_next(pass->table, &at)) != NULL;) {
        if ((prefix.size == 0 || string_starts_with(each->subject, prefix)) &&
            (!one_for_each_subject || each == schema_table_newest(pass->table, each->subject))) {
            const struct schema_version *live = one_for_each_subject ? query_latest(pass, each->subject, false) : NULL;

            version_list_offer(list, pass, live != NULL ? live : each);
        }
    }
}

static int32_t query_integer(struct pass *pass, const char *name, int32_t number)
{
    const struct string text = pass_parameter(pass, name, 0);

    if (text.size > 0 && !registry_parse_int32(text, &number)) {
        pass_fail(pass, REGISTRY_BAD_REQUEST, "The parameter %s must be an integer.", name);
    }
    return number;
}

/* Writes the requested page as an array, with one of the rows that `order` finds equal, and frees the list. */
static void version_list_respond(struct version_list *list, struct pass *pass, int (*order)(const void *, const void *),
                                 void (*write)(struct pass *pass, const struct schema_version *version))
{
    struct schema_version *rows = (void *)list->rows.data;
    const size_t count = list->rows.size / sizeof(*rows);
    int64_t offset = query_integer(pass, "offset", 0);
    int64_t limit = query_integer(pass, "limit", -1);

    if (count > 0) {
        qsort(rows, count, sizeof(*rows), order);
    }
    pass->query = STRING(""); /* rows have no formats */
    limit = limit > 0 ? limit : INT64_MAX;
    json_begin_array(&pass->json);
    for (size_t i = 0; i < count && limit > 0 && pass->error == 0; i++) { /* one pass asks for all analyses */
        if ((i == 0 || order(&rows[i - 1], &rows[i]) != 0) && offset-- <= 0) {
            write(pass, &rows[i]);
            limit--;
        }
        if (pass->exchange->response.body.size > REGISTRY_RESPONSE_BYTES_MAX) {
            pass_fail(pass, REGISTRY_UNPROCESSABLE, "The list exceeds %u MiB: ask for parts, with offset and limit.",
                      REGISTRY_RESPONSE_BYTES_MAX >> 20);
        }
    }
    json_end_array(&pass->json);
    buffer_deinit(&list->rows);
}

static int order_by_subject(const void *a, const void *b)
{
    return string_compare(((const struct schema_version *)a)->subject, ((const struct schema_version *)b)->subject);
}

static int order_by_version(const void *a, const void *b)
{
    const int order = order_by_subject(a, b);

    return order != 0 ? order
                      : ((const struct schema_version *)a)->version - ((const struct schema_version *)b)->version;
}

static int order_by_id(const void *a, const void *b)
{
    return ((const struct schema_version *)a)->entry->definition.id -
           ((const struct schema_version *)b)->entry->definition.id;
}

static void row_subject(struct pass *pass, const struct schema_version *version)
{
    json_string(&pass->json, version->subject);
}

static void row_number(struct pass *pass, const struct schema_version *version)
{
    json_number(&pass->json, version->version);
}

static void row_signed_number(struct pass *pass, const struct schema_version *version)
{
    json_number(&pass->json, version->deleted ? -version->version : version->version);
}

static void row_id(struct pass *pass, const struct schema_version *version)
{
    json_number(&pass->json, version->entry->definition.id);
}

static void row_pair(struct pass *pass, const struct schema_version *version)
{
    json_begin_object(&pass->json);
    json_member_string(&pass->json, "subject", version->subject);
    json_member_number(&pass->json, "version", version->version);
    json_end_object(&pass->json);
}

static void row_schema(struct pass *pass, const struct schema_version *version)
{
    pass_write_schema(pass, version->entry, version);
}

void route_list_schemas(struct pass *pass)
{
    struct version_list list = version_list_of(pass);

    if (pass_parameter(pass, "ruleType", 0).size > 0) {
        pass_fail(pass, REGISTRY_BAD_REQUEST, "The parameter ruleType is not supported.");
    }
    pass->aliases = pass_flag(pass, "aliases") ? settings_list_aliases(pass) : NULL;
    version_list_offer_all(&list, pass, pass_flag(pass, "latestOnly"));
    version_list_respond(&list, pass, order_by_version, row_schema);
}

void route_list_subjects(struct pass *pass)
{
    struct version_list list = version_list_of(pass);

    version_list_offer_all(&list, pass, true);
    version_list_respond(&list, pass, order_by_subject, row_subject);
}

void route_list_versions(struct pass *pass)
{
    struct version_list list = version_list_of(pass);
    const struct schema_version *each = schema_table_newest(pass->table, pass->subject);

    for (pass_require_subject(pass, list.deleted); each != NULL; each = schema_version_older(each)) {
        version_list_offer(&list, pass, each);
    }
    version_list_respond(&list, pass, order_by_version,
                         pass_flag(pass, "deletedAsNegative") ? row_signed_number : row_number);
}

void route_get_referrers(struct pass *pass)
{
    const struct schema_version *version = pass_find_version(pass, true);
    struct version_list list = version_list_of(pass);
    const struct schema_version *each;

    for (size_t at = 0; version != NULL && (each = schema_table_next(pass->table, &at)) != NULL;) {
        if (schema_refers_to(each->entry, pass->subject, version->version)) {
            version_list_offer(&list, pass, each);
        }
    }
    version_list_respond(&list, pass, order_by_id, row_id);
}

static void row_overview(struct pass *pass, const struct schema_version *version)
{
    const struct arena_mark mark = arena_mark(pass->arena);
    const struct schema_version *each = schema_table_newest(pass->table, version->subject);
    int64_t count = 0;

    for (; each != NULL; each = schema_version_older(each)) {
        count += each->deleted == version->deleted;
    }
    pass->subject = version->subject;
    json_begin_object(&pass->json);
    json_member_string(&pass->json, "subject", version->subject);
    json_member_text(&pass->json, "type", schema_type_name(version->entry->definition.type));
    json_member_number(&pass->json, "versions", count);
    json_member_number(&pass->json, "latest_version", version->version);
    json_member_number(&pass->json, "latest_id", version->entry->definition.id);
    json_member_string(&pass->json, "compatibility", settings_level(pass));
    json_member_bool(&pass->json, "deleted", version->deleted);
    json_end_object(&pass->json);
    arena_rewind(pass->arena, &mark);
}

void route_get_overview(struct pass *pass)
{
    struct version_list list = version_list_of(pass);

    version_list_offer_all(&list, pass, true);
    json_begin_object(&pass->json);
    json_member_string(&pass->json, "read_only", string_of(pass->state->read_only));
    json_member_bool(&pass->json, "adoptable", pass->state->adoptable);
    json_member_string(&pass->json, "compatibility", settings_level(pass));
    json_member_bool(&pass->json, "compatibility_is_stored", settings_find(pass, "compatibilityLevel") != NULL);
    json_member_string(&pass->json, "mode", settings_mode(pass));
    json_member_number(&pass->json, "versions_in_contexts", (int64_t)schema_table_notes(pass->table)->context_versions);
    json_member_number(&pass->json, "total", (int64_t)(list.rows.size / sizeof(struct schema_version)));
    json_name(&pass->json, "subjects");
    version_list_respond(&list, pass, order_by_subject, row_overview);
    json_end_object(&pass->json);
}

void route_get_review(struct pass *pass)
{
    const bool only_positions = pass_flag(pass, "positions");
    struct version_list list = {.live = true, .deleted = true};
    const struct schema_version *each;

    for (size_t at = 0; (each = schema_table_next(pass->table, &at)) != NULL;) {
        if (!only_positions || review_suspects_positions(pass, each)) {
            version_list_offer(&list, pass, each);
        }
    }
    json_begin_object(&pass->json);
    json_member_number(&pass->json, "total", (int64_t)(list.rows.size / sizeof(struct schema_version)));
    json_name(&pass->json, "problems");
    version_list_respond(&list, pass, order_by_version, review_write_row);
    json_end_object(&pass->json);
}

void route_get_cluster(struct pass *pass)
{
    json_begin_object(&pass->json);
    json_name(&pass->json, "scope");
    json_begin_object(&pass->json);
    json_name(&pass->json, "path");
    json_begin_array(&pass->json);
    json_end_array(&pass->json);
    json_name(&pass->json, "clusters");
    json_begin_object(&pass->json);
    json_member_string(&pass->json, "kafka-cluster", string_of(pass->state->cluster_id));
    json_member_text(&pass->json, "schema-registry-cluster", "schema-registry");
    json_end_object(&pass->json);
    json_end_object(&pass->json);
    json_end_object(&pass->json);
}

/* --- by id --- */

static const struct schema_entry *query_find_schema(struct pass *pass, bool by_guid)
{
    const struct string subject = pass_parameter(pass, "subject", 0);
    struct schema_key key = {0};
    const bool valid =
        by_guid ? schema_guid_parse(pass->number, &key.guid) : registry_parse_int32(pass->number, &key.id);
    const struct schema_entry *entry = valid ? schema_table_find(pass->table, &key) : NULL;

    /* In another context, the id means another schema. */
    if (schema_subject_has_context(subject) && !string_starts_with(subject, STRING(":.:"))) {
        (void)pass_check_subject(pass, subject);
    }
    if (entry == NULL) {
        pass_fail(pass, REGISTRY_NO_SCHEMA, "Schema %.*s not found", STRING_ARGS(pass->number));
    }
    return entry != NULL && pass_authorize_schema(pass, entry) ? entry : NULL;
}

static void query_respond_text(struct pass *pass, const struct schema_entry *entry)
{
    const struct string text = entry != NULL ? pass_format(pass, entry) : STRING("");

    buffer_append(&pass->exchange->response.body, text.data, text.size);
}

static void query_respond_schema(struct pass *pass, const struct schema_entry *entry)
{
    if (entry != NULL) {
        pass_write_schema(pass, entry, NULL);
    }
}

void route_get_schema(struct pass *pass)
{
    query_respond_schema(pass, query_find_schema(pass, false));
}

void route_get_schema_by_guid(struct pass *pass)
{
    query_respond_schema(pass, query_find_schema(pass, true));
}

void route_get_schema_text(struct pass *pass)
{
    query_respond_text(pass, query_find_schema(pass, false));
}

void route_get_ids_of_guid(struct pass *pass)
{
    const struct schema_entry *entry = query_find_schema(pass, true);

    if (entry != NULL) {
        buffer_append_format(&pass->exchange->response.body, "[{\"context\":\".\",\"id\":%d}]", entry->definition.id);
    }
}

static struct version_list query_versions_of_id(struct pass *pass)
{
    const struct schema_entry *entry = query_find_schema(pass, false);
    struct version_list list = version_list_of(pass);

    for (const struct schema_version *each = entry != NULL ? entry->versions : NULL; each != NULL; each = each->next) {
        version_list_offer(&list, pass, each);
    }
    return list;
}

void route_get_subjects_of_id(struct pass *pass)
{
    struct version_list list = query_versions_of_id(pass);

    version_list_respond(&list, pass, order_by_subject, row_subject);
}

void route_get_versions_of_id(struct pass *pass)
{
    struct version_list list = query_versions_of_id(pass);

    version_list_respond(&list, pass, order_by_version, row_pair);
}

/* --- by subject --- */

void route_get_version(struct pass *pass)
{
    const struct schema_version *version = pass_find_version(pass, pass_flag(pass, "deleted"));

    if (version != NULL) {
        pass_write_schema(pass, version->entry, version);
    }
}

void route_get_version_text(struct pass *pass)
{
    const struct schema_version *version = pass_find_version(pass, pass_flag(pass, "deleted"));

    query_respond_text(pass, version != NULL ? version->entry : NULL);
}

void route_get_by_metadata(struct pass *pass)
{
    const struct schema_version *each = schema_table_newest(pass->table, pass->subject);
    const bool deleted = pass_flag(pass, "deleted");
    struct string keys[METADATA_PAIRS_MAX];
    struct string values[METADATA_PAIRS_MAX];

    for (size_t i = 0; i < METADATA_PAIRS_MAX; i++) {
        keys[i] = pass_parameter(pass, "key", i);
        values[i] = pass_parameter(pass, "value", i);
    }
    if (pass_parameter(pass, "key", METADATA_PAIRS_MAX).data != NULL) {
        pass_fail(pass, REGISTRY_BAD_REQUEST, "A request may have %d keys.", METADATA_PAIRS_MAX);
    }
    for (pass_require_subject(pass, deleted); each != NULL; each = schema_version_older(each)) {
        const struct arena_mark mark = arena_mark(pass->arena);
        const struct json_value *properties = registry_member(pass_parse(pass, each->entry->metadata), "properties");
        bool matches = properties != NULL && (deleted || !each->deleted);

        for (size_t i = 0; i < METADATA_PAIRS_MAX && keys[i].data != NULL && matches; i++) {
            matches = values[i].data != NULL && string_equal(schema_member_text(properties, keys[i].data), values[i]);
        }
        arena_rewind(pass->arena, &mark);
        if (matches) {
            pass_write_schema(pass, each->entry, each);
            return;
        }
    }
    pass_fail(pass, REGISTRY_NO_SCHEMA, "Schema not found. No version has these properties in its metadata.");
}
