/* A limit of the process that each loop enforces by itself, in any unit (decision 80).
 *
 * An even share of a limit is too small if many loops divide it and few need it. So only half is divided, and the other
 * half is lent. A loop may borrow as much as then remains: a quarter of the limit if it is alone, and about an even
 * share if all compete and renew their loans. A loop within its own part writes nothing that other loops read.
 *
 * Loops that grow at the same moment may each exceed the limit by one allocation. */
#ifndef BASE_LOOP_BUDGET_H
#define BASE_LOOP_BUDGET_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Shared by the loops. All zero: it lends nothing. */
struct loop_budget {
    bool lends;
    size_t own;          /* of each loop */
    _Atomic size_t free; /* not lent */
};

/* One loop's. All zero: there is no budget. */
struct loop_loan {
    struct loop_budget *budget; /* borrowed */
    size_t size;
};

/* With one or two loops the budget lends nothing: their even shares are as large as a loan could make them. */
void loop_budget_init(struct loop_budget *budget, size_t total, uint32_t loops);
/* Fits the loan to what the loop uses, and returns how much it may use now; `fixed` if there is no budget or it lends
 * nothing. Call before using more, and after the use has changed. A loan is never recalled. */
size_t loop_loan_update(struct loop_loan *loan, size_t used, size_t fixed);

#endif
