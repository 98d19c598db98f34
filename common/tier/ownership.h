/* Whether the cluster owns its folder in the store, as the metadata records it (docs/decisions/0075-one-owner.md).
 *
 *     OWNER --a foreign claim, or new addresses--> GUEST --millrace store claim--> TAKING --> OWNER
 *     RESTORED --> GUEST, or OWNER if no cluster has used the folder
 *
 * controller/store/owner.h makes these steps. */
#ifndef TIER_OWNERSHIP_H
#define TIER_OWNERSHIP_H

#include "common/metadata/features.h"
#include "common/metadata/image.h"
#include "common/store/claim.h"

#define TIER_GUEST_NOTICE                                                                                              \
    "this restored, copied or moved cluster does not own its folder in the store, so it makes no backups and tiering " \
    "frees no space: unless this is a drill, run millrace store claim"

/* The generation of a pointer whose objects a restore has found incomplete, so that its leader repairs it. */
#define TIER_GENERATION_SUSPECT (-1)

/* The values are stored and sent. */
enum tier_role {
    TIER_OWNER,
    TIER_RESTORED, /* it only reads */
    TIER_GUEST,    /* it uploads tiered records to `guest_folder`, writes nothing else, and deletes nothing */
    TIER_TAKING,   /* still a guest, but it makes claims */
};

/* All zero in metadata that has none. */
struct tier_ownership {
    enum tier_role role;
    struct uuid guest_folder; /* takes the place of the cluster id in names */
    struct store_claim claim; /* the newest; it is committed before it is stored */
    int64_t confirmed_offset; /* the store had no foreign claim when the nodes up to this broker epoch had registered */
    /* Rises with each repair, and whenever uploads change their folder. The leader of a partition whose pointer is of
     * an earlier generation repairs it before any other work (storage-node/tier/repair.h). */
    int32_t generation;
    bool accepts_loss;   /* in this generation */
    int8_t request;      /* the enum tier_operation that the active controller is carrying out; 0: none */
    bool refused;        /* the last request was */
    int64_t backup_base; /* added to the offset in a backup's name, so that it follows those of the former owner */
    /* The wall-clock time at which the grace period of a takeover began; 0: none lasts. In that period a leader
     * deletes only what it has written in its present epoch, so the former owner can claim the folder back. */
    int64_t grace_ms;
    bool contested; /* the former owner has run in that period, which now ends only by TIER_FORCE_CLAIM */
    int64_t takeover_ms;    /* the wall-clock time of the last takeover; 0: there was none */
    uint32_t store_address; /* store_address_hash on the controller that has made `claim`; 0: unknown */
};

struct tier_ownership tier_ownership_of(const struct image *image);

static inline bool tier_is_guest(const struct tier_ownership *ownership)
{
    return ownership->role == TIER_GUEST || ownership->role == TIER_TAKING;
}

/* Whether an owner renews its claim, and its nodes wait for that. Until the metadata is migrated, an active controller
 * of the previous release may make no claims. */
static inline bool tier_has_claims(const struct image *image)
{
    return image_feature(image, STRING(FEATURE_STORE)) > 0;
}

/* The history of the metadata, as the names of its claims and backups have it. */
int32_t tier_history(const struct image *image);

#endif
