/* The schemas in the topic _schemas, as Confluent's registry, Karapace and Redpanda write it. Replay goes by the
 * meaning of a key, not by its bytes, and gives the same table before and after compaction. Schemas are not parsed, so
 * a bad one spoils only its own id. A table that nobody changes may be read by several threads. */
#ifndef SCHEMA_TABLE_H
#define SCHEMA_TABLE_H

#include "common/schema/notes.h"

/* The forms of rules.h by which schemas are compared. */
#define SCHEMA_IDENTITIES 7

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
     * SCHEMA_TABLE_TEXTS. */
    struct string record_name;
    /* JSON objects as they are stored; null if there are none, and except in a SCHEMA_TABLE_REGISTRY. */
    struct string metadata;
    struct string rules;
    const struct schema_version *versions;
    /* Where readers may remember hashes of the parsed schema; 0 until then. */
    _Atomic uint64_t *identities;
};

enum schema_table_contents {
    SCHEMA_TABLE_TEXTS, /* for decoding and encoding */
    SCHEMA_TABLE_NAMES, /* for validation: definitions have no text and no references */
    SCHEMA_TABLE_REGISTRY, /* everything, but schema_table_lookup lists no versions */
};

/* The table takes about `bytes_max` of memory at most. */
struct schema_table *schema_table_create(enum schema_table_contents contents, size_t bytes_max);
/* NULL is allowed. */
void schema_table_destroy(struct schema_table *table);

/* Applies the topic's next record; needs its offset, key and value. Ends the life of all pointers into the table.
 * STATUS_OK also for what is skipped by design: other key types, and Redpanda's losing writes.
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
/* The number of subjects, with those that are deleted softly. */
size_t schema_table_subject_count(const struct schema_table *table);
/* A version, even if it is deleted softly; SCHEMA_VERSION_LATEST finds the highest that is not. NULL: none. */
const struct schema_version *schema_table_version(const struct schema_table *table, struct string subject,
                                                  int32_t version);
/* A subject's highest version, and the next lower one of a version, both with those deleted softly. NULL: none. */
const struct schema_version *schema_table_newest(const struct schema_table *table, struct string subject);
const struct schema_version *schema_version_older(const struct schema_version *version);
const struct schema_notes *schema_table_notes(const struct schema_table *table);
/* The highest id in any record that was replayed, even if it has been deleted since. */
int32_t schema_table_highest_id(const struct schema_table *table);
/* The memory that the table takes, roughly. */
size_t schema_table_bytes(const struct schema_table *table);

#endif
