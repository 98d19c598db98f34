/* News of a loop's partitions for a reader. */
#include "storage-node/server/fetch/fetch_subscription.h"

#include "common/base/assert.h"
#include "common/base/memory.h"
#include "common/batch/record_batch.h"
#include "common/env/disk.h"
#include "common/wire/error.h"
#include "storage-node/server/shard/service.h"

/* A high watermark that moved alone is told after this time, unless something else is told before. */
#define FEED_LATE_NS (100 * NS_PER_MS)
/* ... or after this, where consumers may wait for it at the follower. */
#define FEED_LATE_SHOWN_NS (2 * NS_PER_MS)

/* While a loop is busy every turn has records for a follower, and each answer costs both sides about as much as many of
 * them. So as long as more come in the next turn the answer waits for them, up to this. */
#define FEED_GATHER_NS (300 * NS_PER_MS / 1000)

/* A partition that the reader follows. */
struct followed {
    struct partition_reader reader; /* linked while `partition` is set */
    struct list link;               /* in one of the feed's lists, or in none */
    struct partition_feed *feed;
    struct partition *partition; /* NULL: it is not here */
    struct feed_wish wish;
    struct warming *warming;  /* what is read for it from the disk */
    int64_t told_watermark;
    int64_t told_replicated;
    int64_t told_start; /* of our log */
    int64_t lent;       /* where the slice begins that a follower was sent last; -1: it has all */
    int32_t lent_epoch; /* in which we led then */
    bool named; /* the reader waits for an answer */
    bool heard; /* what a follower has kept is known to the partition */
    bool stuck; /* a follower that was sent records has named the same offset again */
    bool hot;   /* it was at the end of the log: what it gets is in memory */
};

/* Brings into memory what a follower that is far behind needs. */
struct warming {
    struct env_job job;
    struct partition_feed *feed;
    struct followed *followed; /* NULL: it does not follow any more */
    struct log_slice slice;
};

struct partition_feed {
    struct partition_feed_options options;
    struct map partitions; /* of struct followed */
    struct list orders;    /* of struct feed_order, that are not taken in yet */
    struct list news;      /* of struct followed: to be looked at */
    struct list late;      /* ... of which only the high watermark has moved */
    struct list throttled; /* ... that wait until what the node has sent is paid for */
    struct env_step order_step;
    struct env_message gather; /* to the next turn */
    bool gathering;            /* it is on its way */
    struct env_hook report_hook;
    uint64_t gather_ns;  /* since when news are gathered; 0: they are not */
    uint32_t came;       /* counts news, ... */
    uint32_t gathered;   /* ... as of the last turn */
    struct env_timer late_timer;
    struct env_timer throttle_timer;
    struct env_message end;
    uint32_t warmings;
    int64_t bytes_max;
    bool asked; /* for a report */
    bool late_due;
    bool ending;
};

struct followed_key {
    struct uuid topic_id;
    int32_t partition;
};

static uint64_t followed_hash(struct uuid topic_id, int32_t partition)
{
    return hash_u64(hash_bytes(topic_id.data, sizeof(topic_id.data)) + (uint64_t)(uint32_t)partition);
}

static bool followed_is(const void *value, const void *key)
{
    const struct followed *followed = value;
    const struct followed_key *wanted = key;

    return followed->wish.partition == wanted->partition && uuid_equal(followed->wish.topic_id, wanted->topic_id);
}

static bool feed_is_follower(const struct partition_feed *feed)
{
    return feed->options.follower_id >= 0;
}

static struct env *feed_env(const struct partition_feed *feed)
{
    return feed->options.shard->env;
}

static void feed_move(struct followed *followed, struct list *list)
{
    list_remove(&followed->link);
    list_append(list, &followed->link);
}

static void feed_has_news(struct followed *followed)
{
    if (followed->named && followed->warming == NULL) {
        feed_move(followed, &followed->feed->news);
        followed->feed->came++;
        env_at_turn_end(feed_env(followed->feed), &followed->feed->report_hook);
    }
}

/* --- partitions come and go --- */

static void followed_leave(struct followed *followed)
{
    list_remove(&followed->reader.link);
    followed->partition = NULL;
    followed->heard = false;
}

static void followed_news(struct partition_reader *reader)
{
    struct followed *followed = CONTAINER_OF(reader, struct followed, reader);

    if (followed->partition->state == PARTITION_CLOSING) {
        followed_leave(followed);
    }
    feed_has_news(followed);
}

static void followed_find_partition(struct followed *followed)
{
    if (followed->partition == NULL) {
        followed->partition = replica_set_find(&followed->feed->options.shard->replicas, followed->wish.topic_id,
                                               followed->wish.partition);
        if (followed->partition != NULL) {
            list_append(&followed->partition->readers, &followed->reader.link);
        }
    }
}

static struct followed *feed_find(const struct partition_feed *feed, const struct feed_wish *wish)
{
    const struct followed_key key = {wish->topic_id, wish->partition};

    return map_find(&feed->partitions, followed_hash(wish->topic_id, wish->partition), followed_is, &key);
}

/* --- what the reader says --- */

/* KIP-320: our log differs from the reader's in front of where that ends. */
static bool followed_diverges(const struct followed *followed, int32_t *epoch, int64_t *end)
{
    const struct feed_wish *wish = &followed->wish;

    *epoch = -1;
    *end = -1;
    if (wish->last_fetched_epoch < 0) {
        return false;
    }
    partition_log_epoch_end(followed->partition->log, wish->last_fetched_epoch, epoch, end);
    if (*epoch < 0 || (*epoch == wish->last_fetched_epoch && *end >= wish->offset)) {
        *epoch = -1;
        *end = -1;
        return false;
    }
    return true;
}

enum followed_state {
    FOLLOWED_WAITS, /* until our metadata or the partition's log is there */
    FOLLOWED_FAILS, /* with the item's error, or a diverging epoch */
    FOLLOWED_AGREES /* the reader's log is the beginning of ours */
};

/* First whether we lead it in the epoch that the reader believes in, then whether the logs agree, then the offset. */
static enum followed_state followed_judge(struct followed *followed, struct feed_item *item)
{
    const struct replica_set *replicas = &followed->feed->options.shard->replicas;
    const struct feed_wish *wish = &followed->wish;
    const struct partition *partition = followed->partition;

    item->error = ERROR_NOT_LEADER_OR_FOLLOWER;
    if (partition == NULL || replicas->stopping) {
        return FOLLOWED_FAILS;
    }
    if (partition->state == PARTITION_OFFLINE) {
        item->error = ERROR_KAFKA_STORAGE_ERROR;
        return FOLLOWED_FAILS;
    }
    if (partition->state != PARTITION_ONLINE ||
        (wish->leader_epoch > partition->role.leader_epoch && feed_is_follower(followed->feed))) {
        return FOLLOWED_WAITS;
    }
    item->error = shard_check_epoch(partition, wish->leader_epoch);
    if (item->error == ERROR_NONE && !partition->role.leader) {
        item->error = ERROR_NOT_LEADER_OR_FOLLOWER;
    }
    if (item->error != ERROR_NONE) {
        return FOLLOWED_FAILS;
    }
    if (followed_diverges(followed, &item->diverging_epoch, &item->diverging_end)) {
        return FOLLOWED_FAILS;
    }
    if (wish->offset < partition_log_start_offset(partition->log) ||
        wish->offset > partition_log_end_offset(partition->log)) {
        item->error = ERROR_OFFSET_OUT_OF_RANGE;
        item->log_start_offset = partition_log_start_offset(partition->log); /* where the follower begins anew */
        return FOLLOWED_FAILS;
    }
    return FOLLOWED_AGREES;
}

/* The follower's session whose position for the partition arrived last, or NULL. */
static struct followed *followed_latest(const struct partition *partition, int32_t follower_id)
{
    for (struct list *link = partition->readers.previous; link != &partition->readers; link = link->previous) {
        struct partition_reader *reader = LIST_ENTRY(link, struct partition_reader, link);

        if (reader->news == followed_news) {
            struct followed *followed = CONTAINER_OF(reader, struct followed, reader);

            if (followed->feed->options.follower_id == follower_id) {
                return followed;
            }
        }
    }
    return NULL;
}

/* Tells the partition how far the follower has come. False: it is no replica, as far as we know yet.
 *
 * A position can wait a long time for this node's metadata, and the follower may have sent a newer one in another
 * session by then. The older one must not replace it: after a power cut of the follower nothing closes the older
 * connection, and the follower does not repeat its position for an idle partition. */
static bool followed_hear(struct followed *followed)
{
    const struct partition_feed *feed = followed->feed;

    if (!followed->heard) {
        const struct follower_state state = {.id = feed->options.follower_id,
                                             .broker_epoch = feed->options.broker_epoch,
                                             .durable_end = followed->wish.offset,
                                             .log_start = followed->wish.log_start,
                                             .source = feed};

        followed->hot = followed->wish.offset + 1 >= partition_log_end_offset(followed->partition->log);
        if (feed_is_follower(feed) && followed_latest(followed->partition, state.id) != followed) {
            return true;
        }
        followed->heard = !feed_is_follower(feed) || partition_heard(followed->partition, &state);
    }
    return followed->heard;
}

/* A follower may have two connections for a while: requests of the older one can arrive last, from a time when it had
 * less. Once that is gone the other one's words count again. */
static void followed_make_way(struct followed *followed)
{
    struct partition *partition = followed->partition;
    const int32_t follower_id = followed->feed->options.follower_id;
    struct followed *other = followed_latest(partition, follower_id);
    struct feed_item item;

    partition_follower_gone(partition, follower_id, followed->feed);
    if (other != NULL) {
        other->heard = false;
        if (followed_judge(other, &item) == FOLLOWED_AGREES) {
            (void)followed_hear(other);
        }
        feed_has_news(other);
    }
}

static void followed_free(struct followed *followed)
{
    if (followed->warming != NULL) {
        followed->warming->followed = NULL;
    }
    list_remove(&followed->reader.link);
    if (followed->partition != NULL && feed_is_follower(followed->feed)) {
        followed_make_way(followed);
    }
    list_remove(&followed->link);
    memory_free(followed);
}

static void feed_forget(struct partition_feed *feed, struct followed *followed)
{
    const bool removed = map_remove(&feed->partitions,
                                    followed_hash(followed->wish.topic_id, followed->wish.partition), followed);

    ASSERT(removed);
    followed_free(followed);
}

/* A follower that has come further has received what it was sent. */
static void followed_take_back(struct followed *followed, const struct feed_wish *wish)
{
    const struct partition *partition = followed->partition;

    if (followed->lent >= 0 && wish->offset > followed->wish.offset && partition != NULL &&
        partition->state == PARTITION_ONLINE && partition->role.leader &&
        partition->role.leader_epoch == followed->lent_epoch) {
        partition_log_take_back(partition->log, followed->lent);
    }
    followed->lent = -1;
}

static void feed_take_wish(struct partition_feed *feed, const struct feed_wish *wish)
{
    struct followed *followed = feed_find(feed, wish);
    struct feed_item item;

    if (wish->forget) {
        if (followed != NULL) {
            feed_forget(feed, followed);
        }
        return;
    }
    if (followed == NULL) {
        followed = memory_alloc_zero(1, sizeof(*followed));
        followed->feed = feed;
        followed->told_watermark = -1;
        followed->lent = -1;
        followed->reader.news = followed_news;
        list_init(&followed->reader.link);
        list_init(&followed->link);
        map_insert(&feed->partitions, followed_hash(wish->topic_id, wish->partition), followed);
    }
    followed->stuck = followed->lent >= 0 && wish->offset == followed->wish.offset;
    followed_take_back(followed, wish);
    if (wish->offset <= followed->wish.offset) {
        /* The follower may have dropped the last response, for example while a worker had its log. */
        followed->told_watermark = -1;
    }
    followed->wish = *wish;
    followed->named = true;
    followed->heard = false;
    followed_find_partition(followed);
    if (followed->partition != NULL && feed_is_follower(feed)) {
        list_remove(&followed->reader.link); /* followed_latest relies on the order of arrival */
        list_append(&followed->partition->readers, &followed->reader.link);
    }
    if (followed_judge(followed, &item) == FOLLOWED_AGREES) {
        (void)followed_hear(followed); /* now: producers wait for it, whenever the next report is due */
    }
    feed_has_news(followed);
}

static void feed_take_orders(struct env_step *step)
{
    struct partition_feed *feed = CONTAINER_OF(step, struct partition_feed, order_step);

    while (!list_empty(&feed->orders)) {
        struct feed_order *order = LIST_ENTRY(feed->orders.next, struct feed_order, link);

        while (order->done < order->count) {
            feed_take_wish(feed, &order->wishes[order->done++]);
            if (order->done < order->count && env_step_spend(feed_env(feed), step, 1)) {
                return;
            }
        }
        if (order->report) {
            feed->asked = true;
            feed->bytes_max = order->bytes_max;
            env_at_turn_end(feed_env(feed), &feed->report_hook);
        }
        list_remove(&order->link);
        memory_free(order);
    }
}

static void feed_order_arrived(struct env_message *message)
{
    struct feed_order *order = CONTAINER_OF(message, struct feed_order, message);
    struct partition_feed *feed = order->feed;

    list_append(&feed->orders, &order->link);
    if (list_empty(&feed->order_step.link)) {
        feed_take_orders(&feed->order_step);
    }
}

/* --- what the reader is told --- */

static void warming_work(struct env_job *job)
{
    const struct warming *warming = CONTAINER_OF(job, struct warming, job);

    file_warm(warming->slice.file, warming->slice.position, warming->slice.size);
}

static void feed_check_ended(struct partition_feed *feed);

static void warming_done(struct env_job *job)
{
    struct warming *warming = CONTAINER_OF(job, struct warming, job);
    struct partition_feed *feed = warming->feed;

    if (warming->followed != NULL) {
        warming->followed->warming = NULL;
        warming->followed->hot = true; /* if it is gone again, memory is very short: then the loop waits */
        feed_has_news(warming->followed);
    }
    file_unref(warming->slice.file);
    memory_free(warming);
    feed->warmings--;
    feed_check_ended(feed);
}

/* Others go on meanwhile. */
static void followed_warm(struct followed *followed, const struct log_slice *cold)
{
    struct warming *warming = memory_alloc_zero(1, sizeof(*warming));

    warming->feed = followed->feed;
    warming->followed = followed;
    warming->slice = *cold;
    warming->job.work = warming_work;
    warming->job.done = warming_done;
    followed->warming = warming;
    followed->feed->warmings++;
    env_submit_to(feed_env(followed->feed), ENV_LANE_READ, cold->file->drive, &warming->job);
}

/* KIP-73: of partitions that are being moved the node sends so much a second; not to those who are in sync. */
static bool followed_is_throttled(const struct followed *followed)
{
    const struct partition_feed *feed = followed->feed;
    const struct shard *shard = feed->options.shard;
    const struct partition_role *role = &followed->partition->role;

    if (!feed_is_follower(feed) || !throttle_is_set(&shard->service->send_throttle)) {
        return false;
    }
    for (int16_t i = 0; i < role->isr_count; i++) {
        if (role->isr[i] == feed->options.follower_id) {
            return false;
        }
    }
    return throttle_names(image_config(shard->image, CONFIG_TOPIC, string_of(followed->partition->topic->name),
                                       STRING("leader.replication.throttled.replicas")),
                          followed->partition->index, shard->node_id);
}

/* True: not now, its turn comes by itself. */
static bool followed_wait_for_throttle(struct followed *followed)
{
    struct partition_feed *feed = followed->feed;
    const uint64_t wait_ns =
        throttle_wait(&feed->options.shard->service->send_throttle, env_now_ns(feed_env(feed)));

    if (wait_ns == 0) {
        return false;
    }
    feed_move(followed, &feed->throttled);
    if (!env_timer_active(&feed->throttle_timer)) {
        env_timer_start(feed_env(feed), &feed->throttle_timer, wait_ns);
    }
    return true;
}

static void feed_is_paid_for(void *context)
{
    struct partition_feed *feed = context;

    list_move_all(&feed->news, &feed->throttled);
    env_at_turn_end(feed_env(feed), &feed->report_hook);
}

static int64_t followed_end(const struct followed *followed)
{
    return feed_is_follower(followed->feed) ? partition_log_written_end(followed->partition->log)
                                            : followed->partition->high_watermark;
}

/* What the reader may have. Consumers do not tell when they have it. */
static enum status followed_slice(struct followed *followed, size_t size_max, struct log_slice *slice)
{
    struct partition_log *log = followed->partition->log;
    enum status status;

    if (!feed_is_follower(followed->feed)) {
        return partition_log_read_records(log, followed->wish.offset, followed_end(followed), size_max, slice);
    }
    status = partition_log_lend(log, followed->wish.offset, followed_end(followed), size_max, slice);
    if (status == STATUS_OK && slice->size > 0) {
        followed->lent = slice->first_offset;
        followed->lent_epoch = followed->partition->role.leader_epoch;
        followed->partition->lent_end = partition_log_end_offset(log);
    }
    return status;
}

/* A follower refuses a batch above the epoch of its fetch, as a sign that the log was rewritten under the response. But
 * the log really has such batches if the controllers were restored from a backup, which lowers the leader epoch. Read
 * now, while this node leads, the epoch of the first batch tells the follower which case it is. */
static int32_t followed_first_epoch(const struct followed *followed, const struct log_slice *slice)
{
    uint8_t bytes[RECORD_BATCH_HEADER_SIZE];
    struct batch_header header;
    size_t got;

    if (file_read(slice->file, slice->position, bytes, sizeof(bytes), &got) != STATUS_OK ||
        batch_header_read(bytes_of(bytes, got), &header) != STATUS_OK) {
        return 0;
    }
    return header.partition_leader_epoch > followed->partition->role.leader_epoch ? header.partition_leader_epoch : 0;
}

/* False: it has to be read from the disk first. */
static bool followed_read(struct followed *followed, int64_t size_max, struct feed_item *item)
{
    struct partition_log *log = followed->partition->log;
    const int64_t size = followed->wish.bytes_max < size_max ? followed->wish.bytes_max : size_max;
    struct log_slice cold = {0};
    enum status status;

    partition_log_avoid_disk(log, followed->hot ? NULL : &cold);
    status = followed_slice(followed, size > 0 ? (size_t)size : 0, &item->slice);
    partition_log_avoid_disk(log, NULL);
    if (status == STATUS_OK && !followed->hot && item->slice.size > 0 &&
        !file_is_cached(item->slice.file, item->slice.position, item->slice.size)) {
        cold = item->slice;
        item->slice = (struct log_slice){0};
        if (followed->lent >= 0) {
            partition_log_take_back(log, followed->lent); /* it was not sent */
            followed->lent = -1;
        }
        status = STATUS_COLD;
    }
    if (status == STATUS_COLD) {
        ASSERT(cold.file != NULL);
        followed_warm(followed, &cold);
        return false;
    }
    if (status != STATUS_OK) {
        item->error = shard_error_of(status);
    } else if (followed->stuck && item->slice.size > 0) {
        item->first_batch_epoch = followed_first_epoch(followed, &item->slice);
    }
    return true;
}

/* Whether there is an answer for the partition now. */
static bool followed_look(struct followed *followed, int64_t size_max, struct feed_item *item)
{
    enum followed_state state;
    bool throttled;

    *item = (struct feed_item){.topic_id = followed->wish.topic_id,
                               .partition = followed->wish.partition,
                               .offset = followed->wish.offset,
                               .high_watermark = -1,
                               .last_stable_offset = -1,
                               .log_start_offset = -1,
                               .diverging_epoch = -1,
                               .diverging_end = -1};
    followed_find_partition(followed);
    state = followed_judge(followed, item);
    if (state != FOLLOWED_AGREES) {
        return state == FOLLOWED_FAILS;
    }
    if (!followed_hear(followed)) {
        return false; /* until our metadata has it */
    }
    throttled = followed_is_throttled(followed);
    if (followed_end(followed) > followed->wish.offset &&
        ((throttled && followed_wait_for_throttle(followed)) || !followed_read(followed, size_max, item))) {
        return false;
    }
    if (throttled) {
        throttle_take(&followed->feed->options.shard->service->send_throttle, item->slice.size,
                      env_now_ns(feed_env(followed->feed)));
    }
    if (feed_is_follower(followed->feed) || partition_end_is_known(followed->partition)) {
        item->high_watermark = followed->partition->high_watermark;
        item->last_stable_offset = partition_stable_end(followed->partition);
    }
    item->log_start_offset = partition_log_start_offset(followed->partition->log);
    item->replicated_end = followed->partition->replicated_end;
    item->purged_end = partition_log_purged_end(followed->partition->log);
    return item->error != ERROR_NONE || item->slice.size > 0 ||
           (followed->wish.wants_watermark && item->high_watermark >= 0);
}

static void feed_reported(struct env_message *message)
{
    struct feed_report *report = CONTAINER_OF(message, struct feed_report, message);

    report->feed->options.reported(report->feed->options.context, report);
}

static void feed_send_report(struct partition_feed *feed, struct feed_report *report)
{
    feed->asked = false;
    if (feed_env(feed) == feed->options.home) {
        feed_reported(&report->message);
        return;
    }
    report->message.deliver = feed_reported;
    env_post(feed->options.home, &report->message);
}

/* Whether we lead what the follower was heard of. A log that is being cut is away from its loop; when it is back, that
 * is news. */
static bool followed_is_led(const struct followed *followed)
{
    return followed->heard && followed->partition != NULL && followed->partition->state == PARTITION_ONLINE &&
           followed->partition->role.leader;
}

/* Only the high watermark may have moved: that a follower can wait for. */
static void feed_put_off(struct partition_feed *feed, struct followed *followed)
{
    int64_t start;

    if (!feed_is_follower(feed) || !followed_is_led(followed) || !list_empty(&followed->link)) {
        return;
    }
    start = partition_log_start_offset(followed->partition->log);
    if (followed->partition->high_watermark > followed->told_watermark || start > followed->wish.log_start ||
        followed->partition->replicated_end != followed->told_replicated) {
        feed_move(followed, &feed->late);
        /* Who has deleted records waits until all have, and who has led for what the next leader commits. */
        feed->late_due = feed->late_due || start > followed->told_start ||
                         partition_leads_newly(followed->partition);
        if (!env_timer_active(&feed->late_timer) && !feed->late_due) {
            env_timer_start(feed_env(feed), &feed->late_timer,
                            feed->options.shard->service->nearest ? FEED_LATE_SHOWN_NS : FEED_LATE_NS);
        }
    }
}

static void feed_add_news(struct partition_feed *feed, struct feed_report *report, uint32_t room)
{
    struct list *link;

    while (report->count < room && (report->bytes < feed->bytes_max || report->count == 0) &&
           (link = list_take_first(&feed->news)) != NULL) {
        struct followed *followed = LIST_ENTRY(link, struct followed, link);
        struct feed_item *item = &report->items[report->count];

        if (!followed->named) {
            continue; /* its own position was news */
        }
        if (!followed_look(followed, feed->bytes_max - report->bytes, item)) {
            feed_put_off(feed, followed);
            continue;
        }
        followed->named = false;
        followed->told_watermark = item->high_watermark;
        followed->told_replicated = item->replicated_end;
        followed->told_start = item->log_start_offset;
        report->bytes += (int64_t)item->slice.size;
        report->count++;
    }
}

/* Whatever else changes takes a partition from the list of these. */
static void feed_add_late(struct partition_feed *feed, struct feed_report *report, uint32_t room)
{
    struct list *link;

    while (report->count < room && (link = list_take_first(&feed->late)) != NULL) {
        struct followed *followed = LIST_ENTRY(link, struct followed, link);

        if (!followed_is_led(followed)) {
            continue;
        }
        report->items[report->count++] =
            (struct feed_item){.topic_id = followed->wish.topic_id,
                               .partition = followed->wish.partition,
                               .high_watermark = followed->partition->high_watermark,
                               .replicated_end = followed->partition->replicated_end,
                               .last_stable_offset = partition_stable_end(followed->partition),
                               .log_start_offset = partition_log_start_offset(followed->partition->log),
                               .diverging_epoch = -1,
                               .diverging_end = -1};
        followed->told_watermark = followed->partition->high_watermark;
        followed->told_replicated = followed->partition->replicated_end;
        followed->told_start = partition_log_start_offset(followed->partition->log);
        /* It names the partition again when it has deleted what we have. */
        followed->named = followed->told_start <= followed->wish.log_start;
    }
}

static uint32_t feed_count(const struct list *list, uint32_t most)
{
    uint32_t count = 0;

    for (const struct list *link = list->next; link != list && count < most; link = link->next) {
        count++;
    }
    return count;
}

/* The turn's handlers come first, and may bring more. */
static void feed_gather_on(struct env_message *message)
{
    struct partition_feed *feed = CONTAINER_OF(message, struct partition_feed, gather);

    feed->gathering = false;
    if (feed->ending) {
        feed_check_ended(feed);
    } else {
        env_at_turn_end(feed_env(feed), &feed->report_hook);
    }
}

/* True: more may come in the next turn. */
static bool feed_gathers(struct partition_feed *feed)
{
    const uint64_t now_ns = env_now_ns(feed_env(feed));
    const bool more = feed->gather_ns == 0 || feed->came != feed->gathered;

    if (!feed_is_follower(feed) || feed->gathering) {
        return feed->gathering;
    }
    feed->gathered = feed->came;
    feed->gather_ns = feed->gather_ns == 0 ? now_ns : feed->gather_ns;
    if (more && now_ns - feed->gather_ns < FEED_GATHER_NS) {
        feed->gathering = true;
        feed->gather.deliver = feed_gather_on;
        env_post(feed_env(feed), &feed->gather);
        return true;
    }
    feed->gather_ns = 0;
    return false;
}

static void feed_report_news(void *context)
{
    struct partition_feed *feed = context;
    struct feed_report *report;
    uint32_t room;

    if (!feed->asked || feed->ending || (list_empty(&feed->news) && !feed->late_due)) {
        return;
    }
    if (!feed->late_due && feed_gathers(feed)) {
        return;
    }
    room = feed_count(&feed->news, FEED_ITEMS_MAX);
    room += feed_count(&feed->late, FEED_ITEMS_MAX - room);
    report = memory_alloc(sizeof(*report) + room * sizeof(report->items[0]));
    *report = (struct feed_report){.feed = feed};
    list_init(&report->link);
    feed_add_news(feed, report, room);
    if (report->count > 0 || feed->late_due) {
        feed_add_late(feed, report, room);
    }
    /* High watermarks that did not fit go into the next report, unless the timer will make them due. */
    feed->late_due = !list_empty(&feed->late) && (feed->late_due || !env_timer_active(&feed->late_timer));
    if (report->count > 0) {
        feed_send_report(feed, report);
    } else {
        memory_free(report);
    }
    if (!list_empty(&feed->news) && feed->asked) {
        env_at_turn_end(feed_env(feed), &feed->report_hook);
    }
}

static void feed_late_is_due(void *context)
{
    struct partition_feed *feed = context;

    feed->late_due = !list_empty(&feed->late);
    feed_report_news(feed);
}

/* --- the feed --- */

struct partition_feed *partition_feed_create(const struct partition_feed_options *options)
{
    struct partition_feed *feed = memory_alloc_zero(1, sizeof(*feed));

    feed->options = *options;
    map_init(&feed->partitions);
    list_init(&feed->orders);
    list_init(&feed->news);
    list_init(&feed->late);
    list_init(&feed->throttled);
    list_init(&feed->order_step.link);
    feed->order_step.run = feed_take_orders;
    env_hook_init(&feed->report_hook, feed_report_news, feed);
    env_timer_init(&feed->late_timer, feed_late_is_due, feed);
    env_timer_init(&feed->throttle_timer, feed_is_paid_for, feed);
    return feed;
}

struct feed_order *feed_order_create(uint32_t room)
{
    struct feed_order *order = memory_alloc(sizeof(*order) + room * sizeof(order->wishes[0]));

    *order = (struct feed_order){0};
    list_init(&order->link);
    return order;
}

void partition_feed_send(struct partition_feed *feed, struct feed_order *order)
{
    order->feed = feed;
    if (feed_env(feed) == feed->options.home) {
        feed_order_arrived(&order->message);
        return;
    }
    order->message.deliver = feed_order_arrived;
    env_post(feed_env(feed), &order->message);
}

static void feed_ended(struct env_message *message)
{
    struct partition_feed *feed = CONTAINER_OF(message, struct partition_feed, end);

    feed->options.ended(feed->options.context, feed);
}

static void feed_check_ended(struct partition_feed *feed)
{
    if (feed->ending && feed->warmings == 0 && !feed->gathering) {
        feed->end.deliver = feed_ended;
        env_post(feed->options.home, &feed->end);
    }
}

static void feed_end_arrived(struct env_message *message)
{
    struct partition_feed *feed = CONTAINER_OF(message, struct partition_feed, end);
    struct followed *followed;
    struct list *link;
    size_t at = 0;

    feed->ending = true;
    env_step_cancel(&feed->order_step);
    env_hook_cancel(&feed->report_hook);
    env_timer_stop(feed_env(feed), &feed->late_timer);
    env_timer_stop(feed_env(feed), &feed->throttle_timer);
    while ((link = list_take_first(&feed->orders)) != NULL) {
        memory_free(LIST_ENTRY(link, struct feed_order, link));
    }
    while ((followed = map_next(&feed->partitions, &at)) != NULL) {
        followed_free(followed);
    }
    map_deinit(&feed->partitions);
    map_init(&feed->partitions);
    feed_check_ended(feed);
}

void partition_feed_end(struct partition_feed *feed)
{
    feed->end.deliver = feed_end_arrived;
    env_post(feed_env(feed), &feed->end);
}

void partition_feed_destroy(struct partition_feed *feed)
{
    memory_free(feed);
}

void feed_report_free(struct feed_report *report)
{
    for (uint32_t i = 0; i < report->count; i++) {
        file_unref(report->items[i].slice.file);
    }
    memory_free(report);
}
