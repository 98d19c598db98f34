/* See start_space.h. */
#include "controller/start_space.h"

#include "common/env/reserve_files.h"
#include "common/trace/trace.h"

/* What a controller without a reserve asks for: a few preallocated log files and snapshots. */
#define SPACE_MIN (UINT64_C(64) << 20)
/* Each start preallocates a log file of 16 MiB. */
#define PIECE_BYTES (UINT64_C(20) << 20)
#define PIECES 4

enum status start_space_provide(struct disk *disk, const char *directory, struct config_problem *problem)
{
    struct disk_space space;

    if (disk_space(disk, directory, &space) != STATUS_OK) {
        return STATUS_OK;
    }
    if (space.usable >= SPACE_MIN + PIECES * PIECE_BYTES) {
        (void)!reserve_files_fill(disk, directory, PIECES, PIECE_BYTES, true); /* the next start tries again */
    }
    if (space.usable >= SPACE_MIN || (space.usable >= PIECE_BYTES && reserve_files_exist(disk, directory))) {
        return STATUS_OK;
    }
    if (reserve_files_release(disk, string_of(directory), PIECES, 0)) {
        trace_warn("space_reserve_incomplete", T_TEXT("path", directory), T_STATUS("why", STATUS_NO_SPACE));
        return STATUS_OK;
    }
    config_problem_set(problem,
                       "%s has %llu MiB of free disk space, but %llu MiB are required: free some space, or set "
                       "metadata.log.dir to another disk",
                       directory, (unsigned long long)(space.usable >> 20), (unsigned long long)(SPACE_MIN >> 20));
    return STATUS_NO_SPACE;
}
