/* See tail_directory.h. */
#include "storage-node/log/directory/tail_directory.h"

#include "common/base/assert.h"
#include "common/base/memory.h"
#include "storage-node/log/segment/segment.h"

static enum status tail_directory_make(struct tail_directory *directory, const struct log_files *files, int64_t offset)
{
    char path[DISK_PATH_MAX];
    struct uuid unique;

    memcpy(unique.data, &offset, sizeof(offset));
    memcpy(unique.data + sizeof(offset), &directory->now_ms, sizeof(directory->now_ms));
    enum status status = partition_directory_name(files->directory, unique, TAIL_DIRECTORY_ENDING, path);

    if (status == STATUS_OK) {
        status = strlen(path) + SEGMENT_NAME_ROOM <= DISK_PATH_MAX ? disk_make_directories(files->disk, path)
                                                                   : STATUS_TOO_LARGE;
    }
    directory->path = status == STATUS_OK ? memory_copy_text(path, strlen(path)) : NULL;
    return status;
}

static enum status tail_write(const struct log_files *target, struct file *from, struct segment_tail tail)
{
    uint64_t position = tail.position;
    char path[DISK_PATH_MAX];
    struct file *to;

    segment_path(target, tail.offset, SEGMENT_LOG, "", path);
    enum status status = disk_open(target->disk, path, FILE_WRITE | FILE_CREATE, &to);

    if (status != STATUS_OK) {
        return status;
    }
    status = segment_copy_bytes(from, to, &position, tail.size, tail.position);
    /* What precedes an unreadable block is still worth keeping. */
    status = status == STATUS_OK || status == STATUS_IO ? file_sync(to) : status;
    file_unref(to);
    return status == STATUS_OK ? disk_sync_directory(target->disk, target->directory) : status;
}

enum status tail_directory_copy(struct tail_directory *directory, const struct log_files *files,
                                struct segment_tail tail)
{
    char path[DISK_PATH_MAX];
    struct disk_space space;
    struct file *from;

    ASSERT(tail.position <= tail.size);
    if (disk_space(files->disk, files->directory, &space) == STATUS_OK &&
        space.usable / 2 < tail.size - tail.position) {
        return STATUS_NO_SPACE;
    }
    enum status status = directory->path == NULL ? tail_directory_make(directory, files, tail.offset) : STATUS_OK;

    segment_path(files, tail.base_offset, SEGMENT_LOG, "", path);
    status = status == STATUS_OK ? disk_open(files->disk, path, FILE_READ, &from) : status;
    if (status != STATUS_OK) {
        return status == STATUS_NOT_FOUND && directory->path != NULL ? STATUS_OK : status;
    }
    status = tail_write(&(struct log_files){.disk = files->disk, .directory = directory->path}, from, tail);
    file_unref(from);
    return status;
}

enum status tail_directory_move(struct tail_directory *directory, const struct log_files *files, int64_t base_offset)
{
    char from[DISK_PATH_MAX];
    char to[DISK_PATH_MAX];
    enum status status = directory->path == NULL ? tail_directory_make(directory, files, base_offset) : STATUS_OK;

    if (status != STATUS_OK) {
        return status;
    }
    segment_path(files, base_offset, SEGMENT_LOG, "", from);
    segment_path(&(struct log_files){.directory = directory->path}, base_offset, SEGMENT_LOG, "", to);
    status = disk_sync_file(files->disk, from);
    status = status == STATUS_OK ? disk_rename(files->disk, from, to) : status;
    status = status == STATUS_OK ? disk_sync_directory(files->disk, directory->path) : status;
    status = status == STATUS_OK ? disk_sync_directory(files->disk, files->directory) : status;
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}
