/* Finalized features. */
#include "controller/state/feature_table.h"

#include "common/config/cluster/topic_config.h"
#include "controller/state/default_changes.h"
#include "controller/state/partitions/eligible_leaders.h"
#include "controller/state/producer_ids.h"

#include "wire/update_features.h"

/* Of the protocol. */
enum upgrade_type { UPGRADE_TYPE_UPGRADE = 1, UPGRADE_TYPE_SAFE_DOWNGRADE = 2, UPGRADE_TYPE_UNSAFE_DOWNGRADE = 3 };

/* The first version with one result for all. */
#define VERSION_WITHOUT_ROWS 2

void feature_table_finalize(const struct decision *decision, const char *name, int16_t level)
{
    struct feature_level_record *record = record_list_add(decision->records, METADATA_FEATURE_LEVEL_RECORD);

    record->name = string_of(name);
    record->feature_level = level;
}

void feature_table_bootstrap(const struct decision *decision)
{
    if (image_feature_count(decision->image) > 0) {
        return;
    }
    size_t count;
    const struct feature_support *supported = features_supported(&count);

    for (size_t i = 0; i < count; i++) {
        feature_table_finalize(decision, supported[i].name, supported[i].level_max);
    }
    eligible_leaders_begin(decision);
    producer_ids_jump(decision, image_next_producer_id(decision->image));
}

/* One feature of the request. */
struct update {
    const struct decision *decision;
    struct string name;
    int16_t level;
    bool downgrade; /* it may sink */
    const struct feature_support *support;
};

/* The id of a registered node that cannot work with the level; -1: none. */
static int32_t find_incapable(const struct update *update)
{
    for (size_t i = 0; update->level > 0 && i < image_broker_count(update->decision->image); i++) {
        const struct broker_image *broker = image_broker_at(update->decision->image, i);
        bool capable = false;

        for (int32_t j = 0; j < broker->feature_count; j++) {
            capable = capable || (string_equal(broker->features[j].name, update->name) &&
                                  broker->features[j].level_min <= update->level &&
                                  broker->features[j].level_max >= update->level);
        }
        if (!capable) {
            return broker->id;
        }
    }
    return -1;
}

/* True if a partition has nobody in sync, or somebody who is eligible: that means nothing without the feature. */
static bool leaders_eligible(const struct image *image)
{
    for (size_t i = 0; i < image_topic_count(image); i++) {
        const struct topic_image *topic = image_topic_at(image, i);
        struct partition_image partition;

        for (int32_t j = 0; topic_image_partition(topic, j, &partition); j++) {
            if (partition.elr_count > 0 || partition.isr_count == 0) {
                return true;
            }
        }
    }
    return false;
}

/* Null: it is allowed. */
static struct string update_problem(const struct update *update)
{
    struct arena *arena = update->decision->arena;
    const int16_t present = image_feature(update->decision->image, update->name);
    const struct feature_support *support = update->support;
    int32_t incapable;

    if (support == NULL) {
        return arena_format(arena, "Feature %.*s is not supported by this version.", STRING_ARGS(update->name));
    }
    if (update->level < support->level_floor || update->level > support->level_max) {
        return arena_format(arena, "%s supports levels %d to %d, not %d.", support->name, support->level_floor,
                            support->level_max, update->level);
    }
    if (update->level < present && !update->downgrade) {
        return arena_format(arena, "%s is at level %d; a lower level must be requested as a downgrade.",
                            support->name, present);
    }
    if (update->level > present && update->downgrade) {
        return arena_format(arena, "%s is at level %d; it cannot be downgraded to the higher level %d.",
                            support->name, present, update->level);
    }
    if (string_is(update->name, FEATURE_ELIGIBLE_LEADERS) && update->level < present &&
        leaders_eligible(update->decision->image)) {
        return STRING("Some partitions have too few in-sync replicas; wait for their replicas to catch up first.");
    }
    if (string_is(update->name, FEATURE_DYNAMIC_QUORUM) && update->level < present &&
        update->decision->dynamic_quorum) {
        return STRING("The members of the quorum have changed, which needs the present level.");
    }
    incapable = find_incapable(update);
    if (incapable >= 0) {
        return arena_format(arena, "Node %d does not support level %d of %s: it runs a different version.", incapable,
                            update->level, support->name);
    }
    return STRING_NULL;
}

static struct string judge(struct update *update, const struct update_features_request *request, int32_t index,
                           int16_t version)
{
    const struct update_features_request_feature_updates *wanted = &request->feature_updates[index];

    for (int32_t i = 0; i < index; i++) {
        if (string_equal(request->feature_updates[i].feature, wanted->feature)) {
            return STRING("The request contains a feature more than once.");
        }
    }
    if (version > 0 &&
        (wanted->upgrade_type < UPGRADE_TYPE_UPGRADE || wanted->upgrade_type > UPGRADE_TYPE_UNSAFE_DOWNGRADE)) {
        return arena_format(update->decision->arena, "Unknown upgrade type %d.", wanted->upgrade_type);
    }
    update->name = wanted->feature;
    update->level = wanted->max_version_level;
    update->downgrade = version > 0 ? wanted->upgrade_type != UPGRADE_TYPE_UPGRADE : wanted->allow_downgrade;
    update->support = feature_support_find(wanted->feature);
    return update_problem(update);
}

/* Without the safe defaults, a min.insync.replicas that nobody has set falls to 1. */
static void cross_defaults_level(const struct update *update, struct update_features_response *response)
{
    if (update->level > 0) {
        default_changes_describe(update->decision, response);
    } else if (eligible_leaders_minimum(update->decision, NULL) == MIN_ISR_UNSET) {
        eligible_leaders_settle(update->decision, NULL, 1);
    }
}

static void apply_update(const struct update *update, struct update_features_response *response)
{
    const int16_t present = image_feature(update->decision->image, update->name);

    if (update->level == present) {
        return;
    }
    feature_table_finalize(update->decision, update->support->name, update->level);
    if (string_is(update->name, FEATURE_ELIGIBLE_LEADERS) && present == 0) {
        eligible_leaders_begin(update->decision);
    }
    if (string_is(update->name, FEATURE_DEFAULTS)) {
        cross_defaults_level(update, response);
    }
}

/* One result for each feature, as older clients expect it. */
static void add_rows(const struct decision *decision, const struct update_features_request *request,
                     struct update_features_response *response)
{
    response->results_count = request->feature_updates_count;
    response->results =
        arena_need(decision->arena, (size_t)request->feature_updates_count, sizeof(*response->results));
    for (int32_t i = 0; i < request->feature_updates_count; i++) {
        update_features_response_results_init(&response->results[i]);
        response->results[i].feature = request->feature_updates[i].feature;
        response->results[i].error_code = response->error_code;
        response->results[i].error_message = response->error_message;
    }
}

/* Each name is compared with those before it. */
#define UPDATES_MAX 64

void feature_table_update(const struct decision *decision, int16_t version,
                          const struct update_features_request *request, struct update_features_response *response)
{
    const size_t before = decision->records->count;

    update_features_response_init(response);
    response->error_message = STRING_NULL;
    if (request->feature_updates_count > UPDATES_MAX) {
        response->error_code = ERROR_INVALID_REQUEST;
        response->error_message = STRING("The request contains too many feature updates.");
        return;
    }
    for (int32_t i = 0; i < request->feature_updates_count && response->error_code == ERROR_NONE; i++) {
        struct update update = {.decision = decision};

        response->error_message = judge(&update, request, i, version);
        if (response->error_message.data != NULL) {
            response->error_code = ERROR_INVALID_UPDATE_VERSION;
        } else {
            apply_update(&update, response);
        }
    }
    if (response->error_code != ERROR_NONE || request->validate_only) {
        record_list_truncate(decision->records, before);
    }
    if (version < VERSION_WITHOUT_ROWS) {
        add_rows(decision, request, response);
    }
}
