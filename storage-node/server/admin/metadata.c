/* Metadata 0-13: brokers, topics, leaders. Answered from the loop's image; topics that do not exist may be created on
 * the way (auto.create.topics.enable), by the controller. */
#include "storage-node/server/admin/admin_handlers.h"

#include "common/metadata/restore.h"
#include "common/metadata/topic_name.h"
#include "common/rpc/server/image_request.h"
#include "common/wire/error.h"
#include "storage-node/server/admin/topic_listing.h"
#include "storage-node/server/shard/auto_topic_creation.h"
#include "storage-node/server/shard/describe.h"
#include "storage-node/server/shard/service.h"
#include "wire/metadata.h"

#include <stdlib.h>

/* Topics that one request may make by asking for them. */
#define METADATA_WISHES_MAX 100
/* Waiting for an election or a new topic only saves the client a retry, which it makes if the controller is distant. */
#define ELECTION_TIMEOUT_NS (150 * NS_PER_MS)
#define ELECTION_POLL_NS (5 * NS_PER_MS)
#define CREATION_TIMEOUT_NS (250 * NS_PER_MS)
#define CREATION_POLL_NS (2 * NS_PER_MS)

static void metadata_brokers(struct rpc_request *request, const struct image *image)
{
    const struct shard *shard = shard_of_request(request);
    struct metadata_response *response = request->response;
    const size_t count = image_broker_count(image);

    response->controller_id = -1;
    response->brokers = arena_need(&request->arena, count, sizeof(*response->brokers));
    for (size_t i = 0; i < count; i++) {
        const struct broker_image *broker = image_broker_at(image, i);
        const struct endpoint_image *endpoint = describe_endpoint(shard, broker, request->listener);
        const bool in_service = describe_in_service(shard, image, broker);

        if (endpoint == NULL ||
            !(in_service || disconnected_nodes_just_fenced(&shard->service->lost, broker->id, shard->env))) {
            continue;
        }
        response->brokers[response->brokers_count++] = (struct metadata_response_brokers){
            .node_id = broker->id, .host = endpoint->host, .port = endpoint->port, .rack = broker->rack};
        /* Clients may send administration to any node: as in Kafka some live one is named. */
        if (in_service && (response->controller_id < 0 || broker->id == shard->node_id)) {
            response->controller_id = broker->id;
        }
    }
}

/* Whether the request may make topics that it names. */
static bool metadata_may_create(const struct shard *shard, const struct rpc_request *request)
{
    const struct metadata_request *body = request->body;

    return shard->service->auto_create && (request->version < 4 || body->allow_auto_topic_creation);
}

/* By id; by name only where there is none. 0: both mean the same topic. */
static int metadata_compare_meaning(const struct metadata_request_topics *x, const struct metadata_request_topics *y)
{
    const int order = uuid_compare(x->topic_id, y->topic_id);

    return order == 0 && uuid_is_zero(x->topic_id) ? string_compare(x->name, y->name) : order;
}

static int metadata_compare_topics(const void *a, const void *b)
{
    const struct metadata_request_topics *x = *(const struct metadata_request_topics *const *)a;
    const struct metadata_request_topics *y = *(const struct metadata_request_topics *const *)b;
    const int order = metadata_compare_meaning(x, y);

    return order != 0 ? order : (x > y) - (x < y);
}

/* Drops topics that are named before: an answer of many partitions for each time would be out of all proportion. */
static void metadata_drop_repeated(struct arena *arena, struct metadata_request *body)
{
    struct metadata_request_topics **sorted = arena_need(arena, (size_t)body->topics_count,
                                                         sizeof(struct metadata_request_topics *));
    bool *repeated = arena_need(arena, (size_t)body->topics_count, sizeof(bool));
    int32_t kept = 0;

    for (int32_t i = 0; i < body->topics_count; i++) {
        sorted[i] = &body->topics[i];
    }
    if (body->topics_count > 1) {
        qsort(sorted, (size_t)body->topics_count, sizeof(struct metadata_request_topics *), metadata_compare_topics);
    }
    for (int32_t i = 1; i < body->topics_count; i++) {
        repeated[sorted[i] - body->topics] = metadata_compare_meaning(sorted[i], sorted[i - 1]) == 0;
    }
    for (int32_t i = 0; i < body->topics_count; i++) {
        if (!repeated[i]) {
            body->topics[kept++] = body->topics[i];
        }
    }
    body->topics_count = kept;
}

/* Names that were asked for and are no topics yet; in the request's arena. */
struct metadata_wishes {
    int32_t count;
    struct string names[METADATA_WISHES_MAX];
    struct env_timer timer;    /* while the response waits for them */
    uint32_t failed_creations; /* of the service, before they were asked for */
    bool failed;               /* a creation has failed since */
};

static void metadata_wish(struct rpc_request *request);

static int16_t metadata_absent(struct rpc_request *request, struct string name, struct metadata_wishes *wishes)
{
    const bool creates = metadata_may_create(shard_of_request(request), request);
    const struct metadata_wishes *awaited = request->handler_state;

    if (creates && !rpc_authorize_topic_creation(request, name)) {
        return ERROR_TOPIC_AUTHORIZATION_FAILED;
    }
    if (!topic_name_valid(name)) {
        return ERROR_INVALID_TOPIC_EXCEPTION;
    }
    if (creates && wishes->count < METADATA_WISHES_MAX) {
        wishes->names[wishes->count++] = name;
    }
    /* Every client repeats its request after the first error, but KafkaJS gives up at the second. */
    return creates && (awaited == NULL || !awaited->failed) ? ERROR_LEADER_NOT_AVAILABLE
                                                            : ERROR_UNKNOWN_TOPIC_OR_PARTITION;
}

static void metadata_named_topics(struct rpc_request *request, const struct image *image,
                                  struct metadata_wishes *wishes)
{
    struct metadata_request *body = request->body;
    struct metadata_response *response = request->response;

    metadata_drop_repeated(&request->arena, body);
    response->topics_count = body->topics_count;
    response->topics = arena_need(&request->arena, (size_t)body->topics_count, sizeof(*response->topics));
    for (int32_t i = 0; i < body->topics_count; i++) {
        const struct metadata_request_topics *wanted = &body->topics[i];
        struct metadata_response_topics *answer = &response->topics[i];
        const bool by_id = !uuid_is_zero(wanted->topic_id);
        const struct topic_image *topic = by_id ? image_topic_by_id(image, wanted->topic_id)
                                                : image_topic_by_name(image, wanted->name);
        const bool denied = topic != NULL ? !rpc_authorize_topic(request, ACL_DESCRIBE, topic)
                                          : !by_id && !rpc_authorize(request, ACL_DESCRIBE, ACL_TOPIC, wanted->name);

        if (topic != NULL && !denied) {
            topic_listing_describe(request, image, topic, answer);
            continue;
        }
        metadata_response_topics_init(answer);
        answer->topic_id = wanted->topic_id;
        answer->name = request->version >= 12 && by_id ? STRING_NULL : wanted->name;
        if (denied) {
            answer->error_code = ERROR_TOPIC_AUTHORIZATION_FAILED;
            continue;
        }
        if (body->include_topic_authorized_operations) {
            answer->topic_authorized_operations = rpc_authorized_operations(request, ACL_TOPIC, wanted->name);
        }
        answer->error_code = by_id ? ERROR_UNKNOWN_TOPIC_ID : metadata_absent(request, wanted->name, wishes);
    }
}

/* In version 0 an empty list asks for all topics, later null does. */
static bool metadata_wants_all(const struct rpc_request *request)
{
    const struct metadata_request *body = request->body;

    return body->topics_count < 0 || (request->version == 0 && body->topics_count == 0);
}

static void metadata_look(struct rpc_request *request, const struct image *image)
{
    const struct metadata_request *body = request->body;
    struct metadata_response *response = request->response;
    struct metadata_wishes *wishes = arena_need(&request->arena, 1, sizeof(*wishes));

    metadata_brokers(request, image);
    response->cluster_id = string_of(shard_of_request(request)->service->cluster_id);
    if (body->include_history_id) {
        response->history_id = (int64_t)image_history_id(image);
    }
    if (body->include_cluster_authorized_operations) {
        response->cluster_authorized_operations = rpc_authorized_operations(request, ACL_CLUSTER, ACL_CLUSTER_NAME);
    }
    if (metadata_wants_all(request)) {
        topic_listing_describe_all(request, image);
    } else {
        describe_hold_image(image, request);
        metadata_named_topics(request, image, wishes);
    }
    /* With a handler_state, this is the second pass of a request that has waited for its topics. */
    if (wishes->count > 0 && request->handler_state == NULL) {
        request->handler_state = wishes;
        rpc_request_run_on(request, request->env, metadata_wish);
    } else {
        rpc_request_complete(request);
    }
}

/* Topics and partitions that the answer names, as long as these are few. */
static size_t metadata_size(const struct rpc_request *request, const struct image *image)
{
    const struct metadata_request *body = request->body;
    size_t size = request->named;

    if (metadata_wants_all(request)) {
        return image_topic_count(image) + image_partition_count(image);
    }
    for (int32_t i = 0; i < body->topics_count && size <= RPC_LOOK_AT_ONCE; i++) {
        const struct topic_image *topic = uuid_is_zero(body->topics[i].topic_id)
                                              ? image_topic_by_name(image, body->topics[i].name)
                                              : image_topic_by_id(image, body->topics[i].topic_id);

        size += topic != NULL ? (size_t)topic_image_partition_count(topic) : 0;
    }
    return size;
}

static void metadata_begin(struct rpc_request *request)
{
    struct image *image = shard_of_request(request)->image;

    rpc_request_look(request, image, metadata_size(request, image), metadata_look);
}

/* Builds the response anew once the topics exist, the time is up or a creation fails. That may be another client's
 * creation, which costs this client only its usual retry. The first response is never sent after a wait: it might deny
 * a topic that an earlier response on the connection has described since. */
static void creation_poll(void *context)
{
    struct rpc_request *request = context;
    struct metadata_wishes *wishes = request->handler_state;
    const struct shard *shard = shard_of_request(request);

    while (wishes->count > 0 && image_topic_by_name(shard->image, wishes->names[wishes->count - 1]) != NULL) {
        wishes->count--;
    }
    wishes->failed = shard->service->failed_creations != wishes->failed_creations;
    if (wishes->count == 0 || wishes->failed ||
        env_now_ns(request->env) - request->received_ns >= CREATION_TIMEOUT_NS) {
        request->release(request); /* the image of the first response */
        request->release = NULL;
        metadata_response_init(request->response);
        metadata_begin(request);
    } else {
        env_timer_start(request->env, &wishes->timer, CREATION_POLL_NS);
    }
}

/* Reports the absent topics that were just deleted as unknown. Returns whether there is one. */
static bool metadata_deny_deleted(struct rpc_request *request)
{
    const struct deleted_topics *deleted = &shard_of_request(request)->deleted_topics;
    const struct metadata_response *response = request->response;
    const uint64_t now_ns = env_now_ns(request->env);
    bool any = false;

    for (int32_t i = 0; i < response->topics_count; i++) {
        struct metadata_response_topics *topic = &response->topics[i];

        if (topic->error_code == ERROR_LEADER_NOT_AVAILABLE && deleted_topics_have(deleted, topic->name, now_ns)) {
            topic->error_code = ERROR_UNKNOWN_TOPIC_OR_PARTITION;
            any = true;
        }
    }
    return any;
}

/* Kafka responds at once that the topics are unknown, and the client asks again, librdkafka only after a second. So
 * the response waits for the topics, which are created together with their leaders. A name that was just deleted gets
 * Kafka's response, and is created again as in Kafka. */
static void metadata_wish(struct rpc_request *request)
{
    struct metadata_wishes *wishes = request->handler_state;
    struct shard *shard = shard_of_request(request);

    wishes->failed_creations = shard->service->failed_creations;
    for (int32_t i = 0; i < wishes->count; i++) {
        topic_wish_for(shard, request, wishes->names[i]);
    }
    if (!metadata_deny_deleted(request) && metadata_size(request, shard->image) <= RPC_LOOK_AT_ONCE) {
        env_timer_init(&wishes->timer, creation_poll, request);
        env_timer_start(request->env, &wishes->timer, CREATION_POLL_NS);
    } else {
        rpc_request_complete(request);
    }
}

struct election_wait {
    struct env_timer timer;
    struct rpc_request *request;
    bool decided; /* the election is over; one more pause lets the new leaders learn of it too */
};

static bool leader_is_lost(const struct shard *shard)
{
    const struct image *image = shard->image;

    for (size_t i = 0; i < image_broker_count(image); i++) {
        const struct broker_image *broker = image_broker_at(image, i);

        if (describe_lost(shard, broker) && image_holdings(image, broker->id)->leading > 0) {
            return true;
        }
    }
    return false;
}

static void election_poll(void *context)
{
    struct election_wait *wait = context;
    struct rpc_request *request = wait->request;

    if (wait->decided || env_now_ns(request->env) - request->received_ns >= ELECTION_TIMEOUT_NS) {
        metadata_begin(request);
        return;
    }
    wait->decided = !leader_is_lost(shard_of_request(request));
    env_timer_start(request->env, &wait->timer, ELECTION_POLL_NS);
}

/* Waits while a partition is led by a node whose connection to this node has just broken. When a node dies, its clients
 * refresh their metadata at once and then cache it for a second or longer, but the controllers need some tens of
 * milliseconds to elect new leaders. An immediate response would leave those clients with the dead leader until their
 * next refresh. */
void handle_metadata(struct rpc_request *request)
{
    struct election_wait *wait;

    if (!leader_is_lost(shard_of_request(request))) {
        metadata_begin(request);
        return;
    }
    wait = arena_need(&request->arena, 1, sizeof(*wait));
    wait->request = request;
    env_timer_init(&wait->timer, election_poll, wait);
    env_timer_start(request->env, &wait->timer, ELECTION_POLL_NS);
}
