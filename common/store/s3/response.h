/* What S3's responses mean: which failures are transient, and the pages of a listing. */
#ifndef STORE_S3_RESPONSE_H
#define STORE_S3_RESPONSE_H

#include "common/base/arena.h"
#include "common/env/store.h"
#include "common/store/s3/xml.h"

/* The status (env/store.h) of a response that is no success. `code` is the Code of its body; null if it has none. */
enum status s3_error_status(long http_status, struct string code);
/* The same for a response of S3 with this body; sets the call's problem. */
enum status s3_error_explain(struct store_call *call, long http_status, const struct xml_document *body);
/* The outcome of DeleteObjects, which reports failures with the status 200. Sets the call's problem. */
enum status s3_removal_explain(struct store_call *call, const struct xml_document *body);
/* The first byte that the value of a Content-Range header names; -1 if it is malformed. */
int64_t s3_range_start(struct string value);

struct s3_page {
    struct store_entry *entries; /* only valid names, without the prefix */
    size_t count;
    const char *token; /* for the next page; NULL: this is the last. A page may be empty and yet not the last. */
};

/* Reads a ListObjectsV2 response. `page` lives in `arena` and borrows from `body`. False if it is incomplete or
 * malformed, which S3 may send with the status 200. */
MUST_USE bool s3_page_read(const struct xml_document *body, const char *prefix, struct arena *arena,
                           struct s3_page *page);

/* Reads a time in UTC such as 2009-10-12T17:50:30.000Z, and drops the fraction of a second. */
MUST_USE bool s3_time_read(struct string text, int64_t *time_ms);

#endif
