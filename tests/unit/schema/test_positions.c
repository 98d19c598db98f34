/* A record names its Protobuf message by position. Over generated files with maps and nested messages in any order,
 * the position that each of Confluent's clients writes must name the same message for each reader.
 *
 * The clients are modelled after their sources, of version 8.2 for Java:
 *   - Python sends its descriptor and counts in it. It reads by the descriptor that the registry returns.
 *   - Java sends a text in which each entry is a message, and counts the `message` blocks: of the registry's response
 *     if it registers or uses the latest version, else of its own text. With normalize.schemas it skips the entries. It
 *     reads by the blocks of the returned text.
 *   - A DynamicMessage of Java has the entries of `map<>` fields last, and spells their names with a small letter. */
#include "tests/unit/schema/registry_requests.h"

#include "common/base/base64.h"
#include "common/base/prng.h"
#include "common/base/varint.h"
#include "common/schema/protobuf/protobuf.h"

#include <stdlib.h>

#define NODES_MAX 128
#define CHILDREN_MAX 4
#define DEPTH_MAX 3

/* A file, a message or the entry of a map. Messages have the same field, so no payload tells them apart. */
struct node {
    char name[16];
    const struct node *parent;
    struct node *children[2 * CHILDREN_MAX];
    size_t count;
    bool is_entry;
};

struct tree {
    struct node nodes[NODES_MAX];
    size_t count;
};

enum spelling { SOURCE_FILE, JAVA_GENERATED, JAVA_DYNAMIC, DESCRIPTOR };

struct writer_kind {
    const char *route; /* after the subject; NULL: it uses the latest version */
    enum spelling spelling;
    bool counts_in_response;
    bool skips_entries;
};

static const struct writer_kind WRITERS[] = {
    {"/versions", DESCRIPTOR, false, false},
    {"/versions?normalize=true", DESCRIPTOR, false, false},
    {"", DESCRIPTOR, false, false},
    {"/versions", JAVA_GENERATED, true, false},
    {"/versions?normalize=true", JAVA_GENERATED, true, true},
    {"", JAVA_GENERATED, false, false},
    {"?normalize=true", JAVA_GENERATED, false, true},
    {NULL, JAVA_GENERATED, true, false},
    {"/versions", JAVA_DYNAMIC, true, false},
    {"", JAVA_DYNAMIC, false, false},
    {"/versions", SOURCE_FILE, true, false}, /* a pipeline, and Java's console producer */
    {"", SOURCE_FILE, false, false},
};

static struct node *node_add(struct tree *tree, struct node *parent)
{
    assert_true(tree->count < NODES_MAX && (parent == NULL || parent->count < ARRAY_COUNT(parent->children)));
    struct node *node = &tree->nodes[tree->count++];

    *node = (struct node){.parent = parent};
    if (parent != NULL) {
        parent->children[parent->count++] = node;
    }
    return node;
}

static void generate(struct tree *tree, struct node *parent, int depth, uint64_t *seed)
{
    for (size_t left = depth == 0 ? 1 + prng_splitmix(seed) % 2 : prng_splitmix(seed) % (CHILDREN_MAX + 1); left > 0;
         left--) {
        struct node *node = node_add(tree, parent);

        node->is_entry = depth > 0 && prng_splitmix(seed) % 5 < 2;
        snprintf(node->name, sizeof(node->name), node->is_entry ? "F%uEntry" : "M%u", (unsigned)tree->count % 1000);
        if (!node->is_entry && depth + 1 < DEPTH_MAX) {
            generate(tree, node, depth + 1, seed);
        }
    }
}

static void append_full_name(const struct node *node, struct buffer *out)
{
    if (node->parent != NULL) {
        append_full_name(node->parent, out);
    }
    buffer_append_format(out, ".%s", node->parent != NULL ? node->name : "p");
}

static int field_number(const struct node *entry)
{
    return (int)strtol(entry->name + 1, NULL, 10);
}

static void write_text(const struct node *node, enum spelling spelling, struct buffer *out)
{
    for (size_t i = 0; spelling != SOURCE_FILE && i < node->count; i++) {
        const int number = field_number(node->children[i]);

        if (node->children[i]->is_entry) {
            buffer_append_format(out, "repeated ");
            append_full_name(node, out);
            buffer_append_format(out, ".%c%dEntry f%d = %d;\n", spelling == JAVA_DYNAMIC ? 'f' : 'F', number, number,
                                 number);
        }
    }
    for (size_t i = 0; i < (spelling == JAVA_DYNAMIC ? 2 : 1) * node->count; i++) {
        const struct node *child = node->children[i % node->count];
        const int number = field_number(child);

        if (spelling == JAVA_DYNAMIC && child->is_entry != (i >= node->count)) {
            continue;
        }
        if (!child->is_entry) {
            buffer_append_format(out, "message %s {\nstring text = 1;\n", child->name);
            write_text(child, spelling, out);
            buffer_append_format(out, "}\n");
        } else if (spelling == SOURCE_FILE) {
            buffer_append_format(out, "map<string, string> f%d = %d;\n", number, number);
        } else {
            buffer_append_format(out, "message %c%dEntry {\noption map_entry = true;\nstring key = 1;\n"
                                      "string value = 2;\n}\n", spelling == JAVA_DYNAMIC ? 'f' : 'F', number);
        }
    }
}

static void put_number(struct buffer *out, uint64_t number)
{
    uint8_t *at = buffer_reserve(out, VARINT64_SIZE_MAX);

    out->size += varint_write(at, number);
}

static void put_bytes(struct buffer *out, unsigned field, const void *data, size_t size)
{
    put_number(out, field << 3 | 2);
    put_number(out, size);
    buffer_append(out, data, size);
}

/* A FieldDescriptorProto: a string, or a list of `entry`. */
static void put_field(struct buffer *out, const char *name, int number, const struct node *entry)
{
    struct buffer field = {0};
    struct buffer type = {0};

    put_bytes(&field, 1, name, strlen(name));
    buffer_append(&field, "\x18", 1);
    put_number(&field, (uint64_t)number);
    buffer_append(&field, entry != NULL ? "\x20\x03\x28\x0b" : "\x20\x01\x28\x09", 4);
    if (entry != NULL) {
        append_full_name(entry, &type);
        put_bytes(&field, 6, type.data, type.size);
    }
    put_bytes(out, 2, field.data, field.size);
    buffer_deinit(&field);
    buffer_deinit(&type);
}

static void put_messages(const struct node *parent, struct buffer *out)
{
    for (size_t i = 0; i < parent->count; i++) {
        const struct node *node = parent->children[i];
        struct buffer message = {0};

        put_bytes(&message, 1, node->name, strlen(node->name));
        put_field(&message, node->is_entry ? "key" : "text", 1, NULL);
        if (node->is_entry) {
            put_field(&message, "value", 2, NULL);
            put_bytes(&message, 7, "\x38\x01", 2);
        }
        for (size_t k = 0; k < node->count; k++) {
            char name[16];

            snprintf(name, sizeof(name), "f%d", field_number(node->children[k]));
            if (node->children[k]->is_entry) {
                put_field(&message, name, field_number(node->children[k]), node->children[k]);
            }
        }
        put_messages(node, &message);
        put_bytes(out, parent->parent == NULL ? 4 : 3, message.data, message.size);
        buffer_deinit(&message);
    }
}

static const char *spell(struct memory_registry *registry, const struct tree *tree, enum spelling spelling)
{
    struct buffer bytes = {0};
    struct buffer out = {0};

    if (spelling == DESCRIPTOR) {
        put_bytes(&bytes, 1, "p.proto", strlen("p.proto"));
        put_bytes(&bytes, 2, "p", 1);
        put_messages(tree->nodes, &bytes);
        put_bytes(&bytes, 12, "proto3", strlen("proto3"));
        base64_append(&out, buffer_bytes(&bytes));
    } else {
        buffer_append_format(&out, "syntax = 'proto3';\npackage p;\n");
        write_text(tree->nodes, spelling, &out);
    }
    const char *text = memory_registry_keep(registry, buffer_bytes(&out)).data;

    buffer_deinit(&bytes);
    buffer_deinit(&out);
    return text;
}

/* The `message` blocks of a text that has one statement in each line. */
static void read_blocks(const char *text, struct tree *tree)
{
    tree->count = 0;
    struct node *node = node_add(tree, NULL);

    for (const char *line = text; *line != 0; line = strchr(line, '\n') + 1) {
        line += strspn(line, " ");
        if (strncmp(line, "message ", strlen("message ")) == 0) {
            const char *name = line + strlen("message ");

            node = node_add(tree, node);
            snprintf(node->name, sizeof(node->name), "%.*s", (int)strcspn(name, " "), name);
        }
        node->is_entry |= strncmp(line, "option map_entry = true", strlen("option map_entry = true")) == 0;
        if (*line == '}') {
            node = &tree->nodes[node->parent - tree->nodes];
        }
    }
}

static uint64_t take_number(struct bytes *in)
{
    uint64_t number = 0;

    for (unsigned shift = 0;; shift += 7) {
        assert_true(in->size > 0 && shift < 64);
        const uint8_t byte = *in->data;

        *in = bytes_of(in->data + 1, in->size - 1);
        number |= (uint64_t)(byte & 0x7f) << shift;
        if (byte < 0x80) {
            return number;
        }
    }
}

/* The nested messages of a FileDescriptorProto or a DescriptorProto. */
static void read_descriptor(struct bytes in, struct tree *tree, struct node *node)
{
    while (in.size > 0) {
        const uint64_t tag = take_number(&in);
        const uint64_t value = take_number(&in);
        const struct bytes contents = bytes_of(in.data, (tag & 7) == 2 ? value : 0);

        assert_true(contents.size <= in.size);
        in = bytes_of(in.data + contents.size, in.size - contents.size);
        if (tag >> 3 == 1) {
            snprintf(node->name, sizeof(node->name), "%.*s", (int)contents.size, (const char *)contents.data);
        } else if (tag >> 3 == (node->parent == NULL ? 4 : 3)) {
            read_descriptor(contents, tree, node_add(tree, node));
        }
    }
}

static struct message_indexes position_of(const struct tree *tree, const char *name, bool skips_entries)
{
    struct message_indexes indexes = {0};
    const struct node *node = tree->nodes + 1;

    while (strcmp(node->name, name) != 0) {
        assert_true(++node < tree->nodes + tree->count);
    }
    for (const struct node *each = node; each->parent != NULL; each = each->parent) {
        indexes.count++;
    }
    for (size_t level = indexes.count; node->parent != NULL; node = node->parent) {
        level--;
        for (size_t i = 0; node->parent->children[i] != node; i++) {
            indexes.at[level] += !(skips_entries && node->parent->children[i]->is_entry);
        }
    }
    return indexes;
}

static const char *name_at(const struct tree *tree, const struct message_indexes *indexes)
{
    const struct node *node = tree->nodes;

    for (size_t i = 0; i < indexes->count; i++) {
        if (indexes->at[i] >= node->count) {
            return "no message";
        }
        node = node->children[indexes->at[i]];
    }
    return node->name;
}

static const char *fetch(struct memory_registry *registry, int id, const char *query)
{
    const char *target = arena_format(&registry->arena, "/schemas/ids/%d%s", id, query).data;

    return text_member(registry, request(registry, "GET", target, ""), "schema");
}

/* `counted` is the tree in which the writer counts. */
static void check_readers(struct memory_registry *registry, int id, const struct tree *counted, bool skips_entries)
{
    const char *text = fetch(registry, id, "");
    struct tree java;
    struct tree python = {.count = 0};
    struct schema_problem problem;
    struct bytes descriptor;
    void *decoder;

    read_blocks(text, &java);
    assert_int_equal(base64_read(string_of(fetch(registry, id, "?format=serialized")), &registry->arena, &descriptor),
                     STATUS_OK);
    read_descriptor(descriptor, &python, node_add(&python, NULL));
    assert_int_equal(PROTOBUF_FORMAT.parse(&(struct schema_file){.text = string_of(text)}, 1, &decoder, &problem),
                     STATUS_OK);
    for (size_t i = 1; i < counted->count; i++) {
        const char *name = counted->nodes[i].name;
        struct message_indexes written = position_of(counted, name, skips_entries);
        struct message_indexes own;
        struct string scope;

        if (counted->nodes[i].is_entry) {
            continue;
        }
        assert_string_equal(name_at(&java, &written), name);
        assert_string_equal(name_at(&python, &written), name);
        (void)protobuf_settle_indexes(decoder, bytes_of("\x0a\x01x", 3), STRING_NULL, &written);
        assert_true(schema_name_split(PROTOBUF_FORMAT.name(decoder, &written), '.', string_of(name), &scope));
        /* What `produce --encode` writes. */
        assert_int_equal(PROTOBUF_FORMAT.find_message(decoder, string_of(name), &own, &problem), STATUS_OK);
        assert_string_equal(name_at(&java, &own), name);
    }
    PROTOBUF_FORMAT.destroy(decoder);
}

/* Returns whether the writer has got an id. Only a look-up may fail, and not after the same schema's registration. */
static bool write_all_messages(struct memory_registry *registry, const struct tree *file,
                               const struct writer_kind *writer)
{
    const char *sent = spell(registry, file, writer->spelling);
    const struct json_value *response =
        writer->route != NULL
            ? post(registry, arena_format(&registry->arena, "s%s", writer->route).data, "PROTOBUF", sent, "")
            : request(registry, "GET", "/subjects/s/versions/latest", "");
    struct tree blocks;

    if (registry->status != 200) {
        assert_int_equal(registry->status, 404);
        assert_true(writer->route == NULL || writer->route[0] != '/');
        return false;
    }
    if (writer->spelling != DESCRIPTOR) {
        read_blocks(writer->counts_in_response ? text_member(registry, response, "schema") : sent, &blocks);
    }
    check_readers(registry, schema_member_int32(response, "id"), writer->spelling == DESCRIPTOR ? file : &blocks,
                  writer->skips_entries);
    return true;
}

static void every_position_names_one_message_for_all_clients(void **state UNUSED)
{
    int looked_up = 0;

    for (uint64_t round = 0; round < 40; round++) {
        struct memory_registry registry;
        struct tree file = {.count = 0};
        uint64_t seed = round;

        memory_registry_init(&registry);
        generate(&file, node_add(&file, NULL), 0, &seed);
        for (int i = 0; i < 8; i++) {
            const struct writer_kind *writer = &WRITERS[prng_splitmix(&seed) % ARRAY_COUNT(WRITERS)];

            looked_up += write_all_messages(&registry, &file, writer) && writer->route != NULL &&
                         writer->route[0] != '/';
            if (writer->route != NULL && writer->route[0] == '/' && writer->spelling != DESCRIPTOR) {
                struct writer_kind later = *writer;

                later.route += strlen("/versions");
                later.counts_in_response = false;
                assert_true(write_all_messages(&registry, &file, &later));
            }
        }
        /* Only the positions tell versions apart, and there are two ways to count. */
        assert_in_range(schema_table_count(registry.table), 0, 2);
        memory_registry_deinit(&registry);
    }
    assert_true(looked_up > 40);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(every_position_names_one_message_for_all_clients)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
