/* Builds the records of one consumer or streams group, whose keys have the same form. Between record_begin and
 * record_end, each record takes record_key, encoding into `value`, and record_put, which passes it to the sink. */
#ifndef COORDINATOR_RECORD_WRITER_H
#define COORDINATOR_RECORD_WRITER_H

#include "storage-node/coordinator/group/consumer/consumer_records.h"

struct record_writer {
    const struct consumer_sink *sink;
    struct string group_id;
    struct writer key;
    struct writer value;
    struct arena arena; /* scratch for one value; reset it before use */
};

void record_begin(struct record_writer *record, struct string group_id, const struct consumer_sink *sink);
void record_end(struct record_writer *record);
/* Encodes the key and the value's version. `name` is the member id or the pattern, or null for a record about the
 * group. */
void record_key(struct record_writer *record, int16_t kind, struct string name);
void record_put(const struct record_writer *record);
/* Passes a tombstone to the sink; the arguments are those of record_key. */
void record_tombstone(struct record_writer *record, int16_t kind, struct string name);

#endif
