/* See dev_registry.h. */
#include "cli/dev/dev_registry.h"

#include "cli/client/cli.h"
#include "cli/dev/dev_secure.h"
#include "cli/text/text.h"
#include "cli/text/text_file.h"
#include "common/config/monitoring_config.h"

#include <stdio.h>

/* From a node's port to that of its registry. */
#define REGISTRY_PORT_BELOW (9092 - 8081)
#define UNPRIVILEGED_PORT_MIN 1024

/* The value of a key in the member's properties; "" if there is none. */
static const char *member_setting(const struct dev_cluster *cluster, const struct dev_member *member, const char *key,
                                  char value[ADDRESS_TEXT_MAX])
{
    char path[DEV_PATH_MAX];
    struct buffer text = {0};

    dev_member_path(cluster, member, ".properties", path);
    (void)property_file_read(path, &text);
    const struct string found = properties_find((struct string){(const char *)text.data, text.size}, key);

    (void)snprintf(value, ADDRESS_TEXT_MAX, "%.*s", STRING_ARGS(found.data != NULL ? found : STRING("")));
    buffer_deinit(&text);
    return value;
}

bool dev_registry_url(const struct dev_cluster *cluster, const struct dev_member *member, char url[DEV_URL_SIZE])
{
    char listener[ADDRESS_TEXT_MAX];

    member_setting(cluster, member, REGISTRY_LISTENER, listener);
    if (strstr(listener, "://:") != NULL || strstr(listener, "://0.0.0.0:") != NULL) {
        (void)snprintf(url, DEV_URL_SIZE, "%.*s://" DEV_HOST "%s", (int)strcspn(listener, ":"), listener,
                       strrchr(listener, ':'));
    } else {
        (void)snprintf(url, DEV_URL_SIZE, "%s", listener);
    }
    return url[0] != '\0';
}

bool dev_registry_first_url(const struct dev_cluster *cluster, char url[DEV_URL_SIZE])
{
    for (size_t i = 0; i < cluster->member_count; i++) {
        if (dev_registry_url(cluster, &cluster->members[i], url)) {
            return true;
        }
    }
    return false;
}

/* A member that is not running needs its ports later. */
static bool member_claims_port(const struct dev_cluster *cluster, int port)
{
    static const char *const keys[] = {"listeners", "http.port", REGISTRY_LISTENER};

    for (size_t i = 0; i < cluster->member_count; i++) {
        for (size_t k = 0; k < ARRAY_COUNT(keys); k++) {
            char value[ADDRESS_TEXT_MAX];
            const char *colon = strrchr(member_setting(cluster, &cluster->members[i], keys[k], value), ':');
            int64_t claimed;

            if (integer_parse(colon != NULL ? colon + 1 : value, &claimed) && claimed == port) {
                return true;
            }
        }
    }
    return false;
}

uint16_t dev_registry_port(const struct dev_cluster *cluster, const struct dev_member *node)
{
    const int below = node->port - REGISTRY_PORT_BELOW;
    const int usual = below >= UNPRIVILEGED_PORT_MIN ? below : node->port + REGISTRY_PORT_BELOW;

    for (int port = usual; port <= UINT16_MAX; port++) {
        if (!member_claims_port(cluster, port) && !dev_port_busy(NULL, (uint16_t)port)) {
            if (port != usual) {
                cli_note("port %d is in use: the registry of node %d listens on %d", usual, node->id, port);
            }
            return (uint16_t)port;
        }
    }
    cli_error("no port from %d on is free for the registry of node %d", usual, node->id);
    return 0;
}

bool dev_registry_set(const struct dev_cluster *cluster, const struct dev_member *node, uint16_t port)
{
    struct string origin = cluster->secure ? STRING("https://" DEV_HOST) : STRING("http://" DEV_HOST);
    char path[DEV_PATH_MAX];
    struct buffer old = {0};
    struct buffer text = {0};

    dev_member_path(cluster, node, ".properties", path);
    const int failed = property_file_read(path, &old);

    if (failed != 0) {
        cli_error("cannot read %s: %s", path, text_file_error(failed));
    }
    buffer_append(&old, "", 1);
    for (const char *at = (const char *)old.data; *at != '\0';) {
        const struct string line = {at, strcspn(at, "\n")};
        const struct string listener = properties_find(line, REGISTRY_LISTENER);
        const char *colon = listener.size > 0 ? memrchr(listener.data, ':', listener.size) : NULL;

        if (listener.data == NULL) {
            buffer_append_format(&text, "%.*s\n", STRING_ARGS(line));
        } else if (colon != NULL) {
            origin = (struct string){listener.data, (size_t)(colon - listener.data)};
        }
        at += line.size + (at[line.size] == '\n');
    }
    buffer_append_format(&text, REGISTRY_LISTENER "=%.*s:%u\n", STRING_ARGS(origin), port);
    const bool ok = failed == 0 && port != 0 && dev_write_text(path, &text, cluster->secure);

    buffer_deinit(&old);
    buffer_deinit(&text);
    return ok;
}
