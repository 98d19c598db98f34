/* The wiring of the quorum: performs the core's effects on disk, network and state machine, and feeds what comes back
 * as events.
 *
 *     propose, frames, timer --> core --> effects -+-> wal (durable ticket) ----> core_durable
 *                                                  +-> snapshot (saved) --------> core_snapshot_saved / core_installed
 *                                                  +-> link (frames out)
 *                                                  +-> handler (apply, restore, role), proposals
 *
 * Callbacks into the state machine happen while effects are performed; what they propose waits for the end of the turn,
 * so the core is never entered twice. After a fatal effect nothing is performed any more. */
#include "controller/quorum/quorum_state.h"

#include "common/base/assert.h"
#include "common/base/memory.h"
#include "common/env/env.h"
#include "common/trace/trace.h"
#include "controller/quorum/wal_record.h"

#include <stdio.h>

_Static_assert(QUORUM_ERROR_MAX >= WAL_ERROR_MAX, "the log writes its errors into quorum->error");

void quorum_options_init(struct quorum_options *options)
{
    *options = (struct quorum_options){
        .election_timeout_ms = 1000,
        .heartbeat_ms = 100,
        .snapshot_bytes = UINT64_C(20) * 1024 * 1024,
        .snapshot_interval_ms = 3600 * 1000,
        .segment_bytes = UINT64_C(16) * 1024 * 1024,
        .entry_bytes_max = (size_t)8 * 1024 * 1024,
        .snapshot_bytes_max = (size_t)1024 * 1024 * 1024,
        .inflight_bytes_max = (size_t)32 * 1024 * 1024,
        .inflight_entries_max = 1024,
        .rules = EDGE_RULES_ALL,
    };
}

uint64_t quorum_now_ms(struct quorum *quorum)
{
    return env_now_ns(quorum->env) / NS_PER_MS;
}

static void quorum_fail(struct quorum *quorum, const char *what, enum status why)
{
    if (!quorum->failed) {
        quorum->failed = true;
        quorum->core.failed = true;
        quorum->wal.stopped = true;
        env_timer_stop(quorum->env, &quorum->timer);
        env_timer_stop(quorum->env, &quorum->tend_timer);
        quorum->handler->fatal(quorum->context, what, why);
    }
}

/* Effects. */

static void quorum_install_begin(struct quorum *quorum)
{
    if (quorum->installing && quorum->saving == NULL && quorum->wal.durable_ticket >= quorum->install_after) {
        struct core_incoming *incoming = &quorum->core.incoming;
        struct core_snapshot about = {incoming->snapshot.index, incoming->snapshot.term,
                                      incoming->snapshot.configuration_index,
                                      {0}};
        struct buffer data = incoming->data;

        buffer_append(&about.configuration, incoming->snapshot.configuration.data,
                      incoming->snapshot.configuration.size);
        buffer_init(&incoming->data);
        quorum->saving = snapshot_create(&about, &data, true);
    }
}

static void quorum_snapshot_saved(void *context, enum status status);

/* Starts writing what is to be saved, once it may be. */
static void quorum_save(struct quorum *quorum)
{
    quorum_install_begin(quorum);
    if (quorum->saving != NULL && quorum->job == NULL && quorum->reset_ticket == 0) {
        quorum->job = snapshot_save(quorum->env, quorum->options.directory, wal_identity(quorum->core.options.identity),
                                    quorum->saving, quorum->older_index, quorum_snapshot_saved, quorum);
    }
}

static void quorum_check_history_stored(struct quorum *quorum, enum status status)
{
    if (status != STATUS_OK) {
        quorum_fail(quorum, "writing the history id failed", status);
    }
}

static void quorum_restore(struct quorum *quorum)
{
    const struct snapshot *snapshot = quorum->snapshot;

    quorum->handler->restore(quorum->context, snapshot->about.index, snapshot->about.term,
                             buffer_bytes(&snapshot->data));
    quorum_check_history_stored(quorum, guard_restored(quorum));
}

static void quorum_perform_send(struct quorum *quorum, struct core_effect *effect)
{
    struct quorum_peer *peer = quorum_peer_of(quorum, effect->peer);

    if (peer == NULL) {
        return;
    }
    if (effect->kind == CORE_SEND) {
        link_send(&peer->link, &effect->frame, quorum->hard_ticket);
    } else if (quorum->snapshot != NULL && quorum->snapshot->about.index == effect->index) {
        link_send_snapshot(&peer->link, quorum->snapshot, effect->term);
    }
}

static void quorum_perform_role(struct quorum *quorum, const struct core_effect *effect)
{
    for (int i = 0; i < quorum->peer_count; i++) {
        if (effect->leader) {
            quorum->peers[i]->known_ns = env_now_ns(quorum->env); /* followers do not hear from each other */
        } else {
            link_stop_snapshot(&quorum->peers[i]->link);
        }
    }
    quorum->handler->role(quorum->context, effect->leader, effect->term, effect->peer);
}

static void quorum_perform_hard_state(struct quorum *quorum, const struct core_effect *effect)
{
    if (quorum->fresh && !effect->fresh) {
        trace_info("voter_caught_up", T_UINT("index", log_last(&quorum->core.log)));
    }
    quorum->fresh = effect->fresh;
    quorum->hard_ticket = effect->ticket;
    wal_hard_state(&quorum->wal, effect->ticket, effect->term, effect->vote, effect->fresh);
}

static void quorum_perform_one(struct quorum *quorum, struct core_effect *effect)
{
    switch (effect->kind) {
    case CORE_HARD_STATE:
        quorum_perform_hard_state(quorum, effect);
        break;
    case CORE_APPEND:
        wal_entry(&quorum->wal, effect->ticket, effect->index, effect->term, effect->entry);
        guard_appended(quorum, effect->index, effect->entry);
        break;
    case CORE_SEND:
    case CORE_SEND_SNAPSHOT:
        quorum_perform_send(quorum, effect);
        break;
    case CORE_INSTALL:
        quorum->installing = true;
        quorum->install_after = quorum->core.ticket;
        break;
    case CORE_RESTORE:
        quorum_restore(quorum);
        break;
    case CORE_APPLY:
        wal_commit(&quorum->wal, effect->index);
        quorum->handler->apply(quorum->context, effect->index, effect->term, log_entry_bytes(effect->entry));
        quorum_check_history_stored(quorum, guard_applied(quorum));
        break;
    case CORE_DONE:
        effect->proposal->done(effect->proposal, effect->status);
        break;
    case CORE_ROLE:
        quorum_perform_role(quorum, effect);
        break;
    case CORE_FATAL:
        quorum_fail(quorum, effect->what, STATUS_CORRUPT);
        break;
    }
}

/* When the age of what no snapshot covers makes one due; UINT64_MAX: not by age. */
static uint64_t quorum_snapshot_deadline_ms(const struct quorum *quorum)
{
    const uint32_t interval_ms = quorum->options.snapshot_interval_ms;

    return quorum->news_ms == 0 || interval_ms == 0 ? UINT64_MAX : quorum->news_ms + interval_ms;
}

/* Moves the timer to the core's deadline, or that of a snapshot. One that is overdue, because the core allows none just
 * now, waits for the next event. */
static void quorum_arm(struct quorum *quorum)
{
    const uint64_t now_ns = env_now_ns(quorum->env);
    const uint64_t snapshot_ms = quorum_snapshot_deadline_ms(quorum);
    uint64_t deadline_ns = core_deadline_ms(&quorum->core) * NS_PER_MS;

    if (snapshot_ms > now_ns / NS_PER_MS && snapshot_ms < deadline_ns / NS_PER_MS) {
        deadline_ns = snapshot_ms * NS_PER_MS;
    }
    if (core_has_unapplied(&quorum->core)) {
        /* A timer that is due stays: an event in every turn would otherwise keep it from firing. */
        deadline_ns = env_timer_active(&quorum->timer) && quorum->deadline_ns < now_ns ? quorum->deadline_ns : now_ns;
    }
    if (env_timer_active(&quorum->timer) && quorum->deadline_ns == deadline_ns) {
        return;
    }
    quorum->deadline_ns = deadline_ns;
    env_timer_start(quorum->env, &quorum->timer, deadline_ns > now_ns ? deadline_ns - now_ns : 1);
}

/* Whether the log has grown enough since the last snapshot, or what is new in it is old enough. */
static bool quorum_snapshot_is_due(struct quorum *quorum)
{
    const uint64_t now_ms = quorum_now_ms(quorum);
    const uint64_t covered = quorum->snapshot != NULL ? quorum->snapshot->about.index : 0;

    if (!quorum->created || quorum->saving != NULL || quorum->installing) {
        return false;
    }
    for (int i = 0; i < quorum->peer_count && quorum->core.leading; i++) {
        const struct quorum_peer *peer = quorum->peers[i];

        if (link_holds_snapshot(&peer->link, core_match_index(&quorum->core, peer->id) <= covered)) {
            return false;
        }
    }
    if (quorum->core.applied_index <= covered) {
        quorum->news_ms = 0;
    } else if (quorum->news_ms == 0) {
        quorum->news_ms = now_ms > 0 ? now_ms : 1;
    }
    return quorum->wal.bytes - quorum->snapshot_wal_bytes >= quorum->options.snapshot_bytes ||
           now_ms >= quorum_snapshot_deadline_ms(quorum);
}

static void quorum_snapshot_if_due(struct quorum *quorum)
{
    struct core_snapshot about;
    const uint64_t keep_after = quorum->snapshot != NULL ? quorum->snapshot->about.index : 0;

    if (!quorum_snapshot_is_due(quorum) || !core_snapshot_begin(&quorum->core, keep_after, &about)) {
        return;
    }
    quorum->snapshot_wal_bytes = quorum->wal.bytes;
    quorum->news_ms = 0;
    quorum->saving = snapshot_create_frozen(&about, quorum->handler, quorum->handler->freeze(quorum->context),
                                            quorum->options.snapshot_bytes_max);
}

void quorum_perform(struct quorum *quorum)
{
    struct core *core = &quorum->core;

    ASSERT(!quorum->performing);
    quorum->performing = true;
    if (!quorum->failed) {
        peers_follow_members(quorum);
    }
    for (size_t i = 0; i < core->effect_count && !quorum->failed; i++) {
        struct core_effect effect = core->effects[i];

        core->effects[i].entry = NULL;
        core->effects[i].frame = (struct buffer){0};
        core->effects[i].proposal = NULL;
        quorum_perform_one(quorum, &effect);
        log_entry_unref(effect.entry);
        buffer_deinit(&effect.frame);
    }
    quorum->performing = false;
    if (quorum->failed) {
        return; /* what is left is freed with the core */
    }
    core->effect_count = 0;
    quorum->has_caught_up = quorum->has_caught_up || core_caught_up(core);
    quorum_snapshot_if_due(quorum);
    quorum_save(quorum);
    if (core_has_work(core)) {
        env_at_turn_end(quorum->env, &quorum->hook);
    }
    quorum_arm(quorum);
}

bool quorum_is_late(const struct quorum *quorum)
{
    const uint64_t patience_ns = quorum->options.election_timeout_ms * NS_PER_MS;

    return env_timer_active(&quorum->timer) && env_now_ns(quorum->env) > quorum->deadline_ns + patience_ns;
}

void quorum_enter(struct quorum *quorum)
{
    if (!quorum->failed && quorum_is_late(quorum)) {
        core_step_down(&quorum->core, quorum_now_ms(quorum));
        quorum->deadline_ns = env_now_ns(quorum->env);
        quorum_perform(quorum);
    }
}

/* Events. */

/* A majority runs and elects nobody: without this line nothing tells the operator why. */
static void quorum_warn_of_withheld_votes(struct quorum *quorum)
{
    const uint64_t now_ns = env_now_ns(quorum->env);

    if (core_ballot_withheld(&quorum->core) && quorum->core.hurry_end_ms == 0 && now_ns >= quorum->warn_ns &&
        !guard_delays_election(quorum)) {
        trace_warn("election_waits", T_TEXT("why", "a controller with a new volume has never caught up, so a majority "
                                                   "that includes it might lack committed metadata"),
                   T_TEXT("to_do", "start the controllers that are down, with their volumes; if there are none, "
                                   "restore the quorum from a survivor with --recover"));
        quorum->warn_ns = now_ns + QUORUM_WARN_INTERVAL_NS;
    }
}

static void quorum_timer(void *context)
{
    struct quorum *quorum = context;
    const uint64_t patience_ns = quorum->options.election_timeout_ms * NS_PER_MS;

    if (env_now_ns(quorum->env) > quorum->deadline_ns + patience_ns) {
        core_step_down(&quorum->core, quorum_now_ms(quorum));
        quorum_perform(quorum);
        if (quorum->failed) {
            return;
        }
    }
    core_apply_more(&quorum->core, quorum_now_ms(quorum));
    /* Else it was for that, or for a snapshot. */
    if (quorum_now_ms(quorum) >= core_deadline_ms(&quorum->core)) {
        quorum_warn_of_withheld_votes(quorum);
        core_timeout(&quorum->core, quorum_now_ms(quorum));
    }
    quorum_perform(quorum);
}

static void quorum_turn_end(void *context)
{
    struct quorum *quorum = context;

    quorum_enter(quorum);
    if (!quorum->failed) {
        core_submit(&quorum->core, quorum_now_ms(quorum));
        quorum_perform(quorum);
    }
}

/* The installed snapshot is on disk and the log on disk says so. */
static void quorum_installed(struct quorum *quorum)
{
    quorum->older_index = quorum->snapshot != NULL ? quorum->snapshot->about.index : 0;
    snapshot_unref(quorum->snapshot);
    quorum->snapshot = quorum->saving;
    quorum->saving = NULL;
    quorum->installing = false;
    quorum->reset_ticket = 0;
    quorum->snapshot_wal_bytes = quorum->wal.bytes;
    wal_trim(&quorum->wal, quorum->older_index);
    core_installed(&quorum->core, quorum_now_ms(quorum));
}

static void quorum_durable(void *context, uint64_t ticket)
{
    struct quorum *quorum = context;

    if (quorum->failed) {
        return;
    }
    quorum_enter(quorum);
    for (int i = 0; i < quorum->peer_count; i++) {
        link_durable(&quorum->peers[i]->link, ticket);
    }
    if (quorum->reset_ticket != 0 && ticket >= quorum->reset_ticket) {
        quorum_installed(quorum);
    }
    core_durable(&quorum->core, quorum_now_ms(quorum), ticket);
    quorum_perform(quorum);
}

static void quorum_wal_failed(void *context, enum status why)
{
    quorum_fail(context, "writing the Raft log failed", why);
}

/* Keeps the log instead of a snapshot that found no space, or that is too large for a start or a voter to read. */
static void quorum_snapshot_drop(struct quorum *quorum, enum status why)
{
    const struct snapshot *snapshot = quorum->saving;

    if (why == STATUS_TOO_LARGE) {
        trace_error("snapshot_too_large", T_UINT("bytes", snapshot->data.size), T_UINT("max", snapshot->size_max),
                    T_UINT("index", snapshot->about.index));
    } else {
        trace_warn("snapshot_postponed", T_UINT("index", snapshot->about.index), T_STATUS("why", why));
    }
    snapshot_unref(quorum->saving);
    quorum->saving = NULL;
    core_snapshot_drop(&quorum->core, quorum_now_ms(quorum));
    quorum_perform(quorum);
}

static void quorum_snapshot_saved(void *context, enum status status)
{
    struct quorum *quorum = context;
    const bool dropped = status == STATUS_TOO_LARGE || (status == STATUS_NO_SPACE && !quorum->installing);

    /* With the job still there, since what quorum_enter performs must not save the same once more. */
    if (!quorum->failed && (status == STATUS_OK || dropped)) {
        quorum_enter(quorum);
    }
    quorum->job = NULL;
    if (quorum->failed) {
        return;
    }
    if (dropped) {
        quorum_snapshot_drop(quorum, status);
        return;
    }
    if (status != STATUS_OK) {
        quorum_fail(quorum, "writing a Raft snapshot failed", status);
        return;
    }
    if (quorum->installing) {
        /* A crash before the reset is durable is recognised at start: the log ends before the snapshot, or differs. */
        quorum->reset_ticket = ++quorum->core.ticket;
        wal_reset(&quorum->wal, quorum->reset_ticket, quorum->saving->about.index, quorum->saving->about.term);
        return;
    }
    quorum->older_index = quorum->snapshot != NULL ? quorum->snapshot->about.index : 0;
    snapshot_unref(quorum->snapshot);
    quorum->snapshot = quorum->saving;
    quorum->saving = NULL;
    wal_trim(&quorum->wal, quorum->older_index);
    core_snapshot_saved(&quorum->core, quorum_now_ms(quorum));
    quorum_perform(quorum);
}

void quorum_propose(struct quorum *quorum, struct bytes entry, struct quorum_proposal *proposal)
{
    ASSERT(proposal->done != NULL);
    core_propose(&quorum->core, entry, proposal);
    env_at_turn_end(quorum->env, &quorum->hook);
}

void quorum_barrier(struct quorum *quorum, struct quorum_proposal *proposal)
{
    ASSERT(proposal->done != NULL);
    core_barrier(&quorum->core, proposal);
    env_at_turn_end(quorum->env, &quorum->hook);
}

void quorum_resign(struct quorum *quorum)
{
    ASSERT(!quorum->performing);
    core_resign(&quorum->core, quorum_now_ms(quorum), QUORUM_ID_UNKNOWN);
    quorum_perform(quorum);
}

bool quorum_has_connected_voter(const struct quorum *quorum)
{
    for (int i = 0; i < quorum->core.members.count; i++) {
        const struct quorum_member *member = &quorum->core.members.list[i];
        const struct quorum_peer *peer = quorum_peer_of(quorum, member->id);

        if (member->votes && peer != NULL && peer->inbound != NULL) {
            return true;
        }
    }
    return false;
}

/* Life. */

/* An entry that names this directory id ends the abstention (core_abstains), so the id must not outlive its log. It is
 * replaced before the first term is stored: after a crash in between, the next start replaces it again. */
static enum status quorum_renew_directory_id(struct quorum *quorum)
{
    struct quorum_options *options = &quorum->options;
    const enum status status = options->renew_directory_id(options->renew_context, &options->directory_id);

    if (status != STATUS_OK) {
        snprintf(quorum->error, sizeof(quorum->error), "cannot store a new directory id for %.400s: %s",
                 options->directory, status_text(status));
    }
    quorum->core.options.directory_id = options->directory_id;
    return status;
}

static enum status quorum_load(struct quorum *quorum, struct wal_load *load)
{
    const struct quorum_options *options = &quorum->options;
    const struct wal_options wal_options = {
        .env = quorum->env,
        .directory = options->directory,
        .reserve_directory = options->reserve_directory,
        .identity = quorum->core.options.identity,
        .segment_bytes = (options->segment_bytes + WAL_ALIGNMENT - 1) & ~(uint64_t)(WAL_ALIGNMENT - 1),
        .durable = quorum_durable,
        .failed = quorum_wal_failed,
        .context = quorum,
    };
    int damaged;
    bool discard;
    enum status status = wal_open(&quorum->wal, &wal_options, load, quorum->error);

    if (status == STATUS_CORRUPT && quorum_remove_covered(quorum)) {
        status = wal_open(&quorum->wal, &wal_options, load, quorum->error);
    }
    if (status != STATUS_OK) {
        return status;
    }
    status = snapshot_load(quorum->env->disk, options->directory, wal_identity(wal_options.identity),
                           options->snapshot_bytes_max, &quorum->snapshot, &quorum->older_index, &damaged);
    if (status != STATUS_OK) {
        snprintf(quorum->error, sizeof(quorum->error), "cannot read the snapshots: %s", status_text(status));
    } else {
        status = quorum_check(quorum, load, damaged, &discard);
    }
    if (status == STATUS_OK) {
        status = peers_find_own_address(quorum, discard ? &(struct log){0} : &load->log);
    }
    if (status == STATUS_OK && load->term == 0 && options->renew_directory_id != NULL) {
        status = quorum_renew_directory_id(quorum);
    }
    if (status != STATUS_OK) {
        log_deinit(&load->log);
        wal_close(&quorum->wal);
        return status;
    }
    if (quorum->snapshot != NULL) {
        const struct core_snapshot *about = &quorum->snapshot->about;

        if (discard) {
            log_reset(&load->log, about->index, about->term);
            wal_reset(&quorum->wal, ++quorum->core.ticket, about->index, about->term);
        }
        load->log.snapshot_index = about->index;
        load->log.snapshot_term = about->term;
    }
    quorum->core.stored_commit_index = quorum->wal.committed_index;
    if (damaged > 0) {
        trace_warn("controller_snapshot_damaged", T_TEXT("path", options->directory));
        quorum->wal.bytes += options->snapshot_bytes; /* makes a new one due at once */
    }
    /* What the log holds already counts towards the next snapshot, or restarts would put it off for ever. */
    for (uint64_t i = load->log.snapshot_index + 1; i <= log_last(&load->log); i++) {
        quorum->wal.bytes += wal_record_size(log_get(&load->log, i)->size);
    }
    return STATUS_OK;
}

static void quorum_core_init(struct quorum *quorum)
{
    const struct quorum_options *options = &quorum->options;
    struct core_options core = {
        .identity = {options->cluster_id, options->id},
        .directory_id = options->directory_id,
        .voter_count = options->voter_count,
        .election_timeout_ms = options->election_timeout_ms,
        .heartbeat_ms = options->heartbeat_ms,
        .seed = (uint32_t)env_random(quorum->env),
        .inflight_bytes_max = options->inflight_bytes_max,
        .inflight_entries_max = options->inflight_entries_max,
        .limits = {options->entry_bytes_max, options->snapshot_bytes_max},
        .rules = options->rules,
    };

    for (int i = 0; i < options->voter_count; i++) {
        int at = i;

        ASSERT(options->voters[i].id >= 0);
        for (; at > 0 && core.voters[at - 1] > options->voters[i].id; at--) {
            core.voters[at] = core.voters[at - 1];
        }
        core.voters[at] = options->voters[i].id;
    }
    core_init(&quorum->core, &core);
}

enum status quorum_open_directory(struct quorum *quorum, struct wal_load *load)
{
    struct disk *disk = quorum->env->disk;
    char path[DISK_PATH_MAX];
    enum status status = disk_make_directories(disk, quorum->options.directory);

    if (status == STATUS_OK) {
        snprintf(path, sizeof(path), "%s/.lock", quorum->options.directory);
        status = disk_lock(disk, path, &quorum->lock);
    }
    status = status == STATUS_OK ? refill_detect(quorum) : status;
    if (status != STATUS_OK) {
        snprintf(quorum->error, sizeof(quorum->error), "cannot use %.400s: %s", quorum->options.directory,
                 status_text(status));
    }
    return status == STATUS_OK ? quorum_load(quorum, load) : status;
}

enum status quorum_open(struct env *env, const struct quorum_options *options, struct quorum **out,
                        struct wal_load *load)
{
    struct quorum *quorum = memory_alloc_zero(1, sizeof(*quorum));

    ASSERT(options->voter_count >= 0 && options->voter_count <= QUORUM_VOTERS_MAX);
    ASSERT(options->heartbeat_ms > 0 && options->heartbeat_ms < options->election_timeout_ms);
    *out = quorum;
    quorum->env = env;
    quorum->options = *options;
    list_init(&quorum->inbounds);
    env_timer_init(&quorum->timer, quorum_timer, quorum);
    env_timer_init(&quorum->tend_timer, changes_tend, quorum);
    env_hook_init(&quorum->hook, quorum_turn_end, quorum);
    quorum_core_init(quorum);
    return quorum_open_directory(quorum, load);
}

void quorum_free(struct quorum *quorum)
{
    core_deinit(&quorum->core);
    snapshot_unref(quorum->snapshot);
    snapshot_unref(quorum->saving);
    file_unref(quorum->lock);
    memory_free(quorum);
}

/* Everything but the start of the core: what has to be durable before. */
static enum status quorum_prepare(struct quorum *quorum, struct wal_load *load)
{
    enum status status = guard_load(quorum, load);

    if (status != STATUS_OK) {
        log_deinit(&load->log);
        wal_close(&quorum->wal);
        return status;
    }
    core_prepare(&quorum->core, load->term, load->vote, load->fresh, &load->log,
                 quorum->snapshot != NULL ? &quorum->snapshot->about : NULL);
    for (size_t i = 0; i < quorum->core.effect_count; i++) {
        struct core_effect *effect = &quorum->core.effects[i];

        quorum_perform_one(quorum, effect);
        log_entry_unref(effect->entry);
        effect->entry = NULL;
    }
    quorum->core.effect_count = 0;
    quorum->fresh = quorum->core.fresh;
    status = wal_flush_now(&quorum->wal);
    if (status != STATUS_OK) {
        snprintf(quorum->error, sizeof(quorum->error), "cannot write to %.400s: %s", quorum->options.directory,
                 status_text(status));
        wal_close(&quorum->wal);
    }
    return status;
}

void quorum_met(void *context)
{
    struct quorum *quorum = context;

    if (!quorum->failed) {
        quorum_enter(quorum);
        core_meet_peer(&quorum->core, quorum_now_ms(quorum));
        quorum_perform(quorum);
    }
}

enum status quorum_create(struct env *env, const struct quorum_options *options, const struct quorum_handler *handler,
                          void *context, struct quorum **out)
{
    struct wal_load load;
    struct quorum *quorum;
    enum status status = quorum_open(env, options, &quorum, &load);

    quorum->handler = handler;
    quorum->context = context;
    quorum->core.options.accept = handler->accept;
    quorum->core.options.context = context;
    status = refill_if_damaged(quorum, status, &load);
    status = status == STATUS_OK ? quorum_prepare(quorum, &load) : status;
    if (status != STATUS_OK) {
        quorum_fail(quorum, quorum->error, status);
        quorum_free(quorum);
        return status;
    }
    if (quorum->snapshot != NULL) {
        quorum_restore(quorum);
    }
    guard_update(quorum);
    core_start(&quorum->core, quorum_now_ms(quorum), quorum->snapshot != NULL ? &quorum->snapshot->about : NULL);
    quorum_perform(quorum);
    quorum->created = true;
    env_timer_start(env, &quorum->tend_timer, 1);
    env_at_turn_end(quorum->env, &quorum->hook); /* a snapshot may be due */
    *out = quorum;
    return STATUS_OK;
}

void quorum_destroy(struct quorum *quorum)
{
    ASSERT(!quorum->performing);
    quorum->failed = true;
    env_timer_stop(quorum->env, &quorum->timer);
    env_hook_cancel(&quorum->hook);
    quorum_close_inbounds(quorum);
    env_timer_stop(quorum->env, &quorum->tend_timer);
    peers_close(quorum);
    snapshot_save_abandon(quorum->job);
    wal_close(&quorum->wal);
    core_close(&quorum->core);
    for (size_t i = 0; i < quorum->core.effect_count; i++) {
        struct core_effect *effect = &quorum->core.effects[i];

        if (effect->kind == CORE_DONE && effect->proposal != NULL) {
            effect->proposal->done(effect->proposal, effect->status);
        }
    }
    if (quorum->change != NULL) {
        quorum->change->done(quorum->change, STATUS_CLOSED);
    }
    quorum_free(quorum);
}

static struct quorum_voter_status quorum_member_status(const struct quorum *quorum, int32_t id)
{
    const struct quorum_peer *peer = quorum_peer_of(quorum, id);
    struct quorum_voter_status status = {.id = id, .match_index = quorum_match_index(quorum, id)};

    if (peer != NULL) {
        status.last_contact_ns = peer->last_contact_ns;
        status.last_caught_up_ns = peer->last_caught_up_ns;
    } else if (id == quorum->options.id) {
        status.last_contact_ns = env_now_ns(quorum->env);
        status.last_caught_up_ns = quorum->core.leading ? status.last_contact_ns : 0;
    }
    return status;
}

struct bytes quorum_command_at(const struct quorum *quorum, uint64_t index, uint64_t *term)
{
    const struct log_entry *entry = log_get(&quorum->core.log, index);

    if (entry == NULL || entry->kind != LOG_COMMAND) {
        return BYTES_NULL;
    }
    *term = entry->term;
    return log_entry_bytes(entry);
}

uint64_t quorum_commands_end(const struct quorum *quorum)
{
    enum { ENTRIES_EXAMINED = 64 };
    const struct core *core = &quorum->core;
    uint64_t index = log_last(&core->log);

    for (int i = 0; i < ENTRIES_EXAMINED && index > core->applied_index; i++, index--) {
        const struct log_entry *entry = log_get(&core->log, index);

        if (entry == NULL || entry->kind != LOG_BARRIER) {
            break;
        }
    }
    return index;
}

void quorum_status_get(const struct quorum *quorum, struct quorum_status *status)
{
    const struct core *core = &quorum->core;

    *status = (struct quorum_status){
        .id = quorum->options.id,
        .term = raft_current_term(&core->raft),
        .leader_id = core->role_leader_id,
        .vote = core->hard_vote != 0 ? core_node_id(core->hard_vote) : QUORUM_ID_UNKNOWN,
        .is_leader = core->role_leader,
        .caught_up = core_caught_up(core),
        .has_caught_up = quorum->has_caught_up || core_caught_up(core),
        .last_index = log_last(&core->log),
        .commit_index = core->commit_index,
        .applied_index = core->applied_index,
        .snapshot_index = core->log.snapshot_index,
        .bytes_in = quorum->bytes_in,
        .frames_in = quorum->frames_in,
        .bytes_out = quorum->bytes_out,
        .frames_out = quorum->frames_out,
        .voter_count = members_voter_count(&core->members),
    };
    for (int i = 0; i < quorum->peer_count; i++) {
        status->bytes_out += quorum->peers[i]->link.bytes_out;
        status->frames_out += quorum->peers[i]->link.frames_out;
    }
    for (int i = 0, voters = 0; i < core->members.count; i++) {
        const struct quorum_member *member = &core->members.list[i];

        status->voters[member->votes ? voters++ : status->voter_count + status->observer_count++] =
            quorum_member_status(quorum, member->id);
    }
}

struct quorum_glimpse quorum_look(const struct quorum *quorum)
{
    const struct core *core = &quorum->core;

    return (struct quorum_glimpse){
        .term = raft_current_term(&core->raft),
        .leading = core->role_leader && core->role_term == raft_current_term(&core->raft),
        .last_index = log_last(&core->log),
        .commit_index = core->commit_index,
        .applied_index = core->applied_index,
        .base_index = core->log.base,
    };
}

bool quorum_look_at(const struct quorum *quorum, uint64_t index, uint64_t *term, struct bytes *entry, bool *durable)
{
    const struct log_entry *found = log_get(&quorum->core.log, index);

    if (found != NULL) {
        *term = found->term;
        *entry = log_entry_bytes(found);
        *durable = found->ticket <= quorum->wal.durable_ticket;
    }
    return found != NULL;
}
