/* Computes the next state of one partition by Kafka's rules. The logic is pure, and shared by every cause of a change:
 * fenced nodes, ISR proposals, reassignments and requested elections.
 *
 * The current leader stays if it can; otherwise the first available ISR member in the replica list is elected. With
 * eligible leader replicas (ELR, KIP-966) the ISR may become empty. A replica that left it while it was below
 * min.insync.replicas has every committed record, and may be elected when the ISR is empty. Without ELR, the last
 * member stays in the ISR although it does not lead. Only an unclean election chooses any other replica, which then
 * forms the ISR alone.
 *
 * Unlike in Kafka, a replica that the controllers remove from a larger ISR is eligible too, until the leader makes a
 * proposal. The leader commits nothing before that, so nodes that fail together all stay eligible, in whatever order
 * they are fenced.
 *
 * During a reassignment (KIP-455) the partition has both its old and its new replicas. The old ones are removed once
 * those that are being added are in sync.
 *
 * The partition epoch increases with every change. The leader epoch increases when the leader changes or a replica is
 * removed (Kafka's rules since 3.6). */
#ifndef STATE_PARTITION_CHANGE_H
#define STATE_PARTITION_CHANGE_H

#include "controller/state/decision.h"

enum partition_election {
    ELECTION_ANY,       /* keep the leader if it can stay */
    ELECTION_PREFERRED, /* the first replica, if it can lead */
    ELECTION_UNCLEAN,   /* like ELECTION_ANY, but as a last resort elect a replica that may lack records */
};

/* The inputs from the rest of the cluster's state. */
struct partition_rules {
    uint32_t active; /* bit i: replica i of struct partition_next is on an active node and an online directory */
    int32_t lost;    /* a node whose replica may have lost records and leaves the ISR and the ELR; -1: none */
    int32_t min_isr; /* the topic's min.insync.replicas; may be MIN_ISR_UNSET */
    bool eligible;   /* eligible leader replicas are enabled */
    /* Replicas stay eligible at any size of the ISR. False for the leader's own proposal, which releases them, and
     * while nodes may run a release whose leaders would never ask for that. */
    bool until_released;
    bool orderly; /* all replicas that leave the ISR are on nodes in controlled shutdown */
    enum partition_election election;
    int32_t longest; /* for an unclean election, the node with the longest log; -1: not known */
};

/* The partition's target state. */
struct partition_next {
    int32_t leader; /* -1: none */
    int16_t replica_count;
    int16_t isr_count;
    int16_t elr_count;
    int16_t last_known_elr_count;
    int16_t adding_count;
    int16_t removing_count;
    int32_t replicas[METADATA_REPLICAS_MAX];
    int32_t isr[METADATA_REPLICAS_MAX];
    int32_t elr[METADATA_REPLICAS_MAX];
    int32_t last_known_elr[METADATA_REPLICAS_MAX];
    int32_t adding[METADATA_REPLICAS_MAX];
    int32_t removing[METADATA_REPLICAS_MAX];
    struct uuid directories[METADATA_REPLICAS_MAX]; /* zero: unassigned */
    bool unclean;    /* the leader may lack acknowledged records */
    bool new_leader; /* the leader epoch increases: the leader has changed, or a replica was removed */
    bool new_epoch;  /* the partition epoch increases even if nothing else changes */
};

/* Initializes `next` with the current state. The caller then edits replicas, adding, removing, directories and the
 * ISR. */
void partition_next_init(struct partition_next *next, const struct partition_image *partition);
/* Whether node `id` has a replica whose bit is set in rules->active. */
bool partition_next_active(const struct partition_next *next, const struct partition_rules *rules, int32_t id);
/* The min.insync.replicas of the partition with the replicas of `next`. */
int32_t partition_next_min_isr(const struct partition_next *next, const struct partition_rules *rules);
/* Derives the consequences of the caller's edits to `next`: completes a reassignment that is ready, updates the ISR and
 * the ELR, and elects a leader. */
void partition_change(const struct partition_image *partition, const struct partition_rules *rules,
                      struct partition_next *next);
/* Adds the PartitionChangeRecord that turns `partition` into `next`. False: nothing changes, and no record is added. */
bool partition_change_add(const struct decision *decision, struct uuid topic, int32_t index,
                          const struct partition_image *partition, const struct partition_next *next);
/* Whether deleting the replicas `dropped` of `next` leaves committed records with fewer copies than min.insync.replicas
 * promised. In-sync and eligible replicas count as copies. Not if all remaining replicas are such copies. */
bool partition_loses_needed_copy(const struct partition_image *partition, const struct partition_rules *rules,
                                 const struct partition_next *next, const int32_t *dropped, int16_t dropped_count);
/* After partition_change, for a replica that has lost synced records. Having led last no longer makes it the best
 * guess: if no replica is eligible, the longest log is elected once all have reported (election.c). */
void partition_next_distrust(struct partition_next *next, int32_t id);

/* Whether replica `id` must keep records that it asks to discard and fetch again. A needed copy is given up only if
 * its replica has left the ISR and no running one can replace it, because writes resume in no other way. */
bool partition_needs_copy(const struct partition_image *partition, const struct partition_rules *rules, int32_t id);

#endif
