/* Merges the nodes' reports on tiered storage, and derives the totals that the command, the console and the metrics
 * show. Pure. A figure is -1 if it is unknown, and a total is unknown if one of its parts is. */
#ifndef TIER_STATUS_H
#define TIER_STATUS_H

#include "common/json/json.h"
#include "common/tier/tier.h"

/* A node gives up a probe of its store after this time. */
#define TIER_PROBE_MS 10000

/* Of a partition, or the total of several. A total begins zeroed. */
struct tier_figures {
    int32_t overdue;        /* partitions with a record that should have been uploaded long ago */
    int64_t remote_bytes;   /* in the store */
    int64_t local_bytes;    /* on the leaders' disks; most of them are in the store too */
    int64_t pending_bytes;  /* only on disks */
    int64_t pending_age_ms; /* the maximum */
};

#define TIER_FIGURES_UNKNOWN                                                                                           \
    ((struct tier_figures){.remote_bytes = -1, .local_bytes = -1, .pending_bytes = -1, .pending_age_ms = -1})

struct tier_topic_view {
    struct tier_topic_status status; /* has every partition, at its index */
    struct tier_figures figures;
};

/* A zeroed view is empty. */
struct tier_view {
    struct tier_topic_view *topics; /* ascending by id */
    size_t topic_count;
    struct tier_figures figures; /* nothing counts as pending in topics with remote.log.copy.disable */
};

/* An element of `reports` is NULL for a node that has not responded. Of two leaders of a partition, the higher epoch
 * counts. The view is allocated from `arena` and borrows nothing. False, with an empty view, if the arena is too
 * small or a partition count is negative. */
MUST_USE bool tier_view_build(const struct tier_report *const *reports, size_t count, struct arena *arena,
                              struct tier_view *view);
/* NULL if the topic is not in the view. */
const struct tier_topic_view *tier_view_find(const struct tier_view *view, struct uuid topic_id);
/* A lower-case clause about the uploads that are overdue or have failed, which names the worst partition. Null if there
 * are none. */
struct string tier_uploads_problem(const struct tier_topic_view *topics, size_t count, struct arena *arena);

/* The size of a tiered partition's records wherever they are, which retention.bytes limits. */
int64_t tier_whole_bytes(int64_t remote_bytes, int64_t pending_bytes);
struct tier_figures tier_figures_of(const struct tier_partition_status *partition);
void tier_figures_add(struct tier_figures *total, const struct tier_figures *part);
/* Like tier_figures_add, for a total over several topics: what a topic will never upload is not pending there. */
void tier_figures_add_topic(struct tier_figures *total, struct tier_figures part, bool copy_disabled);
/* Writes the sizes and the age as members of an object. */
void tier_figures_json(const struct tier_figures *figures, struct json_writer *json);
/* A partition about which nothing is known. */
struct tier_partition_status tier_partition_unknown(int32_t partition);

#endif
