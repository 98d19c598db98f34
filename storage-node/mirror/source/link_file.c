/* See link_file.h. */
#include "storage-node/mirror/source/link_file.h"

#include "common/base/memory.h"
#include "common/config/properties.h"
#include "common/mirror/mirror.h"
#include "common/tls/tls.h"

#include <stdio.h>

#define DEFAULT_PORT 9092
#define DEFAULT_CLIENT_ID "millrace-mirror"
#define CLIENT_ID_MAX 1024

static enum status read_bootstrap(struct link_file *file, struct config_problem *problem)
{
    const char *servers = property_options_get(&file->properties, "bootstrap.servers");

    servers = servers != NULL ? servers : property_options_get(&file->properties, "metadata.broker.list");
    if (servers == NULL) {
        return config_invalid(problem, "bootstrap.servers is not set");
    }
    /* No host has these characters: they are quotes, another separator, or a line that a backslash has joined. */
    if (strpbrk(servers, "\"';=") != NULL ||
        address_list_parse(string_of(servers), DEFAULT_PORT, &file->bootstrap) != STATUS_OK) {
        return config_invalid(problem, "bootstrap.servers is not a list of up to %d HOST:PORT, separated by commas",
                              ADDRESSES_MAX);
    }
    return STATUS_OK;
}

/* A misspelt security.protocol would otherwise make the node connect without encryption or authentication. */
static enum status require_protocol(const struct property_options *given, struct config_problem *problem)
{
    if (property_options_get(given, "security.protocol") != NULL) {
        return STATUS_OK;
    }
    for (size_t i = 0; i < given->count; i++) {
        const struct string name = string_of(given->items[i].name);

        if (string_starts_with(name, STRING("sasl.")) || string_starts_with(name, STRING("ssl."))) {
            return config_invalid(problem, "it has TLS or SASL settings, but security.protocol is not set");
        }
    }
    return STATUS_OK;
}

static enum status read_properties(struct property_options *properties, struct bytes text,
                                   const struct placeholder_sources *sources, struct config_problem *problem)
{
    const enum status status = property_options_add_text(properties, "", text, problem);

    property_options_fill(properties, sources);
    for (size_t i = 0; i < properties->count; i++) {
        const struct config_setting *property = &properties->items[i];

        if (property->problem != NULL) {
            return config_invalid(problem, "line %d: %s: %s", property->line, property->name, property->problem);
        }
    }
    return status;
}

static bool have_same_values(const struct property_options *a, const struct property_options *b)
{
    bool same = a->count == b->count;

    for (size_t i = 0; same && i < a->count; i++) {
        same = strcmp(a->items[i].name, b->items[i].name) == 0 && strcmp(a->items[i].value, b->items[i].value) == 0;
    }
    return same;
}

static enum status apply_properties(struct link_file *file, struct disk *disk, const uint8_t secret[SASL_SECRET_SIZE],
                                    struct config_problem *problem)
{
    enum status status;

    file->client_id = property_options_get(&file->properties, "client.id");
    file->client_id = file->client_id != NULL ? file->client_id : DEFAULT_CLIENT_ID;
    if (strlen(file->client_id) > CLIENT_ID_MAX) {
        return config_invalid(problem, "client.id is longer than %d bytes", CLIENT_ID_MAX);
    }
    status = read_bootstrap(file, problem);
    status = status == STATUS_OK ? require_protocol(&file->properties, problem) : status;
    return status == STATUS_OK ? client_security_init(&file->security, &file->properties, disk, secret, problem)
                               : status;
}

/* The values are compared and not the text, because a password may have changed in a file that a placeholder names. */
static enum status load_file(const struct placeholder_sources *sources, struct bytes text,
                             const uint8_t secret[SASL_SECRET_SIZE], const struct link_file *current,
                             struct link_file **out, struct config_problem *problem)
{
    struct link_file *file = memory_alloc_zero(1, sizeof(*file));
    bool renewed;

    property_options_init(&file->properties);
    enum status status = read_properties(&file->properties, text, sources, problem);

    if (status == STATUS_OK && (current == NULL || !have_same_values(&current->properties, &file->properties))) {
        status = apply_properties(file, sources->disk, secret, problem);
        *out = status == STATUS_OK ? file : NULL;
    } else if (status == STATUS_OK && current->security.tls != NULL) {
        status = tls_reload(current->security.tls, sources->disk, &renewed, problem->text);
    }
    if (*out == NULL) {
        link_file_destroy(file);
    }
    return status == STATUS_OK ? STATUS_OK : STATUS_INVALID;
}

enum status link_file_read(const struct placeholder_sources *sources, const char *directory, struct string name,
                           const uint8_t secret[SASL_SECRET_SIZE], const struct link_file *current,
                           struct link_file **file, struct config_problem *problem)
{
    struct config_problem why = {.text = ""};
    char path[DISK_PATH_MAX];
    uint8_t *data = NULL;
    size_t size = 0;

    *file = NULL;
    if (!mirror_link_name_valid(name)) {
        return config_invalid(problem, "a link's name is up to %d letters, digits, '.', '_' and '-', with no dot first",
                              MIRROR_LINK_NAME_MAX);
    }
    const int length = snprintf(path, sizeof(path), "%s/%.*s" LINK_FILE_SUFFIX, directory, STRING_ARGS(name));
    enum status status = (size_t)length < sizeof(path)
                             ? disk_read_file(sources->disk, path, (size_t)PROPERTIES_FILE_MAX, &data, &size)
                             : STATUS_TOO_LARGE;

    if (status != STATUS_OK) {
        config_problem_set(problem, "cannot read the link file %s: %s", path, status_text(status));
        return status;
    }
    status = load_file(sources, bytes_of(data, size), secret, current, file, &why);
    memory_free(data);
    if (status != STATUS_OK) {
        config_problem_set(problem, "%s: %s", path, why.text);
    }
    return status;
}

void link_file_destroy(struct link_file *file)
{
    if (file != NULL) {
        client_security_deinit(&file->security);
        property_options_deinit(&file->properties);
        memory_free(file);
    }
}
