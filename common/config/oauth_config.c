/* See oauth_config.h. */
#include "common/config/oauth_config.h"

#include "common/base/url.h"
#include "common/config/monitoring_config.h"
#include "common/config/sasl_config.h"
#include "common/config/server_config.h"

#define LISTENER CONFIG_FLAG_LISTENER
#define KEY(name) "sasl.oauthbearer." name
#define PACKAGE "org.apache.kafka.common.security.oauthbearer."
#define PREFIX_MAX 64
#define YEAR_MS INT64_C(31536000000)

static const char *const handlers[] = {PACKAGE "OAuthBearerValidatorCallbackHandler",
                                       PACKAGE "secured.OAuthBearerValidatorCallbackHandler", "", NULL};
static const char *const validators[] = {PACKAGE "DefaultJwtValidator", PACKAGE "BrokerJwtValidator", NULL};

/* True for file:/PATH and file:///PATH. */
static bool is_file_url(struct url url)
{
    return string_is(url.scheme, "file") && url.authority.size == 0 && url.path.data[0] == '/';
}

/* The decoded path of a file URL, in `arena`; NULL for any other URL. */
static const char *file_url_path(struct url url, struct arena *arena)
{
    return is_file_url(url) ? url_decode(arena, url.path, false).data : NULL;
}

static enum status check_url(const struct config_value *value, struct arena *arena, struct config_problem *problem)
{
    const struct url url = url_parse(value->text.data);

    (void)arena;
    /* DescribeConfigs shows the URL, so it must not hold a password. */
    if (is_file_url(url) ||
        (url_is_http(url) && url.authority.size > 0 && memchr(url.authority.data, '@', url.authority.size) == NULL)) {
        return STATUS_OK;
    }
    return config_invalid(problem, "expected https://HOST/PATH, http://HOST/PATH or file:/PATH, without credentials");
}

/* Lists of principals, such as super.users, must be able to hold the names. */
static enum status check_prefix(const struct config_value *value, struct arena *arena, struct config_problem *problem)
{
    static const char allowed[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.:/@";

    (void)arena;
    if (value->text.size == 0 ||
        (value->text.size <= PREFIX_MAX && strspn(value->text.data, allowed) == value->text.size)) {
        return STATUS_OK;
    }
    return config_invalid(problem, "expected at most %d letters, digits and characters of -_.:/@", PREFIX_MAX);
}

static const struct config_definition rows[] = {
    CONFIG_TEXT(KEY("jwks.endpoint.url"), LISTENER, NULL, check_url,
                "Location of the token issuer's JSON Web Key Set, as an https, http or file URL. Required for "
                "OAUTHBEARER."),
    CONFIG_TEXT(KEY("jwks.endpoint.token.file"), LISTENER | CONFIG_FLAG_OWN, NULL, NULL,
                "File with a bearer token for an https key set URL that requires one, as Kubernetes' does. It is read "
                "for each download."),
    CONFIG_INT64(KEY("jwks.endpoint.refresh.ms"), CONFIG_UNIT_MS, LISTENER, "3600000", 100, YEAR_MS,
                 "Interval at which the key set is loaded again. A token with an unknown key id causes an earlier "
                 "load."),
    CONFIG_INT64(KEY("jwks.endpoint.retry.backoff.ms"), CONFIG_UNIT_MS, LISTENER, "100", 1, YEAR_MS,
                 "Delay after a failed load of the key set. It doubles with each further failure."),
    CONFIG_INT64(KEY("jwks.endpoint.retry.backoff.max.ms"), CONFIG_UNIT_MS, LISTENER, "10000", 1, YEAR_MS,
                 "Maximum delay after a failed load of the key set."),
    CONFIG_INT64(KEY("jwks.endpoint.outage.max.ms"), CONFIG_UNIT_MS, LISTENER | CONFIG_FLAG_OWN, "86400000", 1, YEAR_MS,
                 "How long the previous keys stay in use while the key set cannot be loaded. Afterwards no token is "
                 "accepted until a load succeeds."),
    CONFIG_TEXT(KEY("expected.issuer"), LISTENER, NULL, NULL, "Value that the iss claim of a token must have."),
    CONFIG_LIST(KEY("expected.audience"), LISTENER, NULL, NULL, NULL,
                "Audiences of which the aud claim of a token must name at least one."),
    CONFIG_BOOLEAN(KEY("allow.unverified.issuer"), LISTENER, "false",
                   "Accept tokens of any issuer if sasl.oauthbearer.expected.issuer is not set."),
    CONFIG_BOOLEAN(KEY("allow.unverified.audience"), LISTENER, "false",
                   "Accept tokens for any audience if sasl.oauthbearer.expected.audience is not set."),
    CONFIG_INT32(KEY("clock.skew.seconds"), CONFIG_UNIT_NONE, LISTENER, "30", 0, INT32_MAX,
                 "Tolerance in seconds for the exp and nbf claims of a token."),
    CONFIG_TEXT(KEY("sub.claim.name"), LISTENER, "sub", NULL, "Claim of a token that holds the user name."),
    CONFIG_TEXT(KEY("user.prefix"), LISTENER | CONFIG_FLAG_OWN, NULL, check_prefix,
                "Text that is put before the user name of each token, such as oauth-, so that no token has the name "
                "of a user with a password or a certificate. Use the same on every server. A token with the name of "
                "a user with a password is refused, unless this is set to the empty text."),
    CONFIG_WORD(KEY("jwt.validator.class"), LISTENER, PACKAGE "DefaultJwtValidator", validators,
                "Accepted for compatibility with Kafka. Tokens are always validated against the key set."),
    CONFIG_WORD("sasl.server.callback.handler.class", LISTENER, "", handlers,
                "Accepted for compatibility with Kafka. Tokens are always validated against the key set."),
    CONFIG_PASSWORD("oauthbearer.sasl.jaas.config", LISTENER,
                    "Optional OAuthBearerLoginModule entry. Its option ssl.truststore.location names a PEM file with "
                    "the CA certificates for an https key set URL, instead of the system's."),
};

const struct config_table server_oauth_keys = {rows, ARRAY_COUNT(rows)};

static const struct config_value *value_of(const struct config *config, struct string listener, const char *name)
{
    return &config_of_listener(config, listener, name)->value;
}

static uint64_t nanoseconds(const struct config *config, struct string listener, const char *name)
{
    return (uint64_t)value_of(config, listener, name)->integer * NS_PER_MS;
}

bool oauth_config_is_enabled(const struct config *config, struct string listener)
{
    return config_value_has(value_of(config, listener, "sasl.enabled.mechanisms"), STRING("OAUTHBEARER"));
}

bool oauth_config_lacks_prefix(const struct config *config, struct string listener)
{
    return oauth_config_is_enabled(config, listener) && value_of(config, listener, KEY("user.prefix"))->text.size == 0;
}

struct string oauth_config_of_http(const struct config *config, struct arena *arena)
{
    static const char key[] = "sasl.enabled.mechanisms";
    size_t count;
    const struct config_listener *listeners = server_config_listeners(config, arena, &count);

    if (config_find(config, STRING("console.enable")) == NULL && monitoring_config_registry(config, arena) == NULL) {
        return STRING_NULL; /* a node, which may share its file with the controllers */
    }
    if (config_of_listener(config, HTTP_LISTENER_NAME, key) != config_find(config, string_of(key))) {
        return oauth_config_is_enabled(config, HTTP_LISTENER_NAME) ? HTTP_LISTENER_NAME : STRING_NULL;
    }
    for (size_t i = 0; i < count; i++) {
        if (security_needs_sasl(listeners[i].protocol) && oauth_config_is_enabled(config, listeners[i].name)) {
            return listeners[i].name;
        }
    }
    return STRING_NULL;
}

static enum status read_rules(const struct config *config, struct string listener, struct jwt_rules *rules,
                              struct config_problem *problem)
{
    const struct string issuer = value_of(config, listener, KEY("expected.issuer"))->text;
    const struct config_value *audience = value_of(config, listener, KEY("expected.audience"));
    const struct string claim = value_of(config, listener, KEY("sub.claim.name"))->text;
    const char *missing = NULL;

    *rules = (struct jwt_rules){.issuer = issuer.size > 0 ? issuer : STRING_NULL,
                                .audiences = audience->items,
                                .audience_count = audience->item_count,
                                .subject_claim = claim.size > 0 ? claim.data : "sub",
                                .prefix = value_of(config, listener, KEY("user.prefix"))->text,
                                .skew_ms = value_of(config, listener, KEY("clock.skew.seconds"))->integer * 1000};
    /* Providers sign the tokens of many tenants and applications with the same keys. */
    if (issuer.size == 0 && value_of(config, listener, KEY("allow.unverified.issuer"))->integer == 0) {
        missing = "issuer";
    } else if (audience->item_count == 0 &&
               value_of(config, listener, KEY("allow.unverified.audience"))->integer == 0) {
        missing = "audience";
    }
    return missing == NULL ? STATUS_OK
                           : config_invalid(problem,
                                            KEY("expected.%s (listener %.*s): required for OAUTHBEARER, unless ")
                                                KEY("allow.unverified.%s is true"),
                                            missing, STRING_ARGS(listener), missing);
}

enum status oauth_config_read(const struct config *config, struct string listener, struct arena *arena,
                              struct oauth_settings *settings, struct config_problem *problem)
{
    const struct string url = value_of(config, listener, KEY("jwks.endpoint.url"))->text;
    const struct string token_path = value_of(config, listener, KEY("jwks.endpoint.token.file"))->text;
    const struct config_entry *prefix = config_of_listener(config, listener, KEY("user.prefix"));
    struct jaas jaas;

    if (url.size == 0) {
        return config_invalid(problem, KEY("jwks.endpoint.url (listener %.*s): required for OAUTHBEARER"),
                              STRING_ARGS(listener));
    }
    if (token_path.size > 0 && !url_has_scheme(url_parse(url.data), "https")) {
        return config_invalid(problem, KEY("jwks.endpoint.token.file (listener %.*s): the key set's URL must be https"),
                              STRING_ARGS(listener));
    }
    if (sasl_config_jaas(config, listener, SASL_OAUTHBEARER, arena, &jaas, problem) != STATUS_OK) {
        return STATUS_INVALID;
    }
    settings->keys = (struct key_source_options){
        .listener = listener,
        .path = file_url_path(url_parse(url.data), arena),
        .url = url.data,
        .authorities = arena_copy_string(arena, jaas.truststore).data,
        .token_path = token_path.size > 0 ? token_path.data : NULL,
        .refresh_ns = nanoseconds(config, listener, KEY("jwks.endpoint.refresh.ms")),
        .backoff_ns = nanoseconds(config, listener, KEY("jwks.endpoint.retry.backoff.ms")),
        .backoff_max_ns = nanoseconds(config, listener, KEY("jwks.endpoint.retry.backoff.max.ms")),
        .outage_max_ns = nanoseconds(config, listener, KEY("jwks.endpoint.outage.max.ms"))};
    settings->shares_names = prefix->source != CONFIG_SOURCE_DEFAULT && prefix->value.text.size == 0;
    return read_rules(config, listener, &settings->jwt, problem);
}

enum status oauth_config_check(const struct config *config, struct string listener, struct arena *arena,
                               struct config_problem *problem)
{
    struct oauth_settings settings = {0};
    char why[DOWNLOAD_PROBLEM_MAX];
    const enum status status = oauth_config_read(config, listener, arena, &settings, problem);

    if (status == STATUS_OK && settings.keys.path != NULL && config_keys_disk(config) != NULL &&
        !key_source_check_file(config_keys_disk(config), settings.keys.path, why)) {
        return config_invalid(problem, KEY("jwks.endpoint.url (listener %.*s): %s"), STRING_ARGS(listener), why);
    }
    return status;
}
