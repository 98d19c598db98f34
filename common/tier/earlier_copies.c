/* See earlier_copies.h. stored.c has the functions that parse the metadata. */
#include "common/tier/earlier_copies.h"

#include "common/base/integers.h"
#include "common/base/memory.h"
#include "common/env/env.h"

#include <stdlib.h>

/* A longer pause between the copies of two partitions begins another round. */
#define ROUND_PAUSE_MS 60000

struct partition_copy {
    struct tier_copy copy;
    int32_t partition;
};

/* What a restore at the time that the merge has reached would find of a partition. */
struct partition_state {
    struct tier_copy copy;
    size_t round; /* of its last copy, from 1; 0: it has none */
};

void copy_list_add(struct copy_list *list, struct tier_copy copy)
{
    if (list->count < COPY_LIST_MAX) {
        list->copies[list->count++] = copy;
    }
    list->oldest_ms = list->oldest_ms > 0 ? int64_min(list->oldest_ms, copy.written_ms) : copy.written_ms;
}

bool copy_list_choose(const struct copy_list *list, int64_t before_ms, struct tier_copy *copy)
{
    *copy = (struct tier_copy){0};
    for (int32_t i = 0; i < list->count; i++) {
        if (list->copies[i].written_ms < before_ms) {
            *copy = list->copies[i];
            return true;
        }
    }
    return list->oldest_ms >= before_ms;
}

bool tier_restore_preview(const struct image *image, const struct topic_image *topic, int64_t before_ms,
                          struct tier_restore_point *preview)
{
    *preview = (struct tier_restore_point){.oldest_ms = -1, .kept_ms = -1};
    for (int32_t i = 0; i < topic_image_partition_count(topic); i++) {
        const struct copy_list list = tier_copy_list(image, (struct topic_partition){topic_image_id(topic), i});
        struct tier_copy copy;

        if (!copy_list_choose(&list, before_ms, &copy)) {
            return false;
        }
        if (copy.written_ms > 0) {
            preview->oldest_ms =
                preview->partitions++ > 0 ? int64_min(preview->oldest_ms, copy.written_ms) : copy.written_ms;
            preview->before_ms = int64_max(preview->before_ms, copy.written_ms + 1);
            preview->records += copy.records;
            preview->bytes = preview->bytes < 0 || tier_copy_bytes(copy) < 0 ? -1 : preview->bytes + copy.bytes;
        }
    }
    return true;
}

static int compare_written(const void *left, const void *right)
{
    const struct partition_copy *a = left;
    const struct partition_copy *b = right;

    if (a->copy.written_ms != b->copy.written_ms) {
        return a->copy.written_ms < b->copy.written_ms ? -1 : 1;
    }
    return (a->partition > b->partition) - (a->partition < b->partition);
}

int64_t tier_backed_up_ms(const struct image *image, const struct topic_image *topic)
{
    int64_t oldest_ms = INT64_MAX;

    for (int32_t i = 0; i < topic_image_partition_count(topic); i++) {
        const struct topic_partition partition = {topic_image_id(topic), i};

        oldest_ms = int64_min(oldest_ms, tier_copy_list(image, partition).current_ms);
    }
    return oldest_ms > 0 ? oldest_ms : -1;
}

/* Appends the listed copies to `copies`, and sets the times of `status`. Returns the time up to which some copies are
 * missing from the lists; 0: none are. */
static int64_t gather_copies(const struct image *image, const struct topic_image *topic, struct buffer *copies,
                             struct tier_backup_status *status)
{
    int64_t unlisted_ms = 0;

    for (int32_t i = 0; i < topic_image_partition_count(topic); i++) {
        const struct copy_list list = tier_copy_list(image, (struct topic_partition){status->topic_id, i});
        const int64_t listed_ms = list.count > 0 ? list.copies[list.count - 1].written_ms : list.current_ms;

        for (int32_t j = 0; j < list.count; j++) {
            const struct partition_copy copy = {list.copies[j], i};

            buffer_append(copies, &copy, sizeof(copy));
        }
        if (list.oldest_ms > 0) {
            status->oldest_ms = status->oldest_ms > 0 ? int64_min(status->oldest_ms, list.oldest_ms) : list.oldest_ms;
            unlisted_ms = list.oldest_ms < listed_ms ? int64_max(unlisted_ms, listed_ms) : unlisted_ms;
        }
    }
    status->backed_up_ms = tier_backed_up_ms(image, topic);
    return unlisted_ms;
}

/* Appends a restore point for each round of the sorted copies. A round also ends before a partition's second copy, and
 * before the first copy that has lost records, because the moment before a loss is the one that users look for. */
static void merge_rounds(const struct partition_copy *copies, size_t count, int32_t partitions, int64_t retention_ms,
                         struct buffer *points)
{
    struct partition_state *states = memory_alloc_zero((size_t)partitions, sizeof(*states));
    struct tier_restore_point point = {.oldest_ms = -1};
    int64_t known_bytes = 0;
    int32_t unknown_sizes = 0;
    size_t round = 1;
    bool round_has_loss = false;

    for (size_t i = 0; i < count; i++) {
        const struct tier_copy copy = copies[i].copy;
        struct partition_state *state = &states[copies[i].partition];
        const bool loss = copy.records < state->copy.records || (copy.bytes > 0 && copy.bytes < state->copy.bytes);

        if (i > 0 && copy.written_ms >= point.before_ms &&
            (copy.written_ms - point.before_ms > ROUND_PAUSE_MS || state->round == round ||
             (loss && !round_has_loss))) {
            point.kept_ms = time_ms_after(copy.written_ms, retention_ms);
            buffer_append(points, &point, sizeof(point));
            round++;
            round_has_loss = false;
        }
        round_has_loss |= loss;
        known_bytes += copy.bytes - state->copy.bytes;
        unknown_sizes += (tier_copy_bytes(copy) < 0) - (tier_copy_bytes(state->copy) < 0);
        point.before_ms = copy.written_ms + 1;
        point.partitions += state->round == 0;
        point.records += copy.records - state->copy.records;
        point.bytes = unknown_sizes > 0 ? -1 : known_bytes;
        *state = (struct partition_state){copy, round};
    }
    point.kept_ms = -1;
    buffer_append(points, &point, sizeof(point));
    memory_free(states);
}

struct tier_restore_point tier_removal_preview(const struct named_removal *named)
{
    return (struct tier_restore_point){.before_ms = named->time_ms,
                                       .partitions = named->partitions,
                                       .records = named->records,
                                       .bytes = -1,
                                       .oldest_ms = -1,
                                       .kept_ms = named->kept_ms,
                                       .removal = string_of(named->name),
                                       .lost = named->lost};
}

struct tier_backup_status tier_backup_status_of(const struct image *image, const struct topic_image *topic,
                                                int64_t retention_ms, int64_t now_ms, struct arena *arena)
{
    const struct removal_scope scope = {topic_image_id(topic), topic_image_partition_count(topic), retention_ms,
                                        now_ms};
    const struct named_removal *named;
    const size_t named_count = tier_removals_of(image, scope, arena, &named);
    struct tier_backup_status status = {.topic_id = topic_image_id(topic), .oldest_ms = -1};
    struct buffer copies = {0};
    struct buffer rounds = {0};
    const int64_t unlisted_ms = gather_copies(image, topic, &copies, &status);
    const size_t count = copies.size / sizeof(struct partition_copy);

    if (count > 0) {
        qsort(copies.data, count, sizeof(struct partition_copy), compare_written);
        merge_rounds((const void *)copies.data, count, topic_image_partition_count(topic), retention_ms, &rounds);
    }
    const struct tier_restore_point *points = (const void *)rounds.data;
    size_t left = rounds.size / sizeof(*points);

    status.points = arena_need(arena, left < COPY_LIST_MAX ? left + 1 : COPY_LIST_MAX, sizeof(*points));
    while (left > 0 && status.points_count < COPY_LIST_MAX && points[left - 1].before_ms > unlisted_ms) {
        status.points[status.points_count++] = points[--left];
    }
    status.has_more = left > 0 || unlisted_ms > 0;
    status.removals = arena_need(arena, named_count + 1, sizeof(*status.removals));
    for (size_t i = 0; i < named_count; i++) {
        status.removals[status.removals_count++] = tier_removal_preview(&named[i]);
    }
    buffer_deinit(&rounds);
    buffer_deinit(&copies);
    return status;
}

void tier_backup_status_json(const struct tier_backup_status *status, struct json_writer *json)
{
    json_begin_object(json);
    json_member_known(json, "backed_up_ms", status->backed_up_ms);
    json_member_known(json, "oldest_ms", status->oldest_ms);
    json_member_bool(json, "has_more", status->has_more);
    json_name(json, "copies");
    json_begin_array(json);
    for (int32_t i = 0; i < status->points_count; i++) {
        json_begin_object(json);
        json_member_number(json, "before_ms", status->points[i].before_ms);
        json_member_number(json, "partitions", status->points[i].partitions);
        json_member_number(json, "records", status->points[i].records);
        json_member_known(json, "bytes", status->points[i].bytes);
        json_member_known(json, "kept_ms", status->points[i].kept_ms);
        json_end_object(json);
    }
    json_end_array(json);
    json_name(json, "removals");
    json_begin_array(json);
    for (int32_t i = 0; i < status->removals_count; i++) {
        json_begin_object(json);
        json_member_string(json, "name", status->removals[i].removal);
        json_member_number(json, "time_ms", status->removals[i].before_ms);
        json_member_number(json, "partitions", status->removals[i].partitions);
        json_member_number(json, "offsets", status->removals[i].records);
        json_member_number(json, "lost_offsets", status->removals[i].lost);
        json_member_known(json, "kept_ms", status->removals[i].kept_ms);
        json_end_object(json);
    }
    json_end_array(json);
    json_end_object(json);
}

bool tier_lacks_copy(const struct image *image, struct topic_partition partition)
{
    return !tier_undeleted_has_copy(image, partition) &&
           (!tier_restore_source(image, partition.topic_id).of_removal ||
            tier_restored_removal(image, partition, &(struct removal){0}));
}

bool tier_is_being_restored(const struct image *image, struct uuid topic_id)
{
    const struct topic_image *topic;

    for (size_t i = 0; (topic = tier_undeleting_at(image, i)) != NULL; i++) {
        if (uuid_equal(tier_restore_source(image, topic_image_id(topic)).topic_id, topic_id)) {
            return true;
        }
    }
    return false;
}
