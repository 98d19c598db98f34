/* What an agent decides about settings, group offsets and promotions. Pure. */
#ifndef MIRROR_AGENT_RULES_H
#define MIRROR_AGENT_RULES_H

#include "common/mirror/status.h"
#include "storage-node/mirror/agent/findings.h"

#include "wire/describe_configs.h"
#include "wire/metadata.h"

/* --- topics --- */

/* The highest leader epoch of the topic's partitions; -1: the source tells none. */
int32_t agent_highest_epoch(const struct metadata_response_topics *topic);
/* False if both sides have an id for the source topic, and these differ. */
bool agent_is_same_topic(const struct mirror_topic *mirror, const struct metadata_response_topics *source);
/* Whether an unpromoted mirror takes the source topic's settings and partitions. Without topic ids, only its leaders
 * can tell a recreated topic, whose retention or compaction would delete the records that the mirror has kept. */
bool agent_follows_topic(const struct image *image, const struct mirror_topic *mirror,
                         const struct metadata_response_topics *source);

enum namesake {
    NAMESAKE_CHANGES_NOTHING, /* for now */
    NAMESAKE_RETURNS,         /* it is the mirror's topic, but none of its partitions has a leader yet */
    NAMESAKE_CONTINUES,       /* it is the mirror's topic, possibly undeleted, and a partition has a leader */
    NAMESAKE_IS_NEW           /* it is another topic, which the mirror's stops do not say yet */
};

/* For a mirror whose topic has gone, while the source has a topic of that name. `report` is the
 * source's, and is empty unless that is Millrace. */
enum namesake agent_judge_namesake(const struct image *image, const struct mirror_topic *mirror,
                                   const struct metadata_response_topics *source, const struct mirror_report *report);
/* NULL unless the source's `report` has the topic, as one that is or was a mirror. */
const struct mirror_topic *agent_reported_mirror(const struct mirror_report *report, struct string topic);
/* Whether the source's `report` says that its topic is an unpromoted mirror of the cluster with this id. */
bool agent_mirrors_cluster(const struct mirror_report *report, struct string topic, struct string cluster_id);
/* Why no mirror of the source topic can be created, as a static clause; NULL: it can. */
const char *agent_topic_refusal(const struct image *image, const struct metadata_response_topics *source);
/* Whether this cluster's _schemas is, was or will be a mirror of the link, and so has the source's schema ids. */
bool agent_link_brings_schemas(const struct image *image, const struct mirror_link *link);
/* For a mirror that the source's metadata does not describe. Unless it is promoted or stopped, adds a finding that
 * makes the comparison partial. */
void agent_report_undescribed(const struct image *image, const struct mirror_topic *mirror, struct findings *findings);

struct copied_settings {
    struct mirror_change_configs *items; /* in their canonical form */
    int32_t count;
};

/* Kafka before 3.6 has this instead of the two limits for earlier and later timestamps. */
#define AGENT_OLD_TIMESTAMP_LIMIT "message.timestamp.difference.max.ms"

/* The value is null if the source has no such setting. */
struct describe_configs_response_results_configs
agent_source_setting(const struct describe_configs_response_results *source, const char *key);
/* Whether the source has told the topic's settings. If not, adds a finding: a loss if only the right is missing. */
bool agent_settings_are_known(const struct describe_configs_response_results *source, struct findings *findings);
/* The settings that a mirror takes from the source's effective ones, in `arena`. Those that this cluster rejects become
 * losses. If the source has refused to tell them, the result keeps all records. */
struct copied_settings agent_copied_settings(const struct describe_configs_response_results *source,
                                             struct arena *arena, struct findings *findings);

/* --- group offsets --- */

struct group_offset {
    struct string topic;
    int32_t partition;
    int32_t epoch;
    int64_t offset;
    struct string metadata;
    /* Of a share group: the cursor that stands for the scheduled records below `offset`; zeroes: there is none. */
    int64_t schedule_floor;
    int64_t due_ms;
    int64_t due_offset;
    bool own;      /* in this cluster: a client has committed it */
    bool outdated; /* or did so before the topic was reversed */
    bool vanished; /* the source's coordinator lacks it; cleared unless that then shows its topic */
};

/* The copy's high watermark, with the epoch there or -1. */
struct copy_end {
    int64_t offset;
    int32_t epoch;
    bool reversed; /* the log may have been cut */
    int64_t cut;   /* by the reversal; a shorter log is being copied again */
    int64_t from;  /* where --from has begun the copy; not positive: at the source's start */
};

/* Whether the group's offset `local`, which may be NULL, differs from the source's or has yet to become a copy. */
bool agent_offset_differs(const struct group_offset *source, const struct group_offset *local);
/* Sets `*copy` to what is committed here for the source's offset. False: nothing is to be written. */
bool agent_offset_to_copy(const struct group_offset *source, const struct group_offset *local, struct copy_end end,
                          struct group_offset *copy);

/* --- promotion --- */

/* Sets `ready[i]` if the view's topic i and all that were promoted together with it are drained. An application's
 * topics thus change sides together, or not at all. */
void agent_find_drained(const struct mirror_view *view, bool *ready);
/* Why the topic is not drained, as a clause in `arena`. */
struct string agent_why_undrained(const struct mirror_topic_view *topic, struct arena *arena);

/* --- reversal --- */

/* The offset below which a promoted partition lacks records of its former source, and may never have had them. The
 * former source keeps those after a reversal. */
int64_t agent_uncopied_below(const struct mirror_topic *topic, const struct mirror_partition_view *partition);

#endif
