/* See server_roles.h. */
#include "cli/server/server_roles.h"

#include "cli/server/server_addresses.h"
#include "cli/server/server_volume.h"
#include "common/base/assert.h"
#include "common/config/controller_config.h"
#include "common/config/members.h"
#include "common/config/node_config.h"

#include <strings.h>

#define VOTERS "controller.quorum.voters"
#define BOOTSTRAP_SERVERS "controller.quorum.bootstrap.servers"
#define CONTROLLER_PORT 9093
#define PROTOCOL_MAP "listener.security.protocol.map"
/* The default of the image apache/kafka. Several controllers cannot agree on a random id, and compose files omit it. */
#define CONTAINER_CLUSTER_ID "5L6g3nShT-eMCtK--X86sw"

struct division {
    struct server_settings *all;
    struct arena *arena;
    struct server_roles *roles;
    bool container;
    bool alone; /* no quorum is configured: this server's controller is the only one */
    bool failed; /* all values then count as null */
};

const char *server_role_name(enum server_role role)
{
    return role == SERVER_NODE ? "node" : "controller";
}

const struct config_schema *server_role_schema(enum server_role role)
{
    return role == SERVER_NODE ? node_config_schema() : controller_config_schema();
}

static bool is_given(const struct division *division, const char *key)
{
    return server_settings_has(division->all, key);
}

static void set(struct server_settings *settings, const char *key, const char *value)
{
    server_settings_set(settings, string_of(key), string_of(value));
}

static void set_default(const struct division *division, const char *key, const char *value)
{
    if (!is_given(division, key)) {
        set(division->all, key, value);
    }
}

/* The value of a node's key, or its default. An invalid value fails the division and is returned as null. */
static struct config_value value_of(struct division *division, const char *key)
{
    const struct config_definition *definition = server_key_find(node_config_schema(), key);
    const struct config_setting *given = is_given(division, key) ? server_settings_find(division->all, key) : NULL;
    struct config_value value = {.null = true};
    struct config_problem problem;

    if (division->failed) {
        return value;
    }
    if (given == NULL) {
        const enum status status =
            config_value_parse(definition, string_of(definition->standard), division->arena, &value, &problem);

        ASSERT(status == STATUS_OK);
    } else if (config_setting_parse(given, definition, division->arena, &value, &problem) != STATUS_OK) {
        config_setting_locate(given, &problem);
        server_settings_fail(division->all, "%s", problem.text);
        division->failed = true;
        value = (struct config_value){.null = true};
    }
    return value;
}

static struct config_listener *listeners_of(struct division *division, const char *key, size_t *count)
{
    const struct config_value value = value_of(division, key);
    struct config_listener *listeners;
    struct config_problem problem;
    const enum status status = config_listeners_parse(&value, division->arena, &listeners, count, &problem);

    ASSERT(status == STATUS_OK); /* the key's own check has parsed them */
    return listeners;
}

static const char *with_item(const struct division *division, const char *list, const char *item)
{
    return arena_format(division->arena, "%s%s%s", list, list[0] != '\0' ? "," : "", item).data;
}

/* A file for ZooKeeper breaks several rules, so its real problem is reported first. With process.roles, Kafka ignores
 * what is left of ZooKeeper's settings, except the one that asks for a migration. */
static void check_zookeeper(struct division *division)
{
    struct server_settings *all = division->all;
    const char *ignored = "";

    if (is_given(division, "zookeeper.connect") && !is_given(division, "process.roles")) {
        server_settings_fail(all, "zookeeper.connect: ZooKeeper is not supported: for a single broker, remove this "
                                  "setting; for several, replace it by process.roles and " VOTERS);
        division->failed = true;
    }
    for (size_t i = all->count; i-- > 0;) {
        const char *key = all->items[i].name;

        if (strncmp(key, "zookeeper.", strlen("zookeeper.")) == 0 &&
            strcmp(key, "zookeeper.metadata.migration.enable") != 0) {
            ignored = with_item(division, ignored, key);
            server_settings_unset(all, key);
        }
    }
    if (ignored[0] != '\0' && !division->failed) {
        server_settings_note(all, arena_format(division->arena, "ignored settings for ZooKeeper: %s", ignored));
    }
}

static void choose_roles(struct division *division)
{
    division->alone = !is_given(division, VOTERS) && !is_given(division, BOOTSTRAP_SERVERS);
    if (division->alone) {
        set_default(division, "process.roles", "broker,controller");
    }
    const struct config_value roles = value_of(division, "process.roles");

    division->roles->runs[SERVER_CONTROLLER] = config_value_has(&roles, STRING("controller"));
    division->roles->runs[SERVER_NODE] = config_value_has(&roles, STRING("broker"));
    if (roles.item_count == 0 && !division->failed) {
        server_settings_fail(division->all, "process.roles is required: broker, controller or broker,controller");
        division->failed = true;
    }
    if (roles.item_count == 0) {
        division->roles->runs[SERVER_CONTROLLER] = division->roles->runs[SERVER_NODE] = true;
    }
}

static void complete_identity(struct division *division)
{
    const struct config_value voters = value_of(division, VOTERS);
    const char *given = server_settings_get(division->all, "cluster.id");
    char id[UUID_TEXT_SIZE + 1];

    if (!is_given(division, "node.id") && is_given(division, "broker.id")) {
        set(division->all, "node.id", value_of(division, "broker.id").text.data);
    } else if (division->alone) {
        set_default(division, "node.id", "1");
    }
    if (!value_of(division, "cluster.id").null && strcmp(given, server_cluster_id_of(given, id)) != 0) {
        server_settings_note(division->all,
                             arena_format(division->arena, "clients see the cluster id \"%s\" as %s", given, id));
        set(division->all, "cluster.id", id);
    }
    if (division->container && division->roles->runs[SERVER_CONTROLLER] && voters.item_count > 1) {
        set_default(division, "cluster.id", CONTAINER_CLUSTER_ID);
    }
}

static const char *address_text(const struct division *division, struct config_address address)
{
    const bool v6 = strchr(address.host.data, ':') != NULL;

    return arena_format(division->arena, v6 ? "[%s]:%u" : "%s:%u", address.host.data, address.port).data;
}

/* Without `listeners`, a node listens on every interface at the ports that it advertises. No other machine can use a
 * listener that advertises loopback, so that one stays on loopback. In a container, however, the engine forwards the
 * host's loopback to another interface. */
static void complete_node_listeners(struct division *division)
{
    const char *list = "";
    size_t count;

    if (is_given(division, "listeners") || !division->roles->runs[SERVER_NODE]) {
        return;
    }
    if (division->container && division->alone) {
        set_default(division, "advertised.listeners", "PLAINTEXT://localhost:9092");
    }
    const struct config_listener *advertised = listeners_of(division, "advertised.listeners", &count);

    for (size_t i = 0; i < count; i++) {
        const bool local = !division->container && members_host_is_loopback(advertised[i].address.host);
        const struct config_address address = {local ? advertised[i].address.host : STRING(""),
                                               advertised[i].address.port};
        const struct string item =
            arena_format(division->arena, "%s://%s", advertised[i].name.data, address_text(division, address));

        list = with_item(division, list, item.data);
    }
    set(division->all, "listeners",
        count > 0 ? list : division->container ? "PLAINTEXT://:9092" : "PLAINTEXT://localhost:9092");
}

/* Where a controller without a listener of its own listens: at its address among the voters, if it has one. */
static struct config_address default_controller_address(struct division *division,
                                                        const struct config_listener *listeners, size_t count)
{
    const struct config_value list = value_of(division, VOTERS);
    const struct config_value id = value_of(division, "node.id");
    struct config_address address = {STRING("localhost"), CONTROLLER_PORT};
    struct config_problem problem;
    struct config_voter *voters;
    size_t voter_count;
    const enum status status = config_voters_parse(&list, division->arena, &voters, &voter_count, &problem);

    ASSERT(status == STATUS_OK);
    for (size_t i = 0; i < count * count; i++) {
        address.port = (uint16_t)(address.port + (listeners[i % count].address.port == address.port));
    }
    for (size_t i = 0; i < voter_count; i++) {
        address = voters[i].id == id.integer ? voters[i].address : address;
    }
    if (division->container && !division->alone) {
        address.host = STRING("");
    }
    return address;
}

/* The map of a file for one broker does not know the listener that the launcher adds. If the map secures any listener,
 * the user must choose this one's protocol too. */
static void map_added_listener(struct division *division, struct string name)
{
    const struct config_value map = value_of(division, PROTOCOL_MAP);
    bool wanted = is_given(division, PROTOCOL_MAP);

    for (size_t i = 0; i < map.item_count && wanted; i++) {
        const char *item = map.items[i].data;
        const char *colon = strchr(item, ':');

        wanted = colon != NULL && strcasecmp(colon + 1, "PLAINTEXT") == 0 &&
                 !((size_t)(colon - item) == name.size && strncasecmp(item, name.data, name.size) == 0);
    }
    if (wanted) {
        set(division->all, PROTOCOL_MAP,
            with_item(division, server_settings_get(division->all, PROTOCOL_MAP),
                      arena_format(division->arena, "%s:PLAINTEXT", name.data).data));
    }
}

/* Kafka's own files name the only controller in BOOTSTRAP_SERVERS, and leave the rest to `kafka-storage format
 * --standalone`. A controller that names nobody but itself there has no quorum to join. One without a node may be
 * waiting for a restore, however, so it must name itself by loopback. */
static void complete_standalone(struct division *division, struct config_address own)
{
    const struct config_value servers = value_of(division, BOOTSTRAP_SERVERS);
    const struct string hosts[] = {STRING("localhost"), STRING("127.0.0.1"), own.host};
    const size_t loopbacks = ARRAY_COUNT(hosts) - 1;
    size_t count;
    const struct config_listener *advertised = listeners_of(division, "advertised.listeners", &count);
    const size_t end = division->roles->runs[SERVER_NODE] ? ARRAY_COUNT(hosts) + count : loopbacks;
    const size_t first = server_address_has_loopback(own) ? 0 : loopbacks;

    for (size_t i = first; i < end && servers.item_count == 1 && !is_given(division, VOTERS); i++) {
        const struct config_address address = {
            i < ARRAY_COUNT(hosts) ? hosts[i] : advertised[i - ARRAY_COUNT(hosts)].address.host, own.port};

        if (string_is(servers.items[0], address_text(division, address))) {
            set(division->all, VOTERS,
                arena_format(division->arena, "%d@%s", (int)value_of(division, "node.id").integer,
                             servers.items[0].data).data);
        }
    }
}

static void complete_controller_listener(struct division *division)
{
    const struct config_value names = value_of(division, "controller.listener.names");
    const struct string name = names.item_count > 0 ? names.items[0] : STRING("CONTROLLER");
    const bool any = is_given(division, "listeners");
    size_t count = 0;
    const struct config_listener *listeners = any ? listeners_of(division, "listeners", &count) : NULL;
    struct config_address address = default_controller_address(division, listeners, count);
    bool found = false;

    for (size_t i = 0; i < count && !found; i++) {
        found = string_equal(listeners[i].name, name);
        address = found ? listeners[i].address : address;
    }
    if (division->failed) {
        return;
    }
    if (!found && (!any || division->roles->runs[SERVER_NODE])) {
        const struct string item = arena_format(division->arena, "%s://%s", name.data, address_text(division, address));

        set(division->all, "listeners",
            with_item(division, any ? server_settings_get(division->all, "listeners") : "", item.data));
        if (division->alone) {
            map_added_listener(division, name);
        }
    }
    complete_standalone(division, address);
    if (division->alone && !division->failed) {
        if (address.host.size == 0 || string_is(address.host, "0.0.0.0") || string_is(address.host, "::")) {
            address.host = STRING("localhost");
        }
        set(division->all, VOTERS,
            arena_format(division->arena, "%d@%s", (int)value_of(division, "node.id").integer,
                         address_text(division, address)).data);
    }
}

/* A key that neither program defines goes to one that runs, which warns of it or refuses it. */
static void distribute_keys(const struct division *division)
{
    struct server_roles *roles = division->roles;

    for (size_t i = 0; i < division->all->count; i++) {
        const struct config_setting *item = &division->all->items[i];
        const bool per_listener = strncmp(item->name, "listener.name.", strlen("listener.name.")) == 0;
        bool defined = false;
        bool used = false;

        for (enum server_role role = 0; role < SERVER_ROLES; role++) {
            const bool takes = per_listener || server_key_find(server_role_schema(role), item->name) != NULL;

            if (takes && roles->runs[role]) {
                server_settings_give(&roles->settings[role], *item);
                used = true;
            }
            defined = defined || takes;
        }
        if (!defined) {
            server_settings_give(&roles->settings[roles->runs[SERVER_NODE] ? SERVER_NODE : SERVER_CONTROLLER], *item);
        } else if (!used) {
            roles->unused = with_item(division, roles->unused, item->name);
        }
    }
}

/* The controller gets the listeners of controller.listener.names, and the node gets the others. */
static void divide_listeners(struct division *division, const char *key)
{
    const struct config_value names = value_of(division, "controller.listener.names");
    const struct config_value list = value_of(division, key);
    const char *lists[SERVER_ROLES] = {"", ""};
    size_t count;
    const struct config_listener *listeners = listeners_of(division, key, &count);

    for (size_t i = 0; i < count && i < list.item_count; i++) {
        const enum server_role role = config_value_has(&names, listeners[i].name) ? SERVER_CONTROLLER : SERVER_NODE;

        lists[role] = with_item(division, lists[role], list.items[i].data);
    }
    for (enum server_role role = 0; role < SERVER_ROLES; role++) {
        set(&division->roles->settings[role], key, lists[role]);
    }
}

/* Two processes can share neither a port nor a file. */
static void divide_resources(struct division *division)
{
    struct server_settings *settings = division->roles->settings;
    const int64_t port = value_of(division, "http.port").integer;
    const struct config_value audit = value_of(division, "audit.log.file");

    set(&settings[SERVER_CONTROLLER], "process.roles", "controller");
    set(&settings[SERVER_NODE], "process.roles", "broker");
    divide_listeners(division, "listeners");
    divide_listeners(division, "advertised.listeners");
    set(&settings[SERVER_CONTROLLER], "http.port",
        arena_format(division->arena, "%d", port > 0 ? (int)port + 1 : 0).data);
    if (!audit.null) {
        set(&settings[SERVER_CONTROLLER], "audit.log.file",
            arena_format(division->arena, "%s-controller", audit.text.data).data);
    }
}

static bool is_same_path(struct string a, struct string b)
{
    while (a.size > 1 && a.data[a.size - 1] == '/') {
        a.size--;
    }
    while (b.size > 1 && b.data[b.size - 1] == '/') {
        b.size--;
    }
    return string_equal(a, b);
}

/* Each program locks its directory and keeps its own meta.properties there, so the controller moves one level down.
 * In a container it always does, so that it finds its log again after process.roles has changed. */
static void place_metadata_log(struct division *division, bool both)
{
    const struct config_value dirs = value_of(division, "log.dirs");
    const struct string first = dirs.item_count > 0             ? dirs.items[0]
                                : is_given(division, "log.dir") ? value_of(division, "log.dir").text
                                                                : STRING_NULL;
    const struct string directory = is_given(division, "metadata.log.dir")
                                        ? string_of(server_settings_get(division->all, "metadata.log.dir"))
                                        : first;
    bool shared = is_same_path(directory, first);

    for (size_t i = 0; i < dirs.item_count; i++) {
        shared = shared || is_same_path(directory, dirs.items[i]);
    }
    division->roles->directory = directory.data;
    if (directory.data != NULL && shared && (both || division->container)) {
        set(&division->roles->settings[SERVER_CONTROLLER], "metadata.log.dir",
            arena_format(division->arena, "%s/controller", directory.data).data);
    }
}

void server_roles_divide(struct server_settings *all, bool container, struct server_roles *roles)
{
    struct division division = {.all = all, .arena = all->arena, .roles = roles, .container = container};

    *roles = (struct server_roles){.settings = {{.arena = all->arena}, {.arena = all->arena}}, .unused = ""};
    check_zookeeper(&division);
    choose_roles(&division);
    const bool both = roles->runs[SERVER_CONTROLLER] && roles->runs[SERVER_NODE];

    complete_identity(&division);
    complete_node_listeners(&division);
    if (roles->runs[SERVER_CONTROLLER]) {
        complete_controller_listener(&division);
    }
    if (roles->runs[SERVER_CONTROLLER] && !is_given(&division, VOTERS) && !division.failed) {
        server_settings_note(all, STRING("an empty controller can only join a running quorum: the first controllers "
                                         "of a cluster need " VOTERS));
    }
    if (container) {
        set_default(&division, "log.dir", CONTAINER_DATA);
        set_default(&division, "http.host", "0.0.0.0");
        set_default(&division, "http.port", roles->runs[SERVER_NODE] ? "9644" : "9645");
    }
    distribute_keys(&division);
    if (both && !division.failed) {
        divide_resources(&division);
    }
    place_metadata_log(&division, both);
}
