/* Finds out whether another storage node is silent: stopped, without power or cut off, so that its connections neither
 * deliver nor close (decision 60). Each loop has its own probes.
 *
 * A node is probed only while somebody keeps asking about it, so a healthy cluster sends nothing. The probe is an
 * ApiVersions request on a connection of its own: every release answers it, without disk access and without waiting
 * behind records. A node is silent once a probe has been unanswered for the timeout, with no other sign of life
 * meanwhile. Only time in which this loop ran counts, because an answer may be waiting in the socket after a pause.
 *
 * This node must also have heard the controller since the probe began. A leader that can send but not receive would
 * otherwise remove all its followers from the ISR just before it is fenced, and leave no replica to succeed it. */
#ifndef PEER_PEER_PROBE_H
#define PEER_PEER_PROBE_H

#include "storage-node/peer/peer_endpoint.h"

#define PEER_PROBE_CLIENT_ID "probe"
/* How often to ask about a suspected node. Asking less often delays the verdict. */
#define PEER_PROBE_POLL_NS (100 * NS_PER_MS)

#define PEER_SUSPECTS_MAX 128

struct peer_probes;

/* The nodes whose heartbeats are overdue, as the controller last named them. One loop writes, and all read. */
struct peer_suspects {
    _Atomic int32_t count;
    _Atomic int32_t ids[PEER_SUSPECTS_MAX];
};

/* Copies at most PEER_SUSPECTS_MAX ids. A concurrent reader may see a mix of the old and the new ones. */
void peer_suspects_set(struct peer_suspects *suspects, const int32_t *ids, int32_t count);

/* What the pointers refer to is borrowed until peer_probes_destroy. */
struct peer_probes_options {
    struct env *env;
    int32_t node_id;
    const struct peer_settings *network;
    struct image *const *image; /* where the loop keeps its current image */
    const _Atomic uint64_t *controller_heard_ns; /* when the controller last responded to this node */
    const struct peer_suspects *suspects;
    uint64_t timeout_ns;        /* broker.silence.timeout.ms; 0: no node is probed or found silent */
};

struct peer_probes *peer_probes_create(const struct peer_probes_options *options);
/* Closes the connections. No node is silent afterwards. */
void peer_probes_stop(struct peer_probes *probes);
/* After peer_probes_stop: whether all connections have closed, so that peer_probes_destroy may be called. */
bool peer_probes_idle(const struct peer_probes *probes);
void peer_probes_destroy(struct peer_probes *probes);

/* Starts or continues probing node `id`, and returns whether it is silent. A node without a usable address is not. What
 * is known of a node is discarded when nobody has asked for two seconds. */
bool peer_probes_ask(struct peer_probes *probes, int32_t id);
/* Whether the controller misses node `id`. */
bool peer_probes_is_suspect(const struct peer_probes *probes, int32_t id);
/* A request of node `id` has arrived. Cheap enough for every replica fetch. */
void peer_probes_heard(struct peer_probes *probes, int32_t id);

#endif
