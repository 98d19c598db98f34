/* A share group's unfinished records, which the partitions' leaders count, its dead letters and its configs. */
#include "common/client/dead_letter_reader.h"
#include "common/wire/error.h"
#include "controller/console/api/groups.h"
#include "controller/console/api/handlers.h"
#include "controller/console/sample/queue_counts.h"
#include "controller/console/sample/shared_letters.h"
#include "wire/describe_configs.h"

#define GROUP_RESOURCE 32
#define DEAD_LETTER_KEYS "errors.deadletterqueue."

/* A leader that still has the state from before an earlier reset fails one request, and then loads the new state. */
#define PREVIEW_ATTEMPTS 2

static void count_records(struct request *request, struct queue_counts *queue)
{
    queue_counts_ask(queue, request->link, request->arena);
    link_wait(request->link, CALL_TIMEOUT_MS);
    request_note_throttle(request, API_SHARE_ACKNOWLEDGE);
    queue_counts_take(queue, request->link);
}

void queue_preview_reset(struct request *request, const struct named_group *group, const struct lag_position *positions,
                         struct reset_plan *plans, size_t count, bool drop_scheduled)
{
    struct queue_counts queue = {
        .group = group->row.id, .positions = positions, .count = count, .plans = plans,
        .drop_scheduled = drop_scheduled};
    bool known = false;

    for (int attempt = 0; attempt < PREVIEW_ATTEMPTS && !known; attempt++) {
        count_records(request, &queue);
        known = true;
        for (size_t i = 0; i < count; i++) {
            known = known && plans[i].skipped != KAFKA_UNKNOWN;
        }
    }
}

static void member_counts(struct json_writer *json, const struct share_counts *const *counts, size_t count)
{
    const struct share_counts sum = queue_counts_sum(counts, count);

    json_name(json, "counts");
    json_begin_object(json);
    json_member_known(json, "waiting", sum.waiting);
    json_member_known(json, "in_flight", sum.in_flight);
    json_member_known(json, "delayed", sum.retrying);
    json_member_known(json, "scheduled", sum.scheduled);
    json_end_object(json);
}

static void member_partitions(struct json_writer *json, const struct queue_counts *queue)
{
    json_name(json, "partitions");
    json_begin_array(json);
    for (size_t i = 0; i < queue->count; i++) {
        const struct share_counts *counts = queue->counts[i];

        json_begin_object(json);
        json_member_string(json, "topic", queue->positions[i].topic);
        json_member_number(json, "partition", queue->positions[i].partition);
        json_member_number(json, "start_offset",
                           counts != NULL ? counts->start_offset : queue->positions[i].facts.committed);
        member_counts(json, &queue->counts[i], 1);
        json_member_known(json, "blocked", counts != NULL ? counts->blocked : UNKNOWN);
        json_member_known(json, "blocking_offset",
                          counts != NULL && counts->blocked > 0 ? counts->blocking_offset : UNKNOWN);
        json_end_object(json);
    }
    json_end_array(json);
}

/* Returns the name of the dead-letter topic; null if there is none, or the caller may not know. */
static struct string member_settings(struct json_writer *json, const struct describe_configs_response *response)
{
    const int32_t count = response->results_count == 1 ? response->results->configs_count : 0;
    struct string dead_letter_topic = STRING_NULL;

    json_name(json, "settings");
    json_begin_array(json);
    for (int32_t i = 0; i < count; i++) {
        const struct describe_configs_response_results_configs *config = &response->results->configs[i];

        if (string_starts_with(config->name, STRING("share.")) ||
            (string_starts_with(config->name, STRING(DEAD_LETTER_KEYS)) &&
             !string_is(config->name, RESOLVED_LETTERS_KEY))) {
            json_begin_object(json);
            json_member_string(json, "name", config->name);
            json_member_string(json, "value", config->value);
            json_end_object(json);
        }
        if (string_is(config->name, DEAD_LETTER_TOPIC_KEY) && config->value.size > 0) {
            dead_letter_topic = config->value;
        }
    }
    json_end_array(json);
    return dead_letter_topic;
}

struct partition_offsets *queue_dead_letters(struct request *request, const struct topic_image *topic)
{
    struct partition_offsets *rows = request_partitions(request, topic);

    link_offsets(request->link, (struct offsets_options){.start = true, .end = true, .timeout_ms = CALL_TIMEOUT_MS},
                 rows, (size_t)topic_image_partition_count(topic));
    return rows;
}

/* A shared topic must be read to count a queue's letters, which the survey does for all requests. */
static void member_dead(struct request *request, struct string group, struct string name)
{
    const struct image *image = request->loop.image;
    const struct topic_image *topic = name.size > 0 ? image_topic_by_name(image, name) : NULL;
    const struct resolved_letters resolved = queue_resolved_letters(image, group);
    int64_t dead = topic != NULL ? dead_letters_count(queue_dead_letters(request, topic),
                                                      (size_t)topic_image_partition_count(topic), &resolved)
                                 : UNKNOWN;
    const bool shared = dead >= 0 && shared_letters_has(shared_letters_topics(image, request->arena), name);

    if (shared && dead > 0) {
        const struct group_row *surveyed = survey_group(request_catalog(request)->survey, group);

        dead = surveyed != NULL && surveyed->dead_letters_shared ? surveyed->dead : UNKNOWN;
    }
    json_member_string(request->json, "dead_letter_topic", name);
    json_member_bool(request->json, "dead_letters_shared", shared);
    json_member_known(request->json, "dead", dead);
}

bool queue_need(struct request *request, struct named_group *group)
{
    return group_need(request, group) &&
           (group->share || request_check(request, ERROR_GROUP_ID_NOT_FOUND, STRING("It is not a share group.")));
}

void get_queue(struct request *request)
{
    struct json_writer *json = request->json;
    struct named_group group;

    if (!queue_need(request, &group)) {
        return;
    }
    struct queue_counts queue = {.group = group.row.id};
    struct describe_configs_request_resources resource = {
        .resource_type = GROUP_RESOURCE, .resource_name = group.row.id, .configuration_keys_count = -1};
    const struct describe_configs_request body = {.resources = &resource, .resources_count = 1};

    queue.positions = group_positions(request, &group, &queue.count);
    const struct describe_configs_response *configs =
        request_call(request, node_server((int32_t)group.row.coordinator),
                     &(struct api_call){API_DESCRIBE_CONFIGS, 4, false, &body, NULL});

    if (configs == NULL) {
        return;
    }
    count_records(request, &queue);
    json_begin_object(json);
    member_counts(json, queue.counts, queue.count);
    member_partitions(json, &queue);
    member_dead(request, group.row.id, member_settings(json, configs));
    json_end_object(json);
}
