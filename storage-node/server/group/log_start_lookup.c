/* See log_start_lookup.h. */
#include "storage-node/server/group/log_start_lookup.h"

#include "common/wire/error.h"
#include "storage-node/coordinator/share/share_state_client.h"

#define START_CALLS_MAX 32 /* in flight */
#define START_CALLS THRESHOLD("groups.start_lookups", START_CALLS_MAX, 1, 3)
#define START_TIMEOUT_NS NS_PER_SECOND

struct implied_row {
    struct implied_row *next;
    struct uuid topic_id;
    struct offset_fetch_response_groups_topics_partitions *row;
};

struct start_call {
    struct share_state_call call;
    struct log_start_lookup *lookup;
    struct offset_fetch_response_groups_topics_partitions *row;
};

struct log_start_lookup {
    struct group_request *visit;
    struct shard *shard;
    struct implied_row *waiting; /* not asked for yet */
    struct env_timer timer;
    int32_t in_flight;
    int32_t call_count;
    struct start_call *calls;
};

struct log_start_lookup *log_start_lookup_prepare(struct group_request *visit,
                                                  struct offset_fetch_response_groups *answer)
{
    struct arena *arena = &visit->request->arena;
    struct implied_row *rows = NULL;
    int32_t calls = 0;

    for (int32_t i = 0; i < answer->topics_count; i++) {
        const struct offset_fetch_response_groups_topics *topic = &answer->topics[i];

        for (int32_t k = 0; k < topic->partitions_count; k++) {
            struct offset_fetch_response_groups_topics_partitions *row = &topic->partitions[k];

            if (row->committed_offset == 0 &&
                group_coordinator_implies(visit->coordinator, answer->group_id, topic, row->partition_index)) {
                struct implied_row *implied = arena_need(arena, 1, sizeof(*implied));

                *implied = (struct implied_row){.next = rows, .topic_id = topic->topic_id, .row = row};
                rows = implied;
                calls += calls < (int32_t)START_CALLS ? 1 : 0;
            }
        }
    }
    if (rows == NULL) {
        return NULL;
    }
    struct log_start_lookup *lookup = arena_need(arena, 1, sizeof(*lookup));

    *lookup = (struct log_start_lookup){.visit = visit,
                                        .shard = visit->route.call.shard,
                                        .waiting = rows,
                                        .call_count = calls,
                                        .calls = arena_need(arena, (size_t)calls, sizeof(*lookup->calls))};
    return lookup;
}

static void start_lookup_end(void *context)
{
    struct log_start_lookup *lookup = context;

    env_timer_stop(lookup->shard->env, &lookup->timer);
    for (int32_t i = 0; i < lookup->call_count; i++) {
        share_state_cancel(&lookup->calls[i].call);
    }
    group_request_next(lookup->visit);
}

static void start_call_done(struct share_state_call *call, int16_t error, const struct share_state *result);

static void start_call_send(struct log_start_lookup *lookup, struct start_call *start)
{
    const struct implied_row *implied = lookup->waiting;

    lookup->waiting = implied->next;
    lookup->in_flight++;
    *start = (struct start_call){
        .call = {.operation = SHARE_STATE_LOG_START,
                 .key = {.topic_id = implied->topic_id, .partition = implied->row->partition_index},
                 .state = SHARE_STATE_NONE,
                 .done = start_call_done},
        .lookup = lookup,
        .row = implied->row};
    share_state_send(lookup->shard->share_state, &start->call);
}

static void start_call_done(struct share_state_call *call, int16_t error, const struct share_state *result)
{
    struct start_call *start = CONTAINER_OF(call, struct start_call, call);
    struct log_start_lookup *lookup = start->lookup;

    if (error == ERROR_NONE && result->start_offset > 0) {
        start->row->committed_offset = result->start_offset;
    }
    lookup->in_flight--;
    if (lookup->waiting != NULL) {
        start_call_send(lookup, start);
    } else if (lookup->in_flight == 0) {
        start_lookup_end(lookup);
    }
}

void log_start_lookup_run(struct log_start_lookup *lookup)
{
    env_timer_init(&lookup->timer, start_lookup_end, lookup);
    env_timer_start(lookup->shard->env, &lookup->timer, START_TIMEOUT_NS);
    for (int32_t i = 0; i < lookup->call_count; i++) {
        start_call_send(lookup, &lookup->calls[i]);
    }
}
