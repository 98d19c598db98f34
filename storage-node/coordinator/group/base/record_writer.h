/* Builds the records of one group; the keys have the same form in all kinds. Between record_begin and
 * record_end, each record takes record_key, encoding into `value`, and record_put, which passes it to the sink. */
#ifndef COORDINATOR_RECORD_WRITER_H
#define COORDINATOR_RECORD_WRITER_H

#include "common/base/arena.h"
#include "common/wire/reader.h"
#include "common/wire/writer.h"

/* A decoded key; its strings are borrowed. */
struct epoch_record_key {
    int16_t type;
    struct string group_id;
    struct string name; /* the member id or the pattern; null for a record about the group */
};

/* Receives encoded records. A null value is a tombstone. Key and value are borrowed for the call. */
typedef void record_sink(void *context, struct bytes key, struct bytes value);

struct record_writer {
    record_sink *sink;
    void *context;
    struct string group_id;
    struct writer key;
    struct writer value;
    struct arena arena; /* scratch for one value; record_key resets it */
};

void record_begin(struct record_writer *record, struct string group_id, record_sink *sink, void *context);
void record_end(struct record_writer *record);
/* Encodes the key and the value's version. `name` is the member id or the pattern, or null for a record about the
 * group. */
void record_key(struct record_writer *record, int16_t type, struct string name);
void record_put(const struct record_writer *record);
/* Passes a tombstone to the sink; the arguments are those of record_key. */
void record_tombstone(struct record_writer *record, int16_t type, struct string name);

#endif
