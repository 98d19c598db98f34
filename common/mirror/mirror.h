/* Links and mirror topics: what the metadata stores of them, and the rules that nodes, controllers and tools share
 * (docs/decisions/0058-mirroring.md). The structures are generated from common/wire/schema/mirror.kmsg, which explains
 * their fields; initialize each with its _init function. common/client/mirror_calls.h sends changes, tasks and queries.
 *
 *     CREATE, REVERSE --> copying --PROMOTE--> promoting --COMPLETE--> promoted
 *                          |   ^ ^--CANCEL, RESUME, STOP--'               ^
 *                     PAUSE|   |RESUME                                    |
 *                          v   |                     FAILOVER, from every state
 *                          paused                                                   */
#ifndef MIRROR_MIRROR_H
#define MIRROR_MIRROR_H

#include "common/base/arena.h"
#include "common/base/threshold.h"
#include "common/metadata/image.h"

#include "wire/mirror.h"

struct acl_view;

#define MIRROR_LINK_NAME_MAX 64
#define MIRROR_PATTERNS_MAX 1000    /* in each list of a link; deleted mirrors are excluded beyond that */
#define MIRROR_PARTITIONS_MAX 20000 /* of one mirror, so that one metadata batch promotes it */
#define MIRROR_DETAIL_MAX 256       /* bytes of a stop's detail; the controller truncates it */
#define MIRROR_PROMOTE_TIMEOUT_MAX_MS (24 * 3600 * 1000)
/* For how long after a promotion has failed the writers that were redirected for it still get a retriable error. */
#define MIRROR_RETRY_WINDOW_MS (INT64_C(3600) * 1000)
#define MIRROR_ACCEPTED_MAX 20000 /* acceptances of one link */
/* The from_ms of an exclusion that no operator has asked for: the mirror of that name was deleted. */
#define MIRROR_PATTERN_DELETED (-2)
/* For how long after a promotion the agent follows where own records begin, which an election may change. */
#define MIRROR_WATCH_MS (INT64_C(24) * 3600 * 1000)
/* A mirror's leader epoch is set so far above the source's. Java consumers ignore a leader whose epoch is below one
 * that they have seen in a batch or at the source. */
#define MIRROR_EPOCH_LEAD THRESHOLD("mirror.epoch_lead", 1000, 2, 8)
#define MIRROR_PROMOTION_EPOCH_JUMP 100000
/* A higher epoch of a source is refused: it would leave no room for promotions and restores. */
#define MIRROR_SOURCE_EPOCH_MAX 2000000000

/* The values of all enums are stored or sent. */
enum mirror_state { MIRROR_NONE, MIRROR_COPYING, MIRROR_PAUSED, MIRROR_PROMOTING, MIRROR_PROMOTED };

/* Why a partition copies no more. It keeps its records. */
enum mirror_stop {
    MIRROR_STOP_NONE,
    MIRROR_STOP_DIVERGED,        /* the source has lost or replaced records that were copied */
    MIRROR_STOP_RECREATED,       /* the source has a new topic of that name */
    MIRROR_STOP_DELETED,         /* the source topic is gone, which is ordinary; see MIRROR_FOLLOW */
    MIRROR_STOP_OTHER_CLUSTER,   /* the source has another cluster id, or another history id */
    MIRROR_STOP_COMPACTED,       /* the source may have removed a tombstone or marker that was not copied */
    MIRROR_STOP_OLD_FORMAT,      /* a batch of format 0 or 1 */
    MIRROR_STOP_BAD_BATCH,       /* corrupt, or too large for followers */
    MIRROR_STOP_UNCONFIRMED_CUT, /* a reversal would discard more than the operator has agreed to */
    MIRROR_STOP_COUNT
};

/* Each operation reads `link` of struct mirror_change and the fields that are named here. All need Alter on the
 * cluster, and may be repeated after a lost response. The changes of a request are decided in order, each with the
 * effects of those before it, and are committed in one batch.
 *
 * A change that was built on outdated metadata fails with UNKNOWN_TOPIC_ID (another topic), INVALID_UPDATE_VERSION
 * (another generation or state) or FENCED_LEADER_EPOCH. RESOURCE_NOT_FOUND: there is no such link. */
enum mirror_operation {
    /* An operator's, on a link. ADD, SET and REVERSE make the sender its owner. */
    MIRROR_ADD = 1, /* Creates or unseals the link, adds `topics` and drops the exclusions that they match; then SET. */
    MIRROR_SET,     /* Adds `excluded_topics`; sets source_cluster_id unless empty, rate, acls, replicas and groups. */
    MIRROR_REMOVE,  /* Drops each of `topics` from the patterns, or else excludes it. Mirrors that exist go on until
                     * they are promoted or deleted. Without `topics`, removes the link, which must have no mirror. */
    MIRROR_SEAL,    /* Goes with the promotion or failover of a whole link. */

    /* An operator's, on `topic`. A topic_id of zero is not compared. */
    MIRROR_PAUSE,
    MIRROR_RESUME,   /* Also cancels a promotion and retries stopped partitions, except for MIRROR_STOP_DELETED. Those
                      * that compaction has stopped go on only with `force`: their synced_ms becomes the present. */
    MIRROR_PROMOTE,  /* timeout_ms. Begins a new attempt. Refused while paused or with a stopped partition. */
    MIRROR_FAILOVER,
    MIRROR_REVERSE,  /* Makes an ordinary or promoted topic a mirror, and creates the link if necessary: topic_id,
                      * source_cluster_id, source_id, source_epoch, cut_epoch, cuts. Needs `force` if records are lost.
                      * On a topic that is reversed already, it replaces the cuts. */

    /* The agent's, on `topic`. The first three use the rights of the link's owner. */
    MIRROR_CREATE,    /* source_cluster_id, source_id, source_epoch, partition_count, configs. The link must select the
                       * name. Unless the link has a number, it gets `replicas` or the default, if higher. */
    MIRROR_GROW,      /* topic_id, partition_count, source_epoch. A promotion in progress gets a new generation. */
    MIRROR_CONFIGURE, /* topic_id, configs: sets these, which must be among mirror_copied_configs or be overrides. An
                       * override with an empty value is removed. */
    MIRROR_COMPLETE,  /* topic_id, generation */
    MIRROR_CANCEL,    /* topic_id, generation */

    /* A leader's, on `topic`, topic_id and partition.index. */
    MIRROR_RAISE, /* source_epoch: raises the leader epoch if mirror_epoch_is_low. The index -1 means all partitions. */
    MIRROR_STOP,  /* generation, leader_epoch, and the three stop fields of `partition`. The first reason stays. */
    MIRROR_NOTE,  /* generation, leader_epoch; start_offset, synced_ms, synced_end, raised_epoch and lost_records
                   * (the total) of `partition`. Each is stored if it is above the stored value. On a promoted topic it
                   * is the agent's, and has own_offset and own_exact instead, which mirror_own_offset_update applies;
                   * or, with `force`, stranded_end. While promoting, `force` gives the promotion a new generation. */

    MIRROR_ACCEPT, /* An operator's, on a link: stores `accepted`, each in place of an earlier one of its name. */
    /* The agent's, with the rights of the link's owner: sets `configs` of group_id, or removes those whose value is
     * empty. `topic`, topic_id and generation name a mirror that the group reads, so that a delayed request has no
     * effect after the cut-over. */
    MIRROR_CONFIGURE_GROUP,
    /* The agent's, on a mirror whose source topic has gone, when the source has a topic of that name again: topic_id,
     * generation. With source_id, the mirror goes on with that topic. Without, the topic is a new one, and the stop
     * becomes MIRROR_STOP_RECREATED. */
    MIRROR_FOLLOW,
    /* The agent's, on a link: stores source_history_id. Another id is replaced only while the link has no mirror.
     * It needs image_has_safe_defaults. */
    MIRROR_IDENTIFY,
    MIRROR_OPERATION_COUNT
};

/* All need Alter on the cluster. */
enum mirror_task_kind {
    MIRROR_TASK_CHECK = 1,         /* what would be copied, what is missing, and whether it fits */
    MIRROR_TASK_OFFSETS_TO_SOURCE, /* commits this cluster's group offsets on unpromoted mirrors at the source */
    MIRROR_TASK_PLAN_REVERSE       /* the topics that the source has promoted from ours, with their cuts */
};

/* Lower-case names; "unknown" for other values. */
const char *mirror_state_name(int8_t state);
const char *mirror_stop_name(int8_t stop);
const char *mirror_operation_name(int8_t operation);
const char *mirror_task_name(int8_t kind);
/* Clauses for people: what has happened, and how to go on. */
const char *mirror_stop_text(int8_t stop);
const char *mirror_stop_remedy(int8_t stop);

/* Whether clients may not write to a topic in this state. */
static inline bool mirror_is_read_only(int8_t state)
{
    return state != MIRROR_NONE && state != MIRROR_PROMOTED;
}

/* Whether the stop says that the source's topic is gone, and not that something is wrong with its records. */
static inline bool mirror_stop_is_of_topic(int8_t stop)
{
    return stop == MIRROR_STOP_DELETED || stop == MIRROR_STOP_RECREATED;
}

/* Whether a source that reports this history id is known to lack the metadata that the link's mirrors were copied from.
 * It has then lost its disks and was formed again, so its missing topics, ACLs and offsets were not deleted. */
static inline bool mirror_source_is_replaced(const struct mirror_link *link, int64_t history_id)
{
    return link->source_history_id != 0 && history_id != 0 && history_id != link->source_history_id;
}

/* Whether half of the lead over the source's epoch is used up, so that MIRROR_RAISE is due. */
bool mirror_epoch_is_low(int32_t leader_epoch, int32_t source_epoch);
/* Takes in where a leader's log says that own records begin, and returns whether *partition has changed. `exact`: the
 * log has a copied record. Otherwise `offset` is its start, which may lower the known value but never raises it. */
bool mirror_own_offset_update(struct mirror_partition *partition, int64_t offset, bool exact);
/* The topic configs whose effective values follow the source. They cannot be set by hand on a mirror. */
const char *const *mirror_copied_configs(size_t *count);
bool mirror_config_is_copied(struct string key);
/* Those that a mirror may take from its source at its creation only: min.insync.replicas, and those of tiering. */
const char *const *mirror_initial_configs(size_t *count);
bool mirror_config_is_initial(struct string key);
/* Whether a link with `overrides` copies the config where the source's topic sets it. An operator may set it too. */
bool mirror_config_is_override(struct string key);

/* --- names and patterns --- */

/* 1 to MIRROR_LINK_NAME_MAX of [a-zA-Z0-9._-], not beginning with a dot. */
bool mirror_link_name_valid(struct string name);
bool mirror_pattern_matches(struct string pattern, struct string name);
/* The pattern that equals the name, or else the longest that matches; NULL: none does. */
const struct mirror_pattern *mirror_patterns_find(const struct mirror_pattern *patterns, int32_t count,
                                                  struct string name);
/* Topics that are never copied: those whose names begin with two underscores, which clusters use for themselves. */
bool mirror_topic_is_internal(struct string name);
/* The pattern by which the link would create a mirror of that name. NULL: none matches, the name is excluded or
 * internal, or the link is sealed. */
const struct mirror_pattern *mirror_link_selects_topic(const struct mirror_link *link, struct string name);
bool mirror_link_selects_group(const struct mirror_link *link, struct string group_id);
/* Whether an operator expects a copy of the topic: a pattern matches, and no exclusion that an operator has added. */
bool mirror_link_expects_topic(const struct mirror_link *link, struct string name);

/* --- reading an image; strings are borrowed from it --- */

/* Links, ascending by name. */
size_t mirror_link_count(const struct image *image);
struct string mirror_link_name_at(const struct image *image, size_t index);
/* False if there is no such link. Its lists are allocated from `arena`; with NULL they are left empty. */
bool mirror_link_find(const struct image *image, struct string name, struct arena *arena, struct mirror_link *link);
/* The name of the first link that selects the topic name; null: none. */
struct string mirror_link_selecting(const struct image *image, struct string topic);

/* Topics that are or were mirrors, ascending by name. */
size_t mirror_topic_count(const struct image *image);
struct string mirror_topic_name_at(const struct image *image, size_t index);
/* One look-up. MIRROR_NONE: an ordinary topic, or none. */
enum mirror_state mirror_topic_state(const struct image *image, struct string name);

static inline bool mirror_topic_is_read_only(const struct image *image, struct string name)
{
    return mirror_is_read_only((int8_t)mirror_topic_state(image, name));
}

/* False, with the defaults in *topic, if the state is MIRROR_NONE. Leaves `partitions` empty. */
bool mirror_topic_find(const struct image *image, struct string name, struct mirror_topic *topic);
/* Whether a mirror's writers should retry: it is being promoted, or a failed promotion may soon be repeated. */
bool mirror_awaits_promotion(const struct image *image, struct string name, int64_t wall_ms);
/* False, with the defaults in *partition, if nothing is stored. */
bool mirror_partition_find(const struct image *image, struct string topic, int32_t index,
                           struct mirror_partition *partition);
/* The number of the topic's stopped partitions. If there is one, *first is the lowest. */
int32_t mirror_stopped_count(const struct image *image, const struct mirror_topic *topic,
                             struct mirror_partition *first);
/* This cluster may have handed out the producer ids below the result before it had a range of its own. Copied
 * producers with such ids are forgotten at promotion. 0 for a cluster that was created with mirroring. */
int64_t mirror_low_producer_ids_end(const struct image *image);

/* Fills `links` and `topics` of the report if the query asks for them. Everything is copied into `arena`. A
 * client without Describe on the cluster gets no links, and only the topics that it may describe. */
void mirror_report_stored(const struct image *image, const struct mirror_query *query, const struct acl_view *rights,
                          struct arena *arena, struct mirror_report *report);

/* --- building changes; they borrow their arguments' strings --- */

struct mirror_change mirror_link_change(enum mirror_operation operation, struct string link);
/* With the topic's link, name, id and generation. */
struct mirror_change mirror_topic_change(enum mirror_operation operation, const struct mirror_topic *topic);
/* The MIRROR_REVERSE for one topic of a plan, without `force`. */
struct mirror_change mirror_reverse_change(struct string link, const struct mirror_task_result *plan,
                                           const struct mirror_task_result_topics *topic);
/* The number of offsets that these cuts discard, from cut_offset to cut_end. */
int64_t mirror_cuts_loss(const struct mirror_partition *cuts, int32_t count);

#endif
