/* See scripted_leader.h. */
#include "tests/unit/fetcher/scripted_leader.h"

#include "common/base/memory.h"
#include "common/batch/record_batch.h"
#include "wire/api_versions.h"

struct leader leader;

const int32_t MEMBERS[3] = {OWN_ID, LEADER_ID, OTHER_ID};

struct partition_role role_under(int32_t leader_id, int32_t epoch)
{
    return (struct partition_role){.leader = leader_id == OWN_ID,
                                   .leader_id = leader_id,
                                   .leader_epoch = epoch,
                                   .partition_epoch = epoch,
                                   .replica_count = 3,
                                   .isr_count = 3,
                                   .replicas = MEMBERS,
                                   .isr = MEMBERS};
}

struct partition *follower(void)
{
    return partition_of(leader.fixture, 1);
}

void follow_under(int32_t leader_id, int32_t epoch)
{
    const struct partition_role role = role_under(leader_id, epoch);

    partition_set_role(follower(), &role);
    replica_fetchers_on_role_change(leader.fetchers, follower());
    world_run(&leader.fixture->world);
}

bool answer_loss(bool granted)
{
    world_sleep(&leader.fixture->world, 15 * NS_PER_MS);
    if (follower()->opening.gap == NULL) {
        return false;
    }
    struct partition_role role = follower()->role;

    assert_true(granted || leader.fixture->loss_refusable);
    role.lost = granted;
    partition_set_role(follower(), &role);
    replica_set_loss_told(&leader.fixture->set, follower(), granted);
    world_run(&leader.fixture->world);
    return true;
}

void answer(int16_t key, const void *body)
{
    struct buffer frames;

    leader.waiting = false;
    buffer_init(&frames);
    frame_answer(&frames, key, leader.header.version, leader.header.correlation_id, body);
    stream_push(leader.stream, frames.data, frames.size);
    buffer_deinit(&frames);
    world_run(&leader.fixture->world);
}

bool take(void)
{
    struct fetch_response nothing;
    struct reader reader;
    struct bytes frame;

    if (!frame_next(&leader.stream->out, &leader.at, &frame)) {
        return false;
    }
    frame.data = memcpy(arena_need(&leader.arena, frame.size, 1), frame.data, frame.size);
    if (leader.waiting) {
        fetch_response_init(&nothing);
        nothing.session_id = SESSION;
        answer(API_FETCH, &nothing);
    }
    reader_init(&reader, frame, &leader.arena);
    request_header_read(&leader.header, &reader);
    if (leader.header.key == API_FETCH) {
        leader.waiting = true;
        leader.request = arena_need(&leader.arena, 1, sizeof(*leader.request));
        fetch_request_init(leader.request);
        api_find(API_FETCH)->request.read(leader.request, &reader, leader.header.version);
        assert_true(reader_ok(&reader));
    }
    return true;
}

void agree(void)
{
    struct api_versions_response_api_keys keys[] = {{.api_key = API_FETCH, .min_version = 4, .max_version = 18}};
    struct api_versions_response response;

    leader.stream = leader.fixture->world.connected;
    leader.at = 0;
    leader.waiting = false;
    assert_true(take());
    assert_int_equal(leader.header.key, API_API_VERSIONS);
    api_versions_response_init(&response);
    response.api_keys = keys;
    response.api_keys_count = 1;
    answer(API_API_VERSIONS, &response);
}

void greet(void)
{
    agree();
    assert_true(take());
    assert_int_equal(leader.request->session_id, 0);
    assert_int_equal(leader.request->session_epoch, 0);
}

const struct fetch_request_topics_partitions *named(void)
{
    assert_int_equal(leader.request->topics_count, 1);
    assert_int_equal(leader.request->topics[0].partitions_count, 1);
    assert_memory_equal(leader.request->topics[0].topic_id.data, topic_id(1).data, 16);
    assert_int_equal(leader.request->topics[0].partitions[0].partition, 3);
    return &leader.request->topics[0].partitions[0];
}

void tell(const struct told *told)
{
    struct fetch_response_responses_partitions partition;
    struct fetch_response_responses topic;
    struct fetch_response response;

    fetch_response_init(&response);
    fetch_response_responses_init(&topic);
    fetch_response_responses_partitions_init(&partition);
    response.session_id = SESSION;
    response.responses = &topic;
    response.responses_count = 1;
    topic.topic_id = topic_id(1);
    topic.partitions = &partition;
    topic.partitions_count = 1;
    partition.partition_index = 3;
    partition.error_code = told->error;
    partition.high_watermark = told->high_watermark;
    partition.log_start_offset = told->log_start;
    partition.replicated_end = told->replicated_end;
    partition.purged_end = told->purged_end;
    partition.compacted_end = told->compacted_end;
    partition.joining = told->joining;
    partition.first_batch_epoch = told->first_batch_epoch;
    partition.aborted_transactions_count = -1;
    partition.diverging_epoch.epoch = told->diverging_end > 0 ? told->diverging_epoch : -1;
    partition.diverging_epoch.end_offset = told->diverging_end > 0 ? told->diverging_end : -1;
    partition.diverging_epoch.unconfirmed = told->restarted;
    if (told->damaged) {
        partition.source_verdict = SOURCE_DAMAGED;
    }
    if (told->damaged || told->offers_takeover) {
        partition.diverging_epoch.required_offset = told->diverging_end;
    }
    partition.records = (struct records){.data = told->records.data, .size = told->records.size};
    answer(API_FETCH, &response);
}

void add_batch(struct buffer *out, int64_t base_offset, int32_t epoch, int32_t records)
{
    struct space batch = batch_make(&(struct batch_recipe){.records = records, .value_size = 50});

    batch_assign(batch, base_offset, epoch);
    buffer_append(out, batch.data, batch.size);
    memory_free(batch.data);
}

void tell_five(void)
{
    struct buffer records;

    buffer_init(&records);
    add_batch(&records, 0, EPOCH - 1, 3);
    add_batch(&records, 3, EPOCH, 2);
    tell(&(struct told){.high_watermark = 3, .records = buffer_bytes(&records)});
    buffer_deinit(&records);
}

void on_connect(struct world *world, struct fake_stream *stream)
{
    (void)world;
    (void)stream;
}

int setup_follower(void **state)
{
    const struct replica_fetchers_options options = {.node_id = OWN_ID,
                                                     .wait_ms = 500,
                                                     .timeout_ms = 30000,
                                                     .backoff_ms = 1000,
                                                     .partition_bytes_max = 1000,
                                                     .response_bytes_max = 10000,
                                                     .batch_bytes_max = 1 << 20};
    struct replica_fetchers_options all = options;

    (void)setup(state);
    leader = (struct leader){.fixture = *state};
    leader.fixture->world.on_connect = on_connect;
    arena_init(&leader.arena, 1 << 24);
    image_maker_init(&leader.maker);
    maker_add_broker(&leader.maker, OWN_ID, "own", false);
    maker_add_broker(&leader.maker, LEADER_ID, "leader", false);
    maker_add_broker(&leader.maker, OTHER_ID, "other", false);
    maker_apply(&leader.maker);
    all.env = world_env(&leader.fixture->world, 0);
    all.replicas = &leader.fixture->set;
    all.throttle = &leader.throttle;
    all.lost = &leader.lost;
    all.incarnation_id = image_broker(leader.maker.image, OWN_ID)->incarnation_id;
    leader.fetchers = replica_fetchers_create(&all);
    replica_fetchers_set_image(leader.fetchers, leader.maker.image);
    open_partition(leader.fixture, 1, false, 1);
    follow_under(LEADER_ID, EPOCH);
    greet();
    return 0;
}

int teardown_follower(void **state)
{
    leader.fixture->world.hold_jobs = false;
    replica_fetchers_stop(leader.fetchers);
    replica_set_stop(&leader.fixture->set);
    world_run(&leader.fixture->world);
    assert_true(replica_fetchers_idle(leader.fetchers));
    replica_fetchers_destroy(leader.fetchers);
    image_maker_deinit(&leader.maker);
    arena_deinit(&leader.arena);
    return teardown(state);
}
