/* Memory on its way back to the system. */
#include "common/rpc/deferred_free.h"

#include "common/base/memory.h"

struct rpc_leaving {
    struct env_job job;
    struct rpc_remains remains;
};

static void rpc_remains_free(struct env_job *job)
{
    struct rpc_leaving *leaving = CONTAINER_OF(job, struct rpc_leaving, job);

    arena_deinit(&leaving->remains.arena);
    writer_deinit(&leaving->remains.writer);
    memory_free(leaving->remains.frame);
    memory_free(leaving);
}

void rpc_remains_leave(struct env *env, const struct rpc_remains *remains)
{
    struct rpc_leaving *leaving = memory_alloc_zero(1, sizeof(*leaving));

    leaving->job.work = rpc_remains_free;
    leaving->remains = *remains;
    env_submit(env, ENV_LANE_REQUESTS, &leaving->job);
}
