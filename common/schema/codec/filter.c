/* Evaluates a filter. A comparison walks the JSON text and skips what its path does not name. */
#include "common/schema/codec/filter_private.h"

#include "common/base/base64.h"

bool filter_examines(const struct filter *filter, enum record_part part)
{
    for (size_t i = 0; i < filter->count; i++) {
        if (filter->comparisons[i].part == part) {
            return true;
        }
    }
    return false;
}

/* Debezium's times are printed as numbers, so a filter may compare them with numbers as well as with times. */
static void select_marked_times(const struct filter *filter, struct schema_selection *selection)
{
    _Static_assert(FILTER_COMPARISONS_MAX <= SCHEMA_SELECTION_MAX, "each comparison may add a name");
    for (const struct comparison *next = filter->comparisons; next < filter->comparisons + filter->count; next++) {
        const struct string quoted = next->last_name;

        selection->marked_times |= next->literal.is_time;
        if (next->literal.is_number && quoted.data != NULL) {
            selection->numbers[selection->number_count++] = (struct string){quoted.data + 1, quoted.size - 2};
        }
    }
}

void filter_select(const struct filter *filter, enum record_part part, struct schema_selection *selection)
{
    *selection = (struct schema_selection){.count = 0};
    select_marked_times(filter, selection);
    for (const struct comparison *next = filter->comparisons; next < filter->comparisons + filter->count; next++) {
        if (next->part != part) {
            continue;
        }
        if (next->path == NULL || next->path->name.data == NULL || selection->count + 2 > SCHEMA_SELECTION_MAX) {
            selection->count = 0;
            return;
        }
        selection->names[selection->count++] = next->path->name;
        if (next->value_path != NULL) {
            selection->names[selection->count++] = next->value_path->name;
        }
    }
}

/* One comparison on one text. The functions that take it do not apply IF_NOT. */
struct evaluation {
    const struct comparison *comparison;
    const char *end;
    struct buffer *scratch;
    filter_visitor *visit; /* if set, values are visited instead of compared */
    void *context;
    enum filter_source source;
    uint32_t findings;
    bool undecided; /* an excerpt has what may be a union */
};

static struct evaluation begin_evaluation(struct filter *filter, size_t index, const struct filter_input *input)
{
    return (struct evaluation){.comparison = &filter->comparisons[index],
                               .end = input->text.data + input->text.size,
                               .scratch = &filter->scratch,
                               .source = input->source,
                               .findings = filter->findings[index]};
}

static bool holds_if_absent(const struct comparison *comparison)
{
    return comparison->literal.kind == JSON_NULL && (comparison->outcomes & IF_EQUAL) != 0;
}

static struct string string_contents(const char *at, const char *end, struct buffer *scratch)
{
    return json_unescape((struct string){at + 1, end - at >= 2 ? (size_t)(end - at - 2) : 0}, scratch);
}

static bool evaluate(struct evaluation *evaluation, const struct path_step *step, const char *at, int depth);

/* Moves from the end of an item to the next one; to `end` if there is none. */
static const char *next_item(const char *at, const char *end)
{
    at = json_skip_space(at, end);
    return at < end && *at == ',' ? json_skip_space(at + 1, end) : end;
}

static const char *skip_colon(const char *at, const char *end)
{
    at = json_skip_space(at, end);
    return json_skip_space(at < end ? at + 1 : end, end);
}

/* The value of a member of the object at `at`, or NULL. */
static const char *member_value(const struct evaluation *evaluation, struct string name, const char *at)
{
    const char *end = evaluation->end;

    for (at = json_skip_space(at + 1, end); at < end && *at == '"'; at = next_item(json_skip_value(at, end), end)) {
        const char *name_end = json_skip_value(at, end);
        /* Escapes only lengthen a name, and the first byte rules out most others. */
        const bool found = (size_t)(name_end - at) >= name.size + 2 &&
                           (name.size == 0 || at[1] == name.data[0] || at[1] == '\\') &&
                           string_equal(string_contents(at, name_end, evaluation->scratch), name);

        at = skip_colon(name_end, end);
        if (found) {
            return at;
        }
    }
    return NULL;
}

/* One of Avro's own types, or a name with a namespace or a capital. */
static bool is_branch_name(struct string name)
{
    static const char *const types[] = {"string", "bytes", "int", "long", "float", "double", "map"};

    for (size_t i = 0; i < ARRAY_COUNT(types); i++) {
        if (string_is(name, types[i])) {
            return true;
        }
    }
    return name.size > 0 && ((name.data[0] >= 'A' && name.data[0] <= 'Z') || memchr(name.data, '.', name.size) != NULL);
}

/* The value inside the object at `at` if that is a union's {"BRANCH":value}, else NULL. */
static const char *branch_value(struct evaluation *evaluation, const char *at)
{
    const char *end = evaluation->end;

    if (evaluation->source == FILTER_JSON || ++at == end || *at != '"') {
        return NULL;
    }
    const char *name_end = json_skip_value(at, end);
    const char *value = skip_colon(name_end, end);

    if (!is_branch_name(string_contents(at, name_end, evaluation->scratch)) ||
        next_item(json_skip_value(value, end), end) != end) {
        return NULL;
    }
    evaluation->undecided = evaluation->source == FILTER_EXCERPT;
    return value;
}

/* Debezium writes a number without a fixed scale as {"scale":2,"value":"AfQ="}. Returns its digits, in the scratch
 * buffer, or null if the object at `at` is something else. */
static struct string variable_scale_decimal(const struct evaluation *evaluation, const char *at)
{
    const char *end = evaluation->end;
    const char *scale_at = member_value(evaluation, STRING("scale"), at);
    const char *value_at = scale_at != NULL ? member_value(evaluation, STRING("value"), at) : NULL;
    struct buffer *scratch = evaluation->scratch;
    struct json_value *json = NULL;
    struct bytes unscaled;
    struct arena arena;
    size_t error_at = 0;
    int64_t scale = 0;

    if (value_at == NULL || value_at == end || *value_at != '"') {
        return STRING_NULL;
    }
    const struct string object = {at, (size_t)(json_skip_value(at, end) - at)};

    arena_init(&arena, SIZE_MAX / 2);
    buffer_clear(scratch);
    const bool parsed = object.size / 2 <= JSON_DECIMAL_BYTES_MAX &&
                        json_read(object, &arena, &json, &error_at) == STATUS_OK;
    const struct json_value *given_scale = parsed ? json_find(json, "scale") : NULL;
    const struct json_value *value = given_scale != NULL ? json_find(json, "value") : NULL;
    const bool valid = value != NULL && json->first->next->next == NULL &&
                       json_integer(given_scale, &scale) == STATUS_OK && scale >= INT32_MIN && scale <= INT32_MAX &&
                       base64_read(value->text, &arena, &unscaled) == STATUS_OK &&
                       json_append_decimal(scratch, unscaled, (int32_t)scale);

    arena_deinit(&arena);
    return valid ? (struct string){(const char *)scratch->data, scratch->size} : STRING_NULL;
}

static bool evaluate_object(struct evaluation *evaluation, const struct path_step *step, const char *at, int depth)
{
    const char *inner = step != NULL && step->name.data != NULL ? member_value(evaluation, step->name, at) : NULL;

    if (inner != NULL) {
        return evaluate(evaluation, step->next, inner, depth + 1);
    }
    if (step == NULL && evaluation->comparison->literal.kind == JSON_NULL) {
        return false;
    }
    inner = branch_value(evaluation, at);
    if (inner != NULL) {
        return evaluate(evaluation, step, inner, depth + 1);
    }
    const struct string decimal = step == NULL ? variable_scale_decimal(evaluation, at) : STRING_NULL;

    if (decimal.data != NULL) {
        return filter_compare(evaluation->comparison, decimal, false, &evaluation->findings);
    }
    evaluation->findings |= step == NULL ? MET_OBJECT | MET_NOT_NULL : MET_ABSENT;
    return holds_if_absent(evaluation->comparison);
}

static bool evaluate_elements(struct evaluation *evaluation, const struct path_step *step, const char *at, int depth)
{
    const bool by_index = step != NULL && step->name.data == NULL;
    const char *end = evaluation->end;

    at = json_skip_space(at + 1, end);
    for (size_t i = 0; at < end && *at != ']'; i++, at = next_item(json_skip_value(at, end), end)) {
        if (by_index && i == step->index) {
            return evaluate(evaluation, step->next, at, depth + 1);
        }
        if (!by_index && evaluate(evaluation, step, at, depth + 1) && evaluation->visit == NULL) {
            return true;
        }
    }
    return by_index && holds_if_absent(evaluation->comparison);
}

/* Follows the path from `step` on, in the value that begins at `at`. */
static bool evaluate(struct evaluation *evaluation, const struct path_step *step, const char *at, int depth)
{
    const struct comparison *comparison = evaluation->comparison;

    if (at == evaluation->end || depth > JSON_DEPTH_MAX) {
        return false;
    }
    const bool nested = *at == '{' || *at == '[';

    evaluation->findings |= step == NULL ? MET_FIELD : 0;
    if (step == NULL && evaluation->visit != NULL) {
        const char *branch = *at == '{' ? branch_value(evaluation, at) : NULL;

        at = branch != NULL ? branch : at;
        evaluation->visit(evaluation->context,
                          (struct string){at, (size_t)(json_skip_value(at, evaluation->end) - at)});
        return false;
    }
    if (nested && (step != NULL || comparison->outcomes != IF_CONTAINS)) {
        return *at == '[' ? evaluate_elements(evaluation, step, at, depth)
                          : evaluate_object(evaluation, step, at, depth);
    }
    if (step != NULL) {
        return holds_if_absent(comparison);
    }
    const char *end = json_skip_value(at, evaluation->end);
    const struct string source = {at, (size_t)(end - at)};

    if (nested) {
        evaluation->findings |= MET_NOT_NULL;
        return json_contains(source, comparison->literal.text, evaluation->scratch);
    }
    return filter_compare(comparison, *at == '"' ? string_contents(at, end, evaluation->scratch) : source, *at == '"',
                          &evaluation->findings);
}

/* A leading `value` is the whole value wherever that has a meaning, and otherwise the field of that name. */
static const struct path_step *choose_path(struct evaluation *evaluation, const char *at)
{
    const struct comparison *comparison = evaluation->comparison;
    const struct path_step *path = comparison->path;

    if (comparison->value_path == NULL || at == evaluation->end || *at != '{' ||
        (path != NULL && path->name.data != NULL && member_value(evaluation, path->name, at) != NULL) ||
        member_value(evaluation, comparison->value_path->name, at) == NULL) {
        return path;
    }
    if (path == NULL && (comparison->outcomes == IF_CONTAINS || comparison->literal.kind == JSON_NULL)) {
        evaluation->findings |= MET_HIDDEN_FIELD;
        return path;
    }
    evaluation->findings |= MET_FIELD_NAMED_VALUE;
    return comparison->value_path;
}

void filter_visit(struct filter *filter, size_t index, const struct filter_input *input, filter_visitor *visit,
                  void *context)
{
    struct evaluation evaluation = begin_evaluation(filter, index, input);
    const char *at = json_skip_space(input->text.data, evaluation.end);

    evaluation.visit = visit;
    evaluation.context = context;
    if (input->source != FILTER_TEXT) {
        (void)evaluate(&evaluation, choose_path(&evaluation, at), at, 0);
    } else if (evaluation.comparison->path == NULL) {
        evaluation.findings |= MET_FIELD;
        visit(context, input->text);
    }
    filter->findings[index] |= MET_RECORD | (evaluation.findings & MET_FIELD);
}

static bool evaluate_part(struct evaluation *evaluation, struct string text)
{
    const struct comparison *comparison = evaluation->comparison;
    const struct string literal = comparison->literal.text;
    const struct string name = comparison->last_name;

    if (evaluation->source == FILTER_TEXT) {
        if (comparison->path != NULL) {
            evaluation->findings |= MET_ABSENT;
            return holds_if_absent(comparison);
        }
        evaluation->findings |= MET_FIELD;
        return filter_compare(comparison, text, true, &evaluation->findings);
    }
    /* Most records lack the wanted text altogether, which is quicker to see than to follow a path. The path is followed
     * until it has led to a value, so that a wrong name or type is noticed, and where its name is missing. */
    if (comparison->verbatim && (evaluation->findings & MET_NOT_NULL) != 0 &&
        memchr(text.data, '\\', text.size) == NULL &&
        memmem(text.data, text.size, literal.data, literal.size) == NULL &&
        (name.data == NULL || (evaluation->findings & MET_ABSENT) != 0 ||
         memmem(text.data, text.size, name.data, name.size) != NULL)) {
        return false;
    }
    if (comparison->part == RECORD_KEY && comparison->path == NULL && !holds_if_absent(comparison) &&
        string_is(text, "null")) {
        evaluation->findings |= MET_NULL_KEY;
    }
    const char *at = json_skip_space(text.data, evaluation->end);

    return evaluate(evaluation, choose_path(evaluation, at), at, 0);
}

static enum filter_result test_comparison(struct filter *filter, size_t index, const struct filter_input *input)
{
    const struct comparison *comparison = &filter->comparisons[index];
    const bool negated = (comparison->outcomes & IF_NOT) != 0;
    struct evaluation evaluation = begin_evaluation(filter, index, input);

    /* Those of earlier records would hide whether this one can be compared. */
    evaluation.findings &= ~(uint32_t)MET_MISMATCH;
    const bool holds = evaluate_part(&evaluation, input->text) != negated;

    evaluation.findings |= holds != negated ? MET_MATCH : 0;
    if (input->partial || evaluation.undecided) {
        const bool by_absence = comparison->path != NULL && negated != holds_if_absent(comparison);

        filter->findings[index] |= evaluation.findings & (MET_FIELD | MET_MATCH);
        return holds && !by_absence && !evaluation.undecided ? FILTER_TRUE : FILTER_UNKNOWN;
    }
    filter->mismatched = filter->mismatched || (evaluation.findings & MET_MISMATCH) != 0;
    filter->findings[index] |= evaluation.findings | MET_RECORD | (input->doubtful ? MET_DOUBT : 0);
    return holds ? FILTER_TRUE : FILTER_FALSE;
}

/* Looks for the fields and words of a skipped operand until they are found, so that "no record has it" is true. */
static void probe_node(struct filter *filter, const struct filter_node *node, enum record_part part,
                       const struct filter_input *input)
{
    if (node->left != NULL) {
        probe_node(filter, node->left, part, input);
        probe_node(filter, node->right, part, input);
        return;
    }
    const struct comparison *comparison = &filter->comparisons[node->comparison];
    const uint32_t before = filter->findings[node->comparison];
    const uint32_t sought = comparison->with_word ? MET_MATCH : MET_FIELD;

    if ((before & sought) == 0 && comparison->part == part) {
        const bool mismatched = filter->mismatched;

        (void)test_comparison(filter, node->comparison, input);
        /* What this record lacks, or what cannot be compared in it, has no effect on the result. */
        filter->mismatched = mismatched;
        filter->findings[node->comparison] &= before | ((before & MET_FIELD) != 0 ? sought : ~(uint32_t)MET_ABSENT);
    }
}

/* An operand that was skipped with the key is skipped with the value too, so no earlier record's result is read. */
static enum filter_result test_node(struct filter *filter, const struct filter_node *node, enum record_part part,
                                    const struct filter_input *input)
{
    enum filter_result result;

    if (node->left == NULL) {
        struct comparison *comparison = &filter->comparisons[node->comparison];

        if (comparison->part == part) {
            comparison->result = test_comparison(filter, node->comparison, input);
        }
        result = comparison->part <= part ? comparison->result : FILTER_UNKNOWN;
    } else {
        result = test_node(filter, node->left, part, input);
        if (result == node->decisive) {
            probe_node(filter, node->right, part, input);
        } else {
            const enum filter_result right = test_node(filter, node->right, part, input);

            result = right == node->decisive || right == result ? right : FILTER_UNKNOWN;
        }
    }
    return node->negated ? (enum filter_result)(-result) : result;
}

enum filter_result filter_test(struct filter *filter, enum record_part part, const struct filter_input *input)
{
    return test_node(filter, filter->root, part, input);
}
