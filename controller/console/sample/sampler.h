/* The console's knowledge of the cluster, and the two threads that keep it current. Pulses and surveys are taken only
 * from the first sampler_wake until SAMPLER_AWAKE_MS after the last, so nodes pay nothing for a console that nobody
 * uses. Thread-safe between sampler_start and sampler_stop. */
#ifndef CONSOLE_SAMPLER_H
#define CONSOLE_SAMPLER_H

#include "controller/console/sample/catalog.h"
#include "controller/console/sample/history.h"
#include "controller/console/sample/journal.h"

#define SAMPLER_AWAKE_MS ((int64_t)15 * 60 * 1000)

struct sampler;

/* What the controller's loop hands out. */
struct loop_view {
    struct image *image; /* a reference; NULL until the controller has caught up for the first time */
    int32_t active;      /* the active controller; negative if there is none */
    int64_t epoch;
    uint64_t stored;  /* quorum_commands_end */
    uint64_t applied; /* the last index of the quorum's log that the image reflects */
    bool outdated;    /* the loop was too busy to give a current view */
};

struct sampler_options {
    const struct config *config;
    struct link_settings *links;
    struct env *env;                                     /* of the controller's loop */
    void (*look)(void *context, struct loop_view *view); /* on that loop, in constant time */
    void *context;
};

/* Borrows what the options point to. */
struct sampler *sampler_create(const struct sampler_options *options);
/* False if the system refuses a thread. */
MUST_USE bool sampler_start(struct sampler *sampler);
/* Ends the threads. `stopping` of the links must be set. */
void sampler_stop(struct sampler *sampler);
/* After sampler_stop and the last drain of the controller's loop. */
void sampler_destroy(struct sampler *sampler);

/* The loop's current view, or its previous one if it is too busy. The caller releases the image. */
struct loop_view sampler_look(struct sampler *sampler);
/* Like sampler_look, but waits up to a second for a busy loop, and for a standby to apply the changes that it has
 * received. A standby learns of their commit only with the next heartbeat. */
struct loop_view sampler_look_settled(struct sampler *sampler);
/* Starts or prolongs the pulses, and with `surveys` those too. After a rest, waits briefly for the first. */
void sampler_wake(struct sampler *sampler, bool surveys);
/* Shortens the pause before the next survey, after a change that only a survey shows, and waits for it if it comes
 * soon. The part of the pause that grows with the cluster remains. */
void sampler_refresh(struct sampler *sampler);
/* References, never NULL. The catalog is of `image` or a later one. */
struct pulse *sampler_pulse(struct sampler *sampler);
struct catalog *sampler_catalog(struct sampler *sampler, const struct image *image);
/* Borrowed until sampler_destroy. */
struct history *sampler_history(struct sampler *sampler);
/* Lends the journal until sampler_unlock. */
const struct journal *sampler_lock_journal(struct sampler *sampler);
void sampler_unlock(struct sampler *sampler);

#endif
