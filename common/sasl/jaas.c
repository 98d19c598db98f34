/* The login modules of a JAAS text. Each has its class, a control flag, options and a semicolon. */
#include "common/sasl/jaas.h"

#include "common/sasl/jaas_tokens.h"

#include <strings.h>

#define USER_PREFIX "user_"
#define MODULES_MAX 16

static const char *const flags[] = {"required", "requisite", "sufficient", "optional"};

struct jaas_reader {
    struct jaas_tokens tokens;
    struct jaas_token token; /* the next one */
    struct arena *arena;
    const char *why;
};

static enum status fail(struct jaas_reader *reader, const char *why)
{
    reader->why = reader->token.kind == JAAS_UNTERMINATED ? "has an unterminated quoted string" : why;
    return STATUS_INVALID;
}

static void advance(struct jaas_reader *reader)
{
    reader->token = jaas_token_next(&reader->tokens);
}

/* The value of the next token; null if that is no text or does not fit into the arena. */
static struct string peek_text(const struct jaas_reader *reader)
{
    return jaas_token_is_text(reader->token) ? jaas_token_value(reader->token, reader->arena) : STRING_NULL;
}

/* The array doubles whenever the count reaches a power of two. */
static enum status add_user(struct jaas_reader *reader, struct jaas *jaas, struct jaas_user user)
{
    const size_t count = jaas->user_count;

    if (count == JAAS_USERS_MAX) {
        return fail(reader, "defines more than 10000 users");
    }
    if ((count & (count - 1)) == 0) {
        struct jaas_user *grown = arena_alloc_array(reader->arena, count > 0 ? 2 * count : 1, sizeof(*grown));

        if (grown == NULL) {
            return fail(reader, "is too long");
        }
        if (count > 0) {
            memcpy(grown, jaas->users, count * sizeof(*grown));
        }
        jaas->users = grown;
    }
    jaas->users[jaas->user_count++] = user;
    return STATUS_OK;
}

static enum status read_option(struct jaas_reader *reader, struct jaas *jaas)
{
    const size_t prefix = sizeof(USER_PREFIX) - 1;
    const struct string name = peek_text(reader);
    struct string value = STRING_NULL;

    if (name.size > 0) {
        advance(reader);
    }
    if (name.size > 0 && jaas_token_is_mark(reader->token, '=')) {
        advance(reader);
        value = peek_text(reader);
    }
    if (value.data == NULL) {
        return fail(reader, "has an option that is not NAME=\"VALUE\"");
    }
    advance(reader);
    if (jaas->bearer) {
        if (string_is(name, "ssl.truststore.location")) {
            jaas->truststore = value;
        }
    } else if (string_is(name, "username")) {
        jaas->username = value;
    } else if (string_is(name, "tokenauth")) {
        jaas->delegated = string_is(value, "true");
    } else if (string_is(name, "password")) {
        jaas->password = value;
    } else if (name.size > prefix && string_starts_with(name, STRING(USER_PREFIX))) {
        jaas->ignores_users = jaas->scram;
        if (!jaas->scram) {
            return add_user(reader, jaas, (struct jaas_user){{name.data + prefix, name.size - prefix}, value});
        }
    }
    return STATUS_OK;
}

static enum status read_class(struct jaas_reader *reader, struct jaas *jaas)
{
    const struct string name = peek_text(reader);

    *jaas = (struct jaas){
        .scram = string_is(name, "org.apache.kafka.common.security.scram.ScramLoginModule"),
        .bearer = string_is(name, "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule")};
    if (!jaas->scram && !jaas->bearer && !string_is(name, "org.apache.kafka.common.security.plain.PlainLoginModule")) {
        return fail(reader, "must begin with org.apache.kafka.common.security.plain.PlainLoginModule, "
                            "org.apache.kafka.common.security.scram.ScramLoginModule or "
                            "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule");
    }
    advance(reader);
    const struct string flag = peek_text(reader);

    for (size_t i = 0; i < sizeof(flags) / sizeof(*flags); i++) {
        if (flag.size == strlen(flags[i]) && strncasecmp(flag.data, flags[i], flag.size) == 0) {
            advance(reader);
            return STATUS_OK;
        }
    }
    return fail(reader, "must have \"required\" after the login module");
}

static enum status read_module(struct jaas_reader *reader, struct jaas *jaas)
{
    enum status status = read_class(reader, jaas);

    while (status == STATUS_OK && !jaas_token_is_mark(reader->token, ';')) {
        status = reader->token.kind == JAAS_END ? fail(reader, "must end with a semicolon") : read_option(reader, jaas);
    }
    if (status == STATUS_OK) {
        advance(reader);
    }
    return status;
}

enum status jaas_read(struct string text, struct arena *arena, struct jaas *jaas, const char **why)
{
    struct jaas_reader reader = {.tokens = {.rest = text}, .arena = arena};

    advance(&reader);
    enum status status = read_module(&reader, jaas);

    if (status == STATUS_OK && reader.token.kind != JAAS_END) {
        status = fail(&reader, "must contain exactly one login module");
    }
    *why = reader.why;
    return status;
}

static bool serves(const struct jaas *module, enum sasl_mechanism mechanism)
{
    return module->bearer ? mechanism == SASL_OAUTHBEARER
                          : module->scram ? mechanism == SASL_SCRAM_SHA_256 || mechanism == SASL_SCRAM_SHA_512
                                          : mechanism == SASL_PLAIN;
}

/* The modules are taken from the last to the first, so that an earlier one wins, as in Kafka. */
static enum status combine(struct jaas_reader *reader, const struct jaas *modules, size_t count,
                           enum sasl_mechanism mechanism, struct jaas *jaas)
{
    const struct jaas *identity = NULL;
    enum status status = STATUS_OK;

    *jaas = (struct jaas){};
    for (size_t i = count; i-- > 0;) {
        const struct jaas *module = &modules[i];

        if (module->username.size > 0 &&
            (identity == NULL || serves(module, mechanism) || !serves(identity, mechanism))) {
            identity = module;
        }
        jaas->ignores_users |= module->ignores_users;
        jaas->truststore = module->truststore.data != NULL ? module->truststore : jaas->truststore;
        for (size_t k = 0; k < module->user_count && status == STATUS_OK; k++) {
            status = add_user(reader, jaas, module->users[k]);
        }
    }
    if (identity != NULL) {
        jaas->username = identity->username;
        jaas->password = identity->password;
    }
    return status;
}

enum status jaas_read_for(struct string text, enum sasl_mechanism mechanism, struct arena *arena, struct jaas *jaas,
                          struct jaas_problem *problem)
{
    struct jaas_reader reader = {.tokens = {.rest = text}, .arena = arena};
    struct jaas modules[MODULES_MAX];
    size_t count = 0;
    enum status status;

    advance(&reader);
    do {
        status = count < MODULES_MAX ? read_module(&reader, &modules[count++])
                                     : fail(&reader, "has more than 16 login modules");
    } while (status == STATUS_OK && reader.token.kind != JAAS_END);
    status = status == STATUS_OK ? combine(&reader, modules, count, mechanism, jaas) : status;
    *problem = (struct jaas_problem){reader.why, reader.token.line};
    return status;
}

const struct jaas_user *jaas_find(const struct jaas *jaas, struct string name)
{
    /* As in Kafka, a later option replaces an earlier one of the same name. */
    for (size_t i = jaas->user_count; i > 0; i--) {
        if (string_equal(jaas->users[i - 1].name, name)) {
            return &jaas->users[i - 1];
        }
    }
    return NULL;
}
