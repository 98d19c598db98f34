/* The rules of one mirror partition, against scripted responses of a source. */
#include "tests/unit/mirror_copy/copy_scene.h"

/* --- copying --- */

static void batches_keep_their_offsets_and_epochs(void **state)
{
    struct scene *scene = *state;

    copy_ten(scene);
    assert_int_equal(plan(scene).offset, 10);
    assert_int_equal(plan(scene).epoch, 3);
    add_batch(scene, 20, 22, 4, 1);
    add_batch(scene, 22, 25, 4, 1);
    scene->records.size--; /* a size limit has cut the second batch */
    assert_true(respond(scene, 25));
    assert_int_equal(scene->appended, 1);
    assert_int_equal(scene->last.base_offset, 20);
    assert_int_equal(scene->last.partition_leader_epoch, 4);
}

static void missing_or_falling_epochs_are_replaced_and_not_sent(void **state)
{
    struct scene *scene = *state;

    add_batch(scene, 0, 1, -1, 1);
    assert_true(respond(scene, 1));
    assert_int_equal(scene->last.partition_leader_epoch, 0);
    assert_int_equal(plan(scene).epoch, -1);
    add_batch(scene, 1, 2, 7, 1);
    add_batch(scene, 2, 3, 4, 1);
    assert_true(respond(scene, 3));
    assert_int_equal(scene->log.end, 2);
    assert_int_equal(plan(scene).action, COPY_WAIT);
    assert_int_equal(store(scene), MIRROR_NOTE);
    add_batch(scene, 2, 3, 4, 1);
    assert_true(respond(scene, 3));
    assert_int_equal(scene->last.partition_leader_epoch, 7);
    elect(scene);
    add_batch(scene, 2, 3, 4, 1);
    assert_true(respond(scene, 3));
    assert_true(copy_rules_verified(&scene->rules, &scene->log));
    assert_int_equal(plan(scene).epoch, -1);
}

static void an_equal_batch_with_a_lower_epoch_has_diverged(void **state)
{
    struct scene *scene = *state;

    copy_ten(scene);
    elect(scene);
    add_batch(scene, 5, 10, 2, 1);
    assert_true(respond(scene, 10));
    assert_stops(scene, MIRROR_STOP_DIVERGED, 5);
}

static void before_the_migration_any_batch_may_have_been_raised(void **state)
{
    struct scene *scene = *state;

    copy_ten(scene);
    scene->config.unmigrated = true;
    elect(scene);
    add_batch(scene, 5, 10, 2, 1);
    assert_true(respond(scene, 10));
    assert_int_equal(store(scene), 0);
}

static void a_batch_waits_until_the_leader_epoch_is_above_it(void **state)
{
    struct scene *scene = *state;

    add_batch(scene, 0, 1, OWN_EPOCH, 1);
    assert_true(respond(scene, 1));
    assert_int_equal(scene->appended, 0);
    assert_int_equal(plan(scene).action, COPY_WAIT);
    assert_int_equal(store(scene), MIRROR_RAISE);
    add_batch(scene, 0, 1, OWN_EPOCH, 1);
    assert_true(respond(scene, 1));
    assert_int_equal(scene->appended, 1);
    assert_int_equal(route(scene, ERROR_NONE, 7, OWN_EPOCH + 600), COPY_ROUTE_USE);
    assert_int_equal(plan(scene).action, COPY_FETCH);
    assert_int_equal(store(scene), MIRROR_RAISE);
}

static void a_bad_batch_is_fetched_again_and_then_stops_the_partition(void **state)
{
    struct scene *scene = *state;

    copy_ten(scene);
    for (int seconds = 0; seconds <= 120; seconds += 10) {
        assert_false(copy_rules_stopped(&scene->rules)); /* the source may still repair it */
        add_batch(scene, 10, 12, 3, 1);
        scene->records.data[scene->records.size - 1] ^= 1;
        assert_false(respond(scene, 12));
        pass_ms(scene, 10000);
    }
    assert_stops(scene, MIRROR_STOP_BAD_BATCH, 10);
}

static void an_old_format_stops_the_partition_after_the_batches_before_it(void **state)
{
    struct scene *scene = *state;

    add_batch(scene, 0, 4, 0, 1);
    for (int i = 0; i < 3; i++) {
        const size_t position = scene->records.size;

        add_batch(scene, 4, 5, 0, 1);
        scene->records.data[position + MAGIC_POSITION] = 1;
        (void)respond(scene, 5);
    }
    assert_int_equal(scene->log.end, 4);
    assert_stops(scene, MIRROR_STOP_OLD_FORMAT, 4);
}

/* --- a source that has changed --- */

static void a_new_leader_compares_the_last_batch_before_it_appends(void **state)
{
    struct scene *scene = *state;

    copy_ten(scene);
    elect(scene);
    assert_int_equal(plan(scene).offset, 9);
    add_batch(scene, 5, 10, 3, 1);
    add_batch(scene, 10, 12, 3, 1);
    assert_true(respond(scene, 12));
    assert_int_equal(scene->appended, 1);
    elect(scene);
    add_batch(scene, 10, 12, 3, 2); /* the same offsets and epoch, with other records */
    add_batch(scene, 12, 14, 3, 1);
    scene->response.log_start = 10;
    assert_true(respond(scene, 14));
    assert_int_equal(scene->appended, 0);
    assert_int_equal(plan(scene).start, -1);
    assert_stops(scene, MIRROR_STOP_DIVERGED, 10);
    scene->config.generation++;
    scene->config.partition.stop = MIRROR_STOP_NONE;
    copy_rules_configure(&scene->rules, &scene->config);
    assert_int_equal(plan(scene).offset, 11);
}

static void the_epoch_decides_where_the_source_has_compacted_the_last_batch_away(void **state)
{
    struct scene *scene = *state;

    copy_ten(scene);
    elect(scene);
    add_batch(scene, 15, 16, 4, 1);
    assert_true(respond(scene, 16));
    assert_int_equal(scene->appended, 0);
    assert_int_equal(plan(scene).epoch, 3);
    add_batch(scene, 15, 16, 4, 1);
    assert_true(respond(scene, 16));
    assert_int_equal(scene->appended, 1);
    elect(scene);
    add_batch(scene, 20, 21, 5, 1);
    assert_true(respond(scene, 21));
    scene->response.diverging_end = 12;
    assert_true(respond(scene, 21));
    assert_stops(scene, MIRROR_STOP_DIVERGED, 12);
}

static void a_source_that_has_lost_exactly_the_last_offset_is_noticed(void **state)
{
    struct scene *scene = *state;

    copy_ten(scene);
    elect(scene);
    assert_true(respond(scene, 9));
    assert_false(copy_rules_wants_lone_fetch(&scene->rules, &scene->log, scene->time.now_ns));
    pass_ms(scene, 3000);
    assert_true(copy_rules_wants_lone_fetch(&scene->rules, &scene->log, scene->time.now_ns));
    scene->response.alone = true;
    assert_true(respond(scene, 9));
    tell_offsets(scene, 0, 9); /* the high watermark of a new leader may only lag */
    fail_out_of_range(scene, 0, 9);
    assert_stops(scene, MIRROR_STOP_DIVERGED, 9);
}

static void an_empty_partition_that_the_session_leaves_out_is_verified_alone(void **state)
{
    struct scene *scene = *state;

    assert_true(respond(scene, 0));
    copy_rules_interrupt(&scene->rules, scene->time);
    pass_ms(scene, 3000);
    assert_true(copy_rules_wants_lone_fetch(&scene->rules, &scene->log, scene->time.now_ns));
    scene->response.alone = true;
    assert_true(respond(scene, 0));
    assert_true(copy_rules_verified(&scene->rules, &scene->log));
    pass_ms(scene, 3000);
    assert_false(copy_rules_wants_lone_fetch(&scene->rules, &scene->log, scene->time.now_ns));
}

static void a_partition_whose_source_downloads_waits_in_the_session(void **state)
{
    struct scene *scene = *state;

    copy_ten(scene);
    assert_true(respond(scene, 20));
    pass_ms(scene, 3000);
    scene->response.alone = true;
    scene->response.error = ERROR_KAFKA_STORAGE_ERROR;
    assert_true(respond(scene, -1));
    pass_ms(scene, 9000);
    assert_false(copy_rules_wants_lone_fetch(&scene->rules, &scene->log, scene->time.now_ns));
    pass_ms(scene, 2000);
    assert_true(copy_rules_wants_lone_fetch(&scene->rules, &scene->log, scene->time.now_ns));
    scene->response.alone = false;
    scene->response.error = ERROR_KAFKA_STORAGE_ERROR;
    assert_false(respond(scene, -1));
}

static void stale_metadata_is_not_believed_at_once(void **state)
{
    struct scene *scene = *state;

    copy_ten(scene);
    assert_int_equal(route(scene, ERROR_NONE, 7, 2), COPY_ROUTE_STALE);
    assert_int_equal(route(scene, ERROR_UNKNOWN_TOPIC_OR_PARTITION, 0, -1), COPY_ROUTE_NONE);
    pass_ms(scene, 20000);
    assert_int_equal(route(scene, ERROR_NONE, 7, 3), COPY_ROUTE_USE);
    assert_int_equal(route(scene, ERROR_UNKNOWN_TOPIC_OR_PARTITION, 0, -1), COPY_ROUTE_NONE);
    assert_false(copy_rules_stopped(&scene->rules));
    pass_ms(scene, 20000);
    assert_int_equal(route(scene, ERROR_UNKNOWN_TOPIC_OR_PARTITION, 0, -1), COPY_ROUTE_NONE);
    assert_stops(scene, MIRROR_STOP_DELETED, 10);
}

static void another_topic_id_stops_the_partition(void **state)
{
    struct scene *scene = *state;

    copy_ten(scene);
    assert_int_equal(route(scene, ERROR_NONE, 8, 3), COPY_ROUTE_NONE);
    pass_ms(scene, 20000);
    assert_int_equal(route(scene, ERROR_NONE, 8, 3), COPY_ROUTE_NONE);
    assert_stops(scene, MIRROR_STOP_DELETED, 10); /* the agent finds out whether the other topic is a new one */
}

static void a_recreated_topic_without_an_id_does_not_overtake_the_copy(void **state)
{
    struct scene *scene = *state;

    copy_ten(scene);
    assert_int_equal(route(scene, ERROR_NONE, 0, 0), COPY_ROUTE_STALE);
    pass_ms(scene, 20000);
    assert_int_equal(route(scene, ERROR_NONE, 0, 0), COPY_ROUTE_USE);
    fail_out_of_range(scene, 50, 50);
    assert_true(respond(scene, 50));
    assert_stops(scene, MIRROR_STOP_RECREATED, 10);
}

/* --- the log's start --- */

static void a_first_copy_begins_with_the_batch_that_holds_the_start(void **state)
{
    struct scene *scene = *state;

    fail_out_of_range(scene, 103, 110);
    add_batch(scene, 100, 110, 0, 1);
    assert_true(respond(scene, 110));
    assert_int_equal(store(scene), 0); /* nothing is lost */
    restart(scene, 100);
    add_batch(scene, 100, 110, 0, 1);
    scene->response.log_start = 103;
    assert_true(respond(scene, 110));
    assert_int_equal(scene->appended, 1);
    assert_int_equal(plan(scene).start, 103);
}

static void a_loss_is_stored_before_the_log_starts_again(void **state)
{
    struct scene *scene = *state;

    copy_ten(scene);
    fail_out_of_range(scene, 25, 25);
    assert_true(respond(scene, 25));
    assert_int_equal(plan(scene).action, COPY_WAIT);
    assert_int_equal(store(scene), MIRROR_NOTE);
    assert_int_equal(scene->config.partition.lost_records, 15);
    restart(scene, 25);
}

static void a_time_becomes_a_stored_offset_before_anything_is_fetched(void **state)
{
    struct scene *scene = *state;
    const struct copy_offsets offsets = {.start = 0, .end = 90, .at_time = 40, .generation = 1, .asked = scene->time};

    scene->config.from_ms = 500;
    elect(scene);
    assert_true(copy_rules_wants_from(&scene->rules, &scene->log));
    copy_rules_offsets(&scene->rules, &scene->log, scene->time, &offsets);
    assert_int_equal(plan(scene).action, COPY_WAIT);
    assert_int_equal(store(scene), MIRROR_NOTE);
    elect(scene);
    add_batch(scene, 40, 50, 0, 1);
    assert_true(respond(scene, 90));
    restart(scene, 40);
}

/* --- compaction --- */

static void a_late_copy_stops_at_the_first_gap(void **state)
{
    struct scene *scene = *state;

    scene->log.compact = true;
    assert_int_equal(plan(scene).action, COPY_WAIT); /* until the time of its start is stored */
    copy_ten(scene);
    pass_ms(scene, RETENTION_MS - 1);
    add_batch(scene, 20, 21, 3, 1);
    assert_true(respond(scene, 100));
    assert_int_equal(scene->appended, 1);
    pass_ms(scene, 2);
    elect(scene);
    add_batch(scene, 20, 21, 3, 1);
    add_batch(scene, 21, 22, 3, 1);
    add_batch(scene, 30, 31, 3, 1);
    assert_true(respond(scene, 100));
    assert_stops(scene, MIRROR_STOP_COMPACTED, 22);
}

static void a_source_that_has_purged_nothing_there_lets_a_late_copy_go_on(void **state)
{
    struct scene *scene = *state;

    scene->log.compact = true;
    copy_ten(scene);
    pass_ms(scene, 2 * (int64_t)RETENTION_MS);
    add_batch(scene, 20, 21, 3, 1);
    scene->response.purged_end = 10;
    assert_true(respond(scene, 100));
    assert_int_equal(scene->appended, 1);
    add_batch(scene, 30, 31, 3, 1);
    scene->response.purged_end = 22;
    assert_true(respond(scene, 100));
    assert_stops(scene, MIRROR_STOP_COMPACTED, 21);
}

static void force_resume(struct scene *scene)
{
    scene->config.generation++;
    scene->config.partition.stop = MIRROR_STOP_NONE;
    scene->config.partition.synced_ms = scene->time.wall_ms;
    scene->config.partition.synced_end = -1;
    copy_rules_configure(&scene->rules, &scene->config);
}

static void a_reported_purge_stops_a_copy_whatever_the_clocks_say(void **state)
{
    struct scene *scene = *state;

    scene->log.compact = true;
    copy_ten(scene);
    assert_int_equal(store(scene), MIRROR_NOTE); /* that the copy has caught up, for the next leader */
    elect(scene);
    add_batch(scene, 5, 10, 3, 1);
    add_batch(scene, 20, 21, 3, 1);
    scene->response.purged_end = 30;
    assert_true(respond(scene, 100));
    assert_stops(scene, MIRROR_STOP_COMPACTED, 10);
    force_resume(scene);
    add_batch(scene, 5, 10, 3, 1);
    for (int64_t offset = 20; offset < 30; offset += 4) {
        add_batch(scene, offset, offset + 1, 3, 1);
        scene->response.purged_end = 30;
        assert_true(respond(scene, 100));
        assert_int_equal(scene->appended, 1);
    }
}

/* Responds, after the tombstones' retention, with one record that follows a gap. */
static void respond_late(struct scene *scene, int64_t offset, int64_t high_watermark)
{
    pass_ms(scene, RETENTION_MS + 1);
    add_batch(scene, offset, offset + 1, 3, 1);
    assert_true(respond(scene, high_watermark));
}

static void an_accepted_risk_lasts_until_the_copy_has_caught_up(void **state)
{
    struct scene *scene = *state;

    scene->log.compact = true;
    copy_ten(scene);
    respond_late(scene, 20, 40);
    assert_stops(scene, MIRROR_STOP_COMPACTED, 10);
    force_resume(scene);
    add_batch(scene, 5, 10, 3, 1);
    respond_late(scene, 20, 40);
    assert_int_equal(store(scene), 0);
    elect(scene);
    add_batch(scene, 20, 21, 3, 1);
    respond_late(scene, 30, 40);
    respond_late(scene, 39, 60); /* the source has grown meanwhile */
    respond_late(scene, 59, 60);
    assert_int_equal(scene->log.end, 60);
    assert_int_equal(store(scene), MIRROR_NOTE);
    respond_late(scene, 70, 80);
    assert_stops(scene, MIRROR_STOP_COMPACTED, 60);
}

static void a_first_copy_passes_old_purges(void **state)
{
    struct scene *scene = *state;

    scene->log.compact = true;
    assert_int_equal(plan(scene).action, COPY_WAIT);
    assert_int_equal(store(scene), MIRROR_NOTE);
    for (int64_t offset = 0; offset < 30; offset += 10) {
        add_batch(scene, offset, offset + 1, 3, 1);
        scene->response.purged_end = 50 + offset;
        assert_true(respond(scene, 100));
        assert_int_equal(scene->appended, 1);
    }
}

static void an_idle_copy_keeps_its_deadline_ahead(void **state)
{
    struct scene *scene = *state;

    scene->log.compact = true;
    copy_ten(scene);
    assert_int_equal(store(scene), MIRROR_NOTE);
    assert_int_equal(store(scene), 0);
    pass_ms(scene, RETENTION_MS / 2);
    copy_rules_unchanged(&scene->rules, &scene->log, scene->time);
    assert_int_equal(store(scene), MIRROR_NOTE);
    assert_int_equal(scene->config.partition.synced_ms, scene->time.wall_ms);
}

static void a_leader_with_a_shorter_log_does_not_inherit_the_deadline(void **state)
{
    struct scene *scene = *state;

    scene->log.compact = true;
    copy_ten(scene);
    const struct scene shorter = *scene;

    pass_ms(scene, RETENTION_MS / 2);
    add_batch(scene, 10, 20, 3, 1);
    assert_true(respond(scene, 20));
    assert_int_equal(store(scene), MIRROR_NOTE);
    scene->log = shorter.log;
    scene->last = shorter.last;
    elect(scene);
    add_batch(scene, 5, 10, 3, 1);
    add_batch(scene, 20, 21, 3, 1);
    assert_true(respond(scene, 21));
    assert_stops(scene, MIRROR_STOP_COMPACTED, 10);
}

static void records_that_end_a_wait_by_name_are_fetched_again_with_the_last_batch(void **state)
{
    struct scene *scene = *state;

    copy_ten(scene);
    scene->response.by_name = true;
    add_batch(scene, 10, 12, 3, 1);
    assert_true(respond(scene, 12));
    assert_int_equal(scene->log.end, 10);
    assert_int_equal(plan(scene).offset, 9);
    scene->response.by_name = true;
    add_batch(scene, 5, 10, 3, 1);
    add_batch(scene, 10, 12, 3, 1);
    assert_true(respond(scene, 12));
    assert_int_equal(scene->log.end, 12);
}

static void a_redirection_to_a_follower_is_no_gap(void **state)
{
    struct scene *scene = *state;

    scene->log.compact = true;
    copy_ten(scene);
    for (int i = 0; i < 3; i++) {
        scene->response.alone = true;
        scene->response.redirected = true;
        assert_false(respond(scene, 30));
    }
    assert_int_equal(scene->log.end, 10);
}

static void only_two_empty_lone_fetches_fill_a_compacted_log_to_its_end(void **state)
{
    struct scene *scene = *state;

    copy_ten(scene);
    for (int i = 0; i < 6; i++) {
        scene->log.compact = i >= 3; /* a tiered source, which is never compacted, may also send nothing */
        scene->response.alone = i < 3 || i == 5;
        assert_true(respond(scene, 30));
        assert_int_equal(scene->appended, 0);
    }
    scene->response.alone = true;
    assert_true(respond(scene, 35));
    assert_int_equal(scene->last.base_offset, 29);
    assert_int_equal(scene->last.record_count, 0);
    assert_int_equal(scene->last.partition_leader_epoch, 3);
    assert_int_equal(plan(scene).offset, 30);
    assert_int_equal(plan(scene).epoch, -1);
}

/* --- promotion and reversal --- */

static void a_partition_is_drained_when_the_end_has_stood_still_since_the_attempt_began(void **state)
{
    struct scene *scene = *state;

    copy_ten(scene);
    tell_offsets(scene, 0, 10);
    pass_ms(scene, 6000);
    scene->config.state = MIRROR_PROMOTING;
    scene->config.generation++;
    copy_rules_configure(&scene->rules, &scene->config);
    tell_offsets(scene, 0, 10);
    assert_false(copy_rules_drained(&scene->rules, &scene->log, scene->time));
    pass_ms(scene, 6000);
    assert_false(copy_rules_drained(&scene->rules, &scene->log, scene->time));
    tell_offsets(scene, 0, 10);
    assert_true(copy_rules_drained(&scene->rules, &scene->log, scene->time));
    scene->log.unstable = true;
    assert_false(copy_rules_drained(&scene->rules, &scene->log, scene->time));
    scene->log.unstable = false;
    scene->log.high_watermark = 5;
    assert_false(copy_rules_drained(&scene->rules, &scene->log, scene->time));
    add_batch(scene, 10, 11, 3, 1);
    assert_true(respond(scene, 11));
    tell_offsets(scene, 0, 11);
    assert_false(copy_rules_drained(&scene->rules, &scene->log, scene->time));
}

static void records_beyond_a_drained_end_wait_for_a_new_attempt(void **state)
{
    struct scene *scene = *state;

    copy_ten(scene);
    scene->config.state = MIRROR_PROMOTING;
    scene->config.generation = 2;
    copy_rules_configure(&scene->rules, &scene->config);
    tell_offsets(scene, 0, 10);
    pass_ms(scene, 6000);
    tell_offsets(scene, 0, 10);
    for (int appended = 0; appended <= 1; appended++) {
        add_batch(scene, 10, 11, 3, 1);
        assert_true(respond(scene, 11));
        assert_int_equal(scene->appended, appended);
        (void)store(scene);
        assert_int_equal(scene->config.generation, 3);
    }
    elect(scene); /* it does not know what its predecessor has reported */
    assert_int_equal(plan(scene).action, COPY_WAIT);
    assert_int_equal(store(scene), MIRROR_NOTE);
    assert_int_equal(plan(scene).action, COPY_FETCH);
}

static void a_reversed_log_that_was_refilled_with_an_equal_batch_has_diverged(void **state)
{
    struct scene *scene = *state;

    copy_ten(scene);
    scene->config.cut_epoch = 500;
    scene->config.partition.cut_offset = scene->config.partition.cut_end = 10;
    elect(scene);
    add_batch(scene, 5, 10, 2, 1);
    assert_true(respond(scene, 10));
    assert_stops(scene, MIRROR_STOP_DIVERGED, 5);
}

static void responses_shrink_until_a_slow_network_delivers_them_in_time(void **state)
{
    const int32_t most = 8 << 20;
    const uint64_t timeout_ns = 30 * NS_PER_SECOND;
    int32_t limit = most;

    (void)state;
    for (uint64_t bytes_per_second = 5000; bytes_per_second <= 50000000; bytes_per_second *= 10) {
        for (int i = 0; i < 10; i++) {
            const uint64_t took_ns = (uint64_t)limit * NS_PER_SECOND / bytes_per_second;

            assert_true(took_ns < timeout_ns || (bytes_per_second == 5000 && i < 2));
            limit = took_ns < timeout_ns ? copy_rules_response_limit(limit, most, (size_t)limit, took_ns, false)
                                         : copy_rules_response_limit(limit, most, 0, timeout_ns, false);
        }
    }
    assert_int_equal(limit, most);
    assert_int_equal(copy_rules_response_limit(most / 8, most, 0, NS_PER_SECOND / 2, false), most / 8); /* idle */
}

static void responses_shrink_until_they_fit_into_the_quota_of_the_source(void **state)
{
    const int32_t most = 8 << 20;
    int32_t limit = most;

    (void)state;
    for (int i = 0; i < 20; i++) {
        limit = copy_rules_response_limit(limit, most, 0, NS_PER_MS, true);
    }
    assert_int_equal(limit, 32 << 10);
    assert_int_equal(copy_rules_response_limit(limit, most, (size_t)limit, NS_PER_MS, true), 64 << 10);
}

static void lag_is_the_time_since_the_copy_was_complete(void **state)
{
    struct scene *scene = *state;

    assert_int_equal(copy_rules_lag_ms(&scene->rules, &scene->log, scene->time), -1);
    copy_ten(scene);
    pass_ms(scene, 700);
    assert_int_equal(copy_rules_lag_ms(&scene->rules, &scene->log, scene->time), 0);
    tell_offsets(scene, 0, 20);
    assert_int_equal(copy_rules_lag_ms(&scene->rules, &scene->log, scene->time), 700);
}

static void a_reversal_cuts_only_what_was_confirmed(void **state)
{
    struct scene *scene = *state;

    copy_ten(scene);
    scene->log.doomed_tail = true;
    scene->config.cut_epoch = 500;
    scene->config.partition.cut_offset = 5;
    scene->config.partition.cut_end = 10;
    elect(scene);
    assert_int_equal(plan(scene).action, COPY_TRUNCATE);
    assert_int_equal(plan(scene).offset, 5);
    scene->config.partition.cut_end = 9;
    elect(scene);
    assert_stops(scene, MIRROR_STOP_UNCONFIRMED_CUT, 10);
}

static void a_last_batch_that_is_only_in_the_store_is_verified(void **state)
{
    struct scene *scene = *state;

    copy_ten(scene);
    scene->log.start = scene->log.remote_end = 10;
    scene->log.blank = scene->log.has_remote = true;
    elect(scene);
    assert_int_equal(plan(scene).offset, 9);
    add_batch(scene, 5, 10, 3, 2);
    assert_true(respond(scene, 20));
    assert_stops(scene, MIRROR_STOP_DIVERGED, 5);
}

static void a_reversal_truncates_the_store_first(void **state)
{
    struct scene *scene = *state;

    copy_ten(scene);
    scene->log.doomed_tail = true;
    scene->log.remote_end = 5;
    scene->config.cut_epoch = 500;
    scene->config.partition.cut_offset = 5;
    scene->config.partition.cut_end = 10;
    elect(scene);
    assert_int_equal(plan(scene).action, COPY_TRUNCATE);
    scene->log.remote_end = 6;
    assert_int_equal(plan(scene).action, COPY_TRUNCATE_REMOTE);
    assert_int_equal(plan(scene).offset, 5);
    scene->log.doomed_tail = false;
    scene->log.remote_epoch = 500;
    assert_int_equal(plan(scene).action, COPY_FETCH);
    scene->log.remote_epoch = 3;
    scene->log.start = scene->log.end = scene->log.remote_end = 11;
    assert_stops(scene, MIRROR_STOP_UNCONFIRMED_CUT, 11);
}

/* The log has offsets 0 to 9, and is compacted up to `compacted_end`. The reversal discards those from 5 on. */
static void reverse_compacted(struct scene *scene, int64_t compacted_end)
{
    copy_ten(scene);
    scene->log.doomed_tail = scene->log.compact = true;
    scene->log.compacted_end = compacted_end;
    scene->config.cut_epoch = 500;
    scene->config.partition.cut_offset = 5;
    scene->config.partition.cut_end = 10;
    elect(scene);
}

static void a_log_that_is_compacted_up_to_the_cut_is_truncated(void **state)
{
    struct scene *scene = *state;

    reverse_compacted(scene, 5);
    assert_int_equal(plan(scene).action, COPY_TRUNCATE);
    assert_int_equal(plan(scene).purged_end, 0);
}

static void a_log_that_is_compacted_beyond_the_cut_is_copied_again(void **state)
{
    struct scene *scene = *state;

    reverse_compacted(scene, 6);
    assert_int_equal(plan(scene).action, COPY_WAIT);
    assert_true(copy_rules_wants_offsets(&scene->rules, &scene->log, scene->time));
    tell_offsets(scene, 0, 8);
    assert_int_equal(plan(scene).purged_end, 8);
    restart(scene, 0);
    scene->log.doomed_tail = false;
    assert_int_equal(store(scene), MIRROR_NOTE);
    add_batch(scene, 1, 2, 2, 1);
    add_batch(scene, 7, 8, 500, 1);
    scene->response.purged_end = 7;
    assert_true(respond(scene, 8));
    assert_int_equal(scene->log.end, 8);
    assert_int_equal(scene->rules.progress.lost_records, 0);
}

static void a_reversed_log_that_has_missed_a_purge_is_copied_again_once(void **state)
{
    struct scene *scene = *state;

    copy_ten(scene);
    scene->log.compact = true;
    scene->config.cut_epoch = 500;
    scene->config.partition.cut_offset = scene->config.partition.cut_end = 10;
    elect(scene);
    add_batch(scene, 5, 10, 3, 1);
    add_batch(scene, 13, 14, 500, 1);
    scene->response.purged_end = 12;
    assert_true(respond(scene, 14));
    assert_int_equal(scene->log.end, 10);
    assert_false(copy_rules_stopped(&scene->rules));
    tell_offsets(scene, 0, 14);
    assert_int_equal(plan(scene).purged_end, 14);
    restart(scene, 0);
    assert_int_equal(store(scene), MIRROR_NOTE);
    add_batch(scene, 1, 2, 2, 1);
    scene->response.purged_end = 12;
    assert_true(respond(scene, 14));
    add_batch(scene, 13, 14, 500, 1);
    scene->response.purged_end = 12;
    assert_true(respond(scene, 14));
    assert_int_equal(scene->log.end, 14);
}

static void a_new_leader_begins_a_second_copy_anew_only_if_it_is_empty(void **state)
{
    struct scene *scene = *state;

    reverse_compacted(scene, 0);
    scene->log.doomed_tail = false;
    scene->log.end = scene->log.high_watermark = 5;
    scene->log.recopy_epoch = scene->log.leader_epoch - 1;
    scene->last = (struct batch_header){.base_offset = 4};
    assert_int_equal(plan(scene).action, COPY_FETCH);
    scene->log.end = scene->log.high_watermark = 0;
    scene->log.blank = true;
    assert_int_equal(plan(scene).action, COPY_WAIT);
    tell_offsets(scene, 0, 8);
    assert_int_equal(plan(scene).purged_end, 8);
    restart(scene, 0); /* on a full disk, which keeps the old epoch */
    assert_int_equal(plan(scene).purged_end, 0);
}

static void a_second_copy_begins_at_the_later_start_but_not_beyond_the_cut(void **state)
{
    static const struct {
        int64_t own, source, expected;
    } STARTS[] = {{0, 3, 3}, {2, 0, 2}, {7, 0, 5}, {0, 7, 5}};
    struct scene *scene = *state;

    reverse_compacted(scene, 8);
    for (size_t i = 0; i < sizeof(STARTS) / sizeof(STARTS[0]); i++) {
        elect(scene);
        scene->log.start = STARTS[i].own;
        tell_offsets(scene, STARTS[i].source, 8);
        assert_int_equal(plan(scene).action, COPY_RESTART);
        assert_int_equal(plan(scene).offset, STARTS[i].expected);
    }
}

static void a_log_is_not_emptied_for_a_source_that_has_fallen_silent(void **state)
{
    struct scene *scene = *state;

    reverse_compacted(scene, 6);
    tell_offsets(scene, 0, 8);
    pass_ms(scene, 11000);
    assert_int_equal(plan(scene).action, COPY_WAIT);
    assert_true(copy_rules_wants_offsets(&scene->rules, &scene->log, scene->time));
    tell_offsets(scene, 0, 8);
    restart(scene, 0);
}

static void a_log_is_not_emptied_for_a_source_that_has_lost_records(void **state)
{
    struct scene *scene = *state;

    reverse_compacted(scene, 6);
    tell_offsets(scene, 0, 4);
    assert_stops(scene, MIRROR_STOP_DIVERGED, 4);
}

static void a_log_whose_compacted_transaction_the_cut_reopens_is_copied_again(void **state)
{
    struct scene *scene = *state;

    copy_ten(scene);
    scene->log.lost_marker = true;
    scene->config.cut_epoch = 500;
    scene->config.partition.cut_offset = 10;
    scene->config.partition.cut_end = 11;
    elect(scene);
    assert_int_equal(plan(scene).action, COPY_WAIT);
    tell_offsets(scene, 0, 11);
    restart(scene, 0);
}

/* The source has deleted all its records while it was sending the last response. */
static void a_verified_log_skips_to_the_start_of_an_empty_source(void **state)
{
    struct scene *scene = *state;

    copy_ten(scene);
    add_batch(scene, 10, 12, 4, 1);
    scene->response.log_start = 20;
    assert_true(respond(scene, 20));
    pass_ms(scene, 3000);
    assert_true(copy_rules_wants_lone_fetch(&scene->rules, &scene->log, scene->time.now_ns));
    scene->response.alone = true;
    scene->response.log_start = 20;
    assert_true(respond(scene, 20));
    assert_int_equal(store(scene), MIRROR_NOTE);
    assert_int_equal(plan(scene).action, COPY_RESTART);
    assert_int_equal(plan(scene).offset, 20);
}

static void a_copy_that_cannot_be_verified_goes_on_only_by_force(void **state)
{
    struct scene *scene = *state;

    copy_ten(scene);
    elect(scene);
    add_batch(scene, 15, 16, 4, 1);
    assert_true(respond(scene, 16));
    copy_rules_epoch_refused(&scene->rules, &scene->log);
    assert_stops(scene, MIRROR_STOP_COMPACTED, 10);
    force_resume(scene);
    add_batch(scene, 15, 16, 4, 1);
    assert_true(respond(scene, 16));
    copy_rules_epoch_refused(&scene->rules, &scene->log);
    assert_true(copy_rules_verified(&scene->rules, &scene->log));
}

static void a_reversal_also_takes_back_the_offsets_of_an_empty_log(void **state)
{
    struct scene *scene = *state;

    scene->log.start = scene->log.end = scene->log.high_watermark = 10;
    scene->config.cut_epoch = 500;
    scene->config.partition.cut_offset = 5;
    scene->config.partition.cut_end = 10;
    elect(scene);
    assert_int_equal(plan(scene).action, COPY_WAIT);
    assert_true(copy_rules_wants_offsets(&scene->rules, &scene->log, scene->time));
    tell_offsets(scene, 0, 7);
    restart(scene, 5);
    assert_int_equal(plan(scene).action, COPY_FETCH);
    assert_int_equal(plan(scene).offset, 5);
}

static void a_log_that_was_emptied_with_its_source_is_not_cut_again(void **state)
{
    struct scene *scene = *state;

    scene->log.start = scene->log.end = scene->log.high_watermark = 8;
    scene->config.cut_epoch = 500;
    scene->config.partition.cut_offset = 5;
    scene->config.partition.cut_end = 10;
    elect(scene);
    tell_offsets(scene, 8, 8);
    assert_int_equal(plan(scene).action, COPY_FETCH);
    assert_int_equal(plan(scene).offset, 8);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    static const struct CMUnitTest tests[] = {
        TEST(batches_keep_their_offsets_and_epochs),
        TEST(missing_or_falling_epochs_are_replaced_and_not_sent),
        TEST(a_batch_waits_until_the_leader_epoch_is_above_it),
        TEST(a_bad_batch_is_fetched_again_and_then_stops_the_partition),
        TEST(an_old_format_stops_the_partition_after_the_batches_before_it),
        TEST(a_new_leader_compares_the_last_batch_before_it_appends),
        TEST(the_epoch_decides_where_the_source_has_compacted_the_last_batch_away),
        TEST(a_source_that_has_lost_exactly_the_last_offset_is_noticed),
        TEST(an_empty_partition_that_the_session_leaves_out_is_verified_alone),
        TEST(a_partition_whose_source_downloads_waits_in_the_session),
        TEST(stale_metadata_is_not_believed_at_once),
        TEST(another_topic_id_stops_the_partition),
        TEST(a_recreated_topic_without_an_id_does_not_overtake_the_copy),
        TEST(a_first_copy_begins_with_the_batch_that_holds_the_start),
        TEST(a_loss_is_stored_before_the_log_starts_again),
        TEST(a_time_becomes_a_stored_offset_before_anything_is_fetched),
        TEST(a_late_copy_stops_at_the_first_gap),
        TEST(a_source_that_has_purged_nothing_there_lets_a_late_copy_go_on),
        TEST(a_reported_purge_stops_a_copy_whatever_the_clocks_say),
        TEST(an_accepted_risk_lasts_until_the_copy_has_caught_up),
        TEST(a_first_copy_passes_old_purges),
        TEST(an_idle_copy_keeps_its_deadline_ahead),
        TEST(a_leader_with_a_shorter_log_does_not_inherit_the_deadline),
        TEST(records_that_end_a_wait_by_name_are_fetched_again_with_the_last_batch),
        TEST(a_redirection_to_a_follower_is_no_gap),
        TEST(only_two_empty_lone_fetches_fill_a_compacted_log_to_its_end),
        TEST(a_partition_is_drained_when_the_end_has_stood_still_since_the_attempt_began),
        TEST(records_beyond_a_drained_end_wait_for_a_new_attempt),
        TEST(a_reversed_log_that_was_refilled_with_an_equal_batch_has_diverged),
        TEST(responses_shrink_until_a_slow_network_delivers_them_in_time),
        TEST(responses_shrink_until_they_fit_into_the_quota_of_the_source),
        TEST(lag_is_the_time_since_the_copy_was_complete),
        TEST(a_reversal_cuts_only_what_was_confirmed),
        TEST(a_last_batch_that_is_only_in_the_store_is_verified),
        TEST(a_reversal_truncates_the_store_first),
        TEST(an_equal_batch_with_a_lower_epoch_has_diverged),
        TEST(before_the_migration_any_batch_may_have_been_raised),
        TEST(a_log_that_was_emptied_with_its_source_is_not_cut_again),
        TEST(a_log_that_is_compacted_up_to_the_cut_is_truncated),
        TEST(a_log_that_is_compacted_beyond_the_cut_is_copied_again),
        TEST(a_reversed_log_that_has_missed_a_purge_is_copied_again_once),
        TEST(a_new_leader_begins_a_second_copy_anew_only_if_it_is_empty),
        TEST(a_second_copy_begins_at_the_later_start_but_not_beyond_the_cut),
        TEST(a_log_is_not_emptied_for_a_source_that_has_fallen_silent),
        TEST(a_log_is_not_emptied_for_a_source_that_has_lost_records),
        TEST(a_log_whose_compacted_transaction_the_cut_reopens_is_copied_again),
        TEST(a_verified_log_skips_to_the_start_of_an_empty_source),
        TEST(a_copy_that_cannot_be_verified_goes_on_only_by_force),
        TEST(a_reversal_also_takes_back_the_offsets_of_an_empty_log),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
