/* How many of their fault points the long sweeps of the tests try. */
#ifndef SUPPORT_SWEEP_STRIDE_H
#define SUPPORT_SWEEP_STRIDE_H

#include "common/base/assert.h"

#include <stdint.h>
#include <stdlib.h>

/* They try every point, or every Nth with MILLRACE_SWEEP_STRIDE=N in the environment. */
static inline uint64_t sweep_stride(void)
{
    const char *text = getenv("MILLRACE_SWEEP_STRIDE");
    const uint64_t stride = text != NULL ? strtoull(text, NULL, 10) : 1;

    ASSERT(stride > 0);
    return stride;
}

#endif
