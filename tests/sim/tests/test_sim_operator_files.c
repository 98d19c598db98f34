/* Random series of what operators do to the files of a partition, on some or all of its replicas. After each step:
 *
 *     O1 every acknowledged record that some replica still had is served, at its offset
 *     O2 no offset is assigned twice
 *     O3 all replicas are in sync, take writes and report no damage, without a command
 *     O4 a loss is reported if all replicas share it
 *     O5 the leftovers of a copy are not set aside, unless the log has given up missing records before: then they may
 *        be the only copy of those, put back with their hidden files
 *
 * Arguments: the number of seeds, or the first and the last seed. A single seed is traced. */
#include "common/base/integers.h"
#include "storage-node/log/directory/offset_list.h"
#include "storage-node/log/directory/tail_directory.h"
#include "storage-node/log/log_state.h"
#include "storage-node/replica/set/replica_repair.h"
#include "tests/sim/checkers/peek.h"
#include "tests/sim/scenarios/stage.h"
#include "tests/sim/tests/test_world.h"
#include "tests/sim/world/process.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define TIMEOUT_NS (90 * NS_PER_SECOND)
#define SETTLE_NS (8 * NS_PER_SECOND)
#define NODES 3
#define STEPS 4
#define SEGMENTS 4 /* written before each step */
#define TOPIC "orders"

enum ending { STOP, KILL, POWER_CUT, KEEP_RUNNING, ENDINGS };

struct rig {
    struct stage *stage;
    struct cluster *cluster;
    struct prng prng;
    struct uuid topic_id;
    unsigned nodes;
    char directory[DISK_PATH_MAX];
    int64_t kept[SCRIPT_RECORDS_MAX]; /* by the number in a record's value: its offset; -1: every replica lost it */
    int count;
    int64_t end;
    bool skipped[NODES]; /* the node's log has given up its first records in an earlier step */
    struct errand errand;
};

struct copy {
    struct disk *disk;
    const char *from;
    const char *to;
};

static void ignore_line(void *context, uint64_t ms, const char *text)
{
    (void)context;
    (void)ms;
    (void)text;
}

static unsigned draw(struct rig *rig, size_t below)
{
    return (unsigned)prng_below(&rig->prng, below);
}

static const struct partition *replica_on(const struct rig *rig, unsigned node)
{
    return peek_replica(rig->cluster, CLUSTER_NODE_ID_FIRST + (int32_t)node, rig->topic_id, 0);
}

static struct log_files files_on(struct rig *rig, unsigned node)
{
    return (struct log_files){.disk = sim_disk(cluster_node(rig->cluster, node)), .directory = rig->directory};
}

static bool try_errand(struct rig *rig, struct errand errand)
{
    rig->errand = errand;
    rig->errand.topic = TOPIC;
    rig->errand.patience_ns = TIMEOUT_NS;
    stage_do(rig->stage, &rig->errand);
    return rig->errand.good;
}

static void run_errand(struct rig *rig, struct errand errand)
{
    if (!try_errand(rig, errand)) {
        fail_msg("O3: %s", rig->errand.refusal);
    }
}

static void write_segments(struct rig *rig, int segments)
{
    char value[SCRIPT_VALUE_MAX];

    for (int i = 0; i < segments; i++) {
        for (unsigned left = 1 + draw(rig, 3); left > 0; left--) {
            (void)snprintf(value, sizeof(value), "%d", rig->count);
            run_errand(rig, (struct errand){
                .kind = ERRAND_PRODUCE, .count = 1, .acks = -1, .producer_id = -1, .value = string_of(value)});
            assert_in_range(rig->errand.first_offset, rig->end, INT64_MAX); /* O2 */
            rig->kept[rig->count++] = rig->errand.first_offset;
            rig->end = rig->errand.first_offset + 1;
        }
        stage_run_for(rig->stage, 3 * NS_PER_SECOND);
    }
    stage_run_for(rig->stage, SETTLE_NS); /* for the checkpoints */
}

/* Returns whether there was such a record. */
static bool forget(struct rig *rig, int64_t from, int64_t to)
{
    bool any = false;

    for (int i = 0; i < rig->count; i++) {
        if (rig->kept[i] >= from && rig->kept[i] < to) {
            rig->kept[i] = -1;
            any = true;
        }
    }
    return any;
}

static void end_all(struct rig *rig, enum ending ending)
{
    for (unsigned i = 0; i < rig->nodes && ending != KEEP_RUNNING; i++) {
        if (ending == STOP) {
            cluster_stop(rig->cluster, cluster_node(rig->cluster, i));
            stage_run_for(rig->stage, SETTLE_NS);
        } else {
            sim_process_crash(cluster_node(rig->cluster, i), ending == KILL ? SIM_KILL : SIM_POWER_CUT);
        }
    }
}

/* In a random order. The pauses tempt a leader to decide without the replicas that are still down. */
static void start_all(struct rig *rig)
{
    const unsigned first = draw(rig, rig->nodes);

    for (unsigned i = 0; i < rig->nodes; i++) {
        struct sim_process *node = cluster_node(rig->cluster, (first + i) % rig->nodes);

        if (node->state == PROCESS_DOWN) {
            sim_process_start(node);
            stage_run_for(rig->stage, draw(rig, 2) * SETTLE_NS);
        }
    }
}

/* --- faults; each returns whether all replicas have lost a record --- */

static void note_segment(void *segments, const char *name, enum disk_kind kind)
{
    enum segment_part part;
    int64_t offset;

    if (kind == DISK_FILE && segment_name_parse(name, &offset, &part) && part == SEGMENT_LOG) {
        offset_list_add(segments, offset);
    }
}

/* Deletes some of the oldest or newest segments, or perhaps none. Returns the offset at which the rest borders them. */
static int64_t delete_segments(struct rig *rig, unsigned node, bool oldest)
{
    const struct log_files files = files_on(rig, node);
    const int parts = draw(rig, 2) == 0 ? 1 : SEGMENT_PART_COUNT;
    struct offset_list segments = {0};

    assert_int_equal(disk_list(files.disk, files.directory, note_segment, &segments), STATUS_OK);
    offset_list_sort(&segments);
    const size_t border = draw(rig, segments.count);
    const int64_t offset = segments.offsets[border];

    for (size_t i = oldest ? 0 : border; i < (oldest ? border : segments.count); i++) {
        for (int part = 0; part < parts; part++) {
            assert_int_equal(segment_remove_part(&files, segments.offsets[i], (enum segment_part)part, ""), STATUS_OK);
        }
    }
    assert_int_equal(log_sync_names(&files), STATUS_OK);
    sim_say(stage_world(rig->stage), "operator: node %u keeps %s %" PRId64, node + 1, oldest ? "from" : "to", offset);
    offset_list_free(&segments);
    return offset;
}

static bool delete_oldest(struct rig *rig)
{
    const enum ending ending = (enum ending)draw(rig, ENDINGS);
    const int64_t start = replica_on(rig, 0)->log->log_start;
    int64_t first = INT64_MAX;

    end_all(rig, ending);
    for (unsigned i = 0; i < rig->nodes; i++) {
        first = int64_min(first, delete_segments(rig, i, true));
    }
    if (ending == KEEP_RUNNING) {
        (void)try_errand(rig, (struct errand){.kind = ERRAND_CONSUME, .offset = start, .once = true});
    }
    return forget(rig, 0, first);
}

/* Like a backup that has reached the checkpoints later than the partition. */
static bool delete_newest(struct rig *rig)
{
    int64_t end = 0;

    end_all(rig, (enum ending)draw(rig, KEEP_RUNNING));
    for (unsigned i = 0; i < rig->nodes; i++) {
        end = int64_max(end, delete_segments(rig, i, false));
    }
    return forget(rig, end, INT64_MAX);
}

static void copy_if_absent(void *context, const char *name, enum disk_kind kind)
{
    const struct copy *copy = context;
    char from[DISK_PATH_MAX];
    char to[DISK_PATH_MAX];
    uint8_t *data;
    size_t size;

    assert_int_equal(path_join(copy->from, name, from), STATUS_OK);
    assert_int_equal(path_join(copy->to, name, to), STATUS_OK);
    if (kind == DISK_FILE && path_probe(copy->disk, to, FILE_READ) == STATUS_NOT_FOUND) {
        assert_int_equal(disk_read_file(copy->disk, from, INT32_MAX, &data, &size), STATUS_OK);
        assert_int_equal(disk_replace_file(copy->disk, to, bytes_of(data, size)), STATUS_OK);
        memory_free(data);
    }
}

static void copy_on_all(struct rig *rig, const char *from, const char *to)
{
    for (unsigned i = 0; i < rig->nodes; i++) {
        struct copy copy = {files_on(rig, i).disk, from, to};

        assert_int_equal(disk_make_directories(copy.disk, to), STATUS_OK);
        assert_int_equal(disk_list(copy.disk, from, copy_if_absent, &copy), STATUS_OK);
    }
}

static bool copy_in_two_passes(struct rig *rig)
{
    char first_pass[DISK_PATH_MAX];

    (void)snprintf(first_pass, sizeof(first_pass), "/data/pass%d", rig->count);
    copy_on_all(rig, rig->directory, first_pass);
    write_segments(rig, SEGMENTS);
    run_errand(rig, (struct errand){.kind = ERRAND_DELETE_RECORDS, .offset = rig->end - 1});
    (void)forget(rig, 0, rig->end - 1);
    stage_run_for(rig->stage, SETTLE_NS);
    end_all(rig, (enum ending)draw(rig, KEEP_RUNNING));
    copy_on_all(rig, first_pass, rig->directory);
    return false;
}

/* --- the checker --- */

static void note_report(void *reported, const struct partition *partition, const struct repair_report *report)
{
    (void)partition;
    assert_int_equal(report->state, REPAIR_LOST); /* O3 */
    *(bool *)reported = true;
}

static void refuse_set_aside(void *context, const char *name, enum disk_kind kind)
{
    (void)context;
    (void)kind;
    assert_null(strstr(name, TAIL_DIRECTORY_ENDING)); /* O5 */
}

static void check(struct rig *rig, bool lost)
{
    struct partition_image row;
    bool reported = false;
    int32_t at = 0;

    assert_true(peek_row(rig->cluster, rig->topic_id, 0, &row));
    assert_int_equal(row.isr_count, rig->nodes); /* O3 */
    for (unsigned i = 0; i < rig->nodes; i++) {
        replica_set_each_repair(replica_on(rig, i)->set, note_report, &reported);
        struct disk *disk = files_on(rig, i).disk;

        assert_true(rig->skipped[i] || disk_list(disk, "/data/a", refuse_set_aside, NULL) == STATUS_OK);
        rig->skipped[i] |= path_probe(disk, "/data/a/" TOPIC "-0/" SKIPPED_FILE_NAME, FILE_READ) == STATUS_OK;
    }
    assert_true(reported || !lost); /* O4 */
    write_segments(rig, SEGMENTS);
    run_errand(rig, (struct errand){.kind = ERRAND_OFFSETS});
    run_errand(rig, (struct errand){.kind = ERRAND_CONSUME, .offset = rig->errand.first_offset});
    for (int i = 0; i < rig->count; i++) { /* O1 */
        while (at < rig->errand.record_count && rig->errand.records[at].offset < rig->kept[i]) {
            at++;
        }
        if (rig->kept[i] >= 0) {
            assert_int_equal(rig->errand.records[at].offset, rig->kept[i]);
            assert_int_equal(strtol(rig->errand.records[at].value, NULL, 10), i);
        }
    }
    assert_null(sim_failure(stage_world(rig->stage)));
}

static struct rig *rig_create(uint64_t seed, bool trace)
{
    static const char *const node_settings[] = {"log.dirs=/data/a", "log.flush.offset.checkpoint.interval.ms=1000",
                                                "log.scrub.interval.ms=20000", NULL};
    const char *const settings[] = {"segment.ms=2000", seed % 2 ? "min.insync.replicas=2" : NULL, NULL};
    struct rig *rig = memory_alloc_zero(1, sizeof(*rig));

    print_message("seed %" PRIu64 "\n", seed);
    *rig = (struct rig){.nodes = seed % 4 == 0 ? 1 : NODES, .directory = "/data/a/" TOPIC "-0"};
    prng_init(&rig->prng, seed);
    rig->stage = stage_create(&(struct stage_options){.seed = seed,
                                                      .trace = trace,
                                                      .controllers = 1,
                                                      .nodes = rig->nodes,
                                                      .loops = 1,
                                                      .node_settings = node_settings,
                                                      .tell = ignore_line});
    rig->cluster = stage_cluster(rig->stage);
    cluster_start(rig->cluster);
    assert_true(stage_run_until(rig->stage, cluster_ready, rig->cluster, TIMEOUT_NS));
    run_errand(rig, (struct errand){
        .kind = ERRAND_CREATE_TOPIC, .partitions = 1, .replicas = (int16_t)rig->nodes, .settings = settings});
    write_segments(rig, SEGMENTS);
    rig->topic_id = topic_image_id(image_topic_by_name(peek_image(rig->cluster), STRING(TOPIC)));
    return rig;
}

static void run_seed(uint64_t seed, bool trace)
{
    static bool (*const faults[])(struct rig *rig) = {delete_oldest, delete_oldest, delete_newest, copy_in_two_passes};
    struct rig *rig = rig_create(seed, trace);

    for (int step = 0; step < STEPS; step++) {
        const bool lost = faults[draw(rig, ARRAY_COUNT(faults))](rig);

        start_all(rig);
        stage_run_for(rig->stage, TIMEOUT_NS);
        check(rig, lost);
    }
    stage_destroy(rig->stage);
    memory_free(rig);
}

static void the_rest_of_a_log_is_served(void **state)
{
    const uint64_t *seeds = *state;

    for (uint64_t seed = seeds[0]; seed <= seeds[1]; seed++) {
        run_seed(seed, seeds[0] == seeds[1]);
    }
}

static void count_set_aside(void *count, const char *name, enum disk_kind kind)
{
    (void)kind;
    *(int *)count += strstr(name, TAIL_DIRECTORY_ENDING) != NULL;
}

static void every_replica_sets_aside_what_is_put_back_with_its_hidden_files(void **state)
{
    struct rig *rig = rig_create(1, false);

    (void)state;
    end_all(rig, STOP);
    copy_on_all(rig, rig->directory, "/data/saved");
    for (unsigned i = 0; i < rig->nodes; i++) {
        const struct log_files files = files_on(rig, i);

        assert_int_equal(segment_remove_part(&files, 0, SEGMENT_LOG, ""), STATUS_OK);
    }
    start_all(rig);
    stage_run_for(rig->stage, TIMEOUT_NS);
    end_all(rig, STOP);
    copy_on_all(rig, "/data/saved", rig->directory);
    start_all(rig);
    stage_run_for(rig->stage, SETTLE_NS);
    for (unsigned i = 0; i < rig->nodes; i++) {
        int count = 0;

        assert_int_equal(disk_list(files_on(rig, i).disk, "/data/a", count_set_aside, &count), STATUS_OK);
        assert_int_equal(count, 1);
    }
    stage_destroy(rig->stage);
    memory_free(rig);
}

int main(int argc, char **argv)
{
    uint64_t seeds[] = {argc > 2 ? strtoull(argv[1], NULL, 10) : 1, argc > 1 ? strtoull(argv[argc - 1], NULL, 10) : 24};
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_prestate(the_rest_of_a_log_is_served, seeds),
        cmocka_unit_test(every_replica_sets_aside_what_is_put_back_with_its_hidden_files),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
