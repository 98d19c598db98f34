/* Leader handover: keeps produce requests alive across a leader change, so that producers need not back off and
 * retry. */
#include "common/base/ids.h"
#include "storage-node/replica/replica_set.h"

/* For this long after a leader change, clients with stale metadata are expected to reach the former leader. */
#define RESIGNED_NS NS_PER_SECOND
/* How long a former leader waits for its successor to commit or truncate its last appends. */
#define SUCCESSOR_TIMEOUT_NS (50 * NS_PER_MS)

void partition_resign(struct partition *partition)
{
    struct replica_set *set = partition->set;
    const enum status status = partition_log_flush(partition->log);

    partition->resigned_ns = env_now_ns(set->env);
    if (status != STATUS_OK) {
        partition_fail_appends(partition, APPENDS_ALL, partition_log_written_end(partition->log),
                               status == STATUS_BUSY ? STATUS_NOT_LEADER : status);
    }
    partition_fail_appends(partition, APPENDS_OTHERS, INT64_MIN, STATUS_NOT_LEADER);
    partition_send_away(partition);
    if (partition_awaits_successor(partition)) {
        list_remove(&partition->resigned_link);
        list_append(&set->resigned, &partition->resigned_link);
        if (!env_timer_active(&set->resigned_timer)) {
            env_timer_start(set->env, &set->resigned_timer, SUCCESSOR_TIMEOUT_NS);
        }
    }
}

bool partition_awaits_successor(const struct partition *partition)
{
    return !partition->role.leader && !list_empty(&partition->appends) &&
           LIST_ENTRY(partition->appends.next, struct append_wait, link)->lasting;
}

/* Fails the appends that have waited too long for the next leader. The list is in order of resignation. */
void replica_set_review_resigned(void *context)
{
    struct replica_set *set = context;
    const uint64_t now_ns = env_now_ns(set->env);

    while (!list_empty(&set->resigned)) {
        struct partition *partition = LIST_ENTRY(set->resigned.next, struct partition, resigned_link);
        const uint64_t end_ns = partition->resigned_ns + SUCCESSOR_TIMEOUT_NS;

        if (end_ns > now_ns) {
            env_timer_start(set->env, &set->resigned_timer, end_ns - now_ns);
            return;
        }
        if (!partition->role.leader) {
            partition_fail_appends(partition, APPENDS_LASTING, INT64_MIN, STATUS_CLOSED);
        }
        list_remove(&partition->resigned_link);
    }
}

bool partition_led_lately(const struct partition *partition)
{
    return partition->resigned_ns > 0 && env_now_ns(partition->set->env) - partition->resigned_ns < RESIGNED_NS;
}

bool partition_leads_newly(const struct partition *partition)
{
    return partition->elected_ns > 0 && env_now_ns(partition->set->env) - partition->elected_ns < RESIGNED_NS;
}

bool partition_may_lead_soon(const struct partition *partition)
{
    const struct partition_role *role = &partition->role;

    return partition->state == PARTITION_ONLINE && !role->leader && !partition_led_lately(partition) &&
           ids_have(role->isr, role->isr_count, partition->set->options.node_id);
}
