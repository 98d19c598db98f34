/* See client_problems.h. */
#include "storage-node/server/admin/client_problems.h"

#include "common/rpc/problems.h"
#include "storage-node/replica/set/replica_power_loss.h"
#include "storage-node/replica/set/replica_stalls.h"
#include "storage-node/server/shard/shard.h"
#include "storage-node/server/transaction/overdue_transactions.h"

#include <inttypes.h>

/* A client retries a refused batch well within this time. */
#define REFUSAL_RECENT_NS (30 * NS_PER_SECOND)

static void report_stall(void *context, const struct stall_report *stall)
{
    struct problems *problems = context;
    const struct partition *partition = stall->partition;

    if (stall_refuses_writes(stall) && !problems_have(problems, PROBLEM_WRITES_REFUSED)) {
        problems_add(problems, PROBLEM_WRITES_REFUSED, "partitions refuse all writes, such as %s-%d, because %s",
                     partition->topic->name, partition->index, stall->refusal);
    }
    if (stall_delays_writes(stall) && !problems_have(problems, PROBLEM_WRITES_WAIT)) {
        problems_add(problems, PROBLEM_WRITES_WAIT,
                     "partitions commit no records, such as %s-%d since offset %" PRId64 ", so producers wait: check "
                     "the controllers and the disks of its in-sync replicas, or restart its leader",
                     partition->topic->name, partition->index, partition->high_watermark);
    }
}

static void report_transaction(void *context, const struct overdue_transaction *transaction)
{
    struct problems *problems = context;

    if (!problems_have(problems, PROBLEM_TRANSACTION_HANGING)) {
        problems_add(problems, PROBLEM_TRANSACTION_HANGING,
                     "a transaction hangs in %s-%d, so read_committed consumers wait at offset %" PRId64 ": find all "
                     "with millrace txn ls, and end them with millrace txn abort",
                     transaction->partition->topic->name, transaction->partition->index,
                     partition_stable_end(transaction->partition));
    }
}

static void report_coordinators(const struct coordinators *set, struct problems *problems)
{
    int32_t partition;
    int64_t offset;
    const enum status why = coordinators_find_failing(set, STALL_REPORTED_NS, &partition, &offset);

    if (why != STATUS_OK && !problems_have(problems, PROBLEM_COORDINATOR_NOT_LOADED)) {
        problems_add(problems, PROBLEM_COORDINATOR_NOT_LOADED,
                     "%s-%d cannot be read from offset %" PRId64 " on (%s), so its groups or transactions are "
                     "unavailable: look for damage with millrace log scrub --wait",
                     set->kind->topic, partition, offset, status_text(why));
    }
}

/* At the limit, a reserve still admits the producers of users who have few. */
static void report_producers(const struct replica_set *set, struct problems *problems)
{
    const uint64_t refused_ns = set->host.producer_refused_ns;

    if (set->producers.count >= set->producers.max && refused_ns != 0 &&
        env_now_ns(set->env) - refused_ns < REFUSAL_RECENT_NS && !problems_have(problems, PROBLEM_PRODUCERS_FULL)) {
        problems_add(problems, PROBLEM_PRODUCERS_FULL,
                     "new idempotent producers are refused until others have been idle for five minutes: find the "
                     "application that does not reuse its producer, or give the node more memory");
    }
}

static void report_power_loss(const struct replica_set *set, struct problems *problems)
{
    int64_t offset;
    const struct partition *partition = replica_power_loss_find(set, &offset);

    if (partition != NULL && !problems_have(problems, PROBLEM_UNSYNCED_RECORDS_LOST)) {
        problems_add(problems, PROBLEM_UNSYNCED_RECORDS_LOST,
                     "a power failure may have taken the newest records of class memory or interval from all "
                     "replicas, such as those of %s-%d from offset %" PRId64 " on, and groups that had read them skip "
                     "new records: see unsynced_records_lost in the node's log, and use millrace group seek",
                     partition->topic->name, partition->index, offset);
    }
}

void client_problems_report(struct shard *shard, struct problems *problems)
{
    replica_stalls_each(&shard->replicas, report_stall, problems);
    overdue_transactions_each(shard, 1, report_transaction, problems);
    report_coordinators(&shard->groups.coordinators, problems);
    report_coordinators(&shard->transactions.coordinators, problems);
    report_coordinators(&shard->share_coordinators.set, problems);
    report_producers(&shard->replicas, problems);
    report_power_loss(&shard->replicas, problems);
}
