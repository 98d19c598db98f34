/* Part `transactions`: transactional producers (transactor.h), a read_committed consumer (auditor.h) and an
 * administrator (transaction_admin.h). Each seed draws what its transactions are like. In some a coordinator is cut
 * off from the other servers, while the producers and a reader of stable offsets (stable_reader.h) still reach it. */
#include "common/wire/error.h"
#include "storage-node/node/node_private.h"
#include "storage-node/server/shard/coordinator_route.h"
#include "tests/sim/checkers/peek.h"
#include "tests/sim/clocks.h"
#include "tests/sim/groups/stable_reader.h"
#include "tests/sim/scene.h"
#include "tests/sim/situations.h"
#include "tests/sim/transactions/auditor.h"
#include "tests/sim/transactions/transaction_admin.h"
#include "tests/sim/transactions/transactor.h"

#define TRANSACTORS 2
#define TIMEOUT_LONG_MS 4000
#define TIMEOUT_SHORT_MS 1500
#define DEATH_LEAST_NS (4 * NS_PER_SECOND)
#define DEATH_SPREAD_NS (24 * NS_PER_SECOND)
#define WORKER_DELAY_NS (150 * NS_PER_MS)
/* When a coordinator is cut off, in the time of the storm, and for how long. */
#define CUT_OFF_LEAST_NS (1 * NS_PER_SECOND)
#define CUT_OFF_MOST_NS (4 * NS_PER_SECOND)
#define CUT_OFF_RETRY_NS (300 * NS_PER_MS)
#define CUT_OFF_NS (25 * NS_PER_SECOND)
/* In a calm cluster every transaction has ended within this time, that of a dead producer too: the timeout, and one
 * request between nodes that is lost. */
#define SETTLED_NS (12 * NS_PER_SECOND)
/* Longer than all the storm's clock jumps. At the end the nodes' clocks advance by twice as much. */
#define OFFSETS_RETENTION_MINUTES 360
#define MS_PER_MINUTE INT64_C(60000)
/* Offsets and ids that are due have expired within this time. */
#define EXPIRED_NS (12 * NS_PER_SECOND)
/* The admin asks for the offsets of one transfer at a time, which takes a round trip and a confirmation. */
#define QUESTION_NS (400 * NS_PER_MS)

SITUATIONS("input committed in a transaction", "offset unstable", "offset due to expire while pending",
           "pending offset deleted", "abort with batches in flight", "transaction of a dead producer",
           "timeout at the last producer epoch", "producer epochs exhausted", "committed transaction compacted away",
           "ongoing transaction described", "offsets and ids expired", "transaction_timed_out", "marker_stale",
           "topic deleted in a transaction", "error: INVALID_PRODUCER_ID_MAPPING", "error: OPERATION_NOT_ATTEMPTED",
           "coordinator cut off", "stable offset asked of a deposed coordinator",
           "EndTxn sent to a deposed coordinator");

struct transactions_part {
    struct transfers_style style;
    struct transfers transfers;
    struct transactor transactors[TRANSACTORS];
    struct auditor auditor;
    struct transaction_admin admin;
    struct stable_reader reader;
    uint64_t committed_before_expiry;
    int64_t era; /* the highest so far: a deposed controller may show an older one */
    bool cuts_off; /* a coordinator is cut off in the storm, and `reader` runs */
};

static bool one_in(const struct scene *scene, uint64_t count)
{
    return prng_below(sim_prng(scene->world), count) == 0;
}

static bool transactions_configure(struct scene *scene, void *state)
{
    struct transfers_style *style = &((struct transactions_part *)state)->style;

    style->batches_most = one_in(scene, 2) ? TRANSFERS_BATCHES_MAX : 1;
    style->compacted = one_in(scene, 3);
    style->recompressed = one_in(scene, 3);
    style->offsets = !one_in(scene, 3);
    style->impatient = style->recompressed || one_in(scene, 4);
    style->slow = one_in(scene, 4);
    /* A late marker does harm if the next transaction is open in its partition, and ends the other way. */
    style->alternating = scene_draws(scene->seed, "late") && !one_in(scene, 3);
    style->scrap = one_in(scene, 4);
    style->ids_expire = one_in(scene, 5);
    style->timeout_ms =
        sim_bound_ms(scene->world, style->slow || one_in(scene, 3) ? TIMEOUT_SHORT_MS : TIMEOUT_LONG_MS);
    /* The same sweep deletes a group without members and offsets, whose generations then begin anew. The checkers of
     * groups take a generation for unique. */
    style->offsets_expire = style->offsets && !scene_draws(scene->seed, "group");
    if (style->offsets_expire) {
        scene_set(&scene->node_settings, "offsets.retention.check.interval.ms=400");
    }
    if (style->ids_expire) {
        scene_set(&scene->node_settings, "transactional.id.expiration.ms=1000");
        scene_set(&scene->node_settings, "offsets.retention.minutes=%d", OFFSETS_RETENTION_MINUTES);
    }
    return true;
}

static void transactions_ended(void *context, int32_t leader)
{
    const struct scene *scene = context;

    nemesis_relied(scene->nemesis, cluster_node(scene->cluster, (unsigned)leader - CLUSTER_NODE_ID_FIRST));
}

/* The sum of the leader epochs of __transaction_state: see transfers.era. */
static int64_t transactions_era(void *context)
{
    const struct scene *scene = context;
    struct transactions_part *part = scene_state(scene, "transactions");
    const struct image *image = peek_image(scene->cluster);
    const struct topic_image *topic = image != NULL ? image_topic_by_name(image, STRING("__transaction_state")) : NULL;
    bool settled = topic != NULL && scene->nemesis != NULL && nemesis_counts(scene->nemesis)[NEMESIS_JUMP] == 0 &&
                   part->transfers.events[TRANSFERS_EXPIRED] == 0;
    struct partition_image row;
    int64_t era = 0;

    for (int32_t i = 0; topic != NULL && topic_image_partition(topic, i, &row); i++) {
        era += row.leader_epoch;
        for (int32_t id = CLUSTER_NODE_ID_FIRST; id < CLUSTER_NODE_ID_FIRST + (int32_t)scene->shape.nodes; id++) {
            const struct partition *replica = peek_replica(scene->cluster, id, topic_image_id(topic), i);

            settled = settled && (replica != NULL && replica->role.leader) == (id == row.leader);
        }
    }
    part->era = era > part->era ? era : part->era;
    return settled && era == part->era ? era : -1;
}

/* The coordinator of `key` in the metadata of a node; its error is set also if the node does not run. */
static struct coordinator_location location_at(const struct scene *scene, unsigned node, enum coordinator_key_type type,
                                               struct string key)
{
    const struct node *running = cluster_node_running(scene->cluster, node);

    return running != NULL && running->image != NULL
               ? coordinator_location_find(running->image, type, key)
               : (struct coordinator_location){.error = ERROR_COORDINATOR_NOT_AVAILABLE};
}

/* Compares the nodes' own metadata, because there may be no active controller to ask. */
static const char *transactions_deposed(void *context, int8_t key_type, struct string key)
{
    const struct scene *scene = context;
    const enum coordinator_key_type type = (enum coordinator_key_type)key_type;

    for (unsigned i = 0; i < scene->shape.nodes; i++) {
        const struct coordinator_location own = location_at(scene, i, type, key);
        const bool coordinates = own.error == ERROR_NONE && own.leader == CLUSTER_NODE_ID_FIRST + (int32_t)i;

        for (unsigned k = 0; coordinates && k < scene->shape.nodes; k++) {
            const struct coordinator_location other = location_at(scene, k, type, key);

            if (other.error == ERROR_NONE && other.leader_epoch > own.leader_epoch) {
                return scene->hosts[i];
            }
        }
    }
    return NULL;
}

/* Cuts the coordinator of the stable reader's group, or of the first producer's transactions, off from the other
 * servers for long enough that its successor takes commits. Clients still reach it. */
static void coordinator_cut_off(void *context)
{
    struct scene *scene = context;
    struct transactions_part *part = scene_state(scene, "transactions");
    const struct image *image = peek_image(scene->cluster);
    struct coordinator_location location = {.error = ERROR_COORDINATOR_NOT_AVAILABLE};
    unsigned node;

    if (part->reader.resting) {
        return;
    }
    if (image != NULL && part->reader.acknowledged > 0) {
        location = one_in(scene, 4)
                       ? coordinator_location_find(image, COORDINATOR_KEY_TRANSACTION, transfers_transactional_id(0))
                       : coordinator_location_find(image, COORDINATOR_KEY_GROUP, STRING(STABLE_READER_GROUP));
    }
    node = (unsigned)(location.leader - CLUSTER_NODE_ID_FIRST);
    if (location.error == ERROR_NONE &&
        nemesis_hold(scene->nemesis, cluster_node(scene->cluster, node), NEMESIS_CUT_OFF, CUT_OFF_NS)) {
        part->reader.avoided = scene->hosts[node];
        sim_reached(scene->world, "coordinator cut off");
    } else {
        sim_at(scene->world, CUT_OFF_RETRY_NS, coordinator_cut_off, scene);
    }
}

/* In every third seed the producers share a transactional id and fence each other. */
static void transactions_open(struct scene *scene, void *state)
{
    struct transactions_part *part = state;
    const struct auditor_options options = {
        .transfers = &part->transfers, .ledger = &scene->ledger, .hosts = scene->hosts, .port = CLUSTER_NODE_PORT};

    transfers_init(&part->transfers, &scene->ledger, &part->style);
    part->transfers.ended = transactions_ended;
    part->transfers.ended_context = scene;
    part->transfers.era = transactions_era;
    part->transfers.deposed = transactions_deposed;
    part->transfers.shared_id = scene->seed % 3 == 0;
    for (unsigned i = 0; i < TRANSACTORS; i++) {
        const struct transactor_options mine = {.transfers = &part->transfers,
                                                .ledger = &scene->ledger,
                                                .hosts = scene->hosts,
                                                .port = CLUSTER_NODE_PORT,
                                                .replicas = scene->replicas,
                                                .id = part->transfers.shared_id ? 0 : i};

        transactor_init(&part->transactors[i], &mine);
        if (one_in(scene, 5)) {
            part->transactors[i].dies_ns = DEATH_LEAST_NS + prng_below(sim_prng(scene->world), DEATH_SPREAD_NS);
        }
        scene_add_client(scene, "transactor", i + 1, &part->transactors[i].program);
    }
    auditor_init(&part->auditor, &options);
    scene_add_client(scene, "auditor", 1, &part->auditor.program);
    transaction_admin_init(&part->admin, &part->transfers, &scene->ledger, scene->hosts, CLUSTER_NODE_PORT);
    scene_add_client(scene, "transaction-admin", 1, &part->admin.program);
    part->cuts_off = part->style.offsets && scene->replicas > scene->replicas_min && one_in(scene, 2);
    if (part->cuts_off) {
        stable_reader_add(&part->reader, scene, &part->transfers);
    }
}

static void workers_delay(const struct scene *scene, uint64_t most_ns)
{
    for (unsigned i = 0; i < cluster_node_count(scene->cluster); i++) {
        sim_lane_delay(cluster_node(scene->cluster, i), ENV_LANE_COMPUTE, most_ns);
    }
}

/* A marker can overtake a batch that waits for a slow worker. */
static void transactions_storm(struct scene *scene, void *state, struct nemesis_options *faults)
{
    const struct transactions_part *part = state;

    (void)faults;
    workers_delay(scene, part->style.recompressed ? WORKER_DELAY_NS : 0);
    if (part->cuts_off) {
        sim_at(scene->world, sim_between(scene->world, CUT_OFF_LEAST_NS, CUT_OFF_MOST_NS), coordinator_cut_off, scene);
    }
}

static void transactions_rest(struct scene *scene, void *state)
{
    ((struct transactions_part *)state)->reader.resting = true;
    workers_delay(scene, 0);
}

static bool transactions_recover(struct scene *scene, void *state)
{
    struct transactions_part *part = state;
    bool well = true;

    part->transfers.resting = true;
    for (unsigned i = 0; well && i < TRANSACTORS; i++) {
        well = scene_wait(scene, transactor_is_at_rest, &part->transactors[i], "every transaction comes to its end");
    }
    return well;
}

static bool admin_reaches(struct scene *scene, struct transactions_part *part, enum admin_goal goal, uint64_t limit_ns,
                          const char *what)
{
    transaction_admin_pursue(&part->admin, goal);
    return scene_wait_within(scene, limit_ns, transaction_admin_is_done, &part->admin, what);
}

static bool transactions_quiet(struct scene *scene, void *state)
{
    return admin_reaches(scene, state, ADMIN_SETTLED, SETTLED_NS, "no transaction is open without a producer");
}

static bool transactions_go_on(void *context)
{
    const struct transactions_part *part = context;

    return part->transfers.events[TRANSFERS_COMMITTED] > part->committed_before_expiry ||
           (part->transactors[0].dead && part->transactors[1].dead);
}

/* Half a day passes. Then the servers have forgotten the producers, which can still commit. This comes after all
 * audits, because the groups of other parts lose their offsets too. */
static bool transactions_expire(struct scene *scene, struct transactions_part *part)
{
    const uint64_t limit_ns = EXPIRED_NS + (part->transfers.count * QUESTION_NS);

    clocks_advance_by(scene->cluster, 2 * MS_PER_MINUTE * OFFSETS_RETENTION_MINUTES);
    scene->ledger.producers_expire = true;
    if (!admin_reaches(scene, part, ADMIN_EXPIRED, limit_ns, "offsets, transactional ids and producer ids expire")) {
        return false;
    }
    transfers_count(&part->transfers, TRANSFERS_EXPIRED);
    part->committed_before_expiry = part->transfers.events[TRANSFERS_COMMITTED];
    /* Two producers with one transactional id can fence each other for ever. */
    part->transactors[1].retired = part->transfers.shared_id && part->transactors[0].dies_ns == 0;
    part->transfers.resting = false;
    if (!scene_wait(scene, transactions_go_on, part, "a producer whose ids have expired commits")) {
        return false;
    }
    /* The ids now expire within a second, and a producer that pauses for longer loses its sequence numbers. */
    part->transfers.resting = true;
    return true;
}

static bool transactions_audit(struct scene *scene, void *state)
{
    struct transactions_part *part = state;

    auditor_verify(&part->auditor);
    if (!scene_wait(scene, auditor_has_verified, &part->auditor, "all transactions are decided everywhere")) {
        return false;
    }
    transfers_audit(&part->transfers);
    return admin_reaches(scene, part, ADMIN_OFFSETS, SCENE_PATIENCE_NS, "all offsets of transactions are stable") &&
           (!part->style.ids_expire || transactions_expire(scene, part));
}

struct transfers *transfers_resume(const struct scene *scene)
{
    struct transactions_part *part = scene_state(scene, "transactions");

    if (part == NULL || part->style.ids_expire) {
        return NULL;
    }
    part->transfers.resting = false;
    return &part->transfers;
}

static void transactions_tally(const struct scene *scene, const void *state, struct tally *tally)
{
    const struct transactions_part *part = state;

    (void)scene;
    for (int i = 0; i < TRANSFERS_EVENTS; i++) {
        tally_add(tally, transfers_event_name((enum transfers_event)i), part->transfers.events[i]);
    }
    tally_add(tally, "committed records shown", part->auditor.records);
    tally_add(tally, "aborted records left out", part->auditor.left_out);
}

static void transactions_close(void *state)
{
    struct transactions_part *part = state;

    transfers_deinit(&part->transfers);
}

const struct scene_part part_transactions = {.name = "transactions",
                                             .percent = 70,
                                             .size = sizeof(struct transactions_part),
                                             .configure = transactions_configure,
                                             .open = transactions_open,
                                             .storm = transactions_storm,
                                             .rest = transactions_rest,
                                             .recover = transactions_recover,
                                             .quiet = transactions_quiet,
                                             .audit = transactions_audit,
                                             .tally = transactions_tally,
                                             .close = transactions_close};
