/* Which partitions pause while their log directory has a backlog of unsynced records. */
#include "tests/unit/fetcher/scripted_leader.h"

#include "common/base/memory.h"
#include "common/base/threshold.h"
#include "common/env/disk_queue.h"
#include "storage-node/fetcher/replica_fetcher_private.h"
#include "storage-node/log/log_state.h"

/* Of other partitions. With the fixture's limits, the fetchers themselves would pause at 40,000 bytes. */
#define BACKLOG 30000
#define LARGE_RESPONSE_BYTES 1000
/* The fixture's wall clock begins at one second. */
#define LIVE_RECORD_MS 100

static int64_t small_thresholds(const char *name, int64_t usual, int64_t least UNUSED, int64_t most UNUSED)
{
    if (strcmp(name, "log.live_record_ms") == 0) {
        return LIVE_RECORD_MS;
    }
    return strcmp(name, "fetcher.pipeline_bytes") == 0 ? LARGE_RESPONSE_BYTES : usual;
}

static void send_records(int64_t base_offset, int32_t count)
{
    struct buffer records = {0};

    add_batch(&records, base_offset, EPOCH, count);
    tell(&(struct told){.records = buffer_bytes(&records)});
    buffer_deinit(&records);
}

static void only_a_partition_with_large_responses_pauses(void **state)
{
    struct fixture *fixture = *state;
    const struct fetch_state *follow = fetch_state_find(follower());

    fetchers_add_unpersisted(leader.fetchers, 0, BACKLOG);
    send_records(0, 1);
    assert_int_equal(follow->state, FETCH_STATE_REQUESTED);
    while (take()) {
    }
    send_records(1, 100);
    assert_int_equal(partition_kept_end(follower()), 101);
    assert_int_equal(follow->state, FETCH_STATE_PAUSED);
    fetchers_add_unpersisted(leader.fetchers, 0, -BACKLOG / 2);
    world_run(&fixture->world);
    assert_int_equal(follow->state, FETCH_STATE_REQUESTED);
    assert_int_equal(follow->sent_offset, 101);
    fetchers_add_unpersisted(leader.fetchers, 0, -BACKLOG / 2);
}

static void a_new_leader_ends_the_pause(void **state)
{
    const struct fetch_state *follow = fetch_state_find(follower());

    (void)state;
    fetchers_add_unpersisted(leader.fetchers, 0, BACKLOG);
    send_records(0, 100);
    assert_int_equal(follow->state, FETCH_STATE_PAUSED);
    follow_under(OWN_ID, EPOCH + 1);
    assert_true(list_empty(&follow->held_link));
    fetchers_add_unpersisted(leader.fetchers, 0, -BACKLOG);
    assert_int_equal(follow->state, FETCH_STATE_IDLE);
}

static void leave_isr(void)
{
    struct partition_role role = role_under(LEADER_ID, EPOCH);

    role.isr = &MEMBERS[1];
    role.isr_count = 2;
    role.partition_epoch++;
    partition_set_role(follower(), &role);
}

/* Otherwise the first replica to join the ISR would find the backlog of all others in the disk's queue. */
static void a_replica_that_has_caught_up_counts_as_a_light_writer(void **state)
{
    static const struct {
        int64_t age_ms;
        int64_t high_watermark; /* each response has 100 records */
        bool shared;
    } responses[] = {{9 * LIVE_RECORD_MS, 100, false}, {0, 300, false}, {0, 300, true}};
    struct env *env = follower()->set->env;

    (void)state;
    env_add_disk_queue(env, replica_drive(0), env);
    const struct disk_queue *queue = env_disk_queue(env, replica_drive(0));

    leave_isr();
    for (size_t i = 0; i < ARRAY_COUNT(responses); i++) {
        const struct space batch = batch_make(&(struct batch_recipe){
            .records = 100, .value_size = 50, .timestamp = env_wall_ms(env) - responses[i].age_ms});

        batch_assign(batch, (int64_t)i * 100, EPOCH);
        tell(&(struct told){.high_watermark = responses[i].high_watermark,
                            .records = bytes_of(batch.data, batch.size)});
        memory_free(batch.data);
        while (take()) {
        }
        assert_int_equal(disk_queue_is_shared(queue, DISK_CLASS_CATCH_UP, env_now_ns(env)), responses[i].shared);
    }
}

/* The syncs of a backlog must not take the turns of those that an acknowledgement waits for. */
static void a_replica_is_behind_until_commits_wait_for_it(void **state)
{
    struct buffer records = {0};

    (void)state;
    leave_isr();
    add_batch(&records, 0, EPOCH, 100);
    follower()->log->wal.heavy_until_ns = UINT64_MAX; /* as after a large response */
    tell(&(struct told){.high_watermark = 100, .records = buffer_bytes(&records)});
    assert_int_equal(partition_kept_end(follower()), 100);
    assert_true(follower()->log->sync.behind);
    assert_false(log_is_heavy(follower()->log));
    while (take()) {
    }
    buffer_clear(&records);
    add_batch(&records, 100, EPOCH, 1);
    tell(&(struct told){.high_watermark = 100, .joining = true, .records = buffer_bytes(&records)});
    assert_false(follower()->log->sync.behind);
    assert_false(log_is_heavy(follower()->log));
    buffer_deinit(&records);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(only_a_partition_with_large_responses_pauses, setup_follower,
                                        teardown_follower),
        cmocka_unit_test_setup_teardown(a_new_leader_ends_the_pause, setup_follower, teardown_follower),
        cmocka_unit_test_setup_teardown(a_replica_that_has_caught_up_counts_as_a_light_writer, setup_follower,
                                        teardown_follower),
        cmocka_unit_test_setup_teardown(a_replica_is_behind_until_commits_wait_for_it, setup_follower,
                                        teardown_follower),
    };

    threshold_source = small_thresholds;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
