/* Expires transactional ids that were unused for transactional.id.expiration.ms, by writing tombstones. */
#include "common/base/threshold.h"
#include "common/env/agreed_time.h"
#include "common/wire/error.h"
#include "storage-node/coordinator/transaction/transaction_private.h"

/* The sweep interval is the expiration time, clamped to these bounds. */
#define SWEEP_MS_MAX INT64_C(3600000)
#define SWEEP_MS_MIN INT64_C(1000)
/* Limits per loop iteration: transactions examined, and tombstones written. */
#define EXAMINED_PER_TURN THRESHOLD("transactions.expiry_looks", 1000, 1, 3)
#define ERASED_PER_TURN THRESHOLD("transactions.erased_per_turn", 64, 1, 2)

/* After a successful write the transaction is gone: replaying the tombstone has freed it. */
static void expiry_written(void *context, int16_t error)
{
    struct transaction *transaction = context;

    if (error != ERROR_NONE) {
        transaction->view.busy = false; /* the id remains, and the next sweep retries */
    }
}

static void expire(struct transaction_coordinator *transactions, struct transaction *transaction)
{
    struct coordinator_write *write = coordinator_write_begin(transactions->coordinator);
    struct writer key;

    transaction->view.busy = true;
    writer_init(&key);
    transaction_record_key(transaction->id, &key);
    coordinator_write_add(write, buffer_bytes(&key.buffer), BYTES_NULL);
    coordinator_write_commit(write, expiry_written, transaction);
    writer_deinit(&key);
}

static bool is_expired(const struct transaction_coordinator *transactions, const struct transaction *transaction,
                       int64_t wall_ms)
{
    const struct transaction_log_value *value = &transaction->view.value;

    return !transaction->view.busy && transaction->owner == NULL && value->transaction_status != TRANSACTION_ONGOING &&
           !transaction_is_ending(value) &&
           time_ms_before(wall_ms, transactions->service->expiration_ms) >= value->transaction_last_update_timestamp_ms;
}

static void transactions_sweep(void *context)
{
    struct transaction_coordinator *transactions = context;
    const int64_t wall_ms = env_earliest_ms(transactions->service->env);
    struct transaction *transaction = NULL;
    int erased = 0;

    for (int i = 0; i < EXAMINED_PER_TURN && erased < ERASED_PER_TURN; i++) {
        transaction = map_next(&transactions->table.transactions, &transactions->sweep_at);
        if (transaction == NULL) {
            break;
        }
        if (is_expired(transactions, transaction, wall_ms)) {
            expire(transactions, transaction);
            erased++;
        }
    }
    if (transaction == NULL) {
        transaction_expiry_start(transactions);
    } else {
        env_timer_start(transactions->service->env, &transactions->sweep_timer, NS_PER_MS);
    }
}

void transaction_expiry_start(struct transaction_coordinator *transactions)
{
    int64_t interval_ms = transactions->service->expiration_ms;

    interval_ms = interval_ms > SWEEP_MS_MAX ? SWEEP_MS_MAX : interval_ms;
    interval_ms = interval_ms < SWEEP_MS_MIN ? SWEEP_MS_MIN : interval_ms;
    transactions->sweep_at = 0;
    env_timer_init(&transactions->sweep_timer, transactions_sweep, transactions);
    env_timer_start(transactions->service->env, &transactions->sweep_timer, (uint64_t)interval_ms * NS_PER_MS);
}
