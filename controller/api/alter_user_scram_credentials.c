/* AlterUserScramCredentials (KIP-554). */
#include "controller/api/api.h"
#include "controller/state/user_table.h"

static void decide(const struct decision *decision, struct rpc_request *request)
{
    user_table_alter(decision, request->body, request->response);
}

const struct api_write api_alter_user_scram_credentials = {
    .key = API_ALTER_USER_SCRAM_CREDENTIALS,
    .decide = decide,
    .size = api_write_size,
    .error_message = "The controllers could not commit the credential change.",
};
