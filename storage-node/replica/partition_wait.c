/* The waiters of a partition: one list for each group of events, so that an event visits only those that want it. */
#include "common/base/assert.h"
#include "common/base/memory.h"
#include "storage-node/replica/partition.h"

int64_t partition_kept_end(const struct partition *partition)
{
    return partition->topic->log.durability == DURABILITY_FSYNC ? partition_log_durable_end(partition->log)
                                                                : partition_log_written_end(partition->log);
}

bool partition_awaits_successor(const struct partition *partition)
{
    return !partition->role.leader && !list_empty(&partition->waits.appends) &&
           LIST_ENTRY(partition->waits.appends.next, struct partition_wait, link)->lasting;
}

void partition_tell_readers(struct partition *partition)
{
    struct list *link = partition->waits.readers.next;

    while (link != &partition->waits.readers) {
        struct partition_wait *reader = LIST_ENTRY(link, struct partition_wait, link);

        link = link->next;
        reader->done(reader, STATUS_OK);
    }
}

bool partition_wait_is_due(const struct partition *partition, const struct partition_wait *wait)
{
    if (wait->event == WAIT_READABLE) {
        return wait->offset < partition->high_watermark && partition->bytes_appended >= wait->bytes;
    }
    if (wait->event == WAIT_COMMITTED) {
        return wait->offset <= partition->high_watermark;
    }
    return wait->offset <=
           (wait->event == WAIT_DURABLE ? partition_kept_end(partition) : partition_log_written_end(partition->log));
}

/* `ready` was collected before: `done` may append again. */
static void partition_tell_appends(struct partition *partition, struct list *ready, enum status status)
{
    const bool awaited = !list_empty(&partition->handover.resigned_link);
    struct list *link;

    while ((link = list_take_first(ready)) != NULL) {
        struct partition_wait *wait = LIST_ENTRY(link, struct partition_wait, link);

        wait->done(wait, status);
    }
    if (awaited && partition->state == PARTITION_ONLINE && !partition_awaits_successor(partition)) {
        list_remove(&partition->handover.resigned_link);
        partition_tell_loaded(partition);
    }
}

void partition_finish_appends(struct partition *partition)
{
    struct list *link = partition->waits.appends.next;
    struct list ready;

    /* The list is ordered by end offset but mixes both kinds of wait. */
    list_init(&ready);
    while (link != &partition->waits.appends) {
        struct partition_wait *wait = LIST_ENTRY(link, struct partition_wait, link);

        link = link->next;
        if (partition_wait_is_due(partition, wait)) {
            list_remove(&wait->link);
            list_append(&ready, &wait->link);
        }
    }
    partition_tell_appends(partition, &ready, STATUS_OK);
}

void partition_fail_appends(struct partition *partition, enum append_kind kind, int64_t offset, enum status status)
{
    struct list *link = partition->waits.appends.next;
    struct list failed;

    list_init(&failed);
    while (link != &partition->waits.appends) {
        struct partition_wait *wait = LIST_ENTRY(link, struct partition_wait, link);
        const bool lasting = wait->event == WAIT_COMMITTED && wait->lasting;

        link = link->next;
        if (wait->offset > offset && (kind == APPENDS_ALL || lasting == (kind == APPENDS_LASTING))) {
            list_remove(&wait->link);
            list_append(&failed, &wait->link);
        }
    }
    partition_tell_appends(partition, &failed, status);
}

/* A thousand may wait for more than will ever come, while each append wakes somebody: those that were found to wait for
 * more than there is are not looked at again before the first of them can be due. They are in front of the others. */
void partition_wake_watches(struct partition *partition, bool all)
{
    const bool due = all || partition->bytes_appended >= partition->waits.watched_least;
    struct list *link = partition->waits.watches.previous;
    uint64_t least = due ? UINT64_MAX : partition->waits.watched_least;
    struct list ready;

    list_init(&ready);
    while (link != &partition->waits.watches) {
        struct partition_wait *watch = LIST_ENTRY(link, struct partition_wait, link);

        if (watch->seen && !due) {
            break;
        }
        link = link->previous;
        if (all || partition_wait_is_due(partition, watch)) {
            list_remove(&watch->link);
            list_prepend(&ready, &watch->link);
            continue;
        }
        watch->seen = true;
        least = watch->bytes < least ? watch->bytes : least;
    }
    partition->waits.watched_least = least;
    while ((link = list_take_first(&ready)) != NULL) {
        struct partition_wait *watch = LIST_ENTRY(link, struct partition_wait, link);

        watch->done(watch, STATUS_OK);
    }
}

static void load_queue_end(struct load_queue *queue)
{
    env_step_cancel(&queue->step);
    queue->partition->waits.loads = NULL;
    memory_free(queue);
}

/* Calls the waiters in order. A client may have sent ten thousands of batches meanwhile. */
static void load_queue_tell(struct env_step *step)
{
    struct load_queue *queue = CONTAINER_OF(step, struct load_queue, step);
    const struct partition *partition = queue->partition;

    while (!list_empty(&queue->watches)) {
        struct partition_wait *watch = LIST_ENTRY(queue->watches.next, struct partition_wait, link);

        if (queue->partition->state == PARTITION_LOADING || queue->partition->held) {
            return; /* its log was another's, or leaves again: they wait on */
        }
        const uint32_t cost = append_cost(watch->bytes);

        list_remove(&watch->link);
        queue->calling = true;
        watch->done(watch, STATUS_OK);
        if (partition->waits.loads != queue) {
            return; /* the waiter has changed the partition, which has ended the queue */
        }
        queue->calling = false;
        if (!list_empty(&queue->watches) && env_step_spend(queue->partition->host->env, step, cost)) {
            return;
        }
    }
    load_queue_end(queue);
}

static void partition_wait_loaded(struct partition *partition, struct partition_wait *wait)
{
    ASSERT(partition_is_awaited(partition) || !partition->role.leader);
    if (partition->waits.loads == NULL) {
        partition->waits.loads = memory_alloc(sizeof(*partition->waits.loads));
        *partition->waits.loads = (struct load_queue){.partition = partition, .step.run = load_queue_tell};
        list_init(&partition->waits.loads->step.link);
        list_init(&partition->waits.loads->watches);
    }
    list_append(&partition->waits.loads->watches, &wait->link);
}

void partition_wait(struct partition *partition, struct partition_wait *wait)
{
    if (wait->event == WAIT_READABLE) {
        wait->seen = false;
        list_append(&partition->waits.watches, &wait->link);
        if (partition_wait_is_due(partition, wait)) {
            /* Records arrived between the caller's read and this call: the end of the loop iteration wakes it. */
            partition->waits.watch_due = true;
            partition->host->mark_dirty(partition, false);
        }
    } else if (wait->event == WAIT_CHANGES) {
        list_append(&partition->waits.readers, &wait->link);
    } else if (wait->event == WAIT_LOADED) {
        partition_wait_loaded(partition, wait);
    } else {
        list_append(&partition->waits.appends, &wait->link);
    }
}

void partition_wake_overdue(struct partition *partition)
{
    if (partition->waits.watch_due) {
        partition->waits.watch_due = false;
        partition_wake_watches(partition, partition->state != PARTITION_ONLINE);
    }
}

void partition_end_loads(struct partition *partition)
{
    if (partition->waits.loads != NULL && list_empty(&partition->waits.loads->watches) &&
        list_empty(&partition->waits.loads->step.link)) {
        load_queue_end(partition->waits.loads);
    }
}

void partition_tell_loaded(struct partition *partition)
{
    struct load_queue *queue = partition->waits.loads;

    if (queue != NULL && !queue->calling && list_empty(&queue->step.link)) {
        load_queue_tell(&queue->step);
    }
}

void partition_send_away(struct partition *partition)
{
    struct list *link;

    partition_wake_watches(partition, true);
    partition_tell_readers(partition);
    if (partition->waits.loads == NULL) {
        return;
    }
    while ((link = list_take_first(&partition->waits.loads->watches)) != NULL) {
        struct partition_wait *watch = LIST_ENTRY(link, struct partition_wait, link);

        watch->done(watch, STATUS_OK);
    }
    load_queue_end(partition->waits.loads);
}
