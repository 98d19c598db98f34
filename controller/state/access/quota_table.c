/* See quota_table.h. */
#include "controller/state/access/quota_table.h"

#include "common/acl/ip_address.h"
#include "common/metadata/quotas.h"
#include "controller/state/repeats.h"

#include "wire/alter_client_quotas.h"

#include <math.h>

/* Kafka's tolerance for a whole number that was sent as a double. */
#define WHOLE_TOLERANCE 1e-6
/* Generous for the records of one entity. */
#define ENTITY_ROOM 4096

/* One entry of the request. */
struct change {
    struct quota_entity entity;
    bool named[QUOTA_KINDS];
    double values[QUOTA_KINDS]; /* 0: remove */
    const char *problem;        /* NULL: it is valid */
};

/* The functions that return text return NULL if all is well, and else the message for INVALID_REQUEST. */
static const char *read_entity(const struct alter_client_quotas_request_entries *entry, struct quota_entity *entity,
                               struct arena *arena)
{
    struct ip_address address;

    for (int32_t i = 0; i < entry->entity_count; i++) {
        const struct string name = entry->entity[i].entity_name;
        enum quota_entity_type type;

        if (!quota_entity_type_find(entry->entity[i].entity_type, &type)) {
            return "The entity type must be user, client-id or ip.";
        }
        if (entity->components[type].match != QUOTA_ABSENT) {
            return "The entity has the same type more than once.";
        }
        if (name.data != NULL && (name.size == 0 || name.size > QUOTA_NAME_MAX)) {
            return "An entity name must have 1 to 1024 bytes, or be null for the default.";
        }
        entity->components[type].match = name.data != NULL ? QUOTA_NAMED : QUOTA_DEFAULT;
        entity->components[type].name = name;
    }
    if (entry->entity_count == 0) {
        return "The entity is empty.";
    }
    if (entity->components[QUOTA_IP].match != QUOTA_ABSENT && entry->entity_count > 1) {
        return "An entity cannot combine ip with user or client-id.";
    }
    if (entity->components[QUOTA_IP].match == QUOTA_NAMED) {
        if (!ip_address_parse(entity->components[QUOTA_IP].name, &address)) {
            return "The name of an ip entity must be a numeric IPv4 or IPv6 address.";
        }
        entity->components[QUOTA_IP].name = ip_address_format(&address, arena_need(arena, IP_ADDRESS_TEXT_MAX, 1));
    }
    return NULL;
}

static const char *check_value(enum quota_kind kind, double value)
{
    const double most = kind == QUOTA_CONNECTIONS ? INT32_MAX : (double)INT64_MAX;

    if (!(value > 0) || !isfinite(value)) {
        return "A quota must be a finite number greater than 0.";
    }
    if (kind == QUOTA_REQUEST || kind == QUOTA_MUTATIONS) {
        return NULL;
    }
    if (value > most) {
        return "The quota is too large.";
    }
    return value < 1 || value - (double)(uint64_t)(value + WHOLE_TOLERANCE) > WHOLE_TOLERANCE
               ? "A byte rate or a connection rate must be a whole number."
               : NULL;
}

static const char *read_ops(const struct alter_client_quotas_request_entries *entry, struct change *change)
{
    const bool is_address = change->entity.components[QUOTA_IP].match != QUOTA_ABSENT;

    for (int32_t i = 0; i < entry->ops_count; i++) {
        const struct alter_client_quotas_request_entries_ops *op = &entry->ops[i];
        enum quota_kind kind;
        const char *problem;

        if (!quota_kind_find(op->key, &kind) || (kind == QUOTA_CONNECTIONS) != is_address) {
            /* As in Kafka, removing what cannot be set is no error. */
            if (op->remove) {
                continue;
            }
            return is_address ? "The only quota of an ip entity is connection_creation_rate."
                              : "The quotas of users and client ids are producer_byte_rate, consumer_byte_rate, "
                                "request_percentage and controller_mutation_rate.";
        }
        if (change->named[kind]) {
            return "The entry has the same quota more than once.";
        }
        problem = op->remove ? NULL : check_value(kind, op->value);
        if (problem != NULL) {
            return problem;
        }
        change->named[kind] = true;
        change->values[kind] = op->remove ? 0 : op->value;
    }
    return NULL;
}

/* Equal for equal entities. */
static struct bytes entity_key(const struct quota_entity *entity, struct arena *arena)
{
    const size_t head = 1 + sizeof(size_t);
    size_t size = QUOTA_ENTITY_TYPES * head;
    uint8_t *key;
    uint8_t *at;

    for (int i = 0; i < QUOTA_ENTITY_TYPES; i++) {
        size += entity->components[i].name.size;
    }
    at = key = arena_need(arena, size, 1);
    for (int i = 0; i < QUOTA_ENTITY_TYPES; i++) {
        const struct string name = entity->components[i].name;

        at[0] = (uint8_t)entity->components[i].match;
        memcpy(at + 1, &name.size, sizeof(name.size));
        if (name.size > 0) {
            memcpy(at + head, name.data, name.size);
        }
        at += head + name.size;
    }
    return bytes_of(key, size);
}

static void fail(struct alter_client_quotas_response_entries *row, enum kafka_error error, const char *message)
{
    row->error_code = (int16_t)error;
    row->error_message = string_of(message);
}

/* `entities` counts those of the image and those that this request has added. */
static void apply(const struct decision *decision, const struct change *change, bool validate_only, size_t *entities,
                  struct alter_client_quotas_response_entries *row)
{
    const struct quota_image *present = image_quota(decision->image, &change->entity);
    bool sets = false;

    for (int kind = 0; kind < QUOTA_KINDS; kind++) {
        sets = sets || change->values[kind] > 0;
    }
    if (!decision_has_room(decision, ENTITY_ROOM)) {
        fail(row, ERROR_INVALID_REQUEST, "Too many entities in one request.");
        return;
    }
    if (present == NULL && sets && ++*entities > QUOTA_ENTITIES_MAX) {
        fail(row, ERROR_POLICY_VIOLATION, "A cluster can have quotas for at most 50000 entities.");
        return;
    }
    for (int kind = 0; kind < QUOTA_KINDS && !validate_only; kind++) {
        const double before = present != NULL ? present->values[kind] : 0;

        if (change->named[kind] && (change->values[kind] < before || change->values[kind] > before)) {
            quota_record_add(decision->records, &change->entity, (enum quota_kind)kind, change->values[kind]);
        }
    }
}

static void begin_row(const struct alter_client_quotas_request_entries *entry, struct arena *arena,
                      struct alter_client_quotas_response_entries *row)
{
    *row = (struct alter_client_quotas_response_entries){.entity_count = entry->entity_count};
    row->entity = arena_need(arena, (size_t)entry->entity_count, sizeof(*row->entity));
    for (int32_t i = 0; i < entry->entity_count; i++) {
        row->entity[i].entity_type = entry->entity[i].entity_type;
        row->entity[i].entity_name = entry->entity[i].entity_name;
    }
}

void quota_table_alter(const struct decision *decision, const struct alter_client_quotas_request *request,
                       struct alter_client_quotas_response *response)
{
    const size_t count = (size_t)request->entries_count;
    struct change *changes = arena_need(decision->arena, count, sizeof(*changes));
    struct bytes *keys = arena_need(decision->arena, count, sizeof(*keys));
    size_t entities = image_quota_count(decision->image);
    const enum repeat *repeats;

    for (size_t i = 0; i < count; i++) {
        changes[i] = (struct change){0};
        changes[i].problem = read_entity(&request->entries[i], &changes[i].entity, decision->arena);
        keys[i] = changes[i].problem == NULL ? entity_key(&changes[i].entity, decision->arena) : bytes_of("", 0);
        if (changes[i].problem == NULL) {
            changes[i].problem = read_ops(&request->entries[i], &changes[i]);
        }
    }
    repeats = repeats_find(keys, request->entries_count, decision->arena);
    alter_client_quotas_response_init(response);
    response->entries_count = request->entries_count;
    response->entries = arena_need(decision->arena, count, sizeof(*response->entries));
    for (size_t i = 0; i < count; i++) {
        struct alter_client_quotas_response_entries *row = &response->entries[i];

        begin_row(&request->entries[i], decision->arena, row);
        if (changes[i].problem != NULL) {
            fail(row, ERROR_INVALID_REQUEST, changes[i].problem);
        } else if (repeats[i] != REPEAT_NONE) {
            fail(row, ERROR_INVALID_REQUEST, "The request contains this entity more than once.");
        } else {
            apply(decision, &changes[i], request->validate_only, &entities, row);
        }
    }
}
