/* See cluster_rules.h. */
#include "common/rpc/cluster_rules.h"

#include "common/base/buffer.h"
#include "common/base/ids.h"
#include "common/config/addresses.h"
#include "common/config/cluster/topic_config.h"
#include "common/metadata/image.h"
#include "common/metadata/restore.h"
#include "common/rpc/directory_problems.h"
#include "common/rpc/verdict.h"
#include "common/tier/tier.h"
#include "common/wire/error.h"
#include "wire/describe_quorum.h"

#include <inttypes.h>

#define MIN_ISR "min.insync.replicas"
/* Stricter than VOTER_LAG_MAX_MS, because a voter that has just died must not justify stopping another. */
#define VOTER_RESTART_LAG_MS 1000

enum partition_health partition_health_of(const struct partition_image *partition, int32_t min_isr)
{
    if (partition->leader < 0) {
        return PARTITION_HEALTH_OFFLINE;
    }
    if (partition->isr_count >= partition->replica_count - partition->adding_count) {
        return PARTITION_HEALTH_GOOD;
    }
    return partition->isr_count < partition_image_min_isr(partition, min_isr) ? PARTITION_HEALTH_UNDER_MIN_ISR
                                                                              : PARTITION_HEALTH_UNDER_REPLICATED;
}

/* A replica without a directory id is in its node's only directory. */
static bool directory_is_reported_stuck(const struct problem_list *reported, int32_t node, struct uuid directory)
{
    for (const struct listed_problem *problem = reported->first; problem != NULL; problem = problem->next) {
        const struct problem_subject *subject = &problem->subject;

        if (subject->server_id == node && listed_problem_directory_state(problem) >= DIRECTORY_FULL &&
            !uuid_is_zero(subject->directory_id) &&
            (uuid_is_zero(directory) || uuid_equal(directory, subject->directory_id))) {
            return true;
        }
    }
    return false;
}

bool partition_is_unwritable(const struct image *image, const struct partition_image *partition,
                             const struct problem_list *reported)
{
    for (int16_t i = 0; i < partition->replica_count; i++) {
        const int32_t node = partition->replicas[i];
        const struct uuid directory = partition_image_directory(partition, i);

        if (ids_have(partition->isr, partition->isr_count, node) &&
            (image_directory_state(image, node, directory) >= DIRECTORY_FULL ||
             directory_is_reported_stuck(reported, node, directory))) {
            return true;
        }
    }
    return false;
}

bool partition_is_restoring(const struct image *image, const struct topic_image *topic,
                            const struct partition_image *partition)
{
    return image_partition_awaits_restore(image, partition) && tier_is_undeleting(image, topic_image_id(topic));
}

void partition_counts_add(struct partition_counts *counts, enum partition_health health)
{
    counts->offline += health == PARTITION_HEALTH_OFFLINE;
    counts->under_replicated += health == PARTITION_HEALTH_UNDER_REPLICATED || health == PARTITION_HEALTH_UNDER_MIN_ISR;
    counts->under_min_isr += health == PARTITION_HEALTH_UNDER_MIN_ISR;
}

/* Resolving a config costs far more than counting a partition, so the default is resolved once for all topics. */
static int32_t min_isr_of(struct partition_counts *counts, const struct image *image, const struct config *config,
                          struct string topic)
{
    const struct topic_config_sources sources = {.image = image, .config = config, .broker_id = -1, .topic = topic};
    const struct string own = image_config(image, CONFIG_TOPIC, topic, STRING(MIN_ISR));
    int64_t value;

    if (own.data != NULL) {
        return config_read_number(own, INT32_MAX, &value) ? (int32_t)value : topic_config_min_isr(&sources);
    }
    if (!counts->has_default_min_isr) {
        counts->has_default_min_isr = true;
        counts->default_min_isr = topic_config_min_isr(&sources);
    }
    return counts->default_min_isr;
}

void partition_counts_add_topic(struct partition_counts *counts, const struct image *image, const struct config *config,
                                const struct topic_image *topic)
{
    struct partition_image partition;
    int32_t min_isr = -1; /* needed only if a replica is missing */

    for (int32_t i = 0; topic_image_partition(topic, i, &partition); i++) {
        if (partition_is_restoring(image, topic, &partition)) {
            counts->restoring++;
            continue;
        }
        if (min_isr < 0 && partition.isr_count < partition.replica_count) {
            min_isr = min_isr_of(counts, image, config, topic_image_name(topic));
        }
        const enum partition_health health = partition_health_of(&partition, min_isr);

        partition_counts_add(counts, health);
        counts->adding += health == PARTITION_HEALTH_GOOD && partition.isr_count < partition.replica_count;
    }
}

void problems_add_partitions(struct problems *problems, const struct partition_counts *counts)
{
    if (counts->offline > 0) {
        problems_add(problems, PROBLEM_PARTITION_OFFLINE, "%" PRId64 " partition%s offline", counts->offline,
                     counts->offline == 1 ? " is" : "s are");
    }
    if (counts->under_replicated > 0) {
        problems_add(problems, PROBLEM_UNDER_REPLICATED, "%" PRId64 " partition%s under-replicated",
                     counts->under_replicated, counts->under_replicated == 1 ? " is" : "s are");
    }
    if (counts->under_min_isr > 0) {
        problems_add(problems, PROBLEM_UNDER_MIN_ISR,
                     "%" PRId64 " partition%s too few in-sync replicas to accept writes", counts->under_min_isr,
                     counts->under_min_isr == 1 ? " has" : "s have");
    }
}

void problems_add_restoring_topic(struct problems *problems, const struct image *image)
{
    if (tier_undeleting_at(image, 0) != NULL) {
        problems_add(problems, PROBLEM_RESTORE_WAITS,
                     "topic %.*s was undeleted or restored, and its backup is being downloaded: if that fails, the "
                     "controller logs copy_lookup_failed, or the nodes log copy_download_failed",
                     STRING_ARGS(topic_image_name(tier_undeleting_at(image, 0))));
    }
}

void problems_add_fenced_node(struct problems *problems, int32_t id)
{
    problems_add_about(problems, PROBLEM_NODE_FENCED, (struct problem_subject){.server_id = id},
                       "node %d is fenced", id);
}

void problems_add_no_nodes(struct problems *problems)
{
    problems_add(problems, PROBLEM_NO_NODES, "no node is registered");
}

void problems_add_metadata(struct problems *problems, const struct image *image, const struct config *config)
{
    struct partition_counts counts = {0};

    if (image_broker_count(image) == 0) {
        problems_add_no_nodes(problems);
    }
    for (size_t i = 0; i < image_broker_count(image); i++) {
        if (image_broker_at(image, i)->fenced) {
            problems_add_fenced_node(problems, image_broker_at(image, i)->id);
        }
    }
    for (size_t i = 0; i < image_topic_count(image); i++) {
        partition_counts_add_topic(&counts, image, config, image_topic_at(image, i));
    }
    problems_add_partitions(problems, &counts);
}

struct release_seen {
    struct release_seen *next;
    struct string version;
    struct string server; /* the first that runs it */
    size_t others;
};

void releases_seen_add(struct releases_seen *seen, struct arena *arena, struct string version, struct string server)
{
    struct release_seen **at = &seen->first;

    while (*at != NULL && !string_equal((*at)->version, version)) {
        at = &(*at)->next;
    }
    if (*at != NULL) {
        (*at)->others++;
        return;
    }
    *at = arena_need(arena, 1, sizeof(**at));
    **at = (struct release_seen){.version = arena_copy_string(arena, version),
                                 .server = arena_copy_string(arena, server)};
}

void problems_add_releases(struct problems *problems, const struct releases_seen *seen)
{
    struct buffer text = {0};

    if (seen->first == NULL || seen->first->next == NULL) {
        return;
    }
    for (const struct release_seen *each = seen->first; each != NULL; each = each->next) {
        buffer_append_format(&text, "%s%.*s on %.*s", text.size > 0 ? ", " : "", STRING_ARGS(each->version),
                             STRING_ARGS(each->server));
        if (each->others > 0) {
            buffer_append_format(&text, " and %zu more", each->others);
        }
    }
    problems_add(problems, PROBLEM_RELEASES_DIFFER, "the servers run different releases (%.*s)", (int)text.size,
                 (const char *)text.data);
    buffer_deinit(&text);
}

static bool voter_age_is_recent(int64_t age_ms)
{
    return age_ms >= 0 && age_ms <= VOTER_LAG_MAX_MS;
}

bool voter_is_heard(const struct voter_progress *voter)
{
    return voter_age_is_recent(voter->contact_age_ms);
}

void problems_add_voter(struct problems *problems, const struct voter_progress *voter)
{
    const struct problem_subject subject = {.server_id = voter->id};

    if (!voter_is_heard(voter)) {
        problems_add_about(problems, PROBLEM_CONTROLLER_UNREACHABLE, subject,
                           "controller %d does not respond to the active one", voter->id);
    } else if (voter->lacks_entries && !voter_age_is_recent(voter->caught_up_age_ms)) {
        problems_add_about(problems, PROBLEM_CONTROLLER_BEHIND, subject,
                           "controller %d has not caught up with the active one", voter->id);
    }
}

/* By the active controller's clock, like all times of the response; -1: unknown. */
static int64_t quorum_time_ms(const struct describe_quorum_response_topics_partitions *quorum)
{
    for (int32_t i = 0; i < quorum->current_voters_count; i++) {
        if (quorum->current_voters[i].replica_id == quorum->leader_id) {
            return quorum->current_voters[i].last_fetch_timestamp;
        }
    }
    return -1;
}

static int64_t voter_age_ms(int64_t now_ms, int64_t then_ms)
{
    if (now_ms < 0 || then_ms < 0) {
        return -1;
    }
    return now_ms > then_ms ? now_ms - then_ms : 0;
}

struct voter_progress voter_progress_at(const struct describe_quorum_response_topics_partitions *quorum, int32_t at)
{
    const struct describe_quorum_response_topics_partitions_current_voters *voter = &quorum->current_voters[at];
    const int64_t now_ms = quorum_time_ms(quorum);

    return (struct voter_progress){.id = voter->replica_id,
                                   .contact_age_ms = voter_age_ms(now_ms, voter->last_fetch_timestamp),
                                   .lacks_entries = voter->log_end_offset < quorum->high_watermark,
                                   .caught_up_age_ms = voter_age_ms(now_ms, voter->last_caught_up_timestamp)};
}

void problems_add_quorum(struct problems *problems, const struct describe_quorum_response *response)
{
    const struct describe_quorum_response_topics_partitions *quorum =
        response->topics_count == 1 && response->topics->partitions_count == 1 ? response->topics->partitions : NULL;
    const int error = response->error_code == ERROR_NONE && quorum != NULL ? quorum->error_code : response->error_code;

    /* A user who may not describe the quorum learns nothing about its health from that. */
    if (error != ERROR_NONE && error != ERROR_CLUSTER_AUTHORIZATION_FAILED) {
        problems_add(problems, PROBLEM_NO_CONTROLLER, "no active controller responds (%s)",
                     kafka_error_name((int16_t)error));
    }
    if (error != ERROR_NONE || quorum == NULL || quorum_time_ms(quorum) < 0) {
        return;
    }
    for (int32_t i = 0; i < quorum->current_voters_count; i++) {
        const struct voter_progress voter = voter_progress_at(quorum, i);

        problems_add_voter(problems, &voter);
    }
}

static bool voter_is_in_sync(const struct voter_progress *voter)
{
    const int64_t age_ms = voter->lacks_entries ? voter->caught_up_age_ms : voter->contact_age_ms;

    return age_ms >= 0 && age_ms <= VOTER_RESTART_LAG_MS;
}

struct voter_restart voter_restart_of(const struct describe_quorum_response_topics_partitions *quorum, int32_t id)
{
    struct voter_restart restart = {.verdict = VOTER_RESTART_NO_LEADER};
    bool votes = false;

    if (quorum == NULL || quorum->error_code != ERROR_NONE || quorum_time_ms(quorum) < 0) {
        return restart;
    }
    restart.voters = quorum->current_voters_count;
    for (int32_t i = 0; i < restart.voters; i++) {
        const struct voter_progress voter = voter_progress_at(quorum, i);

        votes = votes || voter.id == id;
        restart.remaining += voter.id != id && voter_is_in_sync(&voter);
    }
    if (!votes) {
        restart.verdict = VOTER_RESTART_UNKNOWN_ID;
    } else if (restart.remaining > restart.voters / 2) {
        restart.verdict = VOTER_RESTART_SAFE;
    } else {
        restart.verdict = restart.remaining == restart.voters - 1 ? VOTER_RESTART_UNAVOIDABLE : VOTER_RESTART_UNSAFE;
    }
    return restart;
}
