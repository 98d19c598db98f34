/* Client quotas. */
#include "common/metadata/quota_input.h"
#include "common/wire/error.h"
#include "controller/console/api/handlers.h"
#include "wire/alter_client_quotas.h"

#include <math.h>
#include <stdlib.h>

#define DEFAULT_ENTITY "<default>"
#define LIMIT_MEMBERS                                                                                                  \
    "producer_byte_rate consumer_byte_rate request_percentage controller_mutation_rate connection_creation_rate"
/* The list rounds a limit to three decimals. */
#define LISTED_PRECISION 0.001

OUTCOME_OF_FIRST(quota_outcome, alter_client_quotas_response, entries)

static struct string component_of(const struct quota_image *quota, enum quota_entity_type type)
{
    switch (quota->entity.components[type].match) {
    case QUOTA_NAMED:
        return quota->entity.components[type].name;
    case QUOTA_DEFAULT:
        return STRING(DEFAULT_ENTITY);
    case QUOTA_ABSENT:
        break;
    }
    return STRING_NULL;
}

static double value_of(const struct quota_image *quota, enum quota_kind kind)
{
    return quota->values[kind] > 0 ? quota->values[kind] : UNKNOWN;
}

/* Such as "user alice with each client id". */
static struct string entity_text(const struct quota_entity *entity, struct arena *arena)
{
    static const char *const nouns[QUOTA_ENTITY_TYPES] = {"user", "client id", "address"};
    struct string text = STRING("");

    for (int type = 0; type < QUOTA_ENTITY_TYPES; type++) {
        const char *with = text.size > 0 ? " with " : "";

        if (entity->components[type].match == QUOTA_DEFAULT) {
            text = arena_format(arena, "%.*s%seach %s", STRING_ARGS(text), with, nouns[type]);
        } else if (entity->components[type].match == QUOTA_NAMED) {
            text = arena_format(arena, "%.*s%s%s %.*s", STRING_ARGS(text), with, nouns[type],
                                STRING_ARGS(entity->components[type].name));
        }
    }
    return text;
}

void list_quotas(struct request *request)
{
    struct table *table = table_create(request->scratch, &quota_rows);

    for (size_t i = 0; i < image_quota_count(request->loop.image); i++) {
        const struct quota_image *quota = image_quota_at(request->loop.image, i);

        table_add(table, &(struct quota_row){.user = component_of(quota, QUOTA_USER),
                                             .client_id = component_of(quota, QUOTA_CLIENT_ID),
                                             .ip = component_of(quota, QUOTA_IP),
                                             .applies_to = entity_text(&quota->entity, request->arena),
                                             .producer_byte_rate = value_of(quota, QUOTA_PRODUCE),
                                             .consumer_byte_rate = value_of(quota, QUOTA_FETCH),
                                             .request_percentage = value_of(quota, QUOTA_REQUEST),
                                             .controller_mutation_rate = value_of(quota, QUOTA_MUTATIONS),
                                             .connection_creation_rate = value_of(quota, QUOTA_CONNECTIONS)});
    }
    respond_list(request, table, STRING_NULL);
}

static struct quota_entity read_entity(struct request *request)
{
    static const char *const members[QUOTA_ENTITY_TYPES] = {"user", "client_id", "ip"};
    struct quota_entity entity = {0};

    for (int type = 0; type < QUOTA_ENTITY_TYPES; type++) {
        const struct string name = body_text(request, members[type], QUOTA_NAME_MAX, NULLABLE);

        if (name.data != NULL) {
            entity.components[type].match = string_is(name, DEFAULT_ENTITY) ? QUOTA_DEFAULT : QUOTA_NAMED;
            entity.components[type].name = string_is(name, DEFAULT_ENTITY) ? STRING_NULL : name;
        }
    }
    return entity;
}

/* Returns whether a name has changed. */
static bool normalize_names(struct request *request, struct quota_entity *entity)
{
    const struct quota_entity typed = *entity;
    const char *problem = quota_entity_normalize(entity);

    if (problem != NULL) {
        (void)request_invalid(request, "The entity is not valid: %s.", problem);
    }
    return quota_entity_compare(&typed, entity) != 0;
}

/* Fills `ops` with the limits that `object` names, and returns their number. */
static int32_t read_limits(struct request *request, const struct json_value *object,
                           struct alter_client_quotas_request_entries_ops ops[QUOTA_KINDS])
{
    int32_t count = 0;

    for (int kind = 0; kind < QUOTA_KINDS; kind++) {
        const char *key = quota_kind_name((enum quota_kind)kind);
        const struct json_value *value = json_find(object, key);

        if (value != NULL && value->kind != JSON_NUMBER && value->kind != JSON_NULL) {
            (void)request_invalid(request, "%s must be a number or null.", key);
        } else if (value != NULL) {
            ops[count++] = (struct alter_client_quotas_request_entries_ops){
                .key = string_of(key),
                .value = strtod(arena_copy_string(request->arena, value->source).data, NULL),
                .remove = value->kind == JSON_NULL};
        }
    }
    return count;
}

/* The right is checked first, so that a refusal does not tell the limits. Kafka's request has no condition, so a change
 * that has not reached this controller yet goes unnoticed. */
static void check_expected(struct request *request, const struct json_value *expected, const struct quota_image *quota)
{
    struct alter_client_quotas_request_entries_ops seen[QUOTA_KINDS];

    if (!value_has_only(request, expected, LIMIT_MEMBERS) ||
        !request_authorize(request, ACL_ALTER_CONFIGS, ACL_CLUSTER, ACL_CLUSTER_NAME)) {
        return;
    }
    const int32_t count = read_limits(request, expected, seen);

    for (int32_t i = 0; i < count; i++) {
        enum quota_kind kind;
        const double present = quota != NULL && quota_kind_find(seen[i].key, &kind) ? quota->values[kind] : 0;

        if (seen[i].remove ? present > 0 : present <= 0 || fabs(present - seen[i].value) > LISTED_PRECISION) {
            (void)request_fail(request, 409, "QUOTA_CHANGED",
                               "Nothing was saved, because somebody has changed %.*s meanwhile. Look at it again.",
                               STRING_ARGS(seen[i].key));
        }
    }
}

void change_quotas(struct request *request)
{
    struct alter_client_quotas_request_entries_entity components[QUOTA_ENTITY_TYPES];
    struct alter_client_quotas_request_entries_ops ops[QUOTA_KINDS];
    struct quota_entity entity = read_entity(request);
    struct alter_client_quotas_request_entries entry = {
        .entity = components, .ops = ops, .ops_count = read_limits(request, request->body, ops)};
    const struct alter_client_quotas_request body = {.entries = &entry, .entries_count = 1};
    const struct json_value *expected = json_find(request->body, "expected");
    bool sets = false;

    for (int32_t i = 0; i < entry.ops_count; i++) {
        sets = sets || !ops[i].remove;
    }
    /* A quota that another tool has stored under any name can be edited and removed. */
    const bool normalized = sets && expected == NULL && normalize_names(request, &entity);

    if (expected != NULL) {
        check_expected(request, expected, image_quota(request->loop.image, &entity));
    }
    for (int type = 0; type < QUOTA_ENTITY_TYPES; type++) {
        if (entity.components[type].match != QUOTA_ABSENT) {
            components[entry.entity_count++] = (struct alter_client_quotas_request_entries_entity){
                .entity_type = string_of(quota_entity_type_name((enum quota_entity_type)type)),
                .entity_name = entity.components[type].name};
        }
    }
    (void)request_change(request, &(struct api_call){API_ALTER_CLIENT_QUOTAS, 1, true, &body, quota_outcome}, false);
    respond_warned(request, normalized ? STRING(QUOTA_NORMALIZED_TEXT) : STRING_NULL);
}
