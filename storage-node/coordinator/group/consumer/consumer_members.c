/* See consumer_members.h. */
#include "storage-node/coordinator/group/consumer/consumer_members.h"

#include "common/base/assert.h"
#include "common/base/memory.h"
#include "common/wire/error.h"
#include "storage-node/coordinator/group/classic/classic_members.h"
#include "storage-node/coordinator/group/consumer/consumer_records.h"
#include "storage-node/coordinator/runtime/names.h"
#include "storage-node/coordinator/runtime/owned_string.h"

/* --- names --- */

/* --- subscriptions --- */

static void reads_count(struct consumer_group *group, struct string name, int32_t by_name, int32_t by_pattern)
{
    struct read_topic *topic = name_map_find(&group->reads, name);

    if (topic == NULL) {
        topic = memory_alloc_zero(1, sizeof(*topic));
        topic->name = own_string(name);
        map_insert(&group->reads, name_hash(name), topic);
    }
    topic->by_name += by_name;
    topic->by_pattern += by_pattern;
    if (topic->by_name == 0 && topic->by_pattern == 0) {
        map_remove(&group->reads, name_hash(name), topic);
        free_string(topic->name);
        memory_free(topic);
    }
}

bool consumer_group_reads(const void *state, struct string topic)
{
    const struct consumer_group *group = state;

    return name_map_find(&group->reads, topic) != NULL;
}

/* The first pattern that a member uses, or NULL. */
static const struct consumer_pattern *group_pattern(const struct consumer_group *group)
{
    LIST_EACH(link, &group->patterns)
    {
        const struct consumer_pattern *pattern = LIST_ENTRY(link, struct consumer_pattern, link);

        if (pattern->members > 0) {
            return pattern;
        }
    }
    return NULL;
}

bool consumer_group_homogeneous(const struct consumer_group *group)
{
    const struct consumer_pattern *pattern = group_pattern(group);
    const struct read_topic *topic;
    size_t at = 0;

    if (pattern != NULL && pattern->members != group->base.member_count) {
        return false;
    }
    while ((topic = map_next(&group->reads, &at)) != NULL) {
        if (pattern != NULL ? topic->by_pattern != 1 || topic->by_name > 0
                            : topic->by_name != group->base.member_count) {
            return false;
        }
    }
    return true;
}

bool consumer_member_set_topics(struct consumer_group *group, struct consumer_member *member,
                                const struct string *topics, int32_t count)
{
    struct string *names = names_make(topics, &count);

    if (names_same(names, count, member->topics, member->topic_count)) {
        memory_free(names);
        return false;
    }
    for (int32_t i = 0; i < count; i++) {
        reads_count(group, names[i], 1, 0);
    }
    for (int32_t i = 0; i < member->topic_count; i++) {
        reads_count(group, member->topics[i], -1, 0);
    }
    memory_free(member->topics);
    member->topics = names;
    member->topic_count = count;
    return true;
}

/* --- patterns --- */

struct consumer_pattern *consumer_pattern_find(const struct consumer_group *group, struct string text)
{
    LIST_EACH(link, &group->patterns)
    {
        struct consumer_pattern *pattern = LIST_ENTRY(link, struct consumer_pattern, link);

        if (string_equal(pattern->text, text)) {
            return pattern;
        }
    }
    return NULL;
}

static void pattern_count_reads(struct consumer_group *group, const struct consumer_pattern *pattern, int32_t change)
{
    for (int32_t i = 0; i < pattern->topic_count; i++) {
        reads_count(group, pattern->topics[i], 0, change);
    }
}

/* The group subscribes to a pattern's topics only while a member uses the pattern: the assignors need a subscriber for
 * every topic. A pattern has no member when its heartbeat was rejected, and in the middle of a replay. */
void consumer_pattern_set_topics(struct consumer_group *group, struct consumer_pattern *pattern,
                                 const struct string *topics, int32_t count)
{
    struct string *names = names_make(topics, &count);

    if (pattern->members > 0) {
        pattern_count_reads(group, pattern, -1);
    }
    memory_free(pattern->topics);
    pattern->topics = names;
    pattern->topic_count = count;
    if (pattern->members > 0) {
        pattern_count_reads(group, pattern, 1);
    }
}

struct consumer_pattern *consumer_pattern_need(struct consumer_group *group, struct string text)
{
    struct consumer_pattern *pattern = consumer_pattern_find(group, text);

    if (pattern == NULL) {
        pattern = memory_alloc_zero(1, sizeof(*pattern));
        pattern->text = own_string(text);
        list_append(&group->patterns, &pattern->link);
    }
    return pattern;
}

/* Adds `members` to the pattern's use count. consumer_group_write tombstones and frees an unused pattern. */
static void pattern_count(struct consumer_group *group, struct string text, int32_t members)
{
    struct consumer_pattern *pattern;

    if (text.size == 0) {
        return;
    }
    pattern = consumer_pattern_need(group, text);
    if (pattern->members == 0) {
        pattern_count_reads(group, pattern, 1);
    }
    pattern->members += members;
    if (pattern->members == 0) {
        pattern_count_reads(group, pattern, -1);
        pattern->changed = pattern->changed || pattern->resolved;
    }
}

bool consumer_member_set_pattern(struct consumer_group *group, struct consumer_member *member, struct string text)
{
    struct string before = member->pattern;

    if (string_equal(before, text)) {
        return false;
    }
    pattern_count(group, text, 1);
    pattern_count(group, before, -1);
    member->pattern = own_string(text);
    free_string(before);
    return true;
}

bool consumer_member_reads(const struct consumer_group *group, const struct consumer_member *member,
                           struct string topic)
{
    const struct consumer_pattern *pattern =
        member->pattern.size > 0 ? consumer_pattern_find(group, member->pattern) : NULL;

    return names_have(member->topics, member->topic_count, topic) ||
           (pattern != NULL && names_have(pattern->topics, pattern->topic_count, topic));
}

/* --- owned partitions --- */

static bool owned_topic_is(const void *value, const void *key)
{
    return uuid_equal(((const struct owned_topic *)value)->id, *(const struct uuid *)key);
}

static struct owned_topic *owned_topic_find(const struct consumer_group *group, struct uuid id)
{
    return map_find(&group->owned, hash_bytes(id.data, sizeof(id.data)), owned_topic_is, &id);
}

bool consumer_group_owned(const struct consumer_group *group, struct uuid topic, int32_t partition)
{
    const struct owned_topic *owned = owned_topic_find(group, topic);

    return owned != NULL && partition < owned->room && owned->members[partition] > 0;
}

static void owned_count(struct consumer_group *group, const struct member_assignment *assignment, int32_t members)
{
    for (int32_t i = 0; i < assignment_topic_count(assignment); i++) {
        const struct assigned_topic *topic = &assignment->topics[i];
        const int32_t room = topic->partitions[topic->count - 1] + 1;
        struct owned_topic *owned = owned_topic_find(group, topic->id);

        if (owned == NULL) {
            owned = memory_alloc_zero(1, sizeof(*owned));
            owned->id = topic->id;
            map_insert(&group->owned, hash_bytes(topic->id.data, sizeof(topic->id.data)), owned);
        }
        if (owned->room < room) {
            owned->members = memory_resize(owned->members, (size_t)room, sizeof(*owned->members));
            memset(owned->members + owned->room, 0, (size_t)(room - owned->room) * sizeof(*owned->members));
            owned->room = room;
        }
        for (int32_t k = 0; k < topic->count; k++) {
            owned->members[topic->partitions[k]] += members;
        }
        owned->count += topic->count * members;
        if (owned->count == 0) {
            map_remove(&group->owned, hash_bytes(owned->id.data, sizeof(owned->id.data)), owned);
            memory_free(owned->members);
            memory_free(owned);
        }
    }
}

void consumer_member_set_assignment(struct consumer_group *group, struct consumer_member *member,
                                    struct member_assignment *assigned, struct member_assignment *revoking)
{
    owned_count(group, assigned, 1);
    owned_count(group, revoking, 1);
    owned_count(group, member->assigned, -1);
    owned_count(group, member->revoking, -1);
    memory_free(member->assigned);
    memory_free(member->revoking);
    member->assigned = assigned;
    member->revoking = revoking;
}

/* --- members --- */

static int32_t *assignor_votes(struct consumer_group *group, struct string name)
{
    for (int i = 0; i < ASSIGNOR_COUNT; i++) {
        if (string_is(name, consumer_assignor_name((enum consumer_assignor)i))) {
            return &group->assignors[i];
        }
    }
    return NULL;
}

bool consumer_member_set_assignor(struct consumer_group *group, struct consumer_member *member, struct string name)
{
    int32_t *votes = assignor_votes(group, member->assignor);

    if (string_equal(member->assignor, name)) {
        return false;
    }
    if (votes != NULL) {
        (*votes)--;
    }
    votes = assignor_votes(group, name);
    if (votes != NULL) {
        (*votes)++;
    }
    return set_string(&member->assignor, name);
}

void consumer_member_set_classic(struct consumer_group *group, struct consumer_member *member,
                                 const struct join_group_request_protocols *protocols, int32_t count,
                                 int32_t session_timeout_ms)
{
    struct join_group_request_protocols *classic = count > 0 ? classic_protocols_copy(protocols, count) : NULL;

    group->classic_count += (classic != NULL ? 1 : 0) - (member->classic != NULL ? 1 : 0);
    memory_free(member->classic);
    member->classic = classic;
    member->classic_protocol_count = count;
    member->classic_session_timeout_ms = session_timeout_ms;
    member->base.stale_error = classic != NULL ? ERROR_ILLEGAL_GENERATION : ERROR_STALE_MEMBER_EPOCH;
}

static void release_member(struct epoch_member *base)
{
    struct consumer_group *group = CONTAINER_OF(base->group, struct consumer_group, base);
    struct consumer_member *member = CONTAINER_OF(base, struct consumer_member, base);

    (void)consumer_member_set_topics(group, member, NULL, 0);
    (void)consumer_member_set_pattern(group, member, STRING_NULL);
    (void)consumer_member_set_assignor(group, member, STRING_NULL);
    consumer_member_set_classic(group, member, NULL, 0, 0);
    consumer_member_set_assignment(group, member, NULL, NULL);
    memory_free(member->target);
}

/* --- the group --- */

static const struct epoch_kind CONSUMER_KIND = {
    .protocol_type = "consumer",
    .units = "partitions",
    .member_size = sizeof(struct consumer_member),
    .release_member = release_member,
    .member_record = CONSUMER_RECORD_MEMBER,
    .member_target_record = CONSUMER_RECORD_MEMBER_TARGET,
    .current_record = CONSUMER_RECORD_CURRENT,
    .target_record = CONSUMER_RECORD_TARGET,
};

void *consumer_group_create(void)
{
    struct consumer_group *group = memory_alloc_zero(1, sizeof(*group));

    epoch_group_init(&group->base, &CONSUMER_KIND);
    group->places = 2;
    list_init(&group->patterns);
    map_init(&group->reads);
    map_init(&group->owned);
    return group;
}

void consumer_group_destroy(void *state)
{
    struct consumer_group *group = state;
    struct list *link;

    epoch_group_deinit(&group->base);
    while ((link = list_take_first(&group->patterns)) != NULL) {
        struct consumer_pattern *pattern = LIST_ENTRY(link, struct consumer_pattern, link);

        consumer_pattern_set_topics(group, pattern, NULL, 0);
        free_string(pattern->text);
        memory_free(pattern);
    }
    ASSERT(group->owned.count == 0);
    ASSERT(group->reads.count == 0);
    map_deinit(&group->reads);
    map_deinit(&group->owned);
    memory_free(group);
}
