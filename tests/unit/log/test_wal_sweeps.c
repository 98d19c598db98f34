/* A fault at every eleventh disk call of a workload on logs that share a write-ahead log, or at every call with
 * MILLRACE_SWEEP_ALL=1 in the environment. The workload has crashes of its own, so the faults also hit the replay and
 * the checkpoint of inherited files. Every start checks the model of wal_world.h: nothing acknowledged is lost, and
 * nothing truncated, compacted or deleted returns. */
#include "tests/unit/log/wal_world.h"
#include "tests/unit/log/workload.h"

#include <stdlib.h>

#define SEGMENT_BYTES 1100
#define FILE_BYTES ((uint64_t)7 * WAL_BLOCK)
#define APPENDS_PER_ROUND 3

/* What happens to each partition, besides appends and rolls. */
enum role { RETAINED, COMPACTED, FOLLOWER, ROLES };

enum event { NOTHING, RECOVERY_POINTS, WAIT, COMPACT, TRUNCATE, RECREATE, MOVE, KILL, POWER_CUT, STOP };

/* A crash comes soon after each event that invalidates entries, while the write-ahead log still has them. */
static const enum event SCRIPT[] = {NOTHING,  RECOVERY_POINTS, TRUNCATE,  COMPACT, POWER_CUT, RECOVERY_POINTS,
                                    RECREATE, KILL,            TRUNCATE,  WAIT,    COMPACT,   MOVE,
                                    MOVE,     RECOVERY_POINTS, POWER_CUT, WAIT,    STOP,      NOTHING};

struct sweep {
    const char *name;
    enum status status; /* of the one call that fails; STATUS_OK: the process ends at that call */
    enum memory_crash crash;
    bool offloaded; /* workers write the segments */
};

struct run {
    struct wal_world *node;
    struct prng prng;
    uint64_t replayed_bytes;
    size_t inherited_files;
};

static bool fault_happened(const struct run *run)
{
    const struct fault_disk *faults = &run->node->world->faults;

    return faults->fail_at != 0 && faults->calls >= faults->fail_at;
}

static bool process_ended(const struct run *run)
{
    return fault_happened(run) && run->node->world->faults.fail_on;
}

static void append_round(struct run *run)
{
    for (int i = 0; i < APPENDS_PER_ROUND * ROLES && !process_ended(run); i++) {
        wal_append(run->node, &run->node->partitions[i % ROLES], 20 + (size_t)prng_below(&run->prng, 60));
        for (uint64_t steps = prng_below(&run->prng, 4 + 2 * run->node->loops); steps > 0; steps--) {
            wal_world_step(run->node, prng_next(&run->prng));
        }
    }
}

/* Starts it with another number of loops. False: the node cannot start. */
static bool restart(struct run *run, enum event event)
{
    struct wal_world *node = run->node;
    bool started;

    if (event == STOP) {
        wal_world_stop(node);
    } else {
        wal_world_crash(node, event == KILL ? MEMORY_CRASH_KILLS : MEMORY_CRASH_LOSES);
    }
    run->inherited_files += event == KILL ? wal_world_files(node, WAL_DIRECTORY_PATHS[0], WAL_FILE_PREFIX, NULL) : 0;
    node->loops = node->loops % ROLES + 1;
    started = wal_world_start(node);
    run->replayed_bytes += node->replayed.bytes;
    assert_false(node->replayed.damaged);
    assert_true(started || fault_happened(run));
    return started;
}

static bool run_event(struct run *run, enum event event)
{
    struct wal_world *node = run->node;
    struct wal_partition *follower = &node->partitions[FOLLOWER];

    switch (event) {
    case NOTHING:
        break;
    case RECOVERY_POINTS:
        for (size_t i = 0; i < ROLES; i++) {
            wal_checkpoint_recovery_point(&node->partitions[i]);
        }
        break;
    case WAIT:
        wal_world_wait(node, 31000);
        break;
    case COMPACT:
        wal_compact(node, &node->partitions[COMPACTED]);
        break;
    case TRUNCATE:
        wal_truncate(node, follower, follower->end > 4 ? follower->end - 4 : 0);
        break;
    case RECREATE:
        wal_recreate(node, follower);
        break;
    case MOVE:
        wal_move(node, follower, false);
        break;
    case KILL:
    case POWER_CUT:
    case STOP:
        return restart(run, event);
    }
    return true;
}

static void run_script(struct run *run, uint64_t seed)
{
    struct log_config *compacted = &run->node->partitions[COMPACTED].config;
    bool running;

    prng_init(&run->prng, seed);
    run->node->loops = 2 + seed % 2;
    run->node->file_bytes = seed % 2 == 0 ? FILE_BYTES : 100 * FILE_BYTES;
    run->node->partitions[RETAINED].config.retention_bytes = SEGMENT_BYTES / 2;
    compacted->compact = true;
    compacted->delete_old = false;
    compacted->min_cleanable_ratio = 0.1;
    compacted->max_compaction_lag_ms = INT64_MAX;
    running = wal_world_start(run->node);
    for (size_t i = 0; i < ARRAY_COUNT(SCRIPT) && running && !process_ended(run); i++) {
        append_round(run);
        running = process_ended(run) || run_event(run, SCRIPT[i]);
    }
}

/* Returns whether the workload has as many as `at` disk calls. */
static bool run_with_fault(const struct sweep *sweep, uint64_t seed, uint64_t at)
{
    struct disk_pace pace = {.busy_until_ns = UINT64_MAX};
    struct run run = {.node = wal_world_create(ROLES, SEGMENT_BYTES)};
    struct world *world = run.node->world;
    bool reached;

    prng_init(&world->memory.prng, seed * 100000 + at);
    world->pace = sweep->offloaded ? &pace : NULL;
    world->faults.fail_at = at;
    world->faults.fail_on = sweep->status == STATUS_OK;
    world->faults.fail_with = sweep->status;
    run_script(&run, seed);
    reached = fault_happened(&run);
    wal_world_crash(run.node, sweep->crash);
    world->faults.fail_at = 0;
    assert_true(wal_world_start(run.node));
    assert_false(run.node->replayed.damaged);
    /* What that start has left must stand a power failure too. */
    append_round(&run);
    assert_true(restart(&run, POWER_CUT));
    wal_world_destroy(run.node);
    return reached;
}

static void sweep_all_calls(void **state)
{
    const struct sweep *sweep = *state;
    /* All points take two minutes in an optimised build, and several times as long with sanitizers. */
    const uint64_t stride = getenv("MILLRACE_SWEEP_ALL") != NULL ? 1 : 11 * sweep_stride();
    uint64_t points = 0;

    /* With an even seed files are reused often; with an odd one, entries stay for long. */
    for (uint64_t seed = 1; seed <= 2; seed++) {
        for (uint64_t at = 1; run_with_fault(sweep, seed, at); at += stride) {
            points++;
        }
    }
    tell_points(sweep->name, points);
}

static void the_workload_reaches_what_it_is_for(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 2; seed++) {
        struct run run = {.node = wal_world_create(ROLES, SEGMENT_BYTES)};
        const struct wal_world *node = run.node;

        run_script(&run, seed);
        assert_true(node->counts.entries >= (uint64_t)node->appends / 4);
        assert_true(node->counts.checkpoints >= (seed % 2 == 0 ? 4 : 1));
        assert_true(run.replayed_bytes > 0);
        assert_true(run.inherited_files > 0);
        assert_true(partition_log_start_offset(node->partitions[RETAINED].log) > 0);
        assert_int_equal(node->partitions[COMPACTED].records[0].state, RECORD_DURABLY_COMPACTED);
        assert_int_equal(node->partitions[FOLLOWER].incarnation, 1);
        wal_world_destroy(run.node);
    }
}

int main(void)
{
    static struct sweep sweeps[] = {
        {"power cut that loses all unsynced writes", STATUS_OK, MEMORY_CRASH_LOSES, false},
        {"power cut that tears writes", STATUS_OK, MEMORY_CRASH_TEARS, false},
        {"power cut while workers write", STATUS_OK, MEMORY_CRASH_TEARS, true},
        {"kill, then a power cut", STATUS_OK, MEMORY_CRASH_KILLS, false},
        {"I/O error", STATUS_IO, MEMORY_CRASH_TEARS, false},
        {"full disk", STATUS_NO_SPACE, MEMORY_CRASH_LOSES, false},
    };
    struct CMUnitTest tests[1 + ARRAY_COUNT(sweeps)] = {cmocka_unit_test(the_workload_reaches_what_it_is_for)};

    for (size_t i = 0; i < ARRAY_COUNT(sweeps); i++) {
        tests[1 + i] =
            (struct CMUnitTest){.name = sweeps[i].name, .test_func = sweep_all_calls, .initial_state = &sweeps[i]};
    }
    return cmocka_run_group_tests(tests, NULL, NULL);
}
