/* See share_coordinator.h. */
#include "storage-node/coordinator/share/share_coordinator.h"

#include "common/base/memory.h"
#include "common/base/threshold.h"
#include "common/metadata/removals.h"
#include "common/metadata/restore.h"
#include "common/wire/error.h"
#include "storage-node/coordinator/share/share_table.h"

/* So many records that are no longer needed may stay in the log between two regular prunings. */
#define PRUNE_RECORDS THRESHOLD("share.prune_records", INT64_C(10000), 4, 40)
/* The log may also grow by this many records per share-partition, which bounds the share of rewritten snapshots. */
#define RECORDS_PER_SHARE 4
/* The most tombstones that one regular pruning writes. */
#define ERASED_PER_PRUNING 4096

struct share_coordinator {
    struct share_coordinators *service;
    struct coordinator *coordinator; /* NULL unless it is serving */
    struct share_table table;
    int64_t pruned_offset; /* the log was deleted up to here */
    struct env_hook prune_hook;
    struct env_timer prune_timer;
};

const struct share_table *share_coordinator_table(const struct share_coordinator *coordinator)
{
    return &coordinator->table;
}

/* --- requests --- */

static void request_finish(struct share_state_request *request, const struct stored_share *share, int16_t error)
{
    struct share_state *result = &request->entry->state;

    request->entry->error = error;
    *result = SHARE_STATE_NONE;
    if (error == ERROR_NONE && request->operation == SHARE_STATE_READ) {
        *result = share->state;
        result->batches = memory_copy(result->batches, (size_t)result->batch_count * sizeof(*result->batches));
    } else if (error == ERROR_NONE && request->operation == SHARE_STATE_SUMMARIZE) {
        *result = share->state;
        result->batches = NULL;
        result->batch_count = 0;
    }
    request->done(request);
}

static void append(struct share_coordinator *coordinator, struct stored_share *share, const struct share_record *record,
                   void (*written)(void *context, int16_t error), void *context)
{
    struct coordinator_write *write = coordinator_write_begin(coordinator->coordinator);

    share->busy = true;
    coordinator_write_add(write, buffer_bytes(&record->key.buffer),
                          writer_size(&record->value) > 0 ? buffer_bytes(&record->value.buffer) : BYTES_NULL);
    coordinator_write_commit(write, written, context);
}

static void record_init(struct share_record *record)
{
    writer_init(&record->key);
    writer_init(&record->value);
}

static void record_deinit(struct share_record *record)
{
    writer_deinit(&record->key);
    writer_deinit(&record->value);
}

static void request_written(void *context, int16_t error);

/* Starts the requests that wait for the share-partition, until one of them has to wait for its write. */
static void share_continue(struct share_coordinator *coordinator, struct stored_share *share)
{
    const int64_t wall_ms = env_wall_ms(coordinator->service->set.env);
    const struct image *image = *coordinator->service->image;

    /* Only until the operator ends the restore, because a late read could otherwise revive a deleted group's state. */
    coordinator->table.creates_on_read =
        !uuid_is_zero(image_former_cluster_at(image, 0)) && image_deletion_is_paused(image);
    while (!share->busy && !list_empty(&share->waiting)) {
        struct share_state_request *request =
            LIST_ENTRY(list_take_first(&share->waiting), struct share_state_request, link);
        struct share_record record;
        int16_t error;

        record_init(&record);
        error = share_table_decide(&coordinator->table, share, request->operation, request->entry, wall_ms, &record);
        if (error == ERROR_NONE) {
            append(coordinator, share, &record, request_written, request);
        } else {
            request_finish(request, share, error);
        }
        record_deinit(&record);
    }
    share_table_release(&coordinator->table, share);
}

/* After a failure the waiting requests fail too: they would only queue up behind further timeouts. */
static void share_written(struct share_coordinator *coordinator, struct stored_share *share, int16_t error)
{
    const int16_t refusal = coordinator->coordinator != NULL ? error : (int16_t)ERROR_NOT_COORDINATOR;

    share->busy = false;
    share->settled = error == ERROR_NONE;
    while (refusal != ERROR_NONE && !list_empty(&share->waiting)) {
        request_finish(LIST_ENTRY(list_take_first(&share->waiting), struct share_state_request, link), share, refusal);
    }
    share_continue(coordinator, share);
}

static void request_written(void *context, int16_t error)
{
    struct share_state_request *request = context;
    struct share_coordinator *coordinator = request->coordinator;
    struct stored_share *share = request->share;

    request_finish(request, share, error);
    share_written(coordinator, share, error);
}

void share_coordinator_handle(struct share_coordinator *coordinator, struct share_state_request *request)
{
    struct stored_share *share = share_table_need(&coordinator->table, &request->entry->key);

    if (request->operation == SHARE_STATE_SUMMARIZE) {
        request_finish(request, share, ERROR_NONE);
    } else {
        request->coordinator = coordinator;
        request->share = share;
        list_append(&share->waiting, &request->link);
    }
    share_continue(coordinator, share);
}

/* --- pruning --- */

struct rewrite {
    struct share_coordinator *coordinator;
    struct stored_share *share;
};

static void rewrite_written(void *context, int16_t error)
{
    struct rewrite *rewrite = context;

    share_written(rewrite->coordinator, rewrite->share, error);
    memory_free(rewrite);
}

static bool topic_is_deleted(const struct share_coordinator *coordinator, const struct stored_share *share)
{
    return image_topic_was_deleted(*coordinator->service->image, share->key.topic_id);
}

/* Writes the share-partition's snapshot again, or its tombstone if its topic was deleted. It must not be busy. */
static void rewrite_start(struct share_coordinator *coordinator, struct stored_share *share)
{
    const struct rewrite rewrite = {coordinator, share};
    struct share_record record;

    record_init(&record);
    share_table_rewrite(share, topic_is_deleted(coordinator, share), env_wall_ms(coordinator->service->set.env),
                        &record);
    append(coordinator, share, &record, rewrite_written, memory_copy(&rewrite, sizeof(rewrite)));
    record_deinit(&record);
}

/* Deletes the records that are no longer needed, if there are at least `least`. */
static void prune(struct share_coordinator *coordinator, int64_t least)
{
    const struct share_table *table = &coordinator->table;
    struct stored_share *oldest = share_table_oldest(table);
    const int64_t needed = oldest != NULL ? oldest->snapshot_offset : table->end_offset;
    const int64_t length_max = PRUNE_RECORDS + RECORDS_PER_SHARE * (int64_t)table->shares.count + table->batch_count;

    /* The commit of the new snapshot, or of the write that keeps it busy, leads here again. */
    if (oldest != NULL && !oldest->busy && table->end_offset - needed > length_max) {
        rewrite_start(coordinator, oldest);
    }
    if (needed - coordinator->pruned_offset >= least) {
        coordinator->pruned_offset = needed;
        coordinator_delete_before(coordinator->coordinator, needed);
    }
}

static void prune_after_commit(void *context)
{
    prune(context, PRUNE_RECORDS);
}

static void prune_regularly(void *context)
{
    struct share_coordinator *coordinator = context;
    int32_t erased = 0;

    for (struct list *link = coordinator->table.by_age.next;
         link != &coordinator->table.by_age && erased < ERASED_PER_PRUNING; link = link->next) {
        struct stored_share *share = LIST_ENTRY(link, struct stored_share, age);

        if (!share->busy && topic_is_deleted(coordinator, share)) {
            rewrite_start(coordinator, share);
            erased++;
        }
    }
    env_timer_start(coordinator->service->set.env, &coordinator->prune_timer, coordinator->service->prune_interval_ns);
    prune(coordinator, 1);
}

/* --- callbacks of the coordinator runtime --- */

static void *shares_create(void *context)
{
    struct share_coordinator *coordinator = memory_alloc_zero(1, sizeof(*coordinator));

    coordinator->service = context;
    share_table_init(&coordinator->table, coordinator->service->updates_max);
    env_hook_init(&coordinator->prune_hook, prune_after_commit, coordinator);
    env_timer_init(&coordinator->prune_timer, prune_regularly, coordinator);
    return coordinator;
}

static void shares_replay(void *machine, const struct record *record, bool live)
{
    struct share_coordinator *coordinator = machine;

    share_table_replay(&coordinator->table, record);
    if (live) {
        env_at_turn_end(coordinator->service->set.env, &coordinator->prune_hook);
    }
}

static void shares_loaded(void *machine UNUSED, uint64_t now_ns UNUSED)
{
}

static void shares_serve(void *machine, struct coordinator *runtime)
{
    struct share_coordinator *coordinator = machine;

    coordinator->coordinator = runtime;
    env_timer_start(coordinator->service->set.env, &coordinator->prune_timer, coordinator->service->prune_interval_ns);
}

/* Every request has a write in flight or waits for one, and the runtime fails those next. */
static void shares_leave(void *machine)
{
    struct share_coordinator *coordinator = machine;

    coordinator->coordinator = NULL;
    env_hook_cancel(&coordinator->prune_hook);
    env_timer_stop(coordinator->service->set.env, &coordinator->prune_timer);
}

static void shares_destroy(void *machine)
{
    share_table_deinit(&((struct share_coordinator *)machine)->table);
    memory_free(machine);
}

static const struct coordinator_kind SHARE_KIND = {
    .topic = SHARE_STATE_TOPIC,
    .create = shares_create,
    .replay = shares_replay,
    .loaded = shares_loaded,
    .serve = shares_serve,
    .leave = shares_leave,
    .destroy = shares_destroy,
};

void share_coordinators_init(struct share_coordinators *service, const struct config *config, struct env *env,
                             struct replica_set *replicas, struct image *const *image)
{
    service->image = image;
    service->prune_interval_ns =
        (uint64_t)config_int32(config, "share.coordinator.state.topic.prune.interval.ms") * NS_PER_MS;
    service->updates_max = config_int32(config, "share.coordinator.snapshot.update.records.per.snapshot");
    coordinators_init(&service->set, &SHARE_KIND, env, replicas, service,
                      (uint64_t)config_int32(config, "share.coordinator.write.timeout.ms") * NS_PER_MS);
}
