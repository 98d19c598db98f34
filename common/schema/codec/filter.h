/* The filter of a search:   customer.city = "Zürich" and not (items.price < 9.5 or key = 7)
 *
 * docs/records.md describes the language. A filter reads JSON text in place, in linear time, and remembers what its
 * comparisons met, so that the user can be told why it may have missed records. One thread uses it. */
#ifndef SCHEMA_FILTER_H
#define SCHEMA_FILTER_H

#include "common/schema/format.h"

#define FILTER_TEXT_MAX 4096 /* bytes */
#define FILTER_COMPARISONS_MAX 32

struct filter;

enum filter_source {
    FILTER_TEXT,    /* not JSON: one string */
    FILTER_JSON,    /* plain, or decoded from another format than Avro */
    FILTER_AVRO,    /* JSON in which {"BRANCH":value} stands for the value */
    FILTER_EXCERPT, /* either of the last two; where that matters, the result is unknown */
};

/* What a filter sees of a key or value. */
struct filter_input {
    struct string text;
    enum filter_source source;
    bool partial;  /* the part did not decode, so only what is found in it counts */
    bool doubtful; /* the part may also be read in another way */
};

enum filter_result { FILTER_FALSE = -1, FILTER_UNKNOWN = 0, FILTER_TRUE = 1 };

/* Copies and parses `text`, and joins it to *filter by `and`. Creates the filter if that is NULL. After STATUS_INVALID
 * it can only be destroyed. */
MUST_USE enum status filter_add(struct filter **filter, struct string text, struct schema_problem *problem);
/* NULL is allowed. */
void filter_destroy(struct filter *filter);
bool filter_examines(const struct filter *filter, enum record_part part);
/* The members that the comparisons of this part read. The names live as long as the filter. */
void filter_select(const struct filter *filter, enum record_part part, struct schema_selection *selection);
/* The result of the whole filter. Pass a record's examined parts in order: with the key, the value is still unknown;
 * with the value, the key is the last one passed. */
enum filter_result filter_test(struct filter *filter, enum record_part part, const struct filter_input *input);

/* Like filter_add, for paths that are separated by commas. Such a filter is visited, never tested. */
MUST_USE enum status filter_add_fields(struct filter **filter, struct string list, struct schema_problem *problem);
/* Moves *index to the first field at or after it that no earlier comparison names. False if there is none, or if
 * `filter` is NULL. The name is the path as it was written, and lives as long as the filter. */
bool filter_next_field(const struct filter *filter, size_t *index, struct string *name, enum record_part *part);
/* `value` is a view into the input: JSON, unless the input is FILTER_TEXT. */
typedef void filter_visitor(void *context, struct string value);
/* Visits each value that the field's path leads to. An array at the path's end is one value. */
void filter_visit(struct filter *filter, size_t index, const struct filter_input *input, filter_visitor *visit,
                  void *context);

/* Sets *findings to what each comparison has met, and returns their number: 0 for NULL. Those of a filter with the
 * same text may be merged in by bitwise or. Any value is safe. */
size_t filter_findings(struct filter *filter, uint32_t **findings);
/* Both return each text once, and null if there is no new one or `filter` is NULL. It lives as long as the filter.
 * The first names a field that no record so far had; the second says what was not comparable, or was assumed. */
struct string filter_take_absent_field(struct filter *filter);
struct string filter_take_notice(struct filter *filter);
/* Likewise for the end of a search: a field that only some records had, or an unquoted word that equalled no value. */
struct string filter_take_caveat(struct filter *filter);
/* Whether a test since the last call has met a value that it could not compare. False if `filter` is NULL. */
bool filter_take_mismatch(struct filter *filter);
/* Writes an array with the name, part, path and presence of each field: filter_fields in openapi.json. */
void filter_write_fields(const struct filter *filter, struct json_writer *json);

#endif
