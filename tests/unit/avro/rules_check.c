/* See rules_check.h. */
#include "tests/unit/avro/rules_check.h"

#include "common/base/memory.h"

struct loaded {
    char *text;
    void *parsed;
    struct schema_problem problem;
};

static char *requote(const char *text)
{
    char *copy = memory_copy_text(text, strlen(text));

    for (char *at = copy; *at != 0; at++) {
        *at = *at == '\'' ? '"' : *at;
    }
    return copy;
}

static struct loaded load(const char *schema, bool strict, enum status expected)
{
    struct loaded loaded = {.text = requote(schema)};
    struct schema_file files[4] = {0};
    size_t count = 0;

    for (char *rest = loaded.text; rest != NULL; count++) {
        char *line = strsep(&rest, "\n");

        files[count].name = rest != NULL ? string_of(strsep(&line, "=")) : STRING_NULL;
        files[count].text = string_of(line);
    }
    if (RULES->parse(files, count, strict, &loaded.parsed, &loaded.problem) != expected) {
        fail_msg("%.400s: %s", schema, loaded.problem.text);
    }
    return loaded;
}

static void unload(struct loaded loaded)
{
    if (loaded.parsed != NULL) {
        RULES->destroy(loaded.parsed);
    }
    memory_free(loaded.text);
}

void check_invalid(const char *schema, const char *part, bool tolerated)
{
    const struct loaded loaded = load(schema, true, STATUS_INVALID);

    if (strstr(loaded.problem.text, part) == NULL) {
        fail_msg("%s: %s", schema, loaded.problem.text);
    }
    unload(loaded);
    unload(load(schema, false, tolerated ? STATUS_OK : STATUS_INVALID));
}

void check_form(const char *schema, enum schema_form form, const char *expected)
{
    struct loaded loaded = load(schema, true, STATUS_OK);
    char *quoted = requote(expected);
    struct buffer out = {0};
    const enum status status = RULES->print(loaded.parsed, form, &out, &loaded.problem);

    buffer_append(&out, "", 1);
    assert_string_equal(status == STATUS_OK ? (char *)out.data : loaded.problem.text, quoted);
    buffer_deinit(&out);
    memory_free(quoted);
    unload(loaded);
}

void check_differences(const char *requested, const char *registered, size_t count, const char *first)
{
    struct loaded a = load(requested, true, STATUS_OK);
    struct loaded b = load(registered, false, STATUS_OK);

    assert_int_equal(RULES->differences(a.parsed, b.parsed, &a.problem), count);
    assert_string_equal(a.problem.text, first != NULL ? first : "");
    unload(a);
    unload(b);
}

void check_change(enum direction direction, const char *old, const char *new, const char *expected)
{
    struct schema_comparison result = {.reader_is_new = direction != FORWARD, .lenient = direction == LENIENT};
    struct loaded reader = load(direction == FORWARD ? old : new, true, STATUS_OK);
    struct loaded writer = load(direction == FORWARD ? new : old, true, STATUS_OK);
    const enum status status = RULES->compare(reader.parsed, writer.parsed, &result, &reader.problem);
    const bool compatible = expected == NULL || string_starts_with(string_of(expected), STRING("warning "));
    struct buffer said = {0};

    for (size_t i = 0; i < result.count; i++) {
        buffer_append_format(&said, "%s%s: %s\n", result.findings[i].warning ? "warning " : "", result.findings[i].type,
                             result.findings[i].text);
    }
    buffer_append(&said, reader.problem.text, strlen(reader.problem.text) + 1);
    if (compatible != (status == STATUS_OK && !result.incompatible) ||
        (expected == NULL ? result.count > 0 : strstr((char *)said.data, expected) == NULL)) {
        fail_msg("from %.300s to %.300s: %s", old, new, (char *)said.data);
    }
    buffer_deinit(&said);
    unload(reader);
    unload(writer);
}
