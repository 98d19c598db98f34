/* What a leader changes about the members: what was asked for, and by itself
 *
 *     - a controller that greets it becomes an observer
 *     - an observer that is silent for long, or has lost its log, is dropped
 *     - a member's address and directory id become what its hello says
 *     - a static quorum gets its addresses into the log when a voter runs without the list of voters
 *
 * One change is in the log at a time. A timer checks the conditions, so nothing here depends on further traffic. A
 * static quorum stays static until its first change. */
#include "controller/quorum/quorum_state.h"

#include "common/trace/trace.h"

/* In election timeouts. */
#define OBSERVER_SILENCE 60
#define HELLO_LIFE 3

bool quorum_allows_changes(const struct quorum *quorum)
{
    return quorum->changes_allowed || quorum->core.members.lineage != 0;
}

void quorum_allow_changes(struct quorum *quorum, bool allowed)
{
    if (quorum->changes_allowed != allowed && !quorum->failed) {
        quorum->changes_allowed = allowed;
        peers_greet(quorum, false);
    }
}

enum status quorum_change(struct quorum *quorum, struct quorum_change *change)
{
    if (change->kind != QUORUM_TRANSFER && !quorum_allows_changes(quorum)) {
        return STATUS_UNSUPPORTED;
    }
    if (quorum->change != NULL) {
        return STATUS_BUSY;
    }
    change->why = NULL;
    change->begun_ms = quorum_now_ms(quorum);
    change->term = quorum->core.role_term;
    change->goal_index = quorum->core.commit_index;
    change->index = 0;
    quorum->change = change;
    env_timer_start(quorum->env, &quorum->tend_timer, 1);
    return STATUS_OK;
}

static uint64_t submit(struct quorum *quorum, struct quorum_members *next, const char *what, int32_t id)
{
    next->lineage = quorum->core.lineage;
    trace_info("quorum_changed", T_TEXT("change", what), T_INT("controller", id),
               T_INT("voters", members_voter_count(next)));
    return core_change(&quorum->core, quorum_now_ms(quorum), next);
}

/* Whether the member responds, and has the log up to the last change. */
static bool is_present(const struct quorum *quorum, int32_t id)
{
    const struct quorum_peer *peer = quorum_peer_of(quorum, id);

    return id == quorum->options.id ||
           (peer != NULL && quorum_match_index(quorum, id) >= quorum->core.members_index &&
            env_now_ns(quorum->env) - peer->last_contact_ns < quorum->options.election_timeout_ms * NS_PER_MS);
}

/* Q6. A change is in force at once, so without this majority it would stop the quorum and could not be undone. A voter
 * that stopped just before the request still seems present, so each must have been heard after `since_ms`. */
static bool majority_is_present(const struct quorum *quorum, const struct quorum_members *next, uint64_t since_ms)
{
    int present = 0;

    for (int i = 0; i < next->count; i++) {
        const int32_t id = next->list[i].id;

        present += next->list[i].votes && is_present(quorum, id) &&
                   (id == quorum->options.id || quorum_peer_of(quorum, id)->last_contact_ns / NS_PER_MS > since_ms);
    }
    return present > members_voter_count(next) / 2;
}

static enum status refuse(struct quorum_change *change, enum status status, const char *why)
{
    change->why = why;
    return status;
}

static bool directory_differs(const struct quorum_change *change, const struct quorum_member *member)
{
    return !uuid_is_zero(change->directory_id) && !uuid_is_zero(member->directory_id) &&
           !uuid_equal(change->directory_id, member->directory_id);
}

/* The next four return STATUS_OK if the change can be made now, and STATUS_BUSY if it has to wait. */

static enum status judge_addition(const struct quorum *quorum, struct quorum_change *change,
                                  const struct quorum_member *member)
{
    const uint64_t goal_index = change->goal_index;

    if (member != NULL && member->votes) {
        return refuse(change, STATUS_EXISTS, "The controller is a voter already.");
    }
    if (members_voter_count(&quorum->members) == QUORUM_DYNAMIC_VOTERS_MAX) {
        return refuse(change, STATUS_INVALID, "The quorum has 7 voters, which is the maximum.");
    }
    if (member == NULL && quorum->members.count == QUORUM_MEMBERS_MAX) {
        return refuse(change, STATUS_BUSY,
                      "The quorum has 10 controllers, which is the maximum. Unregister an observer first.");
    }
    if (member == NULL) {
        return refuse(change, STATUS_BUSY,
                      "No controller with this id observes the quorum. Start it with an empty directory, the cluster's "
                      "cluster.id and controller.quorum.bootstrap.servers, and without controller.quorum.voters.");
    }
    if (directory_differs(change, member)) {
        return refuse(change, STATUS_BUSY, "The controller with this id has another directory id.");
    }
    /* It must have what was committed one check ago: a busy leader's last entry is never on another disk. */
    change->goal_index = quorum->core.commit_index;
    if (!is_present(quorum, member->id) || quorum_match_index(quorum, member->id) < goal_index) {
        return refuse(change, STATUS_BUSY, "The controller has not caught up with the leader.");
    }
    return STATUS_OK;
}

static enum status judge_removal(const struct quorum *quorum, struct quorum_change *change,
                                 const struct quorum_member *member)
{
    if (member == NULL || !member->votes || directory_differs(change, member)) {
        return refuse(change, STATUS_NOT_FOUND, "No voter has this id and directory id.");
    }
    if (member->id == quorum->options.id) {
        return refuse(change, STATUS_INVALID, core_has_peers(&quorum->core) ? "The leader cannot remove itself."
                                                                            : "The last voter cannot be removed.");
    }
    return STATUS_OK;
}

static enum status judge_forgetting(struct quorum_change *change, const struct quorum_member *member)
{
    if (member == NULL) {
        return refuse(change, STATUS_NOT_FOUND, "No controller with this id is known.");
    }
    return member->votes ? refuse(change, STATUS_INVALID, "The controller is a voter; remove it first.") : STATUS_OK;
}

static enum status judge(const struct quorum *quorum, struct quorum_change *change, struct quorum_members *next)
{
    const struct quorum_member *member = members_find(next, change->id);
    const enum status status = change->kind == QUORUM_ADD_VOTER      ? judge_addition(quorum, change, member)
                               : change->kind == QUORUM_REMOVE_VOTER ? judge_removal(quorum, change, member)
                                                                     : judge_forgetting(change, member);

    if (status != STATUS_OK) {
        return status;
    }
    if (change->kind == QUORUM_FORGET) {
        members_remove(next, change->id);
    } else {
        next->list[member - next->list].votes = change->kind == QUORUM_ADD_VOTER;
    }
    return majority_is_present(quorum, next, change->begun_ms)
               ? STATUS_OK
               : refuse(change, STATUS_BUSY, "A majority of the resulting voters must be running and caught up.");
}

/* The next two return STATUS_BUSY until the change has ended. */

static enum status advance_change(struct quorum *quorum, struct quorum_change *change)
{
    static const char *const words[] = {[QUORUM_ADD_VOTER] = "voter added",
                                        [QUORUM_REMOVE_VOTER] = "voter removed",
                                        [QUORUM_FORGET] = "observer unregistered"};
    const struct core *core = &quorum->core;
    struct quorum_members next = quorum->members;
    enum status status;

    if (change->index != 0 && core->applied_index >= change->index &&
        log_term(&core->log, change->index) == change->term) {
        return STATUS_OK;
    }
    if (!core->role_leader || core->role_term != change->term) {
        return refuse(change, change->index != 0 ? STATUS_UNKNOWN_OUTCOME : STATUS_NOT_LEADER, NULL);
    }
    if (change->index != 0) {
        return core->applied_index >= change->index ? STATUS_OK : STATUS_BUSY;
    }
    if (!core_may_change(core)) {
        return refuse(change, STATUS_BUSY, "The previous change of the quorum is not committed.");
    }
    status = judge(quorum, change, &next);
    if (status != STATUS_OK) {
        return status;
    }
    change->index = submit(quorum, &next, words[change->kind], change->id);
    if (change->kind == QUORUM_FORGET && quorum_peer_of(quorum, change->id) != NULL) {
        quorum_peer_of(quorum, change->id)->applies = false;
    }
    return refuse(change, STATUS_BUSY, NULL);
}

/* The present voter with most of the log among those that `wanted` allows; QUORUM_ID_UNKNOWN: there is none. */
static int32_t choose_successor(const struct quorum *quorum, int32_t wanted)
{
    int32_t best = QUORUM_ID_UNKNOWN;

    for (int i = 0; i < quorum->members.count; i++) {
        const struct quorum_member *member = &quorum->members.list[i];

        if (member->votes && member->id != quorum->options.id && is_present(quorum, member->id) &&
            (wanted == QUORUM_ID_UNKNOWN || wanted == member->id) &&
            (best == QUORUM_ID_UNKNOWN ||
             quorum_match_index(quorum, member->id) > quorum_match_index(quorum, best))) {
            best = member->id;
        }
    }
    return best;
}

static enum status advance_transfer(struct quorum *quorum, struct quorum_change *change)
{
    struct core *core = &quorum->core;
    const uint64_t now_ms = quorum_now_ms(quorum);
    const int32_t leader_id = core->role_leader_id;
    int32_t successor;

    if (leader_id == QUORUM_ID_UNKNOWN) {
        return refuse(change, STATUS_BUSY, "No leader was elected.");
    }
    if (change->id == QUORUM_ID_UNKNOWN ? !core->role_leader : change->id == leader_id) {
        return STATUS_OK;
    }
    if (!core->role_leader) {
        return refuse(change, STATUS_NOT_LEADER, NULL);
    }
    if (change->id == QUORUM_ID_UNKNOWN ? !core_has_peers(core) : !core_is_voter(core, change->id)) {
        return refuse(change, STATUS_NOT_FOUND, "There is no such voter to take over.");
    }
    successor = choose_successor(quorum, change->id);
    /* The library refuses proposals for an election timeout if the successor lacks an entry, so this first waits for
     * a moment in which it has all. */
    if (successor != QUORUM_ID_UNKNOWN && (quorum_match_index(quorum, successor) == log_last(&core->log) ||
                                           now_ms - change->begun_ms >= quorum->options.election_timeout_ms)) {
        core_resign(core, now_ms, successor);
    }
    return refuse(change, STATUS_BUSY, "The voter that is to lead is not running, or has not caught up.");
}

static void tend_request(struct quorum *quorum)
{
    struct quorum_change *change = quorum->change;
    enum status status =
        change->kind == QUORUM_TRANSFER ? advance_transfer(quorum, change) : advance_change(quorum, change);

    if (status == STATUS_BUSY && change->index == 0 && quorum_now_ms(quorum) - change->begun_ms >= change->timeout_ms) {
        status = STATUS_TIMEOUT;
    }
    quorum_perform(quorum);
    if (status != STATUS_BUSY && !quorum->failed) {
        change->why = status == STATUS_OK ? NULL : change->why;
        quorum->change = NULL;
        change->done(change, status);
    }
}

static bool is_outdated(const struct quorum_member *stored, const struct quorum_member *said)
{
    return stored->port != said->port || strcmp(stored->host, said->host) != 0 ||
           !uuid_equal(stored->directory_id, said->directory_id);
}

/* A controller repeats its hello while it has no leader. Its silence would not do as a measure, because a new leader
 * counts that from its election. */
static bool asks_to_join(const struct quorum *quorum, const struct quorum_peer *peer)
{
    const uint64_t life_ns = (uint64_t)HELLO_LIFE * quorum->options.election_timeout_ms * NS_PER_MS;

    return peer->applies && peer->greeted_ns != 0 && env_now_ns(quorum->env) - peer->greeted_ns < life_ns;
}

/* Edits `next` for one peer, and returns the words for the log; NULL: nothing is to change. */
static const char *tend_peer(const struct quorum *quorum, const struct quorum_peer *peer, struct quorum_members *next)
{
    const struct quorum_member *member = members_find(next, peer->id);
    struct quorum_member said = peer->said;

    if (guard_is_foreign(quorum, peer) && (member == NULL || member->votes)) {
        return NULL;
    }
    if (member == NULL) {
        if (!asks_to_join(quorum, peer) || next->count == QUORUM_MEMBERS_MAX) {
            return NULL;
        }
        members_put(next, &said);
        return "observer added";
    }
    if (!member->votes && (peer_is_silent(quorum, peer, OBSERVER_SILENCE) || core_is_denied(&quorum->core, peer->id))) {
        members_remove(next, peer->id);
        return "observer dropped";
    }
    if (next->lineage == 0 || peer->greeted_ns == 0 || !is_outdated(member, &said)) {
        return NULL;
    }
    said.votes = member->votes;
    members_put(next, &said);
    return "address or directory updated";
}

/* In a static quorum only the files have addresses, and nodes learn none. A voter whose file has no list may have
 * moved, so the log must take over. Returns such a voter, or QUORUM_ID_UNKNOWN. The log's addresses replace those of
 * the files, so all of them must be known first. */
static int32_t find_unlisted_voter(const struct quorum *quorum)
{
    int32_t found = quorum->options.voter_count == 0 ? quorum->options.id : QUORUM_ID_UNKNOWN;

    for (int i = 0; i < quorum->members.count; i++) {
        const struct quorum_member *member = &quorum->members.list[i];
        const struct quorum_peer *peer = quorum_peer_of(quorum, member->id);

        if (member->host[0] == '\0') {
            return QUORUM_ID_UNKNOWN;
        }
        if (peer != NULL && peer->greeted_ns != 0 && peer->announcement.unlisted && !guard_is_foreign(quorum, peer)) {
            found = member->id;
        }
    }
    return found;
}

static void tend_members(struct quorum *quorum)
{
    const struct quorum_member self = quorum_self(quorum);
    struct quorum_members next = quorum->members;
    const int32_t unlisted = next.lineage == 0 ? find_unlisted_voter(quorum) : QUORUM_ID_UNKNOWN;

    if (unlisted != QUORUM_ID_UNKNOWN) {
        (void)submit(quorum, &next, "address or directory updated", unlisted);
        return;
    }
    if (next.lineage != 0 && is_outdated(members_find(&next, self.id), &self)) {
        members_put(&next, &self);
        (void)submit(quorum, &next, "address or directory updated", self.id);
        return;
    }
    for (int i = 0; i < quorum->peer_count; i++) {
        const char *what = tend_peer(quorum, quorum->peers[i], &next);

        if (what != NULL) {
            (void)submit(quorum, &next, what, quorum->peers[i]->id);
            return;
        }
    }
}

void changes_tend(void *context)
{
    struct quorum *quorum = context;
    const struct quorum_options *options = &quorum->options;

    quorum_enter(quorum);
    if (quorum->change != NULL && !quorum->failed) {
        tend_request(quorum);
    }
    if (quorum->failed) {
        return;
    }
    peers_prune(quorum);
    peers_greet(quorum, true);
    refill_tend(quorum);
    guard_tend(quorum);
    if (core_may_change(&quorum->core) && quorum_allows_changes(quorum)) {
        tend_members(quorum);
        quorum_perform(quorum);
    }
    if (!quorum->failed) {
        const bool busy = quorum->change != NULL || (quorum->core.role_leader && !core_may_change(&quorum->core));

        env_timer_start(quorum->env, &quorum->tend_timer,
                        (busy ? options->heartbeat_ms : options->election_timeout_ms) * NS_PER_MS);
    }
}
