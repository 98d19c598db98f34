/* See discard_rules.h. */
#include "storage-node/replica/discard_rules.h"

#include "common/base/assert.h"
#include "common/base/integers.h"

enum discard_action discard_decide(const struct discard_request *request)
{
    const int64_t from = int64_max(request->offset, request->start);

    ASSERT(request->start <= request->end && request->committed_end <= request->end);
    if (request->needs_backup && !request->meets_damage && request->tail != TAIL_BACKED_UP) {
        return request->tail == TAIL_AWAITS_BACKUP ? DISCARD_WAIT : DISCARD_SET_ASIDE;
    }
    switch (request->reason) {
    case DISCARD_NOTHING:
    case DISCARD_DOWNLOAD:
        break;
    case DISCARD_DELETED:
        ASSERT(from >= request->end);
        break;
    case DISCARD_DIVERGED:
        if (request->meets_damage) {
            return DISCARD_REPAIR_FIRST;
        }
        return from < request->committed_end ? DISCARD_SET_ASIDE : DISCARD_CUT;
    case DISCARD_REVERSED:
        return request->meets_damage ? DISCARD_REPAIR_FIRST : DISCARD_CUT;
    case DISCARD_HEAD_LOST:
    case DISCARD_PURGED:
        /* Such a replica cannot be joining the ISR, so outdated metadata errs on the safe side. */
        return request->offset < request->end && request->standing == STANDING_ELECTABLE ? DISCARD_REPORT_LOSS
                                                                                         : DISCARD_CUT;
    case DISCARD_DAMAGED:
    case DISCARD_COMPACTED:
        /* Such a replica may have joined the ISR since the last metadata, so it always asks. The record of an earlier
         * loss would be mistaken for the answer. */
        return request->standing == STANDING_LOST ? DISCARD_WAIT : DISCARD_ASK;
    }
    return DISCARD_CUT;
}

const char *discard_reason_name(enum discard_reason reason)
{
    static const char *const NAMES[DISCARD_REASON_COUNT] = {
        [DISCARD_NOTHING] = "nothing",   [DISCARD_DELETED] = "deleted",   [DISCARD_DIVERGED] = "diverged",
        [DISCARD_REVERSED] = "reversed", [DISCARD_DOWNLOAD] = "download", [DISCARD_HEAD_LOST] = "head_lost",
        [DISCARD_PURGED] = "purged",     [DISCARD_DAMAGED] = "damaged",   [DISCARD_COMPACTED] = "compacted",
    };

    return NAMES[reason];
}
