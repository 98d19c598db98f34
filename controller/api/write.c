/* The way of every write: decide, propose, answer when applied; or pass on.
 *
 * What takes long to decide is decided on a worker, one at a time, while the loop goes on with other writes. If one of
 * them changed what the decision was made on, it is made anew.
 *
 * A deletion that waits for a backup is decided again until that has ended, and fails if its time is up. */
#include "controller/api/api.h"

#include "common/base/assert.h"
#include "common/base/integers.h"
#include "common/base/threshold.h"
#include "common/rpc/server/audit/audit.h"
#include "common/rpc/server/auth/authorizer.h"
#include "common/rpc/server/error_response.h"
#include "common/rpc/server/image_request.h"
#include "common/rpc/server/quota/throttling.h"
#include "common/tier/backup_state.h"
#include "common/wire/error.h"
#include "controller/state/event_table.h"

/* Decisions that are made anew on a worker so often; then the loop makes them, which nothing can come between. */
#define DELIBERATIONS_MAX THRESHOLD("controller.deliberations", 3, 1, 2)
#define BACKUP_POLL_NS (20 * NS_PER_MS)
/* Of a client's own connection; well below the time after which that counts as idle. */
#define BACKUP_WAIT_MAX_MS 300000

/* A write on its way; lives in the request's arena. */
struct api_pending {
    struct machine_write write;
    struct rpc_request *request;
    const struct api_write *kind;
    struct record_list records;
    struct decision decision;
    struct mutation_budget mutations;
    struct backup_wait backup_wait;
    struct env_timer retry;  /* while that waits */
    uint64_t held_until_ns;  /* until then this controller repeats the decision; 0: a node does */
    struct bytes first_ids;  /* of the request's topics in the first decision that waits */
    bool slow;
    /* For one that takes long to decide. */
    struct list link; /* in machine->deliberated */
    struct arena_mark before;
    uint64_t changes; /* of the machine, when it began */
    uint64_t losses;  /* likewise */
    int tries;        /* 0: it does not take long */
    struct log_ends log_ends; /* the worker's, if the kind goes by them */
};

static void release_image(struct rpc_request *request)
{
    image_unref(request->release_context);
}

void api_hold_image(struct rpc_request *request, const struct image *image)
{
    ASSERT(request->release == NULL);
    request->release = release_image;
    request->release_context = image_ref(image);
}

/* What a client is told if its write did not happen, or perhaps not. NOT_CONTROLLER means that it certainly did not. */
static int16_t error_of(enum status status)
{
    switch (status) {
    case STATUS_NOT_LEADER:
        return ERROR_NOT_CONTROLLER;
    case STATUS_UNKNOWN_OUTCOME:
    case STATUS_FULL:
    case STATUS_CLOSED:
        return ERROR_REQUEST_TIMED_OUT;
    case STATUS_TOO_LARGE:
        return ERROR_POLICY_VIOLATION;
    default:
        return ERROR_UNKNOWN_SERVER_ERROR;
    }
}

void api_fail(struct rpc_request *request, int16_t error)
{
    const struct api_write *kind = request->route->detail;

    /* DescribeQuorum uses the quorum's error codes: Kafka's clients look for another leader on this one. */
    if (request->api->key == API_DESCRIBE_QUORUM && error == ERROR_NOT_CONTROLLER) {
        error = ERROR_NOT_LEADER_OR_FOLLOWER;
    }
    request->api->response.init(request->response);
    rpc_answer_failure(request, error, kind != NULL ? kind->error_message : NULL);
    rpc_request_complete(request);
}

/* Once it was sent, whatever happened to the connection says nothing about the request. */
static void not_passed_on(struct rpc_request *request, enum status why)
{
    api_fail(request, why == STATUS_NOT_LEADER ? ERROR_NOT_CONTROLLER : ERROR_REQUEST_TIMED_OUT);
}

void api_pass_on(struct rpc_request *request)
{
    forwarder_pass(&api_machine(request)->forwarder, request, not_passed_on);
}

static void stop_waiting(struct rpc_request *request)
{
    struct api_pending *pending = request->handler_state;

    env_timer_stop(request->env, &pending->retry);
    api_fail(request, ERROR_NOT_CONTROLLER);
}

/* A node's connection also carries the reports that the deletion waits for, and is answered in order. So its request is
 * not held: the node repeats it after NOT_CONTROLLER, which says that nothing was deleted. */
static void await_backup(struct api_pending *pending)
{
    struct rpc_request *request = pending->request;

    if (request->pins.offset == 0) {
        request->pins.ids = pending->first_ids;
        request->pins.offset = pending->backup_wait.since_offset;
        pending->before = arena_mark(&request->arena); /* so that the ids outlast this decision */
    }
    if (pending->held_until_ns == 0 || rpc_request_is_deserted(request)) {
        request->audited = false;
        api_fail(request, ERROR_NOT_CONTROLLER);
        return;
    }
    if (env_now_ns(request->env) >= pending->held_until_ns) {
        request->api->response.init(request->response);
        rpc_answer_failure(request, ERROR_KAFKA_STORAGE_ERROR, BACKUP_WAIT_TEXT);
        rpc_request_complete(request);
        return;
    }
    request->handler_state = pending;
    request->cancel = stop_waiting;
    env_timer_start(request->env, &pending->retry, BACKUP_POLL_NS);
}

static void committed(struct machine_write *write, enum status status)
{
    struct api_pending *pending = CONTAINER_OF(write, struct api_pending, write);
    struct rpc_request *request = pending->request;

    if (status != STATUS_OK) {
        api_fail(request, error_of(status));
        return;
    }
    if (pending->backup_wait.waiting) {
        await_backup(pending);
        return;
    }
    if (write->offset >= 0 && pending->kind->applied != NULL) {
        pending->kind->applied(api_machine(request), request, write->offset);
    }
    rpc_request_complete(request);
}

void api_confirm(struct rpc_request *request)
{
    struct api_pending *pending = arena_need(&request->arena, 1, sizeof(*pending));

    pending->request = request;
    pending->write.done = committed;
    machine_barrier(api_machine(request), &pending->write);
}

/* The decision is made, on the newest image or without records. */
static void carry_out(struct api_pending *pending)
{
    struct machine *machine = api_machine(pending->request);

    if (pending->backup_wait.waiting && pending->records.count == 0) {
        await_backup(pending);
        return;
    }
    if (!pending->backup_wait.waiting && (pending->mutations.taken > 0 || pending->mutations.refused)) {
        rpc_mutations_charge(pending->request, pending->mutations.taken,
                             pending->mutations.refused || !pending->mutations.strict);
    }
    if (pending->records.count > 0) {
        machine_propose(machine, &pending->decision, &pending->write);
    } else if (pending->kind->hasty && machine->ahead == NULL && !quorum_is_late(machine->quorum)) {
        rpc_request_complete(pending->request);
    } else {
        machine_barrier(machine, &pending->write);
    }
}

static struct string deny(void *request, enum acl_operation operation, enum acl_resource_type type, struct string name)
{
    rpc_audit_acl_denial(request, operation, type, name);
    return rpc_denial_text(request, &(struct rpc_need){operation, type, name});
}

static void begin(struct api_pending *pending)
{
    struct rpc_request *request = pending->request;
    struct machine *machine = api_machine(request);
    const int16_t errors_since = request->route->api->mutation_errors_since;

    api_hold_image(request, machine_newest(machine));
    machine_begin(machine, &request->arena, &pending->records, &pending->decision);
    pending->decision.rights = rpc_acl_view(request);
    pending->decision.deny = deny;
    pending->decision.request = request;
    pending->decision.principal = request->principal;
    pending->changes = machine->changes;
    pending->losses = machine->losses;
    if (errors_since > 0 || (pending->kind->is_mutation != NULL && pending->kind->is_mutation(request))) {
        pending->mutations =
            (struct mutation_budget){.left = rpc_mutations_left(request), .strict = request->version >= errors_since};
        pending->decision.mutations = &pending->mutations;
    }
    if (pending->kind->timeout_ms != NULL) {
        pending->backup_wait.waiting = false;
        pending->backup_wait.topic_ids = request->pins.offset > 0 ? request->pins.ids : (struct bytes){0};
        pending->decision.backup_wait = &pending->backup_wait;
    }
    if (pending->kind->prepare != NULL) {
        pending->kind->prepare(&pending->decision, request);
    }
}

/* The events are in the batch of the change, so the history has a change exactly if it is committed. */
static void add_events(const struct api_pending *pending)
{
    struct buffer description = {0};

    if (rpc_audit_describe_decided(pending->request, pending->decision.image, &description)) {
        event_table_add_change(&pending->decision, (struct string){(const char *)description.data, description.size});
    }
    buffer_deinit(&description);
}

/* A node's pins may be outdated, so a difference refuses the request. It does not prove that a topic is gone. */
static void decide(struct api_pending *pending)
{
    struct rpc_request *request = pending->request;
    const struct image *image = pending->decision.image;
    const bool first = request->pins.offset == 0;

    if (first && topic_pins_are_broken(request->pins.ids, request->api->key, request->body, image)) {
        rpc_answer_failure(request, ERROR_INVALID_REQUEST,
                           "A topic was created or replaced while the request waited, so nothing was changed.");
        return;
    }
    pending->kind->decide(&pending->decision, request);
    if (first && pending->backup_wait.waiting) {
        pending->first_ids = topic_pins_take(request->api->key, request->body, image, &request->arena);
    }
    if (pending->records.count > 0 && !pending->backup_wait.waiting) {
        add_events(pending);
    }
}

static void forget_decision(struct api_pending *pending)
{
    struct rpc_request *request = pending->request;

    machine_drop_draft(&pending->write);
    release_image(request);
    request->release = NULL;
    arena_rewind(&request->arena, &pending->before);
    request->api->response.init(request->response);
}

static void deliberated(struct rpc_request *request);

static void deliberate_aside(struct rpc_request *request)
{
    struct api_pending *pending = request->handler_state;

    decide(pending);
    if (pending->kind->by_log_ends) {
        pending->decision.log_ends = NULL;
        log_ends_deinit(&pending->log_ends);
    }
    if (pending->records.count > 0) {
        machine_draft(&pending->decision, &pending->write);
    }
    rpc_request_run_on(request, request->env, deliberated);
}

/* Others wait for their turn behind this one: it comes back from the worker even if its client has gone. */
static void stay(struct rpc_request *request)
{
    (void)request;
}

static void deliberate(struct api_pending *pending)
{
    pending->tries++;
    if (pending->kind->by_log_ends) {
        log_ends_copy(&pending->log_ends, &api_machine(pending->request)->log_ends);
        pending->decision.log_ends = &pending->log_ends;
    }
    pending->request->cancel = stay;
    pending->request->handler_state = pending;
    rpc_request_run_aside(pending->request, deliberate_aside);
}

/* The next that takes long; those that cannot be decided any more are told so. */
static void deliberate_next(struct machine *machine)
{
    while (!list_empty(&machine->deliberated)) {
        struct api_pending *pending = LIST_ENTRY(machine->deliberated.next, struct api_pending, link);

        if (machine_is_active(machine)) {
            begin(pending);
            deliberate(pending);
            return;
        }
        list_remove(&pending->link);
        api_fail(pending->request, ERROR_NOT_CONTROLLER);
    }
}

/* An answer that changes nothing was true when the decision began, unless it tells of something that never came to be,
 * or another controller was active by then and this one did not know. */
static bool is_stale(const struct api_pending *pending, const struct machine *machine)
{
    if (pending->records.count > 0) {
        return pending->changes != machine->changes;
    }
    return pending->losses != machine->losses || pending->decision.term != (int32_t)machine->term;
}

static void deliberated(struct rpc_request *request)
{
    struct api_pending *pending = request->handler_state;
    struct machine *machine = api_machine(request);
    const bool active = machine_is_active(machine);

    request->cancel = NULL;
    if (active && is_stale(pending, machine)) {
        forget_decision(pending);
        begin(pending);
        if (pending->tries < DELIBERATIONS_MAX) {
            deliberate(pending);
            return;
        }
        pending->decision.log_ends = &machine->log_ends;
        decide(pending);
    }
    list_remove(&pending->link);
    if (active) {
        carry_out(pending);
    } else {
        machine_drop_draft(&pending->write);
        api_fail(request, ERROR_NOT_CONTROLLER);
    }
    deliberate_next(machine);
}

static bool takes_long(const struct rpc_request *request, const struct api_write *kind)
{
    return kind->size != NULL && kind->size(request) > RPC_LOOK_AT_ONCE;
}

/* Its turn comes when those before it are decided. */
static void line_up(struct api_pending *pending)
{
    struct machine *machine = api_machine(pending->request);

    list_init(&pending->link);
    list_append(&machine->deliberated, &pending->link);
    if (machine->deliberated.next == &pending->link) {
        deliberate_next(machine);
    }
}

static void attempt(struct api_pending *pending)
{
    pending->write = (struct machine_write){.done = committed};
    pending->tries = 0;
    if (pending->slow) {
        line_up(pending);
        return;
    }
    begin(pending);
    pending->decision.log_ends = &api_machine(pending->request)->log_ends; /* not for workers */
    decide(pending);
    carry_out(pending);
}

static void attempt_again(void *context)
{
    struct api_pending *pending = context;

    pending->request->cancel = NULL;
    if (!machine_is_active(api_machine(pending->request))) {
        api_fail(pending->request, ERROR_NOT_CONTROLLER);
        return;
    }
    forget_decision(pending);
    attempt(pending);
}

/* The wait ends before the request's timeout, so that the client learns that nothing was deleted. */
static void begin_backup_wait(struct api_pending *pending, int32_t timeout_ms)
{
    const struct rpc_request *request = pending->request;
    const bool shared = api_is_shared(request);
    const int64_t limit_ms = timeout_ms > 0 ? int64_min(timeout_ms - (timeout_ms / 10),
                                                        shared ? BACKUP_WAIT_MS : BACKUP_WAIT_MAX_MS)
                                            : BACKUP_WAIT_MS;

    if (!shared || forwarder_has_passed(request)) {
        pending->held_until_ns = request->received_ns + ((uint64_t)limit_ms * NS_PER_MS);
    }
    pending->backup_wait = (struct backup_wait){
        .since_offset =
            request->pins.offset > 0 ? request->pins.offset : image_offset(machine_newest(api_machine(request)))};
    env_timer_init(&pending->retry, attempt_again, pending);
}

static void write_here(struct rpc_request *request, const struct api_write *kind, bool slow)
{
    struct api_pending *pending = arena_need(&request->arena, 1, sizeof(*pending));

    pending->request = request;
    pending->kind = kind;
    pending->slow = slow;
    pending->before = arena_mark(&request->arena);
    if (kind->timeout_ms != NULL) {
        begin_backup_wait(pending, kind->timeout_ms(request));
    }
    attempt(pending);
}

void api_write_handle(struct rpc_request *request)
{
    const struct machine *machine = api_machine(request);
    const struct api_write *kind = request->route->detail;
    const bool slow = takes_long(request, kind);

    if (request->route->api->admit != NULL && !request->route->api->admit(request)) {
        return;
    }
    if (slow && !api_is_shared(request)) {
        /* What its client asks next may be about what it does, and would else come before it. */
        rpc_request_hold_back(request);
    }
    if (machine_is_active(machine)) {
        if (rpc_audit_begin_change(request)) {
            write_here(request, kind, slow);
        }
    } else if (machine->active || kind->direct) {
        api_fail(request, ERROR_NOT_CONTROLLER);
    } else {
        api_pass_on(request);
    }
}
