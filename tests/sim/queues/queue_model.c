/* See queue_model.h. */
#include "tests/sim/queues/queue_model.h"

#include "common/base/assert.h"
#include "common/base/endian.h"
#include "common/base/integers.h"
#include "storage-node/server/share/window/share_window.h"
#include "tests/sim/checkers/peek.h"
#include "tests/sim/queues/queue_meetings.h"
#include "tests/sim/situations.h"
#include "tests/sim/world/process.h"

#include <inttypes.h>

/* A node's monotonic clock gains up to 2 %. */
#define LOCK_SURE_PERCENT 95
/* The jitter is 20 %. */
#define BACKOFF_SURE_PERCENT 75

SITUATIONS("queue: scheduled record delivered", "queue: delivered after a back-off", "queue: last attempt",
           "queue: delivered again by another leader", "queue: delivered again after its lock expired",
           "queue: transactional record delivered", "queue: next record of a key delivered",
           "queue: delivered after a reset", "queue: lock renewed",
           "queue: scheduled record delivered below a seek", "queue: key waits for an overdue record",
           "queue: more records overdue than a search returns", "queue: expired lock uses up no attempt",
           "queue: late accept", "queue: late accept of a record that was delivered again");

static const struct sim_process *node_process(const struct queue *queue, int32_t node)
{
    return cluster_node(queue->scene->cluster, (unsigned)(node - CLUSTER_NODE_ID_FIRST));
}

static uint64_t now_ns(const struct queue *queue)
{
    return sim_now_ns(queue->scene->world);
}

static uint64_t jump_count(const struct queue *queue)
{
    return nemesis_counts(queue->scene->nemesis)[NEMESIS_JUMP] + queue->own_jumps;
}

int32_t queue_leader(const struct queue *queue, int32_t partition)
{
    struct partition_image row;

    return peek_row(queue->scene->cluster, queue->topic_id, partition, &row) ? row.leader : -1;
}

int64_t queue_reign(const struct queue *queue, int32_t node, int32_t partition)
{
    const struct partition *replica = peek_replica(queue->scene->cluster, node, queue->topic_id, partition);

    return replica != NULL && replica->role.leader ? replica->role.leader_epoch : -1;
}

const char *queue_host(const struct queue *queue, int32_t node)
{
    return sim_process_name(node_process(queue, node));
}

int64_t queue_wall_ms(const struct queue *queue, int32_t node)
{
    return clock_wall_ms(&node_process(queue, node)->clock, now_ns(queue));
}

int64_t queue_peak_ms(const struct queue *queue)
{
    int64_t peak_ms = 0;

    for (unsigned i = 0; i < cluster_node_count(queue->scene->cluster); i++) {
        const int64_t own_ms = clock_peak_wall_ms(&cluster_node(queue->scene->cluster, i)->clock, now_ns(queue));

        peak_ms = own_ms > peak_ms ? own_ms : peak_ms;
    }
    return peak_ms;
}

int64_t queue_calm_metadata(const struct queue *queue)
{
    const struct image *image = queue->calm ? peek_image(queue->scene->cluster) : NULL;

    return image != NULL ? image_offset(image) : -1;
}

/* --- records --- */

int queue_add(struct queue *queue, const struct queue_record *record)
{
    struct queue_record *added = &queue->records[queue->record_count];

    ASSERT(queue->record_count < QUEUE_RECORDS_MAX);
    *added = *record;
    added->offset = -1;
    added->sent_ms = INT64_MAX;
    added->sent_jumps = jump_count(queue);
    for (unsigned i = 0; i < cluster_node_count(queue->scene->cluster); i++) {
        added->sent_ms = int64_min(added->sent_ms, queue_wall_ms(queue, CLUSTER_NODE_ID_FIRST + (int32_t)i));
    }
    for (int i = 0; i < QUEUE_GROUPS; i++) {
        added->unseen_before[i] = queue->groups[i].unseen[record->partition];
    }
    return queue->record_count++;
}

void queue_place(struct queue *queue, int number, int64_t offset)
{
    struct queue_record *record = &queue->records[number];

    if (record->offset >= 0 && record->offset != offset && !queue->scene->ledger.rot) {
        sim_fail(queue->scene->world, "record %d of the queue is at offset %" PRId64 " and at %" PRId64, number,
                 record->offset, offset);
    }
    record->offset = offset;
}

int queue_identify(struct queue *queue, int32_t partition, const struct record *record)
{
    const int32_t number = record->value.size >= sizeof(number) ? load_i32(record->value.data) : -1;

    if (number < 0 || number >= queue->record_count || queue->records[number].partition != partition) {
        sim_fail(queue->scene->world, QUEUE_TOPIC "-%d has a record at offset %" PRId64 " that was not sent to it",
                 partition, record->offset);
        return -1;
    }
    queue_place(queue, number, record->offset);
    return number;
}

/* Whether compaction or retention by size may have taken the record. A record without a known offset may be anywhere
 * in the log. Retention leaves at least retention.bytes after the segments that it deletes. */
static bool may_be_cleaned(const struct queue *queue, const struct queue_record *record)
{
    int64_t bytes_after = 0;

    if (queue->compacted && record->transactional && !record->committed) {
        return true;
    }
    for (int i = 0; (queue->compacted || queue->retention_bytes >= 0) && i < queue->record_count; i++) {
        const struct queue_record *other = &queue->records[i];

        if (other->partition != record->partition || (other->offset >= 0 && other->offset <= record->offset)) {
            continue;
        }
        if (queue->compacted && other->key == record->key) {
            return true;
        }
        bytes_after += other->size;
    }
    return queue->retention_bytes >= 0 && bytes_after + QUEUE_MARKERS_BYTES >= queue->retention_bytes;
}

bool queue_tracks(const struct queue *queue, const struct queue_group *group, int number)
{
    const struct queue_record *record = &queue->records[number];

    return !queue->scene->ledger.rot && !group->doubtful && !group->resetting &&
           (record->times.due_ms == DELIVERY_AT_ONCE || record->offset >= group->unsure[record->partition]) &&
           record->offset >= queue->trimmed[record->partition] && !may_be_cleaned(queue, record);
}

bool queue_may_give_up(const struct queue *queue, const struct queue_group *group, int number)
{
    const struct queue_record *record = &queue->records[number];
    const struct queue_fate *fate = &group->fates[number];
    const uint32_t before = record->unseen_before[group - queue->groups];
    const int64_t unseen = group->unseen[record->partition] - before + group->fetching[record->partition];

    return (fate->sent & 1U << QUEUE_REJECT) != 0 || record->times.expire_ms <= queue_peak_ms(queue) ||
           fate->attempts + unseen >= group->attempts_max;
}

bool queue_claim_holds(const struct queue *queue, const struct queue_fate *fate)
{
    return fate->claim.answered_ns != 0 && fate->claim.metadata == queue_calm_metadata(queue);
}

static void fail(struct queue *queue, const struct queue_group *group, int number, const char *what, int64_t value)
{
    const struct queue_record *record = &queue->records[number];

    sim_fail(queue->scene->world, "group %s, offset %" PRId64 " of " QUEUE_TOPIC "-%d: %s %" PRId64, group->name,
             record->offset, record->partition, what, value);
}

/* --- requests --- */

struct queue_request queue_request_begin(const struct queue *queue, const struct queue_group *group, int32_t node,
                                         uint32_t session)
{
    struct queue_request request = {.node = node,
                                    .session = session,
                                    .era = group->era,
                                    .sent_ns = now_ns(queue),
                                    .wall_ms = queue_wall_ms(queue, node),
                                    .jumps = jump_count(queue)};

    for (int32_t i = 0; i < queue->partition_count; i++) {
        request.reigns[i] = queue_reign(queue, node, i);
    }
    return request;
}

void queue_session_lasted(struct queue *queue, const struct queue_request *request)
{
    for (unsigned i = 0; i < queue->suspicion_count && i < QUEUE_SUSPICIONS_MAX; i++) {
        struct queue_suspicion *suspicion = &queue->suspicions[i];
        const struct queue_record *record = &queue->records[suspicion->number];

        for (size_t k = 0; k < ARRAY_COUNT(suspicion->sessions) && request->sent_ns >= suspicion->since_ns; k++) {
            suspicion->sessions[k] = suspicion->sessions[k] == request->session ? 0 : suspicion->sessions[k];
        }
        if (suspicion->sessions[0] == 0 && suspicion->sessions[1] == 0) {
            sim_fail(queue->scene->world, "offset %" PRId64 " of " QUEUE_TOPIC "-%d had two owners at %.3f s",
                     record->offset, record->partition, (double)suspicion->since_ns / (double)NS_PER_SECOND);
        }
    }
}

/* --- deliveries --- */

uint64_t queue_lock_end_ns(const struct queue_group *group, uint64_t sent_ns)
{
    return sent_ns + (uint64_t)group->lock_ms * NS_PER_MS * LOCK_SURE_PERCENT / 100;
}

static bool same_key(const struct queue_record *a, const struct queue_record *b)
{
    return a->key >= 0 && a->key == b->key && a->partition == b->partition;
}

/* Whether Q5 puts `later` after `earlier`. DELIVERY_AT_ONCE is the earliest due time. */
static bool follows(const struct queue *queue, const struct queue_record *later, const struct queue_record *earlier)
{
    return same_key(later, earlier) && later->offset > earlier->offset &&
           (earlier->times.due_ms <= later->times.due_ms ||
            (earlier->times.due_ms <= later->sent_ms && later->sent_jumps == jump_count(queue)));
}

/* Q4 and Q6, as far as they hold whatever the group has done. */
static void check_deliverable(struct queue *queue, const struct queue_group *group, const struct queue_request *request,
                              int number)
{
    const struct queue_record *record = &queue->records[number];
    const int64_t peak_ms = clock_peak_wall_ms(&node_process(queue, request->node)->clock, now_ns(queue));

    if (record->times.due_ms > peak_ms) {
        fail(queue, group, number, "delivered early; milliseconds until it is due:", record->times.due_ms - peak_ms);
    }
    if (record->times.expire_ms < request->wall_ms && request->jumps == jump_count(queue)) {
        fail(queue, group, number, "delivered too late; milliseconds since it expired:",
             request->wall_ms - record->times.expire_ms);
    }
    if (group->committed_only && record->undecided) {
        fail(queue, group, number, "delivered from a transaction that is not committed, by node", request->node);
    }
}

/* Q7, and the back-off of Q4. The next leader has only its wall clock, and may cap the delay by its other clock. */
static void check_retry(struct queue *queue, const struct queue_group *group, const struct queue_request *request,
                        int number, int16_t count)
{
    const struct queue_release *release = &group->fates[number].release;
    const bool at_once = request->session == release->request.session && request->sent_ns == release->request.sent_ns;
    int64_t delay_ms;
    int64_t waited_ms;

    if (count < 1 || count > group->attempts_max) {
        fail(queue, group, number, "has the delivery count", count);
    }
    if (release->count <= 0 || release->count > group->attempts_max) {
        return;
    }
    if (count <= release->count && (at_once || request->sent_ns >= release->answered_ns)) {
        fail(queue, group, number, "the release was answered, but the delivery count is still", count);
    }
    delay_ms = (int64_t)group->backoff_ms << (release->count - 1);
    delay_ms = (delay_ms < group->backoff_max_ms ? delay_ms : group->backoff_max_ms) * BACKOFF_SURE_PERCENT / 100;
    waited_ms = (int64_t)((now_ns(queue) - release->request.sent_ns) / NS_PER_MS);
    if (count <= release->count || delay_ms == 0 || release->request.jumps != jump_count(queue)) {
        return;
    }
    if (waited_ms < delay_ms && queue_wall_ms(queue, request->node) - release->request.wall_ms < delay_ms) {
        fail(queue, group, number, "delivered during its back-off; milliseconds since the release:", waited_ms);
    }
    sim_reached(queue->scene->world, "queue: delivered after a back-off");
}

/* Q5, at a delivery. */
static void check_order(struct queue *queue, const struct queue_group *group, const struct queue_request *request,
                        int number)
{
    const struct queue_record *record = &queue->records[number];
    bool next = false;
    bool after_overdue = false;

    for (int i = 0; i < queue->record_count; i++) {
        const struct queue_record *other = &queue->records[i];
        const struct queue_fate *fate = &group->fates[i];

        if (i == number || fate->first_received_ns == 0 || !same_key(record, other) || !queue_tracks(queue, group, i)) {
            continue;
        }
        if (fate->last.session == request->session && fate->last.sent_ns == request->sent_ns &&
            !queue_may_give_up(queue, group, i)) {
            fail(queue, group, number, "delivered together with a record of the same key, at offset", other->offset);
        }
        if (follows(queue, other, record) && fate->first_received_ns <= request->sent_ns) {
            fail(queue, group, number, "delivered after a later record of the same key, at offset", other->offset);
        }
        if (follows(queue, record, other) && (fate->sent & 1U << QUEUE_ACCEPT) == 0 &&
            !queue_may_give_up(queue, group, i)) {
            fail(queue, group, number, "overtakes an unfinished record of the same key, at offset", other->offset);
        }
        next |= follows(queue, record, other);
        after_overdue |= follows(queue, record, other) && other->times.due_ms > record->times.due_ms &&
                         other->times.due_ms > other->sent_ms;
    }
    if (after_overdue) {
        sim_reached(queue->scene->world, "queue: key waits for an overdue record");
    }
    if (next) {
        sim_reached(queue->scene->world, "queue: next record of a key delivered");
    }
}

/* Q1, Q2 and Q10. */
static void check_owners(struct queue *queue, const struct queue_group *group, const struct queue_delivery *delivery,
                         int number)
{
    const struct queue_record *record = &queue->records[number];
    const struct queue_fate *fate = &group->fates[number];

    if (record->offset < group->floors[record->partition]) {
        fail(queue, group, number, "delivered below the start offset", group->floors[record->partition]);
    }
    if (fate->ending != 0 && delivery->sent_ns >= fate->ended_ns) {
        fail(queue, group, number,
             fate->ending == QUEUE_ACCEPT ? "delivered after its accept was answered, by node"
                                          : "delivered after its reject was answered, by node",
             delivery->node);
    }
    if (queue_claim_holds(queue, fate) && delivery->sent_ns >= fate->claim.answered_ns) {
        fail(queue, group, number, "delivered after an accept in time of its last attempt, by node", delivery->node);
    }
    if (delivery->reign >= 0 && delivery->reign == fate->last.reign && delivery->received_ns < fate->locked_ns &&
        delivery->received_ns < queue_lock_end_ns(group, delivery->sent_ns)) {
        queue->suspicions[queue->suspicion_count++ % QUEUE_SUSPICIONS_MAX] = (struct queue_suspicion){
            .number = number, .sessions = {fate->last.session, delivery->session}, .since_ns = delivery->received_ns};
    }
}

/* The scheduled records of the partition that are due at `node`, and that the group has yet to get. */
static int count_overdue(const struct queue *queue, const struct queue_group *group, int32_t node, int32_t partition)
{
    const int64_t now_ms = queue_wall_ms(queue, node);
    int count = 0;

    for (int i = 0; i < queue->record_count; i++) {
        const struct queue_record *record = &queue->records[i];

        count += record->partition == partition && record->offset >= group->floors[partition] && !record->undecided &&
                 record->times.due_ms > record->sent_ms && record->times.due_ms <= now_ms &&
                 record->times.expire_ms > now_ms && group->fates[i].first_received_ns == 0;
    }
    return count;
}

static void count_delivery(const struct queue *queue, const struct queue_group *group,
                           const struct queue_delivery *delivery, int number)
{
    const struct queue_record *record = &queue->records[number];
    const struct queue_fate *fate = &group->fates[number];
    const struct partition *leader =
        peek_replica(queue->scene->cluster, delivery->node, queue->topic_id, record->partition);
    const bool lapsed =
        fate->locked_ns != 0 && fate->locked_ns < delivery->received_ns && fate->last.reign == delivery->reign;
    const struct {
        bool reached;
        const char *name;
    } situations[] = {
        {true, "queue: deliveries"},
        {record->times.due_ms != DELIVERY_AT_ONCE, "queue: scheduled record delivered"},
        {record->transactional, "queue: transactional record delivered"},
        {delivery->count == group->attempts_max, "queue: last attempt"},
        {fate->last.session != 0 && fate->last.node != delivery->node, "queue: delivered again by another leader"},
        {lapsed, "queue: delivered again after its lock expired"},
        {lapsed && group->paced && delivery->reign >= 0 && delivery->count == fate->last.count,
         "queue: expired lock uses up no attempt"},
        {leader != NULL && record->offset >= partition_start_offset(leader) &&
             record->offset < partition_log_start_offset(leader->log),
         "queue: delivered from the store"},
        {group->era > 0, "queue: delivered after a reset"},
        {record->offset < group->kept[record->partition], "queue: scheduled record delivered below a seek"},
        {queue->short_searches && count_overdue(queue, group, delivery->node, record->partition) > QUEUE_SHORT_SEARCH,
         "queue: more records overdue than a search returns"},
    };

    for (size_t i = 0; i < ARRAY_COUNT(situations); i++) {
        if (situations[i].reached) {
            sim_reached(queue->scene->world, situations[i].name);
        }
    }
}

struct queue_delivery queue_delivered(struct queue *queue, struct queue_group *group,
                                      const struct queue_request *request, int number, int16_t count)
{
    const int32_t partition = queue->records[number].partition;
    const int64_t reign = queue_reign(queue, request->node, partition);
    const struct queue_delivery delivery = {.session = request->session,
                                            .node = request->node,
                                            .reign = reign == request->reigns[partition] ? reign : -1,
                                            .sent_ns = request->sent_ns,
                                            .received_ns = now_ns(queue),
                                            .locked_ns = queue_lock_end_ns(group, request->sent_ns),
                                            .metadata = queue_calm_metadata(queue),
                                            .count = count};
    struct queue_fate *fate = &group->fates[number];

    queue_feature_acts(queue, partition, QUEUE_QUEUES);
    queue_feature_acts(queue, partition, QUEUE_ACLS);
    if (!queue->scene->ledger.rot) {
        check_deliverable(queue, group, request, number);
    }
    if (request->era != group->era) {
        return delivery;
    }
    if (queue_tracks(queue, group, number)) {
        check_owners(queue, group, &delivery, number);
        check_retry(queue, group, request, number, count);
        if (group->ordered) {
            check_order(queue, group, request, number);
        }
        count_delivery(queue, group, &delivery, number);
    }
    fate->attempts = count > fate->attempts ? count : fate->attempts;
    fate->last = delivery;
    fate->locked_ns = delivery.locked_ns;
    fate->first_received_ns = fate->first_received_ns != 0 ? fate->first_received_ns : delivery.received_ns;
    return delivery;
}

/* --- acknowledgements --- */

static bool is_last_delivery(const struct queue_fate *fate, const struct queue_delivery *delivery)
{
    return fate->last.session == delivery->session && fate->last.sent_ns == delivery->sent_ns;
}

void queue_session_closes(struct queue_group *group, uint32_t session)
{
    for (int i = 0; i < QUEUE_RECORDS_MAX; i++) {
        group->fates[i].locked_ns = group->fates[i].last.session == session ? 0 : group->fates[i].locked_ns;
    }
}

void queue_ack_sent(struct queue_group *group, const struct queue_delivery *delivery, int number, enum queue_ack type)
{
    struct queue_fate *fate = &group->fates[number];

    fate->sent |= 1U << type;
    if (type != QUEUE_RENEW && is_last_delivery(fate, delivery)) {
        fate->locked_ns = 0;
    }
}

/* Whether an acknowledgement that has just succeeded may have been a late accept.
 * A new leader epoch ends a lock too. */
static bool may_be_late(const struct queue *queue, const struct queue_group *group,
                        const struct queue_delivery *delivery, int32_t partition, enum queue_ack type)
{
    return group->paced && type == QUEUE_ACCEPT &&
           (delivery->reign < 0 || now_ns(queue) >= delivery->locked_ns ||
            delivery->reign != queue_reign(queue, delivery->node, partition));
}

/* Q1 and Q5. An acknowledgement that succeeds proves that the record was locked from its delivery until the request was
 * sent. Neither it nor, with key order, another record of its key can have been acquired in between. A `late` accept
 * proves only that the record was unfinished, so that no record which follows it can have been acquired. */
static void check_exclusive(struct queue *queue, const struct queue_group *group, const struct queue_request *request,
                            const struct queue_delivery *delivery, int number, bool late)
{
    const struct queue_record *record = &queue->records[number];

    for (int i = 0; i < queue->record_count; i++) {
        const struct queue_record *other = &queue->records[i];
        const struct queue_delivery *last = &group->fates[i].last;

        if ((i != number && !(group->ordered && same_key(record, other))) || last->session == 0 ||
            last->received_ns > request->sent_ns || !queue_tracks(queue, group, i)) {
            continue;
        }
        if ((!late && last->sent_ns >= delivery->received_ns) || follows(queue, other, record)) {
            fail(queue, group, number,
                 i == number ? "acknowledged by one owner although another had acquired it since, at offset"
                             : "was still locked when a record of the same key was delivered, at offset",
                 other->offset);
        }
    }
}

/* Q1. Only one owner finishes a record, and no late accept succeeds after that. */
static void check_ending(struct queue *queue, const struct queue_group *group, const struct queue_request *request,
                         int number, bool late)
{
    const struct queue_fate *fate = &group->fates[number];

    if (fate->closed_ns != 0 && (!late || request->sent_ns >= fate->closed_ns)) {
        fail(queue, group, number, "was finished twice, the second time by node", request->node);
    }
    if (fate->ending != 0 && !late) {
        sim_reached(queue->scene->world, "queue: finished by a late accept and by its owner");
    }
}

/* The margin allows for the time that the fetch took. */
static void count_late_accept(const struct queue *queue, const struct queue_group *group,
                              const struct queue_request *request, const struct queue_delivery *delivery, int number)
{
    if (request->sent_ns > delivery->locked_ns + (uint64_t)group->lock_ms * NS_PER_MS / 4) {
        sim_reached(queue->scene->world, "queue: late accept");
    }
    if (group->fates[number].last.sent_ns > delivery->received_ns) {
        sim_reached(queue->scene->world, "queue: late accept of a record that was delivered again");
    }
}

static void fate_end(const struct queue *queue, struct queue_fate *fate, enum queue_ack type, bool late)
{
    fate->ended_ns = fate->ending != 0 ? fate->ended_ns : now_ns(queue);
    fate->ending = fate->ending == QUEUE_ACCEPT ? QUEUE_ACCEPT : type;
    fate->closed_ns = late ? fate->closed_ns : now_ns(queue);
}

void queue_ack_answered(struct queue *queue, struct queue_group *group, const struct queue_request *request,
                        struct queue_delivery *delivery, int number, enum queue_ack type)
{
    struct queue_fate *fate = &group->fates[number];
    const bool late = may_be_late(queue, group, delivery, queue->records[number].partition, type);

    if (request->era != group->era) {
        return;
    }
    /* A renewal is not stored, so a deposed leader may grant it. */
    if (type == QUEUE_RENEW) {
        delivery->locked_ns = queue_lock_end_ns(group, request->sent_ns);
        if (is_last_delivery(fate, delivery) && fate->locked_ns != 0) {
            fate->locked_ns = delivery->locked_ns;
        }
        sim_reached(queue->scene->world, "queue: lock renewed");
        return;
    }
    if (queue_tracks(queue, group, number)) {
        check_exclusive(queue, group, request, delivery, number, late);
        if (type != QUEUE_RELEASE) {
            check_ending(queue, group, request, number, late);
        }
        if (late) {
            count_late_accept(queue, group, request, delivery, number);
        }
    }
    if (type != QUEUE_RELEASE) {
        fate_end(queue, fate, type, late);
        fate->contested = group->paced && type == QUEUE_REJECT && (fate->sent & 1U << QUEUE_ACCEPT) != 0;
    } else if (delivery->count >= fate->release.count) {
        fate->release = (struct queue_release){delivery->count, *request, now_ns(queue)};
    }
}

/* Q10. Each attempt that nobody releases lasts a whole lock. An idle leader may forget an expired lock. */
void queue_accept_refused(struct queue *queue, struct queue_group *group, const struct queue_request *request,
                          const struct queue_delivery *delivery, int number)
{
    const struct queue_record *record = &queue->records[number];
    struct queue_fate *fate = &group->fates[number];
    const int attempts_left = group->attempts_max - delivery->count + 1;
    const uint64_t last_lock_end_ns = delivery->sent_ns + (uint64_t)attempts_left * queue_lock_end_ns(group, 0);
    const uint64_t forgotten_ns = delivery->locked_ns + (uint64_t)SHARE_LATE_ACCEPT_MS * NS_PER_MS;

    if (group->paced && request->era == group->era && delivery->reign >= 0 && delivery->metadata >= 0 &&
        delivery->reign == queue_reign(queue, delivery->node, record->partition) &&
        delivery->metadata == queue_calm_metadata(queue) && now_ns(queue) < last_lock_end_ns &&
        now_ns(queue) < forgotten_ns && fate->sent == 1U << QUEUE_ACCEPT &&
        record->times.expire_ms > queue_peak_ms(queue) &&
        record->unseen_before[group - queue->groups] == group->unseen[record->partition] &&
        !queue_claim_holds(queue, fate)) {
        fate->claim = (struct queue_claim){now_ns(queue), delivery->metadata};
    }
}

void queue_group_restart(const struct queue *queue, struct queue_group *group,
                         const struct queue_seek seeks[QUEUE_PARTITIONS_MAX])
{
    for (int i = 0; i < queue->record_count; i++) {
        const struct queue_seek *seek = &seeks[queue->records[i].partition];

        group->fates[i].locked_ns = 0;
        if (seek->below != QUEUE_KEEPS || queue->records[i].offset >= seek->offset) {
            group->fates[i] = (struct queue_fate){.sent = 0};
        }
    }
    for (int i = 0; i < QUEUE_PARTITIONS_MAX; i++) {
        const int64_t offset = seeks[i].offset;
        const bool keeps = seeks[i].below == QUEUE_KEEPS;
        const int64_t unsure = seeks[i].below == QUEUE_MAY_KEEP ? offset : 0;

        group->floors[i] = keeps ? int64_min(group->floors[i], offset) : offset;
        group->unsure[i] = keeps ? int64_min(group->unsure[i], offset) : unsure;
        group->kept[i] = keeps ? offset : 0;
    }
    group->era++;
    group->resetting = false;
}
