/* Searching, decoding and encoding the messages of one request. Whatever parses a schema runs in a child process
 * (common/runtime/schema/process.h), which ends with the request. */
#ifndef CONSOLE_DECODING_H
#define CONSOLE_DECODING_H

#include "common/runtime/schema/process.h"
#include "common/schema/codec/columns.h"
#include "controller/console/api/scan/scan.h"
#include "controller/console/api/schemas.h"

/* Points into itself, so it must not be copied. */
struct decoding {
    struct search_terms terms;
    struct string first_problem; /* of a record that the search could not decode; null if there was none */
    bool enabled;                /* otherwise the search sees only the stored bytes, and nothing is decoded */
    /* Private. */
    struct request *request;
    struct hold *hold;
    struct request_schemas schemas;
    struct codec_options codec;
    struct schema_process *process; /* if `enabled` */
    struct search *search;          /* if not */
    struct string column_list;      /* null: no columns are wanted */
    struct columns columns;
    bool column_found[FILTER_COMPARISONS_MAX]; /* in a message that was written */
    bool wrote_cells;
    struct arena scratch;
};

/* Reads the terms and `decode` from the query, and the given schemas from the body if there is one. */
void decoding_init(struct decoding *decoding, struct request *request);
void decoding_deinit(struct decoding *decoding);
bool decoding_has_terms(const struct decoding *decoding);
/* Takes one of the slots for reads, which also bound the number of child processes, and checks the filter and the given
 * schemas. False if the request has failed, with "Cannot TASK". The next two functions need its success. */
bool decoding_begin(struct decoding *decoding, const char *task);
/* False if the request has failed; then no record matches. */
bool decoding_search(struct decoding *decoding, const struct record *records, size_t count,
                     enum search_verdict *verdicts);
/* Writes the members filter_fields and filter_notices if there is a filter. Call it once, after the search. */
void decoding_write_filter(struct decoding *decoding);
/* Writes the members columns and absent_columns. Call it after the messages are written. */
void decoding_write_columns(const struct decoding *decoding);
/* Writes key_decoded, value_decoded and cells, unless there is nothing to tell. A failure becomes a part's error. */
void decoding_write(struct decoding *decoding, const struct scan_message *message, size_t bytes_max);

/* The body's member key_schema or value_schema; NULL if there is none. */
const struct json_value *body_schema(const struct request *request, enum record_part part);
/* Replaces the JSON of each part that has a body_schema by its encoding, in the request's arena, and adds or removes
 * the header that names its schema. False if the request has failed. */
bool request_encode(struct request *request, struct record_draft *draft);

#endif
