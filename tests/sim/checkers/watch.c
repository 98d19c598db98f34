/* See watch.h. Everything here belongs to the simulator, not to a process. */
#include "tests/sim/checkers/watch.h"

#include "common/base/assert.h"
#include "common/base/crc32c.h"
#include "common/base/ids.h"
#include "common/base/map.h"
#include "common/metadata/image.h"
#include "controller/controller.h"
#include "controller/quorum/members.h"
#include "controller/quorum/quorum_state.h"
#include "storage-node/node/node_private.h"
#include "tests/sim/world/process.h"
#include "tests/support/image_hash.h"

#include <inttypes.h>
#include <stdlib.h>

#define LOOK_LEAST_NS (2 * NS_PER_MS)
#define LOOK_MOST_NS (60 * NS_PER_MS)
#define MEMBERS_MAX (CLUSTER_CONTROLLERS_MAX + CLUSTER_NODES_MAX)

/* A committed entry. */
struct committed {
    uint64_t term;      /* 0: not seen, it was in a snapshot already */
    uint32_t crc;
    uint64_t seen_term; /* of who was first seen to know that it is committed */
};

/* What was last seen of a member's incarnation. */
struct member_view {
    uint32_t incarnation;
    uint64_t commit_index;
    uint64_t last_index;
    uint64_t led_term; /* as whose leader its log was looked through */
    int64_t image_offset;
};

struct image_view {
    int64_t offset;
    uint64_t hash;
    const char *who;
};

/* A partition in the newest image that was seen. */
struct partition_view {
    int32_t partition_epoch;
    int16_t adding_count;
    int32_t adding[CLUSTER_NODES_MAX];
};

struct watch {
    struct sim_world *world;
    struct cluster *cluster;
    struct ledger *ledger;
    struct watch_counts counts;
    bool stopped;
    bool dynamic;
    int *leaders; /* by term: index of the controller, plus 1 */
    uint64_t leader_capacity;
    struct committed *entries; /* by index */
    uint64_t entry_capacity;
    uint64_t commit_index; /* highest anywhere */
    struct quorum_members members; /* as of members_index; none if an entry up to there was not seen */
    uint64_t members_index;
    struct image_view *images; /* by offset */
    int64_t image_capacity;
    uint64_t forgotten[CLUSTER_CONTROLLERS_MAX]; /* a disk that was replaced may have had entries up to here */
    struct member_view views[MEMBERS_MAX];
    struct partition_view partitions[LEDGER_TOPICS_MAX][LEDGER_PARTITIONS_MAX]; /* as in the ledger */
};

/* Room for `need` things of `size` bytes, new ones zero. */
static void *watch_grow(void *things, uint64_t *capacity, uint64_t need, size_t size)
{
    const uint64_t more = need * 2 + 64;

    if (need <= *capacity) {
        return things;
    }
    things = realloc(things, (size_t)more * size);
    ASSERT(things != NULL);
    memset((char *)things + (size_t)*capacity * size, 0, (size_t)(more - *capacity) * size);
    *capacity = more;
    return things;
}

/* --- the quorum --- */

static void watch_leader(struct watch *watch, unsigned controller, const struct quorum_glimpse *glimpse)
{
    int *leader;

    if (!glimpse->leading) {
        return;
    }
    watch->leaders = watch_grow(watch->leaders, &watch->leader_capacity, glimpse->term + 1, sizeof(*watch->leaders));
    leader = &watch->leaders[glimpse->term];
    if (*leader == 0) {
        *leader = (int)controller + 1;
        watch->counts.terms++;
    } else if (*leader != (int)controller + 1) {
        sim_fail(watch->world, "term %" PRIu64 " has two leaders, controller-%d and controller-%u", glimpse->term,
                 *leader, controller + 1);
    }
}

static void watch_members(struct watch *watch, uint64_t index, struct bytes entry)
{
    const struct quorum_members *before = &watch->members;
    struct quorum_members after;
    int changed = 0;

    if (index <= watch->members_index) {
        return;
    }
    watch->members.count = index == watch->members_index + 1 ? before->count : 0;
    watch->members_index = index;
    if (!members_decode(entry, &after)) {
        return;
    }
    for (int32_t id = 1; id <= CLUSTER_CONTROLLERS_MAX && before->count > 0; id++) {
        const struct quorum_member *was = members_find(before, id);
        const struct quorum_member *is = members_find(&after, id);

        changed += (was != NULL && was->votes) != (is != NULL && is->votes);
        if (changed > 1 || (was == NULL && is != NULL && is->votes)) {
            sim_fail(watch->world, "entry %" PRIu64 " changes two voters, or adds one that did not observe", index);
        }
    }
    watch->members = after;
}

/* The entry at `index` is committed, says a controller in `seen_term`. */
static void watch_entry(struct watch *watch, unsigned controller, const struct quorum *quorum, uint64_t index,
                        uint64_t seen_term)
{
    struct committed *entry;
    struct bytes bytes;
    uint64_t term;
    bool durable;

    if (!quorum_look_at(quorum, index, &term, &bytes, &durable)) {
        return;
    }
    watch->entries = watch_grow(watch->entries, &watch->entry_capacity, index + 1, sizeof(*watch->entries));
    entry = &watch->entries[index];
    if (entry->term == 0) {
        *entry = (struct committed){.term = term, .crc = crc32c(bytes.data, bytes.size), .seen_term = seen_term};
        watch->counts.entries++;
        watch_members(watch, index, bytes);
    } else if (entry->term != term || entry->crc != crc32c(bytes.data, bytes.size)) {
        sim_fail(watch->world,
                 "entry %" PRIu64 " was committed in term %" PRIu64 ", and controller-%u has another of term %" PRIu64,
                 index, entry->term, controller + 1, term);
    }
}

/* A new leader has everything that was known to be committed when its term was not newer than this one. */
static void watch_completeness(struct watch *watch, unsigned controller, const struct quorum *quorum,
                               const struct quorum_glimpse *glimpse)
{
    for (uint64_t index = glimpse->base_index + 1; index <= watch->commit_index && index < watch->entry_capacity;
         index++) {
        const struct committed *entry = &watch->entries[index];
        struct bytes bytes;
        uint64_t term;
        bool durable;

        if (entry->term != 0 && entry->seen_term <= glimpse->term &&
            (!quorum_look_at(quorum, index, &term, &bytes, &durable) || term != entry->term)) {
            sim_fail(watch->world,
                     "controller-%u leads in term %" PRIu64 " without entry %" PRIu64 ", committed by term %" PRIu64,
                     controller + 1, glimpse->term, index, entry->seen_term);
            return;
        }
    }
}

static struct member_view *watch_view(struct watch *watch, unsigned member, const struct sim_process *process)
{
    struct member_view *view = &watch->views[member];

    if (view->incarnation != process->incarnation) {
        *view = (struct member_view){.incarnation = process->incarnation, .image_offset = -1};
    }
    return view;
}

static void watch_controller(struct watch *watch, unsigned index, const struct quorum *quorum)
{
    struct member_view *view = watch_view(watch, index, cluster_controller(watch->cluster, index));
    const struct quorum_glimpse glimpse = quorum_look(quorum);
    uint64_t first;

    watch_leader(watch, index, &glimpse);
    if (glimpse.commit_index < view->commit_index || glimpse.applied_index > glimpse.commit_index ||
        glimpse.commit_index > glimpse.last_index) {
        sim_fail(watch->world,
                 "controller-%u: applied %" PRIu64 ", committed %" PRIu64 " after %" PRIu64 ", last %" PRIu64,
                 index + 1, glimpse.applied_index, glimpse.commit_index, view->commit_index, glimpse.last_index);
        return;
    }
    /* Its log begins behind what it had: it was given a snapshot. */
    watch->counts.installs += view->last_index > 0 && glimpse.base_index > view->last_index ? 1 : 0;
    first = (view->commit_index > glimpse.base_index ? view->commit_index : glimpse.base_index) + 1;
    for (uint64_t i = first; i <= glimpse.commit_index; i++) {
        watch_entry(watch, index, quorum, i, glimpse.term);
    }
    view->commit_index = glimpse.commit_index;
    view->last_index = glimpse.last_index;
    watch->commit_index = glimpse.commit_index > watch->commit_index ? glimpse.commit_index : watch->commit_index;
    if (glimpse.leading && view->led_term != glimpse.term) {
        view->led_term = glimpse.term;
        watch_completeness(watch, index, quorum, &glimpse);
    }
}

static const struct quorum *watch_quorum(const struct watch *watch, unsigned index)
{
    const struct controller *controller = cluster_controller_running(watch->cluster, index);

    return controller != NULL ? controller_quorum(controller) : NULL;
}

/* False: this voter, which runs, certainly does not have the entry on its disk. */
static bool voter_may_have(const struct quorum *quorum, uint64_t index, uint64_t entry_term)
{
    struct bytes bytes;
    uint64_t term;
    bool durable;

    /* A voter whose disk has returned a damaged log does not vote until it has the entry again (promise 7). */
    if (quorum == NULL || quorum_look(quorum).base_index >= index || quorum->refilling) {
        return true;
    }
    return quorum_look_at(quorum, index, &term, &bytes, &durable) && durable && (entry_term == 0 || term == entry_term);
}

void watch_disk_replaced(struct watch *watch, unsigned controller)
{
    watch->forgotten[controller] = quorum_look(watch_quorum(watch, controller)).last_index;
}

static void watch_majority(struct watch *watch)
{
    const unsigned count = cluster_controller_count(watch->cluster);
    const uint64_t index = watch->commit_index;
    const unsigned known = watch->members_index == index ? (unsigned)members_voter_count(&watch->members) : 0;
    /* An uncommitted removal may have been in force already. */
    const unsigned voters = !watch->dynamic ? count : known > 0 ? known - 1 : 0;
    unsigned with = 0;

    if (index == 0 || index >= watch->entry_capacity) {
        return;
    }
    for (unsigned i = 0; i < count; i++) {
        with += index <= watch->forgotten[i] ||
                voter_may_have(watch_quorum(watch, i), index, watch->entries[index].term);
    }
    if (with < voters / 2 + 1) {
        sim_fail(watch->world, "entry %" PRIu64 " is committed and on the disks of at most %u of %u controllers", index,
                 with, count);
    }
}

/* --- images --- */

/* W7 and W8: what is wrong with the partition, or NULL. */
static const char *partition_flaw(const struct partition_view *before, const struct partition_image *row)
{
    if (row->leader >= 0 && !ids_have(row->isr, row->isr_count, row->leader)) {
        return "its leader is not in the ISR";
    }
    for (int16_t i = 0; i < row->isr_count; i++) {
        if (!ids_have(row->replicas, row->replica_count, row->isr[i]) ||
            ids_have(row->elr, row->elr_count, row->isr[i])) {
            return "a member of its ISR is no replica, or is in the ELR too";
        }
    }
    for (int16_t i = 0; row->partition_epoch == before->partition_epoch + 1 && i < before->adding_count; i++) {
        const int32_t id = before->adding[i];

        if (ids_have(row->replicas, row->replica_count, id) && !ids_have(row->adding, row->adding_count, id) &&
            !ids_have(row->removing, row->removing_count, id) && !ids_have(row->isr, row->isr_count, id)) {
            return "its reassignment is complete before a new replica is in sync";
        }
    }
    return NULL;
}

static void watch_partition(struct watch *watch, const struct ledger_topic *topic, int32_t index,
                            const struct partition_image *row)
{
    struct partition_view *view = &watch->partitions[topic - watch->ledger->topics][index];
    const char *flaw = partition_flaw(view, row);

    if (flaw != NULL) {
        sim_fail(watch->world, "%s-%d in partition epoch %d: %s", topic->name, index, row->partition_epoch, flaw);
    }
    if (row->partition_epoch >= view->partition_epoch) {
        *view = (struct partition_view){.partition_epoch = row->partition_epoch, .adding_count = row->adding_count};
        for (int16_t i = 0; i < row->adding_count; i++) {
            view->adding[i] = row->adding[i];
        }
    }
}

static void watch_partitions(struct watch *watch, const struct image *image)
{
    for (size_t i = 0; i < image_topic_count(image); i++) {
        const struct topic_image *topic = image_topic_at(image, i);
        struct ledger_topic *known = ledger_topic(watch->ledger, topic_image_name(topic), topic_image_id(topic));

        for (int32_t j = 0; known != NULL && j < topic_image_partition_count(topic) && j < LEDGER_PARTITIONS_MAX; j++) {
            struct partition_image partition;

            if (topic_image_partition(topic, j, &partition)) {
                ledger_leader(watch->ledger, known, j, partition.leader_epoch, partition.leader);
                watch_partition(watch, known, j, &partition);
            }
        }
    }
}

static void watch_image(struct watch *watch, unsigned member, const struct sim_process *process,
                        const struct image *image)
{
    struct member_view *view = watch_view(watch, member, process);
    const int64_t offset = image != NULL ? image_offset(image) : -1;
    uint64_t capacity = (uint64_t)watch->image_capacity;
    struct image_view *known;
    uint64_t hash;

    if (offset < 0 || offset == view->image_offset) {
        return;
    }
    if (offset < view->image_offset) {
        sim_fail(watch->world, "%s: its metadata went back, from offset %" PRId64 " to %" PRId64,
                 sim_process_name(process), view->image_offset, offset);
        return;
    }
    view->image_offset = offset;
    watch->images = watch_grow(watch->images, &capacity, (uint64_t)offset + 1, sizeof(*watch->images));
    watch->image_capacity = (int64_t)capacity;
    known = &watch->images[offset];
    hash = image_hash(image);
    if (known->who == NULL) {
        *known = (struct image_view){.offset = offset, .hash = hash, .who = sim_process_name(process)};
        watch->counts.images++;
        watch_partitions(watch, image);
    } else if (known->hash != hash) {
        sim_fail(watch->world, "the metadata at offset %" PRId64 " is not the same at %s and %s", offset, known->who,
                 sim_process_name(process));
    }
}

static const struct image *watch_image_of(const struct watch *watch, unsigned member)
{
    const unsigned controllers = cluster_controller_count(watch->cluster);

    if (member < controllers) {
        const struct controller *controller = cluster_controller_running(watch->cluster, member);

        return controller != NULL ? controller_image(controller) : NULL;
    }
    return cluster_node_running(watch->cluster, member - controllers) != NULL
               ? cluster_node_running(watch->cluster, member - controllers)->image
               : NULL;
}

static struct sim_process *watch_process(const struct watch *watch, unsigned member)
{
    const unsigned controllers = cluster_controller_count(watch->cluster);

    return member < controllers ? cluster_controller(watch->cluster, member)
                                : cluster_node(watch->cluster, member - controllers);
}

static unsigned watch_member_count(const struct watch *watch)
{
    return cluster_controller_count(watch->cluster) + cluster_node_count(watch->cluster);
}

bool watch_images_agree(void *context)
{
    const struct watch *watch = context;
    const struct image *first = watch_image_of(watch, 0);

    for (unsigned i = 0; i < watch_member_count(watch); i++) {
        const struct image *image = watch_image_of(watch, i);

        if (image == NULL || first == NULL || image_offset(image) != image_offset(first)) {
            return false;
        }
    }
    return true;
}

/* --- the whole --- */

static void watch_look(void *context)
{
    struct watch *watch = context;

    if (watch->stopped) {
        return;
    }
    watch->counts.looks++;
    for (unsigned i = 0; i < cluster_controller_count(watch->cluster); i++) {
        const struct quorum *quorum = watch_quorum(watch, i);

        if (quorum != NULL) {
            watch_controller(watch, i, quorum);
        }
    }
    watch_majority(watch);
    for (unsigned i = 0; i < watch_member_count(watch); i++) {
        watch_image(watch, i, watch_process(watch, i), watch_image_of(watch, i));
    }
    sim_at(watch->world, sim_between(watch->world, LOOK_LEAST_NS, LOOK_MOST_NS), watch_look, watch);
}

struct watch *watch_create(struct sim_world *world, struct cluster *cluster, struct ledger *ledger)
{
    struct watch *watch = sim_alloc(sizeof(*watch));

    watch->world = world;
    watch->cluster = cluster;
    watch->ledger = ledger;
    sim_at(world, 0, watch_look, watch);
    return watch;
}

void watch_voters_change(struct watch *watch)
{
    watch->dynamic = true;
}

void watch_stop(struct watch *watch)
{
    watch->stopped = true;
}

void watch_destroy(struct watch *watch)
{
    free(watch->leaders);
    free(watch->entries);
    free(watch->images);
    sim_free(watch);
}

const struct watch_counts *watch_counts_get(const struct watch *watch)
{
    return &watch->counts;
}
