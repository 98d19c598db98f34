/* See claims.h. */
#include "tests/sim/groups/claims.h"

#include "common/base/assert.h"
#include "tests/sim/situations.h"

#include <inttypes.h>
#include <string.h>

SITUATIONS("partition changes its proven owner", "fetched offset checked within a claim",
           "group starts at the beginning of an added partition");

int64_t claims_next_offset(struct claims *claims, int topic, int32_t partition)
{
    return ++claims->partitions[topic][partition].sent;
}

int64_t claims_floor(const struct claims *claims, int topic, int32_t partition)
{
    const struct claimed_partition *row = &claims->partitions[topic][partition];
    const bool added = claims->first_added[topic] > 0 && partition >= claims->first_added[topic];
    int64_t floor = row->acknowledged > 0 ? row->acknowledged : (added ? 0 : -1);

    for (int i = 0; i < row->open_count; i++) {
        floor = row->open[i].offset < floor ? row->open[i].offset : floor;
    }
    return floor;
}

void claims_open(struct claims *claims, const struct claimant *claimant, int topic, int32_t partition, int64_t offset)
{
    struct claimed_partition *row = &claims->partitions[topic][partition];

    for (int i = 0; i < row->open_count; i++) {
        if (row->open[i].serial == claimant->serial) {
            return;
        }
    }
    ASSERT(row->open_count < CLAIMS_OPEN_MAX);
    row->open[row->open_count++] = (struct open_commit){claimant->serial, offset};
}

/* C1 and C2. */
static void claims_check_owner(struct claims *claims, const struct claimant *claimant, int topic, int32_t partition)
{
    struct claimed_partition *row = &claims->partitions[topic][partition];
    const struct claim *claim = &claimant->claims[topic][partition];
    const char *name = claims->ledger->topics[topic].name;
    struct sim_world *world = claims->ledger->world;

    if (claimant->left) {
        sim_fail(world, "member %s commits %s-%d after it has left its group", claimant->id, name, partition);
    } else if (row->serial != claimant->serial && claim->since_ns < row->proven_ns &&
               row->since_ns < claim->proven_ns) {
        sim_fail(world, "members %s and %s own and commit %s-%d at the same time", claimant->id, row->owner, name,
                 partition);
    } else if (claim->proven_ns > row->proven_ns) {
        if (row->serial != claimant->serial && row->serial != 0) {
            sim_reached(world, "partition changes its proven owner");
        }
        memcpy(row->owner, claimant->id, sizeof(row->owner));
        row->serial = claimant->serial;
        row->since_ns = claim->since_ns;
        row->proven_ns = claim->proven_ns;
    }
}

/* C3 and C4. No commit has the offset 0, and no records are deleted from the topic that grows. */
static void claims_check_fetched(const struct claims *claims, const struct claim *claim, int topic, int32_t partition)
{
    const struct ledger_topic *known = &claims->ledger->topics[topic];

    if (!claim->fetched || known->deleting) {
        return;
    }
    sim_reached(claims->ledger->world, "fetched offset checked within a claim");
    if (claim->floor == 0) {
        sim_reached(claims->ledger->world, "group starts at the beginning of an added partition");
    }
    if (claim->offset == 0 && (partition == 0 || known->partitions_requested == 0)) {
        sim_fail(claims->ledger->world, "the group starts at the beginning of %s-%d, which was not added", known->name,
                 partition);
    } else if (claim->floor == 0 && claim->offset < 0) {
        sim_fail(claims->ledger->world, "the group has no offset in %s-%d, which was added while it read the topic",
                 known->name, partition);
    } else if (claim->offset < claim->floor || claim->offset > claims->partitions[topic][partition].sent) {
        sim_fail(claims->ledger->world, "the group had committed offset %" PRId64 " of %s-%d; its owner got %" PRId64,
                 claim->floor, known->name, partition, claim->offset);
    }
}

void claims_accepted(struct claims *claims, struct claimant *claimant, int topic, int32_t partition, int64_t offset,
                     uint64_t sent_ns)
{
    struct claimed_partition *row = &claims->partitions[topic][partition];
    struct claim *claim = &claimant->claims[topic][partition];
    int kept = 0;

    claim->proven_ns = sent_ns;
    if (!claims->ledger->rot) {
        claims_check_owner(claims, claimant, topic, partition);
        claims_check_fetched(claims, claim, topic, partition);
    }
    claim->fetched = false;
    if (claims->first_added[topic] == 0) {
        claims->first_added[topic] = ledger_partitions_max(&claims->ledger->topics[topic]);
    }
    row->acknowledged = offset > row->acknowledged ? offset : row->acknowledged;
    for (int i = 0; i < row->open_count; i++) {
        if (row->open[i].serial == claimant->serial || row->open[i].offset > offset) {
            row->open[kept++] = row->open[i];
        }
    }
    row->open_count = kept;
}
