/* The life of a tombstone: deletion, undeletion, purge and erasure; see tier_table.h. The restore of an earlier copy
 * is an undeletion whose original still exists. */
#include "controller/state/tier/tier_table.h"

#include "common/base/assert.h"
#include "common/base/integers.h"
#include "common/config/cluster/topic_config.h"
#include "common/metadata/restore.h"
#include "common/tier/stored.h"
#include "controller/state/dead_letter_config.h"
#include "controller/state/tier/final_backup.h"
#include "controller/state/tier/removal_table.h"
#include "controller/state/tier/restore_space.h"
#include "controller/state/topics/replica_growth.h"
#include "controller/state/topics/topic_table.h"

#include "wire/create_topics.h"
#include "wire/incremental_alter_configs.h"

/* The listed copies of all partitions that an undeletion carries over, so that it fits into one metadata batch. */
#define INHERITED_COPIES_MAX 16000
/* By so much the clocks of the sender and of a leader may be ahead of the controller's. */
#define RESTORE_CLOCK_SKEW_MS 60000

/* --- deletion --- */

int64_t tier_table_undelete_ms(const struct decision *decision, const struct topic_image *topic)
{
    const struct topic_config_sources sources = {
        .image = decision->image, .config = decision->config, .broker_id = -1, .topic = topic_image_name(topic)};

    return tier_undelete_ms(decision->image, sources.topic, topic_config_undelete_ms(&sources));
}

static int64_t expiry_after(const struct decision *decision, int64_t duration_ms)
{
    int64_t expires_ms;

    return __builtin_add_overflow(decision->now_ms, duration_ms, &expires_ms) ? INT64_MAX : expires_ms;
}

void tier_table_keep_copies(const struct decision *decision, const struct topic_image *topic)
{
    const int64_t undelete_ms = tier_table_undelete_ms(decision, topic);
    const struct uuid id = topic_image_id(topic);

    if (undelete_ms > 0 || tier_kept_copies_expiry(decision->image, id) >= 0) {
        tier_kept_copies_store(decision->records, decision->image, id, expiry_after(decision, undelete_ms));
    }
}

/* Sums a partition up, and keeps what DeleteRecords has deleted of it: the topic's removal removes its log start. */
static void bury_partition(const struct decision *decision, struct topic_partition partition, bool copied,
                           struct tier_tombstone *tombstone)
{
    struct log_start start = image_log_start(decision->image, partition);
    struct tier_pointer pointer;

    if (copied && !tombstone->erasing) {
        tombstone->bytes = tombstone->records = -1; /* only the store knows */
        if (start.offset > 0) {
            tier_log_start_store(decision->records, decision->image, partition, start);
        }
        return;
    }
    if (!tier_pointer_find(decision->image, partition, &pointer)) {
        return;
    }
    start.offset = int64_min(start.offset, pointer.end_offset);
    if (start.offset > pointer.start_offset && !tombstone->erasing) {
        tier_log_start_store(decision->records, decision->image, partition, start);
    }
    tombstone->leader_epoch = (int32_t)int64_max(tombstone->leader_epoch, pointer.last_epoch);
    tombstone->max_timestamp = int64_max(tombstone->max_timestamp, pointer.max_timestamp);
    if (__builtin_add_overflow(tombstone->bytes, pointer.bytes, &tombstone->bytes)) {
        tombstone->bytes = INT64_MAX;
    }
    if (__builtin_add_overflow(tombstone->records, pointer.end_offset - int64_max(pointer.start_offset, start.offset),
                               &tombstone->records)) {
        tombstone->records = INT64_MAX;
    }
}

/* The shape of the topic, from which another one can be created. */
static struct tier_tombstone tombstone_of(const struct image *image, const struct topic_image *topic)
{
    struct tier_tombstone tombstone = {.topic_id = topic_image_id(topic),
                                       .name = topic_image_name(topic),
                                       .partition_count = topic_image_partition_count(topic),
                                       .max_timestamp = -1};
    struct partition_image row;

    for (int32_t i = 0; topic_image_partition(topic, i, &row); i++) {
        tombstone.replication_factor =
            (int16_t)int64_max(tombstone.replication_factor, row.replica_count - row.removing_count);
        tombstone.leader_epoch = (int32_t)int64_max(tombstone.leader_epoch, row.leader_epoch);
    }
    if (replica_growth_is_pending(image, tombstone.topic_id)) {
        tombstone.replication_factor = -1; /* so that its successor grows too */
    }
    return tombstone;
}

int64_t tier_table_topic_deleted(const struct decision *decision, const struct topic_image *topic, bool purge,
                                 const struct final_backup *backup)
{
    const struct image *image = decision->image;
    const bool copied = tier_has_copies(image, topic);

    if (!tier_was_used(image, topic_image_id(topic))) {
        return 0;
    }
    const int64_t undelete_ms = purge ? 0 : tier_table_undelete_ms(decision, topic);
    struct tier_tombstone tombstone = tombstone_of(decision->image, topic);

    tombstone.deleted_ms = decision->now_ms;
    tombstone.erasing = undelete_ms == 0;
    tombstone.expires_ms = expiry_after(decision, undelete_ms);
    tombstone.backup_incomplete = backup->gap.data != NULL;
    if (backup->needs_room) {
        tier_notice_store(decision->records, image, NOTICE_GIVEN_UP, tombstone.name, -1,
                          STRING("all since the last backup of the deleted topic"));
    }
    tier_undeleting_store(decision->records, image, tombstone.topic_id, false);
    tier_backup_request_store(decision->records, image, tombstone.topic_id, (struct backup_request){0});
    for (int32_t i = 0; i < tombstone.partition_count; i++) {
        bury_partition(decision, (struct topic_partition){tombstone.topic_id, i}, copied, &tombstone);
    }
    tier_tombstone_store(decision->records, image, &tombstone);
    for (size_t i = 0; !tombstone.erasing && i < image_config_count(image, CONFIG_TOPIC, tombstone.name); i++) {
        tier_tombstone_config_store(decision->records, image, tombstone.topic_id,
                                    image_config_at(image, CONFIG_TOPIC, tombstone.name, i));
    }
    return undelete_ms;
}

/* --- changes --- */

struct tier_step {
    const struct decision *decision;
    const struct tier_change *change;
    struct tier_change_result *result;
    struct tier_tombstone tombstone;
    bool dry;
};

static bool refuse_step(const struct tier_step *step, int16_t error, struct string message)
{
    step->result->error_code = error;
    step->result->error_message = message;
    return false;
}

/* A sender that may not describe the deleted topic does not learn its name from the denial. */
static bool may_on_name(const struct tier_step *step, enum acl_operation operation)
{
    const struct string denial = decision_denial(step->decision, operation, ACL_TOPIC, step->tombstone.name);

    return denial.data == NULL || refuse_step(step, ERROR_TOPIC_AUTHORIZATION_FAILED,
                                              step->result->name.size > 0 ? denial : STRING("Authorization failed."));
}

static bool may_delete(const struct tier_step *step)
{
    return acl_view_allows(step->decision->rights, ACL_DELETE, ACL_CLUSTER, ACL_CLUSTER_NAME) ||
           may_on_name(step, ACL_DELETE);
}

static bool may_take_name(const struct tier_step *step, struct string name)
{
    struct topic_policy *policy = decision_policy(step->decision);
    const struct string violation =
        topic_policy_violation(policy, NULL, &(struct policy_topic){.name = name}, step->decision->arena);

    topic_policy_destroy(policy);
    return violation.data == NULL || refuse_step(step, ERROR_POLICY_VIOLATION, violation);
}

/* Without configs, but with room for all. */
static struct create_topics_request_topics topic_to_create(const struct tier_step *step, struct string name)
{
    struct create_topics_request_topics topic = {
        .name = name,
        .num_partitions = step->tombstone.partition_count,
        .replication_factor = step->tombstone.replication_factor,
        .configs = arena_need(step->decision->arena, topic_config_count(), sizeof(*topic.configs))};

    if (step->change->replication_factor != -1) {
        topic.replication_factor = step->change->replication_factor;
    }
    return topic;
}

/* Sets or replaces a config. Those that this release does not know are left out. */
static void set_config(struct create_topics_request_topics *topic, struct config_image config, struct arena *arena)
{
    int32_t at = 0;

    if (topic_config_find(config.name) == NULL) {
        return;
    }
    while (at < topic->configs_count && !string_equal(topic->configs[at].name, config.name)) {
        at++;
    }
    topic->configs_count += at == topic->configs_count;
    topic->configs[at].name = arena_copy_string(arena, config.name);
    topic->configs[at].value = arena_copy_string(arena, config.value);
}

static struct create_topics_request_topics topic_to_undelete(const struct tier_step *step, struct string name)
{
    struct create_topics_request_topics topic = topic_to_create(step, name);
    struct config_image config;

    for (size_t i = 0; tier_tombstone_config_at(step->decision->image, step->tombstone.topic_id, i, &config); i++) {
        set_config(&topic, config, step->decision->arena);
    }
    return topic;
}

/* Creates the topic above the tombstone's leader epochs, and sets the result's topic id. `decision` is the step's, or
 * differs from it in `undeleting`. */
static bool create_successor(const struct tier_step *step, const struct decision *decision,
                             struct create_topics_request_topics *topic, bool tiered)
{
    const size_t first = decision->records->count;
    struct create_topics_response response;

    if (step->tombstone.leader_epoch > INT32_MAX - 2 * TIER_UNDELETE_EPOCH_JUMP) {
        return refuse_step(step, ERROR_POLICY_VIOLATION, STRING("The topic's leader epochs are used up."));
    }
    topic_table_create(decision, &(struct create_topics_request){.topics_count = 1, .topics = topic}, &response);
    if (response.topics[0].error_code != ERROR_NONE) {
        record_list_truncate(decision->records, first);
        return refuse_step(step, response.topics[0].error_code, response.topics[0].error_message);
    }
    for (size_t i = first; i < decision->records->count; i++) {
        if (decision->records->records[i].type == METADATA_PARTITION_RECORD) {
            struct partition_record *partition = decision->records->records[i].message;

            partition->leader_epoch = step->tombstone.leader_epoch + TIER_UNDELETE_EPOCH_JUMP;
            if (!tiered) {
                partition->leader = -1; /* until its replicas have downloaded the copy: restore_elect_undeleted */
                partition->isr_count = 0;
            }
        }
    }
    step->result->topic_id = response.topics[0].topic_id;
    if (!tiered) {
        tier_used_store(decision->records, decision->image, step->result->topic_id);
        tier_undeleting_store(decision->records, decision->image, step->result->topic_id, true);
    }
    return true;
}

static bool returns_tiered(const struct create_topics_request_topics *topic)
{
    for (int32_t i = 0; i < topic->configs_count; i++) {
        if (string_is(topic->configs[i].name, "remote.storage.enable")) {
            return string_is(topic->configs[i].value, "true");
        }
    }
    return false;
}

/* What decides the settings of a topic that is being created. */
static struct topic_config_sources sources_of(const struct decision *decision,
                                              const struct create_topics_request_topics *topic)
{
    struct config_image *own = arena_need(decision->arena, (size_t)topic->configs_count + 1, sizeof(*own));

    for (int32_t i = 0; i < topic->configs_count; i++) {
        own[i] = (struct config_image){topic->configs[i].name, topic->configs[i].value};
    }
    return (struct topic_config_sources){.image = decision->image, .config = decision->config, .broker_id = -1,
                                         .topic = topic->name, .overrides = own,
                                         .override_count = (size_t)topic->configs_count};
}

/* Moves all that belongs to the tombstone to the new topic `id`. */
static void inherit(const struct tier_step *step, struct uuid id, bool tiered, int64_t backup_retention_ms)
{
    struct record_list *records = step->decision->records;
    const struct image *image = step->decision->image;
    const struct uuid old_id = step->tombstone.topic_id;
    const int64_t undelete_ms = step->tombstone.expires_ms - step->tombstone.deleted_ms;
    struct uuid former = old_id;

    ASSERT(!step->tombstone.erasing && !tier_was_used(image, id));
    if (!tiered) {
        /* The backups of the metadata still name the old id, so its copies outlast the first new one. */
        const int64_t kept_ms = int64_max(undelete_ms, backup_retention_ms);

        tier_kept_copies_store(records, image, id, expiry_after(step->decision, kept_ms));
        removal_table_inherit(step->decision,
                              (struct removal_scope){old_id, step->tombstone.partition_count, kept_ms,
                                                     step->decision->now_ms},
                              id);
    }
    for (size_t i = 0; !uuid_is_zero(former); former = tier_former_id_at(image, old_id, i++)) {
        tier_former_id_store(records, image, id, former);
    }
    for (int32_t i = 0; i < step->tombstone.partition_count; i++) {
        const struct topic_partition from = {old_id, i};
        const struct topic_partition to = {id, i};
        const struct log_start start = tier_log_start(image, from);
        struct copy_list copies = tier_copy_list(image, from);
        struct tier_pointer pointer;

        if (!tiered && copies.oldest_ms > 0) {
            copies.count = (int32_t)int64_min(copies.count, INHERITED_COPIES_MAX / step->tombstone.partition_count);
            tier_copy_list_store(records, image, to, &copies, true);
        }
        if (tiered && tier_pointer_find(image, from, &pointer)) {
            tier_pointer_store(records, image, to, &pointer);
            tier_undelete_offset_store(records, image, to, pointer.end_offset);
        }
        if (start.offset > 0) {
            record_list_add_log_start(records, step->decision->arena, to, start);
        }
    }
    tier_topic_forget(records, image, old_id);
}

static bool undelete(const struct tier_step *step)
{
    const struct decision *decision = step->decision;
    const struct string old_name = step->tombstone.name;
    const struct string name =
        arena_copy_string(decision->arena, step->change->new_name.size > 0 ? step->change->new_name : old_name);
    struct create_topics_request_topics topic = topic_to_undelete(step, name);
    const bool tiered = returns_tiered(&topic);

    /* Under another name the records get other readers. */
    if (!may_delete(step) || (!string_equal(name, old_name) && !may_on_name(step, ACL_READ))) {
        return false;
    }
    if (step->tombstone.erasing) {
        return refuse_step(step, ERROR_POLICY_VIOLATION, STRING("The topic's records are being erased."));
    }
    if (!string_equal(name, old_name) && !may_take_name(step, name)) {
        return false;
    }
    struct decision undeletion = *decision;

    undeletion.undeleting = true;
    if (!create_successor(step, &undeletion, &topic, tiered)) {
        return false;
    }
    const struct topic_config_sources sources = sources_of(decision, &topic);

    inherit(step, step->result->topic_id, tiered, topic_config_integer(&sources, "remote.backup.retention.ms"));
    dead_letter_config_undelete(decision, step->tombstone.topic_id, step->result->topic_id);
    step->result->name = name;
    return true;
}

/* Why the topic has no such backup; NULL: it may have one. */
static const char *restore_refusal(const struct decision *decision, const struct topic_image *topic,
                                   struct restore_source source)
{
    const int64_t before_ms = source.before_ms;
    const struct image *image = decision->image;
    int64_t latest_ms = decision->now_ms;
    bool has_earlier = source.of_removal;

    if (tier_is_enabled(image, topic_image_name(topic))) {
        return "A tiered topic has no earlier backups.";
    }
    if (!tier_has_copies(image, topic)) {
        return "The topic has no backups, because remote.backup.enable is off.";
    }
    for (int32_t i = 0; i < topic_image_partition_count(topic); i++) {
        const struct copy_list list = tier_copy_list(image, (struct topic_partition){topic_image_id(topic), i});

        has_earlier |= list.oldest_ms < before_ms; /* a partition that has no list yet may have copies */
        latest_ms = int64_max(latest_ms, list.copies[0].written_ms);
    }
    if (before_ms - RESTORE_CLOCK_SKEW_MS > latest_ms) {
        return "That time is in the future. A time without a zone is read as UTC.";
    }
    return has_earlier ? NULL : "The topic has no backup from before that time.";
}

static void suspend_compaction(const struct decision *decision, struct create_topics_request_topics *topic)
{
    const struct topic_config_sources sources = sources_of(decision, topic);
    const struct string never = STRING("9223372036854775807");
    struct topic_config_value values[TOPIC_CONFIG_VALUES_MAX];

    topic_config_values(&sources, topic_config_find(STRING("cleanup.policy")), decision->arena, values);
    if (topic_config_policy_has(values[0].text, "compact")) {
        set_config(topic, (struct config_image){STRING("min.compaction.lag.ms"), never}, decision->arena);
        set_config(topic, (struct config_image){STRING("max.compaction.lag.ms"), never}, decision->arena);
    }
}

/* The original's retention or compaction might remove the records at once: it may be the very mistake. Only a policy
 * that forbids unlimited retention makes the new topic keep it. */
static bool create_restored(const struct tier_step *step)
{
    const struct decision *decision = step->decision;
    const struct string original = step->tombstone.name;

    for (int attempt = 0; attempt < 2; attempt++) {
        struct create_topics_request_topics topic =
            topic_to_create(step, arena_copy_string(decision->arena, step->change->new_name));

        for (size_t i = 0; i < image_config_count(decision->image, CONFIG_TOPIC, original); i++) {
            const struct config_image config = image_config_at(decision->image, CONFIG_TOPIC, original, i);

            if (!string_is(config.name, "schema.registry.managed")) {
                set_config(&topic, config, decision->arena);
            }
        }
        step->result->error_code = ERROR_NONE;
        step->result->error_message = STRING_NULL;
        step->result->may_expire = attempt > 0;
        if (!step->result->may_expire) {
            set_config(&topic, (struct config_image){STRING("retention.ms"), STRING("-1")}, decision->arena);
            set_config(&topic, (struct config_image){STRING("retention.bytes"), STRING("-1")}, decision->arena);
            suspend_compaction(decision, &topic);
        }
        if (create_successor(step, decision, &topic, false) || step->result->error_code != ERROR_POLICY_VIOLATION) {
            break;
        }
    }
    return step->result->error_code == ERROR_NONE;
}

/* Whether this very request has created the topic, and its response was lost. Equal arguments do not show that: the
 * topic of an earlier request may have been changed since. */
static bool is_restored(const struct tier_step *step)
{
    const struct image *image = step->decision->image;
    const struct string name = step->change->new_name;
    const struct topic_image *topic = image_topic_by_name(image, name);

    if (topic == NULL || !acl_view_allows(step->decision->rights, ACL_DESCRIBE, ACL_TOPIC, name)) {
        return false;
    }
    const struct restore_source source = tier_restore_source(image, topic_image_id(topic));

    if (source.request_id == 0 || source.request_id != step->change->request_id) {
        return false;
    }
    step->result->topic_id = topic_image_id(topic);
    step->result->may_expire = !string_is(image_config(image, CONFIG_TOPIC, name, STRING("retention.ms")), "-1");
    return true;
}

/* False: the step is refused, or the backup is still being made. The records that hasten it are then kept. */
static bool removal_is_restorable(const struct tier_step *step, const struct named_removal *named)
{
    if (named == NULL) {
        return refuse_step(step, ERROR_RESOURCE_NOT_FOUND,
                           STRING("The topic has no removal of that name, or its backup has expired."));
    }
    if (named->records == 0 && named->lost > 0) {
        return refuse_step(step, ERROR_POLICY_VIOLATION,
                           STRING("The records of that removal are lost. An earlier backup may have some of them."));
    }
    if (named->kept_ms < 0 && !step->dry) {
        removal_table_hasten(step->decision, step->change->topic_id, named);
        return refuse_step(step, ERROR_OFFSET_NOT_AVAILABLE,
                           STRING("The records are safe on the nodes, but their backup has not ended. Try again."));
    }
    return true;
}

/* `named` is the removal to restore, or NULL. */
static bool begin_restore(struct tier_step *step, const struct topic_image *original, const struct named_removal *named)
{
    const struct decision *decision = step->decision;
    const struct tier_change *change = step->change;
    const struct restore_source source = {change->topic_id, change->before_ms, change->request_id,
                                          change->removal.size > 0};
    const char *refusal = restore_refusal(decision, original, source);
    const size_t first = decision->records->count;

    if (refusal != NULL) {
        return refuse_step(step, ERROR_POLICY_VIOLATION, string_of(refusal));
    }
    if ((source.of_removal && !removal_is_restorable(step, named)) || !create_restored(step)) {
        return false;
    }
    const struct string lack =
        change->skip_space_check ? STRING_NULL : restore_space_refusal(decision, source, named, first);

    if (lack.data != NULL) {
        step->result->topic_id = UUID_ZERO;
        return refuse_step(step, ERROR_POLICY_VIOLATION, lack);
    }
    tier_restore_source_store(decision->records, decision->image, step->result->topic_id, source);
    for (const struct removal_part *part = named != NULL ? named->parts : NULL; part != NULL; part = part->next) {
        if (part->removal.start < part->removal.end && !part->removal.gone) {
            tier_restored_removal_store(decision->records, decision->image,
                                        (struct topic_partition){step->result->topic_id, part->partition},
                                        &part->removal);
        }
    }
    return true;
}

/* The new topic downloads the original's objects, but does not own them. */
static bool restore(struct tier_step *step)
{
    const struct decision *decision = step->decision;
    const struct tier_change *change = step->change;
    const struct topic_image *original = image_topic_by_id(decision->image, change->topic_id);

    if (original == NULL) {
        return refuse_step(step, ERROR_UNKNOWN_TOPIC_ID, STRING("The topic does not exist."));
    }
    step->tombstone = tombstone_of(decision->image, original);
    if (tier_tombstone_is_visible(decision->rights, step->tombstone.name)) {
        step->result->name = arena_copy_string(decision->arena, step->tombstone.name);
    }
    if (!may_on_name(step, ACL_READ)) {
        return false;
    }
    if ((change->before_ms > 0) == (change->removal.size > 0) || change->new_name.size == 0) {
        return refuse_step(step, ERROR_INVALID_REQUEST,
                           STRING("A restore needs a new name, and either a removal or a time after 1970."));
    }
    const struct named_removal *named =
        change->removal.size > 0 ? removal_table_find(decision, original, change->removal) : NULL;

    if (!is_restored(step) && !begin_restore(step, original, named)) {
        return step->result->error_code == ERROR_OFFSET_NOT_AVAILABLE;
    }
    step->result->preview = arena_need(decision->arena, 1, sizeof(*step->result->preview));
    if (named != NULL) {
        step->result->preview[step->result->preview_count++] = tier_removal_preview(named);
    } else if (change->before_ms > 0) {
        step->result->preview_count =
            tier_restore_preview(decision->image, original, change->before_ms, step->result->preview);
    }
    step->result->name = arena_copy_string(decision->arena, change->new_name);
    return true;
}

/* Whether the change repeats an undeletion that has succeeded. */
static bool is_undeleted(const struct tier_step *step)
{
    const struct decision *decision = step->decision;
    const struct topic_image *topic =
        image_topic_by_id(decision->image, tier_successor(decision->image, step->change->topic_id));

    if (topic == NULL || !acl_view_allows(decision->rights, ACL_DESCRIBE, ACL_TOPIC, topic_image_name(topic)) ||
        (step->change->new_name.size > 0 && !string_equal(step->change->new_name, topic_image_name(topic)))) {
        return false;
    }
    step->result->name = arena_copy_string(decision->arena, topic_image_name(topic));
    step->result->topic_id = topic_image_id(topic);
    return true;
}

static bool begin_erasing(struct tier_step *step)
{
    step->tombstone.erasing = true;
    tier_tombstone_store(step->decision->records, step->decision->image, &step->tombstone);
    return true;
}

static bool purge(struct tier_step *step)
{
    if (!config_boolean(step->decision->config, "delete.topic.enable")) {
        return refuse_step(step, ERROR_TOPIC_DELETION_DISABLED,
                           STRING("Topic deletion is disabled (delete.topic.enable)."));
    }
    return may_delete(step) && begin_erasing(step);
}

/* The node's clock has passed the expiry too, so one clock that jumps erases nothing. Deletion is paused after a
 * restore, whose lost history may have undeleted the topic. */
static bool has_expired(const struct decision *decision, int64_t expires_ms)
{
    return decision->now_ms >= expires_ms && !image_deletion_is_paused(decision->image);
}

static bool release_copies(const struct tier_step *step, int64_t expires_ms)
{
    const struct decision *decision = step->decision;

    if (!has_expired(decision, expires_ms) || tier_is_undeleting(decision->image, step->change->topic_id)) {
        return refuse_step(step, ERROR_POLICY_VIOLATION, STRING("The topic's backups are still kept."));
    }
    tier_kept_copies_store(decision->records, decision->image, step->change->topic_id, -1);
    return true;
}

static bool expire(struct tier_step *step)
{
    if (!step->tombstone.erasing && !has_expired(step->decision, step->tombstone.expires_ms)) {
        return refuse_step(step, ERROR_POLICY_VIOLATION,
                           STRING("The topic can still be undeleted, or " RESTORE_PAUSE_KEY " is set."));
    }
    return begin_erasing(step);
}

static bool end_tombstone(const struct tier_step *step)
{
    if (!step->tombstone.erasing) {
        return refuse_step(step, ERROR_POLICY_VIOLATION, STRING("Erasing the topic has not begun."));
    }
    tier_topic_forget(step->decision->records, step->decision->image, step->tombstone.topic_id);
    return true;
}

static bool decide_step(struct tier_step *step)
{
    const struct decision *decision = step->decision;
    const int8_t operation = step->change->operation;
    const struct string denial = operation == TIER_ERASE || operation == TIER_ERASED
                                     ? decision_denial(decision, ACL_CLUSTER_ACTION, ACL_CLUSTER, ACL_CLUSTER_NAME)
                                     : STRING_NULL;

    if (operation < TIER_UNDELETE || operation >= TIER_OPERATION_COUNT) {
        return refuse_step(step, ERROR_INVALID_REQUEST, STRING("Unknown operation on a deleted topic."));
    }
    if (operation == TIER_RESTORE) {
        return restore(step);
    }
    if (operation >= TIER_CLAIM) {
        return tier_table_request(decision, (enum tier_operation)operation, step->result);
    }
    if (denial.data != NULL) {
        return refuse_step(step, ERROR_CLUSTER_AUTHORIZATION_FAILED, denial);
    }
    if (!tier_tombstone_find(decision->image, step->change->topic_id, &step->tombstone)) {
        const int64_t expires_ms = tier_kept_copies_expiry(decision->image, step->change->topic_id);

        if (operation == TIER_ERASE && expires_ms >= 0) {
            return release_copies(step, expires_ms);
        }
        return (operation == TIER_UNDELETE && is_undeleted(step)) ||
               refuse_step(step, ERROR_UNKNOWN_TOPIC_ID, STRING("No deleted topic has this id."));
    }
    step->tombstone.name = arena_copy_string(decision->arena, step->tombstone.name);
    if (tier_tombstone_is_visible(decision->rights, step->tombstone.name)) {
        step->result->name = step->tombstone.name;
    }
    switch (operation) {
    case TIER_UNDELETE:
        return undelete(step);
    case TIER_PURGE:
        return purge(step);
    case TIER_ERASE:
        return expire(step);
    default:
        return end_tombstone(step);
    }
}

void tier_table_alter(const struct decision *decision, const struct incremental_alter_configs_request *request,
                      struct incremental_alter_configs_response *response)
{
    const size_t before = decision->records->count;
    struct tier_step step = {.decision = decision, .change = request->tier_change, .dry = request->validate_only};

    if (request->tier_change_count <= 0) {
        return;
    }
    step.result = arena_need(decision->arena, 1, sizeof(*step.result));
    tier_change_result_init(step.result);
    response->tier_result = step.result;
    response->tier_result_count = 1;
    if (request->tier_change_count > 1 || request->resources_count > 0 || request->mirror_changes_count > 0) {
        (void)refuse_step(&step, ERROR_INVALID_REQUEST,
                          STRING("Send each change of a deleted topic in a request of its own."));
    } else if (!decide_step(&step) || request->validate_only) {
        record_list_truncate(decision->records, before);
    }
}

size_t tier_table_size(const struct image *image, const struct incremental_alter_configs_request *request)
{
    const struct uuid id = request->tier_change_count > 0 ? request->tier_change->topic_id : UUID_ZERO;
    const struct topic_image *topic = image_topic_by_id(image, id);
    struct tier_tombstone tombstone;

    if (topic != NULL && request->tier_change->operation == TIER_RESTORE) {
        return (size_t)topic_image_partition_count(topic);
    }
    return tier_tombstone_find(image, id, &tombstone) ? (size_t)tombstone.partition_count : 0;
}
