/* One line: five numbers of struct compaction_state, then the CRC-32C of the text before it. The checksum matters
 * because a damaged purged_end would make followers discard their logs. Two lines of the same form may follow, with
 * recopy_epoch and begun_end. */
#include "storage-node/log/directory/compaction_file.h"

#include "common/base/crc32c.h"
#include "common/base/memory.h"
#include "common/env/disk.h"
#include "storage-node/log/directory/text_fields.h"

#include <inttypes.h>
#include <stdio.h>

#define TEXT_SIZE_MAX 192

enum status compaction_file_write(const struct log_files *files, const struct compaction_state *state)
{
    char path[DISK_PATH_MAX];
    char text[TEXT_SIZE_MAX];
    size_t size = (size_t)snprintf(text, sizeof(text), "%" PRId64 " %" PRId64 " %" PRId32 " %" PRId64 " %" PRId64 " ",
                                   state->compacted_end, state->purged_end, state->purged_epoch, state->purge_due_ms,
                                   state->held_end);

    size += (size_t)snprintf(text + size, sizeof(text) - size, "%" PRIu32 "\n", crc32c(text, size));
    if (state->recopy_epoch > 0 || state->begun_end > 0) {
        size += (size_t)snprintf(text + size, sizeof(text) - size, "%" PRId32 " ", state->recopy_epoch);
        size += (size_t)snprintf(text + size, sizeof(text) - size, "%" PRIu32 "\n", crc32c(text, size));
    }
    if (state->begun_end > 0) {
        size += (size_t)snprintf(text + size, sizeof(text) - size, "%" PRId64 " ", state->begun_end);
        size += (size_t)snprintf(text + size, sizeof(text) - size, "%" PRIu32 "\n", crc32c(text, size));
    }
    log_file_path(files, COMPACTED_FILE_NAME, path);
    return disk_replace_file(files->disk, path, bytes_of(text, size));
}

/* Takes the end of a line from `rest`, which is the end of `text`. */
static bool take_checksum(struct string text, struct string *rest)
{
    const uint32_t expected = crc32c(text.data, text.size - rest->size);
    int64_t checksum;

    return text_take_number(rest, '\n', UINT32_MAX, &checksum) && checksum == expected;
}

static bool parse_full(struct string text, struct compaction_state *state)
{
    struct string rest = text;
    int64_t epoch;

    if (!text_take_number(&rest, ' ', INT64_MAX, &state->compacted_end) ||
        !text_take_number(&rest, ' ', INT64_MAX, &state->purged_end) ||
        !text_take_number(&rest, ' ', INT32_MAX, &epoch) ||
        !text_take_number(&rest, ' ', INT64_MAX, &state->purge_due_ms) ||
        !text_take_number(&rest, ' ', INT64_MAX, &state->held_end) || !take_checksum(text, &rest)) {
        return false;
    }
    state->purged_epoch = (int32_t)epoch;
    if (text_take_number(&rest, ' ', INT32_MAX, &epoch) && take_checksum(text, &rest)) {
        state->recopy_epoch = (int32_t)epoch;
    }
    if (!text_take_number(&rest, ' ', INT64_MAX, &state->begun_end) || !take_checksum(text, &rest)) {
        state->begun_end = 0;
    }
    return true;
}

static enum compaction_file_kind parse(struct string text, struct compaction_state *state)
{
    if (parse_full(text, state)) {
        return COMPACTION_FILE_FULL;
    }
    *state = (struct compaction_state){0};
    return text_take_number(&text, '\n', INT64_MAX, &state->compacted_end) ? COMPACTION_FILE_OFFSET_ONLY
                                                                           : COMPACTION_FILE_NONE;
}

enum status compaction_file_read(const struct log_files *files, struct compaction_state *state,
                                 enum compaction_file_kind *kind)
{
    char path[DISK_PATH_MAX];
    enum status status;
    uint8_t *text;
    size_t size;

    *state = (struct compaction_state){0};
    *kind = COMPACTION_FILE_NONE;
    log_file_path(files, COMPACTED_FILE_NAME, path);
    status = disk_read_file(files->disk, path, TEXT_SIZE_MAX, &text, &size);
    if (status == STATUS_OK) {
        *kind = parse((struct string){(const char *)text, size}, state);
        memory_free(text);
    }
    return status == STATUS_NOT_FOUND || status == STATUS_TOO_LARGE || status == STATUS_IO ? STATUS_OK : status;
}
