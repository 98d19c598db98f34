/* See monitoring_config.h. */
#include "common/config/monitoring_config.h"

#include "common/audit/audit_log.h"
#include "common/config/http_access.h"
#include "common/env/disk.h"

#include <stdio.h>

static const char *const authentications[] = {"none", "basic", NULL};

bool cluster_name_is_valid(struct string name)
{
    static const char allowed[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_";

    for (size_t i = 0; i < name.size; i++) {
        if (memchr(allowed, name.data[i], sizeof(allowed) - 1) == NULL) {
            return false;
        }
    }
    return name.size > 0 && name.size <= CLUSTER_NAME_MAX;
}

static enum status check_cluster_name(const struct config_value *value, struct arena *arena UNUSED,
                                      struct config_problem *problem)
{
    return value->text.size == 0 || cluster_name_is_valid(value->text)
               ? STATUS_OK
               : config_invalid(problem, "expected " CLUSTER_NAME_RULE);
}

static const struct config_definition rows[] = {
    CONFIG_TEXT("cluster.name", CONFIG_FLAG_OWN, NULL, check_cluster_name,
                "Name by which the command, the console and the alerts show this cluster: " CLUSTER_NAME_RULE
                ". Give all its servers the same."),
    CONFIG_TEXT("audit.log.file", CONFIG_FLAG_OWN, NULL, NULL,
                "File of the audit log, in a directory that exists. Each server needs its own. If not set, there is no "
                "audit log."),
    CONFIG_INT64("audit.log.file.bytes", CONFIG_UNIT_BYTES, CONFIG_FLAG_OWN, "104857600", 4096, INT64_MAX,
                 "Size at which the audit log is rotated."),
    CONFIG_INT32("audit.log.backups", CONFIG_UNIT_NONE, CONFIG_FLAG_OWN, "9", 1, 1000,
                 "Number of rotated files of the audit log to keep."),
    CONFIG_BOOLEAN("http.ssl.enable", CONFIG_FLAG_OWN, "false",
                   "Serve HTTPS instead of HTTP, with the ssl.keystore settings or those with the prefix "
                   "listener.name.http. The default is true if http.host is not a loopback address and a Kafka "
                   "listener has TLS. Health probes respond to both."),
    CONFIG_WORD(HTTP_AUTHENTICATION, CONFIG_FLAG_OWN | CONFIG_FLAG_ANY_CASE, "none", authentications,
                "With basic, metrics require http.metrics.password, or the password of a user who may describe the "
                "cluster. The default is basic if http.host is not a loopback address and a Kafka listener "
                "authenticates. Health probes never require a login."),
    CONFIG_PASSWORD("http.metrics.password", CONFIG_FLAG_OWN,
                    "With this password, the user " HTTP_METRICS_USER " may read this server's metrics and nothing "
                    "else. It also works while the controllers have no quorum."),
};

const struct config_table server_monitoring_keys = {rows, ARRAY_COUNT(rows)};

struct string monitoring_config_cluster_name(const struct config *config)
{
    const char *name = config_string(config, "cluster.name");

    return string_of(name != NULL ? name : "");
}

bool monitoring_config_http_tls(const struct config *config)
{
    return config_boolean(config, "http.ssl.enable") && config_int32(config, "http.port") != 0;
}

bool monitoring_config_warns_of_plaintext(const struct config *config)
{
    return http_access_is_basic(config) && http_access_is_exposed(config) && !monitoring_config_http_tls(config);
}

/* NULL unless the value is one listener of HTTP or HTTPS. */
static const struct config_listener *registry_listener_parse(const struct config_value *value, struct arena *arena)
{
    struct config_listener *listener;
    struct config_problem problem;
    size_t count;

    if (value->item_count != 1 || config_listeners_parse(value, arena, &listener, &count, &problem) != STATUS_OK) {
        return NULL;
    }
    listener->protocol = string_is(listener->name, "HTTPS") ? SECURITY_SSL : SECURITY_PLAINTEXT;
    return listener->protocol == SECURITY_SSL || string_is(listener->name, "HTTP") ? listener : NULL;
}

const struct config_listener *monitoring_config_registry(const struct config *config, struct arena *arena)
{
    const struct config_entry *entry = config_find(config, STRING(REGISTRY_LISTENER));

    return entry != NULL ? registry_listener_parse(&entry->value, arena) : NULL;
}

enum status monitoring_config_check_registry(const struct config_value *value, struct arena *arena,
                                             struct config_problem *problem)
{
    return value->item_count == 0 || registry_listener_parse(value, arena) != NULL
               ? STATUS_OK
               : config_invalid(problem, "expected one address such as http://:8081 or https://HOST:8081");
}

/* Only with --check-config; a server finds out when it opens the file. */
static enum status check_audit_directory(const struct config *config, struct arena *arena,
                                         struct config_problem *problem)
{
    const char *path = config_string(config, "audit.log.file");
    const char *slash = path != NULL ? strrchr(path, '/') : NULL;
    struct disk_space space;
    enum status status;

    if (slash == NULL || config_keys_disk(config) == NULL) {
        return STATUS_OK;
    }
    path = arena_format(arena, "%.*s", (int)(slash - path) + 1, path).data;
    status = disk_space(config_keys_disk(config), path, &space);
    return status == STATUS_OK ? STATUS_OK
                               : config_invalid(problem, "audit.log.file: %.300s: %s", path, status_text(status));
}

enum status monitoring_config_check(const struct config *config, struct arena *arena, struct config_problem *problem)
{
    const struct config_listener *registry = monitoring_config_registry(config, arena);
    const struct config_entry *auth = config_of_listener(config, HTTP_LISTENER_NAME, "ssl.client.auth");

    if ((monitoring_config_http_tls(config) || (registry != NULL && registry->protocol == SECURITY_SSL)) &&
        auth != config_find(config, STRING("ssl.client.auth")) && string_is(auth->value.text, "required")) {
        return config_invalid(problem, "listener.name.http.ssl.client.auth: HTTPS cannot require certificates; with "
                                       "requested, the schema registry accepts them as logins");
    }
    return check_audit_directory(config, arena, problem);
}

enum status monitoring_config_open_audit(const struct config *config, const char *role, struct env *env,
                                         struct audit_log **log, struct config_problem *problem)
{
    const char *path = config_string(config, "audit.log.file");
    struct audit_options options = {
        .path = path != NULL && path[0] != '\0' ? path : NULL,
        .file_bytes_max = (uint64_t)config_int64(config, "audit.log.file.bytes"),
        .backups = (uint32_t)config_int32(config, "audit.log.backups"),
    };
    enum status status;

    (void)snprintf(options.server, sizeof(options.server), "%s-%d", role, (int)config_int32(config, "node.id"));
    status = audit_log_create(env, &options, log);
    if (status != STATUS_OK) {
        config_problem_set(problem, "audit.log.file: cannot write %.300s: %s; %s", path, status_text(status),
                           status == STATUS_LOCKED ? "each server needs its own file"
                                                   : "name a file in a directory that this user can write to");
    }
    return status;
}
