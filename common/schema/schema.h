/* What a schema registry stores, and the interface through which it is looked up: in the topic _schemas (table.h), at
 * a registry (common/runtime/schema/registry.h), or from a child process. */
#ifndef SCHEMA_SCHEMA_H
#define SCHEMA_SCHEMA_H

#include "common/base/uuid.h"
#include "common/json/json.h"

#define SCHEMAS_TOPIC "_schemas"
/* Registries count ids and versions from 1. */
#define SCHEMA_ID_NONE 0
#define SCHEMA_VERSION_LATEST (-1)
/* Bytes of one schema's text, and of a schema with all that it refers to. */
#define SCHEMA_TEXT_MAX (8U << 20)
#define SCHEMA_GUID_TEXT_SIZE 36

enum schema_type { SCHEMA_AVRO, SCHEMA_PROTOBUF, SCHEMA_JSON, SCHEMA_UNKNOWN };

/* "AVRO", "PROTOBUF", "JSON" or "UNKNOWN". */
const char *schema_type_name(enum schema_type type);
/* Ignores case. SCHEMA_UNKNOWN for any other name. */
enum schema_type schema_type_parse(struct string name);

/* Why something failed, for users: a clause without a final period. It may quote a schema or a record, so it must be
 * escaped for display like any untrusted text. */
struct schema_problem {
    char text[256];
};

/* Formats the problem, cut to fit, and returns `status`. The arguments may include problem->text. */
enum status schema_fail(struct schema_problem *problem, enum status status, const char *format, ...) PRINTF_LIKE(3, 4);

struct schema_reference {
    struct string name; /* Avro: a type's full name; Protobuf: the path in `import`; JSON Schema: the URL in $ref */
    struct string subject;
    int32_t version;
};

struct schema_definition {
    struct string text;
    struct schema_reference *references;
    size_t reference_count;
    /* The name of a rule by which serializers transform a record, for example encrypt it; null if there is none. */
    struct string rule;
    struct uuid guid; /* zero if unknown */
    int32_t id;       /* SCHEMA_ID_NONE if unknown */
    enum schema_type type;
    bool rule_encodes; /* the rule applies to the whole payload, not to fields */
    bool ambiguous;    /* a schema in a context has the same id */
};

/* Reads the object that is both a SCHEMA record's value and a registry's response. The definition borrows from `object`
 * and `arena`. STATUS_INVALID, or STATUS_TOO_LARGE if the arena is exhausted. */
MUST_USE enum status schema_definition_read(const struct json_value *object, struct arena *arena,
                                            struct schema_definition *definition, struct schema_problem *problem);
/* Appends the object that schema_definition_read reads. */
void schema_definition_write(const struct schema_definition *definition, struct buffer *out);
/* Copies what a definition points to into `memory`, which is aligned and has schema_definition_size bytes, and makes
 * the definition point there. */
void schema_definition_move(struct schema_definition *definition, void *memory);
size_t schema_definition_size(const struct schema_definition *definition);
/* Copies `text` to *to, and advances that. Null stays null. */
struct string schema_text_move(struct string text, char **to);
/* Writes the member "references". */
void schema_references_write(const struct schema_definition *definition, struct json_writer *json);

/* A member of a JSON object; null or 0 if it is absent or of another kind, or if `object` is no object. */
struct string schema_member_text(const struct json_value *object, const char *name);
int32_t schema_member_int32(const struct json_value *object, const char *name);

/* Whether `name` is *stem, the separator and `suffix`, neither of them empty. */
bool schema_name_split(struct string name, char separator, struct string suffix, struct string *stem);
/* An Avro schema with spaces for its comments, which Java's parser accepts. A copy in `arena` if it has any; unchanged
 * if the arena is exhausted. */
struct string schema_blank_comments(struct string text, struct arena *arena);

/* Names a schema: by `subject` and `version` if the subject is not null, else by `id` if there is one, else by GUID. */
struct schema_key {
    struct string subject;
    struct uuid guid;
    int32_t version; /* or SCHEMA_VERSION_LATEST */
    int32_t id;
    bool versions; /* asks for the versions that have `id`: they come as the references of an empty definition */
};

/* Writes "schema 7", "version 2 of the subject orders-value" or the like, and returns name->text. */
const char *schema_key_describe(const struct schema_key *key, struct schema_problem *name);
/* A GUID as registries write it: 8-4-4-4-12 hexadecimal digits. Returns `text`. */
char *schema_guid_format(struct uuid guid, char text[SCHEMA_GUID_TEXT_SIZE + 1]);
/* Accepts both cases. False, with *guid unchanged, if `text` is no GUID. */
bool schema_guid_parse(struct string text, struct uuid *guid);

/* Embed it in the state of a source. */
struct schema_source {
    /* May block. The definition must stay valid until the next call, or as long as `arena` if it is allocated there.
     * STATUS_NOT_FOUND if there is no such schema; any other error if the source cannot tell, for example because the
     * user may not read it. Every error comes with a problem, which users see beside the record. */
    enum status (*find)(struct schema_source *source, const struct schema_key *key, struct arena *arena,
                        struct schema_definition *definition, struct schema_problem *problem);
};

#endif
