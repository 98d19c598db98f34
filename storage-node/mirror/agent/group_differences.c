/* See group_differences.h. */
#include "storage-node/mirror/agent/group_differences.h"

#include "common/base/assert.h"
#include "common/mirror/differences.h"
#include "common/wire/error.h"

enum offset_fate group_offset_fate(const struct image *image, const struct followed_group *group,
                                   const struct group_offset *local)
{
    struct mirror_partition partition;
    struct mirror_topic topic;

    ASSERT(group->own || !local->own);
    if (group->own || group->sides[SIDE_LOCAL].has_members ||
        group_reader_find(&group->sides[SIDE_SOURCE], local) != NULL) {
        return OFFSET_STAYS;
    }
    (void)mirror_topic_find(image, local->topic, &topic);
    (void)mirror_partition_find(image, local->topic, local->partition, &partition);
    if ((topic.state != MIRROR_COPYING && topic.state != MIRROR_PROMOTING) || partition.stop != MIRROR_STOP_NONE) {
        return OFFSET_STAYS;
    }
    /* A share group's offsets do not tell their origin. Without topic ids, a deleted group looks like a recreated
     * topic, whose mirror must keep its groups. */
    return local->outdated || group->share || uuid_is_zero(topic.source_id) ? OFFSET_LISTED : OFFSET_DELETED;
}

void group_differences_list(struct round *round)
{
    group_reader_list(round, SIDE_SOURCE);
    group_reader_list(round, SIDE_LOCAL);
}

void group_differences_read_local(struct round *round)
{
    group_reader_read(round, SIDE_LOCAL);
}

static void locate_unlisted_groups(struct round *round)
{
    const struct group_sync *sync = round->group_sync;
    struct followed_group **unlisted = group_reader_selection(round);
    size_t count = 0;

    for (size_t i = 0; !sync->incomplete && i < sync->count; i++) {
        struct followed_group *group = &sync->groups[i];
        const struct group_presence *local = &group->sides[SIDE_LOCAL];

        for (size_t k = 0; group->sides[SIDE_SOURCE].node < 0 && k < local->count; k++) {
            if (group_offset_fate(round->image, group, &local->offsets[k]) == OFFSET_DELETED) {
                unlisted[count++] = group;
                break;
            }
        }
    }
    group_reader_locate(round, unlisted, count);
}

static void read_located_groups(struct round *round)
{
    group_reader_read(round, SIDE_SOURCE);
}

void group_differences_read_source(struct round *round)
{
    static const round_step STEPS[] = {locate_unlisted_groups, read_located_groups, NULL};

    round_push(round, STEPS);
}

/* The partitions in which a group differs in one way. */
struct differing_partitions {
    struct loss loss;
    struct string first_topic;
};

static void count_differing(struct differing_partitions *found, struct string topic)
{
    if (found->loss.size++ == 0) {
        found->first_topic = found->loss.topic = topic;
    } else if (!string_equal(found->first_topic, topic)) {
        found->loss.topic = STRING_NULL;
    }
}

static void report_only_here(struct round *round, const struct followed_group *group)
{
    const struct group_presence *local = &group->sides[SIDE_LOCAL];
    struct differing_partitions found = {.loss = {.name = "group_only_here", .subject = group->id}};

    for (size_t i = 0; i < local->count; i++) {
        if (group_offset_fate(round->image, group, &local->offsets[i]) == OFFSET_LISTED) {
            count_differing(&found, local->offsets[i].topic);
        }
    }
    if (found.loss.size > 0) {
        findings_add_loss(&round->findings, found.loss,
                          "the group has offsets on %.*s that the source lacks, and will skip the records before them; "
                          "if they were deleted there, delete the group here", STRING_ARGS(found.first_topic));
    }
}

static void report_not_copied(struct round *round, const struct followed_group *group)
{
    const struct group_presence *source = &group->sides[SIDE_SOURCE];
    struct differing_partitions found = {.loss = {.name = "group_not_copied", .subject = group->id}};

    for (size_t i = 0; group->own && i < source->count; i++) {
        if (group_reader_find(&group->sides[SIDE_LOCAL], &source->offsets[i]) == NULL &&
            mirror_topic_state(round->image, source->offsets[i].topic) != MIRROR_PROMOTED) {
            count_differing(&found, source->offsets[i].topic);
        }
    }
    if (found.loss.size > 0) {
        findings_add_loss(&round->findings, found.loss,
                          "the group has committed here, so its offsets on %.*s are not mirrored, and it may skip "
                          "records; reset those offsets, or delete the group here if it reads no promoted topic",
                          STRING_ARGS(found.first_topic));
    }
}

void group_differences_report(struct round *round)
{
    const struct group_sync *sync = round->group_sync;

    for (size_t i = 0; i < sync->count; i++) {
        const struct followed_group *group = &sync->groups[i];
        const struct group_presence *source = &group->sides[SIDE_SOURCE];

        if (group->sides[SIDE_LOCAL].read && (source->read || (source->error == ERROR_NONE && !sync->incomplete))) {
            report_only_here(round, group);
            report_not_copied(round, group);
        }
    }
    if (sync->excluded > 0) {
        findings_add(&round->findings, FINDING_NOTICE, "groups_excluded", STRING_NULL,
                     "--group and --exclude-group leave out %zu of the source's groups", sync->excluded);
    }
}

/* A group that has moved here catches up by itself. One that was only tried here keeps an offset that has nothing to do
 * with what it consumes at the source, whether that offset is lower or higher. */
void group_differences_report_behind(struct round *round, const struct followed_group *group)
{
    const struct group_presence *source = &group->sides[SIDE_SOURCE];
    const struct group_presence *local = &group->sides[SIDE_LOCAL];
    struct differing_partitions stale = {
        .loss = {.name = group->share ? MIRROR_QUEUE_STALE : "group_stale", .subject = group->id}};
    struct string repeated = STRING_NULL;

    for (size_t i = 0; group->own && local->error == ERROR_NONE && i < source->count; i++) {
        const struct group_offset *there = &source->offsets[i];
        const struct group_offset *here = group_reader_find(local, there);
        const bool behind = there->offset > (here != NULL ? here->offset : 0);

        if (here != NULL && mirror_topic_state(round->image, there->topic) != MIRROR_PROMOTED &&
            (local->has_members ? behind && source->has_members : behind || source->has_members)) {
            count_differing(&stale, there->topic);
        } else if (behind && repeated.data == NULL) {
            repeated = there->topic;
        }
    }
    if (stale.loss.size > 0) {
        stale.loss.size = 1; /* one acceptance holds however the group goes on */
        findings_add_loss(&round->findings, stale.loss,
                          "the group was used here, so its offsets are not mirrored, but it has gone on in %.*s at "
                          "the source, and will repeat or skip records; delete it here if it reads no promoted topic, "
                          "or reset its offsets", STRING_ARGS(stale.first_topic));
    } else if (repeated.data != NULL) {
        findings_add(&round->findings, FINDING_NOTICE, FINDING_GROUP_BEHIND, group->id,
                     "the group is in use here, so its offsets are no longer mirrored; it is further in %.*s at the "
                     "source, and will repeat those records unless you reset its offsets, or delete it here if it "
                     "reads no promoted topic", STRING_ARGS(repeated));
    }
}
