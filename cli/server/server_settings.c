/* See server_settings.h. The variables and their meanings are those of the image apache/kafka. */
#include "cli/server/server_settings.h"

#include "common/base/endian.h"
#include "common/base/hash.h"
#include "common/config/controller_config.h"
#include "common/config/node_config.h"
#include "common/config/properties.h"
#include "common/sasl/jaas.h"

#include <ctype.h>
#include <fnmatch.h>

#define SECRETS_DIRECTORY "/etc/kafka/secrets/"
#define JAAS_OPTION "-Djava.security.auth.login.config="
#define JAAS_SECTION "KafkaServer"
#define LISTENER_PREFIX "listener.name."

/* Patterns of NAME=value for the variables that have one of our prefixes and are no settings. */
static const char *const other_variables[] = {
    /* The JVM and Kafka's scripts. */
    "KAFKA_OPTS=*", "KAFKA_HEAP_OPTS=*", "KAFKA_JVM_*", "KAFKA_GC_*", "KAFKA_JMX_*", "KAFKA_LOG4J*", "KAFKA_TOOLS_*",
    "KAFKA_VERSION=*", "KAFKA_HOME=*",
    /* Bitnami's image; server_volume.c reads the cluster id. */
    "KAFKA_KRAFT_CLUSTER_ID=*", "KAFKA_ENABLE_KRAFT=yes", "KAFKA_ENABLE_KRAFT=true",
    /* The start script of the image. */
    "KAFKA_CREATE_TOPICS=*", "KAFKA_CREATE_TOPICS_SEPARATOR=*",
    /* The millrace command. */
    "MILLRACE_BOOTSTRAP=*", "MILLRACE_CONTROLLERS=*", "MILLRACE_PROFILE=*",
};

/* Patterns of the names that Kubernetes defines for each Service, such as one named kafka or kafka-zookeeper. */
static const char *const service_names[] = {"*_SERVICE_HOST", "*_SERVICE_PORT*", "*_PORT_[0-9]*"};

/* Variables that name a file in SECRETS_DIRECTORY, which is either a store or holds a password. */
static const struct secret_variable {
    const char *name;
    const char *key;
    bool password;
} secret_variables[] = {
    {"KAFKA_SSL_KEYSTORE_FILENAME", "ssl.keystore.location", false},
    {"KAFKA_SSL_TRUSTSTORE_FILENAME", "ssl.truststore.location", false},
    {"KAFKA_SSL_KEYSTORE_CREDENTIALS", "ssl.keystore.password", true},
    {"KAFKA_SSL_KEY_CREDENTIALS", "ssl.key.password", true},
    {"KAFKA_SSL_TRUSTSTORE_CREDENTIALS", "ssl.truststore.password", true},
};

static bool begins_with(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

static struct config_pair *find(const struct server_settings *settings, struct string key)
{
    for (size_t i = 0; i < settings->count; i++) {
        if (string_is(key, settings->items[i].key)) {
            return &settings->items[i];
        }
    }
    return NULL;
}

const char *server_settings_get(const struct server_settings *settings, const char *key)
{
    const struct config_pair *item = find(settings, string_of(key));

    return item != NULL ? item->value : NULL;
}

bool server_settings_has(const struct server_settings *settings, const char *key)
{
    const char *value = server_settings_get(settings, key);

    return value != NULL && value[0] != '\0';
}

void server_settings_set(struct server_settings *settings, struct string key, struct string value)
{
    struct config_pair *item = find(settings, key);

    if (item == NULL && settings->count == settings->capacity) {
        const struct config_pair *old = settings->items;

        settings->capacity = 2 * settings->capacity + 32;
        settings->items = arena_need(settings->arena, settings->capacity, sizeof(*old));
        if (old != NULL) {
            memcpy(settings->items, old, settings->count * sizeof(*old));
        }
    }
    if (item == NULL) {
        item = &settings->items[settings->count++];
        item->key = arena_copy_string(settings->arena, key).data;
    }
    item->value = value.size > 0 ? arena_copy_string(settings->arena, value).data : "";
}

void server_settings_unset(struct server_settings *settings, const char *key)
{
    struct config_pair *item = find(settings, string_of(key));

    if (item != NULL) {
        settings->count--;
        memmove(item, item + 1, (size_t)(settings->items + settings->count - item) * sizeof(*item));
    }
}

void server_settings_note(struct server_settings *settings, struct string line)
{
    const char *before = settings->notes != NULL ? settings->notes : "";

    settings->notes = arena_format(settings->arena, "%s%.*s\n", before, STRING_ARGS(line)).data;
}

const char *server_cluster_id_of(const char *text, char id[UUID_TEXT_SIZE + 1])
{
    const size_t size = strlen(text);
    const bool padded = size == UUID_TEXT_SIZE + 2 && strcmp(text + UUID_TEXT_SIZE, "==") == 0;
    struct uuid uuid;

    if (uuid_parse((struct string){text, padded ? UUID_TEXT_SIZE : size}, &uuid) != STATUS_OK) {
        const uint64_t hash = hash_bytes(text, size);

        store_u64(uuid.data, hash >> 1); /* the id must not begin with '-', which looks like an option */
        store_u64(uuid.data + sizeof(hash), hash_u64(~hash));
    }
    return uuid_format(uuid, id);
}

static void write_escaped(const char *text, const char *special, struct buffer *out)
{
    for (; *text != '\0'; text++) {
        if ((unsigned char)*text <= ' ' || strchr(special, *text) != NULL) {
            buffer_append_format(out, "\\u%04x", (unsigned)*text);
        } else {
            buffer_append(out, text, 1);
        }
    }
}

void server_settings_write(const struct server_settings *settings, struct buffer *out)
{
    for (size_t i = 0; i < settings->count; i++) {
        write_escaped(settings->items[i].key, "\\=:#!", out);
        buffer_append(out, "=", 1);
        write_escaped(settings->items[i].value, "\\", out);
        buffer_append(out, "\n", 1);
    }
}

const struct config_definition *server_key_find(const struct config_schema *schema, const char *key)
{
    const struct config_definition *found = NULL;

    for (size_t i = 0; i < CONFIG_TABLES_MAX && schema->tables[i] != NULL && found == NULL; i++) {
        found = config_definition_find(schema->tables[i]->rows, schema->tables[i]->count, string_of(key));
    }
    return found;
}

/* A listener's name has no dots, so those before the longest per-listener key were underscores. */
static void restore_listener_name(char *listener)
{
    for (const char *dot = strchr(listener, '.'); dot != NULL; dot = strchr(dot + 1, '.')) {
        const char *key = begins_with(dot + 1, "oauthbearer.sasl.") ? dot + 1 + strlen("oauthbearer.") : dot + 1;
        const struct config_definition *definition = server_key_find(node_config_schema(), key);

        if (definition != NULL && (definition->flags & CONFIG_FLAG_LISTENER) != 0) {
            for (char *at = listener; at < dot; at++) {
                *at = (char)(*at == '.' ? '_' : *at);
            }
            return;
        }
    }
}

/* "LOG_DIRS" gives "log.dirs". Two underscores stand for one, and three for a hyphen. */
static const char *key_of(const char *name, struct arena *arena)
{
    char *key = arena_need(arena, strlen(name) + 1, 1);

    for (size_t size = 0; *name != '\0'; size++) {
        const size_t marks = begins_with(name, "___") ? 3 : begins_with(name, "__") ? 2 : *name == '_' ? 1 : 0;

        key[size] = (char)(marks > 0 ? "._-"[marks - 1] : *name >= 'A' && *name <= 'Z' ? *name + ('a' - 'A') : *name);
        name += marks > 0 ? marks : 1;
    }
    if (begins_with(key, LISTENER_PREFIX)) {
        restore_listener_name(key + strlen(LISTENER_PREFIX));
    }
    return key;
}

/* Kafka's keys for missing features and all per-listener keys count as known, so that the servers' rules can refuse
 * them: with a warning only, a listener could start with less security than was asked for. */
static bool is_known(const char *key)
{
    return server_key_find(node_config_schema(), key) != NULL ||
           server_key_find(controller_config_schema(), key) != NULL ||
           config_foreign_find(node_config_schema(), string_of(key)) != NULL || begins_with(key, LISTENER_PREFIX);
}

static bool is_setting(const char *variable, const char *name)
{
    bool other = fnmatch("*_PORT", name, 0) == 0 && fnmatch("=*://*", variable + strlen(name), 0) == 0;

    for (size_t i = 0; i < ARRAY_COUNT(other_variables); i++) {
        other = other || fnmatch(other_variables[i], variable, 0) == 0;
    }
    for (size_t i = 0; i < ARRAY_COUNT(service_names); i++) {
        other = other || fnmatch(service_names[i], name, 0) == 0;
    }
    for (size_t i = 0; i < ARRAY_COUNT(secret_variables); i++) {
        other = other || strcmp(name, secret_variables[i].name) == 0;
    }
    return !other;
}

static void add_prefixed(struct server_settings *settings, char *const *variables, const char *prefix,
                         struct buffer *unknown)
{
    for (; *variables != NULL && settings->count <= PROPERTIES_COUNT_MAX; variables++) {
        const size_t size = strcspn(*variables, "=");

        if (!begins_with(*variables, prefix) || (*variables)[size] != '=') {
            continue;
        }
        const char *name = arena_copy_string(settings->arena, (struct string){*variables, size}).data;
        const char *key = key_of(name + strlen(prefix), settings->arena);

        if (!is_setting(*variables, name)) {
            continue;
        }
        key += begins_with(key, "cfg.") ? strlen("cfg.") : 0; /* Bitnami's prefix is KAFKA_CFG_ */
        if (is_known(key)) {
            server_settings_set(settings, string_of(key), string_of(*variables + size + 1));
        } else {
            buffer_append_format(unknown, "%s%s", unknown->size > 0 ? ", " : "", name);
        }
    }
}

const char *server_variable_get(const struct server_environment *environment, const char *name)
{
    const size_t size = strlen(name);

    for (char *const *variables = environment->variables; *variables != NULL; variables++) {
        if (begins_with(*variables, name) && (*variables)[size] == '=' && (*variables)[size + 1] != '\0') {
            return *variables + size + 1;
        }
    }
    return NULL;
}

/* The text of the file that a variable names, without its last line ends; null with `problem` set. */
static struct string read_named(const struct server_environment *environment, const char *name, const char *path,
                                struct arena *arena, struct config_problem *problem)
{
    struct string text = STRING_NULL;
    struct buffer file;

    buffer_init(&file);
    (void)buffer_reserve(&file, 1);
    const int failed = environment->read_file(path, &file);

    if (failed != 0) {
        config_problem_set(problem, "%s: cannot read %s: %s", name, path, strerror(failed));
    } else {
        while (file.size > 0 && (file.data[file.size - 1] == '\n' || file.data[file.size - 1] == '\r')) {
            file.size--;
        }
        text = arena_copy_string(arena, (struct string){(const char *)file.data, file.size});
    }
    buffer_deinit(&file);
    return text;
}

static bool add_secret(struct server_settings *settings, const struct server_environment *environment,
                       const struct secret_variable *variable, struct config_problem *problem)
{
    const char *file = server_variable_get(environment, variable->name);

    if (file == NULL) {
        return true;
    }
    struct string value = arena_format(settings->arena, SECRETS_DIRECTORY "%s", file);

    if (variable->password) {
        value = read_named(environment, variable->name, value.data, settings->arena, problem);
    }
    if (value.data != NULL) {
        server_settings_set(settings, string_of(variable->key), value);
    }
    return value.data != NULL;
}

/* Without its section LISTENER.KafkaServer, a listener would admit the users of the general section. Returns
 * whether the file has such a section. */
static bool add_listener_sections(struct server_settings *settings, const char *path, struct string file)
{
    bool any = false;

    for (const char *end = strstr(file.data, "." JAAS_SECTION); end != NULL; end = strstr(end + 1, "." JAAS_SECTION)) {
        struct string listener = {end, 0};

        while (listener.data > file.data &&
               (isalnum((unsigned char)listener.data[-1]) || strchr("_-", listener.data[-1]) != NULL)) {
            listener = (struct string){listener.data - 1, listener.size + 1};
        }
        const struct string section =
            jaas_section(file, arena_format(settings->arena, "%.*s." JAAS_SECTION, STRING_ARGS(listener)).data);
        const struct string key =
            arena_format(settings->arena, LISTENER_PREFIX "%.*s.sasl.jaas.config", STRING_ARGS(listener));

        if (section.data != NULL && find(settings, key) == NULL) {
            server_settings_set(settings, key, section);
        } else if (section.data == NULL) {
            server_settings_note(settings, arena_format(settings->arena,
                                                        "the JAAS file %s mentions %.*s." JAAS_SECTION
                                                        ", but has no complete section of that name",
                                                        path, STRING_ARGS(listener)));
        }
        any = any || section.data != NULL;
    }
    return any;
}

/* As in Kafka, the sections of the JVM's JAAS file apply where no setting names the users. */
static bool add_jaas_file(struct server_settings *settings, const struct server_environment *environment,
                          struct config_problem *problem)
{
    const char *options = server_variable_get(environment, "KAFKA_OPTS");
    const char *path = options != NULL ? strstr(options, JAAS_OPTION) : NULL;

    if (path == NULL) {
        return true;
    }
    path += strlen(JAAS_OPTION);
    path = arena_copy_string(settings->arena, (struct string){path, strcspn(path, " \t\n")}).data;
    if (server_settings_get(settings, "sasl.jaas.config") != NULL) {
        server_settings_note(
            settings, arena_format(settings->arena, "the JAAS file %s is ignored, as sasl.jaas.config is set", path));
        return true;
    }
    const struct string text = read_named(environment, "KAFKA_OPTS", path, settings->arena, problem);
    const struct string section = jaas_section(text, JAAS_SECTION);

    if (section.data != NULL) {
        server_settings_set(settings, STRING("sasl.jaas.config"), section);
    }
    if (text.data != NULL && !add_listener_sections(settings, path, text) && section.data == NULL) {
        server_settings_note(settings, arena_format(settings->arena,
                                                    "the JAAS file %s defines no users: it has no complete section "
                                                    JAAS_SECTION " { ... };", path));
    }
    return text.data != NULL;
}

enum status server_settings_add_environment(struct server_settings *settings,
                                            const struct server_environment *environment, struct buffer *unknown,
                                            struct config_problem *problem)
{
    const char *cluster_id = server_variable_get(environment, "CLUSTER_ID");

    if (cluster_id != NULL) {
        server_settings_set(settings, STRING("cluster.id"), string_of(cluster_id));
    }
    add_prefixed(settings, environment->variables, "KAFKA_", unknown);
    for (size_t i = 0; i < ARRAY_COUNT(secret_variables); i++) {
        if (!add_secret(settings, environment, &secret_variables[i], problem)) {
            return STATUS_INVALID;
        }
    }
    add_prefixed(settings, environment->variables, "MILLRACE_", unknown);
    if (settings->count > PROPERTIES_COUNT_MAX) {
        return config_invalid(problem, "more than %d settings", PROPERTIES_COUNT_MAX);
    }
    return add_jaas_file(settings, environment, problem) ? STATUS_OK : STATUS_INVALID;
}
