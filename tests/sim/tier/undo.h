/* A user who makes mistakes with a backed-up topic of its own, and undoes them. In most seeds the store has faults and
 * servers are killed meanwhile.
 *
 *     U1 neither the store nor a restart prevents or delays a removal of records. A deletion of the topic may fail
 *        while the store does, and then leaves the topic
 *     U2 every acknowledged record is readable, or exactly one removal restores it, or it has expired in the ordinary
 *        way, or a removal and `status` name it as given up, which needs a disk that was nearly full
 *     U3 a deleted topic is undeleted with every acknowledged record
 *     U4 a restored removal has exactly the offsets that it lists, under the name that DeleteRecords has given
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
    bool crowded; /* a disk has needed the room */
    uint64_t last_value;
    struct undo_partition {
        uint64_t values[UNDO_OFFSETS_MAX]; /* 0: no record was acknowledged at that offset */
        uint8_t restored[UNDO_OFFSETS_MAX]; /* by how many removals */
        int64_t start;                     /* the records below may have been removed */
        int64_t ordinary_start;            /* those from here to ordinary_end may have expired in the ordinary way */
        int64_t ordinary_end;
        int64_t lost;
        int64_t end;                       /* of the acknowledged records */
    } partitions[UNDO_PARTITIONS];
};

/* Runs the world, in a cluster without other faults. Does nothing unless the cluster owns its folder and may delete in
 * it. False: the world has failed. */
bool undo_mistakes(struct undo *undo, struct bucket *bucket);

#endif
