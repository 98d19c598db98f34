/* Computes a consumer group's target assignment: builds the assignor's input, runs it and stores the result in the
 * members. The result depends on the order of topics and members, so this file reproduces the order in which Kafka's
 * hash tables would supply them (java_hash_order.h). */
#include "common/base/memory.h"
#include "storage-node/coordinator/group/assignor/assignors.h"
#include "storage-node/coordinator/group/base/java_hash_order.h"
#include "storage-node/coordinator/group/consumer/consumer_members.h"

#include <stdlib.h>

struct target {
    struct consumer_group *group;
    struct assign_group assign;
    struct arena arena;
    struct consumer_member **members; /* parallel to assign.members */
    struct map by_id;                 /* of struct assign_topic */
    struct named_topic {
        struct string name;
        uint32_t hash;
        int32_t topic; /* index in assign.topics; -1: the topic does not exist */
    } *names; /* the subscribed names, sorted */
    int32_t name_count;
    int32_t *by_name; /* all topic indexes, in the order of Kafka's set of names */
    int32_t *seen; /* by topic: 1 + the index of the last member found to subscribe to it */
};

/* --- topics --- */

static int named_compare(const void *left, const void *right)
{
    return string_compare(((const struct named_topic *)left)->name, ((const struct named_topic *)right)->name);
}

static bool topic_has_id(const void *value, const void *key)
{
    return uuid_equal(((const struct assign_topic *)value)->id, *(const struct uuid *)key);
}

static uint64_t topic_hash(struct uuid id)
{
    return hash_bytes(id.data, sizeof(id.data));
}

static void gather_names(struct target *target)
{
    const struct read_topic *topic;
    size_t at = 0;

    target->names = arena_need(&target->arena, target->group->reads.count, sizeof(*target->names));
    while ((topic = map_next(&target->group->reads, &at)) != NULL) {
        target->names[target->name_count++] = (struct named_topic){topic->name, java_hash(topic->name), -1};
    }
    qsort(target->names, (size_t)target->name_count, sizeof(*target->names), named_compare);
}

/* Kafka puts the topics into a table by name and then into a table by id; both affect the order. */
static void gather_topics(struct target *target, const struct image *image)
{
    const int32_t count = target->name_count;
    const uint32_t places = java_buckets_of_copy((uint32_t)count, (uint32_t)count);
    uint32_t *place = arena_need(&target->arena, (size_t)count, sizeof(*place));
    int32_t *order = arena_need(&target->arena, (size_t)count, sizeof(*order));
    const struct topic_image **topics = arena_need(&target->arena, (size_t)count, sizeof(void *));
    int32_t *name = arena_need(&target->arena, (size_t)count, sizeof(*name));
    int32_t found = 0;

    for (int32_t i = 0; i < count; i++) {
        place[i] = java_bucket(target->names[i].hash, places);
    }
    java_order(place, count, places, order, &target->arena);
    for (int32_t i = 0; i < count; i++) {
        topics[found] = image_topic_by_name(image, target->names[order[i]].name);
        name[found] = order[i];
        found += topics[found] != NULL ? 1 : 0;
    }
    for (int32_t i = 0; i < found; i++) {
        place[i] = java_bucket(java_hash_uuid(topic_image_id(topics[i])), places);
    }
    java_order(place, found, places, order, &target->arena);
    target->assign.topics = arena_need(&target->arena, (size_t)found, sizeof(*target->assign.topics));
    target->assign.topic_count = found;
    target->by_name = name;
    for (int32_t i = 0; i < found; i++) {
        const struct topic_image *image_topic = topics[order[i]];
        struct assign_topic *topic = &target->assign.topics[i];

        *topic = (struct assign_topic){.id = topic_image_id(image_topic),
                                       .partitions = topic_image_partition_count(image_topic)};
        topic->owner = arena_need(&target->arena, (size_t)topic->partitions, sizeof(*topic->owner));
        memset(topic->owner, 0xff, (size_t)topic->partitions * sizeof(*topic->owner));
        target->names[name[order[i]]].topic = i;
        map_insert(&target->by_id, topic_hash(topic->id), topic);
    }
    for (int32_t i = 0; i < found; i++) {
        name[i] = target->names[name[i]].topic;
    }
}

/* --- members --- */

/* Kafka copies the members from the group's table, which uses multiplicative hashing, into a HashMap for the assignor,
 * and adds the joining member last. */
static void order_members(struct target *target, const struct consumer_member *newest, bool replaced)
{
    const struct consumer_group *group = target->group;
    const int32_t count = group->base.member_count;
    const uint32_t places = java_buckets(JAVA_BUCKETS_DEFAULT, (uint32_t)count + (replaced ? 1 : 0));
    const int shift = 64 - __builtin_ctz(group->places);
    struct consumer_member **found = arena_need(&target->arena, (size_t)count, sizeof(struct consumer_member *));
    uint32_t *place = arena_need(&target->arena, (size_t)count, sizeof(*place));
    uint32_t *hashes = arena_need(&target->arena, (size_t)count, sizeof(*hashes));
    int32_t *first = arena_need(&target->arena, (size_t)count, sizeof(*first));
    int32_t *second = arena_need(&target->arena, (size_t)count, sizeof(*second));
    int32_t known = 0;

    for (const struct list *link = group->base.members.previous; link != &group->base.members; link = link->previous) {
        struct consumer_member *member = LIST_ENTRY(link, struct consumer_member, base.link);

        if (member != newest) {
            hashes[known] = java_hash(member->base.id);
            place[known] = (uint32_t)((uint64_t)(int64_t)(int32_t)hashes[known] * 0x9e3779b97f4a7c15U >> shift);
            found[known++] = member;
        }
    }
    java_order(place, known, group->places, first, &target->arena);
    for (int32_t i = 0; i < known; i++) {
        place[i] = java_bucket(hashes[first[i]], places);
    }
    if (newest != NULL) {
        place[known] = java_bucket(java_hash(newest->base.id), places);
        first[known] = known;
        found[known] = LIST_ENTRY(&newest->base.link, struct consumer_member, base.link);
    }
    java_order(place, count, places, second, &target->arena);
    target->members = arena_need(&target->arena, (size_t)count, sizeof(struct consumer_member *));
    for (int32_t i = 0; i < count; i++) {
        target->members[i] = found[first[second[i]]];
    }
}

/* Adds the named topics that exist to the member's subscription, in the order of Kafka's set of names. */
static void member_add_topics(struct target *target, int32_t number, int32_t *topics, const struct string *names,
                              int32_t count)
{
    const struct arena_mark mark = arena_mark(&target->arena);
    const uint32_t places = java_buckets_of_copy((uint32_t)count, (uint32_t)count);
    uint32_t *place = arena_need(&target->arena, (size_t)count, sizeof(*place));
    int32_t *found_topics = arena_need(&target->arena, (size_t)count, sizeof(*found_topics));
    int32_t *order = arena_need(&target->arena, (size_t)count, sizeof(*order));
    struct assign_member *row = &target->assign.members[number];
    int32_t found_count = 0;

    for (int32_t i = 0; i < count; i++) {
        const struct named_topic wanted = {.name = names[i]};
        const struct named_topic *found =
            bsearch(&wanted, target->names, (size_t)target->name_count, sizeof(wanted), named_compare);

        if (found != NULL && found->topic >= 0 && target->seen[found->topic] != number + 1) {
            target->seen[found->topic] = number + 1;
            place[found_count] = java_bucket(found->hash, places);
            found_topics[found_count++] = found->topic;
        }
    }
    java_order(place, found_count, places, order, &target->arena);
    for (int32_t i = 0; i < found_count; i++) {
        topics[row->topic_count++] = found_topics[order[i]];
    }
    arena_rewind(&target->arena, &mark);
}

static void member_gather_topics(struct target *target, int32_t number)
{
    const struct consumer_member *member = target->members[number];
    const struct consumer_pattern *pattern =
        member->pattern.size > 0 ? consumer_pattern_find(target->group, member->pattern) : NULL;
    const int32_t matched = pattern != NULL ? pattern->topic_count : 0;
    int32_t *topics = arena_need(&target->arena, (size_t)member->topic_count + (size_t)matched, sizeof(*topics));

    target->assign.members[number].topics = topics;
    member_add_topics(target, number, topics, member->topics, member->topic_count);
    if (matched > 0) {
        member_add_topics(target, number, topics, pattern->topics, matched);
    }
}

/* Keeps the partitions of `held` that exist and are in no other member's target. Any others come from a log that lacks
 * a failed write. */
static void share_take(struct target *target, int32_t number, const struct assigned_topic *held, int32_t topic)
{
    struct assign_member *row = &target->assign.members[number];
    const struct assign_topic *there = &target->assign.topics[topic];
    struct assign_share *share = &row->shares[row->share_count];
    int32_t good = 0;

    *share = (struct assign_share){.topic = topic, .partitions = held->partitions};
    while (good < held->count && held->partitions[good] < there->partitions &&
           there->owner[held->partitions[good]] < 0) {
        there->owner[held->partitions[good++]] = number;
    }
    share->count = good;
    if (good < held->count) {
        share->partitions = arena_need(&target->arena, (size_t)held->count, sizeof(*share->partitions));
        memcpy(share->partitions, held->partitions, (size_t)good * sizeof(*share->partitions));
        row->changed = true;
        for (int32_t i = good + 1; i < held->count; i++) {
            if (held->partitions[i] < there->partitions && there->owner[held->partitions[i]] < 0) {
                there->owner[held->partitions[i]] = number;
                share->partitions[share->count++] = held->partitions[i];
            }
        }
    }
    row->share_count += share->count > 0 ? 1 : 0;
}

static void member_gather_shares(struct target *target, int32_t number)
{
    const struct member_assignment *had = target->members[number]->target;
    struct assign_member *row = &target->assign.members[number];

    row->had = assignment_topic_count(had);
    row->shares = arena_need(&target->arena, (size_t)row->had, sizeof(*row->shares));
    for (int32_t i = 0; i < row->had; i++) {
        const struct assigned_topic *held = &had->topics[i];
        const struct assign_topic *topic =
            map_find(&target->by_id, topic_hash(held->id), topic_has_id, &held->id);
        const int32_t at = topic != NULL ? (int32_t)(topic - target->assign.topics) : -1;

        if (at < 0 || (!target->assign.alike && target->seen[at] != number + 1)) {
            row->changed = true;
        } else {
            share_take(target, number, held, at);
        }
    }
}

static void gather_members(struct target *target)
{
    const int32_t count = target->group->base.member_count;
    target->assign.alike = consumer_group_homogeneous(target->group);
    target->assign.member_count = count;
    target->assign.members = arena_need(&target->arena, (size_t)count, sizeof(*target->assign.members));
    target->seen = arena_need(&target->arena, (size_t)target->assign.topic_count, sizeof(*target->seen));
    for (int32_t i = 0; i < count; i++) {
        struct assign_member *row = &target->assign.members[i];

        *row = (struct assign_member){.id = target->members[i]->base.id,
                                      .instance_id = target->members[i]->base.instance_id};
        if (target->assign.alike) {
            row->topics = target->by_name;
            row->topic_count = target->assign.topic_count;
        } else {
            member_gather_topics(target, i);
        }
        member_gather_shares(target, i);
    }
}

/* --- the result --- */

static void take_over(struct target *target)
{
    struct assigned_topic *held = arena_need(&target->arena, (size_t)target->assign.topic_count, sizeof(*held));

    for (int32_t i = 0; i < target->assign.member_count; i++) {
        const struct assign_member *row = &target->assign.members[i];
        struct consumer_member *member = target->members[i];
        struct member_assignment *made;

        if (!row->changed) {
            continue;
        }
        for (int32_t k = 0; k < row->share_count; k++) {
            held[k] = (struct assigned_topic){.id = target->assign.topics[row->shares[k].topic].id,
                                              .count = row->shares[k].count,
                                              .partitions = row->shares[k].partitions};
        }
        made = assignment_make(held, row->share_count);
        memory_free(member->target);
        member->target = made;
        epoch_member_changed(&member->base, MEMBER_CHANGE_TARGET);
    }
}

void consumer_group_assign(struct consumer_group *group, const struct consumer_member *newest, bool replaced,
                           const struct group_step *step)
{
    struct target target = {.group = group};

    arena_init(&target.arena, SIZE_MAX / 2);
    map_init(&target.by_id);
    target.assign.arena = &target.arena;
    gather_names(&target);
    gather_topics(&target, step->image);
    order_members(&target, newest, replaced);
    gather_members(&target);
    if (consumer_group_assignor(group, step->consumer->assignor) == ASSIGNOR_RANGE) {
        assign_range(&target.assign);
    } else {
        assign_uniform(&target.assign);
    }
    take_over(&target);
    map_deinit(&target.by_id);
    arena_deinit(&target.arena);
    epoch_group_assigned(&group->base, step->wall_ms);
}
