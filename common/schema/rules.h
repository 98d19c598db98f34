/* What a registry needs of a serialization format: validation, equality and compatibility. Schemas are untrusted, so a
 * format bounds its recursion, and its work grows no faster than the texts, or ends with STATUS_TOO_LARGE. */
#ifndef SCHEMA_RULES_H
#define SCHEMA_RULES_H

#include "common/schema/format.h"

enum schema_form {
    /* What the registry stores and returns. It loses nothing but white space and comments, and keeps references as
     * references. Printing it again gives the same text. */
    SCHEMA_FORM_STORED,
    /* The same for `normalize=true`: also without the differences of order and spelling that have no meaning. */
    SCHEMA_FORM_NORMALIZED,
    /* Opaque bytes that are equal for two spellings of one schema, also after another registry has stored one of them.
     * Defaults, options and documentation count. Avro's referenced types are defined in place. */
    SCHEMA_FORM_IDENTITY,
    /* Likewise, but equal also for schemas that differ only in what SCHEMA_FORM_NORMALIZED removes. */
    SCHEMA_FORM_NORMALIZED_IDENTITY,
    /* Likewise, and without what code generators add, such as `avro.java.string`. A failed look-up tries it last. */
    SCHEMA_FORM_LOOSE_IDENTITY,
    /* Protobuf descriptors with custom options: SCHEMA_FORM_NORMALIZED_IDENTITY without them, because Confluent's
     * registry drops them. Otherwise empty. */
    SCHEMA_FORM_BARE_IDENTITY,
    /* Protobuf: the nested messages whose positions count entries of maps, each with its position. Identities ignore
     * these entries, so two schemas can replace each other only if this form is equal too. Otherwise empty. */
    SCHEMA_FORM_POSITIONS,
    /* Likewise, of the text that SCHEMA_FORM_NORMALIZED gives. */
    SCHEMA_FORM_NORMALIZED_POSITIONS,
    /* SCHEMA_FORM_POSITIONS of the messages that are no field's type, and so can only be meant as records. */
    SCHEMA_FORM_RECORD_POSITIONS,
    /* Protobuf: the name of the first message that follows a `map<>` field, for which clients count differently.
     * Otherwise empty. */
    SCHEMA_FORM_AMBIGUITY,
    /* Likewise, among the messages that are no field's type. */
    SCHEMA_FORM_RECORD_AMBIGUITY,
    /* SCHEMA_FORM_STORED as in version 0.6.0, with `map<>` for every entry. */
    SCHEMA_FORM_FOLDED,
    /* Protobuf: a FileDescriptorProto in base64, in which messages have the positions that the text gives them: the
     * entries of `map<>` fields come last. Other formats: SCHEMA_FORM_STORED. */
    SCHEMA_FORM_SERIALIZED,
    /* Likewise, but these entries are where a compiler puts them. */
    SCHEMA_FORM_SERIALIZED_IN_PLACE,
    /* Avro: with the referenced types defined in place. Other formats: SCHEMA_FORM_STORED. */
    SCHEMA_FORM_RESOLVED,
    SCHEMA_FORMS
};

static inline bool schema_form_is_identity(enum schema_form form)
{
    return form >= SCHEMA_FORM_IDENTITY && form <= SCHEMA_FORM_BARE_IDENTITY;
}

static inline bool schema_form_is_positions(enum schema_form form)
{
    return form >= SCHEMA_FORM_POSITIONS && form <= SCHEMA_FORM_RECORD_AMBIGUITY;
}

/* Whether the form is empty in the other formats. */
static inline bool schema_form_is_protobufs(enum schema_form form)
{
    return form == SCHEMA_FORM_BARE_IDENTITY || schema_form_is_positions(form);
}

#define SCHEMA_FINDINGS_MAX 16

/* One reason why a reader cannot read a writer's data, or a warning. The texts are cut to fit. */
struct schema_finding {
    const char *type; /* static; Avro's or Confluent's name for the kind, such as "TYPE_MISMATCH" */
    char text[512];   /* names the field, what differs between the old and the new schema, and the remedy */
    bool warning;     /* the schemas are compatible, but values change their meaning */
};

/* Zero it and set the first two fields. */
struct schema_comparison {
    bool reader_is_new; /* a check of backward compatibility; otherwise the writer is the new schema */
    bool lenient;       /* compatibilityPolicy=LENIENT: JSON Schema assumes that writers add no undeclared properties */
    bool incompatible;
    size_t count;
    struct schema_finding findings[SCHEMA_FINDINGS_MAX];
};

/* Both add a finding if there is room. Warnings take at most half of it. */
void schema_comparison_refuse(struct schema_comparison *comparison, const char *type, const char *format, ...)
    PRINTF_LIKE(3, 4);
void schema_comparison_warn(struct schema_comparison *comparison, const char *type, const char *format, ...)
    PRINTF_LIKE(3, 4);

/* Errors are STATUS_INVALID, STATUS_TOO_LARGE or STATUS_UNSUPPORTED, with a problem that names the place. */
struct schema_rules {
    /* The files are as for schema_format.parse, but borrowed until `destroy`. `strict` is for a new schema, and applies
     * to the last file only. Without it, whatever a registry may have stored is accepted as far as it has a meaning. */
    enum status (*parse)(const struct schema_file *files, size_t count, bool strict, void **parsed,
                         struct schema_problem *problem);
    void (*destroy)(void *parsed);
    /* Appends a form of the last file. */
    enum status (*print)(void *parsed, enum schema_form form, struct buffer *out, struct schema_problem *problem);
    /* Adds the reasons why `reader` cannot read all that `writer` can write, in referenced files too. */
    enum status (*compare)(void *reader, void *writer, struct schema_comparison *comparison,
                           struct schema_problem *problem);
    /* Returns about how many differences the last files have, and describes the first, for example "the field
     * Order.total has the default 0 in the request, but none in the registry". 0 if their identities are equal. */
    size_t (*differences)(void *requested, void *registered, struct schema_problem *first);
};

#endif
