/* Reads the settings that nodes have reported from the metadata image. */
#include "common/config/cluster/reported_settings.h"

#include "common/config/cluster/agreed_retention.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define NUMBER_TEXT_MAX 24

const char *const reported_keys[] = {REPORTED_DURABILITY, REPORTED_MIN_ISR, REPORTED_OFFSETS_FACTOR,
                                     REPORTED_TRANSACTIONS_FACTOR, REPORTED_TRANSACTIONS_MIN_ISR,
                                     REPORTED_SHARE_FACTOR, REPORTED_SHARE_MIN_ISR, REPORTED_AUTHORIZER,
                                     REPORTED_SUPER_USERS, REPORTED_ALLOW_IF_NO_ACL, REPORTED_BACKUP, REPORTED_FACTOR,
                                     REPORTED_BACKUP_INTERVAL, REPORTED_RETENTION_KEYS};

struct string reported_of_file(const struct config *config, const char *key, struct arena *arena)
{
    const struct topic_config_definition *retention = retention_reported_as(key);
    const struct string value = config_find(config, string_of(key))->value.text;

    if (retention != NULL) {
        return topic_config_of_file(config, retention, arena);
    }
    return value.size > 0 && (config_is_given(config, key) || strcmp(key, REPORTED_ALLOW_IF_NO_ACL) == 0) ? value
                                                                                                         : STRING_NULL;
}

struct string reported_resource(int32_t node, char text[REPORTED_RESOURCE_MAX])
{
    if (node < 0) {
        return STRING(REPORTED_CLUSTER_RESOURCE);
    }
    snprintf(text, REPORTED_RESOURCE_MAX, REPORTED_CLUSTER_RESOURCE "/%" PRId32, node);
    return string_of(text);
}

struct string reported_value(const struct image *image, int32_t node, const char *key)
{
    char resource[REPORTED_RESOURCE_MAX];

    return image_config(image, CONFIG_BROKER, reported_resource(node, resource), string_of(key));
}

int64_t reported_number(const struct image *image, int32_t node, const char *key)
{
    const struct string value = reported_value(image, node, key);
    char digits[NUMBER_TEXT_MAX];

    if (value.data == NULL) {
        return -1;
    }
    snprintf(digits, sizeof(digits), "%.*s", STRING_ARGS(value));
    return strtoll(digits, NULL, 10);
}

bool reported_by(const struct image *image, int32_t node)
{
    return reported_value(image, node, REPORTED_PRESENT).data != NULL;
}

bool reported_by_all(const struct image *image)
{
    for (size_t i = 0; i < image_broker_count(image); i++) {
        if (!reported_by(image, image_broker_at(image, i)->id)) {
            return false;
        }
    }
    return image_broker_count(image) > 0;
}

int64_t reported_largest(const struct image *image, const char *key)
{
    int64_t largest = -1;

    for (size_t i = 0; i < image_broker_count(image); i++) {
        const int64_t number = reported_number(image, image_broker_at(image, i)->id, key);

        largest = number > largest ? number : largest;
    }
    return largest;
}
