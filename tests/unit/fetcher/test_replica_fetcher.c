/* The replica fetcher, against a scripted leader. */
#include "tests/unit/fetcher/scripted_leader.h"

#include "common/base/memory.h"
#include "common/base/threshold.h"
#include "common/batch/record_batch.h"
#include "common/trace/trace.h"
#include "common/wire/error.h"
#include "storage-node/fetcher/replica_fetcher_private.h"
#include "storage-node/log/log_state.h"

static void a_batch_is_asked_for_behind_what_is_kept(void **state)
{
    struct fixture *fixture = *state;

    assert_int_equal(leader.request->replica_state.replica_id, OWN_ID);
    assert_int_equal(leader.request->replica_state.replica_epoch, image_broker(leader.maker.image, OWN_ID)->epoch);
    assert_int_equal(named()->fetch_offset, 0);
    assert_int_equal(named()->current_leader_epoch, EPOCH);
    assert_int_equal(named()->last_fetched_epoch, -1);
    fixture->world.hold_jobs = true;
    tell_five();
    assert_int_equal(partition_log_written_end(follower()->log), 5);
    /* Another fetch waits at the leader, and does not name what is not synced. */
    assert_true(take());
    assert_int_equal(leader.request->topics_count, 0);
    assert_int_equal(follower()->high_watermark, 0);
    fixture->world.hold_jobs = false;
    world_run(&fixture->world);
    assert_true(take());
    assert_int_equal(leader.request->session_id, SESSION);
    assert_int_equal(leader.request->session_epoch, 2);
    assert_int_equal(named()->fetch_offset, 5);
    assert_int_equal(named()->last_fetched_epoch, EPOCH);
    assert_int_equal(follower()->high_watermark, 3);
    assert_false(take());
}

/* Fetches until nothing more is sent, and returns the last fetch offset that was sent. */
static int64_t last_fetch_offset(void)
{
    int64_t offset = -1;

    while (take()) {
        offset = leader.request->topics_count > 0 ? named()->fetch_offset : offset;
    }
    return offset;
}

/* The log writes a long queue during the append. No later record may be needed to have it synced and acknowledged. */
static void a_response_of_any_size_is_synced_and_acknowledged(void **state)
{
    static const struct {
        int32_t batches;
        size_t value_size;
    } SHAPES[] = {{1, 1}, {1, 200000}, {1, 300000}, {1, 1000000}, {2, 140000}, {1000, 200}, {1024, 1}, {1, 1}};
    int64_t end = 0;

    (void)state;
    for (size_t i = 0; i < sizeof(SHAPES) / sizeof(SHAPES[0]); i++) {
        struct buffer records;

        buffer_init(&records);
        for (int32_t k = 0; k < SHAPES[i].batches; k++) {
            struct space batch = batch_make(&(struct batch_recipe){.records = 1, .value_size = SHAPES[i].value_size});

            batch_assign(batch, end++, EPOCH);
            buffer_append(&records, batch.data, batch.size);
            memory_free(batch.data);
        }
        tell(&(struct told){.records = buffer_bytes(&records)});
        buffer_deinit(&records);
        assert_int_equal(partition_log_durable_end(follower()->log), end);
        assert_int_equal(last_fetch_offset(), end);
    }
}

/* After `ms`, responds with about as much as was asked for, of a huge backlog. Returns the next limit. */
static int32_t fill_window_after(uint64_t ms)
{
    struct buffer records;

    buffer_init(&records);
    for (int64_t offset = named()->fetch_offset; records.size < (size_t)named()->partition_max_bytes; offset++) {
        add_batch(&records, offset, EPOCH, 1);
    }
    world_sleep(&leader.fixture->world, ms * NS_PER_MS);
    tell(&(struct told){.high_watermark = INT32_MAX, .records = buffer_bytes(&records)});
    buffer_deinit(&records);
    world_sleep(&leader.fixture->world, 100 * NS_PER_MS); /* `take` responds to the fetch that waits */
    (void)last_fetch_offset();
    return named()->partition_max_bytes;
}

static void the_window_grows_only_while_the_round_trip_limits_the_copy(void **state)
{
    struct fixture *fixture = *state;

    (void)fill_window_after(0);
    assert_int_equal(fill_window_after(0), 250);
    stream_end(leader.stream);
    world_sleep(&fixture->world, 100 * NS_PER_MS);
    greet();
    for (int i = 0; i < 12; i++) {
        (void)fill_window_after(100);
    }
    assert_int_equal(named()->partition_max_bytes, 10000);
    assert_int_equal(leader.request->max_bytes, 10000);
    assert_in_range(fill_window_after(700), 5000, 5100);
    leader.fetchers->options.partition_bytes_fixed = true;
    assert_int_equal(fill_window_after(100), 1000);
    leader.fetchers->options.partition_bytes_fixed = false;
    assert_in_range(fill_window_after(5000), 250, 1000);
}

/* Whatever the limits cut off: it comes again. */
static void the_copy_has_the_leaders_bytes(void **state)
{
    struct fixture *fixture = *state;
    struct buffer log;
    uint8_t *copy;
    size_t size;

    buffer_init(&log);
    add_batch(&log, 0, 2, 3);
    size = log.size;
    add_batch(&log, 3, 4, 20);
    tell(&(struct told){.high_watermark = 3, .records = bytes_of(log.data, size + 70)});
    while (take()) {
    }
    assert_int_equal(named()->fetch_offset, 3);
    assert_int_equal(named()->last_fetched_epoch, 2);
    tell(&(struct told){.high_watermark = 23, .records = bytes_of(log.data + size, log.size - size)});
    assert_int_equal(follower()->high_watermark, 23);
    assert_int_equal(disk_read_file(&fixture->disk.disk, "/data/events-3/00000000000000000000.log", 1 << 20, &copy,
                                    &size),
                     STATUS_OK);
    assert_true(size >= log.size);
    assert_memory_equal(copy, log.data, log.size);
    memory_free(copy);
    buffer_deinit(&log);
}

static void what_the_leader_does_not_have_is_cut_by_a_worker(void **state)
{
    struct fixture *fixture = *state;
    struct buffer records;

    tell_five();
    follow_under(OTHER_ID, EPOCH + 2);
    greet();
    assert_int_equal(named()->fetch_offset, 5);
    assert_int_equal(named()->last_fetched_epoch, EPOCH);
    fixture->world.hold_jobs = true;
    tell(&(struct told){.diverging_epoch = EPOCH - 1, .diverging_end = 4, .log_start = 2});
    assert_int_equal(follower()->state, PARTITION_LOADING);
    assert_int_equal(follower()->log_start_offset, 2); /* frees space that the truncation may wait for */
    fixture->world.hold_jobs = false;
    world_run(&fixture->world);
    assert_int_equal(follower()->state, PARTITION_ONLINE);
    assert_int_equal(partition_log_end_offset(follower()->log), 3);
    while (take()) {
    }
    assert_int_equal(named()->fetch_offset, 3);
    assert_int_equal(named()->last_fetched_epoch, EPOCH - 1);
    buffer_init(&records);
    add_batch(&records, 3, EPOCH - 1, 1);
    add_batch(&records, 4, EPOCH + 2, 1);
    tell(&(struct told){.high_watermark = 5, .records = buffer_bytes(&records)});
    buffer_deinit(&records);
    assert_int_equal(follower()->high_watermark, 5);
    assert_int_equal(partition_log_epoch_of(follower()->log, 3), EPOCH - 1);
    assert_int_equal(partition_log_epoch_of(follower()->log, 4), EPOCH + 2);
}

static void a_leader_whose_damage_hides_an_epoch_cuts_only_uncommitted_records(void **state)
{
    (void)state;
    tell_five();
    follow_under(OTHER_ID, EPOCH + 2);
    greet();
    tell(&(struct told){.diverging_epoch = EPOCH - 1, .diverging_end = 3, .damaged = true});
    assert_int_equal(last_fetch_offset(), 3);
    for (int64_t end = 3; end <= 4; end++) {
        tell(&(struct told){.diverging_epoch = EPOCH - 2, .diverging_end = end, .damaged = true});
        world_sleep(&leader.fixture->world, 100 * NS_PER_MS);
        assert_int_equal(last_fetch_offset(), 3);
        assert_int_equal(named()->matched_offset, end == 3 ? 3 : -1);
    }
}

/* Compaction has left a gap at offsets 3 to 9. The truncation fills it with an empty batch, which has to be synced. */
static void a_follower_fetches_again_after_truncating_to_a_gap(void **state)
{
    struct buffer records;

    (void)state;
    buffer_init(&records);
    add_batch(&records, 0, EPOCH - 1, 3);
    add_batch(&records, 10, EPOCH - 1, 2);
    add_batch(&records, 1 << 24, EPOCH - 1, 2); /* a flipped bit: the next batch confirms the first gap only */
    add_batch(&records, 14, EPOCH - 1, 2);
    tell(&(struct told){.records = buffer_bytes(&records)});
    buffer_deinit(&records);
    assert_int_equal(last_fetch_offset(), 12);
    tell(&(struct told){.diverging_epoch = EPOCH - 1, .diverging_end = 10});
    assert_int_equal(last_fetch_offset(), 12); /* in a new session */
    tell(&(struct told){.diverging_epoch = EPOCH - 1, .diverging_end = 10});
    assert_int_equal(last_fetch_offset(), 10);
}

/* The fetch was sent in EPOCH. That the follower has learned of a later epoch since does not vouch for the response. */
static void a_batch_above_the_epoch_of_the_fetch_is_refused(void **state)
{
    struct buffer records;

    (void)state;
    follow_under(LEADER_ID, EPOCH + 2);
    buffer_init(&records);
    add_batch(&records, 0, EPOCH, 3);
    add_batch(&records, 3, EPOCH + 1, 2);
    tell(&(struct told){.records = buffer_bytes(&records)});
    buffer_deinit(&records);
    assert_int_equal(partition_log_end_offset(follower()->log), 3);
    world_sleep(&leader.fixture->world, 20 * NS_PER_MS);
    assert_int_equal(last_fetch_offset(), 3);
    assert_int_equal(named()->last_fetched_epoch, EPOCH);
    assert_int_equal(named()->current_leader_epoch, EPOCH + 2);
}

static void a_higher_epoch_that_the_leader_confirms_is_accepted(void **state)
{
    struct buffer records;

    (void)state;
    buffer_init(&records);
    add_batch(&records, 0, EPOCH + 5, 3);
    add_batch(&records, 3, EPOCH + 6, 2);
    tell(&(struct told){.records = buffer_bytes(&records), .first_batch_epoch = EPOCH + 5});
    buffer_deinit(&records);
    assert_int_equal(partition_log_end_offset(follower()->log), 3);
}

static void a_batch_whose_epoch_goes_back_within_a_response_is_refused(void **state)
{
    struct buffer records;

    (void)state;
    buffer_init(&records);
    add_batch(&records, 0, EPOCH, 3);
    add_batch(&records, 3, EPOCH - 1, 2);
    tell(&(struct told){.records = buffer_bytes(&records)});
    buffer_deinit(&records);
    assert_int_equal(partition_log_end_offset(follower()->log), 3);
}

/* The rejection is that of a repeated fetch at an earlier offset, which the leader's start has reached meanwhile. */
static void expect_late_rejection_to_cut_nothing(const struct told *rejection)
{
    tell_five();
    assert_int_equal(last_fetch_offset(), 5);
    tell(rejection);
    assert_int_equal(last_fetch_offset(), 5);
    assert_int_equal(leader.request->session_id, 0);
}

static void a_late_divergence_cuts_no_acknowledged_records(void **state)
{
    (void)state;
    expect_late_rejection_to_cut_nothing(
        &(struct told){.diverging_epoch = EPOCH - 1, .diverging_end = 3, .log_start = 3});
}

static void a_late_out_of_range_cuts_no_acknowledged_records(void **state)
{
    (void)state;
    expect_late_rejection_to_cut_nothing(&(struct told){.error = ERROR_OFFSET_OUT_OF_RANGE, .log_start = 3});
}

static void a_log_that_is_too_old_begins_where_the_leaders_does(void **state)
{
    struct buffer records;

    (void)state;
    tell_five();
    while (take()) {
    }
    tell(&(struct told){.error = ERROR_OFFSET_OUT_OF_RANGE, .log_start = 102});
    while (take()) {
    }
    assert_int_equal(partition_log_start_offset(follower()->log), 102);
    assert_int_equal(named()->fetch_offset, 102);
    assert_int_equal(named()->last_fetched_epoch, -1);
    /* The leader's first records were deleted, the batch is still whole. */
    buffer_init(&records);
    add_batch(&records, 100, EPOCH, 4);
    tell(&(struct told){.high_watermark = 104, .log_start = 102, .records = buffer_bytes(&records)});
    while (take()) {
    }
    assert_int_equal(named()->fetch_offset, 102);
    tell(&(struct told){.high_watermark = 104, .log_start = 102, .records = buffer_bytes(&records)});
    while (take()) {
    }
    buffer_deinit(&records);
    assert_int_equal(named()->fetch_offset, 104);
    assert_int_equal(partition_log_start_offset(follower()->log), 102);
    assert_int_equal(partition_log_end_offset(follower()->log), 104);
}

/* It may have lost its first files: before it asks for more, it finds out where the leader's log begins. */
static void who_may_lack_the_first_records_is_not_in_sync_before_he_knows(void **state)
{
    struct fixture *fixture = *state;

    tell(&(struct told){.error = ERROR_OFFSET_OUT_OF_RANGE, .log_start = 102});
    while (take()) {
    }
    for (int64_t end = 102, start = 102; start >= 90; end += 2, start -= 12) {
        struct buffer records;

        buffer_init(&records);
        add_batch(&records, end, EPOCH, 2);
        fixture->world.hold_jobs = true;
        tell(&(struct told){.high_watermark = end, .log_start = 102, .records = buffer_bytes(&records)});
        follower()->log->head_doubtful = true;
        fixture->world.hold_jobs = false;
        world_run(&fixture->world);
        while (take()) {
        }
        assert_int_equal(named()->fetch_offset, 0);
        tell(&(struct told){.high_watermark = end, .log_start = start, .records = buffer_bytes(&records)});
        assert_false(answer_loss(true)); /* the replica set's node is outside the ISR */
        while (take()) {
        }
        assert_int_equal(named()->fetch_offset, start == 102 ? 104 : start);
        assert_false(partition_log_head_is_doubtful(follower()->log));
        buffer_deinit(&records);
    }
}

/* Leaves offsets 102 to 107 in the log, in the state that recovery after a power cut may leave, and takes the probe. */
static void recover_with_a_doubtful_head(struct fixture *fixture)
{
    struct buffer records;

    tell(&(struct told){.error = ERROR_OFFSET_OUT_OF_RANGE, .log_start = 102});
    assert_int_equal(last_fetch_offset(), 102);
    buffer_init(&records);
    add_batch(&records, 102, EPOCH, 3);
    add_batch(&records, 105, EPOCH, 3);
    fixture->world.hold_jobs = true;
    tell(&(struct told){.high_watermark = 108, .log_start = 102, .records = buffer_bytes(&records)});
    buffer_deinit(&records);
    follower()->log->head_doubtful = true;
    fixture->world.hold_jobs = false;
    world_run(&fixture->world);
    assert_in_range(last_fetch_offset(), 0, 102);
}

static void a_probe_below_the_leaders_start_discards_no_records(void **state)
{
    recover_with_a_doubtful_head(*state);
    tell(&(struct told){.error = ERROR_OFFSET_OUT_OF_RANGE, .log_start = 105});
    assert_int_equal(last_fetch_offset(), 108);
    assert_int_equal(partition_log_start_offset(follower()->log), 105);
    assert_int_equal(partition_log_end_offset(follower()->log), 108);
}

static void a_probe_that_finds_the_head_missing_restarts_the_log(void **state)
{
    follower()->host->node_id = OWN_ID; /* which is in the ISR */
    recover_with_a_doubtful_head(*state);
    tell(&(struct told){.error = ERROR_OFFSET_OUT_OF_RANGE, .log_start = 90});
    assert_true(answer_loss(true));
    assert_int_equal(last_fetch_offset(), 90);
}

static void an_empty_log_acknowledges_nothing_after_a_probe(void **state)
{
    (void)state;
    follower()->log->head_doubtful = true;
    tell(&(struct told){.error = ERROR_OFFSET_OUT_OF_RANGE, .log_start = 50});
    assert_int_equal(last_fetch_offset(), partition_log_end_offset(follower()->log));
    tell(&(struct told){.error = ERROR_OFFSET_OUT_OF_RANGE, .log_start = 50});
    assert_int_equal(last_fetch_offset(), 50);
    assert_int_equal(partition_log_end_offset(follower()->log), 50);
}

static void a_former_leader_does_not_doubt_its_head(void **state)
{
    recover_with_a_doubtful_head(*state);
    follow_under(OWN_ID, EPOCH + 1);
    assert_true(
        partition_heard(follower(), &(struct follower_state){.id = LEADER_ID, .durable_end = 108, .source = state}));
    follow_under(LEADER_ID, EPOCH + 2);
    greet();
    assert_int_equal(named()->fetch_offset, 108);
}

static void a_leader_that_never_served_still_doubts_its_head(void **state)
{
    recover_with_a_doubtful_head(*state);
    follow_under(OWN_ID, EPOCH + 1);
    follow_under(LEADER_ID, EPOCH + 2);
    greet();
    assert_int_equal(named()->fetch_offset, 0);
}

/* The test's limit is 10,000 bytes an answer. */
static void a_disk_that_is_behind_stops_the_fetches(void **state)
{
    struct fixture *fixture = *state;
    struct buffer records;

    buffer_init(&records);
    add_batch(&records, 0, EPOCH, 1000);
    assert_true(records.size > 40000);
    fixture->world.hold_jobs = true;
    tell(&(struct told){.high_watermark = 0, .records = buffer_bytes(&records)});
    buffer_deinit(&records);
    assert_false(take());
    fixture->world.hold_jobs = false;
    world_run(&fixture->world);
    assert_true(take());
    assert_int_equal(named()->fetch_offset, 1000);
}

static void a_disk_that_is_behind_does_not_stop_the_fetches_of_another(void **state)
{
    struct fixture *fixture = *state;
    const struct replica_options options = {.topic_id = topic_id(2),
                                            .topic = STRING("others"),
                                            .config = &fixture->config,
                                            .log = &fixture->log,
                                            .partition = 3,
                                            .role = role_under(LEADER_ID, EPOCH),
                                            .directory = 1,
                                            .path = "/other/others-3",
                                            .fresh = true};
    const struct fake_stream *first = leader.stream;
    struct buffer records;

    assert_int_equal(disk_make_directories(&fixture->disk.disk, "/other"), STATUS_OK);
    buffer_init(&records);
    add_batch(&records, 0, EPOCH, 1000);
    fixture->world.hold_jobs = true;
    tell(&(struct told){.high_watermark = 0, .records = buffer_bytes(&records)});
    buffer_deinit(&records);
    assert_false(take());
    replica_set_open(&fixture->set, &options);
    replica_fetchers_on_role_change(leader.fetchers, partition_of(fixture, 2));
    world_run(&fixture->world);
    greet();
    assert_ptr_not_equal(leader.stream, first);
    assert_int_equal(leader.request->topics_count, 1);
    assert_memory_equal(leader.request->topics[0].topic_id.data, topic_id(2).data, 16);
}

static void a_batch_that_arrives_twice_is_reported_only_if_that_persists(void **state)
{
    struct fixture *fixture = *state;

    for (int round = 0; round < 3; round++) {
        tell_five();
        do {
            world_sleep(&fixture->world, NS_PER_MS);
        } while (!take() || leader.request->topics_count == 0);
        assert_int_equal(named()->bad_batch, round == 2);
    }
}

static void a_bad_batch_is_not_stored_and_asked_for_less_and_less_often(void **state)
{
    struct fixture *fixture = *state;
    struct buffer records;
    size_t asked = 0;

    buffer_init(&records);
    add_batch(&records, 0, EPOCH, 3);
    records.data[records.size - 1] ^= 1;
    for (uint64_t now_ns = fixture->world.now_ns; fixture->world.now_ns < now_ns + 10 * NS_PER_SECOND;) {
        tell(&(struct told){.high_watermark = 3, .records = buffer_bytes(&records)});
        do {
            world_sleep(&fixture->world, NS_PER_MS);
        } while (!take() || leader.request->topics_count == 0);
        asked++;
    }
    buffer_deinit(&records);
    assert_in_range(asked, 10, 30);
    assert_int_equal(partition_log_end_offset(follower()->log), 0);
    tell_five();
    assert_int_equal(partition_log_end_offset(follower()->log), 5);
}

/* The leader still owes records then. */
static void a_high_watermark_alone_is_no_answer(void **state)
{
    (void)state;
    tell_five();
    while (take()) {
    }
    assert_int_equal(follower()->high_watermark, 3);
    tell(&(struct told){.high_watermark = 5});
    assert_int_equal(follower()->high_watermark, 5);
    while (take()) {
        assert_int_equal(leader.request->topics_count, 0);
    }
}

/* Whoever asked it to waits until all replicas have done it. */
static void a_leader_that_has_deleted_records_hears_that_we_have(void **state)
{
    bool named = false;

    (void)state;
    tell_five();
    while (take()) {
    }
    tell(&(struct told){.high_watermark = 5, .log_start = 3});
    assert_int_equal(partition_log_start_offset(follower()->log), 3);
    while (take()) {
        if (leader.request->topics_count > 0) {
            assert_int_equal(leader.request->topics[0].partitions[0].log_start_offset, 3);
            named = true;
        }
    }
    assert_true(named);
}

static void a_lost_connection_is_made_anew_with_all_partitions(void **state)
{
    const int64_t epoch = image_broker(leader.maker.image, LEADER_ID)->epoch;
    struct fixture *fixture = *state;
    struct env *env = world_env(&fixture->world, 0);
    bool gone = false;

    tell_five();
    assert_false(disconnected_nodes_has(&leader.lost, epoch, env));
    leader.stream->gone = &gone;
    stream_end(leader.stream);
    world_run(&fixture->world);
    assert_true(disconnected_nodes_has(&leader.lost, epoch, env));
    world_sleep(&fixture->world, 100 * NS_PER_MS);
    assert_true(gone);
    greet();
    assert_false(disconnected_nodes_has(&leader.lost, epoch, env));
    assert_int_equal(named()->fetch_offset, 5);
}

/* The partition becomes due when the connection is lost. A worker has its log when the next connection opens. */
static void a_due_partition_is_fetched_after_its_move_to_another_directory(void **state)
{
    struct fixture *fixture = *state;
    struct fetch_response nothing;

    tell_five();
    stream_end(leader.stream);
    world_run(&fixture->world);
    assert_int_equal(disk_make_directories(&fixture->disk.disk, "/other"), STATUS_OK);
    fixture->world.hold_jobs = true;
    assert_true(replica_set_move(&fixture->set, follower(), 1, "/other"));
    world_sleep(&fixture->world, 100 * NS_PER_MS);
    assert_null(follower()->log);
    greet();
    assert_int_equal(leader.request->topics_count, 0);
    fetch_response_init(&nothing);
    nothing.session_id = SESSION;
    answer(API_FETCH, &nothing);
    fixture->world.hold_jobs = false;
    world_run(&fixture->world);
    assert_int_equal(follower()->directory, 1);
    assert_int_equal(last_fetch_offset(), 5);
}

struct warnings {
    char last[TRACE_LINE_MAX + 1];
    size_t count;
};

static bool keep_warning(void *context, const char *line, size_t size)
{
    struct warnings *warnings = context;

    memcpy(warnings->last, line, size);
    warnings->last[size] = '\0';
    warnings->count++;
    return true;
}

static void refuse(struct world *world, struct fake_stream *stream)
{
    (void)world;
    stream->closing = true;
    stream->why = STATUS_REFUSED;
}

static void failures_to_connect_are_logged_at_a_limited_rate(void **state)
{
    struct fixture *fixture = *state;
    struct warnings warnings = {0};
    struct trace *trace =
        trace_create(&(struct trace_options){.level = TRACE_WARN, .write = keep_warning, .context = &warnings});
    size_t early;

    trace_install(trace);
    fixture->world.on_connect = refuse;
    stream_end(leader.stream);
    world_sleep(&fixture->world, NS_PER_SECOND);
    early = warnings.count;
    world_sleep(&fixture->world, 44 * NS_PER_SECOND);
    trace_install(NULL);
    trace_destroy(trace);
    assert_int_equal(early, 0);
    assert_int_equal(warnings.count, 2);
    assert_non_null(strstr(warnings.last, "event=leader_unreachable leader=2 host=leader port="));
    assert_non_null(strstr(warnings.last, status_text(STATUS_REFUSED)));
}

static void a_leader_that_keeps_rejecting_the_fetch_is_logged(void **state)
{
    struct fixture *fixture = *state;
    struct warnings warnings = {0};
    struct trace *trace =
        trace_create(&(struct trace_options){.level = TRACE_WARN, .write = keep_warning, .context = &warnings});

    trace_install(trace);
    for (int i = 0; i < 20; i++) {
        tell(&(struct told){.error = ERROR_NOT_LEADER_OR_FOLLOWER});
        world_sleep(&fixture->world, NS_PER_SECOND);
        (void)last_fetch_offset();
    }
    trace_install(NULL);
    trace_destroy(trace);
    assert_int_equal(warnings.count, 1);
    assert_non_null(strstr(warnings.last, "NOT_LEADER_OR_FOLLOWER"));
}

static void who_leads_follows_nobody(void **state)
{
    struct wait wait;

    tell_five();
    follow_under(OWN_ID, EPOCH + 1);
    assert_true(replica_fetchers_idle(leader.fetchers));
    append(*state, follower(), &wait, 1, false, NULL);
    world_run(&leader.fixture->world);
    assert_int_equal(partition_log_end_offset(follower()->log), 7);
    /* The epoch that it led in goes with the records that only it had. */
    follow_under(LEADER_ID, EPOCH + 2);
    greet();
    assert_int_equal(named()->fetch_offset, 7);
    assert_int_equal(named()->last_fetched_epoch, EPOCH + 1);
    tell(&(struct told){.diverging_epoch = EPOCH, .diverging_end = 9});
    while (take()) {
    }
    assert_int_equal(named()->fetch_offset, 5);
    assert_int_equal(named()->last_fetched_epoch, EPOCH);
}

/* The leader would find no fault with less than all of it, and tell of a high watermark that is not ours. */
static void who_has_led_keeps_its_last_records_before_it_fetches(void **state)
{
    struct fixture *fixture = *state;
    struct wait wait;

    tell_five();
    follow_under(OWN_ID, EPOCH + 1);
    fixture->world.hold_jobs = true;
    append(fixture, follower(), &wait, 1, false, NULL);
    follow_under(LEADER_ID, EPOCH + 2);
    agree();
    assert_false(take());
    fixture->world.hold_jobs = false;
    world_run(&fixture->world);
    assert_true(take());
    assert_int_equal(named()->fetch_offset, 7);
    assert_int_equal(named()->last_fetched_epoch, EPOCH + 1);
}

/* A fetch offset below the log end may be below the leader's log start, and the follower would then discard its log. */
static void a_raised_durability_class_does_not_lower_the_fetch_offset(void **state)
{
    struct fixture *fixture = *state;

    fixture->log.durability = DURABILITY_MEMORY;
    replica_set_configure(&fixture->set, topic_id(1), 4, &fixture->config, &fixture->log);
    tell_five();
    assert_int_equal(last_fetch_offset(), 5);

    fixture->world.hold_jobs = true;
    fixture->log.durability = DURABILITY_FSYNC;
    replica_set_configure(&fixture->set, topic_id(1), 4, &fixture->config, &fixture->log);
    tell(&(struct told){.high_watermark = 5, .log_start = 3});
    assert_int_equal(last_fetch_offset(), -1);
    fixture->world.hold_jobs = false;
    world_run(&fixture->world);
    assert_int_equal(last_fetch_offset(), 5);
}

static void a_failed_disk_is_told_to_the_leader(void **state)
{
    struct fixture *fixture = *state;
    struct partition *partition;

    tell_five();
    while (take()) {
    }
    begin_partition(fixture, 2); /* another one that follows goes on */
    partition = partition_of(fixture, 2);
    partition_set_role(partition, &(struct partition_role){.leader_id = LEADER_ID, .leader_epoch = EPOCH,
                                                           .replica_count = 3, .isr_count = 3, .replicas = MEMBERS,
                                                           .isr = MEMBERS});
    replica_fetchers_on_role_change(leader.fetchers, partition);
    partition->directory = 1;
    replica_set_fail_directory(&fixture->set, 0);
    world_run(&fixture->world);
    assert_int_equal(follower()->state, PARTITION_OFFLINE);
    assert_true(take());
    assert_int_equal(leader.request->topics_count, 1);
    assert_memory_equal(leader.request->topics[0].topic_id.data, topic_id(2).data, 16);
    assert_int_equal(leader.request->forgotten_topics_data_count, 1);
    assert_memory_equal(leader.request->forgotten_topics_data[0].topic_id.data, topic_id(1).data, 16);
    assert_int_equal(leader.request->forgotten_topics_data[0].partitions[0], 3);
}

/* 1000 bytes a second, all of the topic's replicas. */
static void throttle_the_topic(void)
{
    maker_add_topic(&leader.maker, "events", 1, 4, LEADER_ID);
    maker_add_config(&leader.maker, CONFIG_TOPIC, "events", "follower.replication.throttled.replicas", "2:1,3:1");
    maker_apply(&leader.maker);
    replica_fetchers_set_image(leader.fetchers, leader.maker.image);
    throttle_set(&leader.throttle, 1000);
}

static void a_throttled_replica_fetches_what_is_paid_for(void **state)
{
    struct partition_role role = role_under(LEADER_ID, EPOCH);
    struct fixture *fixture = *state;
    struct buffer records;
    size_t seconds = 0;

    throttle_the_topic();
    role.isr = &MEMBERS[1];
    role.isr_count = 2;
    role.partition_epoch++;
    partition_set_role(follower(), &role);
    buffer_init(&records);
    add_batch(&records, 0, EPOCH, 5);
    tell(&(struct told){.high_watermark = 9, .records = buffer_bytes(&records)});
    while (take()) {
    }
    assert_int_equal(leader.request->topics_count, 0);
    assert_int_equal(partition_log_end_offset(follower()->log), 5);
    for (; leader.request->topics_count == 0 && seconds < 100; seconds++) {
        world_sleep(&fixture->world, 100 * NS_PER_MS);
        (void)take();
    }
    assert_in_range(seconds, 3, 10); /* tenths, for some 500 bytes */
    assert_int_equal(named()->fetch_offset, 5);
    /* Once it has caught up, commits may be waiting for it. */
    buffer_clear(&records);
    add_batch(&records, 5, EPOCH, 4);
    tell(&(struct told){.high_watermark = 9, .records = buffer_bytes(&records)});
    assert_int_equal(last_fetch_offset(), 9);
    /* The leader may also wait for a replica that needs several more fetches. */
    buffer_clear(&records);
    add_batch(&records, 9, EPOCH, 4);
    tell(&(struct told){.high_watermark = 20, .joining = true, .records = buffer_bytes(&records)});
    buffer_deinit(&records);
    assert_int_equal(last_fetch_offset(), 13);
}

static void the_round_trip_counts_towards_a_throttles_pause(void **state)
{
    struct partition_role role = role_under(LEADER_ID, EPOCH);
    struct fixture *fixture = *state;
    struct buffer records;

    stream_end(leader.stream);
    world_sleep(&fixture->world, 100 * NS_PER_MS);
    greet();
    throttle_the_topic();
    role.isr = &MEMBERS[1];
    role.isr_count = 2;
    role.partition_epoch++;
    partition_set_role(follower(), &role);
    buffer_init(&records);
    add_batch(&records, 0, EPOCH, 5);
    throttle_set(&leader.throttle, 20 * (int64_t)records.size); /* 50 ms for the batch */
    world_sleep(&fixture->world, 100 * NS_PER_MS);
    tell(&(struct told){.high_watermark = 9, .records = buffer_bytes(&records)});
    buffer_deinit(&records);
    assert_int_equal(last_fetch_offset(), 5);
}

static void who_is_in_sync_is_not_throttled(void **state)
{
    struct buffer records;

    (void)state;
    throttle_the_topic();
    buffer_init(&records);
    add_batch(&records, 0, EPOCH, 5);
    tell(&(struct told){.high_watermark = 9, .records = buffer_bytes(&records)});
    buffer_deinit(&records);
    while (take()) {
    }
    assert_int_equal(named()->fetch_offset, 5);
}

static int64_t one_partition_per_fetch(const char *name, int64_t usual, int64_t least, int64_t most UNUSED)
{
    return strcmp(name, "fetcher.partitions") == 0 ? least : usual;
}

static void a_full_listing_adds_to_the_reconnection_time(void **state UNUSED)
{
    const int32_t before_ms = leader.request->reconnect_ms;

    threshold_source = one_partition_per_fetch;
    tell_five();
    const int64_t offset = last_fetch_offset();

    threshold_source = NULL;
    assert_int_equal(offset, 5);
    assert_in_range(leader.request->reconnect_ms - before_ms, 10, 19);
}

static void a_new_session_lists_the_busy_partition_first(void **state)
{
    const struct partition_role role = role_under(LEADER_ID, EPOCH);
    struct fixture *fixture = *state;

    open_partition(fixture, 2, false, 1);
    partition_set_role(partition_of(fixture, 2), &role);
    replica_fetchers_on_role_change(leader.fetchers, partition_of(fixture, 2));
    world_run(&fixture->world);
    tell_five();
    while (take()) {
    }
    stream_end(leader.stream);
    world_sleep(&fixture->world, 100 * NS_PER_MS);
    greet();
    assert_int_equal(leader.request->topics_count, 2);
    assert_true(uuid_equal(leader.request->topics[0].topic_id, topic_id(1)));
}

static void a_throttle_names_replicas(void **state)
{
    (void)state;
    assert_true(throttle_list_has(STRING("*"), 3, 1));
    assert_true(throttle_list_has(STRING("0:1, 3:1,5:2"), 3, 1));
    assert_true(throttle_list_has(STRING("3:1"), 3, 1));
    assert_false(throttle_list_has(STRING("3:11,33:1"), 3, 1));
    assert_false(throttle_list_has(STRING(""), 3, 1));
    assert_false(throttle_list_has(STRING_NULL, 3, 1));
}

static void a_follower_below_the_leaders_purged_end_copies_from_scratch(void **state)
{
    struct fixture *fixture = *state;
    struct buffer records;

    tell_five();
    while (take()) {
    }
    buffer_init(&records);
    add_batch(&records, 7, EPOCH, 1);
    tell(&(struct told){.high_watermark = 9, .purged_end = 6, .records = buffer_bytes(&records)});
    world_sleep(&fixture->world, 20 * NS_PER_MS);
    assert_int_equal(partition_log_purged_end(follower()->log), 6);
    for (int64_t offset = 0; offset < 2; offset++) {
        while (take()) {
        }
        assert_int_equal(named()->fetch_offset, offset);
        /* The old session could still bring the records from offset 5 on, which would begin the empty log. */
        assert_true(offset > 0 || leader.request->session_id == 0);
        buffer_clear(&records);
        add_batch(&records, offset, EPOCH, 1);
        tell(&(struct told){.replicated_end = offset, .purged_end = 6, .records = buffer_bytes(&records)});
        assert_int_equal(follower()->purge.replicated_end, offset);
    }
    assert_int_equal(partition_log_end_offset(follower()->log), 2);
    buffer_deinit(&records);
}

static void a_deleted_partition_is_not_followed(void **state)
{
    struct fixture *fixture = *state;

    fixture->world.hold_jobs = true;
    tell_five();
    replica_set_close(&fixture->set, follower(), true);
    fixture->world.hold_jobs = false;
    world_run(&fixture->world);
    assert_true(replica_fetchers_idle(leader.fetchers));
}

/* The response to the deleted replica's fetch would start at offset 5, and leave a gap in the new, empty log. */
static void create_replica_again(struct fixture *fixture, bool requested)
{
    const struct partition_role role = role_under(LEADER_ID, EPOCH);
    bool gone = false;

    tell_five();
    open_partition(fixture, 2, false, 1); /* keeps the connection open */
    partition_set_role(partition_of(fixture, 2), &role);
    replica_fetchers_on_role_change(leader.fetchers, partition_of(fixture, 2));
    leader.stream->gone = &gone;
    if (!requested) {
        fetcher_add_due(fetch_state_find(follower())); /* as after retention, while its fetch is pending */
    }
    replica_set_close(&fixture->set, follower(), true);
    world_run(&fixture->world);
    while (take()) {
    }
    open_partition(fixture, 1, false, 1);
    follow_under(LEADER_ID, EPOCH);
    assert_false(gone); /* the leader would miss the follower of the other partition */
    leader.stream->gone = NULL;
    tell_five();
    assert_int_equal(partition_log_end_offset(follower()->log), 0);
    assert_true(take());
    assert_int_equal(leader.request->session_epoch, 0);
    assert_int_equal(leader.request->max_wait_ms, 0);
    assert_int_equal(leader.request->topics_count, 2);
    tell_five();
    assert_int_equal(partition_log_end_offset(follower()->log), 5);
}

static void a_replica_that_is_created_again_does_not_get_the_response_for_the_deleted_one(void **state)
{
    create_replica_again(*state, true);
}

static void a_response_may_be_pending_for_a_replica_that_is_not_waiting_for_one(void **state)
{
    create_replica_again(*state, false);
}

int main(void)
{
#define FOLLOWS(name) cmocka_unit_test_setup_teardown(name, setup_follower, teardown_follower)
    const struct CMUnitTest tests[] = {
        FOLLOWS(a_batch_is_asked_for_behind_what_is_kept),
        FOLLOWS(a_response_of_any_size_is_synced_and_acknowledged),
        FOLLOWS(the_copy_has_the_leaders_bytes),
        FOLLOWS(the_window_grows_only_while_the_round_trip_limits_the_copy),
        FOLLOWS(what_the_leader_does_not_have_is_cut_by_a_worker),
        FOLLOWS(a_follower_fetches_again_after_truncating_to_a_gap),
        FOLLOWS(a_batch_above_the_epoch_of_the_fetch_is_refused),
        FOLLOWS(a_higher_epoch_that_the_leader_confirms_is_accepted),
        FOLLOWS(a_batch_whose_epoch_goes_back_within_a_response_is_refused),
        FOLLOWS(a_late_divergence_cuts_no_acknowledged_records),
        FOLLOWS(a_late_out_of_range_cuts_no_acknowledged_records),
        FOLLOWS(a_log_that_is_too_old_begins_where_the_leaders_does),
        FOLLOWS(who_may_lack_the_first_records_is_not_in_sync_before_he_knows),
        FOLLOWS(a_probe_below_the_leaders_start_discards_no_records),
        FOLLOWS(a_probe_that_finds_the_head_missing_restarts_the_log),
        FOLLOWS(an_empty_log_acknowledges_nothing_after_a_probe),
        FOLLOWS(a_former_leader_does_not_doubt_its_head),
        FOLLOWS(a_leader_that_never_served_still_doubts_its_head),
        FOLLOWS(a_disk_that_is_behind_stops_the_fetches),
        FOLLOWS(a_disk_that_is_behind_does_not_stop_the_fetches_of_another),
        FOLLOWS(a_batch_that_arrives_twice_is_reported_only_if_that_persists),
        FOLLOWS(a_bad_batch_is_not_stored_and_asked_for_less_and_less_often),
        FOLLOWS(a_high_watermark_alone_is_no_answer),
        FOLLOWS(a_leader_that_has_deleted_records_hears_that_we_have),
        FOLLOWS(a_response_may_be_pending_for_a_replica_that_is_not_waiting_for_one),
        FOLLOWS(a_lost_connection_is_made_anew_with_all_partitions),
        FOLLOWS(a_due_partition_is_fetched_after_its_move_to_another_directory),
        FOLLOWS(failures_to_connect_are_logged_at_a_limited_rate),
        FOLLOWS(a_leader_that_keeps_rejecting_the_fetch_is_logged),
        FOLLOWS(who_leads_follows_nobody),
        FOLLOWS(who_has_led_keeps_its_last_records_before_it_fetches),
        FOLLOWS(a_raised_durability_class_does_not_lower_the_fetch_offset),
        FOLLOWS(a_failed_disk_is_told_to_the_leader),
        FOLLOWS(a_throttled_replica_fetches_what_is_paid_for),
        FOLLOWS(the_round_trip_counts_towards_a_throttles_pause),
        FOLLOWS(who_is_in_sync_is_not_throttled),
        FOLLOWS(a_full_listing_adds_to_the_reconnection_time),
        FOLLOWS(a_new_session_lists_the_busy_partition_first),
        FOLLOWS(a_leader_whose_damage_hides_an_epoch_cuts_only_uncommitted_records),
        FOLLOWS(a_throttle_names_replicas),
        FOLLOWS(a_follower_below_the_leaders_purged_end_copies_from_scratch),
        FOLLOWS(a_deleted_partition_is_not_followed),
        FOLLOWS(a_replica_that_is_created_again_does_not_get_the_response_for_the_deleted_one),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
