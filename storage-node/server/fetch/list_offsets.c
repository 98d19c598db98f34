/* ListOffsets (KIP-79, KIP-207, KIP-734): where a partition begins and ends, and which record is the first at or after
 * a time.
 *
 * A time is looked up in the time index by the owning loop; the batch it names may be compressed and cold, so a worker
 * reads it and looks into its records. A partition that is being opened is waited for a moment, as produce does.
 * A look-up that needs a download from the store is set aside, so that those of all partitions proceed together. So is
 * one that waits for a sync. */
#include "common/base/assert.h"
#include "common/base/memory.h"
#include "common/batch/record.h"
#include "common/env/disk.h"
#include "common/rpc/server/image_request.h"
#include "common/wire/error.h"
#include "storage-node/log/aging/log_append_times.h"
#include "storage-node/replica/partition_read.h"
#include "storage-node/replica/remote_log.h"
#include "storage-node/server/fetch/fetch_handlers.h"
#include "storage-node/server/fetch/partition_fetch.h"
#include "storage-node/server/fetch/record_time.h"
#include "storage-node/server/shard/scatter.h"
#include "wire/list_offsets.h"

#include <stdlib.h>

/* Looks into batches go on for so long: a request may ask for a hundred thousand, and its client may have gone. */
#define LOOK_NS_MAX (30 * NS_PER_SECOND)
/* If no download of a request ends for so long, its look-ups time out. The downloads go on, for the client's retry. */
#define DOWNLOAD_NS_MAX (5 * NS_PER_SECOND)
/* After this time a request no longer waits for syncs, and gets the offsets that are readable. */
#define SYNC_NS_MAX NS_PER_SECOND
#define TIME_LATEST (-1)
#define TIME_EARLIEST (-2)
#define TIME_MAX (-3)
#define TIME_EARLIEST_LOCAL (-4)
#define TIME_LATEST_TIERED (-5)
#define TIME_EARLIEST_PENDING_UPLOAD (-6)

/* The record that a look-up by time has found. */
struct offsets_record {
    int64_t offset; /* -1: none */
    int64_t timestamp;
    int32_t leader_epoch;
};

struct offsets_item {
    struct offsets_item *next;
    struct uuid topic_id;
    struct partition_wait load; /* while its partition is being opened, or it is `downloading`; then in `due` */
    bool downloading; /* or waiting for a sync */
    bool synced;      /* it has had its chance to wait for one */
    struct env_timer patience;
    struct scatter *scatter;
    int32_t shard;
    int64_t time;
    const int64_t *read_from; /* of the request */
    int32_t read_from_count;
    int64_t after; /* no batch below this offset has what is looked for */
    struct max_time_search largest; /* for TIME_MAX */
    /* For TIME_MAX, if the first batch's largest timestamp was deleted: the best of its remaining records, and the log
     * start offset for which that holds (0: there is no such batch). */
    struct offsets_record remainder;
    int64_t remainder_start;
    struct cold_reads cold;
    int32_t current_leader_epoch;
    struct list_offsets_response_topics_partitions *answer;
};

/* The scatter's context. */
struct offsets_progress {
    struct offsets_item *items;
    uint64_t downloaded_ns; /* when the request arrived, or one of its downloads last ended */
    /* Of the shard that has the request. */
    struct offsets_item *unvisited;
    struct list due;        /* items whose download has ended */
    size_t downloading;     /* items */
    struct env_timer timer; /* runs while only such items are left */
};

/* A look into the records of one batch, on a worker. */
struct offsets_job {
    struct env_job job;
    struct offsets_item *item;
    struct log_slice slice;
    int64_t time; /* TIME_MAX: the record with the largest timestamp */
    int64_t start; /* records below were deleted, though their batch is still there */
    size_t decompressed_max;
    int64_t header_time; /* the largest timestamp according to the batch's header */
    struct offsets_record found;
    enum status status;
};

/* Goes on with `item`, or with the next one if that is NULL. */
static void offsets_continue(struct shard *shard, struct scatter *scatter, struct offsets_item *item);
static void offsets_go_on_later(struct shard *shard, struct scatter *scatter);

/* The records of a batch that nobody had to look into may be larger than is looked into: its header has to do. A reader
 * that starts at its first record misses nothing. */
static void offsets_guess(struct offsets_job *job, const struct batch_header *header)
{
    if (job->time == TIME_MAX || header->max_timestamp >= job->time) {
        const int64_t first = header->base_offset > job->start ? header->base_offset : job->start;

        job->found.offset = job->time == TIME_MAX ? batch_last_offset(header) : first;
        job->found.timestamp = header->max_timestamp;
    }
    job->status = STATUS_OK;
}

static void offsets_scan(struct offsets_job *job, struct bytes batch)
{
    struct batch_header header;
    struct record_iterator iterator;
    struct record record;
    struct buffer scratch;
    struct bytes records;

    buffer_init(&scratch);
    job->status = batch_header_read(batch, &header);
    if (job->status == STATUS_OK) {
        job->header_time = header.max_timestamp;
        job->status = batch_records(batch, &header, NULL, job->decompressed_max, &scratch, &records);
    }
    if (job->status == STATUS_TOO_LARGE) {
        offsets_guess(job, &header);
    } else if (job->status == STATUS_OK) {
        record_iterator_init(&iterator, &header, records);
        while ((job->status = record_next(&iterator, &record)) == STATUS_OK) {
            if (record.offset < job->start) {
                continue;
            }
            if (job->time == TIME_MAX ? record.timestamp > job->found.timestamp || job->found.offset < 0
                                      : record.timestamp >= job->time) {
                job->found.offset = record.offset;
                job->found.timestamp = record.timestamp;
                if (job->time != TIME_MAX) {
                    break;
                }
            }
        }
        if (job->status == STATUS_END) {
            job->status = STATUS_OK;
        }
    }
    buffer_deinit(&scratch);
}

static void offsets_work(struct env_job *base)
{
    struct offsets_job *job = CONTAINER_OF(base, struct offsets_job, job);
    uint8_t *batch = memory_alloc(job->slice.size);
    size_t got = 0;

    job->status = file_read(job->slice.file, job->slice.position, batch, job->slice.size, &got);
    if (job->status == STATUS_OK && (got < job->slice.size || !batch_crc_matches(bytes_of(batch, got)))) {
        job->status = STATUS_CORRUPT;
    }
    if (job->status == STATUS_OK) {
        offsets_scan(job, bytes_of(batch, got));
    } else {
        file_suspect(job->slice.file);
    }
    memory_free(batch);
}

static void offsets_answer_with(struct offsets_item *item, const struct offsets_record *record)
{
    if (record->offset >= 0) {
        item->answer->offset = record->offset;
        item->answer->timestamp = record->timestamp;
        item->answer->leader_epoch = record->leader_epoch;
    }
}

/* False if the batch was chosen for the timestamp of a deleted record, so that the later batches have to be searched.
 * Of records with equal timestamps the first is the answer. */
static bool offsets_take_largest(const struct offsets_job *job)
{
    struct offsets_item *item = job->item;

    if (job->slice.first_offset < job->start && job->found.timestamp < job->header_time) {
        item->remainder = job->found;
        item->remainder_start = job->start;
        item->after = job->slice.next_offset;
        item->largest = (struct max_time_search){.next_offset = item->after};
        return false;
    }
    if (item->remainder_start > 0 && item->remainder.offset >= 0 && item->remainder.timestamp >= job->found.timestamp) {
        offsets_answer_with(item, &item->remainder);
    } else {
        offsets_answer_with(item, &job->found);
    }
    return true;
}

static void offsets_done(struct env_job *base)
{
    struct offsets_job *job = CONTAINER_OF(base, struct offsets_job, job);
    struct list_offsets_response_topics_partitions *answer = job->item->answer;
    struct scatter *scatter = job->item->scatter;
    struct offsets_item *next = NULL;

    file_unref(job->slice.file);
    if (job->status != STATUS_OK) {
        answer->error_code = shard_error_of(job->status);
    } else if (job->time == TIME_MAX) {
        next = offsets_take_largest(job) ? next : job->item;
    } else if (job->found.offset >= 0) {
        offsets_answer_with(job->item, &job->found);
    } else if (job->slice.first_offset < job->start) {
        /* What the batch's header promised was deleted: a later one may have it. Once only: headers that lie would have
         * the whole log read. */
        job->item->after = job->slice.next_offset;
        next = job->item;
    }
    memory_free(job);
    offsets_continue(scatter_shard(scatter), scatter, next);
}

static void offsets_prefetched(void *context)
{
    struct offsets_item *item = context;

    offsets_continue(scatter_shard(item->scatter), item->scatter, item);
}

static void offsets_downloaded(struct partition_wait *download, enum status status)
{
    struct offsets_item *item = CONTAINER_OF(download, struct offsets_item, load);
    struct offsets_progress *progress = item->scatter->context;
    struct shard *shard = scatter_shard(item->scatter);

    env_timer_stop(shard->env, &item->patience);
    item->downloading = false;
    progress->downloading--;
    progress->downloaded_ns = status == STATUS_PENDING ? progress->downloaded_ns : env_now_ns(shard->env);
    list_append(&progress->due, &download->link);
    if (env_timer_active(&progress->timer)) {
        env_timer_stop(shard->env, &progress->timer);
        offsets_continue(shard, item->scatter, NULL);
    }
}

static void offsets_downloads_timed_out(void *context)
{
    struct scatter *scatter = context;
    struct offsets_progress *progress = scatter->context;

    for (struct offsets_item *item = progress->items; item != NULL; item = item->next) {
        if (item->downloading) {
            item->downloading = false;
            env_timer_stop(scatter_shard(scatter)->env, &item->patience);
            list_remove(&item->load.link);
            item->answer->error_code = ERROR_REQUEST_TIMED_OUT;
        }
    }
    progress->downloading = 0;
    scatter_next(scatter);
}

/* What leaders before us have shown may end later than what we know to be committed: then there is no answer yet. */
static bool offsets_end_is_known(const struct scatter *scatter, struct offsets_item *item,
                                 const struct partition *partition)
{
    if (!partition_end_is_known(partition)) {
        item->answer->error_code =
            scatter->request->version >= 5 ? ERROR_OFFSET_NOT_AVAILABLE : ERROR_LEADER_NOT_AVAILABLE;
        return false;
    }
    return true;
}

/* What this reader may see ends there: who wants nothing of open transactions stops in front of the first. */
static int64_t offsets_end(const struct scatter *scatter, const struct partition *partition)
{
    const struct list_offsets_request *request = scatter->request->body;

    return request->isolation_level == 1 ? partition_stable_end(partition) : partition->high_watermark;
}

/* Starts a look-up by time. False: the answer is plain already, or the item is set aside for a download. */
static bool offsets_find(struct shard *shard, struct scatter *scatter, struct offsets_item *item,
                         struct partition *partition)
{
    if (item->remainder_start > 0 && item->remainder_start != partition_start_offset(partition)) {
        /* The remainder's best record may have been deleted meanwhile. */
        item->remainder_start = 0;
        item->after = 0;
        item->largest = (struct max_time_search){0};
    }
    const struct partition_read read = {.kind = item->time == TIME_MAX ? READ_MAX_TIME : READ_BY_TIME,
                                        .offset = item->after,
                                        .end = offsets_end(scatter, partition),
                                        .timestamp_ms = item->time,
                                        .largest = &item->largest,
                                        .remote = true,
                                        .download = &item->load,
                                        .owner = read_owner_of(scatter->request)};
    struct offsets_job *job;
    struct log_slice slice;
    enum status status;

    item->load = (struct partition_wait){.done = offsets_downloaded};
    list_init(&item->load.link);
    status = partition_read(partition, &read, &item->cold, &slice);
    if (status == STATUS_COLD) {
        partition_read_wait(shard->env, &item->cold, offsets_prefetched, item);
        return true;
    }
    if (status == STATUS_PENDING) {
        item->downloading = true;
        ((struct offsets_progress *)scatter->context)->downloading++;
        return false;
    }
    if (status == STATUS_BUSY) {
        item->after = item->time == TIME_MAX ? item->after : slice.next_offset;
        scatter_pause(scatter, offsets_go_on_later, item);
        return true;
    }
    if (status == STATUS_NOT_FOUND) {
        if (offsets_end_is_known(scatter, item, partition) && item->remainder_start > 0) {
            offsets_answer_with(item, &item->remainder);
        }
        return false;
    }
    if (status != STATUS_OK) {
        item->answer->error_code = shard_error_of(status);
        return false;
    }
    job = memory_alloc_zero(1, sizeof(*job));
    job->item = item;
    job->slice = slice;
    job->time = item->time;
    job->start = partition_start_offset(partition);
    job->decompressed_max = (size_t)partition->topic->config.max_decompressed_message_bytes;
    job->found.offset = -1;
    job->found.timestamp = -1;
    job->found.leader_epoch = partition_epoch_of(partition, slice.first_offset);
    job->job.work = offsets_work;
    job->job.done = offsets_done;
    env_submit_to(shard->env, ENV_LANE_READ, slice.file->drive, &job->job);
    return true;
}

/* What other nodes ask for beside the end: see storage-node/lag. */
static void offsets_tell_times(struct shard *shard, struct scatter *scatter, struct offsets_item *item,
                               const struct partition *partition)
{
    item->answer->read_times = arena_need(&scatter->request->arena, (size_t)item->read_from_count, sizeof(int64_t));
    item->answer->read_times_count = item->read_from_count;
    for (int32_t i = 0; i < item->read_from_count; i++) {
        item->answer->read_times[i] = record_time(shard, partition, item->read_from[i]);
    }
    scatter_spend(scatter, (uint32_t)item->read_from_count * RECORD_TIME_COST);
}

/* The last offset in the store, or the first that is still to be uploaded. Both stay -1 unless the topic is tiered. */
static void offsets_tell_tiered(struct offsets_item *item, const struct partition *partition)
{
    const struct remote_log *remote = partition_remote(partition);
    const int64_t end = remote != NULL ? remote->pointer.end_offset : 0;
    const int64_t start = partition_start_offset(partition);

    if (!partition_is_tiered(partition)) {
        return;
    }
    if (item->time == TIME_EARLIEST_PENDING_UPLOAD) {
        item->answer->offset = end > start ? end : start;
        item->answer->leader_epoch = partition_epoch_of(partition, item->answer->offset);
    } else if (end > 0) {
        item->answer->offset = end - 1;
        item->answer->leader_epoch = remote->pointer.last_epoch;
    }
}

/* Its partition is opened, or time is up: on the loop of the partition. */
static void offsets_go_on(void *context)
{
    struct offsets_item *item = context;
    struct shard *shard = scatter_shard(item->scatter);

    list_remove(&item->load.link);
    env_timer_stop(shard->env, &item->patience);
    offsets_continue(shard, item->scatter, item);
}

static void offsets_loaded(struct partition_wait *load, enum status status)
{
    (void)status;
    offsets_go_on(CONTAINER_OF(load, struct offsets_item, load));
}

/* All partitions of a request are waited for together, not one after the other. */
static bool offsets_park(struct shard *shard, struct scatter *scatter, struct offsets_item *item)
{
    struct partition *partition = shard_partition_loading(shard, item->topic_id, item->answer->partition_index);
    const uint64_t now_ns = env_now_ns(shard->env);
    const uint64_t end_ns = scatter->request->received_ns + SHARD_LOAD_PATIENCE_NS;

    if (partition == NULL || now_ns >= end_ns) {
        return false;
    }
    item->load = (struct partition_wait){.event = WAIT_LOADED, .done = offsets_loaded};
    partition_wait(partition, &item->load);
    env_timer_init(&item->patience, offsets_go_on, item);
    env_timer_start(shard->env, &item->patience, end_ns - now_ns);
    return true;
}

static void offsets_sync_timed_out(void *context)
{
    struct offsets_item *item = context;

    list_remove(&item->load.link);
    offsets_downloaded(&item->load, STATUS_OK);
}

/* Sets the item aside until the records that are written now are readable. False if they are, or do not matter. */
static bool offsets_await_sync(struct shard *shard, struct offsets_item *item, struct partition *partition)
{
    const uint64_t now_ns = env_now_ns(shard->env);
    const uint64_t end_ns = item->scatter->request->received_ns + SYNC_NS_MAX;
    const bool wanted = !item->synced && (item->time >= TIME_LATEST || item->time == TIME_MAX);

    item->synced = true;
    if (!wanted || now_ns >= end_ns || !partition_awaits_own_sync(partition)) {
        return false;
    }
    item->downloading = true;
    ((struct offsets_progress *)item->scatter->context)->downloading++;
    item->load = (struct partition_wait){
        .event = WAIT_READABLE, .offset = partition_log_written_end(partition->log) - 1, .done = offsets_downloaded};
    partition_wait(partition, &item->load);
    env_timer_init(&item->patience, offsets_sync_timed_out, item);
    env_timer_start(shard->env, &item->patience, end_ns - now_ns);
    return true;
}

/* False: it goes on when the partition is opened, or when a worker is through with it. */
static bool offsets_answer(struct shard *shard, struct scatter *scatter, struct offsets_item *item)
{
    struct list_offsets_response_topics_partitions *answer = item->answer;
    struct partition *partition;

    if (offsets_park(shard, scatter, item)) {
        return false;
    }
    answer->error_code = shard_complete_partition(shard, item->topic_id, answer->partition_index, &partition);
    if (answer->error_code == ERROR_NONE) {
        answer->error_code = shard_check_epoch(partition, item->current_leader_epoch);
    }
    if (answer->error_code != ERROR_NONE || offsets_await_sync(shard, item, partition)) {
        return true;
    }
    switch (item->time) {
    case TIME_LATEST:
        if (!offsets_end_is_known(scatter, item, partition)) {
            return true;
        }
        answer->offset = offsets_end(scatter, partition);
        /* The records that follow in a mirror have the source's lower epochs. */
        answer->leader_epoch = partition->role.mirror.active ? partition_log_epoch_of(partition->log, answer->offset)
                                                             : partition->role.leader_epoch;
        if (item->read_from_count > 0) {
            offsets_tell_times(shard, scatter, item, partition);
        }
        return true;
    case TIME_EARLIEST:
    case TIME_EARLIEST_LOCAL:
        answer->offset = item->time == TIME_EARLIEST || partition_hides_records(partition)
                             ? partition_start_offset(partition)
                             : partition_log_start_offset(partition->log);
        answer->leader_epoch = partition_epoch_of(partition, answer->offset);
        return true;
    case TIME_LATEST_TIERED:
    case TIME_EARLIEST_PENDING_UPLOAD:
        offsets_tell_tiered(item, partition);
        return true;
    default:
        if (env_now_ns(shard->env) > scatter->request->received_ns + LOOK_NS_MAX) {
            answer->error_code = ERROR_REQUEST_TIMED_OUT;
            return true;
        }
        answer->appended_offset = item->time >= 0 ? partition_log_appended_since(partition->log, item->time) : -1;
        return (item->time == TIME_MAX && !offsets_end_is_known(scatter, item, partition)) ||
               !offsets_find(shard, scatter, item, partition);
    }
}

static void offsets_go_on_later(struct shard *shard, struct scatter *scatter)
{
    offsets_continue(shard, scatter, scatter->rest);
}

/* Those whose download has ended come first, before its result can be evicted. NULL: none is left for now. */
static struct offsets_item *offsets_take_item(struct offsets_progress *progress)
{
    struct list *due = list_take_first(&progress->due);
    struct offsets_item *item = progress->unvisited;

    if (due != NULL) {
        return LIST_ENTRY(due, struct offsets_item, load.link);
    }
    progress->unvisited = item != NULL ? item->next : NULL;
    return item;
}

/* A look-up by time has a turn of its own: where nothing is found, it may have gone over many batches. */
static void offsets_continue(struct shard *shard, struct scatter *scatter, struct offsets_item *item)
{
    struct offsets_progress *progress = scatter->context;

    for (item = item != NULL ? item : offsets_take_item(progress); item != NULL; item = offsets_take_item(progress)) {
        if (item->shard != (int32_t)shard->index || item->answer->error_code != ERROR_NONE) {
            continue;
        }
        if (scatter_budget_spent(scatter)) {
            scatter_pause(scatter, offsets_go_on_later, item);
            return;
        }
        item->scatter = scatter;
        if (!offsets_answer(shard, scatter, item)) {
            return;
        }
        cold_reads_clear(&item->cold);
        scatter_spend(scatter, item->time >= 0 || item->time == TIME_MAX ? ENV_TURN_PART : 1);
    }
    if (progress->downloading > 0) {
        const uint64_t now_ns = env_now_ns(shard->env);
        const uint64_t end_ns = progress->downloaded_ns + DOWNLOAD_NS_MAX;

        env_timer_start(shard->env, &progress->timer, end_ns > now_ns ? end_ns - now_ns : 0);
        return;
    }
    scatter_next(scatter);
}

static void offsets_visit(struct shard *shard, struct scatter *scatter)
{
    struct offsets_progress *progress = scatter->context;

    progress->unvisited = progress->items;
    list_init(&progress->due);
    env_timer_init(&progress->timer, offsets_downloads_timed_out, scatter);
    offsets_continue(shard, scatter, NULL);
}

static void offsets_finish(struct scatter *scatter)
{
    const struct offsets_progress *progress = scatter->context;

    if (scatter->request->version < 4) {
        /* Those versions have no place for the epoch. */
        for (struct offsets_item *item = progress->items; item != NULL; item = item->next) {
            item->answer->leader_epoch = -1;
        }
    }
    rpc_request_complete(scatter->request);
}

/* The first version that knows a special time; INT16_MAX: none does. */
static int16_t offsets_version_of(int64_t time)
{
    switch (time) {
    case TIME_MAX:
        return 7;
    case TIME_EARLIEST_LOCAL:
        return 8;
    case TIME_LATEST_TIERED:
        return 9;
    case TIME_EARLIEST_PENDING_UPLOAD:
        return 11;
    default:
        return time < TIME_EARLIEST ? INT16_MAX : 1;
    }
}

/* A partition as the request names it. */
struct offsets_name {
    struct string topic;
    int32_t partition;
    int32_t place; /* in the request */
};

enum offsets_naming { NAMED_ONCE, NAMED_MORE_OFTEN, NAMED_BEFORE };

static int offsets_compare_names(const void *a, const void *b)
{
    const struct offsets_name *x = a;
    const struct offsets_name *y = b;
    const int order = string_compare(x->topic, y->topic);

    if (order != 0) {
        return order;
    }
    return x->partition != y->partition ? (x->partition > y->partition) - (x->partition < y->partition)
                                        : (x->place > y->place) - (x->place < y->place);
}

/* How often the partitions are named, in the request's order. */
static const enum offsets_naming *offsets_namings(struct arena *arena, const struct list_offsets_request *body)
{
    struct offsets_name *names;
    enum offsets_naming *namings;
    size_t count = 0;
    size_t at = 0;

    for (int32_t i = 0; i < body->topics_count; i++) {
        count += (size_t)body->topics[i].partitions_count;
    }
    names = arena_need(arena, count, sizeof(*names));
    namings = arena_need(arena, count, sizeof(*namings));
    for (int32_t i = 0; i < body->topics_count; i++) {
        for (int32_t j = 0; j < body->topics[i].partitions_count; j++, at++) {
            names[at] = (struct offsets_name){
                body->topics[i].name, body->topics[i].partitions[j].partition_index, (int32_t)at};
        }
    }
    if (count > 1) {
        qsort(names, count, sizeof(*names), offsets_compare_names);
    }
    for (size_t i = 1; i < count; i++) {
        if (names[i].partition == names[i - 1].partition && string_equal(names[i].topic, names[i - 1].topic)) {
            namings[names[i].place] = NAMED_BEFORE;
            if (namings[names[i - 1].place] == NAMED_ONCE) {
                namings[names[i - 1].place] = NAMED_MORE_OFTEN;
            }
        }
    }
    return namings;
}

/* What is wrong with a partition of the request, as far as the metadata tell. */
static int16_t offsets_resolve(struct rpc_request *request, const struct image *image, struct string topic,
                               enum offsets_naming naming, struct offsets_item *item)
{
    const struct topic_image *found;
    struct partition_image row;
    const int16_t error =
        shard_resolve_for(request, ACL_DESCRIBE, image, topic, UUID_ZERO, item->answer->partition_index, &found, &row);

    if (error == ERROR_TOPIC_AUTHORIZATION_FAILED) {
        return error;
    }
    if (naming != NAMED_ONCE) {
        return ERROR_INVALID_REQUEST;
    }
    if (request->version < offsets_version_of(item->time)) {
        return ERROR_UNSUPPORTED_VERSION;
    }
    if (error == ERROR_NONE) {
        item->topic_id = topic_image_id(found);
        item->shard = (int32_t)shard_of(shard_of_request(request), item->topic_id, item->answer->partition_index);
    }
    return error;
}

static void offsets_plan(struct rpc_request *request, const struct image *image)
{
    const struct list_offsets_request *body = request->body;
    struct list_offsets_response *response = request->response;
    const enum offsets_naming *namings = offsets_namings(&request->arena, body);
    struct offsets_progress *progress = arena_need(&request->arena, 1, sizeof(*progress));
    struct offsets_item **last = &progress->items;

    progress->downloaded_ns = request->received_ns;
    response->topics_count = body->topics_count;
    response->topics = arena_need(&request->arena, (size_t)body->topics_count, sizeof(*response->topics));
    for (int32_t i = 0; i < body->topics_count; i++) {
        const struct list_offsets_request_topics *topic = &body->topics[i];
        struct list_offsets_response_topics *answer = &response->topics[i];

        list_offsets_response_topics_init(answer);
        answer->name = topic->name;
        answer->partitions = arena_need(&request->arena, (size_t)topic->partitions_count, sizeof(*answer->partitions));
        for (int32_t j = 0; j < topic->partitions_count; j++) {
            struct offsets_item *item;

            if (*namings == NAMED_BEFORE) {
                namings++;
                continue;
            }
            item = arena_need(&request->arena, 1, sizeof(*item));
            env_timer_init(&item->patience, offsets_go_on, item);
            item->answer = &answer->partitions[answer->partitions_count++];
            list_offsets_response_topics_partitions_init(item->answer);
            item->answer->partition_index = topic->partitions[j].partition_index;
            item->answer->timestamp = -1;
            item->answer->offset = -1;
            item->time = topic->partitions[j].timestamp;
            item->read_from = topic->partitions[j].read_from;
            item->read_from_count = topic->partitions[j].read_from_count;
            item->current_leader_epoch = topic->partitions[j].current_leader_epoch;
            item->answer->error_code = offsets_resolve(request, image, topic->name, *namings++, item);
            *last = item;
            last = &item->next;
        }
    }
    shard_scatter_all(request, offsets_visit, offsets_finish, progress);
}

void handle_list_offsets(struct rpc_request *request)
{
    rpc_request_look(request, shard_of_request(request)->image, request->named, offsets_plan);
}
