/* Future logs that were found at start-up. A directory TOPIC-N.<id>-future shows that a move to that log directory was
 * in progress when the node stopped, and is still wanted. The copy starts over under the same name. */
#ifndef LOG_DIRS_FUTURE_LOGS_H
#define LOG_DIRS_FUTURE_LOGS_H

#include "storage-node/log/directory/log_directory.h"

struct future_log {
    char *name; /* TOPIC-N */
    uint16_t directory;
    struct uuid unique;
};

struct future_logs {
    struct future_log *moves;
    size_t count;
};

void future_logs_deinit(struct future_logs *logs);
void future_logs_note(struct future_logs *logs, const struct log_directory_entry *entry, uint16_t directory);

#endif
