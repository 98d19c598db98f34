/* See auditor.h. */
#include "tests/sim/transactions/auditor.h"

#include "common/base/assert.h"
#include "common/base/memory.h"
#include "common/batch/control_record.h"
#include "common/wire/error.h"
#include "tests/sim/checkers/excuses.h"
#include "tests/sim/clients/agent.h"
#include "tests/sim/situations.h"
#include "wire/fetch.h"

#include <inttypes.h>

SITUATIONS("aborted records in a subscribed fetch", "marker wakes a subscribed fetch");

#define PACE_MOST_NS (300 * NS_PER_MS)
#define FETCH_VERSION 12 /* the last that has names */
#define FETCH_BYTES 4000
#define WAIT_MS 100
#define ABORTED_MAX 64
#define BATCH_BYTES_MOST 4096 /* decompressed */
/* Partitions that do not exist make a session large enough for a node to serve it by subscription. */
#define PADDING 32
#define LINGER_MOST 8

/* The fetch session of one partition. Its full fetch names only the padding, so all records come by subscription. */
struct session {
    int32_t id; /* 0: none */
    int32_t epoch;
    int64_t offset; /* that the node has; -1: it does not have the partition */
    /* The last that a response has named, in a session or not; -1: unknown. */
    int64_t high_watermark;
    int64_t stable_offset;
};

static const struct session NO_SESSION = {.offset = -1, .high_watermark = -1, .stable_offset = -1};

struct auditor_run {
    struct auditor *auditor;
    struct agent agent;
    struct env_timer timer;
    struct rpc_call call;
    bool pending;
    bool last; /* this is the reading of all */
    int32_t partition;
    int64_t offset;
    bool uses_sessions;
    unsigned lingers; /* further fetches that wait at the partition's last stable offset */
    struct session sessions[TRANSFERS_PARTITIONS];
    struct buffer scratch;
    /* Of the present answer. */
    const struct fetch_response_responses_partitions *answer;
    int32_t begun;                /* aborted transactions of the answer whose beginning was passed */
    int64_t aborted[ABORTED_MAX]; /* producers in the middle of one */
    int aborted_count;
};

static void aborted_remove(struct auditor_run *run, int64_t producer_id)
{
    for (int i = 0; i < run->aborted_count; i++) {
        if (run->aborted[i] == producer_id) {
            run->aborted[i] = run->aborted[--run->aborted_count];
            return;
        }
    }
}

static bool aborted_has(const struct auditor_run *run, int64_t producer_id)
{
    for (int i = 0; i < run->aborted_count; i++) {
        if (run->aborted[i] == producer_id) {
            return true;
        }
    }
    return false;
}

/* Transactions that begin up to `offset` are begun. */
static void aborted_advance(struct auditor_run *run, int64_t offset)
{
    const struct fetch_response_responses_partitions *answer = run->answer;

    while (run->begun < answer->aborted_transactions_count &&
           answer->aborted_transactions[run->begun].first_offset <= offset) {
        const int64_t producer_id = answer->aborted_transactions[run->begun++].producer_id;

        if (!aborted_has(run, producer_id) && run->aborted_count < ABORTED_MAX) {
            run->aborted[run->aborted_count++] = producer_id;
        }
    }
}

static void auditor_take_records(struct auditor_run *run, const struct batch_header *header, struct bytes batch,
                                 bool shown)
{
    struct record_iterator iterator;
    struct control_record control;
    struct record record;
    struct bytes records;

    if (batch_records(batch, header, NULL, BATCH_BYTES_MOST, &run->scratch, &records) != STATUS_OK) {
        transfers_fail(run->auditor->options.transfers, "%s-%d: the batch at %" PRId64 " does not decompress",
                       TRANSFERS_TOPIC, run->partition, header->base_offset);
        return;
    }
    record_iterator_init(&iterator, header, records);
    while (record_next(&iterator, &record) == STATUS_OK) {
        if (record.offset < run->offset) {
            continue;
        }
        if (header->control) {
            if (control_record_read(&record, &control) == STATUS_OK && control.type == CONTROL_ABORT) {
                aborted_remove(run, header->producer_id);
            }
        } else if (shown) {
            run->auditor->records++;
            transfers_see(run->auditor->options.transfers, record.key, record.value, run->partition, record.offset,
                          run->last);
        } else {
            run->auditor->left_out++;
        }
    }
    run->offset = batch_last_offset(header) + 1;
}

static bool auditor_check(const struct auditor_run *run, struct bytes batch)
{
    const struct auditor_options *options = &run->auditor->options;

    return ledger_check_batch(options->ledger, &(struct received_records){.topic_id = options->transfers->topic->id,
                                                                          .partition = run->partition,
                                                                          .offset = run->offset,
                                                                          .batches = batch});
}

static void auditor_take(struct auditor_run *run)
{
    const struct fetch_response_responses_partitions *answer = run->answer;
    struct bytes rest = {answer->records.data, answer->records.size};
    struct batch_header header;
    struct bytes batch;

    run->begun = 0;
    run->aborted_count = 0;
    while (batch_next(&rest, &batch) == STATUS_OK && auditor_check(run, batch) &&
           batch_header_read(batch, &header) == STATUS_OK) {
        const int64_t last = batch_last_offset(&header);

        if (last >= answer->last_stable_offset && !run->auditor->options.ledger->rot) {
            sim_fail(run->agent.world, "%s-%d: offset %" PRId64 " is shown, and %" PRId64 " is the last stable one",
                     TRANSFERS_TOPIC, run->partition, last, answer->last_stable_offset);
            return;
        }
        aborted_advance(run, last);
        if (last >= run->offset) {
            auditor_take_records(run, &header, batch, !aborted_has(run, header.producer_id));
        }
    }
}

static void auditor_drop_sessions(struct auditor_run *run)
{
    for (int i = 0; i < TRANSFERS_PARTITIONS; i++) {
        run->sessions[i] = NO_SESSION;
    }
}

/* The partition is read as far as it goes. */
static void auditor_next(struct auditor_run *run)
{
    run->offset = 0;
    run->lingers = run->uses_sessions && !run->auditor->verifying ? env_random(run->agent.env) % LINGER_MOST : 0;
    if (run->auditor->verifying && !run->last) {
        auditor_drop_sessions(run); /* they may have prepared responses before the last transactions ended */
        run->last = true;
        run->partition = 0;
        return;
    }
    run->partition++;
    if (run->partition == TRANSFERS_PARTITIONS) {
        run->auditor->verified = run->last;
        run->partition = 0;
    }
}

/* The response's entry for the partition that is being read, or NULL. */
static const struct fetch_response_responses_partitions *auditor_find(const struct auditor_run *run,
                                                                      const struct fetch_response *response)
{
    for (int32_t i = 0; i < response->responses_count; i++) {
        for (int32_t j = 0; j < response->responses[i].partitions_count; j++) {
            if (response->responses[i].partitions[j].partition_index == run->partition) {
                return &response->responses[i].partitions[j];
            }
        }
    }
    return NULL;
}

static void auditor_take_response(struct auditor_run *run, struct session *session)
{
    const struct fetch_response_responses_partitions *answer = run->answer;

    if (answer != NULL) {
        if (session->id != 0 && answer->aborted_transactions_count > 0) {
            sim_reached(run->agent.world, "aborted records in a subscribed fetch");
        }
        if (session->id != 0 && answer->records.size > 0 && run->offset == session->stable_offset &&
            session->stable_offset < session->high_watermark) {
            sim_reached(run->agent.world, "marker wakes a subscribed fetch");
        }
        auditor_take(run);
        session->high_watermark = answer->high_watermark;
        session->stable_offset = answer->last_stable_offset;
    }
    /* To the end of what is decided; the last time nothing may be open any more. */
    if (session->high_watermark < 0 || run->offset < session->stable_offset ||
        (run->last && session->stable_offset < session->high_watermark)) {
        return;
    }
    if (run->lingers > 0) {
        run->lingers--;
    } else {
        auditor_next(run);
    }
}

static void fetch_done(struct rpc_call *call)
{
    struct auditor_run *run = call->context;
    struct session *session = &run->sessions[run->partition];
    const struct fetch_response *response = call->response;
    const bool served = call->status == STATUS_OK && response->error_code == ERROR_NONE;

    run->pending = false;
    run->answer = served ? auditor_find(run, response) : NULL;
    if (served &&
        (run->answer == NULL || (run->answer->error_code == ERROR_NONE && run->answer->high_watermark >= 0))) {
        session->id = response->session_id;
        session->epoch++;
        if (session->id == 0 && run->uses_sessions) {
            run->uses_sessions = false; /* the node has no room for one */
            auditor_drop_sessions(run);
        }
        auditor_take_response(run, session);
    } else {
        ledger_error(run->auditor->options.ledger, run->answer != NULL ? run->answer->error_code : ERROR_NONE);
        *session = NO_SESSION;
        agent_refresh(&run->agent);
    }
    run->answer = NULL;
    rpc_call_deinit(call);
}

static void auditor_fetch(struct auditor_run *run, struct rpc_client *rpc)
{
    struct session *session = &run->sessions[run->partition];
    const bool opens = run->uses_sessions && session->id == 0;
    struct fetch_request_topics_partitions partitions[PADDING];
    struct fetch_request_topics topic;
    struct fetch_request request;

    fetch_request_init(&request);
    fetch_request_topics_init(&topic);
    topic.topic = STRING(TRANSFERS_TOPIC);
    topic.partitions = partitions;
    topic.partitions_count = opens ? PADDING : 1;
    for (int32_t i = 0; i < topic.partitions_count; i++) {
        fetch_request_topics_partitions_init(&partitions[i]);
        partitions[i].partition = opens ? TRANSFERS_PARTITIONS + i : run->partition;
        partitions[i].fetch_offset = run->offset;
        partitions[i].partition_max_bytes = FETCH_BYTES;
    }
    request.max_wait_ms = WAIT_MS;
    request.min_bytes = run->uses_sessions && env_random(run->agent.env) % 3 == 0 ? FETCH_BYTES / 4 : 1;
    request.max_bytes = FETCH_BYTES;
    request.isolation_level = 1;
    request.session_id = session->id;
    request.session_epoch = run->uses_sessions ? session->epoch : -1;
    request.topics = &topic;
    request.topics_count = session->id != 0 && session->offset == run->offset ? 0 : 1;
    session->offset = opens ? -1 : run->offset;
    rpc_call_init(&run->call, fetch_done, run);
    run->pending = agent_call(rpc, &run->call, API_FETCH, FETCH_VERSION, &request);
    ASSERT(run->pending);
}

static void auditor_step(void *context)
{
    struct auditor_run *run = context;
    const struct ledger_topic *topic = run->auditor->options.transfers->topic;
    struct rpc_client *rpc;

    if (run->pending || run->auditor->verified || topic->partition_count < TRANSFERS_PARTITIONS) {
        return;
    }
    rpc = agent_reach_leader(&run->agent, topic, run->partition);
    if (rpc != NULL) {
        auditor_fetch(run, rpc);
    }
}

static void auditor_due(void *context)
{
    struct auditor_run *run = context;

    auditor_step(run);
    env_timer_start(run->agent.env, &run->timer,
                    run->auditor->verifying ? 10 * NS_PER_MS : env_random(run->agent.env) % PACE_MOST_NS);
}

static enum status auditor_start(struct sim_process *process, void *context)
{
    struct auditor_run *run = memory_alloc_zero(1, sizeof(*run));
    const struct auditor_options *options;

    run->auditor = context;
    options = &run->auditor->options;
    buffer_init(&run->scratch);
    auditor_drop_sessions(run);
    agent_init(&run->agent, process, options->ledger, options->hosts, options->port, auditor_step, run);
    run->uses_sessions = env_random(run->agent.env) % 3 > 0;
    env_timer_init(&run->timer, auditor_due, run);
    env_timer_start(run->agent.env, &run->timer, 0);
    return STATUS_OK;
}

void auditor_init(struct auditor *auditor, const struct auditor_options *options)
{
    *auditor = (struct auditor){.program = {.start = auditor_start, .context = auditor}, .options = *options};
}

void auditor_verify(struct auditor *auditor)
{
    auditor->verifying = true;
}

bool auditor_has_verified(void *context)
{
    return ((const struct auditor *)context)->verified;
}
