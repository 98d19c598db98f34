/* See queue_backlog.h. */
#include "storage-node/lag/queue_backlog.h"

#include "common/base/integers.h"
#include "common/base/threshold.h"
#include "common/metadata/image.h"
#include "common/mirror/mirror.h"
#include "wire/read_share_group_state_summary.h"

#define BACKLOG_REQUEST_ROWS THRESHOLD("lag.backlogs_per_request", 500, 1, 3)
/* The stored batches that are searched for a record whose retry delay is over. */
#define BACKLOG_BATCHES_MAX 256

struct backlog_request {
    struct kafka_call call;
    struct backlog_request *next;
    struct backlog_query *query;
    int32_t leader;
    struct read_share_group_state_summary_request body;
    struct share_backlog **results;
};

static void position_find_waiting(const struct share_state *state, int64_t now_ms, struct share_position *position)
{
    int64_t offset = state->start_offset;

    for (int32_t i = 0; i < state->batch_count && i < BACKLOG_BATCHES_MAX; i++) {
        const struct share_state_batch *batch = &state->batches[i];
        const bool uncovered = batch->first_offset > offset;

        if (uncovered || (!delivery_is_finished(batch->delivery_state) && batch->available_at_ms <= now_ms)) {
            /* The due time of a record that was pending is not stored. It is at most that of the cursor. */
            const int64_t due_ms = offset < state->progress.furthest_start ? state->progress.due_ms : 0;

            position->waiting_offset = offset;
            position->waiting_ms = int64_max(due_ms, uncovered ? 0 : batch->available_at_ms);
            return;
        }
        offset = int64_min(batch->last_offset, INT64_MAX - 1) + 1;
    }
}

static struct share_position position_of_stored(const struct stored_share *share, int64_t now_ms, struct arena *arena)
{
    const struct share_state *state = &share->state;
    struct share_position position = {.group_id = arena_copy_string(arena, share->key.group_id),
                                      .topic_id = share->key.topic_id,
                                      .partition = share->key.partition,
                                      .state_epoch = state->state_epoch,
                                      .start_offset = state->start_offset,
                                      .window_end = state->start_offset,
                                      .waiting_offset = -1,
                                      .schedule_floor = state->progress.schedule_floor,
                                      .due_ms = state->progress.due_ms,
                                      .due_offset = state->progress.due_offset,
                                      .deleted_count = state->progress.deleted_count};

    if (state->batch_count > 0 && state->start_offset >= 0) {
        position.window_end = int64_min(state->batches[state->batch_count - 1].last_offset, INT64_MAX - 1) + 1;
        position.unfinished = position.window_end - state->start_offset - int64_max(state->delivery_complete_count, 0);
        position_find_waiting(state, now_ms, &position);
    }
    return position;
}

void queue_rows_read(const struct share_table *table, const struct image *image, int64_t now_ms, struct arena *arena,
                     struct buffer *rows)
{
    LIST_EACH(link, &table->by_age)
    {
        const struct stored_share *share = LIST_ENTRY(link, struct stored_share, age);
        const struct topic_image *topic = image_topic_by_id(image, share->key.topic_id);
        struct partition_image partition;

        if (topic != NULL && topic_image_partition(topic, share->key.partition, &partition)) {
            const struct queue_row row = {
                .position = position_of_stored(share, now_ms, arena),
                .leader = partition.leader,
                .mirrored = mirror_topic_is_read_only(image, topic_image_name(topic))};

            buffer_append(rows, &row, sizeof(row));
        }
    }
}

static void backlog_request_done(struct kafka_call *call)
{
    const struct backlog_request *request = call->context;
    const struct read_share_group_state_summary_response *response = call->response;
    struct backlog_query *query = request->query;

    for (int32_t i = 0; response != NULL && i < response->backlogs_count && i < request->body.positions_count; i++) {
        if (response->backlogs[i].known) {
            *request->results[i] = response->backlogs[i];
        }
    }
    kafka_call_deinit(call);
    if (--query->pending == 0) {
        query->requests = NULL;
        query->done(query->context);
    }
}

/* The leader's newest request if it has room, or else a new one for at most `rows_left` rows. */
static struct backlog_request *backlog_request_for(struct backlog_query *query, int32_t leader, size_t rows_left,
                                                   struct arena *arena)
{
    const size_t capacity = (size_t)int64_min((int64_t)rows_left, BACKLOG_REQUEST_ROWS);
    struct backlog_request *request = query->requests;

    while (request != NULL && request->leader != leader) {
        request = request->next;
    }
    if (request == NULL || request->body.positions_count == BACKLOG_REQUEST_ROWS) {
        request = arena_need(arena, 1, sizeof(*request));
        request->next = query->requests;
        request->query = query;
        request->leader = leader;
        request->body.group_id = STRING("");
        request->body.positions = arena_need(arena, capacity, sizeof(*request->body.positions));
        request->results = (struct share_backlog **)arena_need(arena, capacity, sizeof(struct share_backlog *));
        query->requests = request;
        query->pending++;
    }
    return request;
}

bool backlog_query_start(struct backlog_query *query, struct kafka_client *client, const struct lag_table *table,
                         bool again, struct arena *arena)
{
    for (size_t i = 0; i < table->queue_count; i++) {
        struct queue_row *row = &table->queues[i];

        if (row->leader >= 0 && (!again || row->backlog.age_ms < 0)) {
            struct backlog_request *request = backlog_request_for(query, row->leader, table->queue_count - i, arena);

            request->results[request->body.positions_count] = &row->backlog;
            request->body.positions[request->body.positions_count++] = row->position;
        }
    }
    for (struct backlog_request *request = query->requests; request != NULL; request = request->next) {
        struct kafka_server *server = kafka_server_of(client, request->leader, false);

        request->call = (struct kafka_call){.route = {.kind = KAFKA_TO_SERVER, .server = server},
                                            .key = API_READ_SHARE_GROUP_STATE_SUMMARY,
                                            .version_max = 1,
                                            .request = &request->body,
                                            .timeout_ms = query->timeout_ms,
                                            .done = backlog_request_done,
                                            .context = request};
        kafka_call_start(client, &request->call);
    }
    return query->pending > 0;
}

void backlog_query_cancel(struct backlog_query *query)
{
    for (; query->requests != NULL; query->requests = query->requests->next) {
        kafka_call_deinit(&query->requests->call);
    }
    query->pending = 0;
}
