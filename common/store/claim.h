/* Claims: small objects by which the owner of a cluster's folder shows that it runs
 * (docs/decisions/0075-one-owner.md). Only their names matter. Other servers reach the owner by notes, whose names
 * begin with that of a claim, and which are removed with it. The functions that take a store block. */
#ifndef STORE_CLAIM_H
#define STORE_CLAIM_H

#include "common/store/name.h"

/* A takeover continues at a multiple of this number, which the former owner cannot reach before it notices. */
#define CLAIM_SERIES (INT64_C(1) << 20)

struct store_claim {
    int64_t number; /* 0: there is no claim */
    int64_t nonce;  /* random, and not negative */
};

/* What a listing has shown, compared with the caller's own claim. */
struct store_claims {
    struct store_claim newest;
    bool own;       /* the caller's claim is there */
    bool foreign;   /* so is another one with the same or a higher number */
    bool previous;  /* so is the one before the caller's */
    bool contested; /* the series of the newest claim is */
};

/* False unless `text` is the last component of a claim's name. */
MUST_USE bool store_claim_parse(const char *text, struct store_claim *claim);
/* `folder` is that of store_folder_of_claims. Claims that are older than the one before `own` are not seen. */
MUST_USE enum status store_claims_list(struct store *store, struct store_call *call, const struct store_name *folder,
                                       struct store_claim own, struct store_claims *found);
/* Checks that this is the store in which the owner makes its claims: a copy has the marker too, but no later claims.
 * `committed` may not be stored yet, so its predecessor is enough; *current tells whether it or a later one is there.
 * NOT_FOUND: the store has none of them. */
MUST_USE enum status store_claim_find(struct store *store, struct store_call *call, const struct store_name *folder,
                                      struct store_claim committed, bool *current);
/* Equal for two servers that have the same URL and endpoint. Never 0. */
uint32_t store_address_hash(const struct store *store);
/* Checks that the owner sees what is written here: a replica of its store has its claims too. Sets *answered if the
 * owner has responded to an earlier call with the same `token`, and otherwise leaves a note, to which it responds with
 * one of its next claims. Call it at each new `committed` claim. */
MUST_USE enum status store_claim_ping(struct store *store, struct store_call *call, const struct store_name *folder,
                                      struct store_claim committed, int64_t token, bool *answered);
/* Stores the claim and then lists, so of two rivals at least one finds the other. Unless it finds one, it tries to
 * answer some pings, and to remove the last few claims before its own, and now and then those that were left recently.
 * May be repeated. */
MUST_USE enum status store_claim_put(struct store *store, struct store_call *call, const struct store_name *folder,
                                     struct store_claim own, struct store_claims *found);
/* For a guest whose last claim was `own`: tells the cluster that has taken over since, if any, that this one runs. */
MUST_USE enum status store_claim_contest(struct store *store, struct store_call *call, const struct store_name *folder,
                                         struct store_claim own, const struct store_claims *found);

#endif
