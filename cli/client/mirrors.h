/* Reads the links and mirror topics of a cluster: sequential forms of the query in common/client/mirror_calls.h. Each
 * `call` is zeroed before its first use, may be used again, and is for mirror_status_deinit. Nothing is printed. */
#ifndef CLI_MIRRORS_H
#define CLI_MIRRORS_H

#include "cli/client/session.h"
#include "common/client/mirror_calls.h"

/* Fills call->view with one link, or with all if `link` is null. With `live`, all nodes are asked for their figures,
 * and one that does not respond within a few seconds leaves them unknown. False with the cause in call->error. */
bool mirrors_fetch(struct server *node, struct string link, bool live, struct mirror_status_call *call);
/* The two halves of mirrors_fetch. `done` must live until mirrors_await or mirror_status_deinit. */
void mirrors_start(struct server *node, struct string link, bool live, struct mirror_status_call *call,
                   struct session_flag *done);
bool mirrors_await(struct session *session, struct mirror_status_call *call);
/* The stored state from any node, for commands that work without it, so it waits only briefly. False, with an empty
 * view, if the cluster does not tell. */
bool mirrors_peek(struct session *session, struct mirror_status_call *call);

#endif
