/* Members, ports and files of a local cluster: see dev_cluster.h. */
#include "cli/dev/dev_cluster.h"

#include "cli/client/address.h"
#include "cli/dev/dev_secure.h"
#include "common/base/assert.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#define PORT_STEP 1000
/* Nodes stay on ports of one parity and controllers on the other, so that neither runs into the other's next one. */
#define PORT_RETRY_STEP 2
/* From a member's port to that of its HTTP listener: 9644 for 9092. */
#define HTTP_PORT_ABOVE (9644 - 9092)
/* Of a topic, if there are so many nodes. */
/* The voters and observers that a quorum can have. */
#define CONTROLLERS_MAX 10

const char *dev_role_name(enum dev_role role)
{
    return role == DEV_CONTROLLER ? "controller" : "node";
}

char *dev_member_name(const struct dev_member *member, char text[32])
{
    snprintf(text, 32, "%s %d", dev_role_name(member->role), member->id);
    return text;
}

void dev_member_path(const struct dev_cluster *cluster, const struct dev_member *member, const char *suffix,
                     char path[DEV_PATH_MAX])
{
    const int size = snprintf(path, DEV_PATH_MAX, "%s/%s-%d%s", cluster->directory, dev_role_name(member->role),
                              member->id, suffix);

    ASSERT(size > 0 && size < DEV_PATH_MAX);
}

bool dev_port_busy(void *context, uint16_t port)
{
    const struct sockaddr_in address = {
        .sin_family = AF_INET, .sin_port = htons(port), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    const int reuse = 1;
    const int socket_descriptor = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    bool busy = true;

    (void)context;
    if (socket_descriptor >= 0) {
        /* Old connections in TIME_WAIT do not count: servers listen with the same option. */
        setsockopt(socket_descriptor, SOL_SOCKET, SO_REUSEADDR, &reuse, sizeof(reuse));
        busy = bind(socket_descriptor, (const struct sockaddr *)&address, sizeof(address)) != 0 ||
               listen(socket_descriptor, 1) != 0;
        close(socket_descriptor);
    }
    return busy;
}

static bool port_taken(const struct dev_cluster *cluster, uint32_t port)
{
    for (size_t i = 0; i < cluster->member_count; i++) {
        if (cluster->members[i].port == port) {
            return true;
        }
    }
    return false;
}

static enum status plan_member(struct dev_cluster *cluster, enum dev_role role, int id, uint32_t port,
                               bool (*busy)(void *context, uint16_t port), void *context)
{
    while (port <= UINT16_MAX && (port_taken(cluster, port) || busy(context, (uint16_t)port))) {
        port += PORT_RETRY_STEP;
    }
    if (port > UINT16_MAX || cluster->member_count == DEV_MEMBERS_MAX) {
        return STATUS_FULL;
    }
    cluster->members[cluster->member_count++] = (struct dev_member){.role = role, .id = id, .port = (uint16_t)port};
    return STATUS_OK;
}

uint32_t dev_layout_port(const struct dev_layout *layout, enum dev_role role, int id)
{
    return role == DEV_CONTROLLER ? layout->port + 1u + (uint32_t)(id - DEV_CONTROLLER_ID_MIN) * PORT_STEP
                                  : layout->port + (uint32_t)(id - 1) * PORT_STEP;
}

enum status dev_cluster_plan(struct dev_cluster *cluster, const struct dev_layout *layout,
                             bool (*busy)(void *context, uint16_t port), void *context)
{
    const int counts[2] = {[DEV_CONTROLLER] = layout->controllers, [DEV_NODE] = layout->nodes};
    enum status status = STATUS_OK;

    cluster->member_count = 0;
    for (int role = DEV_CONTROLLER; role <= DEV_NODE; role++) {
        for (int i = 0; i < counts[role] && status == STATUS_OK; i++) {
            const int id = role == DEV_CONTROLLER ? DEV_CONTROLLER_ID_MIN + i : i + 1;

            status = plan_member(cluster, (enum dev_role)role, id, dev_layout_port(layout, (enum dev_role)role, id),
                                 busy, context);
        }
    }
    return status;
}

const struct dev_member *dev_cluster_add(struct dev_cluster *cluster, enum dev_role role)
{
    size_t at = cluster->member_count;

    while (at > 0 && cluster->members[at - 1].role != role) {
        at--;
    }
    /* Controllers come first, so `at` is their number. */
    if (role == DEV_CONTROLLER && at >= CONTROLLERS_MAX) {
        return NULL;
    }
    if (at == 0 || plan_member(cluster, role, cluster->members[at - 1].id + 1,
                               cluster->members[at - 1].port + (uint32_t)PORT_STEP, dev_port_busy, NULL) != STATUS_OK) {
        return NULL;
    }
    const struct dev_member added = cluster->members[cluster->member_count - 1];

    memmove(&cluster->members[at + 1], &cluster->members[at], (cluster->member_count - 1 - at) * sizeof(added));
    cluster->members[at] = added;
    return &cluster->members[at];
}

void dev_cluster_format(const struct dev_cluster *cluster, struct buffer *out)
{
    buffer_append_format(out, "# Written by millrace dev up.\ncluster.id=%s\n", cluster->cluster_id);
    for (size_t i = 0; i < cluster->member_count; i++) {
        const struct dev_member *member = &cluster->members[i];

        buffer_append_format(out, "%s.%d=%u\n", dev_role_name(member->role), member->id, member->port);
    }
    if (cluster->secure) {
        buffer_append_format(out, "password.member=%s\npassword.client=%s\n", cluster->member_password,
                             cluster->client_password);
    }
    if (cluster->tiered) {
        buffer_append_format(out, "tiered=true\n");
    }
}

/* NOT_FOUND if the text does not name the member. */
static enum status parse_member(struct string text, enum dev_role role, int id, struct dev_cluster *cluster)
{
    char address_text[32];
    char key[32];
    struct address_list address;

    snprintf(key, sizeof(key), "%s.%d", dev_role_name(role), id);
    const struct string port = properties_find(text, key);

    if (port.data == NULL) {
        return STATUS_NOT_FOUND;
    }
    snprintf(address_text, sizeof(address_text), DEV_HOST ":%.*s", port.size < 8 ? (int)port.size : 8, port.data);
    if (address_list_parse(string_of(address_text), 0, &address) != STATUS_OK || address.count != 1 ||
        cluster->member_count == DEV_MEMBERS_MAX) {
        return STATUS_CORRUPT;
    }
    cluster->members[cluster->member_count++] =
        (struct dev_member){.role = role, .id = id, .port = address.items[0].port};
    return STATUS_OK;
}

static bool parse_password(struct string text, const char *key, char password[UUID_TEXT_SIZE + 1])
{
    const struct string value = properties_find(text, key);

    if (value.size != UUID_TEXT_SIZE) {
        return false;
    }
    memcpy(password, value.data, UUID_TEXT_SIZE);
    password[UUID_TEXT_SIZE] = '\0';
    return true;
}

enum status dev_cluster_parse(struct string text, struct dev_cluster *cluster)
{
    const struct string cluster_id = properties_find(text, "cluster.id");

    cluster->member_count = 0;
    cluster->secure = parse_password(text, "password.member", cluster->member_password) &&
                      parse_password(text, "password.client", cluster->client_password);
    cluster->tiered = string_is(properties_find(text, "tiered"), "true");
    if (cluster_id.size != UUID_TEXT_SIZE) {
        return STATUS_CORRUPT;
    }
    memcpy(cluster->cluster_id, cluster_id.data, UUID_TEXT_SIZE);
    cluster->cluster_id[UUID_TEXT_SIZE] = '\0';
    for (int role = DEV_CONTROLLER; role <= DEV_NODE; role++) {
        for (int id = 1; id < DEV_CONTROLLER_ID_MIN + DEV_MEMBERS_MAX; id++) {
            const enum status status = parse_member(text, (enum dev_role)role, id, cluster);

            if (status != STATUS_OK && status != STATUS_NOT_FOUND) {
                return status;
            }
        }
    }
    return cluster->member_count > 0 ? STATUS_OK : STATUS_CORRUPT;
}

void dev_cluster_voters(const struct dev_cluster *cluster, struct buffer *out)
{
    const char *comma = "";

    for (size_t i = 0; i < cluster->member_count; i++) {
        if (cluster->members[i].role == DEV_CONTROLLER) {
            buffer_append_format(out, "%s%d@" DEV_HOST ":%u", comma, cluster->members[i].id, cluster->members[i].port);
            comma = ",";
        }
    }
}

void dev_cluster_addresses(const struct dev_cluster *cluster, enum dev_role role, struct buffer *out)
{
    const char *comma = "";

    for (size_t i = 0; i < cluster->member_count; i++) {
        if (cluster->members[i].role == role) {
            buffer_append_format(out, "%s" DEV_HOST ":%u", comma, cluster->members[i].port);
            comma = ",";
        }
    }
}

static void append_default(struct string extra, const char *key, int value, struct buffer *out)
{
    if (properties_find(extra, key).data == NULL) {
        buffer_append_format(out, "%s=%d\n", key, value);
    }
}

/* The pattern of the members' ports, elsewhere; a member without one is not worse off. */
static int http_port(const struct dev_member *member)
{
    return member->port > UINT16_MAX - HTTP_PORT_ABOVE ? member->port - HTTP_PORT_ABOVE
                                                       : member->port + HTTP_PORT_ABOVE;
}

void dev_member_properties(const struct dev_cluster *cluster, const struct dev_member *member, struct string extra,
                           struct buffer *out)
{
    const bool controller = member->role == DEV_CONTROLLER;
    const char *listener = controller ? "CONTROLLER" : cluster->secure ? "SASL_SSL" : "PLAINTEXT";

    buffer_append_format(out,
                         "# Written by millrace dev up; changes are kept until dev down --purge.\n"
                         "process.roles=%s\nnode.id=%d\ncluster.id=%s\n"
                         "listeners=%s://" DEV_HOST ":%u\nadvertised.listeners=%s://" DEV_HOST ":%u\n"
                         "controller.listener.names=CONTROLLER\ncontroller.quorum.voters=",
                         controller ? "controller" : "broker", member->id, cluster->cluster_id, listener, member->port,
                         listener, member->port);
    dev_cluster_voters(cluster, out);
    buffer_append_format(out, "\n%s=%s/data/%s-%d\n", controller ? "metadata.log.dir" : "log.dirs", cluster->directory,
                         dev_role_name(member->role), member->id);
    if (cluster->secure) {
        dev_secure_member_lines(cluster, extra, out);
    }
    if (!controller && properties_find(extra, "mirror.links.dir").data == NULL) {
        buffer_append_format(out, "mirror.links.dir=%s/links\n", cluster->directory);
    }
    append_default(extra, "http.port", http_port(member), out);
    if (cluster->secure) {
        dev_secure_access_lines(extra, out);
    } else {
        buffer_append(out, extra.data != NULL ? extra.data : "", extra.size);
    }
}

bool dev_member_process(const struct dev_cluster *cluster, const struct dev_member *member, struct process_id *id)
{
    char path[DEV_PATH_MAX];

    dev_member_path(cluster, member, ".pid", path);
    return process_file_read(path, id) == STATUS_OK && process_runs(*id);
}
