/* Asks a source for the leaders of the partitions that a shard copies, and then for the offsets that they want. Offsets
 * always follow a Metadata response, which proves that the address still leads to the same cluster and topic. */
#include "common/base/backoff.h"
#include "common/base/memory.h"
#include "common/wire/error.h"
#include "storage-node/mirror/copy/copier_private.h"
#include "wire/metadata.h"

#include <stdlib.h>

#define LOOKUP_METADATA_VERSION_MIN 7 /* Kafka 2.1: the first with leader epochs */
#define LOOKUP_TIMEOUT_MS 10000
#define LOOKUP_BACKOFF_MIN_NS (20 * NS_PER_MS)
#define LOOKUP_BACKOFF_MAX_NS (THRESHOLD("mirror.lookup_backoff_ms", UINT64_C(1000), 100, 500) * NS_PER_MS)
/* A leader that is cut off from its cluster reports no error, so the leaders are also looked up without one. */
#define LOOKUP_INTERVAL_NS (THRESHOLD("mirror.lookup_interval_ms", UINT64_C(15000), 1000, 3000) * NS_PER_MS)

struct offsets_lookup {
    struct offsets_query query;
    struct copy_link *link;
    struct arena arena;
    struct copy_time asked;
    struct image *image; /* as it was then; one reference */
};

/* --- offsets --- */

static void offsets_lookup_free(struct copy_link *link)
{
    struct offsets_lookup *lookup = link->lookups.offsets;

    offsets_query_cancel(&lookup->query);
    image_unref(lookup->image);
    arena_deinit(&lookup->arena);
    memory_free(lookup);
    link->lookups.offsets = NULL;
}

static void offsets_lookup_take(const struct offsets_lookup *lookup, const struct mirror_topic *topic,
                                const struct partition_offsets *result)
{
    const struct mirror_copier *copier = lookup->link->copier;
    const struct partition *partition = replica_set_find(&copier->shard->replicas, topic->id, result->partition);
    struct copy *copy = partition != NULL ? copy_find(partition) : NULL;
    const struct offsets_options *options = &lookup->query.options;
    struct copy_offsets offsets = {.start = result->start,
                                   .end = result->end,
                                   .at_time = -1,
                                   .generation = topic->generation,
                                   .asked = lookup->asked};
    struct copy_log log;

    /* The client's cache may name a deposed leader, which the copy's own route has refused. */
    if (copy == NULL || copy->link != lookup->link || copy->leader == NULL || result->leader != copy->leader ||
        !copy_read_log(copy, &log)) {
        return;
    }
    if (result->start < 0 || result->end < 0) {
        if (copy->fetcher == NULL) {
            copy_fail(copy, copy_error_text(result->error));
        }
        return;
    }
    /* No record was that late when the source was asked, but one may have arrived before it was asked for its end. */
    if (options->by_time && options->time_ms == topic->from_ms && result->at_time != KAFKA_UNKNOWN) {
        offsets.at_time = result->at_time >= 0 ? result->at_time : copy->end_before_time;
    }
    copy->end_before_time = result->end;
    copy->listed_start = result->start;
    copy_rules_offsets(&copy->rules, &log, copier_time(copier), &offsets);
    copier_wake(copy);
}

static void offsets_lookup_done(void *context)
{
    const struct offsets_lookup *lookup = context;
    struct mirror_topic topic = {0};

    for (size_t i = 0; i < lookup->query.count; i++) {
        const struct partition_offsets *result = &lookup->query.partitions[i];

        if (!string_equal(topic.name, result->topic)) {
            (void)mirror_topic_find(lookup->image, result->topic, &topic);
        }
        offsets_lookup_take(lookup, &topic, result);
    }
    offsets_lookup_free(lookup->link);
}

/* A query has one time. The copies that want another get it in a later round. */
static void offsets_lookup_start(struct copy_link *link, size_t count)
{
    struct offsets_lookup *lookup = memory_alloc_zero(1, sizeof(*lookup));
    struct offsets_query *query = &lookup->query;
    struct string name = STRING_NULL;

    lookup->link = link;
    lookup->asked = copier_time(link->copier);
    lookup->image = image_ref(link->copier->image);
    arena_init(&lookup->arena, SIZE_MAX / 2);
    query->options = (struct offsets_options){.start = true, .end = true, .timeout_ms = LOOKUP_TIMEOUT_MS};
    query->partitions = arena_need(&lookup->arena, count, sizeof(*query->partitions));
    query->done = offsets_lookup_done;
    query->context = lookup;
    link->lookups.offsets = lookup;
    LIST_EACH(each, &link->copies)
    {
        const struct copy *copy = LIST_ENTRY(each, struct copy, link_link);
        struct copy_log log;

        if (copy->leader == NULL || !copy_read_log(copy, &log) ||
            !copy_rules_wants_offsets(&copy->rules, &log, lookup->asked)) {
            continue;
        }
        if (!string_is(name, copy->partition->topic->name)) {
            name = arena_copy_string(&lookup->arena, string_of(copy->partition->topic->name));
        }
        query->partitions[query->count++] =
            (struct partition_offsets){.topic = name, .partition = copy->partition->index};
        if (copy_rules_wants_from(&copy->rules, &log)) {
            query->options.by_time = true;
            query->options.time_ms = copy->rules.config.from_ms;
        }
    }
    if (query->count == 0) {
        offsets_lookup_free(link);
        return;
    }
    qsort(query->partitions, query->count, sizeof(*query->partitions), partition_offsets_compare);
    offsets_query_start(&link->source->client, query);
}

/* --- leaders --- */

static void copy_route(struct copy *copy, const struct copy_log *log)
{
    struct kafka_client *client = &copy->link->source->client;
    const struct string name = string_of(copy->partition->topic->name);
    const int32_t index = copy->partition->index;
    const struct cached_topic *topic = metadata_cache_topic(&client->metadata, name);
    struct kafka_server *leader = kafka_leader(client, name, index);
    const struct copy_route route = {
        .error = (int16_t)(leader != NULL ? ERROR_NONE : metadata_cache_error(&client->metadata, name, index)),
        .topic_id = topic != NULL && topic->error == ERROR_NONE ? topic->id : UUID_ZERO,
        .leader_epoch = leader != NULL && topic != NULL ? topic->partitions[index].leader_epoch : -1};
    const enum copy_route_verdict verdict = copy_rules_route(&copy->rules, log, copier_time(copy->copier), &route);

    if (verdict == COPY_ROUTE_NONE) {
        copy_fail(copy, copy_error_text((int16_t)(route.error != ERROR_NONE ? route.error : ERROR_UNKNOWN_TOPIC_ID)));
    } else if (verdict == COPY_ROUTE_STALE && copy->leader == NULL) {
        copy_fail(copy, "the source reports a lower leader epoch than before");
    } else if (verdict == COPY_ROUTE_USE && (leader != copy->leader || route.leader_epoch != copy->leader_epoch ||
                                             !uuid_equal(route.topic_id, copy->source_id))) {
        fetcher_remove(copy);
        copy->leader = leader;
        copy->leader_epoch = route.leader_epoch;
        copy->source_id = route.topic_id;
        copier_wake(copy);
    }
}

static void copy_take_metadata(struct copy *copy, const struct kafka_call *call)
{
    const struct metadata_response *response = call->response;
    const struct string cluster_id = copy->link->stored.source_cluster_id;
    struct copy_log log;

    if (call->status != STATUS_OK || response->error_code != ERROR_NONE) {
        /* A session with a leader that responds goes on. */
        if (copy->leader == NULL) {
            copy_fail(copy, call->status != STATUS_OK ? copy_status_text(call->status)
                                                      : copy_error_text(response->error_code));
        }
    } else if ((cluster_id.size > 0 && !string_equal(cluster_id, response->cluster_id)) ||
               mirror_source_is_replaced(&copy->link->stored, response->history_id)) {
        copy_rules_stop(&copy->rules, MIRROR_STOP_OTHER_CLUSTER, -1, "");
        copy_fail(copy, mirror_stop_text(MIRROR_STOP_OTHER_CLUSTER));
    } else if (copy_read_log(copy, &log)) {
        copy_route(copy, &log);
    }
}

static void lookups_end_metadata(struct copy_link *link)
{
    kafka_call_deinit(&link->lookups.metadata);
    arena_deinit(&link->lookups.arena);
    link->lookups.running = false;
}

static void lookups_metadata_done(struct kafka_call *call)
{
    struct copy_link *link = call->context;
    struct link_lookups *lookups = &link->lookups;
    const bool current = lookups->generation == link->source->generation;
    const uint64_t now_ns = env_now_ns(link->copier->env);
    size_t count = 0;

    LIST_EACH(each, &link->copies)
    {
        struct copy *copy = LIST_ENTRY(each, struct copy, link_link);

        if (copy->asked && current) {
            copy_take_metadata(copy, call);
        }
        if (copy->leader == NULL && !env_timer_active(&copy->retry)) {
            copier_wake(copy); /* it has come too late for this round, and asks for the next */
        }
        copy->asked = false;
        count++;
    }
    if (call->server != NULL) {
        kafka_server_demote(call->server); /* the next round asks another broker, in case this one is stale */
    }
    if (call->status == STATUS_TIMEOUT) {
        kafka_client_drop_stalled(&link->source->client);
    }
    if (call->status == STATUS_OK && current && count > 0 && lookups->offsets == NULL) {
        offsets_lookup_start(link, count);
    }
    lookups->backoff_ns = now_ns > lookups->next_ns + (2 * LOOKUP_BACKOFF_MAX_NS) ? 0 : lookups->backoff_ns;
    lookups->backoff_ns = backoff_next(lookups->backoff_ns, LOOKUP_BACKOFF_MIN_NS, LOOKUP_BACKOFF_MAX_NS);
    lookups->next_ns = now_ns + lookups->backoff_ns;
    lookups->last_ns = now_ns;
    lookups_end_metadata(link);
}

static int compare_lookup_topics(const void *a, const void *b)
{
    return string_compare(((const struct metadata_request_topics *)a)->name,
                          ((const struct metadata_request_topics *)b)->name);
}

/* Lists each topic of the link's copies once. */
static void metadata_list_topics(struct copy_link *link, struct metadata_request *request)
{
    struct arena *arena = &link->lookups.arena;
    size_t count = 0;

    LIST_EACH(each, &link->copies)
    {
        count++;
    }
    request->topics = arena_need(arena, count + 1, sizeof(*request->topics));
    count = 0;
    LIST_EACH(each, &link->copies)
    {
        struct copy *copy = LIST_ENTRY(each, struct copy, link_link);
        const char *name = copy->partition->topic->name;

        copy->asked = !copy_rules_stopped(&copy->rules);
        if (copy->asked && (count == 0 || !string_is(request->topics[count - 1].name, name))) {
            request->topics[count++].name = arena_copy_string(arena, string_of(name));
        }
    }
    qsort(request->topics, count, sizeof(*request->topics), compare_lookup_topics);
    for (size_t i = 0; i < count; i++) {
        if (i == 0 || !string_equal(request->topics[i].name, request->topics[request->topics_count - 1].name)) {
            request->topics[request->topics_count++] = request->topics[i];
        }
    }
}

static void lookups_start(void *context)
{
    struct copy_link *link = context;
    struct link_lookups *lookups = &link->lookups;

    if (!link->source->ready) {
        return;
    }
    arena_init(&lookups->arena, SIZE_MAX / 2);
    struct metadata_request *request = arena_need(&lookups->arena, 1, sizeof(*request));

    metadata_list_topics(link, request);
    request->include_history_id = true;
    lookups->running = true;
    lookups->generation = link->source->generation;
    lookups->metadata = (struct kafka_call){.key = API_METADATA,
                                            .version_min = LOOKUP_METADATA_VERSION_MIN,
                                            .version_max = INT16_MAX,
                                            .request = request,
                                            .timeout_ms = LOOKUP_TIMEOUT_MS,
                                            .done = lookups_metadata_done,
                                            .context = link};
    kafka_call_start(&link->source->client, &lookups->metadata);
}

void lookups_schedule(struct copy_link *link, bool urgent)
{
    struct link_lookups *lookups = &link->lookups;
    const uint64_t now_ns = env_now_ns(link->copier->env);

    if (!lookups->running && !env_timer_active(&lookups->timer) &&
        (urgent || now_ns - lookups->last_ns >= LOOKUP_INTERVAL_NS)) {
        env_timer_start(link->copier->env, &lookups->timer, lookups->next_ns > now_ns ? lookups->next_ns - now_ns : 0);
    }
}

void lookups_init(struct copy_link *link)
{
    env_timer_init(&link->lookups.timer, lookups_start, link);
}

void lookups_cancel(struct copy_link *link)
{
    env_timer_stop(link->copier->env, &link->lookups.timer);
    if (link->lookups.running) {
        lookups_end_metadata(link);
    }
    if (link->lookups.offsets != NULL) {
        offsets_lookup_free(link);
    }
}
