/* See pinned_settings.h. */
#include "cli/diagnose/pinned_settings.h"

#include "cli/client/configs.h"
#include "common/config/addresses.h"
#include "common/config/cluster/topic_config.h"

#define PINNED_TOPICS_PER_REQUEST 200
/* Further topics are only counted. */
#define PINNED_TOPICS_NAMED 10

/* Whether the topic would have the same value without its own, which is the first synonym. */
static bool repeats_default(const struct describe_configs_response_results_configs *row, struct arena *arena)
{
    const struct topic_config_definition *known = topic_config_find(row->name);

    if (row->synonyms_count < 2) {
        return string_is(row->value, known->definition.standard);
    }
    for (size_t i = 0; i < TOPIC_CONFIG_SYNONYMS_MAX && known->synonyms[i].key != NULL; i++) {
        int64_t number;

        if (string_is(row->synonyms[1].name, known->synonyms[i].key) && known->synonyms[i].factor > 1 &&
            config_read_number(row->synonyms[1].value, INT64_MAX / known->synonyms[i].factor, &number)) {
            return string_equal(row->value, arena_format(arena, "%lld", (long long)number * known->synonyms[i].factor));
        }
    }
    return string_equal(row->value, row->synonyms[1].value);
}

/* What to do about the settings that the topic has from its time as a mirror. Empty unless all copied settings are the
 * topic's own. One that differs from the default may have been chosen, or the default may have changed since. */
static struct string advise(const struct describe_configs_response_results *result, struct arena *arena)
{
    struct string needless = STRING("");
    struct string different = STRING("");
    size_t own = 0;
    size_t copied;

    (void)mirror_copied_configs(&copied);
    for (int32_t i = 0; i < result->configs_count; i++) {
        const struct describe_configs_response_results_configs *row = &result->configs[i];

        if (!mirror_config_is_copied(row->name) || row->config_source != TOPIC_CONFIG_FROM_TOPIC) {
            continue;
        }
        own++;
        if (string_is(row->name, "cleanup.policy")) {
            continue; /* a later change of that default should not reach existing topics unasked */
        }
        if (repeats_default(row, arena)) {
            needless = arena_format(arena, "%s %.*s", needless.data, STRING_ARGS(row->name));
        } else {
            different =
                arena_format(arena, "%s %.*s=%.*s", different.data, STRING_ARGS(row->name), STRING_ARGS(row->value));
        }
    }
    if (own != copied || needless.size == 0) {
        return STRING("");
    }
    const struct string command =
        arena_format(arena, "millrace config unset topic %.*s%s", STRING_ARGS(result->resource_name), needless.data);

    if (different.size == 0) {
        return command;
    }
    return arena_format(arena, "these differ from the cluster's defaults, so unset those that you have not chosen:%s; "
                               "and for the others run: %s", different.data, command.data);
}

/* Adds the topics with needless settings to `*found`. */
static void check_batch(struct server *node, const struct describe_configs_request *request, struct findings *findings,
                        int *found)
{
    struct reply reply;
    struct arena arena;
    const struct describe_configs_response *body = server_query(node, API_DESCRIBE_CONFIGS, request, &reply);

    arena_init(&arena, SIZE_MAX / 2);
    for (int32_t i = 0; body != NULL && i < body->results_count; i++) {
        const struct string name = body->results[i].resource_name;
        const struct string advice = advise(&body->results[i], &arena);

        if (advice.size > 0 && (*found)++ < PINNED_TOPICS_NAMED) {
            findings_add(findings, SEVERITY_WARNING, "pinned_settings",
                         arena_copy_string(&findings->arena, advice).data,
                         "%.*s has settings of its own from its time as a mirror, so the cluster's defaults miss it",
                         STRING_ARGS(name));
        }
    }
    arena_deinit(&arena);
    reply_deinit(&reply);
}

void pinned_settings_check(struct server *node, const struct mirror_view *view, struct findings *findings)
{
    struct describe_configs_request_resources resources[PINNED_TOPICS_PER_REQUEST];
    struct describe_configs_request request = {.resources = resources, .include_synonyms = true};
    int found = 0;

    for (size_t i = 0; i < view->topic_count; i++) {
        if (view->topics[i].stored->state == MIRROR_PROMOTED) {
            resources[request.resources_count++] = (struct describe_configs_request_resources){
                .resource_type = RESOURCE_TOPIC,
                .resource_name = view->topics[i].stored->name,
                .configuration_keys_count = -1};
        }
        if (request.resources_count == PINNED_TOPICS_PER_REQUEST ||
            (request.resources_count > 0 && i + 1 == view->topic_count)) {
            check_batch(node, &request, findings, &found);
            request.resources_count = 0;
        }
    }
    if (found > PINNED_TOPICS_NAMED) {
        findings_add(findings, SEVERITY_WARNING, "pinned_settings", "correct those, and run doctor again",
                     "%d more topics have such settings", found - PINNED_TOPICS_NAMED);
    }
}
