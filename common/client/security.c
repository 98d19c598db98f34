/* See security.h. */
#include "common/client/security.h"

#include "common/base/encoding.h"
#include "common/base/memory.h"
#include "common/base/url.h"
#include "common/sasl/jaas.h"
#include "common/tls/tls.h"

#include <ctype.h>
#include <strings.h>

#define TOKEN_KEY "sasl.oauthbearer.token"
#define TOKEN_URL_KEY "sasl.oauthbearer.token.endpoint.url"
/* Servers accept no more. */
#define TOKEN_MAX 65536
#define QUOTED_MAX 20

_Static_assert(CONFIG_PROBLEM_MAX >= TLS_PROBLEM_MAX, "one text holds either problem");

/* A value that an error text may show. A stray backslash joins the next line, which may hold a password, to a value. */
static const char *quotable(const struct config_setting *property)
{
    const char *value = config_setting_shown(property);

    return strlen(value) <= QUOTED_MAX && strpbrk(value, "=: ") == NULL ? value : "...";
}

enum status client_security_protocol(const struct property_options *given, enum security_protocol *protocol,
                                     struct config_problem *problem)
{
    const struct config_setting *property = property_options_find(given, "security.protocol");

    *protocol = SECURITY_PLAINTEXT;
    if (property == NULL || security_protocol_parse(string_of(property->value), protocol)) {
        return STATUS_OK;
    }
    return config_invalid(problem, "security.protocol: \"%s\" is not PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL",
                          quotable(property));
}

/* --- TLS --- */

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

static enum status read_tls(struct client_security *security, const struct property_options *given,
                            struct config_problem *problem)
{
    static const struct config_definition list = {.name = "ssl.cipher.suites", .type = CONFIG_TYPE_LIST};
    static const char *const authority_texts[] = {"ssl.truststore.certificates", "ssl.ca.pem", NULL};
    static const char *const authority_files[] = {"ssl.truststore.location", "ssl.ca.location", NULL};
    static const char *const certificate_texts[] = {"ssl.keystore.certificate.chain", "ssl.certificate.pem", NULL};
    static const char *const certificate_files[] = {"ssl.keystore.location", "ssl.certificate.location", NULL};
    static const char *const key_texts[] = {"ssl.keystore.key", "ssl.key.pem", NULL};
    static const char *const key_files[] = {"ssl.keystore.location", "ssl.key.location", NULL};
    const char *check = property_options_get(given, "ssl.endpoint.identification.algorithm");
    struct tls_settings settings = {.old_version = true, .new_version = true};
    const char *versions = property_options_get(given, "ssl.enabled.protocols");
    const struct string suite_names = string_of(property_options_get(given, list.name));
    struct config_value suites;

    if (config_value_parse(&list, suite_names, &security->arena, &suites, problem) != STATUS_OK) {
        return STATUS_INVALID;
    }
    if (versions != NULL && versions[0] != '\0') {
        settings.old_version = strcasestr(versions, "TLSv1.2") != NULL;
        settings.new_version = strcasestr(versions, "TLSv1.3") != NULL;
    }
    settings.ciphers = suites.items;
    settings.cipher_count = suites.item_count;
    settings.authorities = source_of(given, authority_texts, authority_files);
    settings.certificates = source_of(given, certificate_texts, certificate_files);
    settings.key = source_of(given, key_texts, key_files);
    settings.key_password = property_options_get(given, "ssl.key.password");
    settings.authorities.password = property_options_get(given, "ssl.truststore.password");
    settings.certificates.password = property_options_get(given, "ssl.keystore.password");
    settings.key.password = settings.certificates.password;
    settings.no_kernel = true; /* a client sends no files */
    settings.any_host = check != NULL && (check[0] == '\0' || strcasecmp(check, "none") == 0);
    return tls_create(security->disk, &settings, &security->tls, problem->text);
}

/* --- bearer tokens: the identity's `password` holds the token, or its `name` the path of the file --- */

static struct string token_of_property(const struct sasl_identity *identity, struct arena *arena)
{
    (void)arena;
    return identity->password;
}

/* END: the file is empty. UNSUPPORTED: it is UTF-16. */
static enum status read_token(struct disk *disk, const char *path, struct arena *arena, struct string *token)
{
    uint8_t *data = NULL;
    size_t size = 0;
    const enum status status = disk_read_file(disk, path, (size_t)4 * TOKEN_MAX, &data, &size);

    *token = STRING_NULL;
    if (status != STATUS_OK) {
        return status;
    }
    struct bytes text = bytes_of(data, size);

    if (!text_skip_mark(&text)) {
        memory_free(data);
        return STATUS_UNSUPPORTED;
    }
    struct string found = properties_trim((struct string){(const char *)text.data, text.size});

    while (found.size > 0 && isspace((unsigned char)found.data[0])) {
        found = (struct string){found.data + 1, found.size - 1};
    }
    if (found.size > 0 && found.size <= TOKEN_MAX) {
        *token = arena_copy_string(arena, found);
    }
    memory_free(data);
    if (found.size == 0) {
        return STATUS_END;
    }
    return found.size > TOKEN_MAX ? STATUS_TOO_LARGE : STATUS_OK;
}

static struct string token_of_file(const struct sasl_identity *identity, struct arena *arena)
{
    const struct client_security *security =
        (const void *)((const char *)identity - offsetof(struct client_security, sasl));
    struct string token;

    (void)read_token(security->disk, identity->name.data, arena, &token);
    return token;
}

static enum status read_bearer(struct client_security *security, const struct property_options *given,
                               struct config_problem *problem)
{
    const struct url url = url_parse(property_options_get(given, TOKEN_URL_KEY));
    struct sasl_identity *identity = &security->sasl;
    struct string token;

    identity->password = string_of(property_options_get(given, TOKEN_KEY));
    if (identity->password.size > 0) {
        identity->bearer_token = token_of_property;
        return STATUS_OK;
    }
    if (!string_is(url.scheme, "file")) {
        security->hint = "millrace does not request tokens from an issuer; obtain one with the provider's own tools";
        return config_invalid(problem, "OAUTHBEARER needs a token: set " TOKEN_URL_KEY "=file:PATH or " TOKEN_KEY);
    }
    /* The further slashes of file:///PATH do not change a path. */
    identity->name = string_of(url.scheme.data + strlen("file:"));
    identity->bearer_token = token_of_file;
    const enum status status = read_token(security->disk, identity->name.data, &security->arena, &token);

    if (status == STATUS_OK) {
        return STATUS_OK;
    }
    return config_invalid(problem, "cannot read a token from %s: %s", identity->name.data,
                          status == STATUS_END           ? "the file is empty"
                          : status == STATUS_UNSUPPORTED ? TEXT_IS_UTF16
                                                         : status_text(status));
}

/* --- SASL --- */

static enum status read_sasl(struct client_security *security, const struct property_options *given,
                             struct config_problem *problem)
{
    const struct config_setting *text = property_options_find(given, "sasl.jaas.config");
    const struct config_setting *mechanism = property_options_find(given, "sasl.mechanism");
    const char *name = property_options_get(given, "sasl.username");
    const char *password = property_options_get(given, "sasl.password");
    struct sasl_identity *identity = &security->sasl;
    struct jaas jaas = {.scram = text == NULL};
    const char *why = "";

    if (text != NULL && jaas_read(string_of(text->value), &security->arena, &jaas, &why) != STATUS_OK) {
        config_problem_set(problem, "sasl.jaas.config: the text %s", why);
        config_setting_locate(text, problem);
        return STATUS_INVALID;
    }
    mechanism = mechanism != NULL ? mechanism : property_options_find(given, "sasl.mechanisms");
    identity->mechanism = jaas.scram ? SASL_SCRAM_SHA_512 : SASL_PLAIN;
    identity->mechanism = jaas.bearer ? SASL_OAUTHBEARER : identity->mechanism;
    if (mechanism != NULL && !sasl_mechanism_find(string_of(mechanism->value), &identity->mechanism)) {
        return config_invalid(problem,
                              "sasl.mechanism: \"%s\" is not PLAIN, SCRAM-SHA-256, SCRAM-SHA-512 or OAUTHBEARER",
                              quotable(mechanism));
    }
    security->identity = identity;
    if (identity->mechanism == SASL_OAUTHBEARER) {
        return read_bearer(security, given, problem);
    }
    identity->cache = arena_need(&security->arena, 1, sizeof(*identity->cache));
    identity->delegated = jaas.delegated && name == NULL;
    identity->name = name != NULL ? string_of(name) : jaas.username;
    identity->password = password != NULL ? string_of(password) : jaas.password;
    if (identity->name.size > 0 && identity->password.size > 0) {
        return STATUS_OK;
    }
    security->hint =
        "put sasl.username=NAME and sasl.password=PASSWORD in a file that only you can read; pass -X @FILE";
    return config_invalid(problem, "SASL authentication needs credentials: sasl.%s is not set",
                          identity->name.size > 0 ? "password" : "username");
}

enum status client_security_init(struct client_security *security, const struct property_options *given,
                                 struct disk *disk, const uint8_t secret[SASL_SECRET_SIZE],
                                 struct config_problem *problem)
{
    enum security_protocol protocol;
    enum status status = client_security_protocol(given, &protocol, problem);

    *security = (struct client_security){.disk = disk, .sasl.secret = security->secret};
    memcpy(security->secret, secret, SASL_SECRET_SIZE);
    arena_init(&security->arena, SIZE_MAX / 2);
    if (status == STATUS_OK && security_is_encrypted(protocol)) {
        status = read_tls(security, given, problem);
    }
    if (status == STATUS_OK && security_needs_sasl(protocol)) {
        status = read_sasl(security, given, problem);
    }
    return status;
}

void client_security_deinit(struct client_security *security)
{
    tls_destroy(security->tls);
    arena_deinit(&security->arena);
}
