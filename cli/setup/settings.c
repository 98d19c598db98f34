/* The servers' properties files: see setup.h. A new server gets a copy of the first such server's file, so that it has
 * the team's edits and the members' present password. */
#include "cli/client/profiles.h"
#include "cli/setup/setup.h"
#include "cli/text/text.h"
#include "common/base/assert.h"
#include "common/base/url.h"
#include "common/base/uuid.h"
#include "common/config/properties.h"
#include "common/runtime/runtime.h"

#define CREDENTIALS_FILE "s3.credentials"

const char *setup_property(struct setup *setup, const char *text, const char *key)
{
    struct property_options all;
    struct config_problem problem;
    const char *value = NULL;

    property_options_init(&all);
    if (text != NULL && property_options_add_text(&all, "", bytes_of_string(string_of(text)), &problem) == STATUS_OK) {
        value = arena_copy_string(&setup->arena, string_of(property_options_get(&all, key))).data;
    }
    property_options_deinit(&all);
    return value;
}

int32_t setup_number(struct setup *setup, const char *text, const char *key, int32_t otherwise)
{
    const char *value = setup_property(setup, text, key);
    int64_t number = -1;
    const bool valid = value != NULL && integer_parse(value, &number) && number >= 0;

    return valid && number <= INT32_MAX - SETUP_HOSTS_MAX ? (int32_t)number : otherwise;
}

void setup_set_property(struct setup *setup, const char **text, const char *key, const char *value)
{
    struct buffer out = {0};
    bool continued = false;
    bool dropped = false;

    ASSERT(*text != NULL);
    for (const char *line = *text; *line != '\0';) {
        const size_t size = strcspn(line, "\n");
        const size_t visible = strcspn(line, "\r\n");
        const char *name = line + strspn(line, " \t");

        dropped = continued ? dropped : string_is((struct string){name, strcspn(name, "=: \t\r\n")}, key);
        continued = visible > 0 && line[visible - 1] == '\\' && *name != '#';
        if (!dropped) {
            buffer_append_format(&out, "%.*s\n", (int)size, line);
        }
        line += size + (line[size] == '\n');
    }
    if (value != NULL) {
        profile_append_property(&out, key, value);
    }
    *text = setup_take_text(setup, &out);
}

static bool rack_has_controller(const struct setup *setup, const char *rack)
{
    for (const struct setup_host *host = setup->hosts; host < setup->hosts + setup->host_count; host++) {
        if (host->properties[SETUP_CONTROLLER] != NULL && string_equal(string_of(host->rack), string_of(rack))) {
            return true;
        }
    }
    return false;
}

/* The first host without a controller, if possible in a rack without one. NULL if all have one. */
static struct setup_host *next_controller_host(struct setup *setup)
{
    struct setup_host *first = NULL;

    for (struct setup_host *host = setup->hosts; host < setup->hosts + setup->host_count; host++) {
        if (!host->leaves && host->properties[SETUP_CONTROLLER] == NULL) {
            if (!rack_has_controller(setup, host->rack)) {
                return host;
            }
            first = first != NULL ? first : host;
        }
    }
    return first;
}

static uint64_t system_random(void *context UNUSED)
{
    uint64_t number;

    runtime_fill_random(&number, sizeof(number));
    return number;
}

static const char *new_cluster_id(struct setup *setup)
{
    char id[UUID_TEXT_SIZE + 1];

    return SETUP_TEXT(setup, "%s", uuid_format(uuid_random(system_random, NULL), id));
}

static void create_settings(struct setup *setup, struct string password, struct string metrics_password)
{
    struct setup_host *controllers[SETUP_CONTROLLERS];
    /* Two controllers would survive no more failures than one. */
    const size_t count = setup->host_count >= SETUP_CONTROLLERS ? SETUP_CONTROLLERS : 1;
    const char *voters = "";
    size_t racks = 0;

    for (size_t i = 0; i < count; i++) {
        controllers[i] = next_controller_host(setup);
        ASSERT(controllers[i] != NULL);
        racks += !rack_has_controller(setup, controllers[i]->rack);
        controllers[i]->properties[SETUP_CONTROLLER] = ""; /* the text needs all voters */
        voters = SETUP_TEXT(setup, "%s%s%d@%s:9093", voters, i > 0 ? "," : "", controllers[i]->id,
                            controllers[i]->name);
    }
    if (racks < SETUP_CONTROLLERS) {
        cli_note("warning: with fewer than three racks, the loss of one can stop the cluster");
    }
    const char *shared = SETUP_TEXT(
        setup,
        "cluster.name=%s\ncluster.id=%s\ncontroller.quorum.voters=%s\n"
        "listener.security.protocol.map=CONTROLLER:SASL_SSL,CLIENTS:SASL_SSL\n"
        "ssl.keystore.location=/etc/millrace/server.pem\nssl.truststore.location=/etc/millrace/authority.pem\n"
        "sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username=\"member\" "
        "password=\"%.*s\";\n"
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\nsuper.users=User:admin\n"
        "http.host=0.0.0.0\nhttp.metrics.password=%.*s\n",
        setup->new_name, new_cluster_id(setup), voters, STRING_ARGS(password), STRING_ARGS(metrics_password));

    for (size_t i = 0; i < count; i++) {
        controllers[i]->properties[SETUP_CONTROLLER] =
            SETUP_TEXT(setup,
                       "%shttp.port=%d\nmetadata.log.dir=/var/lib/millrace/controller\nlisteners=CONTROLLER://:9093\n"
                       "advertised.listeners=CONTROLLER://%s:9093\nnode.id=%d\n",
                       shared, SETUP_CONTROLLER_HTTP_PORT, controllers[i]->name, controllers[i]->id);
    }
    setup->hosts->properties[SETUP_NODE] =
        SETUP_TEXT(setup,
                   "%shttp.port=%d\nlog.dirs=/var/lib/millrace/node\nlisteners=CLIENTS://:9092\n"
                   "advertised.listeners=CLIENTS://%s:9092\n",
                   shared, SETUP_NODE_HTTP_PORT, setup->hosts->name);
}

/* Moves each listener that names the model to `host`. */
static void move_listeners(struct setup *setup, const struct setup_host *model, struct setup_host *host,
                           enum setup_role role, const char *key)
{
    const char *rest = setup_property(setup, host->properties[role], key);
    const char *old = SETUP_TEXT(setup, "://%s:", model->name);
    const char *moved = "";

    if (rest == NULL) {
        return;
    }
    for (const char *at = strstr(rest, "://"); at != NULL; at = strstr(at + 1, "://")) {
        if (strncmp(at, old, strlen(old)) == 0) {
            moved = SETUP_TEXT(setup, "%s%.*s://%s:", moved, (int)(at - rest), rest, host->name);
            rest = at + strlen(old);
        } else if (at[3] != ':' && !string_starts_with(string_of(at), STRING("://0.0.0.0:"))) {
            cli_note("warning: check %s in hosts/%s/%s.properties: it has an address from the file of %s", key,
                     host->name, SETUP_ROLE_NAMES[role], model->name);
        }
    }
    setup_set_property(setup, &host->properties[role], key, SETUP_TEXT(setup, "%s%s", moved, rest));
}

static void copy_server(struct setup *setup, const struct setup_host *model, struct setup_host *host,
                        enum setup_role role, int32_t id)
{
    host->properties[role] = model->added ? model->properties[role] : model->before[role];
    move_listeners(setup, model, host, role, "listeners");
    move_listeners(setup, model, host, role, "advertised.listeners");
    move_listeners(setup, model, host, role, "schema.registry.listener");
    setup_set_property(setup, &host->properties[role], "node.id", SETUP_TEXT(setup, "%d", id));
    if (role == SETUP_NODE) {
        setup_set_property(setup, &host->properties[role], "broker.rack", host->rack);
    }
}

/* The host's own id, unless a controller that was set up by hand has it. */
static int32_t new_controller_id(struct setup *setup, const struct setup_host *host)
{
    for (size_t i = 0; i < setup->old_count; i++) {
        if (setup_number(setup, setup->hosts[i].before[SETUP_CONTROLLER], "node.id", -1) == host->id) {
            return ++setup->last_id;
        }
    }
    return host->id;
}

/* Gives other hosts the controllers of those that leave. A successor takes its predecessor's in any case; otherwise
 * the aim is an odd number, because one more survives no more failures. */
static void move_controllers(struct setup *setup)
{
    const struct setup_host *model = setup_model(setup, SETUP_CONTROLLER);
    const bool replaces = setup->change == SETUP_REPLACE;
    size_t before = 0;
    size_t hosts = 0;

    for (size_t i = 0; i < setup->host_count; i++) {
        before += setup->hosts[i].before[SETUP_CONTROLLER] != NULL;
        hosts += !setup->hosts[i].leaves;
    }
    size_t wanted = before < hosts ? before : hosts;

    wanted -= !replaces && wanted > 0 && wanted % 2 == 0;
    while (setup_count(setup, SETUP_CONTROLLER) < wanted) {
        struct setup_host *host = replaces ? &setup->hosts[setup->old_count] : next_controller_host(setup);

        ASSERT(model != NULL && host != NULL);
        if (rack_has_controller(setup, host->rack)) {
            cli_note("warning: %s gets a controller, but its rack has one already", host->name);
        }
        copy_server(setup, model, host, SETUP_CONTROLLER, new_controller_id(setup, host));
    }
    if (before > 2 && setup_count(setup, SETUP_CONTROLLER) <= 2) {
        cli_note("warning: with fewer than three controllers, the loss of one stops the cluster");
    }
}

static bool check_restore(struct setup *setup)
{
    const struct setup_host *model = setup_model(setup, SETUP_CONTROLLER);

    if (model == NULL || setup_property(setup, model->before[SETUP_CONTROLLER], "remote.storage.url") == NULL) {
        cli_error("the controllers' files in %s name no store to restore from", setup->folder);
        cli_hint("if the cluster had one, add it first: millrace generate cluster --store URL");
        return false;
    }
    const int32_t replicas = setup_number(setup, model->before[SETUP_CONTROLLER], "default.replication.factor", 1);

    if (setup_count(setup, SETUP_NODE) < (size_t)replicas) {
        cli_note("warning: new topics need more nodes, because the files keep default.replication.factor=%d", replicas);
    }
    return true;
}

static void add_node_options(struct setup *setup, const char **text)
{
    const struct arguments *arguments = &setup->cli->arguments;

    if ((arguments_has(arguments, "no-auto-create") || setup->old_count == 0) &&
        !string_is(string_of(setup_property(setup, *text, "auto.create.topics.enable")), "false")) {
        setup_set_property(setup, text, "auto.create.topics.enable", "false");
    }
    /* A team's own address stays. */
    if (arguments_has(arguments, "registry") &&
        string_of(setup_property(setup, *text, "schema.registry.listener")).size == 0) {
        setup_set_property(setup, text, "schema.registry.listener", "https://:8081");
    }
}

static bool check_store_options(const struct arguments *arguments)
{
    const char *url = arguments_value(arguments, "store");
    const char *endpoint = arguments_value(arguments, "store-endpoint");
    const struct url store = url_parse(url);
    const struct url server = url_parse(endpoint);
    const bool s3 = url_has_scheme(store, "s3") && store.authority.size > 0;
    const bool folder = url_has_scheme(store, "file") && store.authority.size == 0 && store.path.size > 1;

    if (url != NULL && !s3 && !folder) {
        cli_error("--store: \"%s\" is neither s3://BUCKET[/PREFIX] nor file:///PATH", url);
    } else if (!s3 && (endpoint != NULL || arguments_has(arguments, "store-region") ||
                       arguments_has(arguments, "store-credentials"))) {
        cli_error("--store-endpoint, --store-region and --store-credentials need --store s3://BUCKET");
    } else if (endpoint != NULL && (!url_is_http(server) || server.authority.size == 0)) {
        cli_error("--store-endpoint: \"%s\" is not https://HOST[:PORT]", endpoint);
    } else {
        return true;
    }
    return false;
}

/* Adds the settings that the file lacks. A different store would strand the uploaded records, so none is replaced. */
static bool add_store(struct setup *setup, const char *file, const char **text)
{
    const struct arguments *arguments = &setup->cli->arguments;
    const char *const settings[][2] = {
        {"remote.storage.url", arguments_value(arguments, "store")},
        {"remote.storage.s3.endpoint", arguments_value(arguments, "store-endpoint")},
        {"remote.storage.s3.region", arguments_value(arguments, "store-region")},
        {"remote.storage.s3.credentials.file",
         arguments_has(arguments, "store-credentials") ? "/etc/millrace/" CREDENTIALS_FILE : NULL},
    };

    for (size_t i = 0; i < ARRAY_COUNT(settings); i++) {
        const char *present = setup_property(setup, *text, settings[i][0]);

        if (settings[i][1] != NULL && present == NULL) {
            setup_set_property(setup, text, settings[i][0], settings[i][1]);
        } else if (settings[i][1] != NULL && strcmp(present, settings[i][1]) != 0) {
            cli_error("%s already has %s=%s; to change it, edit the hosts' files", file, settings[i][0], present);
            return false;
        }
    }
    return true;
}

static bool plan_credentials(struct setup *setup, const struct setup_host *model)
{
    const char *path = arguments_value(&setup->cli->arguments, "store-credentials");
    const char *text = NULL;

    if (path != NULL ? !setup_read_path(setup, path, true, &text)
                     : !setup_read(setup, SETUP_TEXT(setup, "hosts/%s/" CREDENTIALS_FILE, model->name), false, &text)) {
        return false;
    }
    if (path != NULL && (!strcasestr(text, "aws_access_key_id") || !strcasestr(text, "aws_secret_access_key"))) {
        cli_error("%s needs the lines [default], aws_access_key_id=KEY and aws_secret_access_key=SECRET", path);
        return false;
    }
    for (size_t i = path != NULL ? 0 : setup->old_count; text != NULL && i < setup->host_count; i++) {
        const char *file = SETUP_TEXT(setup, "hosts/%s/" CREDENTIALS_FILE, setup->hosts[i].name);
        const char *present = NULL;

        if (setup->hosts[i].leaves) {
            continue;
        }
        if (!setup_read(setup, file, false, &present)) {
            return false;
        }
        if (present != NULL && strcmp(present, text) != 0) {
            cli_error("%s has other credentials; to replace them, first remove hosts/*/" CREDENTIALS_FILE, file);
            return false;
        }
        setup_plan(setup, file, text);
    }
    return true;
}

/* `cluster_id` is the new one of a restored cluster, or NULL. */
static bool plan_server(struct setup *setup, struct setup_host *host, enum setup_role role, const char *cluster_id)
{
    const char *file = SETUP_TEXT(setup, "hosts/%s/%s.properties", host->name, SETUP_ROLE_NAMES[role]);
    const char **text = &host->properties[role];
    const char *without_options = *text;

    if (!add_store(setup, file, text)) {
        return false;
    }
    if (role == SETUP_NODE) {
        add_node_options(setup, text);
    }
    /* A team's own path stays. A host's two servers need different files. */
    if (arguments_has(&setup->cli->arguments, "audit-log") &&
        string_of(setup_property(setup, *text, "audit.log.file")).size == 0) {
        setup_set_property(setup, text, "audit.log.file",
                           SETUP_TEXT(setup, "/var/log/millrace/%s-audit.log", SETUP_ROLE_NAMES[role]));
    }
    host->restarts[role] |= *text != without_options;
    if (cluster_id != NULL) {
        setup_set_property(setup, text, "cluster.id", cluster_id);
    }
    setup_plan(setup, file, *text);
    return true;
}

bool setup_plan_settings(struct setup *setup)
{
    const char *password = NULL;
    const char *metrics_password = NULL;

    if (!check_store_options(&setup->cli->arguments) ||
        (setup->old_count == 0 && (!setup_read(setup, "member.password", true, &password) ||
                                   !setup_read(setup, "prometheus.password", true, &metrics_password)))) {
        return false;
    }
    if (password != NULL) {
        create_settings(setup, properties_trim(string_of(password)), properties_trim(string_of(metrics_password)));
    }
    const struct setup_host *model = setup->old_count > 0 ? setup_model(setup, SETUP_NODE) : setup->hosts;
    const char *cluster_id = setup->change == SETUP_RESTORE ? new_cluster_id(setup) : NULL;

    for (struct setup_host *host = setup->hosts + setup->old_count; host < setup->hosts + setup->host_count; host++) {
        copy_server(setup, model, host, SETUP_NODE, host->id);
    }
    if (setup->change != SETUP_KEEP) {
        move_controllers(setup);
        setup_update_quorum(setup);
    }
    bool done = (setup->change != SETUP_RESTORE || check_restore(setup)) && plan_credentials(setup, model);

    for (struct setup_host *host = setup->hosts; host < setup->hosts + setup->host_count; host++) {
        for (enum setup_role role = 0; done && role < SETUP_ROLES; role++) {
            done = host->properties[role] == NULL || plan_server(setup, host, role, cluster_id);
        }
    }
    return done;
}
