/* See consume_queue.h.
 *
 * The leaders are asked one after the other, and each response is printed and acknowledged before the next request.
 * Fetching from all at once could acquire more records than --count allows, and releasing those would use up their
 * delivery attempts. */
#include "cli/consume/consume_queue.h"

#include "cli/client/offsets.h"
#include "cli/client/share_groups.h"
#include "common/base/memory.h"
#include "common/wire/error.h"
#include "wire/share_acknowledge.h"
#include "wire/share_fetch.h"
#include "wire/share_group_heartbeat.h"

#include <inttypes.h>

#define RECORDS_MAX 500
#define RECORD_LIMIT_MODE 1
#define PAUSE_MS 100
/* How long a round over all leaders waits for records, when the previous round found none. */
#define IDLE_ROUND_MS 300
#define EPOCH_LEAVE (-1)
#define SESSION_EPOCH_CLOSE (-1)

enum acknowledgement { ACK_GAP, ACK_ACCEPT, ACK_RELEASE, ACK_REJECT };

/* Borrowed by the requests, and indexed by enum acknowledgement. */
static const int8_t acknowledgement_types[] = {ACK_GAP, ACK_ACCEPT, ACK_RELEASE, ACK_REJECT};

/* What the leaders have counted before a round of fetches. A fetch is also empty if it meets only records that are not
 * to be delivered, such as expired ones, so an empty round alone does not show the end. */
struct backlog {
    int64_t records; /* waiting or scheduled */
    bool promising;  /* some wait neither for a time nor for another member */
    bool withheld;   /* a quota has kept a leader from delivering in this round */
};

struct member {
    struct consume *consume;
    struct string group;
    char id[UUID_TEXT_SIZE + 1];
    enum acknowledgement acknowledgement; /* of printed records */
    int32_t epoch;
    uint64_t heartbeat_ns; /* when the next one is due */
    struct buffer assigned; /* of int32_t */
    /* Of the share session with each of consume->routes.nodes. 0 opens the session, or restarts it with its locks. */
    int32_t session_epochs[ROUTES_NODES_MAX];
    int16_t last_code; /* of the last retriable error */
    struct backlog backlog;
};

/* The records of one partition in a response, and their acknowledgements so far. */
struct reading {
    struct member *member;
    const struct share_fetch_response_responses_partitions *row;
    int32_t leader_id;
    int32_t range;         /* the first of row->acquired_records that is not wholly in `batches` */
    int64_t next;          /* offsets below it are in `batches`, or were not acquired */
    struct buffer batches; /* of struct share_acknowledgement_batch */
};

/* --- membership --- */

static int16_t heartbeat_error(const void *response)
{
    const int16_t code = ((const struct share_group_heartbeat_response *)response)->error_code;

    return code == ERROR_UNKNOWN_MEMBER_ID || code == ERROR_FENCED_MEMBER_EPOCH ? (int16_t)ERROR_NONE : code;
}

static void take_assignment(struct member *member, const struct share_group_heartbeat_response_assignment *assignment)
{
    buffer_clear(&member->assigned);
    for (int32_t i = 0; i < assignment->topic_partitions_count; i++) {
        for (int32_t k = 0; k < assignment->topic_partitions[i].partitions_count; k++) {
            buffer_append(&member->assigned, &assignment->topic_partitions[i].partitions[k], sizeof(int32_t));
        }
    }
    member->consume->stale = true;
}

/* False after an error line. */
static bool heartbeat(struct member *member)
{
    struct consume *consume = member->consume;
    const struct share_group_heartbeat_request request = {.group_id = member->group,
                                                          .member_id = string_of(member->id),
                                                          .member_epoch = member->epoch,
                                                          .subscribed_topic_names = &consume->routes.topic,
                                                          .subscribed_topic_names_count = member->epoch == 0 ? 1 : -1};
    struct reply reply;
    const bool done = group_call(consume->session, member->group, "consume as a member of the share group",
                                 API_SHARE_GROUP_HEARTBEAT, VERSION_ANY, &request, heartbeat_error, &reply);

    if (done) {
        const struct share_group_heartbeat_response *body = reply_body(&reply);
        const bool known = body->error_code == ERROR_NONE;

        member->epoch = known ? body->member_epoch : 0;
        if (known && body->assignment != NULL) {
            take_assignment(member, body->assignment);
        }
        const int32_t pause_ms = known && member->assigned.size > 0 ? body->heartbeat_interval_ms : PAUSE_MS;

        member->heartbeat_ns = env_now_ns(consume->session->env) + (uint64_t)(pause_ms > 0 ? pause_ms : 0) * NS_PER_MS;
    }
    reply_deinit(&reply);
    return done;
}

/* --- records --- */

/* Gives `type` to the acquired offsets below `end` that have none yet. */
static void acknowledge_below(struct reading *reading, int64_t end, enum acknowledgement type)
{
    for (; reading->range < reading->row->acquired_records_count; reading->range++) {
        const struct share_fetch_response_responses_partitions_acquired_records *range =
            &reading->row->acquired_records[reading->range];
        const struct share_acknowledgement_batch batch = {
            .first_offset = range->first_offset > reading->next ? range->first_offset : reading->next,
            .last_offset = range->last_offset < end ? range->last_offset : end - 1,
            .acknowledge_types = (int8_t *)(uintptr_t)&acknowledgement_types[type],
            .acknowledge_types_count = 1};
        struct share_acknowledgement_batch *last =
            reading->batches.size > 0 ? (void *)(reading->batches.data + reading->batches.size - sizeof(batch)) : NULL;

        if (batch.first_offset <= batch.last_offset) {
            if (last != NULL && last->acknowledge_types == batch.acknowledge_types &&
                last->last_offset + 1 == batch.first_offset) {
                last->last_offset = batch.last_offset;
            } else {
                buffer_append(&reading->batches, &batch, sizeof(batch));
            }
            reading->next = batch.last_offset + 1;
        }
        if (range->last_offset >= end) {
            return;
        }
    }
}

static enum consumer_verdict take_record(void *context, const struct batch_header *batch, const struct record *record)
{
    struct reading *reading = context;
    struct consume *consume = reading->member->consume;

    acknowledge_below(reading, record->offset, ACK_GAP);
    if (reading->range == reading->row->acquired_records_count) {
        return CONSUMER_ENOUGH;
    }
    if (record->offset < reading->row->acquired_records[reading->range].first_offset) {
        return CONSUMER_MORE; /* another member has it, or it is finished */
    }
    struct placed_record placed = {
        .topic = consume->routes.topic,
        .partition = reading->row->partition_index,
        .append_time = batch->timestamp_type == TIMESTAMP_LOG_APPEND_TIME,
        .leader_id = reading->leader_id,
        .delivery_count = reading->row->acquired_records[reading->range].delivery_count,
        .record = record};

    acknowledge_below(reading, record->offset + 1, reading->member->acknowledgement);
    return consume_print(consume, &placed);
}

/* Prints the acquired records of one partition, and fills reading->batches. */
static void read_records(struct reading *reading)
{
    struct consume *consume = reading->member->consume;
    const struct consumer_limits limits = {.check_crcs = consume->properties.check_crcs, .offset_stop = INT64_MAX};
    const struct bytes records = {reading->row->records.data, reading->row->records.size};
    int64_t offset = reading->row->acquired_records[0].first_offset;

    record_view_refresh(&consume->view);
    if (!consume_stopped(consume)) {
        const enum status status = consumer_read(&consume->consumer, records, &limits, &offset, take_record, reading);

        if (status != STATUS_OK) {
            cli_error("a batch of %.*s-%d is damaged: %s", STRING_ARGS(consume->routes.topic),
                      reading->row->partition_index, status_text(status));
            cli_hint("find and repair the damage: millrace log scrub --node %d --wait", reading->leader_id);
            consume->failed = true;
        }
    }
    /* A gap is never delivered again, so only offsets that were read past are declared one. */
    acknowledge_below(reading, offset, ACK_GAP);
    acknowledge_below(reading, INT64_MAX, ACK_RELEASE);
    consume_flush(consume);
}

static void advance_session(int32_t *epoch)
{
    *epoch = *epoch == INT32_MAX ? 1 : *epoch + 1;
}

/* False after a note. */
static bool send_acknowledgements(const struct reading *reading, struct server *server, int32_t *epoch)
{
    const struct member *member = reading->member;
    struct share_acknowledge_request_topics_partitions partition = {
        .partition_index = reading->row->partition_index,
        .acknowledgement_batches = (void *)reading->batches.data,
        .acknowledgement_batches_count = (int32_t)(reading->batches.size / sizeof(struct share_acknowledgement_batch))};
    struct share_acknowledge_request_topics topic = {
        .topic_id = member->consume->routes.topic_id, .partitions = &partition, .partitions_count = 1};
    const struct share_acknowledge_request request = {.group_id = member->group,
                                                      .member_id = string_of(member->id),
                                                      .share_session_epoch = *epoch,
                                                      .topics = &topic,
                                                      .topics_count = 1};
    struct reply reply;
    const struct share_acknowledge_response *body = server_query(server, API_SHARE_ACKNOWLEDGE, &request, &reply);
    int16_t code = body != NULL ? body->error_code : (int16_t)ERROR_NETWORK_EXCEPTION;

    if (code == ERROR_NONE) {
        advance_session(epoch);
        if (body->responses_count == 1 && body->responses->partitions_count == 1) {
            code = body->responses->partitions->error_code;
        }
    } else {
        *epoch = 0;
    }
    if (code != ERROR_NONE) {
        cli_note("the acknowledgement for %.*s-%d failed with %s: its last records may be delivered again",
                 STRING_ARGS(member->consume->routes.topic), partition.partition_index, kafka_error_name(code));
    }
    reply_deinit(&reply);
    return code == ERROR_NONE;
}

/* Releases the records that the session still holds. If this fails, the session or its connection is gone already. */
static void close_session(struct member *member, size_t node, struct server *server)
{
    const struct share_acknowledge_request request = {
        .group_id = member->group, .member_id = string_of(member->id), .share_session_epoch = SESSION_EPOCH_CLOSE};
    struct reply reply;

    if (server_query(server, API_SHARE_ACKNOWLEDGE, &request, &reply) == NULL) {
        member->consume->stale = true;
    }
    member->session_epochs[node] = 0;
    reply_deinit(&reply);
}

/* --- fetching --- */

static void fetch_failed(struct member *member, const struct server *server, int16_t code, struct string message)
{
    struct consume *consume = member->consume;

    member->last_code = code;
    consume->stale = true;
    if (!kafka_error_retriable(code) && code != ERROR_FENCED_STATE_EPOCH && !consume->failed) {
        const struct named_resource resource = code == ERROR_GROUP_AUTHORIZATION_FAILED
                                                   ? (struct named_resource){ACL_GROUP, member->group}
                                                   : (struct named_resource){ACL_TOPIC, consume->routes.topic};

        cli_resource_error("cannot read the queue", resource, server->name, code, message);
        consume->failed = true;
    }
}

/* False if an acknowledgement has failed. */
static bool take_response(struct member *member, size_t node, struct server *server,
                          const struct share_fetch_response_responses *topic)
{
    struct consume *consume = member->consume;
    bool acknowledged = true;

    for (int32_t i = 0; i < topic->partitions_count; i++) {
        struct reading reading = {
            .member = member, .row = &topic->partitions[i], .leader_id = consume->routes.nodes[node].id};

        if (reading.row->error_code != ERROR_NONE) {
            fetch_failed(member, server, reading.row->error_code, reading.row->error_message);
        } else if (reading.row->acquired_records_count > 0 && member->session_epochs[node] != 0) {
            buffer_init(&reading.batches);
            read_records(&reading);
            /* What could not be written stays unacknowledged, and is released when the connection closes. */
            if (!consume->closed) {
                acknowledged = send_acknowledgements(&reading, server, &member->session_epochs[node]) && acknowledged;
            }
            buffer_deinit(&reading.batches);
        }
    }
    return acknowledged;
}

static void backlog_add(struct backlog *backlog,
                        const struct share_acknowledge_response_responses_partitions_counts *counts)
{
    /* Waiting records may be behind one that is in flight or delayed. Failed records make way once they are written. */
    const bool unblocked = counts->dying > 0 || counts->in_flight + counts->retrying == 0;

    backlog->records += counts->waiting + counts->scheduled;
    backlog->promising = backlog->promising || (counts->waiting > 0 && unblocked) ||
                         (counts->scheduled > 0 && counts->dying > 0 && counts->window_full);
}

/* Adds the leader's counts to the backlog.
 *
 * A fetch is also empty while the leader loads the queue's state, or finds that a reset has replaced it. A request for
 * the counts waits for both. Apache Kafka refuses that request as a whole, because of its epoch 0. */
static void await_state(struct member *member, struct server *server, const struct share_fetch_request_topics *wanted)
{
    struct share_acknowledge_request_topics topic = {
        .topic_id = wanted->topic_id,
        .partitions = memory_alloc_zero((size_t)wanted->partitions_count, sizeof(*topic.partitions)),
        .partitions_count = wanted->partitions_count};
    const struct share_acknowledge_request request = {.group_id = member->group,
                                                      .member_id = string_of(member->id),
                                                      .describe = true,
                                                      .topics = &topic,
                                                      .topics_count = 1};
    struct reply reply;

    for (int32_t i = 0; i < wanted->partitions_count; i++) {
        topic.partitions[i].partition_index = wanted->partitions[i].partition_index;
    }
    const struct share_acknowledge_response *body = server_query(server, API_SHARE_ACKNOWLEDGE, &request, &reply);

    for (int32_t i = 0; body != NULL && body->responses_count == 1 && i < body->responses->partitions_count; i++) {
        if (body->responses->partitions[i].error_code != ERROR_NONE) {
            member->last_code = body->responses->partitions[i].error_code;
            member->consume->stale = true;
        } else {
            backlog_add(&member->backlog, &body->responses->partitions[i].counts);
        }
    }
    /* Without the counts, an empty round must not pass for the last. */
    member->consume->stale = member->consume->stale || body == NULL;
    reply_deinit(&reply);
    memory_free(topic.partitions);
}

static void fetch_from(struct member *member, size_t node, struct share_fetch_request_topics *topic, int32_t wait_ms)
{
    struct consume *consume = member->consume;
    struct server *server = consume->routes.nodes[node].server;
    const int32_t records = consume->left < RECORDS_MAX ? (int32_t)consume->left : RECORDS_MAX;
    const struct share_fetch_request request = {.group_id = member->group,
                                                .member_id = string_of(member->id),
                                                .share_session_epoch = member->session_epochs[node],
                                                .max_wait_ms = wait_ms,
                                                .min_bytes = 1,
                                                .max_bytes = consume->properties.fetch_max_bytes,
                                                .max_records = records,
                                                .batch_size = records,
                                                .share_acquire_mode = RECORD_LIMIT_MODE,
                                                .topics = topic,
                                                .topics_count = 1};
    struct reply reply;
    const struct share_fetch_response *body = server_query(server, API_SHARE_FETCH, &request, &reply);

    if (body == NULL) {
        fetch_failed(member, server, ERROR_NETWORK_EXCEPTION, STRING_NULL);
    } else if (body->error_code != ERROR_NONE) {
        fetch_failed(member, server, body->error_code, body->error_message);
    } else {
        advance_session(&member->session_epochs[node]);
        member->backlog.withheld = member->backlog.withheld || body->withheld;
        for (int32_t i = 0; i < body->responses_count; i++) {
            if (!take_response(member, node, server, &body->responses[i])) {
                close_session(member, node, server);
            }
        }
    }
    reply_deinit(&reply);
}

/* Asks each leader of assigned partitions once. False unless every one of them was read without an error. */
static bool fetch_round(struct member *member, int32_t round_wait_ms)
{
    struct consume *consume = member->consume;
    const struct routes *routes = &consume->routes;
    const int32_t *assigned = (const void *)member->assigned.data;
    const size_t count = member->assigned.size / sizeof(*assigned);
    struct share_fetch_request_topics topic = {.topic_id = routes->topic_id,
                                               .partitions = memory_alloc_zero(count + 1, sizeof(*topic.partitions))};
    size_t asked = 0;

    member->backlog = (struct backlog){0};
    for (size_t node = 0; node < routes->node_count && !consume_stopped(consume); node++) {
        topic.partitions_count = 0;
        for (size_t i = 0; i < count; i++) {
            if (assigned[i] >= 0 && assigned[i] < routes->partition_count &&
                routes->leaders[assigned[i]] == routes->nodes[node].id) {
                topic.partitions[topic.partitions_count++].partition_index = assigned[i];
            }
        }
        if (topic.partitions_count > 0) {
            asked += (size_t)topic.partitions_count;
            /* With --exit, an empty round that has waited may be the last. */
            if (consume->until_end && round_wait_ms > 0) {
                await_state(member, routes->nodes[node].server, &topic);
            }
            fetch_from(member, node, &topic, 1 + (int32_t)(round_wait_ms * (size_t)topic.partitions_count / count));
        }
    }
    memory_free(topic.partitions);
    consume->stale = consume->stale || asked < count;
    return count > 0 && !consume->stale;
}

/* No records are held between rounds, so the share sessions can begin again whenever leaders or partitions change. */
static void refresh_routes(struct member *member)
{
    struct consume *consume = member->consume;
    int16_t code = ERROR_NONE;

    consume->stale = routes_refresh(consume->session, &consume->routes, &code) != STATUS_OK || code != ERROR_NONE;
    member->last_code = code != ERROR_NONE ? code : member->last_code;
    memset(member->session_epochs, 0, sizeof(member->session_epochs));
}

/* With --exit, a partition that cannot be read, or that delivers none of its waiting records although its leader has
 * `answered`, must not keep the command waiting for ever. */
static void complain_if_stuck(const struct member *member, bool answered)
{
    struct consume *consume = member->consume;

    if (!consume->until_end || consume_stopped(consume) ||
        env_now_ns(consume->session->env) <= consume->progress_ns + consume->cli->timeout_ms * NS_PER_MS) {
        return;
    }
    if (answered) {
        cli_error("cannot read the queue to its end: records wait, but none was delivered for %u s",
                  consume->cli->timeout_ms / 1000);
        cli_hint("find out why: millrace queue describe %.*s", STRING_ARGS(member->group));
    } else {
        cli_error("cannot read the queue: no response for %u s, last error %s", consume->cli->timeout_ms / 1000,
                  kafka_error_name(member->last_code));
        cli_hint("check the cluster: millrace status");
    }
    consume->failed = true;
}

/* Joining creates the group, which by default skips the records that the topic has. False after an error line. */
static bool note_if_new(const struct member *member)
{
    const struct share_group_describe_response_groups *group;
    struct reply reply;
    const bool done = share_group_describe(member->consume->session, member->group, "read the queue", &reply, &group);

    if (done && group == NULL) {
        cli_note("share group %.*s is new: it starts where its share.auto.offset.reset says, by default at the end",
                 STRING_ARGS(member->group));
    }
    reply_deinit(&reply);
    return done;
}

/* At the end of --exit: says what the queue holds but cannot deliver yet. */
static void report_remainder(const struct member *member)
{
    struct consume *consume = member->consume;
    const int32_t *partitions = (const int32_t *)(const void *)member->assigned.data;
    const size_t count = member->assigned.size / sizeof(*partitions);
    struct offsets_options options = {.end = true};
    struct partition_offsets *ends = offsets_find(consume->session, &consume->routes, partitions, count, options);

    if (member->backlog.records > 0) {
        cli_note("records that remain in the queue, scheduled or behind unfinished ones: %" PRId64,
                 member->backlog.records);
    }
    options.read_committed = true;
    struct partition_offsets *stable =
        ends != NULL ? offsets_find(consume->session, &consume->routes, partitions, count, options) : NULL;

    consume->failed = stable == NULL;
    for (size_t i = 0; i < count && stable != NULL; i++) {
        const int32_t at = partitions[i];

        if (stable[at].end < ends[at].end) {
            cli_note("warning: an open transaction withholds offsets %" PRId64 " to %" PRId64 " of %.*s-%d from "
                     "read_committed queues", stable[at].end, ends[at].end - 1, STRING_ARGS(consume->routes.topic), at);
        }
    }
    memory_free(ends);
    memory_free(stable);
}

/* False if a heartbeat has failed, after an error line. */
static bool run(struct member *member)
{
    struct consume *consume = member->consume;
    struct env *env = consume->session->env;
    bool idle = false;
    int64_t before = INT64_MAX; /* the backlog of the previous round, if that was counted and empty */

    consume->progress_ns = env_now_ns(env);
    while (!consume_stopped(consume)) {
        const int64_t printed = consume->printed;

        if (env_now_ns(env) >= member->heartbeat_ns && !heartbeat(member)) {
            return false;
        }
        if (consume->stale) {
            refresh_routes(member);
        }
        const bool whole = fetch_round(member, idle ? IDLE_ROUND_MS : 0);
        const bool empty = consume->printed == printed;
        const bool throttled = member->backlog.withheld && member->backlog.records > 0;
        const bool counted = whole && empty && idle && consume->until_end && !throttled;
        const bool shrinking = member->backlog.records > 0 && member->backlog.records < before;

        if (counted && !shrinking && !member->backlog.promising) {
            if (!consume_stopped(consume)) {
                report_remainder(member);
            }
            break;
        }
        before = counted ? member->backlog.records : INT64_MAX;
        idle = whole && empty;
        if (!empty || (whole && (!counted || shrinking))) {
            consume->progress_ns = env_now_ns(env);
        } else {
            complain_if_stuck(member, whole);
            (void)session_wait(consume->session, &consume->interrupted, PAUSE_MS);
        }
    }
    return true;
}

static bool take_options(const struct arguments *arguments, enum acknowledgement *acknowledgement)
{
    static const char *const words[] = {[ACK_ACCEPT] = "accept", [ACK_RELEASE] = "release", [ACK_REJECT] = "reject"};
    static const char *const choosing[] = {"until", "key", "key-base64", "contains", "header", "where", "uncommitted"};
    const char *word = arguments_has(arguments, "ack") ? arguments_value(arguments, "ack") : words[ACK_ACCEPT];

    if (arguments_has(arguments, "from") || arguments_has(arguments, "partition")) {
        cli_error("--from and --partition cannot be used with --queue: the queue chooses the records");
        cli_hint("to move the whole queue: millrace queue seek --help");
        return false;
    }
    for (size_t i = 0; i < ARRAY_COUNT(choosing); i++) {
        if (arguments_has(arguments, choosing[i])) {
            cli_error("--%s cannot be used with --queue: the queue chooses the records", choosing[i]);
            cli_hint("without --queue, the command reads the topic and leaves the queue as it is");
            return false;
        }
    }
    for (*acknowledgement = ACK_ACCEPT; *acknowledgement <= ACK_REJECT; (*acknowledgement)++) {
        if (strcmp(word, words[*acknowledgement]) == 0) {
            return true;
        }
    }
    cli_error("--ack: \"%s\" is not accept, release or reject", word);
    return false;
}

static uint64_t next_random(void *env)
{
    return env_random(env);
}

bool consume_queue(struct consume *consume)
{
    const struct arguments *arguments = &consume->cli->arguments;
    const char *group = arguments_value(arguments, "group");
    struct member member = {.consume = consume,
                            .group = group != NULL ? string_of(group) : consume->routes.topic,
                            .last_code = ERROR_LEADER_NOT_AVAILABLE};

    if (!take_options(arguments, &member.acknowledgement)) {
        return false;
    }
    uuid_format(uuid_random(next_random, consume->session->env), member.id);
    buffer_init(&member.assigned);
    const bool joined = note_if_new(&member) && run(&member);

    member.epoch = EPOCH_LEAVE;
    consume->failed = !joined || !heartbeat(&member) || consume->failed;
    buffer_deinit(&member.assigned);
    return true;
}
