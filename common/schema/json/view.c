/* Builds and examines views. A view may allow more values than the schema does, but never fewer. */
#include "common/pattern/pattern.h"
#include "common/schema/json/compare.h"

/* Limits the memory, with that of the maps, to about 200 MiB. */
#define STEPS_PER_ALLOCATION 30

const struct js_view JS_EVERYTHING = {.types = JS_ANY};
const struct js_view JS_NOTHING = {.types = 0};

void *js_reserve(struct js_prover *prover, size_t size)
{
    prover->steps -= STEPS_PER_ALLOCATION;
    return prover->steps >= 0 ? arena_need(&prover->arena, 1, size) : NULL;
}

bool js_descend(struct js_prover *prover)
{
    if (prover->depth == JS_DEPTH_MAX || !js_step(prover)) {
        prover->steps = -1;
        return false;
    }
    prover->depth++;
    return true;
}

static bool is_same_cell(const void *value, const void *key)
{
    const struct js_view *a = value;
    const struct js_view *b = key;

    return a->rest == b->rest && a->rule == b->rule && a->chosen == b->chosen && a->types == b->types;
}

static const struct js_view *intern(struct js_prover *prover, struct js_view key)
{
    const uint64_t hash =
        hash_u64(hash_u64(hash_u64((uintptr_t)key.rest) + (uintptr_t)key.rule) + (key.chosen << 8 | key.types));
    struct js_view *cell = map_find(&prover->views, hash, is_same_cell, &key);

    if (cell == NULL && (cell = js_reserve(prover, sizeof(*cell))) != NULL) {
        *cell = key;
        map_insert(&prover->views, hash, cell);
    }
    return cell != NULL ? cell : &JS_NOTHING;
}

/* The latest cell with this rule, or NULL. */
static const struct js_view *cell_of(struct js_prover *prover, const struct js_view *view, const struct js_rule *rule)
{
    for (; view->rule != NULL && js_step(prover); view = view->rest) {
        if (view->rule == rule) {
            return view;
        }
    }
    return NULL;
}

const struct js_view *js_view_add(struct js_prover *prover, const struct js_view *view, const struct js_node *node)
{
    if (node == NULL || cell_of(prover, view, node->rules) != NULL || !js_descend(prover)) {
        return view;
    }
    for (const struct js_rule *rule = node->rules; rule != NULL; rule = rule->next) {
        view = intern(prover, (struct js_view){view, rule, 0, view->types & rule->types});
        for (size_t i = 0; (rule->keyword == JS_REF || rule->keyword == JS_ALL_OF) && i < rule->count; i++) {
            view = js_view_add(prover, view, rule->items[i].node);
        }
    }
    prover->depth--;
    return view;
}

const struct js_view *js_view_of_types(struct js_prover *prover, const struct js_view *view, unsigned types)
{
    return intern(prover, (struct js_view){view->rest, view->rule, view->chosen, view->types & types});
}

const struct js_view *js_view_choose(struct js_prover *prover, const struct js_view *view, const struct js_rule *choice,
                                     size_t index)
{
    return js_view_add(prover, intern(prover, (struct js_view){view, choice, index + 1, view->types}),
                       choice->items[index].node);
}

const struct js_rule *js_view_next(struct js_prover *prover, const struct js_view **view, enum js_keyword keyword)
{
    while ((*view)->rule != NULL && js_step(prover)) {
        const struct js_rule *rule = (*view)->rule;

        *view = (*view)->rest;
        if (rule->keyword == keyword) {
            return rule;
        }
    }
    return NULL;
}

const struct js_rule *js_view_rule(struct js_prover *prover, const struct js_view *view, enum js_keyword keyword)
{
    return js_view_next(prover, &view, keyword);
}

const struct js_item *js_view_item(struct js_prover *prover, const struct js_view *view, enum js_keyword keyword,
                                   struct string name)
{
    const struct js_item *item = NULL;
    const struct js_rule *rule;

    while (item == NULL && js_step_over(prover, name) && (rule = js_view_next(prover, &view, keyword)) != NULL) {
        item = js_item_of(rule, name);
    }
    return item;
}

const struct js_rule *js_view_open_choice(struct js_prover *prover, const struct js_view *view, struct string step)
{
    const struct js_rule *found = NULL;

    for (const struct js_view *at = view; at->rule != NULL && js_step(prover); at = at->rest) {
        if ((at->rule->keyword == JS_ANY_OF || at->rule->keyword == JS_ONE_OF) && at->chosen == 0 &&
            (found == NULL || string_equal(at->rule->owner->step, step)) && cell_of(prover, view, at->rule) == at) {
            found = at->rule;
        }
    }
    return found;
}

enum js_match js_match(struct js_prover *prover, struct string pattern, struct string name)
{
    struct pattern_span spans[PATTERN_GROUPS_MAX + 1];
    char problem[64];
    size_t i = 0;

    while (i < prover->pattern_count && js_step(prover) && !string_equal(prover->patterns[i].text, pattern)) {
        i++;
    }
    prover->steps -= (int64_t)(10 + (name.size + 1) * (pattern.size + 1) / 8);
    if (i == JS_PATTERNS_MAX || prover->steps < 0) {
        return JS_MATCH_UNKNOWN;
    }
    if (i == prover->pattern_count) {
        prover->patterns[i].text = pattern;
        prover->patterns[i].compiled = pattern_create(pattern.data, pattern.size, problem, sizeof(problem));
        prover->pattern_count++;
    }
    const struct pattern *compiled = prover->patterns[i].compiled;

    if (compiled == NULL || pattern_groups(compiled) > PATTERN_GROUPS_MAX) {
        return JS_MATCH_UNKNOWN;
    }
    return pattern_find(compiled, name.data, name.size, 0, spans) ? JS_MATCH_YES : JS_MATCH_NO;
}

/* Adds what one node says about a property. */
static const struct js_view *add_property(struct js_prover *prover, const struct js_view *view,
                                          const struct js_node *node, struct string name)
{
    const struct js_item *declared = js_item_of(js_rule_of(node, JS_PROPERTIES), name);
    const struct js_rule *patterns = js_rule_of(node, JS_PATTERN_PROPERTIES);
    const struct js_rule *additional = js_rule_of(node, JS_ADDITIONAL_PROPERTIES);

    for (size_t i = 0; patterns != NULL && i < patterns->count && js_step(prover); i++) {
        const enum js_match match = js_match(prover, patterns->items[i].name, name);

        view = match == JS_MATCH_YES ? js_view_add(prover, view, patterns->items[i].node) : view;
        additional = match == JS_MATCH_NO ? additional : NULL;
    }
    return js_view_add(prover, view, declared != NULL ? declared->node
                                                      : additional != NULL ? additional->items[0].node : NULL);
}

const struct js_view *js_view_property(struct js_prover *prover, const struct js_view *view, struct string name)
{
    const struct js_view *property = &JS_EVERYTHING;

    for (; view->rule != NULL && js_step_over(prover, name); view = view->rest) {
        if (view->rule == view->rule->owner->rules) {
            property = add_property(prover, property, view->rule->owner, name);
        }
    }
    return property;
}

const struct js_view *js_view_element(struct js_prover *prover, const struct js_view *view, size_t index)
{
    const struct js_view *element = &JS_EVERYTHING;

    for (; view->rule != NULL && js_step(prover); view = view->rest) {
        const struct js_rule *rule = view->rule;

        if (rule->keyword == JS_MAX_ITEMS && rule->number <= (long double)index) {
            return &JS_NOTHING;
        }
        if (rule->keyword == JS_PREFIX_ITEMS && index < rule->count) {
            element = js_view_add(prover, element, rule->items[index].node);
        } else if (rule->keyword == JS_ITEMS) {
            const struct js_rule *prefix = js_rule_of(rule->owner, JS_PREFIX_ITEMS);

            element = js_view_add(prover, element, prefix == NULL || index >= prefix->count ? rule->items->node : NULL);
        }
    }
    return element;
}

static bool differ_in_required(struct js_prover *prover, const struct js_view *a, const struct js_view *b, int levels)
{
    const struct js_rule *required;

    for (const struct js_view *at = a; (required = js_view_next(prover, &at, JS_REQUIRED)) != NULL;) {
        for (size_t i = 0; i < required->count && js_step(prover); i++) {
            if (js_views_disjoint(prover, js_view_property(prover, a, required->items[i].name),
                                  js_view_property(prover, b, required->items[i].name), levels - 1)) {
                return true;
            }
        }
    }
    return false;
}

bool js_views_disjoint(struct js_prover *prover, const struct js_view *a, const struct js_view *b, int levels)
{
    const struct js_rule *left = js_view_rule(prover, a, JS_ENUM);
    const struct js_rule *right = js_view_rule(prover, b, JS_ENUM);
    const unsigned shared = a->types & b->types;
    bool disjoint = left != NULL && right != NULL;

    for (size_t i = 0; disjoint && i < left->count && js_step_over(prover, left->items[i].name); i++) {
        disjoint = js_item_of(right, left->items[i].name) == NULL;
    }
    return disjoint || shared == 0 ||
           (shared == JS_OBJECT && levels > 0 &&
            (differ_in_required(prover, a, b, levels) || differ_in_required(prover, b, a, levels)));
}
