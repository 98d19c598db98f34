/* The parts of a controller by themselves: its directory's identity, the log in memory, batches that come too late. */
#include "tests/unit/controller/support.h"

#include "common/base/crc32c.h"
#include "common/base/endian.h"
#include "common/base/memory.h"
#include "common/batch/record_batch.h"
#include "controller/identity.h"
#include "controller/machine/machine.h"
#include "controller/quorum/edge.h"
#include "tests/support/image_hash.h"

#include <stdio.h>

static int setup(void **state)
{
    *state = cluster_open(1);
    return 0;
}

static int setup_three(void **state)
{
    *state = cluster_open(3);
    return 0;
}

static int teardown(void **state)
{
    cluster_close(*state);
    return 0;
}

static enum status create(struct cluster *cluster, int index, struct config_problem *problem)
{
    *problem = (struct config_problem){""};
    return controller_create(cluster->env, &cluster->options[index], &cluster->controllers[index], problem);
}

static void a_sole_voter_makes_up_a_cluster_and_stays_with_it(void **state)
{
    struct cluster *cluster = *state;
    struct uuid id;

    cluster->options[0].cluster_id = UUID_ZERO;
    cluster_start(cluster, 0);
    id = controller_machine(cluster->controllers[0])->options.quorum.cluster_id;
    assert_false(uuid_is_zero(id));
    cluster_stop(cluster, 0);
    cluster_start(cluster, 0);
    assert_true(uuid_equal(controller_machine(cluster->controllers[0])->options.quorum.cluster_id, id));
}

static void several_voters_need_a_cluster_id(void **state)
{
    struct cluster *cluster = *state;
    struct config_problem problem;

    cluster->options[0].cluster_id = UUID_ZERO;
    assert_int_equal(create(cluster, 0, &problem), STATUS_INVALID);
    assert_non_null(strstr(problem.text, "cluster.id="));
    assert_null(cluster->controllers[0]);
}

static void the_directory_of_another_cluster_is_refused_with_both_ids(void **state)
{
    struct cluster *cluster = *state;
    struct config_problem problem;
    char ours[UUID_TEXT_SIZE + 1];
    char theirs[UUID_TEXT_SIZE + 1];

    cluster_start(cluster, 0);
    cluster_stop(cluster, 0);
    uuid_format(cluster->options[0].cluster_id, theirs);
    cluster->options[0].cluster_id = (struct uuid){{5, 5, 5}};
    uuid_format(cluster->options[0].cluster_id, ours);
    assert_int_equal(create(cluster, 0, &problem), STATUS_INVALID);
    assert_non_null(strstr(problem.text, ours));
    assert_non_null(strstr(problem.text, theirs));
}

static void the_directory_of_another_node_is_refused(void **state)
{
    struct cluster *cluster = *state;
    struct config_problem problem;

    cluster_start(cluster, 0);
    cluster_stop(cluster, 0);
    cluster->options[0].id = 101;
    cluster->options[0].voters[0].id = 101;
    assert_int_equal(create(cluster, 0, &problem), STATUS_INVALID);
    assert_non_null(strstr(problem.text, "node.id 100"));
}

static void a_directory_in_use_is_refused(void **state)
{
    struct cluster *cluster = *state;
    struct controller *second;
    struct config_problem problem = {""};

    cluster_start(cluster, 0);
    assert_int_equal(controller_create(cluster->env, &cluster->options[0], &second, &problem), STATUS_LOCKED);
    assert_non_null(strstr(problem.text, "locked by another process"));
    assert_null(second);
}

static void a_port_in_use_is_told(void **state)
{
    struct cluster *cluster = *state;
    struct config_problem problem;

    cluster->options[1].listeners[0].port = cluster->options[0].listeners[0].port;
    cluster_start(cluster, 0);
    assert_int_equal(create(cluster, 1, &problem), STATUS_OK);
    assert_int_equal(controller_start(cluster->controllers[1], &problem), STATUS_ADDRESS_IN_USE);
    assert_non_null(strstr(problem.text, "in use"));
}

static void a_cut_meta_properties_is_refused(void **state)
{
    struct cluster *cluster = *state;
    struct identity id = {.node_id = 1};
    struct config_problem problem = {""};
    char path[128];

    snprintf(path, sizeof(path), "%s/meta.properties", cluster->root);
    assert_int_equal(disk_replace_file(cluster->env->disk, path, bytes_of("version=1\nnode.id=1\n", 20)), STATUS_OK);
    assert_int_equal(identity_settle(cluster->env, cluster->root, true, &id, &problem), STATUS_INVALID);
    assert_non_null(strstr(problem.text, "not a valid"));
    assert_int_equal(disk_replace_file(cluster->env->disk, path, bytes_of("version=1\nversion=2\n", 20)), STATUS_OK);
    assert_int_equal(identity_settle(cluster->env, cluster->root, true, &id, &problem), STATUS_INVALID);
}

/* Starts and stops the controller, and returns the directory id that it has stored. */
static struct uuid directory_id_after_a_run(struct cluster *cluster)
{
    struct identity stored = {.node_id = cluster->options[0].id, .cluster_id = cluster->options[0].cluster_id};
    struct config_problem problem = {""};

    cluster_start(cluster, 0);
    cluster_stop(cluster, 0);
    assert_int_equal(identity_settle(cluster->env, cluster->options[0].directory, true, &stored, &problem), STATUS_OK);
    assert_false(stored.is_new);
    return stored.directory_id;
}

static void a_directory_id_lasts_as_long_as_the_log(void **state)
{
    static const uint8_t zeros[8192];
    static const struct {
        const char *name;
        size_t size;
    } leftovers[] = {{".lock", 0},
                     {"wal-00000000000000000001.log.bak", 100},
                     {"wal-00000000000000000001.log", 0},
                     {"wal-00000000000000000001.log", sizeof(zeros)}};
    struct cluster *cluster = *state;
    struct disk *disk = cluster->env->disk;
    char path[DISK_PATH_MAX];
    char lost[DISK_PATH_MAX];

    for (size_t i = 0; i < ARRAY_COUNT(leftovers); i++) {
        const struct uuid before = directory_id_after_a_run(cluster);

        assert_true(uuid_equal(before, directory_id_after_a_run(cluster)));
        snprintf(path, sizeof(path), "%.3000s/quorum", cluster->options[0].directory);
        snprintf(lost, sizeof(lost), "%s/lost-%zu", cluster->root, i);
        assert_int_equal(disk_rename(disk, path, lost), STATUS_OK);
        assert_int_equal(disk_make_directories(disk, path), STATUS_OK);
        snprintf(path, sizeof(path), "%.3000s/quorum/%s", cluster->options[0].directory, leftovers[i].name);
        assert_int_equal(disk_replace_file(disk, path, bytes_of(zeros, leftovers[i].size)), STATUS_OK);
        assert_false(uuid_equal(before, directory_id_after_a_run(cluster)));
    }
}

/* The metadata log. */

#define BATCH_SIZE 1000

static void fill_log(struct metadata_log *log, int64_t first, int count)
{
    uint8_t batch[BATCH_SIZE];

    for (int i = 0; i < count; i++) {
        memset(batch, (int)((first + i) & 0xff), sizeof(batch));
        metadata_log_append(log, bytes_of(batch, sizeof(batch)), first + 2 * i + 2, (uint64_t)(10 * i));
    }
}

static void the_log_is_read_from_any_offset(void **state)
{
    struct metadata_log log;
    struct metadata_block *block;

    (void)state;
    metadata_log_init(&log, 64 << 20);
    fill_log(&log, 0, 1000);
    assert_int_equal(log.end_offset, 2000);
    for (int64_t offset = 0; offset < 2000; offset += 7) {
        const struct bytes found = metadata_log_read(&log, offset, 3 * BATCH_SIZE, &block);

        assert_non_null(found.data);
        assert_int_equal(found.data[0], (offset / 2) & 0xff);
        assert_int_equal(found.size % BATCH_SIZE, 0);
        assert_true(found.size >= BATCH_SIZE);
        assert_true(found.size <= 3 * BATCH_SIZE);
        metadata_block_unref(block);
    }
    assert_null(metadata_log_read(&log, 2000, 10, &block).data);
    assert_null(metadata_log_read(&log, -1, 10, &block).data);
    metadata_log_deinit(&log);
}

static void a_first_batch_larger_than_asked_for_is_given_all_the_same(void **state)
{
    struct metadata_log log;
    struct metadata_block *block;
    struct bytes found;

    (void)state;
    metadata_log_init(&log, 64 << 20);
    fill_log(&log, 0, 3);
    found = metadata_log_read(&log, 2, 1, &block);
    assert_int_equal(found.size, BATCH_SIZE);
    metadata_block_unref(block);
    found = metadata_log_read(&log, 0, 3 * BATCH_SIZE, &block);
    assert_int_equal(found.size, 3 * BATCH_SIZE);
    metadata_block_unref(block);
    found = metadata_log_read(&log, 0, 3 * BATCH_SIZE - 1, &block);
    assert_int_equal(found.size, 2 * BATCH_SIZE);
    metadata_block_unref(block);
    metadata_log_deinit(&log);
}

static void old_batches_go_but_not_under_a_reader(void **state)
{
    struct metadata_log log;
    struct metadata_block *block;
    struct bytes found;

    (void)state;
    metadata_log_init(&log, 1 << 20);
    fill_log(&log, 0, 10);
    found = metadata_log_read(&log, 0, BATCH_SIZE, &block);
    fill_log(&log, 20, 5000);
    assert_true(log.start_offset > 20);
    assert_true(log.bytes <= 1 << 20);
    assert_null(metadata_log_read(&log, 0, 10, &(struct metadata_block *){NULL}).data);
    assert_int_equal(found.data[BATCH_SIZE - 1], 0);
    metadata_block_unref(block);
    metadata_log_deinit(&log);
}

static void the_log_stays_behind_a_snapshot_that_nodes_download(void **state)
{
    struct metadata_log log;

    (void)state;
    metadata_log_init(&log, 1 << 20);
    fill_log(&log, 0, 10);
    metadata_log_keep_after(&log, 20, 16 << 20);
    for (int64_t end = 20; end < 8020; end += 2000) {
        fill_log(&log, end, 1000);
        metadata_log_note_snapshot(&log);
    }
    assert_true(log.bytes > 1 << 20 && log.start_offset <= 20);
    /* A node that never finishes costs a bounded amount of memory. */
    fill_log(&log, 8020, (17 << 20) / BATCH_SIZE);
    assert_true(log.bytes <= 1 << 20 && log.start_offset > 20);
    metadata_log_deinit(&log);
}

static void the_log_reaches_back_to_the_previous_snapshot(void **state)
{
    struct metadata_log log;

    (void)state;
    metadata_log_init(&log, 64 << 20);
    metadata_log_note_snapshot(&log);
    for (int64_t previous = 0; previous < 20000; previous += 2000) {
        fill_log(&log, previous, 1000);
        metadata_log_note_snapshot(&log);
        assert_true(previous == 0 || log.start_offset < previous);
        assert_true(log.start_offset > previous - 2000);
    }
    metadata_log_deinit(&log);
}

static void an_index_of_the_quorum_is_an_end_of_the_log(void **state)
{
    struct metadata_log log;

    (void)state;
    metadata_log_init(&log, 64 << 20);
    metadata_log_reset(&log, 100);
    assert_int_equal(metadata_log_end_at(&log, 5), 100);
    fill_log(&log, 100, 500);
    assert_int_equal(metadata_log_end_at(&log, 0), 102);
    assert_int_equal(metadata_log_end_at(&log, 9), 102);
    assert_int_equal(metadata_log_end_at(&log, 10), 104);
    assert_int_equal(metadata_log_end_at(&log, 4990), 1100);
    assert_int_equal(metadata_log_end_at(&log, 1000000), 1100);
    for (uint64_t i = 0; i < 500; i++) {
        assert_int_equal(metadata_log_end_at(&log, 10 * i + 5), 102 + 2 * i);
    }
    /* What the log has forgotten is too long ago to know. */
    log.bytes_max = 1;
    metadata_log_append(&log, bytes_of("batch", 5), 1101, 5000);
    assert_true(log.start_offset > 100);
    assert_int_equal(metadata_log_end_at(&log, 0), log.start_offset);
    metadata_log_deinit(&log);
}

struct sleeper {
    struct snapshot_wait wait;
    bool woken;
};

static void wake_sleeper(struct snapshot_wait *wait)
{
    CONTAINER_OF(wait, struct sleeper, wait)->woken = true;
}

static bool is_woken(void *context)
{
    return ((const struct sleeper *)context)->woken;
}

static void who_needs_a_snapshot_waits_until_a_worker_has_made_it(void **state)
{
    struct cluster *cluster = *state;
    struct image *image = image_create();
    struct sleeper sleeper = {.wait.wake = wake_sleeper};
    struct snapshot_cache cache;
    struct snapshot_bytes *snapshot;

    snapshot_cache_init(&cache, cluster->env);
    assert_int_equal(snapshot_cache_offer(&cache, image, 0)->end_offset, 0);
    assert_null(snapshot_cache_take(&cache, 0, image_epoch(image)));
    assert_false(snapshot_cache_wait(&cache, 1, image_epoch(image), &sleeper.wait));
    assert_true(snapshot_cache_wait(&cache, 0, image_epoch(image), &sleeper.wait));
    cluster_until(cluster, is_woken, &sleeper);
    assert_false(snapshot_cache_wait(&cache, 0, image_epoch(image), &sleeper.wait));
    snapshot = snapshot_cache_take(&cache, 0, image_epoch(image));
    assert_non_null(snapshot);
    assert_int_equal(image_load_snapshot(&image, buffer_bytes(&snapshot->data), -1, 0), STATUS_OK);
    snapshot_bytes_unref(snapshot);
    snapshot_cache_deinit(&cache);
    image_unref(image);
}

/* Batches that were decided on something that never came to be. */

struct lone_machine {
    struct machine *machine;
    bool closed;
    enum status outcomes[5];
    int outcome_count;
};

static void on_fatal(void *context, const char *what, enum status why)
{
    (void)context;
    (void)what;
    (void)why;
    fail();
}

static const struct machine_handler LONE_HANDLER = {.fatal = on_fatal};

static bool lone_active(void *context)
{
    const struct lone_machine *lone = context;

    return machine_is_active(lone->machine) && image_offset(lone->machine->image) >= 0 &&
           list_empty(&lone->machine->writes);
}

static void lone_open(struct lone_machine *lone, struct cluster *cluster)
{
    struct machine_options options = {
        .config = cluster->config,
        .session_timeout_ns = NS_PER_SECOND,
        .log_bytes_max = 1 << 20,
        .forward_timeout_ms = 1000,
        .forwarded_max = 10,
    };

    *lone = (struct lone_machine){0};
    quorum_options_init(&options.quorum);
    options.quorum.id = 100;
    options.quorum.voter_count = cluster->count;
    memcpy(options.quorum.voters, cluster->options[0].voters, sizeof(options.quorum.voters));
    options.quorum.cluster_id = (struct uuid){{1}};
    options.quorum.directory = cluster->directories[0];
    options.quorum.entry_bytes_max = 4096;
    assert_int_equal(machine_create(cluster->env, &options, &LONE_HANDLER, lone, &lone->machine), STATUS_OK);
    if (cluster->count == 1) {
        cluster_until(cluster, lone_active, lone);
    }
}

static void lone_closed(void *context)
{
    ((struct lone_machine *)context)->closed = true;
}

static void lone_close(struct lone_machine *lone, struct cluster *cluster)
{
    machine_close(lone->machine, lone_closed, lone);
    cluster_run_for(cluster, NS_PER_MS);
    assert_true(lone->closed);
    machine_destroy(lone->machine);
}

static void write_done(struct machine_write *write, enum status status)
{
    struct lone_machine *lone = write->context;

    lone->outcomes[lone->outcome_count++] = status;
}

/* Proposes a config record of the cluster's default, with a value of `size` characters. */
static void propose(struct lone_machine *lone, struct machine_write *write, size_t size)
{
    struct arena arena;
    struct record_list records;
    struct decision decision;
    struct config_record *record;
    char *value = memory_alloc(size);

    memset(value, 'x', size);
    arena_init(&arena, SIZE_MAX / 2);
    machine_begin(lone->machine, &arena, &records, &decision);
    record = record_list_add(&records, METADATA_CONFIG_RECORD);
    record->resource_type = CONFIG_BROKER;
    record->name = STRING("key");
    record->value = (struct string){value, size};
    *write = (struct machine_write){.done = write_done, .context = lone};
    machine_propose(lone->machine, &decision, write);
    arena_deinit(&arena);
    memory_free(value);
}

static void a_batch_decided_elsewhere_is_passed_over(void **state)
{
    struct cluster *cluster = *state;
    struct lone_machine lone;
    struct machine *machine;
    struct metadata_block *block;
    struct bytes first;
    uint8_t *batch;
    uint64_t hash;

    lone_open(&lone, cluster);
    machine = lone.machine;
    hash = image_hash(machine->image);
    first = metadata_log_read(&machine->log, 0, 1, &block);
    batch = memory_copy(first.data, first.size);
    /* The right offset, but another term; then the right term, but another offset. */
    batch_assign((struct space){batch, first.size}, machine->log.end_offset, 77);
    assert_false(machine_apply(machine, 50, machine->term, bytes_of(batch, first.size)));
    batch_assign((struct space){batch, first.size}, machine->log.end_offset + 1, (int32_t)machine->term);
    assert_false(machine_apply(machine, 50, machine->term, bytes_of(batch, first.size)));
    assert_int_equal(machine->passed_over_total, 2);
    assert_true(image_hash(machine->image) == hash);
    memory_free(batch);
    metadata_block_unref(block);
    lone_close(&lone, cluster);
}

static bool has_three(void *context)
{
    return ((const struct lone_machine *)context)->outcome_count == 3;
}

static void a_decision_that_is_too_large_fails_alone(void **state)
{
    struct cluster *cluster = *state;
    struct lone_machine lone;
    struct machine_write writes[3];
    int64_t offset;

    lone_open(&lone, cluster);
    offset = image_offset(lone.machine->image);
    propose(&lone, &writes[0], 10);
    propose(&lone, &writes[1], 5000);
    propose(&lone, &writes[2], 20);
    assert_int_equal(lone.outcome_count, 0);
    cluster_until(cluster, has_three, &lone);
    assert_int_equal(writes[0].offset, offset + 1);
    assert_int_equal(writes[2].offset, offset + 2);
    assert_int_equal(image_offset(lone.machine->image), offset + 2);
    assert_int_equal(image_config(lone.machine->image, CONFIG_BROKER, STRING(""), STRING("key")).size, 20);
    assert_null(lone.machine->ahead);
    lone_close(&lone, cluster);
}

static bool has_one(void *context)
{
    return ((const struct lone_machine *)context)->outcome_count == 1;
}

static void optional_records_never_make_a_decision_too_large(void **state)
{
    static const char large[5000];
    struct cluster *cluster = *state;
    struct lone_machine lone;
    struct machine_write write = {.done = write_done, .context = &lone};
    struct arena arena;
    struct record_list records;
    struct decision decision;

    lone_open(&lone, cluster);
    arena_init(&arena, SIZE_MAX / 2);
    machine_begin(lone.machine, &arena, &records, &decision);
    decision_set_config(&decision, CONFIG_BROKER, STRING(""), STRING("required"), STRING("1"));
    decision_set_config(&decision, CONFIG_BROKER, STRING(""), STRING("optional"),
                        (struct string){large, sizeof(large)});
    records.optional = 1;
    machine_propose(lone.machine, &decision, &write);
    arena_deinit(&arena);
    cluster_until(cluster, has_one, &lone);
    assert_int_equal(lone.outcomes[0], STATUS_OK);
    assert_int_equal(image_config_count(lone.machine->image, CONFIG_BROKER, STRING("")), 1);
    lone_close(&lone, cluster);
}

static void what_was_decided_here_is_replayed_once(void **state)
{
    struct cluster *cluster = *state;
    struct lone_machine lone;
    struct machine_write write;
    struct batch_header header = {0};
    struct image *decided;

    lone_open(&lone, cluster);
    propose(&lone, &write, 10);
    decided = lone.machine->ahead;
    header.base_offset = write.offset;
    header.partition_leader_epoch = (int32_t)lone.machine->term;
    header.crc = write.crc;
    assert_ptr_equal(writes_image(lone.machine, &header, write.size), decided);
    assert_null(writes_image(lone.machine, &header, write.size + 1));
    header.crc++;
    assert_null(writes_image(lone.machine, &header, write.size));
    cluster_until(cluster, has_one, &lone);
    assert_int_equal(lone.outcomes[0], STATUS_OK);
    assert_ptr_equal(lone.machine->image, decided);
    lone_close(&lone, cluster);
}

static void a_decision_that_contradicts_itself_fails_alone(void **state)
{
    struct cluster *cluster = *state;
    struct lone_machine lone;
    struct machine_write writes[2];
    struct arena arena;
    struct record_list records;
    struct decision decision;
    uint64_t hash;

    lone_open(&lone, cluster);
    hash = image_hash(lone.machine->image);
    arena_init(&arena, SIZE_MAX / 2);
    machine_begin(lone.machine, &arena, &records, &decision);
    ((struct topic_record *)record_list_add(&records, METADATA_TOPIC_RECORD))->name = STRING("half");
    record_list_add(&records, METADATA_PARTITION_RECORD);
    ((struct partition_record *)record_list_add(&records, METADATA_PARTITION_RECORD))->partition_id = 7;
    writes[0] = (struct machine_write){.done = write_done, .context = &lone};
    machine_propose(lone.machine, &decision, &writes[0]);
    arena_deinit(&arena);
    cluster_until(cluster, has_one, &lone);
    assert_int_equal(lone.outcomes[0], STATUS_INVALID);
    assert_true(image_hash(machine_newest(lone.machine)) == hash);
    lone.outcome_count = 0;
    propose(&lone, &writes[1], 10);
    cluster_until(cluster, has_one, &lone);
    assert_int_equal(lone.outcomes[0], STATUS_OK);
    lone_close(&lone, cluster);
}

/* Proposes an unfenced node that nobody has heard of. */
static void propose_node(struct lone_machine *lone, struct machine_write *write, int32_t id)
{
    struct arena arena;
    struct record_list records;
    struct decision decision;
    struct register_broker_record *record;

    arena_init(&arena, SIZE_MAX / 2);
    machine_begin(lone->machine, &arena, &records, &decision);
    record = record_list_add(&records, METADATA_REGISTER_BROKER_RECORD);
    record->broker_id = id;
    record->broker_epoch = -1;
    record->fenced = false;
    *write = (struct machine_write){.done = write_done, .context = lone};
    machine_propose(lone->machine, &decision, write);
    arena_deinit(&arena);
}

/* Proposes a topic whose 40 partitions are led by node 1. */
static void propose_topic(struct lone_machine *lone, struct machine_write *write, const char *name)
{
    struct arena arena;
    struct record_list records;
    struct decision decision;
    struct topic_record *topic;
    int32_t leader = 1;

    arena_init(&arena, SIZE_MAX / 2);
    machine_begin(lone->machine, &arena, &records, &decision);
    topic = record_list_add(&records, METADATA_TOPIC_RECORD);
    topic->name = string_of(name);
    topic->topic_id.data[0] = (uint8_t)name[0];
    for (int32_t i = 0; i < 40; i++) {
        struct partition_record *partition = record_list_add(&records, METADATA_PARTITION_RECORD);

        partition->partition_id = i;
        partition->topic_id = topic->topic_id;
        partition->replicas_count = 1;
        partition->replicas = &leader;
        partition->isr_count = 1;
        partition->isr = &leader;
        partition->leader = leader;
        partition->leader_epoch = 0;
        partition->partition_epoch = 0;
    }
    *write = (struct machine_write){.done = write_done, .context = lone};
    machine_propose(lone->machine, &decision, write);
    arena_deinit(&arena);
}

/* Both nodes, and nothing is led by them any more. */
static bool all_is_fenced(void *context)
{
    const struct image *image = ((const struct lone_machine *)context)->machine->image;

    for (int32_t id = 1; id <= 2; id++) {
        const struct broker_image *broker = image_broker(image, id);

        if (broker == NULL || !broker->fenced || image_holdings(image, id)->leading > 0) {
            return false;
        }
    }
    return true;
}

static void a_node_with_more_to_elect_than_an_entry_holds_is_fenced_in_several(void **state)
{
    static const char *const names[] = {"a", "b", "c"};
    struct cluster *cluster = *state;
    struct lone_machine lone;
    struct machine_write writes[5];

    lone_open(&lone, cluster);
    for (int i = 0; i < 3; i++) {
        propose_topic(&lone, &writes[i], names[i]);
    }
    propose_node(&lone, &writes[3], 1);
    propose_node(&lone, &writes[4], 2);
    cluster_until(cluster, all_is_fenced, &lone);
    assert_int_equal(lone.outcome_count, 5);
    lone_close(&lone, cluster);
}

static void a_decision_has_no_room_without_end(void **state)
{
    struct cluster *cluster = *state;
    struct lone_machine lone;
    struct arena arena;
    struct record_list records;
    struct decision decision;

    lone_open(&lone, cluster);
    /* As it is when a request is handled, with what was decoded in it. */
    arena_init(&arena, SIZE_MAX / 2);
    assert_non_null(arena_need(&arena, 100 << 20, 1));
    machine_begin(lone.machine, &arena, &records, &decision);
    assert_true(decision_has_room(&decision, 32 << 20));
    assert_false(decision_has_room(&decision, 64 << 20));
    assert_non_null(arena_need(&arena, 32 << 20, 1));
    assert_false(decision_has_room(&decision, 32 << 20));
    arena_deinit(&arena);
    lone_close(&lone, cluster);
}

/* The whole state as of entry 100, from the leader of term 3. */
static void offer_snapshot(struct lone_machine *lone, struct bytes snapshot)
{
    struct quorum *quorum = lone->machine->quorum;
    struct quorum_inbound *inbound = quorum_inbound_open(quorum, NULL, NULL);
    struct edge_message message = {
        .kind = EDGE_SNAPSHOT_CHUNK,
        .receiver = 100,
        .sender_term = 3,
        .term = 3,
        .chunk = {.last_index = 100,
                  .last_term = 3,
                  .configuration_index = 1,
                  .total = snapshot.size,
                  .crc = crc32c(snapshot.data, snapshot.size),
                  .data = snapshot},
    };
    struct buffer frame = {0};
    uint64_t term;
    bool durable;

    assert_true(quorum_look_at(quorum, 1, &term, &message.chunk.configuration, &durable));
    edge_encode((struct edge_identity){{{1}}, 101}, &message, &frame);
    assert_true(quorum_inbound_bytes(inbound, buffer_bytes(&frame)));
    quorum_inbound_closed(inbound);
    buffer_deinit(&frame);
}

static bool has_snapshot(void *context)
{
    return image_offset(((const struct lone_machine *)context)->machine->image) == 77;
}

/* It would be the end of this disk: each start reads it again. */
static void a_snapshot_that_cannot_be_read_is_not_installed(void **state)
{
    struct cluster *cluster = *state;
    struct lone_machine lone;
    struct image *image = image_create();
    struct buffer snapshot = {0};

    lone_open(&lone, cluster);
    snapshot_write(image, 0, &snapshot);
    store_i64(snapshot.data + 8, 77);
    offer_snapshot(&lone, bytes_of("no metadata at all", 18));
    offer_snapshot(&lone, bytes_of(snapshot.data, snapshot.size - 1));
    store_i32(snapshot.data, 2);
    offer_snapshot(&lone, buffer_bytes(&snapshot));
    cluster_run_for(cluster, 50 * NS_PER_MS);
    lone_close(&lone, cluster);
    lone_open(&lone, cluster);
    assert_int_equal(image_offset(lone.machine->image), -1);
    store_i32(snapshot.data, 1);
    offer_snapshot(&lone, buffer_bytes(&snapshot));
    cluster_until(cluster, has_snapshot, &lone);
    lone_close(&lone, cluster);
    lone_open(&lone, cluster);
    assert_int_equal(image_offset(lone.machine->image), 77);
    lone_close(&lone, cluster);
    buffer_deinit(&snapshot);
    image_unref(image);
}

static void closing_calls_back_what_is_on_its_way(void **state)
{
    struct cluster *cluster = *state;
    struct lone_machine lone;
    struct machine_write writes[2];

    lone_open(&lone, cluster);
    propose(&lone, &writes[0], 10);
    propose(&lone, &writes[1], 10);
    lone_close(&lone, cluster);
    assert_int_equal(lone.outcome_count, 2);
    assert_int_equal(lone.outcomes[0], STATUS_CLOSED);
    assert_int_equal(lone.outcomes[1], STATUS_CLOSED);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
        TEST(a_sole_voter_makes_up_a_cluster_and_stays_with_it),
        cmocka_unit_test_setup_teardown(several_voters_need_a_cluster_id, setup_three, teardown),
        TEST(the_directory_of_another_cluster_is_refused_with_both_ids),
        TEST(the_directory_of_another_node_is_refused),
        TEST(a_directory_in_use_is_refused),
        cmocka_unit_test_setup_teardown(a_port_in_use_is_told, setup_three, teardown),
        TEST(a_cut_meta_properties_is_refused),
        TEST(a_directory_id_lasts_as_long_as_the_log),
        cmocka_unit_test(the_log_is_read_from_any_offset),
        cmocka_unit_test(a_first_batch_larger_than_asked_for_is_given_all_the_same),
        cmocka_unit_test(old_batches_go_but_not_under_a_reader),
        cmocka_unit_test(the_log_stays_behind_a_snapshot_that_nodes_download),
        cmocka_unit_test(the_log_reaches_back_to_the_previous_snapshot),
        cmocka_unit_test(an_index_of_the_quorum_is_an_end_of_the_log),
        TEST(who_needs_a_snapshot_waits_until_a_worker_has_made_it),
        TEST(a_batch_decided_elsewhere_is_passed_over),
        TEST(a_decision_that_is_too_large_fails_alone),
        TEST(optional_records_never_make_a_decision_too_large),
        TEST(what_was_decided_here_is_replayed_once),
        TEST(a_decision_that_contradicts_itself_fails_alone),
        TEST(a_node_with_more_to_elect_than_an_entry_holds_is_fenced_in_several),
        TEST(a_decision_has_no_room_without_end),
        cmocka_unit_test_setup_teardown(a_snapshot_that_cannot_be_read_is_not_installed, setup_three, teardown),
        TEST(closing_calls_back_what_is_on_its_way),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
