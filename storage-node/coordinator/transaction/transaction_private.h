/* The coordinator of transactions, for the files that make it. */
#ifndef COORDINATOR_TRANSACTION_PRIVATE_H
#define COORDINATOR_TRANSACTION_PRIVATE_H

#include "storage-node/coordinator/transaction/transaction_coordinator.h"
#include "storage-node/coordinator/transaction/transaction_table.h"

struct transaction_coordinator {
    struct transaction_service *service;
    struct coordinator *coordinator; /* NULL: does not serve yet */
    struct transaction_table table;
    struct env_timer due_timer;    /* of the transaction that is due first */
    struct env_timer ending_timer; /* goes on with those in the table's list `ending` */
    struct env_timer sweep_timer;  /* looks for ids that nobody uses */
    size_t sweep_at;               /* where it goes on in the table */
    bool left;                     /* another node has the transactions now */
};

/* transaction_expiry.c: the next look is due after some time. */
void transaction_expiry_start(struct transaction_coordinator *transactions);

#endif
