/* See policy_check.h. */
#include "cli/diagnose/policy_check.h"

#include "cli/client/cluster.h"
#include "cli/client/configs.h"
#include "common/config/cluster/topic_policy.h"
#include "common/wire/error.h"

#define POLICY_TOPICS_PER_REQUEST 200

static struct topic_policy *fetch_policy(struct server *node)
{
    struct topic_policy *policy = NULL;
    struct config_problem problem;
    struct reply reply;
    const struct describe_configs_response_results *result =
        configs_describe(node, RESOURCE_NODE, STRING(""), NULL, -1, &reply);

    for (int32_t i = 0; result != NULL && i < result->configs_count; i++) {
        (void)topic_policy_add(&policy, (struct config_image){result->configs[i].name, result->configs[i].value},
                               &problem);
    }
    reply_deinit(&reply);
    return policy;
}

static struct string described_config(const void *result, const char *key, struct arena *arena UNUSED)
{
    return configs_value(result, key);
}

static void judge_by_policy(const struct topic_policy *policy, const struct metadata_response_topics *metadata,
                            const struct describe_configs_response_results *configs, struct findings *findings)
{
    struct policy_topic topic = {metadata->name, metadata->partitions_count, INT32_MAX, described_config, configs};

    for (int32_t i = 0; i < metadata->partitions_count; i++) {
        const int32_t replicas = metadata->partitions[i].replica_nodes_count;

        topic.replicas = replicas < topic.replicas ? replicas : topic.replicas;
    }
    const struct string violation = topic_policy_violation(policy, NULL, &topic, &findings->arena);

    if (violation.data != NULL) {
        findings_add_problem(findings, PROBLEM_TOPIC_BREAKS_POLICY, "topic_policy", "%.*s: %.*s",
                             STRING_ARGS(topic.name), STRING_ARGS(violation));
    }
}

/* Judges the first POLICY_TOPICS_PER_REQUEST of `topics`, and returns how many of them the node has described. */
static int32_t judge_policy_batch(struct server *node, const struct topic_policy *policy,
                                  const struct metadata_response_topics *topics, int32_t count,
                                  struct findings *findings)
{
    struct describe_configs_request_resources resources[POLICY_TOPICS_PER_REQUEST];
    struct describe_configs_request request = {.resources = resources};
    struct reply reply;
    int32_t judged = 0;

    for (int32_t i = 0; i < count && i < POLICY_TOPICS_PER_REQUEST; i++) {
        resources[request.resources_count++] = (struct describe_configs_request_resources){
            .resource_type = RESOURCE_TOPIC, .resource_name = topics[i].name, .configuration_keys_count = -1};
    }
    const struct describe_configs_response *body = server_query(node, API_DESCRIBE_CONFIGS, &request, &reply);

    for (int32_t i = 0; body != NULL && i < body->results_count && i < request.resources_count; i++) {
        if (body->results[i].error_code == ERROR_NONE && string_equal(body->results[i].resource_name, topics[i].name)) {
            judge_by_policy(policy, &topics[i], &body->results[i], findings);
            judged++;
        }
    }
    reply_deinit(&reply);
    return judged;
}

void policy_check(struct server *node, struct findings *findings)
{
    struct topic_policy *policy = fetch_policy(node);
    const size_t warnings = findings->counts[SEVERITY_WARNING];
    struct reply reply;
    int32_t judged = 0;

    if (policy == NULL) {
        return;
    }
    const struct metadata_response *body = cluster_topics(node, NULL, 0, &reply);

    findings->subject = "topics";
    for (int32_t at = 0; body != NULL && at < body->topics_count; at += POLICY_TOPICS_PER_REQUEST) {
        judged += judge_policy_batch(node, policy, body->topics + at, body->topics_count - at, findings);
    }
    if (body == NULL || judged < body->topics_count) {
        findings_add(findings, SEVERITY_UNCHECKED, "topic_policy", "run this with DescribeConfigs on all topics",
                     "only %d topics could be compared with the topic policy", judged);
    } else if (findings->counts[SEVERITY_WARNING] == warnings) {
        findings_add(findings, SEVERITY_OK, "topic_policy", NULL, "none of %d breaks the topic policy", judged);
    }
    reply_deinit(&reply);
    topic_policy_destroy(policy);
}
