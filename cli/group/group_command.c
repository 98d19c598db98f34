/* millrace group ls and delete. */
#include "cli/client/cluster.h"
#include "cli/client/confirm.h"
#include "cli/client/groups.h"
#include "cli/group/group_commands.h"
#include "cli/group/group_list.h"
#include "common/base/memory.h"
#include "common/wire/error.h"

#include <stdlib.h>

bool groups_all_coordinated(struct server *node)
{
    return cluster_all_coordinated(node, "list all groups", "__consumer_offsets");
}

static int16_t list_error(const void *response)
{
    return ((const struct list_groups_response *)response)->error_code;
}

struct group_visitor {
    void (*each)(void *context, const struct list_groups_response_groups *group, int32_t node_id);
    void *context;
};

static bool visit_groups(void *context, struct server *node, int32_t node_id, const void *response)
{
    const struct group_visitor *visitor = context;
    const struct list_groups_response *body = response;
    const bool done = server_check(node, "list groups", body->error_code, STRING_NULL);

    for (int32_t i = 0; done && i < body->groups_count; i++) {
        visitor->each(visitor->context, &body->groups[i], node_id);
    }
    return done;
}

bool groups_each(struct cli *cli,
                 void (*each)(void *context, const struct list_groups_response_groups *group, int32_t node_id),
                 void *context)
{
    const struct list_groups_request request = {0};
    const struct kafka_call call = {
        .key = API_LIST_GROUPS, .request = &request, .error_of = list_error, .retry = KAFKA_RETRY_UNAPPLIED};

    return cluster_each_node(cli, "groups", call, visit_groups, &(struct group_visitor){each, context});
}

struct listing {
    struct cli *cli;
    struct table table;
    struct buffer rows; /* of struct listed */
    struct arena texts; /* of the rows, which outlive the responses */
};

struct listed {
    struct list_groups_response_groups group;
    int32_t node_id;
};

static void keep_one(void *context, const struct list_groups_response_groups *group, int32_t node_id)
{
    struct listing *listing = context;
    struct listed row = {*group, node_id};
    struct string *texts[] = {&row.group.group_id, &row.group.group_state, &row.group.group_type,
                              &row.group.protocol_type};

    for (size_t i = 0; i < ARRAY_COUNT(texts); i++) {
        if (texts[i]->data != NULL) {
            texts[i]->data = memcpy(arena_need(&listing->texts, texts[i]->size + 1, 1), texts[i]->data, texts[i]->size);
        }
    }
    buffer_append(&listing->rows, &row, sizeof(row));
}

static int compare_listed(const void *a, const void *b)
{
    return string_compare(((const struct listed *)a)->group.group_id, ((const struct listed *)b)->group.group_id);
}

static void list_one(struct listing *listing, const struct list_groups_response_groups *group, int32_t node_id)
{
    struct json_writer *json = &listing->cli->writer;

    if (listing->cli->json) {
        json_begin_object(json);
        json_member_string(json, "name", group->group_id);
        json_member_string(json, "state", group->group_state);
        json_member_string(json, "type", group->group_type);
        json_member_string(json, "protocol_type", group->protocol_type);
        json_member_number(json, "coordinator", node_id);
        json_end_object(json);
    }
    table_string(&listing->table, group->group_id);
    table_string(&listing->table, group->group_state);
    table_string(&listing->table, group->group_type);
    table_cell(&listing->table, "%d", node_id);
}

int group_ls_command(struct cli *cli)
{
    struct listing listing = {.cli = cli};
    struct server *node = cli_node(cli);
    bool complete;
    bool done;

    if (node == NULL) {
        return EXIT_FAILED;
    }
    /* The groups that have a coordinator are shown all the same. */
    complete = groups_all_coordinated(node);
    cli_rows_begin(cli, "groups", "NAME STATE TYPE NODE>", &listing.table);
    buffer_init(&listing.rows);
    arena_init(&listing.texts, SIZE_MAX);
    done = groups_each(cli, keep_one, &listing);
    struct listed *rows = (void *)listing.rows.data;
    const size_t count = listing.rows.size / sizeof(*rows);

    if (count > 0) {
        qsort(rows, count, sizeof(*rows), compare_listed);
    }
    for (size_t i = 0; i < count; i++) {
        list_one(&listing, &rows[i].group, rows[i].node_id);
    }
    buffer_deinit(&listing.rows);
    arena_deinit(&listing.texts);
    cli_rows_end(cli, &listing.table, done);
    return done && complete ? EXIT_DONE : EXIT_FAILED;
}

/* --- delete --- */

/* As `topic delete` shows each topic. */
static void show_deletion(struct json_writer *json, struct string name, bool deleted, int16_t code)
{
    json_begin_object(json);
    json_member_string(json, "name", name);
    json_member_text(json, "error", deleted ? NULL : kafka_error_name(code));
    json_member_text(json, "message", NULL);
    json_end_object(json);
}

int group_delete_command(struct cli *cli)
{
    struct session *session = cli_session(cli);
    int code = EXIT_DONE;

    if (session == NULL || !confirm(cli, "delete %d group%s and all committed offsets", cli->arguments.value_count,
                                    cli->arguments.value_count == 1 ? "" : "s")) {
        return EXIT_FAILED;
    }
    const size_t count = (size_t)cli->arguments.value_count;
    struct string *names = memory_alloc_zero(count, sizeof(*names));
    bool *gone = memory_alloc_zero(count, sizeof(*gone));

    for (size_t i = 0; i < count; i++) {
        names[i] = string_of(cli->arguments.values[i]);
    }
    groups_try_delete(session, names, count, gone);
    cli_list_begin(cli, "groups");
    bool stuck = false; /* a coordinator has used up the timeout, as each further one might */

    for (size_t i = 0; i < count; i++) {
        const uint64_t deadline_ns = env_now_ns(session->env) + (cli->timeout_ms * NS_PER_MS / 2);
        int16_t error = ERROR_REQUEST_TIMED_OUT;
        const bool deleted = gone[i] || (!stuck && group_delete(session, names[i], &error));

        if (stuck && !deleted) {
            cli_error("group %s was not deleted either", cli->arguments.values[i]);
        }
        stuck = stuck || (!deleted && session_is_past(session, deadline_ns));
        if (cli->json) {
            show_deletion(&cli->writer, names[i], deleted, error);
        } else if (deleted) {
            cli_note("%s deleted", cli->arguments.values[i]);
        }
        code = deleted ? code : EXIT_FAILED;
    }
    cli_list_end(cli);
    memory_free(gone);
    memory_free(names);
    return code;
}
