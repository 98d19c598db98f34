/* All transactional ids of one partition of __transaction_state, as its records tell of them. Pure: replayed on a
 * worker while the log is loaded, on the loop afterwards. */
#ifndef COORDINATOR_TRANSACTION_TABLE_H
#define COORDINATOR_TRANSACTION_TABLE_H

#include "common/base/buffer.h"
#include "common/base/heap.h"
#include "common/base/list.h"
#include "common/base/map.h"
#include "common/batch/record.h"
#include "storage-node/coordinator/runtime/owned_string.h"
#include "storage-node/coordinator/transaction/transaction_rules.h"

struct transaction {
    struct string id; /* owned */
    struct transaction_view view;
    int64_t offset;        /* of the record that view.value comes from */
    void *memory;          /* what view.value shows */
    struct string client;  /* who began the producer, "id/address", owned; null: nobody since the log was loaded */
    struct heap_node due;  /* key: monotonic ms, when it has been going on for too long */
    struct list ending;    /* in the table's list of those that were ending when the log was loaded */
    void *owner;           /* of whoever writes its markers; NULL: nobody does */
};

struct transaction_table {
    struct map transactions; /* of struct transaction */
    struct heap due;         /* of those that are going on */
    struct list ending;
    int64_t begun_ms;        /* wall clock when the table was made */
    size_t skipped;          /* records that were not understood */
};

void transaction_table_init(struct transaction_table *table, int64_t wall_ms);
void transaction_table_deinit(struct transaction_table *table);

struct transaction *transaction_table_find(const struct transaction_table *table, struct string id); /* or NULL */
/* Made with a value that the log does not have yet, and `busy`: its first one is on its way. */
struct transaction *transaction_table_make(struct transaction_table *table, struct string id);
void transaction_table_remove(struct transaction_table *table, struct transaction *transaction);

/* Takes in a committed record; one that is not understood is counted and passed over. */
void transaction_table_replay(struct transaction_table *table, const struct record *record);
/* Everything was replayed. Those that are going on have the rest of their time from `now_ms` on. */
void transaction_table_begin(struct transaction_table *table, int64_t now_ms);
/* After a change: it is found when it is due. `wall_ms`: the clock of its record. */
void transaction_table_schedule(struct transaction_table *table, struct transaction *transaction, int64_t now_ms,
                                int64_t wall_ms);
/* One that is due is so again at `at_ms`, unless it ends before. */
void transaction_table_put_off(struct transaction_table *table, struct transaction *transaction, int64_t at_ms);
/* The transaction that is due first, or NULL; `*at_ms` when. */
struct transaction *transaction_table_next(const struct transaction_table *table, int64_t *at_ms);

/* Copies what `value` shows to one piece of memory, which is the caller's (memory_free); NULL if it shows nothing. */
void *transaction_value_keep(struct transaction_log_value *value);
/* A record as it is written down, appended to the buffers. */
void transaction_record(struct string id, const struct transaction_log_value *value, struct buffer *key,
                        struct buffer *body);
/* The key alone: the id is forgotten. */
void transaction_record_key(struct string id, struct buffer *key);

#endif
