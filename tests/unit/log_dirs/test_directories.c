/* Log directories: whose they are, where partitions lie, what the checkpoints and the clean mark promise. */
#include "common/base/memory.h"
#include "common/env/disk.h"
#include "common/trace/control.h"
#include "storage-node/cluster/incarnation.h"
#include "storage-node/log/directory/log_directory.h"
#include "storage-node/log/log_copy.h"
#include "tests/unit/log_dirs/fixture.h"

#include <stdio.h>

/* --- identity --- */

static void new_directories_are_made_and_marked(void **state)
{
    struct fixture *fixture = *state;
    struct log_directory_meta meta;
    struct uuid ids[2];

    must_open(fixture);
    assert_int_equal(directories_count(fixture->directories), 2);
    assert_string_equal(directories_path(fixture->directories, 1), "/b/data");
    assert_true(string_is(directories_cluster_id(fixture->directories), "cluster-one"));
    memcpy(ids, directories_ids(fixture->directories), sizeof(ids));
    assert_false(uuid_is_zero(ids[0]));
    assert_false(uuid_equal(ids[0], ids[1]));
    assert_int_equal(log_directory_meta_read(&fixture->disk.disk, "/b/data", &meta), STATUS_OK);
    assert_int_equal(meta.node_id, 7);
    assert_string_equal(meta.cluster_id, "cluster-one");
    close_all(fixture);
    /* They stay who they are, also if the cluster is not said. */
    fixture->options.cluster_id = STRING_NULL;
    must_open(fixture);
    assert_memory_equal(ids, directories_ids(fixture->directories), sizeof(ids));
    assert_true(string_is(directories_cluster_id(fixture->directories), "cluster-one"));
}

static void a_cluster_id_learned_later_is_written_everywhere(void **state)
{
    struct fixture *fixture = *state;
    struct log_directory_meta meta;
    char long_id[100];

    fixture->options.cluster_id = STRING_NULL;
    must_open(fixture);
    assert_null(directories_cluster_id(fixture->directories).data);
    assert_int_equal(log_directory_meta_read(&fixture->disk.disk, "/a", &meta), STATUS_NOT_FOUND);
    memset(long_id, 'x', sizeof(long_id));
    assert_int_equal(directories_set_cluster_id(fixture->directories, (struct string){long_id, sizeof(long_id)}),
                     STATUS_TOO_LARGE);
    assert_int_equal(directories_set_cluster_id(fixture->directories, STRING("learned")), STATUS_OK);
    assert_true(string_is(directories_cluster_id(fixture->directories), "learned"));
    for (size_t i = 0; i < 2; i++) {
        assert_int_equal(log_directory_meta_read(&fixture->disk.disk, i == 0 ? "/a" : "/b/data", &meta), STATUS_OK);
        assert_string_equal(meta.cluster_id, "learned");
    }
}

static void directories_of_others_are_refused_with_a_sentence(void **state)
{
    struct fixture *fixture = *state;

    must_open(fixture);
    close_all(fixture);
    fixture->options.node_id = 8;
    assert_refused(fixture, STATUS_INVALID, "/a belongs to node 7, but this is node 8");
    fixture->options.node_id = 7;
    fixture->options.cluster_id = STRING("other");
    assert_refused(fixture, STATUS_INVALID, "/a belongs to cluster cluster-one, not other");
    /* One of this cluster, one of another. */
    fixture->options.cluster_id = STRING_NULL;
    write_file(fixture, "/b/data/meta.properties",
               "version=1\ncluster.id=two\nnode.id=7\ndirectory.id=AAAAAAAAAAAAAAAAAAAAEg\n");
    assert_refused(fixture, STATUS_INVALID, "/b/data belongs to cluster two, not cluster-one");
    write_file(fixture, "/b/data/.millrace_identity", "");
    write_file(fixture, "/b/data/meta.properties", "version=9\ncluster.id=two\nnode.id=7\n");
    assert_refused(fixture, STATUS_UNSUPPORTED, "/b/data/meta.properties cannot be used");
    write_file(fixture, "/b/data/meta.properties", "garbage");
    assert_refused(fixture, STATUS_CORRUPT, "/b/data/meta.properties cannot be used");
}

static void copies_of_a_directory_are_refused(void **state)
{
    struct fixture *fixture = *state;
    const struct buffer *contents;
    char text[500];

    must_open(fixture);
    close_all(fixture);
    contents = memory_disk_contents(&fixture->disk, "/a/meta.properties");
    snprintf(text, sizeof(text), "%.*s", (int)contents->size, (const char *)contents->data);
    write_file(fixture, "/b/data/meta.properties", text);
    assert_refused(fixture, STATUS_INVALID, "/a and /b/data have the same directory.id");
}

static void directories_without_ids_are_given_some(void **state)
{
    struct fixture *fixture = *state;
    struct uuid ids[2];

    for (size_t i = 0; i < 2; i++) {
        make_partition(fixture, i == 0 ? "/a" : "/b/data");
        write_file(fixture, i == 0 ? "/a/meta.properties" : "/b/data/meta.properties",
                   "version=1\ncluster.id=cluster-one\nnode.id=7\n");
    }
    must_open(fixture);
    memcpy(ids, directories_ids(fixture->directories), sizeof(ids));
    assert_false(uuid_is_zero(ids[0]));
    assert_false(uuid_equal(ids[0], ids[1]));
    close_all(fixture);
    must_open(fixture);
    assert_memory_equal(ids, directories_ids(fixture->directories), sizeof(ids));
}

static void a_locked_directory_is_refused_and_nothing_stays_locked(void **state)
{
    struct fixture *fixture = *state;
    struct file *lock;

    make_partition(fixture, "/b/data");
    assert_int_equal(log_directory_lock(&fixture->disk.disk, "/b/data", &lock), STATUS_OK);
    assert_refused(fixture, STATUS_LOCKED, "cannot lock /b/data");
    assert_non_null(strstr(fixture->problem, "another node is using this directory"));
    file_unref(lock);
    must_open(fixture);
}

static void a_partition_that_lies_in_two_directories_is_refused(void **state)
{
    struct fixture *fixture = *state;

    make_partition(fixture, "/a/events-0");
    make_partition(fixture, "/b/data/events-0");
    write_file(fixture, "/a/events-0/00000000000000000000.log", "");
    write_file(fixture, "/b/data/events-0/00000000000000000000.log", "");
    assert_refused(fixture, STATUS_INVALID, "events-0");
}

/* The process was killed when a partition had arrived in another directory, and the old one was still there. */
static void of_a_partition_that_was_moved_the_new_directory_counts(void **state)
{
    struct fixture *fixture = *state;

    for (size_t i = 0; i < 2; i++) {
        const char *new = i == 0 ? "/b/data/t-0" : "/a/t-0";
        const char *old = i == 0 ? "/a/t-0" : "/b/data/t-0";
        char path[64];

        make_partition(fixture, old);
        make_partition(fixture, new);
        snprintf(path, sizeof(path), "%s/" LOG_MOVED_NAME, new);
        write_file(fixture, path, "\n");
        must_open(fixture);
        assert_int_equal(place_of(fixture, "t", 0).directory, i == 0 ? 1 : 0);
        close_all(fixture);
        assert_int_equal(disk_make_directory(&fixture->disk.disk, old), STATUS_OK); /* it is gone */
        assert_int_equal(disk_remove_directory(&fixture->disk.disk, old), STATUS_OK);
        assert_int_equal(disk_remove(&fixture->disk.disk, path), STATUS_OK);
        assert_int_equal(disk_remove_directory(&fixture->disk.disk, new), STATUS_OK);
    }
}

/* --- places --- */

static void count_futures(void *context, const struct log_directory_entry *entry)
{
    *(int *)context += entry->item == LOG_DIRECTORY_FUTURE ? 1 : 0;
}

/* What is there of others goes at the start. */
static void a_partition_that_was_on_its_way_still_is(void **state)
{
    static const char *const LEFT[] = {
        "/b/data/t-0.ab010000000000000000000000000002-future", "/b/data/gone-0.ab010000000000000000000000000002-future",
        "/b/data/there-0.ab010000000000000000000000000002-future"};
    struct fixture *fixture = *state;
    struct directory_place place;
    int left = 0;

    make_partition(fixture, "/a/t-0");
    make_partition(fixture, "/b/data/there-0");
    for (size_t i = 0; i < ARRAY_COUNT(LEFT); i++) {
        make_partition(fixture, LEFT[i]);
    }
    must_open(fixture);
    assert_int_equal(log_directory_list(&fixture->disk.disk, "/b/data", count_futures, &left), STATUS_OK);
    assert_int_equal(left, 1);
    assert_null(place_of(fixture, "there", 0).target);
    place = place_of(fixture, "t", 0);
    assert_int_equal(place.directory, 0);
    assert_non_null(place.target);
    assert_int_equal(place.target->directory, 1);
    assert_string_equal(place.target->path, "/b/data");
    assert_int_equal(place.target->unique.data[0], 0xab);
    assert_int_equal(place.target->unique.data[15], 2);
    assert_null(place_of(fixture, "t", 0).target);
}

static void new_partitions_go_where_fewest_are(void **state)
{
    struct fixture *fixture = *state;
    struct directory_place place;

    make_partition(fixture, "/a/old-0");
    make_partition(fixture, "/a/old-1");
    make_partition(fixture, "/a/not a partition");
    must_open(fixture);
    assert_int_equal(place_of(fixture, "new", 0).directory, 1);
    assert_int_equal(place_of(fixture, "new", 1).directory, 1);
    place = place_of(fixture, "new", 2);
    assert_int_equal(place.directory, 0);
    assert_string_equal(place.path, "/a/new-2");
    assert_false(place.exists);
    assert_int_equal(place.recovery_point, 0);
    /* Where it lies already, it stays. */
    place = place_of(fixture, "old", 1);
    assert_int_equal(place.directory, 0);
    assert_true(place.exists);
    place = place_of(fixture, "new", 0);
    assert_int_equal(place.directory, 1);
    /* Forgotten, it counts no more. */
    directories_forget(fixture->directories, STRING("new"), 1);
    directories_forget(fixture->directories, STRING("new"), 99);
    assert_int_equal(place_of(fixture, "next", 0).directory, 1);
}

static void failed_directories_get_no_partitions(void **state)
{
    struct fixture *fixture = *state;
    struct directory_place place;

    make_partition(fixture, "/a/old-0");
    must_open(fixture);
    assert_true(directories_fail(fixture->directories, 0));
    assert_false(directories_fail(fixture->directories, 0));
    assert_true(directories_failed(fixture->directories, 0));
    assert_int_equal(directories_working(fixture->directories), 1);
    assert_false(directories_place(fixture->directories, &fixture->arena, (struct uuid){{1}}, STRING("old"), 0,
                                   UUID_ZERO, &place));
    assert_int_equal(place_of(fixture, "new", 0).directory, 1);
    /* The controllers do not know yet, and will take its leader away: it is not to begin elsewhere. */
    assert_false(directories_place(fixture->directories, &fixture->arena, (struct uuid){{1}}, STRING("noted"), 0,
                                   directories_id(fixture->directories, 0), &place));
    assert_true(directories_fail(fixture->directories, 1));
    assert_false(directories_place(fixture->directories, &fixture->arena, (struct uuid){{1}}, STRING("new"), 1,
                                   UUID_ZERO, &place));
}

/* The old copy is 0: on a failed disk, or abandoned 1: during the start, 2: later, 3: after the new one was placed. */
static void an_obsolete_copy_yields_to_its_successor(void **state)
{
    struct fixture *fixture = *state;
    struct directory_place place;
    char path[32];

    for (int way = 0; way < 4; way++) {
        snprintf(path, sizeof(path), "/a/t-%d", way);
        make_partition(fixture, path);
        must_open(fixture);
        assert_true(way > 0 || directories_fail(fixture->directories, 0));
        directories_forget(fixture->directories, STRING("t"), way);
        for (int step = 1; step < 4; step++) {
            if (step == way) {
                directories_abandon(fixture->directories, 0, STRING("t"), way);
            }
            if (step == 1) {
                directories_caught_up(fixture->directories);
            } else if (step == 2) {
                assert_true(directories_place(fixture->directories, &fixture->arena, (struct uuid){{2}}, STRING("t"),
                                              way, directories_id(fixture->directories, 1), &place));
            }
        }
        make_partition(fixture, place.path);
        directories_close(fixture->directories);
        fixture->directories = NULL;
        must_open(fixture);
        assert_int_equal(place_of(fixture, "t", way).directory, 1);
        directories_close(fixture->directories);
        fixture->directories = NULL;
    }
}

static void on_stray(void *context, const char *path)
{
    struct fixture *fixture = context;

    fixture->seen++;
    assert_string_equal(path, "/a/gone-4");
}

static void partitions_that_lay_there_and_nobody_asked_for_are_strays(void **state)
{
    struct fixture *fixture = *state;

    make_partition(fixture, "/a/kept-0");
    make_partition(fixture, "/a/gone-4");
    must_open(fixture);
    (void)place_of(fixture, "kept", 0);
    (void)place_of(fixture, "new", 0);
    directories_strays(fixture->directories, on_stray, fixture);
    assert_int_equal(fixture->seen, 1);
    assert_true(directories_found(fixture->directories, string_of("kept"), 0));
    assert_false(directories_found(fixture->directories, string_of("kept"), 1));
    assert_false(directories_found(fixture->directories, string_of("new"), 0));
    /* What was deleted and comes again has nothing to do with what was found. */
    directories_caught_up(fixture->directories);
    directories_forget(fixture->directories, string_of("kept"), 0);
    (void)place_of(fixture, "kept", 0);
    assert_false(directories_found(fixture->directories, string_of("kept"), 0));
    directories_forget(fixture->directories, string_of("gone"), 4);
    directories_strays(fixture->directories, on_stray, fixture);
    assert_int_equal(fixture->seen, 1);
}

/* A start replays how a topic was deleted and made anew; the records there are of the second. */
static void a_topic_made_anew_finds_its_place_behind_its_predecessors_deletion(void **state)
{
    struct fixture *fixture = *state;
    struct directory_place place;

    make_partition(fixture, "/b/data/t-0");
    make_partition(fixture, "/b/data/t-1");
    write_file(fixture, "/b/data/" CHECKPOINT_RECOVERY_POINT, "0\n1\nt 0 50\n");
    write_file(fixture, "/b/data/" CHECKPOINT_LOG_START, "0\n1\nt 0 20\n");
    write_owners(fixture, "/b/data/", "t 0 " ID_2 " 50 20\n");
    must_open(fixture);
    assert_int_equal(place_of_topic(fixture, 1, "t", 0).recovery_point, 0);
    assert_int_equal(place_of_topic(fixture, 1, "t", 1).directory, 1);
    directories_forget(fixture->directories, STRING("t"), 0);
    directories_forget(fixture->directories, STRING("t"), 1);
    /* Stopped here, the node has not looked after what lies there. */
    assert_false(directories_may_be_clean(fixture->directories, 1));
    place = place_of_topic(fixture, 2, "t", 0);
    assert_string_equal(place.path, "/b/data/t-0");
    assert_true(place.exists);
    assert_int_equal(place.recovery_point, 50);
    assert_int_equal(place.log_start_offset, 20);
    /* The first may have had it open and be closing it: nobody else may remove what lies there. */
    assert_false(directories_found(fixture->directories, STRING("t"), 0));
    directories_caught_up(fixture->directories);
    assert_true(place_of_topic(fixture, 2, "t", 0).exists);
    directories_strays(fixture->directories, on_stray, fixture);
    assert_int_equal(fixture->seen, 0);
    assert_true(directories_may_be_clean(fixture->directories, 1));
    /* From now on what is deleted is gone. */
    directories_forget(fixture->directories, STRING("t"), 0);
    assert_string_equal(place_of_topic(fixture, 3, "t", 0).path, "/a/t-0");
}

static void offsets_of_nobody_go_with_the_first_deletion(void **state)
{
    struct fixture *fixture = *state;

    make_partition(fixture, "/a/t-0");
    write_file(fixture, "/a/" CHECKPOINT_RECOVERY_POINT, "0\n1\nt 0 50\n");
    write_file(fixture, "/a/" CHECKPOINT_LOG_START, "0\n1\nt 0 20\n");
    must_open(fixture);
    assert_int_equal(place_of_topic(fixture, 1, "t", 0).log_start_offset, 20);
    directories_forget(fixture->directories, STRING("t"), 0);
    assert_int_equal(place_of_topic(fixture, 2, "t", 0).log_start_offset, 0);
    assert_int_equal(place_of_topic(fixture, 2, "t", 0).recovery_point, 0);
}

/* --- checkpoints and the clean mark --- */

static void on_unasked(void *context, uint16_t directory, struct string topic, int32_t partition,
                       struct uuid owner, int64_t recovery_point, int64_t log_start_offset, int64_t high_watermark)
{
    struct fixture *fixture = context;

    fixture->seen++;
    snprintf(fixture->last_topic, sizeof(fixture->last_topic), "%.*s", STRING_ARGS(topic));
    fixture->last_seen =
        (struct checkpoint_entry){.partition = partition, .offset = recovery_point, .owner = owner};
    fixture->last_start = log_start_offset;
    fixture->last_watermark = high_watermark;
    assert_int_equal(directory, 0);
}

static void checkpoints_are_read_and_kept_for_those_not_asked_for(void **state)
{
    struct fixture *fixture = *state;
    struct directory_place place;

    make_partition(fixture, "/a/my-events-12");
    make_partition(fixture, "/a/other-0");
    write_file(fixture, "/a/" CHECKPOINT_RECOVERY_POINT, "0\n3\nmy-events 12 500\nother 0 40\nnot-there 1 9\n");
    write_file(fixture, "/a/" CHECKPOINT_LOG_START, "0\n1\nmy-events 12 70\n");
    write_file(fixture, "/a/" CHECKPOINT_HIGH_WATERMARK, "0\n1\nmy-events 12 480\n");
    must_open(fixture);
    place = place_of(fixture, "other", 0);
    assert_int_equal(place.recovery_point, 40);
    assert_int_equal(place.log_start_offset, 0);
    assert_int_equal(place.high_watermark, 0);
    directories_unasked(fixture->directories, on_unasked, fixture);
    assert_int_equal(fixture->seen, 1);
    assert_string_equal(fixture->last_topic, "my-events");
    assert_int_equal(fixture->last_seen.partition, 12);
    assert_int_equal(fixture->last_seen.offset, 500);
    assert_int_equal(fixture->last_start, 70);
    assert_int_equal(fixture->last_watermark, 480);
    place = place_of(fixture, "my-events", 12);
    assert_int_equal(place.recovery_point, 500);
    assert_int_equal(place.log_start_offset, 70);
    assert_int_equal(place.high_watermark, 480);
}

static void checkpoints_of_a_namesake_are_not_used(void **state)
{
    struct fixture *fixture = *state;

    make_partition(fixture, "/a/t-0");
    make_partition(fixture, "/a/t-1");
    make_partition(fixture, "/a/t-2");
    make_partition(fixture, "/a/t-3");
    make_partition(fixture, "/a/t-4");
    write_file(fixture, "/a/" CHECKPOINT_RECOVERY_POINT, "0\n5\nt 0 5\nt 1 6\nt 2 7\nt 3 8\nt 4 9\n");
    write_file(fixture, "/a/" CHECKPOINT_LOG_START, "0\n3\nt 0 2\nt 1 3\nt 2 4\n");
    write_owners(fixture, "/a/", "t 0 " ID_1 " 5 2\nt 1 " ID_2 " 6 3\nt 2 " ID_0 " 7 4\nt 4 " ID_2 " 9 0\n");
    must_open(fixture);
    assert_int_equal(place_of_topic(fixture, 1, "t", 0).recovery_point, 5);
    assert_int_equal(place_of_topic(fixture, 1, "t", 0).log_start_offset, 2);
    assert_int_equal(place_of_topic(fixture, 1, "t", 1).recovery_point, 0);
    assert_int_equal(place_of_topic(fixture, 1, "t", 1).log_start_offset, 0);
    assert_int_equal(place_of_topic(fixture, 2, "t", 1).log_start_offset, 3);
    /* Nobody's: of whoever has the name. Not in the file: it is behind, and may be of a topic that is gone. */
    assert_int_equal(place_of_topic(fixture, 1, "t", 2).log_start_offset, 4);
    assert_int_equal(place_of_topic(fixture, 1, "t", 3).recovery_point, 0);
    /* What nobody has asked for is written again with its owner. */
    directories_unasked(fixture->directories, on_unasked, fixture);
    assert_int_equal(fixture->seen, 1);
    assert_int_equal(fixture->last_seen.offset, 9);
    assert_true(uuid_equal(fixture->last_seen.owner, (struct uuid){{2}}));
    close_all(fixture);
    write_owners(fixture, "/a/", "t 0 " ID_1 "x 5 2\n");
    must_open(fixture);
    assert_int_equal(place_of_topic(fixture, 1, "t", 0).log_start_offset, 0);
}

/* A topic lay in one directory and its namesake lies in the other; the first one's disk is full, so that it still has
 * its old checkpoints. */
static void checkpoints_speak_of_their_own_directory(void **state)
{
    struct fixture *fixture = *state;

    make_partition(fixture, "/a/t-0");
    write_file(fixture, "/a/" CHECKPOINT_RECOVERY_POINT, "0\n1\nt 0 500\n");
    write_file(fixture, "/a/" CHECKPOINT_LOG_START, "0\n1\nt 0 200\n");
    write_owners(fixture, "/a/", "t 0 " ID_2 " 500 200\n");
    make_partition(fixture, "/b/data");
    write_file(fixture, "/b/data/" CHECKPOINT_RECOVERY_POINT, "0\n1\nt 0 50\n");
    write_file(fixture, "/b/data/" CHECKPOINT_LOG_START, "0\n1\nt 0 20\n");
    write_owners(fixture, "/b/data/", "t 0 " ID_1 " 50 20\n");
    must_open(fixture);
    assert_int_equal(place_of_topic(fixture, 2, "t", 0).recovery_point, 500);
    assert_int_equal(place_of_topic(fixture, 2, "t", 0).log_start_offset, 200);
}

/* Kafka does not write down whose offsets they are. Its directory is taken over, and the topic is made anew before the
 * first checkpoint of ours. */
static void checkpoints_of_kafka_get_their_owners_at_the_first_start(void **state)
{
    struct fixture *fixture = *state;

    make_partition(fixture, "/a/t-0");
    make_partition(fixture, "/a/t-1");
    write_file(fixture, "/a/t-0/partition.metadata", "version: 0\ntopic_id: " ID_1 "\n");
    write_file(fixture, "/a/t-1/partition.metadata", "version: 0\ntopic_id: " ID_1 "\n");
    write_file(fixture, "/a/" CHECKPOINT_RECOVERY_POINT, "0\n2\nt 0 50\nt 2 7\n");
    write_file(fixture, "/a/" CHECKPOINT_LOG_START, "0\n1\nt 0 20\n");
    must_open(fixture);
    assert_int_equal(directories_begin(fixture->directories), STATUS_OK);
    assert_int_equal(place_of_topic(fixture, 1, "t", 0).log_start_offset, 20);
    assert_int_equal(place_of_topic(fixture, 2, "t", 0).log_start_offset, 0);
    close_all(fixture);
    make_partition(fixture, "/a/t-2");
    must_open(fixture);
    assert_int_equal(directories_begin(fixture->directories), STATUS_OK);
    assert_int_equal(place_of_topic(fixture, 1, "t", 0).recovery_point, 50);
    assert_int_equal(place_of_topic(fixture, 1, "t", 0).log_start_offset, 20);
    assert_int_equal(place_of_topic(fixture, 2, "t", 0).recovery_point, 0);
    assert_int_equal(place_of_topic(fixture, 2, "t", 0).log_start_offset, 0);
    /* Nothing lay there at the first start. */
    assert_int_equal(place_of_topic(fixture, 2, "t", 2).recovery_point, 0);
    /* A directory without checkpoints needs no such file. */
    assert_null(memory_disk_contents(&fixture->disk, "/b/data/" CHECKPOINT_OWNERS));
}

/* Kafka's files have no checksum: a digit of each has flipped, and one of the file of owners. */
static void a_flipped_digit_hides_no_records(void **state)
{
    struct fixture *fixture = *state;
    struct buffer *owners;

    make_partition(fixture, "/a/t-0");
    write_file(fixture, "/a/" CHECKPOINT_RECOVERY_POINT, "0\n1\nt 0 9500\n");
    write_file(fixture, "/a/" CHECKPOINT_LOG_START, "0\n1\nt 0 9200\n");
    write_owners(fixture, "/a/", "t 0 " ID_1 " 1500 1200\n");
    must_open(fixture);
    assert_int_equal(place_of_topic(fixture, 1, "t", 0).recovery_point, 1500);
    assert_int_equal(place_of_topic(fixture, 1, "t", 0).log_start_offset, 1200);
    close_all(fixture);
    write_file(fixture, "/a/" CHECKPOINT_LOG_START, "0\n1\nt 0 200\n");
    must_open(fixture);
    assert_int_equal(place_of_topic(fixture, 1, "t", 0).log_start_offset, 200);
    close_all(fixture);
    owners = memory_disk_contents(&fixture->disk, "/a/" CHECKPOINT_OWNERS);
    owners->data[owners->size - 12] ^= 8;
    must_open(fixture);
    assert_int_equal(place_of_topic(fixture, 1, "t", 0).recovery_point, 0);
    assert_int_equal(place_of_topic(fixture, 1, "t", 0).log_start_offset, 0);
}

/* A partition's directory is gone, and the same topic begins again there with nothing. */
static void checkpoints_of_what_is_gone_do_not_outlive_the_start(void **state)
{
    struct fixture *fixture = *state;

    make_partition(fixture, "/a/t-1");
    write_file(fixture, "/a/" CHECKPOINT_RECOVERY_POINT, "0\n3\nt 0 50\nt 1 7\nt 2 9\n");
    write_file(fixture, "/a/" CHECKPOINT_LOG_START, "0\n3\nt 0 20\nt 1 3\nt 2 4\n");
    write_owners(fixture, "/a/", "t 0 " ID_1 " 50 20\nt 1 " ID_1 " 7 3\n");
    must_open(fixture);
    assert_int_equal(directories_begin(fixture->directories), STATUS_OK);
    assert_int_equal(place_of_topic(fixture, 1, "t", 0).log_start_offset, 0);
    close_all(fixture);
    make_partition(fixture, "/a/t-0");
    make_partition(fixture, "/a/t-2");
    must_open(fixture);
    assert_int_equal(place_of_topic(fixture, 1, "t", 0).recovery_point, 0);
    assert_int_equal(place_of_topic(fixture, 1, "t", 0).log_start_offset, 0);
    assert_int_equal(place_of_topic(fixture, 1, "t", 1).recovery_point, 7);
    assert_int_equal(place_of_topic(fixture, 1, "t", 1).log_start_offset, 3);
    /* What had no owner has got none. */
    assert_int_equal(place_of_topic(fixture, 1, "t", 2).log_start_offset, 0);
}

/* Records that do not say whose they are are set aside, and a topic begins anew in their place. */
static void checkpoints_of_kafka_without_an_owner_are_used_once(void **state)
{
    struct fixture *fixture = *state;

    make_partition(fixture, "/a/t-0");
    write_file(fixture, "/a/" CHECKPOINT_RECOVERY_POINT, "0\n1\nt 0 50\n");
    write_file(fixture, "/a/" CHECKPOINT_LOG_START, "0\n1\nt 0 20\n");
    must_open(fixture);
    assert_int_equal(directories_begin(fixture->directories), STATUS_OK);
    assert_int_equal(place_of_topic(fixture, 1, "t", 0).log_start_offset, 20);
    close_all(fixture);
    write_file(fixture, "/a/t-0/partition.metadata", "version: 0\ntopic_id: " ID_1 "\n");
    must_open(fixture);
    assert_int_equal(directories_begin(fixture->directories), STATUS_OK);
    assert_int_equal(place_of_topic(fixture, 1, "t", 0).recovery_point, 0);
    assert_int_equal(place_of_topic(fixture, 1, "t", 0).log_start_offset, 0);
}

static void damaged_checkpoints_count_as_none(void **state)
{
    static const char *const TEXTS[] = {"", "0", "1\n1\nt 0 5\n", "0\n2\nt 0 5\n", "0\n1\nt 0 -5\n", "0\n1\nt 0 x\n",
                                        "0\n1\nt 0 99999999999999999999\n", "0\n99999999999\n", "\xff\xff\xff\xff"};
    struct fixture *fixture = *state;

    make_partition(fixture, "/a/t-0");
    for (size_t i = 0; i < sizeof(TEXTS) / sizeof(TEXTS[0]); i++) {
        write_file(fixture, "/a/" CHECKPOINT_RECOVERY_POINT, TEXTS[i]);
        must_open(fixture);
        assert_int_equal(place_of(fixture, "t", 0).recovery_point, 0);
        close_all(fixture);
    }
}

static void the_clean_mark_counts_only_if_all_directories_have_it(void **state)
{
    struct fixture *fixture = *state;

    must_open(fixture);
    close_all(fixture);
    assert_int_equal(log_directory_clean_write(&fixture->disk.disk, "/a", 31), STATUS_OK);
    must_open(fixture);
    assert_int_equal(directories_previous_epoch(fixture->directories), -1);
    assert_true(directories_may_be_clean(fixture->directories, 0));
    close_all(fixture);
    assert_int_equal(log_directory_clean_write(&fixture->disk.disk, "/b/data", 30), STATUS_OK);
    must_open(fixture);
    assert_int_equal(directories_previous_epoch(fixture->directories), -1);
    close_all(fixture);
    assert_int_equal(log_directory_clean_write(&fixture->disk.disk, "/b/data", 31), STATUS_OK);
    must_open(fixture);
    assert_int_equal(directories_previous_epoch(fixture->directories), 31);
    assert_true(place_of(fixture, "t", 0).clean);
    assert_int_equal(directories_begin(fixture->directories), STATUS_OK);
    close_all(fixture);
    must_open(fixture);
    assert_int_equal(directories_previous_epoch(fixture->directories), -1);
    assert_false(place_of(fixture, "t", 1).clean);
}

/* An earlier release that cannot join the cluster still leaves a clean mark, with no epoch. */
static void a_clean_mark_without_an_epoch_does_not_outweigh_a_write_ahead_log(void **state)
{
    struct fixture *fixture = *state;
    struct disk *disk = &fixture->disk.disk;

    for (int64_t epoch = -1; epoch <= 0; epoch++) {
        must_open(fixture);
        close_all(fixture);
        assert_int_equal(disk_write_file(disk, "/a/.millrace_wal.0000000000000001", FILE_WRITE | FILE_CREATE,
                                         bytes_of("", 0)),
                         STATUS_OK);
        assert_int_equal(log_directory_life_write(disk, "/a"), STATUS_OK);
        assert_int_equal(log_directory_clean_write(disk, "/a", epoch), STATUS_OK);
        must_open(fixture);
        assert_int_equal(place_of(fixture, "t", 0).clean, epoch >= 0);
        assert_int_equal(directories_begin(fixture->directories), STATUS_OK);
        assert_int_equal(log_directory_life_goes_on(disk, "/a"), epoch >= 0);
        close_all(fixture);
    }
}

static bool collect_line(void *lines, const char *line, size_t size)
{
    buffer_append(lines, line, size);
    return true;
}

static void a_failed_replay_names_its_remedy(void **state)
{
    struct fixture *fixture = *state;
    struct buffer lines = {0};
    struct trace *trace =
        trace_create(&(struct trace_options){.level = TRACE_ERROR, .write = collect_line, .context = &lines});

    must_open(fixture);
    write_file(fixture, "/a/.millrace_wal.0000000000000001", "");
    fixture->disk.fail_at = fixture->disk.operations + 1;
    trace_install(trace);
    (void)!directories_begin(fixture->directories);
    trace_install(NULL);
    trace_destroy(trace);
    buffer_append(&lines, "", 1);
    const char *event = strstr((const char *)lines.data, "wal_replay_failed");

    assert_non_null(event);
    assert_non_null(strstr(event, "unmount and mount its file system"));
    buffer_deinit(&lines);
}

static void a_directory_with_partitions_never_opened_cannot_be_marked_clean(void **state)
{
    struct fixture *fixture = *state;

    make_partition(fixture, "/a/t-0");
    must_open(fixture);
    assert_false(directories_may_be_clean(fixture->directories, 0));
    assert_true(directories_may_be_clean(fixture->directories, 1));
    (void)place_of(fixture, "t", 0);
    assert_true(directories_may_be_clean(fixture->directories, 0));
    close_all(fixture);
    /* If it was clean before, nothing has happened to it since. */
    assert_int_equal(log_directory_clean_write(&fixture->disk.disk, "/a", 1), STATUS_OK);
    must_open(fixture);
    assert_true(directories_may_be_clean(fixture->directories, 0));
}

static void a_killed_process_is_told_from_a_power_cut(void **state)
{
    struct fixture *fixture = *state;

    must_open(fixture);
    assert_int_equal(directories_begin(fixture->directories), STATUS_OK);
    make_partition(fixture, "/a/t-0");
    close_all(fixture);
    memory_disk_crash(&fixture->disk, MEMORY_CRASH_KILLS);
    must_open(fixture);
    assert_int_equal(directories_begin(fixture->directories), STATUS_OK);
    assert_true(place_of(fixture, "t", 0).kept);
    assert_false(place_of(fixture, "t", 0).clean);
    close_all(fixture);
    memory_disk_crash(&fixture->disk, MEMORY_CRASH_KEEPS);
    must_open(fixture);
    assert_int_equal(directories_begin(fixture->directories), STATUS_OK);
    assert_false(place_of(fixture, "t", 0).kept);
    /* Killed before it has looked after every partition: the next start still has to. */
    close_all(fixture);
    memory_disk_crash(&fixture->disk, MEMORY_CRASH_KILLS);
    must_open(fixture);
    assert_false(place_of(fixture, "t", 0).kept);
    assert_int_equal(directories_begin(fixture->directories), STATUS_OK);
    directories_say_alive(fixture->directories, 0);
    close_all(fixture);
    memory_disk_crash(&fixture->disk, MEMORY_CRASH_KILLS);
    must_open(fixture);
    assert_true(place_of(fixture, "t", 0).kept);
    /* A disk that has failed may have dropped anything. */
    assert_true(directories_fail(fixture->directories, 0));
    close_all(fixture);
    must_open(fixture);
    assert_false(place_of(fixture, "t", 0).kept);
}

/* Starts a process whose own incarnation id begins with `number`; returns the first byte of the one it uses. */
static uint8_t start_incarnation(struct fixture *fixture, struct incarnation *incarnation, uint8_t number)
{
    must_open(fixture);
    assert_int_equal(incarnation_begin(incarnation, &fixture->disk.disk, fixture->directories, (struct uuid){{number}}),
                     STATUS_OK);
    assert_int_equal(directories_begin(fixture->directories), STATUS_OK);
    return incarnation->registration.incarnation_id.data[0];
}

static void kill_process(struct fixture *fixture)
{
    close_all(fixture);
    memory_disk_crash(&fixture->disk, MEMORY_CRASH_KILLS);
}

static void a_registration_is_repeated_until_its_epoch_is_written(void **state)
{
    struct fixture *fixture = *state;
    struct incarnation incarnation;

    assert_int_equal(start_incarnation(fixture, &incarnation, 1), 1);
    assert_int_equal(incarnation_registered(&incarnation, 40), STATUS_OK);
    kill_process(fixture);
    assert_int_equal(start_incarnation(fixture, &incarnation, 2), 2);
    kill_process(fixture);
    assert_int_equal(start_incarnation(fixture, &incarnation, 3), 2);
    /* Killed between the two directories. */
    assert_int_equal(log_directory_epoch_write(&fixture->disk.disk, "/a", 41), STATUS_OK);
    kill_process(fixture);
    assert_int_equal(start_incarnation(fixture, &incarnation, 4), 2);
    assert_int_equal(incarnation.registration.previous_epoch, 40);
    assert_int_equal(incarnation_registered(&incarnation, 41), STATUS_OK);
    kill_process(fixture);
    assert_int_equal(start_incarnation(fixture, &incarnation, 5), 5);
    assert_int_equal(incarnation.registration.previous_epoch, 41);
}

static void a_reconnect_does_not_rewrite_the_epoch(void **state)
{
    struct fixture *fixture = *state;
    struct incarnation incarnation;

    assert_int_equal(start_incarnation(fixture, &incarnation, 1), 1);
    assert_int_equal(incarnation_registered(&incarnation, 40), STATUS_OK);
    const uint64_t operations = fixture->disk.operations;

    assert_int_equal(incarnation_registered(&incarnation, 40), STATUS_OK);
    assert_int_equal(fixture->disk.operations, operations);
    assert_int_equal(incarnation_registered(&incarnation, 41), STATUS_OK);
    assert_int_equal(log_directory_epoch_read(&fixture->disk.disk, "/a"), 41);
}

static void a_new_directory_does_not_hide_an_unreported_loss(void **state)
{
    struct fixture *fixture = *state;
    struct incarnation incarnation;

    fixture->options.count = 1;
    assert_int_equal(start_incarnation(fixture, &incarnation, 1), 1);
    assert_int_equal(incarnation_registered(&incarnation, 40), STATUS_OK);
    close_all(fixture);
    memory_disk_crash(&fixture->disk, MEMORY_CRASH_KEEPS);
    assert_int_equal(start_incarnation(fixture, &incarnation, 2), 2);
    assert_int_equal(incarnation.registration.previous_epoch, -1);
    directories_say_alive(fixture->directories, 0);
    kill_process(fixture);
    fixture->options.count = 2;
    assert_int_equal(start_incarnation(fixture, &incarnation, 3), 3);
    assert_int_equal(directories_previous_epoch(fixture->directories), 40);
    assert_int_equal(incarnation.registration.previous_epoch, -1);
}

static void a_registration_is_not_repeated_after_a_loss(void **state)
{
    struct fixture *fixture = *state;
    struct incarnation incarnation;

    assert_int_equal(start_incarnation(fixture, &incarnation, 1), 1);
    assert_int_equal(incarnation_registered(&incarnation, 40), STATUS_OK);
    kill_process(fixture);
    assert_int_equal(start_incarnation(fixture, &incarnation, 2), 2);
    close_all(fixture);
    memory_disk_crash(&fixture->disk, MEMORY_CRASH_KEEPS);
    assert_int_equal(start_incarnation(fixture, &incarnation, 3), 3);
    assert_int_equal(incarnation.registration.previous_epoch, -1);
    assert_int_equal(incarnation_registered(&incarnation, 42), STATUS_OK);
    kill_process(fixture);
    assert_int_equal(start_incarnation(fixture, &incarnation, 4), 4);
    kill_process(fixture);
    /* One directory comes from a backup. */
    assert_int_equal(log_directory_clean_write(&fixture->disk.disk, "/b/data", 30), STATUS_OK);
    assert_int_equal(start_incarnation(fixture, &incarnation, 5), 5);
    assert_int_equal(incarnation.registration.previous_epoch, -1);
}

static void register_in(struct fixture *fixture, int64_t broker_epoch)
{
    struct incarnation incarnation = {.disk = &fixture->disk.disk, .directories = fixture->directories};

    assert_int_equal(incarnation_registered(&incarnation, broker_epoch), STATUS_OK);
}

/* What the controllers are told: who may have lost records must not lead. */
static void only_who_has_lost_nothing_knows_his_last_epoch(void **state)
{
    struct fixture *fixture = *state;

    must_open(fixture);
    assert_int_equal(directories_previous_epoch(fixture->directories), -1);
    assert_int_equal(directories_begin(fixture->directories), STATUS_OK);
    register_in(fixture, 40);
    close_all(fixture);
    memory_disk_crash(&fixture->disk, MEMORY_CRASH_KILLS);
    must_open(fixture);
    assert_int_equal(directories_previous_epoch(fixture->directories), 40);
    assert_int_equal(directories_begin(fixture->directories), STATUS_OK);
    register_in(fixture, 41);
    close_all(fixture);
    memory_disk_crash(&fixture->disk, MEMORY_CRASH_KEEPS);
    must_open(fixture);
    assert_int_equal(directories_previous_epoch(fixture->directories), -1);
    /* One that is out of service does not learn the epoch. */
    assert_int_equal(directories_begin(fixture->directories), STATUS_OK);
    assert_true(directories_fail(fixture->directories, 1));
    register_in(fixture, 42);
    close_all(fixture);
    memory_disk_crash(&fixture->disk, MEMORY_CRASH_KILLS);
    must_open(fixture);
    assert_int_equal(directories_previous_epoch(fixture->directories), -1);
}

static void after_a_clean_stop_a_directory_is_alive_at_once(void **state)
{
    struct fixture *fixture = *state;

    make_partition(fixture, "/a/t-0");
    assert_int_equal(log_directory_clean_write(&fixture->disk.disk, "/a", 1), STATUS_OK);
    memory_disk_crash(&fixture->disk, MEMORY_CRASH_KEEPS);
    must_open(fixture);
    assert_int_equal(directories_begin(fixture->directories), STATUS_OK);
    assert_true(place_of(fixture, "t", 0).clean);
    close_all(fixture);
    memory_disk_crash(&fixture->disk, MEMORY_CRASH_KILLS);
    must_open(fixture);
    assert_false(place_of(fixture, "t", 0).clean);
    assert_true(place_of(fixture, "t", 0).kept);
}

static void a_disk_that_fails_at_any_point_is_a_problem_with_words(void **state)
{
    struct fixture *fixture = *state;

    for (uint64_t at = 1; at < 200; at++) {
        fixture->disk.fail_at = fixture->disk.operations + at;
        fixture->problem[0] = '\0';
        if (directories_open(&fixture->options, &fixture->directories, fixture->problem) == STATUS_OK) {
            assert_true(at > 3);
            return;
        }
        assert_true(fixture->problem[0] != '\0');
        fixture->directories = NULL;
        fixture->disk.fail_at = 0;
        memory_disk_crash(&fixture->disk, MEMORY_CRASH_LOSES);
    }
    fail_msg("it never succeeds");
}

/* --- what had more than there is --- */

static void a_partition_that_is_gone_is_known_by_its_checkpoints(void **state)
{
    struct fixture *fixture = *state;

    make_partition(fixture, "/a/t-0");
    make_partition(fixture, "/a/new-0");
    write_file(fixture, "/a/" CHECKPOINT_RECOVERY_POINT, "0\n3\nt 0 60\nt 1 90\nt 2 50\n");
    write_file(fixture, "/a/" CHECKPOINT_HIGH_WATERMARK, "0\n2\nt 0 40\nt 1 70\n");
    write_owners(fixture, "/a/", "t 0 " ID_1 " 60 0\nt 1 " ID_1 " 90 0\nt 2 " ID_1 " 50 0\nt 3 " ID_1 " 0 0\n");
    must_open(fixture);
    assert_int_equal(place_of_topic(fixture, 2, "t", 1).known_end, 0);
    /* What was committed counts, of one without followers all. */
    assert_int_equal(place_of(fixture, "t", 0).known_end, 40);
    assert_int_equal(place_of(fixture, "t", 1).known_end, 70);
    assert_int_equal(place_of(fixture, "t", 2).known_end, 50);
    assert_int_equal(place_of(fixture, "t", 3).known_end, 1);
    assert_int_equal(place_of(fixture, "t", 1).known_end, 0);
    assert_int_equal(place_of(fixture, "new", 0).known_end, 0);
}

/* The process is killed before it could tell anybody. */
static void what_is_missing_is_known_to_the_next_start_too(void **state)
{
    struct fixture *fixture = *state;

    make_partition(fixture, "/a");
    write_owners(fixture, "/a/", "t 0 " ID_1 " 60 20\n");
    must_open(fixture);
    assert_int_equal(directories_begin(fixture->directories), STATUS_OK);
    close_all(fixture);
    must_open(fixture);
    assert_int_equal(place_of(fixture, "t", 0).known_end, 1);
}

static void a_partition_that_was_moved_is_known_by_its_old_checkpoints(void **state)
{
    struct fixture *fixture = *state;

    make_partition(fixture, "/a");
    make_partition(fixture, "/b/data/t-0");
    write_owners(fixture, "/a/", "t 0 " ID_1 " 60 0\n");
    must_open(fixture);
    assert_int_equal(place_of(fixture, "t", 0).recovery_point, 0);
    close_all(fixture);
    must_open(fixture);
    assert_int_equal(place_of(fixture, "t", 0).known_end, 60);
}

/* A follower may have truncated it since, even to nothing. */
static void a_moved_log_owes_only_what_was_committed(void **state)
{
    struct fixture *fixture = *state;

    make_partition(fixture, "/a");
    make_partition(fixture, "/b/data/t-0");
    make_partition(fixture, "/b/data/t-1");
    write_file(fixture, "/a/" CHECKPOINT_HIGH_WATERMARK, "0\n1\nt 1 40\n");
    write_owners(fixture, "/a/", "t 0 " ID_1 " 0 0\nt 1 " ID_1 " 60 0\nt 2 " ID_1 " 60 0\n");
    must_open(fixture);
    assert_true(place_of(fixture, "t", 0).uncommitted);
    assert_false(place_of(fixture, "t", 1).uncommitted);
    assert_false(place_of(fixture, "t", 2).uncommitted);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    static const struct CMUnitTest tests[] = {
        TEST(new_directories_are_made_and_marked),
        TEST(a_cluster_id_learned_later_is_written_everywhere),
        TEST(directories_of_others_are_refused_with_a_sentence),
        TEST(copies_of_a_directory_are_refused),
        TEST(directories_without_ids_are_given_some),
        TEST(a_locked_directory_is_refused_and_nothing_stays_locked),
        TEST(a_partition_that_lies_in_two_directories_is_refused),
        TEST(of_a_partition_that_was_moved_the_new_directory_counts),
        TEST(a_partition_that_was_on_its_way_still_is),
        TEST(new_partitions_go_where_fewest_are),
        TEST(failed_directories_get_no_partitions),
        TEST(an_obsolete_copy_yields_to_its_successor),
        TEST(partitions_that_lay_there_and_nobody_asked_for_are_strays),
        TEST(a_topic_made_anew_finds_its_place_behind_its_predecessors_deletion),
        TEST(offsets_of_nobody_go_with_the_first_deletion),
        TEST(checkpoints_are_read_and_kept_for_those_not_asked_for),
        TEST(checkpoints_of_a_namesake_are_not_used),
        TEST(checkpoints_speak_of_their_own_directory),
        TEST(checkpoints_of_kafka_get_their_owners_at_the_first_start),
        TEST(checkpoints_of_what_is_gone_do_not_outlive_the_start),
        TEST(a_flipped_digit_hides_no_records),
        TEST(checkpoints_of_kafka_without_an_owner_are_used_once),
        TEST(damaged_checkpoints_count_as_none),
        TEST(the_clean_mark_counts_only_if_all_directories_have_it),
        TEST(a_killed_process_is_told_from_a_power_cut),
        TEST(only_who_has_lost_nothing_knows_his_last_epoch),
        TEST(after_a_clean_stop_a_directory_is_alive_at_once),
        TEST(a_clean_mark_without_an_epoch_does_not_outweigh_a_write_ahead_log),
        TEST(a_failed_replay_names_its_remedy),
        TEST(a_directory_with_partitions_never_opened_cannot_be_marked_clean),
        TEST(a_disk_that_fails_at_any_point_is_a_problem_with_words),
        TEST(a_registration_is_repeated_until_its_epoch_is_written),
        TEST(a_reconnect_does_not_rewrite_the_epoch),
        TEST(a_new_directory_does_not_hide_an_unreported_loss),
        TEST(a_registration_is_not_repeated_after_a_loss),
        TEST(a_partition_that_is_gone_is_known_by_its_checkpoints),
        TEST(what_is_missing_is_known_to_the_next_start_too),
        TEST(a_moved_log_owes_only_what_was_committed),
        TEST(a_partition_that_was_moved_is_known_by_its_old_checkpoints),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
