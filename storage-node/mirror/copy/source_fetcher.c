/* A consumer's fetch session (KIP-227) with one broker of a source. One request is in flight at a time, because the
 * next depends on the offsets in the response. It is sent as soon as that is written to the logs, so the transfer
 * overlaps the sync and the replication of the previous records.
 *
 *     connect --> session fetch --> store --> lone requests, if any --> session fetch ...
 *
 * A lone request is about one partition, outside the session: a Fetch whose emptiness proves that there is no batch, or
 * an OffsetForLeaderEpoch for a source whose Fetch has no last fetched epoch. */
#include "common/base/assert.h"
#include "common/base/memory.h"
#include "common/metadata/topic_name.h"
#include "common/wire/error.h"
#include "storage-node/mirror/copy/copier_private.h"
#include "wire/fetch.h"
#include "wire/offset_for_leader_epoch.h"

#include <stdio.h>

#define SOURCE_FETCH_VERSION_MIN 10 /* Kafka 2.1 */
#define SOURCE_FETCH_VERSION_EPOCHS 12
#define SOURCE_FETCH_VERSION_IDS 13
#define SOURCE_FETCH_VERSION_MAX 17
#define SOURCE_WAIT_MS THRESHOLD("mirror.fetch_wait_ms", 500, 50, 300)
#define SOURCE_TIMEOUT_MS 30000
#define SOURCE_CONNECT_MS 15000
/* A response has at most the bytes that a rate limit allows in this part of a second. */
#define RESPONSES_PER_SECOND 4
/* So that a raised limit also applies to a fetcher that is waiting. */
#define RATE_PAUSE_MAX_NS NS_PER_SECOND

/* A partition as the session names it: by `id` from Fetch 13 on, and otherwise by `name`. */
struct session_key {
    struct uuid id;
    struct string name;
    int32_t index;
    bool by_id;
};

struct forgotten_partition {
    struct uuid id;
    int32_t index;
    char name[TOPIC_NAME_MAX + 1];
};

enum fetcher_state { FETCHER_IDLE, FETCHER_CONNECTING, FETCHER_ASKING, FETCHER_STORING };

struct source_fetcher {
    struct list link_link;
    struct copy_link *link;
    struct kafka_server *server; /* of the source's fetch client */
    enum fetcher_state state;
    struct env_step step;
    struct env_timer pause;
    uint64_t muted_ns;     /* the source has asked for a pause until then */
    uint64_t throttled_ns; /* when the last pause for a rate ends */
    /* Each copy is in one of the first two lists. */
    struct list changed; /* those that the next fetch has to list */
    struct list listed;
    struct list lone;
    size_t count;
    struct map session; /* the copies that the session knows */
    struct buffer forgotten;
    int16_t version; /* of Fetch on this connection; 0: there is none yet */
    int32_t session_id;
    int32_t session_epoch;
    struct copy_time confirmed; /* the time of the last session fetch whose response was far from full, and is stored */
    /* The request. */
    struct kafka_call connect;
    struct rpc_call call;
    struct copy_time asked;
    bool alone;
    struct copy *lone_copy; /* NULL: it has left */
    int32_t link_limit; /* the link's response_limit when the fetch was sent */
    int32_t bytes_max;
    size_t bytes;
    int32_t topic; /* with `partition`: the next entry of the response */
    int32_t partition;
};

static struct env *source_env(const struct source_fetcher *fetcher)
{
    return fetcher->link->copier->env;
}

/* --- the session's partitions --- */

static struct session_key session_key_of(const struct source_fetcher *fetcher, struct uuid id, struct string name,
                                         int32_t index)
{
    return (struct session_key){id, name, index, fetcher->version >= SOURCE_FETCH_VERSION_IDS};
}

static struct session_key copy_key(const struct copy *copy)
{
    return session_key_of(copy->fetcher, copy->source_id, string_of(copy->partition->topic->name),
                          copy->partition->index);
}

static uint64_t session_hash(struct session_key key)
{
    const uint64_t topic =
        key.by_id ? hash_keyed(key.id.data, sizeof(key.id.data)) : hash_keyed(key.name.data, key.name.size);

    return hash_u64(topic + (uint32_t)key.index);
}

static bool copy_has_key(const void *value, const void *wanted)
{
    const struct copy *copy = value;
    const struct session_key *key = wanted;

    return copy->partition->index == key->index &&
           (key->by_id ? uuid_equal(copy->source_id, key->id) : string_is(key->name, copy->partition->topic->name));
}

static struct copy *session_find(const struct source_fetcher *fetcher, struct session_key key)
{
    return map_find(&fetcher->session, session_hash(key), copy_has_key, &key);
}

static void fetcher_mark_changed(struct copy *copy)
{
    list_remove(&copy->fetcher_link);
    list_append(&copy->fetcher->changed, &copy->fetcher_link);
}

/* Closes the connection, and sends every copy away to look up its leader. */
static void fetcher_fail(struct source_fetcher *fetcher, const char *why)
{
    fetcher->link->counters.failed_fetches += fetcher->count > 0 ? 1 : 0;
    list_move_all(&fetcher->listed, &fetcher->changed);
    while (!list_empty(&fetcher->listed)) {
        copy_fail(LIST_ENTRY(fetcher->listed.next, struct copy, fetcher_link), why);
    }
    fetcher->state = FETCHER_IDLE;
    env_step_later(source_env(fetcher), &fetcher->step);
}

/* --- responses --- */

static void fetcher_end_call(struct source_fetcher *fetcher)
{
    if (rpc_channel_is_open(&fetcher->server->channel)) {
        rpc_call_reuse(&fetcher->call, fetcher->server->channel.client);
    } else {
        rpc_call_leave(&fetcher->call, source_env(fetcher));
    }
    fetcher->state = FETCHER_IDLE;
}

/* Of the fetches that were sent with the same limit, only the first to change it counts. */
static void fetcher_adapt_limit(const struct source_fetcher *fetcher, size_t bytes, bool throttled)
{
    struct copy_link *link = fetcher->link;

    if (link->response_limit == fetcher->link_limit) {
        link->response_limit = copy_rules_response_limit(link->response_limit, COPY_RESPONSE_BYTES, bytes,
                                                         env_now_ns(source_env(fetcher)) - fetcher->asked.now_ns,
                                                         throttled);
    }
}

static void fetcher_store_one(struct source_fetcher *fetcher, const struct fetch_response_responses *topic,
                              const struct fetch_response_responses_partitions *result)
{
    struct copy *copy =
        session_find(fetcher, session_key_of(fetcher, topic->topic_id, topic->topic, result->partition_index));

    fetcher->bytes += result->records.size;
    if (copy == NULL || (fetcher->alone && copy != fetcher->lone_copy)) {
        return;
    }
    copy->answered = result->high_watermark >= 0;
    if (result->records.size > 0) {
        fetcher_mark_changed(copy); /* also moves it to the end, so that the partitions take turns without a session */
    }
    copy_take(copy, result, fetcher->asked, fetcher->alone && rpc_call_throttle_ms(&fetcher->call) == 0,
              fetcher->version < SOURCE_FETCH_VERSION_IDS);
}

/* False: the rest is left for a later iteration of the loop. */
static bool fetcher_store(struct source_fetcher *fetcher)
{
    const struct fetch_response *response = fetcher->call.response;

    for (; fetcher->topic < response->responses_count; fetcher->topic++, fetcher->partition = 0) {
        const struct fetch_response_responses *topic = &response->responses[fetcher->topic];

        while (fetcher->partition < topic->partitions_count) {
            const struct fetch_response_responses_partitions *result = &topic->partitions[fetcher->partition++];

            fetcher_store_one(fetcher, topic, result);
            if (env_step_spend(source_env(fetcher), &fetcher->step, 4 * append_cost(result->records.size))) {
                return false;
            }
        }
    }
    /* A response that a quota has delayed is empty, and a full one may leave changes out. */
    if (!fetcher->alone && rpc_call_throttle_ms(&fetcher->call) == 0 &&
        fetcher->bytes < (size_t)fetcher->bytes_max / 4) {
        fetcher->confirmed = fetcher->asked;
    }
    (void)copy_link_charge(fetcher->link, fetcher->bytes);
    fetcher_adapt_limit(fetcher, fetcher->bytes, rpc_call_throttle_ms(&fetcher->call) > 0);
    fetcher_end_call(fetcher);
    return true;
}

static void fetcher_run(struct env_step *step);

static void fetcher_fetched(struct rpc_call *call)
{
    struct source_fetcher *fetcher = call->context;
    const struct fetch_response *response = call->response;

    if (call->status != STATUS_OK || response->error_code != ERROR_NONE) {
        const char *why =
            call->status != STATUS_OK ? copy_status_text(call->status) : copy_error_text(response->error_code);

        fetcher_adapt_limit(fetcher, 0, false);
        fetcher_end_call(fetcher);
        fetcher_fail(fetcher, why);
        return;
    }
    fetcher->muted_ns = env_now_ns(source_env(fetcher)) + (rpc_call_throttle_ms(call) * NS_PER_MS);
    if (rpc_call_throttle_ms(call) > 0) {
        fetcher->throttled_ns = fetcher->muted_ns;
    }
    if (!fetcher->alone) {
        fetcher->session_id = response->session_id;
        fetcher->session_epoch = response->session_id == 0 ? 0 : (fetcher->session_epoch % INT32_MAX) + 1;
    }
    fetcher->state = FETCHER_STORING;
    fetcher->topic = 0;
    fetcher->partition = 0;
    fetcher->bytes = 0;
    fetcher_run(&fetcher->step);
}

static void fetcher_epoch_ended(struct rpc_call *call)
{
    struct source_fetcher *fetcher = call->context;
    const struct offset_for_leader_epoch_response *response = call->response;
    const enum status status = call->status;
    struct copy *copy = fetcher->lone_copy;
    struct offset_for_leader_epoch_response_topics_partitions row = {.error_code = ERROR_UNKNOWN_SERVER_ERROR};
    struct copy_log log;

    if (status == STATUS_OK && response->topics_count == 1 && response->topics[0].partitions_count == 1) {
        row = response->topics[0].partitions[0];
    }
    fetcher_end_call(fetcher);
    if (status != STATUS_OK) {
        fetcher_fail(fetcher, copy_status_text(status));
        return;
    }
    if (copy != NULL && row.error_code != ERROR_NONE && row.error_code != ERROR_CLUSTER_AUTHORIZATION_FAILED) {
        copy_fail(copy, copy_error_text(row.error_code));
    } else if (copy != NULL && copy_read_log(copy, &log)) {
        if (row.error_code == ERROR_NONE) {
            copy_rules_epoch_end(&copy->rules, &log, row.end_offset);
        } else {
            copy_rules_epoch_refused(&copy->rules, &log);
        }
        copy_review(copy);
    }
    env_step_later(source_env(fetcher), &fetcher->step);
}

/* --- requests --- */

static void fetcher_send(struct source_fetcher *fetcher, int16_t key, int16_t version, const void *request,
                         void (*done)(struct rpc_call *call))
{
    ASSERT(fetcher->state == FETCHER_IDLE && fetcher->count > 0);
    fetcher->state = FETCHER_ASKING;
    fetcher->asked = copier_time(fetcher->link->copier);
    fetcher->link->counters.fetches++;
    rpc_call_init(&fetcher->call, done, fetcher);
    rpc_client_call(fetcher->server->channel.client, &fetcher->call, key, version, request, SOURCE_TIMEOUT_MS);
}

static void fetch_begin(struct source_fetcher *fetcher, struct arena *arena, size_t count,
                        struct fetch_request *request)
{
    const double allowed = copy_link_rate(fetcher->link) / RESPONSES_PER_SECOND;

    fetcher->link_limit = fetcher->link->response_limit;
    fetcher->bytes_max =
        allowed < fetcher->link_limit ? (int32_t)allowed + RECORD_BATCH_HEADER_SIZE : fetcher->link_limit;
    fetch_request_init(request);
    request->max_wait_ms = SOURCE_WAIT_MS;
    request->min_bytes = 1;
    request->max_bytes = fetcher->bytes_max;
    request->wants_purged_end = true;
    request->topics = arena_need(arena, count + 1, sizeof(*request->topics));
}

/* `entry` follows the previous one in memory, so that consecutive partitions of a topic share an array. */
static void fetch_list(struct fetch_request *request, struct fetch_request_topics_partitions *entry,
                       const struct copy *copy)
{
    const struct string name = string_of(copy->partition->topic->name);

    if (request->topics_count == 0 || request->topics[request->topics_count - 1].topic.data != name.data) {
        request->topics[request->topics_count++] =
            (struct fetch_request_topics){.topic = name, .topic_id = copy->source_id, .partitions = entry};
    }
    request->topics[request->topics_count - 1].partitions_count++;
    fetch_request_topics_partitions_init(entry);
    entry->partition = copy->partition->index;
    entry->current_leader_epoch = copy->leader_epoch;
    entry->fetch_offset = copy->sent.offset;
    entry->last_fetched_epoch = copy->sent.epoch;
    entry->partition_max_bytes = COPY_RESPONSE_BYTES / 2;
}

/* A partition that has left and come back is listed instead: the source applies removals last. */
static void fetch_forget(struct source_fetcher *fetcher, struct arena *arena, struct fetch_request *request)
{
    struct forgotten_partition *forgotten = (void *)fetcher->forgotten.data;
    const size_t count = fetcher->session_id != 0 ? fetcher->forgotten.size / sizeof(*forgotten) : 0;

    request->forgotten_topics_data = arena_need(arena, count + 1, sizeof(*request->forgotten_topics_data));
    for (size_t i = 0; i < count; i++) {
        const struct string name = string_of(forgotten[i].name);

        if (session_find(fetcher, session_key_of(fetcher, forgotten[i].id, name, forgotten[i].index)) == NULL) {
            request->forgotten_topics_data[request->forgotten_topics_data_count++] =
                (struct fetch_request_forgotten_topics_data){.topic = name,
                                                             .topic_id = forgotten[i].id,
                                                             .partitions = &forgotten[i].index,
                                                             .partitions_count = 1};
        }
    }
}

static void fetcher_fetch_session(struct source_fetcher *fetcher, struct arena *arena)
{
    struct fetch_request request;
    size_t count = 0;

    if (fetcher->session_id == 0) {
        list_move_all(&fetcher->listed, &fetcher->changed);
        list_move_all(&fetcher->changed, &fetcher->listed);
    }
    LIST_EACH(each, &fetcher->changed)
    {
        count++;
    }
    struct fetch_request_topics_partitions *entry = arena_need(arena, count + 1, sizeof(*entry));

    fetch_begin(fetcher, arena, count, &request);
    request.session_id = fetcher->session_id;
    request.session_epoch = fetcher->session_epoch;
    LIST_EACH(each, &fetcher->changed)
    {
        struct copy *copy = LIST_ENTRY(each, struct copy, fetcher_link);

        if (!copy->in_session) {
            map_insert(&fetcher->session, session_hash(copy_key(copy)), copy);
            copy->in_session = true;
            request.max_wait_ms = 1; /* to learn its offsets at once; 0 would make it a probe, which may fail */
        }
        copy->sent = copy->wanted;
        fetch_list(&request, entry++, copy);
    }
    list_move_all(&fetcher->listed, &fetcher->changed);
    fetch_forget(fetcher, arena, &request);
    fetcher_send(fetcher, API_FETCH, fetcher->version, &request, fetcher_fetched);
    buffer_deinit(&fetcher->forgotten);
    buffer_init(&fetcher->forgotten);
}

static void fetcher_ask_epoch(struct source_fetcher *fetcher, const struct copy *copy)
{
    struct offset_for_leader_epoch_request_topics_partitions entry = {.partition = copy->partition->index,
                                                                      .current_leader_epoch = copy->leader_epoch,
                                                                      .leader_epoch = copy->rules.tail.epoch};
    struct offset_for_leader_epoch_request_topics topic = {
        .topic = string_of(copy->partition->topic->name), .partitions = &entry, .partitions_count = 1};
    const struct offset_for_leader_epoch_request request = {.replica_id = -1, .topics = &topic, .topics_count = 1};
    const int16_t version = kafka_server_version(fetcher->server, API_OFFSET_FOR_LEADER_EPOCH);

    if (version < 0) {
        fetcher_fail(fetcher, copy_status_text(STATUS_UNSUPPORTED));
        return;
    }
    fetcher_send(fetcher, API_OFFSET_FOR_LEADER_EPOCH, version, &request, fetcher_epoch_ended);
}

static void fetcher_ask(struct source_fetcher *fetcher)
{
    struct list *lone = list_take_first(&fetcher->lone);
    struct copy *copy = lone != NULL ? LIST_ENTRY(lone, struct copy, lone_link) : NULL;
    struct fetch_request_topics_partitions entry;
    struct fetch_request request;
    struct arena arena;

    arena_init(&arena, SIZE_MAX / 2);
    fetcher->alone = copy != NULL;
    fetcher->lone_copy = copy;
    if (copy == NULL) {
        fetcher_fetch_session(fetcher, &arena);
    } else if (copy->rules.tail.phase == COPY_EPOCH_PENDING && fetcher->version < SOURCE_FETCH_VERSION_EPOCHS) {
        fetcher_ask_epoch(fetcher, copy);
    } else {
        copy->sent = copy->wanted;
        fetcher_mark_changed(copy);
        fetch_begin(fetcher, &arena, 1, &request);
        request.max_wait_ms = 0;
        fetch_list(&request, &entry, copy);
        fetcher_send(fetcher, API_FETCH, fetcher->version, &request, fetcher_fetched);
    }
    arena_deinit(&arena);
}

/* --- the connection --- */

static void fetcher_connected(struct kafka_call *call)
{
    struct source_fetcher *fetcher = call->context;
    const enum status status = call->status;
    int16_t version = kafka_server_version(fetcher->server, API_FETCH);

    kafka_call_deinit(call);
    if (status != STATUS_OK || version < SOURCE_FETCH_VERSION_MIN) {
        fetcher_fail(fetcher, copy_status_text(status != STATUS_OK ? status : STATUS_UNSUPPORTED));
        return;
    }
    version = version < SOURCE_FETCH_VERSION_MAX ? version : SOURCE_FETCH_VERSION_MAX;
    LIST_EACH(each, &fetcher->changed)
    {
        if (version >= SOURCE_FETCH_VERSION_IDS &&
            uuid_is_zero(LIST_ENTRY(each, struct copy, fetcher_link)->source_id)) {
            version = SOURCE_FETCH_VERSION_IDS - 1;
        }
    }
    fetcher->version = version;
    fetcher->state = FETCHER_IDLE;
    fetcher_run(&fetcher->step);
}

static void fetcher_connect(struct source_fetcher *fetcher)
{
    fetcher->state = FETCHER_CONNECTING;
    fetcher->connect = (struct kafka_call){.route = {.kind = KAFKA_TO_SERVER, .server = fetcher->server},
                                           .timeout_ms = SOURCE_CONNECT_MS,
                                           .done = fetcher_connected,
                                           .context = fetcher};
    kafka_call_start(fetcher->server->client, &fetcher->connect);
}

static void fetcher_free(struct source_fetcher *fetcher)
{
    ASSERT(list_empty(&fetcher->changed) && list_empty(&fetcher->listed) && list_empty(&fetcher->lone));
    fetcher->link->copier->jobs--;
    env_step_cancel(&fetcher->step);
    env_timer_stop(source_env(fetcher), &fetcher->pause);
    map_deinit(&fetcher->session);
    buffer_deinit(&fetcher->forgotten);
    list_remove(&fetcher->link_link);
    memory_free(fetcher);
}

/* Starts a pause if the source, the link's rate or its owner's quota asks for one. */
static bool fetcher_pauses(struct source_fetcher *fetcher)
{
    struct env *env = source_env(fetcher);
    const uint64_t now_ns = env_now_ns(env);
    const uint64_t muted_ns = fetcher->muted_ns > now_ns ? fetcher->muted_ns - now_ns : 0;
    const uint64_t rate_ns = copy_link_charge(fetcher->link, 0);
    const uint64_t pause_ns = muted_ns > rate_ns ? muted_ns : rate_ns;

    if (pause_ns > 0) {
        fetcher->throttled_ns = now_ns + pause_ns;
        env_timer_start(env, &fetcher->pause, pause_ns < RATE_PAUSE_MAX_NS ? pause_ns : RATE_PAUSE_MAX_NS);
    }
    return pause_ns > 0;
}

static void fetcher_run(struct env_step *step)
{
    struct source_fetcher *fetcher = CONTAINER_OF(step, struct source_fetcher, step);

    if ((fetcher->state == FETCHER_STORING && !fetcher_store(fetcher)) || fetcher->state != FETCHER_IDLE) {
        return;
    }
    if (fetcher->count == 0) {
        fetcher_free(fetcher);
    } else if (fetcher->version == 0) {
        fetcher_connect(fetcher);
    } else if (!rpc_channel_is_open(&fetcher->server->channel)) {
        fetcher_fail(fetcher, copy_status_text(STATUS_CLOSED));
    } else if (fetcher->link->copier->uncommitted <= COPY_UNCOMMITTED_BYTES && !fetcher_pauses(fetcher)) {
        fetcher_ask(fetcher);
    }
}

static void fetcher_pause_ended(void *context)
{
    fetcher_run(&((struct source_fetcher *)context)->step);
}

void fetchers_resume(struct copy_link *link)
{
    LIST_EACH(each, &link->fetchers)
    {
        env_step_later(link->copier->env, &LIST_ENTRY(each, struct source_fetcher, link_link)->step);
    }
}

bool fetcher_is_throttled(const struct source_fetcher *fetcher)
{
    return fetcher->throttled_ns > 0 && env_now_ns(source_env(fetcher)) < fetcher->throttled_ns + NS_PER_SECOND;
}

/* --- copies --- */

/* A fetcher that has lost its last copy takes no other: it is only waiting for its call to end. */
static struct source_fetcher *fetcher_for(struct copy_link *link, const struct kafka_server *leader)
{
    struct kafka_server *server = mirror_source_fetch_server(link->source, leader);
    struct source_fetcher *fetcher;

    LIST_EACH(each, &link->fetchers)
    {
        fetcher = LIST_ENTRY(each, struct source_fetcher, link_link);
        if (fetcher->server == server && fetcher->count > 0) {
            return fetcher;
        }
    }
    fetcher = memory_alloc_zero(1, sizeof(*fetcher));
    fetcher->link = link;
    fetcher->server = server;
    fetcher->step.run = fetcher_run;
    list_init(&fetcher->step.link);
    env_timer_init(&fetcher->pause, fetcher_pause_ended, fetcher);
    list_init(&fetcher->changed);
    list_init(&fetcher->listed);
    list_init(&fetcher->lone);
    map_init(&fetcher->session);
    buffer_init(&fetcher->forgotten);
    list_append(&link->fetchers, &fetcher->link_link);
    link->copier->jobs++;
    env_step_later(link->copier->env, &fetcher->step);
    return fetcher;
}

void fetcher_want(struct copy *copy, struct copy_position position, const struct copy_log *log)
{
    const bool joins = copy->fetcher == NULL;

    ASSERT(copy->leader != NULL && !copy_rules_stopped(&copy->rules));
    ASSERT(copy->held == NULL || partition_lacks_replicas(copy->partition)); /* see copy_may_fetch */
    if (joins) {
        ASSERT(!copy->in_session && !copy_rules_verified(&copy->rules, log)); /* M1 */
        copy->fetcher = fetcher_for(copy->link, copy->leader);
        copy->fetcher->count++;
        copy_rules_interrupt(&copy->rules, copier_time(copy->copier));
    }
    struct source_fetcher *fetcher = copy->fetcher;
    const bool has_epochs = fetcher->version >= SOURCE_FETCH_VERSION_EPOCHS;

    position.epoch = has_epochs ? position.epoch : -1;
    if (joins || position.offset != copy->wanted.offset || position.epoch != copy->wanted.epoch) {
        copy->wanted = position;
        fetcher_mark_changed(copy);
    }
    if (copy->answered) {
        copy_rules_unchanged(&copy->rules, log, fetcher->confirmed);
    }
    /* A session leaves an unchanged partition out of its response, so it would not confirm an epoch. */
    const bool lone = copy->in_session && (copy->rules.tail.phase == COPY_EPOCH_PENDING ||
                                           copy_rules_wants_lone_fetch(&copy->rules, log, fetcher->confirmed.now_ns));

    if (!lone) {
        list_remove(&copy->lone_link);
    } else if (list_empty(&copy->lone_link)) {
        list_append(&fetcher->lone, &copy->lone_link);
    }
}

void fetcher_remove(struct copy *copy)
{
    struct source_fetcher *fetcher = copy->fetcher;

    if (fetcher == NULL) {
        return;
    }
    if (copy->in_session) {
        struct forgotten_partition forgotten = {.id = copy->source_id, .index = copy->partition->index};

        (void)snprintf(forgotten.name, sizeof(forgotten.name), "%s", copy->partition->topic->name);
        buffer_append(&fetcher->forgotten, &forgotten, sizeof(forgotten));
        (void)map_remove(&fetcher->session, session_hash(copy_key(copy)), copy);
    }
    fetcher->lone_copy = fetcher->lone_copy == copy ? NULL : fetcher->lone_copy;
    list_remove(&copy->fetcher_link);
    list_remove(&copy->lone_link);
    copy->fetcher = NULL;
    copy->in_session = false;
    copy->answered = false;
    copy_rules_interrupt(&copy->rules, copier_time(copy->copier));
    if (--fetcher->count > 0) {
        return;
    }
    if (fetcher->state == FETCHER_CONNECTING) {
        kafka_call_deinit(&fetcher->connect);
        fetcher->state = FETCHER_IDLE;
    }
    rpc_channel_close(&fetcher->server->channel); /* ends a fetch that is waiting at the source */
    env_step_later(source_env(fetcher), &fetcher->step);
}
