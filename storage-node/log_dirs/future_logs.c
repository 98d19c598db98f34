/* A list that is made at the start. */
#include "storage-node/log_dirs/future_logs.h"

#include "common/base/memory.h"

void unfinished_moves_deinit(struct unfinished_moves *unfinished)
{
    for (size_t i = 0; i < unfinished->count; i++) {
        memory_free(unfinished->moves[i].name);
    }
    memory_free(unfinished->moves);
}

void unfinished_moves_note(struct unfinished_moves *unfinished, const struct log_directory_entry *entry,
                           uint16_t directory)
{
    unfinished->moves = memory_resize(unfinished->moves, unfinished->count + 1, sizeof(*unfinished->moves));
    unfinished->moves[unfinished->count++] = (struct unfinished_move){
        .name = memory_copy_text(entry->name, entry->partition_size), .directory = directory, .unique = entry->unique};
}
