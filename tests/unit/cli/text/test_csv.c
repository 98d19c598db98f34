/* The records that `produce --csv` and `--key-field` make of tables and JSON lines. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "cli/text/csv_cells.h"
#include "cli/text/format.h"
#include "cli/text/produce_input.h"
#include "common/base/prng.h"

#define CLEAN "1|{\"id\":1,\"name\":\"Zoë\",\"total\":12.5}\n2|{\"id\":2,\"name\":\"a,b\",\"total\":null}\n"

static const struct schema_field FIELDS[] = {
    {{"id", 2}, SCHEMA_FIELD_NUMBER},
    {{"name", 4}, SCHEMA_FIELD_STRING},
    {{"total", 5}, SCHEMA_FIELD_NUMBER, .nullable = true},
    {{"home_city", 9}, SCHEMA_FIELD_STRING, .nullable = true},
    {{"vip", 3}, SCHEMA_FIELD_BOOLEAN},
    {{"day", 3}, SCHEMA_FIELD_DATE},
    {{"at", 2}, SCHEMA_FIELD_INSTANT},
    {{"tags", 4}, SCHEMA_FIELD_NESTED},
};
static const struct schema_fields SCHEMA = {FIELDS, ARRAY_COUNT(FIELDS)};
static const struct key_fields NO_KEY = {0};
static const struct key_fields ID = {{{"id", 2}}, 1};

/* A line for each record or error. The text arrives in pieces of `step` bytes. The result lives until the next call. */
static const char *read_all(const struct produce_input_options *options, struct bytes text, size_t step)
{
    static struct buffer log;
    struct produce_input input;
    struct produce_record record;
    const char *why = NULL;

    buffer_clear(&log);
    produce_input_init(&input, options);
    for (enum status status; (status = produce_input_next(&input, &record, &why)) != STATUS_END || !input.ended;) {
        const size_t size = text.size < step ? text.size : step;

        if (status == STATUS_OK) {
            buffer_append(&log, record.draft.key.data, record.draft.key.size);
            buffer_append_format(&log, "|%.*s\n", (int)record.draft.value.size, (const char *)record.draft.value.data);
        } else if (status != STATUS_END) {
            buffer_append_format(&log, "line %d: %s\n", (int)input.number, why);
        } else if (size > 0) {
            produce_input_add(&input, bytes_of(text.data, size));
            text = bytes_of(text.data + size, text.size - size);
        } else {
            produce_input_end(&input);
        }
    }
    produce_input_deinit(&input);
    buffer_append(&log, "", 1);
    return (const char *)log.data;
}

static const char *table(struct csv_options csv, const char *text)
{
    return read_all(&(struct produce_input_options){.csv = &csv}, bytes_of(text, strlen(text)), 3);
}

static const char *typed(const char *text)
{
    return table((struct csv_options){.fields = &SCHEMA, .key = &NO_KEY}, text);
}

static void assert_has(const char *text, const char *part)
{
    if (strstr(text, part) == NULL) {
        fail_msg("\"%s\" lacks \"%s\"", text, part);
    }
}

static void saved_files_equal_the_clean_one(void **state UNUSED)
{
    static const char *const files[] = {
        "id,name,total\n1,Zoë,12.5\n2,\"a,b\",\n",
        "\xef\xbb\xbfid;name;total\r\n1;Zoë;12.5\r\n2;a,b;",
        "id\tname\ttotal\r1\tZoë\t12.5\r2\ta,b\t\r",
        "sep=|\nid|name|total\n1|Zoë|12.5\n2|a,b|\n",
        "Customers,,\n,,\n\n ID ,Name,TOTAL\n1,Zoë,12.5\n,,\n\n2,\"a,b\",\n,,\n",
        "Customers, 2026\nid;name;total\n1;Zoë;12.5\n2;a,b;\n",
        ",id,name,total,\n,1,Zoë,12.5,\n,2,\"a,b\",,\n",
        "id, name, total\n1, Zoë, 12.5\n2, \"a,b\", \n",
        "\"id\",\"name\",\"total\"\n\"1\",\"Zoë\",\"12.5\"\n\"2\",\"a,b\",\"\"\n",
        "id,name,total\n+01,Zoë, 12.5 \n\xef\xbb\xbfid,name,total\n2,\"a,b\",\n",
    };

    for (size_t i = 0; i < ARRAY_COUNT(files); i++) {
        assert_string_equal(table((struct csv_options){.fields = &SCHEMA, .key = &ID}, files[i]), CLEAN);
    }
    assert_string_equal(table((struct csv_options){&SCHEMA, &ID, .decimal_comma = true},
                              "id;name;total\n1;Zoë;12,5\n2;a,b;\n"),
                        CLEAN);
    assert_string_equal(table((struct csv_options){&SCHEMA, &ID, STRING("id,name,total")}, "1,Zoë,12.5\n2,\"a,b\",\n"),
                        CLEAN);
}

static void values_stay_text_without_a_schema(void **state UNUSED)
{
    assert_string_equal(table((struct csv_options){.key = &ID}, "Id,Note,n\n007,\"a\r\n\"\"b\"\" \",\n"),
                        "007|{\"Id\":\"007\",\"Note\":\"a\\r\\n\\\"b\\\" \",\"n\":\"\"}\n");
    assert_string_equal(table((struct csv_options){.key = &NO_KEY}, "mail\na@b\n"), "|{\"mail\":\"a@b\"}\n");
}

static void cells_follow_their_types(void **state UNUSED)
{
    assert_string_equal(typed("Home City,name,vip\n,,YES\n\"\",x,0\n"),
                        "|{\"home_city\":null,\"name\":\"\",\"vip\":true}\n"
                        "|{\"home_city\":\"\",\"name\":\"x\",\"vip\":false}\n");
    assert_string_equal(typed("\"home_city\",\"name\"\n\"\",\"x\"\n"), "|{\"home_city\":null,\"name\":\"x\"}\n");
    assert_string_equal(typed("day,at\n2026-01-31 00:00:00,2026-01-31 08:00\n20260131,1772352000\n,1772352000000\n"),
                        "|{\"day\":\"2026-01-31\",\"at\":\"2026-01-31T08:00:00.000000000Z\"}\n"
                        "|{\"day\":\"20260131\",\"at\":\"1772352000\"}\n|{\"at\":1772352000000}\n");
    assert_string_equal(typed("id,tags\n.5,\"[1, 2]\"\n"), "|{\"id\":0.5,\"tags\":[1,2]}\n");
    assert_has(typed("id,tags\n1,\"1,\"\"vip\"\":true\"\n"), "line 2: tags: \"1,\"vip\":true\" is not JSON");
    assert_has(table((struct csv_options){&SCHEMA, &ID}, "id,name\n120.00,x\n"), "120|");
}

static void faults_name_their_line(void **state UNUSED)
{
    static const char *const cases[][2] = {
        {"id,name\r\n1,\"a\r\nb\"\r\n\r\n2\r\n", "line 5: the row has 1 cell, but the header has 2"},
        {"id,name\n1,a,b\n2,c\n", "line 2: column 3 has \"b\", but no name"},
        {"id,name\n1,a\n2,\"b\n3,c\n", "line 3: a cell has no closing quote"},
        {"id,name\n1,5\" disk\n", "line 2: a quote is inside a cell"},
        {"id,name\n1,Zo\xeb\n", "line 2: the text is not UTF-8"},
        {"id,name\n\xc3,\xab\n", "line 2: the text is not UTF-8"},
        {"\xff\xfei", "line 1: the text is UTF-16"},
        {"id;total\n1;1,5\n", "line 2: total: \"1,5\" has a comma; add --decimal-comma"},
        {"id,nmae\n1,a\n", "line 1: the schema has no field for the column \"nmae\""},
        {"id,name,NAME\n", "line 1: the columns 2 and 3 are both named \"name\""},
        {"\n", "line 1: the input is empty"},
        {"id,\n1,\n", "line 2: no row has text in more than one cell"},
    };

    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        assert_has(typed(cases[i][0]), cases[i][1]);
    }
    assert_has(table((struct csv_options){&SCHEMA, &NO_KEY, .decimal_comma = true}, "total\n1.234\n"), "has a point");
    assert_has(table((struct csv_options){.key = &NO_KEY}, "1,ann\n2,bob\n"), "line 1: the header has the number 1");
    assert_has(table((struct csv_options){.key = &ID}, "no,name\n2,bob\n"), "line 1: the header has no column \"id\"");
    assert_has(table((struct csv_options){.key = &ID}, "id,name\n ,bob\n"), "line 2: the key's column \"id\" is empty");
}

static void keys_come_from_json_fields(void **state UNUSED)
{
    static const char lines[] = "{\"a\":{\"id\":7},\"name\":\"x\"}\n{\"a.id\":\"k\"}\n{\"a\":{\"id\":null}}\n[]\n";
    struct key_fields key = {{STRING("a.id"), STRING("name")}, 1};
    const struct produce_input_options options = {.key_fields = &key};
    struct schema_problem problem;
    const char *log = read_all(&options, bytes_of(lines, strlen(lines)), 5);

    assert_has(log, "7|{\"a\":{\"id\":7},\"name\":\"x\"}\nk|{\"a.id\":\"k\"}\n");
    assert_has(log, "line 3: the key's field \"a.id\" is empty");
    assert_has(log, "line 4: --key-field needs a JSON object");
    key.count = 2;
    assert_int_equal(key_fields_bind(&key, NULL, &problem), STATUS_INVALID);
    assert_int_equal(key_fields_bind(&key, &SCHEMA, &problem), STATUS_OK);
    assert_has(read_all(&options, bytes_of(lines, strlen(lines)), 5), "{\"id\":7,\"name\":\"x\"}|");
}

/* The table is longer than the text in which the separator is detected. */
static void any_text_survives_an_export_and_a_load(void **state UNUSED)
{
    static const char alphabet[] = "a1 ,;|\t\"'=+-@\r\n";
    const struct csv_options csv = {.key = &NO_KEY};
    struct buffer file = {0};
    struct buffer expected = {0};
    struct prng prng;

    prng_init(&prng, 126);
    buffer_append_format(&file, "n,text\r\n");
    for (int row = 0; row < 10000; row++) {
        char text[12];
        const struct string cell = {text, prng_below(&prng, sizeof(text))};
        struct json_writer json;

        for (size_t i = 0; i < cell.size; i++) {
            text[i] = alphabet[prng_below(&prng, strlen(alphabet))];
        }
        buffer_append_format(&file, "%d", row);
        format_print_csv_text(&(struct csv_form){.only_fields = true}, bytes_of_string(cell), &file);
        buffer_append_format(&file, "\r\n");
        buffer_append_format(&expected, "|{\"n\":\"%d\",\"text\":", row);
        json_writer_init(&json, &expected);
        json_string(&json, cell);
        buffer_append_format(&expected, "}\n");
    }
    buffer_append(&expected, "", 1);
    for (size_t step = 1; step < 100000; step *= 31) {
        assert_string_equal(read_all(&(struct produce_input_options){.csv = &csv}, buffer_bytes(&file), step),
                            (const char *)expected.data);
    }
    buffer_deinit(&file);
    buffer_deinit(&expected);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(saved_files_equal_the_clean_one), cmocka_unit_test(values_stay_text_without_a_schema),
        cmocka_unit_test(cells_follow_their_types),        cmocka_unit_test(faults_name_their_line),
        cmocka_unit_test(keys_come_from_json_fields),      cmocka_unit_test(any_text_survives_an_export_and_a_load),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
