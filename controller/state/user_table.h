/* The controller's decisions about users' SCRAM credentials (KIP-554). Requests carry salted passwords. The metadata
 * stores only derived keys, which let a server authenticate a user without revealing the password. */
#ifndef STATE_USER_TABLE_H
#define STATE_USER_TABLE_H

#include "controller/state/decision.h"

struct alter_user_scram_credentials_request;
struct alter_user_scram_credentials_response;
struct describe_user_scram_credentials_request;
struct describe_user_scram_credentials_response;

/* AlterUserScramCredentials: returns one result per user. A user's changes are applied either all or not at all. */
void user_table_alter(const struct decision *decision, const struct alter_user_scram_credentials_request *request,
                      struct alter_user_scram_credentials_response *response);
/* DescribeUserScramCredentials. The response points into `image`, which must outlive it. */
void user_table_describe(const struct image *image, struct arena *arena,
                         const struct describe_user_scram_credentials_request *request,
                         struct describe_user_scram_credentials_response *response);

#endif
