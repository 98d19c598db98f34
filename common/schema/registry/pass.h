/* One decision of a request, and what its routes share. Private to this folder.
 *
 * A pass stops at its first error, or when it needs an analysis. Functions then return false or NULL, and whatever the
 * route still writes or fails is discarded. */
#ifndef SCHEMA_REGISTRY_PASS_H
#define SCHEMA_REGISTRY_PASS_H

#include "common/schema/registry/registry.h"

struct subject_alias {
    const struct subject_alias *next;
    struct string name;
    struct string target;
};

struct pass {
    struct registry_exchange *exchange;
    const struct registry_state *state;
    const struct schema_table *table;
    struct arena *arena;
    struct json_writer json; /* of the response */
    /* From the request. */
    struct string subject; /* null if the path has none */
    struct string number;  /* the path's version, id or GUID */
    struct string query;
    const struct json_value *body; /* an object for POST and PUT, else NULL */
    const struct subject_alias *aliases; /* that a list of schemas shows */
    /* The outcome. */
    int error; /* a registry_error, or 0 */
    struct string message;
    bool writes;
    bool copies;    /* an import asks to store the schema without judging it */
    bool skips_ids; /* the counter leaves a gap */
};

/* A schema in a request, or one that is about to be stored. */
struct candidate {
    struct schema_entry entry; /* without versions and identities */
    struct string merged;      /* the metadata of a new version: its own or the inherited, and the config's */
    int32_t version;           /* that the request asks for; 0: none; SCHEMA_VERSION_LATEST: the latest, or the next */
    bool normalize;
};

/* --- target.c --- */

/* Whether the path fits a pattern such as "subjects/$/versions/#". If so, sets `subject` and `number` from these. */
bool pass_match(struct pass *pass, struct string path, const char *pattern);
/* The decoded query parameter's occurrence number `index`, or null. */
struct string pass_parameter(const struct pass *pass, const char *name, size_t index);
bool pass_flag(const struct pass *pass, const char *name);
/* False unless `text` is a decimal integer in the range of int32_t. */
bool registry_parse_int32(struct string text, int32_t *number);
/* `subject` without the prefix that names the default context. Fails the pass if no subject may have this name. */
struct string pass_check_subject(struct pass *pass, struct string subject);

/* --- response.c --- */

bool pass_is_stopped(const struct pass *pass);
/* Returns false. */
bool pass_fail(struct pass *pass, enum registry_error error, const char *format, ...) PRINTF_LIKE(3, 4);
/* A member of an object, or NULL if it is absent or null, or if `object` is NULL. */
const struct json_value *registry_member(const struct json_value *object, const char *name);
/* Parses JSON from the table. NULL for null. */
const struct json_value *pass_parse(const struct pass *pass, struct string json);
/* Writes the members that a record and a response share, from "references" to "schema". */
void registry_write_contents(struct json_writer *json, const struct schema_entry *entry, struct string text);
/* Writes a schema in the requested format as an object. `version` may be NULL. */
void pass_write_schema(struct pass *pass, const struct schema_entry *entry, const struct schema_version *version);
/* The schema's text in the requested format. */
struct string pass_format(struct pass *pass, const struct schema_entry *entry);

/* --- access.c --- */

bool pass_may_read(const struct pass *pass, struct string subject);
/* These fail the pass unless the caller has the right. A null subject stands for the whole registry. */
bool pass_authorize(struct pass *pass, enum acl_operation operation, struct string subject);
/* Reading is allowed through any subject of the schema, or of one that refers to it. */
bool pass_authorize_schema(struct pass *pass, const struct schema_entry *entry);
/* Likewise, but through its own subject or that of a schema that refers to it. `version` may be NULL. */
bool pass_authorize_version(struct pass *pass, struct string subject, const struct schema_version *version);
/* For a registration under the pass's subject. `adds`: it makes a new version. */
bool pass_authorize_registration(struct pass *pass, bool adds);

/* --- tasks.c --- */

/* The result, whose status is STATUS_OK or STATUS_INVALID. NULL if it had to be asked for, or the pass has failed.
 * `second` is a stored schema, or NULL. A pass may ask for many. */
const struct analysis *pass_analyze(struct pass *pass, struct analysis_question question,
                                    const struct schema_entry *first, const struct schema_entry *second);
/* The hash of one of the forms from SCHEMA_FORM_IDENTITY to SCHEMA_FORM_RECORD_POSITIONS. 0 if the schema is
 * invalid, or the pass has stopped. */
uint64_t pass_identity(struct pass *pass, const struct schema_entry *entry, enum schema_form form);

/* --- candidate.c --- */

/* Reads the body. `lenient`: references may name versions that are deleted softly. */
bool candidate_read(struct pass *pass, bool lenient, struct candidate *candidate);
/* Whether clients can read this as a schema's metadata. It may be NULL. */
bool candidate_metadata_is_valid(const struct json_value *metadata);
/* The metadata of the new version with this number. */
struct string candidate_metadata_of_version(const struct pass *pass, const struct candidate *candidate, int32_t number);
/* The rules of a new version: the latest one's, or else an adopted config's. Fails the pass if it brings others. */
struct string candidate_inherit_rules(struct pass *pass, const struct candidate *candidate);
/* Whether the metadata and the rules agree. They count only if the candidate has them. */
bool candidate_annotations_fit(const struct pass *pass, const struct candidate *candidate,
                               const struct schema_entry *entry);
/* The analysis that prints the text to store, as from pass_analyze. */
const struct analysis *candidate_print(struct pass *pass, const struct candidate *candidate, bool strict);
/* That text, or null. Fails the pass if the schema is invalid. */
struct string candidate_validate(struct pass *pass, const struct candidate *candidate, bool strict);

/* --- matching.c --- */

/* The subject's version that is closest to the candidate among those that can replace it, or NULL. */
const struct schema_version *match_find(struct pass *pass, const struct candidate *candidate, bool deleted);
/* Likewise, but it then also ignores what generators add and other registries drop. For requests that add nothing. */
const struct schema_version *match_find_loosely(struct pass *pass, const struct candidate *candidate, bool deleted);
/* Whether version 0.6.0 took the candidate for one of the subject's versions, whatever their positions. */
bool match_corrects_positions(struct pass *pass, const struct candidate *candidate);
/* The subject's live version that would match the candidate if positions did not count, or NULL. */
const struct schema_version *match_find_displaced(struct pass *pass, const struct candidate *candidate);
bool match_equals(struct pass *pass, const struct candidate *candidate, const struct schema_entry *entry);
/* Whether the positions that the candidate's sender writes name the same messages in the stored schema. */
bool match_has_positions(struct pass *pass, const struct candidate *candidate, const struct schema_entry *entry);
/* Whether readers find this schema by its id. Another registry may have given that id twice. */
bool match_owns_id(const struct pass *pass, const struct schema_entry *entry);
/* The schema of any subject that has the entry's text and this GUID, or NULL. */
const struct schema_entry *match_anywhere(const struct pass *pass, const struct schema_entry *entry, struct uuid guid);
/* The schema of any subject whose id version 0.6.0 gave to the candidate, if it may keep that id. Else NULL. */
const struct schema_entry *match_old_text(struct pass *pass, const struct candidate *candidate);

/* --- review.c --- */

/* Whether the version may have ambiguous positions, and its subject has had no new id since. Parses nothing. */
bool review_suspects_positions(const struct pass *pass, const struct schema_version *version);
/* Writes a row if the registry cannot serve the version in full, or if its positions are ambiguous. */
void review_write_row(struct pass *pass, const struct schema_version *version);

/* --- compatibility.c --- */

/* Fails the pass unless the subject's level allows the candidate as the next version. */
bool compatibility_require(struct pass *pass, const struct candidate *candidate);

/* --- settings.c --- */

/* A member of the subject's config, or else of the global one, or NULL. */
const struct json_value *settings_find(const struct pass *pass, const char *name);
/* The subject for which the pass's subject is an alias, or else that subject itself. Aliases form no chains. */
struct string settings_resolve_alias(struct pass *pass);
/* The aliases that the caller may read, in no particular order. */
const struct subject_alias *settings_list_aliases(const struct pass *pass);
struct string settings_level(const struct pass *pass);
struct string settings_mode(const struct pass *pass);
/* Fails the pass if the registry or the subject is read-only. */
bool settings_allow_change(struct pass *pass);
/* Deletes the subject's config and mode. */
void settings_forget(struct pass *pass);

/* --- records.c --- */

/* The next id that was never given. SCHEMA_ID_NONE, and the pass fails, if there is none. */
int32_t records_next_id(struct pass *pass);
/* Whether the schema was here before the registry moved the entries of `map<>` fields to the end of its descriptors.
 * Python's consumers have read its records with the entries in place, so they stay there. */
bool records_keep_entries_in_place(const struct pass *pass, const struct schema_entry *entry);
/* Fails the pass if the table may not grow. */
bool records_have_room(struct pass *pass);
void records_put(struct pass *pass, struct schema_record_key key, struct bytes value);
void records_put_version(struct pass *pass, const struct schema_version *version);
void records_remove(struct pass *pass, struct schema_record_key key);
/* The GUID that the schema has once it is stored. */
struct uuid records_guid(const struct pass *pass, const struct schema_entry *entry);
/* Adds the counter and completes the batch. */
void records_finish(struct pass *pass);

/* --- queries.c --- */

/* The version that the path names. Fails the pass if there is none. */
const struct schema_version *pass_find_version(struct pass *pass, bool deleted);
bool pass_require_subject(struct pass *pass, bool deleted);
/* The path's version; 0, and the pass fails, if it is invalid. */
int32_t pass_version_number(struct pass *pass);
/* Whether the schema refers to the subject's version, or with 0 to any of them. */
bool schema_refers_to(const struct schema_entry *entry, struct string subject, int32_t version);

/* --- deletion.c --- */

/* A version that refers to this version of the pass's subject, or from another subject to any (0). NULL: none. */
const struct schema_version *deletion_find_referrer(const struct pass *pass, int32_t version, bool deleted);

/* --- the routes --- */

void route_get_schema(struct pass *pass);
void route_get_schema_by_guid(struct pass *pass);
void route_get_schema_text(struct pass *pass);
void route_get_ids_of_guid(struct pass *pass);
void route_get_subjects_of_id(struct pass *pass);
void route_get_versions_of_id(struct pass *pass);
void route_list_schemas(struct pass *pass);
void route_list_subjects(struct pass *pass);
void route_list_versions(struct pass *pass);
void route_get_version(struct pass *pass);
void route_get_version_text(struct pass *pass);
void route_get_by_metadata(struct pass *pass);
void route_get_referrers(struct pass *pass);
void route_get_overview(struct pass *pass);
void route_get_review(struct pass *pass);
void route_get_cluster(struct pass *pass);
void route_register(struct pass *pass);
void route_look_up(struct pass *pass);
void route_check(struct pass *pass);
void route_delete_subject(struct pass *pass);
void route_delete_version(struct pass *pass);
void route_get_config(struct pass *pass);
void route_put_config(struct pass *pass);
void route_delete_config(struct pass *pass);
void route_get_mode(struct pass *pass);
void route_put_mode(struct pass *pass);
void route_delete_mode(struct pass *pass);

#endif
