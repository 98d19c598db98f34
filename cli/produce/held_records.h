/* Holds the records of a table back until all of them have been read, so that a bad row sends nothing. They differ only
 * in key and value. */
#ifndef CLI_HELD_RECORDS_H
#define CLI_HELD_RECORDS_H

#include "cli/spool/spool.h"
#include "cli/text/produce_input.h"

/* Whether the input is held back: CSV always, and JSON lines with --key-field unless they may be a stream. Among
 * `files`, "-" is standard input. */
bool held_records_wanted(const struct produce_input_options *input, const char *const *files, int file_count);
void held_records_add(struct spool *spool, const struct record_draft *draft);
/* Fills in the next record, whose views live until the next call. False as for spool_next. */
bool held_records_next(struct spool *spool, const struct produce_input_options *input, struct produce_record *record);

/* The total size of such files in bytes; -1 unless all are regular ones. */
int64_t input_files_size(const char *const *files, int file_count);

#endif
