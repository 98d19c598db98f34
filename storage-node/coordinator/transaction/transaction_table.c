/* See transaction_table.h. */
#include "storage-node/coordinator/transaction/transaction_table.h"

#include "common/base/memory.h"
#include "common/env/env.h"
#include "common/wire/reader.h"
#include "storage-node/coordinator/runtime/names.h"

/* Memory limit for decoding one record. A transaction may have a hundred thousand partitions. */
#define RECORD_ARENA_MAX ((size_t)64 * 1024 * 1024)
#define KEY_VERSION 0
#define VALUE_VERSION 1
/* A transaction's start time may come from another node's clock, so this much of its apparent age is not counted.
 * Counting none would let a coordinator that keeps moving postpone the timeout for ever. */
#define CLOCK_SKEW_MAX_MS INT64_C(3600000)

void transaction_table_init(struct transaction_table *table, int64_t wall_ms)
{
    *table = (struct transaction_table){.begun_ms = wall_ms};
    map_init(&table->transactions);
    heap_init(&table->due);
    list_init(&table->ending);
}

static void transaction_free(struct transaction *transaction)
{
    free_string(transaction->id);
    memory_free(transaction->memory);
    free_string(transaction->client);
    memory_free(transaction);
}

void transaction_table_deinit(struct transaction_table *table)
{
    struct transaction *transaction;
    size_t at = 0;

    while ((transaction = map_next(&table->transactions, &at)) != NULL) {
        transaction_free(transaction);
    }
    map_deinit(&table->transactions);
    heap_deinit(&table->due);
}

struct transaction *transaction_table_find(const struct transaction_table *table, struct string id)
{
    return name_map_find(&table->transactions, id);
}

struct transaction *transaction_table_make(struct transaction_table *table, struct string id)
{
    struct transaction *transaction = memory_alloc_zero(1, sizeof(*transaction));

    transaction->id = own_string(id);
    transaction->due.place = HEAP_NOWHERE;
    transaction->view.busy = true;
    transaction_log_value_init(&transaction->view.value);
    transaction->view.value.producer_id = -1; /* until its first record is replayed */
    list_init(&transaction->ending);
    map_insert(&table->transactions, name_hash(id), transaction);
    return transaction;
}

void transaction_table_remove(struct transaction_table *table, struct transaction *transaction)
{
    if (transaction->due.place != HEAP_NOWHERE) {
        heap_remove(&table->due, &transaction->due);
    }
    list_remove(&transaction->ending);
    map_remove(&table->transactions, name_hash(transaction->id), transaction);
    transaction_free(transaction);
}

/* --- replay --- */

void *transaction_value_copy(struct transaction_log_value *value)
{
    const int32_t count = value->transaction_partitions_count;
    struct transaction_topic *topics;
    size_t names = 0;
    size_t ids = 0;
    int32_t *id;
    char *name;

    if (count <= 0) {
        value->transaction_partitions = NULL;
        return NULL;
    }
    for (int32_t i = 0; i < count; i++) {
        names += value->transaction_partitions[i].topic.size;
        ids += (size_t)value->transaction_partitions[i].partition_ids_count;
    }
    topics = memory_alloc((size_t)count * sizeof(*topics) + ids * sizeof(*id) + names);
    id = (int32_t *)(topics + count);
    name = (char *)(id + ids);
    for (int32_t i = 0; i < count; i++) {
        const struct transaction_topic *from = &value->transaction_partitions[i];
        const size_t size = (size_t)from->partition_ids_count * sizeof(*id);

        topics[i] = (struct transaction_topic){.topic = {name, from->topic.size},
                                        .partition_ids = id,
                                        .partition_ids_count = from->partition_ids_count};
        if (size > 0) {
            memcpy(id, from->partition_ids, size);
        }
        memcpy(name, from->topic.data, from->topic.size);
        id += from->partition_ids_count;
        name += from->topic.size;
    }
    value->transaction_partitions = topics;
    return topics;
}

/* Returns false if the value is corrupt or from a later release. */
static bool replay_value(struct transaction_table *table, struct string id, int64_t offset, struct reader *reader)
{
    const int16_t version = read_int16(reader);
    struct transaction_log_value value;
    struct transaction *transaction;

    if (version < 0 || version > VALUE_VERSION) {
        return false;
    }
    transaction_log_value_init(&value);
    transaction_log_value_read(&value, reader, version);
    if (!reader_done(reader) || value.transaction_status < TRANSACTION_EMPTY ||
        value.transaction_status > TRANSACTION_COMPLETE_ABORT) {
        return false;
    }
    if (value.producer_epoch < 0 && value.producer_id >= 0) {
        /* Earlier releases counted past INT16_MAX. No leader accepts such a marker, so the transaction is still open in
         * that epoch. */
        value.producer_epoch = INT16_MAX;
    }
    transaction = transaction_table_find(table, id);
    if (transaction == NULL) {
        transaction = transaction_table_make(table, id);
        transaction->view.busy = false;
    }
    memory_free(transaction->memory);
    transaction->memory = transaction_value_copy(&value);
    transaction->view.value = value;
    transaction->offset = offset;
    return true;
}

void transaction_table_replay(struct transaction_table *table, const struct record *record)
{
    struct transaction_log_key key;
    struct transaction *transaction;
    struct reader reader;
    struct arena arena;
    bool understood;

    arena_init(&arena, RECORD_ARENA_MAX);
    reader_init(&reader, record->key, &arena);
    understood = read_int16(&reader) == KEY_VERSION;
    transaction_log_key_read(&key, &reader, 0);
    understood = understood && reader_done(&reader);
    if (understood && record->value.data != NULL) {
        reader_init(&reader, record->value, &arena);
        understood = replay_value(table, key.transactional_id, record->offset, &reader);
    } else if (understood && (transaction = transaction_table_find(table, key.transactional_id)) != NULL) {
        transaction_table_remove(table, transaction);
    }
    table->skipped += understood ? 0 : 1;
    arena_deinit(&arena);
}

void transaction_table_schedule(struct transaction_table *table, struct transaction *transaction, int64_t now_ms,
                                int64_t wall_ms)
{
    const struct transaction_log_value *value = &transaction->view.value;
    const bool ongoing = value->transaction_status == TRANSACTION_ONGOING;
    int64_t left_ms = value->transaction_timeout_ms;

    if (ongoing == (transaction->due.place != HEAP_NOWHERE)) {
        return;
    }
    if (!ongoing) {
        heap_remove(&table->due, &transaction->due);
        return;
    }
    /* Convert the remaining time once, so that later jumps of the wall clock do not affect the timeout. */
    wall_ms -= CLOCK_SKEW_MAX_MS;
    if (wall_ms > value->transaction_start_timestamp_ms && value->transaction_start_timestamp_ms >= 0) {
        left_ms -= wall_ms - value->transaction_start_timestamp_ms;
    }
    transaction->due.key = (uint64_t)(now_ms + (left_ms > 0 ? left_ms : 0));
    heap_insert(&table->due, &transaction->due);
}

void transaction_table_begin(struct transaction_table *table, int64_t now_ms)
{
    struct transaction *transaction;
    size_t at = 0;

    while ((transaction = map_next(&table->transactions, &at)) != NULL) {
        transaction_table_schedule(table, transaction, now_ms, table->begun_ms);
        if (transaction_is_ending(&transaction->view.value)) {
            list_append(&table->ending, &transaction->ending);
        }
    }
}

void transaction_table_postpone(struct transaction_table *table, struct transaction *transaction, int64_t at_ms)
{
    heap_remove(&table->due, &transaction->due);
    transaction->due.key = (uint64_t)at_ms;
    heap_insert(&table->due, &transaction->due);
}

struct transaction *transaction_table_next(const struct transaction_table *table, int64_t *at_ms)
{
    struct heap_node *first = heap_first(&table->due);

    if (first == NULL) {
        return NULL;
    }
    *at_ms = (int64_t)first->key;
    return CONTAINER_OF(first, struct transaction, due);
}

/* --- records --- */

void transaction_record_key(struct string id, struct writer *key)
{
    write_int16(key, KEY_VERSION);
    transaction_log_key_write(&(struct transaction_log_key){.transactional_id = id}, key, 0);
}

void transaction_record(struct string id, const struct transaction_log_value *value, struct writer *key,
                        struct writer *body)
{
    transaction_record_key(id, key);
    write_int16(body, VALUE_VERSION);
    transaction_log_value_write(value, body, VALUE_VERSION);
}
