/* See copies.h. Everything here belongs to the simulator, not to a process. */
#include "tests/sim/checkers/copies.h"

#include "common/base/assert.h"
#include "common/base/crc32c.h"
#include "common/base/endian.h"
#include "common/batch/record_batch.h"
#include "storage-node/node/node_private.h"
#include "tests/sim/checkers/stored_log.h"
#include "tests/sim/checkers/stored_wal.h"
#include "tests/sim/damage/damage.h"
#include "tests/sim/tier/archive.h"
#include "tests/sim/transactions/transfers.h"
#include "tests/sim/world/disk.h"
#include "tests/sim/world/names.h"
#include "tests/sim/world/process.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define LOOK_LEAST_NS (2 * NS_PER_MS)
#define LOOK_MOST_NS (60 * NS_PER_MS)
/* Of the committed batches so many are looked at when the replicas in sync change: the newest, and as many others. */
#define LOOK_BATCHES 24
#define DIRECTORY_SIZE (LEDGER_NAME_MAX + 16)
#define UNLISTED_TOPICS 3
#define TOPICS_MAX (LEDGER_TOPICS_MAX + UNLISTED_TOPICS)

/* Topics that are looked at although the ledger does not list them. */
static const char *const unlisted_names[UNLISTED_TOPICS] = {"__consumer_offsets", "__transaction_state",
                                                            TRANSFERS_TOPIC};

/* What a disk has of a committed batch. */
enum presence {
    COPY_MISSING,
    COPY_FOUND,
    COPY_REMOVED, /* by retention, compaction or tiering, as far as can be told */
};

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
    int64_t trimmed;  /* the highest base offset that the first segment of a replica has had */
    int64_t watermark; /* of an unlisted topic: the highest high watermark that was checked */
    bool shrunk;       /* a replica has just renamed a segment */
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
    uint64_t sent_before_loss;           /* the ledger's record count when a disk was last replaced */
    bool shrunk;                         /* some partition has, and the look at it is scheduled */
    bool stopped;
    struct ledger_topic unlisted[UNLISTED_TOPICS]; /* only name, id, `compacts` and the partition count are used */
    struct copied partitions[TOPICS_MAX][LEDGER_PARTITIONS_MAX];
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

/* Where a batch is looked for. */
struct search {
    char directory[DIRECTORY_SIZE];
    bool cached; /* in the page cache; else in what a disk would have if the power went now */
    bool compacts;
    int64_t offset;
};

static const struct list *search_names(const struct search *search, const struct sim_inode *directory)
{
    return search->cached ? &directory->cached_names : &directory->durable_names;
}

/* The segments of a log, seen from an offset. */
struct segments {
    const struct sim_inode *holder; /* that would hold the offset; may be NULL */
    int64_t first;                  /* base offsets; -1: there is no segment */
    int64_t last;
};

static struct segments log_segments(const struct search *search, const struct sim_inode *log)
{
    struct segments segments = {.first = -1, .last = -1};
    int64_t holder_base = -1;

    LIST_EACH(link, search_names(search, log)) {
        const struct sim_name *name = LIST_ENTRY(link, struct sim_name, link);
        const int64_t base = stored_segment_base(name->text);

        if (base > holder_base && base <= search->offset) {
            segments.holder = name->inode;
            holder_base = base;
        }
        segments.first = base >= 0 && (segments.first < 0 || base < segments.first) ? base : segments.first;
        segments.last = base > segments.last ? base : segments.last;
    }
    return segments;
}

static enum presence log_copy(const struct search *search, const struct sim_inode *log, struct place *place,
                              struct copy *found)
{
    const struct segments segments = log_segments(search, log);
    const enum presence gap = search->compacts && segments.last > search->offset ? COPY_REMOVED : COPY_MISSING;
    const struct sim_content *content;
    struct copy copy;
    uint64_t position = 0;
    uint64_t size;

    if (segments.holder == NULL) {
        return gap;
    }
    content = search->cached ? &segments.holder->cached : &segments.holder->durable;
    /* Compaction writes new files, and one may have the address of an old one. */
    if (!search->compacts && place->inode == segments.holder && place->copy.base_offset <= search->offset &&
        copy_read(content, place->position, &copy) > 0 && copy_equal(&copy, &place->copy)) {
        position = place->position;
    }
    while ((size = copy_read(content, position, &copy)) > 0 && copy.last_offset < search->offset) {
        position += size;
    }
    if (size == 0) {
        return gap;
    }
    if (!copy_is_whole(content, position, size, copy.crc)) {
        return COPY_MISSING;
    }
    if (copy.base_offset > search->offset) {
        return search->compacts ? COPY_REMOVED : COPY_MISSING;
    }
    *place = (struct place){.inode = segments.holder, .position = position, .copy = copy};
    *found = copy;
    found->crc = search->compacts ? 0 : copy.crc;
    return COPY_FOUND;
}

/* Looks in the write-ahead logs of the log directory `data`, whose segments have given `presence`. */
static enum presence wal_copy(const struct search *search, const struct sim_inode *data, enum presence presence,
                              struct copy *found)
{
    struct batch_header header;

    if (!stored_wal_find(data, search->directory, search->offset, &header)) {
        return presence;
    }
    if (header.base_offset > search->offset) {
        return search->compacts ? COPY_REMOVED : presence;
    }
    *found = (struct copy){.base_offset = header.base_offset,
                           .last_offset = batch_last_offset(&header),
                           .epoch = header.partition_leader_epoch,
                           .crc = search->compacts ? 0 : header.crc};
    return COPY_FOUND;
}

/* Looks in every log directory: while a replica moves, two may have it. */
static enum presence disk_copy(const struct sim_disk *disk, const struct search *search, struct place *place,
                               struct copy *found)
{
    enum presence best = COPY_MISSING;

    LIST_EACH(link, search_names(search, disk_root(disk))) {
        const struct sim_inode *data = LIST_ENTRY(link, struct sim_name, link)->inode;
        const struct sim_inode *log = names_find(search_names(search, data), search->directory);
        enum presence presence = log != NULL ? log_copy(search, log, place, found) : COPY_MISSING;

        presence = presence == COPY_FOUND ? presence : wal_copy(search, data, presence, found);
        if (presence == COPY_FOUND) {
            return presence;
        }
        best = presence == COPY_REMOVED ? presence : best;
    }
    return best;
}

/* The highest base offset of a first segment of the log on that disk, or 0. */
static int64_t disk_log_start(const struct sim_disk *disk, const struct search *search)
{
    int64_t start = 0;

    LIST_EACH(link, search_names(search, disk_root(disk))) {
        const struct sim_inode *data = LIST_ENTRY(link, struct sim_name, link)->inode;
        const struct sim_inode *log = names_find(search_names(search, data), search->directory);
        const int64_t first = log != NULL ? log_segments(search, log).first : 0;

        start = first > start ? first : start;
    }
    return start;
}

/* --- who is in sync --- */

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

/* The topics are numbered: first the unlisted ones, then those of the ledger. */
static int copies_topic_count(const struct copies *copies)
{
    return UNLISTED_TOPICS + copies->ledger->topic_count;
}

static const struct ledger_topic *copies_topic(const struct copies *copies, int index)
{
    return index < UNLISTED_TOPICS ? &copies->unlisted[index] : &copies->ledger->topics[index - UNLISTED_TOPICS];
}

/* The index among the unlisted topics, or -1. */
static int copies_unlisted(const struct copies *copies, const struct ledger_topic *topic)
{
    for (int i = 0; i < UNLISTED_TOPICS; i++) {
        if (topic == &copies->unlisted[i]) {
            return i;
        }
    }
    return -1;
}

static struct copied *copies_of(struct copies *copies, const struct ledger_topic *topic, int32_t partition)
{
    const int unlisted = copies_unlisted(copies, topic);
    const ptrdiff_t index = unlisted >= 0 ? unlisted : UNLISTED_TOPICS + (topic - copies->ledger->topics);

    return &copies->partitions[index][partition];
}

/* Learns which of the unlisted topics exist. */
static void copies_discover(struct copies *copies)
{
    const struct image *image = peek_image(copies->cluster);

    for (int i = 0; image != NULL && i < UNLISTED_TOPICS; i++) {
        const struct topic_image *found = image_topic_by_name(image, string_of(unlisted_names[i]));
        struct ledger_topic *topic = &copies->unlisted[i];

        if (found != NULL) {
            const int32_t count = topic_image_partition_count(found);
            const struct string policy =
                image_config(image, CONFIG_TOPIC, topic_image_name(found), STRING("cleanup.policy"));

            memcpy(topic->name, unlisted_names[i], strlen(unlisted_names[i]));
            topic->id = topic_image_id(found);
            topic->compacts = topic->name[0] == '_' || policy.size > 0;
            topic->partition_count = count < LEDGER_PARTITIONS_MAX ? count : LEDGER_PARTITIONS_MAX;
        }
    }
}

/* False also if what is known is older than what was: an active controller that was deposed and cannot know it. */
static bool copies_row(struct copies *copies, const struct ledger_topic *topic, int32_t partition,
                       struct partition_image *row)
{
    return peek_row(copies->cluster, topic->id, partition, row) &&
           row->partition_epoch >= copies_of(copies, topic, partition)->partition_epoch;
}

static bool copies_looks_at(const struct copies *copies, const struct ledger_topic *topic)
{
    return !copies->stopped && !copies->ledger->rot && ledger_name_is_stable(topic);
}

/* --- the checks --- */

static struct search copies_search(const struct ledger_topic *topic, int32_t partition, int64_t offset, bool cached)
{
    struct search search = {.cached = cached, .compacts = topic->compacts, .offset = offset};

    snprintf(search.directory, sizeof(search.directory), "%s-%d", topic->name, partition);
    return search;
}

/* Each replica applies the retention itself, and a power cut may bring back some of the segments that it has deleted
 * and not others. So whatever any replica has let go of may be missing on all. */
static void copies_note_trimmed(struct copies *copies, const struct ledger_topic *topic, int32_t partition)
{
    const struct search search = copies_search(topic, partition, 0, true);
    struct copied *copied = copies_of(copies, topic, partition);

    for (unsigned node = 0; topic->trims && node < cluster_node_count(copies->cluster); node++) {
        const int64_t start = disk_log_start(cluster_node(copies->cluster, node)->disk, &search);

        if (start > copied->trimmed &&
            !damage_has_removed(cluster_damage(copies->cluster), node, topic->id, partition)) {
            copied->trimmed = start;
        }
    }
}

static enum presence copies_find(struct copies *copies, const struct ledger_topic *topic, int32_t partition,
                                 unsigned node, int64_t offset, struct copy *found)
{
    struct copied *copied = copies_of(copies, topic, partition);
    /* A segment that was just renamed is still durable under its old name. */
    const bool cached = copied->shrunk || (copies->ledger->cached && topic->name[0] != '_');
    const struct search search = copies_search(topic, partition, offset, cached);
    enum presence presence;

    if (offset < copied->trimmed || damage_has_removed(cluster_damage(copies->cluster), node, topic->id, partition)) {
        return COPY_REMOVED;
    }
    copies->counts.compared++;
    presence = disk_copy(cluster_node(copies->cluster, node)->disk, &search, &copied->places[node], found);
    if (offset < archive_end(cluster_archive(copies->cluster), topic->id, partition) && presence == COPY_MISSING) {
        return COPY_REMOVED;
    }
    if (presence == COPY_MISSING) {
        copies_note_trimmed(copies, topic, partition);
    }
    return offset < copied->trimmed ? COPY_REMOVED : presence;
}

/* C2 and C3, of one committed batch. */
static bool copies_check(struct copies *copies, const struct ledger_topic *topic, int32_t partition, uint64_t members,
                         const struct copy *committed)
{
    const struct copied *copied = copies_of(copies, topic, partition);

    copies->counts.checked++;
    for (unsigned node = 0; node < cluster_node_count(copies->cluster); node++) {
        enum presence presence;
        struct copy copy;

        if (((members & ~copied->excused) >> node & 1) == 0) {
            continue;
        }
        presence = copies_find(copies, topic, partition, node, committed->last_offset, &copy);
        if (presence == COPY_MISSING) {
            sim_fail(copies->world,
                     "%s-%d: offset %" PRId64 " (epoch %d) is committed, node-%u is in sync and its disk lacks it",
                     topic->name, partition, committed->last_offset, committed->epoch, node + 1);
            return false;
        }
        if (presence == COPY_FOUND && !copy_equal(&copy, committed)) {
            sim_fail(copies->world,
                     "%s-%d: offset %" PRId64
                     " was committed in epoch %d, and node-%u, in sync, has another of epoch %d",
                     topic->name, partition, committed->last_offset, committed->epoch, node + 1, copy.epoch);
            return false;
        }
    }
    return true;
}

/* The network can hold an acknowledgement until a disk has lost the record and its node has left the ISR. */
static bool copies_precedes_loss(const struct copies *copies, const struct ledger_topic *topic, int32_t partition,
                                 int64_t offset)
{
    const struct ledger_partition *known = &topic->partitions[partition];

    if (damage_affects(cluster_damage(copies->cluster), topic->id, partition)) {
        return true; /* a repair discards records, too */
    }
    return offset < known->place_count && known->places[offset].number != 0 &&
           known->places[offset].number <= copies->sent_before_loss;
}

/* The batch that was acknowledged is the one that replicas in sync have. Others may have another there, of any epoch,
 * that was never committed, but of one epoch only this one: C1. False if there is nothing to choose. */
static bool copies_choose(struct copies *copies, const struct ledger_topic *topic, int32_t partition, uint64_t members,
                          int64_t offset, struct copy *chosen)
{
    struct copy found[CLUSTER_NODES_MAX];
    const uint64_t excused = copies_of(copies, topic, partition)->excused;
    uint64_t there = 0;
    uint64_t removed = 0;
    int equal = 0;

    for (unsigned node = 0; node < cluster_node_count(copies->cluster); node++) {
        const enum presence presence = copies_find(copies, topic, partition, node, offset, &found[node]);

        there |= (uint64_t)(presence == COPY_FOUND) << node;
        removed |= (uint64_t)(presence == COPY_REMOVED) << node;
    }
    members &= (members & ~excused) != 0 ? ~excused : members;
    if ((there & members) == 0 && (removed & members) != 0) {
        return false;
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
    if (equal + __builtin_popcountll(removed) < copies->replicas_min && excused == 0 &&
        copies_unlisted(copies, topic) < 0 && !copies_precedes_loss(copies, topic, partition, offset)) {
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

/* `count` committed batches: the newest, and some others. */
static void copies_sample(struct copies *copies, const struct ledger_topic *topic, int32_t partition, uint64_t members,
                          size_t count)
{
    const struct copied *copied = copies_of(copies, topic, partition);
    bool well = true;

    for (size_t i = 0; well && i < count && i < copied->count; i++) {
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
    const struct image *image = peek_image(copies->cluster);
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
    copies_sample(copies, topic, partition, members, LOOK_BATCHES);
    if (copies->changed != NULL) {
        copies->changed(copies->context);
    }
}

static void copies_follow_watermark(struct copies *copies, const struct ledger_topic *topic, int32_t partition)
{
    struct copied *copied = copies_of(copies, topic, partition);
    const int64_t watermark = peek_high_watermark(copies->cluster, topic->id, partition);

    if (watermark > copied->watermark) {
        copied->watermark = watermark;
        copies_acknowledged(copies, topic, partition, watermark - 1);
    }
}

static void copies_look(void *context)
{
    struct copies *copies = context;

    copies_discover(copies);
    for (int i = 0; i < copies_topic_count(copies); i++) {
        const struct ledger_topic *topic = copies_topic(copies, i);

        for (int32_t j = 0; j < topic->partition_count && copies_looks_at(copies, topic); j++) {
            copies_look_at(copies, topic, j);
            if (i < UNLISTED_TOPICS) {
                copies_follow_watermark(copies, topic, j);
            }
        }
    }
    sim_at(copies->world, sim_between(copies->world, LOOK_LEAST_NS, LOOK_MOST_NS), copies_look, copies);
}

/* C3 right after a replica has deleted segments. One that discards its log has fetched it again within milliseconds,
 * before the next look. */
static void copies_look_at_shrunk(void *context)
{
    struct copies *copies = context;

    copies->shrunk = false;
    for (int i = 0; i < copies_topic_count(copies); i++) {
        const struct ledger_topic *topic = copies_topic(copies, i);

        for (int32_t j = 0; j < topic->partition_count; j++) {
            struct copied *copied = copies_of(copies, topic, j);
            struct partition_image row;

            if (copied->shrunk && copies_looks_at(copies, topic)) {
                copies_note_trimmed(copies, topic, j);
                if (copies_row(copies, topic, j, &row)) {
                    copies_sample(copies, topic, j, copies_members(&row), 2);
                }
            }
            copied->shrunk = false;
        }
    }
}

static void copies_segment_renamed(void *context, const char *path)
{
    struct copies *copies = context;

    for (int i = 0; i < copies_topic_count(copies); i++) {
        const struct ledger_topic *topic = copies_topic(copies, i);
        const char *name = topic->partition_count > 0 ? strstr(path, topic->name) : NULL;
        const char *suffix = name != NULL && name[-1] == '/' ? name + strlen(topic->name) : "";
        const long partition = suffix[0] == '-' ? strtol(suffix + 1, NULL, 10) : -1;

        if (partition >= 0 && partition < topic->partition_count) {
            copies_of(copies, topic, (int32_t)partition)->shrunk = true;
            if (!copies->shrunk) {
                copies->shrunk = true;
                sim_at(copies->world, 0, copies_look_at_shrunk, copies);
            }
        }
    }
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
    world->segment_renamed = copies_segment_renamed;
    world->segment_context = copies;
    sim_at(world, 0, copies_look, copies);
    return copies;
}

void copies_tell(struct copies *copies, void (*changed)(void *context), void *context)
{
    copies->changed = changed;
    copies->context = context;
}

void copies_stop(struct copies *copies)
{
    copies->stopped = true;
}

void copies_destroy(struct copies *copies)
{
    for (int i = 0; i < TOPICS_MAX; i++) {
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
    const struct node *running = cluster_node_running(copies->cluster, node);
    const int64_t registration = copies_registration(copies, node);

    /* No controller may be active, as when one loses power in the same moment. If the node has not registered either,
     * the registration that its previous loss recorded still stands. */
    if (registration != 0) {
        copies->replaced[node] = registration;
    } else if (running != NULL && running->ready) {
        copies->replaced[node] = controller_link_broker_epoch(running->service.link);
    }
    copies->sent_before_loss = copies->ledger->record_count;
    copies_discover(copies);
    for (int i = 0; i < copies_topic_count(copies); i++) {
        for (int32_t j = 0; j < copies_topic(copies, i)->partition_count; j++) {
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
    bool all = peek_image(copies->cluster) != NULL;

    copies_discover(copies);
    for (int i = 0; i < copies_topic_count(copies) && all; i++) {
        const struct ledger_topic *topic = copies_topic(copies, i);

        for (int32_t j = 0; j < topic->partition_count && !topic->deleting && all; j++) {
            struct partition_image row;

            all = copies_row(copies, topic, j, &row) && is(copies, topic, j, &row, node);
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

bool copies_spare(struct copies *copies, unsigned node)
{
    return copies_all(copies, partition_spares, node);
}

static bool partition_is_in_sync(struct copies *copies, const struct ledger_topic *topic, int32_t partition,
                                 const struct partition_image *row, unsigned node)
{
    (void)copies;
    (void)topic;
    (void)partition;
    (void)node;
    return row->leader >= 0 && row->isr_count == row->replica_count;
}

static bool partition_is_whole(struct copies *copies, const struct ledger_topic *topic, int32_t partition,
                               const struct partition_image *row, unsigned node)
{
    const struct copied *copied = copies_of(copies, topic, partition);
    bool well = true;

    (void)node;
    for (size_t i = 0; i < copied->count && well && copies_looks_at(copies, topic); i++) {
        well = copies_check(copies, topic, partition, copies_members(row), &copied->committed[i]);
    }
    return well;
}

bool copies_whole(void *context)
{
    /* This is asked after every event, so the disks are read only when all replicas are in sync. */
    return copies_all(context, partition_is_in_sync, 0) && copies_all(context, partition_is_whole, 0);
}

void copies_tell_lacking(struct copies *copies)
{
    for (int i = 0; i < copies_topic_count(copies); i++) {
        const struct ledger_topic *topic = copies_topic(copies, i);

        for (int32_t j = 0; j < topic->partition_count && !topic->deleting; j++) {
            struct partition_image row;

            if (!copies_row(copies, topic, j, &row)) {
                sim_say(copies->world, "%s-%d: nobody knows it", topic->name, j);
            } else if (!partition_is_in_sync(copies, topic, j, &row, 0)) {
                copies_narrate(copies, topic, j, &row);
            }
        }
    }
}
