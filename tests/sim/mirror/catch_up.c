/* What the mirror must come to once the faults have ended and nobody writes (trial.h):
 *
 *     M14 it has the source's topics, partitions and settings, the copied group's offset and, on request, its ACLs,
 *         but none of the cluster
 *     M15 each in-sync replica has the log of the source's leader, as far as compaction allows a comparison, and starts
 *         no earlier; or the partition is stopped. So a source that has diverged must stop the copy
 *     M16 a stopped partition keeps its records, unless an unclean election that it allows loses them
 *     M27 a reversal keeps the records that `--from` has left out (promise 10), so that log does start earlier
 *     M22 `offsets --to-source` gives the source the offset of a group that has moved to the mirror */
#include "common/metadata/acls.h"
#include "common/metadata/restore.h"
#include "common/wire/error.h"
#include "tests/sim/checkers/log_view.h"
#include "tests/sim/mirror/client_orders.h"
#include "tests/sim/mirror/history.h"
#include "tests/sim/mirror/trial.h"
#include "tests/sim/situations.h"

#include <stdio.h>

#define LOOK_MS 250
#define LOOKS_PER_LIFT 40
#define LOOKS_PER_HURRY 4
#define MOVED_GROUP "movers"
#define WHAT_SIZE 160

WORKLOAD_SITUATIONS("mirror", "met: mirroring, ACLs", "mirror: caught up", "mirror: offset copied back");

/* `mask` selects the bits of the digests that count. */
static bool views_are_equal(const struct log_view *source, const struct log_view *mirror, uint64_t mask)
{
    bool equal = source->count == mirror->count;

    for (size_t i = 0; equal && i < source->count; i++) {
        const struct log_entry *a = &source->entries[i];
        const struct log_entry *b = &mirror->entries[i];

        equal = a->offset == b->offset && ((a->digest ^ b->digest) & mask) == 0 && a->open == b->open;
    }
    return equal;
}

/* What the partition lacks, or NULL. */
static const char *partition_lack(const struct pair *pair, const char *name, int32_t index)
{
    const struct cluster *cluster = pair->sites[pair_mirror(pair)].cluster;
    const struct partition *source = pair_leader(pair, pair->source, name, index);
    const struct partition *mirror = pair_leader(pair, pair_mirror(pair), name, index);
    struct log_view wanted = {.count = 0};
    const char *lack = NULL;
    int64_t start;

    if (source == NULL || mirror == NULL) {
        return "M15: a partition has a leader at both sites";
    }
    /* Records that an unclean election has lost, or a takeover has saved, get a higher epoch when a reversal copies
     * them back. */
    const bool raised = (pair->leg > 0 && strcmp(name, UNCLEAN_TOPIC) == 0) ||
                        history_bounds(pair->history, mirror->topic->id, index).raised ||
                        history_bounds(pair->history, source->topic->id, index).raised;
    const uint64_t mask = raised ? UINT32_MAX : UINT64_MAX;

    start = partition_start_offset(mirror);
    const bool keeps_head = pair_mirror(pair) == 0 && strcmp(name, DATED_TOPIC) == 0 && index == 0 &&
                            pair->dated_offset > 0 && partition_start_offset(source) == pair->dated_offset;

    if (keeps_head && start >= pair->dated_offset) {
        return "M27: a reversal keeps the records that were never mirrored";
    }
    /* A restore pauses the deletion of records. */
    if (mirror->high_watermark != source->high_watermark ||
        (start < partition_start_offset(source) && !keeps_head && image_restored_offset(peek_image(cluster)) < 0) ||
        source->high_watermark != partition_log_end_offset(source->log)) {
        return "M15: a partition has the source's start and end";
    }
    start = start > partition_start_offset(source) ? start : partition_start_offset(source);
    /* Before a reversal, each replica has applied the retention by itself. */
    for (int16_t i = 0; pair->leg > 0 && i < mirror->role.isr_count; i++) {
        const struct partition *replica = peek_replica(cluster, mirror->role.isr[i], mirror->topic->id, index);

        start = replica != NULL && partition_start_offset(replica) > start ? partition_start_offset(replica) : start;
    }
    log_view_read(&wanted, pair->sites[pair->source].cluster, source->role.leader_id, source, start);
    for (int16_t i = 0; lack == NULL && (i == 0 || i < mirror->role.isr_count); i++) {
        const int32_t id = mirror->role.isr_count > 0 ? mirror->role.isr[i] : mirror->role.leader_id;
        const struct partition *replica = peek_replica(cluster, id, mirror->topic->id, index);
        struct log_view found = {.count = 0};

        if (replica != NULL) {
            log_view_read(&found, cluster, id, replica, start);
        }
        if (replica == NULL || !views_are_equal(&wanted, &found, mask)) {
            lack = "M15: a replica has the source's records";
        }
        log_view_deinit(&found);
    }
    log_view_deinit(&wanted);
    return lack;
}

/* What the topic lacks, or NULL. */
static const char *topic_lack(const struct pair *pair, const struct image *source, const struct image *image,
                              const char *name)
{
    const struct topic_image *original = image_topic_by_name(source, string_of(name));
    const struct string retention = image_config(source, CONFIG_TOPIC, string_of(name), STRING("retention.ms"));
    struct mirror_partition stored;
    struct mirror_topic topic;
    const char *lack = NULL;

    if (!mirror_topic_find(image, string_of(name), &topic) || original == NULL) {
        return "M14: a topic is mirrored";
    }
    if (mirror_stopped_count(image, &topic, &stored) > 0) {
        const struct partition *leader = pair_leader(pair, pair_mirror(pair), name, stored.index);
        const struct history_bounds bounds = history_bounds(pair->history, topic.id, stored.index);

        return leader != NULL && (topic.cut_epoch >= 0 || leader->high_watermark >= bounds.copied_end ||
                                  (bounds.truncated && strcmp(name, UNCLEAN_TOPIC) == 0))
                   ? NULL
                   : "M16: a stopped partition keeps its records";
    }
    if (!uuid_equal(topic.source_id, topic_image_id(original))) {
        return "M15: the mirror of a deleted topic stops";
    }
    if (topic.partition_count != topic_image_partition_count(original) ||
        (retention.data != NULL && !pair_has_setting(pair, pair_mirror(pair), &topic, "retention.ms", retention))) {
        return "M14: a topic has the source's partitions and settings";
    }
    for (int32_t i = 0; lack == NULL && i < topic.partition_count; i++) {
        lack = partition_lack(pair, name, i);
    }
    return lack;
}

static bool acls_are_copied(const struct pair *pair, const struct image *source, const struct image *image)
{
    for (unsigned i = 0; i < TRIAL_ACLS; i++) {
        const struct acl acl = deeds_acl(i);
        const bool wanted = acl.resource_type == ACL_CLUSTER ? pair_mirror(pair) == 0
                                                             : acl_set_has(image_acls(source), &acl);

        /* A link removes only the ACLs that it has created, so the first site keeps its own. */
        if (acl_set_has(image_acls(image), &acl) != wanted && (wanted || pair->leg == 0)) {
            return false;
        }
    }
    sim_reached(pair->world, "met: mirroring, ACLs");
    return true;
}

/* A stopped partition gets no group offsets. */
static bool copies_offsets(const struct image *image)
{
    struct mirror_partition stored;

    return !mirror_partition_find(image, STRING(STORM_TOPIC), 0, &stored) || stored.stop == MIRROR_STOP_NONE;
}

/* Writes what is missing to `what`, or returns true. */
static bool mirror_has_caught_up(const struct trial *trial, uint64_t since_ns, char what[WHAT_SIZE])
{
    const struct pair *pair = &trial->pair;
    const struct image *source = peek_image(pair->sites[pair->source].cluster);
    const struct image *image = peek_image(pair->sites[pair_mirror(pair)].cluster);
    const char *name = "";
    const char *lack = source == NULL || image == NULL ? "both sites have an active controller" : NULL;

    if (lack == NULL && pair->plan.acls && !acls_are_copied(pair, source, image)) {
        lack = "M14: the mirror has the source's ACLs";
    }
    for (unsigned i = 0; lack == NULL && i < pair->topic_count; i++) {
        name = pair->topics[i];
        lack = topic_lack(pair, source, image, name);
    }
    if (lack == NULL && !jobs_configs_are_copied(&trial->jobs)) {
        name = JOBS_TOPIC;
        lack = "M24: the group has the source's configs";
    }
    if (lack == NULL && copies_offsets(image) && !visitors_agree(&trial->visitors, since_ns)) {
        name = STORM_TOPIC;
        lack = "M14: the group has the source's offset";
    }
    snprintf(what, WHAT_SIZE, "%s (%s)", lack != NULL ? lack : "", name);
    return lack == NULL;
}

bool catch_up_audit(struct trial *trial)
{
    struct pair *pair = &trial->pair;
    const uint64_t since_ns = sim_now_ns(pair->world);
    unsigned looks = 0;
    char what[WHAT_SIZE];

    while (!mirror_has_caught_up(trial, since_ns, what) && !pair_is_overdue(pair, since_ns, what) &&
           links_mend(&trial->links, false) && (++looks % LOOKS_PER_LIFT != 0 || deeds_lift(trial)) &&
           (!pair->plan.slow_jobs || looks % LOOKS_PER_HURRY != 1 || links_hurry(&trial->links, pair_mirror(pair)))) {
        (void)pair_idle(pair, LOOK_MS, 2 * LOOK_MS);
    }
    sim_reached(pair->world, "mirror: caught up");
    return sim_failure(pair->world) == NULL && links_status(&trial->links, pair_mirror(pair), true) != NULL;
}

bool catch_up_return_group(struct trial *trial)
{
    struct pair *pair = &trial->pair;
    const struct partition *leader = pair_leader(pair, pair_mirror(pair), NOTES_TOPIC, 0);
    const int64_t end = leader != NULL ? leader->high_watermark : 0;
    const int32_t epoch = order_join(&trial->orders, pair_mirror(pair), MOVED_GROUP);
    struct mirror_task_result result;
    int64_t offset = -1;
    bool succeeded = order_commit(&trial->orders, pair_mirror(pair), MOVED_GROUP, epoch, end);

    if (!order_leave(&trial->orders, pair_mirror(pair), MOVED_GROUP) ||
        !links_return_offsets(&trial->links, MOVED_GROUP, &result)) {
        return false;
    }
    for (int32_t i = 0; i < result.findings_count; i++) {
        succeeded &= !result.findings[i].error;
    }
    for (int32_t i = 0; i < result.groups_count; i++) {
        succeeded &= result.groups[i].error_code == ERROR_NONE;
    }
    if (succeeded && order_offset(&trial->orders, pair->source, MOVED_GROUP, &offset)) {
        if (offset != end) {
            sim_fail(pair->world, "M22: offset %d is copied back, and the source has %d", (int)end, (int)offset);
        }
        sim_reached(pair->world, "mirror: offset copied back");
    }
    return sim_failure(pair->world) == NULL;
}
