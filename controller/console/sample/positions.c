/* See positions.h. */
#include "controller/console/sample/positions.h"

#include "common/client/group_offsets.h"
#include "common/client/subscriptions.h"
#include "common/wire/error.h"

#include <stdlib.h>

#define SHARE_OFFSETS_VERSION 1

struct lag_position position_of(const struct topic_image *topic, int32_t partition, int64_t committed)
{
    return (struct lag_position){.topic = topic_image_name(topic),
                                 .partition = partition,
                                 .facts = {.committed = committed, .start = KAFKA_UNKNOWN, .end = KAFKA_UNKNOWN},
                                 .error = ERROR_NETWORK_EXCEPTION,
                                 .lag = {LAG_UNMEASURED, KAFKA_UNKNOWN, KAFKA_UNKNOWN}};
}

struct position_list {
    const struct image *image;
    struct buffer *found;
    const struct group_batch *batch;
};

static void take_position(void *context, const struct kafka_group_offset *row)
{
    const struct position_list *list = context;
    const struct topic_image *topic = image_topic_by_name(list->image, row->topic);
    const bool wanted = row->error == ERROR_NONE ? row->offset >= 0 || (row->share && list->batch->unstarted)
                                                 : list->batch->unavailable && kafka_error_retriable(row->error);

    if (topic != NULL && wanted) {
        struct lag_position position = position_of(topic, row->partition, row->offset);

        position.facts.shared = row->share;
        position.facts.share_lag = row->lag;
        buffer_append(list->found, &position, sizeof(position));
    }
}

static int compare_names(const void *left, const void *right)
{
    return string_compare(*(const struct string *)left, *(const struct string *)right);
}

/* The group's committed positions begin at byte `first` of `found`. */
static int16_t take_subscriptions(const struct image *image, const struct group_batch *batch, int32_t index,
                                  size_t first, struct buffer *found)
{
    struct buffer listed;

    buffer_init(&listed);
    (void)buffer_reserve(&listed, 1);
    const int16_t error = subscriptions_list(batch->describe_key, batch->description, batch->groups[index].id, index,
                                             (const void *)(found->data + first),
                                             (found->size - first) / sizeof(struct lag_position), &listed);
    struct string *names = (void *)listed.data;
    const size_t count = listed.size / sizeof(*names);

    qsort(names, count, sizeof(*names), compare_names);
    for (size_t i = 0; i < count; i++) {
        const bool wanted = (i == 0 || !string_equal(names[i], names[i - 1])) &&
                            acl_view_allows(batch->acls, ACL_DESCRIBE, ACL_TOPIC, names[i]);
        const struct topic_image *topic = wanted ? image_topic_by_name(image, names[i]) : NULL;

        for (int32_t p = 0; topic != NULL && p < topic_image_partition_count(topic); p++) {
            struct lag_position position = position_of(topic, p, KAFKA_UNKNOWN);

            position.facts.subscribed = true;
            buffer_append(found, &position, sizeof(position));
        }
    }
    buffer_deinit(&listed);
    return error;
}

/* Sorts, keeps the committed one of two positions in a partition, and returns how many are left. */
static size_t merge(struct lag_position *positions, size_t count)
{
    size_t kept = 0;

    qsort(positions, count, sizeof(*positions), lag_position_compare);
    for (size_t i = 0; i < count; i++) {
        if (kept == 0 || lag_position_compare(&positions[kept - 1], &positions[i]) != 0) {
            positions[kept++] = positions[i];
        } else if (positions[i].facts.committed >= 0) {
            positions[kept - 1] = positions[i];
        }
    }
    return kept;
}

struct call *positions_fetch(struct link *link, struct group_batch *batch, struct buffer *found)
{
    const bool share = batch->describe_key == API_SHARE_GROUP_DESCRIBE;
    const int16_t version = share ? SHARE_OFFSETS_VERSION : OFFSET_FETCH_MANY_GROUPS;
    struct position_list list = {link_image(link), found, batch};
    struct string ids[NAMES_PER_REQUEST];
    struct arena arena;

    for (int32_t i = 0; i < batch->count; i++) {
        ids[i] = batch->groups[i].id;
        batch->groups[i].partitions = UNKNOWN;
    }
    arena_init(&arena, SIZE_MAX / 2);
    const struct kafka_call query = kafka_group_offsets_call(
        &arena, (struct kafka_group_query){ids, (size_t)batch->count, share, .version = version});
    struct call *call =
        link_add(link, node_server((int32_t)batch->groups->coordinator), query.key, version, query.request);

    link_wait(link, batch->timeout_ms);
    arena_deinit(&arena);
    (void)buffer_reserve(found, 1);
    for (int32_t i = 0; call->response != NULL && i < batch->count; i++) {
        struct group_row *group = &batch->groups[i];
        const size_t first = found->size;
        int error = kafka_group_offsets_read(&call->kafka, group->id, take_position, &list);

        if (error == ERROR_NONE && !share && batch->description != NULL) {
            error = take_subscriptions(link_image(link), batch, i, first, found);
        }
        if (error != ERROR_NONE) {
            batch->error = (int16_t)error;
            found->size = first;
            continue;
        }
        const size_t count = merge((void *)(found->data + first), (found->size - first) / sizeof(struct lag_position));

        group->partitions = (int64_t)count;
        found->size = first + (count * sizeof(struct lag_position));
    }
    return call;
}

void positions_sum(const struct lag_position *positions, size_t count, struct arena *arena, struct group_row *group)
{
    struct string *topics = arena_need(arena, count + 1, sizeof(*topics));
    struct lag_total total = {0};
    int64_t oldest_ms = count > 0 ? KAFKA_UNKNOWN : 0;

    group->topics = (struct texts){topics, 0};
    for (size_t i = 0; i < count; i++) {
        if (i == 0 || !string_equal(positions[i].topic, positions[i - 1].topic)) {
            topics[group->topics.count++] = positions[i].topic;
        }
        lag_total_add(&total, positions[i].lag);
        oldest_ms = positions[i].lag.ms > oldest_ms ? positions[i].lag.ms : oldest_ms;
    }
    /* A group without positions has not caught up: its commits have expired, or the user may not see them. */
    group->lag = count > 0 ? total.records : UNKNOWN;
    group->lag_seconds = seconds_of_lag(count > 0 ? total.ms_max : KAFKA_UNKNOWN);
    group->known_lag = total.records_known;
    group->known_lag_seconds = seconds_of_lag(oldest_ms);
    group->unknown_partitions = (int64_t)total.unknown;
    group->uncommitted_partitions = (int64_t)total.uncommitted;
}
