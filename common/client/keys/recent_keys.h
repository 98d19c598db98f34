/* A sample of a topic's last keys, which tells whether a new record would miss the earlier ones with its key. Order
 * and compaction apply only to equal bytes in one partition, and clients differ in both. */
#ifndef KAFKA_RECENT_KEYS_H
#define KAFKA_RECENT_KEYS_H

#include "common/client/keys/partitioner.h"
#include "common/client/runner.h"

#define KEY_WARNING_SIZE 256

struct recent_keys;

/* Reads the last 64 offsets of up to 8 partitions, or the first records if those are tombstones. It stops after about
 * 256 KiB, or at the first fetch that fails. Nothing is retried, so the sample may be empty; it then causes no warning.
 * Never NULL; free it with memory_free. */
struct recent_keys *recent_keys_read(const struct kafka_runner *runner, struct string topic, int32_t partition_count);
/* Whether the topic has records, but a failure has left the sample empty. */
bool recent_keys_are_unknown(const struct recent_keys *keys);

/* If these return true, `warning` has a sentence without a full stop, which holds no text of a record. `key` is not
 * empty. `named` says that the user has chosen the partition, rather than a partitioner. */
bool recent_keys_encoded_unlike(const struct recent_keys *keys, struct bytes key, char warning[KEY_WARNING_SIZE]);
bool recent_keys_placed_unlike(const struct recent_keys *keys, struct bytes key, int32_t partition, bool named,
                               char warning[KEY_WARNING_SIZE]);
/* The partitioner that most keys follow; for fewer than three keys, one that all of them follow. PARTITIONER_RANDOM if
 * the topic has no keys or only one partition, and PARTITIONERS if its keys follow none or are unknown. */
enum partitioner recent_keys_partitioner(const struct recent_keys *keys);
/* The partition for a key that is not empty: by the partitioner that most keys follow; without one, where the sample
 * has the key; otherwise by Java's partitioner. `partition_count` is at least that of the sample. */
int32_t recent_keys_place(const struct recent_keys *keys, struct bytes key, int32_t partition_count);

#endif
