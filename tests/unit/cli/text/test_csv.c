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
    {{"id", 2}, SCHEMA_FIELD_NUMBER, .whole = true},
    {{"name", 4}, SCHEMA_FIELD_STRING},
    {{"total", 5}, SCHEMA_FIELD_NUMBER, .nullable = true},
    {{"home_city", 9}, SCHEMA_FIELD_STRING, .nullable = true},
    {{"vip", 3}, SCHEMA_FIELD_BOOLEAN},
    {{"day", 3}, SCHEMA_FIELD_DATE},
    {{"at", 2}, SCHEMA_FIELD_INSTANT},
    {{"tags", 4}, SCHEMA_FIELD_NESTED},
    {{"either", 6}, SCHEMA_FIELD_ANY, .nullable = true, .whole = true,
     .kinds = 1U << SCHEMA_FIELD_STRING | 1U << SCHEMA_FIELD_NUMBER},
};
static const struct schema_fields SCHEMA = {FIELDS, ARRAY_COUNT(FIELDS)};
static const struct key_fields NO_KEY = {0};
static const struct key_fields ID = {{{"id", 2}}, 1};
static struct buffer notes; /* of the last read_all */

/* A line for each record or error. The text arrives in pieces of `step` bytes. The result lives until the next call. */
static const char *read_all(const struct produce_input_options *options, struct bytes text, size_t step)
{
    static struct buffer log;
    struct produce_input input;
    struct produce_record record;
    const char *why = NULL;

    buffer_clear(&log);
    buffer_clear(&notes);
    produce_input_init(&input, options);
    for (enum status status; (status = produce_input_next(&input, &record, &why)) != STATUS_END || !input.ended;) {
        const size_t size = text.size < step ? text.size : step;

        if (status == STATUS_OK) {
            buffer_append(&log, record.draft.key.data, record.draft.key.size);
            const struct bytes value = record.draft.value.data != NULL ? record.draft.value : bytes_of("null", 4);

            buffer_append_format(&log, "|%.*s\n", (int)value.size, (const char *)value.data);
        } else if (status != STATUS_END) {
            buffer_append_format(&log, "line %d: %s\n", (int)input.number, why);
        } else if (size > 0) {
            produce_input_add(&input, bytes_of(text.data, size));
            text = bytes_of(text.data + size, text.size - size);
        } else {
            produce_input_end(&input);
        }
    }
    for (struct string note; input.table != NULL && (note = csv_records_take_note(input.table)).data != NULL;) {
        buffer_append_format(&notes, "%.*s\n", STRING_ARGS(note));
    }
    buffer_append(&notes, "", 1);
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

static const char *untyped(const char *text)
{
    return table((struct csv_options){.key = &NO_KEY}, text);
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
        ",id,name,total\n0,1,Zoë,12.5\n1,2,\"a,b\",\n",
        "\"\",id,name,total\n\"1\",1,Zoë,12.5\n\"\",id,name,total\n\"1\",2,\"a,b\",NULL\n",
        "id\tname\ttotal\n1\tZoë\t12.5\n2\ta,b\t\\N\n",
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
    assert_string_equal(typed("day,at\n2026-01-31 00:00:00,2026-01-31 08:00\n,1772352000000\n,2026-01-31 09:00+01\n"),
                        "|{\"day\":\"2026-01-31\",\"at\":\"2026-01-31T08:00:00Z\"}\n|{\"at\":1772352000000}\n"
                        "|{\"at\":\"2026-01-31T08:00:00Z\"}\n");
    assert_string_equal(typed("id,total\n12.0,12.000\n1234.000,-inf\n"),
                        "|{\"id\":12.0,\"total\":12.000}\n|{\"id\":1234.000,\"total\":\"-Infinity\"}\n");
    assert_string_equal(typed("either\n7\ntrue\nnull\n1.5\n\"{\"\"a\"\":1}\"\n\"\"\n"),
                        "|{\"either\":7}\n|{\"either\":\"true\"}\n|{\"either\":\"null\"}\n|{\"either\":\"1.5\"}\n"
                        "|{\"either\":\"{\\\"a\\\":1}\"}\n|{\"either\":\"\"}\n");
    assert_string_equal(typed("name\tid\n5\" nail\t1\n\"a\tb\"\t2\n"),
                        "|{\"name\":\"5\\\" nail\",\"id\":1}\n|{\"name\":\"a\\tb\",\"id\":2}\n");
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
        {"id\tname\n1\t\"Big\" nail\n", "line 2: a quote is inside a cell"},
        {"id,name\n1.000,a\n", "line 2: id: \"1.000\" may have a thousands separator"},
        {"id,name\nNULL,a\n", "line 2: id: \"NULL\" stands for null"},
        {"id,name\ninf,a\n", "line 2: id: \"inf\" is not a number"},
        {"id,at\n1,20260301080000\n", "line 2: at: \"20260301080000\" is not a time like"},
        {"id,at\n1,1772352000\n", "line 2: at: \"1772352000\" is not a time like"},
        {"id,day\n1,46082\n", "line 2: day: \"46082\" is not a date like"},
        {",id,name\n0,1,a\n5,2,b\n", "line 3: column 1 has \"5\", but no name in the header; name the column"},
        {"id,deleted_key\n1,\n", "name their field with --key-field"},
        {"\x1f\x8b\x08", "line 1: the input is compressed"},
        {"{\"id\":1}\n", "line 1: the input is JSON, not a table; omit --csv"},
        {"[\n {\"id\":1}\n]\n", "jq -c '.[]'"},
    };

    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        assert_has(typed(cases[i][0]), cases[i][1]);
    }
    assert_has(table((struct csv_options){&SCHEMA, &NO_KEY, .decimal_comma = true}, "total\n1.234\n"), "has a point");
    assert_has(table((struct csv_options){.key = &NO_KEY}, "1,ann\n2,bob\n"), "line 1: the row has the value 1");
    assert_has(table((struct csv_options){.key = &ID}, "no,name\n2,bob\n"), "line 1: the header has no column \"id\"");
    assert_has(table((struct csv_options){.key = &ID}, "id,name\n ,bob\n"), "line 2: the key's column \"id\" is empty");
}

static void an_ambiguous_layout_is_refused(void **state UNUSED)
{
    static const char *const cases[][2] = {
        {"id;Name, Vorname\n1;Meier, Hans\n", "line 1: two separators fit the rows; choose with --separator ';' or"},
        {"id\tName, first\n1\tDoe, J\n", "--separator '\\t' or --separator ','"},
        {"id;price, net;price, gross\n1;1,5;2,5\n", "line 1: two separators fit"},
        {"Name, Vorname;Preis, EUR\nDoe, John;1,5\n", "line 1: two separators fit"},
        {"Exported on 2026-03-01, 10:00\nid,name\n1,a\n", "line 1: the row has the value 10:00"},
        {"Exported,2026-01-01\nid,name\n1,a\n", "line 1: the row has the value 2026-01-01"},
        {"Exported by,Ann\n\nid,name\n1,a\n", "line 1: this row or that in line 3 may be the header"},
        {"Report\n\nmail\na@x\n", "line 1: this row or that in line 3 may be the header"},
        {"ann,1990,2020\nbob,1985,2011\n", "line 1: the row has the value 1990"},
        {"name\nSmith, John\nDoe, Jane\n", "line 2: column 2 has \"John\", but no name"},
        {"Customers\nname;city\nalice;Bern\n", "line 2: column 2 has \"city\", but no name"},
        {",city\nalice,Bern\nbob,Zug\n", "line 2: column 1 has \"alice\", but no name"},
    };

    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        assert_has(untyped(cases[i][0]), cases[i][1]);
    }
    assert_has(table((struct csv_options){.key = &NO_KEY, .names = STRING("a,b")}, "id,name\n1,x\n"),
               "line 1: the row looks like a header");
}

static void a_clear_layout_needs_no_option(void **state UNUSED)
{
    static const char *const cases[][3] = {
        {"id;\"Name, Vorname\"\n1;\"Meier, Hans\"\n", "|{\"id\":\"1\",\"Name, Vorname\":\"Meier, Hans\"}\n", ""},
        {"id,tags\n1,a;b\n", "|{\"id\":\"1\",\"tags\":\"a;b\"}\n", ""},
        {"mail\na@x\nb@x\nc@x;d@x\n", "|{\"mail\":\"a@x\"}\n|{\"mail\":\"b@x\"}\n|{\"mail\":\"c@x;d@x\"}\n", ""},
        {"region,2025,2026\nnorth,1,2\n", "|{\"region\":\"north\",\"2025\":\"1\",\"2026\":\"2\"}\n", ""},
        {",id\n0,7\n", "|{\"id\":\"7\"}\n", "column 1 is left out: it has no name, and numbers the rows\n"},
        {"Title\na;b\nx;1\n", "|{\"a\":\"x\",\"b\":\"1\"}\n",
         "the header is in line 2, and the lines above it are skipped\n"},
        {"Title,\n,\na,b\nx,y\n", "|{\"a\":\"x\",\"b\":\"y\"}\n",
         "the header is in line 3, and the lines above it are skipped\n"},
        {"Title,,\na,b,c\nx,y,z\n", "|{\"a\":\"x\",\"b\":\"y\",\"c\":\"z\"}\n",
         "the header is in line 2, and the lines above it are skipped\n"},
        {"a,b\na,b\n,\nx,y\n", "|{\"a\":\"x\",\"b\":\"y\"}\n",
         "line 2 repeats the header and is skipped\n1 row without text skipped, from line 3 on\n"},
    };

    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        assert_string_equal(untyped(cases[i][0]), cases[i][1]);
        assert_string_equal((const char *)notes.data, cases[i][2]);
    }
}

static void options_decide_the_layout(void **state UNUSED)
{
    static const struct {
        struct csv_options options;
        const char *text;
    } cases[] = {
        {{.key = &NO_KEY, .decimal_comma = true}, "id;price, net\n1;1,5\n"},
        {{.key = &NO_KEY, .decimal_comma = true}, "id,\"price, net\"\n1,\"1,5\"\n"},
        {{.key = &NO_KEY, .separator = ';'}, "id;price, net\n1;1,5\n"},
        {{.key = &NO_KEY, .header_line = 3}, "The \"Q1\" report\nExported,2026-01-01\nid|price, net\n1|\"1,5\"\n"},
        {{.key = &NO_KEY, .names = {"id,\"price, net\"", 15}, .header_line = 1}, "no;cost\n1;1,5\n"},
        {{.key = &NO_KEY, .names = {"id,\"price, net\"", 15}}, "ID;\n1;1,5\n"},
    };

    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        assert_string_equal(table(cases[i].options, cases[i].text), "|{\"id\":\"1\",\"price, net\":\"1,5\"}\n");
    }
    assert_string_equal(
        table((struct csv_options){.key = &NO_KEY, .names = STRING("a"), .header_line = CSV_NO_HEADER}, "a\n"),
        "|{\"a\":\"a\"}\n");
}

static void a_deleted_key_is_a_tombstone(void **state UNUSED)
{
    const struct csv_options csv = {.fields = &SCHEMA, .key = &ID};

    assert_string_equal(table(csv, "id,deleted_key\n1,\n,1\n"), "1|{\"id\":1}\n1|null\n");
    assert_string_equal(table(csv, "deleted_key\n'007\n"), "007|null\n");
    assert_has(table(csv, "id,deleted_key\n1,1\n"), "line 2: a row with a deleted_key is a tombstone");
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
    assert_has(log, "not an array; put each element on a line");
    assert_has(read_all(&options, bytes_of("{\"a.id\":12.0}", 13), 5), "12|");
    key.count = 2;
    assert_int_equal(key_fields_bind(&key, NULL, &problem), STATUS_INVALID);
    assert_int_equal(key_fields_bind(&key, &SCHEMA, &problem), STATUS_OK);
    assert_has(read_all(&options, bytes_of(lines, strlen(lines)), 5), "{\"id\":7,\"name\":\"x\"}|");
}

/* The table is longer than the text in which the separator is detected. */
static void any_text_survives_an_export_and_a_load(void **state UNUSED)
{
    static const char alphabet[] = "t01 .,;|\t\"''=+-@\r\n\1"; /* and the zero byte */
    const struct csv_options csv = {.key = &NO_KEY};
    struct buffer file = {0};
    struct buffer expected = {0};
    struct prng prng;

    prng_init(&prng, 126);
    buffer_append_format(&file, "n,text\r\n");
    for (int row = 0; row < 10000; row++) {
        char text[12];
        const struct string cell = {text, prng_below(&prng, 1 + prng_below(&prng, sizeof(text)))};
        struct json_writer json;

        for (size_t i = 0; i < cell.size; i++) {
            text[i] = alphabet[prng_below(&prng, sizeof(alphabet))];
        }
        buffer_append_format(&file, "%d", row);
        format_print_csv_text(&(struct csv_form){.only_fields = true, .keeps_controls = true, .excel = row % 2 == 0},
                              bytes_of_string(cell), &file);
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
        cmocka_unit_test(an_ambiguous_layout_is_refused),  cmocka_unit_test(a_clear_layout_needs_no_option),
        cmocka_unit_test(options_decide_the_layout),       cmocka_unit_test(a_deleted_key_is_a_tombstone),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
