/* Keeps a controller in its history (history.h): tracks the id in its log, stores the id once it is committed, filters
 * the peers' messages, and decides when empty controllers may elect a first leader.
 *
 *     DIRECTORY/history     u64 id, u32 CRC-32C of the id; big-endian
 *
 * The file exists because after a restart the log alone does not show whether its id is committed. */
#include "controller/quorum/quorum_state.h"

#include "common/base/crc32c.h"
#include "common/base/endian.h"
#include "common/base/memory.h"
#include "common/trace/trace.h"

#include <stdio.h>

#define FILE_SIZE (sizeof(uint64_t) + sizeof(uint32_t))
/* In election timeouts: how long after its start an empty controller waits for voters that it has not heard from. */
#define FIRST_ELECTION_WAIT UINT64_C(3)
/* In election timeouts: a damaged controller has forgotten its term, so it could acknowledge entries of a leader that
 * it has helped to replace. After this long without answers, such a leader has stepped down. */
#define REFILL_SILENCE UINT64_C(2)
/* A refused controller reconnects within a second, or is noticed again within an election timeout. */
#define FOREIGN_MEMORY_NS (3 * NS_PER_SECOND)

static const char *file_path(const struct quorum *quorum, char path[DISK_PATH_MAX])
{
    (void)snprintf(path, DISK_PATH_MAX, "%s/history", quorum->options.directory);
    return path;
}

/* This controller's own history. */

struct history guard_history(const struct quorum *quorum)
{
    const struct history_guard *guard = &quorum->guard;

    if (guard->committed_id != 0) {
        return (struct history){HISTORY_COMMITTED, guard->committed_id};
    }
    if (guard->command_index != 0) {
        return (struct history){HISTORY_USED, guard->logged_id};
    }
    return (struct history){log_last(&quorum->core.log) > 1 ? HISTORY_BEGUN : HISTORY_EMPTY, 0};
}

static void track_entry(struct quorum *quorum, uint64_t index, const struct log_entry *entry)
{
    struct history_guard *guard = &quorum->guard;

    /* The entry replaces everything from its index on. */
    guard->command_index = index <= guard->command_index ? 0 : guard->command_index;
    guard->logged_id = index <= guard->logged_index ? 0 : guard->logged_id;
    if (entry->kind != LOG_COMMAND || guard->committed_id != 0) {
        return;
    }
    const uint64_t id = quorum->handler->history_in != NULL ? quorum->handler->history_in(log_entry_bytes(entry)) : 0;

    guard->command_index = guard->command_index != 0 ? guard->command_index : index;
    if (id != 0) {
        guard->logged_id = id;
        guard->logged_index = index;
    }
}

/* A damaged file counts as none: the id is stored again when the log is applied. */
static enum status read_file(struct quorum *quorum, const char *path, uint64_t *id)
{
    uint8_t *data;
    size_t size;
    const enum status status = disk_read_file(quorum->env->disk, path, FILE_SIZE, &data, &size);

    if (status == STATUS_OK) {
        if (size == FILE_SIZE && load_u32(data + sizeof(uint64_t)) == crc32c(data, sizeof(uint64_t)) &&
            load_u64(data) < EDGE_INDEX_MAX) {
            *id = load_u64(data);
        }
        memory_free(data);
    }
    return status == STATUS_TOO_LARGE || status == STATUS_IO ? STATUS_OK : status;
}

enum status guard_load(struct quorum *quorum, const struct wal_load *load)
{
    char path[DISK_PATH_MAX];
    /* The id must not outlive its log. The creation of the log's first segment syncs the directory. */
    enum status status = load->term == 0 ? disk_remove(quorum->env->disk, file_path(quorum, path))
                                         : read_file(quorum, file_path(quorum, path), &quorum->guard.committed_id);

    if (quorum->refilling && (status == STATUS_OK || status == STATUS_NOT_FOUND)) {
        (void)snprintf(path, sizeof(path), "%s.damaged/history", quorum->options.directory);
        status = read_file(quorum, path, &quorum->guard.damaged_id);
    }
    if (status != STATUS_OK && status != STATUS_NOT_FOUND) {
        (void)snprintf(quorum->error, sizeof(quorum->error), "cannot use %.400s: %s", path, status_text(status));
        return status;
    }
    quorum->guard.started_ms = quorum_now_ms(quorum);
    for (uint64_t index = load->log.base + 1; index <= log_last(&load->log); index++) {
        track_entry(quorum, index, log_get(&load->log, index));
    }
    return STATUS_OK;
}

static void announce_change(struct quorum *quorum)
{
    const struct history now = guard_history(quorum);

    if (now.stage != quorum->guard.announced.stage || now.id != quorum->guard.announced.id) {
        quorum->guard.announced = now;
        guard_update(quorum);
        peers_greet(quorum, false);
    }
}

void guard_appended(struct quorum *quorum, uint64_t index, const struct log_entry *entry)
{
    track_entry(quorum, index, entry);
    announce_change(quorum);
}

enum status guard_applied(struct quorum *quorum)
{
    const uint64_t id = quorum->handler->history != NULL ? quorum->handler->history(quorum->context) : 0;
    enum status status = STATUS_OK;

    if (id != 0 && id < EDGE_INDEX_MAX && id != quorum->guard.committed_id) {
        char path[DISK_PATH_MAX];
        uint8_t data[FILE_SIZE];

        store_u64(data, id);
        store_u32(data + sizeof(id), crc32c(data, sizeof(id)));
        status = disk_replace_file(quorum->env->disk, file_path(quorum, path), bytes_of(data, sizeof(data)));
        quorum->guard.committed_id = id;
    }
    announce_change(quorum);
    return status;
}

enum status guard_restored(struct quorum *quorum)
{
    struct history_guard *guard = &quorum->guard;
    const struct log *log = &quorum->core.log;
    /* A controller that has waited long for its first leader has a snapshot too. */
    const bool empty =
        quorum->handler->is_empty != NULL ? quorum->handler->is_empty(quorum->context) : log->snapshot_index == 1;

    if (!empty) {
        guard->command_index = 1; /* no entry can replace what a snapshot covers */
    } else if (guard->command_index <= log->snapshot_index || guard->command_index > log_last(log)) {
        guard->command_index = 0;
    }
    if (guard->logged_index <= log->snapshot_index || guard->logged_index > log_last(log)) {
        guard->logged_id = 0;
    }
    return guard_applied(quorum);
}

/* The first election. */

/* A peer that has announced a used log, unless this controller has one too; else QUORUM_ID_UNKNOWN. It need not run any
 * more: the operator stops the survivor to recover the quorum from it. */
static int32_t find_survivor(const struct quorum *quorum)
{
    for (int i = 0; i < quorum->peer_count && guard_history(quorum).stage < HISTORY_USED; i++) {
        if (quorum->peers[i]->announcement.history.stage >= HISTORY_USED) {
            return quorum->peers[i]->id;
        }
    }
    return QUORUM_ID_UNKNOWN;
}

void guard_update(struct quorum *quorum)
{
    const struct quorum_options *options = &quorum->options;
    const struct history own = guard_history(quorum);
    const uint64_t wait_end_ms = quorum->guard.started_ms + FIRST_ELECTION_WAIT * options->election_timeout_ms;
    struct core_founding founding = {.used = own.stage >= HISTORY_USED,
                                     .empty_voters = own.stage == HISTORY_EMPTY,
                                     .unanimous_until_ms = wait_end_ms};

    for (int i = 0; i < options->voter_count; i++) {
        const struct quorum_peer *peer = quorum_peer_of(quorum, options->voters[i].id);

        if (options->voters[i].id == options->id) {
            continue;
        }
        founding.empty_voters += peer == NULL || peer->announcement.history.stage == HISTORY_EMPTY;
        if (peer == NULL || !peer->history_known) {
            founding.not_before_ms = wait_end_ms;
        }
    }
    if (quorum->refilling || find_survivor(quorum) != QUORUM_ID_UNKNOWN) {
        founding.not_before_ms = UINT64_MAX;
    }
    quorum->core.founding = founding;
}

bool guard_delays_election(struct quorum *quorum)
{
    const struct core *core = &quorum->core;

    return core->fresh && !core->founding.used && core->options.voter_count > 0 &&
           quorum_now_ms(quorum) < core->founding.not_before_ms;
}

/* The peers. */

void guard_report_foreign(struct quorum *quorum, int32_t id)
{
    const uint64_t now_ns = env_now_ns(quorum->env);

    quorum->guard.foreign_id = id;
    quorum->guard.foreign_until_ns = now_ns + FOREIGN_MEMORY_NS + quorum->options.election_timeout_ms * NS_PER_MS;
    if (now_ns >= quorum->stranger_warn_ns) {
        trace_warn("controller_history_differs", T_INT("controller", id),
                   T_TEXT("why", "the two controllers have different histories of the metadata: one of them was "
                                 "restored, or belongs to a quorum that began with empty directories"),
                   T_TEXT("to_do", "stop the controllers that have the wrong metadata, and let them join with empty "
                                   "directories; if no majority remains, first use --recover on the right one"));
        quorum->stranger_warn_ns = now_ns + QUORUM_WARN_INTERVAL_NS;
    }
}

/* A damaged controller announces an empty log, but stays in its history: its files may be the last copy of that. */
static struct history binding_history(const struct quorum *quorum)
{
    const uint64_t id = quorum->guard.damaged_id;

    return quorum->refilling && id != 0 ? (struct history){HISTORY_COMMITTED, id} : guard_history(quorum);
}

bool guard_is_foreign(const struct quorum *quorum, const struct quorum_peer *peer)
{
    return peer->announces && history_conflicts(binding_history(quorum), peer->announcement.history);
}

void guard_hear(struct quorum *quorum, struct quorum_peer *peer, struct history_announcement announcement)
{
    const bool delayed = guard_delays_election(quorum);

    peer->announcement = announcement;
    peer->announces = true;
    peer->history_known = true;
    guard_update(quorum);
    if (guard_is_foreign(quorum, peer)) {
        guard_report_foreign(quorum, peer->id);
    }
    if (delayed && !guard_delays_election(quorum)) {
        quorum_met(quorum);
    }
}

bool guard_admits(struct quorum *quorum, struct quorum_peer *peer, const struct edge_message *message)
{
    const struct history theirs = peer->announcement.history;

    if (quorum->refilling &&
        quorum_now_ms(quorum) - quorum->guard.started_ms < REFILL_SILENCE * quorum->options.election_timeout_ms) {
        return false;
    }
    if (peer->refused || guard_is_foreign(quorum, peer)) {
        return false;
    }
    if (!peer->announces || message->kind == EDGE_APPEND_RESULT || message->kind == EDGE_VOTE_RESULT) {
        return true;
    }
    /* The candidate may have waited long enough itself, or may not reach the survivor. */
    if (message->kind == EDGE_VOTE && theirs.stage < HISTORY_USED && guard_delays_election(quorum)) {
        return false;
    }
    return history_may_follow(binding_history(quorum), theirs);
}

void guard_tend(struct quorum *quorum)
{
    const uint64_t now_ns = env_now_ns(quorum->env);
    const uint64_t waited_ms = quorum_now_ms(quorum) - quorum->guard.started_ms;

    guard_update(quorum);
    for (int i = 0; i < quorum->peer_count; i++) {
        if (guard_is_foreign(quorum, quorum->peers[i])) {
            guard_report_foreign(quorum, quorum->peers[i]->id);
        }
    }
    /* A single new disk is usually filled by a leader before this time. */
    if (waited_ms >= FIRST_ELECTION_WAIT * quorum->options.election_timeout_ms && now_ns >= quorum->warn_ns &&
        quorum_find_trouble(quorum).survivor_id != QUORUM_ID_UNKNOWN) {
        trace_warn("election_waits",
                   T_TEXT("why", "this controller's directory is empty, and another controller has the metadata"),
                   T_TEXT("to_do", "start the controllers that are down, with their volumes; if there are none, "
                                   "restore the quorum from a survivor with --recover"));
        quorum->warn_ns = now_ns + QUORUM_WARN_INTERVAL_NS;
    }
}

struct quorum_trouble quorum_find_trouble(const struct quorum *quorum)
{
    const bool foreign = env_now_ns(quorum->env) < quorum->guard.foreign_until_ns;
    const bool leaderless = quorum->core.role_leader_id == QUORUM_ID_UNKNOWN;
    const struct wal *wal = &quorum->wal;

    return (struct quorum_trouble){.foreign_id = foreign ? quorum->guard.foreign_id : QUORUM_ID_UNKNOWN,
                                   .survivor_id = leaderless ? find_survivor(quorum) : QUORUM_ID_UNKNOWN,
                                   .moved_id = peers_find_moved(quorum),
                                   .refilling = quorum->refilling,
                                   .writing_ns = wal->flush != NULL ? env_now_ns(quorum->env) - wal->flush_ns : 0,
                                   .slow_writes = wal->slow_flushes};
}
