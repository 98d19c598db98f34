/* Changes of the members, as far as the core is concerned. The library changes one server at a time, and a
 * configuration is in force as soon as it is in the log. This file keeps the rules that the library lacks:
 *
 *     1. Q5: a leader changes nothing before it has committed an entry of its term.
 *     2. A controller votes even if its own log does not make it a voter. The entry that does may have reached only
 *        the candidate, which then needs this vote.
 *     3. A voter learns of its removal only when that is committed. It would stop standing for election, while its
 *        longer log made it refuse the voters that still need it.
 *     4. A leader never removes itself, for the same reason.
 *     5. A second configuration proves that the first is committed. The library keeps one uncommitted configuration,
 *        and after a truncation would otherwise return to the one before both. */
#include "controller/quorum/core.h"

#include "common/base/assert.h"

int core_place(const struct core *core, int32_t id)
{
    const struct quorum_member *member = members_find(&core->members, id);

    return member != NULL ? (int)(member - core->members.list) : -1;
}

bool core_is_voter(const struct core *core, int32_t id)
{
    const struct quorum_member *member = members_find(&core->members, id);

    return member != NULL && member->votes;
}

bool core_has_peers(const struct core *core)
{
    return members_voter_count(&core->members) != 1 || !core_is_voter(core, core->options.identity.id);
}

bool core_is_denied(const struct core *core, int32_t id)
{
    const uint64_t since_ms = core->denied_ms[core_place(core, id)];

    return since_ms != 0 && core->now_ms - since_ms >= core->options.election_timeout_ms;
}

bool core_stored_members(const struct log *log, const struct core_snapshot *snapshot, struct quorum_members *members)
{
    const uint64_t covered = snapshot != NULL && snapshot->index > log->base ? snapshot->index : log->base;

    for (uint64_t index = log_last(log); index > covered; index--) {
        const struct log_entry *entry = log_get(log, index);

        if (entry->kind == LOG_CONFIGURATION) {
            return members_decode(log_entry_bytes(entry), members);
        }
    }
    *members = (struct quorum_members){0};
    return snapshot == NULL || members_decode(buffer_bytes(&snapshot->configuration), members);
}

void core_follow_members(struct core *core)
{
    const struct raft *raft = &core->raft;
    const uint64_t uncommitted = raft->configuration_uncommitted_index;
    const uint64_t index = uncommitted != 0 ? uncommitted : raft->configuration_committed_index;
    const uint64_t term = log_term(&core->log, index);
    struct raft_buffer encoded;

    /* The log is the snapshot's already, and the library's configuration is not yet. */
    if (raft->snapshot.installing || index == 0) {
        return;
    }
    if (index != core->members_index || term != core->members_term) {
        if (raft_configuration_encode(&raft->configuration, &encoded) != 0 ||
            !members_decode(bytes_of(encoded.base, encoded.len), &core->members)) {
            UNREACHABLE();
        }
        raft_free(encoded.base);
        core->members_index = index;
        core->members_term = term;
        core->members_version++;
        memset(core->denied_ms, 0, sizeof(core->denied_ms));
    }
    /* The first entry is made from the configuration file, and says nothing about the quorum. */
    if (log_last(&core->log) > 1) {
        core->lineage = core->members.lineage != 0 ? core->members.lineage : LINEAGE_FIRST;
    }
}

bool core_accepts(const struct core *core, const struct edge_message *message, struct bytes configuration)
{
    const struct core_options *options = &core->options;
    struct quorum_members members;

    /* In a static quorum, a peer that sends other voters than this controller's file lists is misconfigured. */
    return members_decode(configuration, &members) &&
           (members.lineage != 0 || message->dynamic || options->voter_count == 0 ||
            members_are(&members, options->voters, options->voter_count));
}

void core_note_applied(struct core *core, uint64_t index, struct bytes configuration)
{
    buffer_clear(&core->applied_configuration);
    buffer_append(&core->applied_configuration, configuration.data, configuration.size);
    core->applied_configuration_index = index;
}

void core_commit_configuration(struct core *core, uint64_t index)
{
    struct raft_event event = {.type = RAFT_CONFIGURATION};

    event.configuration.index = index;
    event.configuration.conf = core_configuration_decode(core, log_entry_bytes(log_get(&core->log, index)));
    core_step(core, &event);
}

/* Rule 5. Because of Q2, a configuration is the first entry. If the logs match before it, the leader has our
 * uncommitted configuration too, and whoever appended the next one had committed it. */
void core_before_append(struct core *core, const struct raft_append_entries *append)
{
    const uint64_t index = core->raft.configuration_uncommitted_index;

    if (index != 0 && index <= append->prev_log_index && append->n_entries > 0 &&
        append->entries[0].type == RAFT_CHANGE && !core->raft.snapshot.installing &&
        log_term(&core->log, append->prev_log_index) == append->prev_log_term) {
        core_commit_configuration(core, index);
    }
}

/* Rule 3. The library takes the entries that are left out for lost, and sends them again. */
unsigned core_sendable(const struct core *core, int32_t peer, uint64_t previous_index, unsigned count)
{
    const struct raft_configuration *committed = &core->raft.configuration_committed;
    const uint64_t index = core->raft.configuration_uncommitted_index;

    if (index == 0 || previous_index + count < index || core_is_voter(core, peer)) {
        return count;
    }
    for (unsigned i = 0; i < committed->n; i++) {
        if (committed->servers[i].id == core_raft_id(peer) && committed->servers[i].role == RAFT_VOTER) {
            return previous_index < index ? (unsigned)(index - 1 - previous_index) : 0;
        }
    }
    return count;
}

/* Rule 2. A follower that handles this message reads nothing of its configuration but its own role. */
void core_feed_vote(struct core *core, struct raft_message *request, int32_t sender)
{
    struct raft *raft = &core->raft;
    const struct raft_configuration real = raft->configuration;
    struct raft_server self = {.id = raft->id, .address = raft->address, .role = RAFT_VOTER};

    if (core_is_voter(core, core->options.identity.id)) {
        core_feed(core, request, sender);
        return;
    }
    ASSERT(raft->state == RAFT_FOLLOWER);
    raft->configuration = (struct raft_configuration){.servers = &self, .n = 1};
    core_feed(core, request, sender);
    raft->configuration = real;
}

/* The library forgets a silent leader only by standing for election. An observer would believe in it for ever, tell
 * nodes so, and refuse its vote. */
void core_observer_timeout(struct core *core)
{
    struct raft *raft = &core->raft;

    if (raft->state == RAFT_FOLLOWER && (!core_is_voter(core, core->options.identity.id) || core_abstains(core)) &&
        !raft->snapshot.installing && core->now_ms >= raft_timeout(raft)) {
        raft_free(raft->follower_state.current_leader.address);
        raft->follower_state.current_leader.address = NULL;
        raft->follower_state.current_leader.id = 0;
    }
}

bool core_may_change(const struct core *core)
{
    return !core->failed && core->role_leader && core->raft.configuration_uncommitted_index == 0 &&
           raft_transferee(&core->raft) == 0;
}

uint64_t core_change(struct core *core, uint64_t now_ms, const struct quorum_members *members)
{
    const struct quorum_member *self = members_find(members, core->options.identity.id);
    const uint64_t index = log_last(&core->log) + 1;
    struct buffer encoded = {0};
    struct log_entry *entry;

    ASSERT(core_may_change(core) && self != NULL && self->votes && members->lineage != 0);
    (void)core_enter(core, now_ms);
    members_encode(members, &encoded);
    entry = log_entry_create(1, LOG_CONFIGURATION, buffer_bytes(&encoded));
    if (core_submit_entries(core, &entry, 1) != 0) {
        core_fail(core, "the Raft library rejected a change of the members");
    }
    log_entry_unref(entry);
    buffer_deinit(&encoded);
    core_settle(core);
    return index;
}
