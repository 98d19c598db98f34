/* millrace produce: reads records from standard input or files and writes them to a topic. See produce.h.
 *
 *     produce_source.c -> records -> producer -> sender.c -> leaders
 *
 * Reading stops while the producer's memory is full, so a slow cluster slows the pipe in front of us. */
#include "cli/client/configs.h"
#include "cli/produce/batch_widening.h"
#include "cli/produce/held_records.h"
#include "cli/produce/key_placement.h"
#include "cli/produce/produce_commands.h"
#include "cli/produce/produce_source.h"
#include "cli/produce/record_fields.h"
#include "cli/produce/topic_checks.h"
#include "cli/progress/progress_line.h"
#include "cli/text/times.h"
#include "cli/text/zone.h"
#include "common/base/memory.h"
#include "common/batch/delivery.h"
#include "common/runtime/runtime.h"
#include "common/wire/error.h"

#include <inttypes.h>
#include <signal.h>
#include <unistd.h>

#define ROUTES_AGE_MIN_NS (100 * NS_PER_MS)
#define HEADERS_MAX 64

/* What options say of every record. */
struct produce_setup {
    struct arena arena;
    struct record_header headers[HEADERS_MAX + 3]; /* the last for --delay, --at and --ttl */
    struct produce_input_options input;
    struct record_fields fields;
    int64_t partition; /* or PRODUCE_PARTITION_ANY */
    bool scheduled;    /* an option has added a delivery header */
};

struct run {
    struct produce *produce;
    const struct produce_setup *setup;
    struct produce_source source;
    struct record_encoder encoder;
    struct key_placement key_placement;
    struct batch_widening widening;
    struct spool held;  /* has all records once the source has ended, if source.held */
    int64_t input_size; /* in bytes; -1: unknown */
    bool typed;         /* the input is a terminal */
    bool interrupted;
    bool zone_noted;
    bool values_checked;               /* the first value has been compared with the topic */
    bool refused;                      /* by that check, so nothing is sent */
    struct cli_schemas *check_schemas; /* that it has opened; may be NULL */
};

static void interrupted(void *context)
{
    struct run *run = context;

    /* The second time nothing is waited for, nor the first if nothing was read yet. */
    if (run->interrupted || run->produce->producer.partition_count == 0) {
        _exit(EXIT_INTERRUPTED);
    }
    if (run->produce->producer.pending > 0) {
        cli_note("interrupted: waiting for pending records; interrupt again to exit immediately");
    }
    run->interrupted = true;
    if (!run->source.ended) {
        produce_source_interrupt(&run->source);
    }
    run->produce->woken = true;
    env_stop(run->produce->session->env);
}

/* What waits for a leader may go as soon as the connection to it is open. */
void produce_server_changed(void *context, struct server *server)
{
    struct produce *produce = context;

    (void)server;
    produce->woken = true;
    env_stop(produce->session->env);
}

static void add_record(struct run *run, const struct produce_record *record)
{
    struct produce *produce = run->produce;
    struct record_draft draft = record->draft;
    const int32_t named =
        run->setup->partition != PRODUCE_PARTITION_ANY ? (int32_t)run->setup->partition : record->partition;

    if (draft.timestamp == TIMESTAMP_NONE) {
        draft.timestamp = env_wall_ms(produce->session->env);
    }
    if (named >= produce->producer.partition_count) {
        produce->producer.failed++;
        if (produce_count_error(produce)) {
            cli_error("a record names partition %d, but %.*s has only %d", named, STRING_ARGS(produce->routes.topic),
                      produce->producer.partition_count);
            cli_hint("without its member \"partition\", a record is placed by its key");
        }
        return;
    }
    const int32_t partition = key_placement_choose(&run->key_placement, produce, &draft, named);

    if (partition >= 0 &&
        producer_add(&produce->producer, partition, &draft, env_now_ns(produce->session->env)) != STATUS_OK) {
        if (produce_count_error(produce)) {
            cli_error("a record of %zu bytes, including key, headers and batch overhead, is larger than "
                      "max.request.size (%zu)",
                      RECORD_BATCH_HEADER_SIZE + record_size(&draft, 0, 0), produce->producer.options.request_size_max);
            cli_hint("raise the limit with -X max.request.size=BYTES and, if needed, the topic's max.message.bytes");
        }
    }
}

/* Plain JSON would break the consumers of a topic with a schema. Only the first value is examined, so that other input
 * costs no request. False after an error line. */
static bool check_first_value(struct run *run, struct bytes value)
{
    const struct string text = {(const char *)value.data, value.size};

    run->values_checked = value.data != NULL;
    return !string_starts_with(text, STRING("{")) || run->encoder.chosen[RECORD_VALUE].named ||
           run->setup->input.json || arguments_has(&run->produce->cli->arguments, "plain-values") ||
           topic_check_plain_json(run->produce, run->source.held, &run->check_schemas);
}

/* Takes the records of what has been read, until there is none or the producer is full. True: there may be more. */
static bool take_input(struct run *run)
{
    struct produce_record record;

    while (!producer_is_full(&run->produce->producer)) {
        const enum status status = produce_source_next(&run->source, &record);

        if (status == STATUS_END) {
            return false;
        }
        if (status == STATUS_OK && !run->values_checked && !check_first_value(run, record.draft.value)) {
            run->refused = true;
            return false;
        }
        if (status == STATUS_OK && record.zone_assumed && !run->zone_noted) {
            run->zone_noted = true;
            cli_note(ZONE_NOTE, "a time in the input");
        }
        if (status == STATUS_OK && !run->source.held) {
            add_record(run, &record);
        } else if (status == STATUS_OK && run->source.failed == 0) {
            held_records_add(&run->held, &record.draft);
        }
    }
    return true;
}

/* The same, followed by the records that were held back, if all of the input has turned out to be good. */
static bool take_records(struct run *run)
{
    struct produce_record record;
    const bool more = take_input(run);

    if (more || !run->source.held || !run->source.ended || run->source.failed > 0 || run->interrupted || run->refused) {
        return more;
    }
    while (!producer_is_full(&run->produce->producer)) {
        if (!held_records_next(&run->held, &run->setup->input, &record)) {
            return false;
        }
        add_record(run, &record);
    }
    return true;
}

static void show_progress(const struct run *run)
{
    const struct producer *producer = &run->produce->producer;
    struct progress_sample sample = {"sent", "records", producer->delivered, producer->delivered, run->held.count};

    if (run->source.held && !run->source.ended) {
        sample = (struct progress_sample){"checked", "records", run->held.count, run->source.bytes, run->input_size};
    } else if (!run->source.held && producer->delivered > 0) {
        /* Reading is ahead of sending by the producer's memory, which may be all of the file. */
        const double share = (double)producer->delivered / (double)(producer->delivered + producer->pending);

        sample.done = (int64_t)((double)run->source.bytes * share);
        sample.total = run->input_size;
    }
    if (!run->typed) {
        progress_line_show(sample);
    }
}

static void refresh_routes(struct produce *produce)
{
    const uint64_t now_ns = env_now_ns(produce->session->env);
    int16_t code;

    if (!produce->stale || now_ns - produce->asked_ns < ROUTES_AGE_MIN_NS) {
        return;
    }
    produce->asked_ns = now_ns;
    if (routes_refresh(produce->session, &produce->routes, &code) == STATUS_OK && code == ERROR_NONE) {
        produce->stale = false;
        produce_take_routes(produce);
    }
}

static void complain_expired(struct produce *produce)
{
    const uint64_t now_ns = env_now_ns(produce->session->env);
    const uint64_t throttled_ns = produce->session->throttled_until_ns;
    /* Records that wait behind a quota are not late: the leader takes them at its pace. */
    const bool throttled = throttled_ns > 0 && now_ns < throttled_ns + produce->producer.options.delivery_ns;
    const int64_t late = throttled ? 0 : producer_expire(&produce->producer, now_ns);
    const int64_t unled = producer_give_up(&produce->producer, produce->leader_patience_ns, now_ns);

    if (late + unled == 0 || !produce_count_error(produce)) {
        return;
    }
    if (late > 0) {
        cli_error("%" PRId64 " records were not acknowledged within delivery.timeout.ms%s%s", late,
                  produce->last_code != ERROR_NONE ? "; last error " : "",
                  produce->last_code != ERROR_NONE ? kafka_error_name(produce->last_code) : "");
    }
    if (unled > 0) {
        cli_error("%" PRId64 " records were not written: no partition leader accepted them within %u s%s%s", unled,
                  produce->cli->timeout_ms / 1000, produce->last_code != ERROR_NONE ? "; last error " : "",
                  produce->last_code != ERROR_NONE ? kafka_error_name(produce->last_code) : "");
    }
    cli_hint("check the cluster: millrace status");
}

static uint32_t sleep_ms(const struct produce *produce)
{
    const uint64_t now_ns = env_now_ns(produce->session->env);
    const uint64_t wakeup_ns = producer_wakeup_ns(&produce->producer, now_ns);
    uint64_t ms = wakeup_ns > now_ns ? (wakeup_ns - now_ns + NS_PER_MS - 1) / NS_PER_MS : 1;

    if (produce->stale && ms > 100) {
        ms = 100;
    }
    return ms < 1000 ? (uint32_t)ms : 1000;
}

bool produce_prepare(struct produce *produce)
{
    if (produce->hopeless || (producer_wants_identity(&produce->producer) && !produce_identify(produce))) {
        return false;
    }
    refresh_routes(produce);
    produce->woken = false;
    return true;
}

bool produce_dispatch(struct produce *produce)
{
    complain_expired(produce);
    produce_send(produce);
    return !produce->hopeless;
}

void produce_wait(struct produce *produce, uint32_t most_ms)
{
    const uint32_t ms = sleep_ms(produce);

    (void)session_wait(produce->session, &produce->woken, ms < most_ms ? ms : most_ms);
}

/* False if it had to give up. */
static bool produce_run(struct run *run)
{
    struct produce *produce = run->produce;
    struct produce_source *source = &run->source;

    for (;;) {
        if (!produce_prepare(produce)) {
            return false;
        }
        batch_widening_review(&run->widening, produce);
        const bool more = take_records(run);

        if (run->refused || (run->held.failed && !source->ended)) {
            return false;
        }
        if (source->ended && !more) {
            producer_flush(&produce->producer);
            if (produce->producer.pending == 0) {
                produce_source_finish(source);
                return true;
            }
        }
        if (!produce_dispatch(produce)) {
            return false;
        }
        if (!producer_is_full(&produce->producer)) {
            produce_source_read(source);
        }
        show_progress(run);
        produce_wait(produce, UINT32_MAX);
    }
}

/* The partitions that records went to: "hello-1@0" for one record, else their number. */
static void describe_places(const struct produce *produce, struct buffer *out)
{
    const struct producer_partition *only = NULL;
    int count = 0;

    for (int32_t i = 0; i < produce->producer.partition_count; i++) {
        if (produce->producer.partitions[i].delivered > 0) {
            only = &produce->producer.partitions[i];
            count++;
        }
    }
    if (count != 1) {
        buffer_append_format(out, "%.*s (%d partitions)", STRING_ARGS(produce->routes.topic), count);
    } else if (only->first_offset < 0) {
        buffer_append_format(out, "%.*s-%d", STRING_ARGS(produce->routes.topic), only->index);
    } else if (only->delivered == 1) {
        buffer_append_format(out, "%.*s-%d@%" PRId64, STRING_ARGS(produce->routes.topic), only->index,
                             only->first_offset);
    } else {
        buffer_append_format(out, "%.*s-%d@%" PRId64 "..%" PRId64, STRING_ARGS(produce->routes.topic), only->index,
                             only->first_offset, only->last_offset);
    }
}

static void report_json(const struct produce *produce, int64_t failed, uint64_t took_ms)
{
    struct json_writer *json = cli_json_begin(produce->cli);

    json_member_string(json, "topic", produce->routes.topic);
    json_member_number(json, "delivered", produce->producer.delivered);
    json_member_number(json, "failed", failed);
    json_member_number(json, "bytes", produce->producer.bytes);
    json_member_number(json, "took_ms", (int64_t)took_ms);
    json_name(json, "partitions");
    json_begin_array(json);
    for (int32_t i = 0; i < produce->producer.partition_count; i++) {
        const struct producer_partition *partition = &produce->producer.partitions[i];

        if (partition->delivered > 0) {
            json_begin_object(json);
            json_member_number(json, "partition", i);
            json_member_number(json, "delivered", partition->delivered);
            json_member_number(json, "first_offset", partition->first_offset);
            json_member_number(json, "last_offset", partition->first_offset < 0 ? -1 : partition->last_offset);
            json_end_object(json);
        }
    }
    json_end_array(json);
    cli_json_end(produce->cli);
}

static int report(const struct produce *produce, int64_t unread, uint64_t took_ms)
{
    /* Something is pending only if we had to give up. */
    const int64_t failed = produce->producer.failed + produce->producer.pending + unread;
    struct buffer places;

    if (produce->cli->json) {
        report_json(produce, failed, took_ms);
        return failed > 0 ? EXIT_FAILED : EXIT_DONE;
    }
    buffer_init(&places);
    describe_places(produce, &places);
    if (produce->producer.delivered > 0) {
        cli_note("%" PRId64 " record%s delivered to %.*s, %" PRId64 " failed, %" PRIu64 " ms",
                 produce->producer.delivered, produce->producer.delivered == 1 ? "" : "s", (int)places.size,
                 (const char *)places.data, failed, took_ms);
    } else {
        cli_note("0 records delivered, %" PRId64 " failed", failed);
    }
    buffer_deinit(&places);
    return failed > 0 ? EXIT_FAILED : EXIT_DONE;
}

static bool take_headers(const struct cli *cli, struct produce_setup *setup)
{
    size_t at = 0;

    setup->input.headers = setup->headers;
    for (const char *pair; (pair = arguments_next(&cli->arguments, "header", &at)) != NULL;) {
        const char *equals = strchr(pair, '=');

        if (setup->input.header_count == HEADERS_MAX) {
            cli_error("too many headers: the limit is %d", HEADERS_MAX);
            return false;
        }
        struct record_header *header = &setup->headers[setup->input.header_count++];

        /* As kcat: without '=' the value is null. */
        header->key = (struct string){pair, equals != NULL ? (size_t)(equals - pair) : strlen(pair)};
        header->value = equals != NULL ? bytes_of(equals + 1, strlen(equals + 1)) : BYTES_NULL;
    }
    return true;
}

/* Turns an option into a delivery header. False after an error line. */
static bool take_delivery_time(const struct cli *cli, struct produce_setup *setup, const char *option,
                               const char *header)
{
    const char *text = arguments_value(&cli->arguments, option);
    const bool absolute = strcmp(option, "at") == 0;
    int64_t ms;

    if (text == NULL) {
        return true;
    }
    if (!(absolute ? time_parse(text, &ms) : duration_parse(text, &ms))) {
        cli_error("--%s: \"%s\" is not %s", option, text,
                  absolute ? "a time such as 2026-12-24T18:30 (UTC)" : "a duration such as 500ms, 90s, 15m, 2h or 7d");
        return false;
    }
    if (time_lacks_zone(text)) {
        cli_note(ZONE_NOTE, text);
    }
    const struct string value = arena_format(&setup->arena, "%" PRId64, ms);

    setup->headers[setup->input.header_count++] =
        (struct record_header){string_of(header), bytes_of(value.data, value.size)};
    setup->scheduled = true;
    return true;
}

/* A topic without the setting would store the headers and deliver at once. A user who may not read the topic's settings
 * gets no check. False after an error line. */
static bool check_delivery_headers(struct produce *produce)
{
    struct string key = STRING("delivery.headers.enable");
    struct server *node = session_node(produce->session);
    struct reply reply;

    if (node == NULL) {
        return false;
    }
    const struct describe_configs_response_results *result =
        configs_describe(node, RESOURCE_TOPIC, produce->routes.topic, &key, 1, &reply);
    const bool disabled = result != NULL && result->error_code == ERROR_NONE &&
                          (result->configs_count != 1 || !string_is(result->configs->value, "true"));

    if (disabled) {
        cli_error("topic %.*s ignores --delay, --at and --ttl", STRING_ARGS(produce->routes.topic));
        cli_hint("enable them: millrace topic set %.*s delivery.headers.enable=true",
                 STRING_ARGS(produce->routes.topic));
    }
    reply_deinit(&reply);
    return !disabled;
}

static bool take_options(const struct cli *cli, struct produce_setup *setup, struct client_properties *properties)
{
    const char *delimiter = arguments_value(&cli->arguments, "delimiter");
    const char *key_delimiter = arguments_value(&cli->arguments, "key-delimiter");
    const char *key = arguments_value(&cli->arguments, "key");
    const char *compression = arguments_value(&cli->arguments, "compression");
    const char *acks = arguments_value(&cli->arguments, "acks");
    const char *why = "";
    const char *nearest;

    if (!client_properties_read(cli, properties) || !take_headers(cli, setup) ||
        !take_delivery_time(cli, setup, "delay", DELIVERY_HEADER_DELAY) ||
        !take_delivery_time(cli, setup, "at", DELIVERY_HEADER_DELIVER_AT) ||
        !take_delivery_time(cli, setup, "ttl", DELIVERY_HEADER_TTL) ||
        !cli_option_integer(cli, "partition", -1, INT32_MAX, PRODUCE_PARTITION_ANY, &setup->partition)) {
        return false;
    }
    if (compression != NULL &&
        client_property_set(properties, "compression.type", compression, &why, &nearest) != STATUS_OK) {
        cli_error("--compression: \"%s\" is not %s", compression, why);
        return false;
    }
    if (acks != NULL && client_property_set(properties, "acks", acks, &why, &nearest) != STATUS_OK) {
        cli_error("--acks: \"%s\" is not %s", acks, why);
        return false;
    }
    if ((delimiter != NULL && delimiter_parse(delimiter, &setup->arena, &setup->input.delimiter) != STATUS_OK) ||
        (key_delimiter != NULL &&
         delimiter_parse(key_delimiter, &setup->arena, &setup->input.key_delimiter) != STATUS_OK)) {
        cli_error("a delimiter must not be empty and may use only the escapes \\n \\t \\r \\0 \\\\ and \\xNN");
        return false;
    }
    setup->input.key = key != NULL ? bytes_of(key, strlen(key)) : BYTES_NULL;
    setup->input.whole = arguments_has(&cli->arguments, "whole");
    setup->input.empty_is_null = arguments_has(&cli->arguments, "null");
    setup->input.json = arguments_has(&cli->arguments, "json");
    return record_fields_take(&setup->fields, cli, &setup->input);
}

/* Sends all of the input, and returns the exit code. */
static int send_input(struct run *run, uint64_t began_ns)
{
    struct produce *produce = run->produce;
    const struct producer *producer = &produce->producer;

    produce->session->changed = produce_server_changed;
    produce->session->context = produce;
    const bool whole = produce_run(run) && !run->held.failed;
    const int64_t taken = producer->delivered + producer->failed + producer->pending;
    const int64_t unsent = run->source.held && run->source.failed == 0 ? run->held.count - taken : 0;

    if (run->source.held && run->source.failed > 0) {
        cli_error("nothing was sent");
    }
    if (produce->too_large && run->source.held) {
        cli_note("the largest record is that of %s, line %" PRId64, run->source.largest_file, run->source.largest_line);
    }
    const int code =
        report(produce, run->source.failed + unsent, (env_now_ns(produce->session->env) - began_ns) / NS_PER_MS);

    return run->interrupted ? EXIT_INTERRUPTED : whole ? code : EXIT_FAILED;
}

/* Runs the prepared command; the exit code. */
static int produce_prepared(struct produce *produce, struct produce_setup *setup)
{
    const struct arguments *arguments = &produce->cli->arguments;
    struct run run = {.produce = produce, .setup = setup};
    const uint64_t began_ns = env_now_ns(produce->session->env);
    int code = EXIT_FAILED;

    produce_source_init(&run.source, produce, &setup->input, &run.encoder, arguments->values + 1,
                        arguments->value_count - 1);
    run.source.held = held_records_wanted(&setup->input, run.source.files, run.source.file_count);
    run.input_size = input_files_size(run.source.files, run.source.file_count);
    run.typed = run.input_size < 0 && isatty(STDIN_FILENO);
    if (runtime_on_signal(produce->session->loop, SIGINT, interrupted, &run) != STATUS_OK) {
        cli_note("cannot handle SIGINT: an interrupt will lose unsent records");
    }
    if (routes_learn(produce->session, &produce->routes, ROUTES_PATIENCE_MS) &&
        (!setup->scheduled || check_delivery_headers(produce))) {
        code = record_encoder_open(&run.encoder, produce->session);
    }
    if (code == EXIT_DONE && !record_fields_bind(&setup->fields, &setup->input, &run.encoder, &setup->arena)) {
        code = EXIT_FAILED;
    }
    if (code == EXIT_DONE && run.source.held &&
        !topic_check_settings(produce, setup->input.key_fields != NULL || setup->input.key.data != NULL)) {
        code = EXIT_FAILED;
    }
    if (code == EXIT_DONE) {
        produce_take_routes(produce);
        if (setup->partition >= produce->routes.partition_count) {
            code = EXIT_FAILED;
            cli_error("topic %.*s has no partition %d", STRING_ARGS(produce->routes.topic), (int)setup->partition);
            cli_hint("choose a partition below %d, the topic's partition count", produce->routes.partition_count);
        } else {
            code = send_input(&run, began_ns);
        }
    }
    /* Nothing may call back into memory that is about to go. */
    session_destroy(produce->session);
    produce_source_deinit(&run.source);
    record_encoder_close(&run.encoder);
    cli_schemas_close(run.check_schemas);
    memory_free(run.key_placement.keys);
    spool_deinit(&run.held);
    return code;
}

int produce_command(struct cli *cli)
{
    struct produce *produce = memory_alloc_zero(1, sizeof(*produce));
    struct produce_setup *setup = memory_alloc_zero(1, sizeof(*setup));
    int code = EXIT_USAGE;

    arena_init(&setup->arena, SIZE_MAX / 2);
    produce->cli = cli;
    produce->leader_patience_ns =
        arguments_global(&cli->arguments, "timeout") != NULL ? cli->timeout_ms * NS_PER_MS : UINT64_MAX;
    list_init(&produce->calls);
    if (take_options(cli, setup, &produce->properties)) {
        code = EXIT_FAILED;
        produce->session = cli_session(cli);
        if (produce->session != NULL) {
            routes_init(&produce->routes, string_of(cli->arguments.values[0]));
            producer_init(&produce->producer, &produce->properties.producer, env_random(produce->session->env));
            code = produce_prepared(produce, setup);
            producer_deinit(&produce->producer);
            routes_deinit(&produce->routes);
        }
    }
    arena_deinit(&setup->arena);
    memory_free(setup);
    memory_free(produce);
    return code;
}
