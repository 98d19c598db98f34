/* See ring.h. With IORING_SETUP_DEFER_TASKRUN the kernel never interrupts the loop's thread: it signals the wake
 * descriptor, and posts the completions when the loop asks for them. */
#include "common/runtime/ring.h"

#include "common/base/assert.h"
#include "common/base/memory.h"
#include "common/runtime/loop.h"

#include <errno.h>
#include <linux/io_uring.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

/* Newer than the headers of some systems. */
#ifndef IORING_SETUP_DEFER_TASKRUN
#define IORING_SETUP_SINGLE_ISSUER (1U << 12)
#define IORING_SETUP_DEFER_TASKRUN (1U << 13)
#endif

/* A loop has one write in flight for each log directory. */
#define RING_ENTRIES ENV_DRIVES_MAX
/* A completion's signal can get lost. On an idle loop the write would then wait for unrelated traffic. */
#define RING_POLL_NS (50 * NS_PER_MS)

struct ring {
    struct runtime_loop *loop;
    struct turn_event woken;
    struct env_timer poll; /* runs while writes are in flight */
    int descriptor;
    struct io_uring_params layout;
    uint8_t *queues; /* shared with the kernel, as is `entries` */
    struct io_uring_sqe *entries;
    unsigned in_flight;
};

/* The submission queue's array follows the completions in the same mapping. */
static size_t ring_queues_size(const struct ring *ring)
{
    return ring->layout.sq_off.array + ring->layout.sq_entries * sizeof(uint32_t);
}

static size_t ring_entries_size(const struct ring *ring)
{
    return ring->layout.sq_entries * sizeof(*ring->entries);
}

static uint32_t *ring_word(const struct ring *ring, uint32_t offset)
{
    return (uint32_t *)(void *)(ring->queues + offset);
}

static void *ring_map(const struct ring *ring, size_t size, off_t offset)
{
    void *mapped = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_SHARED, ring->descriptor, offset);

    return mapped != MAP_FAILED ? mapped : NULL;
}

static void ring_free(struct ring *ring)
{
    if (ring->queues != NULL) {
        (void)munmap(ring->queues, ring_queues_size(ring));
    }
    if (ring->entries != NULL) {
        (void)munmap(ring->entries, ring_entries_size(ring));
    }
    (void)close(ring->descriptor);
    memory_free(ring);
}

/* `result` is the number of bytes written, or a negative errno. */
static void ring_complete(struct ring *ring, struct durable_write *write, int32_t result)
{
    const bool whole = result >= 0 && (size_t)result == write->data.size;

    ring->in_flight--;
    /* A short write, or one that the kernel has not begun. No sync has failed, so a worker may write it again. */
    if (!whole && (result >= 0 || result == -EINVAL || result == -EOPNOTSUPP || result == -EAGAIN ||
                   result == -EINTR || result == -ECANCELED)) {
        workers_queue(ring->loop, ENV_LANE_SYNC, &write->job);
        return;
    }
    write->status = whole ? STATUS_OK : status_from_errno(-result);
    if (write->status != STATUS_OK && write->status != STATUS_NO_SPACE) {
        write->status = STATUS_IO;
    }
    inbox_push(ring->loop, &ring->loop->finished, &write->job.link);
}

/* Takes the completions that have arrived, after waiting for `least` of them or for a signal. */
static void ring_collect(struct ring *ring, unsigned least)
{
    const struct io_uring_cqe *completions = (const void *)(ring->queues + ring->layout.cq_off.cqes);
    uint32_t *head = ring_word(ring, ring->layout.cq_off.head);

    (void)syscall(SYS_io_uring_enter, ring->descriptor, 0, least, IORING_ENTER_GETEVENTS, NULL, 0L);
    while (*head != __atomic_load_n(ring_word(ring, ring->layout.cq_off.tail), __ATOMIC_ACQUIRE)) {
        const struct io_uring_cqe completion = completions[*head % ring->layout.cq_entries];
        struct durable_write *write;

        memcpy((void *)&write, &completion.user_data, sizeof(struct durable_write *));
        __atomic_store_n(head, *head + 1, __ATOMIC_RELEASE);
        ring_complete(ring, write, completion.res);
    }
}

static void ring_handle_wake(struct turn_event *event)
{
    struct ring *ring = CONTAINER_OF(event, struct ring, woken);

    ring_collect(ring, 0);
    (void)workers_finish_all(ring->loop);
}

static void ring_poll(void *context)
{
    struct ring *ring = context;

    if (ring->in_flight > 0) {
        ring_on_wake(ring->loop);
        env_timer_start(&ring->loop->env, &ring->poll, RING_POLL_NS);
    }
}

/* Leaves loop->ring NULL if the system refuses. */
static void ring_open(struct runtime_loop *loop)
{
    struct io_uring_params layout = {.flags = IORING_SETUP_SINGLE_ISSUER | IORING_SETUP_DEFER_TASKRUN};
    const int descriptor = (int)syscall(SYS_io_uring_setup, RING_ENTRIES, &layout);
    struct ring *ring;

    loop->ring_refused = descriptor >= 0 || (errno != EMFILE && errno != ENFILE);
    if (descriptor < 0) {
        return;
    }
    ring = memory_alloc(sizeof(*ring));
    *ring = (struct ring){.loop = loop, .descriptor = descriptor, .layout = layout};
    turn_event_init(&ring->woken, ring_handle_wake);
    env_timer_init(&ring->poll, ring_poll, ring);
    ring->queues = ring_map(ring, ring_queues_size(ring), IORING_OFF_SQ_RING);
    ring->entries = ring_map(ring, ring_entries_size(ring), IORING_OFF_SQES);
    if (ring->queues == NULL || ring->entries == NULL ||
        syscall(SYS_io_uring_register, descriptor, IORING_REGISTER_EVENTFD, &loop->wake_descriptor, 1) != 0) {
        ring_free(ring);
        return;
    }
    loop->ring = ring;
    loop->ring_refused = false;
}

bool ring_submit(struct runtime_loop *loop, struct durable_write *write)
{
    struct ring *ring;
    uint32_t *tail;

    /* Through the page cache, the sync might run on this thread. */
    if (!loop->running || loop->draining || !disk_file_is_direct(write->file) || write->data.size > INT32_MAX) {
        return false;
    }
    if (loop->ring == NULL && !loop->ring_refused) {
        ring_open(loop);
    }
    ring = loop->ring;
    if (ring == NULL || ring->in_flight == RING_ENTRIES) {
        return false;
    }
    /* The kernel consumes an entry within the call, so the first serves every write. The array of indexes is zeros. */
    ring->entries[0] = (struct io_uring_sqe){.opcode = IORING_OP_WRITE,
                                             .fd = disk_file_descriptor(write->file),
                                             .off = write->offset,
                                             .addr = (uintptr_t)write->data.data,
                                             .len = (uint32_t)write->data.size,
                                             .rw_flags = RWF_DSYNC};
    memcpy(&ring->entries[0].user_data, (const void *)&write, sizeof(struct durable_write *));
    tail = ring_word(ring, ring->layout.sq_off.tail);
    __atomic_store_n(tail, *tail + 1, __ATOMIC_RELEASE);
    if (syscall(SYS_io_uring_enter, ring->descriptor, 1, 0, 0, NULL, 0L) != 1) {
        __atomic_store_n(tail, *tail - 1, __ATOMIC_RELEASE);
        ASSERT(*tail == *ring_word(ring, ring->layout.sq_off.head));
        return false;
    }
    ring->in_flight++;
    if (!env_timer_active(&ring->poll)) {
        env_timer_start(&loop->env, &ring->poll, RING_POLL_NS);
    }
    return true;
}

void ring_on_wake(struct runtime_loop *loop)
{
    if (loop->ring != NULL && loop->ring->in_flight > 0) {
        turn_event_queue(&loop->ready, &loop->ring->woken);
    }
}

void ring_close(struct runtime_loop *loop)
{
    struct ring *ring = loop->ring;

    if (ring != NULL) {
        while (ring->in_flight > 0) {
            ring_collect(ring, 1);
        }
        env_timer_stop(&loop->env, &ring->poll);
        turn_event_cancel(&ring->woken);
        ring_free(ring);
        loop->ring = NULL;
    }
}
