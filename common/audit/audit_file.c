/* See audit_file.h. The file is opened anew for each append, so an operator may move or delete it at any time. */
#include "common/audit/audit_file.h"

#include <stdio.h>

static const char *path_of(const struct audit_file *file, uint32_t number, char path[DISK_PATH_MAX])
{
    (void)snprintf(path, DISK_PATH_MAX, "%s.%u", file->path, (unsigned)number);
    return number == 0 ? file->path : path;
}

/* Shifts the files only up to the first unused number, so repeating an interrupted rotation discards nothing. */
static enum status rotate(const struct audit_file *file)
{
    char from[DISK_PATH_MAX];
    char to[DISK_PATH_MAX];
    enum status status = STATUS_OK;
    uint32_t number = 1;
    uint64_t size;

    while (number < file->backups && disk_file_size(file->disk, path_of(file, number, to), &size) == STATUS_OK) {
        number++;
    }
    for (; number > 0 && status == STATUS_OK; number--) {
        status = disk_rename(file->disk, path_of(file, number - 1, from), path_of(file, number, to));
    }
    return status;
}

/* The length of the whole lines that fit behind `size` bytes. An empty file takes at least one. */
static size_t fitting_bytes(const struct audit_file *file, uint64_t size, struct bytes lines)
{
    const uint64_t room = size < file->bytes_max ? file->bytes_max - size : 0;
    const uint8_t *end;

    if (lines.size <= room) {
        return lines.size;
    }
    end = memrchr(lines.data, '\n', (size_t)room);
    if (end == NULL && size == 0) {
        end = memchr(lines.data, '\n', lines.size);
    }
    return end != NULL ? (size_t)(end - lines.data) + 1 : 0;
}

/* Sets `*stored` to 0 if the file is full. */
static enum status append_to(const struct audit_file *file, struct file *open, struct bytes lines, size_t *stored)
{
    struct bytes parts[2] = {bytes_of("\n", 0), lines};
    uint64_t size = 0;
    char last = '\n';
    size_t got;
    enum status status = file_size(open, &size);

    if (status == STATUS_OK) {
        status = size > 0 ? file_read(open, size - 1, &last, 1, &got) : disk_sync_parent(file->disk, file->path);
    }
    parts[0].size = last == '\n' ? 0 : 1; /* a crash has left half a line */
    parts[1].size = fitting_bytes(file, size + parts[0].size, lines);
    if (status != STATUS_OK || parts[1].size == 0) {
        return status;
    }
    status = file_write(open, size, parts, ARRAY_COUNT(parts));
    status = status == STATUS_OK ? file_sync(open) : status;
    if (status == STATUS_OK) {
        *stored = parts[1].size;
    } else {
        /* A failed sync cannot be repeated, so the lines are written again. If this fails too, they appear twice. */
        (void)!file_truncate(open, size);
    }
    return status;
}

enum status audit_file_append(const struct audit_file *file, struct bytes lines, size_t *stored)
{
    enum status status = STATUS_OK;

    for (*stored = 0; *stored < lines.size && status == STATUS_OK;) {
        struct file *open;
        size_t added = 0;

        status = disk_open(file->disk, file->path, FILE_WRITE | FILE_CREATE, &open);
        if (status == STATUS_OK) {
            status = append_to(file, open, bytes_of(lines.data + *stored, lines.size - *stored), &added);
            file_unref(open);
        }
        if (status == STATUS_OK && added == 0) {
            status = rotate(file);
        }
        *stored += added;
    }
    return status;
}

static enum status read_end_of(struct disk *disk, const char *path, char *end, size_t capacity, size_t *got)
{
    struct file *open;
    uint64_t size = 0;
    enum status status = disk_open(disk, path, FILE_READ, &open);

    if (status != STATUS_OK) {
        return status == STATUS_NOT_FOUND ? STATUS_OK : status;
    }
    status = file_size(open, &size);
    status = status == STATUS_OK ? file_read(open, size > capacity ? size - capacity : 0, end, capacity, got) : status;
    file_unref(open);
    return status;
}

enum status audit_file_read_end(const struct audit_file *file, char *end, size_t size)
{
    char path[DISK_PATH_MAX];
    enum status status = STATUS_OK;
    size_t got = 0;

    /* After a crash during rotation the last line is in PATH.1. */
    for (uint32_t number = 0; number <= 1 && got == 0 && status == STATUS_OK; number++) {
        status = read_end_of(file->disk, path_of(file, number, path), end, size - 1, &got);
    }
    for (size_t i = 0; i < got; i++) {
        if (end[i] == '\0') {
            end[i] = ' '; /* a power cut can leave zeros */
        }
    }
    end[got] = '\0';
    return status;
}
