// See protobuf_rules.h.
#include "common/schema/protobuf/tree.h"

extern "C" {
#include "common/base/base64.h"
#include "common/schema/protobuf/protobuf.h"
#include "common/schema/protobuf/protobuf_rules.h"
}

#include <memory>

namespace proto {
namespace {

template <typename Work> enum status attempt(schema_problem *problem, Work work)
{
    return guarded(problem, [&] {
        try {
            work();
            return STATUS_OK;
        } catch (const Failure &failure) {
            *problem = failure.problem;
            return failure.status;
        }
    });
}

// libprotobuf checks the messages and enums here.
void check_decodable(std::vector<schema_file> files)
{
    schema_problem problem = {};
    void *model = nullptr;

    files.back().name = string_of(""); // or it could not import a file of its own name
    const enum status status = PROTOBUF_FORMAT.parse(files.data(), files.size(), &model, &problem);

    if (status != STATUS_OK) {
        throw Failure{status, problem};
    }
    PROTOBUF_FORMAT.destroy(model);
}

// The registry stores text, and a descriptor can hold what no text can.
void check_printable(const Tree &tree, std::vector<schema_file> files)
{
    const std::string text = print(tree, SCHEMA_FORM_STORED);

    files.back().text = {text.data(), text.size()};
    if (print(Tree(files.data(), files.size(), true), SCHEMA_FORM_IDENTITY) != print(tree, SCHEMA_FORM_IDENTITY)) {
        tree.file->refuse("has no equivalent .proto text");
    }
    check_decodable(files);
}

enum status parse(const schema_file *files, size_t count, bool strict, void **parsed, schema_problem *problem)
{
    return attempt(problem, [&] {
        auto tree = std::make_unique<Tree>(files, count, strict);

        if (strict) {
            const auto &file = tree->file->as<pb::FileDescriptorProto>();

            if (tree->file->children.empty() && file.dependency().empty() && !file.has_package() &&
                !file.has_options() && file.syntax().empty()) {
                tree->file->refuse("is empty");
            }
            check_decodable({files, files + count});
            validate(*tree);
            if (tree->was_descriptor) {
                check_printable(*tree, {files, files + count});
            }
        }
        *parsed = tree.release();
    });
}

void destroy(void *parsed)
{
    delete static_cast<Tree *>(parsed);
}

enum status print_form(void *parsed, enum schema_form form, buffer *out, schema_problem *problem)
{
    return attempt(problem, [&] {
        const Tree &tree = *static_cast<Tree *>(parsed);

        if (form == SCHEMA_FORM_SERIALIZED || form == SCHEMA_FORM_SERIALIZED_IN_PLACE) {
            const std::string bytes = serialize(tree, form);

            base64_append(out, bytes_of(bytes.data(), bytes.size()));
            return;
        }
        const std::string text = schema_form_is_positions(form) ? describe_positions(tree, form) : print(tree, form);

        if (form == SCHEMA_FORM_STORED || form == SCHEMA_FORM_NORMALIZED) { // printing can take it past a limit
            pb::FileDescriptorProto file;
            const enum status status = Reader(tree.file->name, problem).read({text.data(), text.size()}, &file);

            if (status != STATUS_OK) {
                throw Failure{status, *problem};
            }
        }
        buffer_append(out, text.data(), text.size());
    });
}

enum status compare_trees(void *reader, void *writer, schema_comparison *comparison, schema_problem *problem)
{
    return attempt(problem, [&] { compare(*static_cast<Tree *>(reader), *static_cast<Tree *>(writer), comparison); });
}

// The statements of `all` that `others` lacks.
Statements without(const Statements &all, const Statements &others)
{
    std::set<std::pair<std::string_view, std::string_view>> known;
    Statements rest;
    const auto name_of = [](const Element *element) {
        return std::string_view(element->full_name).substr(element->file->full_name.size());
    };

    for (const auto &[element, text] : others) {
        known.emplace(name_of(element), text);
    }
    for (const auto &[element, text] : all) {
        if (known.count({name_of(element), text}) == 0) {
            rest.emplace_back(element, text);
        }
    }
    return rest;
}

// One short line of `text` that includes its first difference from `other`.
std::string excerpt(const std::string &text, const std::string &other)
{
    const size_t same = std::mismatch(text.begin(), text.end(), other.begin(), other.end()).first - text.begin();
    size_t at = same > 45 ? same - 25 : 0;
    std::string line = at > 0 ? "`..." : "`";

    for (; at < text.size() && line.size() < 65; at++) {
        const char c = text[at] == '\n' ? ' ' : (text[at] & 0x80) != 0 ? '?' : text[at];

        if (c != ' ' || line.back() != ' ') {
            line += c;
        }
    }
    return line + (at < text.size() ? "...`" : "`");
}

// The identities differ.
size_t describe_differences(const Statements &requested, const Statements &registered, std::string &first)
{
    const Statements added = without(requested, registered);
    const Statements removed = without(registered, requested);

    if (added.empty() && removed.empty()) {
        const auto same = [](const auto &a, const auto &b) { return a.second == b.second; };
        const auto moved =
            std::mismatch(requested.begin(), requested.end() - 1, registered.begin(), registered.end(), same).first;

        first = moved->first->title() + " has " + excerpt(moved->second, "") +
                " at another position in the request than in the registry";
        return 1;
    }
    const auto &[element, text] = added.empty() ? removed[0] : added[0];

    first = element->title() + " has " + excerpt(text, "") +
            (added.empty() ? " in the registry, but not in the request" : " in the request, but not in the registry");
    for (const auto &[other, other_text] : removed) {
        if (!added.empty() && other->title() == element->title()) {
            first = element->title() + " has " + excerpt(text, other_text) + " in the request, but " +
                    excerpt(other_text, text) + " in the registry";
            break;
        }
    }
    return std::max(added.size(), removed.size());
}

size_t differences(void *requested, void *registered, schema_problem *first)
{
    size_t count = 0;
    const enum status status = attempt(first, [&] {
        Statements statements[2];
        std::string text;

        if (print(*static_cast<Tree *>(requested), SCHEMA_FORM_IDENTITY, &statements[0]) !=
            print(*static_cast<Tree *>(registered), SCHEMA_FORM_IDENTITY, &statements[1])) {
            count = describe_differences(statements[0], statements[1], text);
            snprintf(first->text, sizeof(first->text), "%s", text.c_str());
        }
    });

    return status == STATUS_OK ? count : SIZE_MAX;
}

} // namespace
} // namespace proto

const struct schema_rules PROTOBUF_RULES = {proto::parse, proto::destroy, proto::print_form, proto::compare_trees,
                                            proto::differences};
