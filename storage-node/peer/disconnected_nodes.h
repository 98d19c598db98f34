/* Nodes whose connection broke a moment ago: most probably they are gone, and the controllers are about to say who
 * leads instead. Until then clients who ask for leaders are let wait for a moment (election_wait.h), and then told that
 * there is none; those who were sent to the dead one would find out by themselves, and ask a second later.
 *
 * For all loops of a process. A place may be taken over by another node: that one's clients only ask later. */
#ifndef PEER_DISCONNECTED_NODES_H
#define PEER_DISCONNECTED_NODES_H

#include "common/env/env.h"

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#define DISCONNECTED_NODES_SLOTS 64

struct disconnected_nodes {
    struct disconnected_node {
        _Atomic int64_t epoch; /* of its registration, which no other node ever has; 0: none */
        _Atomic uint64_t until_ns;
    } places[DISCONNECTED_NODES_SLOTS];
    struct fenced_node {
        _Atomic int32_t id;
        _Atomic uint64_t until_ns;
    } fenced[DISCONNECTED_NODES_SLOTS];
};

void disconnected_nodes_add(struct disconnected_nodes *lost, int64_t epoch, struct env *env);
/* It answers after all. */
void disconnected_nodes_remove(struct disconnected_nodes *lost, int64_t epoch);
/* False a second later too: if the controllers still reach it, it leads on. On a loop, or a worker of `env`. */
bool disconnected_nodes_has(const struct disconnected_nodes *lost, int64_t epoch, struct env *env);

/* Node `id` was in service and is fenced now. Metadata responses list it for three more seconds: librdkafka looks for
 * another coordinator only while it still tries to reach the old one, and stops trying when that is not listed. */
void disconnected_nodes_add_fenced(struct disconnected_nodes *lost, int32_t id, struct env *env);
/* Whether those seconds are still running, also if the node has registered again. Called like
 * disconnected_nodes_has. */
bool disconnected_nodes_just_fenced(const struct disconnected_nodes *lost, int32_t id, struct env *env);

#endif
