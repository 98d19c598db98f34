/* See table.h. */
#include "common/schema/table.h"

#include "common/base/list.h"
#include "common/base/map.h"
#include "common/base/memory.h"
#include "common/schema/guid.h"

/* For the parsed JSON of one record. */
#define REPLAY_ARENA_MAX (4 * (size_t)SCHEMA_TEXT_MAX)
/* What the maps and the allocator add to each entry and each version, roughly. */
#define TABLE_OVERHEAD 128

struct table_entry {
    struct schema_entry shown;
    void *memory; /* of the definition and the other texts */
    size_t cost;
    uint64_t text_hash;
    _Atomic uint64_t identities[SCHEMA_IDENTITIES];
    struct table_entry *rival; /* the next schema that claims the same id */
    struct buffer versions;    /* of struct schema_reference; only in a SCHEMA_TABLE_TEXTS */
};

struct table_subject {
    struct list versions; /* ascending */
    struct string name;
    char text[];
};

struct table_version {
    struct schema_version shown;
    struct list link; /* in the subject's versions */
    struct table_subject *subject;
};

struct schema_table {
    struct map ids;   /* the first entry of each id */
    struct map guids; /* the same entries; those with equal texts share a GUID, and a lookup finds any of them */
    struct map subjects;
    struct map versions;
    struct schema_notes notes;
    int32_t highest_id;
    size_t bytes;
    size_t bytes_max;
    enum schema_table_contents contents;
    bool overflowed;
};

static uint64_t hash_of_id(int32_t id)
{
    return hash_keyed(&id, sizeof(id));
}

static uint64_t hash_of_guid(struct uuid guid)
{
    return hash_keyed(guid.data, sizeof(guid.data));
}

static uint64_t hash_of_subject(struct string subject)
{
    return hash_keyed(subject.data, subject.size);
}

static uint64_t hash_of_version(struct string subject, int32_t version)
{
    return hash_of_subject(subject) ^ hash_of_id(version);
}

static bool entry_has_id(const void *value, const void *id)
{
    return ((const struct schema_entry *)value)->definition.id == *(const int32_t *)id;
}

static bool entry_has_guid(const void *value, const void *guid)
{
    return uuid_equal(((const struct schema_entry *)value)->definition.guid, *(const struct uuid *)guid);
}

static bool subject_has_name(const void *value, const void *name)
{
    return string_equal(((const struct table_subject *)value)->name, *(const struct string *)name);
}

static bool version_has_key(const void *value, const void *wanted)
{
    const struct schema_version *version = value;
    const struct schema_key *key = wanted;

    return version->version == key->version && string_equal(version->subject, key->subject);
}

static struct table_entry *find_entry(const struct schema_table *table, int32_t id)
{
    return map_find(&table->ids, hash_of_id(id), entry_has_id, &id);
}

static struct table_subject *find_subject(const struct schema_table *table, struct string name)
{
    return map_find(&table->subjects, hash_of_subject(name), subject_has_name, &name);
}

static struct table_version *find_version(const struct schema_table *table, struct string subject, int32_t version)
{
    const struct schema_key key = {.subject = subject, .version = version};

    return map_find(&table->versions, hash_of_version(subject, version), version_has_key, &key);
}

static size_t version_cost(struct string subject)
{
    return sizeof(struct table_version) + sizeof(struct table_subject) + sizeof(struct schema_reference) +
           subject.size + TABLE_OVERHEAD;
}

static void entry_free(struct table_entry *entry)
{
    buffer_deinit(&entry->versions);
    memory_free(entry->memory);
    memory_free(entry);
}

static void entry_remove(struct schema_table *table, struct table_entry *entry)
{
    const int32_t id = entry->shown.definition.id;
    struct table_entry *before = find_entry(table, id);

    if (before == entry) {
        map_remove(&table->ids, hash_of_id(id), entry);
        if (entry->rival != NULL) {
            map_insert(&table->ids, hash_of_id(id), entry->rival);
        }
    } else {
        while (before->rival != entry) {
            before = before->rival;
        }
        before->rival = entry->rival;
    }
    map_remove(&table->guids, hash_of_guid(entry->shown.definition.guid), entry);
    table->bytes -= entry->cost;
    entry_free(entry);
}

static void entry_list_version(const struct schema_table *table, struct table_entry *entry,
                               const struct schema_version *version)
{
    const struct schema_reference listed = {STRING(""), version->subject, version->version};

    if (table->contents == SCHEMA_TABLE_TEXTS) {
        buffer_append(&entry->versions, &listed, sizeof(listed));
    }
}

static void version_remove(struct schema_table *table, struct table_version *version)
{
    struct table_entry *entry = (struct table_entry *)version->shown.entry;
    const struct schema_version **link = &entry->shown.versions;
    struct table_subject *subject = version->subject;

    while (*link != &version->shown) {
        link = &((struct schema_version *)*link)->next;
    }
    *link = version->shown.next;
    buffer_clear(&entry->versions);
    for (const struct schema_version *kept = entry->shown.versions; kept != NULL; kept = kept->next) {
        entry_list_version(table, entry, kept);
    }
    if (entry->shown.versions == NULL) {
        entry_remove(table, entry);
    }
    table->bytes -= version_cost(subject->name);
    map_remove(&table->versions, hash_of_version(subject->name, version->shown.version), version);
    list_remove(&version->link);
    memory_free(version);
    if (list_empty(&subject->versions)) {
        map_remove(&table->subjects, hash_of_subject(subject->name), subject);
        memory_free(subject);
    }
}

static size_t entry_cost(const struct schema_entry *entry)
{
    return sizeof(struct table_entry) + schema_definition_size(&entry->definition) + entry->record_name.size +
           entry->metadata.size + entry->rules.size + TABLE_OVERHEAD;
}

/* The entry with the same id and contents, or NULL. The GUID covers all contents, but may be unknown. */
static struct table_entry *find_equal(const struct schema_table *table, const struct schema_definition *definition,
                                      uint64_t text_hash)
{
    struct table_entry *entry = find_entry(table, definition->id);

    while (entry != NULL && (entry->text_hash != text_hash || entry->shown.definition.type != definition->type ||
                             !uuid_equal(entry->shown.definition.guid, definition->guid))) {
        entry = entry->rival;
    }
    return entry;
}

/* Copies `from` without its versions, as the last that claims its id. */
static struct table_entry *entry_add(struct schema_table *table, const struct schema_entry *from, uint64_t text_hash)
{
    const size_t size = schema_definition_size(&from->definition);
    struct table_entry *last = find_entry(table, from->definition.id);
    struct table_entry *entry = memory_alloc_zero(1, sizeof(*entry));

    if (last == NULL) {
        map_insert(&table->ids, hash_of_id(from->definition.id), entry);
    } else {
        while (last->rival != NULL) {
            last = last->rival;
        }
        last->rival = entry;
    }
    entry->text_hash = text_hash;
    entry->memory = memory_alloc(size + from->record_name.size + from->metadata.size + from->rules.size);
    entry->cost = entry_cost(from);
    entry->shown.definition = from->definition;
    entry->shown.identities = entry->identities;
    schema_definition_move(&entry->shown.definition, entry->memory);
    char *to = (char *)entry->memory + size;

    entry->shown.record_name = schema_text_move(from->record_name, &to);
    entry->shown.metadata = schema_text_move(from->metadata, &to);
    entry->shown.rules = schema_text_move(from->rules, &to);
    if (!uuid_is_zero(from->definition.guid)) {
        map_insert(&table->guids, hash_of_guid(from->definition.guid), entry);
    }
    table->bytes += entry->cost;
    return entry;
}

/* Copies `from`, which must not be in the table yet, as a version of `entry`. */
static void version_add(struct schema_table *table, struct table_entry *entry, const struct schema_version *from)
{
    struct table_subject *subject = find_subject(table, from->subject);
    struct table_version *version = memory_alloc_zero(1, sizeof(*version));

    if (subject == NULL) {
        subject = memory_alloc(sizeof(*subject) + from->subject.size);
        list_init(&subject->versions);
        memcpy(subject->text, from->subject.data, from->subject.size);
        subject->name = (struct string){subject->text, from->subject.size};
        map_insert(&table->subjects, hash_of_subject(subject->name), subject);
    }
    version->subject = subject;
    version->shown = (struct schema_version){.subject = subject->name,
                                             .entry = &entry->shown,
                                             .next = entry->shown.versions,
                                             .version = from->version,
                                             .deleted = from->deleted};
    entry->shown.versions = &version->shown;
    entry_list_version(table, entry, &version->shown);
    struct list *after = &subject->versions;

    while (after->previous != &subject->versions &&
           LIST_ENTRY(after->previous, struct table_version, link)->shown.version > from->version) {
        after = after->previous;
    }
    list_insert_before(after, &version->link);
    map_insert(&table->versions, hash_of_version(subject->name, from->version), version);
    table->bytes += version_cost(subject->name);
}

struct schema_table *schema_table_create(enum schema_table_contents contents, size_t bytes_max)
{
    struct schema_table *table = memory_alloc(sizeof(*table));

    *table = (struct schema_table){.bytes_max = bytes_max, .contents = contents};
    map_init(&table->ids);
    map_init(&table->guids);
    map_init(&table->subjects);
    map_init(&table->versions);
    return table;
}

static void free_values(struct map *map)
{
    void *value;

    for (size_t at = 0; (value = map_next(map, &at)) != NULL;) {
        memory_free(value);
    }
    map_deinit(map);
}

void schema_table_destroy(struct schema_table *table)
{
    struct table_entry *entry;

    if (table == NULL) {
        return;
    }
    for (size_t at = 0; (entry = map_next(&table->ids, &at)) != NULL;) {
        for (struct table_entry *rival; entry != NULL; entry = rival) {
            rival = entry->rival;
            entry_free(entry);
        }
    }
    map_deinit(&table->ids);
    free_values(&table->subjects);
    free_values(&table->versions);
    map_deinit(&table->guids);
    schema_notes_deinit(&table->notes);
    memory_free(table);
}

static struct string read_record_name(const struct schema_definition *definition, struct arena *arena)
{
    struct json_value *schema = NULL;
    size_t error_at = 0;

    if (definition->type == SCHEMA_PROTOBUF ||
        json_read(schema_blank_comments(definition->text, arena), arena, &schema, &error_at) != STATUS_OK) {
        return STRING_NULL;
    }
    if (definition->type != SCHEMA_AVRO) {
        return schema_member_text(schema, "title");
    }
    const struct string name = schema_member_text(schema, "name");
    const struct string space = schema_member_text(schema, "namespace");

    if (name.size == 0 || space.size == 0 || memchr(name.data, '.', name.size) != NULL) {
        return name;
    }
    char *full = arena_alloc(arena, space.size + 1 + name.size);

    if (full == NULL) {
        return STRING_NULL;
    }
    memcpy(full, space.data, space.size);
    full[space.size] = '.';
    memcpy(full + space.size + 1, name.data, name.size);
    return (struct string){full, space.size + 1 + name.size};
}

static struct string read_member_object(const struct json_value *value, const char *name)
{
    const struct json_value *member = json_find(value, name);

    return member != NULL && member->kind == JSON_OBJECT ? member->source : STRING_NULL;
}

static void entry_select_contents(const struct schema_table *table, struct schema_entry *entry,
                                  const struct json_value *value, struct arena *arena)
{
    if (table->contents != SCHEMA_TABLE_TEXTS) {
        entry->record_name = read_record_name(&entry->definition, arena);
    }
    if (table->contents == SCHEMA_TABLE_NAMES) {
        entry->definition.text = STRING_NULL;
        entry->definition.reference_count = 0;
    } else if (table->contents == SCHEMA_TABLE_REGISTRY) {
        entry->metadata = read_member_object(value, "metadata");
        entry->rules = read_member_object(value, "ruleSet");
    }
}

/* `value` is NULL for a tombstone, which deletes the version permanently. */
static enum status replay_schema(struct schema_table *table, struct schema_version version,
                                 const struct json_value *value, struct arena *arena)
{
    struct table_version *old = find_version(table, version.subject, version.version);
    struct schema_entry entry = {0};
    struct schema_problem problem;

    if (value == NULL) {
        if (old != NULL) {
            version_remove(table, old);
        }
        return STATUS_OK;
    }
    if (schema_definition_read(value, arena, &entry.definition, &problem) != STATUS_OK ||
        entry.definition.id == SCHEMA_ID_NONE) {
        return STATUS_INVALID;
    }
    if (uuid_is_zero(entry.definition.guid)) {
        entry.definition.guid = schema_guid_derive(&entry.definition, value, arena);
    }
    const uint64_t text_hash = hash_keyed(entry.definition.text.data, entry.definition.text.size);
    struct table_entry *equal = find_equal(table, &entry.definition, text_hash);
    const struct json_value *deleted = json_find(value, "deleted");

    version.deleted = deleted != NULL && deleted->truth;
    if (old != NULL && equal != NULL && old->shown.entry == &equal->shown) {
        old->shown.deleted = version.deleted;
        return STATUS_OK;
    }
    if (old != NULL) {
        version_remove(table, old);
    }
    entry_select_contents(table, &entry, value, arena);
    if (table->bytes + (equal != NULL ? 0 : entry_cost(&entry)) + version_cost(version.subject) > table->bytes_max) {
        table->overflowed = true;
        return STATUS_FULL;
    }
    version_add(table, equal != NULL ? equal : entry_add(table, &entry, text_hash), &version);
    return STATUS_OK;
}

static void delete_subject(struct table_subject *subject, int32_t last_version)
{
    for (struct list *link = subject->versions.next; link != &subject->versions; link = link->next) {
        struct schema_version *version = &LIST_ENTRY(link, struct table_version, link)->shown;

        version->deleted = version->deleted || version->version <= last_version;
    }
}

/* Removes the versions that were deleted softly. Removing the last version frees the subject. */
static void clear_subject(struct schema_table *table, struct table_subject *subject)
{
    struct list *link = subject->versions.next;

    for (bool more = true; more;) {
        struct table_version *version = LIST_ENTRY(link, struct table_version, link);

        link = link->next;
        more = link != &subject->versions;
        if (version->shown.deleted) {
            version_remove(table, version);
        }
    }
}

static bool read_object(struct bytes bytes, struct arena *arena, struct json_value **object)
{
    size_t error_at = 0;

    return bytes.size > 0 &&
           json_read((struct string){(const char *)bytes.data, bytes.size}, arena, object, &error_at) == STATUS_OK &&
           (*object)->kind == JSON_OBJECT;
}

/* Redpanda's writers put the offset that they expect into the key. A record at another offset lost a race. */
static bool lost_race(const struct json_value *key, const struct record *record)
{
    const struct json_value *seq = json_find(key, "seq");
    int64_t expected = 0;

    return record->value.size > 0 && seq != NULL && json_integer(seq, &expected) == STATUS_OK &&
           expected != record->offset;
}

/* Keeps what a table with these contents needs of the record. False if that does not fit. */
static bool replay_note(struct schema_table *table, const struct schema_record_key *key, const struct record *record,
                        int32_t id)
{
    const bool in_context = schema_subject_has_context(key->subject);

    if (!in_context && id > table->highest_id) {
        table->highest_id = id;
    }
    if (table->contents == SCHEMA_TABLE_NAMES || (table->contents == SCHEMA_TABLE_TEXTS && !in_context)) {
        return true;
    }
    if (record->value.size > 0 && schema_table_bytes(table) > table->bytes_max) {
        table->overflowed = true;
        return false;
    }
    schema_notes_replay(&table->notes, key, record, id);
    return true;
}

static enum status replay_record(struct schema_table *table, const struct record *record, struct arena *arena)
{
    struct json_value *object = NULL;
    struct json_value *value = NULL;

    if (!read_object(record->key, arena, &object)) {
        return STATUS_INVALID;
    }
    const struct schema_record_key key = schema_record_key_read(record, object);
    const bool is_schema = key.kind == SCHEMA_RECORD_VERSION;
    const bool deletes = key.kind == SCHEMA_RECORD_DELETE_SUBJECT || key.kind == SCHEMA_RECORD_CLEAR_SUBJECT;

    if (key.kind == SCHEMA_RECORD_OTHER || lost_race(object, record)) {
        return STATUS_OK;
    }
    if (((is_schema || deletes) && key.subject.data == NULL) || (is_schema && key.version <= 0) ||
        (record->value.size > 0 && !read_object(record->value, arena, &value))) {
        return STATUS_INVALID;
    }
    if (!deletes && !replay_note(table, &key, record, value != NULL ? schema_member_int32(value, "id") : 0)) {
        return STATUS_FULL;
    }
    if (is_schema && !schema_subject_has_context(key.subject)) {
        return replay_schema(table, (struct schema_version){.subject = key.subject, .version = key.version}, value,
                             arena);
    }
    struct table_subject *subject = deletes && value != NULL ? find_subject(table, key.subject) : NULL;

    if (subject != NULL && key.kind == SCHEMA_RECORD_DELETE_SUBJECT) {
        delete_subject(subject, schema_member_int32(value, "version"));
    } else if (subject != NULL) {
        clear_subject(table, subject);
    }
    return STATUS_OK;
}

enum status schema_table_replay(struct schema_table *table, const struct record *record)
{
    struct arena arena;

    arena_init(&arena, REPLAY_ARENA_MAX);
    const enum status status = replay_record(table, record, &arena);

    arena_deinit(&arena);
    return status;
}

const struct schema_version *schema_table_newest(const struct schema_table *table, struct string subject)
{
    const struct table_subject *found = find_subject(table, subject);

    return found != NULL ? &LIST_ENTRY(found->versions.previous, struct table_version, link)->shown : NULL;
}

const struct schema_version *schema_version_older(const struct schema_version *version)
{
    const struct table_version *own = (const struct table_version *)version;
    struct list *link = own->link.previous;

    return link != &own->subject->versions ? &LIST_ENTRY(link, struct table_version, link)->shown : NULL;
}

const struct schema_version *schema_table_version(const struct schema_table *table, struct string subject,
                                                  int32_t version)
{
    if (version != SCHEMA_VERSION_LATEST) {
        return (const struct schema_version *)find_version(table, subject, version);
    }
    const struct schema_version *latest = schema_table_newest(table, subject);

    while (latest != NULL && latest->deleted) {
        latest = schema_version_older(latest);
    }
    return latest;
}

const struct schema_entry *schema_table_find(const struct schema_table *table, const struct schema_key *key)
{
    if (key->subject.data != NULL) {
        const struct schema_version *version = schema_table_version(table, key->subject, key->version);

        return version != NULL ? version->entry : NULL;
    }
    if (key->id != SCHEMA_ID_NONE) {
        return map_find(&table->ids, hash_of_id(key->id), entry_has_id, &key->id);
    }
    return map_find(&table->guids, hash_of_guid(key->guid), entry_has_guid, &key->guid);
}

enum status schema_table_lookup(const struct schema_table *table, const struct schema_key *key,
                                struct schema_definition *definition, struct schema_problem *problem)
{
    const struct schema_entry *entry = schema_table_find(table, key);
    const bool may_be_outdated = key->subject.data != NULL && key->version == SCHEMA_VERSION_LATEST;
    struct schema_problem name;

    if (table->overflowed && (entry == NULL || may_be_outdated)) {
        return schema_fail(problem, STATUS_FULL, "%s is unknown: the topic %s has more than %zu MiB of schemas",
                           schema_key_describe(key, &name), SCHEMAS_TOPIC, table->bytes_max >> 20);
    }
    if (entry == NULL) {
        return schema_fail(problem, STATUS_NOT_FOUND, "%s is not in the topic %s", schema_key_describe(key, &name),
                           SCHEMAS_TOPIC);
    }
    /* What is encoded for a subject names only the id, so it must have the schema that readers find by that id. */
    const struct table_entry *first = find_entry(table, entry->definition.id);
    const struct schema_note *note;

    *definition = key->subject.data != NULL ? first->shown.definition : entry->definition;
    for (size_t at = 0; (note = schema_notes_next_in_context(&table->notes, &at)) != NULL;) {
        definition->ambiguous |= note->id == definition->id;
    }
    if (key->versions) {
        *definition = (struct schema_definition){.text = STRING(""), .references = (void *)first->versions.data};
        definition->reference_count = first->versions.size / sizeof(struct schema_reference);
    }
    return STATUS_OK;
}

const struct schema_version *schema_table_next(const struct schema_table *table, size_t *at)
{
    return map_next(&table->versions, at);
}

size_t schema_table_count(const struct schema_table *table)
{
    return table->ids.count;
}

size_t schema_table_subject_count(const struct schema_table *table)
{
    return table->subjects.count;
}

const struct schema_notes *schema_table_notes(const struct schema_table *table)
{
    return &table->notes;
}

int32_t schema_table_highest_id(const struct schema_table *table)
{
    return table->highest_id;
}

size_t schema_table_bytes(const struct schema_table *table)
{
    return table->bytes + table->notes.bytes;
}
