/* The home page: the verdict, key numbers, work in progress, hot spots, plots and events. */
#include "common/rpc/cluster_rules.h"
#include "common/rpc/verdict.h"
#include "controller/console/api/handlers.h"
#include "controller/console/sample/clock.h"
#include "controller/console/sample/event_rows.h"

#include <inttypes.h>

#define HOT_SPOTS 5
#define EVENTS_SHOWN 20
/* The verdict names so many reasons, and counts the rest. */
#define REASONS_IN_VERDICT 4

struct overview {
    struct request *request;
    struct catalog *catalog;
    struct partition_totals totals;
    struct problem_list problems;
    struct table *reasons;
    struct table *notices;
    struct table *work;
    int64_t nodes_online;
};

static struct table *events_of(struct request *request, size_t limit)
{
    return event_rows_read(request->loop.image, &request->viewer, limit, request->scratch);
}

static void add_work(const struct overview *overview, const char *kind, const char *link, struct string text)
{
    table_add(overview->work, &(struct work_row){.kind = string_of(kind),
                                                 .text = text,
                                                 .done = UNKNOWN,
                                                 .total = UNKNOWN,
                                                 .bytes_per_second = UNKNOWN,
                                                 .seconds_left = UNKNOWN,
                                                 .link = string_of(link)});
}

static void observe_node(struct overview *overview, const struct broker_image *node)
{
    struct request *request = overview->request;
    const struct node_pulse *pulse = pulse_node(request_pulse(request), node->id);
    struct problems observed = problem_list_sink(&overview->problems);

    if (node->fenced) {
        problems_add_fenced_node(&observed, node->id);
    } else if (pulse_is_unreachable(pulse)) {
        problems_add_about(&observed, PROBLEM_NODE_UNREACHABLE, (struct problem_subject){.server_id = node->id},
                           "node %d %s", node->id,
                           pulse->silence == STATUS_LOGIN_REFUSED
                               ? "does not admit this controller: check console.node.listener.name"
                               : "does not respond");
    } else {
        overview->nodes_online++;
        if (node->in_controlled_shutdown) {
            add_work(overview, "shutdown", "nodes", arena_format(request->arena, "node %d is shutting down", node->id));
        }
    }
}

static void copy_problems(struct overview *overview, const struct problem_list *list)
{
    for (const struct listed_problem *problem = list->first; problem != NULL; problem = problem->next) {
        /* Without an active controller every server reports that, and one sentence says it for all. */
        if (overview->request->loop.active >= 0 ||
            !(listed_problem_is(problem, PROBLEM_NO_QUORUM) || listed_problem_is(problem, PROBLEM_NO_CONTROLLER))) {
            problem_list_copy(&overview->problems, problem);
        }
    }
}

static void list_problems(struct overview *overview)
{
    struct request *request = overview->request;
    struct problems observed = problem_list_sink(&overview->problems);

    if (request->loop.active < 0) {
        problems_add(&observed, PROBLEM_NO_CONTROLLER,
                     "no controller is active, so topics cannot be changed and leaders cannot be replaced");
    }
    if (image_broker_count(request->loop.image) == 0) {
        problems_add_no_nodes(&observed);
    }
    for (size_t i = 0; i < image_broker_count(request->loop.image); i++) {
        observe_node(overview, image_broker_at(request->loop.image, i));
    }
    problems_add_partitions(&observed, &overview->totals.counts);
    copy_problems(overview, &request_pulse(request)->problems);
    copy_problems(overview, &overview->catalog->survey->disk_problems);
}

static int64_t last_contact_of(const struct pulse *pulse, int32_t voter)
{
    for (size_t i = 0; i < pulse->members->count; i++) {
        const struct voter_row *member = table_row(pulse->members, i);

        if (member->id == voter && !string_is(member->role, "observer")) {
            return member->last_contact;
        }
    }
    return UNKNOWN;
}

/* The page that tells more about a problem. Sets *node if that is the page of a node. */
static const char *link_of(const struct listed_problem *problem, int32_t *node)
{
    const struct problem_reporter *reporter = problem->reporters;

    if (listed_problem_is(problem, PROBLEM_NO_CONTROLLER) || listed_problem_is(problem, PROBLEM_CONTROLLER_BEHIND) ||
        listed_problem_is(problem, PROBLEM_CONTROLLER_UNREACHABLE)) {
        return "quorum";
    }
    if (problem->subject.server_id >= 0) {
        *node = problem->subject.server_id;
        return "node";
    }
    if (reporter == NULL) {
        return problem->kind == NULL || listed_problem_is(problem, PROBLEM_NO_NODES) ? "nodes" : "topics";
    }
    if (reporter->next != NULL) {
        return problem->severity == PROBLEM_NOTICE ? "none" : "nodes";
    }
    *node = reporter->node_id;
    return reporter->node_id >= 0 ? "node" : "quorum";
}

static void add_line(struct request *request, struct table *table, const struct verdict_line *line)
{
    const struct listed_problem *problem = line->problem;
    int32_t node = -1;
    struct reason_row row = {.text = line->text,
                             .since = UNKNOWN,
                             .link = string_of(link_of(problem, &node)),
                             .problem = problem->name,
                             .remedy = problem->kind != NULL ? string_of(problem->kind->remedy) : STRING_NULL};

    row.target = node >= 0 ? arena_format(request->arena, "%d", node) : STRING_NULL;
    if (listed_problem_is(problem, PROBLEM_NODE_FENCED)) {
        row.since = event_rows_down_since(request->loop.image, node);
    } else if (listed_problem_is(problem, PROBLEM_CONTROLLER_UNREACHABLE)) {
        row.since = last_contact_of(request_pulse(request), problem->subject.server_id);
    }
    table_add(table, &row);
}

/* The servers' own texts may name paths and topics, so a viewer without Describe on the cluster gets one reason in
 * place of them all. */
static void hide_reported_reasons(struct cluster_verdict *verdict)
{
    static const struct listed_problem hidden = {.severity = PROBLEM_UNHEALTHY, .subject = {.server_id = -1}};
    size_t shown = 0;

    for (size_t i = 0; i < verdict->reason_count; i++) {
        if (verdict->reasons[i].problem->reporters == NULL && verdict->reasons[i].problem->subject.path.size == 0) {
            verdict->reasons[shown++] = verdict->reasons[i];
        }
    }
    if (shown < verdict->reason_count) {
        verdict->reasons[shown++] = (struct verdict_line){&hidden, STRING("a server reports a problem")};
    }
    verdict->reason_count = shown;
}

static void write_verdict(struct overview *overview)
{
    struct request *request = overview->request;
    struct cluster_verdict verdict = cluster_verdict_of(&overview->problems);

    if (request->viewer.sight != SIGHT_CLUSTER) {
        hide_reported_reasons(&verdict);
    }
    for (size_t i = 0; i < verdict.reason_count; i++) {
        add_line(request, overview->reasons, &verdict.reasons[i]);
    }
    for (size_t i = 0; i < verdict.notice_count; i++) {
        add_line(request, overview->notices, &verdict.notices[i]);
    }
    json_member_bool(request->json, "healthy", verdict.healthy);
    json_member_string(request->json, "verdict",
                       verdict.healthy ? STRING("Healthy")
                                       : cluster_verdict_reasons(&verdict, REASONS_IN_VERDICT, request->arena));
}

static void add_reassignments(const struct overview *overview)
{
    const struct table *moves = overview->catalog->reassignments;
    struct work_row work = {.kind = STRING("reassignment"), .seconds_left = UNKNOWN, .link = STRING("reassignments")};

    for (size_t i = 0; i < moves->count; i++) {
        const struct reassignment_row *move = table_row(moves, i);

        work.done += move->copied_bytes > 0 ? move->copied_bytes : 0;
        work.total += move->total_bytes > 0 ? move->total_bytes : 0;
        work.bytes_per_second += move->bytes_per_second > 0 ? move->bytes_per_second : 0;
        work.seconds_left = move->seconds_left > work.seconds_left ? move->seconds_left : work.seconds_left;
    }
    work.text = arena_format(overview->request->arena, "%zu %s being reassigned", moves->count,
                             moves->count == 1 ? "partition is" : "partitions are");
    if (moves->count > 0) {
        table_add(overview->work, &work);
    }
}

static void find_work(const struct overview *overview)
{
    const int64_t rebalancing = overview->catalog->survey->rebalancing;
    const int64_t behind = overview->catalog->catching_up;
    struct arena *arena = overview->request->arena;

    add_reassignments(overview);
    if (behind > 0) {
        add_work(overview, "catch_up", "topics",
                 arena_format(arena, "%" PRId64 " %s catching up", behind,
                              behind == 1 ? "replica is" : "replicas are"));
    }
    if (rebalancing > 0) {
        add_work(overview, "rebalance", "none",
                 arena_format(arena, "%" PRId64 " %s rebalancing", rebalancing,
                              rebalancing == 1 ? "group is" : "groups are"));
    }
}

static void write_numbers(const struct overview *overview)
{
    struct request *request = overview->request;
    const struct table *members = quorum_members_of(request);
    const struct table *disks = overview->catalog->survey->disks;
    const struct partition_counts *counts = &overview->totals.counts;
    const bool all = request->viewer.sight == SIGHT_CLUSTER;
    struct json_writer *json = request->json;
    int64_t controllers_online = 0;
    double fullest = UNKNOWN;

    for (size_t i = 0; i < members->count; i++) {
        const struct voter_row *member = table_row(members, i);

        controllers_online += member->online && !string_is(member->role, "observer") ? 1 : 0;
    }
    for (size_t i = 0; i < disks->count && all; i++) {
        const struct disk_row *disk = table_row(disks, i);

        fullest = disk->used_percent > fullest ? disk->used_percent : fullest;
    }
    json_member_known(json, "time", clock_wall_ms());
    json_member_known(json, "nodes", (int64_t)image_broker_count(request->loop.image));
    json_member_known(json, "nodes_online", overview->nodes_online);
    const struct quorum_members controllers = link_members(request->link);

    json_member_known(json, "controllers", members_voter_count(&controllers));
    json_member_known(json, "controllers_online", all && !members->incomplete ? controllers_online : UNKNOWN);
    json_member_known(json, "active_controller", request->loop.active);
    json_member_known(json, "topics", overview->totals.topics);
    json_member_known(json, "partitions", overview->totals.partitions);
    json_member_known(json, "offline_partitions", counts->offline);
    json_member_known(json, "under_replicated_partitions", counts->under_replicated);
    json_member_known(json, "under_min_isr_partitions", counts->under_min_isr);
    json_member_known(json, "unwritable_partitions", overview->totals.by_health[PARTITION_HEALTH_UNWRITABLE]);
    json_name(json, "fullest_disk_percent");
    value_real(json, fullest);
}

static void write_tiering(const struct overview *overview)
{
    const struct survey *survey = overview->catalog->survey;
    struct json_writer *json = overview->request->json;

    if (survey->tier.topic_count > 0 && overview->request->viewer.sight == SIGHT_CLUSTER) {
        json_name(json, "tiering");
        json_begin_object(json);
        json_member_number(json, "topics", (int64_t)survey->tier.topic_count);
        tier_figures_json(&survey->tier.figures, json);
        json_member_string(json, "upload_problem", survey->upload_problem);
        json_end_object(json);
    }
}

static void write_lists(const struct overview *overview)
{
    struct request *request = overview->request;
    const struct survey *survey = overview->catalog->survey;
    const struct {
        const char *name;
        struct table *table;
        const char *largest; /* the column by which the top rows are chosen; NULL: the first rows */
        size_t limit;
        enum sight sight;
    } lists[] = {
        {"reasons", overview->reasons, NULL, overview->reasons->count, SIGHT_METRICS},
        {"notices", overview->notices, NULL, overview->notices->count, SIGHT_CLUSTER},
        {"work", overview->work, NULL, overview->work->count, SIGHT_CLUSTER},
        {"hot_partitions", overview->catalog->busy_partitions, "messages_per_second", HOT_SPOTS, SIGHT_USER},
        {"lagging_groups", survey->groups, "known_lag_seconds", HOT_SPOTS, SIGHT_USER},
        {"fullest_disks", disks_of(request), "used_percent", HOT_SPOTS, SIGHT_CLUSTER},
        {"busiest_clients", survey->client_totals, "bytes_per_second", HOT_SPOTS, SIGHT_CLUSTER},
        {"events", events_of(request, EVENTS_SHOWN), NULL, EVENTS_SHOWN, SIGHT_USER},
    };

    for (size_t i = 0; i < ARRAY_COUNT(lists); i++) {
        const struct page page = {.sort = table_sort_column(lists[i].table->type, string_of(lists[i].largest)),
                                  .descending = lists[i].largest != NULL,
                                  .only_positive = lists[i].largest != NULL,
                                  .filter = lists[i].table == survey->client_totals ? STRING("") : STRING_NULL,
                                  .limit = request->viewer.sight >= lists[i].sight ? lists[i].limit : 0};

        json_name(request->json, lists[i].name);
        (void)table_write(lists[i].table, &request->viewer, &page, request->json);
    }
}

void get_overview(struct request *request)
{
    struct overview overview = {.request = request,
                                .catalog = request_catalog(request),
                                .totals = catalog_totals(request_catalog(request), &request->viewer),
                                .reasons = table_create(request->scratch, &reason_rows),
                                .notices = table_create(request->scratch, &reason_rows),
                                .problems = {.arena = request->arena},
                                .work = table_create(request->scratch, &work_rows)};

    list_problems(&overview);
    find_work(&overview);
    json_begin_object(request->json);
    write_verdict(&overview);
    write_numbers(&overview);
    write_tiering(&overview);
    write_lists(&overview);
    json_end_object(request->json);
}

void get_series(struct request *request)
{
    const int64_t since_ms = query_integer(request, "since", (struct bounds){0, INT64_MAX, 0});

    if (!request->failed) {
        journal_write_series(sampler_lock_journal(request->service->sampler), since_ms, request->json);
        sampler_unlock(request->service->sampler);
    }
}

void list_events(struct request *request)
{
    respond_list(request, events_of(request, SIZE_MAX), STRING_NULL);
}
