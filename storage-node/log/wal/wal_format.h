/* The files of the write-ahead log (docs/decisions/0007-write-ahead-log.md). All numbers are big-endian.
 *
 * LOG_DIR/.millrace_wal.ID is a run of blocks of WAL_BLOCK bytes. The first block is the file header:
 *
 *      0  magic     u32  "MWL1"
 *      4  salt      u64  new whenever the file is reused, which invalidates all its frames
 *     12  crc       u32  CRC-32C of the above
 *
 * A frame is what one sync makes durable. It starts at a block and is padded with zeros, so that no later write touches
 * a sector of it:
 *
 *      0  crc       u32  CRC-32C of the rest of the frame, without the padding
 *      4  salt      u64  that of the file header
 *     12  size      u32  of the entries
 *     16  entries
 *
 * An entry repeats one write to a segment:
 *
 *      0  segment   i64  its base offset
 *      8  permit    u64
 *     16  position  u32  in its .log
 *     20  size      u32  of the data
 *     24  length    u16  of the name
 *     26  the name of the partition's directory, then the data
 *
 * An entry is replayed only while the empty file TOPIC-N/.millrace_replay.SEGMENT.PERMIT exists. A log removes that
 * permit, durably, before a byte of the segment can change. So all entries with a permit agree on every byte, and they
 * may be replayed in any order and any number of times. */
#ifndef LOG_WAL_FORMAT_H
#define LOG_WAL_FORMAT_H

#include "common/base/bytes.h"
#include "storage-node/log/segment/segment_name.h"

#define WAL_BLOCK FILE_DIRECT_ALIGNMENT
#define WAL_FRAME_HEADER_SIZE 16
#define WAL_ENTRY_HEADER_SIZE 26
/* The most bytes of entries in a frame. */
#define WAL_FRAME_SIZE_MAX (8U << 20)

struct wal_permit {
    int64_t segment;
    uint64_t id; /* 0: there is no permit */
};

struct wal_entry {
    struct wal_permit permit;
    struct string partition; /* TOPIC-N; borrowed */
    uint32_t position;
    uint32_t size;
};

static inline size_t wal_padded(size_t size)
{
    return (size + WAL_BLOCK - 1) / WAL_BLOCK * WAL_BLOCK;
}

/* Both write a name of less than SEGMENT_NAME_ROOM bytes, without a directory. */
void wal_file_name(uint64_t id, char name[SEGMENT_NAME_ROOM]);
void wal_permit_name(struct wal_permit permit, char name[SEGMENT_NAME_ROOM]);
/* Both return false unless `name` is exactly such a name. */
bool wal_file_name_parse(const char *name, uint64_t *id);
bool wal_permit_name_parse(const char *name, struct wal_permit *permit);

void wal_header_write(uint8_t block[WAL_BLOCK], uint64_t salt);
/* END: the header was never written. CORRUPT: it is damaged. */
MUST_USE enum status wal_header_read(const uint8_t block[WAL_BLOCK], uint64_t *salt);

/* Completes the frame whose `size` bytes of entries follow its header, and returns its padded size. */
size_t wal_frame_seal(uint8_t *frame, size_t size, uint64_t salt);
/* The salt that `block` has if it begins a frame. */
uint64_t wal_frame_salt(const uint8_t block[WAL_BLOCK]);
/* The padded size of the frame that begins with `block`; 0 if no frame with this salt does. */
size_t wal_frame_size(const uint8_t block[WAL_BLOCK], uint64_t salt);
/* The entries of a frame of wal_frame_size bytes, borrowed. False: its checksum does not match. */
bool wal_frame_entries(const uint8_t *frame, struct bytes *entries);

/* Writes all of the entry but its data, and returns where that goes. */
uint8_t *wal_entry_write(uint8_t *at, const struct wal_entry *entry);
/* Takes the first entry off `entries`; `data` is borrowed. False: none is left, or it is malformed. */
bool wal_entry_take(struct bytes *entries, struct wal_entry *entry, struct bytes *data);

#endif
