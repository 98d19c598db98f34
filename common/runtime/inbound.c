/* See inbound.h. A descriptor leaves the table before it is closed, so the table never has a number that was reused. */
#include "common/runtime/inbound.h"

#include "common/base/assert.h"
#include "common/base/memory.h"

#include <pthread.h>
#include <stdint.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

/* Of each listener in one call, which must end although clients keep connecting. */
#define REFUSALS_MAX 4096

static struct {
    pthread_mutex_t mutex;
    uint8_t *kinds; /* enum inbound_kind, by descriptor */
    int size;
    int count; /* of those that are not INBOUND_NONE */
} table = {.mutex = PTHREAD_MUTEX_INITIALIZER};

void inbound_add(int descriptor, enum inbound_kind kind)
{
    pthread_mutex_lock(&table.mutex);
    if (descriptor >= table.size) {
        const int before = table.size;

        MEMORY_GROW(table.kinds, table.size, descriptor + 1);
        memset(table.kinds + before, INBOUND_NONE, (size_t)(table.size - before));
    }
    ASSERT(table.kinds[descriptor] == INBOUND_NONE && kind != INBOUND_NONE);
    table.kinds[descriptor] = (uint8_t)kind;
    table.count++;
    pthread_mutex_unlock(&table.mutex);
}

static void inbound_remove(int descriptor)
{
    table.kinds[descriptor] = INBOUND_NONE;
    if (--table.count == 0) {
        memory_free(table.kinds);
        table.kinds = NULL;
        table.size = 0;
    }
}

void inbound_close(int descriptor)
{
    pthread_mutex_lock(&table.mutex);
    if (descriptor < table.size && table.kinds[descriptor] != INBOUND_NONE) {
        inbound_remove(descriptor);
    }
    pthread_mutex_unlock(&table.mutex);
    (void)close(descriptor);
}

static void refuse_backlog(int listener)
{
    for (int i = 0; i < REFUSALS_MAX; i++) {
        const int descriptor = accept4(listener, NULL, NULL, SOCK_CLOEXEC);

        if (descriptor < 0) {
            return;
        }
        (void)close(descriptor);
    }
}

/* Unlike shutdown, this discards unread requests. The client sends them again, so serving them would duplicate them. */
static void reset_connection(int descriptor)
{
    const struct sockaddr none = {.sa_family = AF_UNSPEC};

    if (connect(descriptor, &none, sizeof(none)) != 0) {
        (void)shutdown(descriptor, SHUT_RDWR);
    }
}

void inbound_disconnect(void)
{
    pthread_mutex_lock(&table.mutex);
    for (int descriptor = 0; descriptor < table.size; descriptor++) {
        if (table.kinds[descriptor] == INBOUND_LISTENER) {
            refuse_backlog(descriptor);
        } else if (table.kinds[descriptor] == INBOUND_CONNECTION) {
            reset_connection(descriptor);
            inbound_remove(descriptor);
        }
    }
    pthread_mutex_unlock(&table.mutex);
}
