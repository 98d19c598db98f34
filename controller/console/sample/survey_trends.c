/* The histories from which the trends of lag follow; see survey.h. Each survey continues those of the one before. */
#include "controller/console/sample/survey.h"

#include <stdlib.h>

/* Further partitions have no trend, which bounds a survey's histories to about 9 MB. */
#define HISTORIES_MAX 100000

struct partition_history {
    struct string topic;
    int32_t partition;
    struct lag_history lag;
};

static int compare_group_ids(const void *id, const void *row)
{
    return string_compare(*(const struct string *)id, ((const struct group_row *)row)->id);
}

static int compare_histories(const void *key, const void *element)
{
    const struct lag_position *position = key;
    const struct partition_history *history = element;

    return partition_order(position->topic, position->partition, history->topic, history->partition);
}

const struct group_row *survey_group(const struct survey *survey, struct string id)
{
    const struct table *groups = survey->groups;

    return groups->count > 0
               ? bsearch(&id, table_row(groups, 0), groups->count, sizeof(struct group_row), compare_group_ids)
               : NULL;
}

struct lag_history survey_lag_history(const struct survey *survey, struct string id,
                                      const struct lag_position *position)
{
    const struct group_row *group = survey_group(survey, id);
    const struct partition_history *found =
        group != NULL && group->histories != NULL
            ? bsearch(position, group->histories, (size_t)group->partitions, sizeof(*found), compare_histories)
            : NULL;

    return found != NULL ? found->lag : (struct lag_history){0};
}

void survey_continue_histories(struct survey *survey, const struct survey *previous,
                               const struct lag_position *positions)
{
    size_t room = HISTORIES_MAX;

    for (size_t g = 0; g < survey->groups->count; g++) {
        struct group_row *group = table_row(survey->groups, g);
        const size_t count = group->partitions > 0 ? (size_t)group->partitions : 0;

        if (count > 0 && count <= room) {
            struct partition_history *histories = arena_need(&survey->dataset.arena, count, sizeof(*histories));

            for (size_t i = 0; i < count; i++) {
                histories[i] = (struct partition_history){positions[i].topic, positions[i].partition,
                                                          survey_lag_history(previous, group->id, &positions[i])};
                (void)lag_history_add(&histories[i].lag, &positions[i], survey->taken_ms);
            }
            group->histories = histories;
            room -= count;
        }
        positions += count;
    }
}
