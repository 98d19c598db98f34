/* See checks.h. */
#include "tests/search/checks.h"

#include "storage-node/replica/followers.h"
#include "tests/search/product.h"
#include "tests/search/steps.h"

/* Far more than takeovers, truncations and copies of RECORDS_MAX records need. */
#define ROUNDS_MAX 30

/* As partition_end_is_known. */
static bool leader_names_its_end(const struct model *model, const struct replica *leader)
{
    for (int id = 0; id < REPLICAS; id++) {
        if (model->replicas[id].membership == IN_SYNC && model->replicas[id].fetch.kept_end > 0) {
            return false;
        }
    }
    return leader->high_watermark >= model->shared.epoch_start && model->shared.tail_wait == TAIL_WAIT_NONE;
}

const char *check_records(struct model *model)
{
    struct partition_log *committed = &model->shared.committed;
    bool held = false;

    for (const struct replica *replica = model->replicas; replica < model->replicas + REPLICAS; replica++) {
        int common = 0;

        while (replica->membership == LEADING && committed->end < replica->high_watermark) {
            committed->epochs[committed->end] = replica->log.epochs[committed->end];
            committed->end++;
        }
        while (common < committed->end && replica->log.epochs[common] == committed->epochs[common]) {
            common++;
        }
        held |= common == committed->end;
        if (replica->membership != LEADING) {
            continue;
        }
        if (common < replica->high_watermark) {
            return "a committed record is replaced";
        }
        if (replica->high_watermark < committed->end && leader_names_its_end(model, replica)) {
            return "the leader serves clients without a committed record";
        }
    }
    if (!held) {
        return "a committed record is on no replica";
    }
    if (model->shared.misstep == MISSTEP_SET_ASIDE) {
        return "a follower sets committed records aside";
    }
    return model->shared.misstep == MISSTEP_REPAIR_STOPS_WRITES ? "a repair stops the writes" : NULL;
}

static bool serves(struct model *model)
{
    const struct replica *leader = &model->replicas[model_leader(model)];

    return leader->high_watermark == leader->log.end && leader_names_its_end(model, leader) &&
           product_accepts_writes(model);
}

const char *check_service(const struct model *model)
{
    static const enum step_kind progress[] = {STEP_FETCH, STEP_PROPOSE, STEP_TAKE_OVER};
    struct model future = *model;
    int complete = 0;

    for (int id = 0; id < REPLICAS; id++) {
        complete += model->replicas[id].running && !model->replicas[id].left_behind;
    }
    if (__builtin_popcount(model_running(model)) < 2 || complete == 0) {
        return NULL;
    }
    for (int round = 0; round < ROUNDS_MAX; round++) {
        if (model_leader(&future) == NOBODY) {
            return "no leader is elected although a complete replica runs";
        }
        if (serves(&future)) {
            return NULL;
        }
        if (complete == 1) {
            (void)step_take(&future, STEP_EXPIRE, model_leader(&future));
        }
        for (size_t i = 0; i < ARRAY_COUNT(progress) * REPLICAS; i++) {
            (void)step_take(&future, progress[i / REPLICAS], (int)(i % REPLICAS));
        }
    }
    return complete == 1 ? "service does not return" : "two complete replicas do not serve without a timeout";
}
