/* See damage_report.h. */
#include "storage-node/scrub/damage_report.h"

#include "common/rpc/problems.h"
#include "common/trace/trace.h"
#include "storage-node/log_dirs/directories.h"
#include "storage-node/scrub/scrub.h"
#include "storage-node/server/shard/service.h"
#include "wire/describe_cluster.h"

#include <inttypes.h>
#include <stdio.h>

/* A longer topic name is not repeated in the choices, which must fit into PROBLEM_MESSAGE_MAX. */
#define REPEATED_NAME_MAX 100

static const struct {
    enum problem_id problem;
    const char *outlook;
} REPAIR_TEXTS[REPAIR_STATE_COUNT] = {
    [REPAIR_WAITING] = {PROBLEM_REPLICA_DAMAGED,
                        "waiting for repair from another replica, once enough others are in sync"},
    [REPAIR_NO_SOURCE] = {PROBLEM_NO_INTACT_REPLICA, "with no intact replica available"},
    [REPAIR_COPYING] = {PROBLEM_REPLICA_REPAIRING, "being copied again from the leader"},
    [REPAIR_LOST] = {PROBLEM_RECORDS_LOST, "and no other replica has them (reported until the node restarts)"},
};

/* The state of a request that visits the shards. */
struct damage_visit {
    struct shard *shard;
    struct damage_list lists[REPAIR_STATE_COUNT];
    bool named_unopened;
};

static bool sorts_before(const struct damaged_replica *a, const struct damaged_replica *b)
{
    const int order = strcmp(a->topic, b->topic);

    return order != 0 ? order < 0 : a->partition < b->partition;
}

void damage_list_add(struct damage_list *list, const struct damaged_replica *replica)
{
    size_t at = list->count < DAMAGE_NAMED_MAX ? (size_t)list->count : DAMAGE_NAMED_MAX;

    list->count++;
    while (at > 0 && sorts_before(replica, &list->first[at - 1])) {
        at--;
    }
    if (at < DAMAGE_NAMED_MAX) {
        memmove(list->first + at + 1, list->first + at, (DAMAGE_NAMED_MAX - 1 - at) * sizeof(*replica));
        list->first[at] = *replica;
    }
}

static void append_offsets(struct buffer *text, const struct log_damage *damage)
{
    if (damage->to - 1 > damage->from) {
        buffer_append_format(text, "offsets %" PRId64 " to %" PRId64, damage->from, damage->to - 1);
    } else {
        /* A replica may not know how much of its log's end it has lost. */
        const bool open_ended = damage->kind == DAMAGE_MISSING && damage->to == damage->from;

        buffer_append_format(text, "offset %" PRId64 "%s", damage->from, open_ended ? " and any later ones" : "");
    }
    if (damage->ranges > 1) {
        buffer_append_format(text, " (in %" PRIu32 " ranges)", damage->ranges);
    }
}

static void append_choices(struct buffer *text, const struct damaged_replica *replica)
{
    const char *topic = strlen(replica->topic) <= REPEATED_NAME_MAX ? replica->topic : "TOPIC";

    buffer_append_format(text, ": bring back a replica that is down, or stop the node and put back ");
    /* The segment of a missing range may be the intact one before it. */
    if (replica->damage.ranges > 1 || replica->damage.kind == DAMAGE_MISSING) {
        buffer_append_format(text, "the segment files with these offsets from a copy");
    } else {
        buffer_append_format(text, "the segment file %020" PRId64 ".log from a copy", replica->damage.segment);
    }
    if (replica->can_trim) {
        buffer_append_format(text,
                             ", or delete these and all earlier records (millrace topic trim %s --partition %d "
                             "--before %" PRId64 ")",
                             topic, replica->partition, replica->damage.to);
    }
    buffer_append_format(text, ", or stop the node and give up the damaged records (millrace log salvage %s/%s-%d)",
                         replica->directory, topic, replica->partition);
}

void damage_list_report(const struct damage_list *list, enum repair_state state, struct problems *problems)
{
    const struct damaged_replica *first = list->first;
    struct buffer text;

    if (list->count == 0) {
        return;
    }
    buffer_init(&text);
    append_offsets(&text, &first->damage);
    buffer_append_format(&text, ", %s", REPAIR_TEXTS[state].outlook);
    if (state == REPAIR_NO_SOURCE) {
        append_choices(&text, first);
    } else if (state == REPAIR_COPYING && first->leaderless) {
        buffer_append_format(&text, " once there is one: bring back all replicas, or accept a possible loss: "
                                    "millrace leader elect");
    }
    problems_add(problems, REPAIR_TEXTS[state].problem, "%s-%d is damaged: %s records at %.*s",
                 first->topic, first->partition, damage_kind_name(first->damage.kind), (int)text.size,
                 (const char *)text.data);
    buffer_clear(&text);
    for (int32_t i = 1; i < list->count && i < DAMAGE_NAMED_MAX; i++) {
        buffer_append_format(&text, "%s%s-%d at ", i > 1 ? ", " : "", first[i].topic, first[i].partition);
        append_offsets(&text, &first[i].damage);
    }
    if (list->count > DAMAGE_NAMED_MAX) {
        buffer_append_format(&text, " and %d more", list->count - DAMAGE_NAMED_MAX);
    }
    if (list->count > 1 && state == REPAIR_NO_SOURCE && text.size < PROBLEM_MESSAGE_MAX / 2) {
        buffer_append_format(&text, " (for all of a log directory: millrace log salvage %s)", first->directory);
    }
    if (list->count > 1) {
        problems_add(problems, REPAIR_TEXTS[state].problem, "also damaged, %s: %.*s",
                     REPAIR_TEXTS[state].outlook, (int)text.size, (const char *)text.data);
    }
    buffer_deinit(&text);
}

static void visit_replica(void *context, const struct partition *partition, const struct repair_report *report)
{
    struct damage_visit *visit = context;
    struct damaged_replica replica = {
        .partition = partition->index,
        .directory = directories_path(visit->shard->service->directories, partition->directory),
        .can_trim = shard_can_trim(partition, &partition->topic->log),
        .leaderless = partition->role.leader_id < 0,
        .damage = report->damage};

    (void)snprintf(replica.topic, sizeof(replica.topic), "%s", partition->topic->name);
    damage_list_add(&visit->lists[report->state], &replica);
}

/* An only replica stays the leader and in the ISR, so nothing else shows that it serves nothing. */
static void report_unopened(struct damage_visit *visit, struct problems *problems)
{
    const struct partition *partition = replica_set_find_unopened(&visit->shard->replicas);

    if (partition != NULL && !visit->named_unopened) {
        visit->named_unopened = true;
        problems_add(problems, PROBLEM_REPLICA_NOT_OPEN,
                     "%s/%s-%d cannot be opened: see the node's log, and check the topic id in its partition.metadata",
                     directories_path(visit->shard->service->directories, partition->directory), partition->topic->name,
                     partition->index);
    }
}

static void visit_shard(struct rpc_request *request)
{
    struct damage_visit *visit = request->handler_state;
    const struct shard *shard = visit->shard;
    struct problems problems = {.arena = &request->arena, .response = request->response};
    struct describe_cluster_response_integrity *integrity = problems.response->integrity;
    const struct repair_counts counts = replica_set_repair_counts(&shard->replicas);

    integrity->found += (int64_t)counts.found;
    integrity->repaired += (int64_t)counts.repaired;
    replica_set_each_repair(&shard->replicas, visit_replica, visit);
    report_unopened(visit, &problems);
    if (shard->index + 1 < shard->count) {
        visit->shard = shard_at(shard, shard->index + 1);
        rpc_request_run_on(request, visit->shard->env, visit_shard);
        return;
    }
    for (int state = 0; state < REPAIR_STATE_COUNT; state++) {
        integrity->damaged += state != REPAIR_LOST ? visit->lists[state].count : 0;
        damage_list_report(&visit->lists[state], (enum repair_state)state, &problems);
    }
    integrity->repairing = visit->lists[REPAIR_WAITING].count + visit->lists[REPAIR_COPYING].count;
    rpc_request_complete(request);
}

static void check_scrub(const struct shard *shard, struct problems *problems)
{
    for (size_t i = 0; i < directories_count(shard->service->directories); i++) {
        if (scrub_status(shard->scrub, i).overdue) {
            problems_add(problems, PROBLEM_SCRUB_OVERDUE,
                         "the scrub has not completed a pass over %s for twice log.scrub.interval.ms: check "
                         "log.scrub.max.bytes.per.second, and run: millrace log scrub --wait",
                         directories_path(shard->service->directories, i));
        }
    }
}

static void report_scrub(const struct shard *shard, struct problems *problems)
{
    struct describe_cluster_response_integrity *integrity = problems->response->integrity;

    for (size_t i = 0; i < directories_count(shard->service->directories); i++) {
        const struct scrub_status status = scrub_status(shard->scrub, i);

        if (integrity->scrub_age_ms >= 0 && (status.age_ms < 0 || status.age_ms > integrity->scrub_age_ms)) {
            integrity->scrub_age_ms = status.age_ms;
        }
        integrity->scrub_bytes += (int64_t)status.bytes;
        integrity->scrub_enabled = status.enabled;
        integrity->scrub_requested = integrity->scrub_requested || status.requested;
        integrity->scrub_incomplete = integrity->scrub_incomplete || status.incomplete;
    }
    check_scrub(shard, problems);
}

static void note_replica(void *context, const struct partition *partition UNUSED, const struct repair_report *report)
{
    struct problems *problems = context;

    problems->set->has[REPAIR_TEXTS[report->state].problem] = true;
}

void damage_note_problems(struct shard *shard, struct problems *problems)
{
    struct damage_visit visit = {.shard = shard};

    replica_set_each_repair(&shard->replicas, note_replica, problems);
    report_unopened(&visit, problems);
    if (shard->index == 0) {
        check_scrub(shard, problems);
    }
}

void damage_report_complete(struct rpc_request *request)
{
    const struct describe_cluster_request *body = request->body;
    struct describe_cluster_response *response = request->response;
    struct damage_visit *visit = arena_need(&request->arena, 1, sizeof(*visit));

    *visit = (struct damage_visit){.shard = shard_at(shard_of_request(request), 0)};
    response->integrity = arena_need(&request->arena, 1, sizeof(*response->integrity));
    response->integrity_count = 1;
    describe_cluster_response_integrity_init(response->integrity);
    if (body->start_scrub) {
        trace_info("scrub_requested", T_STRING("principal", request->principal));
        response->integrity->scrub_started = scrub_request(visit->shard->scrub);
    }
    /* Before the replicas, so that a pass is never reported as finished without the damage that it has found. */
    report_scrub(visit->shard, &(struct problems){.arena = &request->arena, .response = response});
    request->handler_state = visit;
    visit_shard(request);
}
