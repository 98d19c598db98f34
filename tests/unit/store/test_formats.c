/* Names, data objects, manifests and tasks, on a store that holds one object. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/base/crc32c.h"
#include "common/base/endian.h"
#include "common/batch/batch_builder.h"
#include "common/store/envelope.h"
#include "common/store/manifest.h"
#include "common/store/marker.h"
#include "common/store/task.h"
#include "tests/fuzz/loop.h"

#include <stdio.h>

#define BATCHES 20
#define CHUNK_BYTES 1000

static struct {
    struct fuzz_loop loop;
    struct store store;
    struct store_call call;
    struct buffer object;
    struct buffer log; /* BATCHES batches of two records each, from offset 100 */
    size_t positions[BATCHES + 1];
    struct store_task task;
    enum status result; /* of the task's work */
    enum status ended;
    int ends;
    int retries;
} world;

static int64_t small_thresholds(const char *name, int64_t usual, int64_t least, int64_t most)
{
    (void)least, (void)most;
    return strcmp(name, "store.chunk_bytes") == 0 ? CHUNK_BYTES : strcmp(name, "store.read_bytes") == 0 ? 300 : usual;
}

static enum status one_put(struct store *store, struct store_call *call, const char *name,
                           const struct store_body *body)
{
    const size_t size = store_body_size(body);
    struct store_body_reader reader = {.body = body};

    (void)store, (void)name;
    buffer_clear(&world.object);
    return store_body_next(&reader, call, (struct space){.data = buffer_reserve(&world.object, size), .size = size},
                           &world.object.size);
}

static enum status one_get(struct store *store, struct store_call *call, const char *name, struct store_range range,
                           struct buffer *into)
{
    (void)store, (void)call, (void)name;
    buffer_append(into, world.object.data + range.offset, range.whole ? world.object.size : range.size);
    return STATUS_OK;
}

static int set_up(void **state)
{
    static const struct store_ops ops = {.put = one_put, .get = one_get};
    static const uint8_t value[2 * CHUNK_BYTES];

    (void)state;
    memset(&world, 0, sizeof(world));
    threshold_source = small_thresholds;
    fuzz_loop_init(&world.loop, NULL);
    world.store.ops = &ops;
    for (int i = 0; i < BATCHES; i++) {
        struct batch_options options = batch_options_default();
        /* One batch is larger than a chunk, and one has the greatest time. */
        const struct record_draft record = {.timestamp = i == 7 ? 9000 : 1000 + i,
                                            .value = bytes_of(value, i == 5 ? sizeof(value) : (size_t)i * 7)};
        struct batch_builder builder;

        options.base_offset = 100 + 2 * i;
        options.partition_leader_epoch = i / 10;
        batch_builder_init(&builder, &options);
        assert_int_equal(batch_builder_append(&builder, &record), STATUS_OK);
        assert_int_equal(batch_builder_append(&builder, &record), STATUS_OK);
        const struct space batch = batch_builder_finish(&builder);

        buffer_append(&world.log, batch.data, batch.size);
        world.positions[i + 1] = world.log.size;
        batch_builder_deinit(&builder);
    }
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    buffer_deinit(&world.object);
    buffer_deinit(&world.log);
    fuzz_loop_deinit(&world.loop);
    return 0;
}

static struct store_name name_of(const char *kind, int64_t number)
{
    struct store_name name;

    (void)snprintf(name.text, sizeof(name.text), "%s%d", kind, (int)number);
    return name;
}

static void names_are_parsed_only_in_their_own_form(void **state)
{
    static const char *const invalid[] = {"", "/a", "a/", "a//b", "../a", "a/.b", "a b", "a%2Fb", "a?b"};
    struct store_key key = {.location = {.cluster = {{1}}, .topic = {{2}}, .partition = 3}, .epoch = 4, .number = 5};
    struct store_key parsed;

    (void)state;
    key.random = 0xab;
    assert_string_equal(store_name_format(&key).text, "AQAAAAAAAAAAAAAAAAAAAA/AgAAAAAAAAAAAAAAAAAAAA/3/data/"
                                                      "00000000000000000005-0000000004-00000000000000ab");
    key.location.partition = key.epoch = INT32_MAX;
    key.number = INT64_MAX;
    key.random = UINT64_MAX;
    for (int i = 0; i < 7; i++) {
        key.kind = (enum store_kind)(i / 2);
        key.location.copy = i % 2 == 1;
        const struct store_name name = store_name_format(&key);

        assert_true(store_name_is_valid(string_of(name.text)));
        assert_true(store_name_parse(string_of(name.text), &parsed));
        assert_true(parsed.kind == key.kind && parsed.location.copy == key.location.copy);
        assert_true(parsed.epoch == key.epoch && parsed.number == key.number && parsed.random == key.random);
        for (size_t size = 0; size < strlen(name.text); size++) {
            assert_false(store_name_parse((struct string){.data = name.text, .size = size}, &parsed));
        }
    }
    for (size_t i = 0; i < ARRAY_COUNT(invalid); i++) {
        assert_int_equal(store_put_bytes(&world.store, &world.call, invalid[i], BYTES_NULL), STATUS_INVALID);
    }
}

static struct file *log_file(void)
{
    struct file *file = NULL;

    fuzz_loop_file(&world.loop, "/log", buffer_bytes(&world.log));
    assert_int_equal(disk_open(world.loop.env.disk, "/log", FILE_READ, &file), STATUS_OK);
    return file;
}

static void an_object_is_read_back_by_chunks(void **state)
{
    const size_t split = world.positions[12];
    struct object_entry entry = {.name = name_of("data", 0), .base_offset = 100, .end_offset = 140};
    struct object_builder builder = {0};
    struct file *file = log_file();
    struct object_footer footer;
    struct store_body body;
    struct buffer read = {0};

    (void)state;
    assert_int_equal(object_builder_add_file(&builder, file, 0, split, 140, UINT64_MAX), STATUS_OK);
    assert_int_equal(object_builder_add_bytes(&builder, bytes_of(world.log.data + split, world.log.size - split), 140,
                                              UINT64_MAX), STATUS_OK);
    object_builder_add_aborted(&builder,
                               (struct object_aborted){.producer_id = 7, .first_offset = 8, .last_offset = 9});
    assert_int_equal(object_builder_finish(&builder, &entry, &body), STATUS_OK);
    assert_true(builder.last_epoch == 1 && entry.first_timestamp == 1000 && entry.max_timestamp == 9000);
    assert_int_equal(store_put(&world.store, &world.call, entry.name.text, &body), STATUS_OK);
    assert_int_equal(object_footer_load(&world.store, &world.call, &entry, &footer), STATUS_OK);
    assert_true(footer.chunk_count > 4 && footer.aborted_count == 1 && footer.aborted[0].last_offset == 9);
    for (uint32_t i = 0; i < footer.chunk_count; i++) {
        const struct object_chunk *chunk = &footer.chunks[i];

        assert_true(chunk->size <= CHUNK_BYTES || (chunk->base_offset == 110 && chunk->end_offset == 112));
        assert_int_equal(chunk->position, world.positions[(chunk->base_offset - 100) / 2]);
        assert_int_equal(object_footer_find(&footer, chunk->end_offset - 1), i);
        assert_int_equal(object_footer_find(&footer, chunk->end_offset), i + 1);
        /* The base offset, which a batch's own checksum does not cover. */
        world.object.data[chunk->position + 7] ^= 1;
        assert_int_equal(object_chunk_load(&world.store, &world.call, "a", chunk, &read), STATUS_CORRUPT);
        world.object.data[chunk->position + 7] ^= 1;
        assert_int_equal(object_chunk_load(&world.store, &world.call, "a", chunk, &read), STATUS_OK);
    }
    assert_true(bytes_equal(buffer_bytes(&read), buffer_bytes(&world.log)));
    object_footer_deinit(&footer);
    entry.index_crc++;
    assert_int_equal(object_footer_load(&world.store, &world.call, &entry, &footer), STATUS_CORRUPT);
    /* The segment changes between the building and the upload. */
    memory_disk_contents(&world.loop.memory, "/log")->data[70] ^= 1;
    assert_int_equal(store_put(&world.store, &world.call, entry.name.text, &body), STATUS_CORRUPT);
    buffer_deinit(&read);
    object_builder_deinit(&builder);
    file_unref(file);
}

static void expect_stop(uint64_t size, int64_t stop_offset, uint64_t bytes_max, enum status status, int batches)
{
    struct object_builder builder = {0};
    struct file *file = log_file();

    assert_int_equal(object_builder_add_file(&builder, file, 0, size, stop_offset, bytes_max), status);
    assert_int_equal(builder.bytes, world.positions[batches]);
    object_builder_deinit(&builder);
    file_unref(file);
}

static void a_builder_stops_at_its_limits_and_at_damage(void **state)
{
    (void)state;
    expect_stop(world.log.size, 107, UINT64_MAX, STATUS_END, 3);
    expect_stop(world.log.size, 140, world.positions[4], STATUS_FULL, 4);
    expect_stop(world.log.size, 140, 1, STATUS_FULL, 1);
    expect_stop(world.positions[6] - 1, 140, UINT64_MAX, STATUS_CORRUPT, 5);
    expect_stop(world.positions[6] + 1, 140, UINT64_MAX, STATUS_CORRUPT, 6);
    world.log.data[world.positions[9] - 1] ^= 1;
    expect_stop(world.log.size, 140, UINT64_MAX, STATUS_CORRUPT, 8);
    store_i64(world.log.data + world.positions[2], 103);
    expect_stop(world.log.size, 140, UINT64_MAX, STATUS_CORRUPT, 2);
    expect_stop(world.log.size, 140, world.positions[2], STATUS_CORRUPT, 2);
}

/* Each object has 10 offsets and 100 bytes. */
static void append_objects(struct manifest *manifest, int count)
{
    for (int i = 0; i < count; i++) {
        const int64_t base = manifest->end_offset;
        const struct object_entry entry = {.name = name_of("data", base), .base_offset = base, .end_offset = base + 10,
                                           .bytes = 100, .first_timestamp = base, .max_timestamp = base + 5,
                                           .object_count = 1, .index_size = 24};

        manifest_append(manifest, &entry);
    }
}

static void seal(struct manifest *manifest, struct object_list *page)
{
    const struct store_name name = name_of("page", manifest->end_offset);

    buffer_clear(&world.object);
    manifest_seal(manifest, &name, &world.object);
    assert_int_equal(manifest_page_load(&world.store, &world.call, &manifest->pages.entries[manifest->pages.count - 1],
                                        page), STATUS_OK);
}

/* Replaces the manifest by what is stored of it. */
static void store_and_load(struct manifest *manifest)
{
    assert_int_equal(manifest_save(&world.store, &world.call, "m", manifest), STATUS_OK);
    manifest_deinit(manifest);
    assert_int_equal(manifest_load(&world.store, &world.call, "m", manifest), STATUS_OK);
}

static void trimming_makes_each_object_and_page_garbage_once(void **state)
{
    static const char *const garbage[] = {"data0",  "data10", "data20", "page30", "data30",
                                          "data40", "page50", "data50", "data60"};
    struct manifest manifest = {0};
    struct object_list pages[2];
    struct object_list other;

    (void)state;
    append_objects(&manifest, 3);
    seal(&manifest, &pages[0]);
    append_objects(&manifest, 2);
    seal(&manifest, &pages[1]);
    assert_int_equal(manifest_page_load(&world.store, &world.call, &manifest.pages.entries[0], &other), STATUS_CORRUPT);
    append_objects(&manifest, 2);
    manifest_add_epoch(&manifest, 1, 0);
    manifest_add_epoch(&manifest, 2, 15);
    manifest_add_epoch(&manifest, 4, 15);
    manifest_add_epoch(&manifest, 3, 20);
    assert_true(manifest_epoch_of(&manifest, 14) == 1 && manifest_epoch_of(&manifest, 69) == 4);
    manifest_set_open(&manifest, &(struct open_transaction){.producer_id = 7, .producer_epoch = 2, .aborted = true}, 1);
    manifest_advance_start(&manifest, 19);
    assert_true(manifest_trim(&manifest, NULL, 1));
    assert_false(manifest_trim(&manifest, &pages[0], 1));
    assert_false(manifest_trim(&manifest, &pages[0], 1));
    store_and_load(&manifest);
    assert_true(manifest_bytes(&manifest) == 600 && manifest_object_count(&manifest) == 6 && manifest.epoch_count == 1);
    assert_true(manifest.pages.entries[0].first_timestamp == 10 && manifest.pages.entries[0].max_timestamp == 25);
    assert_true(manifest.open_count == 1 && manifest.open->producer_id == 7 && manifest.open->producer_epoch == 2 &&
                manifest.open->aborted);
    /* A start beyond the end leaves a gap, which lies below the start. */
    manifest_advance_start(&manifest, 75);
    append_objects(&manifest, 1);
    store_and_load(&manifest);
    assert_true(manifest_trim(&manifest, &pages[0], 2));
    assert_false(manifest_trim(&manifest, &pages[1], 2));
    store_and_load(&manifest);
    assert_int_equal(manifest.garbage_count, ARRAY_COUNT(garbage));
    for (size_t i = 0; i < ARRAY_COUNT(garbage); i++) {
        assert_string_equal(manifest.garbage[i].name.text, garbage[i]);
    }
    manifest_forget_garbage(&manifest, 8);
    assert_true(manifest.garbage_count == 1 && manifest.garbage[0].since_ms == 2 && manifest_bytes(&manifest) == 100);
    manifest_deinit(&manifest);
    object_list_deinit(&pages[0]);
    object_list_deinit(&pages[1]);
}

static void a_damaged_foreign_or_later_manifest_is_refused(void **state)
{
    struct manifest manifest = {0};
    struct manifest loaded;

    (void)state;
    append_objects(&manifest, 2);
    assert_int_equal(manifest_save(&world.store, &world.call, "m", &manifest), STATUS_OK);
    /* Releases must go on reading what is stored: a change of this checksum needs a new format version. */
    assert_int_equal(envelope_crc(buffer_bytes(&world.object)), 0xa4fc05dc);
    assert_int_equal(manifest_load(&world.store, &world.call, "n", &loaded), STATUS_CORRUPT);
    for (size_t i = 0; i < world.object.size; i++) {
        assert_int_equal(manifest_decode(bytes_of(world.object.data, i), "m", &loaded), STATUS_CORRUPT);
        world.object.data[i] ^= 4;
        assert_int_equal(manifest_load(&world.store, &world.call, "m", &loaded), STATUS_CORRUPT);
        world.object.data[i] ^= 4;
    }
    store_u16(world.object.data + 4, 2);
    store_u32(world.object.data + world.object.size - 4, crc32c(world.object.data, world.object.size - 4));
    assert_int_equal(manifest_load(&world.store, &world.call, "m", &loaded), STATUS_UNSUPPORTED);
    assert_non_null(strstr(world.call.problem, "later release"));
    /* An overlap, and a gap: what could not be read is not written. */
    for (int64_t base = 9; base <= 11; base += 2) {
        manifest.objects.entries[1].base_offset = base;
        assert_int_equal(manifest_save(&world.store, &world.call, "m", &manifest), STATUS_INVALID);
    }
    manifest_deinit(&manifest);
}

static void a_flag_other_than_0_or_1_is_refused(void **state)
{
    struct manifest manifest = {0};
    struct manifest loaded;

    (void)state;
    manifest_set_open(&manifest, &(struct open_transaction){.producer_id = 7, .aborted = true}, 1);
    assert_int_equal(manifest_save(&world.store, &world.call, "m", &manifest), STATUS_OK);
    /* The flag is the payload's last byte. The length and the checksum follow it. */
    uint8_t *checksum = world.object.data + world.object.size - 4;

    assert_int_equal(checksum[-5], 1);
    checksum[-5] = 2;
    store_u32(checksum, crc32c(world.object.data, world.object.size - 4));
    assert_int_equal(manifest_load(&world.store, &world.call, "m", &loaded), STATUS_CORRUPT);
    manifest_deinit(&manifest);
}

static enum status get_from_start(struct store *store, struct store_call *call, const char *name,
                                  struct store_range range, struct buffer *into)
{
    range.offset = 0;
    return one_get(store, call, name, range, into);
}

static void a_store_with_wrong_ranges_is_refused(void **state)
{
    static const struct store_ops ops = {.put = one_put, .get = get_from_start};
    const struct uuid id = {{1}};

    (void)state;
    assert_int_equal(store_marker_write(&world.store, &world.call, id, id), STATUS_OK);
    world.store.ops = &ops;
    assert_int_equal(store_marker_write(&world.store, &world.call, id, id), STATUS_INVALID);
}

static enum status task_works(struct store_task *task)
{
    (void)task;
    return world.result;
}

static void task_retries(struct store_task *task, enum status status)
{
    assert_string_equal(task->call.problem, status_text(status));
    world.retries++;
}

static void task_ends(struct store_task *task, enum status status)
{
    assert_false(task->running);
    world.ended = status;
    world.ends++;
}

static void run_task(enum status result, uint32_t attempts_max, int seconds)
{
    world.task = (struct store_task){
        .work = task_works, .done = task_ends, .retrying = task_retries, .attempts_max = attempts_max};
    world.result = result;
    world.ends = world.retries = 0;
    store_task_start(&world.task, &world.loop.env, &world.store, ENV_LANE_STORE_WRITE);
    for (int i = 0; i < seconds * 100; i++) {
        fuzz_loop_wait(&world.loop, 10 * NS_PER_MS);
        fuzz_loop_run(&world.loop);
    }
}

static void a_task_repeats_only_transient_failures_with_a_capped_back_off(void **state)
{
    (void)state;
    run_task(STATUS_DENIED, 0, 1);
    assert_true(world.ends == 1 && world.ended == STATUS_DENIED && world.task.attempts == 1);
    run_task(STATUS_TIMEOUT, 3, 1);
    assert_true(world.ends == 1 && world.ended == STATUS_TIMEOUT && world.task.attempts == 3 && world.retries == 2);
    /* Seven pauses take 6 to 13 s, and each further one 5 to 10 s. */
    run_task(STATUS_BUSY, 0, 200);
    assert_in_range(world.task.attempts, 26, 47);
    store_task_cancel(&world.task);
    store_task_cancel(&world.task);
    assert_int_equal(world.ends, 0);
    fuzz_loop_run(&world.loop);
    assert_true(world.ends == 1 && world.ended == STATUS_CLOSED);
    run_task(STATUS_OK, 0, 0);
    store_task_cancel(&world.task);
    fuzz_loop_run(&world.loop);
    assert_true(world.ends == 1 && world.ended == STATUS_CLOSED);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(names_are_parsed_only_in_their_own_form),
        TEST(an_object_is_read_back_by_chunks),
        TEST(a_builder_stops_at_its_limits_and_at_damage),
        TEST(trimming_makes_each_object_and_page_garbage_once),
        TEST(a_damaged_foreign_or_later_manifest_is_refused),
        TEST(a_flag_other_than_0_or_1_is_refused),
        TEST(a_store_with_wrong_ranges_is_refused),
        TEST(a_task_repeats_only_transient_failures_with_a_capped_back_off),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
