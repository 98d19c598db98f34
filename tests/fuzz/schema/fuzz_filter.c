/* The filter's parser, evaluation and report. The input is a byte that chooses the kind of text, a filter or a list of
 * fields, the byte 0x1e, and the text of both key and value. */
#include "common/schema/codec/filter.h"
#include "tests/fuzz/fuzz.h"

static enum filter_result test_both_parts(struct filter *filter, const struct filter_input *input)
{
    const enum filter_result early = filter_test(filter, RECORD_KEY, input);
    const enum filter_result result = filter_test(filter, RECORD_VALUE, input);

    ASSERT(early == FILTER_UNKNOWN || early == result);
    ASSERT(result != FILTER_UNKNOWN || input->partial || input->source == FILTER_EXCERPT);
    return result;
}

/* A word with a parenthesis may end elsewhere inside a group, so filters that have any are left out. */
static void check_negation(struct string text, const struct filter_input *input, enum filter_result result)
{
    struct schema_problem problem;
    struct filter *filter = NULL;
    struct buffer negated = {0};

    buffer_append(&negated, "not(", 4);
    buffer_append(&negated, text.data, text.size);
    buffer_append(&negated, " )", 2);
    if (memchr(text.data, ')', text.size) == NULL && negated.size <= FILTER_TEXT_MAX) {
        ASSERT(filter_add(&filter, (struct string){(const char *)negated.data, negated.size}, &problem) == STATUS_OK);
        ASSERT(test_both_parts(filter, input) + result == 0);
    }
    filter_destroy(filter);
    buffer_deinit(&negated);
}

static void check_within(void *context, struct string value)
{
    const struct string *text = context;

    ASSERT(value.data >= text->data && value.data + value.size <= text->data + text->size);
}

static void check_report(struct filter *filter, struct filter_input *input)
{
    struct buffer out = {0};
    struct json_writer json;
    enum record_part part;
    struct string text;

    for (size_t i = 0; filter_next_field(filter, &i, &text, &part); i++) {
        filter_visit(filter, i, input, check_within, &input->text);
    }
    while ((text = filter_take_notice(filter)).data != NULL || (text = filter_take_absent_field(filter)).data != NULL) {
        ASSERT(text.size > 0);
    }
    json_writer_init(&json, &out);
    filter_write_fields(filter, &json);
    buffer_deinit(&out);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const uint8_t *separator = size > 1 ? memchr(data + 1, 0x1e, size - 1) : NULL;

    if (separator == NULL) {
        return 0;
    }
    const struct string text = {(const char *)data + 1, (size_t)(separator - data - 1)};
    struct filter_input input = {.text = {(const char *)separator + 1, size - text.size - 2},
                                 .source = (enum filter_source)(data[0] & 3),
                                 .partial = (data[0] & 4) != 0};
    struct schema_problem problem = {0};
    struct filter *filter = NULL;
    struct filter *fields = NULL;

    if (filter_add(&filter, text, &problem) == STATUS_OK) {
        const enum filter_result result = test_both_parts(filter, &input);

        /* What the first test has found enables short cuts. */
        ASSERT(test_both_parts(filter, &input) == result);
        check_negation(text, &input, result);
        check_report(filter, &input);
    } else {
        ASSERT(problem.text[0] != '\0');
    }
    if (filter_add_fields(&fields, text, &problem) == STATUS_OK) {
        check_report(fields, &input);
    }
    filter_destroy(filter);
    filter_destroy(fields);
    return 0;
}
