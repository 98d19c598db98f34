/* A simulated object store (common/env/store.h) that all processes of a world share. It survives every crash.
 *
 *     bucket = sim_store_create(world);
 *     options.store = sim_store_of(bucket, process);      or cluster_options.store, for a whole cluster
 *     sim_store_faults_set(bucket, &(struct sim_store_faults){.down = true});
 *     sim_world_destroy(world);  sim_store_destroy(bucket);
 *
 * The world fails if a name is put with two different contents, or if a running loop makes a call. */
#ifndef SIM_STORE_H
#define SIM_STORE_H

#include "common/env/store.h"
#include "tests/sim/sim.h"

struct sim_store;

/* All zero: no faults. */
struct sim_store_faults {
    bool down;                         /* every call fails with STATUS_UNREACHABLE */
    bool denied;                       /* every call fails with STATUS_DENIED */
    bool removals_denied;              /* only removals do */
    bool full;                         /* puts fail with STATUS_NO_SPACE */
    const struct sim_process *cut_off; /* the calls of this process time out; may be NULL */
    uint32_t slow_per_million;         /* of calls: take up to `slow_ns` more */
    uint64_t slow_ns;
    uint32_t refuse_per_million; /* of calls: fail without effect; a listing fails after some of its objects */
    uint32_t lose_per_million;   /* of puts and removals: take effect and time out */
    uint32_t late_per_million;   /* of puts and removals: time out, and take effect up to `late_ns` later */
    uint64_t late_ns;
    uint32_t crash_per_million;  /* of puts and removals: the caller is killed before it gets the response */
    uint32_t damage_per_million; /* of gets: the object is damaged from then on, in a random way */
};

enum sim_damage {
    SIM_DAMAGE_NONE,
    SIM_DAMAGE_FLIPPED,   /* one bit of the byte at a position */
    SIM_DAMAGE_TRUNCATED, /* it ends at a position */
    SIM_DAMAGE_MISSING,   /* gets do not find it; listings still show it */
};

struct sim_store *sim_store_create(struct sim_world *world);
/* After sim_world_destroy. */
void sim_store_destroy(struct sim_store *store);

/* The store as `process` sees it, valid until sim_store_destroy. With NULL it is for tests and checkers: without faults
 * or damage, and its calls take no time. */
struct store *sim_store_of(struct sim_store *store, struct sim_process *process);
/* For an offline command: like that for tests, but it refuses four requests in a row out of every seven. */
struct store *sim_store_offline(struct sim_store *store);

/* Another store with the same objects. */
struct sim_store *sim_store_copy(const struct sim_store *store);
/* Likewise, but it gets every later change of `store`, which owns it. At most once. */
struct sim_store *sim_store_replicate(struct sim_store *store);
/* The calls of `process` to `store` go to `target` from now on, which may be `store` again. */
void sim_store_divert(struct sim_store *store, struct sim_process *process, struct sim_store *target);

void sim_store_faults_set(struct sim_store *store, const struct sim_store_faults *faults);
/* Until sim_store_repair. False if there is no such object, or it is not longer than `position`. */
bool sim_store_damage(struct sim_store *store, const char *name, enum sim_damage damage, uint64_t position);
/* Every damaged object is intact again. */
void sim_store_repair(struct sim_store *store);
/* Whether a put or a removal that has timed out is still to take effect. */
bool sim_store_has_late_calls(const struct sim_store *store);

/* The intact contents, borrowed until the object is removed; null if there is no such object. */
struct bytes sim_store_object(const struct sim_store *store, const char *name);
/* The number of objects whose names begin with `prefix`. */
size_t sim_store_count(const struct sim_store *store, const char *prefix);

/* From now on `removing` is called just before an object disappears, perhaps in the middle of a process' code. It may
 * read the store and fail the world. */
void sim_store_watch(struct sim_store *store, void (*removing)(void *context, const char *name), void *context);
/* The world fails if an isolated process puts or removes anything but a claim or a marker below `folder`, which is
 * static. NULL ends that. */
void sim_store_protect(struct sim_store *store, const char *folder);

#endif
