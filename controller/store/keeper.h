/* A controller's work with the object store. Every controller checks that it sees the store whose marker the metadata
 * records. The active one writes that marker. If the cluster owns its folder (owner.h), it also backs up the metadata,
 * and erases the backups of former clusters once they are gone (docs/decisions/0067-restoring-from-the-store.md).
 * All functions run on the controller's loop, and accept NULL for a controller without a store. */
#ifndef CONTROLLER_STORE_KEEPER_H
#define CONTROLLER_STORE_KEEPER_H

#include "common/base/uuid.h"

struct machine;
struct store;
struct store_keeper;

/* The texts are borrowed for the turn. */
struct store_keeper_status {
    struct store *store; /* NULL: the controller has none */
    /* Since the last backup began, or since this controller became active if it has made none; -1: it is not active. */
    int64_t backup_age_ms;
    bool backed_up; /* it is active, and has made one */
    uint64_t backup_failures;
    const char *marker_error; /* why the marker or a claim could not be written or read; NULL: no failure */
    const char *backup_error; /* why the last backup failed; NULL: it did not, or the controller is not active */
};

/* Borrows the machine and the store. NULL if `store` is NULL. */
struct store_keeper *store_keeper_create(struct machine *machine, struct store *store, struct uuid cluster_id);
/* Call when the active controller has changed, before it decides anything. */
void store_keeper_activate(struct store_keeper *keeper);
/* After machine_close. Calls `done` when nothing is in flight, possibly inside this call; never for NULL. */
void store_keeper_stop(struct store_keeper *keeper, void (*done)(void *context), void *context);
void store_keeper_destroy(struct store_keeper *keeper);

struct store_keeper_status store_keeper_status(const struct store_keeper *keeper);

#endif
