/* A codec and a search in a child process, so that no schema or record can end a server. The child is the running
 * program, started again with SCHEMA_PROCESS_OPTION. It has limits on memory and time, inherits no descriptors and no
 * environment, and asks its parent for the schemas that it needs.
 *
 * A schema_process serves one request of one user, so nothing is cached across users. The child starts when the first
 * record needs it: text and plain JSON never do. All calls block, and belong on one worker thread, with
 * which the child ends. The source must bound its own time: a call can look up some hundred schemas.
 *
 * Errors: STATUS_INVALID if the filter or a given schema is malformed; STATUS_TIMEOUT, STATUS_CLOSED or STATUS_IO if
 * the child took too long, ended, or could not be started. After those three, the next call starts a new child.
 * STATUS_TOO_LARGE for a record of more than 100 MiB. */
#ifndef RUNTIME_SCHEMA_PROCESS_H
#define RUNTIME_SCHEMA_PROCESS_H

#include "common/schema/codec/search.h"

#define SCHEMA_PROCESS_OPTION "--schema-process"
/* What ps shows. */
#define SCHEMA_PROCESS_NAME "millrace-schema"
#define SCHEMA_PROCESS_MEMORY_MAX (512U << 20)

struct schema_process_options {
    struct codec_options codec; /* its source is called in the parent, inside the calls below */
    struct search_terms terms;
    int64_t timeout_ms; /* for the child's work on one call; the time in the source does not count */
};

struct schema_process;

/* Borrows what the options point to. Checks the filter, and given schemas in a child. */
MUST_USE enum status schema_process_create(const struct schema_process_options *options,
                                           struct schema_process **process, struct schema_problem *problem);
/* Kills the child and waits for it. NULL is allowed. */
void schema_process_destroy(struct schema_process *process);

/* search_test for each of `count` records, of which only key, value and headers are read. Pass whole batches or more:
 * a call costs two context switches. */
MUST_USE enum status schema_process_search(struct schema_process *process, const struct record *records, size_t count,
                                           enum search_verdict *verdicts, struct schema_problem *problem);
/* search_filter, with the findings of the child too. */
struct filter *schema_process_filter(const struct schema_process *process);
/* codec_decode for both parts of each record: decoded[RECORD_PARTS * i + part], with views into `arena`. A part whose
 * JSON is longer than `json_max`, or does not fit into the arena, is DECODED_RAW with a problem that says so. */
MUST_USE enum status schema_process_decode(struct schema_process *process, const struct record *records, size_t count,
                                           size_t json_max, struct arena *arena, struct decoded *decoded,
                                           struct schema_problem *problem);
/* codec_encode, with its errors too. The views are into `arena`; STATUS_TOO_LARGE if they do not fit. */
MUST_USE enum status schema_process_encode(struct schema_process *process, const struct encode_request *request,
                                           struct arena *arena, struct encoded *encoded,
                                           struct schema_problem *problem);

/* analysis_run (common/schema/registry/analysis.h). The child remembers nothing of it, so one may serve all users. The
 * result is valid until the next call. */
MUST_USE enum status schema_process_analyze(struct schema_process *process, struct bytes task, struct bytes *result,
                                            struct schema_problem *problem);

/* The child. A program that uses this header calls it first in main if its only argument is SCHEMA_PROCESS_OPTION, and
 * exits with the result. */
int schema_process_main(void);

#endif
