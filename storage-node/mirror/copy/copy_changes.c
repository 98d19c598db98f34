/* Has the controllers store what a shard's copies have found out. The requests go to this node, which forwards them.
 * A copy asks again for as long as the image lacks its change, so a result is only logged. */
#include "common/trace/trace.h"
#include "common/wire/error.h"
#include "storage-node/mirror/copy/copier_private.h"
#include "storage-node/server/shard/service.h"

#define CHANGES_AT_ONCE THRESHOLD("mirror.changes_at_once", 1000, 1, 3)
#define CHANGES_TIMEOUT_MS 10000
#define CHANGES_RESPONSE_BYTES (4 << 20)
/* Time for the image to show a change before it is sent again. */
#define CHANGES_PAUSE_NS (200 * NS_PER_MS)
#define CHANGES_RETRY_MS 1000

static enum status changes_address(void *context, const struct kafka_server *server, char host[NET_HOST_MAX + 1],
                                   struct rpc_client_options *connection)
{
    const struct shard *shard = ((const struct mirror_copier *)context)->shard;

    return peer_endpoint(shard->image, shard->node_id, server->id, &shard->service->network, host, connection)
               ? STATUS_OK
               : STATUS_UNREACHABLE;
}

static int32_t changes_leader(void *context, struct string topic, int32_t partition)
{
    (void)context;
    (void)topic;
    (void)partition;
    return -1;
}

static void changes_end(struct copy_changes *changes)
{
    mirror_changes_deinit(&changes->call);
    arena_deinit(&changes->arena);
    changes->running = false;
}

static bool error_is_outdated_change(int16_t error)
{
    return error == ERROR_UNKNOWN_TOPIC_ID || error == ERROR_INVALID_UPDATE_VERSION ||
           error == ERROR_FENCED_LEADER_EPOCH;
}

static void changes_done(void *context)
{
    struct mirror_copier *copier = context;
    struct copy_changes *changes = &copier->changes;
    int16_t failure = ERROR_NONE;

    for (int32_t i = 0; i < changes->call.count; i++) {
        const struct mirror_change *change = &changes->call.changes[i];
        const int16_t error = changes->call.results[i].error_code;

        if (error == ERROR_NONE && change->operation == MIRROR_STOP && change->partition.stop == MIRROR_STOP_DELETED) {
            trace_info("mirror_source_deleted", T_STRING("topic", change->topic),
                       T_INT("partition", change->partition.index), T_INT("offset", change->partition.stop_offset));
        } else if (error == ERROR_NONE && change->operation == MIRROR_STOP) {
            trace_error("mirror_stopped", T_STRING("topic", change->topic), T_INT("partition", change->partition.index),
                        T_INT("offset", change->partition.stop_offset),
                        T_TEXT("why", mirror_stop_text(change->partition.stop)));
        } else if (error != ERROR_NONE && !error_is_outdated_change(error) && failure == ERROR_NONE) {
            failure = error;
        }
    }
    if (failure != ERROR_NONE && failure != changes->error) {
        trace_warn("mirror_change_failed", T_TEXT("error", kafka_error_name(failure)));
    }
    changes->error = failure;
    changes->next_ns =
        env_now_ns(copier->env) + (failure != ERROR_NONE ? CHANGES_RETRY_MS * NS_PER_MS : CHANGES_PAUSE_NS);
    changes_end(changes);
    copy_changes_schedule(copier);
}

static void changes_start(void *context)
{
    struct mirror_copier *copier = context;
    struct copy_changes *changes = &copier->changes;
    struct mirror_changes_call *call = &changes->call;

    arena_init(&changes->arena, SIZE_MAX / 2);
    *call = (struct mirror_changes_call){
        .route = {.kind = KAFKA_TO_SERVER, .server = kafka_server_of(&changes->cluster, copier->shard->node_id, false)},
        .changes = arena_need(&changes->arena, (size_t)CHANGES_AT_ONCE, sizeof(*call->changes)),
        .timeout_ms = CHANGES_TIMEOUT_MS,
        .done = changes_done,
        .context = copier};
    for (struct list *each = copier->copies.next; each != &copier->copies && call->count < CHANGES_AT_ONCE;
         each = each->next) {
        const struct copy *copy = LIST_ENTRY(each, struct copy, all_link);
        struct mirror_change *change = &call->changes[call->count];
        struct copy_log log;

        mirror_change_init(change);
        if (copy->link != NULL && copy_read_log(copy, &log) && copy_rules_change(&copy->rules, &log, change)) {
            change->link = arena_copy_string(&changes->arena, string_of(copy->link->name));
            change->topic = arena_copy_string(&changes->arena, string_of(copy->partition->topic->name));
            change->topic_id = copy->partition->topic->id;
            change->partition.index = copy->partition->index;
            call->count++;
        }
    }
    changes->running = true;
    if (call->count > 0) {
        mirror_changes_start(&changes->cluster, call);
    } else {
        changes_end(changes);
        rpc_channel_close(&call->route.server->channel);
    }
}

void copy_changes_schedule(struct mirror_copier *copier)
{
    struct copy_changes *changes = &copier->changes;
    const uint64_t now_ns = env_now_ns(copier->env);

    if (!changes->running && !env_timer_active(&changes->timer)) {
        env_timer_start(copier->env, &changes->timer, changes->next_ns > now_ns ? changes->next_ns - now_ns : 0);
    }
}

void copy_changes_init(struct mirror_copier *copier)
{
    static const struct kafka_directory DIRECTORY = {.address = changes_address, .leader = changes_leader};
    const struct kafka_client_options options = {.connection = {.client_id = COPY_CLIENT_ID,
                                                                .connect_timeout_ms = CHANGES_TIMEOUT_MS,
                                                                .response_size_max = CHANGES_RESPONSE_BYTES},
                                                 .directory = &DIRECTORY,
                                                 .reconnect_ms = CHANGES_RETRY_MS,
                                                 .context = copier};

    kafka_client_init(&copier->changes.cluster, copier->env, &options);
    env_timer_init(&copier->changes.timer, changes_start, copier);
}

void copy_changes_stop(struct mirror_copier *copier)
{
    env_timer_stop(copier->env, &copier->changes.timer);
    if (copier->changes.running) {
        changes_end(&copier->changes);
    }
    kafka_client_stop(&copier->changes.cluster);
}

void copy_changes_deinit(struct mirror_copier *copier)
{
    kafka_client_deinit(&copier->changes.cluster);
}
