/* millrace consume: reads a topic and prints its records. See consume.h.
 *
 *     positions -> offsets (ListOffsets) -> fetcher.c -> consumer -> record_view.c -> format -> standard output */
#include "cli/consume/consume_commands.h"
#include "cli/consume/consume_group.h"
#include "cli/consume/consume_queue.h"
#include "cli/progress/progress_line.h"
#include "cli/schemas/schema_files.h"
#include "cli/text/advice.h"
#include "cli/text/text.h"
#include "cli/text/zone.h"
#include "common/base/integers.h"
#include "common/base/memory.h"
#include "common/batch/key_partitions.h"
#include "common/runtime/runtime.h"
#include "common/wire/error.h"

#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <time.h>
#include <unistd.h>

#define ROUTES_AGE_MIN_NS (100 * NS_PER_MS)
/* How often a reader of a whole topic looks for added partitions. */
#define ROUTES_AGE_MAX_NS (10 * NS_PER_SECOND)
#define LOOK_MS 100
#define FORMAT_SIZE_MAX 1024

static int64_t wall_ms(void)
{
    struct timespec now;

    clock_gettime(CLOCK_REALTIME, &now);
    return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

/* The -o options: at most one start and one stop, as in kcat. */
static bool take_positions(const struct cli *cli, struct positions *positions)
{
    const char *start = NULL;
    const char *stop = NULL;
    size_t at = 0;

    *positions = (struct positions){0};
    for (const char *text; (text = arguments_next(&cli->arguments, "from", &at)) != NULL;) {
        struct position position;

        if (strcmp(text, "json") == 0) {
            cli_error("--from: \"json\" is not a position; in consume, -o means --from, so use --json for JSON output");
            return false;
        }
        if (position_parse(text, wall_ms(), &position) != STATUS_OK) {
            cli_error("--from: \"%s\" is not a valid position", text);
            cli_hint("use beginning, end, 123 (offset), -123 (last records), 1h (ago), 2026-12-24T18:30 (UTC), s@MS "
                     "or e@TIME (stop time)");
            return false;
        }
        if (time_lacks_zone(text)) {
            cli_note(ZONE_NOTE, text);
        }
        if (position_resembles_seconds(&position)) {
            cli_note(SECONDS_NOTE, text);
        }
        const char **earlier = position.stop ? &stop : &start;

        if (*earlier != NULL && strcmp(*earlier, text) != 0) {
            cli_note("warning: --from is repeated with another %s; only the last one is used",
                     position.stop ? "stop" : "start");
        }
        *earlier = text;
        if (position.stop) {
            positions->stop = position;
            positions->has_stop = true;
        } else {
            positions->start = position;
            positions->has_start = true;
        }
    }
    return true;
}

/* A group has only one position in a partition, so it cannot leave out a record and come back to it. For a group,
 * --from and --until are therefore positions. */
static bool take_time_range(const struct cli *cli, bool member, struct positions *positions)
{
    const char *text = arguments_value(&cli->arguments, "until");
    struct position until = {.kind = POSITION_TIME, .stop = true};

    positions->since_ms = positions->start.kind == POSITION_TIME && !member ? positions->start.value : 0;
    if (text == NULL) {
        return true;
    }
    if (!moment_parse(text, wall_ms(), &until.value)) {
        cli_error("--until: \"%s\" is not a time", text);
        cli_hint("use 2026-12-24T18:30 (UTC), 1h (ago), or milliseconds since 1970");
        return false;
    }
    if (time_lacks_zone(text)) {
        cli_note(ZONE_NOTE, text);
    }
    if (position_resembles_seconds(&until)) {
        cli_note(SECONDS_NOTE, text);
    }
    if (positions->has_stop) {
        cli_error("--until cannot be used with --from e@TIME");
        return false;
    }
    if (positions->start.kind == POSITION_TIME && positions->start.value > until.value) {
        cli_error("--until is earlier than --from");
        cli_hint("a duration counts back from now, as in --from 2h --until 1h");
        return false;
    }
    positions->stop = until;
    positions->has_stop = member;
    positions->has_until = !member;
    return true;
}

bool consume_take_positions(const struct cli *cli, bool member, struct positions *positions)
{
    return take_positions(cli, positions) && take_time_range(cli, member, positions);
}

/* -f, or what -K and -D ask for. */
static bool take_format(const struct cli *cli, struct consume *consume)
{
    const char *text = arguments_value(&cli->arguments, "format");
    const char *delimiter = arguments_value(&cli->arguments, "delimiter");
    const char *key_delimiter = arguments_value(&cli->arguments, "key-delimiter");
    char made[FORMAT_SIZE_MAX];
    size_t error_at;

    consume->json = arguments_has(&cli->arguments, "json") || cli->json;
    consume->csv_form.excel = arguments_has(&cli->arguments, "excel");
    consume->csv_form.decimal_comma = arguments_has(&cli->arguments, "decimal-comma");
    consume->csv_form.only_fields = arguments_has(&cli->arguments, "fields");
    /* A terminal would obey control characters. */
    consume->csv_form.keeps_controls = consume->csv_form.only_fields && isatty(STDOUT_FILENO) != 1;
    consume->csv = arguments_has(&cli->arguments, "csv") || arguments_has(&cli->arguments, "columns") ||
                   consume->csv_form.excel || consume->csv_form.decimal_comma || consume->csv_form.only_fields;
    if (consume->csv && (consume->json || text != NULL || delimiter != NULL || key_delimiter != NULL)) {
        cli_error("--csv cannot be used with --json, --format or a delimiter");
        cli_hint("--fields, --excel, --columns and --decimal-comma imply --csv");
        return false;
    }
    if (text == NULL) {
        snprintf(made, sizeof(made), "%s%s%%s%s", key_delimiter != NULL ? "%k" : "",
                 key_delimiter != NULL ? key_delimiter : "", delimiter != NULL ? delimiter : "\\n");
        text = made;
    }
    if (format_compile(&consume->format, text, &error_at) != STATUS_OK) {
        cli_error("--format: \"%s\" is invalid at \"%s\"", text, text + error_at);
        cli_hint("use %%s value, %%S value size, %%k key, %%K key size, %%t topic, %%p partition, %%o offset, "
                 "%%T timestamp, %%h headers, %%x aborted or open, %%%%, \\n \\t \\xNN");
        return false;
    }
    consume->format.null_word = arguments_has(&cli->arguments, "null");
    consume->format.marks = text == made && arguments_has(&cli->arguments, "uncommitted");
    return true;
}

void consume_take_whole_topic(struct consume *consume)
{
    consume->partition_count = (size_t)consume->routes.partition_count;
    consume->partitions = memory_alloc_zero(consume->partition_count + 1, sizeof(*consume->partitions));
    for (size_t i = 0; i < consume->partition_count; i++) {
        consume->partitions[i].index = (int32_t)i;
    }
    consume->asked_ns = env_now_ns(consume->session->env);
    consume_index_partitions(consume);
}

/* The partitions that -p names, or all. */
static bool take_partitions(struct consume *consume)
{
    const struct cli *cli = consume->cli;
    const int32_t count = consume->routes.partition_count;
    size_t at = 0;

    consume_take_whole_topic(consume);
    consume->whole_topic = !arguments_has(&cli->arguments, "partition");
    consume->partition_count = consume->whole_topic ? consume->partition_count : 0;
    for (const char *text; (text = arguments_next(&cli->arguments, "partition", &at)) != NULL;) {
        int64_t index;
        bool twice = false;

        if (!integer_parse(text, &index) || index < 0 || index >= count) {
            cli_error("topic %.*s has no partition %s", STRING_ARGS(consume->routes.topic), text);
            cli_hint("choose a partition below %d, the topic's partition count", count);
            return false;
        }
        for (size_t i = 0; i < consume->partition_count; i++) {
            twice = twice || consume->partitions[i].index == index;
        }
        if (!twice) {
            consume->partitions[consume->partition_count++].index = (int32_t)index;
        }
    }
    consume_index_partitions(consume);
    return true;
}

/* For --default-partitions: leaves out the partitions where no default partitioner puts the key. */
static bool narrow_to_key(struct consume *consume)
{
    const struct arguments *arguments = &consume->cli->arguments;
    int32_t likely[KEY_PARTITIONS_MAX];

    if (!arguments_has(arguments, "default-partitions")) {
        return true;
    }
    const size_t count = key_partitions(consume->view.exact_key, consume->routes.partition_count, likely);

    if (count == 0 || !consume->whole_topic || arguments_has(arguments, "all-partitions")) {
        cli_error("--default-partitions needs one --key, and cannot be used with --partition or --all-partitions");
        return false;
    }
    for (size_t i = 0; i < count; i++) {
        consume->partitions[i].index = likely[i];
    }
    consume->partition_count = count;
    consume->whole_topic = false;
    consume_index_partitions(consume);
    return true;
}

static bool all_caught_up(const struct consume *consume)
{
    bool all = true;

    for (size_t i = 0; all && i < consume->partition_count; i++) {
        all = consume->partitions[i].done || consume->partitions[i].caught_up;
    }
    return all;
}

static void take_added_partitions(struct consume *consume)
{
    const size_t count = (size_t)consume->routes.partition_count;

    if (!consume->whole_topic || count == consume->partition_count) {
        return;
    }
    cli_note("%.*s has grown to %zu partitions", STRING_ARGS(consume->routes.topic), count);
    consume->partitions = memory_resize(consume->partitions, count, sizeof(*consume->partitions));
    for (size_t i = consume->partition_count; i < count; i++) {
        consume->partitions[i] = (struct consume_partition){.index = (int32_t)i, .added = true};
    }
    consume->partition_count = count;
    consume_index_partitions(consume);
    consume->all_placed = false;
}

static void refresh_routes(struct consume *consume)
{
    const uint64_t now_ns = env_now_ns(consume->session->env);
    int16_t code;

    consume->stale = consume->stale || (consume->whole_topic && now_ns - consume->asked_ns >= ROUTES_AGE_MAX_NS);
    if (!consume->stale || now_ns - consume->asked_ns < ROUTES_AGE_MIN_NS) {
        return;
    }
    consume->asked_ns = now_ns;
    consume->stale = false;
    if (routes_refresh(consume->session, &consume->routes, &code) != STATUS_OK || code != ERROR_NONE) {
        consume->stale = true;
    }
    for (size_t i = 0; i < consume->partition_count; i++) {
        const struct consume_partition *partition = &consume->partitions[i];

        consume->stale = consume->stale || (!partition->done && consume->routes.leaders[partition->index] < 0);
    }
}

void consume_check_stuck(struct consume *consume)
{
    const uint64_t patience_ns = consume->cli->timeout_ms * NS_PER_MS;

    if (consume->session->throttled_until_ns > consume->progress_ns) {
        consume->progress_ns = consume->session->throttled_until_ns;
    }
    if (!consume->until_end || env_now_ns(consume->session->env) < consume->progress_ns + patience_ns) {
        return;
    }
    for (size_t i = 0; i < consume->partition_count; i++) {
        const struct consume_partition *partition = &consume->partitions[i];

        if (!partition->done && !consume->failed) {
            const int16_t code =
                consume->routes.leaders[partition->index] < 0 ? ERROR_LEADER_NOT_AVAILABLE : partition->code;

            cli_error("cannot read %.*s-%d: no response for %u s, last error %s", STRING_ARGS(consume->routes.topic),
                      partition->index, consume->cli->timeout_ms / 1000, kafka_error_name(code));
            cli_hint("%s", code == ERROR_KAFKA_STORAGE_ERROR ? advice_find(code)->advice
                                                             : "check the cluster: millrace status");
            consume->failed = true;
        }
    }
}

/* A leader may be asked as soon as the connection to it is open. */
static void server_changed(void *context, struct server *server)
{
    struct consume *consume = context;

    (void)server;
    consume->woken = true;
    env_stop(consume->session->env);
}

/* Takes part in the group's next generation, and goes on where it has committed; elsewhere as the options say. */
static bool become_member(struct consume *consume)
{
    return consume_group_join(consume, arguments_value(&consume->cli->arguments, "group")) &&
           (consume->interrupted || (consume_place_all(consume) && consume_group_resume(consume)));
}

void consume_step(struct consume *consume)
{
    consume->session->changed = server_changed;
    consume->session->context = consume;
    refresh_routes(consume);
    take_added_partitions(consume);
    consume_place(consume);
    consume_find_lost(consume);
    consume->woken = consume->answered != NULL;
    if (!consume->failed) {
        consume_fetch(consume);
    }
    (void)session_wait(consume->session, &consume->woken, LOOK_MS);
    consume_take_responses(consume);
}

void consume_measure(const struct consume *consume, struct progress_sample *sample)
{
    for (size_t i = 0; i < consume->partition_count; i++) {
        const struct consume_partition *partition = &consume->partitions[i];

        if (partition->placed && partition->offset_stop != INT64_MAX &&
            partition->offset_stop > partition->offset_first) {
            sample->done += int64_min(partition->offset, partition->offset_stop) - partition->offset_first;
            sample->total += partition->offset_stop - partition->offset_first;
        }
    }
}

static void consume_run(struct consume *consume)
{
    const bool shows_progress = consume->until_end && !arguments_has(&consume->cli->arguments, "quiet");

    consume->progress_ns = env_now_ns(consume->session->env);
    while (!consume_done(consume)) {
        consume_step(consume);
        consume_check_stuck(consume);
        if (shows_progress && progress_line_is_due()) {
            struct progress_sample sample = {"read", "records", consume->view.examined};

            consume_measure(consume, &sample);
            progress_line_show(sample);
        }
        /* A search that waits for new records usually ends by Ctrl-C, without the final report. */
        if (consume->view.search != NULL && !consume->until_end && !consume_done(consume) && all_caught_up(consume)) {
            record_view_report_search(&consume->view);
        }
        if (consume->group != NULL && !consume_stopped(consume) && !consume_group_tend(consume) &&
            !become_member(consume)) {
            consume->failed = true;
        }
    }
    consume_flush(consume);
}

static void consume_interrupted(void *context)
{
    struct consume *consume = context;

    consume->interrupted = true;
    consume->woken = true;
    session_interrupt(consume->session);
}

static void consume_interrupted_by_hand(void *context)
{
    ((struct consume *)context)->by_hand = true;
    consume_interrupted(context);
}

/* As a member of a group: it is left in order also when somebody interrupts us. */
static bool consume_as_member(struct consume *consume)
{
    static const struct {
        int number;
        void (*callback)(void *context);
    } SIGNALS[] = {{SIGINT, consume_interrupted_by_hand}, {SIGTERM, consume_interrupted}};

    for (size_t i = 0; i < ARRAY_COUNT(SIGNALS); i++) {
        if (runtime_on_signal(consume->session->loop, SIGNALS[i].number, SIGNALS[i].callback, consume) != STATUS_OK) {
            cli_error("cannot install signal handlers");
            return false;
        }
    }
    if (arguments_has(&consume->cli->arguments, "queue")) {
        return consume_queue(consume);
    }
    if (arguments_has(&consume->cli->arguments, "partition")) {
        cli_error("--partition cannot be used with --group: the group assigns the partitions");
        return false;
    }
    if (become_member(consume)) {
        consume_run(consume);
    } else {
        consume->failed = true;
    }
    if (consume->group != NULL) {
        consume_group_leave(consume);
    }
    return true;
}

static void report_records(struct consume *consume)
{
    record_view_report(&consume->view, consume->json || consume->csv || consume->format.marks ||
                                           format_has_verb(&consume->format, 'x'));
    for (size_t i = 0; i < consume->csv_form.columns.count && consume->printed > 0; i++) {
        if (!consume->csv_form.found[i] && arguments_has(&consume->cli->arguments, "columns")) {
            cli_note("warning: --columns: none of the printed records has the field %.*s",
                     STRING_ARGS(consume->csv_form.columns.names[i]));
        }
    }
    if (!consume_stopped(consume) && record_view_search_failed(&consume->view)) {
        consume->failed = true;
    }
    if (consume->csv_form.columns.count + (consume->table != NULL) > 0 && consume->view.undecoded_values > 0) {
        cli_error("the table lacks the fields of %" PRId64 " of its records, which could not be decoded",
                  consume->view.undecoded_values);
        consume->failed = true;
    }
    if (consume->until_end && consume->deleted > 0) {
        cli_error("the output is incomplete: %" PRId64 " offsets were deleted before they were read", consume->deleted);
        cli_hint("repeat the command to get what is left; to keep records for longer, raise the topic's retention");
        consume->failed = true;
    }
    if (!consume->until_end || arguments_has(&consume->cli->arguments, "quiet") || consume->failed || consume->closed) {
        return;
    }
    if (consume->view.search != NULL) {
        cli_note("%" PRId64 " found among %" PRId64 " record%s", consume->printed, consume->view.examined,
                 consume->view.examined == 1 ? "" : "s");
    } else {
        cli_note("%" PRId64 " record%s", consume->printed, consume->printed == 1 ? "" : "s");
    }
}

static bool take_columns(struct consume *consume)
{
    struct csv_form *form = &consume->csv_form;
    struct schema_problem problem;

    if (columns_init(&form->columns, string_of(arguments_value(&consume->cli->arguments, "columns")),
                     form->excel && !form->only_fields ? search_filter(consume->view.search) : NULL,
                     &problem) != STATUS_OK) {
        cli_error("--columns: %s", problem.text);
        return false;
    }
    if (!form->only_fields) {
        return true;
    }
    const bool member =
        arguments_has(&consume->cli->arguments, "group") || arguments_has(&consume->cli->arguments, "queue");

    /* A member would commit or accept records that it has not printed yet. */
    if (arguments_has(&consume->cli->arguments, "uncommitted") || (member && form->columns.count == 0)) {
        cli_error("--fields cannot be used with --uncommitted, and needs --columns with --group or --queue");
        return false;
    }
    consume->table = form->columns.count == 0 ? field_table_create(form) : NULL;
    return true;
}

static bool open_view(struct consume *consume)
{
    static const char *const decoding[] = {"decode", "registry", "schema", "key-schema", "columns", "excel", "fields"};
    const struct cli *cli = consume->cli;
    struct given_schema given[RECORD_PARTS];
    struct arena arena;
    struct view_options options = {
        .given = given, .prints_keys = consume->json || consume->csv || format_has_verb(&consume->format, 'k')};

    for (size_t i = 0; i < ARRAY_COUNT(decoding); i++) {
        options.decodes = options.decodes || arguments_has(&cli->arguments, decoding[i]);
    }
    arena_init(&arena, SIZE_MAX / 2);
    const bool opened = schema_files_read(cli, "key-schema", "key-message", &arena, &given[RECORD_KEY]) &&
                        schema_files_read(cli, "schema", "message", &arena, &given[RECORD_VALUE]) &&
                        record_view_open(&consume->view, consume->session, options);

    arena_deinit(&arena);
    return opened;
}

static int consume_prepared(struct consume *consume)
{
    const bool queue = arguments_has(&consume->cli->arguments, "queue");

    if (!queue && arguments_has(&consume->cli->arguments, "ack")) {
        cli_error("--ack needs --queue");
        return EXIT_USAGE;
    }
    if (!open_view(consume) || !take_columns(consume)) {
        return EXIT_USAGE;
    }
    if (!routes_learn(consume->session, &consume->routes, ROUTES_PATIENCE_MS)) {
        return EXIT_FAILED;
    }
    if (consume->csv && consume->table == NULL) {
        format_print_csv_heading(&consume->csv_form, &consume->out);
    }
    if (queue || arguments_has(&consume->cli->arguments, "group")) {
        if (!consume_as_member(consume)) {
            return EXIT_USAGE;
        }
    } else if (!take_partitions(consume) || !narrow_to_key(consume)) {
        return EXIT_USAGE;
    } else {
        consume_run(consume);
    }
    consume_flush(consume);
    if (consume->table != NULL && !field_table_print(consume->table)) {
        consume->failed = true;
    }
    report_records(consume);
    return consume->failed ? EXIT_FAILED : consume->by_hand ? EXIT_INTERRUPTED : EXIT_DONE;
}

void consume_init(struct consume *consume, struct cli *cli, struct string topic)
{
    consume->cli = cli;
    consume->left = INT64_MAX;
    consumer_init(&consume->consumer);
    routes_init(&consume->routes, topic);
}

void consume_free(struct consume *consume)
{
    if (consume->session != NULL) {
        session_destroy(consume->session);
        consume->session = NULL;
    }
    consume_take_responses(consume);
    record_view_close(&consume->view);
    consumer_deinit(&consume->consumer);
    routes_deinit(&consume->routes);
    columns_deinit(&consume->csv_form.columns);
    field_table_destroy(consume->table);
    format_deinit(&consume->format);
    buffer_deinit(&consume->out);
    memory_free(consume->partitions);
    memory_free(consume->by_index);
    memory_free(consume);
}

int consume_command(struct cli *cli)
{
    struct consume *consume = memory_alloc_zero(1, sizeof(*consume));
    struct positions positions;
    int code = EXIT_USAGE;

    consume_init(consume, cli, string_of(cli->arguments.values[0]));
    if (client_properties_read(cli, &consume->properties) &&
        consume_take_positions(cli, arguments_has(&cli->arguments, "group"), &positions) && take_format(cli, consume) &&
        cli_option_integer(cli, "count", 1, INT64_MAX - 1, INT64_MAX, &consume->left)) {
        consume->properties.read_committed =
            consume->properties.read_committed && !arguments_has(&cli->arguments, "uncommitted");
        consume->positions = &positions;
        consume->until_end = arguments_has(&cli->arguments, "exit") || positions.has_stop || positions.has_until ||
                             consume->csv_form.only_fields;
        consume->session = cli_session(cli);
        code = consume->session != NULL ? consume_prepared(consume) : EXIT_FAILED;
    }
    consume_free(consume);
    return code;
}
