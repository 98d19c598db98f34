/* A schema source that reads the topic _schemas with the command's session, and so with the user's rights. A lookup
 * may run the session's loop, so it must not be made from a callback of that loop. */
#ifndef CLI_SCHEMAS_TOPIC_H
#define CLI_SCHEMAS_TOPIC_H

#include "cli/client/routes.h"
#include "common/client/schemas_log.h"

struct schemas_topic {
    struct schema_source source;
    /* The owner clears these two. While either is set, a schema that the table lacks does not cause a read. */
    bool current;        /* the topic has been read to its end */
    enum status failure; /* of the last read */
    /* Private. */
    struct schema_problem problem; /* goes with `failure` */
    struct session *session;
    struct routes routes;
    struct schemas_log log;
    uint64_t progress_ns; /* of the running read */
    uint32_t timeout_ms;
};

/* Reads nothing yet. A read fails after `timeout_ms` without progress. */
void schemas_topic_init(struct schemas_topic *topic, struct session *session, uint32_t timeout_ms);
void schemas_topic_deinit(struct schemas_topic *topic);

#endif
