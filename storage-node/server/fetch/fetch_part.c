/* What the loop that owns partitions does of a fetch: it reads them, and watches them while there is not enough. Both
 * go on in later turns where there are many. */
#include "common/env/disk.h"
#include "common/wire/error.h"
#include "storage-node/replica/followers.h"
#include "storage-node/server/fetch/fetch.h"

/* What a look at a partition costs (env_spend) beside 1: one that has something may cost some reads, and its file may
 * have to be opened, for which another one is closed. */
#define FETCH_SLICE_COST 3
#define FETCH_OPEN_COST 20

bool fetch_error_hurries(const struct fetch_item *item)
{
    switch (item->error) {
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
        list_remove(item->loading ? &item->load.link : &item->watch.link);
        item->watching = false;
    }
}

/* KIP-320: the log the reader knows differs from ours where its last epoch ended. */
static bool fetch_item_diverges(struct fetch_item *item, const struct partition *partition)
{
    if (item->last_fetched_epoch < 0) {
        return false;
    }
    partition_log_epoch_end(partition->log, item->last_fetched_epoch, &item->diverging_epoch, &item->diverging_end);
    if (item->diverging_epoch < 0 ||
        (item->diverging_epoch == item->last_fetched_epoch && item->diverging_end >= item->fetch_offset)) {
        item->diverging_epoch = -1;
        item->diverging_end = -1;
        return false;
    }
    return true;
}

/* Whether the answer has room for another slice. */
static bool fetch_part_has_room(const struct fetch_part *part)
{
    return part->slices == 0 || (part->slices < FETCH_SLICES_MAX && part->bytes < part->fetch->bytes_max);
}

/* Looks for the item's slice without waiting for the disk. */
static void fetch_item_find(struct fetch_item *item, struct partition *partition)
{
    struct log_slice cold;
    enum status status;

    partition_log_avoid_disk(partition->log, item->part->warmings < FETCH_WARMINGS_MAX ? &cold : NULL);
    status = partition_log_read_records(partition->log, item->fetch_offset, item->read_end, (size_t)item->bytes_max,
                                        &item->slice);
    partition_log_avoid_disk(partition->log, NULL);
    if (status == STATUS_COLD) {
        item->cold = true;
        item->slice = cold;
    } else if (status == STATUS_OUT_OF_RANGE) {
        /* Where the log begins and ends is asked by ListOffsets. */
        item->error = ERROR_OFFSET_OUT_OF_RANGE;
        item->shown_watermark = -1;
        item->log_start_offset = -1;
    } else if (status != STATUS_OK) {
        item->error = shard_error_of(status);
    } else if (item->part->fetch->committed && item->slice.size > 0) {
        fetch_find_aborted(item, partition);
    }
}

/* The item's partition, if it can be read here. */
static int16_t fetch_item_partition(const struct fetch_item *item, struct partition **partition)
{
    const struct shard *shard = item->part->shard;
    const int16_t error = shard_partition(shard, item->real_topic_id, item->partition, partition);

    return error == ERROR_NOT_LEADER_OR_FOLLOWER && item->follows && *partition != NULL &&
                   (*partition)->state == PARTITION_ONLINE && !shard->replicas.stopping
               ? ERROR_NONE
               : error;
}

/* Whether the consumer can read its offset from the replica in its rack. Each replica applies retention by itself. If
 * that one answered OFFSET_OUT_OF_RANGE, the consumer would come back and be sent there again, for ever. */
static bool fetch_item_is_near(const struct fetch_item *item, const struct partition *partition)
{
    return item->fetch_offset >= partition_log_start_offset(partition->log) &&
           item->fetch_offset <= partition_log_end_offset(partition->log) &&
           (partition->followers == NULL ||
            !followers_starts_after(partition->followers, item->nearest, item->fetch_offset));
}

static void fetch_item_read(struct fetch_item *item)
{
    struct partition *partition;

    item->cold = false;
    item->high_watermark = -1;
    item->shown_watermark = -1;
    item->log_start_offset = -1;
    item->error = fetch_item_partition(item, &partition);
    item->loading = item->error != ERROR_NONE &&
                    shard_partition_loading(item->part->shard, item->real_topic_id, item->partition) != NULL;
    if (item->error == ERROR_NONE) {
        item->error = shard_check_epoch(partition, item->current_leader_epoch);
    }
    if (item->nearest >= 0 && (item->error != ERROR_NONE || !fetch_item_is_near(item, partition))) {
        item->nearest = -1;
    }
    if (item->error != ERROR_NONE || item->nearest >= 0) {
        return;
    }
    item->readable = partition->bytes_readable;
    item->high_watermark = partition->high_watermark;
    item->shown_watermark = partition_end_is_known(partition) ? partition->high_watermark : -1;
    item->stable_end = partition_stable_end(partition);
    item->read_end = item->part->fetch->committed ? item->stable_end : item->high_watermark;
    item->log_start_offset = partition_log_start_offset(partition->log);
    if (fetch_item_diverges(item, partition)) {
        return;
    }
    if (item->fetch_offset > item->read_end &&
        (item->follows || item->fetch_offset <= partition_log_end_offset(partition->log))) {
        /* Between the high watermark and the leader's end: nothing yet, but not out of range. */
        return;
    }
    if (item->listed || fetch_part_has_room(item->part)) {
        fetch_item_find(item, partition);
    }
}

static void fetch_part_report(struct fetch_part *part, void (*deliver)(struct env_message *message))
{
    if (part->shard == part->fetch->home) {
        deliver(&part->message);
        return;
    }
    part->message.deliver = deliver;
    env_post(part->fetch->home->env, &part->message);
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
    const int64_t room = item->bytes_max - (int64_t)item->slice.size;

    if (item->cold) {
        /* Its place is here, whatever is found in it later. */
        part->cold = true;
        part->drive = item->slice.file->drive;
        fetch_part_list(part, item);
        return;
    }
    part->loading |= item->loading;
    part->good |= item->loading || item->error == ERROR_NONE;
    part->urgent |= !item->loading && (fetch_error_hurries(item) || item->diverging_epoch >= 0 || item->nearest >= 0);
    part->room = room < part->room ? room : part->room;
    if (item->slice.size == 0) {
        return;
    }
    /* More is there than one slice may hold, or behind the segment's end: waiting would not make this one larger. */
    part->urgent |= item->slice.next_offset < item->read_end;
    part->bytes += (int64_t)item->slice.size;
    fetch_part_list(part, item);
}

/* Looks at one item; what that cost of the turn's share. */
static uint32_t fetch_part_look(struct fetch_part *part, struct fetch_item *item)
{
    const struct file_cache *files = part->shard->replicas.files;
    const uint64_t opened = file_cache_opened(files);

    fetch_item_read(item);
    fetch_part_sum(part, item);
    return 1 + (item->slice.size > 0 ? FETCH_SLICE_COST : 0) +
           FETCH_OPEN_COST * (uint32_t)(file_cache_opened(files) - opened);
}

static void fetch_part_warm(struct env_job *job)
{
    const struct fetch_part *part = CONTAINER_OF(job, struct fetch_part, warming);

    for (const struct fetch_item *item = part->sliced; item != NULL; item = item->next_sliced) {
        if (item->cold) {
            file_warm(item->slice.file, item->slice.position, item->slice.size);
        }
    }
}

static void fetch_part_warmed(struct env_job *job);

/* All items were looked at. */
static void fetch_part_end_read(struct fetch_part *part)
{
    if (!part->cold) {
        fetch_part_report(part, fetch_part_was_read);
        return;
    }
    part->warming.work = fetch_part_warm;
    part->warming.done = fetch_part_warmed;
    env_submit_to(part->shard->env, ENV_LANE_READ, part->drive, &part->warming);
}

/* Repeats the look-ups that could not go on. */
static void fetch_part_repeat(struct env_step *step)
{
    struct fetch_part *part = CONTAINER_OF(step, struct fetch_part, step);

    while (part->unread != NULL) {
        uint32_t cost = 1;

        if (part->unread->cold) {
            fetch_drop_slice(part->unread);
            cost = fetch_part_look(part, part->unread);
        }
        part->unread = part->unread->next_sliced;
        if (part->unread != NULL && env_step_spend(part->shard->env, step, cost)) {
            return;
        }
    }
    fetch_part_end_read(part);
}

static void fetch_part_warmed(struct env_job *job)
{
    struct fetch_part *part = CONTAINER_OF(job, struct fetch_part, warming);

    part->warmings++;
    part->cold = false;
    part->unread = part->sliced;
    part->step.run = fetch_part_repeat;
    fetch_part_repeat(&part->step);
}

/* Does what there is for all of the part's items, from now on: the large ones of many clients may begin in one turn. */
static void fetch_part_go(struct fetch_part *part, void (*run)(struct env_step *step))
{
    part->unread = part->items;
    part->step.run = run;
    if (part->fetch->item_count > ENV_TURN_PART) {
        env_step_later(part->shard->env, &part->step);
    } else {
        run(&part->step);
    }
}

static void fetch_part_read_on(struct env_step *step)
{
    struct fetch_part *part = CONTAINER_OF(step, struct fetch_part, step);

    while (part->unread != NULL) {
        struct fetch_item *item = part->unread;

        fetch_item_unwatch(item);
        item->listed = false;
        const uint32_t cost = fetch_part_look(part, item);

        part->unread = item->next;
        if (part->unread != NULL && env_step_spend(part->shard->env, step, cost)) {
            return;
        }
    }
    fetch_part_end_read(part);
}

void fetch_part_read(struct env_message *message)
{
    struct fetch_part *part = CONTAINER_OF(message, struct fetch_part, message);

    /* It may not have watched all of them yet. */
    env_step_cancel(&part->step);
    /* A READ of several turns must not be woken by what it has yet to see. */
    part->woken = true;
    part->sliced = NULL;
    part->bytes = 0;
    part->room = INT64_MAX;
    part->slices = 0;
    part->urgent = false;
    part->good = false;
    part->loading = false;
    part->cold = false;
    part->warmings = 0;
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
    if (part->shard == part->fetch->home) {
        part->fetch->home_wake = true;
    }
    /* As a message also at home: the turn that moved the high watermark finishes its appends first. */
    env_post(part->fetch->home->env, &part->wake);
}

static void fetch_item_wake(struct fetch_watch *watch)
{
    fetch_item_wake_part(CONTAINER_OF(watch, struct fetch_item, watch));
}

static void fetch_item_loaded(struct load_watch *load)
{
    fetch_item_wake_part(CONTAINER_OF(load, struct fetch_item, load));
}

/* A partition that the fetch names twice is watched once: what comes wakes all of the part. */
static bool fetch_item_is_watched(const struct fetch_item *item, const struct partition *partition)
{
    const struct fetch_watch *last;

    if (list_empty(&partition->watches)) {
        return false;
    }
    last = LIST_ENTRY(partition->watches.previous, struct fetch_watch, link);
    return last->wake == fetch_item_wake && CONTAINER_OF(last, struct fetch_item, watch)->part == item->part;
}

/* False if the item's state changed since it was read. */
static bool fetch_item_watch(struct fetch_item *item)
{
    struct shard *shard = item->part->shard;
    struct partition *partition;
    int16_t error;

    if (item->loading) {
        partition = shard_partition_loading(shard, item->real_topic_id, item->partition);
        if (partition == NULL) {
            return false;
        }
        list_init(&item->load.link);
        item->load.loaded = fetch_item_loaded;
        item->watching = true;
        partition_watch_load(partition, &item->load);
        return true;
    }
    error = fetch_item_partition(item, &partition);
    if (error == ERROR_NONE) {
        error = shard_check_epoch(partition, item->current_leader_epoch);
    }
    if (error != ERROR_NONE || item->error != ERROR_NONE) {
        return error == item->error; /* one that lasts */
    }
    if (fetch_item_is_watched(item, partition)) {
        return true;
    }
    list_init(&item->watch.link);
    item->watch.wake = fetch_item_wake;
    /* A marker may make readable what was appended long ago. */
    item->watch.appended =
        item->part->fetch->committed ? 0 : item->readable + (uint64_t)item->part->fetch->bytes_each;
    /* From what this reader has seen, not from its offset: a slice that was too small was seen too. */
    item->watch.offset = item->high_watermark;
    item->watching = true;
    partition_watch(partition, &item->watch);
    return true;
}

static void fetch_part_watch_on(struct env_step *step)
{
    struct fetch_part *part = CONTAINER_OF(step, struct fetch_part, step);

    while (part->unread != NULL && !part->woken) {
        if (!fetch_item_watch(part->unread)) {
            fetch_item_wake_part(part->unread);
        }
        part->unread = part->unread->next;
        if (part->unread != NULL && !part->woken && env_step_spend(part->shard->env, step, 1)) {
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
