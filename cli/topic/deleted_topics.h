/* The parts of `topic delete` that concern what can be undeleted. */
#ifndef CLI_DELETED_TOPICS_H
#define CLI_DELETED_TOPICS_H

#include "cli/client/session.h"
#include "wire/delete_topics.h"

/* Erases the deleted topics that the response did not find under their names, and replaces the errors of those rows
 * with the result. The deleted namesakes of a topic that did exist stay, with a note. Waits until the store has
 * no records of the others. False after an error line. */
bool deleted_topics_purge(struct server *server, struct delete_topics_response_responses *rows, int32_t count);
/* After a deletion: warns if the topic can be undeleted, but was not backed up first. */
void deleted_topics_warn_of_gap(const struct delete_topics_response_responses *row);
/* Before it: warns of each named topic whose deletion is unlikely to bring the store up to date: its uploads are
 * disabled, late or failing, backups are failing, or the feature level is too low. Call it only if tier_status_fetch
 * may be called. */
void deleted_topics_warn_of_pending(struct session *session, const char *const *names, int32_t count);

#endif
