/* What clients and an administrator still do at the source while its topics are being promoted: a transaction ends
 * either way, a member commits and leaves, producers write, a group is deleted, and topics change. All use NOTES_TOPIC.
 *
 *     M20 a transaction that was open when the promotion began has the source's outcome, and so have its offsets
 *     M21 the promotion is a cut in time: with a record, it has the offsets and settings from before that was sent
 *
 * The model (model.h) compares the offsets and settings. All functions run the world. */
#ifndef SIM_LAST_WORK_H
#define SIM_LAST_WORK_H

#include "tests/sim/mirror/client_orders.h"
#include "tests/sim/mirror/model.h"

#define LAST_WRITES_MAX 16

struct last_work {
    struct model *model;
    struct order_producer producer;
    struct order_producer transactor;
    bool idempotent;        /* `producer` has an id */
    bool transactional;     /* so has `transactor` */
    int64_t open_offset;    /* of the transaction's record; -1: it has none */
    int64_t pending_offset; /* that it commits; -1: none */
    uint64_t pending_ns;
    int32_t member_epoch;
    struct last_write {
        int64_t offset;
        uint64_t sent_ns;
    } writes[LAST_WRITES_MAX];
    size_t write_count;
};

/* Commits the end of the source's partition for one of the model's groups, as order_commit does. */
void last_work_commit(struct model *model, enum model_group group, int32_t member_epoch);
void last_work_delete_group(struct model *model);

/* Before the promotion. */
void last_work_begin(struct last_work *work, struct model *model);
/* Once it has been requested. */
void last_work_finish(struct last_work *work);
/* One more record, at any time after last_work_begin. */
void last_work_write(struct last_work *work);
/* When all partitions are promoted and have leaders: checks the transaction's marker, and returns when the last copied
 * record was sent; 0: none was copied. Does not run the world. */
uint64_t last_work_check(const struct last_work *work);

#endif
