/* Partitions that were on their way to another log directory of this node when it stopped: TOPIC-N.<id>-future is left
 * there, and says that the move is still wanted. It begins anew, with the same name. */
#ifndef LOG_DIRS_FUTURE_LOGS_H
#define LOG_DIRS_FUTURE_LOGS_H

#include "storage-node/log/directory/log_directory.h"

struct unfinished_move {
    char *name; /* TOPIC-N */
    uint16_t directory;
    struct uuid unique;
};

struct unfinished_moves {
    struct unfinished_move *moves;
    size_t count;
};

void unfinished_moves_deinit(struct unfinished_moves *unfinished);
void unfinished_moves_note(struct unfinished_moves *unfinished, const struct log_directory_entry *entry,
                           uint16_t directory);

#endif
