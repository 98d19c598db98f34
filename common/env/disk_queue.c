/* See disk_queue.h. Loops update the device's estimates without a lock, so one update may overwrite another. The
 * demands are counts, and exact. */
#include "common/env/disk_queue.h"

#include "common/base/assert.h"
#include "common/base/memory.h"
#include "common/base/threshold.h"

#include <stdatomic.h>

/* A smaller request would use up a cloud disk's operations before its bandwidth. */
#define SLICE_MIN THRESHOLD("disk_queue.slice_bytes", 128U << 10, 200, 8000)
#define WINDOW_MIN (2 * SLICE_MIN)
#define WINDOW_MAX (WINDOW_MIN * THRESHOLD("disk_queue.window_factor", 128U, 1, 4))
/* What a request counts as at least, because a device also limits their number. */
#define REQUEST_MIN (SLICE_MIN / 4)
/* A write should take twice as long as on the free device, but may always take this long. */
#define GOAL_MIN_NS UINT64_C(5000000)
/* The estimate for the free device falls by this part of the difference to a quicker write. It rises after so many
 * writes have missed the goal. */
#define FREE_WEIGHT 4
#define MISSES_MAX 16
/* The window grows by at most this part of a quick write, because a cloud disk allows short bursts beyond its rate. */
#define WINDOW_GROWTH 16
/* A long wait is forgotten after so many times its length. */
#define ROUND_FADE 8
#define LIGHT_WRITER_NS UINT64_C(2000000000)

struct disk_device {
    _Atomic uint32_t queues;
    _Atomic uint32_t demands[DISK_CLASS_COUNT]; /* requests that wait or are in flight, of all loops */
    _Atomic uint32_t window;                    /* bytes */
    _Atomic uint64_t free_ns;                   /* the duration of a write without a queue; 0: it meets the goal */
    _Atomic uint32_t misses;
    _Atomic uint64_t round_faded_ns;            /* when the longest recent wait will have faded */
    _Atomic uint64_t light_until_ns;
};

struct class_queue {
    struct list turns;
    uint32_t demand;
    uint64_t in_flight; /* bytes */
};

struct disk_queue {
    struct disk_device *device;
    struct class_queue classes[DISK_CLASS_COUNT];
};

struct disk_queue *disk_queue_create(const struct disk_queue *peer)
{
    struct disk_queue *queue = memory_alloc_zero(1, sizeof(*queue));

    queue->device = peer != NULL ? peer->device : memory_alloc_zero(1, sizeof(*queue->device));
    queue->device->queues++;
    queue->device->window = WINDOW_MIN;
    for (size_t i = 0; i < DISK_CLASS_COUNT; i++) {
        list_init(&queue->classes[i].turns);
    }
    return queue;
}

void disk_queue_destroy(struct disk_queue *queue)
{
    if (atomic_fetch_sub(&queue->device->queues, 1) == 1) {
        memory_free(queue->device);
    }
    memory_free(queue);
}

static void demand_add(struct disk_queue *queue, enum disk_class class)
{
    queue->classes[class].demand++;
    atomic_fetch_add(&queue->device->demands[class], 1);
}

static void demand_remove(struct disk_queue *queue, enum disk_class class)
{
    ASSERT(queue->classes[class].demand > 0);
    queue->classes[class].demand--;
    atomic_fetch_sub(&queue->device->demands[class], 1);
}

/* This loop's part of the window for a class, if it had one more request. Commits do not share theirs: their syncs
 * are small, so half of it would not carry a live load that is a fraction of the bandwidth. */
static uint64_t share_of(const struct disk_queue *queue, enum disk_class class)
{
    const struct disk_device *device = queue->device;
    uint64_t classes = 1;

    for (size_t i = 0; i < DISK_CLASS_COUNT && class != DISK_CLASS_COMMIT; i++) {
        classes += i != class && device->demands[i] > 0 ? 1 : 0;
    }
    return device->window * (queue->classes[class].demand + UINT64_C(1)) / (classes * (device->demands[class] + 1));
}

static bool has_room(const struct disk_queue *queue, enum disk_class class)
{
    const uint64_t in_flight = queue->classes[class].in_flight;

    return in_flight == 0 || in_flight + (SLICE_MIN / 2) <= share_of(queue, class);
}

bool disk_queue_admits(const struct disk_queue *queue, enum disk_class class)
{
    return list_empty(&queue->classes[class].turns) && has_room(queue, class);
}

/* Syncs that passed waiting turns would keep the window full for ever. */
bool disk_queue_admits_sync(const struct disk_queue *queue, enum disk_class class, uint64_t now_ns)
{
    return list_empty(&queue->classes[class].turns) &&
           (now_ns >= queue->device->light_until_ns || has_room(queue, class));
}

void disk_queue_wait(struct disk_queue *queue, struct disk_turn *turn, enum disk_class class)
{
    ASSERT(list_empty(&turn->link));
    turn->class = class;
    list_append(&queue->classes[class].turns, &turn->link);
    demand_add(queue, class);
}

void disk_queue_keep_turn(struct disk_grant grant, struct disk_turn *turn)
{
    disk_queue_wait(grant.queue, turn, grant.class);
    list_remove(&turn->link);
    list_insert_before(grant.queue->classes[grant.class].turns.next, &turn->link);
}

void disk_queue_leave(struct disk_queue *queue, struct disk_turn *turn)
{
    if (!list_empty(&turn->link)) {
        list_remove(&turn->link);
        demand_remove(queue, turn->class);
    }
}

/* Two requests in flight keep the device busy while the loop replaces one. */
uint32_t disk_queue_slice(const struct disk_queue *queue, enum disk_class class)
{
    const uint64_t half = share_of(queue, class) / 2;

    return UINT32_C(1) << (63 - __builtin_clzll(half > SLICE_MIN ? half : SLICE_MIN));
}

struct disk_grant disk_queue_begin(struct disk_queue *queue, enum disk_class class, uint32_t bytes, uint64_t left)
{
    struct class_queue *own = &queue->classes[class];
    const struct disk_grant grant = {.queue = queue,
                                     .class = class,
                                     .bytes = bytes > REQUEST_MIN ? bytes : REQUEST_MIN,
                                     .limited = left > 0 || !list_empty(&own->turns)};

    own->in_flight += grant.bytes;
    demand_add(queue, class);
    return grant;
}

static uint64_t goal_of(const struct disk_device *device)
{
    const uint64_t doubled_ns = 2 * device->free_ns;

    return doubled_ns > GOAL_MIN_NS ? doubled_ns : GOAL_MIN_NS;
}

/* Writes that keep missing the goal with the smallest window show what the device, or its light writers, make them
 * take. A smaller window could not help, and would only starve the work. */
static void measure_free_device(struct disk_device *device, uint64_t write_ns)
{
    const uint64_t free_ns = device->free_ns;
    const uint32_t misses = device->window == WINDOW_MIN && write_ns > goal_of(device) ? device->misses + 1
                                                                                       : device->misses * 3 / 4;

    device->misses = misses % MISSES_MAX;
    if (misses == MISSES_MAX) {
        device->free_ns = write_ns;
    } else if (write_ns < free_ns) {
        device->free_ns = free_ns - ((free_ns - write_ns) / FREE_WEIGHT);
    }
}

/* The duration is proportional to the bytes in flight, so a write that misses the goal shows how many were too many. */
static void adapt_window(struct disk_grant grant, uint64_t write_ns)
{
    struct disk_device *device = grant.queue->device;
    const uint64_t goal_ns = goal_of(device);
    int64_t window = device->window;

    if (write_ns > goal_ns) {
        window -= (int64_t)(grant.bytes - (grant.bytes * goal_ns / write_ns)) / 2;
    } else if (grant.limited) {
        window += grant.bytes / WINDOW_GROWTH;
    }
    device->window = window < WINDOW_MIN ? WINDOW_MIN : window > WINDOW_MAX ? WINDOW_MAX : (uint32_t)window;
}

void disk_queue_end(struct disk_grant grant, uint64_t write_ns)
{
    if (grant.queue == NULL) {
        return;
    }
    struct class_queue *own = &grant.queue->classes[grant.class];

    ASSERT(own->in_flight >= grant.bytes);
    own->in_flight -= grant.bytes;
    demand_remove(grant.queue, grant.class);
    if (write_ns > 0) {
        measure_free_device(grant.queue->device, write_ns);
        adapt_window(grant, write_ns);
    }
    while (!list_empty(&own->turns) && has_room(grant.queue, grant.class)) {
        struct disk_turn *turn = LIST_ENTRY(own->turns.next, struct disk_turn, link);

        disk_queue_leave(grant.queue, turn);
        turn->start(turn);
    }
    ASSERT(list_empty(&own->turns) || own->in_flight > 0); /* otherwise nothing would start them */
}

/* Rarely stored, so that the loops can share the cache line. */
void disk_queue_note_light_write(struct disk_queue *queue, uint64_t now_ns)
{
    if (now_ns + (LIGHT_WRITER_NS * 3 / 4) > queue->device->light_until_ns) {
        queue->device->light_until_ns = now_ns + LIGHT_WRITER_NS;
    }
}

void disk_queue_note_durable(struct disk_queue *queue, uint64_t waited_ns, uint64_t now_ns)
{
    const uint64_t faded_ns = now_ns + (ROUND_FADE * (waited_ns < DISK_ROUND_MAX_NS ? waited_ns : DISK_ROUND_MAX_NS));

    if (faded_ns > queue->device->round_faded_ns) {
        atomic_store_explicit(&queue->device->round_faded_ns, faded_ns, memory_order_relaxed);
    }
}

uint64_t disk_queue_round_ns(const struct disk_queue *queue, uint64_t now_ns)
{
    const uint64_t faded_ns = queue->device->round_faded_ns;
    const uint64_t round_ns = faded_ns > now_ns ? (faded_ns - now_ns) / ROUND_FADE : 0;

    return round_ns < DISK_ROUND_MAX_NS ? round_ns : DISK_ROUND_MAX_NS; /* another loop's clock may be ahead */
}
