/* What the rule files ask about things that the model lacks: signs of damage, mirrors, the store and logging. */
#include "common/metadata/features.h"
#include "common/metadata/image.h"
#include "common/trace/trace.h"
#include "storage-node/log/log_damage.h"
#include "storage-node/replica/partition.h"
#include "storage-node/replica/remote_log.h"

bool partition_log_head_is_doubtful(const struct partition_log *log UNUSED)
{
    return false;
}

bool partition_log_tail_is_doubtful(const struct partition_log *log UNUSED)
{
    return false;
}

bool partition_log_damage_stops_follower(const struct partition_log *log UNUSED, int64_t offset UNUSED)
{
    return false;
}

void partition_log_trust_tail(struct partition_log *log UNUSED)
{
}

bool partition_tail_is_discarded(const struct partition *partition UNUSED, int64_t diverging_offset UNUSED)
{
    return false;
}

bool partition_tail_may_be_discarded(const struct partition *partition UNUSED, int64_t diverging_offset UNUSED,
                                     int64_t leader_start UNUSED)
{
    return false;
}

const struct remote_log *partition_remote(const struct partition *partition UNUSED)
{
    return NULL;
}

bool remote_log_contradicts(const struct remote_log *remote UNUSED, const struct partition_log *log UNUSED)
{
    return false;
}

int16_t image_feature(const struct image *image UNUSED, struct string name UNUSED)
{
    return INTEGRITY_VERSION_MAX;
}

bool trace_enabled(enum trace_level level UNUSED)
{
    return false;
}

void trace_write(enum trace_level level UNUSED, const char *event UNUSED, const struct trace_field *fields UNUSED)
{
}
