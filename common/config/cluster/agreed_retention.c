/* See agreed_retention.h. */
#include "common/config/cluster/agreed_retention.h"

#include "common/config/cluster/reported_settings.h"
#include "common/config/cluster/safe_defaults.h"

#include <string.h>

static const char *const agreed_keys[] = {REPORTED_RETENTION_KEYS};

static bool is_agreed_key(const char *key)
{
    for (size_t i = 0; key != NULL && i < ARRAY_COUNT(agreed_keys); i++) {
        if (strcmp(key, agreed_keys[i]) == 0) {
            return true;
        }
    }
    return false;
}

bool retention_is_agreed(const struct topic_config_definition *definition)
{
    return is_agreed_key(definition->synonyms[0].key);
}

const struct topic_config_definition *retention_reported_as(const char *key)
{
    for (size_t i = 0; is_agreed_key(key) && i < topic_config_count(); i++) {
        const char *first = topic_config_at(i)->synonyms[0].key;

        if (first != NULL && strcmp(first, key) == 0) {
            return topic_config_at(i);
        }
    }
    return NULL;
}

/* Each word of a cleanup.policy deletes records, so only the words that both have remain. */
static struct string common_policy(struct string a, struct string b)
{
    const bool deletes = topic_config_policy_has(a, "delete") && topic_config_policy_has(b, "delete");
    const bool compacts = topic_config_policy_has(a, "compact") && topic_config_policy_has(b, "compact");

    if (deletes && compacts) {
        return a;
    }
    if (compacts) {
        return STRING("compact");
    }
    return deletes ? STRING("delete") : STRING("");
}

/* A canonical number that is negative means no limit. */
static int64_t limit_of(struct string text)
{
    int64_t limit;

    return config_read_number(text, INT64_MAX, &limit) ? limit : INT64_MAX;
}

/* The value that deletes only what both canonical values delete; `a` if they are equal. */
static struct string keeps_more(const struct topic_config_definition *definition, struct string a, struct string b)
{
    if (definition->definition.type == CONFIG_TYPE_LIST) {
        return common_policy(a, b);
    }
    return limit_of(b) > limit_of(a) ? b : a;
}

static struct string default_of(const struct image *image, const struct topic_config_definition *definition)
{
    return cluster_default(image, NULL, definition->definition.name, 0, string_of(definition->definition.standard));
}

static bool reports_retention(const struct image *image, int32_t node)
{
    return string_is(reported_value(image, node, REPORTED_PRESENT), REPORTED_WITH_RETENTION);
}

bool retention_has_reports(const struct image *image)
{
    for (size_t i = 0; i < image_broker_count(image); i++) {
        if (reports_retention(image, image_broker_at(image, i)->id)) {
            return true;
        }
    }
    return false;
}

struct string retention_agree(const struct image *image, const struct topic_config_definition *definition)
{
    const struct string standard = default_of(image, definition);
    struct string agreed = STRING_NULL;
    bool is_set = false;

    for (size_t i = 0; i < image_broker_count(image); i++) {
        const int32_t node = image_broker_at(image, i)->id;
        const struct string set = reported_value(image, node, definition->synonyms[0].key);
        const struct string value = set.data != NULL ? set : standard;

        if (reports_retention(image, node)) {
            agreed = agreed.data != NULL ? keeps_more(definition, agreed, value) : value;
            is_set = is_set || set.data != NULL;
        }
    }
    return is_set ? agreed : STRING_NULL;
}

struct string retention_in_effect(const struct image *image, const struct topic_config_definition *definition,
                                  struct string own)
{
    const struct string agreed = reported_value(image, -1, definition->synonyms[0].key);

    if (own.data == NULL) {
        return agreed;
    }
    return keeps_more(definition, agreed.data != NULL ? agreed : default_of(image, definition), own);
}
