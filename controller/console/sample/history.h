/* The recent values that the pages of groups, queues, topics and disks plot: one point for each survey. The memory is
 * bounded, to about 15 MB. If there are more subjects than series, those that users look at are preferred.
 * Thread-safe. */
#ifndef CONSOLE_HISTORY_H
#define CONSOLE_HISTORY_H

#include "controller/console/sample/catalog.h"

#define HISTORY_POINTS 450
#define HISTORY_SERIES_MAX 4096

struct history;

/* What a series is about. Both members are keyed hashes, so a long name costs no memory. */
struct history_subject {
    uint64_t key;
    uint64_t scope; /* of a group's topics; 0: the subject has none, or they are unknown */
};

/* Free bytes. */
struct history_subject history_of_disk(int64_t node, struct string path);
/* The lag in records or, of a share group, its unfinished records. */
struct history_subject history_of_group(const struct group_row *group);
/* Messages per second. */
struct history_subject history_of_topic(const struct topic_image *topic);

struct history *history_create(void);
void history_destroy(struct history *history);
void history_add(struct history *history, const struct catalog *catalog, int64_t time_ms);

struct history_query {
    struct history_subject subject;
    bool exists;     /* so it gets a series from now on, if it has none */
    bool only_scope; /* leaves out the points from before the subject had this scope */
    int64_t since_ms;
};

/* Writes the History of openapi.json. */
void history_write(struct history *history, const struct history_query *query, struct json_writer *json);

#endif
