/* See notices.h. */
#include "storage-node/mirror/agent/notices.h"

#include "common/wire/error.h"
#include "storage-node/mirror/agent/group_reader.h"

static void notice_unmatched(struct round *round, struct string pattern, const char *kind)
{
    const bool like_regex = memmem(pattern.data, pattern.size, ".*", 2) != NULL;

    findings_add(&round->findings, FINDING_NOTICE, "pattern_unmatched", pattern,
                 "no %s matches yet%s; the source shows only %ss that the link's user may Describe", kind,
                 like_regex ? " (a pattern is not a regular expression: a dot stands for itself)" : "", kind);
}

/* An earlier release has stored the exclusion that a deletion causes like an operator's, so it cannot be a loss. */
static void notice_earlier_exclusions(struct round *round)
{
    const struct mirror_link *link = &round->stored_link;

    for (int32_t i = 0; link->author.size == 0 && i < round->metadata->topics_count; i++) {
        const struct string name = round->metadata->topics[i].name;
        const struct mirror_pattern *exclusion =
            mirror_patterns_find(link->excluded_topics, link->excluded_topics_count, name);

        if (exclusion != NULL && exclusion->from_ms != MIRROR_PATTERN_DELETED && string_equal(exclusion->text, name) &&
            image_topic_by_name(round->image, name) == NULL) {
            findings_add(&round->findings, FINDING_NOTICE, "topic_excluded", name,
                         "the source has this topic, but it is excluded, perhaps only because a mirror of its name was "
                         "deleted; add it again, or confirm the link's exclusions with millrace mirror set");
        }
    }
}

void notice_unmatched_topics(struct round *round)
{
    notice_earlier_exclusions(round);
    for (int32_t i = 0; i < round->link.topics_count; i++) {
        const struct string pattern = round->link.topics[i].text;
        bool matched = round_topic(round, pattern) != NULL; /* spares a search for each topic that is named in full */

        for (int32_t k = 0; k < round->metadata->topics_count && !matched; k++) {
            const struct string name = round->metadata->topics[k].name;

            matched = !mirror_topic_is_internal(name) && mirror_pattern_matches(pattern, name);
        }
        if (!matched) {
            notice_unmatched(round, pattern, "topic");
        }
    }
}

void notice_unwatched_topics(struct round *round)
{
    bool *shown = round_alloc(round, round->topic_count, sizeof(*shown));

    for (int32_t i = 0; i < round->metadata->topics_count; i++) {
        const struct mirror_topic *topic = round_topic(round, round->metadata->topics[i].name);

        if (topic != NULL) {
            shown[topic - round->topics] = true;
        }
    }
    for (size_t i = 0; i < round->topic_count; i++) {
        if (!shown[i] && round->topics[i].state == MIRROR_PROMOTED) {
            findings_add(&round->findings, FINDING_NOTICE, "topic_unwatched", round->topics[i].name,
                         "the source no longer shows it; unless it was deleted, allow the link's user to Describe it, "
                         "or stranded records go unnoticed");
        }
    }
}

/* Before the first copy, members at the source are the normal case. */
static bool reads_a_mirrored_topic(const struct round *round, const struct group_presence *source)
{
    for (size_t i = 0; i < source->count; i++) {
        struct mirror_topic topic;

        if (mirror_topic_find(round->image, source->offsets[i].topic, &topic) &&
            string_equal(topic.link, round->link.name)) {
            return true;
        }
    }
    return false;
}

static void notice_late_group(struct round *round, const struct followed_group *group)
{
    const struct group_presence *source = &group->sides[SIDE_SOURCE];
    const struct group_presence *local = &group->sides[SIDE_LOCAL];

    for (size_t i = 0; !round->group_sync->incomplete && local->error == ERROR_NONE && i < source->count; i++) {
        if (group_reader_find(local, &source->offsets[i]) == NULL &&
            mirror_topic_state(round->image, source->offsets[i].topic) == MIRROR_PROMOTED) {
            findings_add(&round->findings, FINDING_NOTICE, "group_left_behind", group->id,
                         "only the source has its offsets on the promoted topic %.*s; set them here before the group "
                         "moves, or it may skip records", STRING_ARGS(source->offsets[i].topic));
            return;
        }
    }
}

void notice_groups(struct round *round)
{
    const struct group_sync *sync = round->group_sync;

    for (int32_t i = 0; i < round->link.groups_count; i++) {
        size_t at = 0;

        while (at < sync->count && !mirror_pattern_matches(round->link.groups[i].text, sync->groups[at].id)) {
            at++;
        }
        if (at == sync->count) {
            notice_unmatched(round, round->link.groups[i].text, "group");
        }
    }
    for (size_t i = 0; i < sync->count; i++) {
        const struct followed_group *group = &sync->groups[i];
        const struct group_presence *source = &group->sides[SIDE_SOURCE];

        notice_late_group(round, group);
        if (group->share && source->count > 0) {
            findings_add(&round->findings, FINDING_NOTICE, "share_group", group->id,
                         "jobs from the first unfinished one on will run again");
        }
        if (group->absent_topic.size > 0 && source->count > 0) {
            findings_add(&round->findings, FINDING_NOTICE, "group_topic_absent", group->id,
                         "the group also reads %.*s, which has no mirror; add that before the group moves",
                         STRING_ARGS(group->absent_topic));
        }
        if (source->has_members && reads_a_mirrored_topic(round, source)) {
            findings_add(&round->findings, FINDING_NOTICE, "group_at_source", group->id,
                         "the group has members at the source; what they consume there after the promotion is "
                         "delivered again here");
        }
    }
}
