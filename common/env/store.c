/* See store.h: the checks, counters and retries that all implementations share. */
#include "common/env/store.h"

#include "common/base/assert.h"
#include "common/base/backoff.h"
#include "common/base/crc32c.h"
#include "common/env/disk.h"
#include "common/env/env.h"

#include <stdarg.h>
#include <stdio.h>

#define BACKOFF_MIN_MS 100
#define BACKOFF_MAX_MS 10000
#define PERSISTENT_RETRIES 3
#define OFFLINE_RETRIES 18
/* A store that cannot be reached from the start is probably misconfigured, which the operator should learn soon. */
#define OFFLINE_FIRST_RETRIES 6

enum status store_fail(struct store_call *call, enum status status, const char *format, ...)
{
    char text[STORE_PROBLEM_MAX]; /* an argument may be the previous problem */
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(text, sizeof(text), format, arguments);
    va_end(arguments);
    memcpy(call->problem, text, strlen(text) + 1);
    return status;
}

bool store_status_is_transient(enum status status)
{
    return status == STATUS_UNREACHABLE || status == STATUS_TIMEOUT || status == STATUS_BUSY || status == STATUS_IO;
}

uint64_t store_backoff_ns(uint32_t failures, uint64_t random)
{
    uint64_t limit_ms = 0;

    ASSERT(failures > 0);
    for (uint32_t i = 0; i < failures && limit_ms < BACKOFF_MAX_MS; i++) {
        limit_ms = backoff_next(limit_ms, BACKOFF_MIN_MS, BACKOFF_MAX_MS);
    }
    const uint64_t half_ns = limit_ms * NS_PER_MS / 2;

    return half_ns + (random % half_ns);
}

bool store_name_is_valid(struct string name)
{
    char previous = '/';

    for (size_t i = 0; i < name.size; i++) {
        const char c = name.data[i];
        const bool may_lead =
            (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '-' || c == '_';

        if (!may_lead && (previous == '/' || (c != '.' && c != '/'))) {
            return false;
        }
        previous = c;
    }
    return previous != '/' && name.size < STORE_NAME_MAX;
}

bool store_names_share_folder(const char *name, const char *other)
{
    while (*name != '\0' && *name == *other) {
        name++;
        other++;
    }
    return strchr(name, '/') == NULL && strchr(other, '/') == NULL;
}

static enum status store_admit(struct store_call *call, const char *name, bool valid)
{
    if (store_call_is_cancelled(call)) {
        return STATUS_CLOSED;
    }
    return valid ? STATUS_OK : store_fail(call, STATUS_INVALID, "\"%s\" is not a valid name", name);
}

/* Whether a request that has ended with `status` is to be sent again. If so, the back-off has passed. */
static bool store_repeats(const struct store *store, struct store_call *call, enum status status)
{
    if (call->persists && store_status_is_transient(status) && call->failures < PERSISTENT_RETRIES &&
        !store_call_is_cancelled(call)) {
        call->failures++;
        call->problem[0] = '\0';
        return true;
    }
    if (store->offline.back_off == NULL || !store_status_is_transient(status)) {
        call->failures = 0;
        return false;
    }
    const bool never_reached = status == STATUS_UNREACHABLE && store_read_counters(store).bytes_got == 0;

    if (call->failures >= (never_reached ? OFFLINE_FIRST_RETRIES : OFFLINE_RETRIES)) {
        return false;
    }
    call->failures++;
    store->offline.back_off(call);
    call->problem[0] = '\0';
    return true;
}

/* Counts the call and completes its problem. */
static enum status store_conclude(struct store *store, struct store_call *call, enum store_operation operation,
                                  const char *name, enum status status)
{
    static const char *const verbs[STORE_OPERATION_COUNT] = {
        [STORE_PUT] = "write", [STORE_GET] = "read", [STORE_LIST] = "list", [STORE_REMOVE] = "remove"};
    struct store_counters *counters = &store->counters;

    __atomic_fetch_add(&counters->calls[operation], 1, __ATOMIC_RELAXED);
    if (status == STATUS_OK) {
        return STATUS_OK;
    }
    if (status != STATUS_NOT_FOUND && status != STATUS_CLOSED) {
        __atomic_fetch_add(&counters->failures[operation], 1, __ATOMIC_RELAXED);
        __atomic_fetch_add(&counters->denied, status == STATUS_DENIED, __ATOMIC_RELAXED);
    }
    /* The reason comes before the long name, so that it survives if the sentence is cut. */
    return store_fail(call, status, "cannot %s: %s (%s)", verbs[operation],
                      call->problem[0] != '\0' ? call->problem : status_text(status), name[0] != '\0' ? name : "/");
}

enum status store_put(struct store *store, struct store_call *call, const char *name, const struct store_body *body)
{
    enum status status;

    call->problem[0] = '\0';
    status = store_admit(call, name, store_name_is_valid(string_of(name)));
    if (status == STATUS_OK) {
        do {
            status = store->ops->put(store, call, name, body);
        } while (store_repeats(store, call, status));
    }
    if (status == STATUS_OK) {
        __atomic_fetch_add(&store->counters.bytes_put, store_body_size(body), __ATOMIC_RELAXED);
    }
    return store_conclude(store, call, STORE_PUT, name, status);
}

enum status store_put_bytes(struct store *store, struct store_call *call, const char *name, struct bytes contents)
{
    const struct store_part part = {.data = contents.data, .size = contents.size};
    const struct store_body body = {.parts = &part, .part_count = 1, .crc = crc32c(contents.data, contents.size)};

    return store_put(store, call, name, &body);
}

static enum status store_get_range(struct store *store, struct store_call *call, const char *name,
                                   struct store_range range, struct buffer *into)
{
    const size_t before = into->size;
    enum status status;

    ASSERT(range.size > 0);
    call->problem[0] = '\0';
    status = store_admit(call, name, store_name_is_valid(string_of(name)));
    if (status == STATUS_OK) {
        do {
            into->size = before;
            status = store->ops->get(store, call, name, range, into);
        } while (store_repeats(store, call, status));
    }
    if (status == STATUS_OK) {
        ASSERT(range.whole ? into->size - before <= range.size : into->size - before == range.size);
        __atomic_fetch_add(&store->counters.bytes_got, into->size - before, __ATOMIC_RELAXED);
    } else {
        into->size = before;
    }
    return store_conclude(store, call, STORE_GET, name, status);
}

enum status store_get(struct store *store, struct store_call *call, const char *name, uint64_t offset, size_t size,
                      struct buffer *into)
{
    return store_get_range(store, call, name, (struct store_range){.offset = offset, .size = size}, into);
}

enum status store_get_whole(struct store *store, struct store_call *call, const char *name, size_t size_max,
                            struct buffer *into)
{
    return store_get_range(store, call, name, (struct store_range){.size = size_max, .whole = true}, into);
}

struct store_listing {
    struct store_call *call;
    const char *folder;
    store_visitor visit;
    void *context;
    char last[STORE_NAME_MAX]; /* visited last, or the caller's `after` */
    bool ended;
};

/* Callers delete what they list and search it by bisection, so every implementation must filter and sort. */
static bool store_listing_visit(void *context, const struct store_entry *entry)
{
    struct store_listing *listing = context;
    const struct string name = string_of(entry->name);

    ASSERT(store_name_is_valid(name) && string_starts_with(name, string_of(listing->folder)));
    ASSERT(!listing->ended && strcmp(entry->name, listing->last) > 0);
    memcpy(listing->last, name.data, name.size + 1);
    listing->call->failures = 0;
    listing->ended = !listing->visit(listing->context, entry);
    return !listing->ended;
}

enum status store_list(struct store *store, struct store_call *call, const char *folder, const char *after,
                       store_visitor visit, void *context)
{
    const size_t size = strlen(folder);
    const bool valid = size == 0 || (folder[size - 1] == '/' &&
                                     store_name_is_valid((struct string){.data = folder, .size = size - 1}));
    enum status status;

    call->problem[0] = '\0';
    status = store_admit(call, folder, valid);
    if (status == STATUS_OK) {
        struct store_listing listing = {.call = call, .folder = folder, .visit = visit, .context = context};
        char from[STORE_NAME_MAX];

        /* No name sorts between a longer text and the part of it that fits. */
        (void)snprintf(listing.last, sizeof(listing.last), "%s", after != NULL ? after : "");
        do {
            memcpy(from, listing.last, sizeof(from));
            status =
                store->ops->list(store, call, folder, from[0] != '\0' ? from : NULL, store_listing_visit, &listing);
            status = listing.ended ? STATUS_OK : status;
        } while (store_repeats(store, call, status));
    }
    return store_conclude(store, call, STORE_LIST, folder, status);
}

enum status store_remove(struct store *store, struct store_call *call, const char *name)
{
    enum status status;

    call->problem[0] = '\0';
    status = store_admit(call, name, store_name_is_valid(string_of(name)));
    if (status == STATUS_OK) {
        do {
            status = store->ops->remove(store, call, name);
        } while (store_repeats(store, call, status));
    }
    return store_conclude(store, call, STORE_REMOVE, name, status);
}

enum status store_remove_many(struct store *store, struct store_call *call, const char *const *names, size_t count)
{
    enum status status = STATUS_OK;

    ASSERT(count <= STORE_REMOVE_MAX);
    call->problem[0] = '\0';
    for (size_t i = 0; i < count; i++) {
        status = store_admit(call, names[i], store_name_is_valid(string_of(names[i])));
        if (status != STATUS_OK) {
            return store_conclude(store, call, STORE_REMOVE, names[i], status);
        }
    }
    if (count > 1 && store->ops->remove_many != NULL) {
        do {
            status = store->ops->remove_many(store, call, names, count);
        } while (store_repeats(store, call, status));
        if (status != STATUS_UNSUPPORTED) {
            return store_conclude(store, call, STORE_REMOVE, names[0], status);
        }
        status = STATUS_OK;
    }
    for (size_t i = 0; i < count && status == STATUS_OK; i++) {
        status = store_remove(store, call, names[i]);
    }
    return status;
}

struct store_counters store_read_counters(const struct store *store)
{
    const struct store_counters *live = &store->counters;
    struct store_counters copy = {.denied = __atomic_load_n(&live->denied, __ATOMIC_RELAXED),
                                  .bytes_put = __atomic_load_n(&live->bytes_put, __ATOMIC_RELAXED),
                                  .bytes_got = __atomic_load_n(&live->bytes_got, __ATOMIC_RELAXED)};

    for (int i = 0; i < STORE_OPERATION_COUNT; i++) {
        copy.calls[i] = __atomic_load_n(&live->calls[i], __ATOMIC_RELAXED);
        copy.failures[i] = __atomic_load_n(&live->failures[i], __ATOMIC_RELAXED);
    }
    return copy;
}

uint64_t store_body_size(const struct store_body *body)
{
    uint64_t size = 0;

    for (size_t i = 0; i < body->part_count; i++) {
        size += body->parts[i].size;
    }
    return size;
}

enum status store_body_read(const struct store_body *body, uint64_t position, uint8_t *into, size_t size)
{
    for (size_t i = 0; size > 0; i++) {
        ASSERT(i < body->part_count);
        const struct store_part *part = &body->parts[i];

        if (position >= part->size) {
            position -= part->size;
            continue;
        }
        const size_t piece = part->size - position < size ? (size_t)(part->size - position) : size;
        size_t got = 0;

        if (part->file == NULL) {
            memcpy(into, part->data + position, piece);
        } else if (file_read(part->file, part->offset + position, into, piece, &got) != STATUS_OK || got < piece) {
            return STATUS_CORRUPT;
        }
        into += piece;
        size -= piece;
        position = 0;
    }
    return STATUS_OK;
}

enum status store_body_next(struct store_body_reader *reader, struct store_call *call, struct space into, size_t *got)
{
    const uint64_t left = store_body_size(reader->body) - reader->position;

    *got = left < into.size ? (size_t)left : into.size;
    if (store_call_is_cancelled(call)) {
        return STATUS_CLOSED;
    }
    if (store_body_read(reader->body, reader->position, into.data, *got) != STATUS_OK) {
        return store_fail(call, STATUS_CORRUPT, "the local file cannot be read");
    }
    reader->crc = crc32c_extend(reader->crc, into.data, *got);
    reader->position += *got;
    if (*got == left && reader->crc != reader->body->crc) {
        return store_fail(call, STATUS_CORRUPT, "the local bytes do not match their checksum");
    }
    return STATUS_OK;
}
