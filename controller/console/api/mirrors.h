/* What the handlers of /mirrors share. */
#ifndef CONSOLE_MIRRORS_H
#define CONSOLE_MIRRORS_H

#include "common/mirror/status.h"
#include "controller/console/api/handlers.h"

struct mirror_selection {
    struct string topic;     /* null: all of the link's */
    struct mirror_view view; /* in the request's arena */
    bool promotes;           /* without a topic, the view is to lack the mirrors of deleted topics */
    size_t left_out;         /* how many of those it lacks */
    bool incomplete;         /* a node that is up has not reported */
};

/* Reads the path's link, or all links if the path names none, from the request's image. With `live`, the nodes are
 * asked for their figures. False if the request has failed, now or before: a named link or topic must exist. */
bool request_mirrors(struct request *request, bool live, struct mirror_selection *selection);

#endif
