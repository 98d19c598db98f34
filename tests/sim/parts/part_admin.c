/* Part `admin`: an operator reassigns partitions, cancels, elects, throttles, drains and unregisters a node, moves
 * replicas between log directories and changes settings (admin_plans.h), mostly with more nodes than replicas. The
 * ledger's promises hold through all of that, and:
 *
 *     A1 an acknowledged assignment or setting is in the final metadata, unless another order may have followed it
 *     A2 in the calm spell every reassignment completes, and a removed replica's files are deleted
 *     A3 on idle partitions an order takes effect within ADMIN_BOUND_NS, also after a throttle is removed
 *     A4 the history has every change of such a setting of a topic, with its former value, and no event twice */
#include "tests/sim/parts/part_admin.h"

#include "tests/sim/clients/admin_plans.h"

#include "common/base/ids.h"
#include "common/wire/error.h"
#include "tests/sim/checkers/copies.h"
#include "tests/sim/checkers/events.h"
#include "tests/sim/checkers/peek.h"
#include "tests/sim/situations.h"
#include "tests/sim/transactions/transfers.h"
#include "tests/sim/world/disk.h"
#include "tests/sim/world/names.h"
#include "tests/sim/world/process.h"

#include <stdio.h>

#define ADMIN_BOUND_NS (8 * NS_PER_SECOND)
/* Until a node stops reporting unreadable records: its longest back-off, and a second for each download. */
#define STORE_RECHECK_NS (15 * NS_PER_SECOND)
#define CALM_PACE_NS (50 * NS_PER_MS)
#define THROTTLED_NS (1500 * NS_PER_MS)
#define METADATA_LATENCY_MOST_NS (30 * NS_PER_MS)
#define PROMISES_MAX 256

SITUATIONS("reassignment accepted", "reassignment cancelled", "reassignment replaced while in progress",
           "preferred leader elected", "node unregistered", "node drained", "min.insync.replicas changed",
           "durability changed", "replica_moved", "idle partitions reassigned", "idle replicas moved to a directory",
           "query compared with the metadata", "change of a node in the history");

/* The last order for one partition (`move`) or one key (`setting`). */
struct promise {
    struct admin_move move;
    struct admin_setting setting;
    bool in_doubt; /* for good: that order may be carried out at any time */
};

struct admin_part {
    struct scene *scene;
    struct admin admin;
    struct sim_process *process;
    enum { PHASE_STORM, PHASE_CLEANUP, PHASE_ORDERS } phase;
    struct admin_order wanted; /* PHASE_ORDERS: sent until it succeeds */
    bool wanting;
    bool replaces; /* the pending order is for a partition that is being reassigned */
    struct promise promises[PROMISES_MAX];
    size_t promise_count;
};

/* --- A1 --- */

static void promise_note(struct admin_part *part, const struct promise *made, int16_t error)
{
    struct promise *promise = part->promises;

    while (promise < part->promises + part->promise_count &&
           (strcmp(promise->move.topic, made->move.topic) != 0 || promise->move.partition != made->move.partition ||
            strcmp(promise->setting.resource, made->setting.resource) != 0 ||
            strcmp(promise->setting.key, made->setting.key) != 0)) {
        promise++;
    }
    if (promise == part->promises + PROMISES_MAX || (error != ERROR_NONE && error != ADMIN_IN_DOUBT)) {
        return;
    }
    part->promise_count += promise == part->promises + part->promise_count ? 1 : 0;
    *promise = (struct promise){.move = made->move,
                                .setting = made->setting,
                                .in_doubt = promise->in_doubt || error == ADMIN_IN_DOUBT};
}

static void promise_audit(const struct promise *promise, const struct image *image, struct sim_world *world)
{
    const struct admin_setting *setting = &promise->setting;
    const struct admin_move *move = &promise->move;
    const struct topic_image *topic = image_topic_by_name(image, string_of(move->topic));
    struct partition_image row;

    if (setting->key[0] != '\0') {
        const struct string value =
            image_config(image, setting->type, string_of(setting->resource), string_of(setting->key));

        if (setting->value != NULL ? !string_is(value, setting->value) : value.data != NULL) {
            sim_fail(world, "%s of `%s` was set to %s, and is not", setting->key, setting->resource,
                     setting->value != NULL ? setting->value : "its default");
        }
        return;
    }
    /* The controllers reassign internal topics themselves, and two topics are deleted and created again. */
    if (move->replica_count > 0 && move->topic[0] != '_' && strcmp(move->topic, "churn") != 0 &&
        strcmp(move->topic, TRANSFERS_SCRAP_TOPIC) != 0 && topic != NULL &&
        topic_image_partition(topic, move->partition, &row) &&
        !ids_equal(row.replicas, row.replica_count, move->replicas, move->replica_count)) {
        sim_fail(world, "%s-%d does not have the replicas that were acknowledged", move->topic, move->partition);
    }
}

/* --- the planner --- */

static bool find_row(const struct image *image, const struct admin_move *move, struct partition_image *row)
{
    const struct topic_image *topic = image != NULL ? image_topic_by_name(image, string_of(move->topic)) : NULL;

    return topic != NULL && topic_image_partition(topic, move->partition, row);
}

static bool admin_plan(void *context, struct admin_order *order)
{
    struct admin_part *part = context;
    const struct image *image = peek_image(part->scene->cluster);
    struct partition_image row;

    if (part->phase == PHASE_ORDERS) {
        *order = part->wanted;
        return part->wanting;
    }
    if (image == NULL ||
        !(part->phase == PHASE_STORM ? plan_any(part->scene, image, order) : plan_cleanup(image, order))) {
        return false;
    }
    if (order->kind == ADMIN_UNREGISTER) {
        struct admin_order lifted = {.node = -1}; /* the cordon ends with the registration */

        plan_node_setting(order->node, PLANS_CORDON, NULL, &lifted);
        promise_note(part, &(struct promise){.setting = lifted.setting}, ADMIN_IN_DOUBT);
    }
    part->replaces = find_row(image, &order->moves[0], &row) && row.adding_count > 0;
    return true;
}

/* The situation that a successful order stands for, or NULL. */
static const char *order_situation(const struct admin_part *part, const struct admin_order *order)
{
    switch (order->kind) {
    case ADMIN_REASSIGN:
        if (order->moves[0].replica_count == 0) {
            return "reassignment cancelled";
        }
        return part->replaces ? "reassignment replaced while in progress" : "reassignment accepted";
    case ADMIN_ELECT:
        return order->move_count > 0 ? "preferred leader elected" : NULL;
    case ADMIN_SET:
        if (strstr(order->setting.key, "durability") != NULL) {
            return "durability changed";
        }
        return strcmp(order->setting.key, "min.insync.replicas") == 0 ? "min.insync.replicas changed" : NULL;
    case ADMIN_UNREGISTER:
        return "node unregistered";
    case ADMIN_MOVE_LOGS:
    case ADMIN_QUERY:
        break;
    }
    return NULL;
}

static void admin_note(void *context, const struct admin_order *order)
{
    struct admin_part *part = context;

    if (order->kind == ADMIN_SET) {
        promise_note(part, &(struct promise){.setting = order->setting}, order->error);
    }
    for (int32_t i = 0; order->kind == ADMIN_REASSIGN && i < order->move_count; i++) {
        promise_note(part, &(struct promise){.move = order->moves[i], .setting.key = ""}, order->moves[i].error);
    }
    if (order->error == ERROR_NONE && order_situation(part, order) != NULL) {
        sim_reached(part->scene->world, order_situation(part, order));
    }
    part->wanting = part->wanting && order->error != ERROR_NONE;
}

/* --- conditions, as sim_run_until takes them --- */

static bool all_partitions(const struct admin_part *part, bool (*holds)(const struct partition_image *row))
{
    const struct image *image = peek_image(part->scene->cluster);
    struct partition_image row;

    for (size_t i = 0; image != NULL && i < image_topic_count(image); i++) {
        for (int32_t j = 0; topic_image_partition(image_topic_at(image, i), j, &row); j++) {
            if (!holds(&row)) {
                return false;
            }
        }
    }
    return image != NULL;
}

static bool row_is_settled(const struct partition_image *row)
{
    return row->adding_count == 0 && row->removing_count == 0 && row->isr_count == row->replica_count;
}

static bool row_is_preferred(const struct partition_image *row)
{
    return row->leader == row->replicas[0];
}

static bool is_settled(void *part)
{
    return all_partitions(part, row_is_settled);
}

static bool leaders_are_preferred(void *part)
{
    return all_partitions(part, row_is_preferred);
}

static bool is_cleaned_up(void *context)
{
    const struct admin_part *part = context;
    const struct image *image = peek_image(part->scene->cluster);
    struct admin_order order;

    return !part->admin.pending && image != NULL && !plan_cleanup(image, &order);
}

static bool is_carried_out(void *context)
{
    const struct admin_part *part = context;

    return !part->wanting;
}

static bool has_log(const struct scene *scene, int32_t node, const char *directory, const struct admin_move *move)
{
    const struct sim_process *process = cluster_node(scene->cluster, (unsigned)node - CLUSTER_NODE_ID_FIRST);
    const struct sim_inode *data = names_find(&disk_root(process->disk)->cached_names, directory + 1);
    char name[2 * ADMIN_NAME_SIZE];

    snprintf(name, sizeof(name), "%s-%d", move->topic, move->partition);
    return data != NULL && names_find(&data->cached_names, name) != NULL;
}

/* The partitions of the last order lie on their replicas' nodes, and nowhere else. The replicas are those of the
 * metadata: an earlier order that was in doubt may have been carried out after this one. */
static bool logs_follow_replicas(void *context)
{
    const struct admin_part *part = context;
    const struct image *image = peek_image(part->scene->cluster);

    for (int32_t i = 0; i < part->wanted.move_count; i++) {
        const struct admin_move *move = &part->wanted.moves[i];
        const struct topic_image *topic = image != NULL ? image_topic_by_name(image, string_of(move->topic)) : NULL;
        struct partition_image row = {.replica_count = 0};

        if (topic != NULL && !topic_image_partition(topic, move->partition, &row)) {
            return false;
        }
        for (int32_t id = CLUSTER_NODE_ID_FIRST; id < CLUSTER_NODE_ID_FIRST + (int32_t)part->scene->shape.nodes; id++) {
            if ((has_log(part->scene, id, "/data", move) || has_log(part->scene, id, "/data2", move)) &&
                !ids_have(row.replicas, row.replica_count, id)) {
                return false;
            }
        }
    }
    return true;
}

static bool logs_are_moved(void *context)
{
    const struct admin_part *part = context;
    const struct admin_order *order = &part->wanted;
    const char *other = strcmp(order->directory, "/data") == 0 ? "/data2" : "/data";

    for (int32_t i = 0; i < order->move_count; i++) {
        if (has_log(part->scene, order->node, other, &order->moves[i])) {
            return false;
        }
    }
    return true;
}

/* --- A3 --- */

static bool wait_for(struct admin_part *part, bool (*reached)(void *context), const char *what)
{
    return scene_wait_within(part->scene, ADMIN_BOUND_NS, reached, part, what);
}

static bool carry_out(struct admin_part *part, const struct admin_order *order)
{
    const bool sees_store = order->kind == ADMIN_QUERY && scene_state(part->scene, "tier") != NULL;

    part->wanted = *order;
    part->wanting = true;
    return scene_wait_within(part->scene, ADMIN_BOUND_NS + (sees_store ? STORE_RECHECK_NS : 0), is_carried_out, part,
                             "an admin request succeeds in the calm spell");
}

static bool set_for_nodes(struct admin_part *part, const char *key, const char *value)
{
    struct admin_order order = {.node = -1};

    plan_node_setting(-1, key, value, &order);
    return carry_out(part, &order);
}

/* Carries the order out. In half of the cases the throttle `rate` holds it up at first. */
static bool carry_out_throttled(struct admin_part *part, const struct admin_order *order, const char *rate)
{
    if (prng_below(sim_prng(part->scene->world), 2) == 0) {
        return carry_out(part, order);
    }
    if (!set_for_nodes(part, rate, "1") || !carry_out(part, order)) {
        return false;
    }
    sim_run_for(part->scene->world, sim_between(part->scene->world, 0, THROTTLED_NS));
    if (!set_for_nodes(part, rate, NULL)) {
        return false;
    }
    /* A request of the storm that is still in doubt may have set a node's own throttle since the clean-up. */
    for (struct admin_order late = {.node = -1}; plan_cleanup(peek_image(part->scene->cluster), &late);) {
        if (!carry_out(part, &late)) {
            return false;
        }
    }
    part->wanted = *order;
    return true;
}

static bool reassign_idle(struct admin_part *part, const struct admin_order *order)
{
    const char *rate = prng_below(sim_prng(part->scene->world), 2) == 0 ? PLANS_LEADER_RATE : PLANS_FOLLOWER_RATE;

    sim_reached(part->scene->world, "idle partitions reassigned");
    return carry_out_throttled(part, order, rate) &&
           wait_for(part, is_settled, "the reassignment of idle partitions completes") &&
           wait_for(part, logs_follow_replicas, "removed replicas are deleted");
}

static bool drain_idle(struct admin_part *part)
{
    struct admin_order order = {.node = plan_spare_node(part->scene)};

    while (plan_drain(part->scene, peek_image(part->scene->cluster), &order)) {
        if (!reassign_idle(part, &order)) {
            return false;
        }
        order.move_count = 0;
    }
    if (image_holdings(peek_image(part->scene->cluster), order.node)->replicas == 0) {
        sim_reached(part->scene->world, "node drained");
    }
    return true;
}

/* One node hears of changes later than the others, as one in another zone does. */
static void delay_metadata(const struct scene *scene)
{
    struct sim_process *node =
        cluster_node(scene->cluster, (unsigned)prng_below(sim_prng(scene->world), scene->shape.nodes));

    for (unsigned i = 0; i < scene->shape.controllers; i++) {
        struct sim_link_options link;

        sim_link_get(cluster_controller(scene->cluster, i), node, &link);
        link.latency_most_ns += METADATA_LATENCY_MOST_NS;
        sim_link_set(cluster_controller(scene->cluster, i), node, &link);
    }
}

static bool admin_quiet(struct scene *scene, void *state)
{
    struct admin_part *part = state;
    struct prng *prng = sim_prng(scene->world);
    struct admin_order order = {.node = -1};
    bool well = scene_wait(scene, is_cleaned_up, part, "throttles and cordons are removed") &&
                scene_wait(scene, is_settled, part, "every reassignment completes");

    part->phase = PHASE_ORDERS;
    delay_metadata(scene);
    if (well && plan_spare_node(scene) >= 0 && prng_below(prng, 4) == 0) {
        well = drain_idle(part);
    } else if (well && plan_reassign(scene, peek_image(scene->cluster), ADMIN_MOVES_MAX / 2, &order)) {
        well = reassign_idle(part, &order);
    }
    order = (struct admin_order){.node = -1};
    if (well && scene_state(scene, "directories") != NULL &&
        plan_move_logs(scene, peek_image(scene->cluster), &order)) {
        sim_reached(scene->world, "idle replicas moved to a directory");
        well = carry_out_throttled(part, &order, PLANS_DIRECTORY_RATE) &&
               wait_for(part, logs_are_moved, "idle replicas move to another log directory");
        /* A replica whose move was slow has resigned, and the request may still be on its way. */
        sim_run_for(scene->world, sim_bound_ns(scene->world, NS_PER_SECOND));
    }
    if (well && prng_below(prng, 2) == 0) {
        well = wait_for(part, is_settled, "every replica stays in sync") &&
               carry_out(part, &(struct admin_order){.kind = ADMIN_ELECT}) &&
               wait_for(part, leaders_are_preferred, "the preferred replicas lead");
    }
    part->admin.calm = true;
    for (unsigned i = 0; well && i < admin_query_count(); i++) {
        well = prng_below(prng, 2) == 0 || carry_out(part, &(struct admin_order){.kind = ADMIN_QUERY, .query = i});
    }
    return well && scene_wait(scene, copies_whole, scene->copies, "every replica is in sync after the admin's orders");
}

bool admin_clean_up_again(struct scene *scene)
{
    struct admin_part *part = scene_state(scene, "admin");

    if (part == NULL || is_cleaned_up(part)) {
        return true;
    }
    part->phase = PHASE_CLEANUP;
    sim_process_start(part->process);
    return scene_wait(scene, is_cleaned_up, part, "restored throttles and cordons are removed");
}

/* --- the part --- */

static void admin_shape(struct scene *scene, void *state)
{
    static const struct {
        unsigned nodes;
        int16_t replicas;
    } shapes[] = {{3, 2}, {3, 2}, {4, 2}, {4, 3}, {4, 3}, {5, 3}};
    struct prng *prng = sim_prng(scene->world);
    const uint64_t shape = prng_below(prng, ARRAY_COUNT(shapes) + 1);

    (void)state;
    if (shape < ARRAY_COUNT(shapes)) {
        scene->shape.nodes = shapes[shape].nodes;
        scene->replicas = shapes[shape].replicas;
        scene->replicas_min = (int16_t)(1 + prng_below(prng, 2));
    }
}

static bool admin_configure(struct scene *scene, void *state)
{
    (void)state;
    if (prng_below(sim_prng(scene->world), 3) == 0) {
        scene_set(&scene->controller_settings, "leader.imbalance.check.interval.seconds=3");
    }
    return true;
}

static void admin_open(struct scene *scene, void *state)
{
    struct admin_part *part = state;
    const struct admin_planner planner = {.plan = admin_plan, .done = admin_note, .context = part};

    part->scene = scene;
    admin_init(&part->admin, scene, &planner, (300 + prng_below(sim_prng(scene->world), 1500)) * NS_PER_MS);
    part->process = scene_add_client(scene, "admin", 1, &part->admin.program);
}

static void admin_rest(struct scene *scene, void *state)
{
    struct admin_part *part = state;

    (void)scene;
    part->phase = PHASE_CLEANUP;
    part->admin.pace_most_ns = CALM_PACE_NS;
}

static bool admin_audit(struct scene *scene, void *state)
{
    const struct admin_part *part = state;
    const struct image *image = peek_image(scene->cluster);

    for (size_t i = 0; i < part->promise_count; i++) {
        const struct admin_setting *setting = &part->promises[i].setting;

        if (!part->promises[i].in_doubt) {
            promise_audit(&part->promises[i], image, scene->world);
        }
        if (setting->key[0] != '\0' && setting->type == CONFIG_TOPIC) {
            events_check_topic_config(scene->world, image, string_of(setting->resource), setting->key);
        }
    }
    if (events_check_reported(scene->world, image)) {
        sim_reached(scene->world, "change of a node in the history");
    }
    return sim_failure(scene->world) == NULL;
}

const struct scene_part part_admin = {.name = "admin",
                                      .percent = 30,
                                      .size = sizeof(struct admin_part),
                                      .shape = admin_shape,
                                      .configure = admin_configure,
                                      .open = admin_open,
                                      .rest = admin_rest,
                                      .quiet = admin_quiet,
                                      .audit = admin_audit};
