/* A schema for the registry: all that its files declare, with resolved names. libprotobuf's pool cannot serve for this,
 * because it refuses much that registries hold, and differently in each version. C++ only; functions throw Failure. */
#ifndef PROTOBUF_TREE_H
#define PROTOBUF_TREE_H

#include "common/schema/protobuf/reader.h"

extern "C" {
#include "common/schema/rules.h"
}

#include <algorithm>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <vector>

namespace proto {

struct Failure {
    enum status status;
    schema_problem problem;
};

struct Option {
    enum Kind { WORD, QUOTED, MESSAGE, LIST, PATH }; // in `(a).b = 1`, (a) is a PATH whose one member is b

    std::string name; // an extension's includes its parentheses or brackets
    Kind kind;
    std::string text; // of a WORD, which may be a number, or the unescaped bytes of a QUOTED value
    std::vector<Option> members;
};
using Options = std::vector<Option>;

enum class Kind { PACKAGE, FILE, MESSAGE, FIELD, EXTENSION, ONEOF, RANGE, ENUM, VALUE, SERVICE, METHOD };

struct Element;
using Elements = std::vector<const Element *>;
using Ranges = std::vector<std::pair<int64_t, int64_t>>; // both ends are included

struct TypeName {
    std::string written;
    const Element *element = nullptr; // null for a scalar, and for an unknown type of a stored schema

    std::string absolute() const;
};

struct Element {
    Kind kind = Kind::PACKAGE;
    int number = 0; // of a field, an extension or a value
    std::string name;
    std::string full_name;    // with a leading dot; a file has its package's
    Element *scope = nullptr; // the enclosing element; at the top of a file, and for the file, the package
    const Element *file = nullptr;
    pb::Message *descriptor = nullptr; // has absolute type names and encoded options
    Elements children;                 // a oneof's are also its message's
    std::map<std::string, Element *> named;
    std::map<int, const Element *> numbered; // fields or values
    TypeName type;                           // of a field or an extension; a method's request
    TypeName target;                         // what an extension extends; a method's response
    const Element *oneof = nullptr;          // not that of a proto3 optional
    bool is_implicit = false;                  // an entry that `map<>` declares
    Options written;
    Options canonical; // equal for all spellings

    template <typename Descriptor> const Descriptor &as() const { return *static_cast<Descriptor *>(descriptor); }
    const Field &field() const { return as<Field>(); }
    bool proto3() const { return file->as<pb::FileDescriptorProto>().syntax() == "proto3"; }
    bool repeated() const { return field().label() == Field::LABEL_REPEATED; }
    bool is_map_entry() const { return as<pb::DescriptorProto>().options().map_entry(); }
    bool is_like_map() const; // a map field, or a list of entries that could be one
    Elements all(Kind wanted) const;
    const Element *find(const std::string &path) const; // relative, without looking at outer scopes
    const Element *find(int wanted) const;
    Ranges reserved_ranges() const; // of a message or an enum
    std::vector<std::string> reserved_names() const;
    Ranges extension_ranges() const;
    std::string type_text() const; // a field's scalar type, or the absolute name
    std::string title() const;     // such as "the field shop.Order.id"
    [[noreturn]] void refuse(const std::string &predicate, enum status status = STATUS_INVALID) const;
};

class Tree {
public:
    Element root;
    const Element *file = nullptr; // the last
    bool was_descriptor = false;
    bool was_javas_descriptor = false;
    std::set<std::string> missing_imports; // of all files; they may be imported only for their options
    std::pair<const Element *, std::string> undefined; // the first user of a type that is not defined, and its name
    std::map<std::string, std::map<int, const Element *>> extensions; // by the extended message's full name

    // `strict` refuses unknown types, repeated names and wrong option values in the last file.
    Tree(const schema_file *files, size_t count, bool strict);
    Tree(const Tree &) = delete;
    Tree &operator=(const Tree &) = delete;

    // Finds the extension, or else the message or enum, that `name` means in the declaration of `user`. May be null.
    const Element *resolve(const Element &user, const std::string &name, bool extension) const;
    // The field or extension with this number, or null.
    const Element *member(const Element &message, int number) const;
    [[noreturn]] void refuse_undefined(const Element &user, const std::string &type) const;
    // Whether the field is one of descriptor.proto's own options.
    bool is_standard(const Element &field) const;
    // Accounts for memory, which can grow faster than the text because names become absolute.
    void spend(size_t size);

private:
    friend struct Builder;
    Element standard_; // the root of the standard options, since a schema may bring its own descriptor.proto
    std::deque<Element> elements_;
    std::deque<pb::FileDescriptorProto> descriptors_;
    std::map<std::string, const Element *> files_;                  // null while its imports are loaded
    std::map<const Element *, std::set<const Element *>> visible_;  // files, by the file that can use their names
    std::map<const Element *, std::set<const Element *>> exported_; // a file and its public imports
    size_t spent_ = 0;
};

// options.cc
using Uninterpreted = pb::RepeatedPtrField<pb::UninterpretedOption>;
// Sets the element's options from `message`, whose definition is `type`, and replaces its `uninterpreted` by their
// encoding.
void interpret_options(Tree &tree, Element &element, const Element &type, pb::Message &message,
                       Uninterpreted &uninterpreted, bool strict);
// The field's default in its canonical spelling; nothing if it does not fit the type.
std::optional<Option> default_of(const Element &field);
// Null if there is none.
const Option *find_option(const Options &options, const char *name);

// validate.cc: refuses what compilers refuse in the parts of the last file that decoding ignores. Needs `strict`.
void validate(const Tree &tree);

// positions.cc. A record names its message by its position among those that the text declares.
// Whether the text of this form declares every entry of a map by `map<>`.
bool folds_all_entries(const Tree &tree, enum schema_form form);
// The entries of the message's maps that any other text declares as messages.
std::set<const Element *> entries_to_declare(const Element &message);
// The forms for which schema_form_is_positions holds.
std::string describe_positions(const Tree &tree, enum schema_form form);
// The forms SERIALIZED and SERIALIZED_IN_PLACE, without base64.
std::string serialize(const Tree &tree, enum schema_form form);

// printer.cc: any other form. It can also list the printed statements, each with the element that it is about.
using Statements = std::vector<std::pair<const Element *, std::string>>;
std::string print(const Tree &tree, enum schema_form form, Statements *statements = nullptr);

// compatibility.cc
void compare(const Tree &reader, const Tree &writer, schema_comparison *comparison);

} // namespace proto

#endif
