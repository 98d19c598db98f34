/* The terms of a search, and its filter. */
#include "tests/unit/schema/schemas.h"

#include "common/schema/codec/json_scan.h"
#include "common/schema/codec/search.h"

static struct schemas schemas;
static struct codec *codec;

static int set_up(void **state)
{
    struct schema_problem problem;

    (void)state;
    schemas_init(&schemas, SCHEMA_TABLE_TEXTS, SIZE_MAX);
    put_schema(&schemas, "user", 1, 1, USER_SCHEMA, "");
    put_schema(&schemas, "text", 1, 2, "'string'", "");
    put_schema(&schemas, "json", 1, 3, "{}", ",'schemaType':'JSON'");
    put_schema(&schemas, "proto", 1, 4, "syntax = 'proto3'; message P { string city = 1; int32 age = 2; P next = 3; }",
               ",'schemaType':'PROTOBUF'");
    put_schema(&schemas, "events", 1, 5, "[" USER_SCHEMA ",{'type':'record','name':'Gone','fields':[]}]", "");
    return codec_create(&(struct codec_options){.source = &schemas.source}, &codec, &problem);
}

static int tear_down(void **state)
{
    (void)state;
    codec_destroy(codec);
    schemas_deinit(&schemas);
    return 0;
}

static enum search_verdict verdict(struct search_terms terms, struct record record)
{
    struct schema_problem problem;
    struct search *search = NULL;

    if (search_create(&terms, &search, &problem) != STATUS_OK) {
        fail_msg("%s", problem.text);
    }
    const enum search_verdict found = search_test(search, codec, &record);

    search_destroy(search);
    return found;
}

static enum search_verdict filtered(const char *filter, struct bytes value)
{
    return verdict((struct search_terms){.filter = quoted(&schemas, filter)},
                   (struct record){.key = BYTES("customer-1"), .value = value});
}

static void filters_compare_fields(void **state)
{
    const char *order =
        " {'note': 'a \\'}] \\\\', 'id' : 9007199254740993, 'city':'Z\\u00fcrich', 'paid':true, 'gift':null,"
        "'items':[{'price':9.50,'tags':['x','y']},{'price':-1e2}], 'zip':'0123', 'total':'12.30',"
        "'a.b':{'key':1}, 'key':2, 'st\\u00e4dte':[], 'at':'2026-01-31T10:00:00Z', 'word':'null'}\n";
    static const char *const hits[] = {
        "id = 9007199254740993", "id>9007199254740992", "value.id == '9007199254740993'", "city = Z\xc3\xbcrich",
        "city contains '\\u00fc'", "paid = true AND gift = null and absent.too = null", "items.price = 9.5",
        "items[1].price <= -100", "items.tags = y", "items[2] = null", "items.price != 3", "zip = 0123",
        "total > 9", "'a.b'.key = 1", "'key' = 2", "value.key = 2", "key = customer-1", "key.x = null",
        "st\303\244dte != null", "at >= 2026-01-31 and at < 2026-02", "items contains tags", "word != null",
        "note = 'a \\'}] \\\\'", "value contains Z\xc3\xbcrich", "absent != 1",
    };
    static const char *const misses[] = {
        "id = 9007199254740992", "id < 1e15", "city = Z", "paid = false", "gift != null", "gift = 'null'",
        "items[0].price < 0", "items.price != 9.5", "items.tags[0] = y", "zip = 123", "total > '9'", "absent < 1",
        "key = customer", "key = 2", "price = 9.5", "id > 1 and city = Bern", "city > 5", "items = 1", "id[0] = 9",
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(hits) + ARRAY_COUNT(misses); i++) {
        const bool hit = i < ARRAY_COUNT(hits);
        const char *filter = hit ? hits[i] : misses[i - ARRAY_COUNT(hits)];

        if (filtered(filter, bytes_of_string(quoted(&schemas, order))) != (hit ? SEARCH_MATCH : SEARCH_MISS)) {
            fail_msg("%s should %s", filter, hit ? "match" : "miss");
        }
    }
    assert_int_equal(filtered("value = null", BYTES_NULL), SEARCH_MATCH);
    assert_int_equal(filtered("value = null", BYTES("")), SEARCH_MISS);
    assert_int_equal(filtered("value > 9", BYTES("10")), SEARCH_MATCH);
    assert_int_equal(filtered("value = '[INFO] ready'", BYTES("[INFO] ready")), SEARCH_MATCH);
    assert_int_equal(filtered("[0] = NaN", BYTES("[NaN]")), SEARCH_MATCH);
    assert_int_equal(filtered("[1] = 2", BYTES("[1, 2]")), SEARCH_MATCH);
}

static void malformed_filters_are_explained(void **state)
{
    static const char *const cases[][2] = {
        {" ", "the filter needs the name of a field at its end"},
        {"a", "one of = != < <= > >= contains in(...) at its end"},
        {"a =", "a number, a word, or text in double quotes at its end"},
        {"a = 'b'", "text in double quotes before: 'b'"},
        {"a <> 1", "before: > 1"},
        {"a = \"b", "a complete JSON string"},
        {"a = New York", "or double quotes around text with spaces, before: York"},
        {"(a = 1 or b = 2", "or \")\" at its end"},
        {"(a = 1))", "before: )"},
        {"(a = )", "a number, a word"},
        {"not ()", "the name of a field"},
        {"(((((((((((((((((((((((((((((((((a = 1", "more than 32 parentheses"},
        {"a = 1 and", "the name of a field"},
        {"a[*] = 1", "an index such as [0]"},
        {"a < null", "= or !="},
        {"a containsb", "one of"},
    };
    struct schema_problem problem;
    struct buffer many = {0};
    struct search *search = NULL;

    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        const struct search_terms terms = {.filter = string_of(cases[i][0])};

        assert_int_equal(search_create(&terms, &search, &problem), STATUS_INVALID);
        assert_mentions(problem.text, cases[i][1]);
    }
    for (int i = 0; i < 33; i++) {
        buffer_append_format(&many, "%sa = 1", i > 0 ? " and " : "");
    }
    const struct search_terms terms = {.filter = {(const char *)many.data, many.size}};

    assert_int_equal(search_create(&terms, &search, &problem), STATUS_INVALID);
    assert_mentions(problem.text, "more than 32");
    buffer_deinit(&many);
}

static void numbers_compare_exactly(void **state)
{
    static const char *const ascending[] = {"-1e99999999999999999999", "-10", "-9.99", "-0.001", "-0.0", "1e-400",
                                            "0.05", "0.5", "1", "1.01", "10.1e-0", "100", "18446744073709551616"};
    static const char *const invalid[] = {"", "-", "01", "1.", ".5", "1e", "1e+", "+1", "1 ", "0x1"};
    struct exact_number a;
    struct exact_number b;

    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(ascending); i++) {
        for (size_t k = 0; k < ARRAY_COUNT(ascending); k++) {
            assert_true(exact_number_read(string_of(ascending[i]), &a));
            assert_true(exact_number_read(string_of(ascending[k]), &b));
            const int order = exact_number_compare(&a, &b);

            assert_int_equal((order > 0) - (order < 0), (i > k) - (i < k));
        }
    }
    assert_true(exact_number_read(STRING("0.0120e3"), &a));
    assert_true(exact_number_read(STRING("12"), &b));
    assert_int_equal(exact_number_compare(&a, &b), 0);
    for (size_t i = 0; i < ARRAY_COUNT(invalid); i++) {
        assert_false(exact_number_read(string_of(invalid[i]), &a));
    }
}

static void an_exact_key_is_whole_and_may_be_decoded(void **state)
{
    const struct {
        const char *wanted;
        struct bytes key;
        enum search_verdict verdict;
    } cases[] = {
        {"customer-1", BYTES("customer-1"), SEARCH_MATCH},
        {"customer-1", BYTES("customer-10"), SEARCH_MISS},
        {"", BYTES(""), SEARCH_MATCH},
        {"", BYTES_NULL, SEARCH_MISS},
        {"a\"b", BYTES(PREFIX("\2") "\6a\"b"), SEARCH_MATCH},
        {"a", BYTES(PREFIX("\2") "\4ab"), SEARCH_MISS},
        {"42", BYTES("\0\0\0\x2a"), SEARCH_MATCH},
        {"42", BYTES("\0\0\1\0\0\0\0\0"), SEARCH_MISS},
        {"{\"city\": \"Z\\u00fcrich\", \"age\": 21}", BYTES(PREFIX("\1") USER_PAYLOAD), SEARCH_MATCH},
        {"a", BYTES(PREFIX("\x09") "\2a"), SEARCH_UNDECODED},
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        const struct search_terms terms = {.exact_key = bytes_of_string(string_of(cases[i].wanted))};

        assert_int_equal(verdict(terms, (struct record){.key = cases[i].key}), cases[i].verdict);
    }
}

static void text_is_found_in_bytes_escapes_and_decoded_values(void **state)
{
    const struct record escaped = {.value = BYTES("{\"city\": \"Z\\u00FCrich \\ud83d\\ude00 a\\/b\"}"),
                                   .headers = one_header(&schemas, "trace", BYTES("17"))};
    const struct record avro = {.value = BYTES(PREFIX("\1") USER_PAYLOAD)};

    (void)state;
    assert_int_equal(verdict((struct search_terms){.value = STRING("Z\xc3\xbcrich \xf0\x9f\x98\x80 a/b")}, escaped),
                     SEARCH_MATCH);
    assert_int_equal(verdict((struct search_terms){.value = STRING("Z\\u00FC")}, escaped), SEARCH_MATCH);
    assert_int_equal(verdict((struct search_terms){.key = STRING("Z")}, escaped), SEARCH_MISS);
    assert_int_equal(verdict((struct search_terms){.header = STRING("ce=1")}, escaped), SEARCH_MATCH);
    assert_int_equal(verdict((struct search_terms){.header = STRING("ce=2")}, escaped), SEARCH_MISS);
    assert_int_equal(verdict((struct search_terms){.value = STRING("\"age\":21")}, avro), SEARCH_MATCH);
    assert_int_equal(verdict((struct search_terms){.value = STRING("Bern")}, avro), SEARCH_MISS);
    assert_int_equal(filtered("age >= 21 and city contains rich", avro.value), SEARCH_MATCH);
}

static void a_filter_reads_the_payload_of_a_json_schema(void **state)
{
    const struct bytes user = BYTES(PREFIX("\3") " {\"city\" : \"Bern\", \"home\": \"Z\\u00fcrich\"}");

    (void)state;
    assert_int_equal(filtered("city = Bern and home = Z\xc3\xbcrich", user), SEARCH_MATCH);
    assert_int_equal(filtered("home = Bern", user), SEARCH_MISS);
    assert_int_equal(filtered("city != Oslo", BYTES(PREFIX("\3") "{\"city\":\"Bern\"}")), SEARCH_MATCH);
    assert_int_equal(filtered("value > 9", BYTES(PREFIX("\3") "10")), SEARCH_MATCH);
    assert_int_equal(filtered("city = Bern", BYTES(PREFIX("\3") "{\"city\":\"Be")), SEARCH_UNDECODED);
}

static void a_filter_decodes_only_the_fields_that_it_names(void **state)
{
    /* {"city":"Bern","age":0,"next":{"city":"","age":5}}, and a field 9 that the schema lacks. */
    const struct bytes person = BYTES(PREFIX("\4") "\0\n\4Bern\x1a\2\x10\5\x48\1");
    /* In both, the city is not UTF-8 and the age is 21. */
    const struct bytes damaged[] = {BYTES(PREFIX("\1") "\2\xff\x2a"), BYTES(PREFIX("\4") "\0\n\1\xff\x10\x15")};

    (void)state;
    assert_int_equal(filtered("next.age = 5", person), SEARCH_MATCH);
    assert_int_equal(filtered("age = 0 and city = Bern", person), SEARCH_MATCH);
    assert_int_equal(filtered("age = 0 and value contains Bern", person), SEARCH_MATCH);
    assert_int_equal(filtered("9 = 1", person), SEARCH_MATCH);
    assert_int_equal(filtered("next.city = Bern", person), SEARCH_MISS);
    for (size_t i = 0; i < ARRAY_COUNT(damaged); i++) {
        assert_int_equal(filtered("age = 20", damaged[i]), SEARCH_MISS);
        assert_int_equal(filtered("age = 21", damaged[i]), SEARCH_UNDECODED);
        assert_int_equal(filtered("city = Bern", damaged[i]), SEARCH_UNDECODED);
    }
}

static void a_field_is_absent_only_if_no_record_has_it(void **state)
{
    const struct search_terms terms = {.filter = STRING("city != Oslo and town = Bern")};
    const struct record other = {.value = BYTES("{\"city\":\"Rome\"}")};
    const struct record wanted = {.value = BYTES("{\"town\":\"Bern\"}")};
    struct schema_problem problem;
    struct search *search = NULL;

    (void)state;
    assert_int_equal(search_create(&terms, &search, &problem), STATUS_OK);
    assert_int_equal(search_test(search, codec, &other), SEARCH_MISS);
    assert_text(filter_take_absent_field(search_filter(search)), "town");
    assert_int_equal(search_test(search, codec, &wanted), SEARCH_MATCH);
    assert_null(filter_take_absent_field(search_filter(search)).data);
    /* Once both fields are known, a record is first tested for the literals. */
    assert_int_equal(search_test(search, codec, &other), SEARCH_MISS);
    assert_int_equal(search_test(search, codec, &wanted), SEARCH_MATCH);
    search_destroy(search);
}

static void each_record_that_cannot_be_compared_is_reported(void **state)
{
    const struct search_terms terms = {.filter = STRING("a = 1 and total > 100")};
    const struct record records[] = {{.value = BYTES("{\"a\":2,\"total\":\"\"}")},
                                     {.value = BYTES("{\"a\":1,\"total\":\"1,200.50\"}")},
                                     {.value = BYTES("{\"a\":1,\"total\":\"80\"}")},
                                     {.value = BYTES("{\"a\":1,\"total\":\"\"}")}};
    struct schema_problem problem;
    struct search *search = NULL;

    (void)state;
    assert_int_equal(search_create(&terms, &search, &problem), STATUS_OK);
    for (size_t i = 0; i < ARRAY_COUNT(records); i++) {
        assert_int_equal(search_test(search, codec, &records[i]), SEARCH_MISS);
        assert_int_equal(filter_take_mismatch(search_filter(search)), i % 2 == 1);
    }
    search_destroy(search);
}

static void a_record_that_does_not_decode_is_neither_a_match_nor_a_miss(void **state)
{
    const struct bytes unknown = BYTES(PREFIX("\x09") USER_PAYLOAD);

    (void)state;
    assert_int_equal(filtered("age = 21", unknown), SEARCH_UNDECODED);
    assert_int_equal(filtered("age != 21", unknown), SEARCH_UNDECODED);
    assert_int_equal(filtered("not age = 21", unknown), SEARCH_UNDECODED);
    assert_int_equal(filtered("not value contains Bern", unknown), SEARCH_UNDECODED);
    assert_int_equal(filtered("key = other or age = 21", unknown), SEARCH_UNDECODED);
    assert_int_equal(filtered("age = 21 or key = customer-1", unknown), SEARCH_MATCH);
    assert_int_equal(filtered("age = null", unknown), SEARCH_UNDECODED);
    assert_int_equal(filtered("key = other and age = 21", unknown), SEARCH_MISS);
    assert_int_equal(filtered("1 = 5", BYTES(PREFIX("\x09") "\0\x08\x05")), SEARCH_MATCH);
    assert_int_equal(verdict((struct search_terms){.value = STRING("rich")}, (struct record){.value = unknown}),
                     SEARCH_MATCH);
}

static void what_is_not_comparable_or_assumed_is_said(void **state)
{
    const struct record record = {
        .value = bytes_of_string(quoted(&schemas, "{'at':'2026-03-01T08:00:00.000Z','local':'2026-03-01T08:00:00',"
                                                  "'ms':1772352000000,'n':2500,'s':'f(x)','digits':'100','ok':true,"
                                                  "'not':1,'key':3,'value':{'x':1},'o':{'Name':1},'far':'Infinity'}"))};
    static const struct {
        const char *filter;
        bool matches;
        const char *notice;
    } cases[] = {
        {"at = 2026-03-01T09:00+01", true, NULL},
        {"at = 2026-03-01T09:00+01:00[Europe/Oslo]", true, NULL},
        {"s = 2026-03-01T08:00Z", false, "as text"},
        {"at = '2026-03-01 08:00:00 UTC' and local = '2026-03-01 08:00'", true, NULL},
        {"not = 1 and not not = 2 and (s = f(x)) and s != :)", true, NULL},
        {"value.x = 1 and value.n = 2500 and value.value.x = 1 and far > 1e300", true, NULL},
        {"at > '2026-03-01 08:15'", false, "is read as 2026-03-01T08:15:00Z; for another zone"},
        {"at = 2026-03-01", false, "is read as 2026-03-01T00:00:00Z"},
        {"at = 1772352000", true, "1772352000 is read as 2026-03-01T08:00:00Z"},
        {"at > 2026", false, "where it is a date or time"},
        {"at > 07:00", false, "where it is a date or time"},
        {"at > 2026-02-30", true, "as text"},
        {"local = 2026-03-01T08:00Z", true, "local has no time zone"},
        {"ms = 2026-03-01T08:00Z", true, "since 1970"},
        {"n > 2,000", true, "2,000 is read as 2000"},
        {"n > 20,5", false, "n cannot be compared with \"20,5\" where it is a number"},
        {"n != many", true, "where it is a number"},
        {"digits > 20,5", false, "as text"},
        {"s > 5", false, "where it is text"},
        {"ok = yes", false, "where it is true or false"},
        {"o = 1", false, "where it is an object"},
        {"value = null", false, "write value.value"},
        {"key = 3", false, "write value.key"},
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        const struct search_terms terms = {.filter = quoted(&schemas, cases[i].filter)};
        struct schema_problem problem;
        struct search *search = NULL;

        assert_int_equal(search_create(&terms, &search, &problem), STATUS_OK);
        if ((search_test(search, codec, &record) == SEARCH_MATCH) != cases[i].matches) {
            fail_msg("wrong verdict for %s", cases[i].filter);
        }
        if (cases[i].notice != NULL) {
            assert_mentions(filter_take_notice(search_filter(search)).data, cases[i].notice);
        }
        assert_null(filter_take_notice(search_filter(search)).data);
        assert_null(filter_take_absent_field(search_filter(search)).data);
        search_destroy(search);
    }
}

static void the_branch_of_a_union_may_be_named_or_left_out(void **state)
{
    const struct bytes event = BYTES(PREFIX("\5") "\0" USER_PAYLOAD);

    (void)state;
    assert_int_equal(filtered("age = 21 and 'shop.User'.age = 21", event), SEARCH_MATCH);
    assert_int_equal(filtered("age != 21 or Gone != null", event), SEARCH_MISS);
    assert_int_equal(filtered("age = 21", BYTES(PREFIX("\3") "{\"User\":{\"age\":21}}")), SEARCH_MISS);
    assert_int_equal(filtered("age = null", BYTES(PREFIX("\3") "{\"User\":{\"age\":21}}")), SEARCH_MATCH);
}

static void append_visited(void *context, struct string value)
{
    buffer_append_format(context, "%.*s;", STRING_ARGS(value));
}

static void listed_fields_are_visited(void **state)
{
    const struct filter_input input = {.text = quoted(&schemas, "{'a':[{'b':{'int':1}},{},{'b':[2]}],'value':3}"),
                                       .source = FILTER_AVRO};
    struct schema_problem problem;
    struct filter *filter = NULL;
    struct buffer seen = {0};
    enum record_part part;
    struct string name;

    (void)state;
    assert_int_equal(filter_add_fields(&filter, STRING("a.b, value ,a.b,c"), &problem), STATUS_OK);
    for (size_t i = 0; filter_next_field(filter, &i, &name, &part); i++) {
        append_visited(&seen, name);
        filter_visit(filter, i, &input, append_visited, &seen);
    }
    assert_text((struct string){(const char *)seen.data, seen.size}, "a.b;1;[2];value;3;c;");
    assert_text(filter_take_absent_field(filter), "c");
    assert_int_equal(filter_add_fields(&filter, STRING("a b"), &problem), STATUS_INVALID);
    filter_destroy(filter);
    buffer_deinit(&seen);
}

static void an_ambiguous_key_is_found_or_reported(void **state UNUSED)
{
    const struct record record = {.key = BYTES(PREFIX("\2") "\4ab")};
    struct schema_problem problem;
    struct search *search = NULL;

    codec_set_topic(codec, STRING("trips"));
    assert_int_equal(verdict((struct search_terms){.exact_key = BYTES("ab")}, record), SEARCH_MATCH);
    assert_int_equal(verdict((struct search_terms){.exact_key = BYTES("33841506")}, record), SEARCH_MATCH);
    assert_int_equal(search_create(&(struct search_terms){.filter = STRING("key = cd")}, &search, &problem), STATUS_OK);
    assert_int_equal(search_test(search, codec, &record), SEARCH_MISS);
    assert_mentions(filter_take_notice(search_filter(search)).data, "ambiguous");
    search_destroy(search);
    codec_set_topic(codec, STRING(""));
}

static void syntax_inside_a_word_is_reported(void **state UNUSED)
{
    static const char *const filters[] = {"a = \"x&&y\"", "a=x&&b<2", "a=x||a=y", "a = \xe2\x80\x9cx\xe2\x80\x9d"};
    struct schema_problem problem;

    for (size_t i = 0; i < ARRAY_COUNT(filters); i++) {
        struct filter *filter = NULL;

        assert_int_equal(filter_add(&filter, string_of(filters[i]), &problem), STATUS_OK);
        assert_int_equal(filter_take_notice(filter).size > 0, i > 0);
        filter_destroy(filter);
    }
}

static void lists_decimals_and_caveats(void **state)
{
    static const char *const values[] = {
        "{'n':1,'s':'NEW','c':'CH','o':null,'d':{'scale':2,'value':'AfQ='},'in':1}",
        "{'n':2,'s':'a, b','o':{'x':1},'d':{'value':'/w==','scale':-3},'in':2}",
        "{'n':3,'s':'PAID','c':'DE','o':{'x':2},'d':{'scale':0,'value':'BQ==','unit':'kg'},'in':3}"};
    static const struct {
        const char *filter;
        unsigned matches; /* a bit for each value */
        const char *caveat;
    } cases[] = {
        {"n in (1,3)", 5, NULL},
        {"(s IN ( NEW , 'a, b' )) and not n in (1)", 2, NULL},
        {"n not in (1, 2) or not in not in (1)", 5, NULL},
        {"d = 5", 1, NULL},
        {"d = -1000", 2, NULL},
        {"d.scale = 2", 1, NULL},
        {"s in (NEW, paid)", 1, "equalled the text \"paid\""},
        {"s != NULL", 7, "\"NULL\""},
        {"s = 'paid'", 0, NULL},
        {"n = 1 and s = PAID", 0, NULL},
        {"c = CH", 1, "lack the field c"},
        {"c > A and c < D", 1, "lack the field c"},
        {"c in (CH, null)", 3, NULL},
        {"n = 3 and c = DE", 4, NULL},
        {"o.x = 1", 2, NULL},
    };
    static const char *const malformed[] = {"n in ()", "n in (1,)", "n in (1 2)", "n in (1", "n in 1", "n not (1)"};
    struct schema_problem problem;
    struct search *search = NULL;

    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        const struct search_terms terms = {.filter = quoted(&schemas, cases[i].filter)};

        assert_int_equal(search_create(&terms, &search, &problem), STATUS_OK);
        for (size_t k = 0; k < ARRAY_COUNT(values); k++) {
            const struct record record = {.value = bytes_of_string(quoted(&schemas, values[k]))};

            if ((search_test(search, codec, &record) == SEARCH_MATCH) != (cases[i].matches >> k & 1U)) {
                fail_msg("wrong verdict on value %zu for %s", k, cases[i].filter);
            }
        }
        if (cases[i].caveat != NULL) {
            assert_mentions(filter_take_caveat(search_filter(search)).data, cases[i].caveat);
        }
        assert_null(filter_take_caveat(search_filter(search)).data);
        search_destroy(search);
    }
    for (size_t i = 0; i < ARRAY_COUNT(malformed); i++) {
        const struct search_terms terms = {.filter = string_of(malformed[i])};

        assert_int_equal(search_create(&terms, &search, &problem), STATUS_INVALID);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(filters_compare_fields),
        cmocka_unit_test(syntax_inside_a_word_is_reported),
        cmocka_unit_test(an_ambiguous_key_is_found_or_reported),
        cmocka_unit_test(malformed_filters_are_explained),
        cmocka_unit_test(what_is_not_comparable_or_assumed_is_said),
        cmocka_unit_test(the_branch_of_a_union_may_be_named_or_left_out),
        cmocka_unit_test(lists_decimals_and_caveats),
        cmocka_unit_test(listed_fields_are_visited),
        cmocka_unit_test(numbers_compare_exactly),
        cmocka_unit_test(an_exact_key_is_whole_and_may_be_decoded),
        cmocka_unit_test(text_is_found_in_bytes_escapes_and_decoded_values),
        cmocka_unit_test(a_filter_reads_the_payload_of_a_json_schema),
        cmocka_unit_test(a_filter_decodes_only_the_fields_that_it_names),
        cmocka_unit_test(a_field_is_absent_only_if_no_record_has_it),
        cmocka_unit_test(each_record_that_cannot_be_compared_is_reported),
        cmocka_unit_test(a_record_that_does_not_decode_is_neither_a_match_nor_a_miss),
    };

    return cmocka_run_group_tests(tests, set_up, tear_down);
}
