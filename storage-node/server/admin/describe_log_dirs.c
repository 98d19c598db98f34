/* DescribeLogDirs (KIP-113, KIP-827): what lies where, and how much room is left. Visits every loop for its partitions,
 * then the first, which knows the directories; the answer is put together where the request came in. */
#include "common/env/disk.h"
#include "common/rpc/server/image_request.h"
#include "common/wire/error.h"
#include "storage-node/log_dirs/directories.h"
#include "storage-node/replica/set/replica_stalls.h"
#include "storage-node/server/admin/admin_handlers.h"
#include "storage-node/server/shard/describe.h"
#include "storage-node/server/shard/replica_selector.h"
#include "storage-node/server/shard/scatter.h"
#include "storage-node/server/shard/service.h"
#include "wire/describe_log_dirs.h"

#include <stdlib.h>

#define DIRECTORY_NONE (-1)

/* One partition that may lie here. */
struct log_dir_row {
    struct string topic; /* of the request's image */
    int32_t partition;
    int32_t directory; /* DIRECTORY_NONE: it is not open here */
    int64_t size;
    int64_t lag; /* offsets behind the high watermark, or behind the log that this is to replace */
    bool blocks_writes;
    bool moves;  /* it is being copied elsewhere: */
    bool future; /* ... this row is of there */
    struct replica_move_progress progress;
};

struct log_dirs {
    struct log_dir_row *rows;
    size_t count;
};

static void log_dirs_add(struct scatter *scatter, const struct topic_image *topic, int32_t index)
{
    struct log_dirs *found = scatter->context;
    struct partition_image partition;
    struct log_dir_row *row;

    if (!topic_image_partition(topic, index, &partition) || !replica_selector_is_local(scatter->home, &partition)) {
        return;
    }
    row = &found->rows[found->count++];
    *row = (struct log_dir_row){
        .topic = topic_image_name(topic), .partition = index, .directory = DIRECTORY_NONE};
    scatter_add_replica(scatter, topic_image_id(topic), index, NULL, row);
}

static void log_dirs_add_all(struct rpc_request *request, const struct image *image, struct scatter *scatter)
{
    struct log_dirs *found = scatter->context;
    const int32_t id = scatter->home->node_id;

    found->rows = arena_need(&request->arena, (size_t)image_holdings(image, id)->replicas, sizeof(*found->rows));
    for (size_t i = 0; i < image_held_topic_count(image, id); i++) {
        const struct topic_image *topic = image_held_topic_at(image, id, i);

        for (int32_t j = 0; j < topic_image_partition_count(topic); j++) {
            log_dirs_add(scatter, topic, j);
        }
    }
}

static void log_dirs_add_named(struct rpc_request *request, const struct image *image, struct scatter *scatter)
{
    const struct describe_log_dirs_request *body = request->body;
    struct log_dirs *found = scatter->context;

    found->rows = arena_need(&request->arena, request->named, sizeof(*found->rows));
    for (int32_t i = 0; i < body->topics_count; i++) {
        const struct topic_image *topic = image_topic_by_name(image, body->topics[i].topic);

        for (int32_t j = 0; topic != NULL && j < body->topics[i].partitions_count; j++) {
            log_dirs_add(scatter, topic, body->topics[i].partitions[j]);
        }
    }
}

static void log_dirs_visit(struct shard *shard, struct scatter *scatter, struct scatter_item *item)
{
    const struct describe_log_dirs_request *body = scatter->request->body;
    struct log_dir_row *row = item->answer;
    struct partition *partition = replica_set_find(&shard->replicas, item->topic_id, row->partition);

    /* While the node stops a worker may have the logs. */
    if (partition != NULL && partition->state == PARTITION_ONLINE && !shard->replicas.stopping) {
        row->directory = partition->directory;
        row->size = (int64_t)partition_log_size(partition->log);
        row->blocks_writes = body->include_stalls && replica_stalls_block_writes(partition);
        row->moves = replica_move_progress(partition, &row->progress);
    }
}

static int log_dirs_compare(const void *a, const void *b)
{
    const struct log_dir_row *x = a;
    const struct log_dir_row *y = b;
    int order;

    if (x->directory != y->directory) {
        return x->directory < y->directory ? -1 : 1;
    }
    order = string_compare(x->topic, y->topic);
    return order != 0 ? order : (x->partition > y->partition) - (x->partition < y->partition);
}

/* How many rows from `first` on are of its directory and topic. */
static size_t log_dirs_run(const struct log_dirs *rows, size_t first)
{
    size_t end = first + 1;

    while (end < rows->count && rows->rows[end].directory == rows->rows[first].directory &&
           string_equal(rows->rows[end].topic, rows->rows[first].topic)) {
        end++;
    }
    return end - first;
}

/* The rows are sorted by directory, topic and partition. */
static void log_dirs_fill(struct rpc_request *request, const struct log_dirs *rows, int32_t directory,
                          struct describe_log_dirs_response_results *result)
{
    struct describe_log_dirs_response_results_topics *topic = NULL;

    result->topics = arena_need(&request->arena, rows->count, sizeof(*result->topics));
    for (size_t i = 0; i < rows->count; i++) {
        const struct log_dir_row *row = &rows->rows[i];
        struct describe_log_dirs_response_results_topics_partitions *partition;

        if (row->directory != directory) {
            continue;
        }
        if (topic == NULL || !string_equal(topic->name, row->topic)) {
            topic = &result->topics[result->topics_count++];
            describe_log_dirs_response_results_topics_init(topic);
            topic->name = row->topic;
            topic->partitions = arena_need(&request->arena, log_dirs_run(rows, i), sizeof(*topic->partitions));
        } else if (row->partition == row[-1].partition) {
            continue; /* asked for twice */
        }
        partition = &topic->partitions[topic->partitions_count++];
        describe_log_dirs_response_results_topics_partitions_init(partition);
        partition->partition_index = row->partition;
        partition->partition_size = row->size;
        partition->offset_lag = row->lag;
        partition->is_future_key = row->future;
        partition->blocks_writes = row->blocks_writes;
    }
}

/* Partitions that are being moved are told of both directories. */
static void log_dirs_add_futures(struct rpc_request *request, struct log_dirs *found)
{
    struct log_dir_row *rows;
    size_t moving = 0;

    for (size_t i = 0; i < found->count; i++) {
        moving += found->rows[i].moves;
    }
    if (moving == 0) {
        return;
    }
    rows = arena_need(&request->arena, found->count + moving, sizeof(*rows));
    memcpy(rows, found->rows, found->count * sizeof(*rows));
    found->rows = rows;
    for (size_t i = found->count; i-- > 0;) {
        if (rows[i].moves) {
            rows[found->count++] = (struct log_dir_row){.topic = rows[i].topic,
                                                        .partition = rows[i].partition,
                                                        .directory = rows[i].progress.directory,
                                                        .size = (int64_t)rows[i].progress.size,
                                                        .lag = rows[i].progress.lag,
                                                        .future = true};
        }
    }
}

static void log_dirs_answer(struct rpc_request *request, const struct image *image)
{
    struct log_dirs *found = ((struct scatter *)request->handler_state)->context;
    struct describe_log_dirs_response *response = request->response;

    (void)image;
    log_dirs_add_futures(request, found);
    if (found->count > 0) {
        qsort(found->rows, found->count, sizeof(*found->rows), log_dirs_compare);
    }
    for (int32_t i = 0; i < response->results_count; i++) {
        if (response->results[i].error_code == ERROR_NONE) {
            log_dirs_fill(request, found, i, &response->results[i]);
        }
    }
    rpc_request_complete(request);
}

static void log_dirs_come_home(struct rpc_request *request)
{
    const struct log_dirs *found = ((struct scatter *)request->handler_state)->context;

    rpc_request_look(request, shard_of_request(request)->image, found->count, log_dirs_answer);
}

/* On the first loop: the directories themselves. */
static void log_dirs_describe(struct rpc_request *request)
{
    struct shard *first = shard_at(shard_of_request(request), 0);
    const struct directories *directories = first->service->directories;
    struct describe_log_dirs_response *response = request->response;
    const size_t count = directories_count(directories);
    const struct describe_log_dirs_request *body = request->body;

    response->results_count = (int32_t)count;
    response->results = arena_need(&request->arena, count, sizeof(*response->results));
    for (size_t i = 0; i < count; i++) {
        struct describe_log_dirs_response_results *result = &response->results[i];
        struct disk_space space;

        describe_log_dirs_response_results_init(result);
        result->log_dir = string_of(directories_path(directories, i));
        result->directory_id = body->include_ids ? directories_id(directories, i) : UUID_ZERO;
        if (directories_failed(directories, i)) {
            result->error_code = ERROR_KAFKA_STORAGE_ERROR;
        } else if (disk_space(first->env->disk, directories_path(directories, i), &space) == STATUS_OK) {
            result->total_bytes = (int64_t)space.total;
            result->usable_bytes = (int64_t)space.usable;
            result->volume = body->include_ids ? (int64_t)space.volume : 0;
            result->full_in_ms = body->include_forecast ? first->service->full_in_ms[i] : -1;
        }
    }
    rpc_request_run_on(request, request->env, log_dirs_come_home);
}

static void log_dirs_visited(struct scatter *scatter)
{
    rpc_request_run_on(scatter->request, shard_at(scatter->home, 0)->env, log_dirs_describe);
}

static void log_dirs_plan(struct rpc_request *request, const struct image *image)
{
    const struct describe_log_dirs_request *body = request->body;
    struct scatter *scatter = scatter_create_serial(request, log_dirs_visit);

    describe_hold_image(image, request);
    scatter->context = arena_need(&request->arena, 1, sizeof(struct log_dirs));
    scatter->finish = log_dirs_visited;
    if (body->topics_count < 0) {
        log_dirs_add_all(request, image, scatter);
    } else {
        log_dirs_add_named(request, image, scatter);
    }
    shard_scatter(request, scatter);
}

void handle_describe_log_dirs(struct rpc_request *request)
{
    const struct describe_log_dirs_request *body = request->body;
    struct image *image = shard_of_request(request)->image;

    /* A few bytes may ask for everything. */
    rpc_request_hold_back(request);
    rpc_request_look(request, image, body->topics_count < 0 ? image_partition_count(image) : request->named,
                     log_dirs_plan);
}
