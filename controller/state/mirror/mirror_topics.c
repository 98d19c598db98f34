/* Creates, grows and configures mirrors, and configures their groups, through the ordinary decisions and with the link
 * owner's rights. */
#include "common/config/cluster/safe_defaults.h"
#include "common/mirror/link_rights.h"
#include "controller/state/mirror/mirror_decision.h"

#include "common/base/integers.h"
#include "common/config/cluster/cluster_acls.h"
#include "common/metadata/dead_letter_owner.h"
#include "controller/state/config_table.h"
#include "controller/state/topics/topic_table.h"

#include "wire/create_partitions.h"
#include "wire/create_topics.h"
#include "wire/incremental_alter_configs.h"

#define CONFIG_OPERATION_DELETE 1 /* of IncrementalAlterConfigs */

static struct string deny_owner(void *context, enum acl_operation operation, enum acl_resource_type type,
                                struct string name)
{
    const struct mirror_decision *step = context;

    return arena_format(step->decision.arena, "%.*s, who owns link %.*s, needs %s on %s '%.*s'.",
                        STRING_ARGS(step->link.owner), STRING_ARGS(step->link.name), acl_operation_name(operation),
                        acl_resource_type_name(type), STRING_ARGS(name));
}

/* The result points to `rights`. */
static struct decision owner_decision(struct mirror_decision *step, struct acl_view *rights)
{
    const struct acl_settings acls = cluster_acls_recorded(step->request_image);
    struct decision decision = step->decision;

    decision.mirroring = true;
    decision.source_epoch = step->change->source_epoch > 0 ? step->change->source_epoch : 0;
    step->result->owner = arena_copy_string(decision.arena, mirror_audited_owner(&step->link));
    /* A sender that the ACLs restrict is no node, and must not borrow the owner's rights. */
    if (decision.rights == NULL && acls.enabled && step->link.owner.size > 0) {
        *rights = acl_view_of(image_acls(step->request_image), step->link.owner, step->link.owner_address,
                              acls.allow_if_no_acl);
        decision.rights = rights;
        decision.deny = deny_owner;
        decision.request = step;
    }
    return decision;
}

static bool adopt_result(struct mirror_decision *step, int16_t error, struct string message)
{
    return error == ERROR_NONE || mirror_fail(step, (enum kafka_error)error, "%.*s", STRING_ARGS(message));
}

/* Checks the change's configs, and records which overrides are the link's. */
static bool take_copied_configs(struct mirror_decision *step)
{
    for (int32_t i = 0; i < step->change->configs_count; i++) {
        const struct string key = step->change->configs[i].name;

        if (step->link.overrides && mirror_config_is_override(key)) {
            mirror_override_store(step->decision.records, step->decision.image, step->change->topic, key,
                                  step->change->configs[i].value);
        } else if (!mirror_config_is_copied(key) &&
                   !(step->change->operation == MIRROR_CREATE && mirror_config_is_initial(key))) {
            return mirror_fail(step, ERROR_INVALID_CONFIG, "%.*s is never mirrored.", STRING_ARGS(key));
        }
    }
    return true;
}

static bool check_mirror_size(struct mirror_decision *step)
{
    const int32_t count = step->change->partition_count;

    return (count >= 1 && count <= MIRROR_PARTITIONS_MAX) ||
           mirror_fail(step, ERROR_INVALID_PARTITIONS, "A mirror has 1 to %d partitions, not %d.",
                       MIRROR_PARTITIONS_MAX, count);
}

/* The link's lists are needed only here, and would fill the request's arena. */
static bool select_topic(struct mirror_decision *step, struct mirror_start *start)
{
    const struct mirror_pattern *pattern;
    struct mirror_link link;
    struct arena arena;
    bool selected;

    arena_init(&arena, SIZE_MAX / 2);
    (void)mirror_link_find_patterns(step->decision.image, step->link.name, &arena, &link);
    pattern = mirror_link_selects_topic(&link, step->change->topic);
    selected = pattern != NULL;
    *start = mirror_start_find(step->decision.image, link.name, step->change->topic, &arena);
    if (selected && start->from_ms < 0) {
        start->partition_count = step->change->partition_count;
        start->from_ms =
            mirror_pattern_start_find(step->decision.image, link.name, pattern->text, step->decision.now_ms, &arena);
    }
    arena_deinit(&arena);
    return selected || mirror_fail(step, ERROR_INVALID_UPDATE_VERSION, "Link %.*s does not select topic '%.*s'.",
                                   STRING_ARGS(link.name), STRING_ARGS(step->change->topic));
}

/* A mirror has at least the default number of replicas, unless the link says otherwise. -1: the default. */
static int16_t mirror_replication_factor(const struct mirror_decision *step)
{
    if (step->link.replicas > 0) {
        return (int16_t)step->link.replicas;
    }
    return step->change->replicas > default_replication_factor(step->decision.image, step->decision.config)
               ? (int16_t)step->change->replicas
               : (int16_t)-1;
}

static bool create_plain_topic(struct mirror_decision *step)
{
    const struct mirror_change *change = step->change;
    struct acl_view rights;
    const struct decision decision = owner_decision(step, &rights);
    struct create_topics_request_topics topic = {
        .name = change->topic,
        .num_partitions = change->partition_count,
        .replication_factor = mirror_replication_factor(step),
        .configs_count = change->configs_count,
        .configs = arena_need(decision.arena, (size_t)change->configs_count, sizeof(*topic.configs))};
    struct create_topics_response response;

    for (int32_t i = 0; i < change->configs_count; i++) {
        topic.configs[i].name = change->configs[i].name;
        topic.configs[i].value = change->configs[i].value;
    }
    topic_table_create(&decision, &(struct create_topics_request){.topics_count = 1, .topics = &topic}, &response);
    return adopt_result(step, response.topics[0].error_code, response.topics[0].error_message);
}

/* All records of a partition that was added after --from are new, whatever their timestamps. */
static void copy_whole_from(const struct mirror_decision *step, int32_t first)
{
    struct mirror_partition partition;

    mirror_partition_init(&partition);
    partition.start_offset = 0;
    for (int32_t i = first; step->topic.from_ms >= 0 && i < step->change->partition_count; i++) {
        partition.index = i;
        mirror_partition_store(step->decision.records, step->decision.image, step->change->topic, &partition);
    }
}

bool mirror_decide_create(struct mirror_decision *step)
{
    const struct mirror_change *change = step->change;
    struct mirror_topic *topic = &step->topic;
    const bool first_contact = step->link.source_cluster_id.size == 0;
    struct mirror_start start;

    if (change->source_cluster_id.size == 0) {
        return mirror_fail(step, ERROR_INVALID_REQUEST, "A new mirror needs the source's cluster id.");
    }
    if (!mirror_adopt_source(step, false)) {
        return false;
    }
    if (string_equal(topic->link, change->link) && mirror_is_read_only(topic->state) &&
        uuid_equal(topic->source_id, change->source_id)) {
        return true;
    }
    if (!select_topic(step, &start) || !check_mirror_size(step) || !take_copied_configs(step) ||
        !create_plain_topic(step)) {
        return false;
    }
    if (first_contact) {
        step->link.generation++;
        mirror_link_store(step->decision.records, step->decision.image, &step->link);
    }
    mirror_start_store(step->decision.records, step->decision.image, change->link, change->topic,
                       (struct mirror_start){.from_ms = -1});
    topic->from_ms = start.from_ms;
    copy_whole_from(step, start.partition_count);
    topic->name = change->topic;
    topic->link = change->link;
    topic->source_id = change->source_id;
    mirror_enter_state(&step->decision, topic, MIRROR_COPYING);
    return true;
}

bool mirror_decide_grow(struct mirror_decision *step)
{
    struct create_partitions_request_topics topic = {
        .name = step->change->topic, .count = step->change->partition_count, .assignments_count = -1};
    struct acl_view rights;
    const struct decision decision = owner_decision(step, &rights);
    struct create_partitions_response response;

    if (!check_mirror_size(step)) {
        return false;
    }
    if (topic.count <= step->topic.partition_count) {
        return true;
    }
    topic_table_grow(&decision, &(struct create_partitions_request){.topics_count = 1, .topics = &topic}, &response);
    copy_whole_from(step, step->topic.partition_count);
    if (step->topic.state == MIRROR_PROMOTING) {
        /* A request to complete the attempt may be on its way, and knows nothing of the new partitions. */
        mirror_enter_state(&decision, &step->topic, MIRROR_PROMOTING);
    }
    return adopt_result(step, response.results[0].error_code, response.results[0].error_message);
}

/* Gives the change's configs to a topic or a group. */
static bool configure_resource(struct mirror_decision *step, enum config_resource type, struct string name)
{
    const struct mirror_change *change = step->change;
    struct acl_view rights;
    const struct decision decision = owner_decision(step, &rights);
    struct incremental_alter_configs_request_resources resource = {
        .resource_type = (int8_t)type,
        .resource_name = name,
        .configs = arena_need(decision.arena, (size_t)change->configs_count, sizeof(*resource.configs))};
    struct incremental_alter_configs_response response;

    for (int32_t i = 0; i < change->configs_count; i++) {
        if (string_is(change->configs[i].name, GROUP_CONFIG_DEAD_LETTER_VERIFIED)) {
            continue;
        }
        struct incremental_alter_configs_request_resources_configs *config =
            &resource.configs[resource.configs_count++];

        config->name = change->configs[i].name;
        config->value = change->configs[i].value;
        if (change->configs[i].inherit ||
            (config->value.size == 0 && (type == CONFIG_GROUP || mirror_config_is_override(config->name)))) {
            config->config_operation = CONFIG_OPERATION_DELETE;
        }
    }
    config_table_alter(&decision,
                       &(struct incremental_alter_configs_request){.resources_count = 1, .resources = &resource},
                       &response);
    return adopt_result(step, response.responses[0].error_code, response.responses[0].error_message);
}

bool mirror_decide_configure(struct mirror_decision *step)
{
    return take_copied_configs(step) && configure_resource(step, CONFIG_TOPIC, step->change->topic);
}

/* A user of the source has chosen the dead-letter topic, so the rights of the link's owner must not open the schemas
 * of the topic that has the group's name. The agent adds GROUP_CONFIG_DEAD_LETTER_VERIFIED if the group is a queue of
 * that topic. */
bool mirror_decide_configure_group(struct mirror_decision *step)
{
    const struct mirror_change *change = step->change;
    bool names_own_topic = false;
    bool verified = false;

    for (int32_t i = 0; i < change->configs_count; i++) {
        verified = verified || string_is(change->configs[i].name, GROUP_CONFIG_DEAD_LETTER_VERIFIED);
        names_own_topic = names_own_topic || (string_is(change->configs[i].name, GROUP_CONFIG_DEAD_LETTER_TOPIC) &&
                                              dead_letter_topic_is_own(change->group_id, change->configs[i].value));
    }
    if (!configure_resource(step, CONFIG_GROUP, change->group_id)) {
        return false;
    }
    if (names_own_topic && !verified) {
        decision_set_config(&step->decision, CONFIG_GROUP, change->group_id, STRING(GROUP_CONFIG_DEAD_LETTER_VERIFIED),
                            STRING(DEAD_LETTER_UNPROVEN));
    }
    return true;
}
