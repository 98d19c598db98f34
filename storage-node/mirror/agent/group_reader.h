/* Lists groups and reads their offsets on round->topics, at the source or in this cluster. The functions are steps or
 * parts of steps. Requests name many groups where the server allows that. */
#ifndef MIRROR_GROUP_READER_H
#define MIRROR_GROUP_READER_H

#include "storage-node/mirror/agent/agent_rules.h"
#include "storage-node/mirror/agent/round.h"

#define FINDING_GROUP_BEHIND "group_behind"

enum group_side { SIDE_SOURCE, SIDE_LOCAL, SIDE_COUNT };

/* A group in one cluster. */
struct group_presence {
    int32_t node;                 /* its coordinator; -1: it is not known there */
    int16_t error;                /* its offsets are unknown, and there is a finding */
    bool read;                    /* its coordinator has told the offsets */
    bool has_members;             /* as far as the listing tells, which it does since Kafka 2.6 */
    struct group_offset *offsets; /* ascending by topic and partition */
    size_t count;
};

struct followed_group {
    struct string id;
    bool share;
    bool configurable; /* the source lists it as a kind of group to which group configs apply */
    bool own; /* a client has committed in this cluster */
    /* In a survey: it has offsets on topics of the link; on other topics. */
    bool reads_link;
    bool reads_others;
    struct string absent_topic; /* in a task: one of its topics that is neither selected nor here; null: none */
    struct group_presence sides[SIDE_COUNT];
    struct mirror_task_result_groups *row; /* for a task's use */
    struct copied_settings config_changes; /* for group_config_sync.c */
};

struct group_sync {
    struct followed_group *groups; /* those that the link selects; sorted by id when group_reader_read begins */
    size_t count;
    size_t capacity;
    size_t excluded;       /* the source's groups that the link does not select */
    bool incomplete;       /* a listing has failed, and there is a finding */
    bool survey;           /* set by the caller: takes all groups, and notes only which topics they read */
    uint64_t coordinators; /* for group_sync.c */
    struct group_sync *surveyed; /* for group_config_sync.c: the groups in whose place this survey stands */
};

/* Creates round->group_sync if necessary, and adds the side's groups. The source's brokers are round->metadata's. */
void group_reader_list(struct round *round, enum group_side side);
/* Reads the side's offsets of all listed groups. */
void group_reader_read(struct round *round, enum group_side side);
/* Room for a selection of the groups, which lives as long as the round. The next two take one. */
struct followed_group **group_reader_selection(struct round *round);
/* Reads the side's offsets of groups whose coordinators are known. */
void group_reader_read_selected(struct round *round, struct followed_group **groups, size_t count,
                                enum group_side side);
/* Finds the source's coordinators of groups that it has not listed. A listing proves no absence: it omits a group
 * whose coordinator moves, or that the link's user may not describe. */
void group_reader_locate(struct round *round, struct followed_group **groups, size_t count);
/* The offset for the same partition as `other`, or NULL. */
const struct group_offset *group_reader_find(const struct group_presence *presence, const struct group_offset *other);
int group_offset_compare(const void *a, const void *b);
/* Orders groups by id. */
int group_compare_ids(const void *a, const void *b);
/* Orders a selection by the source's coordinators. */
int group_compare_at_source(const void *a, const void *b);

#endif
