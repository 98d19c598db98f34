/* AlterUserScramCredentials (KIP-554). */
#include "common/rpc/server/error_response.h"
#include "controller/api/api.h"
#include "controller/state/user_table.h"
#include "wire/alter_user_scram_credentials.h"

static void decide(struct machine *machine, const struct decision *decision, struct rpc_request *request)
{
    (void)machine;
    user_table_alter(decision, request->body, request->response);
}

static void fail(struct rpc_request *request, int16_t error)
{
    rpc_answer_failure(request, error, "The controllers could not commit the credential change.");
}

const struct api_write api_alter_user_scram_credentials = {
    .key = API_ALTER_USER_SCRAM_CREDENTIALS, .decide = decide, .fail = fail, .size = api_write_size};
