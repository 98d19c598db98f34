/* See forward_error.h. */
#include "storage-node/server/admin/forward_error.h"

#include "common/wire/error.h"
#include "wire/alter_client_quotas.h"
#include "wire/alter_configs.h"
#include "wire/alter_partition_reassignments.h"
#include "wire/alter_user_scram_credentials.h"
#include "wire/create_acls.h"
#include "wire/create_partitions.h"
#include "wire/create_topics.h"
#include "wire/delete_acls.h"
#include "wire/delete_topics.h"
#include "wire/incremental_alter_configs.h"

#include <string.h>

#define ERROR_IN(body, rows)                                                                                           \
    first_error((body)->rows, (body)->rows##_count, sizeof(*(body)->rows),                                             \
                offsetof(__typeof__(*(body)->rows), error_code))

static int16_t first_error(const void *rows, int32_t count, size_t size, size_t offset)
{
    int16_t error = ERROR_NONE;

    for (int32_t i = 0; i < count && error == ERROR_NONE; i++) {
        memcpy(&error, (const char *)rows + ((size_t)i * size) + offset, sizeof(error));
    }
    return error;
}

static int16_t reassignments_error(const struct alter_partition_reassignments_response *response)
{
    int16_t error = response->error_code;

    for (int32_t i = 0; i < response->responses_count && error == ERROR_NONE; i++) {
        error = ERROR_IN(&response->responses[i], partitions);
    }
    return error;
}

int16_t forward_first_error(const struct api *api, const void *response)
{
    switch (api->key) {
    case API_ALTER_CLIENT_QUOTAS:
        return ERROR_IN((const struct alter_client_quotas_response *)response, entries);
    case API_ALTER_CONFIGS:
        return ERROR_IN((const struct alter_configs_response *)response, responses);
    case API_ALTER_USER_SCRAM_CREDENTIALS:
        return ERROR_IN((const struct alter_user_scram_credentials_response *)response, results);
    case API_CREATE_ACLS:
        return ERROR_IN((const struct create_acls_response *)response, results);
    case API_CREATE_PARTITIONS:
        return ERROR_IN((const struct create_partitions_response *)response, results);
    case API_CREATE_TOPICS:
        return ERROR_IN((const struct create_topics_response *)response, topics);
    case API_DELETE_ACLS:
        return ERROR_IN((const struct delete_acls_response *)response, filter_results);
    case API_DELETE_TOPICS:
        return ERROR_IN((const struct delete_topics_response *)response, responses);
    case API_INCREMENTAL_ALTER_CONFIGS:
        return ERROR_IN((const struct incremental_alter_configs_response *)response, responses);
    case API_ALTER_PARTITION_REASSIGNMENTS:
        return reassignments_error(response);
    default:
        return first_error(response, api->error_offset >= 0 ? 1 : 0, 0, (size_t)api->error_offset);
    }
}
