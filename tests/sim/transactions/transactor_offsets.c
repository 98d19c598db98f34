/* The offset of a transfer: that of its input (read-process-write), or a bookmark. */
#include "common/wire/error.h"
#include "tests/sim/checkers/excuses.h"
#include "tests/sim/transactions/transactor_private.h"
#include "wire/add_offsets_to_txn.h"
#include "wire/delete_groups.h"
#include "wire/fetch.h"
#include "wire/offset_commit.h"
#include "wire/offset_delete.h"
#include "wire/offset_fetch.h"
#include "wire/txn_offset_commit.h"

#include <inttypes.h>

#define STABLE_FETCH_VERSION 7 /* of OffsetFetch: the first with require_stable, and the last with one group */
#define RETENTION_VERSION 4    /* of OffsetCommit: the last with a retention time */
#define MEMBER_VERSION 3       /* of TxnOffsetCommit: the first that names the member (KIP-447) */
#define JOINING_VERSION 5      /* of TxnOffsetCommit: no AddOffsetsToTxn from here on */
#define TOPIC_ID_VERSION 6     /* of TxnOffsetCommit */
#define FETCH_VERSION 12
#define FETCH_BYTES 300
#define READ_COMMITTED 1
/* A bookmark's first offset expires after this time, and its transaction stays open for so long. */
#define BOOKMARK_RETENTION_MS 500
#define BOOKMARK_LINGER_MS 700

/* --- the stable offset --- */

static void transactor_take_offset(struct transactor_run *run, int64_t offset)
{
    struct transfer *row = transactor_transfer(run);

    if (run->phase == PHASE_RESUME) {
        row->from = offset < 0 ? 0 : offset;
        run->phase = PHASE_READ;
        return;
    }
    row->shown = offset == BOOKMARK_INSIDE;
    if (!row->shown && !row->erased && !row->doubtful) {
        transfers_fail(run->transfers, "T9: transfer %" PRIu64 " committed offset %d, and the stable one is %" PRId64,
                       run->number, BOOKMARK_INSIDE, offset);
    }
    run->phase = PHASE_IDLE;
}

static void offset_fetched(struct rpc_call *call)
{
    struct transactor_run *run = call->context;
    const struct offset_fetch_response *response = call->response;
    int16_t error = call->status == STATUS_OK ? response->error_code : TRANSACTOR_NO_ANSWER;

    run->pending = false;
    if (error == ERROR_NONE) {
        error = response->topics[0].partitions[0].error_code;
    }
    if (error == ERROR_UNSTABLE_OFFSET_COMMIT) {
        transfers_count(run->transfers, TRANSFERS_UNSTABLE);
    }
    if (!transactor_refused(run, error)) {
        transactor_take_offset(run, response->topics[0].partitions[0].committed_offset);
    }
    rpc_call_deinit(call);
}

void transactor_fetch_offset(struct transactor_run *run)
{
    struct rpc_client *rpc = transactor_any_coordinator(run, COORDINATOR_OF_GROUP);
    int32_t partition = transactor_transfer(run)->input;
    struct offset_fetch_request_topics topic = {
        .name = STRING(TRANSFERS_TOPIC), .partition_indexes = &partition, .partition_indexes_count = 1};
    struct offset_fetch_request request;

    if (rpc == NULL) {
        return;
    }
    offset_fetch_request_init(&request);
    request.group_id = string_of(run->group);
    request.topics = &topic;
    request.topics_count = 1;
    request.require_stable = true;
    transactor_send(run, rpc, offset_fetched, API_OFFSET_FETCH, STABLE_FETCH_VERSION, &request);
}

/* --- the input --- */

static void read_done(struct rpc_call *call)
{
    struct transactor_run *run = call->context;
    const struct fetch_response *response = call->response;
    struct transfer *row = transactor_transfer(run);

    run->pending = false;
    if (call->status == STATUS_OK && response->responses_count == 1 &&
        response->responses[0].partitions[0].error_code == ERROR_NONE) {
        const struct records *records = &response->responses[0].partitions[0].records;
        struct bytes rest = {records->data, records->size};
        struct batch_header header;
        struct received_records one = {
            .topic_id = run->transfers->topic->id, .partition = row->input, .offset = row->from};

        row->to = row->from;
        while (batch_next(&rest, &one.batches) == STATUS_OK && ledger_check_batch(run->transfers->ledger, &one) &&
               batch_header_read(one.batches, &header) == STATUS_OK &&
               batch_last_offset(&header) < response->responses[0].partitions[0].last_stable_offset) {
            row->to = one.offset = batch_last_offset(&header) + 1;
        }
        run->phase = PHASE_JOIN;
    } else {
        agent_refresh(&run->agent);
    }
    rpc_call_deinit(call);
}

void transactor_read(struct transactor_run *run)
{
    const struct transfer *row = transactor_transfer(run);
    struct rpc_client *rpc = agent_reach_leader(&run->agent, run->transfers->topic, row->input);
    struct fetch_request_topics_partitions partition;
    struct fetch_request_topics topic;
    struct fetch_request request;

    if (rpc == NULL) {
        return;
    }
    fetch_request_init(&request);
    fetch_request_topics_init(&topic);
    fetch_request_topics_partitions_init(&partition);
    partition.partition = row->input;
    partition.fetch_offset = row->from;
    partition.partition_max_bytes = FETCH_BYTES;
    topic.topic = STRING(TRANSFERS_TOPIC);
    topic.partitions = &partition;
    topic.partitions_count = 1;
    request.isolation_level = READ_COMMITTED;
    request.session_epoch = -1;
    request.topics = &topic;
    request.topics_count = 1;
    transactor_send(run, rpc, read_done, API_FETCH, FETCH_VERSION, &request);
}

/* --- a bookmark's offset before the transaction --- */

static void bookmark_done(struct rpc_call *call)
{
    struct transactor_run *run = call->context;
    const struct offset_commit_response *response = call->response;
    const int16_t error =
        call->status == STATUS_OK ? response->topics[0].partitions[0].error_code : TRANSACTOR_NO_ANSWER;

    run->pending = false;
    transactor_transfer(run)->doubtful |= error == TRANSACTOR_NO_ANSWER;
    if (!transactor_refused(run, error)) {
        run->phase = PHASE_JOIN;
    }
    rpc_call_deinit(call);
}

void transactor_bookmark(struct transactor_run *run)
{
    struct rpc_client *rpc = transactor_coordinator(run, COORDINATOR_OF_GROUP);
    struct offset_commit_request_topics_partitions partition;
    struct offset_commit_request_topics topic;
    struct offset_commit_request request;

    if (rpc == NULL) {
        return;
    }
    offset_commit_request_init(&request);
    offset_commit_request_topics_init(&topic);
    offset_commit_request_topics_partitions_init(&partition);
    partition.committed_offset = BOOKMARK_BEFORE;
    topic.name = STRING(TRANSFERS_TOPIC);
    topic.partitions = &partition;
    topic.partitions_count = 1;
    request.group_id = string_of(run->group);
    request.retention_time_ms = BOOKMARK_RETENTION_MS;
    request.topics = &topic;
    request.topics_count = 1;
    transactor_send(run, rpc, bookmark_done, API_OFFSET_COMMIT, RETENTION_VERSION, &request);
}

/* --- the offset in the transaction --- */

static void add_done(struct rpc_call *call)
{
    struct transactor_run *run = call->context;
    const struct add_offsets_to_txn_response *response = call->response;

    run->pending = false;
    if (!transactor_refused(run, call->status == STATUS_OK ? response->error_code : TRANSACTOR_NO_ANSWER)) {
        run->phase = PHASE_COMMIT_OFFSETS;
    }
    rpc_call_deinit(call);
}

void transactor_add_offsets(struct transactor_run *run)
{
    struct add_offsets_to_txn_request request;
    struct rpc_client *rpc;

    if (run->version == 2) {
        run->phase = PHASE_COMMIT_OFFSETS;
        transactor_commit_offsets(run);
        return;
    }
    rpc = transactor_coordinator(run, COORDINATOR_OF_TRANSACTION);
    if (rpc == NULL) {
        return;
    }
    add_offsets_to_txn_request_init(&request);
    request.transactional_id = transfers_transactional_id(run->transactor->options.id);
    request.producer_id = run->producer_id;
    request.producer_epoch = run->producer_epoch;
    request.group_id = string_of(run->group);
    transactor_send(run, rpc, add_done, API_ADD_OFFSETS_TO_TXN, transactor_version(run, 0, 4), &request);
}

/* The offset is pending. A bookmark's older offset is deleted now, or gets time to expire. */
static void transactor_offset_pending(struct transactor_run *run)
{
    run->phase = PHASE_END;
    if (transactor_transfer(run)->kind != TRANSFER_BOOKMARK) {
        return;
    }
    if (!run->transfers->style.offsets_expire || transactor_chance(run, 2)) {
        run->phase = PHASE_ERASE;
    } else {
        transfers_count(run->transfers, TRANSFERS_OUTLIVED);
        transactor_pause(run, BOOKMARK_LINGER_MS);
    }
}

static void commit_done(struct rpc_call *call)
{
    struct transactor_run *run = call->context;
    const struct txn_offset_commit_response *response = call->response;
    int16_t error = call->status == STATUS_OK ? ERROR_NONE : TRANSACTOR_NO_ANSWER;

    run->pending = false;
    for (int32_t i = 0; error == ERROR_NONE && i < response->topics[0].partitions_count; i++) {
        error = response->topics[0].partitions[i].error_code;
    }
    if (run->invalid && (error == ERROR_UNKNOWN_MEMBER_ID || error == ERROR_ILLEGAL_GENERATION ||
                         error == ERROR_GROUP_ID_NOT_FOUND)) {
        ledger_error(run->transactor->options.ledger, error);
    } else if (!transactor_refused(run, error)) {
        if (run->invalid) {
            transfers_fail(run->transfers, "T5: %s accepts an offset of a consumer that is no member", run->group);
        }
        transactor_offset_pending(run);
    }
    rpc_call_deinit(call);
}

void transactor_commit_offsets(struct transactor_run *run)
{
    struct rpc_client *rpc = transactor_coordinator(run, COORDINATOR_OF_GROUP);
    const struct transfer *row = transactor_transfer(run);
    struct txn_offset_commit_request_topics_partitions partitions[TRANSFERS_PARTITIONS];
    struct txn_offset_commit_request_topics topic;
    struct txn_offset_commit_request request;
    int16_t version = transactor_version(run, 0, JOINING_VERSION - 1);

    if (rpc == NULL) {
        return;
    }
    if (run->version == 2) {
        version = transactor_chance(run, 2) ? JOINING_VERSION : TOPIC_ID_VERSION;
    }
    txn_offset_commit_request_init(&request);
    txn_offset_commit_request_topics_init(&topic);
    topic.name = STRING(TRANSFERS_TOPIC);
    topic.topic_id = run->transfers->topic->id;
    topic.partitions = partitions;
    topic.partitions_count = row->kind == TRANSFER_INPUT ? 1 : TRANSFERS_PARTITIONS;
    for (int32_t i = 0; i < topic.partitions_count; i++) {
        txn_offset_commit_request_topics_partitions_init(&partitions[i]);
        partitions[i].partition_index = row->input + topic.partitions_count - 1 - i; /* the checked one is last */
        partitions[i].committed_offset = row->kind == TRANSFER_INPUT ? row->to : BOOKMARK_INSIDE;
    }
    run->invalid = version >= MEMBER_VERSION && transactor_chance(run, 12);
    if (run->invalid) {
        request.member_id = STRING("removed");
        request.generation_id_or_member_epoch = 1;
    }
    request.transactional_id = transfers_transactional_id(run->transactor->options.id);
    request.group_id = string_of(run->group);
    request.producer_id = run->producer_id;
    request.producer_epoch = run->producer_epoch;
    request.topics = &topic;
    request.topics_count = 1;
    transactor_send(run, rpc, commit_done, API_TXN_OFFSET_COMMIT, version, &request);
}

/* --- an administrator deletes the bookmark's group or offset --- */

static void erase_done(struct rpc_call *call)
{
    struct transactor_run *run = call->context;
    const struct delete_groups_response *groups = call->response;
    const struct offset_delete_response *offsets = call->response;

    run->pending = false;
    if (call->status == STATUS_OK &&
        (call->key == API_DELETE_GROUPS ? groups->results[0].error_code : offsets->error_code) == ERROR_NONE) {
        transfers_count(run->transfers, TRANSFERS_ERASED);
    } else {
        transactor_transfer(run)->doubtful = true;
    }
    run->phase = PHASE_END;
    rpc_call_deinit(call);
}

void transactor_erase(struct transactor_run *run)
{
    struct rpc_client *rpc = transactor_coordinator(run, COORDINATOR_OF_GROUP);
    struct string group = string_of(run->group);
    struct offset_delete_request_topics_partitions partition = {.partition_index = 0};
    struct offset_delete_request_topics topic = {
        .name = STRING(TRANSFERS_TOPIC), .partitions = &partition, .partitions_count = 1};
    const struct offset_delete_request offsets = {.group_id = group, .topics = &topic, .topics_count = 1};
    const struct delete_groups_request groups = {.groups_names = &group, .groups_names_count = 1};

    if (rpc == NULL) {
        return;
    }
    transactor_transfer(run)->erased = true;
    if (transactor_chance(run, 2)) {
        transactor_send(run, rpc, erase_done, API_DELETE_GROUPS, 2, &groups);
    } else {
        transactor_send(run, rpc, erase_done, API_OFFSET_DELETE, 0, &offsets);
    }
}
