/* See scene.h. */
#include "tests/sim/scene.h"

#include "common/base/assert.h"
#include "common/metadata/restore.h"
#include "storage-node/node/node_private.h"
#include "tests/sim/world/disk.h"
#include "tests/sim/world/process.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define NAME_SIZE 24
/* What a part adds to the percentage of each of its companions. */
#define COMPANION_PERCENT 20
#define SMALL_BATCH_BYTES 200

#define PART(name) extern const struct scene_part part_##name;
#include "tests/sim/parts.inc"
#undef PART

static const struct scene_part *const parts[] = {
#define PART(name) &part_##name,
#include "tests/sim/parts.inc"
#undef PART
};

_Static_assert(ARRAY_COUNT(parts) <= SCENE_PARTS_MAX, "a seed may draw every part");

void scene_set(struct scene_settings *settings, const char *format, ...)
{
    char text[SCENE_SETTING_SIZE];
    va_list arguments;
    size_t key_size;
    size_t at = 0;
    int size;

    va_start(arguments, format);
    size = vsnprintf(text, sizeof(text), format, arguments);
    va_end(arguments);
    ASSERT(size > 0 && size < SCENE_SETTING_SIZE);
    key_size = strcspn(text, "=") + 1;
    while (settings->list[at] != NULL && strncmp(settings->list[at], text, key_size) != 0) {
        at++;
    }
    ASSERT(at < SCENE_SETTINGS_MAX);
    memcpy(settings->texts[at], text, (size_t)size + 1);
    settings->list[at] = settings->texts[at];
}

struct sim_process *scene_add_client(struct scene *scene, const char *kind, unsigned number,
                                     const struct sim_program *program)
{
    char name[NAME_SIZE];

    snprintf(name, sizeof(name), "%s-%u", kind, number);
    scene->clients[scene->client_count] = sim_process_add(scene->world, name, 1, program);
    return scene->clients[scene->client_count++];
}

void *scene_state(const struct scene *scene, const char *name)
{
    for (unsigned i = 0; i < scene->role_count; i++) {
        if (strcmp(scene->roles[i].part->name, name) == 0) {
            return scene->roles[i].state;
        }
    }
    return NULL;
}

bool scene_wait_within(struct scene *scene, uint64_t limit_ns, bool (*reached)(void *context), void *context,
                       const char *what)
{
    const uint64_t bound_ns = sim_bound_ns(scene->world, limit_ns) + sim_jobs_left_ns(scene->world);
    const bool happened = sim_run_until(scene->world, reached, context, bound_ns);

    if (!happened) {
        sim_fail(scene->world, "%s: not within %g s", what, (double)bound_ns / (double)NS_PER_SECOND);
    }
    return happened;
}

bool scene_wait(struct scene *scene, bool (*reached)(void *context), void *context, const char *what)
{
    return scene_wait_within(scene, SCENE_PATIENCE_NS, reached, context, what);
}

bool scene_stop_servers(struct scene *scene)
{
    for (unsigned i = 0; i < cluster_node_count(scene->cluster); i++) {
        if (cluster_node_running(scene->cluster, i) != NULL) {
            cluster_stop(scene->cluster, cluster_node(scene->cluster, i));
        }
    }
    sim_run_for(scene->world, sim_between(scene->world, 0, 5 * NS_PER_SECOND));
    for (unsigned i = 0; i < cluster_controller_count(scene->cluster); i++) {
        if (cluster_controller_running(scene->cluster, i) != NULL) {
            cluster_stop(scene->cluster, cluster_controller(scene->cluster, i));
        }
    }
    return scene_wait(scene, cluster_is_down, scene->cluster, "all controllers and nodes stop");
}

bool scene_is_restored(const struct scene *scene)
{
    const struct node *node = cluster_node_running(scene->cluster, 0);

    return node != NULL && node->image != NULL && image_restored_offset(node->image) >= 0;
}

bool scene_disk_is_full(const struct scene *scene, unsigned index)
{
    return disk_free_bytes(cluster_node(scene->cluster, index)->disk) < SMALL_BATCH_BYTES;
}

static bool names_have(const char *const *names, const char *name)
{
    while (names != NULL && *names != NULL && strcmp(*names, name) != 0) {
        names++;
    }
    return names != NULL && *names != NULL;
}

/* Depends on the seed and the part's name alone: a new part does not change which seeds have the others. */
static bool part_is_drawn(const struct scene_part *part, uint64_t seed, bool as_companion)
{
    for (const char *at = part->name; *at != '\0'; at++) {
        seed = prng_splitmix(&seed) + (uint8_t)*at;
    }
    return prng_splitmix(&seed) % 100 < part->percent + (as_companion ? COMPANION_PERCENT : 0);
}

bool scene_draws(uint64_t seed, const char *name)
{
    bool companion = false;

    for (size_t i = 0; i < ARRAY_COUNT(parts); i++) {
        const bool drawn = part_is_drawn(parts[i], seed, false);

        if (drawn && parts[i]->alone) {
            return strcmp(parts[i]->name, name) == 0;
        }
        companion = companion || (drawn && names_have(parts[i]->companions, name));
    }
    for (size_t i = 0; i < ARRAY_COUNT(parts); i++) {
        if (strcmp(parts[i]->name, name) == 0) {
            return part_is_drawn(parts[i], seed, companion);
        }
    }
    return false;
}

static void scene_parts_configure(struct scene *scene)
{
    for (unsigned i = 0; i < scene->role_count;) {
        struct scene_role *role = &scene->roles[i];

        if (role->part->configure == NULL || role->part->configure(scene, role->state)) {
            sim_say(scene->world, "this seed has the part `%s`", role->part->name);
            i++;
        } else {
            free(role->state);
            memmove(role, role + 1, (--scene->role_count - i) * sizeof(*role));
        }
    }
}

static void scene_parts_shape(struct scene *scene)
{
    for (unsigned i = 0; i < scene->role_count; i++) {
        if (scene->roles[i].part->shape != NULL) {
            scene->roles[i].part->shape(scene, scene->roles[i].state);
        }
    }
}

static bool scene_has(const struct scene *scene, const struct scene_part *part)
{
    if (scene->only_parts == NULL) {
        return scene_draws(scene->seed, part->name);
    }
    for (size_t i = 0; i < ARRAY_COUNT(parts); i++) {
        if (names_have(scene->only_parts, parts[i]->name) && names_have(parts[i]->companions, part->name) &&
            part_is_drawn(part, scene->seed, true)) {
            return true;
        }
    }
    return names_have(scene->only_parts, part->name) || (part->everywhere && part_is_drawn(part, scene->seed, false));
}

bool scene_selects(const struct scene *scene, const char *name)
{
    for (size_t i = 0; i < ARRAY_COUNT(parts); i++) {
        if (strcmp(parts[i]->name, name) == 0) {
            return scene_has(scene, parts[i]);
        }
    }
    return false;
}

void scene_parts_draw(struct scene *scene)
{
    for (size_t i = 0; i < ARRAY_COUNT(parts); i++) {
        if (scene_has(scene, parts[i])) {
            void *state = calloc(1, parts[i]->size > 0 ? parts[i]->size : 1);

            ASSERT(state != NULL);
            scene->roles[scene->role_count++] = (struct scene_role){.part = parts[i], .state = state};
        }
    }
    scene_parts_shape(scene);
    scene->ledger.replicated = scene->replicas > 1;
    scene_parts_configure(scene);
}

void scene_parts_open(struct scene *scene)
{
    for (unsigned i = 0; i < scene->role_count; i++) {
        if (scene->roles[i].part->open != NULL) {
            scene->roles[i].part->open(scene, scene->roles[i].state);
        }
    }
}

bool scene_parts_prepare(struct scene *scene)
{
    for (unsigned i = 0; i < scene->role_count && sim_failure(scene->world) == NULL; i++) {
        if (scene->roles[i].part->prepare != NULL && !scene->roles[i].part->prepare(scene, scene->roles[i].state)) {
            return false;
        }
    }
    return sim_failure(scene->world) == NULL;
}

void scene_parts_storm(struct scene *scene, struct nemesis_options *faults)
{
    for (unsigned i = 0; i < scene->role_count; i++) {
        if (scene->roles[i].part->storm != NULL) {
            scene->roles[i].part->storm(scene, scene->roles[i].state, faults);
        }
    }
}

void scene_parts_rest(struct scene *scene)
{
    for (unsigned i = 0; i < scene->role_count; i++) {
        if (scene->roles[i].part->rest != NULL) {
            scene->roles[i].part->rest(scene, scene->roles[i].state);
        }
    }
}

bool scene_parts_recover(struct scene *scene)
{
    for (unsigned i = 0; i < scene->role_count && sim_failure(scene->world) == NULL; i++) {
        if (scene->roles[i].part->recover != NULL && !scene->roles[i].part->recover(scene, scene->roles[i].state)) {
            return false;
        }
    }
    return sim_failure(scene->world) == NULL;
}

bool scene_parts_quiet(struct scene *scene)
{
    for (unsigned i = 0; i < scene->role_count && sim_failure(scene->world) == NULL; i++) {
        if (scene->roles[i].part->quiet != NULL && !scene->roles[i].part->quiet(scene, scene->roles[i].state)) {
            return false;
        }
    }
    return sim_failure(scene->world) == NULL;
}

bool scene_parts_audit(struct scene *scene)
{
    for (unsigned i = 0; i < scene->role_count && sim_failure(scene->world) == NULL; i++) {
        if (scene->roles[i].part->audit != NULL && !scene->roles[i].part->audit(scene, scene->roles[i].state)) {
            return false;
        }
    }
    return sim_failure(scene->world) == NULL;
}

bool scene_parts_end(struct scene *scene)
{
    for (unsigned i = 0; i < scene->role_count && sim_failure(scene->world) == NULL; i++) {
        const struct scene_role *role = &scene->roles[i];

        if (role->part->before_end != NULL && !role->part->before_end(scene, role->state)) {
            return false;
        }
    }
    for (unsigned i = 0; i < scene->role_count && sim_failure(scene->world) == NULL; i++) {
        if (scene->roles[i].part->end != NULL && !scene->roles[i].part->end(scene, scene->roles[i].state)) {
            return false;
        }
    }
    return sim_failure(scene->world) == NULL;
}

void scene_parts_tally(const struct scene *scene, struct tally *tally)
{
    char name[TALLY_NAME_SIZE];

    for (unsigned i = 0; i < scene->role_count; i++) {
        snprintf(name, sizeof(name), "part: %s", scene->roles[i].part->name);
        tally_add(tally, name, 1);
        if (scene->roles[i].part->tally != NULL) {
            scene->roles[i].part->tally(scene, scene->roles[i].state, tally);
        }
    }
}

void scene_parts_close(struct scene *scene)
{
    for (unsigned i = 0; i < scene->role_count; i++) {
        if (scene->roles[i].part->close != NULL) {
            scene->roles[i].part->close(scene->roles[i].state);
        }
        free(scene->roles[i].state);
    }
}

void scene_lose_disks(struct scene *scene)
{
    sim_power_guard_set(scene->world, NULL, NULL);
    for (unsigned i = 0; i < scene->shape.controllers + scene->shape.nodes; i++) {
        struct sim_process *server = i < scene->shape.nodes
                                         ? cluster_node(scene->cluster, i)
                                         : cluster_controller(scene->cluster, i - scene->shape.nodes);

        sim_process_crash(server, SIM_POWER_CUT);
        sim_disk_replace(server);
    }
}
