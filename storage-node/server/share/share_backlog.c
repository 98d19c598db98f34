/* Measures the backlog of share-partitions for the queue metrics. The request brings their stored positions, so the
 * leader loads and writes no state: watching a queue must neither change it nor keep it in memory. */
#include "common/base/integers.h"
#include "common/config/cluster/queue_retention.h"
#include "common/wire/error.h"
#include "storage-node/server/fetch/record_time.h"
#include "storage-node/server/shard/service.h"
#include "storage-node/server/share/share_handlers.h"
#include "storage-node/server/share/share_partition.h"
#include "storage-node/server/share/window/share_runs.h"
#include "wire/read_share_group_state_summary.h"

/* After a start, a due index is complete only when its log has been read. Until then the backlog is unknown. */
#define BACKLOG_TIMEOUT_NS NS_PER_SECOND
#define BACKLOG_THOUSANDTHS 1000

struct backlog_item {
    struct scatter_link link;
    struct scatter_part *part;
    struct share_position position;
    struct share_backlog *backlog;
    struct due_query query; /* its offsets are set even if it is not started */
};

/* Unlike the stored state, a window knows which records are acquired or blocked, and when they came due. */
static void backlog_use_window(const struct share_window *window, struct share_position *position)
{
    static const enum share_run_state WAITING[] = {SHARE_READY, SHARE_SUSPECT, SHARE_DYING};

    position->start_offset = window_start(window);
    position->window_end = window->end;
    position->unfinished = window_unfinished(window);
    position->schedule_floor = window->schedule.floor;
    position->due_ms = window->schedule.cursor.due_ms;
    position->due_offset = window->schedule.cursor.offset;
    position->deleted_count = window->deleted_count;
    position->waiting_offset = window->records[SHARE_UNREAD] > 0 ? position->waiting_offset : -1;
    for (size_t i = 0; i < ARRAY_COUNT(WAITING); i++) {
        const struct share_run *run = runs_first_of(window, WAITING[i]);

        if (run != NULL && (position->waiting_offset < 0 || run->range.first <= position->waiting_offset)) {
            position->waiting_offset = run->range.first;
            position->waiting_ms = int64_max(run->times.due_ms, run->retry_at_ms);
        }
    }
}

/* Brings the position up to date and within the log, and describes its offsets in the query. */
static void backlog_locate(struct shard *shard, const struct partition *partition, struct backlog_item *item)
{
    struct share_position *position = &item->position;
    const struct share_key key = {position->group_id, position->topic_id, position->partition};
    const struct share_partition *share = share_partition_find(shard->shares, &key);
    const int64_t start = partition_start_offset(partition);
    const int64_t end = int64_max(partition->high_watermark, start);
    struct due_query *query = &item->query;

    if (share != NULL && share->loaded && share->window.end >= 0 &&
        share->call.state.state_epoch == position->state_epoch) {
        backlog_use_window(&share->window, position);
    } else if (position->start_offset < 0) {
        struct share_config config;

        share_config_effective(shard->image, shard->service->config, key.group_id, &config);
        position->start_offset = position->window_end = config.offset_reset == SHARE_RESET_EARLIEST ? start : end;
    }
    position->window_end = int64_max(int64_min(position->window_end, end), 0);
    position->start_offset = int64_min(position->start_offset, position->window_end);
    position->unfinished = int64_max(int64_min(position->unfinished, position->window_end - position->start_offset), 0);
    const bool has_cursor = position->schedule_floor >= 0;

    query->untouched_from = int64_max(position->window_end, start);
    query->cursor = has_cursor ? (struct due_key){position->due_ms, position->due_offset} : (struct due_key){-1, -1};
    query->after = query->cursor;
    /* The cursor also passes untouched records. Their due times matter from the first one's timestamp on. */
    const int64_t time_ms = has_cursor ? record_time(shard, partition, query->untouched_from) : -1;

    if (time_ms >= 0 && time_ms <= query->cursor.due_ms) {
        query->after = (struct due_key){time_ms, -1};
    }
    query->offset_min = has_cursor ? position->schedule_floor : query->untouched_from;
    query->log_start = start;
    query->deleted_end = position->window_end;
    query->offset_max = end;
    query->until_ms = env_wall_ms(shard->env);
}

/* Raises the backlog's age to that of the first record in [offset, end), which was not due before `since_ms`. */
static void backlog_note_waiting(const struct backlog_item *item, const struct partition *partition, int64_t offset,
                                 int64_t end, int64_t since_ms)
{
    if (offset < 0 || offset >= end || item->backlog->age_ms < 0) {
        return;
    }
    const int64_t time_ms = record_time_before(item->part->call.shard, partition, offset, end);

    if (time_ms >= 0) {
        item->backlog->age_ms = int64_max(item->backlog->age_ms, item->query.until_ms - int64_max(time_ms, since_ms));
    } else if (time_ms != RECORD_TIME_NONE) {
        item->backlog->age_ms = -1;
    }
}

static int32_t backlog_retention_used(const struct backlog_item *item, const struct partition *partition,
                                      int64_t first_unfinished)
{
    const struct topic_config *config = &partition->topic->config;
    const int64_t end = partition->high_watermark;
    const int64_t local_start = partition_log_start_offset(partition->log);
    const int64_t age_ms = first_unfinished >= local_start
                               ? partition_log_retention_age_ms(partition->log, first_unfinished, item->query.until_ms)
                               : item->backlog->age_ms;
    const bool kept = string_is(item->position.group_id, partition->topic->name) &&
                      topic_keeps_unfinished_jobs(item->part->call.shard->image, item->position.group_id);
    double used = !kept && config->retention_ms > 0 && age_ms > 0 ? (double)age_ms / (double)config->retention_ms : 0;

    /* The average size of the local records also covers those in the store, and needs no index. */
    if (config->retention_bytes > 0 && first_unfinished < end && local_start < end) {
        const double record_bytes = (double)partition_log_size(partition->log) / (double)(end - local_start);
        const double by_size = record_bytes * (double)(end - first_unfinished) / (double)config->retention_bytes;

        used = by_size > used ? by_size : used;
    }
    return config->cleanup_delete ? (int32_t)((used < 1 ? used : 1) * BACKLOG_THOUSANDTHS) : 0;
}

static void backlog_conclude(const struct backlog_item *item, const struct partition *partition,
                             const struct due_census *census)
{
    const struct share_position *position = &item->position;
    const struct due_query *query = &item->query;
    struct share_backlog *backlog = item->backlog;
    const int64_t first = int64_max(position->start_offset, partition_start_offset(partition));
    /* The unfinished records of the window that are certainly deleted: the first, and those that cannot fit. */
    const int64_t kept = int64_max(
        int64_min(position->unfinished - (first > position->start_offset ? 1 : 0), position->window_end - first), 0);
    const int64_t untouched = query->offset_max - query->untouched_from;

    backlog->known = true;
    backlog->due = kept + census->pending_due + int64_max(untouched - census->untouched_later, 0);
    backlog->scheduled = census->pending_later + census->untouched_later;
    backlog->deleted = (position->unfinished - kept) + (query->untouched_from - position->window_end);
    backlog->deleted += census->pending_deleted;
    backlog->deleted += int64_min(position->deleted_count, INT64_MAX - backlog->deleted);
    if (kept > 0) {
        backlog_note_waiting(item, partition, position->waiting_offset, position->window_end, position->waiting_ms);
    }
    if (census->oldest.offset < query->offset_max) {
        backlog_note_waiting(item, partition, census->oldest.offset, census->oldest.offset + 1, census->oldest.due_ms);
    }
    backlog_note_waiting(item, partition, census->first_unlisted, census->next_listed, 0);
    if (census->first_unlisted < 0 && backlog->age_ms == 0 && untouched > census->untouched_later) {
        backlog->age_ms = -1;
    }
    /* Otherwise at most transaction markers and aborted records are left. */
    if (kept > 0 || backlog->scheduled > 0 || backlog->age_ms != 0) {
        backlog->retention_used = backlog_retention_used(item, partition, int64_min(first, census->first_pending));
    }
}

/* NULL unless this loop leads it and knows its end. */
static const struct partition *backlog_partition(const struct backlog_item *item)
{
    struct partition *partition;
    const int16_t error =
        shard_complete_partition(item->part->call.shard, item->position.topic_id, item->position.partition, &partition);

    return error == ERROR_NONE && partition_end_is_known(partition) ? partition : NULL;
}

static void backlog_counted(struct due_query *query, const struct due_result *result)
{
    const struct backlog_item *item = CONTAINER_OF(query, struct backlog_item, query);
    const struct partition *partition = backlog_partition(item);

    if (result->status == STATUS_OK && partition != NULL) {
        backlog_conclude(item, partition, &result->census);
    }
    scatter_part_release(item->part);
}

static void backlog_measure(struct backlog_item *item)
{
    const struct partition *partition = backlog_partition(item);

    if (partition == NULL) {
        return;
    }
    backlog_locate(item->part->call.shard, partition, item);
    if ((partition->topic->config.delivery_headers_enable || item->position.schedule_floor >= 0) &&
        partition_log_may_find_due(partition->log, &item->query)) {
        item->query.takes_census = true;
        item->query.count_max = 1;
        item->query.done = backlog_counted;
        item->part->pending++;
        partition_log_find_due(partition->log, &item->query);
    } else {
        const struct due_census census = due_census_empty(&item->query);

        backlog_conclude(item, partition, &census);
    }
}

static void backlog_part_run(struct scatter_part *part)
{
    while (part->next != NULL) {
        struct backlog_item *item = part->next;

        backlog_measure(item);
        part->next = item->link.next;
        if (part->next != NULL &&
            env_step_spend(part->call.shard->env, &part->step, item->backlog->due > 0 ? RECORD_TIME_COST : 1)) {
            return;
        }
    }
    if (part->pending > 1) {
        env_timer_start(part->call.shard->env, &part->timer, BACKLOG_TIMEOUT_NS);
    }
    scatter_part_release(part);
}

static void backlog_part_timeout(void *context)
{
    struct scatter_part *part = context;

    for (struct backlog_item *item = part->first; item != NULL; item = item->link.next) {
        due_query_cancel(&item->query);
    }
    part->pending = 1;
    scatter_part_release(part);
}

void handle_share_backlog(struct rpc_request *request)
{
    static const struct scatter_parallel PARALLEL = {
        .part_size = sizeof(struct scatter_part), .run = backlog_part_run, .timeout = backlog_part_timeout};
    const struct read_share_group_state_summary_request *body = request->body;
    struct read_share_group_state_summary_response *response = request->response;
    struct scatter *scatter = arena_need(&request->arena, 1, sizeof(*scatter));
    struct backlog_item *items = arena_need(&request->arena, (size_t)body->positions_count, sizeof(*items));

    scatter_init(scatter, request, &PARALLEL);
    response->backlogs_count = body->positions_count;
    response->backlogs = arena_need(&request->arena, (size_t)body->positions_count, sizeof(*response->backlogs));
    for (int32_t i = 0; i < body->positions_count; i++) {
        items[i].position = body->positions[i];
        items[i].backlog = &response->backlogs[i];
        if (items[i].position.partition >= 0) {
            items[i].part =
                scatter_add(scatter, &items[i].link, items[i].position.topic_id, items[i].position.partition);
        }
    }
    shard_scatter(request, scatter);
}
