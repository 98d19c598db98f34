/* See twin.h. */
#include "tests/sim/tier/twin.h"

#include "common/base/memory.h"
#include "common/metadata/restore.h"
#include "controller/controller.h"
#include "controller/machine/machine.h"
#include "controller/state/tier/tier_table.h"
#include "tests/sim/checkers/peek.h"
#include "tests/sim/world/disk.h"
#include "tests/sim/world/names.h"
#include "tests/sim/world/process.h"
#include "tests/sim/world/store.h"

#define OPERATOR_PATIENCE_NS (90 * NS_PER_SECOND)

static void twin_add(const struct twin *twin, struct sim_process *copy, const struct sim_process *original)
{
    copy->isolated = true;
    copy->alias = twin->kind != TWIN_MOVED ? original->name : NULL;
    if (twin->kind == TWIN_RESTORED) {
        return;
    }
    LIST_EACH(link, &disk_root(original->disk)->cached_names)
    {
        const struct sim_name *name = LIST_ENTRY(link, struct sim_name, link);

        disk_put_back(copy->disk, name->text, name->inode);
    }
}

void twin_create(struct twin *twin, struct sim_world *world, const struct cluster *live, struct cluster_options shape,
                 enum twin_kind kind)
{
    shape.mark = "t";
    shape.controllers = kind == TWIN_RESTORED ? 1 : shape.controllers;
    *twin = (struct twin){.cluster = cluster_create(world, &shape), .kind = kind};
    twin->claim = ownership_of(live).claim.number;
    for (unsigned i = 0; i < shape.controllers; i++) {
        twin_add(twin, cluster_controller(twin->cluster, i), cluster_controller(live, i));
    }
    for (unsigned i = 0; i < shape.nodes; i++) {
        twin_add(twin, cluster_node(twin->cluster, i), cluster_node(live, i));
    }
    if (kind == TWIN_RESTORED) {
        struct backup backup = {.taken_ms = SIM_WALL_START_MS, .image = (struct image *)(uintptr_t)peek_image(live)};

        (void)!uuid_parse(STRING(CLUSTER_ID), &backup.cluster_id);
        backup_encode(&backup, &twin->backup);
        cluster_restore_at_start(twin->cluster, 0, buffer_bytes(&twin->backup));
    }
    sim_store_protect(shape.store, CLUSTER_ID "/");
}

void twin_destroy(struct twin *twin)
{
    cluster_destroy(twin->cluster);
    buffer_deinit(&twin->backup);
}

/* --- the operator, who decides on the controller's loop because no client reaches a twin --- */

struct order {
    struct cluster *cluster;
    enum tier_operation operation; /* 0: operator_allows_deletion */
    struct sim_process *process;
    struct machine *machine;
    int64_t offset; /* of its last record */
};

struct tier_ownership ownership_of(const struct cluster *cluster)
{
    const struct image *image = peek_image(cluster);

    return image != NULL ? tier_ownership_of(image) : (struct tier_ownership){.role = TIER_RESTORED};
}

bool cluster_is_guest(void *cluster)
{
    return ownership_of(cluster).role == TIER_GUEST;
}

bool cluster_is_contested(void *cluster)
{
    return ownership_of(cluster).contested;
}

static bool order_finds_controller(void *context)
{
    struct order *order = context;

    for (unsigned i = 0; i < cluster_controller_count(order->cluster); i++) {
        struct controller *controller = cluster_controller_running(order->cluster, i);

        if (controller != NULL && controller_image(controller) == peek_image(order->cluster) &&
            machine_is_active(controller_machine(controller))) {
            order->process = cluster_controller(order->cluster, i);
            order->machine = (struct machine *)(uintptr_t)controller_machine(controller);
            return true;
        }
    }
    return false;
}

static void decide_deletion(const struct decision *decision)
{
    decision_set_config(decision, CONFIG_BROKER, STRING(""), STRING(RESTORE_PAUSE_KEY), STRING("false"));
    decision_set_config(decision, CONFIG_BROKER, STRING(""), STRING(RESTORE_GONE_KEY), STRING("true"));
    for (size_t i = 0; i < image_topic_count(decision->image); i++) {
        const struct string name = topic_image_name(image_topic_at(decision->image, i));

        if (tier_is_enabled(decision->image, name)) {
            decision_set_config(decision, CONFIG_TOPIC, name, STRING("retention.bytes"), STRING("1"));
        }
    }
}

static void order_written(struct machine_write *write, enum status status)
{
    (void)status;
    memory_free(write);
}

static void order_propose(void *context)
{
    struct order *order = context;
    struct machine_write *write = memory_alloc_zero(1, sizeof(*write));
    struct tier_change_result result;
    struct record_list records;
    struct decision decision;
    struct arena arena;

    arena_init(&arena, SIZE_MAX / 2);
    machine_begin(order->machine, &arena, &records, &decision);
    if (order->operation != 0) {
        (void)tier_table_request(&decision, order->operation, &result);
    } else {
        decide_deletion(&decision);
    }
    order->offset = image_offset(decision.image) + (int64_t)records.count;
    write->done = order_written;
    machine_propose(order->machine, &decision, write);
    arena_deinit(&arena);
}

static bool order_is_done(void *context)
{
    const struct order *order = context;
    const struct image *image = peek_image(order->cluster);

    return image != NULL && image_offset(image) >= order->offset && tier_ownership_of(image).request == 0;
}

static bool order_run(struct sim_world *world, struct order order)
{
    const uint64_t patience_ns = sim_bound_ns(world, OPERATOR_PATIENCE_NS);

    if (sim_run_until(world, order_finds_controller, &order, patience_ns)) {
        sim_process_run(order.process, 0, order_propose, &order);
    }
    if (order.process == NULL || !sim_run_until(world, order_is_done, &order, patience_ns)) {
        sim_fail(world, "the operator's request (%s) is not carried out", tier_operation_name((int8_t)order.operation));
    }
    return sim_failure(world) == NULL;
}

bool operator_requests(struct sim_world *world, struct cluster *cluster, enum tier_operation operation)
{
    return order_run(world, (struct order){.cluster = cluster, .operation = operation}) &&
           !ownership_of(cluster).refused;
}

void operator_allows_deletion(struct sim_world *world, struct cluster *cluster)
{
    (void)order_run(world, (struct order){.cluster = cluster});
}
