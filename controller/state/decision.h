/* What every decision of the controller looks at and yields. A decision reads the image and a request, and adds the
 * records that would carry the request out, together with the response that is true once they are committed. It changes
 * nothing that replay builds: that is image_apply_batch, when the log has taken the records.
 *
 * Whoever decides must look at an image that has all records decided before, committed or not: two decisions on one
 * image contradict each other, and the second one's replay would be refused. */
#ifndef STATE_DECISION_H
#define STATE_DECISION_H

#include "common/base/prng.h"
#include "common/config/cluster/topic_policy.h"
#include "common/config/config.h"
#include "common/metadata/acls.h"
#include "common/metadata/records.h"
#include "common/wire/error.h"
#include "controller/state/topics/mutation_budget.h"

struct capacity;
struct log_ends;

/* Lets a deletion of topics wait for their backups (tier/final_backup.h). The decision is made again until it is no
 * longer `waiting`. */
struct backup_wait {
    int64_t since_offset;   /* of the metadata when the request arrived */
    struct bytes topic_ids; /* of a struct topic_pins, from the first decision; empty during that one */
    bool waiting; /* the result: nothing is deleted yet, and the response is not to be sent */
};

struct decision {
    const struct image *image;   /* borrowed, as the next three */
    const struct config *config; /* of the controller: defaults for topics */
    struct arena *arena;         /* of the request: records and response live in it */
    struct record_list *records; /* appended to */
    int32_t term;                /* of the active controller that decides */
    int64_t now_ms;              /* wall clock */
    uint64_t seed;               /* random; the same seed decides the same */
    size_t elections_max;        /* partitions that it may change for a node that comes or goes, at least 1 */
    size_t batch_bytes_max;      /* see `optional` of the records */
    bool dynamic_quorum;         /* the members of the controllers' quorum have changed */
    size_t arena_before;         /* the arena's total when the decision began */
    struct mutation_budget *mutations; /* charged by decisions about topics; NULL: no limit */
    struct backup_wait *backup_wait;   /* NULL: deletions do not wait */
    /* The rights of the request's sender; NULL: unrestricted. `deny` logs a denial and returns the error message. */
    const struct acl_view *rights;
    struct string (*deny)(void *request, enum acl_operation operation, enum acl_resource_type type, struct string name);
    void *request;
    struct string principal; /* of the sender; null without a request */
    /* For decisions that add replicas: the free space of the log directories, in which they reserve; NULL: unknown. */
    struct capacity *capacity;
    /* For a reassignment request: the bytes of each of its partitions in turn, -1 if unknown; NULL: all are unknown.
     * For a restore, those of the original topic. */
    const int64_t *partition_sizes;
    /* The decision is a link's, which may change its mirrors. New partitions begin above the source's leader epoch. */
    bool mirroring;
    int32_t source_epoch;
    bool undeleting; /* the topic that it creates has existed before */
    /* For preferred elections and new partitions: the nodes that others may be unable to reach yet. */
    const int32_t *pending_addresses;
    int32_t pending_address_count;
    /* For unclean elections, which nobody has asked for. */
    bool unclean_later;          /* they are not this decision's: first the replicas tell how long their logs are */
    struct log_ends *log_ends;   /* what they have told; NULL: nothing */
    uint64_t now_ns;             /* its clock */
};

/* What one decision may take, with its records and its response. The rows of a response are in proportion to what was
 * decoded; whatever an item of a request costs beyond its row is asked for with decision_has_room. The arena's own
 * limit is no measure: it is as good as none once a request is decoded. */
#define DECISION_BYTES_MAX ((size_t)48 * 1024 * 1024)

static inline bool decision_has_room(const struct decision *decision, size_t size)
{
    const size_t taken = decision->arena->total - decision->arena_before;

    return taken < DECISION_BYTES_MAX && DECISION_BYTES_MAX - taken > size;
}

/* Null if the request's sender may perform the operation. Otherwise the denial is logged, and this is its message. */
static inline struct string decision_denial(const struct decision *decision, enum acl_operation operation,
                                            enum acl_resource_type type, struct string name)
{
    return acl_view_allows(decision->rights, operation, type, name)
               ? STRING_NULL
               : decision->deny(decision->request, operation, type, name);
}

/* The policy for the topics that the decision changes, for topic_policy_destroy. A copy must equal its original. */
static inline struct topic_policy *decision_policy(const struct decision *decision)
{
    return decision->mirroring || decision->undeleting ? NULL : topic_policy_of(decision->image);
}

static inline uint64_t decision_next_random(void *prng)
{
    return prng_next(prng);
}

/* An id for a new topic or ACL, from a generator that was initialized with the decision's seed. */
static inline struct uuid decision_random_id(struct prng *prng)
{
    return uuid_random(decision_next_random, prng);
}

/* Adds the ConfigRecord that sets `key` of a resource, or removes it if `value` is null. Borrows the strings. */
static inline void decision_set_config(const struct decision *decision, enum config_resource type,
                                       struct string resource, struct string key, struct string value)
{
    struct config_record *record = record_list_add(decision->records, METADATA_CONFIG_RECORD);

    record->resource_type = (int8_t)type;
    record->resource_name = resource;
    record->name = key;
    record->value = value;
}

#endif
