/* See wal_file.h. */
#include "storage-node/log/wal/wal_file.h"

#include "common/base/threshold.h"

/* A sync that extends a file also writes the file system's metadata, which takes three times as long. So a frame that
 * extends the file is followed by zeros, which the next frames overwrite. Reserved blocks would not help: they are
 * marked as written by each sync. Zeros double the bytes written, which costs large frames more than the metadata. */
#define ZEROS_MEAN_FRAME_MAX THRESHOLD("wal.zeros_frame_bytes", (size_t)160 << 10, 100, 5000)
/* The zeros last for about so many frames, but are one to four parts, and at most double the file. */
#define ZEROS_FRAMES 32
#define ZEROS_PART ((size_t)256 << 10)
#define ZEROS_PARTS_MAX 4
/* Without zeros the file's length doubles, by at most this much, so that not every frame renames its witness. */
#define LENGTH_STEP_MAX (THRESHOLD("wal.length_step_blocks", UINT64_C(1024), 0, 4) * WAL_BLOCK)

/* Not const, so that it takes no room in the program file. */
static _Alignas(WAL_BLOCK) uint8_t zeros[ZEROS_PART];

static enum status wal_path(const struct wal_file *file, char path[DISK_PATH_MAX])
{
    char name[SEGMENT_NAME_ROOM];

    wal_file_name(file->id, name);
    return path_join(file->directory, name, path);
}

/* False: a witness may remain, so the file must stay as it is. */
static bool file_remove_witness(struct wal_file *file)
{
    file->witness.size = 0;
    return file->end == 0 || wal_witness_remove(file->disk, file->directory, file->id) == STATUS_OK;
}

/* A file that remains does no harm (wal_format.h). */
void wal_file_remove(struct wal_file *file)
{
    char path[DISK_PATH_MAX];

    if (file->file != NULL) {
        file_unref(file->file);
        if (file_remove_witness(file) && wal_path(file, path) == STATUS_OK &&
            disk_remove(file->disk, path) == STATUS_OK) {
            (void)!disk_sync_directory(file->disk, file->directory);
        }
    }
    *file = (struct wal_file){.disk = file->disk, .directory = file->directory};
}

static enum status file_write_header(struct wal_file *file, uint64_t salt)
{
    _Alignas(WAL_BLOCK) uint8_t block[WAL_BLOCK];
    const struct bytes part = {block, sizeof(block)};

    wal_header_write(block, salt);
    file->salt = salt;
    return file_write(file->file, 0, &part, 1);
}

static enum status file_create(struct wal_file *file)
{
    char path[DISK_PATH_MAX];
    enum status status = wal_path(file, path);

    if (status == STATUS_OK) {
        status = disk_open(file->disk, path, FILE_WRITE | FILE_CREATE | FILE_DIRECT, &file->file);
    }
    return status == STATUS_OK ? file_write_header(file, file->salt) : status;
}

static enum status file_append(struct wal_file *file, struct bytes frame, size_t mean_size)
{
    const uint64_t start = file->end > 0 ? file->end : WAL_BLOCK;
    const uint64_t end = start + frame.size;
    struct bytes parts[1 + ZEROS_PARTS_MAX] = {frame};
    size_t count = 1;
    size_t ahead = 0;

    while (end > file->size && mean_size <= ZEROS_MEAN_FRAME_MAX && count < ARRAY_COUNT(parts) && ahead < end &&
           ahead <= mean_size * ZEROS_FRAMES) {
        parts[count] = bytes_of(zeros, end - ahead < ZEROS_PART ? (size_t)(end - ahead) : ZEROS_PART);
        ahead += parts[count++].size;
    }
    enum status status = file_write(file->file, start, parts, count);
    uint64_t length = file->length;

    if (status == STATUS_OK && end + ahead > length) {
        length = end + (ahead > 0 ? ahead : length < LENGTH_STEP_MAX ? length : LENGTH_STEP_MAX);
        status = length > end + ahead ? file_truncate(file->file, length) : STATUS_OK;
    }
    if (status == STATUS_OK && file_sync(file->file) != STATUS_OK) {
        status = STATUS_IO;
    }
    if (status == STATUS_OK && file->end == 0) {
        status = disk_sync_directory(file->disk, file->directory);
    }
    if (status == STATUS_OK) {
        file->end = end;
        file->length = length;
        file->zeros = ahead;
        file->size = end + ahead > file->size ? end + ahead : file->size;
    }
    return status;
}

enum status wal_file_append(struct wal_file *file, struct bytes frame, size_t mean_size)
{
    enum status status = file->end == 0 ? file_create(file) : STATUS_OK;

    if (status == STATUS_OK) {
        status = file_append(file, frame, mean_size);
    }
    if (file->end == 0) {
        wal_file_remove(file);
    }
    return status;
}

bool wal_file_update_witness(struct wal_file *file)
{
    if (file->witness.size >= file->length) {
        return false;
    }
    wal_witness_update(file->disk, file->directory, &file->witness,
                       (struct wal_witness){.id = file->id, .salt = file->salt, .size = file->length});
    return true;
}

void wal_file_reuse(struct wal_file *file, uint64_t salt)
{
    /* The new salt is synced before a frame is overwritten, or a replay would take the old frames for damaged. */
    if (!file_remove_witness(file) || file_write_header(file, salt) != STATUS_OK ||
        file_sync(file->file) != STATUS_OK) {
        wal_file_remove(file);
        return;
    }
    file->end = WAL_BLOCK;
    if (wal_file_update_witness(file)) {
        (void)!disk_sync_directory(file->disk, file->directory); /* a missing witness raises no alarm */
    }
}
