/* Part `observer`: a client that asks what consoles ask, and sends the group requests that a coordinator must refuse.
 * In the storm it draws from a table of questions, and a response has the expected code or a retriable one. In the calm
 * spell it asks each question once, and checks a group's lag in the metrics of its coordinator: that of each partition,
 * their sum and their maximum. */
#include "common/metadata/image.h"
#include "common/wire/error.h"
#include "tests/sim/checkers/peek.h"
#include "tests/sim/checkers/scrape.h"
#include "tests/sim/clients/caller.h"
#include "tests/sim/groups/offset_batch.h"
#include "tests/sim/situations.h"
#include "wire/consumer_group_describe.h"
#include "wire/consumer_group_heartbeat.h"
#include "wire/create_acls.h"
#include "wire/create_delegation_token.h"
#include "wire/delete_acls.h"
#include "wire/delete_groups.h"
#include "wire/describe_acls.h"
#include "wire/describe_client_quotas.h"
#include "wire/describe_cluster.h"
#include "wire/describe_configs.h"
#include "wire/describe_delegation_token.h"
#include "wire/describe_groups.h"
#include "wire/describe_topic_partitions.h"
#include "wire/expire_delegation_token.h"
#include "wire/join_group.h"
#include "wire/list_groups.h"
#include "wire/offset_delete.h"
#include "wire/renew_delegation_token.h"
#include "wire/streams_group_describe.h"
#include "wire/streams_group_heartbeat.h"

#include <inttypes.h>
#include <stdio.h>

#define PACE_MOST_NS (600 * NS_PER_MS)
/* The metrics show a group's lag within this time. */
#define LAG_NS (6 * NS_PER_SECOND)
#define LINE_SIZE 128
#define LAG_LINES_MAX (2 * LEDGER_PARTITIONS_MAX + 3)
#define PARTITION_LINE "{consumergroup=\"lagging\",topic=\"storm\",partition=\"%d\"} %" PRId64 "\n"
#define GROUP_LINE "{group=\"lagging\"} %" PRId64 "\n"
#define GROUP "observed"
/* STRING for static initializers. */
#define TEXT(literal) {literal, sizeof(literal) - 1}

SITUATIONS("observer gets a response in a storm", "lag of a group checked in the metrics");

enum target { TO_NODE, TO_CONTROLLER, TO_COORDINATOR };

struct question {
    enum target target;
    int16_t key;
    int16_t version;
    int16_t expected;
    int16_t (*error_of)(const void *response);
    const void *request;
};

struct observer {
    struct scene *scene;
    struct caller caller;
    const struct question *question; /* under way */
    struct offset_batch batch;
};

/* --- the questions --- */

#define ERROR_OF(api, field)                                     \
    static int16_t api##_error(const void *response)             \
    {                                                            \
        return ((const struct api##_response *)response)->field; \
    }
ERROR_OF(consumer_group_describe, groups[0].error_code)
ERROR_OF(consumer_group_heartbeat, error_code)
ERROR_OF(create_acls, results[0].error_code)
ERROR_OF(create_delegation_token, error_code)
ERROR_OF(delete_acls, filter_results[0].error_code)
ERROR_OF(delete_groups, results[0].error_code)
ERROR_OF(describe_acls, error_code)
ERROR_OF(describe_client_quotas, error_code)
ERROR_OF(describe_cluster, error_code)
ERROR_OF(describe_configs, results[0].error_code)
ERROR_OF(describe_delegation_token, error_code)
ERROR_OF(describe_groups, groups[0].error_code)
ERROR_OF(describe_topic_partitions, topics[0].error_code)
ERROR_OF(expire_delegation_token, error_code)
ERROR_OF(join_group, error_code)
ERROR_OF(list_groups, error_code)
ERROR_OF(offset_delete, error_code)
ERROR_OF(renew_delegation_token, error_code)
ERROR_OF(streams_group_describe, groups[0].error_code)
ERROR_OF(streams_group_heartbeat, error_code)

static struct string group_name = TEXT(GROUP);
static struct string group_type = TEXT("consumer");
static struct string internal_topic = TEXT("__consumer_offsets");
static struct create_acls_request_creations acl = {.resource_name = TEXT("storm"), .principal = TEXT("User:a")};
static struct delete_acls_request_filters acl_filter;
static struct describe_configs_request_resources group_resource = {CONFIG_GROUP, TEXT(GROUP), -1, NULL};
static struct describe_configs_request_resources node_defaults = {CONFIG_BROKER, TEXT(""), -1, NULL};
static struct describe_configs_request_resources absent_resource = {CONFIG_TOPIC, TEXT("absent"), -1, NULL};
static struct describe_topic_partitions_request_topics absent_topic = {TEXT("absent")};
static struct join_group_request_protocols protocol = {.name = TEXT("range")};
static struct streams_group_topology_value_subtopologies forbidden_part = {
    .subtopology_id = TEXT("0"), .source_topics = &internal_topic, .source_topics_count = 1};
static struct streams_group_topology_value forbidden_topology = {.subtopologies = &forbidden_part,
                                                                 .subtopologies_count = 1};

#define ASK(target, key, api, version, expected, ...) \
    {target, key, version, expected, api##_error, &(const struct api##_request){__VA_ARGS__}}
#define CONSUMER(expected, ...)                                                              \
    ASK(TO_COORDINATOR, API_CONSUMER_GROUP_HEARTBEAT, consumer_group_heartbeat, 1, expected, \
        .group_id = TEXT(GROUP), .member_id = TEXT("nobody"), __VA_ARGS__)
#define STREAMS(expected, ...)                                                                                      \
    ASK(TO_COORDINATOR, API_STREAMS_GROUP_HEARTBEAT, streams_group_heartbeat, 0, expected, .group_id = TEXT(GROUP), \
        .member_id = TEXT("nobody"), .task_offsets_count = -1, .task_end_offsets_count = -1, __VA_ARGS__)
#define JOIN(expected, ...)                                                                                 \
    ASK(TO_COORDINATOR, API_JOIN_GROUP, join_group, 9, expected, .group_id = TEXT(GROUP), .protocols = &protocol, \
        .protocols_count = 1, .protocol_type = TEXT("consumer"), __VA_ARGS__)
#define CONFIGS(target, expected, resource)                                                                   \
    ASK(target, API_DESCRIBE_CONFIGS, describe_configs, 4, expected, .resources = (resource), .resources_count = 1, \
        .include_synonyms = true, .include_documentation = true)
#define CLUSTER(target, expected, type)                                                       \
    ASK(target, API_DESCRIBE_CLUSTER, describe_cluster, 2, expected, .endpoint_type = (type), \
        .include_problems = true, .include_fenced_brokers = true, .include_cluster_authorized_operations = true)
#define ABSENT_TOPIC(target)                                                                                  \
    ASK(target, API_DESCRIBE_TOPIC_PARTITIONS, describe_topic_partitions, 0, ERROR_UNKNOWN_TOPIC_OR_PARTITION, \
        .topics = &absent_topic, .topics_count = 1, .response_partition_limit = 10)
#define NO_TOKENS ERROR_DELEGATION_TOKEN_REQUEST_NOT_ALLOWED

/* None of them creates the group. */
static const struct question questions[] = {
    CLUSTER(TO_NODE, ERROR_NONE, 1),
    CLUSTER(TO_NODE, ERROR_MISMATCHED_ENDPOINT_TYPE, 2),
    CLUSTER(TO_CONTROLLER, ERROR_NONE, 1),
    CLUSTER(TO_CONTROLLER, ERROR_NONE, 2),
    CLUSTER(TO_CONTROLLER, ERROR_UNSUPPORTED_ENDPOINT_TYPE, 3),
    CONFIGS(TO_NODE, ERROR_NONE, &group_resource),
    CONFIGS(TO_NODE, ERROR_NONE, &node_defaults),
    CONFIGS(TO_NODE, ERROR_UNKNOWN_TOPIC_OR_PARTITION, &absent_resource),
    CONFIGS(TO_CONTROLLER, ERROR_NONE, &group_resource),
    CONFIGS(TO_CONTROLLER, ERROR_NONE, &node_defaults),
    CONFIGS(TO_CONTROLLER, ERROR_UNKNOWN_TOPIC_OR_PARTITION, &absent_resource),
    ABSENT_TOPIC(TO_NODE),
    ABSENT_TOPIC(TO_CONTROLLER),
    ASK(TO_NODE, API_LIST_GROUPS, list_groups, 5, ERROR_NONE, .types_filter = &group_type, .types_filter_count = 1),
    ASK(TO_NODE, API_LIST_GROUPS, list_groups, 0, ERROR_NONE, 0),
    ASK(TO_NODE, API_DESCRIBE_CLIENT_QUOTAS, describe_client_quotas, 1, ERROR_NONE, 0),
    ASK(TO_NODE, API_DESCRIBE_ACLS, describe_acls, 3, ERROR_SECURITY_DISABLED, 0),
    ASK(TO_NODE, API_CREATE_ACLS, create_acls, 3, ERROR_SECURITY_DISABLED, .creations = &acl, .creations_count = 1),
    ASK(TO_NODE, API_DELETE_ACLS, delete_acls, 3, ERROR_SECURITY_DISABLED, 1, &acl_filter),
    ASK(TO_NODE, API_CREATE_DELEGATION_TOKEN, create_delegation_token, 3, NO_TOKENS, .max_lifetime_ms = -1),
    ASK(TO_NODE, API_RENEW_DELEGATION_TOKEN, renew_delegation_token, 2, NO_TOKENS, .hmac.size = 0),
    ASK(TO_NODE, API_EXPIRE_DELEGATION_TOKEN, expire_delegation_token, 2, NO_TOKENS, .hmac.size = 0),
    ASK(TO_NODE, API_DESCRIBE_DELEGATION_TOKEN, describe_delegation_token, 3, NO_TOKENS, 0),
    ASK(TO_COORDINATOR, API_DESCRIBE_GROUPS, describe_groups, 5, ERROR_NONE, 1, &group_name, true),
    ASK(TO_COORDINATOR, API_DESCRIBE_GROUPS, describe_groups, 6, ERROR_GROUP_ID_NOT_FOUND, 1, &group_name, true),
    ASK(TO_COORDINATOR, API_CONSUMER_GROUP_DESCRIBE, consumer_group_describe, 1, ERROR_GROUP_ID_NOT_FOUND, 1,
        &group_name, false),
    ASK(TO_COORDINATOR, API_STREAMS_GROUP_DESCRIBE, streams_group_describe, 0, ERROR_GROUP_ID_NOT_FOUND, 1, &group_name,
        false),
    ASK(TO_COORDINATOR, API_DELETE_GROUPS, delete_groups, 3, ERROR_GROUP_ID_NOT_FOUND, 1, &group_name),
    ASK(TO_COORDINATOR, API_OFFSET_DELETE, offset_delete, 0, ERROR_GROUP_ID_NOT_FOUND, .group_id = TEXT(GROUP)),
    JOIN(ERROR_INVALID_SESSION_TIMEOUT, .session_timeout_ms = 1),
    JOIN(ERROR_UNKNOWN_MEMBER_ID, .session_timeout_ms = 10000, .member_id = TEXT("nobody")),
    CONSUMER(ERROR_GROUP_ID_NOT_FOUND, .member_epoch = 5),
    CONSUMER(ERROR_INVALID_REQUEST, .member_epoch = -2),
    CONSUMER(ERROR_INVALID_REQUEST, .rebalance_timeout_ms = -1),
    CONSUMER(ERROR_INVALID_REQUEST, .subscribed_topic_names_count = -1),
    CONSUMER(ERROR_UNSUPPORTED_ASSIGNOR, .server_assignor = TEXT("absent")),
    CONSUMER(ERROR_INVALID_REGULAR_EXPRESSION, .subscribed_topic_regex = TEXT("(")),
    STREAMS(ERROR_GROUP_ID_NOT_FOUND, .member_epoch = 5),
    STREAMS(ERROR_INVALID_REQUEST, .member_epoch = 0),
    STREAMS(ERROR_GROUP_ID_NOT_FOUND, .member_epoch = 5, .instance_id = TEXT("static")),
    STREAMS(ERROR_STREAMS_INVALID_TOPOLOGY, .topology = &forbidden_topology),
};

static const char *question_host(const struct observer *observer, const struct question *question)
{
    const struct scene *scene = observer->scene;
    const bool controller = question->target == TO_CONTROLLER;
    const unsigned count = controller ? cluster_controller_count(scene->cluster) : cluster_node_count(scene->cluster);

    return (controller ? scene->controller_hosts : scene->hosts)[caller_draw(&observer->caller, 0, (int32_t)count - 1)];
}

static uint16_t question_port(const struct question *question)
{
    return question->target == TO_CONTROLLER ? CLUSTER_CONTROLLER_PORT : CLUSTER_NODE_PORT;
}

static bool question_check(const struct observer *observer, const struct question *question, int16_t error)
{
    /* With an authorizer these requests have other results, which part `access` checks. */
    if (question->expected == ERROR_SECURITY_DISABLED && observer->scene->shape.tenants) {
        return true;
    }
    /* A controller with an authorizer serves no client before it has caught up. */
    if (error == ERROR_NOT_CONTROLLER && question->target == TO_CONTROLLER && observer->scene->shape.tenants) {
        return true;
    }
    if (error != question->expected) {
        sim_fail(observer->scene->world, "question %d of the observer, a %s, gets %s instead of %s",
                 (int)(question - questions), api_find(question->key)->name, kafka_error_name(error),
                 kafka_error_name(question->expected));
    }
    return error == question->expected;
}

/* --- in the storm --- */

static bool nodes_have_audit_logs(const struct scene *scene)
{
    for (const char *const *setting = scene->node_settings.list; *setting != NULL; setting++) {
        if (string_starts_with(string_of(*setting), STRING("audit.log.file="))) {
            return true;
        }
    }
    return false;
}

static void observer_done(void *context, const void *response)
{
    struct observer *observer = context;
    const int16_t error = response != NULL ? observer->question->error_of(response) : CALLER_NO_RESPONSE;

    /* A server that cannot write its audit log refuses administrative changes before it examines them. */
    if (error == ERROR_KAFKA_STORAGE_ERROR && nodes_have_audit_logs(observer->scene)) {
        return;
    }
    if (!caller_retries(&observer->caller, error) && !observer->scene->ledger.rot) {
        sim_reached(observer->scene->world, "observer gets a response in a storm");
        (void)question_check(observer, observer->question, error);
    }
}

static void observer_act(void *context)
{
    struct observer *observer = context;
    const struct question *question = &questions[caller_draw(&observer->caller, 0, ARRAY_COUNT(questions) - 1)];
    const struct string host = string_of(question_host(observer, question));
    struct rpc_client *rpc = question->target == TO_COORDINATOR
                                 ? caller_coordinator(&observer->caller)
                                 : agent_reach(&observer->caller.agent, host, question_port(question));

    if (rpc != NULL) {
        observer->question = question;
        caller_send(&observer->caller, rpc, question->key, question->version, question->request, observer_done);
    }
}

/* --- in the calm spell --- */

static bool observer_ask(struct observer *observer, const struct question *question)
{
    const void *response =
        question->target == TO_COORDINATOR
            ? caller_ask_coordinator(&observer->caller, question->key, question->version, question->request,
                                     question->error_of)
            : caller_ask(&observer->caller, question_host(observer, question), question_port(question), question->key,
                         question->version, question->request, question->error_of);

    return response != NULL && question_check(observer, question, question->error_of(response));
}

static bool observer_quiet(struct scene *scene, void *state)
{
    struct observer *observer = state;
    bool well = caller_take_over(&observer->caller);

    (void)scene;
    for (size_t i = 0; well && i < ARRAY_COUNT(questions); i++) {
        well = observer_ask(observer, &questions[i]);
    }
    return well;
}

/* The index of the node that has last responded as the group's coordinator. */
static unsigned observer_coordinator(const struct observer *observer)
{
    unsigned node = 0;

    while (strcmp(observer->scene->hosts[node], observer->caller.host) != 0) {
        node++;
    }
    return node;
}

/* What the metrics must show of the group "lagging", which has committed an offset for each partition of "storm". */
struct lag_model {
    int32_t partition_count;
    int64_t offsets[LEDGER_PARTITIONS_MAX];
    int64_t starts[LEDGER_PARTITIONS_MAX]; /* deleted records are no lag */
    int64_t ends[LEDGER_PARTITIONS_MAX];
    char texts[LAG_LINES_MAX][LINE_SIZE];
    const char *lines[LAG_LINES_MAX + 1]; /* NULL at the end */
};

static void lag_model_write(struct lag_model *model)
{
    int64_t sum = 0;
    int64_t most = 0;
    int count = 0;

    for (int32_t i = 0; i < model->partition_count; i++) {
        const int64_t lag =
            model->ends[i] - (model->offsets[i] > model->starts[i] ? model->offsets[i] : model->starts[i]);

        snprintf(model->texts[count++], LINE_SIZE, "_current_offset" PARTITION_LINE, i, model->offsets[i]);
        snprintf(model->texts[count++], LINE_SIZE, "_lag" PARTITION_LINE, i, lag);
        sum += lag;
        most = lag > most ? lag : most;
    }
    snprintf(model->texts[count++], LINE_SIZE, "_group_sum_lag" GROUP_LINE, sum);
    snprintf(model->texts[count++], LINE_SIZE, "_group_max_lag" GROUP_LINE, most);
    snprintf(model->texts[count++], LINE_SIZE, "kafka_server_replicamanager_leadercount ");
    for (int i = 0; i < count; i++) {
        model->lines[i] = model->texts[i];
    }
}

/* Returns whether a partition has grown beyond the model's end, or its leader's log has another start. */
static bool lag_model_follow_ends(struct lag_model *model, const struct scene *scene, const struct ledger_topic *storm)
{
    bool grown = false;

    for (int32_t i = 0; i < model->partition_count; i++) {
        const int64_t end = peek_high_watermark(scene->cluster, storm->id, i);
        struct partition_image row;
        const struct partition *leader = peek_row(scene->cluster, storm->id, i, &row) && row.leader >= 0
                                             ? peek_replica(scene->cluster, row.leader, storm->id, i)
                                             : NULL;

        if (leader != NULL && leader->log != NULL && partition_log_start_offset(leader->log) != model->starts[i]) {
            model->starts[i] = partition_log_start_offset(leader->log);
            grown = true;
        }
        if (end > model->ends[i]) {
            model->ends[i] = end;
            grown = true;
        }
    }
    return grown;
}

/* Only a group's coordinator has its metrics. An election of preferred leaders may move the coordinator in the calm
 * spell too; then the next coordinator must show the lines. So must a scrape after a delayed Produce request has moved
 * the end of a partition. The lag in seconds has no bound here: it needs several reads in a row from the page cache,
 * and the simulated cache misses at random. */
static bool observer_scrape(struct observer *observer, const struct ledger_topic *storm, struct lag_model *model)
{
    struct scene *scene = observer->scene;
    const char *missing = NULL;

    for (;;) {
        const unsigned node = observer_coordinator(observer);

        lag_model_write(model);
        if (!scrape_until(scene, node, model->lines, sim_bound_ns(scene->world, LAG_NS), &missing)) {
            return false;
        }
        if (missing == NULL) {
            return true;
        }
        if (!lag_model_follow_ends(model, scene, storm) &&
            (caller_ask_coordinator(&observer->caller, API_OFFSET_FETCH, OFFSET_VERSION_MAX,
                                    offset_batch_fetch(&observer->batch, observer->caller.group, OFFSET_VERSION_MAX),
                                    offset_fetch_error) == NULL ||
             observer_coordinator(observer) == node)) {
            sim_fail(scene->world, "the metrics of %s lack %s", scene->hosts[node], missing);
            return false;
        }
    }
}

/* The ledger knows where the partitions of "storm" end, because the consumer has read them to their ends. */
static bool observer_audit(struct scene *scene, void *state)
{
    struct observer *observer = state;
    const struct ledger_topic *storm = ledger_find_name(&scene->ledger, "storm");
    struct lag_model model = {.partition_count = storm->partition_count};
    const void *response;

    caller_set_group(&observer->caller, "lagging");
    for (int32_t i = 0; i < model.partition_count; i++) {
        model.ends[i] = storm->partitions[i].high_watermark;
        model.offsets[i] = caller_draw(&observer->caller, 0, (int32_t)model.ends[i]);
        offset_batch_add(&observer->batch, storm, i, model.offsets[i]);
    }
    response = caller_ask_coordinator(&observer->caller, API_OFFSET_COMMIT, OFFSET_VERSION_MAX,
                                      offset_batch_commit(&observer->batch, observer->caller.group),
                                      offset_commit_error);
    if (response == NULL) {
        return false;
    }
    sim_reached(scene->world, "lag of a group checked in the metrics");
    return observer_scrape(observer, storm, &model);
}

static void observer_open(struct scene *scene, void *state)
{
    struct observer *observer = state;
    const struct caller_options options = {
        .scene = scene, .pace_most_ns = PACE_MOST_NS, .act = observer_act, .context = observer};

    observer->scene = scene;
    caller_add(&observer->caller, "observer", 1, &options);
    caller_set_group(&observer->caller, GROUP);
}

const struct scene_part part_observer = {.name = "observer",
                                         .percent = 15,
                                         .size = sizeof(struct observer),
                                         .open = observer_open,
                                         .quiet = observer_quiet,
                                         .audit = observer_audit};
