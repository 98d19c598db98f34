/* The survey's partitions, disks and connections; see survey.h. */
#include "controller/console/sample/survey.h"

#include "common/base/memory.h"
#include "common/rpc/directory_problems.h"
#include "common/wire/error.h"
#include "controller/console/sample/clock.h"
#include "wire/describe_cluster.h"
#include "wire/describe_configs.h"
#include "wire/describe_log_dirs.h"

#include <stdlib.h>

#define DESCRIBE_LOG_DIRS_VERSION 4
#define DESCRIBE_CLUSTER_VERSION 1
/* Connections beyond it are left out. */
#define CLIENTS_MAX 100000

static const struct partition_sample unknown_partition = {UNKNOWN, UNKNOWN, UNKNOWN, UNKNOWN,
                                                          UNKNOWN, UNKNOWN, UNKNOWN, UNKNOWN, NULL, -1};

struct survey *survey_create_empty(void)
{
    struct survey *survey = dataset_create(sizeof(*survey), NULL);

    survey->retention_ms = UNKNOWN_SIGNED;
    survey->disk_problems.arena = &survey->dataset.arena;
    survey->disks = table_create(&survey->dataset, &disk_rows);
    survey->silent_disks = table_create(&survey->dataset, &disk_rows);
    survey->clients = table_create(&survey->dataset, &client_rows);
    survey->client_totals = table_create(&survey->dataset, &client_total_rows);
    survey->groups = table_create(&survey->dataset, &group_rows);
    survey->queues = table_create(&survey->dataset, &queue_rows);
    survey->transactions = table_create(&survey->dataset, &transaction_rows);
    for (struct table *table = survey->dataset.tables; table != NULL; table = table->next) {
        table->incomplete = true;
    }
    return survey;
}

struct topic_sample *survey_topic(const struct survey *survey, const struct topic_image *topic)
{
    const struct image *image = survey->dataset.image;
    const size_t index = image != NULL ? image_topic_lower_bound(image, topic_image_name(topic)) : 0;

    if (image == NULL || index == image_topic_count(image) ||
        !uuid_equal(topic_image_id(image_topic_at(image, index)), topic_image_id(topic))) {
        return NULL;
    }
    return &survey->topics[index];
}

const struct partition_sample *survey_partition(const struct topic_sample *topic, int32_t partition)
{
    return topic != NULL && partition < topic->partition_count ? &topic->partitions[partition] : &unknown_partition;
}

struct call **survey_ask_nodes(struct link *link, struct table *table, int16_t key, int16_t version,
                               const void *request)
{
    const struct image *image = link_image(link);
    struct call **calls = link_ask_nodes(link, key, version, request, SURVEY_TIMEOUT_MS);

    table->incomplete = false;
    for (size_t i = 0; calls[i] != NULL; i++) {
        table->incomplete = table->incomplete || (calls[i]->response == NULL && !image_broker_at(image, i)->fenced);
    }
    return calls;
}

static void survey_offsets(struct survey *survey, struct link *link)
{
    const struct image *image = survey->dataset.image;
    const size_t count = image_partition_count(image);
    struct partition_sample *samples = arena_need(&survey->dataset.arena, count + 1, sizeof(*samples));
    struct partition_offsets *rows = memory_alloc_zero(count + 1, sizeof(*rows));
    size_t at = 0;

    survey->cost += count;
    survey->topics = arena_need(&survey->dataset.arena, image_topic_count(image) + 1, sizeof(*survey->topics));
    for (size_t t = 0; t < image_topic_count(image); t++) {
        const struct topic_image *topic = image_topic_at(image, t);

        survey->topics[t] = (struct topic_sample){
            .partitions = &samples[at], .partition_count = topic_image_partition_count(topic), .max_lag = UNKNOWN};
        for (int32_t p = 0; p < topic_image_partition_count(topic); p++, at++) {
            samples[at] = unknown_partition;
            rows[at] = (struct partition_offsets){.topic = topic_image_name(topic), .partition = p};
        }
    }
    /* The end offsets first, so that they belong to `taken_ms`. */
    for (int end = 1; end >= 0; end--) {
        link_offsets(link, (struct offsets_options){.start = !end, .end = end, .timeout_ms = SURVEY_TIMEOUT_MS}, rows,
                     count);
        for (size_t i = 0; i < count; i++) {
            *(end ? &samples[i].end : &samples[i].start) = end ? rows[i].end : rows[i].start;
        }
    }
    memory_free(rows);
}

static void take_sizes(const struct survey *survey, const struct describe_log_dirs_response_results_topics *held,
                       struct disk_row *disk)
{
    const struct topic_image *topic = image_topic_by_name(survey->dataset.image, held->name);
    const struct topic_sample *sample = topic != NULL ? survey_topic(survey, topic) : NULL;

    for (int32_t i = 0; i < held->partitions_count; i++) {
        const struct describe_log_dirs_response_results_topics_partitions *log = &held->partitions[i];
        struct partition_image partition;

        disk->replicas++;
        disk->size += log->partition_size;
        if (sample == NULL || log->is_future_key || !topic_image_partition(topic, log->partition_index, &partition)) {
            continue;
        }
        struct partition_sample *sizes = &sample->partitions[log->partition_index];

        sizes->size = partition.leader == disk->node ? log->partition_size : sizes->size;
        sizes->blocked_leader = log->blocks_writes ? (int32_t)disk->node : sizes->blocked_leader;
        for (int16_t k = 0; k < partition.adding_count; k++) {
            if (partition.adding[k] == disk->node) {
                sizes->copied = (sizes->copied > 0 ? sizes->copied : 0) + log->partition_size;
            }
        }
    }
}

static void add_silent_disk(struct survey *survey, int32_t node, struct string path)
{
    table_add(survey->silent_disks, &(struct disk_row){.node = node,
                                                       .path = arena_copy_string(&survey->dataset.arena, path),
                                                       .state = STRING("unknown"),
                                                       .replicas = UNKNOWN,
                                                       .size = UNKNOWN,
                                                       .total_bytes = UNKNOWN,
                                                       .usable_bytes = UNKNOWN,
                                                       .full_in_ms = UNKNOWN,
                                                       .used_percent = UNKNOWN});
}

/* The metadata has no paths, so they come from the previous survey. Without one, an empty path stands for them all. */
static void add_silent_disks(struct survey *survey, int32_t node, const struct survey *previous)
{
    const struct table *tables[] = {previous->disks, previous->silent_disks};
    const size_t count = survey->silent_disks->count;

    for (size_t t = 0; t < ARRAY_COUNT(tables); t++) {
        for (size_t i = 0; i < tables[t]->count; i++) {
            const struct disk_row *disk = table_row(tables[t], i);

            if (disk->node == node) {
                add_silent_disk(survey, node, disk->path);
            }
        }
    }
    if (survey->silent_disks->count == count) {
        add_silent_disk(survey, node, STRING(""));
    }
}

static void survey_disks(struct survey *survey, struct link *link, const struct survey *previous)
{
    const struct describe_log_dirs_request request = {
        .topics_count = -1, .include_stalls = true, .include_forecast = true};
    struct call **calls =
        survey_ask_nodes(link, survey->disks, API_DESCRIBE_LOG_DIRS, DESCRIBE_LOG_DIRS_VERSION, &request);
    struct problems problems = problem_list_sink(&survey->disk_problems);

    for (; *calls != NULL; call_release(*calls++)) {
        const struct describe_log_dirs_response *response = (*calls)->response;

        if (response == NULL) {
            add_silent_disks(survey, (*calls)->server.id, previous);
        }
        for (int32_t i = 0; response != NULL && i < response->results_count; i++) {
            const struct describe_log_dirs_response_results *result = &response->results[i];
            const double total = (double)result->total_bytes;
            struct disk_row disk = {
                .node = (*calls)->server.id,
                .path = arena_copy_string(&survey->dataset.arena, result->log_dir),
                .online = result->error_code == ERROR_NONE,
                .total_bytes = result->total_bytes,
                .usable_bytes = result->usable_bytes,
                .full_in_ms = result->full_in_ms,
                .used_percent = total > 0 ? 100 * (total - (double)result->usable_bytes) / total : UNKNOWN};

            for (int32_t t = 0; t < result->topics_count; t++) {
                take_sizes(survey, &result->topics[t], &disk);
            }
            table_add(survey->disks, &disk);
            problems_add_described_directory(&problems, (*calls)->server.id, result);
        }
    }
}

static void survey_tiering(struct survey *survey, struct link *link)
{
    const struct image *image = survey->dataset.image;
    struct arena *arena = &survey->dataset.arena;
    struct tier_query query = {.topics_count = -1};
    const struct describe_cluster_request request = {.endpoint_type = 1, .tier_query = &query, .tier_query_count = 1};

    if (uuid_is_zero(tier_store_id(image))) {
        return;
    }
    struct call **calls =
        link_ask_nodes(link, API_DESCRIBE_CLUSTER, DESCRIBE_CLUSTER_VERSION, &request, SURVEY_TIMEOUT_MS);
    const size_t count = image_broker_count(image);
    const struct tier_report **reports = arena_need(arena, count + 1, sizeof(struct tier_report *));

    for (size_t i = 0; i < count; i++) {
        const struct describe_cluster_response *response = calls[i]->response;

        reports[i] = response != NULL && response->tier_report_count > 0 ? response->tier_report : NULL;
    }
    if (tier_view_build(reports, count, arena, &survey->tier)) {
        survey->upload_problem = tier_uploads_problem(survey->tier.topics, survey->tier.topic_count, arena);
    }
    for (size_t t = 0; t < image_topic_count(image); t++) {
        struct topic_sample *sample = &survey->topics[t];

        sample->tier = tier_view_find(&survey->tier, topic_image_id(image_topic_at(image, t)));
        for (int32_t p = 0; sample->tier != NULL && p < sample->partition_count; p++) {
            sample->partitions[p].tier =
                p < sample->tier->status.partitions_count ? &sample->tier->status.partitions[p] : NULL;
        }
    }
    for (size_t i = 0; i < count; i++) {
        call_release(calls[i]);
    }
}

static void survey_clients(struct survey *survey, struct link *link)
{
    const struct describe_cluster_request request = {.endpoint_type = 1, .include_connections = true};
    struct call **calls =
        survey_ask_nodes(link, survey->clients, API_DESCRIBE_CLUSTER, DESCRIBE_CLUSTER_VERSION, &request);
    struct arena *arena = &survey->dataset.arena;

    for (; *calls != NULL; call_release(*calls++)) {
        const struct describe_cluster_response *response = (*calls)->response;

        if (response != NULL && response->open_connections > response->connections_count) {
            survey->clients->incomplete = true;
        }
        for (int32_t i = 0; response != NULL && i < response->connections_count; i++) {
            const struct describe_cluster_response_connections *row = &response->connections[i];
            const double seconds = row->window_ms > 1000 ? (double)row->window_ms / 1000 : 1;

            if (survey->clients->count == CLIENTS_MAX) {
                survey->clients->incomplete = true;
                break;
            }
            table_add(survey->clients,
                      &(struct client_row){.node = (*calls)->server.id,
                                           .principal = arena_copy_string(arena, row->principal),
                                           .address = arena_copy_string(arena, row->address),
                                           .client_id = arena_copy_string(arena, row->client_id),
                                           .software = arena_format(arena, "%.*s%s%.*s",
                                                                    STRING_ARGS(row->software_name),
                                                                    row->software_version.size > 0 ? " " : "",
                                                                    STRING_ARGS(row->software_version)),
                                           .age_ms = row->age_ms,
                                           .requests_per_second = (double)row->requests / seconds,
                                           .bytes_in_per_second = (double)row->bytes_in / seconds,
                                           .bytes_out_per_second = (double)row->bytes_out / seconds,
                                           .bytes_per_second = (double)(row->bytes_in + row->bytes_out) / seconds,
                                           .throttled_ms = row->throttled_ms,
                                           .internal = row->internal});
        }
    }
}

/* Asks a node for the value that a topic has which does not set `key`. Zero-terminated; null if there is none. */
static struct string topic_default(struct survey *survey, struct link *link, struct string key)
{
    const struct image *image = survey->dataset.image;
    struct describe_configs_request_resources resource = {
        .resource_type = CONFIG_TOPIC, .configuration_keys = &key, .configuration_keys_count = 1};
    const struct describe_configs_request request = {.resources = &resource, .resources_count = 1};

    for (size_t t = 0; t < image_topic_count(image) && survey->disks->count > 0; t++) {
        resource.resource_name = topic_image_name(image_topic_at(image, t));
        if (image_config(image, CONFIG_TOPIC, resource.resource_name, key).data == NULL) {
            const struct disk_row *responsive = table_row(survey->disks, 0);
            const struct call *call =
                link_add(link, node_server((int32_t)responsive->node), API_DESCRIBE_CONFIGS, 1, &request);

            link_wait(link, SURVEY_TIMEOUT_MS);
            const struct describe_configs_response *response = call->response;

            return response != NULL && response->results_count == 1 && response->results->configs_count == 1
                       ? arena_copy_string(&survey->dataset.arena, response->results->configs->value)
                       : STRING_NULL;
        }
    }
    return STRING_NULL;
}

static void survey_defaults(struct survey *survey, struct link *link)
{
    const struct string retention = topic_default(survey, link, STRING("retention.ms"));

    survey->retention_ms = retention.data != NULL ? strtoll(retention.data, NULL, 10) : UNKNOWN_SIGNED;
    survey->cleanup_policy = topic_default(survey, link, STRING("cleanup.policy"));
}

static double rate(int64_t now, int64_t before, double seconds)
{
    return before >= 0 && now >= before && seconds > 0 ? (double)(now - before) / seconds : UNKNOWN;
}

static void survey_rates(const struct survey *survey, const struct survey *previous)
{
    const double seconds = (double)(survey->taken_ms - previous->taken_ms) / 1000;

    for (size_t t = 0; t < image_topic_count(survey->dataset.image); t++) {
        const struct topic_sample *earlier = survey_topic(previous, image_topic_at(survey->dataset.image, t));

        for (int32_t p = 0; p < survey->topics[t].partition_count; p++) {
            const struct partition_sample *before = survey_partition(earlier, p);
            struct partition_sample *sample = &survey->topics[t].partitions[p];
            const bool same_copy = before->copied >= 0 && sample->copied >= before->copied;

            sample->messages_per_second = rate(sample->end, before->end, seconds);
            sample->first_copied = same_copy ? before->first_copied : sample->copied;
            sample->first_ms = same_copy ? before->first_ms : survey->taken_ms;
            sample->copied_per_second =
                rate(sample->copied, sample->first_copied, (double)(survey->taken_ms - sample->first_ms) / 1000);
        }
    }
}

struct survey *survey_take(struct link *link, const struct image *image, const struct survey *previous)
{
    struct survey *survey = survey_create_empty();

    survey->dataset.image = image_ref(image);
    survey->taken_ms = clock_now_ms();
    link_begin(link, image, NULL);
    survey_offsets(survey, link);
    survey_disks(survey, link, previous);
    survey_tiering(survey, link);
    survey_rates(survey, previous);
    survey_defaults(survey, link);
    survey_clients(survey, link);
    survey_total_clients(survey);
    survey_groups(survey, link, previous);
    survey_transactions(survey, link);
    link_end(link);
    return survey;
}
