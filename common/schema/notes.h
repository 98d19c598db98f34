/* What the topic _schemas holds besides the schemas of the default context: levels, modes, the counter of ids, the
 * versions in other contexts, and the spellings of keys. Part of a table (table.h). */
#ifndef SCHEMA_NOTES_H
#define SCHEMA_NOTES_H

#include "common/base/map.h"
#include "common/batch/record.h"
#include "common/schema/schema.h"

enum schema_record_kind {
    SCHEMA_RECORD_VERSION,
    SCHEMA_RECORD_CONFIG,
    SCHEMA_RECORD_MODE,
    SCHEMA_RECORD_COUNTER,
    SCHEMA_RECORD_DELETE_SUBJECT,
    SCHEMA_RECORD_CLEAR_SUBJECT,
    SCHEMA_RECORD_OTHER
};

/* The meaning of a record's key. */
struct schema_record_key {
    enum schema_record_kind kind;
    struct string subject; /* null: the whole registry */
    int32_t version;       /* 0 except for SCHEMA_RECORD_VERSION */
};

struct schema_note {
    struct schema_record_key key;
    struct string value; /* the record's JSON; empty for a version */
    /* The keys with this meaning that differ from schema_record_key_write's, each followed by a zero byte. Compaction
     * compares bytes, so a deletion needs a tombstone for each. */
    struct string spellings;
    int32_t id; /* of a version */
};

/* Zero it. */
struct schema_notes {
    struct map notes;
    size_t bytes;
    size_t context_versions;
};

/* `object` was parsed from the record's key, and the result borrows from it. */
struct schema_record_key schema_record_key_read(const struct record *record, const struct json_value *object);
/* Appends the key as Confluent's registry writes it. */
void schema_record_key_write(const struct schema_record_key *key, struct buffer *out);
/* A context (":.name:subject") has ids of its own, which collide with those of the default context. */
bool schema_subject_has_context(struct string subject);

void schema_notes_deinit(struct schema_notes *notes);
/* Applies a record or tombstone with this key. A version gets a note only in a context, or for another spelling. */
void schema_notes_replay(struct schema_notes *notes, const struct schema_record_key *key, const struct record *record,
                         int32_t id);
/* NULL if there is none. Valid until the next replay. */
const struct schema_note *schema_notes_find(const struct schema_notes *notes, const struct schema_record_key *key);
/* Iterates over all notes: start with *at = 0. NULL at the end. */
const struct schema_note *schema_notes_next(const struct schema_notes *notes, size_t *at);
/* Iterates over the versions in contexts: start with *at = 0. NULL at the end. */
const struct schema_note *schema_notes_next_in_context(const struct schema_notes *notes, size_t *at);

#endif
