/* See auditor.h. */
#include "tests/sim/auditor.h"

#include "common/base/memory.h"
#include "common/batch/control_record.h"
#include "common/wire/error.h"
#include "tests/sim/agent.h"
#include "wire/fetch.h"

#include <inttypes.h>

#define PACE_MOST_NS (300 * NS_PER_MS)
#define FETCH_VERSION 12 /* the last that has names */
#define FETCH_BYTES 4000
#define WAIT_MS 100
#define ABORTED_MAX 64
#define BATCH_BYTES_MOST 4096 /* decompressed */

struct auditor_run {
    struct auditor *auditor;
    struct agent agent;
    struct env_timer timer;
    struct rpc_call call;
    bool pending;
    bool last; /* this is the reading of all */
    int32_t partition;
    int64_t offset;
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

static void auditor_take(struct auditor_run *run)
{
    const struct fetch_response_responses_partitions *answer = run->answer;
    struct bytes rest = {answer->records.data, answer->records.size};
    struct batch_header header;
    struct bytes batch;

    run->begun = 0;
    run->aborted_count = 0;
    while (batch_next(&rest, &batch) == STATUS_OK && batch_crc_matches(batch) &&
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

/* The partition is read as far as it goes. */
static void auditor_next(struct auditor_run *run)
{
    run->offset = 0;
    if (run->auditor->verifying && !run->last) {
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

static void fetch_done(struct rpc_call *call)
{
    struct auditor_run *run = call->context;
    const struct fetch_response *response = call->response;
    const bool shaped = call->status == STATUS_OK && response->responses_count == 1;

    run->pending = false;
    run->answer = shaped ? &response->responses[0].partitions[0] : NULL;
    if (shaped && run->answer->error_code == ERROR_NONE && run->answer->high_watermark >= 0) {
        auditor_take(run);
        /* To the end of what is decided; the last time nothing may be open any more. */
        if (run->offset >= run->answer->last_stable_offset &&
            (!run->last || run->answer->last_stable_offset == run->answer->high_watermark)) {
            auditor_next(run);
        }
    } else {
        ledger_error(run->auditor->options.ledger, shaped ? run->answer->error_code : ERROR_NONE);
        agent_refresh(&run->agent);
    }
    run->answer = NULL;
    rpc_call_deinit(call);
}

static void auditor_fetch(struct auditor_run *run, struct rpc_client *rpc)
{
    struct fetch_request_topics_partitions partition;
    struct fetch_request_topics topic;
    struct fetch_request request;

    fetch_request_init(&request);
    fetch_request_topics_init(&topic);
    fetch_request_topics_partitions_init(&partition);
    partition.partition = run->partition;
    partition.fetch_offset = run->offset;
    partition.partition_max_bytes = FETCH_BYTES;
    topic.topic = STRING(TRANSFERS_TOPIC);
    topic.partitions = &partition;
    topic.partitions_count = 1;
    request.max_wait_ms = WAIT_MS;
    request.min_bytes = 1;
    request.max_bytes = FETCH_BYTES;
    request.isolation_level = 1;
    request.session_epoch = -1;
    request.topics = &topic;
    request.topics_count = 1;
    rpc_call_init(&run->call, fetch_done, run);
    run->pending = agent_call(rpc, &run->call, API_FETCH, FETCH_VERSION, &request);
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
    agent_init(&run->agent, process, options->ledger, options->hosts, options->port, auditor_step, run);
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
