/* See deal.h. The assignor writes into what it is given, so each run begins with a copy. */
#include "tests/bench/deal.h"

#include "common/base/memory.h"
#include "storage-node/coordinator/group/assignor/assignors.h"

#include <stdio.h>

#define ID_SIZE 16

struct deal {
    struct arena arena;
    int32_t count;
    struct assign_member *members; /* as they are at first */
    struct assign_share *shares;
    int32_t *owner;
    int32_t *partitions;
    char (*ids)[ID_SIZE];
};

static const int32_t first_topic = 0;

struct deal *deal_create(int32_t members, bool settled)
{
    const size_t count = (size_t)members;
    struct deal *deal = memory_alloc_zero(1, sizeof(*deal));

    deal->count = members;
    arena_init(&deal->arena, 1u << 30);
    deal->members = memory_alloc_zero(count, sizeof(*deal->members));
    deal->shares = memory_alloc_zero(count, sizeof(*deal->shares));
    deal->owner = memory_alloc_zero(count, sizeof(*deal->owner));
    deal->partitions = memory_alloc_zero(count, sizeof(*deal->partitions));
    deal->ids = memory_alloc_zero(count, sizeof(*deal->ids));
    for (int32_t i = 0; i < members; i++) {
        const bool has = settled && i + 1 < members;

        (void)snprintf(deal->ids[i], ID_SIZE, "m%08d", i);
        deal->partitions[i] = i;
        deal->owner[i] = has ? i : -1;
        deal->shares[i] = (struct assign_share){.count = 1, .partitions = &deal->partitions[i]};
        deal->members[i] = (struct assign_member){.id = string_of(deal->ids[i]),
                                                  .topic_count = 1,
                                                  .topics = &first_topic,
                                                  .had = has,
                                                  .share_count = has,
                                                  .shares = has ? &deal->shares[i] : NULL};
    }
    return deal;
}

int32_t deal_run(struct deal *deal)
{
    const size_t count = (size_t)deal->count;
    struct assign_group group = {.arena = &deal->arena, .topic_count = 1, .member_count = deal->count, .alike = true};
    int32_t changed = 0;

    arena_reset(&deal->arena);
    group.topics = arena_need(&deal->arena, 1, sizeof(*group.topics));
    group.members = arena_need(&deal->arena, count, sizeof(*group.members));
    *group.topics = (struct assign_topic){.partitions = deal->count, .owner = deal->owner};
    memcpy(group.members, deal->members, count * sizeof(*group.members));
    assign_uniform(&group);
    for (int32_t i = 0; i < deal->count; i++) {
        changed += group.members[i].changed;
    }
    return changed;
}

void deal_destroy(struct deal *deal)
{
    arena_deinit(&deal->arena);
    memory_free(deal->members);
    memory_free(deal->shares);
    memory_free(deal->owner);
    memory_free(deal->partitions);
    memory_free(deal->ids);
    memory_free(deal);
}
