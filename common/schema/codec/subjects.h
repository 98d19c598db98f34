/* Tells from a registry's subjects whether a schema belongs to the topic that is being read. Bytes can look like an id
 * by chance, and a record from another cluster can have the id of an unrelated schema. */
#ifndef SCHEMA_SUBJECTS_H
#define SCHEMA_SUBJECTS_H

#include "common/schema/codec/cache.h"

/* RELATION_SHARED: the schema has a subject that names no topic, such as a record's name, so any topic may use it. */
enum topic_relation { RELATION_UNKNOWN, RELATION_OWN, RELATION_SHARED, RELATION_FOREIGN };

struct topic_subjects {
    struct schema_cache *cache;
    struct buffer topic; /* empty: unknown, so every schema may be its own */
    struct map ids;      /* the subjects of each id that was asked for */
    struct arena arena;  /* of those */
    size_t bytes;
    uint64_t epoch; /* of the topic; an id's verdict holds for one */
    bool asked[RECORD_PARTS];
    bool registered[RECORD_PARTS];
};

/* Borrows the cache. */
void topic_subjects_init(struct topic_subjects *subjects, struct schema_cache *cache);
void topic_subjects_deinit(struct topic_subjects *subjects);
/* Copies the name. Cheap if it has not changed. */
void topic_subjects_set_topic(struct topic_subjects *subjects, struct string topic);
/* The source is asked again after this call. */
void topic_subjects_forget(struct topic_subjects *subjects);
/* Whether the subject TOPIC-key or TOPIC-value exists. Counts as a call of schema_cache_get. */
bool topic_subjects_has_schema(struct topic_subjects *subjects, enum record_part part);
/* Whether the schema `id`, which the source has supplied and whose record or message is `name`, may have written this
 * part. RELATION_UNKNOWN if the source does not tell its subjects. */
enum topic_relation topic_subjects_relate(struct topic_subjects *subjects, const struct record *record,
                                          enum record_part part, int32_t id, struct string name);

#endif
