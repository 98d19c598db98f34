/* Input of produce: pieces, keys, JSON lines. */
#include "cli/text/produce_input.h"
#include "tests/unit/cli/tests.h"

struct fixture {
    struct produce_input input;
    struct produce_record record;
    const char *why;
};

static void begin(struct fixture *fixture, struct produce_input_options options)
{
    if (fixture->input.delimiter.size > 0) {
        produce_input_deinit(&fixture->input);
    }
    produce_input_init(&fixture->input, &options);
}

static int setup(void **state)
{
    static struct fixture fixture;

    fixture = (struct fixture){0};
    begin(&fixture, (struct produce_input_options){0});
    *state = &fixture;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *fixture = *state;

    produce_input_deinit(&fixture->input);
    return 0;
}

static void add(struct fixture *fixture, const char *text)
{
    produce_input_add(&fixture->input, bytes_of(text, strlen(text)));
}

static enum status next(struct fixture *fixture)
{
    return produce_input_next(&fixture->input, &fixture->record, &fixture->why);
}

static void assert_bytes(struct bytes bytes, const char *text)
{
    if (text == NULL) {
        assert_null(bytes.data);
    } else {
        assert_non_null(bytes.data);
        assert_int_equal(bytes.size, strlen(text));
        assert_memory_equal(bytes.data, text, strlen(text));
    }
}

static void assert_next(struct fixture *fixture, const char *key, const char *value)
{
    assert_int_equal(next(fixture), STATUS_OK);
    assert_bytes(fixture->record.draft.key, key);
    assert_bytes(fixture->record.draft.value, value);
}

static void a_line_is_a_record_however_the_bytes_come(void **state)
{
    struct fixture *fixture = *state;

    add(fixture, "one\ntw");
    assert_next(fixture, NULL, "one");
    assert_int_equal(next(fixture), STATUS_END);
    add(fixture, "o\nla");
    assert_next(fixture, NULL, "two");
    assert_int_equal(next(fixture), STATUS_END);
    add(fixture, "st");
    assert_int_equal(next(fixture), STATUS_END);
    assert_true(produce_input_unfinished(&fixture->input));
    produce_input_end(&fixture->input);
    assert_next(fixture, NULL, "last");
    assert_int_equal(next(fixture), STATUS_END);
    assert_false(produce_input_unfinished(&fixture->input));
    assert_int_equal(fixture->record.partition, PRODUCE_PARTITION_ANY);
    assert_true(fixture->record.draft.timestamp == TIMESTAMP_NONE);
}

/* Two lines, as editors, Windows and spreadsheets save them. */
static void lines_are_the_same_whoever_saved_them(void **state)
{
    const struct string texts[] = {
        STRING("one \ntwo\n"),
        STRING("\none \n \t\n\ntwo\n\n"),
        STRING("\xef\xbb\xbfone \r\ntwo\r\n"),
        STRING("one \r\n\r\n\xef\xbb\xbftwo"),
        STRING("one \rtwo\r"),
    };
    struct fixture *fixture = *state;

    for (size_t i = 0; i < ARRAY_COUNT(texts); i++) {
        begin(fixture, (struct produce_input_options){0});
        produce_input_add(&fixture->input, bytes_of_string(texts[i]));
        produce_input_end(&fixture->input);
        assert_next(fixture, NULL, "one ");
        assert_next(fixture, NULL, "two");
        assert_int_equal(next(fixture), STATUS_END);
    }
}

static void utf16_is_refused_once(void **state)
{
    struct fixture *fixture = *state;

    produce_input_add(&fixture->input, bytes_of_string(STRING("\xff\xfeo\0\n\0t\0\n\0")));
    produce_input_end(&fixture->input);
    assert_int_equal(next(fixture), STATUS_INVALID);
    assert_non_null(strstr(fixture->why, "UTF-16; save it as UTF-8"));
    assert_int_equal(next(fixture), STATUS_END);
}

static void a_binary_line_keeps_its_bytes(void **state)
{
    const struct string lines[] = {STRING("a\0b\0"), STRING("\x08\r\x10\r"), STRING("\xef\xbb\xbf\x01")};
    struct fixture *fixture = *state;

    for (size_t i = 0; i < ARRAY_COUNT(lines); i++) {
        begin(fixture, (struct produce_input_options){0});
        produce_input_add(&fixture->input, bytes_of_string(lines[i]));
        produce_input_end(&fixture->input);
        assert_int_equal(next(fixture), STATUS_OK);
        assert_true(bytes_equal(fixture->record.draft.value, bytes_of_string(lines[i])));
    }
    begin(fixture, (struct produce_input_options){.key_delimiter = STRING("\x01")});
    add(fixture, "k\x01text\r\nk\x01\x10\r\n");
    assert_next(fixture, "k", "text");
    assert_next(fixture, "k", "\x10\r");
}

static void a_log_with_control_characters_is_not_taken_for_one_record(void **state)
{
    (void)state;
    assert_true(produce_is_ambiguous(bytes_of_string(STRING("1\n2\n3\n4\n5\b\a\n6\n7\n8\n9\n10\n"))));
    assert_false(produce_is_ambiguous(bytes_of_string(STRING("1\n2\n3\n4\n5\0\n6\n7\n8\n9\n10\n"))));
    assert_false(produce_is_ambiguous(bytes_of_string(STRING("\n\5alice\x10\r"))));
}

static void with_a_delimiter_every_byte_counts(void **state)
{
    struct fixture *fixture = *state;

    begin(fixture, (struct produce_input_options){.delimiter = STRING("\n")});
    add(fixture, "\xef\xbb\xbfone\r\n\ntwo\n");
    assert_next(fixture, NULL, "\xef\xbb\xbfone\r");
    assert_next(fixture, NULL, "");
    assert_next(fixture, NULL, "two");
}

static void a_whole_input_is_one_record(void **state)
{
    struct fixture *fixture = *state;

    begin(fixture, (struct produce_input_options){.whole = true});
    add(fixture, "\n\r\n");
    assert_int_equal(next(fixture), STATUS_END);
    produce_input_end(&fixture->input);
    assert_next(fixture, NULL, "\n\r\n");
    assert_int_equal(next(fixture), STATUS_END);
    begin(fixture, (struct produce_input_options){.whole = true});
    produce_input_end(&fixture->input);
    assert_next(fixture, NULL, "");
    assert_int_equal(next(fixture), STATUS_END);
}

static void a_long_delimiter_may_be_cut_anywhere(void **state)
{
    struct fixture *fixture = *state;
    static const char text[] = "a<=>b<=<=>c";

    begin(fixture, (struct produce_input_options){.delimiter = STRING("<=>")});
    size_t found = 0;

    for (size_t i = 0; i < sizeof(text) - 1; i++) {
        static const char *const expected[] = {"a", "b<="};

        produce_input_add(&fixture->input, bytes_of(text + i, 1));
        if (next(fixture) == STATUS_OK) {
            assert_bytes(fixture->record.draft.value, expected[found++]);
        }
    }
    assert_int_equal(found, 2);
    produce_input_end(&fixture->input);
    assert_next(fixture, NULL, "c");
}

static void keys_are_split_at_their_first_delimiter(void **state)
{
    struct fixture *fixture = *state;

    begin(fixture, (struct produce_input_options){.key_delimiter = STRING(":")});
    add(fixture, "k:v:w\n:v\nplain\nk:\n\n");
    assert_next(fixture, "k", "v:w");
    assert_next(fixture, "", "v");
    assert_next(fixture, NULL, "plain");
    assert_next(fixture, "k", "");
    assert_int_equal(next(fixture), STATUS_END);
    begin(fixture, (struct produce_input_options){
                       .key_delimiter = STRING("::"), .empty_is_null = true, .key = bytes_of("d", 1)});
    add(fixture, "k::\n::v\nplain\n\n");
    assert_next(fixture, "k", NULL);
    assert_next(fixture, NULL, "v");
    assert_next(fixture, "d", "plain");
    assert_next(fixture, "d", NULL);
}

static void much_input_does_not_pile_up(void **state)
{
    struct fixture *fixture = *state;
    char line[1001];

    memset(line, 'x', 1000);
    line[999] = '\n';
    line[1000] = '\0';
    for (int i = 0; i < 1000; i++) {
        add(fixture, line);
        assert_int_equal(next(fixture), STATUS_OK);
        assert_int_equal(fixture->record.draft.value.size, 999);
    }
    assert_true(fixture->input.text.size < 200000);
    assert_int_equal(fixture->input.number, 1000);
}

static void a_piece_that_is_too_large_is_told_once(void **state)
{
    static const uint8_t zeros[1 << 20];
    struct fixture *fixture = *state;

    add(fixture, "good\n");
    assert_next(fixture, NULL, "good");
    for (size_t size = 0; size < PRODUCE_PIECE_MAX; size += sizeof(zeros)) {
        produce_input_add(&fixture->input, bytes_of(zeros, sizeof(zeros)));
    }
    assert_int_equal(next(fixture), STATUS_END);
    add(fixture, "x");
    assert_int_equal(next(fixture), STATUS_TOO_LARGE);
    assert_int_equal(fixture->input.number, 2);
    assert_int_equal(next(fixture), STATUS_END);
    add(fixture, "\nrest\n");
    assert_int_equal(next(fixture), STATUS_END);
}

static void json_lines_carry_everything(void **state)
{
    const struct record_header common[] = {{STRING("all"), BYTES_NULL}};
    struct fixture *fixture = *state;

    begin(fixture, (struct produce_input_options){.json = true, .headers = common, .header_count = 1});
    add(fixture,
        "{\"key\":\"k\",\"value\":\"v\\n\",\"partition\":2,\"timestamp\":17,\"headers\":{\"a\":\"1\",\"b\":null}}\n");
    assert_next(fixture, "k", "v\n");
    assert_int_equal(fixture->record.partition, 2);
    assert_true(fixture->record.draft.timestamp == 17);
    assert_int_equal(fixture->record.draft.header_count, 3);
    assert_string(fixture->record.draft.headers[0].key, "all");
    assert_string(fixture->record.draft.headers[1].key, "a");
    assert_bytes(fixture->record.draft.headers[1].value, "1");
    assert_bytes(fixture->record.draft.headers[2].value, NULL);
    add(fixture, "{\"key\":null}\n");
    assert_next(fixture, NULL, NULL);
    assert_int_equal(fixture->record.draft.header_count, 1);
    add(fixture, "{\"value\":{\"x\": [1, 2]}}\n{\"value\":{\"base64\":\"/wA=\"}}\n{\"value\":17}\n");
    assert_next(fixture, NULL, "{\"x\": [1, 2]}");
    assert_int_equal(next(fixture), STATUS_OK);
    assert_int_equal(fixture->record.draft.value.size, 2);
    assert_memory_equal(fixture->record.draft.value.data, "\xff\x00", 2);
    assert_next(fixture, NULL, "17");
}

static void what_consume_prints_can_be_read_again(void **state)
{
    struct fixture *fixture = *state;

    begin(fixture, (struct produce_input_options){.json = true});
    add(fixture, "{\"topic\":\"t\",\"partition\":1,\"offset\":5,\"tstype\":\"create\",\"ts\":99,\"broker\":2,"
                 "\"headers\":[\"h\",\"v\",\"n\",null],\"key\":null,\"payload\":\"p\"}\n");
    assert_next(fixture, NULL, "p");
    assert_int_equal(fixture->record.partition, 1);
    assert_true(fixture->record.draft.timestamp == 99);
    assert_int_equal(fixture->record.draft.header_count, 2);
    assert_bytes(fixture->record.draft.headers[0].value, "v");
    assert_bytes(fixture->record.draft.headers[1].value, NULL);
}

/* {"valu":1} wrote a delete marker. */
static void json_without_a_value_deletes_only_if_it_says_so(void **state)
{
    static const char *const bad[] = {"{\"valu\":1}", "{\"key\":\"k\",\"valu\":1}", "{}", "{\"partition\":0}"};
    struct fixture *fixture = *state;

    begin(fixture, (struct produce_input_options){.json = true});
    add(fixture, "{\"value\":\"good\"}\n");
    assert_next(fixture, NULL, "good");
    for (size_t i = 0; i < ARRAY_COUNT(bad); i++) {
        add(fixture, bad[i]);
        add(fixture, "\n");
        assert_int_equal(next(fixture), STATUS_INVALID);
    }
    add(fixture, "{\"valu\":1}\n{\"key\":\"k\"}\n{\"key\":\"k\",\"value\":null,\"x\":1}\n");
    assert_int_equal(next(fixture), STATUS_INVALID);
    assert_non_null(strstr(fixture->why, "this has \"valu\" and no value"));
    assert_next(fixture, "k", NULL);
    assert_next(fixture, "k", NULL);
}

static void json_members_that_are_not_sent_are_listed(void **state)
{
    struct fixture *fixture = *state;

    begin(fixture, (struct produce_input_options){.json = true});
    add(fixture, "{\"kye\":\"k\",\"value\":\"v\",\"payload\":\"p\",\"offset\":1,\"encoding\":\"gzip\"}\n");
    assert_next(fixture, NULL, "v");
    assert_int_equal(fixture->record.ignored_count, 3);
    assert_string(fixture->record.ignored[0], "kye");
    assert_string(fixture->record.ignored[1], "payload");
    assert_string(fixture->record.ignored[2], "encoding");
}

static void json_of_the_http_api_is_read_unless_truncated(void **state)
{
    struct fixture *fixture = *state;

    begin(fixture, (struct produce_input_options){.json = true});
    add(fixture, "{\"encoding\":\"base64\",\"value\":\"dg==\",\"headers\":[{\"key\":\"a\",\"value\":\"MQ==\"}]}\n");
    assert_next(fixture, NULL, "v");
    assert_string(fixture->record.draft.headers[0].key, "a");
    assert_bytes(fixture->record.draft.headers[0].value, "1");
    add(fixture, "{\"value\":{\"encoding\":\"utf8\",\"data\":\"v\",\"size\":1,\"truncated\":false}}\n"
                 "{\"value\":{\"encoding\":\"utf8\",\"data\":\"v\",\"size\":9,\"truncated\":true}}\n"
                 "{\"value\":\"v\",\"headers\":[],\"header_count\":1}\n"
                 "{\"value\":\"v\",\"headers\":[{\"key\":\"a\",\"valu\":\"1\"}]}\n");
    assert_next(fixture, NULL, "v");
    for (int i = 0; i < 3; i++) {
        assert_int_equal(next(fixture), STATUS_INVALID);
    }
}

static void json_names_may_have_capitals_and_blanks(void **state)
{
    struct fixture *fixture = *state;

    begin(fixture, (struct produce_input_options){.json = true});
    add(fixture, "\xef\xbb\xbf{\"Key\":\"k\",\" VALUE \":\"v\",\"Partition\":1}\r\n\r\n"
                 "{\"Value\":\"a\",\"value\":\"b\"}\n");
    assert_next(fixture, "k", "v");
    assert_int_equal(fixture->record.partition, 1);
    assert_next(fixture, NULL, "b");
    add(fixture, "{\"value\":1,\"timestamp\":\"2023-11-14T22:13:20Z\"}\n{\"value\":1,\"ts\":1700000000000.0}\n");
    assert_next(fixture, NULL, "1");
    assert_true(fixture->record.draft.timestamp == INT64_C(1700000000000));
    assert_next(fixture, NULL, "1");
    assert_true(fixture->record.draft.timestamp == INT64_C(1700000000000));
}

static void bad_json_lines_are_refused_one_by_one(void **state)
{
    static const char *const bad[] = {
        "[]",
        "text",
        "{\"value\":",
        "{\"value\":1,\"partition\":-1}",
        "{\"value\":1,\"partition\":2147483648}",
        "{\"value\":1,\"partition\":\"1\"}",
        "{\"value\":1,\"timestamp\":1.5}",
        "{\"value\":1,\"timestamp\":-2}",
        "{\"headers\":\"x\"}",
        "{\"headers\":[\"a\"]}",
        "{\"headers\":[1,\"a\"]}",
        "{\"key\":{\"base64\":\"!\"}}",
        "{\"value\":{\"base64\":5}}",
    };
    struct fixture *fixture = *state;

    begin(fixture, (struct produce_input_options){.json = true});
    for (size_t i = 0; i < ARRAY_COUNT(bad); i++) {
        add(fixture, "{\"value\":\"good\"}\n");
        add(fixture, bad[i]);
        add(fixture, "\n");
        assert_next(fixture, NULL, "good");
        assert_int_equal(next(fixture), STATUS_INVALID);
        assert_non_null(fixture->why);
        assert_int_equal(fixture->input.number, (2 * i) + 2);
    }
}

static void delimiters_know_escapes(void **state)
{
    struct arena arena;
    struct string delimiter;

    (void)state;
    arena_init(&arena, 4096);
    assert_int_equal(delimiter_parse("\\n", &arena, &delimiter), STATUS_OK);
    assert_string(delimiter, "\n");
    assert_int_equal(delimiter_parse("a\\tb\\x7c\\\\", &arena, &delimiter), STATUS_OK);
    assert_string(delimiter, "a\tb|\\");
    assert_int_equal(delimiter_parse("\\0", &arena, &delimiter), STATUS_OK);
    assert_int_equal(delimiter.size, 1);
    assert_int_equal(delimiter.data[0], 0);
    assert_int_equal(delimiter_parse("", &arena, &delimiter), STATUS_INVALID);
    assert_int_equal(delimiter_parse("\\", &arena, &delimiter), STATUS_INVALID);
    assert_int_equal(delimiter_parse("\\q", &arena, &delimiter), STATUS_INVALID);
    assert_int_equal(delimiter_parse("\\x1", &arena, &delimiter), STATUS_INVALID);
    arena_deinit(&arena);
}

static void json_lines_name_the_schemas_of_decoded_parts(void **state)
{
    struct fixture *fixture = *state;
    const struct produce_schema *schemas = fixture->record.schemas;

    begin(fixture, (struct produce_input_options){.json = true});
    add(fixture, "{\"key\":\"k\",\"key_decoded\":1,\"payload\":{\"base64\":1},\"transaction\":\"open\","
                 "\"value_schema\":{\"id\":9,\"name\":\"A\"}}\n"
                 "{\"value\":null,\"value_schema\":{\"id\":9,\"guid\":\"00010203-0405-0607-0809-0a0b0c0d0e0f\"}}\n"
                 "{\"value\":1,\"value_schema\":9}\n{\"value\":1,\"value_schema\":{\"id\":0}}\n"
                 "{\"value\":1,\"value_schema\":{\"guid\":\"0\"}}\n");
    assert_next(fixture, "k", NULL);
    assert_int_equal(fixture->record.ignored_count, 0);
    assert_false(schemas[RECORD_KEY].named);
    assert_string(fixture->record.json[RECORD_VALUE], "{\"base64\":1}");
    assert_int_equal(schemas[RECORD_VALUE].key.id, 9);
    assert_string(schemas[RECORD_VALUE].message, "A");
    assert_int_equal(next(fixture), STATUS_OK);
    assert_true(schemas[RECORD_VALUE].named && schemas[RECORD_VALUE].in_header);
    assert_false(uuid_is_zero(schemas[RECORD_VALUE].key.guid));
    for (int i = 0; i < 3; i++) {
        assert_int_equal(next(fixture), STATUS_INVALID);
    }
}

int test_produce_input(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_line_is_a_record_however_the_bytes_come, setup, teardown),
        cmocka_unit_test_setup_teardown(a_whole_input_is_one_record, setup, teardown),
        cmocka_unit_test_setup_teardown(utf16_is_refused_once, setup, teardown),
        cmocka_unit_test(a_log_with_control_characters_is_not_taken_for_one_record),
        cmocka_unit_test_setup_teardown(a_binary_line_keeps_its_bytes, setup, teardown),
        cmocka_unit_test_setup_teardown(with_a_delimiter_every_byte_counts, setup, teardown),
        cmocka_unit_test_setup_teardown(lines_are_the_same_whoever_saved_them, setup, teardown),
        cmocka_unit_test_setup_teardown(a_long_delimiter_may_be_cut_anywhere, setup, teardown),
        cmocka_unit_test_setup_teardown(keys_are_split_at_their_first_delimiter, setup, teardown),
        cmocka_unit_test_setup_teardown(much_input_does_not_pile_up, setup, teardown),
        cmocka_unit_test_setup_teardown(a_piece_that_is_too_large_is_told_once, setup, teardown),
        cmocka_unit_test_setup_teardown(json_lines_carry_everything, setup, teardown),
        cmocka_unit_test_setup_teardown(what_consume_prints_can_be_read_again, setup, teardown),
        cmocka_unit_test_setup_teardown(json_members_that_are_not_sent_are_listed, setup, teardown),
        cmocka_unit_test_setup_teardown(json_of_the_http_api_is_read_unless_truncated, setup, teardown),
        cmocka_unit_test_setup_teardown(json_names_may_have_capitals_and_blanks, setup, teardown),
        cmocka_unit_test_setup_teardown(json_without_a_value_deletes_only_if_it_says_so, setup, teardown),
        cmocka_unit_test_setup_teardown(bad_json_lines_are_refused_one_by_one, setup, teardown),
        cmocka_unit_test_setup_teardown(json_lines_name_the_schemas_of_decoded_parts, setup, teardown),
        cmocka_unit_test(delimiters_know_escapes),
    };

    return cmocka_run_group_tests_name("produce_input", tests, NULL, NULL);
}
