/* See quota_text.h. */
#include "cli/access/quota_text.h"

#include "common/acl/ip_address.h"
#include "common/metadata/quota_input.h"

#include <inttypes.h>

/* Doubles hold every integer up to here. */
#define BYTES_MAX (INT64_C(1) << 53)

static const struct {
    const char *word;
    const char *suffix; /* optional when typed */
    bool bytes;
} kinds[QUOTA_KINDS] = {
    [QUOTA_PRODUCE] = {"produce", "/s", true},
    [QUOTA_FETCH] = {"fetch", "/s", true},
    [QUOTA_REQUEST] = {"request", "%", false},
    [QUOTA_MUTATIONS] = {"mutations", "/s", false},
    [QUOTA_CONNECTIONS] = {"connections", "/s", false},
};

bool quota_is_component(const char *text)
{
    return text[strcspn(text, ":=")] == ':';
}

const char *quota_parse_component(const char *text, struct arena *arena, struct quota_entity *entity)
{
    const size_t size = strcspn(text, ":");
    const struct string word = {text, size};
    enum quota_entity_type type;
    struct ip_address address;
    char spelled[IP_ADDRESS_TEXT_MAX];

    if (text[size] != ':' || !quota_entity_type_find(string_is(word, "User") ? STRING("user") : word, &type)) {
        return "expected user:, client-id: or ip: before a name";
    }
    struct string name = string_of(text + size + 1);

    if (entity->components[type].match != QUOTA_ABSENT) {
        return "its type is named twice";
    }
    if (string_is(name, "*")) {
        entity->components[type].match = QUOTA_DEFAULT;
        return NULL;
    }
    name = string_is(name, "\\*") ? STRING("*") : name;
    if (quota_name_problem(name) != NULL) {
        return quota_name_problem(name);
    }
    if (type == QUOTA_IP) {
        if (!ip_address_parse(name, &address)) {
            return "the address is not a numeric IP address";
        }
        name = ip_address_format(&address, spelled);
    }
    entity->components[type].match = QUOTA_NAMED;
    entity->components[type].name = arena_copy_string(arena, name);
    return NULL;
}

void quota_append_entity(struct buffer *out, const struct quota_entity *entity)
{
    const char *blank = "";

    for (int type = 0; type < QUOTA_ENTITY_TYPES; type++) {
        const struct string name = entity->components[type].name;
        const struct string escaped = string_is(name, "*") ? STRING("\\*") : name;
        const struct string shown = entity->components[type].match == QUOTA_DEFAULT ? STRING("*") : escaped;

        if (entity->components[type].match != QUOTA_ABSENT) {
            buffer_append_format(out, "%s%s:%.*s", blank, quota_entity_type_name((enum quota_entity_type)type),
                                 STRING_ARGS(shown));
            blank = " ";
        }
    }
}

bool quota_parse_kind(struct string text, enum quota_kind *kind)
{
    for (int i = 0; i < QUOTA_KINDS; i++) {
        if (string_is(text, kinds[i].word)) {
            *kind = (enum quota_kind)i;
            return true;
        }
    }
    return quota_kind_find(text, kind);
}

bool quota_parse_value(enum quota_kind kind, const char *text, double *value, struct config_problem *problem)
{
    const bool bytes = kinds[kind].bytes;
    const struct config_definition definition = {.name = kinds[kind].word,
                                                 .type = bytes ? CONFIG_TYPE_INT64 : CONFIG_TYPE_DOUBLE,
                                                 .unit = bytes ? CONFIG_UNIT_BYTES : CONFIG_UNIT_NONE,
                                                 .max = bytes ? BYTES_MAX : INT32_MAX};
    const size_t suffix = strlen(kinds[kind].suffix);
    struct string number = string_of(text);
    struct config_value parsed = {0};
    struct arena arena;

    if (number.size > suffix && strcmp(text + number.size - suffix, kinds[kind].suffix) == 0) {
        number.size -= suffix;
    }
    arena_init(&arena, SIZE_MAX / 2);
    const bool valid = config_value_parse(&definition, number, &arena, &parsed, problem) == STATUS_OK;

    arena_deinit(&arena);
    *value = bytes ? (double)parsed.integer : parsed.number;
    if (valid && *value <= 0) {
        config_problem_set(problem, "%s: a quota must be greater than 0", definition.name);
    }
    return valid && *value > 0;
}

void quota_append_value(struct buffer *out, enum quota_kind kind, double value)
{
    static const struct {
        const char *name;
        int64_t bytes;
    } units[] = {{"GiB", INT64_C(1) << 30}, {"GB", 1000000000}, {"MiB", 1 << 20}, {"MB", 1000000},
                 {"KiB", 1 << 10},          {"KB", 1000},       {"B", 1}};
    const bool whole = kinds[kind].bytes && value >= 1 && value <= (double)BYTES_MAX && (double)(int64_t)value >= value;

    for (size_t i = 0; whole && i < ARRAY_COUNT(units); i++) {
        if ((int64_t)value % units[i].bytes == 0) {
            buffer_append_format(out, "%" PRId64 "%s/s", (int64_t)value / units[i].bytes, units[i].name);
            return;
        }
    }
    buffer_append_format(out, "%.15g%s", value, kinds[kind].suffix);
}
