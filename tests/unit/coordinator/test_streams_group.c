/* Rules of streams groups: what a topology needs, and tasks that go from member to member while these come, go, fall
 * silent and are slow to give back, and a coordinator that changes in the middle and knows only what was written
 * down. */
#include "common/base/memory.h"
#include "common/base/prng.h"
#include "common/wire/error.h"
#include "storage-node/coordinator/group/streams/streams_records.h"
#include "tests/unit/coordinator/tests.h"
#include "tests/unit/fixtures/images.h"

#include <stdio.h>
#include <stdlib.h>

#define CLIENTS 6
#define PARTS 2
#define TASKS 7
#define SESSION_MS 45000
#define REBALANCE_MS 60000
#define EVENTS 400
#define SEEDS 60

/* An instance of the application as it sees itself: the first of two subtopologies reads "in" and writes to "between",
 * which the second reads and counts. */
struct client {
    char id[16];
    char process[16];
    const char *instance; /* NULL: it is dynamic */
    int16_t error;        /* of its last heartbeat */
    bool alive;
    int32_t epoch;
    bool has[TASK_ROLES][PARTS][TASKS];
    bool granted[TASK_ROLES][PARTS][TASKS]; /* the last tasks that it was told */
    int64_t heard_ms;
    uint16_t port; /* of its endpoint; 0: it has none */
    int32_t endpoints_epoch;
    int32_t endpoint_count; /* in the last list of endpoints that it received */
    struct streams_group_heartbeat_response_partitions_by_user_endpoint *endpoints;
};

struct fixture {
    struct image_maker maker;
    struct streams_limits limits;
    struct streams_group *group;
    struct arena arena;
    struct client clients[CLIENTS];
    struct buffer log; /* records: sizes, bytes */
    int64_t now_ms;
    int ids;
    uint64_t steps;
    struct streams_group_topology_value *topology; /* what joining clients send */
};

static struct string source = {"in", 2};
static struct string between = {"between", 7};
static struct streams_group_topology_value_subtopologies_state_changelog_topics repartition = {
    .name = {"between", 7}};
static struct streams_group_topology_value_subtopologies_state_changelog_topics changelog = {
    .name = {"counts", 6}};
static struct streams_group_topology_value_subtopologies parts[PARTS] = {
    {.subtopology_id = {"0", 1},
     .source_topics_count = 1,
     .source_topics = &source,
     .repartition_sink_topics_count = 1,
     .repartition_sink_topics = &between},
    {.subtopology_id = {"1", 1},
     .repartition_source_topics_count = 1,
     .repartition_source_topics = &repartition,
     .state_changelog_topics_count = 1,
     .state_changelog_topics = &changelog},
};
static struct streams_group_topology_value topology = {.subtopologies_count = PARTS, .subtopologies = parts};

static int setup(void **state)
{
    struct fixture *fixture = memory_alloc_zero(1, sizeof(*fixture));

    image_maker_init(&fixture->maker);
    fixture->limits = (struct streams_limits){
        .size_max = 1000, .session_timeout_ms = SESSION_MS, .heartbeat_interval_ms = 5000};
    fixture->group = streams_group_create();
    arena_init(&fixture->arena, SIZE_MAX / 2);
    buffer_init(&fixture->log);
    fixture->now_ms = 1000;
    fixture->topology = &topology;
    *state = fixture;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *fixture = *state;

    streams_group_destroy(fixture->group);
    image_maker_deinit(&fixture->maker);
    arena_deinit(&fixture->arena);
    buffer_deinit(&fixture->log);
    memory_free(fixture);
    return 0;
}

/* --- what a topology needs --- */

static void internal_topics_get_the_partitions_that_they_need(void **state)
{
    struct fixture *fixture = *state;
    struct streams_topology *kept = streams_topology_make(&topology);
    struct streams_plan *plan;

    assert_null(streams_topology_problem(&topology, &fixture->arena).data);
    plan = streams_plan_make(kept, fixture->maker.image);
    assert_int_equal(plan->status, STREAMS_STATUS_MISSING_SOURCE_TOPICS);
    assert_int_equal(plan->missing_count, 0);
    streams_plan_destroy(plan);

    maker_add_topic(&fixture->maker, "in", 1, TASKS, 1);
    maker_apply(&fixture->maker);
    plan = streams_plan_make(kept, fixture->maker.image);
    assert_int_equal(plan->status, STREAMS_STATUS_MISSING_INTERNAL_TOPICS);
    assert_null(plan->tasks);
    assert_int_equal(plan->missing_count, 2);
    assert_true(string_is(plan->missing[0].name, "between"));
    assert_int_equal(plan->missing[0].num_partitions, TASKS);
    assert_true(string_is(plan->missing[1].name, "counts"));
    assert_int_equal(plan->missing[1].num_partitions, TASKS);
    streams_plan_destroy(plan);

    maker_add_topic(&fixture->maker, "between", 2, TASKS, 1);
    maker_add_topic(&fixture->maker, "counts", 3, TASKS - 1, 1);
    maker_apply(&fixture->maker);
    plan = streams_plan_make(kept, fixture->maker.image);
    assert_int_equal(plan->status, STREAMS_STATUS_INCORRECTLY_PARTITIONED);
    assert_int_equal(plan->missing_count, 0);
    streams_plan_destroy(plan);
    streams_topology_destroy(kept);
}

static void topics_that_are_read_together_need_equal_partitions(void **state)
{
    struct fixture *fixture = *state;
    struct string sources[] = {STRING("in"), STRING("other")};
    int16_t places[] = {0, 1};
    struct streams_group_topology_value_subtopologies_copartition_groups group = {.source_topics_count = 2,
                                                                                  .source_topics = places};
    struct streams_group_topology_value_subtopologies part = {.subtopology_id = STRING("0"),
                                                              .source_topics_count = 2,
                                                              .source_topics = sources,
                                                              .copartition_groups_count = 1,
                                                              .copartition_groups = &group};
    const struct streams_group_topology_value joined = {.subtopologies_count = 1, .subtopologies = &part};
    struct streams_topology *kept = streams_topology_make(&joined);
    struct streams_plan *plan;

    maker_add_topic(&fixture->maker, "in", 1, 3, 1);
    maker_add_topic(&fixture->maker, "other", 2, 4, 1);
    maker_apply(&fixture->maker);
    plan = streams_plan_make(kept, fixture->maker.image);
    assert_int_equal(plan->status, STREAMS_STATUS_INCORRECTLY_PARTITIONED);
    streams_plan_destroy(plan);
    streams_topology_destroy(kept);
    places[1] = 2;
    assert_non_null(streams_topology_problem(&joined, &fixture->arena).data);
}

static void duplicate_subtopology_ids_are_rejected(void **state)
{
    struct fixture *fixture = *state;
    struct streams_group_topology_value_subtopologies three[] = {parts[0], parts[1], parts[0]};
    const struct streams_group_topology_value told = {.subtopologies_count = 3, .subtopologies = three};

    assert_true(string_is(streams_topology_problem(&told, &fixture->arena),
                          "The topology has more than one subtopology with the id 0."));
    three[2].subtopology_id = STRING("00");
    assert_null(streams_topology_problem(&told, &fixture->arena).data);
}

/* --- the log --- */

static void log_add(void *context, struct bytes key, struct bytes value)
{
    struct buffer *log = context;
    const size_t sizes[3] = {key.size, value.size, value.data != NULL};

    buffer_append(log, sizes, sizeof(sizes));
    buffer_append(log, key.data, key.size);
    if (value.size > 0) {
        buffer_append(log, value.data, value.size);
    }
}

static void write_down(struct fixture *fixture)
{
    struct record_writer record;

    record_begin(&record, STRING("g"), log_add, &fixture->log);
    streams_group_write(fixture->group, &record);
    record_end(&record);
    assert_false(streams_group_is_dirty(fixture->group));
}

static void fail_over(struct fixture *fixture)
{
    struct streams_group *next = streams_group_create();
    size_t at = 0;

    while (at < fixture->log.size) {
        struct epoch_record_key name;
        struct reader reader;
        size_t sizes[3];

        memcpy(sizes, fixture->log.data + at, sizeof(sizes));
        at += sizeof(sizes);
        reader_init(&reader, bytes_of(fixture->log.data + at, sizes[0]), &fixture->arena);
        assert_true(epoch_record_read_key(&STREAMS_GROUP_OPS, read_int16(&reader), &reader, &name));
        assert_true(streams_group_replay(
            next, &name, sizes[2] ? bytes_of(fixture->log.data + at + sizes[0], sizes[1]) : BYTES_NULL,
            &fixture->arena));
        at += sizes[0] + sizes[1];
    }
    STREAMS_GROUP_OPS.begin(next, &(struct group_step){.now_ms = fixture->now_ms, .streams = &fixture->limits});
    assert_int_equal(next->base.epoch, fixture->group->base.epoch);
    assert_int_equal(next->base.assignment_epoch, fixture->group->base.assignment_epoch);
    assert_int_equal(next->base.member_count, fixture->group->base.member_count);
    streams_group_destroy(fixture->group);
    fixture->group = next;
}

/* --- clients --- */

static void tell_tasks(const struct client *client, enum task_role role, struct arena *arena,
                       struct streams_group_heartbeat_request_active_tasks **rows, int32_t *count)
{
    *rows = arena_need(arena, PARTS, sizeof(**rows));
    *count = PARTS;
    for (int part = 0; part < PARTS; part++) {
        (*rows)[part].subtopology_id = parts[part].subtopology_id;
        (*rows)[part].partitions = arena_need(arena, TASKS, sizeof(int32_t));
        for (int32_t task = 0; task < TASKS; task++) {
            if (client->has[role][part][task]) {
                (*rows)[part].partitions[(*rows)[part].partitions_count++] = task;
            }
        }
    }
}

static void hear_tasks(struct client *client, enum task_role role,
                       const struct streams_group_heartbeat_response_active_tasks *rows, int32_t count)
{
    memset(client->granted[role], 0, sizeof(client->granted[role]));
    for (int32_t i = 0; i < count; i++) {
        const int part = string_is(rows[i].subtopology_id, "0") ? 0 : 1;

        for (int32_t k = 0; k < rows[i].partitions_count; k++) {
            client->granted[role][part][rows[i].partitions[k]] = true;
        }
    }
}

/* It gives back first, and begins with what is new once it has. */
static void obey(struct client *client)
{
    bool gave = false;

    for (size_t i = 0; i < sizeof(client->has) / sizeof(bool); i++) {
        gave |= ((bool *)client->has)[i] && !((bool *)client->granted)[i];
    }
    for (size_t i = 0; i < sizeof(client->has) / sizeof(bool); i++) {
        bool *has = &((bool *)client->has)[i];
        const bool granted = ((bool *)client->granted)[i];

        *has = gave ? *has && granted : granted;
    }
}

static void forget(struct client *client)
{
    memset(client->has, 0, sizeof(client->has));
    memset(client->granted, 0, sizeof(client->granted));
    client->epoch = 0;
}

static void beat(struct fixture *fixture, struct client *client)
{
    const struct group_client who = {.id = STRING("c"), .host = STRING("/h")};
    struct streams_group_heartbeat_request_user_endpoint endpoint = {STRING("host"), client->port};
    struct streams_group_heartbeat_request request;
    struct streams_group_heartbeat_response response;
    struct group_step step = {
        .now_ms = fixture->now_ms, .wall_ms = fixture->now_ms, .image = fixture->maker.image};

    fixture->steps++;
    memcpy(step.unique.data, &fixture->steps, sizeof(fixture->steps));
    list_init(&step.answered);
    streams_group_heartbeat_request_init(&request);
    streams_group_heartbeat_response_init(&response);
    request.group_id = STRING("g");
    request.member_id = string_of(client->id);
    request.process_id = string_of(client->process);
    request.instance_id = client->instance != NULL ? string_of(client->instance) : STRING_NULL;
    request.member_epoch = client->epoch;
    request.rebalance_timeout_ms = REBALANCE_MS;
    request.topology = client->epoch == 0 ? fixture->topology : NULL;
    request.user_endpoint = client->port != 0 ? &endpoint : NULL;
    request.endpoint_information_epoch = client->endpoints_epoch;
    request.warmup_tasks_count = 0;
    tell_tasks(client, TASK_ACTIVE, &fixture->arena, &request.active_tasks, &request.active_tasks_count);
    tell_tasks(client, TASK_STANDBY, &fixture->arena, &request.standby_tasks, &request.standby_tasks_count);
    step.streams = &fixture->limits;
    streams_group_heartbeat(fixture->group, &request, &who, &response, &fixture->arena, &step);
    write_down(fixture);
    client->error = response.error_code;
    if (response.error_code != ERROR_NONE || request.member_epoch < 0) {
        assert_true(client->error == ERROR_UNKNOWN_MEMBER_ID || client->error == ERROR_FENCED_MEMBER_EPOCH ||
                    client->instance != NULL);
        forget(client);
        return;
    }
    assert_true(response.member_epoch > 0);
    client->epoch = response.member_epoch;
    client->heard_ms = fixture->now_ms;
    client->endpoints_epoch = response.endpoint_information_epoch;
    if (response.partitions_by_user_endpoint_count >= 0) {
        client->endpoint_count = response.partitions_by_user_endpoint_count;
        client->endpoints = response.partitions_by_user_endpoint;
    }
    if (response.active_tasks_count >= 0) {
        hear_tasks(client, TASK_ACTIVE, response.active_tasks, response.active_tasks_count);
        hear_tasks(client, TASK_STANDBY, response.standby_tasks, response.standby_tasks_count);
    }
}

static void start(struct fixture *fixture, struct client *client, int process)
{
    forget(client);
    snprintf(client->id, sizeof(client->id), "m%d", ++fixture->ids);
    snprintf(client->process, sizeof(client->process), "p%d", process);
    client->alive = true;
    beat(fixture, client);
}

/* --- what holds at any time --- */

static void check_tasks(const struct fixture *fixture)
{
    for (int part = 0; part < PARTS; part++) {
        for (int task = 0; task < TASKS; task++) {
            int workers = 0;

            for (int i = 0; i < CLIENTS; i++) {
                const struct client *client = &fixture->clients[i];

                workers += client->alive && client->has[TASK_ACTIVE][part][task] ? 1 : 0;
                for (int k = 0; k < i && client->alive; k++) {
                    const struct client *other = &fixture->clients[k];
                    const bool both = (client->has[0][part][task] || client->has[1][part][task]) &&
                                      (other->has[0][part][task] || other->has[1][part][task]);

                    assert_false(other->alive && both && strcmp(client->process, other->process) == 0);
                }
            }
            assert_true(workers <= 1);
        }
    }
}

static void settle(struct fixture *fixture)
{
    for (int round = 0; round < 12; round++) {
        fixture->now_ms += 1000;
        for (int i = 0; i < CLIENTS; i++) {
            if (fixture->clients[i].alive) {
                beat(fixture, &fixture->clients[i]);
                obey(&fixture->clients[i]);
                check_tasks(fixture);
            }
        }
    }
}

static int stateful_tasks(const struct client *client)
{
    int count = 0;

    for (int task = 0; task < TASKS; task++) {
        count += client->has[TASK_ACTIVE][1][task];
    }
    return count;
}

/* All tasks are worked on, by all alike, and are kept ready where there is another process. */
static void check_settled(const struct fixture *fixture)
{
    int processes = 0;
    int most = 0;
    int least = TASKS * PARTS;
    int active = 0;
    int standby = 0;

    for (int i = 0; i < CLIENTS; i++) {
        const struct client *client = &fixture->clients[i];
        bool seen = false;
        int count = 0;

        for (int part = 0; client->alive && part < PARTS; part++) {
            for (int task = 0; task < TASKS; task++) {
                count += client->has[TASK_ACTIVE][part][task] ? 1 : 0;
                standby += client->has[TASK_STANDBY][part][task] ? 1 : 0;
                assert_false(part == 0 && client->has[TASK_STANDBY][part][task]); /* it has no state */
            }
        }
        for (int k = 0; k < i; k++) {
            const struct client *other = &fixture->clients[k];

            assert_true(!client->alive || !other->alive || abs(stateful_tasks(client) - stateful_tasks(other)) <= 1);
            seen |= fixture->clients[k].alive && strcmp(fixture->clients[k].process, client->process) == 0;
        }
        processes += client->alive && !seen ? 1 : 0;
        active += count;
        most = client->alive && count > most ? count : most;
        least = client->alive && count < least ? count : least;
    }
    if (processes > 0) {
        assert_int_equal(active, PARTS * TASKS);
        assert_true(most - least <= 1);
        assert_int_equal(standby, processes > 1 ? TASKS * fixture->limits.standby_count : 0);
        assert_string_equal(STREAMS_GROUP_OPS.state_name(fixture->group), "Stable");
    }
}

static void one_event(struct fixture *fixture, struct prng *prng)
{
    struct client *client = &fixture->clients[prng_below(prng, CLIENTS)];
    struct group_step step = {.now_ms = fixture->now_ms, .wall_ms = fixture->now_ms, .image = fixture->maker.image};

    switch (prng_below(prng, 12)) {
    case 0:
        if (!client->alive) {
            start(fixture, client, (int)prng_below(prng, 4));
        }
        break;
    case 1:
        client->alive = false; /* without a word */
        break;
    case 2:
        fail_over(fixture);
        break;
    case 3:
        fixture->now_ms += (int64_t)prng_below(prng, 20000);
        for (int i = 0; i < CLIENTS; i++) {
            /* Who hears nothing for so long stops by himself. */
            if (fixture->now_ms - fixture->clients[i].heard_ms >= SESSION_MS) {
                forget(&fixture->clients[i]);
            }
        }
        if (fixture->group->base.next_ms <= fixture->now_ms) {
            STREAMS_GROUP_OPS.tick(fixture->group, &step);
            write_down(fixture);
        }
        break;
    default:
        if (client->alive) {
            beat(fixture, client);
            if (prng_below(prng, 3) > 0) {
                obey(client);
            }
        }
        break;
    }
}

static void tasks_go_from_member_to_member(void **state)
{
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct fixture *fixture;
        struct prng prng;

        teardown(state);
        setup(state);
        fixture = *state;
        prng_init(&prng, seed);
        fixture->limits.standby_count = (int32_t)prng_below(&prng, 2);
        maker_add_topic(&fixture->maker, "in", 1, TASKS, 1);
        maker_add_topic(&fixture->maker, "between", 2, TASKS, 1);
        maker_add_topic(&fixture->maker, "counts", 3, TASKS, 1);
        maker_apply(&fixture->maker);
        for (int i = 0; i < EVENTS; i++) {
            one_event(fixture, &prng);
            check_tasks(fixture);
        }
        fixture->now_ms += SESSION_MS;
        for (int i = 0; i < CLIENTS; i++) {
            if (fixture->now_ms - fixture->clients[i].heard_ms >= SESSION_MS) {
                forget(&fixture->clients[i]);
            }
        }
        STREAMS_GROUP_OPS.tick(fixture->group,
                           &(struct group_step){.now_ms = fixture->now_ms, .image = fixture->maker.image});
        settle(fixture);
        check_settled(fixture);
    }
}

/* The second member gets its tasks without a new epoch, when the first has released them. */
static void tasks_are_sent_again_after_a_lost_response(void **state)
{
    struct fixture *fixture = *state;
    struct client *first = &fixture->clients[0];
    struct client *second = &fixture->clients[1];
    struct client before;

    maker_add_topic(&fixture->maker, "in", 1, TASKS, 1);
    maker_add_topic(&fixture->maker, "between", 2, TASKS, 1);
    maker_add_topic(&fixture->maker, "counts", 3, TASKS, 1);
    maker_apply(&fixture->maker);
    start(fixture, first, 0);
    settle(fixture);
    start(fixture, second, 1);
    for (int i = 0; i < 3; i++) {
        beat(fixture, first);
        obey(first);
    }
    before = *second;
    beat(fixture, second);
    assert_int_equal(second->epoch, before.epoch);
    assert_memory_not_equal(second->granted, before.granted, sizeof(before.granted));
    *second = before;
    settle(fixture);
    check_settled(fixture);
}

/* --- endpoints --- */

/* Forms a stable group of two members, with the ports 1 and 2. */
static void start_with_endpoints(struct fixture *fixture)
{
    maker_add_topic(&fixture->maker, "in", 1, TASKS, 1);
    maker_add_topic(&fixture->maker, "between", 2, TASKS, 1);
    maker_add_topic(&fixture->maker, "counts", 3, TASKS, 1);
    maker_apply(&fixture->maker);
    for (int i = 0; i < 2; i++) {
        fixture->clients[i].port = (uint16_t)(i + 1);
        start(fixture, &fixture->clients[i], i);
    }
    settle(fixture);
    assert_int_equal(fixture->clients[0].endpoint_count, 2);
}

static void a_changed_endpoint_is_sent_once_although_no_task_moves(void **state)
{
    struct fixture *fixture = *state;
    struct client *first = &fixture->clients[0];

    start_with_endpoints(fixture);
    fixture->clients[1].port = 3;
    beat(fixture, &fixture->clients[1]);
    beat(fixture, first);
    assert_int_equal(first->endpoints[1].user_endpoint.port, 3);
    first->endpoints = NULL;
    settle(fixture);
    assert_null(first->endpoints);
}

/* The first member sends no heartbeat while the new coordinator counts any number of changes, which includes the number
 * that the previous coordinator had reached. */
static void an_endpoint_epoch_from_before_a_failover_is_outdated(void **state)
{
    struct fixture *fixture = *state;
    struct client *first = &fixture->clients[0];
    struct client *second = &fixture->clients[1];
    int32_t old_epoch;

    start_with_endpoints(fixture);
    old_epoch = first->endpoints_epoch;
    fail_over(fixture);
    for (int i = 0; i < 50; i++) {
        second->port++;
        beat(fixture, second);
        first->endpoints_epoch = old_epoch;
        beat(fixture, first);
        assert_int_equal(first->endpoints[1].user_endpoint.port, second->port);
    }
}

/* The subtopology has as many tasks as "in" has partitions, so a new partition of "other" adds none. */
static void endpoints_are_sent_when_a_task_gains_a_partition(void **state)
{
    struct fixture *fixture = *state;
    struct client *client = &fixture->clients[0];
    struct string sources[] = {STRING("in"), STRING("other")};
    struct streams_group_topology_value_subtopologies part = {
        .subtopology_id = STRING("0"), .source_topics_count = 2, .source_topics = sources};
    struct streams_group_topology_value merged = {.subtopologies_count = 1, .subtopologies = &part};

    maker_add_topic(&fixture->maker, "in", 1, TASKS, 1);
    maker_add_topic(&fixture->maker, "other", 2, 1, 1);
    maker_apply(&fixture->maker);
    fixture->topology = &merged;
    client->port = 1;
    start(fixture, client, 0);
    settle(fixture);
    assert_int_equal(client->endpoints[0].active_partitions[1].partitions_count, 1);
    maker_add_partition(&fixture->maker, 2, 1, 1);
    maker_apply(&fixture->maker);
    settle(fixture);
    assert_int_equal(client->endpoints[0].active_partitions[1].partitions_count, 2);
}

static void go_away(struct fixture *fixture, struct client *client)
{
    client->epoch = MEMBER_EPOCH_AWAY;
    beat(fixture, client);
    assert_int_equal(client->error, ERROR_NONE);
    client->alive = false;
}

static void a_second_process_gets_its_share_of_the_spare_stateful_tasks(void **state)
{
    struct fixture *fixture = *state;

    maker_add_topic(&fixture->maker, "in", 1, TASKS, 1);
    maker_add_topic(&fixture->maker, "between", 2, TASKS, 1);
    maker_add_topic(&fixture->maker, "counts", 3, TASKS, 1);
    maker_apply(&fixture->maker);
    for (int i = 0; i < 5; i++) {
        start(fixture, &fixture->clients[i], i < 2 ? 0 : 1);
        settle(fixture);
    }
    assert_int_equal(stateful_tasks(&fixture->clients[0]) + stateful_tasks(&fixture->clients[1]), 3);
}

static void a_process_with_a_thread_for_each_stateful_task_gives_some_up(void **state)
{
    struct fixture *fixture = *state;
    const struct client *clients = fixture->clients;

    maker_add_topic(&fixture->maker, "in", 1, 3, 1);
    maker_add_topic(&fixture->maker, "between", 2, 3, 1);
    maker_add_topic(&fixture->maker, "counts", 3, 3, 1);
    maker_apply(&fixture->maker);
    for (int i = 0; i < 6; i++) {
        start(fixture, &fixture->clients[i], i / 3);
        settle(fixture);
    }
    assert_int_equal(stateful_tasks(&clients[3]) + stateful_tasks(&clients[4]) + stateful_tasks(&clients[5]), 1);
}

static void a_static_member_gets_its_tasks_back_after_a_restart(void **state)
{
    struct fixture *fixture = *state;
    struct client *clients = fixture->clients;
    struct client before[2];
    struct streams_group_topology_value changed = {.subtopologies_count = 1, .subtopologies = parts};

    maker_add_topic(&fixture->maker, "in", 1, TASKS, 1);
    maker_add_topic(&fixture->maker, "between", 2, TASKS, 1);
    maker_add_topic(&fixture->maker, "counts", 3, TASKS, 1);
    maker_apply(&fixture->maker);
    clients[0].instance = clients[2].instance = "a";
    clients[1].instance = "b";
    for (int i = 0; i < 2; i++) {
        start(fixture, &clients[i], i);
        settle(fixture);
    }
    check_settled(fixture);
    memcpy(before, clients, sizeof(before));
    start(fixture, &clients[2], 2);
    assert_int_equal(clients[2].error, ERROR_UNRELEASED_INSTANCE_ID);
    clients[2].alive = false;

    go_away(fixture, &clients[0]);
    fail_over(fixture);
    settle(fixture);
    start(fixture, &clients[0], 0);
    settle(fixture);
    for (int i = 0; i < 2; i++) {
        assert_memory_equal(clients[i].has, before[i].has, sizeof(before[i].has));
    }
    beat(fixture, &before[0]);
    assert_int_equal(before[0].error, ERROR_FENCED_INSTANCE_ID);

    /* A new version of the application does not wait for the sessions of the old one. */
    go_away(fixture, &clients[0]);
    go_away(fixture, &clients[1]);
    fixture->topology = &changed;
    start(fixture, &clients[0], 0);
    assert_int_equal(clients[0].error, ERROR_NONE);
    assert_int_equal(fixture->group->base.member_count, 1);
}

int test_streams_group(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(internal_topics_get_the_partitions_that_they_need, setup, teardown),
        cmocka_unit_test_setup_teardown(topics_that_are_read_together_need_equal_partitions, setup, teardown),
        cmocka_unit_test_setup_teardown(duplicate_subtopology_ids_are_rejected, setup, teardown),
        cmocka_unit_test_setup_teardown(tasks_go_from_member_to_member, setup, teardown),
        cmocka_unit_test_setup_teardown(a_second_process_gets_its_share_of_the_spare_stateful_tasks, setup, teardown),
        cmocka_unit_test_setup_teardown(a_process_with_a_thread_for_each_stateful_task_gives_some_up, setup, teardown),
        cmocka_unit_test_setup_teardown(a_static_member_gets_its_tasks_back_after_a_restart, setup, teardown),
        cmocka_unit_test_setup_teardown(tasks_are_sent_again_after_a_lost_response, setup, teardown),
        cmocka_unit_test_setup_teardown(a_changed_endpoint_is_sent_once_although_no_task_moves, setup, teardown),
        cmocka_unit_test_setup_teardown(an_endpoint_epoch_from_before_a_failover_is_outdated, setup, teardown),
        cmocka_unit_test_setup_teardown(endpoints_are_sent_when_a_task_gains_a_partition, setup, teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
