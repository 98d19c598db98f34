/* Tells the controllers in which log directories replicas lie (KIP-858) that they had not placed there themselves: who
 * leads in a directory that fails is known to them only by this. On the first loop. */
#ifndef CLUSTER_DIRECTORY_ASSIGNMENTS_H
#define CLUSTER_DIRECTORY_ASSIGNMENTS_H

#include "common/base/uuid.h"
#include "common/env/env.h"

struct controller_link;
struct alter_partition_sender;
struct directory_assignments;

struct directory_assignments_options {
    struct env *env;
    int32_t node_id;
    struct controller_link *link;
    struct alter_partition_sender *controller; /* whose connection is used */
    uint32_t timeout_ms;
    /* A controller has heard of a replica in DIRECTORY_LOST; `noted`: it does not lead now, and the metadata says so.
     * Else there is nobody else who could, or the controller knows no such thing. */
    void (*lost)(void *context, struct uuid topic_id, int32_t partition, bool noted);
    void *context;
};

struct directory_assignments *directory_assignments_create(const struct directory_assignments_options *options);
/* The partition's replica lies in the directory of this id, or has lost records: DIRECTORY_LOST. Told until a
 * controller has taken note; what was added before and is not on its way is forgotten. */
void directory_assignments_add(struct directory_assignments *reports, struct uuid topic_id, int32_t partition,
                               struct uuid directory);
/* Before alter_partition_sender_stop, which ends the request under way. */
void directory_assignments_stop(struct directory_assignments *reports);
/* After that. */
void directory_assignments_destroy(struct directory_assignments *reports);

#endif
