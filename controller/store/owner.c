/* See owner.h. Checks of the store alternate with commits:
 *
 *     check the inherited claim --> commit a new one --> store and check it --> confirm the nodes
 *                                         ^------------- after a period ------------' */
#include "controller/store/owner.h"

#include "common/base/assert.h"
#include "common/base/integers.h"
#include "common/base/memory.h"
#include "common/config/cluster/topic_config.h"
#include "common/metadata/restore.h"
#include "common/store/task.h"
#include "common/tier/stored.h"
#include "common/trace/trace.h"
#include "controller/machine/machine.h"
#include "controller/store/owner_check.h"

#include <stdio.h>

#define OWNER_TICK_NS (100 * NS_PER_MS)
#define ADDRESS_SIZE (NET_HOST_MAX + 32)

struct store_owner {
    struct machine *machine;
    struct store *store;
    struct uuid cluster_id;
    uint64_t period_ns;
    uint64_t silence_ns; /* without a claim for so long, a cluster counts as stopped */
    uint64_t created_ns;
    struct env_timer timer;
    struct env_timer address_timer;
    uint32_t failures; /* in a row */

    struct store_task task;
    struct owner_check check;
    struct machine_write write;
    bool writing;

    /* Since the controller last became active. */
    struct owner_term {
        uint64_t number;
        uint64_t trusted_ns; /* only a check that begins after this time allows a new claim */
        uint64_t check_ns;   /* when the last check began; 0: there was none */
        uint64_t due_ns;     /* of the next claim, or check */
        struct store_claim drawn;    /* the last claim that it has proposed */
        int64_t drawn_offset;        /* of the committed metadata at that time */
        struct store_claim verified; /* the last that had no rival */
        bool confirmed;
        bool proven; /* it was confirmed at some time */
        struct store_claim watched; /* a guest's: the newest claim in the store, ... */
        uint64_t watched_ns;        /* ... and since when; 0: it has not looked */
        bool watched_on_request;    /* the last look began after the operator's request */
        uint64_t takeover_ns;       /* when the former owner must have stopped writing; 0: not known yet */
        char error[STORE_PROBLEM_MAX];
    } term;

    void (*stopped)(void *context);
    void *stopped_context;
};

/* One change of the metadata. */
struct owner_step {
    struct store_owner *owner;
    struct decision decision;
    struct tier_ownership next;
};

static uint64_t owner_now(const struct store_owner *owner)
{
    return env_now_ns(owner->machine->env);
}

static bool claims_equal(struct store_claim a, struct store_claim b)
{
    return a.number == b.number && a.nonce == b.nonce;
}

static void owner_rest(struct store_owner *owner, uint64_t pause_ns)
{
    if (owner->stopped != NULL) {
        owner->stopped(owner->stopped_context);
    } else {
        env_timer_start(owner->machine->env, &owner->timer, pause_ns);
    }
}

/* --- what the metadata shows --- */

static struct string member_address(const struct quorum_member *member, char text[ADDRESS_SIZE])
{
    (void)snprintf(text, ADDRESS_SIZE, " %d@%s:%u ", member->id, member->host, member->port);
    return string_of(text);
}

/* No claim can expose a copy that starts while the original is stopped. Its addresses usually do. Controllers with
 * new ids have joined the running quorum, so theirs show nothing. */
static bool owner_has_moved(const struct store_owner *owner)
{
    const struct quorum_members *members = machine_members(owner->machine);
    const struct string recorded = tier_owner_addresses(owner->machine->image);
    char text[ADDRESS_SIZE];
    bool known = false;

    for (int i = 0; i < members->count && recorded.data != NULL; i++) {
        struct quorum_member member = members->list[i];

        if (!quorum_locate(owner->machine->quorum, &member)) {
            continue;
        }
        const struct string address = member_address(&member, text);

        if (memmem(recorded.data, recorded.size, address.data, address.size) != NULL) {
            return false;
        }
        known |= memmem(recorded.data, recorded.size, text, strcspn(text, "@") + 1) != NULL;
    }
    return known;
}

static struct string owner_addresses(const struct store_owner *owner, struct arena *arena)
{
    const struct quorum_members *members = machine_members(owner->machine);
    struct string addresses = STRING("");
    char text[ADDRESS_SIZE];

    for (int i = 0; i < members->count; i++) {
        struct quorum_member member = members->list[i];

        (void)quorum_locate(owner->machine->quorum, &member);
        addresses = arena_format(arena, "%s%s", addresses.data, member_address(&member, text).data);
    }
    return addresses;
}

static void addresses_committed(struct machine_write *write, enum status status)
{
    (void)status; /* the next tick compares again */
    memory_free(write);
}

/* Records each move while another controller still has its recorded address, so a quorum that never stops stays the
 * owner. The next claim would be too late: it waits after a controller's start, and while the store is down. */
static void owner_follow_addresses(void *context)
{
    struct store_owner *owner = context;
    struct machine *machine = owner->machine;
    const struct string recorded = tier_owner_addresses(machine_newest(machine));
    struct record_list records;
    struct decision decision;
    struct arena arena;

    env_timer_start(machine->env, &owner->address_timer, OWNER_TICK_NS);
    arena_init(&arena, SIZE_MAX / 2);
    if (machine_is_active(machine) && recorded.data != NULL && !owner_has_moved(owner) &&
        !string_equal(recorded, owner_addresses(owner, &arena))) {
        struct machine_write *write = memory_alloc_zero(1, sizeof(*write));

        write->done = addresses_committed;
        machine_begin(machine, &arena, &records, &decision);
        tier_owner_addresses_store(&records, decision.image, owner_addresses(owner, &arena));
        machine_propose(machine, &decision, write);
    }
    arena_deinit(&arena);
}

bool store_grace_has_passed(const struct decision *decision, int64_t since_ms)
{
    const struct topic_config_sources sources = {
        .image = decision->image, .config = decision->config, .broker_id = -1, .topic = STRING("")};

    return decision->now_ms - topic_config_undelete_ms(&sources) >= since_ms;
}

static bool nodes_await_confirmation(const struct image *image, const struct tier_ownership *ownership)
{
    bool waiting = false;

    for (size_t i = 0; i < image_broker_count(image); i++) {
        waiting |= image_broker_at(image, i)->epoch > ownership->confirmed_offset;
    }
    return waiting && ownership->role == TIER_OWNER;
}

/* --- steps --- */

static void step_claim(struct owner_step *step)
{
    struct store_owner *owner = step->owner;
    const struct string addresses = owner_addresses(owner, step->decision.arena);

    step->next.store_address = store_address_hash(owner->store);
    step->next.claim.number++;
    step->next.claim.nonce = (int64_t)(env_random(owner->machine->env) >> 1);
    owner->term.drawn = step->next.claim;
    owner->term.drawn_offset = image_offset(owner->machine->image);
    owner->term.due_ns = 0;
    tier_owner_addresses_store(step->decision.records, step->decision.image, addresses);
}

static void end_grace(struct tier_ownership *ownership)
{
    ownership->grace_ms = 0;
    ownership->contested = false;
}

static void step_refuse(struct owner_step *step)
{
    step->next.request = 0;
    step->next.refused = true;
    if (step->next.role == TIER_TAKING) {
        step->next.role = TIER_GUEST;
        step->next.claim = step->owner->term.watched; /* its own would hide the owner's lower ones from listings */
    }
}

static uint64_t owner_random(void *env)
{
    return env_random(env);
}

static void step_become_guest(struct owner_step *step)
{
    struct store_owner *owner = step->owner;
    struct tier_ownership *next = &step->next;
    const char *why = next->role == TIER_RESTORED ? "the metadata was restored"
                      : owner->check.suspect      ? "the controllers all have new addresses"
                                                  : "another cluster has made a claim or a backup";

    if (uuid_is_zero(next->guest_folder)) {
        next->guest_folder = uuid_random(owner_random, owner->machine->env);
    }
    trace_warn("store_not_owned", T_UUID("folder", next->guest_folder), T_TEXT("why", why));
    /* A request that a copy has inherited is not meant for it, and two takeovers must not outbid each other. */
    if (next->role != TIER_RESTORED && next->request != 0) {
        step_refuse(step);
    }
    next->role = TIER_GUEST;
    end_grace(next);
    next->generation++;
    next->accepts_loss = false;
    owner->term = (struct owner_term){.number = owner->term.number};
}

/* What it has uploaded as a guest stays where it is, like the objects of a former cluster. */
static void step_become_owner(struct owner_step *step)
{
    const struct decision *decision = &step->decision;
    struct tier_ownership *next = &step->next;
    char folder[UUID_TEXT_SIZE + 1];

    if (!uuid_is_zero(next->guest_folder)) {
        decision_set_config(decision, CONFIG_BROKER, STRING(RESTORE_FORMER_RESOURCE),
                            arena_format(decision->arena, "%s", uuid_format(next->guest_folder, folder)),
                            STRING("true"));
        if (uuid_is_zero(image_former_cluster_at(decision->image, 0))) {
            decision_set_config(decision, CONFIG_BROKER, STRING(""), STRING(RESTORE_GONE_KEY), STRING("true"));
        }
        next->guest_folder = UUID_ZERO;
        next->generation++;
        next->accepts_loss = false;
        trace_info("store_claimed", T_TEXT("store", step->owner->store->url));
    }
    next->role = TIER_OWNER;
    next->backup_base =
        int64_max(next->backup_base, step->owner->check.newest_backup - image_offset(decision->image));
    step_claim(step);
}

/* A restore takes the manifest with the highest leader epoch, which must be the new owner's. The records borrow from
 * the image. If they do not fit into one batch, the next check finds the rest. */
static void step_take_over(struct owner_step *step)
{
    const struct decision *decision = &step->decision;
    const struct buffer *epochs = &step->owner->check.epochs;
    const struct used_epoch *used = (const void *)epochs->data;

    for (size_t i = 0; i < epochs->size / sizeof(*used); i++) {
        const struct topic_image *topic = image_topic_by_id(decision->image, used[i].partition.topic_id);
        struct partition_image row;

        if (decision->records->count >= decision->elections_max) {
            return;
        }
        if (topic != NULL && topic_image_partition(topic, used[i].partition.index, &row) &&
            row.leader_epoch <= used[i].epoch) {
            row.leader_epoch = used[i].epoch + 1;
            row.partition_epoch++;
            record_list_add_partition(decision->records, used[i].partition.topic_id, used[i].partition.index, &row);
        }
    }
    step->next.grace_ms = step->next.takeover_ms = decision->now_ms;
    step_become_owner(step);
}

/* A guest watches the owner's claims all the time, so a request seldom has to wait for the silence. */
static void step_as_guest(struct owner_step *step)
{
    struct store_owner *owner = step->owner;
    struct owner_term *term = &owner->term;
    struct tier_ownership *next = &step->next;
    const struct store_claim newest = owner->check.claims.newest;

    if (term->watched_ns == 0 || !claims_equal(newest, term->watched)) {
        term->watched = newest;
        term->watched_ns = owner_now(owner);
        if (next->request == TIER_CLAIM && term->watched_on_request) {
            step_refuse(step);
        }
    }
    const bool silent = term->check_ns >= term->watched_ns + owner->silence_ns;

    term->watched_on_request = next->request == TIER_CLAIM;
    if (next->request == TIER_FORCE_CLAIM || (next->request == TIER_CLAIM && silent)) {
        next->role = TIER_TAKING;
        next->claim.number = ((int64_max(newest.number, next->claim.number) / CLAIM_SERIES + 2) * CLAIM_SERIES) - 1;
        term->takeover_ns = silent ? owner_now(owner) : 0;
        term->trusted_ns = 0;
        step_claim(step);
    }
}

static void step_review_grace(struct owner_step *step)
{
    struct tier_ownership *next = &step->next;

    ASSERT(next->role == TIER_OWNER);
    next->contested |= next->grace_ms != 0 && step->owner->check.claims.contested;
    if (next->request == TIER_FORCE_CLAIM ||
        (next->grace_ms != 0 && !next->contested && store_grace_has_passed(&step->decision, next->grace_ms))) {
        end_grace(next);
    }
}

static void step_without_rival(struct owner_step *step)
{
    struct store_owner *owner = step->owner;
    struct owner_term *term = &owner->term;
    const struct owner_check *check = &owner->check;
    struct tier_ownership *next = &step->next;

    ASSERT(!check->claims.foreign && !check->suspect);
    if (!check->fresh && !check->full) {
        if (term->check_ns >= term->trusted_ns) {
            step_claim(step);
        }
        return;
    }
    /* A store that has lost the last claim was rolled back or exchanged, and may lack other objects too. */
    if (term->proven && !check->full && !check->claims.previous && next->claim.number == term->verified.number + 1 &&
        term->verified.number > 0 && next->generation == check->ownership.generation) {
        next->generation++;
        next->accepts_loss = false;
    }
    if (!check->full) {
        term->verified = next->claim; /* else no new claim may follow, because this number would be skipped */
    }
    if (next->role == TIER_OWNER) {
        term->confirmed = term->proven = true;
        step_review_grace(step);
        next->request = 0;
        if (check->full) {
            next->confirmed_offset = image_offset(check->image);
        } else if (nodes_await_confirmation(check->image, next)) {
            /* Only a claim that is newer than a node tells its store from a copy. */
            next->confirmed_offset = int64_max(next->confirmed_offset, term->drawn_offset);
        }
    } else if (check->takes_over) {
        step_take_over(step);
    } else if (term->takeover_ns == 0) {
        term->takeover_ns = owner_now(owner) + owner->silence_ns;
    }
}

static void step_after_check(struct owner_step *step)
{
    const struct owner_check *check = &step->owner->check;
    struct tier_ownership *next = &step->next;

    /* A renewal follows the last one by a period, however many checks lie between them. After a failure the nodes may
     * be waiting for it. */
    if (step->owner->term.due_ns <= step->owner->term.check_ns && step->owner->failures == 0) {
        step->owner->term.due_ns = step->owner->term.check_ns + step->owner->period_ns;
    }
    if (next->request == TIER_REPAIR || next->request == TIER_FORCE_REPAIR) {
        next->generation++;
        next->accepts_loss = next->request == TIER_FORCE_REPAIR;
        next->request = 0;
        if (check->marker_restored) {
            step->owner->term.trusted_ns = 0; /* the operator has chosen this cluster */
        }
    }
    if (next->role == TIER_GUEST) {
        step_as_guest(step);
    } else if (check->suspect ? check->claims.newest.number > 0 || check->newest_backup > 0 : check->claims.foreign) {
        step_become_guest(step);
    } else if (check->suspect) {
        step_become_owner(step);
    } else {
        step_without_rival(step);
    }
}

static void owner_committed(struct machine_write *write, enum status status)
{
    struct store_owner *owner = write->context;

    owner->writing = false;
    owner_rest(owner, status == STATUS_OK ? 0 : OWNER_TICK_NS);
}

/* Proposes what `decide` changes, and then rests. */
static void owner_decide(struct store_owner *owner, void (*decide)(struct owner_step *step))
{
    struct image *image = image_ref(machine_newest(owner->machine));
    struct owner_step step = {.owner = owner, .next = tier_ownership_of(image)};
    struct record_list records;
    struct arena arena;

    arena_init(&arena, SIZE_MAX / 2);
    machine_begin(owner->machine, &arena, &records, &step.decision);
    decide(&step);
    tier_ownership_store(&records, image, &step.next);
    owner->writing = records.count > 0;
    if (owner->writing) {
        owner->write = (struct machine_write){.done = owner_committed, .context = owner};
        machine_propose(owner->machine, &step.decision, &owner->write);
    } else {
        owner_rest(owner, OWNER_TICK_NS);
    }
    arena_deinit(&arena);
    image_unref(image);
}

/* --- checks --- */

/* Whether a decision may be based on `ownership`. If another controller was active meanwhile, its claims would look
 * like a rival's. */
static bool owner_is_current(const struct store_owner *owner, const struct tier_ownership *ownership)
{
    const struct image *image = machine_newest(owner->machine);
    const struct tier_ownership newest = tier_ownership_of(image);

    return machine_is_active(owner->machine) && owner->term.number == owner->machine->term &&
           !uuid_is_zero(tier_store_id(image)) && claims_equal(newest.claim, ownership->claim) &&
           newest.role == ownership->role && newest.request == ownership->request;
}

static enum status owner_work(struct store_task *task)
{
    return owner_check_run(&CONTAINER_OF(task, struct store_owner, task)->check, task->store, &task->call);
}

static void owner_checked(struct store_task *task, enum status status)
{
    struct store_owner *owner = CONTAINER_OF(task, struct store_owner, task);
    struct owner_check *check = &owner->check;
    const bool current = owner->term.check_ns > 0 && owner_is_current(owner, &check->ownership);

    if (check->marker_restored) {
        trace_warn("store_marker_restored", T_TEXT("store", owner->store->url));
    }
    if (current && status != STATUS_OK && owner->term.error[0] == '\0') {
        trace_warn("store_claim_failed", T_TEXT("why", task->call.problem));
    }
    (void)snprintf(owner->term.error, sizeof(owner->term.error), "%s", status == STATUS_OK ? "" : task->call.problem);
    if (status != STATUS_OK) {
        owner->term.confirmed = false;
        /* A rival may be unable to reach the store too, so its silence does not count. */
        owner->term.watched_ns = 0;
        owner->term.watched_on_request = false;
        if (owner->term.trusted_ns > owner->term.check_ns) {
            owner->term.trusted_ns = owner_now(owner) + owner->silence_ns;
        }
    }
    if (current && status == STATUS_OK) {
        owner_decide(owner, step_after_check);
        owner->failures = 0;
    } else if (current && check->ownership.request != 0 && !store_status_is_transient(status)) {
        owner_decide(owner, step_refuse);
    } else {
        const uint64_t pause_ns = store_backoff_ns(++owner->failures, env_random(owner->machine->env));

        /* A rival would take a longer pause for silence. */
        owner_rest(owner, pause_ns < owner->period_ns ? pause_ns : owner->period_ns);
    }
}

static void owner_start_check(struct store_owner *owner, const struct tier_ownership *ownership)
{
    struct owner_term *term = &owner->term;
    const bool fresh = ownership->claim.number > 0 && claims_equal(ownership->claim, term->drawn);
    const bool moved = !fresh && ownership->role != TIER_GUEST && owner_has_moved(owner);

    term->check_ns = owner_now(owner);
    owner->check = (struct owner_check){
        .cluster_id = owner->cluster_id,
        .image = image_ref(owner->machine->image),
        .ownership = *ownership,
        .suspect = ownership->role == TIER_RESTORED || moved,
        .fresh = fresh,
        .proven = term->proven,
        .takes_over = ownership->role == TIER_TAKING && term->takeover_ns > 0 && term->check_ns >= term->takeover_ns};
    owner->task = (struct store_task){.work = owner_work, .done = owner_checked, .attempts_max = 1};
    store_task_start(&owner->task, owner->machine->env, owner->store, ENV_LANE_STORE_READ);
}

static void owner_tick(void *context)
{
    struct store_owner *owner = context;
    const struct owner_term *term = &owner->term;
    const struct image *image = owner->machine->image;
    const struct tier_ownership ownership = tier_ownership_of(image);
    const uint64_t now_ns = owner_now(owner);
    const bool current = !uuid_is_zero(tier_store_id(image)) && owner_is_current(owner, &ownership);
    const bool renews = term->drawn.number > 0 && claims_equal(ownership.claim, term->drawn) &&
                        claims_equal(ownership.claim, term->verified);
    const bool awaited = ownership.request != 0 || ownership.role == TIER_TAKING || term->error[0] != '\0' ||
                         (now_ns >= term->trusted_ns && nodes_await_confirmation(image, &ownership));

    owner_check_deinit(&owner->check);
    if (current && renews && (now_ns >= term->due_ns || nodes_await_confirmation(image, &ownership))) {
        owner_decide(owner, step_claim);
    } else if (current && (now_ns >= term->due_ns || awaited)) {
        owner_start_check(owner, &ownership);
    } else {
        owner_rest(owner, OWNER_TICK_NS);
    }
}

/* --- life cycle --- */

struct store_owner *store_owner_create(struct machine *machine, struct store *store, struct uuid cluster_id,
                                       uint64_t backup_interval_ns)
{
    struct store_owner *owner = memory_alloc_zero(1, sizeof(*owner));

    owner->machine = machine;
    owner->store = store;
    owner->cluster_id = cluster_id;
    owner->period_ns = backup_interval_ns / 2 < OWNER_PERIOD_MAX_NS ? backup_interval_ns / 2 : OWNER_PERIOD_MAX_NS;
    owner->silence_ns = OWNER_SILENCE_NS(owner->period_ns);
    owner->created_ns = owner_now(owner);
    env_timer_init(&owner->address_timer, owner_follow_addresses, owner);
    env_timer_start(machine->env, &owner->address_timer, OWNER_TICK_NS);
    env_timer_init(&owner->timer, owner_tick, owner);
    store_owner_activate(owner);
    owner_rest(owner, OWNER_TICK_NS);
    return owner;
}

/* Metadata with running nodes is that of a failover, of a crash, or of a clone whose original runs on. A clone is at
 * least as old as this process, so the original has exposed it by `trusted_ns`, and a failover does not wait. */
void store_owner_activate(struct store_owner *owner)
{
    const struct image *image = owner->machine->image;
    bool nodes_run = false;

    if (!owner->machine->active || owner->term.number == owner->machine->term) {
        return;
    }
    for (size_t i = 0; i < image_broker_count(image); i++) {
        nodes_run |= !image_broker_at(image, i)->fenced && !image_broker_at(image, i)->in_controlled_shutdown;
    }
    owner->term = (struct owner_term){.number = owner->machine->term, .trusted_ns = owner->term.trusted_ns};
    if (nodes_run && tier_ownership_of(image).claim.number > 0) {
        owner->term.trusted_ns = owner->created_ns + owner->silence_ns;
    }
}

void store_owner_stop(struct store_owner *owner, void (*done)(void *context), void *context)
{
    owner->stopped = done;
    owner->stopped_context = context;
    env_timer_stop(owner->machine->env, &owner->timer);
    env_timer_stop(owner->machine->env, &owner->address_timer);
    store_task_cancel(&owner->task);
    if (!owner->task.running && !owner->writing) {
        done(context);
    }
}

void store_owner_destroy(struct store_owner *owner)
{
    env_timer_stop(owner->machine->env, &owner->timer);
    env_timer_stop(owner->machine->env, &owner->address_timer);
    owner_check_deinit(&owner->check);
    memory_free(owner);
}

bool store_owner_is_confirmed(const struct store_owner *owner)
{
    return owner->machine->active && owner->term.confirmed;
}

const char *store_owner_error(const struct store_owner *owner)
{
    return owner->machine->active && owner->term.error[0] != '\0' ? owner->term.error : NULL;
}
