/* See identity.h. */
#include "cli/client/identity.h"

#include "cli/client/bearer_token.h"
#include "cli/client/cli.h"
#include "cli/client/credentials.h"
#include "common/base/memory.h"
#include "common/runtime/runtime.h"
#include "common/sasl/jaas.h"

#include <sys/stat.h>

#define ARENA_MAX ((size_t)1024 * 1024)

static bool take_mechanism(const struct property_options *given, const struct jaas *jaas,
                           enum sasl_mechanism *mechanism)
{
    const char *name = property_options_get(given, "sasl.mechanism");

    name = name != NULL ? name : property_options_get(given, "sasl.mechanisms");
    *mechanism = jaas->bearer ? SASL_OAUTHBEARER : jaas->scram ? SASL_SCRAM_SHA_512 : SASL_PLAIN;
    if (name == NULL || sasl_mechanism_find(string_of(name), mechanism)) {
        return true;
    }
    cli_error("sasl.mechanism: \"%s\" is not PLAIN, SCRAM-SHA-256, SCRAM-SHA-512 or OAUTHBEARER", name);
    return false;
}

/* Parses sasl.jaas.config into `jaas`, which stays empty if it is not set. False after an error line. */
static bool take_jaas(const struct property_options *given, struct arena *arena, struct jaas *jaas)
{
    const char *text = property_options_get(given, "sasl.jaas.config");
    const char *why;

    *jaas = (struct jaas){.scram = true};
    if (text == NULL) {
        return true;
    }
    jaas->scram = false;
    if (jaas_read(string_of(text), arena, jaas, &why) == STATUS_OK) {
        return true;
    }
    cli_error("sasl.jaas.config: the text %s", why);
    return false;
}

static bool take_user(const struct property_options *given, struct identity *identity)
{
    const char *name = property_options_get(given, "sasl.username");
    const char *password = property_options_get(given, "sasl.password");
    struct jaas jaas;

    if (!take_jaas(given, &identity->arena, &jaas) ||
        !take_mechanism(given, &jaas, &identity->sasl.mechanism)) {
        return false;
    }
    if (identity->sasl.mechanism == SASL_OAUTHBEARER) {
        return bearer_token_take(given, &identity->sasl);
    }
    identity->sasl.delegated = jaas.delegated && name == NULL;
    identity->sasl.name = name != NULL ? string_of(name) : jaas.username;
    identity->sasl.password = password != NULL ? string_of(password) : jaas.password;
    if (identity->sasl.name.size > 0 && identity->sasl.password.size > 0) {
        return true;
    }
    cli_error("SASL authentication needs credentials: sasl.%s is not set",
              identity->sasl.name.size > 0 ? "password" : "username");
    cli_hint("put sasl.username=NAME and sasl.password=PASSWORD in a file that only you can read; pass -X @FILE");
    return false;
}

bool identity_read(const struct property_options *given, struct identity **out)
{
    enum security_protocol protocol;
    struct identity *identity;

    *out = NULL;
    if (!credentials_protocol(given, &protocol)) {
        return false;
    }
    if (!security_needs_sasl(protocol)) {
        return true;
    }
    identity = memory_alloc_zero(1, sizeof(*identity));
    arena_init(&identity->arena, ARENA_MAX);
    runtime_fill_random(identity->secret, sizeof(identity->secret));
    identity->sasl.secret = identity->secret;
    if (!take_user(given, identity)) {
        identity_destroy(identity);
        return false;
    }
    *out = identity;
    return true;
}

void identity_destroy(struct identity *identity)
{
    if (identity != NULL) {
        arena_deinit(&identity->arena);
        memory_free(identity);
    }
}

void identity_check_file(const char *path, struct string text)
{
    static const char *const secrets[] = {"sasl.password", "sasl.jaas.config", "ssl.key.password",
                                          "sasl.oauthbearer.token="};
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
