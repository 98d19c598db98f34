/* See consumer.h. One request at a time:
 *
 *     choose a partition and where to begin --ListOffsets--> Fetch ... Fetch --> pause, choose again */
#include "tests/sim/clients/consumer.h"

#include "common/base/memory.h"
#include "common/wire/error.h"
#include "tests/sim/clients/agent.h"
#include "tests/sim/clients/cursor.h"
#include "wire/fetch.h"
#include "wire/list_offsets.h"

#include <inttypes.h>

#define FETCH_VERSION_MAX 17
#define LIST_VERSION_MAX 9
#define FETCHES_MAX 6
#define FETCH_BYTES_MOST 100000
#define WAIT_MS 300
#define ASK_START (-2)
#define ASK_END (-1)

/* An incremental fetch session (KIP-227) that a node keeps for this reader: requests name what has changed. */
struct session {
    int32_t node;
    int32_t id;    /* 0: none */
    int32_t epoch; /* of the next request */
    const struct ledger_topic *topic; /* the partition that it reads; NULL: none yet */
    int32_t partition;
    int64_t offset;
    struct ledger_floor floor; /* when the partition was last named */
    bool told;         /* a response of the session has had the partition's high watermark */
    int32_t forgotten; /* the partition that the present request takes out */
};

struct consumer_run {
    int32_t bytes_max; /* of the reading */
    struct session session;
    struct consumer *consumer;
    struct agent agent;
    struct env_timer timer;
    struct rpc_call call;
    bool pending;
    struct cursor cursor; /* what is being read; its topic is NULL if nothing is */
    int64_t ask;          /* of ListOffsets first, ASK_... or a time; 0: no longer */
    int64_t begin;        /* where the reading began */
    uint64_t begin_ns;    /* and when */
    unsigned fetches;     /* left */
    uint32_t reading;
    bool auditing;        /* it is part of a verification, whose place is: */
    int verify_topic;
    int32_t verify_partition;
    int64_t verify_offset; /* the furthest in any attempt */
    bool astray; /* its partition begins further on than anybody was told */
};

static struct ledger_partition *reading_partition(const struct consumer_run *run)
{
    return &run->cursor.topic->partitions[run->cursor.partition];
}

/* The reading is over. */
static void reading_end(struct consumer_run *run)
{
    run->cursor.topic = NULL;
    env_timer_start(run->agent.env, &run->timer,
                    run->consumer->verifying ? 0 : env_random(run->agent.env) % run->consumer->options.pace_most_ns);
}

/* It failed: a verification tries the same again. */
static void reading_fail(struct consumer_run *run, const char *what, int code)
{
    sim_say(run->agent.world, "%s of %s-%d at %" PRId64 " failed: %s (%d)", run->ask != 0 ? "offset" : "fetch",
            run->cursor.topic->name, run->cursor.partition, run->ask != 0 ? run->ask : run->cursor.offset, what, code);
    ledger_error(run->consumer->options.ledger, (int16_t)code);
    run->cursor.topic = NULL;
    run->session = (struct session){0};
    agent_refresh(&run->agent);
    run->agent.next_host++;
    env_timer_start(run->agent.env, &run->timer, AGENT_PAUSE_NS);
}

/* Names are what ListOffsets has: it is no help where a name had several topics, or may have another by now that nobody
 * has heard of. */
static bool topic_name_is_unique(const struct ledger *ledger, const struct ledger_topic *topic)
{
    if (topic->deleting) {
        return false;
    }
    for (int i = 0; i < ledger->topic_count; i++) {
        if (&ledger->topics[i] != topic && strcmp(ledger->topics[i].name, topic->name) == 0) {
            return false;
        }
    }
    return true;
}

/* A verification that went astray asks all the same: the node that told it so knows the topic, so that the name is
 * nobody else's any more. */
static bool reading_may_ask(const struct consumer_run *run)
{
    return (run->auditing && run->astray) || topic_name_is_unique(run->consumer->options.ledger, run->cursor.topic);
}

/* --- choosing --- */

static void reading_choose_start(struct consumer_run *run)
{
    struct env *env = run->agent.env;
    const struct ledger_partition *known = reading_partition(run);
    const bool named = topic_name_is_unique(run->consumer->options.ledger, run->cursor.topic);

    run->ask = 0;
    switch (env_random(env) % 5) {
    case 0:
        run->cursor.offset = known->start;
        break;
    case 1:
        run->ask = named ? ASK_START : 0;
        run->cursor.offset = 0;
        break;
    case 2:
        run->ask = named ? ASK_END : 0;
        run->cursor.offset = 0;
        break;
    case 3:
        if (named && known->place_count > 0) {
            const uint64_t number = known->places[env_random(env) % (uint64_t)known->place_count].number;

            run->ask = number > 0 ? run->consumer->options.ledger->records[number - 1].timestamp : ASK_END;
        }
        run->cursor.offset = 0;
        break;
    default:
        run->cursor.offset =
            known->high_watermark > 0 ? (int64_t)(env_random(env) % (uint64_t)known->high_watermark) : 0;
        break;
    }
}

static void consumer_choose(struct consumer_run *run)
{
    struct ledger *ledger = run->consumer->options.ledger;
    struct ledger_topic *topic;

    if (ledger->topic_count == 0) {
        return;
    }
    topic = &ledger->topics[env_random(run->agent.env) % (uint64_t)ledger->topic_count];
    if (topic->partition_count == 0 || (topic->deleting && env_random(run->agent.env) % 8 != 0)) {
        return;
    }
    run->cursor.topic = topic;
    run->cursor.partition = (int32_t)(env_random(run->agent.env) % (uint64_t)topic->partition_count);
    run->fetches = 1 + (unsigned)(env_random(run->agent.env) % FETCHES_MAX);
    reading_choose_start(run);
}

static void consumer_choose_next(struct consumer_run *run)
{
    struct ledger *ledger = run->consumer->options.ledger;

    while (run->verify_topic < ledger->topic_count &&
           (ledger->topics[run->verify_topic].deleting ||
            run->verify_partition >= ledger->topics[run->verify_topic].partition_count)) {
        run->verify_topic++;
        run->verify_partition = 0;
    }
    if (run->verify_topic == ledger->topic_count) {
        run->consumer->verified = true;
        return;
    }
    run->cursor.topic = &ledger->topics[run->verify_topic];
    run->auditing = true;
    run->cursor.partition = run->verify_partition;
    run->ask = reading_may_ask(run) ? ASK_START : 0;
    run->cursor.offset = reading_partition(run)->start;
}

/* --- offsets --- */

static void reading_take_offset(struct consumer_run *run, int64_t offset)
{
    struct ledger *ledger = run->consumer->options.ledger;

    if (run->ask == ASK_START) {
        ledger_bounds(ledger, run->cursor.topic, run->cursor.partition, &run->cursor.floor, -1, offset);
    } else if (run->ask == ASK_END) {
        ledger_bounds(ledger, run->cursor.topic, run->cursor.partition, &run->cursor.floor, offset, -1);
    } else {
        cursor_check_time(&run->cursor, run->ask, offset);
    }
    run->ask = 0;
    run->cursor.offset = offset;
    if (offset < 0) {
        reading_end(run);
    }
}

static void list_done(struct rpc_call *call)
{
    struct consumer_run *run = call->context;
    const struct list_offsets_response *response = call->response;

    run->pending = false;
    if (call->status != STATUS_OK || response->topics_count != 1 || response->topics[0].partitions_count != 1) {
        reading_fail(run, status_text(call->status), 0);
    } else if (response->topics[0].partitions[0].error_code != ERROR_NONE) {
        reading_fail(run, "error", response->topics[0].partitions[0].error_code);
    } else if (!reading_may_ask(run)) {
        run->ask = 0;
    } else {
        reading_take_offset(run, response->topics[0].partitions[0].offset);
    }
    rpc_call_deinit(call);
    agent_wake(&run->agent);
}

static void reading_list(struct consumer_run *run, struct rpc_client *rpc)
{
    struct list_offsets_request_topics_partitions partition;
    struct list_offsets_request_topics topic;
    struct list_offsets_request request;

    list_offsets_request_init(&request);
    list_offsets_request_topics_init(&topic);
    list_offsets_request_topics_partitions_init(&partition);
    partition.partition_index = run->cursor.partition;
    partition.timestamp = run->ask;
    topic.name = string_of(run->cursor.topic->name);
    topic.partitions = &partition;
    topic.partitions_count = 1;
    request.replica_id = -1;
    request.topics = &topic;
    request.topics_count = 1;
    cursor_note(&run->cursor);
    rpc_call_init(&run->call, list_done, run);
    run->pending = agent_call(rpc, &run->call, API_LIST_OFFSETS, LIST_VERSION_MAX, &request);
}

/* --- records --- */

static void reading_note_progress(struct consumer_run *run)
{
    if (run->cursor.offset > run->verify_offset) {
        const uint64_t rounds_ns = sim_bound_ns(run->agent.world, NS_PER_SECOND) - NS_PER_SECOND;

        run->verify_offset = run->cursor.offset;
        run->consumer->travel_ns += rounds_ns / SIM_ROUNDS_PER_SECOND;
    }
}

static void reading_verified(struct consumer_run *run)
{
    run->verify_offset = 0;
    if (run->consumer->options.ledger->rot) {
        run->verify_partition++;
        run->astray = false;
        reading_end(run);
        return;
    }
    ledger_audit(run->consumer->options.ledger, run->cursor.topic, run->cursor.partition, run->begin,
                 run->cursor.offset, run->reading, sim_now_ns(run->agent.world) - run->begin_ns);
    run->verify_partition++;
    run->astray = false;
    reading_end(run);
}

static void reading_take(struct consumer_run *run, const struct fetch_response_responses_partitions *answer)
{
    struct ledger *ledger = run->consumer->options.ledger;
    /* Nobody is shown what is not committed; that is all a fetch promises. */
    const bool late = ledger->replicated && answer->high_watermark < run->cursor.floor.high_watermark;
    bool whole;

    ledger_bounds(ledger, run->cursor.topic, run->cursor.partition, &run->cursor.floor,
                  late ? -1 : answer->high_watermark, answer->log_start_offset);
    whole = cursor_take(&run->cursor, bytes_of(answer->records.data, answer->records.size), answer->high_watermark);
    run->consumer->records += run->cursor.records;
    run->cursor.records = 0;
    if (!whole) {
        run->consumer->damaged++;
        reading_fail(run, "damaged", 0); /* it will be no better at once */
        return;
    }
    run->fetches -= run->fetches > 0 ? 1 : 0;
    if (run->auditing) {
        reading_note_progress(run);
        if (answer->high_watermark >= 0 && run->cursor.offset >= answer->high_watermark && !late) {
            reading_verified(run);
        }
    } else if (run->fetches == 0) {
        reading_end(run);
    }
}

static void reading_out_of_range(struct consumer_run *run)
{
    run->consumer->out_of_range++;
    cursor_check_out_of_range(&run->cursor);
    run->astray = run->auditing;
    reading_fail(run, "error", ERROR_OFFSET_OUT_OF_RANGE);
}

/* What an answer says of the session. True: the partition has no news, so it is not in there. */
static bool session_take(struct session *session, const struct fetch_response *response)
{
    const bool incremental = session->epoch > 0;

    session->epoch++;
    if (response->session_id == 0) {
        *session = (struct session){0};
    } else {
        session->id = response->session_id;
    }
    return incremental && response->responses_count == 0;
}

static void fetch_done(struct rpc_call *call)
{
    struct consumer_run *run = call->context;
    const struct fetch_response *response = call->response;

    run->pending = false;
    if (call->status == STATUS_OK && response->error_code == ERROR_NONE && session_take(&run->session, response)) {
        run->fetches -= run->fetches > 0 ? 1 : 0;
        if (!run->auditing && run->fetches == 0) {
            reading_end(run);
        } else if (run->auditing && run->session.told) {
            run->session = (struct session){0}; /* a session does not repeat an unchanged high watermark */
        }
    } else if (call->status != STATUS_OK || response->error_code != ERROR_NONE || response->responses_count != 1 ||
        response->responses[0].partitions_count != 1) {
        reading_fail(run, status_text(call->status), call->status == STATUS_OK ? response->error_code : 0);
    } else if (response->responses[0].partitions[0].error_code == ERROR_OFFSET_OUT_OF_RANGE) {
        reading_out_of_range(run);
    } else if (response->responses[0].partitions[0].error_code != ERROR_NONE) {
        reading_fail(run, "error", response->responses[0].partitions[0].error_code);
    } else {
        run->session.told = response->responses[0].partitions[0].high_watermark >= 0;
        reading_take(run, &response->responses[0].partitions[0]);
    }
    rpc_call_deinit(call);
    agent_wake(&run->agent);
}

/* What of the session's partitions this request takes out: the one that was read before. */
static void session_forget(struct session *session, const struct consumer_run *run, struct fetch_request *request,
                           struct fetch_request_forgotten_topics_data *forgotten)
{
    if (session->topic == NULL ||
        (session->topic == run->cursor.topic && session->partition == run->cursor.partition)) {
        return;
    }
    session->told = false;
    fetch_request_forgotten_topics_data_init(forgotten);
    forgotten->topic = string_of(session->topic->name);
    forgotten->topic_id = session->topic->id;
    session->forgotten = session->partition;
    forgotten->partitions = &session->forgotten;
    forgotten->partitions_count = 1;
    request->forgotten_topics_data = forgotten;
    request->forgotten_topics_data_count = 1;
}

/* Makes the request one of the session, which begins with it if there is none, or without one. */
static void session_use(struct session *session, struct consumer_run *run, struct fetch_request *request,
                        struct fetch_request_forgotten_topics_data *forgotten)
{
    const int32_t node = reading_partition(run)->leader;

    if (session->id != 0 && session->node != node) {
        *session = (struct session){0};
    }
    if (session->id == 0 && env_random(run->agent.env) % 2 == 0) {
        request->session_id = 0;
        request->session_epoch = -1;
        *session = (struct session){.epoch = -1};
        return;
    }
    session->epoch = session->id == 0 ? 0 : session->epoch;
    request->session_id = session->id;
    request->session_epoch = session->epoch;
    session_forget(session, run, request, forgotten);
    if (session->id != 0 && request->forgotten_topics_data_count == 0 && session->offset == run->cursor.offset) {
        request->topics_count = 0;
    }
    session->node = node;
    session->topic = run->cursor.topic;
    session->partition = run->cursor.partition;
    session->offset = run->cursor.offset;
}

static void reading_fetch(struct consumer_run *run, struct rpc_client *rpc)
{
    struct fetch_request_forgotten_topics_data forgotten;
    struct fetch_request_topics_partitions partition;
    struct fetch_request_topics topic;
    struct fetch_request request;

    fetch_request_init(&request);
    fetch_request_topics_init(&topic);
    fetch_request_topics_partitions_init(&partition);
    partition.partition = run->cursor.partition;
    partition.fetch_offset = run->cursor.offset;
    partition.partition_max_bytes = run->bytes_max;
    topic.topic = string_of(run->cursor.topic->name);
    topic.topic_id = run->cursor.topic->id;
    topic.partitions = &partition;
    topic.partitions_count = 1;
    request.max_wait_ms = WAIT_MS;
    request.min_bytes = 1;
    request.max_bytes = FETCH_BYTES_MOST;
    request.topics = &topic;
    request.topics_count = 1;
    session_use(&run->session, run, &request, &forgotten);
    /* A session may have prepared its response for a partition at any time since the partition was last named. */
    if (request.topics_count > 0) {
        cursor_note(&run->cursor);
        run->session.floor = run->cursor.floor;
    }
    run->cursor.floor = run->session.floor;
    rpc_call_init(&run->call, fetch_done, run);
    run->pending = agent_call(rpc, &run->call, API_FETCH, FETCH_VERSION_MAX, &request);
}

/* --- the whole --- */

static void consumer_step(void *context)
{
    struct consumer_run *run = context;
    struct rpc_client *rpc;

    if (run->pending || run->cursor.topic == NULL) {
        return;
    }
    rpc = agent_reach_leader(&run->agent, run->cursor.topic, run->cursor.partition);
    if (rpc == NULL) {
        return;
    }
    if (run->ask != 0) {
        reading_list(run, rpc);
    } else {
        if (run->reading == 0) {
            run->consumer->readings++;
            run->reading = run->consumer->readings;
            run->begin = run->cursor.offset;
            run->begin_ns = sim_now_ns(run->agent.world);
            run->cursor.epoch = -1;
            run->cursor.audit = run->auditing ? run->reading : 0;
            /* As real clients have it, for good: one whose batch is larger must get it all the same. */
            run->bytes_max = env_random(run->agent.env) % 4 == 0
                                 ? 1
                                 : (int32_t)(env_random(run->agent.env) % FETCH_BYTES_MOST);
        }
        reading_fetch(run, rpc);
    }
}

static void consumer_due(void *context)
{
    struct consumer_run *run = context;

    if (run->cursor.topic == NULL && !run->consumer->verified) {
        run->reading = 0;
        run->auditing = false;
        if (run->consumer->verifying) {
            consumer_choose_next(run);
        } else {
            consumer_choose(run);
        }
        agent_wake(&run->agent);
    }
    if (env_random(run->agent.env) % 16 == 0) {
        agent_refresh(&run->agent);
        /* It waits for a leader that may never come: the topic can be gone. */
        if (run->cursor.topic != NULL && !run->pending) {
            reading_fail(run, "no leader", 0);
        }
    }
    /* Also looks whether a reading waits for a leader that does not come. */
    if (!env_timer_active(&run->timer)) {
        agent_wake(&run->agent);
        env_timer_start(run->agent.env, &run->timer, AGENT_PAUSE_NS);
    }
}

static enum status consumer_start(struct sim_process *process, void *context)
{
    struct consumer_run *run = memory_alloc_zero(1, sizeof(*run));
    const struct consumer_options *options;

    run->consumer = context;
    options = &run->consumer->options;
    run->cursor.ledger = options->ledger;
    agent_init(&run->agent, process, options->ledger, options->hosts, options->port, consumer_step, run);
    env_timer_init(&run->timer, consumer_due, run);
    env_timer_start(run->agent.env, &run->timer, 0);
    return STATUS_OK;
}

void consumer_prepare(struct consumer *consumer, const struct consumer_options *options)
{
    *consumer = (struct consumer){.program = {.start = consumer_start, .context = consumer}, .options = *options};
}

void consumer_verify(struct consumer *consumer)
{
    consumer->verifying = true;
    consumer->verified = false;
    consumer->travel_ns = 0;
}

bool consumer_has_verified(void *context)
{
    const struct consumer *consumer = context;

    return consumer->verified;
}
