/* What a request or an answer leaves behind. The system takes memory back page by page: where there is much of it, a
 * worker gives it back, so that the loop goes on meanwhile. */
#ifndef RPC_DEFERRED_FREE_H
#define RPC_DEFERRED_FREE_H

#include "common/base/arena.h"
#include "common/base/threshold.h"
#include "common/env/env.h"
#include "common/wire/writer.h"

#include <stddef.h>
#include <stdint.h>

/* Bytes from which on it is worth a job. */
#define RPC_REMAINS_LARGE THRESHOLD("rpc.freed_on_loop_bytes", (size_t)512 * 1024, 1000, 20000)

struct rpc_remains {
    struct arena arena;
    struct writer writer;
    uint8_t *frame; /* or NULL */
};

/* Takes what the arena, the writer and the frame own; any of them may be all zero. Copies `remains` itself. */
void rpc_remains_leave(struct env *env, const struct rpc_remains *remains);

#endif
