/* The state of one transaction coordinator, shared by the files of this folder. */
#ifndef COORDINATOR_TRANSACTION_PRIVATE_H
#define COORDINATOR_TRANSACTION_PRIVATE_H

#include "storage-node/coordinator/transaction/transaction_coordinator.h"
#include "storage-node/coordinator/transaction/transaction_table.h"

struct transaction_coordinator {
    struct transaction_service *service;
    struct coordinator *coordinator; /* NULL: not serving yet */
    struct transaction_table table;
    struct env_timer due_timer;    /* the earliest transaction timeout */
    struct env_timer ending_timer; /* resumes the transactions in table.ending */
    struct env_timer sweep_timer;  /* expires unused transactional ids */
    size_t sweep_at;               /* the sweep's cursor in the table */
    bool left;                     /* the node has lost the leadership or is stopping */
};

/* transaction_expiry.c: schedules the next sweep for expired transactional ids. */
void transaction_expiry_start(struct transaction_coordinator *transactions);

#endif
