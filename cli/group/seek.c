/* millrace group seek and queue seek: reset the offsets of a group without members. They show the changes first. */
#include "cli/client/cluster.h"
#include "cli/client/confirm.h"
#include "cli/client/offsets.h"
#include "cli/client/share_groups.h"
#include "cli/group/group_commands.h"
#include "cli/text/position.h"
#include "cli/text/zone.h"
#include "common/base/memory.h"
#include "common/client/reset.h"
#include "common/metadata/seek_guard.h"
#include "common/wire/error.h"
#include "wire/offset_commit.h"

#include <inttypes.h>
#include <stdio.h>

/* With names of topics. */
#define COMMIT_VERSION 9
#define LOSS_TEXT_SIZE 128
/* An offset from here on is probably meant as a time: September 2001 in milliseconds. */
#define TIME_LIKE_MIN 1000000000000

struct seek {
    struct cli *cli;
    struct session *session;
    const char *group;
    bool share; /* it is a share group */
    bool creates; /* a consumer group without any offset; its name may be mistyped */
    struct position to;
    struct routes routes;
    int32_t *partitions;
    size_t count;
    struct lag_position *positions;
    int64_t *offsets;
    int64_t *dropped; /* the unfinished records that the group will never get; -1: not known */
};

static bool seek_find_committed(struct seek *seek)
{
    const struct string group = string_of(seek->group);
    struct group_positions all;

    if (!(seek->share ? share_positions_fetch : group_positions_fetch)(seek->session, group, &all)) {
        return false;
    }
    for (size_t i = 0; i < seek->count; i++) {
        const struct lag_position *row = group_positions_find(&all, seek->routes.topic, seek->partitions[i]);

        seek->positions[i] = (struct lag_position){.topic = seek->routes.topic,
                                                   .partition = seek->partitions[i],
                                                   .facts.committed = row != NULL ? row->facts.committed : -1};
    }
    seek->creates = !seek->share && all.count == 0;
    group_positions_free(&all);
    return true;
}

static struct reset_plan seek_plan_at(const struct seek *seek, size_t index)
{
    static const enum reset_kind KINDS[] = {[POSITION_BEGINNING] = RESET_TO_EARLIEST,
                                            [POSITION_END] = RESET_TO_LATEST,
                                            [POSITION_OFFSET] = RESET_TO_OFFSET,
                                            [POSITION_TAIL] = RESET_BEFORE_END,
                                            [POSITION_TIME] = RESET_TO_TIME};

    return reset_plan_of((struct reset_target){KINDS[seek->to.kind], seek->to.value}, &seek->positions[index]);
}

/* Finds the new offsets, and what a consumer group would drop. False after an error line. */
static bool seek_plan(struct seek *seek)
{
    const struct lag_query query = {.options = {.by_time = seek->to.kind == POSITION_TIME,
                                                .time_ms = seek->to.value,
                                                .patience_ms = seek->cli->timeout_ms},
                                    .positions = seek->positions,
                                    .count = seek->count};

    offsets_measure(seek->session, query);
    for (size_t i = 0; i < seek->count; i++) {
        const struct lag_position *position = &seek->positions[i];
        const struct reset_plan plan = seek_plan_at(seek, i);

        if (plan.offset < 0) {
            offsets_complain(position->topic, position->partition, position->leader,
                             position->error != ERROR_NONE ? position->error : (int16_t)ERROR_OFFSET_NOT_AVAILABLE);
            return false;
        }
        seek->offsets[i] = plan.offset;
        seek->dropped[i] = plan.skipped;
    }
    return true;
}

/* Says where the new offset is not the one that was asked for, in one line for each reason. */
static void seek_warn_of_clamps(const struct seek *seek)
{
    for (enum reset_clamp clamp = RESET_BELOW_START; clamp <= RESET_AFTER_LAST_TIME; clamp++) {
        size_t count = 0;

        for (size_t i = 0; i < seek->count; i++) {
            count += seek_plan_at(seek, i).clamp == clamp ? 1 : 0;
        }
        if (count > 0) {
            cli_note("warning: in %zu of %zu partition%s %s, so the %s is used", count, seek->count,
                     seek->count == 1 ? "" : "s", reset_clamp_text(clamp),
                     clamp == RESET_BELOW_START ? "start" : "end");
        }
        if (count > 0 && clamp == RESET_ABOVE_END && seek->to.value >= TIME_LIKE_MIN) {
            cli_hint("for a time in milliseconds, use --to s@%" PRId64, seek->to.value);
        }
    }
}

/* A seek to the end skips everything, even where the group has no other records left than scheduled ones. */
static bool seek_drops_scheduled(const struct seek *seek)
{
    return seek->to.kind == POSITION_END;
}

/* Only the leaders know which of a share group's records are unfinished. False after an error line, if the seek must
 * wait for the end of an upgrade. */
static bool seek_count_unfinished(struct seek *seek)
{
    struct share_inspection *rows = memory_alloc_zero((size_t)seek->routes.partition_count, sizeof(*rows));
    bool needs_keeping = false;

    for (size_t i = 0; i < seek->count; i++) {
        rows[seek->partitions[i]] = (struct share_inspection){
            .wanted = true,
            .seeks = true,
            .seek = {.start_offset = seek->offsets[i], .drop_scheduled = seek_drops_scheduled(seek)},
            .dropped = -1};
    }
    share_inspect(string_of(seek->group), &seek->routes, rows);
    for (size_t i = 0; i < seek->count; i++) {
        const struct share_inspection *row = &rows[seek->partitions[i]];

        seek->dropped[i] = row->dropped;
        needs_keeping |= seek->positions[i].facts.committed >= 0 &&
                         seek_guard_needs_keeping(row->seek, row->leader != NULL ? &row->counts : NULL, row->dropped);
    }
    memory_free(rows);
    return !needs_keeping || share_nodes_keep_scheduled(&seek->routes, seek->cli->timeout_ms, "reset the offsets");
}

/* What the seek drops in all partitions, as the object of a sentence. */
static void seek_describe_loss(const struct seek *seek, char text[LOSS_TEXT_SIZE])
{
    const char *kind = seek->share ? "unfinished" : "unread";
    size_t unknown = 0;
    int64_t sum = 0;

    for (size_t i = 0; i < seek->count; i++) {
        unknown += seek->dropped[i] < 0 ? 1 : 0;
        sum += seek->dropped[i] > 0 ? seek->dropped[i] : 0;
    }
    if (unknown > 0 && sum == 0) {
        snprintf(text, LOSS_TEXT_SIZE, "an unknown number of %s records", kind);
    } else {
        snprintf(text, LOSS_TEXT_SIZE, "%s%" PRId64 " %s record%s", unknown > 0 ? "at least " : "", sum, kind,
                 sum == 1 ? "" : "s");
    }
}

static void seek_show(struct seek *seek)
{
    struct cli *cli = seek->cli;
    struct table table;

    cli_rows_begin(cli, "partitions", "TOPIC PARTITION> FROM> TO> DROPPED>", &table);
    for (size_t i = 0; i < seek->count; i++) {
        if (cli->json) {
            json_begin_object(&cli->writer);
            json_member_string(&cli->writer, "topic", seek->routes.topic);
            json_member_number(&cli->writer, "partition", seek->partitions[i]);
            json_member_number(&cli->writer, "from", seek->positions[i].facts.committed);
            json_member_number(&cli->writer, "to", seek->offsets[i]);
            json_member_known(&cli->writer, "dropped", seek->dropped[i]);
            json_member_text(&cli->writer, "clamp", reset_clamp_text(seek_plan_at(seek, i).clamp));
            json_end_object(&cli->writer);
        }
        table_string(&table, seek->routes.topic);
        table_cell(&table, "%d", seek->partitions[i]);
        table_known(&table, seek->positions[i].facts.committed);
        table_cell(&table, "%" PRId64, seek->offsets[i]);
        table_known(&table, seek->dropped[i]);
    }
    cli_rows_end(cli, &table, true);
}

/* UNKNOWN_MEMBER_ID is left to seek_commit, because the usual advice for it is meant for members. */
static int16_t seek_error(const void *response)
{
    return group_commit_error(response) == ERROR_UNKNOWN_MEMBER_ID ? (int16_t)ERROR_NONE : group_commit_error(response);
}

static bool seek_commit(struct seek *seek)
{
    struct offset_commit_request_topics topic;
    struct offset_commit_request request;
    struct reply reply;
    bool done;

    offset_commit_request_init(&request);
    offset_commit_request_topics_init(&topic);
    request.group_id = string_of(seek->group);
    request.topics = &topic;
    request.topics_count = 1;
    topic.name = seek->routes.topic;
    topic.partitions = memory_alloc_zero(seek->count, sizeof(*topic.partitions));
    topic.partitions_count = (int32_t)seek->count;
    for (size_t i = 0; i < seek->count; i++) {
        offset_commit_request_topics_partitions_init(&topic.partitions[i]);
        topic.partitions[i].partition_index = seek->partitions[i];
        topic.partitions[i].committed_offset = seek->offsets[i];
    }
    done = group_call(seek->session, request.group_id, "reset the offsets", API_OFFSET_COMMIT, COMMIT_VERSION, &request,
                      seek_error, &reply);
    if (done && group_commit_error(reply_body(&reply)) != ERROR_NONE) {
        cli_error("cannot reset the offsets of group %s: the group must have no members", seek->group);
        cli_hint("stop its consumers first; list them: millrace group describe %s", seek->group);
        done = false;
    }
    reply_deinit(&reply);
    memory_free(topic.partitions);
    return done;
}

/* The partitions of the command line, or all. False after an error line. */
static bool seek_choose(struct seek *seek)
{
    size_t named;

    if (!routes_learn(seek->session, &seek->routes, ROUTES_PATIENCE_MS) ||
        !cli_option_ids(seek->cli, "partition", seek->routes.partition_count - 1, &named)) {
        return false;
    }
    seek->count = named > 0 ? named : (size_t)seek->routes.partition_count;
    seek->partitions = memory_alloc_zero(seek->count + 1, sizeof(*seek->partitions));
    seek->positions = memory_alloc_zero(seek->count + 1, sizeof(*seek->positions));
    seek->offsets = memory_alloc_zero(seek->count + 1, sizeof(*seek->offsets));
    seek->dropped = memory_alloc_zero(seek->count + 1, sizeof(*seek->dropped));
    for (int32_t partition = 0, chosen = 0; partition < seek->routes.partition_count; partition++) {
        if (cli_option_selects(seek->cli, "partition", partition)) {
            seek->partitions[chosen++] = partition;
        }
    }
    return true;
}

/* Sets seek->share. False after an error line. */
static bool seek_find_kind(struct seek *seek)
{
    const struct share_group_describe_response_groups *group;
    struct reply reply;
    bool done = share_group_describe(seek->session, string_of(seek->group), "reset the offsets", &reply, &group);

    seek->share = group != NULL;
    if (done && !seek->share && seek->cli->arguments.value_count == 1) {
        cli_error("queue %s does not exist", seek->group);
        cli_hint("check the name: millrace queue ls");
        done = false;
    }
    reply_deinit(&reply);
    return done;
}

static bool seek_apply(struct seek *seek)
{
    const struct share_seeks seeks = {string_of(seek->group), seek->routes.topic, seek->partitions,
                                      seek->offsets,          seek->count,        seek_drops_scheduled(seek)};

    return seek->share ? share_seeks_apply(seek->session, &seeks, "reset the offsets") : seek_commit(seek);
}

static int seek_run(struct seek *seek)
{
    char loss[LOSS_TEXT_SIZE];

    if (!seek_find_kind(seek) || !seek_choose(seek) || !seek_find_committed(seek) || !seek_plan(seek)) {
        return EXIT_FAILED;
    }
    if (seek->creates) {
        cli_note("warning: group %s does not exist or has no offsets; the reset creates it", seek->group);
    }
    seek_warn_of_clamps(seek);
    if (seek->share && !seek_count_unfinished(seek)) {
        return EXIT_FAILED;
    }
    seek_describe_loss(seek, loss);
    /* The table is a preview. JSON is a result, so it follows the commit. */
    if (!seek->cli->json || arguments_has(&seek->cli->arguments, "dry-run")) {
        seek_show(seek);
    }
    if (arguments_has(&seek->cli->arguments, "dry-run")) {
        cli_note("the reset would drop %s", loss);
        return EXIT_DONE;
    }
    if (!confirm(seek->cli, "reset the offsets of group %s to %s, and drop %s", seek->group,
                 seek->cli->json ? arguments_value(&seek->cli->arguments, "to") : "those shown", loss) ||
        !seek_apply(seek)) {
        return EXIT_FAILED;
    }
    if (seek->cli->json) {
        seek_show(seek);
    }
    cli_note("the offsets of group %s were reset, which dropped %s", seek->group, loss);
    return EXIT_DONE;
}

int group_seek_command(struct cli *cli)
{
    const char *to = arguments_value(&cli->arguments, "to");
    struct seek seek = {.cli = cli, .session = cli_session(cli), .group = cli->arguments.values[0]};
    int code;

    if (seek.session == NULL) {
        return EXIT_FAILED;
    }
    if (to == NULL || position_parse(to, env_wall_ms(seek.session->env), &seek.to) != STATUS_OK || seek.to.stop) {
        if (to == NULL) {
            cli_error("%s needs --to", cli->arguments.command->name);
        } else {
            cli_error("--to is not a valid position");
        }
        cli_hint("use beginning, end, 123, -123 (before the end), s@-1h (from an hour ago)");
        return EXIT_USAGE;
    }
    if (position_resembles_seconds(&seek.to)) {
        cli_note(SECONDS_NOTE, to);
    }
    if (time_lacks_zone(to)) {
        cli_note(ZONE_NOTE, to);
    }
    /* A queue's topic has the name of its group. */
    routes_init(&seek.routes, string_of(cli->arguments.values[cli->arguments.value_count - 1]));
    code = seek_run(&seek);
    routes_deinit(&seek.routes);
    memory_free(seek.partitions);
    memory_free(seek.positions);
    memory_free(seek.offsets);
    memory_free(seek.dropped);
    return code;
}
