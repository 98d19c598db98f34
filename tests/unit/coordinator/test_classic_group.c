/* Rules of classic groups: members join, sync, go silent, come back. */
#include "common/base/memory.h"
#include "common/wire/error.h"
#include "storage-node/coordinator/group/classic/classic_group.h"
#include "tests/unit/coordinator/tests.h"

#include <stdio.h>

#define CLIENT ((struct group_client){.id = STRING("c"), .host = STRING("/h")})

#define SESSION_MS 10000
#define REBALANCE_MS 60000
#define DELAY_MS 3000
#define CLIENTS 6

/* A client with at most one request of each kind under way. */
struct client {
    char id[64];          /* as the group gave it; "" at first */
    const char *instance; /* NULL: dynamic */
    const char *metadata;
    struct string subscription; /* in place of `metadata`; null: none */
    const char *protocol; /* beside "range"; NULL: none */
    struct group_wait join;
    struct group_wait sync;
    struct join_group_response joined;
    struct sync_group_response synced;
    int joins; /* answers */
    int syncs;
};

struct fixture {
    struct classic_limits limits;
    struct classic_group group;
    struct arena arena;
    struct client clients[CLIENTS];
    int64_t now_ms;
    uint8_t unique;
    uint64_t stores; /* that were not carried out: the last one's number, 0: none */
};

static int setup(void **state)
{
    struct fixture *fixture = memory_alloc_zero(1, sizeof(*fixture));

    fixture->limits = (struct classic_limits){.size_max = 5,
                                              .initial_delay_ms = DELAY_MS,
                                              .session_timeout_min_ms = 6000,
                                              .session_timeout_max_ms = 1800000};
    classic_group_init(&fixture->group, &fixture->limits, 0);
    arena_init(&fixture->arena, SIZE_MAX / 2);
    fixture->now_ms = 1000;
    *state = fixture;
    return 0;
}

static struct group_step step_of(struct fixture *fixture)
{
    struct group_step step = {.now_ms = fixture->now_ms, .wall_ms = fixture->now_ms};

    step.unique.data[15] = ++fixture->unique;
    return step;
}

static void carry_out(struct fixture *fixture, struct group_step *step)
{
    struct list *link;

    while ((link = list_take_first(&step->answered)) != NULL) {
        struct group_wait *wait = LIST_ENTRY(link, struct group_wait, link);

        wait->answered(wait);
    }
    fixture->stores = step->store ? fixture->group.store : fixture->stores;
}

static int teardown(void **state)
{
    struct fixture *fixture = *state;
    struct group_step step = step_of(fixture);

    list_init(&step.answered);
    classic_group_abandon(&fixture->group, ERROR_NOT_COORDINATOR, &step);
    carry_out(fixture, &step);
    classic_group_deinit(&fixture->group);
    arena_deinit(&fixture->arena);
    memory_free(fixture);
    return 0;
}

static void on_joined(struct group_wait *wait)
{
    struct client *client = CONTAINER_OF(wait, struct client, join);

    client->joins++;
    if (client->joined.member_id.size > 0 && client->joined.member_id.size < sizeof(client->id)) {
        snprintf(client->id, sizeof(client->id), "%.*s", STRING_ARGS(client->joined.member_id));
    }
}

static void on_synced(struct group_wait *wait)
{
    CONTAINER_OF(wait, struct client, sync)->syncs++;
}

/* Sends a JoinGroup; the version tells whether an id comes first. */
static void join(struct fixture *fixture, int index, int16_t version)
{
    struct client *client = &fixture->clients[index];
    const struct string metadata = client->subscription.data != NULL
                                       ? client->subscription
                                       : string_of(client->metadata != NULL ? client->metadata : "m");
    struct join_group_request_protocols protocols[] = {
        {.name = string_of(client->protocol), .metadata = bytes_of_string(metadata)},
        {.name = STRING("range"), .metadata = bytes_of_string(metadata)}};
    const int first = client->protocol != NULL ? 0 : 1;
    const struct join_group_request request = {.group_id = STRING("g"),
                                               .session_timeout_ms = SESSION_MS,
                                               .rebalance_timeout_ms = REBALANCE_MS,
                                               .member_id = string_of(client->id),
                                               .group_instance_id = string_of(client->instance),
                                               .protocol_type = STRING("consumer"),
                                               .protocols_count = 2 - first,
                                               .protocols = &protocols[first]};
    struct group_step step = step_of(fixture);

    list_init(&step.answered);
    join_group_response_init(&client->joined);
    client->join = (struct group_wait){
        .arena = &fixture->arena, .response = &client->joined, .version = version, .answered = on_joined};
    list_init(&client->join.link);
    classic_group_join(&fixture->group, &request, &CLIENT, &client->join,
                       &step);
    carry_out(fixture, &step);
}

/* With an id of its own, as clients of today do. */
static void join_properly(struct fixture *fixture, int index)
{
    struct client *client = &fixture->clients[index];
    const int before = client->joins;

    join(fixture, index, 9);
    if (client->instance == NULL && client->joins > before && client->joined.error_code == ERROR_MEMBER_ID_REQUIRED) {
        join(fixture, index, 9);
    }
}

/* The leader assigns each member its own id. */
static void sync(struct fixture *fixture, int index)
{
    struct client *client = &fixture->clients[index];
    struct sync_group_request_assignments *rows =
        arena_need(&fixture->arena, (size_t)client->joined.members_count, sizeof(*rows));
    struct sync_group_request request = {.group_id = STRING("g"),
                                         .generation_id = client->joined.generation_id,
                                         .member_id = string_of(client->id),
                                         .group_instance_id = string_of(client->instance),
                                         .assignments_count = client->joined.members_count,
                                         .assignments = rows};
    struct group_step step = step_of(fixture);

    list_init(&step.answered);
    for (int32_t i = 0; i < client->joined.members_count; i++) {
        rows[i].member_id = client->joined.members[i].member_id;
        rows[i].assignment = bytes_of_string(rows[i].member_id);
    }
    sync_group_response_init(&client->synced);
    client->sync = (struct group_wait){
        .arena = &fixture->arena, .response = &client->synced, .version = 5, .answered = on_synced};
    list_init(&client->sync.link);
    classic_group_sync(&fixture->group, &request, &client->sync, &step);
    carry_out(fixture, &step);
}

static void stored(struct fixture *fixture, int16_t error)
{
    struct group_step step = step_of(fixture);
    const uint64_t number = fixture->stores;

    assert_true(number > 0);
    fixture->stores = 0;
    list_init(&step.answered);
    classic_group_stored(&fixture->group, number, error, &step);
    carry_out(fixture, &step);
}

static int16_t heartbeat(struct fixture *fixture, int index)
{
    const struct client *client = &fixture->clients[index];
    const struct heartbeat_request request = {.generation_id = client->joined.generation_id,
                                              .member_id = string_of(client->id),
                                              .group_instance_id = string_of(client->instance)};
    const struct group_step step = step_of(fixture);

    return classic_group_heartbeat(&fixture->group, &request, &step);
}

/* Time passes; what is due happens when it is due. */
static void pass(struct fixture *fixture, int64_t ms)
{
    const int64_t end_ms = fixture->now_ms + ms;

    while (fixture->group.next_ms <= end_ms) {
        struct group_step step;

        fixture->now_ms = fixture->group.next_ms > fixture->now_ms ? fixture->group.next_ms : fixture->now_ms;
        step = step_of(fixture);
        list_init(&step.answered);
        classic_group_tick(&fixture->group, &step);
        carry_out(fixture, &step);
        assert_true(fixture->group.next_ms > fixture->now_ms);
    }
    fixture->now_ms = end_ms;
}

static int16_t leave(struct fixture *fixture, const char *id, const char *instance)
{
    struct leave_group_request_members member = {.member_id = string_of(id), .group_instance_id = string_of(instance)};
    const struct leave_group_request request = {.members_count = 1, .members = &member};
    struct leave_group_response response = {0};
    struct group_step step = step_of(fixture);

    list_init(&step.answered);
    classic_group_leave(&fixture->group, &request, &response, &fixture->arena, &step);
    carry_out(fixture, &step);
    return response.members[0].error_code;
}

/* The first `count` clients are a stable group; the first one leads. */
static void make_stable(struct fixture *fixture, int count)
{
    for (int i = 0; i < count; i++) {
        join_properly(fixture, i);
    }
    pass(fixture, 2 * DELAY_MS);
    assert_int_equal(fixture->group.state, CLASSIC_COMPLETING);
    for (int i = count - 1; i >= 0; i--) {
        sync(fixture, i);
    }
    stored(fixture, ERROR_NONE);
    assert_int_equal(fixture->group.state, CLASSIC_STABLE);
}

static void members_that_start_together_share_the_first_generation(void **state)
{
    struct fixture *fixture = *state;

    join_properly(fixture, 0);
    pass(fixture, DELAY_MS - 1);
    assert_int_equal(fixture->clients[0].joins, 1); /* its id alone */
    join_properly(fixture, 1);
    pass(fixture, DELAY_MS);
    assert_int_equal(fixture->clients[0].joins, 1); /* somebody came: the wait is prolonged */
    pass(fixture, 1);
    assert_int_equal(fixture->clients[0].joins, 2);
    assert_int_equal(fixture->clients[1].joins, 2);
    assert_int_equal(fixture->clients[0].joined.generation_id, 1);
    assert_int_equal(fixture->clients[0].joined.members_count, 2);
    assert_int_equal(fixture->clients[1].joined.members_count, 0);
    assert_true(string_is(fixture->clients[1].joined.leader, fixture->clients[0].id));
    assert_true(string_is(fixture->clients[1].joined.protocol_name, "range"));
}

static void nobody_is_told_an_assignment_before_it_is_written_down(void **state)
{
    struct fixture *fixture = *state;

    join_properly(fixture, 0);
    join_properly(fixture, 1);
    pass(fixture, 2 * DELAY_MS);
    sync(fixture, 1);
    sync(fixture, 0);
    assert_int_equal(fixture->clients[0].syncs + fixture->clients[1].syncs, 0);
    stored(fixture, ERROR_NONE);
    for (int i = 0; i < 2; i++) {
        const struct client *client = &fixture->clients[i];

        assert_int_equal(client->syncs, 1);
        assert_int_equal(client->synced.error_code, ERROR_NONE);
        assert_int_equal(client->synced.assignment.size, strlen(client->id));
        assert_memory_equal(client->synced.assignment.data, client->id, strlen(client->id));
    }
}

static void an_assignment_that_cannot_be_written_down_is_made_again(void **state)
{
    struct fixture *fixture = *state;

    join_properly(fixture, 0);
    pass(fixture, DELAY_MS);
    sync(fixture, 0);
    stored(fixture, ERROR_COORDINATOR_NOT_AVAILABLE);
    assert_int_equal(fixture->clients[0].synced.error_code, ERROR_COORDINATOR_NOT_AVAILABLE);
    assert_int_equal(fixture->group.state, CLASSIC_PREPARING);
    assert_int_equal(heartbeat(fixture, 0), ERROR_REBALANCE_IN_PROGRESS);
    join(fixture, 0, 9);
    assert_int_equal(fixture->clients[0].joined.generation_id, 2);
}

static void a_newcomer_has_the_others_meet_again(void **state)
{
    struct fixture *fixture = *state;

    make_stable(fixture, 2);
    join_properly(fixture, 2);
    assert_int_equal(heartbeat(fixture, 0), ERROR_REBALANCE_IN_PROGRESS);
    join(fixture, 0, 9);
    assert_int_equal(fixture->clients[0].joined.generation_id, -1); /* waits */
    join(fixture, 1, 9);
    assert_int_equal(fixture->clients[0].joined.generation_id, 2);
    assert_int_equal(fixture->clients[0].joined.members_count, 3);
    assert_int_equal(fixture->clients[2].joined.generation_id, 2);
}

static void who_does_not_come_in_time_is_out(void **state)
{
    struct fixture *fixture = *state;

    make_stable(fixture, 2);
    join_properly(fixture, 2);
    join(fixture, 0, 9);
    for (int64_t ms = 0; ms < REBALANCE_MS; ms += SESSION_MS / 2) {
        pass(fixture, SESSION_MS / 2);
        if (ms + SESSION_MS / 2 < REBALANCE_MS) {
            assert_int_equal(heartbeat(fixture, 1), ERROR_REBALANCE_IN_PROGRESS); /* it lives, and does not come */
        }
    }
    assert_int_equal(fixture->clients[0].joined.generation_id, 2);
    assert_int_equal(fixture->group.member_count, 2);
    assert_int_equal(heartbeat(fixture, 1), ERROR_UNKNOWN_MEMBER_ID);
}

static void a_silent_member_makes_room(void **state)
{
    struct fixture *fixture = *state;

    make_stable(fixture, 2);
    pass(fixture, SESSION_MS - 1);
    assert_int_equal(heartbeat(fixture, 0), ERROR_NONE);
    pass(fixture, 1);
    assert_int_equal(heartbeat(fixture, 0), ERROR_REBALANCE_IN_PROGRESS);
    join(fixture, 0, 9);
    assert_int_equal(fixture->clients[0].joined.generation_id, 2);
    assert_int_equal(fixture->clients[0].joined.members_count, 1);
}

static void who_does_not_ask_for_his_share_is_out(void **state)
{
    struct fixture *fixture = *state;

    join_properly(fixture, 0);
    join_properly(fixture, 1);
    pass(fixture, 2 * DELAY_MS);
    sync(fixture, 0);
    stored(fixture, ERROR_NONE);
    for (int64_t ms = 0; ms < REBALANCE_MS; ms += 5000) {
        (void)heartbeat(fixture, 0);
        (void)heartbeat(fixture, 1);
        pass(fixture, 5000);
    }
    assert_int_equal(heartbeat(fixture, 1), ERROR_UNKNOWN_MEMBER_ID);
    assert_int_equal(heartbeat(fixture, 0), ERROR_REBALANCE_IN_PROGRESS);
}

static void the_last_one_who_leaves_leaves_an_empty_group(void **state)
{
    struct fixture *fixture = *state;

    make_stable(fixture, 1);
    assert_int_equal(leave(fixture, fixture->clients[0].id, NULL), ERROR_NONE);
    assert_int_equal(fixture->group.state, CLASSIC_EMPTY);
    assert_int_equal(fixture->group.generation, 2);
    assert_int_equal(fixture->stores, fixture->group.store); /* written down, so that offsets expire in time */
    assert_int_equal(leave(fixture, fixture->clients[0].id, NULL), ERROR_UNKNOWN_MEMBER_ID);
}

static void a_static_member_comes_back_without_a_stop(void **state)
{
    struct fixture *fixture = *state;
    struct client old;

    fixture->clients[0].instance = "i0";
    fixture->clients[1].instance = "i1";
    make_stable(fixture, 2);
    old = fixture->clients[1];
    fixture->clients[1] = (struct client){.instance = "i1"};
    join(fixture, 1, 9);
    assert_int_equal(fixture->clients[1].joins, 0); /* until its new id is written down */
    stored(fixture, ERROR_NONE);
    assert_int_equal(fixture->clients[1].joined.generation_id, 1);
    assert_string_not_equal(fixture->clients[1].id, old.id);
    sync(fixture, 1);
    assert_int_equal(fixture->clients[1].synced.assignment.size, strlen(old.id));
    assert_int_equal(heartbeat(fixture, 0), ERROR_NONE);
    /* The one whose place was taken learns it. */
    fixture->clients[2] = old;
    assert_int_equal(heartbeat(fixture, 2), ERROR_FENCED_INSTANCE_ID);
}

static void a_static_member_that_comes_back_with_other_topics_causes_a_rebalance(void **state)
{
    struct fixture *fixture = *state;

    fixture->clients[0].instance = "i0";
    fixture->clients[1] = (struct client){.instance = "i1", .subscription = STRING("\0\0\0\0\0\2\0\1x\0\1y")};
    make_stable(fixture, 2);
    /* The same topics in another order, and other user data. */
    fixture->clients[1] = (struct client){.instance = "i1", .subscription = STRING("\0\0\0\0\0\2\0\1y\0\1x\0\0\0\1u")};
    join(fixture, 1, 9);
    stored(fixture, ERROR_NONE);
    assert_int_equal(heartbeat(fixture, 0), ERROR_NONE);
    fixture->clients[1] = (struct client){.instance = "i1", .subscription = STRING("\0\0\0\0\0\2\0\1x\0\1z")};
    join(fixture, 1, 9);
    assert_int_equal(heartbeat(fixture, 0), ERROR_REBALANCE_IN_PROGRESS);
    join(fixture, 0, 9);
    assert_int_equal(fixture->clients[1].joined.generation_id, 2);
}

static void a_leader_that_comes_back_does_not_assign_again(void **state)
{
    struct fixture *fixture = *state;

    fixture->clients[0].instance = "i0";
    make_stable(fixture, 1);
    fixture->clients[0] = (struct client){.instance = "i0"};
    join(fixture, 0, 9);
    stored(fixture, ERROR_NONE);
    assert_true(fixture->clients[0].joined.skip_assignment);
    assert_int_equal(fixture->clients[0].joined.members_count, 1);
    fixture->clients[0] = (struct client){.instance = "i0"};
    join(fixture, 0, 8);
    stored(fixture, ERROR_NONE);
    assert_false(string_is(fixture->clients[0].joined.leader, fixture->clients[0].id));
    assert_int_equal(fixture->clients[0].joined.members_count, 0);
}

static void an_administrator_sends_a_static_member_away(void **state)
{
    struct fixture *fixture = *state;

    fixture->clients[0].instance = "i0";
    make_stable(fixture, 2);
    assert_int_equal(leave(fixture, "", "unknown"), ERROR_UNKNOWN_MEMBER_ID);
    assert_int_equal(leave(fixture, "", "i0"), ERROR_NONE);
    assert_int_equal(heartbeat(fixture, 1), ERROR_REBALANCE_IN_PROGRESS);
}

static void the_protocol_is_one_that_all_know(void **state)
{
    struct fixture *fixture = *state;

    fixture->clients[0].protocol = "sticky";
    fixture->clients[1].protocol = "sticky";
    make_stable(fixture, 2);
    assert_true(string_is(fixture->clients[0].joined.protocol_name, "sticky"));
    join_properly(fixture, 2);
    join(fixture, 0, 9);
    join(fixture, 1, 9);
    assert_true(string_is(fixture->clients[0].joined.protocol_name, "range"));
}

static void who_speaks_another_protocol_is_refused(void **state)
{
    struct fixture *fixture = *state;
    struct client *stranger = &fixture->clients[1];
    struct join_group_request_protocols protocol = {.name = STRING("other"), .metadata = bytes_of("", 0)};
    const struct join_group_request request = {.session_timeout_ms = SESSION_MS,
                                               .member_id = STRING(""),
                                               .protocol_type = STRING("consumer"),
                                               .protocols_count = 1,
                                               .protocols = &protocol};
    struct group_step step = step_of(fixture);

    make_stable(fixture, 1);
    list_init(&step.answered);
    stranger->join = (struct group_wait){
        .arena = &fixture->arena, .response = &stranger->joined, .version = 9, .answered = on_joined};
    list_init(&stranger->join.link);
    classic_group_join(&fixture->group, &request, &CLIENT,
                       &stranger->join, &step);
    carry_out(fixture, &step);
    assert_int_equal(stranger->joined.error_code, ERROR_INCONSISTENT_GROUP_PROTOCOL);
}

static void a_full_group_takes_nobody(void **state)
{
    struct fixture *fixture = *state;

    make_stable(fixture, 5);
    join(fixture, 5, 9);
    assert_int_equal(fixture->clients[5].joined.error_code, ERROR_GROUP_MAX_SIZE_REACHED);
    assert_int_equal(heartbeat(fixture, 0), ERROR_NONE);
}

static void a_repeated_join_is_answered_once_more(void **state)
{
    struct fixture *fixture = *state;
    struct client again;

    make_stable(fixture, 2);
    /* A follower that says nothing new gets its generation; a leader has everybody meet again. */
    again = fixture->clients[1];
    join(fixture, 1, 9);
    assert_int_equal(fixture->clients[1].joins, again.joins + 1);
    assert_int_equal(fixture->clients[1].joined.generation_id, 1);
    join(fixture, 0, 9);
    assert_int_equal(heartbeat(fixture, 1), ERROR_REBALANCE_IN_PROGRESS);
}

static void commits_are_for_members_of_the_present_generation(void **state)
{
    struct fixture *fixture = *state;
    const struct group_step step = step_of(fixture);
    struct classic_group *group = &fixture->group;
    struct string id;

    assert_int_equal(classic_group_check_commit(group, STRING(""), STRING_NULL, -1, &step), ERROR_NONE);
    make_stable(fixture, 1);
    id = string_of(fixture->clients[0].id);
    assert_int_equal(classic_group_check_commit(group, STRING(""), STRING_NULL, -1, &step), ERROR_UNKNOWN_MEMBER_ID);
    assert_int_equal(classic_group_check_commit(group, id, STRING_NULL, 1, &step), ERROR_NONE);
    assert_int_equal(classic_group_check_commit(group, id, STRING_NULL, 2, &step), ERROR_ILLEGAL_GENERATION);
    join(fixture, 0, 9);
    assert_int_equal(classic_group_check_commit(group, id, STRING_NULL, 2, &step), ERROR_REBALANCE_IN_PROGRESS);
}

/* The group is read from its record by another coordinator. */
static void take_over(struct fixture *fixture)
{
    struct group_metadata_value value;
    struct classic_group old;

    classic_group_record(&fixture->group, &fixture->arena, &value);
    old = fixture->group;
    classic_group_init(&fixture->group, &fixture->limits, 0);
    classic_group_restore(&fixture->group, &value);
    classic_group_begin(&fixture->group, fixture->now_ms);
    /* A group does not move: the heads of its lists are where its members look for them. */
    old.members.next->previous = &old.members;
    old.members.previous->next = &old.members;
    list_init(&old.pending);
    classic_group_deinit(&old);
}

static void another_coordinator_goes_on_with_what_was_written_down(void **state)
{
    struct fixture *fixture = *state;

    make_stable(fixture, 2);
    take_over(fixture);
    assert_int_equal(heartbeat(fixture, 0), ERROR_NONE);
    assert_int_equal(heartbeat(fixture, 1), ERROR_NONE);
    sync(fixture, 1);
    assert_int_equal(fixture->clients[1].synced.assignment.size, strlen(fixture->clients[1].id));
    pass(fixture, SESSION_MS);
    assert_int_equal(heartbeat(fixture, 0), ERROR_UNKNOWN_MEMBER_ID);
}

static void a_group_that_has_become_too_large_meets_again(void **state)
{
    struct fixture *fixture = *state;

    make_stable(fixture, 2);
    fixture->limits.size_max = 1;
    take_over(fixture);
    assert_int_equal(heartbeat(fixture, 0), ERROR_REBALANCE_IN_PROGRESS);
    join(fixture, 1, 9);
    join(fixture, 0, 9);
    assert_int_equal(fixture->clients[0].joined.error_code, ERROR_GROUP_MAX_SIZE_REACHED);
    assert_int_equal(fixture->clients[1].joined.error_code, ERROR_NONE);
    assert_int_equal(fixture->clients[1].joined.generation_id, 2);
}

int test_classic_group(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(members_that_start_together_share_the_first_generation),
        TEST(nobody_is_told_an_assignment_before_it_is_written_down),
        TEST(an_assignment_that_cannot_be_written_down_is_made_again),
        TEST(a_newcomer_has_the_others_meet_again),
        TEST(who_does_not_come_in_time_is_out),
        TEST(a_silent_member_makes_room),
        TEST(who_does_not_ask_for_his_share_is_out),
        TEST(the_last_one_who_leaves_leaves_an_empty_group),
        TEST(a_static_member_comes_back_without_a_stop),
        TEST(a_static_member_that_comes_back_with_other_topics_causes_a_rebalance),
        TEST(a_leader_that_comes_back_does_not_assign_again),
        TEST(an_administrator_sends_a_static_member_away),
        TEST(the_protocol_is_one_that_all_know),
        TEST(who_speaks_another_protocol_is_refused),
        TEST(a_full_group_takes_nobody),
        TEST(a_repeated_join_is_answered_once_more),
        TEST(commits_are_for_members_of_the_present_generation),
        TEST(another_coordinator_goes_on_with_what_was_written_down),
        TEST(a_group_that_has_become_too_large_meets_again),
    };

    return cmocka_run_group_tests_name("classic_group", tests, NULL, NULL);
}
