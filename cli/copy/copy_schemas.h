/* Registers the schemas of a copy in the target's registry, and replaces their ids in the records.
 *
 * The subjects SOURCE-key and SOURCE-value become TARGET-key and TARGET-value, with all their versions in order.
 * Another schema is registered when a record first names it: under its own subject if that belongs to no topic, and
 * else under TARGET-schemaID, so that it never becomes the latest version of the target's subject. Bytes can look like
 * an id by chance, so such an id is replaced only once a record has decoded with it. */
#ifndef CLI_COPY_SCHEMAS_H
#define CLI_COPY_SCHEMAS_H

#include "cli/client/session.h"
#include "common/batch/record.h"

struct copy_schemas;

struct copy_schemas_options {
    struct session *source; /* borrowed, like the rest */
    struct session *target;
    struct string source_topic;
    struct string target_topic;
    bool other_cluster;
    bool copies_subjects; /* false: the target's subjects get no new versions */
};

/* Copies the subjects. NULL after an error line. */
struct copy_schemas *copy_schemas_open(const struct copy_schemas_options *options);
/* NULL is allowed. The sessions may have been destroyed. */
void copy_schemas_close(struct copy_schemas *schemas);
/* Replaces the ids in `draft`, which shows `record`, with views that live until the next call. `headers` are those of
 * the draft. Sets *key_changed if the key's bytes differ. May run both loops. False after an error line. */
bool copy_schemas_apply(struct copy_schemas *schemas, const struct record *record, struct record_draft *draft,
                        struct record_header *headers, bool *key_changed);
/* Whether copy_schemas_apply has changed any id. */
bool copy_schemas_have_replaced(const struct copy_schemas *schemas);
/* The number of values so far that begin like an id, but were left as they are because they did not decode. */
int64_t copy_schemas_unmapped(const struct copy_schemas *schemas);

#endif
