/* A parsed Avro schema, and the functions that the files of this folder share. */
#ifndef SCHEMA_AVRO_TYPES_H
#define SCHEMA_AVRO_TYPES_H

#include "common/base/endian.h"
#include "common/base/map.h"
#include "common/base/varint.h"
#include "common/json/json_text.h"
#include "common/schema/rules.h"

#define AVRO_JSON_KINDS (JSON_OBJECT + 1)
#define AVRO_PATH_SIZE 100
/* At least so many bytes can be read at a member's `json`. */
#define AVRO_SHORT_NAME 32

/* The order is that of AVRO_KIND_NAMES. */
enum avro_kind {
    AVRO_NULL,
    AVRO_BOOLEAN,
    AVRO_INT,
    AVRO_LONG,
    AVRO_FLOAT,
    AVRO_DOUBLE,
    AVRO_BYTES,
    AVRO_STRING,
    AVRO_ARRAY,
    AVRO_MAP,
    AVRO_RECORD,
    AVRO_ENUM,
    AVRO_FIXED,
    AVRO_UNION,
    AVRO_UNDEFINED, /* a name that has been used but not yet defined; none is left in a parsed schema */
};

struct avro_type;
struct avro_walk;

/* A logical type. A converter of an int or long has the first two functions, one of bytes or fixed the others. */
struct avro_logical {
    const char *name;
    void (*print_integer)(const struct avro_logical *logical, int64_t number, struct buffer *out);
    bool (*read_integer)(struct avro_walk *walk, const struct avro_logical *logical, struct string text,
                         int64_t *number);
    bool (*print_bytes)(struct avro_walk *walk, const struct avro_type *type, struct bytes bytes);
    /* Appends the bytes without their length. */
    bool (*read_bytes)(struct avro_walk *walk, const struct avro_type *type, const struct json_value *value,
                       struct buffer *bytes);
    enum avro_kind kind;      /* of the underlying type */
    enum json_kind json_kind; /* of what it prints */
    uint32_t size;            /* that a fixed must have; 0 for any */
    int form;                 /* times: an enum json_time_form */
    int digits;               /* times: of the second's fraction */
};

/* When the decoder prints a union's value as {"BRANCH":value}. */
enum avro_wrap { AVRO_WRAP_NEVER, AVRO_WRAP_NOT_FINITE, AVRO_WRAP_ALWAYS };

struct avro_name {
    struct string space; /* empty if there is none; never null */
    struct string simple;
};

/* What only a registry needs of a named type or a field. */
struct avro_attributes {
    struct avro_name name;
    struct avro_name *aliases; /* each once, in the order of the text */
    size_t alias_count;
    const struct json_value *definition;
    const char *order;              /* of a field; NULL for ascending */
    struct string default_symbol;   /* of an enum; null if it has none */
    struct avro_attributes *fields; /* of a record, parallel to its members */
};

/* A record's field, an enum's symbol or a union's branch. */
struct avro_member {
    struct string name;
    struct string json;                     /* the name in quotes, and a colon unless it is a symbol */
    const struct avro_type *type;           /* NULL for a symbol */
    const struct json_value *default_value; /* of a field; NULL if it has none */
    enum avro_wrap wrap;                    /* of a branch */
};

struct avro_type {
    struct string name;                 /* the full name, or the name of the kind */
    const struct avro_logical *logical; /* may be NULL */
    const struct avro_logical *marked;  /* likewise: what connect.name says in its place */
    const struct avro_type *items;      /* array, map */
    struct avro_member *members;        /* record, enum, union */
    const struct avro_member **sorted;  /* the members by name */
    struct avro_type *next_union;       /* used by the parser */
    size_t file;                        /* the file that defines a named type, or first uses an undefined one */
    size_t first_use;                   /* of an undefined type: the offset in that file */
    enum avro_kind kind;
    uint32_t member_count;
    uint32_t size;     /* fixed */
    int32_t precision; /* decimal */
    int32_t scale;     /* decimal */
    /* Both are NULL in a schema for AVRO_CODING. */
    const struct json_value *definition; /* NULL for a union */
    struct avro_attributes *attributes;  /* record, enum, fixed */
};

union avro_float {
    float number;
    uint32_t bits;
};

union avro_double {
    double number;
    uint64_t bits;
};

enum avro_purpose {
    AVRO_CODING,
    AVRO_REGISTERED, /* keeps the JSON, and so borrows the files */
    AVRO_NEW,        /* also validates the last file */
};

struct avro_schema {
    struct arena arena; /* owns all types */
    const struct avro_type *root;
    struct map names; /* the named types, unless the purpose is AVRO_CODING */
    size_t last_file;
    enum avro_purpose purpose;
};

/* The state that decoding and encoding share. Their functions return false after an error. */
struct avro_walk {
    struct buffer *out;
    struct schema_problem *problem;
    size_t out_max;            /* the size of `out` at which SCHEMA_OUTPUT_MAX is reached */
    enum status status;        /* of the error */
    int depth;                 /* open arrays and objects */
    char path[AVRO_PATH_SIZE]; /* to the error, built from its end while the recursion returns */
};

/* parse.c. `schema` has its purpose and an empty arena. The caller frees the arena and `names`, also after errors. */
MUST_USE enum status avro_parse(const struct schema_file *files, size_t count, struct avro_schema *schema,
                                struct schema_problem *problem);
/* The type with this full name in a map such as `names`, or NULL. */
struct avro_type *avro_find_named(const struct map *names, struct string name);
/* AVRO_UNDEFINED if no kind has this name. */
enum avro_kind avro_kind_of(struct string name);
const char *avro_kind_name(enum avro_kind kind);

/* attributes.c. Sets `attributes` of a named type. Without `strict`, invalid ones are ignored. After an error, *faulty
 * is the definition of the type or field that has it. */
MUST_USE enum status avro_read_attributes(struct avro_type *type, bool strict, struct arena *arena,
                                          const struct json_value **faulty, struct schema_problem *problem);
/* Orders two struct avro_name. */
int avro_order_names(const void *a, const void *b);

/* defaults.c. Whether the field is a float or double whose default is in quotes, and whether Java reads a number in
 * them, which may be infinite or NaN. */
bool avro_has_quoted_default(const struct avro_member *field);
bool avro_quoted_default(const struct avro_member *field, double *number);
/* Whether the field has a default that is a value of its type. Decrements *steps, and is false once they run out. */
bool avro_default_is_usable(const struct avro_member *field, int64_t *steps);

/* fields.c: the format's `list_fields`. */
void avro_list_fields(void *parsed, const struct message_indexes *indexes, struct buffer *out);

/* repetition.c. Whether both complete definitions encode and resolve alike. */
bool avro_repeats(const struct avro_type *first, const struct avro_type *second);

/* print.c and compare.c: the functions of AVRO_RULES. */
MUST_USE enum status avro_print(void *parsed, enum schema_form form, struct buffer *out,
                                struct schema_problem *problem);
MUST_USE enum status avro_compare(void *reader, void *writer, struct schema_comparison *comparison,
                                  struct schema_problem *problem);

/* members.c */

/* Fills in `sorted` and the members' `json`. STATUS_INVALID if a name is repeated or not UTF-8; STATUS_TOO_LARGE.
 * For a repeated name, *repeated is set to the index of a later member that has it. */
MUST_USE enum status avro_index_members(struct avro_type *type, struct arena *arena, size_t *repeated,
                                        struct schema_problem *problem);
/* NULL if there is none. */
const struct avro_member *avro_find_member(const struct avro_type *type, struct string name);
/* The kind of JSON value that shows `type`, which is no union. A float or double that is not finite is an exception. */
enum json_kind avro_json_kind(const struct avro_type *type);
/* Sets `wrap` of a union's branches. */
void avro_choose_wrappers(struct avro_type *type);

/* logical.c. Sets `logical`, `precision` and `scale` from the type's definition, if they are valid there. */
void avro_set_logical(struct avro_type *type, const struct json_value *definition);

/* decode.c and encode.c. Both append to walk->out. */
MUST_USE bool avro_decode(struct avro_walk *walk, const struct avro_type *type, struct bytes payload,
                          const struct schema_selection *selection);
MUST_USE bool avro_encode(struct avro_walk *walk, const struct avro_type *type, const struct json_value *value);

/* avro.c. These three record an error, or extend its path, and return false. */
bool avro_fail(struct avro_walk *walk, enum status status, const char *format, ...) PRINTF_LIKE(3, 4);
bool avro_fail_in_member(struct avro_walk *walk, struct string name);
bool avro_fail_in_item(struct avro_walk *walk, size_t index);

/* Opens an array or object, which the caller closes by decrementing `depth`. */
static inline bool avro_descend(struct avro_walk *walk)
{
    return ++walk->depth <= SCHEMA_DEPTH_MAX ||
           avro_fail(walk, STATUS_TOO_LARGE, "the value is nested more than %d deep", SCHEMA_DEPTH_MAX);
}

static inline bool avro_output_fits(struct avro_walk *walk, size_t more)
{
    return walk->out->size + more <= walk->out_max ||
           avro_fail(walk, STATUS_TOO_LARGE, "the result exceeds %u MiB", SCHEMA_OUTPUT_MAX >> 20);
}

static inline void avro_append_long(struct buffer *out, int64_t number)
{
    uint8_t *at = buffer_reserve(out, VARINT64_SIZE_MAX);

    out->size += varint_write(at, zigzag_encode(number));
}

/* Floats, doubles and durations are little-endian. A load has 4 or 8 bytes. */
static inline uint64_t avro_load_little(const uint8_t *at, size_t size)
{
    return size == 4 ? __builtin_bswap32(load_u32(at)) : __builtin_bswap64(load_u64(at));
}

static inline void avro_append_little(struct buffer *out, uint64_t number, size_t size)
{
    store_u64(buffer_reserve(out, 8), __builtin_bswap64(number));
    out->size += size;
}

#endif
