/* Loads a coordinator: workers replay its partition's log one part at a time. They read only committed records, which
 * do not change, and own the machine until the job returns. Reading and replaying are separate jobs, so a slow disk
 * does not occupy a compute worker and a long replay does not occupy a read worker. */
#include "common/base/memory.h"
#include "common/base/threshold.h"
#include "common/env/disk.h"
#include "common/trace/trace.h"
#include "storage-node/coordinator/runtime/coordinator_private.h"
#include "storage-node/replica/shared_loss.h"

/* Bytes of the log per job. */
#define PART_SIZE THRESHOLD("coordinator.load_bytes", (size_t)1024 * 1024, 1, 2000)
#define RETRY_NS NS_PER_SECOND
#define LOG_AWAY_NS (10 * NS_PER_MS)
/* Limit for one decompressed batch. Coordinators do not compress, but Kafka may have written the topic. */
#define DECOMPRESSED_MAX ((size_t)256 * 1024 * 1024)

struct load_job {
    struct env_job job;
    uint8_t *data; /* the contents of the slice, once read */
    size_t size;
    struct coordinator *coordinator;
    const struct coordinator_kind *kind;
    void *machine;
    struct log_slice slice; /* file NULL: the whole log has been replayed */
    int64_t start;          /* records below this offset are already replayed */
    uint64_t now_ns;
    enum status status;
};

static void replay_marker(const struct coordinator_kind *kind, void *machine, const struct batch_header *header,
                          const struct record *record)
{
    struct control_record control;

    if (kind->replay_end != NULL && batch_has_producer(header) && control_record_read(record, &control) == STATUS_OK &&
        (control.type == CONTROL_COMMIT || control.type == CONTROL_ABORT)) {
        kind->replay_end(machine, header->producer_id, control.type == CONTROL_COMMIT);
    }
}

enum status coordinator_replay(const struct coordinator_kind *kind, void *machine, const struct batch_header *header,
                               struct bytes records, int64_t start, bool live)
{
    struct record_iterator iterator;
    struct record record;
    enum status status;

    record_iterator_init(&iterator, header, records);
    while ((status = record_next(&iterator, &record)) == STATUS_OK) {
        if (record.offset < start) {
            continue;
        }
        if (header->control) {
            replay_marker(kind, machine, header, &record);
        } else if (header->transactional && kind->replay_pending != NULL) {
            kind->replay_pending(machine, header->producer_id, &record);
        } else {
            kind->replay(machine, &record, live);
        }
    }
    return status == STATUS_END ? STATUS_OK : status;
}

static void load_batch(struct load_job *load, struct bytes batch, struct buffer *scratch)
{
    struct batch_header header;
    struct bytes records;
    enum status status = batch_crc_matches(batch) ? batch_header_read(batch, &header) : STATUS_CORRUPT;

    if (status == STATUS_OK) {
        status = batch_records(batch, &header, NULL, DECOMPRESSED_MAX, scratch, &records);
    }
    if (status == STATUS_OK) {
        status = coordinator_replay(load->kind, load->machine, &header, records, load->start, false);
    }
    load->status = status == STATUS_OK ? load->status : status;
}

static void load_read(struct env_job *base)
{
    struct load_job *load = CONTAINER_OF(base, struct load_job, job);

    load->data = memory_alloc(load->slice.size);
    load->status = file_read(load->slice.file, load->slice.position, load->data, load->slice.size, &load->size);
}

static void load_replay(struct env_job *base)
{
    struct load_job *load = CONTAINER_OF(base, struct load_job, job);
    struct bytes rest = bytes_of(load->data, load->size);
    struct buffer scratch;
    struct bytes batch;

    if (load->slice.file == NULL) {
        load->kind->loaded(load->machine, load->now_ns);
        return;
    }
    buffer_init(&scratch);
    while (load->status == STATUS_OK && batch_next(&rest, &batch) == STATUS_OK) {
        load_batch(load, batch, &scratch);
    }
    if (load->status == STATUS_OK && (rest.size > 0 || load->size < load->slice.size)) {
        load->status = STATUS_CORRUPT;
    }
    buffer_deinit(&scratch);
}

/* Retries after a failed read or replay. Serving without those records would reset groups to older committed offsets,
 * or to none. Another replica may take over meanwhile. */
static void load_again(struct coordinator *coordinator, enum status why)
{
    struct load_failure *failure = &coordinator->failure;

    if (failure->why == STATUS_OK || failure->offset != coordinator->loaded) {
        *failure = (struct load_failure){why, coordinator->loaded, env_now_ns(coordinator->set->env)};
    }
    trace_error("coordinator_not_loaded", T_TEXT("topic", coordinator->set->kind->topic),
                T_INT("partition", coordinator->index), T_INT("offset", coordinator->loaded), T_STATUS("why", why));
    env_timer_start(coordinator->set->env, &coordinator->timer, RETRY_NS);
}

static void load_job_begins(struct coordinator *coordinator)
{
    coordinator->references++;
    coordinator->set->jobs++;
    coordinator->loading = true;
}

static void load_job_ended(struct coordinator *coordinator, enum status status, bool all)
{
    coordinator->set->jobs--;
    coordinator->loading = false;
    if (coordinator->state == COORDINATOR_LOADING) {
        if (status != STATUS_OK) {
            if (coordinator->partition->log != NULL) {
                partition_log_suspect(coordinator->partition->log, coordinator->loaded);
            }
            load_again(coordinator, status);
        } else if (all) {
            coordinator_serve(coordinator);
        } else {
            coordinator_load(coordinator);
        }
    }
    coordinator_release(coordinator);
}

static void load_waited(void *context)
{
    load_job_ended(context, STATUS_OK, false);
}

static void load_done(struct env_job *base)
{
    struct load_job *load = CONTAINER_OF(base, struct load_job, job);
    struct coordinator *coordinator = load->coordinator;
    const bool all = load->slice.file == NULL;
    const enum status status = load->status;

    if (!all) {
        file_unref(load->slice.file);
        coordinator->loaded = status != STATUS_OK ? coordinator->loaded : load->slice.next_offset;
    }
    memory_free(load->data);
    memory_free(load);
    load_job_ended(coordinator, status, all);
}

/* Replays the part that was read, unless the coordinator has ended meanwhile. */
static void load_was_read(struct env_job *base)
{
    struct load_job *load = CONTAINER_OF(base, struct load_job, job);

    if (load->status != STATUS_OK || load->coordinator->state != COORDINATOR_LOADING) {
        load_done(base);
        return;
    }
    load->job.work = load_replay;
    load->job.done = load_done;
    env_submit(load->coordinator->set->env, ENV_LANE_COMPUTE, &load->job);
}

static void load_submit(struct coordinator *coordinator, const struct log_slice *slice)
{
    struct load_job *load = memory_alloc_zero(1, sizeof(*load));

    load->job.work = slice->file != NULL ? load_read : load_replay;
    load->job.done = slice->file != NULL ? load_was_read : load_done;
    load->coordinator = coordinator;
    load->kind = coordinator->set->kind;
    load->machine = coordinator->machine;
    load->slice = *slice;
    load->start = coordinator->loaded;
    load->now_ns = env_now_ns(coordinator->set->env);
    load_job_begins(coordinator);
    if (slice->file != NULL) {
        env_submit_to(coordinator->set->env, ENV_LANE_READ, slice->file->drive, &load->job);
    } else {
        env_submit(coordinator->set->env, ENV_LANE_COMPUTE, &load->job);
    }
}

void coordinator_load(struct coordinator *coordinator)
{
    struct partition *partition = coordinator->partition;
    struct log_slice slice = {0};
    enum status status;
    int64_t start;

    if (partition->log == NULL || shared_loss_is_pending(partition)) {
        /* A worker has the log while it moves to another log directory, or abort markers are still to come. */
        env_timer_start(coordinator->set->env, &coordinator->timer, LOG_AWAY_NS);
        return;
    }
    if (coordinator->loaded == 0) {
        coordinator->load_end = partition_log_end_offset(partition->log);
    }
    start = partition_start_offset(partition);
    coordinator->loaded = coordinator->loaded < start ? start : coordinator->loaded;
    if (coordinator->loaded >= coordinator->load_end) {
        if (coordinator->load_end == start) {
            coordinator_serve(coordinator); /* the log is empty */
        } else {
            load_submit(coordinator, &slice);
        }
        return;
    }
    if (coordinator->loaded >= partition->high_watermark) {
        /* Only committed records may be replayed: wait for the high watermark to advance. */
        coordinator_watch(coordinator, coordinator->loaded);
        return;
    }
    const struct partition_read read = {
        .offset = coordinator->loaded, .end = partition->high_watermark, .bytes_max = PART_SIZE};

    status = partition_read(partition, &read, &coordinator->cold, &slice);
    if (status == STATUS_COLD) {
        load_job_begins(coordinator);
        partition_read_wait(coordinator->set->env, &coordinator->cold, load_waited, coordinator);
    } else if (status == STATUS_OK && slice.file != NULL) {
        load_submit(coordinator, &slice);
    } else if (status == STATUS_OK && partition->high_watermark < coordinator->load_end) {
        /* Compaction has removed the records up to a high watermark that has not recovered from an election yet. */
        coordinator_watch(coordinator, partition->high_watermark);
    } else {
        /* The read failed or committed records are missing. A replica that has lost records soon loses the
         * leadership. */
        load_again(coordinator, status == STATUS_OK ? STATUS_NOT_FOUND : status);
    }
}

enum status coordinators_find_failing(const struct coordinators *set, uint64_t duration_ns, int32_t *partition,
                                      int64_t *offset)
{
    const struct coordinator *coordinator;
    size_t at = 0;

    while ((coordinator = map_next(&set->by_partition, &at)) != NULL) {
        const struct load_failure *failure = &coordinator->failure;

        if (coordinator->state == COORDINATOR_LOADING && failure->why != STATUS_OK &&
            failure->offset == coordinator->loaded && env_now_ns(set->env) - failure->since_ns >= duration_ns) {
            *partition = coordinator->index;
            *offset = failure->offset;
            return failure->why;
        }
    }
    return STATUS_OK;
}
