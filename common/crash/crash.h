/* Crash reports of the servers. After a fatal signal on any thread, including the SIGABRT of a failed assertion, the
 * process logs the event `crashed` and a `stack_frame` for each of the innermost 64 frames. It then dies of the same
 * signal, so its exit status and core dump are those of the crash. A sanitizer's own report follows ours.
 *
 * The other threads keep running meanwhile. The report is therefore abandoned if standard error blocks for 5 seconds,
 * or another step for 20, as when the crashed thread holds a lock of the C library. If even that fails, or the message
 * of an assertion blocks, the process gets SIGKILL. */
#ifndef CRASH_CRASH_H
#define CRASH_CRASH_H

#include "common/trace/trace.h"

/* Installs the signal handlers for the life of the process. Call it once, before any other thread exists. Reports are
 * in logfmt, with `program` (copied) as their field `from`. */
void crash_install(const char *program);

/* Gives reports the format and the field `from` of the server's log. `from` is copied, up to 31 bytes. */
void crash_set_log(enum trace_format format, const char *from);

#endif
