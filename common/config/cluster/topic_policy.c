/* See topic_policy.h. */
#include "common/config/cluster/topic_policy.h"

#include "common/base/memory.h"
#include "common/config/controller_config.h"
#include "common/metadata/topic_name.h"
#include "common/pattern/pattern.h"

#include <math.h>
#include <stdlib.h>

/* Of a pattern in a message, of which a response may have thousands. */
#define PATTERN_SHOWN_MAX 200

enum policy_pattern { POLICY_NAME, POLICY_PROTECTED, POLICY_EXEMPT, POLICY_PATTERNS };

struct policy_bound {
    struct string text; /* as it was written */
    const char *key;
    char relation;       /* '<' for <=, '>' for >=, or '=' */
    struct string limit; /* canonical */
};

struct topic_policy {
    struct arena arena;
    struct pattern *patterns[POLICY_PATTERNS];
    struct string shown[POLICY_PATTERNS];
    int32_t partitions_max;
    int32_t replicas_min;
    struct policy_bound *bounds;
    size_t bound_count;
};

struct string policy_config_of_sources(const void *sources, const char *key, struct arena *arena)
{
    struct topic_config_value values[TOPIC_CONFIG_VALUES_MAX];

    (void)topic_config_values(sources, topic_config_find(string_of(key)), arena, values);
    return values[0].text;
}

/* `text` ends with a zero byte. */
static enum status read_bound(struct string text, struct arena *arena, struct policy_bound *bound,
                              struct config_problem *problem)
{
    const struct string key = {text.data, strcspn(text.data, " <>=")};
    const char *relation = text.data + key.size + strspn(text.data + key.size, " ");
    const bool ordered = *relation == '<' || *relation == '>';
    const char *equals = ordered ? relation + 1 : relation;

    if (*equals != '=') {
        return config_invalid(problem, TOPIC_POLICY_PREFIX "configs: \"%s\" is not KEY<=VALUE, KEY>=VALUE or KEY=VALUE",
                              text.data);
    }
    *bound = (struct policy_bound){.text = text, .relation = *relation};
    if (topic_config_check(key, string_of(equals + 1 + strspn(equals + 1, " ")), arena, &bound->limit, problem) !=
        STATUS_OK) {
        return STATUS_INVALID;
    }
    const struct config_definition *definition = &topic_config_find(key)->definition;

    bound->key = definition->name;
    if (ordered && (definition->type < CONFIG_TYPE_INT32 || definition->type > CONFIG_TYPE_DOUBLE)) {
        return config_invalid(problem, TOPIC_POLICY_PREFIX "configs: %s is not a number, so use =", bound->key);
    }
    return STATUS_OK;
}

/* Keeps the valid bounds, so that one which only a later release knows does not disable the others. */
static enum status read_bounds(struct topic_policy *policy, const struct config_value *list,
                               struct config_problem *problem)
{
    policy->bounds = arena_need(&policy->arena, list->item_count + 1, sizeof(*policy->bounds));
    policy->bound_count = 0;
    for (size_t i = 0; i < list->item_count; i++) {
        if (read_bound(list->items[i], &policy->arena, &policy->bounds[policy->bound_count], problem) == STATUS_OK) {
            policy->bound_count++;
        }
    }
    return policy->bound_count == list->item_count ? STATUS_OK : STATUS_INVALID;
}

/* As regular expressions, ledger* and a,b are valid, but would match none of the topics that were meant. */
static bool resembles_wildcards(struct string text)
{
    for (size_t i = 1; i < text.size; i++) {
        const bool after_class = strchr(".])", text.data[i - 1]) != NULL || (i > 1 && text.data[i - 2] == '\\');

        if ((text.data[i] == '*' && !after_class) || (text.data[i] == ',' && memchr(text.data, '{', i) == NULL)) {
            return true;
        }
    }
    return false;
}

static enum status read_rule(struct topic_policy *policy, const char *rule, const struct config_value *value,
                             struct config_problem *problem)
{
    static const char *const patterns[POLICY_PATTERNS] = {"name.pattern", "protected.pattern", "exempt.pattern"};
    char why[CONFIG_PROBLEM_MAX / 2];

    for (size_t i = 0; i < POLICY_PATTERNS; i++) {
        if (strcmp(rule, patterns[i]) == 0) {
            if (resembles_wildcards(value->text)) {
                return config_invalid(problem, TOPIC_POLICY_PREFIX "%s is a regular expression: write .* for any text, "
                                                                   "and | between alternatives", rule);
            }
            pattern_destroy(policy->patterns[i]);
            policy->patterns[i] = pattern_create(value->text.data, value->text.size, why, sizeof(why));
            policy->shown[i] = value->text.size <= PATTERN_SHOWN_MAX ? value->text : STRING("too long to show");
            return policy->patterns[i] != NULL
                       ? STATUS_OK
                       : config_invalid(problem, TOPIC_POLICY_PREFIX "%s: not a regular expression: %s", rule, why);
        }
    }
    if (strcmp(rule, "configs") == 0) {
        return read_bounds(policy, value, problem);
    }
    *(strcmp(rule, "partitions.max") == 0 ? &policy->partitions_max : &policy->replicas_min) = (int32_t)value->integer;
    return STATUS_OK;
}

enum status topic_policy_add(struct topic_policy **policy, struct config_image setting, struct config_problem *problem)
{
    const struct config_definition *definition =
        string_starts_with(setting.name, STRING(TOPIC_POLICY_PREFIX)) ? controller_config_dynamic(setting.name) : NULL;
    struct config_value value;

    if (definition == NULL || setting.value.size == 0) {
        return STATUS_OK;
    }
    if (*policy == NULL) {
        *policy = memory_alloc_zero(1, sizeof(**policy));
        arena_init(&(*policy)->arena, SIZE_MAX / 2);
    }
    if (config_value_parse(definition, setting.value, &(*policy)->arena, &value, problem) != STATUS_OK) {
        return STATUS_INVALID;
    }
    return read_rule(*policy, definition->name + strlen(TOPIC_POLICY_PREFIX), &value, problem);
}

struct topic_policy *topic_policy_of(const struct image *image)
{
    struct topic_policy *policy = NULL;
    struct config_problem problem;

    for (size_t i = 0; i < image_config_count(image, CONFIG_BROKER, STRING("")); i++) {
        (void)topic_policy_add(&policy, image_config_at(image, CONFIG_BROKER, STRING(""), i), &problem);
    }
    return policy;
}

void topic_policy_destroy(struct topic_policy *policy)
{
    if (policy != NULL) {
        for (size_t i = 0; i < POLICY_PATTERNS; i++) {
            pattern_destroy(policy->patterns[i]);
        }
        arena_deinit(&policy->arena);
        memory_free(policy);
    }
}

static bool policy_matches(const struct topic_policy *policy, enum policy_pattern which, struct string name)
{
    return policy->patterns[which] != NULL && pattern_matches(policy->patterns[which], name.data, name.size);
}

/* The dead-letter topic of a queue is named after it. */
static bool matches_as_queue(const struct topic_policy *policy, enum policy_pattern which, struct string name)
{
    const struct string prefix = STRING("dlq.");

    return policy_matches(policy, which, name) ||
           (string_starts_with(name, prefix) &&
            policy_matches(policy, which, (struct string){name.data + prefix.size, name.size - prefix.size}));
}

/* Kafka Streams and queues delete such records themselves, and compaction keeps state. */
static bool needs_own_retention(const struct policy_topic *topic, struct arena *scratch)
{
    return string_ends_with(topic->name, STRING("-repartition")) ||
           string_ends_with(topic->name, STRING("-changelog")) ||
           topic_config_policy_has(topic->config(topic->context, "cleanup.policy", scratch), "compact") ||
           string_is(topic->config(topic->context, "errors.deadletterqueue.group.enable", scratch), "true");
}

static bool is_retention_key(const char *key)
{
    return string_starts_with(string_of(key), STRING("retention.")) ||
           string_starts_with(string_of(key), STRING("local.retention."));
}

/* Null if the bound does not apply to the topic. */
static struct string bounded_value(const struct policy_bound *bound, const struct policy_topic *topic,
                                   struct arena *scratch)
{
    if (topic == NULL || topic->config == NULL ||
        (is_retention_key(bound->key) && needs_own_retention(topic, scratch))) {
        return STRING_NULL;
    }
    /* An empty cleanup.policy keeps all records, whatever the retention says. */
    if (string_starts_with(string_of(bound->key), STRING("retention.")) &&
        !topic_config_policy_has(topic->config(topic->context, "cleanup.policy", scratch), "delete")) {
        return STRING("-1");
    }
    const struct string value = topic->config(topic->context, bound->key, scratch);

    return string_starts_with(string_of(bound->key), STRING("local.retention.")) && string_is(value, "-2")
               ? topic->config(topic->context, bound->key + strlen("local."), scratch)
               : value;
}

static double bounded_number(const struct policy_bound *bound, struct string text, struct arena *scratch)
{
    const double number = strtod(arena_copy_string(scratch, text).data, NULL);

    return number < 0 && is_retention_key(bound->key) ? (double)INFINITY : number;
}

/* Whether `value` lies beyond `limit` in the direction that the bound forbids. */
static bool is_beyond(const struct policy_bound *bound, struct string value, struct string limit, struct arena *scratch)
{
    if (bound->relation == '=') {
        return !string_equal(value, limit);
    }
    const double number = bounded_number(bound, value, scratch);
    const double edge = bounded_number(bound, limit, scratch);

    return bound->relation == '<' ? number > edge : number < edge;
}

static struct string config_violation(const struct topic_policy *policy, const struct policy_topic *before,
                                      const struct policy_topic *after, struct arena *arena)
{
    struct string text = STRING_NULL;
    struct arena scratch;

    arena_init(&scratch, SIZE_MAX / 2);
    for (size_t i = 0; i < policy->bound_count && text.data == NULL; i++) {
        const struct policy_bound *bound = &policy->bounds[i];
        const struct string value = bounded_value(bound, after, &scratch);
        const struct string former = bounded_value(bound, before, &scratch);

        if (value.data != NULL && is_beyond(bound, value, bound->limit, &scratch) &&
            (former.data == NULL || is_beyond(bound, value, former, &scratch))) {
            /* `queue create` reads the bound of max.message.bytes from this text. */
            text = arena_format(arena, TOPIC_POLICY_PREFIX "configs requires %s, not %.*s%s.", bound->text.data,
                                STRING_ARGS(value), isinf(bounded_number(bound, value, &scratch)) ? " (no limit)" : "");
        }
    }
    arena_deinit(&scratch);
    return text;
}

struct string topic_policy_violation(const struct topic_policy *policy, const struct policy_topic *before,
                                     const struct policy_topic *after, struct arena *arena)
{
    const struct string name = after->name;

    if (policy == NULL || topic_name_internal(name) || string_is(name, "_schemas") ||
        matches_as_queue(policy, POLICY_EXEMPT, name)) {
        return STRING_NULL;
    }
    if (before == NULL && policy->patterns[POLICY_NAME] != NULL && !matches_as_queue(policy, POLICY_NAME, name)) {
        return arena_format(arena, "The name '%.*s' does not match " TOPIC_POLICY_PREFIX "name.pattern (%.*s).",
                            STRING_ARGS(name), STRING_ARGS(policy->shown[POLICY_NAME]));
    }
    if (policy->partitions_max > 0 && after->partitions > policy->partitions_max &&
        (before == NULL || after->partitions > before->partitions)) {
        return arena_format(arena, TOPIC_POLICY_PREFIX "partitions.max allows %d partitions, not %d.",
                            policy->partitions_max, after->partitions);
    }
    if (after->replicas > 0 && after->replicas < policy->replicas_min &&
        (before == NULL || after->replicas < before->replicas)) {
        return arena_format(arena, TOPIC_POLICY_PREFIX "replicas.min requires %d replicas, not %d.",
                            policy->replicas_min, after->replicas);
    }
    return config_violation(policy, before, after, arena);
}

struct string topic_policy_protection(const struct topic_policy *policy, struct string name, struct arena *arena)
{
    if (policy == NULL || !matches_as_queue(policy, POLICY_PROTECTED, name)) {
        return STRING_NULL;
    }
    return arena_format(arena, TOPIC_POLICY_PREFIX "protected.pattern (%.*s) protects '%.*s' from deletion.",
                        STRING_ARGS(policy->shown[POLICY_PROTECTED]), STRING_ARGS(name));
}
