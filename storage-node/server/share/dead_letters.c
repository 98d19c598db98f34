/* See dead_letters.h. */
#include "storage-node/server/share/dead_letters.h"

#include "common/base/backoff.h"
#include "common/base/memory.h"
#include "common/batch/batch_builder.h"
#include "common/rpc/client_ids.h"
#include "common/trace/trace.h"
#include "common/wire/error.h"
#include "storage-node/peer/peer_queue.h"
#include "storage-node/server/shard/auto_topic_creation.h"
#include "storage-node/server/shard/service.h"
#include "storage-node/server/share/share_read.h"
#include "wire/create_topics.h"
#include "wire/produce.h"

#include <inttypes.h>
#include <stdio.h>

/* The version with topic ids, so that letters cannot reach a re-created topic that has not opted in. */
#define PRODUCE_VERSION 13
#define PRODUCE_TIMEOUT_MS 10000
#define RANGES_MAX 256
/* A batch takes no further letter beyond this size. */
#define BATCH_BYTES THRESHOLD("share.letter_bytes", 512 * 1024, 1, 2000)
#define BACKOFF_MIN_NS (50 * NS_PER_MS)
#define BACKOFF_MAX_NS (2 * NS_PER_SECOND)
#define OWN_HEADERS 6
#define NUMBER_SIZE 24

/* Where letters go. */
struct target {
    struct uuid topic_id;
    int32_t partition;
    int32_t leader;
    size_t size_max;
    bool schedules; /* it would obey the delivery headers of the original */
    bool compacted;
};

struct dead_letter_job {
    struct share_scan scan;
    struct peer_queue_item item;
    struct share_partition *share; /* the worker reads only its key */
    struct target target;
    char *source_topic;
    int64_t wall_ms;
    uint64_t ticket; /* of the write that stores the records as Archiving */
    bool built;      /* and not sent yet */
    struct batch_builder builder;
    struct space batch;
    size_t range_count;
    size_t range_at; /* the range of `next` */
    int64_t next;    /* the offsets before it have their letters in the batch */
    bool full;
    struct share_range ranges[RANGES_MAX];
};

/* --- building a batch, on a worker --- */

static const char *cause_text(int8_t cause)
{
    switch (cause) {
    case SHARE_CAUSE_REJECTED:
        return "Offset rejected by client.";
    case SHARE_CAUSE_EXPIRED:
        return "Offset expired before it was accepted.";
    default:
        return "Offset delivery count exceeded the threshold.";
    }
}

static struct record_header header_of(const char *name, struct string value)
{
    return (struct record_header){string_of(name), bytes_of_string(value)};
}

static struct record_header number_header(const char *name, int64_t number, char text[NUMBER_SIZE])
{
    return header_of(name, (struct string){text, (size_t)snprintf(text, NUMBER_SIZE, "%" PRId64, number)});
}

/* Adds the letter of offset `next`, with a copy of `original` unless that is NULL. */
static bool letter_append(struct dead_letter_job *job, const struct record *original)
{
    const struct share_range *range = &job->ranges[job->range_at];
    struct record_header *headers =
        memory_alloc_zero(OWN_HEADERS + (original != NULL ? (size_t)original->header_count : 0), sizeof(*headers));
    struct record_draft draft = {.timestamp = job->wall_ms, .headers = headers};
    char numbers[3][NUMBER_SIZE];
    size_t count = 0;
    bool fits;

    if (original != NULL) {
        draft.key = original->key;
        draft.value = original->value;
        for (struct bytes rest = original->headers; record_header_next(&rest, &headers[count]);) {
            count += !(job->target.schedules && string_starts_with(headers[count].key, STRING("millrace-")));
        }
    }
    headers[count++] = header_of("__dlq.errors.topic", string_of(job->source_topic));
    headers[count++] = number_header("__dlq.errors.partition", job->share->key.partition, numbers[0]);
    headers[count++] = number_header("__dlq.errors.offset", job->next, numbers[1]);
    headers[count++] = header_of("__dlq.errors.group", job->share->key.group_id);
    headers[count++] = number_header("__dlq.errors.delivery.count", range->deliveries, numbers[2]);
    headers[count++] = header_of("__dlq.errors.message", string_of(cause_text(range->cause)));
    draft.header_count = count;
    fits = batch_builder_append(&job->builder, &draft) == STATUS_OK;
    memory_free(headers);
    return fits;
}

/* Adds the letters of the offsets up to `last`. `record` is the one at `last`, or NULL. A letter has no copy if the
 * record is gone, or too large for the target. */
static void letters_append_until(struct dead_letter_job *job, int64_t last, const struct record *record)
{
    while (!job->full && job->range_at < job->range_count && job->next <= last) {
        if (!letter_append(job, job->next == last ? record : NULL) &&
            (job->builder.record_count > 0 || !letter_append(job, NULL))) {
            job->full = true;
            return;
        }
        job->full = batch_builder_size(&job->builder) >= (size_t)BATCH_BYTES;
        job->next++;
        if (job->next > job->ranges[job->range_at].last && ++job->range_at < job->range_count) {
            job->next = job->ranges[job->range_at].first;
        }
    }
}

static bool letters_visit(struct record_walk *walk, const struct record *record)
{
    struct dead_letter_job *job = CONTAINER_OF(walk, struct dead_letter_job, scan.walk);

    letters_append_until(job, record->offset, record);
    return !job->full;
}

static void letters_conclude(struct share_scan *scan)
{
    struct dead_letter_job *job = CONTAINER_OF(scan, struct dead_letter_job, scan);

    letters_append_until(job, scan->walk.reached, NULL);
    if (job->builder.record_count > 0) {
        job->batch = batch_builder_finish(&job->builder);
    }
}

/* --- on the loop --- */

static void job_free(struct dead_letter_job *job)
{
    job->share->letters = NULL;
    batch_builder_deinit(&job->builder);
    memory_free(job->source_topic);
    memory_free(job);
}

static void letters_failed(struct share_partition *share, const char *reason)
{
    trace_warn("dead_letters_failed", T_STRING("group", share->key.group_id),
               T_TEXT("topic", share->partition->topic->name), T_INT("partition", share->key.partition),
               T_STRING("target", share->config.dead_letter_topic), T_TEXT("reason", reason));
    share->letter_backoff_ns = backoff_next(share->letter_backoff_ns, BACKOFF_MIN_NS, BACKOFF_MAX_NS);
    share->letter_pause_ns = share->time.now_ns + share->letter_backoff_ns;
}

static void target_create(struct shard *shard, struct string name)
{
    struct create_topics_request_topics_configs opt_in = {STRING("errors.deadletterqueue.group.enable"),
                                                          STRING("true")};
    const struct create_topics_request_topics topic = {
        .name = name, .num_partitions = -1, .replication_factor = -1, .configs_count = 1, .configs = &opt_in};

    topic_wish_as(shard, &topic);
}

/* Returns NULL, or why no letter can be written now. */
static const char *target_find(const struct share_partition *share, struct target *target)
{
    struct shard *shard = share->shard;
    const struct config *config = shard->service->config;
    const struct string name = share->config.dead_letter_topic;
    const struct topic_image *topic = image_topic_by_name(shard->image, name);
    const struct topic_config_sources sources = {
        .image = shard->image, .config = config, .broker_id = shard->node_id, .topic = name};
    struct topic_config effective;
    struct partition_image row;

    if (!string_starts_with(name, string_of(config_string(config, "errors.deadletterqueue.topic.name.prefix")))) {
        return "its name lacks errors.deadletterqueue.topic.name.prefix";
    }
    if (string_starts_with(name, STRING("__")) || string_is(name, share->partition->topic->name)) {
        return "it is the source topic or an internal topic";
    }
    if (topic == NULL) {
        if (config_boolean(config, "errors.deadletterqueue.auto.create.topics.enable")) {
            target_create(shard, name);
        }
        return "it does not exist";
    }
    topic_config_effective(&sources, &effective);
    if (!effective.dead_letter_enable) {
        return "it does not have errors.deadletterqueue.group.enable=true";
    }
    *target = (struct target){.topic_id = topic_image_id(topic),
                              .partition = share->key.partition % topic_image_partition_count(topic),
                              .size_max = (size_t)effective.max_message_bytes,
                              .schedules = effective.delivery_headers_enable,
                              .compacted = effective.cleanup_compact};
    target->leader = topic_image_partition(topic, target->partition, &row) ? row.leader : -1;
    return target->leader >= 0 ? NULL : "its partition has no leader";
}

static void letters_built(struct share_scan *scan, bool open)
{
    struct dead_letter_job *job = CONTAINER_OF(scan, struct dead_letter_job, scan);

    job->built = open && job->batch.size > 0;
    if (open && !job->built) {
        letters_failed(job->share, scan->status != STATUS_OK ? "the records cannot be read"
                                                             : "its max.message.bytes is too small");
    }
    if (!job->built) {
        job_free(job);
    }
}

static void letters_build(struct share_partition *share, const struct target *target)
{
    const int64_t log_start = partition_log_start_offset(share->partition->log);
    const int64_t end = share->partition->high_watermark;
    const char *source = share->partition->topic->name;
    struct dead_letter_job *job = memory_alloc_zero(1, sizeof(*job));
    struct batch_options options = batch_options_default();
    struct share_scan *scan = &job->scan;
    enum read_status status = READ_NOT_YET;

    options.size_max = target->size_max;
    batch_builder_init(&job->builder, &options);
    list_init(&job->item.link);
    job->share = share;
    job->target = *target;
    job->source_topic = memory_copy_text(source, strlen(source));
    job->wall_ms = share->time.wall_ms;
    job->ticket = share_partition_ticket(share, 0);
    job->range_count = window_collect(&share->window, SHARE_DYING, job->ranges, RANGES_MAX);
    job->next = job->ranges[0].first;
    share->letters = job;
    const bool copies = share->config.dead_letter_copy && job->next >= log_start;
    const int64_t bound = job->next < log_start ? log_start : end;
    const int64_t last = job->ranges[job->range_count - 1].last;

    *scan = (struct share_scan){
        .walk = {.first = job->next, .last = last < bound ? last : bound - 1, .visit = copies ? letters_visit : NULL},
        .conclude = letters_conclude,
        .done = letters_built};
    if (scan->walk.first <= scan->walk.last && (status = share_scan_start(share, scan, READ_UNCOMMITTED)) == READ_OK) {
        return;
    }
    if (status != READ_COLD) {
        letters_failed(share, "the records cannot be read");
    }
    job_free(job);
}

void dead_letters_advance(struct share_partition *share)
{
    struct dead_letter_job *job = share->letters;
    struct target target;
    const char *problem;

    if (job != NULL && job->built && job->ticket <= share->writes_committed) {
        job->built = false;
        share->jobs++;
        peer_queue_add(share->service->dead_letters, job->target.leader, &job->item);
    }
    if (job != NULL || share->window.records[SHARE_DYING] == 0 || share->time.now_ns < share->letter_pause_ns) {
        return;
    }
    if (share->config.dead_letter_topic.size == 0) {
        window_bury(&share->window, 0, share->window.end, false, &share->time);
        share_partition_wake(share);
    } else if ((problem = target_find(share, &target)) != NULL) {
        letters_failed(share, problem);
    } else {
        letters_build(share, &target);
    }
}

void dead_letters_discard(struct share_partition *share)
{
    if (share->letters != NULL) {
        job_free(share->letters);
    }
}

static const void *produce_write(void *context, struct list *items, int16_t version, struct arena *arena)
{
    const struct dead_letter_job *job = CONTAINER_OF(items->next, struct dead_letter_job, item.link);
    struct produce_request *request = arena_need(arena, 1, sizeof(*request));
    struct produce_request_topic_data *topic = arena_need(arena, 1, sizeof(*topic));
    struct produce_request_topic_data_partition_data *partition = arena_need(arena, 1, sizeof(*partition));

    (void)context;
    (void)version;
    produce_request_init(request);
    request->acks = -1;
    request->timeout_ms = PRODUCE_TIMEOUT_MS;
    request->topic_data_count = 1;
    request->topic_data = topic;
    produce_request_topic_data_init(topic);
    topic->topic_id = job->target.topic_id;
    topic->partition_data_count = 1;
    topic->partition_data = partition;
    produce_request_topic_data_partition_data_init(partition);
    partition->index = job->target.partition;
    partition->records = (struct records){.data = job->batch.data, .size = job->batch.size};
    return request;
}

static void produce_answered(void *context, struct list *items, const void *response, int16_t version)
{
    const struct produce_response *body = response;
    int16_t error = ERROR_NETWORK_EXCEPTION;
    struct list *link;

    (void)context;
    (void)version;
    if (body != NULL && body->responses_count == 1 && body->responses[0].partition_responses_count == 1) {
        error = body->responses[0].partition_responses[0].error_code;
    }
    while ((link = list_take_first(items)) != NULL) {
        struct dead_letter_job *job = CONTAINER_OF(link, struct dead_letter_job, item.link);
        struct share_partition *share = job->share;
        const bool open = share_partition_job_done(share);

        if (open && error != ERROR_NONE) {
            letters_failed(share, error == ERROR_INVALID_RECORD && job->target.compacted
                                      ? "it is compacted, and a dead letter has no key"
                                      : kafka_error_name(error));
        }
        for (size_t i = 0; open && error == ERROR_NONE && i < job->range_count; i++) {
            const struct share_range *range = &job->ranges[i];

            share->letter_backoff_ns = 0;
            window_bury(&share->window, range->first, range->last < job->next ? range->last : job->next - 1, true,
                        &share->time);
        }
        job_free(job);
    }
}

struct peer_queue *dead_letters_create_queue(struct shard *shard)
{
    const struct peer_queue_options options = {.env = shard->env,
                                               .node_id = shard->node_id,
                                               .network = shard->service->network,
                                               .client_id = DEAD_LETTER_CLIENT_ID,
                                               .timeout_ms = 2 * PRODUCE_TIMEOUT_MS,
                                               .count_max = 1,
                                               .api = API_PRODUCE,
                                               .version_min = PRODUCE_VERSION,
                                               .version_max = PRODUCE_VERSION,
                                               .write = produce_write,
                                               .answered = produce_answered};

    return peer_queue_create(&options);
}
