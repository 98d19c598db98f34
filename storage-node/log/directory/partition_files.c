/* The table of a partition's files. */
#include "storage-node/log/directory/partition_files.h"

#include "common/base/attributes.h"
#include "storage-node/log/directory/append_marks.h"
#include "storage-node/log/directory/epoch_cache.h"
#include "storage-node/log/directory/partition_metadata.h"
#include "storage-node/log/segment/first_mark.h"
#include "storage-node/log/segment/segment_name.h"
#include "storage-node/log/wal/wal_format.h"

#include <string.h>

static const struct {
    const char *name;
    bool moved;
} PARTITION_FILES[PARTITION_FILE_OTHER] = {
    [PARTITION_FILE_METADATA] = {PARTITION_METADATA_NAME, true},
    [PARTITION_FILE_EPOCHS] = {EPOCH_FILE_NAME, true},
    [PARTITION_FILE_CUT] = {CUT_FILE_NAME, true},
    [PARTITION_FILE_COMPACTED] = {COMPACTED_FILE_NAME, true},
    [PARTITION_FILE_JOINED] = {JOINED_FILE_NAME, false},
    [PARTITION_FILE_TRIMMED] = {TRIMMED_FILE_NAME, true},
    [PARTITION_FILE_SIZES] = {SIZES_FILE_NAME, true},
    [PARTITION_FILE_LOST] = {LOST_FILE_NAME, false},
    [PARTITION_FILE_DOUBT] = {DOUBT_FILE_NAME, true},
    [PARTITION_FILE_SKIPPED] = {SKIPPED_FILE_NAME, true},
};

enum partition_file partition_file_of(const char *name)
{
    enum partition_file file = 0;

    while (file < PARTITION_FILE_OTHER && strcmp(name, PARTITION_FILES[file].name) != 0) {
        file++;
    }
    return file;
}

bool partition_file_is_moved(enum partition_file file)
{
    return file != PARTITION_FILE_OTHER && PARTITION_FILES[file].moved;
}

bool partition_file_is_leftover(const char *name)
{
    static const char *const ENDINGS[] = {SEGMENT_DELETED, ".tmp", ".cleaned", SEGMENT_JOINED};
    const char *ending = strrchr(name, '.');

    for (size_t i = 0; ending != NULL && ending != name && i < ARRAY_COUNT(ENDINGS); i++) {
        if (strcmp(ending, ENDINGS[i]) == 0) {
            return true;
        }
    }
    return false;
}

bool partition_file_is_known(const char *name)
{
    const char *ending = strrchr(name, '.');
    const bool temporary = ending != NULL && (partition_file_is_leftover(name) || strcmp(ending, ".swap") == 0);
    const size_t size = temporary ? (size_t)(ending - name) : strlen(name);
    char stem[SEGMENT_NAME_ROOM];
    struct wal_permit permit;
    enum segment_part part;
    int64_t offset;

    if (size >= sizeof(stem)) {
        return false;
    }
    memcpy(stem, name, size);
    stem[size] = '\0';
    return partition_file_of(stem) != PARTITION_FILE_OTHER || segment_name_parse(stem, &offset, &part) ||
           start_mark_parse(name, &offset) || wal_permit_name_parse(name, &permit) ||
           first_mark_parse(name, &(struct first_mark){0}) || append_mark_parse(name, &(struct append_mark){0});
}
