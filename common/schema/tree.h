/* Reads, prints and compares the JSON in which Avro schemas and JSON Schemas are written. */
#ifndef SCHEMA_TREE_H
#define SCHEMA_TREE_H

#include "common/json/json_deep.h"
#include "common/schema/schema.h"

/* For a schema with its references, and again for a comparison. */
#define SCHEMA_TREE_MEMORY_MAX (256U << 20)

enum schema_numbers {
    SCHEMA_NUMBERS_VERBATIM,
    SCHEMA_NUMBERS_JAVA,     /* a number with a fraction or an exponent is printed as Java prints a double */
    SCHEMA_NUMBERS_BY_VALUE, /* likewise, but 1.0 and 1 are the same, as in JavaScript and Go */
};

struct schema_style {
    enum schema_numbers numbers;
    bool sorted; /* members by name */
};

/* Puts the line and the column of `place` before the problem, if it is a part of `text`. */
void schema_tree_locate(struct string text, const char *place, struct schema_problem *problem);
/* json_read_deep with a problem for users. */
MUST_USE enum status schema_tree_read(struct string text, struct arena *arena, struct json_value **root,
                                      struct schema_problem *problem);
/* Leaves one member of each name in every object: the last value, in the first position. STATUS_INVALID if a string is
 * not UTF-8. The functions below need such a tree. */
MUST_USE enum status schema_tree_clean(struct json_value *value, struct schema_problem *problem);

size_t schema_tree_count(const struct json_value *parent);
/* The children, followed by NULL. The caller frees the array with memory_free. */
const struct json_value **schema_tree_children(const struct json_value *parent, bool sorted);

/* These append without white space, and escape as Jackson does, on whose output Confluent's GUIDs depend. The first
 * returns how deeply the value is nested: 0 for a scalar. */
int schema_tree_print(const struct json_value *value, struct schema_style style, struct buffer *out);
void schema_tree_print_string(struct string text, struct buffer *out);
void schema_tree_print_unquoted(struct string text, struct buffer *out);
void schema_tree_print_double(double number, enum schema_numbers numbers, struct buffer *out); /* a finite one */

/* At most 80 bytes of `text`, in whole characters, so that a message keeps room for its remedy. */
struct string schema_excerpt(struct string text);
int schema_excerpt_size(struct string text);
/* The excerpt for "%.*s". It needs no temporary, which would enlarge the frames of recursive functions. */
#define EXCERPT(text) schema_excerpt_size(text), ((text).data != NULL ? (text).data : "")

/* schema_rules.differences for two identities that are JSON. With `named`, objects are matched and described by their
 * member "name", as Avro's are; otherwise by their JSON pointer. */
size_t schema_tree_differences(struct bytes requested, struct bytes registered, bool named,
                               struct schema_problem *first);

#endif
