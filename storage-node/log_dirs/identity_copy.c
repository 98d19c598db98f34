/* See identity_copy.h. */
#include "storage-node/log_dirs/identity_copy.h"

#include "common/base/crc32c.h"
#include "common/base/memory.h"
#include "common/env/disk.h"
#include "common/trace/trace.h"
#include "storage-node/log/directory/text_fields.h"
#include "storage-node/log/segment/segment_name.h"

#include <inttypes.h>
#include <stdio.h>

#define COPY_NAME ".millrace_identity"
#define TEXT_SIZE 128
#define CHECKSUM_SIZE 9 /* with the newline */

static struct bytes encode(const struct log_directory_meta *meta, char text[TEXT_SIZE])
{
    char id[UUID_TEXT_SIZE + 1];
    const size_t size = (size_t)snprintf(text, TEXT_SIZE, "%s %" PRId32 " %s ", uuid_format(meta->directory_id, id),
                                         meta->node_id, meta->cluster_id);

    (void)snprintf(text + size, TEXT_SIZE - size, "%08" PRIx32 "\n", crc32c(text, size));
    return bytes_of(text, size + CHECKSUM_SIZE);
}

static bool decode(struct bytes file, struct log_directory_meta *meta)
{
    struct string rest = {(const char *)file.data, file.size};
    struct string field;
    char text[TEXT_SIZE];
    int64_t node_id;

    *meta = (struct log_directory_meta){0};
    if (!text_take(&rest, ' ', &field) || uuid_parse(field, &meta->directory_id) != STATUS_OK ||
        !text_take_number(&rest, ' ', INT32_MAX, &node_id) || !text_take(&rest, ' ', &field) ||
        field.size > LOG_CLUSTER_ID_MAX) {
        return false;
    }
    meta->node_id = (int32_t)node_id;
    memcpy(meta->cluster_id, field.data, field.size);
    return bytes_equal(encode(meta, text), file);
}

static bool read_copy(struct disk *disk, const char *directory, int32_t node_id, struct log_directory_meta *copy)
{
    char path[DISK_PATH_MAX];
    uint8_t *data;
    size_t size;

    if (path_join(directory, COPY_NAME, path) != STATUS_OK ||
        disk_read_file(disk, path, TEXT_SIZE, &data, &size) != STATUS_OK) {
        return false;
    }
    const bool intact = decode(bytes_of(data, size), copy);

    memory_free(data);
    return intact && copy->node_id == node_id;
}

/* The number of characters in which the ids differ. One that is only cut short differs in one. */
static size_t distance(const char *found, const char *expected)
{
    size_t count = strlen(found) != strlen(expected);

    for (; *found != '\0' && *expected != '\0'; found++, expected++) {
        /* A character that has become a backslash forms one escape with the next. */
        if (count == 1 && strlen(found) + 1 == strlen(expected) && strcmp(found + 1, expected + 2) == 0) {
            break;
        }
        count += *found != *expected;
    }
    return count;
}

static size_t differences(const struct log_directory_meta *found, const struct log_directory_meta *expected)
{
    char ids[2][UUID_TEXT_SIZE + 1];

    return (found->node_id != expected->node_id) + distance(found->cluster_id, expected->cluster_id) +
           distance(uuid_format(found->directory_id, ids[0]), uuid_format(expected->directory_id, ids[1]));
}

enum status identity_store(struct disk *disk, const char *directory, const struct log_directory_meta *meta)
{
    struct log_directory_meta found;
    char path[DISK_PATH_MAX];
    char text[TEXT_SIZE];
    const bool changes = log_directory_meta_read(disk, directory, &found) != STATUS_OK || differences(&found, meta) > 0;
    const enum status status = changes ? log_directory_meta_write(disk, directory, meta) : STATUS_OK;

    if (status != STATUS_OK) {
        return status;
    }
    const bool readable = read_copy(disk, directory, meta->node_id, &found);

    /* A copy that cannot be replaced is removed if it may name an earlier identity. One that a sick disk has merely
     * failed to read stays. */
    if ((!readable || differences(&found, meta) > 0) && path_join(directory, COPY_NAME, path) == STATUS_OK &&
        disk_replace_file(disk, path, encode(meta, text)) != STATUS_OK && (changes || readable)) {
        (void)!path_remove(disk, path);
    }
    return status;
}

enum status identity_load(struct disk *disk, const char *directory, int32_t node_id, struct log_directory_meta *meta)
{
    const enum status status = log_directory_meta_read(disk, directory, meta);
    struct log_directory_meta copy;

    if (status == STATUS_NOT_FOUND || !read_copy(disk, directory, node_id, &copy)) {
        return status;
    }
    /* Ids are random, so one that was replaced on purpose differs in many characters. */
    if (status == STATUS_OK && !uuid_is_zero(meta->directory_id) && differences(meta, &copy) != 1) {
        return status;
    }
    trace_warn("meta_properties_damaged", T_TEXT("path", directory));
    *meta = copy;
    return log_directory_meta_write(disk, directory, meta);
}

bool identity_recall_id(struct disk *disk, const char *directory, int32_t node_id, struct uuid *id)
{
    struct log_directory_meta copy;

    if (!read_copy(disk, directory, node_id, &copy)) {
        return false;
    }
    *id = copy.directory_id;
    return true;
}
