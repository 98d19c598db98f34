/* See product.h. */
#include "tests/search/product.h"

#include "common/base/assert.h"
#include "common/base/ids.h"
#include "controller/state/partitions/resignation.h"
#include "storage-node/fetcher/replica_fetcher_private.h"
#include "wire/fetch.h"

#define LAG_NS (30 * NS_PER_SECOND)
#define NOW_NS (10 * LAG_NS)

static const int32_t IDS[REPLICAS] = {0, 1, 2};

/* The product's view of the model, as the last call of load_metadata or load_replica has left it. */
static struct {
    int32_t isr[REPLICAS];
    int32_t elr[REPLICAS];
    struct partition_image row;
    struct partition partition;
    struct leader_state leader;
} view;

/* --- what the rule files call --- */

int64_t partition_log_start_offset(const struct partition_log *log UNUSED)
{
    return 0;
}

int64_t partition_log_end_offset(const struct partition_log *log)
{
    return log->end;
}

int32_t partition_log_epoch_of(const struct partition_log *log, int64_t offset)
{
    return offset >= 0 && offset < log->end ? log->epochs[offset] : -1;
}

int32_t partition_log_latest_epoch(const struct partition_log *log)
{
    return partition_log_epoch_of(log, log->end - 1);
}

const struct topic_image *image_topic_by_id(const struct image *image UNUSED, struct uuid id UNUSED)
{
    return (const void *)&view;
}

bool topic_image_partition(const struct topic_image *topic UNUSED, int32_t index UNUSED,
                           struct partition_image *partition)
{
    *partition = view.row;
    return true;
}

static uint64_t fixed_time(struct env *env UNUSED)
{
    return NOW_NS;
}

static void request_takeover(void *context UNUSED, struct partition *partition)
{
    CONTAINER_OF(partition->log, struct replica, log)->following.wants_to_lead = true;
}

/* --- from the model to the product --- */

static int16_t list_ids(unsigned set, int32_t *ids)
{
    int16_t count = 0;

    for (int id = 0; id < REPLICAS; id++) {
        if ((set >> id & 1U) != 0) {
            ids[count++] = id;
        }
    }
    return count;
}

/* Time stands still, so a timeout expires by having begun long ago. */
static uint64_t began_ns(bool expired)
{
    return expired ? 0 : NOW_NS;
}

static void load_metadata(const struct model *model)
{
    const unsigned isr = model_members(model, IN_SYNC);

    view.row.leader = model_leader(model);
    view.row.replicas = IDS;
    view.row.replica_count = REPLICAS;
    view.row.isr = view.isr;
    view.row.isr_count = list_ids(isr, view.isr);
    view.row.elr = view.elr;
    view.row.elr_count = list_ids(model_members(model, ELIGIBLE) & ~isr, view.elr);
}

static struct followers *load_followers(const struct model *model)
{
    static struct followers *followers;
    const struct replica *leader = &model->replicas[view.row.leader];

    if (followers == NULL) {
        followers = followers_take_role(NULL, &view.partition.role, view.row.leader, 0, 0, NOW_NS);
    }
    followers->epoch_start = model->shared.epoch_start;
    followers->epoch_ns = began_ns(model->shared.expired);
    followers->tail_wait = (enum tail_wait)model->shared.tail_wait;
    followers->isr_count = view.row.isr_count;
    followers->has_eligible = view.row.elr_count > 0;
    followers->asking = false;
    for (int i = 0; i < REPLICAS - 1; i++) {
        struct follower *follower = &followers->list[i];

        follower->id = (view.row.leader + 1 + i) % REPLICAS;
        const struct replica *replica = &model->replicas[follower->id];

        follower->source = replica->fetch.connected ? replica : NULL;
        follower->durable_end = replica->fetch.arrived ? replica->fetch.position : -1;
        follower->fetch_offset = replica->fetch.kept_end;
        follower->last_epoch = replica->fetch.kept_epoch;
        follower->takes_over = replica->fetch.kept_end > 0;
        follower->in_sync = replica->membership == IN_SYNC;
        follower->eligible = replica->membership == ELIGIBLE;
        follower->asked = false;
    }
    view.leader = (struct leader_state){.end = leader->log.end,
                                        .durable_end = leader->log.end,
                                        .high_watermark = leader->high_watermark,
                                        .min_isr = model->shared.min_isr,
                                        .lag_max_ns = LAG_NS,
                                        .now_ns = NOW_NS};
    return followers;
}

static struct partition *load_replica(struct model *model, int id)
{
    static const struct env_ops ops = {.now_ns = fixed_time};
    static struct env env = {.ops = &ops};
    static struct replica_set set = {.host = {.env = &env, .replica_lag_ns = LAG_NS},
                                     .options = {.take_over = request_takeover}};
    static struct topic_state topic;
    struct replica *replica = &model->replicas[id];
    struct partition *partition = &view.partition;
    struct partition_role *role = &partition->role;

    load_metadata(model);
    set.host.node_id = id;
    topic.config.min_insync_replicas = model->shared.min_isr;
    role->leader = view.row.leader == id;
    role->leader_epoch = model->shared.epoch;
    role->partition_epoch = 1;
    role->replicas = IDS;
    role->replica_count = REPLICAS;
    role->isr = view.isr;
    role->isr_count = view.row.isr_count;
    role->has_eligible = view.row.elr_count > 0;
    role->eligible = model_members(model, ELIGIBLE) & ~model_members(model, IN_SYNC);
    partition->set = &set;
    partition->host = &set.host;
    partition->topic = &topic;
    partition->log = &replica->log;
    partition->high_watermark = replica->high_watermark;
    partition->tail.state = (enum tail_state)replica->tail;
    partition->tail.opened_end = 0; /* it guards against stale roles, which the model lacks */
    partition->followers = role->leader ? load_followers(model) : NULL;
    return partition;
}

static void store_tail(struct replica *replica)
{
    replica->tail = (uint8_t)view.partition.tail.state;
}

/* --- the rules --- */

static struct partition_rules rules_of(const struct model *model, struct change change)
{
    return (struct partition_rules){.active = change.candidates,
                                    .lost = change.lost != 0 ? __builtin_ctz(change.lost) : NOBODY,
                                    .longest = NOBODY,
                                    .min_isr = model->shared.min_isr,
                                    .eligible = true,
                                    .until_released = !change.proposed,
                                    .orderly = change.orderly};
}

static bool store_metadata(struct model *model, const struct partition_next *next)
{
    ASSERT(!next->unclean);
    for (int id = 0; id < REPLICAS; id++) {
        if (ids_have(next->isr, next->isr_count, id)) {
            model->replicas[id].membership = id == next->leader ? LEADING : IN_SYNC;
        } else {
            model->replicas[id].membership = ids_have(next->elr, next->elr_count, id) ? ELIGIBLE : OUTSIDE;
        }
    }
    return next->new_leader;
}

bool product_change(struct model *model, struct change change)
{
    const struct partition_rules rules = rules_of(model, change);
    static struct partition_next next;

    load_metadata(model);
    partition_next_init(&next, &view.row);
    next.isr_count = list_ids(change.isr, next.isr);
    partition_change(&view.row, &rules, &next);
    return store_metadata(model, &next);
}

bool product_step_back(struct model *model, unsigned hung)
{
    const struct partition_rules rules = rules_of(model, (struct change){.candidates = model_running(model)});
    enum directory_state states[REPLICAS];
    static struct partition_next next;

    for (int id = 0; id < REPLICAS; id++) {
        states[id] = (hung >> id & 1U) != 0 ? DIRECTORY_HUNG : DIRECTORY_HEALTHY;
    }
    load_metadata(model);
    return resignation_of_impaired(&view.row, &rules, states, &next) && store_metadata(model, &next);
}

bool product_needs_copy(const struct model *model, int id)
{
    const struct partition_rules rules = rules_of(model, (struct change){.candidates = model_running(model)});

    load_metadata(model);
    return partition_needs_copy(&view.row, &rules, id);
}

enum discard_action product_discard(const struct replica *replica, enum discard_reason reason, int offset)
{
    return discard_decide(
        &(struct discard_request){.reason = reason,
                                  .offset = offset,
                                  .standing = replica->membership == OUTSIDE ? STANDING_OUTSIDE : STANDING_ELECTABLE,
                                  .end = replica->log.end,
                                  .committed_end = replica->high_watermark});
}

unsigned product_propose(struct model *model, bool idle)
{
    struct followers *followers = load_replica(model, model_leader(model))->followers;
    struct isr_member members[REPLICAS];
    unsigned isr = model_members(model, LEADING);
    size_t count;

    followers->isr_ns = began_ns(idle);
    if (!followers_propose_isr(followers, &view.leader, members, &count)) {
        return 0;
    }
    for (size_t i = 0; i < count; i++) {
        isr |= 1U << members[i].id;
    }
    return isr;
}

bool product_accepts_writes(struct model *model)
{
    return !followers_under_min(load_replica(model, model_leader(model))->followers, model->shared.min_isr);
}

void product_open(struct model *model, int id, bool power_failed)
{
    struct partition *partition = load_replica(model, id);
    const bool doubted = partition_tail_is_in_doubt(partition); /* the node's files carry that over any restart */

    partition->tail.state = TAIL_UNOPENED;
    if (power_failed || doubted) {
        partition_tail_recovered(partition);
    }
    partition_tail_opened(partition);
    store_tail(&model->replicas[id]);
}

void product_followed(struct model *model, int id)
{
    partition_tail_followed(load_replica(model, id), model->replicas[model_leader(model)].high_watermark);
    store_tail(&model->replicas[id]);
}

void product_advance(struct model *model, int id)
{
    struct replica *replica = &model->replicas[id];

    if (replica->membership != LEADING && (replica->tail == TAIL_TRUSTED || replica->tail == TAIL_CONFIRMED)) {
        return; /* only saves time */
    }
    struct partition *partition = load_replica(model, id);

    partition_tail_note_role(partition);
    partition_tail_review(partition);
    if (partition->followers != NULL) {
        partition->high_watermark = followers_committed(partition->followers, &view.leader);
        partition_tail_review(partition);
        replica->high_watermark = (uint8_t)partition->high_watermark;
        model->shared.tail_wait = (uint8_t)partition->followers->tail_wait;
    }
    store_tail(replica);
}

bool product_keeps_tail(struct model *model, int id, struct divergence divergence)
{
    static struct replica_fetchers fetchers = {.image = (void *)&view};
    static struct fetch_state follow = {.fetchers = &fetchers};
    static struct fetch_response_responses_partitions response;
    const struct replica *leader = &model->replicas[model_leader(model)];
    struct following *following = &model->replicas[id].following;

    response.high_watermark = leader->high_watermark;
    response.diverging_epoch.epoch = divergence.epoch;
    response.diverging_epoch.end_offset = divergence.end;
    response.diverging_epoch.required_offset = model_required_end(model);
    response.diverging_epoch.unconfirmed = leader->tail != TAIL_CONFIRMED;
    fetchers.options.node_id = id;
    follow.partition = load_replica(model, id);
    follow.takeover = (struct takeover){.since_ns = began_ns(model->shared.expired), .active = following->keeps_tail};
    following->keeps_tail = takeover_keeps_tail(&follow, &response, divergence.cut, divergence.same_epoch);
    following->has_match = takeover_matched_offset(&follow) >= 0;
    following->matched = following->has_match ? (uint8_t)takeover_matched_offset(&follow) : 0;
    return following->keeps_tail;
}
