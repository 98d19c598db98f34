/* See offsets.h. A request may name a partition only once, so a query runs in stages. Each stage takes rounds of
 * requests until all partitions have an answer or the patience has run out. */
#include "common/client/offsets.h"

#include "common/base/memory.h"
#include "common/base/threshold.h"
#include "common/batch/consumer.h"
#include "common/client/fetch.h"
#include "common/wire/error.h"
#include "wire/list_offsets.h"
#include "wire/metadata.h"

#include <stdlib.h>

#define REQUEST_PARTITIONS THRESHOLD("lag.partitions_per_request", 2000, 1, 3)
/* The times that one request asks for with each partition. */
#define REQUEST_TIMES ((size_t)THRESHOLD("lag.times_per_request", 64, 1, 2))
#define EXACT_TIMES_MAX 64
/* The requests that may be spent on passing markers and aborted batches, for one time. */
#define FETCHES_MAX 32
/* Bounds the memory: each response has one batch. */
#define FETCHES_AT_ONCE 16
#define TIME_LATEST (-1)
#define TIME_EARLIEST (-2)

/* The start comes before the end, so that it cannot be above it. */
enum { STAGE_START, STAGE_BY_TIME, STAGE_END, STAGE_MORE_TIMES, STAGE_FETCH };

struct offsets_request {
    struct kafka_call call;
    struct list link;
    struct offsets_query *query;
    struct buffer asked; /* pointers to the partitions, in their order */
    struct arena arena;
    /* Of a Fetch. */
    const struct partition_offsets *partition;
    int64_t *time;
    int64_t position;
    int fetches;
};

static void query_step(void *context);

static struct partition_offsets **request_partitions(const struct offsets_request *request, size_t *count)
{
    *count = request->asked.size / sizeof(struct partition_offsets *);
    return (struct partition_offsets **)(void *)request->asked.data;
}

static struct offsets_request *request_create(struct offsets_query *query, struct kafka_server *server, int16_t key,
                                              void (*done)(struct kafka_call *call))
{
    struct offsets_request *request = memory_alloc_zero(1, sizeof(*request));

    request->query = query;
    request->call = (struct kafka_call){.route.kind = server != NULL ? KAFKA_TO_SERVER : KAFKA_TO_ANY_NODE,
                                        .route.server = server,
                                        .key = key,
                                        .version_max = INT16_MAX,
                                        .timeout_ms = query->options.timeout_ms,
                                        .done = done,
                                        .context = request};
    buffer_init(&request->asked);
    arena_init(&request->arena, SIZE_MAX / 2);
    list_prepend(&query->requests, &request->link);
    return request;
}

static void request_free(struct offsets_request *request)
{
    list_remove(&request->link);
    kafka_call_deinit(&request->call);
    buffer_deinit(&request->asked);
    arena_deinit(&request->arena);
    memory_free(request);
}

/* The last response of a round schedules the next step. */
static void request_finish(struct offsets_request *request)
{
    struct offsets_query *query = request->query;

    request_free(request);
    if (list_empty(&query->requests)) {
        env_timer_start(query->client->env, &query->timer, 0);
    }
}

static bool partition_is_due(const struct offsets_query *query, const struct partition_offsets *partition)
{
    return !partition->answered && (query->stage != STAGE_MORE_TIMES || partition->time_count > query->times_done);
}

/* --- Metadata --- */

static void refresh_done(struct kafka_call *call)
{
    struct offsets_request *request = call->context;

    if (request->query->backoff_ns > 0 && call->server != NULL) {
        kafka_server_demote(call->server);
    }
    request_finish(request);
}

/* Asks about the topics that have a due partition without a leader or with an error. False if there is none. */
static bool refresh_start(struct offsets_query *query)
{
    struct offsets_request *request = request_create(query, NULL, API_METADATA, refresh_done);
    struct metadata_request *body = arena_need(&request->arena, 1, sizeof(*body));

    body->topics = arena_need(&request->arena, query->count + 1, sizeof(*body->topics));
    for (size_t i = 0; i < query->count; i++) {
        const struct partition_offsets *partition = &query->partitions[i];

        if (partition_is_due(query, partition) &&
            (partition->error != ERROR_NONE ||
             kafka_leader(query->client, partition->topic, partition->partition) == NULL) &&
            (body->topics_count == 0 || !string_equal(body->topics[body->topics_count - 1].name, partition->topic))) {
            body->topics[body->topics_count++].name = partition->topic;
        }
    }
    if (body->topics_count == 0) {
        request_free(request);
        return false;
    }
    request->call.request = body;
    request->call.version_min = METADATA_REQUEST_VERSION_MIN;
    kafka_call_start(query->client, &request->call);
    return true;
}

/* --- ListOffsets --- */

static size_t times_to_ask(const struct offsets_query *query, const struct partition_offsets *partition)
{
    const size_t left = query->stage >= STAGE_END ? partition->time_count - query->times_done : 0;

    return left < REQUEST_TIMES ? left : REQUEST_TIMES;
}

static void take_row(const struct offsets_query *query, struct partition_offsets *partition,
                     const struct list_offsets_response_topics_partitions *row)
{
    for (size_t i = 0; i < times_to_ask(query, partition); i++) {
        const size_t at = query->times_done + i;
        const int64_t time = i < (size_t)row->read_times_count ? row->read_times[i] : KAFKA_UNKNOWN;

        if (time >= 0) {
            partition->times[at] = time;
        } else if (time == KAFKA_NO_RECORD || partition->read_from[at] >= row->offset) {
            partition->times[at] = KAFKA_NO_RECORD;
        }
    }
    if (query->stage == STAGE_START) {
        partition->start = row->offset;
    } else if (query->stage == STAGE_BY_TIME) {
        partition->at_time = row->offset >= 0 ? row->offset : KAFKA_NO_RECORD;
        if (query->options.by_age && row->appended_offset >= 0 &&
            (row->offset < 0 || row->appended_offset < row->offset)) {
            partition->at_time = row->appended_offset;
        }
    } else if (query->stage == STAGE_END) {
        partition->end = row->offset;
        partition->end_epoch = row->leader_epoch;
    }
    partition->answered = true;
}

int partition_order(struct string topic, int32_t partition, struct string other_topic, int32_t other_partition)
{
    const int order = string_compare(topic, other_topic);

    return order != 0 ? order : (partition > other_partition) - (partition < other_partition);
}

int partition_offsets_compare(const void *a, const void *b)
{
    const struct partition_offsets *x = a;
    const struct partition_offsets *y = b;

    return partition_order(x->topic, x->partition, y->topic, y->partition);
}

static int compare_partitions(const void *key, const void *element)
{
    return partition_offsets_compare(key, *(struct partition_offsets *const *)element);
}

static void list_done(struct kafka_call *call)
{
    const struct list_offsets_response *response = call->response;
    struct offsets_request *request = call->context;
    size_t count;
    struct partition_offsets **asked = request_partitions(request, &count);

    for (size_t i = 0; i < count; i++) {
        asked[i]->error = (int16_t)(response != NULL ? ERROR_UNKNOWN_SERVER_ERROR : kafka_call_error(call));
    }
    for (int32_t i = 0; response != NULL && i < response->topics_count; i++) {
        for (int32_t j = 0; j < response->topics[i].partitions_count; j++) {
            const struct list_offsets_response_topics_partitions *row = &response->topics[i].partitions[j];
            const struct partition_offsets key = {.topic = response->topics[i].name, .partition = row->partition_index};
            struct partition_offsets **found = (struct partition_offsets **)bsearch(
                &key, (const void *)asked, count, sizeof(struct partition_offsets *), compare_partitions);

            if (found == NULL) {
                continue;
            }
            (*found)->error = row->error_code;
            if (row->error_code == ERROR_NONE) {
                take_row(request->query, *found, row);
            }
        }
    }
    request_finish(request);
}

static void list_send(struct offsets_request *request)
{
    const struct offsets_query *query = request->query;
    const int64_t end_or_time = query->stage == STAGE_BY_TIME ? query->options.time_ms : TIME_LATEST;
    size_t count;
    struct partition_offsets **asked = request_partitions(request, &count);
    struct list_offsets_request_topics_partitions *rows = arena_need(&request->arena, count, sizeof(*rows));
    struct list_offsets_request *body = arena_need(&request->arena, 1, sizeof(*body));

    body->replica_id = -1;
    body->isolation_level = (int8_t)query->options.read_committed;
    body->timeout_ms = (int32_t)query->options.timeout_ms;
    body->topics = arena_need(&request->arena, count, sizeof(*body->topics));
    for (size_t i = 0; i < count; i++) {
        if (i == 0 || !string_equal(asked[i]->topic, asked[i - 1]->topic)) {
            body->topics[body->topics_count++] =
                (struct list_offsets_request_topics){.name = asked[i]->topic, .partitions = &rows[i]};
        }
        body->topics[body->topics_count - 1].partitions_count++;
        list_offsets_request_topics_partitions_init(&rows[i]);
        rows[i].partition_index = asked[i]->partition;
        rows[i].timestamp = query->stage == STAGE_START ? TIME_EARLIEST : end_or_time;
        rows[i].read_from_count = (int32_t)times_to_ask(query, asked[i]);
        rows[i].read_from = rows[i].read_from_count > 0 ? asked[i]->read_from + query->times_done : NULL;
    }
    request->call.request = body;
    request->call.version_min = query->options.read_committed ? 2 : 1;
    kafka_call_start(query->client, &request->call);
}

/* The leader's newest request if it has room, or else a new one. */
static struct offsets_request *list_request_for(struct offsets_query *query, struct kafka_server *leader)
{
    LIST_EACH(link, &query->requests)
    {
        struct offsets_request *request = LIST_ENTRY(link, struct offsets_request, link);

        if (request->call.route.server == leader &&
            request->asked.size < (size_t)REQUEST_PARTITIONS * sizeof(struct partition_offsets *)) {
            return request;
        }
    }
    return request_create(query, leader, API_LIST_OFFSETS, list_done);
}

static void list_start(struct offsets_query *query)
{
    for (size_t i = 0; i < query->count; i++) {
        struct partition_offsets *partition = &query->partitions[i];

        if (!partition_is_due(query, partition)) {
            continue;
        }
        partition->leader = kafka_leader(query->client, partition->topic, partition->partition);
        if (partition->leader == NULL) {
            partition->error = metadata_cache_error(&query->client->metadata, partition->topic, partition->partition);
        } else {
            buffer_append(&list_request_for(query, partition->leader)->asked, (const void *)&partition,
                          sizeof(struct partition_offsets *));
        }
    }
    LIST_EACH(link, &query->requests)
    {
        list_send(LIST_ENTRY(link, struct offsets_request, link));
    }
}

/* --- Fetch --- */

static void fetch_send(struct offsets_request *request, bool read_committed)
{
    const struct kafka_position from = {
        .topic = request->partition->topic, .partition = request->partition->partition, .offset = request->position};
    const struct kafka_call call = kafka_fetch_call(
        &request->arena, &from, 1, (struct kafka_fetch_options){.bytes = 1, .read_committed = read_committed});

    request->fetches++;
    kafka_call_deinit(&request->call);
    request->call.request = call.request;
    request->call.version_max = call.version_max;
    kafka_call_start(request->query->client, &request->call);
}

static enum consumer_verdict take_time(void *context, const struct batch_header *batch, const struct record *record)
{
    (void)batch;
    *(int64_t *)context = record->timestamp >= 0 ? record->timestamp : KAFKA_UNKNOWN;
    return CONSUMER_ENOUGH;
}

/* Returns the time of the first record, or KAFKA_NO_RECORD, and advances the request's position. */
static int64_t fetch_read(struct offsets_request *request, const struct fetch_response_responses_partitions *row)
{
    struct consumer_limits limits = {.offset_stop = INT64_MAX};
    int64_t time = KAFKA_NO_RECORD;
    struct consumer consumer;

    limits.aborted = kafka_fetch_aborted(row, &limits.aborted_count);
    consumer_init(&consumer);
    if (consumer_read(&consumer, bytes_of(row->records.data, row->records.size), &limits, &request->position, take_time,
                      &time) != STATUS_OK) {
        time = KAFKA_UNKNOWN;
    }
    consumer_deinit(&consumer);
    memory_free(limits.aborted);
    return time;
}

/* A Fetch that fails leaves the time that the leader gave with ListOffsets. */
static void fetch_done(struct kafka_call *call)
{
    const struct fetch_response *response = call->response;
    struct offsets_request *request = call->context;
    struct offsets_query *query = request->query;
    const struct partition_offsets *partition = request->partition;
    const int64_t from = request->position;

    if (response != NULL && response->responses_count == 1 && response->responses->partitions_count == 1 &&
        response->responses->partitions->error_code == ERROR_NONE) {
        const struct fetch_response_responses_partitions *row = response->responses->partitions;
        const bool committed = ((const struct fetch_request *)call->request)->isolation_level == 1;
        const int64_t time = fetch_read(request, row);
        /* The records of an open transaction are unread too, but only an uncommitted read returns them. */
        const bool open = request->position >= row->last_stable_offset;

        if (time >= 0 || (time == KAFKA_NO_RECORD && request->position >= partition->end)) {
            *request->time = time;
        } else if (time == KAFKA_NO_RECORD && request->fetches < FETCHES_MAX && call->throttle_ms == 0 &&
                   (request->position > from || (open && committed))) {
            fetch_send(request, !open);
            return;
        }
    }
    /* A user who is over the fetch quota would wait for each further record, and get none. */
    if (call->throttle_ms > 0) {
        query->fetch_partition = query->count;
    }
    request_finish(request);
}

/* Starts a round of fetches; false if none is left. The first goes alone, in case the user is over the fetch quota. */
static bool fetch_start(struct offsets_query *query)
{
    const size_t until = query->fetched == 0 ? 1 : query->fetched + FETCHES_AT_ONCE;

    for (; query->options.fetch && query->fetch_partition < query->count; query->fetch_partition++) {
        const struct partition_offsets *partition = &query->partitions[query->fetch_partition];

        for (; partition->end >= 0 && query->fetch_time < partition->time_count; query->fetch_time++) {
            const int64_t offset = partition->read_from[query->fetch_time];
            const int64_t time = partition->times[query->fetch_time];

            if (query->fetched == until) {
                return true;
            }
            if ((time == KAFKA_UNKNOWN || (time >= 0 && query->times_total <= EXACT_TIMES_MAX)) &&
                partition->start < partition->end && partition->leader != NULL &&
                kafka_server_connect(partition->leader) == STATUS_OK) {
                struct offsets_request *request = request_create(query, partition->leader, API_FETCH, fetch_done);

                request->position = offset > partition->start ? offset : partition->start;
                request->partition = partition;
                request->time = &partition->times[query->fetch_time];
                query->fetched++;
                fetch_send(request, true);
            }
        }
        query->fetch_time = 0;
    }
    return !list_empty(&query->requests);
}

/* --- stages --- */

static bool stage_is_wanted(const struct offsets_query *query)
{
    const bool wanted[] = {query->options.start, query->options.by_time, query->options.end,
                           query->times_done < query->times_max, true};

    return wanted[query->stage];
}

/* A partition that has failed is not asked again, so that a slow leader costs one timeout. */
static void stage_advance(struct offsets_query *query)
{
    if (query->stage >= STAGE_END) {
        query->times_done += REQUEST_TIMES;
    }
    query->stage += query->stage == STAGE_MORE_TIMES ? 0 : 1;
    while (!stage_is_wanted(query)) {
        query->stage++;
    }
    for (size_t i = 0; i < query->count; i++) {
        query->partitions[i].answered = query->partitions[i].error != ERROR_NONE;
    }
}

/* After a round: whether the stage needs another. Settles the partitions whose errors are permanent. */
static bool stage_needs_retry(const struct offsets_query *query)
{
    bool retry = false;

    for (size_t i = 0; i < query->count; i++) {
        struct partition_offsets *partition = &query->partitions[i];

        partition->answered = partition->answered || !kafka_error_retriable(partition->error);
        retry = retry || !partition->answered;
    }
    return retry && env_now_ns(query->client->env) < query->retry_until_ns;
}

static void query_round_ended(void *context)
{
    struct offsets_query *query = context;
    struct env *env = query->client->env;
    uint64_t delay_ns = 0;

    if (stage_needs_retry(query)) {
        delay_ns = kafka_take_backoff(env, &query->backoff_ns);
    } else {
        stage_advance(query);
    }
    env_timer_init(&query->timer, query_step, query);
    env_timer_start(env, &query->timer, delay_ns);
}

static void query_step(void *context)
{
    struct offsets_query *query = context;

    if (query->stage == STAGE_FETCH) {
        if (!fetch_start(query)) {
            query->client = NULL;
            query->done(query->context);
        }
        return;
    }
    query->refreshed = !query->refreshed && query->client->options.directory == NULL && refresh_start(query);
    if (query->refreshed) {
        return;
    }
    env_timer_init(&query->timer, query_round_ended, query);
    list_start(query);
    if (list_empty(&query->requests)) {
        env_timer_start(query->client->env, &query->timer, 0);
    }
}

void offsets_query_start(struct kafka_client *client, struct offsets_query *query)
{
    *query = (struct offsets_query){
        .options = query->options,
        .partitions = query->partitions,
        .count = query->count,
        .done = query->done,
        .context = query->context,
        .client = client,
        .retry_until_ns = env_now_ns(client->env) + (query->options.patience_ms * NS_PER_MS)};
    for (size_t i = 0; i < query->count; i++) {
        struct partition_offsets *partition = &query->partitions[i];

        partition->start = partition->end = partition->at_time = KAFKA_UNKNOWN;
        partition->error = ERROR_NONE;
        partition->end_epoch = -1;
        partition->leader = NULL;
        partition->answered = false;
        for (size_t j = 0; j < partition->time_count; j++) {
            partition->times[j] = KAFKA_UNKNOWN;
        }
        query->times_total += partition->time_count;
        query->times_max = partition->time_count > query->times_max ? partition->time_count : query->times_max;
    }
    while (!stage_is_wanted(query)) {
        query->stage++;
    }
    list_init(&query->requests);
    env_timer_init(&query->timer, query_step, query);
    env_timer_start(client->env, &query->timer, 0);
}

void offsets_query_cancel(struct offsets_query *query)
{
    if (query->client == NULL) {
        return;
    }
    for (struct list *link; (link = list_take_first(&query->requests)) != NULL;) {
        request_free(LIST_ENTRY(link, struct offsets_request, link));
    }
    env_timer_stop(query->client->env, &query->timer);
    query->client = NULL;
}
