/* Metadata responses for all topics, which come from cached listings. Those for named topics never do, so they show
 * what is right. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/base/memory.h"
#include "common/base/prng.h"
#include "common/config/cluster/reported_settings.h"
#include "tests/unit/server/box.h"
#include "wire/metadata.h"

#define TOPICS 8
#define PARTITIONS 300
#define VERSION_MAX 13
#define ALL_VISIBLE UINT32_MAX

static const char *const NAMES[TOPICS] = {"a", "b", "c", "d", "e", "f", "g", "h"};

struct fixture {
    struct box box;
    uint8_t ids[TOPICS]; /* 0: the topic is deleted */
    uint8_t last_id;
};

static int32_t leader_of(size_t topic)
{
    return 2 + (int32_t)(topic % 2);
}

static void create_topic(struct fixture *fixture, size_t topic)
{
    fixture->ids[topic] = ++fixture->last_id;
    fixture->box.maker.directory = maker_topic_id((uint8_t)(100 + leader_of(topic)));
    /* Some topics are small enough to be copied into a response. */
    maker_add_topic(&fixture->box.maker, NAMES[topic], fixture->ids[topic], topic % 3 == 1 ? 2 : PARTITIONS,
                    leader_of(topic));
}

static int setup(void **state)
{
    struct fixture *fixture = memory_alloc_zero(1, sizeof(*fixture));

    box_init(&fixture->box);
    for (int32_t id = 1; id <= 3; id++) {
        maker_add_broker(&fixture->box.maker, id, "host", false);
    }
    for (size_t topic = 0; topic < TOPICS; topic++) {
        create_topic(fixture, topic);
    }
    box_tell(&fixture->box);
    *state = fixture;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *fixture = *state;

    threshold_source = NULL;
    box_deinit(&fixture->box);
    memory_free(fixture);
    return 0;
}

/* Asks for all topics on a new connection, which reads `window` bytes. */
static struct fake_stream *ask_all(struct fixture *fixture, uint32_t listener, int16_t version, size_t window)
{
    struct fake_stream *stream = box_connect(&fixture->box, listener);
    struct metadata_request request;

    metadata_request_init(&request);
    request.topics_count = version == 0 ? 0 : -1;
    stream->window = window;
    box_send(&fixture->box, stream, API_METADATA, version, &request);
    world_sleep(&fixture->box.world, 200 * NS_PER_MS); /* a request waits for the election after a lost leader */
    return stream;
}

/* `visible` has a bit for each of NAMES. */
static void assert_lists(struct fixture *fixture, uint32_t listener, int16_t version, uint32_t visible)
{
    struct fake_stream *named = box_connect(&fixture->box, listener);
    struct metadata_request_topics topics[TOPICS] = {0};
    struct metadata_request request;

    metadata_request_init(&request);
    request.topics = topics;
    request.topics_count = 0;
    for (size_t topic = 0; topic < TOPICS; topic++) {
        if (fixture->ids[topic] != 0 && (visible >> topic & 1) != 0) {
            topics[request.topics_count++].name = string_of(NAMES[topic]);
        }
    }
    box_send(&fixture->box, named, API_METADATA, version, &request);
    struct fake_stream *all = ask_all(fixture, listener, version, SIZE_MAX);

    assert_true(named->out.size > 0);
    assert_int_equal(all->out.size, named->out.size);
    assert_memory_equal(all->out.data, named->out.data, named->out.size);
    stream_end(named);
    stream_end(all);
}

/* The third listener is one that no broker has. */
static void each_version_and_listener_has_its_own_listing(void **state)
{
    for (int16_t version = 0; version <= VERSION_MAX; version++) {
        for (uint32_t i = 0; i < 6; i++) {
            assert_lists(*state, i % 3, version, ALL_VISIBLE);
        }
    }
}

static void change_broker(struct image_maker *maker, int32_t id, bool fenced, bool directory_lost)
{
    struct broker_registration_change_record *record =
        record_list_add(&maker->records, METADATA_BROKER_REGISTRATION_CHANGE_RECORD);

    record->broker_id = id;
    record->broker_epoch = 100 + id;
    record->fenced = fenced ? 1 : -1;
    record->log_dirs_count = 1;
    record->log_dirs = arena_need(&maker->arena, 1, sizeof(*record->log_dirs));
    record->log_dirs[0] = maker_topic_id((uint8_t)(directory_lost ? 200 : 100 + id));
}

static void change_something(struct fixture *fixture, struct prng *prng)
{
    struct image_maker *maker = &fixture->box.maker;
    const size_t topic = prng_below(prng, TOPICS);
    const uint64_t kind = prng_below(prng, 5);
    const uint8_t id = fixture->ids[topic];

    if (id == 0) {
        create_topic(fixture, topic);
    } else if (kind == 0) {
        maker_remove_topic(maker, id);
        fixture->ids[topic] = 0;
    } else if (kind == 1) {
        maker_add_partition(maker, id, topic_image_partition_count(image_topic_by_id(maker->image, maker_topic_id(id))),
                            leader_of(topic));
    } else if (kind == 2) {
        const uint64_t bits = prng_below(prng, 4);

        change_broker(maker, leader_of(topic), (bits & 1) != 0, (bits & 2) != 0);
    } else {
        maker_lead(maker, id, 1, kind == 3 ? -1 : leader_of(topic));
    }
    box_tell(&fixture->box);
}

static void a_listing_follows_every_change(void **state)
{
    struct prng prng;

    prng_init(&prng, 1);
    for (int i = 0; i < 300; i++) {
        change_something(*state, &prng);
        assert_lists(*state, 0, VERSION_MAX, ALL_VISIBLE);
        if (i % 20 == 0) {
            assert_lists(*state, 1, VERSION_MAX, ALL_VISIBLE);
        }
    }
}

static void a_listing_follows_a_lost_leader_without_a_metadata_change(void **state)
{
    struct fixture *fixture = *state;

    assert_lists(fixture, 0, VERSION_MAX, ALL_VISIBLE);
    disconnected_nodes_add(&fixture->box.service.lost, 102, fixture->box.shards[0].env);
    assert_lists(fixture, 0, VERSION_MAX, ALL_VISIBLE);
    world_sleep(&fixture->box.world, NS_PER_SECOND);
    assert_lists(fixture, 0, VERSION_MAX, ALL_VISIBLE);
}

static void a_client_gets_only_the_topics_that_it_may_describe(void **state)
{
    static const size_t order[] = {1, 3, 7, 4, 0};
    struct fixture *fixture = *state;
    struct image_maker *maker = &fixture->box.maker;
    uint32_t visible = 0;

    assert_lists(fixture, 0, VERSION_MAX, ALL_VISIBLE);
    maker_add_config(maker, CONFIG_BROKER, REPORTED_CLUSTER_RESOURCE, REPORTED_AUTHORIZER, "nodes");
    box_tell(&fixture->box);
    assert_lists(fixture, 0, VERSION_MAX, visible);
    for (size_t i = 0; i < ARRAY_COUNT(order); i++) {
        const struct acl acl = {string_of(NAMES[order[i]]), RPC_ANONYMOUS, STRING("*"), ACL_TOPIC, ACL_LITERAL,
                                ACL_DESCRIBE, ACL_ALLOW};

        acl_record_add(&maker->records, &(struct stored_acl){acl, maker_topic_id((uint8_t)(i + 1))});
        box_tell(&fixture->box);
        visible |= 1U << order[i];
        assert_lists(fixture, 0, VERSION_MAX, visible);
    }
}

/* Where the topics of the response lie that waits to be sent. */
static const uint8_t *unsent_topics(const struct fake_stream *stream)
{
    assert_false(list_empty(&stream->sends));
    const struct send *send = LIST_ENTRY(stream->sends.next, struct send, link);

    assert_int_equal(send->part_count, 3);
    return send->parts[1].data;
}

static int64_t share_little(const char *name, int64_t usual, int64_t least, int64_t most)
{
    (void)least;
    return strcmp(name, "metadata.shared_bytes") == 0 ? most : usual;
}

static void slow_clients_share_a_listing_up_to_a_bound(void **state)
{
    struct fixture *fixture = *state;
    const struct fake_stream *fast = ask_all(fixture, 0, VERSION_MAX, SIZE_MAX);
    struct fake_stream *slow[3];

    for (size_t i = 0; i < ARRAY_COUNT(slow); i++) {
        threshold_source = i == 2 ? share_little : NULL;
        slow[i] = ask_all(fixture, 0, VERSION_MAX, 0);
    }
    assert_ptr_equal(unsent_topics(slow[0]), unsent_topics(slow[1]));
    assert_ptr_not_equal(unsent_topics(slow[0]), unsent_topics(slow[2]));
    maker_lead(&fixture->box.maker, fixture->ids[0], 0, -1);
    box_tell(&fixture->box);
    assert_lists(fixture, 0, VERSION_MAX, ALL_VISIBLE);
    for (size_t i = 0; i < ARRAY_COUNT(slow); i++) {
        slow[i]->window = SIZE_MAX;
        world_run(&fixture->box.world);
        assert_int_equal(slow[i]->out.size, fast->out.size);
        assert_memory_equal(slow[i]->out.data, fast->out.data, fast->out.size);
    }
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(each_version_and_listener_has_its_own_listing),
        TEST(a_listing_follows_every_change),
        TEST(a_listing_follows_a_lost_leader_without_a_metadata_change),
        TEST(a_client_gets_only_the_topics_that_it_may_describe),
        TEST(slow_clients_share_a_listing_up_to_a_bound),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
