/* A model of one partition with three replicas, small enough to visit every state. README.md describes the search.
 * All members are bytes, and those without a present meaning are zero, so that states can be hashed as memory. */
#ifndef SEARCH_MODEL_H
#define SEARCH_MODEL_H

#include <stdbool.h>
#include <stdint.h>

#define REPLICAS 3
#define RECORDS_MAX 3
#define NOBODY (-1)

/* Stands in for the product's log. A record is identified by its offset and its leader epoch, which is at least 1. */
struct partition_log {
    uint8_t end;
    uint8_t epochs[RECORDS_MAX];
};

/* In ascending order: a leader is in sync, and everything but OUTSIDE is electable. */
enum membership { OUTSIDE, ELIGIBLE, IN_SYNC, LEADING };

struct replica {
    struct partition_log log;
    uint8_t high_watermark;
    uint8_t tail;       /* enum tail_state */
    uint8_t membership; /* enum membership */
    bool running;       /* otherwise it is fenced; a node that has failed unnoticed just takes no steps */
    bool left_behind;   /* only for the checks: a leader has been allowed to commit without it */
    /* As a follower in the present leader epoch. */
    struct following {
        bool keeps_tail;
        bool wants_to_lead; /* its request for a takeover is on the way to the controllers */
        bool has_match;
        uint8_t matched;
    } following;
    /* What the leader knows from its last fetch in this epoch. */
    struct last_fetch {
        bool arrived;
        bool connected;
        uint8_t position;
        uint8_t kept_end; /* of a log whose tail it keeps; 0: it does not take over */
        uint8_t kept_epoch;
    } fetch;
    uint8_t padding[6]; /* to whole words */
};

/* What a step has done wrong, if the state after it does not show that. */
enum misstep { MISSTEP_NONE, MISSTEP_SET_ASIDE, MISSTEP_REPAIR_STOPS_WRITES };

struct model {
    struct replica replicas[REPLICAS];
    struct shared {
        struct partition_log committed; /* only for the checks: all that any leader has committed */
        uint8_t epoch;
        uint8_t epoch_start;
        uint8_t tail_wait; /* enum tail_wait */
        bool expired;      /* all timeouts of this leader epoch have passed */
        uint8_t min_isr;
        uint8_t writes_left;
        uint8_t faults_left; /* lost tails and damaged logs */
        uint8_t misstep;     /* enum misstep */
        uint8_t padding[4];
    } shared;
};

static inline int model_leader(const struct model *model)
{
    for (int id = 0; id < REPLICAS; id++) {
        if (model->replicas[id].membership == LEADING) {
            return id;
        }
    }
    return NOBODY;
}

/* A bit for each replica whose membership is at least `least`. */
static inline unsigned model_members(const struct model *model, enum membership least)
{
    unsigned members = 0;

    for (int id = 0; id < REPLICAS; id++) {
        members |= model->replicas[id].membership >= least ? 1U << id : 0;
    }
    return members;
}

static inline unsigned model_running(const struct model *model)
{
    unsigned running = 0;

    for (int id = 0; id < REPLICAS; id++) {
        running |= model->replicas[id].running ? 1U << id : 0;
    }
    return running;
}

/* The offset from which a follower may join the ISR. There must be a leader. */
static inline int model_required_end(const struct model *model)
{
    const int watermark = model->replicas[model_leader(model)].high_watermark;

    return watermark > model->shared.epoch_start ? watermark : model->shared.epoch_start;
}

#endif
