/* Q8 of queue_model.h: asks for the counts that `millrace queue describe` and `group lag` show, and compares them with
 * the model. See queue_clients.h. */
#include "tests/sim/queues/queue_clients.h"

#include "common/wire/error.h"
#include "tests/sim/checkers/peek.h"
#include "tests/sim/checkers/scrape.h"
#include "tests/sim/situations.h"

#include <inttypes.h>
#include <stdio.h>

#define POLL_NS (300 * NS_PER_MS)
#define DIFFERENCE_SIZE 160

SITUATIONS("queue: waiting records counted", "queue: scheduled records counted", "queue: dead records counted");

#define queue_counts share_acknowledge_response_responses_partitions_counts

/* One comparison of all counts of a group. */
struct comparison {
    struct queue_admin *admin;
    const struct queue_group *group;
    int backlog;                      /* the number of the first record that no consumer has seen */
    struct queue_counts sum;          /* of the partitions so far */
    char difference[DIFFERENCE_SIZE]; /* the first; empty: none */
};

static void compare(struct comparison *comparison, int32_t partition, const char *name, int64_t shown, int64_t least,
                    int64_t most)
{
    if (comparison->difference[0] == '\0' && (shown < least || shown > most)) {
        snprintf(comparison->difference, sizeof(comparison->difference),
                 "partition %d shows %s %" PRId64 ", and the model has %s%" PRId64, partition, name, shown,
                 least == most ? "" : shown < least ? "at least " : "at most ", shown < least ? least : most);
    }
}

void queue_question_init(struct queue_question *question, const struct queue *queue, const struct queue_group *group,
                         int32_t partition, struct share_acknowledge_request_topics_partitions_seek seek)
{
    *question = (struct queue_question){
        .request = {.group_id = string_of(group->name),
                    .topics = &question->topic,
                    .topics_count = 1,
                    .describe = true},
        .topic = {.topic_id = queue->topic_id, .partitions = &question->row, .partitions_count = 1},
        .row = {.partition_index = partition, .seek = &question->seek},
        .seek = seek};
}

const struct queue_answer *queue_answer_of(const struct share_acknowledge_response *response)
{
    return response != NULL && response->error_code == ERROR_NONE && response->responses_count == 1 &&
                   response->responses[0].partitions[0].error_code == ERROR_NONE
               ? &response->responses[0].partitions[0]
               : NULL;
}

/* With the preview of a seek that drops everything below `offset`. NULL: the partition has no leader that knows the
 * counts. Valid until the admin's next request. */
static const struct queue_answer *counts_ask(const struct comparison *comparison, int32_t partition, int64_t offset)
{
    struct queue_admin *admin = comparison->admin;
    const int32_t leader = queue_leader(admin->queue, partition);
    struct queue_question question;

    queue_question_init(&question, admin->queue, comparison->group, partition,
                        (struct share_acknowledge_request_topics_partitions_seek){offset, true});
    return leader > 0 ? queue_answer_of(caller_ask(&admin->caller, queue_host(admin->queue, leader), CLUSTER_NODE_PORT,
                                                   API_SHARE_ACKNOWLEDGE, QUEUE_QUESTION_VERSION, &question.request,
                                                   NULL))
                      : NULL;
}

static struct queue_counts counts_of_backlog(const struct comparison *comparison, int32_t partition)
{
    const struct queue *queue = comparison->admin->queue;
    struct queue_counts counts = {.waiting = 0};

    for (int i = comparison->backlog; i < queue->record_count; i++) {
        const struct queue_record *record = &queue->records[i];

        if (record->partition == partition && !(record->undecided && comparison->group->committed_only)) {
            *(record->times.due_ms != DELIVERY_AT_ONCE ? &counts.scheduled : &counts.waiting) += 1;
        }
    }
    return counts;
}

static void compare_partition(struct comparison *comparison, int32_t partition)
{
    struct queue *queue = comparison->admin->queue;
    const struct queue_counts model = counts_of_backlog(comparison, partition);
    /* The seek passes the first half of the backlog, whose records have consecutive offsets in one partition. */
    const int half = (queue->record_count - comparison->backlog) / 2;
    const struct queue_record *first = half > 0 ? &queue->records[comparison->backlog] : NULL;
    const int passed = first != NULL && first->partition == partition ? half : 0;
    const struct queue_answer *answer =
        counts_ask(comparison, partition, passed > 0 ? first->offset + passed : queue->ends[partition]);
    const struct queue_counts *shown = answer != NULL ? &answer->counts : NULL;
    /* The dead records of the group that is reset count from its last reset, which the dead letters do not show. */
    struct queue_bounds dead = {0, INT64_MAX};

    if (shown == NULL || (comparison->group == &queue->groups[0] && !queue_audit_dead(queue, partition, &dead))) {
        snprintf(comparison->difference, sizeof(comparison->difference), "partition %d has no counts", partition);
        return;
    }
    compare(comparison, partition, "waiting", shown->waiting, model.waiting, model.waiting);
    compare(comparison, partition, "scheduled", shown->scheduled, model.scheduled, model.scheduled);
    compare(comparison, partition, "in flight", shown->in_flight, 0, 0);
    compare(comparison, partition, "retrying", shown->retrying, 0, 0);
    compare(comparison, partition, "dying", shown->dying, 0, 0);
    compare(comparison, partition, "dead", shown->dead, dead.least, dead.most);
    compare(comparison, partition, "dropped by a seek", answer->dropped, passed, passed);
    comparison->sum.waiting += shown->waiting;
    comparison->sum.scheduled += shown->scheduled;
    comparison->sum.dead += dead.least;
}

/* The lag leaves scheduled records out. It ends at the high watermark, whatever the isolation level. */
static void compare_lag(struct comparison *comparison)
{
    const struct queue *queue = comparison->admin->queue;
    const int64_t shown = queue_admin_lag(comparison->admin, comparison->group);
    int64_t lag = 0;

    for (int i = comparison->backlog; i < queue->record_count; i++) {
        lag += queue->records[i].times.due_ms == DELIVERY_AT_ONCE ? 1 : 0;
    }
    if (shown != lag) {
        snprintf(comparison->difference, sizeof(comparison->difference),
                 "the lag is %" PRId64 ", and the model has %" PRId64, shown, lag);
    }
}

/* Like the lag, the metrics end at the high watermark. */
static void compare_metrics(struct comparison *comparison)
{
    static const char *const NAMES[] = {"backlog", "scheduled_jobs"};
    const struct queue *queue = comparison->admin->queue;
    char texts[ARRAY_COUNT(NAMES)][DIFFERENCE_SIZE];
    const char *const lines[] = {texts[0], texts[1], NULL};
    int64_t shown[ARRAY_COUNT(NAMES)] = {0};
    int64_t model[ARRAY_COUNT(NAMES)] = {0};

    for (size_t i = 0; i < ARRAY_COUNT(NAMES); i++) {
        snprintf(texts[i], sizeof(texts[i]), "millrace_queue_%s{queue=\"%s\"} ", NAMES[i], comparison->group->name);
    }
    for (int i = comparison->backlog; i < queue->record_count; i++) {
        model[queue->records[i].times.due_ms == DELIVERY_AT_ONCE ? 0 : 1]++;
    }
    for (unsigned node = 0; node < queue->scene->shape.nodes; node++) {
        if (cluster_node_running(queue->scene->cluster, node) != NULL &&
            !scrape_add(queue->scene, node, lines, shown)) {
            return;
        }
    }
    for (size_t i = 0; i < ARRAY_COUNT(NAMES); i++) {
        compare(comparison, -1, NAMES[i], shown[i], model[i], model[i]);
    }
}

static bool group_counts_agree(struct queue_admin *admin, const struct queue_group *group, int backlog,
                               uint64_t limit_ns)
{
    struct sim_world *world = admin->queue->scene->world;
    uint64_t end_ns = sim_now_ns(world) + limit_ns;

    while (caller_take_over(&admin->caller)) {
        struct comparison comparison = {.admin = admin, .group = group, .backlog = backlog};

        /* First, because asking for the counts makes the leaders inspect the new records. */
        if (backlog < admin->queue->record_count && !scene_is_restored(admin->queue->scene)) {
            const uint64_t begin_ns = sim_now_ns(world);

            compare_metrics(&comparison);
            end_ns += sim_now_ns(world) - begin_ns; /* a scrape mostly waits */
        }
        for (int32_t i = 0; i < admin->queue->partition_count; i++) {
            compare_partition(&comparison, i);
        }
        if (comparison.difference[0] == '\0') {
            compare_lag(&comparison);
        }
        if (comparison.difference[0] == '\0') {
            const struct queue_counts *sum = &comparison.sum;

            if (sum->waiting > 0) {
                sim_reached(world, "queue: waiting records counted");
            }
            if (sum->scheduled > 0) {
                sim_reached(world, "queue: scheduled records counted");
            }
            if (sum->dead > 0) {
                sim_reached(world, "queue: dead records counted");
            }
            return true;
        }
        sim_say(world, "group %s: %s", group->name, comparison.difference);
        if (sim_now_ns(world) >= end_ns) {
            sim_fail(world, "group %s of a quiet queue: %s", group->name, comparison.difference);
        }
        if (sim_failure(world) != NULL) {
            return false;
        }
        sim_run_for(world, POLL_NS);
    }
    return false;
}

bool queue_counts_agree(struct queue_admin *admin, int backlog, uint64_t limit_ns)
{
    bool well = true;

    for (int i = 0; well && i < QUEUE_GROUPS; i++) {
        well = group_counts_agree(admin, &admin->queue->groups[i], backlog, limit_ns);
    }
    return well;
}
