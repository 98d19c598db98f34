/* See place_paths.h. */
#include "storage-node/cluster/place_paths.h"

#include "common/base/assert.h"
#include "storage-node/log/log_copy.h"

#include <stdio.h>

struct string place_name(char text[DISK_PATH_MAX], struct string topic, int32_t partition)
{
    char digits[10];
    uint32_t left = (uint32_t)partition;
    size_t at = sizeof(digits);
    size_t size = topic.size;

    ASSERT(partition >= 0 && topic.size + 1 + sizeof(digits) <= DISK_PATH_MAX);
    do {
        digits[--at] = (char)('0' + left % 10);
        left /= 10;
    } while (left > 0);
    memcpy(text, topic.data, topic.size);
    text[size++] = '-';
    memcpy(text + size, digits + at, sizeof(digits) - at);
    return (struct string){text, size + sizeof(digits) - at};
}

bool directory_was_moved_to(struct disk *disk, const char *path)
{
    char marker[DISK_PATH_MAX];
    uint64_t size;

    return snprintf(marker, sizeof(marker), "%s/%s", path, LOG_MOVED_NAME) < (int)sizeof(marker) &&
           disk_file_size(disk, marker, &size) == STATUS_OK;
}
