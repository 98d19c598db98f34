/* Rules of consumer groups: members by the handful that come, go, fall silent and are slow to give back what they have,
 * and a coordinator that changes in the middle and knows only what was written down. */
#include "common/base/buffer.h"
#include "common/base/memory.h"
#include "common/wire/error.h"
#include "common/wire/writer.h"
#include "storage-node/coordinator/group/classic/consumer_protocol.h"
#include "storage-node/coordinator/group/consumer/consumer_classic.h"
#include "storage-node/coordinator/group/consumer/consumer_members.h"
#include "storage-node/coordinator/group/consumer/consumer_records.h"
#include "tests/unit/coordinator/tests.h"
#include "tests/unit/fixtures/images.h"

#include <stdio.h>

#define CLIENT ((struct group_client){.id = STRING("c"), .host = STRING("/h")})

#define CLIENTS 6
#define TOPICS 2
#define PARTITIONS 12
#define SESSION_MS 45000
#define REBALANCE_MS 120000
/* After that a member that was told to give back stops by itself: so the last answer may have been lost. */
#define OBEY_MS (REBALANCE_MS - SESSION_MS)

/* A member as it sees itself. */
struct client {
    char id[32];
    const char *instance;
    bool alive;
    int32_t epoch;
    bool has[TOPICS][PARTITIONS];
    bool granted[TOPICS][PARTITIONS]; /* the last assignment that it heard of */
    int64_t heard_ms;                 /* the coordinator's last answer */
    int64_t told_ms;                  /* since when it has something to give back */
    int reads;                        /* topics: 1 the first, 2 both */
    int16_t error;                    /* of the last answer */
};

struct fixture {
    struct image_maker maker;
    struct consumer_limits limits;
    struct consumer_group *group;
    struct arena arena;
    struct client clients[CLIENTS];
    struct buffer log; /* records: kind of value, sizes, bytes */
    int64_t now_ms;
    int ids;
};

static int setup(void **state)
{
    struct fixture *fixture = memory_alloc_zero(1, sizeof(*fixture));

    image_maker_init(&fixture->maker);
    maker_add_topic(&fixture->maker, "a", 1, PARTITIONS, 1);
    maker_add_topic(&fixture->maker, "b", 2, PARTITIONS, 1);
    maker_apply(&fixture->maker);
    fixture->limits = (struct consumer_limits){
        .size_max = 5, .session_timeout_ms = SESSION_MS, .heartbeat_interval_ms = 5000};
    fixture->group = consumer_group_create();
    arena_init(&fixture->arena, SIZE_MAX / 2);
    buffer_init(&fixture->log);
    fixture->now_ms = 1000;
    for (int i = 0; i < CLIENTS; i++) {
        fixture->clients[i].reads = 1;
    }
    *state = fixture;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *fixture = *state;

    consumer_group_destroy(fixture->group);
    image_maker_deinit(&fixture->maker);
    arena_deinit(&fixture->arena);
    buffer_deinit(&fixture->log);
    memory_free(fixture);
    return 0;
}

static struct group_step step_of(struct fixture *fixture)
{
    return (struct group_step){.now_ms = fixture->now_ms,
                               .wall_ms = fixture->now_ms,
                               .image = fixture->maker.image,
                               .consumer = &fixture->limits};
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
    consumer_group_write(fixture->group, &record);
    record_end(&record);
    assert_false(consumer_group_is_dirty(fixture->group));
}

/* What the next coordinator makes of the log. */
static struct consumer_group *replayed(struct fixture *fixture)
{
    struct consumer_group *group = consumer_group_create();
    size_t at = 0;

    while (at < fixture->log.size) {
        struct epoch_record_key name;
        struct reader reader;
        size_t sizes[3];
        struct bytes value;

        memcpy(sizes, fixture->log.data + at, sizeof(sizes));
        at += sizeof(sizes);
        reader_init(&reader, bytes_of(fixture->log.data + at, sizes[0]), &fixture->arena);
        assert_true(epoch_record_read_key(&CONSUMER_GROUP_OPS, read_int16(&reader), &reader, &name));
        assert_true(string_is(name.group_id, "g"));
        value = sizes[2] ? bytes_of(fixture->log.data + at + sizes[0], sizes[1]) : BYTES_NULL;
        assert_true(consumer_group_replay(group, &name, value, &fixture->arena));
        at += sizes[0] + sizes[1];
    }
    CONSUMER_GROUP_OPS.begin(group, &(struct group_step){.now_ms = fixture->now_ms, .consumer = &fixture->limits});
    return group;
}

static void fail_over(struct fixture *fixture)
{
    struct consumer_group *next = replayed(fixture);

    consumer_group_destroy(fixture->group);
    fixture->group = next;
}

/* --- members --- */

/* Partitions that the client has and was told to give back. */
static bool holds_back(const struct client *client)
{
    for (int t = 0; t < TOPICS; t++) {
        for (int p = 0; p < PARTITIONS; p++) {
            if (client->has[t][p] && !client->granted[t][p]) {
                return true;
            }
        }
    }
    return false;
}

static void lose_all(struct client *client)
{
    memset(client->has, 0, sizeof(client->has));
    memset(client->granted, 0, sizeof(client->granted));
}

static void hear_assignment(struct client *client, int64_t now_ms,
                            const struct consumer_group_heartbeat_response_assignment *assignment)
{
    client->told_ms = holds_back(client) ? client->told_ms : now_ms;
    memset(client->granted, 0, sizeof(client->granted));
    for (int32_t i = 0; i < assignment->topic_partitions_count; i++) {
        const int topic = assignment->topic_partitions[i].topic_id.data[15] - 1;

        for (int32_t k = 0; k < assignment->topic_partitions[i].partitions_count; k++) {
            client->granted[topic][assignment->topic_partitions[i].partitions[k]] = true;
        }
    }
}

/* Also what it is about to begin with: else that could go to another one while the answer that says so is lost. */
static void tell_owned(struct fixture *fixture, const struct client *client,
                       struct consumer_group_heartbeat_request *request)
{
    request->topic_partitions =
        arena_need(&fixture->arena, TOPICS, sizeof(*request->topic_partitions));
    request->topic_partitions_count = 0;
    for (int t = 0; t < TOPICS; t++) {
        struct consumer_group_heartbeat_request_topic_partitions *row =
            &request->topic_partitions[request->topic_partitions_count];

        row->topic_id = maker_topic_id((uint8_t)(t + 1));
        row->partitions = arena_need(&fixture->arena, PARTITIONS, sizeof(int32_t));
        row->partitions_count = 0;
        for (int p = 0; p < PARTITIONS; p++) {
            if (client->has[t][p] || client->granted[t][p]) {
                row->partitions[row->partitions_count++] = p;
            }
        }
        request->topic_partitions_count += row->partitions_count > 0 ? 1 : 0;
    }
}

/* One heartbeat with everything in it. `lost`: the answer does not arrive. */
static void beat(struct fixture *fixture, int index, bool lost)
{
    static struct string names[] = {{"a", 1}, {"b", 1}};
    struct client *client = &fixture->clients[index];
    struct group_step step = step_of(fixture);
    struct consumer_group_heartbeat_response response;
    struct consumer_group_heartbeat_request request;

    consumer_group_heartbeat_request_init(&request);
    consumer_group_heartbeat_response_init(&response);
    request.group_id = STRING("g");
    request.member_id = string_of(client->id);
    request.member_epoch = client->epoch;
    request.instance_id = string_of(client->instance);
    request.rebalance_timeout_ms = REBALANCE_MS;
    request.subscribed_topic_names = names;
    request.subscribed_topic_names_count = client->reads;
    tell_owned(fixture, client, &request);
    consumer_group_heartbeat(fixture->group, &request, &CLIENT, &response,
                             &fixture->arena, &step);
    if (lost) {
        return;
    }
    client->error = response.error_code;
    if (response.error_code == ERROR_NONE) {
        client->heard_ms = fixture->now_ms;
        client->epoch = response.member_epoch;
        if (response.assignment != NULL) {
            hear_assignment(client, fixture->now_ms, response.assignment);
        }
    } else if (response.error_code == ERROR_FENCED_MEMBER_EPOCH || response.error_code == ERROR_UNKNOWN_MEMBER_ID) {
        client->epoch = 0;
        lose_all(client);
    }
}

/* The client gives back what it is to give back, and then begins with what it was given. */
static void obey(struct client *client)
{
    if (holds_back(client)) {
        for (int t = 0; t < TOPICS; t++) {
            for (int p = 0; p < PARTITIONS; p++) {
                client->has[t][p] = client->has[t][p] && client->granted[t][p];
            }
        }
        return;
    }
    memcpy(client->has, client->granted, sizeof(client->has));
}

static void start(struct fixture *fixture, int index)
{
    struct client *client = &fixture->clients[index];
    const int reads = client->reads;
    const char *instance = client->instance;

    *client = (struct client){.alive = true, .reads = reads, .instance = instance, .heard_ms = fixture->now_ms};
    snprintf(client->id, sizeof(client->id), "member-%d", ++fixture->ids);
}

static void leave(struct fixture *fixture, int index, int32_t epoch)
{
    struct client *client = &fixture->clients[index];
    struct group_step step = step_of(fixture);
    struct consumer_group_heartbeat_response response;
    struct consumer_group_heartbeat_request request;

    consumer_group_heartbeat_request_init(&request);
    consumer_group_heartbeat_response_init(&response);
    request.group_id = STRING("g");
    request.member_id = string_of(client->id);
    request.instance_id = string_of(client->instance);
    request.member_epoch = epoch;
    consumer_group_heartbeat(fixture->group, &request, &CLIENT, &response,
                             &fixture->arena, &step);
    client->error = response.error_code;
    client->alive = false;
    lose_all(client);
}

static void pass(struct fixture *fixture, int64_t ms)
{
    struct group_step step;

    fixture->now_ms += ms;
    for (int i = 0; i < CLIENTS; i++) {
        struct client *client = &fixture->clients[i];

        /* Who has heard nothing for so long takes itself for out. */
        if (fixture->now_ms - client->heard_ms >= SESSION_MS ||
            (holds_back(client) && fixture->now_ms - client->told_ms >= OBEY_MS)) {
            lose_all(client);
        }
    }
    step = step_of(fixture);
    if (fixture->group->base.next_ms <= fixture->now_ms) {
        CONSUMER_GROUP_OPS.tick(fixture->group, &step);
    }
}

static int count(const struct client *client)
{
    int sum = 0;

    for (int t = 0; t < TOPICS; t++) {
        for (int p = 0; p < PARTITIONS; p++) {
            sum += client->has[t][p] ? 1 : 0;
        }
    }
    return sum;
}

/* C1, as the members see it. */
static void assert_one_owner(const struct fixture *fixture)
{
    for (int t = 0; t < TOPICS; t++) {
        for (int p = 0; p < PARTITIONS; p++) {
            int owners = 0;

            for (int i = 0; i < CLIENTS; i++) {
                owners += fixture->clients[i].has[t][p] ? 1 : 0;
            }
            assert_in_range(owners, 0, 1);
        }
    }
}

static void settle(struct fixture *fixture)
{
    for (int round = 0; round < 12; round++) {
        for (int i = 0; i < CLIENTS; i++) {
            if (fixture->clients[i].alive) {
                beat(fixture, i, false);
                obey(&fixture->clients[i]);
                assert_one_owner(fixture);
            }
        }
        pass(fixture, 5000);
    }
}

/* --- tests --- */

static void members_share(void **state)
{
    struct fixture *fixture = *state;

    start(fixture, 0);
    settle(fixture);
    assert_int_equal(count(&fixture->clients[0]), PARTITIONS);
    assert_string_equal(CONSUMER_GROUP_OPS.state_name(fixture->group), "Stable");
    start(fixture, 1);
    start(fixture, 2);
    settle(fixture);
    for (int i = 0; i < 3; i++) {
        assert_int_equal(count(&fixture->clients[i]), PARTITIONS / 3);
    }
    leave(fixture, 1, MEMBER_EPOCH_LEAVE);
    settle(fixture);
    assert_int_equal(count(&fixture->clients[0]), PARTITIONS / 2);
    assert_int_equal(count(&fixture->clients[2]), PARTITIONS / 2);
}

static void who_is_silent_is_out(void **state)
{
    struct fixture *fixture = *state;

    start(fixture, 0);
    start(fixture, 1);
    settle(fixture);
    fixture->clients[1].alive = false;
    for (int i = 0; i < 4; i++) {
        settle(fixture);
    }
    assert_int_equal(count(&fixture->clients[0]), PARTITIONS);
    fixture->clients[1].alive = true;
    beat(fixture, 1, false);
    assert_int_equal(fixture->clients[1].error, ERROR_UNKNOWN_MEMBER_ID);
    settle(fixture);
    assert_int_equal(count(&fixture->clients[1]), PARTITIONS / 2);
}

static void a_group_may_be_full(void **state)
{
    struct fixture *fixture = *state;

    for (int i = 0; i < CLIENTS; i++) {
        start(fixture, i);
        beat(fixture, i, false);
        assert_int_equal(fixture->clients[i].error, i < 5 ? ERROR_NONE : ERROR_GROUP_MAX_SIZE_REACHED);
    }
}

static void a_static_member_keeps_its_place(void **state)
{
    struct fixture *fixture = *state;
    bool had[TOPICS][PARTITIONS];
    int32_t epoch;

    fixture->clients[0].instance = "i0";
    start(fixture, 0);
    start(fixture, 1);
    settle(fixture);
    epoch = fixture->group->base.epoch;
    memcpy(had, fixture->clients[0].has, sizeof(had));
    start(fixture, 0);
    beat(fixture, 0, false);
    assert_int_equal(fixture->clients[0].error, ERROR_UNRELEASED_INSTANCE_ID);
    snprintf(fixture->clients[0].id, sizeof(fixture->clients[0].id), "member-1");
    leave(fixture, 0, MEMBER_EPOCH_AWAY);
    assert_int_equal(fixture->clients[0].error, ERROR_NONE);
    start(fixture, 0);
    settle(fixture);
    assert_int_equal(fixture->group->base.epoch, epoch);
    assert_memory_equal(had, fixture->clients[0].has, sizeof(had));
}

static void the_fenced_cannot_commit(void **state)
{
    struct fixture *fixture = *state;
    struct group_commit commit = {.member_id = STRING("member-1"), .version = 9};
    struct group_commit unknown = {.member_id = STRING("x"), .version = 9};
    int32_t old;

    start(fixture, 0);
    settle(fixture);
    old = fixture->clients[0].epoch;
    commit.epoch = old;
    assert_int_equal(CONSUMER_GROUP_OPS.check_commit(fixture->group, &commit, NULL), ERROR_NONE);
    commit.epoch = old + 1;
    assert_int_equal(CONSUMER_GROUP_OPS.check_commit(fixture->group, &commit, NULL), ERROR_STALE_MEMBER_EPOCH);
    unknown.epoch = old;
    assert_int_equal(CONSUMER_GROUP_OPS.check_commit(fixture->group, &unknown, NULL), ERROR_UNKNOWN_MEMBER_ID);
    start(fixture, 1);
    settle(fixture);
    /* With its old epoch it may commit what it has kept, and nothing else. */
    commit.epoch = old;
    assert_int_equal(CONSUMER_GROUP_OPS.check_commit(fixture->group, &commit, NULL), ERROR_NONE);
    assert_true(commit.old_epoch);
    for (int32_t p = 0; p < PARTITIONS; p++) {
        assert_int_equal(CONSUMER_GROUP_OPS.check_partition(fixture->group, &commit, STRING_NULL, maker_topic_id(1), p),
                         fixture->clients[0].has[0][p] ? ERROR_NONE : ERROR_STALE_MEMBER_EPOCH);
    }
}

/* --- members of the classic protocol --- */

/* What such a consumer says: version 1, topic "a", no words of an assignor's, and what it has. */
static struct bytes classic_metadata(struct fixture *fixture, const struct client *client)
{
    struct writer writer;
    struct string copy;

    writer_init(&writer);
    write_int16(&writer, 1);
    write_int32(&writer, 1);
    write_string(&writer, STRING("a"), false);
    write_int32(&writer, -1);
    write_int32(&writer, 1);
    write_string(&writer, STRING("a"), false);
    write_int32(&writer, count(client));
    for (int32_t p = 0; p < PARTITIONS; p++) {
        if (client->has[0][p]) {
            write_int32(&writer, p);
        }
    }
    copy = arena_copy_string(&fixture->arena, (struct string){(const char *)writer.buffer.data, writer.buffer.size});
    writer_deinit(&writer);
    return bytes_of_string(copy);
}

/* JoinGroup and SyncGroup; then it gives back what it is not to have any more, and begins with the rest. */
static void join_classic(struct fixture *fixture, struct client *client)
{
    struct join_group_request_protocols protocol = {STRING("cooperative-sticky"), classic_metadata(fixture, client)};
    const struct join_group_request join = {.member_id = string_of(client->id),
                                            .session_timeout_ms = SESSION_MS,
                                            .rebalance_timeout_ms = REBALANCE_MS,
                                            .protocol_type = STRING("consumer"),
                                            .protocols_count = 1,
                                            .protocols = &protocol};
    struct sync_group_request sync = {.member_id = string_of(client->id)};
    struct join_group_response joined;
    struct sync_group_response synced;
    struct group_wait wait = {.arena = &fixture->arena, .response = &joined, .version = 9};
    struct group_step step = step_of(fixture);
    const struct member_assignment *holdings;

    list_init(&step.answered);
    list_init(&wait.link);
    join_group_response_init(&joined);
    sync_group_response_init(&synced);
    consumer_group_join_classic(fixture->group, &join, &CLIENT, &wait,
                                &step);
    assert_int_equal(joined.error_code, ERROR_NONE);
    client->epoch = sync.generation_id = joined.generation_id;
    wait.response = &synced;
    consumer_group_sync_classic(fixture->group, &sync, &wait, &step);
    assert_int_equal(synced.error_code, ERROR_NONE);
    assert_true(classic_assignment_read(synced.assignment, protocol.name, fixture->maker.image, &fixture->arena,
                                        &holdings));
    memset(client->has, 0, sizeof(client->has));
    for (int32_t i = 0; holdings->count > 0 && i < holdings->topics[0].count; i++) {
        client->has[0][holdings->topics[0].partitions[i]] = true;
    }
}

static void beat_classic(struct fixture *fixture, struct client *client)
{
    const struct heartbeat_request request = {.member_id = string_of(client->id), .generation_id = client->epoch};
    const struct group_step step = step_of(fixture);
    const int16_t error = consumer_group_heartbeat_classic(fixture->group, &request, &step);

    if (error == ERROR_REBALANCE_IN_PROGRESS) {
        join_classic(fixture, client);
    } else {
        assert_int_equal(error, ERROR_NONE);
    }
}

static void members_of_both_protocols_share(void **state)
{
    struct fixture *fixture = *state;
    struct client *classic = &fixture->clients[1];

    start(fixture, 0);
    settle(fixture);
    start(fixture, 1);
    join_classic(fixture, classic);
    assert_false(consumer_group_is_classic(fixture->group));
    for (int i = 0; i < 8; i++) {
        beat(fixture, 0, false);
        obey(&fixture->clients[0]);
        assert_one_owner(fixture);
        beat_classic(fixture, classic);
        assert_one_owner(fixture);
        write_down(fixture);
        fail_over(fixture);
    }
    assert_int_equal(count(&fixture->clients[0]), PARTITIONS / 2);
    assert_int_equal(count(classic), PARTITIONS / 2);
    leave(fixture, 0, MEMBER_EPOCH_LEAVE);
    assert_true(consumer_group_is_classic(fixture->group));
}

static void one_event(struct fixture *fixture, struct prng *prng)
{
    const int index = (int)prng_below(prng, 5);
    struct client *client = &fixture->clients[index];

    switch (prng_below(prng, 16)) {
    case 0:
        if (!client->alive) {
            start(fixture, index);
        }
        break;
    case 1:
        if (client->alive) {
            leave(fixture, index, MEMBER_EPOCH_LEAVE);
        }
        break;
    case 2:
        client->alive = false; /* without a word; it still works until it takes itself for out */
        break;
    case 3:
        client->reads = 1 + (int)prng_below(prng, 2);
        break;
    case 4:
        write_down(fixture);
        fail_over(fixture);
        break;
    case 5:
        pass(fixture, (int64_t)prng_below(prng, 20000));
        break;
    default:
        if (client->alive) {
            beat(fixture, index, prng_below(prng, 8) == 0);
        }
        if (prng_below(prng, 2) == 0) {
            obey(client);
        }
        break;
    }
}

/* Whatever happens: nobody has what another one has, and those who stay come to a fair share. */
static void a_partition_has_one_owner(void **state)
{
    struct fixture *fixture = *state;
    struct prng prng;

    for (uint64_t seed = 0; seed < 300; seed++) {
        prng_init(&prng, seed);
        for (int i = 0; i < 150; i++) {
            one_event(fixture, &prng);
            assert_one_owner(fixture);
            write_down(fixture);
        }
        for (int i = 0; i < CLIENTS; i++) {
            fixture->clients[i].reads = 1;
        }
        if (!fixture->clients[0].alive) {
            start(fixture, 0);
        }
        for (int i = 0; i < 3; i++) {
            settle(fixture);
        }
        assert_string_equal(CONSUMER_GROUP_OPS.state_name(fixture->group), "Stable");
        for (int i = 0; i < CLIENTS; i++) {
            const int share = PARTITIONS / fixture->group->base.member_count;

            if (fixture->clients[i].alive) {
                assert_in_range(count(&fixture->clients[i]), share, share + 1);
            }
        }
        buffer_clear(&fixture->log);
        teardown(state);
        setup(state);
        fixture = *state;
    }
}

static void resolve_pattern(struct consumer_group *group)
{
    struct consumer_pattern *pattern = consumer_pattern_need(group, STRING("b+"));
    const struct string topic = STRING("b");

    consumer_pattern_set_topics(group, pattern, &topic, 1);
    pattern->resolved = true;
    pattern->changed = true;
}

/* The coordinator resolves a pattern before it knows whether it accepts the heartbeat that brings it. */
static void a_pattern_without_members_subscribes_to_nothing(void **state)
{
    struct fixture *fixture = *state;

    resolve_pattern(fixture->group);
    assert_false(consumer_group_reads(fixture->group, STRING("b")));
    write_down(fixture);
    assert_false(consumer_group_reads(fixture->group, STRING("b")));
}

/* The log has the tombstone of a static member's old id before the record of its new one. */
static void a_pattern_keeps_its_topics_when_a_replacement_is_replayed(void **state)
{
    struct fixture *fixture = *state;
    struct consumer_member *member = epoch_member_need(&fixture->group->base, STRING("old"));

    resolve_pattern(fixture->group);
    assert_true(consumer_member_set_pattern(fixture->group, member, STRING("b+")));
    epoch_member_changed(&member->base, MEMBER_CHANGE_ALL);
    write_down(fixture);
    epoch_member_replace(&member->base, STRING("new"));
    write_down(fixture);
    fail_over(fixture);
    assert_true(consumer_group_reads(fixture->group, STRING("b")));
}

int test_consumer_group(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(members_share, setup, teardown),
        cmocka_unit_test_setup_teardown(who_is_silent_is_out, setup, teardown),
        cmocka_unit_test_setup_teardown(a_group_may_be_full, setup, teardown),
        cmocka_unit_test_setup_teardown(a_static_member_keeps_its_place, setup, teardown),
        cmocka_unit_test_setup_teardown(the_fenced_cannot_commit, setup, teardown),
        cmocka_unit_test_setup_teardown(members_of_both_protocols_share, setup, teardown),
        cmocka_unit_test_setup_teardown(a_partition_has_one_owner, setup, teardown),
        cmocka_unit_test_setup_teardown(a_pattern_without_members_subscribes_to_nothing, setup, teardown),
        cmocka_unit_test_setup_teardown(a_pattern_keeps_its_topics_when_a_replacement_is_replayed, setup, teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
