/* The survey's groups and transactions; see survey.h. */
#include "common/base/integers.h"
#include "common/wire/error.h"
#include "controller/console/sample/clock.h"
#include "controller/console/sample/positions.h"
#include "controller/console/sample/survey.h"
#include "wire/consumer_group_describe.h"
#include "wire/describe_groups.h"
#include "wire/describe_transactions.h"
#include "wire/list_groups.h"
#include "wire/list_transactions.h"
#include "wire/streams_group_describe.h"

#define LIST_GROUPS_VERSION 5
/* Bounds a survey's memory. Further groups have an unknown lag, and their list is marked as incomplete. */
#define POSITIONS_MAX 500000

static bool is_rebalancing(struct string state)
{
    return string_is(state, "PreparingRebalance") || string_is(state, "CompletingRebalance") ||
           string_is(state, "Assigning") || string_is(state, "Reconciling");
}

static const struct group_type {
    const char *name;
    int16_t describe_key;
    int16_t describe_version;
} GROUP_TYPES[] = {{"classic", API_DESCRIBE_GROUPS, 6},
                   {"consumer", API_CONSUMER_GROUP_DESCRIBE, 0},
                   {"streams", API_STREAMS_GROUP_DESCRIBE, 0},
                   {GROUP_TYPE_SHARE, API_SHARE_GROUP_DESCRIBE, 1}};

/* Without the description, partitions that have no commit would be missing from the sums, so nothing is appended. */
static void fetch_batch(struct link *link, const struct group_type *type, struct group_batch *batch,
                        struct buffer *positions)
{
    struct string ids[NAMES_PER_REQUEST];
    const struct describe_groups_request classic = {.groups = ids, .groups_count = batch->count};
    const struct consumer_group_describe_request consumer = {.group_ids = ids, .group_ids_count = batch->count};
    const struct streams_group_describe_request streams = {.group_ids = ids, .group_ids_count = batch->count};
    const void *const requests[ARRAY_COUNT(GROUP_TYPES)] = {&classic, &consumer, &streams, NULL};
    bool has_members = false;

    for (int32_t i = 0; i < batch->count; i++) {
        ids[i] = batch->groups[i].id;
        has_members = has_members || !string_is(batch->groups[i].state, "Empty");
    }
    if (!has_members || requests[type - GROUP_TYPES] == NULL) {
        call_release(positions_fetch(link, batch, positions));
        return;
    }
    struct call *described = link_add(link, node_server((int32_t)batch->groups->coordinator), type->describe_key,
                                      type->describe_version, requests[type - GROUP_TYPES]);

    link_wait(link, SURVEY_TIMEOUT_MS);
    batch->description = described->response;
    if (batch->description != NULL) {
        call_release(positions_fetch(link, batch, positions));
    }
    call_release(described);
}

/* Adds a node's groups of one type to the table and appends their positions. A group whose positions are missing keeps
 * an unknown number of partitions. */
static void add_groups(struct survey *survey, struct link *link, const struct call *listing,
                       const struct group_type *type, struct buffer *positions)
{
    const struct list_groups_response *response = listing->response;
    struct arena *arena = &survey->dataset.arena;
    struct table *table = survey->groups;
    size_t at = table->count;

    for (int32_t i = 0; response != NULL && i < response->groups_count; i++) {
        const struct list_groups_response_groups *group = &response->groups[i];

        if (string_is(group->group_type, type->name)) {
            survey->rebalancing += is_rebalancing(group->group_state) ? 1 : 0;
            table_add(table, &(struct group_row){.id = arena_copy_string(arena, group->group_id),
                                                 .state = arena_copy_string(arena, group->group_state),
                                                 .type = arena_copy_string(arena, group->group_type),
                                                 .coordinator = listing->server.id});
            group_row_forget_offsets(table_row(table, table->count - 1));
        }
    }
    while (at < table->count && positions->size / sizeof(struct lag_position) < POSITIONS_MAX) {
        const size_t count = table->count - at < NAMES_PER_REQUEST ? table->count - at : NAMES_PER_REQUEST;
        struct group_batch batch = {table_row(table, at), (int32_t)count, type->describe_key,
                                    .timeout_ms = SURVEY_TIMEOUT_MS};

        fetch_batch(link, type, &batch, positions);
        at += count;
    }
}

static struct topic_sample *topic_of(const struct survey *survey, const struct lag_position *position)
{
    return &survey->topics[image_topic_lower_bound(survey->dataset.image, position->topic)];
}

/* `positions` are in the order of the groups. */
static void sum_groups(struct survey *survey, const struct lag_position *positions)
{
    for (size_t g = 0; g < survey->groups->count; g++) {
        struct group_row *group = table_row(survey->groups, g);
        struct lag_total total = {0};

        for (int64_t i = 0; i < group->partitions; i++) {
            lag_total_add(&total, positions[i].lag);
            if (i + 1 == group->partitions || !string_equal(positions[i].topic, positions[i + 1].topic)) {
                struct topic_sample *topic = topic_of(survey, &positions[i]);

                topic->max_lag = total.records > topic->max_lag ? total.records : topic->max_lag;
                total = (struct lag_total){0};
            }
        }
        if (group->partitions != UNKNOWN) {
            positions_sum(positions, (size_t)group->partitions, &survey->dataset.arena, group);
            positions += group->partitions;
        }
    }
}

/* The groups or transactions of a partition without a leader are in no node's list. */
static bool lacks_a_coordinator(const struct image *image, struct string topic_name)
{
    const struct topic_image *topic = image_topic_by_name(image, topic_name);
    struct partition_image partition;

    for (int32_t p = 0; topic != NULL && topic_image_partition(topic, p, &partition); p++) {
        if (partition.leader < 0) {
            return true;
        }
    }
    return false;
}

/* A topic's largest lag is unknown if a group, or the lag in one of its partitions, is missing. */
static void mark_gaps(struct survey *survey, const struct lag_position *positions, size_t count)
{
    struct table *groups = survey->groups;

    groups->incomplete = groups->incomplete || lacks_a_coordinator(survey->dataset.image, STRING("__consumer_offsets"));
    for (size_t i = 0; i < groups->count; i++) {
        const struct group_row *group = table_row(groups, i);

        groups->incomplete = groups->incomplete || group->partitions == UNKNOWN;
    }
    for (size_t t = 0; groups->incomplete && t < image_topic_count(survey->dataset.image); t++) {
        survey->topics[t].max_lag = UNKNOWN;
    }
    for (size_t i = 0; i < count; i++) {
        if (positions[i].lag.records < 0) {
            topic_of(survey, &positions[i])->max_lag = UNKNOWN;
            groups->incomplete = groups->incomplete || positions[i].facts.end < 0;
        }
    }
}

void survey_groups(struct survey *survey, struct link *link, const struct survey *previous)
{
    const struct list_groups_request request = {0};
    struct call **calls = survey_ask_nodes(link, survey->groups, API_LIST_GROUPS, LIST_GROUPS_VERSION, &request);
    struct buffer found;

    buffer_init(&found);
    for (; *calls != NULL; call_release(*calls++)) {
        const struct list_groups_response *response = (*calls)->response;

        survey->groups->incomplete = survey->groups->incomplete || (response != NULL && response->error_code != 0);
        for (size_t i = 0; i < ARRAY_COUNT(GROUP_TYPES); i++) {
            add_groups(survey, link, *calls, &GROUP_TYPES[i], &found);
        }
    }
    (void)buffer_reserve(&found, 1);
    struct lag_position *positions = (void *)found.data;
    const size_t count = found.size / sizeof(*positions);

    link_lag(link, (struct offsets_options){.timeout_ms = SURVEY_TIMEOUT_MS}, positions, count);
    sum_groups(survey, positions);
    mark_gaps(survey, positions, count);
    survey_continue_histories(survey, previous, positions);
    survey_count_queues(survey, link, positions);
    survey_count_letters(survey, link, previous);
    table_sort(survey->groups);
    survey_list_queues(survey);
    survey->cost += count + survey->groups->count;
    buffer_deinit(&found);
}

/* As in "orders/0,2 payments/1". */
static struct string partition_list_of(const struct describe_transactions_response_transaction_states *state,
                                       struct arena *arena)
{
    struct buffer text;

    buffer_init(&text);
    (void)buffer_reserve(&text, 1);
    for (int32_t t = 0; t < state->topics_count; t++) {
        buffer_append_format(&text, "%s%.*s", t > 0 ? " " : "", STRING_ARGS(state->topics[t].topic));
        for (int32_t p = 0; p < state->topics[t].partitions_count; p++) {
            buffer_append_format(&text, "%c%d", p > 0 ? ',' : '/', state->topics[t].partitions[p]);
        }
    }
    const struct string list = arena_copy_string(arena, (struct string){(const char *)text.data, text.size});

    buffer_deinit(&text);
    return list;
}

static void add_transaction(struct survey *survey, int32_t coordinator,
                            const struct describe_transactions_response_transaction_states *state)
{
    struct arena *arena = &survey->dataset.arena;
    struct string *topics = arena_need(arena, (size_t)state->topics_count + 1, sizeof(*topics));
    const bool open = string_is(state->transaction_state, "Ongoing") || state->topics_count > 0;
    struct transaction_row row = {.id = arena_copy_string(arena, state->transactional_id),
                                  .state = arena_copy_string(arena, state->transaction_state),
                                  .coordinator = coordinator,
                                  .producer_id = state->producer_id,
                                  .producer_epoch = state->producer_epoch,
                                  .timeout_ms = state->transaction_timeout_ms,
                                  .started = open ? state->transaction_start_time_ms : UNKNOWN,
                                  .client = arena_copy_string(arena, state->client),
                                  .topics = {topics, (size_t)state->topics_count},
                                  .partition_list = partition_list_of(state, arena)};

    row.age_ms = row.started >= 0 ? int64_max(clock_wall_ms() - row.started, 0) : UNKNOWN;
    for (int32_t i = 0; i < state->topics_count; i++) {
        topics[i] = arena_copy_string(arena, state->topics[i].topic);
        row.partitions += state->topics[i].partitions_count;
    }
    table_add(survey->transactions, &row);
}

void survey_transactions(struct survey *survey, struct link *link)
{
    const struct list_transactions_request request = {.duration_filter = -1};
    struct table *table = survey->transactions;
    struct call **calls = survey_ask_nodes(link, table, API_LIST_TRANSACTIONS, 0, &request);
    struct string ids[NAMES_PER_REQUEST];

    for (; *calls != NULL; call_release(*calls++)) {
        const struct list_transactions_response *listed = (*calls)->response;

        table->incomplete = table->incomplete || (listed != NULL && listed->error_code != ERROR_NONE);
        for (int32_t at = 0; listed != NULL && at < listed->transaction_states_count;) {
            struct describe_transactions_request describe = {.transactional_ids = ids};

            while (at < listed->transaction_states_count && describe.transactional_ids_count < NAMES_PER_REQUEST) {
                ids[describe.transactional_ids_count++] = listed->transaction_states[at++].transactional_id;
            }
            struct call *call = link_add(link, (*calls)->server, API_DESCRIBE_TRANSACTIONS, 0, &describe);

            link_wait(link, SURVEY_TIMEOUT_MS);
            const struct describe_transactions_response *response = call->response;

            table->incomplete = table->incomplete || response == NULL;
            for (int32_t i = 0; response != NULL && i < response->transaction_states_count; i++) {
                if (response->transaction_states[i].error_code == ERROR_NONE) {
                    add_transaction(survey, call->server.id, &response->transaction_states[i]);
                } else if (response->transaction_states[i].error_code != ERROR_TRANSACTIONAL_ID_NOT_FOUND) {
                    table->incomplete = true;
                }
            }
            call_release(call);
        }
    }
    table->incomplete = table->incomplete || lacks_a_coordinator(survey->dataset.image, STRING("__transaction_state"));
    table_sort(table);
    survey->cost += table->count;
}
