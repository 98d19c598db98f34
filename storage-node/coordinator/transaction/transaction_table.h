/* The transactional ids of one __transaction_state partition, rebuilt from its records, and their timeouts. Free of
 * I/O. A worker owns the table while the log is loaded, the coordinator's loop afterwards. */
#ifndef COORDINATOR_TRANSACTION_TABLE_H
#define COORDINATOR_TRANSACTION_TABLE_H

#include "common/base/heap.h"
#include "common/base/list.h"
#include "common/base/map.h"
#include "common/batch/record.h"
#include "common/wire/writer.h"
#include "storage-node/coordinator/runtime/owned_string.h"
#include "storage-node/coordinator/transaction/transaction_rules.h"

struct transaction {
    struct string id; /* owned; first, for has_name */
    struct transaction_view view;
    int64_t offset;       /* of the record that view.value comes from */
    void *memory;         /* holds the partitions that view.value points to */
    struct string client; /* "client id/address" of the last InitProducerId, owned; null: none since loading */
    struct heap_node due; /* key: when the transaction times out, in monotonic ms */
    struct list ending;   /* in the table's `ending` */
    void *owner;          /* the coordinator's state for writing the markers; NULL: none */
};

struct transaction_table {
    struct map transactions; /* of struct transaction */
    struct heap due;         /* the ongoing transactions, by timeout */
    struct list ending;
    int64_t begun_ms; /* wall clock when the table was created */
    size_t skipped;   /* records that could not be decoded */
};

void transaction_table_init(struct transaction_table *table, int64_t wall_ms);
void transaction_table_deinit(struct transaction_table *table);

struct transaction *transaction_table_find(const struct transaction_table *table, struct string id); /* or NULL */
/* Adds an id that is not in the log yet. It has producer id -1 and is `busy` until its first record is committed. */
struct transaction *transaction_table_make(struct transaction_table *table, struct string id);
void transaction_table_remove(struct transaction_table *table, struct transaction *transaction);

/* Applies a committed record; a tombstone removes the id. A record that cannot be decoded is counted and skipped. */
void transaction_table_replay(struct transaction_table *table, const struct record *record);
/* Call after loading. The timeouts of ongoing transactions start again at `now_ms` (monotonic), less any age beyond an
 * hour. Those in a prepare state are put on the list `ending`. */
void transaction_table_begin(struct transaction_table *table, int64_t now_ms);
/* Call after a state change: starts the timeout of a transaction that has become ongoing, or cancels that of one that
 * no longer is. `now_ms` is monotonic; `wall_ms` is compared with the start time in the record. */
void transaction_table_schedule(struct transaction_table *table, struct transaction *transaction, int64_t now_ms,
                                int64_t wall_ms);
/* Postpones the timeout of an ongoing transaction to `at_ms` (monotonic). */
void transaction_table_postpone(struct transaction_table *table, struct transaction *transaction, int64_t at_ms);
/* Returns the transaction that times out first and sets `*at_ms` to that time; NULL if none is ongoing. */
struct transaction *transaction_table_next(const struct transaction_table *table, int64_t *at_ms);

/* Copies the partitions that `value` points to into one allocation, and points `value` at the copy. Returns the
 * allocation, which the caller releases with memory_free, or NULL if there are no partitions. */
void *transaction_value_copy(struct transaction_log_value *value);
/* Appends the encoded key and value of a __transaction_state record to the writers. */
void transaction_record(struct string id, const struct transaction_log_value *value, struct writer *key,
                        struct writer *body);
/* Appends the encoded key alone, for a tombstone. */
void transaction_record_key(struct string id, struct writer *key);

#endif
