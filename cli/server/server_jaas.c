/* See server_jaas.h. */
#include "cli/server/server_jaas.h"

#include "common/config/properties.h"
#include "common/sasl/jaas.h"
#include "common/sasl/jaas_file.h"

#define JAAS_OPTION "-Djava.security.auth.login.config="
#define JAAS_SECTION "KafkaServer"
#define JAAS_KEY "sasl.jaas.config"

/* The path in the last such option, which is the one that a JVM uses; NULL if there is none. */
static const char *path_of(const char *options, struct arena *arena)
{
    const char *path = NULL;

    for (const char *at = options; at != NULL && (at = strstr(at, JAAS_OPTION)) != NULL; path = at) {
        at += strlen(JAAS_OPTION);
    }
    if (path == NULL) {
        return NULL;
    }
    /* Java takes a URL too, and a second "=" excludes its other files. */
    path += strspn(path, "=\"'");
    path += strncmp(path, "file:", strlen("file:")) == 0 ? strlen("file:") : 0;
    return arena_copy_string(arena, (struct string){path, strcspn(path, " \t\r\n\"'")}).data;
}

/* The setting that a section supplies; NULL if the section is another program's. */
static const char *key_of(struct string name, struct arena *arena)
{
    const struct string suffix = STRING("." JAAS_SECTION);

    if (string_is(name, JAAS_SECTION)) {
        return JAAS_KEY;
    }
    if (name.size <= suffix.size || memcmp(name.data + name.size - suffix.size, suffix.data, suffix.size) != 0) {
        return NULL;
    }
    return arena_format(arena, "listener.name.%.*s." JAAS_KEY, (int)(name.size - suffix.size), name.data).data;
}

static void add_section(struct server_settings *settings, const char *path, const struct jaas_section *section,
                        const char *key)
{
    struct jaas_problem problem;
    struct jaas jaas;

    if (jaas_read_for(section->text, SASL_PLAIN, settings->arena, &jaas, &problem) != STATUS_OK) {
        server_settings_fail(settings, "%s: line %d: each entry of the section %.*s %s", path,
                             section->line + problem.line - 1, STRING_ARGS(section->name), problem.why);
        return;
    }
    const struct property property = {.key = string_of(key), .value = section->text, .line = section->line};

    server_settings_give(settings, property_setting(&property, path, settings->arena));
}

void server_jaas_add(struct server_settings *settings, const struct server_environment *environment)
{
    const char *path = path_of(server_variable_get(environment, "KAFKA_OPTS"), settings->arena);
    struct jaas_file file;
    bool any = false;

    if (path == NULL) {
        return;
    }
    if (server_settings_get(settings, JAAS_KEY) != NULL) {
        server_settings_note(
            settings, arena_format(settings->arena, "the JAAS file %s is ignored, as " JAAS_KEY " is set", path));
        return;
    }
    const struct string text = server_settings_read_file(settings, environment, "KAFKA_OPTS", path);

    if (text.data == NULL) {
        return;
    }
    if (jaas_file_read(text, settings->arena, &file) != STATUS_OK) {
        server_settings_fail(settings, "%s: line %d: %s", path, file.line, file.why);
        return;
    }
    for (size_t i = 0; i < file.count; i++) {
        const char *key = key_of(file.sections[i].name, settings->arena);

        if (key != NULL && server_settings_get(settings, key) == NULL) {
            add_section(settings, path, &file.sections[i], key);
        }
        any = any || key != NULL;
    }
    if (!any) {
        server_settings_note(settings, arena_format(settings->arena, "the JAAS file %s defines no users: it has no "
                                                                     "section " JAAS_SECTION " { ... };", path));
    }
}
