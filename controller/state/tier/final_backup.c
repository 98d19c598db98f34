/* See final_backup.h. */
#include "controller/state/tier/final_backup.h"

#include "common/base/ids.h"
#include "common/base/integers.h"
#include "common/metadata/restore.h"
#include "common/tier/stored.h"

#include "wire/alter_partition.h"

/* Of a partition's figures in a list, so that their sums over a topic cannot overflow. */
#define COPY_RECORDS_MAX (INT64_MAX >> 20)
#define COPY_UNDECIDED_MAX 1000

/* Why the topic's leaders would make no backup; NULL: they do. */
static const char *backup_obstacle(const struct image *image, const struct topic_image *topic)
{
    if (tier_ownership_of(image).role != TIER_OWNER) {
        return "the cluster does not own its folder in the store";
    }
    return tier_is_enabled(image, topic_image_name(topic)) || tier_backup_is_enabled(image, topic_image_name(topic))
               ? NULL
               : "remote.backup.enable is off";
}

/* False for a request that an abandoned deletion has left: its backup may lack newer records. */
static bool request_is_current(const struct decision *decision, struct backup_request request)
{
    return request.offset > decision->backup_wait->since_offset;
}

static const char *gap_reason(enum backup_outcome outcome, bool has_leader)
{
    switch (outcome) {
    case BACKUP_FAILED:
        return "the backup has failed; see millrace doctor";
    case BACKUP_HELD_BACK:
        return "a transaction was still open, or remote.log.copy.disable held records back";
    default:
        return has_leader ? "the backup did not finish in time" : "there was no leader";
    }
}

struct final_backup final_backup_of(const struct decision *decision, const struct topic_image *topic)
{
    const struct image *image = decision->image;
    const struct backup_wait *wait = decision->backup_wait;

    if (wait == NULL) {
        return (struct final_backup){0};
    }
    if (backup_obstacle(image, topic) != NULL) {
        return (struct final_backup){.gap = string_of(backup_obstacle(image, topic))};
    }
    const struct backup_request request = tier_backup_request_of(image, topic_image_id(topic));
    const bool current = request_is_current(decision, request);
    struct topic_partition partition = {topic_image_id(topic), 0};
    struct partition_image row;
    const char *reason = NULL;
    int32_t missing = 0;

    for (; topic_image_partition(topic, partition.index, &row); partition.index++) {
        const enum backup_outcome outcome =
            current ? tier_backup_outcome(image, partition, request.offset) : BACKUP_PENDING;

        if (outcome == BACKUP_PENDING && row.leader >= 0 && wait->waited_ms < wait->limit_ms) {
            return (struct final_backup){.pending = true};
        }
        if (outcome != BACKUP_STORED && missing++ == 0) {
            reason = gap_reason(outcome, row.leader >= 0);
        }
    }
    return missing == 0 ? (struct final_backup){.complete = true}
                        : (struct final_backup){.gap = arena_format(decision->arena, "in %d of %d partitions, %s",
                                                                    missing, partition.index, reason)};
}

void final_backup_request(const struct decision *decision, const struct topic_image *topic)
{
    const struct image *image = decision->image;
    const struct backup_request request = {.offset = image_offset(image) + (int64_t)decision->records->count + 1,
                                           .requested_ms = decision->now_ms};

    if (backup_obstacle(image, topic) == NULL &&
        !request_is_current(decision, tier_backup_request_of(image, topic_image_id(topic)))) {
        tier_backup_request_store(decision->records, image, topic_image_id(topic), request);
    }
}

static bool time_is_valid(int64_t time_ms)
{
    return time_ms > 0 && time_ms < INT64_MAX;
}

static void note_copies(const struct decision *decision, struct topic_partition partition,
                        const struct tier_backup_report *report)
{
    struct copy_list list = {.current_ms = report->current_ms, .policy = report->policy};

    for (int32_t i = 0; i < report->copies_count; i++) {
        struct tier_copy copy = report->copies[i];

        copy.bytes = copy.bytes > 0 && copy.bytes <= COPY_RECORDS_MAX ? copy.bytes : 0;
        copy.undecided = (int32_t)int64_max(int64_min(copy.undecided, COPY_UNDECIDED_MAX), 0);
        if (time_is_valid(copy.written_ms) && copy.records >= 0 && copy.records <= COPY_RECORDS_MAX) {
            copy_list_add(&list, copy);
        }
    }
    list.policy_ms = time_is_valid(report->policy_ms) ? report->policy_ms : 0;
    list.oldest_ms = time_is_valid(report->oldest_ms) ? report->oldest_ms : list.oldest_ms;
    tier_copy_list_store(decision->records, decision->image, partition, &list, false);
}

/* Only a restore goes on to an older copy. After an undelete, the new leader would erase the newer one. The new leader
 * epoch voids the log ends that other replicas have reported, and makes them begin again. */
static void reject_copy(const struct decision *decision, struct topic_partition partition, struct partition_image row,
                        int64_t object)
{
    const struct image *image = decision->image;
    const int64_t written_ms = tier_chosen_copy(image, partition).written_ms;

    if (written_ms > 0 && tier_is_undeleting(image, partition.topic_id) &&
        image_partition_awaits_restore(image, &row) && row.leader_epoch < INT32_MAX - 1 &&
        !uuid_is_zero(tier_restore_source(image, partition.topic_id).topic_id)) {
        tier_download_reject(decision->records, image, partition, (struct rejected_copy){written_ms, object});
        row.leader_epoch++;
        row.partition_epoch++;
        record_list_add_partition(decision->records, partition.topic_id, partition.index, &row);
    }
}

void final_backup_note_reports(const struct decision *decision, const struct alter_partition_request *request)
{
    const struct image *image = decision->image;
    bool rejected = false; /* one for each request, because a second report may be of the same partition */

    for (int32_t i = 0; i < request->backup_reports_count; i++) {
        const struct tier_backup_report *report = &request->backup_reports[i];
        const struct topic_partition partition = {report->topic_id, report->partition_index};
        const struct topic_image *topic = image_topic_by_id(image, report->topic_id);
        struct partition_image row;

        if (topic == NULL || !topic_image_partition(topic, partition.index, &row) ||
            row.leader_epoch != report->leader_epoch || !tier_was_used(image, report->topic_id)) {
            continue;
        }
        if (report->damaged_object != 0) {
            if (!rejected && ids_have(row.replicas, row.replica_count, request->broker_id)) {
                reject_copy(decision, partition, row, report->damaged_object);
                rejected = true;
            }
        } else if (row.leader != request->broker_id) {
            continue;
        } else if (report->request == 0) {
            note_copies(decision, partition, report);
        } else if (report->request == tier_backup_request_of(image, report->topic_id).offset &&
                   report->outcome > BACKUP_PENDING && report->outcome <= BACKUP_FAILED) {
            tier_backup_outcome_store(decision->records, image, partition, report->request,
                                      (enum backup_outcome)report->outcome);
        }
    }
}
