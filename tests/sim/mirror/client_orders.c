/* See client_orders.h. */
#include "tests/sim/mirror/client_orders.h"

#include "common/batch/batch_builder.h"
#include "common/wire/error.h"
#include "tests/sim/groups/offset_batch.h"
#include "wire/consumer_group_heartbeat.h"
#include "wire/delete_groups.h"
#include "wire/end_txn.h"
#include "wire/init_producer_id.h"
#include "wire/produce.h"
#include "wire/txn_offset_commit.h"

/* The last versions that name topics. */
#define PRODUCE_BY_NAME 12
#define PENDING_COMMIT_BY_NAME 5
#define OFFSETS_BY_NAME 9
#define TRANSACTION_TIMEOUT_MS 15000
#define MEMBER_ID "only-member"

static const struct ledger_topic notes_topic = {.name = NOTES_TOPIC};

/* --- producers --- */

static int16_t write_error(const void *response)
{
    return ((const struct produce_response *)response)->responses[0].partition_responses[0].error_code;
}

int64_t order_write(struct orders *orders, unsigned site, struct order_record record)
{
    struct produce_request_topic_data_partition_data data = {.index = record.partition};
    struct produce_request_topic_data row = {
        .name = string_of(record.topic), .partition_data = &data, .partition_data_count = 1};
    struct produce_request request = {
        .acks = -1, .timeout_ms = ORDER_TIMEOUT_MS, .topic_data = &row, .topic_data_count = 1};
    const struct kafka_call call = {.route = {.kind = KAFKA_TO_LEADER, .name = row.name, .id = record.partition},
                                    .key = API_PRODUCE,
                                    .version_max = PRODUCE_BY_NAME,
                                    .request = &request,
                                    .error_of = write_error};
    struct batch_options options = batch_options_default();
    const struct produce_response *response = NULL;
    struct batch_builder builder;

    if (record.producer != NULL) {
        options.producer_id = record.producer->id;
        options.producer_epoch = record.producer->epoch;
        options.base_sequence = record.producer->sequence++;
        options.transactional = record.producer->transactional_id != NULL;
        request.transactional_id = string_of(record.producer->transactional_id);
    }
    batch_builder_init(&builder, &options);
    if (batch_builder_append(&builder, &(struct record_draft){.timestamp = record.timestamp}) == STATUS_OK) {
        const struct space batch = batch_builder_finish(&builder);

        data.records = (struct records){.data = batch.data, .size = batch.size};
        response = orders_try(orders, site, &call) == ERROR_NONE ? orders->call.response : NULL;
    }
    batch_builder_deinit(&builder);
    return response != NULL ? response->responses[0].partition_responses[0].base_offset : -1;
}

static int16_t producer_id_error(const void *response)
{
    return ((const struct init_producer_id_response *)response)->error_code;
}

bool order_producer_id(struct orders *orders, unsigned site, struct order_producer *producer)
{
    const struct init_producer_id_request request = {.transactional_id = string_of(producer->transactional_id),
                                                     .transaction_timeout_ms = TRANSACTION_TIMEOUT_MS,
                                                     .producer_id = -1,
                                                     .producer_epoch = -1};
    struct kafka_call call = {.key = API_INIT_PRODUCER_ID, .request = &request, .error_of = producer_id_error};

    if (producer->transactional_id != NULL) {
        call.route = (struct kafka_route){.kind = KAFKA_TO_TRANSACTION, .name = request.transactional_id};
    }
    if (orders_try(orders, site, &call) != ERROR_NONE) {
        return false;
    }
    const struct init_producer_id_response *response = orders->call.response;

    producer->id = response->producer_id;
    producer->epoch = response->producer_epoch;
    producer->sequence = 0;
    return true;
}

static struct kafka_call group_call(const char *group, int16_t key, const void *request,
                                    int16_t (*error_of)(const void *response))
{
    return (struct kafka_call){.route = {.kind = KAFKA_TO_GROUP, .name = string_of(group)},
                               .key = key,
                               .version_max = key == API_TXN_OFFSET_COMMIT ? PENDING_COMMIT_BY_NAME : OFFSETS_BY_NAME,
                               .request = request,
                               .error_of = error_of};
}

static bool order_succeeds(struct orders *orders, unsigned site, struct kafka_call call)
{
    return orders_try(orders, site, &call) == ERROR_NONE;
}

static int16_t pending_commit_error(const void *response)
{
    return ((const struct txn_offset_commit_response *)response)->topics[0].partitions[0].error_code;
}

bool order_pending_commit(struct orders *orders, unsigned site, const struct order_producer *producer,
                          const char *group, int64_t offset)
{
    struct txn_offset_commit_request_topics_partitions row = {.committed_offset = offset, .committed_leader_epoch = -1};
    struct txn_offset_commit_request_topics topic = {
        .name = STRING(NOTES_TOPIC), .partitions = &row, .partitions_count = 1};
    const struct txn_offset_commit_request request = {.transactional_id = string_of(producer->transactional_id),
                                                      .group_id = string_of(group),
                                                      .producer_id = producer->id,
                                                      .producer_epoch = producer->epoch,
                                                      .generation_id_or_member_epoch = -1,
                                                      .member_id = STRING(""),
                                                      .topics = &topic,
                                                      .topics_count = 1};

    return order_succeeds(orders, site, group_call(group, API_TXN_OFFSET_COMMIT, &request, pending_commit_error));
}

static int16_t transaction_end_error(const void *response)
{
    return ((const struct end_txn_response *)response)->error_code;
}

bool order_transaction_end(struct orders *orders, unsigned site, const struct order_producer *producer, bool commit)
{
    const struct end_txn_request request = {.transactional_id = string_of(producer->transactional_id),
                                            .producer_id = producer->id,
                                            .producer_epoch = producer->epoch,
                                            .committed = commit};

    return order_succeeds(orders, site,
                          (struct kafka_call){.route = {.kind = KAFKA_TO_TRANSACTION, .name = request.transactional_id},
                                              .key = API_END_TXN,
                                              .request = &request,
                                              .error_of = transaction_end_error});
}

/* --- groups --- */

static int16_t membership_error(const void *body)
{
    const struct consumer_group_heartbeat_response *response = body;

    return (int16_t)(response->error_code == ERROR_GROUP_ID_NOT_FOUND ? ERROR_UNKNOWN_MEMBER_ID : response->error_code);
}

int32_t order_join(struct orders *orders, unsigned site, const char *group)
{
    struct string topic = STRING(NOTES_TOPIC);
    const struct consumer_group_heartbeat_request request = {.group_id = string_of(group),
                                                             .member_id = STRING(MEMBER_ID),
                                                             .rebalance_timeout_ms = ORDER_TIMEOUT_MS,
                                                             .subscribed_topic_names = &topic,
                                                             .subscribed_topic_names_count = 1};

    return order_succeeds(orders, site, group_call(group, API_CONSUMER_GROUP_HEARTBEAT, &request, membership_error))
               ? ((const struct consumer_group_heartbeat_response *)orders->call.response)->member_epoch
               : -1;
}

bool order_leave(struct orders *orders, unsigned site, const char *group)
{
    struct consumer_group_heartbeat_request request = {0};
    const struct kafka_call call = group_call(group, API_CONSUMER_GROUP_HEARTBEAT, &request, membership_error);

    consumer_group_heartbeat_request_init(&request);
    request.group_id = string_of(group);
    request.member_id = STRING(MEMBER_ID);
    request.member_epoch = -1;
    return orders_insist(orders, site, &call, ERROR_UNKNOWN_MEMBER_ID);
}

bool order_commit(struct orders *orders, unsigned site, const char *group, int32_t member_epoch, int64_t offset)
{
    struct offset_batch batch = {.count = 0};

    offset_batch_add(&batch, &notes_topic, 0, offset);
    struct offset_commit_request *request = offset_batch_commit(&batch, group);

    request->member_id = member_epoch >= 0 ? STRING(MEMBER_ID) : STRING("");
    request->generation_id_or_member_epoch = member_epoch;
    if (order_succeeds(orders, site, group_call(group, API_OFFSET_COMMIT, request, offset_commit_error))) {
        offset_batch_committed(&batch, orders->call.response);
    }
    return batch.rows[0].error == ERROR_NONE;
}

static int16_t group_deletion_error(const void *response)
{
    return ((const struct delete_groups_response *)response)->results[0].error_code;
}

bool order_group_deletion(struct orders *orders, unsigned site, const char *group)
{
    struct string name = string_of(group);
    const struct delete_groups_request request = {.groups_names = &name, .groups_names_count = 1};

    return order_succeeds(orders, site, group_call(group, API_DELETE_GROUPS, &request, group_deletion_error));
}

bool order_offset(struct orders *orders, unsigned site, const char *group, int64_t *offset)
{
    struct offset_batch batch = {.count = 0};

    offset_batch_add(&batch, &notes_topic, 0, -1);
    offset_batch_fetch(&batch, group, OFFSETS_BY_NAME)->require_stable = true;
    if (order_succeeds(orders, site, group_call(group, API_OFFSET_FETCH, &batch.fetch, offset_fetch_error))) {
        offset_batch_fetched(&batch, orders->call.response);
    }
    *offset = batch.rows[0].offset;
    return batch.rows[0].error == ERROR_NONE;
}
