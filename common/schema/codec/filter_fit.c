/* See filter_fit.h. */
#include "common/schema/codec/filter_fit.h"

#include "common/schema/codec/filter_private.h"

struct string filter_incomparable_field(const struct filter *filter)
{
    for (size_t i = 0; filter != NULL && i < filter->count; i++) {
        if ((filter->findings[i] & MET_MISMATCH) != 0) {
            return filter->comparisons[i].field;
        }
    }
    return STRING_NULL;
}

struct string filter_unseen_field(const struct filter *filter, bool compared)
{
    for (size_t i = 0; filter != NULL && i < filter->count; i++) {
        const uint32_t findings = filter->findings[i];
        const bool seen = (findings & MET_FIELD) != 0 && (findings & (MET_NULL_KEY | MET_NOT_NULL)) != MET_NULL_KEY;

        if (!seen && (!compared || (findings & MET_RECORD) != 0)) {
            return filter->comparisons[i].field;
        }
    }
    return STRING_NULL;
}
