/* See acl_rules.h. */
#include "cli/access/acl_rules.h"

#include "cli/text/acl_text.h"
#include "common/acl/acl_input.h"
#include "common/schema/standard_imports.h"

#include <ctype.h>
#include <strings.h>

#define ANY "any"

/* Which further rights follow from a named resource. */
enum preset_kind { PRESET_PLAIN, PRESET_STREAMS, PRESET_TEAM };

/* The least rights with which a kind of application works. Read and Write imply Describe, and Write on a topic allows
 * idempotent producers. */
static const struct preset {
    const char *name;
    const char *usage;
    int8_t required;                       /* a resource of this type must be named */
    int8_t operations[ACL_RESOURCE_TYPES]; /* what a named resource of each type gets; 0: it may not be named */
    enum preset_kind kind;
} presets[] = {
    {"producer", "topic:NAME...", ACL_TOPIC, {[ACL_TOPIC] = ACL_WRITE}, PRESET_PLAIN},
    {"consumer", "topic:NAME... [group:NAME...]", ACL_TOPIC, {[ACL_TOPIC] = ACL_READ, [ACL_GROUP] = ACL_READ},
     PRESET_PLAIN},
    {"transactional",
     "transactional-id:NAME... [topic:NAME...] [group:NAME...]",
     ACL_TRANSACTIONAL_ID,
     {[ACL_TRANSACTIONAL_ID] = ACL_WRITE, [ACL_TOPIC] = ACL_WRITE, [ACL_GROUP] = ACL_READ},
     PRESET_PLAIN},
    {"streams", "group:APPLICATION_ID [--from TOPIC]... [--to TOPIC]...", ACL_GROUP, {[ACL_GROUP] = ACL_READ},
     PRESET_STREAMS},
    {"team", "'topic:PREFIX*'...", ACL_TOPIC, {[ACL_TOPIC] = ACL_ALL}, PRESET_TEAM},
};

struct reader {
    const struct arguments *arguments;
    struct acl_list *rules;
    bool filters;
};

bool acl_read_user(const char *text, struct arena *arena, struct acl *acl)
{
    acl->principal = acl_names_group(string_of(text)) ? arena_copy_string(arena, string_of(text))
                                                      : acl_parse_principal(text, arena);
    if (!acl_names_user(acl->principal) && !acl_names_group(acl->principal)) {
        cli_error("the user name is empty");
        return false;
    }
    return true;
}

static void hint_operations(const char *before, uint32_t operations)
{
    struct buffer text;

    buffer_init(&text);
    buffer_append_format(&text, "All");
    for (int operation = ACL_READ; operation < ACL_OPERATIONS; operation++) {
        if ((operations & ACL_BIT(operation)) != 0) {
            buffer_append_format(&text, ", %s", acl_operation_name(operation));
        }
    }
    cli_hint("%s %.*s", before, (int)text.size, (const char *)text.data);
    buffer_deinit(&text);
}

bool acl_read_operation(struct string text, struct acl *acl)
{
    acl->operation = acl_parse_operation(text);
    if (acl->operation == 0) {
        cli_error("unknown operation \"%.*s\"", STRING_ARGS(text));
        hint_operations("see millrace acl add --help for the presets; the operations are", UINT32_MAX);
    }
    return acl->operation != 0;
}

bool acl_check_operation(const struct acl *acl)
{
    if (acl_operation_applies(acl)) {
        return true;
    }
    cli_error("the resource type %s has no operation %s", acl_resource_type_name(acl->resource_type),
              acl_operation_name(acl->operation));
    hint_operations("use one of", acl_operations_of_type((enum acl_resource_type)acl->resource_type));
    return false;
}

bool acl_read_resource(const char *text, struct arena *arena, struct acl *acl)
{
    const char *problem = acl_parse_resource(text, arena, acl);

    if (problem != NULL) {
        cli_error("\"%s\" is not a resource: %s", text, problem);
        cli_hint("for example: topic:orders, 'topic:orders-*', 'group:*' or cluster");
    }
    return problem == NULL;
}

bool acl_read_host(const char *text, struct arena *arena, struct acl *acl)
{
    acl->host = acl_parse_host(string_of(text), arena);
    if (acl->host.data == NULL) {
        cli_error("--host: \"%s\" is not a numeric IP address", text);
        cli_hint("servers compare a client's address with the host; a name or a range would never match");
        return false;
    }
    return true;
}

static bool add_rule(const struct reader *reader, const struct acl *acl)
{
    /* A filter may name anything: other tools store ACLs that never apply. */
    const char *problem = reader->filters ? NULL : acl_input_problem(acl);

    if (problem != NULL) {
        /* A wrong operation has a more helpful message of its own. */
        if (acl_problem(acl) != NULL || acl_check_operation(acl)) {
            cli_error("the ACL is not valid: %s", problem);
        }
        return false;
    }
    acl_list_add(reader->rules, acl);
    return true;
}

/* Adds the ACL once for each --host. */
static bool add(const struct reader *reader, struct acl acl, int8_t operation)
{
    size_t at = 0;

    acl.operation = operation;
    if (!arguments_has(reader->arguments, "host")) {
        acl.host = reader->filters ? STRING_NULL : ACL_WILDCARD;
        return add_rule(reader, &acl);
    }
    for (const char *host; (host = arguments_next(reader->arguments, "host", &at)) != NULL;) {
        if (!acl_read_host(host, &reader->rules->arena, &acl) || !add_rule(reader, &acl)) {
            return false;
        }
        /* Kafka's tools store a host as it was typed. */
        acl.host = string_of(host);
        if (reader->filters && !add_rule(reader, &acl)) {
            return false;
        }
    }
    return true;
}

/* Adds `operation` on each topic that an option names. */
static bool add_topics(const struct reader *reader, struct acl acl, const char *option, int8_t operation)
{
    struct arena *arena = &reader->rules->arena;
    size_t at = 0;

    for (const char *name; (name = arguments_next(reader->arguments, option, &at)) != NULL;) {
        /* A topic's name has no colon, so one can only belong to "topic:". */
        const char *text = strncmp(name, "topic:", 6) == 0 ? name : arena_format(arena, "topic:%s", name).data;

        if (!acl_read_resource(text, arena, &acl) || !add(reader, acl, operation)) {
            return false;
        }
    }
    return true;
}

/* Kafka Streams begins the names of its internal topics and transactional ids with the application.id and a dash. It
 * creates those topics, and deletes the records that it has consumed from repartition topics. */
static bool add_streams(const struct reader *reader, struct acl group)
{
    struct acl topics = group;

    if (group.pattern_type == ACL_LITERAL && !string_equal(group.name, ACL_WILDCARD)) {
        topics.name = arena_format(&reader->rules->arena, "%.*s-", STRING_ARGS(group.name));
        topics.pattern_type = ACL_PREFIXED;
    }
    struct acl ids = topics;

    topics.resource_type = ACL_TOPIC;
    ids.resource_type = ACL_TRANSACTIONAL_ID;
    return add(reader, topics, ACL_CREATE) && add(reader, topics, ACL_READ) && add(reader, topics, ACL_WRITE) &&
           add(reader, topics, ACL_DELETE) && add(reader, ids, ACL_WRITE) &&
           add_topics(reader, group, "from", ACL_READ) && add_topics(reader, group, "to", ACL_WRITE);
}

/* Serializers register an imported file under its path, so the prefix acme.shop. also gets acme/shop/. No topic can
 * have such a name. Only dots are replaced, so that no two prefixes get the same path. */
static bool add_import_paths(const struct reader *reader, struct acl paths)
{
    const size_t size = paths.name.size;
    char *path = memcpy(arena_need(&reader->rules->arena, size + 1, 1), paths.name.data, size);

    for (size_t i = 0; i < size; i++) {
        if (path[i] == '.') {
            path[i] = '/';
        }
    }
    paths.name.data = path;
    return memchr(path, '/', size) == NULL || schema_import_is_standard(paths.name) || add(reader, paths, ACL_ALL);
}

/* The groups and transactional ids with the prefix of a team's topics, the dead-letter topics of its queues, and the
 * schemas that it imports. */
static bool add_team(const struct reader *reader, struct acl topics)
{
    struct acl groups = topics;
    struct acl ids = topics;
    struct acl letters = topics;

    if (!reader->filters && topics.name.size > 0 && isalnum((uint8_t)topics.name.data[topics.name.size - 1])) {
        cli_note("warning: the prefix %.*s does not end with a separator such as a dot, so it may cover the names of "
                 "other teams", STRING_ARGS(topics.name));
    }
    groups.resource_type = ACL_GROUP;
    ids.resource_type = ACL_TRANSACTIONAL_ID;
    letters.name = arena_format(&reader->rules->arena, "dlq.%.*s", STRING_ARGS(topics.name));
    return add(reader, groups, ACL_ALL) && add(reader, ids, ACL_ALL) && add(reader, letters, ACL_ALL) &&
           add_import_paths(reader, topics);
}

static bool add_preset(const struct reader *reader, struct acl acl, const struct preset *preset)
{
    const struct arguments *arguments = reader->arguments;
    bool complete = false;

    if (acl.permission == ACL_DENY) {
        cli_error("a preset cannot be combined with --deny");
        cli_hint("name the operations to deny, such as Write or All");
        return false;
    }
    acl.permission = ACL_ALLOW;
    for (int i = 2; i < arguments->value_count; i++) {
        if (!acl_read_resource(arguments->values[i], &reader->rules->arena, &acl)) {
            return false;
        }
        if (preset->operations[acl.resource_type] == 0 ||
            (preset->kind == PRESET_TEAM && acl.pattern_type != ACL_PREFIXED)) {
            complete = false;
            break;
        }
        if (!add(reader, acl, preset->operations[acl.resource_type]) ||
            (preset->kind == PRESET_STREAMS && !add_streams(reader, acl)) ||
            (preset->kind == PRESET_TEAM && !add_team(reader, acl))) {
            return false;
        }
        complete = complete || acl.resource_type == preset->required;
    }
    if (!complete) {
        cli_error("the %s preset takes %s", preset->name, preset->usage);
    }
    return complete;
}

/* `names` is a list of operations with commas. */
static bool add_operations(const struct reader *reader, struct acl acl, const char *names)
{
    const struct arguments *arguments = reader->arguments;
    const bool denies = acl.permission == ACL_DENY;

    for (const char *at = names;; at++) {
        const struct string name = {at, strcspn(at, ",")};

        if (!acl_read_operation(name, &acl)) {
            return false;
        }
        /* Removing a right must not lift a denial of the same operation. */
        if (!denies) {
            acl.permission = acl.operation == ACL_OPERATION_ANY ? ACL_PERMISSION_ANY : ACL_ALLOW;
        }
        if (arguments->value_count < 3 && !add(reader, acl, acl.operation)) {
            return false;
        }
        for (int i = 2; i < arguments->value_count; i++) {
            if (!acl_read_resource(arguments->values[i], &reader->rules->arena, &acl) ||
                !add(reader, acl, acl.operation)) {
                return false;
            }
        }
        at += name.size;
        if (*at == '\0') {
            return true;
        }
    }
}

static const struct preset *preset_find(const char *name)
{
    for (size_t i = 0; i < ARRAY_COUNT(presets); i++) {
        if (strcasecmp(name, presets[i].name) == 0) {
            return &presets[i];
        }
    }
    return NULL;
}

bool acl_rules_read(const struct arguments *arguments, bool filters, struct acl_list *rules)
{
    const struct reader reader = {arguments, rules, filters};
    const char *what = arguments->value_count > 1 ? arguments->values[1] : ANY;
    const struct preset *preset = preset_find(what);
    const bool any_user = strcmp(arguments->values[0], ANY) == 0;
    struct acl acl = ACL_FILTER_ALL;

    if (any_user && !filters) {
        cli_error("\"any\" selects ACLs to remove and is not a user");
        cli_hint("write '*' for everybody, or User:any for the user of that name");
        return false;
    }
    if ((preset == NULL || preset->kind != PRESET_STREAMS) &&
        (arguments_has(arguments, "from") || arguments_has(arguments, "to"))) {
        cli_error("--from and --to belong to the streams preset");
        return false;
    }
    if (!any_user && !acl_read_user(arguments->values[0], &rules->arena, &acl)) {
        return false;
    }
    acl.permission = arguments_has(arguments, "deny") ? ACL_DENY : ACL_PERMISSION_ANY;
    if (!(preset != NULL ? add_preset(&reader, acl, preset) : add_operations(&reader, acl, what))) {
        return false;
    }
    acl_list_sort(rules);
    return true;
}
