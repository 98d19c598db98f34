/* The leader's side of replication. */
#include "tests/unit/server/fetch/follower_fixture.h"

#include "storage-node/log/log_state.h"
#include "storage-node/replica/replica_purge.h"
#include "wire/list_offsets.h"

static void what_the_follower_has_kept_is_committed(void **state)
{
    struct fixture *fixture = *state;
    int16_t error;

    for (int32_t i = 0; i < PARTITIONS; i++) {
        produce(fixture, i, -1);
        assert_false(produced(fixture, &error));
        (void)name(fixture, i, 0);
        send_fetch(fixture);
        while (records_of(fixture, i) == 0) {
            assert_true(answered(fixture));
        }
        assert_int_equal(told(fixture, i)->high_watermark, 0);
        assert_false(produced(fixture, &error));
        (void)name(fixture, i, 1);
        send_fetch(fixture);
        assert_true(produced(fixture, &error));
        assert_int_equal(error, ERROR_NONE);
        assert_int_equal(events(fixture, i)->high_watermark, 1);
        (void)answered(fixture);
    }
}

static void a_fetch_waits_for_news_of_any_partition(void **state)
{
    struct fixture *fixture = *state;

    for (int32_t i = 0; i < PARTITIONS; i++) {
        (void)name(fixture, i, 0);
    }
    send_fetch(fixture);
    assert_false(answered(fixture));
    store(fixture, 3);
    assert_true(answered(fixture));
    assert_int_not_equal(records_of(fixture, 3), 0);
    assert_null(told(fixture, 0));
    /* It is not told again before the follower names it, but the others are. */
    send_fetch(fixture);
    store(fixture, 3);
    assert_false(answered(fixture));
    store(fixture, 0);
    assert_true(answered(fixture));
    assert_null(told(fixture, 3));
    assert_int_not_equal(records_of(fixture, 0), 0);
    (void)name(fixture, 3, 1);
    send_fetch(fixture);
    assert_true(answered(fixture));
    assert_int_not_equal(records_of(fixture, 3), 0);
}

/* The follower is not in sync, so its progress does not move the high watermark. */
static void a_follower_learns_how_far_all_replicas_are_and_what_is_purged(void **state)
{
    struct fixture *fixture = *state;

    events(fixture, 1)->topic->log.compact = true;
    lead(fixture, 1, 1, 1);
    store(fixture, 1);
    assert_int_equal(partition_log_inherit_purge(events(fixture, 1)->log, 1, 1, 1), STATUS_OK);
    events(fixture, 1)->log->compacted.state.compacted_end = 1;
    (void)name(fixture, 1, 0);
    send_fetch(fixture);
    assert_true(answered(fixture));
    assert_int_equal(told(fixture, 1)->high_watermark, 1);
    assert_int_equal(told(fixture, 1)->replicated_end, 0);
    assert_int_equal(told(fixture, 1)->compacted_end, 1);
    assert_int_equal(told(fixture, 1)->purged_end, 1);
    assert_int_equal(told(fixture, 1)->recopy_epoch, 1);
    (void)name(fixture, 1, 1);
    send_fetch(fixture);
    world_sleep(&fixture->box.world, REPLICAS_SETTLE_NS + 2 * NS_PER_SECOND);
    assert_true(answered(fixture)); /* its wait has expired */
    send_fetch(fixture);
    assert_true(answered(fixture));
    assert_int_equal(told(fixture, 1)->replicated_end, 1);
}

static void a_newer_fetch_ends_the_one_that_waits(void **state)
{
    struct fixture *fixture = *state;

    (void)name(fixture, 1, 0);
    send_fetch(fixture);
    assert_false(answered(fixture));
    /* How far it is committed is news to a new session. */
    world_sleep(&fixture->box.world, 100 * NS_PER_MS);
    assert_true(answered(fixture));
    assert_int_equal(told(fixture, 1)->high_watermark, 0);
    send_fetch(fixture);
    assert_false(answered(fixture));
    world_sleep(&fixture->box.world, 500 * NS_PER_MS);
    assert_true(answered(fixture)); /* its time was up */
    assert_int_equal(fixture->answer.responses_count, 0);
    send_fetch(fixture);
    send_fetch(fixture);
    assert_false(answered(fixture));
    send_fetch(fixture);
    assert_true(answered(fixture));
    assert_int_equal(fixture->answer.responses_count, 0);
    assert_false(answered(fixture));
    store(fixture, 1);
    assert_true(answered(fixture));
    assert_int_not_equal(records_of(fixture, 1), 0);
}

static void a_moved_high_watermark_is_told_a_little_later(void **state)
{
    struct fixture *fixture = *state;

    store(fixture, 1);
    (void)name(fixture, 1, 0);
    send_fetch(fixture);
    assert_true(answered(fixture));
    (void)name(fixture, 1, 1);
    send_fetch(fixture);
    assert_false(answered(fixture));
    world_sleep(&fixture->box.world, 100 * NS_PER_MS);
    assert_true(answered(fixture));
    assert_int_equal(told(fixture, 1)->high_watermark, 1);
    assert_int_equal(records_of(fixture, 1), 0);
    /* That was no answer: records come without its being named. */
    send_fetch(fixture);
    store(fixture, 1);
    assert_true(answered(fixture));
    assert_int_not_equal(records_of(fixture, 1), 0);
}

static void what_a_throttled_replica_gets_is_paid_for_first(void **state)
{
    struct fixture *fixture = *state;
    size_t tenths = 0;

    maker_add_config(&fixture->box.maker, CONFIG_TOPIC, "events", "leader.replication.throttled.replicas", "1:1");
    box_apply(&fixture->box);
    throttle_set(&fixture->box.service.send_throttle, 100);
    lead(fixture, 1, 1, 1);
    store(fixture, 1);
    (void)name(fixture, 1, 0);
    send_fetch(fixture);
    assert_true(answered(fixture));
    assert_int_not_equal(records_of(fixture, 1), 0);
    store(fixture, 1);
    (void)name(fixture, 1, 1);
    send_fetch(fixture);
    for (; !answered(fixture) || records_of(fixture, 1) == 0; tenths++) {
        assert_true(tenths < 100);
        world_sleep(&fixture->box.world, 100 * NS_PER_MS);
        send_fetch(fixture);
    }
    assert_in_range(tenths, 5, 15);
    assert_false(told(fixture, 1)->joining);
    /* Who is in sync does not wait. */
    lead(fixture, 1, 1, 2);
    store(fixture, 1);
    (void)name(fixture, 1, 2);
    send_fetch(fixture);
    while (answered(fixture) && records_of(fixture, 1) == 0) {
    }
    assert_int_not_equal(records_of(fixture, 1), 0);
}

static void a_follower_learns_that_commits_wait_for_it(void **state)
{
    struct fixture *fixture = *state;

    lead(fixture, 1, 1, 1);
    for (int64_t lap = 0; lap < 2; lap++) {
        store(fixture, 1);
        world_sleep(&fixture->box.world, 300 * NS_PER_MS);
        (void)name(fixture, 1, lap);
        send_fetch(fixture);
        assert_true(answered(fixture));
        assert_int_equal(told(fixture, 1)->joining, lap > 0);
    }
}

static void epochs_are_checked_before_offsets(void **state)
{
    struct fixture *fixture = *state;

    store(fixture, 0);
    lead(fixture, 0, 3, 2);
    name(fixture, 0, 100)->current_leader_epoch = 1;
    send_fetch(fixture);
    assert_true(answered(fixture));
    assert_int_equal(told(fixture, 0)->error_code, ERROR_FENCED_LEADER_EPOCH);
    /* Its log has more of epoch 1 than ours. */
    name(fixture, 0, 5)->current_leader_epoch = 3;
    send_fetch(fixture);
    assert_true(answered(fixture));
    assert_int_equal(told(fixture, 0)->error_code, ERROR_NONE);
    assert_int_equal(told(fixture, 0)->diverging_epoch.epoch, 1);
    assert_int_equal(told(fixture, 0)->diverging_epoch.end_offset, 1);
    assert_int_equal(events(fixture, 0)->high_watermark, 0);
    name(fixture, 0, 5)->current_leader_epoch = 3;
    fixture->rows[0].last_fetched_epoch = -1;
    send_fetch(fixture);
    assert_true(answered(fixture));
    assert_int_equal(told(fixture, 0)->error_code, ERROR_OFFSET_OUT_OF_RANGE);
    assert_int_equal(told(fixture, 0)->log_start_offset, 0);
}

/* Offsets 0 and 1 have epoch 1, offsets 2 and 3 have epoch 3, and the follower ends in epoch 4. */
static void a_divergence_says_whether_damage_borders_on_its_epoch(void **state)
{
    struct fixture *fixture = *state;
    struct partition_log *log = events(fixture, 0)->log;

    for (int32_t epoch = 3; epoch <= 5; epoch += 2) {
        store(fixture, 0);
        store(fixture, 0);
        lead(fixture, 0, epoch, 2);
    }
    log->integrity.met_damage = true;
    for (int64_t offset = 0; offset < 4; offset++) {
        segment_damage_add(&log->segments[0]->damage,
                           (struct damaged_range){.from = offset, .to = offset + 1, .end_position = 1});
        name(fixture, 0, 4)->current_leader_epoch = 5;
        fixture->rows[0].last_fetched_epoch = 4;
        send_fetch(fixture);
        assert_true(answered(fixture));
        assert_int_equal(told(fixture, 0)->diverging_epoch.epoch, 3);
        assert_int_equal(told(fixture, 0)->source_verdict == SOURCE_DAMAGED, offset == 1 || offset == 3);
        segment_damage_clear(&log->segments[0]->damage);
    }
}

static void a_follower_that_knows_of_a_newer_epoch_waits_for_ours(void **state)
{
    struct fixture *fixture = *state;

    store(fixture, 0);
    name(fixture, 0, 0)->current_leader_epoch = 2;
    send_fetch(fixture);
    assert_false(answered(fixture));
    lead(fixture, 0, 2, 2);
    assert_true(answered(fixture));
    assert_int_not_equal(records_of(fixture, 0), 0);
}

/* The leader epoch stays the same, and nothing is produced after the reassignment. */
static void a_new_replica_that_fetches_before_the_leader_knows_it_is_served(void **state)
{
    static const int32_t BEFORE[] = {1, 3};
    static const int32_t AFTER[] = {1, 3, 2};
    struct fixture *fixture = *state;
    struct partition *partition = events(fixture, 0);
    struct partition_role role = partition->role;

    role.replicas = role.isr = BEFORE;
    role.partition_epoch++;
    partition_set_role(partition, &role);
    (void)name(fixture, 0, 0);
    send_fetch(fixture);
    role.replicas = AFTER;
    role.replica_count = 3;
    role.adding_count = 1;
    role.partition_epoch++;
    partition_set_role(partition, &role);
    world_run(&fixture->box.world);
    assert_int_equal(partition->followers->list[1].id, 2);
    assert_int_equal(partition->followers->list[1].durable_end, 0);
}

static void a_follower_that_repeats_its_offset_is_sent_the_high_watermark_again(void **state)
{
    struct fixture *fixture = *state;

    store(fixture, 1);
    for (int i = 0; i < 2; i++) {
        (void)name(fixture, 1, 1);
        send_fetch(fixture);
        world_sleep(&fixture->box.world, 100 * NS_PER_MS);
        assert_true(answered(fixture));
        assert_int_equal(told(fixture, 1)->high_watermark, 1);
    }
}

/* The controllers were restored from a backup, so the log has a higher leader epoch than the metadata. */
static void a_follower_that_repeats_its_offset_is_sent_the_epoch_of_a_later_batch(void **state)
{
    struct fixture *fixture = *state;

    lead(fixture, 1, 7, 2);
    store(fixture, 1);
    events(fixture, 1)->role.leader_epoch = 0;
    lead(fixture, 1, 1, 2);
    for (int i = 0; i < 2; i++) {
        name(fixture, 1, 0)->last_fetched_epoch = -1;
        send_fetch(fixture);
        assert_true(answered(fixture));
        assert_int_equal(told(fixture, 1)->first_batch_epoch, i == 0 ? 0 : 7);
    }
}

/* Each loop has more of them than fit into one report. */
static void the_high_watermarks_of_many_idle_partitions_all_arrive(void **state)
{
    enum { MANY = 1200 };
    struct fixture *fixture = *state;
    const struct partition_role role = {.leader = true, .leader_id = 1, .leader_epoch = 1, .partition_epoch = 1,
                                        .replica_count = 2, .isr_count = 2, .replicas = REPLICAS, .isr = REPLICAS};
    int32_t received = 0;

    maker_add_topic(&fixture->box.maker, "many", 2, MANY, 1);
    box_apply(&fixture->box);
    fixture->topic = 2;
    send_fetch(fixture);
    world_sleep(&fixture->box.world, 500 * NS_PER_MS);
    assert_true(answered(fixture)); /* with the session id */
    for (int32_t i = 0; i < MANY; i++) {
        partition_set_role(box_partition(&fixture->box, 2, i), &role);
        (void)name(fixture, i, 0);
        send_fetch(fixture);
        (void)answered(fixture); /* an earlier fetch, ended without content */
    }
    for (int i = 0; i < 20; i++) {
        world_sleep(&fixture->box.world, 100 * NS_PER_MS);
        while (answered(fixture)) {
            for (int32_t k = 0; k < fixture->answer.responses_count; k++) {
                received += fixture->answer.responses[k].partitions_count;
            }
        }
        send_fetch(fixture);
    }
    assert_int_equal(received, MANY);
}

static void consumers_see_what_is_committed(void **state)
{
    struct fixture *fixture = *state;
    struct list_offsets_request_topics_partitions row;
    struct list_offsets_request_topics topic;
    struct list_offsets_request request;
    struct list_offsets_response response;

    store(fixture, 0);
    list_offsets_request_init(&request);
    list_offsets_request_topics_init(&topic);
    list_offsets_request_topics_partitions_init(&row);
    request.topics = &topic;
    request.topics_count = 1;
    topic.name = STRING("events");
    topic.partitions = &row;
    topic.partitions_count = 1;
    row.timestamp = -1;
    box_ask(&fixture->box, fixture->producer, API_LIST_OFFSETS, 7, &request, &fixture->arena, &response);
    assert_int_equal(response.topics[0].partitions[0].offset, 0);
    /* A new leader does not know how much leaders before it have shown. */
    lead(fixture, 0, 2, 2);
    box_ask(&fixture->box, fixture->producer, API_LIST_OFFSETS, 7, &request, &fixture->arena, &response);
    assert_int_equal(response.topics[0].partitions[0].error_code, ERROR_OFFSET_NOT_AVAILABLE);
    box_ask(&fixture->box, fixture->producer, API_LIST_OFFSETS, 4, &request, &fixture->arena, &response);
    assert_int_equal(response.topics[0].partitions[0].error_code, ERROR_LEADER_NOT_AVAILABLE);
    name(fixture, 0, 1)->current_leader_epoch = 2;
    send_fetch(fixture);
    box_ask(&fixture->box, fixture->producer, API_LIST_OFFSETS, 7, &request, &fixture->arena, &response);
    assert_int_equal(response.topics[0].partitions[0].error_code, ERROR_NONE);
    assert_int_equal(response.topics[0].partitions[0].offset, 1);
}

/* The metadata of the loop still say that this node leads. */
static void who_has_led_names_the_next_leader(void **state)
{
    struct fixture *fixture = *state;
    int16_t error;

    follow(fixture, 0, 2);
    produce_batch(fixture, 0, 1, &(struct batch_recipe){.records = 1, .timestamp = 1, .producer_id = 5});
    assert_true(produced(fixture, &error));
    assert_int_equal(error, ERROR_NOT_LEADER_OR_FOLLOWER);
    assert_int_equal(fixture->produced.responses[0].partition_responses[0].current_leader.leader_id, 2);
    assert_int_equal(fixture->produced.responses[0].partition_responses[0].current_leader.leader_epoch, 2);
    assert_int_equal(fixture->produced.node_endpoints_count, 1);
}

/* The loops' own metadata say so of the first partition. */
static void tell_that_another_leads(struct fixture *fixture)
{
    static int32_t both[] = {1, 2};
    struct partition_change_record *record =
        record_list_add(&fixture->box.maker.records, METADATA_PARTITION_CHANGE_RECORD);

    record->topic_id = maker_topic_id(1);
    record->partition_id = 0;
    record->replicas = both;
    record->replicas_count = 2;
    record->isr = both;
    record->isr_count = 2;
    record->directories = (struct uuid[2]){{{0}}};
    record->directories_count = 2;
    record->leader = 2;
    box_tell(&fixture->box);
}

static void who_may_be_about_to_lead_lets_producers_wait(void **state)
{
    struct fixture *fixture = *state;
    int16_t error;

    tell_that_another_leads(fixture);
    follow(fixture, 0, 2);
    world_sleep(&fixture->box.world, 2 * NS_PER_SECOND);
    produce(fixture, 0, 1);
    assert_false(produced(fixture, &error));
    lead(fixture, 0, 3, 2);
    assert_true(produced(fixture, &error));
    assert_int_equal(error, ERROR_NONE);
    follow(fixture, 0, 4);
    world_sleep(&fixture->box.world, 2 * NS_PER_SECOND);
    for (int i = 0; i < 2; i++) {
        produce(fixture, 0, 1);
        assert_false(produced(fixture, &error));
        world_sleep(&fixture->box.world, 60 * NS_PER_MS);
        assert_true(produced(fixture, &error));
        assert_int_equal(error, ERROR_NOT_LEADER_OR_FOLLOWER);
    }
}

/* The next leader hears of the batch as its producer sent it, and says where it stored it. */
static void next_leader_stores(struct fixture *fixture, struct peer *next)
{
    struct produce_response_responses_partition_responses row;
    struct produce_response_responses topic;
    struct produce_response response;
    struct produce_request request;
    struct batch_header header;
    int16_t error;

    produce_request_init(&request);
    assert_true(peer_take(next, &request));
    assert_int_equal(request.topic_data_count, 1);
    assert_true(uuid_equal(request.topic_data[0].topic_id, maker_topic_id(1)));
    assert_int_equal(batch_header_read(bytes_of(request.topic_data[0].partition_data[0].records.data,
                                                request.topic_data[0].partition_data[0].records.size),
                                       &header),
                     STATUS_OK);
    assert_int_equal(header.base_offset, 0);
    produce_response_init(&response);
    produce_response_responses_init(&topic);
    produce_response_responses_partition_responses_init(&row);
    row.base_offset = 7;
    topic.partition_responses = &row;
    topic.partition_responses_count = 1;
    response.responses = &topic;
    response.responses_count = 1;
    peer_answer(next, &response);
    assert_true(produced(fixture, &error));
    assert_int_equal(error, ERROR_NONE);
    assert_int_equal(fixture->produced.responses[0].partition_responses[0].base_offset, 7);
    assert_int_equal(fixture->produced.responses[0].partition_responses[0].current_leader.leader_id, 2);
    assert_int_equal(fixture->produced.node_endpoints_count, 1);
}

static void who_has_led_passes_batches_on(void **state)
{
    struct fixture *fixture = *state;
    struct peer next;
    int16_t error;

    peer_listen(&fixture->box.world);
    store(fixture, 0);
    follow(fixture, 0, 2);
    produce(fixture, 0, 1);
    assert_false(produced(fixture, &error));
    peer_greet(&next, &fixture->box.world, API_PRODUCE, 13);
    next_leader_stores(fixture, &next);
    /* Not those of which each has its place behind the one before. */
    produce_batch(fixture, 0, 1, &(struct batch_recipe){.records = 1, .timestamp = 1, .producer_id = 5});
    assert_true(produced(fixture, &error));
    assert_int_equal(error, ERROR_NOT_LEADER_OR_FOLLOWER);
    /* Nobody knows whether it has arrived. */
    produce(fixture, 0, 1);
    assert_false(produced(fixture, &error));
    stream_end(next.stream);
    world_run(&fixture->box.world);
    assert_true(produced(fixture, &error));
    assert_int_equal(error, ERROR_REQUEST_TIMED_OUT);
    peer_deinit(&next);
}

static void what_the_next_leader_has_is_acknowledged(void **state)
{
    struct fixture *fixture = *state;
    struct partition *partition = events(fixture, 0);
    struct peer next;
    int16_t error;

    peer_listen(&fixture->box.world);
    produce(fixture, 0, -1);
    follow(fixture, 0, 2);
    assert_false(produced(fixture, &error));
    partition_follow(partition, 1);
    world_run(&fixture->box.world);
    assert_true(produced(fixture, &error));
    assert_int_equal(error, ERROR_NONE);
    /* It does not say. */
    lead(fixture, 0, 3, 2);
    produce(fixture, 0, -1);
    follow(fixture, 0, 4);
    assert_false(produced(fixture, &error));
    world_sleep(&fixture->box.world, 60 * NS_PER_MS);
    assert_true(produced(fixture, &error));
    assert_int_equal(error, ERROR_NOT_LEADER_OR_FOLLOWER);
    /* It does not have it: it is given what is cut off here, and what came behind it. */
    lead(fixture, 0, 5, 2);
    produce(fixture, 0, -1);
    follow(fixture, 0, 6);
    produce(fixture, 0, -1);
    assert_false(produced(fixture, &error));
    assert_true(replica_set_cut(partition->set, partition,
                                &(struct replica_cut){.reason = DISCARD_REVERSED, .offset = 1}));
    world_run(&fixture->box.world);
    peer_greet(&next, &fixture->box.world, API_PRODUCE, 13);
    next_leader_stores(fixture, &next);
    next_leader_stores(fixture, &next);
    peer_deinit(&next);
}

static void a_truncated_batch_that_a_follower_was_sent_is_not_relayed(void **state)
{
    struct fixture *fixture = *state;
    struct partition *partition = events(fixture, 0);
    int16_t error;

    peer_listen(&fixture->box.world);
    produce(fixture, 0, -1);
    name(fixture, 0, 0)->last_fetched_epoch = -1;
    send_fetch(fixture);
    assert_true(answered(fixture));
    follow(fixture, 0, 2);
    assert_false(produced(fixture, &error));
    assert_true(replica_set_cut(partition->set, partition,
                                &(struct replica_cut){.reason = DISCARD_REVERSED, .offset = 0}));
    world_run(&fixture->box.world);
    assert_true(produced(fixture, &error));
    assert_int_equal(error, ERROR_NOT_LEADER_OR_FOLLOWER);
}

static void a_produce_may_time_out_while_a_worker_has_the_log(void **state)
{
    struct fixture *fixture = *state;
    struct partition *partition = events(fixture, 0);
    int16_t error;

    produce(fixture, 0, -1);
    assert_false(produced(fixture, &error));
    fixture->box.world.hold_jobs = true;
    assert_true(replica_set_cut(partition->set, partition, &(struct replica_cut){.reason = DISCARD_NOTHING}));
    world_sleep(&fixture->box.world, 6 * NS_PER_SECOND);
    assert_true(produced(fixture, &error));
    assert_int_equal(error, ERROR_REQUEST_TIMED_OUT);
    fixture->box.world.hold_jobs = false;
    world_run(&fixture->box.world);
}

/* The first was sent to the last leader, and comes once more. */
static void a_new_leader_waits_for_the_batch_before(void **state)
{
    struct fixture *fixture = *state;
    struct batch_recipe recipe = {.records = 1, .timestamp = 1, .producer_id = 5};
    int16_t error;

    follow(fixture, 0, 2);
    lead(fixture, 0, 3, 2);
    produce_batch(fixture, 0, 1, &recipe);
    assert_true(produced(fixture, &error));
    recipe.sequence = 2;
    produce_batch(fixture, 0, 1, &recipe);
    assert_false(produced(fixture, &error));
    recipe.sequence = 1;
    produce_batch(fixture, 0, 1, &recipe);
    world_sleep(&fixture->box.world, 5 * NS_PER_MS);
    for (int i = 0; i < 2; i++) {
        assert_true(produced(fixture, &error));
        assert_int_equal(error, ERROR_NONE);
    }
    recipe.sequence = 7;
    produce_batch(fixture, 0, 1, &recipe);
    assert_false(produced(fixture, &error));
    world_sleep(&fixture->box.world, 30 * NS_PER_MS);
    assert_true(produced(fixture, &error));
    assert_int_equal(error, ERROR_LEADER_NOT_AVAILABLE); /* the former leader may have refused the missing batch */
}

static void too_few_in_sync_refuse_acks_all(void **state)
{
    struct fixture *fixture = *state;
    int16_t error;

    events(fixture, 0)->topic->config.min_insync_replicas = 2;
    lead(fixture, 0, 1, 1);
    produce(fixture, 0, -1);
    assert_true(produced(fixture, &error));
    assert_int_equal(error, ERROR_NOT_ENOUGH_REPLICAS);
    store(fixture, 0);
    assert_int_equal(events(fixture, 0)->high_watermark, 0);
    /* They were enough when it came. */
    lead(fixture, 0, 1, 2);
    produce(fixture, 0, -1);
    lead(fixture, 0, 1, 1);
    assert_false(produced(fixture, &error));
    world_sleep(&fixture->box.world, 5 * NS_PER_SECOND);
    assert_true(produced(fixture, &error));
    assert_int_equal(error, ERROR_NOT_ENOUGH_REPLICAS_AFTER_APPEND);
}

/* The controllers have raised min.insync.replicas to 2, and the leader still has 1. */
static void a_leader_commits_nothing_while_another_replica_is_eligible(void **state)
{
    struct fixture *fixture = *state;
    struct partition *partition = events(fixture, 0);
    int16_t error;

    produce(fixture, 0, -1);
    partition_isr_committed(partition, 1, partition->role.partition_epoch + 1, &(struct isr_member){.id = 1}, 1, true);
    world_run(&fixture->box.world);
    assert_int_equal(partition->high_watermark, 0);
    assert_false(produced(fixture, &error));
    assert_true(partition_lacks_replicas(partition));
    lead(fixture, 0, 1, 1); /* the minimum is 1 again, and nobody is eligible */
    assert_true(produced(fixture, &error));
    assert_int_equal(error, ERROR_NONE);
}

/* What was on its way behind a refused batch is not taken for the producer's first. */
static void who_was_refused_for_want_of_replicas_begins_with_that_batch(void **state)
{
    struct fixture *fixture = *state;
    struct batch_recipe recipe = {.records = 1, .timestamp = 1, .producer_id = 7, .sequence = 3};
    int16_t error;

    store(fixture, 0);
    events(fixture, 0)->topic->config.min_insync_replicas = 2;
    lead(fixture, 0, 1, 1);
    produce_batch(fixture, 0, -1, &recipe);
    assert_true(produced(fixture, &error));
    assert_int_equal(error, ERROR_NOT_ENOUGH_REPLICAS);
    lead(fixture, 0, 1, 2);
    recipe.sequence = 4;
    produce_batch(fixture, 0, 1, &recipe);
    assert_true(produced(fixture, &error));
    assert_int_equal(error, ERROR_NOT_ENOUGH_REPLICAS);
    recipe.sequence = 3;
    produce_batch(fixture, 0, 1, &recipe);
    assert_true(produced(fixture, &error));
    assert_int_equal(error, ERROR_NONE);
}

static void sessions_are_of_one_connection_and_one_life(void **state)
{
    struct fixture *fixture = *state;
    const int64_t epoch = fixture->broker_epoch;

    fixture->session_epoch = 1;
    send_fetch(fixture);
    assert_true(answered(fixture));
    assert_int_equal(fixture->answer.error_code, ERROR_FETCH_SESSION_ID_NOT_FOUND);
    fixture->session_epoch = 0;
    fixture->broker_epoch = epoch - 1;
    send_fetch(fixture);
    assert_true(answered(fixture));
    assert_int_equal(fixture->answer.error_code, ERROR_STALE_BROKER_EPOCH);
    fixture->session_epoch = 0;
    fixture->broker_epoch = epoch;
    store(fixture, 0);
    (void)name(fixture, 0, 0);
    send_fetch(fixture);
    assert_true(answered(fixture));
    assert_int_equal(fixture->answer.error_code, ERROR_NONE);
    fixture->session_epoch = 7;
    send_fetch(fixture);
    assert_true(answered(fixture));
    assert_int_equal(fixture->answer.error_code, ERROR_INVALID_FETCH_SESSION_EPOCH);
    /* The node has heard that it is registered anew: it has to name all again. */
    fixture->session_epoch = 1;
    fixture->broker_epoch = epoch + 1;
    send_fetch(fixture);
    assert_true(answered(fixture));
    assert_int_equal(fixture->answer.error_code, ERROR_FETCH_SESSION_ID_NOT_FOUND);
    fixture->broker_epoch = epoch;
    /* Its connection goes while it waits. */
    fixture->session_epoch = 1;
    send_fetch(fixture);
    stream_end(fixture->follower);
    world_run(&fixture->box.world);
    for (int32_t i = 0; i < PARTITIONS; i++) {
        assert_true(list_empty(&events(fixture, i)->waits.readers));
    }
}

/* The leader stood still: what the follower sent on a connection that it has given up arrives behind the next one's. */
static void a_late_request_of_an_older_connection_takes_nothing_back(void **state)
{
    struct fixture *fixture = *state;
    struct fake_stream *newer = fixture->follower;
    const struct follower *follower = &events(fixture, 0)->followers->list[0];

    store(fixture, 0);
    (void)name(fixture, 0, 1);
    send_fetch(fixture);
    assert_int_equal(follower->durable_end, 1);
    fixture->follower = box_connect(&fixture->box, 0);
    fixture->session_id = 0;
    fixture->session_epoch = 0;
    (void)name(fixture, 0, 0);
    send_fetch(fixture);
    assert_int_equal(follower->durable_end, 0);
    stream_end(fixture->follower);
    world_run(&fixture->box.world);
    fixture->follower = newer;
    assert_int_equal(follower->durable_end, 1);
    assert_non_null(follower->source);
    stream_end(newer);
    world_run(&fixture->box.world);
    assert_null(follower->source);
}

/* Three sessions wait for leader epoch 2. The follower has abandoned the first two, and only the second gets closed. */
static void the_position_that_arrived_last_counts(void **state)
{
    struct fixture *fixture = *state;
    struct fake_stream *streams[3];

    store(fixture, 0);
    store(fixture, 0);
    for (int64_t i = 0; i < 3; i++) {
        streams[i] = fixture->follower = box_connect(&fixture->box, 0);
        fixture->session_epoch = 0;
        name(fixture, 0, i)->current_leader_epoch = 2;
        send_fetch(fixture);
    }
    lead(fixture, 0, 2, 2);
    assert_int_equal(events(fixture, 0)->followers->list[0].durable_end, 2);
    stream_end(streams[1]);
    world_run(&fixture->box.world);
    assert_int_equal(events(fixture, 0)->followers->list[0].durable_end, 2);
}

static void a_partition_that_is_forgotten_and_named_at_once_is_served(void **state)
{
    struct fixture *fixture = *state;

    store(fixture, 0);
    fixture->forgets = true;
    (void)name(fixture, 0, 0);
    send_fetch(fixture);
    assert_true(answered(fixture));
    assert_true(records_of(fixture, 0) > 0);
}

static void steady_records_carry_the_high_watermark(void **state)
{
    struct fixture *fixture = *state;

    for (int64_t offset = 0; offset < 10; offset++) {
        store(fixture, 0);
        if (offset == 0) {
            (void)name(fixture, 0, 0);
            send_fetch(fixture);
        }
        assert_true(answered(fixture));
        assert_int_equal(told(fixture, 0)->high_watermark, offset);
        (void)name(fixture, 0, offset + 1);
        send_fetch(fixture);
        world_sleep(&fixture->box.world, 60 * NS_PER_MS);
        assert_false(answered(fixture));
    }
    world_sleep(&fixture->box.world, 41 * NS_PER_MS);
    assert_true(answered(fixture));
    assert_int_equal(told(fixture, 0)->high_watermark, 10);
}

/* Returns the loop that has the connection after its first fetch. */
static size_t loop_after_fetch(struct fixture *fixture)
{
    struct world *world = &fixture->box.world;

    world->releases = true;
    world->adopted = fixture->follower;
    send_fetch(fixture);
    fixture->follower = world->adopted;
    return (size_t)(fixture->follower->loop - world->loops);
}

static void a_connection_moves_to_the_loop_of_its_partitions(void **state)
{
    struct fixture *fixture = *state;
    const int32_t index = shard_of(&fixture->box.shards[0], maker_topic_id(1), 0) == 1 ? 0 : 1;

    store(fixture, index);
    (void)name(fixture, index, 0);
    assert_int_equal(loop_after_fetch(fixture), 1);
    assert_true(answered(fixture));
    assert_int_not_equal(records_of(fixture, index), 0);
    (void)name(fixture, index, 1);
    send_fetch(fixture);
    assert_int_equal(events(fixture, index)->high_watermark, 1);
}

static void a_forgotten_partition_chooses_the_loop_too(void **state)
{
    struct fixture *fixture = *state;

    while (shard_of(&fixture->box.shards[0], maker_topic_id(fixture->topic), 0) != 1) {
        fixture->topic++;
    }
    fixture->forgets = true;
    assert_int_equal(loop_after_fetch(fixture), 1);
}

static void a_connection_for_several_loops_stays(void **state)
{
    for (int32_t i = 0; i < PARTITIONS; i++) {
        (void)name(*state, i, 0);
    }
    assert_int_equal(loop_after_fetch(*state), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(what_the_follower_has_kept_is_committed, setup, teardown),
        cmocka_unit_test_setup_teardown(a_fetch_waits_for_news_of_any_partition, setup, teardown),
        cmocka_unit_test_setup_teardown(a_follower_learns_how_far_all_replicas_are_and_what_is_purged, setup, teardown),
        cmocka_unit_test_setup_teardown(a_newer_fetch_ends_the_one_that_waits, setup, teardown),
        cmocka_unit_test_setup_teardown(a_moved_high_watermark_is_told_a_little_later, setup, teardown),
        cmocka_unit_test_setup_teardown(what_a_throttled_replica_gets_is_paid_for_first, setup, teardown),
        cmocka_unit_test_setup_teardown(a_follower_learns_that_commits_wait_for_it, setup, teardown),
        cmocka_unit_test_setup_teardown(epochs_are_checked_before_offsets, setup, teardown),
        cmocka_unit_test_setup_teardown(a_divergence_says_whether_damage_borders_on_its_epoch, setup, teardown),
        cmocka_unit_test_setup_teardown(a_follower_that_knows_of_a_newer_epoch_waits_for_ours, setup, teardown),
        cmocka_unit_test_setup_teardown(a_new_replica_that_fetches_before_the_leader_knows_it_is_served, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(a_follower_that_repeats_its_offset_is_sent_the_high_watermark_again, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(a_follower_that_repeats_its_offset_is_sent_the_epoch_of_a_later_batch, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(the_high_watermarks_of_many_idle_partitions_all_arrive, setup, teardown),
        cmocka_unit_test_setup_teardown(consumers_see_what_is_committed, setup, teardown),
        cmocka_unit_test_setup_teardown(who_has_led_names_the_next_leader, setup, teardown),
        cmocka_unit_test_setup_teardown(who_may_be_about_to_lead_lets_producers_wait, setup, teardown),
        cmocka_unit_test_setup_teardown(who_has_led_passes_batches_on, setup, teardown),
        cmocka_unit_test_setup_teardown(what_the_next_leader_has_is_acknowledged, setup, teardown),
        cmocka_unit_test_setup_teardown(a_produce_may_time_out_while_a_worker_has_the_log, setup, teardown),
        cmocka_unit_test_setup_teardown(a_truncated_batch_that_a_follower_was_sent_is_not_relayed, setup, teardown),
        cmocka_unit_test_setup_teardown(a_new_leader_waits_for_the_batch_before, setup, teardown),
        cmocka_unit_test_setup_teardown(too_few_in_sync_refuse_acks_all, setup, teardown),
        cmocka_unit_test_setup_teardown(a_leader_commits_nothing_while_another_replica_is_eligible, setup, teardown),
        cmocka_unit_test_setup_teardown(who_was_refused_for_want_of_replicas_begins_with_that_batch, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(sessions_are_of_one_connection_and_one_life, setup, teardown),
        cmocka_unit_test_setup_teardown(a_late_request_of_an_older_connection_takes_nothing_back, setup, teardown),
        cmocka_unit_test_setup_teardown(the_position_that_arrived_last_counts, setup, teardown),
        cmocka_unit_test_setup_teardown(a_partition_that_is_forgotten_and_named_at_once_is_served, setup, teardown),
        cmocka_unit_test_setup_teardown(steady_records_carry_the_high_watermark, setup, teardown),
        cmocka_unit_test_setup_teardown(a_connection_moves_to_the_loop_of_its_partitions, setup, teardown),
        cmocka_unit_test_setup_teardown(a_forgotten_partition_chooses_the_loop_too, setup, teardown),
        cmocka_unit_test_setup_teardown(a_connection_for_several_loops_stays, setup, teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
