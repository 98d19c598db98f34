/* The files of a partition's directory that have fixed names. Recovery, moves between log directories and the search
 * for stray partitions all use this table, so a new file is added here. Pure. */
#ifndef LOG_PARTITION_FILES_H
#define LOG_PARTITION_FILES_H

#include <stdbool.h>

enum partition_file {
    PARTITION_FILE_METADATA,
    PARTITION_FILE_EPOCHS,
    PARTITION_FILE_CUT,
    PARTITION_FILE_COMPACTED,
    PARTITION_FILE_JOINED,
    PARTITION_FILE_TRIMMED,
    PARTITION_FILE_SIZES,
    PARTITION_FILE_LOST,
    PARTITION_FILE_DOUBT,
    PARTITION_FILE_SKIPPED,
    PARTITION_FILE_OTHER /* a name with an offset in it, a leftover, or a file that is not ours */
};

enum partition_file partition_file_of(const char *name);
/* Whether a move to another log directory copies the file. False for PARTITION_FILE_OTHER. */
bool partition_file_is_moved(enum partition_file file);
/* Whether the name is that of a draft or of a file being deleted, which recovery removes. */
bool partition_file_is_leftover(const char *name);
/* Whether a log may have written a file of this name, including the parts of segments, marks and leftovers. */
bool partition_file_is_known(const char *name);

#endif
