/* The config and the mode of the registry and of each subject. */
#include "common/schema/registry/pass.h"

#include "common/json/json_verbatim.h"

#include <strings.h>

#define LEVEL "compatibilityLevel"
#define POLICY "compatibilityPolicy"
/* Of a setting's JSON. Most requests parse the config. */
#define SETTING_BYTES_MAX 4096

static const char *const LEVELS[] = {"BACKWARD", "BACKWARD_TRANSITIVE", "FORWARD", "FORWARD_TRANSITIVE",
                                     "FULL",     "FULL_TRANSITIVE",     "NONE",    NULL};
static const char *const MODES[] = {"READWRITE", "READONLY", "READONLY_OVERRIDE", "IMPORT", NULL};
static const char *const POLICIES[] = {"STRICT", "LENIENT", NULL};

/* The members of a config that are stored as they are given. */
static const struct {
    const char *name;
    enum json_kind kind;
} VERBATIM[] = {{"normalize", JSON_BOOL},         {"alias", JSON_STRING},           {"compatibilityGroup", JSON_STRING},
                {"defaultMetadata", JSON_OBJECT}, {"overrideMetadata", JSON_OBJECT}};

/* The members of a config that a request sets; NULL where it does not. */
struct config_change {
    const char *level;
    const char *policy;
    const struct json_value *verbatim[ARRAY_COUNT(VERBATIM) + 1]; /* the last is always NULL */
    const struct json_value *request; /* each of its members replaces the stored one, or removes it */
};

static const struct json_value *settings_stored(const struct pass *pass, enum schema_record_kind kind,
                                                struct string subject)
{
    const struct schema_note *note =
        schema_notes_find(schema_table_notes(pass->table), &(struct schema_record_key){kind, subject, 0});

    return note != NULL ? pass_parse(pass, note->value) : NULL;
}

/* The one of `words` that `value` is in any case, or NULL. */
static const char *settings_word(const struct json_value *value, const char *const *words)
{
    for (; value != NULL && value->kind == JSON_STRING && *words != NULL; words++) {
        if (value->text.size == strlen(*words) && strncasecmp(value->text.data, *words, value->text.size) == 0) {
            return *words;
        }
    }
    return NULL;
}

const struct json_value *settings_find(const struct pass *pass, const char *name)
{
    const struct json_value *own = registry_member(settings_stored(pass, SCHEMA_RECORD_CONFIG, pass->subject), name);

    return own != NULL ? own : registry_member(settings_stored(pass, SCHEMA_RECORD_CONFIG, STRING_NULL), name);
}

struct string settings_resolve_alias(struct pass *pass)
{
    const struct json_value *to = registry_member(settings_stored(pass, SCHEMA_RECORD_CONFIG, pass->subject), "alias");

    /* The response's subject outlives the lock on the table. */
    return to != NULL && to->text.size > 0 ? pass_check_subject(pass, arena_copy_string(pass->arena, to->text))
                                           : pass->subject;
}

const struct subject_alias *settings_list_aliases(const struct pass *pass)
{
    const struct subject_alias *first = NULL;
    const struct schema_note *note;

    for (size_t at = 0; (note = schema_notes_next(schema_table_notes(pass->table), &at)) != NULL;) {
        const struct json_value *to = note->key.kind == SCHEMA_RECORD_CONFIG && note->key.subject.data != NULL
                                          ? registry_member(pass_parse(pass, note->value), "alias")
                                          : NULL;

        if (to != NULL && to->text.size > 0 && pass_may_read(pass, note->key.subject)) {
            struct subject_alias *alias = arena_need(pass->arena, 1, sizeof(*alias));

            *alias = (struct subject_alias){first, note->key.subject, to->text};
            first = alias;
        }
    }
    return first;
}

struct string settings_level(const struct pass *pass)
{
    const char *level = settings_word(settings_find(pass, LEVEL), LEVELS);

    return string_of(level != NULL ? level : LEVELS[0]);
}

static struct string settings_stored_mode(const struct pass *pass, struct string subject)
{
    return string_of(settings_word(registry_member(settings_stored(pass, SCHEMA_RECORD_MODE, subject), "mode"), MODES));
}

struct string settings_mode(const struct pass *pass)
{
    const struct string global = settings_stored_mode(pass, STRING_NULL);
    const struct string own = settings_stored_mode(pass, pass->subject);

    if (own.data != NULL && !string_is(global, "READONLY_OVERRIDE")) {
        return own;
    }
    return global.data != NULL ? global : string_of(MODES[0]);
}

static bool settings_topic_is_writable(struct pass *pass)
{
    if (pass->state->read_only == NULL) {
        return true;
    }
    pass->exchange->response.reports_absence = true; /* the node may not have heard of an adoption yet */
    return pass_fail(pass, REGISTRY_NOT_PERMITTED, "The registry is read-only: %s.", pass->state->read_only);
}

bool settings_allow_change(struct pass *pass)
{
    if (settings_topic_is_writable(pass) && string_starts_with(settings_mode(pass), STRING("READONLY"))) {
        pass_fail(pass, REGISTRY_NOT_PERMITTED, "%s%.*s is in read-only mode.",
                  pass->subject.data != NULL ? "Subject " : "The registry", STRING_ARGS(pass->subject));
    }
    return !pass_is_stopped(pass);
}

void settings_forget(struct pass *pass)
{
    for (enum schema_record_kind kind = SCHEMA_RECORD_CONFIG; kind <= SCHEMA_RECORD_MODE; kind++) {
        if (settings_stored(pass, kind, pass->subject) != NULL) {
            records_remove(pass, (struct schema_record_key){kind, pass->subject, 0});
        }
    }
}

/* --- the config --- */

/* The index in VERBATIM, or its count. */
static size_t config_index_of(struct string name)
{
    size_t index = 0;

    while (index < ARRAY_COUNT(VERBATIM) && !string_is(name, VERBATIM[index].name)) {
        index++;
    }
    return index;
}

static bool config_is_level(struct string name)
{
    return string_is(name, "compatibility") || string_is(name, LEVEL);
}

static bool config_is_changed(const struct config_change *change, struct string name)
{
    const struct json_value *each = change->request != NULL ? change->request->first : NULL;

    while (each != NULL && !(config_is_level(name) ? config_is_level(each->name) : string_equal(each->name, name))) {
        each = each->next;
    }
    return each != NULL || (change->level != NULL && config_is_level(name));
}

/* Writes the change, and the other members of `stored`, which may be NULL. */
static void config_write(const struct pass *pass, struct json_writer *json, const char *level_name,
                         struct config_change change, const struct json_value *stored)
{
    if (change.level != NULL) {
        json_member_text(json, level_name, change.level);
    }
    if (change.policy != NULL) {
        json_member_text(json, POLICY, change.policy);
    }
    for (size_t i = 0; i < ARRAY_COUNT(VERBATIM); i++) {
        if (change.verbatim[i] != NULL) {
            json_name(json, VERBATIM[i].name);
            json_verbatim(json, change.verbatim[i]->source);
        }
    }
    for (const struct json_value *each = stored != NULL ? stored->first : NULL; each != NULL; each = each->next) {
        if (each->kind != JSON_NULL && !string_is(each->name, "subject") && !config_is_changed(&change, each->name)) {
            json_name(json, arena_copy_string(pass->arena, each->name).data);
            json_verbatim(json, each->source);
        }
    }
}

void route_get_config(struct pass *pass)
{
    const struct json_value *stored = settings_stored(pass, SCHEMA_RECORD_CONFIG, pass->subject);

    if (stored == NULL && pass->subject.data != NULL && !pass_flag(pass, "defaultToGlobal")) {
        pass_fail(pass, REGISTRY_NO_LEVEL, "Subject '%.*s' does not have subject-level compatibility configured",
                  STRING_ARGS(pass->subject));
    }
    json_begin_object(&pass->json);
    config_write(pass, &pass->json, LEVEL, (struct config_change){.level = settings_level(pass).data},
                 stored != NULL ? stored : settings_stored(pass, SCHEMA_RECORD_CONFIG, STRING_NULL));
    json_end_object(&pass->json);
}

/* Whether the setting is an unsupported one, whose value asks for what the registry does anyway. */
static bool config_is_default(const struct json_value *setting)
{
    if (string_is(setting->name, POLICY) || config_index_of(setting->name) < ARRAY_COUNT(VERBATIM)) {
        return false;
    }
    if (string_is(setting->name, "validateNewSchemas")) {
        return setting->truth;
    }
    return !setting->truth && setting->text.size == 0 && setting->first == NULL && setting->kind != JSON_NUMBER;
}

static struct config_change config_read_change(struct pass *pass)
{
    struct config_change change = {.request = pass->body};

    for (const struct json_value *each = pass->body->first; each != NULL; each = each->next) {
        const size_t index = config_index_of(each->name);

        if (each->kind == JSON_NULL) {
            continue;
        }
        if (config_is_level(each->name)) {
            change.level = settings_word(each, LEVELS);
            if (change.level == NULL) {
                pass_fail(pass, REGISTRY_INVALID_LEVEL,
                          "Invalid compatibility level. Valid values are none, backward, forward, full, "
                          "backward_transitive, forward_transitive, and full_transitive");
            }
        } else if (string_is(each->name, POLICY) && settings_word(each, POLICIES) != NULL) {
            change.policy = settings_word(each, POLICIES);
        } else if (index < ARRAY_COUNT(VERBATIM) && each->kind == VERBATIM[index].kind &&
                   each->source.size <= SETTING_BYTES_MAX && candidate_metadata_is_valid(each)) {
            change.verbatim[index] = each;
        } else if (!config_is_default(each)) {
            pass_fail(pass, REGISTRY_INVALID_LEVEL,
                      "The setting \"%.*s\" or its value is not supported. There are compatibility, normalize, "
                      POLICY " (STRICT or LENIENT), compatibilityGroup, alias, defaultMetadata and overrideMetadata, "
                      "each of at most %d bytes.", STRING_ARGS(each->name), SETTING_BYTES_MAX);
        }
    }
    return change;
}

static void settings_put(struct pass *pass, enum schema_record_kind kind, const char *name, struct config_change change)
{
    struct buffer value = {0};
    struct json_writer json;

    json_writer_init(&json, &value);
    json_begin_object(&json);
    if (pass->subject.data != NULL) {
        json_member_string(&json, "subject", pass->subject);
    }
    const struct json_value *stored = settings_stored(pass, kind, pass->subject);
    const struct schema_record_key key = {kind, pass->subject, 0};
    const size_t empty_size = value.size;

    config_write(pass, &json, name, change, kind == SCHEMA_RECORD_CONFIG ? stored : NULL);
    /* A subject without settings has no config, so that tools can tell that it inherits its level. */
    const bool inherits = value.size == empty_size && pass->subject.data != NULL;

    json_end_object(&json);
    if (inherits && stored != NULL) {
        records_remove(pass, key);
    } else if (!inherits && (stored != NULL || records_have_room(pass))) {
        records_put(pass, key, buffer_bytes(&value));
    }
    buffer_deinit(&value);
}

void route_put_config(struct pass *pass)
{
    struct config_change change = config_read_change(pass);
    const struct json_value *alias = change.verbatim[config_index_of(STRING("alias"))];

    /* An alias directs other users' registrations and deletions to its target. */
    if (alias != NULL && alias->text.size > 0) {
        pass_authorize(pass, ACL_ALTER_CONFIGS, pass_check_subject(pass, alias->text));
    }
    if (settings_allow_change(pass)) {
        settings_put(pass, SCHEMA_RECORD_CONFIG, LEVEL, change);
        change.level = pass->body->first != NULL ? change.level : settings_level(pass).data;
        json_begin_object(&pass->json);
        config_write(pass, &pass->json, "compatibility", change, NULL);
        json_end_object(&pass->json);
    }
}

static void settings_delete(struct pass *pass, enum schema_record_kind kind)
{
    if (settings_stored(pass, kind, pass->subject) == NULL && pass->subject.data != NULL) {
        pass_fail(pass, REGISTRY_NO_SUBJECT, "Subject '%.*s' not found.", STRING_ARGS(pass->subject));
    }
    records_remove(pass, (struct schema_record_key){kind, pass->subject, 0});
}

void route_delete_config(struct pass *pass)
{
    if (settings_allow_change(pass)) {
        settings_delete(pass, SCHEMA_RECORD_CONFIG);
        route_get_config(pass);
    }
}

/* --- the mode --- */

static void mode_respond(struct pass *pass, struct string mode)
{
    json_begin_object(&pass->json);
    json_member_string(&pass->json, "mode", mode);
    json_end_object(&pass->json);
}

void route_get_mode(struct pass *pass)
{
    if (pass->subject.data != NULL && settings_stored_mode(pass, pass->subject).data == NULL &&
        !pass_flag(pass, "defaultToGlobal")) {
        pass_fail(pass, REGISTRY_NO_MODE, "Subject '%.*s' does not have subject-level mode configured",
                  STRING_ARGS(pass->subject));
    }
    mode_respond(pass, pass->state->read_only != NULL ? STRING("READONLY") : settings_mode(pass));
}

static bool mode_covers_a_version(const struct pass *pass)
{
    const struct schema_version *each;

    if (pass->subject.data != NULL) {
        return schema_table_version(pass->table, pass->subject, SCHEMA_VERSION_LATEST) != NULL;
    }
    for (size_t at = 0; (each = schema_table_next(pass->table, &at)) != NULL;) {
        if (!each->deleted) {
            return true;
        }
    }
    return false;
}

void route_put_mode(struct pass *pass)
{
    const struct string mode = string_of(settings_word(registry_member(pass->body, "mode"), MODES));

    if (mode.data == NULL) {
        pass_fail(pass, REGISTRY_INVALID_MODE,
                  "Invalid mode. Valid values are READWRITE, READONLY, READONLY_OVERRIDE, and IMPORT.");
    } else if (settings_topic_is_writable(pass) && string_is(mode, "IMPORT") && !pass_flag(pass, "force") &&
               !string_is(settings_mode(pass), "IMPORT") && mode_covers_a_version(pass)) {
        pass_fail(pass, REGISTRY_NOT_PERMITTED, "Cannot import since found existing subjects; add force=true.");
    }
    /* Ours, for the end of an import: its source may have deleted higher ids, or may still give some. */
    pass->skips_ids = pass->subject.data == NULL && pass_flag(pass, "skipIds");
    settings_put(pass, SCHEMA_RECORD_MODE, "mode", (struct config_change){.level = mode.data});
    mode_respond(pass, mode);
}

void route_delete_mode(struct pass *pass)
{
    if (settings_topic_is_writable(pass)) {
        settings_delete(pass, SCHEMA_RECORD_MODE);
        route_get_mode(pass);
    }
}
