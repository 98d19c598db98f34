/* The steps of one request, on the first loop.
 *
 *     read to the end -> decide <-> analyze        a request by id begins with the decision
 *                          |-> a response          "not found" only after a confirmed read
 *                          '-> become the node's writer -> append if the log is unchanged -> read -> the response
 *
 * Every failure leads back to the read. Decisions are idempotent, so that also settles an append that timed out. */
#include "storage-node/registry/service_private.h"

#include "common/base/assert.h"
#include "common/wire/error.h"
#include "storage-node/server/shard/auto_topic_creation.h"

/* A request fails when neither it nor the log has advanced for so long, which outlasts the election of a new leader but
 * not the timeouts of clients. */
#define CALL_STALL_NS (6 * NS_PER_SECOND)
#define CALL_DEADLINE_NS (50 * NS_PER_SECOND)
#define CALL_RETRY_NS (25 * NS_PER_MS)
/* After a conflict, the other node's batch may still await its commit. The pause grows while it does. */
#define CALL_CONFLICT_NS NS_PER_MS
#define CALL_BACKOFF_DIVISOR 16

static void call_read(struct registry_call *call);
static void call_decide(struct registry_call *call);

static uint64_t call_now_ns(const struct registry_call *call)
{
    return env_now_ns(call->service->shard->env);
}

static void call_on_pause_end(void *context)
{
    call_read(context);
}

static void call_stop_writing(struct registry_call *call)
{
    struct registry_service *service = call->service;

    if (service->writer == call) {
        struct list *next = list_take_first(&service->writers);

        service->writer = next != NULL ? LIST_ENTRY(next, struct registry_call, link) : NULL;
        if (next != NULL) {
            /* The table has usually just been read. If it is old after all, the append is refused. */
            call_decide(service->writer);
        }
    }
}

static void call_audited(struct env_message *message)
{
    struct registry_call *call = CONTAINER_OF(message, struct registry_call, message);
    struct registry_service *service = call->service;

    buffer_deinit(&call->attempted);
    call->done(call);
    service->calls--;
}

static void call_respond(struct registry_call *call)
{
    call_stop_writing(call);
    registry_service_count(call->service, call->exchange.response.status);
    call->message.deliver = call_audited;
    registry_audit(call);
}

static void call_fail(struct registry_call *call, enum registry_error error, const char *why)
{
    const char *outcome = call->attempted.size > 0 ? " The change may still be committed." : "";

    registry_response_fail(&call->exchange.response, (int)error,
                           arena_format(&call->exchange.scratch, "%s%s", why, outcome));
    call_respond(call);
}

static uint64_t call_stalled_ns(const struct registry_call *call)
{
    const struct registry_service *service = call->service;
    const bool log_advanced = service->writer == call && service->progress_ns > call->progress_ns;

    return call_now_ns(call) - (log_advanced ? service->progress_ns : call->progress_ns);
}

/* Fails the call if it may not take another step. */
static bool call_has_expired(struct registry_call *call)
{
    if (call->service->stopping) {
        call_fail(call, REGISTRY_UNAVAILABLE, "The node is stopping.");
    } else if (call_now_ns(call) >= call->arrived_ns + CALL_DEADLINE_NS || call_stalled_ns(call) >= CALL_STALL_NS) {
        call_fail(call, REGISTRY_UNAVAILABLE, call->obstacle);
    } else {
        return false;
    }
    return true;
}

static void call_retry(struct registry_call *call, const char *obstacle, uint64_t pause_ns)
{
    call->obstacle = obstacle;
    if (!call_has_expired(call)) {
        env_timer_start(call->service->shard->env, &call->pause, pause_ns);
    }
}

/* --- reading --- */

static void call_has_read(struct shard_call *read)
{
    struct registry_call *call = CONTAINER_OF(read, struct registry_call, read.call);

    if (call->committed) {
        call_respond(call);
        return;
    }
    call->proof = call->read.confirm ? REGISTRY_READ_CONFIRMED : REGISTRY_READ_COMPLETE;
    call->proof = call->read.complete ? call->proof : REGISTRY_READ_FAILED;
    call_decide(call);
}

static void call_read(struct registry_call *call)
{
    schema_reader_ask(call->service->shard, &call->read, call_has_read);
}

static void call_read_again(struct registry_call *call, bool confirm)
{
    call_stop_writing(call);
    call->read.confirm = confirm;
    if (call->proof != REGISTRY_READ_FAILED) {
        call_read(call);
        return;
    }
    call_retry(call,
               "The node cannot tell whether it has the newest schemas: " SCHEMAS_TOPIC " has no leader, or no "
               "controller is active. See `millrace status`.", CALL_RETRY_NS);
}

/* --- writing --- */

void registry_call_appended(struct registry_call *call, int16_t error, bool sent)
{
    const struct buffer *body = &call->exchange.response.body;

    ASSERT(call->service->writer == call);
    call->read.confirm = false;
    if (error == ERROR_NONE) {
        /* The next request may be answered from this node's table without a read. */
        call->committed = true;
        call->service->changes++;
        call_read(call);
    } else if (error == ERROR_FENCED_LEADER_EPOCH) {
        call->service->conflicts++;
        call_retry(call, call->obstacle, CALL_CONFLICT_NS + (call_stalled_ns(call) / CALL_BACKOFF_DIVISOR));
    } else if (error == ERROR_MESSAGE_TOO_LARGE || error == ERROR_RECORD_LIST_TOO_LARGE) {
        call_fail(call, REGISTRY_SCHEMA_TOO_LARGE, "The change exceeds max.message.bytes of " SCHEMAS_TOPIC ".");
    } else {
        if (sent && error != ERROR_NOT_ENOUGH_REPLICAS) {
            buffer_clear(&call->attempted);
            buffer_append(&call->attempted, body->data, body->size);
        }
        call_retry(call, call->obstacle, CALL_RETRY_NS);
    }
}

static void call_write(struct registry_call *call)
{
    struct registry_service *service = call->service;

    call->obstacle = "The change cannot be written: " SCHEMAS_TOPIC " lacks a leader, in-sync replicas or disk space, "
                     "or too many changes are waiting. See `millrace status`.";
    if (service->writer != NULL && service->writer != call) {
        list_append(&service->writers, &call->link);
        return;
    }
    const char *refusal = registry_audit_refusal(call);

    service->writer = call;
    if (refusal != NULL) {
        call_fail(call, REGISTRY_UNAVAILABLE, refusal);
    } else if (uuid_is_zero(call->basis.topic_id)) {
        topic_wish_for_registry(service->shard);
        call_retry(call, SCHEMAS_TOPIC " cannot be created: see `millrace status`, and topic_not_created in this "
                                       "node's log.", CALL_RETRY_NS);
    } else if (!call_has_expired(call)) {
        registry_append_start(service);
    }
}

/* --- deciding --- */

static void call_has_analyzed(struct env_message *message)
{
    struct registry_call *call = CONTAINER_OF(message, struct registry_call, message);

    call->progress_ns = call_now_ns(call);
    call_decide(call);
}

void registry_call_analyzed(struct registry_call *call)
{
    call->message.deliver = call_has_analyzed;
    env_post(call->service->shard->env, &call->message);
}

static void call_analyze(struct registry_call *call)
{
    struct registry_analyzer *analyzer = call->service->analyzer;

    call->progress_ns = call_now_ns(call);
    call->obstacle = "The node is busy with other schemas, or the subject has too many versions to compare.";
    if (!call_has_expired(call) && !analyzer->submit(analyzer, call)) {
        call_fail(call, REGISTRY_UNAVAILABLE, call->obstacle);
    }
}

static void call_has_decided(struct registry_call *call)
{
    struct registry_response *response = &call->exchange.response;
    const bool writes = call->exchange.batch.size > 0;
    const bool found = response->status == 200 && !writes;
    const bool known_id = found && registry_request_is_by_id(&call->exchange.request);
    /* Without the topic, no leader has told this node that its metadata is behind. */
    const bool doubtful = response->reports_absence || (found && uuid_is_zero(call->basis.topic_id));

    if (call->exchange.tasks.size > 0) {
        call_analyze(call);
    } else if (!known_id && (call->proof == REGISTRY_READ_NOT_YET || !call->basis.loaded ||
                             (call->proof == REGISTRY_READ_FAILED && (writes || response->status == 409)))) {
        call_read_again(call, false);
    } else if (doubtful && call->proof != REGISTRY_READ_CONFIRMED) {
        call_read_again(call, true);
    } else if (writes) {
        call_write(call);
    } else {
        if (response->status == 404 && call->attempted.size > 0) {
            /* The deletion that timed out was committed after all. */
            response->status = 200;
            buffer_clear(&response->body);
            buffer_append(&response->body, call->attempted.data, call->attempted.size);
        }
        call_respond(call);
    }
}

static void decision_work(struct env_job *job)
{
    struct registry_service *service = CONTAINER_OF(job, struct registry_service, decision.job);
    const struct registry_decision *decision = &service->decision;
    struct local_analyst local;

    local_analyst_init(&local);
    registry_service_decide(service, decision->call, decision->image, decision->now_ms);
    while (service->analyzer == NULL && decision->call->exchange.tasks.size > 0) {
        registry_analyze(&decision->call->exchange, &local.analyst);
        registry_service_decide(service, decision->call, decision->image, decision->now_ms);
    }
    local_analyst_deinit(&local);
}

static void decision_done(struct env_job *job);

static void decision_start(struct registry_service *service)
{
    if (service->decision.call == NULL && !list_empty(&service->undecided)) {
        struct list *first = list_take_first(&service->undecided);

        service->decision = (struct registry_decision){.job = {.work = decision_work, .done = decision_done},
                                                       .call = LIST_ENTRY(first, struct registry_call, link),
                                                       .image = image_ref(service->shard->image),
                                                       .now_ms = env_wall_ms(service->shard->env)};
        env_submit(service->shard->env, ENV_LANE_COMPUTE, &service->decision.job);
    }
}

static void decision_done(struct env_job *job)
{
    struct registry_service *service = CONTAINER_OF(job, struct registry_service, decision.job);
    struct registry_call *call = service->decision.call;

    image_unref(service->decision.image);
    service->decision.call = NULL;
    if (call->basis.end_offset != service->end_offset) {
        service->end_offset = call->basis.end_offset;
        service->progress_ns = call_now_ns(call);
    }
    call_has_decided(call);
    decision_start(service);
}

static void call_decide(struct registry_call *call)
{
    struct registry_service *service = call->service;

    if (service->writer == call) {
        list_prepend(&service->undecided, &call->link); /* all other changes wait for it */
    } else {
        list_append(&service->undecided, &call->link);
    }
    decision_start(service);
}

void registry_call_arrived(struct env_message *message)
{
    struct registry_call *call = CONTAINER_OF(message, struct registry_call, message);

    call->arrived_ns = call->progress_ns = call_now_ns(call);
    call->read.table_only = true;
    env_timer_init(&call->pause, call_on_pause_end, call);
    if (registry_request_is_by_id(&call->exchange.request)) {
        call_decide(call);
    } else {
        call_read(call);
    }
}
