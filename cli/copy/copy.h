/* `millrace topic copy`: what its files share.
 *
 *     consume -> time_merge -> copy_schemas -> known_records -> produce
 *
 * The source and the target each have a session with its own loop, and one thread runs them in turn. The records are
 * written without a transaction, because consumers that read uncommitted records, as Java's do by default, would see an
 * aborted one twice. Instead a checkpoint is saved whenever all that was sent has been acknowledged (copy_state.h), and
 * a later run skips what the target has after it (known_records.h).
 *
 * A request of a killed run can reach the log much later, for example from a connection that a quota has paused. So a
 * later run continues with the same producer id and sequence numbers. Both runs have the same records for the same
 * numbers, and the leader stores whichever batch comes first. If that is the old one, the new run begins again. */
#ifndef CLI_COPY_H
#define CLI_COPY_H

#include "cli/consume/consume.h"
#include "cli/copy/copy_schemas.h"
#include "cli/copy/copy_state.h"
#include "cli/copy/known_records.h"
#include "cli/copy/time_merge.h"
#include "cli/produce/produce.h"

/* The settings of a topic that matter to a copy. */
struct copy_policy {
    bool compacts;
    bool expires;                /* retention deletes its records */
    int64_t delete_retention_ms; /* of its tombstones */
    int64_t time_settings[TIME_SETTINGS];
};

struct copy {
    struct arena arena;
    struct cli target_cli;
    bool other_cluster; /* target_cli owns its arguments and properties */
    bool appends;
    bool overwrites;
    bool accepts_loss;
    int64_t began_ms;
    struct positions positions;
    struct consume *source;
    struct produce target;
    struct copy_policy source_policy;
    struct copy_policy target_policy;
    struct copy_state_file file;
    struct copy_state state; /* its `source` runs ahead of the file's */
    struct copy_schemas *schemas;
    struct time_merge merge;
    struct known_records known;
    struct buffer headers;    /* of struct record_header, for the current record */
    struct offset_list ends;  /* of the target, before this run has written */
    struct offset_list sequences; /* the next one of each partition at that time; empty unless a run is resumed */
    bool overtaken;           /* the run has ended without an error line, and must begin again */
    size_t queue_size;        /* bytes of one partition's records that may wait in the merge */
    bool keeps_compression;   /* batches are compressed like the source's */
    /* Records of this run. The producer counts those that it has sent. */
    int64_t found;
    int64_t superseded;
};

/* Call it before using the other session: its clock has stood still, and messages name its servers. */
static inline void copy_enter(struct session *session)
{
    session_sleep(session, 0);
    cli_messages_begin(session->cli);
}

/* The functions that return bool print an error line before they return false. */

/* copy_target.c. Whether the target exists; -1 after an error line. */
int copy_target_exists(struct copy *copy);
/* Creates it with the source's settings. */
bool copy_target_create(struct copy *copy, int32_t partition_count);
/* Both read a topic's policy. The second also fits the producer's batches to the target. */
bool copy_source_inspect(struct copy *copy);
bool copy_target_inspect(struct copy *copy);
/* Suspends the target's settings that would replace or refuse old timestamps, if the copy has created it. */
bool copy_target_defer(struct copy *copy);
/* Gives it those settings back. */
bool copy_target_finish(struct copy *copy);

/* copy_placement.c. Decides where records go in a target with so many partitions, and stores that in `state`. */
bool copy_choose_placement(struct copy *copy, int32_t partition_count, bool has_records);
/* Checks that the decision in `saved` still holds, and agrees with the --partitioner in `state`. Completes `saved` with
 * that one if it has none. */
bool copy_check_placement(const struct copy *copy, struct copy_state *saved);
/* The target's partition, which is the same in every run. -1 after an error line. */
int32_t copy_place_record(const struct copy *copy, int32_t source, int64_t offset, struct bytes key, bool key_changed);

/* copy_source.c. Refuses a search that would separate the records of a key, if either topic is compacted. */
bool copy_check_selection(const struct copy *copy);
/* Refuses a filter that has met a value which it cannot compare. */
bool copy_check_comparisons(struct record_view *view);
/* Reads the source until each field of the filter has occurred, and refuses the filter if one does not. */
bool copy_try_filter(struct copy *copy);
/* Refuses to continue if compaction may have removed a tombstone after the checkpoint. */
bool copy_check_tombstones(struct copy *copy);

/* copy_resume.c. Reads the target's end offsets into *ends, in the copy's arena. *empty says that it has no record. */
bool copy_read_ends(struct copy *copy, struct offset_list *ends, bool *empty);
/* Waits until all that the last run has written can be read, and fills `known`, `ends` and `sequences`. */
bool copy_resume(struct copy *copy);
/* A reader of a whole topic up to its present end, for consume_free; `failed` after an error line. It has a session of
 * its own in `cli`, which is a copy of the command's, and borrows its arguments. */
struct consume *copy_open_reader(struct cli *cli, struct string topic, const struct client_properties *properties,
                                 const struct positions *positions);
int64_t offset_list_sum(const struct offset_list *list);

/* copy_run.c. The draft borrows from the record and from copy->headers. */
struct record_draft copy_draft_of(struct copy *copy, const struct record *record);
/* The sink of the source. */
void copy_take_record(void *context, const struct placed_record *placed);
/* Copies the records, and saves the checkpoints. May set `overtaken` instead of printing an error. */
bool copy_run(struct copy *copy);

#endif
