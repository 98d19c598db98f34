/* The node's handlers for the status of mirrors, and for tasks with a source (common/client/mirror_calls.h).
 * The access rules of their routes have authorized the requests. */
#include "common/base/memory.h"
#include "common/rpc/server/audit/audit.h"
#include "common/rpc/server/auth/authorizer.h"
#include "common/rpc/server/auth/on_behalf.h"
#include "common/tier/tier.h"
#include "common/wire/error.h"
#include "storage-node/mirror/agent/agent.h"
#include "storage-node/mirror/agent/round.h"
#include "storage-node/mirror/copy/copier.h"

#define TASKS_MAX 8
#define TASK_TIMEOUT_DEFAULT_MS 60000
#define TASK_TIMEOUT_MAX_MS 600000

/* What a response shows. It may be too large for the request's arena, and lives until the request is released. */
struct reply_memory {
    struct arena arena;
    struct buffer partitions;
    struct shard *shard; /* that has the request */
    void (*release)(struct rpc_request *request); /* the request's own */
    void *release_context;
};

static void release_reply(struct rpc_request *request)
{
    struct reply_memory *memory = request->release_context;

    request->release_context = memory->release_context;
    if (memory->release != NULL) {
        memory->release(request);
    }
    arena_deinit(&memory->arena);
    buffer_deinit(&memory->partitions);
    memory_free(memory);
}

static struct reply_memory *hold_reply(struct rpc_request *request)
{
    struct reply_memory *memory = memory_alloc_zero(1, sizeof(*memory));

    arena_init(&memory->arena, SIZE_MAX / 2);
    buffer_init(&memory->partitions);
    memory->shard = shard_at(shard_of_request(request), 0);
    memory->release = request->release;
    memory->release_context = request->release_context;
    request->release = release_reply;
    request->release_context = memory;
    rpc_request_hold_back(request); /* so that one connection has one such reply in memory at a time */
    return memory;
}

static void complete_reply(struct rpc_request *request)
{
    const struct reply_memory *memory = request->release_context;

    request->borrowed += memory->arena.total + memory->partitions.capacity;
    rpc_request_complete(request);
}

/* --- status --- */

/* On each shard in turn. */
static void add_live_status(struct rpc_request *request)
{
    const struct mirror_query *query = ((const struct describe_cluster_request *)request->body)->mirror_query;
    struct mirror_report *report = ((struct describe_cluster_response *)request->response)->mirror_report;
    struct reply_memory *memory = request->release_context;
    struct shard *shard = memory->shard;

    if (shard->mirror_agents != NULL) {
        mirror_agents_report(shard->mirror_agents, query->link, &memory->arena, report);
    }
    mirror_copier_status(shard, query->link, query->topic, &memory->partitions);
    if (shard->index + 1 < shard->count) {
        memory->shard = shard_at(shard, shard->index + 1);
        rpc_request_run_on(request, memory->shard->env, add_live_status);
        return;
    }
    report->partition_status = (struct mirror_partition_status *)(void *)memory->partitions.data;
    report->partition_status_count = (int32_t)(memory->partitions.size / sizeof(*report->partition_status));
    complete_reply(request);
}

static void report_undeleted_topics(struct rpc_request *request, struct arena *arena, struct mirror_report *report)
{
    const struct image *image = shard_of_request(request)->image;
    struct mirror_report_undeleted row;
    struct buffer rows = {0};

    for (size_t i = 0; !uuid_is_zero(row.topic_id = tier_used_at(image, i)); i++) {
        const struct topic_image *topic = image_topic_by_id(image, row.topic_id);

        if (topic == NULL || !rpc_is_allowed(request, ACL_DESCRIBE, ACL_TOPIC, topic_image_name(topic))) {
            continue;
        }
        for (size_t k = 0; !uuid_is_zero(row.former_id = tier_former_id_at(image, row.topic_id, k)); k++) {
            buffer_append(&rows, &row, sizeof(row));
        }
    }
    report->undeleted_count = (int32_t)(rows.size / sizeof(row));
    if (rows.size > 0) {
        report->undeleted = memcpy(arena_need(arena, 1, rows.size), rows.data, rows.size);
    }
    buffer_deinit(&rows);
}

void mirror_handle_query(struct rpc_request *request)
{
    const struct mirror_query *query = ((const struct describe_cluster_request *)request->body)->mirror_query;
    struct describe_cluster_response *response = request->response;
    struct reply_memory *memory = hold_reply(request);

    response->mirror_report = arena_need(&memory->arena, 1, sizeof(*response->mirror_report));
    response->mirror_report_count = 1;
    mirror_report_init(response->mirror_report);
    mirror_report_stored(shard_of_request(request)->image, query, rpc_acl_view(request), &memory->arena,
                         response->mirror_report);
    if (query->undeleted) {
        report_undeleted_topics(request, &memory->arena, response->mirror_report);
    }
    if (query->live) {
        rpc_request_run_on(request, memory->shard->env, add_live_status);
    } else {
        complete_reply(request);
    }
}

/* --- tasks --- */

struct task {
    struct list link;
    struct rpc_request *request;
    struct round *round;
    struct env_timer timeout;
};

static struct mirror_task_result *result_of(const struct rpc_request *request)
{
    return ((struct incremental_alter_configs_response *)request->response)->mirror_task_result;
}

static void refuse_task(struct rpc_request *request, int16_t error, struct string message)
{
    mirror_task_result_init(result_of(request));
    result_of(request)->error_code = error;
    result_of(request)->error_message = message;
    rpc_request_complete(request);
}

static void end_task(struct task *task)
{
    env_timer_stop(task->round->env, &task->timeout);
    round_destroy(task->round);
    list_remove(&task->link);
    memory_free(task);
}

/* The result borrows from the round's arena, responses and image. The reply takes the first, and copies the rest. */
static void keep_result(struct round *round, struct arena *arena)
{
    struct mirror_task_result *result = round->result;

    arena_deinit(arena);
    *arena = round->arena;
    arena_init(&round->arena, SIZE_MAX / 2);
    result->source_cluster_id = arena_copy_string(arena, result->source_cluster_id);
    for (int32_t i = 0; i < result->topics_count; i++) {
        result->topics[i].name = arena_copy_string(arena, result->topics[i].name);
    }
    result->watched = round->watched;
    result->watched_count = round->watched != NULL ? round->watched_count : 0;
    result->compared = findings_are_partial(&round->findings) ? MIRROR_COMPARISON_STALE : MIRROR_COMPARISON_CURRENT;
    (void)findings_apply_acceptances(&round->findings, &round->stored_link);
    result->findings = arena_need(arena, round->findings.count + 1, sizeof(*result->findings));
    findings_copy(&round->findings, true, arena, result->findings, &result->findings_count);
    if (round->aborted && result->findings_count > 0) {
        const struct mirror_finding *cause = &result->findings[--result->findings_count];

        result->error_code =
            (int16_t)(string_is(cause->name, "source_unreachable") ? ERROR_BROKER_NOT_AVAILABLE : ERROR_INVALID_CONFIG);
        result->error_message = cause->message;
    }
}

static bool sender_may(const struct round *round, const struct rpc_request *request, struct rpc_need need)
{
    const struct audit_actor sender = {.principal = request->principal, .address = request->address};

    /* The link runs without the sender's token, so a group can deny a right but not grant it. */
    return request->rights == NULL || (rpc_is_allowed(request, need.operation, need.type, need.name) &&
                                       rpc_user_is_allowed(round->agents->shard->server, &sender, &need));
}

/* Whoever adds the topics of a check becomes the link's owner, with whose rights they are created and written. */
static void check_sender_rights(struct round *round, const struct rpc_request *request)
{
    const bool creates_all = sender_may(round, request, (struct rpc_need){ACL_CREATE, ACL_CLUSTER, ACL_CLUSTER_NAME});

    for (int32_t i = 0; i < round->result->topics_count; i++) {
        const struct mirror_task_result_topics *row = &round->result->topics[i];
        const bool creates =
            creates_all || sender_may(round, request, (struct rpc_need){ACL_CREATE, ACL_TOPIC, row->name});
        const bool writes = sender_may(round, request, (struct rpc_need){ACL_WRITE, ACL_TOPIC, row->name});
        const char *missing = creates ? "Write" : "Create";

        if (!row->mirrored && !(creates && writes)) {
            findings_add(&round->findings, FINDING_ERROR, "owner_right_missing", row->name,
                         "to own its link, %.*s needs %s on the topic in this cluster", STRING_ARGS(request->principal),
                         creates || writes ? missing : "Create and Write");
        }
    }
}

static void task_ended(struct round *round)
{
    struct task *task = round->context;
    struct rpc_request *request = task->request;
    struct reply_memory *memory = request->release_context;

    if (round->task->kind == MIRROR_TASK_CHECK && !round->aborted) {
        check_sender_rights(round, request);
    }
    keep_result(round, &memory->arena);
    end_task(task);
    complete_reply(request);
}

static void task_timed_out(void *context)
{
    struct task *task = context;
    struct rpc_request *request = task->request;
    struct string why = STRING("the source has not responded in time; allow more time");

    LIST_EACH(link, &task->round->source->client.servers)
    {
        const struct kafka_server *server = LIST_ENTRY(link, struct kafka_server, link);

        if (task->round->metadata == NULL && server->retry_at_ns > 0 && !rpc_channel_is_open(&server->channel)) {
            why = arena_format(&request->arena, "cannot read the source: %s", status_text(server->why));
        }
    }
    end_task(task);
    refuse_task(request, ERROR_REQUEST_TIMED_OUT, why);
}

void mirror_tasks_stop(struct mirror_agents *agents)
{
    for (struct list *link; (link = list_take_first(&agents->tasks)) != NULL;) {
        struct task *task = LIST_ENTRY(link, struct task, link);
        struct rpc_request *request = task->request;

        end_task(task);
        refuse_task(request, ERROR_BROKER_NOT_AVAILABLE, STRING("the node is stopping; try again"));
    }
}

/* Gives the round the link as it would be with the task's patterns. */
static void apply_task(struct round *round, const struct mirror_task *task)
{
    struct mirror_link *link = &round->link;

    link->sealed = false;
    link->acls = link->acls || task->acls;
    link->replicas = (int16_t)(task->replicas >= 0 ? task->replicas : link->replicas);
    if (task->topics_count > 0) {
        link->topics = task->topics;
        link->topics_count = task->topics_count;
    } else if (link->topics_count == 0) {
        link->topics = round_alloc(round, 1, sizeof(*link->topics));
        link->topics[link->topics_count++] = (struct mirror_pattern){.text = STRING("*"), .from_ms = -1};
    }
    if (task->topics_count > 0 || task->excluded_topics_count > 0) {
        link->excluded_topics = task->excluded_topics;
        link->excluded_topics_count = task->excluded_topics_count;
    }
    if (task->groups_count > 0 || task->excluded_groups_count > 0) {
        link->groups = task->groups;
        link->groups_count = task->groups_count;
        link->excluded_groups = task->excluded_groups;
        link->excluded_groups_count = task->excluded_groups_count;
    }
}

/* On the first shard. */
static void start_task(struct rpc_request *request)
{
    static const round_step *const STEPS[] = {[MIRROR_TASK_CHECK] = CHECK_STEPS,
                                              [MIRROR_TASK_OFFSETS_TO_SOURCE] = OFFSETS_TO_SOURCE_STEPS,
                                              [MIRROR_TASK_PLAN_REVERSE] = PLAN_REVERSE_STEPS};
    const struct incremental_alter_configs_request *body = request->body;
    const struct mirror_task *wanted = body->mirror_task;
    struct mirror_agents *agents = ((struct reply_memory *)request->release_context)->shard->mirror_agents;
    const int32_t timeout_ms = wanted->timeout_ms > 0 ? wanted->timeout_ms : TASK_TIMEOUT_DEFAULT_MS;
    struct mirror_link link;
    size_t running = 0;

    LIST_EACH(other, &agents->tasks)
    {
        running++;
    }
    if (agents->stopped || running >= TASKS_MAX) {
        refuse_task(request, ERROR_BROKER_NOT_AVAILABLE, STRING("the node is busy or stopping; try again"));
        return;
    }
    if (wanted->kind == MIRROR_TASK_OFFSETS_TO_SOURCE &&
        !mirror_link_find(agents->shard->image, wanted->link, NULL, &link)) {
        refuse_task(request, ERROR_RESOURCE_NOT_FOUND, STRING("there is no such link"));
        return;
    }
    struct task *task = memory_alloc_zero(1, sizeof(*task));

    task->request = request;
    task->round = round_start(agents, wanted->link, STEPS[wanted->kind], task_ended, task);
    task->round->task = wanted;
    task->round->result = result_of(request);
    task->round->dry_run = body->validate_only;
    apply_task(task->round, wanted);
    mirror_source_refresh(task->round->source);
    list_append(&agents->tasks, &task->link);
    env_timer_init(&task->timeout, task_timed_out, task);
    env_timer_start(agents->shard->env, &task->timeout,
                    (uint64_t)(timeout_ms < TASK_TIMEOUT_MAX_MS ? timeout_ms : TASK_TIMEOUT_MAX_MS) * NS_PER_MS);
}

static bool task_is_valid(const struct incremental_alter_configs_request *body)
{
    const struct mirror_task *task = body->mirror_task;

    return body->mirror_task_count == 1 && body->resources_count == 0 && body->mirror_changes_count == 0 &&
           task->kind >= MIRROR_TASK_CHECK && task->kind <= MIRROR_TASK_PLAN_REVERSE &&
           task->topics_count <= MIRROR_PATTERNS_MAX && task->excluded_topics_count <= MIRROR_PATTERNS_MAX &&
           task->groups_count <= MIRROR_PATTERNS_MAX && task->excluded_groups_count <= MIRROR_PATTERNS_MAX;
}

void mirror_handle_task(struct rpc_request *request)
{
    const struct incremental_alter_configs_request *body = request->body;
    struct incremental_alter_configs_response *response = request->response;

    if (!rpc_audit_begin_change(request)) {
        return;
    }
    response->mirror_task_result = arena_need(&request->arena, 1, sizeof(*response->mirror_task_result));
    response->mirror_task_result_count = 1;
    mirror_task_result_init(response->mirror_task_result);
    if (!task_is_valid(body)) {
        refuse_task(request, ERROR_INVALID_REQUEST,
                    STRING("a request has one task of a known kind, with at most 1,000 patterns in each list"));
    } else {
        rpc_request_run_on(request, hold_reply(request)->shard->env, start_task);
    }
}
