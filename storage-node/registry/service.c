/* The component, and what its decisions learn from the metadata. */
#include "storage-node/registry/service_private.h"

#include "common/base/memory.h"
#include "common/config/monitoring_config.h"
#include "common/metadata/log_starts.h"
#include "common/metadata/restore.h"
#include "common/metrics/exposition.h"
#include "common/mirror/mirror.h"

#include <inttypes.h>
#include <stdio.h>

/* A node reads this often without a request, so that it knows the newest ids if the leader fails. */
#define REGISTRY_REFRESH_NS NS_PER_SECOND
#define LINEAGE_SIZE (SERVICE_CLUSTER_ID_MAX + 64)

static const char UNADOPTED[] =
    "another registry may write to " SCHEMAS_TOPIC "; stop that one, then run `millrace schema adopt`";

static const char *service_read_only_reason(const struct image *image)
{
    const struct string name = STRING(SCHEMAS_TOPIC);

    if (image_topic_by_name(image, name) == NULL) {
        return mirror_link_selecting(image, name).data == NULL
                   ? NULL
                   : "a mirror link selects " SCHEMAS_TOPIC "; if the source lacks it, exclude it from the link";
    }
    if (mirror_topic_is_read_only(image, name)) {
        return SCHEMAS_TOPIC " is a mirror; register at the source, or promote it";
    }
    return topic_is_managed_by_registry(image, name) ? NULL : UNADOPTED;
}

void registry_service_decide(const struct registry_service *service, struct registry_call *call,
                             const struct image *image, int64_t now_ms)
{
    struct schema_reader *reader = service->shard->schema_reader;
    const char *read_only = service_read_only_reason(image);
    struct mirror_topic mirror;
    char lineage[LINEAGE_SIZE];

    (void)mirror_topic_find(image, STRING(SCHEMAS_TOPIC), &mirror);
    call->basis = schema_reader_lock(reader);
    /* The newest registrations may be lost in a restore, a mirror's promotion and an unclean election. */
    const int64_t restored = image_restored_offset(image);
    const int32_t promoted = mirror.state == MIRROR_PROMOTED ? mirror.own_epoch : -1;
    const int32_t unclean = image_unclean_epoch(image, (struct topic_partition){call->basis.topic_id, 0});

    (void)snprintf(lineage, sizeof(lineage), "%s/%" PRId64 "/%d/%d", service->shard->service->cluster_id, restored,
                   promoted, unclean);
    registry_decide(&call->exchange,
                    &(struct registry_state){.table = call->basis.table,
                                             .image = image,
                                             .read_only = read_only,
                                             .adoptable = read_only == UNADOPTED,
                                             .cluster_id = service->shard->service->cluster_id,
                                             .lineage = lineage,
                                             .final_gap = call->basis.end_offset - call->basis.records_end,
                                             .original = restored < 0 && promoted < 0 && unclean <= 0,
                                             .registration_needs_alter = service->registration_needs_alter,
                                             .now_ms = now_ms});
    schema_reader_unlock(reader);
    call->basis.table = NULL;
}

void registry_service_set_analyzer(struct registry_service *service, struct registry_analyzer *analyzer)
{
    service->analyzer = analyzer;
}

struct env *registry_service_env(const struct registry_service *service)
{
    return service->shard->env;
}

struct image *registry_service_image(struct registry_service *service)
{
    pthread_mutex_lock(&service->lock);
    struct image *image = service->image != NULL ? image_ref(service->image) : NULL;

    pthread_mutex_unlock(&service->lock);
    return image;
}

bool registry_service_try(struct registry_service *service, struct registry_call *call, const struct image *image)
{
    if (!registry_request_is_by_id(&call->exchange.request)) {
        return false;
    }
    registry_service_decide(service, call, image, 0);
    if (call->exchange.tasks.size > 0 || call->exchange.response.status != 200) {
        return false;
    }
    registry_service_count(service, call->exchange.response.status);
    return true;
}

bool registry_service_submit(struct registry_service *service, struct registry_call *call)
{
    /* In this order, a stop that misses the call has been seen by it. */
    service->calls++;
    if (service->stopping) {
        service->calls--;
        registry_response_fail(&call->exchange.response, REGISTRY_UNAVAILABLE, STRING("The node is stopping."));
        return false;
    }
    call->service = service;
    call->message.deliver = registry_call_arrived;
    env_post(service->shard->env, &call->message);
    return true;
}

/* --- metrics --- */

void registry_service_count(struct registry_service *service, unsigned status)
{
    enum registry_outcome outcome = status < 500 ? OUTCOME_REFUSED : OUTCOME_UNAVAILABLE;

    if (status == 200 || status == 404) {
        outcome = status == 200 ? OUTCOME_OK : OUTCOME_NOT_FOUND;
    } else if (status == 401 || status == 403) {
        outcome = OUTCOME_DENIED;
    }
    service->outcomes[outcome]++;
}

void registry_service_write_metrics(struct registry_service *service, struct exposition *out)
{
    static const char *const NAMES[OUTCOMES] = {"ok", "not_found", "refused", "denied", "unavailable"};

    if (service == NULL) {
        return;
    }
    const struct schema_snapshot snapshot = schema_reader_lock(service->shard->schema_reader);
    const struct metric_row sizes[] = {
        {METRIC_GAUGE, "millrace_registry_schemas", "Schema ids that the node's schema registry knows.",
         schema_table_count(snapshot.table)},
        {METRIC_GAUGE, "millrace_registry_subjects", "Subjects in the schema registry, also those deleted softly.",
         schema_table_subject_count(snapshot.table)},
        {METRIC_GAUGE, "millrace_registry_bytes", "Memory of the node's copy of the schemas; the limit is 240 MiB.",
         schema_table_bytes(snapshot.table)}};
    const struct metric_row counters[] = {
        {METRIC_COUNTER, "millrace_registry_changes_total",
         "Registrations, deletions and changes of settings that this node has committed.", service->changes},
        {METRIC_COUNTER, "millrace_registry_conflicts_total",
         "Changes that this node decided again, because another had written first.", service->conflicts}};

    schema_reader_unlock(service->shard->schema_reader);
    exposition_rows(out, sizes, snapshot.loaded ? ARRAY_COUNT(sizes) : 0);
    exposition_rows(out, counters, ARRAY_COUNT(counters));
    exposition_family(out, METRIC_COUNTER, "millrace_registry_requests_total",
                      "Requests to the schema registry, by result: ok, not_found, refused, denied or unavailable.");
    for (size_t i = 0; i < OUTCOMES; i++) {
        exposition_count(out, &(struct metric_label){"result", string_of(NAMES[i])}, 1, service->outcomes[i]);
    }
}

/* --- the component --- */

static void service_refreshed(struct shard_call *call)
{
    struct registry_service *service = CONTAINER_OF(call, struct registry_service, refresh.call);

    service->refreshing = false;
    if (!service->stopping) {
        env_timer_start(service->shard->env, &service->refresh_timer, REGISTRY_REFRESH_NS);
    }
}

static void service_refresh(void *context)
{
    struct registry_service *service = context;

    service->refreshing = true;
    schema_reader_ask(service->shard, &service->refresh, service_refreshed);
}

static struct registry_service *service_of(const struct shard *shard)
{
    return shard->index == 0 ? shard->service->registry : NULL;
}

void registry_service_create(struct shard *shard)
{
    size_t listeners = 0;

    (void)config_list(shard->service->config, REGISTRY_LISTENER, &listeners);
    if (shard->index != 0 || listeners == 0) {
        return;
    }
    struct registry_service *service = memory_alloc_zero(1, sizeof(*service));

    service->shard = shard;
    service->registration_needs_alter = config_boolean(shard->service->config, "schema.registry.require.alter");
    service->refresh.table_only = true;
    list_init(&service->undecided);
    list_init(&service->writers);
    env_timer_init(&service->refresh_timer, service_refresh, service);
    pthread_mutex_init(&service->lock, NULL);
    shard->service->registry = service;
}

static void service_publish_image(struct registry_service *service)
{
    struct image *old = service->image;

    pthread_mutex_lock(&service->lock);
    service->image = image_ref(service->shard->image);
    pthread_mutex_unlock(&service->lock);
    image_unref(old);
}

void registry_service_open(struct registry_service *service)
{
    if (service != NULL && service->image == NULL && !service->stopping) {
        service_publish_image(service);
        service_refresh(service);
    }
}

void registry_service_on_image(struct shard *shard)
{
    struct registry_service *service = service_of(shard);

    if (service != NULL && service->image != NULL) {
        service_publish_image(service);
    }
}

void registry_service_stop(struct shard *shard)
{
    struct registry_service *service = service_of(shard);

    if (service != NULL) {
        service->stopping = true;
        env_timer_stop(shard->env, &service->refresh_timer);
        registry_append_cancel(service);
    }
}

bool registry_service_idle(const struct shard *shard)
{
    const struct registry_service *service = service_of(shard);

    return service == NULL || (service->calls == 0 && !service->refreshing);
}

void registry_service_destroy(struct shard *shard)
{
    struct registry_service *service = service_of(shard);

    if (service != NULL) {
        image_unref(service->image);
        pthread_mutex_destroy(&service->lock);
        memory_free(service);
        shard->service->registry = NULL;
    }
}
