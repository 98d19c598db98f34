/* Finds out what the target of a copy holds already: see copy.h. */
#include "cli/client/offsets.h"
#include "cli/copy/copy.h"
#include "cli/progress/progress_line.h"
#include "common/base/integers.h"
#include "common/base/memory.h"
#include "common/wire/error.h"
#include "wire/describe_producers.h"

#include <inttypes.h>

#define REPLICATION_POLL_MS 200

struct target_reader {
    struct copy *copy;
    struct consume *consume;
    bool former;
};

int64_t offset_list_sum(const struct offset_list *list)
{
    int64_t sum = 0;

    for (int32_t i = 0; i < list->count; i++) {
        sum += list->offsets[i];
    }
    return sum;
}

bool copy_read_ends(struct copy *copy, struct offset_list *ends, bool *empty)
{
    const int32_t count = copy->target.routes.partition_count;

    copy_enter(copy->target.session);
    struct partition_offsets *rows = offsets_find(copy->target.session, &copy->target.routes, NULL, 0,
                                                  (struct offsets_options){.start = true, .end = true});

    if (ends->count != count) {
        *ends = (struct offset_list){arena_need(&copy->arena, (size_t)count, sizeof(int64_t)), count};
    }
    *empty = true;
    for (int32_t i = 0; rows != NULL && i < count; i++) {
        ends->offsets[i] = rows[i].end;
        *empty = *empty && rows[i].start >= rows[i].end;
    }
    memory_free(rows);
    return rows != NULL;
}

/* Sets `sequences` for the partitions that this node leads. False if it cannot tell now. */
static bool read_sequences_at(struct copy *copy, const struct route_node *node, int32_t *indexes)
{
    const struct routes *routes = &copy->target.routes;
    struct describe_producers_request_topics topic = {.name = routes->topic, .partition_indexes = indexes};
    const struct describe_producers_request request = {.topics = &topic, .topics_count = 1};
    struct reply reply = {0};

    for (int32_t i = 0; i < routes->partition_count; i++) {
        if (routes->leaders[i] == node->id) {
            indexes[topic.partition_indexes_count++] = i;
        }
    }
    if (topic.partition_indexes_count == 0) {
        return true;
    }
    const struct describe_producers_response *body =
        server_wait(node->server, copy->target_cli.timeout_ms)
            ? server_query(node->server, API_DESCRIBE_PRODUCERS, &request, &reply)
            : NULL;
    bool known = body != NULL && body->topics_count == 1;

    for (int32_t i = 0; known && i < body->topics->partitions_count; i++) {
        const struct describe_producers_response_topics_partitions *partition = &body->topics->partitions[i];

        known = partition->error_code == ERROR_NONE && partition->partition_index >= 0 &&
                partition->partition_index < copy->sequences.count;
        for (int32_t k = 0; known && k < partition->active_producers_count; k++) {
            if (partition->active_producers[k].producer_id == copy->state.producer_id) {
                copy->sequences.offsets[partition->partition_index] =
                    (int64_t)partition->active_producers[k].last_sequence + 1;
            }
        }
    }
    reply_deinit(&reply);
    return known;
}

/* Fills `sequences`, and returns their sum: the records that the leaders have appended for the earlier runs. -1 if they
 * cannot tell now. */
static int64_t read_sequences(struct copy *copy)
{
    struct routes *routes = &copy->target.routes;
    int16_t code = ERROR_NONE;
    bool known = routes_refresh(copy->target.session, routes, &code) == STATUS_OK && code == ERROR_NONE;
    int32_t *indexes = memory_alloc_zero((size_t)routes->partition_count, sizeof(*indexes));

    copy->sequences = (struct offset_list){arena_need(&copy->arena, (size_t)routes->partition_count, sizeof(int64_t)),
                                           routes->partition_count};
    for (int32_t i = 0; i < routes->partition_count; i++) {
        known = known && routes->leaders[i] >= 0;
    }
    for (size_t i = 0; i < routes->node_count && known; i++) {
        known = read_sequences_at(copy, &routes->nodes[i], indexes);
    }
    memory_free(indexes);
    return known ? offset_list_sum(&copy->sequences) : -1;
}

/* A record that a leader has appended cannot be read until its followers have it. That is likely here, because users
 * interrupt a copy when it stalls. The sequences are read twice, so that they belong to the same records as the
 * ends. */
static bool await_last_run(struct copy *copy)
{
    struct session *session = copy->target.session;
    bool empty = false;

    copy_enter(session);
    const uint64_t deadline_ns = env_now_ns(session->env) + (copy->target_cli.timeout_ms * NS_PER_MS);

    for (;;) {
        const int64_t appended = read_sequences(copy);

        if (!copy_read_ends(copy, &copy->ends, &empty)) {
            return false;
        }
        if (appended >= 0 && offset_list_sum(&copy->ends) >= copy->state.producer_base + appended &&
            read_sequences(copy) == appended) {
            return true;
        }
        if (session_is_past(session, deadline_ns)) {
            cli_error("cannot resume the copy: %s", appended >= 0 ? "its last records are not replicated yet"
                                                                  : "the target's leaders do not list its producers");
            cli_hint("this needs Read on the target, and a healthy cluster: millrace status");
            return false;
        }
        session_sleep(session, REPLICATION_POLL_MS);
    }
}

static void take_target_record(void *context, const struct placed_record *placed)
{
    struct target_reader *reader = context;
    struct known_records *known = &reader->copy->known;
    const struct record_draft draft = copy_draft_of(reader->copy, placed->record);

    if (!(reader->former ? known_records_add_former : known_records_add_copied)(known, placed->partition, &draft)) {
        cli_error("the target has more than %u %s", KNOWN_RECORDS_MAX,
                  reader->former ? "keys, which --append must compare" : "records and keys after the last checkpoint");
        cli_hint("copy to a new topic instead");
        reader->consume->failed = true;
    }
}

static int64_t offset_of(const struct offset_list *list, size_t index)
{
    return list != NULL && index < (size_t)list->count ? list->offsets[index] : 0;
}

struct consume *copy_open_reader(struct cli *cli, struct string topic, const struct client_properties *properties,
                                 const struct positions *positions)
{
    struct consume *consume = memory_alloc_zero(1, sizeof(*consume));

    cli->session = NULL;
    consume_init(consume, cli, topic);
    consume->session = cli_session(cli);
    consume->properties = *properties;
    consume->positions = positions;
    consume->until_end = true;
    consume->failed = consume->session == NULL || !routes_learn(consume->session, &consume->routes, ROUTES_PATIENCE_MS);
    if (!consume->failed) {
        consume_take_whole_topic(consume);
        consume->failed = !consume_place_all(consume);
        consume->progress_ns = env_now_ns(consume->session->env);
    }
    return consume;
}

/* Adds the target's records between two lists of offsets to `known`. `from` is NULL for the former ones. */
static bool read_target(struct copy *copy, const struct offset_list *from, const struct offset_list *to)
{
    const struct positions positions = {0};
    struct cli cli = copy->target_cli;
    struct consume *consume = copy_open_reader(&cli, copy->target.routes.topic, &copy->target.properties, &positions);
    struct target_reader reader = {copy, consume, .former = from == NULL};

    consume->properties.read_committed = reader.former;
    consume->sink = take_target_record;
    consume->sink_context = &reader;
    for (size_t i = 0; i < consume->partition_count; i++) {
        struct consume_partition *partition = &consume->partitions[i];

        partition->offset = partition->offset_first = int64_max(partition->offset, offset_of(from, i));
        partition->offset_stop = offset_of(to, i);
        partition->done = partition->offset >= partition->offset_stop;
    }
    while (!consume_done(consume)) {
        struct progress_sample sample = {"compared", "records", consume->printed};

        consume_step(consume);
        consume_check_stuck(consume);
        consume_measure(consume, &sample);
        progress_line_show(sample);
    }
    const bool whole = !consume->failed;

    consume_free(consume);
    return whole;
}

bool copy_resume(struct copy *copy)
{
    const struct copy_state *state = &copy->state;

    if (state->producer_id >= 0 && !(await_last_run(copy) && read_target(copy, &state->target, &copy->ends))) {
        return false;
    }
    return !copy->target_policy.compacts || copy->overwrites || offset_list_sum(&state->former) == 0 ||
           read_target(copy, NULL, &state->former);
}
