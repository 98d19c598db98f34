/* Tells the active controller that the node is running while one of its loops stands still (decision 60).
 *
 * A saturated file system can block any call of a loop for seconds. The loop then sends no heartbeat and answers no
 * probe, as if the node were silent. The watch runs on a loop that never uses a disk, and sends a message at short
 * intervals to the first loop and to each other one that is awake. While one of them is undelivered, it sends the
 * controller heartbeats with `stalled` set, on a connection of its own. These renew no session, so the ordinary
 * timeouts still apply to a loop that hangs.
 *
 * A loop that a hung disk blocks holds up requests and metadata for the whole node. Clients would wait for their
 * timeouts although other nodes lead, so the watch then closes their connections (decision 96). It does not if nobody
 * can take over, as when all disks hang: producers would only repeat what the node is about to append.
 *
 * Unless stated otherwise, functions belong to the first of the watched loops. */
#ifndef CLUSTER_STALL_WATCH_H
#define CLUSTER_STALL_WATCH_H

#include "storage-node/cluster/controller_link.h"

struct directory_watch;
struct stall_watch;

/* `env` is the watch's own loop. The loops and `disks` are borrowed until stall_watch_destroy; the array is not. */
struct stall_watch *stall_watch_create(struct env *env, struct env *const *loops, uint32_t loop_count, int32_t node_id,
                                       const struct directory_watch *disks);
/* Sets the controller to report to; NULL: none. Its address is copied, its credentials are borrowed. Name only one
 * that has asked for a pace. The watch costs nothing until it is first given a controller. */
void stall_watch_set_controller(struct stall_watch *watch, const struct controller_link_listener *controller,
                                int64_t broker_epoch);
/* The only node of a cluster is never asked for a pace, so its watch does not run. These two let the controller still
 * learn of a hung disk that blocks the heartbeats. The first sets the controller, which must record the states of
 * disks; NULL: none. Call the second on the watch's loop, repeatedly, while a disk hangs. */
void stall_watch_set_fallback(struct stall_watch *watch, const struct controller_link_listener *controller,
                              int64_t broker_epoch);
void stall_watch_report_hang(struct stall_watch *watch);
/* On any loop: whether the whole process has just been paused for so long that the node may have been fenced, and may
 * not know yet. */
bool stall_watch_paused_lately(const struct stall_watch *watch, uint64_t now_ns);
/* On any loop: whether a hung disk blocks a loop, so that the node must not accept connections. */
bool stall_watch_is_blocked(const struct stall_watch *watch);
/* Calls `done` once the watch has closed its connection, never inside this call. Set no controller afterwards. */
void stall_watch_stop(struct stall_watch *watch, void (*done)(void *context), void *context);
/* After stall_watch_stop, when all loops are drained. NULL is allowed. */
void stall_watch_destroy(struct stall_watch *watch);

#endif
