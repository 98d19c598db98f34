/* See topic_listing.h. */
#include "storage-node/server/admin/topic_listing.h"

#include "common/base/assert.h"
#include "common/base/hash.h"
#include "common/base/memory.h"
#include "common/metadata/topic_name.h"
#include "common/rpc/server/image_request.h"
#include "storage-node/server/shard/describe.h"
#include "storage-node/server/shard/service.h"

#include <stdlib.h>

#define LISTINGS_MAX 8
/* For the cached listings together. The most recent one stays whatever its size. */
#define CACHED_BYTES_MAX THRESHOLD("metadata.cached_bytes", (size_t)128 << 20, 0, 4000)
/* Slow clients keep old listings alive. While all listings together exceed this, a response gets a copy of its pieces,
 * which counts against the memory for responses. */
#define SHARED_BYTES_MAX THRESHOLD("metadata.shared_bytes", (size_t)256 << 20, 0, 8000)
/* For a client that sees a smaller part of the partitions, updating a listing costs more than encoding its topics. */
#define VISIBLE_PART_MIN 16

/* What describe_leader returns for the partitions that a broker leads. That changes with time, so it is taken once for
 * a whole listing. */
struct shown_leader {
    int32_t id;
    int32_t shown_id;
    int16_t error;
};

struct listed_topic {
    struct uuid id;
    uint64_t revision;
    size_t start; /* in the listing's output */
    size_t size;
    int16_t error; /* the first among its partitions */
};

/* Holds no image, because an unused listing would keep that alive indefinitely. */
struct listing {
    struct topic_listings *owner;
    atomic_uint references;
    uint32_t listener;
    int16_t version;
    int64_t offset; /* of the image */
    uint64_t brokers_hash;
    struct writer output;
    size_t topic_count;
    struct listed_topic topics[]; /* by their index in the image */
};

struct topic_listings {
    atomic_bool locked;                   /* guards `recent`; only workers take it, for a few instructions */
    struct listing *recent[LISTINGS_MAX]; /* the most recently used first, then NULL; a reference each */
    atomic_size_t bytes;                  /* of all listings, cached or not */
};

struct source {
    const struct rpc_request *request;
    const struct image *image;
    struct arena *arena;
    const struct shown_leader *leaders; /* one for each broker of the image; NULL: use the present state */
    uint64_t brokers_hash;              /* with `leaders`: of all that partitions' descriptions take from brokers */
};

/* --- describing --- */

static int compare_leader(const void *key, const void *element)
{
    const int32_t id = *(const int32_t *)key;
    const int32_t other = ((const struct shown_leader *)element)->id;

    return (id > other) - (id < other);
}

static void describe_partition(const struct source *source, const struct partition_image *row,
                               struct metadata_response_topics_partitions *partition)
{
    const struct shard *shard = shard_of_request(source->request);
    const uint32_t listener = source->request->listener;
    const struct shown_leader *leader =
        source->leaders != NULL
            ? bsearch(&row->leader, source->leaders, image_broker_count(source->image), sizeof(*leader), compare_leader)
            : NULL;

    if (leader != NULL) {
        partition->error_code = leader->error;
        partition->leader_id = leader->shown_id;
    } else {
        partition->error_code = describe_leader(shard, source->image, row, listener, &partition->leader_id);
    }
    partition->leader_epoch = row->leader_epoch;
    partition->replica_nodes_count = row->replica_count;
    partition->replica_nodes = (int32_t *)(uintptr_t)row->replicas;
    partition->isr_nodes_count = row->isr_count;
    partition->isr_nodes = (int32_t *)(uintptr_t)row->isr;
    partition->offline_replicas_count =
        describe_offline(shard, source->image, source->arena, row, listener, &partition->offline_replicas);
}

static void describe_topic(const struct source *source, const struct topic_image *topic,
                           struct metadata_response_topics *answer)
{
    struct partition_image row;

    metadata_response_topics_init(answer);
    answer->name = topic_image_name(topic);
    answer->topic_id = topic_image_id(topic);
    answer->is_internal = topic_name_internal(answer->name);
    answer->partitions_count = topic_image_partition_count(topic);
    answer->partitions = arena_need(source->arena, (size_t)answer->partitions_count, sizeof(*answer->partitions));
    for (int32_t i = 0; topic_image_partition(topic, i, &row); i++) {
        metadata_response_topics_partitions_init(&answer->partitions[i]);
        answer->partitions[i].partition_index = i;
        describe_partition(source, &row, &answer->partitions[i]);
    }
}

void topic_listing_describe(struct rpc_request *request, const struct image *image, const struct topic_image *topic,
                            struct metadata_response_topics *answer)
{
    const struct metadata_request *body = request->body;

    describe_topic(&(struct source){.request = request, .image = image, .arena = &request->arena}, topic, answer);
    if (body->include_topic_authorized_operations) {
        answer->topic_authorized_operations = rpc_authorized_operations(request, ACL_TOPIC, answer->name);
    }
}

/* --- building a listing --- */

static struct source source_capture(struct rpc_request *request, const struct image *image)
{
    struct shown_leader *leaders = arena_need(&request->arena, image_broker_count(image), sizeof(*leaders));
    uint64_t hash = 0;

    for (size_t i = 0; i < image_broker_count(image); i++) {
        const struct broker_image *broker = image_broker_at(image, i);
        struct shown_leader *leader = &leaders[i];

        leader->id = broker->id;
        leader->error = describe_leader(shard_of_request(request), image,
                                        &(struct partition_image){.leader = broker->id}, request->listener,
                                        &leader->shown_id);
        /* The epoch stands for the endpoints, which only a new registration changes. */
        const int64_t state[] = {broker->id, broker->epoch, broker->fenced, leader->error, leader->shown_id};

        hash = hash_u64(hash ^ hash_keyed(state, sizeof(state)));
        for (int32_t j = 0; j < broker->log_dir_count; j++) {
            hash = hash_u64(hash ^ hash_keyed(&broker->log_dirs[j], sizeof(broker->log_dirs[j])));
        }
    }
    return (struct source){.request = request, .image = image, .leaders = leaders, .brokers_hash = hash};
}

/* Grows with every change of a topic: partitions are only added, and each change of one increments its epoch. */
static uint64_t topic_revision(const struct topic_image *topic)
{
    struct partition_image row;
    uint64_t revision = 0;

    for (int32_t i = 0; topic_image_partition(topic, i, &row); i++) {
        revision += (uint64_t)row.partition_epoch + 1;
    }
    return revision;
}

/* The entry of `topic` in `previous`, or NULL. Both orders are by name, so `*cursor` only moves forward. */
static const struct listed_topic *find_previous(const struct listing *previous, const struct image *image,
                                                const struct topic_image *topic, size_t *cursor)
{
    for (; previous != NULL && *cursor < previous->topic_count; (*cursor)++) {
        const struct listed_topic *listed = &previous->topics[*cursor];

        if (uuid_equal(listed->id, topic_image_id(topic))) {
            (*cursor)++;
            return listed;
        }
        if (image_topic_by_id(image, listed->id) != NULL) {
            break; /* it comes later, so `topic` is new */
        }
    }
    return NULL;
}

static struct bytes listed_bytes(const struct listing *listing, const struct listed_topic *listed)
{
    return bytes_of(listing->output.buffer.data + listed->start, listed->size);
}

static size_t listing_size(const struct listing *listing)
{
    return listing->output.buffer.size + listing->topic_count * sizeof(listing->topics[0]);
}

/* `previous` is NULL, or a listing of any image with the same listener, version and brokers. */
static struct listing *listing_build(struct topic_listings *owner, struct source source, const struct listing *previous)
{
    const size_t count = image_topic_count(source.image);
    struct listing *listing = memory_alloc_zero(1, sizeof(*listing) + count * sizeof(listing->topics[0]));
    struct writer *output = &listing->output;
    struct arena scratch;
    size_t cursor = 0;

    listing->owner = owner;
    atomic_init(&listing->references, 1);
    listing->listener = source.request->listener;
    listing->version = source.request->version;
    listing->offset = image_offset(source.image);
    listing->brokers_hash = source.brokers_hash;
    listing->topic_count = count;
    writer_init(output);
    arena_init(&scratch, SIZE_MAX / 2);
    source.arena = &scratch;
    for (size_t i = 0; i < count; i++) {
        const struct topic_image *topic = image_topic_at(source.image, i);
        const struct listed_topic *old = find_previous(previous, source.image, topic, &cursor);
        struct listed_topic *listed = &listing->topics[i];
        struct metadata_response_topics answer;

        *listed = (struct listed_topic){
            .id = topic_image_id(topic), .revision = topic_revision(topic), .start = output->buffer.size};
        if (old != NULL && old->revision == listed->revision) {
            write_raw(output, listed_bytes(previous, old));
            listed->error = old->error;
        } else {
            describe_topic(&source, topic, &answer);
            output->error = 0;
            metadata_response_topics_write(&answer, output, listing->version);
            listed->error = output->error;
            arena_reset(&scratch);
        }
        listed->size = output->buffer.size - listed->start;
    }
    arena_deinit(&scratch);
    atomic_fetch_add(&owner->bytes, listing_size(listing));
    return listing;
}

static void listing_unref(struct listing *listing)
{
    if (listing != NULL && atomic_fetch_sub(&listing->references, 1) == 1) {
        atomic_fetch_sub(&listing->owner->bytes, listing_size(listing));
        writer_deinit(&listing->output);
        memory_free(listing);
    }
}

/* --- the cache --- */

static void cache_lock(struct topic_listings *cache, struct env *env)
{
    while (atomic_exchange(&cache->locked, true)) {
        env_give_way(env);
    }
}

static bool listing_suits(const struct listing *listing, const struct rpc_request *request)
{
    return listing != NULL && listing->listener == request->listener && listing->version == request->version;
}

/* With the lock: the index of the listing that suits the request, else the last index. */
static size_t cache_index(const struct topic_listings *cache, const struct rpc_request *request)
{
    size_t index = 0;

    while (index < LISTINGS_MAX - 1 && !listing_suits(cache->recent[index], request)) {
        index++;
    }
    return index;
}

/* A new reference, or NULL. */
static struct listing *cache_get(struct topic_listings *cache, const struct rpc_request *request)
{
    cache_lock(cache, request->env);
    struct listing *listing = cache->recent[cache_index(cache, request)];

    if (listing_suits(listing, request)) {
        atomic_fetch_add(&listing->references, 1);
    } else {
        listing = NULL;
    }
    atomic_store(&cache->locked, false);
    return listing;
}

/* Makes `listing` the most recently used, unless another worker has cached that of a later image. */
static void cache_put(struct topic_listings *cache, const struct rpc_request *request, struct listing *listing)
{
    struct listing *evicted[LISTINGS_MAX] = {NULL};
    size_t bytes = listing_size(listing);

    cache_lock(cache, request->env);
    size_t index = cache_index(cache, request);

    if (!listing_suits(cache->recent[index], request) || cache->recent[index]->offset <= listing->offset) {
        for (evicted[0] = cache->recent[index]; index > 0; index--) {
            cache->recent[index] = cache->recent[index - 1];
        }
        cache->recent[0] = listing;
        atomic_fetch_add(&listing->references, 1);
        for (size_t i = 1; i < LISTINGS_MAX && cache->recent[i] != NULL; i++) {
            bytes += listing_size(cache->recent[i]);
            if (bytes > CACHED_BYTES_MAX) {
                evicted[i] = cache->recent[i];
                cache->recent[i] = NULL;
            }
        }
    }
    atomic_store(&cache->locked, false);
    for (size_t i = 0; i < LISTINGS_MAX; i++) {
        listing_unref(evicted[i]);
    }
}

/* A new reference to the listing of exactly this image: a later one may have topics that the request's ACLs predate. */
static struct listing *listing_acquire(struct rpc_request *request, const struct image *image)
{
    struct topic_listings *cache = shard_of_request(request)->service->listings;
    const struct source source = source_capture(request, image);
    struct listing *cached = cache_get(cache, request);
    const bool same_brokers = cached != NULL && cached->brokers_hash == source.brokers_hash;
    struct listing *listing = cached;

    if (!same_brokers || cached->offset != image_offset(image)) {
        listing = listing_build(cache, source, same_brokers ? cached : NULL);
        listing_unref(cached);
    }
    ASSERT(listing->topic_count == image_topic_count(image));
    cache_put(cache, request, listing);
    return listing;
}

void topic_listings_create(struct shard *shard)
{
    if (shard->index == 0) {
        shard->service->listings = memory_alloc_zero(1, sizeof(*shard->service->listings));
    }
}

void topic_listings_destroy(struct shard *shard)
{
    struct topic_listings *cache = shard->service->listings;

    if (shard->index == 0) {
        for (size_t i = 0; i < LISTINGS_MAX; i++) {
            listing_unref(cache->recent[i]);
        }
        ASSERT(atomic_load(&cache->bytes) == 0);
        memory_free(cache);
        shard->service->listings = NULL;
    }
}

/* --- responses --- */

static bool is_visible(const uint8_t *describable, size_t index)
{
    return describable == NULL || ((describable[index / 8] >> (index % 8)) & 1) != 0;
}

static bool begins_part(const uint8_t *describable, size_t index)
{
    return is_visible(describable, index) && (index == 0 || !is_visible(describable, index - 1));
}

/* One part for each run of visible topics. */
static struct encoded_array *select_visible(const struct listing *listing, const uint8_t *describable,
                                            struct arena *arena)
{
    struct encoded_array *array = arena_need(arena, 1, sizeof(*array));
    size_t parts = 0;

    for (size_t i = 0; i < listing->topic_count; i++) {
        parts += begins_part(describable, i) ? 1 : 0;
    }
    array->parts = arena_need(arena, parts, sizeof(*array->parts));
    for (size_t i = 0; i < listing->topic_count; i++) {
        const struct listed_topic *listed = &listing->topics[i];

        if (!is_visible(describable, i)) {
            continue;
        }
        if (begins_part(describable, i)) {
            array->parts[array->part_count++] = listed_bytes(listing, listed);
        } else {
            array->parts[array->part_count - 1].size += listed->size;
        }
        if (array->error == 0) {
            array->error = listed->error;
        }
        array->count++;
    }
    return array;
}

static void release_listing(struct rpc_request *request)
{
    listing_unref(request->release_context);
}

static void respond_from_listing(struct rpc_request *request, const struct image *image, const uint8_t *describable)
{
    struct metadata_response *response = request->response;
    struct listing *listing = listing_acquire(request, image);
    struct encoded_array *array = select_visible(listing, describable, &request->arena);

    response->topics_encoded = array;
    if (atomic_load(&listing->owner->bytes) <= SHARED_BYTES_MAX) {
        request->release = release_listing;
        request->release_context = listing;
        return;
    }
    for (size_t i = 0; i < array->part_count; i++) {
        struct bytes *part = &array->parts[i];

        part->data = memcpy(arena_need(&request->arena, part->size, 1), part->data, part->size);
    }
    listing_unref(listing);
}

static bool listing_pays(const struct rpc_request *request, const struct image *image, const uint8_t *describable)
{
    const struct metadata_request *body = request->body;
    const size_t topics = image_topic_count(image);
    size_t visible = 0;

    /* A small cluster is described on the loop. Authorized operations differ from client to client. */
    if (topics + image_partition_count(image) <= RPC_LOOK_AT_ONCE || body->include_topic_authorized_operations) {
        return false;
    }
    for (size_t i = 0; describable != NULL && i < topics; i++) {
        visible += is_visible(describable, i) ? (size_t)topic_image_partition_count(image_topic_at(image, i)) : 0;
    }
    return describable == NULL || visible * VISIBLE_PART_MIN >= image_partition_count(image);
}

void topic_listing_describe_all(struct rpc_request *request, const struct image *image)
{
    struct metadata_response *response = request->response;
    const size_t count = image_topic_count(image);
    const uint8_t *describable = rpc_describable_topics(request, image);

    if (listing_pays(request, image, describable)) {
        /* This is a worker, which encodes the rest of the response before it releases the image. */
        respond_from_listing(request, image, describable);
        return;
    }
    describe_hold_image(image, request);
    response->topics = arena_need(&request->arena, count, sizeof(*response->topics));
    for (size_t i = 0; i < count; i++) {
        if (is_visible(describable, i)) {
            topic_listing_describe(request, image, image_topic_at(image, i),
                                   &response->topics[response->topics_count++]);
        }
    }
}
