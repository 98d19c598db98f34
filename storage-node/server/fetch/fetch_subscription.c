/* See fetch_subscription.h. Apart from the public functions and their callbacks, this runs on the loop that owns the
 * partitions. */
#include "storage-node/server/fetch/fetch_subscription.h"

#include "common/base/assert.h"
#include "common/base/memory.h"
#include "common/batch/record_batch.h"
#include "common/env/disk.h"
#include "common/metadata/topic_partition.h"
#include "common/wire/error.h"
#include "storage-node/server/shard/service.h"

/* A change of the high watermark alone is reported after this delay, unless another result carries it earlier. */
#define SUBSCRIPTION_LATE_NS (100 * NS_PER_MS)
/* The delay for a high watermark when consumers may fetch from followers (KIP-392) and wait for it there. */
#define SUBSCRIPTION_LATE_SHOWN_NS (2 * NS_PER_MS)

/* On a busy loop every iteration appends records, and one response costs both nodes about as much as many records. A
 * follower's result is therefore held back as long as each iteration brings more, up to this time. */
#define SUBSCRIPTION_GATHER_NS (300 * NS_PER_MS / 1000)

/* One partition of a subscription. */
struct followed {
    struct partition_wait reader; /* linked while `partition` is set */
    struct partition_wait download; /* linked while a consumer's records are on their way from the store */
    struct list link;               /* in the subscription's `ready`, `late` or `throttled`, or in none */
    struct fetch_subscription *subscription;
    struct partition *partition; /* NULL: this loop has no such replica */
    struct fetch_position position;
    struct cold_reads cold;
    int64_t sent_watermark;
    int64_t sent_replicated;
    int64_t sent_start; /* the log start offset that was last reported */
    int64_t lent;       /* first offset of the slice last sent to a follower; -1: none outstanding */
    int32_t lent_epoch; /* the leader epoch in which that slice was sent */
    bool pending;       /* the reader waits for a result for this position */
    bool applied;       /* the position has been passed to the partition */
    bool stuck;         /* a follower was sent records but fetches the same offset again */
    bool prefetching;   /* records are being read into the page cache, for a reader that lags far behind */
    bool removed;       /* it has left the subscription, and is freed when the prefetch is done */
};

struct fetch_subscription {
    struct fetch_subscription_options options;
    struct map partitions; /* of struct followed */
    struct list updates;   /* of struct fetch_update, not yet fully applied */
    struct list ready;     /* of struct followed that may have something to report */
    struct list late;      /* of struct followed that have new offsets to report but no records */
    struct list throttled; /* of struct followed that wait for the replication throttle */
    struct env_step update_step;
    struct env_message gather; /* posted to this loop, to wait for one iteration */
    bool gathering;            /* `gather` is in flight */
    struct env_hook report_hook;
    uint64_t gather_ns; /* since when the result is held back; 0: it is not */
    uint32_t additions; /* counts additions to `ready` */
    uint32_t gathered;  /* the value of `additions` in the previous iteration */
    struct env_timer late_timer;
    struct env_timer throttle_timer;
    struct env_message end;
    uint32_t prefetches;
    int64_t bytes_max;
    bool requested; /* a result was requested and not sent yet */
    bool late_due;
    bool ending;
};

static bool followed_is(const void *value, const void *key)
{
    const struct followed *followed = value;
    const struct topic_partition *wanted = key;

    return followed->position.partition == wanted->index && uuid_equal(followed->position.topic_id, wanted->topic_id);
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

static void followed_mark_ready(struct followed *followed)
{
    if (followed->pending && !followed->prefetching) {
        subscription_move(followed, &followed->subscription->ready);
        followed->subscription->additions++;
        env_at_turn_end(subscription_env(followed->subscription), &followed->subscription->report_hook);
    }
}

/* --- attaching to partitions --- */

static void followed_changed(struct partition_wait *reader, enum status status)
{
    struct followed *followed = CONTAINER_OF(reader, struct followed, reader);

    (void)status;
    if (followed->partition->state == PARTITION_CLOSING) {
        list_remove(&followed->reader.link);
        followed->partition = NULL;
        followed->applied = false;
    }
    followed_mark_ready(followed);
}

static void followed_downloaded(struct partition_wait *download, enum status status)
{
    (void)status;
    followed_mark_ready(CONTAINER_OF(download, struct followed, download));
}

static void followed_find_partition(struct followed *followed)
{
    if (followed->partition == NULL) {
        followed->partition = replica_set_find(&followed->subscription->options.shard->replicas,
                                               followed->position.topic_id, followed->position.partition);
        if (followed->partition != NULL) {
            partition_wait(followed->partition, &followed->reader);
        }
    }
}

/* --- fetch positions --- */

static struct partition_fetch followed_arguments(const struct followed *followed)
{
    const bool follower = subscription_is_follower(followed->subscription);
    const enum read_isolation consumer = followed->subscription->options.committed ? READ_COMMITTED : READ_UNCOMMITTED;

    return (struct partition_fetch){.shard = followed->subscription->options.shard,
                                    .partition = followed->partition,
                                    .position = &followed->position,
                                    .owner = followed->subscription->options.owner,
                                    .isolation = follower ? READ_REPLICA : consumer,
                                    .preferred_replica = follower ? -1 : followed->position.preferred_replica,
                                    .allow_follower = followed->position.allow_follower,
                                    .every_batch = followed->position.every_batch,
                                    .epoch_first = true};
}

/* The follower's session whose position for the partition arrived last, or NULL. */
static struct followed *followed_latest(const struct partition *partition, int32_t follower_id)
{
    const struct list *readers = partition_waiters(partition, WAIT_CHANGES);

    for (struct list *link = readers->previous; link != readers; link = link->previous) {
        struct partition_wait *reader = LIST_ENTRY(link, struct partition_wait, link);

        if (reader->done == followed_changed) {
            struct followed *followed = CONTAINER_OF(reader, struct followed, reader);

            if (followed->subscription->options.follower_id == follower_id) {
                return followed;
            }
        }
    }
    return NULL;
}

static bool subscription_is_ineligible(const struct fetch_subscription *subscription)
{
    const struct broker_image *node =
        image_broker(subscription->options.shard->image, subscription->options.follower_id);

    return node != NULL && (node->fenced || node->in_controlled_shutdown);
}

/* Passes a follower's position to the partition. Returns false if this node's metadata does not list it as a replica.
 * `takes_over`: the follower's log diverges, and the position is the end of the part that matches.
 *
 * A position can wait a long time for this node's metadata, and the follower may have sent a newer one in another
 * session by then. The older one must not replace it: after a power cut of the follower nothing closes the older
 * connection, and the follower does not repeat its position for an idle partition. */
static bool update_follower_state(struct followed *followed, bool takes_over)
{
    const struct fetch_subscription *subscription = followed->subscription;

    if (!followed->applied) {
        const struct follower_state state = {.id = subscription->options.follower_id,
                                             .broker_epoch = subscription->options.broker_epoch,
                                             .durable_end = followed->position.durable_end,
                                             .log_start = followed->position.log_start,
                                             .fetch_offset = followed->position.offset,
                                             .reconnect_ns = followed->position.reconnect_ms * NS_PER_MS,
                                             .unable = followed->position.cannot_write || followed->position.repairs,
                                             .ineligible = subscription_is_ineligible(subscription),
                                             .last_epoch = followed->position.last_fetched_epoch,
                                             .takes_over = takes_over,
                                             .source = subscription};

        if (subscription_is_follower(subscription) && followed_latest(followed->partition, state.id) != followed) {
            return true;
        }
        followed->applied = !subscription_is_follower(subscription) || partition_heard(followed->partition, &state);
    }
    return followed->applied;
}

/* The position of such a follower is not passed to the partition: it must not join the ISR without the producers. */
static bool followed_wants_producers(const struct followed *followed)
{
    return subscription_is_follower(followed->subscription) && followed->position.producers_bytes_max > 0;
}

/* Passes the position to the partition if it is valid, and schedules a read. This does not wait for the next result,
 * because acks=all producers wait for a follower's position. */
static void followed_accept_position(struct followed *followed)
{
    const struct partition_fetch read = followed_arguments(followed);
    struct fetch_position *position = &followed->position;
    struct read_result result = read_result_of(ERROR_NONE);

    followed->applied = false;
    if (!followed_wants_producers(followed) && partition_fetch_check(&read, &result) == READ_OK) {
        (void)update_follower_state(followed, false);
    } else if (result.required_end >= 0 && position->matched_end >= result.required_end &&
               position->matched_end <= result.diverging_end && position->matched_end <= position->durable_end) {
        position->durable_end = position->matched_end;
        (void)update_follower_state(followed, true);
    }
    followed_mark_ready(followed);
}

/* A follower may have two connections for a while. A request on the older one can arrive last and replace the
 * follower's position with a lower one. When a session goes away, the position of the remaining one is therefore
 * applied again: the follower will not repeat it for an idle partition. */
static void followed_restore_other_session(struct followed *followed)
{
    struct partition *partition = followed->partition;
    const int32_t follower_id = followed->subscription->options.follower_id;
    struct followed *other = followed_latest(partition, follower_id);

    partition_follower_gone(partition, follower_id, followed->subscription);
    if (other != NULL) {
        followed_accept_position(other);
    }
}

static void followed_free(struct followed *followed)
{
    list_remove(&followed->reader.link);
    list_remove(&followed->download.link);
    if (followed->partition != NULL && subscription_is_follower(followed->subscription)) {
        followed_restore_other_session(followed);
    }
    list_remove(&followed->link);
    followed->removed = true;
    if (!followed->prefetching) {
        cold_reads_clear(&followed->cold);
        memory_free(followed);
    }
}

/* A higher fetch offset proves that the follower has received the last slice, so no socket refers to it any more and
 * the log may reuse its segment. Only in the same leader epoch: in a later one the offset may belong to other
 * records. */
static void followed_return_slice(struct followed *followed, const struct fetch_position *position)
{
    const struct partition *partition = followed->partition;

    if (followed->lent >= 0 && position->offset > followed->position.offset && partition != NULL &&
        partition->state == PARTITION_ONLINE && partition->role.leader &&
        partition->role.leader_epoch == followed->lent_epoch) {
        partition_log_take_back(partition->log, followed->lent);
    }
    followed->lent = -1;
}

static void subscription_set_position(struct fetch_subscription *subscription, const struct fetch_position *position)
{
    const struct topic_partition key = {position->topic_id, position->partition};
    const uint64_t hash = topic_partition_hash(key.topic_id, key.index);
    struct followed *followed = map_find(&subscription->partitions, hash, followed_is, &key);

    if (position->forget) {
        if (followed != NULL) {
            const bool removed = map_remove(&subscription->partitions, hash, followed);

            ASSERT(removed);
            followed_free(followed);
        }
        return;
    }
    if (position->durable_only && subscription_is_follower(subscription)) {
        /* The records for this position may be on their way already, so it does not become pending again. */
        if (followed != NULL && followed->position.offset == position->offset) {
            followed->position.durable_end = position->durable_end;
            followed_accept_position(followed);
        }
        return;
    }
    if (followed == NULL) {
        followed = memory_alloc_zero(1, sizeof(*followed));
        followed->subscription = subscription;
        followed->sent_watermark = -1;
        followed->lent = -1;
        followed->reader = (struct partition_wait){.event = WAIT_CHANGES, .done = followed_changed};
        followed->download.done = followed_downloaded;
        list_init(&followed->reader.link);
        list_init(&followed->download.link);
        list_init(&followed->link);
        map_insert(&subscription->partitions, hash, followed);
    }
    followed->stuck = followed->lent >= 0 && position->offset == followed->position.offset;
    followed_return_slice(followed, position);
    if (position->offset <= followed->position.offset) {
        /* The follower may have dropped the last response, for example while a worker had its log. */
        followed->sent_watermark = -1;
    }
    followed->position = *position;
    followed->pending = true;
    followed_find_partition(followed);
    if (followed->partition != NULL && subscription_is_follower(subscription)) {
        list_remove(&followed->reader.link); /* followed_latest relies on the order of arrival */
        partition_wait(followed->partition, &followed->reader);
    }
    followed_accept_position(followed);
}

static void subscription_apply_updates(struct env_step *step)
{
    struct fetch_subscription *subscription = CONTAINER_OF(step, struct fetch_subscription, update_step);

    while (!list_empty(&subscription->updates)) {
        struct fetch_update *update = LIST_ENTRY(subscription->updates.next, struct fetch_update, link);

        while (update->done < update->count) {
            subscription_set_position(subscription, &update->positions[update->done++]);
            if (update->done < update->count && env_step_spend(subscription_env(subscription), step, 1)) {
                return;
            }
        }
        if (update->report) {
            subscription->requested = true;
            subscription->bytes_max = update->bytes_max;
            env_at_turn_end(subscription_env(subscription), &subscription->report_hook);
        }
        list_remove(&update->link);
        memory_free(update);
    }
}

static void subscription_update_arrived(struct env_message *message)
{
    struct fetch_update *update = CONTAINER_OF(message, struct fetch_update, message);
    struct fetch_subscription *subscription = update->subscription;

    list_append(&subscription->updates, &update->link);
    if (list_empty(&subscription->update_step.link)) {
        subscription_apply_updates(&subscription->update_step);
    }
}

/* --- results --- */

static void subscription_check_ended(struct fetch_subscription *subscription);

static void followed_prefetched(void *context)
{
    struct followed *followed = context;
    struct fetch_subscription *subscription = followed->subscription;

    if (followed->removed) {
        cold_reads_clear(&followed->cold);
        memory_free(followed);
    } else {
        followed->prefetching = false;
        followed_mark_ready(followed);
    }
    subscription->prefetches--;
    subscription_check_ended(subscription);
}

/* KIP-73: whether the leader's replication throttle, set during a reassignment, applies. It never applies to a follower
 * in the ISR. */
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
    return throttle_list_has(image_config(shard->image, CONFIG_TOPIC, string_of(followed->partition->topic->name),
                                          STRING("leader.replication.throttled.replicas")),
                          followed->partition->index, shard->node_id);
}

/* Returns true if the throttle is exhausted. A timer then puts the partition back on `ready`. */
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

static void subscription_throttle_expired(void *context)
{
    struct fetch_subscription *subscription = context;

    list_move_all(&subscription->ready, &subscription->throttled);
    env_at_turn_end(subscription_env(subscription), &subscription->report_hook);
}

/* A follower refuses a batch above the epoch of its fetch, as a sign that the log was rewritten under the response. But
 * the log really has such batches if the controllers were restored from a backup, which lowers the leader epoch. Read
 * now, while this node leads, the epoch of the first batch lets the follower distinguish the two cases. */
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

/* Reads the partition's offsets and records. Returns false if the records must be prefetched from disk first; the
 * subscription's other partitions are served meanwhile. A follower's slice is lent, because its next position confirms
 * the receipt; a consumer gives no such confirmation. */
static bool followed_read(struct followed *followed, const struct partition_fetch *read, struct read_result *result)
{
    struct partition *partition = followed->partition;
    const enum read_status status = partition_fetch_records(read, result);
    const bool has_records = status == READ_OK && result->slice.size > 0;

    if (has_records && read->isolation == READ_REPLICA) {
        followed->lent = result->slice.first_offset;
        followed->lent_epoch = partition->role.leader_epoch;
        partition_note_lent(partition);
    }
    if (status == READ_COLD) {
        followed->prefetching = true;
        followed->subscription->prefetches++;
        partition_read_wait(subscription_env(followed->subscription), &followed->cold, followed_prefetched, followed);
        return false;
    }
    if (has_records && read->isolation != READ_REPLICA) {
        partition_count_consumed(partition, result->slice.size, env_now_ns(read->shard->env));
    }
    if (has_records && followed->stuck) {
        result->first_batch_epoch = followed_first_epoch(followed, &result->slice);
    }
    return true;
}

/* Whether a consumer lacks the partition's high watermark or log start offset. */
static bool consumer_lacks_offsets(const struct partition_fetch *read, struct read_result *result)
{
    partition_fetch_offsets(read, result);
    return result->high_watermark > read->position->known_watermark ||
           result->log_start_offset > read->position->log_start;
}

/* Fills the result with at most `bytes_left` of records. Returns whether the partition has something to report now. */
static bool followed_poll(struct followed *followed, int64_t bytes_left, struct read_result *result)
{
    const struct fetch_position *position = &followed->position;
    const int64_t bytes_max = position->bytes_max < bytes_left ? position->bytes_max : bytes_left;
    struct partition_fetch read = followed_arguments(followed);
    bool throttled;
    bool moved;

    read.download = &followed->download;
    const enum read_status status = partition_fetch_check(&read, result);

    if (status != READ_OK) {
        return status == READ_REJECTED;
    }
    if (followed_wants_producers(followed)) {
        partition_fetch_producers(&read, result);
        return true;
    }
    if (!update_follower_state(followed, false)) {
        return false; /* wait until this node's metadata lists the replica */
    }
    if (read.isolation == READ_REPLICA && position->repairs && followed->applied) {
        partition_fetch_offsets(&read, result);
        result->source_verdict = (int8_t)replica_repair_ask_leader(
            followed->partition, followed->subscription->options.follower_id, position->repair_offset);
        return true;
    }
    if (read.isolation == READ_REPLICA && position->bad_batch) {
        followed->position.bad_batch = false;
        partition_log_suspect(followed->partition->log, position->offset);
    }
    if (read.isolation != READ_REPLICA) {
        partition_note_position(followed->partition, read.owner, position->offset);
    }
    throttled = followed_is_throttled(followed);
    read.bytes_max = bytes_max > 0 ? (size_t)bytes_max : 0;
    moved = read.isolation != READ_REPLICA && consumer_lacks_offsets(&read, result);
    read.offsets_only = partition_fetch_end(&read) <= position->offset || (position->has_records && !moved);
    read.cold = &followed->cold;
    /* Neither node's throttle may hold up commits. What they let pass is still charged. */
    result->joining = followers_is_joining(followed->partition->followers, followed->subscription->options.follower_id,
                                           env_now_ns(read.shard->env));
    if ((!read.offsets_only && throttled && !result->joining && followed_wait_for_throttle(followed)) ||
        !followed_read(followed, &read, result)) {
        return false;
    }
    if (throttled) {
        throttle_take(&read.shard->service->send_throttle, result->slice.size, env_now_ns(read.shard->env));
    }
    return result->error != ERROR_NONE || result->slice.size > 0 || moved;
}

static void subscription_reported(struct env_message *message)
{
    struct fetch_result *report = CONTAINER_OF(message, struct fetch_result, message);

    report->subscription->options.reported(report->subscription->options.context, report);
}

static void subscription_send_report(struct fetch_subscription *subscription, struct fetch_result *report)
{
    subscription->requested = false;
    if (subscription_env(subscription) == subscription->options.home) {
        subscription_reported(&report->message);
        return;
    }
    report->message.deliver = subscription_reported;
    env_post(subscription->options.home, &report->message);
}

/* Whether the follower's position was accepted and this node still leads the partition. While a worker truncates the
 * log the partition is not online; its readers are notified when the log is back. */
static bool followed_is_served(const struct followed *followed)
{
    return followed->applied && followed->partition != NULL && followed->partition->state == PARTITION_ONLINE &&
           followed->partition->role.leader;
}

/* For a partition without records to send: schedules a delayed report if the follower lacks the current high watermark,
 * log start offset or replicated end. */
static void subscription_delay_offsets(struct fetch_subscription *subscription, struct followed *followed)
{
    int64_t start;

    if (!subscription_is_follower(subscription) || !followed_is_served(followed) || !list_empty(&followed->link)) {
        return;
    }
    start = partition_log_start_offset(followed->partition->log);
    if (followed->partition->high_watermark > followed->sent_watermark || start > followed->position.log_start ||
        partition_replicated_end(followed->partition) != followed->sent_replicated) {
        subscription_move(followed, &subscription->late);
        /* Send at once in two cases: DeleteRecords waits for every replica's log start offset, and the previous leader
         * waits for this node's high watermark to acknowledge its last appends. */
        subscription->late_due =
            subscription->late_due || start > followed->sent_start || partition_leads_newly(followed->partition);
        if (!env_timer_active(&subscription->late_timer) && !subscription->late_due) {
            env_timer_start(subscription_env(subscription), &subscription->late_timer,
                            subscription->options.shard->service->nearest ? SUBSCRIPTION_LATE_SHOWN_NS
                                                                          : SUBSCRIPTION_LATE_NS);
        }
    }
}

/* Commits the next item of the result, whose `result` is filled, and remembers the offsets that it reports. */
static void followed_add_item(struct followed *followed, struct fetch_result *report)
{
    struct fetch_result_item *item = &report->items[report->count++];

    item->topic_id = followed->position.topic_id;
    item->partition = followed->position.partition;
    item->offset = followed->position.offset;
    followed->sent_watermark = item->result.high_watermark;
    followed->sent_replicated = item->result.replicated_end;
    followed->sent_start = item->result.log_start_offset;
    report->bytes += (int64_t)(item->result.slice.size + item->result.producers.size);
}

static void subscription_add_ready(struct fetch_subscription *subscription, struct fetch_result *report, uint32_t most)
{
    struct list *link;

    while (report->count < most && (report->bytes < subscription->bytes_max || report->count == 0) &&
           (link = list_take_first(&subscription->ready)) != NULL) {
        struct followed *followed = LIST_ENTRY(link, struct followed, link);

        if (!followed->pending) {
            continue; /* already reported: wait for the reader's next position */
        }
        if (followed->prefetching) {
            continue; /* its own poll has moved the high watermark; the end of the prefetch makes it ready again */
        }
        followed_find_partition(followed);
        if (!followed_poll(followed, subscription->bytes_max - report->bytes, &report->items[report->count].result)) {
            subscription_delay_offsets(subscription, followed);
            continue;
        }
        followed->pending = false;
        followed_add_item(followed, report);
    }
}

/* Adds the delayed offset reports. Any other change to a pending partition moves it from `late` to `ready`. */
static void subscription_add_late(struct fetch_subscription *subscription, struct fetch_result *report, uint32_t most)
{
    struct list *link;

    while (report->count < most && (link = list_take_first(&subscription->late)) != NULL) {
        struct followed *followed = LIST_ENTRY(link, struct followed, link);
        const struct partition_fetch read = followed_arguments(followed);

        if (!followed_is_served(followed)) {
            continue;
        }
        report->items[report->count].result = read_result_of(ERROR_NONE);
        partition_fetch_offsets(&read, &report->items[report->count].result);
        followed_add_item(followed, report);
        /* A follower with a lower log start offset sends a new position once it has deleted those records. */
        followed->pending = followed->sent_start <= followed->position.log_start;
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

/* Reports at the end of the iteration, after its request handlers, which may append more records. */
static void subscription_gather_ended(struct env_message *message)
{
    struct fetch_subscription *subscription = CONTAINER_OF(message, struct fetch_subscription, gather);

    subscription->gathering = false;
    if (subscription->ending) {
        subscription_check_ended(subscription);
    } else {
        env_at_turn_end(subscription_env(subscription), &subscription->report_hook);
    }
}

/* Returns true if the result is held back because the next loop iteration may bring more records. */
static bool subscription_gathers(struct fetch_subscription *subscription)
{
    const uint64_t now_ns = env_now_ns(subscription_env(subscription));
    const bool more = subscription->gather_ns == 0 || subscription->additions != subscription->gathered;

    if (!subscription_is_follower(subscription) || subscription->gathering) {
        return subscription->gathering;
    }
    subscription->gathered = subscription->additions;
    subscription->gather_ns = subscription->gather_ns == 0 ? now_ns : subscription->gather_ns;
    if (more && now_ns - subscription->gather_ns < SUBSCRIPTION_GATHER_NS) {
        subscription->gathering = true;
        subscription->gather.deliver = subscription_gather_ended;
        env_post(subscription_env(subscription), &subscription->gather);
        return true;
    }
    subscription->gather_ns = 0;
    return false;
}

static void subscription_report(void *context)
{
    struct fetch_subscription *subscription = context;
    struct fetch_result *report;
    uint32_t capacity;

    if (!subscription->requested || subscription->ending ||
        (list_empty(&subscription->ready) && !subscription->late_due)) {
        return;
    }
    if (!subscription->late_due && subscription_gathers(subscription)) {
        return;
    }
    capacity = subscription_count(&subscription->ready, FETCH_RESULT_ITEMS_MAX);
    capacity += subscription_count(&subscription->late, FETCH_RESULT_ITEMS_MAX - capacity);
    report = memory_alloc(sizeof(*report) + capacity * sizeof(report->items[0]));
    *report = (struct fetch_result){.subscription = subscription};
    list_init(&report->link);
    subscription_add_ready(subscription, report, capacity);
    if (report->count > 0 || subscription->late_due) {
        subscription_add_late(subscription, report, capacity);
    }
    /* High watermarks that did not fit go into the next result, unless the timer will make them due. */
    subscription->late_due =
        !list_empty(&subscription->late) && (subscription->late_due || !env_timer_active(&subscription->late_timer));
    if (list_empty(&subscription->late)) {
        /* While records keep carrying the offsets, no response is needed for those alone. */
        env_timer_stop(subscription_env(subscription), &subscription->late_timer);
    }
    if (report->count > 0) {
        subscription_send_report(subscription, report);
    } else {
        memory_free(report);
    }
    if (!list_empty(&subscription->ready) && subscription->requested) {
        env_at_turn_end(subscription_env(subscription), &subscription->report_hook);
    }
}

static void subscription_late_is_due(void *context)
{
    struct fetch_subscription *subscription = context;

    subscription->late_due = !list_empty(&subscription->late);
    subscription_report(subscription);
}

/* --- life cycle --- */

struct fetch_subscription *fetch_subscription_create(const struct fetch_subscription_options *options)
{
    struct fetch_subscription *subscription = memory_alloc_zero(1, sizeof(*subscription));

    subscription->options = *options;
    map_init(&subscription->partitions);
    list_init(&subscription->updates);
    list_init(&subscription->ready);
    list_init(&subscription->late);
    list_init(&subscription->throttled);
    list_init(&subscription->update_step.link);
    subscription->update_step.run = subscription_apply_updates;
    env_hook_init(&subscription->report_hook, subscription_report, subscription);
    env_timer_init(&subscription->late_timer, subscription_late_is_due, subscription);
    env_timer_init(&subscription->throttle_timer, subscription_throttle_expired, subscription);
    return subscription;
}

void fetch_subscription_send(struct fetch_subscription *subscription, struct fetch_update *update)
{
    update->subscription = subscription;
    if (subscription_env(subscription) == subscription->options.home) {
        subscription_update_arrived(&update->message);
        return;
    }
    update->message.deliver = subscription_update_arrived;
    env_post(subscription_env(subscription), &update->message);
}

static void subscription_ended(struct env_message *message)
{
    struct fetch_subscription *subscription = CONTAINER_OF(message, struct fetch_subscription, end);
    const struct fetch_subscription_options options = subscription->options;

    memory_free(subscription);
    options.ended(options.context);
}

static void subscription_check_ended(struct fetch_subscription *subscription)
{
    if (subscription->ending && subscription->prefetches == 0 && !subscription->gathering) {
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
    env_step_cancel(&subscription->update_step);
    env_hook_cancel(&subscription->report_hook);
    env_timer_stop(subscription_env(subscription), &subscription->late_timer);
    env_timer_stop(subscription_env(subscription), &subscription->throttle_timer);
    while ((link = list_take_first(&subscription->updates)) != NULL) {
        memory_free(LIST_ENTRY(link, struct fetch_update, link));
    }
    while ((followed = map_next(&subscription->partitions, &at)) != NULL) {
        followed_free(followed);
    }
    map_deinit(&subscription->partitions);
    subscription_check_ended(subscription);
}

void fetch_subscription_end(struct fetch_subscription *subscription)
{
    subscription->end.deliver = subscription_end_arrived;
    env_post(subscription_env(subscription), &subscription->end);
}

void fetch_result_free(struct fetch_result *report)
{
    for (uint32_t i = 0; i < report->count; i++) {
        read_result_release(&report->items[i].result);
    }
    memory_free(report);
}
