/* See loop_budget.h. */
#include "common/base/loop_budget.h"

#include <stdatomic.h>

void loop_budget_init(struct loop_budget *budget, size_t total, uint32_t loops)
{
    budget->lends = loops > 2;
    budget->own = total / 2 / loops;
    atomic_init(&budget->free, total - (budget->own * loops));
}

size_t loop_loan_update(struct loop_loan *loan, size_t used, size_t fixed)
{
    struct loop_budget *budget = loan->budget;

    if (budget == NULL || !budget->lends) {
        return fixed;
    }
    const size_t wanted = used > budget->own ? used - budget->own : 0;
    size_t unlent = atomic_load(&budget->free);
    size_t fair;
    size_t size;

    do {
        fair = (loan->size + unlent + 1) / 2;
        size = loan->size > fair ? loan->size : fair;
        size = wanted < size ? wanted : size;
    } while (size != loan->size && !atomic_compare_exchange_weak(&budget->free, &unlent, unlent + loan->size - size));
    loan->size = size;
    return budget->own + (size > fair ? size : fair);
}
