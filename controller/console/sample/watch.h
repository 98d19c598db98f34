/* The console's knowledge of the cluster, and the two threads that keep it current. One compares metadata images each
 * second for the journal. Pulses and surveys are taken only from the first watch_wake until WATCH_AWAKE_MS after the
 * last, so nodes pay nothing for a console that nobody uses. All functions but create and destroy are thread-safe. */
#ifndef CONSOLE_WATCH_H
#define CONSOLE_WATCH_H

#include "controller/console/sample/catalog.h"
#include "controller/console/sample/journal.h"

#define WATCH_AWAKE_MS ((int64_t)15 * 60 * 1000)

struct watch;

/* What the controller's loop hands out. */
struct loop_view {
    struct image *image; /* a reference; NULL until the controller has caught up for the first time */
    int32_t active;      /* the active controller; negative if there is none */
    int64_t epoch;
};

struct watch_options {
    const struct config *config;
    const struct link_settings *links;
    struct env *env;                                     /* of the controller's loop */
    void (*look)(void *context, struct loop_view *view); /* on that loop, in constant time */
    void *context;
};

/* Borrows what the options point to. */
struct watch *watch_create(const struct watch_options *options);
/* False if the system refuses a thread. */
MUST_USE bool watch_start(struct watch *watch);
/* Ends the threads. `stopping` of the links must be set. */
void watch_stop(struct watch *watch);
/* After watch_stop and the last drain of the controller's loop. */
void watch_destroy(struct watch *watch);

/* The loop's current view, or its previous one if it is too busy. The caller releases the image. */
struct loop_view watch_look(struct watch *watch);
/* Starts or prolongs sampling. If it was not running, waits briefly for the first pulse and survey. */
void watch_wake(struct watch *watch);
/* Takes a survey out of turn, after a change that only a survey shows, and waits briefly for it. */
void watch_refresh(struct watch *watch);
/* References, never NULL. The catalog is of `image` or a later one. */
struct pulse *watch_pulse(struct watch *watch);
struct catalog *watch_catalog(struct watch *watch, const struct image *image);
/* Lends the journal until watch_unlock. */
const struct journal *watch_lock_journal(struct watch *watch);
void watch_unlock(struct watch *watch);

#endif
