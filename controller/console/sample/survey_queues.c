/* The survey's queues; see survey.h. */
#include "controller/console/sample/queue_counts.h"
#include "controller/console/sample/survey.h"

/* The queues that are asked about together. */
#define QUEUES_PER_ROUND 50
/* A request to a leader costs about as much as so many partitions in the survey's other requests. */
#define QUEUE_COST 10

struct queue_round {
    struct group_row *rows[QUEUES_PER_ROUND];
    struct queue_counts queues[QUEUES_PER_ROUND];
    size_t count;
};

static void count_round(struct link *link, struct queue_round *round)
{
    struct arena arena;

    arena_init(&arena, SIZE_MAX / 2);
    for (size_t i = 0; i < round->count; i++) {
        queue_counts_ask(&round->queues[i], link, &arena);
    }
    link_wait(link, SURVEY_TIMEOUT_MS);
    for (size_t i = 0; i < round->count; i++) {
        queue_counts_take(&round->queues[i], link);
        const struct share_counts sum = queue_counts_sum(round->queues[i].counts, round->queues[i].count);

        round->rows[i]->waiting = sum.waiting;
        round->rows[i]->in_flight = sum.in_flight;
        round->rows[i]->delayed = sum.retrying;
        round->rows[i]->scheduled = sum.scheduled;
        queue_counts_release(&round->queues[i], link);
    }
    arena_deinit(&arena);
    round->count = 0;
}

void survey_count_queues(struct survey *survey, struct link *link, const struct lag_position *positions)
{
    struct queue_round round = {.count = 0};

    for (size_t g = 0; g < survey->groups->count; g++) {
        struct group_row *group = table_row(survey->groups, g);
        const size_t count = group->partitions > 0 ? (size_t)group->partitions : 0;

        if (string_is(group->type, GROUP_TYPE_SHARE)) {
            round.rows[round.count] = group;
            round.queues[round.count++] =
                (struct queue_counts){.group = group->id, .positions = positions, .count = count};
            survey->cost += QUEUE_COST + count;
        }
        positions += count;
        if (round.count == QUEUES_PER_ROUND || g + 1 == survey->groups->count) {
            count_round(link, &round);
        }
    }
}

void survey_list_queues(struct survey *survey)
{
    for (size_t g = 0; g < survey->groups->count; g++) {
        const struct group_row *group = table_row(survey->groups, g);

        if (string_is(group->type, GROUP_TYPE_SHARE)) {
            table_add(survey->queues, group);
        }
    }
    survey->queues->incomplete = survey->groups->incomplete;
}
