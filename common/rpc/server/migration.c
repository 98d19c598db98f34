/* See migration.h. The old connection ends like any other, and a new one is opened on the same socket, so neither
 * server ever has a connection that is half there. */
#include "common/rpc/server/migration.h"

#include "common/base/assert.h"
#include "common/base/endian.h"
#include "common/base/memory.h"
#include "common/rpc/server/auth/login_session.h"
#include "common/rpc/server/connection.h"
#include "common/rpc/server/quota/crowding.h"

/* Owns what it points to, apart from `target`. */
struct migration {
    struct env_message message;
    struct rpc_server *target;
    struct net_accepted *accepted;
    uint32_t listener;
    struct rpc_place *place;
    struct rpc_authenticator *login;
    struct rpc_login_session *login_session; /* its timer does not run: only that of a delegation token does */
    char *principal;
    size_t principal_size;
    enum caller_role role;
    bool by_credential;
    bool stale_metadata;
    struct rpc_usage usage; /* without the client id, which the request sets again */
    size_t frame_size;
    uint8_t frame[];
};

static void migration_restore(const struct migration *migration, struct rpc_connection *connection)
{
    struct rpc_block_pool *pool = &connection->server->blocks;

    connection->server->stats.connections_total--; /* the first server has counted it */
    rpc_authenticator_destroy(connection->login);
    connection->login = migration->login;
    connection->login_session = migration->login_session;
    connection->principal = (struct string){migration->principal, migration->principal_size};
    connection->role = migration->role;
    connection->by_credential = migration->by_credential;
    connection->usage = migration->usage;
    connection->stale_metadata = migration->stale_metadata;
    connection->place = migration->place;
    connection->started = connection->greeted = true;
    rpc_crowding_identify(connection);
    rpc_login_session_check(connection); /* both servers may have reviewed their sessions meanwhile */

    connection->block = rpc_block_acquire(pool, connection->holder, migration->frame_size);
    if (connection->block == NULL && pool->lent < RPC_BLOCKS_LENT) {
        connection->block = rpc_block_lend(pool);
    }
    if (connection->block == NULL) {
        rpc_connection_close(connection);
        return;
    }
    ASSERT(migration->frame_size <= connection->block->capacity);
    memcpy(connection->block->data, migration->frame, migration->frame_size);
    connection->block->used = migration->frame_size;
    rpc_connection_resume(connection);
}

static void migration_arrived(struct env_message *message)
{
    struct migration *migration = CONTAINER_OF(message, struct migration, message);
    struct rpc_connection *connection =
        rpc_server_adopt(migration->target, migration->accepted, migration->listener, NULL);

    if (connection != NULL) {
        migration_restore(migration, connection);
    } else {
        rpc_place_leave(migration->place, migration->target->env);
        rpc_authenticator_destroy(migration->login);
        memory_free(migration->login_session);
        memory_free(migration->principal);
    }
    memory_free(migration);
}

static bool may_migrate(const struct rpc_request *request)
{
    const struct rpc_connection *connection = request->connection;
    const bool has_input = connection->block != NULL && connection->block->used > connection->block->parsed;

    return rpc_request_is_from_member(request) && !request->enveloped && !request->metered &&
           request->frame_size <= (size_t)RPC_BLOCK_SIZE && !connection->closing && connection->session == NULL &&
           connection->in_flight == 1 && !has_input && connection->groups == NULL;
}

bool rpc_request_migrate(struct rpc_request *request, struct rpc_server *target)
{
    struct rpc_connection *connection = request->connection;
    const struct string principal = connection->principal;
    struct net_accepted *accepted = may_migrate(request) ? stream_release(connection->stream) : NULL;
    struct migration *migration;

    if (accepted == NULL) {
        return false;
    }
    ASSERT(target != connection->server && !connection->by_token);
    migration = memory_alloc(sizeof(*migration) + request->frame_size);
    *migration = (struct migration){
        .message.deliver = migration_arrived,
        .target = target,
        .accepted = accepted,
        .listener = connection->listener,
        .place = connection->place,
        .login = connection->login,
        .login_session = connection->login_session,
        .principal = principal.data != NULL ? memory_copy_text(principal.data, principal.size) : NULL,
        .principal_size = principal.size,
        .role = connection->role,
        .by_credential = connection->by_credential,
        .usage = connection->usage,
        .stale_metadata = connection->stale_metadata,
        .frame_size = request->frame_size};
    migration->usage.client_id = STRING_NULL;
    store_i32(migration->frame, (int32_t)(request->frame_size - sizeof(int32_t)));
    memcpy(migration->frame + sizeof(int32_t), request->frame, request->frame_size - sizeof(int32_t));
    connection->place = NULL;
    connection->login = NULL;
    connection->login_session = NULL;
    rpc_connection_close(connection);
    rpc_request_complete_silently(request);
    env_post(target->env, &migration->message);
    return true;
}
