/* The problems that a node reports to `millrace status` (common/rpc/problems.h). Each check reads the node's current
 * state on the first loop and must be cheap: it runs for every `status`. */
#include "common/config/cluster/internal_topics.h"
#include "common/metadata/restore.h"
#include "common/rpc/cluster_rules.h"
#include "common/rpc/offline_partitions.h"
#include "common/rpc/problems.h"
#include "common/rpc/server/apis/listener_problems.h"
#include "common/rpc/server/apis/self_report.h"
#include "common/security/keystore.h"
#include "storage-node/backup/backups.h"
#include "storage-node/cluster/directory_watch.h"
#include "storage-node/mirror/agent/agent.h"
#include "storage-node/node/node_private.h"
#include "storage-node/node/sync_method.h"
#include "storage-node/schemas/schema_reader.h"
#include "storage-node/scrub/damage_report.h"
#include "storage-node/server/admin/features.h"
#include "storage-node/server/admin/shard_problems.h"
#include "storage-node/server/share/dead_letters.h"
#include "storage-node/tier/report.h"

#include <inttypes.h>

static void check_controllers(const struct node *node, struct problems *problems)
{
    if (controller_link_history_differs(node->service.link)) {
        problems_add(problems, PROBLEM_METADATA_LOST,
                     "the controllers have lost metadata that the node has, or are a second quorum, so it does not "
                     "follow them: if you have restored the quorum, restart the node; else restore the controllers' "
                     "volumes or the quorum");
    } else if (controller_link_active(node->service.link) == NULL) {
        problems_add(problems, PROBLEM_NO_CONTROLLER,
                     "no active controller responds, so topics cannot be changed and leaders cannot be replaced");
    }
}

/* The highest level of a feature that this node and all registered ones support. */
static int16_t common_level(const struct image *image, const struct rpc_feature *feature)
{
    int16_t level = feature->level_max;

    for (size_t i = 0; i < image_broker_count(image); i++) {
        const struct broker_image *broker = image_broker_at(image, i);
        int16_t supported = 0;

        for (int32_t j = 0; j < broker->feature_count; j++) {
            if (string_is(broker->features[j].name, feature->name)) {
                supported = broker->features[j].level_max;
            }
        }
        if (supported < level) {
            level = supported;
        }
    }
    return level;
}

void node_check_upgrade(const struct image *image, struct problems *problems)
{
    size_t count;
    const struct rpc_feature *features = node_features(&count);
    struct buffer pending;

    buffer_init(&pending);
    for (size_t i = 0; i < count; i++) {
        const int16_t level = image_feature(image, string_of(features[i].name));
        const int16_t possible = common_level(image, &features[i]);

        if (level < possible) {
            buffer_append_format(&pending, "%s%s %d to %d", pending.size > 0 ? ", " : "", features[i].name, level,
                                 possible);
        }
    }
    if (pending.size > 0) {
        problems_add(problems, PROBLEM_UPGRADE_PENDING,
                     "an upgrade is pending (%.*s): once all controllers run this release, run: millrace upgrade",
                     (int)pending.size, (const char *)pending.data);
    }
    buffer_deinit(&pending);
}

static void check_internal_topics(const struct image *image, struct problems *problems)
{
    struct internal_strength strength;

    for (size_t i = 0; i < INTERNAL_TOPIC_COUNT; i++) {
        if (!internal_topic_strength(image, i, &strength)) {
            continue;
        }
        if (strength.replicas < strength.replicas_wanted) {
            problems_add(problems, PROBLEM_WEAK_INTERNAL_TOPIC,
                         "%.*s has %d of the %d replicas required by %s; replicas are "
                         "added when enough nodes are in service",
                         STRING_ARGS(topic_image_name(strength.topic)), strength.replicas, strength.replicas_wanted,
                         strength.factor_key);
        } else if (strength.minimum < strength.minimum_wanted) {
            problems_add(problems, PROBLEM_WEAK_INTERNAL_TOPIC,
                         "%.*s has min.insync.replicas %d until %d replicas are in sync",
                         STRING_ARGS(topic_image_name(strength.topic)), strength.minimum, strength.minimum_wanted);
        }
    }
}

static void check_copies(const struct service *service, struct problems *problems)
{
    for (uint32_t i = 0; i < service->shard_count; i++) {
        if (backups_are_failing(service->shards[i].backups)) {
            problems_add(problems, PROBLEM_STORE_COPY_FAILED,
                         "group offsets or topics with remote.backup.enable are not copied to the store: see "
                         "copy_upload_failed in the node's log");
            return;
        }
    }
}

static void check_stranded_records(const struct shard *shard, struct problems *problems)
{
    for (size_t i = 0; shard->mirror_agents != NULL && i < mirror_link_count(shard->image); i++) {
        const struct string link = mirror_link_name_at(shard->image, i);

        if (mirror_agents_stranded(shard->mirror_agents, link) > 0) {
            problems_add(problems, PROBLEM_MIRROR_STRANDED,
                         "the source has records that the promoted topics lack: see millrace mirror status %.*s",
                         STRING_ARGS(link));
        }
    }
}

static void check_free_space(const struct node *node, struct problems *problems)
{
    for (size_t i = 0; node->directory_watch != NULL && i < directories_count(node->service.directories); i++) {
        const char *path = directory_watch_nearly_full(node->directory_watch, i);
        const char *crowded = directory_watch_without_inodes(node->directory_watch, i);

        if (crowded != NULL) {
            problems_add(problems, PROBLEM_DISK_WITHOUT_INODES,
                         "the disk of %s has no free inodes, so free bytes do not help: delete small files", crowded);
        } else if (path != NULL) {
            problems_add(problems, PROBLEM_DISK_NEARLY_FULL,
                         "less than %d %% of the disk of %s is free: grow the disk, reduce retention, or move "
                         "partitions",
                         DISK_FREE_PERCENT_MIN, path);
        }
    }
}

static void check_growth(const struct node *node, struct problems *problems)
{
    for (size_t i = 0; i < directories_count(node->service.directories); i++) {
        if (node->load.filling[i]) {
            problems_add(problems, PROBLEM_DISK_FILLING,
                         "the disk of %s will be full within %d days if it keeps growing: see millrace disk",
                         directories_path(node->service.directories, i), DISK_FILLING_DAYS);
        }
    }
}

static void check_descriptors(const struct node_options *options, struct problems *problems)
{
    if (options->descriptors_needed > options->descriptor_limit) {
        problems_add(problems, PROBLEM_LOOPS_LIMITED,
                     "the open file limit of %" PRIu64 " allows only %" PRIu32 " event loops: raise it to at least "
                     "%" PRIu64 " (ulimit -n, LimitNOFILE) or lower num.loops, and restart",
                     options->descriptor_limit, options->env_count, options->descriptors_needed);
    }
    if (options->descriptors_ran_out != NULL && options->descriptors_ran_out()) {
        problems_add(problems, PROBLEM_OUT_OF_DESCRIPTORS,
                     "file descriptors ran out within the last minute, so connections and writes can fail: raise the "
                     "open file limit (ulimit -n, LimitNOFILE) and restart");
    }
}

void node_find_problems(struct service *service, struct problems *problems)
{
    struct node *node = CONTAINER_OF(service, struct node, service);

    problems_add_certificates(problems, node->security, env_wall_ms(node->env));
    problems_add_key_sets(problems, node->logins);
    problems_add_connections(problems, &node->gate);
    problems_add_restart(problems, node->options.config, node->env->disk);
    check_controllers(node, problems);
    node_check_directories(node, problems);
    check_free_space(node, problems);
    check_growth(node, problems);
    check_descriptors(&node->options, problems);
    /* This check looks at the files of stray partitions, which would block the loop on a hung disk. */
    if (node->directory_watch == NULL || !directory_watch_finds_hang(node->directory_watch)) {
        node_report_strays(node, problems);
    }
    node_check_upgrade(node->image, problems);
    if (image_restore_is_pending(node->image)) {
        problems_add(problems, PROBLEM_RESTORE_WAITS,
                     "a restore has not finished: status with --controllers shows what it waits for");
    } else {
        problems_add_restoring_topic(problems, node->image);
    }
    /* It visits every partition, and a scrape would discard the result. */
    if (problems->response != NULL) {
        problems_add_offline_partitions(problems, node->image);
    }
    problems_add_restore(problems, node->image);
    if (node->load.rack_notice[0] != '\0') {
        problems_add(problems, PROBLEM_REPLICAS_SHARE_RACK, "%s", node->load.rack_notice);
    }
    problems_add_security(problems, node->options.config, node->image, false);
    check_internal_topics(node->image, problems);
    check_copies(service, problems);
    check_stranded_records(&service->shards[0], problems);
    dead_letters_find_problems(&service->shards[0], problems);
    schema_reader_find_problems(&service->shards[0], problems);
    tier_report_problems(&service->shards[0], problems);
}

void node_note_problems(struct shard *shard, struct problem_set *set)
{
    struct node *node = node_of_shard(shard);
    struct arena arena;
    struct problems problems = {.arena = &arena, .set = set};

    if (shard->image == NULL || shard->replicas.stopping) {
        return;
    }
    arena_init(&arena, SIZE_MAX / 2);
    shard_find_problems(shard, &problems);
    damage_note_problems(shard, &problems);
    if (shard->index == 0 && node->ready && node->state < NODE_STOPPING) {
        node_find_problems(&node->service, &problems);
        problems_add_audit(&problems, node->audit);
    }
    arena_deinit(&arena);
    for (int id = 0; id < PROBLEM_COUNT; id++) {
        set->has[id] = set->has[id] && problem_kind((enum problem_id)id)->source != PROBLEM_OF_CLUSTER;
    }
}

static struct setup_backup stored_copies(const struct node *node, bool internal)
{
    const uint64_t now_ns = env_now_ns(node->env);
    uint64_t oldest_ns = now_ns;
    uint32_t stored = 0;

    for (uint32_t i = 0; i < node->service.shard_count; i++) {
        stored += backups_stored(node->service.shards[i].backups, internal, &oldest_ns);
    }
    return (struct setup_backup){.stored = (int32_t)stored, .age_ms = (int64_t)((now_ns - oldest_ns) / NS_PER_MS)};
}

void node_report_self(struct service *service, struct rpc_request *request)
{
    const struct node *node = CONTAINER_OF(service, struct node, service);
    const struct directories *directories = service->directories;
    struct self_facts facts = {
        .config = service->config,
        .image = node->image,
        .env = node->env,
        .tls = keystore_of_listener(node->security, service->listener_names[request->listener]),
        .gate = &node->gate,
        .http_port = node->http_port,
        .scraped_ms = node->scraped_ms,
        .keystore = node->security,
        .state_backup = stored_copies(node, true),
        .topic_backup = stored_copies(node, false),
        .descriptor_limit = node->options.descriptor_limit,
        .unjournaled_dirs = arena_need(&request->arena, directories_count(directories), sizeof(struct string)),
    };

    for (size_t i = 0; i < directories_count(directories); i++) {
        if (node->file_systems[i].lacks_journal) {
            facts.unjournaled_dirs[facts.unjournaled_dirs_count++] = string_of(directories_path(directories, i));
        }
    }
    rpc_report_self(request, &facts);
    sync_method_report(node, request);
}
