/* What the rule files ask about things that the model lacks: signs of damage, mirrors, the store and logging. */
#include "common/metadata/features.h"
#include "common/metadata/image.h"
#include "common/trace/trace.h"
#include "storage-node/replica/partition.h"
#include "storage-node/replica/remote_log.h"

bool partition_log_head_is_doubtful(const struct partition_log *log)
{
    return false;
}

bool partition_log_tail_is_doubtful(const struct partition_log *log)
{
    return false;
}

void partition_log_trust_tail(struct partition_log *log)
{
}

bool partition_tail_is_discarded(const struct partition *partition, int64_t diverging_offset)
{
    return false;
}

bool partition_tail_may_be_discarded(const struct partition *partition, int64_t diverging_offset, int64_t leader_start)
{
    return false;
}

const struct remote_log *partition_remote(const struct partition *partition)
{
    return NULL;
}

bool remote_log_contradicts(const struct remote_log *remote, const struct partition_log *log)
{
    return false;
}

int16_t image_feature(const struct image *image, struct string name)
{
    return INTEGRITY_VERSION_MAX;
}

bool trace_enabled(enum trace_level level)
{
    return false;
}

void trace_write(enum trace_level level, const char *event, const struct trace_field *fields)
{
}
