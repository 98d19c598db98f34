/* See slots.h. */
#include "common/http/slots.h"

#include "common/base/fair_limit.h"
#include "common/base/memory.h"
#include "common/env/env.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <pthread.h>
#include <sys/socket.h>
#include <time.h>

/* A connection has this long for its request or its response. A burst of ordinary requests therefore only queues. */
#define GRACE_NS (250 * NS_PER_MS)
/* The same if the client has sent bytes that the listener has not read, because it is writing a large page. */
#define UNREAD_GRACE_NS (2 * NS_PER_SECOND)
/* For how long one client that timed out in the accept queue shows that the queue is too long. */
#define SHED_NS (5 * NS_PER_SECOND)
#define HELLO_BYTES 4096
/* If more connections outlast their grace in this time than there are slots, there is no grace for the same time.
 * Otherwise a client that reconnects at once would keep the kernel's accept queue full. */
#define FLOOD_NS NS_PER_SECOND
#define CHECK_INTERVAL_NS (20 * NS_PER_MS)

struct http_slot {
    struct list link;
    uint64_t address; /* a fair_user_id */
    uint64_t since_ns;
    uint64_t unread_ns; /* when it was last seen to wait for the listener; 0: never */
    int descriptor;
    enum http_slot_phase phase;
    bool closing;
};

struct http_slots {
    pthread_mutex_t lock;
    pthread_cond_t changed; /* the slots have become full, or `ending` was set */
    pthread_t thread;
    int listener;
    uint32_t count_max;
    uint32_t count;            /* without those that are closing */
    struct fair_limit waiting; /* the slots that wait for their client, by address */
    uint32_t overdue;          /* connections closed after their grace, since `counted_ns` */
    uint64_t counted_ns;
    uint64_t shed_until_ns; /* belongs to the listener's thread */
    uint64_t flood_until_ns;
    bool ending;
};

static uint64_t now_ns(void)
{
    struct timespec now;

    clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * NS_PER_SECOND + (uint64_t)now.tv_nsec;
}

static bool is_readable(int descriptor)
{
    struct pollfd watched = {.fd = descriptor, .events = POLLIN};

    return poll(&watched, 1, 0) > 0;
}

static void start_waiting(struct http_slots *slots, struct http_slot *slot)
{
    slot->since_ns = now_ns();
    fair_limit_add(&slots->waiting, slot->address, 1, &slot->link);
}

static void stop_waiting(struct http_slots *slots, struct http_slot *slot)
{
    if (!list_empty(&slot->link)) {
        fair_limit_remove(&slots->waiting, slot->address, 1, &slot->link);
    }
}

static void count_overdue(struct http_slots *slots, uint64_t now)
{
    if (now - slots->counted_ns > FLOOD_NS) {
        slots->counted_ns = now;
        slots->overdue = 0;
    }
    if (++slots->overdue > slots->count_max) {
        slots->flood_until_ns = now + FLOOD_NS;
    }
}

static void close_slowest(struct http_slots *slots)
{
    struct fair_user *address = fair_limit_largest(&slots->waiting);
    const uint64_t now = now_ns();

    if (address == NULL) {
        return;
    }
    LIST_EACH(link, &address->items)
    {
        struct http_slot *slot = LIST_ENTRY(link, struct http_slot, link);
        const uint64_t waited_ns = now - slot->since_ns;

        /* The grace begins again when the listener gets to the client. Otherwise a connection that has waited behind
         * many TLS handshakes would be closed just when its own has been computed. */
        if (slot->phase == HTTP_SLOT_HEAD && waited_ns < UNREAD_GRACE_NS && is_readable(slot->descriptor)) {
            slot->unread_ns = now;
        } else if ((waited_ns >= GRACE_NS && now - slot->unread_ns >= GRACE_NS) || now < slots->flood_until_ns) {
            if (waited_ns >= GRACE_NS) {
                count_overdue(slots, now);
            }
            (void)shutdown(slot->descriptor, SHUT_RDWR);
            slot->closing = true;
            slots->count--;
            stop_waiting(slots, slot);
            return;
        }
    }
}

static void *watch(void *context)
{
    struct http_slots *slots = context;

    (void)pthread_setname_np(pthread_self(), "http-slots");
    pthread_mutex_lock(&slots->lock);
    while (!slots->ending) {
        if (slots->count < slots->count_max) {
            pthread_cond_wait(&slots->changed, &slots->lock);
            continue;
        }
        const uint64_t next_ns = now_ns() + CHECK_INTERVAL_NS;
        const struct timespec next = {(time_t)(next_ns / NS_PER_SECOND), (long)(next_ns % NS_PER_SECOND)};

        if (is_readable(slots->listener)) {
            close_slowest(slots);
        }
        (void)pthread_cond_clockwait(&slots->changed, &slots->lock, CLOCK_MONOTONIC, &next);
    }
    pthread_mutex_unlock(&slots->lock);
    return NULL;
}

static void free_slots(struct http_slots *slots)
{
    fair_limit_deinit(&slots->waiting);
    pthread_cond_destroy(&slots->changed);
    pthread_mutex_destroy(&slots->lock);
    memory_free(slots);
}

struct http_slots *http_slots_create(int listener, uint32_t count_max)
{
    struct http_slots *slots = memory_alloc_zero(1, sizeof(*slots));

    pthread_mutex_init(&slots->lock, NULL);
    pthread_cond_init(&slots->changed, NULL);
    fair_limit_init(&slots->waiting);
    slots->listener = listener;
    slots->count_max = count_max;
    if (pthread_create(&slots->thread, NULL, watch, slots) != 0) {
        free_slots(slots);
        return NULL;
    }
    return slots;
}

void http_slots_destroy(struct http_slots *slots)
{
    if (slots == NULL) {
        return;
    }
    pthread_mutex_lock(&slots->lock);
    slots->ending = true;
    pthread_cond_signal(&slots->changed);
    pthread_mutex_unlock(&slots->lock);
    (void)pthread_join(slots->thread, NULL);
    free_slots(slots);
}

struct http_slot *http_slot_take(struct http_slots *slots, int descriptor, struct string address)
{
    struct http_slot *slot = memory_alloc(sizeof(*slot));

    *slot = (struct http_slot){.address = fair_user_id(address), .descriptor = descriptor, .phase = HTTP_SLOT_HEAD};
    pthread_mutex_lock(&slots->lock);
    start_waiting(slots, slot);
    if (++slots->count >= slots->count_max) {
        pthread_cond_signal(&slots->changed);
    }
    pthread_mutex_unlock(&slots->lock);
    return slot;
}

void http_slots_shed_if_late(struct http_slots *slots, int descriptor)
{
    struct tcp_info info;
    socklen_t size = sizeof(info);

    if (getsockopt(descriptor, IPPROTO_TCP, TCP_INFO, &info, &size) != 0 ||
        info.tcpi_last_data_recv * NS_PER_MS < GRACE_NS) {
        return;
    }
    if (info.tcpi_state != TCP_ESTABLISHED) {
        slots->shed_until_ns = now_ns() + SHED_NS;
    } else if (now_ns() >= slots->shed_until_ns || !is_readable(slots->listener)) {
        return;
    }
    uint8_t hello[HELLO_BYTES];

    /* A shutdown alone would leave the hello for the library to read. */
    (void)!recv(descriptor, hello, sizeof(hello), MSG_DONTWAIT);
    (void)shutdown(descriptor, SHUT_RDWR);
}

void http_slot_release(struct http_slots *slots, struct http_slot *slot)
{
    pthread_mutex_lock(&slots->lock);
    stop_waiting(slots, slot);
    slots->count -= slot->closing ? 0 : 1;
    pthread_mutex_unlock(&slots->lock);
    memory_free(slot);
}

void http_slot_enter(struct http_slots *slots, struct http_slot *slot, enum http_slot_phase phase)
{
    pthread_mutex_lock(&slots->lock);
    if (phase == HTTP_SLOT_SERVING) {
        stop_waiting(slots, slot);
    } else if (slot->phase == HTTP_SLOT_SERVING && !slot->closing) {
        start_waiting(slots, slot);
    }
    slot->phase = phase;
    pthread_mutex_unlock(&slots->lock);
}

uint32_t http_slots_taken(struct http_slots *slots)
{
    pthread_mutex_lock(&slots->lock);
    const uint32_t count = slots->count;

    pthread_mutex_unlock(&slots->lock);
    return count;
}

bool http_slots_contended(struct http_slots *slots)
{
    return http_slots_taken(slots) >= slots->count_max && is_readable(slots->listener);
}
