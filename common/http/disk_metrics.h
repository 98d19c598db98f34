/* The space of the file systems that hold a server's data, as metrics. */
#ifndef HTTP_DISK_METRICS_H
#define HTTP_DISK_METRICS_H

#include "common/env/disk.h"
#include "common/metrics/exposition.h"

/* A node's log directory, or a controller's metadata directory. */
struct directory_metrics {
    const char *path; /* borrowed */
    bool failed;      /* it is offline */
    bool measured;    /* `space` is valid */
    struct disk_space space;
};

/* A directory that was not measured gets no samples. */
void disk_metrics_write(const struct directory_metrics *directories, size_t count, struct exposition *out);

#endif
