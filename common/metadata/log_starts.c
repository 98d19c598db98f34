/* See log_starts.h. */
#include "common/metadata/log_starts.h"

#include "common/metadata/parts.h"
#include "common/metadata/records.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define RESOURCE_PREFIX "start/"
#define RESOURCE_SIZE (sizeof(RESOURCE_PREFIX) + UUID_TEXT_SIZE + 13)
/* The size of the part that all partitions of a topic share, with its last slash. */
#define TOPIC_PREFIX_SIZE (sizeof(RESOURCE_PREFIX) + UUID_TEXT_SIZE)
#define KEY STRING("offset")
#define UNCLEAN_KEY STRING("unclean.epoch")
#define VALUE_SIZE 40

/* The result points into `text`. */
static struct string resource_of(struct topic_partition partition, char text[RESOURCE_SIZE])
{
    char id[UUID_TEXT_SIZE + 1];

    (void)snprintf(text, RESOURCE_SIZE, RESOURCE_PREFIX "%s/%" PRId32, uuid_format(partition.topic_id, id),
                   partition.index);
    return string_of(text);
}

/* Parses "LEADER_EPOCH OFFSET". A missing number is 0. */
static struct log_start value_of(const struct image *image, struct topic_partition partition, struct string key)
{
    char resource[RESOURCE_SIZE];
    const struct string value = image_config(image, CONFIG_BROKER, resource_of(partition, resource), key);
    char digits[VALUE_SIZE];
    struct log_start start;
    char *rest;

    if (value.data == NULL) {
        return (struct log_start){0};
    }
    (void)snprintf(digits, sizeof(digits), "%.*s", STRING_ARGS(value));
    start.leader_epoch = (int32_t)strtol(digits, &rest, 10);
    start.offset = strtoll(rest, NULL, 10);
    return start;
}

struct log_start image_log_start(const struct image *image, struct topic_partition partition)
{
    return value_of(image, partition, KEY);
}

int32_t image_unclean_epoch(const struct image *image, struct topic_partition partition)
{
    return value_of(image, partition, UNCLEAN_KEY).leader_epoch;
}

bool log_start_resource_partition(struct string resource, struct topic_partition *partition)
{
    char text[RESOURCE_SIZE];

    if (resource.size <= TOPIC_PREFIX_SIZE || resource.size >= sizeof(text) ||
        uuid_parse((struct string){resource.data + sizeof(RESOURCE_PREFIX) - 1, UUID_TEXT_SIZE},
                   &partition->topic_id) != STATUS_OK) {
        return false;
    }
    (void)snprintf(text, sizeof(text), "%.*s", STRING_ARGS(resource));
    partition->index = (int32_t)strtol(text + TOPIC_PREFIX_SIZE, NULL, 10);
    return partition->index >= 0 && string_equal(resource, resource_of(*partition, text));
}

static void add_value(struct record_list *records, struct arena *arena, struct topic_partition partition,
                      struct string key, struct string value)
{
    struct config_record *record = record_list_add(records, METADATA_CONFIG_RECORD);
    char resource[RESOURCE_SIZE];

    record->resource_type = CONFIG_BROKER;
    record->resource_name = arena_copy_string(arena, resource_of(partition, resource));
    record->name = key;
    record->value = value;
}

void record_list_add_log_start(struct record_list *records, struct arena *arena, struct topic_partition partition,
                               struct log_start start)
{
    add_value(records, arena, partition, KEY,
              arena_format(arena, "%" PRId32 " %" PRId64, start.leader_epoch, start.offset));
}

void record_list_add_unclean_epoch(struct record_list *records, struct arena *arena, struct topic_partition partition,
                                   int32_t leader_epoch)
{
    add_value(records, arena, partition, UNCLEAN_KEY, arena_format(arena, "%" PRId32, leader_epoch));
}

void image_remove_log_starts(struct image *image, struct uuid topic_id)
{
    char resource[RESOURCE_SIZE];
    const struct string prefix = {resource_of((struct topic_partition){topic_id, 0}, resource).data, TOPIC_PREFIX_SIZE};

    image_remove_configs_under(image, CONFIG_BROKER, prefix);
}
