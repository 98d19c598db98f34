/* See queue_counts.h. */
#include "controller/console/sample/queue_counts.h"

#include "common/client/dead_letter_reader.h"
#include "common/wire/error.h"

#include <stdlib.h>

/* The request for one leader. */
struct queue_question {
    struct share_acknowledge_request body;
    struct call *call; /* NULL: it leads none of the partitions */
};

static void ask_leader(struct link *link, const struct queue_counts *queue, int32_t leader,
                       struct queue_question *question, struct arena *arena)
{
    struct share_acknowledge_request *body = &question->body;
    struct share_acknowledge_request_topics_partitions *row = NULL;

    *body = (struct share_acknowledge_request){.group_id = queue->group, .describe = true};
    for (size_t i = 0; i < queue->count; i++) {
        const struct topic_image *topic = image_topic_by_name(link_image(link), queue->positions[i].topic);
        struct partition_image partition;

        if (!topic_image_partition(topic, queue->positions[i].partition, &partition) || partition.leader != leader) {
            continue;
        }
        if (row == NULL) {
            row = arena_need(arena, queue->count - i, sizeof(*row));
            body->topics = arena_need(arena, queue->count - i, sizeof(*body->topics));
            question->call = link_add(link, node_server(leader), API_SHARE_ACKNOWLEDGE, 1, body);
        }
        if (body->topics_count == 0 ||
            !uuid_equal(body->topics[body->topics_count - 1].topic_id, topic_image_id(topic))) {
            body->topics[body->topics_count++] =
                (struct share_acknowledge_request_topics){.topic_id = topic_image_id(topic), .partitions = row};
        }
        body->topics[body->topics_count - 1].partitions_count++;
        if (queue->plans != NULL) {
            row->seek = arena_need(arena, 1, sizeof(*row->seek));
            *row->seek = (struct share_seek){queue->plans[i].offset, queue->drop_scheduled};
        }
        (row++)->partition_index = queue->positions[i].partition;
    }
}

static void take_counts(const struct image *image, const struct queue_counts *queue,
                        const struct share_acknowledge_response_responses *rows)
{
    const struct topic_image *topic = image_topic_by_id(image, rows->topic_id);

    for (int32_t i = 0; topic != NULL && i < rows->partitions_count; i++) {
        const struct lag_position key = position_of(topic, rows->partitions[i].partition_index, UNKNOWN);
        const struct lag_position *found =
            bsearch(&key, queue->positions, queue->count, sizeof(key), lag_position_compare);

        if (found == NULL || rows->partitions[i].error_code != ERROR_NONE) {
            continue;
        }
        if (rows->partitions[i].counts.start_offset >= 0) {
            queue->counts[found - queue->positions] = &rows->partitions[i].counts;
        }
        if (queue->plans != NULL && rows->partitions[i].dropped >= 0) {
            queue->plans[found - queue->positions].skipped = rows->partitions[i].dropped;
        }
    }
}

void queue_counts_ask(struct queue_counts *queue, struct link *link, struct arena *arena)
{
    const struct image *image = link_image(link);

    queue->questions = arena_need(arena, image_broker_count(image) + 1, sizeof(*queue->questions));
    queue->counts = (const struct share_counts **)arena_need(arena, queue->count + 1, sizeof(struct share_counts *));
    for (size_t i = 0; i < image_broker_count(image); i++) {
        ask_leader(link, queue, image_broker_at(image, i)->id, &queue->questions[i], arena);
    }
}

void queue_counts_take(struct queue_counts *queue, const struct link *link)
{
    for (size_t i = 0; i < image_broker_count(link_image(link)); i++) {
        const struct call *call = queue->questions[i].call;
        const struct share_acknowledge_response *response = call != NULL ? call->response : NULL;

        for (int32_t t = 0; response != NULL && t < response->responses_count; t++) {
            take_counts(link_image(link), queue, &response->responses[t]);
        }
    }
}

void queue_counts_release(const struct queue_counts *queue, const struct link *link)
{
    for (size_t i = 0; i < image_broker_count(link_image(link)); i++) {
        if (queue->questions[i].call != NULL) {
            call_release(queue->questions[i].call);
        }
    }
}

struct share_counts queue_counts_sum(const struct share_counts *const *counts, size_t count)
{
    const struct share_counts unknown = {
        .waiting = UNKNOWN, .in_flight = UNKNOWN, .retrying = UNKNOWN, .scheduled = UNKNOWN};
    struct share_counts sum = {0};

    for (size_t i = 0; i < count; i++) {
        if (counts[i] == NULL) {
            return unknown;
        }
        sum.waiting += counts[i]->waiting;
        sum.in_flight += counts[i]->in_flight;
        sum.retrying += counts[i]->retrying;
        sum.scheduled += counts[i]->scheduled;
    }
    return count > 0 ? sum : unknown;
}

struct string queue_dead_letter_topic(const struct image *image, struct string group)
{
    const struct string name = image_config(image, CONFIG_GROUP, group, STRING(DEAD_LETTER_TOPIC_KEY));

    return name.size > 0 ? name : STRING_NULL;
}

struct resolved_letters queue_resolved_letters(const struct image *image, struct string group)
{
    const struct string name = queue_dead_letter_topic(image, group);
    const struct topic_image *topic = name.data != NULL ? image_topic_by_name(image, name) : NULL;

    return (struct resolved_letters){image_config(image, CONFIG_GROUP, group, STRING(RESOLVED_LETTERS_KEY)),
                                     topic != NULL ? topic_image_id(topic) : UUID_ZERO};
}
