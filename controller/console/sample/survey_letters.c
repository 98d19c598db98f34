/* The survey's counts of dead letters; see survey.h. */
#include "common/base/hash.h"
#include "controller/console/sample/queue_counts.h"
#include "controller/console/sample/shared_letters.h"
#include "controller/console/sample/survey.h"

/* A survey reads a shared topic for so many queues at most. The counts of further ones are unknown until it is their
 * turn. */
#define RECOUNTS_MAX 8
/* Reading for one queue costs about as much as so many partitions in the survey's other requests. */
#define RECOUNT_COST 1000
/* A count stays incomplete if a fetch has failed, or if the topic is too large. It is tried again this often. */
#define RECOUNT_RETRY_MS 30000

struct letters_survey {
    struct survey *survey;
    const struct survey *previous;
    struct kafka_runner runner;
    struct arena arena;
    int recounts;
};

static void call_for_survey(void *link, struct kafka_call *calls, size_t count)
{
    link_call(link, calls, count, SURVEY_TIMEOUT_MS);
}

/* The topic is read again only if its offsets or the queue's resolved letters have changed. */
static int64_t count_own_letters(struct letters_survey *letters, struct group_row *queue,
                                 const struct resolved_letters *resolved, const struct partition_offsets *rows,
                                 size_t count)
{
    const struct group_row *before = survey_group(letters->previous, queue->id);
    uint64_t state = hash_string(resolved->list) ^ hash_bytes(&resolved->topic_id, sizeof(resolved->topic_id));
    int64_t reasons[DEAD_REASONS];

    for (size_t i = 0; i < count; i++) {
        state = hash_u64(hash_u64(state + (uint64_t)rows[i].start) + (uint64_t)rows[i].end);
    }
    const bool retry = letters->survey->taken_ms / RECOUNT_RETRY_MS != letters->previous->taken_ms / RECOUNT_RETRY_MS;

    if (before != NULL && before->dead_state == state && (before->dead != UNKNOWN || !retry)) {
        queue->dead_state = state;
        return before->dead;
    }
    if (letters->recounts++ >= RECOUNTS_MAX) {
        return UNKNOWN;
    }
    const int64_t sum =
        shared_letters_count(&letters->runner, letters->survey->dataset.image, queue->id, rows, count, reasons);

    letters->survey->cost += RECOUNT_COST;
    queue->dead_state = state;
    return reasons[DEAD_UNEXAMINED] == 0 ? sum : UNKNOWN;
}

static int64_t count_letters(struct letters_survey *letters, struct group_row *queue)
{
    const struct image *image = letters->survey->dataset.image;
    const struct string name = queue->dead_letter_topic;
    const struct topic_image *topic = name.data != NULL ? image_topic_by_name(image, name) : NULL;
    const struct topic_sample *sample = topic != NULL ? survey_topic(letters->survey, topic) : NULL;

    if (sample == NULL) {
        return UNKNOWN;
    }
    const struct resolved_letters resolved = queue_resolved_letters(image, queue->id);
    const size_t count = (size_t)sample->partition_count;
    struct partition_offsets *rows = arena_need(&letters->arena, count + 1, sizeof(*rows));

    for (int32_t p = 0; p < sample->partition_count; p++) {
        rows[p] = (struct partition_offsets){
            .topic = name, .partition = p, .start = sample->partitions[p].start, .end = sample->partitions[p].end};
        /* The start offset was read later than the end offset, so a deletion may have moved it beyond that. */
        rows[p].end = rows[p].end >= 0 && rows[p].end < rows[p].start ? rows[p].start : rows[p].end;
    }
    const int64_t all = dead_letters_count(rows, count, &resolved);

    return all > 0 && queue->dead_letters_shared ? count_own_letters(letters, queue, &resolved, rows, count) : all;
}

void survey_count_letters(struct survey *survey, struct link *link, const struct survey *previous)
{
    struct letters_survey letters = {survey, previous, .runner = {.call = call_for_survey, .context = link}};

    arena_init(&letters.arena, SIZE_MAX / 2);
    const struct texts shared = shared_letters_topics(survey->dataset.image, &letters.arena);

    for (size_t g = 0; g < survey->groups->count; g++) {
        struct group_row *group = table_row(survey->groups, g);

        if (string_is(group->type, GROUP_TYPE_SHARE)) {
            group->dead_letter_topic = queue_dead_letter_topic(survey->dataset.image, group->id);
            group->dead_letters_shared = shared_letters_has(shared, group->dead_letter_topic);
            group->dead = count_letters(&letters, group);
        }
    }
    arena_deinit(&letters.arena);
}
