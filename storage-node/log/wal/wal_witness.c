/* See wal_witness.h. */
#include "storage-node/log/wal/wal_witness.h"

#include "common/base/buffer.h"
#include "storage-node/log/wal/wal_format.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define PREFIX ".millrace_witness"
#define NAME_SIZE 80
#define HEXADECIMAL 16

static const char *witness_name(const struct wal_witness *witness, char name[NAME_SIZE])
{
    (void)snprintf(name, NAME_SIZE, PREFIX ".%016" PRIx64 ".%016" PRIx64 ".%" PRIx64, witness->id, witness->salt,
                   witness->size);
    return name;
}

static enum status witness_path(const char *directory, const struct wal_witness *witness, char path[DISK_PATH_MAX])
{
    char name[NAME_SIZE];

    return path_join(directory, witness_name(witness, name), path);
}

/* Appends to a buffer of struct wal_witness. */
static void collect(void *found, const char *name, enum disk_kind kind)
{
    struct wal_witness witness;
    char expected[NAME_SIZE];
    char *rest;

    if (kind != DISK_FILE || strncmp(name, PREFIX ".", sizeof(PREFIX)) != 0) {
        return;
    }
    witness.id = strtoull(name + sizeof(PREFIX), &rest, HEXADECIMAL);
    witness.salt = *rest == '.' ? strtoull(rest + 1, &rest, HEXADECIMAL) : 0;
    witness.size = *rest == '.' ? strtoull(rest + 1, &rest, HEXADECIMAL) : 0;
    if (strcmp(name, witness_name(&witness, expected)) == 0) {
        buffer_append(found, &witness, sizeof(witness));
    }
}

void wal_witness_update(struct disk *disk, const char *directory, struct wal_witness *current, struct wal_witness next)
{
    char from[DISK_PATH_MAX];
    char to[DISK_PATH_MAX];

    if (witness_path(directory, current, from) == STATUS_OK && witness_path(directory, &next, to) == STATUS_OK &&
        (current->size > 0 ? disk_rename(disk, from, to) : path_probe(disk, to, FILE_WRITE | FILE_CREATE)) ==
            STATUS_OK) {
        *current = next;
    }
}

/* By a listing, because an update that failed may still have taken effect. */
enum status wal_witness_remove(struct disk *disk, const char *directory, uint64_t id)
{
    struct buffer found = {0};
    struct wal_witness witness;
    char path[DISK_PATH_MAX];
    enum status status = disk_list(disk, directory, collect, &found);

    for (size_t at = 0; at < found.size && status == STATUS_OK; at += sizeof(witness)) {
        memcpy(&witness, found.data + at, sizeof(witness));
        if (id == WAL_WITNESS_ALL || id == witness.id) {
            status = witness_path(directory, &witness, path);
            status = status == STATUS_OK ? path_remove(disk, path) : status;
        }
    }
    buffer_deinit(&found);
    /* Even if none was found: an earlier removal may not be durable yet. */
    return status == STATUS_OK ? disk_sync_directory(disk, directory) : status;
}

/* NOT_FOUND or CORRUPT: the file contradicts the witness. */
static enum status check_file(struct disk *disk, const char *directory, const struct wal_witness *witness)
{
    uint8_t blocks[2 * WAL_BLOCK] = {0};
    char name[SEGMENT_NAME_ROOM];
    char path[DISK_PATH_MAX];
    struct file *file = NULL;
    uint64_t size = 0;
    uint64_t salt;
    size_t count;

    wal_file_name(witness->id, name);
    enum status status = path_join(directory, name, path);

    status = status == STATUS_OK ? disk_file_size(disk, path, &size) : status;
    status = status == STATUS_OK ? disk_open(disk, path, FILE_READ, &file) : status;
    if (status != STATUS_OK) {
        return status;
    }
    status = file_read(file, 0, blocks, sizeof(blocks), &count);
    file_unref(file);
    if (status != STATUS_OK) {
        salt = witness->salt; /* the replay deals with read errors */
    } else if (wal_header_read(blocks, &salt) != STATUS_OK) {
        salt = wal_frame_salt(blocks + WAL_BLOCK); /* as the replay does */
    }
    return size < witness->size || salt != witness->salt ? STATUS_CORRUPT : STATUS_OK;
}

enum status wal_witness_check(struct disk *disk, const char *directory, bool *damaged)
{
    struct buffer found = {0};
    struct wal_witness witness;
    enum status status = disk_list(disk, directory, collect, &found);

    for (size_t at = 0; at < found.size && status == STATUS_OK; at += sizeof(witness)) {
        memcpy(&witness, found.data + at, sizeof(witness));
        status = check_file(disk, directory, &witness);
        if (status == STATUS_NOT_FOUND || status == STATUS_CORRUPT) {
            *damaged = true;
            status = STATUS_OK;
        }
    }
    buffer_deinit(&found);
    return status;
}
