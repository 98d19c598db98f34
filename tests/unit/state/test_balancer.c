/* The parts of controller/balancer that need no loop: the roster, the survey and the start of moves, with the default
 * settings. With BALANCE_SCALE=full in the environment, the last test has 300 nodes and 200,000 partitions. */
#include "tests/unit/state/fixture.h"

#include "common/base/ids.h"
#include "common/base/memory.h"
#include "common/env/env.h"
#include "common/metadata/move_marks.h"
#include "controller/balancer/balancer_private.h"
#include "controller/state/partitions/partition_table.h"
#include "controller/state/topics/placement.h"
#include "wire/alter_partition_reassignments.h"

#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#define NODES 6
#define MINUTE (60 * NS_PER_SECOND)

static struct balancer_settings settings_of(const struct fixture *fixture)
{
    return balancer_settings_read(fixture->image, fixture->config);
}

static void set(struct fixture *fixture, const char *key, const char *value)
{
    decision_set_config(decide(fixture), CONFIG_BROKER, STRING(""), string_of(key), string_of(value));
    commit(fixture);
}

static int64_t hear(struct fixture *fixture, struct roster *roster, struct broker_heartbeat_request request)
{
    const struct balancer_settings settings = settings_of(fixture);
    struct broker_heartbeat_request_directories unmeasured = {
        .id = image_broker(fixture->image, request.broker_id)->log_dirs[0]};

    if (request.load_sample > 0 && request.directories_count == 0) {
        request.directories = &unmeasured;
        request.directories_count = 1;
    }
    return roster_hear(roster, fixture->image, &settings, &request, fixture->now_ns);
}

/* Time passes, in which the nodes that are not fenced send heartbeats. */
static struct roster_verdict pass(struct fixture *fixture, struct roster *roster, uint64_t time_ns)
{
    const struct balancer_settings settings = settings_of(fixture);

    fixture->now_ns += time_ns;
    for (int32_t id = 1; id <= NODES; id++) {
        if (!image_broker(fixture->image, id)->fenced) {
            (void)hear(fixture, roster, (struct broker_heartbeat_request){.broker_id = id, .load_sample = 1});
        }
    }
    return roster_assess(roster, fixture->image, fixture->config, &settings, fixture->now_ns);
}

static void prepare(struct fixture *fixture, struct roster *roster)
{
    start_nodes(fixture, NODES);
    must_create_replicated(fixture, "a", 12, 3);
    *roster = (struct roster){.started_ns = fixture->now_ns};
    assert_int_equal(pass(fixture, roster, MINUTE).hold, HOLD_STARTING);
    assert_int_equal(pass(fixture, roster, 5 * MINUTE).hold, HOLD_NONE);
}

static void bring_back(struct fixture *fixture, struct roster *roster, int32_t id)
{
    (void)hear(fixture, roster, (struct broker_heartbeat_request){.broker_id = id, .load_sample = 1});
    assert_false(heartbeat(fixture, id, false, false).is_fenced);
}

static void a_node_is_dead_after_fifteen_minutes_unless_in_maintenance(void **state)
{
    struct fixture *fixture = *state;
    struct roster roster;

    prepare(fixture, &roster);
    (void)heartbeat(fixture, 1, true, false);
    assert_int_equal(pass(fixture, &roster, MINUTE).hold, HOLD_RESTART);
    assert_int_equal(pass(fixture, &roster, 14 * MINUTE - 1).hold, HOLD_NODE_DOWN);
    assert_int_equal(pass(fixture, &roster, 1).dead, 1);
    assert_int_equal(pass(fixture, &roster, 0).hold, HOLD_NONE);
    set(fixture, "balance.maintenance.nodes", "11,1");
    assert_int_equal(pass(fixture, &roster, 0).dead, 0);
    roster_deinit(&roster);
}

static void restarts_hold_up_healing_for_an_hour_at_most(void **state)
{
    struct fixture *fixture = *state;
    struct roster roster;

    prepare(fixture, &roster);
    (void)heartbeat(fixture, 1, true, false);
    for (int minute = 1; minute <= 60; minute++) {
        (void)heartbeat(fixture, 2, true, false);
        bring_back(fixture, &roster, 2);
        assert_int_equal(pass(fixture, &roster, MINUTE).hold, minute < 60 ? HOLD_RESTART : HOLD_NODE_DOWN);
    }
    roster_deinit(&roster);
}

static void the_clock_starts_again_after_a_mass_failure(void **state)
{
    struct fixture *fixture = *state;
    struct roster roster;

    prepare(fixture, &roster);
    for (int32_t id = 1; id <= 3; id++) {
        (void)heartbeat(fixture, id, true, false);
    }
    assert_int_equal(pass(fixture, &roster, 600 * MINUTE).hold, HOLD_MANY_DOWN);
    bring_back(fixture, &roster, 3);
    assert_int_equal(pass(fixture, &roster, 14 * MINUTE).dead, 0);
    assert_int_equal(pass(fixture, &roster, MINUTE).dead, 2);
    roster_deinit(&roster);
}

/* Like start_nodes, for any number. Nodes 1 and 2 form a rack. */
static void add_nodes(struct fixture *fixture, int32_t count)
{
    struct register_broker_record_features feature = {STRING(FEATURE_METADATA_VERSION), 7, METADATA_VERSION_MAX};

    feature_table_bootstrap(decide(fixture));
    commit(fixture);
    for (int32_t id = 1; id <= count; id++) {
        struct register_broker_record *record =
            record_list_add(decide(fixture)->records, METADATA_REGISTER_BROKER_RECORD);

        record->broker_id = id;
        record->broker_epoch = image_offset(fixture->image) + 1;
        record->rack = id <= 2 ? STRING("a") : STRING_NULL;
        record->fenced = false;
        record->features_count = 1;
        record->features = &feature;
        commit(fixture);
    }
}

static void a_whole_rack_is_not_replaced(void **state)
{
    struct fixture *fixture = *state;
    struct roster roster = {.count = 0};

    add_nodes(fixture, NODES);
    must_create(fixture, "a", 12);
    (void)heartbeat(fixture, 1, true, false);
    assert_int_equal(pass(fixture, &roster, MINUTE).hold, HOLD_RESTART);
    (void)heartbeat(fixture, 2, true, false);
    assert_int_equal(pass(fixture, &roster, 600 * MINUTE).hold, HOLD_RACK_DOWN);
    roster_deinit(&roster);
}

/* Moves the last replica of partition 0 of "a" as the balancer does. */
static struct partition_move start_move(struct fixture *fixture)
{
    const struct partition_image before = partition_of(fixture, "a", 0);
    struct partition_move move = {.topic_id = topic_image_id(image_topic_by_name(fixture->image, STRING("a"))),
                                  .count = 3,
                                  .replicas = {before.replicas[0], before.replicas[1], 1},
                                  .reason = STRING("load")};

    while (move.replicas[2] == before.replicas[0] || move.replicas[2] == before.replicas[1] ||
           move.replicas[2] == before.replicas[2]) {
        move.replicas[2]++;
    }
    partition_table_move(decide(fixture), &move, 1);
    commit(fixture);
    assert_true(move.started && string_is(move_mark(fixture->image, move.topic_id, 0), "load"));
    return move;
}

static int32_t copies_to(struct fixture *fixture, struct balancer *balancer, int32_t id)
{
    balancer_decide_moves(balancer, decide(fixture));
    commit(fixture);
    return roster_find(&balancer->term.roster, id)->copies_in;
}

static void a_copy_into_a_failed_directory_takes_no_slot(void **state)
{
    struct fixture *fixture = *state;
    struct balancer balancer = {.settings = settings_of(fixture)};
    struct uuid other_disk = uuid_of(201);

    prepare(fixture, &balancer.term.roster);
    const int32_t target = start_move(fixture).replicas[2];

    assert_int_equal(copies_to(fixture, &balancer, target), 1);
    struct broker_registration_change_record *change =
        record_list_add(decide(fixture)->records, METADATA_BROKER_REGISTRATION_CHANGE_RECORD);

    change->broker_id = target;
    change->broker_epoch = image_broker(fixture->image, target)->epoch;
    change->log_dirs_count = 1;
    change->log_dirs = &other_disk;
    commit(fixture);
    assert_int_equal(copies_to(fixture, &balancer, target), 0);
    assert_int_equal(roster_find(&balancer.term.roster, partition_of(fixture, "a", 0).leader)->copies_out, 0);
    buffer_deinit(&balancer.written);
    roster_deinit(&balancer.term.roster);
}

static void the_rate_follows_produce_latency_and_stays_above_the_inflow(void **state)
{
    struct fixture *fixture = *state;
    const int64_t full = settings_of(fixture).move_rate;
    struct roster roster;

    prepare(fixture, &roster);
    struct broker_heartbeat_request leader = {
        .broker_id = partition_of(fixture, "a", 0).leader, .load_sample = 2, .produce_p99_us = 2000};

    (void)hear(fixture, &roster, leader);
    const struct partition_move move = start_move(fixture);
    struct broker_heartbeat_request_partition_loads load = {.topic_id = move.topic_id, .bytes_in = 1000};
    struct broker_heartbeat_request target = {
        .broker_id = move.replicas[2], .load_sample = 1, .moving_count = 1, .moving = &load};
    static const struct {
        int32_t p99_us;
        int halvings;
    } samples[] = {{2000, 1}, {4000, 0}, {2000, 0}, {5000, 1}, {9000, 2}, {9000, 3}, {9000, 4}, {9000, 4}, {0, 3}};

    leader.moving_count = 1;
    leader.moving = &load;
    for (size_t i = 0; i < ARRAY_COUNT(samples); i++) {
        leader.load_sample++;
        leader.produce_p99_us = samples[i].p99_us;
        (void)hear(fixture, &roster, leader);
        target.load_sample++;
        assert_int_equal(hear(fixture, &roster, target), (full >> samples[i].halvings) + 1250);
    }
    roster_deinit(&roster);
}

/* Node `dead` is dead, and node 7 is new. The result has no steps, only their number. */
static struct survey_plan survey_with(struct fixture *fixture, struct map *history, int32_t dead, uint64_t later_ns)
{
    struct survey_node nodes[NODES + 1];
    struct survey survey = {.history = history,
                            .image = fixture->image,
                            .config = fixture->config,
                            .settings = settings_of(fixture),
                            .now_ns = fixture->now_ns += later_ns,
                            .goals = BALANCE_ALL_GOALS,
                            .nodes = nodes,
                            .node_count = ARRAY_COUNT(nodes)};

    for (int32_t id = 1; id <= NODES + 1; id++) {
        nodes[id - 1] = (struct survey_node){.id = id, .usable = id != dead, .dead = id == dead};
    }
    survey_run(&survey);
    memory_free(survey.plan.steps);
    return survey.plan;
}

static void operators_reassignments_and_excluded_topics_are_left_alone(void **state)
{
    struct fixture *fixture = *state;
    char key[MOVE_MARK_KEY_SIZE];
    struct map history;

    map_init(&history);
    start_nodes(fixture, NODES);
    must_create_replicated(fixture, "a", 12, 3);
    assert_true(survey_with(fixture, &history, -1, MINUTE).count > 0);
    set(fixture, "balance.excluded.topics", "ab,a");
    assert_int_equal(survey_with(fixture, &history, -1, MINUTE).count, 0);
    assert_int_equal(survey_with(fixture, &history, 1, MINUTE).count, 6); /* they are healed all the same */
    set(fixture, "balance.excluded.topics", "ab");

    /* Without its mark, a reassignment is an operator's. */
    const struct partition_move move = start_move(fixture);

    decision_set_config(decide(fixture), CONFIG_BROKER, MOVE_MARK_RESOURCE,
                        move_mark_key((struct topic_partition){move.topic_id, 0}, key), STRING_NULL);
    commit(fixture);
    assert_int_equal(survey_with(fixture, &history, -1, MINUTE).manual, 1);
    assert_int_equal(survey_with(fixture, &history, -1, MINUTE).cooling, 1);
    assert_int_equal(survey_with(fixture, &history, -1, 600 * MINUTE).count, 0);
    assert_int_equal(survey_with(fixture, &history, move.replicas[1], MINUTE).outcome.unhealed[BALANCE_UNTOUCHABLE], 1);
    survey_forget(&history);
}

static void the_reported_load_follows_the_actual_leader(void **state)
{
    struct fixture *fixture = *state;
    struct survey_node nodes[] = {{.id = 1}, {.id = 2}, {.id = 3}};
    struct map history;

    map_init(&history);
    start_nodes(fixture, 3);
    must_create_replicated(fixture, "a", 1, 3);
    const struct uuid topic_id = topic_image_id(image_topic_by_name(fixture->image, STRING("a")));
    const int32_t preferred = partition_of(fixture, "a", 0).replicas[0];
    const int32_t leader = partition_of(fixture, "a", 0).replicas[1];

    assert_int_equal(survey_with(fixture, &history, -1, MINUTE).displaced, 0);
    struct partition_change_record *change =
        record_list_add(decide(fixture)->records, METADATA_PARTITION_CHANGE_RECORD);

    change->topic_id = topic_id;
    change->partition_id = 0;
    change->leader = leader;
    commit(fixture);
    const struct survey_sample sample = {{topic_id, 0}, .bytes_in = 100, .bytes_out = 50, .at_ns = fixture->now_ns};
    struct survey survey = {.history = &history,
                            .image = fixture->image,
                            .config = fixture->config,
                            .settings = settings_of(fixture),
                            .now_ns = fixture->now_ns,
                            .nodes = nodes,
                            .node_count = ARRAY_COUNT(nodes)};

    buffer_append(&survey.samples, &sample, sizeof(sample));
    survey_run(&survey);
    assert_int_equal((int)nodes[leader - 1].load, 350);
    assert_int_equal((int)nodes[preferred - 1].load, 100);
    assert_int_equal(survey.plan.displaced, 1);

    /* No election helps while the preferred leader is out of sync. */
    (void)heartbeat(fixture, preferred, true, false);
    assert_int_equal(survey_with(fixture, &history, -1, MINUTE).displaced, 0);
    buffer_deinit(&survey.samples);
    survey_forget(&history);
}

/* --- space and racks --- */

/* Node 1 has the four partitions of "a". Node 2 has the directories uuid_of(1) and uuid_of(2), of 1,000 bytes each. */
static void prepare_disks(struct fixture *fixture)
{
    struct uuid directories[] = {uuid_of(1), uuid_of(2)};

    start_nodes(fixture, 1);
    must_create(fixture, "a", 4);
    (void)register_node(fixture, 2, 0);
    (void)heartbeat(fixture, 2, false, false);
    struct broker_registration_change_record *change =
        record_list_add(decide(fixture)->records, METADATA_BROKER_REGISTRATION_CHANGE_RECORD);

    change->broker_id = 2;
    change->broker_epoch = image_broker(fixture->image, 2)->epoch;
    change->log_dirs_count = 2;
    change->log_dirs = directories;
    commit(fixture);
}

/* Node 2 reports its first directory as 70 % full, and `copied` bytes of new replicas in the second. */
static void report_disks(struct fixture *fixture, struct roster *roster, int64_t used, int64_t copied)
{
    struct broker_heartbeat_request_directories directories[] = {
        {.id = uuid_of(1), .total = 1000, .used = 700},
        {.id = uuid_of(2), .total = 1000, .used = used, .copied = copied}};

    (void)hear(fixture, roster,
               (struct broker_heartbeat_request){.broker_id = 2,
                                                 .load_sample = 1,
                                                 .directories_count = 2,
                                                 .directories = directories,
                                                 .directories_offset = image_offset(fixture->image)});
}

static struct capacity *capacity_of(struct fixture *fixture, struct balancer_term *term)
{
    struct capacity *capacity = capacity_create(&fixture->arena, 80, CAPACITY_MANUAL);

    space_ledger_fill(&term->space, fixture->image, &term->roster, capacity);
    return capacity;
}

static struct topic_partition key_of(const struct fixture *fixture, int32_t index)
{
    return (struct topic_partition){topic_image_id(image_topic_by_name(fixture->image, STRING("a"))), index};
}

/* An operator moves a partition of 300 bytes to `node`. Returns the error code. */
static int16_t request_move(struct fixture *fixture, struct balancer_term *term, int32_t index, int32_t node,
                            bool forced)
{
    static const int64_t size = 300;
    struct alter_partition_reassignments_request_topics_partitions partition = {
        .partition_index = index, .replicas_count = 1, .replicas = &node};
    struct alter_partition_reassignments_request_topics topic = {
        .name = STRING("a"), .partitions_count = 1, .partitions = &partition};
    const struct alter_partition_reassignments_request request = {
        .allow_replication_factor_change = true, .topics_count = 1, .topics = &topic, .skip_space_check = forced};
    struct alter_partition_reassignments_response response;
    struct decision decision = *decide(fixture);

    space_ledger_set_size(&term->space, fixture->image, key_of(fixture, index), size);
    decision.capacity = capacity_of(fixture, term);
    decision.partition_sizes = &size;
    partition_table_reassign(&decision, &request, &response);
    const int16_t error = response.responses->partitions->error_code;

    commit(fixture);
    return error;
}

static int64_t room_of_second_directory(struct fixture *fixture, struct balancer_term *term)
{
    return capacity_room(capacity_node(capacity_of(fixture, term), 2)->directories[1].volume, 0);
}

static void a_reassignment_must_fit_beside_those_in_progress(void **state)
{
    struct fixture *fixture = *state;
    struct balancer_term term = {.number = 1};

    prepare_disks(fixture);
    report_disks(fixture, &term.roster, 0, 0);
    for (int32_t i = 0; i < 2; i++) {
        assert_int_equal(request_move(fixture, &term, i, 2, false), ERROR_NONE);
        assert_true(uuid_equal(partition_of(fixture, "a", i).directories[0], uuid_of(2)));
    }
    assert_int_equal(request_move(fixture, &term, 2, 2, false), ERROR_POLICY_VIOLATION);
    assert_int_equal(partition_of(fixture, "a", 2).adding_count, 0);

    /* Copied bytes count once. A move that has ended counts until the node has measured again. */
    report_disks(fixture, &term.roster, 100, 100);
    assert_int_equal(room_of_second_directory(fixture, &term), 200);
    assert_int_equal(request_move(fixture, &term, 1, 1, false), ERROR_NONE);
    assert_int_equal(room_of_second_directory(fixture, &term), 200);
    report_disks(fixture, &term.roster, 100, 100);
    assert_int_equal(room_of_second_directory(fixture, &term), 500);

    report_disks(fixture, &term.roster, 700, 100);
    assert_int_equal(request_move(fixture, &term, 2, 2, false), ERROR_POLICY_VIOLATION);
    assert_int_equal(request_move(fixture, &term, 2, 2, true), ERROR_NONE);
    space_ledger_deinit(&term.space);
    roster_deinit(&term.roster);
}

static void a_queued_step_is_dropped_if_its_room_is_gone(void **state)
{
    struct fixture *fixture = *state;
    struct balancer balancer = {.settings = settings_of(fixture)};
    const int32_t first = 1;

    prepare_disks(fixture);
    (void)roster_assess(&balancer.term.roster, fixture->image, fixture->config, &balancer.settings, fixture->now_ns);
    for (int32_t i = 0; i < 2; i++) {
        struct survey_step step = {key_of(fixture, i), replicas_hash(&first, 1), 1, 2, -1, BALANCE_COUNT, 500};

        space_ledger_set_size(&balancer.term.space, fixture->image, step.partition, step.size);
        report_disks(fixture, &balancer.term.roster, 0, 0);
        balancer.term.plan = (struct survey_plan){.steps = &step, .count = 1};
        (void)copies_to(fixture, &balancer, 2);
        assert_int_equal(balancer.term.plan.count, 0);
        assert_int_equal(partition_of(fixture, "a", i).adding_count, i == 0);
    }
    assert_true(uuid_equal(partition_of(fixture, "a", 0).directories[0], uuid_of(2)));
    buffer_deinit(&balancer.written);
    space_ledger_deinit(&balancer.term.space);
    roster_deinit(&balancer.term.roster);
}

static void a_new_partition_avoids_a_full_directory(void **state)
{
    struct fixture *fixture = *state;
    const struct capacity_report disks[] = {{.id = uuid_of(1), .total = 100, .used = 81},
                                            {.id = uuid_of(2), .total = 100}};
    const int32_t node = 2;
    struct placement placement;
    struct uuid directory;

    prepare_disks(fixture);
    struct capacity *capacity = capacity_create(&fixture->arena, 80, CAPACITY_AUTOMATIC);

    (void)capacity_add_node(capacity, node, disks, 2);
    placement_init(&placement, fixture->image, 1, &fixture->arena);
    placement_note_space(&placement, capacity);
    for (int i = 0; i < 2; i++) {
        placement_assign(&placement, 1, &node, &directory);
        assert_true(uuid_equal(directory, uuid_of(2)));
    }
}

static void move_to(struct fixture *fixture, int32_t first, int32_t second)
{
    struct partition_move move = {
        .topic_id = key_of(fixture, 0).topic_id, .count = 2, .replicas = {first, second}, .reason = STRING("heal")};

    partition_table_move(decide(fixture), &move, 1);
    commit(fixture);
}

static void a_partition_is_marked_while_it_lacks_a_rack_that_it_had(void **state)
{
    struct fixture *fixture = *state;
    struct balancer_term term = {.number = 1};

    add_nodes(fixture, 3);
    must_create_replicated(fixture, "a", 1, 2);
    const struct uuid id = key_of(fixture, 0).topic_id;

    move_to(fixture, 1, 2);
    assert_int_equal(rack_mark(fixture->image, id, 0), 2);
    move_to(fixture, 2, 1);
    assert_int_equal(rack_mark(fixture->image, id, 0), 2);
    move_to(fixture, 2, 3);
    assert_int_equal(rack_mark_count(fixture->image), 0);
    move_to(fixture, 2, 1);
    assert_int_equal(request_move(fixture, &term, 0, 1, false), ERROR_NONE);
    assert_int_equal(rack_mark_count(fixture->image), 0);
    space_ledger_deinit(&term.space);
}

/* Decides one step for partition 0 of "a": the node `dead` is replaced by `spare`, and `leader` is preferred. */
static void heal(struct fixture *fixture, struct balancer *balancer, int32_t dead, int32_t spare, int32_t leader)
{
    const struct partition_image before = partition_of(fixture, "a", 0);
    int32_t target[METADATA_REPLICAS_MAX];
    struct survey_step step = {.partition = key_of(fixture, 0),
                               .target = replicas_hash(target, replicas_target(&before, target)),
                               .from = dead,
                               .to = spare,
                               .leader = leader,
                               .reason = BALANCE_HEAL};

    (void)heartbeat(fixture, dead, true, false);
    (void)pass(fixture, &balancer->term.roster, MINUTE);
    (void)pass(fixture, &balancer->term.roster, 15 * MINUTE);
    balancer->term.plan = (struct survey_plan){.steps = &step, .count = 1};
    assert_int_equal(copies_to(fixture, balancer, spare), 1);
    balancer->term.plan = (struct survey_plan){.count = 0};
}

static void a_preferred_leader_that_returns_during_healing_is_preferred_again(void **state)
{
    struct fixture *fixture = *state;
    struct balancer balancer = {.settings = settings_of(fixture)};
    int32_t old[3];
    int32_t spares[NODES];
    int32_t spare_count = 0;

    prepare(fixture, &balancer.term.roster);
    memcpy(old, partition_of(fixture, "a", 0).replicas, sizeof(old));
    for (int32_t id = 1; id <= NODES; id++) {
        if (!ids_have(old, 3, id)) {
            spares[spare_count++] = id;
        }
    }
    heal(fixture, &balancer, old[0], spares[0], old[2]);
    assert_int_equal(partition_of(fixture, "a", 0).replicas[0], old[2]);
    heal(fixture, &balancer, spares[0], spares[1], old[2]);
    bring_back(fixture, &balancer.term.roster, old[0]);
    (void)pass(fixture, &balancer.term.roster, MINUTE);
    struct partition_change_record *change =
        record_list_add(decide(fixture)->records, METADATA_PARTITION_CHANGE_RECORD);

    change->topic_id = key_of(fixture, 0).topic_id;
    change->partition_id = 0;
    change->isr_count = 3;
    change->isr = old;
    change->eligible_leader_replicas_count = 0;
    commit(fixture);
    (void)copies_to(fixture, &balancer, spares[1]);
    assert_int_equal(partition_of(fixture, "a", 0).replica_count, 3);
    assert_memory_equal(partition_of(fixture, "a", 0).replicas, old, sizeof(old));
    buffer_deinit(&balancer.written);
    space_ledger_deinit(&balancer.term.space);
    roster_deinit(&balancer.term.roster);
}

static double ms_since(clock_t began)
{
    return (double)(clock() - began) * 1000 / CLOCKS_PER_SEC;
}

/* Queues the steps that heal every tenth node. */
static void queue_healing(struct fixture *fixture, struct balancer *balancer)
{
    struct roster *roster = &balancer->term.roster;
    struct survey survey = {.history = &balancer->history,
                            .config = fixture->config,
                            .settings = balancer->settings,
                            .goals = BALANCE_GOAL(BALANCE_HEAL)};

    for (int32_t id = 10; image_broker(fixture->image, id) != NULL; id += 10) {
        (void)heartbeat(fixture, id, true, false);
    }
    (void)roster_assess(roster, fixture->image, fixture->config, &balancer->settings, fixture->now_ns);
    fixture->now_ns += 15 * MINUTE;
    (void)roster_assess(roster, fixture->image, fixture->config, &balancer->settings, fixture->now_ns);
    survey.image = fixture->image;
    survey.now_ns = fixture->now_ns;
    survey.node_count = roster->count;
    survey.nodes = memory_alloc_zero(roster->count, sizeof(*survey.nodes));
    for (size_t i = 0; i < roster->count; i++) {
        const struct roster_node *node = &roster->nodes[i];

        survey.nodes[i] = (struct survey_node){.id = node->id, .usable = node->active, .dead = !node->active};
    }
    const clock_t began = clock();

    survey_run(&survey);
    print_message("the survey of %zu partitions takes %.0f ms of CPU\n", image_partition_count(fixture->image),
                  ms_since(began));
    balancer->term.plan = survey.plan;
    memory_free(survey.nodes);
}

static void a_tick_starts_few_moves_and_no_node_gets_more_than_two(void **state)
{
    struct fixture *fixture = *state;
    const int32_t nodes = getenv("BALANCE_SCALE") != NULL && strcmp(getenv("BALANCE_SCALE"), "full") == 0 ? 300 : 12;
    struct balancer balancer = {.settings = settings_of(fixture)};
    struct roster *roster = &balancer.term.roster;
    double longest_ms = 0;

    add_nodes(fixture, nodes);
    for (int32_t i = 0; i < nodes * 2 / 3; i++) {
        char name[16];

        (void)snprintf(name, sizeof(name), "t%d", i);
        must_create_replicated(fixture, name, nodes == 300 ? 1000 : 50, 3);
    }
    queue_healing(fixture, &balancer);
    for (int tick = 0; tick < 30; tick++) {
        const struct decision *decision = decide(fixture);
        const clock_t began = clock();

        (void)roster_assess(roster, fixture->image, fixture->config, &balancer.settings, fixture->now_ns);
        balancer_decide_moves(&balancer, decision);
        assert_true(balancer.written.size <= 256 * sizeof(struct survey_change));
        commit(fixture);
        longest_ms = ms_since(began) > longest_ms ? ms_since(began) : longest_ms;
    }
    print_message("%zu moves run; the longest tick takes %.1f ms of CPU\n", move_mark_count(fixture->image),
                  longest_ms);
    assert_in_range(move_mark_count(fixture->image), (size_t)nodes / 2, 2 * (size_t)nodes);
    for (size_t i = 0; i < roster->count; i++) {
        assert_true(roster->nodes[i].copies_in <= 2 && roster->nodes[i].copies_out <= 2);
    }
    memory_free(balancer.term.plan.steps);
    buffer_deinit(&balancer.written);
    space_ledger_deinit(&balancer.term.space);
    survey_forget(&balancer.history);
    roster_deinit(roster);
}

int run_balancer_tests(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, fixture_setup, fixture_teardown)
    const struct CMUnitTest tests[] = {
        TEST(a_node_is_dead_after_fifteen_minutes_unless_in_maintenance),
        TEST(restarts_hold_up_healing_for_an_hour_at_most),
        TEST(the_clock_starts_again_after_a_mass_failure),
        TEST(a_whole_rack_is_not_replaced),
        TEST(a_copy_into_a_failed_directory_takes_no_slot),
        TEST(the_rate_follows_produce_latency_and_stays_above_the_inflow),
        TEST(operators_reassignments_and_excluded_topics_are_left_alone),
        TEST(the_reported_load_follows_the_actual_leader),
        TEST(a_reassignment_must_fit_beside_those_in_progress),
        TEST(a_queued_step_is_dropped_if_its_room_is_gone),
        TEST(a_new_partition_avoids_a_full_directory),
        TEST(a_partition_is_marked_while_it_lacks_a_rack_that_it_had),
        TEST(a_preferred_leader_that_returns_during_healing_is_preferred_again),
        TEST(a_tick_starts_few_moves_and_no_node_gets_more_than_two),
    };

    return cmocka_run_group_tests_name("balancer", tests, NULL, NULL);
}
