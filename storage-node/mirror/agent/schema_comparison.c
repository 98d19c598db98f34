/* See schema_comparison.h. */
#include "storage-node/mirror/agent/schema_comparison.h"

#include "common/base/hash.h"
#include "common/base/integers.h"
#include "common/base/memory.h"
#include "common/client/schemas_log.h"
#include "common/wire/error.h"
#include "storage-node/mirror/agent/agent_rules.h"
#include "storage-node/mirror/agent/schema_conflicts.h"

#define TABLE_BYTES_MAX ((size_t)128 << 20)
/* Responses are parsed on the event loop, so they are kept small. */
#define FETCH_BYTES (32 * 1024)
#define SAMPLE_OFFSETS 100
#define OFFSETS_PATIENCE_MS 3000

struct registry_reader {
    struct schemas_log log;
    int64_t end; /* up to which the current round reads */
    bool local;
};

/* What has been read of both registries. An agent keeps it between its rounds, which then read only new records. */
struct schema_comparison {
    struct registry_reader source;
    struct registry_reader local;
    bool failed; /* the current round could not read one of them */
};

void schema_comparison_destroy(struct schema_comparison *comparison)
{
    if (comparison != NULL) {
        schemas_log_deinit(&comparison->source.log);
        schemas_log_deinit(&comparison->local.log);
        memory_free(comparison);
    }
}

static const struct metadata_response_topics *find_source_registry(const struct round *round)
{
    for (int32_t i = 0; i < round->metadata->topics_count; i++) {
        if (string_is(round->metadata->topics[i].name, SCHEMAS_TOPIC)) {
            return &round->metadata->topics[i];
        }
    }
    return NULL;
}

static void send_fetch(struct round *round, struct kafka_position from, struct round_call call)
{
    const struct kafka_fetch_options options = {
        .bytes = FETCH_BYTES, .read_committed = true, .retry = KAFKA_RETRY_ALWAYS};

    call.call = kafka_fetch_call(&round->arena, &from, 1, options);
    round_send(round, &call);
}

/* NULL, with Kafka's code in *error, if the fetch has failed. */
static const struct fetch_response_responses_partitions *fetched_partition(const struct round_call *call,
                                                                           int16_t *error)
{
    const struct fetch_response *response = call->call.response;

    if (response == NULL || response->responses_count != 1 || response->responses->partitions_count != 1) {
        *error = (int16_t)(response == NULL ? kafka_call_error(&call->call) : ERROR_THROTTLING_QUOTA_EXCEEDED);
        return NULL;
    }
    *error = response->responses->partitions->error_code;
    return *error == ERROR_NONE ? response->responses->partitions : NULL;
}

/* --- reading the registries --- */

/* A registry that cannot be read for a lasting reason is no loss, because the link may mirror no record with an id. */
static void fail_reading(struct round *round, const struct registry_reader *reader, int16_t error)
{
    round->schemas->failed = true;
    findings_add(&round->findings, finding_kind_of(error) == FINDING_TRANSIENT ? FINDING_TRANSIENT : FINDING_NOTICE,
                 MIRROR_SCHEMAS_UNCHECKED, STRING_NULL,
                 "cannot check that schema ids have the same schemas in both clusters, because " SCHEMAS_TOPIC
                 " cannot be read %s: %s%s",
                 reader->local ? "here" : "at the source", kafka_error_name(error),
                 error == ERROR_TOPIC_AUTHORIZATION_FAILED ? "; allow the link's user to Read it" : "");
}

static void take_schemas(struct round *round, struct round_call *call);

static void fetch_schemas(struct round *round, struct registry_reader *reader)
{
    if (reader->log.full) {
        fail_reading(round, reader, ERROR_MESSAGE_TOO_LARGE);
    } else if (reader->log.offsets[0] < reader->end) {
        send_fetch(round, (struct kafka_position){.topic = STRING(SCHEMAS_TOPIC), .offset = reader->log.offsets[0]},
                   (struct round_call){.take = take_schemas, .item = reader, .local = reader->local});
    }
}

static void take_schemas(struct round *round, struct round_call *call)
{
    struct registry_reader *reader = call->item;
    const int64_t from = reader->log.offsets[0];
    int16_t error;
    const struct fetch_response_responses_partitions *row = fetched_partition(call, &error);

    if (row != NULL) {
        struct kafka_fetch fetch = {.records = bytes_of(row->records.data, row->records.size)};

        fetch.aborted = kafka_fetch_aborted(row, &fetch.aborted_count);
        if (schemas_log_replay(&reader->log, &fetch) != STATUS_OK) {
            error = ERROR_INVALID_RECORD;
        } else if (reader->log.offsets[0] == from) {
            error = ERROR_OFFSET_NOT_AVAILABLE;
        }
        memory_free(fetch.aborted);
    }
    if (error != ERROR_NONE) {
        fail_reading(round, reader, error);
    } else {
        fetch_schemas(round, reader);
    }
}

static void begin_offsets_query(struct round *round, size_t capacity)
{
    round->query = (struct offsets_query){
        .options = {.start = true, .end = true, .read_committed = true, .patience_ms = OFFSETS_PATIENCE_MS},
        .partitions = round_alloc(round, capacity, sizeof(struct partition_offsets))};
}

static void ask_for_bounds(struct round *round, bool local)
{
    begin_offsets_query(round, 1);
    round->query.partitions[round->query.count++] = (struct partition_offsets){.topic = STRING(SCHEMAS_TOPIC)};
    round_query(round, local);
}

/* Begins again if the topic is a new one, or if its log no longer continues what was read. */
static void read_registry(struct round *round, struct registry_reader *reader, struct uuid topic_id)
{
    const struct partition_offsets *bounds = round->query.partitions;
    struct schemas_log *log = &reader->log;

    if (bounds->start < 0 || bounds->end < 0) {
        fail_reading(round, reader, bounds->error);
        return;
    }
    if (!uuid_equal(log->topic_id, topic_id) || log->offsets[0] < bounds->start || log->offsets[0] > bounds->end) {
        schemas_log_deinit(log);
        schemas_log_init(log, SCHEMA_TABLE_REGISTRY, TABLE_BYTES_MAX);
        log->topic_id = topic_id;
        log->offsets[0] = bounds->start;
    }
    reader->end = bounds->end;
    fetch_schemas(round, reader);
}

static void ask_for_source_bounds(struct round *round)
{
    ask_for_bounds(round, false);
}

static void read_source_registry(struct round *round)
{
    read_registry(round, &round->schemas->source, find_source_registry(round)->topic_id);
}

static void ask_for_local_bounds(struct round *round)
{
    ask_for_bounds(round, true);
}

static void read_local_registry(struct round *round)
{
    const struct topic_image *topic = image_topic_by_name(round->image, STRING(SCHEMAS_TOPIC));

    read_registry(round, &round->schemas->local, topic_image_id(topic));
}

/* --- judging the topics --- */

static struct registry_pair registries_of(const struct round *round)
{
    return (struct registry_pair){.source = round->schemas->source.log.table, .local = round->schemas->local.log.table};
}

/* A record's name, or else a subject. */
static struct string schema_label(const struct schema_table *table, int32_t id)
{
    const struct schema_entry *entry = schema_table_find(table, &(struct schema_key){.id = id});

    return entry->record_name.size > 0 ? entry->record_name : entry->versions->subject;
}

static void report_conflicts(struct round *round, struct string topic, struct schema_conflicts conflicts)
{
    const struct registry_pair pair = registries_of(round);
    const struct string theirs = schema_label(pair.source, conflicts.id);
    const struct string ours = schema_label(pair.local, conflicts.id);
    const struct loss loss = {.name = MIRROR_SCHEMAS_DIFFER,
                              .subject = topic,
                              .topic = topic,
                              .size = conflicts.count,
                              .identity = hash_bytes(topic.data, topic.size)};

    findings_add_loss(&round->findings, loss,
                      "schema id %d is %.*s at the source, but %s%.*s here, so this cluster's registry decodes the "
                      "records wrongly; mirror the topic together with " SCHEMAS_TOPIC " into a cluster that has no "
                      "schemas, or let its consumers use the source's registry and accept the loss",
                      conflicts.id, STRING_ARGS(theirs), string_equal(theirs, ours) ? "another " : "",
                      STRING_ARGS(ours));
}

/* A promoted topic gets no further records from the source, whose registry goes its own way from then on. */
static bool is_or_becomes_mirror(const struct round *round, struct string name)
{
    return image_topic_by_name(round->image, name) == NULL || mirror_topic_is_read_only(round->image, name);
}

/* Leaves the partitions whose records must be sampled in round->query. */
static void judge_subjects(struct round *round)
{
    if (round->schemas->failed) {
        round_return(round);
        return;
    }
    const struct registry_pair pair = registries_of(round);
    const bool needs_records = schema_conflicts_need_records(pair);
    size_t partitions = 0;

    for (size_t i = 0; needs_records && i < round->topic_count; i++) {
        partitions += (size_t)round->topics[i].partition_count;
    }
    begin_offsets_query(round, partitions);
    for (size_t i = 0; i < round->topic_count; i++) {
        const struct mirror_topic *topic = &round->topics[i];

        if (!is_or_becomes_mirror(round, topic->name)) {
            continue;
        }
        const struct schema_conflicts conflicts = schema_conflicts_of_topic(pair, topic->name, &round->arena);

        if (conflicts.count > 0) {
            report_conflicts(round, topic->name, conflicts);
        } else if (conflicts.any_absent && round->task != NULL) {
            findings_add(&round->findings, FINDING_NOTICE, MIRROR_SCHEMAS_MISSING, topic->name,
                         "this cluster's registry lacks some of its schema ids, and may give them to other schemas; "
                         "its consumers need the source's registry");
        }
        for (int32_t k = 0; needs_records && conflicts.count == 0 && k < topic->partition_count; k++) {
            round->query.partitions[round->query.count++] =
                (struct partition_offsets){.topic = topic->name, .partition = k};
        }
    }
    round->query.options.patience_ms = 0; /* a mirror's source topic may be deleted */
    round_query(round, false);
}

/* A partition that cannot be read is reported by its leader here, or by the check's own fetch. */
static void take_sample(struct round *round, struct round_call *call)
{
    const struct partition_offsets *partition = call->item;
    int16_t error;
    const struct fetch_response_responses_partitions *row = fetched_partition(call, &error);
    const struct bytes batches = row != NULL ? bytes_of(row->records.data, row->records.size) : BYTES_NULL;
    const int32_t id = schema_conflict_of_batches(registries_of(round), batches);

    if (id != SCHEMA_ID_NONE) {
        report_conflicts(round, partition->topic, (struct schema_conflicts){.count = 1, .id = id});
    }
}

/* The newest records of each topic's first partition with records stand for the topic. */
static void sample_records(struct round *round)
{
    struct string sampled = STRING("");

    for (size_t i = 0; i < round->query.count; i++) {
        struct partition_offsets *partition = &round->query.partitions[i];
        const struct kafka_position from = {.topic = partition->topic,
                                            .partition = partition->partition,
                                            .offset = int64_max(partition->start, partition->end - SAMPLE_OFFSETS)};

        if (partition->start >= 0 && partition->end > partition->start && !string_equal(partition->topic, sampled)) {
            sampled = partition->topic;
            send_fetch(round, from, (struct round_call){.take = take_sample, .item = partition});
        }
    }
}

void round_compare_schemas(struct round *round)
{
    static const round_step STEPS[] = {ask_for_source_bounds, read_source_registry, ask_for_local_bounds,
                                       read_local_registry,   judge_subjects,       sample_records, NULL};
    size_t mirrors = 0;

    for (size_t i = 0; i < round->topic_count; i++) {
        mirrors += is_or_becomes_mirror(round, round->topics[i].name) ? 1 : 0;
    }
    if (mirrors == 0 || image_topic_by_name(round->image, STRING(SCHEMAS_TOPIC)) == NULL ||
        agent_link_brings_schemas(round->image, &round->link) || find_source_registry(round) == NULL) {
        schema_comparison_destroy(round->schemas);
        round->schemas = NULL;
        return;
    }
    if (round->schemas == NULL) {
        round->schemas = memory_alloc_zero(1, sizeof(*round->schemas));
        schemas_log_init(&round->schemas->source.log, SCHEMA_TABLE_REGISTRY, TABLE_BYTES_MAX);
        schemas_log_init(&round->schemas->local.log, SCHEMA_TABLE_REGISTRY, TABLE_BYTES_MAX);
        round->schemas->local.local = true;
    }
    round->schemas->failed = false;
    round_push(round, STEPS);
}
