/* What commits of offsets have in common, whether they are in a transaction or not. */
#ifndef SERVER_OFFSET_COMMIT_H
#define SERVER_OFFSET_COMMIT_H

#include "common/metadata/image.h"
#include "wire/offset_commit.h"

/* Gives the request's topic its name and id, and the answer a row for each partition, with an error where there is no
 * such partition. */
void offset_commit_prepare(struct arena *arena, const struct image *image, bool by_id,
                           struct offset_commit_request_topics *topic, struct offset_commit_response_topics *answer);

#endif
