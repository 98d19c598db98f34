/* Revisions, sweeps and arrival times, on a store in memory. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/base/endian.h"
#include "common/base/memory.h"
#include "storage-node/tier/arrivals.h"
#include "storage-node/tier/end_state.h"
#include "storage-node/tier/revision.h"
#include "storage-node/tier/sweep.h"
#include "storage-node/tier/truncation.h"
#include "tests/sim/world/store.h"
#include "tests/support/memory_disk.h"
#include "tests/unit/fixtures/batches.h"

#define BATCHES 60 /* of one record each, whose timestamp is 1000 times its offset */
#define PAGE_OBJECTS 4
#define NOW_MS 100000
#define DELAY_MS 500

static struct {
    struct sim_world *sim;
    struct sim_store *bucket;
    struct store *inner;
    struct store store; /* `inner` with the next two faults */
    int puts_left;      /* the put that takes it to 0 lands, and times out; negative: none does */
    bool removals_denied;
    struct store_call call;
    struct memory_disk disk;
    struct file *file;
    size_t batch_size;
    int64_t garbage_max;
    int64_t removals_max; /* 0: the usual one */
    struct store_key key; /* of the leader */
    uint64_t seed;
    struct store_name name; /* the committed manifest */
    struct tier_pointer pointer;
    struct revision revision;
} world;

static int64_t thresholds(const char *name, int64_t usual, int64_t least, int64_t most)
{
    (void)least, (void)most;
    if (strcmp(name, "tier.removals_at_once") == 0 && world.removals_max > 0) {
        return world.removals_max;
    }
    if (strcmp(name, "tier.garbage_max") == 0) {
        return world.garbage_max;
    }
    return strcmp(name, "store.page_objects") == 0 ? PAGE_OBJECTS : strcmp(name, "tier.sweep_names") == 0 ? 2 : usual;
}

static enum status faulty_put(struct store *store, struct store_call *call, const char *name,
                              const struct store_body *body)
{
    (void)store;
    assert_int_equal(store_put(world.inner, call, name, body), STATUS_OK);
    return --world.puts_left == 0 ? store_fail(call, STATUS_TIMEOUT, "no response") : STATUS_OK;
}

static enum status plain_get(struct store *store, struct store_call *call, const char *name, struct store_range range,
                             struct buffer *into)
{
    (void)store;
    return world.inner->ops->get(world.inner, call, name, range, into);
}

static enum status plain_list(struct store *store, struct store_call *call, const char *folder, const char *after,
                              store_visitor visit, void *context)
{
    (void)store;
    return store_list(world.inner, call, folder, after, visit, context);
}

static enum status faulty_remove(struct store *store, struct store_call *call, const char *name)
{
    (void)store;
    return world.removals_denied ? store_fail(call, STATUS_DENIED, "denied") : store_remove(world.inner, call, name);
}

static enum status faulty_remove_many(struct store *store, struct store_call *call, const char *const *names,
                                      size_t count)
{
    return world.removals_denied ? faulty_remove(store, call, names[0])
                                 : store_remove_many(world.inner, call, names, count);
}

static int set_up(void **state)
{
    static const struct store_ops ops = {.put = faulty_put, .get = plain_get, .list = plain_list,
                                         .remove = faulty_remove, .remove_many = faulty_remove_many};

    (void)state;
    memset(&world, 0, sizeof(world));
    world.sim = sim_world_create(&(struct sim_options){.seed = 1});
    world.bucket = sim_store_create(world.sim);
    world.inner = sim_store_of(world.bucket, NULL);
    world.store.ops = &ops;
    world.garbage_max = 1000;
    world.key = (struct store_key){.location = {.cluster = {{1}}, .topic = {{2}}}, .epoch = 5};
    threshold_source = thresholds;
    tier_pointer_init(&world.pointer);
    memory_disk_init(&world.disk, 1);
    assert_int_equal(disk_open(&world.disk.disk, "/log", FILE_READ | FILE_WRITE | FILE_CREATE, &world.file), STATUS_OK);
    for (int64_t i = 0; i < BATCHES; i++) {
        const struct space batch =
            batch_make(&(struct batch_recipe){.records = 1, .value_size = 40, .timestamp = i * 1000, .no_key = true});
        const struct bytes part = bytes_of(batch.data, batch.size);

        store_i64(batch.data, i);
        world.batch_size = batch.size;
        assert_int_equal(file_write(world.file, (uint64_t)i * batch.size, &part, 1), STATUS_OK);
        memory_free(batch.data);
    }
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    assert_null(sim_failure(world.sim)); /* no name was put with two contents */
    revision_deinit(&world.revision);
    file_unref(world.file);
    memory_disk_deinit(&world.disk);
    sim_world_destroy(world.sim);
    sim_store_destroy(world.bucket);
    return 0;
}

/* A revision of the committed pointer that uploads [from, end) in objects of two batches. */
static struct revision *prepare(int64_t from, int64_t end)
{
    struct revision *revision = &world.revision;
    const struct manifest_epoch epoch = {.epoch = world.key.epoch, .start_offset = from};

    revision_deinit(revision);
    world.key.number++;
    *revision = (struct revision){.key = world.key, .now_ms = NOW_MS, .base_name = world.name, .base = world.pointer,
                                  .earliest_ms = NOW_MS,
                                  .local_start = from, .object_bytes = 2 * world.batch_size, .flush = true,
                                  .retention_ms = -1, .retention_bytes = -1, .delete_delay_ms = -1};
    prng_init(&revision->random, ++world.seed);
    if (from < end) {
        revision->slices[revision->slice_count++] = (struct log_slice){.file = world.file,
                                                                       .position = (uint64_t)from * world.batch_size,
                                                                       .size = (size_t)(end - from) * world.batch_size,
                                                                       .first_offset = from,
                                                                       .next_offset = end};
        buffer_append(&revision->epochs, &epoch, sizeof(epoch));
    }
    return revision;
}

static enum status run(void)
{
    return revision_run(&world.revision, &world.store, &world.call);
}

static void commit(void)
{
    world.name = world.revision.name;
    world.pointer = world.revision.pointer;
    world.pointer.manifest = string_of(world.name.text);
}

static void run_and_commit(void)
{
    assert_int_equal(run(), STATUS_OK);
    commit();
}

/* One manifest for each two objects. */
static void upload(int64_t from, int64_t end)
{
    for (; from < end; from += 4) {
        (void)prepare(from, from + 4);
        run_and_commit();
    }
}

static struct revision *retain(int64_t retention_ms, int64_t retention_batches)
{
    struct revision *revision = prepare(0, 0);

    revision->retain = true;
    revision->retention_ms = retention_ms;
    revision->retention_bytes = retention_batches < 0 ? -1 : retention_batches * (int64_t)world.batch_size;
    return revision;
}

static void retain_at(int64_t retention_ms, int64_t now_ms)
{
    struct revision *revision = retain(retention_ms, -1);

    revision->now_ms = revision->earliest_ms = now_ms;
}

static void collect(int64_t now_ms)
{
    struct revision *revision = retain(-1, -1);

    revision->now_ms = now_ms;
    revision->earliest_ms = now_ms;
    revision->delete_delay_ms = DELAY_MS;
    run_and_commit();
}

static size_t count(enum store_kind kind)
{
    return sim_store_count(world.bucket, store_folder_of_kind(&world.key.location, kind).text);
}

static void expect_pointer(int64_t start, int64_t end, int64_t batches)
{
    assert_int_equal(world.pointer.start_offset, start);
    assert_int_equal(world.pointer.end_offset, end);
    assert_int_equal(world.pointer.bytes, batches * (int64_t)world.batch_size);
}

/* `former` may be NULL. Returns how many objects were deleted. */
static uint64_t sweep_with(const struct uuid *former, bool gone)
{
    struct sweep sweep = {.leader_epoch = world.key.epoch, .manifest = world.name, .former_gone = gone};

    sweep.garbage_removed = (uint32_t)world.pointer.garbage_removed;
    buffer_append(&sweep.clusters, &world.key.location.cluster, sizeof(struct uuid));
    if (former != NULL) {
        buffer_append(&sweep.clusters, former, sizeof(*former));
    }
    buffer_append(&sweep.topics, &world.key.location.topic, sizeof(struct uuid));
    assert_int_equal(sweep_partition(&sweep, &world.store, &world.call), STATUS_OK);
    sweep_deinit(&sweep);
    return sweep.deleted_objects;
}

static void expired_objects_are_removed_in_one_request(void **state)
{
    (void)state;
    upload(0, 20);
    (void)retain(0, -1);
    run_and_commit();
    collect(NOW_MS + DELAY_MS);
    assert_int_equal(count(STORE_KIND_DATA), 0);
    assert_int_equal(store_read_counters(&world.store).calls[STORE_REMOVE], 1);
}

static void a_small_remainder_waits_unless_it_is_flushed(void **state)
{
    (void)state;
    prepare(0, 5)->flush = false;
    run_and_commit();
    expect_pointer(0, 4, 4);
    (void)prepare(4, 5);
    run_and_commit();
    expect_pointer(0, 5, 5);
    assert_int_equal(count(STORE_KIND_DATA), 3);
    assert_int_equal(world.pointer.last_epoch, 5);
}

static void a_footer_has_the_aborted_transactions_that_overlap_it(void **state)
{
    static const struct object_aborted aborted[] = {{7, 0, 1}, {8, 1, 4}, {9, 5, 50}};
    static const int64_t expected[3][2] = {{7, 8}, {8, 0}, {8, 9}};

    (void)state;
    buffer_append(&prepare(0, 6)->aborted, aborted, sizeof(aborted));
    run_and_commit();
    for (size_t i = 0; i < 3; i++) {
        struct object_footer footer;

        assert_int_equal(object_footer_load(world.inner, &world.call, &world.revision.manifest.objects.entries[i],
                                            &footer), STATUS_OK);
        assert_int_equal(footer.aborted_count, expected[i][1] != 0 ? 2 : 1);
        for (size_t j = 0; j < footer.aborted_count; j++) {
            assert_int_equal(footer.aborted[j].producer_id, expected[i][j]);
        }
        object_footer_deinit(&footer);
    }
}

/* Each of the four data objects, the page and the manifest in turn is stored without a response. */
static void a_revision_survives_the_loss_of_any_response(void **state)
{
    (void)state;
    for (int lost = 1; lost <= 6; lost++) {
        const int64_t from = world.pointer.end_offset;

        world.puts_left = lost;
        (void)prepare(from, from + 8);
        if (run() != STATUS_OK) {
            assert_int_equal(run(), STATUS_OK);
        }
        commit();
        assert_true(world.pointer.end_offset > from);
        expect_pointer(0, world.pointer.end_offset, world.pointer.end_offset);
    }
    assert_int_equal(sweep_with(NULL, false), 4);
    assert_int_equal(count(STORE_KIND_DATA), world.pointer.end_offset / 2);
}

static void a_damaged_batch_is_not_uploaded_and_retention_goes_on(void **state)
{
    (void)state;
    upload(0, 4);
    memory_disk_contents(&world.disk, "/log")->data[(8 * world.batch_size) - 5] ^= 1;
    prepare(4, 12)->start_offset = 2;
    run_and_commit();
    assert_true(world.revision.upload_failed);
    assert_non_null(strstr(world.revision.problem, "damaged or unreadable after offset 7"));
    assert_true(world.revision.log_damaged);
    assert_int_equal(world.revision.damaged_offset, 7);
    expect_pointer(2, 6, 4);
}

static void retention_by_time_crosses_pages(void **state)
{
    (void)state;
    upload(0, 20);
    assert_int_equal(count(STORE_KIND_PAGE), 2);
    (void)retain(NOW_MS - 11000, -1); /* the object with offsets 10 and 11 is exactly as old as that */
    run_and_commit();
    expect_pointer(10, 20, 10);
    assert_int_equal(world.revision.first.base_offset, 10);
    (void)retain(0, -1);
    run_and_commit();
    expect_pointer(20, 20, 0);
    assert_int_equal(world.pointer.last_epoch, 5);
    upload(20, 24);
    expect_pointer(20, 24, 4);
}

static void records_from_the_future_age_from_their_upload(void **state)
{
    (void)state;
    prepare(50, 52)->now_ms = 1000;
    run_and_commit();
    retain_at(500, 1500);
    run_and_commit();
    expect_pointer(50, 52, 2);
    retain_at(500, 1501);
    run_and_commit();
    expect_pointer(52, 52, 0);
}

static void imported_records_age_from_their_append(void **state)
{
    (void)state;
    prepare(0, 2)->appended_ms = 5000;
    run_and_commit();
    retain(500, -1)->earliest_ms = 5500; /* another clock is far ahead */
    run_and_commit();
    expect_pointer(0, 2, 2);
    retain_at(500, 5501);
    run_and_commit();
    expect_pointer(2, 2, 0);
}

static void a_date_from_a_clock_that_was_ahead_is_corrected(void **state)
{
    struct revision *revision = prepare(0, 2);

    (void)state;
    revision->now_ms = revision->appended_ms = INT64_C(1) << 40;
    run_and_commit();
    for (int64_t now_ms = 5000; now_ms <= 5600; now_ms += 300) {
        expect_pointer(0, 2, 2);
        retain_at(500, now_ms);
        run_and_commit();
    }
    expect_pointer(2, 2, 0);
}

/* KAFKA-20732 */
static void retention_by_size_counts_each_record_once(void **state)
{
    struct revision *revision;

    (void)state;
    upload(0, 12);
    world.key.epoch++;
    revision = prepare(12, 16);
    revision->retain = true;
    revision->retention_bytes = 15 * (int64_t)world.batch_size;
    revision->pending_bytes = 6 * world.batch_size; /* the log ends at 18 */
    run_and_commit();
    expect_pointer(2, 16, 14);
}

static void garbage_goes_after_the_delay_without_a_new_manifest(void **state)
{
    (void)state;
    upload(0, 20);
    prepare(0, 0)->start_offset = 11;
    run_and_commit();
    expect_pointer(11, 20, 10);
    const struct store_name name = world.name;

    collect(NOW_MS + DELAY_MS - 1);
    assert_int_equal(count(STORE_KIND_DATA), 10);
    world.removals_denied = true;
    collect(NOW_MS + DELAY_MS);
    assert_true(world.revision.delete_failed);
    assert_int_equal(world.pointer.garbage_ms, NOW_MS);
    world.removals_denied = false;
    collect(NOW_MS - 10000); /* the clock was put back */
    assert_string_equal(world.name.text, name.text);
    assert_int_equal(world.pointer.garbage_ms, -1);
    assert_int_equal(count(STORE_KIND_DATA), 5);
    assert_int_equal(count(STORE_KIND_PAGE), 1);
    assert_int_equal(count(STORE_KIND_MANIFEST), 1);
    upload(20, 24);
    assert_int_equal(world.revision.manifest.garbage_count, 1);
    assert_int_equal(world.pointer.garbage_removed, 0);
}

static void manifests_stay_small_while_deletions_are_denied(void **state)
{
    (void)state;
    world.removals_max = 3;
    world.removals_denied = true;
    for (int64_t from = 0; from < BATCHES; from += 4) {
        prepare(from, from + 4)->delete_delay_ms = 0;
        run_and_commit();
        assert_in_range(world.revision.manifest.garbage_count, 0, 4);
    }
    assert_true(world.revision.delete_failed);
    assert_int_equal(world.pointer.end_offset, BATCHES);
    assert_int_equal(count(STORE_KIND_MANIFEST), BATCHES / 4);
}

static void garbage_that_a_late_put_brings_back_is_an_orphan(void **state)
{
    (void)state;
    upload(0, 4);
    const struct store_name replaced = world.name;
    struct buffer contents = {0};

    assert_int_equal(store_get_whole(world.inner, &world.call, replaced.text, MANIFEST_BYTES_MAX, &contents),
                     STATUS_OK);
    upload(4, 8);
    collect(NOW_MS + DELAY_MS);
    assert_int_equal(count(STORE_KIND_MANIFEST), 1);
    assert_int_equal(store_put_bytes(world.inner, &world.call, replaced.text, buffer_bytes(&contents)), STATUS_OK);
    buffer_deinit(&contents);
    assert_int_equal(sweep_with(NULL, false), 1);
    assert_int_equal(count(STORE_KIND_MANIFEST), 1);
}

static void a_large_deletion_becomes_garbage_in_parts(void **state)
{
    int rounds = 0;

    (void)state;
    upload(0, 48);
    collect(NOW_MS + DELAY_MS);
    world.garbage_max = 5;
    prepare(0, 0)->start_offset = 55;
    run_and_commit();
    assert_int_equal(world.pointer.start_offset, 48);
    for (; world.pointer.garbage_ms >= 0; rounds++) {
        assert_true(world.revision.manifest.garbage_count <= 6);
        collect(world.pointer.garbage_ms + DELAY_MS);
    }
    assert_int_equal(rounds, 6);
    expect_pointer(48, 48, 0);
    assert_int_equal(count(STORE_KIND_DATA) + count(STORE_KIND_PAGE), 0);
}

static void a_missing_page_expires_as_a_whole(void **state)
{
    (void)state;
    upload(0, 12);
    assert_int_equal(store_remove(world.inner, &world.call, world.revision.manifest.pages.entries[0].name.text),
                     STATUS_OK);
    (void)retain(NOW_MS - 5000, -1);
    run_and_commit();
    expect_pointer(0, 12, 12);
    (void)retain(NOW_MS - 8000, -1);
    run_and_commit();
    expect_pointer(8, 12, 4);
    assert_int_equal(sweep_with(NULL, false), 4);
}

static void a_truncation_ends_at_any_offset_and_uploads_go_on(void **state)
{
    static const int64_t cuts[] = {19, 16, 9, 0}; /* inside an object, between pages, inside a page, and everything */

    (void)state;
    upload(0, 20);
    for (size_t i = 0; i < ARRAY_COUNT(cuts); i++) {
        assert_int_equal(truncation_run(prepare(0, 0), cuts[i], &world.store, &world.call), STATUS_OK);
        commit();
        assert_int_equal(world.pointer.end_offset, cuts[i]);
        assert_int_equal(world.pointer.bytes, (size_t)cuts[i] * world.batch_size);
        collect(NOW_MS + DELAY_MS);
        upload(cuts[i], cuts[i] + 4);
        assert_int_equal(world.pointer.bytes, (size_t)(cuts[i] + 4) * world.batch_size);
    }
}

static void a_truncation_below_the_start_leaves_an_empty_manifest(void **state)
{
    (void)state;
    upload(8, 20);
    assert_int_equal(truncation_run(prepare(0, 0), 3, &world.store, &world.call), STATUS_OK);
    commit();
    assert_int_equal(world.pointer.start_offset, 3);
    assert_int_equal(world.pointer.end_offset, 3);
    assert_int_equal(world.pointer.bytes, 0);
}

static void lost_records_become_a_gap_and_older_ones_stay(void **state)
{
    (void)state;
    upload(0, 4);
    (void)prepare(9, 9);
    run_and_commit();
    expect_pointer(0, 9, 4);
    assert_int_equal(world.pointer.last_epoch, -1);
    (void)prepare(12, 14);
    run_and_commit();
    expect_pointer(0, 14, 6);
}

/* KAFKA-15168 and KAFKA-16511 */
static void overlapping_uploads_of_other_leaders_are_swept_by_epoch(void **state)
{
    (void)state;
    upload(0, 12);
    (void)prepare(12, 18);
    assert_int_equal(run(), STATUS_OK); /* three objects, a page and a manifest that are never committed */
    world.key.epoch = 7;
    (void)prepare(12, 13);
    assert_int_equal(run(), STATUS_OK); /* a successor's, which the leader of epoch 6 does not know */
    world.key.epoch = 6;
    (void)prepare(12, 14);
    run_and_commit();
    assert_int_equal(sweep_with(NULL, false), 5);
    assert_int_equal(count(STORE_KIND_DATA), 8);
    world.key.epoch = 7;
    assert_int_equal(sweep_with(NULL, false), 2);
    assert_int_equal(count(STORE_KIND_DATA), 7);
    assert_int_equal(count(STORE_KIND_MANIFEST), 4); /* three are garbage */
}

static void recover(void)
{
    world.key.epoch += 1000;
    struct revision *revision = prepare(0, 0);

    revision->home = revision->key.location.cluster;
    assert_int_equal(revision_recover(revision, &world.store, &world.call), STATUS_OK);
    commit();
}

static void a_restored_pointer_gives_way_to_the_newest_whole_manifest(void **state)
{
    (void)state;
    upload(0, 4);
    const struct store_name name = world.name;
    const struct tier_pointer pointer = world.pointer;

    upload(4, 16);
    collect(NOW_MS + DELAY_MS);
    (void)prepare(16, 18);
    assert_int_equal(run(), STATUS_OK);
    assert_int_equal(store_remove(world.inner, &world.call, world.revision.manifest.objects.entries[0].name.text),
                     STATUS_OK);
    world.name = name;
    world.pointer = pointer;
    recover();
    expect_pointer(0, 16, 16);

    world.name = (struct store_name){0};
    tier_pointer_init(&world.pointer);
    recover();
    expect_pointer(0, 16, 16);
}

static void a_restored_topic_finds_its_objects_after_a_lost_undelete(void **state)
{
    const struct store_location own = world.key.location;

    (void)state;
    world.key.location.topic.data[0] = 1; /* an unrelated topic with a longer log */
    world.key.epoch = 900;
    upload(0, 40);
    world.key = (struct store_key){.location = own, .epoch = 5};
    world.name = (struct store_name){0};
    tier_pointer_init(&world.pointer);
    upload(0, 4);
    const struct store_name name = world.name;
    const struct tier_pointer pointer = world.pointer;

    upload(4, 12);
    world.key.location.topic.data[0] = 3;
    world.key.epoch++;
    upload(12, 20);
    collect(NOW_MS + DELAY_MS);
    world.key.location = own;
    assert_int_equal(count(STORE_KIND_MANIFEST), 0);
    world.name = name;
    world.pointer = pointer;
    recover();
    expect_pointer(0, 20, 20);
    assert_int_equal(sweep_with(NULL, false), 0);
}

static void a_former_cluster_keeps_its_objects_until_it_is_gone(void **state)
{
    const struct store_location former = world.key.location;
    const struct store_name folder = store_folder_of_partition(&former);

    (void)state;
    upload(0, 4);
    const size_t objects = sim_store_count(world.bucket, folder.text);

    world.key.location.cluster.data[0] = 9;
    recover();
    prepare(0, 0)->start_offset = 2;
    run_and_commit();
    collect(NOW_MS + DELAY_MS);
    upload(4, 8);
    assert_int_equal(sweep_with(&former.cluster, false), 0);
    assert_int_equal(sim_store_count(world.bucket, folder.text), objects);
    assert_int_equal(sweep_with(&former.cluster, true), 2);
    assert_int_equal(sim_store_count(world.bucket, folder.text), 1);
}

static void arrival_times_err_on_the_safe_side(void **state)
{
    struct arrivals arrivals = {0};

    (void)state;
    for (int64_t now = 1; now <= 5000; now++) {
        arrivals_note(&arrivals, now, (uint64_t)now); /* offset n arrives at the time n + 1 */
        const int64_t uploaded = now > 50 ? now - 50 : 0;
        const int64_t aged = arrivals_aged_end(&arrivals, uploaded, 300, (uint64_t)now);
        const uint64_t age = arrivals_age_ns(&arrivals, uploaded, (uint64_t)now);

        assert_true(aged <= (now > 300 ? now - 300 : 0) && aged >= now - 400);
        assert_true(age >= (uint64_t)(now - uploaded - 1) && age <= 150);
    }
    assert_int_equal(arrivals_age_ns(&arrivals, 5000, 9000), 0);
    assert_int_equal(arrivals_aged_end(&arrivals, 6000, 300, 5300), 5000);
}

static void the_search_for_producers_goes_back_to_their_expiry(void **state)
{
    (void)state;
    upload(0, 4);
    struct manifest *manifest = &world.revision.manifest;
    struct object_entry entries[] = {manifest->objects.entries[0], manifest->objects.entries[1]};

    entries[0].uploaded_ms = NOW_MS;
    entries[1].bytes = UINT64_C(1) << 30; /* more than is read in any case */
    for (int late = 0; late < 2; late++) {
        struct end_state_search search = {.objects = {entries, 2}, .producers = true, .expired_ms = NOW_MS + late};

        assert_int_equal(end_state_find(&search, &world.store, &world.call, manifest), STATUS_OK);
        assert_int_equal(search.downloaded_bytes - entries[1].bytes, late > 0 ? 0 : entries[0].bytes);
    }
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(expired_objects_are_removed_in_one_request),
        TEST(a_small_remainder_waits_unless_it_is_flushed),
        TEST(a_footer_has_the_aborted_transactions_that_overlap_it),
        TEST(a_revision_survives_the_loss_of_any_response),
        TEST(a_damaged_batch_is_not_uploaded_and_retention_goes_on),
        TEST(retention_by_time_crosses_pages),
        TEST(records_from_the_future_age_from_their_upload),
        TEST(imported_records_age_from_their_append),
        TEST(a_date_from_a_clock_that_was_ahead_is_corrected),
        TEST(retention_by_size_counts_each_record_once),
        TEST(garbage_goes_after_the_delay_without_a_new_manifest),
        TEST(manifests_stay_small_while_deletions_are_denied),
        TEST(garbage_that_a_late_put_brings_back_is_an_orphan),
        TEST(a_large_deletion_becomes_garbage_in_parts),
        TEST(a_missing_page_expires_as_a_whole),
        TEST(a_truncation_ends_at_any_offset_and_uploads_go_on),
        TEST(a_truncation_below_the_start_leaves_an_empty_manifest),
        TEST(lost_records_become_a_gap_and_older_ones_stay),
        TEST(overlapping_uploads_of_other_leaders_are_swept_by_epoch),
        TEST(a_restored_pointer_gives_way_to_the_newest_whole_manifest),
        TEST(a_restored_topic_finds_its_objects_after_a_lost_undelete),
        TEST(a_former_cluster_keeps_its_objects_until_it_is_gone),
        TEST(the_search_for_producers_goes_back_to_their_expiry),
        cmocka_unit_test(arrival_times_err_on_the_safe_side),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
