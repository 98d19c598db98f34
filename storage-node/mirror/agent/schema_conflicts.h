/* Compares the schema registry of a link's source with this cluster's. A record names its schema only by an id, so a
 * mirrored record is decoded wrongly here if the two registries have different schemas under that id. Pure. */
#ifndef MIRROR_SCHEMA_CONFLICTS_H
#define MIRROR_SCHEMA_CONFLICTS_H

#include "common/batch/record.h"
#include "common/schema/table.h"

/* Both tables must have the schemas' texts. */
struct registry_pair {
    const struct schema_table *source;
    const struct schema_table *local;
};

/* What the ids of one topic mean here. A zeroed one is empty. */
struct schema_conflicts {
    int64_t count;   /* subject versions whose id has another schema here; 1 if only a record has shown such an id */
    int32_t id;      /* one of those ids */
    bool any_absent; /* an id has no schema here yet */
};

/* Whether both registries have the id, with different schemas. White space, the order of JSON members, metadata and the
 * subjects under which a schema is registered make no difference. Referenced schemas are compared too. */
bool schema_id_conflicts(struct registry_pair pair, int32_t id);
/* Judges the ids of the source's subjects TOPIC-key and TOPIC-value, including softly deleted versions. */
struct schema_conflicts schema_conflicts_of_topic(struct registry_pair pair, struct string topic, struct arena *arena);
/* Whether a subject that is not named after a topic has a conflicting id. Only records show which topics use it. */
bool schema_conflicts_need_records(struct registry_pair pair);
/* The conflicting id that the record's key or value names; SCHEMA_ID_NONE if there is none. */
int32_t schema_conflict_of_record(struct registry_pair pair, const struct record *record);
/* The same for the first such record in a fetch response's batches. Those that cannot be read show no conflict. */
int32_t schema_conflict_of_batches(struct registry_pair pair, struct bytes batches);

#endif
