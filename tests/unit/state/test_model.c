/* Random histories. Whatever is decided, its replay is accepted; the image that one controller built by replaying, the
 * one that another restored from a snapshot on the way, and the one that was shared at each step agree; and what must
 * always hold of partitions holds. */
#include "tests/unit/state/fixture.h"

#include "common/base/ids.h"
#include "common/base/prng.h"
#include "controller/state/partitions/election.h"
#include "controller/state/partitions/partition_table.h"

#include "tests/support/image_hash.h"
#include "wire/alter_partition.h"
#include "wire/alter_partition_reassignments.h"

#include <stdio.h>

#define NODES 4
#define TOPICS 12
#define STEPS 400
#define SEEDS 6

struct model {
    struct fixture *fixture;
    struct prng prng;
    struct image *replica; /* restored from a snapshot now and then, else replayed */
    uint8_t incarnations[NODES + 1];
    char name[16];
};

static const char *random_topic(struct model *model)
{
    const char joker = prng_below(&model->prng, 2) == 0 ? '.' : '_';

    snprintf(model->name, sizeof(model->name), "t%c%d", joker, (int)prng_below(&model->prng, TOPICS));
    return model->name;
}

static void step_create(struct model *model)
{
    const struct create_topics_request request =
        topic_request(model->fixture, random_topic(model), (int32_t)prng_below(&model->prng, 400));

    request.topics[0].replication_factor = (int16_t)(1 + prng_below(&model->prng, 3));
    create_topic(model->fixture, &request);
}

static void step_delete(struct model *model)
{
    struct delete_topics_request request;
    struct delete_topics_response response;
    struct string name = string_of(random_topic(model));

    decide(model->fixture);
    delete_topics_request_init(&request);
    request.topic_names_count = 1;
    request.topic_names = &name;
    topic_table_delete(&model->fixture->decision, 5, &request, &response);
}

static void step_grow(struct model *model)
{
    struct create_partitions_request_topics topic;
    struct create_partitions_request request;
    struct create_partitions_response response;

    decide(model->fixture);
    create_partitions_request_init(&request);
    create_partitions_request_topics_init(&topic);
    topic.name = string_of(random_topic(model));
    topic.count = (int32_t)prng_below(&model->prng, 600);
    topic.assignments_count = -1;
    request.topics_count = 1;
    request.topics = &topic;
    topic_table_grow(&model->fixture->decision, &request, &response);
}

static void step_alter(struct model *model)
{
    static const char *const keys[] = {"retention.ms", "flush.ms", "segment.ms", "nonsense"};
    struct incremental_alter_configs_request_resources_configs config = {
        .name = string_of(keys[prng_below(&model->prng, ARRAY_COUNT(keys))]),
        .config_operation = (int8_t)prng_below(&model->prng, 2),
        .value = STRING("100")};
    struct incremental_alter_configs_request_resources row = {.resource_type = CONFIG_TOPIC,
                                                              .resource_name = string_of(random_topic(model)),
                                                              .configs_count = 1,
                                                              .configs = &config};
    const struct incremental_alter_configs_request request = {.resources_count = 1, .resources = &row};
    struct incremental_alter_configs_response response;

    config_table_alter(decide(model->fixture), &request, &response);
}

/* The leader of some partition proposes any of its replicas, itself among them. */
static void step_isr(struct model *model)
{
    struct fixture *fixture = model->fixture;
    const struct topic_image *topic = image_topic_by_name(fixture->image, string_of(random_topic(model)));
    struct alter_partition_request_topics_partitions row = {0};
    struct alter_partition_request_topics topic_row = {.partitions_count = 1, .partitions = &row};
    struct alter_partition_request request = {.topics_count = 1, .topics = &topic_row};
    struct alter_partition_response response;
    struct partition_image partition;
    int32_t isr[METADATA_REPLICAS_MAX];
    const unsigned long allowed[] = {ERROR_NONE, ERROR_INELIGIBLE_REPLICA, ERROR_NEW_LEADER_ELECTED};

    decide(fixture);
    row.partition_index = prng_below(&model->prng, 2) == 0 ? (int32_t)prng_below(&model->prng, 400) : 0;
    if (topic == NULL || !topic_image_partition(topic, row.partition_index, &partition) || partition.leader < 0) {
        return;
    }
    row.new_isr = isr;
    for (int16_t i = 0; i < partition.replica_count; i++) {
        if (partition.replicas[i] == partition.leader || prng_below(&model->prng, 2) == 0) {
            isr[row.new_isr_count++] = partition.replicas[i];
        }
    }
    row.leader_epoch = partition.leader_epoch;
    row.partition_epoch = partition.partition_epoch;
    topic_row.topic_id = topic_image_id(topic);
    request.broker_id = partition.leader;
    request.broker_epoch = image_broker(fixture->image, partition.leader)->epoch;
    partition_table_alter(&fixture->decision, &request, &response);
    assert_int_equal(response.error_code, ERROR_NONE);
    assert_in_set(response.topics[0].partitions[0].error_code, allowed, ARRAY_COUNT(allowed));
}

/* Partition 0 of some topic is to have other replicas, or its old ones again. */
static void step_move(struct model *model)
{
    struct fixture *fixture = model->fixture;
    int32_t replicas[NODES];
    struct alter_partition_reassignments_request_topics_partitions partition = {
        .replicas_count = (int32_t)prng_below(&model->prng, 4) - 1, .replicas = replicas};
    struct alter_partition_reassignments_request_topics topic = {
        .name = string_of(random_topic(model)), .partitions_count = 1, .partitions = &partition};
    const struct alter_partition_reassignments_request request = {
        .topics_count = 1, .topics = &topic, .allow_replication_factor_change = true};
    struct alter_partition_reassignments_response response;

    for (int32_t i = 0; i < partition.replicas_count; i++) {
        replicas[i] = 1 + (int32_t)prng_below(&model->prng, NODES);
    }
    partition_table_reassign(decide(fixture), &request, &response);
}

static void step_register(struct model *model)
{
    struct fixture *fixture = model->fixture;
    const int32_t id = 1 + (int32_t)prng_below(&model->prng, NODES);
    struct broker_registration_request request;
    struct broker_registration_response response;

    decide(fixture);
    if (prng_below(&model->prng, 2) == 0) {
        model->incarnations[id]++;
    }
    request = registration_of(fixture, id, (uint8_t)(model->incarnations[id] * NODES + id));
    broker_table_register(&fixture->decision, CLUSTER, &fixture->heartbeats, fixture->now_ns, &request, &response);
}

static void step_heartbeat(struct model *model)
{
    struct fixture *fixture = model->fixture;
    const struct broker_image *broker = image_broker(fixture->image, 1 + (int32_t)prng_below(&model->prng, NODES));
    struct broker_heartbeat_request request;
    struct broker_heartbeat_response response;

    decide(fixture);
    if (broker == NULL) {
        return;
    }
    broker_heartbeat_request_init(&request);
    request.broker_id = broker->id;
    request.broker_epoch = broker->epoch;
    request.current_metadata_offset = image_offset(fixture->image) - (int64_t)prng_below(&model->prng, 3);
    request.want_fence = prng_below(&model->prng, 8) == 0;
    request.want_shut_down = prng_below(&model->prng, 8) == 0;
    broker_table_heartbeat(&fixture->decision, &fixture->heartbeats, fixture->now_ns, &request, &response);
}

static void step_expire(struct model *model)
{
    struct fixture *fixture = model->fixture;
    int32_t id;

    fixture->now_ns += prng_below(&model->prng, SESSION_NS / 2);
    id = heartbeat_table_expired(&fixture->heartbeats, fixture->image, fixture->now_ns);
    decide(fixture);
    if (id >= 0) {
        broker_table_expire(&fixture->decision, id);
    }
}

static void step_unregister(struct model *model)
{
    const struct unregister_broker_request request = {.broker_id = 1 + (int32_t)prng_below(&model->prng, NODES)};
    struct unregister_broker_response response;

    decide(model->fixture);
    if (prng_below(&model->prng, 4) == 0) {
        broker_table_unregister(&model->fixture->decision, &request, &response);
    }
}

static bool node_active(const struct image *image, int32_t id)
{
    const struct broker_image *broker = image_broker(image, id);

    return broker != NULL && !broker->fenced && !broker->in_controlled_shutdown;
}

/* How many of the nodes are active. */
static int16_t count_active(const struct image *image, const int32_t *ids, int16_t count)
{
    int16_t active = 0;

    for (int16_t i = 0; i < count; i++) {
        active += node_active(image, ids[i]);
    }
    return active;
}

/* The leader is in sync and active, and there is one if it can be. Who is not active is in sync with nobody else, and
 * where eligible leaders are kept with nobody at all. */
static void check_partition(const struct image *image, const struct partition_image *partition)
{
    const bool eligible = image_feature(image, STRING(FEATURE_ELIGIBLE_LEADERS)) > 0;
    const int16_t active = count_active(image, partition->isr, partition->isr_count);
    int16_t able = active;

    if (partition->isr_count == 0) {
        assert_true(eligible);
        assert_true(partition->elr_count + partition->last_known_elr_count > 0);
        able = partition->elr_count > 0
                   ? count_active(image, partition->elr, partition->elr_count)
                   : count_active(image, partition->last_known_elr, partition->last_known_elr_count);
    }
    assert_in_range(partition->replica_count, 1, NODES);
    assert_int_equal(partition->leader >= 0, able > 0);
    assert_true(active == partition->isr_count || (!eligible && partition->isr_count == 1));
    assert_true(eligible || partition->elr_count == 0);
    assert_true(partition->elr_count + partition->isr_count <= partition->replica_count);
    if (partition->leader >= 0) {
        assert_true(node_active(image, partition->leader));
        assert_true(ids_have(partition->isr, partition->isr_count, partition->leader));
    }
}

/* What the image counted for a node, counted again. */
static void check_holdings(const struct image *image, int32_t id)
{
    const struct holdings_image *holdings = image_holdings(image, id);
    struct holdings_image counted = {0};
    size_t topics = 0;
    int32_t in_directories = 0;

    for (size_t i = 0; i < image_topic_count(image); i++) {
        const struct topic_image *topic = image_topic_at(image, i);
        const int32_t before = counted.replicas;
        struct partition_image partition;

        for (int32_t j = 0; topic_image_partition(topic, j, &partition); j++) {
            if (ids_have(partition.replicas, partition.replica_count, id)) {
                counted.replicas++;
                counted.preferred += partition.replicas[0] == id;
                counted.away += partition.replicas[0] == id && partition.leader >= 0 && partition.leader != id;
                counted.leading += partition.leader == id;
                counted.in_sync += partition.isr_count > 1 && ids_have(partition.isr, partition.isr_count, id);
                counted.waiting += partition.leader < 0;
            }
        }
        topics += counted.replicas > before;
    }
    assert_int_equal(holdings->replicas, counted.replicas);
    assert_int_equal(holdings->preferred, counted.preferred);
    assert_int_equal(holdings->away, counted.away);
    assert_int_equal(holdings->leading, counted.leading);
    assert_int_equal(holdings->in_sync, counted.in_sync);
    assert_int_equal(holdings->waiting, counted.waiting);
    assert_int_equal(image_held_topic_count(image, id), topics);
    for (int32_t i = 0; i < holdings->directory_count; i++) {
        assert_true(holdings->directories[i].replicas > 0);
        in_directories += holdings->directories[i].replicas;
    }
    assert_int_equal(in_directories, counted.replicas);
}

static void check_partitions(const struct image *image, bool thoroughly)
{
    size_t count = 0;

    for (size_t i = 0; i < image_topic_count(image); i++) {
        const struct topic_image *topic = image_topic_at(image, i);
        struct partition_image partition;

        for (int32_t j = 0; topic_image_partition(topic, j, &partition); j++) {
            check_partition(image, &partition);
            count++;
        }
    }
    assert_int_equal(image_partition_count(image), count);
    for (int32_t id = 1; thoroughly && id <= NODES; id++) {
        check_holdings(image, id);
    }
}

/* Brings the other controller's image up to date, by the batch or by a snapshot. */
static void follow(struct model *model)
{
    struct fixture *fixture = model->fixture;
    struct buffer snapshot;

    if (prng_below(&model->prng, 10) != 0) {
        assert_int_equal(image_apply_batch(&model->replica, buffer_bytes(&fixture->batch)), STATUS_OK);
    } else {
        buffer_init(&snapshot);
        image_write_snapshot(fixture->image, 5, 1 + prng_below(&model->prng, 20000), &snapshot);
        assert_int_equal(image_load_snapshot(&model->replica, buffer_bytes(&snapshot), image_offset(fixture->image),
                                             image_epoch(fixture->image)),
                         STATUS_OK);
        buffer_deinit(&snapshot);
    }
    assert_int_equal(image_hash(model->replica), image_hash(fixture->image));
    assert_int_equal(image_offset(model->replica), image_offset(fixture->image));
}

/* As the active controller does after a decision that had no room for all partitions of a node. */
static void finish_elections(struct model *model)
{
    struct partition_walk walk = {.index = 0};

    do {
        election_continue(decide(model->fixture), &walk);
        if (commit(model->fixture) >= 0) {
            follow(model);
        }
    } while (partition_walk_in_progress(&walk));
}

static void random_step(struct model *model)
{
    static void (*const steps[])(struct model *model) = {step_create,    step_delete,    step_grow,   step_alter,
                                                         step_register,  step_heartbeat, step_expire, step_unregister,
                                                         step_heartbeat, step_heartbeat, step_isr,    step_move};
    struct fixture *fixture = model->fixture;
    struct image *shared = prng_below(&model->prng, 2) == 0 ? image_ref(fixture->image) : NULL;
    const uint64_t before = image_hash(fixture->image);

    steps[prng_below(&model->prng, ARRAY_COUNT(steps))](model);
    const bool full = fixture->records.count >= ELECTION_PARTITIONS_MAX;

    /* Deciding changes nothing. */
    assert_int_equal(image_hash(fixture->image), before);
    if (fixture->records.count > 0) {
        commit(fixture);
        follow(model);
    }
    if (full) {
        finish_elections(model);
    }
    if (shared != NULL) {
        assert_int_equal(image_hash(shared), before);
    }
    image_unref(shared);
    check_partitions(fixture->image, prng_below(&model->prng, 8) == 0);
}

static void whatever_is_decided_every_image_agrees(void **state)
{
    struct fixture *fixture = *state;

    fixture_configure(fixture, "min.insync.replicas=2", NULL);
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct model model = {.fixture = fixture, .replica = image_create()};

        prng_init(&model.prng, seed);
        image_unref(fixture->image);
        fixture->image = image_create();
        fixture->heartbeats.count = 0;
        if (seed % 2 == 0) {
            feature_table_bootstrap(decide(fixture));
            commit(fixture);
            follow(&model);
        }
        for (int i = 0; i < STEPS; i++) {
            random_step(&model);
        }
        assert_true(image_offset(fixture->image) > STEPS / 4);
        image_unref(model.replica);
    }
}

int run_model_tests(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(whatever_is_decided_every_image_agrees, fixture_setup, fixture_teardown),
    };

    return cmocka_run_group_tests_name("model", tests, NULL, NULL);
}
