/* See partition_fetch.h. */
#include "storage-node/server/fetch/partition_fetch.h"

#include "common/base/fair_limit.h"
#include "common/base/memory.h"
#include "common/env/disk.h"
#include "common/wire/error.h"
#include "storage-node/log/aging/log_append_times.h"
#include "storage-node/log/compacted_end.h"
#include "storage-node/log/earlier_producers.h"
#include "storage-node/log/segment/backfill.h"
#include "storage-node/replica/followers.h"
#include "storage-node/replica/remote_log.h"
#include "storage-node/replica/shared_loss.h"
#include "wire/fetch.h"

#include <stdlib.h>

struct fetch_position fetch_position_of(struct uuid topic_id, const struct fetch_request_topics_partitions *wanted)
{
    const bool behind = wanted->durable_offset >= 0 && wanted->durable_offset < wanted->fetch_offset;

    return (struct fetch_position){.topic_id = topic_id,
                                   .partition = wanted->partition,
                                   .leader_epoch = wanted->current_leader_epoch,
                                   .last_fetched_epoch = wanted->last_fetched_epoch,
                                   .bytes_max = wanted->partition_max_bytes,
                                   .producers_bytes_max = wanted->producers_max_bytes,
                                   .offset = wanted->fetch_offset,
                                   .durable_end = behind ? wanted->durable_offset : wanted->fetch_offset,
                                   .log_start = wanted->log_start_offset,
                                   .matched_end = wanted->matched_offset,
                                   .durable_only = wanted->durable_only,
                                   .repair_offset = wanted->repair_offset,
                                   .repairs = wanted->repair_offset >= 0,
                                   .bad_batch = wanted->bad_batch,
                                   .cannot_write = wanted->cannot_write,
                                   .preferred_replica = -1};
}

struct read_owner read_owner_of(const struct rpc_request *request)
{
    const struct shard *home = shard_of_request(request);

    return (struct read_owner){.user = fair_user_id(request->principal),
                               .reader = (rpc_request_connection_serial(request) * home->count) + home->index};
}

struct read_result read_result_of(int16_t error)
{
    return (struct read_result){.high_watermark = -1,
                                .last_stable_offset = -1,
                                .log_start_offset = -1,
                                .diverging_end = -1,
                                .required_end = -1,
                                .diverging_epoch = -1,
                                .preferred_replica = -1,
                                .error = error};
}

void read_result_release(struct read_result *result)
{
    file_unref(result->slice.file);
    result->slice = (struct log_slice){0};
    memory_free(result->aborted);
    result->aborted = NULL;
    result->aborted_count = 0;
    result->aborted_capacity = 0;
    memory_free(result->producers.data);
    result->producers = (struct space){0};
}

enum read_status partition_fetch_check_leader(const struct partition_fetch *read, int16_t *error)
{
    const struct partition *partition = read->partition;

    *error = ERROR_NOT_LEADER_OR_FOLLOWER;
    if (partition == NULL || read->shard->replicas.stopping) {
        return READ_REJECTED; /* while the node stops, a worker may have the logs */
    }
    if (partition->state == PARTITION_OFFLINE) {
        *error = ERROR_KAFKA_STORAGE_ERROR;
        return READ_REJECTED;
    }
    if (partition->state != PARTITION_ONLINE ||
        (read->isolation == READ_REPLICA && read->position->leader_epoch > partition->role.leader_epoch)) {
        return READ_NOT_YET;
    }
    *error = shard_check_epoch(partition, read->position->leader_epoch);
    if (!partition->role.leader && !(read->allow_follower && partition_follows_in_sync(partition)) &&
        (*error == ERROR_NONE || !read->epoch_first)) {
        *error = ERROR_NOT_LEADER_OR_FOLLOWER;
    }
    return *error == ERROR_NONE ? READ_OK : READ_REJECTED;
}

/* Whether a consumer of a mirror may have read further at the source. It waits there for the copy to catch up. */
static bool read_may_be_ahead(const struct partition_fetch *read)
{
    return read->partition->role.mirror.active && read->isolation != READ_REPLICA;
}

/* Whether an offset beyond this log's end may still be valid. A follower does not know where the leader's log ends. */
static bool read_end_is_open(const struct partition_fetch *read)
{
    return read->allow_follower || read_may_be_ahead(read);
}

/* A follower copies only the leader's local log. */
static int64_t read_start(const struct partition_fetch *read)
{
    return read->isolation == READ_REPLICA ? partition_log_start_offset(read->partition->log)
                                           : partition_start_offset(read->partition);
}

/* Whether the store ends where the follower's log does, in the same epoch. Restarting that log would needlessly
 * discard its producer state, which the store lacks for a mirror. */
static bool store_confirms_tail(const struct partition_fetch *read)
{
    const struct remote_log *remote = partition_remote(read->partition);

    return remote != NULL && remote->pointer.end_offset == read->position->offset &&
           remote->pointer.last_epoch == read->position->last_fetched_epoch;
}

/* Whether a follower's last records lie just below the local start, in an epoch that the local log no longer knows.
 * They may never have been committed, and their offsets are still valid in a tiered partition. */
static bool read_tail_is_unverifiable(const struct partition_fetch *read)
{
    const struct fetch_position *position = read->position;
    const struct partition_log *log = read->partition->log;

    return read->isolation == READ_REPLICA && partition_is_tiered(read->partition) &&
           position->offset == partition_log_start_offset(log) && position->log_start < position->offset &&
           position->last_fetched_epoch < partition_log_epoch_of(log, position->offset) && !store_confirms_tail(read);
}

/* Whether damage borders on the epoch that was found instead of the follower's, which this log may then have had. */
static bool damage_may_hide_epoch(const struct partition_fetch *read, struct epoch_end found)
{
    const struct partition_log *log = read->partition->log;
    struct log_damage damage;

    return found.epoch != read->position->last_fetched_epoch && partition_log_damage(log, &damage) &&
           damage.from < found.offset &&
           (damage.to >= found.offset || (partition_log_epoch_of(log, damage.from) < found.epoch &&
                                          partition_log_epoch_of(log, damage.to) == found.epoch));
}

/* KIP-320: READ_REJECTED if the reader's log diverges from this one below its fetch offset. The result says where. */
static enum read_status read_check_divergence(const struct partition_fetch *read, struct read_result *result)
{
    const struct fetch_position *position = read->position;
    struct epoch_end end = {.epoch = -1, .offset = -1};
    enum status status = STATUS_OK;

    if (position->last_fetched_epoch < 0 ||
        (read_may_be_ahead(read) && position->last_fetched_epoch >= partition_latest_epoch(read->partition))) {
        return READ_OK;
    }
    if (read->isolation == READ_REPLICA) {
        partition_log_epoch_end(read->partition->log, position->last_fetched_epoch, &end.epoch, &end.offset);
    } else {
        status = partition_epoch_end(read->partition, position->last_fetched_epoch, read->download, &end);
    }
    if (status != STATUS_OK) {
        result->error = (int16_t)(status == STATUS_PENDING ? ERROR_NONE : shard_error_of(status));
        return status == STATUS_PENDING ? READ_PENDING : READ_REJECTED;
    }
    /* The follower's last records may or may not be the damaged ones. It could spread wrong records if it went on, and
     * lose the only intact ones if it truncated, so it waits for a repair or for another leader. */
    if (read->isolation == READ_REPLICA && end.offset <= position->offset &&
        partition_log_guesses_epoch_start(read->partition->log, end.offset)) {
        result->error = ERROR_KAFKA_STORAGE_ERROR;
        return READ_REJECTED;
    }
    if (end.epoch < 0 || (end.epoch == position->last_fetched_epoch && end.offset >= position->offset &&
                          !read_tail_is_unverifiable(read))) {
        return READ_OK;
    }
    result->diverging_epoch = end.epoch;
    result->diverging_end = end.offset;
    if (read->isolation == READ_REPLICA) {
        result->log_start_offset = read_start(read); /* the follower of a tiered partition may have to restart there */
    }
    if (read->isolation == READ_REPLICA && read->partition->followers != NULL) {
        const struct partition *leader = read->partition;
        const int64_t epoch_start = leader->followers->epoch_start;

        result->high_watermark = leader->high_watermark; /* no takeover may replace the records below it */
        result->required_end = leader->high_watermark > epoch_start ? leader->high_watermark : epoch_start;
        result->unconfirmed = !partition_is_confirmed(leader);
        if (damage_may_hide_epoch(read, end)) {
            result->source_verdict = SOURCE_DAMAGED;
        }
    }
    return READ_REJECTED;
}

static bool read_in_range(const struct partition_fetch *read)
{
    return read->position->offset >= read_start(read) &&
           read->position->offset <= partition_log_end_offset(read->partition->log);
}

/* Whether the consumer can read its offset from the preferred replica. Each replica applies retention by itself. If
 * that one responded with OFFSET_OUT_OF_RANGE, the consumer would come back and be sent there again, for ever. Records
 * that are only in the store are served here. */
static bool read_redirects(const struct partition_fetch *read)
{
    return read->preferred_replica >= 0 && read_in_range(read) &&
           read->position->offset >= partition_log_start_offset(read->partition->log) &&
           (read->partition->followers == NULL ||
            !followers_starts_after(read->partition->followers, read->preferred_replica, read->position->offset));
}

/* All checks but that of the offset range. */
static enum read_status read_check(const struct partition_fetch *read, struct read_result *result)
{
    *result = read_result_of(ERROR_NONE);
    const enum read_status status = partition_fetch_check_leader(read, &result->error);

    if (status != READ_OK) {
        return status;
    }
    if (read_redirects(read)) {
        result->preferred_replica = read->preferred_replica;
        return READ_REJECTED;
    }
    if (read->isolation != READ_REPLICA &&
        (partition_lags_store(read->partition, read->position->offset) || partition_awaits_tail(read->partition) ||
         shared_loss_is_pending(read->partition))) {
        result->error = ERROR_NOT_LEADER_OR_FOLLOWER;
        return READ_REJECTED;
    }
    return read_check_divergence(read, result);
}

enum read_status partition_fetch_check(const struct partition_fetch *read, struct read_result *result)
{
    const enum read_status status = read_check(read, result);

    if (status != READ_OK) {
        return status;
    }
    if (read->isolation == READ_REPLICA && read->position->repairs) {
        return READ_OK; /* the fetch offset is 0, which acknowledges nothing */
    }
    if (!read_in_range(read) && !(read_end_is_open(read) && read->position->offset > partition_fetch_end(read))) {
        result->error = ERROR_OFFSET_OUT_OF_RANGE;
        result->log_start_offset = read_start(read); /* a follower restarts there */
        return READ_REJECTED;
    }
    return READ_OK;
}

int64_t partition_fetch_end(const struct partition_fetch *read)
{
    if (read->isolation == READ_REPLICA) {
        return partition_log_written_end(read->partition->log);
    }
    return read->isolation == READ_COMMITTED ? partition_stable_end(read->partition) : read->partition->high_watermark;
}

void partition_fetch_offsets(const struct partition_fetch *read, struct read_result *result)
{
    const struct partition *partition = read->partition;

    if (read->isolation == READ_REPLICA || partition_end_is_known(partition)) {
        result->high_watermark = partition->high_watermark;
        result->last_stable_offset = partition_stable_end(partition);
    }
    result->log_start_offset = read_start(read);
    result->purged_end = partition_log_purged_end(partition->log);
    result->replicated_end = read->isolation == READ_REPLICA ? partition_replicated_end(partition) : 0;
    result->compacted_end = read->isolation == READ_REPLICA ? partition_log_compacted_end(partition->log) : 0;
    result->recopy_epoch = read->isolation == READ_REPLICA ? partition_log_recopy_epoch(partition->log) : 0;
    result->tiered = read->isolation == READ_REPLICA && partition_is_tiered(partition);
}

void partition_fetch_producers(const struct partition_fetch *read, struct read_result *result)
{
    struct buffer contents;

    buffer_init(&contents);
    partition_log_encode_earlier_producers(read->partition->log, read->position->offset,
                                           (size_t)read->position->producers_bytes_max, &contents);
    partition_fetch_offsets(read, result);
    result->producers = (struct space){contents.data, contents.size};
}

static void aborted_add(void *context, int64_t producer_id, int64_t first_offset)
{
    struct read_result *result = context;

    MEMORY_GROW(result->aborted, result->aborted_capacity, result->aborted_count + 1);
    result->aborted[result->aborted_count++] =
        (struct fetch_aborted){.producer_id = producer_id, .first_offset = first_offset};
}

static int aborted_compare(const void *a, const void *b)
{
    const int64_t left = ((const struct fetch_aborted *)a)->first_offset;
    const int64_t right = ((const struct fetch_aborted *)b)->first_offset;

    return (left > right) - (left < right);
}

enum read_status partition_fetch_records(const struct partition_fetch *read, struct read_result *result)
{
    const struct partition_log *log = read->partition->log;
    const int64_t offset = read->position->offset;
    const int64_t end = partition_fetch_end(read);
    const enum read_kind for_consumer = read->every_batch ? READ_BATCHES : READ_RECORDS;
    /* A read_committed consumer also receives aborted records, and drops them by the list of transactions (KIP-98). */
    const struct partition_read wanted = {.kind = read->isolation == READ_REPLICA ? READ_LENT : for_consumer,
                                          .offset = offset,
                                          .end = end,
                                          .offset_stop = read->offset_stop,
                                          .bytes_max = read->bytes_max,
                                          .aborted = read->isolation == READ_COMMITTED ? aborted_add : NULL,
                                          .context = result,
                                          .verification = read->last_attempt ? VERIFY_AT_ONCE : VERIFY_ON_WORKER,
                                          .remote = read->isolation != READ_REPLICA,
                                          .download = read->download,
                                          .owner = read->owner};
    enum status status;

    partition_fetch_offsets(read, result);
    result->syncing = offset == end && partition_awaits_own_sync(read->partition);
    /* An offset between the reader's bound and the leader's log end offset has no records yet, but is not out of
     * range. */
    if (read->offsets_only || (offset > end && (read_end_is_open(read) || offset <= partition_log_end_offset(log)))) {
        return READ_OK;
    }
    status = partition_read(read->partition, &wanted, read->cold, &result->slice);
    if (status != STATUS_OK) {
        read_result_release(result);
    } else if (result->aborted_count > 1) {
        /* The log lists transactions by their last offset, but clients process them by their first. */
        qsort(result->aborted, (size_t)result->aborted_count, sizeof(*result->aborted), aborted_compare);
    }
    if (status == STATUS_COLD || status == STATUS_PENDING) {
        return status == STATUS_COLD ? READ_COLD : READ_PENDING;
    }
    if (status == STATUS_OUT_OF_RANGE) {
        *result = read_result_of(ERROR_NONE); /* no offsets: a consumer asks for them with ListOffsets */
    }
    result->error = shard_error_of(status);
    result->has_more = result->slice.next_offset < end;
    if ((read->isolation == READ_REPLICA || read->every_batch) && result->slice.size > 0) {
        result->appended_ms = partition_log_appended_ms(log, result->slice.next_offset);
    }
    backfill_note_read(read->shard->env, &result->slice, result->has_more);
    return status == STATUS_OK ? READ_OK : READ_REJECTED;
}

enum read_status partition_fetch(const struct partition_fetch *read, struct read_result *result)
{
    const enum read_status status = read_check(read, result);

    if (status == READ_PENDING || result->diverging_epoch >= 0) {
        partition_fetch_offsets(read, result);
    }
    if (status != READ_OK) {
        return status;
    }
    partition_note_position(read->partition, read->owner, read->position->offset);
    return partition_fetch_records(read, result); /* the log checks the range */
}
