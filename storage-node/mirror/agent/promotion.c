/* Drives the promotions of a link's topics, by the status that their leaders report:
 *
 *     all drained -> partitions and settings -> group offsets and configs -> all still drained -> complete
 *
 * Any failure or unaccepted loss ends the round, and the next begins again. An attempt is cancelled at its deadline.
 * After a promotion or failover, has the controller store where each partition's own records begin. */
#include "common/base/assert.h"
#include "common/wire/error.h"
#include "storage-node/mirror/agent/agent_rules.h"
#include "storage-node/mirror/agent/round.h"

static void ask_leaders(struct round *round)
{
    round_ask_status(round, true);
}

/* Narrows round->topics to those that are drained in the generation that they have there. */
static void keep_drained_topics(struct round *round)
{
    const struct mirror_view *view = &round->status.view;
    bool *ready = round_alloc(round, view->topic_count, sizeof(*ready));
    struct mirror_topic *drained = round_alloc(round, round->topic_count, sizeof(*drained));
    size_t count = 0;

    agent_find_drained(view, ready);
    for (size_t i = 0; i < view->topic_count && count < round->topic_count; i++) {
        const struct mirror_topic *seen = view->topics[i].stored;
        const struct mirror_topic *topic = round_topic(round, seen->name);

        if (ready[i] && topic != NULL && uuid_equal(topic->id, seen->id) && topic->generation == seen->generation &&
            topic->deadline_ms != round->expired_ms) {
            drained[count++] = *topic;
        }
    }
    round->topics = drained;
    round->topic_count = count;
}

static void follow_leaders(struct round *round)
{
    const struct mirror_view *view = &round->status.view;

    if (round->status.error != ERROR_NONE) {
        findings_add(&round->findings, FINDING_TRANSIENT, "leaders_unknown", STRING_NULL,
                     "cannot ask the nodes for the state of the mirrors: %s", kafka_error_name(round->status.error));
    }
    round_refresh(round);
    for (size_t i = 0; i < view->topic_count; i++) {
        const struct mirror_topic_view *topic = &view->topics[i];

        if (topic->figures.undrained > 0) {
            findings_add(&round->findings, FINDING_NOTICE, "promotion_waits", topic->stored->name, "%s",
                         agent_why_undrained(topic, &round->arena).data);
        }
    }
    for (size_t i = 0; i < round->topic_count; i++) {
        if (round->topics[i].state == MIRROR_PROMOTING && round->topics[i].deadline_ms == round->expired_ms) {
            const struct mirror_change cancel = mirror_topic_change(MIRROR_CANCEL, &round->topics[i]);

            round_change(round, &cancel);
        }
    }
    keep_drained_topics(round);
    round_send_changes(round);
}

static void close_topics(struct round *round)
{
    round->closing = true;
    round->findings.failures = 0; /* those of other topics do not hold a promotion back */
    if (round->topic_count > 0) {
        round_push(round, TOPIC_SYNC_STEPS);
    } else {
        round_return(round);
    }
}

static void close_groups(struct round *round)
{
    if (round->findings.failures == 0) {
        round_push(round, GROUP_SYNC_STEPS);
    }
}

static void close_group_configs(struct round *round)
{
    if (round->findings.failures == 0 && round->group_sync != NULL) {
        round_push(round, GROUP_CONFIG_STEPS);
    }
}

/* ACLs are compared for the whole link, but as in the command's check, the losses of other topics do not count. */
static bool has_unaccepted_loss(struct round *round)
{
    (void)findings_apply_acceptances(&round->findings, &round->link);
    for (size_t i = 0; i < round->findings.count; i++) {
        const struct mirror_finding *row = &round->findings.items[i].row;

        if (row->loss > 0 && row->error && (row->topic.size == 0 || round_topic(round, row->topic) != NULL)) {
            return true;
        }
    }
    return false;
}

static void complete_promotions(struct round *round)
{
    ASSERT(round->closing);
    if (has_unaccepted_loss(round)) {
        return;
    }
    keep_drained_topics(round);
    for (size_t i = 0; round->findings.failures == 0 && i < round->topic_count; i++) {
        const struct mirror_change complete = mirror_topic_change(MIRROR_COMPLETE, &round->topics[i]);

        round_change(round, &complete);
    }
    round_send_changes(round);
}

const round_step PROMOTION_STEPS[] = {ask_leaders,         follow_leaders, close_topics,        close_groups,
                                      close_group_configs, ask_leaders,    complete_promotions, NULL};

/* --- after the promotion; the source is not needed, because it may be gone --- */

static void note_own_offsets(struct round *round)
{
    const struct mirror_view *view = &round->status.view;
    bool unknown = round->status.error != ERROR_NONE;

    for (size_t i = 0; i < round->topic_count; i++) {
        const struct mirror_topic_view *topic = mirror_view_find(view, round->topics[i].name);

        if (topic == NULL || topic->stored->state != MIRROR_PROMOTED) {
            continue;
        }
        for (int32_t k = 0; k < topic->stored->partition_count; k++) {
            const struct mirror_partition_status *live = &topic->partitions[k].live;
            struct mirror_change note = mirror_topic_change(MIRROR_NOTE, topic->stored);

            note.partition = topic->partitions[k].stored;
            note.leader_epoch = live->leader_epoch;
            if (mirror_own_offset_update(&note.partition, live->own_offset, live->own_offset > live->start_offset)) {
                round_change(round, &note);
            }
            unknown |= note.partition.own_offset < 0;
        }
    }
    if (unknown) {
        findings_add(&round->findings, FINDING_TRANSIENT, "leaders_unknown", STRING_NULL,
                     "not all leaders of promoted partitions have reported where their own records begin");
    }
    round_send_changes(round);
}

const round_step OWN_OFFSET_STEPS[] = {ask_leaders, note_own_offsets, NULL};
