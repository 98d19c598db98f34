/* The columns of the rows in rows.h, and what the ACLs let a user see of them. The rules are those of the Kafka request
 * that shows the same: Metadata, ListGroups, OffsetFetch, ListTransactions, DescribeConfigs and DescribeLogDirs. */
#include "controller/console/sample/rows.h"

#include "common/rpc/client_ids.h"

#include <inttypes.h>
#include <stdio.h>

static bool may_describe(const struct acl_view *acls, enum acl_resource_type type, struct string name)
{
    return acl_view_allows(acls, ACL_DESCRIBE, type, name);
}

static bool may_describe_topics(const struct acl_view *acls, struct texts topics)
{
    for (size_t i = 0; i < topics.count; i++) {
        if (!may_describe(acls, ACL_TOPIC, topics.items[i])) {
            return false;
        }
    }
    return true;
}

static bool disk_is_of_node(const void *row, struct string node)
{
    char id[24];

    (void)snprintf(id, sizeof(id), "%" PRId64, ((const struct disk_row *)row)->node);
    return string_is(node, id);
}

static bool topic_is_visible(const void *row, const struct acl_view *acls)
{
    return may_describe(acls, ACL_TOPIC, ((const struct topic_row *)row)->name);
}

static void topic_censor(void *row, const struct acl_view *acls)
{
    struct topic_row *topic = row;

    if (!acl_view_allows(acls, ACL_DESCRIBE_CONFIGS, ACL_TOPIC, topic->name)) {
        topic->cleanup_policy = STRING_NULL;
        topic->retention_ms = UNKNOWN_SIGNED;
    }
}

static bool topic_is_external(const void *row, struct string filter)
{
    (void)filter;
    return !((const struct topic_row *)row)->internal;
}

static bool partition_is_visible(const void *row, const struct acl_view *acls)
{
    return may_describe(acls, ACL_TOPIC, ((const struct partition_row *)row)->topic);
}

static bool group_is_visible(const void *row, const struct acl_view *acls)
{
    return may_describe(acls, ACL_CLUSTER, ACL_CLUSTER_NAME) ||
           may_describe(acls, ACL_GROUP, ((const struct group_row *)row)->id);
}

void group_row_forget_offsets(struct group_row *group)
{
    group->topics.count = 0;
    group->partitions = group->unknown_partitions = group->uncommitted_partitions = UNKNOWN;
    group->lag = group->known_lag = UNKNOWN;
    group->lag_seconds = group->known_lag_seconds = UNKNOWN;
    group->waiting = group->in_flight = group->delayed = group->scheduled = UNKNOWN;
}

static void group_censor(void *row, const struct acl_view *acls)
{
    struct group_row *group = row;

    if (!may_describe(acls, ACL_GROUP, group->id) || !may_describe_topics(acls, group->topics)) {
        group_row_forget_offsets(group);
    }
}

static void queue_censor(void *row, const struct acl_view *acls)
{
    struct group_row *queue = row;

    group_censor(row, acls);
    if (!acl_view_allows(acls, ACL_DESCRIBE_CONFIGS, ACL_GROUP, queue->id)) {
        queue->dead_letter_topic = STRING_NULL;
    }
    if (queue->dead_letter_topic.data == NULL || !may_describe(acls, ACL_TOPIC, queue->dead_letter_topic)) {
        queue->dead = UNKNOWN;
        queue->dead_letters_shared = false;
    }
}

static bool group_passes(const void *row, struct string filter)
{
    const struct group_row *group = row;

    for (size_t i = 0; i < group->topics.count; i++) {
        if (string_equal(group->topics.items[i], filter)) {
            return true;
        }
    }
    return false;
}

static bool transaction_is_visible(const void *row, const struct acl_view *acls)
{
    return may_describe(acls, ACL_TRANSACTIONAL_ID, ((const struct transaction_row *)row)->id);
}

static void transaction_censor(void *row, const struct acl_view *acls)
{
    struct transaction_row *transaction = row;

    if (!may_describe_topics(acls, transaction->topics)) {
        transaction->topics.count = 0;
        transaction->partitions = UNKNOWN;
        transaction->partition_list = STRING_NULL;
    }
}

static bool client_is_application(const void *row, struct string filter)
{
    (void)filter;
    return !((const struct client_row *)row)->internal;
}

static bool client_total_is_application(const void *row, struct string filter)
{
    (void)filter;
    return !((const struct client_total_row *)row)->internal;
}

#define COLUMN(row, member, kind, sight) {#member, offsetof(struct row##_row, member), COLUMN_##kind, SIGHT_##sight}

static const struct column reason_columns[] = {
    COLUMN(reason, text, NAME, METRICS),
    COLUMN(reason, since, COUNT, METRICS),
    COLUMN(reason, link, TEXT, METRICS),
    COLUMN(reason, target, TEXT, METRICS),
    COLUMN(reason, problem, TEXT, METRICS),
    COLUMN(reason, remedy, TEXT, METRICS),
    {0},
};
const struct row_type reason_rows = {.size = sizeof(struct reason_row), .columns = reason_columns};

static const struct column event_columns[] = {
    COLUMN(event, id, COUNT, USER),
    COLUMN(event, time, COUNT, USER),
    COLUMN(event, severity, TEXT, USER),
    COLUMN(event, kind, TEXT, USER),
    COLUMN(event, text, NAME, USER),
    COLUMN(event, user, NAME, USER),
    COLUMN(event, address, NAME, USER),
    COLUMN(event, client_id, NAME, USER),
    COLUMN(event, details, NAME, USER),
    COLUMN(event, link, TEXT, USER),
    COLUMN(event, target, TEXT, USER),
    {0},
};
const struct row_type event_rows = {.size = sizeof(struct event_row), .columns = event_columns};

static const struct column work_columns[] = {
    COLUMN(work, kind, TEXT, USER),
    COLUMN(work, text, NAME, USER),
    COLUMN(work, done, COUNT, USER),
    COLUMN(work, total, COUNT, USER),
    COLUMN(work, bytes_per_second, REAL, USER),
    COLUMN(work, seconds_left, REAL, USER),
    COLUMN(work, link, TEXT, USER),
    COLUMN(work, target, TEXT, USER),
    {0},
};
const struct row_type work_rows = {.size = sizeof(struct work_row), .columns = work_columns};

static const struct column node_columns[] = {
    COLUMN(node, id, COUNT, METRICS),
    COLUMN(node, state, NAME, METRICS),
    COLUMN(node, address, NAME, METRICS),
    COLUMN(node, rack, NAME, USER),
    COLUMN(node, down_since, COUNT, USER),
    COLUMN(node, drained, BOOL, CLUSTER),
    COLUMN(node, replicas, COUNT, CLUSTER),
    COLUMN(node, leaders, COUNT, CLUSTER),
    COLUMN(node, size, COUNT, CLUSTER),
    COLUMN(node, disk_percent, REAL, CLUSTER),
    COLUMN(node, disk_state, TEXT, USER),
    COLUMN(node, bytes_in_per_second, REAL, CLUSTER),
    COLUMN(node, bytes_out_per_second, REAL, CLUSTER),
    COLUMN(node, produce_p99_ms, REAL, CLUSTER),
    COLUMN(node, connections, COUNT, CLUSTER),
    COLUMN(node, restart_blockers, COUNT, CLUSTER),
    COLUMN(node, damaged_replicas, COUNT, CLUSTER),
    COLUMN(node, repairs, COUNT, CLUSTER),
    COLUMN(node, scrub_age_ms, COUNT, CLUSTER),
    {0},
};
const struct row_type node_rows = {.size = sizeof(struct node_row), .columns = node_columns};

static const struct column disk_columns[] = {
    COLUMN(disk, node, COUNT, USER),
    COLUMN(disk, path, NAME, USER),
    COLUMN(disk, online, BOOL, USER),
    COLUMN(disk, state, TEXT, USER),
    COLUMN(disk, replicas, COUNT, USER),
    COLUMN(disk, size, COUNT, USER),
    COLUMN(disk, total_bytes, COUNT, USER),
    COLUMN(disk, usable_bytes, COUNT, USER),
    COLUMN(disk, used_percent, REAL, USER),
    COLUMN(disk, full_in_ms, COUNT, USER),
    {0},
};
const struct row_type disk_rows = {.size = sizeof(struct disk_row), .columns = disk_columns, .passes = disk_is_of_node};

static const struct column topic_columns[] = {
    COLUMN(topic, name, NAME, METRICS),
    COLUMN(topic, internal, BOOL, METRICS),
    COLUMN(topic, partitions, COUNT, METRICS),
    COLUMN(topic, replication_factor, COUNT, USER),
    COLUMN(topic, health, RANKED, USER),
    COLUMN(topic, unhealthy_partitions, COUNT, USER),
    COLUMN(topic, messages, COUNT, USER),
    COLUMN(topic, size, COUNT, CLUSTER),
    COLUMN(topic, messages_per_second, REAL, USER),
    COLUMN(topic, bytes_per_second, REAL, CLUSTER),
    COLUMN(topic, max_lag, COUNT, CLUSTER),
    COLUMN(topic, cleanup_policy, TEXT, USER),
    COLUMN(topic, retention_ms, SIGNED, USER),
    COLUMN(topic, mirror, TEXT, USER),
    COLUMN(topic, tiered, BOOL, USER),
    COLUMN(topic, remote_bytes, COUNT, CLUSTER),
    COLUMN(topic, pending_bytes, COUNT, CLUSTER),
    COLUMN(topic, pending_age_ms, COUNT, USER),
    {0},
};
const struct row_type topic_rows = {
    .size = sizeof(struct topic_row), .columns = topic_columns, .visible = topic_is_visible, .censor = topic_censor,
    .passes = topic_is_external};

static const struct column partition_columns[] = {
    COLUMN(partition, topic, NAME, USER),
    COLUMN(partition, partition, COUNT, USER),
    COLUMN(partition, health, RANKED, USER),
    COLUMN(partition, leader, COUNT, USER),
    COLUMN(partition, preferred, BOOL, USER),
    COLUMN(partition, leader_epoch, COUNT, USER),
    COLUMN(partition, replicas, IDS, USER),
    COLUMN(partition, isr, IDS, USER),
    COLUMN(partition, start_offset, COUNT, USER),
    COLUMN(partition, end_offset, COUNT, USER),
    COLUMN(partition, size, COUNT, CLUSTER),
    COLUMN(partition, messages_per_second, REAL, USER),
    COLUMN(partition, bytes_per_second, REAL, CLUSTER),
    COLUMN(partition, remote_bytes, COUNT, CLUSTER),
    COLUMN(partition, pending_bytes, COUNT, CLUSTER),
    COLUMN(partition, pending_age_ms, COUNT, USER),
    COLUMN(partition, local_start_offset, COUNT, USER),
    COLUMN(partition, remote_end_offset, COUNT, USER),
    {0},
};
const struct row_type partition_rows = {
    .size = sizeof(struct partition_row), .columns = partition_columns, .visible = partition_is_visible};

static const struct column setting_columns[] = {
    COLUMN(setting, name, NAME, USER),
    COLUMN(setting, value, TEXT, USER),
    COLUMN(setting, source, RANKED, USER),
    {"default", offsetof(struct setting_row, standard), COLUMN_TEXT, SIGHT_USER},
    COLUMN(setting, read_only, BOOL, USER),
    COLUMN(setting, sensitive, BOOL, USER),
    COLUMN(setting, mirrored, BOOL, USER),
    COLUMN(setting, cluster_wide, BOOL, USER),
    COLUMN(setting, documentation, TEXT, USER),
    {0},
};
const struct row_type setting_rows = {.size = sizeof(struct setting_row), .columns = setting_columns};

#define GROUP_COLUMNS                                                                                                  \
    COLUMN(group, id, NAME, USER),                                                                                     \
    COLUMN(group, state, NAME, USER),                                                                                  \
    COLUMN(group, type, TEXT, USER),                                                                                   \
    COLUMN(group, coordinator, COUNT, USER),                                                                           \
    COLUMN(group, topics, TEXTS, USER),                                                                                \
    COLUMN(group, partitions, COUNT, USER),                                                                            \
    COLUMN(group, lag, COUNT, USER),                                                                                   \
    COLUMN(group, lag_seconds, REAL, USER),                                                                            \
    COLUMN(group, known_lag, COUNT, USER),                                                                             \
    COLUMN(group, known_lag_seconds, REAL, USER),                                                                      \
    COLUMN(group, unknown_partitions, COUNT, USER),                                                                    \
    COLUMN(group, uncommitted_partitions, COUNT, USER),                                                                \
    {"query_id", offsetof(struct group_row, id), COLUMN_QUERY, SIGHT_USER}

static const struct column group_columns[] = {GROUP_COLUMNS, {0}};
const struct row_type group_rows = {
    .size = sizeof(struct group_row), .columns = group_columns, .visible = group_is_visible, .censor = group_censor,
    .passes = group_passes};

static const struct column queue_columns[] = {
    GROUP_COLUMNS,
    COLUMN(group, waiting, COUNT, USER),
    COLUMN(group, in_flight, COUNT, USER),
    COLUMN(group, delayed, COUNT, USER),
    COLUMN(group, scheduled, COUNT, USER),
    COLUMN(group, dead, COUNT, USER),
    COLUMN(group, dead_letter_topic, TEXT, USER),
    COLUMN(group, dead_letters_shared, BOOL, USER),
    {0},
};
const struct row_type queue_rows = {
    .size = sizeof(struct group_row), .columns = queue_columns, .visible = group_is_visible, .censor = queue_censor};

static const struct column offset_columns[] = {
    COLUMN(offset, topic, NAME, USER),
    COLUMN(offset, partition, COUNT, USER),
    COLUMN(offset, committed, COUNT, USER),
    COLUMN(offset, start_offset, COUNT, USER),
    COLUMN(offset, end_offset, COUNT, USER),
    COLUMN(offset, lag, COUNT, USER),
    COLUMN(offset, lag_seconds, REAL, USER),
    COLUMN(offset, lag_basis, TEXT, USER),
    COLUMN(offset, trend, RANKED, USER),
    COLUMN(offset, lag_change, SIGNED, USER),
    COLUMN(offset, trend_ms, COUNT, USER),
    COLUMN(offset, owners, COUNT, USER),
    COLUMN(offset, member_id, TEXT, USER),
    COLUMN(offset, client_id, NAME, USER),
    COLUMN(offset, host, TEXT, USER),
    COLUMN(offset, last_stable_offset, COUNT, USER),
    COLUMN(offset, transaction_offset, COUNT, USER),
    COLUMN(offset, transactional_id, NAME, USER),
    COLUMN(offset, producer_id, COUNT, USER),
    COLUMN(offset, transaction_started, COUNT, USER),
    {0},
};
const struct row_type offset_rows = {.size = sizeof(struct offset_row), .columns = offset_columns};

static const struct column transaction_columns[] = {
    COLUMN(transaction, id, NAME, USER),
    COLUMN(transaction, state, NAME, USER),
    COLUMN(transaction, coordinator, COUNT, USER),
    COLUMN(transaction, producer_id, SIGNED, USER),
    COLUMN(transaction, producer_epoch, COUNT, USER),
    COLUMN(transaction, timeout_ms, COUNT, USER),
    COLUMN(transaction, started, COUNT, USER),
    COLUMN(transaction, age_ms, COUNT, USER),
    COLUMN(transaction, client, NAME, USER),
    COLUMN(transaction, topics, TEXTS, USER),
    COLUMN(transaction, partitions, COUNT, USER),
    COLUMN(transaction, partition_list, TEXT, USER),
    {0},
};
const struct row_type transaction_rows = {
    .size = sizeof(struct transaction_row), .columns = transaction_columns, .visible = transaction_is_visible,
    .censor = transaction_censor};

static const struct column reassignment_columns[] = {
    COLUMN(reassignment, topic, NAME, USER),
    COLUMN(reassignment, partition, COUNT, USER),
    COLUMN(reassignment, replicas, IDS, USER),
    COLUMN(reassignment, adding, IDS, USER),
    COLUMN(reassignment, removing, IDS, USER),
    COLUMN(reassignment, copied_bytes, COUNT, USER),
    COLUMN(reassignment, total_bytes, COUNT, USER),
    COLUMN(reassignment, bytes_per_second, REAL, USER),
    COLUMN(reassignment, seconds_left, REAL, USER),
    {0},
};
const struct row_type reassignment_rows = {.size = sizeof(struct reassignment_row), .columns = reassignment_columns};

static const struct column voter_columns[] = {
    COLUMN(voter, id, COUNT, METRICS),
    COLUMN(voter, role, TEXT, METRICS),
    COLUMN(voter, address, TEXT, USER),
    COLUMN(voter, console, TEXT, USER),
    COLUMN(voter, online, BOOL, CLUSTER),
    COLUMN(voter, end_offset, COUNT, CLUSTER),
    COLUMN(voter, lag, COUNT, CLUSTER),
    COLUMN(voter, lag_ms, COUNT, CLUSTER),
    COLUMN(voter, last_contact, COUNT, CLUSTER),
    {0},
};
const struct row_type voter_rows = {.size = sizeof(struct voter_row), .columns = voter_columns};

static const struct column user_columns[] = {
    COLUMN(user, name, NAME, USER),
    COLUMN(user, mechanisms, TEXTS, USER),
    {0},
};
const struct row_type user_rows = {.size = sizeof(struct user_row), .columns = user_columns};

static const struct column acl_columns[] = {
    COLUMN(acl, principal, NAME, USER),
    COLUMN(acl, host, NAME, USER),
    COLUMN(acl, permission, TEXT, USER),
    COLUMN(acl, operation, TEXT, USER),
    COLUMN(acl, resource_type, TEXT, USER),
    COLUMN(acl, pattern_type, TEXT, USER),
    COLUMN(acl, resource_name, NAME, USER),
    {0},
};
const struct row_type acl_rows = {.size = sizeof(struct acl_row), .columns = acl_columns};

static const struct column quota_columns[] = {
    COLUMN(quota, user, NAME, USER),
    COLUMN(quota, client_id, NAME, USER),
    COLUMN(quota, ip, NAME, USER),
    COLUMN(quota, applies_to, NAME, USER),
    COLUMN(quota, producer_byte_rate, REAL, USER),
    COLUMN(quota, consumer_byte_rate, REAL, USER),
    COLUMN(quota, request_percentage, REAL, USER),
    COLUMN(quota, controller_mutation_rate, REAL, USER),
    COLUMN(quota, connection_creation_rate, REAL, USER),
    {0},
};
const struct row_type quota_rows = {.size = sizeof(struct quota_row), .columns = quota_columns};

static const struct column client_columns[] = {
    COLUMN(client, node, COUNT, USER),
    COLUMN(client, principal, NAME, USER),
    COLUMN(client, address, NAME, USER),
    COLUMN(client, client_id, NAME, USER),
    COLUMN(client, software, NAME, USER),
    COLUMN(client, age_ms, COUNT, USER),
    COLUMN(client, requests_per_second, REAL, USER),
    COLUMN(client, bytes_in_per_second, REAL, USER),
    COLUMN(client, bytes_out_per_second, REAL, USER),
    COLUMN(client, bytes_per_second, REAL, USER),
    COLUMN(client, throttled_ms, COUNT, USER),
    COLUMN(client, internal, BOOL, USER),
    {0},
};
const struct row_type client_rows = {
    .size = sizeof(struct client_row), .columns = client_columns, .passes = client_is_application};

static const struct column client_total_columns[] = {
    COLUMN(client_total, principal, NAME, USER),
    COLUMN(client_total, client_id, NAME, USER),
    COLUMN(client_total, software, NAME, USER),
    COLUMN(client_total, connections, COUNT, USER),
    COLUMN(client_total, requests_per_second, REAL, USER),
    COLUMN(client_total, bytes_in_per_second, REAL, USER),
    COLUMN(client_total, bytes_out_per_second, REAL, USER),
    COLUMN(client_total, bytes_per_second, REAL, USER),
    COLUMN(client_total, throttled_ms, COUNT, USER),
    COLUMN(client_total, internal, BOOL, USER),
    {0},
};
const struct row_type client_total_rows = {
    .size = sizeof(struct client_total_row), .columns = client_total_columns, .passes = client_total_is_application};
