/* Decodes keys and values to JSON and encodes them from it, for the command and the console alike. A codec looks up
 * schemas with their references, keeps them parsed, and falls back on what can be told without a schema. It is used by
 * one thread, for one user. A server must not run it in its own process: see common/runtime/schema/process.h. */
#ifndef SCHEMA_CODEC_H
#define SCHEMA_CODEC_H

#include "common/json/json_verbatim.h"
#include "common/schema/format.h"

/* A schema that the user supplies instead of a registry. */
struct given_schema {
    const struct schema_file *files; /* as for schema_format's parse: the schema is the last */
    size_t file_count;               /* 0: none is given */
    struct string message;           /* Protobuf; if empty, the one that the record's indexes name, or the first */
    enum schema_type type;           /* SCHEMA_UNKNOWN: told from the file's name and text */
};

struct codec_options {
    struct schema_source *source; /* NULL: there is none */
    struct string topic;          /* see codec_set_topic */
    /* For records that name no schema, or one that the source lacks, or one of another type and another topic. */
    struct given_schema given[RECORD_PARTS];
};

enum decoded_form {
    DECODED_RAW,     /* no JSON: show the bytes. Null, text, and whatever did not decode */
    DECODED_SCHEMA,  /* by its schema; or a JSON payload, even if its schema is missing */
    DECODED_FIELDS,  /* without a schema, as Protobuf's field numbers; cannot be encoded again */
    DECODED_INTEGER, /* a key of 4 or 8 bytes that is not text, as a signed big-endian number */
};

/* "raw", "schema", "fields" or "integer". */
const char *decoded_form_name(enum decoded_form form);

struct decoded {
    struct string json;    /* one value, for json_verbatim; null for DECODED_RAW */
    struct string name;    /* of the Avro record or Protobuf message; may be null */
    struct string problem; /* why the schema that is named or given did not decode it; else null */
    struct string doubt;   /* for DECODED_SCHEMA: what else the bytes may mean; null if nothing */
    struct uuid guid;      /* zero unless the record names its schema by GUID */
    int32_t id;            /* SCHEMA_ID_NONE if the record names no schema, or an unknown GUID */
    enum schema_type type; /* SCHEMA_UNKNOWN if neither a schema nor a JSON payload was found */
    enum decoded_form form;
    enum status lookup; /* with `missing`: the source's error */
    bool in_header; /* a header names the schema, not a prefix */
    bool missing;   /* the source did not supply the schema or one of its references: see codec_forget_missing */
    bool unverified; /* decoded with the given schema, which may differ from the one that the record names */
};

struct encode_request {
    struct string json;
    /* An id, a GUID or a subject. The part's given schema stands in for an id or GUID that the source lacks or denies.
     * It is also used, without framing, if the key is all zero. */
    struct schema_key schema;
    struct string message;    /* Protobuf; empty: that of `decoded_as`, or else the first */
    struct string decoded_as; /* the name of the record or message that the JSON came from; may be empty */
    bool ignore_rules;        /* encode although the schema has a rule that transforms records */
    enum record_part part;
    bool in_header; /* name the schema in a header instead of a prefix: by GUID if `schema` has one, else by id */
};

struct encoded {
    struct bytes data;   /* the key or value */
    struct bytes header; /* the value of the header schema_header_name(part); null unless it was asked for */
    int32_t id;
};

struct codec;

/* Borrows the source. Parses the given schemas, which is all that can fail. */
MUST_USE enum status codec_create(const struct codec_options *options, struct codec **codec,
                                  struct schema_problem *problem);
/* NULL is allowed. */
void codec_destroy(struct codec *codec);

/* The topic of the records that follow; it is copied. An integer of eight bytes can look like a prefix and a payload,
 * and is taken for those only if the schema belongs to the topic (subjects.h). Without a topic, every schema does. */
void codec_set_topic(struct codec *codec, struct string topic);
/* Whether the subject TOPIC-key or TOPIC-value exists. The source is asked once. */
bool codec_topic_has_subject(struct codec *codec, enum record_part part);
/* The views in *decoded live until the next call for the same part. */
void codec_decode(struct codec *codec, const struct record *record, enum record_part part, struct decoded *decoded);
/* The same, with Debezium's times printed as the selection says. */
void codec_decode_times(struct codec *codec, const struct record *record, enum record_part part,
                        const struct schema_selection *selection, struct decoded *decoded);
/* False if codec_decode without a given schema would return DECODED_RAW and nothing else: the part is null, or text
 * without a schema's header. Parses nothing. */
bool codec_is_needed(const struct record *record, enum record_part part);
/* A quicker and less strict codec_decode: text that has at least the selected members if it is JSON. For a JSON Schema
 * it is the unchecked payload. Null if the part does not fit a schema that it names, is in doubt, or if a schema is
 * given. It lives until the next call for the same part. */
struct string codec_excerpt(struct codec *codec, const struct record *record, enum record_part part,
                            const struct schema_selection *selection);

/* The views in *encoded live until the next codec_encode for the same part. STATUS_INVALID if the text is not JSON or
 * does not fit the schema, or would become another type; STATUS_UNSUPPORTED because of a rule; otherwise the error of
 * the source or the format. The JSON `null` is encoded like any value: tombstones are the caller's business.
 * A codec keeps the version that it found for "latest". */
MUST_USE enum status codec_encode(struct codec *codec, const struct encode_request *request, struct encoded *encoded,
                                  struct schema_problem *problem);

/* The fields of the registered schema and message that `request` names, in `arena`, which must have no limit. The
 * request needs no JSON. Errors as for codec_encode. */
MUST_USE enum status codec_list_fields(struct codec *codec, const struct encode_request *request, struct arena *arena,
                                       struct schema_fields *fields, struct schema_problem *problem);

/* A codec asks its source only once for a schema that is missing, and stops asking after 256 of them for keys or for
 * values. After this call it asks again. */
void codec_forget_missing(struct codec *codec);

#endif
