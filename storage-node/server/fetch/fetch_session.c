/* Incremental fetch sessions (KIP-227). */
#include "storage-node/server/fetch/fetch_session.h"

#include "common/base/assert.h"
#include "common/base/memory.h"
#include "common/base/threshold.h"
#include "common/metadata/topic_name.h"
#include "common/rpc/server/auth/authorizer.h"
#include "common/wire/error.h"
#include "wire/fetch.h"

/* Partitions of a session whose memory is given back by the loop itself. */
#define SESSION_FREED_AT_ONCE THRESHOLD("fetch.session_freed_on_loop", 16, 0, 2)

struct session_key {
    struct string topic;
    struct uuid topic_id;
    int32_t partition;
};

static bool session_is(const void *value, const void *key)
{
    return ((const struct fetch_session *)value)->id == *(const int32_t *)key;
}

static bool session_partition_is(const void *value, const void *key)
{
    const struct session_partition *partition = value;
    const struct session_key *wanted = key;

    return partition->position.partition == wanted->partition && uuid_equal(partition->topic_id, wanted->topic_id) &&
           (wanted->topic.data == NULL || string_equal(partition->topic, wanted->topic));
}

static uint64_t session_key_hash(const struct session_key *key)
{
    const uint64_t topic = key->topic.data != NULL ? hash_keyed(key->topic.data, key->topic.size)
                                                   : hash_keyed(key->topic_id.data, sizeof(key->topic_id.data));
    const uint64_t parts[2] = {topic, (uint32_t)key->partition};

    return hash_keyed(parts, sizeof(parts));
}

void fetch_session_cache_init(struct fetch_session_cache *cache, struct env *env, size_t count_max, uint64_t seed)
{
    *cache = (struct fetch_session_cache){.env = env, .count_max = count_max};
    map_init(&cache->sessions);
    list_init(&cache->recency);
    fair_limit_init(&cache->parts);
    prng_init(&cache->prng, seed);
}

static size_t slot_weight(const struct fetch_session_cache *cache)
{
    return FETCH_SESSION_PARTITIONS_MAX / (cache->count_max + 1) + 1;
}

static void session_partition_free(struct session_partition *partition)
{
    list_remove(&partition->link);
    list_remove(&partition->named_link);
    memory_free((void *)(uintptr_t)partition->topic.data);
    memory_free(partition);
}

static void fetch_session_free(struct env_job *job)
{
    struct fetch_session *session = CONTAINER_OF(job, struct fetch_session, end);

    while (!list_empty(&session->partitions)) {
        session_partition_free(LIST_ENTRY(session->partitions.next, struct session_partition, link));
    }
    map_deinit(&session->by_partition);
    memory_free(session);
}

void fetch_session_name(struct fetch_session *session, struct session_partition *partition)
{
    list_remove(&partition->named_link);
    list_append(&session->named, &partition->named_link);
}

void fetch_session_set_reader(struct fetch_session *session, struct session_reader *news)
{
    struct session_reader *before = session->news;

    if (news == before) {
        return;
    }
    session->news = news;
    if (before != NULL) {
        before->end(before);
    }
    LIST_EACH(link, &session->partitions)
    {
        struct session_partition *partition = LIST_ENTRY(link, struct session_partition, link);

        if (news != NULL) {
            fetch_session_name(session, partition);
        } else {
            list_remove(&partition->named_link);
        }
    }
}

void fetch_session_set_rights(struct fetch_session *session, struct rpc_rights *rights)
{
    if (rights == session->rights) {
        return;
    }
    rpc_rights_unref(session->rights);
    session->rights = rpc_rights_ref(rights);
    /* Ending the subscription also discards the results that were queued under the previous rights. */
    fetch_session_set_reader(session, NULL);
    LIST_EACH(link, &session->partitions)
    {
        LIST_ENTRY(link, struct session_partition, link)->resolved_at = INT64_MIN;
    }
}

void fetch_session_cache_stop(struct fetch_session_cache *cache)
{
    LIST_EACH(link, &cache->recency)
    {
        fetch_session_set_reader(LIST_ENTRY(link, struct fetch_session, link), NULL);
    }
}

/* Also fits the loans to what the cache holds. */
static bool fetch_session_cache_has(struct fetch_session_cache *cache, size_t sessions, int64_t partitions)
{
    const size_t sessions_max = loop_loan_update(&cache->slot_loan, cache->sessions.count, cache->count_max);
    const size_t partitions_max =
        loop_loan_update(&cache->partition_loan, cache->partition_count, FETCH_SESSION_PARTITIONS_MAX);

    return (sessions == 0 || cache->sessions.count + sessions <= sessions_max) &&
           (int64_t)cache->partition_count + partitions <= (int64_t)partitions_max;
}

static void fetch_session_take_out(struct fetch_session_cache *cache, struct fetch_session *session)
{
    if (session->news != NULL) {
        session->news->end(session->news);
        session->news = NULL;
    }
    rpc_rights_unref(session->rights);
    cache->partition_count -= session->by_partition.count;
    fair_limit_remove(&cache->parts, session->owner, slot_weight(cache) + session->by_partition.count,
                      &session->owner_link);
    map_remove(&cache->sessions, hash_u64((uint32_t)session->id), session);
    list_remove(&session->link);
    (void)fetch_session_cache_has(cache, 0, 0);
}

static void fetch_session_remove(struct fetch_session_cache *cache, struct fetch_session *session)
{
    fetch_session_take_out(cache, session);
    if (session->by_partition.count <= SESSION_FREED_AT_ONCE) {
        fetch_session_free(&session->end);
        return;
    }
    /* Memory of many pieces, which nobody looks at any more; and many sessions may end in a turn. */
    session->end.work = fetch_session_free;
    env_submit(cache->env, ENV_LANE_REQUESTS, &session->end);
}

void fetch_session_cache_deinit(struct fetch_session_cache *cache)
{
    while (!list_empty(&cache->recency)) {
        struct fetch_session *session = LIST_ENTRY(cache->recency.next, struct fetch_session, link);

        fetch_session_take_out(cache, session);
        fetch_session_free(&session->end);
    }
    map_deinit(&cache->sessions);
    fair_limit_deinit(&cache->parts);
}

/* Ends the oldest session without a running request of the principal that must give way to `owner`, if there is one. */
static bool fetch_session_displace(struct fetch_session_cache *cache, uint64_t owner, size_t weight)
{
    struct fair_user *donor = fair_limit_donor(&cache->parts, owner, weight);

    if (donor == NULL) {
        return false;
    }
    LIST_EACH(link, &donor->items)
    {
        struct fetch_session *victim = LIST_ENTRY(link, struct fetch_session, owner_link);

        if (!victim->busy) {
            fetch_session_remove(cache, victim);
            return true;
        }
    }
    return false;
}

/* Makes room for so many more sessions and partitions of `owner`: the least recently used sessions go, unless they were
 * used lately, and then those of a principal with a larger part. False: there is none. */
static bool fetch_session_make_room(struct fetch_session_cache *cache, uint64_t owner, size_t sessions,
                                    int64_t partitions, uint64_t now_ns)
{
    struct list *link = cache->recency.next;

    while (!fetch_session_cache_has(cache, sessions, partitions) && link != &cache->recency) {
        struct fetch_session *victim = LIST_ENTRY(link, struct fetch_session, link);

        link = link->next;
        if (now_ns - victim->used_ns < FETCH_SESSION_EVICTION_NS) {
            break;
        }
        if (!victim->busy) {
            fetch_session_remove(cache, victim);
        }
    }
    while (!fetch_session_cache_has(cache, sessions, partitions)) {
        if (!fetch_session_displace(cache, owner, slot_weight(cache) + (size_t)partitions)) {
            return false;
        }
    }
    return true;
}

static struct fetch_session *fetch_session_create(struct fetch_session_cache *cache, uint64_t owner)
{
    struct fetch_session *session = memory_alloc_zero(1, sizeof(*session));

    do {
        session->id = (int32_t)(prng_next(&cache->prng) & INT32_MAX);
    } while (session->id == 0 ||
             map_find(&cache->sessions, hash_u64((uint32_t)session->id), session_is, &session->id) != NULL);
    map_init(&session->by_partition);
    list_init(&session->partitions);
    list_init(&session->named);
    map_insert(&cache->sessions, hash_u64((uint32_t)session->id), session);
    list_append(&cache->recency, &session->link);
    session->owner = owner;
    fair_limit_add(&cache->parts, owner, slot_weight(cache), &session->owner_link);
    return session;
}

static struct session_partition *session_add_partition(struct fetch_session_cache *cache,
                                                       struct fetch_session *session, const struct session_key *key)
{
    struct session_partition *partition = memory_alloc_zero(1, sizeof(*partition));

    partition->topic_id = key->topic_id;
    if (!session->uses_topic_ids) {
        partition->topic = (struct string){memory_copy(key->topic.data, key->topic.size), key->topic.size};
    }
    partition->resolved_at = INT64_MIN;
    partition->sent_high_watermark = -1;
    partition->sent_log_start_offset = -1;
    list_init(&partition->named_link);
    list_append(&session->partitions, &partition->link);
    map_insert(&session->by_partition, session_key_hash(key), partition);
    cache->partition_count++;
    fair_limit_add(&cache->parts, session->owner, 1, NULL);
    return partition;
}

static struct session_key session_key_for(const struct fetch_session *session, struct string topic,
                                          struct uuid topic_id, int32_t partition)
{
    return (struct session_key){session->uses_topic_ids ? STRING_NULL : topic,
                                session->uses_topic_ids ? topic_id : UUID_ZERO, partition};
}

static struct session_partition *session_find(const struct fetch_session *session, const struct session_key *key)
{
    return map_find(&session->by_partition, session_key_hash(key), session_partition_is, key);
}

struct session_partition *fetch_session_find(const struct fetch_session *session, struct string topic,
                                             struct uuid topic_id, int32_t partition)
{
    const struct session_key key = session_key_for(session, topic, topic_id, partition);

    return session_find(session, &key);
}

/* False: there is no room for another partition. */
static bool session_take(struct fetch_session_cache *cache, struct fetch_session *session,
                         const struct fetch_request_topics *topic,
                         const struct fetch_request_topics_partitions *wanted)
{
    const struct session_key key = session_key_for(session, topic->topic, topic->topic_id, wanted->partition);
    struct session_partition *partition = session_find(session, &key);

    if (partition == NULL) {
        if (!fetch_session_make_room(cache, session->owner, 0, 1, session->used_ns)) {
            return false;
        }
        partition = session_add_partition(cache, session, &key);
    }
    partition->position = fetch_position_of(partition->position.topic_id, wanted);
    if (session->news != NULL) {
        partition->sent_error = false; /* the next one is about something else */
        fetch_session_name(session, partition);
    }
    return true;
}

static void session_forget(struct fetch_session_cache *cache, struct fetch_session *session,
                           const struct fetch_request_forgotten_topics_data *topic, int32_t index)
{
    const struct session_key key = session_key_for(session, topic->topic, topic->topic_id, index);
    struct session_partition *partition = session_find(session, &key);

    if (partition == NULL) {
        return;
    }
    if (session->news != NULL) {
        session->news->forget(session->news, partition);
    }
    const bool removed = map_remove(&session->by_partition, session_key_hash(&key), partition);

    ASSERT(removed);
    cache->partition_count--;
    fair_limit_remove(&cache->parts, session->owner, 1, NULL);
    session_partition_free(partition);
}

/* Moves on to the next of `count` partitions, or to the next topic. */
static void session_place_advance(struct session_place *place, int32_t count)
{
    place->partition++;
    if (place->partition >= count) {
        place->partition = 0;
        place->topic++;
    }
}

enum session_update fetch_session_update(struct fetch_session_cache *cache, struct fetch_session *session,
                                         const struct fetch_request *request, struct session_place *place)
{
    int32_t left = FETCH_SESSION_UPDATE_MAX;

    for (; !place->forgets && place->topic < request->topics_count && left > 0; left--) {
        const struct fetch_request_topics *topic = &request->topics[place->topic];

        if (place->partition < topic->partitions_count &&
            !session_take(cache, session, topic, &topic->partitions[place->partition])) {
            fetch_session_remove(cache, session);
            return SESSION_FULL;
        }
        session_place_advance(place, topic->partitions_count);
    }
    if (!place->forgets && place->topic == request->topics_count) {
        *place = (struct session_place){.forgets = true};
    }
    for (; place->forgets && place->topic < request->forgotten_topics_data_count && left > 0; left--) {
        const struct fetch_request_forgotten_topics_data *topic = &request->forgotten_topics_data[place->topic];

        if (place->partition < topic->partitions_count) {
            session_forget(cache, session, topic, topic->partitions[place->partition]);
        }
        session_place_advance(place, topic->partitions_count);
    }
    return place->forgets && place->topic == request->forgotten_topics_data_count ? SESSION_UPDATED : SESSION_UPDATING;
}

static int64_t fetch_request_partitions(const struct fetch_request *request)
{
    int64_t count = 0;

    for (int32_t i = 0; i < request->topics_count; i++) {
        count += request->topics[i].partitions_count;
    }
    return count;
}

/* A session copies the names that its client wrote, once for each partition: only what could be a topic's. */
static bool fetch_request_is_remembered(const struct fetch_request *request)
{
    for (int32_t i = 0; i < request->topics_count; i++) {
        if (request->topics[i].topic.size > TOPIC_NAME_MAX) {
            return false;
        }
    }
    return true;
}

int16_t fetch_session_begin(struct fetch_session_cache *cache, const struct fetch_request *request, int16_t version,
                            struct string principal, uint64_t now_ns, struct fetch_session **session, bool *full)
{
    const bool uses_topic_ids = version >= 13;
    const int64_t named = fetch_request_partitions(request);
    const uint64_t owner = fair_user_id(principal);
    struct fetch_session *found =
        request->session_id != 0
            ? map_find(&cache->sessions, hash_u64((uint32_t)request->session_id), session_is, &request->session_id)
            : NULL;

    found = found != NULL && found->owner == owner ? found : NULL;
    *session = NULL;
    *full = true;
    if (request->session_epoch <= 0) {
        /* A full fetch: it ends the session it names, and with epoch 0 opens a new one. */
        if (found != NULL && !found->busy) {
            fetch_session_remove(cache, found);
        }
        if (version < 7 || request->session_epoch < 0 || named == 0 || !fetch_request_is_remembered(request) ||
            !fetch_session_make_room(cache, owner, 1, named, now_ns)) {
            return ERROR_NONE;
        }
        found = fetch_session_create(cache, owner);
        found->uses_topic_ids = uses_topic_ids;
    } else {
        *full = false;
        if (found == NULL) {
            return ERROR_FETCH_SESSION_ID_NOT_FOUND;
        }
        if (found->busy || found->epoch != request->session_epoch) {
            return ERROR_INVALID_FETCH_SESSION_EPOCH;
        }
        if (found->uses_topic_ids != uses_topic_ids) {
            return ERROR_FETCH_SESSION_TOPIC_ID_ERROR;
        }
        if (!fetch_request_is_remembered(request)) {
            fetch_session_remove(cache, found);
            return ERROR_FETCH_SESSION_ID_NOT_FOUND;
        }
    }
    found->used_ns = now_ns;
    list_remove(&found->link);
    list_append(&cache->recency, &found->link);
    found->epoch = found->epoch == INT32_MAX ? 1 : found->epoch + 1;
    found->busy = true;
    *session = found;
    return ERROR_NONE;
}

void fetch_session_end(struct fetch_session *session)
{
    ASSERT(session->busy);
    session->busy = false;
}
