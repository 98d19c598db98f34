/* See probe.h. */
#include "common/store/probe.h"

#include <inttypes.h>
#include <stdio.h>

#define PROBE_OBJECTS 3
#define PROBE_SIZE (sizeof(PROBE_TEXT) - 1)

static const char PROBE_TEXT[] = "Written by millrace doctor. It may be deleted.\n";

/* As readers get a manifest, the first chunk of an object, a later one, and the footer. */
static enum status probe_read(struct store *store, struct store_call *call, const char *name)
{
    static const struct store_range ranges[] = {{.size = PROBE_SIZE, .whole = true},
                                                {.offset = 0, .size = 10},
                                                {.offset = 10, .size = 10},
                                                {.offset = 20, .size = PROBE_SIZE - 20}};
    enum status status = STATUS_OK;

    for (size_t i = 0; i < ARRAY_COUNT(ranges) && status == STATUS_OK; i++) {
        const struct store_range range = ranges[i];
        struct buffer read = {0};

        status = range.whole ? store_get_whole(store, call, name, range.size, &read)
                             : store_get(store, call, name, range.offset, range.size, &read);
        if (status == STATUS_OK && !bytes_equal(buffer_bytes(&read), bytes_of(&PROBE_TEXT[range.offset], range.size))) {
            status = store_fail(call, STATUS_CORRUPT, "%s%s has other contents than were written",
                                range.whole ? "" : "a range of ", name);
        }
        buffer_deinit(&read);
    }
    return status;
}

struct probe_listing {
    const char *expected;
    bool found;
};

static bool probe_take_first(void *context, const struct store_entry *entry)
{
    struct probe_listing *listing = context;

    listing->found = strcmp(entry->name, listing->expected) == 0 && entry->size == PROBE_SIZE;
    return false;
}

/* A restore and a leader must be able to tell a missing object from a refusal. */
static enum status probe_expect_missing(struct store *store, struct store_call *call, const char *name)
{
    struct buffer read = {0};
    const enum status status = store_get_whole(store, call, name, PROBE_SIZE, &read);

    buffer_deinit(&read);
    if (status == STATUS_OK) {
        return store_fail(call, STATUS_INVALID, "%s was removed, but can still be read", name);
    }
    if (status == STATUS_DENIED) {
        return store_fail(call, status, "a missing object is reported as forbidden: allow s3:ListBucket (%s)", name);
    }
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

enum status store_probe(struct store *store, struct store_call *call, const char *folder, uint64_t random)
{
    char texts[PROBE_OBJECTS][STORE_NAME_MAX];
    const char *names[PROBE_OBJECTS] = {texts[0], texts[1], texts[2]};
    struct probe_listing listing = {.expected = names[1]};
    enum status status = STATUS_OK;
    size_t written = 0;

    for (; written < PROBE_OBJECTS && status == STATUS_OK; written += status == STATUS_OK ? 1 : 0) {
        (void)snprintf(texts[written], STORE_NAME_MAX, "%s%016" PRIx64 "-%zu", folder, random, written);
        status = store_put_bytes(store, call, names[written], bytes_of(PROBE_TEXT, PROBE_SIZE));
    }
    status = status == STATUS_OK ? probe_read(store, call, names[0]) : status;
    status = status == STATUS_OK ? store_list(store, call, folder, names[0], probe_take_first, &listing) : status;
    if (status == STATUS_OK && !listing.found) {
        status = store_fail(call, STATUS_NOT_FOUND, "%s was written, but is not listed with its size", names[1]);
    }
    if (status != STATUS_OK && status != STATUS_CLOSED && !store_status_is_transient(status)) {
        /* A store that refuses reads or listings may still delete. The first failure is the one to report. */
        (void)!store_remove_many(store, &(struct store_call){0}, names, written);
    }
    status = status == STATUS_OK ? store_remove(store, call, names[0]) : status;
    status = status == STATUS_OK ? store_remove_many(store, call, names + 1, PROBE_OBJECTS - 1) : status;
    return status == STATUS_OK ? probe_expect_missing(store, call, names[PROBE_OBJECTS - 1]) : status;
}
