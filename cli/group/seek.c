/* millrace group seek and queue seek: reset the offsets of a group without members. They show the changes first. */
#include "cli/client/cluster.h"
#include "cli/client/confirm.h"
#include "cli/client/mirrors.h"
#include "cli/client/offsets.h"
#include "cli/client/share_groups.h"
#include "cli/group/group_commands.h"
#include "cli/group/seek_effect.h"
#include "cli/group/seek_file.h"
#include "cli/group/seek_undo.h"
#include "cli/text/position.h"
#include "cli/text/text_file.h"
#include "cli/text/zone.h"
#include "common/base/memory.h"
#include "common/client/reset.h"
#include "common/wire/error.h"
#include "wire/offset_commit.h"

#include <inttypes.h>
#include <stdlib.h>

/* With names of topics. */
#define COMMIT_VERSION 9
/* An offset from here on is probably meant as a time: September 2001 in milliseconds. */
#define TIME_LIKE_MIN 1000000000000

#define SEEK_OPTIONS                                                                                                   \
    {"to", 't', "POSITION", "beginning, end, 123, -123 (before the end), 1h (ago), a date, or s@MS"},                  \
        {"shift", 0, "N", "move by N offsets in each partition; backwards if N is negative"},                          \
        {"partition", 'p', "N", "only this partition" MAY_BE_REPEATED},                                                \
        {"dry-run", 0, NULL, "show the new offsets without committing them"}

const struct option queue_seek_options[] = {SEEK_OPTIONS, YES_OPTION, NO_OPTION};
const struct option group_seek_options[] = {
    SEEK_OPTIONS,
    {"copy-from", 0, "OTHER", "take the offsets of this other group, which does not change"},
    {"offsets", 0, "LIST", "an offset for each partition that is to change, such as 0=120,1=98"},
    {"from-file", 0, "FILE", "the offsets in a CSV of [group,]topic,partition,offset; - for standard input"},
    {"all-topics", 0, NULL, "instead of TOPIC: every topic in which the group has offsets"},
    YES_OPTION,
    NO_OPTION,
};
const struct example group_seek_examples[] = {
    {"group seek billing orders --to beginning --dry-run", "preview a reset to the beginning"},
    {"group seek billing --all-topics --to 1h --yes", "consume the last hour again"},
    {"group seek billing orders -p 3 --to 18", "skip a bad record at offset 17"},
    {"group seek billing-v2 --copy-from billing", "let a new group continue where billing is"},
    {"group seek billing --from-file offsets.csv", "use what kafka-consumer-groups.sh --export has written"},
    NO_EXAMPLE,
};

/* A topic, and its range in the arrays of struct seek. */
struct seek_topic {
    struct routes routes;
    size_t first;
    size_t count;
};

struct seek {
    struct cli *cli;
    struct session *session;
    const char *group;
    const char *source; /* --copy-from, or NULL */
    bool queue;         /* the command is `queue seek` */
    bool share;         /* it is a share group */
    struct reset_target to;
    struct buffer listed; /* of struct listed_offset: --offsets, or empty */
    const char *path;     /* --from-file, or NULL */
    struct seek_file file;
    struct group_positions committed;
    struct group_positions copied; /* those of `source` */
    struct seek_topic *topics;     /* by name */
    size_t topic_count;
    size_t count; /* of each of the following */
    int32_t *partitions;
    struct lag_position *positions;
    int64_t *offsets;
    int64_t *dropped; /* the unfinished records that the group will never get; -1: not known */
};

/* -1 if there is none. */
static int64_t seek_offset_in(const struct group_positions *positions, struct string topic, int32_t partition)
{
    const struct lag_position *row = group_positions_find(positions, topic, partition);

    return row != NULL ? row->facts.committed : -1;
}

/* Whether --offsets or --from-file names the partitions that change. */
static bool seek_has_list(const struct seek *seek)
{
    return seek->listed.size > 0 || seek->path != NULL;
}

/* -1 if that list lacks the partition. */
static int64_t seek_listed_offset(const struct seek *seek, struct string topic, int32_t partition)
{
    const struct file_offset *row = seek_file_find(&seek->file, topic, partition);

    return row != NULL ? row->offset : listed_offsets_find(&seek->listed, partition);
}

static struct reset_plan seek_plan_at(const struct seek *seek, size_t index)
{
    const struct lag_position *position = &seek->positions[index];
    const struct reset_target copy = {RESET_TO_OFFSET,
                                      seek_offset_in(&seek->copied, position->topic, position->partition)};

    if (seek_has_list(seek)) {
        const int64_t offset = seek_listed_offset(seek, position->topic, position->partition);

        return reset_plan_of((struct reset_target){RESET_TO_OFFSET, offset}, position);
    }
    return reset_plan_of(seek->source != NULL ? copy : seek->to, position);
}

/* The end in place of a mistaken offset would skip all unread records. A file's offset was meant for this partition, so
 * one beyond the end is a mistake, whereas --to gives one offset for partitions of any length. An offset before the
 * start is ordinary: retention has passed it. False after an error line. */
static bool seek_check_plan(const struct seek *seek, const struct lag_position *position, struct reset_plan plan)
{
    const struct file_offset *row = seek_file_find(&seek->file, position->topic, position->partition);

    if (plan.clamp == RESET_ABOVE_END && row != NULL) {
        cli_error("%s: line %" PRId64 ": the offset %" PRId64 " is beyond the end of %.*s-%d, which is %" PRId64,
                  seek->path, row->line, row->offset, STRING_ARGS(row->topic), row->partition, plan.offset);
        cli_hint("correct that line, or check that the file is from this cluster");
        return false;
    }
    if (plan.clamp == RESET_ABOVE_END && seek->to.kind == RESET_TO_OFFSET && seek->to.value >= TIME_LIKE_MIN) {
        cli_error("the offset %" PRId64 " is beyond the end of %.*s-%d, which is %" PRId64, seek->to.value,
                  STRING_ARGS(position->topic), position->partition, plan.offset);
        cli_hint("for a time in milliseconds, use --to s@%" PRId64 "; to skip all records, use --to end",
                 seek->to.value);
        return false;
    }
    return true;
}

/* Finds the new offsets, and what a consumer group would drop. False after an error line. */
static bool seek_plan(struct seek *seek)
{
    const struct lag_query query = {.options = {.by_time = seek->to.kind == RESET_TO_TIME,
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
        if (!seek_check_plan(seek, position, plan)) {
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
    }
}

/* Offsets in a topic that the group does not read would show as lag until they expire. */
static void seek_warn_of_new_topics(const struct seek *seek)
{
    for (const struct seek_topic *topic = seek->topics; topic < seek->topics + seek->topic_count; topic++) {
        bool known = topic->count == 0;

        for (size_t i = topic->first; i < topic->first + topic->count; i++) {
            known |= seek->positions[i].facts.committed >= 0;
        }
        if (!known) {
            cli_note("warning: group %s has no offsets in these partitions of %.*s; the reset adds them", seek->group,
                     STRING_ARGS(seek->positions[topic->first].topic));
        }
    }
}

/* A seek to the end skips everything, even where the group has no other records left than scheduled ones. */
static bool seek_drops_scheduled(const struct seek *seek)
{
    return seek->to.kind == RESET_TO_LATEST;
}

/* Only the leaders know which of a share group's records are unfinished. */
static void seek_count_unfinished(struct seek *seek, const struct seek_topic *topic)
{
    struct share_inspection *rows = memory_alloc_zero((size_t)topic->routes.partition_count, sizeof(*rows));

    for (size_t i = topic->first; i < topic->first + topic->count; i++) {
        rows[seek->partitions[i]] = (struct share_inspection){
            .wanted = true,
            .seeks = true,
            .seek = {.start_offset = seek->offsets[i], .drop_scheduled = seek_drops_scheduled(seek)},
            .dropped = -1};
    }
    share_inspect(string_of(seek->group), &topic->routes, rows);
    for (size_t i = topic->first; i < topic->first + topic->count; i++) {
        seek->dropped[i] = rows[seek->partitions[i]].dropped;
    }
    memory_free(rows);
}

static void seek_describe_effect(const struct seek *seek, char text[SEEK_EFFECT_TEXT_SIZE])
{
    struct seek_effect effect = {.share = seek->share};

    for (size_t i = 0; i < seek->count; i++) {
        seek_effect_add(&effect, &seek->positions[i], seek_plan_at(seek, i), seek->dropped[i]);
    }
    (void)seek_effect_format(&effect, text);
}

static void seek_show(struct seek *seek)
{
    struct cli *cli = seek->cli;
    struct table table;

    cli_rows_begin(cli, "partitions", "TOPIC PARTITION> FROM> TO> DROPPED>", &table);
    for (size_t i = 0; i < seek->count; i++) {
        if (cli->json) {
            json_begin_object(&cli->writer);
            json_member_string(&cli->writer, "topic", seek->positions[i].topic);
            json_member_number(&cli->writer, "partition", seek->partitions[i]);
            json_member_number(&cli->writer, "from", seek->positions[i].facts.committed);
            json_member_number(&cli->writer, "to", seek->offsets[i]);
            json_member_known(&cli->writer, "dropped", seek->dropped[i]);
            json_member_text(&cli->writer, "clamp", reset_clamp_text(seek_plan_at(seek, i).clamp));
            json_end_object(&cli->writer);
        }
        table_string(&table, seek->positions[i].topic);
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
    struct offset_commit_request_topics_partitions *rows = memory_alloc_zero(seek->count, sizeof(*rows));
    struct offset_commit_request request;
    struct reply reply;
    bool done;

    offset_commit_request_init(&request);
    request.group_id = string_of(seek->group);
    request.reset = true;
    request.topics = memory_alloc_zero(seek->topic_count, sizeof(*request.topics));
    for (const struct seek_topic *topic = seek->topics; topic < seek->topics + seek->topic_count; topic++) {
        request.topics[request.topics_count++] = (struct offset_commit_request_topics){
            .name = topic->routes.topic, .partitions = &rows[topic->first], .partitions_count = (int32_t)topic->count};
    }
    for (size_t i = 0; i < seek->count; i++) {
        offset_commit_request_topics_partitions_init(&rows[i]);
        rows[i].partition_index = seek->partitions[i];
        rows[i].committed_offset = seek->offsets[i];
        rows[i].former_offset = reset_former_offset(&seek->positions[i]);
    }
    done = group_call(seek->session, request.group_id, "reset the offsets", API_OFFSET_COMMIT, COMMIT_VERSION, &request,
                      seek_error, &reply);
    if (done && group_commit_error(reply_body(&reply)) != ERROR_NONE) {
        cli_error("cannot reset the offsets of group %s: the group must have no members", seek->group);
        cli_hint("stop its consumers first, and wait for the session of a crashed one to time out; list them: "
                 "millrace group describe %s", seek->group);
        done = false;
    }
    reply_deinit(&reply);
    memory_free(request.topics);
    memory_free(rows);
    return done;
}

static int seek_compare_names(const void *a, const void *b)
{
    return partition_order(*(const struct string *)a, 0, *(const struct string *)b, 0);
}

/* The topics of the command line or the file, or else all with offsets. A queue's topic has the name of its group. */
static void seek_list_topics(struct seek *seek)
{
    const struct arguments *arguments = &seek->cli->arguments;
    const struct group_positions *all = seek->source != NULL ? &seek->copied : &seek->committed;
    struct string *names =
        memory_alloc_zero((size_t)arguments->value_count + all->count + seek->file.count, sizeof(*names));
    size_t count = 0;

    for (int i = seek->queue ? 0 : 1; i < arguments->value_count; i++) {
        names[count++] = string_of(arguments->values[i]);
    }
    for (size_t i = 0; i < seek->file.count; i++) {
        names[count++] = seek->file.offsets[i].topic;
    }
    const bool takes_all = !seek->queue && seek->path == NULL && arguments->value_count == 1;

    for (size_t i = 0; takes_all && i < all->count; i++) {
        if (all->rows[i].facts.committed >= 0) {
            names[count++] = all->rows[i].topic;
        }
    }
    qsort(names, count, sizeof(*names), seek_compare_names);
    seek->topics = memory_alloc_zero(count + 1, sizeof(*seek->topics));
    for (size_t i = 0; i < count; i++) {
        if (i == 0 || !string_equal(names[i], names[i - 1])) {
            routes_init(&seek->topics[seek->topic_count++].routes, names[i]);
        }
    }
    memory_free(names);
}

/* Appends the partitions of the command line, or all. False after an error line. */
static bool seek_choose_partitions(struct seek *seek, struct seek_topic *topic)
{
    const struct string name = topic->routes.topic;
    /* A consumer without an offset usually begins at the end, so going back must not send it to the start. */
    const bool relative = seek->source != NULL || (!seek->share && seek->to.kind == RESET_BY_SHIFT &&
                                                   seek->to.value <= 0);
    const char *origin = seek->source != NULL ? seek->source : seek->group;
    size_t unchanged = 0;

    topic->first = seek->count;
    for (int32_t partition = 0; partition < topic->routes.partition_count; partition++) {
        if (!cli_option_selects(seek->cli, "partition", partition) ||
            (seek_has_list(seek) && seek_listed_offset(seek, name, partition) < 0)) {
            continue;
        }
        if (relative && seek_offset_in(seek->source != NULL ? &seek->copied : &seek->committed, name, partition) < 0) {
            unchanged++;
            continue;
        }
        seek->partitions[seek->count] = partition;
        seek->positions[seek->count] = (struct lag_position){.topic = name, .partition = partition};
        seek->positions[seek->count++].facts.committed = seek_offset_in(&seek->committed, name, partition);
    }
    topic->count = seek->count - topic->first;
    if (topic->count < seek->listed.size / sizeof(struct listed_offset)) {
        cli_error("--offsets names a partition that %.*s does not have", STRING_ARGS(name));
        return false;
    }
    if (unchanged > 0 && topic->count == 0) {
        cli_error("group %s has no offsets in %.*s", origin, STRING_ARGS(name));
        return false;
    }
    if (unchanged > 0) {
        cli_note("warning: group %s has no offset in %zu of the partitions of %.*s, so these do not change",
                 origin, unchanged, STRING_ARGS(name));
    }
    return true;
}

/* Finds the topic's partitions, which must include those that the file names. False after an error line. */
static bool seek_learn_topic(struct seek *seek, struct routes *routes)
{
    const bool known = routes_learn(seek->session, routes, ROUTES_PATIENCE_MS);

    for (size_t i = 0; i < seek->file.count; i++) {
        const struct file_offset *row = &seek->file.offsets[i];

        if (!string_equal(row->topic, routes->topic)) {
            continue;
        }
        if (!known) {
            cli_note("%s names that topic in line %" PRId64, seek->path, row->line);
            return false;
        }
        if (row->partition >= routes->partition_count) {
            cli_error("%s: line %" PRId64 ": %.*s has no partition %" PRId32 "; its last is %" PRId32, seek->path,
                      row->line, STRING_ARGS(row->topic), row->partition, routes->partition_count - 1);
            return false;
        }
    }
    return known;
}

/* False after an error line. */
static bool seek_choose(struct seek *seek)
{
    size_t capacity = 1;
    size_t named;
    bool done = true;

    seek_list_topics(seek);
    if (seek->topic_count == 0 || (seek->to.kind == RESET_BY_SHIFT && seek->committed.count == 0)) {
        cli_error("group %s does not exist or has no offsets", seek->source != NULL ? seek->source : seek->group);
        cli_hint("check the name: millrace group ls");
        return false;
    }
    for (struct seek_topic *topic = seek->topics; topic < seek->topics + seek->topic_count; topic++) {
        if (!seek_learn_topic(seek, &topic->routes) ||
            !cli_option_ids(seek->cli, "partition", topic->routes.partition_count - 1, &named)) {
            return false;
        }
        capacity += (size_t)topic->routes.partition_count;
    }
    seek->partitions = memory_alloc_zero(capacity, sizeof(*seek->partitions));
    seek->positions = memory_alloc_zero(capacity, sizeof(*seek->positions));
    seek->offsets = memory_alloc_zero(capacity, sizeof(*seek->offsets));
    seek->dropped = memory_alloc_zero(capacity, sizeof(*seek->dropped));
    for (size_t i = 0; i < seek->topic_count && done; i++) {
        done = seek_choose_partitions(seek, &seek->topics[i]);
    }
    return done;
}

/* Finds a group's kind and offsets. False after an error line. */
static bool seek_read_group(struct seek *seek, const char *name, bool *share, struct group_positions *positions)
{
    const struct share_group_describe_response_groups *group = NULL;
    struct reply reply;
    bool done = share_group_describe(seek->session, string_of(name), "reset the offsets", &reply, &group);

    *share = group != NULL;
    if (done && !*share && seek->queue) {
        cli_error("queue %s does not exist", name);
        cli_hint("check the name: millrace queue ls");
        done = false;
    }
    reply_deinit(&reply);
    return done && (*share ? share_positions_fetch : group_positions_fetch)(seek->session, string_of(name), positions);
}

static bool seek_apply(struct seek *seek)
{
    if (!seek->share) {
        return seek_commit(seek);
    }
    for (const struct seek_topic *topic = seek->topics; topic < seek->topics + seek->topic_count; topic++) {
        const struct share_seeks seeks = {string_of(seek->group), topic->routes.topic, &seek->partitions[topic->first],
                                          &seek->offsets[topic->first], topic->count, seek_drops_scheduled(seek),
                                          &seek->positions[topic->first]};

        if (!share_seeks_apply(seek->session, &seeks, "reset the offsets")) {
            if (topic > seek->topics) {
                cli_note("warning: the topics before %.*s have been reset", STRING_ARGS(topic->routes.topic));
            }
            return false;
        }
    }
    return true;
}

static bool seek_confirm(const struct seek *seek, const char *effect)
{
    const struct arguments *arguments = &seek->cli->arguments;
    const bool shifts = seek->to.kind == RESET_BY_SHIFT;
    const char *option = shifts ? "shift" : seek->listed.size > 0 ? "offsets" : "to";

    if (seek->source != NULL || seek->path != NULL) {
        return confirm(seek->cli, "reset the offsets of group %s to those %s %s, so that it will %s", seek->group,
                       seek->path != NULL ? "in" : "of group", seek->path != NULL ? seek->path : seek->source, effect);
    }
    return confirm(seek->cli, "reset the offsets of group %s %s %s, so that it will %s", seek->group,
                   shifts ? "by" : "to", seek->cli->json || shifts ? arguments_value(arguments, option) : "those shown",
                   effect);
}

static void seek_print_undo(const struct seek *seek)
{
    struct buffer commands = {0};
    size_t added = 0;

    for (const struct seek_topic *topic = seek->topics; topic < seek->topics + seek->topic_count; topic++) {
        added += seek_undo_append(&commands, string_of(seek->group), &seek->positions[topic->first], topic->count);
    }
    if (commands.size > 0) {
        cli_note("to return to the former offsets%s:", added > 0 ? ", in the partitions that had one" : "");
    }
    for (size_t at = 0; at < commands.size;) {
        const char *line = (const char *)commands.data + at;
        const size_t size = (size_t)((const char *)memchr(line, '\n', commands.size - at) - line);

        cli_note("  %.*s", (int)size, line);
        at += size + 1;
    }
    buffer_deinit(&commands);
}

/* False after an error line. */
static bool seek_read_file(struct seek *seek)
{
    struct buffer text = {0};
    const int error = text_file_read(seek->path, &text);
    const bool valid = error == 0 && seek_file_parse(&seek->file, buffer_bytes(&text), string_of(seek->group));

    buffer_deinit(&text);
    if (strcmp(seek->path, "-") == 0) {
        seek->path = "standard input";
    }
    if (error != 0) {
        cli_error("cannot read %s: %s", seek->path, text_file_error(error));
    } else if (!valid) {
        cli_error("%s: %.*s", seek->path, STRING_ARGS(seek->file.problem));
    } else if (seek->file.other_groups > 0) {
        cli_note("%s also has %zu row%s of other groups, which do not change", seek->path, seek->file.other_groups,
                 seek->file.other_groups == 1 ? "" : "s");
    }
    return valid;
}

static void seek_warn_of_finality(const struct seek *seek)
{
    struct mirror_status_call mirrors = {.live = false};
    bool mirrored = false;

    (void)mirrors_peek(seek->session, &mirrors);
    for (size_t i = 0; i < seek->topic_count; i++) {
        const struct mirror_topic_view *topic = mirror_view_find(&mirrors.view, seek->topics[i].routes.topic);

        mirrored = mirrored || (topic != NULL && mirror_is_read_only(topic->stored->state));
    }
    mirror_status_deinit(&mirrors);
    const char *finality = reset_finality_text(seek->share, mirrored);

    if (finality != NULL) {
        cli_note("warning: %s", finality);
    }
}

static int seek_run(struct seek *seek)
{
    char effect[SEEK_EFFECT_TEXT_SIZE];
    bool source_shares = false;

    if ((seek->path != NULL && !seek_read_file(seek)) ||
        !seek_read_group(seek, seek->group, &seek->share, &seek->committed) ||
        (seek->source != NULL && !seek_read_group(seek, seek->source, &source_shares, &seek->copied)) ||
        !seek_choose(seek) || !seek_plan(seek)) {
        return EXIT_FAILED;
    }
    if (source_shares && !seek->share && seek->committed.count == 0) {
        cli_error("%s is a share group, but the copy would create a consumer group", seek->source);
        cli_hint("start and stop a worker of %s first, so that it exists as a share group", seek->group);
        return EXIT_FAILED;
    }
    if (!seek->share && seek->committed.count == 0) {
        cli_note("warning: group %s does not exist or has no offsets; the reset creates it", seek->group);
    } else if (!seek->share && seek->source == NULL) {
        seek_warn_of_new_topics(seek);
    }
    seek_warn_of_clamps(seek);
    seek_warn_of_finality(seek);
    for (size_t i = 0; seek->share && i < seek->topic_count; i++) {
        seek_count_unfinished(seek, &seek->topics[i]);
    }
    seek_describe_effect(seek, effect);
    /* The table is a preview. JSON is a result, so it follows the commit. */
    if (!seek->cli->json || arguments_has(&seek->cli->arguments, "dry-run")) {
        seek_show(seek);
    }
    if (arguments_has(&seek->cli->arguments, "dry-run")) {
        cli_note("after the reset, group %s would %s", seek->group, effect);
        return EXIT_DONE;
    }
    if (!seek_confirm(seek, effect) || !seek_apply(seek)) {
        return EXIT_FAILED;
    }
    if (seek->cli->json) {
        seek_show(seek);
    }
    cli_note("the offsets of group %s were reset; it will %s", seek->group, effect);
    if (!seek->share) {
        seek_print_undo(seek);
    }
    return EXIT_DONE;
}

/* False after an error line. */
static bool seek_take_position(struct seek *seek, const char *to)
{
    static const enum reset_kind KINDS[] = {[POSITION_BEGINNING] = RESET_TO_EARLIEST,
                                            [POSITION_END] = RESET_TO_LATEST,
                                            [POSITION_OFFSET] = RESET_TO_OFFSET,
                                            [POSITION_TAIL] = RESET_BEFORE_END,
                                            [POSITION_TIME] = RESET_TO_TIME};
    struct position position;

    if (position_parse(to, env_wall_ms(seek->session->env), &position) != STATUS_OK || position.stop) {
        cli_error("--to is not a valid position");
        cli_hint("use beginning, end, 123, -123 (before the end), 1h (from an hour ago)");
        return false;
    }
    if (position_resembles_seconds(&position)) {
        cli_note(SECONDS_NOTE, to);
    }
    if (time_lacks_zone(to)) {
        cli_note(ZONE_NOTE, to);
    }
    seek->to = (struct reset_target){KINDS[position.kind], position.value};
    return true;
}

/* False after an error line. */
static bool seek_take_options(struct seek *seek)
{
    const struct arguments *arguments = &seek->cli->arguments;
    const char *to = arguments_value(arguments, "to");
    const bool shifts = arguments_has(arguments, "shift");
    const bool all = !seek->queue && arguments_has(arguments, "all-topics");
    const char *listed = seek->queue ? NULL : arguments_value(arguments, "offsets");

    seek->source = seek->queue ? NULL : arguments_value(arguments, "copy-from");
    seek->path = seek->queue ? NULL : arguments_value(arguments, "from-file");
    if ((to != NULL) + shifts + (seek->source != NULL) + (listed != NULL) + (seek->path != NULL) != 1) {
        cli_error("%s needs --to%s, and only one of them", arguments->command->name,
                  seek->queue ? " or --shift" : ", --shift, --copy-from, --offsets or --from-file");
        cli_hint("for example: --to beginning, --to end, --to 1h (from an hour ago), --shift -10");
        return false;
    }
    if (seek->path != NULL) {
        seek->to.kind = RESET_TO_OFFSET;
        if (arguments->value_count > 1 || arguments_has(arguments, "partition")) {
            cli_error("--from-file takes no TOPIC and no --partition, because the file names them");
            return false;
        }
        return true;
    }
    if (!seek->queue && (arguments->value_count > 1 ? all : !all && seek->source == NULL)) {
        cli_error("group seek needs either TOPIC or --all-topics");
        return false;
    }
    if (listed != NULL) {
        seek->to.kind = RESET_TO_OFFSET;
        if (arguments->value_count != 2 || arguments_has(arguments, "partition") ||
            !listed_offsets_parse(listed, &seek->listed)) {
            cli_error("--offsets needs one topic, no --partition, and a list such as 0=120,1=98");
            return false;
        }
    }
    if (shifts) {
        seek->to.kind = RESET_BY_SHIFT;
        return cli_option_integer(seek->cli, "shift", -INT64_MAX, INT64_MAX, 0, &seek->to.value);
    }
    return to == NULL || seek_take_position(seek, to);
}

int group_seek_command(struct cli *cli)
{
    struct seek seek = {.cli = cli,
                        .session = cli_session(cli),
                        .group = cli->arguments.values[0],
                        .queue = cli->arguments.command->options == queue_seek_options};

    if (seek.session == NULL) {
        return EXIT_FAILED;
    }
    const int code = seek_take_options(&seek) ? seek_run(&seek) : EXIT_USAGE;

    for (size_t i = 0; i < seek.topic_count; i++) {
        routes_deinit(&seek.topics[i].routes);
    }
    group_positions_free(&seek.committed);
    group_positions_free(&seek.copied);
    buffer_deinit(&seek.listed);
    seek_file_deinit(&seek.file);
    memory_free(seek.topics);
    memory_free(seek.partitions);
    memory_free(seek.positions);
    memory_free(seek.offsets);
    memory_free(seek.dropped);
    return code;
}
