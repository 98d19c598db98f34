/* See holders.h. */
#include "storage-node/tier/cache/holders.h"

#include "common/base/assert.h"
#include "common/base/memory.h"
#include "common/base/threshold.h"

/* How long a reader may leave a chunk alone while it waits for another, before the chunk counts as given up. */
#define PATIENCE_MIN_NS (2 * NS_PER_SECOND)
#define PATIENCE_MAX_NS ((uint64_t)THRESHOLD("tier.cache_patience_ms", 120000, 2000, 4000) * NS_PER_MS)
/* Of a longer time between two requests only this counts as a stall: a slow reader was not waiting meanwhile. */
#define STALL_STEP_MAX_NS (PATIENCE_MIN_NS / 2)

void holders_init(struct holders *holders)
{
    holders->held_bytes = 0;
    fair_limit_init(&holders->users);
    fair_limit_init(&holders->turns);
    map_init(&holders->all);
    list_init(&holders->passed);
}

void holders_deinit(struct holders *holders)
{
    ASSERT(holders->all.count == 0 && holders->held_bytes == 0);
    ASSERT(holders->users.used == 0 && holders->turns.used == 0);
    fair_limit_deinit(&holders->users);
    fair_limit_deinit(&holders->turns);
    map_deinit(&holders->all);
}

static uint64_t owner_hash(struct read_owner owner)
{
    return hash_u64(owner.user + owner.reader);
}

static bool holder_is(const void *value, const void *key)
{
    const struct holder *holder = value;
    const struct read_owner *owner = key;

    return holder->owner.user == owner->user && holder->owner.reader == owner->reader;
}

struct holder *holders_find(const struct holders *holders, struct read_owner owner)
{
    return map_find(&holders->all, owner_hash(owner), holder_is, &owner);
}

static struct holder *holders_find_or_add(struct holders *holders, struct read_owner owner)
{
    struct holder *holder = holders_find(holders, owner);

    if (holder == NULL) {
        holder = memory_alloc(sizeof(*holder));
        *holder = (struct holder){.owner = owner, .patience_ns = PATIENCE_MIN_NS};
        list_init(&holder->queued);
        list_init(&holder->held);
        list_init(&holder->turn);
        map_insert(&holders->all, owner_hash(owner), holder);
    }
    return holder;
}

/* --- turns --- */

/* Afterwards the holder waits for a turn if and only if it has queued claims. */
static void holder_update_turn(struct holders *holders, struct holder *holder)
{
    if (holder->passed) {
        holder->passed = false;
        list_remove(&holder->turn);
    }
    if (list_empty(&holder->turn) && !list_empty(&holder->queued)) {
        fair_limit_add(&holders->turns, holder->owner.user, 1, &holder->turn);
    } else if (!list_empty(&holder->turn) && list_empty(&holder->queued)) {
        fair_limit_remove(&holders->turns, holder->owner.user, 1, &holder->turn);
    }
}

struct holder *holders_next_turn(struct holders *holders)
{
    struct list *turn = fair_limit_dequeue(&holders->turns);

    if (turn == NULL) {
        return NULL;
    }
    struct holder *holder = LIST_ENTRY(turn, struct holder, turn);

    ASSERT(!list_empty(&holder->queued));
    holder->passed = true;
    list_append(&holders->passed, turn);
    return holder;
}

void holders_end_turns(struct holders *holders)
{
    while (!list_empty(&holders->passed)) {
        holder_update_turn(holders, LIST_ENTRY(holders->passed.next, struct holder, turn));
    }
}

/* --- claims --- */

static void claim_leave(struct holders *holders, struct claim *claim)
{
    struct holder *holder = claim->holder;

    holder->claims--;
    list_remove(&claim->link);
    if (claim->state == CLAIM_QUEUED) {
        holder_update_turn(holders, holder);
    } else if (claim->state != CLAIM_AHEAD) {
        ASSERT(holder->held_count > 0 && holder->held_bytes >= claim->size);
        holder->loads -= claim->state == CLAIM_LOADING ? 1 : 0;
        holder->held_count--;
        holder->held_bytes -= claim->size;
        holders->held_bytes -= claim->size;
        fair_limit_remove(&holders->users, holder->owner.user, 1, NULL);
    }
}

static void claim_enter(struct holders *holders, struct claim *claim)
{
    struct holder *holder = claim->holder;

    holder->claims++;
    list_init(&claim->link);
    if (claim->state == CLAIM_QUEUED) {
        list_append(&holder->queued, &claim->link);
        holder_update_turn(holders, holder);
    } else if (claim->state != CLAIM_AHEAD) {
        list_append(&holder->held, &claim->link);
        holder->loads += claim->state == CLAIM_LOADING ? 1 : 0;
        holder->held_count++;
        holder->held_bytes += claim->size;
        holders->held_bytes += claim->size;
        fair_limit_add(&holders->users, holder->owner.user, 1, NULL);
    }
}

void holders_set_claim(struct holders *holders, struct claim *claim, struct read_owner owner, enum claim_state state)
{
    struct holder *former = claim->holder;
    struct holder *holder = state != CLAIM_NONE ? holders_find_or_add(holders, owner) : NULL;

    if (holder == former && state == claim->state) {
        return;
    }
    if (former != NULL) {
        claim_leave(holders, claim);
    }
    claim->holder = holder;
    claim->state = state;
    if (holder != NULL) {
        claim_enter(holders, claim);
    }
    if (former != NULL && former->claims == 0) {
        const bool removed = map_remove(&holders->all, owner_hash(former->owner), former);

        ASSERT(removed && list_empty(&former->turn) && list_empty(&former->held));
        memory_free(former);
    }
}

/* --- stalls --- */

void holder_note_progress(struct holder *holder)
{
    holder->asked_ns = 0;
    holder->stalled_ns = 0;
}

bool holder_note_stall(struct holder *holder, uint64_t now_ns)
{
    const uint64_t step_ns = holder->asked_ns > 0 ? now_ns - holder->asked_ns : 0;

    holder->asked_ns = now_ns;
    holder->stalled_ns += step_ns < STALL_STEP_MAX_NS ? step_ns : STALL_STEP_MAX_NS;
    return holder->loads == 0 && holder->stalled_ns >= holder->patience_ns;
}

void holder_note_given_up(struct holder *holder, uint64_t chunk, uint64_t used_ns)
{
    /* An earlier one is remembered for as long as its return could teach something. */
    if (holder->given_up == 0 || holder->given_up_used_ns + PATIENCE_MAX_NS < used_ns) {
        holder->given_up = chunk;
        holder->given_up_used_ns = used_ns;
    }
}

/* Some clients leave a partition out of their fetches until the application has taken its buffered records. */
void holder_note_request(struct holder *holder, uint64_t chunk, uint64_t now_ns)
{
    if (holder->given_up == chunk) {
        const uint64_t wanted_ns = holder->patience_ns + (2 * (now_ns - holder->given_up_used_ns));

        holder->patience_ns = wanted_ns < PATIENCE_MAX_NS ? wanted_ns : PATIENCE_MAX_NS;
        holder->given_up = 0;
    }
}
