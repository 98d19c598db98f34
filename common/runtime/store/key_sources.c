/* See key_sources.h. */
#include "common/runtime/store/key_sources.h"

#include "common/base/crc32c.h"
#include "common/base/encoding.h"
#include "common/base/memory.h"
#include "common/config/store_config.h"
#include "common/runtime/loop.h"
#include "common/runtime/store/xml.h"
#include "common/store/s3/request.h"
#include "common/store/s3/response.h"

#define KEY_DOCUMENT_MAX ((size_t)256 << 10)
#define INSTANCE_WORD_MAX 2048
#define INSTANCE_ROLES "/latest/meta-data/iam/security-credentials/"

const char *environment_value(char *const *environment, const char *name)
{
    const size_t size = strlen(name);

    for (; environment != NULL && *environment != NULL; environment++) {
        const char *entry = *environment;

        if (strncmp(entry, name, size) == 0 && entry[size] == '=') {
            return entry[size + 1] != '\0' ? entry + size + 1 : NULL;
        }
    }
    return NULL;
}

static struct string text_of_buffer(const struct buffer *buffer)
{
    return s3_trim((struct string){.data = (const char *)buffer_bytes(buffer).data, .size = buffer->size});
}

static enum status source_read_file(const struct s3_key_source *source, struct store_call *call, struct buffer *text)
{
    struct disk disk = {.ops = &runtime_disk_ops}; /* reading needs no loop */
    uint8_t *data = NULL;
    size_t size = 0;
    const enum status status = disk_read_file(&disk, source->path, KEY_DOCUMENT_MAX, &data, &size);

    if (status != STATUS_OK) {
        return store_fail(call, STATUS_DENIED, "%s: %s", source->path, status_text(status));
    }
    struct bytes contents = bytes_of(data, size);
    const bool utf8 = text_skip_mark(&contents);

    buffer_append(text, contents.data, contents.size);
    memory_free(data);
    return utf8 ? STATUS_OK : store_fail(call, STATUS_DENIED, "%s: " TEXT_IS_UTF16, source->path);
}

static enum status fetch_from_file(const struct s3_key_source *source, struct store_call *call, struct s3_keys *keys)
{
    const char *named = environment_value(source->environment, "AWS_PROFILE");
    const char *profile = named != NULL ? named : "default";
    struct buffer text = {0};
    enum status status = source_read_file(source, call, &text);

    /* AWS_PROFILE may be meant for other programs. */
    if (status == STATUS_OK && !s3_keys_from_file(keys, buffer_bytes(&text), profile) &&
        !s3_keys_from_file(keys, buffer_bytes(&text), "default")) {
        status = store_fail(call, STATUS_DENIED, "%s: expected the lines aws_access_key_id=ID and "
                            "aws_secret_access_key=SECRET, in [%s]%s", source->path, profile,
                            named != NULL ? ", which AWS_PROFILE names, or in [default]" : " or before any section");
    }
    buffer_deinit(&text);
    return status;
}

static enum status fetch_from_environment(const struct s3_key_source *source, struct store_call *call,
                                          struct s3_keys *keys)
{
    if (s3_keys_set(keys, string_of(environment_value(source->environment, "AWS_ACCESS_KEY_ID")),
                    string_of(environment_value(source->environment, "AWS_SECRET_ACCESS_KEY")),
                    string_of(environment_value(source->environment, "AWS_SESSION_TOKEN")))) {
        return STATUS_OK;
    }
    return store_fail(call, STATUS_DENIED, "AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY must both be set, to printable "
                      "text without blanks");
}

/* Replaces `body` with that of a successful response. Only the code of an error is shown, because its message may
 * repeat a token. */
static enum status source_ask(const struct s3_key_source *source, struct store_call *call,
                              struct store_http_request *request, struct arena *arena, struct buffer *body)
{
    struct store_http_response response = {.body = body};

    buffer_clear(body);
    request->size_max = KEY_DOCUMENT_MAX;
    enum status status = store_http_send(source->http, call, request, &response);

    if (status == STATUS_OK && !store_http_succeeded(&response)) {
        const struct xml_document error = xml_parse(buffer_bytes(body), arena);
        const struct string code = xml_text(&error, "ErrorResponse/Error/Code");

        status = store_fail(call, s3_error_status(response.status, code), "HTTP status %ld %.*s", response.status,
                            STRING_ARGS(s3_is_word(code) ? code : STRING_NULL));
    }
    if (status == STATUS_OK || status == STATUS_CLOSED) {
        return status;
    }
    return store_fail(call, store_status_is_transient(status) ? status : STATUS_DENIED, "no credentials from %s: %s",
                      source->title, status == STATUS_TOO_LARGE ? "the response is too large" : call->problem);
}

static enum status source_malformed(const struct s3_key_source *source, struct store_call *call)
{
    return store_fail(call, STATUS_IO, "no credentials from %s: the response is malformed", source->title);
}

/* The token is read each time, because Kubernetes replaces it before it expires. */
static enum status fetch_by_web_identity(const struct s3_key_source *source, struct store_call *call,
                                         struct s3_keys *keys)
{
    const char *session = environment_value(source->environment, "AWS_ROLE_SESSION_NAME");
    struct buffer text = {0};
    struct buffer form = {0};
    struct arena arena;
    enum status status = source_read_file(source, call, &text);

    arena_init(&arena, SIZE_MAX / 2);
    if (status == STATUS_OK) {
        s3_web_identity_form(&form, environment_value(source->environment, "AWS_ROLE_ARN"),
                             session != NULL ? session : "millrace", text_of_buffer(&text));
        const struct store_part part = {.data = form.data, .size = form.size};
        const struct store_body body = {.parts = &part, .part_count = 1, .crc = crc32c(form.data, form.size)};
        struct store_http_request request = {.method = "POST",
                                             .url = source->endpoint,
                                             .headers = {"Content-Type: application/x-www-form-urlencoded"},
                                             .body = &body};

        status = source_ask(source, call, &request, &arena, &text);
    }
    if (status == STATUS_OK) {
        const struct xml_document response = xml_parse(buffer_bytes(&text), &arena);

        status = s3_keys_from_web_identity(keys, &response) ? STATUS_OK : source_malformed(source, call);
    }
    arena_deinit(&arena);
    buffer_deinit(&form);
    buffer_deinit(&text);
    return status;
}

/* For a response that is one word, which goes into the next request. */
static enum status instance_ask_word(const struct s3_key_source *source, struct store_call *call,
                                     struct store_http_request *request, struct arena *arena, const char **word)
{
    struct buffer body = {0};
    enum status status = source_ask(source, call, request, arena, &body);
    const struct string text = text_of_buffer(&body);

    if (status == STATUS_OK && (text.size == 0 || text.size > INSTANCE_WORD_MAX || !s3_is_word(text))) {
        status = source_malformed(source, call);
    }
    *word = arena_copy_string(arena, text).data;
    buffer_deinit(&body);
    return status;
}

/* IMDSv2: a session token, then the name of the instance's role, then the role's keys. */
static enum status fetch_from_instance(const struct s3_key_source *source, struct store_call *call,
                                       struct s3_keys *keys)
{
    const struct store_body empty = {0};
    struct store_http_request request = {
        .method = "PUT", .headers = {"X-aws-ec2-metadata-token-ttl-seconds: 300"}, .body = &empty, .direct = true};
    struct buffer body = {0};
    struct arena arena;
    const char *word = NULL;

    arena_init(&arena, SIZE_MAX / 2);
    request.url = arena_format(&arena, "%s/latest/api/token", source->endpoint).data;
    enum status status = instance_ask_word(source, call, &request, &arena, &word);

    if (status == STATUS_OK) {
        request = (struct store_http_request){
            .method = "GET",
            .url = arena_format(&arena, "%s" INSTANCE_ROLES, source->endpoint).data,
            .headers = {arena_format(&arena, "X-aws-ec2-metadata-token: %s", word).data},
            .direct = true};
        status = instance_ask_word(source, call, &request, &arena, &word);
    }
    if (status == STATUS_OK) {
        request.url = arena_format(&arena, "%s%s", request.url, word).data;
        status = source_ask(source, call, &request, &arena, &body);
    }
    if (status == STATUS_OK && !s3_keys_from_role(keys, text_of_buffer(&body))) {
        status = source_malformed(source, call);
    }
    buffer_deinit(&body);
    arena_deinit(&arena);
    return status;
}

/* Sets `*header` if there is a token. Its file is read each time, because Kubernetes replaces it before it expires. */
static enum status container_authorization(const struct s3_key_source *source, struct store_call *call,
                                           struct arena *arena, const char **header)
{
    const char *given = environment_value(source->environment, "AWS_CONTAINER_AUTHORIZATION_TOKEN");
    struct buffer file = {0};
    enum status status = source->path != NULL ? source_read_file(source, call, &file) : STATUS_OK;
    const struct string token = source->path != NULL ? text_of_buffer(&file) : s3_trim(string_of(given));

    if (token.size > 0) {
        *header = arena_format(arena, "Authorization: %.*s", STRING_ARGS(token)).data;
        if (strpbrk(*header, "\r\n") != NULL) {
            status = store_fail(call, STATUS_DENIED, "the container's authorization token has several lines");
        }
    }
    buffer_deinit(&file);
    return status;
}

static enum status fetch_from_container(const struct s3_key_source *source, struct store_call *call,
                                        struct s3_keys *keys)
{
    struct store_http_request request = {.method = "GET", .url = source->endpoint, .direct = true};
    struct buffer body = {0};
    struct arena arena;

    arena_init(&arena, SIZE_MAX / 2);
    enum status status = container_authorization(source, call, &arena, &request.headers[0]);

    status = status == STATUS_OK ? source_ask(source, call, &request, &arena, &body) : status;
    if (status == STATUS_OK && !s3_keys_from_role(keys, text_of_buffer(&body))) {
        status = source_malformed(source, call);
    }
    buffer_deinit(&body);
    arena_deinit(&arena);
    return status;
}

/* Checks what can be checked without a request. */
static enum status source_try(const struct s3_key_source *source, struct config_problem *problem)
{
    struct store_call call = {0};
    struct buffer token = {0};
    struct s3_keys keys;
    enum status status = STATUS_OK;

    if (!source->remote) {
        status = source->fetch(source, &call, &keys);
    } else if (source->fetch == fetch_by_web_identity &&
               environment_value(source->environment, "AWS_ROLE_ARN") == NULL) {
        status = store_fail(&call, STATUS_DENIED, "AWS_WEB_IDENTITY_TOKEN_FILE needs AWS_ROLE_ARN");
    } else if (source->path != NULL) {
        status = source_read_file(source, &call, &token);
    }
    buffer_deinit(&token);
    return status == STATUS_OK ? STATUS_OK : config_invalid(problem, "credentials for S3: %s", call.problem);
}

enum status s3_key_source_choose(const struct runtime_store_options *options, const char *region,
                                 struct store_http *http, struct arena *arena, struct s3_key_source *source,
                                 struct config_problem *problem)
{
    const struct config *config = options->config;
    const char *file = store_config_text(config, "remote.storage.s3.credentials.file");
    const char *token_file = environment_value(options->environment, "AWS_WEB_IDENTITY_TOKEN_FILE");
    const char *sts = store_config_endpoint(config, "remote.storage.s3.sts.endpoint", arena);
    const char *instance = store_config_endpoint(config, "remote.storage.s3.instance.metadata.endpoint", arena);
    const char *relative = environment_value(options->environment, "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI");
    const char *full = environment_value(options->environment, "AWS_CONTAINER_CREDENTIALS_FULL_URI");

    *source = (struct s3_key_source){.http = http, .environment = options->environment};
    if (file != NULL) {
        source->fetch = fetch_from_file;
        source->path = file;
    } else if (environment_value(options->environment, "AWS_ACCESS_KEY_ID") != NULL ||
               environment_value(options->environment, "AWS_SECRET_ACCESS_KEY") != NULL) {
        source->fetch = fetch_from_environment;
    } else if (token_file != NULL) {
        source->fetch = fetch_by_web_identity;
        source->path = token_file;
        source->endpoint = sts != NULL ? sts : s3_default_endpoint(arena, "sts", region);
    } else if (config_boolean(config, "remote.storage.s3.instance.metadata.enable") && instance != NULL) {
        source->fetch = fetch_from_instance;
        source->endpoint = instance;
    } else if (relative != NULL || full != NULL) {
        source->fetch = fetch_from_container;
        source->path = environment_value(options->environment, "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE");
        source->endpoint = s3_container_url(arena, relative, full);
        if (source->endpoint == NULL) {
            return config_invalid(problem, "credentials for S3: AWS_CONTAINER_CREDENTIALS_%s",
                                  relative != NULL ? "RELATIVE_URI must be a path that begins with a slash"
                                                   : "FULL_URI must be an https:// URL, or an http:// URL of a "
                                                     "loopback address or of the agent of ECS or EKS");
        }
    } else {
        return config_invalid(problem, "there are no credentials for S3: set remote.storage.s3.credentials.file, or "
                              "AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AWS_WEB_IDENTITY_TOKEN_FILE and "
                              "AWS_ROLE_ARN, or remote.storage.s3.instance.metadata.enable=true, or give the "
                              "container a role in ECS or EKS");
    }
    source->remote = source->endpoint != NULL;
    source->title = source->fetch == fetch_from_container ? "the container's agent" : source->endpoint;
    return source_try(source, problem);
}
