/* What the subcommands of `millrace mirror` share. Their first argument is a link, and the others are patterns. They
 * talk to storage nodes only, which forward changes to the controllers. A function that returns false or NULL has
 * printed an error line. */
#ifndef CLI_MIRROR_RUN_H
#define CLI_MIRROR_RUN_H

#include "cli/client/mirrors.h"
#include "cli/text/mirror_text.h"

#define MIRROR_POLL_MS 200
/* Ends the line that stands for all findings of its kind. Takes the number of the others. */
#define MIRROR_MORE_FORMAT " (and %zu more of this kind: --details)"

struct mirror_run {
    struct cli *cli;
    struct arena arena;
    struct string link;              /* null: the command line names none */
    struct mirror_pattern *patterns; /* the arguments after the link */
    int32_t pattern_count;
    bool promotes;                    /* without patterns, mirror_load_topics then leaves out deleted topics, ... */
    size_t left_out;                  /* ... and counts them here */
    struct mirror_status_call status; /* of the last mirror_load, which frees the one before */
    struct reply task;                /* of the last mirror_run_task, likewise */
    struct mirror_task_result result;
};

/* Checks the link's name, calls `body` and cleans up. Returns the exit code. */
int mirror_run(struct cli *cli, int (*body)(struct mirror_run *run));
bool mirror_has_option(const struct mirror_run *run, const char *name);

/* The advice if a topic cannot be mirrored because its name exists here. */
void mirror_hint_name_taken(void);

/* Reads the link, which need not exist, and its topics into run->status.view. */
bool mirror_load(struct mirror_run *run, bool live);
/* mirror_load of a link that must exist, unless none is named. */
bool mirror_load_link(struct mirror_run *run, bool live);
/* mirror_load_link that keeps only the topics that the patterns match. Each pattern must match one. */
bool mirror_load_topics(struct mirror_run *run, bool live);

/* Has the controller validate the changes, and prints each refusal. `action` completes "cannot ...", as in "pause". */
bool mirror_validate(struct mirror_run *run, const char *action, struct mirror_change *changes, int32_t count);
/* Makes the changes, and waits briefly until all nodes know them. Call it after mirror_load. */
bool mirror_apply(struct mirror_run *run, const char *action, struct mirror_change *changes, int32_t count);

/* A task for the link, with the command's timeout. */
struct mirror_task mirror_task_for(const struct mirror_run *run, enum mirror_task_kind kind);
/* Has a node carry it out, and returns run->result. `action` is followed by the link's name in an error. */
const struct mirror_task_result *mirror_run_task(struct mirror_run *run, const char *action, struct mirror_task *task,
                                                 bool dry_run);
/* Prints it to standard error. */
void mirror_note_finding(const struct mirror_finding *finding);
/* Prints a task's findings except the losses, and returns the number of errors. Without --details, the notices of one
 * kind share a line. `wanted` selects kinds of notices; NULL: all. */
int32_t mirror_note_findings(const struct mirror_run *run, const struct mirror_task_result *result,
                             bool (*wanted)(const struct mirror_finding *notice));
/* Writes them as the member "findings". */
void mirror_json_findings(struct json_writer *json, const struct mirror_task_result *result);
/* Prints the groups that a task has refused to standard error, after the word `severity`, and returns their number. */
int32_t mirror_note_refused_groups(const struct mirror_task_result *result, const char *severity);
/* Writes a task's groups as the member "groups". */
void mirror_json_groups(struct json_writer *json, const struct mirror_task_result *result);
/* Prints the remarks on run->status.view, which must be live, to standard error. */
void mirror_note_remarks(struct mirror_run *run);

/* accept.c: the differences of the selected topics by run->result, which is that of a check. They borrow from it and
 * from the view. */
struct mirror_differences mirror_checked_differences(struct mirror_run *run);
/* Those of a new check or, if that fails, the last known ones of run->status.view, which must be live. */
struct mirror_differences mirror_latest_differences(struct mirror_run *run);
/* Appends the list for a terminal; nothing if it is current and empty. */
void mirror_append_differences(const struct mirror_run *run, struct buffer *text, struct string link,
                               const struct mirror_differences *list);
/* Prints that to standard error. */
void mirror_note_differences(const struct mirror_run *run, const struct mirror_differences *list);
/* check.c: prints the result of MIRROR_TASK_CHECK, or with JSON adds its members to the open object. Returns the number
 * of obstacles: errors, and topics that cannot be mirrored. Of the differences, only the foreign schema ids of a new
 * mirror are one. */
int32_t mirror_show_check(struct mirror_run *run, const struct mirror_task_result *result);
/* The part of that which goes to standard error. */
int32_t mirror_note_obstacles(struct mirror_run *run, const struct mirror_task_result *result);
/* link_command.c: does what `mirror add` does with this MIRROR_ADD, but prints nothing to standard output. Replaces
 * run->result. */
bool mirror_add_quietly(struct mirror_run *run, struct mirror_change *change);
/* Prints which topics a MIRROR_ADD selects to standard error. */
void mirror_note_selection(const struct mirror_change *change);
/* reversed_queues.c: after these reversals, deletes the share groups that read only their topics, if the source has
 * their positions. Warns of the others. Replaces run->result. False after an error line: a group that should follow
 * the source may not. */
bool mirror_follow_queues(struct mirror_run *run, const struct mirror_change *changes, int32_t count);
/* mirror_status.c: writes the member "topics" for run->status.view; `live` adds figures and partitions. */
void mirror_json_topics(const struct mirror_run *run, bool live);

#endif
