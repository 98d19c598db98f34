/* See steps.h. */
#include "tests/search/steps.h"

#include "storage-node/replica/partition.h"
#include "tests/search/product.h"

static int least(int a, int b)
{
    return a < b ? a : b;
}

static void truncate_log(struct replica *replica, int end)
{
    while (replica->log.end > end) {
        replica->log.epochs[--replica->log.end] = 0;
    }
    replica->high_watermark = (uint8_t)least(replica->high_watermark, end);
}

/* --- the controllers --- */

static void begin_epoch(struct model *model, int before)
{
    const int leader = model_leader(model);

    /* An epoch without records leaves no trace, so its number is used again. That keeps the states finite. */
    if (before != NOBODY && model->replicas[before].log.end > model->shared.epoch_start) {
        model->shared.epoch++;
    }
    model->shared.epoch_start = leader != NOBODY ? model->replicas[leader].log.end : 0;
    model->shared.tail_wait = TAIL_WAIT_NONE;
    model->shared.expired = false;
    for (int id = 0; id < REPLICAS; id++) {
        model->replicas[id].following = (struct following){0};
        model->replicas[id].fetch = (struct last_fetch){0};
    }
}

static void change_partition(struct model *model, struct change change)
{
    const int before = model_leader(model);

    if (product_change(model, change)) {
        begin_epoch(model, before);
    }
}

/* The replica keeps running, and its disk may recover at any moment. */
static bool step_back_with(struct model *model, unsigned hung)
{
    const unsigned isr = model_members(model, IN_SYNC);
    const int before = model_leader(model);

    if (product_step_back(model, hung)) {
        begin_epoch(model, before);
    }
    return model_members(model, IN_SYNC) != isr;
}

static bool step_back(struct model *model, int id)
{
    return step_back_with(model, 1U << id);
}

static bool others_step_back(struct model *model, int id)
{
    return step_back_with(model, ~(1U << id));
}

static bool fence_with(struct model *model, int id, unsigned candidates, bool orderly)
{
    model->replicas[id].running = false;
    model->replicas[id].following = (struct following){0};
    model->replicas[id].fetch.connected = false;
    change_partition(model, (struct change){.isr = model_members(model, IN_SYNC) & ~(1U << id),
                                            .candidates = candidates & model_running(model),
                                            .orderly = orderly});
    return true;
}

static bool fence(struct model *model, int id)
{
    return fence_with(model, id, ~0U, false);
}

/* The others may go on without a replica that leaves a full ISR in this way, but not without the next one. */
static bool shut_down(struct model *model, int id)
{
    model->replicas[id].left_behind |= __builtin_popcount(model_members(model, IN_SYNC)) == REPLICAS;
    return fence_with(model, id, ~0U, true);
}

/* The search ignores the order of the replicas, so either of two equal candidates must be able to win. */
static bool fence_other_successor(struct model *model, int id)
{
    const int first = id == 0 ? 1 : 0;
    const struct replica *second = &model->replicas[id == 2 ? 1 : 2];

    return second->running && second->membership == model->replicas[first].membership &&
           fence_with(model, id, ~(1U << first), false);
}

static bool prefer(struct model *model, int id)
{
    if (model->replicas[id].membership != IN_SYNC) {
        return false;
    }
    change_partition(model, (struct change){.isr = model_members(model, IN_SYNC), .candidates = 1U << id});
    return true;
}

/* As take_over_one in partition_directories.c. */
static bool take_over(struct model *model, int id)
{
    const struct replica *replica = &model->replicas[id];
    const unsigned followers = model_members(model, IN_SYNC) & ~model_members(model, LEADING);

    if (!replica->following.wants_to_lead || replica->membership == OUTSIDE) {
        return false;
    }
    change_partition(model,
                     (struct change){.isr = replica->membership == IN_SYNC ? followers : 0, .candidates = 1U << id});
    return true;
}

/* --- the leader --- */

static bool append(struct model *model, int id)
{
    struct partition_log *log = &model->replicas[id].log;

    if (model->shared.writes_left == 0 || model->shared.tail_wait != TAIL_WAIT_NONE) {
        return false;
    }
    model->shared.writes_left--;
    log->epochs[log->end++] = model->shared.epoch;
    return true;
}

static bool commit_proposal(struct model *model, unsigned isr)
{
    if (isr == 0) {
        return false;
    }
    change_partition(model, (struct change){.isr = isr, .candidates = model_running(model), .proposed = true});
    for (int id = 0; id < REPLICAS && __builtin_popcount(isr) >= model->shared.min_isr; id++) {
        model->replicas[id].left_behind = (isr >> id & 1U) == 0;
    }
    return true;
}

static bool propose(struct model *model, int id UNUSED)
{
    return commit_proposal(model, product_propose(model, false));
}

static bool propose_idle(struct model *model, int id UNUSED)
{
    return commit_proposal(model, product_propose(model, true));
}

static bool expire(struct model *model, int id UNUSED)
{
    bool waits = model->shared.tail_wait != TAIL_WAIT_NONE;

    for (int other = 0; other < REPLICAS; other++) {
        waits |= model->replicas[other].following.keeps_tail;
    }
    model->shared.expired |= waits;
    return waits;
}

/* --- a follower --- */

/* As replica_set_cut and the controllers' answer. False: the log stays as it is. */
static bool discard(struct model *model, int id, enum discard_reason reason, int offset)
{
    struct replica *replica = &model->replicas[id];
    const enum discard_action action = product_discard(replica, reason, offset);

    if (action == DISCARD_WAIT || action == DISCARD_REPAIR_FIRST ||
        (action == DISCARD_ASK && product_needs_copy(model, id))) {
        return false;
    }
    if (action == DISCARD_ASK || action == DISCARD_REPORT_LOSS) {
        change_partition(model, (struct change){.isr = model_members(model, IN_SYNC),
                                                .candidates = model_running(model),
                                                .lost = 1U << id});
        replica->left_behind = true;
    } else if (action == DISCARD_SET_ASIDE) {
        model->shared.misstep = MISSTEP_SET_ASIDE;
    }
    truncate_log(replica, offset);
    return true;
}

/* Its first record is damaged, so it wants to fetch the whole log again. A waiting leader is no source for that. */
static bool repair(struct model *model, int id)
{
    struct replica *replica = &model->replicas[id];

    if (model->shared.faults_left == 0 || replica->log.end == 0 || model->shared.tail_wait != TAIL_WAIT_NONE) {
        return false;
    }
    const bool writable = product_accepts_writes(model);

    if (!discard(model, id, DISCARD_DAMAGED, 0)) {
        return false;
    }
    model->shared.faults_left--;
    replica->following = (struct following){0};
    replica->fetch = (struct last_fetch){0};
    if (writable && !product_accepts_writes(model)) {
        model->shared.misstep = MISSTEP_REPAIR_STOPS_WRITES;
    }
    return true;
}

/* The end of the records whose epoch is at most `*epoch`, which becomes that of the last of them. */
static int epoch_end(const struct partition_log *log, int *epoch)
{
    int end = log->end;

    while (end > 0 && log->epochs[end - 1] > *epoch) {
        end--;
    }
    *epoch = end > 0 ? log->epochs[end - 1] : *epoch;
    return end;
}

/* As read_check_divergence and fetch_state_diverged. The logs agree if nothing is to be cut. */
static struct divergence compare_logs(const struct partition_log *log, const struct partition_log *leader)
{
    struct divergence divergence = {.epoch = partition_log_latest_epoch(log)};

    divergence.end = epoch_end(leader, &divergence.epoch);
    int own_epoch = divergence.epoch;

    divergence.cut = least(divergence.end, epoch_end(log, &own_epoch));
    divergence.same_epoch = own_epoch == divergence.epoch;
    return divergence;
}

/* As followed_accept_position. Returns whether the leader has accepted a position. */
static bool send_fetch(struct model *model, int id)
{
    struct replica *replica = &model->replicas[id];
    const struct following *following = &replica->following;
    const struct divergence divergence = compare_logs(&replica->log, &model->replicas[model_leader(model)].log);
    const bool agrees = divergence.cut == replica->log.end;

    if (!agrees && (!following->has_match || following->matched < model_required_end(model) ||
                    following->matched > divergence.end)) {
        return false;
    }
    replica->fetch = (struct last_fetch){
        .arrived = true, .connected = true, .position = agrees ? replica->log.end : following->matched};
    if (following->has_match) {
        replica->fetch.kept_end = replica->log.end;
        replica->fetch.kept_epoch = (uint8_t)partition_log_latest_epoch(&replica->log);
    }
    return true;
}

/* A response has at most one record. */
static bool fetch(struct model *model, int id)
{
    struct replica *replica = &model->replicas[id];
    struct partition_log *log = &replica->log;
    const struct replica *leader = &model->replicas[model_leader(model)];
    const struct divergence divergence = compare_logs(log, &leader->log);

    if (send_fetch(model, id)) {
        product_advance(model, model_leader(model));
    }
    if (divergence.cut < log->end) {
        if (!product_keeps_tail(model, id, divergence)) {
            (void)discard(model, id, DISCARD_DIVERGED, divergence.cut);
        }
        return true;
    }
    if (log->end < leader->log.end) {
        log->epochs[log->end] = leader->log.epochs[log->end];
        log->end++;
    }
    product_followed(model, id);
    if (leader->high_watermark > replica->high_watermark) {
        replica->high_watermark = (uint8_t)least(leader->high_watermark, log->end);
    }
    return true;
}

/* --- a node that returns --- */

static bool reconnect(struct model *model, int id)
{
    model->replicas[id].running = true;
    change_partition(model, (struct change){.isr = model_members(model, IN_SYNC), .candidates = model_running(model)});
    return true;
}

static bool restart(struct model *model, int id, bool power_failed)
{
    product_open(model, id, power_failed);
    return reconnect(model, id);
}

static bool kill_process(struct model *model, int id)
{
    return restart(model, id, false);
}

static bool fail_power(struct model *model, int id)
{
    return restart(model, id, true);
}

static bool forget_watermark(struct model *model, int id)
{
    if (model->replicas[id].high_watermark == 0) {
        return false;
    }
    model->replicas[id].high_watermark--;
    product_open(model, id, false);
    return true;
}

static bool lose_from(struct model *model, int id, int end)
{
    if (model->shared.faults_left == 0 || model->replicas[id].log.end == 0) {
        return false;
    }
    model->shared.faults_left--;
    truncate_log(&model->replicas[id], end);
    return fail_power(model, id);
}

static bool lose_record(struct model *model, int id)
{
    return lose_from(model, id, model->replicas[id].log.end - 1);
}

static bool lose_log(struct model *model, int id)
{
    return lose_from(model, id, 0);
}

enum actor { LEADER = 1, FOLLOWER = 2, LEADERLESS = 4, FENCED = 8 };

static const struct {
    unsigned actors;
    bool (*take)(struct model *model, int id);
    const char *text;
} STEPS[STEP_KINDS] = {
    [STEP_APPEND] = {LEADER, append, "appends a record"},
    [STEP_FETCH] = {FOLLOWER, fetch, "fetches"},
    [STEP_FETCH_UNANSWERED] = {FOLLOWER, send_fetch, "fetches, but gets no response"},
    [STEP_REPAIR] = {FOLLOWER, repair, "discards its damaged log"},
    [STEP_PROPOSE] = {LEADER, propose, "proposes an ISR"},
    [STEP_PROPOSE_IDLE] = {LEADER, propose_idle, "proposes an ISR after idling"},
    [STEP_TAKE_OVER] = {FOLLOWER, take_over, "takes over"},
    [STEP_PREFER] = {FOLLOWER, prefer, "is elected as the preferred leader"},
    [STEP_DISK_HANGS] = {LEADER | FOLLOWER, step_back, "steps back because its disk hangs"},
    [STEP_OTHER_DISKS_HANG] = {FOLLOWER, others_step_back, "has the only disk that does not hang"},
    [STEP_EXPIRE] = {LEADER, expire, "leads until all waits expire"},
    [STEP_FENCE] = {LEADER | FOLLOWER | LEADERLESS, fence, "is fenced"},
    [STEP_FENCE_OTHER_SUCCESSOR] = {LEADER, fence_other_successor, "is fenced"},
    [STEP_SHUT_DOWN] = {LEADER | FOLLOWER, shut_down, "shuts down"},
    [STEP_RECONNECT] = {FENCED, reconnect, "returns"},
    [STEP_KILL] = {FENCED, kill_process, "returns after a kill"},
    [STEP_POWER_FAILURE] = {FENCED, fail_power, "returns after a power failure"},
    [STEP_FORGET_WATERMARK] = {FENCED, forget_watermark, "starts from an older checkpoint"},
    [STEP_LOSE_RECORD] = {FENCED, lose_record, "returns without its last record"},
    [STEP_LOSE_LOG] = {FENCED, lose_log, "returns without any record"},
};

static enum actor actor_of(const struct model *model, int id)
{
    if (!model->replicas[id].running) {
        return FENCED;
    }
    if (model_leader(model) == NOBODY) {
        return LEADERLESS;
    }
    return model->replicas[id].membership == LEADING ? LEADER : FOLLOWER;
}

bool step_take(struct model *model, enum step_kind kind, int id)
{
    if ((STEPS[kind].actors & actor_of(model, id)) == 0 || !STEPS[kind].take(model, id)) {
        return false;
    }
    for (int other = 0; other < REPLICAS; other++) {
        product_advance(model, other);
    }
    return true;
}

const char *step_text(enum step_kind kind)
{
    return STEPS[kind].text;
}
