/* See server_settings.h. The variables and their meanings are those of the image apache/kafka. */
#include "cli/server/server_settings.h"

#include "cli/text/text_file.h"
#include "common/base/encoding.h"
#include "common/base/endian.h"
#include "common/base/hash.h"
#include "common/config/controller_config.h"
#include "common/config/node_config.h"
#include "common/config/placeholders.h"
#include "common/config/properties.h"

#include <fnmatch.h>
#include <stdarg.h>
#include <stdio.h>

#define SECRETS_DIRECTORY "/etc/kafka/secrets/"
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

static struct config_setting *find(const struct server_settings *settings, struct string key)
{
    for (size_t i = 0; i < settings->count; i++) {
        if (string_is(key, settings->items[i].name)) {
            return &settings->items[i];
        }
    }
    return NULL;
}

const struct config_setting *server_settings_find(const struct server_settings *settings, const char *key)
{
    return find(settings, string_of(key));
}

const char *server_settings_get(const struct server_settings *settings, const char *key)
{
    const struct config_setting *item = find(settings, string_of(key));

    return item != NULL ? item->value : NULL;
}

bool server_settings_has(const struct server_settings *settings, const char *key)
{
    const char *value = server_settings_get(settings, key);

    return value != NULL && value[0] != '\0';
}

void server_settings_give(struct server_settings *settings, struct config_setting setting)
{
    struct config_setting *item = find(settings, string_of(setting.name));

    if (item == NULL && settings->count == settings->capacity) {
        const struct config_setting *old = settings->items;

        settings->capacity = 2 * settings->capacity + 32;
        settings->items = arena_need(settings->arena, settings->capacity, sizeof(*old));
        if (old != NULL) {
            memcpy(settings->items, old, settings->count * sizeof(*old));
        }
    }
    *(item != NULL ? item : &settings->items[settings->count++]) = setting;
}

void server_settings_set(struct server_settings *settings, struct string key, struct string value)
{
    const struct config_setting *item = find(settings, key);
    const char *copy = value.size > 0 ? arena_copy_string(settings->arena, value).data : "";

    if (item == NULL || (item->problem == NULL && strcmp(item->value, copy) != 0)) {
        server_settings_give(settings, (struct config_setting){arena_copy_string(settings->arena, key).data, copy,
                                                               .source = CONFIG_SOURCE_DERIVED});
    }
}

void server_settings_fill(struct server_settings *settings, const struct placeholder_sources *sources)
{
    placeholders_fill(settings->items, settings->count, sources, settings->arena);
    for (struct config_setting *item = settings->items; item < settings->items + settings->count; item++) {
        item->value = arena_copy_string(settings->arena, config_trim(string_of(item->value))).data;
    }
}

void server_settings_unset(struct server_settings *settings, const char *key)
{
    struct config_setting *item = find(settings, string_of(key));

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

void server_settings_fail(struct server_settings *settings, const char *format, ...)
{
    const char *before = settings->problems != NULL ? settings->problems : "";
    char line[2 * CONFIG_PROBLEM_MAX];
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(line, sizeof(line) - 1, format, arguments);
    va_end(arguments);
    memcpy(line + strlen(line), "\n", sizeof("\n"));
    if (strstr(before, line) == NULL && strlen(before) + sizeof(line) < INT16_MAX) {
        settings->problems = arena_format(settings->arena, "%s%s", before, line).data;
    }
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

/* Characters outside ASCII are escaped too, or the programs would warn of their encoding. */
static void write_escaped(const char *text, const char *special, struct buffer *out)
{
    for (size_t size = 0, left = strlen(text); left > 0; text += size, left -= size) {
        const uint8_t *at = (const uint8_t *)text;

        size = utf8_sequence(at, left);
        size += size == 0;
        const uint32_t code = utf8_decode(at, size);

        if (code > 0xffff) {
            buffer_append_format(out, "\\u%04x\\u%04x", 0xd7c0 + (code >> 10), 0xdc00 + (code & 0x3ff));
        } else if (size > 1 || code <= ' ' || strchr(special, *text) != NULL) {
            buffer_append_format(out, "\\u%04x", code);
        } else {
            buffer_append(out, text, 1);
        }
    }
}

void server_settings_write(const struct server_settings *settings, struct buffer *out)
{
    for (size_t i = 0; i < settings->count; i++) {
        write_escaped(settings->items[i].name, "\\=:#!", out);
        buffer_append(out, "=", 1);
        write_escaped(placeholders_escape(settings->items[i].value, settings->arena), "\\", out);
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
           config_foreign_find(node_config_schema(), string_of(key)) != NULL || begins_with(key, LISTENER_PREFIX) ||
           placeholders_is_provider_key(string_of(key));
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
            server_settings_give(settings, (struct config_setting){key, *variables + size + 1, name,
                                                                   .source = CONFIG_SOURCE_ENVIRONMENT});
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

struct string server_settings_read_file(struct server_settings *settings, const struct server_environment *environment,
                                        const char *origin, const char *path)
{
    struct string text = STRING_NULL;
    struct buffer file;

    buffer_init(&file);
    (void)buffer_reserve(&file, 1);
    const int failed = environment->read_file(path, &file);

    if (failed != 0 || file.size > (size_t)PROPERTIES_FILE_MAX) {
        server_settings_fail(settings, "%s: cannot read %s: %s", origin, path,
                             failed != 0 ? text_file_error(failed) : "it is larger than 1 MiB");
    } else {
        while (file.size > 0 && (file.data[file.size - 1] == '\n' || file.data[file.size - 1] == '\r')) {
            file.size--;
        }
        text = arena_copy_string(settings->arena, (struct string){(const char *)file.data, file.size});
    }
    buffer_deinit(&file);
    return text;
}

static void add_secret(struct server_settings *settings, const struct server_environment *environment,
                       const struct secret_variable *variable)
{
    const char *file = server_variable_get(environment, variable->name);

    if (file == NULL) {
        return;
    }
    const char *value = arena_format(settings->arena, SECRETS_DIRECTORY "%s", file).data;

    if (variable->password) {
        value = server_settings_read_file(settings, environment, variable->name, value).data;
        value = value != NULL ? placeholders_escape(value, settings->arena) : NULL;
    }
    if (value != NULL) {
        server_settings_give(settings, (struct config_setting){variable->key, value, variable->name,
                                                               .source = CONFIG_SOURCE_ENVIRONMENT});
    }
}

void server_settings_add_environment(struct server_settings *settings, const struct server_environment *environment,
                                     struct buffer *unknown)
{
    const char *cluster_id = server_variable_get(environment, "CLUSTER_ID");

    if (cluster_id != NULL) {
        server_settings_give(settings, (struct config_setting){"cluster.id", cluster_id, "CLUSTER_ID",
                                                               .source = CONFIG_SOURCE_ENVIRONMENT});
    }
    add_prefixed(settings, environment->variables, "KAFKA_", unknown);
    for (size_t i = 0; i < ARRAY_COUNT(secret_variables); i++) {
        add_secret(settings, environment, &secret_variables[i]);
    }
    add_prefixed(settings, environment->variables, "MILLRACE_", unknown);
    if (settings->count > PROPERTIES_COUNT_MAX) {
        server_settings_fail(settings, "more than %d settings", PROPERTIES_COUNT_MAX);
    }
}
