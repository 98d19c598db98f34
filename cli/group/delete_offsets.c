/* millrace group delete-offsets: deletes the offsets that a group has for one topic. */
#include "cli/client/confirm.h"
#include "cli/client/groups.h"
#include "cli/group/group_commands.h"
#include "common/client/offset_deletion.h"

static void print_offset_deletion(struct cli *cli, const struct offset_delete_request *request)
{
    const int32_t count = request->topics->partitions_count;

    if (cli->json) {
        cli_json_begin(cli);
        json_member_string(&cli->writer, "group", request->group_id);
        json_member_string(&cli->writer, "topic", request->topics->name);
        json_member_number(&cli->writer, "partitions", count);
        cli_json_end(cli);
    } else {
        cli_note("deleted the offsets of %d partition%s", count, count == 1 ? "" : "s");
    }
}

static bool delete_listed_offsets(struct cli *cli, const struct offset_delete_request *request)
{
    const char *group = cli->arguments.values[0];
    const char *topic = cli->arguments.values[1];
    struct reply reply;

    if (request->topics->partitions_count == 0) {
        cli_error("consumer group %s has no committed offsets for topic %s", group, topic);
        cli_hint("see its topics: millrace group describe %s", group);
        return false;
    }
    if (!confirm(cli, "delete the offsets of group %s for topic %s", group, topic)) {
        return false;
    }
    const bool done = group_call(cli_session(cli), request->group_id, "delete the offsets", API_OFFSET_DELETE,
                                 VERSION_ANY, request, offset_deletion_error, &reply);

    reply_deinit(&reply);
    if (done) {
        print_offset_deletion(cli, request);
    }
    return done;
}

int group_delete_offsets_command(struct cli *cli)
{
    const struct string group = string_of(cli->arguments.values[0]);
    struct session *session = cli_session(cli);
    struct group_positions positions;
    struct arena arena;

    if (session == NULL || !group_positions_fetch(session, group, &positions)) {
        return EXIT_FAILED;
    }
    arena_init(&arena, SIZE_MAX / 2);
    const struct offset_delete_request request =
        offset_deletion_request(group, string_of(cli->arguments.values[1]), positions.rows, positions.count, &arena);
    const bool done = delete_listed_offsets(cli, &request);

    arena_deinit(&arena);
    group_positions_free(&positions);
    return done ? EXIT_DONE : EXIT_FAILED;
}
