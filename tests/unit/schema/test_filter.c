/* Compares seeded filters with an evaluation that shares no code with them. Each value of a generated record is a rank,
 * which its type spells in several ways that keep the order. So the expected result needs only integers. */
#include "tests/unit/schema/schemas.h"

#include "common/base/prng.h"
#include "common/schema/codec/search.h"

#include <stdlib.h>
#include <time.h>

#define SEEDS 20
#define FILTERS 100
#define RECORDS 32 /* one bit each in a set of records */
#define RANKS 5
#define FORMATS 4 /* plain JSON, and the ids of three schemas */
#define YEAR_END 1798761600

enum type { WHOLE, LARGE, REAL, TEXT, SYMBOL, BINARY, ID, TRUTH, DATE, CLOCK, LOCAL, INSTANT, DURATION };
enum shape { SINGLE, NULLABLE, LIST, NESTED, KEY };

#define LOGICAL(base, name) "{'type':'" base "','logicalType':'" name "'}"
#define DEBEZIUM(base, name) "{'type':'" base "','connect.name':'io.debezium.time." name "'}"
#define INNER(name) "{'type':'record','name':'" name "','fields':[{'name':'x','type':'int'}]}"

static const struct field {
    const char *name;
    enum type type;
    enum shape shape;
    const char *avro;
    const char *protobuf;
    const char *branch; /* of Avro's union */
} FIELDS[] = {
    {"key", WHOLE, KEY, NULL, NULL, NULL},
    {"value", WHOLE, SINGLE, "'int'", "sint32", NULL},
    {"large", LARGE, SINGLE, "'long'", "uint64", NULL},
    {"narrow", REAL, SINGLE, "'float'", "float", NULL},
    {"wide", REAL, SINGLE, "'double'", "double", NULL},
    {"price", REAL, SINGLE, "{'type':'bytes','logicalType':'decimal','precision':9,'scale':3}",
     "confluent.type.Decimal", NULL},
    {"note", TEXT, NULLABLE, "['null','string']", "optional string", NULL},
    {"state", SYMBOL, SINGLE, "{'type':'enum','name':'E','symbols':['S0','S1','S2','S3','S4']}", "E", NULL},
    {"data", BINARY, SINGLE, "'bytes'", "bytes", NULL},
    {"hash", BINARY, SINGLE, "{'type':'fixed','name':'F','size':3}", "bytes", NULL},
    {"id", ID, SINGLE, LOGICAL("string", "uuid"), "string", NULL},
    {"paid", TRUTH, SINGLE, "'boolean'", "bool", NULL},
    {"day", DATE, SINGLE, LOGICAL("int", "date"), "string", NULL},
    {"clock", CLOCK, SINGLE, LOGICAL("long", "time-micros"), "string", NULL},
    {"wall", LOCAL, SINGLE, LOGICAL("long", "local-timestamp-millis"), "string", NULL},
    {"at", INSTANT, SINGLE, LOGICAL("long", "timestamp-millis"), "google.protobuf.Timestamp", NULL},
    {"seen", INSTANT, LIST, "{'type':'array','items':" LOGICAL("long", "timestamp-nanos") "}",
     "repeated google.protobuf.Timestamp", NULL},
    {"born", DATE, SINGLE, DEBEZIUM("int", "Date"), "string", NULL},
    {"opens", CLOCK, SINGLE, DEBEZIUM("long", "NanoTime"), "string", NULL},
    {"hired", LOCAL, SINGLE, DEBEZIUM("long", "MicroTimestamp"), "string", NULL},
    {"took", DURATION, SINGLE, "'string'", "google.protobuf.Duration", NULL},
    {"order", WHOLE, NESTED, INNER("A"), "Inner", NULL},
    {"labels", TEXT, NESTED, "{'type':'map','values':'string'}", "map<string,string>", NULL},
    {"tag", TEXT, NULLABLE, "['null','string','bytes']", "google.protobuf.StringValue", "string"},
    {"count", LARGE, SINGLE, "['int','long']", "fixed64", "long"},
    {"event", WHOLE, NESTED, "['A'," INNER("B") "]", "Inner", "B"},
};

struct cell {
    int ranks[3];
    int count; /* 0: null, or an empty list */
};

struct world {
    struct schemas schemas;
    struct prng prng;
    struct codec *codec;
    struct cell cells[RECORDS][ARRAY_COUNT(FIELDS)];
    struct record records[RECORDS];
};

#define PRINT(world, ...) arena_format(&(world)->schemas.arena, __VA_ARGS__).data

static int draw(struct world *world, int bound)
{
    return (int)prng_below(&world->prng, (uint64_t)bound);
}

/* A filter's literal may be `loose`; encoders take fewer spellings. */
static const char *spell_time(struct world *world, enum type type, int rank, bool loose)
{
    static const int steps_ms[RANKS] = {-1800000, -1, 0, 250, 3600000};
    const int64_t ms = YEAR_END * 1000LL + (type == DATE ? (rank - 2) * 86400000 : steps_ms[rank]);
    const int zone = type == INSTANT ? (draw(world, 5) - 2) * 330 : 0;
    const time_t seconds = ms / 1000 + zone * 60L + (type == CLOCK ? 36000 : 0);
    const char *layout = loose && draw(world, 2) ? "%F %H:%M" : "%FT%H:%M";
    const char *suffix = type == INSTANT && (!loose || draw(world, 2)) ? "Z" : "";
    struct tm parts;
    char text[32];

    if (type == INSTANT && loose && draw(world, 4) == 0) {
        return PRINT(world, "%lld%.*s", (long long)ms, 3 * draw(world, 3), "000000");
    }
    assert_true(strftime(text, sizeof(text), type == CLOCK ? "%H:%M" : layout, gmtime_r(&seconds, &parts)) > 0);
    if (type == DATE) {
        return PRINT(world, "'%.10s'", text);
    }
    if (zone != 0) {
        suffix = PRINT(world, "%+03d%s%02d", zone / 60, loose && draw(world, 2) ? "" : ":", abs(zone) % 60);
    }
    if (ms % 60000 == 0 && draw(world, 2)) {
        return PRINT(world, "'%s%s%s'", text, loose ? "" : ":00", suffix);
    }
    return PRINT(world, "'%s:%02d.%03d%.*s%s'", text, parts.tm_sec, (int)(ms % 1000), draw(world, 4), "000", suffix);
}

static const char *spell(struct world *world, enum type type, int rank, bool loose)
{
    static const char *const spellings[][RANKS][3] = {
        [WHOLE] = {{"-1000", "-1000", "-1,000"}, {"0", "0", "-0.0"}, {"9", "9", "0.9e1"}, {"10", "10", "10.00"},
                   {"1000000", "1000000", "1_000_000"}},
        [REAL] = {{"-2.5", "-2.50", "-25e-1"}, {"0.1", "1e-1", "0.1000"}, {"9.99", "9.990", "'9.99'"},
                  {"10", "10.0", "1E+1"}, {"1234.5", "1234.50", "1,234.5"}},
        [TEXT] = {{"''", "''", "''"}, {"'Zug'", "'\\u005aug'", "Zug"}, {"'Z\303\274ri'", "'Z\\u00fcri'", "Z\303\274ri"},
                  {"'a) or \\'}'", "'a) or \\u0022}'", "'a) or \\'}'"}, {"'or'", "'or'", "or"}},
        [DURATION] = {{"'-1s'", "'-1.000s'", "-1s"}, {"'0.5s'", "'0.500s'", "0.50s"}, {"'2s'", "'2.0s'", "2s"},
                      {"'2.001s'", "'2.001000s'", "2.001s"}, {"'10s'", "'10.000s'", "10s"}},
    };

    switch (type) {
    case LARGE:
        return PRINT(world, "900719925474099%d", rank + 2);
    case SYMBOL:
        return PRINT(world, "'S%d'", rank);
    case BINARY:
        return PRINT(world, "'AA/%d'", rank);
    case ID:
        return PRINT(world, "'0a0a0a0a-0000-4000-8000-00000000000%d'", rank);
    case TRUTH:
        return rank > 0 ? "true" : "false";
    default:
        return spellings[type][0][0] != NULL ? spellings[type][rank][draw(world, loose ? 3 : 2)]
                                             : spell_time(world, type, rank, loose);
    }
}

static const char *generate_cell(struct world *world, const struct field *field, bool avro, struct cell *cell)
{
    const char *text = "";

    cell->count = field->shape == LIST ? draw(world, 4) : field->shape != NULLABLE || draw(world, 3) > 0;
    for (int i = 0; i < cell->count; i++) {
        cell->ranks[i] = draw(world, field->type == TRUTH ? 2 : RANKS);
        text = PRINT(world, "%s%s%s", text, i > 0 ? ", " : "", spell(world, field->type, cell->ranks[i], false));
    }
    if (field->shape == LIST || cell->count == 0) {
        return field->shape == LIST ? PRINT(world, "[%s]", text) : "null";
    }
    text = field->shape == NESTED ? PRINT(world, "{'x':%s}", text) : text;
    return avro && field->branch != NULL ? PRINT(world, "{'%s':%s}", field->branch, text) : text;
}

static void generate_record(struct world *world, int index)
{
    struct encode_request request = {.schema = {.id = index % FORMATS}, .part = RECORD_VALUE};
    struct record *record = &world->records[index];
    struct schema_problem problem;
    const char *members = "";

    record->key = bytes_of_string(string_of(generate_cell(world, FIELDS, false, world->cells[index])));
    for (size_t i = 1; i < ARRAY_COUNT(FIELDS); i++) {
        members = PRINT(world, "%s, '%s': %s", members, FIELDS[i].name,
                        generate_cell(world, &FIELDS[i], request.schema.id == 1, &world->cells[index][i]));
    }
    request.json = quoted(&world->schemas, PRINT(world, "{%s}", members + 1));
    struct encoded encoded = {.data = bytes_of_string(request.json)};

    if (request.schema.id > 0 && codec_encode(world->codec, &request, &encoded, &problem) != STATUS_OK) {
        fail_msg("%s", problem.text);
    }
    record->value = bytes_of_string(
        arena_copy_string(&world->schemas.arena, (struct string){(const char *)encoded.data.data, encoded.data.size}));
}

struct expression {
    const char *text;
    uint32_t matches;
    int binding; /* 0: or, 1: and, 2: tighter */
};

static struct expression generate_comparison(struct world *world)
{
    static const char *const operators[] = {"=", "!=", "<", "<=", ">", ">="};
    const int column = draw(world, ARRAY_COUNT(FIELDS));
    const struct field *field = &FIELDS[column];
    const bool second = field->shape == LIST && draw(world, 2);
    const bool null = (field->shape == NULLABLE || second) && draw(world, 3) == 0;
    const int chosen = draw(world, null || field->type == TRUTH ? 2 : 6);
    const int rank = draw(world, field->type == TRUTH ? 2 : RANKS);
    const char *literal = null ? "null" : spell(world, field->type, rank, true);
    const char *root = field->shape != KEY && draw(world, 8) == 0 ? "value." : "";
    uint32_t matches = 0;

    for (int i = 0; i < RECORDS; i++) {
        const struct cell *cell = &world->cells[i][column];
        bool any = null && cell->count <= (int)second;

        for (int k = 0; k < cell->count && !null; k++) {
            const int order = cell->ranks[k] - rank;
            const bool holds[] = {order == 0, order == 0, (order < 0), order <= 0, (order > 0), order >= 0};

            any = any || (holds[chosen] && (!second || k == 1));
        }
        matches |= (uint32_t)(any != (chosen == 1)) << i;
    }
    return (struct expression){PRINT(world, "%s%s%s%s %s %s", root, field->name, field->shape == NESTED ? ".x" : "",
                                     second ? "[1]" : "", operators[chosen], literal),
                               matches, 2};
}

static const char *operand(struct world *world, struct expression inner, int binding)
{
    return inner.binding < binding || draw(world, 8) == 0 ? PRINT(world, "(%s)", inner.text) : inner.text;
}

static struct expression generate_expression(struct world *world, int depth)
{
    const int kind = depth > 0 ? draw(world, 4) : 3;

    if (kind == 3) {
        return generate_comparison(world);
    }
    const struct expression left = generate_expression(world, depth - 1);
    const char *first = operand(world, left, kind);

    if (kind == 2) {
        return (struct expression){PRINT(world, "not %s", first), ~left.matches, kind};
    }
    const struct expression right = generate_expression(world, depth - 1);

    return (struct expression){PRINT(world, "%s %s %s", first, kind == 0 ? "or" : "AND", operand(world, right, kind)),
                               kind == 0 ? left.matches | right.matches : left.matches & right.matches, kind};
}

static void register_schemas(struct world *world)
{
    const char *avro = "";
    const char *protobuf = "syntax = 'proto3'; import 'google/protobuf/timestamp.proto';"
                           "import 'google/protobuf/duration.proto'; import 'google/protobuf/wrappers.proto';"
                           "import 'confluent/type/decimal.proto'; message R { message Inner { int32 x = 1; }"
                           "enum E { S0 = 0; S1 = 1; S2 = 2; S3 = 3; S4 = 4; }";

    for (size_t i = 1; i < ARRAY_COUNT(FIELDS); i++) {
        avro = PRINT(world, "%s,{'name':'%s','type':%s}", avro, FIELDS[i].name, FIELDS[i].avro);
        protobuf = PRINT(world, "%s %s %s = %zu;", protobuf, FIELDS[i].protobuf, FIELDS[i].name, i);
    }
    put_schema(&world->schemas, "a", 1, 1, PRINT(world, "{'type':'record','name':'R','fields':[%s]}", avro + 1), "");
    put_schema(&world->schemas, "p", 1, 2, PRINT(world, "%s }", protobuf), ",'schemaType':'PROTOBUF'");
    put_schema(&world->schemas, "j", 1, 3, "{}", ",'schemaType':'JSON'");
}

/* One search sees all records, because it learns from the earlier ones. */
static void check_filters(struct world *world, int seed)
{
    struct schema_problem problem;
    struct search *search = NULL;
    uint32_t matches = UINT32_MAX;
    const char *texts = "";

    assert_int_equal(search_create(&(struct search_terms){0}, &search, &problem), STATUS_OK);
    for (int left = draw(world, 4) == 0 ? 2 : 1; left > 0; left--) {
        const struct expression expression = generate_expression(world, 4);
        const struct search_terms terms = {.filter = quoted(&world->schemas, expression.text)};

        assert_int_equal(search_add(search, &terms, &problem), STATUS_OK);
        texts = PRINT(world, "%s\n%s", texts, expression.text);
        matches &= expression.matches;
    }
    for (int i = 0; i < RECORDS; i++) {
        if (search_test(search, world->codec, &world->records[i]) != (matches >> i & 1 ? SEARCH_MATCH : SEARCH_MISS)) {
            fail_msg("seed %d: wrong verdict on record %d for%s", seed, i, texts);
        }
    }
    for (const char *notice; (notice = filter_take_notice(search_filter(search)).data) != NULL;) {
        assert_mentions(notice, " is read as ");
    }
    search_destroy(search);
}

static void filters_agree_with_ranks(void **state)
{
    (void)state;
    for (int seed = 1; seed <= SEEDS; seed++) {
        struct world world = {0};
        const struct codec_options options = {.source = &world.schemas.source};
        struct schema_problem problem;

        prng_init(&world.prng, (uint64_t)seed);
        schemas_init(&world.schemas, SCHEMA_TABLE_TEXTS, SIZE_MAX);
        register_schemas(&world);
        assert_int_equal(codec_create(&options, &world.codec, &problem), STATUS_OK);
        for (int i = 0; i < RECORDS; i++) {
            generate_record(&world, i);
        }
        for (int i = 0; i < FILTERS; i++) {
            check_filters(&world, seed);
        }
        codec_destroy(world.codec);
        schemas_deinit(&world.schemas);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(filters_agree_with_ranks)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
