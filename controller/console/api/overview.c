/* The home page: the verdict, key numbers, work in progress, hot spots, plots and events. */
#include "controller/console/api/handlers.h"
#include "controller/console/sample/clock.h"

#include <inttypes.h>

#define HOT_SPOTS 5
#define EVENTS_SHOWN 20
/* The verdict names so many reasons, and counts the rest. */
#define REASONS_IN_VERDICT 4

struct overview {
    struct request *request;
    struct catalog *catalog;
    struct partition_totals totals;
    struct table *reasons;
    struct table *work;
    int64_t nodes_online;
};

static struct table *events_of(struct request *request)
{
    struct table *events = journal_events(sampler_lock_journal(request->service->sampler), request->scratch);

    sampler_unlock(request->service->sampler);
    return events;
}

static void add_reason(const struct overview *overview, const char *link, struct string text)
{
    table_add(overview->reasons, &(struct reason_row){.text = text, .since = UNKNOWN, .link = string_of(link)});
}

static void add_partition_reasons(const struct overview *overview)
{
    static const char *const wordings[PARTITION_HEALTH_STATES][2] = {
        [PARTITION_HEALTH_OFFLINE] = {"is offline", "are offline"},
        [PARTITION_HEALTH_UNDER_MIN_ISR] = {"has too few in-sync replicas to accept writes",
                           "have too few in-sync replicas to accept writes"},
        [PARTITION_HEALTH_UNDER_REPLICATED] = {"is under-replicated", "are under-replicated"}};

    for (int health = PARTITION_HEALTH_OFFLINE; health > PARTITION_HEALTH_GOOD; health--) {
        const int64_t count = overview->totals.by_health[health];

        if (count > 0) {
            add_reason(overview, "topics",
                       arena_format(overview->request->arena, "%" PRId64 " partition%s %s", count,
                                    count == 1 ? "" : "s", wordings[health][count != 1]));
        }
    }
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

static void judge_node(struct overview *overview, const struct broker_image *node)
{
    struct request *request = overview->request;
    const struct node_pulse *pulse = pulse_node(request_pulse(request), node->id);
    struct reason_row reason = {
        .since = UNKNOWN, .link = STRING("node"), .target = arena_format(request->arena, "%d", node->id)};

    if (node->fenced) {
        reason.text = arena_format(request->arena, "node %d is fenced", node->id);
        reason.since = journal_down_since(sampler_lock_journal(request->service->sampler), node->id);
        sampler_unlock(request->service->sampler);
    } else if (pulse_is_unreachable(pulse)) {
        reason.text = arena_format(request->arena, "node %d %s", node->id,
                                   pulse->silence == STATUS_LOGIN_REFUSED
                                       ? "does not admit this controller: check console.node.listener.name"
                                       : "does not respond");
    } else {
        overview->nodes_online++;
    }
    if (reason.text.data != NULL) {
        table_add(overview->reasons, &reason);
    } else if (node->in_controlled_shutdown) {
        add_work(overview, "shutdown", "nodes", arena_format(request->arena, "node %d is shutting down", node->id));
    }
}

static void judge(struct overview *overview)
{
    struct request *request = overview->request;
    const struct table *problems = request_pulse(request)->problems;
    const size_t shown =
        request->viewer.sight == SIGHT_CLUSTER ? problems->count : request_pulse(request)->voter_problems;

    if (request->loop.active < 0) {
        add_reason(overview, "quorum",
                   STRING("no controller is active, so topics cannot be changed and leaders cannot be replaced"));
    }
    if (image_broker_count(request->loop.image) == 0) {
        add_reason(overview, "nodes", STRING("no storage node is registered"));
    }
    for (size_t i = 0; i < image_broker_count(request->loop.image); i++) {
        judge_node(overview, image_broker_at(request->loop.image, i));
    }
    add_partition_reasons(overview);
    for (size_t i = 0; i < shown; i++) {
        table_add(overview->reasons, table_row(problems, i));
    }
    /* The servers' own texts may name paths and topics. */
    if (shown < problems->count) {
        add_reason(overview, "nodes", STRING("a server reports a problem"));
    }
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

static struct string verdict_of(const struct table *reasons, struct arena *arena)
{
    struct string verdict = STRING("Healthy");

    for (size_t i = 0; i < reasons->count && i < REASONS_IN_VERDICT; i++) {
        verdict = arena_format(arena, "%s%s%.*s", i > 0 ? verdict.data : "", i > 0 ? "; " : "",
                               STRING_ARGS(((const struct reason_row *)table_row(reasons, i))->text));
    }
    if (reasons->count > REASONS_IN_VERDICT) {
        verdict = arena_format(arena, "%s; and %zu more", verdict.data, reasons->count - REASONS_IN_VERDICT);
    }
    return verdict;
}

static void write_numbers(const struct overview *overview)
{
    struct request *request = overview->request;
    const struct table *members = request_pulse(request)->members;
    const struct table *disks = overview->catalog->survey->disks;
    const int64_t *by_health = overview->totals.by_health;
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
    json_member_known(json, "controllers_online", all && members->count > 0 ? controllers_online : UNKNOWN);
    json_member_known(json, "active_controller", request->loop.active);
    json_member_known(json, "topics", overview->totals.topics);
    json_member_known(json, "partitions", overview->totals.partitions);
    json_member_known(json, "offline_partitions", by_health[PARTITION_HEALTH_OFFLINE]);
    json_member_known(json, "under_replicated_partitions",
                      by_health[PARTITION_HEALTH_UNDER_REPLICATED] + by_health[PARTITION_HEALTH_UNDER_MIN_ISR]);
    json_member_known(json, "under_min_isr_partitions", by_health[PARTITION_HEALTH_UNDER_MIN_ISR]);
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
        {"notices", request_pulse(request)->notices, NULL, request_pulse(request)->notices->count, SIGHT_CLUSTER},
        {"work", overview->work, NULL, overview->work->count, SIGHT_CLUSTER},
        {"hot_partitions", overview->catalog->busy_partitions, "messages_per_second", HOT_SPOTS, SIGHT_USER},
        {"lagging_groups", survey->groups, "known_lag_seconds", HOT_SPOTS, SIGHT_USER},
        {"fullest_disks", survey->disks, "used_percent", HOT_SPOTS, SIGHT_CLUSTER},
        {"busiest_clients", survey->clients, "bytes_per_second", HOT_SPOTS, SIGHT_CLUSTER},
        {"events", events_of(request), NULL, EVENTS_SHOWN, SIGHT_CLUSTER},
    };

    for (size_t i = 0; i < ARRAY_COUNT(lists); i++) {
        const struct page page = {.sort = table_sort_column(lists[i].table->type, string_of(lists[i].largest)),
                                  .descending = lists[i].largest != NULL,
                                  .only_positive = lists[i].largest != NULL,
                                  .filter = lists[i].table == survey->clients ? STRING("") : STRING_NULL,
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
                                .work = table_create(request->scratch, &work_rows)};

    judge(&overview);
    find_work(&overview);
    json_begin_object(request->json);
    json_member_bool(request->json, "healthy", overview.reasons->count == 0);
    json_member_string(request->json, "verdict", verdict_of(overview.reasons, request->arena));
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
    respond_list(request, events_of(request), STRING_NULL);
}
