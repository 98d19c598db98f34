/* See shard_problems.h. */
#include "storage-node/server/admin/shard_problems.h"

#include "common/rpc/problems.h"
#include "common/tier/tier.h"
#include "storage-node/backup/backups.h"
#include "storage-node/mirror/copy/copier.h"
#include "storage-node/server/admin/client_problems.h"
#include "storage-node/server/admin/waiting_leaders.h"
#include "storage-node/server/shard/service.h"
#include "storage-node/tier/report.h"

void shard_find_problems(struct shard *shard, struct problems *problems)
{
    /* A store that has never worked has no id, but its backups become overdue. */
    const bool has_store = shard->service->store != NULL || !uuid_is_zero(tier_store_id(shard->image));

    waiting_leaders_report(&shard->replicas, problems);
    client_problems_report(shard, problems);
    if (shard->copier != NULL) {
        mirror_copier_find_problems(shard, problems);
    }
    if (has_store) {
        backups_find_problems(shard->backups, problems);
    }
    if (has_store && !problems_have(problems, PROBLEM_REMOTE_UNREADABLE)) {
        (void)tier_report_unreadable(shard, problems);
    }
}
