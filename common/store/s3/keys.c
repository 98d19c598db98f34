/* See keys.h. */
#include "common/store/s3/keys.h"

#include "common/json/json.h"
#include "common/store/s3/response.h"

#include <strings.h>

#define JSON_ARENA_BYTES ((size_t)1 << 20)
#define STS_KEYS "AssumeRoleWithWebIdentityResponse/AssumeRoleWithWebIdentityResult/Credentials/"

struct string s3_trim(struct string text)
{
    while (text.size > 0 && (uint8_t)text.data[text.size - 1] <= ' ') {
        text.size--;
    }
    while (text.size > 0 && (uint8_t)text.data[0] <= ' ') {
        text.data++;
        text.size--;
    }
    return text;
}

bool s3_is_word(struct string text)
{
    for (size_t i = 0; i < text.size; i++) {
        if ((uint8_t)text.data[i] <= ' ' || (uint8_t)text.data[i] > '~') {
            return false;
        }
    }
    return true;
}

static bool key_copy(char *to, size_t capacity, struct string text)
{
    if (text.size >= capacity || !s3_is_word(text)) {
        return false;
    }
    if (text.size > 0) {
        memcpy(to, text.data, text.size);
    }
    to[text.size] = '\0';
    return true;
}

bool s3_keys_set(struct s3_keys *keys, struct string id, struct string secret, struct string token)
{
    keys->expires_ms = INT64_MAX;
    return key_copy(keys->id, sizeof(keys->id), s3_trim(id)) && keys->id[0] != '\0' &&
           key_copy(keys->secret, sizeof(keys->secret), s3_trim(secret)) && keys->secret[0] != '\0' &&
           key_copy(keys->token, sizeof(keys->token), s3_trim(token));
}

/* Takes what precedes the first of the `separators` off `rest`, or all of it. */
static struct string take_until(struct string *rest, struct string separators)
{
    struct string taken = {.data = rest->data};

    while (taken.size < rest->size && memchr(separators.data, rest->data[taken.size], separators.size) == NULL) {
        taken.size++;
    }
    *rest = taken.size < rest->size
                ? (struct string){.data = rest->data + taken.size + 1, .size = rest->size - taken.size - 1}
                : STRING_NULL;
    return s3_trim(taken);
}

/* Without a comment and quotes. A secret may contain '#' or ';', or begin with one, but has no blank. */
static struct string file_value(struct string text)
{
    text = s3_trim(text);
    for (size_t i = 1; i < text.size; i++) {
        if ((text.data[i] == '#' || text.data[i] == ';') && (uint8_t)text.data[i - 1] <= ' ') {
            text = s3_trim((struct string){.data = text.data, .size = i});
        }
    }
    if (text.size >= 2 && (text.data[0] == '"' || text.data[0] == '\'') && text.data[text.size - 1] == text.data[0]) {
        return (struct string){.data = text.data + 1, .size = text.size - 2};
    }
    return text;
}

/* Of "[NAME]", or of "[profile NAME]" as ~/.aws/config has it. */
static struct string file_section(struct string line)
{
    (void)take_until(&line, STRING("["));
    struct string name = take_until(&line, STRING("]"));

    if (string_starts_with(name, STRING("profile "))) {
        (void)take_until(&name, STRING(" "));
    }
    return file_value(name);
}

bool s3_keys_from_file(struct s3_keys *keys, struct bytes file, const char *profile)
{
    /* The last is the former name of the one before it. */
    static const char *const names[] = {"aws_access_key_id", "aws_secret_access_key", "aws_session_token",
                                        "aws_security_token"};
    struct string values[ARRAY_COUNT(names)] = {{0}};
    struct string section = STRING("default");

    for (struct string text = {.data = (const char *)file.data, .size = file.size}; text.size > 0;) {
        struct string line = take_until(&text, STRING("\r\n"));

        section = string_starts_with(line, STRING("[")) ? file_section(line) : section;
        const struct string name = take_until(&line, STRING("=:"));

        for (size_t i = 0; i < ARRAY_COUNT(names) && string_is(section, profile); i++) {
            if (name.size == strlen(names[i]) && strncasecmp(name.data, names[i], name.size) == 0) {
                values[i] = file_value(line);
            }
        }
    }
    return s3_keys_set(keys, values[0], values[1], values[2].size > 0 ? values[2] : values[3]);
}

bool s3_keys_from_web_identity(struct s3_keys *keys, const struct xml_document *response)
{
    return s3_keys_set(keys, xml_text(response, STS_KEYS "AccessKeyId"), xml_text(response, STS_KEYS "SecretAccessKey"),
                       xml_text(response, STS_KEYS "SessionToken")) &&
           s3_time_read(s3_trim(xml_text(response, STS_KEYS "Expiration")), &keys->expires_ms);
}

static struct string member_text(const struct json_value *object, const char *name)
{
    const struct json_value *member = json_find(object, name);

    return member != NULL && member->kind == JSON_STRING ? member->text : STRING_NULL;
}

bool s3_keys_from_role(struct s3_keys *keys, struct string json)
{
    struct json_value *role = NULL;
    struct arena arena;
    size_t error_at = 0;

    arena_init(&arena, JSON_ARENA_BYTES);
    const bool valid = json_read(json, &arena, &role, &error_at) == STATUS_OK && role->kind == JSON_OBJECT &&
                       s3_keys_set(keys, member_text(role, "AccessKeyId"), member_text(role, "SecretAccessKey"),
                                   member_text(role, "Token")) &&
                       s3_time_read(member_text(role, "Expiration"), &keys->expires_ms);

    arena_deinit(&arena);
    return valid;
}
