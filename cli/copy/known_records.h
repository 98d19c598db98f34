/* What the target of a copy holds already, so that the copy can leave records out. Pure. Records and keys are compared
 * by hashes of 64 bits.
 *
 * Copied records are those that an interrupted copy has written after its last checkpoint. Each stands for one equal
 * record of the source. They are compared by content, because compaction of either topic changes every count.
 *
 * Former records are those that a compacted target had before the copy began. An older record with the same key would
 * replace them. */
#ifndef CLI_KNOWN_RECORDS_H
#define CLI_KNOWN_RECORDS_H

#include "common/base/arena.h"
#include "common/base/map.h"
#include "common/batch/record.h"

/* Different records and keys; each takes about 64 bytes. */
#define KNOWN_RECORDS_MAX (16U << 20U)

struct known_records {
    int64_t unmatched; /* copied records that the source has not brought again yet */
    /* Keys whose last record so far was skipped, although the target has another one after its copy. If any is left at
     * the end, compaction has removed that copy's original, and an equal later record was taken for it. */
    int64_t doubtful;
    /* Private. */
    bool has_former;
    struct map entries;
    struct arena arena;
    struct buffer scratch;
};

enum known_verdict { KNOWN_NEW, KNOWN_COPIED, KNOWN_SUPERSEDED };

void known_records_init(struct known_records *known);
void known_records_deinit(struct known_records *known);
/* `partition` is the target's. Both return false if the limit has been reached. */
MUST_USE bool known_records_add_copied(struct known_records *known, int32_t partition,
                                       const struct record_draft *draft);
MUST_USE bool known_records_add_former(struct known_records *known, int32_t partition,
                                       const struct record_draft *draft);
/* Call it for each record of the source, in order. Only one that is KNOWN_NEW is to be sent. All later records with its
 * key are then new too, so that the key's last record is last in the target, whatever has removed the earlier copy. */
enum known_verdict known_records_judge(struct known_records *known, int32_t partition,
                                       const struct record_draft *draft);

/* Whether the copied records no longer affect any verdict. */
static inline bool known_records_are_matched(const struct known_records *known)
{
    return known->unmatched == 0 && known->doubtful == 0;
}

#endif
