/* Finds the stored schema that a request means. A key's bytes begin with its schema's id, so a producer that gets
 * another id for an equal schema moves its keys to other partitions. The closest match therefore wins. */
#include "common/schema/registry/pass.h"

/* In ascending order of closeness. */
enum likeness {
    UNLIKE,
    LIKE_WITHOUT_OPTIONS, /* Confluent's registry has stored the descriptor without its custom options */
    LIKE_RESOLVED,        /* a generated Avro class defines the types that the version refers to */
    LIKE_EQUAL,
};

/* Which versions match although their messages have other positions. */
enum displaced { DISPLACED_NONE, DISPLACED_OF_OLD_RELEASE, DISPLACED_ALL };

struct match_search {
    const struct candidate *candidate;
    enum schema_form form; /* an identity */
    bool deleted;          /* deleted versions count too */
    enum displaced displaced;
};

/* Serializers differ in whether they register the files that every Protobuf compiler has. */
static bool match_is_built_in(const struct schema_definition *definition, struct string name)
{
    return definition->type == SCHEMA_PROTOBUF &&
           (string_starts_with(name, STRING("google/protobuf/")) || string_starts_with(name, STRING("google/type/")) ||
            string_starts_with(name, STRING("confluent/")));
}

/* After a subject has returned to an earlier schema, two of its versions have it, and producers name either. */
static bool match_is_same_reference(const struct pass *pass, const struct schema_reference *a,
                                    const struct schema_reference *b)
{
    if (!string_equal(a->name, b->name) || !string_equal(a->subject, b->subject)) {
        return false;
    }
    if (a->version == b->version) {
        return true;
    }
    const struct schema_version *first = schema_table_version(pass->table, a->subject, a->version);
    const struct schema_version *second = schema_table_version(pass->table, b->subject, b->version);

    return first != NULL && second != NULL && first->entry == second->entry;
}

static bool match_has_references(const struct pass *pass, const struct schema_definition *all,
                                 const struct schema_definition *some)
{
    bool found = true;

    for (size_t i = 0; i < some->reference_count && found; i++) {
        const struct schema_reference *wanted = &some->references[i];

        found = match_is_built_in(some, wanted->name);
        for (size_t j = 0; j < all->reference_count && !found; j++) {
            found = match_is_same_reference(pass, &all->references[(i + j) % all->reference_count], wanted);
        }
    }
    return found;
}

/* Everything but the texts. */
static bool match_fits(const struct pass *pass, const struct candidate *candidate, const struct schema_entry *entry)
{
    const struct schema_definition *own = &candidate->entry.definition;

    return own->type == entry->definition.type && match_has_references(pass, own, &entry->definition) &&
           match_has_references(pass, &entry->definition, own) && candidate_annotations_fit(pass, candidate, entry);
}

static bool match_is_exact(const struct pass *pass, const struct candidate *candidate, const struct schema_entry *entry)
{
    return string_equal(candidate->entry.definition.text, entry->definition.text) && match_fits(pass, candidate, entry);
}

bool match_has_positions(struct pass *pass, const struct candidate *candidate, const struct schema_entry *entry)
{
    const enum schema_form own = candidate->normalize ? SCHEMA_FORM_NORMALIZED_POSITIONS : SCHEMA_FORM_POSITIONS;

    return entry->definition.type != SCHEMA_PROTOBUF ||
           pass_identity(pass, &candidate->entry, own) == pass_identity(pass, entry, SCHEMA_FORM_POSITIONS);
}

/* Version 0.6.0 ignored positions. Its producers keep their ids if only the types of fields are displaced, which is
 * common, whereas sending such a type as a record is rare. */
static bool match_keeps_old_id(struct pass *pass, const struct candidate *candidate, const struct schema_entry *entry)
{
    return records_keep_entries_in_place(pass, entry) &&
           pass_identity(pass, &candidate->entry, SCHEMA_FORM_RECORD_POSITIONS) ==
               pass_identity(pass, entry, SCHEMA_FORM_RECORD_POSITIONS);
}

static enum likeness match_likeness(struct pass *pass, const struct match_search *search, uint64_t identity,
                                    const struct schema_version *version)
{
    const struct candidate *candidate = search->candidate;
    const struct schema_definition *own = &candidate->entry.definition;
    const struct schema_entry *entry = version->entry;
    const bool equal = pass_identity(pass, entry, search->form) == identity;
    enum likeness likeness = UNLIKE;

    if (pass_is_stopped(pass) || own->type != entry->definition.type) {
        return UNLIKE;
    }
    if (identity == 0) {
        return match_is_exact(pass, candidate, entry) ? LIKE_EQUAL : UNLIKE;
    }
    if (equal && match_fits(pass, candidate, entry)) {
        likeness = LIKE_EQUAL;
    } else if (version->deleted) {
        return UNLIKE;
    } else if (equal && own->type == SCHEMA_AVRO && own->reference_count == 0) {
        likeness = candidate_annotations_fit(pass, candidate, entry) ? LIKE_RESOLVED : UNLIKE;
    } else if (own->type == SCHEMA_PROTOBUF && pass_identity(pass, &candidate->entry, SCHEMA_FORM_BARE_IDENTITY) ==
                                                   pass_identity(pass, entry, SCHEMA_FORM_NORMALIZED_IDENTITY)) {
        likeness = match_fits(pass, candidate, entry) ? LIKE_WITHOUT_OPTIONS : UNLIKE;
    }
    if (likeness == UNLIKE || search->displaced == DISPLACED_ALL || match_has_positions(pass, candidate, entry)) {
        return likeness;
    }
    if (search->displaced == DISPLACED_OF_OLD_RELEASE) {
        return records_keep_entries_in_place(pass, entry) ? likeness : UNLIKE;
    }
    return !version->deleted && match_keeps_old_id(pass, candidate, entry) ? likeness : UNLIKE;
}

static bool match_may_take(const struct match_search *search, const struct schema_version *version)
{
    return (search->deleted || !version->deleted) &&
           (search->candidate->version == 0 || search->candidate->version == version->version);
}

/* Of several equal versions, of which `newest` is the highest, takes the one that Confluent's registry would. */
static const struct schema_version *match_break_tie(struct pass *pass, const struct match_search *search,
                                                    uint64_t identity, const struct schema_version *newest)
{
    const struct analysis *printed = candidate_print(pass, search->candidate, false);

    if (printed == NULL) {
        return NULL;
    }
    const struct string texts[] = {printed->text, search->candidate->entry.definition.text};

    for (size_t i = 0; i < ARRAY_COUNT(texts); i++) {
        for (const struct schema_version *each = newest; each != NULL; each = schema_version_older(each)) {
            if (match_may_take(search, each) && string_equal(each->entry->definition.text, texts[i]) &&
                match_likeness(pass, search, identity, each) == LIKE_EQUAL) {
                return each;
            }
        }
    }
    return newest;
}

static const struct schema_version *match_search(struct pass *pass, const struct match_search *search)
{
    const struct candidate *candidate = search->candidate;
    const struct schema_version *newest = schema_table_newest(pass->table, pass->subject);
    const struct schema_version *best = NULL;
    enum likeness closest = UNLIKE;

    /* A request with `normalize` means the normalized text, which may be another version's. */
    for (const struct schema_version *each = newest; each != NULL && !candidate->normalize;
         each = schema_version_older(each)) {
        if (match_may_take(search, each) && match_is_exact(pass, candidate, each->entry)) {
            return each;
        }
    }
    const uint64_t identity = newest != NULL ? pass_identity(pass, &candidate->entry, search->form) : 0;

    for (const struct schema_version *each = newest; each != NULL; each = schema_version_older(each)) {
        const enum likeness likeness =
            match_may_take(search, each) ? match_likeness(pass, search, identity, each) : UNLIKE;

        if (likeness == LIKE_EQUAL && closest == LIKE_EQUAL && each->entry != best->entry) {
            return match_break_tie(pass, search, identity, best);
        }
        best = likeness > closest ? each : best;
        closest = likeness > closest ? likeness : closest;
    }
    return pass_is_stopped(pass) ? NULL : best;
}

static enum schema_form match_form(const struct candidate *candidate)
{
    return candidate->normalize ? SCHEMA_FORM_NORMALIZED_IDENTITY : SCHEMA_FORM_IDENTITY;
}

const struct schema_version *match_find(struct pass *pass, const struct candidate *candidate, bool deleted)
{
    return match_search(pass, &(struct match_search){candidate, match_form(candidate), deleted, DISPLACED_NONE});
}

const struct schema_version *match_find_loosely(struct pass *pass, const struct candidate *candidate, bool deleted)
{
    const struct schema_version *found = match_find(pass, candidate, deleted);
    const struct match_search loose = {candidate, SCHEMA_FORM_LOOSE_IDENTITY, deleted, DISPLACED_NONE};

    return found != NULL || pass_is_stopped(pass) ? found : match_search(pass, &loose);
}

bool match_corrects_positions(struct pass *pass, const struct candidate *candidate)
{
    const struct match_search search = {candidate, match_form(candidate), false, DISPLACED_OF_OLD_RELEASE};

    return candidate->entry.definition.type == SCHEMA_PROTOBUF && match_search(pass, &search) != NULL;
}

const struct schema_version *match_find_displaced(struct pass *pass, const struct candidate *candidate)
{
    const struct match_search search = {candidate, match_form(candidate), false, DISPLACED_ALL};
    const struct schema_version *found =
        candidate->entry.definition.type == SCHEMA_PROTOBUF ? match_search(pass, &search) : NULL;

    return found != NULL && !match_has_positions(pass, candidate, found->entry) ? found : NULL;
}

bool match_equals(struct pass *pass, const struct candidate *candidate, const struct schema_entry *entry)
{
    const struct match_search search = {.candidate = candidate, .form = match_form(candidate)};

    return match_is_exact(pass, candidate, entry) ||
           match_likeness(pass, &search, pass_identity(pass, &candidate->entry, search.form),
                          &(struct schema_version){.entry = entry}) == LIKE_EQUAL;
}

bool match_owns_id(const struct pass *pass, const struct schema_entry *entry)
{
    return schema_table_find(pass->table, &(struct schema_key){.id = entry->definition.id}) == entry;
}

const struct schema_entry *match_anywhere(const struct pass *pass, const struct schema_entry *entry, struct uuid guid)
{
    const struct schema_entry *equal = schema_table_find(pass->table, &(struct schema_key){.guid = guid});

    return equal != NULL && equal->definition.type == entry->definition.type &&
                   string_equal(equal->definition.text, entry->definition.text) && match_owns_id(pass, equal)
               ? equal
               : NULL;
}

const struct schema_entry *match_old_text(struct pass *pass, const struct candidate *candidate)
{
    const struct analysis_question question = {.kind = ANALYSIS_PRINT, .form = SCHEMA_FORM_FOLDED};
    struct schema_entry folded = candidate->entry;

    /* The lowest id tells whether 0.6.0 has served any. */
    if (folded.definition.type != SCHEMA_PROTOBUF || candidate->normalize ||
        !records_keep_entries_in_place(pass, &(struct schema_entry){.definition.id = 1})) {
        return NULL;
    }
    const struct analysis *printed = pass_analyze(pass, question, &candidate->entry, NULL);

    if (printed == NULL || printed->status != STATUS_OK) {
        return NULL;
    }
    folded.definition.text = printed->text;
    const struct schema_entry *old = match_anywhere(pass, &folded, records_guid(pass, &folded));

    return old != NULL && match_keeps_old_id(pass, candidate, old) ? old : NULL;
}
