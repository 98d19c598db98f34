/* See offset_resets.h. */
#include "storage-node/coordinator/group/offset_resets.h"

#include "common/wire/error.h"
#include "storage-node/coordinator/group/group_coordinator_private.h"

/* The offset that OffsetFetch returns, plus 1; 0 for none. `group` may be NULL. */
static int64_t present_offset(const struct group *group, const struct offset_commit_request_topics *topic,
                              int32_t partition)
{
    if (group == NULL) {
        return 0;
    }
    const struct committed_topic *committed = group_offsets_topic(&group->offsets, topic->name);
    const struct committed_offset *offset = committed != NULL ? committed_topic_find(committed, partition) : NULL;

    if (baseline_implies(baselines_find(&group->baselines, topic->name, topic->topic_id), committed, partition)) {
        return 1;
    }
    return offset != NULL && committed_offset_is_for(offset, topic->topic_id) && offset->offset >= 0 &&
                   offset->offset < INT64_MAX
               ? offset->offset + 1
               : 0;
}

int16_t offset_resets_examine(const struct group_coordinator *groups, struct offset_commit_request *request,
                              const struct offset_commit_response *response)
{
    const struct group *group = group_table_find(&groups->table, request->group_id);

    /* Offsets change in memory only when their records are committed. */
    if (request->checked && group != NULL && group->commits > 0) {
        return ERROR_INVALID_UPDATE_VERSION;
    }
    for (int32_t t = 0; t < request->topics_count; t++) {
        for (int32_t p = 0; p < request->topics[t].partitions_count; p++) {
            struct offset_commit_request_topics_partitions *row = &request->topics[t].partitions[p];
            const int16_t error = response->topics[t].partitions[p].error_code;
            const int64_t present =
                error == ERROR_NONE ? present_offset(group, &request->topics[t], row->partition_index) : 0;

            if (request->checked && (error != ERROR_NONE || present != row->former_offset)) {
                return error != ERROR_NONE ? error : ERROR_INVALID_UPDATE_VERSION;
            }
            row->former_offset = present;
            request->reset = request->reset || row->committed_offset < present - 1;
        }
    }
    return ERROR_NONE;
}
