/* The conversion between classic groups and consumer groups. */
#include "common/base/memory.h"
#include "common/wire/error.h"
#include "storage-node/coordinator/group/classic/classic_members.h"
#include "storage-node/coordinator/group/consumer/consumer_classic.h"
#include "tests/unit/coordinator/tests.h"
#include "tests/unit/fixtures/images.h"

#define SESSION_MS 10000
#define REBALANCE_MS 5000
#define GENERATION 4

struct fixture {
    struct image_maker maker;
    struct classic_limits limits;
    struct classic_group classic;
    struct consumer_group *consumer;
    struct arena arena;
    struct group_step step;
};

static int setup(void **state)
{
    struct fixture *fixture = memory_alloc_zero(1, sizeof(*fixture));

    image_maker_init(&fixture->maker);
    maker_add_topic(&fixture->maker, "t", 1, 2, 1);
    maker_apply(&fixture->maker);
    fixture->limits.size_max = 5;
    classic_group_init(&fixture->classic, &fixture->limits, 0);
    fixture->consumer = consumer_group_create();
    arena_init(&fixture->arena, SIZE_MAX / 2);
    fixture->step = (struct group_step){.now_ms = 1000, .wall_ms = 1000, .image = fixture->maker.image};
    list_init(&fixture->step.answered);
    *state = fixture;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *fixture = *state;

    consumer_group_destroy(fixture->consumer);
    classic_group_deinit(&fixture->classic);
    image_maker_deinit(&fixture->maker);
    arena_deinit(&fixture->arena);
    memory_free(fixture);
    return 0;
}

/* Restores a classic group whose only member is "m". */
static void restore_member(struct fixture *fixture, struct string protocol, struct bytes subscription,
                           struct bytes assignment)
{
    struct group_metadata_value_members member = {.member_id = STRING("m"),
                                                  .client_id = STRING("c"),
                                                  .client_host = STRING("/h"),
                                                  .rebalance_timeout = REBALANCE_MS,
                                                  .session_timeout = SESSION_MS,
                                                  .subscription = subscription,
                                                  .assignment = assignment};
    const struct group_metadata_value value = {.protocol_type = STRING("consumer"),
                                               .generation = GENERATION,
                                               .protocol = protocol,
                                               .leader = STRING("m"),
                                               .members_count = 1,
                                               .members = &member};

    classic_group_restore(&fixture->classic, &value);
}

/* The member subscribes to the topic "t" and owns no partition. */
static void restore_one_member(struct fixture *fixture, struct string protocol)
{
    static const uint8_t subscription[] = {0, 0, 0, 0, 0, 1, 0, 1, 't', 0xff, 0xff, 0xff, 0xff};

    restore_member(fixture, protocol, bytes_of(subscription, sizeof(subscription)), BYTES_NULL);
}

/* A new coordinator knows only the record. Unless it rebalances, the topic's partitions never get an owner. */
static void a_downgraded_group_rebalances_after_a_failover(void **state)
{
    struct fixture *fixture = *state;
    const struct heartbeat_request heartbeat = {.member_id = STRING("m"), .generation_id = GENERATION};
    struct group_metadata_value value;

    restore_one_member(fixture, STRING("range"));
    assert_true(consumer_group_from_classic(fixture->consumer, &fixture->classic, &fixture->step));
    consumer_group_to_classic(fixture->consumer, &fixture->step, &fixture->arena, &value);
    classic_group_restore(&fixture->classic, &value);
    classic_group_begin(&fixture->classic, fixture->step.now_ms);
    assert_int_equal(classic_group_heartbeat(&fixture->classic, &heartbeat, &fixture->step),
                     ERROR_REBALANCE_IN_PROGRESS);
    assert_int_equal(fixture->classic.next_ms, fixture->step.now_ms + REBALANCE_MS);
    /* The member can commit before it rejoins. */
    assert_int_equal(
        classic_group_check_commit(&fixture->classic, STRING("m"), STRING_NULL, GENERATION, &fixture->step),
        ERROR_NONE);
}

static void a_member_without_protocols_prevents_an_upgrade(void **state)
{
    struct fixture *fixture = *state;
    struct classic_member *member;

    restore_one_member(fixture, STRING_NULL);
    member = classic_member_find(&fixture->classic, STRING("m"));
    assert_int_equal(member->protocol_count, 0);
    /* A read of the empty array now faults without a sanitizer too. */
    memory_free(member->protocols);
    member->protocols = NULL;
    assert_false(consumer_group_from_classic(fixture->consumer, &fixture->classic, &fixture->step));
}

/* After the first round of a cooperative rebalance, "m" is assigned partition 0 and still owns partition 1. */
static void an_upgrade_keeps_a_cooperative_revocation_pending(void **state)
{
    static const uint8_t owns_both[] = {0, 1, 0, 0, 0, 1, 0, 1, 't', 0xff, 0xff, 0xff, 0xff, 0, 0, 0,
                                        1, 0, 1, 't', 0, 0, 0, 2, 0, 0, 0, 0, 0, 0, 0, 1};
    static const uint8_t first_only[] = {0, 1, 0, 0, 0, 1, 0, 1, 't', 0, 0, 0, 1, 0, 0, 0, 0, 0xff, 0xff, 0xff, 0xff};
    struct fixture *fixture = *state;
    const struct uuid topic = topic_image_id(image_topic_by_name(fixture->maker.image, STRING("t")));
    const struct heartbeat_request heartbeat = {.member_id = STRING("m"), .generation_id = GENERATION};
    struct consumer_member *member;

    restore_member(fixture, STRING("cooperative-sticky"), bytes_of(owns_both, sizeof(owns_both)),
                   bytes_of(first_only, sizeof(first_only)));
    assert_true(consumer_group_from_classic(fixture->consumer, &fixture->classic, &fixture->step));
    assert_true(consumer_group_owned(fixture->consumer, topic, 1));
    assert_int_equal(consumer_group_heartbeat_classic(fixture->consumer, &heartbeat, &fixture->step),
                     ERROR_REBALANCE_IN_PROGRESS);

    /* It rejoins with only its assignment, which releases the other partition. */
    member = epoch_member_find(&fixture->consumer->base, STRING("m"));
    (void)consumer_member_reconcile(fixture->consumer, member, member->assigned, false, &fixture->step);
    assert_true(consumer_group_owned(fixture->consumer, topic, 0));
    assert_false(consumer_group_owned(fixture->consumer, topic, 1));
}

int test_protocol_migration(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_downgraded_group_rebalances_after_a_failover, setup, teardown),
        cmocka_unit_test_setup_teardown(a_member_without_protocols_prevents_an_upgrade, setup, teardown),
        cmocka_unit_test_setup_teardown(an_upgrade_keeps_a_cooperative_revocation_pending, setup, teardown),
    };

    return cmocka_run_group_tests_name("protocol_migration", tests, NULL, NULL);
}
