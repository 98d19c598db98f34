/* What the cluster's metadata decides about the user of an OAuth token, on Kafka and HTTP listeners alike. Pure. */
#ifndef SECURITY_TOKEN_USER_H
#define SECURITY_TOKEN_USER_H

#include "common/oauth/bearer.h"

struct image;

/* Completes a verdict of bearer_judge or bearer_judge_token: refuses the name of a SCRAM user, unless `rules` share
 * names, and reads the groups into `arena`. A refusal stays as it is. `image` may be NULL. */
void token_user_complete(struct jwt_verdict *verdict, const struct bearer_rules *rules, const struct image *image,
                         struct arena *arena);

#endif
