/* millrace topic copy: prepares the source, the target and the checkpoint, and reports the result. See copy.h. */
#include "cli/copy/copy.h"
#include "cli/copy/copy_commands.h"
#include "common/base/hash.h"
#include "common/base/integers.h"
#include "common/base/memory.h"

#include <inttypes.h>
#include <signal.h>
#include <unistd.h>

#define COPY_PARTITIONS_MAX 1000000
/* Each request that a killed run has left in flight can overtake one later run. */
#define COPY_RUNS_MAX 20
/* The records that wait in the merge: in all, and at least and at most for each partition. */
#define MERGE_BYTES (32 << 20)
#define QUEUE_BYTES_MIN (64 << 10)
#define QUEUE_BYTES_MAX (4 << 20)

/* Finds the target's servers as the command `topic copy --profile NAME` would. The source's -X options may hold its
 * password, so another cluster gets none of them. */
static bool find_target_cluster(struct copy *copy, const struct cli *cli)
{
    const char *profile = arguments_value(&cli->arguments, "to-profile");
    const char *timeout = arguments_global(&cli->arguments, "timeout");
    const char *const words[] = {cli->program, "topic", "copy", "-", "-", "--profile", profile, "--timeout", timeout};
    struct cli *other = &copy->target_cli;
    struct buffer error = {0};

    *other = *cli;
    other->session = NULL;
    if (profile == NULL) {
        return true;
    }
    char **argv = memcpy(arena_need(&copy->arena, 1, sizeof(words)), (const void *)words, sizeof(words));

    *other = (struct cli){
        .table = cli->table, .trace = cli->trace, .timeout_ms = cli->timeout_ms, .program = cli->program};
    copy->other_cluster = true;
    const enum status status = arguments_parse(cli->table, (int)ARRAY_COUNT(words) - (timeout != NULL ? 0 : 2), argv,
                                               &other->arguments, &error);

    buffer_deinit(&error);
    ASSERT(status == STATUS_OK);
    return property_options_read(&other->arguments, &other->given) && cli_find_servers(other);
}

/* Sets state.partitioner if --partitioner is given. */
static bool take_partitioner(struct copy *copy, const struct cli *cli)
{
    const char *name = arguments_value(&cli->arguments, "partitioner");

    for (int64_t i = 0; name != NULL && i < PARTITIONER_HASHES; i++) {
        if (strcmp(name, PARTITIONER_NAMES[i]) == 0) {
            copy->state.partitioner = i;
            return true;
        }
    }
    if (name != NULL) {
        cli_error("--partitioner: \"%s\" is not murmur2_random, consistent_random or fnv1a_random", name);
    }
    return name == NULL;
}

/* A text that differs if the values of these options do. The caller frees it. */
static struct buffer options_text(const struct arguments *arguments, const char *const *names, size_t count)
{
    struct buffer text = {0};

    for (size_t i = 0; i < count; i++) {
        size_t at = 0;

        for (const char *value; (value = arguments_next(arguments, names[i], &at)) != NULL;) {
            buffer_append_format(&text, "%s=%s%c", names[i], value, '\0');
        }
    }
    return text;
}

/* For state.creation. It is small enough for any reader of JSON. */
static int64_t hash_creation(const struct arguments *arguments)
{
    static const char *const creating[] = {"config", "replicas"};
    struct buffer text = options_text(arguments, creating, ARRAY_COUNT(creating));
    const int64_t hash = text.size > 0 ? (int64_t)(hash_bytes(text.data, text.size) >> 16U) + 1 : 0;

    buffer_deinit(&text);
    return hash;
}

static bool take_copy_options(struct copy *copy, struct cli *cli)
{
    struct produce *target = &copy->target;

    copy->overwrites = arguments_has(&cli->arguments, "overwrite");
    copy->appends = copy->overwrites || arguments_has(&cli->arguments, "append");
    copy->accepts_loss = arguments_has(&cli->arguments, "accept-loss");
    if (!find_target_cluster(copy, cli) || !client_properties_read(cli, &copy->source->properties) ||
        !consume_take_positions(cli, false, &copy->positions) || !take_partitioner(copy, cli)) {
        return false;
    }
    if (copy->positions.has_stop || (copy->positions.has_start && copy->positions.start.kind != POSITION_TIME)) {
        cli_error("--from needs a time, such as 2026-12-24T18:30 (UTC) or 1h (ago)");
        return false;
    }
    target->properties = copy->source->properties;
    if (copy->other_cluster && !client_properties_read(&copy->target_cli, &target->properties)) {
        return false;
    }
    copy->state.creation = hash_creation(&cli->arguments);
    copy->state.schema_ids =
        copy->other_cluster && arguments_has(&cli->arguments, "keep-schema-ids") ? IDS_KEPT_ON_REQUEST : IDS_UNCHANGED;
    copy->state.since_ms = copy->positions.since_ms;
    copy->state.until_ms = copy->positions.has_until ? copy->positions.stop.value : -1;
    copy->source->properties.read_committed = true;
    copy->keeps_compression = property_options_get(&copy->target_cli.given, "compression.type") == NULL;
    target->properties.acks = -1;
    target->properties.producer.idempotent = true;
    target->properties.producer.first_batch_alone = true;
    target->properties.producer.in_flight_max = producer_options_default().in_flight_max;
    target->leader_patience_ns =
        arguments_global(&cli->arguments, "timeout") != NULL ? cli->timeout_ms * NS_PER_MS : UINT64_MAX;
    return true;
}

static bool open_state_file(struct copy *copy, const struct arguments *arguments)
{
    static const char *const selecting[] = {"from",     "until",  "key",   "key-base64",
                                            "contains", "header", "where", "overwrite"};
    const struct uuid source = copy->source->routes.topic_id;
    const struct uuid target = copy->target.routes.topic_id;

    if (uuid_is_zero(source) || uuid_is_zero(target) || uuid_equal(source, target)) {
        cli_error("%s", uuid_is_zero(source) || uuid_is_zero(target)
                            ? "a copy needs topic ids, which Kafka has from 2.8"
                            : "the source and the target are the same topic");
        return false;
    }
    struct buffer selection = options_text(arguments, selecting, ARRAY_COUNT(selecting));
    const bool opened = copy_state_open(&copy->file, source, target, buffer_bytes(&selection), &copy->arena);

    buffer_deinit(&selection);
    return opened;
}

/* Gives the list room for `count` offsets, and leaves its length. */
static void reserve_offsets(struct copy *copy, struct offset_list *list, int32_t count)
{
    int64_t *offsets = arena_need(&copy->arena, (size_t)int64_max(count, list->count), sizeof(*offsets));

    for (int32_t i = 0; i < list->count; i++) {
        offsets[i] = list->offsets[i];
    }
    list->offsets = offsets;
}

/* The checks and decisions before the first record is written to a target that has existed before this run. */
static bool plan_first_run(struct copy *copy, bool empty)
{
    const struct string topic = copy->target.routes.topic;

    if (copy->source_policy.compacts && !copy->source_policy.expires && !copy->target_policy.compacts &&
        copy->target_policy.expires && !copy->state.created && !copy->accepts_loss) {
        cli_error("%.*s keeps each key for ever, but the retention of %.*s would delete the copies by their original "
                  "timestamps", STRING_ARGS(copy->source->routes.topic), STRING_ARGS(topic));
        cli_hint("millrace topic set %.*s cleanup.policy=compact; or add --accept-loss", STRING_ARGS(topic));
        return false;
    }
    return copy_try_filter(copy) && copy_choose_placement(copy, copy->ends.count, !empty);
}

static bool check_creation(const struct copy *copy, int64_t creation)
{
    const struct string topic = copy->target.routes.topic;

    if (copy->state.creation != 0 && copy->state.creation != creation) {
        cli_error("%.*s exists, and this copy has not created it with these --config and --replicas",
                  STRING_ARGS(topic));
        cli_hint("leave them out; to change a setting: millrace topic set %.*s KEY=VALUE", STRING_ARGS(topic));
        return false;
    }
    return true;
}

/* Without a checkpoint. */
static bool begin_copy(struct copy *copy, bool empty)
{
    if (!empty && !copy->appends) {
        cli_error("%.*s has records, and this machine has no checkpoint of a copy with these options",
                  STRING_ARGS(copy->target.routes.topic));
        cli_hint("to resume a copy, repeat its command as the same user; to add the records to the others: --append");
        return false;
    }
    copy->state.former = copy->ends;
    reserve_offsets(copy, &copy->state.former, 0);
    return copy->state.created || (check_creation(copy, 0) && plan_first_run(copy, empty));
}

/* A target must not mix the ids of two registries. */
static bool check_schema_ids(const struct copy *copy, struct copy_state *saved)
{
    const bool keeps = copy->state.schema_ids == IDS_KEPT_ON_REQUEST;

    if (saved->schema_ids == (keeps ? IDS_REPLACED : IDS_KEPT_ON_REQUEST)) {
        cli_error("the earlier runs have %s the schema ids", keeps ? "replaced" : "kept");
        cli_hint("%s --keep-schema-ids; or delete the target, and copy again", keeps ? "leave out" : "add");
        return false;
    }
    saved->schema_ids = keeps ? IDS_KEPT_ON_REQUEST : saved->schema_ids;
    return true;
}

/* Replaces `state`, which has this run's options, with the checkpoint. */
static bool continue_copy(struct copy *copy, struct copy_state saved, bool empty)
{
    const struct copy_state given = copy->state;

    if (!check_creation(copy, saved.creation)) {
        return false;
    }
    /* Whoever has emptied the target, or overwrites its keys once more, wants all records again. */
    if ((empty && saved.copied > 0) || (copy->overwrites && copy->target_policy.compacts && saved.producer_id < 0)) {
        copy->state.former = saved.former;
        copy->state.created = saved.created;
        copy->state.creation = saved.creation;
        memcpy(copy->state.deferred, saved.deferred, sizeof(saved.deferred));
        return plan_first_run(copy, empty);
    }
    if (saved.copied == 0 && saved.producer_id < 0) {
        copy->state = saved;
        copy->state.schema_ids = given.schema_ids;
        copy->state.read_ms = given.read_ms;
        /* A partitioner that an earlier run was given holds for an empty source too. */
        copy->state.partitioner = given.partitioner < 0 && saved.places_keys ? saved.partitioner : given.partitioner;
        return plan_first_run(copy, empty);
    }
    const bool agrees = copy_check_placement(copy, &saved) && check_schema_ids(copy, &saved);

    copy->state = saved;
    return agrees && copy_check_tombstones(copy);
}

/* Finds or creates the target, and reads or begins the checkpoint. */
static bool prepare_target(struct copy *copy)
{
    const struct cli *cli = copy->source->cli;
    const struct routes *routes = &copy->target.routes;
    struct copy_state saved = {0};
    int64_t asked = -1;
    bool empty = true;
    const int exists =
        cli_option_integer(cli, "partitions", 1, COPY_PARTITIONS_MAX, -1, &asked) ? copy_target_exists(copy) : -1;
    const int32_t count = asked > 0 ? (int32_t)asked : copy->source->routes.partition_count;

    copy->state.created = exists == 0;
    if (exists < 0 || !copy_check_selection(copy)) {
        return false;
    }
    if (exists == 0 &&
        !(copy_try_filter(copy) && copy_choose_placement(copy, count, false) && copy_target_create(copy, count))) {
        return false;
    }
    if (asked > 0 && asked != routes->partition_count) {
        cli_error("%.*s exists, and has %d partitions", STRING_ARGS(routes->topic), routes->partition_count);
        cli_hint("leave out --partitions, or copy to a new topic");
        return false;
    }
    if (!open_state_file(copy, &cli->arguments) || !copy_read_ends(copy, &copy->ends, &empty) ||
        !copy_target_inspect(copy) || !copy_check_selection(copy)) {
        return false;
    }
    const enum status status = copy_state_read(&copy->file, &copy->arena, &saved);

    if (status == STATUS_NOT_FOUND) {
        return begin_copy(copy, empty);
    }
    return status == STATUS_OK && continue_copy(copy, saved, empty);
}

/* Positions the source at the checkpoint. A relative time means what it meant in the first run. */
static bool prepare_source(struct copy *copy)
{
    struct consume *source = copy->source;
    struct copy_state *state = &copy->state;
    const int32_t count = source->routes.partition_count;

    copy->positions.since_ms = copy->positions.start.value = state->since_ms;
    copy->positions.stop.value = state->until_ms;
    copy->queue_size = (size_t)int64_min(int64_max(MERGE_BYTES / count, QUEUE_BYTES_MIN), QUEUE_BYTES_MAX);
    source->properties.partition_max_bytes =
        (int32_t)int64_min(source->properties.partition_max_bytes, (int64_t)copy->queue_size / 2);
    time_merge_init(&copy->merge, count);
    copy_enter(source->session);
    consume_take_whole_topic(source);
    if (!consume_place_all(source)) {
        return false;
    }
    source->progress_ns = env_now_ns(source->session->env);
    reserve_offsets(copy, &state->source, count);
    reserve_offsets(copy, &state->target, copy->ends.count);
    for (int32_t i = 0; i < count; i++) {
        struct consume_partition *partition = &source->partitions[i];

        /* A partition that the source has gained since the last run began at 0. */
        partition->promised = i < state->source.count || (state->source.count > 0 && state->since_ms == 0);
        if (partition->promised) {
            partition->offset = i < state->source.count ? state->source.offsets[i] : 0;
        }
        state->source.offsets[i] = partition->offset_first = partition->offset;
    }
    state->source.count = count;
    return true;
}

static void report_copy(struct copy *copy, int64_t gained, int64_t lost)
{
    struct cli *cli = copy->source->cli;
    const struct routes *routes = &copy->target.routes;
    const int64_t sent = copy->target.producer.delivered;
    const bool placed = copy->ends.count > 1 && copy->state.places_keys;
    const char *partitioner =
        placed && copy->state.partitioner >= 0 ? PARTITIONER_NAMES[copy->state.partitioner] : NULL;

    if (cli->json) {
        struct json_writer *json = cli_json_begin(cli);

        json_member_string(json, "source", copy->source->routes.topic);
        json_member_string(json, "target", routes->topic);
        json_member_number(json, "partitions", copy->ends.count);
        json_member_text(json, "partitioner", partitioner);
        json_member_number(json, "copied", copy->state.copied);
        json_member_number(json, "copied_now", sent);
        json_member_number(json, "target_gained", gained);
        json_member_number(json, "superseded", copy->superseded);
        json_member_number(json, "lost", lost);
        cli_json_end(cli);
        return;
    }
    cli_note("%" PRId64 " record%s copied from %.*s to %.*s (%d partition%s%s%s)", copy->state.copied,
             copy->state.copied == 1 ? "" : "s", STRING_ARGS(copy->source->routes.topic), STRING_ARGS(routes->topic),
             copy->ends.count, copy->ends.count == 1 ? "" : "s", partitioner != NULL ? ", keys placed by " : "",
             partitioner != NULL ? partitioner : "");
    cli_note("this run has read %" PRId64 " and written %" PRId64 ", and the target has gained %" PRId64,
             copy->source->printed, sent, gained);
    if (copy->superseded > 0) {
        cli_note("%" PRId64 " were left out, because the compacted target has a record of their key that is no older",
                 copy->superseded);
        cli_hint("to undo such records or tombstones, select their keys and use --overwrite");
    }
}

/* Compares the records that were read with those that the target has gained. Returns the exit code. */
static int finish_copy(struct copy *copy)
{
    const int64_t sent = copy->target.producer.delivered;
    const int64_t lost = copy->state.lost;
    struct offset_list ends = {0};
    bool empty = false;

    ASSERT(copy->source->printed == sent + copy->found + copy->superseded);
    copy->state.lost = copy->accepts_loss ? 0 : lost;
    if (!copy_target_finish(copy) || !copy_state_write(&copy->file, &copy->state) ||
        !copy_read_ends(copy, &ends, &empty)) {
        return EXIT_FAILED;
    }
    const int64_t gained = offset_list_sum(&ends) - offset_list_sum(&copy->ends);

    cli_messages_begin(copy->source->cli);
    record_view_report(&copy->source->view, true);
    if (copy_schemas_unmapped(copy->schemas) > 0) {
        cli_note("warning: %" PRId64 " values begin like a schema id, but do not decode with the source's registry, "
                 "and were copied unchanged", copy_schemas_unmapped(copy->schemas));
    }
    report_copy(copy, gained, lost);
    if (gained < sent || (gained > sent && !copy->appends)) {
        cli_error("the counts differ: %s", gained < sent ? "the target has lost records"
                                                         : "another producer has written to the target meanwhile");
        return EXIT_FAILED;
    }
    if (copy->state.lost > 0) {
        cli_error("the copy is incomplete: the source has deleted up to %" PRId64 " records before they were copied",
                  lost);
        cli_hint("to accept that, repeat the command once with --accept-loss");
        return EXIT_FAILED;
    }
    return EXIT_DONE;
}

static int copy_topic(struct copy *copy)
{
    struct consume *source = copy->source;
    struct produce *target = &copy->target;

    if (!record_view_open(&source->view, source->session, (struct view_options){.raw = true, .decodes = true})) {
        return EXIT_USAGE;
    }
    copy->began_ms = copy->state.read_ms = env_wall_ms(source->session->env);
    if (!routes_learn(source->session, &source->routes, ROUTES_PATIENCE_MS) || !copy_source_inspect(copy) ||
        !prepare_target(copy) || !copy_target_defer(copy)) {
        return EXIT_FAILED;
    }
    copy->schemas = copy_schemas_open(&(struct copy_schemas_options){
        source->session, target->session, source->routes.topic, target->routes.topic, copy->other_cluster,
        .copies_subjects = offset_list_sum(&copy->state.former) == 0});
    if (copy->schemas == NULL || !copy_resume(copy) || !prepare_source(copy)) {
        return EXIT_FAILED;
    }
    producer_init(&target->producer, &target->properties.producer, env_random(target->session->env));
    return copy_run(copy) ? finish_copy(copy) : EXIT_FAILED;
}

static void copy_free(struct copy *copy)
{
    /* The sessions go first, so that nothing calls back into memory that is freed. */
    if (copy->target.session != NULL) {
        session_destroy(copy->target.session);
    }
    consume_free(copy->source);
    copy_schemas_close(copy->schemas);
    producer_deinit(&copy->target.producer);
    routes_deinit(&copy->target.routes);
    time_merge_deinit(&copy->merge);
    known_records_deinit(&copy->known);
    buffer_deinit(&copy->headers);
    copy_state_close(&copy->file);
    if (copy->other_cluster) {
        property_options_deinit(&copy->target_cli.given);
        arguments_deinit(&copy->target_cli.arguments);
    }
    arena_deinit(&copy->arena);
    memory_free(copy);
}

/* The exit code, or -1 if the run was overtaken. */
static int run_copy_once(struct cli *cli)
{
    struct copy *copy = memory_alloc_zero(1, sizeof(*copy));
    struct consume *source = memory_alloc_zero(1, sizeof(*source));
    int code = EXIT_USAGE;

    *copy = (struct copy){
        .source = source,
        .target = {.cli = &copy->target_cli},
        .state = {.partitioner = -1, .producer_id = -1, .deferred = {TIME_SETTING_HARMLESS, TIME_SETTING_HARMLESS}}};
    arena_init(&copy->arena, SIZE_MAX / 2);
    known_records_init(&copy->known);
    list_init(&copy->target.calls);
    routes_init(&copy->target.routes, string_of(cli->arguments.values[1]));
    consume_init(source, cli, string_of(cli->arguments.values[0]));
    source->positions = &copy->positions;
    source->until_end = true;
    source->sink = copy_take_record;
    source->sink_context = copy;
    if (take_copy_options(copy, cli)) {
        source->session = cli_session(cli);
        copy->target.session = source->session != NULL ? cli_session(&copy->target_cli) : NULL;
        code = copy->target.session != NULL ? copy_topic(copy) : EXIT_FAILED;
    }
    code = copy->overtaken ? -1 : code;
    cli_messages_begin(cli);
    copy_free(copy);
    return code;
}

/* The checkpoint is valid at any moment, so nothing needs to be finished. */
static void copy_interrupted(int number)
{
    static const char text[] = "\ninterrupted: repeat the command to continue the copy without duplicates\n";

    (void)!write(STDERR_FILENO, text, sizeof(text) - 1);
    (void)signal(number, SIG_DFL);
    (void)raise(number);
}

int topic_copy_command(struct cli *cli)
{
    int code = -1;

    if (signal(SIGINT, copy_interrupted) == SIG_IGN) {
        (void)signal(SIGINT, SIG_IGN);
    }
    for (int run = 0; run < COPY_RUNS_MAX && code < 0; run++) {
        code = run_copy_once(cli);
    }
    if (code < 0) {
        cli_error("another copy with the same checkpoint keeps writing to the target");
        cli_hint("stop it, and repeat this command");
    }
    return code < 0 ? EXIT_FAILED : code;
}
