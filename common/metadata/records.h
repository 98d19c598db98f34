/* Records of the metadata log. In a record batch v2 each record has no key, and a value framed as
 *
 *     frame version (uvarint, 1) | api key (uvarint) | record version (uvarint) | body (flexible encoding)
 *
 * A decision yields a record list; encoded it is one batch, which the log takes as a whole or not at all. */
#ifndef METADATA_RECORDS_H
#define METADATA_RECORDS_H

#include "common/base/arena.h"
#include "common/base/attributes.h"
#include "common/base/buffer.h"
#include "common/base/bytes.h"
#include "common/base/status.h"

#include "wire/metadata_records.h" /* generated: the record structs and enum metadata_record_type */

/* The topic that the metadata log is told by; it has one partition, 0. */
#define CLUSTER_METADATA_TOPIC "__cluster_metadata"

/* A record and its decoded message, e.g. a struct topic_record for METADATA_TOPIC_RECORD. */
struct metadata_record {
    enum metadata_record_type type;
    int16_t version;
    void *message;
};

/* Decodes one record's value. What `record` points to borrows `value` and `arena`. CORRUPT if it is malformed,
 * UNSUPPORTED if its frame, type or version is from a later release. */
MUST_USE enum status metadata_record_read(struct bytes value, struct arena *arena, struct metadata_record *record);
/* Appends the framed value of one record. */
void metadata_record_write(const struct metadata_record *record, struct buffer *into);

/* Records being decided, in order. All memory is the arena's. */
struct record_list {
    struct arena *arena; /* borrowed */
    struct metadata_record *records;
    size_t count;
    size_t capacity;
    size_t optional;    /* of the last records: those that are left out if the batch is too large with them */
    uint32_t elections; /* of leaders, that these records say; ... */
    uint32_t unclean;   /* ... of such that may lack acknowledged records */
    uint32_t leaderless; /* partitions that lose their leaders, and get none */
};

void record_list_init(struct record_list *list, struct arena *arena);
/* Appends a record of `type`, newest version, with its defaults; returns its message for the caller to fill. */
void *record_list_add(struct record_list *list, enum metadata_record_type type);
/* Appends the PartitionRecord that creates or replaces a partition. It borrows the partition's lists. */
struct partition_image;
void record_list_add_partition(struct record_list *list, struct uuid topic, int32_t index,
                               const struct partition_image *partition);
/* Appends the ConfigRecord that sets `key` of a resource, or removes it if `value` is null, unless `image` has that
 * value. `type` is an enum config_resource. The strings are copied. */
struct image;
void record_list_set_config(struct record_list *list, const struct image *image, int type, struct string resource,
                            struct string key, struct string value);
/* Forgets the records from index `count` on: an item of a request failed after it had added some. */
void record_list_truncate(struct record_list *list, size_t count);
/* Appends one uncompressed record batch with all records to `batch`. Base offset and leader epoch are 0: whoever
 * appends it to the log sets them with batch_assign. At least one record. `now_ms` is the timestamp of each. */
void record_list_encode(const struct record_list *list, int64_t now_ms, struct buffer *batch);

#endif
