/* The problems that a controller reports to `millrace status` (common/rpc/problems.h). Each check reads the
 * controller's current state and must be cheap: it runs for every `status`. */
#include "common/metadata/restore.h"
#include "common/rpc/cluster_rules.h"
#include "common/rpc/directory_problems.h"
#include "common/tier/ownership.h"
#include "common/metadata/restored_partitions.h"
#include "common/rpc/offline_partitions.h"
#include "common/rpc/server/apis/listener_problems.h"
#include "common/tier/tier.h"
#include "controller/api/api.h"
#include "controller/api/quorum_problems.h"
#include "controller/balancer/balancer.h"
#include "controller/quorum/disk_reserve.h"
#include "controller/state/restore.h"
#include "controller/store/keeper.h"

static void check_quorum(const struct machine *machine, struct problems *problems)
{
    struct quorum_status status;

    if (machine->quorum == NULL) {
        return;
    }
    quorum_status_get(machine->quorum, &status);
    if (machine->orphaned) {
        problems_add(problems, PROBLEM_NO_QUORUM,
                     "the controller has no contact with an active controller: see its log");
    } else if (!status.caught_up) {
        problems_add(problems, PROBLEM_CONTROLLER_BEHIND,
                     "the controller has not caught up with the active one: do not stop another controller yet");
    }
}

/* Only a notice, because a larger disk may need the rolling restart that an unhealthy verdict would stop. */
void api_check_disk_space(const char *directory, const struct disk_space *space, struct problems *problems)
{
    if (space->usable < DISK_RESERVE_SPACE_MIN) {
        problems_add(problems, PROBLEM_CONTROLLER_DISK_FULL,
                     "%s has less than %d MiB of free disk space, and the controller exits when its log cannot grow: "
                     "free some space, or grow the disk",
                     directory, (int)(DISK_RESERVE_SPACE_MIN >> 20));
    }
}

static void check_disk_space(const struct machine *machine, struct problems *problems)
{
    const char *directory = machine->options.quorum.reserve_directory;
    struct disk_space space;

    if (directory != NULL && disk_space(machine->env->disk, directory, &space) == STATUS_OK) {
        api_check_disk_space(directory, &space, problems);
    }
}

static int64_t age_ms_of(const struct machine *machine, uint64_t at_ns)
{
    return at_ns == 0 ? -1 : (int64_t)((env_now_ns(machine->env) - at_ns) / NS_PER_MS);
}

struct voter_progress api_voter_progress(const struct machine *machine, const struct quorum_voter_status *voter)
{
    return (struct voter_progress){
        .id = voter->id,
        .contact_age_ms = age_ms_of(machine, voter->last_contact_ns),
        .lacks_entries = metadata_log_end_at(&machine->log, voter->match_index) < machine->log.end_offset,
        .caught_up_age_ms = age_ms_of(machine, voter->last_caught_up_ns)};
}

/* The command and the console find the same in the response to DescribeQuorum. */
static void check_voters(const struct machine *machine, struct problems *problems)
{
    struct quorum_status status;

    machine_quorum_status(machine, &status);
    for (const struct quorum_voter_status *voter = status.voters; voter < status.voters + status.voter_count; voter++) {
        const struct voter_progress progress = api_voter_progress(machine, voter);

        if (voter->id != status.id) {
            problems_add_voter(problems, &progress);
        }
    }
}

static void check_listed_voters(const struct machine *machine, struct problems *problems)
{
    const struct quorum_options *options = &machine->options.quorum;

    if (machine->quorum == NULL || options->voter_count == 0 || machine_members(machine)->lineage == 0) {
        return;
    }
    bool same = members_voter_count(machine_members(machine)) == options->voter_count;

    for (int i = 0; i < options->voter_count && same; i++) {
        const struct quorum_member *member = members_find(machine_members(machine), options->voters[i].id);

        same = member != NULL && member->votes;
    }
    if (!same) {
        problems_add(problems, PROBLEM_VOTERS_OUTDATED,
                     "the voters have changed, and with an empty disk the controller could form a second quorum: "
                     "replace controller.quorum.voters by controller.quorum.bootstrap.servers in its file, and set "
                     "advertised.listeners (this notice stays until its next start)");
    }
}

static void explain_waiting_partition(const struct image *image, const struct topic_image *topic, int32_t index,
                                      const struct partition_image *row, struct problems *problems)
{
    if (restore_is_unplaced(row)) {
        problems_add(problems, PROBLEM_RESTORE_WAITS,
                     "the cluster was restored from the store, and %zu of the %d nodes that it waits for have "
                     "registered: start them, or run millrace config set cluster " RESTORE_NODES_KEY "=N",
                     image_broker_count(image), (int)image_restore_nodes(image));
    } else if (image_restored_partition(image, (struct topic_partition){topic_image_id(topic), index}).copy.size > 0) {
        problems_add(problems, PROBLEM_RESTORE_WAITS,
                     "the cluster was restored from the store, and partitions such as %.*s-%d are being downloaded: "
                     "the nodes log copy_download_failed if that fails",
                     STRING_ARGS(topic_image_name(topic)), index);
    } else {
        problems_add(problems, PROBLEM_RESTORE_WAITS,
                     "the metadata was restored, and partitions such as %.*s-%d wait for a replica's node or "
                     "disk; if their only replica is lost for good, delete the topic",
                     STRING_ARGS(topic_image_name(topic)), index);
    }
}

static void report_waiting_partition(const struct image *image, struct problems *problems)
{
    struct partition_image row;

    for (size_t i = 0; i < image_topic_count(image); i++) {
        const struct topic_image *topic = image_topic_at(image, i);

        for (int32_t j = 0; topic_image_partition(topic, j, &row); j++) {
            if (image_partition_awaits_restore(image, &row)) {
                explain_waiting_partition(image, topic, j, &row, problems);
                return;
            }
        }
    }
}

static void check_restore(const struct machine *machine, struct problems *problems)
{
    if (!machine->active) {
        return;
    }
    if (image_restore_is_pending(machine->image) && machine_restore_awaits(machine) >= 0) {
        problems_add(problems, PROBLEM_RESTORE_WAITS,
                     "the metadata was restored, and no leader is elected until node %d has been restarted; if it is "
                     "lost for good: millrace node remove %d --force",
                     machine_restore_awaits(machine), machine_restore_awaits(machine));
    } else if (image_restore_is_pending(machine->image)) {
        report_waiting_partition(machine->image, problems);
    } else {
        problems_add_restoring_topic(problems, machine->image);
    }
    problems_add_restore(problems, machine->image);
}

/* The metadata does not record the state of the only node's disk, or a hang of all disks. A node that waits for its
 * disk cannot answer `status` either, but its monitoring loop still reports to this controller. */
static void check_stuck_directories(const struct machine *machine, struct problems *problems)
{
    const struct heartbeat_table *table = &machine->heartbeats;

    for (const struct heartbeat *row = table->rows; row < table->rows + table->count; row++) {
        const struct stuck_directory *stuck = &row->stuck;

        if (stuck->state != DIRECTORY_HEALTHY && env_now_ns(machine->env) < row->disks_ns + table->session_timeout_ns &&
            image_directory_state(machine->image, row->broker_id, stuck->id) != stuck->state) {
            problems_add_directory(
                problems, (struct problem_subject){row->broker_id, string_of(stuck->path), stuck->id}, stuck->state);
        }
    }
}

/* Others may be unable to reach such a node, so only this controller can tell it from a dead one. */
static void check_waiting_nodes(const struct machine *machine, struct problems *problems)
{
    const struct heartbeat_table *table = &machine->heartbeats;

    for (const struct heartbeat *row = table->rows; row < table->rows + table->count; row++) {
        const struct broker_image *node = row->address_pending ? image_broker(machine->image, row->broker_id) : NULL;
        const uint64_t silent_ns = env_now_ns(machine->env) - row->contact_ns;

        if (node == NULL || !node->fenced || node->epoch != row->epoch || row->lost_ns > 0 ||
            silent_ns >= table->session_timeout_ns) {
            continue;
        }
        const int64_t left_ms = row->address_delay_ms - (int64_t)(silent_ns / NS_PER_MS);
        const struct string left =
            left_ms > 0 ? arena_format(problems->arena, " another %d s", (int)((left_ms + 999) / 1000)) : STRING("");

        problems_add_about(problems, PROBLEM_NODE_AWAITS_ADDRESS, (struct problem_subject){.server_id = row->broker_id},
                           "node %d runs and waits%s, until DNS gives its new address: it returns by itself",
                           row->broker_id, left.data);
    }
}

static void check_store(const struct machine *machine, struct problems *problems)
{
    const struct store_keeper_status status = store_keeper_status(machine->keeper);

    if (tier_ownership_of(machine->image).role == TIER_GUEST) {
        problems_add(problems, PROBLEM_STORE_GUEST, TIER_GUEST_NOTICE);
    }
    if (status.marker_error != NULL) {
        problems_add(problems, PROBLEM_STORE_UNUSABLE, "the controller cannot use the store: %s",
                     status.marker_error);
    } else if (status.backup_error != NULL) {
        problems_add(problems, PROBLEM_STORE_BACKUP_FAILED, "the metadata is not backed up to the store: %s",
                     status.backup_error);
    }
}

/* The checks of both a request and a scrape. */
static void check_controller(const struct machine *machine, struct problems *problems)
{
    problems_add_certificates(problems, machine->options.keystore, env_wall_ms(machine->env));
    problems_add_key_sets(problems, machine->options.credentials);
    problems_add_connections(problems, machine->options.gate);
    problems_add_restart(problems, machine->options.config, machine->env->disk);
    api_find_quorum_problems(machine, problems);
    check_quorum(machine, problems);
    check_listed_voters(machine, problems);
    check_restore(machine, problems);
    if (machine->active) {
        problems_add_directories(problems, machine->image);
        check_stuck_directories(machine, problems);
        check_waiting_nodes(machine, problems);
    }
    check_store(machine, problems);
    if (machine->balancer != NULL) {
        balancer_find_problems(machine->balancer, problems);
    }
    problems_add_security(problems, machine->options.config, machine->image, true);
}

void api_find_problems(const struct machine *machine, struct problems *problems)
{
    check_controller(machine, problems);
    check_disk_space(machine, problems);
    if (machine->active) {
        problems_add_offline_partitions(problems, machine->image);
        machine_names_find_problems(machine, problems);
    }
}

void api_note_problems(const struct machine *machine, struct audit_log *audit, struct problem_set *set)
{
    struct arena arena;
    struct problems problems = {.arena = &arena, .set = set};

    *set = (struct problem_set){0};
    if (machine->closing) {
        return;
    }
    arena_init(&arena, SIZE_MAX / 2);
    check_controller(machine, &problems);
    problems_add_audit(&problems, audit);
    if (machine->active) {
        check_voters(machine, &problems);
    }
    arena_deinit(&arena);
}
