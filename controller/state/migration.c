/* See migration.h. */
#include "controller/state/migration.h"

#include "common/base/integers.h"
#include "common/mirror/mirror.h"
#include "common/mirror/stored.h"
#include "controller/state/feature_table.h"
#include "controller/state/producer_ids.h"

/* From this level of metadata.version on, producer ids are in a range that no other cluster is likely to use. */
#define VERSION_WITH_OWN_PRODUCER_IDS 34
#define VERSION_WITH_MIRRORS 35

/* Mirrors keep their source's producer ids, which must not be taken for the low ids that this cluster has issued. */
static void separate_producer_ids(const struct decision *decision, int16_t metadata_version)
{
    const int64_t next_id = image_next_producer_id(decision->image);

    if (metadata_version < VERSION_WITH_MIRRORS) {
        /* If the counter has jumped already, it is no longer known how many of the ids below the jump were used. */
        mirror_low_producer_ids_store(decision->records, decision->image, int64_min(next_id, PRODUCER_ID_JUMP_UNIT));
    }
    if (metadata_version < VERSION_WITH_OWN_PRODUCER_IDS) {
        producer_ids_jump(decision, next_id);
    }
}

/* Below the highest level of FEATURE_INTEGRITY, a mirror did not record that it gave a copied batch a higher leader
 * epoch. It would now take such a batch for a divergence, so all its present epochs count as raised. False: the
 * decision is full, and the next one continues. */
static bool note_raised_epochs(const struct decision *decision)
{
    const struct image *image = decision->image;

    for (size_t i = 0; i < mirror_topic_count(image); i++) {
        const struct string name = mirror_topic_name_at(image, i);
        const struct topic_image *topic = image_topic_by_name(image, name);
        struct mirror_partition stored;
        struct partition_image row;

        for (int32_t index = 0;
             topic != NULL && mirror_topic_is_read_only(image, name) && topic_image_partition(topic, index, &row);
             index++) {
            if (decision->records->count >= decision->elections_max) {
                return false;
            }
            (void)mirror_partition_find(image, name, index, &stored);
            stored.raised_epoch = (int32_t)int64_max(stored.raised_epoch, row.leader_epoch);
            mirror_partition_store(decision->records, image, name, &stored);
        }
    }
    return true;
}

bool migration_decide(const struct decision *decision)
{
    const int16_t metadata_version = image_feature(decision->image, STRING(FEATURE_METADATA_VERSION));
    const int16_t integrity_version = image_feature(decision->image, STRING(FEATURE_INTEGRITY));
    const size_t before = decision->records->count;
    size_t count;
    const struct feature_support *features = features_supported(&count);

    if (metadata_version == 0 || (integrity_version < INTEGRITY_VERSION_MAX && !note_raised_epochs(decision))) {
        return false;
    }
    for (size_t i = 0; i < count; i++) {
        if (image_feature(decision->image, string_of(features[i].name)) < features[i].level_floor) {
            feature_table_finalize(decision, features[i].name, features[i].level_floor);
        }
    }
    separate_producer_ids(decision, metadata_version);
    return decision->records->count > before;
}
