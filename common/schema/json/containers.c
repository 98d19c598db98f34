/* Compares the keywords of objects and arrays. A content model is open if it allows undeclared members of any kind,
 * closed if it allows none, and partially open otherwise. */
#include "common/schema/json/compare.h"

static bool is_open(const struct js_view *view)
{
    return view->rule == NULL && view->types == JS_ANY;
}

static bool is_closed(struct js_prover *prover, const struct js_node *node)
{
    return js_view_add(prover, &JS_EVERYTHING, node)->types == 0;
}

/* An alternative that is still to be chosen may declare more properties. */
static bool writes_only_declared(struct js_prover *prover, const struct js_view *view)
{
    return prover->comparison->lenient && !prover->exact && js_view_open_choice(prover, view, STRING_NULL) == NULL;
}

/* Whether the writer names the property, or has a pattern that may match it. */
static bool mentions(struct js_prover *prover, const struct js_view *view, struct string name)
{
    bool found = js_view_item(prover, view, JS_PROPERTIES, name) != NULL ||
                 js_view_item(prover, view, JS_REQUIRED, name) != NULL;
    const struct js_rule *patterns;

    while (!found && (patterns = js_view_next(prover, &view, JS_PATTERN_PROPERTIES)) != NULL) {
        for (size_t i = 0; !found && i < patterns->count; i++) {
            found = js_match(prover, patterns->items[i].name, name) != JS_MATCH_NO;
        }
    }
    return found;
}

static const struct js_view *written_property(struct js_prover *prover, const struct js_view *view, struct string name)
{
    const struct js_view *property = js_view_property(prover, view, name);

    return is_open(property) && writes_only_declared(prover, view) && !mentions(prover, view, name) ? &JS_NOTHING
                                                                                                    : property;
}

/* Of the properties that the writer does not mention. */
static const struct js_view *written_rest(struct js_prover *prover, const struct js_view *view)
{
    const struct js_view *rest = &JS_EVERYTHING;
    const struct js_rule *rule;

    for (const struct js_view *at = view; (rule = js_view_next(prover, &at, JS_ADDITIONAL_PROPERTIES)) != NULL;) {
        rest = js_view_add(prover, rest, rule->items[0].node);
    }
    return is_open(rest) && writes_only_declared(prover, view) ? &JS_NOTHING : rest;
}

static bool refuse_added_property(struct js_prover *prover, const struct js_node *property, bool open)
{
    if (open) {
        return js_conclude(prover, false, property, "PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL",
                           "only the %s schema declares this property, and the %s one allows any value for it; set the "
                           "subject's compatibilityPolicy to LENIENT, or %s",
                           prover->reader_age, prover->writer_age,
                           js_remedy(prover, "use \"additionalProperties\": false from the first version on",
                                     "keep the property"));
    }
    return js_conclude(prover, false, property, "PROPERTY_ADDED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL",
                       "only the %s schema declares this property, and the %s one's additionalProperties or "
                       "patternProperties allow other values for it; %s",
                       prover->reader_age, prover->writer_age,
                       js_remedy(prover, "allow those values too", "keep the property"));
}

bool js_properties_hold(struct js_prover *prover, const struct js_rule *rule, const struct js_view *view)
{
    bool all = true;

    for (size_t i = 0; i < rule->count && (all || !prover->quiet) && js_step(prover); i++) {
        const struct js_item *property = &rule->items[i];
        const struct js_view *written = written_property(prover, view, property->name);

        if (js_view_item(prover, view, JS_PROPERTIES, property->name) != NULL) {
            all = js_accepts(prover, property->node, written) && all;
        } else if (!js_covers(prover, property->node, written)) {
            all = refuse_added_property(prover, property->node, is_open(written));
        }
    }
    return all;
}

/* Whether `item` of the reader's patternProperties or additionalProperties may apply to a property of this name. */
static bool governs_name(struct js_prover *prover, const struct js_rule *rule, const struct js_item *item,
                         struct string name)
{
    if (rule->keyword == JS_PATTERN_PROPERTIES) {
        return js_match(prover, item->name, name) != JS_MATCH_NO;
    }
    const struct js_rule *patterns = js_rule_of(rule->owner, JS_PATTERN_PROPERTIES);
    bool additional = js_item_of(js_rule_of(rule->owner, JS_PROPERTIES), name) == NULL;

    for (size_t i = 0; additional && patterns != NULL && i < patterns->count && js_step(prover); i++) {
        additional = js_match(prover, patterns->items[i].name, name) != JS_MATCH_YES;
    }
    return additional;
}

/* What the writer allows for an item of `theirs`, as far as the reader's `item` applies to it. Different patterns are
 * assumed to overlap. */
static const struct js_view *governed(struct js_prover *prover, const struct js_rule *rule, const struct js_item *item,
                                      const struct js_view *view, const struct js_rule *theirs, size_t index)
{
    const struct string name = theirs->items[index].name;

    if (theirs->keyword == JS_PATTERN_PROPERTIES) {
        const bool kept = rule->keyword == JS_ADDITIONAL_PROPERTIES &&
                          js_item_of(js_rule_of(rule->owner, JS_PATTERN_PROPERTIES), name) != NULL;

        return kept ? &JS_NOTHING : js_view_add(prover, &JS_EVERYTHING, theirs->items[index].node);
    }
    if (theirs->keyword == JS_REQUIRED && js_view_item(prover, view, JS_PROPERTIES, name) != NULL) {
        return &JS_NOTHING; /* it is judged with the properties */
    }
    return governs_name(prover, rule, item, name) ? js_view_property(prover, view, name) : &JS_NOTHING;
}

/* Whether `item` of the reader's patternProperties or additionalProperties accepts what the writer mentions. */
static bool covers_mentioned(struct js_prover *prover, const struct js_rule *rule, const struct js_item *item,
                             const struct js_view *view)
{
    bool all = true;

    for (const struct js_view *at = view; at->rule != NULL && js_step(prover); at = at->rest) {
        const struct js_rule *theirs = at->rule;
        const bool names = theirs->keyword == JS_PROPERTIES || theirs->keyword == JS_PATTERN_PROPERTIES ||
                           theirs->keyword == JS_REQUIRED;

        for (size_t i = 0; names && i < theirs->count && js_step_over(prover, theirs->items[i].name); i++) {
            if (!js_covers(prover, item->node, governed(prover, rule, item, view, theirs, i))) {
                all = js_conclude(prover, false, rule->owner,
                                  is_closed(prover, item->node)
                                      ? "PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL"
                                      : "PROPERTY_REMOVED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL",
                                  "the %s schema has the property \"%.*s\", which the %s one's %.*s may refuse; %s",
                                  prover->writer_age, EXCERPT(theirs->items[i].name), prover->reader_age,
                                  EXCERPT(rule->json->name),
                                  js_remedy(prover, "keep it as an optional property",
                                            "leave it out, or use the level BACKWARD and upgrade consumers first"));
            }
        }
    }
    return all;
}

static bool covers_undeclared(struct js_prover *prover, const struct js_rule *rule, const struct js_item *item,
                              const struct js_view *view)
{
    const struct js_view *rest = written_rest(prover, view);
    const bool mentioned = covers_mentioned(prover, rule, item, view);
    const bool closed = is_closed(prover, item->node);

    if (!is_open(rest) && !closed) {
        return js_accepts(prover, item->node, rest) && mentioned;
    }
    if (js_covers(prover, item->node, rest)) {
        return mentioned;
    }
    return js_conclude(prover, false, item->node,
                       closed ? "ADDITIONAL_PROPERTIES_REMOVED" : "ADDITIONAL_PROPERTIES_NARROWED",
                       "the %s schema refuses undeclared properties that the %s one allows; leave %.*s as it was%s",
                       prover->reader_age, prover->writer_age, EXCERPT(rule->json->name),
                       is_open(rest) ? ", or set the subject's compatibilityPolicy to LENIENT" : "");
}

bool js_patterns_hold(struct js_prover *prover, const struct js_rule *rule, const struct js_view *view)
{
    bool all = true;

    for (size_t i = 0; i < rule->count && js_step(prover); i++) {
        const struct js_item *own = &rule->items[i];
        const struct js_item *theirs = js_view_item(prover, view, JS_PATTERN_PROPERTIES, own->name);

        all = (theirs != NULL ? js_accepts(prover, own->node, js_view_add(prover, &JS_EVERYTHING, theirs->node))
                              : covers_undeclared(prover, rule, own, view)) && all;
    }
    return all;
}

bool js_additional_holds(struct js_prover *prover, const struct js_rule *rule, const struct js_view *view)
{
    return covers_undeclared(prover, rule, &rule->items[0], view);
}

bool js_names_hold(struct js_prover *prover, const struct js_rule *rule, const struct js_view *view)
{
    const struct js_view *names = js_view_of_types(prover, &JS_EVERYTHING, JS_STRING);
    const struct js_rule *theirs;

    while ((theirs = js_view_next(prover, &view, JS_PROPERTY_NAMES)) != NULL) {
        names = js_view_add(prover, names, theirs->items[0].node);
    }
    return js_accepts(prover, rule->items[0].node, names);
}

bool js_required_holds(struct js_prover *prover, const struct js_rule *rule, const struct js_view *view)
{
    bool all = true;

    for (size_t i = 0; i < rule->count && js_step(prover); i++) {
        const struct string name = rule->items[i].name;
        const struct js_item *property = js_item_of(js_rule_of(rule->owner, JS_PROPERTIES), name);

        if (js_view_item(prover, view, JS_REQUIRED, name) != NULL) {
            continue;
        }
        if (property != NULL && property->node->has_default && !prover->exact) {
            js_conclude(prover, true, rule->owner, "REQUIRED_ATTRIBUTE_WITH_DEFAULT_ADDED",
                        "only the %s schema requires \"%.*s\", so consumers that validate must fill in its default",
                        prover->reader_age, EXCERPT(name));
            continue;
        }
        const bool added = js_view_item(prover, view, JS_PROPERTIES, name) == NULL &&
                           !is_open(js_view_property(prover, view, name));

        all = js_conclude(prover, false, rule->owner,
                          added ? "REQUIRED_PROPERTY_ADDED_TO_UNOPEN_CONTENT_MODEL" : "REQUIRED_ATTRIBUTE_ADDED",
                          "only the %s schema requires the property \"%.*s\"; %s", prover->reader_age, EXCERPT(name),
                          js_remedy(prover, "make it optional, or give it a default", "keep it required"));
    }
    return all;
}

static const char *dependency_finding(const struct js_node *dependency, bool existed)
{
    const struct js_rule *required = js_rule_of(dependency, JS_REQUIRED);

    if (required != NULL && string_equal(required->json->name, dependency->step)) {
        return existed ? "DEPENDENCY_ARRAY_EXTENDED" : "DEPENDENCY_ARRAY_ADDED";
    }
    return existed ? NULL : "DEPENDENCY_SCHEMA_ADDED";
}

bool js_dependencies_hold(struct js_prover *prover, const struct js_rule *rule, const struct js_view *view)
{
    bool all = true;

    for (size_t i = 0; i < rule->count && js_step(prover); i++) {
        const struct js_item *own = &rule->items[i];
        const bool possible = written_property(prover, view, own->name)->types != 0;
        const struct js_view *present = js_view_of_types(prover, view, possible ? JS_OBJECT : 0);
        const struct js_rule *theirs;
        bool existed = false;

        for (const struct js_view *at = view; (theirs = js_view_next(prover, &at, JS_DEPENDENCIES)) != NULL;) {
            const struct js_item *item = js_item_of(theirs, own->name);

            present = js_view_add(prover, present, item != NULL ? item->node : NULL);
            existed = existed || item != NULL;
        }
        const char *type = dependency_finding(own->node, existed);

        if (type == NULL) {
            all = js_accepts(prover, own->node, present) && all;
        } else if (!js_covers(prover, own->node, present)) {
            all = js_conclude(prover, false, own->node, type,
                              "the %s schema demands more of objects with this property than the %s one; leave the "
                              "dependency as it was",
                              prover->reader_age, prover->writer_age);
        }
    }
    return all;
}

static size_t written_prefix(struct js_prover *prover, const struct js_view *view)
{
    const struct js_rule *rule;
    size_t longest = 0;

    while ((rule = js_view_next(prover, &view, JS_PREFIX_ITEMS)) != NULL) {
        longest = rule->count > longest ? rule->count : longest;
    }
    return longest;
}

bool js_prefix_holds(struct js_prover *prover, const struct js_rule *rule, const struct js_view *view)
{
    const size_t declared = written_prefix(prover, view);
    bool all = true;

    for (size_t i = 0; i < rule->count && js_step(prover); i++) {
        const struct js_view *element = js_view_element(prover, view, i);

        if (i < declared) {
            all = js_accepts(prover, rule->items[i].node, element) && all;
        } else if (!js_covers(prover, rule->items[i].node, element)) {
            all = js_conclude(prover, false, rule->items[i].node,
                              is_open(element) ? "ITEM_ADDED_TO_OPEN_CONTENT_MODEL"
                                               : "ITEM_ADDED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL",
                              "only the %s schema declares this item, and the %s one allows other values for it; %s",
                              prover->reader_age, prover->writer_age,
                              js_remedy(prover, "allow those values too", "keep the item"));
        }
    }
    return all;
}

bool js_items_hold(struct js_prover *prover, const struct js_rule *rule, const struct js_view *view)
{
    const struct js_rule *prefix = js_rule_of(rule->owner, JS_PREFIX_ITEMS);
    const struct js_node *items = rule->items[0].node;
    const size_t declared = written_prefix(prover, view);
    const bool closed = is_closed(prover, items);
    size_t i = prefix != NULL ? prefix->count : 0;

    for (; i < declared; i++) {
        if (!js_covers(prover, items, js_view_element(prover, view, i))) {
            return js_conclude(prover, false, rule->owner,
                               closed ? "ITEM_REMOVED_FROM_CLOSED_CONTENT_MODEL"
                                      : "ITEM_REMOVED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL",
                               "only the %s schema declares item %zu, which the %s one may refuse; %s",
                               prover->writer_age, i, prover->reader_age,
                               js_remedy(prover, "keep the item", "leave it out"));
        }
    }
    const struct js_view *rest = js_view_element(prover, view, i);

    if (!closed && (prefix == NULL || !is_open(rest))) {
        return js_accepts(prover, items, rest);
    }
    return js_covers(prover, items, rest) ||
           js_conclude(prover, false, items, closed ? "ADDITIONAL_ITEMS_REMOVED" : "ADDITIONAL_ITEMS_NARROWED",
                       "the %s schema refuses further items that the %s one allows; leave %.*s as it was",
                       prover->reader_age, prover->writer_age, EXCERPT(rule->json->name));
}
