/* Confirms a coordinator's leadership for reads, in rounds. Either of two proofs completes a round, and each must have
 * begun after the round's waiters came:
 *
 *   1. A no-op marker is committed. Every replica that the controller may elect has then fetched from this leader.
 *   2. The controller commits an ISR proposal, which it accepts from the current leader only. It is asked when the
 *      marker fails or takes long, so that reads still work with a full disk, too few in-sync replicas or a stalled
 *      follower. */
#include "common/wire/error.h"
#include "storage-node/coordinator/runtime/coordinator_private.h"

/* How long a round waits for its marker alone. */
#define MARKER_WAIT_NS (500 * NS_PER_MS)
/* The polling interval for the controller's response. It also limits the rate of proposals. */
#define POLL_NS (20 * NS_PER_MS)
#define ROUND_TIMEOUT_NS (3 * NS_PER_SECOND)

static void complete_all(struct list *waits, int16_t error)
{
    struct list *link;

    while ((link = list_take_first(waits)) != NULL) {
        struct confirm_wait *wait = LIST_ENTRY(link, struct confirm_wait, link);

        wait->done(wait, error);
    }
}

static void marker_done(void *context, int16_t error);

/* Markers are committed in order, so a second one would not be faster while the first is in flight. */
static void round_write(struct coordinator *coordinator)
{
    struct confirmation *confirmation = &coordinator->confirmation;

    if (!confirmation->writing) {
        confirmation->writing = true;
        confirmation->written = true;
        coordinator_write_noop(coordinator, marker_done, coordinator);
    }
}

static void round_begin(struct coordinator *coordinator)
{
    struct confirmation *confirmation = &coordinator->confirmation;
    const struct followers *followers = coordinator->partition->followers;
    struct env *env = coordinator->set->env;

    list_move_all(&confirmation->round, &confirmation->next);
    confirmation->deadline_ns = env_now_ns(env) + ROUND_TIMEOUT_NS;
    /* Without followers no proposal has been made in the current partition epoch. */
    confirmation->accepted_epoch = followers != NULL ? followers_next_accepted_epoch(followers)
                                                     : coordinator->partition->role.partition_epoch + 1;
    confirmation->written = false;
    env_timer_start(env, &confirmation->timer, MARKER_WAIT_NS);
    round_write(coordinator);
}

/* The waiters are called last, because they may ask for another confirmation. */
static void round_end(struct coordinator *coordinator, int16_t error)
{
    struct confirmation *confirmation = &coordinator->confirmation;
    struct list waits;

    list_init(&waits);
    list_move_all(&waits, &confirmation->round);
    env_timer_stop(coordinator->set->env, &confirmation->timer);
    if (!list_empty(&confirmation->next)) {
        round_begin(coordinator);
    }
    complete_all(&waits, error);
}

static void marker_done(void *context, int16_t error)
{
    struct coordinator *coordinator = context;
    struct confirmation *confirmation = &coordinator->confirmation;

    confirmation->writing = false;
    if (list_empty(&confirmation->round)) {
        return;
    }
    if (!confirmation->written) {
        round_write(coordinator); /* that was the marker of an earlier round */
    } else if (error == ERROR_NONE || error == ERROR_NOT_COORDINATOR) {
        round_end(coordinator, error);
    } else {
        env_timer_start(coordinator->set->env, &confirmation->timer, 0);
    }
}

static void round_ask_controller(void *context)
{
    struct coordinator *coordinator = context;
    struct confirmation *confirmation = &coordinator->confirmation;
    struct partition *partition = coordinator->partition;
    struct env *env = coordinator->set->env;

    if (partition->followers != NULL && partition->followers->accepted_epoch >= confirmation->accepted_epoch &&
        !partition_awaits_tail(partition)) {
        round_end(coordinator, ERROR_NONE);
        return;
    }
    if (env_now_ns(env) >= confirmation->deadline_ns) {
        round_end(coordinator, ERROR_COORDINATOR_NOT_AVAILABLE);
        return;
    }
    env_timer_start(env, &confirmation->timer, POLL_NS);
    if (partition->followers != NULL && !partition->set->unregistered) {
        partition->followers->repeat = true;
        if (partition_review_isr(partition)) {
            replica_set_activate(partition);
        }
    }
}

void coordinator_confirm(struct coordinator *coordinator, struct confirm_wait *wait)
{
    struct confirmation *confirmation = &coordinator->confirmation;

    /* Another node can take over from a sole replica only by copying its log, which this node would know of. */
    if (coordinator->partition->role.replica_count <= 1) {
        wait->done(wait, ERROR_NONE);
        return;
    }
    list_init(&wait->link);
    list_append(&confirmation->next, &wait->link);
    if (list_empty(&confirmation->round)) {
        round_begin(coordinator);
    }
}

void coordinator_confirm_init(struct coordinator *coordinator)
{
    struct confirmation *confirmation = &coordinator->confirmation;

    list_init(&confirmation->round);
    list_init(&confirmation->next);
    env_timer_init(&confirmation->timer, round_ask_controller, coordinator);
}

void coordinator_confirm_end(struct coordinator *coordinator)
{
    struct confirmation *confirmation = &coordinator->confirmation;

    list_move_all(&confirmation->round, &confirmation->next);
    round_end(coordinator, ERROR_NOT_COORDINATOR);
}
