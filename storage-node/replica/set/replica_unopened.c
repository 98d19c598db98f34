/* Replicas whose log is not open. One that stays so resigns: it asks the controllers to take it out of the ISR, so that
 * another replica leads and acks=all does not wait for it (docs/decisions/0041-full-disks.md).
 *
 * The controllers keep no record of a resignation, and reject it while no other replica can lead. So it is repeated for
 * as long as the role requires it. */
#include "storage-node/replica/set/replica_set.h"

#include "common/base/ids.h"
#include "common/base/memory.h"
#include "common/base/threshold.h"
#include "common/metadata/topic_partition.h"
#include "common/trace/trace.h"

#define CHECK_NS (500 * NS_PER_MS)
/* From a failed open to the first resignation, and between two for one leader epoch. */
#define RESIGN_NS NS_PER_SECOND
/* A leader whose open is merely slow resigns later: after a power failure the other replicas may be just as slow. */
#define RESIGN_SLOW_NS (THRESHOLD("replica.slow_open_ms", UINT64_C(10000), 1, 1000) * NS_PER_MS)
/* If no replica can open its log, they elect each other in turn. Each further turn waits twice as long, up to this. */
#define BACKOFF_MAX_NS (16 * NS_PER_SECOND)

struct unopened {
    struct partition *partition;
    uint64_t due_ns;     /* of the next resignation */
    uint64_t backoff_ns; /* 0: it has never resigned */
    int32_t epoch;       /* the leader epoch of the last resignation */
    bool failed;         /* an attempt to open the log has failed */
};

static uint64_t unopened_hash(const struct partition *partition)
{
    return topic_partition_hash(partition->topic->id, partition->index);
}

static bool unopened_is(const void *value, const void *key)
{
    return ((const struct unopened *)value)->partition == key;
}

static struct unopened *unopened_find(const struct partition *partition)
{
    return map_find(&partition->set->unopened, unopened_hash(partition), unopened_is, partition);
}

/* A failed directory and lost records are reported by other means, which say more. A slow follower is left to its
 * leader, which removes it after replica.lag.time.max.ms. */
static bool unopened_must_resign(const struct replica_set *set, const struct unopened *unopened)
{
    const struct partition *partition = unopened->partition;
    const struct partition_role *role = &partition->role;

    if (role->replica_count <= 1 || partition->opening.gap != NULL || (set->failed >> partition->directory & 1) != 0) {
        return false;
    }
    return role->leader || (unopened->failed && ids_have(role->isr, role->isr_count, set->options.node_id));
}

static void unopened_resign(struct replica_set *set, struct unopened *unopened, uint64_t now_ns)
{
    struct partition *partition = unopened->partition;
    const bool first = unopened->backoff_ns == 0;
    const bool elected_again = !first && partition->role.leader && unopened->epoch != partition->role.leader_epoch;

    unopened->epoch = partition->role.leader_epoch;
    if (elected_again) {
        unopened->due_ns = now_ns + unopened->backoff_ns;
        unopened->backoff_ns *= unopened->backoff_ns < BACKOFF_MAX_NS ? 2 : 1;
        return;
    }
    if (first) {
        unopened->backoff_ns = RESIGN_NS;
        trace_warn("replica_resigns", T_TEXT("topic", partition->topic->name), T_INT("partition", partition->index),
                   T_TEXT("why", unopened->failed ? "its log cannot be opened" : "opening its log takes long"));
    }
    unopened->due_ns = now_ns + RESIGN_NS;
    set->options.resign(set->options.context, partition);
}

static void unopened_check(void *context)
{
    struct replica_set *set = context;
    const uint64_t now_ns = env_now_ns(set->env);
    struct unopened *unopened;
    size_t at = 0;

    while ((unopened = map_next(&set->unopened, &at)) != NULL) {
        if (now_ns >= unopened->due_ns && unopened_must_resign(set, unopened)) {
            unopened_resign(set, unopened, now_ns);
        }
    }
    env_timer_start(set->env, &set->unopened_timer, CHECK_NS);
}

void replica_set_init_unopened(struct replica_set *set)
{
    map_init(&set->unopened);
    env_timer_init(&set->unopened_timer, unopened_check, set);
}

void replica_unopened_begin(struct partition *partition)
{
    struct replica_set *set = partition->set;
    struct unopened *unopened;

    if (set->options.resign == NULL || set->stopping) {
        return;
    }
    unopened = memory_alloc(sizeof(*unopened));
    *unopened = (struct unopened){.partition = partition, .due_ns = env_now_ns(set->env) + RESIGN_SLOW_NS};
    map_insert(&set->unopened, unopened_hash(partition), unopened);
    if (!env_timer_active(&set->unopened_timer)) {
        env_timer_start(set->env, &set->unopened_timer, CHECK_NS);
    }
}

void replica_unopened_fail(const struct partition *partition)
{
    struct unopened *unopened = unopened_find(partition);

    if (unopened != NULL && !unopened->failed) {
        unopened->failed = true;
        unopened->due_ns = env_now_ns(partition->set->env) + RESIGN_NS;
    }
}

const struct partition *replica_set_find_unopened(const struct replica_set *set)
{
    const struct unopened *unopened;
    size_t at = 0;

    while ((unopened = map_next(&set->unopened, &at)) != NULL) {
        const struct partition *partition = unopened->partition;

        if (unopened->failed && partition->opening.gap == NULL && (set->failed >> partition->directory & 1) == 0) {
            return partition;
        }
    }
    return NULL;
}

void replica_unopened_end(const struct partition *partition)
{
    struct replica_set *set = partition->set;
    struct unopened *unopened = unopened_find(partition);

    if (unopened != NULL) {
        (void)map_remove(&set->unopened, unopened_hash(partition), unopened);
        memory_free(unopened);
    }
    if (set->unopened.count == 0) {
        env_timer_stop(set->env, &set->unopened_timer);
    }
}
