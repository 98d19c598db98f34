/* Registers a schema under a subject, or looks it up there. */
#include "common/schema/registry/pass.h"

/* A failed look-up searches so many of the newest versions for the nearest. */
#define NEAREST_VERSIONS 20

static size_t mentions(struct string text, const char *word)
{
    const char *end = text.data + text.size;
    size_t count = 0;

    for (const char *at = text.data; (at = memmem(at, (size_t)(end - at), word, strlen(word))) != NULL; at++) {
        count++;
    }
    return count;
}

static void registration_refuse_tags(struct pass *pass)
{
    static const char *const MEMBERS[] = {"schemaTagsToAdd", "schemaTagsToRemove"};

    for (size_t i = 0; i < ARRAY_COUNT(MEMBERS); i++) {
        const struct json_value *tags = registry_member(pass->body, MEMBERS[i]);

        if (tags != NULL && tags->first != NULL) {
            pass_fail(pass, REGISTRY_INVALID_SCHEMA, "%s is not supported: put the tags into the schema.", MEMBERS[i]);
        }
    }
}

/* Protobuf has tags in the options confluent.field_meta and its siblings. */
static size_t count_tags(const struct schema_definition *definition)
{
    if (definition->type != SCHEMA_PROTOBUF) {
        return mentions(definition->text, "confluent:tags");
    }
    return mentions(definition->text, "_meta)") > 0 ? mentions(definition->text, "tags") : 0;
}

/* Confluent's registry would copy the latest version's tags into the new one. Rules find their fields by tags, so a
 * version without them could end an encryption. */
static void registration_refuse_propagation(struct pass *pass, const struct candidate *candidate)
{
    const struct json_value *asked = registry_member(pass->body, "propagateSchemaTags");
    const struct schema_version *latest = schema_table_version(pass->table, pass->subject, SCHEMA_VERSION_LATEST);

    if (asked != NULL && asked->truth && latest != NULL &&
        count_tags(&latest->entry->definition) > count_tags(&candidate->entry.definition)) {
        pass_fail(pass, REGISTRY_INVALID_SCHEMA,
                  "propagateSchemaTags is not supported: put the tags of version %d into the schema.",
                  latest->version);
    }
}

/* Adds to a refusal that the request differs from `displaced` only in the positions of its messages. */
static void registration_explain_positions(struct pass *pass, const struct candidate *candidate,
                                           const struct schema_version *displaced)
{
    if (displaced == NULL || pass->error == 0) {
        return;
    }
    pass->message = arena_format(
        pass->arena,
        "%.*s Version %d (id %d) differs only in that its nested messages have other positions: a map is declared "
        "before them, and clients disagree on whether maps count. Declare the nested messages before the maps in the "
        ".proto file's next version, or let the producer register a version of its own%s.",
        STRING_ARGS(pass->message), displaced->version, displaced->entry->definition.id,
        candidate->normalize ? "" : ", or set normalize.schemas=true in Java");
}

/* The schema to store in the mode IMPORT, or NULL. Its text stays as it is, and with it the GUID. */
static const struct schema_entry *registration_import(struct pass *pass, struct candidate *candidate)
{
    const int32_t id = candidate->entry.definition.id;
    const struct schema_entry *holder = schema_table_find(pass->table, &(struct schema_key){.id = id});
    const struct schema_version *taken = schema_table_version(pass->table, pass->subject, candidate->version);

    /* Ids are shared by all subjects. */
    if (!pass_authorize(pass, ACL_ALTER, STRING_NULL) ||
        (!pass->copies && candidate_validate(pass, candidate, false).data == NULL)) {
        return NULL;
    }
    if (holder != NULL && !match_equals(pass, candidate, holder)) {
        pass_fail(pass, REGISTRY_NOT_PERMITTED, "Overwrite new schema with id %d is not permitted.", id);
    } else if (taken != NULL && taken->entry != holder) {
        pass_fail(pass, REGISTRY_NOT_PERMITTED, "Version %d of subject '%.*s' exists with the id %d.", taken->version,
                  STRING_ARGS(pass->subject), taken->entry->definition.id);
    }
    candidate->entry.definition.guid = records_guid(pass, &candidate->entry);
    return holder != NULL ? holder : &candidate->entry;
}

/* The schema of another subject that has the candidate's text byte for byte, or NULL. */
static const struct schema_entry *registration_find_text(struct pass *pass, const struct candidate *candidate,
                                                         const struct schema_entry *stored)
{
    const struct schema_entry *same = match_anywhere(pass, stored, records_guid(pass, stored));

    return same != NULL && (!candidate->normalize || match_has_positions(pass, candidate, same)) ? same : NULL;
}

/* The schema to store in the mode READWRITE, or NULL. */
static const struct schema_entry *registration_create(struct pass *pass, struct candidate *candidate, int32_t number)
{
    struct schema_entry *entry = &candidate->entry;
    struct schema_entry stored = *entry;

    /* A new version inherits both, or it would end the encryption that a rule asks for. */
    stored.metadata = candidate_metadata_of_version(pass, candidate, number);
    stored.rules = candidate_inherit_rules(pass, candidate);
    const struct schema_entry *same = registration_find_text(pass, candidate, &stored);
    /* A stored text is not judged again. */
    const bool prints = same == NULL || candidate->normalize;
    const struct string text = prints ? candidate_validate(pass, candidate, same == NULL) : entry->definition.text;

    /* A producer that is behind the latest version must still get an id. */
    if (text.data == NULL || (!match_corrects_positions(pass, candidate) && !compatibility_require(pass, candidate))) {
        return NULL;
    }
    *entry = stored;
    candidate->version = 0;
    const struct schema_version *deleted = match_find(pass, candidate, true);

    if (deleted != NULL && match_owns_id(pass, deleted->entry)) {
        /* As in Confluent's registry, the schema moves to its new version. */
        if (deleted->deleted && deletion_find_referrer(pass, deleted->version, true) == NULL) {
            records_remove(pass, (struct schema_record_key){SCHEMA_RECORD_VERSION, pass->subject, deleted->version});
        }
        return deleted->entry;
    }
    if (!prints) {
        return same;
    }
    /* Only for a new subject: deleting the old version is how an operator gets one with the right positions. */
    if (same == NULL && schema_table_newest(pass->table, pass->subject) == NULL && mentions(text, "map_entry") > 0) {
        same = match_old_text(pass, candidate);
    }
    entry->definition.text = text;
    entry->definition.guid = records_guid(pass, entry);
    const struct schema_entry *printed = match_anywhere(pass, entry, entry->definition.guid);

    if (printed != NULL || same != NULL) {
        return printed != NULL ? printed : same;
    }
    entry->definition.id = records_next_id(pass);
    return entry;
}

static void registration_add(struct pass *pass, struct candidate *candidate, bool importing)
{
    const struct schema_version *newest = schema_table_newest(pass->table, pass->subject);
    const int64_t next = newest != NULL ? (int64_t)newest->version + 1 : 1;
    const int64_t number = candidate->version > 0 ? candidate->version : next;

    if (importing != (candidate->entry.definition.id != SCHEMA_ID_NONE)) {
        pass_fail(pass, REGISTRY_NOT_PERMITTED, "Subject %.*s is not in %s.", STRING_ARGS(pass->subject),
                  importing ? "read-write mode: the mode IMPORT needs an id" : "import mode, so it takes no id");
    } else if (number > INT32_MAX || (!importing && number != next)) {
        pass_fail(pass, REGISTRY_INVALID_SCHEMA, "Version is not one more than previous version, or exceeds 2^31-1.");
    }
    registration_refuse_propagation(pass, candidate);
    struct schema_version version = {.subject = pass->subject, .version = (int32_t)number};

    version.entry =
        importing ? registration_import(pass, candidate) : registration_create(pass, candidate, version.version);
    if (version.entry != NULL && !pass_is_stopped(pass)) {
        records_put_version(pass, &version);
        pass_write_schema(pass, version.entry, &version);
    }
}

/* The version that a registration returns without adding one, or NULL. */
static const struct schema_version *registration_find(struct pass *pass, struct candidate *candidate)
{
    const struct schema_version *latest = schema_table_version(pass->table, pass->subject, SCHEMA_VERSION_LATEST);
    const int32_t id = candidate->entry.definition.id;
    struct candidate sought = *candidate;

    /* This is how a team returns to an earlier schema: unless it is the latest version, it becomes the next. */
    if (candidate->version == SCHEMA_VERSION_LATEST) {
        candidate->version = 0;
        sought.version = latest != NULL ? latest->version : 0;
    }
    /* Karapace drops options of a schema, and its producers must still work where nothing can be added. */
    const struct schema_version *found =
        (pass->state->read_only != NULL ? match_find_loosely : match_find)(pass, &sought, false);

    return found != NULL && (id == SCHEMA_ID_NONE || id == found->entry->definition.id) &&
                   match_owns_id(pass, found->entry)
               ? found
               : NULL;
}

void route_register(struct pass *pass)
{
    const bool importing = string_is(settings_mode(pass), "IMPORT");
    struct candidate candidate;

    pass->copies = importing && pass_flag(pass, "copy");
    registration_refuse_tags(pass);
    if (!pass_authorize_registration(pass, false) || !candidate_read(pass, importing, &candidate)) {
        return;
    }
    const struct schema_version *found = registration_find(pass, &candidate);

    if (found != NULL) {
        pass_write_schema(pass, found->entry, found);
        return;
    }
    const struct schema_version *displaced = match_find_displaced(pass, &candidate);

    if (!pass_is_stopped(pass) && pass_authorize_registration(pass, true) && settings_allow_change(pass) &&
        records_have_room(pass)) {
        registration_add(pass, &candidate, importing);
    }
    registration_explain_positions(pass, &candidate, displaced);
}

/* Whether the stored schema's text is the requested one, apart from what the request asks to ignore. */
static bool look_up_has_same_text(struct pass *pass, const struct candidate *candidate,
                                  const struct schema_entry *entry, const struct analysis *differences)
{
    return differences->count == 0 ||
           (candidate->normalize && pass_identity(pass, &candidate->entry, SCHEMA_FORM_NORMALIZED_IDENTITY) ==
                                        pass_identity(pass, entry, SCHEMA_FORM_NORMALIZED_IDENTITY));
}

static void look_up_fail(struct pass *pass, const struct candidate *candidate)
{
    const struct analysis_question question = {.kind = ANALYSIS_DIFFERENCES};
    const struct schema_version *version = schema_table_newest(pass->table, pass->subject);
    const struct schema_version *nearest = NULL;
    const struct analysis *least = NULL;
    const struct schema_version *displaced = match_find_displaced(pass, candidate);

    if (displaced != NULL) {
        pass_fail(pass, REGISTRY_NO_SCHEMA, "Schema not found.");
        registration_explain_positions(pass, candidate, displaced);
        return;
    }
    for (size_t i = 0; version != NULL && i < NEAREST_VERSIONS; i++, version = schema_version_older(version)) {
        const struct analysis *each = version->entry->definition.type == candidate->entry.definition.type
                                          ? pass_analyze(pass, question, &candidate->entry, version->entry)
                                          : NULL;

        if (each != NULL && each->status == STATUS_OK && (least == NULL || each->count < least->count)) {
            least = each;
            nearest = version;
        }
    }
    if (least == NULL) {
        pass_fail(pass, REGISTRY_NO_SCHEMA, "Schema not found. The subject's newest versions are no %s schemas.",
                  schema_type_name(candidate->entry.definition.type));
        return;
    }
    const char *other = nearest->deleted ? "it is deleted" : "its references, metadata or rules differ";

    pass_fail(pass, REGISTRY_NO_SCHEMA, "Schema not found. The nearest is version %d (id %d): %s.", nearest->version,
              nearest->entry->definition.id,
              look_up_has_same_text(pass, candidate, nearest->entry, least) ? other : least->text.data);
}

void route_look_up(struct pass *pass)
{
    const bool deleted = pass_flag(pass, "deleted");
    struct candidate candidate;

    if (pass_require_subject(pass, deleted) && schema_member_text(pass->body, "schema").size == 0) {
        pass_fail(pass, REGISTRY_NO_SCHEMA, "Schema not found. The member \"schema\" is empty or no string.");
    }
    if (pass_is_stopped(pass) || !candidate_read(pass, true, &candidate)) {
        return;
    }
    candidate.version = 0;
    const struct schema_version *found = match_find_loosely(pass, &candidate, deleted);

    if (found != NULL) {
        pass_write_schema(pass, found->entry, found);
    } else if (!pass_is_stopped(pass) && candidate_validate(pass, &candidate, false).data != NULL) {
        look_up_fail(pass, &candidate);
    }
}
