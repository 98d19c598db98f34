/* The feeds of a reader, from home. */
#include "storage-node/server/fetch/fetch_subscriber.h"

#include "common/base/assert.h"
#include "common/base/memory.h"
#include "storage-node/server/shard/shard.h"

#include <string.h>

struct reader_feed {
    struct partition_feed *feed; /* NULL: the reader follows nothing there */
    struct feed_order *order;    /* the next; NULL: there is nothing to say yet */
    uint32_t room;               /* for wishes in it */
    bool asked;                  /* for a report that was not taken yet */
};

void feed_reader_init(struct feed_reader *reader)
{
    list_init(&reader->reports);
    reader->feed_count = 0;
    reader->ending = false;
    reader->feeds = memory_alloc_zero(reader->home->count, sizeof(*reader->feeds));
}

static void reader_free_if_done(struct feed_reader *reader)
{
    struct list *link;

    if (!reader->ending || reader->feed_count > 0) {
        return;
    }
    while ((link = list_take_first(&reader->reports)) != NULL) {
        feed_report_free(LIST_ENTRY(link, struct feed_report, link));
    }
    for (uint32_t i = 0; i < reader->home->count; i++) {
        memory_free(reader->feeds[i].order);
    }
    memory_free(reader->feeds);
    reader->ended(reader);
}

static void reader_feed_reported(void *context, struct feed_report *report)
{
    struct feed_reader *reader = context;

    list_append(&reader->reports, &report->link);
    if (!reader->ending) {
        reader->reported(reader);
    }
}

static void reader_feed_ended(void *context, struct partition_feed *feed)
{
    struct feed_reader *reader = context;

    partition_feed_destroy(feed);
    reader->feed_count--;
    reader_free_if_done(reader);
}

/* The loop's next order, with room for another wish. */
static struct feed_order *reader_next_order(struct reader_feed *feed)
{
    if (feed->order == NULL) {
        feed->room = 1;
        feed->order = feed_order_create(feed->room);
    } else if (feed->order->count == feed->room) {
        struct feed_order *larger = feed_order_create(feed->room * 2);

        memcpy(larger->wishes, feed->order->wishes, feed->order->count * sizeof(larger->wishes[0]));
        larger->count = feed->order->count;
        memory_free(feed->order);
        feed->order = larger;
        feed->room *= 2;
    }
    return feed->order;
}

void feed_reader_wish(struct feed_reader *reader, const struct feed_wish *wish)
{
    struct feed_order *order =
        reader_next_order(&reader->feeds[shard_of(reader->home, wish->topic_id, wish->partition)]);

    order->wishes[order->count++] = *wish;
}

static void reader_send(struct feed_reader *reader, uint32_t loop)
{
    struct reader_feed *feed = &reader->feeds[loop];
    struct feed_order *order = feed->order;
    const struct partition_feed_options options = {
        .shard = shard_at(reader->home, loop),
        .home = reader->home->env,
        .follower_id = reader->follower_id,
        .broker_epoch = reader->broker_epoch,
        .reported = reader_feed_reported,
        .ended = reader_feed_ended,
        .context = reader,
    };

    if (feed->feed == NULL) {
        feed->feed = partition_feed_create(&options);
        reader->feed_count++;
    }
    feed->order = NULL;
    partition_feed_send(feed->feed, order);
}

void feed_reader_order(struct feed_reader *reader, bool report, int64_t bytes_max)
{
    ASSERT(!reader->ending);
    for (uint32_t i = 0; i < reader->home->count; i++) {
        struct reader_feed *feed = &reader->feeds[i];
        const bool ask = report && !feed->asked && (feed->order != NULL || feed->feed != NULL);

        if (ask && feed->order == NULL) {
            feed->order = feed_order_create(0);
        }
        if (feed->order != NULL) {
            feed->order->report = ask;
            feed->order->bytes_max = bytes_max;
            feed->asked = feed->asked || ask;
            reader_send(reader, i);
        }
    }
}

uint32_t feed_reader_count(const struct feed_reader *reader)
{
    uint32_t count = 0;

    LIST_EACH(link, &reader->reports)
    {
        count += LIST_ENTRY(link, struct feed_report, link)->count;
    }
    return count;
}

struct feed_report *feed_reader_take(struct feed_reader *reader, int64_t bytes_left)
{
    struct feed_report *report;

    if (list_empty(&reader->reports)) {
        return NULL;
    }
    report = LIST_ENTRY(reader->reports.next, struct feed_report, link);
    if (report->bytes > bytes_left) {
        return NULL;
    }
    list_remove(&report->link);
    for (uint32_t i = 0; i < reader->home->count; i++) {
        if (reader->feeds[i].feed == report->feed) {
            reader->feeds[i].asked = false;
        }
    }
    return report;
}

void feed_reader_end(struct feed_reader *reader)
{
    reader->ending = true;
    for (uint32_t i = 0; i < reader->home->count; i++) {
        if (reader->feeds[i].feed != NULL) {
            partition_feed_end(reader->feeds[i].feed);
        }
    }
    reader_free_if_done(reader);
}
