/* A folder as the store, in a temporary directory. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/runtime/store/folder.h"
#include "common/runtime/store/open.h"
#include "common/store/claim.h"
#include "common/store/marker.h"

#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define CONTENTS bytes_of("0123456789", 10)

static struct {
    char top[64]; /* the working directory; the store is its "store" */
    struct store *store;
    struct store_call call;
    struct buffer text;
    int visits_left;
    bool recording;
    char calls[64]; /* f: a file was synced, d: a directory, r: a rename */
    int syncs_left; /* the sync that takes this to 0 fails */
} world;

/* NOLINTBEGIN(bugprone-reserved-identifier, cert-dcl37-c, cert-dcl51-cpp): the linker's --wrap needs these names. */
int __real_renameat(int from_directory, const char *from, int to_directory, const char *to);
int __wrap_renameat(int from_directory, const char *from, int to_directory, const char *to);
int __wrap_fsync(int descriptor);

int __wrap_fsync(int descriptor)
{
    struct stat found;

    if (!world.recording) {
        return 0;
    }
    assert_int_equal(fstat(descriptor, &found), 0);
    world.calls[strlen(world.calls)] = S_ISDIR(found.st_mode) ? 'd' : 'f';
    errno = EIO;
    return --world.syncs_left == 0 ? -1 : 0;
}

int __wrap_renameat(int from_directory, const char *from, int to_directory, const char *to)
{
    const int result = __real_renameat(from_directory, from, to_directory, to);

    if (world.recording && result == 0) {
        world.calls[strlen(world.calls)] = 'r';
    }
    return result;
}
/* NOLINTEND(bugprone-reserved-identifier, cert-dcl37-c, cert-dcl51-cpp) */

static int set_up(void **state)
{
    (void)state;
    memset(&world, 0, sizeof(world));
    (void)snprintf(world.top, sizeof(world.top), "/tmp/millrace-folder-XXXXXX");
    assert_non_null(mkdtemp(world.top));
    assert_int_equal(chdir(world.top), 0);
    assert_int_equal(mkdir("store", 0700), 0);
    world.store = folder_store_create("store");
    return 0;
}

static int remove_entry(const char *path, const struct stat *found, int kind, struct FTW *place)
{
    (void)found, (void)kind, (void)place;
    return remove(path);
}

static int tear_down(void **state)
{
    (void)state;
    runtime_store_close(world.store);
    buffer_deinit(&world.text);
    return chdir("/") | nftw(world.top, remove_entry, 16, FTW_DEPTH | FTW_PHYS);
}

static enum status put(const char *name)
{
    return store_put_bytes(world.store, &world.call, name, CONTENTS);
}

static bool note_entry(void *context, const struct store_entry *entry)
{
    (void)context;
    assert_true(entry->size == 10 && entry->written_ms > 0);
    buffer_append_format(&world.text, "%s ", entry->name);
    return --world.visits_left > 0;
}

static const char *list(const char *folder, const char *after, int most)
{
    buffer_clear(&world.text);
    world.visits_left = most;
    assert_int_equal(store_list(world.store, &world.call, folder, after, note_entry, NULL), STATUS_OK);
    buffer_append(&world.text, "", 1);
    return (const char *)world.text.data;
}

static void objects_are_read_listed_and_removed(void **state)
{
    static const char *const names[] = {"b", "a/10/x", "a/1/y", "a/1-z", "a/1/x"};

    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(names); i++) {
        assert_int_equal(put(names[i]), STATUS_OK);
    }
    assert_int_equal(store_get(world.store, &world.call, "a/1/x", 7, 3, &world.text), STATUS_OK);
    assert_int_equal(store_get(world.store, &world.call, "a/1/x", 7, 4, &world.text), STATUS_TRUNCATED);
    assert_int_equal(store_get(world.store, &world.call, "a/2/x", 0, 1, &world.text), STATUS_NOT_FOUND);
    assert_int_equal(store_get(world.store, &world.call, "a/1", 0, 1, &world.text), STATUS_NOT_FOUND);
    assert_int_equal(store_get_whole(world.store, &world.call, "b", 9, &world.text), STATUS_TOO_LARGE);
    assert_int_equal(store_get_whole(world.store, &world.call, "b", 10, &world.text), STATUS_OK);
    assert_true(bytes_equal(buffer_bytes(&world.text), bytes_of("7890123456789", 13)));
    assert_int_equal(store_read_counters(world.store).failures[STORE_GET], 2);
    assert_int_equal(store_read_counters(world.store).bytes_got, 13);
    assert_string_equal(list("", NULL, 9), "a/1-z a/1/x a/1/y a/10/x b ");
    assert_string_equal(list("a/", "a/1/x", 9), "a/1/y a/10/x ");
    assert_string_equal(list("", "a/~", 9), "b ");
    assert_string_equal(list("a/1/", NULL, 1), "a/1/x ");
    assert_string_equal(list("c/", NULL, 9), "");
    for (size_t i = 0; i < 2 * ARRAY_COUNT(names); i++) {
        assert_int_equal(store_remove(world.store, &world.call, names[i / 2]), STATUS_OK);
    }
    assert_string_equal(list("", NULL, 9), "");
    assert_int_not_equal(access("store/a", F_OK), 0);
}

static void a_name_appears_after_its_contents_are_durable(void **state)
{
    const struct store_part part = {.data = CONTENTS.data, .size = CONTENTS.size};
    const struct store_body wrong_crc = {.parts = &part, .part_count = 1};

    (void)state;
    world.recording = true;
    world.syncs_left = 1;
    assert_int_equal(put("a/b/c"), STATUS_IO);
    assert_int_equal(store_put(world.store, &world.call, "a/b/c", &wrong_crc), STATUS_CORRUPT);
    assert_string_equal(list("", NULL, 9), "");
    assert_int_equal(rmdir("store/.incoming"), 0);
    world.syncs_left = 3;
    assert_int_equal(put("a/b/c"), STATUS_IO);
    /* The directories exist now, and are synced all the same. */
    memset(world.calls, 0, sizeof(world.calls));
    assert_int_equal(put("a/b/c"), STATUS_OK);
    assert_string_equal(world.calls, "frddd");
    world.syncs_left = 1;
    assert_int_equal(store_remove(world.store, &world.call, "a/b/c"), STATUS_IO);
    /* Removals from one directory share its syncs. */
    assert_true(put("a/1") == STATUS_OK && put("a/2") == STATUS_OK && put("a/3") == STATUS_OK);
    memset(world.calls, 0, sizeof(world.calls));
    assert_int_equal(store_remove_many(world.store, &world.call, (const char *[]){"a/1", "a/2"}, 2), STATUS_OK);
    assert_string_equal(world.calls, "dd");
    assert_string_equal(list("", NULL, 9), "a/3 ");
}

static void the_leftovers_of_a_crash_are_removed(void **state)
{
    const struct timespec long_ago[2] = {{.tv_sec = 1}, {.tv_sec = 1}};

    (void)state;
    assert_int_equal(mkdir("store/.incoming", 0700), 0);
    assert_int_equal(close(creat("store/.incoming/old", 0600)) | close(creat("store/.incoming/new", 0600)), 0);
    assert_int_equal(utimensat(AT_FDCWD, "store/.incoming/old", long_ago, 0), 0);
    assert_int_equal(put("a"), STATUS_OK);
    assert_int_not_equal(access("store/.incoming/old", F_OK), 0);
    assert_int_equal(access("store/.incoming/new", F_OK), 0);
}

static void expect_unreachable(void)
{
    assert_int_equal(put("b"), STATUS_UNREACHABLE);
    assert_int_equal(store_get(world.store, &world.call, "a", 0, 1, &world.text), STATUS_UNREACHABLE);
    assert_int_equal(store_list(world.store, &world.call, "", NULL, note_entry, NULL), STATUS_UNREACHABLE);
    assert_int_equal(store_remove(world.store, &world.call, "a"), STATUS_UNREACHABLE);
    assert_non_null(strstr(world.call.problem, "is it mounted?"));
}

/* After an unmount the path is missing, or is the empty directory that the file system was mounted on. */
static void an_unmounted_folder_is_not_an_empty_store(void **state)
{
    const struct uuid cluster = {{1}};
    const struct uuid id = {{2}};

    (void)state;
    assert_int_equal(store_marker_write(world.store, &world.call, cluster, id), STATUS_OK);
    assert_int_equal(put("a"), STATUS_OK);
    assert_int_equal(rename("store", "away"), 0);
    expect_unreachable();
    assert_int_equal(mkdir("store", 0700), 0);
    expect_unreachable();
    /* A server that starts now. */
    runtime_store_close(world.store);
    world.store = folder_store_create("store");
    assert_int_equal(store_marker_check(world.store, &world.call, cluster, id), STATUS_NOT_FOUND);
    expect_unreachable();
    /* The rename replaces the directory only if nothing was written to it. */
    assert_int_equal(rename("away", "store"), 0);
    assert_int_equal(store_get(world.store, &world.call, "a", 0, 1, &world.text), STATUS_OK);
    assert_int_equal(store_marker_check(world.store, &world.call, cluster, id), STATUS_OK);
    assert_int_equal(store_marker_check(world.store, &world.call, cluster, cluster), STATUS_NOT_FOUND);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

static void repeated_pings_get_one_answer(void **state)
{
    const struct store_name folder = {"claims/"};
    struct store_claims found;
    bool answered;

    (void)state;
    for (int64_t number = 1; number <= 2; number++) {
        assert_int_equal(
            store_claim_ping(world.store, &world.call, &folder, (struct store_claim){.number = number}, 7, &answered),
            STATUS_OK);
    }
    const uint64_t before = store_read_counters(world.store).calls[STORE_PUT];

    assert_int_equal(store_claim_put(world.store, &world.call, &folder, (struct store_claim){.number = 3}, &found),
                     STATUS_OK);
    assert_int_equal(store_read_counters(world.store).calls[STORE_PUT] - before, 2); /* the claim and the answer */
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(objects_are_read_listed_and_removed),
        TEST(a_name_appears_after_its_contents_are_durable),
        TEST(the_leftovers_of_a_crash_are_removed),
        TEST(an_unmounted_folder_is_not_an_empty_store),
        TEST(repeated_pings_get_one_answer),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
