/* From a change of the metadata to what each loop must do about it: open, lead, follow, close, configure. The
 * comparison is made once, on the first loop; the loops get lists, more than one if there is much to do. */
#ifndef CLUSTER_RECONCILE_H
#define CLUSTER_RECONCILE_H

#include "common/base/arena.h"
#include "common/config/cluster/topic_config.h"
#include "common/metadata/image.h"
#include "storage-node/log/log_config.h"
#include "storage-node/log_dirs/directories.h"
#include "storage-node/replica/partition_role.h"

enum replica_action_kind {
    REPLICA_OPEN,
    REPLICA_ROLE,
    REPLICA_CLOSE,
    REPLICA_CONFIGURE,
    REPLICA_TOPIC_GONE /* of no partition: for who keeps something of the topic */
};

struct replica_action {
    enum replica_action_kind kind;
    struct replica_action *next;
    struct uuid topic_id;
    int32_t partition;
    int32_t partition_count; /* CONFIGURE */
    struct partition_role role;         /* OPEN, ROLE; its lists are the image's */
    struct string topic;                /* OPEN */
    const struct topic_config *config;  /* OPEN, CONFIGURE */
    const struct log_config *log;
    const struct directory_place *place; /* OPEN */
    bool successor;                     /* OPEN: a new log, where this node has had one of the partition before */
    bool unsynced;                      /* OPEN: the node has an unsynced mark (reported_settings.h) */
    bool remove;                        /* CLOSE: the files go too */
};

struct replica_actions {
    struct replica_action *first;
    struct replica_action *last;
};

struct reconcile_options {
    const struct image *before; /* NULL: nothing known */
    const struct image *after;
    int32_t node_id;
    const struct config *config;
    struct directories *directories; /* those of new partitions are chosen when their turn comes */
    uint32_t loop_count;
    uint32_t (*loop_of)(void *context, struct uuid topic_id, int32_t partition);
    /* A replica lies in a directory that the controllers have not noted for it. May be NULL. */
    void (*placed)(void *context, struct uuid topic_id, int32_t partition, struct uuid directory);
    /* A replica is closed without proof that it was removed, so its files stay at `path`. May be NULL. */
    void (*kept)(void *context, const char *path);
    void *context;
};

/* Begins to compare the images, which are borrowed, as all the options are, until the last action is done. All memory
 * is the arena's. */
struct reconciler *reconcile_begin(const struct reconcile_options *options, struct arena *arena);
/* Fills actions[loop_count], empty before, with what comes of the next changes: of as many partitions at most. False:
 * these were the last. While a large comparison goes on, there are none. */
bool reconcile_next(struct reconciler *reconciler, size_t partitions, struct replica_actions *actions);

#endif
