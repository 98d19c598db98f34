/* See tree.h. */
#include "common/schema/tree.h"

#include "common/base/encoding.h"
#include "common/base/map.h"
#include "common/base/memory.h"
#include "common/json/json_place.h"
#include "common/json/json_text.h"

#include <stdio.h>
#include <stdlib.h>

#define EXCERPT_MAX 80

void schema_tree_locate(struct string text, const char *place, struct schema_problem *problem)
{
    const size_t offset = (uintptr_t)place - (uintptr_t)text.data;

    if (place != NULL && offset < text.size) {
        (void)schema_fail(problem, STATUS_INVALID, "%s: %s", json_place_of(text, offset).text, problem->text);
    }
}

enum status schema_tree_read(struct string text, struct arena *arena, struct json_value **root,
                             struct schema_problem *problem)
{
    size_t error_at = 0;
    const enum status status = json_read_deep(text, arena, root, &error_at);

    if (status == STATUS_TOO_LARGE) {
        return schema_fail(problem, status, "the schema is too large, or its JSON is nested more than %d deep",
                           JSON_DEEP_MAX);
    }
    return status == STATUS_OK ? status
                               : schema_fail(problem, status, "%s: the schema is not valid JSON",
                                             json_place_of(text, error_at).text);
}

static bool has_member_name(const void *member, const void *name)
{
    return string_equal(((const struct json_value *)member)->name, *(const struct string *)name);
}

static void merge_repeated_members(struct json_value *object)
{
    struct map seen;

    map_init(&seen);
    for (struct json_value **link = &object->first; *link != NULL;) {
        struct json_value *member = *link;
        const uint64_t hash = hash_keyed(member->name.data, member->name.size);
        struct json_value *earlier = map_find(&seen, hash, has_member_name, &member->name);

        if (earlier == NULL) {
            map_insert(&seen, hash, member);
            link = &member->next;
        } else {
            *link = member->next;
            member->next = earlier->next;
            *earlier = *member;
        }
    }
    map_deinit(&seen);
}

enum status schema_tree_clean(struct json_value *value, struct schema_problem *problem)
{
    enum status status = STATUS_OK;

    if (!utf8_valid(bytes_of_string(value->name)) || !utf8_valid(bytes_of_string(value->text))) {
        return schema_fail(problem, STATUS_INVALID, "the schema has a string that is not UTF-8");
    }
    if (value->kind == JSON_OBJECT) {
        merge_repeated_members(value);
    }
    for (struct json_value *child = value->first; child != NULL && status == STATUS_OK; child = child->next) {
        status = schema_tree_clean(child, problem);
    }
    return status;
}

size_t schema_tree_count(const struct json_value *parent)
{
    size_t count = 0;

    for (const struct json_value *child = parent->first; child != NULL; child = child->next) {
        count++;
    }
    return count;
}

static int order_children(const void *a, const void *b)
{
    return string_compare((*(const struct json_value *const *)a)->name, (*(const struct json_value *const *)b)->name);
}

const struct json_value **schema_tree_children(const struct json_value *parent, bool sorted)
{
    const struct json_value **children = memory_alloc_zero(schema_tree_count(parent) + 1, sizeof(void *));
    size_t count = 0;

    for (const struct json_value *child = parent->first; child != NULL; child = child->next) {
        children[count++] = child;
    }
    if (sorted && parent->kind == JSON_OBJECT) {
        qsort(children, count, sizeof(void *), order_children);
    }
    return children;
}

void schema_tree_print_unquoted(struct string text, struct buffer *out)
{
    static const char escapes[256] = {
        ['"'] = '"', ['\\'] = '\\', ['\b'] = 'b', ['\f'] = 'f', ['\n'] = 'n', ['\r'] = 'r', ['\t'] = 't'};

    for (size_t i = 0; i < text.size; i++) {
        const uint8_t c = (uint8_t)text.data[i];

        if (escapes[c] != 0) {
            json_append_char(out, '\\');
            json_append_char(out, escapes[c]);
        } else if (c < ' ') {
            buffer_append_format(out, "\\u%04X", c);
        } else {
            json_append_char(out, text.data[i]);
        }
    }
}

void schema_tree_print_string(struct string text, struct buffer *out)
{
    json_append_char(out, '"');
    schema_tree_print_unquoted(text, out);
    json_append_char(out, '"');
}

void schema_tree_print_double(double number, enum schema_numbers numbers, struct buffer *out)
{
    char text[32];
    int decimals = 0;

    if (numbers == SCHEMA_NUMBERS_BY_VALUE && number > -1e21 && number < 1e21 &&
        (number < -1e18 || number > 1e18 || number == (double)(int64_t)number)) {
        buffer_append_format(out, "%.0f", number == 0 ? 0 : number);
        return;
    }
    do {
        snprintf(text, sizeof(text), "%.*e", ++decimals, number);
    } while (strtod(text, NULL) != number);
    const size_t size = strcspn(text, "e");
    const int exponent = (int)strtol(text + size + 1, NULL, 10);

    if (exponent < -3 || exponent >= 7) {
        buffer_append_format(out, "%.*sE%d", (int)size, text, exponent);
    } else {
        decimals -= exponent + (text[size - 1] == '0' ? 1 : 0);
        buffer_append_format(out, "%.*f", decimals > 1 ? decimals : 1, number);
    }
}

static void print_scalar(const struct json_value *value, enum schema_numbers numbers, struct buffer *out)
{
    const struct string text = value->source;
    const bool converted = value->kind == JSON_NUMBER && numbers != SCHEMA_NUMBERS_VERBATIM;
    bool real = false;
    double number;

    for (size_t i = 0; converted && i < text.size; i++) {
        real = real || text.data[i] == '.' || text.data[i] == 'e' || text.data[i] == 'E';
    }
    if (value->kind == JSON_STRING) {
        schema_tree_print_string(value->text, out);
    } else if (real && json_double(value, &number)) {
        schema_tree_print_double(number, numbers, out);
    } else {
        json_append_raw(out, converted && string_is(text, "-0") ? STRING("0") : text);
    }
}

int schema_tree_print(const struct json_value *value, struct schema_style style, struct buffer *out)
{
    const bool object = value->kind == JSON_OBJECT;
    int deepest = 0;

    if (!object && value->kind != JSON_ARRAY) {
        print_scalar(value, style.numbers, out);
        return 0;
    }
    const struct json_value **children = schema_tree_children(value, style.sorted);

    json_append_char(out, object ? '{' : '[');
    for (size_t i = 0; children[i] != NULL; i++) {
        if (i > 0) {
            json_append_char(out, ',');
        }
        if (object) {
            schema_tree_print_string(children[i]->name, out);
            json_append_char(out, ':');
        }
        const int depth = schema_tree_print(children[i], style, out);

        deepest = depth > deepest ? depth : deepest;
    }
    json_append_char(out, object ? '}' : ']');
    memory_free(children);
    return deepest + 1;
}

struct string schema_excerpt(struct string text)
{
    if (text.size > EXCERPT_MAX) {
        text.size = EXCERPT_MAX;
        while (text.size > 0 && ((uint8_t)text.data[text.size] & 0xc0) == 0x80) {
            text.size--;
        }
    }
    return text;
}

int schema_excerpt_size(struct string text)
{
    return (int)schema_excerpt(text).size;
}

struct tree_diff {
    struct buffer path;
    struct schema_problem *first;
    size_t count;
    bool named;
};

static void diff_values(struct tree_diff *diff, struct string key, struct json_value *a, struct json_value *b);

/* One of the values may be NULL. */
static void diff_note(struct tree_diff *diff, struct string key, const struct json_value *a, const struct json_value *b)
{
    const struct string path = {(const char *)diff->path.data, diff->path.size};
    const struct string place = path.size > 0 ? schema_excerpt(path) : STRING("the schema");
    const struct string one = schema_excerpt(a != NULL ? a->source : b->source);
    const struct string other = a != NULL && b != NULL ? schema_excerpt(b->source) : STRING("none");

    if (diff->count++ == 0) {
        schema_fail(diff->first, STATUS_OK, "%.*s has the %.*s %.*s in the %s, but %.*s in the %s", STRING_ARGS(place),
                    EXCERPT(key), STRING_ARGS(one), a != NULL ? "request" : "registry",
                    STRING_ARGS(other), a != NULL ? "registry" : "request");
    }
}

/* Matches children by their names. `label` describes them, unless it is null. */
static void diff_members(struct tree_diff *diff, struct string label, struct json_value *a, struct json_value *b)
{
    struct map unmatched;

    map_init(&unmatched);
    for (struct json_value *child = b->first; child != NULL; child = child->next) {
        const uint64_t hash = hash_keyed(child->name.data, child->name.size);

        if (map_find(&unmatched, hash, has_member_name, &child->name) == NULL) {
            map_insert(&unmatched, hash, child);
        }
    }
    for (struct json_value *child = a->first; child != NULL; child = child->next) {
        const uint64_t hash = hash_keyed(child->name.data, child->name.size);
        struct json_value *other = map_find(&unmatched, hash, has_member_name, &child->name);

        if (other != NULL) {
            (void)map_remove(&unmatched, hash, other);
        }
        diff_values(diff, label.data != NULL ? label : child->name, child, other);
    }
    for (struct json_value *child = b->first; child != NULL; child = child->next) {
        if (map_remove(&unmatched, hash_keyed(child->name.data, child->name.size), child)) {
            diff_note(diff, label.data != NULL ? label : child->name, NULL, child);
        }
    }
    map_deinit(&unmatched);
}

static void name_fields(struct json_value *fields)
{
    for (struct json_value *field = fields->first; field != NULL; field = field->next) {
        const struct string name = schema_member_text(field, "name");

        field->name = name.data != NULL ? name : field->source;
    }
}

static void diff_arrays(struct tree_diff *diff, struct string key, struct json_value *a, struct json_value *b)
{
    const size_t before = diff->count;

    if (diff->named && string_is(key, "fields")) {
        name_fields(a);
        name_fields(b);
        diff_members(diff, STRING("field"), a, b);
        if (diff->count == before && diff->count++ == 0) {
            schema_fail(diff->first, STATUS_OK, "the fields of %.*s have another order in the registry",
                        (int)diff->path.size, (const char *)buffer_bytes(&diff->path).data);
        }
        return;
    }
    for (a = a->first, b = b->first; a != NULL || b != NULL;) {
        diff_values(diff, key, a, b);
        a = a != NULL ? a->next : NULL;
        b = b != NULL ? b->next : NULL;
    }
}

static void diff_values(struct tree_diff *diff, struct string key, struct json_value *a, struct json_value *b)
{
    const size_t size = diff->path.size;

    if (a != NULL && b != NULL && string_equal(a->source, b->source)) {
        return;
    }
    if (a == NULL || b == NULL || a->kind != b->kind || a->kind < JSON_ARRAY) {
        diff_note(diff, key, a, b);
    } else if (a->kind == JSON_ARRAY) {
        diff_arrays(diff, key, a, b);
    } else {
        const struct string name = schema_member_text(a, "name");

        if (!diff->named) {
            buffer_append_format(&diff->path, "%s%.*s", size > 0 ? "/" : "#", size > 0 ? (int)key.size : 0, key.data);
        } else if (size == 0 || string_is(key, "field")) {
            buffer_append_format(&diff->path, "%s%.*s", size > 0 ? "." : "", STRING_ARGS(name));
        }
        diff_members(diff, STRING_NULL, a, b);
        diff->path.size = size;
    }
}

size_t schema_tree_differences(struct bytes requested, struct bytes registered, bool named,
                               struct schema_problem *first)
{
    struct tree_diff diff = {.first = first, .named = named};
    struct json_value *a;
    struct json_value *b;
    struct arena arena;

    if (bytes_equal(requested, registered)) {
        return 0;
    }
    schema_fail(first, STATUS_OK, "the schemas differ");
    arena_init(&arena, SCHEMA_TREE_MEMORY_MAX);
    if (schema_tree_read((struct string){(const char *)requested.data, requested.size}, &arena, &a, first) ==
            STATUS_OK &&
        schema_tree_read((struct string){(const char *)registered.data, registered.size}, &arena, &b, first) ==
            STATUS_OK) {
        diff_values(&diff, STRING("type"), a, b);
    }
    arena_deinit(&arena);
    buffer_deinit(&diff.path);
    return diff.count > 0 ? diff.count : 1;
}
