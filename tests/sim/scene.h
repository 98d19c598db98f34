/* One run of workload `cluster`: the core (cluster, ledger, producers, consumers, operator, nemesis) and the parts that
 * the seed has drawn. A part is one feature with its clients, faults and checks. Each seed has a few of them, so that
 * features meet each other and a seed stays cheap.
 *
 *     shape -> configure -> open -> prepare -> storm -> rest -> recover -> quiet -> audit -> before_end -> end -> tally
 *                                                       '-------------------- calm spell ---------------'
 *
 * To add a part, define `const struct scene_part part_NAME` in part_NAME.c and list it in parts.inc. With
 * SIM_WITH=NAME in the environment, millrace-sim skips the seeds that lack that part. */
#ifndef SIM_SCENE_H
#define SIM_SCENE_H

#include "tests/sim/checkers/ledger.h"
#include "tests/sim/cluster.h"
#include "tests/sim/tally.h"
#include "tests/sim/world/nemesis.h"

#define SCENE_PARTS_MAX 48
#define SCENE_SETTINGS_MAX 64
#define SCENE_SETTING_SIZE 256
/* The bound for recovery from a storm, in simulated time. */
#define SCENE_PATIENCE_NS (60 * NS_PER_SECOND)

struct scene;

/* Every hook may be NULL. Hooks run outside all processes, in the order of parts.inc. A hook that returns false has
 * failed the world. In seeds whose disks rot (ledger.rot), the hooks from recover to end are not called. */
struct scene_part {
    const char *name;
    unsigned percent; /* of the seeds have this part, independently of the other parts */
    bool alone;       /* a seed that draws it has no other part */
    bool everywhere;  /* workloads with a fixed list of parts draw it, too */
    size_t size;      /* of `state`: zeroed at first, outside all processes, freed after close */
    /* The names of parts that this one is to meet, up to NULL; may be NULL. A seed with this part draws them more
     * often, and this part's own workload draws no others. */
    const char *const *companions;
    /* May change scene->shape, scene->replicas and scene->replicas_min. */
    void (*shape)(struct scene *scene, void *state);
    /* The shape is final and no process exists: adds settings. False: the part does not fit this seed, and no other
     * hook is called. */
    bool (*configure)(struct scene *scene, void *state);
    /* The cluster exists and does not run yet: adds clients, which create their own topics. */
    void (*open)(struct scene *scene, void *state);
    /* The cluster is ready and no client runs yet: sets up what the clients rely on. May run the world. */
    bool (*prepare)(struct scene *scene, void *state);
    /* The cluster is ready and the storm begins: may change the faults that were drawn. */
    void (*storm)(struct scene *scene, void *state, struct nemesis_options *faults);
    /* The storm is over. Does not run the world. */
    void (*rest)(struct scene *scene, void *state);
    /* All nodes are ready and the producers have finished: waits until the part's clients have finished, too. */
    bool (*recover)(struct scene *scene, void *state);
    /* Every replica is in sync and nobody writes: checks that what the part starts now completes within its bound. */
    bool (*quiet)(struct scene *scene, void *state);
    /* The ledger's topics have been read to their ends: the final check. May run the world. */
    bool (*audit)(struct scene *scene, void *state);
    /* Every audit has passed, and no `end` has run: may leave work unfinished, for an ending to meet. */
    bool (*before_end)(struct scene *scene, void *state);
    /* Every audit has passed and no process is restarted any more: may destroy what the other checks rely on. */
    bool (*end)(struct scene *scene, void *state);
    void (*tally)(const struct scene *scene, const void *state, struct tally *tally);
    /* The world has been destroyed. */
    void (*close)(void *state);
};

struct scene_settings {
    char texts[SCENE_SETTINGS_MAX][SCENE_SETTING_SIZE];
    const char *list[SCENE_SETTINGS_MAX + 1]; /* NULL at the end */
};

struct scene {
    uint64_t seed;
    const char *const *only_parts; /* the names of the parts of every seed, up to NULL; NULL: the seed draws them */
    struct sim_world *world;
    struct ledger ledger;
    struct cluster_options shape;
    int16_t replicas;     /* of each partition of a new topic; at most shape.nodes */
    int16_t replicas_min; /* min.insync.replicas of the cluster */
    struct scene_settings node_settings;
    struct scene_settings controller_settings;

    /* From `open` on. The lists of hosts end with NULL. */
    struct cluster *cluster;
    const char *hosts[CLUSTER_NODES_MAX + 1];
    const char *controller_hosts[CLUSTER_CONTROLLERS_MAX + 1];
    struct copies *copies;
    struct watch *watch;
    struct damage *damage;
    struct sim_process *clients[SIM_PROCESSES_MAX];
    unsigned client_count;
    const char *favoured_topic; /* orders of part `admin` prefer it; static, may be NULL */
    struct nemesis *nemesis; /* NULL until the `storm` hooks have run */

    struct scene_role {
        const struct scene_part *part;
        void *state;
    } roles[SCENE_PARTS_MAX];
    unsigned role_count;
};

/* Sets "key=value" in the file of every node or controller, in place of an earlier value of that key. */
void scene_set(struct scene_settings *settings, const char *format, ...) PRINTF_LIKE(2, 3);
/* Adds the process "KIND-NUMBER" with one loop. It starts with the storm, and the nemesis disturbs and restarts it. */
struct sim_process *scene_add_client(struct scene *scene, const char *kind, unsigned number,
                                     const struct sim_program *program);
/* The state of the part of that name, or NULL if this seed lacks it. */
void *scene_state(const struct scene *scene, const char *name);
/* Runs the world until `reached`. After sim_bound_ns of `limit_ns` it fails the world with `what`, and returns
 * false. */
bool scene_wait_within(struct scene *scene, uint64_t limit_ns, bool (*reached)(void *context), void *context,
                       const char *what);
/* The same within SCENE_PATIENCE_NS. */
bool scene_wait(struct scene *scene, bool (*reached)(void *context), void *context, const char *what);
/* Stops the nodes and then the controllers in order, and waits for that. Nothing may restart them. */
bool scene_stop_servers(struct scene *scene);
/* Cuts the power of all servers, and gives them empty disks. */
void scene_lose_disks(struct scene *scene);
/* Whether an ending has restored the metadata, and a node follows the restored controller. */
bool scene_is_restored(const struct scene *scene);
/* Whether the disk of node `index` has no room even for a small batch. */
bool scene_disk_is_full(const struct scene *scene, unsigned index);
/* For an ending: the producers, which have finished, write again. */
void scene_write_again(struct scene *scene);
/* For an ending that has stopped all clients: the producers start and write to every partition once more, and a
 * consumer reads everything. False: the world has failed. */
bool scene_verify_again(struct scene *scene);

/* For workload_cluster.c: each of these calls one hook of all parts of the scene. */

/* Whether that seed draws the part of that name. */
bool scene_draws(uint64_t seed, const char *name);
/* Whether the scene's seed and `only_parts` select the part of that name. */
bool scene_selects(const struct scene *scene, const char *name);
/* Draws the parts, then calls `shape` and `configure`. */
void scene_parts_draw(struct scene *scene);
void scene_parts_open(struct scene *scene);
bool scene_parts_prepare(struct scene *scene);
void scene_parts_storm(struct scene *scene, struct nemesis_options *faults);
void scene_parts_rest(struct scene *scene);
bool scene_parts_recover(struct scene *scene);
bool scene_parts_quiet(struct scene *scene);
bool scene_parts_audit(struct scene *scene);
/* Calls every `before_end`, then every `end`. */
bool scene_parts_end(struct scene *scene);
void scene_parts_tally(const struct scene *scene, struct tally *tally);
void scene_parts_close(struct scene *scene);

#endif
