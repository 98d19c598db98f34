/* See final_backup.h. */
#include "controller/state/tier/final_backup.h"

#include "common/base/ids.h"
#include "common/base/integers.h"
#include "common/metadata/restore.h"
#include "common/tier/stored.h"
#include "controller/state/tier/removal_table.h"

#include "wire/alter_partition.h"

/* Of a partition's figures in a list, so that their sums over a topic cannot overflow. */
#define COPY_RECORDS_MAX (INT64_MAX >> 20)

static bool gets_backups(const struct image *image, const struct topic_image *topic)
{
    return tier_is_enabled(image, topic_image_name(topic)) || tier_backup_is_enabled(image, topic_image_name(topic));
}

/* False for a request that an abandoned deletion has left, or whose leaders are about to take writes again: its backup
 * may lack newer records. */
static bool request_is_current(const struct decision *decision, struct backup_request request)
{
    return request.offset > decision->backup_wait->since_offset &&
           decision->now_ms - request.requested_ms <= BACKUP_WAIT_MS;
}

/* A partition without a leader is waited for, unless the deletion fails or goes ahead in any case. */
struct final_backup final_backup_of(const struct decision *decision, const struct topic_image *topic)
{
    const struct image *image = decision->image;

    if (decision->backup_wait == NULL) {
        return (struct final_backup){0};
    }
    if (!gets_backups(image, topic)) {
        return (struct final_backup){.gap = STRING("remote.backup.enable is off")};
    }
    const struct backup_request request = tier_backup_request_of(image, topic_image_id(topic));
    const bool current = request_is_current(decision, request);
    struct topic_partition partition = {topic_image_id(topic), 0};
    int32_t counts[BACKUP_NEEDS_ROOM + 1] = {0};
    struct partition_image row;
    bool awaits_leader = false;

    for (; topic_image_partition(topic, partition.index, &row); partition.index++) {
        enum backup_outcome outcome = current ? tier_backup_outcome(image, partition, request.offset) : BACKUP_PENDING;

        /* A partition that is still being downloaded has only what the store has. */
        outcome = image_partition_awaits_restore(image, &row) ? BACKUP_STORED : outcome;
        counts[outcome <= BACKUP_NEEDS_ROOM ? outcome : BACKUP_FAILED]++;
        awaits_leader |= outcome == BACKUP_PENDING && row.leader >= 0;
    }
    if (counts[BACKUP_NEEDS_ROOM] > 0) {
        return (struct final_backup){.gap = STRING("a disk needed the room"), .needs_room = true};
    }
    if (counts[BACKUP_FAILED] > 0 && !awaits_leader) {
        return (struct final_backup){
            .refusal = arena_format(decision->arena,
                                    "The topic was not deleted, because its last backup has failed in %d of %d "
                                    "partitions. See millrace doctor. To delete without it, purge the topic or set "
                                    "remote.backup.enable=false.",
                                    counts[BACKUP_FAILED], partition.index)};
    }
    if (counts[BACKUP_PENDING] > 0 || counts[BACKUP_HELD_BACK] == 0) {
        return (struct final_backup){.pending = counts[BACKUP_PENDING] > 0, .complete = counts[BACKUP_PENDING] == 0};
    }
    return (struct final_backup){
        .gap = arena_format(decision->arena,
                            "in %d of %d partitions, a transaction was still open, uploads were disabled, or an "
                            "earlier backup had to stay the newest",
                            counts[BACKUP_HELD_BACK], partition.index)};
}

void final_backup_request(const struct decision *decision, const struct topic_image *topic)
{
    const struct image *image = decision->image;
    const struct backup_request request = {.offset = image_offset(image) + (int64_t)decision->records->count + 1,
                                           .requested_ms = decision->now_ms};

    if (gets_backups(image, topic) &&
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
    const struct copy_list before = tier_copy_list(decision->image, partition);
    struct copy_list list = {.current_ms = report->current_ms,
                             .policy = report->policy,
                             .end_offset = int64_max(report->end_offset, 0)};

    for (int32_t i = 0; i < report->copies_count; i++) {
        struct tier_copy copy = report->copies[i];

        copy.bytes = copy.bytes > 0 && copy.bytes <= COPY_RECORDS_MAX ? copy.bytes : 0;
        if (time_is_valid(copy.written_ms) && copy.records >= 0 && copy.records <= COPY_RECORDS_MAX) {
            copy_list_add(&list, copy);
        }
    }
    /* An undeleted topic may have come back with a mistaken retention. */
    const bool undeleted = before.policy == 0 && tier_kept_copies_expiry(decision->image, partition.topic_id) >= 0;

    list.policy_ms =
        undeleted || removal_table_policy_changed(decision->image, report) ? decision->now_ms : before.policy_ms;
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

void final_backup_note_damage(const struct decision *decision, struct topic_partition partition)
{
    const struct image *image = decision->image;
    const struct topic_image *original =
        tier_is_undeleting(image, partition.topic_id)
            ? image_topic_by_id(image, tier_restore_source(image, partition.topic_id).topic_id)
            : NULL;
    const struct topic_image *topic = original != NULL ? original : image_topic_by_id(image, partition.topic_id);

    if (topic != NULL) {
        tier_notice_store(decision->records, image, NOTICE_DAMAGED, topic_image_name(topic), partition.index,
                          STRING("1"));
    }
}

/* A leader's later report has all that an earlier one has, and a decision can change a partition only once. */
static bool is_superseded(const struct alter_partition_request *request, int32_t index)
{
    const struct tier_backup_report *report = &request->backup_reports[index];

    for (const struct tier_backup_report *later = report + 1;
         later < request->backup_reports + request->backup_reports_count; later++) {
        if (later->partition_index == report->partition_index && uuid_equal(later->topic_id, report->topic_id) &&
            later->request <= 0) {
            return true;
        }
    }
    return false;
}

void final_backup_note_reports(const struct decision *decision, const struct alter_partition_request *request)
{
    const struct image *image = decision->image;

    for (int32_t i = 0; i < request->backup_reports_count; i++) {
        const struct tier_backup_report *report = &request->backup_reports[i];
        const struct topic_partition partition = {report->topic_id, report->partition_index};
        const struct topic_image *topic = image_topic_by_id(image, report->topic_id);
        struct partition_image row;

        if (topic == NULL || !topic_image_partition(topic, partition.index, &row) ||
            row.leader_epoch != report->leader_epoch ||
            !ids_have(row.replicas, row.replica_count, request->broker_id) ||
            (report->request <= 0 && is_superseded(request, i))) {
            continue;
        }
        if (report->found_damage || report->damaged_object != 0) {
            final_backup_note_damage(decision, partition);
        }
        if (!tier_was_used(image, report->topic_id)) {
            continue; /* an internal topic */
        }
        if (report->damaged_object != 0) {
            reject_copy(decision, partition, row, report->damaged_object);
        } else if (row.leader != request->broker_id) {
            continue;
        } else if (report->request <= 0) {
            removal_table_note_report(decision, topic, report);
            if (report->request == 0) {
                note_copies(decision, partition, report);
            }
        } else if (report->request == tier_backup_request_of(image, report->topic_id).offset &&
                   report->outcome > BACKUP_PENDING && report->outcome <= BACKUP_NEEDS_ROOM) {
            tier_backup_outcome_store(decision->records, image, partition, report->request,
                                      (enum backup_outcome)report->outcome);
        }
    }
}
