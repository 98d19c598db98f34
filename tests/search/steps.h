/* What can happen to the model. The steps restate only the I/O around the product's rules (product.h). */
#ifndef SEARCH_STEPS_H
#define SEARCH_STEPS_H

#include "tests/search/model.h"

enum step_kind {
    STEP_APPEND,
    STEP_FETCH,
    STEP_FETCH_UNANSWERED,
    STEP_REPAIR,
    STEP_PROPOSE,
    STEP_PROPOSE_IDLE,
    STEP_TAKE_OVER,
    STEP_PREFER,
    STEP_DISK_HANGS,
    STEP_OTHER_DISKS_HANG,
    STEP_EXPIRE,
    STEP_FENCE,
    STEP_FENCE_OTHER_SUCCESSOR,
    STEP_SHUT_DOWN,
    STEP_RECONNECT,
    STEP_KILL,
    STEP_POWER_FAILURE,
    STEP_FORGET_WATERMARK,
    STEP_LOSE_RECORD,
    STEP_LOSE_LOG,
    STEP_KINDS
};

/* Lets replica `id` take the step, and all replicas react. False: it is not possible, and the model is unchanged. */
bool step_take(struct model *model, enum step_kind kind, int id);
/* What the replica does, for a trace. */
const char *step_text(enum step_kind kind);

#endif
