/* See mirror_metrics.h. */
#include "storage-node/monitor/mirror_metrics.h"

#include "storage-node/mirror/agent/agent.h"

#define VERDICT_COUNT (MIRROR_VERDICT_STOPPED + 1)

enum link_value {
    LINK_BYTES,
    LINK_RECORDS,
    LINK_FETCHES,
    LINK_FAILED_FETCHES,
    LINK_LAG_RECORDS,
    LINK_LAG_MS,
    LINK_LOST_RECORDS,
    LINK_STRANDED_RECORDS,
    LINK_GROUPS_AGE_MS,
    LINK_ERRORS,
    LINK_FILE_VALID,
    LINK_VALUE_COUNT
};

static const struct link_family {
    enum metric_kind kind;
    const char *name;
    const char *help;
} link_families[LINK_VALUE_COUNT] = {
    [LINK_BYTES] = {METRIC_COUNTER, "millrace_mirror_bytes_total", "Record bytes copied from the link's source."},
    [LINK_RECORDS] = {METRIC_COUNTER, "millrace_mirror_records_total", "Records copied from the link's source."},
    [LINK_FETCHES] = {METRIC_COUNTER, "millrace_mirror_fetches_total", "Requests that the copying sent to the source."},
    [LINK_FAILED_FETCHES] = {METRIC_COUNTER, "millrace_mirror_fetch_failures_total",
                             "Failed fetches from the source, and failed attempts to connect for one."},
    [LINK_LAG_RECORDS] = {METRIC_GAUGE, "millrace_mirror_lag_records",
                          "Offsets that the source has and the mirror partitions led by this node lack."},
    [LINK_LAG_MS] = {METRIC_GAUGE, "millrace_mirror_lag_seconds",
                     "Longest time for which a mirror partition led by this node has lacked a record of the source."},
    [LINK_LOST_RECORDS] = {METRIC_GAUGE, "millrace_mirror_lost_records",
                           "Offsets that the source deleted before they were copied, in partitions led by this node."},
    [LINK_STRANDED_RECORDS] = {METRIC_GAUGE, "millrace_mirror_stranded_records",
                               "Offsets that the source has and the link's promoted topics lack, unless accepted. "
                               "On one node."},
    [LINK_GROUPS_AGE_MS] = {METRIC_GAUGE, "millrace_mirror_group_offsets_age_seconds",
                            "Time since group offsets were last copied, while the link has mirrors. On one node."},
    [LINK_ERRORS] = {METRIC_GAUGE, "millrace_mirror_link_errors",
                     "Problems that this node has with the link: its file, the source, or a topic that is not copied."},
    [LINK_FILE_VALID] = {METRIC_GAUGE, "millrace_mirror_link_file_valid",
                         "1 if this node's file of the link is valid; 0 if it is missing, unreadable or invalid."},
};

struct link_metrics {
    struct metric_label label;
    int64_t values[LINK_VALUE_COUNT]; /* -1: unknown */
    uint64_t partitions[VERDICT_COUNT];
};

/* --- on a loop --- */

static void keep_counters(void *context, struct string link, const struct mirror_copy_counters *counters)
{
    struct mirror_snapshot *snapshot = context;
    const struct mirror_link_counters row = {.link = arena_copy_string(&snapshot->arena, link), .counters = *counters};

    buffer_append(&snapshot->counters, &row, sizeof(row));
}

void mirror_snapshot_take(struct mirror_snapshot *snapshot, struct shard *shard)
{
    struct mirror_report *agents = &snapshot->agents;

    mirror_snapshot_deinit(snapshot);
    if (shard->copier == NULL || shard->image == NULL || mirror_link_count(shard->image) == 0) {
        return;
    }
    arena_init(&snapshot->arena, SIZE_MAX / 2);
    mirror_copier_status(shard, STRING(""), STRING(""), &snapshot->partitions);
    mirror_copier_counters(shard, keep_counters, snapshot);
    if (shard->mirror_agents != NULL) {
        mirror_agents_report(shard->mirror_agents, STRING(""), &snapshot->arena, agents);
        snapshot->stranded_records =
            arena_need(&snapshot->arena, (size_t)agents->link_status_count + 1, sizeof(*snapshot->stranded_records));
        for (int32_t i = 0; i < agents->link_status_count; i++) {
            snapshot->stranded_records[i] = mirror_agents_stranded(shard->mirror_agents, agents->link_status[i].name);
        }
    }
}

void mirror_snapshot_deinit(struct mirror_snapshot *snapshot)
{
    arena_deinit(&snapshot->arena);
    buffer_deinit(&snapshot->partitions);
    buffer_deinit(&snapshot->counters);
    *snapshot = (struct mirror_snapshot){.stranded_records = NULL};
}

/* --- on the metrics thread --- */

static void measure_partitions(const struct mirror_view *view, const struct mirror_link_view *link,
                               struct link_metrics *metrics)
{
    struct mirror_figures led = {.partitions = 0};
    bool has_mirrors = false;

    for (size_t i = 0; i < view->topic_count; i++) {
        const struct mirror_topic_view *topic = &view->topics[i];

        if (!string_equal(topic->stored->link, link->stored->name)) {
            continue;
        }
        has_mirrors |= mirror_is_read_only(topic->stored->state) && topic->figures.verdict != MIRROR_VERDICT_DELETED;
        for (int32_t j = 0; j < topic->stored->partition_count; j++) {
            const struct mirror_figures *figures = &topic->partitions[j].figures;

            if (figures->unreported == 0) {
                /* A node sees that a partition is stranded only if it is the agent too, so that is not counted here. */
                metrics->partitions[figures->verdict == MIRROR_VERDICT_STRANDED ? MIRROR_VERDICT_PROMOTED
                                                                                : figures->verdict]++;
                mirror_figures_add(&led, figures);
            }
        }
    }
    /* A 0 from a node that leads nothing would be the link's whole sum while the leaders do not know their lag. */
    metrics->values[LINK_LAG_RECORDS] = led.partitions > 0 ? led.lag_records : -1;
    metrics->values[LINK_LAG_MS] = led.partitions > 0 ? led.lag_ms : -1;
    metrics->values[LINK_LOST_RECORDS] = led.lost_records;
    metrics->values[LINK_GROUPS_AGE_MS] = has_mirrors ? link->agent.groups_age_ms : -1;
}

static void measure_loop(const struct mirror_snapshot *loop, const struct mirror_link_view *link, int64_t *values)
{
    const struct mirror_link_counters *rows = (const void *)loop->counters.data;

    for (size_t i = 0; i < loop->counters.size / sizeof(*rows); i++) {
        if (string_equal(rows[i].link, link->stored->name)) {
            values[LINK_BYTES] += (int64_t)rows[i].counters.bytes;
            values[LINK_RECORDS] += (int64_t)rows[i].counters.records;
            values[LINK_FETCHES] += (int64_t)rows[i].counters.fetches;
            values[LINK_FAILED_FETCHES] += (int64_t)rows[i].counters.failed_fetches;
        }
    }
    for (int32_t i = 0; i < loop->agents.link_status_count; i++) {
        const struct mirror_link_status *status = &loop->agents.link_status[i];

        if (!string_equal(status->name, link->stored->name)) {
            continue;
        }
        values[LINK_STRANDED_RECORDS] = loop->stranded_records[i];
        values[LINK_ERRORS] = 0;
        values[LINK_FILE_VALID] = 1;
        for (int32_t j = 0; j < status->findings_count; j++) {
            values[LINK_ERRORS] += mirror_finding_is_problem(link, &status->findings[j]);
            values[LINK_FILE_VALID] &= !string_is(status->findings[j].name, "link_file");
        }
    }
}

/* Each loop counts as a node that has reported. */
static bool view_of_loops(const struct mirror_report *stored, const struct mirror_snapshot *const *loops,
                          size_t loop_count, struct arena *arena, struct mirror_view *view)
{
    struct mirror_node_report *nodes = arena_need(arena, loop_count, sizeof(*nodes));
    struct mirror_report *reports = arena_need(arena, loop_count, sizeof(*reports));

    for (size_t i = 0; i < loop_count; i++) {
        reports[i] = loops[i]->agents;
        reports[i].partition_status = (void *)loops[i]->partitions.data;
        reports[i].partition_status_count =
            (int32_t)(loops[i]->partitions.size / sizeof(struct mirror_partition_status));
        nodes[i].report = &reports[i];
    }
    return mirror_view_build(stored, nodes, loop_count, arena, view);
}

static void write_link_values(const struct link_metrics *links, size_t count, struct exposition *out)
{
    for (int kind = 0; kind < LINK_VALUE_COUNT; kind++) {
        exposition_family(out, link_families[kind].kind, link_families[kind].name, link_families[kind].help);
        for (size_t i = 0; i < count; i++) {
            const int64_t value = links[i].values[kind];

            if (value >= 0 && (kind == LINK_LAG_MS || kind == LINK_GROUPS_AGE_MS)) {
                exposition_number(out, &links[i].label, 1, (double)value / 1000);
            } else if (value >= 0) {
                exposition_integer(out, &links[i].label, 1, value);
            }
        }
    }
    exposition_family(out, METRIC_GAUGE, "millrace_mirror_partitions",
                      "The link's partitions that this node leads, by their state in millrace mirror status.");
    for (size_t i = 0; i < count; i++) {
        for (int verdict = 0; verdict < VERDICT_COUNT; verdict++) {
            const struct metric_label labels[] = {
                links[i].label, {"state", string_of(mirror_verdict_name((enum mirror_verdict)verdict))}};

            if (verdict != MIRROR_VERDICT_STRANDED && verdict != MIRROR_VERDICT_DIFFERS &&
                verdict != MIRROR_VERDICT_EMPTY) {
                exposition_count(out, labels, ARRAY_COUNT(labels), links[i].partitions[verdict]);
            }
        }
    }
}

void mirror_metrics_write(const struct mirror_report *stored, const struct mirror_snapshot *const *loops,
                          size_t loop_count, struct arena *arena, struct exposition *out)
{
    struct mirror_view view;

    if (stored->links_count == 0 || !view_of_loops(stored, loops, loop_count, arena, &view)) {
        return;
    }
    const size_t count = view.link_count < MIRROR_METRICS_LINKS_MAX ? view.link_count : MIRROR_METRICS_LINKS_MAX;
    struct link_metrics *links = arena_need(arena, count, sizeof(*links));

    for (size_t i = 0; i < count; i++) {
        int64_t *values = links[i].values;

        links[i].label = (struct metric_label){"link", view.links[i].stored->name};
        values[LINK_STRANDED_RECORDS] = values[LINK_ERRORS] = values[LINK_FILE_VALID] = -1;
        measure_partitions(&view, &view.links[i], &links[i]);
        for (size_t j = 0; j < loop_count; j++) {
            measure_loop(loops[j], &view.links[i], values);
        }
    }
    write_link_values(links, count, out);
    exposition_family(out, METRIC_GAUGE, "millrace_omitted_links", "Mirror links that have no series on this page.");
    exposition_count(out, NULL, 0, view.link_count - count);
}
