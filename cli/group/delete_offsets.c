/* millrace group delete-offsets: deletes the offsets that a group has for one topic. */
#include "cli/client/confirm.h"
#include "cli/client/groups.h"
#include "cli/client/share_groups.h"
#include "cli/group/group_commands.h"
#include "common/client/offset_deletion.h"
#include "wire/delete_share_group_offsets.h"

#define DELETE_OFFSETS_WHAT "delete the offsets"

static void print_offset_deletion(struct cli *cli, int32_t count)
{
    if (cli->json) {
        cli_json_begin(cli);
        json_member_text(&cli->writer, "group", cli->arguments.values[0]);
        json_member_text(&cli->writer, "topic", cli->arguments.values[1]);
        json_member_number(&cli->writer, "partitions", count);
        cli_json_end(cli);
    } else {
        cli_note("deleted the offsets of %d partition%s", count, count == 1 ? "" : "s");
    }
}

static int16_t share_offset_deletion_error(const void *response)
{
    const struct delete_share_group_offsets_response *body = response;

    return (int16_t)(body->error_code == 0 && body->responses_count > 0 ? body->responses->error_code
                                                                        : body->error_code);
}

static bool delete_listed_offsets(struct cli *cli, const struct offset_delete_request *request, bool shared)
{
    const char *group = cli->arguments.values[0];
    const char *topic = cli->arguments.values[1];
    struct delete_share_group_offsets_request_topics row = {.topic_name = request->topics->name};
    const struct delete_share_group_offsets_request share = {
        .group_id = request->group_id, .topics = &row, .topics_count = 1};
    struct reply reply;

    if (request->topics->partitions_count == 0) {
        cli_error("group %s has no committed offsets for topic %s", group, topic);
        cli_hint("see its topics: millrace group lag %s", group);
        return false;
    }
    if (!confirm(cli, "delete the offsets of group %s for topic %s", group, topic)) {
        return false;
    }
    const bool done =
        shared ? group_call(cli_session(cli), share.group_id, DELETE_OFFSETS_WHAT, API_DELETE_SHARE_GROUP_OFFSETS,
                            VERSION_ANY, &share, share_offset_deletion_error, &reply)
               : group_call(cli_session(cli), request->group_id, DELETE_OFFSETS_WHAT, API_OFFSET_DELETE, VERSION_ANY,
                            request, offset_deletion_error, &reply);

    reply_deinit(&reply);
    if (done) {
        print_offset_deletion(cli, request->topics->partitions_count);
    }
    return done;
}

int group_delete_offsets_command(struct cli *cli)
{
    const struct string group = string_of(cli->arguments.values[0]);
    const struct share_group_describe_response_groups *share = NULL;
    struct session *session = cli_session(cli);
    struct group_positions positions;
    struct reply reply;
    struct arena arena;

    if (session == NULL) {
        return EXIT_FAILED;
    }
    const bool described = share_group_describe(session, group, DELETE_OFFSETS_WHAT, &reply, &share);
    const bool shared = share != NULL;

    reply_deinit(&reply);
    if (!described || !(shared ? share_positions_fetch : group_positions_fetch)(session, group, &positions)) {
        return EXIT_FAILED;
    }
    arena_init(&arena, SIZE_MAX / 2);
    const struct offset_delete_request request =
        offset_deletion_request(group, string_of(cli->arguments.values[1]), positions.rows, positions.count, &arena);
    const bool done = delete_listed_offsets(cli, &request, shared);

    arena_deinit(&arena);
    group_positions_free(&positions);
    return done ? EXIT_DONE : EXIT_FAILED;
}
