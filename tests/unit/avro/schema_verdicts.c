/* schema_verdicts avro|json: judges pairs of schemas for tests/conformance/record_schemas/schema_rules.py. It reads a
 * reader's and a writer's schema, a line each, and prints a line: the verdict, the first finding and the reader's
 * stored form, separated by tabs. */
#include "common/schema/avro/avro_rules.h"
#include "common/schema/json/json_rules.h"

#include <stdio.h>

static void judge(const struct schema_rules *rules, const char *reader, const char *writer)
{
    const struct schema_file files[2] = {{.text = string_of(reader)}, {.text = string_of(writer)}};
    struct schema_comparison result = {.reader_is_new = true};
    struct schema_problem problem;
    struct buffer stored = {0};
    void *parsed[2] = {NULL, NULL};

    if (rules->parse(&files[0], 1, true, &parsed[0], &problem) != STATUS_OK ||
        rules->parse(&files[1], 1, true, &parsed[1], &problem) != STATUS_OK ||
        rules->print(parsed[0], SCHEMA_FORM_STORED, &stored, &problem) != STATUS_OK ||
        rules->compare(parsed[0], parsed[1], &result, &problem) != STATUS_OK) {
        printf("invalid\t%s\t\n", problem.text);
    } else {
        printf("%s\t%s\t%.*s\n", result.incompatible ? "incompatible" : "compatible", result.findings[0].text,
               (int)stored.size, (const char *)stored.data);
    }
    for (size_t i = 0; i < 2 && parsed[i] != NULL; i++) {
        rules->destroy(parsed[i]);
    }
    buffer_deinit(&stored);
}

int main(int count, char **words)
{
    static char reader[SCHEMA_TEXT_MAX];
    static char writer[SCHEMA_TEXT_MAX];

    while (count == 2 && fgets(reader, sizeof(reader), stdin) != NULL && fgets(writer, sizeof(writer), stdin) != NULL) {
        judge(strcmp(words[1], "avro") == 0 ? &AVRO_RULES : &JSON_SCHEMA_RULES, reader, writer);
    }
    return count == 2 ? 0 : 2;
}
