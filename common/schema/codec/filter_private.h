/* A parsed filter, shared by its parser, its evaluation and its report. */
#ifndef SCHEMA_FILTER_PRIVATE_H
#define SCHEMA_FILTER_PRIVATE_H

#include "common/json/json_text.h"
#include "common/schema/codec/filter.h"
#include "common/schema/codec/json_scan.h"

/* An operator is the set of the outcomes that satisfy it. */
enum { IF_LESS = 1, IF_EQUAL = 2, IF_GREATER = 4, IF_CONTAINS = 8, IF_NOT = 16 };

/* What a comparison has met in any record so far. */
enum filter_finding {
    MET_RECORD = 1 << 0,
    MET_FIELD = 1 << 1,
    MET_NOT_NULL = 1 << 2,
    MET_FIELD_NAMED_VALUE = 1 << 3, /* the path's leading `value` was that field */
    /* Values that could not be compared. */
    MET_TEXT = 1 << 4,
    MET_NUMBER = 1 << 5,
    MET_BOOLEAN = 1 << 6,
    MET_TIME = 1 << 7,
    MET_OBJECT = 1 << 8,
    MET_MISMATCH = MET_TEXT | MET_NUMBER | MET_BOOLEAN | MET_TIME | MET_OBJECT,
    /* Assumptions. */
    MET_TEXT_ORDER = 1 << 9,
    MET_GROUPED_LITERAL = 1 << 10,
    MET_UTC_LITERAL = 1 << 11,
    MET_UTC_FIELD = 1 << 12,
    MET_EPOCH_FIELD = 1 << 13,
    MET_HIDDEN_FIELD = 1 << 14, /* `value` was the whole value, which has a field of that name */
    MET_NULL_KEY = 1 << 15,
    MET_DOUBT = 1 << 16,
    MET_FOREIGN_SYNTAX = 1 << 17, /* set by the parser */
    MET_LAST = MET_FOREIGN_SYNTAX,
    /* These two mean something only for a whole search, not for one of its pages. */
    MET_ABSENT = 1 << 18, /* a record lacked the field */
    MET_MATCH = 1 << 19,  /* it held, without IF_NOT */
};

/* The right side of a comparison, in each way that it can be read. */
struct filter_literal {
    struct string text;
    struct string ungrouped;    /* the text without separators of thousands; null if it has none */
    struct string utc_minute;   /* 2026-03-01T08:00 if `time` has a date with such a year, else null */
    struct exact_number number; /* if `is_number`; the seconds if `is_duration` */
    struct json_time time;      /* if `is_time` or `is_epoch` */
    enum json_time_form form;   /* if `is_time` */
    enum json_kind kind;
    bool quoted;
    bool is_number;
    bool is_duration;
    bool is_time;
    bool is_epoch;
};

struct path_step {
    struct string name; /* null for an index */
    size_t index;
    struct path_step *next;
};

struct comparison {
    struct path_step *path;
    struct path_step *value_path; /* the path with its leading `value` as a field; NULL if it has none */
    struct string field;          /* the path as it was written */
    struct string last_name;      /* of the path, in quotes; null if it has none */
    struct filter_literal literal;
    enum record_part part;
    enum filter_result result; /* of its last evaluation */
    unsigned outcomes;
    uint32_t reported; /* findings; MET_FIELD stands for the field's absence */
    bool verbatim;     /* it holds only where the literal's text occurs */
    bool with_word;    /* it tests for equality with unquoted text, which may have been meant otherwise */
};

/* A comparison, or two operands. */
struct filter_node {
    struct filter_node *left; /* NULL for a comparison */
    struct filter_node *right;
    size_t comparison;
    enum filter_result decisive; /* the operand's result that is also the node's: false for `and`, true for `or` */
    bool negated;
};

struct filter {
    struct arena arena;
    struct buffer scratch;
    struct filter_node *root;
    struct comparison comparisons[FILTER_COMPARISONS_MAX];
    uint32_t findings[FILTER_COMPARISONS_MAX];
    size_t count;
    bool mismatched; /* for filter_take_mismatch */
};

/* Fills in the rest of a literal from `text` and `quoted`. */
void filter_literal_read(struct filter_literal *literal, struct arena *arena);
/* Whether a scalar satisfies the comparison, without IF_NOT. `text` is a string without its quotes and escapes, or
 * else a number, true, false or null. Adds to *findings. */
bool filter_compare(const struct comparison *comparison, struct string text, bool is_string, uint32_t *findings);

#endif
