/* See directory_epochs.h. */
#include "controller/state/nodes/directory_epochs.h"

#include "common/config/addresses.h"
#include "common/config/cluster/reported_settings.h"
#include "wire/broker_heartbeat.h"
#include "wire/broker_registration.h"

#include <inttypes.h>

#define EPOCH_MAX (INT64_MAX / 16)

void directory_epochs_record(const struct decision *decision, const struct broker_heartbeat_request *request)
{
    struct string value = STRING_NULL;
    char resource[REPORTED_RESOURCE_MAX];
    char id[UUID_TEXT_SIZE + 1];

    if (request->current_log_dirs_count > 0) {
        value = arena_format(decision->arena, "%" PRId64, request->broker_epoch);
    }
    for (int32_t i = 0; i < request->current_log_dirs_count; i++) {
        value =
            arena_format(decision->arena, "%.*s %s", STRING_ARGS(value), uuid_format(request->current_log_dirs[i], id));
    }
    if (!string_equal(reported_value(decision->image, request->broker_id, DIRECTORY_EPOCHS_KEY), value)) {
        decision_set_config(decision, CONFIG_BROKER,
                            arena_copy_string(decision->arena, reported_resource(request->broker_id, resource)),
                            STRING(DIRECTORY_EPOCHS_KEY), value);
    }
}

int32_t directory_epochs_find_outdated(const struct decision *decision,
                                       const struct broker_registration_request *request, struct uuid **outdated)
{
    const struct string value = reported_value(decision->image, request->broker_id, DIRECTORY_EPOCHS_KEY);
    const char *space = value.size > 0 ? memchr(value.data, ' ', value.size) : NULL;
    char id[UUID_TEXT_SIZE + 1];
    int32_t count = 0;
    int64_t epoch;

    *outdated = NULL;
    if (space == NULL || request->log_dir_epochs_count != request->log_dirs_count ||
        !config_read_number((struct string){value.data, (size_t)(space - value.data)}, EPOCH_MAX, &epoch)) {
        return 0;
    }
    *outdated = arena_need(decision->arena, (size_t)request->log_dirs_count, sizeof(**outdated));
    for (int32_t i = 0; i < request->log_dirs_count; i++) {
        if (request->log_dir_epochs[i] >= 0 && request->log_dir_epochs[i] < epoch &&
            memmem(value.data, value.size, uuid_format(request->log_dirs[i], id), UUID_TEXT_SIZE) != NULL) {
            (*outdated)[count++] = request->log_dirs[i];
        }
    }
    return count;
}
