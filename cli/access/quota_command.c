/* millrace quota ls, set, rm. Requests go to a node, because Kafka's controllers do not describe quotas. */
#include "cli/access/access_commands.h"
#include "cli/access/quota_text.h"
#include "cli/client/cluster.h"
#include "common/metadata/quota_input.h"
#include "common/wire/error.h"
#include "wire/alter_client_quotas.h"
#include "wire/describe_client_quotas.h"

#include <math.h>
#include <stdlib.h>

#define MATCH_NAME 0
#define MATCH_DEFAULT 1

/* What a command line says. */
struct quota_words {
    struct arena arena;
    struct quota_image quota; /* a value of 0 removes the quota */
    bool named[QUOTA_KINDS];
    int components;
    int kinds;
};

struct quota_list {
    struct quota_image *items; /* the names borrow the response */
    size_t count;
};

static bool read_quota(const char *text, bool with_value, struct quota_words *words)
{
    const struct string key = {text, with_value ? strcspn(text, "=") : strlen(text)};
    struct config_problem problem;
    enum quota_kind kind;

    if (!quota_parse_kind(key, &kind) || (with_value && text[key.size] != '=')) {
        cli_error("\"%s\" is neither an entity nor %s", text, with_value ? "KEY=VALUE for a quota" : "a quota's key");
        cli_hint("entities are user:NAME, client-id:NAME and ip:ADDRESS; keys are produce, fetch, request, mutations "
                 "and connections");
        return false;
    }
    if (with_value && !quota_parse_value(kind, text + key.size + 1, &words->quota.values[kind], &problem)) {
        cli_error("%s", problem.text);
        cli_hint("for example: produce=10MiB/s fetch=500KB/s request=25%% mutations=5/s connections=100/s");
        return false;
    }
    words->kinds += !words->named[kind];
    words->named[kind] = true;
    return true;
}

/* False after an error line. */
static bool read_words(const struct arguments *arguments, bool with_values, struct quota_words *words)
{
    for (int i = 0; i < arguments->value_count; i++) {
        const char *text = arguments->values[i];

        if (!quota_is_component(text)) {
            if (!read_quota(text, with_values, words)) {
                return false;
            }
            continue;
        }
        const char *problem = quota_parse_component(text, &words->arena, &words->quota.entity);

        if (problem != NULL) {
            cli_error("\"%s\" is not an entity: %s", text, problem);
            return false;
        }
        words->components++;
    }
    if (words->components > 1 && words->quota.entity.components[QUOTA_IP].match != QUOTA_ABSENT) {
        cli_error("an address cannot be combined with a user or a client id");
        return false;
    }
    return true;
}

/* `strict`: only the entity itself, not those that have further components. */
static const struct describe_client_quotas_response *describe(struct server *server, const struct quota_entity *entity,
                                                              bool strict, struct reply *reply)
{
    struct describe_client_quotas_request_components components[QUOTA_ENTITY_TYPES];
    struct describe_client_quotas_request request = {.components = components, .strict = strict};

    for (int type = 0; type < QUOTA_ENTITY_TYPES; type++) {
        if (entity->components[type].match != QUOTA_ABSENT) {
            components[request.components_count++] = (struct describe_client_quotas_request_components){
                .entity_type = string_of(quota_entity_type_name((enum quota_entity_type)type)),
                .match_type = entity->components[type].match == QUOTA_NAMED ? MATCH_NAME : MATCH_DEFAULT,
                .match = entity->components[type].name};
        }
    }
    return server_query(server, API_DESCRIBE_CLIENT_QUOTAS, &request, reply);
}

/* Keys and entity types that this program does not know are left out. */
static struct quota_image quota_of(const struct describe_client_quotas_response_entries *entry)
{
    struct quota_image quota = {0};
    enum quota_entity_type type;
    enum quota_kind kind;

    for (int32_t i = 0; i < entry->entity_count; i++) {
        if (quota_entity_type_find(entry->entity[i].entity_type, &type)) {
            quota.entity.components[type].name = entry->entity[i].entity_name;
            quota.entity.components[type].match =
                entry->entity[i].entity_name.data != NULL ? QUOTA_NAMED : QUOTA_DEFAULT;
        }
    }
    for (int32_t i = 0; i < entry->values_count; i++) {
        if (quota_kind_find(entry->values[i].key, &kind) && isfinite(entry->values[i].value)) {
            quota.values[kind] = entry->values[i].value;
        }
    }
    return quota;
}

static int compare_quotas(const void *a, const void *b)
{
    return quota_entity_compare(&((const struct quota_image *)a)->entity, &((const struct quota_image *)b)->entity);
}

/* False after an error line. The reply is for reply_deinit in any case. */
static bool fetch(struct server *server, const char *what, struct quota_words *words, bool strict, struct reply *reply,
                  struct quota_list *list)
{
    const struct describe_client_quotas_response *body = describe(server, &words->quota.entity, strict, reply);

    if (body == NULL) {
        server_complain_call(server, what, API_DESCRIBE_CLIENT_QUOTAS, reply);
        return false;
    }
    if (!server_check(server, what, body->error_code, body->error_message)) {
        return false;
    }
    list->count = body->entries_count > 0 ? (size_t)body->entries_count : 0;
    list->items = arena_need(&words->arena, list->count + 1, sizeof(*list->items));
    for (size_t i = 0; i < list->count; i++) {
        list->items[i] = quota_of(&body->entries[i]);
    }
    qsort(list->items, list->count, sizeof(*list->items), compare_quotas);
    return true;
}

/* With Kafka's names and units. A default entity has the name null. */
static void quota_json(struct json_writer *json, const struct quota_image *quota)
{
    json_begin_object(json);
    json_name(json, "entity");
    json_begin_object(json);
    for (int type = 0; type < QUOTA_ENTITY_TYPES; type++) {
        if (quota->entity.components[type].match != QUOTA_ABSENT) {
            json_member_string(json, quota_entity_type_name((enum quota_entity_type)type),
                               quota->entity.components[type].name);
        }
    }
    json_end_object(json);
    for (int kind = 0; kind < QUOTA_KINDS; kind++) {
        if (quota->values[kind] > 0) {
            json_name(json, quota_kind_name((enum quota_kind)kind));
            json_real(json, quota->values[kind]);
        }
    }
    json_end_object(json);
}

static void quota_row(struct table *table, const struct quota_image *quota)
{
    struct buffer text;

    buffer_init(&text);
    quota_append_entity(&text, &quota->entity);
    table_string(table, text.size > 0 ? (struct string){(const char *)text.data, text.size} : STRING("-"));
    for (int kind = 0; kind < QUOTA_KINDS; kind++) {
        buffer_clear(&text);
        if (quota->values[kind] > 0) {
            quota_append_value(&text, (enum quota_kind)kind, quota->values[kind]);
        }
        table_string(table, text.size > 0 ? (struct string){(const char *)text.data, text.size} : STRING("-"));
    }
    buffer_deinit(&text);
}

static void print_quotas(struct cli *cli, const struct quota_list *list)
{
    struct table table;

    cli_rows_begin(cli, "quotas", "ENTITY PRODUCE> FETCH> REQUEST> MUTATIONS> CONNECTIONS>", &table);
    for (size_t i = 0; i < list->count; i++) {
        if (cli->json) {
            quota_json(&cli->writer, &list->items[i]);
        } else {
            quota_row(&table, &list->items[i]);
        }
    }
    cli_rows_end(cli, &table, true);
}

static int list_quotas(struct cli *cli, struct quota_words *words)
{
    struct quota_list list;
    struct reply reply;

    if (words->kinds > 0) {
        cli_error("quota ls takes only an entity, such as user:alice");
        return EXIT_USAGE;
    }
    struct server *server = cli_node(cli);

    if (server == NULL) {
        return EXIT_FAILED;
    }
    const bool done = fetch(server, "list quotas", words, false, &reply, &list);

    if (done && (cli->json || list.count > 0)) {
        print_quotas(cli, &list);
    } else if (done) {
        cli_note("%s", words->components > 0 ? "no quota names this entity; defaults may apply: millrace quota ls"
                                             : "no quotas exist; set one: millrace quota set user:NAME produce=1MiB/s");
    }
    reply_deinit(&reply);
    return done ? EXIT_DONE : EXIT_FAILED;
}

static bool node_agrees(const void *context, struct server *node)
{
    const struct quota_words *words = context;
    struct reply reply;
    const struct describe_client_quotas_response *body = describe(node, &words->quota.entity, true, &reply);
    bool agrees = true;

    if (body != NULL && body->error_code == ERROR_NONE) {
        const struct quota_image seen = body->entries_count > 0 ? quota_of(body->entries) : (struct quota_image){0};

        for (int kind = 0; kind < QUOTA_KINDS; kind++) {
            agrees = agrees && !(words->named[kind] && islessgreater(seen.values[kind], words->quota.values[kind]));
        }
    }
    reply_deinit(&reply);
    return agrees;
}

/* Sets or removes the named quotas and waits briefly for the nodes. False after an error line. */
static bool alter(struct cli *cli, struct server *server, const char *what, const struct quota_words *words)
{
    struct alter_client_quotas_request_entries_entity components[QUOTA_ENTITY_TYPES];
    struct alter_client_quotas_request_entries_ops ops[QUOTA_KINDS];
    struct alter_client_quotas_request_entries entry = {.entity = components, .ops = ops};
    const struct alter_client_quotas_request request = {
        .entries = &entry, .entries_count = 1, .validate_only = arguments_has(&cli->arguments, "dry-run")};
    struct reply reply;

    for (int type = 0; type < QUOTA_ENTITY_TYPES; type++) {
        if (words->quota.entity.components[type].match != QUOTA_ABSENT) {
            components[entry.entity_count++] = (struct alter_client_quotas_request_entries_entity){
                .entity_type = string_of(quota_entity_type_name((enum quota_entity_type)type)),
                .entity_name = words->quota.entity.components[type].name};
        }
    }
    for (int kind = 0; kind < QUOTA_KINDS; kind++) {
        if (words->named[kind]) {
            ops[entry.ops_count++] = (struct alter_client_quotas_request_entries_ops){
                .key = string_of(quota_kind_name((enum quota_kind)kind)),
                .value = words->quota.values[kind],
                .remove = words->quota.values[kind] <= 0};
        }
    }
    const struct alter_client_quotas_response *body =
        server_call_or_complain(server, what, API_ALTER_CLIENT_QUOTAS, &request, &reply);
    bool done = false;

    if (body != NULL && body->entries_count == 1) {
        done = server_check(server, what, body->entries[0].error_code, body->entries[0].error_message);
    } else if (body != NULL) {
        (void)server_check(server, what, ERROR_UNKNOWN_SERVER_ERROR, STRING_NULL);
    }
    reply_deinit(&reply);
    if (done && !request.validate_only) {
        cluster_settle_all(cli->session, node_agrees, words);
    }
    return done;
}

/* Prints the values that were set or removed. */
static void print_change(struct cli *cli, struct quota_image *quota, int count, const char *done)
{
    print_quotas(cli, &(struct quota_list){quota, 1});
    if (!cli->json) {
        cli_note("%d quota%s %s%s", count, count == 1 ? "" : "s",
                 arguments_has(&cli->arguments, "dry-run") ? "would be " : "", done);
    }
}

/* Only for setting: a quota that another tool has stored under any name can be listed and removed. False after an
 * error line. */
static bool normalize_names(struct quota_entity *entity)
{
    const struct quota_entity typed = *entity;
    const char *problem = quota_entity_normalize(entity);

    if (problem != NULL) {
        cli_error("the entity is not valid: %s", problem);
    } else if (quota_entity_compare(&typed, entity) != 0) {
        cli_note("warning: " QUOTA_NORMALIZED_TEXT);
    }
    return problem == NULL;
}

static int set_quotas(struct cli *cli, struct quota_words *words)
{
    if (words->components == 0 || words->kinds == 0) {
        cli_error("quota set needs an entity and at least one KEY=VALUE");
        cli_hint("for example: millrace quota set user:alice produce=10MiB/s");
        return EXIT_USAGE;
    }
    if (!normalize_names(&words->quota.entity)) {
        return EXIT_USAGE;
    }
    struct server *server = cli_node(cli);

    if (server == NULL || !alter(cli, server, "set quotas", words)) {
        return EXIT_FAILED;
    }
    print_change(cli, &words->quota, words->kinds, "set");
    return EXIT_DONE;
}

/* Narrows `words` to the quotas that exist, which `removed` gets; no key selects all. Returns their number. */
static int select_existing(struct quota_words *words, const struct quota_list *list, struct quota_image *removed)
{
    int count = 0;

    *removed = words->quota;
    for (int kind = 0; kind < QUOTA_KINDS && list->count > 0; kind++) {
        words->named[kind] = (words->named[kind] || words->kinds == 0) && list->items[0].values[kind] > 0;
        removed->values[kind] = words->named[kind] ? list->items[0].values[kind] : 0;
        count += words->named[kind];
    }
    return count;
}

static int remove_quotas(struct cli *cli, struct quota_words *words)
{
    struct quota_image removed;
    struct quota_list list;
    struct reply reply;

    if (words->components == 0) {
        cli_error("quota rm needs an entity, such as user:alice");
        return EXIT_USAGE;
    }
    struct server *server = cli_node(cli);

    if (server == NULL) {
        return EXIT_FAILED;
    }
    const bool fetched = fetch(server, "remove quotas", words, true, &reply, &list);
    const int count = fetched ? select_existing(words, &list, &removed) : 0;

    reply_deinit(&reply);
    if (fetched && count == 0) {
        cli_error("no such quota is set; nothing was removed");
        cli_hint("write the entity as millrace quota ls shows it");
    }
    if (count == 0 || !alter(cli, server, "remove quotas", words)) {
        return EXIT_FAILED;
    }
    print_change(cli, &removed, count, "removed");
    return EXIT_DONE;
}

static int run(struct cli *cli, bool with_values, int (*action)(struct cli *, struct quota_words *))
{
    struct quota_words words = {0};

    arena_init(&words.arena, SIZE_MAX / 2); /* command lines and responses are bounded */
    const int code = read_words(&cli->arguments, with_values, &words) ? action(cli, &words) : EXIT_USAGE;

    arena_deinit(&words.arena);
    return code;
}

int quota_ls_command(struct cli *cli)
{
    return run(cli, false, list_quotas);
}

int quota_set_command(struct cli *cli)
{
    return run(cli, true, set_quotas);
}

int quota_rm_command(struct cli *cli)
{
    return run(cli, false, remove_quotas);
}
