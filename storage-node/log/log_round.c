/* Syncs in rounds (docs/decisions/0103-syncing-in-rounds.md). A sync of a segment costs the disk a request and some
 * blocks of the file system's journal, however few bytes it has. So the logs of a loop that need a large sync join a
 * round, which makes their syncs large, and lets them share a commit of the journal:
 *
 *                                    +-- it has bytes left that the window has no room for --+
 *                                    v                                                       |
 *     log_sync_start --> gathering --> a lap: one worker writes slices of all members back --+--> a chain of syncs
 *
 * A *pass* covers the bytes that a member had when the pass began, in one lap or several. A *chain* is the sync jobs
 * that one worker runs. The next lap overlaps the chains of the members that have left.
 *
 * Writeback makes nothing durable. Only the sync job advances durable_end, as it does without a round. */
#include "storage-node/log/log_state.h"

#include "common/base/assert.h"
#include "common/base/integers.h"
#include "common/base/memory.h"
#include "storage-node/log/segment/round_work.h"

/* A lap has at most so many windows, which bounds the wait of a log that joins, and so many slices. */
#define LAP_WINDOWS THRESHOLD("round.lap_windows", 16U, 1, 3)
#define LAP_SLICES 256
/* A member expects at most so many bytes, and waits at most this long for them. */
#define EXPECTED_MAX (6 * LOG_HEAVY_BYTES)
#define GATHER_MAX_NS (100 * NS_PER_MS)
/* Logs with so many bytes have rounds of their own, or each of the others would wait for two of their laps. */
#define FLOOD_BYTES (12 * LOG_HEAVY_BYTES)
/* After this time and then so many passes, a member is synced although the window has no room for its new bytes. A
 * producer that waits for acknowledgements has run out of records by then, but one that does not might never stop. */
#define LATE_PASSES_MAX 3
#define PASSES_NS (THRESHOLD("round.passes_ms", UINT64_C(1000), 0, 50) * NS_PER_MS)
/* The workers that a round uses for syncs. */
#define CHAINS_MAX THRESHOLD("round.chains", 32U, 1, 2)
/* After two broken chains in a row, so many rounds have no chain and need no lap. Each further one doubles that. */
#define UNCHAINED_MIN 8U
#define UNCHAINED_MAX 512U

/* Exists while it has members, a lap in flight or syncs. */
struct log_round {
    struct env *env;
    struct disk *disk;
    struct disk_queue *queue;
    struct disk_pace *pace;
    enum disk_class class;
    uint16_t drive;
    struct env_hook hook;   /* runs at the end of a turn, so that it finds all writes of that turn */
    struct env_timer timer; /* ends the gathering, or the wait for another loop's lap */
    struct list members;    /* of struct partition_log; those that the last lap has served come last */
    size_t count;
    struct gathering {
        uint64_t began_ns; /* 0: no member gathers */
        uint64_t until_ns;
        uint64_t bytes; /* that had arrived when `until_ns` was set */
    } gathering;
    struct list syncs; /* of struct env_job: each waits for a worker of its own */
    unsigned chains;   /* in flight */
    struct lap {
        struct env_job job;
        struct disk_grant grant;
        uint64_t began_ns;
        uint64_t window;
        uint64_t backlog; /* the bytes that the members had when it began */
        size_t count; /* 0: none is in flight */
        struct round_slice slices[LAP_SLICES];
    } lap;
};

/* Sync jobs that one worker runs. */
struct chain {
    struct env_job job;
    struct log_round *round;
    struct disk *disk;
    uint64_t write_ns;
    struct list jobs;
    struct list finished;
};

/* What a lap may do. */
struct lap_limits {
    uint64_t bytes;
    uint64_t window; /* in flight */
    uint32_t slice;  /* a power of two, as the page cache's folios are; 0: a segment's bytes need not be divided */
};

struct disk_queue *log_disk_queue(const struct partition_log *log)
{
    return log->env != NULL ? env_disk_queue(log->env, log->files.drive) : NULL;
}

void log_note_sample(const struct partition_log *log, struct disk_sample sample)
{
    const struct disk_queue *queue = log_disk_queue(log);

    if (queue != NULL) {
        disk_estimate_note(disk_queue_estimate(queue), sample, env_now_ns(log->env));
    }
}

static enum disk_class log_class(const struct partition_log *log)
{
    if (log->config.durability != DURABILITY_FSYNC || log->sync.behind || (log->sync.wide && !log_is_heavy(log))) {
        return DISK_CLASS_CATCH_UP;
    }
    return log->member.floods ? DISK_CLASS_FLOOD : DISK_CLASS_COMMIT;
}

uint64_t log_round_duration_ns(const struct partition_log *log)
{
    return log->offload.pace != NULL ? log->offload.pace->round_ns[log_class(log)] : 0;
}

static struct lap_limits lap_limits(const struct disk_queue *queue, enum disk_class class, uint64_t now_ns)
{
    const uint32_t share = disk_queue_share(queue, class);
    const uint64_t bytes = (uint64_t)share * LAP_WINDOWS;
    const uint32_t half = share / 2 > DISK_SLICE_MIN ? share / 2 : DISK_SLICE_MIN;

    if (!disk_queue_is_shared(queue, class, now_ns)) {
        return (struct lap_limits){.bytes = bytes, .window = bytes};
    }
    return (struct lap_limits){.bytes = bytes, .window = share, .slice = UINT32_C(1) << (31 - __builtin_clz(half))};
}

uint32_t log_write_slice(const struct partition_log *log)
{
    const struct disk_queue *queue = log_disk_queue(log);

    return queue != NULL && log->config.durability == DURABILITY_FSYNC
               ? lap_limits(queue, log_class(log), env_now_ns(log->env)).slice
               : 0;
}

static struct file *segment_written_file(const struct segment *segment)
{
    return segment->pinned != NULL ? segment->pinned : segment->slot.file;
}

/* The dirty bytes of the open segments that the next sync covers. *first is the oldest that has any, or NULL. */
static uint64_t log_dirty_bytes(const struct partition_log *log, struct segment **first)
{
    const size_t count = log->segment_count - (log->sync.wanted_end > log_active(log)->base_offset ? 0 : 1);
    uint64_t dirty = 0;

    *first = NULL;
    for (size_t i = count; i > 0 && log->segments[i - 1]->end_offset > log->sync.settled_end; i--) {
        struct segment *segment = log->segments[i - 1];

        if (segment_dirty_bytes(segment) > 0 && segment_written_file(segment) != NULL) {
            dirty += segment_dirty_bytes(segment);
            *first = segment;
        }
    }
    return dirty;
}

/* What the log's sync would have to write, with the appends that a worker is writing. The log's queue does not count:
 * that of a wide request may wait until syncs have ended. */
static uint64_t log_pending_bytes(const struct partition_log *log)
{
    const bool awaited =
        log->config.durability == DURABILITY_FSYNC && log->sync.wanted_end > log_active(log)->base_offset;
    const uint64_t coming = awaited ? log_unwritten_bytes(log) - log->queue.size : 0;
    struct segment *first;

    return log->failure == STATUS_OK ? log_dirty_bytes(log, &first) + coming : 0;
}

static void round_schedule(void *context)
{
    struct log_round *round = context;

    env_at_turn_end(round->env, &round->hook);
}

/* --- syncs --- */

static void chain_work(struct env_job *job)
{
    struct chain *chain = CONTAINER_OF(job, struct chain, job);

    round_sync(chain->disk, &chain->jobs, &chain->finished, chain->write_ns);
}

static void chain_done(struct env_job *job)
{
    struct chain *chain = CONTAINER_OF(job, struct chain, job);
    struct log_round *round = chain->round;
    struct disk_pace *pace = round->pace;
    struct list *link;
    size_t count = 0;

    for (; (link = list_take_first(&chain->finished)) != NULL; count++) {
        struct env_job *sync = LIST_ENTRY(link, struct env_job, link);

        sync->done(sync);
    }
    if (!list_empty(&chain->jobs)) {
        pace->unchained_rounds = pace->unchained_next;
        pace->unchained_next = (unsigned)uint64_min(uint64_max(2 * (uint64_t)pace->unchained_next, UNCHAINED_MIN),
                                                    UNCHAINED_MAX);
    } else if (count > 2) {
        pace->unchained_next = 0; /* a shorter chain cannot break */
    }
    list_move_all(&round->syncs, &chain->jobs);
    memory_free(chain);
    ASSERT(round->chains > 0);
    round->chains--;
    disk_queue_count_syncs(round->queue, -1);
    round_schedule(round);
}

/* Takes all of `jobs`. */
static void chain_start(struct log_round *round, struct list *jobs)
{
    struct chain *chain = memory_alloc(sizeof(*chain));

    *chain = (struct chain){.job = {.work = chain_work, .done = chain_done},
                            .round = round,
                            .disk = round->disk,
                            .write_ns = disk_queue_estimate(round->queue)->latency_ns / 2};
    list_init(&chain->jobs);
    list_init(&chain->finished);
    list_move_all(&chain->jobs, jobs);
    round->chains++;
    disk_queue_count_syncs(round->queue, 1);
    env_submit_to(round->env, ENV_LANE_SYNC, round->drive, &chain->job);
}

/* Whether the new members still wait. They begin together, once they have nearly as many bytes as in their last rounds,
 * or no more have come for half of a round. Workers complete the writes of one request one by one, so those count only
 * when all have ended. */
static bool round_gathers(struct log_round *round)
{
    struct gathering *gathering = &round->gathering;
    const uint64_t now_ns = env_now_ns(round->env);
    uint64_t bytes = 0;
    uint64_t expected = 0;
    bool writing = false;

    LIST_EACH(link, &round->members) {
        const struct partition_log *log = LIST_ENTRY(link, struct partition_log, member.link);
        struct segment *first;

        if (log->member.passes == 0 && log->member.expected > 0) {
            const uint64_t dirty = log_dirty_bytes(log, &first);

            bytes += uint64_min(dirty, log->member.expected);
            expected += log->member.expected;
            writing = writing || (dirty < log->member.expected && log_unwritten_bytes(log) > 0);
        }
    }
    gathering->began_ns = gathering->began_ns != 0 ? gathering->began_ns : now_ns;
    if (bytes > gathering->bytes) {
        gathering->bytes = bytes;
        gathering->until_ns =
            uint64_min(now_ns + (round->pace->round_ns[round->class] / 2), gathering->began_ns + GATHER_MAX_NS);
    }
    if (now_ns >= gathering->until_ns || (bytes >= expected - (expected / 8) && !writing)) {
        *gathering = (struct gathering){0};
        return false;
    }
    env_timer_start(round->env, &round->timer, gathering->until_ns - now_ns);
    return true;
}

/* Whether the member is to be synced now. If not, it has a pass to do. A sync writes the `pending` bytes at once, so
 * those must fit into `room`. */
static bool member_advance(const struct log_round *round, struct log_member *member, uint64_t pending, uint64_t room)
{
    member->began_ns = member->passes == 0 ? env_now_ns(round->env) : member->began_ns;
    if (pending == 0 || member->left > 0) {
        return pending == 0;
    }
    /* So many bytes take the disk as long as a commit of their own does. */
    const struct disk_estimate *estimate = disk_queue_estimate(round->queue);
    const uint64_t commit_bytes =
        estimate->bytes_per_second / 1000 * (DISK_SYNC_WRITES * estimate->latency_ns / 1000) / 1000;
    const bool ready = member->passes > 0 || round->pace->unchained_rounds > 0 ||
                       (pending >= EXPECTED_MAX && pending >= commit_bytes);
    const bool late = env_now_ns(round->env) - member->joined_ns >= PASSES_NS;

    member->bytes += pending;
    member->left = pending;
    if (member->passes == 0 || late) {
        member->passes++;
    }
    return (ready && pending <= room) || member->passes > 1 + LATE_PASSES_MAX;
}

/* Starts the syncs of the members that are ready. Only syncs that find nothing to write can share a chain: each of the
 * others needs a commit after its bytes. */
static void round_release(struct log_round *round, uint64_t room)
{
    const bool gathers = round_gathers(round);
    const size_t before = round->count;
    struct list clean;

    list_init(&clean);
    for (struct list *link = round->members.next; link != &round->members;) {
        struct partition_log *log = LIST_ENTRY(link, struct partition_log, member.link);
        const uint64_t pending = log_pending_bytes(log);
        bool plain;

        link = link->next;
        if ((gathers && log->member.passes == 0) || !member_advance(round, &log->member, pending, room)) {
            continue;
        }
        room -= uint64_min(pending, room);
        log_round_leave(log);
        struct env_job *job = log_sync_create(log, &plain);

        /* In a chain the segment that was written back last comes first, because its commit covers the others. */
        if (job != NULL) {
            list_insert_before(plain && pending == 0 ? clean.next : &round->syncs, &job->link);
        }
    }
    if (!list_empty(&clean) && round->pace->unchained_rounds == 0) {
        chain_start(round, &clean);
    }
    round->pace->unchained_rounds -= round->count < before && round->pace->unchained_rounds > 0 ? 1 : 0;
    list_move_all(&round->syncs, &clean);
}

/* --- laps --- */

static void lap_work(struct env_job *job)
{
    struct lap *lap = CONTAINER_OF(job, struct lap, job);

    round_write_back(lap->slices, lap->count, lap->window);
}

static void slice_note_written(const struct round_slice *slice)
{
    struct partition_log *log = slice->log;
    struct segment *segment = log->segments[log_segment_at(log, slice->base_offset)];
    const uint32_t end = slice->position + slice->size;

    /* Retention may have deleted the segment. */
    if (segment->base_offset == slice->base_offset && end <= segment->size && segment->size - end < segment->dirty) {
        segment->dirty = segment->size - end;
    }
    log->member.left -= uint64_min(slice->size, log->member.left);
    if (slice->status != STATUS_OK) {
        log_fail(log, STATUS_IO);
    }
}

static void lap_done(struct env_job *job)
{
    struct log_round *round = CONTAINER_OF(job, struct log_round, lap.job);
    struct lap *lap = &round->lap;
    const uint64_t now_ns = env_now_ns(round->env);
    struct disk_sample sample = {.writes = 1, .took_ns = now_ns - lap->began_ns, .backlog = lap->backlog};

    for (const struct round_slice *slice = lap->slices; slice < lap->slices + lap->count; slice++) {
        if (slice->log != NULL) {
            /* The kernel may have written the pages of the other classes long ago. */
            sample.bytes += slice->log->config.durability == DURABILITY_FSYNC ? slice->size : 0;
            slice_note_written(slice);
        }
        file_unref(slice->file);
    }
    lap->count = 0;
    disk_load_count_sync(&round->pace->load, -1, now_ns);
    /* A catch-up gets only a part of the disk, beside work whose bytes are not counted. */
    if (round->class != DISK_CLASS_CATCH_UP && sample.bytes >= 2 * (uint64_t)lap->grant.bytes) {
        sample.kind = DISK_SAMPLE_BACKLOG;
    }
    disk_estimate_note(disk_queue_estimate(round->queue), sample, now_ns);
    disk_queue_end(lap->grant);
    /* A commit that began now would hold up another loop's lap, which would then need a second one. */
    if (round->count > 0 && disk_queue_has_requests(round->queue, round->class)) {
        env_timer_start(round->env, &round->timer, disk_queue_estimate(round->queue)->latency_ns / 2);
    } else {
        round_schedule(round);
    }
}

/* Adds about `most` of the log's oldest dirty bytes, and returns their cost. Slices end where those of the writes did,
 * unless the rest is small enough for one. */
static uint64_t lap_add(struct lap *lap, struct partition_log *log, uint64_t most, uint32_t slice)
{
    struct segment *segment;
    uint64_t cost = 0;

    if (log->member.left == 0 || log_dirty_bytes(log, &segment) == 0) {
        return 0;
    }
    for (uint32_t left = segment_dirty_bytes(segment); left > 0 && cost < most && lap->count < LAP_SLICES;) {
        const uint32_t position = segment->size - left;
        const uint64_t limit = slice == 0 ? most : left <= slice ? left : slice - (position % slice);
        struct round_slice *added = &lap->slices[lap->count++];

        *added = (struct round_slice){.log = log,
                                      .base_offset = segment->base_offset,
                                      .file = file_ref(segment_written_file(segment)),
                                      .position = position,
                                      .size = limit < left ? (uint32_t)limit : left};
        left -= added->size;
        cost += round_slice_cost(added);
    }
    return cost;
}

/* The members get equal parts, so that a large one does not hold up the others. */
static void lap_start(struct log_round *round, struct lap_limits limits)
{
    struct lap *lap = &round->lap;
    uint64_t cost = 0;

    for (size_t i = 0; i < round->count && cost < limits.bytes && lap->count < LAP_SLICES; i++) {
        struct list *link = list_take_first(&round->members);
        const uint64_t part = (limits.bytes - cost) / (round->count - i);

        cost += lap_add(lap, LIST_ENTRY(link, struct partition_log, member.link),
                        part > DISK_SLICE_MIN ? part : DISK_SLICE_MIN, limits.slice);
        list_append(&round->members, link);
    }
    if (lap->count > 0) {
        lap->backlog = 0;
        LIST_EACH(link, &round->members) {
            lap->backlog += log_pending_bytes(LIST_ENTRY(link, struct partition_log, member.link));
        }
        lap->grant = disk_queue_begin(round->queue, round->class, disk_queue_share(round->queue, round->class));
        lap->began_ns = env_now_ns(round->env);
        disk_load_count_sync(&round->pace->load, 1, lap->began_ns);
        lap->window = limits.window;
        lap->job = (struct env_job){.work = lap_work, .done = lap_done};
        env_submit_to(round->env, ENV_LANE_SYNC, round->drive, &lap->job);
    }
}

/* --- members --- */

/* A member that gets no slice waits for a write that is still to come, whose end or failure schedules the round. */
static void round_run(void *context)
{
    struct log_round *round = context;

    if (round->lap.count == 0) {
        const struct lap_limits limits = lap_limits(round->queue, round->class, env_now_ns(round->env));

        env_timer_stop(round->env, &round->timer);
        round_release(round, limits.window);
        lap_start(round, limits);
    }
    while (round->chains < CHAINS_MAX && !list_empty(&round->syncs)) {
        struct list one;

        list_init(&one);
        list_append(&one, list_take_first(&round->syncs));
        chain_start(round, &one);
    }
    if (round->count == 0 && round->lap.count == 0 && round->chains == 0) {
        env_hook_cancel(&round->hook);
        round->pace->rounds[round->class] = NULL;
        memory_free(round);
    }
}

static struct log_round *log_need_round(const struct partition_log *log)
{
    struct log_round **place = &log->offload.pace->rounds[log_class(log)];

    if (*place == NULL) {
        struct log_round *round = *place = memory_alloc_zero(1, sizeof(*round));

        round->env = log->env;
        round->disk = log->files.disk;
        round->queue = log_disk_queue(log);
        round->pace = log->offload.pace;
        round->class = log_class(log);
        round->drive = log->files.drive;
        env_hook_init(&round->hook, round_run, round);
        env_timer_init(&round->timer, round_schedule, round);
        list_init(&round->members);
        list_init(&round->syncs);
    }
    ASSERT((*place)->env == log->env && (*place)->drive == log->files.drive);
    return *place;
}

static void round_add(struct partition_log *log)
{
    struct log_round *round = log_need_round(log);

    ASSERT(log->member.round == NULL && log->sync.job == NULL);
    log->member = (struct log_member){.round = round,
                                      .joined_ns = env_now_ns(log->env),
                                      .expected = round->class != DISK_CLASS_CATCH_UP ? log->member.expected : 0,
                                      .floods = log->member.floods};
    list_init(&log->member.link);
    list_append(&round->members, &log->member.link);
    round->count++;
    round_schedule(round);
}

static void log_note_flood(struct partition_log *log)
{
    log->member.floods = log->member.floods || segment_dirty_bytes(log_active(log)) >= FLOOD_BYTES;
}

bool log_round_join(struct partition_log *log)
{
    struct segment *first;

    if (log_disk_queue(log) == NULL || log->offload.pace == NULL ||
        (!log->sync.wide && !log_is_heavy(log) && log_dirty_bytes(log, &first) < LOG_HEAVY_BYTES)) {
        log->member = (struct log_member){0};
        return false;
    }
    log_note_flood(log);
    round_add(log);
    return true;
}

/* The class changes when a flood begins, or commits begin to wait for a follower that is about to join the ISR. */
void log_round_review(struct partition_log *log)
{
    if (log->member.round == NULL) {
        return;
    }
    log_note_flood(log);
    if (log->member.round->class != log_class(log)) {
        log_round_leave(log);
        round_add(log);
    }
    round_schedule(log->member.round);
}

/* Bytes that have arrived during the sync belong to the same window of a producer, unless they are part of a steady
 * stream. So the next round expects them too. If that does not end them, the one after it expects nothing. */
void log_round_note_sync(struct partition_log *log, uint64_t bytes, uint64_t began_ns)
{
    struct log_member *member = &log->member;
    const bool in_round = member->joined_ns != 0;
    const uint64_t now_ns = env_now_ns(log->env);
    const uint64_t took_ns = now_ns - (in_round ? member->began_ns : began_ns);
    const uint64_t late = segment_dirty_bytes(log_active(log)) + log_unwritten_bytes(log);
    const bool expects = in_round && (late == 0 || member->expected == 0);

    ASSERT(member->round == NULL);
    log_note_sample(log, (struct disk_sample){.writes = DISK_SYNC_WRITES, .bytes = bytes, .took_ns = took_ns});
    if (in_round) {
        log->offload.pace->round_ns[log_class(log)] = now_ns - member->joined_ns;
    }
    *member = (struct log_member){.expected = expects ? (uint32_t)uint64_min(member->bytes + late, EXPECTED_MAX) : 0,
                                  .floods = member->bytes >= FLOOD_BYTES && !log->sync.behind};
    if (in_round && log_class(log) == DISK_CLASS_COMMIT) {
        disk_queue_note_commit(log_disk_queue(log), now_ns);
    }
}

void log_round_leave(struct partition_log *log)
{
    struct log_round *round = log->member.round;

    if (round == NULL) {
        return;
    }
    for (struct round_slice *slice = round->lap.slices; slice < round->lap.slices + round->lap.count; slice++) {
        slice->log = slice->log != log ? slice->log : NULL;
    }
    list_remove(&log->member.link);
    log->member.round = NULL;
    round->count--;
    round_schedule(round);
}
