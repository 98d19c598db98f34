/* A parsed Protobuf schema, reduced to what decoding and encoding need. descriptor.cc fills it from libprotobuf's
 * descriptors, and model.c sorts it for look-ups. Names of fields and of enum values need no escaping in JSON. */
#ifndef PROTOBUF_MODEL_H
#define PROTOBUF_MODEL_H

#include "common/schema/format.h"

#define PROTOBUF_NO_ONEOF (-1)
#define PROTOBUF_MEMBER_PADDING 32

/* The values are those of FieldDescriptorProto.Type. */
enum protobuf_type {
    PROTOBUF_DOUBLE = 1,
    PROTOBUF_FLOAT,
    PROTOBUF_INT64,
    PROTOBUF_UINT64,
    PROTOBUF_INT32,
    PROTOBUF_FIXED64,
    PROTOBUF_FIXED32,
    PROTOBUF_BOOL,
    PROTOBUF_STRING,
    PROTOBUF_GROUP,
    PROTOBUF_MESSAGE,
    PROTOBUF_BYTES,
    PROTOBUF_UINT32,
    PROTOBUF_ENUM,
    PROTOBUF_SFIXED32,
    PROTOBUF_SFIXED64,
    PROTOBUF_SINT32,
    PROTOBUF_SINT64,
};

enum protobuf_wire {
    PROTOBUF_WIRE_VARINT,
    PROTOBUF_WIRE_FIXED64,
    PROTOBUF_WIRE_LENGTH,
    PROTOBUF_WIRE_GROUP,
    PROTOBUF_WIRE_GROUP_END,
    PROTOBUF_WIRE_FIXED32,
};

enum protobuf_label {
    PROTOBUF_IMPLICIT, /* no presence: the default value is not written */
    PROTOBUF_OPTIONAL,
    PROTOBUF_REQUIRED,
    PROTOBUF_REPEATED,
    PROTOBUF_MAP, /* the field's message has two fields: the key and the value */
};

/* How a message looks in JSON. It gets a special form only if both its name and its fields are well-known ones. */
enum protobuf_form {
    PROTOBUF_FORM_OBJECT,
    PROTOBUF_FORM_WRAPPER, /* the value of its only field: Int32Value and its like, Struct, ListValue */
    PROTOBUF_FORM_VALUE,
    PROTOBUF_FORM_TIMESTAMP,
    PROTOBUF_FORM_DURATION,
    PROTOBUF_FORM_DECIMAL,
    PROTOBUF_FORM_ANY,
};

struct protobuf_name {
    struct string name;
    int32_t number;
    int32_t rank; /* among equal names or numbers, the lowest wins */
};

struct protobuf_enum {
    struct string name;
    struct protobuf_name *by_number;
    struct protobuf_name *by_name;
    size_t count;
    bool is_null; /* google.protobuf.NullValue, whose value 0 is JSON's null */
};

struct protobuf_field {
    struct string name;
    struct string json_name;
    struct string member;                   /* "name": as printed; at least PROTOBUF_MEMBER_PADDING bytes can be read */
    const struct protobuf_message *message; /* of a message, a group or a map; else NULL */
    const struct protobuf_enum *values;     /* of an enum; else NULL */
    uint32_t number;
    int32_t oneof; /* its index in the message; PROTOBUF_NO_ONEOF also if it has no other member */
    enum protobuf_type type;
    enum protobuf_wire wire; /* of one value */
    enum protobuf_label label;
    bool packed;
};

struct protobuf_message {
    struct string name;            /* with package and enclosing messages */
    struct protobuf_field *fields; /* by number */
    size_t field_count;
    struct protobuf_name *by_name;          /* an entry for both names of each field; `number` is the field's index */
    const struct protobuf_field **expected; /* the fields that are not PROTOBUF_OPTIONAL, by number */
    size_t expected_count;
    struct protobuf_message **nested; /* in the descriptor's order */
    size_t nested_count;
    size_t oneof_count;
    enum protobuf_form form;
    bool is_map_entry;
    bool is_implicit; /* an entry that `map<>` declares: it has no position */
};

struct protobuf_schema {
    struct arena arena;                 /* owns the model */
    struct protobuf_message file;       /* only `nested` is set: the top-level messages of the schema's own file */
    struct protobuf_message **messages; /* of all files, by name */
    size_t message_count;
    struct protobuf_enum **enums;
    size_t enum_count;
    struct buffer stack;   /* scratch memory of one call of the decoder or the encoder */
    struct buffer winners; /* likewise, for oneofs */
};

/* descriptor.cc: fills a schema whose arena is initialized, in any order, except for what protobuf_model_index sets. */
MUST_USE enum status protobuf_model_load(const struct schema_file *files, size_t count, struct protobuf_schema *schema,
                                         struct schema_problem *problem);
/* Sorts the model, and sets `member`, `wire`, `by_name`, `expected`, `form` and `is_null`. */
void protobuf_model_index(struct protobuf_schema *schema);
/* Empties the scratch memory after a call, and frees it if that call has made it large. */
void protobuf_scratch_release(struct protobuf_schema *schema);

/* These return NULL if there is no match. */
const struct protobuf_field *protobuf_field_numbered(const struct protobuf_message *message, uint32_t number);
const struct protobuf_field *protobuf_field_named(const struct protobuf_message *message, struct string name);
const struct protobuf_name *protobuf_value_numbered(const struct protobuf_enum *values, int32_t number);
const struct protobuf_name *protobuf_value_named(const struct protobuf_enum *values, struct string name);
/* The message whose name follows the last slash of an Any's type URL. */
const struct protobuf_message *protobuf_message_of_url(const struct protobuf_schema *schema, struct string url);

/* decode.c and encode.c: as in struct schema_format. */
MUST_USE enum status protobuf_decode(struct protobuf_schema *schema, const struct protobuf_message *message,
                                     struct bytes payload, const struct schema_selection *selection, struct buffer *out,
                                     struct schema_problem *problem);
MUST_USE enum status protobuf_encode(struct protobuf_schema *schema, const struct protobuf_message *message,
                                     const struct json_value *value, struct buffer *out,
                                     struct schema_problem *problem);

#endif
