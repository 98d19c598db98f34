/* Stores client quotas: one item for each entity that has any. */
#include "common/metadata/quotas.h"

#include "common/base/memory.h"
#include "common/metadata/parts.h"
#include "common/metadata/records.h"

#include <math.h>

struct quota_item {
    struct counted counted;
    struct quota_image image; /* its names follow the structure */
};

static const char *const entity_type_names[QUOTA_ENTITY_TYPES] = {"user", "client-id", "ip"};
static const char *const kind_names[QUOTA_KINDS] = {"producer_byte_rate", "consumer_byte_rate", "request_percentage",
                                                    "controller_mutation_rate", "connection_creation_rate"};

const char *quota_entity_type_name(enum quota_entity_type type)
{
    return entity_type_names[type];
}

const char *quota_kind_name(enum quota_kind kind)
{
    return kind_names[kind];
}

/* `count` if the name is not there. */
static unsigned index_of(const char *const *names, unsigned count, struct string name)
{
    unsigned at = 0;

    while (at < count && !string_is(name, names[at])) {
        at++;
    }
    return at;
}

bool quota_entity_type_find(struct string name, enum quota_entity_type *type)
{
    *type = (enum quota_entity_type)index_of(entity_type_names, QUOTA_ENTITY_TYPES, name);
    return *type < QUOTA_ENTITY_TYPES;
}

bool quota_kind_find(struct string name, enum quota_kind *kind)
{
    *kind = (enum quota_kind)index_of(kind_names, QUOTA_KINDS, name);
    return *kind < QUOTA_KINDS;
}

int quota_entity_compare(const struct quota_entity *a, const struct quota_entity *b)
{
    int order = 0;

    for (int i = 0; i < QUOTA_ENTITY_TYPES && order == 0; i++) {
        order = (int)a->components[i].match - (int)b->components[i].match;
        if (order == 0 && a->components[i].match == QUOTA_NAMED) {
            order = string_compare(a->components[i].name, b->components[i].name);
        }
    }
    return order;
}

static const void *quota_key(const void *item)
{
    return &((const struct quota_item *)item)->image.entity;
}

static int quota_compare(const void *item, const void *key)
{
    return quota_entity_compare(quota_key(item), key);
}

const struct ordered_type quota_items = {quota_key, quota_compare, NULL, memory_free};

static struct quota_item *quota_create(const struct quota_image *from)
{
    struct quota_item *item;
    size_t size = 0;
    char *at;

    for (int i = 0; i < QUOTA_ENTITY_TYPES; i++) {
        size += from->entity.components[i].name.size;
    }
    item = memory_alloc(sizeof(*item) + size);
    at = (char *)(item + 1);
    counted_init(&item->counted);
    item->image = *from;
    for (int i = 0; i < QUOTA_ENTITY_TYPES; i++) {
        item->image.entity.components[i].name = pack_string(&at, from->entity.components[i].name);
    }
    return item;
}

static bool entity_of_record(const struct client_quota_record *record, struct quota_entity *entity)
{
    for (int32_t i = 0; i < record->entity_count; i++) {
        enum quota_entity_type type;

        if (!quota_entity_type_find(record->entity[i].entity_type, &type) ||
            entity->components[type].match != QUOTA_ABSENT) {
            return false;
        }
        entity->components[type].name = record->entity[i].entity_name;
        entity->components[type].match = record->entity[i].entity_name.data != NULL ? QUOTA_NAMED : QUOTA_DEFAULT;
    }
    return record->entity_count > 0;
}

bool image_replay_quota(struct image *image, const struct client_quota_record *record)
{
    struct quota_image next = {0};
    const struct quota_image *present;
    enum quota_kind kind;
    bool any = false;

    if (!entity_of_record(record, &next.entity) || !quota_kind_find(record->key, &kind) ||
        !(record->remove || (record->value > 0 && isfinite(record->value)))) {
        return false;
    }
    present = image_quota(image, &next.entity);
    if (present != NULL) {
        memcpy(next.values, present->values, sizeof(next.values));
    }
    next.values[kind] = record->remove ? 0 : record->value;
    for (int i = 0; i < QUOTA_KINDS; i++) {
        any = any || next.values[i] > 0;
    }
    if (any) {
        ordered_put(&image->quotas, quota_create(&next));
    } else {
        (void)ordered_remove(&image->quotas, &next.entity);
    }
    return true;
}

void quota_record_add(struct record_list *records, const struct quota_entity *entity, enum quota_kind kind,
                      double value)
{
    struct client_quota_record *record = record_list_add(records, METADATA_CLIENT_QUOTA_RECORD);

    record->entity = arena_need(records->arena, QUOTA_ENTITY_TYPES, sizeof(*record->entity));
    for (int i = 0; i < QUOTA_ENTITY_TYPES; i++) {
        if (entity->components[i].match != QUOTA_ABSENT) {
            record->entity[record->entity_count++] = (struct client_quota_record_entity){
                .entity_type = string_of(entity_type_names[i]),
                .entity_name = entity->components[i].match == QUOTA_NAMED ? entity->components[i].name : STRING_NULL};
        }
    }
    record->key = string_of(kind_names[kind]);
    record->value = value;
    record->remove = !(value > 0);
}

size_t image_quota_count(const struct image *image)
{
    return image->quotas.count;
}

const struct quota_image *image_quota_at(const struct image *image, size_t index)
{
    return &((const struct quota_item *)ordered_at(&image->quotas, index))->image;
}

const struct quota_image *image_quota(const struct image *image, const struct quota_entity *entity)
{
    const struct quota_item *item = ordered_find(&image->quotas, entity);

    return item != NULL ? &item->image : NULL;
}
