/* News of a loop's partitions for a reader. */
#include "storage-node/server/fetch/fetch_subscription.h"

#include "common/base/assert.h"
#include "common/base/memory.h"
#include "common/batch/record_batch.h"
#include "common/env/disk.h"
#include "common/wire/error.h"
#include "storage-node/server/shard/service.h"

/* A high watermark that moved alone is told after this time, unless something else is told before. */
#define SUBSCRIPTION_LATE_NS (100 * NS_PER_MS)
/* ... or after this, where consumers may wait for it at the follower. */
#define SUBSCRIPTION_LATE_SHOWN_NS (2 * NS_PER_MS)

/* While a loop is busy every turn has records for a follower, and each answer costs both sides about as much as many of
 * them. So as long as more come in the next turn the answer waits for them, up to this. */
#define SUBSCRIPTION_GATHER_NS (300 * NS_PER_MS / 1000)

/* A partition that the reader follows. */
struct followed {
    struct partition_reader reader; /* linked while `partition` is set */
    struct list link;               /* in one of the feed's lists, or in none */
    struct fetch_subscription *subscription;
    struct partition *partition; /* NULL: it is not here */
    struct fetch_position fetch_position;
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
    struct fetch_subscription *subscription;
    struct followed *followed; /* NULL: it does not follow any more */
    struct log_slice slice;
};

struct fetch_subscription {
    struct fetch_subscription_options options;
    struct map partitions; /* of struct followed */
    struct list orders;    /* of struct fetch_update, that are not taken in yet */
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

    return followed->fetch_position.partition == wanted->partition &&
           uuid_equal(followed->fetch_position.topic_id, wanted->topic_id);
}

static bool subscription_is_follower(const struct fetch_subscription *subscription)
{
    return subscription->options.follower_id >= 0;
}

static struct env *subscription_env(const struct fetch_subscription *subscription)
{
    return subscription->options.shard->env;
}

static void subscription_move(struct followed *followed, struct list *list)
{
    list_remove(&followed->link);
    list_append(list, &followed->link);
}

static void subscription_has_news(struct followed *followed)
{
    if (followed->named && followed->warming == NULL) {
        subscription_move(followed, &followed->subscription->news);
        followed->subscription->came++;
        env_at_turn_end(subscription_env(followed->subscription), &followed->subscription->report_hook);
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
    subscription_has_news(followed);
}

static void followed_find_partition(struct followed *followed)
{
    if (followed->partition == NULL) {
        followed->partition = replica_set_find(&followed->subscription->options.shard->replicas,
                                               followed->fetch_position.topic_id, followed->fetch_position.partition);
        if (followed->partition != NULL) {
            list_append(&followed->partition->readers, &followed->reader.link);
        }
    }
}

static struct followed *subscription_find(const struct fetch_subscription *subscription,
                                          const struct fetch_position *fetch_position)
{
    const struct followed_key key = {fetch_position->topic_id, fetch_position->partition};

    return map_find(&subscription->partitions, followed_hash(fetch_position->topic_id, fetch_position->partition),
                    followed_is, &key);
}

/* --- what the reader says --- */

/* KIP-320: our log differs from the reader's in front of where that ends. */
static bool followed_diverges(const struct followed *followed, int32_t *epoch, int64_t *end)
{
    const struct fetch_position *fetch_position = &followed->fetch_position;

    *epoch = -1;
    *end = -1;
    if (fetch_position->last_fetched_epoch < 0) {
        return false;
    }
    partition_log_epoch_end(followed->partition->log, fetch_position->last_fetched_epoch, epoch, end);
    if (*epoch < 0 || (*epoch == fetch_position->last_fetched_epoch && *end >= fetch_position->offset)) {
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
static enum followed_state followed_judge(struct followed *followed, struct fetch_result_item *item)
{
    const struct replica_set *replicas = &followed->subscription->options.shard->replicas;
    const struct fetch_position *fetch_position = &followed->fetch_position;
    const struct partition *partition = followed->partition;

    item->error = ERROR_NOT_LEADER_OR_FOLLOWER;
    if (partition == NULL || replicas->stopping) {
        return FOLLOWED_FAILS;
    }
    if (partition->state == PARTITION_OFFLINE) {
        item->error = ERROR_KAFKA_STORAGE_ERROR;
        return FOLLOWED_FAILS;
    }
    if (partition->state != PARTITION_ONLINE || (fetch_position->leader_epoch > partition->role.leader_epoch &&
                                                 subscription_is_follower(followed->subscription))) {
        return FOLLOWED_WAITS;
    }
    item->error = shard_check_epoch(partition, fetch_position->leader_epoch);
    if (item->error == ERROR_NONE && !partition->role.leader) {
        item->error = ERROR_NOT_LEADER_OR_FOLLOWER;
    }
    if (item->error != ERROR_NONE) {
        return FOLLOWED_FAILS;
    }
    if (followed_diverges(followed, &item->diverging_epoch, &item->diverging_end)) {
        return FOLLOWED_FAILS;
    }
    if (fetch_position->offset < partition_log_start_offset(partition->log) ||
        fetch_position->offset > partition_log_end_offset(partition->log)) {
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

            if (followed->subscription->options.follower_id == follower_id) {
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
    const struct fetch_subscription *subscription = followed->subscription;

    if (!followed->heard) {
        const struct follower_state state = {.id = subscription->options.follower_id,
                                             .broker_epoch = subscription->options.broker_epoch,
                                             .durable_end = followed->fetch_position.offset,
                                             .log_start = followed->fetch_position.log_start,
                                             .source = subscription};

        followed->hot = followed->fetch_position.offset + 1 >= partition_log_end_offset(followed->partition->log);
        if (subscription_is_follower(subscription) && followed_latest(followed->partition, state.id) != followed) {
            return true;
        }
        followed->heard = !subscription_is_follower(subscription) || partition_heard(followed->partition, &state);
    }
    return followed->heard;
}

/* A follower may have two connections for a while: requests of the older one can arrive last, from a time when it had
 * less. Once that is gone the other one's words count again. */
static void followed_make_way(struct followed *followed)
{
    struct partition *partition = followed->partition;
    const int32_t follower_id = followed->subscription->options.follower_id;
    struct followed *other = followed_latest(partition, follower_id);
    struct fetch_result_item item;

    partition_follower_gone(partition, follower_id, followed->subscription);
    if (other != NULL) {
        other->heard = false;
        if (followed_judge(other, &item) == FOLLOWED_AGREES) {
            (void)followed_hear(other);
        }
        subscription_has_news(other);
    }
}

static void followed_free(struct followed *followed)
{
    if (followed->warming != NULL) {
        followed->warming->followed = NULL;
    }
    list_remove(&followed->reader.link);
    if (followed->partition != NULL && subscription_is_follower(followed->subscription)) {
        followed_make_way(followed);
    }
    list_remove(&followed->link);
    memory_free(followed);
}

static void subscription_forget(struct fetch_subscription *subscription, struct followed *followed)
{
    const bool removed =
        map_remove(&subscription->partitions,
                   followed_hash(followed->fetch_position.topic_id, followed->fetch_position.partition), followed);

    ASSERT(removed);
    followed_free(followed);
}

/* A follower that has come further has received what it was sent. */
static void followed_take_back(struct followed *followed, const struct fetch_position *fetch_position)
{
    const struct partition *partition = followed->partition;

    if (followed->lent >= 0 && fetch_position->offset > followed->fetch_position.offset && partition != NULL &&
        partition->state == PARTITION_ONLINE && partition->role.leader &&
        partition->role.leader_epoch == followed->lent_epoch) {
        partition_log_take_back(partition->log, followed->lent);
    }
    followed->lent = -1;
}

static void subscription_take_wish(struct fetch_subscription *subscription, const struct fetch_position *fetch_position)
{
    struct followed *followed = subscription_find(subscription, fetch_position);
    struct fetch_result_item item;

    if (fetch_position->forget) {
        if (followed != NULL) {
            subscription_forget(subscription, followed);
        }
        return;
    }
    if (followed == NULL) {
        followed = memory_alloc_zero(1, sizeof(*followed));
        followed->subscription = subscription;
        followed->told_watermark = -1;
        followed->lent = -1;
        followed->reader.news = followed_news;
        list_init(&followed->reader.link);
        list_init(&followed->link);
        map_insert(&subscription->partitions, followed_hash(fetch_position->topic_id, fetch_position->partition),
                   followed);
    }
    followed->stuck = followed->lent >= 0 && fetch_position->offset == followed->fetch_position.offset;
    followed_take_back(followed, fetch_position);
    if (fetch_position->offset <= followed->fetch_position.offset) {
        /* The follower may have dropped the last response, for example while a worker had its log. */
        followed->told_watermark = -1;
    }
    followed->fetch_position = *fetch_position;
    followed->named = true;
    followed->heard = false;
    followed_find_partition(followed);
    if (followed->partition != NULL && subscription_is_follower(subscription)) {
        list_remove(&followed->reader.link); /* followed_latest relies on the order of arrival */
        list_append(&followed->partition->readers, &followed->reader.link);
    }
    if (followed_judge(followed, &item) == FOLLOWED_AGREES) {
        (void)followed_hear(followed); /* now: producers wait for it, whenever the next report is due */
    }
    subscription_has_news(followed);
}

static void subscription_take_orders(struct env_step *step)
{
    struct fetch_subscription *subscription = CONTAINER_OF(step, struct fetch_subscription, order_step);

    while (!list_empty(&subscription->orders)) {
        struct fetch_update *order = LIST_ENTRY(subscription->orders.next, struct fetch_update, link);

        while (order->done < order->count) {
            subscription_take_wish(subscription, &order->positions[order->done++]);
            if (order->done < order->count && env_step_spend(subscription_env(subscription), step, 1)) {
                return;
            }
        }
        if (order->report) {
            subscription->asked = true;
            subscription->bytes_max = order->bytes_max;
            env_at_turn_end(subscription_env(subscription), &subscription->report_hook);
        }
        list_remove(&order->link);
        memory_free(order);
    }
}

static void subscription_order_arrived(struct env_message *message)
{
    struct fetch_update *order = CONTAINER_OF(message, struct fetch_update, message);
    struct fetch_subscription *subscription = order->subscription;

    list_append(&subscription->orders, &order->link);
    if (list_empty(&subscription->order_step.link)) {
        subscription_take_orders(&subscription->order_step);
    }
}

/* --- what the reader is told --- */

static void warming_work(struct env_job *job)
{
    const struct warming *warming = CONTAINER_OF(job, struct warming, job);

    file_warm(warming->slice.file, warming->slice.position, warming->slice.size);
}

static void subscription_check_ended(struct fetch_subscription *subscription);

static void warming_done(struct env_job *job)
{
    struct warming *warming = CONTAINER_OF(job, struct warming, job);
    struct fetch_subscription *subscription = warming->subscription;

    if (warming->followed != NULL) {
        warming->followed->warming = NULL;
        warming->followed->hot = true; /* if it is gone again, memory is very short: then the loop waits */
        subscription_has_news(warming->followed);
    }
    file_unref(warming->slice.file);
    memory_free(warming);
    subscription->warmings--;
    subscription_check_ended(subscription);
}

/* Others go on meanwhile. */
static void followed_warm(struct followed *followed, const struct log_slice *cold)
{
    struct warming *warming = memory_alloc_zero(1, sizeof(*warming));

    warming->subscription = followed->subscription;
    warming->followed = followed;
    warming->slice = *cold;
    warming->job.work = warming_work;
    warming->job.done = warming_done;
    followed->warming = warming;
    followed->subscription->warmings++;
    env_submit_to(subscription_env(followed->subscription), ENV_LANE_READ, cold->file->drive, &warming->job);
}

/* KIP-73: of partitions that are being moved the node sends so much a second; not to those who are in sync. */
static bool followed_is_throttled(const struct followed *followed)
{
    const struct fetch_subscription *subscription = followed->subscription;
    const struct shard *shard = subscription->options.shard;
    const struct partition_role *role = &followed->partition->role;

    if (!subscription_is_follower(subscription) || !throttle_is_set(&shard->service->send_throttle)) {
        return false;
    }
    for (int16_t i = 0; i < role->isr_count; i++) {
        if (role->isr[i] == subscription->options.follower_id) {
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
    struct fetch_subscription *subscription = followed->subscription;
    const uint64_t wait_ns =
        throttle_wait(&subscription->options.shard->service->send_throttle, env_now_ns(subscription_env(subscription)));

    if (wait_ns == 0) {
        return false;
    }
    subscription_move(followed, &subscription->throttled);
    if (!env_timer_active(&subscription->throttle_timer)) {
        env_timer_start(subscription_env(subscription), &subscription->throttle_timer, wait_ns);
    }
    return true;
}

static void subscription_is_paid_for(void *context)
{
    struct fetch_subscription *subscription = context;

    list_move_all(&subscription->news, &subscription->throttled);
    env_at_turn_end(subscription_env(subscription), &subscription->report_hook);
}

static int64_t followed_end(const struct followed *followed)
{
    return subscription_is_follower(followed->subscription) ? partition_log_written_end(followed->partition->log)
                                                            : followed->partition->high_watermark;
}

/* What the reader may have. Consumers do not tell when they have it. */
static enum status followed_slice(struct followed *followed, size_t size_max, struct log_slice *slice)
{
    struct partition_log *log = followed->partition->log;
    enum status status;

    if (!subscription_is_follower(followed->subscription)) {
        return partition_log_read_records(log, followed->fetch_position.offset, followed_end(followed), size_max,
                                          slice);
    }
    status = partition_log_lend(log, followed->fetch_position.offset, followed_end(followed), size_max, slice);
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
static bool followed_read(struct followed *followed, int64_t size_max, struct fetch_result_item *item)
{
    struct partition_log *log = followed->partition->log;
    const int64_t size = followed->fetch_position.bytes_max < size_max ? followed->fetch_position.bytes_max : size_max;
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
static bool followed_look(struct followed *followed, int64_t size_max, struct fetch_result_item *item)
{
    enum followed_state state;
    bool throttled;

    *item = (struct fetch_result_item){.topic_id = followed->fetch_position.topic_id,
                                       .partition = followed->fetch_position.partition,
                                       .offset = followed->fetch_position.offset,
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
    if (followed_end(followed) > followed->fetch_position.offset &&
        ((throttled && followed_wait_for_throttle(followed)) || !followed_read(followed, size_max, item))) {
        return false;
    }
    if (throttled) {
        throttle_take(&followed->subscription->options.shard->service->send_throttle, item->slice.size,
                      env_now_ns(subscription_env(followed->subscription)));
    }
    if (subscription_is_follower(followed->subscription) || partition_end_is_known(followed->partition)) {
        item->high_watermark = followed->partition->high_watermark;
        item->last_stable_offset = partition_stable_end(followed->partition);
    }
    item->log_start_offset = partition_log_start_offset(followed->partition->log);
    item->replicated_end = followed->partition->replicated_end;
    item->purged_end = partition_log_purged_end(followed->partition->log);
    return item->error != ERROR_NONE || item->slice.size > 0 ||
           (followed->fetch_position.wants_watermark && item->high_watermark >= 0);
}

static void subscription_reported(struct env_message *message)
{
    struct fetch_result *report = CONTAINER_OF(message, struct fetch_result, message);

    report->subscription->options.reported(report->subscription->options.context, report);
}

static void subscription_send_report(struct fetch_subscription *subscription, struct fetch_result *report)
{
    subscription->asked = false;
    if (subscription_env(subscription) == subscription->options.home) {
        subscription_reported(&report->message);
        return;
    }
    report->message.deliver = subscription_reported;
    env_post(subscription->options.home, &report->message);
}

/* Whether we lead what the follower was heard of. A log that is being cut is away from its loop; when it is back, that
 * is news. */
static bool followed_is_led(const struct followed *followed)
{
    return followed->heard && followed->partition != NULL && followed->partition->state == PARTITION_ONLINE &&
           followed->partition->role.leader;
}

/* Only the high watermark may have moved: that a follower can wait for. */
static void subscription_put_off(struct fetch_subscription *subscription, struct followed *followed)
{
    int64_t start;

    if (!subscription_is_follower(subscription) || !followed_is_led(followed) || !list_empty(&followed->link)) {
        return;
    }
    start = partition_log_start_offset(followed->partition->log);
    if (followed->partition->high_watermark > followed->told_watermark || start > followed->fetch_position.log_start ||
        followed->partition->replicated_end != followed->told_replicated) {
        subscription_move(followed, &subscription->late);
        /* Who has deleted records waits until all have, and who has led for what the next leader commits. */
        subscription->late_due =
            subscription->late_due || start > followed->told_start || partition_leads_newly(followed->partition);
        if (!env_timer_active(&subscription->late_timer) && !subscription->late_due) {
            env_timer_start(subscription_env(subscription), &subscription->late_timer,
                            subscription->options.shard->service->nearest ? SUBSCRIPTION_LATE_SHOWN_NS
                                                                          : SUBSCRIPTION_LATE_NS);
        }
    }
}

static void subscription_add_news(struct fetch_subscription *subscription, struct fetch_result *report, uint32_t room)
{
    struct list *link;

    while (report->count < room && (report->bytes < subscription->bytes_max || report->count == 0) &&
           (link = list_take_first(&subscription->news)) != NULL) {
        struct followed *followed = LIST_ENTRY(link, struct followed, link);
        struct fetch_result_item *item = &report->items[report->count];

        if (!followed->named) {
            continue; /* its own position was news */
        }
        if (!followed_look(followed, subscription->bytes_max - report->bytes, item)) {
            subscription_put_off(subscription, followed);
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
static void subscription_add_late(struct fetch_subscription *subscription, struct fetch_result *report, uint32_t room)
{
    struct list *link;

    while (report->count < room && (link = list_take_first(&subscription->late)) != NULL) {
        struct followed *followed = LIST_ENTRY(link, struct followed, link);

        if (!followed_is_led(followed)) {
            continue;
        }
        report->items[report->count++] =
            (struct fetch_result_item){.topic_id = followed->fetch_position.topic_id,
                                       .partition = followed->fetch_position.partition,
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
        followed->named = followed->told_start <= followed->fetch_position.log_start;
    }
}

static uint32_t subscription_count(const struct list *list, uint32_t most)
{
    uint32_t count = 0;

    for (const struct list *link = list->next; link != list && count < most; link = link->next) {
        count++;
    }
    return count;
}

/* The turn's handlers come first, and may bring more. */
static void subscription_gather_on(struct env_message *message)
{
    struct fetch_subscription *subscription = CONTAINER_OF(message, struct fetch_subscription, gather);

    subscription->gathering = false;
    if (subscription->ending) {
        subscription_check_ended(subscription);
    } else {
        env_at_turn_end(subscription_env(subscription), &subscription->report_hook);
    }
}

/* True: more may come in the next turn. */
static bool subscription_gathers(struct fetch_subscription *subscription)
{
    const uint64_t now_ns = env_now_ns(subscription_env(subscription));
    const bool more = subscription->gather_ns == 0 || subscription->came != subscription->gathered;

    if (!subscription_is_follower(subscription) || subscription->gathering) {
        return subscription->gathering;
    }
    subscription->gathered = subscription->came;
    subscription->gather_ns = subscription->gather_ns == 0 ? now_ns : subscription->gather_ns;
    if (more && now_ns - subscription->gather_ns < SUBSCRIPTION_GATHER_NS) {
        subscription->gathering = true;
        subscription->gather.deliver = subscription_gather_on;
        env_post(subscription_env(subscription), &subscription->gather);
        return true;
    }
    subscription->gather_ns = 0;
    return false;
}

static void subscription_report_news(void *context)
{
    struct fetch_subscription *subscription = context;
    struct fetch_result *report;
    uint32_t room;

    if (!subscription->asked || subscription->ending || (list_empty(&subscription->news) && !subscription->late_due)) {
        return;
    }
    if (!subscription->late_due && subscription_gathers(subscription)) {
        return;
    }
    room = subscription_count(&subscription->news, FETCH_RESULT_ITEMS_MAX);
    room += subscription_count(&subscription->late, FETCH_RESULT_ITEMS_MAX - room);
    report = memory_alloc(sizeof(*report) + room * sizeof(report->items[0]));
    *report = (struct fetch_result){.subscription = subscription};
    list_init(&report->link);
    subscription_add_news(subscription, report, room);
    if (report->count > 0 || subscription->late_due) {
        subscription_add_late(subscription, report, room);
    }
    /* High watermarks that did not fit go into the next report, unless the timer will make them due. */
    subscription->late_due =
        !list_empty(&subscription->late) && (subscription->late_due || !env_timer_active(&subscription->late_timer));
    if (report->count > 0) {
        subscription_send_report(subscription, report);
    } else {
        memory_free(report);
    }
    if (!list_empty(&subscription->news) && subscription->asked) {
        env_at_turn_end(subscription_env(subscription), &subscription->report_hook);
    }
}

static void subscription_late_is_due(void *context)
{
    struct fetch_subscription *subscription = context;

    subscription->late_due = !list_empty(&subscription->late);
    subscription_report_news(subscription);
}

/* --- the feed --- */

struct fetch_subscription *fetch_subscription_create(const struct fetch_subscription_options *options)
{
    struct fetch_subscription *subscription = memory_alloc_zero(1, sizeof(*subscription));

    subscription->options = *options;
    map_init(&subscription->partitions);
    list_init(&subscription->orders);
    list_init(&subscription->news);
    list_init(&subscription->late);
    list_init(&subscription->throttled);
    list_init(&subscription->order_step.link);
    subscription->order_step.run = subscription_take_orders;
    env_hook_init(&subscription->report_hook, subscription_report_news, subscription);
    env_timer_init(&subscription->late_timer, subscription_late_is_due, subscription);
    env_timer_init(&subscription->throttle_timer, subscription_is_paid_for, subscription);
    return subscription;
}

struct fetch_update *fetch_update_create(uint32_t room)
{
    struct fetch_update *order = memory_alloc(sizeof(*order) + room * sizeof(order->positions[0]));

    *order = (struct fetch_update){0};
    list_init(&order->link);
    return order;
}

void fetch_subscription_send(struct fetch_subscription *subscription, struct fetch_update *order)
{
    order->subscription = subscription;
    if (subscription_env(subscription) == subscription->options.home) {
        subscription_order_arrived(&order->message);
        return;
    }
    order->message.deliver = subscription_order_arrived;
    env_post(subscription_env(subscription), &order->message);
}

static void subscription_ended(struct env_message *message)
{
    struct fetch_subscription *subscription = CONTAINER_OF(message, struct fetch_subscription, end);

    subscription->options.ended(subscription->options.context, subscription);
}

static void subscription_check_ended(struct fetch_subscription *subscription)
{
    if (subscription->ending && subscription->warmings == 0 && !subscription->gathering) {
        subscription->end.deliver = subscription_ended;
        env_post(subscription->options.home, &subscription->end);
    }
}

static void subscription_end_arrived(struct env_message *message)
{
    struct fetch_subscription *subscription = CONTAINER_OF(message, struct fetch_subscription, end);
    struct followed *followed;
    struct list *link;
    size_t at = 0;

    subscription->ending = true;
    env_step_cancel(&subscription->order_step);
    env_hook_cancel(&subscription->report_hook);
    env_timer_stop(subscription_env(subscription), &subscription->late_timer);
    env_timer_stop(subscription_env(subscription), &subscription->throttle_timer);
    while ((link = list_take_first(&subscription->orders)) != NULL) {
        memory_free(LIST_ENTRY(link, struct fetch_update, link));
    }
    while ((followed = map_next(&subscription->partitions, &at)) != NULL) {
        followed_free(followed);
    }
    map_deinit(&subscription->partitions);
    map_init(&subscription->partitions);
    subscription_check_ended(subscription);
}

void fetch_subscription_end(struct fetch_subscription *subscription)
{
    subscription->end.deliver = subscription_end_arrived;
    env_post(subscription_env(subscription), &subscription->end);
}

void fetch_subscription_destroy(struct fetch_subscription *subscription)
{
    memory_free(subscription);
}

void fetch_result_free(struct fetch_result *report)
{
    for (uint32_t i = 0; i < report->count; i++) {
        file_unref(report->items[i].slice.file);
    }
    memory_free(report);
}
