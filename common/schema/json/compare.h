/* What the files of the comparison share. It tries to prove that a reader's node accepts every value of a view, which
 * is all that the writer's schema says about one place in a document. What it cannot prove, it refuses. */
#ifndef SCHEMA_JSON_COMPARE_H
#define SCHEMA_JSON_COMPARE_H

#include "common/schema/json/model.h"

#define JS_DEPTH_MAX 1000
#define JS_STEPS_MAX 50000000
#define JS_PATTERNS_MAX 128

/* A list of rules that all hold, with $ref and allOf expanded. Views that are built alike have the same address. The
 * list ends with a cell without a rule. */
struct js_view {
    const struct js_view *rest;
    const struct js_rule *rule;
    size_t chosen;  /* if not 0, the rule is an anyOf or oneOf, and its alternative chosen - 1 is assumed */
    unsigned types; /* that the whole list allows */
};

enum js_match { JS_MATCH_NO, JS_MATCH_YES, JS_MATCH_UNKNOWN };

struct js_prover {
    struct schema_comparison *comparison;
    struct arena arena;
    struct map views;
    struct map claims;
    struct js_claim *proved; /* the latest; see compare.c */
    const char *reader_age;  /* "new" or "old" */
    const char *writer_age;
    struct {
        struct string text;
        struct pattern *compiled; /* NULL if RE2 lacks its syntax */
    } patterns[JS_PATTERNS_MAX];
    size_t pattern_count;
    int64_t steps; /* left; negative once any limit is exceeded, after which results mean nothing */
    int depth;
    bool quiet; /* adds no findings */
    bool exact; /* within `not`, where tolerance would have the opposite effect */
};

extern const struct js_view JS_EVERYTHING;
extern const struct js_view JS_NOTHING;

/* Counts a step. False once a limit is exceeded. */
static inline bool js_step(struct js_prover *prover)
{
    return --prover->steps >= 0;
}

/* Counts the work of comparing or looking up a text. */
static inline bool js_step_over(struct js_prover *prover, struct string text)
{
    prover->steps -= (int64_t)(text.size / 16);
    return js_step(prover);
}

/* view.c */

/* Zeroed memory for the comparison; NULL once a limit is exceeded. */
void *js_reserve(struct js_prover *prover, size_t size);
/* Enters a level of recursion, which the caller leaves by decrementing `depth`. False once a limit is exceeded. */
bool js_descend(struct js_prover *prover);
/* These narrow a view. `node` may be NULL. */
const struct js_view *js_view_add(struct js_prover *prover, const struct js_view *view, const struct js_node *node);
const struct js_view *js_view_of_types(struct js_prover *prover, const struct js_view *view, unsigned types);
const struct js_view *js_view_choose(struct js_prover *prover, const struct js_view *view, const struct js_rule *choice,
                                     size_t index);
/* The next rule with this keyword, or NULL. Advances *view past it. */
const struct js_rule *js_view_next(struct js_prover *prover, const struct js_view **view, enum js_keyword keyword);
/* The first such rule, or NULL. */
const struct js_rule *js_view_rule(struct js_prover *prover, const struct js_view *view, enum js_keyword keyword);
/* The item `name` of any such rule, or NULL. */
const struct js_item *js_view_item(struct js_prover *prover, const struct js_view *view, enum js_keyword keyword,
                                   struct string name);
/* An anyOf or oneOf of which no alternative is assumed yet, or NULL. It prefers one whose node has this `step`. */
const struct js_rule *js_view_open_choice(struct js_prover *prover, const struct js_view *view, struct string step);
/* The views of an object's property and of an array's element. */
const struct js_view *js_view_property(struct js_prover *prover, const struct js_view *view, struct string name);
const struct js_view *js_view_element(struct js_prover *prover, const struct js_view *view, size_t index);
/* True only if no value is in both. It looks into required properties, `levels` deep. */
bool js_views_disjoint(struct js_prover *prover, const struct js_view *a, const struct js_view *b, int levels);
enum js_match js_match(struct js_prover *prover, struct string pattern, struct string name);

/* compare.c */

MUST_USE enum status js_compare(void *reader, void *writer, struct schema_comparison *comparison,
                                struct schema_problem *problem);
bool js_accepts(struct js_prover *prover, const struct js_node *reader, const struct js_view *view);
/* Likewise, but leaves it to the caller to explain a refusal. */
bool js_covers(struct js_prover *prover, const struct js_node *reader, const struct js_view *view);
/* Adds a refusal, or a warning if `compatible`, and returns `compatible`. */
bool js_conclude(struct js_prover *prover, bool compatible, const struct js_node *place, const char *type,
                 const char *format, ...) PRINTF_LIKE(5, 6);
/* The remedy for whichever schema is the new one. */
static inline const char *js_remedy(const struct js_prover *prover, const char *for_reader, const char *for_writer)
{
    return prover->comparison->reader_is_new ? for_reader : for_writer;
}

/* containers.c: whether a reader's rule follows from the view. */
bool js_properties_hold(struct js_prover *prover, const struct js_rule *rule, const struct js_view *view);
bool js_patterns_hold(struct js_prover *prover, const struct js_rule *rule, const struct js_view *view);
bool js_additional_holds(struct js_prover *prover, const struct js_rule *rule, const struct js_view *view);
bool js_names_hold(struct js_prover *prover, const struct js_rule *rule, const struct js_view *view);
bool js_required_holds(struct js_prover *prover, const struct js_rule *rule, const struct js_view *view);
bool js_dependencies_hold(struct js_prover *prover, const struct js_rule *rule, const struct js_view *view);
bool js_prefix_holds(struct js_prover *prover, const struct js_rule *rule, const struct js_view *view);
bool js_items_hold(struct js_prover *prover, const struct js_rule *rule, const struct js_view *view);

#endif
