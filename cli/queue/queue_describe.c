/* millrace queue ls and describe. The partitions' leaders count the unfinished records. What a leader does not tell is
 * shown as "-", never as 0. */
#include "cli/client/cluster.h"
#include "cli/client/offsets.h"
#include "cli/group/group_list.h"
#include "cli/queue/queue_batch.h"
#include "cli/queue/queue_commands.h"
#include "cli/text/text.h"
#include "common/base/integers.h"
#include "common/base/memory.h"
#include "common/wire/error.h"

#include <inttypes.h>
#include <stdlib.h>

#define COUNT_COLUMNS "WAITING> IN-FLIGHT> DELAYED> SCHEDULED>"
#define SUMMARY_COLUMNS "NAME CONSUMERS> " COUNT_COLUMNS " DEAD> REASONS"
#define KEY_SHOWN_MAX 128

enum { COUNT_WAITING, COUNT_IN_FLIGHT, COUNT_DELAYED, COUNT_SCHEDULED, COUNT_DYING, COUNTS };
/* The records that wait for the dead-letter topic have no column. */
#define COUNTS_IN_COLUMNS COUNT_DYING

struct report {
    struct queue queue;
    const struct queue_batch *batch;     /* that has loaded `queue`, and owns it; NULL: it was loaded alone */
    struct share_inspection *partitions; /* for each of queue.positions */
    int64_t sums[COUNTS];                /* -1: not known, as the next */
    int64_t dead;
    int64_t reasons[DEAD_REASONS]; /* if `dead` is known */
    enum part_state dead_topic;
};

/* Counts for the positions from `first` to before `end`, which are of one topic. */
static void count_topic(struct report *report, const struct routes *routes, size_t first, size_t end)
{
    const struct lag_position *positions = report->queue.positions.rows;
    struct share_inspection *rows = memory_alloc_zero((size_t)routes->partition_count + 1, sizeof(*rows));

    for (size_t i = first; i < end; i++) {
        if (positions[i].partition >= 0 && positions[i].partition < routes->partition_count) {
            rows[positions[i].partition].wanted = true;
        }
    }
    share_inspect(report->queue.name, routes, rows);
    for (size_t i = first; i < end; i++) {
        const int32_t index = positions[i].partition;

        if (index >= 0 && index < routes->partition_count && rows[index].counts.start_offset >= 0) {
            report->partitions[i] = rows[index];
        }
    }
    memory_free(rows);
}

static void count_records(struct report *report)
{
    const struct group_positions *positions = &report->queue.positions;

    for (size_t first = 0, end = 0; first < positions->count; first = end) {
        struct routes routes;
        int16_t code = ERROR_NONE;

        while (end < positions->count && string_equal(positions->rows[end].topic, positions->rows[first].topic)) {
            end++;
        }
        routes_init(&routes, positions->rows[first].topic);
        const bool known = report->batch != NULL && report->batch->topics != NULL &&
                           routes_take(report->queue.session, &routes, report->batch->topics) == ERROR_NONE;

        if (known || (routes_refresh(report->queue.session, &routes, &code) == STATUS_OK && code == ERROR_NONE)) {
            count_topic(report, &routes, first, end);
        }
        routes_deinit(&routes);
    }
}

static int64_t count_of(const struct share_inspection *partition, size_t kind)
{
    const struct share_acknowledge_response_responses_partitions_counts *counts = &partition->counts;
    const int64_t values[COUNTS] = {counts->waiting, counts->in_flight, counts->retrying, counts->scheduled,
                                    counts->dying};

    return partition->leader != NULL ? values[kind] : -1;
}

static const struct report unknown_report = {.sums = {-1, -1, -1, -1, -1}, .dead = -1};

static void count_dead(struct report *report, const struct dead_letters *letters)
{
    const struct kafka_runner runner = session_runner(report->queue.session);

    report->dead = letters->count;
    if (report->dead > 0) {
        dead_reasons_count(&runner, report->queue.name, &letters->resolved, letters->offsets,
                           (size_t)letters->partition_count, report->reasons);
    }
}

/* Fills in the report of a queue that exists. False after an error line about its dead letters. */
static bool report_measure(struct report *report)
{
    const struct string dead_topic = queue_config(&report->queue, DEAD_LETTER_TOPIC_KEY);
    struct dead_letters letters;

    report->partitions = memory_alloc_zero(report->queue.positions.count + 1, sizeof(*report->partitions));
    /* Apache Kafka, which lacks this config, would take the question for an acknowledgement. */
    if (queue_config(&report->queue, "share.ordering").size > 0) {
        count_records(report);
    }
    for (size_t kind = 0; kind < COUNTS; kind++) {
        /* Without a position, the first member's subscription and share.auto.offset.reset decide what waits. */
        report->sums[kind] = report->queue.positions.count > 0 ? 0 : -1;
        for (size_t i = 0; i < report->queue.positions.count && report->sums[kind] >= 0; i++) {
            const int64_t count = count_of(&report->partitions[i], kind);

            report->sums[kind] = count >= 0 ? report->sums[kind] + count : -1;
        }
    }
    if (report->batch != NULL && queue_batch_dead_letters(report->batch, &report->queue, dead_topic, &letters)) {
        count_dead(report, &letters);
        return true;
    }
    report->dead_topic =
        dead_topic.size > 0 ? queue_topic_check(report->queue.session, dead_topic, DEAD_LETTER_OPT_IN_KEY) : PART_FINE;
    if (dead_topic.size > 0 && report->dead_topic != PART_MISSING) {
        if (dead_letters_load(&letters, &report->queue, dead_topic)) {
            count_dead(report, &letters);
        }
        dead_letters_deinit(&letters);
        return report->dead >= 0;
    }
    return true;
}

static void report_deinit(struct report *report)
{
    memory_free(report->partitions);
    if (report->batch == NULL) {
        queue_deinit(&report->queue);
    }
}

/* A JSON member or a cell. */
static void show_count(struct cli *cli, struct table *table, const char *name, int64_t count)
{
    if (cli->json) {
        json_member_known(&cli->writer, name, count);
    } else {
        table_known(table, count);
    }
}

static const char *const count_names[COUNTS_IN_COLUMNS] = {"waiting", "in_flight", "delayed", "scheduled"};

static void show_reasons(struct cli *cli, struct table *table, const struct report *report)
{
    struct buffer text;

    if (cli->json) {
        json_member_known(&cli->writer, "dying", report->sums[COUNT_DYING]);
        json_name(&cli->writer, "dead_reasons");
        json_begin_object(&cli->writer);
        for (int i = 0; i < DEAD_REASONS; i++) {
            json_member_known(&cli->writer, dead_reason_name((enum dead_reason)i),
                              report->dead >= 0 ? report->reasons[i] : -1);
        }
        json_end_object(&cli->writer);
        return;
    }
    buffer_init(&text);
    for (int i = 0; i < DEAD_REASONS; i++) {
        if (report->reasons[i] > 0) {
            buffer_append_format(&text, "%s%" PRId64 " %s", text.size > 0 ? ", " : "", report->reasons[i],
                                 i == DEAD_OUT_OF_ATTEMPTS ? "out of attempts" : dead_reason_name((enum dead_reason)i));
        }
    }
    if (report->sums[COUNT_DYING] > 0) {
        buffer_append_format(&text, "%s%" PRId64 " waiting for the dead-letter topic", text.size > 0 ? "; " : "",
                             report->sums[COUNT_DYING]);
    }
    table_string(table, text.size > 0 ? (struct string){(const char *)text.data, text.size} : STRING("-"));
    buffer_deinit(&text);
}

/* The members of a JSON object, or a row. */
static void show_summary(struct cli *cli, struct table *table, const struct report *report)
{
    const struct share_group_describe_response_groups *group = report->queue.group;

    if (cli->json) {
        json_member_string(&cli->writer, "name", report->queue.name);
    } else {
        table_string(table, report->queue.name);
    }
    show_count(cli, table, "consumers", group != NULL ? group->members_count : -1);
    for (size_t kind = 0; kind < COUNTS_IN_COLUMNS; kind++) {
        show_count(cli, table, count_names[kind], report->sums[kind]);
    }
    show_count(cli, table, "dead", report->dead);
    show_reasons(cli, table, report);
}

/* --- ls --- */

struct names {
    struct arena arena;
    struct buffer items; /* of struct string */
};

static void add_name(void *context, const struct list_groups_response_groups *group, int32_t node_id)
{
    struct names *names = context;

    (void)node_id;
    if (string_is(group->protocol_type, "share")) {
        const struct string name = arena_copy_string(&names->arena, group->group_id);

        buffer_append(&names->items, &name, sizeof(name));
    }
}

static int compare_names(const void *a, const void *b)
{
    return string_compare(*(const struct string *)a, *(const struct string *)b);
}

static void show_listed(struct cli *cli, struct table *table, const struct report *report)
{
    if (cli->json) {
        json_begin_object(&cli->writer);
    }
    show_summary(cli, table, report);
    if (cli->json) {
        json_end_object(&cli->writer);
    }
}

/* Omits a queue that was deleted meanwhile. False after an error line; some counts are then unknown. */
static bool list_one(struct cli *cli, struct table *table, const struct queue_batch *batch, size_t index)
{
    struct report report = unknown_report;

    report.queue = batch->queues[index];
    report.batch = queue_batch_has(batch, index) ? batch : NULL;
    bool done = report.batch != NULL || queue_find(&report.queue, cli, batch->queues[index].name);

    if (done && report.queue.group != NULL) {
        done = report_measure(&report);
    }
    if (!done || report.queue.group != NULL) {
        show_listed(cli, table, &report);
    }
    report_deinit(&report);
    return done;
}

/* Stops counting when a queue has used up the timeout, as each further one might. False after an error line. */
static bool list_all(struct cli *cli, struct table *table, const struct string *names, size_t count)
{
    struct session *session = cli->session;
    struct queue_batch *batch = NULL;
    bool complete = true;
    bool stuck = false;
    size_t at = 0;

    for (; at < count && !stuck; at++) {
        if (at % QUEUE_BATCH_MAX == 0) {
            queue_batch_destroy(batch);
            batch = queue_batch_load(session, &names[at], uint64_min(count - at, QUEUE_BATCH_MAX));
        }
        const uint64_t deadline_ns = env_now_ns(session->env) + (cli->timeout_ms * NS_PER_MS / 10 * 9);

        complete = list_one(cli, table, batch, at % QUEUE_BATCH_MAX) && complete;
        stuck = session_is_past(session, deadline_ns);
    }
    queue_batch_destroy(batch);
    if (stuck) {
        cli_error("the nodes did not count queue %.*s in time, so the queues from it on lack counts",
                  STRING_ARGS(names[at - 1]));
        cli_hint("check the cluster: millrace status");
    }
    for (; at < count; at++) {
        struct report report = unknown_report;

        report.queue.name = names[at];
        show_listed(cli, table, &report);
    }
    return complete && !stuck;
}

int queue_ls_command(struct cli *cli)
{
    struct server *node = cli_node(cli);
    struct names names;
    struct table table;

    if (node == NULL) {
        return EXIT_FAILED;
    }
    arena_init(&names.arena, SIZE_MAX / 2);
    buffer_init(&names.items);
    (void)buffer_reserve(&names.items, 1);
    bool complete = groups_all_coordinated(node);
    const bool listed = groups_each(cli, add_name, &names);
    struct string *items = (void *)names.items.data;
    const size_t count = names.items.size / sizeof(*items);

    qsort(items, count, sizeof(*items), compare_names);
    cli_rows_begin(cli, "queues", SUMMARY_COLUMNS, &table);
    complete = listed && list_all(cli, &table, items, count) && complete;
    cli_rows_end(cli, &table, listed);
    buffer_deinit(&names.items);
    arena_deinit(&names.arena);
    return listed && complete ? EXIT_DONE : EXIT_FAILED;
}

/* --- describe --- */

struct found_key {
    int64_t offset;
    uint8_t data[KEY_SHOWN_MAX];
    struct bytes key; /* the beginning of the key, in `data`; null: not known */
    bool truncated;
};

static enum consumer_verdict take_key(void *context, const struct batch_header *batch, const struct record *record)
{
    struct found_key *found = context;
    const size_t size = record->key.size < KEY_SHOWN_MAX ? record->key.size : KEY_SHOWN_MAX;

    (void)batch;
    if (record->offset == found->offset && record->key.data != NULL) {
        found->key = bytes_of(memcpy(found->data, record->key.data, size), size);
        found->truncated = size < record->key.size;
    }
    return CONSUMER_ENOUGH;
}

/* The key for which most records wait. Only a user who may read the topic learns its bytes. */
static void show_blocker(struct cli *cli, struct table *table, const struct lag_position *position,
                         const struct share_inspection *partition)
{
    const bool blocks = partition->leader != NULL && partition->counts.blocked > 0;
    struct found_key found = {.offset = blocks ? partition->counts.blocking_offset : -1};

    if (blocks) {
        offsets_read_record(partition->leader, position->topic, position->partition, found.offset, take_key, &found);
    }
    show_count(cli, table, "blocked", partition->leader != NULL ? partition->counts.blocked : -1);
    if (cli->json) {
        json_member_known(&cli->writer, "blocking_offset", found.offset);
        json_name(&cli->writer, "blocking_key");
        json_bytes(&cli->writer, found.key);
        json_member_bool(&cli->writer, "blocking_key_truncated", found.truncated);
    } else if (found.key.data != NULL) {
        struct buffer text;

        buffer_init(&text);
        text_append_shown(&text, (struct string){(const char *)found.data, found.key.size});
        buffer_append_format(&text, "%s at offset %" PRId64, found.truncated ? "..." : "", found.offset);
        table_string(table, (struct string){(const char *)text.data, text.size});
        buffer_deinit(&text);
    } else if (blocks) {
        table_cell(table, "the key at offset %" PRId64, found.offset);
    } else {
        table_string(table, STRING("-"));
    }
}

static void show_partition(struct cli *cli, struct table *table, const struct lag_position *position,
                           const struct share_inspection *partition)
{
    if (cli->json) {
        json_begin_object(&cli->writer);
        json_member_string(&cli->writer, "topic", position->topic);
    } else {
        table_string(table, position->topic);
    }
    show_count(cli, table, "partition", position->partition);
    show_count(cli, table, "start_offset",
               partition->leader != NULL ? partition->counts.start_offset : position->facts.committed);
    for (size_t kind = 0; kind < COUNTS_IN_COLUMNS; kind++) {
        show_count(cli, table, count_names[kind], count_of(partition, kind));
    }
    show_blocker(cli, table, position, partition);
    if (cli->json) {
        json_member_known(&cli->writer, "dying", count_of(partition, COUNT_DYING));
        json_member_bool(&cli->writer, "window_full", partition->counts.window_full);
        json_end_object(&cli->writer);
        return;
    }
    if (partition->counts.dying > 0) {
        cli_note("%.*s-%d: %" PRId64 " failed records wait for the dead-letter topic", STRING_ARGS(position->topic),
                 position->partition, partition->counts.dying);
    }
    if (partition->counts.window_full) {
        cli_note("%.*s-%d has too many unfinished records: later ones wait until some finish",
                 STRING_ARGS(position->topic), position->partition);
    }
}

static const char *const shown_configs[] = {
    "share.delivery.count.limit", "share.retry.backoff.ms", "share.retry.backoff.max.ms",
    "share.record.lock.duration.ms", "share.ordering", DEAD_LETTER_TOPIC_KEY};

static void show_configs(struct cli *cli, const struct queue *queue)
{
    struct table table;

    if (cli->json) {
        json_name(&cli->writer, "settings");
        json_begin_object(&cli->writer);
        for (size_t i = 0; i < ARRAY_COUNT(shown_configs); i++) {
            json_member_string(&cli->writer, shown_configs[i], queue_config(queue, shown_configs[i]));
        }
        json_end_object(&cli->writer);
        return;
    }
    table_init(&table, "SETTING VALUE");
    for (size_t i = 0; i < ARRAY_COUNT(shown_configs); i++) {
        const struct string value = queue_config(queue, shown_configs[i]);

        table_string(&table, string_of(shown_configs[i]));
        table_string(&table, value.size > 0 ? value : STRING("-"));
    }
    (void)cli_print(bytes_of("\n", 1));
    cli_table_end(cli, &table);
}

static void show_report(struct cli *cli, const struct report *report)
{
    struct table summary;
    struct table partitions;

    table_init(&summary, SUMMARY_COLUMNS);
    table_init(&partitions, "TOPIC PARTITION> START> " COUNT_COLUMNS " BLOCKED> BY");
    if (cli->json) {
        (void)cli_json_begin(cli);
    }
    show_summary(cli, &summary, report);
    if (cli->json) {
        json_name(&cli->writer, "partitions");
        json_begin_array(&cli->writer);
    }
    for (size_t i = 0; i < report->queue.positions.count; i++) {
        show_partition(cli, &partitions, &report->queue.positions.rows[i], &report->partitions[i]);
    }
    if (cli->json) {
        json_end_array(&cli->writer);
        show_configs(cli, &report->queue);
        cli_json_end(cli);
        table_deinit(&summary);
        table_deinit(&partitions);
        return;
    }
    cli_table_end(cli, &summary);
    (void)cli_print(bytes_of("\n", 1));
    cli_table_end(cli, &partitions);
    show_configs(cli, &report->queue);
}

/* Nodes keep failed records unfinished until the dead-letter topic takes them, which finally stalls the queue. */
static void note_dead_letter_topic(const struct report *report)
{
    const struct string topic = queue_config(&report->queue, DEAD_LETTER_TOPIC_KEY);

    if (report->dead_topic != PART_MISSING && report->dead_topic != PART_DISABLED) {
        return;
    }
    cli_note("the dead-letter topic %.*s %s: failed records wait for it", STRING_ARGS(topic),
             report->dead_topic == PART_MISSING ? "does not exist" : "lacks " DEAD_LETTER_OPT_IN_KEY "=true");
    if (queue_owns_dead_letter_topic(&report->queue)) {
        cli_hint("repair it: millrace queue create %.*s --if-not-exists", STRING_ARGS(report->queue.name));
    }
}

int queue_describe_command(struct cli *cli)
{
    struct report report = unknown_report;
    bool done = queue_load(&report.queue, cli, string_of(cli->arguments.values[0]));

    if (done) {
        done = report_measure(&report);
        show_report(cli, &report);
        note_dead_letter_topic(&report);
        if (report.queue.positions.count > 0 && report.sums[COUNT_WAITING] < 0) {
            cli_note("some counts are unknown: their partitions' leaders are down, loading, or do not report counts");
        }
    }
    report_deinit(&report);
    return done ? EXIT_DONE : EXIT_FAILED;
}
