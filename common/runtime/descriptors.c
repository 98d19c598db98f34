/* See descriptors.h. */
#include "common/runtime/descriptors.h"

#include "common/env/env.h"

#include <stdatomic.h>
#include <uv.h>

#define REMEMBER_NS (60 * NS_PER_SECOND)

/* Global because the limit is the process's, and disk calls run on any thread without a context. */
static _Atomic uint64_t remember_until_ns;

void descriptors_note_error(int error)
{
    if (status_from_errno(error) == STATUS_NO_DESCRIPTORS) {
        atomic_store(&remember_until_ns, uv_hrtime() + REMEMBER_NS);
    }
}

bool descriptors_ran_out(void)
{
    return uv_hrtime() < atomic_load(&remember_until_ns);
}
