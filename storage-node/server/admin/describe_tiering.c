/* DescribeCluster with a tier_query: the node's replicas of tiered topics, the whole copies of others, the progress of
 * an undelete, a purge or a backup, or a probe of its store. Sizes and errors need Describe on the cluster, like those
 * of DescribeLogDirs. */
#include "common/base/integers.h"
#include "common/config/cluster/topic_config.h"
#include "common/metadata/restore.h"
#include "common/metadata/topic_name.h"
#include "common/rpc/cluster_rules.h"
#include "common/rpc/server/apis/store_check.h"
#include "common/rpc/server/auth/authorizer.h"
#include "common/rpc/server/image_request.h"
#include "common/tier/backup_state.h"
#include "common/tier/copies.h"
#include "common/tier/earlier_copies.h"
#include "common/tier/ownership.h"
#include "storage-node/backup/backups.h"
#include "storage-node/server/admin/admin_handlers.h"
#include "storage-node/server/shard/replica_selector.h"
#include "storage-node/server/shard/scatter.h"
#include "storage-node/server/shard/service.h"
#include "storage-node/tier/report.h"
#include "storage-node/tier/tier.h"
#include "wire/describe_cluster.h"

/* Further partitions of a response only say that they have an error. */
#define TIER_ERROR_TEXTS_MAX 1000
#define UNDECIDED_LISTED_MAX 20

static struct tier_report *tier_report_in(const struct rpc_request *request)
{
    return ((struct describe_cluster_response *)request->response)->tier_report;
}

static bool sees_cluster(const struct rpc_request *request)
{
    return rpc_is_allowed(request, ACL_DESCRIBE, ACL_CLUSTER, ACL_CLUSTER_NAME);
}

/* --- partitions --- */

struct tiering_visit {
    bool sees_cluster;
    size_t errors;
};

static void tiering_visit_partition(struct shard *shard, struct scatter *scatter, struct scatter_item *item)
{
    struct tiering_visit *visit = scatter->context;
    struct tier_partition_status *row = item->answer;
    const struct partition *partition = replica_set_find(&shard->replicas, item->topic_id, row->partition);

    if (partition == NULL || !tier_report_partition(shard, partition, row)) {
        return;
    }
    if (!visit->sees_cluster) {
        row->remote_bytes = row->local_bytes = row->pending_bytes = -1;
        row->error = STRING_NULL;
    } else if (row->error.data != NULL) {
        row->error = visit->errors++ < TIER_ERROR_TEXTS_MAX ? arena_copy_string(&scatter->request->arena, row->error)
                                                            : STRING("see the leader's log");
    }
}

static void tiering_add_topic(struct scatter *scatter, const struct image *image, const struct topic_image *topic,
                              struct tier_topic_status *status)
{
    const struct tiering_visit *visit = scatter->context;
    const struct topic_config_sources sources = {.image = image,
                                                 .config = scatter->home->service->config,
                                                 .broker_id = scatter->home->node_id,
                                                 .topic = topic_image_name(topic)};
    struct partition_image partition;

    *status = (struct tier_topic_status){
        .name = sources.topic,
        .topic_id = topic_image_id(topic),
        .copy_disabled = topic_config_integer(&sources, "remote.log.copy.disable") != 0,
        .undelete_ms = tier_undelete_ms(image, sources.topic, topic_config_undelete_ms(&sources)),
        .partition_count = topic_image_partition_count(topic)};
    status->partitions =
        arena_need(&scatter->request->arena, (size_t)status->partition_count, sizeof(*status->partitions));
    for (int32_t i = 0; topic_image_partition(topic, i, &partition); i++) {
        struct tier_pointer pointer;

        if (!replica_selector_is_local(scatter->home, &partition)) {
            continue;
        }
        struct tier_partition_status *row = &status->partitions[status->partitions_count++];
        const bool uploaded = tier_pointer_find(image, (struct topic_partition){status->topic_id, i}, &pointer);

        *row = tier_partition_unknown(i);
        row->remote_start = uploaded ? pointer.start_offset : 0;
        row->remote_end = uploaded ? pointer.end_offset : 0;
        if (visit->sees_cluster) {
            row->remote_bytes = uploaded ? pointer.bytes : 0;
        }
        scatter_add_replica(scatter, status->topic_id, i, NULL, row);
    }
}

/* Which topics of the image, by index, the query names; NULL: all. A topic that is named twice is reported once. */
static const bool *tiering_named_topics(struct rpc_request *request, const struct image *image)
{
    const struct tier_query *query = ((const struct describe_cluster_request *)request->body)->tier_query;

    if (query->topics_count < 0) {
        return NULL;
    }
    bool *named = arena_need(&request->arena, image_topic_count(image) + 1, sizeof(*named));

    for (int32_t i = 0; i < query->topics_count; i++) {
        if (image_topic_by_name(image, query->topics[i]) != NULL) {
            named[image_topic_lower_bound(image, query->topics[i])] = true;
        }
    }
    return named;
}

static void tiering_plan(struct rpc_request *request, const struct image *image)
{
    struct tier_report *report = tier_report_in(request);
    struct scatter *scatter = scatter_create_serial(request, tiering_visit_partition);
    struct tiering_visit *visit = arena_need(&request->arena, 1, sizeof(*visit));
    const bool *named = tiering_named_topics(request, image);

    visit->sees_cluster = sees_cluster(request);
    scatter->context = visit;
    report->topics = arena_need(&request->arena, image_topic_count(image) + 1, sizeof(*report->topics));
    for (size_t i = 0; i < image_topic_count(image); i++) {
        const struct topic_image *topic = image_topic_at(image, i);

        if ((named == NULL || named[i]) && tier_is_enabled(image, topic_image_name(topic)) &&
            rpc_is_allowed(request, ACL_DESCRIBE, ACL_TOPIC, topic_image_name(topic))) {
            tiering_add_topic(scatter, image, topic, &report->topics[report->topics_count++]);
        }
    }
    shard_scatter(request, scatter);
}

/* --- whole copies --- */

/* May run on a worker, which must not read the loop's clock, so `handler_state` points to the time of the request. */
static void report_copies(struct rpc_request *request, const struct image *image)
{
    struct tier_report *report = tier_report_in(request);
    const struct config *config = shard_of_request(request)->service->config;
    const bool *named = tiering_named_topics(request, image);
    const int64_t now_ms = *(const int64_t *)request->handler_state;
    const bool latest_only = ((const struct describe_cluster_request *)request->body)->tier_query->latest_only;

    report->backups = arena_need(&request->arena, image_topic_count(image) + 1, sizeof(*report->backups));
    for (size_t i = 0; i < image_topic_count(image); i++) {
        const struct topic_image *topic = image_topic_at(image, i);
        const bool wanted = (named == NULL || named[i]) &&
                            (latest_only ? tier_backup_is_enabled(image, topic_image_name(topic))
                                         : tier_has_copies(image, topic));

        if (!wanted || !rpc_is_allowed(request, ACL_DESCRIBE, ACL_TOPIC, topic_image_name(topic))) {
            continue;
        }
        if (latest_only) {
            report->backups[report->backups_count++] = (struct tier_backup_status){
                .topic_id = topic_image_id(topic), .backed_up_ms = tier_backed_up_ms(image, topic), .oldest_ms = -1};
        } else {
            const struct topic_config_sources sources = {
                .image = image, .config = config, .broker_id = -1, .topic = topic_image_name(topic)};

            report->backups[report->backups_count++] = tier_backup_status_of(
                image, topic, topic_config_backup_retention_ms(&sources), now_ms, &request->arena);
        }
    }
    rpc_request_complete(request);
}

/* --- an undeleted or restored topic --- */

static void note_chosen_copy(struct tier_report *report, int32_t partition, const struct chosen_copy *copy)
{
    report->oldest_copy_ms =
        report->oldest_copy_ms > 0 ? int64_min(report->oldest_copy_ms, copy->written_ms) : copy->written_ms;
    report->newest_copy_ms = int64_max(report->newest_copy_ms, copy->written_ms);
    if (copy->skipped) {
        report->with_older_copy[report->with_older_copy_count++] = partition;
    }
    if (copy->records < 0 || report->copy_records < 0 ||
        __builtin_add_overflow(report->copy_records, copy->records, &report->copy_records) ||
        __builtin_add_overflow(report->copy_bytes, copy->bytes, &report->copy_bytes)) {
        report->copy_records = report->copy_bytes = -1;
    }
    report->undecided = (int32_t)int64_min((int64_t)report->undecided + copy->undecided, INT32_MAX);
    for (int32_t i = 0; i < copy->undecided && i < UNDECIDED_NAMED_MAX; i++) {
        if (report->undecided_list_count < UNDECIDED_LISTED_MAX) {
            report->undecided_list[report->undecided_list_count++] =
                (struct tier_undecided){.partition = partition, .producer_id = copy->producer_ids[i]};
        }
    }
}

static void report_downloads(struct tier_report *report, const struct service *service)
{
    for (size_t i = 0; i < service->shard_count; i++) {
        report->downloads_failing |= backups_downloads(service->shards[i].backups, &report->downloaded_bytes);
    }
}

static void report_undeleted(struct rpc_request *request, const struct image *image)
{
    const struct uuid id = ((const struct describe_cluster_request *)request->body)->tier_query->undeleted;
    const struct topic_image *topic = image_topic_by_id(image, id);
    struct tier_report *report = tier_report_in(request);

    /* Undeleting under a new name needs only Create on it. */
    if (topic != NULL && (rpc_is_allowed(request, ACL_DESCRIBE, ACL_TOPIC, topic_image_name(topic)) ||
                          rpc_is_allowed(request, ACL_CREATE, ACL_TOPIC, topic_image_name(topic)) ||
                          rpc_is_allowed(request, ACL_CREATE, ACL_CLUSTER, ACL_CLUSTER_NAME))) {
        const int32_t count = topic_image_partition_count(topic);

        report->copies_pending = 0;
        report->copy_records = report->copy_bytes = 0;
        report->undecided_list = arena_need(&request->arena, UNDECIDED_LISTED_MAX, sizeof(*report->undecided_list));
        report->without_copy = arena_need(&request->arena, (size_t)count, sizeof(*report->without_copy));
        report->with_older_copy = arena_need(&request->arena, (size_t)count, sizeof(*report->with_older_copy));
        for (struct topic_partition partition = {id, 0}; partition.index < count; partition.index++) {
            const struct chosen_copy copy = tier_chosen_copy(image, partition);
            struct partition_image row;

            report->downloads_pending +=
                topic_image_partition(topic, partition.index, &row) && partition_is_restoring(image, topic, &row);
            if (tier_undelete_offset(image, partition) < 0) {
                report->copies_pending++;
            } else if (tier_lacks_copy(image, partition)) {
                report->without_copy[report->without_copy_count++] = partition.index;
            } else if (tier_undeleted_has_copy(image, partition)) {
                note_chosen_copy(report, partition.index, &copy);
            }
        }
    }
    rpc_request_complete(request);
}

/* --- a purged topic --- */

/* On the first shard. */
static void report_purged(struct rpc_request *request)
{
    const struct uuid id = ((const struct describe_cluster_request *)request->body)->tier_query->purged;
    struct tier_report *report = tier_report_in(request);
    const char *why = NULL;

    report->erasure = (int8_t)tier_report_erasure(request->handler_state, id, &why);
    if (why != NULL && report->obstacle.data == NULL) {
        report->obstacle = arena_copy_string(&request->arena, string_of(why));
    }
    rpc_request_complete(request);
}

/* --- a requested backup --- */

static void backup_note_pending(struct rpc_request *request, const struct topic_image *topic, int32_t partition,
                                const char *why)
{
    struct tier_report *report = tier_report_in(request);

    report->backup_pending++;
    if (why != NULL && report->obstacle.data == NULL) {
        report->obstacle =
            arena_format(&request->arena, "%.*s-%d: %s", STRING_ARGS(topic_image_name(topic)), partition, why);
    }
}

static void backup_visit_partition(struct shard *shard, struct scatter *scatter, struct scatter_item *item)
{
    const int64_t offset = ((const struct describe_cluster_request *)scatter->request->body)->tier_query->backup;
    const int32_t index = *(const int32_t *)item->answer;
    const struct partition *partition = replica_set_find(&shard->replicas, item->topic_id, index);
    struct tier_report *report = tier_report_in(scatter->request);
    struct backup_progress progress = {0};

    if (partition != NULL && partition->state == PARTITION_ONLINE && !shard->replicas.stopping) {
        progress = backups_progress(shard->backups, partition, offset);
    }
    if (progress.stored) {
        report->backup_stored++;
        report->backup_held_back += progress.held_back;
    } else {
        report->backup_working |= progress.working && progress.error == NULL;
        backup_note_pending(scatter->request, item->wanted, index, progress.error);
    }
}

static void backup_plan(struct rpc_request *request, const struct image *image)
{
    struct tier_report *report = tier_report_in(request);
    struct scatter *scatter = scatter_create_serial(request, backup_visit_partition);
    struct partition_image row;

    report->backup_offset = tier_backup_state_of(image).stored_offset;
    for (size_t i = 0; i < image_topic_count(image); i++) {
        const struct topic_image *topic = image_topic_at(image, i);
        const struct string name = topic_image_name(topic);

        if (!whole_copy_is_automatic(name) && !tier_is_enabled(image, name) && !tier_backup_is_enabled(image, name)) {
            report->uncovered_topics += !topic_name_internal(name);
            continue;
        }
        for (int32_t k = 0; topic_image_partition(topic, k, &row); k++) {
            report->backup_partitions++;
            if (row.leader < 0) {
                backup_note_pending(request, topic, k, "it has no leader");
            } else if (row.leader == scatter->home->node_id) {
                int32_t *index = arena_need(&request->arena, 1, sizeof(*index));

                *index = k;
                scatter_add_replica(scatter, topic_image_id(topic), k, topic, index);
            }
        }
    }
    shard_scatter(request, scatter);
}

void describe_tiering(struct rpc_request *request)
{
    const struct tier_query *query = ((const struct describe_cluster_request *)request->body)->tier_query;
    struct describe_cluster_response *response = request->response;
    struct shard *shard = shard_of_request(request);
    struct tier_report *report = arena_need(&request->arena, 1, sizeof(*report));
    const char *problem = tier_store_problem(shard);
    const struct tier_ownership ownership = tier_ownership_of(shard->image);

    response->tier_report = report;
    response->tier_report_count = 1;
    tier_report_init(report);
    report->configured = shard->service->store != NULL;
    report->enabled = !uuid_is_zero(tier_store_id(shard->image));
    report->verified = tier_readable_store(shard) != NULL;
    report->offset = image_offset(shard->image);
    report->role = (int8_t)ownership.role;
    report->request = ownership.request;
    report->refused = ownership.refused;
    report->generation = ownership.generation;
    if (report->configured && sees_cluster(request)) {
        report->store = string_of(shard->service->store->url);
        report->store_error = problem != NULL ? arena_copy_string(&request->arena, string_of(problem)) : STRING_NULL;
    }
    if (query->probe) {
        rpc_check_store(request, shard->service->store, shard->image, tier_cluster_id(shard),
                        tier_store(shard) != NULL);
    } else if (!uuid_is_zero(query->purged)) {
        report->obstacle = sees_cluster(request) ? STRING_NULL : STRING("the reason needs Describe on the cluster");
        request->handler_state = shard_at(shard, 0);
        rpc_request_run_on(request, shard_at(shard, 0)->env, report_purged);
    } else if (query->backup > 0 && sees_cluster(request)) {
        rpc_request_hold_back(request);
        rpc_request_look(request, shard->image, image_partition_count(shard->image), backup_plan);
    } else if (!uuid_is_zero(query->undeleted)) {
        report_downloads(report, shard->service);
        rpc_request_hold_back(request);
        rpc_request_look(request, shard->image, image_partition_count(shard->image), report_undeleted);
    } else if (query->copies) {
        int64_t *now_ms = arena_need(&request->arena, 1, sizeof(*now_ms));

        *now_ms = env_wall_ms(shard->env);
        request->handler_state = now_ms;
        rpc_request_hold_back(request);
        rpc_request_look(request, shard->image, (image_partition_count(shard->image) * COPY_LIST_MAX) + request->named,
                         report_copies);
    } else if (report->enabled && query->topics_count != 0) {
        rpc_request_hold_back(request); /* a few bytes may ask for every partition */
        rpc_request_look(request, shard->image, image_partition_count(shard->image) + request->named, tiering_plan);
    } else {
        rpc_request_complete(request);
    }
}
