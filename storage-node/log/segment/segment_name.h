/* Names of a partition's files: twenty digits of an offset and a suffix, as Kafka has them. And operations by name. */
#ifndef LOG_SEGMENT_NAME_H
#define LOG_SEGMENT_NAME_H

#include "common/base/attributes.h"
#include "common/env/disk.h"

#include <stdbool.h>
#include <stdint.h>

enum segment_part {
    SEGMENT_LOG,
    SEGMENT_OFFSET_INDEX,
    SEGMENT_TIME_INDEX,
    SEGMENT_TXN_INDEX,
    SEGMENT_TXN_CHECK, /* the checksum of that index: txn_index.h */
    SEGMENT_DAMAGED,   /* empty; the .log is known to be damaged: log_damage.h */
    SEGMENT_PRODUCERS, /* the producers' last batches before the segment: earlier_producers.h */
    SEGMENT_SNAPSHOT, /* producer state in front of the offset in its name */
};
#define SEGMENT_PART_COUNT 8

/* Longest name that is put behind a partition's directory, with slash and zero byte. */
#define SEGMENT_NAME_ROOM 64

/* Behind the name of a file that is to be removed. */
#define SEGMENT_DELETED ".deleted"
/* Behind the name of a file that is not whole yet: the next start removes what is left of it. */
#define RENEWED_ENDING ".tmp"

/* ... of one whose records are in another segment now, and what is there meanwhile: join_file.h. */
#define SEGMENT_JOINED ".joined"
#define JOINED_FILE_NAME ".millrace_joined"
/* There while the end of the log is being cut off. */
#define CUT_FILE_NAME ".millrace_cut"
/* Empty. Segments of this log have been deleted on purpose: log_note_trimmed. */
#define TRIMMED_FILE_NAME ".millrace_trimmed"
/* Empty. A damaged write-ahead log may have had records of this log, and the controllers do not know that yet. */
#define LOST_FILE_NAME ".millrace_lost"
/* Empty. See partition_log_tail_is_doubtful. */
#define DOUBT_FILE_NAME ".millrace_doubt"
/* The log has once given up first records that were missing. */
#define SKIPPED_FILE_NAME ".millrace_skipped"
/* How far the log is compacted and purged: compaction_file.h. */
#define COMPACTED_FILE_NAME ".millrace_compacted"
/* The sizes of the compacted segments: segment_sizes.h. */
#define SIZES_FILE_NAME ".millrace_sizes"
/* Empty, and followed by twenty digits: the base offset of the first segment (log_start_mark.c). */
#define START_MARK_PREFIX ".millrace_start."
/* A scratch file of the due index, between its creation and the removal of its name. */
#define DUE_FILE_NAME ".millrace_due" RENEWED_ENDING

/* Where a partition's files are and who opens them; embedded in the log, borrowed by its parts. */
struct log_files {
    struct disk *disk;
    struct file_cache *cache; /* of the loop; during open a private one */
    char *directory;          /* at most DISK_PATH_MAX - SEGMENT_NAME_ROOM characters */
    struct cold_reads *cold;  /* not NULL: look-ups must not wait for the disk, see cold_read.h */
    uint16_t drive;           /* whose workers wait for these files: env_submit_to */
};

/* The path of `part` for `offset`; `ending` ("" or ".deleted") comes last. */
void segment_path(const struct log_files *files, int64_t offset, enum segment_part part, const char *ending,
                  char path[DISK_PATH_MAX]);
/* Writes `directory`/`name` to `path`. TOO_LARGE: it does not fit. */
MUST_USE enum status path_join(const char *directory, const char *name, char path[DISK_PATH_MAX]);
/* The path of another file of the partition. */
void log_file_path(const struct log_files *files, const char *name, char path[DISK_PATH_MAX]);
/* False if `name` is not exactly one of ours. */
bool segment_name_parse(const char *name, int64_t *offset, enum segment_part *part);
/* The same for the name of a .log that ends with SEGMENT_DELETED. */
bool segment_name_parse_deleted(const char *name, int64_t *offset);
void start_mark_path(const struct log_files *files, int64_t offset, char path[DISK_PATH_MAX]);
bool start_mark_parse(const char *name, int64_t *offset);

/* These block. A file that is missing is no failure for a removal, but NOT_FOUND for a rename. */
MUST_USE enum status path_remove(struct disk *disk, const char *path);
MUST_USE enum status log_file_remove(const struct log_files *files, const char *name);
MUST_USE enum status segment_remove_part(const struct log_files *files, int64_t offset, enum segment_part part,
                                         const char *ending);
MUST_USE enum status segment_rename_part(const struct log_files *files, int64_t offset, enum segment_part part,
                                         const char *from_ending, const char *to_ending);
/* Creates or overwrites the part, without a sync. */
MUST_USE enum status segment_write_part(const struct log_files *files, int64_t offset, enum segment_part part,
                                        struct bytes contents);
/* Writes the file `name` in place and makes its contents and its name durable. A crash during the call may leave part
 * of the text. */
MUST_USE enum status log_file_write(const struct log_files *files, const char *name, const char *text);
/* Opens a file and closes it again: tests whether it exists or, with FILE_CREATE, makes it exist. */
MUST_USE enum status path_probe(struct disk *disk, const char *path, unsigned flags);

#endif
