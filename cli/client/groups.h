/* Queries coordinators and committed offsets, for the commands that show and change consumer groups. */
#ifndef CLI_GROUPS_H
#define CLI_GROUPS_H

#include "cli/client/session.h"
#include "common/client/lag.h"
#include "wire/describe_groups.h"

#define GROUPS_PER_REQUEST 500

/* Error line "cannot WHAT: ..." for a call to a coordinator that has failed or has returned an error. */
void coordinator_complain(const struct kafka_call *call, const char *what);
/* Calls the group's coordinator, and retries while it moves or loads; `error_of` extracts a response's error code.
 * False after an error line. Always release the reply with reply_deinit. */
bool group_call(struct session *session, struct string group, const char *what, int16_t key, int16_t version_max,
                const void *request, int16_t (*error_of)(const void *response), struct reply *reply);
/* Like group_call, at the coordinator of a transactional id. */
bool transaction_call(struct session *session, struct string id, const char *what, int16_t key, int16_t version_max,
                      const void *request, int16_t (*error_of)(const void *response), struct reply *reply);

/* Deletes a group without members. False after an error line; *code is Kafka's error. */
bool group_delete(struct session *session, struct string group, int16_t *code);
/* Deletes groups with one request for each coordinator, and sets their elements of `deleted`. It neither retries nor
 * prints, so call group_delete for the others. */
void groups_try_delete(struct session *session, const struct string *groups, size_t count, bool *deleted);

/* The first error of any partition in an OffsetCommit response, for group_call. */
int16_t group_commit_error(const void *response);

struct group_positions {
    struct lag_position *rows; /* by topic and partition; the list owns their topics */
    size_t count;
    size_t capacity;
    struct server *coordinator; /* that has told the commits; group_topics_add clears it */
    bool partial;               /* the members' topics are unknown, so partitions without a commit may be missing */
};

/* Fetches the group's committed offsets, and does not measure them. False after an error line. */
bool group_positions_fetch(struct session *session, struct string group, struct group_positions *positions);
/* The same with the start offsets of a share group. */
bool share_positions_fetch(struct session *session, struct string group, struct group_positions *positions);
/* The same two for at most GROUPS_PER_REQUEST groups, with one request for each coordinator. They neither retry nor
 * print: the positions of a group that has failed have no `coordinator`. */
void group_positions_try_fetch(struct session *session, const struct string *groups, size_t count,
                               struct group_positions *positions);
void share_positions_try_fetch(struct session *session, const struct string *groups, size_t count,
                               struct group_positions *positions);
/* The measured positions of `count` groups, one struct group_positions each, in requests that cover hundreds of groups.
 * After an error line all are empty. */
bool group_positions_fetch_many(struct session *session, const struct string *groups, size_t count,
                                struct group_positions *positions);
/* Appends a row that is not measured yet, and returns it. */
struct lag_position *group_positions_add(struct group_positions *positions, struct string topic, int32_t partition,
                                         int64_t committed);
/* Measures the rows of `count` groups. Values stay unknown where no leader responds. */
void group_positions_measure(struct session *session, struct group_positions *groups, size_t count);
void group_positions_sort(struct group_positions *positions);
/* NULL if the sorted list has no such row. */
const struct lag_position *group_positions_find(const struct group_positions *positions, struct string topic,
                                                  int32_t partition);
void group_positions_free(struct group_positions *positions);

#endif
