/* See roster.h. */
#include "tests/sim/groups/roster.h"

#include <inttypes.h>
#include <string.h>

void roster_init(struct roster *roster, struct ledger *ledger, unsigned members)
{
    *roster = (struct roster){.world = ledger->world, .ledger = ledger, .member_count = members};
    for (int i = 0; i < LEDGER_PARTITIONS_MAX; i++) {
        roster->partitions[i] = (struct roster_partition){.committed = -1, .open = INT64_MAX, .most = -1};
    }
}

void roster_settle(struct roster *roster, unsigned member, const struct roster_identity *identity, uint32_t owned)
{
    struct roster_member *row = &roster->members[member];
    const int32_t generation = identity->generation;

    row->settled = *identity;
    row->owned = owned;
    row->heard_ns = sim_now_ns(roster->world);
    roster->generations += generation > roster->generation ? 1 : 0;
    roster->generation = generation > roster->generation ? generation : roster->generation;
    for (int i = 0; i < LEDGER_PARTITIONS_MAX && generation >= 0 && generation < ROSTER_GENERATIONS_MAX; i++) {
        uint8_t *owner = &roster->owners[generation][i];

        if ((owned >> i & 1) == 0 || roster->ledger->rot) {
            continue;
        }
        if (*owner != 0 && *owner != member + 1) {
            sim_fail(roster->world, "in generation %d of the group both member-%u and member-%u own partition %d",
                     generation, *owner, member + 1, i);
            return;
        }
        *owner = (uint8_t)(member + 1);
    }
}

bool roster_fenced(const struct roster *roster, unsigned member, const struct roster_identity *identity)
{
    const struct roster_member *row = &roster->members[member];

    return !roster->ledger->rot &&
           (identity->generation < roster->generation ||
            (row->fixed && identity->generation == row->settled.generation &&
             strcmp(identity->member_id, row->settled.member_id) != 0));
}

int64_t roster_floor(const struct roster *roster, int32_t partition)
{
    const struct roster_partition *row = &roster->partitions[partition];
    const int64_t floor = row->open < row->committed ? row->open : row->committed;

    return floor < 0 && roster->first_added > 0 && partition >= roster->first_added ? 0 : floor;
}

void roster_fetched(struct roster *roster, int32_t partition, int64_t floor, int64_t offset)
{
    const struct roster_partition *row = &roster->partitions[partition];
    const struct ledger_topic *topic = ledger_find_name(roster->ledger, ROSTER_TOPIC);

    roster->fetched++;
    if (roster->ledger->rot) {
        return;
    }
    if (offset < floor) {
        sim_fail(roster->world, "the group had committed offset %" PRId64 " of %s-%d, and is told %" PRId64 " now",
                 floor, ROSTER_TOPIC, partition, offset);
    } else if (offset > row->most && !(offset == 0 && partition > 0 && topic->partitions_requested > 0)) {
        sim_fail(roster->world, "the group is told that it committed offset %" PRId64 " of %s-%d; it read to %" PRId64,
                 offset, ROSTER_TOPIC, partition, row->most);
    }
}

void roster_try(struct roster *roster, int32_t partition, int64_t offset)
{
    struct roster_partition *row = &roster->partitions[partition];

    row->most = offset > row->most ? offset : row->most;
}

void roster_committed(struct roster *roster, int32_t partition, int32_t generation, int64_t offset)
{
    struct roster_partition *row = &roster->partitions[partition];

    if (roster->first_added == 0) {
        roster->first_added = ledger_partitions_max(ledger_find_name(roster->ledger, ROSTER_TOPIC));
    }
    row->committed = offset;
    row->generation = generation;
    /* What an older generation has on its way is refused by now. */
    if (row->open_generation < generation) {
        row->open = INT64_MAX;
    }
    roster->commits++;
}

void roster_unanswered(struct roster *roster, int32_t partition, int32_t generation, int64_t offset)
{
    struct roster_partition *row = &roster->partitions[partition];

    if (generation < row->generation) {
        return;
    }
    row->open = offset < row->open ? offset : row->open;
    row->open_generation = generation > row->open_generation ? generation : row->open_generation;
}

void roster_rest(struct roster *roster)
{
    roster->calm_ns = sim_now_ns(roster->world);
}

bool roster_converged(void *context)
{
    const struct roster *roster = context;
    const struct ledger_topic *topic = ledger_find_name(roster->ledger, ROSTER_TOPIC);
    uint32_t owned = 0;

    for (unsigned i = 0; i < roster->member_count; i++) {
        const struct roster_member *member = &roster->members[i];

        if (member->heard_ns <= roster->calm_ns || member->settled.generation != roster->generation) {
            return false;
        }
        owned |= member->owned;
    }
    return topic != NULL && owned == (UINT32_C(1) << topic->partition_count) - 1;
}
