/* See components.h. */
#include "storage-node/node/components.h"

#include "common/base/memory.h"
#include "storage-node/backup/backups.h"
#include "storage-node/coordinator/share/share_state_client.h"
#include "storage-node/coordinator/transaction/marker_sender.h"
#include "storage-node/fetcher/replica_fetcher.h"
#include "storage-node/hot_keys/key_sampler.h"
#include "storage-node/mirror/agent/agent.h"
#include "storage-node/mirror/copy/copier.h"
#include "storage-node/node/node_private.h"
#include "storage-node/peer/peer_probe.h"
#include "storage-node/registry/service.h"
#include "storage-node/schemas/schema_reader.h"
#include "storage-node/schemas/schema_view.h"
#include "storage-node/scrub/scrub.h"
#include "storage-node/server/admin/topic_listing.h"
#include "storage-node/server/fetch/fetch_session.h"
#include "storage-node/server/fetch/wakeups.h"
#include "storage-node/server/produce/conversion.h"
#include "storage-node/server/produce/produce_relay.h"
#include "storage-node/server/produce/refused_batches.h"
#include "storage-node/server/share/share_service.h"
#include "storage-node/server/shard/auto_topic_creation.h"
#include "storage-node/tier/cache/cache.h"
#include "storage-node/tier/tier.h"

/* Each hook has the contract of the function of components.h that calls it. */
struct component {
    void (*create)(struct shard *shard);
    void (*stop)(struct shard *shard); /* may be NULL */
    void (*destroy)(struct shard *shard);
    /* The remaining hooks may be NULL. */
    bool (*idle)(const struct shard *shard);
    void (*on_image)(struct shard *shard);
    void (*on_partition)(struct shard *shard, struct partition *partition, enum partition_event event);
};

/* --- replication: the hosted replicas, and the fetchers of those that follow --- */

static void replication_create(struct shard *shard)
{
    const struct config *config = shard->service->config;
    const struct replica_fetchers_options options = {
        .env = shard->env,
        .replicas = &shard->replicas,
        .throttle = &shard->service->fetch_throttle,
        .balance_throttle = &shard->service->balance_throttle,
        .lost = &shard->service->lost,
        .node_id = shard->node_id,
        .incarnation_id = node_of_shard(shard)->incarnation.registration.incarnation_id,
        .network = shard->service->network,
        .wait_ms = (uint32_t)config_int32(config, "replica.fetch.wait.max.ms"),
        .wait_fixed = config_is_given(config, "replica.fetch.wait.max.ms"),
        .timeout_ms = (uint32_t)config_int32(config, "replica.socket.timeout.ms"),
        .backoff_ms = (uint32_t)config_int32(config, "replica.fetch.backoff.ms"),
        .partition_bytes_max = config_int32(config, "replica.fetch.max.bytes"),
        .partition_bytes_fixed = config_is_given(config, "replica.fetch.max.bytes"),
        .response_bytes_max = config_int32(config, "replica.fetch.response.max.bytes"),
        .batch_bytes_max = (uint32_t)config_int64(config, "socket.request.max.bytes"),
    };

    shard_create_replicas(shard);
    shard->replicas.unregistered = true;
    shard->fetchers = replica_fetchers_create(&options);
}

static void replication_stop(struct shard *shard)
{
    replica_fetchers_stop(shard->fetchers);
    replica_set_stop(&shard->replicas);
}

static void replication_destroy(struct shard *shard)
{
    replica_fetchers_destroy(shard->fetchers);
    replica_set_deinit(&shard->replicas);
}

static bool replication_idle(const struct shard *shard)
{
    return replica_set_settled(&shard->replicas) && replica_fetchers_idle(shard->fetchers);
}

static void replication_on_image(struct shard *shard)
{
    if (replica_fetchers_set_image(shard->fetchers, shard->image)) {
        replica_set_note_registered(&shard->replicas);
    }
}

/* A fetcher takes a partition as soon as it is added, and waits for its log itself. */
static void replication_on_partition(struct shard *shard, struct partition *partition, enum partition_event event)
{
    if (event != PARTITION_EVENT_OPENED) {
        replica_fetchers_on_role_change(shard->fetchers, partition);
        replica_set_inspect(partition);
    }
}

/* --- probes: whether a follower, or a node that the controller misses, is silent --- */

static void probes_create(struct shard *shard)
{
    const struct peer_probes_options options = {
        .env = shard->env,
        .node_id = shard->node_id,
        .network = &shard->service->network,
        .image = &shard->image,
        .controller_heard_ns = &shard->service->controller_heard_ns,
        .suspects = &shard->service->suspects,
        .timeout_ns = (uint64_t)config_int32(shard->service->config, "broker.silence.timeout.ms") * NS_PER_MS};

    shard->replicas.host.probes = peer_probes_create(&options);
}

static void probes_stop(struct shard *shard)
{
    peer_probes_stop(shard->replicas.host.probes);
}

static void probes_destroy(struct shard *shard)
{
    peer_probes_destroy(shard->replicas.host.probes);
    shard->replicas.host.probes = NULL;
}

static bool probes_idle(const struct shard *shard)
{
    return peer_probes_idle(shard->replicas.host.probes);
}

/* --- share state: the share coordinators, and the client by which groups and share-partitions reach them --- */

static void share_state_create_topic(void *context)
{
    topic_wish(context, STRING(SHARE_STATE_TOPIC));
}

static void share_state_create(struct shard *shard)
{
    const struct share_state_client_options options = {.env = shard->env,
                                                       .node_id = shard->node_id,
                                                       .network = &shard->service->network,
                                                       .create_topic = share_state_create_topic,
                                                       .context = shard};

    shard->share_state = share_state_client_create(&options);
    share_coordinators_init(&shard->share_coordinators, shard->service->config, shard->env, &shard->replicas,
                            &shard->image);
}

static void share_state_stop(struct shard *shard)
{
    coordinators_stop(&shard->share_coordinators.set);
    share_state_client_stop(shard->share_state);
}

static void share_state_destroy(struct shard *shard)
{
    coordinators_deinit(&shard->share_coordinators.set);
    share_state_client_destroy(shard->share_state);
}

static bool share_state_idle(const struct shard *shard)
{
    return shard->share_coordinators.set.jobs == 0 && share_state_client_idle(shard->share_state);
}

static void share_state_on_image(struct shard *shard)
{
    share_state_client_set_image(shard->share_state, shard->image);
}

static void share_state_on_partition(struct shard *shard, struct partition *partition, enum partition_event event)
{
    if (event != PARTITION_EVENT_ADDED) {
        coordinators_on_role_change(&shard->share_coordinators.set, partition);
    }
}

/* --- the group coordinators --- */

static void groups_create(struct shard *shard)
{
    group_service_init(&shard->groups, shard->service->config, shard->env, &shard->replicas, &shard->image,
                       shard->share_state);
}

static void groups_stop(struct shard *shard)
{
    group_service_stop(&shard->groups);
}

static void groups_destroy(struct shard *shard)
{
    group_service_deinit(&shard->groups);
}

static bool groups_idle(const struct shard *shard)
{
    return group_service_idle(&shard->groups);
}

static void groups_on_image(struct shard *shard)
{
    group_service_on_image(&shard->groups);
}

static void groups_on_partition(struct shard *shard, struct partition *partition, enum partition_event event)
{
    if (event != PARTITION_EVENT_ADDED) {
        group_service_on_role_change(&shard->groups, partition);
    }
}

/* --- transactions: the coordinators, the sender of their markers, and verification for partition leaders --- */

static void transactions_create(struct shard *shard)
{
    struct marker_sink markers;

    shard->markers = marker_sender_create(shard->env, shard->node_id, &shard->service->network);
    markers = marker_sender_sink(shard->markers);
    transaction_service_init(&shard->transactions, shard->service->config, shard->env, &shard->replicas, &markers);
    transaction_verifier_init(&shard->gate, shard->env, shard->node_id, &shard->service->network, &shard->image);
}

static void transactions_stop(struct shard *shard)
{
    transaction_service_stop(&shard->transactions);
    marker_sender_stop(shard->markers);
    transaction_verifier_stop(&shard->gate);
}

static void transactions_destroy(struct shard *shard)
{
    transaction_service_deinit(&shard->transactions);
    marker_sender_destroy(shard->markers);
    transaction_verifier_deinit(&shard->gate);
}

static bool transactions_idle(const struct shard *shard)
{
    return transaction_service_idle(&shard->transactions) && marker_sender_idle(shard->markers) &&
           transaction_verifier_idle(&shard->gate);
}

static void transactions_on_image(struct shard *shard)
{
    marker_sender_set_image(shard->markers, shard->image);
    transaction_verifier_set_image(&shard->gate);
}

static void transactions_on_partition(struct shard *shard, struct partition *partition, enum partition_event event)
{
    if (event != PARTITION_EVENT_ADDED) {
        transaction_service_on_role_change(&shard->transactions, partition);
    }
}

/* --- produce: producer ids, traffic counters, key samples, batch conversion, and the relay to the next leader --- */

static void produce_create(struct shard *shard)
{
    list_init(&shard->producer_ids.waiting);
    traffic_init(&shard->traffic);
    shard->keys = key_sampler_create(shard->env, env_random(shard->env));
    if (!config_boolean(shard->service->config, "hot.keys.enable")) {
        key_sampler_stop(shard->keys);
    }
    shard->refused = memory_alloc(sizeof(*shard->refused));
    refused_batches_init(shard->refused);
    shard->conversions = memory_alloc_zero(1, sizeof(*shard->conversions));
    conversions_init(shard->conversions, shard->env);
    shard->relay = memory_alloc_zero(1, sizeof(*shard->relay));
    produce_relay_init(shard->relay, shard->env, shard->node_id, &shard->service->network);
}

static void produce_stop(struct shard *shard)
{
    produce_relay_stop(shard->relay);
    key_sampler_stop(shard->keys);
}

static void produce_destroy(struct shard *shard)
{
    produce_relay_deinit(shard->relay);
    memory_free(shard->relay);
    conversions_deinit(shard->conversions);
    memory_free(shard->conversions);
    refused_batches_deinit(shard->refused);
    memory_free(shard->refused);
    key_sampler_destroy(shard->keys);
    traffic_deinit(&shard->traffic);
}

static bool produce_idle(const struct shard *shard)
{
    return produce_relay_idle(shard->relay) && key_sampler_idle(shard->keys);
}

static void produce_on_image(struct shard *shard)
{
    produce_relay_set_image(shard->relay, shard->image);
}

/* --- fetch: fetch sessions, and the wake-ups of requests that wait for records --- */

static void fetch_create(struct shard *shard)
{
    const size_t slots = (size_t)config_int64(shard->service->config, "max.incremental.fetch.session.cache.slots");

    shard->wakes = memory_alloc_zero(1, sizeof(*shard->wakes));
    wakes_init(shard->wakes, shard->env);
    shard->sessions = memory_alloc_zero(1, sizeof(*shard->sessions));
    fetch_session_cache_init(shard->sessions, shard->env, slots / shard->count, env_random(shard->env));
    shard->sessions->slot_loan.budget = &shard->service->budgets.session_slots;
    shard->sessions->partition_loan.budget = &shard->service->budgets.session_partitions;
}

static void fetch_stop(struct shard *shard)
{
    fetch_session_cache_stop(shard->sessions);
}

static void fetch_destroy(struct shard *shard)
{
    fetch_session_cache_deinit(shard->sessions);
    memory_free(shard->sessions);
    wakes_deinit(shard->wakes);
    memory_free(shard->wakes);
}

/* --- copying into the mirror partitions that the shard leads --- */

static void copier_create(struct shard *shard)
{
    const struct node *node = node_of_shard(shard);

    mirror_copier_create(shard, node->options.secret, node->gate.quotas);
}

static void copier_on_partition(struct shard *shard, struct partition *partition, enum partition_event event)
{
    (void)event;
    mirror_copier_on_partition(shard, partition);
}

/* --- the agents of mirror links --- */

static void agents_create(struct shard *shard)
{
    mirror_agents_create(shard, node_of_shard(shard)->options.secret);
}

/* --- tiered storage --- */

static void tiering_on_partition(struct shard *shard, struct partition *partition, enum partition_event event)
{
    tier_on_partition(shard, partition, event == PARTITION_EVENT_OPENED);
}

/* --- whole copies in the store --- */

static void copies_create(struct shard *shard)
{
    backups_create(shard, shard_tell_end, shard_partition_needs_room);
}

/* --- the table --- */

static const struct component COMPONENTS[] = {
    {replication_create, replication_stop, replication_destroy, replication_idle, replication_on_image,
     replication_on_partition},
    {probes_create, probes_stop, probes_destroy, probes_idle, NULL, NULL},
    {share_state_create, share_state_stop, share_state_destroy, share_state_idle, share_state_on_image,
     share_state_on_partition},
    {groups_create, groups_stop, groups_destroy, groups_idle, groups_on_image, groups_on_partition},
    {transactions_create, transactions_stop, transactions_destroy, transactions_idle, transactions_on_image,
     transactions_on_partition},
    /* Before the reader, whose client must have no calls when it stops. */
    {registry_service_create, registry_service_stop, registry_service_destroy, registry_service_idle,
     registry_service_on_image, NULL},
    {schema_reader_create, schema_reader_stop, schema_reader_destroy, schema_reader_idle, schema_reader_on_image, NULL},
    {schema_view_create, schema_view_stop, schema_view_destroy, schema_view_idle, schema_view_on_image, NULL},
    {produce_create, produce_stop, produce_destroy, produce_idle, produce_on_image, NULL},
    {fetch_create, fetch_stop, fetch_destroy, NULL, NULL, NULL},
    {topic_listings_create, NULL, topic_listings_destroy, NULL, NULL, NULL},
    {tier_create, tier_stop, tier_destroy, tier_idle, tier_on_image, tiering_on_partition},
    {tier_cache_create, tier_cache_stop, tier_cache_destroy, tier_cache_idle, NULL, NULL},
    {share_service_create, share_service_stop, share_service_destroy, share_service_idle, share_service_on_image, NULL},
    {copier_create, mirror_copier_stop, mirror_copier_destroy, mirror_copier_idle, mirror_copier_on_image,
     copier_on_partition},
    {agents_create, mirror_agents_stop, mirror_agents_destroy, mirror_agents_idle, mirror_agents_on_image, NULL},
    {copies_create, backups_stop, backups_destroy, backups_idle, backups_on_image, NULL},
    {scrub_create, scrub_stop, scrub_destroy, scrub_idle, scrub_on_image, NULL},
};

void shard_components_create(struct shard *shard)
{
    for (size_t i = 0; i < ARRAY_COUNT(COMPONENTS); i++) {
        COMPONENTS[i].create(shard);
    }
}

void shard_components_stop(struct shard *shard)
{
    for (size_t i = 0; i < ARRAY_COUNT(COMPONENTS); i++) {
        if (COMPONENTS[i].stop != NULL) {
            COMPONENTS[i].stop(shard);
        }
    }
}

bool shard_components_idle(const struct shard *shard)
{
    for (size_t i = 0; i < ARRAY_COUNT(COMPONENTS); i++) {
        if (COMPONENTS[i].idle != NULL && !COMPONENTS[i].idle(shard)) {
            return false;
        }
    }
    return true;
}

void shard_components_destroy(struct shard *shard)
{
    for (size_t i = ARRAY_COUNT(COMPONENTS); i > 0; i--) {
        COMPONENTS[i - 1].destroy(shard);
    }
}

void shard_components_on_image(struct shard *shard)
{
    for (size_t i = 0; i < ARRAY_COUNT(COMPONENTS); i++) {
        if (COMPONENTS[i].on_image != NULL) {
            COMPONENTS[i].on_image(shard);
        }
    }
}

void shard_components_on_partition(struct shard *shard, struct partition *partition, enum partition_event event)
{
    for (size_t i = 0; i < ARRAY_COUNT(COMPONENTS); i++) {
        if (COMPONENTS[i].on_partition != NULL) {
            COMPONENTS[i].on_partition(shard, partition, event);
        }
    }
}
