/* See replica_stalls.h. */
#include "storage-node/replica/set/replica_stalls.h"

#include "common/base/memory.h"
#include "storage-node/replica/remote_log.h"
#include "storage-node/replica/set/replica_set.h"
#include "storage-node/replica/shared_loss.h"

struct stall_clock {
    bool running;
    int64_t position; /* the clock starts again when this changes */
    uint64_t since_ns;
};

struct replica_stall {
    struct list link; /* in the set's `stalls` */
    struct partition *partition;
    struct stall_clock refusing;    /* the position is the leader epoch */
    struct stall_clock uncommitted; /* ... the high watermark */
    struct stall_clock transaction; /* ... the log end offset when the clock started */
};

static void stall_clock_set(struct stall_clock *clock, bool running, int64_t position, uint64_t now_ns)
{
    if (!running || !clock->running || position != clock->position) {
        *clock = (struct stall_clock){.running = running, .position = position, .since_ns = now_ns};
    }
}

static uint64_t stall_clock_read(const struct stall_clock *clock, uint64_t now_ns)
{
    return clock->running ? now_ns - clock->since_ns : 0;
}

/* NULL if the partition accepts writes, or refuses them for a reason that is reported elsewhere: too few in-sync
 * replicas, damage, a wait after a power failure, or mirroring. */
static const char *stall_refusal(const struct partition *partition)
{
    if (!partition_is_elected(partition) || partition->role.mirror.active || partition_awaits_tail(partition)) {
        return NULL;
    }
    if (!partition->role.leader || partition_lacks_markers(partition)) {
        return "it must read its state from the object store first: check the store with millrace doctor";
    }
    if (shared_loss_is_pending(partition) || partition->progress.adopting) {
        return "it cannot write the markers that abort its open transactions: check the node's disk";
    }
    return NULL;
}

static bool stall_is_uncommitted(const struct partition *partition)
{
    return partition->role.leader && partition->high_watermark < partition_log_end_offset(partition->log) &&
           !partition_lacks_replicas(partition) && !partition_awaits_tail(partition) && !partition->role.mirror.active;
}

void replica_stalls_forget(struct partition *partition)
{
    if (partition->stall != NULL) {
        list_remove(&partition->stall->link);
        memory_free(partition->stall);
        partition->stall = NULL;
    }
}

void replica_stalls_inspect(struct partition *partition)
{
    struct replica_set *set = partition->set;

    /* Until the node is registered, its roles may come from old metadata. */
    if (partition->state != PARTITION_ONLINE || set->unregistered) {
        replica_stalls_forget(partition);
        return;
    }
    /* Followers time transactions too, so that an election does not hide one. A mirror's source ends its own. */
    const int64_t first_open =
        partition->role.mirror.active ? -1 : partition_log_first_unstable(partition->log, INT64_MAX);
    const bool refusing = stall_refusal(partition) != NULL;
    const bool uncommitted = stall_is_uncommitted(partition);

    if (first_open < 0 && !refusing && !uncommitted) {
        replica_stalls_forget(partition);
        return;
    }
    if (partition->stall == NULL) {
        partition->stall = memory_alloc_zero(1, sizeof(*partition->stall));
        partition->stall->partition = partition;
        list_init(&partition->stall->link);
        list_append(&set->stalls, &partition->stall->link);
    }
    struct replica_stall *stall = partition->stall;
    const uint64_t now_ns = env_now_ns(set->env);
    const int64_t end = partition_log_end_offset(partition->log);
    /* The clock goes on while any transaction is open that was open at its start. A failed write lowers the end. */
    const bool same_transactions = first_open < stall->transaction.position && stall->transaction.position <= end;

    stall_clock_set(&stall->refusing, refusing, partition->role.leader_epoch, now_ns);
    stall_clock_set(&stall->uncommitted, uncommitted, partition->high_watermark, now_ns);
    stall_clock_set(&stall->transaction, first_open >= 0,
                    stall->transaction.running && same_transactions ? stall->transaction.position : end, now_ns);
}

static struct stall_report stall_report_of(const struct partition *partition, uint64_t now_ns)
{
    const struct replica_stall *stall = partition->stall;

    return (struct stall_report){.partition = partition,
                                 .refusing_ns = stall_clock_read(&stall->refusing, now_ns),
                                 .refusal = stall_refusal(partition),
                                 .uncommitted_ns = stall_clock_read(&stall->uncommitted, now_ns),
                                 .transaction_ns = stall_clock_read(&stall->transaction, now_ns),
                                 .transactions_end = stall->transaction.position};
}

bool stall_refuses_writes(const struct stall_report *report)
{
    return report->refusing_ns >= STALL_REPORTED_NS;
}

bool stall_delays_writes(const struct stall_report *report)
{
    const uint64_t lag_ns = report->partition->host->replica_lag_ns;

    /* A follower that does not fetch may stay in the ISR for 1.5 times replica.lag.time.max.ms. */
    return report->uncommitted_ns >= STALL_REPORTED_NS + lag_ns && report->uncommitted_ns / 2 >= lag_ns;
}

bool replica_stalls_block_writes(struct partition *partition)
{
    if (partition->stall != NULL) {
        replica_stalls_inspect(partition);
    }
    if (partition->stall == NULL || !partition_is_elected(partition)) {
        return partition_awaits_tail(partition);
    }
    const struct stall_report report = stall_report_of(partition, env_now_ns(partition->set->env));

    return stall_refuses_writes(&report) || stall_delays_writes(&report) || partition_awaits_tail(partition);
}

void replica_stalls_each(struct replica_set *set, void (*visit)(void *context, const struct stall_report *report),
                         void *context)
{
    const uint64_t now_ns = env_now_ns(set->env);

    for (struct list *link = set->stalls.next; link != &set->stalls;) {
        struct partition *partition = LIST_ENTRY(link, struct replica_stall, link)->partition;

        link = link->next;
        replica_stalls_inspect(partition);
        if (partition->stall != NULL && partition_is_elected(partition)) {
            const struct stall_report report = stall_report_of(partition, now_ns);

            visit(context, &report);
        }
    }
}
