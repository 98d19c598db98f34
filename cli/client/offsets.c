/* See offsets.h. */
#include "cli/client/offsets.h"

#include "common/base/memory.h"
#include "common/client/fetch.h"
#include "common/wire/error.h"

#include <stdlib.h>

void offsets_measure(struct session *session, struct lag_query query)
{
    struct session_flag done = {.env = session->env};

    query.options.timeout_ms = session->cli->timeout_ms;
    query.done = session_flag_set;
    query.context = &done;
    lag_query_start(session_client(session), &query);
    (void)session_await(session, &done.set);
    lag_query_cancel(&query);
}

void offsets_complain(struct string topic, int32_t partition, struct kafka_server *leader, int16_t code)
{
    cli_partition_error("find offsets of", topic, partition, leader != NULL ? server_of(leader)->name : "the metadata",
                        code, STRING_NULL);
}

/* False if it was interrupted. */
static bool run_query(struct session *session, struct offsets_options options, struct partition_offsets *rows,
                      size_t count)
{
    struct session_flag done = {.env = session->env};
    struct offsets_query query = {
        .options = options, .partitions = rows, .count = count, .done = session_flag_set, .context = &done};

    query.options.timeout_ms = options.timeout_ms > 0 ? options.timeout_ms : session->cli->timeout_ms;
    offsets_query_start(session_client(session), &query);
    (void)session_await(session, &done.set);
    offsets_query_cancel(&query);
    return done.set;
}

static void runner_offsets(void *session, struct offsets_options options, struct partition_offsets *rows, size_t count)
{
    (void)run_query(session, options, rows, count);
}

static void runner_call(void *context, struct kafka_call *calls, size_t count)
{
    struct session *session = context;

    for (size_t i = 0; i < count; i++) {
        struct kafka_route *route = &calls[i].route;
        struct reply reply;

        if (route->kind == KAFKA_TO_SERVER) {
            route->server = kafka_server_of(&session->client, route->id, false);
        }
        if (route->kind == KAFKA_TO_SERVER && route->server == NULL) {
            calls[i].status = STATUS_UNREACHABLE;
            continue;
        }
        (void)session_call(session, calls[i], &reply);
        calls[i] = reply.call; /* it has ended, so its address is no longer in use */
    }
}

struct kafka_runner session_runner(struct session *session)
{
    return (struct kafka_runner){runner_call, runner_offsets, session};
}

/* Asks about the partitions of `table` that have a topic. */
static void fill(struct session *session, struct partition_offsets *table, int32_t size, struct offsets_options options)
{
    struct partition_offsets *rows = memory_alloc_zero((size_t)size + 1, sizeof(*rows));
    size_t count = 0;

    for (int32_t i = 0; i < size; i++) {
        table[i].partition = i;
        table[i].start = table[i].end = table[i].at_time = KAFKA_UNKNOWN;
        if (table[i].topic.data != NULL) {
            rows[count++] = table[i];
        }
    }
    const bool done = run_query(session, options, rows, count);

    for (size_t i = 0; i < count; i++) {
        table[rows[i].partition] = rows[i];
        if (!done && rows[i].error == ERROR_NONE) {
            table[rows[i].partition].error = ERROR_REQUEST_TIMED_OUT;
        }
    }
    memory_free(rows);
}

struct partition_offsets *offsets_find_now(struct session *session, const struct routes *routes,
                                           struct offsets_options options)
{
    struct partition_offsets *table = memory_alloc_zero((size_t)routes->partition_count + 1, sizeof(*table));

    for (int32_t i = 0; i < routes->partition_count; i++) {
        table[i].topic = routes->leaders[i] >= 0 ? routes->topic : STRING_NULL;
    }
    options.patience_ms = OFFSETS_BRIEFLY_MS;
    fill(session, table, routes->partition_count, options);
    return table;
}

struct partition_offsets *offsets_find_of_topics(struct session *session, const struct metadata_response_topics *topics,
                                                 int32_t topic_count, size_t *count)
{
    const struct offsets_options options = {.start = true, .end = true, .patience_ms = OFFSETS_BRIEFLY_MS};
    struct buffer rows = {0};

    for (const struct metadata_response_topics *topic = topics; topic < topics + topic_count; topic++) {
        for (int32_t i = 0; i < topic->partitions_count && topic->name.data != NULL; i++) {
            const struct partition_offsets row = {.topic = topic->name,
                                                  .partition = topic->partitions[i].partition_index,
                                                  .start = KAFKA_UNKNOWN,
                                                  .end = KAFKA_UNKNOWN};

            buffer_append(&rows, &row, topic->partitions[i].leader_id >= 0 ? sizeof(row) : 0);
        }
    }
    struct partition_offsets *table = (void *)rows.data;
    const size_t all = rows.size / sizeof(*table);

    *count = 0;
    if (all > 0) {
        qsort(table, all, sizeof(*table), partition_offsets_compare);
        /* A topic may be named twice. */
        for (size_t i = 0; i < all; i++) {
            if (*count == 0 || partition_offsets_compare(&table[*count - 1], &table[i]) != 0) {
                table[(*count)++] = table[i];
            }
        }
        (void)run_query(session, options, table, *count);
    }
    return table;
}

struct partition_offsets *offsets_find(struct session *session, struct routes *routes, const int32_t *partitions,
                                       size_t count, struct offsets_options options)
{
    struct partition_offsets *table = memory_alloc_zero((size_t)routes->partition_count + 1, sizeof(*table));
    bool moved = false;
    int16_t code;

    for (size_t i = 0; i < (partitions != NULL ? count : (size_t)routes->partition_count); i++) {
        table[partitions != NULL ? (size_t)partitions[i] : i].topic = routes->topic;
    }
    options.patience_ms = session->cli->timeout_ms;
    fill(session, table, routes->partition_count, options);
    for (int32_t i = 0; i < routes->partition_count; i++) {
        if (table[i].error != ERROR_NONE) {
            offsets_complain(routes->topic, i, table[i].leader, table[i].error);
            memory_free(table);
            return NULL;
        }
        moved = moved || (table[i].leader != NULL && table[i].leader->id != routes->leaders[i]);
    }
    if (moved) {
        (void)!routes_refresh(session, routes, &code);
    }
    return table;
}

void offsets_read_record(struct server *leader, struct string topic_name, int32_t partition, int64_t offset,
                         consumer_emit emit, void *context)
{
    const struct kafka_runner runner = session_runner(leader->session);
    const struct kafka_position from = {.topic = topic_name, .partition = partition, .offset = offset};
    const struct consumer_limits limits = {.offset_stop = INT64_MAX};
    struct kafka_fetch fetch;
    struct consumer consumer;

    consumer_init(&consumer);
    if (kafka_fetch_run(&fetch, &runner, from, (struct kafka_fetch_options){.bytes = 1}) == ERROR_NONE) {
        (void)!consumer_read(&consumer, fetch.records, &limits, &offset, emit, context);
    }
    consumer_deinit(&consumer);
    kafka_fetch_deinit(&fetch);
}
