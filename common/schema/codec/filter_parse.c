/* Parses a filter by recursive descent. `not` binds tighter than `and`, and that tighter than `or`. */
#include "common/base/memory.h"
#include "common/schema/codec/filter_private.h"

#include <strings.h>

#define FILTER_PARENTHESES_MAX 32

/* The longer of two operators that begin alike comes first. */
static const struct {
    const char *text;
    unsigned outcomes;
} OPERATORS[] = {
    {"==", IF_EQUAL},           {"=", IF_EQUAL}, {"!=", IF_NOT | IF_EQUAL},     {"contains", IF_CONTAINS},
    {"<=", IF_LESS | IF_EQUAL}, {"<", IF_LESS},  {">=", IF_GREATER | IF_EQUAL}, {">", IF_GREATER},
};

struct filter_parser {
    const char *at;
    const char *end;
    struct filter *filter;
    struct arena *arena;
    struct schema_problem *problem;
    int depth; /* open parentheses */
    bool in_list;
};

static bool expected(const struct filter_parser *parser, const char *what)
{
    if (parser->at == parser->end) {
        schema_fail(parser->problem, STATUS_INVALID, "the filter needs %s at its end", what);
    } else {
        schema_fail(parser->problem, STATUS_INVALID, "the filter needs %s before: %.*s", what,
                    (int)(parser->end - parser->at), parser->at);
    }
    return false;
}

static bool is_name_character(char c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_' || c == '-' ||
           (uint8_t)c >= 0x80;
}

/* Takes punctuation, or a whole word in any case. */
static bool take_token(struct filter_parser *parser, const char *token)
{
    const size_t size = strlen(token);
    const size_t left = (size_t)(parser->end - parser->at);

    if (left < size || strncasecmp(parser->at, token, size) != 0 ||
        (is_name_character(token[0]) && left > size && is_name_character(parser->at[size]))) {
        return false;
    }
    parser->at += size;
    return true;
}

static bool is_at_quote(const struct filter_parser *parser)
{
    return parser->at < parser->end && *parser->at == '"';
}

static bool parse_quoted(struct filter_parser *parser, struct string *text)
{
    const char *end = json_skip_value(parser->at, parser->end);
    struct json_value *value = NULL;
    size_t error_at = 0;

    if (json_read((struct string){parser->at, (size_t)(end - parser->at)}, parser->arena, &value, &error_at) !=
        STATUS_OK) {
        return expected(parser, "a complete JSON string");
    }
    *text = value->text;
    parser->at = end;
    return true;
}

static bool parse_name(struct filter_parser *parser, struct path_step *step)
{
    const char *start = parser->at;

    if (is_at_quote(parser)) {
        return parse_quoted(parser, &step->name);
    }
    while (parser->at < parser->end && is_name_character(*parser->at)) {
        parser->at++;
    }
    step->name = (struct string){start, (size_t)(parser->at - start)};
    return step->name.size > 0 || expected(parser, "the name of a field");
}

static bool parse_index(struct filter_parser *parser, struct path_step *step)
{
    const char *start = parser->at;

    while (parser->at < parser->end && *parser->at >= '0' && *parser->at <= '9' && step->index < INT32_MAX) {
        step->index = step->index * 10 + (size_t)(*parser->at++ - '0');
    }
    return (parser->at > start && take_token(parser, "]")) || expected(parser, "an index such as [0]");
}

static bool parse_path(struct filter_parser *parser, struct comparison *comparison)
{
    parser->at = json_skip_space(parser->at, parser->end);
    const char *start = parser->at;
    const bool quoted = is_at_quote(parser);
    struct path_step **link = &comparison->path;

    for (bool first = true;; first = false) {
        const bool index = take_token(parser, "[");

        if (!index && !first && !take_token(parser, ".")) {
            break;
        }
        *link = arena_need(parser->arena, 1, sizeof(struct path_step));
        if (!(index ? parse_index(parser, *link) : parse_name(parser, *link))) {
            return false;
        }
        link = &(*link)->next;
    }
    const struct string root = quoted ? STRING_NULL : comparison->path->name;

    comparison->field = (struct string){start, (size_t)(parser->at - start)};
    comparison->part = string_is(root, "key") ? RECORD_KEY : RECORD_VALUE;
    comparison->value_path = string_is(root, "value") ? comparison->path : NULL;
    if (string_is(root, "key") || string_is(root, "value")) {
        comparison->path = comparison->path->next;
    }
    struct string last = STRING_NULL;

    for (const struct path_step *step = comparison->path; step != NULL; step = step->next) {
        last = step->name.data != NULL ? step->name : last;
    }
    comparison->last_name = last.data != NULL ? arena_format(parser->arena, "\"%.*s\"", STRING_ARGS(last)) : last;
    return true;
}

/* A word may contain parentheses, as in f(x). Only one that closes a group or a list ends it. */
static struct string take_bare_word(struct filter_parser *parser)
{
    const char *start = parser->at;
    int open = 0;

    for (; parser->at < parser->end && json_skip_space(parser->at, parser->end) == parser->at; parser->at++) {
        open += (*parser->at == '(') - (*parser->at == ')');
        if ((open < 0 && (parser->depth > 0 || parser->in_list)) || (parser->in_list && *parser->at == ',')) {
            break;
        }
    }
    return (struct string){start, (size_t)(parser->at - start)};
}

static bool parse_literal(struct filter_parser *parser, struct comparison *comparison)
{
    const bool orders = (comparison->outcomes & (IF_LESS | IF_GREATER)) != 0;
    struct filter_literal *literal = &comparison->literal;
    const char *start = parser->at;

    literal->quoted = is_at_quote(parser);
    if (!literal->quoted) {
        literal->text = take_bare_word(parser);
        /* As a word, 'text' or the second half of <> would silently match nothing. */
        if (literal->text.size == 0 || strchr("'=<>!{[(", *start) != NULL) {
            parser->at = start;
            return expected(parser, "a number, a word, or text in double quotes");
        }
    } else if (!parse_quoted(parser, &literal->text)) {
        return false;
    }
    filter_literal_read(literal, parser->arena);
    if ((literal->kind == JSON_BOOL || literal->kind == JSON_NULL) && orders) {
        parser->at = start;
        return expected(parser, "= or !=");
    }
    comparison->verbatim =
        comparison->outcomes == IF_CONTAINS ||
        (!orders && literal->kind == JSON_STRING && !literal->is_number && !literal->is_time && !literal->is_duration);
    comparison->with_word = comparison->verbatim && comparison->outcomes != IF_CONTAINS && !literal->quoted;
    return true;
}

static bool parse_comparison(struct filter_parser *parser, struct comparison *comparison)
{
    if (!parse_path(parser, comparison)) {
        return false;
    }
    parser->at = json_skip_space(parser->at, parser->end);
    for (size_t i = 0; i < ARRAY_COUNT(OPERATORS) && comparison->outcomes == 0; i++) {
        comparison->outcomes = take_token(parser, OPERATORS[i].text) ? OPERATORS[i].outcomes : 0;
    }
    if (comparison->outcomes == 0) {
        return expected(parser, "one of = != < <= > >= contains in(...)");
    }
    parser->at = json_skip_space(parser->at, parser->end);
    return parse_literal(parser, comparison);
}

static bool take_spaced_token(struct filter_parser *parser, const char *token)
{
    parser->at = json_skip_space(parser->at, parser->end);
    return take_token(parser, token);
}

/* The functions that return a node return NULL after a problem. */
static struct filter_node *parse_operands(struct filter_parser *parser, enum filter_result decisive);

static struct filter_node *parse_group(struct filter_parser *parser)
{
    if (++parser->depth > FILTER_PARENTHESES_MAX) {
        schema_fail(parser->problem, STATUS_INVALID, "the filter nests more than %d parentheses",
                    FILTER_PARENTHESES_MAX);
        return NULL;
    }
    struct filter_node *node = parse_operands(parser, FILTER_TRUE);

    parser->depth--;
    if (node == NULL || !(take_spaced_token(parser, ")") || expected(parser, "\"and\", \"or\" or \")\""))) {
        return NULL;
    }
    return node;
}

/* A word with && or ||, or in the quotation marks U+2018 to U+201F, which some keyboards substitute. */
static bool has_foreign_syntax(const struct filter_literal *literal)
{
    const struct string text = literal->text;

    return !literal->quoted && text.size > 2 &&
           (memmem(text.data, text.size, "&&", 2) != NULL || memmem(text.data, text.size, "||", 2) != NULL ||
            (string_starts_with(text, STRING("\xe2\x80")) && ((uint8_t)text.data[2] & 0xf8U) == 0x98));
}

static struct filter_node *add_comparison(struct filter_parser *parser, const struct comparison *comparison)
{
    struct filter *filter = parser->filter;

    if (filter->count == FILTER_COMPARISONS_MAX) {
        schema_fail(parser->problem, STATUS_INVALID, "the filter has more than %d comparisons", FILTER_COMPARISONS_MAX);
        return NULL;
    }
    struct filter_node *node = arena_need(parser->arena, 1, sizeof(*node));

    node->comparison = filter->count;
    filter->findings[filter->count] = has_foreign_syntax(&comparison->literal) ? MET_FOREIGN_SYNTAX : 0;
    filter->comparisons[filter->count++] = *comparison;
    return node;
}

/* `left` is NULL for the first operand. */
static struct filter_node *join_nodes(struct arena *arena, struct filter_node *left, struct filter_node *right,
                                      enum filter_result decisive)
{
    if (left == NULL || right == NULL) {
        return right;
    }
    struct filter_node *node = arena_need(arena, 1, sizeof(*node));

    *node = (struct filter_node){.left = left, .right = right, .decisive = decisive};
    return node;
}

/* Takes `FIELD in (` or `FIELD not in (`, or else nothing. */
static bool take_list_start(struct filter_parser *parser, struct comparison *field, bool *negated)
{
    const char *start = parser->at;

    if (parse_path(parser, field)) {
        const bool excludes = take_spaced_token(parser, "not");

        if (take_spaced_token(parser, "in") && take_spaced_token(parser, "(")) {
            *negated = *negated != excludes;
            return true;
        }
    }
    parser->at = start;
    *field = (struct comparison){0};
    return false;
}

/* A list stands for a comparison with each of its values, joined by `or`. */
static struct filter_node *parse_value_list(struct filter_parser *parser, const struct comparison *field)
{
    struct filter_node *node = NULL;

    parser->in_list = true;
    do {
        struct comparison comparison = *field;

        comparison.outcomes = IF_EQUAL;
        parser->at = json_skip_space(parser->at, parser->end);
        node = join_nodes(parser->arena, node,
                          parse_literal(parser, &comparison) ? add_comparison(parser, &comparison) : NULL, FILTER_TRUE);
    } while (node != NULL && take_spaced_token(parser, ","));
    parser->in_list = false;
    return node != NULL && (take_token(parser, ")") || expected(parser, "a comma or \")\"")) ? node : NULL;
}

static struct filter_node *negate_node(struct filter_node *node, bool negated)
{
    if (node != NULL) {
        node->negated = node->negated != negated;
    }
    return node;
}

/* A comparison is tried first, because a field may be named `not`. */
static struct filter_node *parse_operand(struct filter_parser *parser)
{
    for (bool negated = false;; negated = !negated) {
        const char *start = parser->at;
        struct comparison comparison = {0};

        if (take_spaced_token(parser, "(")) {
            return negate_node(parse_group(parser), negated);
        }
        if (take_list_start(parser, &comparison, &negated)) {
            return negate_node(parse_value_list(parser, &comparison), negated);
        }
        if (parse_comparison(parser, &comparison)) {
            return negate_node(add_comparison(parser, &comparison), negated);
        }
        parser->at = start;
        if (!take_spaced_token(parser, "not")) {
            return NULL;
        }
    }
}

static struct filter_node *parse_operands(struct filter_parser *parser, enum filter_result decisive)
{
    const bool any = decisive == FILTER_TRUE;
    struct filter_node *node = NULL;

    do {
        struct filter_node *next = any ? parse_operands(parser, FILTER_FALSE) : parse_operand(parser);

        node = join_nodes(parser->arena, node, next, decisive);
    } while (node != NULL && take_spaced_token(parser, any ? "or" : "and"));
    return node;
}

static bool begin_parsing(struct filter_parser *parser, struct filter **filter, struct string text)
{
    if (text.size == 0 || text.size > FILTER_TEXT_MAX) {
        schema_fail(parser->problem, STATUS_INVALID, "a filter has 1 to %d bytes", FILTER_TEXT_MAX);
        return false;
    }
    if (*filter == NULL) {
        *filter = memory_alloc_zero(1, sizeof(**filter));
        /* The length of the text limits what is allocated. */
        arena_init(&(*filter)->arena, SIZE_MAX);
    }
    parser->filter = *filter;
    parser->arena = &(*filter)->arena;
    parser->at = arena_copy_string(parser->arena, text).data;
    parser->end = parser->at + text.size;
    return true;
}

enum status filter_add_fields(struct filter **filter, struct string list, struct schema_problem *problem)
{
    struct filter_parser parser = {.problem = problem};

    if (!begin_parsing(&parser, filter, list)) {
        return STATUS_INVALID;
    }
    do {
        struct comparison field = {.literal = {.kind = JSON_STRING}};

        if (!parse_path(&parser, &field) || add_comparison(&parser, &field) == NULL) {
            return STATUS_INVALID;
        }
    } while (take_spaced_token(&parser, ","));
    return parser.at == parser.end || expected(&parser, "a comma") ? STATUS_OK : STATUS_INVALID;
}

enum status filter_add(struct filter **filter, struct string text, struct schema_problem *problem)
{
    struct filter_parser parser = {.problem = problem};
    struct filter_node *node = begin_parsing(&parser, filter, text) ? parse_operands(&parser, FILTER_TRUE) : NULL;

    if (node == NULL ||
        !(parser.at == parser.end || expected(&parser, "\"and\", \"or\", or double quotes around text with spaces,"))) {
        return STATUS_INVALID;
    }
    (*filter)->root = join_nodes(parser.arena, (*filter)->root, node, FILTER_FALSE);
    return STATUS_OK;
}

void filter_destroy(struct filter *filter)
{
    if (filter != NULL) {
        arena_deinit(&filter->arena);
        buffer_deinit(&filter->scratch);
        memory_free(filter);
    }
}
