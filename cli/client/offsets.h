/* Asking leaders for offsets by time and for lag: sequential forms of the queries of common/client. */
#ifndef CLI_OFFSETS_H
#define CLI_OFFSETS_H

#include "cli/client/routes.h"
#include "common/batch/consumer.h"
#include "common/client/lag.h"
#include "common/client/runner.h"
#include "wire/metadata.h"

/* How long leaders that do not respond are retried where an unknown offset is acceptable. It does not limit the wait
 * for a response. */
#define OFFSETS_BRIEFLY_MS 1000

/* Finds the offsets that `options` asks for in `count` partitions, which `routes` must have, or in all if `partitions`
 * is NULL. Follows leaders until the command's timeout. Returns an array for memory_free that is indexed by partition,
 * as long as routes->partition_count was before the call; NULL after an error line. */
struct partition_offsets *offsets_find(struct session *session, struct routes *routes, const int32_t *partitions,
                                       size_t count, struct offsets_options options);
/* The same for all partitions that can be asked now. The others have KAFKA_UNKNOWN. Never NULL; prints nothing. */
struct partition_offsets *offsets_find_now(struct session *session, const struct routes *routes,
                                           struct offsets_options options);
/* The start and end offsets of the topics' partitions that have a leader, in the order of partition_offsets_compare.
 * It waits as briefly as offsets_find_now. The caller frees the *count rows; NULL: there are none. */
struct partition_offsets *offsets_find_of_topics(struct session *session, const struct metadata_response_topics *topics,
                                                 int32_t topic_count, size_t *count);
/* Runs a lag query with the command's timeout for each request. */
void offsets_measure(struct session *session, struct lag_query query);
/* The session as a runner of common/client. The default timeout is the command's. Prints nothing. */
struct kafka_runner session_runner(struct session *session);
/* Error line: why the partition's offsets are unknown. `leader` may be NULL. */
void offsets_complain(struct string topic, int32_t partition, struct kafka_server *leader, int16_t code);
/* Passes the record at `offset`, or the next one, to `emit`. If it cannot be read, nothing is called or printed. */
void offsets_read_record(struct server *leader, struct string topic_name, int32_t partition, int64_t offset,
                         consumer_emit emit, void *context);

#endif
