/* See request.h. */
#include "common/store/s3/request.h"

#include "common/base/assert.h"
#include "common/base/url.h"
#include "common/store/s3/keys.h"

#define ECS_AGENT "169.254.170.2"
#define DIGITS "0123456789"

static void append_encoded(struct buffer *out, const char *plain, struct string value)
{
    buffer_append(out, plain, strlen(plain));
    url_encode(value, out);
}

const char *s3_default_endpoint(struct arena *arena, const char *service, const char *region)
{
    const bool china = string_starts_with(string_of(region), STRING("cn-"));

    return arena_format(arena, "https://%s.%s.amazonaws.com%s", service, region, china ? ".cn" : "").data;
}

/* Without a final slash. */
static const char *bucket_url(struct arena *arena, const struct s3_bucket *bucket)
{
    const struct url url = url_parse(bucket->endpoint);

    ASSERT(url.authority.data != NULL);
    if (bucket->path_style) {
        return arena_format(arena, "%s/%s", bucket->endpoint, bucket->name).data;
    }
    return arena_format(arena, "%.*s://%s.%s", STRING_ARGS(url.scheme), bucket->name, url.authority.data).data;
}

const char *s3_object_url(struct arena *arena, const struct s3_bucket *bucket, const char *name)
{
    /* A valid name has only characters that a path does not encode. */
    return arena_format(arena, "%s/%s%s", bucket_url(arena, bucket), bucket->prefix, name).data;
}

const char *s3_list_url(struct arena *arena, const struct s3_bucket *bucket, const char *folder, const char *after,
                        const char *token)
{
    struct buffer url = {0};

    buffer_append_format(&url, "%s%s?", bucket_url(arena, bucket), bucket->path_style ? "" : "/");
    if (token != NULL) {
        append_encoded(&url, "continuation-token=", string_of(token));
        buffer_append(&url, "&", 1);
    }
    /* Without an encoding, a foreign key with a control character would make the response invalid XML. */
    append_encoded(&url, "encoding-type=url&list-type=2&prefix=", string_of(bucket->prefix));
    append_encoded(&url, "", string_of(folder));
    if (token == NULL && after != NULL && after[0] != '\0') {
        append_encoded(&url, "&start-after=", string_of(bucket->prefix));
        append_encoded(&url, "", string_of(after));
    }
    const char *text = arena_copy_string(arena, (struct string){.data = (const char *)url.data, .size = url.size}).data;

    buffer_deinit(&url);
    return text;
}

const char *s3_removal_url(struct arena *arena, const struct s3_bucket *bucket)
{
    return arena_format(arena, "%s%s?delete=", bucket_url(arena, bucket), bucket->path_style ? "" : "/").data;
}

void s3_removal_body(struct buffer *out, const struct s3_bucket *bucket, const char *const *names, size_t count)
{
    buffer_append_format(out, "<Delete xmlns=\"http://s3.amazonaws.com/doc/2006-03-01/\">");
    for (size_t i = 0; i < count; i++) {
        buffer_append_format(out, "<Object><Key>%s%s</Key></Object>", bucket->prefix, names[i]);
    }
    buffer_append_format(out, "<Quiet>true</Quiet></Delete>");
}

/* The size of the address in 127.0.0.0/8 that `text` begins with; 0 if there is none. */
static size_t loopback_size(const char *text)
{
    size_t size = strncmp(text, "127", 3) == 0 ? 3 : 0;

    for (int i = 0; i < 3 && size > 0; i++) {
        const char *number = text + size + 1;
        const size_t digits = text[size] == '.' ? strspn(number, DIGITS) : 0;
        const bool valid =
            digits == 1 || ((digits == 2 || (digits == 3 && strncmp(number, "255", 3) <= 0)) && number[0] != '0');

        size = valid ? size + 1 + digits : 0;
    }
    return size;
}

/* Whether at most a port and a path follow. Anything else would make the host a part of another, or a user name. */
static bool ends_host(const char *rest)
{
    rest += *rest == ':' ? 1 + strspn(rest + 1, DIGITS) : 0;
    return *rest == '\0' || *rest == '/';
}

static bool begins_with_local_host(const char *text)
{
    /* The last two are the agent of EKS Pod Identity. */
    static const char *const hosts[] = {"localhost", "[::1]", ECS_AGENT, "169.254.170.23", "[fd00:ec2::23]"};

    for (size_t i = 0; i < ARRAY_COUNT(hosts); i++) {
        if (string_starts_with(string_of(text), string_of(hosts[i])) && ends_host(text + strlen(hosts[i]))) {
            return true;
        }
    }
    return loopback_size(text) > 0 && ends_host(text + loopback_size(text));
}

const char *s3_container_url(struct arena *arena, const char *relative, const char *full)
{
    const struct string url =
        relative != NULL ? arena_format(arena, "http://" ECS_AGENT "%s", relative) : arena_format(arena, "%s", full);
    const struct url parts = url_parse(url.data);
    const bool safe =
        url_has_scheme(parts, "http") ? begins_with_local_host(parts.authority.data) : url_has_scheme(parts, "https");

    return safe && s3_is_word(url) && (relative == NULL || relative[0] == '/') ? url.data : NULL;
}

void s3_web_identity_form(struct buffer *out, const char *role, const char *session, struct string token)
{
    append_encoded(out, "Action=AssumeRoleWithWebIdentity&Version=2011-06-15&RoleArn=", string_of(role));
    append_encoded(out, "&RoleSessionName=", string_of(session));
    append_encoded(out, "&WebIdentityToken=", token);
}
