/* See group_config_plan.h. */
#include "storage-node/mirror/agent/group_config_plan.h"

#include "common/base/assert.h"
#include "common/base/hash.h"
#include "common/client/resolved_letters.h"
#include "common/config/cluster/group_config.h"
#include "common/config/cluster/topic_config.h"
#include "common/metadata/features.h"
#include "common/wire/error.h"

struct group_planner {
    const struct group_config_input *input;
    struct string group;
    struct arena *arena;
    struct findings *findings;
};

static bool group_sets(const struct describe_configs_response_results_configs *row)
{
    return row->config_source == TOPIC_CONFIG_FROM_GROUP && row->value.size > 0;
}

static bool group_sets_any(const struct describe_configs_response_results *source)
{
    for (int32_t i = 0; i < source->configs_count; i++) {
        if (group_sets(&source->configs[i])) {
            return true;
        }
    }
    return false;
}

/* An acceptance of the loss holds for this value and this `cause` only. */
static void report_loss_with_cause(const struct group_planner *planner, struct string key, struct string value,
                                   uint64_t cause, const char *why)
{
    const struct loss loss = {
        .name = "group_config_lost",
        .subject = arena_format(planner->arena, "%.*s/%.*s", STRING_ARGS(planner->group), STRING_ARGS(key)),
        .topic = planner->input->topic,
        .size = 1,
        .identity = hash_string(value) + cause};

    findings_add_loss(planner->findings, loss, "it is \"%.*s\" at the source, but %s", STRING_ARGS(value), why);
}

static void report_config_loss(const struct group_planner *planner, struct string key, struct string value,
                               const char *why)
{
    report_loss_with_cause(planner, key, value, 0, why);
}

/* Returns whether the name is copied. That of a missing topic is, so that failed records wait instead of vanishing. */
static bool judge_dead_letter_topic(const struct group_planner *planner, struct string name)
{
    const struct group_config_input *input = planner->input;
    const struct string key = STRING(DEAD_LETTER_TOPIC_KEY);
    struct mirror_topic mirror;

    if (image_feature(input->image, STRING(FEATURE_SHARE_GROUPS)) < SHARE_VERSION_WITH_DEAD_LETTERS) {
        report_config_loss(planner, key, name, "this cluster writes no dead letters yet; run millrace upgrade");
    } else if (image_topic_by_name(input->image, name) == NULL) {
        if (!mirror_link_expects_topic(input->link, name)) {
            report_config_loss(planner, key, name, "that topic has no mirror, so failed records would wait; add it");
        }
    } else if (!(mirror_topic_find(input->image, name, &mirror) && string_equal(mirror.link, input->link->name))) {
        /* The source must not be able to direct records into a topic of this cluster's own. That the group has the
         * name already shows no consent: it may have been copied before the topic was created. */
        const bool set = string_equal(name, image_config(input->image, CONFIG_GROUP, planner->group, key));
        const struct uuid id = topic_image_id(image_topic_by_name(input->image, name));

        report_loss_with_cause(planner, key, name, hash_bytes(&id, sizeof(id)),
                               set ? "here that topic does not belong to the link, and will get the failed records; "
                                     "if it is meant, accept this"
                                   : "that topic does not belong to the link; if it is meant, set it here and accept "
                                     "this");
        return false;
    }
    return true;
}

/* The list names letters by their topic's id, which a mirror does not share. Null: it cannot be copied. */
static struct string resolved_letters_here(const struct group_planner *planner, struct string list)
{
    const struct group_config_input *input = planner->input;
    const struct string topic = agent_source_setting(input->source, DEAD_LETTER_TOPIC_KEY).value;
    struct mirror_topic mirror;

    if (topic.size == 0 || !mirror_topic_find(input->image, topic, &mirror) || !mirror_is_read_only(mirror.state) ||
        !string_equal(mirror.link, input->link->name)) {
        return STRING_NULL;
    }
    return resolved_letters_for_copy(&(struct resolved_letters){list, mirror.source_id}, mirror.id, planner->arena);
}

/* The value that the config is to have here. Empty: none. Null: it stays as it is. */
static struct string wanted_group_value(const struct group_planner *planner,
                                        const struct group_config_definition *known,
                                        const struct describe_configs_response_results_configs *row)
{
    const struct group_config_input *input = planner->input;
    struct config_problem problem;
    struct config_value value = {.text = STRING("")};

    if (group_sets(row) &&
        config_value_parse(&known->definition, row->value, planner->arena, &value, &problem) != STATUS_OK) {
        report_config_loss(planner, row->name, row->value, "that is not valid here");
        return STRING_NULL;
    }
    if (string_is(row->name, RESOLVED_LETTERS_KEY)) {
        return resolved_letters_here(planner, value.text);
    }
    if (!group_sets(row)) {
        return value.text;
    }
    if (string_is(row->name, DEAD_LETTER_TOPIC_KEY) && !judge_dead_letter_topic(planner, value.text)) {
        return STRING_NULL;
    }
    const struct string limit =
        group_config_passed_limit(input->config, row->name, value.text, planner->arena);

    if (limit.data != NULL) {
        report_config_loss(planner, row->name, value.text,
                           arena_format(planner->arena, "the nodes limit it here: %.*s", STRING_ARGS(limit)).data);
    }
    return arena_copy_string(planner->arena, value.text);
}

struct copied_settings group_config_plan(const struct group_config_input *input, struct arena *arena,
                                         struct findings *findings)
{
    const struct describe_configs_response_results *source = input->source;
    const struct group_planner planner = {input, source->resource_name, arena, findings};
    struct copied_settings changes = {.items = arena_need(arena, group_config_count(), sizeof(*changes.items))};
    /* A group without any config may be a copy that was made without them, or one that is being deleted. */
    const bool follows = group_sets_any(source);

    ASSERT(source->error_code == ERROR_NONE);
    for (size_t i = 0; i < group_config_count(); i++) {
        const struct group_config_definition *known = group_config_at(i);
        const struct describe_configs_response_results_configs row =
            agent_source_setting(source, known->definition.name);
        const struct string key = string_of(known->definition.name);
        const struct string here = image_config(input->image, CONFIG_GROUP, planner.group, key);
        const struct string wanted = row.value.data != NULL ? wanted_group_value(&planner, known, &row) : STRING_NULL;

        if (wanted.data == NULL || string_compare(here, wanted) == 0) {
            continue;
        }
        if (follows) {
            changes.items[changes.count++] = (struct mirror_change_configs){.name = key, .value = wanted};
        } else {
            findings_add(findings, FINDING_NOTICE, "group_configs_only_here", planner.group,
                         "the group has configs here, and none at the source; see millrace config get group");
        }
    }
    for (int32_t i = 0; i < source->configs_count; i++) {
        if (group_sets(&source->configs[i]) && group_config_find(source->configs[i].name) == NULL) {
            findings_add(findings, FINDING_NOTICE, "setting_not_copied", source->configs[i].name,
                         "groups of the source have this config, but it does not exist here");
        }
    }
    return changes;
}
