/* Values that several keys make together, and rules between keys, for both programs. */
#include "common/config/server_config.h"

#include "common/base/assert.h"
#include "common/base/uuid.h"
#include "common/config/http_access.h"
#include "common/config/members.h"
#include "common/config/monitoring_config.h"
#include "common/config/sasl_config.h"
#include "common/config/store_config.h"
#include "common/config/tls_config.h"

/* For texts that the config's own reading has accepted already. */
static void must_parse(enum status status)
{
    ASSERT(status == STATUS_OK);
}

struct config_listener *server_config_listeners(const struct config *config, struct arena *arena, size_t *count)
{
    const struct config_entry *entry = config_find(config, STRING("listeners"));
    struct config_problem problem;
    struct config_listener *listeners;

    must_parse(config_listeners_parse(&entry->value, arena, &listeners, count, &problem));
    for (size_t i = 0; i < *count; i++) {
        must_parse(server_config_protocol(config, listeners[i].name, &listeners[i].protocol, &problem));
    }
    return listeners;
}

enum security_protocol *server_config_protocols(const struct config *config, struct arena *arena, size_t *count)
{
    const struct config_listener *listeners = server_config_listeners(config, arena, count);
    enum security_protocol *protocols = arena_need(arena, *count, sizeof(*protocols));

    for (size_t i = 0; i < *count; i++) {
        protocols[i] = listeners[i].protocol;
    }
    return protocols;
}

static bool listens_everywhere(struct string host)
{
    return host.size == 0 || string_is(host, "0.0.0.0") || string_is(host, "::");
}

struct config_listener *server_config_advertised(const struct config *config, struct arena *arena, size_t *count)
{
    const struct config_entry *entry = config_find(config, STRING("advertised.listeners"));
    struct config_listener *listeners = server_config_listeners(config, arena, count);
    struct config_listener *advertised;
    struct config_problem problem;
    size_t advertised_count;

    must_parse(config_listeners_parse(&entry->value, arena, &advertised, &advertised_count, &problem));
    for (size_t i = 0; i < *count; i++) {
        if (listens_everywhere(listeners[i].address.host)) {
            listeners[i].address.host = STRING("");
        }
        for (size_t k = 0; k < advertised_count; k++) {
            if (string_equal(listeners[i].name, advertised[k].name)) {
                listeners[i].address = advertised[k].address;
            }
        }
    }
    return listeners;
}

struct config_voter *server_config_voters(const struct config *config, struct arena *arena, size_t *count)
{
    const struct config_entry *entry = config_find(config, STRING("controller.quorum.voters"));
    struct config_problem problem;
    struct config_voter *voters;

    must_parse(config_voters_parse(&entry->value, arena, &voters, count, &problem));
    return voters;
}

struct config_address *server_config_controllers(const struct config *config, struct arena *arena, size_t *count)
{
    const struct config_entry *entry = config_find(config, STRING("controller.quorum.bootstrap.servers"));
    struct config_problem problem;
    struct config_address *addresses;
    struct config_voter *voters;

    must_parse(config_addresses_parse(&entry->value, arena, &addresses, count, &problem));
    if (*count > 0) {
        return addresses;
    }
    voters = server_config_voters(config, arena, count);
    addresses = arena_need(arena, *count, sizeof(*addresses));
    for (size_t i = 0; i < *count; i++) {
        addresses[i] = voters[i].address;
    }
    return addresses;
}

uint32_t server_config_connections_per_address(const struct config *config)
{
    const int32_t limit = config_int32(config, "max.connections.per.ip");

    return limit == INT32_MAX ? UINT32_MAX : (uint32_t)limit;
}

struct listener_options server_config_sockets(const struct config *config)
{
    return (struct listener_options){
        .backlog = config_int32(config, "socket.listen.backlog.size"),
        .receive_buffer_bytes = config_int32(config, "socket.receive.buffer.bytes"),
        .send_buffer_bytes = config_int32(config, "socket.send.buffer.bytes"),
    };
}

/* process.roles may only name the program's own role: both in one process is Kafka's combined mode. */
static enum status check_roles(const struct config *config, const char *role, struct config_problem *problem)
{
    size_t count;
    const struct string *roles = config_list(config, "process.roles", &count);

    if (count == 0 || (count == 1 && string_is(roles[0], role))) {
        return STATUS_OK;
    }
    return config_invalid(problem,
                          "process.roles: this program is a %s only; run controllers as millrace-controller and "
                          "storage nodes as millrace-node, or both from one file with millrace server", role);
}

/* Every listener needs a protocol. */
static bool check_protocols(struct config *config, struct arena *arena)
{
    const struct config_entry *entry = config_find(config, STRING("listeners"));
    struct config_problem problem;
    struct config_listener *listeners;
    enum security_protocol protocol;
    bool has_controllers = false;
    bool valid = true;
    size_t count;

    if (entry->refused || config_is_refused(config, "listener.security.protocol.map") ||
        config_is_refused(config, "controller.listener.names")) {
        return false;
    }
    must_parse(config_listeners_parse(&entry->value, arena, &listeners, &count, &problem));
    if (count == 0) {
        config_problem_set(&problem, "listeners: at least one listener is required");
        return config_passes(config, STATUS_INVALID, &problem);
    }
    for (size_t i = 0; i < count; i++) {
        const enum status status = server_config_protocol(config, listeners[i].name, &protocol, &problem);

        valid = config_passes(config, status, &problem) && valid;
        has_controllers = has_controllers || string_equal(listeners[i].name, server_config_controller_listener(config));
    }
    if (has_controllers) {
        return valid;
    }
    return config_passes(config, server_config_check_controller_protocol(config, &protocol, &problem), &problem) &&
           valid;
}

static enum status check_advertised(const struct config *config, struct arena *arena, struct config_problem *problem)
{
    const struct config_entry *entry = config_find(config, STRING("advertised.listeners"));
    size_t listener_count;
    size_t count;
    const struct config_listener *listeners = server_config_listeners(config, arena, &listener_count);
    struct config_listener *advertised;

    must_parse(config_listeners_parse(&entry->value, arena, &advertised, &count, problem));
    for (size_t i = 0; i < count; i++) {
        bool known = false;

        for (size_t k = 0; k < listener_count; k++) {
            known = known || string_equal(listeners[k].name, advertised[i].name);
        }
        if (!known) {
            return config_invalid(problem, "advertised.listeners: %.*s is not one of the listeners",
                                  STRING_ARGS(advertised[i].name));
        }
        /* An empty host stands for the machine's name, as in Kafka. */
        if ((advertised[i].address.host.size > 0 && listens_everywhere(advertised[i].address.host)) ||
            advertised[i].address.port == 0) {
            return config_invalid(problem,
                                  "advertised.listeners: %.*s needs a host and a port that clients can connect to",
                                  STRING_ARGS(advertised[i].name));
        }
    }
    return STATUS_OK;
}

static enum status check_controllers(const struct config *config, struct arena *arena, struct config_problem *problem)
{
    size_t count;

    (void)server_config_controllers(config, arena, &count);
    if (count > 0 || config_is_refused(config, "controller.quorum.voters") ||
        config_is_refused(config, "controller.quorum.bootstrap.servers")) {
        return STATUS_OK;
    }
    return config_invalid(problem,
                          "controller.quorum.voters is required: list the controllers, for example "
                          "1@host:9093,2@host:9093,3@host:9093");
}

static enum status check_cluster_id(const struct config *config, struct config_problem *problem)
{
    const char *cluster_id = config_string(config, "cluster.id");
    struct uuid parsed;

    if (cluster_id == NULL || uuid_parse(string_of(cluster_id), &parsed) == STATUS_OK) {
        return STATUS_OK;
    }
    return config_invalid(problem, "cluster.id: \"%s\" is not 22 characters of URL-safe base64", cluster_id);
}

bool server_config_check(struct config *config, struct arena *arena, const char *role)
{
    struct config_problem problem;
    bool has_listeners;

    (void)config_passes(config, check_roles(config, role, &problem), &problem);
    has_listeners = check_protocols(config, arena);
    if (has_listeners) {
        http_access_derive_defaults(config, arena);
        (void)config_passes(config, sasl_config_check(config, arena, &problem), &problem);
        tls_config_check_rules(config, arena);
        (void)config_passes(config, monitoring_config_check(config, arena, &problem), &problem);
        (void)config_passes(config, members_check(config, &problem), &problem);
        (void)config_passes(config, check_advertised(config, arena, &problem), &problem);
    }
    (void)config_passes(config, check_controllers(config, arena, &problem), &problem);
    (void)config_passes(config, check_cluster_id(config, &problem), &problem);
    store_config_check(config, arena);
    if (has_listeners && config_keys_disk(config) != NULL) {
        tls_config_check(config, config_keys_disk(config), arena);
    }
    return has_listeners;
}
