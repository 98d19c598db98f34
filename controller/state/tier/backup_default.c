/* See backup_default.h. */
#include "controller/state/tier/backup_default.h"

#include "common/config/cluster/reported_settings.h"
#include "common/config/cluster/topic_config.h"
#include "common/metadata/restore.h"
#include "common/metadata/topic_name.h"
#include "common/tier/stored.h"
#include "controller/state/nodes/node_settings.h"
#include "controller/state/tier/tier_table.h"

/* Of one decision, so that it fits into an entry of the metadata log. */
#define BACKUP_DEFAULT_RECORDS_MAX 20000
#define KEPT_RECENTLY_MS 60000

bool backup_default_is_wanted(const struct decision *decision, bool safe_defaults)
{
    const struct image *image = decision->image;
    const struct string dynamic = image_config(image, CONFIG_BROKER, STRING(""), STRING(REPORTED_BACKUP));

    if (uuid_is_zero(tier_store_id(image))) {
        return false;
    }
    if (dynamic.data != NULL) {
        return string_is(dynamic, "true");
    }
    for (size_t i = 0; i < image_broker_count(image); i++) {
        if (string_is(reported_value(image, image_broker_at(image, i)->id, REPORTED_BACKUP), "true")) {
            return true;
        }
    }
    if (config_is_given(decision->config, REPORTED_BACKUP)) {
        return config_boolean(decision->config, REPORTED_BACKUP);
    }
    return safe_defaults && !node_settings_all_set(decision, REPORTED_BACKUP);
}

/* Whether an earlier decision of the same change has dealt with the topic. */
static bool copies_were_just_kept(const struct decision *decision, const struct topic_image *topic)
{
    const struct topic_config_sources sources = {
        .image = decision->image, .config = decision->config, .broker_id = -1, .topic = topic_image_name(topic)};
    const int64_t expires_ms = tier_kept_copies_expiry(decision->image, topic_image_id(topic));

    return expires_ms == INT64_MAX ||
           (expires_ms >= 0 && expires_ms - decision->now_ms > topic_config_undelete_ms(&sources) - KEPT_RECENTLY_MS);
}

void backup_default_agree(const struct decision *decision)
{
    const struct image *image = decision->image;
    const bool wanted = backup_default_is_wanted(decision, image_has_safe_defaults(image));

    /* During a restore, the nodes have yet to report their files. */
    if (wanted == tier_backup_is_default(image) || image_restore_is_pending(image)) {
        return;
    }
    for (size_t i = 0; i < image_topic_count(image); i++) {
        const struct topic_image *topic = image_topic_at(image, i);

        if (!tier_follows_backup_default(image, topic_image_name(topic))) {
            continue;
        }
        if (decision->records->count >= BACKUP_DEFAULT_RECORDS_MAX) {
            return;
        }
        if (wanted) {
            tier_used_store(decision->records, image, topic_image_id(topic));
        } else if (!copies_were_just_kept(decision, topic)) {
            tier_table_keep_copies(decision, topic);
        }
    }
    decision_set_config(decision, CONFIG_BROKER, STRING(REPORTED_CLUSTER_RESOURCE), STRING(REPORTED_BACKUP),
                        wanted ? STRING("true") : STRING_NULL);
}

void backup_default_topic_created(const struct decision *decision, struct string name, struct uuid topic_id,
                                  const struct config_image *configs, int32_t config_count)
{
    bool follows = tier_backup_is_default(decision->image) && !topic_name_internal(name);

    for (int32_t i = 0; i < config_count && follows; i++) {
        follows = !string_is(configs[i].name, "remote.backup.enable") || configs[i].value.data == NULL;
    }
    if (follows) {
        tier_used_store(decision->records, decision->image, topic_id);
    }
}
