/* See removal_table.h. */
#include "controller/state/tier/removal_table.h"

#include "common/base/assert.h"
#include "common/base/integers.h"
#include "common/config/cluster/topic_config.h"
#include "common/metadata/restore.h"
#include "common/tier/stored.h"

#include "wire/alter_partition.h"

#include <inttypes.h>

/* A cause that has removed records within this time is routine. Its next removal waits for the periodic backup. */
#define ROUTINE_MS 3600000
/* So that an undelete fits into one metadata batch. */
#define INHERITED_PARTS_MAX 8000

/* One partition's held removals while a decision changes them. */
struct holding {
    const struct decision *decision;
    const struct topic_image *topic;
    struct topic_partition partition;
    struct removal *held;
    size_t count;
    int64_t given_up_start; /* the range of offsets that this decision gives up */
    int64_t given_up_end;
};

static struct holding holding_load(const struct decision *decision, const struct topic_image *topic, int32_t index)
{
    struct holding holding = {.decision = decision, .topic = topic, .partition = {topic_image_id(topic), index}};
    struct removal removal;

    while (tier_removal_at(decision->image, holding.partition, REMOVALS_HELD, holding.count, &removal)) {
        holding.count++;
    }
    holding.held = arena_need(decision->arena, holding.count + 1, sizeof(*holding.held));
    for (size_t i = 0; i < holding.count; i++) {
        (void)tier_removal_at(decision->image, holding.partition, REMOVALS_HELD, i, &holding.held[i]);
    }
    return holding;
}

static void holding_save(const struct holding *holding)
{
    const struct decision *decision = holding->decision;
    const struct string name = topic_image_name(holding->topic);

    for (const struct removal *removal = holding->held; removal < holding->held + holding->count; removal++) {
        if (removal->start < removal->end) {
            tier_removal_store(decision->records, decision->image, holding->partition, removal, true);
        }
    }
    if (holding->given_up_end > 0) {
        const struct string earlier = tier_notice_of(decision->image, NOTICE_GIVEN_UP, name, holding->partition.index);

        tier_notice_store(decision->records, decision->image, NOTICE_GIVEN_UP, name, holding->partition.index,
                          arena_format(decision->arena, "offsets %" PRId64 " to %" PRId64 "%s", holding->given_up_start,
                                       holding->given_up_end - 1, earlier.data != NULL ? " and earlier ones" : ""));
    }
}

static bool is_routine(const struct holding *holding, enum removal_cause cause)
{
    const struct decision *decision = holding->decision;
    struct removal listed;

    for (size_t i = 0; tier_removal_at(decision->image, holding->partition, REMOVALS_LISTED, i, &listed); i++) {
        if (listed.cause == cause && decision->now_ms - listed.listed_ms < ROUTINE_MS) {
            return true;
        }
    }
    return false;
}

/* Lists `removal`, with its offsets below `end`, as a part of the reported backup. */
static void list_removal(const struct holding *holding, struct removal removal, int64_t end,
                         const struct tier_backup_report *report)
{
    const struct decision *decision = holding->decision;

    removal.end = int64_max(removal.start, end);
    removal.urgent = false;
    removal.listed_ms = int64_max(decision->now_ms, 1);
    removal.backup_ms = decision->now_ms;
    if (removal.start < removal.end) {
        const struct tier_copy *backup = report->copies;
        const double share = (double)(removal.end - removal.start) / (double)int64_max(backup->records, 1);

        removal.backup_ms = backup->written_ms;
        removal.bytes = share < 1 ? (int64_t)((double)backup->bytes * share) : backup->bytes;
    }
    tier_removal_store(decision->records, decision->image, holding->partition, &removal, true);
}

/* Takes the offsets below `start` out of a held removal. */
static void holding_advance(const struct holding *holding, struct removal *removal, int64_t start)
{
    ASSERT(start > removal->start && start <= removal->end);
    tier_removal_store(holding->decision->records, holding->decision->image, holding->partition, removal, false);
    removal->start = start;
}

/* The leader no longer has the records below `offset`. */
static void holding_give_up(struct holding *holding, struct removal *removal, int64_t offset)
{
    const int64_t end = int64_min(offset, removal->end);

    if (removal->start >= end) {
        return;
    }
    holding->given_up_start = holding->given_up_end > 0 ? holding->given_up_start : removal->start;
    holding->given_up_end = end;
    removal->lost += end - removal->start;
    holding_advance(holding, removal, end);
    if (removal->start == removal->end) {
        list_removal(holding, *removal, end, NULL);
    }
}

/* The leader's log was cut, and has other records from `offset` on. The cut has its own notice. */
static void holding_clip(const struct holding *holding, int64_t offset)
{
    for (struct removal *removal = holding->held; removal < holding->held + holding->count; removal++) {
        const int64_t end = int64_max(offset, removal->start);

        if (end >= removal->end) {
            continue;
        }
        removal->lost += removal->end - end;
        removal->end = end;
        if (removal->start == end) {
            tier_removal_store(holding->decision->records, holding->decision->image, holding->partition, removal,
                               false);
            list_removal(holding, *removal, end, NULL);
        }
    }
}

static void holding_move_start(struct holding *holding, const struct alter_partition_request_log_starts *wanted)
{
    const struct decision *decision = holding->decision;
    const struct log_start present = image_log_start(decision->image, holding->partition);
    /* A new epoch may lower the offset: its leader has applied the old one as far as its log reached. */
    const int64_t committed = present.leader_epoch == wanted->leader_epoch ? present.offset : 0;
    const enum removal_cause cause = (enum removal_cause)wanted->cause;
    const bool manual = removal_is_manual(cause) && wanted->time_ms > 0;
    struct removal *last = &holding->held[holding->count > 0 ? holding->count - 1 : 0];
    const struct removal next = {.cause = cause,
                                 .time_ms = manual ? wanted->time_ms : decision->now_ms,
                                 .start = int64_max(wanted->removed_from, committed),
                                 .end = wanted->offset};

    if (wanted->offset <= committed) {
        return;
    }
    record_list_add_log_start(decision->records, decision->arena, holding->partition,
                              (struct log_start){.offset = wanted->offset, .leader_epoch = wanted->leader_epoch});
    if (committed == 0 && (wanted->cause > REMOVAL_EXPIRY || wanted->removed_from > 0)) {
        holding_clip(holding, wanted->removed_from);
    }
    if (wanted->cause <= REMOVAL_EXPIRY || wanted->cause > REMOVAL_SOURCE_TRIM || next.start >= next.end ||
        !tier_was_used(decision->image, holding->partition.topic_id)) {
        return;
    }
    if (holding->count > 0 && last->cause == cause && last->start < last->end && last->end == next.start &&
        (!manual || last->time_ms == next.time_ms)) {
        last->end = next.end;
    } else {
        holding->held[holding->count] = next;
        holding->held[holding->count++].urgent = manual || !is_routine(holding, cause);
    }
}

/* A routine removal grows while its backup is made. The rest is then a removal of its own. */
static void holding_settle(struct holding *holding, struct removal *removal, const struct tier_backup_report *report)
{
    const int64_t end = int64_min(removal->end, report->covered_end);

    if (removal->start >= end || (end < removal->end && removal_is_manual(removal->cause))) {
        return;
    }
    holding_give_up(holding, removal, report->end_offset - report->copies->records);
    if (removal->start < end) {
        /* After an unclean election, the log may end before the removal does. */
        list_removal(holding, *removal, int64_min(end, report->end_offset), report);
        holding_advance(holding, removal, end);
        *removal = (struct removal){
            .cause = removal->cause, .time_ms = holding->decision->now_ms, .start = end, .end = removal->end};
    }
}

static int64_t backup_retention_ms(const struct decision *decision, const struct topic_image *topic)
{
    return topic_config_backup_retention_ms(&(struct topic_config_sources){
        .image = decision->image, .config = decision->config, .broker_id = -1, .topic = topic_image_name(topic)});
}

/* The backups from before an undelete or a restore of the cluster are in another folder, and a report has room only
 * for the newest ones. */
static bool backup_is_gone(const struct holding *holding, const struct tier_backup_report *report, int64_t backup_ms)
{
    if (backup_ms < report->oldest_ms) {
        return tier_kept_copies_expiry(holding->decision->image, holding->partition.topic_id) < 0 &&
               uuid_is_zero(image_former_cluster_at(holding->decision->image, 0));
    }
    for (int32_t i = 0; i < report->copies_count; i++) {
        if (report->copies[i].written_ms <= backup_ms) {
            return report->copies[i].written_ms < backup_ms;
        }
    }
    return report->copies_count < COPY_LIST_MAX;
}

/* A part stays for longer than it is offered, so that no removal is offered without its oldest parts. Returns whether
 * the reversal that the report names is listed. */
static bool review_listed(const struct holding *holding, const struct tier_backup_report *report)
{
    const struct decision *decision = holding->decision;
    const int64_t retention_ms = backup_retention_ms(decision, holding->topic);
    struct removal listed;
    bool has_reversal = false;

    for (size_t i = 0; tier_removal_at(decision->image, holding->partition, REMOVALS_LISTED, i, &listed); i++) {
        if ((decision->now_ms - listed.listed_ms) / 2 > retention_ms) {
            tier_removal_store(decision->records, decision->image, holding->partition, &listed, false);
            continue;
        }
        listed.gone =
            listed.damaged || (listed.start < listed.end && backup_is_gone(holding, report, listed.backup_ms));
        tier_removal_store(decision->records, decision->image, holding->partition, &listed, true);
        has_reversal |= listed.cut_epoch == report->cut_epoch && !listed.gone;
    }
    return has_reversal;
}

bool removal_table_policy_changed(const struct image *image, const struct tier_backup_report *report)
{
    return tier_policy_changed(image, (struct topic_partition){report->topic_id, report->partition_index},
                               report->first_policy, report->policy);
}

/* Compaction and a reversal wait for their backup, so their removals are listed at once. */
static void list_awaited(const struct holding *holding, const struct tier_backup_report *report, bool has_reversal)
{
    const struct decision *decision = holding->decision;
    const int64_t start = int64_max(report->end_offset - report->copies->records,
                                    image_log_start(decision->image, holding->partition).offset);
    struct removal removal = {.cause = REMOVAL_COMPACTION, .time_ms = decision->now_ms, .start = start};

    if (report->compacts && removal_table_policy_changed(decision->image, report) && start < report->end_offset) {
        list_removal(holding, removal, report->end_offset, report);
    }
    removal.cause = REMOVAL_REVERSAL;
    removal.cut_epoch = report->cut_epoch;
    removal.start = int64_max(start, report->cut_offset);
    if (report->cut_epoch > 0 && !has_reversal) {
        list_removal(holding, removal, report->end_offset, report);
    }
}

void removal_table_move_start(const struct decision *decision, const struct topic_image *topic,
                              const struct alter_partition_request_log_starts *wanted)
{
    struct holding holding = holding_load(decision, topic, wanted->partition_index);

    holding_move_start(&holding, wanted);
    holding_save(&holding);
}

void removal_table_note_report(const struct decision *decision, const struct topic_image *topic,
                               const struct tier_backup_report *report)
{
    struct holding holding = holding_load(decision, topic, report->partition_index);
    const bool has_backup = report->request == 0 && report->copies_count > 0 && report->copies->records >= 0 &&
                            report->end_offset >= report->copies->records;

    /* A later log start offset of the same leader has clipped them already. */
    if (report->was_cut && image_log_start(decision->image, holding.partition).leader_epoch < report->leader_epoch) {
        holding_clip(&holding, report->removed_end);
    }
    holding_move_start(&holding, &(struct alter_partition_request_log_starts){.leader_epoch = report->leader_epoch,
                                                                              .offset = report->log_start,
                                                                              .removed_from = report->removed_from,
                                                                              .cause = report->cause,
                                                                              .time_ms = report->time_ms});
    const bool has_reversal = report->request == 0 && review_listed(&holding, report);
    const bool gets_backups = tier_backup_is_enabled(decision->image, topic_image_name(topic));

    for (size_t i = 0; i < holding.count; i++) {
        if (has_backup) {
            holding_settle(&holding, &holding.held[i], report);
        }
        holding_give_up(&holding, &holding.held[i], gets_backups ? report->local_start : INT64_MAX);
    }
    if (has_backup) {
        list_awaited(&holding, report, has_reversal);
    }
    if (report->compacts_early && holding.given_up_end == 0) {
        tier_notice_store(decision->records, decision->image, NOTICE_GIVEN_UP, topic_image_name(topic),
                          report->partition_index, STRING("those that compaction has replaced"));
    }
    holding_save(&holding);
}

const struct named_removal *removal_table_find(const struct decision *decision, const struct topic_image *topic,
                                               struct string name)
{
    const struct removal_scope scope = {topic_image_id(topic), topic_image_partition_count(topic),
                                        backup_retention_ms(decision, topic), decision->now_ms};
    const struct named_removal *named;
    const size_t count = tier_removals_of(decision->image, scope, decision->arena, &named);

    for (size_t i = 0; i < count; i++) {
        if (string_is(name, named[i].name)) {
            return &named[i];
        }
    }
    return NULL;
}

void removal_table_hasten(const struct decision *decision, struct uuid topic_id, const struct named_removal *named)
{
    for (const struct removal_part *part = named->parts; part != NULL; part = part->next) {
        struct removal removal = part->removal;

        removal.urgent = removal.listed_ms == 0;
        tier_removal_store(decision->records, decision->image, (struct topic_partition){topic_id, part->partition},
                           &removal, true);
    }
}

void removal_table_note_damage(const struct decision *decision, struct topic_partition original, struct removal removal)
{
    if (image_topic_by_id(decision->image, original.topic_id) != NULL) {
        removal.damaged = removal.gone = true;
        tier_removal_store(decision->records, decision->image, original, &removal, true);
    }
}

/* The undeleted replicas have no hidden records. The last backup has those that waited for an open transaction. */
static void list_with_last_backup(const struct decision *decision, struct topic_partition deleted,
                                  struct removal *removal)
{
    const struct copy_list list = tier_copy_list(decision->image, deleted);
    const int64_t offsets = removal->end - removal->start;
    const bool has_start = list.own_count > 0 && list.end_offset - list.copies->records <= removal->start;

    removal->end = has_start ? int64_max(removal->start, int64_min(removal->end, list.end_offset)) : removal->start;
    removal->lost += offsets - (removal->end - removal->start);
    removal->urgent = false;
    removal->listed_ms = decision->now_ms;
    removal->backup_ms = removal->start < removal->end ? list.copies->written_ms : decision->now_ms;
}

void removal_table_inherit(const struct decision *decision, struct removal_scope deleted, struct uuid topic_id)
{
    const struct named_removal *named;
    const size_t count = tier_removals_of(decision->image, deleted, decision->arena, &named);
    int64_t parts = 0;

    for (size_t i = 0; i < count && (parts += named[i].partitions) <= INHERITED_PARTS_MAX; i++) {
        for (const struct removal_part *part = named[i].parts; part != NULL; part = part->next) {
            struct removal removal = part->removal;

            if (removal.listed_ms == 0) {
                list_with_last_backup(decision, (struct topic_partition){deleted.topic_id, part->partition}, &removal);
            }
            tier_removal_store(decision->records, decision->image, (struct topic_partition){topic_id, part->partition},
                               &removal, true);
        }
    }
}
