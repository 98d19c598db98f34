/* A JSON Schema as a graph that is the same for all drafts. A node is a subschema, and accepts a value if all of its
 * rules do. Annotations are left out. */
#ifndef SCHEMA_JSON_MODEL_H
#define SCHEMA_JSON_MODEL_H

#include "common/base/map.h"
#include "common/schema/rules.h"
#include "common/schema/tree.h"

#define JS_PLACE_SIZE 140

/* Sets of types. */
enum {
    JS_NULL = 1,
    JS_BOOLEAN = 2,
    JS_INTEGER = 4,
    JS_FRACTION = 8,
    JS_NUMBER = JS_INTEGER | JS_FRACTION,
    JS_STRING = 16,
    JS_ARRAY = 32,
    JS_OBJECT = 64,
    JS_ANY = 127,
};

enum js_draft { JS_DRAFT_UNKNOWN, JS_DRAFT_4, JS_DRAFT_6, JS_DRAFT_7, JS_DRAFT_2019, JS_DRAFT_2020 };

/* A node's rules are in this order. An exclusive bound follows its inclusive one. */
enum js_keyword {
    JS_TYPE, JS_ENUM, JS_CONST,
    JS_MINIMUM, JS_EXCLUSIVE_MINIMUM, JS_MIN_LENGTH, JS_MIN_ITEMS, JS_MIN_PROPERTIES,
    JS_MAXIMUM, JS_EXCLUSIVE_MAXIMUM, JS_MAX_LENGTH, JS_MAX_ITEMS, JS_MAX_PROPERTIES,
    JS_MULTIPLE_OF, JS_PATTERN, JS_UNIQUE_ITEMS,
    JS_PROPERTIES, JS_PATTERN_PROPERTIES, JS_ADDITIONAL_PROPERTIES, JS_REQUIRED, JS_PROPERTY_NAMES,
    JS_PREFIX_ITEMS, JS_ITEMS, JS_ADDITIONAL_ITEMS, JS_NOT,
    /* From here to JS_ELSE, keywords affect what is unevaluated. */
    JS_CONTAINS, JS_MIN_CONTAINS, JS_MAX_CONTAINS,
    JS_DEPENDENCIES, JS_DEPENDENT_REQUIRED, JS_DEPENDENT_SCHEMAS,
    JS_REF, JS_RECURSIVE_REF, JS_DYNAMIC_REF, JS_ALL_OF, JS_ANY_OF, JS_ONE_OF, JS_IF, JS_THEN, JS_ELSE,
    JS_UNEVALUATED_PROPERTIES, JS_UNEVALUATED_ITEMS,
    JS_DEFINITIONS, JS_DEFS,
    JS_KEYWORDS
};

/* What a keyword's value must be. */
enum js_shape {
    JS_SHAPE_TYPES, JS_SHAPE_VALUE, JS_SHAPE_VALUES, JS_SHAPE_NUMBER, JS_SHAPE_POSITIVE, JS_SHAPE_COUNT, JS_SHAPE_TEXT,
    JS_SHAPE_FLAG, JS_SHAPE_NAMES, JS_SHAPE_SCHEMA, JS_SHAPE_LIST, JS_SHAPE_MAP, JS_SHAPE_DEPENDENCIES,
};

struct js_keyword_facts {
    const char *name;
    enum js_shape shape;
    unsigned types; /* that it restricts */
    enum js_draft since;
    const char *added; /* the types of findings; NULL if there are no specific ones */
    const char *changed;
};

extern const struct js_keyword_facts JS_FACTS[JS_KEYWORDS];

struct js_item {
    struct string name;         /* a property, a pattern, or a value as canonical JSON; empty in a list */
    const struct js_node *node; /* NULL for a value or a required name */
};

/* Synonyms become one keyword: const is an enum, the three kinds of dependencies are JS_DEPENDENCIES with subschemas,
 * and tuples are as in draft 2020-12. A reference whose target is not certain is a JS_DYNAMIC_REF. */
struct js_rule {
    long double number;
    const struct js_node *owner;
    const struct json_value *json;
    struct js_rule *next;
    struct js_rule *next_reference; /* used by the compiler */
    struct js_item *items;          /* sorted if they have names */
    size_t count;
    struct string text; /* a pattern, or an uncertain reference */
    enum js_keyword keyword;
    unsigned types; /* that it allows */
};

/* A file, or a subschema with an $id. */
struct js_resource {
    struct string uri;
    const struct json_value *root;
    enum js_draft draft;
    bool strict;
};

struct js_node {
    struct js_rule *rules;
    const struct js_resource *resource;
    const struct js_node *parent; /* NULL if `step` is the whole place */
    struct string keyword;        /* of the parent, under which it stands */
    struct string step;           /* its name or index there; may be null */
    bool has_default;
};

struct js_schema {
    struct arena arena;
    const struct json_value *json;
    const struct js_node *root;
};

struct js_compiler {
    struct arena *arena;
    struct schema_problem *problem;
    struct map symbols;
    struct buffer scratch;
    struct js_rule *references; /* not yet resolved */
    size_t resources;
    struct string text; /* of the last file, which alone can be invalid */
    enum status status; /* of the first error */
};

/* keywords.c */

/* NULL if there is none. `rule` may be NULL. */
const struct js_rule *js_rule_of(const struct js_node *node, enum js_keyword keyword);
const struct js_item *js_item_of(const struct js_rule *rule, struct string name);
int js_order_items(const void *a, const void *b);
/* 0 for an unknown name. */
unsigned js_types_named(struct string name);
/* The name of one type in a set that is not empty. */
const char *js_type_name(unsigned types);
/* Writes the node's place, such as #/properties/total, or the end of it. Returns `text`. */
const char *js_place(const struct js_node *node, char text[JS_PLACE_SIZE]);

/* compile.c. Pointers are NULL after an error. `origin` has the resource and the place of the new node. */
const struct js_node *js_compile(struct js_compiler *compiler, const struct json_value *json, struct js_node origin);
void *js_allocate(struct js_compiler *compiler, size_t count, size_t size);
/* A copy of the compiler's scratch buffer, which it clears; empty after an error. */
struct string js_keep_scratch(struct js_compiler *compiler);

/* references.c */

/* `schema` has an empty arena, which the caller frees also after an error. */
MUST_USE enum status js_parse(const struct schema_file *files, size_t count, bool strict, struct js_schema *schema,
                              struct schema_problem *problem);
/* Makes a new node available to references, and applies its $id. */
void js_declare(struct js_compiler *compiler, struct js_node *node, const struct json_value *json);
/* The node that was declared for `json`, or NULL. */
const struct js_node *js_declared(const struct js_compiler *compiler, const struct json_value *json);

#endif
