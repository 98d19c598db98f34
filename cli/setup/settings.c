/* The servers' properties files: see setup.h. An added node gets a copy of the first node's file, so that it has the
 * team's edits and the members' present password. */
#include "cli/client/profiles.h"
#include "cli/setup/setup.h"
#include "cli/text/text.h"
#include "common/base/assert.h"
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

const struct setup_host *setup_first_node(const struct setup *setup)
{
    for (size_t i = 0; i < setup->host_count; i++) {
        if (setup->hosts[i].properties[SETUP_NODE] != NULL) {
            return &setup->hosts[i];
        }
    }
    return NULL;
}

/* Removes the key's lines, with their continuations, and appends a new one. */
static void set_property(struct setup *setup, const char **text, const char *key, const char *value)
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
    profile_append_property(&out, key, value);
    *text = setup_take_text(setup, &out);
}

/* Three hosts, in different racks as far as possible. Two controllers would survive no more failures than one. */
static size_t choose_controllers(struct setup *setup, struct setup_host *chosen[SETUP_CONTROLLERS])
{
    const size_t wanted = setup->host_count >= SETUP_CONTROLLERS ? SETUP_CONTROLLERS : 1;
    size_t count = 0;

    for (int pass = 0; pass < 2; pass++) {
        for (struct setup_host *host = setup->hosts; host < setup->hosts + setup->host_count; host++) {
            bool fits = count < wanted;

            for (size_t i = 0; i < count; i++) {
                fits = fits && chosen[i] != host && (pass > 0 || strcmp(chosen[i]->rack, host->rack) != 0);
            }
            if (fits) {
                chosen[count++] = host;
            }
        }
        if (pass == 0 && count < SETUP_CONTROLLERS) {
            cli_note("warning: with fewer than three racks, the loss of one can stop the cluster");
        }
    }
    return count;
}

static uint64_t system_random(void *context UNUSED)
{
    uint64_t number;

    runtime_fill_random(&number, sizeof(number));
    return number;
}

static void create_settings(struct setup *setup, struct string password)
{
    struct setup_host *controllers[SETUP_CONTROLLERS];
    const size_t count = choose_controllers(setup, controllers);
    const size_t replicas = setup->host_count < 3 ? setup->host_count : 3;
    const char *voters = "";
    char id[UUID_TEXT_SIZE + 1];

    for (size_t i = 0; i < count; i++) {
        voters = SETUP_TEXT(setup, "%s%s%d@%s:9093", voters, i > 0 ? "," : "", controllers[i]->id,
                            controllers[i]->name);
    }
    const char *shared = SETUP_TEXT(
        setup,
        "cluster.name=%s\ncluster.id=%s\ncontroller.quorum.voters=%s\n"
        "default.replication.factor=%zu\nmin.insync.replicas=%d\n"
        "listener.security.protocol.map=CONTROLLER:SASL_SSL,CLIENTS:SASL_SSL\n"
        "ssl.keystore.location=/etc/millrace/server.pem\nssl.truststore.location=/etc/millrace/authority.pem\n"
        "sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username=\"member\" "
        "password=\"%.*s\";\n"
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\nsuper.users=User:admin\n"
        "http.host=0.0.0.0\nhttp.ssl.enable=true\nhttp.authentication=basic\n",
        setup->new_name, uuid_format(uuid_random(system_random, NULL), id), voters, replicas, replicas == 3 ? 2 : 1,
        STRING_ARGS(password));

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
                           const char *key)
{
    const char *rest = setup_property(setup, model->properties[SETUP_NODE], key);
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
            cli_note("warning: check %s in hosts/%s/node.properties: it has an address from the file of %s", key,
                     host->name, model->name);
        }
    }
    set_property(setup, &host->properties[SETUP_NODE], key, SETUP_TEXT(setup, "%s%s", moved, rest));
}

static void copy_node(struct setup *setup, const struct setup_host *model, struct setup_host *host)
{
    host->properties[SETUP_NODE] = model->properties[SETUP_NODE];
    move_listeners(setup, model, host, "listeners");
    move_listeners(setup, model, host, "advertised.listeners");
    move_listeners(setup, model, host, "schema.registry.listener");
    set_property(setup, &host->properties[SETUP_NODE], "node.id", SETUP_TEXT(setup, "%d", host->id));
    set_property(setup, &host->properties[SETUP_NODE], "broker.rack", host->rack);
}

/* Whether `text` is the prefix and then something more. */
static bool has_scheme(const char *text, const char *prefix)
{
    return string_starts_with(string_of(text), string_of(prefix)) && strlen(text) > strlen(prefix);
}

static bool check_store_options(const struct arguments *arguments)
{
    const char *url = arguments_value(arguments, "store");
    const char *endpoint = arguments_value(arguments, "store-endpoint");
    const bool s3 = url != NULL && has_scheme(url, "s3://");

    if (url != NULL && !s3 && !has_scheme(url, "file:///")) {
        cli_error("--store: \"%s\" is neither s3://BUCKET[/PREFIX] nor file:///PATH", url);
    } else if (!s3 && (endpoint != NULL || arguments_has(arguments, "store-region") ||
                       arguments_has(arguments, "store-credentials"))) {
        cli_error("--store-endpoint, --store-region and --store-credentials need --store s3://BUCKET");
    } else if (endpoint != NULL && !has_scheme(endpoint, "https://") && !has_scheme(endpoint, "http://")) {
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

    if (settings[0][1] != NULL && setup_property(setup, *text, settings[0][0]) == NULL) {
        set_property(setup, text, "log.remote.backup.enable", "true");
    }
    for (size_t i = 0; i < ARRAY_COUNT(settings); i++) {
        const char *present = setup_property(setup, *text, settings[i][0]);

        if (settings[i][1] != NULL && present == NULL) {
            set_property(setup, text, settings[i][0], settings[i][1]);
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

bool setup_plan_settings(struct setup *setup)
{
    const char *password = NULL;

    if (!check_store_options(&setup->cli->arguments) ||
        (setup->old_count == 0 && !setup_read(setup, "member.password", true, &password))) {
        return false;
    }
    if (password != NULL) {
        create_settings(setup, properties_trim(string_of(password)));
    }
    const struct setup_host *model = setup_first_node(setup);
    bool done = plan_credentials(setup, model);

    for (struct setup_host *host = setup->hosts; done && host < setup->hosts + setup->host_count; host++) {
        if (host->added) {
            copy_node(setup, model, host);
        }
        for (enum setup_role role = 0; done && role < SETUP_ROLES; role++) {
            const char *file = SETUP_TEXT(setup, "hosts/%s/%s.properties", host->name, SETUP_ROLE_NAMES[role]);

            if (host->properties[role] != NULL) {
                done = add_store(setup, file, &host->properties[role]);
                setup_plan(setup, file, host->properties[role]);
            }
        }
    }
    return done;
}
