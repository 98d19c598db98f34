/* A user who makes mistakes with a backed-up topic of its own, and undoes them. In most seeds the store has faults and
 * servers are killed meanwhile.
 *
 *     U1 neither the store nor a restart prevents a deletion of the topic or of records
 *     U2 without faults, both are backed up first
 *     U3 a topic whose deletion was reported as backed up is undeleted with every acknowledged record
 *     U4 a restore from the time that DeleteRecords has named has every record that was acknowledged before it
 *     U5 a restore of a listed copy has as many records as the list says, also after an undelete
 *     U6 every record of a restored topic is the one that was acknowledged at its offset
 *     U7 a purge erases all copies of the topic, and leaves the topics alone that were restored from them */
#ifndef SIM_UNDO_H
#define SIM_UNDO_H

#include "common/client/call.h"
#include "tests/sim/tier/bucket.h"

#define UNDO_PARTITIONS 2
#define UNDO_OFFSETS_MAX 1024

/* Zeroed at first. It must last as long as the world. */
struct undo {
    struct bucket *bucket;
    struct sim_program program;
    struct sim_process *process;
    struct kafka_client client;
    struct kafka_call call;
    bool pending;
    bool faults;
    uint64_t last_value;
    struct undo_partition {
        uint64_t values[UNDO_OFFSETS_MAX]; /* 0: no record was acknowledged at that offset */
        int64_t start;                     /* DeleteRecords has been sent for the records below */
        int64_t end;                       /* of the acknowledged records */
    } partitions[UNDO_PARTITIONS];
};

/* Runs the world, in a cluster without other faults. Does nothing unless the cluster owns its folder and may delete in
 * it. False: the world has failed. */
bool undo_mistakes(struct undo *undo, struct bucket *bucket);

#endif
