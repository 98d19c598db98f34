/* See claim.h. */
#include "common/store/claim.h"

#include "common/base/assert.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define CLAIM_CONTENTS "A running Millrace cluster owns this folder.\n"
#define CONTEST_CONTENTS "A former owner of this folder has run after a takeover.\n"
#define CONTEST_NAME_SIZE (STORE_NAME_MAX + 32)
#define CLAIM_NUMBER_MAX (INT64_MAX / 2)
/* Every so many claims, those that failed removals and late puts have left are removed too. */
#define CLAIMS_TIDY_EVERY INT64_C(256)

struct claim_listing {
    const struct store_name *folder;
    struct store_claim own;
    struct store_claims found;
    struct buffer earlier; /* of struct store_name; at most STORE_REMOVE_MAX */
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
static const char *contest_name(const struct store_name *folder, struct store_claim claim, char text[CONTEST_NAME_SIZE])
{
    (void)snprintf(text, CONTEST_NAME_SIZE, "%scontested-%" PRId64, folder->text, claim.number / CLAIM_SERIES);
    return text;
}

enum status store_claim_contest(struct store *store, struct store_call *call, const struct store_name *folder,
                                struct store_claim claim)
{
    char name[CONTEST_NAME_SIZE];

    return store_put_bytes(store, call, contest_name(folder, claim, name),
                           bytes_of(CONTEST_CONTENTS, strlen(CONTEST_CONTENTS)));
}

static bool claim_visit(void *context, const struct store_entry *entry)
{
    struct claim_listing *listing = context;
    struct store_claim claim;
    struct store_name name;
    char contest[CONTEST_NAME_SIZE];

    listing->found.contested |= strcmp(entry->name, contest_name(listing->folder, listing->found.newest, contest)) == 0;
    if (!store_name_set(&name, string_of(entry->name)) ||
        !string_starts_with(string_of(name.text), string_of(listing->folder->text)) ||
        !store_claim_parse(name.text + strlen(listing->folder->text), &claim)) {
        return true;
    }
    listing->found.newest = claim;
    if (claim.number == listing->own.number && claim.nonce == listing->own.nonce) {
        listing->found.own = true;
    } else if (claim.number >= listing->own.number) {
        listing->found.foreign = true;
    } else if (listing->earlier.size / sizeof(name) < STORE_REMOVE_MAX) {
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

enum status store_claim_put(struct store *store, struct store_call *call, const struct store_name *folder,
                            struct store_claim own, struct store_claims *found)
{
    struct claim_listing listing = {.folder = folder, .own = own};
    enum status status = store_put_bytes(store, call, store_name_of_claim(folder, own.number, own.nonce).text,
                                         bytes_of(CLAIM_CONTENTS, strlen(CLAIM_CONTENTS)));

    ASSERT(own.number > 0 && own.nonce >= 0);
    const int64_t back = own.number % CLAIMS_TIDY_EVERY == 0 ? 2 * CLAIMS_TIDY_EVERY : 1;

    status = status == STATUS_OK ? claims_list_from(store, call, &listing, own.number - back) : status;
    const struct store_name *earlier = (const void *)listing.earlier.data;
    const size_t count = listing.earlier.size / sizeof(*earlier);
    const char *names[STORE_REMOVE_MAX];

    for (size_t i = 0; i < count; i++) {
        names[i] = earlier[i].text;
    }
    if (status == STATUS_OK && !listing.found.foreign && count > 0) {
        (void)!store_remove_many(store, call, names, count);
    }
    *found = listing.found;
    buffer_deinit(&listing.earlier);
    return status;
}
