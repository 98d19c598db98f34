/* The task that tells what a link would copy, what it lacks, and whether the copies fit. It changes nothing. */
#include "common/balance/capacity.h"
#include "common/balance/view.h"
#include "common/base/assert.h"
#include "common/base/integers.h"
#include "common/batch/record_batch.h"
#include "common/client/fetch.h"
#include "common/metadata/records.h"
#include "common/wire/error.h"
#include "storage-node/mirror/agent/acl_sync.h"
#include "storage-node/mirror/agent/group_differences.h"
#include "storage-node/mirror/agent/notices.h"
#include "storage-node/mirror/agent/schema_comparison.h"
#include "storage-node/mirror/agent/topic_plan.h"
#include "storage-node/server/shard/service.h"

#include "wire/describe_cluster.h"
#include "wire/describe_log_dirs.h"
#include "wire/describe_quorum.h"

#include <inttypes.h>
#include <stdlib.h>

#define PROBES_PER_REQUEST 100
#define FETCH_WITH_ZSTD 10        /* of Kafka 2.1 */
#define BATCH_MAGIC_AT 16
#define TIME_EARLIEST_LOCAL (-4) /* of ListOffsets */

struct checked_topic {
    const struct metadata_response_topics *source;
    int64_t *sizes; /* for each partition: the largest replica on the source's disks; -1: unknown */
    /* If the source is tiered, for each partition: `at_time` is the first offset on its disks. */
    const struct partition_offsets *offsets;
    bool source_tiered;
    struct batch_header first_batch; /* of one partition; zeroes: unknown */
};

struct check {
    struct checked_topic *topics; /* one for each of the result's */
    struct capacity *capacity;
    int32_t percent;
    bool disks_unknown;
};

static int compare_rows(const void *a, const void *b)
{
    return string_compare(((const struct mirror_task_result_topics *)a)->name,
                          ((const struct mirror_task_result_topics *)b)->name);
}

static struct mirror_task_result_topics *find_row(const struct round *round, struct string name)
{
    const struct mirror_task_result_topics key = {.name = name};

    return bsearch(&key, round->result->topics, (size_t)round->result->topics_count, sizeof(key), compare_rows);
}

/* --- topics --- */

static void ask_for_all_topics(struct round *round)
{
    round->own = round_alloc(round, 0, sizeof(struct check));
    if (round->source->problem.text[0] != '\0') {
        findings_add(&round->findings, FINDING_ERROR, "link_file", STRING_NULL, "%s", round->source->problem.text);
    }
    round_ask_metadata(round, NULL, -1);
}

static void take_source_release(struct round *round, struct round_call *call)
{
    const struct describe_cluster_response *response = call->call.response;

    if (response != NULL && response->self_count > 0) {
        round->result->source_version =
            arena_format(&round->arena, "Millrace %.*s", STRING_ARGS(response->self->version));
    }
}

/* Only Millrace answers this tagged field. */
static void ask_for_source_release(struct round *round)
{
    struct describe_cluster_request *request = round_alloc(round, 0, sizeof(*request));

    describe_cluster_request_init(request);
    request->include_self = true;
    round_send(round, &(struct round_call){.call = {.key = API_DESCRIBE_CLUSTER, .request = request},
                                           .take = take_source_release});
}

/* The Fetch version tells Kafka's release closely enough. */
static void name_source_version(struct round *round)
{
    static const char *const RELEASES[] = {"Kafka 2.1 or 2.2", "Kafka 2.3 to 2.6", "Kafka 2.7 to 3.0",
                                           "Kafka 3.1 or later, or compatible"};
    int version = -1;

    LIST_EACH(link, &round->source->client.servers)
    {
        const int offered = kafka_server_version(LIST_ENTRY(link, struct kafka_server, link), API_FETCH);

        version = offered > version ? offered : version;
    }
    if (version >= FETCH_WITH_ZSTD) {
        const size_t index = (size_t)version - FETCH_WITH_ZSTD;

        round->result->source_version = string_of(RELEASES[index < ARRAY_COUNT(RELEASES) ? index : 3]);
    } else if (version >= 0) {
        findings_add(&round->findings, FINDING_ERROR, "source_too_old", STRING_NULL,
                     "the source is older than Kafka 2.1; upgrade it first");
    }
}

/* A mirror goes on when its pattern is removed, and a reversed one may never have had a pattern. */
static bool is_checked(const struct round *round, struct string name)
{
    return mirror_link_selects_topic(&round->link, name) != NULL ||
           (round->task->as_stored && round->task->topics_count == 0 && round_topic(round, name) != NULL);
}

static void list_topics(struct round *round)
{
    const struct metadata_response *metadata = round->metadata;
    struct mirror_task_result *result = round->result;

    result->source_cluster_id = metadata->cluster_id;
    result->topics = round_alloc(round, (size_t)metadata->topics_count, sizeof(*result->topics));
    name_source_version(round);
    ask_for_source_release(round);
    for (int32_t i = 0; i < metadata->topics_count; i++) {
        const struct metadata_response_topics *source = &metadata->topics[i];
        struct mirror_task_result_topics *row = &result->topics[result->topics_count];

        if (source->is_internal || source->partitions_count == 0 || !is_checked(round, source->name)) {
            continue;
        }
        if (round->task->as_stored && round_topic(round, source->name) == NULL &&
            (mirror_link_selects_topic(&round->stored_link, source->name) == NULL ||
             agent_topic_refusal(round->image, source) != NULL)) {
            continue; /* it will not be copied; if that is a loss, round_find_leftovers says so */
        }
        mirror_task_result_topics_init(row);
        row->name = source->name;
        row->source_id = source->topic_id;
        row->source_epoch = agent_highest_epoch(source);
        row->partition_count = source->partitions_count;
        row->mirrored = round_topic(round, source->name) != NULL;
        if (!row->mirrored && agent_topic_refusal(round->image, source) != NULL) {
            row->refusal = string_of(agent_topic_refusal(round->image, source));
        }
        result->topics_count++;
    }
    qsort(result->topics, (size_t)result->topics_count, sizeof(*result->topics), compare_rows);
    notice_unmatched_topics(round);
    notice_unwatched_topics(round);
    round_find_leftovers(round);
}

/* From here on, round->topics are the mirrors as they would be. */
static void measure_topics(struct round *round)
{
    const struct mirror_task_result *result = round->result;
    struct check *check = round->own;
    size_t partitions = 0;

    round->topics = round_alloc(round, (size_t)result->topics_count, sizeof(*round->topics));
    round->topic_count = (size_t)result->topics_count;
    check->topics = round_alloc(round, round->topic_count, sizeof(*check->topics));
    for (int32_t i = 0; i < round->metadata->topics_count; i++) {
        const struct mirror_task_result_topics *row = find_row(round, round->metadata->topics[i].name);

        if (row != NULL && round->metadata->topics[i].partitions_count > 0) {
            check->topics[row - result->topics].source = &round->metadata->topics[i];
        }
    }
    for (size_t i = 0; i < round->topic_count; i++) {
        round->topics[i] = (struct mirror_topic){.name = result->topics[i].name,
                                                 .partition_count = result->topics[i].partition_count,
                                                 .state = MIRROR_COPYING};
        check->topics[i].sizes = round_alloc(round, (size_t)round->topics[i].partition_count, sizeof(int64_t));
        partitions += (size_t)round->topics[i].partition_count;
    }
    round->query = (struct offsets_query){.options = {.start = true, .end = true, .patience_ms = 1000}};
    round->query.partitions = round_alloc(round, partitions, sizeof(struct partition_offsets));
    for (size_t i = 0; i < round->topic_count; i++) {
        for (int32_t k = 0; k < round->topics[i].partition_count; k++) {
            check->topics[i].sizes[k] = -1;
            round->query.partitions[round->query.count++] =
                (struct partition_offsets){.topic = round->topics[i].name, .partition = k};
        }
    }
    round_query(round, false);
}

static struct checked_topic *checked_topic_of(const struct round *round, const struct mirror_task_result_topics *row)
{
    ASSERT(row >= round->result->topics && row < round->result->topics + round->result->topics_count);
    return &((struct check *)round->own)->topics[row - round->result->topics];
}

/* `partition` is NULL if the response lacks the topic. */
static void take_first_batch(struct round *round, const struct round_call *call, struct mirror_task_result_topics *row,
                             const struct fetch_response_responses_partitions *partition)
{
    const int16_t error = (int16_t)(partition != NULL ? partition->error_code : ERROR_UNKNOWN_SERVER_ERROR);
    struct batch_header header;

    if (error == ERROR_TOPIC_AUTHORIZATION_FAILED) {
        findings_add(&round->findings, FINDING_ERROR, "right_missing", row->name,
                     "its records cannot be read; allow Read on the topic at the source");
    } else if (error != ERROR_NONE && error != ERROR_OFFSET_OUT_OF_RANGE) {
        findings_add(&round->findings, FINDING_NOTICE, "records_unchecked", row->name,
                     "cannot read its first record at the source: %s", round_call_text(call, error));
    } else if (partition->records.size > BATCH_MAGIC_AT && partition->records.data[BATCH_MAGIC_AT] < 2 &&
               !row->mirrored && mirror_link_selects_topic(&round->link, row->name)->from_ms < 0) {
        findings_add(&round->findings, FINDING_ERROR, "old_format", row->name,
                     "it begins with records in the format of Kafka 0.10 or earlier; add it with --from and a time "
                     "after those");
    } else if (batch_header_read(bytes_of(partition->records.data, partition->records.size), &header) == STATUS_OK) {
        checked_topic_of(round, row)->first_batch = header;
    }
}

static void take_probes(struct round *round, struct round_call *call)
{
    const struct fetch_request *request = call->call.request;
    const struct fetch_response *response = call->call.response;

    for (int32_t i = 0; i < request->topics_count; i++) {
        const struct fetch_response_responses_partitions *partition = NULL;

        for (int32_t k = 0; response != NULL && partition == NULL && k < response->responses_count; k++) {
            if (response->responses[k].partitions_count > 0 &&
                string_equal(response->responses[k].topic, request->topics[i].topic)) {
                partition = response->responses[k].partitions;
            }
        }
        take_first_batch(round, call, find_row(round, request->topics[i].topic), partition);
    }
}

/* A fetch from one partition, which stands for its topic. */
struct probe {
    struct string topic;
    int32_t partition;
    int32_t leader;
    int64_t offset;
};

static int compare_probes(const void *a, const void *b)
{
    const struct probe *x = a;
    const struct probe *y = b;

    return x->leader != y->leader ? (x->leader < y->leader ? -1 : 1) : string_compare(x->topic, y->topic);
}

/* Returns the number of probes, from the first on, that the request has. */
static size_t send_probes(struct round *round, const struct probe *probes, size_t left)
{
    const size_t most = left < PROBES_PER_REQUEST ? left : PROBES_PER_REQUEST;
    struct kafka_position *positions = round_alloc(round, most, sizeof(*positions));
    const struct kafka_fetch_options options = {.bytes = 1};
    size_t count = 0;

    for (; count < most && probes[count].leader == probes->leader; count++) {
        positions[count] = (struct kafka_position){
            .topic = probes[count].topic, .partition = probes[count].partition, .offset = probes[count].offset};
    }
    round_send(round, &(struct round_call){.call = kafka_fetch_call(&round->arena, positions, count, options),
                                           .take = take_probes});
    return count;
}

/* A broker returns the whole first batch for only one partition of a request. It is needed for the format of a new
 * topic, and for the size of a tiered one. For the others only the right to read counts, so they share requests. */
static void probe_topics(struct round *round)
{
    const struct partition_offsets *partition = round->query.partitions;
    struct probe *shared = round_alloc(round, (size_t)round->result->topics_count, sizeof(*shared));
    size_t count = 0;

    for (int32_t i = 0; i < round->result->topics_count; i++) {
        struct mirror_task_result_topics *row = &round->result->topics[i];
        const struct partition_offsets *probed = NULL;

        row->records = 0;
        for (int32_t k = 0; k < row->partition_count; k++, partition++) {
            if (partition->start < 0 || partition->end < partition->start) {
                row->records = -1;
                findings_add(&round->findings, FINDING_NOTICE, "records_unchecked", row->name,
                             "cannot read its offsets at the source: %s", kafka_error_name(partition->error));
                continue;
            }
            if (row->records < 0 ||
                __builtin_add_overflow(row->records, partition->end - partition->start, &row->records)) {
                row->records = -1;
            }
            probed = probed == NULL || probed->start == probed->end ? partition : probed;
        }
        if (probed == NULL) {
            continue;
        }
        const int32_t leader = metadata_cache_leader(&round->source->client.metadata, row->name, probed->partition);

        if (probed->start < probed->end && (!row->mirrored || checked_topic_of(round, row)->source_tiered)) {
            (void)send_probes(round, &(struct probe){row->name, probed->partition, leader, probed->start}, 1);
        } else {
            shared[count++] = (struct probe){row->name, probed->partition, leader, probed->end};
        }
    }
    qsort(shared, count, sizeof(*shared), compare_probes);
    for (size_t i = 0; i < count;) {
        i += send_probes(round, shared + i, count - i);
    }
}

/* --- settings --- */

static void plan_mirror(struct round *round, struct mirror_task_result_topics *row,
                        const struct describe_configs_response_results *source)
{
    struct checked_topic *topic = checked_topic_of(round, row);
    const struct topic_plan_input input = {.image = round->image,
                                           .config = round->agents->shard->service->config,
                                           .link = &round->link,
                                           .topic = topic->source,
                                           .settings = source,
                                           .exists = row->mirrored};

    topic->source_tiered = string_is(agent_source_setting(source, "remote.storage.enable").value, "true");
    if (row->refusal.size > 0 || mirror_topic_state(round->image, row->name) == MIRROR_PROMOTED) {
        return;
    }
    (void)agent_settings_are_known(source, &round->findings);
    const struct arena_mark mark = arena_mark(&round->arena);
    const struct topic_plan plan = topic_plan_make(&input, &round->arena, &round->findings);

    row->replicas = plan.replicas;
    row->min_insync_replicas = plan.min_insync_replicas;
    row->tiered = plan.tiered;
    arena_rewind(&round->arena, &mark);
}

static void check_settings(struct round *round, struct mirror_task_result_topics *row,
                           const struct describe_configs_response_results *source)
{
    for (int32_t i = 0; i < source->configs_count; i++) {
        const struct string value = source->configs[i].value;

        if (string_is(source->configs[i].name, "cleanup.policy") && value.size > 0) {
            row->compacted = memmem(value.data, value.size, "compact", strlen("compact")) != NULL;
        } else if (string_is(source->configs[i].name, "message.format.version") &&
                   string_starts_with(value, STRING("0.")) && !string_starts_with(value, STRING("0.11"))) {
            findings_add(&round->findings, FINDING_ERROR, "old_format", row->name,
                         "the source still writes it in the format of Kafka %.*s; raise its message.format.version",
                         STRING_ARGS(value));
        }
    }
    if (row->compacted && !row->mirrored && mirror_link_selects_topic(&round->link, row->name)->from_ms >= 0) {
        findings_add(&round->findings, FINDING_ERROR, "keys_left_out", row->name,
                     "it is compacted, so --from leaves out every key that was last written earlier; add it without "
                     "--from first");
    }
}

static void take_checked_settings(struct round *round, const struct describe_configs_response *response)
{
    for (int32_t i = 0; i < response->results_count; i++) {
        const struct describe_configs_response_results *source = &response->results[i];
        struct mirror_task_result_topics *row = find_row(round, source->resource_name);

        if (row != NULL) {
            plan_mirror(round, row, source);
            check_settings(round, row, source);
        }
    }
}

static void ask_to_check_settings(struct round *round)
{
    struct string *names = round_alloc(round, round->topic_count, sizeof(*names));

    for (size_t i = 0; i < round->topic_count; i++) {
        names[i] = round->topics[i].name;
    }
    round_ask_settings(round, names, round->topic_count, take_checked_settings);
}

/* --- sizes --- */

/* DescribeLogDirs counts only the records on the source's disks. */
static void ask_for_local_starts(struct round *round)
{
    const struct check *check = round->own;

    round->query = (struct offsets_query){
        .options = {.start = true, .end = true, .by_time = true, .time_ms = TIME_EARLIEST_LOCAL, .patience_ms = 1000},
        .partitions = round_alloc(round, round->query.count, sizeof(struct partition_offsets))};
    for (size_t i = 0; i < round->topic_count; i++) {
        check->topics[i].offsets = &round->query.partitions[round->query.count];
        for (int32_t k = 0; check->topics[i].source_tiered && k < round->topics[i].partition_count; k++) {
            round->query.partitions[round->query.count++] =
                (struct partition_offsets){.topic = round->topics[i].name, .partition = k};
        }
    }
    round_query(round, false);
}

static void take_source_sizes(struct round *round, struct round_call *call)
{
    const struct describe_log_dirs_response *response = call->call.response;
    const struct check *check = round->own;

    for (int32_t i = 0; response != NULL && i < response->results_count; i++) {
        for (int32_t j = 0; j < response->results[i].topics_count; j++) {
            const struct describe_log_dirs_response_results_topics *topic = &response->results[i].topics[j];
            const struct mirror_task_result_topics *row = find_row(round, topic->name);

            for (int32_t k = 0; row != NULL && k < topic->partitions_count; k++) {
                const int32_t index = topic->partitions[k].partition_index;
                const int64_t size = topic->partitions[k].partition_size;
                int64_t *sizes = check->topics[row - round->result->topics].sizes;

                if (index >= 0 && index < row->partition_count && size > sizes[index]) {
                    sizes[index] = size < CAPACITY_REPLICA_MAX ? size : CAPACITY_REPLICA_MAX;
                }
            }
        }
    }
}

static void take_disk_limit(struct round *round, struct round_call *call)
{
    const struct describe_quorum_response *response = call->call.response;
    struct check *check = round->own;
    const int percent = response != NULL && response->balancer_count > 0 ? response->balancer->disk_max_percent : -1;

    check->percent = percent > 0 ? percent : CAPACITY_PERCENT_DEFAULT;
}

static void ask_for_sizes(struct round *round)
{
    static const struct describe_log_dirs_request ALL = {.topics_count = -1};
    struct describe_quorum_request *quorum = round_alloc(round, 0, sizeof(*quorum));

    ask_for_local_starts(round);
    for (int32_t i = 0; i < round->metadata->brokers_count; i++) {
        round_send(round, &(struct round_call){
                              .call = {.route = round_to_node(round, round->metadata->brokers[i].node_id, false),
                                       .key = API_DESCRIBE_LOG_DIRS,
                                       .request = &ALL},
                              .take = take_source_sizes});
    }
    quorum->include_balancer = BALANCER_VIEW_SUMMARY;
    quorum->topics = round_alloc(round, 1, sizeof(*quorum->topics));
    quorum->topics[quorum->topics_count++] =
        (struct describe_quorum_request_topics){.topic_name = STRING(CLUSTER_METADATA_TOPIC), .partitions_count = 1};
    quorum->topics->partitions = round_alloc(round, 1, sizeof(*quorum->topics->partitions));
    round_send(round, &(struct round_call){
                          .call = {.route = round_to_controller(round), .key = API_DESCRIBE_QUORUM, .request = quorum},
                          .take = take_disk_limit,
                          .local = true});
}

static void take_disks(struct round *round, struct round_call *call)
{
    const struct describe_log_dirs_response *response = call->call.response;
    struct check *check = round->own;
    struct capacity_report *reports =
        round_alloc(round, response != NULL ? (size_t)response->results_count : 0, sizeof(*reports));
    int32_t count = 0;

    for (int32_t i = 0; response != NULL && i < response->results_count; i++) {
        const struct describe_log_dirs_response_results *disk = &response->results[i];

        if (disk->error_code == ERROR_NONE && disk->total_bytes > 0 && disk->usable_bytes >= 0) {
            reports[count++] = (struct capacity_report){.id = disk->directory_id,
                                                        .path = arena_copy_string(&round->arena, disk->log_dir),
                                                        .volume = (uint64_t)disk->volume,
                                                        .total = disk->total_bytes,
                                                        .used = disk->total_bytes - disk->usable_bytes};
        }
    }
    check->disks_unknown = check->disks_unknown || count == 0;
    (void)capacity_add_node(check->capacity, (int32_t)call->count, reports, count);
}

static void ask_for_disks(struct round *round)
{
    static const struct describe_log_dirs_request NO_TOPICS = {.include_ids = true};
    struct check *check = round->own;

    check->capacity = capacity_create(&round->arena, check->percent, CAPACITY_MANUAL);
    for (size_t i = 0; i < image_broker_count(round->image); i++) {
        const struct broker_image *broker = image_broker_at(round->image, i);

        if (!broker->fenced) {
            round_send(round, &(struct round_call){.call = {.route = round_to_node(round, broker->id, true),
                                                            .key = API_DESCRIBE_LOG_DIRS,
                                                            .request = &NO_TOPICS},
                                                   .take = take_disks,
                                                   .count = (size_t)broker->id,
                                                   .local = true});
        }
    }
}

/* Spreads replicas over the nodes in turn, as the creation of topics does. Returns a directory that is too full. */
static const struct capacity_directory *place_replica(struct round *round, size_t *turn, int64_t size, int32_t *node)
{
    const struct check *check = round->own;

    for (size_t tries = image_broker_count(round->image); tries > 0; tries--) {
        *node = image_broker_at(round->image, (*turn)++ % image_broker_count(round->image))->id;
        struct capacity_directory *directory = capacity_choose(capacity_node(check->capacity, *node), size);

        if (directory != NULL) {
            capacity_reserve(directory, size);
            return capacity_exceeded(directory->volume) ? directory : NULL;
        }
    }
    return NULL;
}

/* A volume that several directories share counts once. */
static int64_t free_bytes(struct round *round)
{
    const struct check *check = round->own;
    const size_t most = image_broker_count(round->image) * CAPACITY_DIRECTORIES_MAX;
    const struct capacity_volume **counted =
        (const struct capacity_volume **)round_alloc(round, most, sizeof(struct capacity_volume *));
    size_t count = 0;
    int64_t total = 0;

    for (size_t i = 0; i < image_broker_count(round->image); i++) {
        const struct capacity_node *node = capacity_node(check->capacity, image_broker_at(round->image, i)->id);

        for (int32_t k = 0; node != NULL && k < node->count; k++) {
            const struct capacity_volume *volume = node->directories[k].volume;
            size_t at = 0;

            counted[count] = volume;
            while (counted[at] != volume) {
                at++;
            }
            total += at == count && capacity_room(volume, 0) > 0 ? capacity_room(volume, 0) : 0;
            count += at == count;
        }
    }
    return check->disks_unknown ? -1 : total;
}

/* With the records in the source's store; -1: unknown. */
static int64_t whole_size(const struct checked_topic *topic, int32_t index)
{
    if (!topic->source_tiered) {
        return topic->sizes[index];
    }
    const struct partition_offsets *offsets = &topic->offsets[index];

    ASSERT(offsets->partition == index);
    if (offsets->at_time >= offsets->end && offsets->end > offsets->start && topic->first_batch.record_count > 0) {
        /* No record is on the disks, so the topic's first batch is the only sample. */
        return topic_plan_tiered_bytes((int64_t)batch_size(&topic->first_batch), offsets->start,
                                       int64_max(offsets->end - topic->first_batch.record_count, 0), offsets->end,
                                       CAPACITY_REPLICA_MAX);
    }
    return topic_plan_tiered_bytes(topic->sizes[index], offsets->start, offsets->at_time, offsets->end,
                                   CAPACITY_REPLICA_MAX);
}

/* -1 if either is unknown. */
static int64_t add_sizes(int64_t total, int64_t size)
{
    return total < 0 || size < 0 || __builtin_add_overflow(total, size, &total) ? -1 : total;
}

static void report_tiered_size(struct round *round, const struct mirror_task_result_topics *row)
{
    findings_add(&round->findings, FINDING_NOTICE, "source_tiered", row->name, "it is tiered, and its size is %s; %s",
                 row->bytes >= 0 ? "estimated from some of its records" : "unknown",
                 row->tiered ? "the mirror is tiered too, but the disks also hold what is mirrored within "
                               "remote.local.keep.ms, which --rate limits"
                             : "the mirror cannot be tiered, so all records must fit on the disks");
}

static void compare_sizes(struct round *round)
{
    const struct check *check = round->own;
    struct mirror_task_result *result = round->result;
    const struct capacity_directory *full = NULL;
    bool partial = false; /* the sizes include records that --from leaves out */
    int32_t node = -1;
    size_t turn = 0;

    result->bytes_free = free_bytes(round);
    result->bytes_needed = 0;
    for (int32_t i = 0; i < result->topics_count; i++) {
        struct mirror_task_result_topics *row = &result->topics[i];
        const bool needs_space = !row->mirrored && row->refusal.size == 0;

        partial = partial || (needs_space && mirror_link_selects_topic(&round->link, row->name)->from_ms >= 0);
        row->bytes = 0;
        for (int32_t k = 0; k < row->partition_count; k++) {
            const int64_t whole = whole_size(&check->topics[i], k);
            const int64_t size = row->tiered ? check->topics[i].sizes[k] : whole;

            row->bytes = add_sizes(row->bytes, whole);
            for (int copy = 0; needs_space && copy < row->replicas; copy++) {
                result->bytes_needed = add_sizes(result->bytes_needed, size);
                full = full == NULL && size > 0 ? place_replica(round, &turn, size, &node) : full;
            }
        }
        if (needs_space && row->replicas < 0) {
            result->bytes_needed = -1;
        } else if (needs_space && check->topics[i].source_tiered) {
            report_tiered_size(round, row);
        }
    }
    if (result->bytes_needed < 0) {
        findings_add(&round->findings, FINDING_NOTICE, "sizes_unknown", STRING_NULL,
                     "the source has not told the size of every topic, which needs Describe on its cluster");
    }
    if (full != NULL && partial) {
        findings_add(&round->findings, FINDING_NOTICE, "no_space", STRING_NULL,
                     "the whole topics would not fit, and the size of what --from selects is unknown: %s",
                     capacity_explain(check->capacity, node, full).data);
    } else if (full != NULL) {
        findings_add(&round->findings, FINDING_ERROR, "no_space", STRING_NULL,
                     "the mirrors do not fit: %s; add disks, or mirror less with --from",
                     capacity_explain(check->capacity, node, full).data);
    }
}

/* --- groups and ACLs --- */

static void compare_checked_groups(struct round *round)
{
    static const round_step STEPS[] = {group_differences_list, group_differences_read_local,
                                       group_differences_read_source, group_differences_report, NULL};

    round_push(round, STEPS);
}

static void report_groups(struct round *round)
{
    struct mirror_task_result *result = round->result;

    result->groups = round_alloc(round, round->group_sync->count, sizeof(*result->groups));
    for (size_t i = 0; i < round->group_sync->count; i++) {
        const struct followed_group *group = &round->group_sync->groups[i];
        struct mirror_task_result_groups *row = &result->groups[result->groups_count];

        mirror_task_result_groups_init(row);
        row->name = group->id;
        row->partition_count = (int32_t)group->sides[SIDE_SOURCE].count;
        if (group->own) {
            row->refusal = STRING("it has committed offsets here");
        }
        group_differences_report_behind(round, group);
        result->groups_count += row->partition_count > 0;
    }
    notice_groups(round);
    if (result->groups_count == 0) {
        findings_add(&round->findings, FINDING_NOTICE, "no_groups", STRING_NULL,
                     "no group has offsets on these topics; the source shows only groups that the link's user may "
                     "Describe");
    }
}

static void compare_group_configs(struct round *round)
{
    round_push(round, GROUP_CONFIG_STEPS);
}

static void report_access(struct round *round)
{
    const struct describe_acls_response *source = round->acl_sync->source;

    if (source != NULL) {
        const struct acl_plan plan = round->acl_sync->plan;

        round->result->acl_count = round->link.acls ? plan.wanted : -1;
        if (!round->link.acls && plan.counts[ACL_ADD_GRANTS] + plan.counts[ACL_ADD_DENIALS] > 0) {
            findings_add(&round->findings, FINDING_NOTICE, "acls_missing", STRING_NULL,
                         "%zu of the source's ACLs do not exist here; --acls mirrors them",
                         plan.counts[ACL_ADD_GRANTS] + plan.counts[ACL_ADD_DENIALS]);
        }
    }
    if (mirror_low_producer_ids_end(round->image) > 0) {
        findings_add(&round->findings, FINDING_NOTICE, "producer_ids", STRING_NULL,
                     "this cluster has handed out the producer ids below %" PRId64 " itself, so idempotent producers "
                     "with such an id must restart at the cut-over", mirror_low_producer_ids_end(round->image));
    }
}

const round_step CHECK_STEPS[] = {round_open_source, ask_for_all_topics, round_ask_source_history, list_topics,
                                  measure_topics, ask_to_check_settings, probe_topics, ask_for_sizes, ask_for_disks,
                                  compare_sizes, compare_checked_groups, report_groups, compare_group_configs,
                                  acl_sync_read, report_access, round_find_cluster_gaps, round_compare_schemas, NULL};
