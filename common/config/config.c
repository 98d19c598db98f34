/* A server's configuration: an array of entries sorted by name, filled with defaults, then overwritten source by
 * source. */
#include "common/config/config.h"

#include "common/base/assert.h"
#include "common/base/buffer.h"
#include "common/base/encoding.h"
#include "common/base/memory.h"
#include "common/config/placeholders.h"
#include "common/config/properties.h"
#include "common/config/tls_config.h"
#include "common/env/disk.h"

#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#define CONFIG_ARENA_MAX ((size_t)64 * 1024 * 1024)
#define ENVIRONMENT_PREFIX "MILLRACE_"
#define ENVIRONMENT_NAME_MAX 256
#define WARNING_SIZE_MAX 4096

/* Kinds of input that is accepted without effect; each becomes one sentence. */
enum warning_kind { WARNING_FOREIGN, WARNING_OTHER_ROLE, WARNING_ENVIRONMENT, WARNING_RULE, WARNING_KINDS };

static const char *const warning_texts[] = {
    [WARNING_FOREIGN] = "Kafka keys that have no effect in Millrace: ",
    [WARNING_OTHER_ROLE] = "ignored keys that belong to the other server role: ",
    [WARNING_ENVIRONMENT] = "environment variables that match no key: ",
    [WARNING_RULE] = "",
};

#define LISTENER_PREFIX "listener.name."
#define LISTENER_SETTINGS_MAX 256

/* A key that was given for one listener. */
struct listener_setting {
    struct string listener;
    struct config_entry entry;
};

struct config {
    const struct config_schema *schema;
    struct arena arena; /* values, items, warnings */
    struct config_entry *entries;
    size_t count;
    struct listener_setting *listener_settings;
    size_t listener_setting_count;
    struct buffer noted[WARNING_KINDS]; /* names, separated by commas */
    const char *warnings[WARNING_KINDS + 1]; /* one more about the file */
    size_t warning_count;
    char *const *environment;
    const struct config_inputs *inputs; /* while the config is being read */
    struct buffer given;                /* then too: struct config_setting of all sources, the weakest first */
    enum status status;                 /* of the first problem */
    struct config_problem first_problem;
};

static const char *const source_texts[] = {
    [CONFIG_SOURCE_DEFAULT] = "default",
    [CONFIG_SOURCE_DERIVED] = "derived",
    [CONFIG_SOURCE_FILE] = "file",
    [CONFIG_SOURCE_ENVIRONMENT] = "environment",
    [CONFIG_SOURCE_FLAG] = "flag",
};

static int entry_order(const void *a, const void *b)
{
    const struct config_entry *left = a;
    const struct config_entry *right = b;

    return strcmp(left->definition->name, right->definition->name);
}

/* Entries with their defaults. A default that its own definition refuses is our error. */
static void config_fill_defaults(struct config *config)
{
    struct config_problem problem;

    for (size_t i = 0; i < CONFIG_TABLES_MAX && config->schema->tables[i] != NULL; i++) {
        config->count += config->schema->tables[i]->count;
    }
    config->entries = arena_need(&config->arena, config->count, sizeof(*config->entries));
    config->count = 0;
    for (size_t i = 0; i < CONFIG_TABLES_MAX && config->schema->tables[i] != NULL; i++) {
        const struct config_table *table = config->schema->tables[i];

        for (size_t k = 0; k < table->count; k++) {
            struct config_entry *entry = &config->entries[config->count++];
            enum status status;

            entry->definition = &table->rows[k];
            status = config_value_parse(entry->definition,
                                        machine_default(&config->inputs->machine, entry->definition, &config->arena),
                                        &config->arena, &entry->standard, &problem);
            ASSERT(status == STATUS_OK);
            entry->value = entry->standard;
        }
    }
    qsort(config->entries, config->count, sizeof(*config->entries), entry_order);
    for (size_t i = 1; i < config->count; i++) {
        ASSERT(entry_order(&config->entries[i - 1], &config->entries[i]) < 0);
    }
}

static int name_order(const void *name, const void *entry)
{
    return string_compare(*(const struct string *)name,
                          string_of(((const struct config_entry *)entry)->definition->name));
}

const struct config_entry *config_find(const struct config *config, struct string name)
{
    return bsearch(&name, config->entries, config->count, sizeof(*config->entries), name_order);
}

bool config_passes(struct config *config, enum status status, const struct config_problem *problem)
{
    if (status == STATUS_OK) {
        return true;
    }
    if (config->status == STATUS_OK) {
        config->status = status;
        config->first_problem = *problem;
    }
    if (config->inputs->report != NULL) {
        config->inputs->report(config->inputs->context, problem->text);
    }
    return false;
}

bool config_is_refused(const struct config *config, const char *name)
{
    const struct config_entry *entry = config_find(config, string_of(name));

    return entry != NULL && entry->refused;
}

char *const *config_environment(const struct config *config)
{
    return config->environment;
}

struct disk *config_keys_disk(const struct config *config)
{
    return config->inputs->open_keys ? config->inputs->disk : NULL;
}

/* The entries belong to the config; config_find is shared with its readers, who may not change them. */
static struct config_entry *config_find_own(struct config *config, struct string name)
{
    return (struct config_entry *)(uintptr_t)config_find(config, name);
}

void config_set_default(struct config *config, const char *name, struct config_value value)
{
    struct config_entry *entry = config_find_own(config, string_of(name));

    ASSERT(entry != NULL && config->inputs != NULL);
    entry->standard = value;
    if (entry->source == CONFIG_SOURCE_DEFAULT) {
        entry->value = value;
    }
}

static void config_note(struct config *config, enum warning_kind kind, struct string name)
{
    struct buffer *noted = &config->noted[kind];

    if (noted->size < WARNING_SIZE_MAX) {
        buffer_append_format(noted, "%s%.*s", noted->size > 0 ? ", " : "", STRING_ARGS(name));
    } else if (memcmp(noted->data + noted->size - 3, "...", 3) != 0) {
        buffer_append_format(noted, ", ...");
    }
}

void config_warn(struct config *config, const char *text)
{
    ASSERT(config->inputs != NULL);
    config_note(config, WARNING_RULE, string_of(text));
}

static bool foreign_matches(const char *pattern, struct string name)
{
    const size_t size = strlen(pattern);

    if (pattern[size - 1] == '*') {
        return name.size >= size - 1 && memcmp(name.data, pattern, size - 1) == 0;
    }
    return string_is(name, pattern);
}

const struct config_foreign_key *config_foreign_find(const struct config_schema *schema, struct string name)
{
    for (const struct config_foreign_key *key = schema->foreign; key != NULL && key->pattern != NULL; key++) {
        if (foreign_matches(key->pattern, name)) {
            return key;
        }
    }
    return NULL;
}

static void nearest_consider(struct string name, const char *candidate, const char **nearest, size_t *distance)
{
    /* A topic config means its default on the server, however near other keys are: local.retention.ms is nearer to
     * log.retention.ms, which deletes records for good, than to log.local.retention.ms. */
    const bool is_default = strncmp(candidate, "log.", 4) == 0 && string_is(name, candidate + 4);
    const size_t found = is_default ? 0 : config_name_distance(name, string_of(candidate));

    if (found < *distance) {
        *distance = found;
        *nearest = candidate;
    }
}

/* Refuses a name nobody knows, with the nearest one if any is near enough to be meant. */
static enum status config_refuse_unknown(const struct config *config, struct string name,
                                         struct config_problem *problem)
{
    const struct config_table *other = config->schema->other_role;
    const char *nearest = NULL;
    size_t distance = name.size < 9 ? 3 : name.size / 3 + 1;

    for (size_t i = 0; i < config->count; i++) {
        nearest_consider(name, config->entries[i].definition->name, &nearest, &distance);
    }
    for (size_t i = 0; other != NULL && i < other->count; i++) {
        nearest_consider(name, other->rows[i].name, &nearest, &distance);
    }
    if (nearest != NULL) {
        config_problem_set(problem, "unknown key \"%.*s\": did you mean %s?", STRING_ARGS(name), nearest);
    } else if (properties_key_is_stray(name)) {
        config_problem_set(problem, PROPERTIES_STRAY_LINE);
    } else {
        config_problem_set(problem, "unknown key \"%.*s\"", STRING_ARGS(name));
    }
    return STATUS_INVALID;
}

static bool is_harmless(const struct config_schema *schema, struct string name, struct string text)
{
    while (text.size > 0 && (text.data[text.size - 1] == ' ' || text.data[text.size - 1] == '\t')) {
        text.size--;
    }
    for (const struct config_pair *pair = schema->harmless; pair != NULL && pair->key != NULL; pair++) {
        if (string_is(name, pair->key) && strlen(pair->value) == text.size &&
            strncasecmp(pair->value, text.data, text.size) == 0) {
            return true;
        }
    }
    return text.size == 0;
}

/* A key that is not in the schema's tables. */
static enum status config_set_foreign(struct config *config, struct string name, const struct config_setting *given,
                                      struct config_problem *problem)
{
    const struct config_table *other = config->schema->other_role;
    const struct config_definition *definition =
        other != NULL ? config_definition_find(other->rows, other->count, name) : NULL;
    const struct config_foreign_key *foreign;

    if (definition != NULL) {
        struct config_value value;

        config_note(config, WARNING_OTHER_ROLE, name);
        return config_setting_parse(given, definition, &config->arena, &value, problem);
    }
    foreign = config_foreign_find(config->schema, name);
    if (foreign == NULL) {
        return config_refuse_unknown(config, name, problem);
    }
    if (foreign->why != NULL && !is_harmless(config->schema, name, string_of(given->value))) {
        return config_invalid(problem, "%.*s: %s", STRING_ARGS(name), foreign->why);
    }
    config_note(config, WARNING_FOREIGN, name);
    return STATUS_OK;
}

static struct listener_setting *find_listener_setting(const struct config *config, struct string listener,
                                                      struct string name)
{
    for (size_t i = 0; i < config->listener_setting_count; i++) {
        struct listener_setting *setting = &config->listener_settings[i];

        if (setting->listener.size == listener.size &&
            strncasecmp(setting->listener.data, listener.data, listener.size) == 0 &&
            string_is(name, setting->entry.definition->name)) {
            return setting;
        }
    }
    return NULL;
}

const struct config_entry *config_of_listener(const struct config *config, struct string listener, const char *name)
{
    const struct listener_setting *setting = find_listener_setting(config, listener, string_of(name));
    const struct config_entry *entry = setting != NULL ? &setting->entry : config_find(config, string_of(name));

    ASSERT(entry != NULL);
    return entry;
}

bool config_has_text_anywhere(const struct config *config, const char *name)
{
    const struct config_entry *entry = config_find(config, string_of(name));
    bool found = entry != NULL && entry->value.text.size > 0;

    for (size_t i = 0; i < config->listener_setting_count && !found; i++) {
        entry = &config->listener_settings[i].entry;
        found = strcmp(entry->definition->name, name) == 0 && entry->value.text.size > 0;
    }
    return found;
}

/* Kafka lets the mechanism's name precede its keys: listener.name.NAME.oauthbearer.sasl.oauthbearer.expected.issuer. */
static struct string without_mechanism(const struct config *config, struct string key)
{
    const struct string prefix = STRING("oauthbearer.sasl.");
    const size_t size = strlen("oauthbearer.");

    return key.size > prefix.size && memcmp(key.data, prefix.data, prefix.size) == 0 && config_find(config, key) == NULL
               ? (struct string){key.data + size, key.size - size}
               : key;
}

/* A listener's name has no dot. */
struct string config_listener_key(struct string name, struct string *listener)
{
    const size_t start = strlen(LISTENER_PREFIX);
    const char *dot =
        string_starts_with(name, STRING(LISTENER_PREFIX)) ? memchr(name.data + start, '.', name.size - start) : NULL;

    *listener = dot != NULL ? (struct string){name.data + start, (size_t)(dot - name.data) - start} : STRING_NULL;
    return dot != NULL ? (struct string){dot + 1, name.size - start - listener->size - 1} : STRING_NULL;
}

static void entry_set(struct config *config, struct config_entry *entry, struct config_value value,
                      const struct config_setting *given)
{
    entry->value = value;
    entry->source = given->source;
    entry->line = given->line;
    entry->place = arena_copy_string(&config->arena, string_of(given->place)).data;
    entry->written = arena_copy_string(&config->arena, string_of(given->written)).data;
}

static enum status config_set_of_listener(struct config *config, const struct config_setting *given,
                                          struct config_problem *problem)
{
    const struct string name = string_of(given->name);
    struct string listener;
    const struct string key = without_mechanism(config, config_listener_key(name, &listener));
    const struct config_entry *entry = listener.size > 0 ? config_find(config, key) : NULL;
    struct listener_setting *setting;
    struct config_value value;
    enum status status;

    if (entry == NULL && listener.size > 0 && config_foreign_find(config->schema, key) != NULL) {
        return config_set_foreign(config, key, given, problem);
    }
    if (entry == NULL || (entry->definition->flags & CONFIG_FLAG_LISTENER) == 0) {
        return config_invalid(problem, "%.*s: not a key that can be set per listener (listener.name.NAME.KEY)",
                              STRING_ARGS(name));
    }
    status = config_setting_parse(given, entry->definition, &config->arena, &value, problem);
    if (status != STATUS_OK) {
        config_find_own(config, key)->refused = true;
        return status;
    }
    setting = find_listener_setting(config, listener, key);
    if (setting == NULL && config->listener_setting_count == LISTENER_SETTINGS_MAX) {
        return config_invalid(problem, "more than %d per-listener settings", LISTENER_SETTINGS_MAX);
    }
    if (setting == NULL) {
        setting = &config->listener_settings[config->listener_setting_count++];
        setting->listener = arena_copy_string(&config->arena, listener);
    }
    setting->entry = *entry;
    entry_set(config, &setting->entry, value, given);
    return STATUS_OK;
}

static bool is_of_listener(struct string name)
{
    return name.size > strlen(LISTENER_PREFIX) && memcmp(name.data, LISTENER_PREFIX, strlen(LISTENER_PREFIX)) == 0;
}

/* Releases without tiered storage accepted an empty value for every key of that feature, known or not. A key without a
 * default needs no exception: there the empty value means "none". */
static bool is_empty_tiering_key(const struct config_entry *entry, struct string name, struct string text)
{
    return text.size == 0 && (entry == NULL || entry->definition->standard != NULL) &&
           (foreign_matches("remote.*", name) || foreign_matches("log.remote.*", name) ||
            foreign_matches("log.local.retention.*", name));
}

/* One setting from any source; a later source replaces what an earlier one said. */
static void config_set(struct config *config, const struct config_setting *given)
{
    const struct string name = string_of(given->name);
    struct config_entry *entry = config_find_own(config, name);
    struct config_problem problem;
    struct config_value value;
    enum status status;

    if (placeholders_is_provider_key(name)) {
        return;
    }
    if (is_empty_tiering_key(entry, name, string_of(given->value))) {
        config_note(config, WARNING_FOREIGN, name);
        return;
    }
    if (!utf8_valid(bytes_of_string(string_of(given->value)))) {
        status = config_invalid(&problem, "%s: the value is not UTF-8 text", given->name);
    } else if (entry == NULL && is_of_listener(name)) {
        status = config_set_of_listener(config, given, &problem);
    } else if (entry == NULL) {
        status = config_set_foreign(config, name, given, &problem);
    } else {
        status = config_setting_parse(given, entry->definition, &config->arena, &value, &problem);
    }
    if (status != STATUS_OK && entry != NULL) {
        entry->refused = true;
    }
    if (status != STATUS_OK) {
        config_setting_locate(given, &problem);
    }
    if (config_passes(config, status, &problem) && entry != NULL) {
        entry_set(config, entry, value, given);
    }
}

/* Adds a setting to those that config_set_all will apply. It overrides an earlier one, which is then not even checked:
 * its placeholder may name a variable or a file that this machine lacks. */
static void config_give(struct config *config, struct config_setting setting)
{
    struct config_setting *given = (struct config_setting *)(void *)config->given.data;

    for (size_t i = 0; i < config->given.size / sizeof(setting); i++) {
        if (strcmp(given[i].name, setting.name) == 0) {
            given[i] = setting;
            return;
        }
    }
    buffer_append(&config->given, &setting, sizeof(setting));
}

static void config_set_all(struct config *config, struct arena *scratch)
{
    const struct placeholder_sources sources = placeholder_sources_of(config->inputs->disk, config->environment);
    struct config_setting *given = (struct config_setting *)(void *)config->given.data;
    const size_t count = config->given.size / sizeof(*given);

    placeholders_fill(given, count, &sources, scratch);
    for (size_t i = 0; i < config->inputs->filled_count; i++) {
        config_set(config, &config->inputs->filled[i]);
    }
    for (size_t i = 0; i < count; i++) {
        config_set(config, &given[i]);
    }
}

/* False: the file cannot be read or parsed, so none of its keys is known. */
static bool config_read_file(struct config *config, struct disk *disk, const char *path, struct arena *scratch)
{
    struct config_problem problem;
    struct config_problem reason;
    struct properties properties;
    uint8_t *data;
    size_t size;
    enum status status = disk_read_file(disk, path, PROPERTIES_FILE_MAX, &data, &size);

    if (status != STATUS_OK) {
        config_problem_set(&problem, "%s: %s", path, status_text(status));
        return config_passes(config, status, &problem);
    }
    status = properties_parse(bytes_of(data, size), scratch, &properties, &reason);
    memory_free(data);
    if (status != STATUS_OK) {
        config_problem_set(&problem, "%s: %s", path, reason.text);
        return config_passes(config, status, &problem);
    }
    for (size_t i = 0; i < properties.count; i++) {
        config_give(config, property_setting(&properties.items[i], path, scratch));
    }
    const char *warning = properties_warning(&properties, path, &config->arena);

    if (warning != NULL) {
        config->warnings[config->warning_count++] = warning;
    }
    return true;
}

/* "log.dirs" gives "MILLRACE_LOG_DIRS". */
static void environment_name(const char *key, char name[ENVIRONMENT_NAME_MAX])
{
    size_t size = strlen(ENVIRONMENT_PREFIX);

    memcpy(name, ENVIRONMENT_PREFIX, size);
    for (const char *c = key; *c != '\0'; c++) {
        const size_t marks = *c == '.' ? 1 : *c == '_' ? 2 : *c == '-' ? 3 : 0;

        ASSERT(size + 4 < ENVIRONMENT_NAME_MAX);
        for (size_t i = 0; i < marks; i++) {
            name[size++] = '_';
        }
        if (marks == 0) {
            name[size++] = *c >= 'a' && *c <= 'z' ? (char)(*c - 32) : *c;
        }
    }
    name[size] = '\0';
}

/* The key whose environment name is `name`; NULL if there is none. Walks all keys: the rule cannot be reversed. */
static const char *environment_key(const struct config *config, struct string name)
{
    char candidate[ENVIRONMENT_NAME_MAX];

    for (size_t i = 0; i < config->count; i++) {
        environment_name(config->entries[i].definition->name, candidate);
        if (string_is(name, candidate)) {
            return config->entries[i].definition->name;
        }
    }
    return NULL;
}

/* MILLRACE_LISTENER_NAME_IN___1_SSL_CLIENT_AUTH gives "listener.name.IN-1.ssl.client.auth"; null if `name` has no such
 * form. The longest key that ends the name wins, so that plain.sasl.jaas.config is not taken for sasl.jaas.config. A
 * listener's name has no dot, so a single underscore in it stands for itself. */
static struct string environment_listener_key(struct config *config, struct string name)
{
    static const char prefix[] = ENVIRONMENT_PREFIX "LISTENER_NAME_";
    char listener[ENVIRONMENT_NAME_MAX];
    char candidate[ENVIRONMENT_NAME_MAX];
    size_t size = 0;

    if (name.size >= sizeof(listener) || strncmp(name.data, prefix, strlen(prefix)) != 0) {
        return STRING_NULL;
    }
    for (size_t at = strlen(prefix); at < name.size;) {
        const size_t marks = strspn(name.data + at, "_");

        if (marks == 1 && size > 0) {
            const int length = snprintf(candidate, sizeof(candidate), ENVIRONMENT_PREFIX "%.*s",
                                        (int)(name.size - at - 1), name.data + at + 1);
            const char *key = environment_key(config, (struct string){candidate, (size_t)length});

            if (key != NULL && (config_find(config, string_of(key))->definition->flags & CONFIG_FLAG_LISTENER) != 0) {
                return arena_format(&config->arena, LISTENER_PREFIX "%.*s.%s", (int)size, listener, key);
            }
        }
        listener[size++] = marks == 3 ? '-' : name.data[at];
        at += marks > 0 ? marks : 1;
    }
    return STRING_NULL;
}

static void config_read_environment(struct config *config, char *const *environment)
{
    for (; environment != NULL && *environment != NULL; environment++) {
        const char *equals = strchr(*environment, '=');
        const struct string name = {*environment, equals != NULL ? (size_t)(equals - *environment) : 0};
        struct string key;

        if (strncmp(*environment, ENVIRONMENT_PREFIX, strlen(ENVIRONMENT_PREFIX)) != 0 || equals == NULL ||
            string_is(name, "MILLRACE_BOOTSTRAP") || string_is(name, "MILLRACE_CONTROLLERS")) {
            continue; /* the last two tell the command line where the cluster is */
        }
        key = string_of(environment_key(config, name));
        key = key.data != NULL ? key : environment_listener_key(config, name);
        if (key.data == NULL) {
            config_note(config, WARNING_ENVIRONMENT, name);
        } else {
            config_give(config, (struct config_setting){key.data, equals + 1, "environment",
                                                        .source = CONFIG_SOURCE_ENVIRONMENT});
        }
    }
}

static void config_read_settings(struct config *config, const char *const *settings, size_t count)
{
    struct config_problem problem;

    for (size_t i = 0; i < count; i++) {
        const char *equals = strchr(settings[i], '=');

        if (equals == NULL) {
            config_problem_set(&problem, "--set: \"%s\" is not key=value", settings[i]);
            (void)config_passes(config, STATUS_INVALID, &problem);
        } else {
            const struct string name = {settings[i], (size_t)(equals - settings[i])};

            config_give(config, (struct config_setting){arena_copy_string(&config->arena, name).data, equals + 1,
                                                        "--set", .source = CONFIG_SOURCE_FLAG});
        }
    }
}

/* broker.id is Kafka's other name of node.id: either one gives both their value. */
static void config_merge_ids(struct config *config)
{
    struct config_entry *node = config_find_own(config, STRING("node.id"));
    struct config_entry *broker = config_find_own(config, STRING("broker.id"));
    struct config_problem problem;

    if (node == NULL || broker == NULL) {
        return;
    }
    if (broker->value.null || broker->value.integer < 0) {
        broker->value = node->value;
    } else if (node->value.null) {
        node->value = broker->value;
        node->source = broker->source;
        node->line = broker->line;
    } else if (node->value.integer != broker->value.integer) {
        config_problem_set(&problem, "broker.id: %s differs from node.id, %s", broker->value.text.data,
                           node->value.text.data);
        (void)config_passes(config, STATUS_INVALID, &problem);
    }
}

static void config_check_whole(struct config *config)
{
    struct config_problem problem;
    struct arena scratch;

    for (size_t i = 0; i < config->count; i++) {
        const struct config_entry *entry = &config->entries[i];

        if ((entry->definition->flags & CONFIG_FLAG_REQUIRED) != 0 && entry->value.null && !entry->refused) {
            config_problem_set(&problem, "%s is required: %s", entry->definition->name, entry->definition->doc);
            (void)config_passes(config, STATUS_INVALID, &problem);
        }
    }
    if (config->schema->check != NULL) {
        arena_init(&scratch, CONFIG_ARENA_MAX);
        config->schema->check(config, &scratch);
        arena_deinit(&scratch);
    }
}

static void config_make_warnings(struct config *config)
{
    for (size_t i = 0; i < WARNING_KINDS; i++) {
        const struct buffer *noted = &config->noted[i];

        if (noted->size > 0) {
            config->warnings[config->warning_count++] =
                arena_format(&config->arena, "%s%.*s", warning_texts[i], (int)noted->size,
                             (const char *)noted->data).data;
        }
    }
}

enum status config_read(const struct config_schema *schema, const struct config_inputs *inputs, struct config **config,
                        struct config_problem *problem)
{
    struct config *reading = memory_alloc_zero(1, sizeof(*reading));
    struct arena scratch;
    enum status status;

    *config = NULL;
    reading->schema = schema;
    reading->inputs = inputs;
    reading->environment = inputs->environment;
    arena_init(&scratch, CONFIG_ARENA_MAX);
    arena_init(&reading->arena, CONFIG_ARENA_MAX);
    for (size_t i = 0; i < WARNING_KINDS; i++) {
        buffer_init(&reading->noted[i]);
    }
    config_fill_defaults(reading);
    reading->listener_settings = arena_need(&reading->arena, LISTENER_SETTINGS_MAX, sizeof(struct listener_setting));
    if (inputs->path == NULL || config_read_file(reading, inputs->disk, inputs->path, &scratch)) {
        config_read_environment(reading, inputs->environment);
        config_read_settings(reading, inputs->settings, inputs->setting_count);
        config_set_all(reading, &scratch);
        config_merge_ids(reading);
        if (!inputs->incomplete) {
            config_check_whole(reading);
        }
    }
    buffer_deinit(&reading->given);
    arena_deinit(&scratch);
    reading->inputs = NULL;
    status = reading->status;
    if (status != STATUS_OK) {
        *problem = reading->first_problem;
        config_destroy(reading);
        return status;
    }
    config_make_warnings(reading);
    *config = reading;
    return STATUS_OK;
}

void config_destroy(struct config *config)
{
    if (config == NULL) {
        return;
    }
    for (size_t i = 0; i < WARNING_KINDS; i++) {
        buffer_deinit(&config->noted[i]);
    }
    arena_deinit(&config->arena);
    memory_free(config);
}

/* The entry of a key that the caller knows to exist with this type. */
static const struct config_entry *config_need(const struct config *config, const char *name, enum config_type type)
{
    const struct config_entry *entry = config_find(config, string_of(name));

    ASSERT(entry != NULL);
    ASSERT(entry->definition->type == type);
    return entry;
}

bool config_boolean(const struct config *config, const char *name)
{
    return config_need(config, name, CONFIG_TYPE_BOOLEAN)->value.integer != 0;
}

int16_t config_int16(const struct config *config, const char *name)
{
    const struct config_entry *entry = config_need(config, name, CONFIG_TYPE_INT16);

    ASSERT(!entry->value.null);
    return (int16_t)entry->value.integer;
}

int32_t config_int32(const struct config *config, const char *name)
{
    const struct config_entry *entry = config_need(config, name, CONFIG_TYPE_INT32);

    ASSERT(!entry->value.null);
    return (int32_t)entry->value.integer;
}

int64_t config_int64(const struct config *config, const char *name)
{
    const struct config_entry *entry = config_find(config, string_of(name));

    ASSERT(entry != NULL);
    ASSERT(entry->definition->type == CONFIG_TYPE_INT16 || entry->definition->type == CONFIG_TYPE_INT32 ||
           entry->definition->type == CONFIG_TYPE_INT64);
    ASSERT(!entry->value.null);
    return entry->value.integer;
}

const char *config_string(const struct config *config, const char *name)
{
    const struct config_entry *entry = config_find(config, string_of(name));

    ASSERT(entry != NULL);
    ASSERT(entry->definition->type == CONFIG_TYPE_STRING || entry->definition->type == CONFIG_TYPE_PASSWORD);
    return entry->value.text.data;
}

const struct string *config_list(const struct config *config, const char *name, size_t *count)
{
    const struct config_entry *entry = config_need(config, name, CONFIG_TYPE_LIST);

    *count = entry->value.item_count;
    return entry->value.items;
}

bool config_is_null(const struct config *config, const char *name)
{
    const struct config_entry *entry = config_find(config, string_of(name));

    ASSERT(entry != NULL);
    return entry->value.null;
}

bool config_is_given(const struct config *config, const char *name)
{
    const struct config_entry *entry = config_find(config, string_of(name));

    ASSERT(entry != NULL);
    return entry->source != CONFIG_SOURCE_DEFAULT && !entry->value.null;
}

size_t config_count(const struct config *config)
{
    return config->count;
}

const struct config_entry *config_at(const struct config *config, size_t index)
{
    ASSERT(index < config->count);
    return &config->entries[index];
}

size_t config_warning_count(const struct config *config)
{
    return config->warning_count;
}

const char *config_warning_at(const struct config *config, size_t index)
{
    ASSERT(index < config->warning_count);
    return config->warnings[index];
}

/* A value as the file would have to say it, on one line. A number or one of the key's own words is no secret, but any
 * other text that was filled in may be one. */
static void print_value(const struct config_entry *entry, struct buffer *into)
{
    const enum config_type type = entry->definition->type;
    const bool free_text = (type == CONFIG_TYPE_STRING || type == CONFIG_TYPE_LIST) && entry->definition->words == NULL;
    const struct string text = type == CONFIG_TYPE_PASSWORD && !entry->value.null ? STRING("[hidden]")
                               : free_text && entry->written != NULL              ? string_of(entry->written)
                                                                                  : entry->value.text;

    for (size_t i = 0; i < text.size; i++) {
        const char c = text.data[i];

        if (c == '\\') {
            buffer_append_format(into, "\\\\");
        } else if ((unsigned char)c < 0x20 || c == 0x7f) {
            buffer_append_format(into, "\\u%04x", (unsigned)(unsigned char)c);
        } else {
            buffer_append(into, &c, 1);
        }
    }
}

/* The rest of a line that began at `begin`. */
static void print_entry(const struct config_entry *entry, size_t begin, struct buffer *into)
{
    int padding;

    buffer_append_format(into, "%s=", entry->definition->name);
    print_value(entry, into);
    padding = 56 - (int)(into->size - begin);
    buffer_append_format(into, "%*s # %s", padding > 0 ? padding : 0, "", source_texts[entry->source]);
    if (entry->source == CONFIG_SOURCE_FILE) {
        buffer_append_format(into, ", line %d", entry->line);
    }
    buffer_append_format(into, "%s\n", entry->written != NULL ? ", filled in" : "");
}

void config_print(const struct config *config, struct buffer *into)
{
    for (size_t i = 0; i < config->count; i++) {
        print_entry(&config->entries[i], into->size, into);
    }
    for (size_t i = 0; i < config->listener_setting_count; i++) {
        const struct listener_setting *setting = &config->listener_settings[i];
        const size_t begin = into->size;

        buffer_append_format(into, LISTENER_PREFIX "%.*s.", STRING_ARGS(setting->listener));
        print_entry(&setting->entry, begin, into);
    }
}
