/* Damage to the files of a stopped controller, in the simulation of whole quorums. */
#include "common/base/memory.h"
#include "controller/quorum/wal.h"
#include "tests/unit/quorum/world.h"

#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <cmocka.h>

#include <stdio.h>
#include <stdlib.h>

#define DIRECTORY "/data/quorum"
#define FILES_MAX 256

enum damage { FLIPPED, ZEROED, SHORTENED, MISSING, OLDER, DAMAGE_COUNT };

struct files {
    size_t count;
    char paths[FILES_MAX][80];
};

static int compare_paths(const void *a, const void *b)
{
    return strcmp(a, b);
}

static struct files find_files(const struct world_node *node, const char *prefix)
{
    struct files files = {0};

    for (size_t i = 0; i < node->disk.now.count; i++) {
        const char *path = node->disk.now.names[i].path;

        if (strncmp(path, prefix, strlen(prefix)) == 0) {
            assert_true(files.count < FILES_MAX);
            (void)snprintf(files.paths[files.count++], sizeof(files.paths[0]), "%s", path);
        }
    }
    qsort(files.paths, files.count, sizeof(files.paths[0]), compare_paths);
    return files;
}

/* Hits the block in the middle of the used part. An older version of a segment has zeros from there on. */
static void damage_file(struct world_node *node, const char *path, enum damage damage)
{
    struct disk *disk = &node->disk.disk;
    uint8_t *data;
    size_t size;

    assert_int_equal(disk_read_file(disk, path, INT32_MAX, &data, &size), STATUS_OK);
    size_t used = size;

    while (used > 0 && data[used - 1] == 0) {
        used--;
    }
    const size_t at = used / 2 / WAL_ALIGNMENT * WAL_ALIGNMENT;

    if (damage == FLIPPED) {
        data[at] ^= 1;
    } else {
        memset(data + at, 0, damage == ZEROED && size - at > WAL_ALIGNMENT ? WAL_ALIGNMENT : size - at);
    }
    assert_int_equal(damage == MISSING ? disk_remove(disk, path)
                                       : disk_replace_file(disk, path, bytes_of(data, damage == SHORTENED ? at : size)),
                     STATUS_OK);
    assert_int_equal(disk_sync_parent(disk, path), STATUS_OK);
    memory_free(data);
}

static void damage_last(struct world_node *node, const char *prefix, enum damage damage)
{
    const struct files files = find_files(node, prefix);

    assert_true(files.count > 0);
    damage_file(node, files.paths[files.count - 1], damage);
}

static struct world *start_world(uint64_t seed, int nodes)
{
    struct world *world = memory_alloc_zero(1, sizeof(*world));

    world_init(world, seed, nodes);
    world_start_all(world);
    world_run(world, 3 * NS_PER_SECOND);
    return world;
}

static void commit(struct world *world, uint64_t count)
{
    const uint64_t before = world->answered_ok;

    for (uint64_t i = 0; i < count; i++) {
        assert_int_not_equal(world_leader(world), -1);
        world_propose(world, world_leader(world), 100);
        world_run(world, 50 * NS_PER_MS);
    }
    world_run(world, NS_PER_SECOND);
    assert_int_equal(world->answered_ok, before + count);
}

static void cut_power(struct world *world)
{
    for (int i = 0; i < world->node_count; i++) {
        if (world->nodes[i].quorum != NULL) {
            world_crash(world, i, MEMORY_CRASH_LOSES);
        }
    }
}

static void end_world(struct world *world)
{
    assert_string_equal(world->violation, "");
    world_deinit(world);
    memory_free(world);
}

static void expect_repair(struct world *world, const struct world_node *damaged)
{
    world_heal(world);
    world_run(world, 30 * NS_PER_SECOND);
    assert_string_equal(world->violation, "");
    commit(world, 1);
    assert_true(world_is_even(world));
    assert_false(quorum_find_trouble(damaged->quorum).refilling);
}

/* `segment`: the first, the middle or the last of three, or else the only one. */
static void run_with_lagging_voter(enum damage damage, size_t segment)
{
    struct world *world = start_world(1, 3);
    const int lagging = (world_leader(world) + 1) % 3;
    struct world_node *damaged = &world->nodes[(lagging + 1) % 3];

    world_crash(world, lagging, MEMORY_CRASH_LOSES);
    do {
        commit(world, 1);
    } while (segment < 3 && find_files(damaged, DIRECTORY "/wal-").count < 3);
    cut_power(world);
    const struct files files = find_files(damaged, DIRECTORY "/wal-");

    assert_int_equal(files.count, segment < 3 ? 3 : 1);
    damage_file(damaged, files.paths[segment % 3], damage);
    for (int start = 0; start < 2; start++) {
        assert_true(world_start(world, damaged->id) && world_start(world, lagging));
        world_run(world, 5 * NS_PER_SECOND);
        assert_int_equal(world_leader(world), -1);
        assert_true(quorum_find_trouble(damaged->quorum).refilling);
        assert_int_equal(find_files(damaged, DIRECTORY ".damaged/wal-").count, files.count - (damage == MISSING));
        cut_power(world);
        damage_last(damaged, DIRECTORY "/wal-", MISSING); /* the original files must outlast a second damage */
    }
    expect_repair(world, damaged);
    end_world(world);
}

static void a_damaged_and_a_lagging_voter_wait_for_the_intact_one(void **state)
{
    (void)state;
    for (int damage = 0; damage < DAMAGE_COUNT; damage++) {
        for (size_t segment = 0; segment < 4; segment++) {
            run_with_lagging_voter((enum damage)damage, segment);
        }
    }
}

static void a_crash_at_any_operation_of_a_refill_is_survived(void **state)
{
    bool crashed = true;

    (void)state;
    for (uint64_t operation = 1; crashed; operation++) {
        struct world *world = start_world(operation, 3);
        struct world_node *node = &world->nodes[0];

        commit(world, 3);
        world_crash(world, 0, MEMORY_CRASH_LOSES);
        damage_last(node, DIRECTORY "/wal-", SHORTENED);
        node->disk.fail_at = node->disk.operations + operation;
        if (!world_start(world, 0)) {
            memory_disk_crash(&node->disk, MEMORY_CRASH_TEARS);
        }
        world_run(world, 5 * NS_PER_SECOND);
        crashed = node->quorum == NULL || quorum_find_trouble(node->quorum).refilling;
        expect_repair(world, node);
        end_world(world);
    }
}

static bool count_snapshot(void *entries, struct bytes snapshot)
{
    *(uint64_t *)entries = snapshot.data[23]; /* the low byte of world_node.entries */
    return true;
}

static bool count_entry(void *entries, uint64_t term, struct bytes entry)
{
    (void)term;
    (void)entry;
    ++*(uint64_t *)entries;
    return true;
}

static bool confirm(void *entries, const struct quorum_members *before, struct buffer *snapshot)
{
    const uint8_t data[24] = {[23] = (uint8_t)*(uint64_t *)entries};

    buffer_append(snapshot, data, sizeof(data));
    return before->count > 0;
}

/* Rebuilds the quorum from node 0, which must then lead. Returns the number of entries that it has. */
static uint64_t recover(struct world *world)
{
    const struct quorum_rebuilder rebuilder = {count_snapshot, count_entry, confirm};
    char error[QUORUM_ERROR_MAX];
    uint64_t entries = 0;

    world->options.directory_id.data[0] = 1; /* as world_start sets it */
    assert_int_equal(quorum_rebuild(&world->nodes[0].env, &world->options, &rebuilder, &entries, error), STATUS_OK);
    assert_true(find_files(&world->nodes[0], DIRECTORY ".old/wal-").count > 0);
    memset(world->leaders, 0, world->leaders_capacity * sizeof(*world->leaders)); /* a new quorum repeats terms */
    assert_true(world_start(world, 0));
    world_run(world, NS_PER_SECOND);
    assert_int_equal(world_leader(world), 0);
    return world->nodes[0].entries;
}

static void a_damaged_sole_voter_needs_recovery_which_keeps_what_is_intact(void **state)
{
    struct world *world = start_world(1, 1);
    struct world_node *node = &world->nodes[0];

    (void)state;
    commit(world, 35);
    cut_power(world);
    const struct files files = find_files(node, DIRECTORY "/wal-");

    damage_file(node, files.paths[0], ZEROED); /* a snapshot covers these entries */
    for (size_t i = 1; i < files.count; i++) {
        memory_disk_contents(&node->disk, files.paths[i])->data[0] ^= 1; /* so the log can begin nowhere else */
    }
    assert_false(world_start(world, 0));
    assert_non_null(strstr(node->fatal_text, "--recover"));
    assert_int_equal(find_files(node, DIRECTORY "/wal-").count, files.count);
    assert_int_equal(recover(world), 35);
    end_world(world);
}

static void damaged_voters_never_found_an_empty_quorum(void **state)
{
    struct world *world = start_world(1, 3);

    (void)state;
    commit(world, 16);
    cut_power(world);
    for (int i = 0; i < 3; i++) {
        damage_last(&world->nodes[i], DIRECTORY "/wal-", MISSING);
    }
    world_start_all(world);
    world_run(world, 10 * NS_PER_SECOND);
    assert_int_equal(world_leader(world), -1);
    cut_power(world);
    assert_in_range(recover(world), 8, 15);
    end_world(world);
}

/* Stops all voters. The one after `lagging` has an older directory; returns the last index of the third. */
static uint64_t put_back_older_directory(struct world *world, int lagging)
{
    struct world_node *older = &world->nodes[(lagging + 1) % 3];
    struct world_node *intact = &world->nodes[(lagging + 2) % 3];
    struct disk *disk = &older->disk.disk;
    const struct files files = find_files(older, DIRECTORY "/");
    struct buffer copies[FILES_MAX] = {0};

    for (size_t i = 0; i < files.count; i++) {
        const struct buffer *contents = memory_disk_contents(&older->disk, files.paths[i]);

        buffer_append(&copies[i], contents->data, contents->size);
    }
    world_crash(world, lagging, MEMORY_CRASH_LOSES);
    world_run(world, 2 * NS_PER_SECOND);
    commit(world, 5);
    const uint64_t last_index = quorum_look(intact->quorum).last_index;

    cut_power(world);
    world_replace_disk(world, older->id);
    for (size_t i = 0; i < files.count; i++) {
        assert_int_equal(disk_replace_file(disk, files.paths[i], buffer_bytes(&copies[i])), STATUS_OK);
        buffer_deinit(&copies[i]);
    }
    return last_index;
}

static void an_older_directory_does_not_outvote_a_voter_that_starts_with_it(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 12; seed++) {
        struct world *world = start_world(seed, 3);
        const int lagging = (int)(seed % 3);

        commit(world, 1);
        (void)put_back_older_directory(world, lagging);
        world_start_all(world);
        world_run(world, 2 * NS_PER_SECOND);
        assert_int_equal(world_leader(world), (lagging + 2) % 3);
        commit(world, 2);
        end_world(world);
    }
}

/* With `same_term`, the lost entries and those that would replace them differ only in their contents. */
static void run_with_older_directory(bool same_term)
{
    struct world *world = start_world(1, 3);
    const int lagging = (world_leader(world) + (same_term ? 0 : 1)) % 3;
    struct world_node *older = &world->nodes[(lagging + 1) % 3];
    struct world_node *intact = &world->nodes[(lagging + 2) % 3];
    const uint64_t last_index = put_back_older_directory(world, lagging);

    /* These two cannot know what they lack, and start a second history. */
    memset(world->leaders, 0, world->leaders_capacity * sizeof(*world->leaders));
    memset(world->history, 0, world->history_capacity * sizeof(*world->history));
    assert_true(world_start(world, older->id) && world_start(world, lagging));
    world_run(world, 2 * NS_PER_SECOND);
    commit(world, 8);
    assert_int_equal(older->term == intact->term, same_term);
    assert_true(world_start(world, intact->id));
    world_run(world, 2 * NS_PER_SECOND);
    assert_int_equal(quorum_look(intact->quorum).last_index, last_index);
    assert_int_equal(quorum_find_trouble(intact->quorum).foreign_id, world_leader(world));
    end_world(world);
}

static void an_older_directory_cannot_cut_committed_entries_of_a_restarted_voter(void **state)
{
    (void)state;
    run_with_older_directory(false);
    run_with_older_directory(true);
}

static uint64_t number_from_environment(const char *name, uint64_t otherwise)
{
    const char *text = getenv(name);

    return text != NULL ? strtoull(text, NULL, 10) : otherwise;
}

static void a_quorum_survives_damage_to_any_file_among_other_faults(void **state)
{
    const uint64_t first = number_from_environment("MILLRACE_SEED", 1);

    (void)state;
    for (uint64_t seed = first; seed < first + number_from_environment("MILLRACE_SEEDS", 100); seed++) {
        struct world *world = start_world(seed, 2 + (int)(seed % 4));
        struct world_node *node = &world->nodes[0];

        if (getenv("MILLRACE_VERBOSE") != NULL) {
            print_message("seed %llu\n", (unsigned long long)seed);
        }
        commit(world, 1);
        world->faults = (struct world_faults){.lose = true, .reorder = true, .cut = true, .crash = true, .pause = true};
        /* Only a kill leaves the checkpoint exact; after a power failure it can lag. */
        do {
            world_shake(world, prng_below(&world->prng, 4 * NS_PER_SECOND));
            assert_string_equal(world->violation, "");
        } while (node->quorum == NULL || node->entries == 0);
        world_crash(world, 0, MEMORY_CRASH_KEEPS);
        const struct files files = find_files(node, DIRECTORY "/");

        damage_file(node, files.paths[prng_below(&world->prng, files.count)], (enum damage)(seed % DAMAGE_COUNT));
        world_shake(world, 5 * NS_PER_SECOND);
        expect_repair(world, node);
        end_world(world);
    }
}

static void a_leftover_of_a_deleted_segment_is_no_damage(void **state)
{
    struct world *world = start_world(1, 1);
    struct world_node *node = &world->nodes[0];
    const struct files files = find_files(node, DIRECTORY "/wal-");
    uint8_t *data;
    size_t size;

    (void)state;
    assert_int_equal(disk_read_file(&node->disk.disk, files.paths[0], INT32_MAX, &data, &size), STATUS_OK);
    while (find_files(node, files.paths[0]).count > 0) {
        commit(world, 20);
    }
    cut_power(world);
    assert_int_equal(disk_replace_file(&node->disk.disk, files.paths[0], bytes_of(data, size)), STATUS_OK);
    memory_free(data);
    assert_true(world_start(world, 0));
    expect_repair(world, node);
    end_world(world);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_damaged_and_a_lagging_voter_wait_for_the_intact_one),
        cmocka_unit_test(a_crash_at_any_operation_of_a_refill_is_survived),
        cmocka_unit_test(a_damaged_sole_voter_needs_recovery_which_keeps_what_is_intact),
        cmocka_unit_test(damaged_voters_never_found_an_empty_quorum),
        cmocka_unit_test(an_older_directory_does_not_outvote_a_voter_that_starts_with_it),
        cmocka_unit_test(an_older_directory_cannot_cut_committed_entries_of_a_restarted_voter),
        cmocka_unit_test(a_quorum_survives_damage_to_any_file_among_other_faults),
        cmocka_unit_test(a_leftover_of_a_deleted_segment_is_no_damage),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
