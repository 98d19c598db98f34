/* Applies a subject's level of compatibility. */
#include "common/schema/registry/pass.h"

struct verdict {
    const struct schema_version *against; /* the newest version that refuses the candidate; NULL: it is compatible */
    struct string reasons[SCHEMA_FINDINGS_MAX + 2];
    size_t reason_count;
    struct string warnings[SCHEMA_FINDINGS_MAX];
    size_t warning_count;
};

static void verdict_add(struct verdict *verdict, const struct pass *pass, const struct schema_version *version,
                        struct analysis_finding finding)
{
    if (!finding.warning) {
        verdict->against = version;
        verdict->reasons[verdict->reason_count++] =
            arena_format(pass->arena, "{errorType:'%s', description:'%s'}", finding.type.data, finding.text.data);
        return;
    }
    for (size_t i = 0; i < verdict->warning_count; i++) {
        if (string_equal(verdict->warnings[i], finding.text)) {
            return;
        }
    }
    if (verdict->warning_count < ARRAY_COUNT(verdict->warnings)) {
        verdict->warnings[verdict->warning_count++] = finding.text;
    }
}

static void verdict_compare(struct verdict *verdict, struct pass *pass, struct analysis_question question,
                            const struct candidate *candidate, const struct schema_version *version)
{
    const enum schema_type old_type = version->entry->definition.type;
    struct analysis_finding failure = {.type = STRING("NOT_COMPARABLE")};

    if (old_type != candidate->entry.definition.type) {
        failure.text = arena_format(pass->arena, "Incompatible because of different schema type: the old one is %s; "
                                                 "use another subject, or the level NONE", schema_type_name(old_type));
        verdict_add(verdict, pass, version, failure);
        return;
    }
    const struct analysis *analysis = pass_analyze(pass, question, &candidate->entry, version->entry);

    if (analysis != NULL && analysis->status != STATUS_OK) {
        failure.text = arena_format(pass->arena, "the old schema cannot be compared (%.*s); delete that version, or "
                                                 "use the level NONE", STRING_ARGS(analysis->text));
        verdict_add(verdict, pass, version, failure);
    } else if (analysis != NULL) {
        verdict->against = analysis->count > 0 ? version : NULL;
        for (size_t i = 0; i < analysis->finding_count; i++) {
            verdict_add(verdict, pass, version, analysis->findings[i]);
        }
    }
}

/* The metadata's value of the property that the config names in compatibilityGroup, or null. */
static struct string compatibility_group_of(const struct pass *pass, struct string metadata)
{
    const struct json_value *name = settings_find(pass, "compatibilityGroup");
    const struct json_value *properties = registry_member(pass_parse(pass, metadata), "properties");

    return name != NULL && name->text.size > 0 && properties != NULL
               ? schema_member_text(properties, arena_copy_string(pass->arena, name->text).data)
               : STRING_NULL;
}

static bool compatibility_applies(const struct pass *pass, const struct schema_version *version, struct string group)
{
    const struct arena_mark mark = arena_mark(pass->arena);
    const bool same = group.data == NULL || string_equal(group, compatibility_group_of(pass, version->entry->metadata));

    arena_rewind(pass->arena, &mark);
    return same && !version->deleted;
}

/* Compares with `only`, or if that is NULL with the versions that the level names. */
static void verdict_reach(struct verdict *verdict, struct pass *pass, const struct candidate *candidate,
                          const struct schema_version *only)
{
    const struct string level = settings_level(pass);
    const struct json_value *policy = settings_find(pass, "compatibilityPolicy");
    const struct analysis_question question = {.kind = ANALYSIS_COMPARE,
                                               .backward = !string_starts_with(level, STRING("FORWARD")),
                                               .forward = !string_starts_with(level, STRING("BACKWARD")),
                                               .lenient = policy != NULL && string_is(policy->text, "LENIENT")};
    const struct string group = compatibility_group_of(pass, candidate->merged);
    struct string stem;
    const bool transitive = schema_name_split(level, '_', STRING("TRANSITIVE"), &stem);
    const struct schema_version *version =
        only != NULL ? only : schema_table_version(pass->table, pass->subject, SCHEMA_VERSION_LATEST);

    *verdict = (struct verdict){0};
    while (version != NULL && verdict->against == NULL && !string_is(level, "NONE")) {
        const bool applies = compatibility_applies(pass, version, group);

        if (applies) {
            verdict_compare(verdict, pass, question, candidate, version);
        }
        version = only == NULL && (transitive || !applies) ? schema_version_older(version) : NULL;
    }
    if (verdict->against != NULL) {
        verdict->reasons[verdict->reason_count++] =
            arena_format(pass->arena, "{oldSchemaVersion: %d}", verdict->against->version);
        verdict->reasons[verdict->reason_count++] =
            arena_format(pass->arena, "{compatibility: '%.*s'}", STRING_ARGS(level));
    }
}

bool compatibility_require(struct pass *pass, const struct candidate *candidate)
{
    struct buffer details = {0};
    struct verdict verdict;

    verdict_reach(&verdict, pass, candidate, NULL);
    for (size_t i = 0; i < verdict.reason_count; i++) {
        buffer_append_format(&details, "%s%s", i > 0 ? ", " : "", verdict.reasons[i].data);
    }
    if (verdict.against != NULL) {
        pass_fail(pass, REGISTRY_INCOMPATIBLE,
                  "Schema being registered is incompatible with an earlier schema for subject \"%.*s\", details: "
                  "[%.*s]", STRING_ARGS(pass->subject), (int)details.size, (const char *)buffer_bytes(&details).data);
    }
    buffer_deinit(&details);
    return !pass_is_stopped(pass);
}

static void verdict_write_list(struct json_writer *json, const char *name, const struct string *texts, size_t count)
{
    json_name(json, name);
    json_begin_array(json);
    for (size_t i = 0; i < count; i++) {
        json_string(json, texts[i]);
    }
    json_end_array(json);
}

/* A pipeline registers the file, but the classes that are generated from it count the entries of its maps. */
static void verdict_check_positions(struct verdict *verdict, struct pass *pass, const struct candidate *candidate)
{
    const struct analysis_question question = {.kind = ANALYSIS_PRINT, .form = SCHEMA_FORM_AMBIGUITY};
    const struct analysis *first = pass_analyze(pass, question, &candidate->entry, NULL);

    if (first != NULL && first->status == STATUS_OK && first->text.size > 0) {
        const struct string text = arena_format(
            pass->arena, "the message %.*s follows a map, so generated classes need a version of their own; declare "
                         "nested messages before the maps", STRING_ARGS(first->text));

        verdict_add(verdict, pass, NULL, (struct analysis_finding){.text = text, .warning = true});
    }
}

void route_check(struct pass *pass)
{
    const int32_t number = pass->number.data != NULL ? pass_version_number(pass) : 0;
    const struct schema_version *only = schema_table_version(pass->table, pass->subject, number);
    struct candidate candidate;
    struct verdict verdict;

    if (number > 0 && (only == NULL || only->deleted)) {
        pass_fail(pass, REGISTRY_NO_VERSION, "Version %d not found.", number);
    }
    const bool valid =
        candidate_read(pass, false, &candidate) && candidate_validate(pass, &candidate, true).data != NULL;

    if (valid) {
        verdict_reach(&verdict, pass, &candidate, only);
        if (candidate.entry.definition.type == SCHEMA_PROTOBUF && pass_flag(pass, "warnings")) {
            verdict_check_positions(&verdict, pass, &candidate);
        }
    } else if (pass->error == REGISTRY_INVALID_SCHEMA && pass_flag(pass, "verbose")) {
        verdict = (struct verdict){.reasons = {pass->message}, .reason_count = 1}; /* as in Confluent's registry */
        pass->error = 0;
    } else {
        return;
    }
    json_begin_object(&pass->json);
    json_member_bool(&pass->json, "is_compatible", valid && verdict.against == NULL);
    if (pass_flag(pass, "verbose")) {
        verdict_write_list(&pass->json, "messages", verdict.reasons, verdict.reason_count);
    }
    if (pass_flag(pass, "warnings")) {
        verdict_write_list(&pass->json, "warnings", verdict.warnings, verdict.warning_count);
    }
    json_end_object(&pass->json);
}
