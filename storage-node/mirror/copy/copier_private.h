/* What the files of the copier share; copier.h lists them. */
#ifndef MIRROR_COPIER_PRIVATE_H
#define MIRROR_COPIER_PRIVATE_H

#include "common/audit/audit_record.h"
#include "common/client/mirror_calls.h"
#include "common/client/offsets.h"
#include "storage-node/mirror/copy/copier.h"
#include "storage-node/mirror/copy/copy_rules.h"
#include "storage-node/mirror/source/source.h"

#define COPY_CLIENT_ID "millrace-mirror"
/* The bytes of records in one fetch response, unless its first batch is larger. On a link that is too narrow for it,
 * the fetch times out and the next ones ask for less. */
#define COPY_RESPONSE_BYTES THRESHOLD("mirror.response_bytes", 8 << 20, 300, 8000)
/* A loop sends no fetch while it has more bytes that are not committed. */
#define COPY_UNCOMMITTED_BYTES THRESHOLD("mirror.uncommitted_bytes", (size_t)32 << 20, 1, 8000)

struct fetch_response_responses_partitions;
struct last_batch_read;
struct source_fetcher;

/* A mirror partition that the shard leads. */
struct copy {
    struct mirror_copier *copier;
    struct partition *partition;
    struct copy_link *link; /* NULL until the shard's image has the mirror */
    struct copy_rules rules;
    struct list all_link;  /* in copier->copies */
    struct list due_link;  /* in copier->due */
    struct list link_link; /* in link->copies */
    struct partition_wait changes;
    struct env_timer retry;       /* runs while the partition pauses after a failure */
    uint64_t backoff_ns;
    uint64_t failing_ns;          /* since when the source has been failing; 0: it is not */
    const char *failure;          /* how; static */
    const char *held;             /* why this cluster keeps it from copying; static, or NULL */
    uint64_t held_ns;             /* since when it has been held */
    bool denied;                  /* the link's owner may not write to the topic */
    int64_t image_offset;         /* of the image that the configuration is from */
    struct last_batch_read *read; /* waits for the disk; NULL: none does */
    struct byte_rate records;
    size_t uncommitted; /* bytes; `marked` of them lie below `marked_end` */
    size_t marked;
    int64_t marked_end;
    /* source_lookups.c */
    struct kafka_server *leader; /* at the source; NULL: it has to be looked up */
    int32_t leader_epoch;
    struct uuid source_id; /* zero: the source has no topic ids */
    bool asked;            /* the running Metadata request names its topic */
    int64_t end_before_time; /* the source's end in the previous look-up of offsets; -1: there was none */
    int64_t listed_start;    /* its start then, until the log has followed it; not verified, so only a hint */
    /* source_fetcher.c */
    struct source_fetcher *fetcher; /* NULL: it is not being fetched */
    struct list fetcher_link;
    struct list lone_link;
    struct copy_position {
        int64_t offset;
        int32_t epoch;
    } wanted, sent;
    bool in_session;
    bool answered; /* the session has reported its offsets */
};

/* A link that the shard copies or has copied for. */
struct copy_link {
    struct list link;
    struct mirror_copier *copier;
    char name[MIRROR_LINK_NAME_MAX + 1];
    struct mirror_link stored; /* borrowed from the shard's image, without its lists */
    struct list copies;
    struct list fetchers;
    struct mirror_source *source; /* NULL while there are no copies */
    struct mirror_copy_counters counters;
    int32_t response_limit; /* of all its fetchers, which share a network and a quota at the source */
    struct link_lookups { /* source_lookups.c */
        struct env_timer timer;
        uint64_t backoff_ns;
        uint64_t next_ns; /* no Metadata request starts earlier */
        uint64_t last_ns;
        bool running;
        uint32_t generation;
        struct kafka_call metadata;
        struct arena arena;
        struct offsets_lookup *offsets; /* NULL: none is running */
    } lookups;
};

struct mirror_copier {
    struct shard *shard;
    struct env *env;
    struct quota_ledger *ledger;
    struct image *image; /* one reference */
    struct mirror_sources sources;
    struct list links;
    struct list copies;
    struct list due; /* copies that `step` is to review */
    struct env_step step;
    struct env_timer tick; /* reviews all copies, and frees what is unused */
    size_t uncommitted;    /* of all copies */
    size_t batch_bytes_max;
    size_t jobs; /* reads and fetchers, which a stop waits for */
    bool stopping;
    struct copy_changes { /* copy_changes.c */
        struct kafka_client cluster;
        struct mirror_changes_call call;
        struct arena arena;
        struct env_timer timer;
        uint64_t next_ns;
        bool running;
        int16_t error; /* the last that was logged */
    } changes;
};

static inline struct copy_time copier_time(const struct mirror_copier *copier)
{
    return (struct copy_time){env_now_ns(copier->env), env_wall_ms(copier->env)};
}

/* --- copier.c --- */

/* Has the copy reviewed soon. */
void copier_wake(struct copy *copy);
/* Finds or creates the link, and acquires its source. */
struct copy_link *copier_link(struct mirror_copier *copier, struct string name);
/* Whether the link has an owner whose rights and quota apply. */
bool copy_link_owner(const struct copy_link *link, struct audit_actor *owner);
/* Charges bytes to the link's rate and its owner's quota, and returns for how many nanoseconds fetching must pause. */
uint64_t copy_link_charge(const struct copy_link *link, size_t bytes);
/* The lower of the two, in bytes per second; INFINITY: there is no limit. */
double copy_link_rate(const struct copy_link *link);

/* --- copy_partition.c --- */

void copy_create(struct mirror_copier *copier, struct partition *partition);
void copy_destroy(struct copy *copy);
/* NULL: the partition has none. */
struct copy *copy_find(const struct partition *partition);
/* False while a worker has the log, or the log is offline. */
bool copy_read_log(const struct copy *copy, struct copy_log *log);
/* Does whatever is due. */
void copy_review(struct copy *copy);
/* Stores the partition's part of a response to `copy->sent`, and reviews the copy. */
void copy_take(struct copy *copy, const struct fetch_response_responses_partitions *result, struct copy_time asked,
               bool alone, bool by_name);
/* The source has failed: pauses, and has the leader looked up again. `why` is static. */
void copy_fail(struct copy *copy, const char *why);
/* Static clauses for an error of the source, and for a failed connection to it. */
const char *copy_error_text(int16_t error);
const char *copy_status_text(enum status status);

/* --- source_fetcher.c --- */

/* Has the copy fetched from its leader at `position`. */
void fetcher_want(struct copy *copy, struct copy_position position, const struct copy_log *log);
/* Ends the copy's fetching, if any. A response that is in flight is ignored for it. */
void fetcher_remove(struct copy *copy);
/* Lets the link's fetchers go on, after the loop's uncommitted bytes have fallen. */
void fetchers_resume(struct copy_link *link);
bool fetcher_is_throttled(const struct source_fetcher *fetcher);

/* --- source_lookups.c --- */

void lookups_init(struct copy_link *link);
/* Cancels whatever is running. */
void lookups_cancel(struct copy_link *link);
/* Has the leaders, and the offsets that copies want, looked up soon; or if not `urgent`, when that is due anyway. */
void lookups_schedule(struct copy_link *link, bool urgent);

/* --- copy_changes.c --- */

void copy_changes_init(struct mirror_copier *copier);
void copy_changes_stop(struct mirror_copier *copier);
void copy_changes_deinit(struct mirror_copier *copier);
/* A copy has something for the controllers. */
void copy_changes_schedule(struct mirror_copier *copier);

#endif
