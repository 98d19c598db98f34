/* The object store of tiered storage: an S3 bucket or a folder (common/runtime/store), or the simulator's.
 *
 * A process has one `struct store`, or none. Every call blocks, is thread-safe and makes one attempt. Make calls on
 * ENV_LANE_STORE_READ or ENV_LANE_STORE_WRITE, normally from a store_task (common/store/task.h), which retries. An
 * offline command has no loop, so there the calls retry by themselves (struct store_offline).
 *
 * An object appears whole or not at all, is durable when store_put returns OK, and is then visible to every process.
 * A put or a removal that failed may still take effect, even much later. A name must therefore never be used for two
 * different contents; repeating a put with the same contents is safe.
 *
 * Names are relative to the configured prefix; store_name_is_valid has their syntax. Every call may return:
 *
 *     UNREACHABLE, TIMEOUT, BUSY, IO  transient: repeat the call after a back-off (store_status_is_transient)
 *     DENIED                          credentials are missing or refused; an operator must act
 *     INVALID                         the store refuses the request: no such bucket, another region, an archived object
 *     CLOSED                          the call was cancelled */
#ifndef ENV_STORE_H
#define ENV_STORE_H

#include "common/base/buffer.h"
#include "common/base/status.h"

#define STORE_NAME_MAX 160 /* with the zero byte */
#define STORE_PROBLEM_MAX 384
#define STORE_REMOVE_MAX 1000 /* names in one store_remove_many; S3's limit */

struct file;
struct store;

/* The context of one or more consecutive calls. Zero it first. */
struct store_call {
    bool cancelled; /* any thread may set it atomically; a request to S3 then ends within about a second */
    char problem[STORE_PROBLEM_MAX]; /* after a failure: a sentence that names the object, without secrets */
    /* For work of so many requests that it might never end if each transient failure made it begin again: such a
     * request is first repeated a few times, at once. */
    bool persists;
    uint32_t failures; /* private: the transient ones since the last progress */
};

/* A piece of an object: `size` bytes at `data`, or, if `file` is not NULL, of that file from `offset`. */
struct store_part {
    const uint8_t *data;
    struct file *file;
    uint64_t offset;
    size_t size;
};

struct store_body {
    const struct store_part *parts;
    size_t part_count;
    uint32_t crc; /* CRC-32C of all parts; the store refuses other bytes */
};

struct store_range {
    uint64_t offset;
    size_t size; /* at least 1 */
    bool whole;  /* the entire object, which may have at most `size` bytes; `offset` is 0 */
};

struct store_entry {
    const char *name; /* complete, and borrowed for the call */
    uint64_t size;
    int64_t written_ms; /* by the store's clock */
};

/* Returns false to end the listing. It must not call the store. */
typedef bool (*store_visitor)(void *context, const struct store_entry *entry);

/* For implementations. The functions below have checked the name and `cancelled`. They keep the counters, add the name
 * to the problem, and restore the size of `into` after a failure. */
struct store_ops {
    enum status (*put)(struct store *store, struct store_call *call, const char *name, const struct store_body *body);
    enum status (*get)(struct store *store, struct store_call *call, const char *name, struct store_range range,
                       struct buffer *into);
    enum status (*list)(struct store *store, struct store_call *call, const char *folder, const char *after,
                        store_visitor visit, void *context);
    enum status (*remove)(struct store *store, struct store_call *call, const char *name);
    /* In one request. If it is NULL or returns UNSUPPORTED, the objects are removed one by one. */
    enum status (*remove_many)(struct store *store, struct store_call *call, const char *const *names, size_t count);
    /* From now on every call about another name fails with UNREACHABLE while the object `name` is missing. A folder
     * thus notices that its file system is not mounted. common/store/marker.h calls it. May be NULL. */
    void (*require)(struct store *store, const char *name);
    void (*destroy)(struct store *store); /* only for the stores of common/runtime */
};

enum store_operation { STORE_PUT, STORE_GET, STORE_LIST, STORE_REMOVE, STORE_OPERATION_COUNT };

/* Since the process started. A missing object and a cancelled call are not failures. */
struct store_counters {
    uint64_t calls[STORE_OPERATION_COUNT];
    uint64_t failures[STORE_OPERATION_COUNT];
    uint64_t denied; /* the failures with STATUS_DENIED */
    uint64_t bytes_put;
    uint64_t bytes_got;
};

/* What replaces the loop's timers and lanes in an offline command. A call then repeats its request after a transient
 * failure, until it has backed off for more than a minute without progress. A listing continues where it has failed. */
struct store_offline {
    /* Sleeps for store_backoff_ns of `call->failures`. NULL: a server's store. */
    void (*back_off)(const struct store_call *call);
    /* Calls `run` on up to `threads` threads at once, and waits for all. NULL: only the caller's thread works. */
    void (*run)(unsigned threads, void *(*run)(void *context), void *context);
    unsigned threads;
};

/* Implementations embed it. */
struct store {
    const struct store_ops *ops;
    const char *url;                /* for people: "s3://BUCKET/PREFIX at ENDPOINT" or "file:///PATH" */
    struct store_counters counters; /* read them with store_read_counters */
    struct store_offline offline;
};

/* Creates the object. CORRUPT: a file of `body` cannot be read, or the bytes do not match the CRC. NO_SPACE. */
MUST_USE enum status store_put(struct store *store, struct store_call *call, const char *name,
                               const struct store_body *body);
MUST_USE enum status store_put_bytes(struct store *store, struct store_call *call, const char *name,
                                     struct bytes contents);

/* Appends exactly `size` bytes from `offset` to `into`, whose size is unchanged after a failure. The bytes are not
 * verified. NOT_FOUND: there is no such object. TRUNCATED: it ends before the range does. */
MUST_USE enum status store_get(struct store *store, struct store_call *call, const char *name, uint64_t offset,
                               size_t size, struct buffer *into);
/* The same for the entire object. TOO_LARGE: it has more than `size_max` bytes. */
MUST_USE enum status store_get_whole(struct store *store, struct store_call *call, const char *name, size_t size_max,
                                     struct buffer *into);

/* Visits every object below `folder` ("" or a name with a final slash), at any depth, in ascending byte order, and
 * requests as many pages as that takes. With `after` (may be NULL; any ASCII text) it begins at the first greater name.
 * Objects with invalid names are not ours and are skipped. After a failure, some objects may have been visited. */
MUST_USE enum status store_list(struct store *store, struct store_call *call, const char *folder, const char *after,
                                store_visitor visit, void *context);

/* OK also if there is no such object. */
MUST_USE enum status store_remove(struct store *store, struct store_call *call, const char *name);
/* The same for up to STORE_REMOVE_MAX objects, in any order. After a failure, any of them may be gone. */
MUST_USE enum status store_remove_many(struct store *store, struct store_call *call, const char *const *names,
                                       size_t count);

/* On any thread. */
struct store_counters store_read_counters(const struct store *store);

bool store_status_is_transient(enum status status);
/* The pause after `failures` (at least 1) transient failures in a row. Its limit doubles from 100 ms to 10 s, and
 * `random` chooses from the upper half, so that callers that failed together do not return together. */
uint64_t store_backoff_ns(uint32_t failures, uint64_t random);

/* Shorter than STORE_NAME_MAX; components of letters, digits, '-', '_' and '.', separated by single slashes, none of
 * which begins with '.'. */
bool store_name_is_valid(struct string name);
/* Whether only their last components differ. */
bool store_names_share_folder(const char *name, const char *other);

/* Sets the call's problem and returns `status`. */
enum status store_fail(struct store_call *call, enum status status, const char *format, ...) PRINTF_LIKE(3, 4);

static inline bool store_call_is_cancelled(const struct store_call *call)
{
    return __atomic_load_n(&call->cancelled, __ATOMIC_RELAXED);
}

/* For implementations. */
uint64_t store_body_size(const struct store_body *body);
/* Copies `size` bytes from `position` of the body, which must have them. CORRUPT: a file cannot be read. */
MUST_USE enum status store_body_read(const struct store_body *body, uint64_t position, uint8_t *into, size_t size);

/* Reads a body in order and verifies its CRC. Zero it and set `body`. */
struct store_body_reader {
    const struct store_body *body;
    uint64_t position;
    uint32_t crc;
};

/* Copies the next bytes; `*got` is 0 at the end. A wrong CRC gives CORRUPT instead of the last bytes, so the object is
 * never completed. CLOSED: the call was cancelled. */
MUST_USE enum status store_body_next(struct store_body_reader *reader, struct store_call *call, struct space into,
                                     size_t *got);

#endif
