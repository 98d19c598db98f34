/* See disk_metrics.h. */
#include "common/http/disk_metrics.h"

static void write_sample(const struct directory_metrics *directory, uint64_t bytes, struct exposition *out)
{
    const struct metric_label path = {"directory", string_of(directory->path)};

    if (directory->measured) {
        exposition_count(out, &path, 1, bytes);
    }
}

void disk_metrics_write(const struct directory_metrics *directories, size_t count, struct exposition *out)
{
    exposition_family(out, METRIC_GAUGE, "millrace_disk_usable_bytes", "Disk space available to the log directory.");
    for (size_t i = 0; i < count; i++) {
        write_sample(&directories[i], directories[i].space.usable, out);
    }
    exposition_family(out, METRIC_GAUGE, "millrace_disk_size_bytes", "Size of the log directory's file system.");
    for (size_t i = 0; i < count; i++) {
        write_sample(&directories[i], directories[i].space.total, out);
    }
}
