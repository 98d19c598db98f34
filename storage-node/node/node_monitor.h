/* A node as those see it who watch it: its pages on the HTTP listener, and the lag of its groups. */
#ifndef NODE_NODE_MONITOR_H
#define NODE_NODE_MONITOR_H

struct env;
struct node;
struct node_monitor;

/* Between node_create and the loops' first turn. `env`: a loop that serves nobody; it computes the lag of groups. */
struct node_monitor *node_monitor_start(struct node *node, struct env *env);
/* When the node's loops have ended, before they are drained for the last time: who asks now gets no answer from them.
 * `env` is told to stop. */
void node_monitor_stop(struct node_monitor *monitor);
/* When all loops are drained; before node_destroy. */
void node_monitor_destroy(struct node_monitor *monitor);

#endif
