/* Reads partition 0 of the registry's topic for the whole node, and keeps the index of its schema ids. It is a
 * component (storage-node/node/components.h) that exists on the first shard, and does nothing until a shard asks. It
 * reads as a cluster member, without ACLs or quotas. One round serves all requests that arrived before it began:
 *
 *     start offset, if needed -> fetch <-> replay on a worker -> end of the log -> confirmation, if requested
 *
 * A leader that has been replaced may not know it yet, and then names an old end of the log. The confirmation rules
 * that out: the node learns the end of the metadata log from the active controller, waits until its own metadata has
 * reached it, and finds there the topic id and the leader epoch under which it has read, or still no topic. */
#ifndef SCHEMAS_SCHEMA_READER_H
#define SCHEMAS_SCHEMA_READER_H

#include "storage-node/schemas/schema_index.h"
#include "storage-node/server/shard/call.h"

struct kafka_client;
struct problems;

/* Embedded in its owner, which sets `confirm` and `table_only`, and keeps it until `done`. */
struct schema_request {
    struct shard_call call;
    struct list link;
    struct schema_index *index; /* result: a reference to the newest index, also after a failure; NULL: there is none */
    bool confirm;
    bool table_only;      /* `index` is not needed, and stays NULL */
    int32_t leader_epoch; /* result: in which the log was read */
    bool complete; /* result: the log was read to its end, and that was confirmed if `confirm` asks for it */
};

/* Call on any shard. `done` is called there, never inside this call. */
void schema_reader_ask(struct shard *home, struct schema_request *request, void (*done)(struct shard_call *call));

/* The table as far as it has been read. It is a SCHEMA_TABLE_REGISTRY if the node's schema registry is on. */
struct schema_snapshot {
    const struct schema_table *table;
    struct uuid topic_id; /* zero: there is no topic */
    int64_t end_offset;
    int64_t records_end; /* below `end_offset` if the log ends with a gap */
    bool loaded; /* it has reached what was then the end of this log */
};

/* Keeps the replay away until the unlock. They may block, so they are for any thread but an event loop. */
struct schema_snapshot schema_reader_lock(struct schema_reader *reader);
void schema_reader_unlock(struct schema_reader *reader);
/* The reader's connections, for other calls on the first shard. These must have ended before schema_reader_stop. */
struct kafka_client *schema_reader_client(struct schema_reader *reader);

/* The hooks do nothing on shards other than the first. */
void schema_reader_create(struct shard *shard);
void schema_reader_stop(struct shard *shard);
bool schema_reader_idle(const struct shard *shard);
void schema_reader_destroy(struct shard *shard);
void schema_reader_on_image(struct shard *shard);
/* On the first shard. Adds notices if the registry's topic can lose schemas, or if validation cannot use it. */
void schema_reader_find_problems(const struct shard *shard, struct problems *problems);

#endif
