/* See replica_growth.h. */
#include "storage-node/replica/set/replica_growth.h"

bool replica_growth_sample(struct partition *partition, struct log_growth *growth)
{
    const struct partition_log *log = partition->log;
    const struct partition_role *role = &partition->role;
    struct env *env = partition->host->env;
    const int64_t now_ms = (int64_t)(env_now_ns(env) / NS_PER_MS);
    const int64_t start = partition_log_start_offset(log);

    /* The speed at which a replica catches up after a reassignment or a restart says nothing about its topic. */
    if (!partition->sizes.begun && !role->leader && !ids_have(role->isr, role->isr_count, partition->host->node_id)) {
        return false;
    }
    const struct log_extent extent = {
        .bytes = (int64_t)partition_log_size(log),
        .oldest_age_ms =
            start < partition_log_active_base(log) ? partition_log_retention_age_ms(log, start, env_wall_ms(env)) : -1,
        .trimmed = start > 0};

    size_history_add(&partition->sizes, extent.bytes, now_ms);
    return log_growth_of(&partition->sizes, extent, &partition->topic->config, partition_log_config(log), now_ms,
                         growth);
}
