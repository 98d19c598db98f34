/* The task that plans a reversal. It runs in the former source, whose link leads to the Millrace cluster that has
 * promoted its topics. Each log is cut where that cluster's own records begin. */
#include "common/base/assert.h"
#include "common/base/integers.h"
#include "common/config/cluster/topic_config.h"
#include "common/metadata/acls.h"
#include "common/mirror/cutover.h"
#include "common/wire/error.h"
#include "storage-node/mirror/agent/agent_rules.h"
#include "storage-node/mirror/agent/round.h"

static void ask_other_cluster(struct round *round)
{
    round_ask_metadata(round, NULL, -1);
}

static void ask_for_its_mirrors(struct round *round)
{
    round->result->source_cluster_id = round->metadata->cluster_id;
    round_ask_status(round, false);
}

/* Why the topic cannot be reversed, as a static clause; NULL: it can. `local` may be NULL. */
static const char *reversal_refusal(const struct round *round, const struct mirror_topic_view *theirs,
                                    const struct topic_image *local)
{
    struct mirror_topic ours;
    struct mirror_partition stopped;

    if (local == NULL || !uuid_equal(topic_image_id(local), theirs->stored->source_id)) {
        return "it was not mirrored from the topic that has its name here";
    }
    if (theirs->stored->state != MIRROR_PROMOTED) {
        return "the other cluster has not promoted it";
    }
    if (topic_image_partition_count(local) > theirs->stored->partition_count) {
        return "it has more partitions here; add those in the other cluster first";
    }
    if (mirror_topic_find(round->image, theirs->stored->name, &ours) && mirror_is_read_only(ours.state) &&
        (mirror_stopped_count(round->image, &ours, &stopped) == 0 || stopped.stop != MIRROR_STOP_UNCONFIRMED_CUT)) {
        return "it is a mirror here already";
    }
    for (int32_t i = 0; i < topic_image_partition_count(local); i++) {
        if (theirs->partitions[i].live.own_offset < 0) {
            return "a leader in the other cluster has not reported where its own records begin; try again";
        }
    }
    return NULL;
}

/* NULL if the other cluster has removed the link. */
static const struct mirror_link *link_of(const struct mirror_view *view, const struct mirror_topic *theirs)
{
    for (size_t i = 0; i < view->link_count; i++) {
        if (string_equal(view->links[i].stored->name, theirs->link)) {
            return view->links[i].stored;
        }
    }
    return NULL;
}

static void plan_topic(struct round *round, const struct mirror_topic_view *theirs)
{
    const struct string name = theirs->stored->name;
    const struct topic_image *local = image_topic_by_name(round->image, name);
    const struct cached_topic *source = metadata_cache_topic(&round->source->client.metadata, name);
    const char *refusal = reversal_refusal(round, theirs, local);
    const struct mirror_link *forward = link_of(&round->status.view, theirs->stored);
    struct mirror_task_result_topics *row = &round->result->topics[round->result->topics_count++];

    if (forward != NULL && round->result->forward_link_count == 0) {
        round->result->forward_link = round_alloc(round, 0, sizeof(*forward));
        round->result->forward_link[round->result->forward_link_count++] =
            mirror_link_selection(forward, &round->arena);
    }
    mirror_task_result_topics_init(row);
    row->name = name;
    row->source_id = theirs->stored->id;
    row->source_epoch = row->cut_epoch = theirs->stored->own_epoch;
    row->mirrored = mirror_topic_is_read_only(round->image, name);
    if (refusal != NULL) {
        row->refusal = string_of(refusal);
        return;
    }
    for (int32_t i = 0; source != NULL && i < source->partition_count; i++) {
        const int32_t epoch = source->partitions[i].leader_epoch;

        row->source_epoch = epoch > row->source_epoch ? epoch : row->source_epoch;
    }
    if (forward == NULL || !forward->acls) {
        round->result->acl_count = -1;
    }
    row->topic_id = topic_image_id(local);
    row->cuts_count = row->partition_count = topic_image_partition_count(local);
    row->cuts = round_alloc(round, (size_t)row->cuts_count, sizeof(*row->cuts));
    for (int32_t i = 0; i < row->cuts_count; i++) {
        mirror_partition_init(&row->cuts[i]);
        row->cuts[i].index = i;
        row->cuts[i].cut_offset = theirs->partitions[i].live.own_offset;
        row->cuts[i].start_offset = agent_uncopied_below(theirs->stored, &theirs->partitions[i]);
        row->cuts[i].cut_end = theirs->partitions[i].live.start_offset; /* for note_other_start */
        round->query.partitions[round->query.count++] = (struct partition_offsets){.topic = name, .partition = i};
    }
}

static void plan_topics(struct round *round)
{
    const struct mirror_view *view = &round->status.view;
    size_t partitions = 0;

    if (round->status.error != ERROR_NONE) {
        findings_add(&round->findings, FINDING_UNREADABLE, "mirrors_unknown", STRING_NULL,
                     "cannot read the other cluster's mirrors; it must be Millrace, and allow Describe on the "
                     "cluster: %s", kafka_error_name(round->status.error));
        round_abort(round);
        return;
    }
    for (size_t i = 0; i < view->topic_count; i++) {
        partitions += (size_t)view->topics[i].stored->partition_count;
    }
    round->query =
        (struct offsets_query){.options = {.start = true, .end = true},
                               .partitions = round_alloc(round, partitions, sizeof(struct partition_offsets))};
    round->result->acl_count = (int32_t)acl_set_count(image_acls(round->image)); /* see mirror_reverse_change */
    round->result->topics = round_alloc(round, view->topic_count, sizeof(*round->result->topics));
    for (size_t i = 0; i < view->topic_count; i++) {
        const struct mirror_topic *theirs = view->topics[i].stored;
        const bool named = mirror_link_selects_topic(&round->link, theirs->name) != NULL;

        /* Without patterns, mirrors of third clusters are none of this one's business. */
        if (round->task->topics_count > 0
                ? named
                : image_topic_by_id(round->image, theirs->source_id) != NULL &&
                      mirror_patterns_find(round->task->excluded_topics, round->task->excluded_topics_count,
                                           theirs->name) == NULL) {
            plan_topic(round, &view->topics[i]);
        }
    }
    round->query.options.patience_ms = ROUND_TIMEOUT_MS;
    round_query(round, true);
}

/* A log cannot grow at its start, and a mirror's start follows its source's. Neither counts as a loss, because the same
 * retention also leaves two clusters with different starts, as their segments differ. */
static void note_other_start(struct round *round, struct string topic, int64_t their_start, int64_t start,
                             const struct mirror_partition *cut)
{
    if (their_start >= 0 && int64_max(their_start, cut->start_offset) < int64_min(start, cut->cut_offset)) {
        findings_add(&round->findings, FINDING_NOTICE, "head_missing", topic,
                     "the other cluster still has old records that were deleted here; they do not come back, and a "
                     "later reversal deletes them there; to keep them, delete the topic here and run millrace mirror "
                     "add");
    } else if (their_start > cut->start_offset && start < int64_min(their_start, cut->cut_offset)) {
        findings_add(&round->findings, FINDING_NOTICE, "head_follows", topic,
                     "its oldest records are deleted, because the other cluster has deleted them; export them first if "
                     "you still need them");
    }
}

/* Only the leader can tell whether it must copy the log again, and compaction goes on until the reversal. */
static void note_recopy(struct round *round, struct string topic, const struct mirror_partition *cut)
{
    const struct topic_config_sources sources = {.image = round->image, .broker_id = -1, .topic = topic};
    struct topic_config config;

    topic_config_effective(&sources, &config);
    const int64_t promoted_ms = mirror_view_find(&round->status.view, topic)->stored->changed_ms;
    const bool may_have_purged = env_wall_ms(round->env) > time_ms_after(promoted_ms, config.delete_retention_ms);

    if (config.cleanup_compact && (cut->cut_end > cut->cut_offset || may_have_purged)) {
        findings_add(&round->findings, FINDING_NOTICE, "copied_again", topic,
                     "it is compacted, so a partition %s is emptied and mirrored again; only the other cluster has all "
                     "its records until then",
                     cut->cut_end > cut->cut_offset ? "in which discarded records have replaced earlier ones"
                                                    : "whose tombstones have expired in the other cluster");
    }
}

static void measure_cuts(struct round *round)
{
    const struct partition_offsets *end = round->query.partitions;

    for (int32_t i = 0; i < round->result->topics_count; i++) {
        struct mirror_task_result_topics *row = &round->result->topics[i];

        for (int32_t k = 0; k < row->cuts_count; k++, end++) {
            struct mirror_partition *cut = &row->cuts[k];
            const int64_t their_start = cut->cut_end;
            struct mirror_partition stored;

            ASSERT(end->partition == k && string_equal(end->topic, row->name));
            (void)mirror_partition_find(round->image, row->name, k, &stored);
            cut->cut_end = end->end;
            cut->cut_offset = end->end < cut->cut_offset ? end->end : cut->cut_offset;
            /* A partition that has been cut has the other cluster's records at its end, which are not lost. */
            if (row->mirrored && stored.stop != MIRROR_STOP_UNCONFIRMED_CUT && stored.cut_offset >= 0) {
                cut->cut_offset = stored.cut_offset;
                cut->cut_end = stored.cut_end;
            } else if (end->start < 0 || end->end < 0) {
                row->refusal = STRING("a partition has no leader here; try again");
            } else {
                note_other_start(round, row->name, their_start, end->start, cut);
                note_recopy(round, row->name, cut);
            }
        }
    }
}

const round_step PLAN_REVERSE_STEPS[] = {round_open_source, ask_other_cluster, ask_for_its_mirrors,
                                         plan_topics,       measure_cuts,      NULL};
