/* Merges the stored state of mirrors with what the nodes report, and derives lag, progress and a verdict. Pure.
 * A figure is -1 if it is unknown, and a total is unknown if one of its parts is. */
#ifndef MIRROR_STATUS_H
#define MIRROR_STATUS_H

#include "common/mirror/differences.h"

/* A leader that has not heard from the source for so long needs an operator's attention. */
#define MIRROR_SOURCE_FRESH_MS 30000
/* A leader that fetches without a limit hears from the source every second. After this long it no longer claims that
 * it lacks nothing. */
#define MIRROR_SOURCE_SILENT_MS 10000
/* A copy with no more lag, and no more time left, counts as caught up. */
#define MIRROR_CAUGHT_UP_MS 5000

/* In ascending order of urgency. That of a topic or link is the most urgent among its parts. */
enum mirror_verdict {
    MIRROR_VERDICT_PROMOTED,
    MIRROR_VERDICT_DELETED, /* the source's topic is gone, and the mirror keeps its records */
    MIRROR_VERDICT_EMPTY,   /* of a link only: it has no topic, for example because its patterns match none yet */
    MIRROR_VERDICT_CAUGHT_UP,
    MIRROR_VERDICT_CATCHING_UP,
    MIRROR_VERDICT_PROMOTING,
    MIRROR_VERDICT_PAUSED,
    MIRROR_VERDICT_UNKNOWN,  /* a leader or the agent has not reported, or has not reached the source yet */
    MIRROR_VERDICT_DIFFERS,  /* of a link only: it has a difference that is not accepted */
    MIRROR_VERDICT_STALLED,  /* a leader cannot copy, or a node has a finding that is an error */
    MIRROR_VERDICT_STRANDED, /* the source has records that a promoted topic lacks, and that is not accepted */
    MIRROR_VERDICT_STOPPED
};

/* Of a partition, or the total of a topic or link. Promoted partitions have no lag. The lag of a partition whose source
 * is deleted is unknown, and is left out of a total that has other parts. */
struct mirror_figures {
    enum mirror_verdict verdict;
    int32_t partitions;
    int32_t unreported;      /* partitions whose leader has not reported */
    int32_t stopped;         /* without those whose source is deleted */
    int32_t undrained;       /* partitions that keep a promotion from completing */
    int64_t lag_records;     /* in offsets; unknown unless the leader is in contact with the source */
    int64_t last_lag_records; /* the same when the source last responded, however long ago: what a failover may lose */
    int64_t lag_ms;          /* the maximum; without contact, at least the time since the source last responded */
    int64_t copied_records;  /* offsets between the copy's start and its end */
    int64_t records_per_second;
    int64_t bytes_per_second;
    int64_t open_transactions;
    int64_t lost_records;
    int64_t stranded_records; /* at the source beyond own_offset, as far as the agent has seen; never unknown */
};

struct mirror_partition_view {
    struct mirror_partition stored;
    struct mirror_partition_status live; /* the defaults unless a leader has reported */
    int32_t leader;                      /* the node that has reported; -1: none */
    int64_t watched_end;                 /* the source's end according to the agent, once promoted */
    struct mirror_figures figures;
};

struct mirror_topic_view {
    const struct mirror_topic *stored;
    struct mirror_partition_view *partitions; /* stored->partition_count */
    struct mirror_figures figures;
};

struct mirror_finding_view {
    const struct mirror_finding *finding;
    int32_t node;       /* the first that has reported it */
    int32_t node_count; /* how many have */
};

struct mirror_link_view {
    const struct mirror_link *stored;
    int32_t agent_node;              /* -1: no agent has reported */
    struct mirror_link_status agent; /* the defaults then */
    struct mirror_finding_view *findings; /* without the losses */
    size_t finding_count;
    struct mirror_differences differences;
    struct mirror_figures figures; /* of the topics whose `link` is its name */
};

struct mirror_view {
    struct mirror_link_view *links; /* both ascending by name */
    size_t link_count;
    struct mirror_topic_view *topics;
    size_t topic_count;
};

struct mirror_node_report {
    int32_t node;
    const struct mirror_report *report; /* NULL: the node has not responded */
};

/* The view borrows the reports and is allocated from `arena`. Of two leaders of a partition, the higher epoch counts.
 * False if the arena is too small or a partition count is negative. */
MUST_USE bool mirror_view_build(const struct mirror_report *stored, const struct mirror_node_report *nodes,
                                size_t node_count, struct arena *arena, struct mirror_view *view);

/* NULL if the topic is not in the view. */
const struct mirror_topic_view *mirror_view_find(const struct mirror_view *view, struct string topic);
/* The source's end as last seen: by the leader or, after the promotion, by the agent. */
int64_t mirror_source_end(const struct mirror_topic *topic, const struct mirror_partition_view *partition);
/* Adds a part to a total, which begins zeroed. */
void mirror_figures_add(struct mirror_figures *total, const struct mirror_figures *part);

/* Lower case, with underscores. */
const char *mirror_verdict_name(enum mirror_verdict verdict);
/* Whether an operator has to look into it. */
bool mirror_verdict_is_problem(enum mirror_verdict verdict);
/* Likewise. After a cut-over the source may be gone, so an error is not always one. */
bool mirror_finding_is_problem(const struct mirror_link_view *link, const struct mirror_finding *finding);
/* The copied share of the source's offsets, 0 to 100; 100 only without lag. */
int32_t mirror_progress_percent(const struct mirror_figures *figures);
/* The lag divided by the present rate of copying; unknown while nothing is copied. */
int64_t mirror_seconds_left(const struct mirror_figures *figures);

#endif
