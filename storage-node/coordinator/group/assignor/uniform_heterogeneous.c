/* The uniform assignor for heterogeneous subscriptions. Members first keep their partitions, and each unassigned
 * partition goes to the topic's least loaded subscriber ("reader"). Then, topic by topic, partitions move from the most
 * loaded to the least loaded subscribers until nothing changes.
 *
 * Members with equal subscriptions end up balanced. Members with overlapping subscriptions end up nearly balanced. */
#include "common/base/endian.h"
#include "storage-node/coordinator/group/assignor/assignors.h"
#include "storage-node/coordinator/group/base/java_hash_order.h"

#include <stdlib.h>

/* Limits the balancing rounds: where subscriptions overlap in chains, the last moves gain little. */
#define ROUNDS_MAX 16

struct gain {
    int32_t topic;
    int32_t partition;
    int32_t next; /* the member's next gain; -1: none */
};

/* The subscribers of one topic, sorted by load. Those in [0, least_end) receive partitions and those in [most_start,
 * most_end) give them up. Within each range, all have the same load at the start of a pass. */
struct balance {
    const int32_t *sizes;
    int32_t count;
    int32_t *readers;
    int32_t least_end;
    int32_t least_size; /* the load of the receiving range before the current pass */
    int32_t least_next;
    int32_t most_start;
    int32_t most_end;
    int32_t most_size;
    int32_t most_next;
};

struct mixed {
    struct assign_group *group;
    int32_t *sizes;        /* by member: its load, the number of its partitions */
    int32_t *reader_count; /* by topic */
    int32_t **readers;     /* by topic: member indexes, ascending */
    int32_t *order;        /* topic indexes in the order of assignment */
    struct gain *gains;
    int32_t gain_count;
    int32_t gain_room;
    int32_t *gained;     /* by topic: the number of gains of the member in mixed_finish */
    int32_t *first_gain; /* by member; -1: none */
    int32_t *last_gain;
    struct balance balance;
    uint64_t *keys; /* scratch for sorting subscribers */
    /* One topic's partitions, grouped by owner. */
    int32_t *by_owner;
    int32_t *owner_start; /* by member: its range in `by_owner` */
    int32_t *owner_end;
};

/* --- the least and the most loaded subscribers --- */

static int key_compare(const void *left, const void *right)
{
    const uint64_t a = *(const uint64_t *)left;
    const uint64_t b = *(const uint64_t *)right;

    return (a > b) - (a < b);
}

/* Sorts the topic's subscribers by load. Returns the difference between the highest and the lowest load. */
static int32_t balance_begin(struct mixed *mixed, int32_t topic)
{
    struct balance *balance = &mixed->balance;
    const int32_t count = mixed->reader_count[topic];

    for (int32_t i = 0; i < count; i++) {
        const int32_t member = mixed->readers[topic][i];

        mixed->keys[i] = (uint64_t)mixed->sizes[member] << 32 | (uint32_t)member;
    }
    qsort(mixed->keys, (size_t)count, sizeof(*mixed->keys), key_compare);
    for (int32_t i = 0; i < count; i++) {
        balance->readers[i] = (int32_t)(uint32_t)mixed->keys[i];
    }
    balance->count = count;
    balance->least_end = 0;
    balance->least_size = mixed->sizes[balance->readers[0]] - 1;
    balance->least_next = 0;
    balance->most_start = count;
    balance->most_end = count;
    balance->most_size = mixed->sizes[balance->readers[count - 1]] + 1;
    balance->most_next = count - 1;
    return balance->most_size - balance->least_size - 2;
}

/* The member that receives the next partition. */
static int32_t balance_least(struct balance *balance)
{
    if (balance->least_next >= balance->least_end) {
        balance->least_size++;
        while (balance->least_end < balance->count &&
               balance->sizes[balance->readers[balance->least_end]] == balance->least_size) {
            balance->least_end++;
        }
        balance->least_next = 0;
    }
    return balance->readers[balance->least_next++];
}

/* The member that gives up the next partition; -1 if no candidate remains. */
static int32_t balance_most(struct balance *balance)
{
    if (balance->most_next < balance->most_start) {
        if (balance->most_end <= balance->most_start && balance->most_start > 0) {
            balance->most_size = balance->sizes[balance->readers[balance->most_start - 1]];
        } else {
            balance->most_size--;
        }
        while (balance->most_start > 0 &&
               balance->sizes[balance->readers[balance->most_start - 1]] == balance->most_size) {
            balance->most_start--;
        }
        balance->most_next = balance->most_end - 1;
    }
    return balance->most_next < 0 ? -1 : balance->readers[balance->most_next--];
}

/* Excludes the member that balance_most returned last, which has no partition of the topic to give. */
static void balance_exclude(struct balance *balance)
{
    const int32_t member = balance->readers[balance->most_next + 1];

    balance->readers[balance->most_next + 1] = balance->readers[balance->most_end - 1];
    balance->readers[--balance->most_end] = member;
}

static bool balance_is_even(const struct balance *balance)
{
    return balance->most_size - balance->least_size <= 1;
}

/* --- moves --- */

static void mixed_give(struct mixed *mixed, int32_t topic, int32_t partition, int32_t member)
{
    int32_t *owner = &mixed->group->topics[topic].owner[partition];
    const int32_t number = mixed->gain_count++;

    if (number == mixed->gain_room) {
        struct gain *gains = arena_need(mixed->group->arena, (size_t)number * 2, sizeof(*gains));

        memcpy(gains, mixed->gains, (size_t)number * sizeof(*gains));
        mixed->gains = gains;
        mixed->gain_room = number * 2;
    }
    if (*owner >= 0) {
        mixed->group->members[*owner].changed = true;
        mixed->sizes[*owner]--;
    }
    *owner = member;
    mixed->sizes[member]++;
    mixed->group->members[member].changed = true;
    mixed->gains[number] = (struct gain){.topic = topic, .partition = partition, .next = -1};
    if (mixed->last_gain[member] >= 0) {
        mixed->gains[mixed->last_gain[member]].next = number;
    } else {
        mixed->first_gain[member] = number;
    }
    mixed->last_gain[member] = number;
}

/* Fills `by_owner` for the topic. */
static void mixed_sort_owners(struct mixed *mixed, int32_t topic)
{
    const struct assign_topic *row = &mixed->group->topics[topic];
    int32_t at = 0;

    for (int32_t i = 0; i < mixed->reader_count[topic]; i++) {
        mixed->owner_end[mixed->readers[topic][i]] = 0;
    }
    for (int32_t p = 0; p < row->partitions; p++) {
        mixed->owner_end[row->owner[p]]++;
    }
    for (int32_t i = 0; i < mixed->reader_count[topic]; i++) {
        const int32_t member = mixed->readers[topic][i];
        const int32_t count = mixed->owner_end[member];

        mixed->owner_start[member] = at;
        mixed->owner_end[member] = at;
        at += count;
    }
    for (int32_t p = 0; p < row->partitions; p++) {
        mixed->by_owner[mixed->owner_end[row->owner[p]]++] = p;
    }
}

/* The most loaded member that has a partition of the topic to give; -1 if there is none. */
static int32_t mixed_find_giver(struct mixed *mixed)
{
    int32_t member = balance_most(&mixed->balance);

    while (member >= 0 && mixed->owner_end[member] <= mixed->owner_start[member]) {
        balance_exclude(&mixed->balance);
        member = balance_most(&mixed->balance);
    }
    return member;
}

/* Returns whether any partition moved. */
static bool mixed_balance_topic(struct mixed *mixed, int32_t topic)
{
    bool moved = false;

    if (balance_begin(mixed, topic) <= 1) {
        return false;
    }
    mixed_sort_owners(mixed, topic);
    while (!balance_is_even(&mixed->balance)) {
        const int32_t giver = mixed_find_giver(mixed);
        int32_t taker;
        int32_t partition;

        if (giver < 0) {
            break;
        }
        partition = mixed->by_owner[--mixed->owner_end[giver]];
        taker = balance_least(&mixed->balance);
        if (balance_is_even(&mixed->balance)) {
            break;
        }
        mixed_give(mixed, topic, partition, taker);
        moved = true;
    }
    return moved;
}

static void mixed_balance(struct mixed *mixed)
{
    const int32_t count = mixed->group->topic_count;
    int32_t last = -1; /* the last topic with a move; reaching it again means that a whole round moved nothing */

    for (int32_t round = 0; round < ROUNDS_MAX; round++) {
        for (int32_t i = 0; i < count; i++) {
            if (mixed->reader_count[mixed->order[i]] < 2) {
                continue;
            }
            if (i == last) {
                return;
            }
            if (mixed_balance_topic(mixed, mixed->order[i]) || last < 0) {
                last = i;
            }
        }
    }
}

/* --- setup and result --- */

struct topic_rank {
    double load; /* partitions per subscriber */
    int32_t readers;
    struct uuid id;
    int32_t topic;
};

/* Topics with the most partitions per subscriber are assigned first, so that the others can even out the load. */
static int rank_compare(const void *left, const void *right)
{
    const struct topic_rank *a = left;
    const struct topic_rank *b = right;
    const int64_t high[2] = {load_i64(a->id.data), load_i64(b->id.data)};
    const int64_t low[2] = {load_i64(a->id.data + 8), load_i64(b->id.data + 8)};

    if (a->load > b->load || a->load < b->load) {
        return a->load > b->load ? -1 : 1;
    }
    if (a->readers != b->readers) {
        return a->readers - b->readers;
    }
    return high[0] != high[1] ? (high[0] > high[1]) - (high[0] < high[1]) : (low[0] > low[1]) - (low[0] < low[1]);
}

static void mixed_rank_topics(struct mixed *mixed)
{
    const int32_t count = mixed->group->topic_count;
    struct topic_rank *ranks = arena_need(mixed->group->arena, (size_t)count, sizeof(*ranks));

    for (int32_t i = 0; i < count; i++) {
        ranks[i] = (struct topic_rank){.load = (double)mixed->group->topics[i].partitions / mixed->reader_count[i],
                                       .readers = mixed->reader_count[i],
                                       .id = mixed->group->topics[i].id,
                                       .topic = i};
    }
    qsort(ranks, (size_t)count, sizeof(*ranks), rank_compare);
    mixed->order = arena_need(mixed->group->arena, (size_t)count, sizeof(*mixed->order));
    for (int32_t i = 0; i < count; i++) {
        mixed->order[i] = ranks[i].topic;
    }
}

static int32_t *need_numbers(const struct mixed *mixed, int32_t count)
{
    return arena_need(mixed->group->arena, (size_t)count, sizeof(int32_t));
}

static void mixed_find_readers(struct mixed *mixed)
{
    const struct assign_group *group = mixed->group;

    mixed->reader_count = need_numbers(mixed, group->topic_count);
    mixed->readers = arena_need(group->arena, (size_t)group->topic_count, sizeof(int32_t *));
    for (int32_t i = 0; i < group->member_count; i++) {
        for (int32_t k = 0; k < group->members[i].topic_count; k++) {
            mixed->reader_count[group->members[i].topics[k]]++;
        }
    }
    for (int32_t i = 0; i < group->topic_count; i++) {
        mixed->readers[i] = need_numbers(mixed, mixed->reader_count[i]);
        mixed->reader_count[i] = 0;
    }
    for (int32_t i = 0; i < group->member_count; i++) {
        for (int32_t k = 0; k < group->members[i].topic_count; k++) {
            const int32_t topic = group->members[i].topics[k];

            mixed->readers[topic][mixed->reader_count[topic]++] = i;
        }
    }
}

static void mixed_begin(struct mixed *mixed)
{
    const struct assign_group *group = mixed->group;
    int32_t most = 1;

    mixed_find_readers(mixed);
    mixed_rank_topics(mixed);
    mixed->sizes = need_numbers(mixed, group->member_count);
    mixed->gained = need_numbers(mixed, group->topic_count);
    mixed->first_gain = need_numbers(mixed, group->member_count);
    mixed->last_gain = need_numbers(mixed, group->member_count);
    mixed->owner_start = need_numbers(mixed, group->member_count);
    mixed->owner_end = need_numbers(mixed, group->member_count);
    mixed->keys = arena_need(group->arena, (size_t)group->member_count, sizeof(*mixed->keys));
    mixed->balance.readers = need_numbers(mixed, group->member_count);
    mixed->balance.sizes = mixed->sizes;
    for (int32_t i = 0; i < group->member_count; i++) {
        mixed->first_gain[i] = -1;
        mixed->last_gain[i] = -1;
        for (int32_t k = 0; k < group->members[i].share_count; k++) {
            mixed->sizes[i] += group->members[i].shares[k].count;
        }
    }
    for (int32_t i = 0; i < group->topic_count; i++) {
        most = group->topics[i].partitions > most ? group->topics[i].partitions : most;
    }
    mixed->by_owner = need_numbers(mixed, most);
    mixed->gain_room = most;
    mixed->gains = arena_need(group->arena, (size_t)most, sizeof(*mixed->gains));
}

/* Reduces a share to the partitions that member `number` still owns. Kafka's set never shrinks, so its bucket count is
 * that for the previous partitions plus all gains. */
static void share_keep(const struct mixed *mixed, struct assign_share *share, int32_t number)
{
    int32_t *owner = mixed->group->topics[share->topic].owner;
    const int32_t count = share->count;

    share->places = java_buckets(share->places, (uint32_t)(count + mixed->gained[share->topic]));
    share->count = 0;
    for (int32_t i = 0; i < count; i++) {
        const int32_t partition = share->partitions[i];

        if (owner[partition] == number) {
            owner[partition] = -1; /* so that a partition that was lost and regained is not added twice */
            share->partitions[share->count++] = partition;
        }
    }
}

static void member_drop_empty(struct assign_member *member)
{
    int32_t kept = 0;

    for (int32_t i = 0; i < member->share_count; i++) {
        if (member->shares[i].count > 0) {
            member->shares[kept++] = member->shares[i];
        }
    }
    member->share_count = kept;
}

/* Applies the moves to the shares of member `number`. */
static void mixed_finish(const struct mixed *mixed, int32_t number)
{
    const struct assign_group *group = mixed->group;
    struct assign_member *member = &group->members[number];
    int32_t gains = 0;

    for (int32_t i = mixed->first_gain[number]; i >= 0; i = mixed->gains[i].next) {
        mixed->gained[mixed->gains[i].topic]++;
        gains++;
    }
    assign_member_own(group, member, gains);
    for (int32_t i = 0; i < member->share_count; i++) {
        share_keep(mixed, &member->shares[i], number);
    }
    for (int32_t i = mixed->first_gain[number]; i >= 0; i = mixed->gains[i].next) {
        const struct gain *gain = &mixed->gains[i];
        const struct assign_topic *topic = &group->topics[gain->topic];
        const int32_t readers = mixed->reader_count[gain->topic];

        if (topic->owner[gain->partition] == number) {
            topic->owner[gain->partition] = -1;
            assign_member_add(group, member, gain->topic, &gain->partition, 1,
                              java_buckets((uint32_t)((topic->partitions + readers - 1) / readers) * 4 / 3 + 1,
                                           (uint32_t)mixed->gained[gain->topic]));
        }
    }
    for (int32_t i = mixed->first_gain[number]; i >= 0; i = mixed->gains[i].next) {
        mixed->gained[mixed->gains[i].topic] = 0;
    }
    member_drop_empty(member);
    assign_member_finish(group, member);
}

void assign_uniform_mixed(struct assign_group *group)
{
    struct mixed mixed = {.group = group};

    mixed_begin(&mixed);
    for (int32_t i = 0; i < group->topic_count; i++) {
        const int32_t topic = mixed.order[i];
        bool begun = false;

        for (int32_t p = 0; p < group->topics[topic].partitions; p++) {
            if (group->topics[topic].owner[p] >= 0) {
                continue;
            }
            if (!begun) {
                (void)balance_begin(&mixed, topic);
                begun = true;
            }
            mixed_give(&mixed, topic, p, balance_least(&mixed.balance));
        }
    }
    mixed_balance(&mixed);
    for (int32_t i = 0; i < group->member_count; i++) {
        if (group->members[i].changed) {
            mixed_finish(&mixed, i);
        }
    }
}
