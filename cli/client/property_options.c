/* See property_options.h. */
#include "cli/client/property_options.h"

#include "cli/client/cli.h"
#include "cli/text/text_file.h"
#include "common/config/properties.h"

#include <errno.h>
#include <fnmatch.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

int property_file_read(const char *path, struct buffer *text)
{
    const int error = text_file_read_path(path, PROPERTIES_FILE_MAX, text);

    return error == EFBIG ? 0 : error;
}

/* Unlike a server's disk, this also reads a pipe. */
static const char *read_source(struct disk *disk UNUSED, const char *path, struct buffer *text)
{
    const int error = property_file_read(path, text);

    return error != 0 ? text_file_error(error) : NULL;
}

struct placeholder_sources property_sources(void)
{
    return (struct placeholder_sources){.environment = environ, .read_file = read_source};
}

bool property_options_add_contents(struct property_options *given, const char *label, const char *path,
                                   struct bytes text)
{
    struct config_problem problem;
    size_t at = given->count;

    if (property_options_add_text(given, path, text, &problem) != STATUS_OK) {
        cli_error("%s%s: %s", label, path, problem.text);
        return false;
    }
    while (at < given->count && !property_file_check_mode(path, given->items[at].name, given->items[at].value)) {
        at++;
    }
    return true;
}

bool property_options_add_file(struct property_options *given, const char *label, const char *path)
{
    struct buffer text;

    buffer_init(&text);
    const int failed = property_file_read(path, &text);

    if (failed != 0) {
        cli_error("%s%s: cannot read the file: %s", label, path, text_file_error(failed));
    }
    const bool ok = failed == 0 && property_options_add_contents(given, label, path, buffer_bytes(&text));

    buffer_deinit(&text);
    return ok;
}

bool property_options_resolve(struct property_options *given, const struct property_options *stronger)
{
    const struct placeholder_sources sources = property_sources();
    bool ok = true;

    property_options_fill(given, &sources);
    for (size_t i = 0; i < given->count; i++) {
        const struct config_setting *property = &given->items[i];

        if (property->problem != NULL && (stronger == NULL || property_options_get(stronger, property->name) == NULL)) {
            cli_error("%s: %s: %s", property->place, property->name, property->problem);
            ok = false;
        }
    }
    return ok;
}

bool property_options_read(const struct arguments *arguments, struct property_options *given)
{
    size_t at = 0;

    property_options_init(given);
    for (const char *text; (text = arguments_next(arguments, "property", &at)) != NULL;) {
        const char *equals = strchr(text, '=');

        if (text[0] == '@') {
            if (!property_options_add_file(given, "-X @", text + 1)) {
                return false;
            }
            continue;
        }
        if (equals == NULL || equals == text) {
            cli_error("-X: \"%s\" is not KEY=VALUE", text);
            cli_hint("for example -X linger.ms=50, or -X @FILE for a properties file");
            return false;
        }
        property_options_add(given, (struct string){text, (size_t)(equals - text)}, string_of(equals + 1), "-X");
    }
    return property_options_resolve(given, NULL);
}

bool property_file_check_mode(const char *path, const char *name, const char *value)
{
    static const char *const secrets[] = {"*sasl.password",         "*sasl.jaas.config",    "*ssl.key.password",
                                          "sasl.oauthbearer.token", "*basic.auth.user.info", "*bearer.auth.token"};
    struct stat about;

    for (size_t i = 0; i < ARRAY_COUNT(secrets); i++) {
        if (fnmatch(secrets[i], name, 0) == 0 && !placeholders_occur(value)) {
            if (stat(path, &about) == 0 && (about.st_mode & 077) != 0) {
                cli_note("%s contains a password and is accessible to other users: chmod 600 %s", path, path);
            }
            return true;
        }
    }
    return false;
}
