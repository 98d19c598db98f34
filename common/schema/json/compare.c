/* Compares types, values, bounds and combined schemas, and remembers what is proved.
 *
 * A claim that is being proved is assumed to hold, which ends recursion. If it then fails, all that was proved
 * meanwhile is forgotten. */
#include "common/schema/json/compare.h"

#include "common/pattern/pattern.h"

#include <float.h>
#include <stdarg.h>
#include <stdio.h>

/* Looking for overlaps takes quadratic time, and yields only a warning. */
#define OVERLAP_ALTERNATIVES_MAX 100

enum claim_state { CLAIM_UNKNOWN, CLAIM_OPEN, CLAIM_ASSUMED, CLAIM_TRUE, CLAIM_FALSE };

/* That a node accepts a view, or that it equals another node. */
struct js_claim {
    const struct js_node *node;
    const void *other;
    struct js_claim *earlier; /* proved before it */
    enum claim_state state;
    bool quiet;
    bool exact;
};

typedef bool (*js_proof)(struct js_prover *prover, const struct js_node *node, const void *other);
typedef bool (*js_rule_check)(struct js_prover *prover, const struct js_rule *rule, const struct js_view *view);

static bool nodes_equal(struct js_prover *prover, const struct js_node *a, const struct js_node *b);

bool js_conclude(struct js_prover *prover, bool compatible, const struct js_node *place, const char *type,
                 const char *format, ...)
{
    char text[sizeof(prover->comparison->findings[0].text)];
    char where[JS_PLACE_SIZE];
    va_list arguments;

    if (prover->quiet || prover->steps < 0 ||
        prover->comparison->count >= (compatible ? SCHEMA_FINDINGS_MAX / 2 : SCHEMA_FINDINGS_MAX)) {
        return compatible;
    }
    va_start(arguments, format);
    vsnprintf(text, sizeof(text), format, arguments);
    va_end(arguments);
    (compatible ? schema_comparison_warn : schema_comparison_refuse)(prover->comparison, type, "at %s, %s",
                                                                     js_place(place, where), text);
    return compatible;
}

static bool is_same_claim(const void *value, const void *key)
{
    const struct js_claim *a = value;
    const struct js_claim *b = key;

    return a->node == b->node && a->other == b->other && a->quiet == b->quiet && a->exact == b->exact;
}

static bool prove(struct js_prover *prover, struct js_claim key, js_proof proof)
{
    const uint64_t hash = hash_u64(hash_u64((uintptr_t)key.node) + (uintptr_t)key.other);
    struct js_claim *claim = map_find(&prover->claims, hash, is_same_claim, &key);
    const struct js_claim *before = prover->proved;

    if (claim == NULL && (claim = js_reserve(prover, sizeof(*claim))) != NULL) {
        *claim = key;
        map_insert(&prover->claims, hash, claim);
    }
    if (claim == NULL || !js_descend(prover)) {
        return false;
    }
    if (claim->state == CLAIM_OPEN) {
        claim->state = CLAIM_ASSUMED;
    } else if (claim->state == CLAIM_UNKNOWN) {
        claim->state = CLAIM_OPEN;
        const bool holds = proof(prover, key.node, key.other);

        while (!holds && claim->state == CLAIM_ASSUMED && prover->proved != before) {
            prover->proved->state = CLAIM_UNKNOWN;
            prover->proved = prover->proved->earlier;
        }
        claim->state = holds ? CLAIM_TRUE : CLAIM_FALSE;
        claim->earlier = prover->proved;
        prover->proved = holds ? claim : prover->proved;
    }
    prover->depth--;
    return claim->state != CLAIM_FALSE;
}

/* Either may be NULL. */
static bool rules_equal(struct js_prover *prover, const struct js_rule *a, const struct js_rule *b)
{
    if (a == NULL || b == NULL) {
        return a == b;
    }
    bool equal = a->keyword == b->keyword && a->types == b->types && a->number == b->number && a->count == b->count &&
                 js_step_over(prover, a->text) && string_equal(a->text, b->text);

    for (size_t i = 0; equal && i < a->count; i++) {
        equal = js_step_over(prover, a->items[i].name) && string_equal(a->items[i].name, b->items[i].name) &&
                (a->items[i].node == NULL || nodes_equal(prover, a->items[i].node, b->items[i].node));
    }
    return equal;
}

static bool prove_equality(struct js_prover *prover, const struct js_node *node, const void *other)
{
    const struct js_rule *a = node->rules;
    const struct js_rule *b = ((const struct js_node *)other)->rules;

    while (a != NULL && b != NULL && rules_equal(prover, a, b)) {
        a = a->next;
        b = b->next;
    }
    return a == NULL && b == NULL;
}

static bool nodes_equal(struct js_prover *prover, const struct js_node *a, const struct js_node *b)
{
    return prove(prover, (struct js_claim){.node = a, .other = b}, prove_equality);
}

/* Whether the writer has the same rule, with the same siblings on which its meaning depends. */
static bool is_unchanged(struct js_prover *prover, const struct js_rule *rule, const struct js_view *view)
{
    const bool counts = rule->keyword >= JS_CONTAINS && rule->keyword <= JS_MAX_CONTAINS;
    const bool branches = rule->keyword == JS_THEN || rule->keyword == JS_ELSE;
    const enum js_keyword sibling = rule->keyword == JS_CONTAINS ? JS_MIN_CONTAINS : counts ? JS_CONTAINS : JS_IF;
    const struct js_rule *theirs;

    /* These depend on the whole node, which prove_acceptance has found to differ. */
    if (rule->keyword == JS_UNEVALUATED_PROPERTIES || rule->keyword == JS_UNEVALUATED_ITEMS) {
        return rule->items[0].node->rules == NULL;
    }
    while ((theirs = js_view_next(prover, &view, rule->keyword)) != NULL) {
        if (rules_equal(prover, rule, theirs) &&
            (!(counts || branches) ||
             rules_equal(prover, js_rule_of(rule->owner, sibling), js_rule_of(theirs->owner, sibling)))) {
            return true;
        }
    }
    return false;
}

static bool is_multiple(long double number, long double factor)
{
    const long double quotient = number / factor;
    const long double error = quotient < 1e15L ? quotient - (long double)(int64_t)(quotient + 0.5L) : quotient;

    return (error < 0 ? -error : error) <= 4 * LDBL_EPSILON * quotient;
}

static bool refuse_keyword(struct js_prover *prover, const struct js_rule *rule, const struct js_view *view)
{
    const struct js_keyword_facts *facts = &JS_FACTS[rule->keyword];
    const struct js_rule *theirs = js_view_rule(prover, view, rule->keyword);

    if (theirs == NULL) {
        return js_conclude(prover, false, rule->owner, facts->added != NULL ? facts->added : "KEYWORD_ADDED",
                           "only the %s schema has \"%.*s\": %.*s; %s", prover->reader_age, EXCERPT(rule->json->name),
                           EXCERPT(rule->json->source), js_remedy(prover, "remove it", "keep it"));
    }
    if (facts->changed == NULL) {
        return js_conclude(prover, false, rule->owner, "KEYWORD_CHANGED",
                           "\"%.*s\" or what it depends on has changed, and the effect cannot be judged; undo the "
                           "change, or register this version with the level NONE",
                           EXCERPT(rule->json->name));
    }
    const bool expanded = rule->keyword == JS_MULTIPLE_OF && is_multiple(rule->number, theirs->number);

    return js_conclude(prover, false, rule->owner, expanded ? "MULTIPLE_OF_EXPANDED" : facts->changed,
                       "\"%s\" is %.*s in the %s schema and %.*s in the %s one; keep the old value", facts->name,
                       EXCERPT(theirs->json->source), prover->writer_age, EXCERPT(rule->json->source),
                       prover->reader_age);
}

static enum js_keyword inclusive_form(enum js_keyword keyword)
{
    return keyword == JS_EXCLUSIVE_MINIMUM ? JS_MINIMUM : keyword == JS_EXCLUSIVE_MAXIMUM ? JS_MAXIMUM : keyword;
}

static bool bound_follows(const struct js_rule *rule, const struct js_rule *theirs)
{
    if (inclusive_form(rule->keyword) != inclusive_form(theirs->keyword)) {
        return false;
    }
    if (rule->keyword == JS_MULTIPLE_OF) {
        return is_multiple(theirs->number, rule->number);
    }
    if (rule->number == theirs->number) {
        return theirs->keyword >= rule->keyword;
    }
    return (rule->keyword < JS_MAXIMUM) == (rule->number < theirs->number);
}

static bool bound_holds(struct js_prover *prover, const struct js_rule *rule, const struct js_view *view)
{
    bool holds = rule->keyword >= JS_MIN_LENGTH && rule->keyword <= JS_MIN_PROPERTIES && rule->number == 0;

    for (const struct js_view *at = view; !holds && at->rule != NULL && js_step(prover); at = at->rest) {
        holds = bound_follows(rule, at->rule);
    }
    return holds || refuse_keyword(prover, rule, view);
}

static bool type_holds(struct js_prover *prover, const struct js_rule *rule, const struct js_view *view)
{
    const unsigned lost = view->types & ~rule->types;
    const bool narrowed = lost != view->types && view->types != JS_ANY;
    const char *type = !narrowed ? "TYPE_CHANGED" : lost == JS_FRACTION ? "TYPE_NARROWED" : "SUM_TYPE_NARROWED";

    return lost == 0 ||
           js_conclude(prover, false, rule->owner, type,
                       "the %s schema allows %s%s, but the %s one has %.*s; keep the type, or %s", prover->writer_age,
                       view->types == JS_ANY ? "any type" : "the type ",
                       view->types == JS_ANY ? "" : js_type_name(lost), prover->reader_age,
                       EXCERPT(rule->json->source), js_remedy(prover, "allow both", "add a new property"));
}

static bool enum_holds(struct js_prover *prover, const struct js_rule *rule, const struct js_view *view)
{
    struct string missing = STRING("other values");
    const char *type = "TYPE_CHANGED";
    const struct js_rule *theirs;

    if (view->types == JS_NULL && (rule->types & JS_NULL) != 0) {
        return true;
    }
    while ((theirs = js_view_next(prover, &view, JS_ENUM)) != NULL) {
        size_t i = 0;

        while (i < theirs->count && js_step_over(prover, theirs->items[i].name) &&
               js_item_of(rule, theirs->items[i].name) != NULL) {
            i++;
        }
        if (i == theirs->count) {
            return true;
        }
        missing = theirs->items[i].name;
        type = rule->count < theirs->count ? "ENUM_ARRAY_NARROWED" : "ENUM_ARRAY_CHANGED";
    }
    return js_conclude(prover, false, rule->owner, type, "the %s schema allows %.*s, which the %s one's %.*s lacks; %s",
                       prover->writer_age, EXCERPT(missing), prover->reader_age, EXCERPT(rule->json->name),
                       js_remedy(prover, "keep all old values", "allow no new values"));
}

/* The writer must exclude all that the reader excludes, so the two change roles. */
static bool not_holds(struct js_prover *prover, const struct js_rule *rule, const struct js_view *view)
{
    const struct js_view *excluded = js_view_add(prover, &JS_EVERYTHING, rule->items[0].node);
    const bool exact = prover->exact;
    const struct js_rule *theirs;
    bool holds = js_views_disjoint(prover, excluded, view, 1);

    prover->exact = true;
    while (!holds && (theirs = js_view_next(prover, &view, JS_NOT)) != NULL) {
        holds = js_covers(prover, theirs->items[0].node, excluded);
    }
    prover->exact = exact;
    return holds || js_conclude(prover, false, rule->owner, "NOT_TYPE_EXTENDED",
                                "\"not\" excludes more in the %s schema than in the %s one; leave it as it was",
                                prover->reader_age, prover->writer_age);
}

/* allOf and $ref. */
static bool all_hold(struct js_prover *prover, const struct js_rule *rule, const struct js_view *view)
{
    const struct js_rule *theirs = js_view_rule(prover, view, rule->keyword);
    bool all = true;

    for (size_t i = 0; i < rule->count && (all || !prover->quiet) && js_step(prover); i++) {
        all = js_accepts(prover, rule->items[i].node, view) && all;
    }
    if (!all && theirs != NULL && theirs->count < rule->count) {
        js_conclude(prover, false, rule->owner, "PRODUCT_TYPE_EXTENDED",
                    "allOf has more subschemas in the %s schema; leave it as it was", prover->reader_age);
    }
    return all;
}

static void warn_of_overlap(struct js_prover *prover, const struct js_rule *rule, size_t index,
                            const struct js_view *view)
{
    if (rule->keyword != JS_ONE_OF || prover->quiet || rule->count > OVERLAP_ALTERNATIVES_MAX) {
        return;
    }
    for (size_t i = 0; i < rule->count; i++) {
        if (i != index &&
            !js_views_disjoint(prover, view, js_view_add(prover, &JS_EVERYTHING, rule->items[i].node), 2)) {
            js_conclude(prover, true, rule->owner, "ONE_OF_OVERLAPS",
                        "a value may match both alternatives %zu and %zu of the %s schema, and oneOf then refuses it; "
                        "use anyOf, or tell them apart by a required constant",
                        index, i, prover->reader_age);
            return;
        }
    }
}

/* The search begins at `likely`, so that long lists in the same order take linear time. */
static bool any_covers(struct js_prover *prover, const struct js_rule *rule, const struct js_view *view, size_t likely)
{
    for (size_t i = 0; i < rule->count && js_step(prover); i++) {
        const size_t index = (likely + i) % rule->count;

        if (js_covers(prover, rule->items[index].node, view)) {
            warn_of_overlap(prover, rule, index, view);
            return true;
        }
    }
    const unsigned first = view->types & (~view->types + 1);

    /* Each type may have its own alternative. */
    return first != view->types && any_covers(prover, rule, js_view_of_types(prover, view, first), likely) &&
           any_covers(prover, rule, js_view_of_types(prover, view, ~first), likely);
}

/* anyOf and oneOf. */
static bool choice_holds(struct js_prover *prover, const struct js_rule *rule, const struct js_view *view)
{
    const struct js_rule *any = js_view_rule(prover, view, JS_ANY_OF);
    const struct js_view *choice = view;

    if (is_unchanged(prover, rule, view)) {
        return true;
    }
    if (rule->keyword == JS_ONE_OF && rule->count > 1 &&
        (prover->exact || (any != NULL && any->count > 1 && js_view_rule(prover, view, JS_ONE_OF) == NULL))) {
        return js_conclude(prover, false, rule->owner, "COMBINED_TYPE_CHANGED",
                           "the %s schema has anyOf and the %s one oneOf; keep the keyword", prover->writer_age,
                           prover->reader_age);
    }
    while (choice->rule != NULL && choice->chosen == 0 && js_step(prover)) {
        choice = choice->rest;
    }
    const size_t likely = choice->chosen > 0 ? choice->chosen - 1 : 0;
    const bool fewer = choice->rule != NULL && choice->rule->count > rule->count;

    if (any_covers(prover, rule, view, likely)) {
        return true;
    }
    js_conclude(prover, false, rule->owner, fewer ? "SUM_TYPE_NARROWED" : "COMBINED_TYPE_SUBSCHEMAS_CHANGED",
                "no alternative of the %s schema accepts every %s that the %s one allows; %s", prover->reader_age,
                js_type_name(view->types), prover->writer_age,
                js_remedy(prover, "keep the old alternatives", "do not add or widen alternatives"));
    /* The nearest alternative explains why. */
    for (size_t i = 0; !prover->quiet && !fewer && i < rule->count && js_step(prover); i++) {
        const struct js_node *alternative = rule->items[(likely + i) % rule->count].node;

        if ((js_view_add(prover, &JS_EVERYTHING, alternative)->types & view->types) != 0) {
            (void)js_accepts(prover, alternative, view);
            break;
        }
    }
    return false;
}

static bool rule_holds(struct js_prover *prover, const struct js_rule *rule, const struct js_view *view)
{
    static const js_rule_check checks[JS_KEYWORDS] = {[JS_TYPE] = type_holds,
                                                      [JS_ENUM] = enum_holds,
                                                      [JS_PROPERTIES] = js_properties_hold,
                                                      [JS_PATTERN_PROPERTIES] = js_patterns_hold,
                                                      [JS_ADDITIONAL_PROPERTIES] = js_additional_holds,
                                                      [JS_REQUIRED] = js_required_holds,
                                                      [JS_PROPERTY_NAMES] = js_names_hold,
                                                      [JS_DEPENDENCIES] = js_dependencies_hold,
                                                      [JS_PREFIX_ITEMS] = js_prefix_holds,
                                                      [JS_ITEMS] = js_items_hold,
                                                      [JS_NOT] = not_holds,
                                                      [JS_REF] = all_hold,
                                                      [JS_ALL_OF] = all_hold,
                                                      [JS_ANY_OF] = choice_holds,
                                                      [JS_ONE_OF] = choice_holds};

    if ((JS_FACTS[rule->keyword].types & view->types) == 0 || rule->keyword == JS_IF) {
        return true;
    }
    if (rule->keyword >= JS_MINIMUM && rule->keyword <= JS_MULTIPLE_OF) {
        return bound_holds(prover, rule, view);
    }
    if (checks[rule->keyword] != NULL) {
        return checks[rule->keyword](prover, rule, view);
    }
    return is_unchanged(prover, rule, view) || refuse_keyword(prover, rule, view);
}

static bool rules_hold(struct js_prover *prover, const struct js_node *reader, const struct js_view *view, bool quiet)
{
    const bool was_quiet = prover->quiet;
    bool all = true;

    prover->quiet = quiet;
    for (const struct js_rule *rule = reader->rules; rule != NULL && (all || !quiet); rule = rule->next) {
        all = rule_holds(prover, rule, view) && all;
    }
    prover->quiet = was_quiet;
    return all;
}

static bool prove_acceptance(struct js_prover *prover, const struct js_node *reader, const void *other)
{
    const struct js_view *view = other;
    const struct js_rule *choice = js_view_open_choice(prover, view, reader->step);
    bool all = true;

    for (const struct js_view *at = view; at->rule != NULL && js_step(prover); at = at->rest) {
        if (at->rule == at->rule->owner->rules && at->rule->keyword == reader->rules->keyword &&
            nodes_equal(prover, reader, at->rule->owner)) {
            return true;
        }
    }
    if (choice == NULL) {
        return rules_hold(prover, reader, view, prover->quiet);
    }
    /* The writer's alternatives are told apart only if need be, because several choices multiply. */
    if ((js_rule_of(reader, choice->keyword) == NULL || !string_equal(reader->step, choice->owner->step)) &&
        rules_hold(prover, reader, view, true)) {
        return prover->quiet || rules_hold(prover, reader, view, false);
    }
    for (size_t i = 0; all && i < choice->count && js_step(prover); i++) {
        all = js_accepts(prover, reader, js_view_choose(prover, view, choice, i));
    }
    return all;
}

bool js_accepts(struct js_prover *prover, const struct js_node *reader, const struct js_view *view)
{
    const struct js_claim claim = {.node = reader, .other = view, .quiet = prover->quiet, .exact = prover->exact};

    return js_step(prover) && (reader->rules == NULL || view->types == 0 || prove(prover, claim, prove_acceptance));
}

bool js_covers(struct js_prover *prover, const struct js_node *reader, const struct js_view *view)
{
    const bool quiet = prover->quiet;

    prover->quiet = true;
    const bool covers = js_accepts(prover, reader, view);

    prover->quiet = quiet;
    return covers && (quiet || js_accepts(prover, reader, view)); /* again, for its warnings */
}

enum status js_compare(void *reader, void *writer, struct schema_comparison *comparison, struct schema_problem *problem)
{
    const struct js_node *own = ((struct js_schema *)reader)->root;
    const struct js_node *theirs = ((struct js_schema *)writer)->root;
    struct js_prover prover = {.comparison = comparison,
                               .reader_age = comparison->reader_is_new ? "new" : "old",
                               .writer_age = comparison->reader_is_new ? "old" : "new",
                               .steps = JS_STEPS_MAX};

    arena_init(&prover.arena, SCHEMA_TREE_MEMORY_MAX);
    map_init(&prover.views);
    map_init(&prover.claims);
    if (!nodes_equal(&prover, own, theirs)) {
        (void)js_accepts(&prover, own, js_view_add(&prover, &JS_EVERYTHING, theirs));
    }
    for (size_t i = 0; i < prover.pattern_count; i++) {
        pattern_destroy(prover.patterns[i].compiled);
    }
    map_deinit(&prover.claims);
    map_deinit(&prover.views);
    arena_deinit(&prover.arena);
    if (prover.steps < 0 && !comparison->incompatible) {
        return schema_fail(problem, STATUS_TOO_LARGE, "comparing the schemas takes more than %d steps or %d levels",
                           JS_STEPS_MAX, JS_DEPTH_MAX);
    }
    return STATUS_OK;
}
