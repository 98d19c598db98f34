/* See last_work.h. */
#include "tests/sim/mirror/last_work.h"

#include "common/base/assert.h"
#include "tests/sim/checkers/stored_log.h"
#include "tests/sim/damage/damage.h"
#include "tests/sim/situations.h"

#include <inttypes.h>
#include <stdio.h>

#define STEP_GAP_MOST_MS 400
/* Longer than most promotions take if nothing holds them back. */
#define OPEN_LEAST_MS 4000
#define OPEN_MOST_MS 7000
#define CLOSING_MS 1500
#define RETENTION_LEAST_MS 1000000000
#define PARTITIONS_AT_LAST 5

WORKLOAD_SITUATIONS("mirror", "mirror: commit during a promotion", "mirror: abort during a promotion",
                    "mirror: record copied during a promotion");

/* -1: it has no leader. */
static int64_t notes_end(const struct pair *pair)
{
    const struct partition *leader = pair_leader(pair, pair->source, NOTES_TOPIC, 0);

    return leader != NULL ? leader->high_watermark : -1;
}

void last_work_commit(struct model *model, enum model_group group, int32_t member_epoch)
{
    const int64_t end = notes_end(model->pair);

    if (end >= 0) {
        model_note_offset(model, group, end,
                          order_commit(model->pair->orders, model->source, model_group_name(group), member_epoch, end));
    }
}

void last_work_delete_group(struct model *model)
{
    model_note_offset(model, GROUP_DELETED, -1,
                      order_group_deletion(model->pair->orders, model->source, model_group_name(GROUP_DELETED)));
}

static int64_t write_note(const struct pair *pair, struct order_producer *producer)
{
    const struct order_record record = {.topic = NOTES_TOPIC, .timestamp = SIM_WALL_START_MS, .producer = producer};

    return order_write(pair->orders, pair->source, record);
}

void last_work_write(struct last_work *work)
{
    const struct pair *pair = work->model->pair;

    ASSERT(work->write_count < LAST_WRITES_MAX);
    work->writes[work->write_count].sent_ns = sim_now_ns(pair->world);
    work->writes[work->write_count++].offset = write_note(pair, work->idempotent ? &work->producer : NULL);
}

/* Without a record, only the pending offset can hold the promotion back. */
static void open_transaction(struct last_work *work)
{
    const struct pair *pair = work->model->pair;
    const int64_t end = notes_end(pair);

    if (work->model->offsets[GROUP_IN_TRANSACTION].since_ns == 0 || pair_chance(pair, 3)) {
        work->open_offset = write_note(pair, &work->transactor);
    }
    if (end < 0 || (work->open_offset >= 0 && !pair_chance(pair, 5))) {
        return;
    }
    if (order_pending_commit(pair->orders, pair->source, &work->transactor, model_group_name(GROUP_IN_TRANSACTION),
                             end)) {
        work->pending_offset = end;
        work->pending_ns = sim_now_ns(pair->world);
    } else {
        model_note_offset(work->model, GROUP_IN_TRANSACTION, end, false);
    }
}

void last_work_begin(struct last_work *work, struct model *model)
{
    const struct pair *pair = model->pair;

    *work = (struct last_work){
        .model = model, .transactor.transactional_id = "last", .open_offset = -1, .pending_offset = -1};
    work->member_epoch = order_join(pair->orders, pair->source, model_group_name(GROUP_WITH_MEMBER));
    work->idempotent = pair_chance(pair, 2) && order_producer_id(pair->orders, pair->source, &work->producer);
    last_work_write(work);
    work->transactional = pair_chance(pair, 2) && order_producer_id(pair->orders, pair->source, &work->transactor);
    if (work->transactional) {
        open_transaction(work);
    }
}

static void step_end_transaction(struct last_work *work)
{
    struct pair *pair = work->model->pair;
    const bool commit = !pair_chance(pair, 4);

    if (!work->transactional ||
        !pair_idle(pair, sim_bound_ms(pair->world, OPEN_LEAST_MS), sim_bound_ms(pair->world, OPEN_MOST_MS))) {
        return;
    }
    const bool ended = order_transaction_end(pair->orders, pair->source, &work->transactor, commit);

    if (ended) {
        sim_reached(pair->world, commit ? "mirror: commit during a promotion" : "mirror: abort during a promotion");
    }
    if (commit && work->pending_offset >= 0) {
        struct model_offset *offset = &work->model->offsets[GROUP_IN_TRANSACTION];
        /* OffsetFetch does not show a group's first offset while that is pending, so it is like any later commit. */
        const bool shown = offset->since_ns > 0 || work->open_offset >= 0;

        model_note_offset(work->model, GROUP_IN_TRANSACTION, work->pending_offset, ended);
        offset->since_ns = shown ? work->pending_ns : offset->since_ns;
    }
}

/* Often just when the agent is about to complete the promotion. */
static void step_leave(struct last_work *work)
{
    if (!work->transactional && pair_chance(work->model->pair, 2)) {
        (void)pair_idle(work->model->pair, CLOSING_MS, 2 * CLOSING_MS);
    }
    last_work_commit(work->model, GROUP_WITH_MEMBER, work->member_epoch);
    (void)order_leave(work->model->pair->orders, work->model->source, model_group_name(GROUP_WITH_MEMBER));
}

static void step_delete_group(struct last_work *work)
{
    if (work->model->offsets[GROUP_DELETED].offset >= 0 && pair_chance(work->model->pair, 2)) {
        last_work_delete_group(work->model);
    }
}

/* Topics and partitions that are left behind would keep a reversal or a restore from being checked. */
static void step_administer(struct last_work *work)
{
    const struct pair *pair = work->model->pair;
    char retention[sizeof("-2147483648")];

    snprintf(retention, sizeof(retention), "%d", pair_draw(pair, RETENTION_LEAST_MS, INT32_MAX));
    (void)order_setting(pair->orders, pair->source, CONFIG_TOPIC, NOTES_TOPIC, "retention.ms", retention);
    if (pair_is_last_leg(pair) && pair_chance(pair, 3)) {
        (void)order_partitions(pair->orders, pair->source, NOTES_TOPIC, PARTITIONS_AT_LAST);
    }
    if (pair_is_last_leg(pair) && pair_chance(pair, 3)) {
        (void)order_topic(pair->orders, pair->source, LAST_TOPIC, 1, (const char *const[]){NULL});
    }
}

void last_work_finish(struct last_work *work)
{
    void (*steps[])(struct last_work *work) = {step_end_transaction, step_leave, step_delete_group, step_administer};
    struct pair *pair = work->model->pair;

    (void)pair_idle(pair, STEP_GAP_MOST_MS / 2, STEP_GAP_MOST_MS);
    for (int32_t count = ARRAY_COUNT(steps); count > 0; count--) {
        const int32_t drawn = pair_draw(pair, 0, count - 1);

        steps[drawn](work);
        steps[drawn] = steps[count - 1];
        (void)pair_idle(pair, 0, STEP_GAP_MOST_MS);
        last_work_write(work);
    }
}

struct marker_search {
    int64_t producer_id;
    bool found;
};

static void find_marker(void *context, const struct batch_header *header, struct record_iterator *records)
{
    struct marker_search *search = context;

    (void)records;
    search->found |= header->control && header->producer_id == search->producer_id;
}

uint64_t last_work_check(const struct last_work *work)
{
    const struct pair *pair = work->model->pair;
    const struct scene *site = &pair->sites[pair_mirror(pair)];
    const struct partition *leader = pair_leader(pair, pair_mirror(pair), NOTES_TOPIC, 0);
    const int64_t end = model_copied_end(work->model, NOTES_TOPIC, 0);
    struct marker_search search = {.producer_id = work->transactor.id};
    uint64_t sent_ns = 0;

    /* By M1, a marker among the copied records is the source's. */
    if (work->open_offset >= 0 &&
        !damage_has_removed(site->damage, (unsigned)(leader->role.leader_id - CLUSTER_NODE_ID_FIRST), leader->topic->id,
                            0)) {
        stored_range_walk(site->cluster, leader->role.leader_id, leader, work->open_offset, end, find_marker, &search);
        if (!search.found) {
            sim_fail(pair->world, "M20: the transaction at offset %" PRId64 " is promoted without its marker",
                     work->open_offset);
        }
    }
    for (size_t i = 1; i < work->write_count; i++) {
        if (work->writes[i].offset >= 0 && work->writes[i].offset < end) {
            sim_reached(pair->world, "mirror: record copied during a promotion");
            sent_ns = work->writes[i].sent_ns;
        }
    }
    return sent_ns;
}
