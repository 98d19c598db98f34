/* See copies.h. Everything here belongs to the simulator, not to a process. */
#include "tests/sim/copies.h"

#include "common/base/assert.h"
#include "common/base/crc32c.h"
#include "common/base/endian.h"
#include "common/batch/record_batch.h"
#include "common/metadata/image.h"
#include "controller/controller.h"
#include "tests/sim/disk.h"
#include "tests/sim/names.h"
#include "tests/sim/process.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define LOOK_LEAST_NS (2 * NS_PER_MS)
#define LOOK_MOST_NS (60 * NS_PER_MS)
/* Of the committed batches so many are looked at when the replicas in sync change: the newest, and as many others. */
#define LOOK_BATCHES 24
#define SEGMENT_NAME_SIZE 20

/* A batch as it lies on a disk. */
struct copy {
    int64_t base_offset;
    int64_t last_offset;
    int32_t epoch;
    uint32_t crc;
};

/* Where the last look into a log ended: the next goes on there. */
struct place {
    const struct sim_inode *inode; /* only compared */
    uint64_t position;
    struct copy copy; /* there */
};

struct copied {
    struct copy *committed; /* in the order of their offsets, with gaps where nobody was told */
    size_t count;
    size_t capacity;
    int32_t partition_epoch;
    int32_t leader_epoch;
    uint64_t members; /* a bit for each node that was in sync or eligible */
    uint64_t excused; /* ... whose disk was replaced since */
    struct place places[CLUSTER_NODES_MAX];
};

struct copies {
    struct sim_world *world;
    struct cluster *cluster;
    struct ledger *ledger;
    int16_t replicas_min;
    struct copies_counts counts;
    void (*changed)(void *context);
    void *context;
    int64_t replaced[CLUSTER_NODES_MAX]; /* the registration of which the disk was replaced; 0: none was */
    struct copied partitions[LEDGER_TOPICS_MAX][LEDGER_PARTITIONS_MAX];
};

/* --- logs on disks --- */

static bool copy_equal(const struct copy *a, const struct copy *b)
{
    return a->base_offset == b->base_offset && a->last_offset == b->last_offset && a->epoch == b->epoch &&
           a->crc == b->crc;
}

/* The batch at `position`; its size, or 0 if there is none. */
static uint64_t copy_read(const struct sim_content *content, uint64_t position, struct copy *copy)
{
    uint8_t header[RECORD_BATCH_HEADER_SIZE];
    uint64_t size;

    if (content_read(content, position, header, sizeof(header)) < sizeof(header)) {
        return 0;
    }
    size = 12 + (uint64_t)load_u32(header + 8);
    *copy = (struct copy){.base_offset = load_i64(header),
                          .last_offset = load_i64(header) + load_i32(header + 23),
                          .epoch = load_i32(header + 12),
                          .crc = load_u32(header + 17)};
    return size >= sizeof(header) && position + size <= content->size ? size : 0;
}

static bool copy_is_whole(const struct sim_content *content, uint64_t position, uint64_t size, uint32_t crc)
{
    uint8_t *bytes = sim_alloc(size);
    const bool whole =
        content_read(content, position, bytes, size) == size && crc32c(bytes + 21, size - 21) == crc;

    sim_free(bytes);
    return whole;
}

/* The durable segment that would hold `offset`. */
static const struct sim_inode *log_segment(const struct sim_inode *log, int64_t offset)
{
    const struct sim_inode *newest = NULL;
    int64_t newest_base = -1;

    LIST_EACH(link, &log->durable_names) {
        const struct sim_name *name = LIST_ENTRY(link, struct sim_name, link);
        char *end;
        const int64_t base = strtoll(name->text, &end, 10);

        if (end == name->text + SEGMENT_NAME_SIZE && strcmp(end, ".log") == 0 && base <= offset && base > newest_base) {
            newest = name->inode;
            newest_base = base;
        }
    }
    return newest;
}

/* The batch with `offset` that `segment`, which may be NULL, would have if the power went now. */
static bool segment_copy(const struct sim_inode *segment, int64_t offset, struct place *place, struct copy *found)
{
    struct copy copy;
    uint64_t position = 0;
    uint64_t size;

    if (segment == NULL) {
        return false;
    }
    if (place->inode == segment && place->copy.base_offset <= offset &&
        copy_read(&segment->durable, place->position, &copy) > 0 && copy_equal(&copy, &place->copy)) {
        position = place->position;
    }
    while ((size = copy_read(&segment->durable, position, &copy)) > 0 && copy.last_offset < offset) {
        position += size;
    }
    if (size == 0 || copy.base_offset > offset || !copy_is_whole(&segment->durable, position, size, copy.crc)) {
        return false;
    }
    *place = (struct place){.inode = segment, .position = position, .copy = copy};
    *found = copy;
    return true;
}

/* --- who is in sync --- */

/* The newest metadata that an active controller has; NULL: nobody is sure what is committed. */
static const struct image *copies_image(const struct copies *copies)
{
    const struct image *newest = NULL;

    for (unsigned i = 0; i < cluster_controller_count(copies->cluster); i++) {
        const struct controller *controller = cluster_controller_running(copies->cluster, i);
        const struct image *image =
            controller != NULL && controller_is_active(controller) ? controller_image(controller) : NULL;

        if (image != NULL && (newest == NULL || image_offset(image) > image_offset(newest))) {
            newest = image;
        }
    }
    return newest;
}

static uint64_t node_bits(const int32_t *ids, int16_t count)
{
    uint64_t bits = 0;

    for (int16_t i = 0; i < count; i++) {
        bits |= UINT64_C(1) << (ids[i] - CLUSTER_NODE_ID_FIRST);
    }
    return bits;
}

/* Whoever has all that is committed, says the metadata. */
static uint64_t copies_members(const struct partition_image *partition)
{
    return node_bits(partition->isr, partition->isr_count) | node_bits(partition->elr, partition->elr_count);
}

static struct copied *copies_of(struct copies *copies, const struct ledger_topic *topic, int32_t partition)
{
    return &copies->partitions[topic - copies->ledger->topics][partition];
}

/* False also if what is known is older than what was: an active controller that was deposed and cannot know it. */
static bool copies_row(struct copies *copies, const struct ledger_topic *topic, int32_t partition,
                       struct partition_image *row)
{
    const struct image *image = copies_image(copies);
    const struct topic_image *found = image != NULL ? image_topic_by_id(image, topic->id) : NULL;

    return found != NULL && topic_image_partition(found, partition, row) &&
           row->partition_epoch >= copies_of(copies, topic, partition)->partition_epoch;
}

static bool copies_looks_at(const struct copies *copies, const struct ledger_topic *topic)
{
    return !copies->ledger->rot && !topic->compacts && !topic->deleting && strcmp(topic->name, "churn") != 0;
}

/* --- the checks --- */

/* The durable segment of a node's replica that would hold `offset`; NULL: there is none. */
static const struct sim_inode *copies_segment(const struct copies *copies, const struct ledger_topic *topic,
                                              int32_t partition, unsigned node, int64_t offset)
{
    const struct sim_disk *disk = cluster_node(copies->cluster, node)->disk;
    const struct sim_inode *data = names_find(&disk_root(disk)->durable_names, "data");
    const struct sim_inode *log;
    char directory[LEDGER_NAME_MAX + 16];

    snprintf(directory, sizeof(directory), "%s-%d", topic->name, partition);
    log = data != NULL ? names_find(&data->durable_names, directory) : NULL;
    return log != NULL ? log_segment(log, offset) : NULL;
}

static bool copies_find(struct copies *copies, const struct ledger_topic *topic, int32_t partition, unsigned node,
                        int64_t offset, struct copy *found)
{
    copies->counts.compared++;
    return segment_copy(copies_segment(copies, topic, partition, node, offset), offset,
                        &copies_of(copies, topic, partition)->places[node], found);
}

/* Whether retention or DeleteRecords may have taken `offset` from a node's replica: its log starts later. */
static bool copies_trimmed(const struct copies *copies, const struct ledger_topic *topic, int32_t partition,
                           unsigned node, int64_t offset)
{
    return topic->trims && copies_segment(copies, topic, partition, node, offset) == NULL;
}

/* C2 and C3, of one committed batch. */
static bool copies_check(struct copies *copies, const struct ledger_topic *topic, int32_t partition, uint64_t members,
                         const struct copy *committed)
{
    const struct copied *copied = copies_of(copies, topic, partition);

    copies->counts.checked++;
    for (unsigned node = 0; node < cluster_node_count(copies->cluster); node++) {
        struct copy copy;

        if (((members & ~copied->excused) >> node & 1) == 0 ||
            copies_trimmed(copies, topic, partition, node, committed->last_offset)) {
            continue;
        }
        if (!copies_find(copies, topic, partition, node, committed->last_offset, &copy)) {
            sim_fail(copies->world,
                     "%s-%d: offset %" PRId64 " (epoch %d) is committed, node-%u is in sync and its disk lacks it",
                     topic->name, partition, committed->last_offset, committed->epoch, node + 1);
            return false;
        }
        if (!copy_equal(&copy, committed)) {
            sim_fail(copies->world,
                     "%s-%d: offset %" PRId64
                     " was committed in epoch %d, and node-%u, in sync, has another of epoch %d",
                     topic->name, partition, committed->last_offset, committed->epoch, node + 1, copy.epoch);
            return false;
        }
    }
    return true;
}

/* The batch that was acknowledged is the one that replicas in sync have. Others may have another there, of any epoch,
 * that was never committed, but of one epoch only this one: C1. */
static bool copies_choose(struct copies *copies, const struct ledger_topic *topic, int32_t partition, uint64_t members,
                          int64_t offset, struct copy *chosen)
{
    struct copy found[CLUSTER_NODES_MAX];
    uint64_t there = 0;
    int equal = 0;

    for (unsigned node = 0; node < cluster_node_count(copies->cluster); node++) {
        if ((members >> node & 1) != 0 && copies_trimmed(copies, topic, partition, node, offset)) {
            return false; /* deleted before the acknowledgement arrived */
        }
        if (copies_find(copies, topic, partition, node, offset, &found[node])) {
            there |= UINT64_C(1) << node;
        }
    }
    if ((there & members) == 0) {
        sim_fail(copies->world, "%s-%d: offset %" PRId64 " is acknowledged, and no disk in sync has it", topic->name,
                 partition, offset);
        return false;
    }
    *chosen = found[__builtin_ctzll(there & members)];
    for (unsigned node = 0; node < cluster_node_count(copies->cluster); node++) {
        if ((there >> node & 1) != 0 && found[node].epoch == chosen->epoch && !copy_equal(&found[node], chosen)) {
            sim_fail(copies->world, "%s-%d: offset %" PRId64 " of epoch %d is not the same on all disks", topic->name,
                     partition, offset, chosen->epoch);
            return false;
        }
        equal += (there >> node & 1) != 0 && copy_equal(&found[node], chosen) ? 1 : 0;
    }
    if (equal < copies->replicas_min && copies_of(copies, topic, partition)->excused == 0) {
        sim_fail(copies->world, "%s-%d: offset %" PRId64 " is acknowledged and on %d disks, at least %d were asked for",
                 topic->name, partition, offset, equal, copies->replicas_min);
        return false;
    }
    return true;
}

static void copied_keep(struct copied *copied, const struct copy *copy)
{
    size_t at = copied->count;

    while (at > 0 && copied->committed[at - 1].last_offset >= copy->last_offset) {
        at--;
    }
    if (at < copied->count && copied->committed[at].last_offset == copy->last_offset) {
        return;
    }
    if (copied->count == copied->capacity) {
        copied->capacity = copied->capacity * 2 + 64;
        copied->committed = realloc(copied->committed, copied->capacity * sizeof(*copied->committed));
        ASSERT(copied->committed != NULL);
    }
    memmove(copied->committed + at + 1, copied->committed + at, (copied->count - at) * sizeof(*copied->committed));
    copied->committed[at] = *copy;
    copied->count++;
}

static void copies_acknowledged(void *context, const struct ledger_topic *topic, int32_t partition, int64_t offset)
{
    struct copies *copies = context;
    struct partition_image row;
    struct copy copy;

    if (copies_looks_at(copies, topic) && copies_row(copies, topic, partition, &row) &&
        copies_choose(copies, topic, partition, copies_members(&row), offset, &copy)) {
        copied_keep(copies_of(copies, topic, partition), &copy);
        (void)copies_check(copies, topic, partition, copies_members(&row), &copy);
    }
}

/* The newest committed batches, and some others. */
static void copies_sample(struct copies *copies, const struct ledger_topic *topic, int32_t partition, uint64_t members)
{
    const struct copied *copied = copies_of(copies, topic, partition);
    bool well = true;

    for (size_t i = 0; well && i < LOOK_BATCHES && i < copied->count; i++) {
        const size_t at = i % 2 == 0 ? copied->count - 1 - i / 2
                                     : (size_t)prng_below(sim_prng(copies->world), copied->count);

        well = copies_check(copies, topic, partition, members, &copied->committed[at]);
    }
}

static void copies_narrate(const struct copies *copies, const struct ledger_topic *topic, int32_t partition,
                           const struct partition_image *row)
{
    char members[128] = "";

    for (int16_t i = 0; i < row->isr_count; i++) {
        const size_t used = strlen(members);

        snprintf(members + used, sizeof(members) - used, " %d", row->isr[i]);
    }
    for (int16_t i = 0; i < row->elr_count; i++) {
        const size_t used = strlen(members);

        snprintf(members + used, sizeof(members) - used, " (%d)", row->elr[i]);
    }
    sim_say(copies->world, "%s-%d: leader %d in epoch %d, in sync%s (partition epoch %d)", topic->name, partition,
            row->leader, row->leader_epoch, members, row->partition_epoch);
}

static int64_t copies_registration(const struct copies *copies, unsigned node)
{
    const struct image *image = copies_image(copies);
    const int32_t id = CLUSTER_NODE_ID_FIRST + (int32_t)node;
    const struct broker_image *broker = image != NULL ? image_broker(image, id) : NULL;

    return broker != NULL ? broker->epoch : 0;
}

/* Nodes that have not come back with their new disks: a leader may still ask for the old ones. */
static uint64_t copies_absent(const struct copies *copies)
{
    uint64_t absent = 0;

    for (unsigned i = 0; i < CLUSTER_NODES_MAX; i++) {
        if (copies->replaced[i] != 0 && copies->replaced[i] == copies_registration(copies, i)) {
            absent |= UINT64_C(1) << i;
        }
    }
    return absent;
}

static void copies_look_at(struct copies *copies, const struct ledger_topic *topic, int32_t partition)
{
    struct copied *copied = copies_of(copies, topic, partition);
    struct partition_image row;
    uint64_t members;

    if (!copies_row(copies, topic, partition, &row) || row.partition_epoch == copied->partition_epoch) {
        return;
    }
    copies_narrate(copies, topic, partition, &row);
    members = copies_members(&row);
    copied->excused &= members | copies_absent(copies);
    copies->counts.leaders += row.leader_epoch > copied->leader_epoch ? 1 : 0;
    copies->counts.joined += (members & ~copied->members) != 0 ? 1 : 0;
    copied->partition_epoch = row.partition_epoch;
    copied->leader_epoch = row.leader_epoch;
    copied->members = members;
    copies_sample(copies, topic, partition, members);
    if (copies->changed != NULL) {
        copies->changed(copies->context);
    }
}

static void copies_look(void *context)
{
    struct copies *copies = context;
    const struct ledger *ledger = copies->ledger;

    for (int i = 0; i < ledger->topic_count; i++) {
        for (int32_t j = 0; j < ledger->topics[i].partition_count && copies_looks_at(copies, &ledger->topics[i]); j++) {
            copies_look_at(copies, &ledger->topics[i], j);
        }
    }
    sim_at(copies->world, sim_between(copies->world, LOOK_LEAST_NS, LOOK_MOST_NS), copies_look, copies);
}

/* --- the whole --- */

struct copies *copies_create(struct sim_world *world, struct cluster *cluster, struct ledger *ledger,
                             int16_t replicas_min)
{
    struct copies *copies = sim_alloc(sizeof(*copies));

    copies->world = world;
    copies->cluster = cluster;
    copies->ledger = ledger;
    copies->replicas_min = replicas_min;
    ledger->kept = copies_acknowledged;
    ledger->kept_context = copies;
    sim_at(world, 0, copies_look, copies);
    return copies;
}

void copies_tell(struct copies *copies, void (*changed)(void *context), void *context)
{
    copies->changed = changed;
    copies->context = context;
}

void copies_destroy(struct copies *copies)
{
    for (int i = 0; i < LEDGER_TOPICS_MAX; i++) {
        for (int j = 0; j < LEDGER_PARTITIONS_MAX; j++) {
            free(copies->partitions[i][j].committed);
        }
    }
    sim_free(copies);
}

const struct copies_counts *copies_counts_get(const struct copies *copies)
{
    return &copies->counts;
}

void copies_replaced(struct copies *copies, unsigned node)
{
    copies->replaced[node] = copies_registration(copies, node);
    for (int i = 0; i < copies->ledger->topic_count; i++) {
        for (int32_t j = 0; j < copies->ledger->topics[i].partition_count; j++) {
            copies->partitions[i][j].excused |= UINT64_C(1) << node;
        }
    }
}

/* Calls `is` for each partition that is looked at, until it says no. */
static bool copies_all(struct copies *copies,
                       bool (*is)(struct copies *copies, const struct ledger_topic *topic, int32_t partition,
                                  const struct partition_image *row, unsigned node),
                       unsigned node)
{
    const struct ledger *ledger = copies->ledger;
    bool all = true;

    for (int i = 0; i < ledger->topic_count && all; i++) {
        for (int32_t j = 0; j < ledger->topics[i].partition_count && !ledger->topics[i].deleting && all; j++) {
            struct partition_image row;

            all = copies_row(copies, &ledger->topics[i], j, &row) && is(copies, &ledger->topics[i], j, &row, node);
        }
    }
    return all;
}

static bool partition_spares(struct copies *copies, const struct ledger_topic *topic, int32_t partition,
                             const struct partition_image *row, unsigned node)
{
    (void)copies;
    (void)topic;
    (void)partition;
    /* Two others, so that one may fail before the new disk has everything. */
    return __builtin_popcountll(node_bits(row->isr, row->isr_count) & ~(UINT64_C(1) << node)) >= 2;
}

/* The same of the offsets that groups have committed, which the ledger does not know as a topic. */
static bool offsets_spare(struct copies *copies, unsigned node)
{
    const struct image *image = copies_image(copies);
    const struct topic_image *topic = image != NULL ? image_topic_by_name(image, STRING("__consumer_offsets")) : NULL;
    struct partition_image row;
    bool spare = image != NULL;

    for (int32_t i = 0; spare && topic != NULL && topic_image_partition(topic, i, &row); i++) {
        spare = partition_spares(copies, NULL, i, &row, node);
    }
    return spare;
}

bool copies_spare(struct copies *copies, unsigned node)
{
    return copies_all(copies, partition_spares, node) && offsets_spare(copies, node);
}

static bool partition_is_whole(struct copies *copies, const struct ledger_topic *topic, int32_t partition,
                               const struct partition_image *row, unsigned node)
{
    const struct copied *copied = copies_of(copies, topic, partition);
    bool well = row->leader >= 0 && row->isr_count == row->replica_count;

    (void)node;
    for (size_t i = 0; i < copied->count && well && copies_looks_at(copies, topic); i++) {
        well = copies_check(copies, topic, partition, copies_members(row), &copied->committed[i]);
    }
    return well;
}

bool copies_whole(void *context)
{
    return copies_all(context, partition_is_whole, 0);
}

void copies_tell_lacking(struct copies *copies)
{
    const struct ledger *ledger = copies->ledger;

    for (int i = 0; i < ledger->topic_count; i++) {
        const struct ledger_topic *topic = &ledger->topics[i];

        for (int32_t j = 0; j < topic->partition_count && !topic->deleting; j++) {
            struct partition_image row;

            if (!copies_row(copies, topic, j, &row)) {
                sim_say(copies->world, "%s-%d: nobody knows it", topic->name, j);
            } else if (!partition_is_whole(copies, topic, j, &row, 0)) {
                copies_narrate(copies, topic, j, &row);
            }
        }
    }
}
