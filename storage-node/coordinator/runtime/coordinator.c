/* A coordinator's life cycle and its writes. coordinator_load.c replays the log. */
#include "storage-node/coordinator/runtime/coordinator.h"

#include "common/base/assert.h"
#include "common/base/memory.h"
#include "common/metadata/topic_partition.h"
#include "common/trace/trace.h"
#include "common/wire/error.h"
#include "storage-node/coordinator/runtime/coordinator_private.h"

/* Size limit of one write. A group's metadata may be larger than the batches that clients may produce. */
#define WRITE_SIZE_MAX ((size_t)64 * 1024 * 1024)

struct coordinator_write {
    struct list link; /* in the coordinator's `writes` or `failed` */
    struct coordinator *coordinator;
    struct partition_wait wait;
    struct batch_builder builder;
    struct space batch;
    uint8_t marker[TRANSACTION_MARKER_SIZE]; /* the batch, if this writes a marker */
    uint64_t deadline_ns;
    int16_t error;                              /* why the batch was not appended */
    void (*done)(void *context, int16_t error); /* NULL: already called, for example on timeout */
    void *context;
};

static bool coordinator_is(const void *value, const void *key)
{
    const struct coordinator *coordinator = value;
    const struct topic_partition *wanted = key;

    return coordinator->index == wanted->index && uuid_equal(coordinator->topic_id, wanted->topic_id);
}

static struct coordinator *coordinators_get(const struct coordinators *set, struct uuid topic_id, int32_t partition)
{
    const struct topic_partition key = {topic_id, partition};

    return map_find(&set->by_partition, topic_partition_hash(topic_id, partition), coordinator_is, &key);
}

void coordinators_init(struct coordinators *set, const struct coordinator_kind *kind, struct env *env,
                       struct replica_set *replicas, void *context, uint64_t write_ns_max)
{
    *set = (struct coordinators){
        .kind = kind, .env = env, .replicas = replicas, .context = context, .write_ns_max = write_ns_max};
    map_init(&set->by_partition);
}

void coordinators_deinit(struct coordinators *set)
{
    ASSERT(set->by_partition.count == 0);
    map_deinit(&set->by_partition);
}

/* --- ending --- */

static void write_end(struct coordinator_write *write, int16_t error)
{
    void (*done)(void *context, int16_t error) = write->done;

    write->done = NULL;
    if (done != NULL) {
        done(write->context, error);
    }
}

void coordinator_write_drop(struct coordinator_write *write)
{
    list_remove(&write->link);
    batch_builder_deinit(&write->builder);
    memory_free(write);
}

/* Completes and frees a write that was passed to coordinator_write_commit. This may free its coordinator. */
static void write_finish(struct coordinator_write *write, int16_t error)
{
    struct coordinator *coordinator = write->coordinator;

    write_end(write, error);
    coordinator_write_drop(write);
    coordinator_release(coordinator);
}

void coordinator_release(struct coordinator *coordinator)
{
    coordinator->references--;
    if (coordinator->references == 0) {
        coordinator->set->kind->destroy(coordinator->machine);
        cold_reads_clear(&coordinator->cold);
        memory_free(coordinator);
    }
}

/* Called when the node loses the leadership or stops. Jobs and writes in flight hold references, so the coordinator and
 * its machine are freed only after the last of them. */
static void coordinator_end(struct coordinator *coordinator)
{
    struct coordinators *set = coordinator->set;
    const bool served = coordinator->state == COORDINATOR_SERVING;

    trace_info("coordinator_left", T_TEXT("topic", set->kind->topic), T_INT("partition", coordinator->index));
    map_remove(&set->by_partition, topic_partition_hash(coordinator->topic_id, coordinator->index), coordinator);
    list_remove(&coordinator->role.link);
    env_timer_stop(set->env, &coordinator->timer);
    coordinator->state = COORDINATOR_LEFT;
    coordinator_confirm_end(coordinator);
    if (served) {
        set->kind->leave(coordinator->machine);
    }
    LIST_EACH(link, &coordinator->writes)
    {
        write_end(LIST_ENTRY(link, struct coordinator_write, link), ERROR_NOT_COORDINATOR);
    }
    while (!list_empty(&coordinator->failed)) {
        write_finish(LIST_ENTRY(coordinator->failed.next, struct coordinator_write, link), ERROR_NOT_COORDINATOR);
    }
    env_hook_cancel(&coordinator->failed_hook);
    coordinator_release(coordinator);
}

void coordinators_stop(struct coordinators *set)
{
    struct coordinator *coordinator;
    size_t at = 0;

    set->stopping = true;
    while ((coordinator = map_next(&set->by_partition, &at)) != NULL) {
        coordinator_end(coordinator);
        at = 0;
    }
}

/* --- starting --- */

static bool coordinator_leads(const struct coordinator *coordinator)
{
    const struct partition *partition = coordinator->partition;

    return partition->role.leader && partition->state == PARTITION_ONLINE;
}

void coordinator_watch(struct coordinator *coordinator, int64_t offset)
{
    list_remove(&coordinator->role.link);
    coordinator->role.event = WAIT_READABLE;
    coordinator->role.offset = offset;
    /* A coordinator that only waits for a role change is not woken by appends. */
    coordinator->role.bytes = offset == INT64_MAX ? UINT64_MAX : 0;
    partition_wait(coordinator->partition, &coordinator->role);
}

/* The partition has changed its state or role, or its high watermark has passed the offset that loading waits for. */
static void coordinator_woken(struct partition_wait *watch, enum status status)
{
    struct coordinator *coordinator = CONTAINER_OF(watch, struct coordinator, role);

    (void)status;
    if (!coordinator_leads(coordinator)) {
        coordinator_end(coordinator);
        return;
    }
    coordinator_watch(coordinator, INT64_MAX);
    if (coordinator->state == COORDINATOR_LOADING && !coordinator->loading) {
        coordinator_load(coordinator);
    }
}

static void coordinator_fail_writes(void *context);
static void coordinator_time(void *context);

/* Starts loading the partition's coordinator if this node leads the partition, it is online and it has none yet. */
static void coordinators_try_load(struct coordinators *set, struct uuid topic_id, int32_t index)
{
    struct partition *partition = replica_set_find(set->replicas, topic_id, index);
    struct coordinator *coordinator;

    if (set->stopping || partition == NULL || partition->state != PARTITION_ONLINE || !partition->role.leader ||
        coordinators_get(set, topic_id, index) != NULL) {
        return;
    }
    coordinator = memory_alloc_zero(1, sizeof(*coordinator));
    coordinator->set = set;
    coordinator->topic_id = topic_id;
    coordinator->index = index;
    coordinator->partition = partition;
    coordinator->references = 1;
    coordinator->machine = set->kind->create(set->context);
    coordinator->role.done = coordinator_woken;
    list_init(&coordinator->role.link);
    list_init(&coordinator->writes);
    list_init(&coordinator->failed);
    env_hook_init(&coordinator->failed_hook, coordinator_fail_writes, coordinator);
    env_timer_init(&coordinator->timer, coordinator_time, coordinator);
    coordinator_confirm_init(coordinator);
    map_insert(&set->by_partition, topic_partition_hash(topic_id, index), coordinator);
    coordinator_watch(coordinator, INT64_MAX);
    coordinator_load(coordinator);
}

void coordinators_on_role_change(struct coordinators *set, const struct partition *partition)
{
    if (partition->role.leader && partition->state == PARTITION_ONLINE &&
        string_is(string_of(partition->topic->name), set->kind->topic)) {
        coordinators_try_load(set, partition->topic->id, partition->index);
    }
}

void coordinator_serve(struct coordinator *coordinator)
{
    coordinator->state = COORDINATOR_SERVING;
    coordinator->set->kind->serve(coordinator->machine, coordinator);
}

int16_t coordinators_find(struct coordinators *set, struct uuid topic_id, int32_t partition, void **machine)
{
    struct coordinator *coordinator;

    coordinators_try_load(set, topic_id, partition);
    coordinator = coordinators_get(set, topic_id, partition);
    if (coordinator == NULL) {
        const struct partition *row = replica_set_find(set->replicas, topic_id, partition);

        return row != NULL && row->role.leader && row->state == PARTITION_LOADING && !set->stopping
                   ? ERROR_COORDINATOR_LOAD_IN_PROGRESS
                   : ERROR_NOT_COORDINATOR;
    }
    *machine = coordinator->machine;
    return coordinator->state == COORDINATOR_SERVING ? ERROR_NONE : ERROR_COORDINATOR_LOAD_IN_PROGRESS;
}

void *coordinators_next(const struct coordinators *set, size_t *at, bool *loading)
{
    const struct coordinator *coordinator;

    while ((coordinator = map_next(&set->by_partition, at)) != NULL) {
        if (coordinator->state == COORDINATOR_SERVING) {
            return coordinator->machine;
        }
        *loading = true;
    }
    return NULL;
}

int32_t coordinator_epoch(const struct coordinator *coordinator)
{
    return coordinator->partition->role.leader_epoch;
}

void coordinator_delete_before(struct coordinator *coordinator, int64_t offset)
{
    struct partition *partition = coordinator->partition;

    if (coordinator_leads(coordinator) && partition->log != NULL && !partition->held &&
        offset > partition_log_start_offset(partition->log) &&
        partition_log_delete_before(partition->log, offset, partition->high_watermark) == STATUS_OK) {
        replica_set_activate(partition);
        partition_advance(partition);
    }
}

/* --- writing --- */

static struct coordinator_write *write_create(struct coordinator *coordinator, const struct batch_options *options)
{
    struct coordinator_write *write = memory_alloc_zero(1, sizeof(*write));

    write->coordinator = coordinator;
    list_init(&write->link);
    batch_builder_init(&write->builder, options);
    return write;
}

struct coordinator_write *coordinator_write_begin(struct coordinator *coordinator)
{
    struct batch_options options = batch_options_default();

    options.size_max = WRITE_SIZE_MAX;
    return write_create(coordinator, &options);
}

struct coordinator_write *coordinator_write_begin_in(struct coordinator *coordinator, int64_t producer_id,
                                                     int16_t producer_epoch)
{
    struct batch_options options = batch_options_default();

    options.size_max = WRITE_SIZE_MAX;
    options.transactional = true;
    options.producer_id = producer_id;
    options.producer_epoch = producer_epoch;
    options.base_sequence = 0; /* Kafka's coordinators also write 0 in every batch */
    return write_create(coordinator, &options);
}

/* A write whose batch is `marker`, which the caller fills. */
static struct coordinator_write *write_create_marker(struct coordinator *coordinator)
{
    const struct batch_options options = batch_options_default();
    struct coordinator_write *write = write_create(coordinator, &options);

    write->batch = (struct space){write->marker, sizeof(write->marker)};
    return write;
}

void coordinator_write_marker(struct coordinator *coordinator, const struct transaction_marker *marker,
                              void (*done)(void *context, int16_t error), void *context)
{
    struct coordinator_write *write = write_create_marker(coordinator);

    transaction_marker_write(marker, write->marker);
    coordinator_write_commit(write, done, context);
}

void coordinator_write_noop(struct coordinator *coordinator, void (*done)(void *context, int16_t error), void *context)
{
    struct coordinator_write *write = write_create_marker(coordinator);

    noop_marker_write(env_wall_ms(coordinator->set->env), write->marker);
    coordinator_write_commit(write, done, context);
}

void coordinator_write_add(struct coordinator_write *write, struct bytes key, struct bytes value)
{
    const struct record_draft draft = {
        .timestamp = env_wall_ms(write->coordinator->set->env), .key = key, .value = value};

    if (batch_builder_append(&write->builder, &draft) != STATUS_OK) {
        write->error = ERROR_UNKNOWN_SERVER_ERROR;
    }
}

/* Maps the outcome of an append to the error that the coordinator's client gets. */
static int16_t write_error_of(enum status status)
{
    switch (status) {
    case STATUS_OK:
        return ERROR_NONE;
    case STATUS_NO_SPACE:
    case STATUS_TIMEOUT:
        return ERROR_COORDINATOR_NOT_AVAILABLE;
    default:
        return ERROR_NOT_COORDINATOR;
    }
}

static void write_replay(const struct coordinator_write *write)
{
    const struct bytes batch = bytes_of(write->batch.data, write->batch.size);
    struct coordinator *coordinator = write->coordinator;
    struct batch_header header;

    if (batch_header_read(batch, &header) == STATUS_OK) {
        (void)coordinator_replay(
            coordinator->set->kind, coordinator->machine, &header,
            bytes_of(batch.data + RECORD_BATCH_HEADER_SIZE, batch.size - RECORD_BATCH_HEADER_SIZE), 0, true);
    }
}

static void write_appended(struct partition_wait *wait, enum status status)
{
    struct coordinator_write *write = CONTAINER_OF(wait, struct coordinator_write, wait);

    if (status == STATUS_OK && write->coordinator->state == COORDINATOR_SERVING) {
        write_replay(write);
    }
    write_finish(write, write_error_of(status));
}

static void coordinator_fail_writes(void *context)
{
    struct coordinator *coordinator = context;
    struct list failed;

    list_init(&failed);
    list_move_all(&failed, &coordinator->failed);
    while (!list_empty(&failed)) {
        struct coordinator_write *write = LIST_ENTRY(failed.next, struct coordinator_write, link);

        write_finish(write, write->error);
    }
}

/* Timer callback: retries loading, or fails the writes that have timed out. A timed-out write stays in the list,
 * because it may still be committed and must be replayed then. */
static void coordinator_time(void *context)
{
    struct coordinator *coordinator = context;
    const uint64_t now_ns = env_now_ns(coordinator->set->env);
    uint64_t next_ns = UINT64_MAX;
    struct list *link = coordinator->writes.next;

    if (coordinator->state == COORDINATOR_LOADING) {
        if (!coordinator->loading) {
            coordinator_load(coordinator);
        }
        return;
    }
    coordinator->references++;
    while (link != &coordinator->writes) {
        struct coordinator_write *write = LIST_ENTRY(link, struct coordinator_write, link);

        link = link->next;
        if (write->deadline_ns > now_ns) {
            next_ns = write->deadline_ns;
            break;
        }
        write_end(write, ERROR_COORDINATOR_NOT_AVAILABLE);
    }
    if (next_ns != UINT64_MAX && coordinator->state == COORDINATOR_SERVING) {
        env_timer_start(coordinator->set->env, &coordinator->timer, next_ns - now_ns);
    }
    coordinator_release(coordinator);
}

static int16_t write_append(struct coordinator_write *write)
{
    struct partition *partition = write->coordinator->partition;
    struct append_result result;

    if (write->error != ERROR_NONE) {
        return write->error;
    }
    if (write->coordinator->state != COORDINATOR_SERVING || !coordinator_leads(write->coordinator)) {
        return ERROR_NOT_COORDINATOR;
    }
    /* Clients wait until the node is registered, but a coordinator's timeouts do not. */
    if (partition_lacks_replicas(partition) || partition->set->unregistered) {
        return ERROR_COORDINATOR_NOT_AVAILABLE; /* as for a write that times out */
    }
    if (write->batch.data == NULL) {
        write->batch = batch_builder_finish(&write->builder);
    }
    write->wait = (struct partition_wait){.event = WAIT_COMMITTED, .own = true, .done = write_appended};
    list_init(&write->wait.link);
    switch (partition_append(partition, write->batch, &write->wait, &result)) {
    case APPEND_OK:
        return ERROR_NONE;
    case APPEND_STALE_EPOCH:
        return ERROR_INVALID_PRODUCER_EPOCH;
    default:
        return ERROR_COORDINATOR_NOT_AVAILABLE;
    }
}

void coordinator_write_commit(struct coordinator_write *write, void (*done)(void *context, int16_t error),
                              void *context)
{
    struct coordinator *coordinator = write->coordinator;
    struct env *env = coordinator->set->env;

    write->done = done;
    write->context = context;
    write->deadline_ns = env_now_ns(env) + coordinator->set->write_ns_max;
    write->error = write_append(write);
    coordinator->references++;
    if (write->error != ERROR_NONE) {
        list_append(&coordinator->failed, &write->link);
        env_at_turn_end(env, &coordinator->failed_hook);
        return;
    }
    list_append(&coordinator->writes, &write->link);
    if (!env_timer_active(&coordinator->timer)) {
        env_timer_start(env, &coordinator->timer, coordinator->set->write_ns_max);
    }
}
