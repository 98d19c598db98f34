/* Retires a partition's directory: it is renamed at once, and then deleted or left for the operator. */
#ifndef LOG_PARTITION_DIRECTORY_H
#define LOG_PARTITION_DIRECTORY_H

#include "common/base/attributes.h"
#include "common/base/status.h"
#include "common/base/uuid.h"

#include <stdbool.h>

struct disk;

#define PARTITION_DIRECTORY_DELETE "-delete" /* to be deleted, at the next start at the latest */
#define PARTITION_DIRECTORY_STRAY "-stray"   /* ignored by the node and left for the operator */

#define PARTITION_DIRECTORY_FUTURE "-future" /* an incomplete copy; see log_copy.h */

/* A multiple of the largest folio: a truncation within one would zero bytes that a socket has yet to send. */
#define PARTITION_DIRECTORY_STEP (UINT64_C(4) << 20)

/* Writes the path `directory`.<unique>ENDING to `renamed`. Fails with TOO_LARGE or INVALID. */
MUST_USE enum status partition_directory_name(const char *directory, struct uuid unique, const char *ending,
                                              char renamed[4096]);
/* Renames a partition's directory to `TOPIC-N.<uuid>ENDING`, which frees its name. `ending` is the one for deletion or
 * for strays, and `renamed` receives the new path. The log must be closed. Nothing is synced: if a power failure
 * restores the old name, the directory's partition.metadata still identifies its topic. */
MUST_USE enum status partition_directory_retire(struct disk *disk, const char *directory, struct uuid unique,
                                                const char *ending, char renamed[4096]);
/* Sets *has if the directory's segments may contain records. Blocks. */
MUST_USE enum status partition_directory_has_records(struct disk *disk, const char *directory, bool *has);
/* Frees about PARTITION_DIRECTORY_STEP bytes of the segments in a retired directory whose name is durable, and syncs
 * that. Without `may_truncate` it only deletes whole files, which does not disturb their readers. STATUS_END: no
 * segment is left. Blocks. */
MUST_USE enum status partition_directory_shrink(struct disk *disk, const char *directory, bool may_truncate);
/* Makes the name of a retired directory durable, then deletes the directory with all its files. Blocks. */
MUST_USE enum status partition_directory_remove(struct disk *disk, const char *directory);

#endif
