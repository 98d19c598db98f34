/* See safe_defaults.h. */
#include "common/config/cluster/safe_defaults.h"

#include "common/base/assert.h"
#include "common/base/integers.h"
#include "common/config/cluster/http_login.h"
#include "common/config/cluster/reported_settings.h"
#include "common/config/http_access.h"
#include "common/metadata/min_isr.h"

#include <string.h>

/* -1: no file sets it. */
static int64_t explicit_factor(const struct image *image, const struct config *config)
{
    return config != NULL && config_is_given(config, REPORTED_FACTOR) ? config_int16(config, REPORTED_FACTOR)
                                                                      : reported_number(image, -1, REPORTED_FACTOR);
}

/* The chart and the compose file of the previous release set a factor of 3 and a minimum of 2, and the controllers have
 * kept that minimum as the cluster's. Such a cluster must not create topics with one replica between the rollout of
 * the new files and `millrace upgrade`. */
static bool wants_replicas(const struct image *image)
{
    const struct string minimum = image_config(image, CONFIG_BROKER, STRING(""), STRING(REPORTED_MIN_ISR));

    return image_has_safe_defaults(image) || (minimum.data != NULL && !string_is(minimum, "1"));
}

bool default_replication_is_set(const struct image *image, const struct config *config)
{
    return explicit_factor(image, config) >= 0;
}

bool default_replication_follows_nodes(const struct image *image, const struct config *config)
{
    return !default_replication_is_set(image, config) && wants_replicas(image);
}

/* Fenced nodes count, or a restart would cost a new topic a replica. */
static int16_t factor_for_nodes(const struct image *image)
{
    int16_t nodes = 0;

    for (size_t i = 0; i < image_broker_count(image) && nodes < SAFE_REPLICAS; i++) {
        if (!image_broker_is_cordoned(image, image_broker_at(image, i)->id)) {
            nodes++;
        }
    }
    return (int16_t)int64_max(nodes, 1);
}

int16_t default_replication_factor(const struct image *image, const struct config *config)
{
    if (default_replication_follows_nodes(image, config)) {
        return factor_for_nodes(image);
    }
    return (int16_t)int64_max(explicit_factor(image, config), 1);
}

static struct string count_text(int32_t count)
{
    static const char *const texts[SAFE_REPLICAS] = {"1", "2", "3"};

    ASSERT(count >= 1 && count <= SAFE_REPLICAS);
    return string_of(texts[count - 1]);
}

struct string cluster_default(const struct image *image, const struct config *config, const char *key, int32_t replicas,
                              struct string standard)
{
    if (strcmp(key, REPORTED_FACTOR) == 0) {
        return count_text(wants_replicas(image) ? factor_for_nodes(image) : 1);
    }
    if (strcmp(key, REPORTED_MIN_ISR) == 0) {
        const int32_t factor = replicas > 0 ? replicas : default_replication_factor(image, config);

        return count_text(image_has_safe_defaults(image) ? min_isr_for(MIN_ISR_UNSET, factor) : 1);
    }
    if (strcmp(key, REPORTED_BACKUP) == 0) {
        return reported_value(image, -1, REPORTED_BACKUP).data != NULL ? STRING("true") : STRING("false");
    }
    if (strcmp(key, REPORTED_BACKUP_RETENTION) == 0 && !image_has_safe_defaults(image)) {
        return STRING("0");
    }
    if (strcmp(key, HTTP_AUTHENTICATION) == 0 && !config_is_given(config, key) &&
        http_login_guards_metrics(config, image)) {
        return STRING("basic");
    }
    return standard;
}
