/* See stored_log.h. */
#include "tests/sim/checkers/stored_log.h"

#include "common/base/integers.h"
#include "storage-node/log/directory/partition_directory.h"
#include "storage-node/log/log_state.h"
#include "tests/sim/damage/damage.h"
#include "tests/sim/tier/archive.h"
#include "tests/sim/world/disk.h"
#include "tests/sim/world/names.h"
#include "tests/sim/world/process.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define SEGMENT_NAME_DIGITS 20
#define RECORDS_BYTES_MOST (4U << 20) /* of one batch, decompressed */

struct walk {
    const struct sim_process *node;
    const struct partition *replica;
    bool with_records;
    bool damaged; /* by the simulator, and not repaired yet */
    int64_t from;
    int64_t to; /* 0: the whole log */
    stored_visit visit;
    void *context;
};

int64_t stored_segment_base(const char *name)
{
    const size_t size = strlen(name);

    return size == SEGMENT_NAME_DIGITS + strlen(".log") && strcmp(name + SEGMENT_NAME_DIGITS, ".log") == 0
               ? strtoll(name, NULL, 10)
               : -1;
}

const struct sim_inode *stored_segment_next(const struct sim_inode *log, int64_t *base)
{
    const struct sim_inode *next = NULL;
    const int64_t after = *base;

    LIST_EACH(link, &log->cached_names) {
        const struct sim_name *name = LIST_ENTRY(link, struct sim_name, link);
        const int64_t own = stored_segment_base(name->text);

        if (own > after && (next == NULL || own < *base)) {
            next = name->inode;
            *base = own;
        }
    }
    return next;
}

bool stored_batch_next(struct bytes *rest, struct bytes *batch, int64_t next, int64_t start)
{
    const struct bytes all = *rest;
    struct batch_header header;

    if (batch_next(rest, batch) == STATUS_OK) {
        return true;
    }
    for (size_t at = 1; next < start && at < all.size; at++) {
        *rest = bytes_of(all.data + at, all.size - at);
        if (batch_next(rest, batch) == STATUS_OK && batch_header_read(*batch, &header) == STATUS_OK &&
            batch_crc_matches(*batch)) {
            return header.base_offset >= next && header.base_offset <= start;
        }
    }
    return false;
}

static bool walk_batch(const struct walk *walk, struct bytes batch)
{
    struct record_iterator iterator;
    struct batch_header header;
    struct buffer scratch;
    struct bytes records;
    bool whole = batch_header_read(batch, &header) == STATUS_OK;

    if (whole && walk->to > 0 && (batch_last_offset(&header) < walk->from || batch_last_offset(&header) >= walk->to)) {
        return true;
    }
    whole = whole && batch_crc_matches(batch);
    buffer_init(&scratch);
    if (whole && walk->with_records) {
        whole = batch_records(batch, &header, NULL, RECORDS_BYTES_MOST, &scratch, &records) == STATUS_OK;
        if (whole) {
            record_iterator_init(&iterator, &header, records);
        }
    }
    if (whole) {
        walk->visit(walk->context, &header, walk->with_records ? &iterator : NULL);
    }
    buffer_deinit(&scratch);
    return whole;
}

/* A leader reaches the batches after a damaged one through its index, so it can commit and serve them. */
static void walk_damaged_range(const struct walk *walk, struct bytes rest, int64_t base)
{
    while (rest.size > 0) {
        struct bytes after = rest;
        struct batch_header header;
        struct bytes batch;

        if (batch_next(&after, &batch) == STATUS_OK && batch_header_read(batch, &header) == STATUS_OK &&
            header.base_offset >= base && batch_crc_matches(batch) && walk_batch(walk, batch)) {
            rest = after;
        } else {
            rest = bytes_of(rest.data + 1, rest.size - 1);
        }
    }
}

static void walk_segment(const struct walk *walk, const struct sim_inode *segment, int64_t base)
{
    const size_t size = (size_t)segment->cached.size;
    uint8_t *bytes = sim_alloc(size + 1);
    struct bytes rest = bytes_of(bytes, content_read(&segment->cached, 0, bytes, size));
    struct batch_header header;
    struct bytes batch;
    int64_t next = base;

    if (walk->damaged && walk->to > 0) {
        walk_damaged_range(walk, rest, base);
        rest.size = 0;
    }
    while (stored_batch_next(&rest, &batch, next, walk->replica->log->log_start)) {
        next = batch_header_read(batch, &header) == STATUS_OK ? batch_last_offset(&header) + 1 : next;
        if (!walk_batch(walk, batch) && !walk->damaged) {
            sim_fail(walk->node->world, "%s-%d: segment %" PRId64 " on %s has a damaged batch",
                     walk->replica->topic->name, walk->replica->index, base, sim_process_name(walk->node));
            break;
        }
    }
    sim_free(bytes);
}

static void walk_directory(const struct walk *walk, const struct sim_inode *log)
{
    const struct sim_inode *segment;
    int64_t base = -1;

    while ((segment = stored_segment_next(log, &base)) != NULL) {
        int64_t next = base;

        if (walk->from == 0 || stored_segment_next(log, &next) == NULL || next > walk->from) {
            walk_segment(walk, segment, base);
        }
    }
}

void stored_strays_walk(const struct cluster *cluster, int32_t node_id, const struct partition *replica,
                        stored_visit visit, void *context)
{
    const struct walk walk = {.node = cluster_node(cluster, (unsigned)(node_id - CLUSTER_NODE_ID_FIRST)),
                              .replica = replica,
                              .visit = visit,
                              .context = context};
    char prefix[DISK_PATH_MAX];
    const size_t size = (size_t)snprintf(prefix, sizeof(prefix), "%s-%d.", replica->topic->name, replica->index);

    LIST_EACH(data, &disk_root(walk.node->disk)->cached_names) {
        LIST_EACH(link, &LIST_ENTRY(data, struct sim_name, link)->inode->cached_names) {
            const struct sim_name *name = LIST_ENTRY(link, struct sim_name, link);

            if (strncmp(name->text, prefix, size) == 0 && strstr(name->text, PARTITION_DIRECTORY_STRAY) != NULL) {
                walk_directory(&walk, name->inode);
            }
        }
    }
}

/* The base offset of the first segment to read; INT64_MAX if `log` is NULL or has none. Like a consumer, a walk of a
 * range gets uploaded records from the store once their segment has expired, even if its file is still there. */
static int64_t first_segment_base(const struct walk *walk, const struct archive_log *uploaded,
                                  const struct sim_inode *log)
{
    const int64_t expired_end = walk->to > 0 ? int64_min(walk->replica->log->log_start, uploaded->end) : 0;
    int64_t first = INT64_MAX;

    for (int64_t base = -1; log != NULL && stored_segment_next(log, &base) != NULL;) {
        first = first == INT64_MAX || base <= expired_end ? base : first;
    }
    return first;
}

/* The uploaded batches before `end`. */
static void walk_archive(const struct walk *walk, const struct archive_log *uploaded, int64_t end)
{
    const size_t first = archive_seek(uploaded, walk->from > uploaded->start ? walk->from : uploaded->start);

    for (size_t i = first; i < uploaded->batch_count && uploaded->batches[i].header.base_offset < end; i++) {
        (void)walk_batch(walk, uploaded->batches[i].bytes);
    }
}

static void walk_replica(const struct cluster *cluster, int32_t node_id, struct walk walk)
{
    const struct archive_log *uploaded =
        archive_find(cluster_archive(cluster), walk.replica->topic->id, walk.replica->index);
    const struct sim_inode *log;

    walk.node = cluster_node(cluster, (unsigned)(node_id - CLUSTER_NODE_ID_FIRST));
    walk.damaged = damage_has_removed(cluster_damage(cluster), (unsigned)(node_id - CLUSTER_NODE_ID_FIRST),
                                      walk.replica->topic->id, walk.replica->index);
    /* Until its first write a log has no directory, and one of its name belongs to a deleted topic. */
    log = partition_log_made(walk.replica->log)
              ? names_resolve(disk_root(walk.node->disk), walk.replica->log->files.directory)
              : NULL;
    if (uploaded != NULL) {
        const int64_t base = first_segment_base(&walk, uploaded, log);

        walk_archive(&walk, uploaded, base);
        walk.from = int64_max(walk.from, base);
    }
    if (log != NULL) {
        walk_directory(&walk, log);
    }
}

void stored_log_walk(const struct cluster *cluster, int32_t node_id, const struct partition *replica, bool with_records,
                     stored_visit visit, void *context)
{
    walk_replica(cluster, node_id,
                 (struct walk){.replica = replica, .with_records = with_records, .visit = visit, .context = context});
}

void stored_range_walk(const struct cluster *cluster, int32_t node_id, const struct partition *replica, int64_t from,
                       int64_t to, stored_visit visit, void *context)
{
    const struct walk walk = {
        .replica = replica, .with_records = true, .from = from, .to = to, .visit = visit, .context = context};

    if (from < to) {
        walk_replica(cluster, node_id, walk);
    }
}
