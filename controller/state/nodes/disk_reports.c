/* See disk_reports.h. */
#include "controller/state/nodes/disk_reports.h"

#include "common/base/ids.h"
#include "common/env/env.h"
#include "common/metadata/directory_states.h"
#include "common/trace/trace.h"
#include "controller/state/nodes/broker_table.h"
#include "wire/broker_heartbeat.h"

/* How many times quicker other disks must be for a directory to become impaired, and for a slow one to stay so. */
#define FACTOR_TO_IMPAIR 10
#define FACTOR_TO_KEEP 2
/* Measurements count for this long beyond their node's heartbeat interval. */
#define REPORT_GRACE_NS NS_PER_SECOND

/* The other nodes with current measurements, compared with one directory. */
struct disk_comparison {
    int32_t measured;
    int32_t quicker;      /* they have a disk that is quicker by FACTOR_TO_KEEP */
    int32_t far_quicker;  /* they have one that outperforms the directory */
    int32_t as_slow;      /* they have one that is slow too */
    bool earlier_release; /* some node reports no disks; as a leader it would add impaired replicas again at once */
};

/* A disk under load is slow because of its queue, as during a flood or while its node catches up. Then only a disk that
 * takes a similar load with ease shows that it is sick. */
static bool disk_outperforms(const struct disk_measurement *other, const struct broker_heartbeat_request_disks *disk)
{
    const bool loaded = disk->state == DIRECTORY_SLOW && disk->written_per_second >= DIRECTORY_LIGHT_LOAD;

    return other->latency_us <= disk->latency_us / FACTOR_TO_IMPAIR &&
           (!loaded || (!other->saturated && other->written_per_second >= disk->written_per_second / 2));
}

static struct disk_comparison disk_compare(const struct decision *decision, const struct heartbeat_table *heartbeats,
                                           int32_t node, const struct broker_heartbeat_request_disks *disk)
{
    struct disk_comparison others = {0};

    for (const struct heartbeat *row = heartbeats->rows; row < heartbeats->rows + heartbeats->count; row++) {
        bool quicker = false;
        bool far_quicker = false;
        bool as_slow = false;

        if (row->broker_id == node || row->disks_ns == 0 ||
            decision->now_ns > row->disks_ns + row->interval_ns + REPORT_GRACE_NS) {
            continue;
        }
        for (int32_t i = 0; i < row->disk_count; i++) {
            quicker |= row->disks[i].latency_us <= disk->latency_us / FACTOR_TO_KEEP;
            far_quicker |= disk_outperforms(&row->disks[i], disk);
            as_slow |= row->disks[i].latency_us > disk->latency_us / FACTOR_TO_KEEP;
        }
        others.measured++;
        others.quicker += quicker;
        others.far_quicker += far_quicker;
        others.as_slow += as_slow;
        others.earlier_release |= row->disk_count == 0;
    }
    return others;
}

static enum directory_state disk_next_state(const struct decision *decision, const struct heartbeat_table *heartbeats,
                                            int32_t node, const struct broker_heartbeat_request_disks *disk)
{
    if (disk->state <= DIRECTORY_HEALTHY || disk->state >= DIRECTORY_STATE_COUNT) {
        return DIRECTORY_HEALTHY;
    }
    const enum directory_state reported = (enum directory_state)disk->state;
    const struct disk_comparison others = disk_compare(decision, heartbeats, node, disk);
    const bool lagging = reported == DIRECTORY_SLOW && disk->latency_us >= DIRECTORY_SLOW_US;
    bool impaired;

    if (image_directory_state(decision->image, node, disk->id) != DIRECTORY_HEALTHY) {
        impaired = !lagging || others.measured == 0 || others.quicker > 0;
    } else {
        impaired = (reported == DIRECTORY_FULL && others.measured > 0) ||
                   (reported == DIRECTORY_HUNG && others.far_quicker > 0) ||
                   (lagging && others.far_quicker >= 2 && others.far_quicker > others.as_slow);
    }
    if (!impaired || others.earlier_release) {
        return DIRECTORY_HEALTHY;
    }
    /* A little free space soon runs out again. If all disks are full, leaders would follow it from node to node. */
    return reported == DIRECTORY_RECOVERING && disk->low_on_space ? DIRECTORY_FULL : reported;
}

static void disk_record(const struct decision *decision, int32_t node,
                        const struct broker_heartbeat_request_disks *disk, enum directory_state state)
{
    char key[DIRECTORY_STATE_KEY_SIZE];

    decision_set_config(decision, CONFIG_BROKER, DIRECTORY_STATES_RESOURCE,
                        arena_copy_string(decision->arena, directory_state_key(node, disk->id, key)),
                        arena_format(decision->arena, "%s %.*s", directory_state_name(state), STRING_ARGS(disk->path)));
    if (state != DIRECTORY_RECOVERING) {
        trace_warn("log_directory_impaired", T_INT("broker", node), T_STRING("path", disk->path),
                   T_TEXT("state", directory_state_name(state)), T_INT("sync_ms", disk->latency_us / 1000));
    }
}

static void disks_clear_except(const struct decision *decision, int32_t node, const struct uuid *impaired,
                               int32_t count)
{
    char key[DIRECTORY_STATE_KEY_SIZE];

    for (size_t i = 0; i < image_impaired_count(decision->image); i++) {
        const struct impaired_directory directory = image_impaired_at(decision->image, i);
        bool stays = directory.node != node;

        for (int32_t j = 0; j < count && !stays; j++) {
            stays = string_equal(directory.key, directory_state_key(node, impaired[j], key));
        }
        if (!stays) {
            decision_set_config(decision, CONFIG_BROKER, DIRECTORY_STATES_RESOURCE,
                                arena_copy_string(decision->arena, directory.key), STRING_NULL);
        }
    }
}

void disk_reports_record(const struct decision *decision, struct heartbeat_table *heartbeats,
                         const struct broker_heartbeat_request *request)
{
    const int32_t node = request->broker_id;
    struct uuid impaired[METADATA_LOG_DIRS_MAX];
    int32_t count = 0;

    if (broker_table_check_epoch(decision->image, node, request->broker_epoch) != ERROR_NONE ||
        !heartbeat_table_note_disks(heartbeats, request, decision->now_ns)) {
        return;
    }
    const struct broker_image *broker = image_broker(decision->image, node);

    for (int32_t i = 0; i < request->disks_count; i++) {
        const struct broker_heartbeat_request_disks *disk = &request->disks[i];
        const enum directory_state state = disk_next_state(decision, heartbeats, node, disk);

        if (state != DIRECTORY_HEALTHY && uuids_have(broker->log_dirs, broker->log_dir_count, disk->id)) {
            impaired[count++] = disk->id;
            if (state != image_directory_state(decision->image, node, disk->id)) {
                disk_record(decision, node, disk, state);
            }
        }
    }
    disks_clear_except(decision, node, impaired, count);
}

static bool node_has_unreplicated_partition(const struct image *image, int32_t node)
{
    struct partition_image partition;

    for (size_t i = 0; i < image_topic_count(image); i++) {
        for (int32_t index = 0; topic_image_partition(image_topic_at(image, i), index, &partition); index++) {
            if (partition.replica_count == 1 && partition.leader == node) {
                return true;
            }
        }
    }
    return false;
}

bool disk_reports_fence_blocked(const struct image *image, const struct broker_image *broker)
{
    return image_node_state(image, broker->id) == DIRECTORY_HUNG &&
           (broker->fenced || broker->log_dir_count > 1 || !node_has_unreplicated_partition(image, broker->id));
}

void disk_reports_forget(const struct decision *decision, int32_t node)
{
    disks_clear_except(decision, node, NULL, 0);
}
