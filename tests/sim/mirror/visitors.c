/* See visitors.h. The groups commit for the first partition of STORM_TOPIC. */
#include "tests/sim/mirror/visitors.h"

#include "common/base/assert.h"
#include "common/batch/batch_builder.h"
#include "common/wire/error.h"
#include "tests/sim/checkers/excuses.h"
#include "tests/sim/mirror/history.h"
#include "tests/sim/situations.h"
#include "wire/fetch.h"
#include "wire/offset_commit.h"
#include "wire/offset_fetch.h"
#include "wire/produce.h"

#include <inttypes.h>

#define COPIED_GROUP "readers"
#define LOCAL_GROUP "locals"
#define PACE_MOST_NS (300 * NS_PER_MS)
#define PRODUCE_VERSION 9
#define FETCH_VERSION 12
#define FETCH_BYTES 2000
#define FETCH_WAIT_MS 100
#define COMMIT_VERSION 8
#define STABLE_FETCH_VERSION 7
#define RECORDS_BYTES_MOST (1U << 20)

WORKLOAD_SITUATIONS("mirror", "mirror: write refused", "mirror: records read", "mirror: group offset copied",
                    "mirror: group continues after promote", "mirror: local group kept");

static struct pair *pair_of(const struct visitor *visitor)
{
    return visitor->visitors->pair;
}

static struct rpc_client *leader_reach(struct caller *caller, const struct topic_image *topic, int32_t partition)
{
    struct partition_image row;

    return topic != NULL && topic_image_partition(topic, partition, &row) ? agent_reach_node(&caller->agent, row.leader)
                                                                          : NULL;
}

/* --- writing --- */

void visitor_produce(struct caller *caller, const struct topic_image *topic, int32_t partition, struct bytes value,
                     const struct record_header *header, caller_done *done)
{
    struct rpc_client *rpc = leader_reach(caller, topic, partition);
    const struct batch_options options = batch_options_default();
    const struct record_draft draft = {.timestamp = env_wall_ms(caller->agent.env),
                                       .value = value,
                                       .headers = header,
                                       .header_count = header != NULL};
    struct produce_request_topic_data_partition_data data = {.index = partition};
    struct produce_request_topic_data row = {.partition_data = &data, .partition_data_count = 1};
    const struct produce_request request = {
        .acks = -1, .timeout_ms = AGENT_TIMEOUT_MS, .topic_data = &row, .topic_data_count = 1};
    struct batch_builder builder;
    struct space batch;

    if (rpc == NULL) {
        return;
    }
    batch_builder_init(&builder, &options);
    if (batch_builder_append(&builder, &draft) == STATUS_OK) {
        batch = batch_builder_finish(&builder);
        row.name = topic_image_name(topic);
        data.records = (struct records){.data = batch.data, .size = batch.size};
        caller_send(caller, rpc, API_PRODUCE, PRODUCE_VERSION, &request, done);
    }
    batch_builder_deinit(&builder);
}

/* A write that a mirror accepts violates M1. */
static void note_done(void *context, const void *body)
{
    const struct produce_response *response = body;

    if (response != NULL && response->responses[0].partition_responses[0].error_code == ERROR_POLICY_VIOLATION) {
        sim_reached(pair_of(context)->world, "mirror: write refused");
    }
}

static void visitor_write(struct visitor *visitor, const char *name)
{
    const struct topic_image *topic = pair_topic(pair_of(visitor), visitor->site, name);
    const uint64_t value = env_random(visitor->caller.agent.env);

    if (topic != NULL) {
        visitor_produce(&visitor->caller, topic,
                        caller_draw(&visitor->caller, 0, topic_image_partition_count(topic) - 1),
                        bytes_of(&value, sizeof(value)), NULL, note_done);
    }
}

static void visitor_write_somewhere(struct visitor *visitor)
{
    static const char *const names[] = {NOTES_TOPIC, UNCLEAN_TOPIC, AGAIN_TOPIC, LATE_TOPIC};

    for (int32_t i = caller_draw(&visitor->caller, 0, ARRAY_COUNT(names) - 1); i >= 0; i--) {
        if (pair_topic(pair_of(visitor), visitor->site, names[i]) != NULL) {
            visitor_write(visitor, names[i]);
            return;
        }
    }
}

/* --- reading --- */

static void visitor_check_batch(const struct visitor *visitor, struct bytes batch)
{
    const struct pair *pair = pair_of(visitor);
    struct buffer scratch = {0};
    struct record_iterator iterator;
    struct batch_header header;
    struct record record;
    struct bytes records;
    bool known = batch_crc_matches(batch) && batch_header_read(batch, &header) == STATUS_OK &&
                 batch_records(batch, &header, NULL, RECORDS_BYTES_MOST, &scratch, &records) == STATUS_OK;

    if (known) {
        record_iterator_init(&iterator, &header, records);
    }
    while (known && record_next(&iterator, &record) == STATUS_OK) {
        known = history_has(pair->history, visitor->topic_id, 0, &header, &record);
    }
    if (!known) {
        sim_fail(pair->world, "M7: a fetch at offset %" PRId64 " returns what was not committed", visitor->offset);
    }
    sim_reached(pair->world, "mirror: records read");
    buffer_deinit(&scratch);
}

static void read_done(void *context, const void *body)
{
    const struct visitor *visitor = context;
    const struct fetch_response *response = body;
    const struct fetch_response_responses_partitions *partition =
        response != NULL && response->responses_count == 1 ? &response->responses[0].partitions[0] : NULL;
    struct bytes rest = partition != NULL ? bytes_of(partition->records.data, partition->records.size) : BYTES_NULL;
    struct received_records received = {.topic_id = visitor->topic_id, .offset = visitor->offset};

    /* After a reversal, a node may not know yet that the topic is a mirror. */
    if (partition != NULL && partition->error_code == ERROR_OFFSET_OUT_OF_RANGE && pair_of(visitor)->linked &&
        pair_of(visitor)->leg == 0) {
        sim_fail(pair_of(visitor)->world, "M7: offset %" PRId64 " is out of range at the mirror", visitor->offset);
    }
    while (batch_next(&rest, &received.batches) == STATUS_OK && !ledger_excuses(&pair_of(visitor)->ledger, &received)) {
        visitor_check_batch(visitor, received.batches);
    }
}

/* The end of the groups' partition at that site; -1: it is not known. */
static int64_t storm_end(const struct pair *pair, unsigned site)
{
    const struct topic_image *topic = pair_topic(pair, site, STORM_TOPIC);

    return topic != NULL ? history_bounds(pair->history, topic_image_id(topic), 0).end : -1;
}

static void visitor_read(struct visitor *visitor)
{
    const struct pair *pair = pair_of(visitor);
    const struct topic_image *topic = pair_topic(pair, visitor->site, STORM_TOPIC);
    struct rpc_client *rpc = leader_reach(&visitor->caller, topic, 0);
    const int64_t end = storm_end(pair, pair->source);
    struct fetch_request_topics_partitions partition;
    struct fetch_request_topics row = {.topic = STRING(STORM_TOPIC), .partitions = &partition, .partitions_count = 1};
    struct fetch_request request;

    if (rpc == NULL || end < 0) {
        return;
    }
    visitor->topic_id = topic_image_id(topic);
    visitor->offset = caller_chance(&visitor->caller, 2) ? end : caller_draw(&visitor->caller, 0, (int32_t)end);
    fetch_request_init(&request);
    fetch_request_topics_partitions_init(&partition);
    partition.fetch_offset = visitor->offset;
    partition.partition_max_bytes = FETCH_BYTES;
    request.max_wait_ms = FETCH_WAIT_MS;
    request.min_bytes = 1;
    request.isolation_level = (int8_t)caller_draw(&visitor->caller, 0, 1);
    request.topics = &row;
    request.topics_count = 1;
    caller_send(&visitor->caller, rpc, API_FETCH, FETCH_VERSION, &request, read_done);
}

/* --- groups --- */

static bool visitor_is_local(const struct visitor *visitor)
{
    return strcmp(visitor->caller.group, LOCAL_GROUP) == 0;
}

static void commit_done(void *context, const void *body)
{
    struct visitor *visitor = context;
    struct visitors *visitors = visitor->visitors;
    const struct offset_commit_response *response = body;
    const int16_t error =
        (int16_t)(response != NULL ? response->topics[0].partitions[0].error_code : CALLER_NO_RESPONSE);

    (void)caller_retries(&visitor->caller, error);
    if (visitor_is_local(visitor)) {
        visitors->local |= error == ERROR_NONE && visitor->site == 1;
    } else if (error == ERROR_NONE && visitor->era == visitors->era && visitors->pair->writing) {
        visitor->shown = visitor->offset;
    } else if (response == NULL) {
        ASSERT(visitors->doubt_count < VISITOR_DOUBTS_MAX);
        visitors->doubts[visitors->doubt_count++] = visitor->offset;
    }
}

static void visitor_commit(struct visitor *visitor, struct rpc_client *rpc, int64_t offset)
{
    struct offset_commit_request_topics_partitions partition = {.committed_offset = offset,
                                                                .committed_leader_epoch = -1};
    struct offset_commit_request_topics topic = {
        .name = STRING(STORM_TOPIC), .partitions = &partition, .partitions_count = 1};
    struct offset_commit_request request;

    offset_commit_request_init(&request);
    request.group_id = string_of(visitor->caller.group);
    request.topics = &topic;
    request.topics_count = 1;
    visitor->offset = offset;
    if (!visitor_is_local(visitor) && offset > visitor->visitors->sent) {
        visitor->visitors->sent = offset;
    }
    caller_send(&visitor->caller, rpc, API_OFFSET_COMMIT, COMMIT_VERSION, &request, commit_done);
}

static bool is_doubted(const struct visitors *visitors, int64_t offset)
{
    for (unsigned i = 0; i < visitors->doubt_count; i++) {
        if (visitors->doubts[i] == offset) {
            return true;
        }
    }
    return false;
}

static void visitor_check_copied(struct visitor *visitor, int64_t offset)
{
    const struct pair *pair = pair_of(visitor);
    const int64_t end = storm_end(pair, visitor->site);
    const bool mirrors = visitor->site != pair->source;

    if (offset < visitor->floor && !is_doubted(visitor->visitors, offset)) {
        sim_fail(pair->world, "%s: the group's offset at site %u is %" PRId64 ", and was %" PRId64,
                 mirrors ? "M8" : "M9", visitor->site, offset, visitor->floor);
    } else if (offset > visitor->visitors->sent || (mirrors && end >= 0 && offset > end)) {
        sim_fail(pair->world, "M8: the group's offset at site %u is %" PRId64 ", the end %" PRId64
                              " and the highest commit %" PRId64, visitor->site, offset, end, visitor->visitors->sent);
    }
    if (offset > 0 && (mirrors || (visitor->era > 0 && offset == visitor->floor))) {
        sim_reached(pair->world, mirrors ? "mirror: group offset copied" : "mirror: group continues after promote");
    }
    /* A reversal brings the offsets of the other site, which are lower if a failover has lost records. */
    if (mirrors && pair->leg == 0 && pair->linked) {
        visitor->shown = offset;
    }
    visitor->last = offset;
    visitor->last_ns = visitor->caller.sent_ns;
}

static void offset_done(void *context, const void *body)
{
    struct visitor *visitor = context;
    const struct offset_fetch_response *response = body;
    int64_t offset;

    if (caller_retries(&visitor->caller, (int16_t)(response != NULL ? response->error_code : CALLER_NO_RESPONSE)) ||
        response == NULL || response->error_code != ERROR_NONE ||
        response->topics[0].partitions[0].error_code != ERROR_NONE || visitor->era != visitor->visitors->era) {
        return;
    }
    offset = response->topics[0].partitions[0].committed_offset;
    if (!visitor_is_local(visitor)) {
        visitor_check_copied(visitor, offset);
    } else if (offset != 0) {
        sim_fail(pair_of(visitor)->world, "M10: a group committed 0 at the mirror, and has %" PRId64, offset);
    } else {
        sim_reached(pair_of(visitor)->world, "mirror: local group kept");
    }
}

static void visitor_fetch_offset(struct visitor *visitor, struct rpc_client *rpc)
{
    int32_t partition = 0;
    struct offset_fetch_request_topics topic = {
        .name = STRING(STORM_TOPIC), .partition_indexes = &partition, .partition_indexes_count = 1};
    const struct offset_fetch_request request = {
        .group_id = string_of(visitor->caller.group), .topics = &topic, .topics_count = 1, .require_stable = true};

    visitor->floor = visitor->shown;
    caller_send(&visitor->caller, rpc, API_OFFSET_FETCH, STABLE_FETCH_VERSION, &request, offset_done);
}

/* Like a consumer, the copied group reads its offset at a new site before it commits there. */
static void visitor_use_group(struct visitor *visitor)
{
    const struct pair *pair = pair_of(visitor);
    const int64_t end = storm_end(pair, visitor->site);
    const bool local = visitor_is_local(visitor);
    struct rpc_client *rpc = end >= 0 ? caller_coordinator(&visitor->caller) : NULL;
    const bool writes = visitor->site == pair->source && pair->writing;

    if (rpc == NULL) {
        return;
    }
    if (local && (visitor->site == 0 || !visitor->visitors->local)) {
        visitor_commit(visitor, rpc, visitor->site == 1 ? 0 : end);
    } else if (!local && writes && visitor->last_ns > 0 && end >= visitor->shown) {
        visitor_commit(visitor, rpc, end);
    } else {
        visitor_fetch_offset(visitor, rpc);
    }
}

/* --- the whole --- */

static void visitor_act(void *context)
{
    struct visitor *visitor = context;
    const struct pair *pair = pair_of(visitor);
    const bool at_source = visitor->site == pair->source;
    const bool local = pair->leg == 0 && pair->linked && pair->writing && caller_chance(&visitor->caller, 6);
    const int32_t choice = caller_draw(&visitor->caller, 1, 6);

    visitor->era = visitor->visitors->era;
    if ((visitor->visitors->forgotten == (int)visitor->site && choice <= 2) ||
        (!at_source && pair->linked && pair->writing && choice == 1)) {
        visitor_write(visitor, NOTES_TOPIC);
    } else if (at_source && pair->writing && choice <= 3) {
        visitor_write_somewhere(visitor);
    } else if (!at_source && pair->linked && choice == 2) {
        visitor_read(visitor);
    } else if (choice >= 4 && (at_source || pair->linked)) {
        /* It stays with a group until it has found the coordinator. */
        if ((visitor->caller.found && local) != visitor_is_local(visitor) &&
            (visitor->caller.call.key != API_FIND_COORDINATOR || !pair->linked)) {
            caller_set_group(&visitor->caller, visitor_is_local(visitor) ? COPIED_GROUP : LOCAL_GROUP);
        }
        visitor_use_group(visitor);
    }
}

void visitors_init(struct visitors *visitors, struct pair *pair)
{
    *visitors = (struct visitors){.pair = pair, .forgotten = -1, .sent = -1};
    for (unsigned i = 0; i < SITES; i++) {
        struct visitor *visitor = &visitors->sites[i];

        *visitor = (struct visitor){.visitors = visitors, .site = i, .shown = -1};
        caller_add(&visitor->caller, "visitor", i,
                   &(struct caller_options){
                       .scene = &pair->sites[i], .pace_most_ns = PACE_MOST_NS, .act = visitor_act, .context = visitor});
        caller_set_group(&visitor->caller, COPIED_GROUP);
    }
}

void visitors_start(struct visitors *visitors)
{
    for (unsigned i = 0; i < SITES; i++) {
        sim_process_start(visitors->sites[i].caller.process);
    }
}

void visitors_cross(struct visitors *visitors, bool planned)
{
    struct visitor *now = &visitors->sites[visitors->pair->source];
    struct visitor *before = &visitors->sites[pair_mirror(visitors->pair)];

    if (planned && before->shown > now->shown) {
        now->shown = before->shown;
    }
    before->shown = -1;
    now->last_ns = 0;
    visitors->era++;
}

bool visitors_have_crossed(void *context)
{
    const struct visitors *visitors = context;
    const struct visitor *before = &visitors->sites[pair_mirror(visitors->pair)];

    return !before->caller.pending || before->era == visitors->era || !sim_process_running(before->caller.process);
}

bool visitors_agree(const struct visitors *visitors, uint64_t since_ns)
{
    const struct visitor *sites = visitors->sites;
    /* A failover can precede the first copy of the offset. A link never deletes one, and reports group_only_here. */
    const bool only_here = visitors->pair->leg > 0 && sites[visitors->pair->source].last < 0;

    return sites[0].last_ns > since_ns && sites[1].last_ns > since_ns && (only_here || sites[0].last == sites[1].last);
}
