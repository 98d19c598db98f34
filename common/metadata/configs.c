/* Configs and finalized features of an image. A resource's configs are one item: most resources have few, and they
 * are read together. An item whose last config goes is removed. */
#include "common/metadata/parts.h"

#include "common/base/assert.h"
#include "common/base/memory.h"
#include "common/metadata/features.h"

#include <stdio.h>

/* An item with so many entries has spare room and is changed in place. A mirror link can have thousands, and copying
 * them all for each record would stop every server for seconds. */
#define LARGE_CONFIG_COUNT 64

static const void *config_item_key(const void *item)
{
    return &((const struct config_item *)item)->key;
}

static int config_compare(const void *item, const void *key)
{
    const struct config_key *a = &((const struct config_item *)item)->key;
    const struct config_key *b = key;

    if (a->type != b->type) {
        return a->type < b->type ? -1 : 1;
    }
    return string_compare(a->resource, b->resource);
}

/* An item with these entries, all copied into one allocation: [ item | entries | resource | names and values ]. */
static struct config_item *config_item_create(struct config_key key, const struct config_image *entries, size_t count)
{
    const size_t capacity = count < LARGE_CONFIG_COUNT ? count : count + (count / 4);
    size_t size = sizeof(struct config_item) + capacity * sizeof(*entries) + key.resource.size;
    struct config_item *item;
    char *at;

    for (size_t i = 0; i < count; i++) {
        size += entries[i].name.size + entries[i].value.size;
    }
    const size_t spare_size = count < LARGE_CONFIG_COUNT ? 0 : size / 4;

    item = memory_alloc(size + spare_size);
    at = (char *)(item + 1);
    *item = (struct config_item){.key.type = key.type, .count = count, .entries = (struct config_image *)(void *)at};
    counted_init(&item->counted);
    at += capacity * sizeof(*entries);
    item->key.resource = pack_string(&at, key.resource);
    for (size_t i = 0; i < count; i++) {
        item->entries[i].name = pack_string(&at, entries[i].name);
        item->entries[i].value = pack_string(&at, entries[i].value);
    }
    ASSERT(at == (char *)item + size);
    item->capacity = capacity;
    item->spare = at;
    item->spare_size = spare_size;
    return item;
}

static void *config_item_clone(const void *item)
{
    const struct config_item *original = item;

    return config_item_create(original->key, original->entries, original->count);
}

const struct ordered_type config_items = {config_item_key, config_compare, config_item_clone, memory_free};

static const struct config_item *config_find(const struct image *image, enum config_resource type,
                                             struct string resource)
{
    const struct config_key key = {(int8_t)type, resource};

    return ordered_find(&image->configs, &key);
}

/* Index of the first entry whose name is >= `name`. */
static size_t entry_lower_bound(const struct config_item *item, struct string name)
{
    size_t low = 0;
    size_t high = item->count;

    while (low < high) {
        const size_t middle = low + (high - low) / 2;

        if (string_compare(item->entries[middle].name, name) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

/* Removes the entry at `at` if `had` is set, and inserts `entry` there unless its value is null. False: no room. */
static bool config_item_edit(struct config_item *item, size_t at, bool had, struct config_image entry)
{
    const bool has = entry.value.data != NULL;

    if (has && (item->count == item->capacity || item->spare_size < entry.name.size + entry.value.size)) {
        return false;
    }
    memmove(item->entries + at + has, item->entries + at + had, (item->count - at - had) * sizeof(entry));
    item->count = item->count + has - had;
    if (has) {
        item->entries[at].name = pack_string(&item->spare, entry.name);
        item->entries[at].value = pack_string(&item->spare, entry.value);
        item->spare_size -= entry.name.size + entry.value.size;
    }
    return true;
}

void image_put_config(struct image *image, enum config_resource type, struct string resource, struct string name,
                      struct string value)
{
    static const struct config_item none;
    const struct config_key key = {(int8_t)type, resource};
    const struct config_item *found = config_find(image, type, resource);
    const struct config_item *old = found != NULL ? found : &none;
    const size_t at = entry_lower_bound(old, name);
    const bool had = at < old->count && string_equal(old->entries[at].name, name);

    if (old->count >= LARGE_CONFIG_COUNT) {
        struct config_item *own = ordered_own(&image->configs, &key);

        if (config_item_edit(own, at, had, (struct config_image){name, value})) {
            return;
        }
        old = own;
    }
    struct config_image *entries = memory_alloc((old->count + 1) * sizeof(*entries));
    size_t count = 0;

    for (size_t i = 0; i < at; i++) {
        entries[count++] = old->entries[i];
    }
    if (value.data != NULL) {
        entries[count++] = (struct config_image){name, value};
    }
    for (size_t i = had ? at + 1 : at; i < old->count; i++) {
        entries[count++] = old->entries[i];
    }
    if (count > 0) {
        ordered_put(&image->configs, config_item_create(key, entries, count));
    } else {
        ordered_remove(&image->configs, &key);
    }
    memory_free(entries);
}

void image_remove_configs(struct image *image, enum config_resource type, struct string resource)
{
    ordered_remove(&image->configs, &(struct config_key){(int8_t)type, resource});
}

void image_remove_configs_under(struct image *image, enum config_resource type, struct string prefix)
{
    const size_t first = ordered_lower_bound(&image->configs, &(struct config_key){(int8_t)type, prefix});

    while (first < image->configs.count) {
        const struct config_key key = ((const struct config_item *)ordered_at(&image->configs, first))->key;

        if (key.type != (int8_t)type || !string_starts_with(key.resource, prefix)) {
            return;
        }
        image_remove_configs(image, type, key.resource);
    }
}

struct string image_config(const struct image *image, enum config_resource type, struct string resource,
                           struct string key)
{
    const struct config_item *item = config_find(image, type, resource);
    size_t at;

    if (item == NULL) {
        return STRING_NULL;
    }
    at = entry_lower_bound(item, key);
    return at < item->count && string_equal(item->entries[at].name, key) ? item->entries[at].value : STRING_NULL;
}

bool image_broker_is_cordoned(const struct image *image, int32_t id)
{
    char name[16];

    (void)snprintf(name, sizeof(name), "%d", id);
    return image_config(image, CONFIG_BROKER, string_of(name), STRING("cordoned.log.dirs")).size > 0;
}

size_t image_config_count(const struct image *image, enum config_resource type, struct string resource)
{
    const struct config_item *item = config_find(image, type, resource);

    return item != NULL ? item->count : 0;
}

struct config_image image_config_at(const struct image *image, enum config_resource type, struct string resource,
                                    size_t index)
{
    const struct config_item *item = config_find(image, type, resource);

    ASSERT(item != NULL);
    ASSERT(index < item->count);
    return item->entries[index];
}

/* Index of the first resource of `type` or a later type. */
static size_t type_lower_bound(const struct image *image, int8_t type)
{
    return ordered_lower_bound(&image->configs, &(struct config_key){type, STRING("")});
}

size_t image_config_resource_count(const struct image *image, enum config_resource type)
{
    return type_lower_bound(image, (int8_t)(type + 1)) - type_lower_bound(image, (int8_t)type);
}

struct string image_config_resource_at(const struct image *image, enum config_resource type, size_t index)
{
    const struct config_item *item = ordered_at(&image->configs, type_lower_bound(image, (int8_t)type) + index);

    ASSERT(item->key.type == (int8_t)type);
    return item->key.resource;
}

size_t image_config_resource_lower_bound(const struct image *image, enum config_resource type, struct string name)
{
    return ordered_lower_bound(&image->configs, &(struct config_key){(int8_t)type, name}) -
           type_lower_bound(image, (int8_t)type);
}

static struct feature_item *feature_item_create(struct string name, int16_t level)
{
    struct feature_item *item = memory_alloc(sizeof(*item) + name.size);
    char *at = (char *)(item + 1);

    counted_init(&item->counted);
    item->image.level = level;
    item->image.name = pack_string(&at, name);
    return item;
}

static const void *feature_name(const void *item)
{
    return &((const struct feature_item *)item)->image.name;
}

static int feature_compare(const void *item, const void *key)
{
    return string_compare(((const struct feature_item *)item)->image.name, *(const struct string *)key);
}

const struct ordered_type feature_items = {feature_name, feature_compare, NULL, memory_free};

void image_put_feature(struct image *image, struct string name, int16_t level)
{
    if (level == 0) {
        ordered_remove(&image->features, &name);
    } else {
        ordered_put(&image->features, feature_item_create(name, level));
    }
}

size_t image_feature_count(const struct image *image)
{
    return image->features.count;
}

struct feature_image image_feature_at(const struct image *image, size_t index)
{
    return ((const struct feature_item *)ordered_at(&image->features, index))->image;
}

int16_t image_feature(const struct image *image, struct string name)
{
    const struct feature_item *item = ordered_find(&image->features, &name);

    return item != NULL ? item->image.level : 0;
}

bool image_has_safe_defaults(const struct image *image)
{
    return image_feature(image, STRING(FEATURE_DEFAULTS)) > 0;
}
