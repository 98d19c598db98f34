/* See future_logs.h. */
#include "storage-node/log_dirs/future_logs.h"

#include "common/base/memory.h"

void future_logs_deinit(struct future_logs *unfinished)
{
    for (size_t i = 0; i < unfinished->count; i++) {
        memory_free(unfinished->moves[i].name);
    }
    memory_free(unfinished->moves);
}

void future_logs_note(struct future_logs *unfinished, const struct log_directory_entry *entry, uint16_t directory)
{
    unfinished->moves = memory_resize(unfinished->moves, unfinished->count + 1, sizeof(*unfinished->moves));
    unfinished->moves[unfinished->count++] = (struct future_log){
        .name = memory_copy_text(entry->name, entry->partition_size), .directory = directory, .unique = entry->unique};
}
