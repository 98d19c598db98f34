// Checks the registry's rules on generated schemas, with libprotobuf's compiler and messages as the oracle.
#include <google/protobuf/compiler/parser.h>
#include <google/protobuf/dynamic_message.h>
#include <google/protobuf/io/zero_copy_stream_impl_lite.h>
#include <google/protobuf/text_format.h>

#include <random>

extern "C" {
#include "common/base/base64.h"
#include "common/schema/protobuf/protobuf_rules.h"
#include "tests/unit/protobuf/support.h"
}

namespace {

namespace gpb = google::protobuf;
using Field = gpb::FieldDescriptor;

const char DEFINITIONS[] = PROTO2 R"(package o; import "google/protobuf/descriptor.proto";
    enum Level { LOW = 0; HIGH = -1; }
    message Rule { optional sint64 min = 1; repeated float steps = 2 [packed = true]; optional Rule next = 3;
        optional Level level = 4; optional group G = 5 { optional bytes b = 1; } extensions 9; }
    extend Rule { optional fixed64 extra = 9; }
    extend google.protobuf.FieldOptions { optional Rule rule = 5000; repeated double marks = 5001; }
    extend google.protobuf.MessageOptions { optional string note = 5000; })";
const char *const OPTIONS[] = {"lazy = false",
                               "(o.rule).min = -7, (o.rule).next.level = HIGH",
                               "(o.rule) = { steps: [0.1, 1e+20, -inf] next < min: 0x10 > G { b: '\\377' 'x' } }",
                               "(o.rule) = { [o.extra]: 18446744073709551615 }",
                               "(o.marks) = 2, deprecated = false, (o.marks) = -1e30"};
// With a default.
const char *const TYPES[][2] = {{"int32", "-5"},  {"uint64", "0xff"}, {"sint32", "1"},  {"sint64", "-1"},
                                {"fixed32", "7"}, {"sfixed32", "-7"}, {"fixed64", "0"}, {"bool", "true"},
                                {"float", "0.1"}, {"double", "-inf"}, {"E", "ONE"},     {"bytes", "'\\0\\xfe\"'"},
                                {"Leaf", nullptr}, {"string", "'\xc3\xa4\\n\\\\'"}};

// Each declaration has a seed of its own, so another `variant` changes few of them.
struct Generator {
    unsigned seed;
    unsigned variant;
    bool proto3 = seed % 2 == 0;

    std::string field(std::mt19937 &random, const std::string &number, const std::string &label) const
    {
        const auto &type = TYPES[random() % std::size(TYPES)];
        std::string options = OPTIONS[random() % std::size(OPTIONS)];

        if (!proto3 && random() % 6 == 0) {
            return label + " group G" + number + " = " + number + " { optional bool a = 1; }";
        }
        if (!proto3 && label != "repeated" && type[1] != nullptr) {
            options.append(", default = ").append(type[1]);
        }
        return label + " " + type[0] + " f_" + number + " = " + number +
               (random() % 2 == 0 ? ";" : " [" + options + "];");
    }

    std::string declaration(const std::string &parent, unsigned number) const
    {
        std::mt19937 random(seed * 1000 + number + (number == variant ? 500 : 0));
        const char *const labels[] = {"optional", "repeated", proto3 ? "" : "required"};
        const std::string n = std::to_string(number);
        std::string text;

        switch (random() % 9) {
        case 0:
            return number < 10 ? message("N" + n, number * 10) : "reserved " + n + "; reserved 'r" + n + "';";
        case 1:
            return std::string("map<string, ") + TYPES[random() % std::size(TYPES)][0] + "> m_" + n + " = " + n +
                   " [json_name = 'j" + n + "'];";
        case 2:
            text = "oneof o" + n + " {" + field(random, n + "00", "");
            return text + field(random, n, "") + "}";
        case 3:
            text = field(random, n + "00", "optional");
            return text + field(random, n, "optional");
        case 4:
            return proto3 ? "" : "extensions " + n + "; extend " + parent + " {" + field(random, n, "optional") + "}";
        default:
            return field(random, n, labels[random() % 3]);
        }
    }

    std::string message(const std::string &name, unsigned base) const
    {
        std::string text = "message " + name + " { option (o.note) = 'a\"b'; reserved 20000 to max;";

        for (const unsigned number : {3, 1, 5, 2, 4}) {
            text += declaration(name, base + number);
        }
        return text + "}";
    }

    std::string file() const
    {
        return std::string(proto3 ? PROTO3 : PROTO2) + "package p.q; import public 'o'; option optimize_for = SPEED;" +
               "enum E { option allow_alias = true; ZERO = 0; UNO = 1; ONE = 1 [deprecated = true]; reserved -3, 9; }" +
               message("M", 0) + "message Leaf {} service S { rpc F (stream M) returns (Leaf) {" +
               "option idempotency_level = IDEMPOTENT; } }";
    }
};

struct Schema {
    void *parsed = nullptr;
    schema_problem problem = {};

    explicit Schema(const std::string &text, bool strict = false)
    {
        // An excerpt of descriptor.proto keeps the test quick.
        const schema_file files[] = {{string_of("google/protobuf/descriptor.proto"),
                                      string_of("package google.protobuf; message FieldOptions {}"
                                                "message MessageOptions {}")},
                                     {string_of("o"), string_of(DEFINITIONS)},
                                     {{}, {text.data(), text.size()}}};

        if (PROTOBUF_RULES.parse(files, 3, strict, &parsed, &problem) != STATUS_OK) {
            fail_msg("%s: %s", problem.text, text.c_str());
        }
    }

    ~Schema() { PROTOBUF_RULES.destroy(parsed); }

    std::string print(schema_form form)
    {
        buffer out = {};

        assert_int_equal(PROTOBUF_RULES.print(parsed, form, &out, &problem), STATUS_OK);
        std::string text(out.data, out.data + out.size);

        buffer_deinit(&out);
        return text;
    }
};

// Removes the one difference that the layout makes, which moves oneofs after the other fields.
void sort_fields(gpb::DescriptorProto &message)
{
    std::stable_partition(message.mutable_field()->pointer_begin(), message.mutable_field()->pointer_end(),
                          [](const auto *field) { return !field->has_oneof_index() || field->proto3_optional(); });
    for (auto &nested : *message.mutable_nested_type()) {
        sort_fields(nested);
    }
}

struct Compiled {
    gpb::DescriptorPool pool{gpb::DescriptorPool::generated_pool()};
    gpb::DynamicMessageFactory factory;
    const gpb::FileDescriptor *file = nullptr;
    gpb::FileDescriptorProto proto;

    explicit Compiled(const std::string &text)
    {
        assert_non_null(gpb::FileDescriptorProto::descriptor()); // loads descriptor.proto
        add("o", DEFINITIONS);
        add("test", text);
        file->CopyTo(&proto);
        file->CopyJsonNameTo(&proto);
    }

    void add(const char *name, const std::string &text)
    {
        gpb::io::ArrayInputStream input(text.data(), static_cast<int>(text.size()));
        gpb::io::Tokenizer tokens(&input, nullptr);
        gpb::FileDescriptorProto source;
        struct arena arena;
        struct bytes bytes;

        arena_init(&arena, SIZE_MAX);
        assert_true(base64_read({text.data(), text.size()}, &arena, &bytes) == STATUS_OK
                        ? source.ParseFromArray(bytes.data, static_cast<int>(bytes.size))
                        : gpb::compiler::Parser().Parse(&tokens, &source));
        arena_deinit(&arena);
        source.set_name(name);
        file = pool.BuildFile(source);
        assert_non_null(file);
    }

    // With the custom options decoded, since their encoding is not unique.
    std::string dump()
    {
        gpb::FileDescriptorProto copy = proto;
        std::string text;

        sort_fields(*copy.mutable_message_type(0));
        const std::string bytes = copy.SerializeAsString();
        gpb::io::CodedInputStream input(bytes_of(bytes.data(), bytes.size()).data, static_cast<int>(bytes.size()));

        input.SetExtensionRegistry(&pool, &factory);
        assert_true(copy.ParseFromCodedStream(&input) && gpb::TextFormat::PrintToString(copy, &text));
        return text;
    }

    std::unique_ptr<gpb::Message> create()
    {
        return std::unique_ptr<gpb::Message>(factory.GetPrototype(file->message_type(0))->New());
    }
};

std::string base64_of(const gpb::Message &message)
{
    const std::string bytes = message.SerializeAsString();
    buffer out = {};

    base64_append(&out, bytes_of(bytes.data(), bytes.size()));
    std::string text(out.data, out.data + out.size);

    buffer_deinit(&out);
    return text;
}

void expect_equal(const std::string &a, const std::string &b)
{
    assert_string_equal(a.c_str(), b.c_str());
}

std::string positions(const Compiled &compiled)
{
    std::string names;

    for (const auto &nested : compiled.proto.message_type(0).nested_type()) {
        names += nested.options().map_entry() ? "map " : nested.name() + " ";
    }
    return names;
}

void printed_forms_compile_to_the_same_descriptor(void ** /* state */)
{
    for (unsigned seed = 0; seed < 60; seed++) {
        const std::string text = Generator{seed, 0}.file();
        Compiled original(text);

        for (const std::string &sent : {text, base64_of(original.proto)}) {
            Schema schema(sent, true);
            const std::string stored = schema.print(SCHEMA_FORM_STORED);
            const std::string normalized = schema.print(SCHEMA_FORM_NORMALIZED);
            Schema again(stored);

            expect_equal(Compiled(again.print(SCHEMA_FORM_SERIALIZED_IN_PLACE)).dump(), original.dump());
            expect_equal(again.print(SCHEMA_FORM_STORED), stored);
            expect_equal(again.print(SCHEMA_FORM_IDENTITY), Schema(text).print(SCHEMA_FORM_IDENTITY));
            expect_equal(positions(Compiled(Schema(normalized).print(SCHEMA_FORM_SERIALIZED_IN_PLACE))),
                         positions(original));
            // A descriptor's text may declare entries as messages, which newer compilers refuse.
            if (sent == text) {
                expect_equal(Compiled(stored).dump(), original.dump());
                expect_equal(Schema(normalized).print(SCHEMA_FORM_NORMALIZED), normalized);
            }
        }
    }
}

void a_built_in_file_can_be_registered(void ** /* state */)
{
    gpb::FileDescriptorProto file;

    gpb::FileDescriptorProto::descriptor()->file()->CopyTo(&file);
    assert_contains(Schema(base64_of(file), true).print(SCHEMA_FORM_STORED).c_str(), "message FileOptions {");
}

// In the text format.
std::string generate_message(const gpb::Descriptor &type, std::mt19937 &random)
{
    std::string text;

    for (int i = 0; i < type.field_count(); i++) {
        const Field &field = *type.field(i);

        if (field.is_required() || random() % 3 > 0) {
            text += std::to_string(field.number());
            if (field.message_type() != nullptr) {
                text += " {" + generate_message(*field.message_type(), random) + "} ";
            } else {
                text += field.cpp_type() == Field::CPPTYPE_STRING ? ": 'text' " : ": 1 ";
            }
        }
    }
    return text;
}

// The reader must also have a value in each field that was written and that it knows.
void expect_readable(Compiled &reader, Compiled &writer, std::mt19937 &random)
{
    const auto written = writer.create();
    const auto read = reader.create();
    gpb::TextFormat::Parser parser;
    std::vector<const Field *> sent, received;

    parser.AllowFieldNumber(true);
    assert_true(parser.MergeFromString(generate_message(*written->GetDescriptor(), random), written.get()));
    assert_true(read->ParseFromString(written->SerializeAsString()));
    written->GetReflection()->ListFields(*written, &sent);
    read->GetReflection()->ListFields(*read, &received);
    for (const Field *field : sent) {
        const Field *known = read->GetDescriptor()->FindFieldByNumber(field->number());

        assert_true(known == nullptr || std::count(received.begin(), received.end(), known) == 1);
    }
}

void compatible_readers_read_generated_messages(void ** /* state */)
{
    int compatible = 0;

    for (unsigned seed = 0; seed < 400; seed++) {
        const std::string texts[] = {Generator{seed, 0}.file(), Generator{seed, 1 + seed % 5}.file()};
        schema_comparison comparison = {};
        schema_problem problem;
        std::mt19937 random(seed);

        assert_int_equal(
            PROTOBUF_RULES.compare(Schema(texts[0]).parsed, Schema(texts[1]).parsed, &comparison, &problem), STATUS_OK);
        if (comparison.count == 0) {
            Compiled reader(texts[0]), writer(texts[1]);

            for (int i = 0; i < 10; i++) {
                expect_readable(reader, writer, random);
            }
            compatible++;
        }
    }
    assert_in_range(compatible, 60, 340);
}

} // namespace

int main()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(printed_forms_compile_to_the_same_descriptor),
        cmocka_unit_test(a_built_in_file_can_be_registered),
        cmocka_unit_test(compatible_readers_read_generated_messages),
    };

    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
