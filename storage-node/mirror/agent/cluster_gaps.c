/* The part of a check that looks at what no link copies: users, quotas, and the settings of the cluster on which
 * applications depend. Each gap is a notice, because two clusters may differ in these on purpose. */
#include "common/acl/groups.h"
#include "common/config/cluster/topic_config.h"
#include "common/metadata/logins.h"
#include "common/metadata/quotas.h"
#include "common/wire/error.h"
#include "storage-node/mirror/agent/round.h"
#include "storage-node/server/shard/service.h"

#include "wire/describe_client_quotas.h"
#include "wire/describe_user_scram_credentials.h"

/* --- users --- */

static void report_missing_user(struct round *round, struct string name)
{
    if (!image_has_user(round->image, name)) {
        findings_add(&round->findings, FINDING_NOTICE, "user_missing", name,
                     "the source knows this user, and passwords cannot be mirrored; if it uses one, create it here");
    }
}

static void take_users(struct round *round, struct round_call *call)
{
    const struct describe_user_scram_credentials_response *response = call->call.response;
    const struct sasl_identity *identity = round->source->client.options.connection.identity;
    const struct string own = identity != NULL ? identity->name : STRING("");

    if (response == NULL || response->error_code != ERROR_NONE) {
        if (identity == NULL) { /* nothing suggests that the source has users */
            return;
        }
        findings_add(&round->findings, FINDING_NOTICE, "users_unknown", STRING_NULL,
                     "cannot list the source's users, which needs Kafka 2.7 and Describe on its cluster; passwords "
                     "are never mirrored, so create its users here");
        return;
    }
    for (int32_t i = 0; i < response->results_count; i++) {
        if (!string_equal(response->results[i].user, own)) {
            report_missing_user(round, response->results[i].user);
        }
    }
}

/* --- quotas --- */

static void compare_quota(struct round *round, const struct describe_client_quotas_response_entries *entry)
{
    struct quota_entity entity = {0};
    struct string subject = STRING("");

    for (int32_t i = 0; i < entry->entity_count; i++) {
        const struct string name = entry->entity[i].entity_name;
        enum quota_entity_type type;

        if (!quota_entity_type_find(entry->entity[i].entity_type, &type)) {
            return;
        }
        entity.components[type].match = name.data != NULL ? QUOTA_NAMED : QUOTA_DEFAULT;
        entity.components[type].name = name;
        subject = arena_format(&round->arena, "%s%s%s=%.*s", subject.data, i > 0 ? "," : "",
                               quota_entity_type_name(type),
                               STRING_ARGS(name.data != NULL ? name : STRING("(default)")));
    }
    const struct quota_image *here = image_quota(round->image, &entity);

    for (int32_t i = 0; i < entry->values_count; i++) {
        enum quota_kind kind;

        /* Another value is an operator's choice for this cluster's size. */
        if (quota_kind_find(entry->values[i].key, &kind) && (here == NULL || here->values[kind] <= 0)) {
            findings_add(&round->findings, FINDING_NOTICE, "quota_missing", subject,
                         "only the source has the quota %s=%.15g; set it here with millrace quota set",
                         quota_kind_name(kind), entry->values[i].value);
        }
    }
}

static void take_quotas(struct round *round, struct round_call *call)
{
    const struct describe_client_quotas_response *response = call->call.response;

    for (int32_t i = 0; response != NULL && i < response->entries_count; i++) {
        compare_quota(round, &response->entries[i]);
    }
}

/* --- settings --- */

/* Features that a setting turns on. Its value is an address or a secret, which no finding may contain. */
static const struct {
    const char *key;
    const char *message;
} SOURCE_FEATURES[] = {
    {"schema.registry.listener", "only the source serves the schema registry; turn it on here"},
    {"sasl.oauthbearer.jwks.endpoint.url", "only the source accepts OAuth tokens; configure them here"},
    {"audit.log.file", "only the source writes an audit log; set it in this cluster's files"},
    {"authorizer.class.name", "only the source enforces ACLs, so every client may do everything here"},
};

/* Settings whose other value would refuse an application's requests, or treat them differently. */
static const char *const COMPARED_SETTINGS[] = {
    "auto.create.topics.enable", "allow.everyone.if.no.acl.found", "errors.deadletterqueue.*",
    "group.*.max.size", "group.m??.session.timeout.ms", "group.share.delivery.count.limit",
    "group.share.record.lock.duration.ms", "offsets.retention.minutes", GROUPS_CLAIM_KEY,
    "schema.registry.require.alter", "topic.policy.*", "transaction.max.timeout.ms"};

/* Null if the setting has its default here. */
static struct string local_setting(const struct round *round, struct string key)
{
    const struct string dynamic = image_config(round->image, CONFIG_BROKER, STRING(""), key);
    const struct config_entry *entry = config_find(round->agents->shard->service->config, key);

    if (dynamic.data != NULL || entry == NULL || entry->source == CONFIG_SOURCE_DEFAULT) {
        return dynamic;
    }
    return entry->value.text;
}

static bool is_compared_setting(struct string key)
{
    for (size_t i = 0; i < ARRAY_COUNT(COMPARED_SETTINGS); i++) {
        if (mirror_pattern_matches(string_of(COMPARED_SETTINGS[i]), key)) {
            return true;
        }
    }
    return false;
}

static void compare_cluster_setting(struct round *round, const struct describe_configs_response_results_configs *row)
{
    const struct config *config = round->agents->shard->service->config;
    const struct config_entry *entry = config_find(config, row->name);
    const bool given = row->config_source != TOPIC_CONFIG_FROM_DEFAULT;
    struct string here = local_setting(round, row->name);

    for (size_t i = 0; i < ARRAY_COUNT(SOURCE_FEATURES); i++) {
        if (string_is(row->name, SOURCE_FEATURES[i].key) && given && row->value.size > 0 &&
            !config_has_text_anywhere(config, SOURCE_FEATURES[i].key)) {
            findings_add(&round->findings, FINDING_NOTICE, "feature_missing", row->name, "%s",
                         SOURCE_FEATURES[i].message);
        }
    }
    if (string_is(row->name, "delegation.token.secret.key") && given) {
        findings_add(&round->findings, FINDING_NOTICE, "tokens_not_copied", STRING_NULL,
                     "the source's delegation tokens are not valid here; their owners must create new ones");
    }
    if (!is_compared_setting(row->name) || row->value.data == NULL || (!given && here.data == NULL)) {
        return;
    }
    here = here.data == NULL && entry != NULL ? entry->value.text : here;
    if (string_compare(here, row->value) != 0) {
        findings_add(&round->findings, FINDING_NOTICE, "cluster_setting_differs", row->name,
                     "it is \"%.*s\" at the source and \"%.*s\" here; no link mirrors it", STRING_ARGS(row->value),
                     STRING_ARGS(here.data != NULL ? here : STRING("")));
    }
}

static void take_cluster_settings(struct round *round, struct round_call *call)
{
    static const struct describe_client_quotas_request ALL = {.components_count = 0};
    const struct describe_configs_response *response = call->call.response;

    if (response == NULL || response->results_count != 1 || response->results->error_code != ERROR_NONE) {
        findings_add(&round->findings, FINDING_NOTICE, "cluster_unchecked", STRING_NULL,
                     "cannot compare the source's quotas and settings, which needs DescribeConfigs on its cluster");
        return;
    }
    for (int32_t i = 0; i < response->results->configs_count; i++) {
        compare_cluster_setting(round, &response->results->configs[i]);
    }
    /* This needs the same right. Kafka before 2.6 does not offer it. */
    round_send(round,
               &(struct round_call){.call = {.key = API_DESCRIBE_CLIENT_QUOTAS, .request = &ALL}, .take = take_quotas});
}

void round_find_cluster_gaps(struct round *round)
{
    static const struct describe_user_scram_credentials_request ALL_USERS = {.users_count = -1};
    struct describe_configs_request *request = round_alloc(round, 0, sizeof(*request));
    const int32_t broker = round->metadata->brokers[0].node_id;

    round_send(round, &(struct round_call){.call = {.key = API_DESCRIBE_USER_SCRAM_CREDENTIALS, .request = &ALL_USERS},
                                           .take = take_users});
    request->resources = round_alloc(round, 1, sizeof(*request->resources));
    request->resources[request->resources_count++] =
        (struct describe_configs_request_resources){.resource_type = CONFIG_BROKER,
                                                    .resource_name = arena_format(&round->arena, "%d", broker),
                                                    .configuration_keys_count = -1};
    round_send(round, &(struct round_call){.call = {.route = round_to_node(round, broker, false),
                                                    .key = API_DESCRIBE_CONFIGS,
                                                    .request = request},
                                           .take = take_cluster_settings});
}
