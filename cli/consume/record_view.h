/* Which of the records that `millrace consume` reads are printed, and in what form: the search, decoding, and the
 * warnings about records that did not decode or are not committed. */
#ifndef CLI_RECORD_VIEW_H
#define CLI_RECORD_VIEW_H

#include "cli/schemas/schemas.h"
#include "cli/text/format.h"
#include "common/schema/codec/search.h"

/* Different reasons for not decoding that are reported; further ones are only counted. */
#define VIEW_REASONS_MAX 10

struct view_options {
    const struct given_schema *given; /* as for cli_schemas_open */
    bool decodes;                     /* also without --where */
    bool prints_keys;                 /* so they are decoded too */
    bool raw;                         /* records are decoded only for the search */
};

/* A zeroed view prints every record as it is. */
struct record_view {
    struct search *search;       /* NULL: every record matches */
    struct cli_schemas *schemas; /* NULL: nothing is decoded */
    struct bytes exact_key;      /* null: none, or several */
    int64_t examined;
    int64_t undecoded_values; /* of the printed records */
    bool lacks_schema; /* the last record could not be searched, because its schema was not found */
    /* Private. */
    bool has_text_key; /* --key, which an encoded key equals only once it is decoded */
    bool has_contained_text; /* --contains, which the bytes of an encoded value need not contain */
    struct string scalar_key;  /* the first --key, unless one of them is a JSON object; else null */
    struct string key_field;   /* the first field of a key that is a record, which that cannot equal; else null */
    struct view_options options;
    bool told_key_field;
    bool hinted;
    bool told_more_reasons;
    bool told_unsearched;
    bool told_unverified;
    bool told_doubt[RECORD_PARTS];
    bool suggests_decoding; /* the output is a terminal, and --decode has not been suggested yet */
    struct arena arena;
    struct decoded decoded[RECORD_PARTS];
    int64_t unsearched; /* did not decode, so the search could not tell */
    int64_t uncompared; /* did not match, and had a value that the filter could not compare */
    int64_t undecoded;  /* of the printed records */
    int64_t unframed;   /* printed values without a schema id, in a topic that has a subject */
    int64_t aborted;
    int64_t open;
    uint32_t reasons[VIEW_REASONS_MAX]; /* hashes of those reported */
    size_t reason_count;
};

/* Takes the SEARCH_OPTIONS of the session's command. False after an error line about them. */
bool record_view_open(struct record_view *view, struct session *session, struct view_options options);
/* Also for a zeroed view. */
void record_view_close(struct record_view *view);
/* Whether the record is to be printed. If so, sets placed->decoded, which lives until the next call. May run the
 * session's loop. */
bool record_view_admit(struct record_view *view, struct placed_record *placed);
/* Call it for each response that brings records. */
void record_view_refresh(struct record_view *view);
/* Warns of what the search may have missed so far, once for each cause. */
void record_view_report_search(struct record_view *view);
/* True, after an error line, if records that had to be decoded for the search were not. */
bool record_view_search_failed(const struct record_view *view);
/* The warnings at the end of the command. `marked`: the output shows the outcomes of transactions. */
void record_view_report(struct record_view *view, bool marked);

#endif
