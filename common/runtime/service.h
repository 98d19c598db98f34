/* Notifies the service manager (systemd, Type=notify) that the process is ready, of its status, and that its event
 * loops are still running. Does nothing without NOTIFY_SOCKET in the environment.
 *
 *     watch = service_watch_create(loops, count, report, context);    before the loops run
 *     ... the loops run and end, and are destroyed ...
 *     service_watch_destroy(watch); */
#ifndef RUNTIME_SERVICE_H
#define RUNTIME_SERVICE_H

#include "common/runtime/runtime.h"

struct service_watch;

enum service_phase { SERVICE_STARTING, SERVICE_READY, SERVICE_STOPPING };

struct service_report {
    enum service_phase phase;
    const char *doing; /* a short status; must stay valid for the loop iteration */
};

/* `report` is called on the first loop, once a second after start-up. With WATCHDOG_USEC, watchdog notifications are
 * sent as long as all loops respond. NULL: there is no service manager. */
struct service_watch *service_watch_create(struct runtime_loop *const *loops, uint32_t count,
                                           struct service_report (*report)(void *context), void *context);
/* Frees it; NULL does nothing. */
void service_watch_destroy(struct service_watch *watch);

#endif
