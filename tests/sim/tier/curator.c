/* See curator.h. */
#include "tests/sim/tier/curator.h"

#include "common/base/memory.h"
#include "common/metadata/restore.h"
#include "common/tier/tier.h"
#include "common/wire/error.h"
#include "tests/sim/checkers/peek.h"
#include "tests/sim/clients/keyed.h"
#include "tests/sim/queues/queue_model.h"
#include "tests/sim/situations.h"
#include "tests/sim/transactions/transfers.h"
#include "wire/delete_topics.h"
#include "wire/incremental_alter_configs.h"
#include "wire/offset_commit.h"
#include "wire/offset_fetch.h"
#include "wire/produce.h"

#include <stdio.h>

#define PACE_NS (300 * NS_PER_MS)
#define UNDELETES_MAX 4
#define UNDELETE_MOST_MS 5000
#define SETTINGS_MAX 3
#define TEXT_SIZE 32
#define GROUP "curators"
#define DELETE_VERSION 6
#define COMMIT_VERSION 8
#define FETCH_VERSION 7
#define PRODUCE_VERSION 9

WORKLOAD_SITUATIONS("tier", "tier: undeleted in the storm", "tier: purged", "tier: turned off", "tier: uploads paused");

struct setting {
    const char *key;
    const char *value;
};

static const struct image *curator_image(const struct curator *curator)
{
    return peek_image(curator->caller.options.scene->cluster);
}

static void curator_finish(struct curator *curator, bool done)
{
    if (done && curator->sent == curator->task && curator->task != CURATOR_PLAYS) {
        curator->task = CURATOR_RESTS;
    }
}

/* --- settings --- */

static void settings_done(void *context, const void *response)
{
    const struct incremental_alter_configs_response *altered = response;
    struct curator *curator = context;

    if (altered != NULL && altered->responses_count == 1) {
        const struct incremental_alter_configs_response_responses *result = &altered->responses[0];

        sim_say(curator->caller.agent.world, "settings of %.*s: %s %.*s", STRING_ARGS(result->resource_name),
                kafka_error_name(result->error_code), STRING_ARGS(result->error_message));
        curator_finish(curator, result->error_code == ERROR_NONE);
    }
}

static void curator_set(struct curator *curator, struct rpc_client *rpc, enum config_resource type, struct string name,
                        const struct setting *settings, size_t count)
{
    struct incremental_alter_configs_request_resources_configs configs[SETTINGS_MAX];
    struct incremental_alter_configs_request_resources resource = {
        .resource_type = (int8_t)type, .resource_name = name, .configs = configs, .configs_count = (int32_t)count};
    const struct incremental_alter_configs_request request = {.resources = &resource, .resources_count = 1};

    for (size_t i = 0; i < count; i++) {
        configs[i] = (struct incremental_alter_configs_request_resources_configs){
            .name = string_of(settings[i].key), .value = string_of(settings[i].value)};
    }
    caller_send(&curator->caller, rpc, API_INCREMENTAL_ALTER_CONFIGS, 1, &request, settings_done);
}

static bool topic_wants_tiering(const struct image *image, struct string name)
{
    static const char *const names[] = {CURATOR_TOPIC, "trim",           "churn",
                                        QUEUE_TOPIC,   QUEUE_DEAD_TOPIC, LEDGER_FOREIGN_PREFIX "lossy",
                                        TRANSFERS_TOPIC};
    const struct string policy = image_config(image, CONFIG_TOPIC, name, STRING("cleanup.policy"));
    bool wants = false;

    for (size_t i = 0; i < ARRAY_COUNT(names); i++) {
        wants = wants || string_is(name, names[i]);
    }
    return wants && !tier_is_enabled(image, name) && (policy.size == 0 || string_is(policy, "delete"));
}

/* False if it has sent nothing. */
static bool curator_enable(struct curator *curator, struct rpc_client *rpc, const struct image *image)
{
    const size_t count = image_topic_count(image);
    const size_t first = (size_t)caller_draw(&curator->caller, 0, (int32_t)count);

    for (size_t i = 0; i < count; i++) {
        const struct string name = topic_image_name(image_topic_at(image, (first + i) % count));
        char undelete_ms[TEXT_SIZE];

        if (topic_wants_tiering(image, name)) {
            (void)snprintf(undelete_ms, sizeof(undelete_ms), "%d",
                           string_is(name, CURATOR_TOPIC) ? INT32_MAX : curator->undelete_ms);
            const struct setting configs[] = {{"remote.storage.enable", "true"},
                                              {"remote.undelete.ms", undelete_ms}};

            curator_set(curator, rpc, CONFIG_TOPIC, name, configs, ARRAY_COUNT(configs));
            return true;
        }
        if (string_is(name, KEYED_TOPIC) && !tier_backup_is_enabled(image, name)) {
            curator_set(curator, rpc, CONFIG_TOPIC, name,
                        &(struct setting){"remote.backup.enable", "true"}, 1);
            return true;
        }
    }
    return false;
}

static void curator_resume(struct curator *curator, struct rpc_client *rpc)
{
    const struct setting configs[] = {{RESTORE_PAUSE_KEY, "false"},
                                      {"remote.old.cluster.gone", "true"}};

    curator_set(curator, rpc, CONFIG_BROKER, STRING(""), configs, ARRAY_COUNT(configs));
}

/* --- deleted topics --- */

static void deletion_done(void *context, const void *response)
{
    const struct delete_topics_response *deleted = response;
    struct curator *curator = context;

    curator->backed_up = deleted != NULL && deleted->responses[0].backed_up;
    curator_finish(curator, deleted != NULL && (deleted->responses[0].error_code == ERROR_NONE ||
                                                deleted->responses[0].error_code == ERROR_UNKNOWN_TOPIC_ID));
}

static void curator_delete(struct curator *curator, struct rpc_client *rpc, struct uuid topic_id, bool purge)
{
    struct delete_topics_request_topics topic = {.topic_id = topic_id};
    const struct delete_topics_request request = {
        .topics = &topic, .topics_count = 1, .timeout_ms = AGENT_TIMEOUT_MS, .purge = purge};

    caller_send(&curator->caller, rpc, API_DELETE_TOPICS, DELETE_VERSION, &request, deletion_done);
}

static void change_done(void *context, const void *response)
{
    struct curator *curator = context;
    struct tier_change_result result;

    if (response == NULL) {
        return;
    }
    result = tier_change_result_of(response);
    sim_say(curator->caller.agent.world, "change of a tombstone: %s %.*s", kafka_error_name(result.error_code),
            STRING_ARGS(result.error_message));
    if (result.error_code == ERROR_NONE && curator->sent == CURATOR_PLAYS) {
        sim_reached(curator->caller.agent.world, uuid_is_zero(result.topic_id) ? "tier: purged"
                                                                               : "tier: undeleted in the storm");
    }
    curator_finish(curator, result.error_code == ERROR_NONE);
}

static void curator_change(struct curator *curator, struct rpc_client *rpc, struct tier_change change)
{
    struct incremental_alter_configs_request request;

    tier_change_request(&request, &change);
    caller_send(&curator->caller, rpc, API_INCREMENTAL_ALTER_CONFIGS, TIER_REQUEST_VERSION, &request, change_done);
}

/* --- the storm --- */

static void curator_play_with_tombstone(struct curator *curator, struct rpc_client *rpc, struct uuid topic_id)
{
    struct tier_change change = tier_change_of(TIER_UNDELETE, topic_id);
    char name[TEXT_SIZE];

    if (curator->undeletes == UNDELETES_MAX || caller_chance(&curator->caller, 4)) {
        curator_change(curator, rpc, tier_change_of(TIER_PURGE, topic_id));
        return;
    }
    (void)snprintf(name, sizeof(name), CURATOR_UNDELETED_PREFIX "%u", ++curator->undeletes);
    change.new_name = string_of(name);
    curator_change(curator, rpc, change);
}

static void curator_play(struct curator *curator, struct rpc_client *rpc, const struct image *image)
{
    const struct setting off[] = {{"remote.storage.enable", "false"},
                                  {"remote.log.delete.on.disable", "true"}};
    const struct topic_image *churn = image_topic_by_name(image, STRING("churn"));
    const int32_t kind = caller_draw(&curator->caller, 0, 39);
    const struct setting pause[] = {
        {"remote.log.copy.disable", kind == 17 ? "true" : "false"},
        {"local.retention.ms", "-2"},
        {"local.retention.bytes", "-2"}};
    const struct topic_image *undeleted;
    struct tier_tombstone tombstone;
    char name[TEXT_SIZE];

    (void)snprintf(name, sizeof(name), CURATOR_UNDELETED_PREFIX "%d", caller_draw(&curator->caller, 1, UNDELETES_MAX));
    undeleted = image_topic_by_name(image, string_of(name));
    if (kind < 10 && tier_tombstone_at(image, (size_t)kind % 2, &tombstone)) {
        curator_play_with_tombstone(curator, rpc, tombstone.topic_id);
    } else if (kind >= 10 && kind < 16 && undeleted != NULL) {
        curator_delete(curator, rpc, topic_image_id(undeleted), kind == 10);
    } else if ((kind == 16 || kind == 19) && churn != NULL && tier_has_objects(image, churn)) {
        sim_reached(curator->caller.agent.world, "tier: turned off");
        curator_set(curator, rpc, CONFIG_TOPIC, STRING("churn"), off, ARRAY_COUNT(off));
    } else if ((kind == 17 || kind == 18) && churn != NULL) {
        sim_reached(curator->caller.agent.world, "tier: uploads paused");
        curator_set(curator, rpc, CONFIG_TOPIC, STRING("churn"), pause, ARRAY_COUNT(pause));
    } else if (kind == 20 && tier_backup_is_enabled(image, STRING(KEYED_TOPIC))) {
        curator_set(curator, rpc, CONFIG_TOPIC, STRING(KEYED_TOPIC),
                    &(struct setting){"remote.backup.enable", "false"}, 1);
    }
}

/* --- the group's offset --- */

static void commit_done(void *context, const void *response)
{
    const struct offset_commit_response *committed = response;
    struct curator *curator = context;
    const int16_t error = committed != NULL ? committed->topics[0].partitions[0].error_code : CALLER_NO_RESPONSE;

    (void)caller_retries(&curator->caller, error);
    curator_finish(curator, error == ERROR_NONE);
}

static void curator_commit(struct curator *curator, struct rpc_client *rpc)
{
    struct offset_commit_request_topics_partitions partition = {.committed_offset = curator->offset,
                                                                .committed_leader_epoch = -1};
    struct offset_commit_request_topics topic = {
        .name = STRING(CURATOR_TOPIC), .partitions = &partition, .partitions_count = 1};
    struct offset_commit_request request;

    offset_commit_request_init(&request);
    request.group_id = STRING(GROUP);
    request.topics = &topic;
    request.topics_count = 1;
    caller_send(&curator->caller, rpc, API_OFFSET_COMMIT, COMMIT_VERSION, &request, commit_done);
}

static void fetch_done(void *context, const void *response)
{
    const struct offset_fetch_response *fetched = response;
    struct curator *curator = context;
    const int16_t error = fetched != NULL ? fetched->error_code : CALLER_NO_RESPONSE;

    if (!caller_retries(&curator->caller, error) && error == ERROR_NONE && fetched->topics_count == 1) {
        curator->offset = fetched->topics[0].partitions[0].committed_offset;
        curator_finish(curator, fetched->topics[0].partitions[0].error_code == ERROR_NONE);
    }
}

static void curator_fetch(struct curator *curator, struct rpc_client *rpc)
{
    int32_t partition = 0;
    struct offset_fetch_request_topics topic = {
        .name = STRING(CURATOR_TOPIC), .partition_indexes = &partition, .partition_indexes_count = 1};
    const struct offset_fetch_request request = {.group_id = STRING(GROUP), .topics = &topic, .topics_count = 1};

    caller_send(&curator->caller, rpc, API_OFFSET_FETCH, FETCH_VERSION, &request, fetch_done);
}

/* --- a producer's retry --- */

static void repeat_done(void *context, const void *response)
{
    const struct produce_response *produced = response;
    struct curator *curator = context;

    if (produced != NULL) {
        const int16_t error = produced->responses->partition_responses->error_code;

        sim_say(curator->caller.agent.world, "a repeated batch: %s", kafka_error_name(error));
        curator->offset = produced->responses->partition_responses->base_offset;
        curator_finish(curator, error == ERROR_NONE);
    }
}

static void curator_repeat(struct curator *curator)
{
    const struct archive_log *log = curator->log;
    struct partition_image row;
    struct rpc_client *rpc = peek_row(curator->caller.options.scene->cluster, log->topic_id, log->partition, &row)
                                 ? agent_reach_node(&curator->caller.agent, row.leader)
                                 : NULL;

    if (rpc == NULL) {
        agent_refresh(&curator->caller.agent);
        return;
    }
    const struct space batch = {memory_copy(curator->batch.data, curator->batch.size), curator->batch.size};
    struct produce_request_topic_data_partition_data data = {.index = log->partition,
                                                             .records = {.data = batch.data, .size = batch.size}};
    struct produce_request_topic_data topic = {
        .name = string_of(log->topic), .partition_data = &data, .partition_data_count = 1};
    const struct produce_request request = {
        .acks = -1, .timeout_ms = AGENT_TIMEOUT_MS, .topic_data = &topic, .topic_data_count = 1};

    batch_assign(batch, 0, -1);
    caller_send(&curator->caller, rpc, API_PRODUCE, PRODUCE_VERSION, &request, repeat_done);
    memory_free(batch.data);
}

/* --- the whole --- */

static void curator_act(void *context)
{
    struct curator *curator = context;
    const struct image *image = curator_image(curator);
    const bool of_group = curator->task == CURATOR_COMMITS || curator->task == CURATOR_FETCHES;
    struct rpc_client *rpc = of_group ? caller_coordinator(&curator->caller) : agent_reach_any(&curator->caller.agent);

    curator->caller.agent.next_host += caller_chance(&curator->caller, 3) ? 1 : 0;
    if (rpc == NULL || image == NULL) {
        return;
    }
    curator->sent = curator->task;
    switch (curator->task) {
    case CURATOR_PLAYS:
    case CURATOR_RESTS:
        if (!curator_enable(curator, rpc, image) && curator->task == CURATOR_PLAYS) {
            curator_play(curator, rpc, image);
        }
        break;
    case CURATOR_COMMITS:
        curator_commit(curator, rpc);
        break;
    case CURATOR_FETCHES:
        curator_fetch(curator, rpc);
        break;
    case CURATOR_DELETES:
        curator_delete(curator, rpc, curator->topic_id, false);
        break;
    case CURATOR_UNDELETES:
        curator_change(curator, rpc, tier_change_of(TIER_UNDELETE, curator->topic_id));
        break;
    case CURATOR_REPEATS:
        curator_repeat(curator);
        break;
    case CURATOR_RESUMES:
        curator_resume(curator, rpc);
        break;
    }
}

void curator_add(struct curator *curator, struct scene *scene)
{
    const struct caller_options options = {
        .scene = scene, .pace_most_ns = PACE_NS, .act = curator_act, .context = curator};

    caller_add(&curator->caller, "curator", 1, &options);
    caller_set_group(&curator->caller, GROUP);
    curator->undelete_ms = caller_chance(&curator->caller, 6) ? 0 : caller_draw(&curator->caller, 1, UNDELETE_MOST_MS);
}

static bool curator_rests(void *context)
{
    return ((const struct curator *)context)->task == CURATOR_RESTS;
}

bool curator_try(struct curator *curator, enum curator_task task, uint64_t patience_ns)
{
    curator->task = task;
    return sim_run_until(curator->caller.options.scene->world, curator_rests, curator, patience_ns);
}

bool curator_do(struct curator *curator, enum curator_task task)
{
    curator->task = task;
    return scene_wait(curator->caller.options.scene, curator_rests, curator, "the curator's task is done");
}
