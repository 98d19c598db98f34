/* Part `group_admin`: an administrator commits offsets for groups without members during the storm, and deletes some
 * of the groups and offsets again.
 *
 *     A1 in the calm spell, what was committed is there and its group is listed once; what was deleted is gone
 *     A2 a group with a member cannot be deleted, nor can the offsets of a topic that the member subscribes to
 *     A3 offsets expire by the rule of docs/consumer-groups.md: not earlier, and within EXPIRY_NS
 *
 * For A3 the servers' clocks advance by hours after all other audits, so this part is the last one. */
#include "common/wire/error.h"
#include "tests/sim/clients/caller.h"
#include "tests/sim/clocks.h"
#include "tests/sim/groups/offset_batch.h"
#include "tests/sim/situations.h"
#include "tests/sim/world/process.h"
#include "wire/consumer_group_heartbeat.h"
#include "wire/delete_groups.h"
#include "wire/join_group.h"
#include "wire/leave_group.h"
#include "wire/list_groups.h"
#include "wire/offset_delete.h"
#include "wire/streams_group_heartbeat.h"
#include "wire/sync_group.h"

#include <inttypes.h>
#include <stdio.h>

#define GROUPS_MAX 16
#define PACE_MOST_NS (800 * NS_PER_MS)
/* Longer than all the storm's clock jumps. */
#define RETENTION_MINUTES 360
#define RETENTION_MS (RETENTION_MINUTES * INT64_C(60000))
#define SWEEP_MS 400
/* An offset or a group that is due has gone within this time. The jump of the clocks rolls all segments at once, and
 * a slow disk needs seconds for their syncs. */
#define EXPIRY_NS (15 * NS_PER_SECOND)
/* One round of heartbeats reports the clocks, and the next one tells each node what they agree on. */
#define AGREEMENT_NS (5 * NS_PER_SECOND)
#define SWEEPS_NS (2 * SWEEP_MS * NS_PER_MS)
/* The last version of OffsetCommit with a retention time. */
#define RETENTION_VERSION 4
#define MEMBER_TIMEOUT_MS 20000
#define MEMBER_ID STRING("visitor")
#define EXPIRING_OFFSET 1000

SITUATIONS("deleted group stays deleted", "deleted offset stays deleted", "offset with its own retention expires",
           "offsets of a classic group expire", "offsets of a consumer group expire",
           "offsets of a streams group expire", "coordinator restarts before an expiry");

enum fate { KEPT, GROUP_DELETED, OFFSET_DELETED, SHORT_LIVED };
enum member_type { CLASSIC, CONSUMER, STREAMS };

/* It has offsets for partition 0 of storm and of trim. */
struct managed_group {
    enum fate fate;
    bool committed;
    /* A commit may arrive after the deletion, or a deposed coordinator may have said that there was nothing to
     * delete. */
    bool unsure;
};

struct group_admin {
    struct scene *scene;
    struct caller caller;
    struct offset_batch batch;
    struct managed_group groups[GROUPS_MAX];
    int finished; /* groups; the next one is being worked on */
    struct offset_delete_request_topics_partitions delete_partition;
    struct offset_delete_request_topics delete_topic;
    enum member_type member_type;
    char member_id[2 * CALLER_GROUP_SIZE];
};

/* --- requests --- */

/* Fills the batch. False while the topics do not exist. */
static bool admin_batch(struct group_admin *admin, int64_t offset)
{
    const struct ledger_topic *storm = ledger_find_name(&admin->scene->ledger, "storm");
    const struct ledger_topic *trim = ledger_find_name(&admin->scene->ledger, "trim");

    admin->batch.count = 0;
    offset_batch_add(&admin->batch, storm, 0, offset);
    offset_batch_add(&admin->batch, trim, 0, offset);
    return storm != NULL && trim != NULL;
}

static struct offset_delete_request admin_offset_deletion(struct group_admin *admin, const char *topic)
{
    admin->delete_topic = (struct offset_delete_request_topics){
        .name = string_of(topic), .partitions = &admin->delete_partition, .partitions_count = 1};
    return (struct offset_delete_request){
        .group_id = string_of(admin->caller.group), .topics = &admin->delete_topic, .topics_count = 1};
}

static int16_t offset_delete_error(const void *message)
{
    const struct offset_delete_response *response = message;

    if (response == NULL) {
        return CALLER_NO_RESPONSE;
    }
    return response->error_code != ERROR_NONE ? response->error_code : response->topics[0].partitions[0].error_code;
}

static int16_t delete_groups_error(const void *message)
{
    const struct delete_groups_response *response = message;

    return response != NULL ? response->results[0].error_code : CALLER_NO_RESPONSE;
}

#define ERROR_OF(api)                                                 \
    static int16_t api##_error(const void *response)                  \
    {                                                                 \
        return ((const struct api##_response *)response)->error_code; \
    }
ERROR_OF(list_groups)
ERROR_OF(join_group)
ERROR_OF(sync_group)
ERROR_OF(leave_group)
ERROR_OF(consumer_group_heartbeat)
ERROR_OF(streams_group_heartbeat)

/* --- in the storm --- */

static void admin_select(struct group_admin *admin, int number)
{
    caller_set_group(&admin->caller, "managed-%d", number);
}

static void admin_next_group(struct group_admin *admin)
{
    admin_select(admin, ++admin->finished);
}

static void commit_done(void *context, const void *response)
{
    struct group_admin *admin = context;
    struct managed_group *group = &admin->groups[admin->finished];

    (void)caller_retries(&admin->caller, offset_commit_error(response));
    offset_batch_committed(&admin->batch, response);
    group->unsure = group->unsure || response == NULL;
    group->committed = admin->batch.rows[0].error == ERROR_NONE && admin->batch.rows[1].error == ERROR_NONE;
    if (group->committed && (group->fate == KEPT || group->fate == SHORT_LIVED)) {
        admin_next_group(admin);
    }
}

static void delete_done(void *context, const void *response)
{
    struct group_admin *admin = context;
    struct managed_group *group = &admin->groups[admin->finished];
    const int16_t error = group->fate == GROUP_DELETED ? delete_groups_error(response) : offset_delete_error(response);

    group->unsure = group->unsure || error != ERROR_NONE;
    if (!caller_retries(&admin->caller, error)) {
        admin_next_group(admin);
    }
}

static void admin_commit(struct group_admin *admin, struct rpc_client *rpc, enum fate fate)
{
    struct offset_commit_request *request = offset_batch_commit(&admin->batch, admin->caller.group);
    const int32_t version_most = fate == SHORT_LIVED ? RETENTION_VERSION : OFFSET_VERSION_MAX;

    request->retention_time_ms = fate == SHORT_LIVED ? caller_draw(&admin->caller, 0, 5000) : -1;
    caller_send(&admin->caller, rpc, API_OFFSET_COMMIT, (int16_t)caller_draw(&admin->caller, 2, version_most), request,
                commit_done);
}

static void admin_act(void *context)
{
    struct group_admin *admin = context;
    struct string name = string_of(admin->caller.group);
    struct managed_group *group;
    struct rpc_client *rpc;

    if (admin->finished == GROUPS_MAX || !admin_batch(admin, admin->finished)) {
        return;
    }
    group = &admin->groups[admin->finished];
    rpc = caller_coordinator(&admin->caller);
    if (rpc == NULL) {
        group->unsure = group->unsure || group->committed;
    } else if (!group->committed) {
        admin_commit(admin, rpc, group->fate);
    } else if (group->fate == GROUP_DELETED) {
        const struct delete_groups_request request = {.groups_names = &name, .groups_names_count = 1};

        caller_send(&admin->caller, rpc, API_DELETE_GROUPS, (int16_t)caller_draw(&admin->caller, 0, 3), &request,
                    delete_done);
    } else {
        const struct offset_delete_request request = admin_offset_deletion(admin, "trim");

        caller_send(&admin->caller, rpc, API_OFFSET_DELETE, 0, &request, delete_done);
    }
}

/* --- in the calm spell --- */

static bool admin_fails(const struct group_admin *admin, const char *what)
{
    sim_fail(admin->scene->world, "group %s: %s", admin->caller.group, what);
    return false;
}

/* Asks the coordinator, whose response must have the code `expected`. */
static const void *admin_expect(struct group_admin *admin, int16_t key, int16_t version, const void *request,
                                int16_t (*error_of)(const void *response), int16_t expected)
{
    const void *response = caller_ask_coordinator(&admin->caller, key, version, request, error_of);

    if (response != NULL && error_of(response) != expected) {
        sim_fail(admin->scene->world, "group %s: %s gets %s instead of %s", admin->caller.group, api_find(key)->name,
                 kafka_error_name(error_of(response)), kafka_error_name(expected));
        return NULL;
    }
    return response;
}

/* Fetches into the batch: by partition, or all offsets of the group. */
static bool admin_fetch(struct group_admin *admin)
{
    const int16_t version = (int16_t)caller_draw(&admin->caller, 1, OFFSET_VERSION_MAX);
    struct offset_fetch_request *request;
    const void *response;

    (void)admin_batch(admin, -1);
    request = offset_batch_fetch(&admin->batch, admin->caller.group, version);
    if (version > 1 && caller_chance(&admin->caller, 2)) {
        *(request->groups_count > 0 ? &request->groups->topics_count : &request->topics_count) = -1;
    }
    response = admin_expect(admin, API_OFFSET_FETCH, version, request, offset_fetch_error, ERROR_NONE);
    offset_batch_fetched(&admin->batch, response);
    return response != NULL;
}

/* Fails unless the offsets are these, or become these within `limit_ns`. */
static bool admin_finds(struct group_admin *admin, int64_t storm, int64_t trim, uint64_t limit_ns, const char *when)
{
    struct sim_world *world = admin->scene->world;
    const uint64_t end_ns = sim_now_ns(world) + limit_ns;
    const struct offset_row *rows = admin->batch.rows;

    while (admin_fetch(admin)) {
        if (rows[0].offset == storm && rows[1].offset == trim) {
            return true;
        }
        if (sim_now_ns(world) >= end_ns) {
            sim_fail(world, "%s, group %s has the offsets %" PRId64 " and %" PRId64 " instead of %" PRId64
                     " and %" PRId64, when, admin->caller.group, rows[0].offset, rows[1].offset, storm, trim);
            return false;
        }
        sim_run_for(world, SWEEP_MS * NS_PER_MS);
    }
    return false;
}

/* How often the nodes list the group. */
static int admin_count_listed(struct group_admin *admin)
{
    struct string state = STRING("empty");
    const int16_t version = (int16_t)caller_draw(&admin->caller, 0, 5);
    const struct list_groups_request request = {.states_filter = &state, .states_filter_count = version >= 4 ? 1 : 0};
    int count = 0;

    for (unsigned i = 0; i < cluster_node_count(admin->scene->cluster); i++) {
        const struct list_groups_response *response =
            cluster_node_running(admin->scene->cluster, i) == NULL
                ? NULL
                : caller_ask(&admin->caller, admin->scene->hosts[i], CLUSTER_NODE_PORT, API_LIST_GROUPS, version,
                             &request, list_groups_error);

        for (int32_t k = 0; response != NULL && k < response->groups_count; k++) {
            count += string_is(response->groups[k].group_id, admin->caller.group) ? 1 : 0;
        }
    }
    return count;
}

/* The nodes are asked one after the other, and a coordinator may move in between; hence the repetition. */
static bool admin_lists(struct group_admin *admin, int expected)
{
    struct sim_world *world = admin->scene->world;
    const uint64_t end_ns = sim_now_ns(world) + sim_bound_ns(world, EXPIRY_NS);

    while (admin_count_listed(admin) != expected) {
        if (sim_now_ns(world) >= end_ns || sim_failure(world) != NULL) {
            return admin_fails(admin, expected == 0 ? "it is still listed" : "it is not listed exactly once");
        }
        sim_run_for(world, SWEEP_MS * NS_PER_MS);
    }
    return true;
}

/* A1. */
static bool admin_verify(struct group_admin *admin, int number)
{
    const struct managed_group *group = &admin->groups[number];

    admin_select(admin, number);
    if (group->fate == KEPT) {
        return admin_finds(admin, number, number, 0, "after the storm") && admin_lists(admin, 1);
    }
    if (group->unsure || group->fate == SHORT_LIVED) {
        return true;
    }
    if (group->fate == GROUP_DELETED) {
        sim_reached(admin->scene->world, "deleted group stays deleted");
        return admin_finds(admin, -1, -1, 0, "after DeleteGroups") && admin_lists(admin, 0);
    }
    sim_reached(admin->scene->world, "deleted offset stays deleted");
    return admin_finds(admin, number, -1, 0, "after OffsetDelete");
}

static bool admin_quiet(struct scene *scene, void *state)
{
    struct group_admin *admin = state;
    bool well = caller_take_over(&admin->caller);

    (void)scene;
    for (int i = 0; well && i < admin->finished; i++) {
        well = admin_verify(admin, i);
    }
    return well;
}

/* --- a member that subscribes to storm --- */

/* Returns the error of SyncGroup, or CALLER_NO_RESPONSE after a failure. `*moved`: another node has responded to it
 * than to JoinGroup. */
static int16_t classic_join_once(struct group_admin *admin, bool *moved)
{
    static const char subscription[] = "\0\0" "\0\0\0\1" "\0\5storm" "\xff\xff\xff\xff";
    struct join_group_request_protocols protocol = {.name = STRING("range"),
                                                    .metadata = bytes_of(subscription, sizeof(subscription) - 1)};
    const struct join_group_request join = {.group_id = string_of(admin->caller.group),
                                            .session_timeout_ms = MEMBER_TIMEOUT_MS,
                                            .rebalance_timeout_ms = MEMBER_TIMEOUT_MS,
                                            .member_id = STRING(""),
                                            .protocol_type = STRING("consumer"),
                                            .protocols = &protocol,
                                            .protocols_count = 1};
    const struct join_group_response *joined =
        admin_expect(admin, API_JOIN_GROUP, 3, &join, join_group_error, ERROR_NONE);
    struct sync_group_request sync = {.group_id = join.group_id};
    char host[sizeof(admin->caller.host)];
    const void *synced;

    if (joined == NULL) {
        return CALLER_NO_RESPONSE;
    }
    snprintf(admin->member_id, sizeof(admin->member_id), "%.*s", STRING_ARGS(joined->member_id));
    sync.member_id = string_of(admin->member_id);
    sync.generation_id = joined->generation_id;
    memcpy(host, admin->caller.host, sizeof(host));
    synced = caller_ask_coordinator(&admin->caller, API_SYNC_GROUP, 2, &sync, sync_group_error);
    *moved = strcmp(host, admin->caller.host) != 0;
    return synced != NULL ? sync_group_error(synced) : CALLER_NO_RESPONSE;
}

/* A member is stored with its first assignment, so a coordinator that takes over before that does not know it. */
static bool classic_join(struct group_admin *admin)
{
    bool moved = false;
    int16_t error = classic_join_once(admin, &moved);

    if (error == ERROR_UNKNOWN_MEMBER_ID && moved) {
        error = classic_join_once(admin, &moved);
    }
    return error == ERROR_NONE || admin_fails(admin, "a member cannot join");
}

static bool classic_leave(struct group_admin *admin)
{
    const struct leave_group_request request = {.group_id = string_of(admin->caller.group),
                                                .member_id = string_of(admin->member_id)};

    return caller_ask_coordinator(&admin->caller, API_LEAVE_GROUP, 2, &request, leave_group_error) != NULL;
}

static bool consumer_heartbeat(struct group_admin *admin, int32_t epoch)
{
    struct string topic = STRING("storm");
    const struct consumer_group_heartbeat_request request = {.group_id = string_of(admin->caller.group),
                                                             .member_id = MEMBER_ID,
                                                             .member_epoch = epoch,
                                                             .rebalance_timeout_ms = MEMBER_TIMEOUT_MS,
                                                             .subscribed_topic_names = &topic,
                                                             .subscribed_topic_names_count = 1};

    return caller_ask_coordinator(&admin->caller, API_CONSUMER_GROUP_HEARTBEAT, 1, &request,
                                  consumer_group_heartbeat_error) != NULL;
}

static bool streams_heartbeat(struct group_admin *admin, int32_t epoch)
{
    struct string topic = STRING("storm");
    struct streams_group_topology_value_subtopologies part = {
        .subtopology_id = STRING("0"), .source_topics = &topic, .source_topics_count = 1};
    struct streams_group_topology_value topology = {.subtopologies = &part, .subtopologies_count = 1};
    const struct streams_group_heartbeat_request request = {.group_id = string_of(admin->caller.group),
                                                            .member_id = MEMBER_ID,
                                                            .member_epoch = epoch,
                                                            .rebalance_timeout_ms = MEMBER_TIMEOUT_MS,
                                                            .topology = epoch == 0 ? &topology : NULL,
                                                            .process_id = MEMBER_ID,
                                                            .task_offsets_count = -1,
                                                            .task_end_offsets_count = -1};

    return caller_ask_coordinator(&admin->caller, API_STREAMS_GROUP_HEARTBEAT, 0, &request,
                                  streams_group_heartbeat_error) != NULL;
}

/* A leave may be refused: the member's session may have ended. */
static bool member_move(struct group_admin *admin, bool joins)
{
    if (admin->member_type == CLASSIC) {
        return joins ? classic_join(admin) : classic_leave(admin);
    }
    return (admin->member_type == CONSUMER ? consumer_heartbeat : streams_heartbeat)(admin, joins ? 0 : -1);
}

/* --- expiry --- */

/* Sets the wall clocks of all servers to `percent` of the retention time after the latest time that any of them has
 * shown. An offset that was committed before a clock jumped back has a timestamp in the future. */
static void clocks_advance(const struct scene *scene, int percent)
{
    clocks_set_to(scene->cluster, clocks_peak_ms(scene->cluster) + RETENTION_MS * percent / 100);
    sim_say(scene->world, "the servers' clocks advance by %d %% of offsets.retention.minutes", percent);
    sim_run_for(scene->world, AGREEMENT_NS);
}

/* The next coordinator has only the log to tell it when the group became empty. */
static bool coordinator_restart(struct group_admin *admin)
{
    struct scene *scene = admin->scene;

    sim_reached(scene->world, "coordinator restarts before an expiry");
    sim_process_crash(sim_process_find(scene->world, admin->caller.host), SIM_KILL);
    sim_run_for(scene->world, SWEEPS_NS);
    return scene_wait(scene, cluster_ready, scene->cluster, "a node restarts") && admin_fetch(admin);
}

/* A2. */
static bool admin_cannot_delete(struct group_admin *admin)
{
    struct string name = string_of(admin->caller.group);
    const struct delete_groups_request group = {.groups_names = &name, .groups_names_count = 1};
    const struct offset_delete_request offset = admin_offset_deletion(admin, "storm");

    return admin_expect(admin, API_DELETE_GROUPS, 3, &group, delete_groups_error, ERROR_NON_EMPTY_GROUP) != NULL &&
           admin_expect(admin, API_OFFSET_DELETE, 0, &offset, offset_delete_error, ERROR_GROUP_SUBSCRIBED_TO_TOPIC) !=
               NULL;
}

static bool offsets_last(struct group_admin *admin, int64_t storm, int64_t trim, const char *when)
{
    sim_run_for(admin->scene->world, SWEEPS_NS);
    return admin_finds(admin, storm, trim, 0, when);
}

/* A3, while the group has a member. */
static bool expiry_with_member(struct group_admin *admin)
{
    (void)admin_batch(admin, EXPIRING_OFFSET);
    clocks_advance(admin->scene, 0);
    if (admin_expect(admin, API_OFFSET_COMMIT, OFFSET_VERSION_MAX,
                     offset_batch_commit(&admin->batch, admin->caller.group), offset_commit_error,
                     ERROR_NONE) == NULL) {
        return false;
    }
    clocks_advance(admin->scene, 95);
    if (!offsets_last(admin, EXPIRING_OFFSET, EXPIRING_OFFSET, "before the retention time after the commit") ||
        !member_move(admin, true) || !admin_cannot_delete(admin)) {
        return false;
    }
    clocks_advance(admin->scene, 10);
    /* Only a classic member chooses its session timeout. A slow join can use up the session of another member. */
    if (admin->member_type != CLASSIC && !member_move(admin, true)) {
        return false;
    }
    return admin_finds(admin, EXPIRING_OFFSET, -1, EXPIRY_NS, "with a member that subscribes to the first topic") &&
           member_move(admin, false);
}

/* A3, after the last member has left. */
static bool expiry_without_member(struct group_admin *admin)
{
    /* LeaveGroup is acknowledged before the empty group is written. */
    sim_run_for(admin->scene->world, SWEEPS_NS);
    if (caller_chance(&admin->caller, 3) && !coordinator_restart(admin)) {
        return false;
    }
    clocks_advance(admin->scene, 95);
    if (!offsets_last(admin, EXPIRING_OFFSET, -1, "before the retention time after the last member left")) {
        return false;
    }
    clocks_advance(admin->scene, 10);
    return admin_finds(admin, -1, -1, EXPIRY_NS, "after the retention time") && admin_lists(admin, 0);
}

static bool admin_audit(struct scene *scene, void *state)
{
    static const char *const situations[] = {"offsets of a classic group expire", "offsets of a consumer group expire",
                                             "offsets of a streams group expire"};
    struct group_admin *admin = state;
    bool well = true;

    admin->member_type = (enum member_type)caller_draw(&admin->caller, CLASSIC, STREAMS);
    sim_reached(scene->world, situations[admin->member_type]);
    /* Those with their own retention time are due now, and the others are not. */
    clocks_advance(scene, 1);
    for (int i = 0; well && i < admin->finished; i++) {
        if (admin->groups[i].fate == SHORT_LIVED && !admin->groups[i].unsure) {
            sim_reached(scene->world, "offset with its own retention expires");
            admin_select(admin, i);
            well = admin_finds(admin, -1, -1, EXPIRY_NS, "after the retention time of its commit");
        }
    }
    caller_set_group(&admin->caller, "expiring");
    return well && expiry_with_member(admin) && expiry_without_member(admin);
}

/* --- the part --- */

static bool admin_configure(struct scene *scene, void *state)
{
    (void)state;
    /* The roster takes generations for unique, but they start again when the sweep has deleted an empty group. */
    if (scene_state(scene, "group") != NULL) {
        return false;
    }
    /* Another part advances the clocks while its clients go on. */
    for (const char *const *at = scene->node_settings.list; *at != NULL; at++) {
        if (strstr(*at, "offsets.retention.minutes=") == *at) {
            return false;
        }
    }
    scene_set(&scene->node_settings, "offsets.retention.minutes=%d", RETENTION_MINUTES);
    scene_set(&scene->node_settings, "offsets.retention.check.interval.ms=%d", SWEEP_MS);
    return true;
}

static void admin_open(struct scene *scene, void *state)
{
    struct group_admin *admin = state;
    const struct caller_options options = {
        .scene = scene, .pace_most_ns = PACE_MOST_NS, .act = admin_act, .context = admin};

    admin->scene = scene;
    caller_add(&admin->caller, "group-admin", 1, &options);
    admin_select(admin, 0);
    for (int i = 0; i < GROUPS_MAX; i++) {
        admin->groups[i].fate = (enum fate)caller_draw(&admin->caller, KEPT, SHORT_LIVED);
    }
}

const struct scene_part part_group_admin = {.name = "group_admin",
                                            .percent = 40,
                                            .size = sizeof(struct group_admin),
                                            .configure = admin_configure,
                                            .open = admin_open,
                                            .quiet = admin_quiet,
                                            .audit = admin_audit};
