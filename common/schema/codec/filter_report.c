/* Tells what a filter's comparisons have met: absent fields, values of another type, and assumptions. */
#include "common/schema/codec/filter_private.h"

size_t filter_findings(struct filter *filter, uint32_t **findings)
{
    *findings = filter != NULL ? filter->findings : NULL;
    return filter != NULL ? filter->count : 0;
}

/* Collects the findings of all comparisons of one field. False unless `index` is the first of them. */
static bool field_findings(const struct filter *filter, size_t index, uint32_t *findings)
{
    *findings = 0;
    for (size_t i = 0; i < filter->count; i++) {
        if (string_equal(filter->comparisons[i].field, filter->comparisons[index].field)) {
            if (i < index) {
                return false;
            }
            *findings |= filter->findings[i];
        }
    }
    return true;
}

bool filter_next_field(const struct filter *filter, size_t *index, struct string *name, enum record_part *part)
{
    for (uint32_t findings; filter != NULL && *index < filter->count; ++*index) {
        if (field_findings(filter, *index, &findings)) {
            *name = filter->comparisons[*index].field;
            *part = filter->comparisons[*index].part;
            return true;
        }
    }
    return false;
}

struct string filter_take_absent_field(struct filter *filter)
{
    for (size_t i = 0; filter != NULL && i < filter->count; i++) {
        struct comparison *comparison = &filter->comparisons[i];
        uint32_t findings;

        if (field_findings(filter, i, &findings) &&
            ((findings | comparison->reported) & (MET_RECORD | MET_FIELD)) == MET_RECORD) {
            comparison->reported |= MET_FIELD;
            return comparison->field;
        }
    }
    return STRING_NULL;
}

static struct string describe_mismatch(struct filter *filter, const struct comparison *comparison, const char *type,
                                       const char *advice)
{
    return arena_format(&filter->arena, "%.*s cannot be compared with \"%.*s\" where it is %s%s",
                        STRING_ARGS(comparison->field), STRING_ARGS(comparison->literal.text), type, advice);
}

static struct string describe_instant(struct filter *filter, const struct filter_literal *literal)
{
    buffer_clear(&filter->scratch);
    json_append_time(&filter->scratch, JSON_TIME_INSTANT, literal->time, literal->time.nanos != 0 ? 9 : 0);
    return arena_format(&filter->arena, "%.*s is read as %.*s%s", STRING_ARGS(literal->text),
                        (int)filter->scratch.size - 2, (const char *)filter->scratch.data + 1,
                        literal->is_time ? "; for another zone than UTC, give a time and an offset such as +01:00"
                                         : "");
}

static struct string describe_finding(struct filter *filter, const struct comparison *comparison, uint32_t finding)
{
    const struct filter_literal *literal = &comparison->literal;
    struct arena *arena = &filter->arena;

    switch (finding) {
    case MET_TEXT:
        return describe_mismatch(filter, comparison, "text",
                                 literal->kind == JSON_NUMBER
                                     ? "; text counts as a number only if it is written like 1234.5, and is not empty"
                                     : "");
    case MET_NUMBER:
        return describe_mismatch(filter, comparison, "a number", "; write numbers like 1234.5");
    case MET_BOOLEAN:
        return describe_mismatch(filter, comparison, "true or false", "");
    case MET_TIME:
        return describe_mismatch(filter, comparison, "a date or time", "; write it as the records show it");
    case MET_OBJECT:
        return describe_mismatch(filter, comparison, "an object", "; name one of its fields, or use contains");
    case MET_TEXT_ORDER:
        return arena_format(arena, "%.*s was compared with \"%.*s\" as text, not as a number or time",
                            STRING_ARGS(comparison->field), STRING_ARGS(literal->text));
    case MET_GROUPED_LITERAL:
        return arena_format(arena, "%.*s is read as %.*s", STRING_ARGS(literal->text), STRING_ARGS(literal->ungrouped));
    case MET_UTC_LITERAL:
        return describe_instant(filter, literal);
    case MET_UTC_FIELD:
        return arena_format(arena, "%.*s has no time zone and is read as UTC", STRING_ARGS(comparison->field));
    case MET_EPOCH_FIELD:
        return arena_format(arena, "%.*s is a number and is read as the time since 1970",
                            STRING_ARGS(comparison->field));
    case MET_FOREIGN_SYNTAX:
        return arena_format(arena, "%.*s is read as one word; a filter uses \"and\", \"or\" and straight double quotes",
                            STRING_ARGS(literal->text));
    case MET_DOUBT:
        return arena_format(arena, "%.*s was compared in ambiguous records; read them without a filter to see why",
                            STRING_ARGS(comparison->field));
    case MET_HIDDEN_FIELD:
        return STRING("value stands for the whole value here; for the field of that name, write value.value");
    default:
        ASSERT(finding == MET_NULL_KEY);
        return STRING("none of the compared records has a key; for a field of that name, write value.key");
    }
}

struct string filter_take_notice(struct filter *filter)
{
    for (size_t i = 0; filter != NULL && i < filter->count; i++) {
        struct comparison *comparison = &filter->comparisons[i];
        const uint32_t refuted = (filter->findings[i] & MET_NOT_NULL) != 0 ? MET_NULL_KEY : 0;

        for (uint32_t finding = MET_TEXT; finding <= MET_LAST; finding <<= 1) {
            if ((filter->findings[i] & ~(comparison->reported | refuted) & finding) != 0) {
                comparison->reported |= finding;
                return describe_finding(filter, comparison, finding);
            }
        }
    }
    return STRING_NULL;
}

bool filter_take_mismatch(struct filter *filter)
{
    const bool mismatched = filter != NULL && filter->mismatched;

    if (mismatched) {
        filter->mismatched = false;
    }
    return mismatched;
}

/* A filter that compares the field with null has provided for its absence. */
static bool is_lack_unexpected(const struct filter *filter, struct string field, uint32_t findings)
{
    for (const struct comparison *next = filter->comparisons; next < filter->comparisons + filter->count; next++) {
        if (next->literal.kind == JSON_NULL && string_equal(next->field, field)) {
            return false;
        }
    }
    return (findings & MET_ABSENT) != 0;
}

struct string filter_take_caveat(struct filter *filter)
{
    const uint32_t explained = MET_MATCH | MET_NUMBER | MET_BOOLEAN | MET_OBJECT | MET_FOREIGN_SYNTAX;

    for (size_t i = 0; filter != NULL && i < filter->count; i++) {
        struct comparison *comparison = &filter->comparisons[i];
        uint32_t findings;

        if (field_findings(filter, i, &findings) && (findings & MET_FIELD) != 0 &&
            is_lack_unexpected(filter, comparison->field, findings & ~comparison->reported)) {
            comparison->reported |= MET_ABSENT;
            return arena_format(&filter->arena, "some records lack the field %.*s; it counts as null there, even if a "
                                                "newer schema has a default", STRING_ARGS(comparison->field));
        }
        if (comparison->with_word && (filter->findings[i] & (MET_FIELD | explained)) == MET_FIELD &&
            (comparison->reported & MET_MATCH) == 0) {
            comparison->reported |= MET_MATCH;
            return arena_format(&filter->arena, "no value of %.*s equalled the text \"%.*s\"; case matters, also in "
                                                "null, and a word never names a field",
                                STRING_ARGS(comparison->field), STRING_ARGS(comparison->literal.text));
        }
    }
    return STRING_NULL;
}

static void write_field_words(const struct filter *filter, struct string field, struct json_writer *json)
{
    size_t count = 0;

    for (size_t i = 0; i < filter->count; i++) {
        if (!filter->comparisons[i].with_word || !string_equal(filter->comparisons[i].field, field)) {
            continue;
        }
        if (count++ == 0) {
            json_name(json, "words");
            json_begin_array(json);
        }
        json_begin_object(json);
        json_member_string(json, "word", filter->comparisons[i].literal.text);
        json_member_bool(json, "equalled", (filter->findings[i] & MET_MATCH) != 0);
        json_end_object(json);
    }
    if (count > 0) {
        json_end_array(json);
    }
}

static void write_field_path(struct json_writer *json, const struct path_step *step)
{
    json_begin_array(json);
    for (; step != NULL; step = step->next) {
        if (step->name.data != NULL) {
            json_string(json, step->name);
        } else {
            json_number(json, (int64_t)step->index);
        }
    }
    json_end_array(json);
}

void filter_write_fields(const struct filter *filter, struct json_writer *json)
{
    json_begin_array(json);
    for (size_t i = 0; i < filter->count; i++) {
        const struct comparison *comparison = &filter->comparisons[i];
        uint32_t findings;

        if (!field_findings(filter, i, &findings)) {
            continue;
        }
        json_begin_object(json);
        json_member_string(json, "name", comparison->field);
        json_member_text(json, "part", comparison->part == RECORD_KEY ? "key" : "value");
        json_name(json, "path");
        write_field_path(json, (findings & MET_FIELD_NAMED_VALUE) != 0 ? comparison->value_path : comparison->path);
        json_name(json, "found");
        if ((findings & (MET_RECORD | MET_FIELD)) != 0) {
            json_bool(json, (findings & MET_FIELD) != 0);
        } else {
            json_null(json);
        }
        if (is_lack_unexpected(filter, comparison->field, findings)) {
            json_member_bool(json, "lacking", true);
        }
        write_field_words(filter, comparison->field, json);
        json_end_object(json);
    }
    json_end_array(json);
}
