/* IncrementalAlterConfigs. */
#include "controller/api/api.h"
#include "controller/state/config_table.h"

static void decide(const struct decision *decision, struct rpc_request *request)
{
    config_table_alter(decision, request->body, request->response);
}

const struct api_write api_incremental_alter_configs = {
    .key = API_INCREMENTAL_ALTER_CONFIGS, .decide = decide, .size = api_write_size};
