/* See deeds.h. A deed that lasts is done twice, and the second time ends it. */
#include "tests/sim/mirror/deeds.h"

#include "tests/sim/checkers/peek.h"
#include "tests/sim/mirror/history.h"
#include "tests/sim/mirror/last_work.h"
#include "tests/sim/mirror/trial.h"
#include "tests/sim/situations.h"

#define GAP_MOST_MS 900
#define PARTITIONS_MOST 4
#define RATE_LEAST 500
#define RATE_MOST 4000
#define FULL_NS (3 * NS_PER_SECOND)
/* For an ISR to shrink or a node to be fenced. */
#define DETECTION_LEAST_MS 3500
#define DETECTION_MOST_MS 5000
#define REFILL_WRITES_MOST 40
#define REFILL_FAILURES_MOST 3
#define COPY_WAITS_MOST 40
#define DEEDS_MAX 32

WORKLOAD_SITUATIONS("mirror", "mirror: sites divided", "mirror: link loses its right to read",
                    "met: mirroring, full disk", "mirror: source refills a lost tail",
                    "mirror: source returns to a lower epoch");

/* One of the two is set. */
struct deed {
    bool (*run)(struct trial *trial);
    bool (*toggle)(struct trial *trial, bool begins);
};

static struct acl acl_of(enum acl_resource_type type, struct string name, struct string principal,
                         enum acl_operation operation)
{
    return (struct acl){.name = name,
                        .principal = principal,
                        .host = ACL_WILDCARD,
                        .resource_type = (int8_t)type,
                        .pattern_type = ACL_LITERAL,
                        .operation = (int8_t)operation,
                        .permission = ACL_ALLOW};
}

struct acl deeds_acl(unsigned index)
{
    struct acl acls[TRIAL_ACLS] = {acl_of(ACL_TOPIC, STRING(STORM_TOPIC), STRING("User:alice"), ACL_WRITE),
                                   acl_of(ACL_TOPIC, STRING(STORM_TOPIC), STRING("User:bob"), ACL_READ),
                                   acl_of(ACL_GROUP, STRING("readers"), STRING("User:alice"), ACL_READ),
                                   acl_of(ACL_CLUSTER, ACL_CLUSTER_NAME, STRING("User:alice"), ACL_ALTER)};

    acls[1].permission = ACL_DENY;
    return acls[index];
}

static struct acl link_acl(enum acl_resource_type type, enum acl_operation operation)
{
    return acl_of(type, type == ACL_CLUSTER ? ACL_CLUSTER_NAME : ACL_WILDCARD, STRING("User:" LINK_USER), operation);
}

static const char *some_topic(const struct pair *pair)
{
    return pair->topics[pair_draw(pair, 0, (int32_t)pair->topic_count - 1)];
}

/* --- those that last --- */

static bool deed_divide(struct trial *trial, bool begins)
{
    struct pair *pair = &trial->pair;

    pair_divide(pair, begins);
    sim_reached(pair->world, "mirror: sites divided");
    return !begins || !pair->plan.short_tombstones || pair_idle(pair, 0, 2 * TOMBSTONE_RETENTION_MS);
}

static bool deed_pause(struct trial *trial, bool begins)
{
    return begins ? links_pause(&trial->links, some_topic(&trial->pair), true) : links_mend(&trial->links, false);
}

static bool deed_rate(struct trial *trial, bool begins)
{
    return links_limit(&trial->links, begins ? pair_draw(&trial->pair, RATE_LEAST, RATE_MOST) : 0);
}

static bool deed_quota(struct trial *trial, bool begins)
{
    return order_fetch_quota(&trial->orders, trial->pair.source,
                             begins ? pair_draw(&trial->pair, RATE_LEAST, RATE_MOST) : 0);
}

static bool deed_revoke(struct trial *trial, bool begins)
{
    const struct acl acl = link_acl(ACL_TOPIC, ACL_READ);

    if (begins) {
        sim_reached(trial->pair.world, "mirror: link loses its right to read");
    }
    return order_acl(&trial->orders, trial->pair.source, &acl, !begins);
}

/* --- those of a moment --- */

bool deeds_change_acls(struct trial *trial)
{
    bool well = true;

    for (unsigned i = 0; well && i < TRIAL_ACLS; i++) {
        const struct acl acl = deeds_acl(i);

        /* The cluster's stays at the first site alone. */
        well = acl.resource_type == ACL_CLUSTER ||
               order_acl(&trial->orders, trial->pair.source, &acl, pair_chance(&trial->pair, 2));
    }
    return well;
}

static bool deed_trim(struct trial *trial)
{
    const struct pair *pair = &trial->pair;
    const struct topic_image *topic = pair_topic(pair, pair->source, TRIM_TOPIC);
    const int64_t end = topic != NULL ? history_bounds(pair->history, topic_image_id(topic), 0).end : 0;
    const int64_t offset = pair_chance(pair, 2) ? end : pair_draw(pair, 0, (int32_t)end);
    struct ledger_topic *known = ledger_find_name(&trial->pair.ledger, TRIM_TOPIC);

    if (known != NULL && offset > known->partitions[0].delete_asked) {
        known->partitions[0].delete_asked = offset;
    }
    order_trim(&trial->orders, pair->source, TRIM_TOPIC, 0, offset);
    return true;
}

static bool deed_configure_queue(struct trial *trial)
{
    return jobs_configure(&trial->jobs);
}

static bool deed_configure(struct trial *trial)
{
    return order_setting(&trial->orders, trial->pair.source, CONFIG_TOPIC, NOTES_TOPIC, "retention.ms",
                                   pair_chance(&trial->pair, 2) ? "-1" : "999999999");
}

static bool deed_grow(struct trial *trial)
{
    struct pair *pair = &trial->pair;

    return order_partitions(&trial->orders, pair->source, pair_chance(pair, 2) ? STORM_TOPIC : NOTES_TOPIC,
                                      pair_draw(pair, 2, PARTITIONS_MOST));
}

static bool deed_add_topic(struct trial *trial)
{
    return pair_create_topic(&trial->pair, LATE_TOPIC, 1, (const char *const[]){NULL});
}

static bool deed_move(struct trial *trial)
{
    const struct pair *pair = &trial->pair;
    const unsigned site = pair_chance(pair, 3) ? pair->source : pair_mirror(pair);
    const struct scene *scene = &pair->sites[site];
    const int32_t nodes = (int32_t)scene->shape.nodes;
    const int32_t first = pair_draw(pair, 0, nodes - 1);
    /* A single replica could be the damaged one. */
    const int32_t count = pair_draw(pair, pair->plan.damage ? 2 : scene->replicas_min, nodes);
    int32_t replicas[CLUSTER_NODES_MAX];

    for (int32_t i = 0; i < count; i++) {
        replicas[i] = CLUSTER_NODE_ID_FIRST + (first + i) % nodes;
    }
    order_move(&trial->orders, site, pair_chance(pair, 2) ? STORM_TOPIC : some_topic(pair), 0, replicas, count);
    return true;
}

static bool deed_fill(struct trial *trial)
{
    struct pair *pair = &trial->pair;
    const struct scene *site = &pair->sites[pair_mirror(pair)];
    const struct partition *leader = pair_leader(pair, pair_mirror(pair), STORM_TOPIC, 0);
    const unsigned node = leader != NULL ? (unsigned)(leader->role.leader_id - CLUSTER_NODE_ID_FIRST) : 0;

    if (leader != NULL && nemesis_hold(site->nemesis, cluster_node(site->cluster, node), NEMESIS_FULL_DISK, FULL_NS)) {
        sim_disk_faults_set(cluster_node(site->cluster, node), &(struct sim_disk_faults){.capacity = 1});
        sim_reached(pair->world, "met: mirroring, full disk");
    }
    return true;
}

static bool deed_recreate(struct trial *trial)
{
    struct pair *pair = &trial->pair;
    const struct topic_image *topic = pair_topic(pair, pair->source, AGAIN_TOPIC);

    if (topic == NULL) {
        return true;
    }
    pair->deleted_id = topic_image_id(topic);
    return order_deletion(&trial->orders, pair->source, pair->deleted_id) && pair_idle(pair, 0, GAP_MOST_MS) &&
           order_topic(&trial->orders, pair->source, AGAIN_TOPIC, 1, (const char *const[]){NULL});
}

static int64_t write_at(struct trial *trial, const char *topic, int32_t partition, int64_t timestamp)
{
    return order_write(&trial->orders, trial->pair.source,
                       (struct order_record){.topic = topic, .partition = partition, .timestamp = timestamp});
}

/* A topic and a partition that are added after --from get records from before its time. */
static bool deed_backfill(struct trial *trial)
{
    struct pair *pair = &trial->pair;
    const bool well = pair_create_topic(pair, BACKFILL_TOPIC, 1, (const char *const[]){NULL});

    (void)write_at(trial, BACKFILL_TOPIC, 0, DATED_FROM_MS - 1);
    if (well && order_partitions(&trial->orders, pair->source, DATED_TOPIC, 2)) {
        (void)write_at(trial, DATED_TOPIC, 1, DATED_FROM_MS - 1);
    }
    return well;
}

static bool deed_twin(struct trial *trial)
{
    return order_topic(&trial->orders, pair_mirror(&trial->pair), TWIN_TOPIC, 1, (const char *const[]){NULL}) &&
           pair_idle(&trial->pair, 0, GAP_MOST_MS) &&
           order_topic(&trial->orders, trial->pair.source, TWIN_TOPIC, 1, (const char *const[]){NULL});
}

static bool deed_commit(struct trial *trial, bool begins)
{
    for (enum model_group group = 0; begins && group < MODEL_GROUPS; group++) {
        if (group == GROUP_DELETED || !pair_chance(&trial->pair, 3)) {
            last_work_commit(&trial->model, group, -1);
        }
    }
    if (!begins && pair_chance(&trial->pair, 2)) {
        last_work_delete_group(&trial->model);
    }
    return true;
}

/* Writes equal batches until the source is longer than the copy. */
static void refill_tail(struct trial *trial, struct uuid topic_id)
{
    const struct history_bounds before = history_bounds(trial->pair.history, topic_id, 0);
    int64_t offset = -1;

    for (int i = 0, failures = 0; offset < before.end && i < REFILL_WRITES_MOST && failures < REFILL_FAILURES_MOST;
         i++) {
        offset = write_at(trial, UNCLEAN_TOPIC, 0, SIM_WALL_START_MS);
        failures += offset < 0;
    }
    if (before.truncated && offset >= before.end) {
        sim_reached(trial->pair.world, "mirror: source refills a lost tail");
    }
}

/* The source's leader goes on without its followers, and is then replaced by one of them. Mostly the link is down until
 * the lost offsets are filled again, the last of them with a batch that differs only in its leader epoch. */
static bool deed_truncate(struct trial *trial)
{
    struct pair *pair = &trial->pair;
    const struct scene *site = &pair->sites[pair->source];
    const struct partition *leader = pair_leader(pair, pair->source, UNCLEAN_TOPIC, 0);
    struct sim_process *process;

    if (leader == NULL) {
        return true;
    }
    const struct uuid topic_id = leader->topic->id;
    const bool refills = !pair_chance(pair, 4);

    process = cluster_node(site->cluster, (unsigned)(leader->role.leader_id - CLUSTER_NODE_ID_FIRST));
    for (unsigned i = 0; i < site->shape.nodes; i++) {
        if (cluster_node(site->cluster, i) != process) {
            sim_partition(cluster_node(site->cluster, i), process, true);
        }
    }
    (void)pair_idle(pair, DETECTION_LEAST_MS, DETECTION_MOST_MS);
    if (refills) {
        pair->writing = false; /* silences the visitor */
        (void)write_at(trial, UNCLEAN_TOPIC, 0, SIM_WALL_START_MS + 1);
        (void)write_at(trial, UNCLEAN_TOPIC, 0, SIM_WALL_START_MS);
        (void)pair_idle(pair, GAP_MOST_MS / 2, GAP_MOST_MS);
        pair_divide(pair, true);
    }
    sim_isolate(process, true);
    (void)pair_idle(pair, DETECTION_LEAST_MS, DETECTION_MOST_MS);
    if (refills) {
        refill_tail(trial, topic_id);
        pair_divide(pair, false);
        pair->writing = true;
    }
    sim_isolate(process, false);
    return true;
}

/* Lets only `node`, or only the source's other nodes, reach anything, and waits for the elections. */
static void choose_side(struct pair *pair, struct sim_process *node, bool others)
{
    const struct scene *site = &pair->sites[pair->source];

    sim_heal(pair->world);
    for (unsigned i = 0; i < site->shape.nodes; i++) {
        if ((cluster_node(site->cluster, i) == node) == others) {
            sim_isolate(cluster_node(site->cluster, i), true);
        }
    }
    if (!others) {
        pair_divide(pair, true);
    }
    (void)pair_idle(pair, DETECTION_LEAST_MS, DETECTION_MOST_MS);
}

/* Writes a batch with `timestamp`, and then equal ones. Returns whether `count` of them were acknowledged. */
static bool write_branch(struct trial *trial, int64_t timestamp, int count)
{
    int written = 0;

    for (int i = 0; written < count && i < count + REFILL_FAILURES_MOST; i++) {
        written += write_at(trial, UNCLEAN_TOPIC, 0, written == 0 ? timestamp : SIM_WALL_START_MS) >= 0;
    }
    return written == count;
}

static bool copy_has_source_end(const struct pair *pair)
{
    const struct partition *source = pair_leader(pair, pair->source, UNCLEAN_TOPIC, 0);
    const struct partition *copy = pair_leader(pair, pair_mirror(pair), UNCLEAN_TOPIC, 0);

    return source != NULL && copy != NULL && copy->high_watermark >= source->high_watermark;
}

bool deeds_return_to_former_leader(struct trial *trial)
{
    struct pair *pair = &trial->pair;
    const struct partition *leader = pair_leader(pair, pair->source, UNCLEAN_TOPIC, 0);

    if (leader == NULL) {
        return true;
    }
    struct sim_process *first =
        cluster_node(pair->sites[pair->source].cluster, (unsigned)(leader->role.leader_id - CLUSTER_NODE_ID_FIRST));

    choose_side(pair, first, false);
    const bool written = write_branch(trial, SIM_WALL_START_MS + 1, 4);

    choose_side(pair, first, true);
    if (write_branch(trial, SIM_WALL_START_MS + 2, 2) && written) {
        sim_reached(pair->world, "mirror: source returns to a lower epoch");
    }
    /* The link may still wait for a response of the first leader. */
    for (int i = 0; i < COPY_WAITS_MOST && !copy_has_source_end(pair); i++) {
        (void)pair_idle(pair, GAP_MOST_MS, GAP_MOST_MS);
    }
    choose_side(pair, first, false);
    sim_heal(pair->world);
    return pair_await(pair, pair_is_ready, pair, "both clusters are ready after the unclean elections");
}

/* --- the whole --- */

enum deed_kind {
    DEED_DIVIDE,
    DEED_PAUSE,
    DEED_RATE,
    DEED_QUOTA,
    DEED_REVOKE,
    DEED_ACLS,
    DEED_TRIM,
    DEED_CONFIGURE,
    DEED_CONFIGURE_QUEUE,
    DEED_GROW,
    DEED_ADD_TOPIC,
    DEED_MOVE,
    DEED_FILL,
    DEED_RECREATE,
    DEED_TRUNCATE,
    DEED_BACKFILL,
    DEED_TWIN,
    DEED_COMMIT,
    DEED_KINDS
};

static const struct deed deeds[DEED_KINDS] = {
    [DEED_DIVIDE] = {.toggle = deed_divide},
    [DEED_PAUSE] = {.toggle = deed_pause},
    [DEED_RATE] = {.toggle = deed_rate},
    [DEED_QUOTA] = {.toggle = deed_quota},
    [DEED_REVOKE] = {.toggle = deed_revoke},
    [DEED_ACLS] = {.run = deeds_change_acls},
    [DEED_TRIM] = {.run = deed_trim},
    [DEED_CONFIGURE] = {.run = deed_configure},
    [DEED_CONFIGURE_QUEUE] = {.run = deed_configure_queue},
    [DEED_GROW] = {.run = deed_grow},
    [DEED_ADD_TOPIC] = {.run = deed_add_topic},
    [DEED_MOVE] = {.run = deed_move},
    [DEED_FILL] = {.run = deed_fill},
    [DEED_RECREATE] = {.run = deed_recreate},
    [DEED_TRUNCATE] = {.run = deed_truncate},
    [DEED_BACKFILL] = {.run = deed_backfill},
    [DEED_TWIN] = {.run = deed_twin},
    [DEED_COMMIT] = {.toggle = deed_commit},
};

/* Lists the kinds of this leg's deeds, each as often as it is done. Returns their number. */
static int32_t deeds_list(const struct pair *pair, unsigned *kinds)
{
    const struct plan *plan = &pair->plan;
    const bool first = pair->leg == 0;
    const int times[DEED_KINDS] = {[DEED_DIVIDE] = plan->short_tombstones || pair_chance(pair, 2) ? 2 : 0,
                                   [DEED_PAUSE] = 2 * plan->pauses,
                                   [DEED_RATE] = 2 * plan->quotas,
                                   [DEED_QUOTA] = 2 * (plan->quotas && pair_chance(pair, 2)),
                                   [DEED_REVOKE] = 2 * (plan->acls && pair_chance(pair, 2)),
                                   [DEED_ACLS] = plan->acls,
                                   [DEED_TRIM] = 2 * plan->retention,
                                   [DEED_CONFIGURE] = 1,
                                   [DEED_CONFIGURE_QUEUE] = 2 * plan->queue,
                                   [DEED_GROW] = plan->growth,
                                   [DEED_ADD_TOPIC] = plan->growth && first,
                                   [DEED_MOVE] = 3 * plan->moves,
                                   [DEED_FILL] = plan->full_disk,
                                   [DEED_RECREATE] = plan->recreation && first,
                                   [DEED_TRUNCATE] = plan->unclean && !plan->former_leader && first,
                                   [DEED_BACKFILL] = plan->dated && first,
                                   [DEED_TWIN] = pair_is_last_leg(pair) && pair_chance(pair, 4),
                                   [DEED_COMMIT] = 2};
    int32_t count = 0;

    for (unsigned kind = 0; kind < DEED_KINDS; kind++) {
        for (int i = 0; i < times[kind]; i++) {
            kinds[count++] = kind;
        }
    }
    return count;
}

bool deeds_do(struct trial *trial)
{
    struct pair *pair = &trial->pair;
    unsigned kinds[DEEDS_MAX];
    bool in_force[DEED_KINDS] = {false};
    bool well = true;

    for (int32_t count = deeds_list(pair, kinds); well && count > 0; count--) {
        unsigned *drawn = &kinds[pair_draw(pair, 0, count - 1)];
        const struct deed *deed = &deeds[*drawn];

        in_force[*drawn] = !in_force[*drawn];
        well = pair_idle(pair, 0, GAP_MOST_MS) &&
               (deed->run != NULL ? deed->run(trial) : deed->toggle(trial, in_force[*drawn])) &&
               links_status(&trial->links, pair_mirror(pair), true) != NULL;
        *drawn = kinds[count - 1];
    }
    return well;
}

bool deeds_lift(struct trial *trial)
{
    const struct plan *plan = &trial->pair.plan;

    return (!plan->acls || deed_revoke(trial, false)) &&
           (!plan->quotas || (deed_quota(trial, false) && deed_rate(trial, false)));
}

/* A write that has failed may be stored too, and would leave the offset of the time unknown. */
static bool install_dated_topic(struct trial *trial)
{
    struct pair *pair = &trial->pair;
    const bool well = pair_create_topic(pair, DATED_TOPIC, 1, (const char *const[]){NULL});

    pair->plan.dated = write_at(trial, DATED_TOPIC, 0, DATED_FROM_MS - 1) >= 0;
    pair->dated_offset = write_at(trial, DATED_TOPIC, 0, DATED_FROM_MS);
    pair->plan.dated &= pair->dated_offset >= 0;
    return well;
}

bool deeds_install(struct trial *trial)
{
    struct pair *pair = &trial->pair;
    const struct plan *plan = &pair->plan;
    const char *const plain[] = {NULL};
    const char *const unclean[] = {"unclean.leader.election.enable=true", "min.insync.replicas=1", NULL};
    const struct acl rights[] = {link_acl(ACL_TOPIC, ACL_READ), link_acl(ACL_TOPIC, ACL_DESCRIBE_CONFIGS),
                                 link_acl(ACL_GROUP, ACL_DESCRIBE), link_acl(ACL_GROUP, ACL_DESCRIBE_CONFIGS),
                                 link_acl(ACL_CLUSTER, ACL_DESCRIBE)};
    bool well = pair_create_topic(pair, NOTES_TOPIC, 1, plain) && (!plan->dated || install_dated_topic(trial)) &&
                (!plan->unclean || pair_create_topic(pair, UNCLEAN_TOPIC, 1, unclean)) &&
                (!plan->recreation || pair_create_topic(pair, AGAIN_TOPIC, 1, plain));

    for (unsigned i = 0; well && plan->acls && i < ARRAY_COUNT(rights); i++) {
        well = order_acl(&trial->orders, 0, &rights[i], true) && order_acl(&trial->orders, 1, &rights[i], true);
    }
    for (unsigned i = 0; well && plan->acls && i < TRIAL_ACLS; i++) {
        const struct acl acl = deeds_acl(i);

        well = order_acl(&trial->orders, 0, &acl, true);
    }
    return well;
}
