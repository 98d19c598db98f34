/* See remarks.h. */
#include "common/mirror/remarks.h"

#include <inttypes.h>
#include <stdio.h>

#define SUBJECTS_SHOWN 3
#define SUBJECTS_IN_DETAIL 100
#define SUBJECT_SIZE 400

struct remark_collector {
    struct mirror_remarks *remarks;
    struct arena *arena;
    size_t subjects_shown;
};

/* Until the collection ends, a remark's `message` holds the subjects that it shows. */
static void add_remark(const struct remark_collector *collector, struct mirror_remark remark, const char *subject)
{
    struct mirror_remarks *remarks = collector->remarks;
    struct mirror_remark *at = remarks->items;

    remarks->any_problem = remarks->any_problem || remark.problem;
    while (at < remarks->items + remarks->count &&
           !(string_equal(at->link, remark.link) && string_equal(at->name, remark.name) &&
             string_equal(at->cause, remark.cause))) {
        at++;
    }
    if (at == remarks->items + MIRROR_REMARKS_MAX) {
        remarks->omitted++;
        return;
    }
    if (at == remarks->items + remarks->count) {
        *at = remark;
        at->message = STRING("");
        remarks->count++;
    }
    if (subject[0] != '\0' && at->subjects++ < collector->subjects_shown) {
        at->message =
            arena_format(collector->arena, "%.*s%s%s", STRING_ARGS(at->message), at->subjects > 1 ? ", " : "", subject);
    }
}

static void remark_on_link(const struct remark_collector *collector, const struct mirror_link_view *link)
{
    char subject[SUBJECT_SIZE];

    for (size_t i = 0; i < link->finding_count; i++) {
        const struct mirror_finding_view *found = &link->findings[i];
        const struct mirror_finding *finding = found->finding;

        if (finding->subject.size > 0) {
            (void)snprintf(subject, sizeof(subject), "%.*s", STRING_ARGS(finding->subject));
        } else if (found->node_count > 1) {
            (void)snprintf(subject, sizeof(subject), "node %d and %d more", found->node, found->node_count - 1);
        } else {
            (void)snprintf(subject, sizeof(subject), "node %d", found->node);
        }
        add_remark(collector,
                   (struct mirror_remark){.link = link->stored->name,
                                          .name = finding->name,
                                          .problem = mirror_finding_is_problem(link, finding),
                                          .cause = finding->message},
                   subject);
    }
    if (link->agent_node < 0 && mirror_verdict_is_problem(link->figures.verdict)) {
        add_remark(collector,
                   (struct mirror_remark){.link = link->stored->name,
                                          .name = STRING("agent_unknown"),
                                          .problem = true,
                                          .cause = STRING("no node reports that it mirrors topics and group offsets"),
                                          .remedy = "if this lasts, check the nodes: millrace status"},
                   "");
    }
}

/* False if the partition's verdict needs no explanation. May extend `subject`. */
static bool explain_verdict(const struct mirror_partition_view *partition, struct arena *arena,
                            struct mirror_remark *remark, char *subject, size_t size)
{
    const struct mirror_partition *stored = &partition->stored;

    remark->problem = mirror_verdict_is_problem(partition->figures.verdict);
    remark->name = string_of(mirror_verdict_name(partition->figures.verdict));
    if (partition->figures.verdict == MIRROR_VERDICT_STOPPED || partition->figures.verdict == MIRROR_VERDICT_DELETED) {
        if (stored->stop_offset >= 0) {
            (void)snprintf(subject, size, " at offset %" PRId64, stored->stop_offset);
        }
        remark->cause = arena_format(arena, "stopped, because %s%s%.*s", mirror_stop_text(stored->stop),
                                     stored->stop_detail.size > 0 ? ": " : "", STRING_ARGS(stored->stop_detail));
        remark->remedy = mirror_stop_remedy(stored->stop);
    } else if (partition->figures.verdict == MIRROR_VERDICT_STALLED) {
        remark->cause = arena_format(arena, "not mirroring: %.*s", STRING_ARGS(partition->live.waiting));
    } else if (partition->leader < 0) {
        remark->name = STRING("leader_unknown");
        remark->cause = STRING("no leader has reported, so the figures are unknown");
        remark->remedy = "if this lasts, check the nodes: millrace status";
    } else if (partition->figures.verdict == MIRROR_VERDICT_UNKNOWN) {
        remark->cause = STRING("the source has not responded recently, so the lag is unknown");
        remark->remedy = "if this lasts, try the link: millrace mirror check LINK";
    } else if (partition->figures.undrained > 0) {
        remark->cause = partition->figures.lag_records == 0 && partition->figures.open_transactions > 0
                            ? STRING("the promotion waits for a transaction that is open at the source")
                            : STRING("the promotion waits until all is mirrored and nothing is written to the source");
    } else {
        return false;
    }
    return true;
}

static void remark_on_partition(const struct remark_collector *collector, const struct mirror_topic *topic,
                                const struct mirror_partition_view *partition)
{
    struct mirror_remark remark = {.link = topic->link};
    char detail[SUBJECT_SIZE / 4] = "";
    char subject[SUBJECT_SIZE];

    if (explain_verdict(partition, collector->arena, &remark, detail, sizeof(detail))) {
        (void)snprintf(subject, sizeof(subject), "%.*s-%d%s", STRING_ARGS(topic->name), partition->stored.index,
                       detail);
        add_remark(collector, remark, subject);
    }
    if (partition->stored.lost_records > 0 && mirror_is_read_only(topic->state)) {
        (void)snprintf(subject, sizeof(subject), "%.*s-%d (%" PRId64 ")", STRING_ARGS(topic->name),
                       partition->stored.index, partition->stored.lost_records);
        add_remark(collector,
                   (struct mirror_remark){.link = topic->link,
                                          .name = STRING("records_lost"),
                                          .cause = STRING("the source deleted records before they were mirrored, so "
                                                          "neither cluster has them, and consumers here skip them")},
                   subject);
    }
}

static void remark_on_differences(const struct remark_collector *collector, const struct mirror_link_view *link)
{
    const struct mirror_differences *list = &link->differences;
    char subject[SUBJECT_SIZE];

    if (list->state != MIRROR_COMPARISON_CURRENT) {
        add_remark(collector,
                   (struct mirror_remark){.link = link->stored->name,
                                          .name = STRING("differences_unknown"),
                                          .problem = list->state == MIRROR_COMPARISON_UNKNOWN &&
                                                     mirror_verdict_is_problem(link->figures.verdict),
                                          .listed = true,
                                          .cause = string_of(mirror_differences_doubt(list))},
                   "");
    }
    for (size_t i = 0; i < list->unaccepted; i++) {
        const struct mirror_difference *item = &list->items[i];

        (void)snprintf(subject, sizeof(subject), "%.*s%.*s", STRING_ARGS(item->finding.subject),
                       STRING_ARGS(item->detail));
        add_remark(collector,
                   (struct mirror_remark){.link = link->stored->name,
                                          .name = item->finding.name,
                                          .problem = true,
                                          .listed = true,
                                          .cause = item->finding.message,
                                          .remedy = item->remedy},
                   subject);
    }
}

static void collect_remarks(const struct mirror_view *view, size_t subjects_shown, struct arena *arena,
                            struct mirror_remarks *remarks)
{
    const struct remark_collector collector = {.remarks = remarks, .arena = arena, .subjects_shown = subjects_shown};

    *remarks = (struct mirror_remarks){.count = 0};
    for (size_t i = 0; i < view->link_count; i++) {
        remark_on_link(&collector, &view->links[i]);
    }
    for (size_t i = 0; i < view->topic_count; i++) {
        for (int32_t j = 0; j < view->topics[i].stored->partition_count; j++) {
            remark_on_partition(&collector, view->topics[i].stored, &view->topics[i].partitions[j]);
        }
    }
    for (size_t i = 0; i < view->link_count; i++) {
        remark_on_differences(&collector, &view->links[i]);
    }
    for (size_t i = 0; i < remarks->count; i++) {
        struct mirror_remark *remark = &remarks->items[i];

        if (remark->subjects > subjects_shown) {
            remark->message = arena_format(arena, "%.*s and %zu more", STRING_ARGS(remark->message),
                                           remark->subjects - subjects_shown);
        }
        remark->message = arena_format(arena, "%.*s%s%.*s", STRING_ARGS(remark->message),
                                       remark->subjects > 0 ? ": " : "", STRING_ARGS(remark->cause));
    }
}

void mirror_remarks_collect(const struct mirror_view *view, struct arena *arena, struct mirror_remarks *remarks)
{
    collect_remarks(view, SUBJECTS_SHOWN, arena, remarks);
}

void mirror_remarks_collect_details(const struct mirror_view *view, struct arena *arena, struct mirror_remarks *remarks)
{
    collect_remarks(view, SUBJECTS_IN_DETAIL, arena, remarks);
}

void mirror_remarks_json(const struct mirror_remarks *remarks, struct json_writer *json)
{
    json_name(json, "remarks");
    json_begin_array(json);
    for (size_t i = 0; i < remarks->count; i++) {
        json_begin_object(json);
        json_member_string(json, "link", remarks->items[i].link);
        json_member_string(json, "name", remarks->items[i].name);
        json_member_text(json, "severity", remarks->items[i].problem ? "problem" : "notice");
        json_member_string(json, "message", remarks->items[i].message);
        json_member_text(json, "advice", remarks->items[i].remedy);
        json_member_bool(json, "listed", remarks->items[i].listed);
        json_end_object(json);
    }
    json_end_array(json);
    json_member_number(json, "remarks_omitted", (int64_t)remarks->omitted);
}
