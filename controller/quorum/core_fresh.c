/* Voters whose directory is new. Such a voter may have had another disk, and may have acknowledged entries on it that
 * the quorum counts on. Nothing tells a lost disk from a first start, so both are treated alike: a directory is fresh
 * from its formatting until everything that an earlier one can have acknowledged is on it again.
 *
 *     1. The vote of a fresh voter, also a candidate's own, is held back until the votes that came suffice without
 *        trusting it (core_ballot_counts).
 *     2. A voter is fresh no more when its disk reaches a commit index that a leader sent since the voter's start, and
 *        has an entry of that leader's term or a later one. What that leader had committed is at or below the index,
 *        and what earlier leaders had committed precedes its first entry. The voter need not hear that this entry is
 *        committed: the leader may die before it says so, and a fresh voter beside one that is not elects nobody.
 *     3. Rule 1 counts by the candidate's list of voters, which can be outdated once the members have changed. A fresh
 *        controller that knows of such changes therefore neither votes nor stands for election (core_abstains).
 *     4. A majority of fresh voters elects a leader only to start a quorum, when no voter with a log is known
 *        (struct core_founding).
 *
 * Whether it is fresh stands beside term and vote in the log, so there is no crash between formatting and marking. */
#include "controller/quorum/core.h"

#include "common/base/assert.h"

/* Election timeouts within which the other voters elect a leader if they can. */
#define ABSTENTION_WARN_TIMEOUTS UINT64_C(5)

/* Whether an entry that was ever committed is known to one of those who have voted, whatever a minority of disks has
 * forgotten: each of them has compared its log with the candidate's. */
static bool core_ballot_counts(const struct core *core)
{
    const int voters = members_voter_count(&core->members);
    const int majority = voters / 2 + 1;
    const int granted = __builtin_popcount(core->ballot.granted);
    const int fresh = __builtin_popcount(core->ballot.fresh);

    /* Either this is the first start of all, or a majority of disks was lost. A used log means the latter, unless the
     * voters crashed between storing the first entries and their flag: then a majority has entries, and the election
     * needs every voter, so that the best log wins. */
    if (fresh >= majority && core->members.lineage == 0) {
        return core->founding.used ? granted == voters && core->founding.empty_voters < majority
                                   : core->now_ms >= core->founding.not_before_ms;
    }
    /* Of any majority one is among them that is not fresh, or they are too few for the library anyway. */
    return granted - fresh > voters - majority;
}

bool core_abstains(const struct core *core)
{
    const struct quorum_member *self = members_find(&core->members, core->options.identity.id);

    if (!core->fresh || (core->options.voter_count > 0 && core->members.lineage == 0)) {
        return false;
    }
    /* An entry that names this directory follows all that an earlier one acknowledged, because a new log always gets
     * a new directory id. A new voter depends on this: it can be needed before it is marked as caught up. */
    return self == NULL || uuid_is_zero(self->directory_id) ||
           !uuid_equal(self->directory_id, core->options.directory_id);
}

/* A voter that starts on an older copy of its directory has forgotten acknowledgements too, and does not know it. With
 * a voter that lags it would outvote the intact one, so all voters get some time to compare their logs. */
static bool core_ballot_awaits_all(const struct core *core)
{
    return core->ballot.pre_vote && core->founding.used && !core->has_had_leader &&
           core->now_ms < core->founding.unanimous_until_ms &&
           __builtin_popcount(core->ballot.granted) < members_voter_count(&core->members);
}

bool core_ballot_take(struct core *core, int voter, const struct edge_message *message)
{
    struct core_ballot *ballot = &core->ballot;
    const bool pre_vote = core->raft.candidate_state.in_pre_vote;
    const uint32_t own = 1U << core_place(core, core->options.identity.id);
    const uint32_t bit = 1U << voter;

    ASSERT(core->raft.state == RAFT_CANDIDATE && message->vote_result.granted);
    if (message->vote_result.pre_vote != pre_vote ||
        message->term != raft_current_term(&core->raft) + (pre_vote ? 1 : 0)) {
        return false; /* of another round */
    }
    if (ballot->term != message->term || ballot->pre_vote != pre_vote) {
        *ballot = (struct core_ballot){message->term, pre_vote, own, core->fresh ? own : 0};
    }
    ballot->granted |= bit;
    ballot->fresh = message->fresh ? ballot->fresh | bit : ballot->fresh & ~bit;
    return core_ballot_counts(core) && !core_ballot_awaits_all(core);
}

void core_note_refusal(struct core *core, const struct edge_message *message)
{
    const bool refuses = message->kind == EDGE_VOTE && core_abstains(core);
    const bool refused = message->kind == EDGE_VOTE_RESULT && message->fresh && !message->vote_result.granted;

    if ((refuses || refused) && core->refusal_ms == 0) {
        core->refusal_ms = core->now_ms;
    }
}

bool core_ballot_withheld(const struct core *core)
{
    if (core->refusal_ms != 0 &&
        core->now_ms - core->refusal_ms >= ABSTENTION_WARN_TIMEOUTS * core->options.election_timeout_ms) {
        return true;
    }
    return core->raft.state == RAFT_CANDIDATE &&
           __builtin_popcount(core->ballot.granted) > members_voter_count(&core->members) / 2 &&
           !core_ballot_counts(core);
}

/* Whether the log up to `index` has all that the goal stands for. */
static bool core_goal_met(const struct core *core, struct core_goal goal, uint64_t index)
{
    return goal.term != 0 && goal.index <= index && log_term(&core->log, index) >= goal.term;
}

void core_hear_commit(struct core *core, uint64_t term, uint64_t index)
{
    const struct core_goal goal = {term, index};

    core->refusal_ms = 0;
    /* A leader's first commit index stays the goal, because a disk never reaches the last one of a busy leader. The
     * next leader's replaces it, unless only the disk has yet to finish. */
    if (core->fresh && core->fresh_goal.term != term && !core_goal_met(core, core->fresh_goal, log_last(&core->log))) {
        core->fresh_goal = goal;
    }
    if (core->contact.term != term) {
        core->contact = goal;
    }
}

void core_settle_fresh(struct core *core)
{
    const struct raft *raft = &core->raft;

    if (core->leading) {
        core_hear_commit(core, raft_current_term(raft), raft_commit_index(raft));
    } else if (core_leader_id(core) == QUORUM_ID_UNKNOWN) {
        core->contact = (struct core_goal){0}; /* the same leader may be far ahead when it is heard again */
    }
    /* The leader may be gone by now: a slow disk must not keep the voters that are left from electing another. */
    if (core->fresh && !raft->snapshot.installing && core_goal_met(core, core->fresh_goal, raft->last_stored)) {
        core->fresh = false;
        core_hard_state(core, core->hard_term, core->hard_vote);
    }
}

bool core_caught_up(const struct core *core)
{
    const struct raft *raft = &core->raft;

    /* A new leader's commit index can be lower than its predecessor's until an entry of its own term is committed, so
     * that entry must be applied too. */
    return !core->fresh && !raft->snapshot.installing && core->role_leader_id != QUORUM_ID_UNKNOWN &&
           core->contact.term == raft_current_term(raft) && core_goal_met(core, core->contact, core->applied_index) &&
           core_goal_met(core, core->contact, raft->last_stored);
}
