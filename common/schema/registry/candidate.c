/* The schema in a request's body. */
#include "common/schema/registry/pass.h"

#include "common/base/integers.h"
#include "common/json/json_text.h"

#include <stdlib.h>

/* Of the JSON of a schema's metadata, and of its rules. */
#define ANNOTATION_BYTES_MAX (64U << 10)
#define VERSION_PROPERTY "confluent:version"

static struct string candidate_key_of(const struct json_value *item)
{
    return item->name.data != NULL ? item->name : item->text;
}

/* Items with one key keep the order of the text. */
static int candidate_compare_items(const void *a, const void *b)
{
    const struct json_value *left = a;
    const struct json_value *right = b;
    const int order = string_compare(candidate_key_of(left), candidate_key_of(right));

    return order != 0 ? order : (int)(left->source.data - right->source.data);
}

/* Sorts, keeps the last item with each key, and returns their count. `joins`: it takes over the others' contents. */
static size_t candidate_sort_items(struct json_value *items, size_t count, bool joins)
{
    size_t kept = 0;

    qsort(items, count, sizeof(*items), candidate_compare_items);
    for (size_t i = 0; i < count; i++) {
        if (i + 1 == count || !string_equal(candidate_key_of(&items[i]), candidate_key_of(&items[i + 1]))) {
            items[kept++] = items[i];
        } else if (joins && items[i].kind == items[i + 1].kind) {
            struct json_value **end = &items[i + 1].first;

            while (*end != NULL) {
                end = &(*end)->next;
            }
            *end = items[i].first;
        }
    }
    return kept;
}

/* Appends JSON without members that are null or empty. Maps and sets of strings are sorted, as Confluent's registry
 * stores them. */
static void candidate_append_sorted(struct arena *arena, const struct json_value *value, bool top, struct buffer *out)
{
    const bool object = value->kind == JSON_OBJECT;
    bool sorts = true;
    size_t count = 0;

    if (value->kind < JSON_ARRAY) {
        if (value->kind != JSON_STRING || !json_append_string(out, value->text)) {
            json_append_raw(out, value->source);
        }
        return;
    }
    for (const struct json_value *item = value->first; item != NULL; item = item->next) {
        count++;
    }
    struct json_value *items = arena_need(arena, count + 1, sizeof(*items));

    count = 0;
    for (const struct json_value *item = value->first; item != NULL; item = item->next) {
        sorts = sorts && (object || item->kind == JSON_STRING);
        if (item->kind != JSON_NULL && (item->kind < JSON_ARRAY || item->first != NULL)) {
            items[count++] = *item;
        }
    }
    count = sorts ? candidate_sort_items(items, count, top) : count;
    json_append_char(out, object ? '{' : '[');
    for (size_t i = 0; i < count; i++) {
        json_append_raw(out, i > 0 ? STRING(",") : STRING(""));
        if (object) {
            json_append_raw(out, json_append_string(out, items[i].name) ? STRING(":") : STRING("\"\":"));
        }
        candidate_append_sorted(arena, &items[i], false, out);
    }
    json_append_char(out, object ? '}' : ']');
}

/* Null if `value` is NULL or has no contents. Repeated members are joined, so `value` cannot be used again. */
static struct string candidate_sorted(const struct pass *pass, const struct json_value *value)
{
    struct buffer out = {0};
    struct string text = STRING_NULL;

    if (value != NULL) {
        candidate_append_sorted(pass->arena, value, true, &out);
    }
    if (out.size > strlen("{}")) {
        text = arena_copy_string(pass->arena, (struct string){(const char *)out.data, out.size});
    }
    buffer_deinit(&out);
    return text;
}

/* Whether all items are scalars, or with `lists`, arrays of scalars. */
static bool candidate_is_flat(const struct json_value *value, enum json_kind kind, bool lists)
{
    bool flat = value == NULL || value->kind == kind;

    for (const struct json_value *each = value != NULL ? value->first : NULL; each != NULL && flat; each = each->next) {
        flat = lists ? candidate_is_flat(each, JSON_ARRAY, false) : each->kind < JSON_ARRAY;
    }
    return flat;
}

bool candidate_metadata_is_valid(const struct json_value *metadata)
{
    return candidate_is_flat(registry_member(metadata, "properties"), JSON_OBJECT, false) &&
           candidate_is_flat(registry_member(metadata, "tags"), JSON_OBJECT, true) &&
           candidate_is_flat(registry_member(metadata, "sensitive"), JSON_ARRAY, false);
}

static struct string candidate_read_annotation(struct pass *pass, const char *name)
{
    const struct json_value *value = registry_member(pass->body, name);

    if (value != NULL && (value->kind != JSON_OBJECT || value->source.size > ANNOTATION_BYTES_MAX)) {
        pass_fail(pass, REGISTRY_INVALID_SCHEMA, "Invalid schema: \"%s\" must be an object of at most %u KiB.", name,
                  ANNOTATION_BYTES_MAX >> 10);
        return STRING_NULL;
    }
    return candidate_sorted(pass, value);
}

static struct string candidate_merge_metadata(const struct pass *pass, struct string own)
{
    const struct schema_version *latest = schema_table_version(pass->table, pass->subject, SCHEMA_VERSION_LATEST);
    const struct string base = own.data == NULL && latest != NULL ? latest->entry->metadata : own;
    const struct json_value *layers[] = {settings_find(pass, "defaultMetadata"), pass_parse(pass, base),
                                         settings_find(pass, "overrideMetadata")};
    struct string members = STRING("");

    if (layers[0] == NULL && layers[2] == NULL) {
        return base;
    }
    for (size_t i = 0; i < ARRAY_COUNT(layers); i++) {
        if (layers[i] != NULL && layers[i]->kind == JSON_OBJECT && layers[i]->first != NULL) {
            members = arena_format(pass->arena, "%s%s%.*s", members.data, members.size > 0 ? "," : "",
                                   (int)(layers[i]->source.size - strlen("{}")), layers[i]->source.data + 1);
        }
    }
    return candidate_sorted(pass, pass_parse(pass, arena_format(pass->arena, "{%s}", members.data)));
}

struct string candidate_metadata_of_version(const struct pass *pass, const struct candidate *candidate, int32_t number)
{
    const struct string merged = candidate->merged;

    /* Confluent's registry records a version's number in this property, so an inherited one would be false. */
    if (candidate->entry.metadata.data != NULL ||
        registry_member(registry_member(pass_parse(pass, merged), "properties"), VERSION_PROPERTY) == NULL) {
        return merged;
    }
    const struct string text = arena_format(pass->arena, "%.*s,\"properties\":{\"" VERSION_PROPERTY "\":\"%d\"}}",
                                            (int)merged.size - 1, merged.data, number);

    return candidate_sorted(pass, pass_parse(pass, text));
}

/* 0 if the member is absent. */
static int32_t candidate_read_number(struct pass *pass, const char *name)
{
    const struct json_value *value = registry_member(pass->body, name);
    int32_t number = 0;

    if (value != NULL && !registry_parse_int32(value->kind == JSON_STRING ? value->text : value->source, &number)) {
        pass_fail(pass, REGISTRY_BAD_REQUEST, "\"%s\" must be an integer below 2^31.", name);
    }
    return number;
}

static int candidate_compare_references(const void *a, const void *b)
{
    return string_compare(((const struct schema_reference *)a)->name, ((const struct schema_reference *)b)->name);
}

static bool candidate_resolve(struct pass *pass, bool lenient, struct schema_definition *definition)
{
    for (size_t i = 0; i < definition->reference_count; i++) {
        struct schema_reference *reference = &definition->references[i];

        reference->subject = pass_check_subject(pass, reference->subject);
        const struct schema_version *version =
            schema_table_version(pass->table, reference->subject, reference->version);

        if (pass_is_stopped(pass) || !pass_authorize_version(pass, reference->subject, version)) {
            return false;
        }
        if (version == NULL && pass->copies && reference->version > 0) {
            continue; /* the source has deleted it permanently, which it allows if its users are deleted */
        }
        if (version == NULL || (version->deleted && !lenient) || version->entry->definition.type != definition->type) {
            pass->exchange->response.reports_absence = true;
            return pass_fail(pass, REGISTRY_INVALID_SCHEMA,
                             "Invalid schema: No schema reference found for subject \"%.*s\" and version %d of type "
                             "%s. Register it first.",
                             STRING_ARGS(reference->subject), reference->version, schema_type_name(definition->type));
        }
        reference->version = version->version;
    }
    return true;
}

bool candidate_read(struct pass *pass, bool lenient, struct candidate *candidate)
{
    const struct json_value *normalize = settings_find(pass, "normalize");
    const struct json_value *type = registry_member(pass->body, "schemaType");
    struct schema_definition *definition = &candidate->entry.definition;
    struct schema_problem problem;

    *candidate =
        (struct candidate){.normalize = pass_flag(pass, "normalize") || (normalize != NULL && normalize->truth)};
    if (schema_member_text(pass->body, "schema").size == 0) {
        return pass_fail(pass, REGISTRY_INVALID_SCHEMA, "Empty schema: the member \"schema\" must be a string.");
    }
    if (schema_definition_read(pass->body, pass->arena, definition, &problem) != STATUS_OK) {
        return pass_fail(pass, REGISTRY_INVALID_SCHEMA, "Invalid schema: %s.", problem.text);
    }
    if (definition->type == SCHEMA_UNKNOWN ||
        (type != NULL && (type->kind != JSON_STRING ||
                          (type->text.size > 0 && !string_is(type->text, schema_type_name(definition->type)))))) {
        return pass_fail(pass, REGISTRY_INVALID_SCHEMA, "Invalid schema type: it must be AVRO, PROTOBUF or JSON.");
    }
    if (schema_definition_size(definition) > REGISTRY_SCHEMA_MAX || definition->reference_count >= SCHEMA_FILES_MAX) {
        return pass_fail(pass, REGISTRY_SCHEMA_TOO_LARGE, "The schema exceeds %u MiB or %d references.",
                         REGISTRY_SCHEMA_MAX >> 20, SCHEMA_FILES_MAX - 1);
    }
    if (!candidate_metadata_is_valid(registry_member(pass->body, "metadata"))) {
        return pass_fail(pass, REGISTRY_INVALID_SCHEMA, "Invalid metadata: \"properties\" maps names to texts, "
                                                        "\"tags\" maps them to lists, and \"sensitive\" is a list.");
    }
    definition->guid = UUID_ZERO;
    definition->id = (int32_t)int64_max(candidate_read_number(pass, "id"), 0); /* clients send -1 for none */
    candidate->version = candidate_read_number(pass, "version");
    if (candidate->version < SCHEMA_VERSION_LATEST) {
        pass_fail(pass, REGISTRY_INVALID_VERSION, "\"version\" must be a version's number, or -1 for the latest.");
    }
    candidate->entry.metadata = candidate_read_annotation(pass, "metadata");
    candidate->merged = candidate_merge_metadata(pass, candidate->entry.metadata);
    candidate->entry.rules = candidate_read_annotation(pass, "ruleSet");
    if (candidate->normalize && definition->reference_count > 0) {
        qsort(definition->references, definition->reference_count, sizeof(*definition->references),
              candidate_compare_references);
    }
    return !pass_is_stopped(pass) && candidate_resolve(pass, lenient, definition);
}

struct string candidate_inherit_rules(struct pass *pass, const struct candidate *candidate)
{
    const struct schema_version *latest = schema_table_version(pass->table, pass->subject, SCHEMA_VERSION_LATEST);
    const struct string preset = candidate_sorted(pass, settings_find(pass, "defaultRuleSet"));
    const struct string forced = candidate_sorted(pass, settings_find(pass, "overrideRuleSet"));
    struct string rules = forced.data != NULL ? forced : preset;

    if (latest != NULL && latest->entry->rules.data != NULL) {
        rules = latest->entry->rules;
    } else if (preset.data != NULL && forced.data != NULL) {
        pass_fail(pass, REGISTRY_INVALID_RULES, "A config with defaultRuleSet and overrideRuleSet is not supported.");
    }
    if (candidate->entry.rules.data != NULL &&
        !string_equal(candidate->entry.rules, candidate_sorted(pass, pass_parse(pass, rules)))) {
        pass_fail(pass, REGISTRY_INVALID_RULES, "New rules (ruleSet) are not supported; stored ones are served.");
    }
    return rules;
}

bool candidate_annotations_fit(const struct pass *pass, const struct candidate *candidate,
                               const struct schema_entry *entry)
{
    const struct arena_mark mark = arena_mark(pass->arena);
    const struct schema_entry *own = &candidate->entry;
    const struct string stored = candidate_sorted(pass, pass_parse(pass, entry->metadata));
    const bool fits =
        (own->metadata.data == NULL ||
         string_equal(own->metadata, stored) || string_equal(candidate->merged, stored)) &&
        (own->rules.data == NULL || string_equal(own->rules, candidate_sorted(pass, pass_parse(pass, entry->rules))));

    arena_rewind(pass->arena, &mark);
    return fits;
}

const struct analysis *candidate_print(struct pass *pass, const struct candidate *candidate, bool strict)
{
    const struct analysis_question question = {
        .kind = ANALYSIS_PRINT,
        .form = (uint8_t)(candidate->normalize ? SCHEMA_FORM_NORMALIZED : SCHEMA_FORM_STORED),
        .strict = strict};

    return pass_analyze(pass, question, &candidate->entry, NULL);
}

struct string candidate_validate(struct pass *pass, const struct candidate *candidate, bool strict)
{
    const struct analysis *printed = candidate_print(pass, candidate, strict);

    if (printed != NULL && printed->status != STATUS_OK) {
        pass_fail(pass, REGISTRY_INVALID_SCHEMA, "Invalid schema of type %s: %.*s.",
                  schema_type_name(candidate->entry.definition.type), STRING_ARGS(printed->text));
    } else if (printed != NULL && printed->text.size > REGISTRY_SCHEMA_MAX) {
        pass_fail(pass, REGISTRY_SCHEMA_TOO_LARGE, "The schema exceeds %u MiB in the form in which it is stored.",
                  REGISTRY_SCHEMA_MAX >> 20);
    }
    return printed == NULL || pass_is_stopped(pass) ? STRING_NULL : printed->text;
}
