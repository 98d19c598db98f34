/* Finding damage in a closed log, and giving up its damaged records. */
#include "tests/unit/log/world.h"

#include "common/base/memory.h"
#include "storage-node/log/directory/checkpoint.h"
#include "storage-node/log/directory/log_directory.h"
#include "storage-node/log/log_damage.h"
#include "storage-node/log/offline/log_salvage.h"

#include <stdio.h>

#define SEGMENT_BATCHES 4
#define PRODUCER 7
#define MEMORY_CRASH_KINDS (MEMORY_CRASH_TEARS + 1)
#define OFFSETS_MAX 32

enum harm { FLIP_RECORD, FLIP_OFFSET, SHORTEN, REMOVE, FLIP_RECORD_AND_INDEX, FLIP_RECORD_AND_STRAY, OTHER_LOG };

/* One letter for each offset. p: a plain record; t: one of a transaction; A and C: its markers. */
struct example {
    const char *before;
    enum harm harm;
    int offset;
    const char *after; /* also -: lost; x: a record of an aborted transaction */
    int outcome;       /* enum salvage_outcome; -1: no transaction is affected */
};

static const struct example EXAMPLES[] = {
    {"pppppppppppp", FLIP_RECORD, 5, "ppppp-pppppp", -1},
    {"pppppppppppp", FLIP_RECORD, 9, "ppppppppp-pp", -1},
    {"pppppppppppp", FLIP_OFFSET, 4, "pppp-ppppppp", -1},
    {"pppppppppppp", FLIP_OFFSET, 11, "ppppppppppp-", -1},
    {"pppppppppppp", SHORTEN, 6, "pppppp--pppp", -1},
    {"pppppppppppp", SHORTEN, 10, "pppppppppp--", -1},
    {"pppppppppppp", REMOVE, 0, "----pppppppp", -1},
    {"pppppppppppp", REMOVE, 4, "pppp----pppp", -1},
    {"pppppppppppp", REMOVE, 8, "pppppppp----", -1},
    {"pppppppppppp", FLIP_RECORD_AND_STRAY, 5, "ppppp-pppppp", -1},
    {"pppppppppppp", OTHER_LOG, 4, "pppp----pppp", -1},
    {"pppppppppppp", OTHER_LOG, 8, "pppppppp----", -1},
    {"ppp", REMOVE, 0, "---", -1},
    {"ptpppAppptCp", FLIP_RECORD, 5, "pxpppAppptCp", SALVAGE_ABORT_RESTORED},
    {"ptpppAppptCp", FLIP_RECORD, 1, "p-pppAppptCp", -1},
    {"ptpppAppptCp", FLIP_RECORD_AND_INDEX, 5, "p-ppp-ppptCp", SALVAGE_DISCARDED},
    {"ptpppAppptCp", REMOVE, 4, "p-pp----ptCp", SALVAGE_DISCARDED},
    {"ptppppppptCp", FLIP_RECORD, 5, "ptppp-ppptCp", SALVAGE_COMMITTED},
    {"ptpppCppptAp", FLIP_RECORD, 5, "pxppp-pppxAp", SALVAGE_ABORTED},
    {"ptpppCpppppp", FLIP_RECORD, 5, "ptppp-pppppp", SALVAGE_OPEN},
};

static void stop_cleanly(struct world *world, int64_t end)
{
    struct checkpoint_draft draft;

    world_stop(world);
    world->recovery_point = end;
    checkpoint_draft_init(&draft);
    checkpoint_draft_add_owner(&draft,
                               &(struct checkpoint_entry){.topic = STRING("events"), .partition = 3, .offset = end});
    assert_int_equal(checkpoint_draft_write_owners(&draft, &world->memory.disk, WORLD_AROUND "/" CHECKPOINT_OWNERS),
                     STATUS_OK);
    checkpoint_draft_deinit(&draft);
    assert_int_equal(log_directory_clean_write(&world->memory.disk, WORLD_AROUND, 1), STATUS_OK);
}

static const char *path_of(int offset, const char *ending)
{
    char name[SEGMENT_NAME_ROOM];

    (void)snprintf(name, sizeof(name), "%020d%s", offset - (offset % SEGMENT_BATCHES), ending);
    return world_path(name);
}

static void do_harm(struct world *world, const struct example *example)
{
    struct disk *disk = &world->memory.disk;
    const struct buffer *log = memory_disk_contents(&world->memory, path_of(example->offset, ".log"));
    uint8_t *bytes = memory_copy(log->data, log->size);
    size_t position = 0;

    for (int i = example->offset - (example->offset % SEGMENT_BATCHES); i < example->offset; i++) {
        position += world->sent[i].bytes.size;
    }
    bytes[position + (example->harm == FLIP_OFFSET ? 6 : RECORD_BATCH_HEADER_SIZE)] ^= 1;
    if (example->harm == OTHER_LOG) {
        const struct batch_recipe made = recipe(10, 999);
        const struct space other = batch_of_recipe(&made);

        batch_assign(other, example->offset, world->leader_epoch);
        memcpy(bytes, other.data, other.size);
        memory_free(other.data);
    } else if (example->harm == FLIP_RECORD_AND_STRAY) {
        assert_int_equal(disk_replace_file(disk, world_path("00000000000000000002.log"), bytes_of("", 0)), STATUS_OK);
    }
    assert_int_equal(disk_replace_file(disk, path_of(example->offset, ".log"),
                                       bytes_of(bytes, example->harm == SHORTEN ? position + 9 : log->size)),
                     STATUS_OK);
    memory_free(bytes);
    if (example->harm == REMOVE || example->harm == FLIP_RECORD_AND_INDEX) {
        assert_int_equal(disk_remove(disk, path_of(example->offset, example->harm == REMOVE ? ".log" : ".txnindex")),
                         STATUS_OK);
    }
    assert_int_equal(disk_sync_directory(disk, WORLD_DIRECTORY), STATUS_OK);
}

static struct world *damaged_world(const struct example *example)
{
    void *state = NULL;
    struct append_result result;
    int32_t sequence = 0;

    assert_int_equal(world_setup(&state), 0);
    struct world *world = state;

    world->config = world_config(SEGMENT_BATCHES * 90);
    world_open(world, false);
    for (const char *kind = example->before; *kind != '\0'; kind++) {
        struct batch_recipe made = *kind == 't' ? recipe_of_producer(PRODUCER, 0, sequence++, 1) : recipe(10, 1000);

        made.transactional = *kind == 't';
        made.value_size = 10;
        const struct space batch =
            *kind == 'p' || *kind == 't' ? batch_of_recipe(&made) : batch_of_marker(PRODUCER, 0, *kind == 'C');

        assert_int_equal(world_append_batch(world, batch, &result), APPEND_OK);
        assert_int_equal(partition_log_flush(world->log), STATUS_OK);
        assert_true(world_sync(world));
    }
    (void)world_maintain(world, world->wall_ms, 0);
    stop_cleanly(world, (int64_t)world->sent_count);
    do_harm(world, example);
    return world;
}

/* END: there is no damage. */
static enum status salvage(struct world *world, int *outcome)
{
    struct log_inspection log;
    struct log_salvage plan;

    assert_int_equal(log_inspection_init(&log, &world->memory.disk, WORLD_DIRECTORY), STATUS_OK);
    assert_int_equal(log_salvage_plan(&plan, &log), STATUS_OK);
    *outcome = plan.transaction_count > 0 ? (int)plan.transactions[0].outcome : -1;
    const enum status status = plan.needed ? log_salvage_apply(&plan) : STATUS_END;

    log_salvage_deinit(&plan);
    log_inspection_deinit(&log);
    return status;
}

static void mark_aborted(void *letter, int64_t producer_id, int64_t first_offset)
{
    (void)first_offset;
    assert_int_equal(producer_id, PRODUCER);
    *(char *)letter = 'x';
}

/* Also ends the world. */
static void expect_salvaged(struct world *world, const struct example *example)
{
    const int64_t end = (int64_t)strlen(example->before);
    char found[OFFSETS_MAX] = "";
    void *state = world;
    int outcome;

    assert_int_equal(salvage(world, &outcome), STATUS_END);
    world_open(world, true);
    assert_false(partition_log_damage(world->log, NULL));
    assert_int_equal(partition_log_take_reindexed(world->log), 0);
    assert_int_equal(partition_log_end_offset(world->log), end);
    for (int64_t offset = 0; offset < end; offset++) {
        struct log_slice slice;

        assert_int_equal(partition_log_read(world->log, offset, end, 1, true, &slice), STATUS_OK);
        found[offset] = example->before[offset];
        if (slice.first_offset != offset || slice.size == RECORD_BATCH_HEADER_SIZE) {
            found[offset] = '-';
        } else if (found[offset] == 't') {
            assert_int_equal(partition_log_aborted(world->log, offset, offset + 1, mark_aborted, &found[offset]),
                             STATUS_OK);
        }
        file_unref(slice.file);
    }
    assert_string_equal(found, example->after);
    assert_int_equal(partition_log_first_unstable(world->log, end) >= 0, example->outcome == SALVAGE_OPEN);
    assert_int_equal(world_teardown(&state), 0);
}

static void only_what_was_announced_is_lost_and_the_original_is_kept(void **state)
{
    (void)state;
    for (const struct example *example = EXAMPLES; example < EXAMPLES + ARRAY_COUNT(EXAMPLES); example++) {
        struct world *world = damaged_world(example);
        struct buffer original = {0};
        int outcome;

        if (example->harm != REMOVE) {
            const struct buffer *log = memory_disk_contents(&world->memory, path_of(example->offset, ".log"));

            buffer_append(&original, log->data, log->size);
        }
        assert_int_equal(salvage(world, &outcome), STATUS_OK);
        assert_int_equal(outcome, example->outcome);
        if (example->harm != REMOVE) {
            const struct buffer *kept =
                memory_disk_contents(&world->memory, path_of(example->offset, ".log" SALVAGE_ORIGINAL "1"));

            assert_true(bytes_equal(buffer_bytes(kept), buffer_bytes(&original)));
        }
        buffer_deinit(&original);
        expect_salvaged(world, example);
    }
}

static void a_log_that_was_opened_with_its_damage_is_salvaged_alike(void **state)
{
    (void)state;
    for (const struct example *example = EXAMPLES; example < EXAMPLES + ARRAY_COUNT(EXAMPLES); example++) {
        struct world *world = damaged_world(example);
        int outcome;

        world_open(world, true);
        partition_log_suspect(world->log, example->offset);
        world_work(world);
        stop_cleanly(world, (int64_t)strlen(example->before));
        assert_int_equal(salvage(world, &outcome), STATUS_OK);
        assert_int_equal(world_count_files(world, ".damaged"), 0);
        expect_salvaged(world, example);
    }
}

static void a_second_run_completes_one_that_lost_power_at_any_step(void **state)
{
    (void)state;
    for (const struct example *example = EXAMPLES; example < EXAMPLES + ARRAY_COUNT(EXAMPLES); example++) {
        enum status status = STATUS_IO;

        for (uint64_t step = 0; status != STATUS_OK; step++) {
            struct world *world = damaged_world(example);
            int outcome;

            world->memory.fail_at = world->memory.operations + 1 + (step / MEMORY_CRASH_KINDS);
            status = salvage(world, &outcome);
            memory_disk_crash(&world->memory, (enum memory_crash)(step % MEMORY_CRASH_KINDS));
            if (status != STATUS_OK) {
                (void)salvage(world, &outcome);
            }
            expect_salvaged(world, example);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_what_was_announced_is_lost_and_the_original_is_kept),
        cmocka_unit_test(a_log_that_was_opened_with_its_damage_is_salvaged_alike),
        cmocka_unit_test(a_second_run_completes_one_that_lost_power_at_any_step),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
