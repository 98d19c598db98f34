/* See member.h. */
#include "tests/sim/groups/member.h"

#include "common/base/endian.h"
#include "common/base/memory.h"
#include "common/batch/record_batch.h"
#include "common/wire/error.h"
#include "tests/sim/checkers/excuses.h"
#include "tests/sim/clients/agent.h"
#include "tests/sim/session_proof.h"
#include "wire/fetch.h"
#include "wire/find_coordinator.h"
#include "wire/heartbeat.h"
#include "wire/join_group.h"
#include "wire/leave_group.h"
#include "wire/offset_commit.h"
#include "wire/offset_fetch.h"
#include "wire/sync_group.h"

#include <stdio.h>

#define GROUP_ID STRING("readers")
#define PROTOCOL STRING("by turns")
#define SESSION_MS 2000
#define SESSION_NS (SESSION_MS * NS_PER_MS)
#define HEARTBEAT_NS (500 * NS_PER_MS)
#define PACE_MOST_NS (400 * NS_PER_MS)
#define VERSION_MAX 10 /* of all requests but Fetch */
#define FETCH_VERSION_MAX 17
#define FETCH_BYTES 20000
#define WAIT_MS 50
/* The consumer protocol's own encoding, for one topic. */
#define SUBSCRIPTION_SIZE (2 + 4 + 2 + sizeof(ROSTER_TOPIC) - 1 + 4)
#define ASSIGNMENT_COUNT_AT (2 + 4 + 2 + sizeof(ROSTER_TOPIC) - 1)
#define ASSIGNMENT_SIZE_MAX (ASSIGNMENT_COUNT_AT + 4 + 4 * LEDGER_PARTITIONS_MAX + 8)
#define INSTANCE_SIZE 16
#define DOUBTS_MOST 4
#define NO_ANSWER INT16_MIN

enum phase { FIND, JOIN, SYNC, RESUME, WORK };

struct member_run {
    struct member *member;
    struct roster *roster;
    struct agent agent;
    struct env_timer timer;
    struct rpc_call call;
    bool pending;
    enum phase phase;
    char instance[INSTANCE_SIZE];
    char host[NET_HOST_MAX + 1]; /* the coordinator */
    uint16_t port;
    struct roster_identity self;
    bool working;    /* it has an assignment, and has not heard that it is an old one */
    bool leads;
    int32_t dealt;   /* partitions that the present generation covers */
    uint32_t owned;  /* a bit for each */
    int64_t positions[LEDGER_PARTITIONS_MAX];
    int32_t partition; /* that is being read */
    uint64_t heard_ns;
    uint64_t sent_ns; /* of the present request, in the world's time */
    uint64_t beat_ns; /* when the last accepted heartbeat of the calm spell was sent; 0: none in this generation */
    struct session_proof session;
    bool proven;      /* its last commit was taken: the coordinator knows its members */
    unsigned doubted; /* since then a heartbeat of nobody was answered well so many times */
    /* What JoinGroup told a leader: who gets how much. */
    int32_t share_count;
    struct share {
        char member_id[ROSTER_ID_SIZE];
        uint8_t assignment[ASSIGNMENT_SIZE_MAX];
        size_t size;
    } shares[ROSTER_MEMBERS_MAX * 2];
    /* What the present request is held against. */
    struct roster_identity as; /* a commit's */
    bool fenced;               /* it must be refused */
    int64_t sent[LEDGER_PARTITIONS_MAX]; /* offsets to commit; -1: none */
    int64_t floors[LEDGER_PARTITIONS_MAX];
};

static struct string member_id(const struct roster_identity *identity)
{
    return string_of(identity->member_id);
}

static struct string instance_id(const struct member_run *run)
{
    return run->member->options.fixed ? string_of(run->instance) : STRING_NULL;
}

static void identity_take(struct roster_identity *identity, struct string id)
{
    snprintf(identity->member_id, sizeof(identity->member_id), "%.*s", (int)id.size, id.data);
}

static struct rpc_client *member_coordinator(struct member_run *run)
{
    return agent_reach(&run->agent, string_of(run->host), run->port);
}

static void member_send(struct member_run *run, struct rpc_client *rpc, void (*done)(struct rpc_call *call),
                        int16_t key, const void *request)
{
    run->sent_ns = sim_now_ns(run->agent.world);
    rpc_call_init(&run->call, done, run);
    run->pending = agent_call(rpc, &run->call, key, key == API_FETCH ? FETCH_VERSION_MAX : VERSION_MAX, request);
}

/* The call is over: the error that its answer has, or that it has none. */
static int16_t member_answered(struct member_run *run, int16_t error)
{
    run->pending = false;
    if (error != ERROR_NONE) {
        ledger_error(run->roster->ledger, error);
        sim_say(run->agent.world, "request %d of the group's member: error %d", run->call.key, error);
    }
    return error;
}

/* What every answer of a coordinator may say. */
static void member_refused(struct member_run *run, int16_t error)
{
    if (error == ERROR_UNKNOWN_MEMBER_ID &&
        session_proof_holds(&run->session, SESSION_NS, sim_now_ns(run->agent.world))) {
        sim_fail(run->agent.world, "member-%u is removed before its session timeout", run->member->options.number + 1);
    }
    run->session.since_ns = 0;
    run->beat_ns = 0;
    switch (error) {
    case ERROR_REBALANCE_IN_PROGRESS:
        run->phase = JOIN;
        break;
    case ERROR_UNKNOWN_MEMBER_ID:
    case ERROR_ILLEGAL_GENERATION:
    case ERROR_FENCED_INSTANCE_ID:
        run->member->former = run->self;
        run->self = (struct roster_identity){.generation = -1};
        run->working = false;
        run->phase = JOIN;
        break;
    default:
        run->phase = FIND;
        break;
    }
}

/* --- find --- */

static void find_done(struct rpc_call *call)
{
    struct member_run *run = call->context;
    const struct find_coordinator_response *response = call->response;
    const bool shaped = call->status == STATUS_OK && response->coordinators_count == 1;

    if (shaped && member_answered(run, response->coordinators[0].error_code) == ERROR_NONE) {
        const struct find_coordinator_response_coordinators *found = &response->coordinators[0];

        snprintf(run->host, sizeof(run->host), "%.*s", (int)found->host.size, found->host.data);
        run->port = (uint16_t)found->port;
        run->session.since_ns = 0; /* this coordinator may be a deposed one */
        run->beat_ns = 0;
        run->phase = run->working ? WORK : JOIN;
        agent_wake(&run->agent);
    }
    run->pending = false;
    run->agent.next_host++;
    rpc_call_deinit(call);
}

static void member_find(struct member_run *run)
{
    struct rpc_client *rpc = agent_reach_any(&run->agent);
    struct find_coordinator_request request;
    struct string key = GROUP_ID;

    if (rpc == NULL) {
        run->agent.next_host += env_random(run->agent.env) % 4 == 0 ? 1 : 0;
        return;
    }
    find_coordinator_request_init(&request);
    request.coordinator_keys = &key;
    request.coordinator_keys_count = 1;
    member_send(run, rpc, find_done, API_FIND_COORDINATOR, &request);
}

/* --- join --- */

static size_t subscription_write(uint8_t *at)
{
    const size_t size = sizeof(ROSTER_TOPIC) - 1;

    store_i16(at, 0);
    store_i32(at + 2, 1);
    store_i16(at + 6, (int16_t)size);
    memcpy(at + 8, ROSTER_TOPIC, size);
    store_i32(at + 8 + size, -1);
    return SUBSCRIPTION_SIZE;
}

/* The partitions that come to number `turn` of `count`, and behind them how many there are in all. */
static size_t assignment_write(uint8_t *at, int32_t turn, int32_t count, int32_t partitions)
{
    uint8_t *next = at + ASSIGNMENT_COUNT_AT + 4;
    int32_t own = 0;

    (void)subscription_write(at);
    for (int32_t i = turn; i < partitions; i += count) {
        store_i32(next, i);
        next += 4;
        own++;
    }
    store_i32(at + ASSIGNMENT_COUNT_AT, own);
    store_i32(next, 4);
    store_i32(next + 4, partitions);
    return (size_t)(next + 8 - at);
}

static void member_deal(struct member_run *run, const struct join_group_response *response)
{
    const struct ledger_topic *topic = ledger_find_name(run->roster->ledger, ROSTER_TOPIC);

    for (int32_t i = 0; i < response->members_count && i < ROSTER_MEMBERS_MAX * 2; i++) {
        struct share *share = &run->shares[run->share_count++];

        snprintf(share->member_id, sizeof(share->member_id), "%.*s", (int)response->members[i].member_id.size,
                 response->members[i].member_id.data);
        share->size = assignment_write(share->assignment, i, response->members_count, topic->partition_count);
    }
}

static void join_done(struct rpc_call *call)
{
    struct member_run *run = call->context;
    const struct join_group_response *response = call->response;
    const int16_t error =
        member_answered(run, call->status == STATUS_OK ? response->error_code : NO_ANSWER);

    run->share_count = 0;
    run->session.since_ns = 0;
    run->beat_ns = 0;
    if (error == ERROR_MEMBER_ID_REQUIRED) {
        identity_take(&run->self, response->member_id);
        agent_wake(&run->agent);
    } else if (error != ERROR_NONE) {
        member_refused(run, error);
    } else {
        if (run->self.generation >= 0) {
            run->member->former = run->self;
        }
        identity_take(&run->self, response->member_id);
        run->self.generation = response->generation_id;
        run->working = false;
        run->proven = false;
        run->doubted = 0;
        run->leads = string_equal(response->leader, response->member_id);
        if (run->leads && !response->skip_assignment) {
            member_deal(run, response);
        }
        run->phase = SYNC;
        agent_wake(&run->agent);
    }
    rpc_call_deinit(call);
}

static void member_join(struct member_run *run)
{
    struct rpc_client *rpc = member_coordinator(run);
    uint8_t subscription[SUBSCRIPTION_SIZE];
    struct join_group_request_protocols protocol;
    struct join_group_request request;

    if (rpc == NULL || ledger_find_name(run->roster->ledger, ROSTER_TOPIC) == NULL) {
        run->phase = rpc == NULL && env_random(run->agent.env) % 8 == 0 ? FIND : run->phase;
        return;
    }
    join_group_request_init(&request);
    join_group_request_protocols_init(&protocol);
    protocol.name = PROTOCOL;
    protocol.metadata = bytes_of(subscription, subscription_write(subscription));
    request.group_id = GROUP_ID;
    request.session_timeout_ms = SESSION_MS;
    request.rebalance_timeout_ms = SESSION_MS;
    request.member_id = member_id(&run->self);
    request.group_instance_id = instance_id(run);
    request.protocol_type = STRING("consumer");
    request.protocols = &protocol;
    request.protocols_count = 1;
    member_send(run, rpc, join_done, API_JOIN_GROUP, &request);
}

/* --- sync --- */

/* False: nothing was assigned. */
static bool member_take_assignment(struct member_run *run, struct bytes assignment)
{
    const uint8_t *at = assignment.data + ASSIGNMENT_COUNT_AT;
    int32_t count;

    run->owned = 0;
    if (assignment.size < ASSIGNMENT_COUNT_AT + 12) {
        return false;
    }
    count = load_i32(at);
    for (int32_t i = 0; i < count && i < LEDGER_PARTITIONS_MAX; i++) {
        run->owned |= UINT32_C(1) << (load_i32(at + 4 + 4 * i) % LEDGER_PARTITIONS_MAX);
    }
    run->dealt = load_i32(assignment.data + assignment.size - 4);
    return true;
}

static void sync_done(struct rpc_call *call)
{
    struct member_run *run = call->context;
    const struct sync_group_response *response = call->response;
    const int16_t error =
        member_answered(run, call->status == STATUS_OK ? response->error_code : NO_ANSWER);

    if (error != ERROR_NONE) {
        member_refused(run, error);
    } else if (!member_take_assignment(run, response->assignment)) {
        sim_fail(run->agent.world, "member-%u is assigned nothing in generation %d", run->member->options.number + 1,
                 run->self.generation);
    } else {
        sim_say(run->agent.world, "generation %d: partitions %x of %d", run->self.generation, run->owned, run->dealt);
        roster_settle(run->roster, run->member->options.number, &run->self, run->owned);
        run->working = true;
        run->heard_ns = env_now_ns(run->agent.env);
        run->phase = RESUME;
        agent_wake(&run->agent);
    }
    rpc_call_deinit(call);
}

static void member_sync(struct member_run *run)
{
    struct rpc_client *rpc = member_coordinator(run);
    struct sync_group_request_assignments assignments[ROSTER_MEMBERS_MAX * 2];
    struct sync_group_request request;

    if (rpc == NULL) {
        run->phase = FIND;
        run->working = false;
        return;
    }
    sync_group_request_init(&request);
    for (int32_t i = 0; i < run->share_count; i++) {
        sync_group_request_assignments_init(&assignments[i]);
        assignments[i].member_id = string_of(run->shares[i].member_id);
        assignments[i].assignment = bytes_of(run->shares[i].assignment, run->shares[i].size);
    }
    request.group_id = GROUP_ID;
    request.generation_id = run->self.generation;
    request.member_id = member_id(&run->self);
    request.group_instance_id = instance_id(run);
    request.protocol_type = STRING("consumer");
    request.protocol_name = PROTOCOL;
    request.assignments = assignments;
    request.assignments_count = run->share_count;
    member_send(run, rpc, sync_done, API_SYNC_GROUP, &request);
}

/* --- resume --- */

/* The leader epoch that is committed with an offset, and has to come back with it. */
static int32_t epoch_of_offset(int64_t offset)
{
    return offset > 0 ? (int32_t)(offset % INT16_MAX) : -1;
}

static void member_take_offsets(struct member_run *run, const struct offset_fetch_response_groups_topics *topic)
{
    for (int32_t i = 0; i < topic->partitions_count; i++) {
        const struct offset_fetch_response_groups_topics_partitions *row = &topic->partitions[i];

        if (row->error_code != ERROR_NONE || row->partition_index >= LEDGER_PARTITIONS_MAX) {
            run->phase = RESUME;
            return;
        }
        roster_fetched(run->roster, row->partition_index, run->floors[row->partition_index], row->committed_offset);
        if (row->committed_leader_epoch != epoch_of_offset(row->committed_offset) && !run->roster->ledger->rot) {
            sim_fail(run->agent.world, "a committed offset comes back with another leader epoch, %d",
                     row->committed_leader_epoch);
        }
        run->positions[row->partition_index] = row->committed_offset >= 0 ? row->committed_offset : 0;
    }
}

static void resume_done(struct rpc_call *call)
{
    struct member_run *run = call->context;
    const struct offset_fetch_response *response = call->response;
    const bool shaped = call->status == STATUS_OK && response->groups_count == 1;
    const int16_t error = member_answered(run, shaped ? response->groups[0].error_code : NO_ANSWER);

    if (error == ERROR_NONE) {
        run->phase = WORK;
        for (int32_t i = 0; i < response->groups[0].topics_count; i++) {
            member_take_offsets(run, &response->groups[0].topics[i]);
        }
    } else {
        /* From the beginning: another assignment may have come meanwhile. */
        run->working = false;
        member_refused(run, error);
    }
    rpc_call_deinit(call);
}

static void member_resume(struct member_run *run)
{
    struct rpc_client *rpc = member_coordinator(run);
    const struct ledger_topic *known = ledger_find_name(run->roster->ledger, ROSTER_TOPIC);
    struct offset_fetch_request_groups_topics topic;
    struct offset_fetch_request_groups group;
    struct offset_fetch_request request;
    int32_t partitions[LEDGER_PARTITIONS_MAX];

    if (rpc == NULL) {
        run->phase = FIND;
        run->working = false;
        return;
    }
    offset_fetch_request_init(&request);
    offset_fetch_request_groups_init(&group);
    offset_fetch_request_groups_topics_init(&topic);
    for (int32_t i = 0; i < LEDGER_PARTITIONS_MAX; i++) {
        run->floors[i] = roster_floor(run->roster, i);
        if ((run->owned >> i & 1) != 0) {
            partitions[topic.partition_indexes_count++] = i;
        }
    }
    topic.name = STRING(ROSTER_TOPIC);
    topic.topic_id = known->id;
    topic.partition_indexes = partitions;
    group.group_id = GROUP_ID;
    group.topics = &topic;
    group.topics_count = 1;
    request.groups = &group;
    request.groups_count = 1;
    member_send(run, rpc, resume_done, API_OFFSET_FETCH, &request);
}

/* --- work: reading --- */

static void fetch_done(struct rpc_call *call)
{
    struct member_run *run = call->context;
    const struct fetch_response *response = call->response;

    run->pending = false;
    if (call->status == STATUS_OK && response->responses_count == 1 && response->responses[0].partitions_count == 1 &&
        response->responses[0].partitions[0].error_code == ERROR_NONE) {
        const struct records *records = &response->responses[0].partitions[0].records;
        struct bytes rest = {records->data, records->size};
        struct batch_header header;
        struct received_records one = {.topic_id = ledger_find_name(run->roster->ledger, ROSTER_TOPIC)->id,
                                       .partition = run->partition,
                                       .offset = run->positions[run->partition]};

        while (batch_next(&rest, &one.batches) == STATUS_OK && ledger_check_batch(run->roster->ledger, &one) &&
               batch_header_read(one.batches, &header) == STATUS_OK) {
            run->positions[run->partition] = one.offset = batch_last_offset(&header) + 1;
        }
    } else {
        agent_refresh(&run->agent);
    }
    rpc_call_deinit(call);
}

static void member_fetch(struct member_run *run)
{
    const struct ledger_topic *known = ledger_find_name(run->roster->ledger, ROSTER_TOPIC);
    struct fetch_request_topics_partitions partition;
    struct fetch_request_topics topic;
    struct fetch_request request;
    struct rpc_client *rpc;

    run->partition = (int32_t)(env_random(run->agent.env) % LEDGER_PARTITIONS_MAX);
    for (int i = 0; i < LEDGER_PARTITIONS_MAX && (run->owned >> run->partition & 1) == 0; i++) {
        run->partition = (run->partition + 1) % LEDGER_PARTITIONS_MAX;
    }
    rpc = run->owned != 0 ? agent_reach_leader(&run->agent, known, run->partition) : NULL;
    if (rpc == NULL) {
        return;
    }
    fetch_request_init(&request);
    fetch_request_topics_init(&topic);
    fetch_request_topics_partitions_init(&partition);
    partition.partition = run->partition;
    partition.fetch_offset = run->positions[run->partition];
    partition.partition_max_bytes = FETCH_BYTES;
    topic.topic = STRING(ROSTER_TOPIC);
    topic.topic_id = known->id;
    topic.partitions = &partition;
    topic.partitions_count = 1;
    request.max_wait_ms = WAIT_MS;
    request.min_bytes = 1;
    request.max_bytes = FETCH_BYTES;
    request.topics = &topic;
    request.topics_count = 1;
    member_send(run, rpc, fetch_done, API_FETCH, &request);
}

/* --- work: committing --- */

/* After any other error a commit may still be carried out. */
static bool error_is_refusal(int16_t error)
{
    return error == ERROR_REBALANCE_IN_PROGRESS || error == ERROR_UNKNOWN_MEMBER_ID ||
           error == ERROR_ILLEGAL_GENERATION || error == ERROR_FENCED_INSTANCE_ID;
}

static void commit_take(struct member_run *run, int32_t partition, int16_t error)
{
    if (run->sent[partition] < 0) {
        return;
    }
    if (error == ERROR_NONE && run->fenced) {
        sim_fail(run->agent.world, "member-%u commits as %s of generation %d, who is fenced: %d is at work",
                 run->member->options.number + 1, run->as.member_id, run->as.generation, run->roster->generation);
    } else if (error == ERROR_NONE) {
        roster_committed(run->roster, partition, run->as.generation, run->sent[partition]);
    } else if (!run->fenced && !error_is_refusal(error)) {
        roster_unanswered(run->roster, partition, run->as.generation, run->sent[partition]);
    }
    run->sent[partition] = -1;
}

static void commit_done(struct rpc_call *call)
{
    struct member_run *run = call->context;
    const struct offset_commit_response *response = call->response;
    int16_t error = NO_ANSWER;

    if (call->status == STATUS_OK && response->topics_count == 1) {
        for (int32_t i = 0; i < response->topics[0].partitions_count; i++) {
            error = response->topics[0].partitions[i].error_code;
            commit_take(run, response->topics[0].partitions[i].partition_index % LEDGER_PARTITIONS_MAX, error);
        }
    }
    for (int32_t i = 0; i < LEDGER_PARTITIONS_MAX; i++) {
        commit_take(run, i, NO_ANSWER);
    }
    (void)member_answered(run, error);
    if (strcmp(run->as.member_id, run->self.member_id) != 0 || run->as.generation != run->self.generation) {
        run->roster->refused += error != ERROR_NONE ? 1 : 0;
    } else {
        run->proven = error == ERROR_NONE;
        run->doubted = run->proven ? run->doubted : 0;
        if (error != ERROR_NONE) {
            member_refused(run, error);
        } else if (run->beat_ns != 0) {
            /* The last heartbeat has shown that no rebalance, with its own timeout, had begun. */
            run->session.since_ns = run->beat_ns;
        }
    }
    rpc_call_deinit(call);
}

/* Commits what was read, as `identity`. */
static void member_commit(struct member_run *run, const struct roster_identity *identity)
{
    struct rpc_client *rpc = member_coordinator(run);
    struct offset_commit_request_topics_partitions partitions[LEDGER_PARTITIONS_MAX];
    struct offset_commit_request_topics topic;
    struct offset_commit_request request;

    if (rpc == NULL || run->owned == 0) {
        run->phase = rpc == NULL ? FIND : run->phase;
        return;
    }
    offset_commit_request_init(&request);
    offset_commit_request_topics_init(&topic);
    run->as = *identity;
    run->fenced = roster_fenced(run->roster, run->member->options.number, identity);
    for (int32_t i = 0; i < LEDGER_PARTITIONS_MAX; i++) {
        if ((run->owned >> i & 1) != 0) {
            struct offset_commit_request_topics_partitions *row = &partitions[topic.partitions_count++];

            offset_commit_request_topics_partitions_init(row);
            row->partition_index = i;
            row->committed_offset = run->positions[i];
            row->committed_leader_epoch = epoch_of_offset(run->positions[i]);
            row->committed_metadata = STRING("");
            run->sent[i] = run->positions[i];
            roster_try(run->roster, i, run->positions[i]);
        }
    }
    topic.name = STRING(ROSTER_TOPIC);
    topic.topic_id = ledger_find_name(run->roster->ledger, ROSTER_TOPIC)->id;
    topic.partitions = partitions;
    request.group_id = GROUP_ID;
    request.generation_id_or_member_epoch = identity->generation;
    request.member_id = member_id(identity);
    request.group_instance_id = instance_id(run);
    request.topics = &topic;
    request.topics_count = 1;
    member_send(run, rpc, commit_done, API_OFFSET_COMMIT, &request);
}

/* --- work: staying and going --- */

static void heartbeat_done(struct rpc_call *call)
{
    struct member_run *run = call->context;
    const struct heartbeat_response *response = call->response;
    const int16_t error =
        member_answered(run, call->status == STATUS_OK ? response->error_code : NO_ANSWER);

    if (error != ERROR_NONE) {
        member_refused(run, error);
    } else {
        run->heard_ns = env_now_ns(run->agent.env);
        run->roster->members[run->member->options.number].heard_ns = sim_now_ns(run->agent.world);
        run->beat_ns = run->roster->calm_ns != 0 && run->sent_ns > run->roster->calm_ns ? run->sent_ns : 0;
        session_proof_extend(&run->session, SESSION_NS, run->sent_ns, sim_now_ns(run->agent.world));
    }
    rpc_call_deinit(call);
}

/* While it loads, a coordinator answers every heartbeat well; so this one is asked between commits, more than once. */
static void nobody_done(struct rpc_call *call)
{
    struct member_run *run = call->context;
    const struct heartbeat_response *response = call->response;

    run->pending = false;
    run->proven = false;
    run->doubted = call->status == STATUS_OK && response->error_code == ERROR_NONE ? run->doubted + 1 : 0;
    if (run->doubted == DOUBTS_MOST) {
        sim_fail(run->agent.world, "a heartbeat of a member that nobody knows is answered well");
    }
    rpc_call_deinit(call);
}

static void member_heartbeat(struct member_run *run, bool nobody)
{
    struct rpc_client *rpc = member_coordinator(run);
    struct heartbeat_request request;

    if (rpc == NULL) {
        run->phase = FIND;
        return;
    }
    heartbeat_request_init(&request);
    request.group_id = GROUP_ID;
    request.generation_id = run->self.generation;
    request.member_id = nobody ? STRING("nobody") : member_id(&run->self);
    request.group_instance_id = nobody ? STRING_NULL : instance_id(run);
    member_send(run, rpc, nobody ? nobody_done : heartbeat_done, API_HEARTBEAT, &request);
}

static void leave_done(struct rpc_call *call)
{
    struct member_run *run = call->context;

    run->pending = false;
    run->member->former = run->self;
    run->self = (struct roster_identity){.generation = -1};
    run->working = false;
    run->phase = JOIN;
    rpc_call_deinit(call);
}

static void member_leave(struct member_run *run)
{
    struct rpc_client *rpc = member_coordinator(run);
    struct leave_group_request_members member;
    struct leave_group_request request;

    if (rpc == NULL) {
        return;
    }
    leave_group_request_init(&request);
    leave_group_request_members_init(&member);
    member.member_id = member_id(&run->self);
    member.group_instance_id = instance_id(run);
    request.group_id = GROUP_ID;
    request.members = &member;
    request.members_count = 1;
    member_send(run, rpc, leave_done, API_LEAVE_GROUP, &request);
}

static void member_work(struct member_run *run)
{
    const uint64_t choice = env_random(run->agent.env) % 32;
    const struct ledger_topic *topic = ledger_find_name(run->roster->ledger, ROSTER_TOPIC);

    if (env_now_ns(run->agent.env) - run->heard_ns > HEARTBEAT_NS) {
        member_heartbeat(run, false);
    } else if (run->leads && topic->partition_count > run->dealt) {
        run->phase = JOIN;
    } else if (run->proven && (choice < 2 || run->doubted > 0)) {
        member_heartbeat(run, true);
    } else if (choice == 2 && run->doubted == 0 && run->roster->calm_ns == 0) {
        member_leave(run);
    } else if (choice < 6 && run->member->former.member_id[0] != '\0' &&
               run->member->former.generation >= 0 && /* else it is nobody of a group, who may commit to an empty one */
               roster_fenced(run->roster, run->member->options.number, &run->member->former)) {
        member_commit(run, &run->member->former);
    } else if (choice < 12 || run->doubted > 0) {
        member_commit(run, &run->self);
    } else {
        member_fetch(run);
    }
}

/* --- the whole --- */

static void member_act(struct member_run *run)
{
    switch (run->phase) {
    case FIND:
        member_find(run);
        break;
    case JOIN:
        member_join(run);
        break;
    case SYNC:
        member_sync(run);
        break;
    case RESUME:
        member_resume(run);
        break;
    case WORK:
        member_work(run);
        break;
    }
}

static void member_step(void *context)
{
    struct member_run *run = context;

    if (!run->pending && run->phase != WORK && run->phase != FIND) {
        member_act(run);
    }
}

static void member_due(void *context)
{
    struct member_run *run = context;

    if (!run->pending) {
        member_act(run);
    }
    /* Topics grow. */
    if (env_random(run->agent.env) % 16 == 0) {
        agent_refresh(&run->agent);
    }
    env_timer_start(run->agent.env, &run->timer, env_random(run->agent.env) % PACE_MOST_NS);
}

static enum status member_start(struct sim_process *process, void *context)
{
    struct member_run *run = memory_alloc_zero(1, sizeof(*run));
    const struct member_options *options;

    run->member = context;
    options = &run->member->options;
    run->roster = options->roster;
    run->self.generation = -1;
    /* As whom it spoke before it died. */
    run->member->former = run->roster->members[options->number].settled;
    snprintf(run->instance, sizeof(run->instance), "fixed-%u", options->number + 1);
    agent_init(&run->agent, process, run->roster->ledger, options->hosts, options->port, member_step, run);
    for (int i = 0; i < LEDGER_PARTITIONS_MAX; i++) {
        run->sent[i] = -1;
    }
    env_timer_init(&run->timer, member_due, run);
    env_timer_start(run->agent.env, &run->timer, 0);
    return STATUS_OK;
}

void member_init(struct member *member, const struct member_options *options)
{
    *member = (struct member){.program = {.start = member_start, .context = member}, .options = *options};
    options->roster->members[options->number].fixed = options->fixed;
}
