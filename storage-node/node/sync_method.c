/* See sync_method.h. */
#include "storage-node/node/sync_method.h"

#include "common/env/disk_estimate.h"
#include "common/rpc/server/auth/authorizer.h"
#include "common/trace/trace.h"
#include "storage-node/log/directory/space_reserve.h"
#include "storage-node/node/node_private.h"

#include "wire/describe_cluster.h"

#define REASON_USED "syncfs is known to work there"
/* So few loops have a write-ahead log each: sharing would save few syncs, and make each loop wait for the other's. */
#define UNSHARED_LOOPS_MAX THRESHOLD("wal.unshared_loops", 2U, 1, 1)

void sync_method_add_wal(struct shard *shard, size_t directory)
{
    const struct service *service = shard->service;
    const char *path = directories_path(service->directories, directory);
    const uint64_t file_bytes = (uint64_t)config_int64(service->config, "log.wal.file.bytes");
    const uint32_t logs =
        shard->count <= UNSHARED_LOOPS_MAX ? shard->count : 1 + (shard->count - 1) / SHARED_WAL_LOOPS_MAX;

    replica_set_add_wal(&shard->replicas, (uint16_t)directory, path,
                        space_reserve_limit_wal(shard->env->disk, path, file_bytes, logs),
                        shard->index >= logs ? &service->shards[shard->index - logs].replicas : NULL);
}

/* Why the directory cannot use the write-ahead log until the next start; NULL: it can. */
static const char *obstacle(const struct node *node, size_t directory)
{
    const enum sync_below sync_below = node->file_systems[directory].sync_below;

    if (config_int64(node->options.config, "log.wal.file.bytes") == 0) {
        return "log.wal.file.bytes is 0";
    }
    if (sync_below == SYNC_BELOW_UNKNOWN) {
        return "syncfs is known to sync and to report errors only on ext4 and XFS";
    }
    if (sync_below == SYNC_BELOW_HIDES_ERRORS) {
        return "syncfs reports no write errors before Linux 5.8";
    }
    return shared_wal_available(node->service.shards[0].replicas.wals[directory])
               ? NULL
               : "the directory could not be opened at the start";
}

void sync_method_log(struct node *node, size_t directory)
{
    const char *path = directories_path(node->service.directories, directory);
    struct file_system *file_system = &node->file_systems[directory];

    if (disk_file_system(node->env->disk, path, file_system) != STATUS_OK) {
        *file_system = (struct file_system){.name = "unknown", .sync_below = SYNC_BELOW_UNKNOWN};
    }
    const char *reason = obstacle(node, directory);

    trace_info("sync_method", T_TEXT("path", path), T_TEXT("file_system", file_system->name),
               T_TEXT("method", reason == NULL ? "write_ahead_log" : "each_segment"),
               T_TEXT("why", reason == NULL ? REASON_USED : reason));
}

void sync_method_report(const struct node *node, struct rpc_request *request)
{
    const struct directories *directories = node->service.directories;
    const struct describe_cluster_response *response = request->response;
    struct describe_cluster_response_self *self = response->self;

    if (response->self_count == 0 || !rpc_is_allowed(request, ACL_DESCRIBE, ACL_CLUSTER, ACL_CLUSTER_NAME)) {
        return;
    }
    self->log_dirs = arena_need(&request->arena, directories_count(directories), sizeof(*self->log_dirs));
    for (size_t i = 0; i < directories_count(directories); i++) {
        if (directories_failed(directories, i)) {
            continue;
        }
        const char *reason = obstacle(node, i);
        const struct disk_estimate *estimate = replica_set_estimate(&node->service.shards[0].replicas, i);
        struct disk_bytes rates = {0};

        for (uint32_t j = 0; j < node->service.shard_count; j++) {
            disk_load_add_rates(&node->service.shards[j].replicas.paces[i].load, env_now_ns(node->env), &rates);
        }
        self->log_dirs[self->log_dirs_count++] = (struct describe_cluster_response_self_log_dirs){
            .path = string_of(directories_path(directories, i)),
            .file_system = string_of(node->file_systems[i].name),
            .write_ahead_log = reason == NULL,
            .stored_per_second = (int64_t)rates.stored,
            .written_per_second = (int64_t)rates.written,
            .saturation_percent = (int8_t)estimate->saturation_percent,
            .latency_us = (int64_t)(estimate->latency_ns / 1000),
            .rate_per_second = (int64_t)estimate->bytes_per_second,
            .write_path = (int8_t)write_path_state(&estimate->path, env_now_ns(node->env)),
            .wal_per_second = (int64_t)estimate->path.wal_rate,
            .rounds_per_second = (int64_t)estimate->path.rounds_rate,
            .reason = string_of(reason != NULL ? reason : REASON_USED)};
    }
}
