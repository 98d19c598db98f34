/* A sample of a topic's last keys, which tells whether a new record would miss the earlier ones with its key. Order
 * and compaction apply only to equal bytes in one partition, and clients differ in both. */
#ifndef KAFKA_RECENT_KEYS_H
#define KAFKA_RECENT_KEYS_H

#include "common/client/keys/partitioner.h"
#include "common/client/runner.h"

#define KEY_WARNING_SIZE 256

struct recent_keys;

/* Reads the last 64 offsets of up to 8 partitions, or the first records if those are tombstones. It stops after about
 * 256 KiB unless the keys are too few to show their partitioner, and at the first fetch that fails. Nothing is retried,
 * so the sample may be empty; it then causes no warning. Never NULL; free it with memory_free. */
struct recent_keys *recent_keys_read(const struct kafka_runner *runner, struct string topic, int32_t partition_count);
/* Whether further records would tell nothing new. */
bool recent_keys_suffice(const struct recent_keys *keys);
/* For callers that must not guess: adds keys from the beginning of all partitions until they suffice, from 16 MiB at
 * most. Its requests have the runner's timeout, and leaders are awaited for `patience_ms`. */
void recent_keys_read_older(struct recent_keys *keys, const struct kafka_runner *runner, struct string topic,
                            uint32_t patience_ms);
/* Whether a failure has ended the sample before its keys showed a partitioner. */
bool recent_keys_are_unknown(const struct recent_keys *keys);
/* The number of partitions in which the sample has the key. */
size_t recent_keys_partitions_of(const struct recent_keys *keys, struct bytes key);

/* If these return true, `warning` has a sentence without a full stop, which holds no text of a record. `key` is not
 * empty. `named` says that the user has chosen the partition, rather than a partitioner. */
bool recent_keys_encoded_unlike(const struct recent_keys *keys, struct bytes key, char warning[KEY_WARNING_SIZE]);
bool recent_keys_placed_unlike(const struct recent_keys *keys, struct bytes key, int32_t partition, bool named,
                               char warning[KEY_WARNING_SIZE]);
/* The only partitioner that most of at least three keys follow. PARTITIONER_RANDOM if the records have no keys, and
 * otherwise PARTITIONERS, as for the keys of a single partition. */
enum partitioner recent_keys_partitioner(const struct recent_keys *keys);
/* Whether most keys follow this one of the PARTITIONER_HASHES, if only by chance. */
bool recent_keys_allow(const struct recent_keys *keys, enum partitioner hash);
/* The partition for a key that is not empty: by recent_keys_partitioner; without one, where the sample has the key;
 * otherwise by a partitioner that fits the sample, or by Java's. `partition_count` is at least that of the sample. */
int32_t recent_keys_place(const struct recent_keys *keys, struct bytes key, int32_t partition_count);

#endif
