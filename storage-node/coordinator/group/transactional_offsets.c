/* Replays offsets that are committed in transactions: they wait in pending_offsets.h until a commit marker moves them
 * to the group table or an abort marker discards them. offset_commits.c writes them. */
#include "common/wire/error.h"
#include "storage-node/coordinator/group/group_coordinator_private.h"

void groups_replay_pending(void *machine, int64_t producer_id, const struct record *record)
{
    pending_offsets_add(&((struct group_coordinator *)machine)->pending, producer_id, record);
}

/* Transactions hold only offsets, which are replayed alike during and after loading. */
static void replay_now(void *context, const struct record *record)
{
    group_table_replay(context, record, false);
}

void groups_replay_end(void *machine, int64_t producer_id, bool commit)
{
    struct group_coordinator *groups = machine;

    pending_offsets_end(&groups->pending, producer_id, commit ? replay_now : NULL, &groups->table);
}

void group_coordinator_end_transaction(struct group_coordinator *groups, const struct transaction_marker *marker,
                                       void (*done)(void *context, int16_t error), void *context)
{
    coordinator_write_marker(groups->coordinator, marker, done, context);
}

void group_coordinator_mark_unstable(const struct group_coordinator *groups,
                                     struct offset_fetch_response_groups *response)
{
    for (int32_t i = 0; i < response->topics_count; i++) {
        const struct offset_fetch_response_groups_topics *topic = &response->topics[i];

        for (int32_t k = 0; k < topic->partitions_count; k++) {
            struct offset_fetch_response_groups_topics_partitions *row = &topic->partitions[k];

            if (topic->name.data != NULL &&
                pending_offsets_has(&groups->pending, response->group_id, topic->name, row->partition_index)) {
                row->error_code = ERROR_UNSTABLE_OFFSET_COMMIT;
                row->committed_offset = -1;
                row->committed_leader_epoch = -1;
                row->metadata = STRING("");
            }
        }
    }
}
