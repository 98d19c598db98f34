/* See default_changes.h. */
#include "controller/state/default_changes.h"

#include "common/base/assert.h"
#include "common/config/cluster/queue_retention.h"
#include "common/config/cluster/reported_settings.h"
#include "common/config/cluster/safe_defaults.h"
#include "common/config/cluster/topic_config.h"
#include "common/metadata/topic_name.h"
#include "common/tier/tier.h"
#include "controller/state/tier/backup_default.h"

#include "wire/update_features.h"

/* What is the same for all topics. */
struct preview {
    const struct decision *decision;
    bool backups; /* topics will be backed up by default */
};

static int32_t settled_replicas(const struct topic_image *topic)
{
    struct partition_image first = {0};

    (void)topic_image_partition(topic, 0, &first);
    return first.replica_count - first.adding_count;
}

/* Whether neither the topic, the cluster nor a file sets `key`, which has the same name in all of them. */
static bool has_default(const struct image *image, const struct topic_image *topic, const char *key)
{
    return image_config(image, CONFIG_TOPIC, topic_image_name(topic), string_of(key)).data == NULL &&
           image_config(image, CONFIG_BROKER, STRING(""), string_of(key)).data == NULL &&
           reported_value(image, -1, key).data == NULL;
}

static bool keeps_few_replicas(const struct preview *preview, const struct topic_image *topic)
{
    const size_t replicas = (size_t)settled_replicas(topic);

    return replicas < SAFE_REPLICAS && replicas < image_broker_count(preview->decision->image) &&
           !topic_name_internal(topic_image_name(topic));
}

static bool gets_higher_minimum(const struct preview *preview, const struct topic_image *topic)
{
    return min_isr_for(MIN_ISR_UNSET, settled_replicas(topic)) > 1 &&
           has_default(preview->decision->image, topic, REPORTED_MIN_ISR);
}

static bool gets_backups(const struct preview *preview, const struct topic_image *topic)
{
    const struct image *image = preview->decision->image;

    return preview->backups && !tier_backup_is_default(image) &&
           tier_follows_backup_default(image, topic_image_name(topic));
}

static bool keeps_backups_longer(const struct preview *preview, const struct topic_image *topic)
{
    const struct image *image = preview->decision->image;

    return tier_backup_is_enabled(image, topic_image_name(topic)) &&
           has_default(image, topic, REPORTED_BACKUP_RETENTION);
}

static bool keeps_jobs(const struct preview *preview, const struct topic_image *topic)
{
    return topic_is_queue_with_default_retention(preview->decision->image, topic_image_name(topic));
}

static const struct topic_change {
    const char *name;
    const char *text;
    bool (*concerns)(const struct preview *preview, const struct topic_image *topic);
} topic_changes[] = {
    {"replication.factor",
     "These topics keep their replicas, fewer than three. To add more: "
     "millrace move plan TOPIC --replicas 3 | millrace move apply -",
     keeps_few_replicas},
    {REPORTED_MIN_ISR, "Writes with acks=all need 2 in-sync replicas instead of 1.", gets_higher_minimum},
    {"remote.backup.enable", "These topics are backed up to the store, and their backups stay for a day.",
     gets_backups},
    {REPORTED_BACKUP_RETENTION, "Earlier backups stay in the store for a day.", keeps_backups_longer},
    {"retention.ms", "These queues keep their unfinished jobs beyond the retention.", keeps_jobs},
};

static struct update_features_response_defaults *add_change(struct update_features_response *response,
                                                            const char *name, const char *text)
{
    struct update_features_response_defaults *change = &response->defaults[response->defaults_count++];

    update_features_response_defaults_init(change);
    change->name = string_of(name);
    change->text = string_of(text);
    return change;
}

static void add_topics(const struct preview *preview, const struct topic_change *kind,
                       struct update_features_response *response)
{
    const struct image *image = preview->decision->image;
    struct arena *arena = preview->decision->arena;
    struct update_features_response_defaults *change = NULL;

    for (size_t i = 0; i < image_topic_count(image); i++) {
        const struct topic_image *topic = image_topic_at(image, i);

        if (!kind->concerns(preview, topic)) {
            continue;
        }
        if (change == NULL) {
            change = add_change(response, kind->name, kind->text);
            change->uploads = kind->concerns == gets_backups;
            change->topics = arena_need(arena, image_topic_count(image) - i, sizeof(*change->topics));
        }
        change->topics[change->topics_count++] = arena_copy_string(arena, topic_image_name(topic));
    }
}

void default_changes_describe(const struct decision *decision, struct update_features_response *response)
{
    const struct image *image = decision->image;
    const struct preview preview = {.decision = decision, .backups = backup_default_is_wanted(decision, true)};
    const size_t general_changes = 3;

    ASSERT(!image_has_safe_defaults(image));
    response->defaults =
        arena_need(decision->arena, general_changes + ARRAY_COUNT(topic_changes), sizeof(*response->defaults));
    if (!default_replication_is_set(image, decision->config)) {
        add_change(response, REPORTED_FACTOR, "New topics get 3 replicas, or one on each node if there are fewer.");
    }
    if (preview.backups && !tier_backup_is_default(image)) {
        add_change(response, REPORTED_BACKUP, "New topics are backed up to the store.");
    }
    add_change(response, "offsets.retention.minutes",
               "Unless this is set, a group's offsets last as long as their topic's records, up to a year.");
    for (size_t i = 0; i < ARRAY_COUNT(topic_changes); i++) {
        add_topics(&preview, &topic_changes[i], response);
    }
}
