/* What a serialization format implements. common/schema/codec finds the schemas, resolves their references and handles
 * the framing. Schemas and payloads are untrusted: a format must bound its recursion, memory, time and output.
 *
 * Decoders print one JSON value without white space, with common/json/json_text.h. Encoders read exactly that form,
 * so decoding and encoding again loses nothing. */
#ifndef SCHEMA_FORMAT_H
#define SCHEMA_FORMAT_H

#include "common/schema/fields.h"
#include "common/schema/framing.h"

/* Nested arrays and objects in a decoded value. A line of an export encloses it, and must still be readable. */
#define SCHEMA_DEPTH_MAX (JSON_DEPTH_MAX - 4)
/* Bytes of a decoded value and of an encoded payload. It may be checked after each item, and so be exceeded by one. */
#define SCHEMA_OUTPUT_MAX (16U << 20)
/* A schema and all that it refers to, directly or not. */
#define SCHEMA_FILES_MAX 256

#define SCHEMA_SELECTION_MAX 32

/* The members of a value's outermost object that a reader needs. */
struct schema_selection {
    struct string names[SCHEMA_SELECTION_MAX];
    size_t count; /* 0: the whole value is needed */
    /* Debezium's dates and times are printed as text, except in fields with these names, at any depth. */
    bool marked_times;
    struct string numbers[SCHEMA_SELECTION_MAX];
    size_t number_count;
};

/* NULL selects everything. */
static inline bool schema_selects(const struct schema_selection *selection, struct string name)
{
    for (size_t i = 0; selection != NULL && i < selection->count; i++) {
        if (string_equal(selection->names[i], name)) {
            return true;
        }
    }
    return selection == NULL || selection->count == 0;
}

struct schema_file {
    struct string name; /* as in struct schema_reference; may be empty for the last file */
    struct string text;
};

/* Every error is STATUS_INVALID, STATUS_TOO_LARGE or STATUS_UNSUPPORTED, with a problem that names the place, for
 * example the field. After an error the caller discards what was appended to `out`. A parsed schema is used by one
 * thread, and may keep scratch memory. */
struct schema_format {
    /* The last of `count` files is the schema. The others are its references, each name once. Those from a registry
     * follow the files that they refer to; those from a user may be in any order. The files are borrowed only for the
     * call. */
    enum status (*parse)(const struct schema_file *files, size_t count, void **parsed, struct schema_problem *problem);
    void (*destroy)(void *parsed);
    /* Protobuf only, else NULL. Finds a message by its full name, or by its simple name if that is unique. An empty
     * name stands for the first message. */
    enum status (*find_message)(void *parsed, struct string name, struct message_indexes *indexes,
                                struct schema_problem *problem);
    /* The full name of the record or message, which lives as long as `parsed`; null if it has none. Here and below,
     * formats other than Protobuf ignore `indexes`. */
    struct string (*name)(void *parsed, const struct message_indexes *indexes);
    /* Appends the JSON of `payload`, which has no framing. Bytes that are left over are an error. Members that are not
     * selected may be left out, and their contents are then not checked. */
    enum status (*decode)(void *parsed, const struct message_indexes *indexes, struct bytes payload,
                          const struct schema_selection *selection, struct buffer *out, struct schema_problem *problem);
    /* Appends the payload without framing. A member that the schema lacks is an error. */
    enum status (*encode)(void *parsed, const struct message_indexes *indexes, const struct json_value *value,
                          struct buffer *out, struct schema_problem *problem);
    /* Appends a struct schema_field for each field. The names live as long as `parsed`. */
    void (*list_fields)(void *parsed, const struct message_indexes *indexes, struct buffer *out);
};

#endif
