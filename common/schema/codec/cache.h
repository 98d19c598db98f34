/* A codec's parsed schemas: looks one up with all that it refers to, parses it once, and remembers failures too. */
#ifndef SCHEMA_CACHE_H
#define SCHEMA_CACHE_H

#include "common/base/map.h"
#include "common/schema/format.h"

struct parsed_schema {
    const struct schema_format *format;
    void *parsed; /* NULL if it failed, with `status` and `problem` */
    struct schema_key key;
    struct schema_problem problem;
    char rule[64]; /* the name of the definition's rule in quotes, cut to fit; empty if it has none */
    bool rule_encodes;
    bool ambiguous;
    int32_t id;
    enum schema_type type;
    enum status status;
    bool missing; /* the failure was the source's */
};

struct schema_cache {
    struct schema_source *source; /* may be NULL */
    struct map schemas;
    size_t bytes; /* of their texts */
    size_t misses[RECORD_PARTS];
    const struct parsed_schema *recent[RECORD_PARTS]; /* found last by an id; may be NULL */
    struct parsed_schema unasked; /* stands for every schema for which the source is not asked */
};

void schema_cache_init(struct schema_cache *cache, struct schema_source *source);
void schema_cache_deinit(struct schema_cache *cache);
/* Never NULL; valid until the next call. Binary data can look like ever new ids, so after some hundred misses the
 * source is no longer asked for schemas of this part of a record. */
const struct parsed_schema *schema_cache_get(struct schema_cache *cache, const struct schema_key *key,
                                             enum record_part part);
void schema_cache_forget_missing(struct schema_cache *cache);

/* Parses files into *schema, whose `type` is set. Release it with parsed_schema_deinit, also after a failure. */
void parsed_schema_init(struct parsed_schema *schema, const struct schema_file *files, size_t count);
void parsed_schema_deinit(struct parsed_schema *schema);

#endif
