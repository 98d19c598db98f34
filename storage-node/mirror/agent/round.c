/* See round.h. */
#include "storage-node/mirror/agent/round.h"

#include "common/base/assert.h"
#include "common/base/memory.h"
#include "common/metadata/features.h"
#include "common/wire/error.h"
#include "storage-node/cluster/controller_link.h"
#include "storage-node/mirror/agent/agent_rules.h"
#include "storage-node/mirror/agent/schema_comparison.h"
#include "storage-node/server/shard/service.h"

#include "wire/describe_cluster.h"

#include <stdlib.h>

#define CALLS_AT_ONCE THRESHOLD("mirror.calls_at_once", 16, 1, 3)
#define TOPICS_PER_REQUEST THRESHOLD("mirror.topics_per_request", 100, 1, 3)
#define FILE_WAIT_NS (10 * NS_PER_MS)
#define LOCAL_TIMEOUT_MS 3000

/* --- steps --- */

static void run_next_step(void *context)
{
    struct round *round = context;

    ASSERT(round->pending == 0 && round->running_count == 0);
    if (round->uses_source && round->source_generation != round->source->generation && !round->aborted) {
        findings_add(&round->findings, FINDING_TRANSIENT, "link_file_changed", STRING_NULL,
                     "the link's file has changed meanwhile; try again");
        round_abort(round);
    }
    while (round->depth > 0 && *round->steps[round->depth - 1] == NULL) {
        round->depth--;
    }
    if (round->depth == 0 || round->aborted) {
        round->done(round);
        return;
    }
    const round_step step = *round->steps[round->depth - 1]++;

    step(round);
    if (round->pending == 0 && !env_timer_active(&round->timer)) {
        env_timer_start(round->env, &round->timer, 0);
    }
}

static void work_ended(void *context)
{
    struct round *round = context;

    ASSERT(round->pending > 0);
    if (--round->pending == 0) {
        env_timer_start(round->env, &round->timer, 0);
    }
}

void round_push(struct round *round, const round_step *steps)
{
    ASSERT(round->depth < ROUND_DEPTH_MAX);
    round->steps[round->depth++] = steps;
}

void round_return(struct round *round)
{
    ASSERT(round->depth > 0);
    round->depth--;
}

void round_abort(struct round *round)
{
    ASSERT(round->findings.count > 0);
    round->aborted = true;
}

void *round_alloc(struct round *round, size_t count, size_t size)
{
    return arena_need(&round->arena, count + 1, size);
}

void round_refresh(struct round *round)
{
    const struct string name = round->source->name;

    image_unref(round->image);
    round->image = image_ref(round->agents->shard->image);
    round->link_exists = mirror_link_find(round->image, name, &round->arena, &round->link);
    if (!round->link_exists) {
        mirror_link_init(&round->link);
        round->link.overrides = true; /* as it will be created */
    }
    round->link.name = name;
    round->stored_link = round->link;
    round->topics = round_alloc(round, mirror_topic_count(round->image), sizeof(*round->topics));
    round->topic_count = 0;
    for (size_t i = 0; i < mirror_topic_count(round->image); i++) {
        struct mirror_topic *topic = &round->topics[round->topic_count];

        if (mirror_topic_find(round->image, mirror_topic_name_at(round->image, i), topic) &&
            string_equal(topic->link, name)) {
            round->topic_count++;
        }
    }
}

static int compare_with_topic(const void *name, const void *topic)
{
    return string_compare(*(const struct string *)name, ((const struct mirror_topic *)topic)->name);
}

const struct mirror_topic *round_topic(const struct round *round, struct string name)
{
    return bsearch(&name, round->topics, round->topic_count, sizeof(*round->topics), compare_with_topic);
}

struct round *round_start(struct mirror_agents *agents, struct string link, const round_step *steps,
                          void (*done)(struct round *round), void *context)
{
    struct round *round = memory_alloc(sizeof(*round));

    *round = (struct round){.agents = agents,
                            .env = agents->shard->env,
                            .source = mirror_source_acquire(&agents->sources, link),
                            .done = done,
                            .context = context,
                            .expired_ms = -1,
                            .groups_copied = -1,
                            .groups_local = -1,
                            .acls_copied = -1,
                            .watched_count = -1};
    arena_init(&round->arena, SIZE_MAX / 2);
    findings_init(&round->findings);
    buffer_init(&round->change_list);
    list_init(&round->queued);
    list_init(&round->running);
    list_init(&round->kept);
    round_refresh(round);
    round_push(round, steps);
    env_timer_init(&round->timer, run_next_step, round);
    env_timer_start(round->env, &round->timer, 0);
    return round;
}

void round_destroy(struct round *round)
{
    if (round == NULL) {
        return;
    }
    struct list *lists[] = {&round->running, &round->kept};

    for (size_t i = 0; i < ARRAY_COUNT(lists); i++) {
        for (struct list *link; (link = list_take_first(lists[i])) != NULL;) {
            kafka_call_deinit(&LIST_ENTRY(link, struct round_call, link)->call);
        }
    }
    schema_comparison_destroy(round->schemas);
    offsets_query_cancel(&round->query);
    mirror_changes_deinit(&round->changes);
    mirror_status_deinit(&round->status);
    env_timer_stop(round->env, &round->timer);
    mirror_source_release(round->source);
    buffer_deinit(&round->change_list);
    findings_deinit(&round->findings);
    arena_deinit(&round->arena);
    image_unref(round->image);
    memory_free(round);
}

/* --- requests --- */

static struct kafka_client *client_of(struct round *round, bool local)
{
    ASSERT(local || round->uses_source);
    return local ? &round->agents->local : &round->source->client;
}

static void start_queued(struct round *round)
{
    while (round->running_count < (size_t)CALLS_AT_ONCE && !list_empty(&round->queued)) {
        struct round_call *call = LIST_ENTRY(list_take_first(&round->queued), struct round_call, link);

        list_append(&round->running, &call->link);
        round->running_count++;
        kafka_call_start(client_of(round, call->local), &call->call);
    }
}

static void call_ended(struct kafka_call *ended)
{
    struct round_call *call = CONTAINER_OF(ended, struct round_call, call);
    struct round *round = ended->context;

    list_remove(&call->link);
    round->running_count--;
    call->take(round, call);
    if (call->keep) {
        list_append(&round->kept, &call->link);
    } else {
        kafka_call_deinit(ended);
    }
    start_queued(round);
    work_ended(round);
}

void round_send(struct round *round, const struct round_call *call)
{
    struct round_call *copy = arena_need(&round->arena, 1, sizeof(*copy));

    *copy = *call;
    copy->call.version_max = (int16_t)(call->call.version_max > 0 ? call->call.version_max : INT16_MAX);
    copy->call.timeout_ms = call->call.timeout_ms > 0 ? call->call.timeout_ms : ROUND_TIMEOUT_MS;
    copy->call.done = call_ended;
    copy->call.context = round;
    list_append(&round->queued, &copy->link);
    round->pending++;
    start_queued(round);
}

/* An id that the source's client does not know gives a route without a server, which is looked up and not found. */
struct kafka_route round_to_node(struct round *round, int32_t id, bool local)
{
    return (struct kafka_route){.kind = KAFKA_TO_SERVER,
                                .server = kafka_server_of(client_of(round, local), id, false),
                                .name = STRING(GROUP_TOPIC),
                                .id = -1};
}

/* The connection goes to whichever controller was active when it was opened, so it is closed after a change. */
struct kafka_route round_to_controller(struct round *round)
{
    const struct controller_link *link = round->agents->shard->service->link;
    const struct controller_link_listener *active = link != NULL ? controller_link_active(link) : NULL;
    struct kafka_server *server = kafka_server_of(&round->agents->local, 0, true);

    if (active != NULL && (active->port != server->port || !string_is(active->host, server->host))) {
        rpc_channel_close(&server->channel);
    }
    return (struct kafka_route){.kind = KAFKA_TO_SERVER, .server = server};
}

const char *round_call_text(const struct round_call *call, int16_t error)
{
    if (call->call.status == STATUS_NOT_FOUND) {
        return kafka_error_name(call->call.error);
    }
    return call->call.status != STATUS_OK ? status_text(call->call.status) : kafka_error_name(error);
}

void round_query(struct round *round, bool local)
{
    if (round->query.count > 0) {
        round->query.options.timeout_ms = local ? LOCAL_TIMEOUT_MS : ROUND_TIMEOUT_MS;
        round->query.done = work_ended;
        round->query.context = round;
        round->pending++;
        offsets_query_start(client_of(round, local), &round->query);
    }
}

void round_ask_status(struct round *round, bool local)
{
    mirror_status_deinit(&round->status);
    round->status = (struct mirror_status_call){
        .live = true, .timeout_ms = ROUND_TIMEOUT_MS, .done = work_ended, .context = round};
    if (local) {
        round->status.route = round_to_node(round, round->agents->shard->node_id, true);
        round->status.link = round->link.name;
        round->status.timeout_ms = LOCAL_TIMEOUT_MS;
    }
    round->pending++;
    mirror_status_start(client_of(round, local), &round->status);
}

/* --- changes of the metadata --- */

void round_change(struct round *round, const struct mirror_change *change)
{
    ASSERT(round->task == NULL); /* tasks do not change the metadata */
    buffer_append(&round->change_list, change, sizeof(*change));
}

static void changes_ended(void *context)
{
    struct round *round = context;
    const struct mirror_change *changes = (void *)round->change_list.data;

    for (int32_t i = 0; i < round->changes.count; i++) {
        const struct mirror_change *change = &changes[i];
        const struct mirror_change_result *result = &round->changes.results[i];
        const struct string why =
            result->error_message.size > 0 ? result->error_message : string_of(kafka_error_name(result->error_code));

        if (result->error_code != ERROR_NONE) {
            findings_add(&round->findings, finding_kind_of(result->error_code), "change_refused",
                         change->group_id.size > 0 ? change->group_id : change->topic,
                         "the controller has not carried out \"%s\": %.*s", mirror_operation_name(change->operation),
                         STRING_ARGS(why));
        }
    }
    mirror_changes_deinit(&round->changes);
    buffer_clear(&round->change_list);
    work_ended(round);
}

void round_send_changes(struct round *round)
{
    if (round->change_list.size > 0) {
        round->changes =
            (struct mirror_changes_call){.route = round_to_controller(round),
                                         .changes = (struct mirror_change *)(void *)round->change_list.data,
                                         .count = (int32_t)(round->change_list.size / sizeof(struct mirror_change)),
                                         .timeout_ms = LOCAL_TIMEOUT_MS,
                                         .done = changes_ended,
                                         .context = round};
        round->pending++;
        mirror_changes_start(&round->agents->local, &round->changes);
    }
}

/* --- the source --- */

void round_open_source(struct round *round)
{
    if (!round->source->read) {
        round->steps[round->depth - 1]--;
        env_timer_start(round->env, &round->timer, FILE_WAIT_NS);
    } else if (!round->source->ready) {
        findings_add(&round->findings, FINDING_ERROR, "link_file", STRING_NULL, "%s", round->source->problem.text);
        round_abort(round);
    } else if (!round->uses_source) {
        round->uses_source = true;
        round->source_generation = round->source->generation;
    }
}

static void report_unreachable(struct round *round, const struct round_call *call)
{
    const enum status status = call->call.status;
    const char *remedy = "check bootstrap.servers and security.protocol in the link's file, and the source itself";

    if (status == STATUS_UNSUPPORTED) {
        remedy = "bootstrap.servers must name brokers, not controllers, of Kafka 2.1 or later";
    } else if (status == STATUS_LOGIN_REFUSED || status == STATUS_LOGIN_UNKNOWN) {
        remedy = "check the SASL settings in the link's file";
    } else if (status >= STATUS_NO_TLS && status <= STATUS_OTHER_HOST) {
        remedy = "check the TLS settings in the link's file";
    }
    findings_add(&round->findings, FINDING_ERROR, "source_unreachable", STRING_NULL, "cannot read the source: %s; %s",
                 status_text(status), remedy);
}

static bool link_has_mirrors(const struct round *round)
{
    for (size_t i = 0; i < round->topic_count; i++) {
        if (mirror_is_read_only(round->topics[i].state)) {
            return true;
        }
    }
    return false;
}

/* A lost source may have been rebuilt with a new cluster id. A reversal recognizes its topics by their ids instead. */
static bool may_replace_source(const struct round *round)
{
    return round->task != NULL && round->task->kind == MIRROR_TASK_PLAN_REVERSE && !link_has_mirrors(round);
}

static void take_metadata(struct round *round, struct round_call *call)
{
    const struct metadata_response *response = call->call.response;
    const struct string expected = may_replace_source(round) ? STRING("") : round->link.source_cluster_id;

    if (response == NULL) {
        report_unreachable(round, call);
    } else if (response->cluster_id.size == 0 || response->brokers_count == 0) {
        findings_add(&round->findings, FINDING_TRANSIENT, "source_unreachable", STRING_NULL,
                     "the source has not named its cluster id and brokers");
    } else if (string_is(response->cluster_id, round->agents->shard->service->cluster_id)) {
        findings_add(&round->findings, FINDING_ERROR, "other_cluster", STRING_NULL,
                     "the link's file leads to this cluster itself; give it an address of the source");
    } else if (expected.size > 0 && !string_equal(response->cluster_id, expected)) {
        findings_add(&round->findings, FINDING_ERROR, "other_cluster", STRING_NULL,
                     "the link's file leads to the cluster %.*s, but the source is %.*s; correct bootstrap.servers%s",
                     STRING_ARGS(response->cluster_id), STRING_ARGS(expected),
                     link_has_mirrors(round) ? ""
                                             : ", or if the source was rebuilt, run millrace mirror reverse once it "
                                               "has taken over, or millrace mirror rm");
    } else if (mirror_source_is_replaced(&round->link, response->history_id) && link_has_mirrors(round)) {
        findings_add(&round->findings, FINDING_ERROR, "other_cluster", STRING_NULL,
                     "the source has lost its data, and was formed again with the same cluster id; delete no mirror, "
                     "and run millrace mirror failover %.*s",
                     STRING_ARGS(round->link.name));
    } else {
        round->metadata = response;
        return;
    }
    if (call->call.server != NULL) {
        kafka_server_demote(call->call.server);
    }
    round_abort(round);
}

void round_ask_metadata(struct round *round, struct metadata_request_topics *topics, int32_t count)
{
    struct metadata_request *request = round_alloc(round, 0, sizeof(*request));

    *request = (struct metadata_request){.topics = topics, .topics_count = count, .include_history_id = true};
    round_send(round, &(struct round_call){.call = {.key = API_METADATA,
                                                    .version_min = METADATA_REQUEST_VERSION_MIN,
                                                    .request = request,
                                                    .retry = KAFKA_RETRY_ALWAYS,
                                                    .timeout_ms = ROUND_TIMEOUT_MS / 2},
                                           .take = take_metadata,
                                           .keep = true});
}

static void take_described(struct round *round, struct round_call *call)
{
    if (call->call.response != NULL) {
        round->take_settings(round, call->call.response);
    } else {
        findings_add(&round->findings, FINDING_TRANSIENT, "settings_failed", STRING_NULL,
                     "cannot read the settings of topics at the source: %s", round_call_text(call, ERROR_NONE));
    }
}

void round_ask_settings(struct round *round, const struct string *names, size_t count,
                        void (*take)(struct round *round, const struct describe_configs_response *response))
{
    const size_t most = (size_t)TOPICS_PER_REQUEST;

    round->take_settings = take;
    for (size_t first = 0; first < count; first += most) {
        struct describe_configs_request *request = round_alloc(round, 0, sizeof(*request));

        request->resources = round_alloc(round, most, sizeof(*request->resources));
        for (size_t i = first; i < count && i < first + most; i++) {
            request->resources[request->resources_count++] = (struct describe_configs_request_resources){
                .resource_type = CONFIG_TOPIC, .resource_name = names[i], .configuration_keys_count = -1};
        }
        round_send(round, &(struct round_call){.call = {.key = API_DESCRIBE_CONFIGS, .request = request},
                                               .take = take_described});
    }
}

void round_ask_source_mirrors(struct round *round, void (*take)(struct round *round, struct round_call *call))
{
    struct describe_cluster_request *request = round_alloc(round, 0, sizeof(*request));

    describe_cluster_request_init(request);
    request->mirror_query = round_alloc(round, 0, sizeof(*request->mirror_query));
    request->mirror_query[request->mirror_query_count++] =
        (struct mirror_query){.link = STRING(""), .topic = STRING(""), .stored = true, .undeleted = true};
    round_send(round, &(struct round_call){.call = {.key = API_DESCRIBE_CLUSTER, .request = request}, .take = take});
}
