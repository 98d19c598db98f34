/* Datagrams to the service manager: see service.h. A beat is a message that goes to a loop and comes back; the next
 * watchdog notification is sent only when all beats have returned. */
#include "common/runtime/service.h"

#include "common/base/memory.h"

#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#define SECOND_NS 1000000000ULL
/* The polling interval during start-up; short, because the service manager is waiting for READY=1. */
#define START_NS (SECOND_NS / 20)
#define TEXT_MAX 256

struct service_beat {
    struct env_message message;
    struct service_watch *watch;
    struct env *env;
};

struct service_watch {
    struct env *env; /* of the first loop */
    struct env_timer timer;
    struct service_report (*report)(void *context);
    void *context;
    int socket;
    struct service_report sent; /* `doing` is in `text` */
    char text[TEXT_MAX];
    uint64_t interval_ns; /* between watchdog notifications; 0: no watchdog */
    uint64_t next_ns;     /* when the next one is due */
    uint32_t pending;     /* beats that are not back */
    uint32_t beat_count;
    struct service_beat beats[]; /* of all loops but the first */
};

/* The manager's socket; -1 if there is none. */
static int service_connect(void)
{
    const char *path = getenv("NOTIFY_SOCKET");
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    const size_t size = path != NULL ? strlen(path) : 0;

    if (size < 2 || size >= sizeof(address.sun_path) || (path[0] != '/' && path[0] != '@')) {
        return -1;
    }
    memcpy(address.sun_path, path, size);
    if (path[0] == '@') {
        address.sun_path[0] = '\0'; /* an abstract name */
    }
    const int descriptor = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    const socklen_t length = (socklen_t)(offsetof(struct sockaddr_un, sun_path) + size);

    if (descriptor >= 0 && connect(descriptor, (const struct sockaddr *)&address, length) != 0) {
        close(descriptor);
        return -1;
    }
    return descriptor;
}

static bool service_send(const struct service_watch *watch, const char *text)
{
    return send(watch->socket, text, strlen(text), MSG_NOSIGNAL) >= 0;
}

static void service_send_status(struct service_watch *watch)
{
    static const char *const words[] = {
        [SERVICE_STARTING] = "", [SERVICE_READY] = "READY=1\n", [SERVICE_STOPPING] = "STOPPING=1\n"};
    const struct service_report report = watch->report(watch->context);
    const bool same_phase = report.phase == watch->sent.phase;
    char text[TEXT_MAX + 32];

    if (same_phase && strcmp(report.doing, watch->text) == 0) {
        return;
    }
    snprintf(text, sizeof(text), "%sSTATUS=%.*s", same_phase ? "" : words[report.phase], TEXT_MAX - 1, report.doing);
    /* A failed send is retried at the next tick. */
    if (service_send(watch, text)) {
        watch->sent = report;
        snprintf(watch->text, sizeof(watch->text), "%s", report.doing);
    }
}

static void beat_back(struct env_message *message)
{
    struct service_beat *beat = CONTAINER_OF(message, struct service_beat, message);

    beat->watch->pending--;
}

static void beat_arrived(struct env_message *message)
{
    struct service_beat *beat = CONTAINER_OF(message, struct service_beat, message);

    message->deliver = beat_back;
    env_post(beat->watch->env, message);
}

static void service_send_watchdog(struct service_watch *watch)
{
    const uint64_t now = env_now_ns(watch->env);

    if (watch->interval_ns == 0 || now < watch->next_ns || watch->pending > 0) {
        return;
    }
    (void)service_send(watch, "WATCHDOG=1");
    watch->next_ns = now + watch->interval_ns;
    watch->pending = watch->beat_count;
    for (uint32_t i = 0; i < watch->beat_count; i++) {
        watch->beats[i].message.deliver = beat_arrived;
        env_post(watch->beats[i].env, &watch->beats[i].message);
    }
}

static void service_tick(void *context)
{
    struct service_watch *watch = context;

    service_send_status(watch);
    service_send_watchdog(watch);
    env_timer_start(watch->env, &watch->timer, watch->sent.phase == SERVICE_STARTING ? START_NS : SECOND_NS);
}

/* The interval between watchdog notifications: a third of the manager's timeout. */
static uint64_t service_interval_ns(void)
{
    const char *wanted_us = getenv("WATCHDOG_USEC");
    const char *pid = getenv("WATCHDOG_PID");

    if (wanted_us == NULL || (pid != NULL && strtoll(pid, NULL, 10) != getpid())) {
        return 0;
    }
    return strtoull(wanted_us, NULL, 10) * 1000 / 3;
}

struct service_watch *service_watch_create(struct runtime_loop *const *loops, uint32_t count,
                                           struct service_report (*report)(void *context), void *context)
{
    const int descriptor = service_connect();
    struct service_watch *watch;

    if (descriptor < 0) {
        return NULL;
    }
    watch = memory_alloc_zero(1, sizeof(*watch) + (count - 1) * sizeof(watch->beats[0]));
    watch->env = runtime_loop_env(loops[0]);
    watch->report = report;
    watch->context = context;
    watch->socket = descriptor;
    watch->interval_ns = service_interval_ns();
    watch->beat_count = count - 1;
    for (uint32_t i = 0; i < watch->beat_count; i++) {
        watch->beats[i].watch = watch;
        watch->beats[i].env = runtime_loop_env(loops[i + 1]);
    }
    env_timer_init(&watch->timer, service_tick, watch);
    env_timer_start(watch->env, &watch->timer, 0);
    return watch;
}

void service_watch_destroy(struct service_watch *watch)
{
    if (watch != NULL) {
        close(watch->socket);
        memory_free(watch);
    }
}
