/* See change_preview.h. */
#include "common/config/cluster/change_preview.h"

#include "common/config/cluster/group_config.h"
#include "common/config/cluster/topic_config.h"
#include "common/config/controller_config.h"
#include "common/config/node_config.h"

#include <inttypes.h>

struct unit {
    const char *one;
    const char *many;
    int64_t size;
};

/* Largest first; the last has size 1. */
static const struct unit time_units[] = {
    {"day", "days", 86400000}, {"hour", "hours", 3600000}, {"minute", "minutes", 60000},
    {"second", "seconds", 1000}, {"ms", "ms", 1}};
static const struct unit size_units[] = {{"TiB", "TiB", INT64_C(1) << 40}, {"GiB", "GiB", 1 << 30},
                                         {"MiB", "MiB", 1 << 20}, {"KiB", "KiB", 1 << 10}, {"byte", "bytes", 1}};

const char *internal_topic_loss(struct string topic)
{
    if (string_is(topic, "__consumer_offsets")) {
        return "__consumer_offsets holds the committed offsets and the members of all groups. Consumers that lose "
               "their offsets restart at auto.offset.reset, and so skip records or process them again.";
    }
    if (string_is(topic, "__transaction_state")) {
        return "__transaction_state holds the state of all transactions. A transaction that loses its state never "
               "ends and blocks read_committed consumers, and replaced producers are no longer fenced.";
    }
    if (string_is(topic, "__share_group_state")) {
        return "__share_group_state holds the progress of all share groups and queues. A group that loses it restarts "
               "at share.auto.offset.reset, and so skips unfinished records or delivers finished ones again.";
    }
    if (string_is(topic, "_schemas")) {
        return "_schemas holds the schemas of a schema registry. Records whose schema is lost cannot be decoded, and "
               "the registry may give its id to another schema.";
    }
    return NULL;
}

static const char *quantity_text(int64_t number, const struct unit *unit, struct arena *arena)
{
    while (unit->size > 1 && number < unit->size) {
        unit++;
    }
    if (number % unit->size != 0) {
        return arena_format(arena, "about %.1f %s", (double)number / (double)unit->size, unit->many).data;
    }
    return arena_format(arena, "%" PRId64 " %s", number / unit->size, number == unit->size ? unit->one : unit->many)
        .data;
}

static const struct config_definition *definition_of(enum config_resource type, struct string name)
{
    if (type == CONFIG_TOPIC) {
        const struct topic_config_definition *found = topic_config_find(name);

        return found != NULL ? &found->definition : NULL;
    }
    if (type == CONFIG_GROUP) {
        const struct group_config_definition *found = group_config_find(name);

        return found != NULL ? &found->definition : NULL;
    }
    const struct config_definition *found = node_config_definition(name);

    return found != NULL ? found : controller_config_dynamic(name);
}

/* A value, and the place where it is set. */
struct placed_value {
    bool known;
    struct config_value value; /* null if the setting has no value */
    int8_t source;             /* enum topic_config_source; 0: the change itself */
};

static struct placed_value parse(const struct config_definition *definition, struct string text, int8_t source,
                                 struct arena *arena)
{
    struct placed_value placed = {.source = source};
    struct config_problem problem;

    placed.known = config_value_parse(definition, text, arena, &placed.value, &problem) == STATUS_OK;
    return placed;
}

/* The source of the values that are set on the resource itself. */
static int8_t own_source(const struct change_preview *preview)
{
    if (preview->type == CONFIG_BROKER) {
        return preview->resource.size > 0 ? TOPIC_CONFIG_FROM_BROKER : TOPIC_CONFIG_FROM_BROKER_DEFAULT;
    }
    return preview->type == CONFIG_GROUP ? TOPIC_CONFIG_FROM_GROUP : TOPIC_CONFIG_FROM_TOPIC;
}

/* The strongest described value of `key`; with `inherited`, apart from the resource's own. */
static struct placed_value described_value(const struct change_preview *preview, const struct config_definition *key,
                                           bool inherited, struct arena *arena)
{
    const int8_t own = own_source(preview);

    for (int32_t i = 0; preview->described != NULL && i < preview->described->configs_count; i++) {
        const struct describe_configs_response_results_configs *row = &preview->described->configs[i];

        if (!string_is(row->name, key->name)) {
            continue;
        }
        for (int32_t s = 0; s < row->synonyms_count; s++) {
            const int8_t source = row->synonyms[s].source;
            /* The node that stands in for the cluster may have a value of its own. */
            const bool foreign = own == TOPIC_CONFIG_FROM_BROKER_DEFAULT && source == TOPIC_CONFIG_FROM_BROKER;

            if (!foreign && !(inherited && source == own)) {
                return parse(key, row->synonyms[s].value, source, arena);
            }
        }
        if (!inherited && row->synonyms_count == 0 && row->value.data != NULL) {
            return parse(key, row->value, row->config_source, arena);
        }
    }
    return preview->described != NULL ? parse(key, key->standard != NULL ? string_of(key->standard) : STRING_NULL,
                                              TOPIC_CONFIG_FROM_DEFAULT, arena)
                                      : (struct placed_value){0};
}

/* The value that is in force before or after the change. */
static struct placed_value value_of(const struct change_preview *preview, const struct config_definition *key,
                                    bool after, struct arena *arena)
{
    const struct topic_config_synonym *coarser = topic_config_find(STRING("retention.ms"))->synonyms;
    const struct setting_change *change = NULL;

    for (size_t i = 0; after && i < preview->count; i++) {
        change = string_is(preview->changes[i].name, key->name) ? &preview->changes[i] : change;
    }
    if (change != NULL && change->value.data != NULL) {
        return parse(key, change->value, 0, arena);
    }
    struct placed_value placed = described_value(preview, key, change != NULL, arena);
    const bool falls_back = strcmp(key->name, coarser[0].key) == 0;

    /* Without log.retention.ms, the same limit in minutes or hours applies. */
    for (size_t i = 1; falls_back && i < TOPIC_CONFIG_SYNONYMS_MAX && placed.known && placed.value.null; i++) {
        placed = described_value(preview, node_config_definition(string_of(coarser[i].key)), false, arena);
        if (placed.known && !placed.value.null && placed.value.integer > 0) {
            placed.value.integer *= coarser[i].factor;
            placed.value.text = arena_format(arena, "%" PRId64, placed.value.integer);
        }
    }
    return placed;
}

static const char *value_text(const struct config_definition *key, const struct config_value *value,
                              struct arena *arena)
{
    static const int64_t unit_ms[] = {[CONFIG_UNIT_MS] = 1, [CONFIG_UNIT_MINUTES] = 60000,
                                      [CONFIG_UNIT_HOURS] = 3600000};
    int64_t ms;

    if (value->null || value->text.size == 0) {
        return value->null ? "not set" : "empty";
    }
    if (key->unit == CONFIG_UNIT_NONE) {
        return value->text.data;
    }
    /* In other settings, -1 has other meanings. */
    if (value->integer == INT64_MAX || (value->integer == -1 && strstr(key->name, "retention.") != NULL)) {
        return "no limit";
    }
    if (value->integer < 0) {
        return value->text.data;
    }
    if (key->unit == CONFIG_UNIT_BYTES) {
        return quantity_text(value->integer, size_units, arena);
    }
    if (key->unit == CONFIG_UNIT_US) {
        return arena_format(arena, "%" PRId64 " microseconds", value->integer).data;
    }
    return __builtin_mul_overflow(value->integer, unit_ms[key->unit], &ms) ? "no limit"
                                                                           : quantity_text(ms, time_units, arena);
}

static const char *placed_text(const struct change_preview *preview, const struct config_definition *key,
                               const struct placed_value *placed, struct arena *arena)
{
    static const char *const origins[] = {"", "", " (from the node)", " (from the cluster)", " (from a node's file)",
                                          " (default)"};
    const bool inherited = placed->source != own_source(preview) && (uint8_t)placed->source < ARRAY_COUNT(origins);

    if (!placed->known) {
        return "unknown";
    }
    return arena_format(arena, "%s%s", value_text(key, &placed->value, arena),
                        inherited && !placed->value.null ? origins[placed->source] : "")
        .data;
}

static void describe_change(const struct change_preview *preview, struct setting_change *change, struct arena *arena)
{
    const struct config_definition *key = definition_of(preview->type, change->name);

    change->before = change->after = STRING_NULL;
    /* A key that this release does not define may hold a secret too. */
    if (key == NULL || key->type == CONFIG_TYPE_PASSWORD) {
        change->text = arena_format(arena, "%.*s: %s (value not shown)", STRING_ARGS(change->name),
                                    change->value.data != NULL ? "set" : "removed")
                           .data;
        return;
    }
    const struct placed_value before = value_of(preview, key, false, arena);
    const struct placed_value after = value_of(preview, key, true, arena);

    change->before = before.known ? before.value.text : STRING_NULL;
    change->after = after.known ? after.value.text : STRING_NULL;
    change->text = arena_format(arena, "%s: %s%s%s", key->name,
                                preview->creates ? "" : placed_text(preview, key, &before, arena),
                                preview->creates ? "" : " -> ", placed_text(preview, key, &after, arena))
                       .data;
}

/* One of the topic configs that delete records, or its default on nodes. */
struct transition {
    bool changed;
    struct placed_value before;
    struct placed_value after;
};

static struct transition transition_of(const struct change_preview *preview, const char *topic_key, struct arena *arena)
{
    const struct topic_config_definition *of_topic = topic_config_find(string_of(topic_key));
    const struct config_definition *key = preview->type == CONFIG_TOPIC
                                              ? &of_topic->definition
                                              : node_config_definition(string_of(of_topic->synonyms[0].key));
    struct transition transition = {.before = value_of(preview, key, false, arena),
                                    .after = value_of(preview, key, true, arena)};

    for (size_t i = 0; i < preview->count; i++) {
        transition.changed = transition.changed || string_is(preview->changes[i].name, key->name);
    }
    return transition;
}

/* INT64_MAX if there is no limit, or if it is unknown. */
static int64_t limit_of(const struct placed_value *placed)
{
    return placed->known && !placed->value.null && placed->value.integer >= 0 ? placed->value.integer : INT64_MAX;
}

/* The new limit if it deletes records that were retained so far, or else -1. */
static int64_t tightened(const struct transition *limit, bool deletion_starts)
{
    return limit_of(&limit->after) < (deletion_starts ? INT64_MAX : limit_of(&limit->before)) ? limit_of(&limit->after)
                                                                                              : -1;
}

static bool has_policy(const struct placed_value *policy, const char *word)
{
    return policy->known && config_value_has(&policy->value, string_of(word));
}

static void warn(struct change_preview *preview, struct arena *arena, const char *first, const char *second)
{
    preview->warning = arena_format(arena, "%s%s%s%s", preview->warning != NULL ? preview->warning : "",
                                    preview->warning != NULL ? " " : "", first, second)
                           .data;
}

static void warn_of_limits(struct change_preview *preview, int64_t age_ms, int64_t size_bytes, struct arena *arena)
{
    if (age_ms >= 0) {
        warn(preview, arena,
             arena_format(arena, "Records older than %s", quantity_text(age_ms, time_units, arena)).data,
             " will be deleted.");
    }
    if (size_bytes >= 0) {
        warn(preview, arena,
             arena_format(arena, "The oldest records beyond %s", quantity_text(size_bytes, size_units, arena)).data,
             " per partition will be deleted.");
    }
}

static bool stops_tiering(const struct change_preview *preview, struct arena *arena)
{
    const struct transition tiered = transition_of(preview, "remote.storage.enable", arena);

    return tiered.changed && (!tiered.before.known || tiered.before.value.integer != 0) &&
           (!tiered.after.known || tiered.after.value.integer == 0);
}

static bool is_enabled(const struct change_preview *preview, const char *key, struct arena *arena)
{
    const struct transition flag = transition_of(preview, key, arena);

    return flag.after.known && flag.after.value.integer != 0;
}

/* A queue keeps its unfinished jobs only while its topic has delivery headers, and no retention.ms of its own, however
 * long that is. */
static bool expires_jobs(const struct change_preview *preview, const struct transition *age, struct arena *arena)
{
    if (preview->type != CONFIG_TOPIC || preview->creates) {
        return false;
    }
    const struct transition headers = transition_of(preview, "delivery.headers.enable", arena);
    const bool kept = headers.before.known && headers.before.value.integer != 0 && age->before.known &&
                      age->before.source != TOPIC_CONFIG_FROM_TOPIC;

    return kept && limit_of(&age->after) < INT64_MAX &&
           ((age->changed && age->after.source == 0) || !is_enabled(preview, "delivery.headers.enable", arena));
}

/* A group is a queue only while it has a dead-letter topic. */
static void find_ended_queue(struct change_preview *preview, struct arena *arena)
{
    for (const struct setting_change *change = preview->changes; change < preview->changes + preview->count; change++) {
        if (string_is(change->name, "errors.deadletterqueue.topic.name") && change->before.size > 0 &&
            change->value.size == 0) {
            warn(preview, arena, "Failed jobs will be discarded. ",
                 "If the group is a queue, its unfinished jobs will be deleted when they pass the topic's retention.");
        }
    }
}

static void find_deletions(struct change_preview *preview, struct arena *arena)
{
    const struct transition age = transition_of(preview, "retention.ms", arena);
    const struct transition size = transition_of(preview, "retention.bytes", arena);
    const struct transition policy = transition_of(preview, "cleanup.policy", arena);
    const bool of_topic = preview->type == CONFIG_TOPIC;
    const char *internal = of_topic && !preview->creates ? internal_topic_loss(preview->resource) : NULL;
    const bool starts = policy.changed && has_policy(&policy.after, "delete") && !has_policy(&policy.before, "delete");
    /* A node's limits also reach the topics that have a policy of their own. */
    const bool applies = !of_topic || !policy.after.known || has_policy(&policy.after, "delete");
    const bool jobs = expires_jobs(preview, &age, arena);
    const int64_t age_ms = tightened(&age, starts || jobs);
    const int64_t size_bytes = tightened(&size, starts);

    if (applies || internal != NULL) {
        warn_of_limits(preview, age_ms, size_bytes, arena);
    }
    if (applies && jobs) {
        warn(preview, arena, "That includes the unfinished jobs of a queue.", "");
    }
    if (!applies && preview->warning != NULL) {
        warn(preview, arena, "This takes effect only when cleanup.policy includes delete.", "");
    }
    if (policy.changed && has_policy(&policy.after, "compact") && !has_policy(&policy.before, "compact")) {
        warn(preview, arena, "Compaction will delete all but the latest record of each key.", "");
    }
    if (preview->warning != NULL && of_topic && !preview->creates &&
        is_enabled(preview, "remote.backup.enable", arena) && !is_enabled(preview, "remote.storage.enable", arena)) {
        warn(preview, arena, "They stay on the disks until a backup has them, unless a disk needs the room.", "");
    }
    if (of_topic && !preview->creates && stops_tiering(preview, arena)) {
        warn(preview, arena, "The records that are only in the store will be deleted.", "");
    }
    if (!preview->creates && preview->described == NULL &&
        (starts || (age.changed && !age.after.known) || (size.changed && !size.after.known) ||
         (policy.changed && !policy.after.known))) {
        warn(preview, arena, "The present settings could not be read, so it is unknown which records are deleted.", "");
    }
    if (preview->warning != NULL && !of_topic) {
        warn(preview, arena, "This applies to every topic that does not override the setting",
             preview->resource.size > 0 ? ", in the partitions that this node leads, on all their replicas. The number "
                                          "of records is unknown."
                                        : ". The number of records is unknown.");
    }
    if (preview->warning != NULL && internal != NULL) {
        warn(preview, arena, internal, "");
    }
    if (of_topic && applies && !preview->creates) {
        preview->age_ms = age_ms;
        preview->size_bytes = size_bytes;
    }
}

void change_preview_build(struct change_preview *preview, struct arena *arena)
{
    preview->warning = NULL;
    preview->topic_is_empty = false;
    preview->age_ms = preview->size_bytes = preview->estimate = -1;
    if (preview->described != NULL && preview->described->error_code != 0) {
        preview->described = NULL;
    }
    for (size_t i = 0; i < preview->count; i++) {
        describe_change(preview, &preview->changes[i], arena);
    }
    if (preview->type == CONFIG_TOPIC || preview->type == CONFIG_BROKER) {
        find_deletions(preview, arena);
    } else if (preview->type == CONFIG_GROUP) {
        find_ended_queue(preview, arena);
    }
}

bool change_preview_needs_estimate(const struct change_preview *preview)
{
    return preview->warning != NULL && preview->type == CONFIG_TOPIC && !preview->creates;
}

bool change_preview_needs_confirmation(const struct change_preview *preview)
{
    return preview->warning != NULL && (!preview->topic_is_empty || internal_topic_loss(preview->resource) != NULL);
}

/* Assumes that the records have equal sizes and the offsets no gaps. -1: unknown. */
static int64_t records_deleted(const struct change_preview *preview, const struct partition_extent *partition)
{
    const int64_t records = partition->end_offset - partition->start_offset;
    int64_t by_age = 0;
    int64_t by_size = 0;

    if (partition->start_offset < 0 || partition->end_offset < partition->start_offset ||
        (preview->age_ms >= 0 && partition->retained_offset < 0) || (preview->size_bytes >= 0 && partition->size < 0)) {
        return -1;
    }
    if (preview->age_ms >= 0) {
        by_age = (partition->retained_offset < partition->end_offset ? partition->retained_offset
                                                                     : partition->end_offset) - partition->start_offset;
    }
    if (preview->size_bytes >= 0 && partition->size > preview->size_bytes) {
        const double share = 1 - (double)preview->size_bytes / (double)partition->size;

        by_size = (double)records * share < (double)records ? (int64_t)((double)records * share) : records;
    }
    return by_age > by_size ? by_age : by_size;
}

void change_preview_estimate(struct change_preview *preview, const struct partition_extent *partitions, size_t count,
                             struct arena *arena)
{
    int64_t deleted = 0;
    int64_t total = 0;
    bool known = count > 0;

    for (size_t i = 0; known && i < count; i++) {
        const int64_t records = records_deleted(preview, &partitions[i]);

        known = records >= 0 &&
                !__builtin_add_overflow(total, partitions[i].end_offset - partitions[i].start_offset, &total);
        deleted += known ? records : 0;
    }
    preview->topic_is_empty = known && total == 0;
    if (preview->age_ms < 0 && preview->size_bytes < 0) {
        return;
    }
    preview->estimate = known ? deleted : -1;
    warn(preview, arena,
         known ? arena_format(arena, "Estimate: %" PRId64 " of the %" PRId64 " records are beyond the limit now.",
                              deleted, total).data
               : "The number of records is unknown.", "");
}

void change_preview_json(const struct change_preview *preview, struct json_writer *json)
{
    json_name(json, "changes");
    json_begin_array(json);
    for (size_t i = 0; i < preview->count; i++) {
        json_begin_object(json);
        json_member_string(json, "name", preview->changes[i].name);
        json_member_string(json, "old_value", preview->changes[i].before);
        json_member_string(json, "new_value", preview->changes[i].after);
        json_member_text(json, "text", preview->changes[i].text);
        json_end_object(json);
    }
    json_end_array(json);
    if (preview->warning != NULL) {
        json_member_text(json, "warning", preview->warning);
    }
    if (preview->estimate >= 0) {
        json_member_number(json, "estimated_deleted_records", preview->estimate);
    }
}
