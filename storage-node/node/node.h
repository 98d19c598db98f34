/* A storage node: its loops, its log directories, its place in the cluster. Built the same way by main.c and by the
 * simulator.
 *
 *     node_create   opens directories, makes the loops' shards; blocking, before the loops run
 *     node_start    listens, ties to the controllers; on the first loop
 *     node_stop     controlled shutdown, flush, clean mark; `done` on the first loop, then the loops may end
 *     node_destroy  when the loops have ended */
#ifndef NODE_NODE_H
#define NODE_NODE_H

#include "common/base/threshold.h"
#include "common/config/config.h"
#include "common/env/download.h"
#include "common/env/env.h"
#include "common/sasl/scram.h"

struct node;

#define NODE_LOOPS_MAX 64
#define NODE_PROBLEM_MAX 512

/* Partitions that the first loop deals with in one turn when the metadata changes: about a fifth of a millisecond. */
#define NODE_PARTITIONS_AT_ONCE THRESHOLD("node.partitions_per_turn", 128, 1, 4)

struct node_options {
    struct env *const *envs; /* one for each loop; the first also ties the node to the cluster */
    uint32_t env_count;
    struct env *watch_env; /* a further loop that uses no disk, which watches loops and disks; NULL: none does */
    const struct config *config; /* of node_config_schema; borrowed for the node's life */
    uint64_t descriptor_limit;   /* how many files the process may have open */
    uint64_t descriptors_needed; /* for all the loops of num.loops; above the limit, `envs` has fewer. 0: unknown */
    bool (*descriptors_ran_out)(void); /* within the last minute; NULL: unknown */
    uint64_t memory_limit;       /* bytes that the process may use; 0: unknown */
    /* What other machines reach this one by, for listeners on every interface that advertise nothing; NULL: by
     * nothing. */
    const char *host;
    uint8_t secret[SASL_SECRET_SIZE]; /* random bytes that nobody else knows: what logins are proved with */
    download_function download;  /* for key sets at HTTP URLs; NULL: none may be configured */
    struct store *store;         /* of tiered storage (common/env/store.h), borrowed; NULL: none is configured */
    uint32_t partitions_at_once; /* 0: NODE_PARTITIONS_AT_ONCE */
    /* The node cannot go on (refused by the cluster, all log directories failed): `why` is a sentence; the process
     * ends. On the first loop. */
    void (*fatal)(void *context, const char *why);
    void *context;
};

/* `problem` gets a sentence with the remedy if the status is not OK. */
MUST_USE enum status node_create(const struct node_options *options, struct node **node,
                                 char problem[NODE_PROBLEM_MAX]);
MUST_USE enum status node_start(struct node *node, char problem[NODE_PROBLEM_MAX]);
void node_stop(struct node *node, void (*done)(void *context), void *context);
/* Without waiting for the controllers' leave; call it after node_stop, for those who cannot wait. */
void node_stop_now(struct node *node);
void node_destroy(struct node *node);
/* Reads keys and certificates again; on the first loop. */
void node_reload(struct node *node);
/* Registered, caught up and unfenced at least once. */
bool node_ready(const struct node *node);
/* What it is at, in a few words for people. */
const char *node_doing(const struct node *node);

#endif
