/* Batches directory assignments into AssignReplicasToDirs requests; see directory_assignments.h. */
#include "storage-node/cluster/directory_assignments.h"

#include "common/base/arena.h"
#include "common/base/assert.h"
#include "common/base/map.h"
#include "common/base/memory.h"
#include "common/base/threshold.h"
#include "common/metadata/image.h"
#include "common/metadata/topic_partition.h"
#include "common/rpc/client/channel.h"
#include "common/trace/trace.h"
#include "common/wire/error.h"
#include "storage-node/cluster/alter_partition_sender.h"
#include "storage-node/cluster/controller_link.h"
#include "wire/assign_replicas_to_dirs.h"

/* Replicas per request. */
#define ASSIGN_AT_ONCE THRESHOLD("reports.directories", 1000, 1, 3)
/* The delay before sending, so that partitions which open at about the same time share a request. */
#define ASSIGN_GATHER_NS (50 * NS_PER_MS)
#define ASSIGN_RETRY_NS NS_PER_SECOND
/* The retry interval for an empty replica on a replaced disk, which is rejected while no other replica has the
 * records. */
#define ASSIGN_REFUSED_NS (10 * NS_PER_SECOND)

struct assignment {
    struct list link;
    struct uuid topic_id;
    int32_t partition;
    struct uuid directory;
    int32_t leader_epoch;
    bool refused; /* it is in the list `refused` */
};

struct directory_assignments {
    struct directory_assignments_options options;
    struct list waiting; /* of struct assignment: to be sent */
    struct map known;    /* the reports in `waiting` and `refused`, by partition */
    struct list sent;    /* of struct assignment: in the request in flight */
    struct list refused; /* of struct assignment: retried when refused_timer fires */
    struct rpc_call call;
    struct env_timer timer;
    struct env_timer refused_timer;
    bool calling;
    bool stopping;
};

static bool assignment_is(const void *value, const void *key)
{
    const struct assignment *report = value;
    const struct assignment *wanted = key;

    return report->partition == wanted->partition && uuid_equal(report->topic_id, wanted->topic_id);
}

static bool is_election(struct uuid directory)
{
    return uuid_equal(directory, DIRECTORY_RESIGNED) || uuid_equal(directory, DIRECTORY_TAKEOVER) ||
           uuid_equal(directory, DIRECTORY_UNCLEAN);
}

static struct uuid directory_on_wire(const struct assignment *report)
{
    return uuid_equal(report->directory, DIRECTORY_DISCARD) ? DIRECTORY_LOST : report->directory;
}

/* Appends the report to `waiting` or `refused`, or frees it if one for its partition is already queued, because that
 * one is newer. A resignation or takeover yields to any other report, since its replica repeats it. */
static void queue_append(struct directory_assignments *reports, struct assignment *report, struct list *list)
{
    const uint64_t hash = topic_partition_hash(report->topic_id, report->partition);
    struct assignment *queued = map_find(&reports->known, hash, assignment_is, report);

    if (queued != NULL) {
        if (is_election(queued->directory) && !is_election(report->directory)) {
            queued->directory = report->directory;
            queued->leader_epoch = report->leader_epoch;
        }
        memory_free(report);
        return;
    }
    map_insert(&reports->known, hash, report);
    report->refused = list == &reports->refused;
    list_append(list, &report->link);
}

static void queue_end_refusal(struct directory_assignments *reports, struct assignment *report)
{
    report->refused = false;
    list_remove(&report->link);
    list_append(&reports->waiting, &report->link);
}

static struct assignment *queue_take(struct directory_assignments *reports)
{
    struct assignment *report = LIST_ENTRY(list_take_first(&reports->waiting), struct assignment, link);

    map_remove(&reports->known, topic_partition_hash(report->topic_id, report->partition), report);
    return report;
}

static void queue_requeue(struct directory_assignments *reports, struct list *list)
{
    struct list *link;

    while ((link = list_take_first(list)) != NULL) {
        queue_append(reports, LIST_ENTRY(link, struct assignment, link), &reports->waiting);
    }
}

static void free_assignments(struct list *reports)
{
    struct list *link;

    while ((link = list_take_first(reports)) != NULL) {
        memory_free(LIST_ENTRY(link, struct assignment, link));
    }
}

static void queue_schedule(struct directory_assignments *reports, uint64_t delay_ns)
{
    if (!reports->stopping && !reports->calling && !env_timer_active(&reports->timer) &&
        !list_empty(&reports->waiting)) {
        env_timer_start(reports->options.env, &reports->timer, delay_ns);
    }
}

/* Only KAFKA_STORAGE_ERROR is retried. Other errors mean that the partition was deleted or reassigned, which the
 * metadata will show. */
static void queue_complete_one(struct directory_assignments *reports, struct assignment *report, int16_t error)
{
    /* A fenced loss is that of a removed replica; its outcome must not reach the replica's successor. */
    if (uuid_equal(directory_on_wire(report), DIRECTORY_LOST) && error != ERROR_FENCED_LEADER_EPOCH) {
        reports->options.lost(reports->options.context, report->topic_id, report->partition, error == ERROR_NONE);
    } else if (error == ERROR_KAFKA_STORAGE_ERROR && !reports->stopping) {
        queue_append(reports, report, &reports->refused);
        if (!env_timer_active(&reports->refused_timer)) {
            env_timer_start(reports->options.env, &reports->refused_timer, ASSIGN_REFUSED_NS);
        }
        return;
    }
    memory_free(report);
}

/* The response lists the partitions in request order. */
static void queue_complete(struct directory_assignments *reports,
                           const struct assign_replicas_to_dirs_response *response)
{
    for (int32_t i = 0; i < response->directories_count; i++) {
        const struct assign_replicas_to_dirs_response_directories *directory = &response->directories[i];

        for (int32_t j = 0; j < directory->topics_count; j++) {
            for (int32_t k = 0; k < directory->topics[j].partitions_count && !list_empty(&reports->sent); k++) {
                struct list *link = list_take_first(&reports->sent);

                queue_complete_one(reports, LIST_ENTRY(link, struct assignment, link),
                                   directory->topics[j].partitions[k].error_code);
            }
        }
    }
    queue_requeue(reports, &reports->sent);
}

static void queue_on_response(struct rpc_call *call)
{
    struct directory_assignments *reports = call->context;
    const struct assign_replicas_to_dirs_response *response = call->response;
    const int16_t error = call->status == STATUS_OK ? response->error_code : ERROR_REQUEST_TIMED_OUT;

    reports->calling = false;
    if (error == ERROR_NONE) {
        queue_complete(reports, response);
    } else {
        trace_debug("places_not_told", T_TEXT("error", kafka_error_name(error)));
        rpc_channel_close(alter_partition_sender_channel(reports->options.controller));
        queue_requeue(reports, &reports->sent);
    }
    rpc_call_deinit(call);
    queue_schedule(reports, error == ERROR_NONE ? 0 : ASSIGN_RETRY_NS);
}

static void queue_retry_refused(void *context)
{
    struct directory_assignments *reports = context;

    while (!list_empty(&reports->refused)) {
        queue_end_refusal(reports, LIST_ENTRY(reports->refused.next, struct assignment, link));
    }
    queue_schedule(reports, 0);
}

/* Consecutive replicas in one log directory share a directory entry. */
static void queue_fill(struct directory_assignments *reports, struct arena *arena, size_t count,
                       struct assign_replicas_to_dirs_request *request)
{
    struct assign_replicas_to_dirs_request_directories *directory = NULL;

    request->directories = arena_need(arena, count, sizeof(*request->directories));
    for (size_t i = 0; i < count; i++) {
        struct assignment *report = queue_take(reports);
        struct assign_replicas_to_dirs_request_directories_topics *topic;

        list_append(&reports->sent, &report->link);
        if (directory == NULL || !uuid_equal(directory->id, directory_on_wire(report))) {
            directory = &request->directories[request->directories_count++];
            assign_replicas_to_dirs_request_directories_init(directory);
            directory->id = directory_on_wire(report);
            directory->topics = arena_need(arena, count - i, sizeof(*directory->topics));
        }
        topic = &directory->topics[directory->topics_count++];
        assign_replicas_to_dirs_request_directories_topics_init(topic);
        topic->topic_id = report->topic_id;
        topic->partitions = arena_need(arena, 1, sizeof(*topic->partitions));
        topic->partitions_count = 1;
        assign_replicas_to_dirs_request_directories_topics_partitions_init(topic->partitions);
        topic->partitions->partition_index = report->partition;
        topic->partitions->leader_epoch = report->leader_epoch;
        topic->partitions->refusable = uuid_equal(report->directory, DIRECTORY_DISCARD);
    }
}

static void queue_send(void *context)
{
    struct directory_assignments *reports = context;
    struct rpc_channel *channel = alter_partition_sender_channel(reports->options.controller);
    struct assign_replicas_to_dirs_request request;
    struct arena arena;
    size_t count = 0;

    if (!rpc_channel_is_open(channel)) {
        rpc_channel_connect(channel);
        queue_schedule(reports, ASSIGN_RETRY_NS);
        return;
    }
    if (rpc_client_version(channel->client, API_ASSIGN_REPLICAS_TO_DIRS, 0) < 0) {
        while (!list_empty(&reports->waiting)) { /* the controller does not support assignments by nodes */
            queue_complete_one(reports, queue_take(reports), ERROR_UNSUPPORTED_VERSION);
        }
        return;
    }
    LIST_EACH(link, &reports->waiting)
    {
        count += count < ASSIGN_AT_ONCE ? 1 : 0;
    }
    arena_init(&arena, SIZE_MAX / 2);
    assign_replicas_to_dirs_request_init(&request);
    request.broker_id = reports->options.node_id;
    request.broker_epoch = controller_link_broker_epoch(reports->options.link);
    queue_fill(reports, &arena, count, &request);
    reports->calling = true;
    rpc_call_init(&reports->call, queue_on_response, reports);
    rpc_client_call(channel->client, &reports->call, API_ASSIGN_REPLICAS_TO_DIRS, 0, &request,
                    reports->options.timeout_ms);
    arena_deinit(&arena);
}

struct directory_assignments *directory_assignments_create(const struct directory_assignments_options *options)
{
    struct directory_assignments *reports = memory_alloc_zero(1, sizeof(*reports));

    reports->options = *options;
    map_init(&reports->known);
    list_init(&reports->waiting);
    list_init(&reports->sent);
    list_init(&reports->refused);
    env_timer_init(&reports->timer, queue_send, reports);
    env_timer_init(&reports->refused_timer, queue_retry_refused, reports);
    return reports;
}

void directory_assignments_add(struct directory_assignments *reports, struct uuid topic_id, int32_t partition,
                               struct uuid directory, int32_t leader_epoch)
{
    const struct assignment key = {.topic_id = topic_id, .partition = partition};
    const uint64_t hash = topic_partition_hash(topic_id, partition);
    struct assignment *report = map_find(&reports->known, hash, assignment_is, &key);

    if (report != NULL && is_election(directory) && !is_election(report->directory)) {
        return;
    }
    if (report == NULL) {
        report = memory_alloc_zero(1, sizeof(*report));
        report->topic_id = topic_id;
        report->partition = partition;
        list_init(&report->link);
        queue_append(reports, report, &reports->waiting);
    } else if (report->refused) {
        queue_end_refusal(reports, report);
    }
    report->directory = directory;
    report->leader_epoch = leader_epoch;
    queue_schedule(reports, ASSIGN_GATHER_NS);
}

void directory_assignments_stop(struct directory_assignments *reports)
{
    reports->stopping = true;
    env_timer_stop(reports->options.env, &reports->timer);
    env_timer_stop(reports->options.env, &reports->refused_timer);
}

void directory_assignments_destroy(struct directory_assignments *reports)
{
    ASSERT(!reports->calling);
    free_assignments(&reports->waiting);
    free_assignments(&reports->sent);
    free_assignments(&reports->refused);
    map_deinit(&reports->known);
    memory_free(reports);
}
