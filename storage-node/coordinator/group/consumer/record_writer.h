/* Writes the records of one modern group, of whatever protocol: their keys have the same form. */
#ifndef COORDINATOR_RECORD_WRITER_H
#define COORDINATOR_RECORD_WRITER_H

#include "storage-node/coordinator/group/consumer/consumer_records.h"

struct record_writer {
    const struct consumer_sink *sink;
    struct string group_id;
    struct writer key;
    struct writer value;
    struct arena arena; /* for one value; who fills it resets it */
};

void record_begin(struct record_writer *record, struct string group_id, const struct consumer_sink *sink);
void record_end(struct record_writer *record);
/* Begins a record: the value has its version and waits for the rest. `name`: of the member, or the pattern; null: the
 * record is about the group. */
void record_key(struct record_writer *record, int16_t kind, struct string name);
void record_put(const struct record_writer *record);
/* Takes a record back. */
void record_tombstone(struct record_writer *record, int16_t kind, struct string name);

#endif
