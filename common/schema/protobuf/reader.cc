// See reader.h.
#include "common/schema/protobuf/reader.h"

#include "common/schema/protobuf/spellings.h"

extern "C" {
#include "common/base/base64.h"
}

#include <google/protobuf/compiler/parser.h>

#include <algorithm>
#include <map>
#include <memory>
#include <utility>
#include <vector>

namespace proto {
namespace {

// Limits of one file. A registry stores a schema in one record, so real ones have less than a megabyte.
const size_t BRACES_MAX = 64;
// The parser takes cubic time for optional fields of one name. A few are left to the library, which reports them.
const int NAMESAKES_MAX = 32;
const size_t TOKENS_MAX = 500000;
const size_t DESCRIPTOR_SIZE_MAX = 1U << 20;
const size_t RANGES_WITH_OPTIONS_MAX = 8;

const struct {
    const char *path;
    const char *text;
} BUILT_IN[] = {
#include "common/schema/protobuf/imports.inc"
#include "google_protobuf.inc"
};

// A text that ends within one small block after an error. The parser must not go on: when it recovers from errors, it
// recurses more deeply than the braces are nested.
struct Input : pb::io::ZeroCopyInputStream {
    pb::io::ArrayInputStream blocks;
    const enum status &status;

    Input(string text, const enum status &watched)
        : blocks(text.data, static_cast<int>(text.size), 256), status(watched)
    {
    }

    bool Next(const void **data, int *size) override { return status == STATUS_OK && blocks.Next(data, size); }
    void BackUp(int count) override { blocks.BackUp(count); }
    bool Skip(int count) override { return blocks.Skip(count); }
    int64_t ByteCount() const override { return blocks.ByteCount(); }
};

// Finds the offsets of a text's tokens, in their order, by counting lines and columns as the tokenizer does.
struct Cursor {
    string text;
    size_t offset = 0;
    int line = 0;
    int column = 0;

    size_t advance(const pb::io::Tokenizer::Token &token)
    {
        for (; offset < text.size && (line < token.line || column < token.column); offset++) {
            column += text.data[offset] == '\t' ? 8 - column % 8 : 1;
            if (text.data[offset] == '\n') {
                line++;
                column = 0;
            }
        }
        return offset;
    }
};

// The parser copies the options of an `extensions` statement to each of its ranges, which takes quadratic memory.
struct RangeCounter {
    size_t ranges = 0; // 0 outside of such a statement

    // Returns false if options begin after too many ranges.
    bool accepts(const std::string &token, bool begins_statement)
    {
        if (begins_statement) {
            ranges = token == "extensions" ? 1 : 0;
        } else if (ranges > 0 && token == ",") {
            ranges++;
        }
        return token != "[" || std::exchange(ranges, 0) <= RANGES_WITH_OPTIONS_MAX;
    }
};

} // namespace

string built_in(const std::string &path)
{
    for (const auto &file : BUILT_IN) {
        if (path == file.path) {
            return string_of(file.text);
        }
    }
    return {};
}

void remove_imports(pb::FileDescriptorProto &file, const std::set<std::string> &paths)
{
    const std::set<int> is_public(file.public_dependency().begin(), file.public_dependency().end());
    const std::set<int> is_weak(file.weak_dependency().begin(), file.weak_dependency().end());
    pb::RepeatedPtrField<std::string> all;
    std::map<std::string, int> kept;

    all.Swap(file.mutable_dependency());
    file.clear_public_dependency();
    file.clear_weak_dependency();
    for (int i = 0; i < all.size(); i++) {
        if (paths.count(all[i]) > 0) {
            continue;
        }
        const auto [place, is_new] = kept.emplace(all[i], file.dependency_size());

        if (is_new) {
            file.add_dependency(all[i]);
        }
        if (is_public.count(i) > 0) {
            file.add_public_dependency(place->second);
        }
        if (is_weak.count(i) > 0) {
            file.add_weak_dependency(place->second);
        }
    }
}

string imported_text(const schema_file *files, size_t count, const std::string &path)
{
    for (size_t i = 0; i + 1 < count; i++) {
        if (string_equal(files[i].name, {path.data(), path.size()})) {
            return files[i].text;
        }
    }
    return built_in(path);
}

// libprotobuf's messages end with a period, and may quote a name that has zero bytes.
enum status Reader::fail(enum status error, std::string what)
{
    if (status == STATUS_OK) {
        std::replace(what.begin(), what.end(), '\0', '?');
        status = schema_fail(problem, error, "%s%s%.*s", path.c_str(), path.c_str()[0] != 0 ? ": " : "",
                             static_cast<int>(what.find_last_not_of('.') + 1), what.c_str());
    }
    return status;
}

void Reader::ON_ERROR(int line, int column, Text what)
{
    if (!strict && what == "Invalid escape sequence in string literal.") {
        return;
    }
    // Karapace prints a proto2 descriptor without the labels of singular fields. The parser takes them as optional.
    if (!strict && what == R"(Expected "required", "optional", or "repeated".)") {
        lacked_labels = true;
        return;
    }
    // Newer parsers stop at the depth that the Simplifier refuses.
    if (what == "Reached maximum recursion limit for nested messages.") {
        refuse_depth();
    }
    fail(STATUS_INVALID,
         "line " + std::to_string(line + 1) + ", column " + std::to_string(column + 1) + ": " + std::string(what));
}

void Reader::ON_ERROR(Text /* file */, Text element, const pb::Message * /* descriptor */,
                      ErrorLocation /* location */, Text what)
{
    fail(STATUS_INVALID, unescape_name(std::string(element.substr(0, 100)) + ": " + std::string(what)));
}

void Reader::refuse_editions()
{
    fail(STATUS_UNSUPPORTED, "Protobuf editions are not supported");
}

void Reader::refuse_depth()
{
    fail(STATUS_TOO_LARGE, "the schema is nested too deeply");
}

// Checks the limits, and returns the text for the parser.
std::string Reader::prepare(string text)
{
    std::string prepared;
    size_t copied = 0;
    Cursor cursor{text};
    Input input(text, status);
    pb::io::Tokenizer tokens(&input, this);
    std::vector<std::map<std::string, int>> scopes(1); // counts the names of optional fields
    RangeCounter ranges;
    bool optional = false;
    size_t statement = 0; // the number of its first token
    bool reserved = false;
    bool after_name = false; // the token before the previous one is a string
    const auto replace = [&](const pb::io::Tokenizer::Token &token, const char *replacement) {
        const size_t offset = std::max(cursor.advance(token), copied);

        prepared.append(text.data + copied, offset - copied).append(replacement);
        copied = std::min(offset + token.text.size(), text.size);
    };

    for (size_t count = 0; tokens.Next(); count++) {
        const std::string &token = tokens.current().text;
        const bool is_name = tokens.current().type == pb::io::Tokenizer::TYPE_STRING;

        if (!ranges.accepts(token, count == statement)) {
            fail(STATUS_TOO_LARGE, "too many extension ranges share their options; split the statement");
        } else if (token == "{") {
            scopes.emplace_back();
        } else if (token == "}" && scopes.size() > 1) {
            scopes.pop_back();
        } else if (token == "=" && optional && ++scopes.back()[tokens.previous().text] > NAMESAKES_MAX) {
            fail(STATUS_INVALID, "a message has several fields named " + tokens.previous().text);
        } else if (count == statement + 1 && token == "map_entry" && tokens.previous().text == "option") {
            replace(tokens.current(), MAP_ENTRY_ALIAS);
        } else if (reserved && tokens.previous().text == "," && is_name != after_name) {
            replace(tokens.previous(), ";reserved "); // Karapace mixes numbers and names, which the parser refuses
        }
        after_name = tokens.previous().type == pb::io::Tokenizer::TYPE_STRING;
        reserved = count == statement ? token == "reserved" : reserved && token != "=" && token != ":";
        statement = token == "{" || token == "}" || token == ";" ? count + 1 : statement;
        optional = token == "optional" || (optional && token != "=");
        if (count == 0 && token == "edition") {
            refuse_editions();
        } else if (scopes.size() > BRACES_MAX) {
            refuse_depth();
        } else if (count == TOKENS_MAX) {
            fail(STATUS_TOO_LARGE, "the schema has more than " + std::to_string(TOKENS_MAX) + " tokens");
        }
    }
    return prepared.append(text.data + copied, text.size - copied);
}

void Reader::read_text(string text, pb::FileDescriptorProto *file)
{
    const std::string prepared = prepare(text);
    Input input({prepared.data(), prepared.size()}, status);
    pb::io::Tokenizer tokens(&input, this);
    pb::compiler::Parser parser;

    parser.RecordErrorsTo(this);
    if (!parser.Parse(&tokens, file) && !(lacked_labels && status == STATUS_OK)) {
        fail(STATUS_INVALID, "the schema does not parse");
    }
}

// The parser refuses each of Java's spellings, so other texts need not pay for the search.
void Reader::read_respelled(string text, pb::FileDescriptorProto *file)
{
    const std::string respelled = respell({text.data, text.size});

    if (respelled != std::string_view(text.data, text.size)) {
        status = STATUS_OK;
        file->Clear();
        read_text({respelled.data(), respelled.size()}, file);
    }
    if (status == STATUS_OK) {
        change_names(*file, unescape_name);
    }
}

void Reader::read_descriptor(struct bytes bytes, pb::FileDescriptorProto *file)
{
    if (bytes.size > DESCRIPTOR_SIZE_MAX) {
        fail(STATUS_TOO_LARGE, "the descriptor has more than " + std::to_string(DESCRIPTOR_SIZE_MAX) + " bytes");
    } else if (!file->ParseFromArray(bytes.data, static_cast<int>(bytes.size))) {
        fail(STATUS_INVALID, "the schema is base64, but not of a FileDescriptorProto");
    } else if (file->syntax() == "editions") {
        refuse_editions();
    } else if (!file->syntax().empty() && file->syntax() != "proto2" && file->syntax() != "proto3") {
        fail(STATUS_INVALID, "the descriptor's syntax is neither proto2 nor proto3");
    }
}

enum status Reader::read(string text, pb::FileDescriptorProto *file)
{
    struct arena arena;
    struct bytes bytes;

    if (text.size > SCHEMA_TEXT_MAX) {
        return fail(STATUS_TOO_LARGE, "the schema is too long");
    }
    if (string_starts_with(text, string_of("\xef\xbb\xbf"))) {
        text = {text.data + 3, text.size - 3};
    }
    while (text.size > 0 && (text.data[text.size - 1] == '\n' || text.data[text.size - 1] == '\r')) {
        text.size--;
    }
    arena_init(&arena, SIZE_MAX);
    const std::unique_ptr<struct arena, void (*)(struct arena *)> owner(&arena, arena_deinit);

    // The text of a declaration is never base64: it has a semicolon or a brace.
    if (base64_read(text, &arena, &bytes) == STATUS_OK) {
        was_descriptor = true;
        read_descriptor(bytes, file);
    } else {
        read_text(text, file);
    }
    if (status == STATUS_INVALID && !was_descriptor) {
        read_respelled(text, file);
    }
    if (status == STATUS_OK) {
        implicit_entries = mark_map_entries(*file, was_descriptor);
    }
    return status;
}

} // namespace proto
