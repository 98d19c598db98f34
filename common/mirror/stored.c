/* The metadata of mirroring as ConfigRecords: see stored.h, and the functions of mirror.h that read an image. */
#include "common/mirror/stored.h"

#include "common/metadata/acls.h"
#include "common/metadata/topic_name.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define NUMBER_SIZE 24
#define PARTITION_RESOURCE_SIZE (TOPIC_NAME_MAX + NUMBER_SIZE)
/* Of type BROKER, which every release can replay; no request can name it. */
#define PRODUCER_IDS_RESOURCE STRING("producer-ids")
#define PRODUCER_IDS_KEY STRING("low.end")
/* Of a link's key, whose value is "LOSS IDENTITY". */
#define ACCEPTED_PREFIX "accepted:"

enum field_type { FIELD_BOOL, FIELD_INT8, FIELD_INT16, FIELD_INT32, FIELD_INT64, FIELD_UUID, FIELD_STRING };

struct field {
    const char *key; /* NULL ends a table */
    enum field_type type;
    size_t offset;
};

static const struct field LINK_FIELDS[] = {
    {"generation", FIELD_INT64, offsetof(struct mirror_link, generation)},
    {"source.cluster.id", FIELD_STRING, offsetof(struct mirror_link, source_cluster_id)},
    {"source.history.id", FIELD_INT64, offsetof(struct mirror_link, source_history_id)},
    {"owner", FIELD_STRING, offsetof(struct mirror_link, owner)},
    {"owner.address", FIELD_STRING, offsetof(struct mirror_link, owner_address)},
    {"author", FIELD_STRING, offsetof(struct mirror_link, author)},
    {"rate", FIELD_INT64, offsetof(struct mirror_link, rate)},
    {"acls", FIELD_BOOL, offsetof(struct mirror_link, acls)},
    {"sealed", FIELD_BOOL, offsetof(struct mirror_link, sealed)},
    {"replicas", FIELD_INT16, offsetof(struct mirror_link, replicas)},
    {"overrides", FIELD_BOOL, offsetof(struct mirror_link, overrides)},
    {.key = NULL},
};

static const struct field TOPIC_FIELDS[] = {
    {"link", FIELD_STRING, offsetof(struct mirror_topic, link)},
    {"state", FIELD_INT8, offsetof(struct mirror_topic, state)},
    {"generation", FIELD_INT64, offsetof(struct mirror_topic, generation)},
    {"changed.ms", FIELD_INT64, offsetof(struct mirror_topic, changed_ms)},
    {"source.id", FIELD_UUID, offsetof(struct mirror_topic, source_id)},
    {"from.ms", FIELD_INT64, offsetof(struct mirror_topic, from_ms)},
    {"deadline.ms", FIELD_INT64, offsetof(struct mirror_topic, deadline_ms)},
    {"own.epoch", FIELD_INT32, offsetof(struct mirror_topic, own_epoch)},
    {"planned", FIELD_BOOL, offsetof(struct mirror_topic, planned)},
    {"cut.epoch", FIELD_INT32, offsetof(struct mirror_topic, cut_epoch)},
    {"past.cut.epoch", FIELD_INT32, offsetof(struct mirror_topic, past_cut_epoch)},
    {"interrupted.ms", FIELD_INT64, offsetof(struct mirror_topic, interrupted_ms)},
    {.key = NULL},
};

static const struct field PARTITION_FIELDS[] = {
    {"stop", FIELD_INT8, offsetof(struct mirror_partition, stop)},
    {"stop.offset", FIELD_INT64, offsetof(struct mirror_partition, stop_offset)},
    {"stop.detail", FIELD_STRING, offsetof(struct mirror_partition, stop_detail)},
    {"start.offset", FIELD_INT64, offsetof(struct mirror_partition, start_offset)},
    {"synced.ms", FIELD_INT64, offsetof(struct mirror_partition, synced_ms)},
    {"synced.end", FIELD_INT64, offsetof(struct mirror_partition, synced_end)},
    {"lost.records", FIELD_INT64, offsetof(struct mirror_partition, lost_records)},
    {"cut.offset", FIELD_INT64, offsetof(struct mirror_partition, cut_offset)},
    {"cut.end", FIELD_INT64, offsetof(struct mirror_partition, cut_end)},
    {"own.offset", FIELD_INT64, offsetof(struct mirror_partition, own_offset)},
    {"own.exact", FIELD_BOOL, offsetof(struct mirror_partition, own_exact)},
    {"stranded.end", FIELD_INT64, offsetof(struct mirror_partition, stranded_end)},
    {"raised.epoch", FIELD_INT32, offsetof(struct mirror_partition, raised_epoch)},
    {.key = NULL},
};

/* Indexed by enum mirror_list. */
static const char *const LIST_PREFIXES[] = {"topic:", "excluded.topic:", "group:", "excluded.group:"};

/* The result points into `text`. */
static struct string partition_resource(struct string topic, int32_t index, char text[PARTITION_RESOURCE_SIZE])
{
    (void)snprintf(text, PARTITION_RESOURCE_SIZE, "%.*s/%" PRId32, STRING_ARGS(topic), index);
    return string_of(text);
}

/* --- reading --- */

static int64_t number_of(struct string value)
{
    char digits[NUMBER_SIZE];

    (void)snprintf(digits, sizeof(digits), "%.*s", STRING_ARGS(value));
    return strtoll(digits, NULL, 10);
}

static void field_parse(enum field_type type, struct string value, void *into)
{
    switch (type) {
    case FIELD_BOOL:
        *(bool *)into = number_of(value) != 0;
        break;
    case FIELD_INT8:
        *(int8_t *)into = (int8_t)number_of(value);
        break;
    case FIELD_INT16:
        *(int16_t *)into = (int16_t)number_of(value);
        break;
    case FIELD_INT32:
        *(int32_t *)into = (int32_t)number_of(value);
        break;
    case FIELD_INT64:
        *(int64_t *)into = number_of(value);
        break;
    case FIELD_UUID:
        if (uuid_parse(value, into) != STATUS_OK) {
            *(struct uuid *)into = UUID_ZERO;
        }
        break;
    case FIELD_STRING:
        *(struct string *)into = value;
        break;
    }
}

/* False if the resource does not exist. */
static bool fields_read(const struct image *image, enum config_resource type, struct string resource,
                        const struct field *fields, void *object)
{
    if (image_config_count(image, type, resource) == 0) {
        return false;
    }
    for (const struct field *field = fields; field->key != NULL; field++) {
        const struct string value = image_config(image, type, resource, string_of(field->key));

        if (value.data != NULL) {
            field_parse(field->type, value, (char *)object + field->offset);
        }
    }
    return true;
}

/* The index of the link's first key that begins with `prefix` or, with `past`, of the first after those. */
static size_t key_bound(const struct image *image, struct string link, struct string prefix, bool past)
{
    size_t low = 0;

    for (size_t high = image_config_count(image, CONFIG_MIRROR_LINK, link); low < high;) {
        const size_t middle = low + ((high - low) / 2);
        const struct string key = image_config_at(image, CONFIG_MIRROR_LINK, link, middle).name;

        if (string_compare(key, prefix) < 0 || (past && string_starts_with(key, prefix))) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

static struct mirror_pattern *list_read(const struct image *image, struct string link, enum mirror_list list,
                                        struct arena *arena, int32_t *count)
{
    const struct string prefix = string_of(LIST_PREFIXES[list]);
    const size_t end = key_bound(image, link, prefix, true);
    struct mirror_pattern *patterns = NULL;

    for (size_t i = key_bound(image, link, prefix, false); i < end; i++) {
        const struct config_image entry = image_config_at(image, CONFIG_MIRROR_LINK, link, i);

        patterns = patterns != NULL ? patterns : arena_need(arena, end - i, sizeof(*patterns));
        patterns[(*count)++] = (struct mirror_pattern){
            .text = {entry.name.data + prefix.size, entry.name.size - prefix.size}, .from_ms = number_of(entry.value)};
    }
    return patterns;
}

static void accepted_read(const struct image *image, struct arena *arena, struct mirror_link *link)
{
    const struct string prefix = STRING(ACCEPTED_PREFIX);
    const size_t keys = image_config_count(image, CONFIG_MIRROR_LINK, link->name);

    link->accepted = arena_need(arena, keys, sizeof(*link->accepted));
    for (size_t i = 0; i < keys; i++) {
        const struct config_image entry = image_config_at(image, CONFIG_MIRROR_LINK, link->name, i);

        if (string_starts_with(entry.name, prefix)) {
            struct mirror_acceptance *row = &link->accepted[link->accepted_count++];
            char *rest;

            row->name =
                arena_copy_string(arena, (struct string){entry.name.data + prefix.size, entry.name.size - prefix.size});
            row->loss = strtoll(arena_format(arena, "%.*s", STRING_ARGS(entry.value)).data, &rest, 10);
            row->identity = strtoll(rest, NULL, 10);
        }
    }
}

size_t mirror_link_count(const struct image *image)
{
    return image_config_resource_count(image, CONFIG_MIRROR_LINK);
}

struct string mirror_link_name_at(const struct image *image, size_t index)
{
    return image_config_resource_at(image, CONFIG_MIRROR_LINK, index);
}

bool mirror_link_find_patterns(const struct image *image, struct string name, struct arena *arena,
                               struct mirror_link *link)
{
    mirror_link_init(link);
    link->name = name;
    if (!fields_read(image, CONFIG_MIRROR_LINK, name, LINK_FIELDS, link)) {
        return false;
    }
    if (arena != NULL) {
        link->topics = list_read(image, name, MIRROR_TOPICS, arena, &link->topics_count);
        link->excluded_topics = list_read(image, name, MIRROR_EXCLUDED_TOPICS, arena, &link->excluded_topics_count);
        link->groups = list_read(image, name, MIRROR_GROUPS, arena, &link->groups_count);
        link->excluded_groups = list_read(image, name, MIRROR_EXCLUDED_GROUPS, arena, &link->excluded_groups_count);
    }
    return true;
}

bool mirror_link_find(const struct image *image, struct string name, struct arena *arena, struct mirror_link *link)
{
    const bool found = mirror_link_find_patterns(image, name, arena, link);

    if (found && arena != NULL) {
        accepted_read(image, arena, link);
    }
    return found;
}

struct string mirror_link_selecting(const struct image *image, struct string topic)
{
    struct string found = STRING_NULL;
    struct mirror_link link;
    struct arena arena;

    arena_init(&arena, SIZE_MAX / 2);
    for (size_t i = 0; i < mirror_link_count(image) && found.data == NULL; i++) {
        if (mirror_link_find_patterns(image, mirror_link_name_at(image, i), &arena, &link) &&
            mirror_link_selects_topic(&link, topic) != NULL) {
            found = link.name;
        }
    }
    arena_deinit(&arena);
    return found;
}

size_t mirror_topic_count(const struct image *image)
{
    return image_config_resource_count(image, CONFIG_MIRROR_TOPIC);
}

struct string mirror_topic_name_at(const struct image *image, size_t index)
{
    return image_config_resource_at(image, CONFIG_MIRROR_TOPIC, index);
}

enum mirror_state mirror_topic_state(const struct image *image, struct string name)
{
    const struct string value = image_config(image, CONFIG_MIRROR_TOPIC, name, STRING("state"));

    return value.data != NULL ? (enum mirror_state)number_of(value) : MIRROR_NONE;
}

bool mirror_topic_find(const struct image *image, struct string name, struct mirror_topic *topic)
{
    const struct topic_image *found = image_topic_by_name(image, name);

    mirror_topic_init(topic);
    if (found == NULL) {
        return false;
    }
    topic->name = topic_image_name(found);
    topic->id = topic_image_id(found);
    topic->partition_count = topic_image_partition_count(found);
    return fields_read(image, CONFIG_MIRROR_TOPIC, name, TOPIC_FIELDS, topic);
}

bool mirror_partition_find(const struct image *image, struct string topic, int32_t index,
                           struct mirror_partition *partition)
{
    char text[PARTITION_RESOURCE_SIZE];

    mirror_partition_init(partition);
    partition->index = index;
    return fields_read(image, CONFIG_MIRROR_PARTITION, partition_resource(topic, index, text), PARTITION_FIELDS,
                       partition);
}

int32_t mirror_stopped_count(const struct image *image, const struct mirror_topic *topic,
                             struct mirror_partition *first)
{
    struct mirror_partition partition;
    int32_t count = 0;

    for (int32_t i = topic->partition_count - 1; i >= 0; i--) {
        if (mirror_partition_find(image, topic->name, i, &partition) && partition.stop != MIRROR_STOP_NONE) {
            *first = partition;
            count++;
        }
    }
    return count;
}

int64_t mirror_low_producer_ids_end(const struct image *image)
{
    return number_of(image_config(image, CONFIG_BROKER, PRODUCER_IDS_RESOURCE, PRODUCER_IDS_KEY));
}

/* --- reports --- */

static void fields_copy_strings(const struct field *fields, struct arena *arena, void *object)
{
    for (const struct field *field = fields; field->key != NULL; field++) {
        if (field->type == FIELD_STRING) {
            struct string *text = (void *)((char *)object + field->offset);

            *text = arena_copy_string(arena, *text);
        }
    }
}

static void patterns_copy_strings(struct mirror_pattern *patterns, int32_t count, struct arena *arena)
{
    for (int32_t i = 0; i < count; i++) {
        patterns[i].text = arena_copy_string(arena, patterns[i].text);
    }
}

static bool is_wanted(struct string wanted, struct string name)
{
    return wanted.size == 0 || string_equal(wanted, name);
}

static void report_topic(const struct image *image, struct arena *arena, struct mirror_topic *topic)
{
    struct mirror_partition partition;

    topic->name = arena_copy_string(arena, topic->name);
    fields_copy_strings(TOPIC_FIELDS, arena, topic);
    for (int32_t i = 0; i < topic->partition_count; i++) {
        if (!mirror_partition_find(image, topic->name, i, &partition)) {
            continue;
        }
        if (topic->partitions_count == 0) {
            topic->partitions = arena_need(arena, (size_t)(topic->partition_count - i), sizeof(partition));
        }
        fields_copy_strings(PARTITION_FIELDS, arena, &partition);
        topic->partitions[topic->partitions_count++] = partition;
    }
}

void mirror_report_stored(const struct image *image, const struct mirror_query *query, const struct acl_view *rights,
                          struct arena *arena, struct mirror_report *report)
{
    const bool sees_all = acl_view_allows(rights, ACL_DESCRIBE, ACL_CLUSTER, ACL_CLUSTER_NAME);

    if (!query->stored) {
        return;
    }
    report->links = arena_need(arena, mirror_link_count(image), sizeof(*report->links));
    report->topics = arena_need(arena, mirror_topic_count(image), sizeof(*report->topics));
    for (size_t i = 0; sees_all && i < mirror_link_count(image); i++) {
        const struct string name = mirror_link_name_at(image, i);
        struct mirror_link *link = &report->links[report->links_count];

        if (is_wanted(query->link, name) && mirror_link_find(image, arena_copy_string(arena, name), arena, link)) {
            fields_copy_strings(LINK_FIELDS, arena, link);
            patterns_copy_strings(link->topics, link->topics_count, arena);
            patterns_copy_strings(link->excluded_topics, link->excluded_topics_count, arena);
            patterns_copy_strings(link->groups, link->groups_count, arena);
            patterns_copy_strings(link->excluded_groups, link->excluded_groups_count, arena);
            report->links_count++;
        }
    }
    for (size_t i = 0; i < mirror_topic_count(image); i++) {
        const struct string name = mirror_topic_name_at(image, i);
        struct mirror_topic *topic = &report->topics[report->topics_count];

        if (is_wanted(query->topic, name) && (sees_all || acl_view_allows(rights, ACL_DESCRIBE, ACL_TOPIC, name)) &&
            mirror_topic_find(image, name, topic) && is_wanted(query->link, topic->link)) {
            report_topic(image, arena, topic);
            report->topics_count++;
        }
    }
}

/* --- writing --- */

static struct string number_text(int64_t number, char text[NUMBER_SIZE])
{
    (void)snprintf(text, NUMBER_SIZE, "%" PRId64, number);
    return string_of(text);
}

/* The result may point into `text`. */
static struct string field_format(const struct field *field, const void *object, char text[NUMBER_SIZE])
{
    const void *from = (const char *)object + field->offset;

    _Static_assert(NUMBER_SIZE > UUID_TEXT_SIZE, "the buffer also holds ids");
    switch (field->type) {
    case FIELD_BOOL:
        return number_text(*(const bool *)from, text);
    case FIELD_INT8:
        return number_text(*(const int8_t *)from, text);
    case FIELD_INT16:
        return number_text(*(const int16_t *)from, text);
    case FIELD_INT32:
        return number_text(*(const int32_t *)from, text);
    case FIELD_INT64:
        return number_text(*(const int64_t *)from, text);
    case FIELD_UUID:
        return string_of(uuid_format(*(const struct uuid *)from, text));
    case FIELD_STRING:
        break;
    }
    return ((const struct string *)from)->size > 0 ? *(const struct string *)from : STRING("");
}

static void fields_write(struct record_list *records, const struct image *image, enum config_resource type,
                         struct string resource, const struct field *fields, const void *object, const void *defaults)
{
    for (const struct field *field = fields; field->key != NULL; field++) {
        char text[NUMBER_SIZE];
        char default_text[NUMBER_SIZE];
        const struct string value = field_format(field, object, text);

        record_list_set_config(records, image, type, resource, string_of(field->key),
                               string_equal(value, field_format(field, defaults, default_text)) ? STRING_NULL : value);
    }
}

void mirror_link_store(struct record_list *records, const struct image *image, const struct mirror_link *link)
{
    struct mirror_link defaults;

    mirror_link_init(&defaults);
    fields_write(records, image, CONFIG_MIRROR_LINK, link->name, LINK_FIELDS, link, &defaults);
}

static struct string pattern_key(struct arena *arena, enum mirror_list list, struct string text)
{
    return arena_format(arena, "%s%.*s", LIST_PREFIXES[list], STRING_ARGS(text));
}

void mirror_pattern_store(struct record_list *records, const struct image *image, struct string link,
                          enum mirror_list list, const struct mirror_pattern *pattern)
{
    const bool has_time = list == MIRROR_TOPICS || pattern->from_ms == MIRROR_PATTERN_DELETED;
    char text[NUMBER_SIZE];

    record_list_set_config(records, image, CONFIG_MIRROR_LINK, link, pattern_key(records->arena, list, pattern->text),
                           number_text(has_time ? pattern->from_ms : -1, text));
}

void mirror_pattern_erase(struct record_list *records, const struct image *image, struct string link,
                          enum mirror_list list, struct string text)
{
    record_list_set_config(records, image, CONFIG_MIRROR_LINK, link, pattern_key(records->arena, list, text),
                           STRING_NULL);
}

static struct string override_key(struct arena *arena, struct string key)
{
    return arena_format(arena, "override:%.*s", STRING_ARGS(key));
}

struct string mirror_override_find(const struct image *image, struct string topic, struct string key,
                                   struct arena *arena)
{
    return image_config(image, CONFIG_MIRROR_TOPIC, topic, override_key(arena, key));
}

void mirror_override_store(struct record_list *records, const struct image *image, struct string topic,
                           struct string key, struct string value)
{
    record_list_set_config(records, image, CONFIG_MIRROR_TOPIC, topic, override_key(records->arena, key),
                           value.size > 0 ? value : STRING_NULL);
}

void mirror_acceptance_store(struct record_list *records, const struct image *image, struct string link,
                             const struct mirror_acceptance *accepted)
{
    record_list_set_config(records, image, CONFIG_MIRROR_LINK, link,
                           arena_format(records->arena, ACCEPTED_PREFIX "%.*s", STRING_ARGS(accepted->name)),
                           arena_format(records->arena, "%" PRId64 " %" PRId64, accepted->loss, accepted->identity));
}

static struct string start_key(struct arena *arena, const char *field, struct string topic)
{
    return arena_format(arena, "from.%s:%.*s", field, STRING_ARGS(topic));
}

struct mirror_start mirror_start_find(const struct image *image, struct string link, struct string topic,
                                      struct arena *arena)
{
    const struct string time = image_config(image, CONFIG_MIRROR_LINK, link, start_key(arena, "ms", topic));
    const struct string count = image_config(image, CONFIG_MIRROR_LINK, link, start_key(arena, "partitions", topic));

    return time.data != NULL && count.data != NULL ? (struct mirror_start){number_of(time), (int32_t)number_of(count)}
                                                   : (struct mirror_start){.from_ms = -1};
}

void mirror_start_store(struct record_list *records, const struct image *image, struct string link,
                        struct string topic, struct mirror_start start)
{
    char text[NUMBER_SIZE];

    record_list_set_config(records, image, CONFIG_MIRROR_LINK, link, start_key(records->arena, "ms", topic),
                           start.from_ms >= 0 ? number_text(start.from_ms, text) : STRING_NULL);
    record_list_set_config(records, image, CONFIG_MIRROR_LINK, link, start_key(records->arena, "partitions", topic),
                           start.from_ms >= 0 ? number_text(start.partition_count, text) : STRING_NULL);
}

/* Its value is "FROM UNTIL". */
static struct string pattern_start_key(struct arena *arena, struct string pattern)
{
    return arena_format(arena, "pattern.from:%.*s", STRING_ARGS(pattern));
}

int64_t mirror_pattern_start_find(const struct image *image, struct string link, struct string pattern, int64_t now_ms,
                                  struct arena *arena)
{
    const struct string value = image_config(image, CONFIG_MIRROR_LINK, link, pattern_start_key(arena, pattern));
    char *rest;

    if (value.data == NULL) {
        return -1;
    }
    const int64_t from_ms = strtoll(arena_format(arena, "%.*s", STRING_ARGS(value)).data, &rest, 10);

    return now_ms < strtoll(rest, NULL, 10) ? from_ms : -1;
}

void mirror_pattern_start_store(struct record_list *records, const struct image *image, struct string link,
                                struct mirror_pattern pattern, int64_t until_ms)
{
    const struct string value = arena_format(records->arena, "%" PRId64 " %" PRId64, pattern.from_ms, until_ms);

    record_list_set_config(records, image, CONFIG_MIRROR_LINK, link, pattern_start_key(records->arena, pattern.text),
                           pattern.from_ms >= 0 ? value : STRING_NULL);
}

void mirror_topic_store(struct record_list *records, const struct image *image, const struct mirror_topic *topic)
{
    struct mirror_topic defaults;

    mirror_topic_init(&defaults);
    fields_write(records, image, CONFIG_MIRROR_TOPIC, topic->name, TOPIC_FIELDS, topic, &defaults);
}

void mirror_partition_store(struct record_list *records, const struct image *image, struct string topic,
                            const struct mirror_partition *partition)
{
    char text[PARTITION_RESOURCE_SIZE];
    struct mirror_partition defaults;

    mirror_partition_init(&defaults);
    fields_write(records, image, CONFIG_MIRROR_PARTITION, partition_resource(topic, partition->index, text),
                 PARTITION_FIELDS, partition, &defaults);
}

void mirror_low_producer_ids_store(struct record_list *records, const struct image *image, int64_t end)
{
    char text[NUMBER_SIZE];

    if (end > 0 && mirror_low_producer_ids_end(image) == 0) {
        record_list_set_config(records, image, CONFIG_BROKER, PRODUCER_IDS_RESOURCE, PRODUCER_IDS_KEY,
                               number_text(end, text));
    }
}

void mirror_resource_erase(struct record_list *records, const struct image *image, enum config_resource type,
                           struct string resource)
{
    for (size_t i = 0; i < image_config_count(image, type, resource); i++) {
        record_list_set_config(records, image, type, resource, image_config_at(image, type, resource, i).name,
                               STRING_NULL);
    }
}
