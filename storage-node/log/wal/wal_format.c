/* See wal_format.h. */
#include "storage-node/log/wal/wal_format.h"

#include "common/base/crc32c.h"
#include "common/base/endian.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define FILE_PREFIX ".millrace_wal."
#define PERMIT_PREFIX ".millrace_replay."
#define HEADER_MAGIC UINT32_C(0x4d574c31)
#define HEADER_CRC_AT 12
#define HEADER_SIZE 16

void wal_file_name(uint64_t id, char name[SEGMENT_NAME_ROOM])
{
    snprintf(name, SEGMENT_NAME_ROOM, FILE_PREFIX "%016" PRIx64, id);
}

void wal_permit_name(struct wal_permit permit, char name[SEGMENT_NAME_ROOM])
{
    snprintf(name, SEGMENT_NAME_ROOM, PERMIT_PREFIX "%" PRId64 ".%016" PRIx64, permit.segment, permit.id);
}

/* The conversions accept more than one spelling of a number, so both parsers compare with the name that they expect. */
bool wal_file_name_parse(const char *name, uint64_t *id)
{
    char expected[SEGMENT_NAME_ROOM];

    if (strncmp(name, FILE_PREFIX, strlen(FILE_PREFIX)) != 0) {
        return false;
    }
    *id = strtoull(name + strlen(FILE_PREFIX), NULL, 16);
    wal_file_name(*id, expected);
    return strcmp(name, expected) == 0;
}

bool wal_permit_name_parse(const char *name, struct wal_permit *permit)
{
    char expected[SEGMENT_NAME_ROOM];
    char *rest;

    if (strncmp(name, PERMIT_PREFIX, strlen(PERMIT_PREFIX)) != 0) {
        return false;
    }
    permit->segment = strtoll(name + strlen(PERMIT_PREFIX), &rest, 10);
    permit->id = *rest == '.' ? strtoull(rest + 1, NULL, 16) : 0;
    wal_permit_name(*permit, expected);
    return permit->segment >= 0 && permit->id != 0 && strcmp(name, expected) == 0;
}

void wal_header_write(uint8_t block[WAL_BLOCK], uint64_t salt)
{
    memset(block, 0, WAL_BLOCK);
    store_u32(block, HEADER_MAGIC);
    store_u64(block + 4, salt);
    store_u32(block + HEADER_CRC_AT, crc32c(block, HEADER_CRC_AT));
}

enum status wal_header_read(const uint8_t block[WAL_BLOCK], uint64_t *salt)
{
    static const uint8_t unwritten[HEADER_SIZE];

    if (memcmp(block, unwritten, HEADER_SIZE) == 0) {
        return STATUS_END;
    }
    *salt = load_u64(block + 4);
    return load_u32(block) == HEADER_MAGIC && load_u32(block + HEADER_CRC_AT) == crc32c(block, HEADER_CRC_AT)
               ? STATUS_OK
               : STATUS_CORRUPT;
}

size_t wal_frame_seal(uint8_t *frame, size_t size, uint64_t salt)
{
    const size_t end = WAL_FRAME_HEADER_SIZE + size;

    store_u64(frame + 4, salt);
    store_u32(frame + 12, (uint32_t)size);
    store_u32(frame, crc32c(frame + 4, end - 4));
    memset(frame + end, 0, wal_padded(end) - end);
    return wal_padded(end);
}

uint64_t wal_frame_salt(const uint8_t block[WAL_BLOCK])
{
    return load_u64(block + 4);
}

size_t wal_frame_size(const uint8_t block[WAL_BLOCK], uint64_t salt)
{
    const size_t size = load_u32(block + 12);

    return wal_frame_salt(block) == salt && size > 0 && size <= WAL_FRAME_SIZE_MAX
               ? wal_padded(WAL_FRAME_HEADER_SIZE + size)
               : 0;
}

bool wal_frame_entries(const uint8_t *frame, struct bytes *entries)
{
    *entries = bytes_of(frame + WAL_FRAME_HEADER_SIZE, load_u32(frame + 12));
    return load_u32(frame) == crc32c(frame + 4, WAL_FRAME_HEADER_SIZE - 4 + entries->size);
}

uint8_t *wal_entry_write(uint8_t *at, const struct wal_entry *entry)
{
    store_u64(at, (uint64_t)entry->permit.segment);
    store_u64(at + 8, entry->permit.id);
    store_u32(at + 16, entry->position);
    store_u32(at + 20, entry->size);
    store_u16(at + 24, (uint16_t)entry->partition.size);
    memcpy(at + WAL_ENTRY_HEADER_SIZE, entry->partition.data, entry->partition.size);
    return at + WAL_ENTRY_HEADER_SIZE + entry->partition.size;
}

bool wal_entry_take(struct bytes *entries, struct wal_entry *entry, struct bytes *data)
{
    const uint8_t *at = entries->data;
    size_t size;

    if (entries->size < WAL_ENTRY_HEADER_SIZE) {
        return false;
    }
    *entry = (struct wal_entry){.permit = {.segment = load_i64(at), .id = load_u64(at + 8)},
                                .partition = {(const char *)at + WAL_ENTRY_HEADER_SIZE, load_u16(at + 24)},
                                .position = load_u32(at + 16),
                                .size = load_u32(at + 20)};
    size = WAL_ENTRY_HEADER_SIZE + entry->partition.size + entry->size;
    if (size > entries->size || entry->permit.segment < 0 || (uint64_t)entry->position + entry->size > INT32_MAX) {
        return false;
    }
    *data = bytes_of(at + size - entry->size, entry->size);
    *entries = bytes_of(at + size, entries->size - size);
    return true;
}
