/* See notes.h. */
#include "common/schema/notes.h"

#include "common/base/assert.h"
#include "common/base/memory.h"

/* Other registries skip it like their own NOOP records. The space keeps those from replacing it in a compaction. */
#define COUNTER_KEY STRING("{\"keytype\":\"NOOP\", \"magic\":0}")

static const char *const KEY_TYPES[SCHEMA_RECORD_OTHER] = {"SCHEMA", "CONFIG",         "MODE",
                                                           "NOOP",   "DELETE_SUBJECT", "CLEAR_SUBJECT"};

struct schema_record_key schema_record_key_read(const struct record *record, const struct json_value *object)
{
    const struct string type = schema_member_text(object, "keytype");
    struct schema_record_key key = {.subject = schema_member_text(object, "subject")};

    while (key.kind < SCHEMA_RECORD_OTHER && !string_is(type, KEY_TYPES[key.kind])) {
        key.kind++;
    }
    if (key.kind == SCHEMA_RECORD_COUNTER && !bytes_equal(record->key, bytes_of_string(COUNTER_KEY))) {
        key.kind = SCHEMA_RECORD_OTHER;
    }
    key.version = key.kind == SCHEMA_RECORD_VERSION ? schema_member_int32(object, "version") : 0;
    return key;
}

void schema_record_key_write(const struct schema_record_key *key, struct buffer *out)
{
    struct json_writer json;

    ASSERT(key->kind < SCHEMA_RECORD_OTHER);
    if (key->kind == SCHEMA_RECORD_COUNTER) {
        buffer_append(out, COUNTER_KEY.data, COUNTER_KEY.size);
        return;
    }
    json_writer_init(&json, out);
    json_begin_object(&json);
    json_member_text(&json, "keytype", KEY_TYPES[key->kind]);
    json_member_string(&json, "subject", key->subject);
    if (key->kind == SCHEMA_RECORD_VERSION) {
        json_member_number(&json, "version", key->version);
    }
    json_member_number(&json, "magic", key->kind == SCHEMA_RECORD_VERSION ? 1 : 0);
    json_end_object(&json);
}

bool schema_subject_has_context(struct string subject)
{
    return string_starts_with(subject, STRING(":."));
}

static bool key_is_version_in_context(const struct schema_record_key *key)
{
    return key->kind == SCHEMA_RECORD_VERSION && schema_subject_has_context(key->subject);
}

static uint64_t note_hash(const struct schema_record_key *key)
{
    const int32_t numbers[] = {(int32_t)key->kind, key->version};

    return hash_keyed(numbers, sizeof(numbers)) ^
           (key->subject.size > 0 ? hash_keyed(key->subject.data, key->subject.size) : 0);
}

static bool note_has_key(const void *value, const void *wanted)
{
    const struct schema_record_key *a = &((const struct schema_note *)value)->key;
    const struct schema_record_key *b = wanted;

    return a->kind == b->kind && a->version == b->version && string_equal(a->subject, b->subject);
}

static size_t note_size(const struct schema_note *note)
{
    return sizeof(*note) + note->key.subject.size + note->value.size + note->spellings.size;
}

static void notes_add(struct schema_notes *notes, const struct schema_note *from)
{
    struct schema_note *note = memory_alloc(note_size(from));
    char *to = (char *)(note + 1);

    *note = *from;
    note->key.subject = schema_text_move(from->key.subject, &to);
    note->value = schema_text_move(from->value, &to);
    note->spellings = schema_text_move(from->spellings, &to);
    map_insert(&notes->notes, note_hash(&note->key), note);
    notes->bytes += note_size(note);
    notes->context_versions += key_is_version_in_context(&note->key);
}

void schema_notes_replay(struct schema_notes *notes, const struct schema_record_key *key, const struct record *record,
                         int32_t id)
{
    struct schema_note *old = map_find(&notes->notes, note_hash(key), note_has_key, key);
    struct schema_note note = {.key = *key, .id = id};
    struct buffer keys = {0};

    schema_record_key_write(key, &keys);
    bool known = bytes_equal(buffer_bytes(&keys), record->key);

    buffer_clear(&keys);
    if (old != NULL) {
        for (size_t at = 0; at < old->spellings.size; at += strlen(old->spellings.data + at) + 1) {
            known = known || bytes_equal(bytes_of_string(string_of(old->spellings.data + at)), record->key);
        }
        buffer_append(&keys, old->spellings.data, old->spellings.size);
        map_remove(&notes->notes, note_hash(key), old);
        notes->bytes -= note_size(old);
        notes->context_versions -= key_is_version_in_context(key);
        memory_free(old);
    }
    if (!known) {
        buffer_append(&keys, record->key.data, record->key.size);
        buffer_append(&keys, "", 1);
    }
    note.spellings = (struct string){(const char *)buffer_bytes(&keys).data, keys.size};
    if (key->kind != SCHEMA_RECORD_VERSION) {
        note.value = (struct string){(const char *)record->value.data, record->value.size};
    }
    if (record->value.size > 0 && (note.value.size > 0 || keys.size > 0 || key_is_version_in_context(key))) {
        notes_add(notes, &note);
    }
    buffer_deinit(&keys);
}

const struct schema_note *schema_notes_find(const struct schema_notes *notes, const struct schema_record_key *key)
{
    return map_find(&notes->notes, note_hash(key), note_has_key, key);
}

const struct schema_note *schema_notes_next(const struct schema_notes *notes, size_t *at)
{
    return map_next(&notes->notes, at);
}

const struct schema_note *schema_notes_next_in_context(const struct schema_notes *notes, size_t *at)
{
    const struct schema_note *note;

    while (notes->context_versions > 0 && (note = map_next(&notes->notes, at)) != NULL) {
        if (key_is_version_in_context(&note->key)) {
            return note;
        }
    }
    return NULL;
}

void schema_notes_deinit(struct schema_notes *notes)
{
    void *note;

    for (size_t at = 0; (note = map_next(&notes->notes, &at)) != NULL;) {
        memory_free(note);
    }
    map_deinit(&notes->notes);
}
