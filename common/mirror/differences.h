/* The one list of what a link's source has and its copy lacks, apart from lag (docs/decisions/0076-differences.md).
 * It joins the losses among a node's findings with those that the partitions' offsets show, and applies the link's
 * acceptances. Pure. The texts quote servers, so they are not yet safe for a terminal. */
#ifndef MIRROR_DIFFERENCES_H
#define MIRROR_DIFFERENCES_H

#include "common/json/json.h"
#include "common/mirror/mirror.h"

struct mirror_view;
struct mirror_link_view;

#define MIRROR_TOPIC_LEFT_BEHIND "topic_left_behind"
#define MIRROR_TOPIC_REFUSED "topic_refused"
#define MIRROR_QUEUE_STALE "queue_stale"
#define MIRROR_SCHEMAS_DIFFER "schemas_differ"
/* These two are notices. */
#define MIRROR_SCHEMAS_MISSING "schemas_missing"
#define MIRROR_SCHEMAS_UNCHECKED "schemas_unchecked"

struct mirror_difference {
    struct mirror_finding finding; /* its loss is positive */
    struct string name;            /* "kind:subject"; unique in its list */
    struct string detail;          /* follows the name or the subject; may be empty */
    const char *remedy;            /* a literal; NULL: the message has it */
    bool accepted;
    struct mirror_partition_view *stranded; /* the partition, if the loss is its stranded records */
};

/* The values are sent. */
enum mirror_comparison {
    MIRROR_COMPARISON_UNKNOWN, /* the agent has reported none */
    MIRROR_COMPARISON_STALE,   /* the last has failed in part or in whole, is overdue, or precedes a change */
    MIRROR_COMPARISON_CURRENT
};

struct mirror_differences {
    struct mirror_difference *items; /* the unaccepted ones first, each part ascending by name */
    size_t count;
    size_t unaccepted;
    enum mirror_comparison state; /* unless it is current, there may be further differences */
    int64_t age_ms;               /* of the last complete comparison; -1: unknown */
};

/* `check` is the result of a MIRROR_TASK_CHECK, which then replaces the agent's older findings, or NULL. With a check,
 * `link` is NULL if it does not exist yet. The list is in `arena`, and borrows from the view and the check. */
struct mirror_differences mirror_differences_of(const struct mirror_view *view, const struct mirror_link_view *link,
                                                const struct mirror_task_result *check, struct arena *arena);
/* Drops the differences of topics that no pattern matches. Without patterns, all stay. */
void mirror_differences_narrow(struct mirror_differences *list, const struct mirror_pattern *patterns, int32_t count);
/* Whether a check or a promotion may succeed, by a list from a check. */
bool mirror_differences_pass(const struct mirror_differences *list);
/* A clause that says why the list may be incomplete; NULL: it is current. */
const char *mirror_differences_doubt(const struct mirror_differences *list);
/* Writes the member "differences" of the open object. */
void mirror_differences_json(const struct mirror_differences *list, struct json_writer *json);

/* Whether a check's notice names something that applications may miss after the cut-over, but that is no loss: the link
 * never copies it, or the check could not look at it. */
bool mirror_finding_is_gap(const struct mirror_finding *finding);
/* Whether the loss is a whole topic. */
bool mirror_loss_is_topic(const struct mirror_finding *loss);
/* Whether an acceptance has the loss's name and identity, and at least its size. The link must have its lists. */
bool mirror_loss_is_accepted(const struct mirror_link *link, const struct mirror_finding *loss);
/* The MIRROR_ACCEPT for these differences as they are now. Its list is in `arena`. */
struct mirror_change mirror_accept_change(struct string link, const struct mirror_difference *items, size_t count,
                                          struct arena *arena);

#endif
