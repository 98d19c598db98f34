/* Q3 and Q10 of queue_model.h: compares what the leaders' logs hold, of the queue and of its dead letters, with what
 * the consumers have done. */
#include "tests/sim/queues/queue_model.h"

#include "common/base/assert.h"
#include "common/base/endian.h"
#include "common/batch/control_record.h"
#include "tests/sim/checkers/stored_log.h"
#include "tests/sim/situations.h"

#include <inttypes.h>
#include <stdio.h>

#define NUMBER_SIZE 24
/* Of a partition, with its markers. */
#define OFFSETS_MAX (4 * QUEUE_RECORDS_MAX)

SITUATIONS("queue: rejected record dead-lettered", "queue: expired record dead-lettered",
           "queue: exhausted record dead-lettered", "queue: record archived", "queue: aborted record skipped");

struct audit {
    struct queue *queue;
    int32_t partition; /* that is being read */
    int64_t end;       /* its high watermark */
    bool stored[QUEUE_RECORDS_MAX];
    bool aborted[QUEUE_RECORDS_MAX];
    int64_t open[QUEUE_RECORDS_MAX]; /* the producer id plus 1, while its transaction has no marker */
    bool dead[QUEUE_GROUPS][QUEUE_RECORDS_MAX];
    int32_t counted;            /* for queue_audit_dead: the partition, ... */
    bool lettered[OFFSETS_MAX]; /* ... and its offsets that have a dead letter of the first group */
};

static void audit_take_marker(struct audit *audit, int64_t producer_id, const struct record *record)
{
    struct control_record control;

    for (int i = 0; control_record_read(record, &control) == STATUS_OK && i < audit->queue->record_count; i++) {
        if (audit->open[i] == producer_id + 1 && audit->queue->records[i].partition == audit->partition) {
            audit->open[i] = 0;
            audit->aborted[i] = control.type == CONTROL_ABORT;
        }
    }
}

static void audit_take_records(void *context, const struct batch_header *header, struct record_iterator *records)
{
    struct audit *audit = context;
    struct record record;

    while (header->base_offset < audit->end && record_next(records, &record) == STATUS_OK) {
        const int number = header->control ? -1 : queue_identify(audit->queue, audit->partition, &record);

        if (header->control) {
            audit_take_marker(audit, header->producer_id, &record);
        } else if (number >= 0) {
            audit->stored[number] = true;
            audit->open[number] = header->transactional ? header->producer_id + 1 : 0;
        }
    }
}

static bool header_is(const struct record *record, const char *key, const char *text)
{
    struct bytes value;

    return record_header_find(record, key, &value) == STATUS_OK && value.size == strlen(text) &&
           memcmp(value.data, text, value.size) == 0;
}

static bool header_is_number(const struct record *record, const char *key, int64_t number)
{
    char text[NUMBER_SIZE];

    snprintf(text, sizeof(text), "%" PRId64, number);
    return header_is(record, key, text);
}

/* A dead letter has a copy of the value, unless the record was deleted before it could be read. */
static void audit_take_letter(struct audit *audit, const struct record *letter)
{
    const struct queue *queue = audit->queue;
    const int32_t number = letter->value.size >= sizeof(number) ? load_i32(letter->value.data) : -1;

    if (number < 0 || number >= queue->record_count) {
        return;
    }
    for (int i = 0; i < QUEUE_GROUPS; i++) {
        const struct queue_record *record = &queue->records[number];

        if (header_is(letter, "__dlq.errors.group", queue->groups[i].name) && queue->groups[i].dead_letters &&
            header_is(letter, "__dlq.errors.topic", QUEUE_TOPIC) &&
            header_is_number(letter, "__dlq.errors.partition", record->partition) &&
            (record->offset < 0 || header_is_number(letter, "__dlq.errors.offset", record->offset))) {
            audit->dead[i][number] = true;
            return;
        }
    }
    sim_fail(queue->scene->world, "the dead letter at offset %" PRId64 " has wrong headers", letter->offset);
}

static void audit_take_letters(void *context, const struct batch_header *header, struct record_iterator *records)
{
    struct audit *audit = context;
    struct record record;

    /* A leader may write a no-op marker to any partition. */
    while (!header->control && header->base_offset < audit->end && record_next(records, &record) == STATUS_OK) {
        audit_take_letter(audit, &record);
    }
}

/* False: a partition has no leader at the moment. */
static bool audit_read(struct audit *audit, const char *name, stored_visit visit)
{
    const struct cluster *cluster = audit->queue->scene->cluster;
    const struct image *image = peek_image(cluster);
    const struct topic_image *topic = image != NULL ? image_topic_by_name(image, string_of(name)) : NULL;
    struct partition_image row;

    for (int32_t i = 0; topic != NULL && topic_image_partition(topic, i, &row); i++) {
        const struct partition *leader = peek_replica(cluster, row.leader, topic_image_id(topic), i);

        if (leader == NULL || !leader->role.leader || !partition_end_is_known(leader)) {
            return false;
        }
        audit->partition = i;
        audit->end = leader->high_watermark;
        stored_log_walk(cluster, row.leader, leader, true, visit, audit);
    }
    return topic != NULL;
}

/* How the record has ended for the group: a situation; NULL if it has not. *wrong says what must never be. */
static const char *audit_ending(const struct audit *audit, int index, int number, const char **wrong)
{
    const struct queue *queue = audit->queue;
    const struct queue_group *group = &queue->groups[index];
    const struct queue_fate *fate = &group->fates[number];
    const bool has_cause = queue_may_give_up(queue, group, number);
    const bool expired = queue->records[number].times.expire_ms <= queue_peak_ms(queue);
    const bool dead = audit->dead[index][number];

    if (audit->aborted[number] && group->committed_only) {
        *wrong = fate->first_received_ns != 0 || dead ? "was aborted, but delivered or dead-lettered" : NULL;
        return "queue: aborted record skipped";
    }
    /* A group that was reset has dead letters from before. */
    if (dead && group->era == 0 && (!has_cause || fate->ending == QUEUE_ACCEPT)) {
        *wrong = has_cause ? "was accepted and dead-lettered" : "was dead-lettered without a cause";
    }
    if (dead && group->era == 0 && queue_claim_holds(queue, fate)) {
        *wrong = "was accepted in time of its last attempt, but dead-lettered";
    }
    if (dead && has_cause) {
        return fate->ending == QUEUE_REJECT ? "queue: rejected record dead-lettered"
               : expired                    ? "queue: expired record dead-lettered"
                                            : "queue: exhausted record dead-lettered";
    }
    if ((fate->sent & 1U << QUEUE_ACCEPT) != 0 && (fate->ending != QUEUE_REJECT || fate->contested)) {
        return "queue: record accepted";
    }
    return has_cause && !group->dead_letters ? "queue: record archived" : NULL;
}

static bool audit_record(const struct audit *audit, int index, int number, bool final)
{
    const struct queue *queue = audit->queue;
    const struct queue_group *group = &queue->groups[index];
    const struct queue_record *record = &queue->records[number];
    const char *wrong = NULL;
    const char *ending;

    if (record->offset < group->floors[record->partition] || !queue_tracks(queue, group, number)) {
        return true;
    }
    ending = audit_ending(audit, index, number, &wrong);
    if (!audit->stored[number]) {
        wrong = "is not in the log any more";
    } else if (wrong == NULL && ending == NULL && final) {
        wrong = group->fates[number].first_received_ns == 0 ? "was never delivered"
                                                            : "is neither accepted nor dead-lettered nor archived";
    }
    if (wrong != NULL) {
        sim_fail(queue->scene->world, "group %s, offset %" PRId64 " of " QUEUE_TOPIC "-%d: %s", group->name,
                 record->offset, record->partition, wrong);
    } else if (final) {
        sim_reached(queue->scene->world, ending);
    }
    return wrong == NULL && ending != NULL && audit->open[number] == 0;
}

bool queue_audit(struct queue *queue, bool final)
{
    struct audit audit = {.queue = queue};
    bool ended = true;

    if (!audit_read(&audit, QUEUE_TOPIC, audit_take_records) ||
        !audit_read(&audit, QUEUE_DEAD_TOPIC, audit_take_letters)) {
        return false;
    }
    for (int i = 0; i < QUEUE_GROUPS; i++) {
        for (int number = 0; number < queue->record_count; number++) {
            ended &= audit_record(&audit, i, number, final);
        }
    }
    return ended;
}

/* Also takes the letters without a value, of deleted records and of markers. */
static void audit_mark_lettered(void *context, const struct batch_header *header, struct record_iterator *records)
{
    struct audit *audit = context;
    struct record letter;
    struct bytes text;

    while (header->base_offset < audit->end && record_next(records, &letter) == STATUS_OK) {
        int offset = 0;

        if (!header_is(&letter, "__dlq.errors.group", audit->queue->groups[0].name) ||
            !header_is_number(&letter, "__dlq.errors.partition", audit->counted) ||
            record_header_find(&letter, "__dlq.errors.offset", &text) != STATUS_OK) {
            continue;
        }
        for (size_t i = 0; i < text.size; i++) {
            offset = offset * 10 + (text.data[i] - '0');
            ASSERT(offset >= 0 && offset < OFFSETS_MAX);
        }
        audit->lettered[offset] = true;
    }
}

/* Without dead letters, no client learns what became of a record whose accept got no response, or of a marker. */
static struct queue_bounds archived_bounds(const struct queue *queue, int32_t partition)
{
    const struct queue_group *group = &queue->groups[0];
    struct queue_bounds dead = {0, peek_high_watermark(queue->scene->cluster, queue->topic_id, partition)};

    for (int i = 0; i < queue->record_count; i++) {
        const struct queue_fate *fate = &group->fates[i];
        const bool given_up =
            fate->first_received_ns != 0 && (fate->sent & 1U << QUEUE_ACCEPT) == 0 && queue_tracks(queue, group, i);

        if (queue->records[i].partition == partition) {
            dead.least += (fate->ending == QUEUE_REJECT && !fate->contested) || given_up ? 1 : 0;
            dead.most -= fate->ending == QUEUE_ACCEPT ? 1 : 0;
        }
    }
    return dead;
}

bool queue_audit_dead(struct queue *queue, int32_t partition, struct queue_bounds *dead)
{
    struct audit audit = {.queue = queue, .counted = partition};

    if (!queue->groups[0].dead_letters) {
        *dead = archived_bounds(queue, partition);
        return true;
    }
    if (!audit_read(&audit, QUEUE_DEAD_TOPIC, audit_mark_lettered)) {
        return false;
    }
    *dead = (struct queue_bounds){0, 0};
    for (int i = 0; i < OFFSETS_MAX; i++) {
        dead->least += audit.lettered[i] ? 1 : 0;
    }
    dead->most = dead->least;
    return true;
}
