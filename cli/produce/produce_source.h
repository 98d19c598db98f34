/* What `millrace produce` reads: files one after the other, "-" being standard input, each cut into records. A worker
 * reads, so that a slow pipe or disk keeps no acknowledgement waiting; the rest happens on the loop. What is cut off by
 * an error or an interrupt never becomes a record. */
#ifndef CLI_PRODUCE_SOURCE_H
#define CLI_PRODUCE_SOURCE_H

#include "cli/produce/produce.h"
#include "cli/produce/record_encoder.h"

#include <sys/types.h>

/* The last of these warnings says that there are more, so a line with too many members always causes it. */
#define PRODUCE_REPORTED_MAX PRODUCE_IGNORED_MAX

struct produce_source {
    struct produce *produce;
    const struct produce_input_options *options; /* borrowed */
    struct record_encoder *encoder;              /* borrowed */
    struct produce_input input; /* of the present file */
    const char *const *files;   /* borrowed; the first is the present one */
    int file_count;
    bool begun;     /* some of the present file has been read */
    bool through;   /* nothing more of it will come */
    bool ended;     /* nothing more will come at all */
    bool interrupted;
    /* A read has ended, and `input` gets its text with the next produce_source_next. The loop may run while the caller
     * holds a record, whose views that text would move. */
    bool arrived;
    bool held;      /* set by the owner: no record is sent unless all of them are good */
    int64_t bytes;  /* that have been read */
    int64_t failed; /* what was read, or should have been, and became no record */
    uint32_t reported[PRODUCE_REPORTED_MAX]; /* hashes of the ignored JSON members that a warning has named */
    size_t reported_count;
    /* The largest record that was held, for when the topic's limit was not known beforehand. */
    size_t largest_size;
    int64_t largest_line;
    const char *largest_file;

    struct env_job job;
    bool reading;       /* the job is out: what is below belongs to it */
    int descriptor;     /* -1: the file is not open yet */
    struct buffer text; /* read, and not handed on yet */
    ssize_t got;        /* of the last read; < 0: -errno */
};

/* `file_count` 0: standard input. */
void produce_source_init(struct produce_source *source, struct produce *produce,
                         const struct produce_input_options *options, struct record_encoder *encoder,
                         const char *const *files, int file_count);
/* Not while the session may still call back. */
void produce_source_deinit(struct produce_source *source);
/* Reads on unless that is under way or pointless. Wakes the loop when it has. */
void produce_source_read(struct produce_source *source);
/* The next record. END: none now, or none at all if source->ended. Others: as produce_input_next, after an error
 * line; INVALID also if the record cannot be encoded. May run the session's loop. */
MUST_USE enum status produce_source_next(struct produce_source *source, struct produce_record *record);
/* Stops reading; what is whole stays. */
void produce_source_interrupt(struct produce_source *source);
/* When all records have been taken: says what an interrupt has cut off. */
void produce_source_finish(struct produce_source *source);

#endif
