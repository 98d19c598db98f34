/* Automatic topic creation: asked for on some loop, carried out on the first. */
#include "storage-node/server/shard/auto_topic_creation.h"

#include "common/base/memory.h"
#include "common/mirror/mirror.h"
#include "common/rpc/client/client.h"
#include "common/rpc/server/envelope.h"
#include "common/tier/tier.h"
#include "common/trace/trace.h"
#include "common/wire/error.h"
#include "storage-node/cluster/controller_link.h"
#include "storage-node/server/shard/service.h"
#include "wire/create_topics.h"

#define CREATE_TOPIC_TIMEOUT_MS 10000
/* Creations in flight at once. Further ones are dropped, and their clients ask again. */
#define TOPIC_WISHES_MAX 512
/* Of a request for one topic, with its sender. */
#define WISH_ARENA_MAX ((size_t)256 * 1024)
/* The least segment.bytes. */
#define SEGMENT_MIN 1048576

struct topic_wish {
    struct env_message message;
    struct service *service;
    struct rpc_call call;
    char *name;
    const struct internal_topic *internal; /* NULL: it is not one of the cluster's own topics */
    int16_t replication;                   /* of such a topic, else 0 */
    struct create_topics_request_topics *wanted; /* in `arena`; NULL: as the settings say */
    const struct rpc_request *sender;            /* in `arena`; NULL: the node acts for itself */
    bool mirrored;                               /* a link selects the name; an empty topic would block its mirror */
    struct arena arena;
};

/* Clients choose the names. */
static uint64_t topic_wish_hash(struct string name)
{
    return hash_keyed(name.data, name.size);
}

static bool topic_wish_is(const void *value, const void *key)
{
    return string_equal(string_of(((const struct topic_wish *)value)->name), *(const struct string *)key);
}

static void topic_wish_free(struct topic_wish *wish)
{
    arena_deinit(&wish->arena);
    memory_free(wish->name);
    memory_free(wish);
}

/* The cluster's own topics, and the settings that say how they are made. */
struct internal_topic {
    const char *name;
    const char *replication;
    const char *partitions;
    const char *segment;
    const char *min_isr; /* NULL: as for other topics */
    const char *compression;
    bool pruned; /* its coordinator deletes old records; otherwise it is compacted */
};

static const struct internal_topic INTERNAL_TOPICS[] = {
    {.name = GROUP_TOPIC,
     .replication = "offsets.topic.replication.factor",
     .partitions = "offsets.topic.num.partitions",
     .segment = "offsets.topic.segment.bytes",
     .compression = "producer"},
    {.name = TRANSACTION_TOPIC,
     .replication = "transaction.state.log.replication.factor",
     .partitions = "transaction.state.log.num.partitions",
     .segment = "transaction.state.log.segment.bytes",
     .min_isr = "transaction.state.log.min.isr",
     .compression = "uncompressed"},
    {.name = SHARE_STATE_TOPIC,
     .replication = "share.coordinator.state.topic.replication.factor",
     .partitions = "share.coordinator.state.topic.num.partitions",
     .segment = "share.coordinator.state.topic.segment.bytes",
     .min_isr = "share.coordinator.state.topic.min.isr",
     .compression = "producer",
     .pruned = true},
};

/* Not in that table: while the registry is off, a client that asks for this name gets an ordinary topic. */
static const struct internal_topic REGISTRY_TOPIC = {.name = "_schemas",
                                                     .replication = "transaction.state.log.replication.factor",
                                                     .segment = "transaction.state.log.segment.bytes",
                                                     .min_isr = "transaction.state.log.min.isr",
                                                     .compression = "producer"};

static const struct internal_topic *internal_topic_find(struct string name)
{
    for (size_t i = 0; i < ARRAY_COUNT(INTERNAL_TOPICS); i++) {
        if (string_is(name, INTERNAL_TOPICS[i].name)) {
            return &INTERNAL_TOPICS[i];
        }
    }
    return NULL;
}

/* What they need. In `arena`. */
static void topic_wish_describe_internal(const struct topic_wish *wish, struct arena *arena,
                                         struct create_topics_request_topics *topic)
{
    static const char *const NAMES[] = {"durability",    "cleanup.policy",      "compression.type",
                                        "segment.bytes", "min.insync.replicas", "unclean.leader.election.enable",
                                        "retention.ms",  "retention.bytes"};
    const struct config *config = wish->service->config;
    const struct internal_topic *internal = wish->internal;
    const int32_t segment = config_int32(config, internal->segment);
    const int32_t min_isr = internal->min_isr != NULL ? config_int32(config, internal->min_isr) : 1;
    const struct string values[] = {STRING("fsync"), string_of(internal->pruned ? "delete" : "compact"),
                                    string_of(internal->compression),
                                    arena_format(arena, "%d", segment < SEGMENT_MIN ? SEGMENT_MIN : segment),
                                    arena_format(arena, "%d", min_isr < wish->replication ? min_isr
                                                                                          : wish->replication),
                                    STRING("false"), STRING("-1"), STRING("-1")};

    topic->num_partitions = internal->partitions != NULL ? config_int32(config, internal->partitions) : 1;
    topic->replication_factor = wish->replication;
    /* The minimum and the election are for what must be true whatever the cluster's defaults are, such as how
     * transactions ended. A pruned topic, which also has those, must not lose records to retention. */
    topic->configs_count =
        (int32_t)ARRAY_COUNT(NAMES) - (internal->pruned ? 0 : 2) - (internal->min_isr != NULL ? 0 : 2);
    topic->configs = arena_need(arena, ARRAY_COUNT(NAMES) + 1, sizeof(*topic->configs));
    for (size_t i = 0; i < ARRAY_COUNT(NAMES); i++) {
        topic->configs[i].name = string_of(NAMES[i]);
        topic->configs[i].value = values[i];
    }
    if (internal == &REGISTRY_TOPIC) {
        const struct create_topics_request_topics_configs more[] = {
            {.name = STRING(REGISTRY_MANAGED), .value = STRING("true")},
            {.name = STRING("max.message.bytes"), .value = STRING("8388608")},
            {.name = STRING("remote.backup.enable"), .value = STRING("true")}};
        const bool has_store =
            wish->service->store != NULL && !uuid_is_zero(tier_store_id(wish->service->shards->image));

        memcpy(topic->configs + topic->configs_count, more, sizeof(more));
        topic->configs_count += (int32_t)ARRAY_COUNT(more) - (has_store ? 0 : 1);
    }
}

static void topic_wish_send(struct topic_wish *wish, struct rpc_client *client, int16_t version);

/* Where there are fewer nodes than replicas wished for, there are as many as there can be. The controllers
 * add the others when nodes join. */
static bool topic_wish_less(struct topic_wish *wish, int16_t error)
{
    struct service *service = wish->service;
    struct rpc_client *client = service->link != NULL ? controller_link_client(service->link) : NULL;
    const int16_t version = client != NULL ? rpc_client_version(client, API_CREATE_TOPICS, INT16_MAX) : -1;

    if (error != ERROR_INVALID_REPLICATION_FACTOR || wish->replication <= 1 || version < 4) {
        return false;
    }
    rpc_call_deinit(&wish->call);
    wish->replication--;
    topic_wish_send(wish, client, version);
    return true;
}

static void topic_wish_done(struct rpc_call *call)
{
    struct topic_wish *wish = call->context;
    const struct create_topics_response *response = call->response;

    if (call->status == STATUS_OK && response->topics_count == 1 &&
        topic_wish_less(wish, response->topics[0].error_code)) {
        return;
    }
    if (call->status != STATUS_OK || response->topics_count != 1) {
        wish->service->failed_creations++;
    } else if (response->topics[0].error_code != ERROR_NONE &&
               response->topics[0].error_code != ERROR_TOPIC_ALREADY_EXISTS) {
        wish->service->failed_creations++;
        trace_warn("topic_not_created", T_TEXT("topic", wish->name),
                   T_TEXT("error", kafka_error_name(response->topics[0].error_code)),
                   T_STRING("why", response->topics[0].error_message));
    }
    map_remove(&wish->service->topics_asked, topic_wish_hash(string_of(wish->name)), wish);
    rpc_call_deinit(call);
    topic_wish_free(wish);
}

static void topic_wish_send(struct topic_wish *wish, struct rpc_client *client, int16_t version)
{
    const struct config *config = wish->service->config;
    struct create_topics_request_topics topic;
    struct create_topics_request request;
    struct arena arena;

    arena_init(&arena, WISH_ARENA_MAX);
    create_topics_request_init(&request);
    create_topics_request_topics_init(&topic);
    topic.name = string_of(wish->name);
    if (wish->wanted != NULL) {
        topic = *wish->wanted;
    } else if (wish->replication > 0) {
        topic_wish_describe_internal(wish, &arena, &topic);
    } else {
        /* As with Kafka's brokers; where the node's file says nothing, the controllers' does. */
        topic.num_partitions = config_is_given(config, "num.partitions") ? config_int32(config, "num.partitions") : -1;
        topic.replication_factor = -1;
        if (config_is_given(config, "default.replication.factor")) {
            topic.replication_factor = config_int16(config, "default.replication.factor");
        }
    }
    request.topics_count = 1;
    request.topics = &topic;
    request.timeout_ms = CREATE_TOPIC_TIMEOUT_MS;
    rpc_call_init(&wish->call, topic_wish_done, wish);
    wish->call.sender = wish->sender;
    rpc_client_call(client, &wish->call, API_CREATE_TOPICS, version, &request, CREATE_TOPIC_TIMEOUT_MS);
    arena_deinit(&arena);
}

/* A user may have as many creations in flight as remain free, so no user can take all of them. */
static bool topic_wish_has_room(const struct topic_wish *wish)
{
    const struct map *asked = &wish->service->topics_asked;
    const struct topic_wish *other;
    size_t own = 0;
    size_t at = 0;

    while (wish->sender != NULL && (other = map_next(asked, &at)) != NULL) {
        own += other->sender != NULL && string_equal(other->sender->principal, wish->sender->principal);
    }
    return asked->count + own < TOPIC_WISHES_MAX;
}

static void topic_wish_arrive(struct env_message *message)
{
    struct topic_wish *wish = CONTAINER_OF(message, struct topic_wish, message);
    struct service *service = wish->service;
    const struct string name = string_of(wish->name);
    struct rpc_client *client = service->link != NULL ? controller_link_client(service->link) : NULL;
    int16_t version;

    if (map_find(&service->topics_asked, topic_wish_hash(name), topic_wish_is, &name) != NULL) {
        topic_wish_free(wish);
        return;
    }
    if (wish->mirrored) {
        trace_warn("topic_not_created", T_TEXT("topic", wish->name),
                   T_TEXT("error", kafka_error_name(ERROR_POLICY_VIOLATION)),
                   T_STRING("why", STRING("A mirror link selects this name. Create the topic explicitly if the source "
                                          "does not have it.")));
    }
    if (client == NULL || wish->mirrored || !topic_wish_has_room(wish) ||
        (version = rpc_client_version(client, API_CREATE_TOPICS, INT16_MAX)) < 4) {
        service->failed_creations++;
        topic_wish_free(wish);
        return;
    }
    if (wish->internal != NULL) {
        wish->replication = config_int16(service->config, wish->internal->replication);
    }
    map_insert(&service->topics_asked, topic_wish_hash(name), wish);
    topic_wish_send(wish, client, version);
}

static struct topic_wish *topic_wish_make(struct shard *shard, const struct rpc_request *sender, struct string name)
{
    struct topic_wish *wish = memory_alloc_zero(1, sizeof(*wish));

    wish->service = shard->service;
    wish->name = memory_copy_text(name.data, name.size);
    wish->internal = internal_topic_find(name);
    wish->mirrored = mirror_link_selecting(shard->image, name).data != NULL;
    wish->message.deliver = topic_wish_arrive;
    arena_init(&wish->arena, WISH_ARENA_MAX);
    wish->sender = sender != NULL ? rpc_sender_copy(sender, &wish->arena) : NULL;
    return wish;
}

void topic_wish(struct shard *shard, struct string name)
{
    topic_wish_for(shard, NULL, name);
}

void topic_wish_for_registry(struct shard *shard)
{
    struct topic_wish *wish = topic_wish_make(shard, NULL, string_of(REGISTRY_TOPIC.name));

    wish->internal = &REGISTRY_TOPIC;
    env_post(shard_at(shard, 0)->env, &wish->message);
}

void topic_wish_for(struct shard *shard, const struct rpc_request *sender, struct string name)
{
    /* Without its mark, a _schemas that a client has only asked about would make the registry read-only. */
    if (string_is(name, REGISTRY_TOPIC.name) && shard->service->registry != NULL) {
        topic_wish_for_registry(shard);
        return;
    }
    struct topic_wish *wish = topic_wish_make(shard, internal_topic_find(name) == NULL ? sender : NULL, name);

    env_post(shard_at(shard, 0)->env, &wish->message);
}

void topic_wish_as(struct shard *shard, const struct rpc_request *sender,
                   const struct create_topics_request_topics *topic)
{
    struct topic_wish *wish = topic_wish_make(shard, sender, topic->name);

    wish->wanted = arena_alloc_array(&wish->arena, 1, sizeof(*wish->wanted));
    wish->wanted->name = string_of(wish->name);
    wish->wanted->num_partitions = topic->num_partitions;
    wish->wanted->replication_factor = topic->replication_factor;
    wish->wanted->configs_count = topic->configs_count;
    wish->wanted->configs = arena_need(&wish->arena, (size_t)topic->configs_count, sizeof(*wish->wanted->configs));
    for (int32_t i = 0; i < topic->configs_count; i++) {
        wish->wanted->configs[i].name = arena_copy_string(&wish->arena, topic->configs[i].name);
        wish->wanted->configs[i].value = arena_copy_string(&wish->arena, topic->configs[i].value);
    }
    env_post(shard_at(shard, 0)->env, &wish->message);
}

void topic_wishes_free(struct service *service)
{
    struct topic_wish *wish;
    size_t at = 0;

    while ((wish = map_next(&service->topics_asked, &at)) != NULL) {
        rpc_call_deinit(&wish->call);
        topic_wish_free(wish);
    }
    map_deinit(&service->topics_asked);
}
