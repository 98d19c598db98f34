/* What a client sends while its connection is muted. Internal to rpc; runs on the connection's loop.
 *
 * The end of a stream lies behind its bytes, so a connection with a long delay goes on receiving, into a spare block
 * (receive_block.h), without starting a request. When the client has gone, the connection gives back its slot. If the
 * block has Produce requests with acks=0, which the client will never repeat, the connection lingers without a stream
 * and starts them as its quota allows. */
#ifndef RPC_MUTED_INPUT_H
#define RPC_MUTED_INPUT_H

#include "common/base/bytes.h"

#include <stdint.h>

struct rpc_connection;

struct rpc_muted_input {
    bool backlog;         /* bytes that were sent before the SASL session expired may still wait in the socket */
    size_t excused_bytes; /* received after the expiry as part of the backlog */
    size_t late_bytes;    /* received after those */
};

/* Whether the connection is muted for long enough to receive meanwhile, or its login is queued for a worker, which
 * should not check the password of a client that has gone, or a request has called rpc_request_watch_client. */
bool rpc_muted_input_listens(const struct rpc_connection *connection);
/* Where the next bytes go while no request may be started. Size 0: they stay in the socket. */
struct space rpc_muted_input_space(struct rpc_connection *connection);
/* For all bytes that are received, before `active_ns` is updated. */
void rpc_muted_input_received(struct rpc_connection *connection, size_t size);
/* Whether the expiry of the SASL session does not apply to a frame of API `key`, because the frame has only waited for
 * a quota. It begins `distance` bytes before the end of what was received. */
bool rpc_muted_input_is_excused(const struct rpc_connection *connection, int16_t key, size_t distance);
/* When the stream has closed: reduces what is unparsed in the block to the complete Produce requests with acks=0.
 * False if there are none. */
bool rpc_muted_input_salvage(struct rpc_connection *connection);

#endif
