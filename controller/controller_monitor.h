/* A controller's monitoring: the health and metrics pages and the console of the HTTP listener. */
#ifndef CONTROLLER_CONTROLLER_MONITOR_H
#define CONTROLLER_CONTROLLER_MONITOR_H

#include "common/config/config.h"

struct controller;
struct controller_monitor;
struct env;

/* Call after controller_create and before the loop starts. Borrows the controller and its config. */
struct controller_monitor *controller_monitor_start(struct env *env, struct controller *controller,
                                                    const struct config *config, uint64_t console_descriptors);
/* Call when the loop has ended and no longer responds, before it is drained for the last time. */
void controller_monitor_stop(struct controller_monitor *monitor);
/* Call after that last drain, before controller_destroy. */
void controller_monitor_destroy(struct controller_monitor *monitor);

#endif
