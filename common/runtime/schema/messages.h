/* The messages between a schema process (child.c) and its parent (process.c). Both are the same program, so there are
 * no versions. The parent trusts nothing that it reads. Each message is a 32-bit size, a kind, and a body:
 *
 *   parent                               child
 *   SETUP    terms, given schemas        RESULT  status, problem, and if the status is OK:
 *   SEARCH   records                               a verdict for each record, and the filter's findings
 *   DECODE   json_max, room, records               a `decoded` for each part of each record
 *   ENCODE   an encode_request                     data, header, id
 *   ANALYZE  a task of the schema registry         its result
 *   RESULT   ..., a definition as JSON   FIND    a key; any number of them come before the child's RESULT */
#ifndef RUNTIME_SCHEMA_MESSAGES_H
#define RUNTIME_SCHEMA_MESSAGES_H

#include "common/runtime/schema/process.h"
#include "common/wire/reader.h"
#include "common/wire/writer.h"

#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
#define HAS_SANITIZER true
#elif defined(__has_feature)
#define HAS_SANITIZER (__has_feature(address_sanitizer) || __has_feature(thread_sanitizer))
#else
#define HAS_SANITIZER false
#endif

#define PROCESS_MESSAGE_MAX (128U << 20)
#define PROCESS_NO_DEADLINE UINT64_MAX

enum process_message {
    PROCESS_SETUP,
    PROCESS_SEARCH,
    PROCESS_DECODE,
    PROCESS_ENCODE,
    PROCESS_ANALYZE,
    PROCESS_FIND,
    PROCESS_RESULT
};

/* Empties `out` and starts a message. */
void process_message_begin(struct writer *out, enum process_message kind);
/* Starts a RESULT. `problem` is read only for a failure. */
void process_result_begin(struct writer *out, enum status status, const struct schema_problem *problem);
enum status process_result_read(struct reader *in, struct schema_problem *problem);

/* Both block until `deadline_ns` of uv_hrtime at most. STATUS_TIMEOUT, STATUS_CLOSED or STATUS_TOO_LARGE. */
MUST_USE enum status process_message_send(int socket, struct writer *out, uint64_t deadline_ns);
/* Stores the message in `memory`, and sets `in` to its body. */
MUST_USE enum status process_message_receive(int socket, struct buffer *memory, uint64_t deadline_ns,
                                             enum process_message *kind, struct reader *in);

/* What is read borrows from the message. A reader fails on a value that is out of range. */
void process_write_text(struct writer *out, struct string text);
struct string process_read_text(struct reader *in);
/* A value from 0 to `last`. */
int process_read_enum(struct reader *in, int last);
void process_write_key(struct writer *out, const struct schema_key *key);
void process_read_key(struct reader *in, struct schema_key *key);
void process_write_record(struct writer *out, const struct record *record);
void process_read_record(struct reader *in, struct record *record);
void process_write_decoded(struct writer *out, const struct decoded *decoded);
void process_read_decoded(struct reader *in, struct decoded *decoded);
void process_write_request(struct writer *out, const struct encode_request *request);
void process_read_request(struct reader *in, struct encode_request *request);
/* Leaves out the source, of which only the existence is passed. Reading allocates the files in in->arena. */
void process_write_options(struct writer *out, const struct schema_process_options *options);
void process_read_options(struct reader *in, struct schema_source *source, struct schema_process_options *options);

/* Makes `decoded` raw, because its JSON cannot be passed on. */
void process_omit_json(struct decoded *decoded);

#endif
