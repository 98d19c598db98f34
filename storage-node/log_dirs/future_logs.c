/* See future_logs.h. */
#include "storage-node/log_dirs/future_logs.h"

#include "common/base/memory.h"

void future_logs_deinit(struct future_logs *logs)
{
    for (size_t i = 0; i < logs->count; i++) {
        memory_free(logs->moves[i].name);
    }
    memory_free(logs->moves);
}

void future_logs_note(struct future_logs *logs, const struct log_directory_entry *entry, uint16_t directory)
{
    logs->moves = memory_resize(logs->moves, logs->count + 1, sizeof(*logs->moves));
    logs->moves[logs->count++] = (struct future_log){
        .name = memory_copy_text(entry->name, entry->partition_size), .directory = directory, .unique = entry->unique};
}
