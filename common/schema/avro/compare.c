/* Decides whether a reader's schema resolves a writer's. A pair of types is judged at most twice: quietly, while a
 * union looks for a branch, and once with findings. A pair that is being judged counts as compatible, which ends
 * recursion. */
#include "common/schema/avro/types.h"
#include "common/schema/tree.h"

#include <stdarg.h>
#include <stdio.h>

#define RESOLUTION_DEPTH_MAX 1000
#define RESOLUTION_STEPS_MAX 20000000

struct type_pair {
    const struct avro_type *types[2]; /* the reader's and the writer's */
    bool compatible;
    bool reported;
};

struct resolution {
    struct schema_comparison *comparison;
    struct arena arena;
    struct map pairs;
    const char *reader_age; /* "new" or "old" */
    const char *writer_age;
    struct avro_name field; /* being judged, with its record as the space; null outside of records */
    int64_t steps;          /* left; negative once any limit is exceeded */
    int depth;
    bool quiet;
};

static bool resolves(struct resolution *state, const struct avro_type *reader, const struct avro_type *writer);

/* Adds a finding about the current field, and returns `compatible`. */
PRINTF_LIKE(4, 5)
static bool conclude(struct resolution *state, bool compatible, const char *type, const char *format, ...)
{
    char text[sizeof(state->comparison->findings[0].text)];
    va_list arguments;

    if (state->quiet || state->steps < 0) {
        return compatible;
    }
    const int size = state->field.simple.data == NULL
                         ? snprintf(text, sizeof(text), "the top-level type ")
                         : snprintf(text, sizeof(text), "the field %.*s.%.*s ",
                                    EXCERPT(state->field.space), EXCERPT(state->field.simple));

    va_start(arguments, format);
    vsnprintf(text + size, sizeof(text) - (size_t)size, format, arguments);
    va_end(arguments);
    (compatible ? schema_comparison_warn : schema_comparison_refuse)(state->comparison, type, "%s", text);
    return compatible;
}

static const char *remedy(const struct resolution *state, const char *for_reader, const char *for_writer)
{
    return state->comparison->reader_is_new ? for_reader : for_writer;
}

static bool kind_resolves(enum avro_kind reader, enum avro_kind writer)
{
    return reader == writer || (writer >= AVRO_INT && writer < reader && reader <= AVRO_DOUBLE) ||
           (reader == AVRO_BYTES && writer == AVRO_STRING) || (reader == AVRO_STRING && writer == AVRO_BYTES);
}

/* The kinds resolve. Namespaces count only in aliases. */
static bool name_resolves(struct resolution *state, const struct avro_type *reader, const struct avro_type *writer)
{
    const struct avro_attributes *own = reader->attributes;
    bool found = own == NULL || string_equal(own->name.simple, writer->attributes->name.simple);

    for (size_t i = 0; !found && i < own->alias_count && --state->steps >= 0; i++) {
        found = avro_order_names(&own->aliases[i], &writer->attributes->name) == 0;
    }
    return found;
}

static void warn_of_meaning(struct resolution *state, const struct avro_type *reader, const struct avro_type *writer)
{
    const struct avro_logical *read = reader->logical != NULL ? reader->logical : reader->marked;
    const struct avro_logical *written = writer->logical != NULL ? writer->logical : writer->marked;

    if (read == NULL || written == NULL) {
        return;
    }
    if (read != written) {
        conclude(state, true, read->digits != written->digits ? "TIME_UNIT_CHANGED" : "LOGICAL_TYPE_CHANGED",
                 "is a %s in the %s schema and a %s in the %s one, and values are not converted; add a field instead",
                 written->name, state->writer_age, read->name, state->reader_age);
    } else if (reader->scale != writer->scale) {
        conclude(state, true, "DECIMAL_SCALE_CHANGED",
                 "has the scale %d in the %s schema and %d in the %s one, so values are read with the decimal point in "
                 "the wrong place; add a field instead",
                 writer->scale, state->writer_age, reader->scale, state->reader_age);
    }
}

static bool field_resolves(struct resolution *state, const struct avro_member *field,
                           const struct avro_attributes *attributes, const struct avro_type *writer)
{
    const struct avro_member *source = avro_find_member(writer, field->name);

    for (size_t i = 0; i < attributes->alias_count && --state->steps >= 0; i++) {
        const struct avro_member *aliased = avro_find_member(writer, attributes->aliases[i].simple);

        if (aliased != NULL && source != NULL && aliased != source) {
            return conclude(state, false, "NAME_MISMATCH",
                            "matches both %.*s and %.*s of the %s schema; remove the alias or one of these fields",
                            EXCERPT(source->name), EXCERPT(aliased->name), state->writer_age);
        }
        source = aliased != NULL ? aliased : source;
    }
    if (source != NULL) {
        return resolves(state, field->type, source->type);
    }
    if (field->default_value != NULL && !avro_default_is_usable(field, &state->steps)) {
        const char *mend = field->default_value->kind == JSON_NULL ? "use a value of it, or a union with null"
                                                                   : "give it a value of that type";

        return conclude(state, false, "INVALID_DEFAULT",
                        "has the default %.*s in the %s schema, which its type does not allow, and is missing in the "
                        "%s one; %s",
                        EXCERPT(field->default_value->source), state->reader_age, state->writer_age,
                        remedy(state, mend, "keep it, or first register a version with a valid default"));
    }
    return field->default_value != NULL ||
           conclude(state, false, "READER_FIELD_MISSING_DEFAULT_VALUE",
                    "has no default in the %s schema and is missing in the %s one; %s", state->reader_age,
                    state->writer_age,
                    remedy(state, "give it a default, or an alias if it was renamed",
                           "keep it, or first register a version that gives it a default"));
}

static bool record_resolves(struct resolution *state, const struct avro_type *reader, const struct avro_type *writer)
{
    const struct avro_name outer = state->field;
    bool all = true;

    for (uint32_t i = 0; i < reader->member_count && --state->steps >= 0; i++) {
        state->field = (struct avro_name){reader->attributes->name.simple, reader->members[i].name};
        all = field_resolves(state, &reader->members[i], &reader->attributes->fields[i], writer) && all;
    }
    state->field = outer;
    return all;
}

static bool enum_resolves(struct resolution *state, const struct avro_type *reader, const struct avro_type *writer)
{
    const struct string fallback = reader->attributes->default_symbol;

    if (fallback.data != NULL && avro_find_member(reader, fallback) != NULL) {
        return true;
    }
    for (uint32_t i = 0; i < writer->member_count && --state->steps >= 0; i++) {
        if (avro_find_member(reader, writer->members[i].name) == NULL) {
            return conclude(state, false, "MISSING_ENUM_SYMBOLS", "lacks the symbol %.*s of %.*s in the %s schema; %s",
                            EXCERPT(writer->members[i].name), EXCERPT(writer->name), state->reader_age,
                            remedy(state, "keep the symbol, or give the enum a default",
                                   "first register a version that gives the enum a default"));
        }
    }
    return true;
}

/* The writer is no union. The branch with its name is tried first, so that large unions take linear time. */
static bool branch_resolves(struct resolution *state, const struct avro_type *reader, const struct avro_type *writer)
{
    const struct avro_type *nearest = NULL;
    const bool quiet = state->quiet;
    bool found = false;

    state->quiet = true;
    for (uint32_t i = 0; i <= reader->member_count && !found && --state->steps >= 0; i++) {
        const struct avro_member *branch = i == 0 ? avro_find_member(reader, writer->name) : &reader->members[i - 1];

        if (branch != NULL && kind_resolves(branch->type->kind, writer->kind) &&
            name_resolves(state, branch->type, writer)) {
            found = resolves(state, branch->type, writer);
            nearest = found || nearest == NULL ? branch->type : nearest;
        }
    }
    state->quiet = quiet;
    if (nearest != NULL && !quiet) {
        (void)resolves(state, nearest, writer);
    }
    return found || conclude(state, false, "MISSING_UNION_BRANCH",
                             "has no branch in the %s schema that reads the %s schema's %.*s; %s", state->reader_age,
                             state->writer_age, EXCERPT(writer->name),
                             nearest != NULL ? "make that branch compatible"
                                             : remedy(state, "add it to the union", "put it into a new field"));
}

static bool pair_resolves(struct resolution *state, const struct avro_type *reader, const struct avro_type *writer)
{
    bool all = true;

    if (writer->kind == AVRO_UNION) {
        for (uint32_t i = 0; i < writer->member_count && state->steps >= 0; i++) {
            all = resolves(state, reader, writer->members[i].type) && all;
        }
        return all;
    }
    if (reader->kind == AVRO_UNION) {
        return branch_resolves(state, reader, writer);
    }
    if (!kind_resolves(reader->kind, writer->kind)) {
        return conclude(state, false, "TYPE_MISMATCH",
                        "has %s in the %s schema, which cannot read the %s schema's %s; keep the type, or %s",
                        avro_kind_name(reader->kind), state->reader_age, state->writer_age,
                        avro_kind_name(writer->kind), remedy(state, "use a union of both", "add a new field"));
    }
    if (!name_resolves(state, reader, writer)) {
        all = conclude(state, false, "NAME_MISMATCH", "is a %.*s in the %s schema and a %.*s in the %s one; %s",
                       EXCERPT(writer->name), state->writer_age, EXCERPT(reader->name), state->reader_age,
                       remedy(state, "keep the old name, or add it to the type's aliases", "keep the old name"));
    }
    if (reader->size != writer->size) {
        return conclude(state, false, "FIXED_SIZE_MISMATCH",
                        "has %u bytes in the %s schema and %u in the %s one; keep the size, or add a new field",
                        writer->size, state->writer_age, reader->size, state->reader_age);
    }
    warn_of_meaning(state, reader, writer);
    if (reader->kind == AVRO_RECORD || reader->kind == AVRO_ENUM) {
        return (reader->kind == AVRO_RECORD ? record_resolves : enum_resolves)(state, reader, writer) && all;
    }
    return reader->items != NULL ? resolves(state, reader->items, writer->items) : all;
}

static bool has_types(const void *value, const void *key)
{
    const struct type_pair *a = value;
    const struct type_pair *b = key;

    return a->types[0] == b->types[0] && a->types[1] == b->types[1];
}

static bool resolves(struct resolution *state, const struct avro_type *reader, const struct avro_type *writer)
{
    const struct type_pair key = {.types = {reader, writer}, .compatible = true};
    const uint64_t hash = hash_u64(hash_u64((uintptr_t)reader) + (uintptr_t)writer);
    struct type_pair *pair = map_find(&state->pairs, hash, has_types, &key);

    state->steps -= 10; /* a pair takes memory too */
    if (pair != NULL && (state->quiet || pair->reported)) {
        return pair->compatible;
    }
    if (state->steps < 0 || state->depth == RESOLUTION_DEPTH_MAX) {
        state->steps = -1;
        return false;
    }
    if (pair == NULL) {
        pair = arena_need(&state->arena, 1, sizeof(*pair));
        *pair = key;
        map_insert(&state->pairs, hash, pair);
    }
    pair->reported = !state->quiet;
    state->depth++;
    pair->compatible = pair_resolves(state, reader, writer);
    state->depth--;
    return pair->compatible;
}

enum status avro_compare(void *reader, void *writer, struct schema_comparison *comparison,
                         struct schema_problem *problem)
{
    struct resolution state = {.comparison = comparison,
                               .reader_age = comparison->reader_is_new ? "new" : "old",
                               .writer_age = comparison->reader_is_new ? "old" : "new",
                               .steps = RESOLUTION_STEPS_MAX};

    arena_init(&state.arena, SCHEMA_TREE_MEMORY_MAX);
    map_init(&state.pairs);
    (void)resolves(&state, ((struct avro_schema *)reader)->root, ((struct avro_schema *)writer)->root);
    map_deinit(&state.pairs);
    arena_deinit(&state.arena);
    if (state.steps < 0 && !comparison->incompatible) {
        return schema_fail(problem, STATUS_TOO_LARGE, "comparing the schemas takes more than %d steps or %d levels",
                           RESOLUTION_STEPS_MAX, RESOLUTION_DEPTH_MAX);
    }
    return STATUS_OK;
}
