/* The world of workload `mirror`: two whole clusters, the *sites*, with faults in both and between them. The
 * application writes at one site, and the other has a link to it. Each site is a scene without parts.
 *
 *     site 0    controller-1 ...    node-1 ...     the first source
 *     site 1    controller-b1 ...   node-b1 ...    the first mirror */
#ifndef SIM_PAIR_H
#define SIM_PAIR_H

#include "common/metadata/image.h"
#include "common/mirror/mirror.h"
#include "tests/sim/tier/bucket.h"

#define SITES 2
#define PAIR_TOPICS_MAX 16
#define PAIR_LEGS_MAX 3
#define PAIR_STORMS_MAX (2 * PAIR_LEGS_MAX)
/* In seeds with ACLs the links authenticate as this user, who may only read. */
#define LINK_USER "link"
#define TOMBSTONE_RETENTION_MS 4000

/* The ledger's topics and that of transfers.h keep their names. The visitors (visitor.h) write to the others. */
#define STORM_TOPIC "storm"
#define TRIM_TOPIC "trim"
#define NOTES_TOPIC LEDGER_FOREIGN_PREFIX "notes"
#define JOBS_TOPIC LEDGER_FOREIGN_PREFIX "jobs"       /* a queue with scheduled records */
#define UNCLEAN_TOPIC LEDGER_FOREIGN_PREFIX "unclean" /* allows unclean elections */
#define AGAIN_TOPIC LEDGER_FOREIGN_PREFIX "again"     /* is deleted and created again */
#define LATE_TOPIC LEDGER_FOREIGN_PREFIX "late"       /* is created after the link */
/* The link is added with --from for these two. The first has older records; the second comes later. */
#define DATED_TOPIC LEDGER_FOREIGN_PREFIX "dated"
#define BACKFILL_TOPIC DATED_TOPIC "-backfill"
#define DATED_FROM_MS (SIM_WALL_START_MS - 1000)
/* These two may get no mirror, and are not among `pair.topics`. */
#define TWIN_TOPIC LEDGER_FOREIGN_PREFIX "twin" /* is created at both sites */
#define LAST_TOPIC LEDGER_FOREIGN_PREFIX "last" /* is created during the last promotion */

/* What a seed draws. A *leg* is one period of copying, which ends with a cut-over; the next begins with `reverse`. */
struct plan {
    bool registry; /* the nodes serve schemas, and the plan is given instead of drawn */
    bool tiered; /* each site has a store, and tiers the topics that are not compacted or scheduled */
    bool transactions;
    bool compaction;
    bool short_tombstones; /* they last TOMBSTONE_RETENTION_MS, so the source can compact past the copy */
    bool retention;
    bool queue;
    bool acls;
    bool quotas;
    bool moves;
    bool restore;
    bool full_disk;
    bool growth; /* of topics and partitions */
    bool pauses;
    bool unclean;
    bool former_leader; /* the unclean elections are those of deeds_return_to_former_leader */
    bool recreation;
    bool damage;
    bool dated;
    bool slow_jobs;      /* a link's periodic jobs are rarer than a promotion is long */
    bool longer_default; /* of retention.ms, at site 0 */
    unsigned legs;
    bool fails_over[PAIR_LEGS_MAX];
};

struct pair {
    struct sim_world *world;
    struct plan plan;
    struct scene sites[SITES];
    struct bucket buckets[SITES]; /* if plan.tiered */
    struct ledger ledger; /* the application's; it moves with the application */
    unsigned source;      /* the site where the application writes, or last wrote */
    unsigned leg;
    bool linked;          /* the other site has its link, and its cut-over has not begun */
    bool writing;         /* the application has not been stopped for a cut-over */
    const char *topics[PAIR_TOPICS_MAX]; /* that were created at the first source; static */
    unsigned topic_count;
    struct uuid deleted_id; /* of AGAIN_TOPIC, once its deletion was ordered */
    bool restored_late;     /* the metadata was restored from a backup that is older than the last cut-over */
    bool storming;
    uint64_t calm_ns; /* when the last storm ended, or will end */
    uint64_t disturbed_ns; /* the same of request_faults.h */
    int64_t dated_offset;  /* of the first record of DATED_TOPIC that is to be copied */
    struct nemesis *storms[PAIR_STORMS_MAX][SITES];
    unsigned storm_count;
    struct mover *movers[SITES]; /* may be NULL */
    struct history *history;
    struct orders *orders;
};

/* Draws the plan and the sites' shapes, and adds the servers. `pair` must be zeroed, except for plan.tiered. */
void pair_open(struct pair *pair, const struct sim_options *options);
/* Starts the servers, and waits until they are ready. */
bool pair_start(struct pair *pair);
/* Stops them in order. */
bool pair_stop(struct pair *pair);
/* Destroys the world. */
void pair_close(struct pair *pair);
void pair_tally(const struct pair *pair, struct tally *tally);

static inline unsigned pair_mirror(const struct pair *pair)
{
    return 1 - pair->source;
}

/* Whether no reversal or restore follows this leg's cut-over. */
static inline bool pair_is_last_leg(const struct pair *pair)
{
    return pair->leg + 1 == pair->plan.legs && !pair->plan.restore;
}

/* The name of the link that reads from that site. */
const char *pair_link(unsigned site);
/* A random number in [least, most]. */
int32_t pair_draw(const struct pair *pair, int32_t least, int32_t most);
bool pair_chance(const struct pair *pair, int32_t one_in);
/* Runs the world for a random time; false if it has failed. */
bool pair_idle(struct pair *pair, int32_t least_ms, int32_t most_ms);

/* Creates a topic at the source, as order_topic does, and adds it to `topics`. */
bool pair_create_topic(struct pair *pair, const char *name, int32_t partitions, const char *const *settings);

/* Starts a storm at both sites, which ends by itself. No other may be in progress. */
void pair_storm(struct pair *pair, uint64_t duration_ns);
/* Ends the storm, if there is one. */
void pair_calm(struct pair *pair);
/* After a storm: waits until the damaged replicas of both sites are repaired. False: the world has failed. */
bool pair_await_repairs(struct pair *pair);
/* Blocks or opens all links between the servers of one site and those of the other. */
void pair_divide(struct pair *pair, bool blocked);
/* Fails the world with `what` and returns true if something that began at `since_ns` has had SCENE_PATIENCE_NS without
 * faults. Also true if the world has failed before. */
bool pair_is_overdue(struct pair *pair, uint64_t since_ns, const char *what);
/* Asks `reached` every few milliseconds, until pair_is_overdue. */
bool pair_await(struct pair *pair, bool (*reached)(void *context), void *context, const char *what);

/* A controller is active at both sites, and all nodes are ready. As pair_await takes it. */
bool pair_is_ready(void *pair);

/* The results of these two are as those of peek.h; NULL: it does not exist, or no controller is active. */
const struct topic_image *pair_topic(const struct pair *pair, unsigned site, const char *name);
/* Whether the copy at this site has the value that its source sets. A reversed topic may have it by default. */
bool pair_has_setting(const struct pair *pair, unsigned site, const struct mirror_topic *copy, const char *key,
                      struct string value);
/* The replica that leads in the newest leader epoch. */
const struct partition *pair_leader(const struct pair *pair, unsigned site, const char *name, int32_t partition);

#endif
