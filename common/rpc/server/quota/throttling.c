/* See throttling.h. */
#include "common/rpc/server/quota/throttling.h"

#include "common/rpc/client_ids.h"
#include "common/rpc/server/connection.h"

#include "wire/fetch.h"
#include "wire/share_fetch.h"

#include <math.h>

/* How soon a muted connection notices that its quota was changed or removed. */
#define MUTE_CHECK_NS NS_PER_SECOND
/* As in Kafka. A longer delay would cost a consumer its group session. */
#define REQUEST_DELAY_MAX_NS NS_PER_SECOND
/* Estimates for the request time that cannot be measured around the handler: system calls, encoding, and work on other
 * loops and on workers. */
#define REQUEST_NS 10000
#define ELEMENT_NS 1000
#define BYTES_PER_NS 2
/* One Fetch takes at most this part of a second's quota, so that delays are short and many consumers share evenly. */
#define FETCH_SHARE 0.25
#define FETCH_SHARE_IN_DEBT 0.05
/* The longest delay for a share consumer. It asks its leaders in turn, so it may hold locks at another one. */
#define SHARE_DELAY_MAX_NS NS_PER_SECOND
/* While a client may hold locks: the delay that keeps it from repeating a ShareFetch without records in a tight loop,
 * and the debt up to which it may produce. */
#define GRACE_POLL_NS (50 * NS_PER_MS)
#define GRACE_PRODUCE_DEBT_NS (300 * NS_PER_SECOND)
/* The most that postponed request delays add up to, like a debt of request time. */
#define OWED_MAX_NS (10 * NS_PER_SECOND)

static uint64_t shorter(uint64_t a_ns, uint64_t b_ns)
{
    return a_ns < b_ns ? a_ns : b_ns;
}

static struct quota_client client_of(struct string principal, struct string client_id)
{
    const size_t prefix = sizeof(PRINCIPAL_PREFIX) - 1;

    return (struct quota_client){.user = {principal.data + prefix, principal.size - prefix},
                                 .client_id = rpc_client_id_kept(client_id)};
}

static struct quota_client client_of_connection(const struct rpc_connection *connection)
{
    return client_of(connection->principal.data != NULL ? connection->principal : RPC_ANONYMOUS,
                     connection->usage.client_id);
}

static const struct image *image_of(const struct rpc_server *server)
{
    return server->options.image(server->options.service);
}

/* A listener that presumes membership cannot keep anybody from acting as a member, so trusting the client id there
 * gives nothing away. It keeps ordinary applications on such a listener under their quotas. */
static bool is_from_member(const struct rpc_request *request, struct string client_id)
{
    const char *const *exempt = request->connection->server->options.unthrottled_client_ids;

    if (request->role != CALLER_PRESUMED_MEMBER) {
        return request->role == CALLER_MEMBER;
    }
    for (; exempt != NULL && *exempt != NULL; exempt++) {
        if (string_is(client_id, *exempt)) {
            return true;
        }
    }
    return request->body != NULL && rpc_request_rule(request).callers == RPC_CLASS_MEMBERS;
}

/* Opening a connection and authenticating are not charged, and a forwarder has charged its sender already. */
static bool is_exempt(const struct rpc_request *request)
{
    const int16_t key = request->api->key;

    return (request->enveloped && !string_is(request->client_id, CONSOLE_CLIENT_ID)) ||
           request->role == CALLER_UNAUTHENTICATED || key == API_SASL_HANDSHAKE || key == API_SASL_AUTHENTICATE ||
           (key == API_API_VERSIONS && request->connection->usage.requests <= 2) ||
           is_from_member(request, request->client_id);
}

/* True if a limit that the connection had is no longer the same. */
static bool refresh_limits(struct rpc_connection *connection)
{
    struct rpc_throttle *throttle = &connection->throttle;
    const struct image *image = image_of(connection->server);
    const struct quota_client client = client_of_connection(connection);
    bool changed = false;

    if (throttle->limits_offset == image_offset(image)) {
        return false;
    }
    throttle->limits_offset = image_offset(image);
    for (int kind = 0; kind < QUOTA_CONNECTIONS; kind++) {
        const struct quota_limit limit = quota_limit_find(image, (enum quota_kind)kind, &client);

        changed = changed || (throttle->limits[kind].key != 0 && throttle->limits[kind].key != limit.key);
        if (throttle->limits[kind].key != limit.key) {
            throttle->turn_ns[kind] = 0;
            throttle->admitted[kind] = false;
            throttle->owed_until_ns = 0;
        }
        throttle->limits[kind] = limit;
    }
    return changed;
}

static void start_timer(struct rpc_connection *connection, uint64_t left_ns)
{
    env_timer_start(connection->server->env, &connection->throttle.timer,
                    left_ns < MUTE_CHECK_NS ? left_ns : MUTE_CHECK_NS);
}

static void check_mute(void *context)
{
    struct rpc_connection *connection = context;
    struct rpc_throttle *throttle = &connection->throttle;
    const uint64_t left_ns = rpc_connection_muted_ns(connection);

    /* A connection that waits to be admitted has no principal yet, so nothing may be looked up for it. */
    if (left_ns > 0 && !(throttle->limits_offset >= 0 && refresh_limits(connection))) {
        start_timer(connection, left_ns);
        return;
    }
    throttle->muted_total_ns -= left_ns;
    throttle->muted_until_ns = 0;
    if (connection->blocked) {
        rpc_connection_resume(connection);
    }
}

void rpc_throttle_init(struct rpc_connection *connection)
{
    connection->throttle.limits_offset = -1;
    env_timer_init(&connection->throttle.timer, check_mute, connection);
}

void rpc_throttle_mute(struct rpc_connection *connection, uint64_t delay_ns)
{
    const uint64_t left_ns = rpc_connection_muted_ns(connection);

    if (delay_ns > left_ns && (!connection->closing || connection->lingering)) {
        connection->throttle.muted_total_ns += delay_ns - left_ns;
        connection->throttle.muted_until_ns = env_now_ns(connection->server->env) + delay_ns;
        if (connection->block != NULL && connection->throttle.holding_since_ns == 0) {
            connection->throttle.holding_since_ns = env_now_ns(connection->server->env);
        }
        start_timer(connection, delay_ns);
    }
}

static int32_t to_ms(uint64_t ns)
{
    return (int32_t)((ns + NS_PER_MS - 1) / NS_PER_MS);
}

static struct quota_client client_of_request(const struct rpc_request *request)
{
    return request->enveloped ? client_of(request->principal, rpc_request_sender_client_id(request))
                              : client_of_connection(request->connection);
}

static struct quota_limit limit_of(const struct rpc_request *request, enum quota_kind kind)
{
    if (request->enveloped) {
        const struct quota_client client = client_of_request(request);

        return quota_limit_find(image_of(request->connection->server), kind, &client);
    }
    return request->connection->throttle.limits[kind];
}

static bool holds_locks(const struct rpc_connection *connection)
{
    return rpc_lock_grace_lasts(&connection->throttle.grace, env_now_ns(connection->server->env));
}

/* A console's connection serves many users, so it is not muted: the console delays the user by the throttle time. */
static void delay(struct rpc_request *request, uint64_t delay_ns)
{
    if (!request->enveloped) {
        rpc_throttle_mute(request->connection, delay_ns);
    } else if (to_ms(delay_ns) > request->throttle_ms) {
        request->throttle_ms = to_ms(delay_ns);
    }
}

/* Returns the delay that the sender has earned. */
static uint64_t charge(struct rpc_request *request, enum quota_kind kind, double amount)
{
    struct quota_ledger *ledger = request->connection->server->options.quotas;
    const struct quota_limit limit = limit_of(request, kind);
    const uint64_t now_ns = env_now_ns(request->connection->server->env);
    uint64_t delay_ns = limit.key != 0 ? quota_ledger_charge(ledger, &limit, amount, now_ns) : 0;

    if (delay_ns > 0) {
        const struct quota_client client = client_of_request(request);

        delay_ns = kind == QUOTA_REQUEST && delay_ns > REQUEST_DELAY_MAX_NS ? REQUEST_DELAY_MAX_NS : delay_ns;
        quota_ledger_note(ledger, &limit, &client, delay_ns, now_ns);
    }
    return delay_ns;
}

static uint64_t debt_of(const struct rpc_connection *connection, enum quota_kind kind)
{
    const struct quota_limit *limit = &connection->throttle.limits[kind];
    const struct rpc_server *server = connection->server;

    return limit->key != 0 ? quota_ledger_charge(server->options.quotas, limit, 0, env_now_ns(server->env)) : 0;
}

/* How long the connection must wait for its client's debt. Other connections may renew the debt for ever, so one whose
 * turn has passed is let through with as much debt as it is overdue: whichever has waited longest is served first. */
static uint64_t wait_for_turn(struct rpc_connection *connection, enum quota_kind kind)
{
    uint64_t *turn_ns = &connection->throttle.turn_ns[kind];
    const uint64_t now_ns = env_now_ns(connection->server->env);
    const uint64_t debt_ns = debt_of(connection, kind);
    const uint64_t overdue_ns = *turn_ns != 0 && now_ns > *turn_ns ? now_ns - *turn_ns : 0;

    if (debt_ns <= overdue_ns) {
        return 0;
    }
    *turn_ns = *turn_ns != 0 ? *turn_ns : now_ns + debt_ns;
    return debt_ns - overdue_ns;
}

static void note_wait(const struct rpc_request *request, enum quota_kind kind, uint64_t wait_ns)
{
    const struct rpc_connection *connection = request->connection;
    const struct quota_client client = client_of_connection(connection);

    if (wait_ns > 0) {
        quota_ledger_note(connection->server->options.quotas, &connection->throttle.limits[kind], &client, wait_ns,
                          env_now_ns(request->env));
    }
}

/* The versions before KIP-599, which the controller cannot refuse. */
static bool is_unrefusable_mutation(const struct rpc_request *request)
{
    return request->version < request->route->api->mutation_errors_since;
}

/* How long the request must wait before it starts, for the quota of this kind. After its first request a connection
 * waits behind each request instead. */
static uint64_t admission_wait(struct rpc_request *request, enum quota_kind kind)
{
    struct rpc_connection *connection = request->connection;
    struct rpc_throttle *throttle = &connection->throttle;
    uint64_t wait_ns = 0;

    if (kind != QUOTA_REQUEST && holds_locks(connection)) {
        wait_ns = debt_of(connection, kind);
        wait_ns -= shorter(wait_ns, GRACE_PRODUCE_DEBT_NS);
        throttle->admitted[kind] = false;
    } else if (kind == QUOTA_REQUEST && !throttle->admitted[kind]) {
        if (!holds_locks(connection) && request->api->key != API_SHARE_ACKNOWLEDGE) {
            wait_ns = shorter(debt_of(connection, kind), REQUEST_DELAY_MAX_NS);
        }
        throttle->admitted[kind] = true;
    } else if (!throttle->admitted[kind]) {
        wait_ns = wait_for_turn(connection, kind);
        throttle->admitted[kind] = wait_ns == 0;
        throttle->turn_ns[kind] = wait_ns == 0 ? 0 : throttle->turn_ns[kind];
    }
    note_wait(request, kind, wait_ns);
    return wait_ns;
}

bool rpc_throttle_defers(struct rpc_request *request)
{
    uint64_t wait_ns;

    if (request->enveloped || is_exempt(request)) {
        return false;
    }
    rpc_usage_set_client_id(request);
    (void)refresh_limits(request->connection);
    wait_ns = admission_wait(request, QUOTA_REQUEST);
    if (wait_ns == 0 && request->api->key == API_PRODUCE) {
        wait_ns = admission_wait(request, QUOTA_PRODUCE);
    } else if (wait_ns == 0 && is_unrefusable_mutation(request)) {
        wait_ns = admission_wait(request, QUOTA_MUTATIONS);
    }
    rpc_throttle_mute(request->connection, wait_ns);
    return wait_ns > 0;
}

bool rpc_throttle_withholds(struct rpc_request *request)
{
    /* The console keeps the delay of its users itself. */
    if (request->metered && !request->enveloped) {
        request->withheld_ns = wait_for_turn(request->connection, QUOTA_FETCH);
    }
    return request->withheld_ns > 0;
}

/* A share consumer pays its postponed delays by acquiring nothing. Its acknowledgements are applied all the same. */
static void withhold_acquisition(struct rpc_request *request)
{
    struct rpc_connection *connection = request->connection;
    struct rpc_throttle *throttle = &connection->throttle;
    struct share_fetch_request *body = request->body;
    const uint64_t now_ns = env_now_ns(request->env);

    if (body->max_records <= 0 || body->is_renew_ack) {
        return;
    }
    if (!rpc_throttle_withholds(request) && throttle->produces) {
        request->withheld_ns = wait_for_turn(connection, QUOTA_PRODUCE);
        throttle->produces = request->withheld_ns > 0;
        throttle->turn_ns[QUOTA_PRODUCE] = throttle->produces ? throttle->turn_ns[QUOTA_PRODUCE] : 0;
    }
    if (request->withheld_ns == 0 && throttle->owed_until_ns > now_ns) {
        request->withheld_ns = throttle->owed_until_ns - now_ns;
    }
    if (request->withheld_ns > 0) {
        body->max_records = 0;
        ((struct share_fetch_response *)request->response)->withheld = true;
    }
}

/* The first batch is returned even if it is larger (KIP-74), so a consumer always makes progress. */
static void limit_fetch(struct rpc_request *request, const struct quota_limit *limit)
{
    int32_t *max_bytes = request->api->key == API_FETCH ? &((struct fetch_request *)request->body)->max_bytes
                                                        : &((struct share_fetch_request *)request->body)->max_bytes;
    const double balance =
        quota_ledger_balance(request->connection->server->options.quotas, limit, env_now_ns(request->env));
    const double bytes = 1 + limit->rate * (balance < 0 ? FETCH_SHARE_IN_DEBT : FETCH_SHARE);

    if (bytes < *max_bytes) {
        *max_bytes = (int32_t)bytes;
    }
}

void rpc_throttle_begin(struct rpc_request *request)
{
    struct rpc_connection *connection = request->connection;

    request->metered = !is_exempt(request);
    if (!request->metered) {
        return;
    }
    (void)refresh_limits(connection);
    if (request->api->key == API_PRODUCE) {
        /* Now and not at its end, so that the requests behind it in the buffer wait, too. */
        const uint64_t delay_ns = charge(request, QUOTA_PRODUCE, (double)request->frame_size);

        if (holds_locks(connection)) {
            connection->throttle.produces |= delay_ns > 0;
        } else {
            delay(request, delay_ns);
        }
    } else if (request->api->key == API_FETCH || request->api->key == API_SHARE_FETCH) {
        const struct quota_limit limit = limit_of(request, QUOTA_FETCH);

        if (limit.key != 0) {
            limit_fetch(request, &limit);
        }
        if (request->api->key == API_SHARE_FETCH) {
            withhold_acquisition(request);
        } else if (rpc_throttle_withholds(request)) {
            ((struct fetch_request *)request->body)->min_bytes = 0; /* there is nothing to wait for */
        }
    }
}

static size_t fetched_bytes(const struct fetch_response *response)
{
    size_t bytes = 0;

    for (int32_t i = 0; i < response->responses_count; i++) {
        for (int32_t j = 0; j < response->responses[i].partitions_count; j++) {
            bytes += response->responses[i].partitions[j].records.size;
        }
    }
    return bytes;
}

static size_t share_fetched_bytes(const struct share_fetch_response *response)
{
    size_t bytes = 0;

    for (int32_t i = 0; i < response->responses_count; i++) {
        const struct share_fetch_response_responses *topic = &response->responses[i];

        for (int32_t j = 0; j < topic->partitions_count; j++) {
            bytes += topic->partitions[j].records.size;
        }
    }
    return bytes;
}

int32_t *rpc_throttle_field(const struct rpc_request *request)
{
    const ptrdiff_t offset = request->api->throttle_offset;

    return offset >= 0 && request->response != NULL ? (void *)((char *)request->response + offset) : NULL;
}

/* The delay for the records of a Fetch or ShareFetch, or for the debt because of which it has none. */
static uint64_t charge_fetch(struct rpc_request *request, size_t fetched)
{
    struct rpc_throttle *throttle = &request->connection->throttle;

    if (fetched > 0) {
        throttle->turn_ns[QUOTA_FETCH] = 0;
        return charge(request, QUOTA_FETCH, (double)fetched);
    }
    if (request->api->key == API_FETCH && request->withheld_ns == 0) {
        throttle->turn_ns[QUOTA_FETCH] = 0; /* it had its turn, and there was nothing to read */
    }
    return request->withheld_ns;
}

/* The active controller has told of a mutation quota. A node keeps a copy of the debt for the client's next
 * connection. */
static uint64_t adopt_mutation_delay(struct rpc_request *request)
{
    const struct rpc_server_options *options = &request->connection->server->options;
    const int32_t *told_ms = rpc_throttle_field(request);
    const uint64_t now_ns = env_now_ns(request->env);
    struct quota_limit limit;

    if (told_ms == NULL || *told_ms <= 0) {
        return 0;
    }
    limit = limit_of(request, QUOTA_MUTATIONS);
    if (options->throttles_traffic && limit.key != 0) {
        const double missing = quota_ledger_balance(options->quotas, &limit, now_ns) + *told_ms / 1000.0 * limit.rate;

        (void)quota_ledger_charge(options->quotas, &limit, missing > 0 ? missing : 0, now_ns);
    }
    return (uint64_t)*told_ms * NS_PER_MS;
}

/* What remains of a delay if acknowledgements may follow on the connection. `request_ns` is the request quota's. */
static uint64_t spare_acknowledgements(struct rpc_request *request, uint64_t delay_ns, uint64_t request_ns)
{
    struct rpc_throttle *throttle = &request->connection->throttle;
    const uint64_t now_ns = env_now_ns(request->env);
    const bool holds = holds_locks(request->connection);

    if (delay_ns == 0 ||
        (!holds && request->api->key != API_SHARE_FETCH && request->api->key != API_SHARE_ACKNOWLEDGE)) {
        return delay_ns;
    }
    if (holds && request->withheld_ns > 0 && !rpc_request_acknowledges(request)) {
        return shorter(delay_ns, GRACE_POLL_NS);
    }
    if (!rpc_lock_grace_take(&throttle->grace, request)) {
        return shorter(delay_ns, SHARE_DELAY_MAX_NS);
    }
    throttle->owed_until_ns = throttle->owed_until_ns > now_ns ? throttle->owed_until_ns : now_ns;
    throttle->owed_until_ns = shorter(throttle->owed_until_ns + request_ns, now_ns + OWED_MAX_NS);
    return 0;
}

void rpc_throttle_end(struct rpc_request *request)
{
    struct rpc_connection *connection = request->connection;
    uint64_t delay_ns = adopt_mutation_delay(request);
    uint64_t request_ns = 0;
    size_t fetched = 0;

    if (connection->server->options.throttles_traffic) {
        uint64_t busy_ns = connection->throttle.busy_ns + REQUEST_NS + (uint64_t)request->named * ELEMENT_NS;

        if ((request->api->key == API_FETCH || request->api->key == API_SHARE_FETCH) && !request->silent) {
            fetched = request->api->key == API_FETCH ? fetched_bytes(request->response)
                                                     : share_fetched_bytes(request->response);
            delay_ns = charge_fetch(request, fetched);
        }
        if (request->api->key == API_FETCH && fetched == 0) {
            note_wait(request, QUOTA_FETCH, delay_ns);
        }
        if (request->api->key == API_METADATA) {
            busy_ns += request->writer.spliced_size / BYTES_PER_NS; /* cached topics, which are not in its arena */
        }
        busy_ns += (request->frame_size + fetched + arena_used(&request->arena)) / BYTES_PER_NS;
        request_ns = charge(request, QUOTA_REQUEST, (double)busy_ns);
    }
    request->metered = false;
    connection->throttle.busy_ns = 0;
    delay_ns = request_ns > delay_ns ? request_ns : delay_ns;
    delay(request, request->enveloped ? delay_ns : spare_acknowledgements(request, delay_ns, request_ns));
    if (holds_locks(connection) && rpc_throttle_field(request) != NULL) {
        *rpc_throttle_field(request) = 0; /* a client that is told of a delay sends nothing for that long */
    } else if (!request->enveloped) {
        request->throttle_ms = to_ms(rpc_connection_muted_ns(connection));
    }
}

static struct quota_limit mutation_limit(const struct rpc_request *request, struct quota_client *client)
{
    const struct rpc_server *server = request->connection->server;
    const struct string client_id = rpc_request_sender_client_id(request);

    if (!rpc_server_has_quotas(server) || is_from_member(request, client_id)) {
        return (struct quota_limit){0};
    }
    *client = client_of(request->principal, client_id);
    return quota_limit_find(image_of(server), QUOTA_MUTATIONS, client);
}

double rpc_mutations_left(const struct rpc_request *request)
{
    struct quota_client client;
    const struct quota_limit limit = mutation_limit(request, &client);

    return limit.key != 0
               ? quota_ledger_balance(request->connection->server->options.quotas, &limit, env_now_ns(request->env))
               : (double)INFINITY;
}

void rpc_mutations_charge(struct rpc_request *request, double partitions, bool tell)
{
    struct quota_ledger *ledger = request->connection->server->options.quotas;
    struct quota_client client;
    const struct quota_limit limit = mutation_limit(request, &client);
    const uint64_t now_ns = env_now_ns(request->env);
    const uint64_t delay_ns = limit.key != 0 ? quota_ledger_charge(ledger, &limit, partitions, now_ns) : 0;

    if (delay_ns > 0 && tell) {
        quota_ledger_note(ledger, &limit, &client, delay_ns, now_ns);
        *rpc_throttle_field(request) = to_ms(delay_ns);
    }
}
