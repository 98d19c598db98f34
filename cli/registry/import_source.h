/* The contents of another registry, read through its HTTP API. */
#ifndef CLI_IMPORT_SOURCE_H
#define CLI_IMPORT_SOURCE_H

#include "cli/registry/schema_run.h"

struct source_version {
    struct string subject;
    int32_t number;
    int32_t id;
    const struct json_value *json; /* the source's response */
    bool deleted;
    /* For the importer; initially zero. */
    bool to_register;
    bool to_delete;
    bool ordered;
    struct source_version *next;
    struct source_version *previous;
};

struct source_subject {
    struct string name;              /* null: the whole registry */
    const struct json_value *config; /* NULL: it has none of its own */
    struct string mode_here;         /* for the importer: the mode to restore; null: none */
};

struct source_contents {
    struct source_subject *subjects; /* the first is the whole registry */
    size_t subject_count;
    struct source_version *versions; /* by subject and number */
    size_t version_count;
};

/* `source` is from registry_open. The contents are zero or those of an earlier reading, and live in the run's arena.
 * False after an error line, or as soon as the session's loop has set *stopped. */
bool source_contents_read(struct schema_run *run, struct schema_source *source, const bool *stopped,
                          struct source_contents *contents);
/* NULL if there is no such version. */
struct source_version *source_contents_find(const struct source_contents *contents, struct string subject,
                                            int32_t number);

#endif
