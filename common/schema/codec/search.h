/* Which records a search finds, for the command and the console alike. */
#ifndef SCHEMA_SEARCH_H
#define SCHEMA_SEARCH_H

#include "common/schema/codec/codec.h"
#include "common/schema/codec/filter.h"

/* A record must match all terms. An empty term matches everything, except for `exact_key`. */
struct search_terms {
    /* The key's bytes, or what it decodes to: a string's text, an integer, or the same JSON. Null: any key. */
    struct bytes exact_key;
    /* Text that the part contains: in its bytes, in its decoded JSON, or in either once JSON's escapes are resolved. */
    struct string key;
    struct string value;
    struct string header; /* text that one KEY=VALUE contains */
    struct string filter;
};

enum search_verdict {
    SEARCH_MISS,
    SEARCH_MATCH,
    SEARCH_UNDECODED, /* no match, but a part that had to be examined did not decode: tell the user how many */
};

struct search;

/* Copies the terms. STATUS_INVALID if the filter is malformed. */
MUST_USE enum status search_create(const struct search_terms *terms, struct search **search,
                                   struct schema_problem *problem);
/* Copies further terms that a record must match too; of several exact keys, it must have one. After STATUS_INVALID the
 * search can only be destroyed. */
MUST_USE enum status search_add(struct search *search, const struct search_terms *terms,
                                struct schema_problem *problem);
/* NULL is allowed. */
void search_destroy(struct search *search);
/* Decodes only the parts that the terms need, which ends the life of the codec's earlier results. Without a codec
 * (NULL) nothing is decoded, and a server may call it in its own process. */
enum search_verdict search_test(struct search *search, struct codec *codec, const struct record *record);
/* Whether search_test may decode this part of a record. */
bool search_examines(const struct search *search, enum record_part part);
/* The filter, which the search owns, for its report. NULL if there is none, or if `search` is NULL. */
struct filter *search_filter(const struct search *search);
/* What a filter sees of a part with these bytes. It borrows from both arguments. */
struct filter_input search_input(struct bytes raw, const struct decoded *decoded);

#endif
