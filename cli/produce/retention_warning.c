/* Records that are older than their topic keeps any: see produce.h. They are written like others, and gone a moment
 * later. */
#include "cli/client/configs.h"
#include "cli/produce/produce.h"

#include "cli/text/text.h"
#include "cli/text/times.h"
#include "common/wire/error.h"

#include <inttypes.h>
#include <stdio.h>

/* Nothing is asked for records that are younger. */
#define YOUNG_MS 60000

static const char *const config_keys[] = {"retention.ms", "cleanup.policy", "message.timestamp.type"};

/* What the topic's settings say; -1: records of any age stay. */
static int64_t retention_of(const struct describe_configs_response_results *result)
{
    int64_t retention_ms = -1;
    bool by_age = true;

    for (int32_t i = 0; i < result->configs_count; i++) {
        const struct describe_configs_response_results_configs *config = &result->configs[i];
        char text[32];

        snprintf(text, sizeof(text), "%.*s", STRING_ARGS(config->value));
        if (string_is(config->name, config_keys[0])) {
            retention_ms = integer_parse(text, &retention_ms) ? retention_ms : -1;
        } else if (string_is(config->name, config_keys[1])) {
            by_age = by_age && strstr(text, "delete") != NULL;
        } else if (string_is(config->name, config_keys[2])) {
            by_age = by_age && strcmp(text, "CreateTime") == 0;
        }
    }
    return by_age ? retention_ms : -1;
}

static int64_t fetch_retention(struct produce *produce)
{
    struct string names[ARRAY_COUNT(config_keys)];
    struct server *server = session_find_node(produce->session);
    struct reply reply;

    if (server == NULL || server_version(server, API_DESCRIBE_CONFIGS) < 0) {
        return -1;
    }
    for (size_t i = 0; i < ARRAY_COUNT(names); i++) {
        names[i] = string_of(config_keys[i]);
    }
    const struct describe_configs_response_results *result =
        configs_describe(server, RESOURCE_TOPIC, produce->routes.topic, names, ARRAY_COUNT(names), &reply);
    const int64_t retention_ms = result != NULL && result->error_code == ERROR_NONE ? retention_of(result) : -1;

    reply_deinit(&reply);
    return retention_ms;
}

void produce_notice_age(struct produce *produce, int64_t timestamp_ms)
{
    const int64_t age_ms = env_wall_ms(produce->session->env) - timestamp_ms;

    if (age_ms < YOUNG_MS) {
        return;
    }
    if (!produce->retention_known) {
        produce->retention_known = true;
        produce->retention_ms = fetch_retention(produce);
    }
    produce->old += produce->retention_ms >= 0 && age_ms > produce->retention_ms;
}

void produce_tell_age(const struct produce *produce)
{
    if (produce->old > 0) {
        char limit[DURATION_TEXT_MAX];

        cli_note("%" PRId64 " of the records %s older than the retention of %.*s (retention.ms: %s) "
                 "and will be deleted soon",
                 produce->old, produce->old == 1 ? "is" : "are", STRING_ARGS(produce->routes.topic),
                 duration_format(produce->retention_ms, limit));
        cli_hint("to retain them: millrace topic set %.*s retention.ms=-1", STRING_ARGS(produce->routes.topic));
    }
}
