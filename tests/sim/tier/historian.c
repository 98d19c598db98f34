/* See historian.h. Requests to the leader name the newest leader epoch, so that no deposed one responds. */
#include "tests/sim/tier/historian.h"

#include "common/base/integers.h"
#include "common/metadata/restore.h"
#include "common/tier/tier.h"
#include "common/wire/error.h"
#include "storage-node/replica/remote_log.h"
#include "tests/sim/checkers/excuses.h"
#include "tests/sim/checkers/peek.h"
#include "tests/sim/situations.h"
#include "wire/fetch.h"
#include "wire/list_offsets.h"

#include <inttypes.h>

#define PACE_NS (250 * NS_PER_MS)
#define FETCH_VERSION 17
#define LIST_VERSION 11
#define FETCH_BYTES_MOST 20000
#define SWEEP_BYTES 1000000
#define WAIT_MOST_MS 600

enum { LIST_START = -2, LIST_LOCAL_START = -4, LIST_LAST_TIERED = -5, LIST_FIRST_PENDING = -6 };

WORKLOAD_SITUATIONS("tier", "tier: records read from the store", "tier: aborted transactions read from the store",
                    "tier: storage error for a reader", "tier: time found in the store",
                    "tier: store read with stale metadata", "tier: time found with stale metadata",
                    "tier: offset neither local nor in stale metadata");

static const struct archive_log *historian_log(const struct historian *historian)
{
    return &historian->archive->logs[historian->log_index];
}

static void historian_fail(const struct historian *historian, const char *what, int64_t found)
{
    const struct archive_log *log = historian_log(historian);

    sim_fail(historian->archive->world,
             "%s-%d, uploaded from %" PRId64 " to %" PRId64 ", asked for offset %" PRId64 " or time %" PRId64
             ": %s (%" PRId64 ")",
             log->topic, log->partition, log->start, log->end, historian->offset, historian->timestamp, what, found);
}

/* --- records --- */

static void historian_take_batches(struct historian *historian, struct bytes records)
{
    const struct archive_log *log = historian_log(historian);
    struct batch_header header;
    size_t at = archive_seek(log, historian->offset);
    struct bytes batch;

    for (; at < log->batch_count && batch_next(&records, &batch) == STATUS_OK; at++) {
        const struct received_records received = {
            .topic_id = log->topic_id, .partition = log->partition, .offset = historian->offset, .batches = batch};

        if (ledger_excuses(historian->archive->ledger, &received)) {
            return;
        }
        if (!bytes_equal(batch, log->batches[at].bytes)) {
            historian_fail(historian, "H1: another batch is returned",
                           batch_header_read(batch, &header) == STATUS_OK ? header.base_offset : -1);
            return;
        }
        historian->offset = batch_last_offset(&log->batches[at].header) + 1;
        if (historian->remote) {
            sim_reached(historian->archive->world, historian->stale ? "tier: store read with stale metadata"
                                                                    : "tier: records read from the store");
        }
    }
}

static void historian_take(struct historian *historian, const struct fetch_response_responses_partitions *answer)
{
    const struct archive_log *log = historian_log(historian);

    if (answer->error_code == ERROR_NONE) {
        historian_take_batches(historian, bytes_of(answer->records.data, answer->records.size));
        if (historian->remote && answer->aborted_transactions_count > 0) {
            sim_reached(historian->archive->world, "tier: aborted transactions read from the store");
        }
        return;
    }
    if (answer->error_code == ERROR_OFFSET_OUT_OF_RANGE && !log->trims && historian->offset >= log->start) {
        historian_fail(historian, "H2: it is out of range", answer->log_start_offset);
    } else if (answer->error_code == ERROR_KAFKA_STORAGE_ERROR && historian->remote) {
        sim_reached(historian->archive->world, "tier: storage error for a reader");
    }
    sim_say(historian->archive->world, "fetch of %s-%d at %" PRId64 ": %s", log->topic, log->partition,
            historian->offset, kafka_error_name(answer->error_code));
}

static void records_done(void *context, const void *response)
{
    const struct fetch_response *fetched = response;
    struct historian *historian = context;
    const int64_t before = historian->offset;

    if (fetched != NULL && fetched->responses_count == 1 && fetched->responses[0].partitions_count == 1 &&
        historian_log(historian)->live) {
        historian_take(historian, &fetched->responses[0].partitions[0]);
    }
    if (historian->sweeping && historian->offset > before) {
        historian->sweep_fetches++;
        env_timer_start(historian->caller.agent.env, &historian->caller.timer, 0);
    }
}

static void historian_fetch(struct historian *historian, struct rpc_client *rpc, int32_t leader_epoch)
{
    const struct archive_log *log = historian_log(historian);
    struct fetch_request_topics_partitions partition;
    struct fetch_request_topics topic = {.topic_id = log->topic_id, .partitions = &partition, .partitions_count = 1};
    struct fetch_request request;

    fetch_request_topics_partitions_init(&partition);
    partition.partition = log->partition;
    partition.current_leader_epoch = leader_epoch;
    partition.fetch_offset = historian->offset;
    partition.partition_max_bytes =
        historian->sweeping ? SWEEP_BYTES : caller_draw(&historian->caller, 1, FETCH_BYTES_MOST);
    fetch_request_init(&request);
    request.max_wait_ms = caller_draw(&historian->caller, 0, 1) * caller_draw(&historian->caller, 0, WAIT_MOST_MS);
    request.min_bytes = 1;
    request.max_bytes = SWEEP_BYTES;
    request.isolation_level = (int8_t)caller_draw(&historian->caller, 0, 1);
    request.rack_id = STRING("nowhere"); /* followers serve it, and leaders do not redirect it */
    request.session_epoch = -1;
    request.topics = &topic;
    request.topics_count = 1;
    caller_send(&historian->caller, rpc, API_FETCH, FETCH_VERSION, &request, records_done);
}

/* --- offsets --- */

static bool historian_accepts(const struct historian *historian, int64_t offset)
{
    const struct archive_log *log = historian_log(historian);
    size_t at = archive_seek(log, log->start);

    switch (historian->timestamp) {
    case LIST_START:
        return offset <= log->start;
    case LIST_LOCAL_START:
    case LIST_FIRST_PENDING:
        return offset <= log->end;
    case LIST_LAST_TIERED:
        return offset < log->end;
    default:
        while (log->batches[at].header.max_timestamp < historian->timestamp) {
            at++;
        }
        if (historian->remote) {
            sim_reached(historian->archive->world,
                        historian->stale ? "tier: time found with stale metadata" : "tier: time found in the store");
        }
        return offset >= log->batches[at].header.base_offset && offset <= batch_last_offset(&log->batches[at].header);
    }
}

static void offsets_done(void *context, const void *response)
{
    const struct list_offsets_response *listed = response;
    const struct historian *historian = context;

    if (listed != NULL && listed->topics[0].partitions[0].error_code == ERROR_NONE && historian_log(historian)->live &&
        !historian_accepts(historian, listed->topics[0].partitions[0].offset)) {
        historian_fail(historian, "H3: ListOffsets returns a wrong offset", listed->topics[0].partitions[0].offset);
    }
}

static void historian_list(struct historian *historian, struct rpc_client *rpc, int32_t leader_epoch)
{
    const struct archive_log *log = historian_log(historian);
    const int64_t time = log->batches[archive_seek(log, historian->offset)].header.max_timestamp;
    const int64_t asks[] = {LIST_START, LIST_LOCAL_START, LIST_LAST_TIERED, LIST_FIRST_PENDING, time, time, time};
    struct list_offsets_request_topics_partitions partition = {
        .partition_index = log->partition,
        .current_leader_epoch = leader_epoch,
        .timestamp = asks[caller_draw(&historian->caller, 0, ARRAY_COUNT(asks) - 1)]};
    struct list_offsets_request_topics topic = {
        .name = string_of(log->topic), .partitions = &partition, .partitions_count = 1};
    const struct list_offsets_request request = {
        .replica_id = -1, .topics = &topic, .topics_count = 1, .timeout_ms = AGENT_TIMEOUT_MS / 2};

    historian->timestamp = partition.timestamp;
    caller_send(&historian->caller, rpc, API_LIST_OFFSETS, LIST_VERSION, &request, offsets_done);
}

/* --- the whole --- */

static bool historian_has_more(const struct historian *historian, const struct image *image)
{
    const struct archive_log *log = historian_log(historian);
    const struct topic_image *topic = image_topic_by_id(image, log->topic_id);

    return log->live && topic != NULL && log->partition < topic_image_partition_count(topic) &&
           tier_is_enabled(image, topic_image_name(topic)) &&
           archive_seek(log, int64_max(historian->offset, log->start)) < log->batch_count;
}

/* False: there is nothing to read now. */
static bool historian_choose(struct historian *historian, const struct image *image)
{
    const size_t count = historian->archive->log_count;
    const struct archive_log *log;

    if (historian->sweeping) {
        while (historian->log_index < count && !historian_has_more(historian, image)) {
            historian->log_index++;
            historian->offset = -1;
        }
        historian->sweeping = historian->log_index < count;
        return historian->sweeping;
    }
    if (historian->resting || count == 0) {
        return false;
    }
    if (caller_chance(&historian->caller, 2) || !historian_has_more(historian, image)) {
        historian->log_index = (size_t)caller_draw(&historian->caller, 1, (int32_t)count) - 1;
        log = historian_log(historian);
        historian->offset = caller_draw(&historian->caller, (int32_t)log->start, (int32_t)log->end);
    }
    return historian_has_more(historian, image);
}

/* The replica to ask in the leader's place, or NULL. Half of the requests are for its last deleted records. */
static const struct partition *historian_choose_stale(struct historian *historian)
{
    const struct archive_log *log = historian_log(historian);

    /* An unclean election takes back what a deposed leader still shows. */
    if (historian->stale_node == 0 || log->lossy) {
        return NULL;
    }
    const struct partition *replica =
        peek_replica(historian->archive->cluster, historian->stale_node, log->topic_id, log->partition);

    if (replica == NULL || historian->offset >= replica->high_watermark) {
        return NULL;
    }
    const struct remote_log *remote = partition_remote(replica);
    const int64_t known_end = remote != NULL ? remote->pointer.end_offset : 0;
    const int64_t local_start = partition_log_start_offset(replica->log);

    if (local_start > log->start && archive_seek(log, local_start - 1) < log->batch_count &&
        caller_chance(&historian->caller, 2)) {
        historian->offset = local_start - 1;
    }
    historian->stale = known_end < log->end;
    if (historian->offset >= known_end && historian->offset < local_start) {
        sim_reached(historian->archive->world, "tier: offset neither local nor in stale metadata");
    }
    return replica;
}

static void historian_act(void *context)
{
    struct historian *historian = context;
    const struct scene *scene = historian->caller.options.scene;
    const struct image *image = peek_image(scene->cluster);
    const struct archive_log *log;
    const struct partition *leader;
    struct partition_image row;
    struct rpc_client *rpc;

    if (image == NULL || scene->ledger.rot || !historian_choose(historian, image)) {
        return;
    }
    log = historian_log(historian);
    if (!peek_row(scene->cluster, log->topic_id, log->partition, &row) || row.leader < 0) {
        return;
    }
    leader = peek_replica(scene->cluster, row.leader, log->topic_id, log->partition);
    historian->offset = int64_max(historian->offset, log->start);
    if (historian->sweeping && log->trims && leader != NULL) {
        historian->offset = int64_max(historian->offset, partition_start_offset(leader));
    }
    /* A backup may bring back a throttle that keeps the ISR small, where the high watermark stands still. */
    if (historian->sweeping && leader != NULL && historian->offset == leader->high_watermark &&
        image_restored_offset(image) >= 0 && row.isr_count < row.replica_count &&
        partition_log_end_offset(leader->log) >= log->end) {
        historian->offset = log->end;
        return;
    }
    historian->stale = false;
    const struct partition *stale = historian_choose_stale(historian);

    if (stale != NULL) {
        leader = stale;
        row.leader = historian->stale_node;
        row.leader_epoch = -1;
    }
    historian->remote = leader != NULL && historian->offset < partition_log_start_offset(leader->log);
    historian->timestamp = -1;
    rpc = agent_reach(&historian->caller.agent, string_of(scene->hosts[row.leader - CLUSTER_NODE_ID_FIRST]),
                      CLUSTER_NODE_PORT);
    if (rpc != NULL && !historian->sweeping && !log->trims && !log->lossy && caller_chance(&historian->caller, 3)) {
        historian_list(historian, rpc, row.leader_epoch);
    } else if (rpc != NULL) {
        historian_fetch(historian, rpc, row.leader_epoch);
    }
}

void historian_add(struct historian *historian, struct scene *scene, const struct archive *archive)
{
    const struct caller_options options = {
        .scene = scene, .pace_most_ns = PACE_NS, .act = historian_act, .context = historian};

    caller_add(&historian->caller, "historian", 1, &options);
    historian->archive = archive;
}

static bool historian_is_idle(void *context)
{
    const struct historian *historian = context;

    return !historian->sweeping && !historian->caller.pending;
}

/* A fetch may return a single chunk, so each one that advances adds a round trip of the layout to the bound. */
static bool historian_await_sweep(struct historian *historian, struct sim_world *world)
{
    const uint64_t round_ns = (sim_bound_ns(world, NS_PER_SECOND) - NS_PER_SECOND) / SIM_ROUNDS_PER_SECOND;
    uint64_t left_ns = sim_bound_ns(world, SCENE_PATIENCE_NS);

    while (left_ns > 0) {
        historian->sweep_fetches = 0;
        if (sim_run_until(world, historian_is_idle, historian, left_ns)) {
            return true;
        }
        left_ns = historian->sweep_fetches * round_ns;
    }
    return false;
}

bool historian_sweep(struct historian *historian)
{
    struct scene *scene = historian->caller.options.scene;

    historian->resting = true;
    if (!scene_wait(scene, historian_is_idle, historian, "the historian's last request ends")) {
        return false;
    }
    historian->sweeping = true;
    historian->log_index = 0;
    historian->offset = -1;
    if (!historian_await_sweep(historian, scene->world)) {
        const struct archive_log *log = historian_log(historian);

        historian_fail(historian, "H4: it cannot be read; the high watermark is",
                       peek_high_watermark(scene->cluster, log->topic_id, log->partition));
    }
    return sim_failure(scene->world) == NULL;
}
