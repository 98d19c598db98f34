/* See credentials.h. */
#include "cli/client/credentials.h"

#include "cli/client/cli.h"
#include "common/config/config_definition.h"
#include "common/tls/tls.h"

#include <strings.h>

_Static_assert(CONFIG_PROBLEM_MAX >= TLS_PROBLEM_MAX, "one text holds either problem");

/* The first of some properties that is given, by Kafka's name or librdkafka's. */
static const char *first_given(const struct property_options *given, const char *const *names, const char **name)
{
    for (; *names != NULL; names++) {
        const char *value = property_options_get(given, *names);

        if (value != NULL && value[0] != '\0') {
            *name = *names;
            return value;
        }
    }
    return NULL;
}

static struct tls_source source_of(const struct property_options *given, const char *const *texts,
                                   const char *const *files)
{
    struct tls_source source = {.name = files[0]};
    const char *text = first_given(given, texts, &source.name);

    if (text != NULL) {
        source.text = string_of(text);
    } else {
        source.path = first_given(given, files, &source.name);
    }
    return source;
}

/* Creates the credentials with the versions and suites that the properties allow. False after an error line. */
static bool create_restricted(const struct property_options *given, struct disk *disk, struct tls_settings *settings,
                              struct tls **tls)
{
    static const struct config_definition list = {.name = "ssl.cipher.suites", .type = CONFIG_TYPE_LIST};
    const char *versions = property_options_get(given, "ssl.enabled.protocols");
    struct config_problem problem;
    struct config_value suites;
    struct arena arena;
    bool created;

    if (versions != NULL && versions[0] != '\0') {
        settings->old_version = strcasestr(versions, "TLSv1.2") != NULL;
        settings->new_version = strcasestr(versions, "TLSv1.3") != NULL;
    }
    arena_init(&arena, SIZE_MAX / 2);
    created = config_value_parse(&list, string_of(property_options_get(given, list.name)), &arena, &suites, &problem) ==
              STATUS_OK;
    settings->ciphers = suites.items;
    settings->cipher_count = suites.item_count;
    created = created && tls_create(disk, settings, tls, problem.text) == STATUS_OK;
    if (!created) {
        cli_error("%s", problem.text);
    }
    arena_deinit(&arena); /* only tls_reload would need the suites again, and commands do not reload */
    return created;
}

bool credentials_protocol(const struct property_options *given, enum security_protocol *protocol)
{
    const char *text = property_options_get(given, "security.protocol");

    *protocol = SECURITY_PLAINTEXT;
    if (text == NULL || security_protocol_parse(string_of(text), protocol)) {
        return true;
    }
    cli_error("security.protocol: \"%s\" is not PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL", text);
    return false;
}

bool credentials_read(const struct property_options *given, struct disk *disk, struct tls **tls)
{
    static const char *const authority_texts[] = {"ssl.truststore.certificates", "ssl.ca.pem", NULL};
    static const char *const authority_files[] = {"ssl.truststore.location", "ssl.ca.location", NULL};
    static const char *const certificate_texts[] = {"ssl.keystore.certificate.chain", "ssl.certificate.pem", NULL};
    static const char *const certificate_files[] = {"ssl.keystore.location", "ssl.certificate.location", NULL};
    static const char *const key_texts[] = {"ssl.keystore.key", "ssl.key.pem", NULL};
    static const char *const key_files[] = {"ssl.keystore.location", "ssl.key.location", NULL};
    const char *check = property_options_get(given, "ssl.endpoint.identification.algorithm");
    struct tls_settings settings = {.old_version = true, .new_version = true};
    enum security_protocol protocol;

    *tls = NULL;
    if (!credentials_protocol(given, &protocol)) {
        return false;
    }
    if (!security_is_encrypted(protocol)) {
        return true;
    }
    settings.authorities = source_of(given, authority_texts, authority_files);
    settings.certificates = source_of(given, certificate_texts, certificate_files);
    settings.key = source_of(given, key_texts, key_files);
    settings.key_password = property_options_get(given, "ssl.key.password");
    settings.authorities.password = property_options_get(given, "ssl.truststore.password");
    settings.certificates.password = property_options_get(given, "ssl.keystore.password");
    settings.key.password = settings.certificates.password;
    settings.no_kernel = true; /* a command sends no files */
    settings.any_host = check != NULL && (check[0] == '\0' || strcasecmp(check, "none") == 0);
    return create_restricted(given, disk, &settings, tls);
}
