/* DeleteTopics (KIP-516: also by id), as a decision. */
#include "controller/state/topics/topic_table.h"

#include "common/metadata/topic_pins.h"
#include "common/mirror/mirror.h"
#include "common/tier/tier.h"
#include "controller/state/mirror/mirror_table.h"
#include "controller/state/repeats.h"
#include "controller/state/tier/final_backup.h"
#include "controller/state/tier/tier_table.h"
#include "controller/state/topics/replica_growth.h"

#include "wire/delete_topics.h"

/* Versions before this one do not know TOPIC_DELETION_DISABLED. */
#define VERSION_WITH_DISABLED 3
#define VERSION_WITH_IDS 6

/* One item of the request: by name, or by id if the name is null. */
struct target {
    struct string name;
    struct uuid id;
    const struct topic_image *topic; /* NULL: there is none */
};

struct deletion {
    const struct decision *decision;
    struct topic_policy *policy;
    int16_t version;
    bool purge;
    struct target *targets;
    int32_t count;
};

static void fail(struct delete_topics_response_responses *row, enum kafka_error error, struct string text)
{
    row->error_code = (int16_t)error;
    row->error_message = text;
}

/* As in Kafka, a sender that may describe the name learns that the topic does not exist. A sender that may not
 * describe a topic does not learn its name from its id. */
static bool authorize(const struct decision *decision, const struct target *target,
                      struct delete_topics_response_responses *row)
{
    const struct string name = target->topic != NULL ? topic_image_name(target->topic) : target->name;
    const bool visible = name.data == NULL || acl_view_allows(decision->rights, ACL_DESCRIBE, ACL_TOPIC, name);
    struct string denial;

    if ((visible && target->topic == NULL) ||
        acl_view_allows(decision->rights, ACL_DELETE, ACL_CLUSTER, ACL_CLUSTER_NAME)) {
        return true;
    }
    denial = decision_denial(decision, ACL_DELETE, ACL_TOPIC, name);
    if (denial.data == NULL && visible) {
        return true;
    }
    row->name = visible ? name : target->name;
    fail(row, ERROR_TOPIC_AUTHORIZATION_FAILED,
         row->name.data != NULL && denial.data != NULL ? denial : STRING("Authorization failed."));
    return false;
}

static void delete_one(const struct deletion *deletion, const struct target *target, bool repeated,
                       struct delete_topics_response_responses *row)
{
    const struct decision *decision = deletion->decision;
    struct remove_topic_record *record;

    delete_topics_response_responses_init(row);
    row->name = target->name;
    row->topic_id = target->id;
    if (repeated || (target->name.data != NULL) != uuid_is_zero(target->id)) {
        fail(row, ERROR_INVALID_REQUEST, STRING("Each topic must be specified once, either by name or by id."));
        return;
    }
    if (!config_boolean(decision->config, "delete.topic.enable")) {
        fail(row, deletion->version < VERSION_WITH_DISABLED ? ERROR_INVALID_REQUEST : ERROR_TOPIC_DELETION_DISABLED,
             STRING("Topic deletion is disabled (delete.topic.enable)."));
        return;
    }
    if (!authorize(decision, target, row)) {
        return;
    }
    if (target->topic == NULL) {
        fail(row, target->name.data != NULL ? ERROR_UNKNOWN_TOPIC_OR_PARTITION : ERROR_UNKNOWN_TOPIC_ID,
             STRING("The topic does not exist."));
        return;
    }
    row->name = topic_image_name(target->topic);
    row->topic_id = topic_image_id(target->topic);
    /* A mirror of _schemas is only a copy, and deleting it is the remedy for most stops. */
    const bool copy = mirror_topic_is_read_only(decision->image, row->name);
    const struct string protection = !copy && topic_is_managed_by_registry(decision->image, row->name)
                                         ? STRING(REGISTRY_MANAGED_TEXT)
                                         : topic_policy_protection(deletion->policy, row->name, decision->arena);

    if (protection.data != NULL) {
        fail(row, ERROR_POLICY_VIOLATION, protection);
        return;
    }
    const bool undoable = !deletion->purge && tier_was_used(decision->image, row->topic_id) &&
                          tier_table_undelete_ms(decision, target->topic) > 0;
    const struct final_backup backup = undoable ? final_backup_of(decision, target->topic) : (struct final_backup){0};

    if (backup.refusal.data != NULL) {
        fail(row, ERROR_KAFKA_STORAGE_ERROR, backup.refusal);
        return;
    }
    if (!mutation_budget_take(decision->mutations, topic_image_partition_count(target->topic))) {
        fail(row, ERROR_THROTTLING_QUOTA_EXCEEDED, STRING(MUTATION_REFUSAL_TEXT));
        return;
    }
    mirror_table_topic_deleted(decision, row->name);
    replica_growth_end(decision, row->topic_id);
    row->undelete_ms = tier_table_topic_deleted(decision, target->topic, deletion->purge, &backup);
    row->backed_up = backup.complete;
    row->backup_gap = backup.gap;
    if (backup.pending) {
        decision->backup_wait->waiting = true;
    }
    record = record_list_add(decision->records, METADATA_REMOVE_TOPIC_RECORD);
    record->topic_id = row->topic_id;
}

static void find_targets(struct deletion *deletion, const struct delete_topics_request *request)
{
    const struct image *image = deletion->decision->image;
    const struct backup_wait *wait = deletion->decision->backup_wait;
    const bool with_ids = deletion->version >= VERSION_WITH_IDS;

    deletion->count = with_ids ? request->topics_count : request->topic_names_count;
    deletion->targets = arena_need(deletion->decision->arena, (size_t)deletion->count, sizeof(*deletion->targets));
    for (int32_t i = 0; i < deletion->count; i++) {
        struct target *target = &deletion->targets[i];

        target->name = with_ids ? request->topics[i].name : request->topic_names[i];
        target->id = with_ids ? request->topics[i].topic_id : UUID_ZERO;
        target->topic = target->name.data != NULL ? image_topic_by_name(image, target->name)
                                                  : image_topic_by_id(image, target->id);
        if (wait != NULL && target->name.data != NULL && target->topic != NULL &&
            topic_pins_differ(wait->topic_ids, (size_t)i, topic_image_id(target->topic))) {
            target->topic = NULL; /* it was created while the request waited */
        }
    }
}

/* One topic may be named once by its name and once by its id: that counts as repeated too. */
static const enum repeat *find_repeats(const struct deletion *deletion)
{
    struct arena *arena = deletion->decision->arena;
    struct bytes *keys = arena_need(arena, (size_t)deletion->count, sizeof(*keys));

    for (int32_t i = 0; i < deletion->count; i++) {
        const struct target *target = &deletion->targets[i];

        if (target->topic != NULL) {
            keys[i] = bytes_of_string(topic_image_name(target->topic));
        } else if (target->name.data != NULL) {
            keys[i] = bytes_of_string(target->name);
        } else {
            keys[i] = bytes_of(target->id.data, sizeof(target->id.data));
        }
    }
    return repeats_find(keys, deletion->count, arena);
}

/* Replaces the decision's records from `first` on, so that the request deletes all its topics in one later decision. */
static void await_backups(const struct deletion *deletion, size_t first,
                          const struct delete_topics_response_responses *rows)
{
    const struct decision *decision = deletion->decision;

    record_list_truncate(decision->records, first);
    for (int32_t i = 0; i < deletion->count; i++) {
        if (rows[i].undelete_ms > 0) {
            final_backup_request(decision, deletion->targets[i].topic);
        }
    }
}

void topic_table_delete(const struct decision *decision, int16_t version, const struct delete_topics_request *request,
                        struct delete_topics_response *response)
{
    struct deletion deletion = {.decision = decision, .version = version, .purge = request->purge};
    const size_t first = decision->records->count;
    const enum repeat *repeats;

    deletion.policy = decision_policy(decision);
    find_targets(&deletion, request);
    repeats = find_repeats(&deletion);
    delete_topics_response_init(response);
    response->responses = arena_need(decision->arena, (size_t)deletion.count, sizeof(*response->responses));
    response->responses_count = deletion.count;
    for (int32_t i = 0; i < deletion.count; i++) {
        delete_one(&deletion, &deletion.targets[i], repeats[i] != REPEAT_NONE, &response->responses[i]);
    }
    if (decision->backup_wait != NULL && decision->backup_wait->waiting) {
        await_backups(&deletion, first, response->responses);
    }
    topic_policy_destroy(deletion.policy);
}
