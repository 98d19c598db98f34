/* The checkpoint of a copy: a JSON file under ~/.local/state/millrace/copies. Its name is made of the topics' ids and
 * of the options that select records, so the same command finds it again. It stays after the copy has finished, so that
 * the next run copies only what is new. */
#ifndef CLI_COPY_STATE_H
#define CLI_COPY_STATE_H

#include "common/base/arena.h"
#include "common/base/status.h"
#include "common/base/uuid.h"

/* One for each partition. */
struct offset_list {
    int64_t *offsets;
    int32_t count;
};

/* What has become of the schema ids in the records that were copied to another cluster. */
enum copied_ids { IDS_UNCHANGED, IDS_REPLACED, IDS_KEPT_ON_REQUEST };

/* The target's settings that would replace or refuse the records' timestamps. Each is held as a number, which is 1 for
 * LogAppendTime, or as one of the two constants. */
enum time_setting { TIME_SETTING_TYPE, TIME_SETTING_BEFORE_MAX, TIME_SETTINGS };
#define TIME_SETTING_HARMLESS (-1)
#define TIME_SETTING_INHERITED (-2) /* the cluster's default is not harmless */

/* Every record of the source before `source` is in the target before `target`, unless it was left out. */
struct copy_state {
    struct offset_list source;
    struct offset_list target;
    struct offset_list former; /* the target's end offsets when the copy first began */
    int64_t copied;            /* records, up to the checkpoint */
    int64_t since_ms;          /* --from and --until, as instants; 0 and -1 if they are not given */
    int64_t until_ms;
    int64_t partitioner; /* an enum partitioner; -1: none is known */
    int64_t places_keys; /* 1: by the partitioner, among `partitions`; 0: each record keeps its partition */
    int64_t partitions;
    int64_t schema_ids; /* an enum copied_ids */
    int64_t lost;       /* offsets that the source has deleted before they were read, until --accept-loss */
    int64_t read_ms;    /* the start of the last run that finished, or else of the first run */
    /* The producer of all runs since the last one that finished; -1: there has been none. */
    int64_t producer_id;
    int64_t producer_epoch;
    int64_t producer_base; /* the sum of the target's end offsets before it wrote */
    int64_t created;       /* 1: the copy has created the target, ... */
    int64_t creation;      /* ... with --config and --replicas of this hash; 0: without them */
    int64_t deferred[TIME_SETTINGS]; /* what the target gets back when a run finishes */
};

/* Starts zeroed. */
struct copy_state_file {
    const char *path;
    int lock; /* a descriptor; 0: none */
};

/* Locks the target against other copies from this machine, until copy_state_close or the process's end. `selection` is
 * any text that differs if the options do. The path lives in `arena`. False after an error line. */
bool copy_state_open(struct copy_state_file *file, struct uuid source, struct uuid target, struct bytes selection,
                     struct arena *arena);
void copy_state_close(struct copy_state_file *file);
/* The lists live in `arena`, which must have no limit. STATUS_NOT_FOUND, or STATUS_INVALID after an error line. */
MUST_USE enum status copy_state_read(const struct copy_state_file *file, struct arena *arena, struct copy_state *state);
/* Atomic and durable. False after an error line. */
bool copy_state_write(const struct copy_state_file *file, const struct copy_state *state);

#endif
