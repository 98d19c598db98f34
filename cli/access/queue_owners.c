/* See queue_owners.h. */
#include "cli/access/queue_owners.h"

#include "cli/access/acl_requests.h"
#include "cli/client/configs.h"
#include "common/metadata/dead_letter_owner.h"
#include "common/sasl/membership.h"
#include "common/security/acl_verdict.h"
#include "wire/list_config_resources.h"

#define GROUPS_PER_REQUEST 200

struct access_change {
    struct server *server;
    /* Whether the change takes from this owner the right to perform `operation` on `topic`. */
    bool (*affects)(const struct access_change *change, const struct dead_letter_owner *owner, int8_t operation,
                    struct string topic);
    const char *consequence;
    struct acl_array added;
    struct acl_array removed;
    const char *const *users;
    int user_count;
};

static void warn_of_group(const struct access_change *change, const struct describe_configs_response_results *group)
{
    const struct string id = group->resource_name;
    const struct string stored = configs_value(group, GROUP_CONFIG_DEAD_LETTER_OWNER);
    const struct string mark = configs_value(group, GROUP_CONFIG_DEAD_LETTER_VERIFIED);
    struct dead_letter_owner owner;

    if (!dead_letter_owner_parse(stored, &owner)) {
        return;
    }
    if (!dead_letter_topic_is_own(id, owner.topic)) {
        if (change->affects(change, &owner, ACL_WRITE, owner.topic)) {
            cli_note("warning: queue %.*s writes dead letters to %.*s as %.*s, so they will wait %s", STRING_ARGS(id),
                     STRING_ARGS(owner.topic), STRING_ARGS(owner.principal), change->consequence);
            cli_hint("set the group's " GROUP_CONFIG_DEAD_LETTER_TOPIC " again as a user that may write to that topic");
        }
    } else if (!string_equal(mark, stored) && !string_is(mark, DEAD_LETTER_UNPROVEN) &&
               change->affects(change, &owner, ACL_DESCRIBE, id)) {
        cli_note("warning: readers of %.*s get the schemas of %.*s through %.*s, so they will lose them %s",
                 STRING_ARGS(owner.topic), STRING_ARGS(id), STRING_ARGS(owner.principal), change->consequence);
        cli_hint("take the queue over: millrace config set group %.*s " GROUP_CONFIG_DEAD_LETTER_TOPIC "=%.*s",
                 STRING_ARGS(id), STRING_ARGS(owner.topic));
    }
}

static void warn_of_groups(const struct access_change *change,
                           const struct list_config_resources_response_config_resources *groups, int32_t count)
{
    struct string keys[] = {STRING(GROUP_CONFIG_DEAD_LETTER_OWNER), STRING(GROUP_CONFIG_DEAD_LETTER_VERIFIED)};
    struct describe_configs_request_resources resources[GROUPS_PER_REQUEST];
    const struct describe_configs_request request = {.resources = resources, .resources_count = count};
    struct reply reply;

    for (int32_t i = 0; i < count; i++) {
        resources[i] = (struct describe_configs_request_resources){.resource_type = RESOURCE_GROUP,
                                                                   .resource_name = groups[i].resource_name,
                                                                   .configuration_keys = keys,
                                                                   .configuration_keys_count = ARRAY_COUNT(keys)};
    }
    const struct describe_configs_response *body = server_query(change->server, API_DESCRIBE_CONFIGS, &request, &reply);

    for (int32_t i = 0; body != NULL && i < body->results_count; i++) {
        warn_of_group(change, &body->results[i]);
    }
    reply_deinit(&reply);
}

static void warn_of_queues(const struct access_change *change)
{
    int8_t type = RESOURCE_GROUP;
    const struct list_config_resources_request request = {.resource_types = &type, .resource_types_count = 1};
    struct reply reply;
    const struct list_config_resources_response *body =
        server_query(change->server, API_LIST_CONFIG_RESOURCES, &request, &reply);

    for (int32_t at = 0; body != NULL && at < body->config_resources_count; at += GROUPS_PER_REQUEST) {
        const int32_t left = body->config_resources_count - at;

        warn_of_groups(change, &body->config_resources[at], left < GROUPS_PER_REQUEST ? left : GROUPS_PER_REQUEST);
    }
    reply_deinit(&reply);
}

static bool owner_is_allowed(const struct dead_letter_owner *owner, int8_t operation, struct string topic,
                             struct acl_array acls)
{
    const struct acl_settings settings = {.enabled = true};
    const struct acl question = {.name = topic,
                                 .principal = owner->principal,
                                 .host = owner->address,
                                 .resource_type = ACL_TOPIC,
                                 .pattern_type = ACL_LITERAL,
                                 .operation = operation};

    return acl_decide(&question, STRING_NULL, &settings, STRING_NULL, acls.items, acls.count).allowed;
}

static bool is_removed(const struct access_change *change, const struct acl *acl)
{
    for (size_t i = 0; i < change->removed.count; i++) {
        if (acl_compare(&change->removed.items[i], acl) == 0) {
            return true;
        }
    }
    return false;
}

static bool owner_loses_right(const struct access_change *change, const struct dead_letter_owner *owner,
                              int8_t operation, struct string topic)
{
    struct acl filter = ACL_FILTER_ALL;
    struct acl_list before;
    struct acl_list after;
    bool loses = false;

    filter.resource_type = ACL_TOPIC;
    filter.pattern_type = ACL_MATCH;
    filter.name = topic;
    acl_list_init(&before);
    acl_list_init(&after);
    if (acls_describe(change->server, "check the rights of a queue", &filter, &before)) {
        for (size_t i = 0; i < before.count; i++) {
            if (!is_removed(change, &before.items[i])) {
                acl_list_add(&after, &before.items[i]);
            }
        }
        for (size_t i = 0; i < change->added.count; i++) {
            acl_list_add(&after, &change->added.items[i]);
        }
        loses = owner_is_allowed(owner, operation, topic, acl_list_array(&before)) &&
                !owner_is_allowed(owner, operation, topic, acl_list_array(&after));
    }
    acl_list_deinit(&after);
    acl_list_deinit(&before);
    return loses;
}

static bool has_topic_acl(struct acl_array acls, int8_t permission)
{
    for (size_t i = 0; i < acls.count; i++) {
        if (acls.items[i].resource_type == ACL_TOPIC && acls.items[i].permission == permission) {
            return true;
        }
    }
    return false;
}

void queue_owners_warn_of_acls(struct server *server, struct acl_array added, struct acl_array removed)
{
    if (has_topic_acl(added, ACL_DENY) || has_topic_acl(removed, ACL_ALLOW)) {
        warn_of_queues(&(struct access_change){.server = server,
                                               .affects = owner_loses_right,
                                               .consequence = "after this change",
                                               .added = added,
                                               .removed = removed});
    }
}

static bool owner_is_deleted(const struct access_change *change, const struct dead_letter_owner *owner,
                             int8_t operation, struct string topic)
{
    const size_t prefix = sizeof(PRINCIPAL_PREFIX) - 1;
    const struct string name = {owner->principal.data + prefix, owner->principal.size - prefix};

    (void)operation;
    (void)topic;
    for (int i = 0; i < change->user_count; i++) {
        if (string_is(name, change->users[i])) {
            return true;
        }
    }
    return false;
}

void queue_owners_warn_of_users(struct server *server, const char *const *users, int count)
{
    warn_of_queues(&(struct access_change){.server = server,
                                           .affects = owner_is_deleted,
                                           .consequence = "once that user's ACLs are removed",
                                           .users = users,
                                           .user_count = count});
}
