/* See store_config.h. */
#include "common/config/store_config.h"

#include "common/base/assert.h"
#include "common/base/url.h"
#include "common/env/store.h"

#define URL_KEY "remote.storage.url"
#define ENABLE_KEY "remote.log.storage.system.enable"
#define S3_KEY "remote.storage.s3."

static const char *const store_checksums[] = {"crc32c", "md5", NULL};
static const char *const store_encryptions[] = {"default", "AES256", "aws:kms", "aws:kms:dsse", NULL};

static const struct config_definition store_rows[] = {
    CONFIG_TEXT(URL_KEY, CONFIG_FLAG_OWN, NULL, NULL,
                "The store of tiered storage: s3://BUCKET/PREFIX, or file:///PATH for a folder that exists. All nodes "
                "and controllers must see the same store. If not set, tiered storage is off."),
    CONFIG_BOOLEAN(ENABLE_KEY, CONFIG_FLAG_NONE, NULL,
                   "Optional: remote.storage.url alone enables tiered storage. If set, it must agree with that."),
    CONFIG_INT32("remote.storage.timeout.ms", CONFIG_UNIT_MS, CONFIG_FLAG_OWN, "30000", 1000, INT32_MAX,
                 "Time after which a request to S3 that transfers less than 1 KiB a second is repeated."),
    CONFIG_INT32("remote.log.reader.threads", CONFIG_UNIT_NONE, CONFIG_FLAG_NONE, "10", 1, 64,
                 "Maximum number of concurrent downloads from the store."),
    CONFIG_INT32("remote.log.manager.copier.thread.pool.size", CONFIG_UNIT_NONE, CONFIG_FLAG_NONE, "10", 1, 64,
                 "Maximum number of concurrent uploads, listings and deletions in the store."),
    CONFIG_TEXT(S3_KEY "endpoint", CONFIG_FLAG_OWN, NULL, NULL,
                "The S3 server, as https://HOST:PORT or http://HOST:PORT. If not set, Amazon's for the region."),
    CONFIG_TEXT(S3_KEY "region", CONFIG_FLAG_OWN, NULL, NULL,
                "The bucket's region. If not set, $AWS_REGION, $AWS_DEFAULT_REGION or us-east-1."),
    CONFIG_BOOLEAN(S3_KEY "path.style", CONFIG_FLAG_OWN, NULL,
                   "Name the bucket in the path instead of the host name. If not set, true with an endpoint or with a "
                   "dot in the bucket's name."),
    CONFIG_TEXT(S3_KEY "ca.file", CONFIG_FLAG_OWN, NULL, NULL,
                "PEM file with the CA certificates to trust for S3 and STS, instead of the system's."),
    CONFIG_WORD(S3_KEY "checksum", CONFIG_FLAG_OWN | CONFIG_FLAG_ANY_CASE, "crc32c", store_checksums,
                "The checksum by which S3 verifies uploads. md5 costs more CPU, and is used anyway if the server "
                "ignores or refuses crc32c."),
    CONFIG_WORD(S3_KEY "sse", CONFIG_FLAG_OWN, "default", store_encryptions,
                "The server-side encryption that each upload asks for. With default, the bucket's own applies."),
    CONFIG_TEXT(S3_KEY "sse.kms.key.id", CONFIG_FLAG_OWN, NULL, NULL,
                "The id, ARN or alias of the KMS key for aws:kms and aws:kms:dsse. If not set, S3 chooses the key."),
    CONFIG_TEXT(S3_KEY "credentials.file", CONFIG_FLAG_OWN, NULL, NULL,
                "File with aws_access_key_id, aws_secret_access_key and optionally aws_session_token, as in "
                "~/.aws/credentials. It is read again every 10 seconds. It takes precedence over the environment."),
    CONFIG_TEXT(S3_KEY "sts.endpoint", CONFIG_FLAG_OWN, NULL, NULL,
                "The server that exchanges the token in AWS_WEB_IDENTITY_TOKEN_FILE for credentials. If not set, "
                "Amazon's for the region."),
    CONFIG_BOOLEAN(S3_KEY "instance.metadata.enable", CONFIG_FLAG_OWN, "false",
                   "Get credentials from the instance metadata service (IMDSv2), unless keys or a web identity "
                   "are given."),
    CONFIG_TEXT(S3_KEY "instance.metadata.endpoint", CONFIG_FLAG_OWN, "http://169.254.169.254", NULL,
                "The address of the instance metadata service."),
};

const struct config_table server_store_keys = {store_rows, ARRAY_COUNT(store_rows)};

const char *store_config_text(const struct config *config, const char *name)
{
    const char *text = config_string(config, name);

    return text != NULL && text[0] != '\0' ? text : NULL;
}

bool store_config_is_enabled(const struct config *config)
{
    return store_config_text(config, URL_KEY) != NULL;
}

bool store_config_is_label(struct string text)
{
    return store_name_is_valid(text) && memchr(text.data, '/', text.size) == NULL;
}

static struct string without_final_slash(struct string text)
{
    text.size -= text.size > 0 && text.data[text.size - 1] == '/';
    return text;
}

static bool store_url_parse(const char *text, struct arena *arena, struct store_url *url)
{
    const struct url parts = url_parse(text);
    const struct string path = without_final_slash(parts.path);

    *url = (struct store_url){.prefix = ""};
    if (url_has_scheme(parts, "file") && parts.authority.size == 0 && path.size > 0 && path.data[0] == '/') {
        url->folder = arena_copy_string(arena, path).data;
        return true;
    }
    if (!url_has_scheme(parts, "s3") ||
        !store_name_is_valid((struct string){parts.authority.data, parts.authority.size + path.size})) {
        return false;
    }
    url->bucket = arena_copy_string(arena, parts.authority).data;
    if (path.size > 0) {
        url->prefix = arena_format(arena, "%.*s/", (int)(path.size - 1), path.data + 1).data;
    }
    return true;
}

struct store_url store_config_url(const struct config *config, struct arena *arena)
{
    struct store_url url;
    const bool valid = store_url_parse(config_string(config, URL_KEY), arena, &url);

    ASSERT(valid);
    return url;
}

const char *store_config_endpoint(const struct config *config, const char *name, struct arena *arena)
{
    const char *text = store_config_text(config, name);

    return text != NULL ? arena_copy_string(arena, without_final_slash(string_of(text))).data : NULL;
}

static enum status check_store_endpoint(const struct config *config, const char *name, struct config_problem *problem)
{
    static const char allowed[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.:[]";
    const char *text = store_config_text(config, name);

    if (text == NULL) {
        return STATUS_OK;
    }
    const struct url url = url_parse(text);

    if (url_is_http(url) && url.authority.size > 0 && strspn(url.authority.data, allowed) == url.authority.size &&
        without_final_slash(url.path).size == 0) {
        return STATUS_OK;
    }
    return config_invalid(problem, "%s: expected https://HOST or http://HOST, with an optional port and without a "
                          "path, a user or a password", name);
}

/* A setting of S3 without an S3 URL is a mistake, which would otherwise show only when tiering is first used. */
static enum status check_store_url(const struct config *config, struct arena *arena, struct config_problem *problem)
{
    const bool enabled = store_config_is_enabled(config);
    struct store_url url = {0};

    if (enabled && !store_url_parse(config_string(config, URL_KEY), arena, &url)) {
        return config_invalid(problem, URL_KEY ": expected file:///PATH, s3://BUCKET or s3://BUCKET/PREFIX, with fewer "
                              "than %d letters, digits, '-', '_' and '.' in bucket and prefix; the server's address "
                              "belongs in " S3_KEY "endpoint", STORE_NAME_MAX);
    }
    if (!config_is_null(config, ENABLE_KEY) && config_boolean(config, ENABLE_KEY) != enabled) {
        return config_invalid(problem, ENABLE_KEY ": %s", enabled ? "it is false, but " URL_KEY " is set"
                                                                  : "tiered storage needs a store: set " URL_KEY);
    }
    for (size_t i = 0; i < ARRAY_COUNT(store_rows) && url.bucket == NULL; i++) {
        const char *name = store_rows[i].name;

        if (string_starts_with(string_of(name), STRING(S3_KEY)) && config_is_given(config, name) &&
            config_find(config, string_of(name))->value.text.size > 0) {
            return config_invalid(problem, "%s: it has no effect unless " URL_KEY " is s3://BUCKET", name);
        }
    }
    return STATUS_OK;
}

/* The key goes into a header. */
static enum status check_store_kms_key(const struct config *config, struct config_problem *problem)
{
    const char *key = store_config_text(config, S3_KEY "sse.kms.key.id");

    if (key != NULL && !string_starts_with(string_of(config_string(config, S3_KEY "sse")), STRING("aws:kms"))) {
        return config_invalid(problem, S3_KEY "sse.kms.key.id: it needs " S3_KEY "sse=aws:kms or aws:kms:dsse");
    }
    for (; key != NULL && *key != '\0'; key++) {
        if (*key <= ' ' || *key > '~') {
            return config_invalid(problem, S3_KEY "sse.kms.key.id: expected printable ASCII without spaces");
        }
    }
    return STATUS_OK;
}

void store_config_check(struct config *config, struct arena *arena)
{
    static const char *const endpoints[] = {S3_KEY "endpoint", S3_KEY "sts.endpoint",
                                            S3_KEY "instance.metadata.endpoint"};
    struct config_problem problem;

    (void)config_passes(config, check_store_url(config, arena, &problem), &problem);
    (void)config_passes(config, check_store_kms_key(config, &problem), &problem);
    for (size_t i = 0; i < ARRAY_COUNT(endpoints); i++) {
        (void)config_passes(config, check_store_endpoint(config, endpoints[i], &problem), &problem);
    }
}
