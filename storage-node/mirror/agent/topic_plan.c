/* See topic_plan.h. */
#include "storage-node/mirror/agent/topic_plan.h"

#include "common/base/assert.h"
#include "common/base/hash.h"
#include "common/base/integers.h"
#include "common/config/cluster/queue_retention.h"
#include "common/config/cluster/safe_defaults.h"
#include "common/metadata/records.h"
#include "common/mirror/stored.h"
#include "common/tier/tier.h"
#include "common/wire/error.h"

#define MIN_ISR "min.insync.replicas"
#define TIERED "remote.storage.enable"

struct planner {
    const struct topic_plan_input *input;
    struct arena *arena;
    struct findings *findings;
    struct topic_config_sources defaults; /* of a topic without settings */
    struct topic_plan plan;
    int16_t source_replicas;
    bool reversed;
};

/* A difference of size 0 loses nothing. Nor does a reversed topic, which keeps what it had before the failover. */
static void report_difference(const struct planner *planner, struct loss loss, struct string message)
{
    if (loss.size > 0 && !planner->reversed) {
        findings_add_loss(planner->findings, loss, "%.*s", STRING_ARGS(message));
    } else {
        findings_add(planner->findings, FINDING_NOTICE, loss.name, loss.subject, "%.*s", STRING_ARGS(message));
    }
}

/* --- values --- */

/* False if the text is no valid value of the setting in this cluster. */
static bool parse_setting(const struct planner *planner, struct string key, struct string text,
                          struct config_value *value)
{
    const struct topic_config_definition *known = topic_config_find(key);
    struct config_problem problem;

    return known != NULL && text.data != NULL &&
           config_value_parse(&known->definition, text, planner->arena, value, &problem) == STATUS_OK && !value->null;
}

/* The value of a setting that exists here: the default, or else what the mirror has once the plan is applied. */
static struct config_value local_value(const struct planner *planner, struct string key, bool by_default)
{
    const struct copied_settings *changes = &planner->plan.changes;
    struct topic_config_sources sources = planner->defaults;
    struct topic_config_value values[TOPIC_CONFIG_VALUES_MAX];
    struct string planned = STRING_NULL;
    struct config_value value;

    if (!by_default && planner->input->exists) {
        sources.topic = planner->input->topic->name;
    }
    for (int32_t i = 0; !by_default && i < changes->count; i++) {
        if (string_equal(changes->items[i].name, key)) {
            sources.topic = STRING("");
            planned = changes->items[i].value;
        }
    }
    topic_config_values(&sources, topic_config_find(key), planner->arena, values);
    if (planned.size > 0 || (planned.data != NULL && !mirror_config_is_override(key))) {
        values[0].text = planned;
    }
    const bool valid = parse_setting(planner, key, values[0].text, &value);

    ASSERT(valid);
    return value;
}

static void plan_setting(struct planner *planner, const char *key, struct string value)
{
    struct copied_settings *changes = &planner->plan.changes;

    ASSERT((size_t)changes->count < topic_config_count());
    ASSERT(mirror_config_is_copied(string_of(key)) || mirror_config_is_override(string_of(key)) ||
           (!planner->input->exists && mirror_config_is_initial(string_of(key))));
    changes->items[changes->count++] =
        (struct mirror_change_configs){.name = string_of(key), .value = arena_copy_string(planner->arena, value)};
}

/* A mirror has a setting of its own only where its source has one, or where the defaults differ. A reversed topic
 * changes only if its value must, because it is to be as before when it is promoted again. */
static void plan_copied_setting(struct planner *planner, struct mirror_change_configs wanted)
{
    const struct topic_plan_input *input = planner->input;
    const struct string own =
        input->exists ? image_config(input->image, CONFIG_TOPIC, input->topic->name, wanted.name) : STRING_NULL;
    const bool source_inherits =
        input->settings->error_code == ERROR_NONE &&
        agent_source_setting(input->settings, wanted.name.data).config_source != TOPIC_CONFIG_FROM_TOPIC;
    /* A retention.ms of its own would let a promoted queue delete the unfinished jobs that its source keeps. */
    const bool keeps_jobs = source_inherits && string_is(wanted.name, "retention.ms") &&
                            image_has_safe_defaults(input->image) && topic_is_queue(input->image, input->topic->name);
    const bool is_default = keeps_jobs || string_equal(local_value(planner, wanted.name, true).text, wanted.value);
    const bool has_value = own.data != NULL ? string_equal(own, wanted.value) : is_default;
    const bool inherits = is_default && source_inherits;

    if (has_value && (planner->reversed || inherits == (own.data == NULL))) {
        return;
    }
    plan_setting(planner, wanted.name.data, wanted.value);
    planner->plan.changes.items[planner->plan.changes.count - 1].inherit = inherits;
}

/* --- replicas --- */

/* The fewest of any partition, because a reassignment adds replicas for a while. */
static int16_t replicas_at_source(const struct metadata_response_topics *topic)
{
    int64_t fewest = METADATA_REPLICAS_MAX;

    for (int32_t i = 0; i < topic->partitions_count; i++) {
        fewest = int64_min(fewest, topic->partitions[i].replica_nodes_count);
    }
    return (int16_t)int64_max(fewest, 1);
}

static int16_t replicas_of_mirror(const struct topic_image *topic)
{
    struct partition_image partition;
    int64_t fewest = METADATA_REPLICAS_MAX;

    ASSERT(topic != NULL);
    for (int32_t i = 0; topic_image_partition(topic, i, &partition); i++) {
        fewest = int64_min(fewest, partition.replica_count - partition.adding_count);
    }
    return (int16_t)int64_max(fewest, 1);
}

/* Fenced nodes count, as they do for any new topic. Otherwise a restart would cost a new mirror a replica for good. */
static int16_t replicas_of_new_mirror(const struct planner *planner)
{
    const struct topic_plan_input *input = planner->input;
    int nodes = 0;

    for (size_t i = 0; i < image_broker_count(input->image); i++) {
        nodes += !image_broker_is_cordoned(input->image, image_broker_at(input->image, i)->id);
    }
    if (input->link->replicas <= 0) {
        return (int16_t)int64_max(int64_min(planner->source_replicas, nodes),
                                  default_replication_factor(input->image, input->config));
    }
    if (input->link->replicas > nodes) {
        findings_add(planner->findings, FINDING_ERROR, "too_few_nodes", STRING_NULL,
                     "--replicas is %d, but the number of nodes that take replicas is %d", input->link->replicas,
                     nodes);
    }
    return input->link->replicas;
}

/* With fewer replicas than the source, its minimum could stop all writes whenever one node restarts. */
static int64_t wanted_min_isr(const struct planner *planner, int64_t at_source)
{
    const int16_t replicas = planner->plan.replicas;

    return int64_min(at_source,
                     replicas < planner->source_replicas ? int64_max(replicas - 1, 1) : planner->source_replicas);
}

static void compare_replicas(const struct planner *planner)
{
    const struct topic_plan_input *input = planner->input;
    const bool chosen = input->link->replicas > 0 && planner->plan.replicas >= input->link->replicas;
    const int missing = planner->source_replicas - planner->plan.replicas;
    const struct string name = input->topic->name;
    const struct loss loss = {.name = "fewer_replicas", .subject = name, .topic = name, .size = chosen ? 0 : missing};

    if (missing > 0) {
        report_difference(planner, loss,
                          arena_format(planner->arena, "its replication factor is %d at the source and %d here%s",
                                       planner->source_replicas, planner->plan.replicas,
                                       chosen ? "" : "; add nodes and replicas, or choose fewer with --replicas"));
    }
}

/* --- settings of a new mirror --- */

/* The controller refuses the whole mirror if it refuses the tiering. */
static bool can_be_tiered(const struct planner *planner)
{
    const struct topic_plan_input *input = planner->input;

    return !uuid_is_zero(tier_store_id(input->image)) && input->topic->partitions_count <= TIER_PARTITIONS_MAX &&
           !topic_config_policy_has(local_value(planner, STRING("cleanup.policy"), false).text, "compact");
}

static void plan_initial_settings(struct planner *planner)
{
    const struct describe_configs_response_results *source = planner->input->settings;
    const bool tiered = string_is(agent_source_setting(source, TIERED).value, "true") && can_be_tiered(planner);
    size_t count;
    const char *const *keys = mirror_initial_configs(&count);

    for (size_t i = 0; i < count; i++) {
        const struct describe_configs_response_results_configs setting = agent_source_setting(source, keys[i]);
        struct config_value value;

        if (!parse_setting(planner, string_of(keys[i]), setting.value, &value) ||
            (planner->input->link->overrides && mirror_config_is_override(setting.name))) {
            continue;
        }
        if (string_is(setting.name, MIN_ISR)) {
            const int64_t wanted = wanted_min_isr(planner, value.integer);

            if (wanted > local_value(planner, setting.name, true).integer ||
                (planner->input->link->overrides && setting.config_source == TOPIC_CONFIG_FROM_TOPIC &&
                 wanted == value.integer)) {
                plan_setting(planner, MIN_ISR, arena_format(planner->arena, "%d", (int)wanted));
            }
        } else if (tiered && (setting.config_source != TOPIC_CONFIG_FROM_DEFAULT || string_is(setting.name, TIERED))) {
            plan_setting(planner, keys[i], value.text);
        }
    }
}

/* --- overrides --- */

/* The registry's mark follows the mirror's creation, because it depends on configs that an operator may change. */
static bool can_be_managed(const struct planner *planner)
{
    const struct topic_plan_input *input = planner->input;
    const struct topic_config_sources sources = {.image = input->image, .broker_id = -1, .topic = input->topic->name};

    return input->exists && topic_config_registry_obstacle(&sources) == NULL;
}

/* Whether this cluster has what the setting needs. Otherwise the controller would refuse the whole mirror, or the
 * promoted topic would refuse all records. */
static bool override_applies(const struct planner *planner, struct string key, struct string value)
{
    const struct topic_plan_input *input = planner->input;

    if (string_is(key, "remote.backup.enable") && string_is(value, "true")) {
        return !planner->plan.tiered && !uuid_is_zero(tier_store_id(input->image));
    }
    if (string_is(key, REGISTRY_MANAGED) && string_is(value, "true")) {
        return can_be_managed(planner);
    }
    if (string_starts_with(key, STRING("confluent.")) && string_is(value, "true")) {
        return agent_link_brings_schemas(input->image, input->link);
    }
    return planner->plan.tiered || !string_starts_with(key, STRING("local.retention."));
}

/* Between tiered topics, the source's broker settings for local retention count as overrides too. */
static void plan_override(struct planner *planner, const char *name)
{
    const struct topic_plan_input *input = planner->input;
    const struct string key = string_of(name);
    const struct describe_configs_response_results_configs setting = agent_source_setting(input->settings, name);
    const struct string here = image_config(input->image, CONFIG_TOPIC, input->topic->name, key);
    const bool source_tiered = string_is(agent_source_setting(input->settings, TIERED).value, "true");
    const bool inherits = source_tiered && planner->plan.tiered && mirror_config_is_initial(key);
    const bool is_set = inherits ? setting.config_source != TOPIC_CONFIG_FROM_DEFAULT
                                 : setting.config_source == TOPIC_CONFIG_FROM_TOPIC;
    struct config_value wanted = {.text = STRING("")};

    if (source_tiered && string_is(key, "remote.backup.enable")) {
        return; /* tiering has replaced the source's backups, but not those of an existing mirror */
    }
    if (planner->reversed && here.data == NULL &&
        (setting.config_source != TOPIC_CONFIG_FROM_TOPIC ||
         string_equal(setting.value, local_value(planner, key, true).text))) {
        return; /* the source may only have got it from this cluster's defaults */
    }
    if (is_set &&
        !(parse_setting(planner, key, setting.value, &wanted) && override_applies(planner, key, wanted.text))) {
        return; /* compare_setting reports it */
    }
    /* A value that is not the one that the link has set is an operator's. */
    if (string_compare(here, wanted.text) != 0 &&
        string_compare(here, mirror_override_find(input->image, input->topic->name, key, planner->arena)) == 0) {
        plan_setting(planner, name, wanted.text);
    }
}

/* --- settings that differ --- */

/* Whether the value `here` deletes records that the source keeps, or gives up a protection that they have there. */
static bool is_weaker(struct string key, const struct config_value *source, const struct config_value *here)
{
    if (string_starts_with(key, STRING("retention.")) || string_is(key, "delete.retention.ms") ||
        string_is(key, "min.compaction.lag.ms") || string_is(key, MIN_ISR)) {
        return here->integer >= 0 && (source->integer < 0 || here->integer < source->integer);
    }
    if (string_is(key, "cleanup.policy")) {
        return topic_config_policy_has(here->text, "delete") > topic_config_policy_has(source->text, "delete") ||
               topic_config_policy_has(here->text, "compact") > topic_config_policy_has(source->text, "compact");
    }
    if (string_is(key, "durability")) {
        return string_is(source->text, "fsync") || string_is(here->text, "memory");
    }
    if (string_is(key, "unclean.leader.election.enable")) {
        return string_is(here->text, "true");
    }
    return string_is(source->text, "true") &&
           (string_is(key, "remote.backup.enable") || string_starts_with(key, STRING("confluent.")));
}

static bool setting_differs(struct string key, const struct config_value *source, const struct config_value *here)
{
    return string_is(key, MIN_ISR) ? here->integer < source->integer : string_compare(source->text, here->text) != 0;
}

/* An acceptance holds only while both values stay. */
static struct loss setting_loss(const char *name, struct string key, const struct config_value *source,
                                const struct config_value *here)
{
    return (struct loss){.name = name,
                         .subject = key,
                         .size = is_weaker(key, source, here),
                         .identity = hash_u64(hash_string(source->text)) ^ hash_string(here->text)};
}

/* The mirror has a setting of its own where the source's topic follows a default. Tools that manage topics remove the
 * settings that their files do not name, and then this cluster's default applies. */
static void compare_default(const struct planner *planner, struct string key, const struct config_value *source)
{
    const struct config_value here = local_value(planner, key, true);
    const char *broker_key = topic_config_find(key)->synonyms[0].key;

    if (broker_key != NULL && setting_differs(key, source, &here)) {
        const char *advice =
            is_weaker(key, &here, source) /* NOLINT(readability-suspicious-call-argument): the other direction */
                ? "name it in the tool's files, because the source's default would put other topics here at risk"
                : arena_format(planner->arena, "run millrace config set cluster %s=%.*s", broker_key,
                               STRING_ARGS(source->text)).data;

        report_difference(
            planner, setting_loss("default_differs", key, source, &here),
            arena_format(planner->arena,
                         "the default is %.*s at the source and %.*s here, which applies if a tool such as Strimzi or "
                         "Terraform removes the mirrors' own setting; %s",
                         STRING_ARGS(source->text), STRING_ARGS(here.text), advice));
    }
}

static void compare_setting(const struct planner *planner, const struct describe_configs_response_results_configs *row)
{
    const bool overridden = row->config_source == TOPIC_CONFIG_FROM_TOPIC;
    struct config_value source;

    if (!parse_setting(planner, row->name, row->value, &source)) {
        if (overridden && !mirror_config_is_copied(row->name) && !string_is(row->name, AGENT_OLD_TIMESTAMP_LIMIT)) {
            findings_add(planner->findings, FINDING_NOTICE, "setting_not_copied", row->name,
                         "topics of the source override this setting, but it or its value does not exist here");
        }
        return;
    }
    const struct config_value here = local_value(planner, row->name, false);

    if (string_is(row->name, MIN_ISR)) {
        source.integer = wanted_min_isr(planner, source.integer);
    }
    if (planner->plan.tiered && string_is(row->name, "remote.backup.enable")) {
        return; /* its records are in the store anyway */
    }
    if (string_is(row->name, REGISTRY_MANAGED)) {
        if (planner->input->exists && string_is(source.text, "true") && !string_is(here.text, "true")) {
            findings_add(planner->findings, FINDING_NOTICE, "registry_unadopted", planner->input->topic->name,
                         "after the cut-over, the registry takes no new schemas until you run millrace schema adopt");
        }
        return;
    }
    if (!setting_differs(row->name, &source, &here)) {
        if (!overridden) {
            compare_default(planner, row->name, &source);
        }
        return;
    }
    struct loss loss = setting_loss("setting_not_copied", row->name, &source, &here);

    /* One loss for the cluster, or each new topic would need another acceptance. */
    if (loss.size > 0 && !overridden && string_is(row->name, "remote.backup.enable") &&
        !tier_backup_is_default(planner->input->image)) {
        loss.name = "default_differs";
        report_difference(planner, loss,
                          STRING("the source backs up its topics by default, and this cluster does not; it needs a "
                                 "store, and no log.remote.backup.enable=false"));
        return;
    }
    if (loss.size > 0) {
        loss.topic = planner->input->topic->name;
        loss.subject = arena_format(planner->arena, "%.*s/%.*s", STRING_ARGS(loss.topic), STRING_ARGS(row->name));
    }
    if (loss.size > 0 || row->config_source != TOPIC_CONFIG_FROM_DEFAULT) {
        report_difference(planner, loss,
                          arena_format(planner->arena,
                                       "it is \"%.*s\" at the source and \"%.*s\" on a mirror; if it is needed, run "
                                       "millrace topic set", STRING_ARGS(source.text), STRING_ARGS(here.text)));
    }
}

struct topic_plan topic_plan_make(const struct topic_plan_input *input, struct arena *arena, struct findings *findings)
{
    const struct copied_settings copied = agent_copied_settings(input->settings, arena, findings);
    const bool known = input->settings->error_code == ERROR_NONE;
    const struct string name = input->topic->name;
    struct mirror_topic mirror;
    struct planner planner = {
        .input = input,
        .arena = arena,
        .findings = findings,
        .defaults = {.image = input->image, .config = input->config, .broker_id = -1, .topic = STRING("")},
        .source_replicas = replicas_at_source(input->topic),
        .reversed = mirror_topic_find(input->image, name, &mirror) && mirror.cut_epoch >= 0};
    struct topic_plan *plan = &planner.plan;

    ASSERT(input->topic->partitions_count > 0);
    plan->changes.items = arena_need(arena, topic_config_count(), sizeof(*plan->changes.items));
    /* A mirror keeps the settings that it has if the source stops telling them. */
    for (int32_t i = 0; i < copied.count && (known || !input->exists); i++) {
        plan_copied_setting(&planner, copied.items[i]);
    }
    if (input->exists) {
        plan->replicas = replicas_of_mirror(image_topic_by_name(input->image, name));
        planner.defaults.replicas = plan->replicas;
    } else {
        plan->replicas = replicas_of_new_mirror(&planner);
        planner.defaults.replicas = plan->replicas;
        plan_initial_settings(&planner);
    }
    plan->tiered = string_is(local_value(&planner, STRING(TIERED), false).text, "true");
    for (size_t i = 0; known && input->link->overrides && i < topic_config_count(); i++) {
        if (mirror_config_is_override(string_of(topic_config_at(i)->definition.name))) {
            plan_override(&planner, topic_config_at(i)->definition.name);
        }
    }
    plan->min_insync_replicas =
        (int32_t)int64_min(local_value(&planner, STRING(MIN_ISR), false).integer, plan->replicas);
    ASSERT(plan->replicas >= 1 && plan->min_insync_replicas >= 1);
    compare_replicas(&planner);
    for (int32_t i = 0; known && i < input->settings->configs_count; i++) {
        compare_setting(&planner, &input->settings->configs[i]);
    }
    return *plan;
}

int64_t topic_plan_tiered_bytes(int64_t local_bytes, int64_t start, int64_t local_start, int64_t end, int64_t limit)
{
    if (local_bytes < 0 || start < 0 || local_start < 0) {
        return -1;
    }
    if (local_start <= start) {
        return int64_min(local_bytes, limit);
    }
    if (local_start >= end || local_bytes == 0) {
        return -1;
    }
    const double bytes = (double)local_bytes * (double)(end - start) / (double)(end - local_start);

    return bytes < (double)limit ? (int64_t)bytes : limit;
}
