/* Partitions that were on their way to another log directory of this node when it stopped: TOPIC-N.<id>-future is left
 * there, and says that the move is still wanted. It begins anew, with the same name. */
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

void future_logs_deinit(struct future_logs *unfinished);
void future_logs_note(struct future_logs *unfinished, const struct log_directory_entry *entry, uint16_t directory);

#endif
