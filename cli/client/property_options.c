/* See property_options.h. */
#include "cli/client/property_options.h"

#include "cli/client/cli.h"
#include "cli/text/text_file.h"
#include "common/config/properties.h"

#include <errno.h>
#include <stdio.h>
#include <sys/stat.h>

int property_file_read(const char *path, struct buffer *text)
{
    const int error = text_file_read_path(path, PROPERTIES_FILE_MAX, text);

    return error == EFBIG ? 0 : error;
}

bool property_options_add_file(struct property_options *given, const char *label, const char *path)
{
    struct config_problem problem;
    struct buffer text;
    bool ok = false;

    buffer_init(&text);
    const int failed = property_file_read(path, &text);

    if (failed != 0) {
        cli_error("%s%s: cannot read the file: %s", label, path, text_file_error(failed));
    } else if (property_options_add_text(given, path, buffer_bytes(&text), &problem) != STATUS_OK) {
        cli_error("%s%s: %s", label, path, problem.text);
    } else {
        property_file_check_mode(path, (struct string){(const char *)text.data, text.size});
        ok = true;
    }
    buffer_deinit(&text);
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
    return true;
}

void property_file_check_mode(const char *path, struct string text)
{
    static const char *const secrets[] = {"sasl.password", "sasl.jaas.config", "ssl.key.password",
                                          "sasl.oauthbearer.token=", "basic.auth.user.info", "bearer.auth.token"};
    struct stat about;

    for (size_t i = 0; i < ARRAY_COUNT(secrets); i++) {
        if (text.size > 0 && memmem(text.data, text.size, secrets[i], strlen(secrets[i])) != NULL) {
            if (stat(path, &about) == 0 && (about.st_mode & 077) != 0) {
                cli_note("%s contains a password and is accessible to other users: chmod 600 %s", path, path);
            }
            return;
        }
    }
}
