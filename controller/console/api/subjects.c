/* The state, the subjects and the versions of the cluster's schema registry. A node is asked as the caller, and applies
 * the ACLs. */
#include "common/json/json_verbatim.h"
#include "common/schema/registry/registry.h"
#include "common/schema/registry_api.h"
#include "controller/console/api/handlers.h"
#include "controller/console/api/schemas.h"

struct subject_row {
    struct string subject;
    struct string type;
    struct string compatibility;
    int64_t versions;
    int64_t latest_version;
    int64_t latest_id;
    bool deleted;
};

#define SUBJECT_COLUMN(member, kind) {#member, offsetof(struct subject_row, member), COLUMN_##kind, SIGHT_USER}

static const struct column subject_columns[] = {
    SUBJECT_COLUMN(subject, NAME),         SUBJECT_COLUMN(type, TEXT),
    SUBJECT_COLUMN(compatibility, TEXT),   SUBJECT_COLUMN(versions, COUNT),
    SUBJECT_COLUMN(latest_version, COUNT), SUBJECT_COLUMN(latest_id, COUNT),
    SUBJECT_COLUMN(deleted, BOOL),         {0},
};

/* NULL if the request has failed, now or before, or if the registry is off. */
static const struct json_value *subjects_get(struct request *request, struct registry_client *client, const char *root,
                                             struct string subject, const char *rest)
{
    if (request->failed || !request_within_quota(request, API_DESCRIBE_CLUSTER)) {
        return NULL;
    }
    const struct registry_question question = {.method = "GET",
                                               .target = registry_target(request->arena, root, subject, rest)};
    const struct registry_reply reply = registry_client_ask(client, question, request->arena);

    if (reply.status == STATUS_UNREACHABLE) {
        (void)request_fail(request, 503, "UNAVAILABLE", "%.*s", STRING_ARGS(reply.message));
    } else if (reply.http_status == 403 || reply.http_status == 404) {
        (void)request_fail(request, (unsigned)reply.http_status,
                           reply.http_status == 403 ? "TOPIC_AUTHORIZATION_FAILED" : "NOT_FOUND", "%.*s",
                           STRING_ARGS(reply.message));
    } else if (reply.status == STATUS_OK && reply.json == NULL) {
        (void)request_invalid(request, "%.*s", STRING_ARGS(reply.message));
    }
    return reply.json;
}

void get_registry(struct request *request)
{
    static const char *const members[] = {"read_only", "compatibility", "mode"};
    struct registry_client client = request_registry(request);
    const struct json_value *overview = subjects_get(request, &client, REGISTRY_OVERVIEW, STRING_NULL, "?limit=1");

    if (request->failed) {
        return;
    }
    json_begin_object(request->json);
    json_member_bool(request->json, "enabled", overview != NULL);
    for (size_t i = 0; i < ARRAY_COUNT(members); i++) {
        json_member_string(request->json, members[i],
                           overview != NULL ? schema_member_text(overview, members[i]) : STRING_NULL);
    }
    json_member_known(request->json, "versions_in_contexts",
                      overview != NULL ? schema_member_int32(overview, "versions_in_contexts") : UNKNOWN);
    json_end_object(request->json);
}

void list_subjects(struct request *request)
{
    static const struct row_type type = {.size = sizeof(struct subject_row), .columns = subject_columns};
    static const char *const flags[] = {"false", "true", NULL};
    struct registry_client client = request_registry(request);
    struct table *table = table_create(request->scratch, &type);
    const char *query = query_word(request, "deleted", flags) == 1 ? "?deleted=true" : "";
    const struct json_value *overview = subjects_get(request, &client, REGISTRY_OVERVIEW, STRING_NULL, query);

    for (const struct json_value *row = registry_first(overview, "subjects"); row != NULL; row = row->next) {
        table_add(table, &(struct subject_row){.subject = schema_member_text(row, "subject"),
                                               .type = schema_member_text(row, "type"),
                                               .compatibility = schema_member_text(row, "compatibility"),
                                               .versions = schema_member_int32(row, "versions"),
                                               .latest_version = schema_member_int32(row, "latest_version"),
                                               .latest_id = schema_member_int32(row, "latest_id"),
                                               .deleted = registry_flag(row, "deleted")});
    }
    respond_list(request, table, STRING_NULL);
}

/* The query's subject. NULL if the request has failed, as it does if the registry is off. */
static const struct json_value *subject_get(struct request *request, struct registry_client *client, const char *root,
                                            const char *rest)
{
    const struct string subject = query_text(request, "name", REGISTRY_SUBJECT_MAX, REQUIRED);
    const struct json_value *json = subjects_get(request, client, root, subject, rest);

    if (json == NULL) {
        (void)request_fail(request, 404, "NOT_FOUND", "The schema registry is off.");
    }
    return json;
}

void get_subject(struct request *request)
{
    struct registry_client client = request_registry(request);
    const struct json_value *versions =
        subject_get(request, &client, "/subjects", "/versions?deleted=true&deletedAsNegative=true");
    const struct json_value *config = subject_get(request, &client, "/config", "?defaultToGlobal=true");
    const struct json_value *mode = subject_get(request, &client, "/mode", "?defaultToGlobal=true");
    struct json_writer *json = request->json;

    if (versions == NULL || config == NULL || mode == NULL) {
        return;
    }
    json_begin_object(json);
    json_member_string(json, "compatibility", schema_member_text(config, "compatibilityLevel"));
    json_member_string(json, "mode", schema_member_text(mode, "mode"));
    json_name(json, "versions");
    json_begin_array(json);
    for (const struct json_value *each = versions->first; each != NULL; each = each->next) {
        int64_t number = 0;

        if (json_integer(each, &number) != STATUS_OK) {
            continue;
        }
        json_begin_object(json);
        json_member_number(json, "version", number < 0 ? -number : number);
        json_member_bool(json, "deleted", number < 0);
        json_end_object(json);
    }
    json_end_array(json);
    json_end_object(json);
}

void get_subject_version(struct request *request)
{
    struct registry_client client = request_registry(request);
    const int number = (int)query_integer(request, "version", (struct bounds){1, INT32_MAX, 0});
    const char *rest =
        number > 0 ? arena_format(request->arena, "/versions/%d?deleted=true", number).data : "/versions/latest";
    const struct json_value *version = subject_get(request, &client, "/subjects", rest);
    struct json_writer *json = request->json;

    if (version == NULL) {
        return;
    }
    const struct json_value *references = json_find(version, "references");
    const struct json_value *metadata = json_find(version, "metadata");
    const struct json_value *rules = json_find(version, "ruleSet");

    json_begin_object(json);
    json_member_number(json, "version", schema_member_int32(version, "version"));
    json_member_number(json, "id", schema_member_int32(version, "id"));
    json_member_string(json, "type", schema_member_text(version, "schemaType"));
    json_member_bool(json, "deleted", registry_flag(version, "deleted"));
    json_member_string(json, "schema", schema_member_text(version, "schema"));
    json_member_string(json, "metadata", metadata != NULL ? metadata->source : STRING_NULL);
    json_member_string(json, "rules", rules != NULL ? rules->source : STRING_NULL);
    json_name(json, "references");
    json_verbatim(json, references != NULL ? references->source : STRING("[]"));
    json_end_object(json);
}
