/* The cluster's history of changes (common/events/event_log.h) as the console shows it. */
#ifndef CONSOLE_EVENT_ROWS_H
#define CONSOLE_EVENT_ROWS_H

#include "common/metadata/image.h"
#include "controller/console/sample/table.h"

/* The newest `limit` events that the viewer may read, newest first. The new table of `dataset` borrows the image. */
struct table *event_rows_read(const struct image *image, const struct viewer *viewer, size_t limit,
                              struct dataset *dataset);
/* When the node was fenced; UNKNOWN if the history does not say so yet, or no longer. */
int64_t event_rows_down_since(const struct image *image, int32_t node);

#endif
