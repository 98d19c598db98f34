/* Fetch requests of `millrace consume`: see consume.h. Answers are opened and printed as they come; what an error asks
 * for (new leaders, a pause) is noted for the loop. */
#include "cli/client/node_watch.h"
#include "cli/client/offsets.h"
#include "cli/consume/consume.h"

#include "common/base/integers.h"
#include "common/base/memory.h"
#include "common/client/fetch.h"
#include "common/wire/error.h"

#include <inttypes.h>
#include <time.h>

#define RETRY_NS (100 * NS_PER_MS)
/* Printed text is handed on when it is this much. */
#define OUT_SIZE 65536
/* A reader that waits this long for a transaction says so. */
#define HELD_TOLD_NS (3 * NS_PER_SECOND)
/* A read that is to end waits so long for a transaction, unless --timeout is given: twice the clients' default of
 * transaction.timeout.ms, after which the coordinator aborts that of a dead producer. */
#define HELD_MAX_NS (120 * NS_PER_SECOND)

struct fetch_call {
    struct rpc_call call;
    struct consume *consume;
    struct server *server;
    int32_t leader_id;
    uint64_t sent_ns;
    struct consume_partition *current; /* being printed */
    int64_t stable_end;                /* its last stable offset */
    struct fetch_call *next;           /* in consume->answered */
    bool committed;                    /* sent with read_committed */
};

static uint64_t clock_ns(void)
{
    struct timespec now;

    clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * NS_PER_SECOND + (uint64_t)now.tv_nsec;
}

void consume_flush(struct consume *consume)
{
    if (consume->out.size > 0) {
        /* Whoever reads us may take hours, for which no server is to blame. The loop's clock stands still meanwhile. */
        const uint64_t began_ns = clock_ns();

        consume->closed = !cli_print(buffer_bytes(&consume->out)) || consume->closed;
        consume->progress_ns += clock_ns() - began_ns;
    }
    buffer_clear(&consume->out);
}

bool consume_stopped(const struct consume *consume)
{
    return consume->left == 0 || consume->failed || consume->closed || consume->interrupted;
}

bool consume_done(const struct consume *consume)
{
    if (consume_stopped(consume)) {
        return true;
    }
    if (consume->group != NULL && consume->partition_count == 0) {
        return consume->until_end; /* the others have them all, for now */
    }
    for (size_t i = 0; i < consume->partition_count; i++) {
        if (!consume->partitions[i].done) {
            return false;
        }
    }
    return true;
}

enum consumer_verdict consume_print(struct consume *consume, struct placed_record *placed)
{
    if (consume->left == 0) {
        return CONSUMER_ENOUGH;
    }
    if (!record_view_admit(&consume->view, placed)) {
        return CONSUMER_MORE;
    }
    if (consume->sink != NULL) {
        consume->sink(consume->sink_context, placed);
    } else if (consume->table != NULL) {
        consume->failed = !field_table_add(consume->table, placed) || consume->failed;
    } else if (consume->csv) {
        format_print_csv(&consume->csv_form, placed, &consume->out);
    } else if (consume->json) {
        format_print_json(placed, &consume->out);
    } else {
        format_print(&consume->format, placed, &consume->out);
    }
    if (consume->out.size >= OUT_SIZE) {
        consume_flush(consume);
    }
    consume->printed++;
    consume->left -= consume->left != INT64_MAX;
    return consume->left == 0 || consume->closed || consume->failed ? CONSUMER_ENOUGH : CONSUMER_MORE;
}

static bool is_in_time_range(const struct positions *positions, int64_t timestamp)
{
    return (positions->since_ms == 0 || timestamp >= positions->since_ms) &&
           (!positions->has_until || timestamp < positions->stop.value);
}

static enum consumer_verdict print_record(void *context, const struct batch_header *batch, const struct record *record)
{
    const struct fetch_call *fetch = context;
    struct consume *consume = fetch->consume;
    struct placed_record placed = {
        .topic = consume->routes.topic,
        .partition = fetch->current->index,
        .append_time = batch->timestamp_type == TIMESTAMP_LOG_APPEND_TIME,
        .compression = batch->compression,
        .leader_id = fetch->leader_id,
        .outcome = consume->consumer.outcome,
        .record = record,
    };

    /* This transaction has ended, but its marker is not in the response. */
    if (placed.outcome == OUTCOME_OPEN && record->offset < fetch->stable_end) {
        fetch->current->offset = record->offset;
        fetch->current->needs_aborted = true;
        return CONSUMER_ENOUGH;
    }
    if (!is_in_time_range(consume->positions, record->timestamp)) {
        return CONSUMER_MORE;
    }
    const enum consumer_verdict verdict = consume_print(consume, &placed);

    /* The record may match once its schema can be read, so the group must not commit an offset after it. */
    if (consume->group != NULL && consume->view.lacks_schema) {
        cli_error("cannot search %.*s-%d@%" PRId64 " without its schema; the group will continue at this record",
                  STRING_ARGS(placed.topic), placed.partition, record->offset);
        cli_hint("if the schema does not exist, give one with --schema, or read this record without a search");
        fetch->current->offset = record->offset;
        consume->failed = true;
        return CONSUMER_ENOUGH;
    }
    return fetch->current->paused ? CONSUMER_ENOUGH : verdict;
}

/* Retention and trimming delete what is about to be read; then the log goes on behind it. Apache Kafka's answer does
 * not say where, so that is asked. */
static void find_partition_again(struct consume *consume, struct consume_partition *partition)
{
    struct partition_offsets *rows = offsets_find(consume->session, &consume->routes, &partition->index, 1,
                                                  (struct offsets_options){.start = true, .end = true});
    const int64_t start = rows != NULL ? rows[partition->index].start : KAFKA_UNKNOWN;

    partition->lost = false;
    if (rows == NULL) {
        consume->failed = true;
    } else if (partition->followed && start > partition->offset) {
        cli_note("offsets %" PRId64 " to %" PRId64 " of %.*s-%d were deleted before they were read", partition->offset,
                 start - 1, STRING_ARGS(consume->routes.topic), partition->index);
        /* Before its first fetch, a read that began a moment later would have had the same result. */
        consume->deleted += partition->promised ? start - partition->offset : 0;
        partition->offset = start;
        partition->done = partition->offset >= partition->offset_stop;
    } else {
        cli_error("cannot read %.*s-%d from offset %" PRId64 ": its log begins at %" PRId64 " and ends before %" PRId64,
                  STRING_ARGS(consume->routes.topic), partition->index, partition->offset, start,
                  rows[partition->index].end);
        cli_hint("choose another position: --from beginning, end, or -10");
        consume->failed = true;
    }
    memory_free(rows);
}

void consume_find_lost(struct consume *consume)
{
    for (size_t i = 0; i < consume->partition_count && !consume->failed; i++) {
        if (consume->partitions[i].lost) {
            find_partition_again(consume, &consume->partitions[i]);
        }
    }
}

static void partition_failed(struct fetch_call *fetch, struct consume_partition *partition, int16_t code)
{
    struct consume *consume = fetch->consume;

    partition->code = code;
    if (code == ERROR_OFFSET_OUT_OF_RANGE) {
        partition->lost = true;
    } else if (kafka_error_retriable(code)) {
        partition->retry_ns = env_now_ns(consume->session->env) + RETRY_NS;
        consume->stale = true;
    } else if (!consume->failed || code != ERROR_TOPIC_AUTHORIZATION_FAILED) { /* one denial stands for the topic */
        cli_partition_error("read", consume->routes.topic, partition->index, fetch->server->name, code, STRING_NULL);
        consume->failed = true;
    }
}

static void complain_damage(struct fetch_call *fetch, const struct consume_partition *partition, enum status status)
{
    struct consume *consume = fetch->consume;

    cli_error("the batch at offset %" PRId64 " of %.*s-%d is damaged: %s, sent by %s", partition->offset,
              STRING_ARGS(consume->routes.topic), partition->index, status_text(status), fetch->server->name);
    cli_hint("have the nodes find and repair the damage: millrace log scrub --wait");
    consume->failed = true;
}

static void complain_held(struct consume *consume, const struct consume_partition *partition, bool by_transaction)
{
    cli_error("the output is incomplete: %s offsets %" PRId64 " to %" PRId64 " of %.*s-%d",
              by_transaction ? "an open transaction withholds" : "the leader no longer has", partition->offset,
              partition->offset_stop - 1, STRING_ARGS(consume->routes.topic), partition->index);
    cli_hint("%s", by_transaction ? "find it with millrace txn ls; wait longer with --timeout, or add --uncommitted"
                                  : "check the cluster: millrace status");
    consume->failed = true;
}

/* Without a note, a reader that waits behind an open transaction looks like one that has read everything. */
static void notice_held(struct consume *consume, struct consume_partition *partition, bool moved,
                        int64_t high_watermark)
{
    const uint64_t now_ns = env_now_ns(consume->session->env);
    const bool has_timeout = arguments_global(&consume->cli->arguments, "timeout") != NULL;
    const uint64_t patience_ns = has_timeout ? consume->cli->timeout_ms * NS_PER_MS : HELD_MAX_NS;
    const bool by_transaction = partition->offset < high_watermark;

    if (moved || partition->held_ns == 0) {
        partition->held_ns = now_ns;
        partition->held_told = false;
    } else if (consume->until_end && now_ns - partition->held_ns >= patience_ns) {
        complain_held(consume, partition, by_transaction);
    } else if (by_transaction && !partition->held_told && now_ns - partition->held_ns >= HELD_TOLD_NS) {
        partition->held_told = true;
        cli_note("waiting for an open transaction, which withholds offsets %" PRId64 " to %" PRId64 " of %.*s-%d",
                 partition->offset, high_watermark - 1, STRING_ARGS(consume->routes.topic), partition->index);
        cli_hint("find it with millrace txn ls, or read on with --uncommitted");
    }
}

static void partition_fetched(struct fetch_call *fetch, struct consume_partition *partition,
                              const struct fetch_response_responses_partitions *answer)
{
    struct consume *consume = fetch->consume;
    const bool committed = consume->properties.read_committed && answer->last_stable_offset >= 0;
    const struct bytes records = {answer->records.data, answer->records.size};
    /* A group may have committed an offset after the stop, and must not move back. */
    struct consumer_limits limits = {.check_crcs = consume->properties.check_crcs,
                                     .offset_stop = int64_max(partition->offset_stop, partition->offset),
                                     .keep_aborted = !consume->properties.read_committed};
    const int64_t before = partition->offset;

    partition->needs_aborted = partition->needs_aborted && !fetch->committed;
    partition->followed = true;
    partition->promised = true;
    partition->code = ERROR_NONE;
    limits.aborted = fetch->committed ? kafka_fetch_aborted(answer, &limits.aborted_count) : NULL;
    fetch->current = partition;
    fetch->stable_end = answer->last_stable_offset;
    const enum status status =
        consumer_read(&consume->consumer, records, &limits, &partition->offset, print_record, fetch);

    memory_free(limits.aborted);
    if (status != STATUS_OK) {
        complain_damage(fetch, partition, status);
        return;
    }
    const int64_t end = committed ? answer->last_stable_offset : answer->high_watermark;

    partition->done = partition->offset >= partition->offset_stop;
    partition->caught_up = partition->offset >= end;
    if (!partition->done && partition->caught_up && (consume->until_end || end < answer->high_watermark)) {
        notice_held(consume, partition, partition->offset != before, answer->high_watermark);
    } else {
        partition->held_ns = 0;
    }
}

void consume_index_partitions(struct consume *consume)
{
    memory_free(consume->by_index);
    consume->index_count = (size_t)consume->routes.partition_count;
    consume->by_index = memory_alloc_zero(consume->index_count + 1, sizeof(struct consume_partition *));
    for (size_t i = 0; i < consume->partition_count; i++) {
        consume->by_index[consume->partitions[i].index] = &consume->partitions[i];
    }
}

struct consume_partition *consume_find_partition(const struct consume *consume, int32_t index)
{
    return index >= 0 && (size_t)index < consume->index_count ? consume->by_index[index] : NULL;
}

static void take_answer(struct fetch_call *fetch, const struct fetch_response *body)
{
    struct consume *consume = fetch->consume;
    const uint64_t received_ns = env_now_ns(consume->session->env);
    const uint64_t began_ns = clock_ns();

    record_view_refresh(&consume->view);
    for (int32_t t = 0; t < body->responses_count; t++) {
        for (int32_t p = 0; p < body->responses[t].partitions_count && !consume_stopped(consume); p++) {
            const struct fetch_response_responses_partitions *answer = &body->responses[t].partitions[p];
            struct consume_partition *partition = consume_find_partition(consume, answer->partition_index);

            if (partition == NULL || partition->fetch != fetch) {
                continue;
            }
            if (answer->error_code != ERROR_NONE) {
                partition_failed(fetch, partition, answer->error_code);
            } else {
                partition_fetched(fetch, partition, answer);
                /* The leaders are not to blame for the time that looking up schemas has taken. */
                const uint64_t now_ns = received_ns + (clock_ns() - began_ns);

                consume->progress_ns = now_ns > consume->progress_ns ? now_ns : consume->progress_ns;
            }
        }
    }
}

static void fetch_done(struct rpc_call *call)
{
    struct fetch_call *fetch = CONTAINER_OF(call, struct fetch_call, call);
    struct consume *consume = fetch->consume;

    server_observe(fetch->server, call, fetch->sent_ns);
    fetch->next = consume->answered;
    consume->answered = fetch;
    consume->woken = true;
    env_stop(consume->session->env);
}

void consume_take_responses(struct consume *consume)
{
    for (struct fetch_call *fetch; (fetch = consume->answered) != NULL;) {
        const struct fetch_response *body = fetch->call.response;

        consume->answered = fetch->next;
        if (consume->session != NULL && fetch->call.status == STATUS_OK && body->error_code == ERROR_NONE) {
            take_answer(fetch, body);
        } else {
            consume->stale = true;
        }
        for (size_t i = 0; i < consume->partition_count; i++) {
            if (consume->partitions[i].fetch == fetch) {
                consume->partitions[i].fetch = NULL;
            }
        }
        consume_flush(consume);
        rpc_call_deinit(&fetch->call);
        memory_free(fetch);
    }
}

static bool partition_wanted(const struct consume *consume, const struct consume_partition *partition,
                             int32_t leader_id)
{
    return partition->placed && !partition->done && !partition->lost && !partition->paused &&
           partition->fetch == NULL && consume->routes.leaders[partition->index] == leader_id &&
           partition->retry_ns <= env_now_ns(consume->session->env);
}

static void send_fetch(struct consume *consume, int32_t leader_id, struct server *server)
{
    const struct routes *routes = &consume->routes;
    struct fetch_call *fetch = memory_alloc_zero(1, sizeof(*fetch));
    const uint32_t timeout_ms =
        (uint32_t)consume->properties.request_timeout_ms + (uint32_t)consume->properties.fetch_max_wait_ms;
    struct arena arena;
    size_t count = 0;
    bool waits = true; /* a partition that has records to give, or is about to end, must not wait for the others */

    arena_init(&arena, SIZE_MAX / 2);
    struct kafka_position *positions = arena_need(&arena, consume->partition_count, sizeof(*positions));

    for (size_t i = 0; i < consume->partition_count; i++) {
        struct consume_partition *partition = &consume->partitions[i];

        if (partition_wanted(consume, partition, leader_id)) {
            positions[count++] = (struct kafka_position){
                routes->topic, routes->topic_id, partition->index, partition->offset, .has_epochs = true,
                .leader_epoch = routes->leader_epochs[partition->index], .last_epoch = -1};
            partition->fetch = fetch;
            waits = waits && (!consume->until_end || partition->held_ns != 0);
            fetch->committed = fetch->committed || consume->properties.read_committed || partition->needs_aborted;
        }
    }
    const struct kafka_fetch_options options = {
        .bytes = consume->properties.partition_max_bytes,
        .total_bytes = consume->properties.fetch_max_bytes,
        .min_bytes = consume->properties.fetch_min_bytes,
        .wait_ms = waits ? consume->properties.fetch_max_wait_ms : 0,
        .read_committed = fetch->committed};

    fetch->consume = consume;
    fetch->server = server;
    fetch->leader_id = leader_id;
    fetch->sent_ns = env_now_ns(consume->session->env);
    rpc_call_init(&fetch->call, fetch_done, NULL);
    rpc_client_call(server->peer->channel.client, &fetch->call, API_FETCH, server_version(server, API_FETCH),
                    kafka_fetch_call(&arena, positions, count, options).request, timeout_ms);
    arena_deinit(&arena);
}

static bool leader_busy(const struct consume *consume, int32_t leader_id)
{
    for (size_t i = 0; i < consume->partition_count; i++) {
        if (consume->partitions[i].fetch != NULL && consume->partitions[i].fetch->leader_id == leader_id) {
            return true;
        }
    }
    return false;
}

static bool leader_wanted(const struct consume *consume, int32_t leader_id)
{
    for (size_t i = 0; i < consume->partition_count; i++) {
        if (partition_wanted(consume, &consume->partitions[i], leader_id)) {
            return true;
        }
    }
    return false;
}

static void watch_fetches(const struct consume *consume)
{
    const uint64_t wait_ns = (uint64_t)consume->properties.fetch_max_wait_ms * NS_PER_MS;

    for (size_t i = 0; i < consume->partition_count; i++) {
        if (consume->partitions[i].fetch != NULL) {
            node_watch_await(consume->session->watch, consume->partitions[i].fetch->sent_ns + wait_ns);
        }
    }
}

void consume_fetch(struct consume *consume)
{
    watch_fetches(consume);
    for (size_t i = 0; i < consume->routes.node_count; i++) {
        const int32_t leader_id = consume->routes.nodes[i].id;

        if (!leader_wanted(consume, leader_id) || leader_busy(consume, leader_id)) {
            continue;
        }
        struct server *server = consume->routes.nodes[i].server;
        const enum status status = kafka_server_connect(server->peer);

        if (status == STATUS_OK && server_version(server, API_FETCH) < 0) {
            server_complain_missing(server, "read the topic", API_FETCH);
            consume->failed = true;
            return;
        }
        if (status == STATUS_OK) {
            send_fetch(consume, leader_id, server);
        } else if (status != STATUS_BUSY) {
            consume->stale = true;
        }
    }
}
