/* What the balancer knows of each node from its heartbeats, and what follows from that: which nodes are dead, whether
 * the cluster is calm enough for moves, and how fast each node may copy. No I/O; times are those of env_now_ns. It is
 * kept in memory only, so a new active controller starts every clock again. A zeroed struct roster is empty. */
#ifndef BALANCER_ROSTER_H
#define BALANCER_ROSTER_H

#include "controller/balancer/settings.h"
#include "wire/broker_heartbeat.h"

enum roster_state {
    ROSTER_UP,
    ROSTER_DRAINED,     /* up, and cordoned */
    ROSTER_MAINTENANCE, /* in balance.maintenance.nodes, up or not */
    ROSTER_DOWN,        /* fenced, shutting down or unregistered */
    ROSTER_DEAD,        /* down, and silent for balance.heal.delay.ms */
};

/* A node that is registered or holds replicas. */
struct roster_node {
    int32_t id;
    enum roster_state state; /* as of the last roster_assess, like the next two */
    bool active;             /* neither fenced nor shutting down */
    bool holds;              /* it has replicas */
    uint64_t heard_ns;       /* its last heartbeat, or when the roster first saw it */
    uint64_t returned_ns;    /* its last heartbeat while it was fenced and held replicas; 0: none */
    int64_t sample;          /* load_sample of its last heartbeat */
    bool overdue;            /* it is dead, and has been for so long that healing no longer waits for anything */
    bool listed;             /* it has reported partitions that it leads to this controller */
    /* Its log directories as it last measured them; none: it has not, or it reports only their sum. */
    int32_t directory_count;
    struct broker_heartbeat_request_directories *directories;
    int64_t directories_offset; /* the measurement includes the moves that had ended at this metadata offset */
    double quiet_p99_us; /* its usual produce latency while no move runs; 0: unknown */
    bool suffers;        /* its produce latency is well above that */
    int32_t slowdown;    /* its move rate is halved this many times */
    int32_t moving_count;
    struct broker_heartbeat_request_partition_loads *moving;
    /* For the owner: the moves that copy to and from it, and its load in the last survey. */
    int32_t copies_in;
    int32_t copies_out;
    int32_t small_copies_in; /* those that heal small replicas are counted apart */
    int32_t small_copies_out;
    int64_t load;
};

struct roster {
    struct roster_node *nodes; /* ascending by id */
    size_t count;
    uint64_t started_ns; /* set by the owner: when this controller became active */
    uint64_t outage_ns;  /* when a mass failure was last seen; 0: never */
};

/* Why moves must wait, in ascending order of severity. */
enum roster_hold {
    HOLD_NONE,
    /* These hold up balancing only. */
    HOLD_STARTING,  /* this controller became active a short time ago, or `node` has not reported its load yet */
    HOLD_NODE_DOWN, /* `node` has replicas, and is down but not dead */
    /* These hold up healing too. */
    HOLD_RESTART,       /* `node` stopped or returned a short time ago: a rolling restart may be in progress */
    HOLD_RACK_DOWN,     /* all nodes of the rack of `node`, at least two, are down */
    HOLD_MANY_DOWN,     /* more than a third of the nodes are down */
};

struct roster_verdict {
    enum roster_hold hold;
    int32_t node;
    int32_t nodes;   /* that are active or hold replicas */
    int32_t absent;  /* of those, the ones that are not active */
    int32_t dead;    /* of those, the dead ones */
    int32_t next;    /* the node that will be dead first if it stays silent; -1: none */
    uint64_t next_ns; /* when */
    uint64_t signature; /* a hash of the nodes' states and registrations: a plan is outdated once it changes */
};

void roster_deinit(struct roster *roster);
/* NULL: unknown. Valid until the next roster_assess or roster_hear. */
struct roster_node *roster_find(const struct roster *roster, int32_t id);
/* Brings the nodes and their states up to date with the image. Costs time in proportion to the number of nodes. */
struct roster_verdict roster_assess(struct roster *roster, const struct image *image, const struct config *config,
                                    const struct balancer_settings *settings, uint64_t now_ns);
/* Notes an accepted heartbeat; `image` does not have its effects yet. Returns the bytes per second that the node may
 * fetch for the balancer's moves. */
int64_t roster_hear(struct roster *roster, const struct image *image, const struct balancer_settings *settings,
                    const struct broker_heartbeat_request *request, uint64_t now_ns);
/* The part of that rate that shortens the backlog of the node's copies. At least 1. */
int64_t roster_copy_rate(const struct roster_node *node, const struct balancer_settings *settings);
/* What the node, which may be NULL, last reported about a partition that is being moved; NULL: nothing. */
const struct broker_heartbeat_request_partition_loads *roster_moving(const struct roster_node *node,
                                                                     struct uuid topic_id, int32_t partition);

#endif
