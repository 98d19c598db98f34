/* See status.h. */
#include "common/mirror/status.h"

#include "common/base/integers.h"

#include <stdlib.h>

#define UNKNOWN (-1)

/* An entry of the index of the topics by id. */
struct topic_entry {
    struct uuid id;
    struct mirror_topic_view *topic;
};

struct merge {
    struct mirror_view *view;
    struct topic_entry *by_id;
};

static int compare_entries(const void *a, const void *b)
{
    return uuid_compare(((const struct topic_entry *)a)->id, ((const struct topic_entry *)b)->id);
}

static struct mirror_partition_view *find_partition(const struct merge *merge, struct uuid id, int32_t index)
{
    const struct topic_entry key = {.id = id};
    const struct topic_entry *entry =
        bsearch(&key, merge->by_id, merge->view->topic_count, sizeof(key), compare_entries);

    return entry != NULL && index >= 0 && index < entry->topic->stored->partition_count
               ? &entry->topic->partitions[index]
               : NULL;
}

static struct mirror_link_view *find_link(const struct mirror_view *view, struct string name)
{
    for (size_t i = 0; i < view->link_count; i++) {
        if (string_equal(view->links[i].stored->name, name)) {
            return &view->links[i];
        }
    }
    return NULL;
}

static bool begin_topic(struct mirror_topic_view *topic, const struct mirror_topic *stored, struct arena *arena)
{
    topic->stored = stored;
    if (stored->partition_count < 0) {
        return false;
    }
    topic->partitions = arena_alloc_array(arena, (size_t)stored->partition_count + 1, sizeof(*topic->partitions));
    if (topic->partitions == NULL) {
        return false;
    }
    for (int32_t i = 0; i < stored->partition_count; i++) {
        mirror_partition_init(&topic->partitions[i].stored);
        mirror_partition_status_init(&topic->partitions[i].live);
        topic->partitions[i].stored.index = i;
        topic->partitions[i].leader = UNKNOWN;
        topic->partitions[i].watched_end = UNKNOWN;
    }
    for (int32_t i = 0; i < stored->partitions_count; i++) {
        if (stored->partitions[i].index >= 0 && stored->partitions[i].index < stored->partition_count) {
            topic->partitions[stored->partitions[i].index].stored = stored->partitions[i];
        }
    }
    return true;
}

static bool begin_link(struct mirror_link_view *link, const struct mirror_link *stored,
                       const struct mirror_node_report *nodes, size_t node_count, struct arena *arena)
{
    size_t findings = 1;

    for (size_t i = 0; i < node_count; i++) {
        for (int32_t j = 0; nodes[i].report != NULL && j < nodes[i].report->link_status_count; j++) {
            const struct mirror_link_status *status = &nodes[i].report->link_status[j];

            findings += string_equal(status->name, stored->name) ? (size_t)status->findings_count : 0;
        }
    }
    link->stored = stored;
    link->agent_node = UNKNOWN;
    mirror_link_status_init(&link->agent);
    link->findings = arena_alloc_array(arena, findings, sizeof(*link->findings));
    return link->findings != NULL;
}

static void merge_finding(struct mirror_link_view *link, int32_t node, const struct mirror_finding *finding)
{
    for (size_t i = 0; i < link->finding_count; i++) {
        const struct mirror_finding *known = link->findings[i].finding;

        if (string_equal(known->subject, finding->subject) && string_equal(known->message, finding->message)) {
            link->findings[i].node_count++;
            return;
        }
    }
    link->findings[link->finding_count++] = (struct mirror_finding_view){finding, node, 1};
}

static void merge_link_status(const struct merge *merge, int32_t node, const struct mirror_link_status *status)
{
    struct mirror_link_view *link = find_link(merge->view, status->name);

    if (link == NULL) {
        return;
    }
    for (int32_t i = 0; i < status->findings_count; i++) {
        if (status->findings[i].loss <= 0) {
            merge_finding(link, node, &status->findings[i]);
        }
    }
    /* Of two agents that overlap, the new one may not have compared anything yet. */
    if (status->agent && (status->topics_age_ms >= 0 || link->agent.topics_age_ms < 0)) {
        link->agent_node = node;
        link->agent = *status;
    }
    for (int32_t i = 0; i < status->watched_count; i++) {
        struct mirror_partition_view *partition =
            find_partition(merge, status->watched[i].topic_id, status->watched[i].index);

        if (partition != NULL) {
            partition->watched_end = status->watched[i].source_end;
        }
    }
}

static void merge_node(const struct merge *merge, int32_t node, const struct mirror_report *report)
{
    for (int32_t i = 0; i < report->partition_status_count; i++) {
        const struct mirror_partition_status *status = &report->partition_status[i];
        struct mirror_partition_view *partition = find_partition(merge, status->topic_id, status->index);

        if (partition != NULL &&
            (partition->leader == UNKNOWN || status->leader_epoch > partition->live.leader_epoch)) {
            partition->live = *status;
            partition->leader = node;
        }
    }
    for (int32_t i = 0; i < report->link_status_count; i++) {
        merge_link_status(merge, node, &report->link_status[i]);
    }
}

/* The offsets from `from` up to `to`. */
static int64_t distance(int64_t from, int64_t to)
{
    if (from < 0 || to < 0) {
        return UNKNOWN;
    }
    return to > from ? to - from : 0;
}

/* The lag in time alone would not do: it is small in the first seconds of any first copy. */
static bool is_nearly_caught_up(const struct mirror_figures *figures)
{
    const int64_t seconds_left = mirror_seconds_left(figures);

    return figures->lag_ms >= 0 && figures->lag_ms <= MIRROR_CAUGHT_UP_MS && seconds_left >= 0 &&
           seconds_left <= MIRROR_CAUGHT_UP_MS / 1000;
}

static bool source_is_fresh(const struct mirror_partition_status *live)
{
    return live->source_age_ms >= 0 && live->source_age_ms <= MIRROR_SOURCE_FRESH_MS;
}

/* Whether the source's last known end still tells the lag. A paused or throttled leader asks the source less often. */
static bool lag_is_current(const struct mirror_topic *topic, const struct mirror_partition_status *live)
{
    const bool asks_rarely = topic->state == MIRROR_PAUSED || live->throttled;
    const bool silent = !asks_rarely && live->source_age_ms > MIRROR_SOURCE_SILENT_MS;

    return source_is_fresh(live) && live->waiting.size == 0 && !(silent && live->end_offset >= live->source_end);
}

static enum mirror_verdict copy_verdict(const struct mirror_topic *topic, const struct mirror_partition_view *partition)
{
    const struct mirror_figures *figures = &partition->figures;

    if (figures->stopped > 0) {
        return MIRROR_VERDICT_STOPPED;
    }
    if (topic->state == MIRROR_PAUSED) {
        return MIRROR_VERDICT_PAUSED;
    }
    if (partition->live.waiting.size > 0) {
        return MIRROR_VERDICT_STALLED;
    }
    if (figures->last_lag_records == UNKNOWN || !source_is_fresh(&partition->live)) {
        return MIRROR_VERDICT_UNKNOWN;
    }
    if (topic->state == MIRROR_PROMOTING) {
        return MIRROR_VERDICT_PROMOTING;
    }
    return figures->lag_records == 0 || is_nearly_caught_up(figures) ? MIRROR_VERDICT_CAUGHT_UP
                                                                     : MIRROR_VERDICT_CATCHING_UP;
}

/* Once all copied records are deleted, the leader can report only its log's start. A new agent knows nothing of a
 * source that is gone. */
static void recall_offsets(const struct mirror_topic *topic, struct mirror_partition_view *partition)
{
    struct mirror_partition_status *live = &partition->live;
    struct mirror_partition known = partition->stored;

    if (live->own_offset >= 0) {
        (void)mirror_own_offset_update(&known, live->own_offset, live->own_offset > live->start_offset);
        live->own_offset = known.own_offset;
    }
    if (partition->watched_end < 0 && topic->link.size > 0) {
        partition->watched_end = known.stranded_end;
    }
}

static void forget_lag(struct mirror_figures *figures)
{
    figures->lag_records = UNKNOWN;
    figures->lag_ms = UNKNOWN;
}

static void derive_partition(const struct mirror_topic *topic, struct mirror_partition_view *partition)
{
    const struct mirror_partition_status *live = &partition->live;
    const bool current = lag_is_current(topic, live);
    struct mirror_figures *figures = &partition->figures;

    *figures = (struct mirror_figures){
        .partitions = 1, .unreported = partition->leader == UNKNOWN, .lost_records = partition->stored.lost_records};
    if (topic->state == MIRROR_PROMOTED) {
        figures->verdict = MIRROR_VERDICT_PROMOTED;
        return;
    }
    if (partition->stored.stop == MIRROR_STOP_DELETED) {
        figures->verdict = MIRROR_VERDICT_DELETED;
        forget_lag(figures);
        return;
    }
    figures->stopped = partition->stored.stop != MIRROR_STOP_NONE;
    figures->undrained = topic->state == MIRROR_PROMOTING && live->drained_generation != topic->generation;
    figures->last_lag_records = distance(live->end_offset, live->source_end);
    figures->lag_records = current ? figures->last_lag_records : UNKNOWN;
    figures->lag_ms = current ? live->lag_ms : int64_max(live->lag_ms, live->source_age_ms);
    figures->copied_records = distance(live->start_offset, live->end_offset);
    figures->records_per_second = live->records_per_second;
    figures->bytes_per_second = live->bytes_per_second;
    figures->open_transactions = live->open_transactions;
    figures->verdict = copy_verdict(topic, partition);
}

static void add_figure(int64_t *total, int64_t part)
{
    if (*total < 0 || part < 0 || __builtin_add_overflow(*total, part, total)) {
        *total = UNKNOWN;
    }
}

static void escalate(struct mirror_figures *figures, enum mirror_verdict verdict)
{
    figures->verdict = verdict > figures->verdict ? verdict : figures->verdict;
}

/* Must precede the escalation of the total's verdict, which tells whether it has a part with a source topic yet. */
static void add_lag(struct mirror_figures *total, const struct mirror_figures *part)
{
    if (total->verdict <= MIRROR_VERDICT_DELETED && part->verdict >= total->verdict) {
        total->lag_records = part->lag_records;
        total->lag_ms = part->lag_ms;
    } else if (part->verdict > MIRROR_VERDICT_DELETED) {
        add_figure(&total->lag_records, part->lag_records);
        total->lag_ms = total->lag_ms < 0 || part->lag_ms < 0 ? UNKNOWN : int64_max(total->lag_ms, part->lag_ms);
    }
}

void mirror_figures_add(struct mirror_figures *total, const struct mirror_figures *part)
{
    add_lag(total, part);
    escalate(total, part->verdict);
    total->partitions += part->partitions;
    total->unreported += part->unreported;
    total->stopped += part->stopped;
    total->undrained += part->undrained;
    add_figure(&total->last_lag_records, part->last_lag_records);
    add_figure(&total->copied_records, part->copied_records);
    add_figure(&total->records_per_second, part->records_per_second);
    add_figure(&total->bytes_per_second, part->bytes_per_second);
    add_figure(&total->open_transactions, part->open_transactions);
    add_figure(&total->lost_records, part->lost_records);
    add_figure(&total->stranded_records, part->stranded_records);
}

static void derive_differences(const struct mirror_view *view, struct arena *arena)
{
    for (size_t i = 0; i < view->topic_count; i++) {
        for (int32_t j = 0; j < view->topics[i].stored->partition_count; j++) {
            recall_offsets(view->topics[i].stored, &view->topics[i].partitions[j]);
            derive_partition(view->topics[i].stored, &view->topics[i].partitions[j]);
        }
    }
    for (size_t i = 0; i < view->link_count; i++) {
        const struct mirror_differences list = mirror_differences_of(view, &view->links[i], NULL, arena);

        for (size_t j = 0; j < list.count; j++) {
            if (list.items[j].stranded != NULL) {
                struct mirror_figures *figures = &list.items[j].stranded->figures;

                figures->stranded_records = list.items[j].finding.loss;
                escalate(figures, list.items[j].accepted ? MIRROR_VERDICT_PROMOTED : MIRROR_VERDICT_STRANDED);
            }
        }
        view->links[i].differences = list;
    }
}

static void derive(const struct mirror_view *view)
{
    for (size_t i = 0; i < view->topic_count; i++) {
        struct mirror_topic_view *topic = &view->topics[i];
        struct mirror_link_view *link = find_link(view, topic->stored->link);

        for (int32_t j = 0; j < topic->stored->partition_count; j++) {
            mirror_figures_add(&topic->figures, &topic->partitions[j].figures);
        }
        if (link != NULL) {
            mirror_figures_add(&link->figures, &topic->figures);
        }
    }
    for (size_t i = 0; i < view->link_count; i++) {
        struct mirror_link_view *link = &view->links[i];
        const bool cut_over = link->stored->sealed && link->figures.verdict <= MIRROR_VERDICT_DELETED;

        if (cut_over) {
            link->figures.verdict = MIRROR_VERDICT_PROMOTED;
        }
        if (link->differences.unaccepted > 0) {
            escalate(&link->figures, MIRROR_VERDICT_DIFFERS);
        }
        if (cut_over) {
            continue; /* the source may be gone, so only what is known to be missing is a problem */
        }
        if (link->figures.partitions == 0) {
            escalate(&link->figures, MIRROR_VERDICT_EMPTY);
            forget_lag(&link->figures);
        }
        if (link->differences.state == MIRROR_COMPARISON_UNKNOWN) {
            escalate(&link->figures, MIRROR_VERDICT_UNKNOWN);
        }
        for (size_t j = 0; j < link->finding_count; j++) {
            if (link->findings[j].finding->error) {
                escalate(&link->figures, MIRROR_VERDICT_STALLED);
            }
        }
    }
}

bool mirror_view_build(const struct mirror_report *stored, const struct mirror_node_report *nodes, size_t node_count,
                       struct arena *arena, struct mirror_view *view)
{
    struct merge merge = {.view = view};
    bool fits;

    *view = (struct mirror_view){.link_count = (size_t)stored->links_count,
                                 .topic_count = (size_t)stored->topics_count};
    view->links = arena_alloc_array(arena, view->link_count + 1, sizeof(*view->links));
    view->topics = arena_alloc_array(arena, view->topic_count + 1, sizeof(*view->topics));
    merge.by_id = arena_alloc_array(arena, view->topic_count + 1, sizeof(*merge.by_id));
    fits = view->links != NULL && view->topics != NULL && merge.by_id != NULL;
    for (size_t i = 0; fits && i < view->topic_count; i++) {
        merge.by_id[i] = (struct topic_entry){stored->topics[i].id, &view->topics[i]};
        fits = begin_topic(&view->topics[i], &stored->topics[i], arena);
    }
    for (size_t i = 0; fits && i < view->link_count; i++) {
        fits = begin_link(&view->links[i], &stored->links[i], nodes, node_count, arena);
    }
    if (!fits) {
        *view = (struct mirror_view){0};
        return false;
    }
    qsort(merge.by_id, view->topic_count, sizeof(*merge.by_id), compare_entries);
    for (size_t i = 0; i < node_count; i++) {
        if (nodes[i].report != NULL) {
            merge_node(&merge, nodes[i].node, nodes[i].report);
        }
    }
    derive_differences(view, arena);
    derive(view);
    return true;
}

static int compare_topic_name(const void *name, const void *topic)
{
    return string_compare(*(const struct string *)name, ((const struct mirror_topic_view *)topic)->stored->name);
}

const struct mirror_topic_view *mirror_view_find(const struct mirror_view *view, struct string topic)
{
    return view->topic_count > 0
               ? bsearch(&topic, view->topics, view->topic_count, sizeof(*view->topics), compare_topic_name)
               : NULL;
}

int64_t mirror_source_end(const struct mirror_topic *topic, const struct mirror_partition_view *partition)
{
    return topic->state == MIRROR_PROMOTED ? partition->watched_end : partition->live.source_end;
}

const char *mirror_verdict_name(enum mirror_verdict verdict)
{
    static const char *const names[] = {"promoted", "deleted", "empty",   "caught_up", "catching_up", "promoting",
                                        "paused",   "unknown", "differs", "stalled",   "stranded",    "stopped"};

    return names[verdict];
}

bool mirror_verdict_is_problem(enum mirror_verdict verdict)
{
    return verdict >= MIRROR_VERDICT_UNKNOWN;
}

bool mirror_finding_is_problem(const struct mirror_link_view *link, const struct mirror_finding *finding)
{
    return finding->error && mirror_verdict_is_problem(link->figures.verdict);
}

int32_t mirror_progress_percent(const struct mirror_figures *figures)
{
    const double copied = (double)figures->copied_records;
    int32_t percent;

    if (figures->lag_records <= 0 || figures->copied_records < 0) {
        return figures->lag_records == 0 ? 100 : UNKNOWN;
    }
    percent = (int32_t)(100 * copied / (copied + (double)figures->lag_records));
    return percent < 100 ? percent : 99;
}

int64_t mirror_seconds_left(const struct mirror_figures *figures)
{
    if (figures->lag_records <= 0 || figures->records_per_second <= 0) {
        return figures->lag_records == 0 ? 0 : UNKNOWN;
    }
    return (figures->lag_records - 1) / figures->records_per_second + 1;
}
