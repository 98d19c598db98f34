/* The input continues the first entry of a list of resolved dead letters. */
#include "common/client/resolved_letters.h"
#include "tests/fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct partition_offsets partition = {.start = 3, .end = 9};
    const struct record record = {.offset = partition.start};
    struct buffer list;
    struct arena arena;

    arena_init(&arena, SIZE_MAX / 2);
    buffer_init(&list);
    buffer_append_format(&list, "AQAAAAAAAAAAAAAAAAAAAA:");
    buffer_append(&list, data, size);
    struct resolved_letters resolved = {{(const char *)list.data, list.size}, {{1}}};

    ASSERT(!resolved_letters_has(&resolved, 0, &record) ||
           resolved_letters_count(&resolved, 0, partition.start, partition.end) > 0);
    const struct resolved_letters folded = {resolved_letters_fold(&resolved, &arena), {{1}}};

    ASSERT(!resolved_letters_has(&resolved, 0, &record) || resolved_letters_has(&folded, 0, &record));
    resolved.list = resolved_letters_obsolete(&resolved, &partition, 1, &arena);
    ASSERT(resolved_letters_count(&resolved, 0, partition.start, partition.end) == 0);
    buffer_deinit(&list);
    arena_deinit(&arena);
    return 0;
}
