/* See cluster_clocks.h. */
#include "controller/machine/cluster_clocks.h"

#include "common/base/assert.h"
#include "common/base/integers.h"

/* So many nodes outvote a wrong one. The controller's clock is then left out, because it may be a node's too. */
#define VOTING_NODES_MIN 3
#define CONTROLLER_READING (-1)

/* The buffer holds them in ascending order of their offsets. */
struct clock_reading {
    int32_t node_id;   /* or CONTROLLER_READING */
    int64_t offset_ms; /* the wall clock minus the controller's monotonic clock */
};

static size_t reading_count(const struct cluster_clocks *clocks)
{
    return clocks->readings.size / sizeof(struct clock_reading);
}

/* Keeps the readings of the unfenced nodes other than `node_id`. */
static void readings_prune(struct cluster_clocks *clocks, const struct image *image, int32_t node_id)
{
    struct clock_reading *readings = (void *)clocks->readings.data;
    size_t kept = 0;

    for (size_t i = 0; i < reading_count(clocks); i++) {
        const struct broker_image *broker = image_broker(image, readings[i].node_id);

        if (broker != NULL && !broker->fenced && broker->id != node_id) {
            readings[kept++] = readings[i];
        }
    }
    clocks->readings.size = kept * sizeof(*readings);
}

static void readings_insert(struct cluster_clocks *clocks, struct clock_reading reading)
{
    size_t slot = reading_count(clocks);

    buffer_append(&clocks->readings, &reading, sizeof(reading));
    struct clock_reading *readings = (void *)clocks->readings.data;

    for (; slot > 0 && readings[slot - 1].offset_ms > reading.offset_ms; slot--) {
        readings[slot] = readings[slot - 1];
    }
    readings[slot] = reading;
}

static bool has_other_unfenced_node(const struct image *image, int32_t node_id)
{
    for (size_t i = 0; i < image_broker_count(image); i++) {
        if (!image_broker_at(image, i)->fenced && image_broker_at(image, i)->id != node_id) {
            return true;
        }
    }
    return false;
}

struct time_range cluster_clocks_compare(struct cluster_clocks *clocks, const struct image *image,
                                         const struct clock_report *report)
{
    const int64_t node_ms = report->node_ms >= 0 ? int64_min(report->node_ms, INT64_MAX / 2) : report->controller_ms;

    readings_prune(clocks, image, report->node_id);
    const bool alone = reading_count(clocks) == 0;

    readings_insert(clocks, (struct clock_reading){report->node_id, node_ms - report->monotonic_ms});
    /* A single node may well be on the controller's machine. Only a cluster that can write with one node trusts it. */
    if (alone && (image_broker_count(image) >= VOTING_NODES_MIN || has_other_unfenced_node(image, report->node_id))) {
        return (struct time_range){.latest_ms = int64_max(node_ms, report->controller_ms)};
    }
    const bool votes = reading_count(clocks) >= VOTING_NODES_MIN;

    if (!votes) {
        readings_insert(clocks,
                        (struct clock_reading){CONTROLLER_READING, report->controller_ms - report->monotonic_ms});
    }
    const struct clock_reading *readings = (const void *)clocks->readings.data;
    const size_t count = reading_count(clocks);
    const size_t outvoted = votes ? (count - 1) / 2 : 0;
    const struct time_range range = {.earliest_ms = readings[outvoted].offset_ms + report->monotonic_ms,
                                     .latest_ms = readings[count - 1 - outvoted].offset_ms + report->monotonic_ms};

    ASSERT(range.earliest_ms >= 0 && range.earliest_ms <= range.latest_ms);
    return range;
}

void cluster_clocks_deinit(struct cluster_clocks *clocks)
{
    buffer_deinit(&clocks->readings);
}
