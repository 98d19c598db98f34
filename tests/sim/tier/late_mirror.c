/* See late_mirror.h. */
#include "tests/sim/tier/late_mirror.h"

#include "common/base/assert.h"
#include "common/batch/control_record.h"
#include "common/client/mirror_calls.h"
#include "common/env/disk.h"
#include "tests/sim/checkers/stored_log.h"

#include <stdio.h>

#define MIRROR_CLUSTER_ID "bGF0ZS1taXJyb3ItMDAwMQ"
#define LINK_FILE_SIZE 96

struct outcome {
    int64_t offset;
    int64_t producer_id;
    bool committed;
};

static const struct topic_image *mirrored_topic(const struct late_mirror *mirror, const struct cluster *cluster)
{
    const struct image *image = peek_image(cluster);

    return image != NULL ? image_topic_by_name(image, string_of(mirror->topic)) : NULL;
}

static void link_add(void *context)
{
    struct late_mirror *mirror = context;
    struct mirror_change change = mirror_link_change(MIRROR_ADD, STRING("source"));
    struct mirror_pattern pattern = {.text = string_of(mirror->topic), .from_ms = -1};
    struct rpc_client *rpc = agent_reach_any(&mirror->caller.agent);
    struct incremental_alter_configs_request request;

    if (rpc != NULL && mirrored_topic(mirror, mirror->site.cluster) == NULL) {
        change.source_cluster_id = string_of(cluster_id_of(mirror->source));
        change.topics = &pattern;
        change.topics_count = 1;
        mirror_changes_request(&request, &change, 1);
        caller_send(&mirror->caller, rpc, API_INCREMENTAL_ALTER_CONFIGS, MIRROR_REQUEST_VERSION, &request, NULL);
    }
}

static void site_start(struct late_mirror *mirror)
{
    static const char *const settings[] = {"mirror.links.dir=/links", "mirror.topics.interval.ms=2500", NULL};
    struct scene *site = &mirror->site;
    char link[LINK_FILE_SIZE];
    unsigned running = 0;

    while (cluster_node_running(mirror->source, running) == NULL) {
        running++;
    }
    site->world = mirror->world;
    ledger_init(&site->ledger, site->world);
    site->shape = (struct cluster_options){
        .mark = "m", .id = MIRROR_CLUSTER_ID, .controllers = 1, .nodes = 1, .loops = 1, .node_settings = settings};
    site->cluster = cluster_create(site->world, &site->shape);
    site->hosts[0] = sim_process_name(cluster_node(site->cluster, 0));
    struct disk *disk = sim_disk(cluster_node(site->cluster, 0));

    (void)snprintf(link, sizeof(link), "bootstrap.servers=%s:%d\n",
                   sim_process_name(cluster_node(mirror->source, running)), CLUSTER_NODE_PORT);
    if (disk_make_directories(disk, "/links") != STATUS_OK ||
        disk_replace_file(disk, "/links/source.properties", bytes_of(link, strlen(link))) != STATUS_OK) {
        sim_fail(site->world, "the link's file cannot be written");
    }
    cluster_start(site->cluster);
    caller_add(&mirror->caller, "linker", 1,
               &(struct caller_options){
                   .scene = site, .pace_most_ns = NS_PER_SECOND, .act = link_add, .context = mirror});
    sim_process_start(mirror->caller.process);
}

/* NULL if it is not online, or does not exist. */
static const struct partition *mirrored_partition(const struct late_mirror *mirror, int32_t index)
{
    const struct topic_image *topic = mirrored_topic(mirror, mirror->site.cluster);

    return topic != NULL ? peek_replica(mirror->site.cluster, CLUSTER_NODE_ID_FIRST, topic_image_id(topic), index)
                         : NULL;
}

static bool has_caught_up(void *context)
{
    const struct late_mirror *mirror = context;
    const struct topic_image *topic = mirrored_topic(mirror, mirror->source);
    bool has = topic != NULL;

    for (int32_t i = 0; has && i < topic_image_partition_count(topic); i++) {
        const struct partition *copy = mirrored_partition(mirror, i);

        has = copy != NULL && partition_stable_end(copy) == partition_log_end_offset(copy->log) &&
              copy->high_watermark == peek_high_watermark(mirror->source, topic_image_id(topic), i);
    }
    return has;
}

static void collect_marker(void *context, const struct batch_header *header, struct record_iterator *records)
{
    struct control_record control;
    struct record record;

    if (header->control && record_next(records, &record) == STATUS_OK &&
        control_record_read(&record, &control) == STATUS_OK) {
        const struct outcome outcome = {header->base_offset, header->producer_id, control.type == CONTROL_COMMIT};

        buffer_append(context, &outcome, sizeof(outcome));
    }
}

static void visit_batch(void *context, const struct batch_header *header, struct record_iterator *records)
{
    const struct late_mirror *mirror = context;
    const struct outcome *outcomes = (const void *)mirror->markers.data;
    const size_t count = mirror->markers.size / sizeof(*outcomes);
    struct record record;
    size_t at = 0;

    while (at < count &&
           (outcomes[at].offset < header->base_offset || outcomes[at].producer_id != header->producer_id)) {
        at++;
    }
    while (header->transactional && !header->control && record_next(records, &record) == STATUS_OK) {
        ASSERT(at < count); /* the whole log is stable */
        mirror->visit(mirror->context, &record, outcomes[at].committed);
    }
}

bool late_mirror_read(struct late_mirror *mirror)
{
    const struct partition *copy;

    site_start(mirror);
    if (!scene_wait(&mirror->site, has_caught_up, mirror, "a new mirror has all records, and no open transaction")) {
        return false;
    }
    for (int32_t i = 0; (copy = mirrored_partition(mirror, i)) != NULL; i++) {
        stored_log_walk(mirror->site.cluster, CLUSTER_NODE_ID_FIRST, copy, true, collect_marker, &mirror->markers);
        stored_log_walk(mirror->site.cluster, CLUSTER_NODE_ID_FIRST, copy, true, visit_batch, mirror);
        buffer_deinit(&mirror->markers);
    }
    sim_process_crash(mirror->caller.process, SIM_KILL);
    sim_process_crash(cluster_node(mirror->site.cluster, 0), SIM_KILL);
    sim_process_crash(cluster_controller(mirror->site.cluster, 0), SIM_KILL);
    return sim_failure(mirror->world) == NULL;
}

void late_mirror_deinit(struct late_mirror *mirror)
{
    if (mirror->site.cluster != NULL) {
        cluster_destroy(mirror->site.cluster);
        ledger_deinit(&mirror->site.ledger);
    }
}
