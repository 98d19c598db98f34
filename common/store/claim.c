/* See claim.h. */
#include "common/store/claim.h"

#include "common/base/assert.h"
#include "common/base/crc32c.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define CLAIM_CONTENTS "A running Millrace cluster owns this folder.\n"
#define CONTEST_CONTENTS "A former owner of this folder has run after a takeover.\n"
#define LONG_NAME_SIZE (STORE_NAME_MAX + 32)
#define NOTE_CONTENTS "A note between two Millrace servers.\n"
#define NOTE_PING "ping"
#define NOTE_PONG "pong"
/* Answered with one claim. More would delay the next claim. */
#define PINGS_MAX 32
/* A note that crosses a slow link arrives after later claims than the one in its name. */
#define NOTE_LAG_MAX 4
#define CLAIM_NUMBER_MAX (INT64_MAX / 2)
/* Every so many claims, those that failed removals and late puts have left are removed too. */
#define CLAIMS_TIDY_EVERY INT64_C(256)

struct claim_listing {
    const struct store_name *folder;
    struct store_claim own;
    struct store_claims found;
    struct buffer earlier; /* of struct store_name; at most STORE_REMOVE_MAX */
    int64_t pings[PINGS_MAX]; /* a ring of the newest tokens: answered pings stay where DELETE is denied */
    size_t ping_count;
    int64_t token; /* of the pong that sets `answered` */
    bool answered;
};

bool store_claim_parse(const char *text, struct store_claim *claim)
{
    char *rest;

    claim->number = strtoll(text, &rest, 10);
    claim->nonce = *rest == '-' ? strtoll(rest + 1, NULL, 16) : -1;
    return claim->number > 0 && claim->number <= CLAIM_NUMBER_MAX &&
           strcmp(store_name_of_claim(&(struct store_name){""}, claim->number, claim->nonce).text, text) == 0;
}

/* It sorts after all claims, so each listing ends with it. */
static const char *contest_name(const struct store_name *folder, struct store_claim claim, char text[LONG_NAME_SIZE])
{
    (void)snprintf(text, LONG_NAME_SIZE, "%scontested-%" PRId64, folder->text, claim.number / CLAIM_SERIES);
    return text;
}

static enum status note_put(struct store *store, struct store_call *call, const struct store_name *folder,
                            struct store_claim claim, const char *kind, int64_t token)
{
    char name[LONG_NAME_SIZE];

    (void)snprintf(name, sizeof(name), "%s.%s-%" PRId64, store_name_of_claim(folder, claim.number, claim.nonce).text,
                   kind, token);
    return store_put_bytes(store, call, name, bytes_of(NOTE_CONTENTS, strlen(NOTE_CONTENTS)));
}

enum status store_claim_contest(struct store *store, struct store_call *call, const struct store_name *folder,
                                struct store_claim own, const struct store_claims *found)
{
    char name[LONG_NAME_SIZE];

    if (found->contested || found->newest.number / CLAIM_SERIES <= own.number / CLAIM_SERIES) {
        return STATUS_OK;
    }
    return store_put_bytes(store, call, contest_name(folder, found->newest, name),
                           bytes_of(CONTEST_CONTENTS, strlen(CONTEST_CONTENTS)));
}

/* Whether `note`, the part of a name after the dot, is of this kind. */
static bool note_is(const char *note, const char *kind, int64_t *token)
{
    const size_t size = strlen(kind);

    if (strncmp(note, kind, size) != 0 || note[size] != '-') {
        return false;
    }
    *token = strtoll(note + size + 1, NULL, 10);
    return true;
}

/* A node pings at each claim until it is answered. Two answers would have one name, which a store may refuse. */
static void listing_add_ping(struct claim_listing *listing, int64_t token)
{
    for (size_t i = 0; i < listing->ping_count && i < PINGS_MAX; i++) {
        if (listing->pings[i] == token) {
            return;
        }
    }
    listing->pings[listing->ping_count++ % PINGS_MAX] = token;
}

static void listing_add_note(struct claim_listing *listing, const char *note)
{
    int64_t token;

    listing->answered |= note_is(note, NOTE_PONG, &token) && token == listing->token;
    if (note_is(note, NOTE_PING, &token)) {
        listing_add_ping(listing, token);
    }
}

static void listing_add_claim(struct claim_listing *listing, struct store_claim claim)
{
    listing->found.newest = claim;
    listing->found.previous |= claim.number == listing->own.number - 1;
    if (claim.number == listing->own.number && claim.nonce == listing->own.nonce) {
        listing->found.own = true;
    } else if (claim.number >= listing->own.number) {
        listing->found.foreign = true;
    }
}

static bool claim_visit(void *context, const struct store_entry *entry)
{
    struct claim_listing *listing = context;
    const size_t folder_size = strlen(listing->folder->text);
    struct store_claim claim;
    struct store_name name;
    char contest[LONG_NAME_SIZE];

    listing->found.contested |= strcmp(entry->name, contest_name(listing->folder, listing->found.newest, contest)) == 0;
    if (!store_name_set(&name, string_of(entry->name)) || strncmp(name.text, listing->folder->text, folder_size) != 0) {
        return true;
    }
    const size_t stem_size = folder_size + strcspn(name.text + folder_size, ".");
    struct store_name stem = name;

    stem.text[stem_size] = '\0';
    if (!store_claim_parse(stem.text + folder_size, &claim)) {
        return true;
    }
    if (name.text[stem_size] == '\0') {
        listing_add_claim(listing, claim);
    } else if (claim.number >= listing->own.number - NOTE_LAG_MAX) { /* older notes are left over */
        listing_add_note(listing, name.text + stem_size + 1);
    }
    if (claim.number < listing->own.number && listing->earlier.size / sizeof(name) < STORE_REMOVE_MAX) {
        buffer_append(&listing->earlier, &name, sizeof(name));
    }
    return true;
}

/* Begins at the number `from`: earlier claims pile up where DELETE is denied, and so do their delete markers in a
 * versioned bucket. */
static enum status claims_list_from(struct store *store, struct store_call *call, struct claim_listing *listing,
                                    int64_t from)
{
    const struct store_name after = store_name_of_claim(listing->folder, from - 1, INT64_MAX);

    return store_list(store, call, listing->folder->text, from > 0 ? after.text : NULL, claim_visit, listing);
}

enum status store_claims_list(struct store *store, struct store_call *call, const struct store_name *folder,
                              struct store_claim own, struct store_claims *found)
{
    struct claim_listing listing = {.folder = folder, .own = own};
    const enum status status = claims_list_from(store, call, &listing, own.number - 1);

    *found = listing.found;
    buffer_deinit(&listing.earlier);
    return status;
}

enum status store_claim_find(struct store *store, struct store_call *call, const struct store_name *folder,
                             struct store_claim committed, bool *current)
{
    const struct store_name name = store_name_of_claim(folder, committed.number, committed.nonce);
    struct buffer first_byte = {0};

    /* A download costs a tenth of a listing. */
    *current = store_get(store, call, name.text, 0, 1, &first_byte) == STATUS_OK;
    buffer_deinit(&first_byte);
    if (*current) {
        return STATUS_OK;
    }
    /* One listing may miss both a claim and the one that is replacing it. */
    for (int i = 0; i < 2; i++) {
        struct store_claims found;
        const enum status status = store_claims_list(store, call, folder, committed, &found);

        if (status != STATUS_OK || found.newest.number > 0 || committed.number == 1) {
            *current = found.own || found.newest.number > committed.number;
            return status;
        }
    }
    return store_fail(call, STATUS_NOT_FOUND,
                      "%s lacks the active controller's recent claims, so the two use different copies of the store: "
                      "compare their remote.storage.* settings",
                      store->url);
}

uint32_t store_address_hash(const struct store *store)
{
    return crc32c(store->url, strlen(store->url)) | 1U;
}

enum status store_claim_ping(struct store *store, struct store_call *call, const struct store_name *folder,
                             struct store_claim committed, int64_t token, bool *answered)
{
    struct claim_listing listing = {.folder = folder, .own = committed, .token = token};
    enum status status = claims_list_from(store, call, &listing, committed.number - 1);

    buffer_deinit(&listing.earlier);
    *answered = listing.answered;
    if (status == STATUS_OK && !listing.answered) {
        status = note_put(store, call, folder, committed, NOTE_PING, token);
    }
    return status == STATUS_NO_SPACE ? STATUS_OK : status; /* a failure would stop the deletions that make room */
}

enum status store_claim_put(struct store *store, struct store_call *call, const struct store_name *folder,
                            struct store_claim own, struct store_claims *found)
{
    struct claim_listing listing = {.folder = folder, .own = own};
    enum status status = store_put_bytes(store, call, store_name_of_claim(folder, own.number, own.nonce).text,
                                         bytes_of(CLAIM_CONTENTS, strlen(CLAIM_CONTENTS)));

    ASSERT(own.number > 0 && own.nonce >= 0);
    const int64_t back = own.number % CLAIMS_TIDY_EVERY == 0 ? 2 * CLAIMS_TIDY_EVERY : NOTE_LAG_MAX;

    status = status == STATUS_OK ? claims_list_from(store, call, &listing, own.number - back) : status;
    const struct store_name *earlier = (const void *)listing.earlier.data;
    const size_t count = listing.earlier.size / sizeof(*earlier);
    const char *names[STORE_REMOVE_MAX];

    for (size_t i = 0; i < count; i++) {
        names[i] = earlier[i].text;
    }
    for (size_t i = 0; status == STATUS_OK && !listing.found.foreign && i < listing.ping_count && i < PINGS_MAX; i++) {
        if (note_put(store, call, folder, own, NOTE_PONG, listing.pings[i]) != STATUS_OK) {
            break; /* the nodes ping again */
        }
    }
    if (status == STATUS_OK && !listing.found.foreign && count > 0) {
        (void)!store_remove_many(store, call, names, count);
    }
    *found = listing.found;
    buffer_deinit(&listing.earlier);
    return status;
}
