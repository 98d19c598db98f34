/* The liveness of nodes. A cluster has hundreds at most: a sorted array. */
#include "controller/state/nodes/heartbeat_table.h"

#include "common/base/arena.h"
#include "common/base/assert.h"
#include "common/base/ids.h"
#include "common/base/memory.h"
#include "common/env/env.h"
#include "common/trace/trace.h"
#include "wire/broker_heartbeat.h"

#include <stdio.h>
#include <stdlib.h>

/* How much later than promised a heartbeat comes before the network is suspected. */
#define OVERDUE_NS (500 * NS_PER_MS)
/* Without a heartbeat for this long, a node that keeps the pace is a suspect. */
#define SUSPECT_NS (HEARTBEAT_PACE_MS * NS_PER_MS * 3 / 2)

void heartbeat_table_init(struct heartbeat_table *table, uint64_t session_timeout_ns)
{
    *table = (struct heartbeat_table){.session_timeout_ns = session_timeout_ns};
}

void heartbeat_table_deinit(struct heartbeat_table *table)
{
    memory_free(table->rows);
    heartbeat_table_init(table, table->session_timeout_ns);
}

void heartbeat_table_restart(struct heartbeat_table *table, const struct image *image, uint64_t now_ns)
{
    table->count = 0;
    for (size_t i = 0; i < image_broker_count(image); i++) {
        const struct broker_image *broker = image_broker_at(image, i);

        if (!broker->fenced) {
            heartbeat_table_touch(table, broker->id, broker->epoch, -1, now_ns);
            table->rows[table->count - 1].assumed = true; /* the image has them in the table's order */
        }
    }
}

/* Index of the first row whose id is >= `broker_id`. */
static size_t row_lower_bound(const struct heartbeat_table *table, int32_t broker_id)
{
    size_t low = 0;
    size_t high = table->count;

    while (low < high) {
        const size_t middle = low + (high - low) / 2;

        if (table->rows[middle].broker_id < broker_id) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

static struct heartbeat *row_find(const struct heartbeat_table *table, int32_t broker_id)
{
    const size_t at = row_lower_bound(table, broker_id);

    return at < table->count && table->rows[at].broker_id == broker_id ? &table->rows[at] : NULL;
}

static struct heartbeat *row_add(struct heartbeat_table *table, int32_t broker_id)
{
    const size_t at = row_lower_bound(table, broker_id);

    MEMORY_GROW(table->rows, table->capacity, table->count + 1);
    memmove(&table->rows[at + 1], &table->rows[at], (table->count - at) * sizeof(*table->rows));
    table->count++;
    return &table->rows[at];
}

static void row_end_silence(struct heartbeat_table *table, struct heartbeat *row, uint64_t now_ns)
{
    /* A node's pace begins at the response, so a distant node that is the only one heard leaves longer gaps. */
    const uint64_t distance_ns = row->reconnect_ns < SUSPECT_NS ? row->reconnect_ns : SUSPECT_NS;

    row->silent = false;
    row->missed_count = 0;
    if (now_ns - table->contact_ns > SUSPECT_NS + distance_ns) {
        table->listening_ns = now_ns;
    }
    table->contact_ns = now_ns;
}

void heartbeat_table_touch(struct heartbeat_table *table, int32_t broker_id, int64_t epoch, int64_t metadata_offset,
                           uint64_t now_ns)
{
    struct heartbeat *row = row_find(table, broker_id);

    if (row == NULL) {
        row = row_add(table, broker_id);
        row->epoch = epoch - 1;
    }
    if (row->epoch != epoch) {
        *row = (struct heartbeat){.broker_id = broker_id, .epoch = epoch, .metadata_offset = -1, .shutdown_offset = -1};
    } else {
        row->pause_ns = now_ns - row->contact_ns;
    }
    row->contact_ns = now_ns;
    row->lost_ns = 0;
    row->assumed = false;
    row_end_silence(table, row, now_ns);
    if (metadata_offset > row->metadata_offset) {
        row->metadata_offset = metadata_offset;
    }
}

static bool most_others_keep_up(const struct heartbeat_table *table, const struct heartbeat *row, uint64_t now_ns)
{
    size_t current = 0;

    for (const struct heartbeat *other = table->rows; other < table->rows + table->count; other++) {
        current += other != row && !other->behind && now_ns < other->awaited_ns + (HEARTBEAT_BEHIND_NS / 4);
    }
    return 2 * current > table->count - 1;
}

void heartbeat_table_note_progress(struct heartbeat_table *table, int32_t broker_id, int64_t last_offset,
                                   uint64_t now_ns)
{
    struct heartbeat *row = row_find(table, broker_id);

    ASSERT(row != NULL);
    const uint64_t waited_ns = now_ns - row->awaited_ns;

    if (row->awaited_ns == 0 || row->metadata_offset >= row->awaited_offset) {
        row->behind &= waited_ns > HEARTBEAT_BEHIND_NS / 4;
        row->awaited_offset = last_offset;
        row->awaited_ns = now_ns;
    } else if (!row->behind && waited_ns >= HEARTBEAT_BEHIND_NS && most_others_keep_up(table, row, now_ns)) {
        row->behind = true;
        trace_warn("node_far_behind", T_INT("broker", broker_id), T_INT("offset", row->metadata_offset),
                   T_INT("last_offset", last_offset));
    }
}

void heartbeat_table_note_address(struct heartbeat_table *table, const struct broker_heartbeat_request *request)
{
    struct heartbeat *row = row_find(table, request->broker_id);

    ASSERT(row != NULL);
    row->address_pending = request->address_pending;
    row->address_delay_ms = request->address_delay_ms;
    if (machine_name_is_valid(request->machine_name)) {
        memcpy(row->machine_name, request->machine_name.data, request->machine_name.size);
        row->machine_name[request->machine_name.size] = '\0';
    }
}

const int32_t *heartbeat_table_pending_addresses(const struct heartbeat_table *table, struct arena *arena,
                                                 int32_t *count)
{
    int32_t *ids = arena_need(arena, table->count + 1, sizeof(*ids));

    *count = 0;
    for (size_t i = 0; i < table->count; i++) {
        const struct heartbeat *row = &table->rows[i];

        /* A node that has died during its delay is not about to return. */
        if (row->address_pending && row->contact_ns + table->session_timeout_ns >= table->contact_ns) {
            ids[(*count)++] = row->broker_id;
        }
    }
    return ids;
}

void heartbeat_table_note_stall(struct heartbeat_table *table, int32_t broker_id, int64_t epoch, uint64_t now_ns)
{
    struct heartbeat *row = row_find(table, broker_id);

    if (row != NULL && row->epoch == epoch) {
        row->stalled_ns = now_ns;
        row_end_silence(table, row, now_ns);
    }
}

bool heartbeat_table_note_disks(struct heartbeat_table *table, const struct broker_heartbeat_request *request,
                                uint64_t now_ns)
{
    struct heartbeat *row = row_find(table, request->broker_id);

    if (row == NULL || row->epoch != request->broker_epoch || request->disks_count > METADATA_LOG_DIRS_MAX) {
        return false;
    }
    row->disks_ns = now_ns;
    row->disk_count = request->disks_count;
    row->stuck.state = DIRECTORY_HEALTHY;
    for (int32_t i = 0; i < request->disks_count; i++) {
        const struct broker_heartbeat_request_disks *disk = &request->disks[i];

        row->disks[i] = (struct disk_measurement){disk->latency_us, disk->written_per_second, disk->saturated};
        if (disk->state >= DIRECTORY_FULL && disk->state < DIRECTORY_STATE_COUNT &&
            disk->state > (int8_t)row->stuck.state) {
            row->stuck.state = (enum directory_state)disk->state;
            row->stuck.id = disk->id;
            (void)snprintf(row->stuck.path, sizeof(row->stuck.path), "%.*s", STRING_ARGS(disk->path));
        }
    }
    return true;
}

void heartbeat_table_expect(struct heartbeat_table *table, int32_t broker_id, int32_t interval_ms)
{
    struct heartbeat *row = row_find(table, broker_id);

    ASSERT(row != NULL);
    row->interval_ns = interval_ms > 0 ? (uint64_t)interval_ms * NS_PER_MS : 0;
}

/* For how long the controller has listened without hearing the node, at the time of the last contact of any node. */
static uint64_t row_silence_ns(const struct heartbeat_table *table, const struct heartbeat *row)
{
    const uint64_t heard_ns = row->contact_ns > row->stalled_ns ? row->contact_ns : row->stalled_ns;

    return table->contact_ns - (heard_ns > table->listening_ns ? heard_ns : table->listening_ns);
}

/* A node may keep no pace, and then only its session timeout applies. A node that this controller has
 * never heard may be one; its witnesses then get answers to their probes. */
static bool row_is_suspect(const struct heartbeat_table *table, const struct heartbeat *row)
{
    return (row->paced || row->assumed) && row_silence_ns(table, row) > SUSPECT_NS;
}

static bool row_is_unfenced(const struct heartbeat *row, const struct image *image)
{
    const struct broker_image *broker = image_broker(image, row->broker_id);

    return broker != NULL && broker->epoch == row->epoch && !broker->fenced;
}

/* Lists the unfenced suspects and returns their number. There are none if they are the majority of the unfenced nodes:
 * the fault is then more likely on the controller's side. */
static int32_t table_suspects(const struct heartbeat_table *table, const struct image *image, int32_t *ids)
{
    int32_t suspects = 0;
    int32_t unfenced = 0;

    for (const struct heartbeat *row = table->rows; row < table->rows + table->count; row++) {
        if (row_is_suspect(table, row) && row_is_unfenced(row, image) && suspects++ < HEARTBEAT_SUSPECTS_MAX) {
            ids[suspects - 1] = row->broker_id;
        }
    }
    for (size_t i = 0; suspects > 0 && i < image_broker_count(image); i++) {
        unfenced += image_broker_at(image, i)->fenced ? 0 : 1;
    }
    if (2 * suspects > unfenced) {
        return 0;
    }
    return suspects < HEARTBEAT_SUSPECTS_MAX ? suspects : HEARTBEAT_SUSPECTS_MAX;
}

/* Lists the nodes that have reported a stall so recently that some node may not know yet. Returns their number. */
static int32_t table_stalled(const struct heartbeat_table *table, int32_t *ids)
{
    int32_t count = 0;

    for (const struct heartbeat *row = table->rows; row < table->rows + table->count; row++) {
        if (row->stalled_ns != 0 && table->contact_ns - row->stalled_ns <= SUSPECT_NS &&
            count < HEARTBEAT_SUSPECTS_MAX) {
            ids[count++] = row->broker_id;
        }
    }
    return count;
}

static int compare_ids(const void *a, const void *b)
{
    return (*(const int32_t *)a > *(const int32_t *)b) - (*(const int32_t *)a < *(const int32_t *)b);
}

static bool row_misses(const struct heartbeat *row, int32_t broker_id)
{
    return bsearch(&broker_id, row->missed, (size_t)row->missed_count, sizeof(broker_id), compare_ids) != NULL;
}

/* Whether every witness reports the node as silent. A witness that does not probe never does. */
static bool witnesses_miss(const struct heartbeat_table *table, const struct image *image, int32_t broker_id)
{
    for (const struct heartbeat *row = table->rows; row < table->rows + table->count; row++) {
        if (!row_misses(row, broker_id) && !row_is_suspect(table, row) && row_is_unfenced(row, image)) {
            return false;
        }
    }
    return true;
}

bool heartbeat_table_witness(struct heartbeat_table *table, const struct image *image,
                             const struct broker_heartbeat_request *request, struct arena *arena,
                             struct broker_heartbeat_response *response)
{
    struct heartbeat *witness = row_find(table, request->broker_id);
    bool ended = false;

    ASSERT(witness != NULL);
    witness->reconnect_ns = request->reconnect_ms > 0 ? (uint64_t)request->reconnect_ms * NS_PER_MS : 0;
    witness->paced = request->probes && image_broker_count(image) > 1;
    if (!witness->paced) {
        return false;
    }
    response->suspects = arena_need(arena, HEARTBEAT_SUSPECTS_MAX, sizeof(*response->suspects));
    response->suspects_count = table_suspects(table, image, response->suspects);
    response->stalled_nodes = arena_need(arena, HEARTBEAT_SUSPECTS_MAX, sizeof(*response->stalled_nodes));
    response->stalled_nodes_count = table_stalled(table, response->stalled_nodes);
    response->pace_ms = response->suspects_count > 0 ? HEARTBEAT_PROBING_PACE_MS : HEARTBEAT_PACE_MS;
    witness->missed_count = 0;
    for (int32_t i = 0; i < response->suspects_count; i++) {
        struct heartbeat *suspect = row_find(table, response->suspects[i]);

        if (ids_have(request->silent_nodes, request->silent_nodes_count, suspect->broker_id)) {
            witness->missed[witness->missed_count++] = suspect->broker_id;
            if (row_silence_ns(table, suspect) >= HEARTBEAT_SILENCE_NS &&
                witnesses_miss(table, image, suspect->broker_id)) {
                suspect->silent = true;
                ended = true;
            }
        }
    }
    return ended;
}

void heartbeat_table_bind(struct heartbeat_table *table, int32_t broker_id, uint64_t connection)
{
    struct heartbeat *row = row_find(table, broker_id);

    ASSERT(row != NULL);
    /* TCP may deliver the last request of a connection that the node has given up, and then its end, after the node
     * has connected again. That end must not count as the node's. */
    if (connection > row->connection) {
        row->connection = connection;
    }
}

/* A node gives up a connection when the network swallows its heartbeats. Once the network is back, the overdue
 * heartbeat and the end of that connection may also arrive before the node's next attempt to connect. */
static bool row_is_overdue(const struct heartbeat *row, uint64_t now_ns)
{
    const uint64_t limit_ns = row->interval_ns + OVERDUE_NS;
    const uint64_t silence_ns = now_ns - row->contact_ns;

    return row->interval_ns > 0 && (silence_ns > limit_ns || (row->pause_ns > limit_ns && silence_ns < OVERDUE_NS));
}

bool heartbeat_table_lose(struct heartbeat_table *table, int32_t broker_id, uint64_t connection, uint64_t now_ns)
{
    struct heartbeat *row = row_find(table, broker_id);

    if (row == NULL || row->connection != connection) {
        return false;
    }
    row->connection = 0;
    row->abandoned = row_is_overdue(row, now_ns);
    row->lost_ns = now_ns;
    return true;
}

/* When the session ends unless the node is heard of. */
static uint64_t row_end_ns(const struct heartbeat_table *table, const struct heartbeat *row)
{
    const uint64_t end_ns = row->contact_ns + table->session_timeout_ns;
    const uint64_t grace_ns = row->reconnect_ns > HEARTBEAT_GRACE_NS ? row->reconnect_ns : HEARTBEAT_GRACE_NS;

    if (row->silent) {
        return row->contact_ns;
    }
    if (row->lost_ns == 0 || row->abandoned) {
        return end_ns;
    }
    return row->lost_ns + grace_ns < end_ns ? row->lost_ns + grace_ns : end_ns;
}

void heartbeat_table_leave(struct heartbeat_table *table, int32_t broker_id, int64_t offset)
{
    struct heartbeat *row = row_find(table, broker_id);

    ASSERT(row != NULL);
    if (row->shutdown_offset < 0) {
        row->shutdown_offset = offset;
    }
}

void heartbeat_table_adopted(struct heartbeat_table *table, int32_t broker_id)
{
    struct heartbeat *row = row_find(table, broker_id);

    ASSERT(row != NULL);
    row->strays_adopted = true;
}

void heartbeat_table_remove(struct heartbeat_table *table, int32_t broker_id)
{
    const struct heartbeat *row = row_find(table, broker_id);

    if (row != NULL) {
        const size_t at = (size_t)(row - table->rows);

        table->count--;
        memmove(&table->rows[at], &table->rows[at + 1], (table->count - at) * sizeof(*table->rows));
    }
}

const struct heartbeat *heartbeat_table_find(const struct heartbeat_table *table, int32_t broker_id)
{
    return row_find(table, broker_id);
}

bool heartbeat_table_alive(const struct heartbeat_table *table, int32_t broker_id, int64_t epoch, uint64_t now_ns)
{
    const struct heartbeat *row = row_find(table, broker_id);

    return row != NULL && row->epoch == epoch && now_ns < row_end_ns(table, row);
}

bool heartbeat_table_holds(const struct heartbeat_table *table, int32_t broker_id, int64_t epoch, uint64_t now_ns)
{
    const struct heartbeat *row = row_find(table, broker_id);

    return row != NULL && row->lost_ns == 0 && heartbeat_table_alive(table, broker_id, epoch, now_ns);
}

int32_t heartbeat_table_expired(const struct heartbeat_table *table, const struct image *image, uint64_t now_ns)
{
    for (size_t i = 0; i < image_broker_count(image); i++) {
        const struct broker_image *broker = image_broker_at(image, i);

        if (!broker->fenced && !heartbeat_table_alive(table, broker->id, broker->epoch, now_ns)) {
            return broker->id;
        }
    }
    return -1;
}

uint64_t heartbeat_table_deadline(const struct heartbeat_table *table, const struct image *image)
{
    uint64_t deadline = UINT64_MAX;

    for (size_t i = 0; i < image_broker_count(image); i++) {
        const struct broker_image *broker = image_broker_at(image, i);
        const struct heartbeat *row = row_find(table, broker->id);
        uint64_t end = 0;

        if (broker->fenced) {
            continue;
        }
        if (row != NULL && row->epoch == broker->epoch) {
            end = row_end_ns(table, row);
        }
        if (end < deadline) {
            deadline = end;
        }
    }
    return deadline;
}

int64_t heartbeat_table_lowest_offset(const struct heartbeat_table *table, const struct image *image)
{
    int64_t lowest = INT64_MAX;

    for (size_t i = 0; i < image_broker_count(image); i++) {
        const struct broker_image *broker = image_broker_at(image, i);
        const struct heartbeat *row = row_find(table, broker->id);
        const int64_t offset = row != NULL && row->epoch == broker->epoch ? row->metadata_offset : -1;

        if (!broker->fenced && !broker->in_controlled_shutdown && offset < lowest) {
            lowest = offset;
        }
    }
    return lowest;
}
