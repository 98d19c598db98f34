/* The schemas in the topic _schemas, as Confluent's registry, Karapace and Redpanda write it. Replay goes by the
 * meaning of a key, not by its bytes, and gives the same table before and after compaction. Schemas are not parsed, so
 * a bad one spoils only its own id. A table that nobody changes may be read by several threads. */
#ifndef SCHEMA_TABLE_H
#define SCHEMA_TABLE_H

#include "common/batch/record.h"
#include "common/schema/schema.h"

struct schema_table;
struct schema_entry;

/* One version of one subject. */
struct schema_version {
    struct string subject;
    const struct schema_entry *entry;
    const struct schema_version *next; /* of the same entry */
    int32_t version;
    bool deleted; /* softly: records with its id stay readable */
};

/* One schema. It exists until its last version is deleted permanently. If several claim one id, the earliest has it, as
 * in Confluent's registry, which then deletes the others. */
struct schema_entry {
    struct schema_definition definition;
    /* The full name of an Avro schema's type, or a JSON Schema's title. Null if there is none, for Protobuf, and in a
     * table that keeps the texts. */
    struct string record_name;
    const struct schema_version *versions;
};

enum schema_table_contents {
    SCHEMA_TABLE_TEXTS, /* for decoding and encoding */
    SCHEMA_TABLE_NAMES, /* for validation: definitions have no text and no references */
};

/* The table takes about `bytes_max` of memory at most. */
struct schema_table *schema_table_create(enum schema_table_contents contents, size_t bytes_max);
/* An independent copy, for example to publish to other threads. */
struct schema_table *schema_table_copy(const struct schema_table *table);
/* NULL is allowed. */
void schema_table_destroy(struct schema_table *table);

/* Applies the topic's next record; needs its offset, key and value. Ends the life of all pointers into the table.
 * STATUS_OK also for what is skipped by design: other key types, subjects in contexts, Redpanda's losing writes.
 * STATUS_INVALID: the record is malformed and was skipped. STATUS_FULL: it did not fit, so the table is incomplete. */
enum status schema_table_replay(struct schema_table *table, const struct record *record);

/* NULL if there is none. SCHEMA_VERSION_LATEST finds the highest version that is not deleted. */
const struct schema_entry *schema_table_find(const struct schema_table *table, const struct schema_key *key);
/* schema_table_find for the `find` of a schema_source. The definition borrows from the table. STATUS_NOT_FOUND, or
 * STATUS_FULL if the schema may be one that did not fit. */
MUST_USE enum status schema_table_lookup(const struct schema_table *table, const struct schema_key *key,
                                         struct schema_definition *definition, struct schema_problem *problem);
/* Iterates over all versions in no particular order: start with *at = 0. NULL at the end. */
const struct schema_version *schema_table_next(const struct schema_table *table, size_t *at);
/* The number of ids. */
size_t schema_table_count(const struct schema_table *table);

#endif
