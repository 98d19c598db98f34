/* See rules_properties.h. */
#include "tests/fuzz/schema/rules_properties.h"

#include "tests/fuzz/fuzz.h"

static struct string next_text(struct bytes *input)
{
    const struct bytes text = fuzz_take(input, strnlen((const char *)input->data, input->size));

    (void)fuzz_byte(input);
    return (struct string){(const char *)text.data, text.size};
}

static void *parse(const struct schema_rules *rules, struct string reference, struct string text, bool strict)
{
    const struct schema_file files[] = {{STRING("other"), reference}, {STRING_NULL, text}};
    const size_t skipped = reference.size == 0 ? 1 : 0;
    struct schema_problem problem = {{0}};
    void *parsed = NULL;
    const enum status status = rules->parse(files + skipped, 2 - skipped, strict, &parsed, &problem);

    ASSERT(status == STATUS_OK || problem.text[0] != 0);
    return parsed;
}

static bool is_refused(const struct schema_rules *rules, void *reader, void *writer, bool lenient)
{
    struct schema_comparison result = {.reader_is_new = lenient, .lenient = lenient};
    struct schema_problem problem;
    const enum status status = rules->compare(reader, writer, &result, &problem);

    ASSERT(status == STATUS_OK || status == STATUS_TOO_LARGE);
    ASSERT(!result.incompatible || result.count > 0);
    return result.incompatible;
}

static void check_form(const struct schema_rules *rules, struct string reference, void *parsed, enum schema_form form)
{
    struct schema_problem problem;
    struct buffer first = {0};
    struct buffer second = {0};

    if (rules->print(parsed, form, &first, &problem) == STATUS_OK && form <= SCHEMA_FORM_NORMALIZED) {
        void *again = parse(rules, reference, (struct string){(const char *)first.data, first.size}, true);

        /* Which of two equal $id counts depends on the order of the members. */
        ASSERT(again != NULL || form == SCHEMA_FORM_NORMALIZED);
        if (again != NULL) {
            ASSERT(rules->print(again, form, &second, &problem) == STATUS_OK);
            ASSERT(bytes_equal(buffer_bytes(&first), buffer_bytes(&second)));
            ASSERT(rules->differences(parsed, again, &problem) == 0);
            ASSERT(form != SCHEMA_FORM_STORED || !is_refused(rules, parsed, again, false) ||
                   is_refused(rules, parsed, parsed, false));
            rules->destroy(again);
        }
    }
    buffer_deinit(&first);
    buffer_deinit(&second);
}

void fuzz_rules_properties(const struct schema_rules *rules, bool (*is_ambiguous)(const void *parsed),
                           struct bytes input)
{
    const struct string new_text = next_text(&input);
    const struct string old_text = next_text(&input);
    const struct string reference = next_text(&input);
    void *new = parse(rules, reference, new_text, true);
    void *old = parse(rules, reference, old_text, false);
    struct schema_problem problem;

    ASSERT(new == NULL || !is_refused(rules, new, new, false) || (is_ambiguous != NULL && is_ambiguous(new)));
    for (enum schema_form form = SCHEMA_FORM_STORED; new != NULL && form < SCHEMA_FORMS; form++) {
        check_form(rules, reference, new, form);
    }
    if (new != NULL && old != NULL) {
        (void)is_refused(rules, new, old, true);
        (void)is_refused(rules, old, new, false);
        ASSERT((rules->differences(new, old, &problem) == 0) == (rules->differences(old, new, &problem) == 0));
    }
    if (new != NULL) {
        rules->destroy(new);
    }
    if (old != NULL) {
        rules->destroy(old);
    }
}
