/* Follows the metadata log (KIP-595, KIP-630). */
#include "storage-node/cluster/metadata_fetcher.h"

#include "common/base/assert.h"
#include "common/base/buffer.h"
#include "common/base/memory.h"
#include "common/base/threshold.h"
#include "common/metadata/records.h"
#include "common/batch/record_batch.h"
#include "common/rpc/client/channel.h"
#include "common/trace/trace.h"
#include "common/wire/error.h"
#include "storage-node/cluster/controller_link.h"
#include "wire/fetch.h"
#include "wire/fetch_snapshot.h"

#define FEED_CONNECT_TIMEOUT_MS 3000
#define FEED_RESPONSE_MAX (64 * 1024 * 1024)
#define FEED_BYTES_MAX THRESHOLD("metadata.fetch_bytes", 8 * 1024 * 1024, 1, 1000)
/* Of a snapshot at once: each piece has to arrive within a request's time, also over a slow link. At a round trip of
 * 100 ms that is 5 MB/s, which delays only a node that needs a snapshot. */
#define FEED_PIECE_MAX THRESHOLD("metadata.snapshot_piece_bytes", 512 * 1024, 100, 2000)
#define FEED_WAIT_MS 2000
/* A snapshot larger than this is refused: it is not one of ours. */
#define FEED_SNAPSHOT_MAX ((int64_t)1024 * 1024 * 1024)
/* Of records, for a partition. */
#define FEED_PARTITION_BYTES 96

static const struct uuid CLUSTER_METADATA_TOPIC_ID = {{0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1}};

/* Batches on their way into an image. */
struct feed_replay {
    struct env_job job;
    struct bytes records; /* borrowed from the answer that brought them */
    struct buffer snapshot; /* instead of `records`; empty: none */
    int64_t snapshot_end;
    int32_t snapshot_epoch;
    struct image *image;
    int64_t checksum; /* of the last batch that was applied */
    enum status status;
    bool busy; /* a worker has it */
};

struct metadata_fetcher {
    struct env *env;
    int32_t node_id;
    uint32_t timeout_ms;
    size_t replay_at_once; /* bytes of records; more are a worker's */
    const struct metadata_fetcher_handler *handler;
    void *context;
    struct rpc_channel channel;
    struct rpc_call call;
    struct feed_replay replay;
    struct image *image;
    int64_t checksum;   /* metadata_fetcher_checksum */
    int64_t end_offset; /* of the controller's log, by its last response */
    bool current;       /* the image has reached end_offset once */
    const char *cluster_id;
    const struct controller_link_listener *controller;
    bool wanted; /* follow, once the old connection is gone */
    struct buffer snapshot; /* as far as it has come */
    int64_t snapshot_end;   /* -1: none under way */
    int32_t snapshot_epoch;
};

static void feed_fetch(void *context);

/* Continues after a pause, once the connection is gone and no worker is replaying its last response. */
static void feed_end(struct metadata_fetcher *feed)
{
    if (!metadata_fetcher_idle(feed)) {
        return;
    }
    if (feed->wanted) {
        rpc_channel_connect(&feed->channel);
    } else {
        feed->handler->idle(feed->context);
    }
}

static void feed_closed(void *context, enum rpc_channel_state was, enum status why)
{
    struct metadata_fetcher *feed = context;

    feed->snapshot_end = -1;
    buffer_clear(&feed->snapshot);
    if (was != RPC_CHANNEL_CLOSING) {
        feed->wanted = false;
        feed->handler->lost(feed->context, why);
    } else {
        feed_end(feed);
    }
}

static bool feed_address(void *context, struct rpc_client_options *client)
{
    const struct metadata_fetcher *feed = context;

    return controller_address(feed->controller, client);
}

static const struct rpc_channel_options FEED_CHANNEL = {
    .client_id = "node-feed", .connect_timeout_ms = FEED_CONNECT_TIMEOUT_MS, .response_size_max = FEED_RESPONSE_MAX,
    .address = feed_address, .opened = feed_fetch, .closed = feed_closed};

/* Gives this controller up. */
static void feed_give_up(struct metadata_fetcher *feed)
{
    metadata_fetcher_pause(feed);
    feed->handler->lost(feed->context, STATUS_OK);
}

/* Replays whole batches; a cut one at the end comes again. */
static enum status replay_all(struct feed_replay *replay)
{
    struct image **image = &replay->image;
    struct bytes records = replay->records;
    struct bytes batch;
    enum status status;

    while ((status = batch_next(&records, &batch)) == STATUS_OK) {
        struct batch_header header;

        status = batch_header_read(batch, &header);
        if (status != STATUS_OK || !batch_crc_matches(batch)) {
            return STATUS_CORRUPT;
        }
        if (batch_last_offset(&header) <= image_offset(*image)) {
            continue;
        }
        status = image_apply_batch(image, batch);
        if (status != STATUS_OK) {
            return status;
        }
        replay->checksum = header.crc;
    }
    return status == STATUS_END || status == STATUS_TRUNCATED ? STATUS_OK : status;
}

static void replay_work(struct env_job *job)
{
    struct feed_replay *replay = CONTAINER_OF(job, struct feed_replay, job);

    replay->status = replay_all(replay);
}

static void feed_publish(struct metadata_fetcher *feed)
{
    feed->current = feed->current || image_offset(feed->image) + 1 >= feed->end_offset;
    if (feed->current) {
        feed->handler->image(feed->context, feed->image);
    }
}

static void feed_replayed(struct env_job *job)
{
    struct metadata_fetcher *feed = CONTAINER_OF(job, struct metadata_fetcher, replay.job);
    struct feed_replay *replay = &feed->replay;
    const bool news = rpc_channel_is_open(&feed->channel) && replay->status == STATUS_OK &&
                      image_offset(replay->image) != image_offset(feed->image);

    replay->busy = false;
    /* After a failure it may have a part of a batch. What nobody waits for any more comes again with the next
     * connection, which begins where the image ends. */
    image_unref(news ? feed->image : replay->image);
    feed->image = news ? replay->image : feed->image;
    replay->image = NULL;
    rpc_call_deinit(&feed->call);
    if (news) {
        feed->checksum = replay->checksum;
        feed_publish(feed);
    }
    if (!rpc_channel_is_open(&feed->channel)) {
        feed_end(feed);
    } else if (replay->status != STATUS_OK) {
        trace_error("metadata_replay_failed", T_INT("offset", image_offset(feed->image)),
                    T_STATUS("why", replay->status));
        feed_give_up(feed);
    } else {
        feed_fetch(feed);
    }
}

/* Makes the next image of `size` bytes, then goes on. */
static void feed_replay(struct metadata_fetcher *feed, void (*work)(struct env_job *job),
                        void (*done)(struct env_job *job), size_t size)
{
    struct feed_replay *replay = &feed->replay;

    replay->image = image_ref(feed->image);
    replay->job.work = work;
    replay->job.done = done;
    if (size > feed->replay_at_once) {
        replay->busy = true;
        env_submit(feed->env, ENV_LANE_REQUESTS, &replay->job);
    } else {
        work(&replay->job);
        done(&replay->job);
    }
}

static void feed_got_snapshot(struct rpc_call *call);

static void feed_fetch_snapshot(struct metadata_fetcher *feed)
{
    struct fetch_snapshot_request_topics_partitions partition;
    struct fetch_snapshot_request_topics topic;
    struct fetch_snapshot_request request;
    const int16_t version = rpc_client_version(feed->channel.client, API_FETCH_SNAPSHOT, INT16_MAX);

    if (version < 0) {
        feed_give_up(feed);
        return;
    }
    fetch_snapshot_request_init(&request);
    fetch_snapshot_request_topics_init(&topic);
    fetch_snapshot_request_topics_partitions_init(&partition);
    request.cluster_id = string_of(feed->cluster_id);
    request.replica_id = feed->node_id;
    request.max_bytes = FEED_PIECE_MAX;
    request.topics_count = 1;
    request.topics = &topic;
    topic.name = STRING(CLUSTER_METADATA_TOPIC);
    topic.partitions_count = 1;
    topic.partitions = &partition;
    partition.snapshot_id.end_offset = feed->snapshot_end;
    partition.snapshot_id.epoch = feed->snapshot_epoch;
    partition.position = (int64_t)feed->snapshot.size;
    rpc_call_init(&feed->call, feed_got_snapshot, feed);
    rpc_client_call(feed->channel.client, &feed->call, API_FETCH_SNAPSHOT, version, &request, feed->timeout_ms);
}

static void snapshot_work(struct env_job *job)
{
    struct feed_replay *replay = CONTAINER_OF(job, struct feed_replay, job);

    /* A snapshot's end offset is exclusive, the image names its last record. */
    replay->status = image_load_snapshot(&replay->image, buffer_bytes(&replay->snapshot), replay->snapshot_end - 1,
                                         replay->snapshot_epoch);
    replay->checksum = -1;
}

static void snapshot_loaded(struct env_job *job)
{
    struct feed_replay *replay = CONTAINER_OF(job, struct feed_replay, job);

    trace_info("metadata_snapshot", T_INT("end_offset", replay->snapshot_end), T_UINT("bytes", replay->snapshot.size),
               T_STATUS("status", replay->status));
    buffer_deinit(&replay->snapshot);
    feed_replayed(job);
}

/* The replay takes the snapshot over, because the connection may close while a worker reads it. */
static void feed_load_snapshot(struct metadata_fetcher *feed)
{
    feed->replay.snapshot = feed->snapshot;
    feed->replay.snapshot_end = feed->snapshot_end;
    feed->replay.snapshot_epoch = feed->snapshot_epoch;
    feed->snapshot_end = -1;
    buffer_init(&feed->snapshot);
    feed_replay(feed, snapshot_work, snapshot_loaded, feed->replay.snapshot.size);
}

static void feed_got_snapshot(struct rpc_call *call)
{
    struct metadata_fetcher *feed = call->context;
    const struct fetch_snapshot_response *response = call->response;
    const struct fetch_snapshot_response_topics_partitions *partition = NULL;
    bool whole = false;
    bool usable = false;

    if (call->status == STATUS_OK && response->error_code == ERROR_NONE && response->topics_count == 1 &&
        response->topics[0].partitions_count == 1) {
        partition = &response->topics[0].partitions[0];
    }
    if (partition != NULL && partition->error_code == ERROR_NONE && partition->size >= 0 &&
        partition->size <= FEED_SNAPSHOT_MAX && partition->position == (int64_t)feed->snapshot.size &&
        (partition->unaligned_records.size > 0 || partition->size == partition->position) &&
        partition->position + (int64_t)partition->unaligned_records.size <= partition->size) {
        usable = true;
        buffer_append(&feed->snapshot, partition->unaligned_records.data, partition->unaligned_records.size);
        whole = (int64_t)feed->snapshot.size == partition->size;
    }
    if (whole && rpc_channel_is_open(&feed->channel)) {
        feed_load_snapshot(feed); /* which ends the call */
        return;
    }
    rpc_call_deinit(call);
    if (!rpc_channel_is_open(&feed->channel) || call->status != STATUS_OK) {
        return;
    }
    if (!usable) {
        /* The controller has a newer one by now: ask the log again, which will name it. */
        feed->snapshot_end = -1;
        buffer_clear(&feed->snapshot);
        feed_fetch(feed);
    } else {
        feed_fetch_snapshot(feed);
    }
}

/* What an answer says of the log; NULL: this controller cannot be followed. */
static const struct fetch_response_responses_partitions *feed_answer(const struct fetch_response *response)
{
    const struct fetch_response_responses_partitions *partition;

    if (response->error_code != ERROR_NONE || response->responses_count != 1 ||
        response->responses[0].partitions_count != 1) {
        return NULL;
    }
    partition = &response->responses[0].partitions[0];
    return partition->error_code == ERROR_NONE ? partition : NULL;
}

static void feed_got(struct rpc_call *call)
{
    struct metadata_fetcher *feed = call->context;
    const bool followed = call->status == STATUS_OK && rpc_channel_is_open(&feed->channel);
    const struct fetch_response_responses_partitions *partition = followed ? feed_answer(call->response) : NULL;

    if (partition != NULL) {
        feed->end_offset = partition->high_watermark;
    }
    if (partition != NULL && partition->snapshot_id.end_offset >= 0) {
        feed->snapshot_end = partition->snapshot_id.end_offset;
        feed->snapshot_epoch = partition->snapshot_id.epoch;
        buffer_clear(&feed->snapshot);
        rpc_call_deinit(call);
        feed_fetch_snapshot(feed);
    } else if (partition != NULL) {
        feed->replay.records = bytes_of(partition->records.data, partition->records.size);
        feed_replay(feed, replay_work, feed_replayed, partition->records.size);
    } else {
        rpc_call_deinit(call);
        if (followed) {
            feed_give_up(feed);
        }
    }
}

static void feed_fetch(void *context)
{
    struct metadata_fetcher *feed = context;
    struct fetch_request_topics_partitions partition;
    struct fetch_request_topics topic;
    struct fetch_request request;
    const int16_t version = rpc_client_version(feed->channel.client, API_FETCH, 17);

    if (version < 15) {
        feed_give_up(feed);
        return;
    }
    fetch_request_init(&request);
    fetch_request_topics_init(&topic);
    fetch_request_topics_partitions_init(&partition);
    request.cluster_id = string_of(feed->cluster_id);
    request.replica_state.replica_id = feed->node_id;
    request.max_wait_ms = FEED_WAIT_MS;
    request.min_bytes = 1;
    request.max_bytes = FEED_BYTES_MAX;
    request.session_epoch = -1;
    request.topics_count = 1;
    request.topics = &topic;
    topic.topic_id = CLUSTER_METADATA_TOPIC_ID;
    topic.partitions_count = 1;
    topic.partitions = &partition;
    partition.fetch_offset = image_offset(feed->image) + 1;
    partition.current_leader_epoch = -1;
    partition.last_fetched_epoch = image_epoch(feed->image);
    partition.partition_max_bytes = FEED_BYTES_MAX;
    rpc_call_init(&feed->call, feed_got, feed);
    rpc_client_call(feed->channel.client, &feed->call, API_FETCH, version, &request, feed->timeout_ms + FEED_WAIT_MS);
}

struct metadata_fetcher *metadata_fetcher_create(struct env *env, int32_t node_id, uint32_t timeout_ms,
                                                 uint32_t partitions_at_once,
                                                 const struct metadata_fetcher_handler *handler,
                                                 void *context)
{
    struct metadata_fetcher *feed = memory_alloc_zero(1, sizeof(*feed));

    feed->env = env;
    feed->node_id = node_id;
    feed->timeout_ms = timeout_ms;
    feed->replay_at_once = (size_t)partitions_at_once * FEED_PARTITION_BYTES;
    feed->handler = handler;
    feed->context = context;
    feed->image = image_create();
    feed->checksum = -1;
    feed->snapshot_end = -1;
    buffer_init(&feed->snapshot);
    rpc_channel_init(&feed->channel, env, &FEED_CHANNEL, feed);
    return feed;
}

void metadata_fetcher_destroy(struct metadata_fetcher *feed)
{
    ASSERT(metadata_fetcher_idle(feed));
    image_unref(feed->image);
    buffer_deinit(&feed->snapshot);
    memory_free(feed);
}

void metadata_fetcher_start(struct metadata_fetcher *feed, const struct controller_link_listener *controller,
                            const char *cluster_id)
{
    feed->cluster_id = cluster_id;
    feed->controller = controller;
    feed->wanted = true;
    if (metadata_fetcher_idle(feed)) {
        rpc_channel_connect(&feed->channel);
    }
}

void metadata_fetcher_pause(struct metadata_fetcher *feed)
{
    feed->wanted = false;
    rpc_channel_close(&feed->channel);
}

bool metadata_fetcher_idle(const struct metadata_fetcher *feed)
{
    return feed->channel.client == NULL && !feed->replay.busy;
}

struct image *metadata_fetcher_image(struct metadata_fetcher *feed)
{
    return feed->image;
}

int64_t metadata_fetcher_checksum(const struct metadata_fetcher *feed)
{
    return feed->checksum;
}
