/* The quorum without the world: the Raft library's state machine, the log in memory, proposals. An event goes in by one
 * of the calls below, effects come out in core->effects, in the order in which they must be performed. No I/O, no
 * clock: time is an argument in milliseconds, the next deadline a value. Shared by the program, the unit tests and the
 * simulator.
 *
 *     peers' frames --> edge_judge --> raft_step --> update --> effects: write, send, apply, answer
 *     durable ticket ------------------^
 *     deadline reached ----------------^
 *
 * Invariants, checked on every event:
 *
 *     1. the commit index never decreases
 *     2. commit index <= last index; applied index <= commit index
 *     3. an entry counts as stored only when the very write that carries it is durable (tickets)
 *
 * A broken invariant, or an error of the library on anything but a submission, is a CORE_FATAL effect (rule Q10); after
 * it the core ignores every event. */
#ifndef QUORUM_CORE_H
#define QUORUM_CORE_H

#include "controller/quorum/edge.h"
#include "controller/quorum/log.h"
#include "controller/quorum/quorum.h"

#include <raft.h>

struct core_options {
    struct edge_identity identity;
    struct uuid directory_id;
    int32_t voters[QUORUM_VOTERS_MAX]; /* that the quorum starts with, ascending; none: this controller joins one */
    int voter_count;
    uint32_t election_timeout_ms;
    uint32_t heartbeat_ms;
    uint32_t seed;
    size_t inflight_bytes_max;
    uint32_t inflight_entries_max;
    struct edge_limits limits;
    struct edge_rules rules;
    bool (*accept)(void *context, uint64_t index, struct bytes snapshot); /* as in struct quorum_handler */
    void *context;
};

/* What a snapshot is a snapshot of. */
struct core_snapshot {
    uint64_t index;
    uint64_t term;
    uint64_t configuration_index;
    struct buffer configuration; /* the library's encoding */
};

enum core_effect_kind {
    /* Queue (term, vote) for the disk; frames that follow may leave only when `ticket` is durable. */
    CORE_HARD_STATE,
    /* Queue the entry for the disk; it replaces what is at `index` and behind. */
    CORE_APPEND,
    CORE_SEND,          /* to `peer`: a frame */
    CORE_SEND_SNAPSHOT, /* to `peer`: the newest snapshot, whose index is `index` */
    /* Make the received snapshot (core->incoming) durable, then forget the log on disk, then call core_installed. */
    CORE_INSTALL,
    CORE_RESTORE,       /* give the snapshot that was installed to the state machine */
    CORE_APPLY,
    CORE_DONE,
    CORE_ROLE,
    CORE_FATAL
};

struct core_effect {
    enum core_effect_kind kind;
    int32_t peer;               /* CORE_SEND*; CORE_ROLE: the leader or QUORUM_ID_UNKNOWN */
    uint64_t ticket;            /* CORE_HARD_STATE, CORE_APPEND: ascending */
    uint64_t index;             /* CORE_APPEND, CORE_APPLY, CORE_SEND_SNAPSHOT */
    /* CORE_HARD_STATE, CORE_SEND_SNAPSHOT, CORE_ROLE; CORE_APPEND: of the entry before it */
    uint64_t term;
    uint64_t vote;              /* CORE_HARD_STATE: raft id or 0 */
    bool fresh;                 /* CORE_HARD_STATE */
    bool leader;                /* CORE_ROLE */
    struct log_entry *entry;    /* CORE_APPEND, CORE_APPLY: one reference */
    struct buffer frame;        /* CORE_SEND: owned */
    struct quorum_proposal *proposal; /* CORE_DONE */
    enum status status;         /* CORE_DONE */
    const char *what;           /* CORE_FATAL */
};

/* A snapshot that comes in chunks, then waits to be delivered, then to be durable. */
struct core_incoming {
    bool complete;
    bool held;         /* Q7: complete, but our own snapshot is being written */
    int32_t sender;
    uint64_t term;     /* of the message */
    uint32_t crc;
    uint64_t total;
    struct core_snapshot snapshot;
    struct buffer data;
};

/* The voters that have granted a vote in this round; bits are places among the members. */
struct core_ballot {
    uint64_t term; /* of the messages; 0: nobody yet */
    bool pre_vote;
    uint32_t granted;
    uint32_t fresh; /* those of them whose directory is new */
};

/* A commit index, and the term of the leader that sent it. */
struct core_goal {
    uint64_t term; /* 0: there is no goal yet */
    uint64_t index;
};

/* What decides whether a majority may elect the first leader after a start. The owner keeps it up to date. */
struct core_founding {
    bool used;              /* this log or its snapshot has a command, so the quorum has had its first start */
    uint64_t not_before_ms; /* if not used: until then, a voter that has a log may exist */
    int empty_voters;       /* not known to have any entry of a leader */
    uint64_t unanimous_until_ms; /* if used: until then, the first election since the start needs every voter */
};

struct core {
    struct raft raft;
    struct raft_tracer tracer;
    struct core_options options;
    struct log log;
    struct quorum_members members; /* of the newest configuration in the log, which is in force */
    uint64_t members_index;        /* and term: of that configuration */
    uint64_t members_term;
    uint64_t members_version;      /* counts changes of `members` */
    uint64_t lineage;              /* 0: the log has nothing yet that a leader sent */
    struct buffer applied_configuration; /* as of applied_index, for snapshots */
    uint64_t applied_configuration_index;
    uint64_t now_ms;
    uint64_t ticket;             /* last one given out */
    uint64_t hard_term;          /* as last queued for the disk */
    uint64_t hard_vote;
    bool fresh;                  /* the directory is new: core_fresh.c */
    struct core_goal fresh_goal; /* fresh: what the disk must have to end that */
    struct core_goal contact;    /* the first commit index since contact with the present leader began */
    struct core_ballot ballot;   /* candidate */
    bool has_had_leader; /* since the start */
    struct core_founding founding;
    uint64_t refusal_ms;         /* when a fresh voter first refused a vote since a leader was heard; 0: none did */
    uint64_t commit_index;       /* highest seen */
    uint64_t stored_commit_index; /* known to be committed before this start; the library does not learn it */
    uint64_t applied_index;
    size_t applied_bytes;        /* since the last core_apply_more */
    bool started;
    bool failed;                 /* after CORE_FATAL */
    bool mute;                   /* drop the messages of this step */
    bool leading;                /* as of the last update */
    bool saving;                 /* our own snapshot is being written */
    uint64_t saving_index;
    uint64_t saving_keep;        /* log entries up to here may go when it is */
    uint64_t own_index;          /* leader: the entry that makes it ready; 0: not appended yet */
    /* Leader, by member: since when it has done nothing but deny what it is known to have; 0: it has not. */
    uint64_t denied_ms[QUORUM_MEMBERS_MAX];
    uint64_t hurry_end_ms;       /* elections begin soon until then; 0: after the ordinary timeout */
    unsigned hurry_doublings;    /* of the hurried timeout, since a leader was last known */
    struct log_entry **submitting; /* during a submission: what is submitted */
    struct core_incoming incoming;

    /* Proposals: waiting for the end of the turn, then in the log by ascending index, or finished without that. */
    struct list commands;
    struct list barriers;
    struct list inflight;
    struct list finished;
    uint64_t barrier_index;      /* the barrier entry in flight, or 0 */
    size_t inflight_bytes;

    /* What `role` was told last. */
    bool role_leader;
    uint64_t role_term;
    int32_t role_leader_id;

    struct core_effect *effects;
    size_t effect_count;
    size_t effect_capacity;
};

void core_init(struct core *core, const struct core_options *options);
/* Drops effects that were not performed. Proposals must have been taken back (core_close). */
void core_deinit(struct core *core);
/* Every proposal becomes a CORE_DONE effect with STATUS_CLOSED. */
void core_close(struct core *core);

/* Before the start: what the disk had. `log` (moved) holds the entries. If it is empty and `snapshot` is NULL,
 * effects create the first term and, unless this controller joins, the first entry: the directory is new, or a crash
 * tore its beginning. The effects (hard state, entries) must be durable before core_start. */
void core_prepare(struct core *core, uint64_t term, uint64_t vote, bool fresh, struct log *log,
                  const struct core_snapshot *snapshot);
/* `snapshot` may be NULL; borrowed. */
void core_start(struct core *core, uint64_t now_ms, const struct core_snapshot *snapshot);

/* Events. */

/* False: the message contradicts an entry that is committed here. Nothing was taken over from it, and its connection
 * should end. Either the sender lies or a majority of disks has forgotten what it acknowledged: this one has not. */
MUST_USE bool core_receive(struct core *core, uint64_t now_ms, struct edge_message *message);
void core_timeout(struct core *core, uint64_t now_ms);
/* The next two make elections come soon, by the pre-vote, which those who hear a leader refuse. The connection of
 * another voter ended: if he leads, he is gone most probably. */
void core_lose_peer(struct core *core, uint64_t now_ms, int32_t id);
/* Another voter can be reached now: if nobody leads, that may have been all that was missing. */
void core_meet_peer(struct core *core, uint64_t now_ms);
/* Everything up to `ticket` is durable. */
void core_durable(struct core *core, uint64_t now_ms, uint64_t ticket);
/* The snapshot of the last CORE_INSTALL is durable and the log on disk forgotten. */
void core_installed(struct core *core, uint64_t now_ms);
/* The snapshot begun by core_snapshot_begin is durable. */
void core_snapshot_saved(struct core *core, uint64_t now_ms);
/* It is not written: the log stays as it is. */
void core_snapshot_drop(struct core *core, uint64_t now_ms);
/* A leader gives up its term, for instance because the process stood still. */
void core_step_down(struct core *core, uint64_t now_ms);
/* A leader hands over to the voter `id`, or with QUORUM_ID_UNKNOWN to one that the library chooses. */
void core_resign(struct core *core, uint64_t now_ms, int32_t id);
/* Whether core_change may be called: this node leads, has committed an entry of its term (Q5) and the last change,
 * and is not handing over. */
bool core_may_change(const struct core *core);
/* Appends a configuration, which is in force at once, and returns its index. It differs from core->members in one
 * member, besides addresses, and this node stays a voter. */
uint64_t core_change(struct core *core, uint64_t now_ms, const struct quorum_members *members);
/* Everything proposed since the last call goes into the log at once. */
void core_submit(struct core *core, uint64_t now_ms);
/* An event may leave committed entries unapplied. The owner then calls core_apply_more in a later turn. */
bool core_has_unapplied(const struct core *core);
void core_apply_more(struct core *core, uint64_t now_ms);

/* Queues for core_submit. Borrows `data`, shares `proposal`. */
void core_propose(struct core *core, struct bytes data, struct quorum_proposal *proposal);
void core_barrier(struct core *core, struct quorum_proposal *proposal);
/* True if core_submit has something to do. */
bool core_has_work(const struct core *core);

/* False if no snapshot can be taken now. Else *snapshot (deinit it) describes one of the state as of the last applied
 * entry, whose writing begins; `keep_after`: the older snapshot's index, the log is kept behind it. */
MUST_USE bool core_snapshot_begin(struct core *core, uint64_t keep_after, struct core_snapshot *snapshot);
void core_snapshot_deinit(struct core_snapshot *snapshot);

/* When core_timeout is due. */
uint64_t core_deadline_ms(const struct core *core);
bool core_is_voter(const struct core *core, int32_t id);
/* True unless this node is the only voter. */
bool core_has_peers(const struct core *core);
/* Leader: whether the member has denied for an election timeout what it is known to have, as after a new disk. */
bool core_is_denied(const struct core *core, int32_t id);
/* The members of the newest configuration in `log`, or else in `snapshot`, which may be NULL; none if there is neither.
 * False: it cannot be decoded. */
MUST_USE bool core_stored_members(const struct log *log, const struct core_snapshot *snapshot,
                                  struct quorum_members *members);
/* What `id` is known to have on disk, if leader; else 0. */
uint64_t core_match_index(const struct core *core, int32_t id);
int32_t core_leader_id(const struct core *core);
/* As quorum_status.caught_up. */
bool core_caught_up(const struct core *core);
/* True if a majority has voted for this candidate in the present round, and too many of them are fresh; or if a
 * fresh voter has refused its vote, and no leader has been elected without it. */
bool core_ballot_withheld(const struct core *core);

/* Raft ids begin at 1, node ids at 0. */
static inline raft_id core_raft_id(int32_t id)
{
    return (raft_id)id + 1;
}

static inline int32_t core_node_id(raft_id id)
{
    return (int32_t)(id - 1);
}

/* Between core.c, core_update.c, core_fresh.c and core_members.c. */

/* True if the core can take an event; sets its time, which never goes back. */
bool core_enter(struct core *core, uint64_t now_ms);
/* Submits `count` entries at once; they become the library's log's, or nothing happens. */
int core_submit_entries(struct core *core, struct log_entry **entries, size_t count);

/* One event through the library, and its update turned into effects. Not zero: only for submissions and transfers. */
int core_step(struct core *core, struct raft_event *event);
/* After the steps of an event: applies what is committed, completes proposals, reports the role. */
void core_settle(struct core *core);
struct core_effect *core_effect(struct core *core, enum core_effect_kind kind);
void core_hard_state(struct core *core, uint64_t term, uint64_t vote);
/* The place of `id` among the members, or -1. */
int core_place(const struct core *core, int32_t id);
/* After every step: makes core->members what the library has. */
void core_follow_members(struct core *core);
/* Whether a configuration that `message` carries may be stored. */
bool core_accepts(const struct core *core, const struct edge_message *message, struct bytes configuration);
/* The state machine has reached the configuration at `index`. */
void core_note_applied(struct core *core, uint64_t index, struct bytes configuration);
/* Tells the library that the configuration at `index`, which is in the log, is committed. */
void core_commit_configuration(struct core *core, uint64_t index);
/* Before the library gets `append` from the leader of its term. */
void core_before_append(struct core *core, const struct raft_append_entries *append);
/* How many of `count` entries after `previous_index` the leader may send to `peer` now. */
unsigned core_sendable(const struct core *core, int32_t peer, uint64_t previous_index, unsigned count);
/* Feeds a request for a vote. */
void core_feed_vote(struct core *core, struct raft_message *request, int32_t sender);
int core_feed(struct core *core, struct raft_message *message, int32_t sender);
/* The election timeout has passed. */
void core_observer_timeout(struct core *core);
/* Whether this controller takes no part in elections, because its directory is new and the members may have changed. */
bool core_abstains(const struct core *core);
/* Notes the time if `message` asks this controller for a vote while it abstains, or is a fresh voter's refusal. */
void core_note_refusal(struct core *core, const struct edge_message *message);
/* Candidate: notes a vote that was granted. True: the votes of this round count, those that came before too. */
bool core_ballot_take(struct core *core, int voter, const struct edge_message *message);
/* The leader of `term` says that everything up to `index` is committed. */
void core_hear_commit(struct core *core, uint64_t term, uint64_t index);
/* After every event: whether this voter is fresh no more. */
void core_settle_fresh(struct core *core);
void core_fail(struct core *core, const char *what);
/* The end of a proposal that is in no list. */
void core_finish(struct core *core, struct quorum_proposal *proposal, enum status status);
/* Empties the list `head` of proposals, and ends each with `status`. */
void core_finish_all(struct core *core, struct list *head, enum status status);
void core_send(struct core *core, int32_t peer, struct edge_message *message);
/* Puts one entry of ours into the log by the library. */
void core_submit_barrier(struct core *core);
struct raft_configuration core_configuration_decode(struct core *core, struct bytes encoded);

#endif
