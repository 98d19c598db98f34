/* See damage.h. */
#include "tests/sim/damage/damage.h"

#include "common/base/ids.h"
#include "common/base/integers.h"
#include "controller/controller.h"
#include "storage-node/log/log_damage.h"
#include "storage-node/log/log_state.h"
#include "storage-node/node/node.h"
#include "storage-node/replica/set/replica_repair.h"
#include "tests/sim/checkers/excuses.h"
#include "tests/sim/checkers/peek.h"
#include "tests/sim/clients/mover.h"
#include "tests/sim/damage/replica_files.h"
#include "tests/sim/situations.h"
#include "tests/sim/thresholds.h"
#include "tests/sim/world/disk.h"
#include "tests/sim/world/names.h"
#include "tests/sim/world/process.h"

#include <inttypes.h>
#include <stdio.h>

#define LOOK_NS (50 * NS_PER_MS)
#define INCIDENTS_MAX 256
#define KINDS_TRIED 4
#define ATTEMPTS 12 /* for each of them */
#define NAME_SIZE 64
#define DOWN_NS (300 * NS_PER_MS)
#define CHECKPOINT_MS 1000
#define SCRUB_LEAST_MS 2000
#define SCRUB_SPREAD_MS 8000
/* Of the looks in a storm, about one in so many does this. */
#define DAMAGE_RUNNING_ONE_IN 25
#define DAMAGE_AT_REST_ONE_IN 12
#define STOP_ONE_IN 150
#define COPY_ONE_IN 30
#define ELECT_ONE_IN 10

SITUATIONS("damage: repaired", "damage: replica leads", "damage: replica is the last in sync",
           "damage: internal topic", "damage: compacted topic", "damage: log start advances",
           "damage: during a reassignment", "damage: on a full disk", "damage: _schemas",
           "replica_repair_started", "transaction_index_rebuilt");

/* One replica that was damaged. */
struct incident {
    struct uuid topic_id;
    int32_t partition;
    char name[NAME_SIZE]; /* of its directory */
    char directory[REPLICA_PATH_SIZE];
    unsigned node;
    uint32_t incarnation; /* of the node, when it happened */
    bool removes;         /* records are gone from its files */
    bool in_segment; /* a move or a truncation may copy the bad bytes into a new file */
    bool in_epochs;       /* the file of its leader epochs is damaged */
    bool put_back;        /* the operator has had to put its files back */
    bool elects;          /* it is made the leader whenever it is in sync */
    int64_t committed;    /* another replica had the records below */
    int64_t start;        /* the log start offset when it was last seen */
    const char *pending;  /* why it does not count as repaired; NULL: it does */
};

struct damage {
    struct scene *scene;
    struct ledger *ledger;
    bool storming;
    int64_t image_offset; /* the highest that any controller has had */
    struct incident incidents[INCIDENTS_MAX];
    size_t incident_count;
    struct sim_inode *older[CLUSTER_NODES_MAX]; /* earlier copies of the disks; may be NULL */
    uint32_t copied[CLUSTER_NODES_MAX];         /* the incarnation in which each was taken */
    uint32_t ready[CLUSTER_NODES_MAX];          /* the last incarnation that was seen ready */
    struct list inodes;                         /* of the copies */
};

static uint64_t draw(const struct damage *damage, uint64_t below)
{
    return prng_below(sim_prng(damage->scene->world), below);
}

static int32_t node_id(unsigned node)
{
    return CLUSTER_NODE_ID_FIRST + (int32_t)node;
}

static const struct incident *find_pending(const struct damage *damage, struct uuid topic_id, int32_t partition)
{
    for (size_t i = 0; i < damage->incident_count; i++) {
        const struct incident *incident = &damage->incidents[i];

        if (incident->pending != NULL && incident->partition == partition && uuid_equal(incident->topic_id, topic_id)) {
            return incident;
        }
    }
    return NULL;
}

static struct incident *first_pending(struct damage *damage)
{
    for (size_t i = 0; i < damage->incident_count; i++) {
        if (damage->incidents[i].pending != NULL) {
            return &damage->incidents[i];
        }
    }
    return NULL;
}

bool damage_affects(const struct damage *damage, struct uuid topic_id, int32_t partition)
{
    return find_pending(damage, topic_id, partition) != NULL;
}

bool damage_has_removed(const struct damage *damage, unsigned node, struct uuid topic_id, int32_t partition)
{
    const struct incident *incident = damage != NULL ? find_pending(damage, topic_id, partition) : NULL;

    if (incident == NULL || incident->node != node) {
        return false;
    }
    const struct sim_process *process = cluster_node(damage->scene->cluster, node);
    char directory[REPLICA_PATH_SIZE];

    return incident->removes || incident->incarnation != process->incarnation ||
           !replica_files_find(process, incident->name, directory) || strcmp(directory, incident->directory) != 0 ||
           (incident->in_segment && !replica_files_have_flaw(process, directory));
}

/* NULL also if the only controller that believes itself active was deposed. */
static const struct image *current_image(struct damage *damage)
{
    const struct cluster *cluster = damage->scene->cluster;
    const struct image *image = peek_image(cluster);

    for (unsigned i = 0; i < cluster_controller_count(cluster); i++) {
        const struct controller *controller = cluster_controller_running(cluster, i);

        if (controller != NULL && controller_image(controller) != NULL) {
            damage->image_offset = int64_max(damage->image_offset, image_offset(controller_image(controller)));
        }
    }
    return image != NULL && image_offset(image) >= damage->image_offset ? image : NULL;
}

/* --- damaging --- */

/* Whether the other replicas keep what is committed, through any fault of the storm. */
static bool topic_is_safe(const struct damage *damage, const struct image *image, struct string name)
{
    return image_config(image, CONFIG_TOPIC, name, STRING("unclean.leader.election.enable")).data == NULL &&
           (!damage->ledger->cached || (name.size > 2 && memcmp(name.data, "__", 2) == 0));
}

/* The offset below which another replica in sync has the committed records durably; -1: none is known to. A replica
 * that has yet to follow the reversal of a mirror does not count, because it may have to discard its whole log. */
static int64_t committed_elsewhere(const struct damage *damage, const struct incident *incident,
                                   const struct partition_image *row)
{
    int64_t committed = -1;

    for (int16_t i = 0; i < row->isr_count; i++) {
        const struct partition *other =
            peek_replica(damage->scene->cluster, row->isr[i], incident->topic_id, incident->partition);

        if (other != NULL && row->isr[i] != node_id(incident->node) && !partition_has_doomed_tail(other)) {
            committed = int64_max(committed, int64_min(other->high_watermark, other->log->sync.durable_end));
        }
    }
    return committed;
}

/* Whether a proposal in flight may still add the replica to the ISR. */
static bool may_be_proposed(const struct damage *damage, const struct incident *incident, int32_t leader_id)
{
    const struct partition *leader =
        leader_id >= 0 ? peek_replica(damage->scene->cluster, leader_id, incident->topic_id, incident->partition)
                       : NULL;

    return leader == NULL || leader->followers == NULL || leader->followers->asking || leader->followers->uncertain;
}

/* Fills in the incident that `order` would be for a replica of the node. False: that replica must stay intact. */
static bool incident_prepare(const struct damage *damage, const struct topic_image *topic,
                             struct file_damage *order, struct incident *incident)
{
    const struct image *image = peek_image(damage->scene->cluster);
    const struct string name = topic_image_name(topic);
    const struct string minimum = image_config(image, CONFIG_TOPIC, name, STRING("min.insync.replicas"));
    struct partition_image row;

    (void)snprintf(incident->name, sizeof(incident->name), "%.*s-%d", STRING_ARGS(name), incident->partition);
    incident->topic_id = topic_image_id(topic);
    incident->incarnation = order->node->incarnation;
    incident->removes =
        order->file >= REPLICA_DIRECTORY || (order->file <= REPLICA_ACTIVE_SEGMENT && order->fault >= FAULT_SHORT);
    incident->in_segment = order->file <= REPLICA_ACTIVE_SEGMENT;
    incident->in_epochs = order->file == REPLICA_EPOCHS;
    incident->elects = draw(damage, 2) == 0;
    incident->start = INT64_MAX;
    incident->pending = "it was just damaged";
    if (!topic_image_partition(topic, incident->partition, &row)) {
        return false;
    }
    incident->committed = committed_elsewhere(damage, incident, &row);
    const bool in_sync = ids_have(row.isr, row.isr_count, node_id(incident->node));

    order->commits_alone = damage->scene->replicas_min < 2 || string_is(minimum, "1");
    /* It can commit only together with a complete replica, which takes over. */
    const bool outvoted = !order->commits_alone && row.isr_count - in_sync == row.replica_count - 1;

    order->eligible |= order->node->state != PROCESS_DOWN ||
                       (!in_sync && may_be_proposed(damage, incident, row.leader)) ||
                       (!outvoted && (in_sync || ids_have(row.elr, row.elr_count, node_id(incident->node))));
    return incident->committed >= 0 && topic_is_safe(damage, image, name) &&
           !damage_affects(damage, incident->topic_id, incident->partition);
}

static bool has_replica(unsigned node, const struct topic_image *topic, int32_t partition)
{
    struct partition_image row;

    return topic_image_partition(topic, partition, &row) && ids_have(row.replicas, row.replica_count, node_id(node));
}

static bool damage_replica(struct damage *damage, const struct image *image, unsigned node, struct file_damage *order)
{
    if (image_topic_count(image) == 0 || damage->incident_count == INCIDENTS_MAX) {
        return false;
    }
    const struct topic_image *topic = image_topic_at(image, draw(damage, image_topic_count(image)));
    struct incident incident = {.node = node,
                                .partition = (int32_t)draw(damage, (uint64_t)topic_image_partition_count(topic))};

    if (!has_replica(node, topic, incident.partition) || !incident_prepare(damage, topic, order, &incident) ||
        !replica_files_find(order->node, incident.name, order->directory)) {
        return false;
    }
    if (order->node->state != PROCESS_DOWN &&
        peek_replica(damage->scene->cluster, node_id(node), incident.topic_id, incident.partition) == NULL) {
        return false; /* its recovery is still to come */
    }
    order->committed = incident.committed;
    memcpy(incident.directory, order->directory, sizeof(incident.directory));
    if (!replica_files_damage(order)) {
        return false;
    }
    if (order->file <= REPLICA_ACTIVE_SEGMENT && order->fault == FAULT_ZEROS && order->in_flight) {
        ledger_record_damage(damage->ledger, incident.topic_id, incident.partition, order->flawed);
    }
    damage->incidents[damage->incident_count++] = incident;
    return true;
}

/* Counts as damage to every replica of the node. */
static bool damage_log_directory(struct damage *damage, const struct image *image, unsigned node,
                                 struct file_damage *order)
{
    size_t count = damage->incident_count;

    for (size_t i = 0; i < image_topic_count(image); i++) {
        const struct topic_image *topic = image_topic_at(image, i);

        for (int32_t j = 0; j < topic_image_partition_count(topic); j++) {
            struct incident incident = {.node = node, .partition = j};

            if (!has_replica(node, topic, j)) {
                continue;
            }
            if (count == INCIDENTS_MAX || !incident_prepare(damage, topic, order, &incident)) {
                return false;
            }
            damage->incidents[count++] = incident;
        }
    }
    /* The controllers recognize only a copy from an earlier broker epoch. */
    if (order->file == SHARED_DIRECTORY && order->eligible && damage->copied[node] >= damage->ready[node]) {
        return false;
    }
    (void)snprintf(order->directory, sizeof(order->directory), "/data");
    if (count == damage->incident_count || !replica_files_damage(order)) {
        return false;
    }
    damage->incident_count = count;
    return true;
}

/* The kind of file is drawn first, so that rare files are hit as often as common ones. */
static bool damage_some_file(struct damage *damage, const struct image *image, unsigned node)
{
    struct sim_process *process = cluster_node(damage->scene->cluster, node);
    const bool at_rest = process->state == PROCESS_DOWN;
    const bool shared = at_rest && first_pending(damage) == NULL && draw(damage, 2) == 0;
    const enum replica_file file =
        (enum replica_file)(shared ? SHARED_WAL + draw(damage, REPLICA_FILES - SHARED_WAL)
                                   : draw(damage, draw(damage, 2) == 0 ? REPLICA_TXNCHECK : SHARED_WAL));
    const bool older = file == REPLICA_DIRECTORY || file == SHARED_DIRECTORY || (at_rest && draw(damage, 4) == 0);

    for (int i = 0; i < ATTEMPTS; i++) {
        const enum file_fault fault = draw(damage, 4) == 0 ? FAULT_FLIP : (enum file_fault)draw(damage, FAULT_OLDER);
        struct file_damage order = {
            .node = process, .older = damage->older[node], .file = file, .fault = older ? FAULT_OLDER : fault};

        if (shared ? damage_log_directory(damage, image, node, &order) : damage_replica(damage, image, node, &order)) {
            return true;
        }
    }
    return false;
}

static void damage_node(struct damage *damage, const struct image *image, unsigned node)
{
    bool damaged = false;

    for (int i = 0; i < KINDS_TRIED && !damaged; i++) {
        damaged = damage_some_file(damage, image, node);
    }
}

bool damage_once(struct damage *damage)
{
    const struct image *image = peek_image(damage->scene->cluster);
    const size_t before = damage->incident_count;

    for (unsigned i = 0; image != NULL && i < damage->scene->shape.nodes; i++) {
        struct file_damage order = {
            .node = cluster_node(damage->scene->cluster, i), .file = REPLICA_CLOSED_SEGMENT, .fault = FAULT_FLIP};

        (void)damage_replica(damage, image, i, &order);
    }
    return damage->incident_count > before;
}

static void forget_copy(struct damage *damage, unsigned node)
{
    if (damage->older[node] != NULL) {
        inode_unref(damage->older[node]);
    }
}

static void damage_strike(struct damage *damage, const struct image *image)
{
    static const enum disturbance stops[] = {NEMESIS_STOP, NEMESIS_STOP, NEMESIS_KILL, NEMESIS_POWER_CUT};
    const struct scene *scene = damage->scene;
    const unsigned node = (unsigned)draw(damage, scene->shape.nodes);
    const struct sim_process *process = cluster_node(scene->cluster, node);

    for (unsigned i = 0; i < scene->shape.nodes; i++) {
        if (cluster_node_running(scene->cluster, i) != NULL && node_ready(cluster_node_running(scene->cluster, i))) {
            damage->ready[i] = cluster_node(scene->cluster, i)->incarnation;
        }
        if (cluster_node(scene->cluster, i)->state == PROCESS_DOWN && draw(damage, DAMAGE_AT_REST_ONE_IN) == 0) {
            damage_node(damage, image, i);
        }
    }
    if (draw(damage, DAMAGE_RUNNING_ONE_IN) == 0) {
        damage_node(damage, image, node);
    } else if (draw(damage, COPY_ONE_IN) == 0) {
        forget_copy(damage, node);
        damage->copied[node] = process->incarnation;
        damage->older[node] = names_copy_tree(&damage->inodes, disk_root(process->disk));
    } else if (draw(damage, STOP_ONE_IN) == 0) {
        (void)nemesis_hold(scene->nemesis, process, stops[draw(damage, ARRAY_COUNT(stops))], DOWN_NS);
    }
}

/* --- X1 --- */

/* Whether a line of the log is about that replica, by its path or by its topic and partition. */
static bool line_names(const char *line, const struct incident *incident)
{
    char path[2 * NAME_SIZE];
    char fields[2 * NAME_SIZE];

    (void)snprintf(path, sizeof(path), "/%s ", incident->name);
    (void)snprintf(fields, sizeof(fields), "topic=%.*s partition=%d ",
                   (int)(strrchr(incident->name, '-') - incident->name), incident->name, incident->partition);
    return strstr(line, path) != NULL || strstr(line, fields) != NULL;
}

static void check_alarm(void *context, const struct sim_process *process, const char *line)
{
    const struct damage *damage = context;
    const bool reindexed = strstr(line, "event=transaction_index_rebuilt ") != NULL;

    if ((!reindexed && strstr(line, "event=replica_damaged ") == NULL) || damage->ledger->rot ||
        (disk_has_failed_reads(process->disk) && (reindexed || strstr(line, "why=unreadable") != NULL))) {
        return;
    }
    for (size_t i = 0; i < damage->incident_count; i++) {
        const struct incident *incident = &damage->incidents[i];

        if (cluster_node(damage->scene->cluster, incident->node) == process && line_names(line, incident)) {
            return;
        }
    }
    sim_fail(process->world, "X1: %s reports damage that it was not given: %s", process->name, strstr(line, "event="));
}

/* --- X2 --- */

static void reached_if(const struct damage *damage, bool reached, const char *situation)
{
    if (reached) {
        sim_reached(damage->scene->world, situation);
    }
}

static void count_situations(const struct damage *damage, struct incident *incident, const struct partition *replica,
                             const struct partition_image *row)
{
    const int64_t start = partition_log_start_offset(replica->log);

    reached_if(damage, replica->role.leader, "damage: replica leads");
    reached_if(damage, replica->role.leader && row->isr_count == 1, "damage: replica is the last in sync");
    reached_if(damage, strncmp(incident->name, "__", 2) == 0, "damage: internal topic");
    reached_if(damage, strcmp(replica->topic->name, "_schemas") == 0, "damage: _schemas");
    reached_if(damage, replica->topic->log.compact, "damage: compacted topic");
    reached_if(damage, start > incident->start, "damage: log start advances");
    reached_if(damage, row->adding_count > 0, "damage: during a reassignment");
    reached_if(damage, scene_disk_is_full(damage->scene, incident->node), "damage: on a full disk");
    reached_if(damage, replica->role.mirror.active, "met: mirroring, damage");
    reached_if(damage, replica->topic->log.tiered, "damage: tiered topic");
    incident->start = start;
}

/* Whether `log` has another record than `other` at the last offset of that replica. */
static bool has_other_tail(const struct partition *other, const struct partition_log *log)
{
    const int64_t last = other->log->written_end - 1;

    return last >= int64_max(log->log_start, other->log->log_start) &&
           partition_log_epoch_of(other->log, last) != partition_log_epoch_of(log, last);
}

/* A replica can be in the ISR without knowing that it has lost its tail, until a longer log takes over. */
static bool is_behind(const struct damage *damage, const struct incident *incident, const struct partition_image *row,
                      const struct partition_log *log)
{
    const int64_t end = log->written_end;

    for (int16_t i = 0; i < row->replica_count && row->leader == node_id(incident->node); i++) {
        const struct partition *other =
            peek_replica(damage->scene->cluster, row->replicas[i], incident->topic_id, incident->partition);

        if (other == NULL || other->log->written_end > end || has_other_tail(other, log)) {
            return true;
        }
    }
    const struct partition *leader =
        row->leader >= 0 ? peek_replica(damage->scene->cluster, row->leader, incident->topic_id, incident->partition)
                         : NULL;

    /* A new leader's high watermark may be that of an old checkpoint. */
    if (leader == NULL || (end < leader->log->written_end && !partition_is_confirmed(leader))) {
        return true;
    }
    return end < committed_elsewhere(damage, incident, row);
}

struct repair_search {
    const struct partition *replica;
    bool skipped_head;
};

static void note_skipped_head(void *context, const struct partition *partition, const struct repair_report *report)
{
    struct repair_search *search = context;

    search->skipped_head |= partition == search->replica && report->state == REPAIR_LOST &&
                            report->damage.to > 0 && report->damage.kind == DAMAGE_MISSING &&
                            report->damage.from <= partition->log->log_start;
}

/* First records that no replica has leave a notice until the node restarts (docs/damage.md). Retention may have deleted
 * them, which a leader forgets with its start mark, or they were never committed. The ledger finds any real loss. */
static bool reports_repair(const struct partition *replica)
{
    struct repair_search search = {.replica = replica};

    replica_set_each_repair(replica->set, note_skipped_head, &search);
    return replica->repair.own != NULL && !search.skipped_head;
}

static const char *incident_pending(const struct damage *damage, struct incident *incident,
                                    const struct partition_image *row)
{
    const struct sim_process *process = cluster_node(damage->scene->cluster, incident->node);
    const int32_t id = node_id(incident->node);
    const struct partition *replica = peek_replica(damage->scene->cluster, id, incident->topic_id, incident->partition);
    char directory[REPLICA_PATH_SIZE];

    if (!ids_have(row->replicas, row->replica_count, id)) {
        /* A node keeps a copy whose epochs seem to be newer than its removal (decision 14). */
        return !incident->in_epochs && replica_files_find(process, incident->name, directory)
                   ? "it was removed, but not its files"
                   : NULL;
    }
    if (replica == NULL) {
        return "it is offline";
    }
    const struct partition_log *log = replica->log;
    const char *defect = replica_files_defect(process, log->files.directory, log->log_start, log->written_end);

    if (defect != NULL) {
        replica_files_keep_flaws(process, log->files.directory);
        count_situations(damage, incident, replica, row);
        return defect;
    }
    if (partition_log_damage(log, NULL) || reports_repair(replica) || replica->lacks) {
        return "it reports damage";
    }
    if (!ids_have(row->isr, row->isr_count, id) || replica->role.partition_epoch != row->partition_epoch) {
        return "it is not in sync";
    }
    if (is_behind(damage, incident, row, log)) {
        return "it lacks the end of the log";
    }
    reached_if(damage, incident->start != INT64_MAX, "damage: repaired");
    return NULL;
}

static void incident_look(const struct damage *damage, struct incident *incident)
{
    const struct scene *scene = damage->scene;
    struct partition_image row;

    if (!peek_row(scene->cluster, incident->topic_id, incident->partition, &row)) {
        incident->pending = peek_image(scene->cluster) != NULL ? NULL : incident->pending;
        return;
    }
    incident->pending = incident_pending(damage, incident, &row);
    if (incident->pending == NULL) {
        sim_say(scene->world, "%s of %s is intact", incident->name, cluster_node(scene->cluster, incident->node)->name);
    }
    if (damage->storming && incident->elects && row.leader >= 0 && row.leader != node_id(incident->node) &&
        (incident->pending == NULL || draw(damage, ELECT_ONE_IN) == 0)) {
        mover_hand_over_partition(scene->world, scene->cluster, incident->topic_id, incident->partition, row.leader,
                                  node_id(incident->node));
    }
}

static bool all_are_repaired(void *context)
{
    return first_pending(context) == NULL;
}

/* A leader that has committed records alone has no successor, and no follower may continue after damage that hides the
 * start of an epoch (decision 71). Then docs/damage.md has the operator put the file back. Returns whether it was. */
static bool put_back_without_source(const struct damage *damage, const struct incident *incident)
{
    struct sim_process *process = cluster_node(damage->scene->cluster, incident->node);
    const struct partition *replica =
        peek_replica(damage->scene->cluster, node_id(incident->node), incident->topic_id, incident->partition);
    struct log_damage found;

    if (replica == NULL || !replica->role.leader || replica->role.isr_count > 1 || replica->role.has_eligible ||
        !partition_log_damage(replica->log, &found) || !partition_log_guesses_epoch_start(replica->log, found.to)) {
        return false;
    }
    replica_files_put_back(process, replica->log->files.directory);
    sim_process_crash(process, SIM_KILL);
    sim_process_start(process);
    return true;
}

bool damage_await_repairs(struct damage *damage)
{
    const struct scene *scene = damage->scene;

    while (sim_failure(scene->world) == NULL && !all_are_repaired(damage) &&
           !sim_run_until(scene->world, all_are_repaired, damage, SCENE_PATIENCE_NS)) {
        struct incident *incident = first_pending(damage);

        if (incident != NULL && !incident->put_back && put_back_without_source(damage, incident)) {
            incident->put_back = true;
        } else if (incident != NULL) {
            sim_fail(scene->world, "X2: %s of %s is not repaired in time: %s", incident->name,
                     cluster_node(scene->cluster, incident->node)->name, incident->pending);
        }
    }
    return sim_failure(scene->world) == NULL;
}

/* --- the whole --- */

static void damage_look(void *context)
{
    struct damage *damage = context;
    const struct scene *scene = damage->scene;

    if (damage->ledger->rot) {
        return;
    }
    for (size_t i = 0; i < damage->incident_count; i++) {
        if (damage->incidents[i].pending != NULL && current_image(damage) != NULL) {
            incident_look(damage, &damage->incidents[i]);
        }
    }
    if (damage->storming && current_image(damage) != NULL) {
        damage_strike(damage, current_image(damage));
    }
    sim_at(scene->world, LOOK_NS, damage_look, damage);
}

void damage_configure(struct scene *scene, bool damaged)
{
    struct prng *prng = sim_prng(scene->world);

    if (damaged) {
        thresholds_shrink("log.recent_ms"); /* pages leave the cache right after they were written */
    }
    if (damaged && scene_state(scene, "old_checkpoint") == NULL) {
        scene_set(&scene->node_settings, "log.flush.offset.checkpoint.interval.ms=%d", CHECKPOINT_MS);
    }
    if (damaged || prng_below(prng, 3) == 0) {
        scene_set(&scene->node_settings, "log.scrub.interval.ms=%" PRIu64,
                  SCRUB_LEAST_MS + prng_below(prng, SCRUB_SPREAD_MS));
    }
}

struct damage *damage_create(struct scene *scene, struct ledger *ledger)
{
    struct damage *damage = sim_alloc(sizeof(*damage));

    damage->scene = scene;
    damage->ledger = ledger;
    list_init(&damage->inodes);
    for (unsigned i = 0; i < scene->shape.nodes; i++) {
        cluster_node(scene->cluster, i)->logged = check_alarm;
        cluster_node(scene->cluster, i)->logged_context = damage;
    }
    cluster_set_damage(scene->cluster, damage);
    sim_at(scene->world, LOOK_NS, damage_look, damage);
    return damage;
}

void damage_destroy(struct damage *damage)
{
    for (unsigned i = 0; i < CLUSTER_NODES_MAX; i++) {
        forget_copy(damage, i);
    }
    sim_free(damage);
}

void damage_storm(struct damage *damage, struct nemesis_options *faults)
{
    faults->may[NEMESIS_NEW_DISK] = false;
    damage->storming = true;
}

void damage_rest(struct damage *damage)
{
    damage->storming = false;
}
