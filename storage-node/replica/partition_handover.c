/* Leader handover: keeps produce requests alive across a leader change, so that producers need not back off and
 * retry. */
#include "common/base/ids.h"
#include "storage-node/replica/partition.h"

/* For this long after a leader change, clients with stale metadata are expected to reach the former leader. */
#define RESIGNED_NS NS_PER_SECOND
/* How long a former leader waits for its successor to commit or truncate its last appends. With a distant successor the
 * producer gets a retriable error instead, as in Kafka. */
#define SUCCESSOR_TIMEOUT_NS (50 * NS_PER_MS)

void partition_resign(struct partition *partition)
{
    struct partition_host *host = partition->host;
    const enum status status = partition_log_flush(partition->log);

    partition->handover.resigned_ns = env_now_ns(host->env);
    if (status != STATUS_OK) {
        partition_fail_appends(partition, APPENDS_ALL, partition_log_written_end(partition->log),
                               status == STATUS_BUSY ? STATUS_NOT_LEADER : status);
    }
    partition_fail_appends(partition, APPENDS_OTHERS, INT64_MIN, STATUS_NOT_LEADER);
    partition_send_away(partition);
    if (partition_awaits_successor(partition)) {
        list_remove(&partition->handover.resigned_link);
        list_append(&host->resigned, &partition->handover.resigned_link);
        if (!env_timer_active(&host->resigned_timer)) {
            env_timer_start(host->env, &host->resigned_timer, SUCCESSOR_TIMEOUT_NS);
        }
    }
}

/* Fails the appends that have waited too long for the next leader. The list is in order of resignation. */
void partition_review_resigned(void *context)
{
    struct partition_host *host = context;
    const uint64_t now_ns = env_now_ns(host->env);

    while (!list_empty(&host->resigned)) {
        struct partition *partition = LIST_ENTRY(host->resigned.next, struct partition, handover.resigned_link);
        const uint64_t end_ns = partition->handover.resigned_ns + SUCCESSOR_TIMEOUT_NS;

        if (end_ns > now_ns) {
            env_timer_start(host->env, &host->resigned_timer, end_ns - now_ns);
            return;
        }
        if (!partition->role.leader) {
            partition_fail_appends(partition, APPENDS_LASTING, INT64_MIN, STATUS_CLOSED);
        }
        list_remove(&partition->handover.resigned_link);
    }
}

bool partition_led_lately(const struct partition *partition)
{
    return partition->handover.resigned_ns > 0 &&
           env_now_ns(partition->host->env) - partition->handover.resigned_ns < RESIGNED_NS;
}

bool partition_leads_newly(const struct partition *partition)
{
    return partition->elected_ns > 0 && env_now_ns(partition->host->env) - partition->elected_ns < RESIGNED_NS;
}

bool partition_may_lead_soon(const struct partition *partition)
{
    const struct partition_role *role = &partition->role;

    return partition->state == PARTITION_ONLINE && !role->leader && !partition_led_lately(partition) &&
           ids_have(role->isr, role->isr_count, partition->host->node_id);
}
