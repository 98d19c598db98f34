/* See replica_files.h. */
#include "tests/sim/damage/replica_files.h"

#include "common/base/crc32c.h"
#include "common/base/endian.h"
#include "common/base/integers.h"
#include "common/batch/control_record.h"
#include "tests/sim/checkers/stored_log.h"
#include "tests/sim/situations.h"
#include "tests/sim/world/disk.h"
#include "tests/sim/world/names.h"
#include "tests/sim/world/process.h"
#include "tests/sim/world/stream.h"

#include <fnmatch.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

/* The base offset, the length and the leader epoch, which the checksum does not cover. */
#define UNCHECKED_HEADER_SIZE 16
#define TXNINDEX_ENTRY_SIZE 34
#define TXNINDEX_MARKER_AT 18
/* Compaction or a mirror could have left a smaller gap before the last batch of a log. */
#define PLAUSIBLE_GAP 1024
#define PRODUCERS_MAX 256

SITUATIONS("damaged: closed segment", "damaged: active segment", "damaged: .txnindex", "damaged: .txncheck",
           "damaged: .index", "damaged: .timeindex", "damaged: .snapshot", "damaged: epoch file", "damage: flipped bit",
           "damage: zeroed block", "damage: read error", "damage: cut short", "damage: missing file",
           "damage: older version", "damage: at rest", "damage: while running", "damaged: partition directory");

static const struct {
    const char *pattern; /* of the name; NULL: the directory itself */
    const char *situation;
} FILES[REPLICA_FILES] = {
    [REPLICA_CLOSED_SEGMENT] = {"*.log", "damaged: closed segment"},
    [REPLICA_ACTIVE_SEGMENT] = {"*.log", "damaged: active segment"},
    [REPLICA_TXNINDEX] = {"*.txnindex", "damaged: .txnindex"},
    [REPLICA_TXNCHECK] = {"*.txncheck", "damaged: .txncheck"},
    [REPLICA_INDEX] = {"*.index", "damaged: .index"},
    [REPLICA_TIMEINDEX] = {"*.timeindex", "damaged: .timeindex"},
    [REPLICA_SNAPSHOT] = {"*.snapshot", "damaged: .snapshot"},
    [REPLICA_PRODUCERS] = {"*.producers", "damaged: .producers"},
    [REPLICA_EPOCHS] = {"leader-epoch-checkpoint", "damaged: epoch file"},
    [REPLICA_DIRECTORY] = {NULL, "damaged: partition directory"},
    [SHARED_WAL] = {".millrace_wal.*", "damaged: write-ahead log"},
    [SHARED_CHECKPOINT] = {"*checkpoint*", "damaged: checkpoint"},
    [SHARED_STATE] = {"@(meta.properties|.millrace_@(identity|epoch|life|history|journal*|high_watermarks|scrub))",
                      "damaged: state of a log directory"},
    [SHARED_DIRECTORY] = {NULL, "damaged: log directory"},
};

static const char *const FAULTS[FILE_FAULTS] = {
    [FAULT_FLIP] = "damage: flipped bit",      [FAULT_ZEROS] = "damage: zeroed block",
    [FAULT_UNREADABLE] = "damage: read error", [FAULT_SHORT] = "damage: cut short",
    [FAULT_MISSING] = "damage: missing file",  [FAULT_OLDER] = "damage: older version",
};

/* The part of a file that may be damaged. */
struct target {
    struct sim_inode *inode;
    char path[2 * REPLICA_PATH_SIZE];
    uint64_t size;     /* from the start of the file */
    uint64_t noticed;  /* a start takes damage from here on for a torn write */
    uint64_t followed; /* where the last committed batch begins; a start doubts its tail after a flaw before it */
    uint64_t boundary; /* where a random batch or entry begins */
    uint64_t position; /* of the damage */
};

bool replica_files_find(const struct sim_process *node, const char *name, char directory[REPLICA_PATH_SIZE])
{
    unsigned count = 0;

    LIST_EACH(link, &disk_root(node->disk)->cached_names) {
        const struct sim_name *data = LIST_ENTRY(link, struct sim_name, link);

        if (names_find(&data->inode->cached_names, name) != NULL) {
            (void)snprintf(directory, REPLICA_PATH_SIZE, "/%s/%s", data->text, name);
            count++;
        }
    }
    return count == 1;
}

/* The caller frees the result with sim_free. */
static uint8_t *contents_of(const struct sim_inode *inode)
{
    uint8_t *bytes = sim_alloc(inode->cached.size + 1);

    (void)content_read(&inode->cached, 0, bytes, inode->cached.size);
    return bytes;
}

/* --- damaging --- */

static bool is_of_kind(const struct sim_inode *log, const struct sim_name *name, enum replica_file file)
{
    int64_t base = stored_segment_base(name->text);

    return fnmatch(FILES[file].pattern, name->text, FNM_EXTMATCH) == 0 && name->inode->cached.size > 0 &&
           !flaw_exists(&name->inode->flaw) &&
           (base < 0 || (stored_segment_next(log, &base) == NULL) == (file == REPLICA_ACTIVE_SEGMENT));
}

/* The high watermark that the node's next start will expect of the replica. */
static int64_t checkpointed_end(const struct sim_process *node, const char *directory)
{
    const char *name = strrchr(directory, '/');
    char text[2 * REPLICA_PATH_SIZE];

    (void)snprintf(text, sizeof(text), "%.*s", (int)(name - directory), directory);
    const struct sim_inode *data = names_resolve(disk_root(node->disk), text);
    const struct sim_inode *file = names_find(&data->durable_names, "replication-offset-checkpoint");
    const struct sim_inode *log = names_resolve(data, name);

    /* After a truncation, a start does not rely on the checkpoints. */
    if (file == NULL || flaw_exists(&file->flaw) || file->write_count > 0 ||
        names_find(&log->durable_names, ".millrace_cut") != NULL) {
        return 0;
    }
    (void)snprintf(text, sizeof(text), "\n%s ", name + 1);
    *strrchr(text, '-') = ' ';
    uint8_t *bytes = contents_of(file);
    const char *line = strstr((const char *)bytes, text);
    const int64_t end = line != NULL ? strtoll(line + strlen(text), NULL, 10) : 0;

    sim_free(bytes);
    return end;
}

/* Reads the header at *position and moves to the next. False: no whole batch is there. */
static bool header_next(const struct sim_inode *segment, uint64_t *position, struct batch_header *header)
{
    uint8_t bytes[RECORD_BATCH_HEADER_SIZE];
    const size_t size = content_read(&segment->cached, *position, bytes, sizeof(bytes));

    if (batch_header_read(bytes_of(bytes, size), header) != STATUS_OK ||
        *position + batch_size(header) > segment->cached.size) {
        return false;
    }
    *position += batch_size(header);
    return true;
}

/* Whether the next segment begins with a committed batch that survives a power failure. */
static bool next_segment_is_committed(const struct target *target, const struct file_damage *damage)
{
    int64_t base = stored_segment_base(strrchr(target->path, '/') + 1);
    const struct sim_inode *next =
        stored_segment_next(names_resolve(disk_root(damage->node->disk), damage->directory), &base);

    return next != NULL && base < damage->committed && next->cached.size > 0 && next->write_count == 0;
}

static void target_limit_to_committed(struct target *target, const struct file_damage *damage, struct prng *prng)
{
    /* A flaw may stay unnoticed until the replica is eligible again. */
    const bool risky = damage->eligible || damage->fault <= FAULT_UNREADABLE;
    const bool traceless = risky && (damage->commits_alone || !next_segment_is_committed(target, damage));
    const int64_t checkpointed = traceless ? checkpointed_end(damage->node, damage->directory) : INT64_MAX;
    struct batch_header header;
    uint64_t count = 0;
    uint64_t end = 0;

    target->size = 0;
    target->noticed = 0;
    while (header_next(target->inode, &end, &header) && batch_last_offset(&header) < damage->committed) {
        target->boundary = prng_below(prng, ++count) == 0 ? target->size : target->boundary;
        target->noticed = batch_last_offset(&header) < checkpointed ? end : target->noticed;
        target->followed = target->size;
        target->size = end;
    }
}

/* Whether the flip gives a base offset or a leader epoch that the neighbouring batches of the segment allow. No node
 * can notice that (decision 71). */
static bool flip_is_plausible(const struct target *target, const struct sim_flaw *flaw, enum replica_file file)
{
    struct batch_header before = {.base_offset = stored_segment_base(strrchr(target->path, '/') + 1) - 1};
    struct batch_header header = {0};
    struct batch_header after;
    uint64_t end = 0;

    while (header_next(target->inode, &end, &header) && end <= flaw->from) {
        before = header;
    }
    const uint64_t byte = flaw->from - (end - batch_size(&header));
    const uint64_t bit = (uint64_t)flaw->mask << (8 * (7 - (byte % 8)));
    const int64_t offset = (int64_t)((uint64_t)header.base_offset ^ bit);
    const int32_t epoch = (int32_t)((uint32_t)header.partition_leader_epoch ^ (uint32_t)bit);

    if (end >= target->size || !header_next(target->inode, &end, &after)) {
        after = (struct batch_header){.base_offset = batch_last_offset(&header), .partition_leader_epoch = INT32_MAX};
        after.base_offset += file == REPLICA_ACTIVE_SEGMENT ? PLAUSIBLE_GAP : 0;
    }
    if (byte < sizeof(offset)) {
        return offset > batch_last_offset(&before) && offset < after.base_offset - header.last_offset_delta;
    }
    return byte >= UNCHECKED_HEADER_SIZE - sizeof(epoch) && byte < UNCHECKED_HEADER_SIZE &&
           epoch >= before.partition_leader_epoch && epoch <= after.partition_leader_epoch;
}

/* A log directory with neither meta.properties nor a partition counts as a replaced disk. */
static bool would_look_emptied(const struct target *target, const struct sim_inode *directory, enum file_fault fault)
{
    LIST_EACH(link, &directory->cached_names) {
        if (LIST_ENTRY(link, struct sim_name, link)->inode->kind != DISK_FILE) {
            return false;
        }
    }
    return fault == FAULT_MISSING && target->inode == names_find(&directory->cached_names, "meta.properties");
}

static bool target_choose(struct target *target, const struct file_damage *damage, struct prng *prng)
{
    const struct sim_inode *log = names_resolve(disk_root(damage->node->disk), damage->directory);
    uint64_t count = 0;

    if (FILES[damage->file].pattern == NULL) {
        (void)snprintf(target->path, sizeof(target->path), "%s", damage->directory);
        return damage->fault == FAULT_OLDER;
    }
    LIST_EACH(link, &log->cached_names) {
        const struct sim_name *name = LIST_ENTRY(link, struct sim_name, link);

        if (is_of_kind(log, name, damage->file) && prng_below(prng, ++count) == 0) {
            target->inode = name->inode;
            (void)snprintf(target->path, sizeof(target->path), "%s/%s", damage->directory, name->text);
        }
    }
    if (target->inode == NULL || would_look_emptied(target, log, damage->fault)) {
        return false;
    }
    target->size = target->inode->cached.size;
    if (damage->file <= REPLICA_ACTIVE_SEGMENT) {
        target_limit_to_committed(target, damage, prng);
    } else if (damage->file == SHARED_WAL && damage->eligible) {
        return damage->fault == FAULT_MISSING;
    } else if (damage->file == REPLICA_TXNINDEX) {
        target->boundary = prng_below(prng, target->size) / TXNINDEX_ENTRY_SIZE * TXNINDEX_ENTRY_SIZE;
    }
    return target->size > 0;
}

static bool is_zero(const struct sim_inode *inode, uint64_t from, uint64_t to)
{
    uint8_t byte = 0;

    while (byte == 0 && from < to) {
        (void)content_read(&inode->cached, from++, &byte, 1);
    }
    return byte == 0;
}

/* A read error costs its whole page, with the records in it that no other replica has yet. */
static bool read_error_may_hit_only_copy(const struct target *target, const struct file_damage *damage, uint64_t at)
{
    const bool complete = damage->file == REPLICA_CLOSED_SEGMENT && target->size == target->inode->cached.size;

    return damage->fault == FAULT_UNREADABLE && damage->file <= REPLICA_ACTIVE_SEGMENT && damage->commits_alone &&
           !complete && at / SIM_PAGE_SIZE == target->size / SIM_PAGE_SIZE;
}

/* A start takes zeros that end where a batch does for a hole that the write-ahead log has left, and sets later records
 * aside. Its replay can make any zeros end there. Promises 1 and 7 cover that only if another replica has them. */
static bool zeros_may_cost_only_copy(const struct file_damage *damage)
{
    return damage->fault == FAULT_ZEROS && damage->file == REPLICA_ACTIVE_SEGMENT && damage->commits_alone;
}

static bool target_add_flaw(struct target *target, struct file_damage *damage, struct prng *prng)
{
    struct sim_flaw flaw = {.kind = FLAW_FLIP, .from = prng_below(prng, target->size)};

    if (damage->fault == FAULT_FLIP) {
        if (damage->file <= REPLICA_ACTIVE_SEGMENT && prng_below(prng, 3) != 0) {
            /* The lowest byte of a field gives the most plausible values. */
            flaw.from = target->boundary + (prng_below(prng, 2) == 0 ? 7 + 4 * prng_below(prng, 3)
                                                                     : prng_below(prng, UNCHECKED_HEADER_SIZE));
        }
        flaw.to = flaw.from + 1;
        flaw.mask = (uint8_t)(1U << prng_below(prng, 8));
        if (damage->file <= REPLICA_ACTIVE_SEGMENT && flip_is_plausible(target, &flaw, damage->file)) {
            return false;
        }
    } else {
        const uint64_t block = prng_below(prng, 2) == 0 ? SIM_SECTOR_SIZE : SIM_PAGE_SIZE;

        flaw.kind = damage->fault == FAULT_ZEROS ? FLAW_ZEROS : FLAW_UNREADABLE;
        flaw.from -= flaw.from % block;
        flaw.to = flaw.from + block < target->size ? flaw.from + block : target->size;
        if (is_zero(target->inode, flaw.from, flaw.to) || read_error_may_hit_only_copy(target, damage, flaw.from) ||
            zeros_may_cost_only_copy(damage)) {
            return false;
        }
    }
    /* After a power failure, a flaw beyond the checkpoint costs the records after it too. Promises 1 and 7 cover that
     * only if another replica has them. */
    flaw.passing = flaw.kind != FLAW_UNREADABLE && flaw.from >= target->noticed &&
                   (flaw.to > target->followed || damage->commits_alone);
    if (flaw.passing && damage->node->state != PROCESS_RUNNING) {
        return false;
    }
    damage->in_flight = streams_will_send(damage->node, target->inode, flaw.from) ||
                        disk_shares_file(damage->node->disk, target->inode);
    /* No client could tell a flipped offset or epoch, and sendfile does not show the bytes to the node again. */
    if (flaw.kind == FLAW_FLIP && damage->in_flight) {
        return false;
    }
    target->inode->flaw = flaw;
    damage->flawed = target->inode;
    target->position = flaw.from;
    return true;
}

/* Only this file tells of a segment from before a compaction. An interrupted compaction leaves none, and a power
 * failure soon after one may tear it. */
static bool has_intact_sizes(const struct file_damage *damage)
{
    const struct sim_inode *sizes =
        names_resolve(names_resolve(disk_root(damage->node->disk), damage->directory), ".millrace_sizes");

    if (sizes == NULL || sizes->cached.size <= sizeof(uint32_t)) {
        return false;
    }
    uint8_t *bytes = sim_alloc(sizes->cached.size);
    const size_t covered = content_read(&sizes->cached, 0, bytes, sizes->cached.size) - sizeof(uint32_t);
    const bool intact = crc32c_extend(0, bytes, covered) == load_u32(bytes + covered);

    sim_free(bytes);
    return intact;
}

/* Whether the older directory of this name was another replica's, for example of a deleted topic. */
static bool older_is_foreign(const struct file_damage *damage)
{
    char path[DISK_PATH_MAX];

    if (path_join(damage->directory, "partition.metadata", path) != STATUS_OK) {
        return false;
    }
    const struct sim_inode *older = names_resolve(damage->older, path);
    const struct sim_inode *present = names_resolve(disk_root(damage->node->disk), path);

    return older != NULL && present != NULL && older->written_ms != present->written_ms;
}

static bool target_revert(struct target *target, const struct file_damage *damage)
{
    const struct sim_inode *older = names_resolve(damage->older, target->path);

    if (older == NULL || (target->inode != NULL && older->written_ms == target->inode->written_ms)) {
        return false;
    }
    if (damage->file <= REPLICA_ACTIVE_SEGMENT && older_is_foreign(damage)) {
        return false; /* its segment is no version of this file */
    }
    if (damage->eligible && (damage->file == REPLICA_DIRECTORY ||
                             (older->cached.size >= target->noticed && target->noticed < target->inode->cached.size))) {
        return false;
    }
    if (damage->file == REPLICA_CLOSED_SEGMENT && older->cached.size >= target->inode->cached.size &&
        !has_intact_sizes(damage)) {
        return false;
    }
    disk_put_back(damage->node->disk, target->path, older);
    target->position = older->cached.size;
    return true;
}

/* An interrupted `rm -r` can take the first segment together with the mark that names it. */
static void remove_start_mark(const struct target *target, const struct file_damage *damage)
{
    char path[2 * REPLICA_PATH_SIZE];

    (void)snprintf(path, sizeof(path), "%s/.millrace_start.%020" PRId64, damage->directory,
                   stored_segment_base(strrchr(target->path, '/') + 1));
    if (disk_remove(sim_disk(damage->node), path) == STATUS_OK) {
        sim_say(damage->node->world, "damage: %s of %s is missing too", path, damage->node->name);
    }
}

static bool target_damage(struct target *target, struct file_damage *damage, struct prng *prng)
{
    struct disk *disk = sim_disk(damage->node);

    if (damage->fault <= FAULT_UNREADABLE) {
        return target_add_flaw(target, damage, prng);
    }
    /* A device does not change the size of a file that is being written. */
    if (damage->node->state != PROCESS_DOWN &&
        (damage->file != REPLICA_CLOSED_SEGMENT || damage->fault == FAULT_OLDER)) {
        return false;
    }
    /* Later segments stay, so the replica could still commit the records that it has lost. */
    if (damage->file == REPLICA_CLOSED_SEGMENT && target->size < target->inode->cached.size) {
        return false;
    }
    if (damage->fault == FAULT_OLDER) {
        return target_revert(target, damage);
    }
    if (damage->fault == FAULT_MISSING) {
        if (target->noticed > 0 && damage->file == REPLICA_CLOSED_SEGMENT && prng_below(prng, 2) == 0) {
            remove_start_mark(target, damage);
        }
        return target->noticed > 0 && disk_remove(disk, target->path) == STATUS_OK &&
               disk_sync_directory(disk, damage->directory) == STATUS_OK;
    }
    target->position = prng_below(prng, 2) == 0 ? target->boundary : prng_below(prng, target->size);
    if (target->position >= target->noticed) {
        return false;
    }
    inode_truncate(target->inode, target->position);
    return true;
}

bool replica_files_damage(struct file_damage *damage)
{
    struct sim_world *world = damage->node->world;
    struct target target = {.noticed = UINT64_MAX};

    if (!target_choose(&target, damage, sim_prng(world)) || !target_damage(&target, damage, sim_prng(world))) {
        return false;
    }
    if (damage->fault <= FAULT_SHORT) {
        (void)inode_sync(target.inode); /* only clean pages can leave the cache */
    }
    sim_say(world, "%s, %s of %s, byte %" PRIu64 " (batch at %" PRIu64 ") of %" PRIu64 ", mask %u",
            FAULTS[damage->fault], target.path, damage->node->name, target.position, target.boundary, target.size,
            damage->fault == FAULT_FLIP ? target.inode->flaw.mask : 0U);
    sim_reached(world, FILES[damage->file].situation);
    sim_reached(world, FAULTS[damage->fault]);
    sim_reached(world, damage->node->state == PROCESS_DOWN ? "damage: at rest" : "damage: while running");
    return true;
}

void replica_files_put_back(const struct sim_process *node, const char *directory)
{
    LIST_EACH(link, &names_resolve(disk_root(node->disk), directory)->cached_names) {
        flaw_replace(&LIST_ENTRY(link, struct sim_name, link)->inode->flaw, 0, UINT64_MAX);
    }
}

void replica_files_keep_flaws(const struct sim_process *node, const char *directory)
{
    const struct sim_inode *log = names_resolve(disk_root(node->disk), directory);

    if (log == NULL) {
        return;
    }
    LIST_EACH(link, &log->cached_names) {
        struct sim_inode *file = LIST_ENTRY(link, struct sim_name, link)->inode;
        struct batch_header header;

        for (uint64_t end = 0; file->flaw.passing && end <= file->flaw.from && header_next(file, &end, &header);) {
            file->flaw.passing =
                end <= file->flaw.from || batch_last_offset(&header) >= checkpointed_end(node, directory);
        }
    }
}

/* --- inspecting --- */

bool replica_files_have_flaw(const struct sim_process *node, const char *directory)
{
    const struct sim_inode *log = names_resolve(disk_root(node->disk), directory);
    int64_t base = -1;
    const struct sim_inode *segment = stored_segment_next(log, &base);

    while (segment != NULL && !flaw_exists(&segment->flaw)) {
        segment = stored_segment_next(log, &base);
    }
    return segment != NULL;
}

struct inspection {
    int64_t start;
    int64_t end;
    int64_t next;                  /* the offset after the last batch */
    int32_t epoch;                 /* of that batch */
    const struct sim_inode *index; /* the segment's .txnindex, or NULL */
    int64_t open[PRODUCERS_MAX];   /* the producers with records that no marker follows yet */
    size_t open_count;
};

static bool index_has_marker(const struct sim_inode *index, int64_t offset)
{
    uint8_t entry[TXNINDEX_ENTRY_SIZE];

    for (uint64_t at = 0; index != NULL && at + sizeof(entry) <= index->cached.size; at += sizeof(entry)) {
        (void)content_read(&index->cached, at, entry, sizeof(entry));
        if (load_i64(entry + TXNINDEX_MARKER_AT) == offset) {
            return !flaw_exists(&index->flaw);
        }
    }
    return false;
}

/* False: the batch aborts records, and the index does not say so. */
static bool inspect_transaction(struct inspection *inspection, const struct batch_header *header, struct bytes batch)
{
    struct record_iterator iterator;
    struct control_record control;
    struct record record;
    size_t at = 0;

    while (at < inspection->open_count && inspection->open[at] != header->producer_id) {
        at++;
    }
    if (!header->control && at == inspection->open_count && at < PRODUCERS_MAX) {
        inspection->open[inspection->open_count++] = header->producer_id;
    }
    if (!header->control || at == inspection->open_count) {
        return true;
    }
    inspection->open[at] = inspection->open[--inspection->open_count];
    record_iterator_init(&iterator, header,
                         bytes_of(batch.data + RECORD_BATCH_HEADER_SIZE, batch.size - RECORD_BATCH_HEADER_SIZE));
    return record_next(&iterator, &record) != STATUS_OK || control_record_read(&record, &control) != STATUS_OK ||
           control.type != CONTROL_ABORT || index_has_marker(inspection->index, header->base_offset);
}

/* A zeroed block may begin or end in bytes of a batch that are zero anyway. A read error costs its whole page. */
static bool flaw_changes(const struct sim_inode *segment, uint64_t from, uint64_t to)
{
    const struct sim_flaw *flaw = &segment->flaw;

    if (flaw->kind == FLAW_UNREADABLE) {
        from -= from % SIM_PAGE_SIZE;
        to += (SIM_PAGE_SIZE - (to % SIM_PAGE_SIZE)) % SIM_PAGE_SIZE;
    }
    from = from > flaw->from ? from : flaw->from;
    to = to < flaw->to ? to : flaw->to;
    return from < to && (flaw->kind != FLAW_ZEROS || !is_zero(segment, from, to));
}

static const char *inspect_batches(struct inspection *inspection, const struct sim_inode *segment, struct bytes all)
{
    struct bytes rest = all;
    struct batch_header header;
    struct bytes batch;

    while (inspection->next < inspection->end &&
           stored_batch_next(&rest, &batch, inspection->next, inspection->start)) {
        const uint64_t position = (uint64_t)(batch.data - all.data);

        if (batch_header_read(batch, &header) != STATUS_OK || header.base_offset < inspection->next ||
            header.base_offset >= inspection->end || header.partition_leader_epoch < inspection->epoch) {
            return "a batch has a wrong header";
        }
        inspection->next = batch_last_offset(&header) + 1;
        if (inspection->next <= inspection->start) {
            continue;
        }
        inspection->epoch = header.partition_leader_epoch;
        if (!batch_crc_matches(batch) || flaw_changes(segment, position, position + batch.size)) {
            return "a batch is damaged";
        }
        if (header.transactional && (header.control || header.record_count > 0) &&
            !inspect_transaction(inspection, &header, batch)) {
            return "an aborted transaction index is damaged";
        }
    }
    return NULL;
}

const char *replica_files_defect(const struct sim_process *node, const char *directory, int64_t start, int64_t end)
{
    const struct sim_inode *log = names_resolve(disk_root(node->disk), directory);
    struct inspection inspection = {.start = start, .end = end};
    const char *defect = NULL;
    int64_t base = -1;

    while (defect == NULL && log != NULL) {
        const struct sim_inode *segment = stored_segment_next(log, &base);
        char name[REPLICA_PATH_SIZE];

        if (segment == NULL || base > int64_max(inspection.next, start)) {
            break;
        }
        uint8_t *bytes = contents_of(segment);

        (void)snprintf(name, sizeof(name), "%020" PRId64 ".txnindex", base);
        inspection.index = names_find(&log->cached_names, name);
        defect = inspect_batches(&inspection, segment, bytes_of(bytes, segment->cached.size));
        sim_free(bytes);
    }
    return defect == NULL && int64_max(inspection.next, start) < end ? "records are missing" : defect;
}
