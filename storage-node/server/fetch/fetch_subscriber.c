/* See fetch_subscriber.h. */
#include "storage-node/server/fetch/fetch_subscriber.h"

#include "common/base/assert.h"
#include "common/base/memory.h"
#include "storage-node/server/shard/shard.h"

struct subscription_slot {
    struct fetch_subscription *subscription; /* NULL: nothing was ever sent to this loop */
    struct fetch_update *update;             /* the next update; NULL: none yet */
    uint32_t capacity;                       /* of `update`, in positions */
    bool requested;                          /* a result was requested and not taken yet */
};

void fetch_subscriber_init(struct fetch_subscriber *reader)
{
    list_init(&reader->reports);
    reader->subscription_count = 0;
    reader->ending = false;
    reader->subscriptions = memory_alloc_zero(reader->home->count, sizeof(*reader->subscriptions));
}

static void reader_free_if_done(struct fetch_subscriber *reader)
{
    struct list *link;

    if (!reader->ending || reader->subscription_count > 0) {
        return;
    }
    while ((link = list_take_first(&reader->reports)) != NULL) {
        fetch_result_free(LIST_ENTRY(link, struct fetch_result, link));
    }
    for (uint32_t i = 0; i < reader->home->count; i++) {
        memory_free(reader->subscriptions[i].update);
    }
    memory_free(reader->subscriptions);
    reader->ended(reader);
}

static void reader_result_arrived(void *context, struct fetch_result *report)
{
    struct fetch_subscriber *reader = context;

    list_append(&reader->reports, &report->link);
    if (!reader->ending) {
        reader->reported(reader);
    }
}

static void reader_subscription_ended(void *context)
{
    struct fetch_subscriber *reader = context;

    reader->subscription_count--;
    reader_free_if_done(reader);
}

void fetch_subscriber_add_position(struct fetch_subscriber *reader, const struct fetch_position *fetch_position)
{
    struct subscription_slot *slot =
        &reader->subscriptions[shard_of(reader->home, fetch_position->topic_id, fetch_position->partition)];
    const size_t position_size = sizeof(slot->update->positions[0]);

    if (slot->update == NULL) {
        slot->capacity = 1;
        slot->update = memory_alloc_zero(1, sizeof(*slot->update) + position_size);
    } else if (slot->update->count == slot->capacity) {
        slot->capacity *= 2;
        slot->update = memory_resize(slot->update, 1, sizeof(*slot->update) + (slot->capacity * position_size));
    }
    slot->update->positions[slot->update->count++] = *fetch_position;
}

static void reader_send(struct fetch_subscriber *reader, uint32_t loop)
{
    struct subscription_slot *subscription = &reader->subscriptions[loop];
    struct fetch_update *update = subscription->update;
    const struct fetch_subscription_options options = {
        .shard = shard_at(reader->home, loop),
        .home = reader->home->env,
        .follower_id = reader->follower_id,
        .broker_epoch = reader->broker_epoch,
        .owner = reader->owner,
        .committed = reader->committed,
        .reported = reader_result_arrived,
        .ended = reader_subscription_ended,
        .context = reader,
    };

    if (subscription->subscription == NULL) {
        subscription->subscription = fetch_subscription_create(&options);
        reader->subscription_count++;
    }
    subscription->update = NULL;
    fetch_subscription_send(subscription->subscription, update);
}

void fetch_subscriber_send_updates(struct fetch_subscriber *reader, bool report, int64_t bytes_max)
{
    ASSERT(!reader->ending);
    for (uint32_t i = 0; i < reader->home->count; i++) {
        struct subscription_slot *subscription = &reader->subscriptions[i];
        const bool ask =
            report && !subscription->requested && (subscription->update != NULL || subscription->subscription != NULL);

        if (ask && subscription->update == NULL) {
            subscription->update = memory_alloc_zero(1, sizeof(*subscription->update));
        }
        if (subscription->update != NULL) {
            subscription->update->report = ask;
            subscription->update->bytes_max = bytes_max;
            subscription->requested = subscription->requested || ask;
            reader_send(reader, i);
        }
    }
}

uint32_t fetch_subscriber_count(const struct fetch_subscriber *reader)
{
    uint32_t count = 0;

    LIST_EACH(link, &reader->reports)
    {
        count += LIST_ENTRY(link, struct fetch_result, link)->count;
    }
    return count;
}

void fetch_subscriber_release(struct rpc_request *request)
{
    while (request->release_context != NULL) {
        struct fetch_result *report = request->release_context;

        request->release_context = report->next;
        fetch_result_free(report);
    }
}

struct fetch_result *fetch_subscriber_pop(struct fetch_subscriber *reader, int64_t bytes_max)
{
    struct fetch_result *report;

    if (list_empty(&reader->reports)) {
        return NULL;
    }
    report = LIST_ENTRY(reader->reports.next, struct fetch_result, link);
    if (report->bytes > bytes_max) {
        return NULL;
    }
    list_remove(&report->link);
    for (uint32_t i = 0; i < reader->home->count; i++) {
        if (reader->subscriptions[i].subscription == report->subscription) {
            reader->subscriptions[i].requested = false;
        }
    }
    return report;
}

struct fetch_result *fetch_subscriber_take(struct fetch_subscriber *reader, struct rpc_request *request,
                                           int64_t *bytes_left)
{
    struct fetch_result *report =
        fetch_subscriber_pop(reader, request->release_context != NULL ? *bytes_left : INT64_MAX);

    if (report != NULL) {
        *bytes_left -= report->bytes;
        report->next = request->release_context;
        request->release_context = report;
        request->release = fetch_subscriber_release;
    }
    return report;
}

void fetch_subscriber_end(struct fetch_subscriber *reader)
{
    reader->ending = true;
    for (uint32_t i = 0; i < reader->home->count; i++) {
        if (reader->subscriptions[i].subscription != NULL) {
            fetch_subscription_end(reader->subscriptions[i].subscription);
        }
    }
    reader_free_if_done(reader);
}
