/* See consume_group.h. */
#include "cli/consume/consume_group.h"

#include "cli/client/assignor.h"
#include "cli/client/groups.h"
#include "common/base/memory.h"
#include "common/wire/error.h"
#include "wire/heartbeat.h"
#include "wire/join_group.h"
#include "wire/leave_group.h"
#include "wire/offset_commit.h"
#include "wire/sync_group.h"

#define SESSION_MS 30000
/* The rebalance timeout; shorter than a command's default timeout for a response. */
#define REBALANCE_MS 20000
#define HEARTBEAT_NS (3 * NS_PER_SECOND)
#define COMMIT_NS NS_PER_SECOND
#define JOIN_PAUSE_MS 100
/* Joining a new group takes 3 s by default; a longer wait gets a note. */
#define JOIN_TOLD_NS (4 * NS_PER_SECOND)
/* A shorter timeout could end the join of an empty group, which the coordinator holds for three seconds by default. */
#define JOIN_MIN_MS 5000
/* The versions below have neither member epochs nor topic ids. */
#define JOIN_VERSION 5
#define SYNC_VERSION 3
#define HEARTBEAT_VERSION 3
#define LEAVE_VERSION 2 /* later versions list the members, which Kafka before 2.4 cannot read */
#define COMMIT_VERSION 7

struct consume_group {
    struct string name;
    char *member_id; /* "" before we have one */
    int32_t generation;
    /* For each of consume->partitions; -1: none. NULL until consume_group_resume has read the group's offsets: before
     * that the partitions' offsets are zero or come from --from, and committing them would overwrite the group's. */
    int64_t *committed;
    uint64_t heartbeat_ns;
    uint64_t commit_ns;
    bool unreachable; /* the coordinator is not asked any more; the command is ending */
    int16_t join_error; /* why the last attempt to join has failed; REBALANCE_IN_PROGRESS while the join is held */
};

/* Errors after which the member must rejoin the group. */
static bool must_rejoin(int16_t code)
{
    return code == ERROR_REBALANCE_IN_PROGRESS || code == ERROR_ILLEGAL_GENERATION ||
           code == ERROR_UNKNOWN_MEMBER_ID || code == ERROR_MEMBER_ID_REQUIRED;
}

static void set_member_id(struct consume_group *group, struct string id)
{
    memory_free(group->member_id);
    group->member_id = memory_copy_text(id.data, id.size);
}

/* A call to the group's coordinator. Returns the response, or NULL if there is none. */
static const void *call(struct consume *consume, int16_t key, int16_t version, const void *request, struct reply *reply)
{
    struct consume_group *group = consume->group;
    const bool held = key == API_JOIN_GROUP && consume->cli->timeout_ms < JOIN_MIN_MS;
    const struct kafka_call routed = {.route = {.kind = KAFKA_TO_GROUP, .name = group->name},
                                      .timeout_ms = held ? JOIN_MIN_MS : consume->cli->timeout_ms,
                                      .key = key,
                                      .version_max = version,
                                      .request = request,
                                      .retry = KAFKA_RETRY_UNAPPLIED};

    *reply = (struct reply){.done = false};
    if (!group->unreachable && session_call(consume->session, routed, reply) != STATUS_OK && !reply->call.sent) {
        group->unreachable = true;
        if (!consume->interrupted) {
            coordinator_complain(&reply->call, "consume as a member of the group");
            consume->failed = true;
        }
    }
    return reply_body(reply);
}

/* --- joining --- */

static const struct join_group_response *send_join(struct consume *consume, struct reply *reply)
{
    struct consume_group *group = consume->group;
    struct join_group_request_protocols protocol = {.name = STRING(ASSIGNOR_NAME)};
    struct join_group_request request;
    struct buffer metadata;

    buffer_init(&metadata);
    assignor_subscribe(consume->routes.topic, &metadata);
    protocol.metadata = buffer_bytes(&metadata);
    join_group_request_init(&request);
    request.group_id = group->name;
    request.session_timeout_ms = SESSION_MS;
    request.rebalance_timeout_ms = REBALANCE_MS;
    request.member_id = string_of(group->member_id);
    request.protocol_type = STRING("consumer");
    request.protocols = &protocol;
    request.protocols_count = 1;
    const struct join_group_response *body = call(consume, API_JOIN_GROUP, JOIN_VERSION, &request, reply);

    buffer_deinit(&metadata);
    return body;
}

/* Computes the assignments, as the group's leader. The caller frees them. */
static void assign(struct consume *consume, const struct join_group_response *joined, struct arena *arena,
                   struct assignor_member **members)
{
    const size_t count = (size_t)joined->members_count;
    struct assignor_topic *topics;
    size_t topic_count;

    *members = arena_need(arena, count + 1, sizeof(**members));
    for (size_t i = 0; i < count; i++) {
        (*members)[i].id = joined->members[i].member_id;
        (*members)[i].metadata = joined->members[i].metadata;
    }
    topics = assignor_topics(*members, count, arena, &topic_count);
    for (size_t i = 0; i < topic_count; i++) {
        struct routes routes;
        int16_t code;

        routes_init(&routes, topics[i].name);
        if (routes_refresh(consume->session, &routes, &code) == STATUS_OK && code == ERROR_NONE) {
            topics[i].partition_count = routes.partition_count;
        }
        routes_deinit(&routes);
    }
    assignor_range(*members, count, topics, topic_count);
}

/* SyncGroup: sends the assignments if this member is the leader, and receives its own. */
static const struct sync_group_response *send_sync(struct consume *consume, const struct join_group_response *joined,
                                                   struct reply *reply)
{
    const bool leads = string_equal(joined->leader, joined->member_id);
    struct assignor_member *members = NULL;
    struct sync_group_request request;
    struct arena arena;

    arena_init(&arena, SIZE_MAX / 2);
    sync_group_request_init(&request);
    request.group_id = consume->group->name;
    request.generation_id = joined->generation_id;
    request.member_id = string_of(consume->group->member_id);
    if (leads) {
        assign(consume, joined, &arena, &members);
        request.assignments_count = joined->members_count;
        request.assignments = arena_need(&arena, (size_t)joined->members_count, sizeof(*request.assignments));
        for (int32_t i = 0; i < joined->members_count; i++) {
            request.assignments[i].member_id = members[i].id;
            request.assignments[i].assignment = buffer_bytes(&members[i].assignment);
        }
    }
    const struct sync_group_response *body = call(consume, API_SYNC_GROUP, SYNC_VERSION, &request, reply);

    for (int32_t i = 0; i < request.assignments_count; i++) {
        buffer_deinit(&members[i].assignment);
    }
    arena_deinit(&arena);
    return body;
}

static bool take_partitions(struct consume *consume, struct bytes assignment)
{
    struct consume_group *group = consume->group;
    int32_t *partitions;
    struct arena arena;
    int32_t count;

    arena_init(&arena, SIZE_MAX / 2);
    count = assignor_partitions(assignment, consume->routes.topic, &arena, &partitions);
    if (count < 0) {
        cli_error("cannot parse the assignment received from group %.*s", STRING_ARGS(group->name));
        consume->failed = true;
        count = 0;
    }
    consume->partitions = memory_alloc_zero((size_t)count + 1, sizeof(*consume->partitions));
    for (int32_t i = 0; i < count; i++) {
        if (partitions[i] >= 0 && partitions[i] < consume->routes.partition_count) {
            consume->partitions[consume->partition_count++].index = partitions[i];
        }
    }
    consume_index_partitions(consume);
    arena_deinit(&arena);
    return !consume->failed;
}

/* One attempt; false: another one, unless it has failed. */
static bool join_once(struct consume *consume)
{
    struct consume_group *group = consume->group;
    struct reply joined;
    struct reply synced;
    const struct join_group_response *join = send_join(consume, &joined);
    int16_t code = join != NULL ? join->error_code : (int16_t)ERROR_NETWORK_EXCEPTION;
    bool done = false;

    if (code == ERROR_NONE || code == ERROR_MEMBER_ID_REQUIRED) {
        set_member_id(group, join->member_id);
    } else if (code == ERROR_UNKNOWN_MEMBER_ID) {
        set_member_id(group, STRING(""));
    }
    if (code == ERROR_NONE) {
        const struct sync_group_response *sync = send_sync(consume, join, &synced);

        group->generation = join->generation_id;
        code = sync != NULL ? sync->error_code : (int16_t)ERROR_NETWORK_EXCEPTION;
        done = code == ERROR_NONE && take_partitions(consume, sync->assignment);
        reply_deinit(&synced);
    }
    if (joined.call.status == STATUS_TIMEOUT || must_rejoin(code)) {
        group->join_error = ERROR_REBALANCE_IN_PROGRESS;
    } else {
        group->join_error = code;
    }
    if (code != ERROR_NONE && !must_rejoin(code) && !kafka_error_retriable(code) && !consume->failed) {
        cli_resource_error("cannot join the group", (struct named_resource){ACL_GROUP, group->name},
                           "the group coordinator", code, STRING_NULL);
        consume->failed = true;
    }
    reply_deinit(&joined);
    return done;
}

static void tell_waiting(void *context)
{
    const struct consume *consume = context;
    const struct kafka_call *running = consume->session->running;
    int16_t error = consume->group->join_error;

    if (running != NULL && running->status != STATUS_OK) {
        error = kafka_call_error(running);
    }
    cli_note("waiting to join group %.*s: %s", STRING_ARGS(consume->group->name), kafka_error_name(error));
}

/* A rebalance may wait minutes for other members, so only an explicit --timeout limits that. */
static void join_in_time(struct consume *consume)
{
    struct consume_group *group = consume->group;
    struct env *env = consume->session->env;
    const uint64_t timeout_ns = consume->cli->timeout_ms * NS_PER_MS;
    uint64_t deadline_ns = env_now_ns(env) + timeout_ns;
    struct env_timer note;

    group->join_error = ERROR_REBALANCE_IN_PROGRESS;
    env_timer_init(&note, tell_waiting, consume);
    env_timer_start(env, &note, JOIN_TOLD_NS);
    while (!consume_stopped(consume) && !join_once(consume) && !consume_stopped(consume)) {
        if (group->join_error == ERROR_REBALANCE_IN_PROGRESS && !arguments_has(&consume->cli->arguments, "timeout")) {
            deadline_ns = env_now_ns(env) + timeout_ns;
        } else if (env_now_ns(env) >= deadline_ns) {
            cli_resource_error("cannot join the group in time", (struct named_resource){ACL_GROUP, group->name},
                               "the group coordinator", group->join_error, STRING_NULL);
            consume->failed = true;
        }
        session_sleep(consume->session, JOIN_PAUSE_MS);
    }
    env_timer_stop(env, &note);
}

bool consume_group_join(struct consume *consume, const char *name)
{
    if (consume->group == NULL) {
        consume->group = memory_alloc_zero(1, sizeof(*consume->group));
        consume->group->name = string_of(name);
        set_member_id(consume->group, STRING(""));
    }
    /* Pending responses for the previous partitions are ignored. */
    memory_free(consume->partitions);
    memory_free(consume->group->committed);
    consume->group->committed = NULL;
    consume->partitions = NULL;
    consume->partition_count = 0;
    consume->index_count = 0;
    join_in_time(consume);
    consume->group->heartbeat_ns = env_now_ns(consume->session->env);
    consume->group->commit_ns = consume->group->heartbeat_ns;
    return !consume->failed;
}

bool consume_group_resume(struct consume *consume)
{
    struct group_positions positions;
    bool overruled = false;

    if (!group_positions_fetch(consume->session, consume->group->name, &positions)) {
        return false;
    }
    consume->group->committed = memory_alloc_zero(consume->partition_count + 1, sizeof(int64_t));
    for (size_t i = 0; i < consume->partition_count; i++) {
        consume->group->committed[i] = -1;
    }
    for (size_t i = 0; i < positions.count; i++) {
        const struct lag_position *row = &positions.rows[i];
        struct consume_partition *partition = consume_find_partition(consume, row->partition);

        if (partition != NULL && row->facts.committed >= 0 && string_equal(row->topic, consume->routes.topic)) {
            overruled = overruled || partition->offset != row->facts.committed;
            partition->offset = row->facts.committed;
            consume->group->committed[partition - consume->partitions] = row->facts.committed;
        }
    }
    group_positions_free(&positions);
    if (overruled && consume->positions->has_start && !consume->told_overruled) {
        consume->told_overruled = true;
        cli_note("group %.*s continues at its committed offsets; --from applies only where it has none",
                 STRING_ARGS(consume->group->name));
        cli_hint("leave out --group, or move the group first: millrace group seek %.*s %.*s --to POSITION",
                 STRING_ARGS(consume->group->name), STRING_ARGS(consume->routes.topic));
    }
    return true;
}

/* --- reading --- */

/* Commits the offsets of the records that were printed. Returns the error code. */
static int16_t commit(struct consume *consume)
{
    struct consume_group *group = consume->group;
    struct offset_commit_request_topics topic;
    struct offset_commit_request request;
    struct reply reply;
    int16_t code = ERROR_NONE;

    consume_flush(consume);
    if (consume->closed) {
        return ERROR_NONE; /* the offsets have passed records that were not written */
    }
    offset_commit_request_init(&request);
    offset_commit_request_topics_init(&topic);
    request.group_id = group->name;
    request.generation_id_or_member_epoch = group->generation;
    request.member_id = string_of(group->member_id);
    request.topics = &topic;
    request.topics_count = 1;
    topic.name = consume->routes.topic;
    topic.partitions = memory_alloc_zero(consume->partition_count + 1, sizeof(*topic.partitions));
    for (size_t i = 0; i < consume->partition_count; i++) {
        if (consume->partitions[i].offset != group->committed[i]) {
            struct offset_commit_request_topics_partitions *row = &topic.partitions[topic.partitions_count++];

            offset_commit_request_topics_partitions_init(row);
            row->partition_index = consume->partitions[i].index;
            row->committed_offset = consume->partitions[i].offset;
        }
    }
    if (topic.partitions_count > 0) {
        const void *body = call(consume, API_OFFSET_COMMIT, COMMIT_VERSION, &request, &reply);

        code = body != NULL ? group_commit_error(body) : (int16_t)ERROR_NETWORK_EXCEPTION;
        reply_deinit(&reply);
    }
    for (size_t i = 0, next = 0; code == ERROR_NONE && next < (size_t)topic.partitions_count; i++) {
        if (consume->partitions[i].index == topic.partitions[next].partition_index) {
            group->committed[i] = topic.partitions[next++].committed_offset;
        }
    }
    memory_free(topic.partitions);
    return code;
}

bool consume_group_tend(struct consume *consume)
{
    struct consume_group *group = consume->group;
    const uint64_t now_ns = env_now_ns(consume->session->env);
    struct heartbeat_request request;
    struct reply reply;

    if (now_ns >= group->commit_ns + COMMIT_NS) {
        group->commit_ns = now_ns;
        (void)commit(consume); /* the heartbeat reports the cause of a failure */
    }
    if (now_ns < group->heartbeat_ns + HEARTBEAT_NS) {
        return true;
    }
    group->heartbeat_ns = now_ns;
    heartbeat_request_init(&request);
    request.group_id = group->name;
    request.generation_id = group->generation;
    request.member_id = string_of(group->member_id);
    const struct heartbeat_response *body = call(consume, API_HEARTBEAT, HEARTBEAT_VERSION, &request, &reply);
    /* After a revocation, the attempt to rejoin reports the denial and ends the command. */
    const bool rejoin =
        body != NULL && (must_rejoin(body->error_code) || body->error_code == ERROR_GROUP_AUTHORIZATION_FAILED);

    reply_deinit(&reply);
    if (!rejoin) {
        return true;
    }
    (void)commit(consume);
    return false;
}

void consume_group_leave(struct consume *consume)
{
    struct consume_group *group = consume->group;
    const struct leave_group_request request = {.group_id = group->name, .member_id = string_of(group->member_id)};
    struct reply reply;

    if (group->committed != NULL && commit(consume) != ERROR_NONE) {
        cli_note("the final offset commit failed: the group may read the last records again");
    }
    group->unreachable = group->unreachable || request.member_id.size == 0; /* it has never been a member */
    (void)call(consume, API_LEAVE_GROUP, LEAVE_VERSION, &request, &reply);
    reply_deinit(&reply);
    memory_free(group->member_id);
    memory_free(group->committed);
    memory_free(group);
    consume->group = NULL;
}
