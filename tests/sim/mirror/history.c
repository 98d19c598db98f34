/* See history.h. The records are a set of digests, so it has both branches of a log that was truncated. */
#include "tests/sim/mirror/history.h"

#include "common/base/assert.h"
#include "common/base/hash.h"
#include "common/mirror/mirror.h"
#include "storage-node/node/node_private.h"
#include "storage-node/replica/remote_log.h"
#include "tests/sim/checkers/stored_log.h"
#include "tests/sim/clients/keyed.h"
#include "tests/sim/damage/damage.h"
#include "tests/sim/situations.h"
#include "tests/sim/transactions/transfers.h"
#include "tests/sim/world/process.h"

#include <inttypes.h>

#define LOGS_MAX 128
#define DIGESTS_MAX (1U << 18)

WORKLOAD_SITUATIONS("mirror", "met: mirroring, transactions", "met: mirroring, compaction",
                    "met: mirroring, retention", "met: mirroring, moves", "mirror: source's start overtakes the copy",
                    "mirror: open transaction aborted at a failover", "mirror: begun at a time");

/* How far the log of one node's replica has been read, since it last became the leader. */
struct reading {
    uint32_t incarnation;
    int32_t leader_epoch;
    int64_t start;
    int64_t end;
};

struct history_log {
    struct uuid topic_id;
    int32_t partition;
    struct history_bounds bounds;
    int32_t end_epoch; /* of the record before bounds.end; -1: unknown */
    int32_t own_epoch; /* of the last cut-over to this topic; 0: there was none */
    int32_t newest_epoch;
    int64_t newest_inherited; /* by the leader of that epoch */
    struct reading readings[CLUSTER_NODES_MAX];
};

struct history {
    struct pair *pair;
    void (*watcher)(void *context, const struct sim_process *process);
    void *watcher_context;
    struct history_log logs[LOGS_MAX];
    size_t log_count;
    uint64_t digests[DIGESTS_MAX]; /* open addressing; 0: free */
    size_t digest_count;
    uint64_t copied_count;
};

/* One look at a leader. */
struct visit {
    struct history *history;
    const struct sim_process *node;
    const struct partition *leader;
    struct history_log *log;
    struct mirror_topic mirror;
    bool compacted;
    bool damaged; /* this replica's files may lack records, which it must not serve as a gap */
    int64_t next; /* the offset after the last batch */
};

static struct history_log *history_log(struct history *history, struct uuid topic_id, int32_t partition)
{
    for (size_t i = 0; i < history->log_count; i++) {
        if (history->logs[i].partition == partition && uuid_equal(history->logs[i].topic_id, topic_id)) {
            return &history->logs[i];
        }
    }
    ASSERT(history->log_count < LOGS_MAX);
    history->logs[history->log_count] = (struct history_log){.topic_id = topic_id, .partition = partition};
    return &history->logs[history->log_count++];
}

/* Leaves out the batch's checksum, which compaction changes. */
static uint64_t record_digest(struct uuid topic_id, int32_t partition, const struct batch_header *header,
                              const struct record *record)
{
    const uint64_t parts[] = {hash_bytes(&topic_id, sizeof(topic_id)),
                              (uint64_t)partition,
                              (uint64_t)record->offset,
                              (uint64_t)record->timestamp,
                              hash_bytes(record->key.data, record->key.size),
                              record->value.data != NULL ? hash_bytes(record->value.data, record->value.size) : 1,
                              hash_bytes(record->headers.data, record->headers.size),
                              (uint64_t)header->partition_leader_epoch,
                              (uint64_t)header->producer_id,
                              (uint64_t)header->producer_epoch,
                              (uint64_t)header->base_sequence,
                              header->control ? 2U : header->transactional};

    return hash_bytes(parts, sizeof(parts)) | 1;
}

/* The index of the digest, or of the free slot for it. */
static size_t digest_slot(const struct history *history, uint64_t digest)
{
    size_t slot = (size_t)(digest >> 1) % DIGESTS_MAX;

    while (history->digests[slot] != 0 && history->digests[slot] != digest) {
        slot = (slot + 1) % DIGESTS_MAX;
    }
    return slot;
}

bool history_has(const struct history *history, struct uuid topic_id, int32_t partition,
                 const struct batch_header *header, const struct record *record)
{
    return history->digests[digest_slot(history, record_digest(topic_id, partition, header, record))] != 0;
}

/* False if it was known. */
static bool history_add(struct history *history, uint64_t digest)
{
    uint64_t *slot = &history->digests[digest_slot(history, digest)];

    if (*slot != 0) {
        return false;
    }
    history->digest_count++;
    ASSERT(history->digest_count < DIGESTS_MAX);
    *slot = digest;
    return true;
}

static void visit_fail(const struct visit *visit, const char *what, int64_t offset)
{
    sim_fail(visit->history->pair->world, "%s-%d on %s: %s, at offset %" PRId64, visit->leader->topic->name,
             visit->leader->index, sim_process_name(visit->node), what, offset);
}

/* The header that a record is known by. The epochs of a log never fall, so records that an unclean election has lost
 * get a higher one when a reversal copies them back. */
static struct batch_header visit_identity(const struct visit *visit, struct batch_header header)
{
    if (strcmp(visit->leader->topic->name, UNCLEAN_TOPIC) == 0) {
        header.partition_leader_epoch = 0;
    }
    return header;
}

/* Whether the source's leader has that offset only in its store. */
static bool source_has_evicted(const struct visit *visit, int64_t offset)
{
    const struct pair *pair = visit->history->pair;
    const struct partition *source =
        pair->plan.tiered ? pair_leader(pair, pair->source, visit->leader->topic->name, visit->leader->index) : NULL;

    return source != NULL && offset >= partition_start_offset(source) &&
           offset < partition_log_start_offset(source->log);
}

/* A takeover can extend the copied records of a promoted topic after a reversal has cut the other log (decision 73).
 * They are then copied back in the epoch of the cut, and are also known by this header. */
static struct batch_header raised_to(struct batch_header header, int32_t epoch)
{
    header.partition_leader_epoch = -epoch; /* apart from the records that were written in that epoch */
    return header;
}

static void visit_copied(const struct visit *visit, const struct batch_header *header, const struct record *record)
{
    struct sim_world *world = visit->history->pair->world;
    const struct batch_header identity = visit_identity(visit, *header);
    const struct batch_header raised = raised_to(*header, header->partition_leader_epoch);

    if (header->partition_leader_epoch == visit->mirror.cut_epoch &&
        history_has(visit->history, visit->mirror.source_id, visit->leader->index, &raised, record)) {
        visit->log->bounds.raised = true;
    } else if (!history_has(visit->history, visit->mirror.source_id, visit->leader->index, &identity, record)) {
        visit_fail(visit, "M1: the mirror has committed a record that the source has not", record->offset);
    } else if (header->partition_leader_epoch > visit->leader->role.leader_epoch) {
        visit_fail(visit, "M4: the mirror's leader epoch is below that of a copied batch", record->offset);
    }
    if (header->transactional) {
        sim_reached(world, "met: mirroring, transactions");
    }
    if (source_has_evicted(visit, record->offset)) {
        sim_reached(world, "met: mirroring, tiering");
    }
    if (visit->leader->role.adding_count > 0) {
        sim_reached(world, "met: mirroring, moves");
    }
    visit->history->copied_count++;
}

static void visit_records(const struct visit *visit, const struct batch_header *header,
                          struct record_iterator *records, bool copied)
{
    const struct batch_header identity = visit_identity(visit, *header);
    const int32_t own_epoch = visit->leader->role.mirror.first_own_epoch;
    const struct batch_header raised = raised_to(*header, own_epoch);
    struct history_log *log = visit->log;
    struct record record;

    while (record_next(records, &record) == STATUS_OK) {
        if (header->partition_leader_epoch < own_epoch) {
            (void)history_add(visit->history, record_digest(log->topic_id, log->partition, &raised, &record));
        }
        if (!history_add(visit->history, record_digest(log->topic_id, log->partition, &identity, &record))) {
            continue;
        }
        /* A reversed topic may commit its last own records before it cuts them, and so may a promoted one that a
         * restore has made a mirror again. */
        if (copied && header->partition_leader_epoch >= visit->mirror.cut_epoch &&
            !visit->history->pair->restored_late) {
            visit_copied(visit, header, &record);
        } else if (!copied && header->control && record.offset > 0 && record.offset == log->bounds.copied_end) {
            sim_reached(visit->history->pair->world, "mirror: open transaction aborted at a failover");
        }
    }
}

/* Whether the mirror had deleted the records before `end`, and the operator has since accepted their loss. */
static bool gap_is_accepted(const struct visit *visit, int64_t end)
{
    const struct remote_log *remote = partition_remote(visit->leader);

    return remote != NULL && remote->pointer.lost_start <= visit->next && end <= remote->pointer.lost_end &&
           end <= visit->log->bounds.start;
}

static void visit_batch(void *context, const struct batch_header *header, struct record_iterator *records)
{
    struct visit *visit = context;
    struct history_bounds *bounds = &visit->log->bounds;
    const bool copied =
        mirror_is_read_only(visit->mirror.state) || header->partition_leader_epoch < visit->mirror.own_epoch;
    /* A reversal discards the uploaded records before the local ones. */
    const bool discarded =
        partition_has_doomed_tail(visit->leader) && visit->next >= visit->leader->role.mirror.cut_offset;

    if (copied && header->base_offset > visit->next && !visit->compacted && !visit->damaged && !discarded &&
        !gap_is_accepted(visit, header->base_offset)) {
        visit_fail(visit, "M2: the mirror lacks a record", visit->next);
    } else if (copied && header->base_offset > visit->next && visit->next >= bounds->copied_end) {
        sim_reached(visit->history->pair->world, "met: mirroring, compaction");
    }
    visit->next = batch_last_offset(header) + 1;
    if (copied && visit->next > bounds->copied_end) {
        bounds->copied_end = visit->next;
    }
    /* Any leader may write a no-op marker to end a gap. */
    if (!header->control || batch_has_producer(header)) {
        visit_records(visit, header, records, copied);
    }
}

/* A reversed topic has had its own retention, and is exempt from M3. */
static void visit_start(const struct visit *visit, int64_t start)
{
    struct history_log *log = visit->log;

    if (start <= log->bounds.start) {
        return;
    }
    if (mirror_is_read_only(visit->mirror.state) && visit->mirror.cut_epoch < 0 && log->own_epoch == 0) {
        const bool dated = strcmp(visit->leader->topic->name, DATED_TOPIC) == 0 && log->partition == 0;

        if (dated && start == visit->history->pair->dated_offset) {
            sim_reached(visit->history->pair->world, "mirror: begun at a time");
        } else if (start > history_bounds(visit->history, visit->mirror.source_id, log->partition).start) {
            visit_fail(visit, "M3: the mirror's log starts after the source's", start);
        }
        sim_reached(visit->history->pair->world, start > log->bounds.end ? "mirror: source's start overtakes the copy"
                                                                         : "met: mirroring, retention");
    }
    log->bounds.start = start;
}

/* The log end offset at the election. The leader may have appended parked batches in the same turn. */
static int64_t inherited_end(const struct partition *leader)
{
    int64_t end = -1;
    int32_t epoch;

    if (!leader->role.mirror.active) {
        partition_log_epoch_end(leader->log, leader->role.leader_epoch - 1, &epoch, &end);
    }
    return end >= 0 ? end : partition_log_end_offset(leader->log);
}

/* After an unclean election, the leader's uncommitted tail may be as long as the committed records that it lacks. */
static bool lacks_committed(const struct history_log *log, const struct partition *leader)
{
    const int32_t epoch = log->bounds.end > 0 ? partition_log_epoch_of(leader->log, log->bounds.end - 1) : -1;

    return inherited_end(leader) < log->bounds.end || (epoch >= 0 && log->end_epoch >= 0 && epoch != log->end_epoch);
}

static void history_visit(struct history *history, const struct scene *site, unsigned node, const struct image *image,
                          const struct partition *leader)
{
    const char *name = leader->topic->name;
    const int64_t start = partition_start_offset(leader);
    const uint32_t incarnation = cluster_node(site->cluster, node)->incarnation;
    struct history_log *log = history_log(history, leader->topic->id, leader->index);
    struct reading *reading = &log->readings[node];
    struct visit visit;

    if (reading->incarnation != incarnation || reading->leader_epoch != leader->role.leader_epoch) {
        *reading = (struct reading){.incarnation = incarnation, .leader_epoch = leader->role.leader_epoch, .end = -1};
        log->bounds.truncated |= lacks_committed(log, leader);
    }
    if (leader->role.leader_epoch > log->newest_epoch) {
        log->newest_epoch = leader->role.leader_epoch;
        log->newest_inherited = inherited_end(leader);
    }
    /* A leader that is alone in its ISR commits on until it learns of an unclean election. */
    log->bounds.truncated |=
        leader->role.leader_epoch < log->newest_epoch && leader->high_watermark > log->newest_inherited;
    if (start == reading->start && leader->high_watermark == reading->end) {
        return;
    }
    visit = (struct visit){.history = history,
                           .node = cluster_node(site->cluster, node),
                           .leader = leader,
                           .log = log,
                           .compacted = strcmp(name, KEYED_TOPIC) == 0 ||
                                        (history->pair->plan.compaction && strcmp(name, TRANSFERS_TOPIC) == 0),
                           .damaged = damage_has_removed(site->damage, node, leader->topic->id, leader->index),
                           .next = start > reading->end ? start : reading->end};
    (void)mirror_topic_find(image, string_of(name), &visit.mirror);
    if (visit.mirror.state != MIRROR_NONE && !uuid_equal(visit.mirror.id, leader->topic->id)) {
        return; /* the replica's topic is deleted, and another has its name */
    }
    visit_start(&visit, start);
    stored_range_walk(site->cluster, CLUSTER_NODE_ID_FIRST + (int32_t)node, leader, visit.next, leader->high_watermark,
                      visit_batch, &visit);
    reading->start = start;
    reading->end = leader->high_watermark;
    /* A reversal may have cut the log since the last cut-over. The role tells of that before the shard's image does. */
    if (leader->role.mirror.first_own_epoch > log->own_epoch) {
        log->bounds.end = 0;
        log->own_epoch = leader->role.mirror.first_own_epoch;
    }
    if (reading->end > log->bounds.end && leader->role.leader_epoch >= log->own_epoch) {
        log->bounds.end = reading->end;
        log->end_epoch = partition_log_epoch_of(leader->log, reading->end - 1);
    }
}

static void history_observe_node(struct history *history, const struct scene *site, unsigned index)
{
    const struct node *node = cluster_node_running(site->cluster, index);

    for (uint32_t i = 0; node != NULL && node->state != NODE_STOPPED && i < node->service.shard_count; i++) {
        const struct shard *shard = &node->service.shards[i];

        LIST_EACH(link, &shard->replicas.all) {
            const struct partition *replica = LIST_ENTRY(link, struct partition, set_link);

            if (replica->role.leader && replica->state == PARTITION_ONLINE && replica->log != NULL &&
                replica->topic->name[0] != '_') {
                history_visit(history, site, index, shard->image, replica);
            }
        }
    }
}

static void history_observe(void *context, const struct sim_process *process)
{
    struct history *history = context;

    for (unsigned i = 0; i < SITES; i++) {
        const struct scene *site = &history->pair->sites[i];
        const unsigned node = process->index - cluster_node(site->cluster, 0)->index;

        if (node < site->shape.nodes) {
            history_observe_node(history, site, node);
        }
    }
    if (history->watcher != NULL) {
        history->watcher(history->watcher_context, process);
    }
}

struct history *history_create(struct pair *pair)
{
    struct history *history = sim_alloc(sizeof(*history));

    history->pair = pair;
    sim_observer_set(pair->world, history_observe, history);
    return history;
}

void history_destroy(struct history *history)
{
    sim_free(history);
}

void history_watch(struct history *history, void (*watcher)(void *context, const struct sim_process *process),
                   void *context)
{
    history->watcher = watcher;
    history->watcher_context = context;
}

struct history_bounds history_bounds(struct history *history, struct uuid topic_id, int32_t partition)
{
    return history_log(history, topic_id, partition)->bounds;
}

uint64_t history_copied_count(const struct history *history)
{
    return history->copied_count;
}
