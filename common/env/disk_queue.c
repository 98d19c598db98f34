/* See disk_queue.h. */
#include "common/env/disk_queue.h"

#include "common/base/assert.h"
#include "common/base/memory.h"
#include "common/env/env.h"

#include <stdatomic.h>

/* Two requests in flight keep the disk busy while one of them is replaced. */
#define WINDOW_MIN (2 * DISK_SLICE_MIN)
#define WINDOW_MAX (WINDOW_MIN * THRESHOLD("disk_queue.window_factor", 128U, 1, 4))
/* On a quick disk a shorter queue would run empty while a worker waits for a processor. */
#define QUEUE_MIN_NS (4 * NS_PER_MS)
#define LIGHT_WRITER_MIN_NS (100 * NS_PER_MS)
#define LIGHT_WRITER_NS (2 * NS_PER_SECOND)

/* Writes that have come without a long pause. */
struct recent_writes {
    _Atomic uint64_t first_ns;
    _Atomic uint64_t last_ns;
    _Atomic uint64_t until_ns; /* they count until then */
};

struct disk_device {
    _Atomic uint32_t queues;
    _Atomic uint32_t demands[DISK_CLASS_COUNT]; /* requests that wait or are in flight, of all loops */
    _Atomic int syncs;
    struct recent_writes light;
    struct recent_writes commits;
    struct disk_estimate estimate;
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

struct disk_estimate *disk_queue_estimate(const struct disk_queue *queue)
{
    return &queue->device->estimate;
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

/* While the window is what limits the rate, the disk has no queue and the rate doubles with each measurement. */
static uint64_t window_of(const struct disk_estimate *estimate)
{
    const uint64_t doubled_ns = 2 * estimate->latency_ns;
    const uint64_t queue_us = (doubled_ns > QUEUE_MIN_NS ? doubled_ns : QUEUE_MIN_NS) / 1000;
    const uint64_t window = estimate->bytes_per_second / 1000 * queue_us / 1000;

    return window < WINDOW_MIN ? WINDOW_MIN : window > WINDOW_MAX ? WINDOW_MAX : window;
}

static unsigned other_classes(const struct disk_device *device, enum disk_class class)
{
    unsigned count = 0;

    for (size_t i = 0; i < DISK_CLASS_COUNT; i++) {
        count += i != class && device->demands[i] > 0 ? 1 : 0;
    }
    return count;
}

/* Commits do not share their window: half of it would not carry a live load that is a fraction of the bandwidth. */
uint32_t disk_queue_share(const struct disk_queue *queue, enum disk_class class)
{
    const struct disk_device *device = queue->device;
    const uint64_t classes = 1 + (class > DISK_CLASS_FLOOD ? other_classes(device, class) : 0);
    const uint64_t share = window_of(&device->estimate) * (queue->classes[class].demand + UINT64_C(1)) /
                           (classes * (device->demands[class] + 1));

    return share > DISK_SLICE_MIN ? (uint32_t)share : DISK_SLICE_MIN;
}

static bool has_room(const struct disk_queue *queue, enum disk_class class)
{
    return queue->classes[class].in_flight + (DISK_SLICE_MIN / 2) <= disk_queue_share(queue, class);
}

bool disk_queue_admits(const struct disk_queue *queue, enum disk_class class)
{
    return list_empty(&queue->classes[class].turns) && has_room(queue, class);
}

void disk_queue_wait(struct disk_queue *queue, struct disk_turn *turn, enum disk_class class)
{
    ASSERT(list_empty(&turn->link));
    list_append(&queue->classes[class].turns, &turn->link);
    demand_add(queue, class);
}

struct disk_grant disk_queue_begin(struct disk_queue *queue, enum disk_class class, uint32_t bytes)
{
    queue->classes[class].in_flight += bytes;
    demand_add(queue, class);
    return (struct disk_grant){.queue = queue, .class = class, .bytes = bytes};
}

void disk_queue_end(struct disk_grant grant)
{
    struct class_queue *own = &grant.queue->classes[grant.class];

    ASSERT(own->in_flight >= grant.bytes);
    own->in_flight -= grant.bytes;
    demand_remove(grant.queue, grant.class);
    while (!list_empty(&own->turns) && has_room(grant.queue, grant.class)) {
        struct disk_turn *turn = LIST_ENTRY(list_take_first(&own->turns), struct disk_turn, link);

        demand_remove(grant.queue, grant.class);
        turn->start(turn);
    }
    ASSERT(list_empty(&own->turns) || own->in_flight > 0); /* otherwise nothing would start them */
}

/* A flood begins with light writes too. So they are remembered only for about as long as they have been coming. The
 * times are rarely stored, so that the loops can share the cache line. */
static void recent_writes_note(struct recent_writes *writes, uint64_t now_ns)
{
    const uint64_t last_ns = writes->last_ns;

    if (now_ns >= last_ns + (LIGHT_WRITER_MIN_NS / 2)) {
        const uint64_t first_ns = now_ns < last_ns + LIGHT_WRITER_NS ? writes->first_ns : now_ns;
        const uint64_t hold_ns = LIGHT_WRITER_MIN_NS + (now_ns > first_ns ? now_ns - first_ns : 0);

        writes->first_ns = first_ns;
        writes->last_ns = now_ns;
        writes->until_ns = now_ns + (hold_ns < LIGHT_WRITER_NS ? hold_ns : LIGHT_WRITER_NS);
    }
}

void disk_queue_note_light_write(struct disk_queue *queue, uint64_t now_ns)
{
    recent_writes_note(&queue->device->light, now_ns);
}

void disk_queue_note_commit(struct disk_queue *queue, uint64_t now_ns)
{
    recent_writes_note(&queue->device->commits, now_ns);
}

bool disk_queue_is_shared(const struct disk_queue *queue, enum disk_class class, uint64_t now_ns)
{
    const struct disk_device *device = queue->device;

    return now_ns < device->light.until_ns || (class != DISK_CLASS_COMMIT && now_ns < device->commits.until_ns) ||
           other_classes(device, class) > 0;
}

bool disk_queue_has_requests(const struct disk_queue *queue, enum disk_class class)
{
    return queue->device->demands[class] > 0;
}

void disk_queue_count_syncs(struct disk_queue *queue, int change)
{
    atomic_fetch_add(&queue->device->syncs, change);
}

bool disk_queue_is_empty(const struct disk_queue *queue)
{
    return other_classes(queue->device, DISK_CLASS_COUNT) == 0 && queue->device->syncs == 0;
}
