/* The controller's decisions about users' SCRAM credentials (KIP-554). Requests carry salted passwords. The metadata
 * stores only derived keys, which let a server authenticate a user without revealing the password. */
#ifndef STATE_USER_TABLE_H
#define STATE_USER_TABLE_H

#include "common/sasl/scram.h"
#include "controller/state/decision.h"

struct alter_user_scram_credentials_request;
struct alter_user_scram_credentials_response;
struct describe_user_scram_credentials_request;
struct describe_user_scram_credentials_response;

/* AlterUserScramCredentials: returns one result per user. A user's changes are applied either all or not at all. With
 * a user's last credential, the delegation tokens that it owns or has requested are removed. A change of one
 * credential of a pair (common/sasl/scram_pair.h) deletes the other, unless the request names both. */
void user_table_alter(const struct decision *decision, const struct alter_user_scram_credentials_request *request,
                      struct alter_user_scram_credentials_response *response);
/* DescribeUserScramCredentials. The response points into `image`, which must outlive it. */
void user_table_describe(const struct image *image, struct arena *arena,
                         const struct describe_user_scram_credentials_request *request,
                         struct describe_user_scram_credentials_response *response);
/* Adds the record of the cluster's salt secret (common/metadata/logins.h) if there is none yet, and a user or a node
 * with a SASL listener exists. The secret is derived from `random`, which it does not reveal. */
void user_table_make_salt_secret(const struct decision *decision, const uint8_t random[SASL_SECRET_SIZE]);

#endif
