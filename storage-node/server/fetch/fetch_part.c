/* What the loop that owns partitions does of a fetch: it reads them, and watches them while there is not enough. Both
 * go on in later turns where there are many. */
#include "common/env/bulk_job.h"
#include "common/env/disk.h"
#include "common/wire/error.h"
#include "storage-node/server/fetch/fetch.h"
#include "wire/fetch.h"

/* What a look at a partition costs (env_spend) beside 1: one that has something may cost some reads, and its file may
 * have to be opened, for which another one is closed. */
#define FETCH_SLICE_COST 3
#define FETCH_OPEN_COST 20

bool fetch_error_hurries(const struct fetch_item *item)
{
    switch (item->result.error) {
    case ERROR_NONE:
        return false;
    case ERROR_UNKNOWN_TOPIC_OR_PARTITION:
    case ERROR_UNKNOWN_TOPIC_ID:
    case ERROR_KAFKA_STORAGE_ERROR:
        return item->session != NULL && !item->session->sent_error;
    default:
        return true;
    }
}

static void fetch_item_unwatch(struct fetch_item *item)
{
    if (item->watching) {
        list_remove(&item->watch.link);
        item->watching = false;
    }
}

/* Whether the answer has room for another slice. */
static bool fetch_part_has_room(const struct fetch_part *part)
{
    return part->slices == 0 || (part->slices < FETCH_SLICES_MAX && part->bytes < part->fetch->bytes_max);
}

static struct partition *fetch_item_partition(const struct fetch_item *item)
{
    return replica_set_find(&item->part->base.call.shard->replicas, item->position.topic_id, item->position.partition);
}

static struct partition_fetch fetch_item_arguments(struct fetch_item *item, const struct partition *partition)
{
    const struct fetch_part *part = item->part;
    const struct fetch_request *body = part->fetch->request->body;

    return (struct partition_fetch){.shard = part->base.call.shard,
                                    .partition = partition,
                                    .position = &item->position,
                                    .cold = &item->cold,
                                    .owner = part->fetch->owner,
                                    .isolation = part->fetch->committed ? READ_COMMITTED : READ_UNCOMMITTED,
                                    .preferred_replica = item->nearest,
                                    .bytes_max = (size_t)item->position.bytes_max,
                                    .allow_follower = item->follows,
                                    .every_batch = body->wants_purged_end,
                                    .offsets_only = item->listed ? part->overdue : !fetch_part_has_room(part)};
}

static void fetch_item_read(struct fetch_item *item)
{
    struct partition *partition = fetch_item_partition(item);
    const struct partition_fetch read = fetch_item_arguments(item, partition);
    const enum read_status status = partition_fetch(&read, &item->result);

    if (status != READ_COLD) {
        cold_reads_clear(&item->cold);
    }
    item->loading = status == READ_NOT_YET && partition->state == PARTITION_LOADING;
    item->downloading = status == READ_PENDING;
    item->nearest = item->result.preferred_replica;
    if (status == READ_OK) {
        item->readable = partition->bytes_readable;
        item->high_watermark = partition->high_watermark;
    }
    if (status == READ_OK && item->result.slice.size > item->counted) {
        partition_count_consumed(partition, item->result.slice.size - item->counted, env_now_ns(read.shard->env));
        item->counted = item->result.slice.size;
    }
}

static void fetch_part_list(struct fetch_part *part, struct fetch_item *item)
{
    if (item->listed) {
        return;
    }
    item->listed = true;
    item->next_sliced = NULL;
    if (part->sliced == NULL) {
        part->sliced = item;
    } else {
        part->last_sliced->next_sliced = item;
    }
    part->last_sliced = item;
    part->slices++;
}

/* Adds what was found of the item to what the part knows. */
static void fetch_part_sum(struct fetch_part *part, struct fetch_item *item)
{
    const int64_t room = item->position.bytes_max - (int64_t)item->result.slice.size;

    if (item->cold.ranges != NULL) {
        /* Its place is here, whatever is found in it later. */
        part->cold = true;
        part->drive = item->cold.file->drive;
        fetch_part_list(part, item);
        return;
    }
    part->loading |= item->loading;
    part->downloading |= item->downloading || item->result.syncing; /* either way, records are about to come */
    part->good |= item->loading || item->result.error == ERROR_NONE;
    part->urgent |=
        !item->loading && (fetch_error_hurries(item) || item->result.diverging_epoch >= 0 || item->nearest >= 0);
    part->room = room < part->room ? room : part->room;
    if (item->result.slice.size == 0) {
        return;
    }
    /* More is there than one slice may hold, or behind the segment's end: waiting would not make this one larger. */
    part->urgent |= item->result.has_more;
    part->bytes += (int64_t)item->result.slice.size;
    fetch_part_list(part, item);
}

/* Looks at one item; what that cost of the turn's share. */
static uint32_t fetch_part_look(struct fetch_part *part, struct fetch_item *item)
{
    const struct file_cache *files = part->base.call.shard->replicas.files;
    const uint64_t opened = file_cache_opened(files);

    fetch_item_read(item);
    fetch_part_sum(part, item);
    return 1 + (item->result.slice.size > 0 ? FETCH_SLICE_COST : 0) +
           FETCH_OPEN_COST * (uint32_t)(file_cache_opened(files) - opened);
}

/* Runs on a worker. The loop leaves the part alone until the prefetch is done. */
static void fetch_part_prefetch(struct env_job *job)
{
    const struct fetch_part *part = CONTAINER_OF(job, struct fetch_part, prefetch);

    for (struct fetch_item *item = part->sliced; item != NULL; item = item->next_sliced) {
        if (item->cold.ranges != NULL) {
            cold_reads_load(&item->cold);
        }
    }
}

static void fetch_part_prefetched(struct env_job *job);

/* All items were looked at. */
static void fetch_part_end_read(struct fetch_part *part)
{
    if (!part->cold) {
        scatter_part_release(&part->base);
        return;
    }
    part->prefetch = (struct env_job){.work = fetch_part_prefetch, .done = fetch_part_prefetched};
    for (const struct fetch_item *item = part->sliced; item != NULL; item = item->next_sliced) {
        if (item->cold.ranges != NULL && cold_reads_await_task(&item->cold)) {
            bulk_job_read(part->base.call.shard->env, part->drive, &part->prefetch);
            return;
        }
    }
    env_submit_to(part->base.call.shard->env, ENV_LANE_READ, part->drive, &part->prefetch); /* a few pages */
}

/* Repeats the look-ups that could not go on. */
static void fetch_part_repeat(struct env_step *step)
{
    struct fetch_part *part = CONTAINER_OF(step, struct fetch_part, base.step);

    while (part->unread != NULL) {
        uint32_t cost = 1;

        if (part->unread->cold.ranges != NULL) {
            cost = fetch_part_look(part, part->unread);
        }
        part->unread = part->unread->next_sliced;
        if (part->unread != NULL && env_step_spend(part->base.call.shard->env, step, cost)) {
            return;
        }
    }
    fetch_part_end_read(part);
}

/* A part without records goes on beyond max_wait_ms: otherwise a client that hardly waits would never get cold ones. */
static void fetch_part_prefetched(struct env_job *job)
{
    struct fetch_part *part = CONTAINER_OF(job, struct fetch_part, prefetch);
    const uint64_t now_ns = env_now_ns(part->base.call.shard->env);

    for (struct fetch_item *item = part->sliced; item != NULL; item = item->next_sliced) {
        if (item->cold.ranges != NULL) {
            cold_reads_loaded(&item->cold);
        }
    }
    part->overdue = part->bytes > 0 && now_ns >= part->fetch->deadline_ns &&
                    now_ns >= part->fetch->request->received_ns + SHARD_LOAD_PATIENCE_NS;
    part->cold = false;
    part->unread = part->sliced;
    part->base.step.run = fetch_part_repeat;
    fetch_part_repeat(&part->base.step);
}

/* Does what there is for all of the part's items, from now on: the large ones of many clients may begin in one turn. */
static void fetch_part_go(struct fetch_part *part, void (*run)(struct env_step *step))
{
    part->unread = part->base.first;
    part->base.step.run = run;
    if (part->fetch->item_count > ENV_TURN_PART) {
        env_step_later(part->base.call.shard->env, &part->base.step);
    } else {
        run(&part->base.step);
    }
}

static void fetch_part_read_on(struct env_step *step)
{
    struct fetch_part *part = CONTAINER_OF(step, struct fetch_part, base.step);

    while (part->unread != NULL) {
        struct fetch_item *item = part->unread;

        fetch_item_unwatch(item);
        item->listed = false;
        const uint32_t cost = fetch_part_look(part, item);

        part->unread = item->link.next;
        if (part->unread != NULL && env_step_spend(part->base.call.shard->env, step, cost)) {
            return;
        }
    }
    fetch_part_end_read(part);
}

void fetch_part_read(struct scatter_part *base)
{
    struct fetch_part *part = CONTAINER_OF(base, struct fetch_part, base);

    /* It may not have watched all of them yet. */
    env_step_cancel(&part->base.step);
    /* A READ of several turns must not be woken by what it has yet to see. */
    part->woken = true;
    part->sliced = NULL;
    part->bytes = 0;
    part->room = INT64_MAX;
    part->slices = 0;
    part->urgent = false;
    part->good = false;
    part->loading = false;
    part->downloading = false;
    part->cold = false;
    part->overdue = false;
    fetch_part_go(part, fetch_part_read_on);
}

static void fetch_item_wake_part(struct fetch_item *item)
{
    struct fetch_part *part = item->part;

    item->watching = false;
    if (part->woken) {
        return;
    }
    part->woken = true;
    part->wake.deliver = fetch_part_woke;
    if (part->base.call.shard == part->fetch->home) {
        part->fetch->home_wake = true;
    }
    /* As a message also at home: the turn that moved the high watermark finishes its appends first. */
    env_post(part->fetch->home->env, &part->wake);
}

static void fetch_item_wake(struct partition_wait *watch, enum status status)
{
    (void)status;
    fetch_item_wake_part(CONTAINER_OF(watch, struct fetch_item, watch));
}

/* A partition that the fetch names twice is watched once: what comes wakes all of the part. */
static bool fetch_item_is_watched(const struct fetch_item *item, const struct partition *partition)
{
    const struct list *watches = partition_waiters(partition, WAIT_READABLE);
    const struct partition_wait *last =
        list_empty(watches) ? NULL : LIST_ENTRY(watches->previous, struct partition_wait, link);

    return last != NULL && last->done == fetch_item_wake &&
           CONTAINER_OF(last, struct fetch_item, watch)->part == item->part;
}

/* Repeats the read, to join its download. False if that has ended since. */
static bool fetch_item_watch_download(struct fetch_item *item, struct partition_fetch read)
{
    struct cold_reads cold = {0};
    struct read_result result;

    item->watch = (struct partition_wait){.done = fetch_item_wake};
    list_init(&item->watch.link);
    read.cold = &cold;
    read.download = &item->watch;
    read.offsets_only = false;
    item->watching = partition_fetch(&read, &result) == READ_PENDING;
    cold_reads_clear(&cold);
    read_result_release(&result);
    return item->watching;
}

/* False if the item's state changed since it was read. */
static bool fetch_item_watch(struct fetch_item *item)
{
    struct partition *partition = fetch_item_partition(item);
    const struct partition_fetch read = fetch_item_arguments(item, partition);
    int16_t error;
    const enum read_status status = partition_fetch_check_leader(&read, &error);

    if (item->loading) {
        if (status != READ_NOT_YET || partition->state != PARTITION_LOADING) {
            return false;
        }
        item->watch = (struct partition_wait){.event = WAIT_LOADED, .done = fetch_item_wake};
        item->watching = true;
        partition_wait(partition, &item->watch);
        return true;
    }
    if (error != ERROR_NONE || item->result.error != ERROR_NONE) {
        /* An error that lasts. If the records could not be read, the next attempt is the fetch's last. */
        return error == item->result.error || (error == ERROR_NONE && item->result.error == ERROR_KAFKA_STORAGE_ERROR);
    }
    if (item->downloading) {
        return fetch_item_watch_download(item, read);
    }
    if (fetch_item_is_watched(item, partition)) {
        return true;
    }
    item->watch.event = WAIT_READABLE;
    item->watch.done = fetch_item_wake;
    /* A marker may make readable what was appended long ago, and the end of a sync may end the fetch's extra time. */
    item->watch.bytes = item->part->fetch->committed || item->result.syncing
                            ? 0
                            : item->readable + (uint64_t)item->part->fetch->bytes_each;
    /* From what this reader has seen, not from its offset: a slice that was too small was seen too. */
    item->watch.offset = item->high_watermark;
    item->watching = true;
    partition_wait(partition, &item->watch);
    return true;
}

static void fetch_part_watch_on(struct env_step *step)
{
    struct fetch_part *part = CONTAINER_OF(step, struct fetch_part, base.step);

    while (part->unread != NULL && !part->woken) {
        if (!fetch_item_watch(part->unread)) {
            fetch_item_wake_part(part->unread);
        }
        part->unread = part->unread->link.next;
        if (part->unread != NULL && !part->woken && env_step_spend(part->base.call.shard->env, step, 1)) {
            return;
        }
    }
}

void fetch_part_watch(struct env_message *message)
{
    struct fetch_part *part = CONTAINER_OF(message, struct fetch_part, watch);

    part->woken = false;
    fetch_part_go(part, fetch_part_watch_on);
}
