/* See change_wording.h. A text is a clause in the past tense without its actor, who is a field of the event. */
#include "common/events/change_wording.h"

#include "common/metadata/dead_letter_owner.h"

#include <inttypes.h>

#define FIRST_TEXT(member) event_member_text(change->items[0], member)
#define FIRST_NUMBER(member) event_member_number(change->items[0], member, -1)
#define ITEMS(element, object, member)                                                                                 \
    for (const struct json_value *(element) = first_of(object, member); (element) != NULL;                            \
         (element) = (element)->next)

/* Appends what follows the resource's name. False: the change is not kept. */
typedef bool word_change(const struct change_items *change, struct cluster_event *event, struct buffer *text);

static const struct json_value *first_of(const struct json_value *object, const char *member)
{
    const struct json_value *array = json_find(object, member);

    return array != NULL ? array->first : NULL;
}

static void say(struct buffer *text, const char *before, struct string name, const char *after)
{
    buffer_append_format(text, "%s%.*s%s", before, STRING_ARGS(name), after);
}

static void say_partitions(const struct change_items *change, struct buffer *text)
{
    if (change->count == 1) {
        buffer_append_format(text, "partition %" PRId64, FIRST_NUMBER("partition"));
    } else {
        buffer_append_format(text, "%zu partitions", change->count);
    }
    say(text, " of ", FIRST_TEXT("name"), "");
}

static void say_ids(struct buffer *text, const char *before, const struct json_value *item, const char *member)
{
    ITEMS(id, item, member) {
        say(text, id == first_of(item, member) ? before : ", ", id->source, "");
    }
}

static struct string value_or_unset(const struct json_value *config, const char *member)
{
    const struct json_value *value = json_find(config, member);

    return value == NULL || value->kind != JSON_STRING ? STRING("unset")
           : value->text.size > 0                      ? value->text
                                                       : STRING("empty");
}

/* Lists the configs of an item that the request has changed. Returns whether there is one. */
static bool say_configs(const struct json_value *item, struct buffer *text)
{
    bool any = false;

    ITEMS(config, item, "configs") {
        const struct string operation = event_member_text(config, "operation");
        const struct string value = value_or_unset(config, "value");
        const struct string former = value_or_unset(config, "former");
        const bool edits_list = string_is(operation, "append") || string_is(operation, "subtract");
        const bool same = !edits_list && json_find(config, "former") != NULL && string_equal(value, former) &&
                          !string_is(value, "[hidden]");

        /* The list of resolved dead letters changes with each one that is handled, and would soon fill the history. */
        if (same || string_is(event_member_text(config, "name"), GROUP_CONFIG_RESOLVED_LETTERS)) {
            continue;
        }
        say(text, any ? "; " : ": ", event_member_text(config, "name"), "");
        if (edits_list) {
            say(text, string_is(operation, "append") ? " gained " : " lost ", value, "");
        } else {
            say(text, json_find(config, "former") != NULL ? " from " : "",
                json_find(config, "former") != NULL ? former : STRING(""), "");
            say(text, " to ", value, "");
        }
        any = true;
    }
    return any;
}

static bool topic_created(const struct change_items *change, struct cluster_event *event, struct buffer *text)
{
    say(text, "topic ", event->topic, " was created");
    if (FIRST_NUMBER("partitions") > 1) {
        buffer_append_format(text, " with %" PRId64 " partitions", FIRST_NUMBER("partitions"));
    }
    return true;
}

static bool topic_deleted(const struct change_items *change, struct cluster_event *event, struct buffer *text)
{
    const bool purged = event_member_flag(change->items[0], "purge");

    event->kind = purged ? STRING("topic_purged") : event->kind;
    say(text, "topic ", event->topic, purged ? " was purged" : " was deleted");
    return true;
}

static bool partitions_added(const struct change_items *change, struct cluster_event *event, struct buffer *text)
{
    buffer_append_format(text, "topic %.*s grew from %" PRId64 " to %" PRId64 " partitions", STRING_ARGS(event->topic),
                         FIRST_NUMBER("former_partitions"), FIRST_NUMBER("partitions"));
    return true;
}

static bool topic_revived(const struct change_items *change, struct cluster_event *event, struct buffer *text)
{
    const struct string operation = FIRST_TEXT("operation");

    event->topic = FIRST_TEXT("name");
    event->kind = string_is(operation, "purge") ? STRING("topic_purged") : STRING("topic_restored");
    say(text, "topic ", event->topic,
        string_is(operation, "purge")      ? " was purged"
        : string_is(operation, "undelete") ? " was undeleted"
                                           : " was restored from a backup");
    return string_is(operation, "purge") || string_is(operation, "undelete") || string_is(operation, "restore");
}

/* What a link's agent reports is left out, but for the creation of a mirror. */
static bool mirror_changed(const struct change_items *change, struct cluster_event *event, struct buffer *text)
{
    static const char *const wordings[][2] = {
        {"add", "was added"},          {"set", "was changed"},          {"remove", "was removed"},
        {"pause", "was paused"},       {"resume", "was resumed"},       {"promote", "began its promotion"},
        {"complete", "was promoted"},  {"failover", "was failed over"}, {"reverse", "was reversed"},
        {"create", "was created"}};

    event->kind = STRING("mirror_changed");
    event->topic = FIRST_TEXT("topic");
    event->of_cluster = true;
    if (event->topic.size > 0) {
        say(text, "mirror ", event->topic, " of ");
    }
    ITEMS(pattern, change->items[0], "topics") {
        say(text, pattern == first_of(change->items[0], "topics") ? "the selection " : "",
            event_member_text(pattern, "name"), pattern->next != NULL ? ", " : " of ");
    }
    say(text, "link ", FIRST_TEXT("name"), " ");
    for (size_t i = 0; i < ARRAY_COUNT(wordings); i++) {
        if (string_is(FIRST_TEXT("operation"), wordings[i][0])) {
            buffer_append_format(text, "%s", wordings[i][1]);
            return true;
        }
    }
    return false;
}

/* IncrementalAlterConfigs also carries the changes of mirrors and of deleted topics. */
static bool configs_changed(const struct change_items *change, struct cluster_event *event, struct buffer *text)
{
    const struct string type = FIRST_TEXT("type");
    const struct string name = FIRST_TEXT("name");

    if (string_is(type, "MirrorLink")) {
        return mirror_changed(change, event, text);
    }
    if (json_find(change->items[0], "topic_id") != NULL) {
        return topic_revived(change, event, text);
    }
    event->of_configs = true;
    if (string_is(type, "Topic")) {
        event->topic = name;
        say(text, "the settings of topic ", name, " changed");
    } else if (string_is(type, "Group")) {
        event->group = name;
        say(text, "the settings of group ", name, " changed");
    } else if (string_is(type, "BrokerLogger")) {
        event->of_cluster = true;
        say(text, "the log level of node ", name, " changed");
    } else {
        event->of_cluster = true;
        say(text, name.size > 0 ? "the settings of node " : "the settings of the cluster", name, " changed");
    }
    return say_configs(change->items[0], text);
}

static bool quota_changed(const struct change_items *change, struct cluster_event *event, struct buffer *text)
{
    bool any = false;

    event->of_configs = true;
    for (size_t i = 0; i < change->count; i++) {
        const size_t size = text->size;

        buffer_append_format(text, "%sthe quota of", any ? "; " : "");
        ITEMS(part, change->items[i], "entity") {
            const bool named = json_find(part, "name") != NULL && json_find(part, "name")->kind == JSON_STRING;

            say(text, named ? " " : " the default ", event_member_text(part, "type"), named ? " " : "");
            say(text, "", event_member_text(part, "name"), part->next != NULL ? " with" : " changed");
        }
        if (say_configs(change->items[i], text)) {
            any = true;
        } else {
            text->size = size;
        }
    }
    return any;
}

static bool acls_changed(const struct change_items *change, struct cluster_event *event, struct buffer *text)
{
    const bool created = string_is(event->kind, "acl_created");

    if (change->count == 1) {
        buffer_append_format(text, "an ACL was %s", created ? "created" : "deleted");
    } else {
        buffer_append_format(text, "%zu ACLs were %s", change->count, created ? "created" : "deleted");
    }
    say(text, " on ", FIRST_TEXT("type"), " ");
    say(text, "", FIRST_TEXT("name"), "");
    for (size_t i = 0; i < change->count; i++) {
        const struct json_value *item = change->items[i];

        say(text, i == 0 ? ": " : "; ", event_member_text(item, "permission"), " ");
        say(text, "", event_member_text(item, "principal"), " ");
        say(text, "", event_member_text(item, "operation"), "");
        if (!string_is(event_member_text(item, "host"), "*")) {
            say(text, " from ", event_member_text(item, "host"), "");
        }
        say(text, " (", event_member_text(item, "pattern"), ")");
    }
    return true;
}

static bool user_changed(const struct change_items *change, struct cluster_event *event, struct buffer *text)
{
    const bool deleted = string_is(event_member_text(change->items[change->count - 1], "operation"), "delete");

    (void)event;
    say(text, "the password of user ", FIRST_TEXT("name"), deleted ? " was deleted" : " was set");
    for (size_t i = 0; i < change->count; i++) {
        say(text, i == 0 ? " (" : ", ", event_member_text(change->items[i], "mechanism"),
            i + 1 == change->count ? ")" : "");
    }
    return true;
}

static bool partitions_moved(const struct change_items *change, struct cluster_event *event, struct buffer *text)
{
    (void)event;
    if (string_is(FIRST_TEXT("operation"), "cancel")) {
        buffer_append_format(text, "the reassignment of ");
        say_partitions(change, text);
        buffer_append_format(text, " was cancelled");
        return true;
    }
    say_partitions(change, text);
    buffer_append_format(text, " %s reassigned", change->count == 1 ? "was" : "were");
    if (change->count == 1) {
        say_ids(text, " from nodes ", change->items[0], "former_replicas");
        say_ids(text, " to ", change->items[0], "replicas");
    }
    return true;
}

static bool leaders_elected(const struct change_items *change, struct cluster_event *event, struct buffer *text)
{
    event->warning = string_is(FIRST_TEXT("election"), "unclean");
    buffer_append_format(text, "%s leader election was held for ", event->warning ? "an unclean" : "a preferred");
    say_partitions(change, text);
    return true;
}

static bool replicas_moved(const struct change_items *change, struct cluster_event *event, struct buffer *text)
{
    event->of_cluster = true;
    say_partitions(change, text);
    say(text, " began to move to the log directory ", FIRST_TEXT("log_dir"), "");
    return true;
}

/* Kafka Streams trims its repartition topics, and those of foreign-key joins, every 30 seconds. */
static bool is_trim_of_streams(const struct cluster_event *event)
{
    static const char *const parts[] = {"-repartition", "-SUBSCRIPTION-", "-subscription-"};
    bool internal = false;

    for (size_t i = 0; i < ARRAY_COUNT(parts); i++) {
        internal = internal || memmem(event->topic.data, event->topic.size, parts[i], strlen(parts[i])) != NULL;
    }
    return internal && string_ends_with(event->client_id, STRING("-admin"));
}

static bool records_deleted(const struct change_items *change, struct cluster_event *event, struct buffer *text)
{
    buffer_append_format(text, "records of ");
    say_partitions(change, text);
    buffer_append_format(text, " were deleted");
    if (change->count == 1 && FIRST_NUMBER("offset") >= 0) {
        buffer_append_format(text, " before offset %" PRId64, FIRST_NUMBER("offset"));
    }
    return !is_trim_of_streams(event) && (change->count > 1 || FIRST_NUMBER("offset") != 0);
}

static void say_offset(struct buffer *text, const char *before, int64_t offset)
{
    if (offset >= 0) {
        buffer_append_format(text, "%s offset %" PRId64, before, offset);
    } else {
        buffer_append_format(text, "%s no offset", before);
    }
}

static bool offsets_reset(const struct change_items *change, struct cluster_event *event, struct buffer *text)
{
    const bool is_share = !string_is(event->kind, EVENT_OFFSETS_RESET);
    bool moved = is_share;

    if (event_member_flag(change->items[0], "undo")) {
        event->kind = STRING(EVENT_RESET_UNDONE);
        say(text, "a reset of group ", event->group, " was undone in ");
    } else {
        say(text, is_share ? "share group " : "group ", event->group, " was reset in ");
    }
    say_partitions(change, text);
    /* The former offset of a share group is known only if the sender has told it. */
    if (change->count == 1 && (!is_share || FIRST_NUMBER("former_offset") >= 0)) {
        say_offset(text, " from", FIRST_NUMBER("former_offset"));
    }
    if (change->count == 1) {
        say_offset(text, " to", FIRST_NUMBER("offset"));
    }
    for (size_t i = 0; i < change->count; i++) {
        moved = moved || event_member_number(change->items[i], "offset", -1) !=
                             event_member_number(change->items[i], "former_offset", -1);
    }
    return moved;
}

static bool offsets_deleted(const struct change_items *change, struct cluster_event *event, struct buffer *text)
{
    (void)change;
    say(text, "the offsets of group ", event->group, "");
    say(text, " in ", event->topic, " were deleted");
    return true;
}

static bool group_deleted(const struct change_items *change, struct cluster_event *event, struct buffer *text)
{
    event->group = FIRST_TEXT("name");
    say(text, "group ", event->group, " was deleted");
    return event->group.size > 0;
}

static bool feature_changed(const struct change_items *change, struct cluster_event *event, struct buffer *text)
{
    (void)event;
    buffer_append_format(text, "feature %.*s changed from level %" PRId64 " to %" PRId64,
                         STRING_ARGS(FIRST_TEXT("name")), FIRST_NUMBER("former_level"), FIRST_NUMBER("level"));
    return FIRST_NUMBER("former_level") != FIRST_NUMBER("level");
}

static bool node_removed(const struct change_items *change, struct cluster_event *event, struct buffer *text)
{
    (void)event;
    say(text, "node ", FIRST_TEXT("name"), " was removed");
    return true;
}

enum subject { OF_TOPIC, OF_CLUSTER, BY_WORDING };

static const struct {
    const char *api;
    const char *kind;
    enum subject subject;
    word_change *word;
} wordings[] = {
    {"CreateTopics", EVENT_TOPIC_CREATED, OF_TOPIC, topic_created},
    {"DeleteTopics", "topic_deleted", OF_TOPIC, topic_deleted},
    {"CreatePartitions", "partitions_added", OF_TOPIC, partitions_added},
    {"AlterConfigs", "settings_changed", BY_WORDING, configs_changed},
    {"IncrementalAlterConfigs", "settings_changed", BY_WORDING, configs_changed},
    {"AlterClientQuotas", "quota_changed", OF_CLUSTER, quota_changed},
    {"CreateAcls", "acl_created", OF_CLUSTER, acls_changed},
    {"DeleteAcls", "acl_deleted", OF_CLUSTER, acls_changed},
    {"AlterUserScramCredentials", "user_changed", OF_CLUSTER, user_changed},
    {"AlterPartitionReassignments", "partitions_reassigned", OF_TOPIC, partitions_moved},
    {"AlterReplicaLogDirs", "replicas_moved", OF_TOPIC, replicas_moved},
    {"ElectLeaders", "leaders_elected", OF_TOPIC, leaders_elected},
    {"DeleteRecords", "records_deleted", OF_TOPIC, records_deleted},
    {"OffsetCommit", EVENT_OFFSETS_RESET, OF_TOPIC, offsets_reset},
    {"AlterShareGroupOffsets", "share_offsets_reset", OF_TOPIC, offsets_reset},
    {"OffsetDelete", "offsets_deleted", OF_TOPIC, offsets_deleted},
    {"DeleteShareGroupOffsets", "offsets_deleted", OF_TOPIC, offsets_deleted},
    {"DeleteGroups", "group_deleted", BY_WORDING, group_deleted},
    {"UpdateFeatures", "feature_changed", OF_CLUSTER, feature_changed},
    {"UnregisterBroker", "node_removed", OF_CLUSTER, node_removed},
};

bool change_word(const struct change_items *change, struct cluster_event *event, struct buffer *text)
{
    for (size_t i = 0; i < ARRAY_COUNT(wordings); i++) {
        if (string_is(change->api, wordings[i].api)) {
            event->kind = string_of(wordings[i].kind);
            event->of_cluster = wordings[i].subject == OF_CLUSTER;
            event->topic = wordings[i].subject == OF_TOPIC ? FIRST_TEXT("name") : STRING("");
            event->group = wordings[i].subject == OF_TOPIC ? FIRST_TEXT("group") : STRING("");
            /* An event about nothing would be visible to everybody. */
            return wordings[i].word(change, event, text) &&
                   (event->of_cluster || event->topic.size > 0 || event->group.size > 0);
        }
    }
    return false;
}
