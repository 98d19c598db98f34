/* See refused_writes.h. */
#include "storage-node/replica/refused_writes.h"

#include "common/trace/trace.h"

#define LOG_INTERVAL_NS (30 * NS_PER_SECOND)

void refused_writes_note(struct refused_writes *refusals, struct env *env, enum status status, const char *path)
{
    const uint64_t now_ns = env_now_ns(env) + 1; /* never 0 */

    if ((status != STATUS_NO_SPACE && status != STATUS_NO_DESCRIPTORS) ||
        (refusals->logged_ns != 0 && now_ns - refusals->logged_ns < LOG_INTERVAL_NS)) {
        return;
    }
    refusals->logged_ns = now_ns;
    trace_error("records_refused", T_STATUS("why", status), T_TEXT("path", path),
                T_TEXT("to_do", status == STATUS_NO_SPACE
                                    ? "free disk space or lower the retention; writes resume automatically"
                                    : "raise the open file limit (ulimit -n, LimitNOFILE) and restart"));
}
