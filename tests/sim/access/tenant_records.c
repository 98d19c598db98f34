/* The actions of a tenant (tenant.h) that write and read records. A record is a batch of its own, and its timestamp is
 * the number of its write. */
#include "tests/sim/access/tenant.h"

#include "common/base/assert.h"
#include "common/batch/batch_builder.h"
#include "common/wire/error.h"
#include "tests/sim/checkers/excuses.h"
#include "tests/sim/checkers/peek.h"
#include "tests/sim/situations.h"
#include "tests/sim/world/process.h"
#include "wire/end_txn.h"
#include "wire/fetch.h"
#include "wire/init_producer_id.h"
#include "wire/produce.h"

#define PRODUCE_LEAST 3
#define PRODUCE_ADDS_PARTITION 12 /* to the transaction */
#define PRODUCE_MOST 13
#define END_TXN_VERSION 5
#define TRANSACTION_TIMEOUT_MS 3000
#define FETCH_LEAST 4
#define FETCH_SESSIONS 7
#define FETCH_MOST 18
#define FETCH_WAIT_MOST_MS 150
#define PARKED_WAIT_MOST_MS 2500
#define PARKED_BYTES 1000000
#define FETCH_BYTES 2000
/* Of each topic. Together they make a session large enough to be served by subscription. */
#define WIDE_PARTITIONS 11

SITUATIONS("tenant writes", "tenant may not write", "tenant's write is relayed", "tenant writes in a transaction",
           "tenant may not write in a transaction", "tenant begins or ends a transaction",
           "tenant may not begin or end a transaction", "tenant reads", "tenant may not read",
           "fetch session loses a right", "fetch session gains a right", "subscribed session loses a right",
           "subscribed session gains a right", "parked fetch loses a right", "parked fetch keeps its right",
           "parked fetch is denied");

/* --- Produce --- */

/* It learns of a new leader late, so that the former one gets requests to relay. */
static unsigned choose_leader(struct tenant *tenant, unsigned node)
{
    struct partition_image row;

    (void)node;
    if (caller_chance(&tenant->caller, 2) &&
        peek_row(tenant->caller.options.scene->cluster, tenant->tenancy->topic_ids[tenant->topic], 0, &row) &&
        row.leader >= 0) {
        tenant->leaders[tenant->topic] = (unsigned)(row.leader - CLUSTER_NODE_ID_FIRST);
    }
    return tenant->leaders[tenant->topic];
}

static void send_record(struct tenant *tenant, const struct batch_options *options)
{
    const struct model_verdict needs[] = {tenant_need(MODEL_WRITE, MODEL_TOPIC, model_topics[tenant->topic]),
                                          tenant_need(MODEL_WRITE, MODEL_TRANSACTIONAL_ID, tenant->id)};
    const struct record_draft draft = {.timestamp = tenant_write(tenant, needs, options->transactional ? 2 : 1),
                                       .value = bytes_of_string(string_of(tenant->client->principal))};
    struct produce_request_topic_data_partition_data data = {.index = 0};
    struct produce_request_topic_data topic = {.name = needs[0].name,
                                               .topic_id = tenant->tenancy->topic_ids[tenant->topic],
                                               .partition_data_count = 1,
                                               .partition_data = &data};
    const struct produce_request request = {.transactional_id = options->transactional ? needs[1].name : STRING_NULL,
                                            .acks = -1,
                                            .timeout_ms = AGENT_TIMEOUT_MS / 5,
                                            .topic_data_count = 1,
                                            .topic_data = &topic};
    struct batch_builder builder;
    struct space batch;
    enum status status;

    batch_builder_init(&builder, options);
    status = batch_builder_append(&builder, &draft);
    ASSERT(status == STATUS_OK);
    batch = batch_builder_finish(&builder);
    data.records = (struct records){.data = batch.data, .size = batch.size};
    tenant_send(tenant, API_PRODUCE, options->transactional ? PRODUCE_ADDS_PARTITION : PRODUCE_LEAST, PRODUCE_MOST,
                &request);
    batch_builder_deinit(&builder);
}

/* After a pause a node refuses whole requests, whatever their topics, which tells a client nothing about them. */
static bool is_refused_after_pause(const struct tenant *tenant, const struct produce_response *response)
{
    const struct produce_response_responses_partition_responses *row = &response->responses[0].partition_responses[0];
    const uint64_t resumed_ns = cluster_node(tenant->caller.options.scene->cluster, tenant->server)->resumed_ns;

    return row->error_code == ERROR_NOT_LEADER_OR_FOLLOWER && row->current_leader.leader_id < 0 && resumed_ns > 0 &&
           sim_now_ns(tenant->caller.agent.world) < resumed_ns + (3 * NS_PER_SECOND);
}

/* Notes the verdicts of a Produce response and returns its error code. */
static int16_t take_record(struct tenant *tenant, const struct produce_response *response)
{
    int16_t error;

    if (response == NULL) {
        return CALLER_NO_RESPONSE;
    }
    error = response->responses[0].partition_responses[0].error_code;
    for (size_t i = 0; i < tenant->write->need_count && !is_refused_after_pause(tenant, response); i++) {
        /* Only a client with the rights may learn where the leader is. */
        tenant_note_error(tenant, tenant->write->needs[i],
                          (int16_t)(error == ERROR_NOT_LEADER_OR_FOLLOWER ? ERROR_NONE : error));
    }
    return error;
}

static void produce_send(struct tenant *tenant)
{
    const struct batch_options options = batch_options_default();

    send_record(tenant, &options);
}

static void produce_take(struct tenant *tenant, const void *message)
{
    const struct produce_response *response = message;
    const int16_t error = take_record(tenant, response);
    const int32_t node_id = CLUSTER_NODE_ID_FIRST + (int32_t)tenant->server;
    const struct partition *replica =
        peek_replica(tenant->caller.options.scene->cluster, node_id, tenant->tenancy->topic_ids[tenant->topic], 0);

    if (error == ERROR_NONE && replica != NULL && !replica->role.leader &&
        response->responses[0].partition_responses[0].current_leader.leader_id >= 0) {
        sim_reached(tenant->caller.agent.world, "tenant's write is relayed");
    }
    /* Both nodes must allow a relayed request, so a denial may be the other node's. */
    if (error == ERROR_TOPIC_AUTHORIZATION_FAILED) {
        tenant->window = tenant->nodes_window;
    }
}

const struct tenant_action tenant_produce = {.allowed = "tenant writes",
                                             .denied = "tenant may not write",
                                             .weight = 6,
                                             .final = true,
                                             .choose = choose_leader,
                                             .send = produce_send,
                                             .take = produce_take};

/* --- transactions --- */

static void transact_send(struct tenant *tenant)
{
    struct batch_options options = batch_options_default();

    options.transactional = true;
    options.producer_id = tenant->producer.id;
    options.producer_epoch = tenant->producer.epoch;
    options.base_sequence = tenant->producer.sequences[tenant->topic];
    if (tenant->producer.id >= 0) {
        send_record(tenant, &options);
    }
}

/* After a denial it goes on, so that rights change within a transaction. */
static void transact_take(struct tenant *tenant, const void *response)
{
    if (take_record(tenant, response) == ERROR_NONE) {
        tenant->producer.sequences[tenant->topic]++;
    } else if (tenant->verdict_count == 0) {
        tenant->producer.id = -1;
    }
}

const struct tenant_action tenant_transact = {.allowed = "tenant writes in a transaction",
                                              .denied = "tenant may not write in a transaction",
                                              .weight = 4,
                                              .choose = choose_leader,
                                              .send = transact_send,
                                              .take = transact_take};

static unsigned choose_coordinator(struct tenant *tenant, unsigned node)
{
    (void)node;
    return tenant->coordinators[1];
}

/* EndTxn, or InitProducerId for a tenant without a producer id. */
static void end_send(struct tenant *tenant)
{
    const struct init_producer_id_request init = {string_of(tenant->id), TRANSACTION_TIMEOUT_MS, -1, -1};
    const struct end_txn_request end = {string_of(tenant->id), tenant->producer.id, tenant->producer.epoch,
                                        caller_chance(&tenant->caller, 2)};

    if (tenant->producer.id < 0) {
        tenant_send(tenant, API_INIT_PRODUCER_ID, 0, END_TXN_VERSION, &init);
    } else {
        tenant_send(tenant, API_END_TXN, END_TXN_VERSION, END_TXN_VERSION, &end);
    }
}

static void end_note(struct tenant *tenant, int16_t error, int64_t id, int16_t epoch)
{
    tenant_note_error(tenant, tenant_need(MODEL_WRITE, MODEL_TRANSACTIONAL_ID, tenant->id), error);
    if (error != ERROR_TRANSACTIONAL_ID_AUTHORIZATION_FAILED) {
        tenant->producer = (struct tenant_producer){.id = error == ERROR_NONE ? id : -1, .epoch = epoch};
    }
}

static void end_take(struct tenant *tenant, const void *response)
{
    const struct init_producer_id_response *init = response;
    const struct end_txn_response *end = response;

    if (response == NULL) {
        tenant->producer.id = -1;
    } else if (tenant->producer.id < 0) {
        end_note(tenant, init->error_code, init->producer_id, init->producer_epoch);
    } else {
        end_note(tenant, end->error_code, end->producer_id, end->producer_epoch);
    }
}

const struct tenant_action tenant_end_transaction = {.allowed = "tenant begins or ends a transaction",
                                                     .denied = "tenant may not begin or end a transaction",
                                                     .weight = 2,
                                                     .choose = choose_coordinator,
                                                     .send = end_send,
                                                     .take = end_take};

/* --- Fetch --- */

/* A full fetch, with a new session or without one. */
static void session_begin(struct tenant *tenant, struct tenant_session *session)
{
    const struct caller *caller = &tenant->caller;

    *session = (struct tenant_session){.version = (int16_t)caller_draw(caller, FETCH_LEAST, FETCH_MOST)};
    session->epoch = session->version < FETCH_SESSIONS || caller_chance(caller, 4) ? -1 : 0;
    session->partitions = session->epoch == 0 && caller_chance(caller, 2) ? WIDE_PARTITIONS : 1;
}

static void fetch_send(struct tenant *tenant)
{
    struct tenant_session *session = &tenant->sessions[tenant->server];
    struct fetch_request_topics_partitions partitions[MODEL_SHARED_TOPICS][WIDE_PARTITIONS];
    struct fetch_request_topics topics[MODEL_SHARED_TOPICS];
    struct fetch_request request;

    /* An incremental response may be empty, which is no verdict. */
    if (session->id == 0 || caller_chance(&tenant->caller, tenant->sweep == SWEEP_NONE ? 25 : 2)) {
        session_begin(tenant, session);
    }
    fetch_request_init(&request);
    for (unsigned i = 0; i < MODEL_SHARED_TOPICS; i++) {
        for (int32_t j = 0; j < session->partitions; j++) {
            fetch_request_topics_partitions_init(&partitions[i][j]);
            partitions[i][j].partition = j;
            partitions[i][j].fetch_offset = tenant->positions[i];
            partitions[i][j].partition_max_bytes = FETCH_BYTES;
        }
        if (session->id == 0 || session->positions[i] != tenant->positions[i]) {
            topics[request.topics_count++] =
                (struct fetch_request_topics){.topic = string_of(model_topics[i]),
                                              .topic_id = tenant->tenancy->topic_ids[i],
                                              .partitions_count = session->id == 0 ? session->partitions : 1,
                                              .partitions = partitions[i]};
        }
        session->positions[i] = tenant->positions[i];
    }
    request.topics = topics;
    request.session_id = session->id;
    request.session_epoch = session->epoch;
    tenant->parked = tenant->sweep == SWEEP_NONE && caller_chance(&tenant->caller, 10);
    request.max_wait_ms = caller_draw(&tenant->caller, 10, tenant->parked ? PARKED_WAIT_MOST_MS : FETCH_WAIT_MOST_MS);
    request.min_bytes = tenant->parked ? FETCH_BYTES : 1;
    tenant_send(tenant, API_FETCH, session->version, session->version, &request);
}

static void session_note(const struct tenant *tenant, struct tenant_session *session, unsigned topic, bool allowed)
{
    static const char *const situations[2][2] = {
        {"fetch session loses a right", "fetch session gains a right"},
        {"subscribed session loses a right", "subscribed session gains a right"}};

    if (session->id != 0 && session->read[topic] != allowed) {
        sim_reached(tenant->caller.agent.world, situations[session->partitions == WIDE_PARTITIONS][allowed]);
    }
    session->read[topic] = allowed;
}

/* H4. The records may end with a part of a batch. */
static void fetch_judge_records(const struct tenant *tenant, unsigned topic, struct bytes records)
{
    const struct tenancy *tenancy = tenant->tenancy;
    const struct model_verdict need = tenant_need(MODEL_READ, MODEL_TOPIC, model_topics[topic]);
    struct acl_window window = tenant->window;
    struct batch_header header;

    while (batch_header_read(records, &header) == STATUS_OK && batch_size(&header) <= records.size) {
        const struct received_records one = {.topic_id = tenancy->topic_ids[topic],
                                             .offset = tenant->positions[topic],
                                             .batches = bytes_of(records.data, batch_size(&header))};

        /* A client discards a batch that bit rot has damaged. An empty batch, which fills a gap, has no timestamp. */
        if (ledger_check_batch(&tenant->caller.options.scene->ledger, &one) && !header.control &&
            header.record_count > 0) {
            ASSERT(header.max_timestamp >= 0 && header.max_timestamp < tenancy->write_count);
            const int64_t reached = tenancy->writes[header.max_timestamp].reached[tenant->server];

            window.first = reached > window.first ? reached : window.first;
        }
        records = bytes_of(records.data + batch_size(&header), records.size - batch_size(&header));
    }
    acl_history_judge(&tenancy->history, window, tenant->client, &need, 1, "a Fetch returns a newer record");
}

static void fetch_note_denial(const struct tenant *tenant, unsigned topic)
{
    const struct acl_history *history = &tenant->tenancy->history;
    const struct model_verdict need = tenant_need(MODEL_READ, MODEL_TOPIC, model_topics[topic]);

    if (tenant->parked &&
        acl_model_agrees(&history->model, history->sets[tenant->window.first], tenant->client, &need)) {
        sim_reached(tenant->caller.agent.world, "parked fetch loses a right");
    }
}

/* `session` is NULL for a Fetch without one. */
static void fetch_take_partition(struct tenant *tenant, struct tenant_session *session, unsigned topic,
                                 const struct fetch_response_responses_partitions *partition)
{
    const int16_t error = partition->error_code;
    /* These errors tell that the topic exists, and more. */
    const bool allowed = error == ERROR_NONE || error == ERROR_NOT_LEADER_OR_FOLLOWER ||
                         error == ERROR_OFFSET_OUT_OF_RANGE || partition->records.size > 0;

    if (allowed || error == ERROR_TOPIC_AUTHORIZATION_FAILED) {
        tenant_note_error(tenant, tenant_need(MODEL_READ, MODEL_TOPIC, model_topics[topic]),
                          (int16_t)(allowed ? ERROR_NONE : error));
        if (session != NULL) {
            session_note(tenant, session, topic, allowed);
        }
    }
    if (error == ERROR_TOPIC_AUTHORIZATION_FAILED) {
        fetch_note_denial(tenant, topic);
    } else if (error == ERROR_OFFSET_OUT_OF_RANGE) {
        tenant->positions[topic] = 0;
    } else if (partition->records.size > 0) {
        fetch_judge_records(tenant, topic, bytes_of(partition->records.data, partition->records.size));
        tenant->positions[topic] = partition->high_watermark;
    }
}

static void fetch_take(struct tenant *tenant, const void *message)
{
    const struct fetch_response *response = message;
    struct tenant_session *session = &tenant->sessions[tenant->server];

    for (int32_t i = 0; response != NULL && i < response->responses_count; i++) {
        const struct fetch_response_responses *found = &response->responses[i];

        for (unsigned topic = 0; topic < MODEL_SHARED_TOPICS; topic++) {
            const bool same = string_is(found->topic, model_topics[topic]) ||
                              uuid_equal(found->topic_id, tenant->tenancy->topic_ids[topic]);

            for (int32_t j = 0; same && j < found->partitions_count; j++) {
                fetch_take_partition(tenant, session, topic, &found->partitions[j]);
            }
        }
    }
    session->id = response != NULL && response->error_code == ERROR_NONE ? response->session_id : 0;
    session->epoch++;
}

const struct tenant_action tenant_fetch = {.allowed = "tenant reads",
                                           .denied = "tenant may not read",
                                           .weight = 7,
                                           .final = true,
                                           .waits = true,
                                           .send = fetch_send,
                                           .take = fetch_take};

/* --- a Fetch that is parked while its right is revoked --- */

/* Tells the administrator of one change of the newest ACLs that would take the topic from the tenant. */
static bool park_aim_revocation(const struct tenant *tenant)
{
    struct acl_history *history = &tenant->tenancy->history;
    const struct model_verdict need = tenant_need(MODEL_READ, MODEL_TOPIC, model_topics[tenant->topic]);
    const uint64_t newest = acl_history_newest(history);
    const int32_t first = caller_draw(&tenant->caller, 0, MODEL_POOL_MAX - 1);

    if (!acl_model_agrees(&history->model, newest, tenant->client, &need)) {
        return false;
    }
    for (int32_t i = 0; i < MODEL_POOL_MAX; i++) {
        const uint64_t bit = MODEL_BIT((first + i) % MODEL_POOL_MAX);

        if ((bit & history->model.anonymous) == 0 &&
            !acl_model_agrees(&history->model, newest ^ bit, tenant->client, &need)) {
            history->revoking = bit;
            return true;
        }
    }
    return false;
}

/* The Fetch asks for more bytes than the topic gets, so it waits until its time is up. */
static void park_send(struct tenant *tenant)
{
    struct fetch_request_topics_partitions partition;
    struct fetch_request_topics topic = {.topic = string_of(model_topics[tenant->topic]),
                                         .topic_id = tenant->tenancy->topic_ids[tenant->topic],
                                         .partitions_count = 1,
                                         .partitions = &partition};
    struct fetch_request request;

    if (!park_aim_revocation(tenant)) {
        return;
    }
    fetch_request_topics_partitions_init(&partition);
    partition.fetch_offset = tenant->positions[tenant->topic];
    partition.partition_max_bytes = PARKED_BYTES;
    fetch_request_init(&request);
    request.topics = &topic;
    request.topics_count = 1;
    request.max_wait_ms = PARKED_WAIT_MOST_MS;
    request.min_bytes = PARKED_BYTES;
    tenant->parked = true;
    tenant_send(tenant, API_FETCH, FETCH_LEAST, FETCH_MOST, &request);
}

static void park_take(struct tenant *tenant, const void *message)
{
    const struct fetch_response *response = message;

    if (response != NULL && response->responses_count == 1) {
        fetch_take_partition(tenant, NULL, tenant->topic, &response->responses[0].partitions[0]);
    }
}

const struct tenant_action tenant_park = {.allowed = "parked fetch keeps its right",
                                          .denied = "parked fetch is denied",
                                          .weight = 2,
                                          .choose = choose_leader,
                                          .send = park_send,
                                          .take = park_take};
