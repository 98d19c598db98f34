/* See forecast_sample.h. */
#include "storage-node/node/forecast_sample.h"

#include "storage-node/replica/set/replica_growth.h"

void forecast_sample_add(struct forecast_sample *sample, struct partition *partition)
{
    struct log_growth growth;

    if (partition->directory >= DIRECTORIES_MAX) {
        return;
    }
    if (partition->state != PARTITION_ONLINE || !replica_growth_sample(partition, &growth)) {
        sample->unknown[partition->directory] = true;
        return;
    }
    sample->known[partition->directory] = true;
    if (growth.present.bytes_per_ms > 0) {
        buffer_append(&sample->growing[partition->directory], &growth, sizeof(growth));
    }
}

static void append_logs(struct buffer *into, const struct buffer *logs)
{
    if (logs->size > 0) {
        buffer_append(into, logs->data, logs->size);
    }
}

void forecast_sample_merge(struct forecast_sample *sample, struct forecast_sample *part)
{
    for (size_t i = 0; i < DIRECTORIES_MAX; i++) {
        append_logs(&sample->growing[i], &part->growing[i]);
        sample->known[i] = sample->known[i] || part->known[i];
        sample->unknown[i] = sample->unknown[i] || part->unknown[i];
    }
    forecast_sample_deinit(part);
}

struct disk_forecast forecast_sample_predict(const struct forecast_sample *sample, const struct disk_space *spaces,
                                             size_t count, size_t index)
{
    struct disk_forecast forecast = {-1, -1};
    struct buffer logs = {0};
    bool known = false;
    bool unknown = false;

    for (size_t i = 0; i < count; i++) {
        if (i == index || (spaces[i].volume != 0 && spaces[i].volume == spaces[index].volume)) {
            append_logs(&logs, &sample->growing[i]);
            known = known || sample->known[i];
            unknown = unknown || sample->unknown[i];
        }
    }
    if (spaces[index].total > 0 && (known || !unknown)) {
        forecast =
            disk_forecast_of((const void *)logs.data, logs.size / sizeof(struct log_growth), spaces[index].usable);
    }
    buffer_deinit(&logs);
    return forecast;
}

void forecast_sample_deinit(struct forecast_sample *sample)
{
    for (size_t i = 0; i < DIRECTORIES_MAX; i++) {
        buffer_deinit(&sample->growing[i]);
    }
}
