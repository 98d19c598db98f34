/* See login_session.h. */
#include "common/rpc/server/auth/login_session.h"

#include "common/base/hash.h"
#include "common/base/memory.h"
#include "common/metadata/acls.h"
#include "common/metadata/logins.h"
#include "common/metadata/tokens.h"
#include "common/rpc/server/connection.h"
#include "common/trace/trace.h"

/* Tokens expire by the wall clock, which may jump, so no timer is trusted for longer than this. */
#define TOKEN_CHECK_MS 60000

struct rpc_login_session {
    struct string name;            /* of the user, or the token's id; its bytes follow this struct */
    enum sasl_mechanism mechanism; /* of the user's credential */
    int64_t offset;                /* of the image when the session began */
    struct scram_key stored_key;   /* of the credential at that time */
    struct env_timer expiry;       /* of the token */
    bool by_token;
    bool by_oauth;     /* `name` is the claim of the groups */
    bool shares_names; /* with `by_oauth`: a SCRAM user may have the same name */
};

static const struct image *image_of(const struct rpc_server *server)
{
    return server->options.image(server->options.service);
}

static struct string find_token_owner(const void *context, struct string id)
{
    const struct delegation_token_record *token = image_token(context, id);

    return token != NULL ? token_principal_name(token->owner) : STRING_NULL;
}

/* The members' user with the cluster's salt, because a salt of its own would reveal its name. Deriving the keys takes
 * milliseconds, so they are kept. A server has one job of this kind at a time, which may therefore write to the
 * cache. */
static const struct sasl_member *salted_member(const struct rpc_request *request, const struct sasl_users *users)
{
    struct rpc_salted_member *cached = &request->connection->server->members[rpc_listener_place(request->listener)];

    if (cached->source != users->member) {
        cached->source = users->member;
        cached->member = *users->member;
        sasl_member_prepare(&cached->member, users->salt_secret);
    }
    return &cached->member;
}

void rpc_login_complete_users(const struct rpc_request *request, struct sasl_users *users)
{
    users->find_token_owner = find_token_owner;
    users->token_key = request->connection->server->options.token_key;
    users->salt_secret = image_salt_secret(users->context);
    if (users->salt_secret != NULL && users->member != NULL && request->login == RPC_LOGIN_PROVES) {
        users->member = salted_member(request, users);
    }
}

/* Milliseconds until the token expires; negative if it has expired or does not exist. */
static int64_t token_life_ms(const struct rpc_server *server, struct string id)
{
    const struct delegation_token_record *token = image_token(image_of(server), id);

    return token != NULL ? time_ms_before(token->expiration_timestamp, env_wall_ms(server->env)) : -1;
}

bool rpc_login_is_current(const struct rpc_request *request, const struct sasl_server *exchange)
{
    const struct rpc_server *server = request->connection->server;
    const struct credential_image *stored;

    if (exchange->basis != SASL_BY_CREDENTIAL) {
        return exchange->basis != SASL_BY_TOKEN || token_life_ms(server, exchange->first.name) >= 0;
    }
    stored = image_credential(image_of(server), exchange->user, (int8_t)exchange->stored_mechanism);
    return stored != NULL &&
           scram_equal(stored->stored_key.data, exchange->credential.stored_key.data, stored->stored_key.size);
}

static void close_revoked(struct rpc_connection *connection, const char *why)
{
    trace_info("session_revoked", T_TEXT("address", connection->address), T_STRING("principal", connection->principal),
               T_TEXT("why", why));
    rpc_connection_close(connection);
}

/* A snapshot does not say whether a user has got a new password or was deleted and created again. */
static bool has_credential(const struct image *image, const struct rpc_login_session *session)
{
    const struct credential_image *stored = image_credential(image, session->name, (int8_t)session->mechanism);

    return image_credential_exists_since(image, session->name, (int8_t)session->mechanism, session->offset) &&
           (image_snapshot_offset(image) <= session->offset ||
            scram_equal(stored->stored_key.data, session->stored_key.data, stored->stored_key.size));
}

static void check(void *context)
{
    struct rpc_connection *connection = context;
    struct rpc_server *server = connection->server;
    struct rpc_login_session *session = connection->login_session;
    int64_t life_ms;

    if (session == NULL || (connection->closing && !connection->lingering)) {
        return;
    }
    if (session->by_oauth) {
        if (!string_equal(session->name, image_groups_claim(image_of(server)))) {
            close_revoked(connection, GROUPS_CLAIM_KEY " has changed");
        } else if (!session->shares_names &&
                   image_has_user(image_of(server), token_principal_name(connection->principal))) {
            close_revoked(connection, "a user with a password has got the name of the OAuth token");
        }
        return;
    }
    if (!session->by_token) {
        if (!has_credential(image_of(server), session)) {
            close_revoked(connection, "the user's credential was deleted");
        }
        return;
    }
    life_ms = token_life_ms(server, session->name);
    if (life_ms < 0) {
        close_revoked(connection, "the delegation token has expired or was removed");
        return;
    }
    env_timer_start(server->env, &session->expiry,
                    (uint64_t)(life_ms < TOKEN_CHECK_MS ? life_ms + 1 : TOKEN_CHECK_MS) * NS_PER_MS);
}

void rpc_login_session_check(struct rpc_connection *connection)
{
    check(connection);
}

void rpc_login_sessions_review(struct rpc_server *server)
{
    const struct string claim = image_groups_claim(image_of(server));
    const int64_t mark =
        image_revocation_mark(image_of(server)) ^ (claim.size > 0 ? (int64_t)hash_keyed(claim.data, claim.size) : 0);

    if (mark == server->revocation_mark) {
        return;
    }
    server->revocation_mark = mark;
    LIST_EACH(link, &server->connections)
    {
        check(LIST_ENTRY(link, struct rpc_connection, link));
    }
}

bool rpc_login_is_by_credential(const struct rpc_connection *connection)
{
    return connection->by_credential;
}

void rpc_login_session_begin(struct rpc_request *request, const struct sasl_server *exchange)
{
    struct rpc_connection *connection = request->connection;
    const bool by_token = exchange->basis == SASL_BY_TOKEN;
    const struct string name = by_token ? exchange->first.name : exchange->user;
    struct rpc_login_session *session;

    rpc_login_session_end(connection);
    connection->by_credential = exchange->basis == SASL_BY_CREDENTIAL;
    if (exchange->basis == SASL_BY_CONFIGURATION) {
        return;
    }
    if (by_token) {
        /* Others may create a token for a member's name. Re-authentication does not undo either assignment. */
        connection->by_token = request->by_token = true;
        connection->role = request->role = CALLER_CLIENT;
    }
    session = memory_alloc(sizeof(*session) + name.size);
    *session = (struct rpc_login_session){.name = {memcpy(session + 1, name.data, name.size), name.size},
                                          .mechanism = exchange->stored_mechanism,
                                          .offset = image_offset(image_of(connection->server)),
                                          .stored_key = exchange->credential.stored_key,
                                          .by_token = by_token};
    env_timer_init(&session->expiry, check, connection);
    connection->login_session = session;
    check(connection);
}

void rpc_login_session_watch_oauth(struct rpc_connection *connection, struct string claim, bool shares_names)
{
    struct rpc_login_session *session = memory_alloc(sizeof(*session) + claim.size);

    *session = (struct rpc_login_session){.name = {memcpy(session + 1, claim.data, claim.size), claim.size},
                                          .by_oauth = true,
                                          .shares_names = shares_names};
    env_timer_init(&session->expiry, check, connection);
    connection->login_session = session;
    check(connection);
}

void rpc_login_session_end(struct rpc_connection *connection)
{
    if (connection->login_session != NULL) {
        env_timer_stop(connection->server->env, &connection->login_session->expiry);
        memory_free(connection->login_session);
        connection->login_session = NULL;
    }
}
