/* The batch that a decision appends to _schemas. It always ends with the counter, which holds the highest id that may
 * have been given, and the lineage in which that is known. */
#include "common/schema/registry/pass.h"

#include "common/base/integers.h"
#include "common/schema/guid.h"

#define IN_PLACE_UP_TO "mapEntriesInPlaceUpTo"

static const struct schema_record_key COUNTER = {.kind = SCHEMA_RECORD_COUNTER};

/* How many ids to skip if the log's last batch has the lineage `then`. The lost records may have skipped ids
 * themselves, so each gap is wider than that of the events that are likely to precede it. */
static int64_t records_gap_between(struct string then, const char *now)
{
    const char *last = strrchr(now, '/');

    if (string_is(then, now)) {
        return 0;
    }
    if (last != NULL && string_starts_with(then, (struct string){now, (size_t)(last + 1 - now)})) {
        return REGISTRY_ID_GAP / 10; /* an unclean election */
    }
    /* This cluster wrote last. If it was a mirror since, it has missed its source's gap too. */
    if (last != NULL && string_starts_with(then, (struct string){now, strcspn(now, "/") + 1})) {
        return 2 * (int64_t)REGISTRY_ID_GAP;
    }
    return REGISTRY_ID_GAP;
}

static const struct json_value *records_counter(const struct pass *pass)
{
    const struct schema_note *note = schema_notes_find(schema_table_notes(pass->table), &COUNTER);

    return note != NULL ? pass_parse(pass, note->value) : NULL;
}

/* Version 0.6.0 writes a counter without the member, so all ids up to that counter's are its own. */
static int32_t records_last_id_in_place(const struct pass *pass)
{
    const struct json_value *counter = records_counter(pass);

    if (counter == NULL) {
        return SCHEMA_ID_NONE;
    }
    return schema_member_int32(counter, registry_member(counter, IN_PLACE_UP_TO) != NULL ? IN_PLACE_UP_TO : "id");
}

bool records_keep_entries_in_place(const struct pass *pass, const struct schema_entry *entry)
{
    const struct arena_mark mark = arena_mark(pass->arena);
    const int32_t last = records_last_id_in_place(pass);

    arena_rewind(pass->arena, &mark);
    return entry->definition.id <= last;
}

static int32_t records_highest_id(const struct pass *pass)
{
    const struct json_value *counter = records_counter(pass);
    int64_t skipped = pass->state->original ? 0 : REGISTRY_ID_GAP;

    if (counter != NULL) {
        skipped = records_gap_between(schema_member_text(counter, "lineage"), pass->state->lineage);
    }
    skipped += pass->skips_ids ? REGISTRY_ID_GAP : 0;
    /* Compaction keeps the last counter, so a final gap is what a salvage or lost files have left. */
    if (pass->state->final_gap > 0) {
        skipped += REGISTRY_ID_GAP + int64_min(pass->state->final_gap, INT32_MAX);
    }
    return (int32_t)int64_min(schema_table_highest_id(pass->table) + skipped, INT32_MAX);
}

int32_t records_next_id(struct pass *pass)
{
    const int32_t highest = records_highest_id(pass);

    if (highest == INT32_MAX) {
        pass_fail(pass, REGISTRY_NOT_PERMITTED, "All ids up to 2^31-1 are used; only the mode IMPORT can add schemas.");
        return SCHEMA_ID_NONE;
    }
    return highest + 1;
}

bool records_have_room(struct pass *pass)
{
    return schema_table_bytes(pass->table) < REGISTRY_TABLE_MAX ||
           pass_fail(pass, REGISTRY_NOT_PERMITTED, "The registry holds %zu MiB, its limit. Delete schemas that "
                                                   "are no longer used, permanently.", REGISTRY_TABLE_MAX >> 20);
}

static void records_append(struct pass *pass, struct bytes key, struct bytes value)
{
    const struct record_draft draft = {.timestamp = pass->state->now_ms, .key = key, .value = value};

    pass->writes = true;
    if (batch_builder_append(&pass->exchange->builder, &draft) != STATUS_OK) {
        pass_fail(pass, REGISTRY_SCHEMA_TOO_LARGE, "The change is too large for one batch.");
    }
}

void records_put(struct pass *pass, struct schema_record_key key, struct bytes value)
{
    struct buffer bytes = {0};

    schema_record_key_write(&key, &bytes);
    records_append(pass, buffer_bytes(&bytes), value);
    buffer_deinit(&bytes);
}

static void records_write_version(const struct schema_version *version, struct buffer *out)
{
    const struct schema_definition *definition = &version->entry->definition;
    char guid[SCHEMA_GUID_TEXT_SIZE + 1];
    struct json_writer json;

    json_writer_init(&json, out);
    json_begin_object(&json);
    json_member_string(&json, "subject", version->subject);
    json_member_number(&json, "version", version->version);
    json_member_number(&json, "id", definition->id);
    /* Another registry's GUID cannot always be derived again. */
    if (!uuid_is_zero(definition->guid)) {
        json_member_text(&json, "guid", schema_guid_format(definition->guid, guid));
    }
    if (definition->type != SCHEMA_AVRO) {
        json_member_text(&json, "schemaType", schema_type_name(definition->type));
    }
    registry_write_contents(&json, version->entry, definition->text);
    json_member_bool(&json, "deleted", version->deleted);
    json_end_object(&json);
}

void records_put_version(struct pass *pass, const struct schema_version *version)
{
    struct buffer value = {0};

    records_write_version(version, &value);
    records_put(pass, (struct schema_record_key){SCHEMA_RECORD_VERSION, version->subject, version->version},
                buffer_bytes(&value));
    buffer_deinit(&value);
    pass->exchange->response.id = version->entry->definition.id;
}

void records_remove(struct pass *pass, struct schema_record_key key)
{
    const struct schema_note *note = schema_notes_find(schema_table_notes(pass->table), &key);

    records_put(pass, key, (struct bytes){0});
    for (size_t at = 0; note != NULL && at < note->spellings.size; at += strlen(note->spellings.data + at) + 1) {
        records_append(pass, bytes_of_string(string_of(note->spellings.data + at)), (struct bytes){0});
    }
}

struct uuid records_guid(const struct pass *pass, const struct schema_entry *entry)
{
    /* Only these are read from the JSON, and printing and parsing the text would cost more than hashing it. */
    const struct schema_entry annotations = {
        .definition.text = STRING(""), .metadata = entry->metadata, .rules = entry->rules};
    struct buffer value = {0};

    records_write_version(&(struct schema_version){.entry = &annotations}, &value);
    const struct json_value *parsed = pass_parse(pass, (struct string){(const char *)value.data, value.size});
    const struct uuid guid = parsed != NULL ? schema_guid_derive(&entry->definition, parsed, pass->arena) : UUID_ZERO;

    buffer_deinit(&value);
    return guid;
}

void records_finish(struct pass *pass)
{
    struct buffer value = {0};
    struct json_writer json;

    json_writer_init(&json, &value);
    json_begin_object(&json);
    json_member_number(&json, "id", int64_max(records_highest_id(pass), pass->exchange->response.id));
    json_member_text(&json, "lineage", pass->state->lineage);
    json_member_number(&json, IN_PLACE_UP_TO, records_last_id_in_place(pass));
    json_end_object(&json);
    records_put(pass, COUNTER, buffer_bytes(&value));
    buffer_deinit(&value);
    if (!pass_is_stopped(pass)) {
        pass->exchange->batch = batch_builder_finish(&pass->exchange->builder);
    }
}
