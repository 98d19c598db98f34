/* See waiting_leaders.h. */
#include "storage-node/server/admin/waiting_leaders.h"

#include "storage-node/replica/set/replica_set.h"

#include <inttypes.h>

/* The follower that has not fetched, preferably an electable one, whose fetch alone ends the wait. -1: none. */
static int32_t awaited_follower(const struct followers *followers)
{
    int32_t id = -1;

    for (uint16_t i = 0; i < followers->count && followers->tail_wait == TAIL_WAIT_FETCHES; i++) {
        const struct follower *follower = &followers->list[i];

        if (follower->durable_end < 0 && (id < 0 || follower->in_sync || follower->eligible)) {
            id = follower->id;
        }
    }
    return id;
}

void waiting_leaders_report(const struct replica_set *set, struct problems *problems)
{
    /* A waiting leader is always due for maintenance, so the idle partitions need no visit. */
    const struct list *const lists[] = {&set->care.active, &set->care.due};
    const struct partition *first = NULL;
    int32_t count = 0;

    for (size_t i = 0; i < ARRAY_COUNT(lists); i++) {
        for (struct list *link = lists[i]->next; link != lists[i]; link = link->next) {
            const struct partition *partition = LIST_ENTRY(link, struct partition, active_link);

            if (partition_awaits_tail(partition) && count++ == 0) {
                first = partition;
            }
        }
    }
    if (first == NULL) {
        return;
    }
    const int32_t awaited = awaited_follower(first->followers);
    const char *verb = count == 1 ? "waits" : arena_format(problems->arena, "and %d more wait", count - 1).data;

    if (awaited < 0) {
        problems_add(problems, PROBLEM_LEADER_WAITS,
                     "%s-%d %s for the controllers to elect a replica with a longer log: if this lasts, run "
                     "millrace quorum",
                     first->topic->name, first->index, verb);
    } else {
        problems_add(problems, PROBLEM_LEADER_WAITS,
                     "%s-%d %s for another replica to confirm the log after a power failure: start node %d, or "
                     "service resumes without it within %" PRIu64 " s",
                     first->topic->name, first->index, verb, awaited, set->host.replica_lag_ns / NS_PER_SECOND);
    }
}
