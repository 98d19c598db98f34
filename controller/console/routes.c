/* See routes.h. */
#include "controller/console/routes.h"

#include "controller/console/api/handlers.h"

#define PREFIX "/api/v1"
#define MESSAGE_MEMBERS "key value headers encoding partition timestamp key_schema value_schema"

#define SHOW(path, handler, access, needs) {"GET", path, handler, ACCESS_##access, needs, NULL, HANDLE}
#define CHANGE(method, path, handler, members) {method, path, handler, ACCESS_WRITE, 0, members, HANDLE}

static const struct route routes[] = {
    {"GET", "/session", NULL, ACCESS_NONE, 0, NULL, SHOW_SESSION},
    {"POST", "/session", NULL, ACCESS_NONE, 0, "user password token", LOG_IN},
    {"DELETE", "/session", NULL, ACCESS_NONE, 0, NULL, LOG_OUT},
    SHOW("/overview", get_overview, METRICS, 0),
    SHOW("/series", get_series, READ, ACL_DESCRIBE),
    SHOW("/events", list_events, READ, 0),
    SHOW("/nodes", list_nodes, METRICS, 0),
    SHOW("/nodes/*/settings", list_node_settings, READ, 0),
    CHANGE("PATCH", "/nodes/*/settings", change_node_settings, "settings validate_only"),
    SHOW("/disks", list_disks, READ, ACL_DESCRIBE),
    SHOW("/disks/history", get_disk_history, READ, ACL_DESCRIBE),
    SHOW("/topics", list_topics, METRICS, 0),
    CHANGE("POST", "/topics", create_topic, "name partitions replication_factor settings validate_only"),
    SHOW("/topics/*", get_topic, READ, 0),
    CHANGE("DELETE", "/topics/*", delete_topic, NULL),
    SHOW("/topics/*/partitions", list_partitions, READ, 0),
    CHANGE("POST", "/topics/*/partitions", add_partitions, "count validate_only"),
    SHOW("/topics/*/settings", list_topic_settings, READ, 0),
    CHANGE("PATCH", "/topics/*/settings", change_topic_settings, "settings validate_only"),
    SHOW("/topics/*/messages", read_messages, READ, 0),
    {"POST", "/topics/*/search", read_messages, ACCESS_READ, 0, "key_schema value_schema", HANDLE},
    CHANGE("POST", "/topics/*/messages", produce_message, MESSAGE_MEMBERS),
    CHANGE("DELETE", "/topics/*/messages", empty_topic, NULL),
    SHOW("/topics/*/history", get_topic_history, READ, 0),
    SHOW("/topics/*/keys", list_hot_keys, READ, ACL_DESCRIBE),
    CHANGE("POST", "/topics/*/restore", restore_topic,
           "name removal before_ms replication_factor force validate_only"),
    SHOW("/deleted-topics", list_deleted_topics, READ, 0),
    CHANGE("DELETE", "/deleted-topics/*", purge_topic, NULL),
    CHANGE("POST", "/deleted-topics/*/undelete", undelete_topic, "name replication_factor"),
    SHOW("/registry", get_registry, READ, 0),
    SHOW("/subjects", list_subjects, READ, 0),
    SHOW("/subject", get_subject, READ, 0),
    SHOW("/subject/version", get_subject_version, READ, 0),
    SHOW("/groups", list_groups, READ, 0),
    SHOW("/group", get_group, READ, 0),
    CHANGE("DELETE", "/group", delete_group, NULL),
    SHOW("/group/history", get_group_history, READ, 0),
    SHOW("/group/offsets", list_group_offsets, READ, 0),
    CHANGE("POST", "/group/offsets", reset_group_offsets, "to value topic partition apply previewed"),
    CHANGE("DELETE", "/group/offsets", delete_group_offsets, NULL),
    SHOW("/group/last-reset", get_last_reset, READ, 0),
    SHOW("/queues", list_queues, READ, 0),
    SHOW("/queue", get_queue, READ, 0),
    CHANGE("POST", "/queue/dead-letter", return_dead_letter, MESSAGE_MEMBERS),
    CHANGE("DELETE", "/queue/dead-letter", discard_dead_letter, NULL),
    SHOW("/queue/history", get_queue_history, READ, 0),
    SHOW("/queue/dead-letters", get_dead_letters, READ, 0),
    CHANGE("POST", "/queue/redrive", redrive_dead_letters, "topics count until"),
    SHOW("/mirrors", list_mirror_links, READ, ACL_DESCRIBE),
    SHOW("/mirrors/*", get_mirror_link, READ, ACL_DESCRIBE),
    SHOW("/mirrors/*/topics", list_mirror_topics, READ, ACL_DESCRIBE),
    SHOW("/mirrors/*/partitions", list_mirror_partitions, READ, ACL_DESCRIBE),
    CHANGE("POST", "/mirrors/*/pause", pause_mirrors, "topic"),
    CHANGE("POST", "/mirrors/*/resume", resume_mirrors, "topic force"),
    CHANGE("POST", "/mirrors/*/promote", promote_mirrors, "topic timeout_ms"),
    CHANGE("POST", "/mirrors/*/failover", fail_over_mirrors, "topic apply"),
    SHOW("/transactions", list_transactions, READ, 0),
    SHOW("/reassignments", list_reassignments, READ, ACL_DESCRIBE),
    CHANGE("POST", "/reassignments", reassign_partition, "topic partition replicas force"),
    SHOW("/balancer", get_balancer, READ, ACL_DESCRIBE),
    CHANGE("PATCH", "/balancer", pause_balancer, "paused"),
    SHOW("/quorum", get_quorum, METRICS, ACL_DESCRIBE),
    SHOW("/users", list_users, READ, ACL_DESCRIBE),
    CHANGE("PUT", "/users", set_user, "name password"),
    CHANGE("DELETE", "/users", delete_user, NULL),
    SHOW("/acls", list_acls, READ, ACL_DESCRIBE),
    CHANGE("POST", "/acls", create_acl, "principal host permission operation resource_type pattern_type resource_name"),
    CHANGE("DELETE", "/acls", delete_acl, NULL),
    SHOW("/acls/test", test_acl, READ, ACL_DESCRIBE),
    SHOW("/acls/export", export_acls, READ, ACL_DESCRIBE),
    {"POST", "/acls/import", import_acls, ACCESS_WRITE, ACL_DESCRIBE, "acls _command _version", HANDLE},
    SHOW("/quotas", list_quotas, READ, ACL_DESCRIBE_CONFIGS),
    CHANGE("PATCH", "/quotas", change_quotas,
           "user client_id ip producer_byte_rate consumer_byte_rate request_percentage controller_mutation_rate "
           "connection_creation_rate expected"),
    SHOW("/clients", list_clients, READ, ACL_DESCRIBE),
    SHOW("/clients/totals", list_client_totals, READ, ACL_DESCRIBE),
};

static bool path_matches(const char *pattern, const char *path, struct string *name)
{
    for (; *pattern != '\0'; pattern++) {
        const size_t size = *pattern == '*' ? strcspn(path, "/") : 1;

        if (*pattern == '*' ? size == 0 || size > TOPIC_NAME_LENGTH_MAX : *path != *pattern) {
            return false;
        }
        *name = *pattern == '*' ? (struct string){path, size} : *name;
        path += size;
    }
    return *path == '\0';
}

const struct route *route_find(struct request *request)
{
    const char *method = strcmp(request->http->method, "HEAD") == 0 ? "GET" : request->http->method;
    const char *path = request->http->path;
    const char *allowed = "";

    for (size_t i = 0; i < ARRAY_COUNT(routes) && strncmp(path, PREFIX, strlen(PREFIX)) == 0; i++) {
        if (!path_matches(routes[i].path, path + strlen(PREFIX), &request->name)) {
            continue;
        }
        if (strcmp(routes[i].method, method) == 0) {
            return &routes[i];
        }
        allowed =
            arena_format(request->arena, "%s%s%s", allowed, allowed[0] != '\0' ? ", " : "", routes[i].method).data;
    }
    if (allowed[0] == '\0') {
        (void)request_fail(request, 404, "NOT_FOUND", "There is no such path; see " PREFIX "/openapi.json.");
    } else {
        http_response_add_header(request->answer, "Allow", allowed);
        (void)request_fail(request, 405, "METHOD_NOT_ALLOWED", "This path allows %s.", allowed);
    }
    return NULL;
}
