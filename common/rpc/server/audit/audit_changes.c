/* See audit_changes.h. An API's function first notes the errors of the response, then lists the resources of the
 * request: a response need not have the request's order, and an error may apply to the request as a whole. */
#include "common/rpc/server/audit/audit_changes.h"

#include "common/base/map.h"
#include "common/config/cluster/broker_logger.h"
#include "common/config/cluster/group_config.h"
#include "common/config/cluster/topic_config.h"
#include "common/config/controller_config.h"
#include "common/config/node_config.h"
#include "common/metadata/image.h"
#include "common/mirror/mirror.h"
#include "common/rpc/client_ids.h"
#include "common/rpc/server/audit/change.h"
#include "common/tier/tier.h"
#include "common/wire/error.h"

#include "wire/add_raft_voter.h"
#include "wire/alter_configs.h"
#include "wire/alter_partition_reassignments.h"
#include "wire/alter_replica_log_dirs.h"
#include "wire/create_partitions.h"
#include "wire/create_topics.h"
#include "wire/delete_records.h"
#include "wire/delete_topics.h"
#include "wire/elect_leaders.h"
#include "wire/incremental_alter_configs.h"
#include "wire/offset_commit.h"
#include "wire/remove_raft_voter.h"
#include "wire/unregister_broker.h"
#include "wire/unregister_controller.h"
#include "wire/update_features.h"
#include "wire/write_txn_markers.h"

/* Failed resources are described only while the list is shorter. Any client can send a huge request that fails, and
 * must not be able to push other records out of the files with it. */
#define FAILURE_BYTES_MAX ((size_t)16 * 1024)
#define FEATURE_UPGRADE 1

/* What the response says about one resource. */
struct result {
    struct string name;
    int64_t number; /* the partition, or whatever else tells resources of one name apart */
    int16_t error;
    bool listed;    /* see change_is_first_mention */
    int64_t offset; /* DeleteRecords: the highest that the request names, as an unsigned number so that -1 wins */
};

/* A resource with configs. */
struct configured {
    int8_t type;
    struct string name;
};

/* --- results --- */

static bool result_equal(const void *value, const void *key)
{
    const struct result *a = value;
    const struct result *b = key;

    return a->number == b->number && string_equal(a->name, b->name);
}

uint64_t change_key_hash(struct string name, int64_t number)
{
    const uint64_t parts[2] = {name.size > 0 ? hash_keyed(name.data, name.size) : 0, (uint64_t)number};

    return hash_keyed(parts, sizeof(parts));
}

static struct result *result_of(const struct change *change, struct string name, int64_t number)
{
    const struct result key = {.name = name, .number = number};

    return map_find(&change->results, change_key_hash(name, number), result_equal, &key);
}

bool change_is_first_mention(const struct change *change, struct string name, int64_t number)
{
    struct result *found = result_of(change, name, number);
    const bool first = found == NULL || !found->listed;

    if (found != NULL) {
        found->listed = true;
    }
    return first;
}

int16_t change_error_of(const struct change *change, struct string name, int64_t number)
{
    const struct result *found = result_of(change, name, number);

    return found != NULL ? found->error : (int16_t)ERROR_NONE;
}

/* If a response has several results for one resource, it has changed if any of them is a success. */
void change_note(struct change *change, struct string name, int64_t number, int16_t error)
{
    const struct result key = {.name = name, .number = number, .error = error};
    struct result *found = map_find(&change->results, change_key_hash(name, number), result_equal, &key);

    if (found == NULL) {
        found = arena_need(&change->arena, 1, sizeof(*found));
        *found = key;
        map_insert(&change->results, change_key_hash(name, number), found);
    } else if (error == ERROR_NONE) {
        found->error = error;
    }
}

void change_note_whole(struct change *change, int16_t error)
{
    if (error != ERROR_NONE) {
        change->error = error;
    }
}

/* Whether a server may return this error after it has begun to make the change. */
static bool leaves_outcome_unknown(const struct change *change, int16_t error)
{
    if (change->untried) {
        return false;
    }
    return error == ERROR_REQUEST_TIMED_OUT || error == ERROR_UNKNOWN_SERVER_ERROR ||
           error == ERROR_NOT_LEADER_OR_FOLLOWER || error == ERROR_NOT_ENOUGH_REPLICAS_AFTER_APPEND ||
           error == ERROR_NOT_COORDINATOR || error == ERROR_COORDINATOR_NOT_AVAILABLE ||
           error == ERROR_KAFKA_STORAGE_ERROR;
}

static void close_resource(struct change *change)
{
    if (change->open) {
        json_end_object(change->json);
        change->open = false;
    }
}

bool change_has_room(const struct change *change)
{
    return !change->failing || change->record->text.size - change->start < FAILURE_BYTES_MAX;
}

bool change_outcome(struct change *change, const char *type, struct string name, int16_t error)
{
    close_resource(change);
    if (error == ERROR_NONE) {
        error = change->error;
    }
    change->failing = error != ERROR_NONE && !leaves_outcome_unknown(change, error);
    (*(error == ERROR_NONE ? &change->succeeded : change->failing ? &change->failed : &change->unknown))++;
    /* Any client gets an unknown outcome from a node by asking the wrong one about some of the resources. */
    change->failing = change->failing || (change->by_node && error != ERROR_NONE);
    if (!change_has_room(change)) {
        change->omitted++;
        return false;
    }
    change->open = true;
    json_begin_object(change->json);
    json_member_text(change->json, "type", type);
    audit_record_string(change->record, "name", name);
    if (error != ERROR_NONE) {
        json_member_text(change->json, "error", kafka_error_name(error));
    }
    return true;
}

bool change_resource(struct change *change, const char *type, struct string name)
{
    return change_outcome(change, type, name, change_error_of(change, name, 0));
}

static bool partition(struct change *change, struct string topic, int32_t index, int16_t error)
{
    const bool listed = change_outcome(change, "Topic", topic, error);

    if (listed) {
        json_member_number(change->json, "partition", index);
    }
    return listed;
}

bool change_partition(struct change *change, struct string topic, int32_t index)
{
    return (!change->by_node || change_is_first_mention(change, topic, index)) &&
           partition(change, topic, index, change_error_of(change, topic, index));
}

void change_list(const struct change *change, const char *name)
{
    json_name(change->json, name);
    json_begin_array(change->json);
}

/* --- configs --- */

/* The value of an unknown key is hidden too: it may be a password under a misspelled name. */
static bool is_public_config(int8_t resource_type, struct string key)
{
    const struct config_schema *schema = node_config_schema();

    if (resource_type == CONFIG_BROKER_LOGGER) {
        return string_is(key, BROKER_LOGGER_ROOT);
    }
    if (resource_type == CONFIG_TOPIC || resource_type == CONFIG_GROUP) {
        return resource_type == CONFIG_TOPIC ? topic_config_find(key) != NULL : group_config_find(key) != NULL;
    }
    for (size_t i = 0; i < CONFIG_TABLES_MAX && schema->tables[i] != NULL; i++) {
        const struct config_definition *found =
            config_definition_find(schema->tables[i]->rows, schema->tables[i]->count, key);

        if (found != NULL) {
            return found->type != CONFIG_TYPE_PASSWORD && (found->flags & CONFIG_FLAG_DYNAMIC) != 0;
        }
    }
    return controller_config_dynamic(key) != NULL;
}

void change_setting(const struct change *change, struct string key, const char *operation, struct string value,
                    struct string former)
{
    json_begin_object(change->json);
    audit_record_string(change->record, "name", key);
    json_member_text(change->json, "operation", operation);
    audit_record_string(change->record, "value", value);
    if (change->before != NULL) {
        audit_record_string(change->record, "former", former);
    }
    json_end_object(change->json);
}

/* `operation` is that of IncrementalAlterConfigs. */
static void config(const struct change *change, struct configured resource, struct string key, int8_t operation,
                   struct string value)
{
    static const char *const operations[] = {"set", "delete", "append", "subtract"};
    const bool known = operation >= 0 && (size_t)operation < ARRAY_COUNT(operations);
    const bool shown = is_public_config(resource.type, key);
    const enum config_resource type = (enum config_resource)resource.type;
    const struct string former =
        change->before != NULL ? image_config(change->before, type, resource.name, key) : STRING_NULL;

    change_setting(change, key, known ? operations[operation] : "unknown",
                   value.data == NULL || shown ? value : STRING("[hidden]"),
                   former.data == NULL || shown ? former : STRING("[hidden]"));
}

/* Lists the resource's former configs as deleted, but for those that `replacement` names; it may be NULL. */
static void dropped_configs(const struct change *change, struct configured resource,
                            const struct alter_configs_request_resources *replacement)
{
    const enum config_resource type = (enum config_resource)resource.type;

    for (size_t i = 0; change->before != NULL && i < image_config_count(change->before, type, resource.name); i++) {
        const struct string key = image_config_at(change->before, type, resource.name, i).name;
        bool named = false;

        for (int32_t k = 0; replacement != NULL && k < replacement->configs_count; k++) {
            named = named || string_equal(replacement->configs[k].name, key);
        }
        if (!named && is_public_config(resource.type, key)) {
            config(change, resource, key, 1, STRING_NULL);
        }
    }
}

static bool config_resource(struct change *change, int8_t type, struct string name)
{
    const char *text = type == CONFIG_TOPIC           ? "Topic"
                       : type == CONFIG_GROUP         ? "Group"
                       : type == CONFIG_BROKER        ? "Broker"
                       : type == CONFIG_BROKER_LOGGER ? "BrokerLogger"
                                                      : "Other";

    return change_outcome(change, text, name, change_error_of(change, name, type));
}

static void alter_configs(struct change *change)
{
    const struct alter_configs_request *body = change->body;
    const struct alter_configs_response *response = change->response;

    EACH(result, response->responses) {
        change_note(change, result->resource_name, result->resource_type, result->error_code);
    }
    EACH(item, body->resources) {
        if (config_resource(change, item->resource_type, item->resource_name)) {
            const struct configured configured = {item->resource_type, item->resource_name};

            change_list(change, "configs");
            EACH_DETAIL(change, entry, item->configs) {
                config(change, configured, entry->name, 0, entry->value);
            }
            if (!change->failing) {
                dropped_configs(change, configured, item);
            }
            json_end_array(change->json);
        }
    }
}

/* Lists one string `field` of each element of a message's array, unless that is empty. */
#define NAME_LIST(change, name, array, field)                              \
    do {                                                                   \
        if (array##_count > 0) {                                           \
            change_list(change, name);                                      \
            EACH_DETAIL(change, row, array) {                              \
                json_begin_object((change)->json);                         \
                audit_record_string((change)->record, "name", row->field); \
                json_end_object((change)->json);                           \
            }                                                              \
            json_end_array((change)->json);                                \
        }                                                                  \
    } while (0)

static void mirror_change_details(const struct change *change, const struct mirror_change *item, struct string owner)
{
    json_member_text(change->json, "operation", mirror_operation_name(item->operation));
    if (item->topic.size > 0) {
        const bool of_group = item->operation == MIRROR_CONFIGURE_GROUP;
        audit_record_string(change->record, of_group ? "group" : "topic", of_group ? item->group_id : item->topic);
    }
    if (owner.size > 0) {
        audit_record_string(change->record, "owner", owner);
    }
    if (item->rate >= 0) {
        json_member_number(change->json, "rate", item->rate);
    }
    if (item->acls >= 0) {
        json_member_bool(change->json, "acls", item->acls > 0);
    }
    if (item->force) {
        json_member_bool(change->json, "force", true);
    }
    if (item->operation == MIRROR_REVERSE) {
        json_member_number(change->json, "discarded_offsets", mirror_cuts_loss(item->cuts, item->cuts_count));
    }
    NAME_LIST(change, "accepted", item->accepted, name);
    NAME_LIST(change, "topics", item->topics, text);
    NAME_LIST(change, "excluded_topics", item->excluded_topics, text);
    NAME_LIST(change, "groups", item->groups, text);
    NAME_LIST(change, "excluded_groups", item->excluded_groups, text);
}

static void mirror_requests(struct change *change)
{
    const struct incremental_alter_configs_request *body = change->body;
    const struct incremental_alter_configs_response *response = change->response;

    for (int32_t i = 0; i < body->mirror_changes_count; i++) {
        const struct mirror_change_result result =
            i < response->mirror_results_count ? response->mirror_results[i] : (struct mirror_change_result){0};

        if (change_outcome(change, "MirrorLink", body->mirror_changes[i].link, result.error_code)) {
            mirror_change_details(change, &body->mirror_changes[i], result.owner);
        }
    }
    if (body->mirror_task_count > 0 &&
        change_outcome(change, "MirrorLink", body->mirror_task->link,
                       response->mirror_task_result_count > 0 ? response->mirror_task_result->error_code
                                                              : (int16_t)0)) {
        json_member_text(change->json, "operation", mirror_task_name(body->mirror_task->kind));
        NAME_LIST(change, "groups", body->mirror_task->groups, text);
    }
}

static void tier_request(struct change *change)
{
    const struct incremental_alter_configs_request *body = change->body;
    const struct incremental_alter_configs_response *response = change->response;
    const struct tier_change_result result =
        response->tier_result_count > 0 ? *response->tier_result : (struct tier_change_result){.name = STRING("")};
    char id[UUID_TEXT_SIZE + 1];

    if (body->tier_change_count > 0 &&
        change_outcome(change, tier_operation_resource(body->tier_change->operation), result.name, result.error_code)) {
        json_member_text(change->json, "operation", tier_operation_name(body->tier_change->operation));
        json_member_text(change->json, "topic_id", uuid_format(body->tier_change->topic_id, id));
        if (!uuid_is_zero(result.topic_id)) {
            json_member_text(change->json, "new_topic_id", uuid_format(result.topic_id, id));
        }
    }
}

static void incremental_alter_configs(struct change *change)
{
    const struct incremental_alter_configs_request *body = change->body;
    const struct incremental_alter_configs_response *response = change->response;

    EACH(result, response->responses) {
        change_note(change, result->resource_name, result->resource_type, result->error_code);
    }
    EACH(item, body->resources) {
        if (config_resource(change, item->resource_type, item->resource_name)) {
            change_list(change, "configs");
            EACH_DETAIL(change, entry, item->configs) {
                config(change, (struct configured){item->resource_type, item->resource_name}, entry->name,
                       entry->config_operation, entry->value);
            }
            json_end_array(change->json);
        }
    }
    mirror_requests(change);
    tier_request(change);
}

/* --- topics and partitions --- */

/* The history gets the numbers that the defaults have led to. `result` may be NULL, or that of another topic. */
static void topic_shape(const struct change *change, const struct create_topics_request_topics *topic,
                        const struct create_topics_response_topics *result)
{
    const bool assigned = topic->assignments_count > 0;
    int32_t partitions = assigned ? topic->assignments_count : topic->num_partitions;
    int32_t factor = assigned ? topic->assignments[0].broker_ids_count : topic->replication_factor;

    if (change->before != NULL && result != NULL && result->num_partitions > 0 &&
        string_equal(result->name, topic->name)) {
        partitions = result->num_partitions;
        factor = result->replication_factor;
    }
    json_member_number(change->json, "partitions", partitions);
    json_member_number(change->json, "replication_factor", factor);
}

static void create_topics(struct change *change)
{
    const struct create_topics_request *body = change->body;
    const struct create_topics_response *response = change->response;

    EACH(result, response->topics) {
        change_note(change, result->name, 0, result->error_code);
    }
    EACH(topic, body->topics) {
        if (change_resource(change, "Topic", topic->name)) {
            topic_shape(change, topic, response->topics_count == body->topics_count
                                           ? &response->topics[topic - body->topics]
                                           : NULL);
            change_list(change, "configs");
            EACH_DETAIL(change, entry, topic->configs) {
                config(change, (struct configured){CONFIG_TOPIC, topic->name}, entry->name, 0, entry->value);
            }
            json_end_array(change->json);
        }
    }
}

/* NULL if the former metadata is not known, or lacks the topic. */
static const struct topic_image *former_topic(const struct change *change, struct string name)
{
    return change->before != NULL && name.size > 0 ? image_topic_by_name(change->before, name) : NULL;
}

static void former_partitions(const struct change *change, struct string name)
{
    if (former_topic(change, name) != NULL) {
        json_member_number(change->json, "former_partitions", topic_image_partition_count(former_topic(change, name)));
    }
}

static void former_replicas(const struct change *change, struct string name, int32_t index)
{
    struct partition_image former;

    if (former_topic(change, name) != NULL && topic_image_partition(former_topic(change, name), index, &former)) {
        json_member_ids(change->json, "former_replicas", former.replicas, former.replica_count);
    }
}

/* From the response, which has the names of topics that the request gives by id. */
static void delete_topics(struct change *change)
{
    const struct delete_topics_request *body = change->body;
    const struct delete_topics_response *response = change->response;
    char id[UUID_TEXT_SIZE + 1];

    EACH(result, response->responses) {
        if (!change_outcome(change, "Topic", result->name, result->error_code)) {
            continue;
        }
        if (!uuid_is_zero(result->topic_id)) {
            json_member_text(change->json, "topic_id", uuid_format(result->topic_id, id));
            if (body->purge) {
                json_member_bool(change->json, "purge", true);
            }
        }
        if (result->error_code == ERROR_NONE && former_topic(change, result->name) != NULL) {
            former_partitions(change, result->name);
            change_list(change, "configs");
            dropped_configs(change, (struct configured){CONFIG_TOPIC, result->name}, NULL);
            json_end_array(change->json);
        }
    }
}

static void create_partitions(struct change *change)
{
    const struct create_partitions_request *body = change->body;
    const struct create_partitions_response *response = change->response;

    EACH(result, response->results) {
        change_note(change, result->name, 0, result->error_code);
    }
    EACH(topic, body->topics) {
        if (change_resource(change, "Topic", topic->name)) {
            json_member_number(change->json, "partitions", topic->count);
            former_partitions(change, topic->name);
        }
    }
}

/* From the response, because the request may stand for all partitions. */
static void elect_leaders(struct change *change)
{
    const struct elect_leaders_request *body = change->body;
    const struct elect_leaders_response *response = change->response;

    change_note_whole(change, response->error_code);
    EACH(topic, response->replica_election_results) {
        EACH(result, topic->partition_result) {
            if (partition(change, topic->topic, result->partition_id, result->error_code)) {
                json_member_text(change->json, "election", body->election_type == 0 ? "preferred" : "unclean");
            }
        }
    }
}

static void alter_partition_reassignments(struct change *change)
{
    const struct alter_partition_reassignments_request *body = change->body;
    const struct alter_partition_reassignments_response *response = change->response;

    change_note_whole(change, response->error_code);
    EACH(topic, response->responses) {
        EACH(result, topic->partitions) {
            change_note(change, topic->name, result->partition_index, result->error_code);
        }
    }
    EACH(topic, body->topics) {
        EACH(item, topic->partitions) {
            if (change_partition(change, topic->name, item->partition_index)) {
                json_member_text(change->json, "operation", item->replicas_count < 0 ? "cancel" : "set");
                change_list(change, "replicas");
                EACH_DETAIL(change, replica, item->replicas) {
                    json_number(change->json, *replica);
                }
                json_end_array(change->json);
                former_replicas(change, topic->name, item->partition_index);
            }
        }
    }
}

static void delete_records(struct change *change)
{
    const struct delete_records_request *body = change->body;
    const struct delete_records_response *response = change->response;

    EACH(topic, response->topics) {
        EACH(result, topic->partitions) {
            change_note(change, topic->name, result->partition_index, result->error_code);
        }
    }
    EACH(topic, body->topics) {
        EACH(item, topic->partitions) {
            struct result *found = result_of(change, topic->name, item->partition_index);

            if (found != NULL && item->offset >= -1 && (uint64_t)item->offset > (uint64_t)found->offset) {
                found->offset = item->offset;
            }
        }
    }
    EACH(topic, body->topics) {
        EACH(item, topic->partitions) {
            const struct result *found = result_of(change, topic->name, item->partition_index);

            if (change_partition(change, topic->name, item->partition_index)) {
                json_member_number(change->json, "offset", found != NULL ? found->offset : item->offset);
            }
        }
    }
}

static void alter_replica_log_dirs(struct change *change)
{
    const struct alter_replica_log_dirs_request *body = change->body;
    const struct alter_replica_log_dirs_response *response = change->response;

    EACH(topic, response->results) {
        EACH(result, topic->partitions) {
            change_note(change, topic->topic_name, result->partition_index, result->error_code);
        }
    }
    EACH(directory, body->dirs) {
        EACH(topic, directory->topics) {
            EACH(index, topic->partitions) {
                if (partition(change, topic->name, *index, change_error_of(change, topic->name, *index))) {
                    audit_record_string(change->record, "log_dir", directory->path);
                }
            }
        }
    }
}

static void write_txn_markers(struct change *change)
{
    const struct write_txn_markers_response *response = change->response;

    EACH(marker, response->markers) {
        EACH(topic, marker->topics) {
            EACH(result, topic->partitions) {
                if (partition(change, topic->name, result->partition_index, result->error_code)) {
                    json_member_number(change->json, "producer_id", marker->producer_id);
                }
            }
        }
    }
}

/* --- the cluster --- */

static void update_features(struct change *change)
{
    const struct update_features_request *body = change->body;
    const struct update_features_response *response = change->response;

    change_note_whole(change, response->error_code);
    EACH(result, response->results) {
        change_note(change, result->feature, 0, result->error_code);
    }
    EACH(update, body->feature_updates) {
        if (change_resource(change, "Feature", update->feature)) {
            json_member_number(change->json, "level", update->max_version_level);
            if (change->before != NULL) {
                json_member_number(change->json, "former_level", image_feature(change->before, update->feature));
            }
            json_member_bool(change->json, "downgrade",
                             update->allow_downgrade || update->upgrade_type != FEATURE_UPGRADE);
        }
    }
}

static void unregister_broker(struct change *change)
{
    const struct unregister_broker_request *body = change->body;
    const struct unregister_broker_response *response = change->response;

    (void)change_outcome(change, "Broker", arena_format(&change->arena, "%d", (int)body->broker_id),
                         response->error_code);
}

static void controller(struct change *change, int32_t id, int16_t error)
{
    (void)change_outcome(change, "Controller", arena_format(&change->arena, "%d", (int)id), error);
}

static void add_raft_voter(struct change *change)
{
    const struct add_raft_voter_request *body = change->body;
    const int16_t error = ((const struct add_raft_voter_response *)change->response)->error_code;

    (void)change_outcome(change, body->make_leader ? "ActiveController" : "Controller",
                         arena_format(&change->arena, "%d", (int)body->voter_id), error);
}

static void remove_raft_voter(struct change *change)
{
    controller(change, ((const struct remove_raft_voter_request *)change->body)->voter_id,
               ((const struct remove_raft_voter_response *)change->response)->error_code);
}

static void unregister_controller(struct change *change)
{
    controller(change, ((const struct unregister_controller_request *)change->body)->controller_id,
               ((const struct unregister_controller_response *)change->response)->error_code);
}

/* --- the kinds --- */

const struct audit_kind NOT_AUDITED = {0};
const struct audit_kind AUDIT_CREATE_TOPICS = {.describe = create_topics, VALIDATES(create_topics)};
const struct audit_kind AUDIT_DELETE_TOPICS = {.describe = delete_topics};
const struct audit_kind AUDIT_DELETE_RECORDS = {.describe = delete_records, .by_node = true};
const struct audit_kind AUDIT_WRITE_TXN_MARKERS = {.describe = write_txn_markers, .by_node = true};
const struct audit_kind AUDIT_ALTER_CONFIGS = {.describe = alter_configs, VALIDATES(alter_configs)};
const struct audit_kind AUDIT_ALTER_REPLICA_LOG_DIRS = {.describe = alter_replica_log_dirs, .by_node = true};
const struct audit_kind AUDIT_CREATE_PARTITIONS = {.describe = create_partitions, VALIDATES(create_partitions)};
const struct audit_kind AUDIT_ELECT_LEADERS = {.describe = elect_leaders};
const struct audit_kind AUDIT_INCREMENTAL_ALTER_CONFIGS =
    {.describe = incremental_alter_configs, VALIDATES(incremental_alter_configs)};
const struct audit_kind AUDIT_ALTER_PARTITION_REASSIGNMENTS = {.describe = alter_partition_reassignments};
const struct audit_kind AUDIT_UPDATE_FEATURES = {.describe = update_features, VALIDATES(update_features)};
const struct audit_kind AUDIT_UNREGISTER_BROKER = {.describe = unregister_broker};
const struct audit_kind AUDIT_ADD_RAFT_VOTER = {.describe = add_raft_voter};
const struct audit_kind AUDIT_REMOVE_RAFT_VOTER = {.describe = remove_raft_voter};
const struct audit_kind AUDIT_UNREGISTER_CONTROLLER = {.describe = unregister_controller};

bool audit_is_change(const struct rpc_request *request)
{
    const struct audit_kind *kind = request->route->api->audit;

    /* Coordinators' markers end ordinary transactions. Only a caller that counts as a member can claim to be one. */
    if (kind == &AUDIT_WRITE_TXN_MARKERS) {
        return !rpc_request_is_from_member(request) || !string_is(request->client_id, RPC_MARKER_CLIENT_ID);
    }
    /* Version 10 has no topic names, and no reset uses it. */
    if (kind == &AUDIT_OFFSET_COMMIT) {
        return ((const struct offset_commit_request *)request->body)->reset && request->version < 10;
    }
    return kind->describe != NULL &&
           (kind->validate_only == 0 || !*(const bool *)((const char *)request->body + kind->validate_only));
}

static const char *outcome_of(const struct change *change)
{
    if (change->unknown > 0 || leaves_outcome_unknown(change, change->error)) {
        return "unknown";
    }
    if (change->succeeded > 0) {
        return change->failed > 0 ? "partial" : "success";
    }
    return "failure";
}

enum change_effect audit_describe_change(const struct rpc_request *request, const struct image *before,
                                         struct audit_record *record)
{
    struct change change = {.body = request->body,
                            .response = request->response,
                            .before = before,
                            .record = record,
                            .json = &record->json,
                            .by_node = request->route->api->audit->by_node,
                            .untried = request->untried};
    const char *outcome;

    if (request->silent) {
        change.error = ERROR_REQUEST_TIMED_OUT; /* the handler has given up, and its response says nothing */
    }
    arena_init(&change.arena, SIZE_MAX / 2);
    map_init(&change.results);
    json_member_text(change.json, "api", request->api->name);
    if (request->by_token) {
        json_member_bool(change.json, "delegation_token", true);
    }
    change_list(&change, "resources");
    change.start = record->text.size;
    request->route->api->audit->describe(&change);
    close_resource(&change);
    json_end_array(change.json);
    map_deinit(&change.results);
    arena_deinit(&change.arena);
    if (change.omitted > 0) {
        json_member_number(change.json, "failures_omitted", change.omitted);
    }
    if (change.error != ERROR_NONE) {
        json_member_text(change.json, "error", kafka_error_name(change.error));
    }
    outcome = outcome_of(&change);
    json_member_text(change.json, "outcome", outcome);
    if (strcmp(outcome, "failure") != 0) {
        return CHANGE_POSSIBLE;
    }
    return change.failed > 0 || change.error != ERROR_NONE ? CHANGE_FAILED : CHANGE_EMPTY;
}
