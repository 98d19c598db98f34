/* The replicated log of the controllers: entries proposed here are applied in the same order on every voter, and an
 * entry that was answered with STATUS_OK survives while a majority of the voters keeps its disks.
 *
 * Consensus itself is the Raft library's, driven by raft_step(); around it this folder has
 *
 *     quorum.c    wiring: performs effects on the env, feeds what comes back as events
 *     core.c      pure state around raft_step: memory log, proposals, timers as values
 *     edge.c      frames between controllers and the guard rules Q1-Q11 that the library needs
 *     wal.c       the log on disk;  snapshot.c: the snapshots next to it
 *     link.c      one outgoing connection per other controller;  peers.c: which controllers those are
 *     changes.c   what a leader changes about the members;  members.c: their encoding
 *     history.c   the identity of a history;  history_guard.c: keeps this controller out of other histories
 *
 * Everything runs on the loop of the env that was given to quorum_create. Callbacks never come from inside a call of
 * this header, except those of quorum_create. */
#ifndef QUORUM_QUORUM_H
#define QUORUM_QUORUM_H

#include "common/base/attributes.h"
#include "common/base/buffer.h"
#include "common/base/bytes.h"
#include "common/base/list.h"
#include "common/base/status.h"
#include "common/base/uuid.h"
#include "common/env/net.h"

#include <stdbool.h>
#include <stdint.h>

#define QUORUM_VOTERS_MAX 5          /* that a quorum starts with */
#define QUORUM_DYNAMIC_VOTERS_MAX 7  /* that it can grow to, so that five can be replaced by adding first */
#define QUORUM_MEMBERS_MAX 10        /* voters and observers */
#define QUORUM_BOOTSTRAP_MAX 10
#define QUORUM_ID_UNKNOWN (-1)
/* The first bytes of a connection between controllers. As the size of a Kafka frame they would be absurd, so one port
 * can serve both. */
#define QUORUM_PREAMBLE_SIZE 8
extern const uint8_t quorum_preamble[QUORUM_PREAMBLE_SIZE];

struct env;
struct log_entry;
struct quorum;
struct quorum_inbound;

struct quorum_voter {
    int32_t id; /* the controller's node.id, >= 0 */
    char host[NET_HOST_MAX + 1];
    uint16_t port;
    const struct sasl_identity *identity; /* as whom to sign in there; NULL: not at all. Borrowed likewise */
    struct tls *tls; /* of connections to it; NULL: plain. Borrowed for the quorum's life */
};

/* A controller that the leader replicates to. */
struct quorum_member {
    int32_t id;
    bool votes;               /* else it observes: it has the log, and counts towards no majority */
    struct uuid directory_id; /* zero: not known */
    char host[NET_HOST_MAX + 1];
    uint16_t port; /* 0: the address is not known */
};

struct quorum_members {
    /* 0: the quorum is static, and the log holds only the ids of the voters that it started with. Otherwise the log
     * holds all that is here. quorum_rebuild starts a new lineage, and controllers of different ones do not talk. */
    uint64_t lineage;
    int count;
    struct quorum_member list[QUORUM_MEMBERS_MAX]; /* ascending by id */
};

/* NULL: it is no member. */
const struct quorum_member *members_find(const struct quorum_members *members, int32_t id);
int members_voter_count(const struct quorum_members *members);

/* Guard rules of the edge. All are on in every program; tests and the simulator switch one off to see that its checkers
 * notice. */
struct edge_rules {
    bool q1_normalise_append; /* never let an AppendEntries reach below the commit index */
    bool q2_split_append;     /* a configuration entry is always the first of its AppendEntries */
    bool q3_answer_stale;     /* requests of older terms are answered by the edge */
    bool q4_adopt_term;       /* a denied pre-vote tells the candidate the voter's real term */
    bool q7_drop_votes;       /* vote results only for candidates; snapshots one at a time */
    bool q11_one_connection;  /* frames of an older connection are dropped */
};

#define EDGE_RULES_ALL ((struct edge_rules){true, true, true, true, true, true})

struct quorum_options {
    int32_t id;
    /* The voters that the quorum starts with, this controller among them; the same set on each. Once the members have
     * changed, the list only suggests addresses. Without any, an empty directory waits to join a running quorum. */
    struct quorum_voter voters[QUORUM_VOTERS_MAX];
    int voter_count;
    struct quorum_voter bootstrap[QUORUM_BOOTSTRAP_MAX]; /* without `voters`: where to look for the quorum; no ids */
    int bootstrap_count;
    /* Where others reach this controller, unless `voters` says so, and the credentials for controllers that `voters`
     * does not list. The id is not used. With neither `voters` nor a host, the log must hold the address. */
    struct quorum_voter self;
    struct uuid directory_id;
    /* Called while the directory is opened, if it holds no log: stores a new directory id durably and sets *id. A
     * failure fails the opening. NULL: `directory_id` is known to be new whenever the log is. */
    enum status (*renew_directory_id)(void *context, struct uuid *id);
    void *renew_context;
    struct uuid cluster_id;
    const char *directory;       /* borrowed for the quorum's life; created if missing */
    const char *reserve_directory; /* of disk_reserve.h, borrowed likewise; NULL: there is no reserve */
    uint32_t election_timeout_ms;
    uint32_t heartbeat_ms;
    uint64_t snapshot_bytes;     /* a snapshot is taken when the log has grown by this much since the last one */
    uint32_t snapshot_interval_ms; /* and at the latest this long after the first new entry; 0: by size only */
    uint64_t segment_bytes;      /* size of one file of the log, preallocated; an entry may exceed it */
    size_t entry_bytes_max;      /* larger proposals are refused, larger entries from peers are protocol errors */
    size_t snapshot_bytes_max;   /* larger snapshots of peers are refused; instead of one of our own the log is kept */
    size_t inflight_bytes_max;   /* proposals that are not applied yet, all together */
    uint32_t inflight_entries_max; /* sent to one voter and not acknowledged yet */
    struct edge_rules rules;
};

/* All callbacks get the context of quorum_create and borrow what they are shown. They may propose and ask for barriers,
 * but not destroy the quorum. */
struct quorum_handler {
    /* One committed entry, in order, each exactly once in the life of the quorum (after `restore`). */
    void (*apply)(void *context, uint64_t index, uint64_t term, struct bytes entry);
    /* Whether `restore` can read this snapshot, which came from a leader. Asked before log and state are given up for
     * it: one that it cannot read, of a newer release or of a liar, would keep every later start from succeeding. The
     * one that was accepted last is the next to be restored, if it is installed at all. Must not propose. */
    bool (*accept)(void *context, uint64_t index, struct bytes snapshot);
    /* Replaces the whole state: at start, or when a snapshot came from the leader. */
    void (*restore)(void *context, uint64_t index, uint64_t term, struct bytes snapshot);
    /* A snapshot of ours: the state as of the last applied entry, which whatever is applied later does not change. A
     * worker has `encode` append it to `into`. `release` ends it, perhaps without that, or after quorum_destroy. */
    void *(*freeze)(void *context);
    void (*encode)(const void *frozen, struct buffer *into);
    void (*release)(void *frozen);
    /* The role changed. `leader` true: this node leads in `term` and has applied everything that was committed before;
     * comes once per term. Otherwise `leader_id` is who leads, or QUORUM_ID_UNKNOWN. Proposals in flight were called
     * back before leadership is reported lost. */
    void (*role)(void *context, bool leader, uint64_t term, int32_t leader_id);
    /* Another controller has opened a connection, and may be a new process. May be NULL. Must not propose. */
    void (*connected)(void *context, int32_t id);
    /* The quorum cannot go on: the disk failed or an invariant is broken. The process must end; nothing is answered or
     * written from here on. `what` is a sentence for the operator. */
    void (*fatal)(void *context, const char *what, enum status why);
    /* The history id (quorum_history_id) that the state has, and the one that a command sets; 0: none. A leader whose
     * state has none must propose one. `is_empty`: no command has changed the state. All three are NULL if the state
     * machine has no ids. They must not propose. */
    bool (*is_empty)(void *context);
    uint64_t (*history)(void *context);
    uint64_t (*history_in)(struct bytes entry);
};

/* A new history id, above 0 and below 2^62. `first_command`: the state is empty, so the log's first command sets it. */
uint64_t quorum_history_id(uint64_t random, bool first_command);

/* An entry or a barrier on its way. Embedded in its owner, which keeps it until `done`. */
struct quorum_proposal {
    /* STATUS_OK: applied at `index` in `term`. STATUS_NOT_LEADER: certainly not proposed. STATUS_UNKNOWN_OUTCOME:
     * leadership was lost, it may be committed or not. STATUS_FULL: too much in flight, try again later.
     * STATUS_TOO_LARGE. STATUS_CLOSED: the quorum was destroyed. */
    void (*done)(struct quorum_proposal *proposal, enum status status);
    uint64_t index; /* set with STATUS_OK */
    uint64_t term;
    /* Private to the quorum. */
    struct list link;
    struct log_entry *entry;
    enum status status;
};

/* From now on the Raft library's memory comes from common/base/memory.h. Once, before the first quorum of the
 * process. */
void quorum_use_memory(void);

/* Defaults for everything that has one: timeouts, sizes, rules. */
void quorum_options_init(struct quorum_options *options);

/* Opens `directory`: loads snapshot and log, restores the state (`restore` is called if there is a snapshot), formats a
 * pristine directory. Blocks on the disk. A sole voter will lead without an election, others start as followers. On
 * failure handler->fatal was called with a sentence, and the status is returned. STATUS_CORRUPT: acknowledged data is
 * damaged and no other controller is configured; with one, the start succeeds and the leader refills the directory.
 * STATUS_INVALID: the directory belongs to another node, cluster or voter set. STATUS_LOCKED: another process
 * has it. Else what the disk said. Borrows env, handler and context for the quorum's life. */
MUST_USE enum status quorum_create(struct env *env, const struct quorum_options *options,
                                   const struct quorum_handler *handler, void *context, struct quorum **out);
/* Reads the cluster id from the log in `directory`. False: there is no readable log of controller `id`. Blocks. */
MUST_USE bool quorum_stored_cluster(struct env *env, const char *directory, int32_t id, struct uuid *cluster_id);
/* Calls back what is in flight with STATUS_CLOSED (from inside this call) and closes connections and files. Open
 * inbound links are closed through their callback. */
void quorum_destroy(struct quorum *quorum);

/* Proposes `entry` (borrowed for the call) on the leader. `proposal->done` must be set; it is called later. */
void quorum_propose(struct quorum *quorum, struct bytes entry, struct quorum_proposal *proposal);
/* Done with STATUS_OK when this node has applied everything that any leader had acknowledged before this call: what is
 * read from the state then is linearizable. One log entry serves all barriers that wait together. */
void quorum_barrier(struct quorum *quorum, struct quorum_proposal *proposal);
/* True if this process stood still for so long that another may lead, which this node finds out with its next event:
 * until then nothing may be answered without a barrier. */
bool quorum_is_late(const struct quorum *quorum);
/* A leader hands leadership to the voter that is most up to date (before a planned stop). Does nothing elsewhere. */
void quorum_resign(struct quorum *quorum);
/* Whether any other voter has a connection to this one. */
bool quorum_has_connected_voter(const struct quorum *quorum);

/* The newest members that this controller knows of, committed or not; none while it waits to join. Borrowed for the
 * turn. Everything outside this folder learns ids and addresses of controllers here. */
const struct quorum_members *quorum_current_members(const struct quorum *quorum);
/* Gives one of those members the address at which it runs, which the log learns only some time after a move. False:
 * it has not been heard of since this controller started, and is left as it is. */
bool quorum_locate(const struct quorum *quorum, struct quorum_member *member);
/* How this controller connects to another one now; NULL: it does not. Borrowed for the turn. */
const struct quorum_voter *quorum_reach(const struct quorum *quorum, int32_t id);
/* Ignores all Raft messages of this controller until its next connection. */
void quorum_refuse_peer(struct quorum *quorum, int32_t id);
/* Whether such a controller is still connected. */
bool quorum_refuses_peer(const struct quorum *quorum, int32_t id);
/* Whether the members may be changed (kraft.version). Has no effect on a quorum whose members have changed. */
void quorum_allow_changes(struct quorum *quorum, bool allowed);
bool quorum_allows_changes(const struct quorum *quorum);

enum quorum_change_kind {
    QUORUM_ADD_VOTER,    /* an observer becomes a voter, when it has caught up */
    QUORUM_REMOVE_VOTER, /* a voter other than the leader becomes an observer */
    QUORUM_FORGET,       /* an observer is a member no more */
    QUORUM_TRANSFER,     /* another voter becomes the leader */
};

/* Embedded in its owner, which keeps it until `done`. */
struct quorum_change {
    enum quorum_change_kind kind;
    int32_t id;               /* QUORUM_TRANSFER: may be QUORUM_ID_UNKNOWN, for the voter that has most of the log */
    struct uuid directory_id; /* must be the controller's; zero: any */
    uint32_t timeout_ms;      /* for the conditions of the change; its commit is awaited as long as this node leads */
    /* STATUS_OK: committed. STATUS_UNKNOWN_OUTCOME, STATUS_CLOSED: perhaps. Certainly not done: STATUS_NOT_LEADER,
     * STATUS_EXISTS (it is a voter), STATUS_NOT_FOUND, STATUS_INVALID, STATUS_TIMEOUT. */
    void (*done)(struct quorum_change *change, enum status status);
    const char *why; /* with a failure: a sentence, or NULL */
    /* Private to the quorum. */
    uint64_t begun_ms;
    uint64_t term;       /* in which it was asked for */
    uint64_t goal_index; /* what an observer must have to count as caught up */
    uint64_t index;      /* of its entry; 0: it has none yet */
};

/* Starts a change on the leader; `done` is called later. No callback follows STATUS_BUSY (another change is in
 * progress) and STATUS_UNSUPPORTED (see quorum_allow_changes). */
MUST_USE enum status quorum_change(struct quorum *quorum, struct quorum_change *change);

/* What quorum_rebuild needs from the state machine. All callbacks get its context. */
struct quorum_rebuilder {
    /* The directory's snapshot, if it has one, and then every later entry, whether it is known to be committed or not.
     * False ends the rebuilding. */
    bool (*restore)(void *context, struct bytes snapshot);
    bool (*apply)(void *context, uint64_t term, struct bytes entry);
    /* Appends the state that the new quorum starts with. `before`: the directory's members; none if it has no log.
     * False: nothing is written. */
    bool (*finish)(void *context, const struct quorum_members *before, struct buffer *snapshot);
};

#define QUORUM_ERROR_MAX 512
/* Offline: makes the directory that of a quorum of a new lineage whose only member is this controller. The step is
 * atomic. STATUS_REFUSED: a callback returned false. Other failures are those of quorum_create, and set `error`.
 * Of a damaged directory it uses what is intact, and keeps the files. */
MUST_USE enum status quorum_rebuild(struct env *env, const struct quorum_options *options,
                                    const struct quorum_rebuilder *rebuilder, void *context,
                                    char error[QUORUM_ERROR_MAX]);

/* A connection from another controller was accepted and its preamble read. `close` is called at most once when the
 * quorum wants it closed; then, or when the connection closes by itself, the owner calls quorum_inbound_closed. */
struct quorum_inbound *quorum_inbound_open(struct quorum *quorum, void (*close)(void *context), void *context);
/* Bytes that came after the preamble, cut anywhere. False: close the connection. */
MUST_USE bool quorum_inbound_bytes(struct quorum_inbound *inbound, struct bytes data);
/* Frees it. */
void quorum_inbound_closed(struct quorum_inbound *inbound);

struct quorum_voter_status {
    int32_t id;
    uint64_t match_index;       /* known to be on its disk; 0 if this node does not lead */
    uint64_t last_contact_ns;   /* env time of the last frame from it; 0: none */
    uint64_t last_caught_up_ns; /* env time when it last had everything the leader had; 0: not since it connected */
};

struct quorum_status {
    int32_t id;
    uint64_t term;
    int32_t leader_id; /* QUORUM_ID_UNKNOWN if unknown */
    int32_t vote;      /* whom it has voted for in this term; QUORUM_ID_UNKNOWN: nobody */
    bool is_leader;    /* as reported by `role` */
    /* It leads, or has stored and applied what its leader had committed when they made contact. Its vote and its
     * acknowledgements then count in full, so the quorum can do without another voter. */
    bool caught_up;
    /* `caught_up` has been true since the start. Until then, what is applied may include revoked users and ACLs. */
    bool has_caught_up;
    uint64_t last_index;
    uint64_t commit_index;
    uint64_t applied_index;
    uint64_t snapshot_index;
    uint64_t bytes_in; /* between controllers, since the start; as the next three */
    uint64_t bytes_out;
    uint64_t frames_in;
    uint64_t frames_out;
    int voter_count;
    int observer_count;
    struct quorum_voter_status voters[QUORUM_MEMBERS_MAX]; /* the observers follow the voters */
};

void quorum_status_get(const struct quorum *quorum, struct quorum_status *status);
/* The command at `index` of this controller's log, committed or not, and its term. Null if the entry is no command or
 * is not in memory. Borrowed for the turn. */
struct bytes quorum_command_at(const struct quorum *quorum, uint64_t index, uint64_t *term);
/* The index up to which this controller must apply its log to reflect every command in it, committed or not. Barriers
 * at the end of the log do not count, unless there are many. Takes constant time. */
uint64_t quorum_commands_end(const struct quorum *quorum);

/* Controllers that an operator must know about. Each id is QUORUM_ID_UNKNOWN if there is no such controller. */
struct quorum_trouble {
    int32_t foreign_id;  /* it runs with another history, and is ignored */
    int32_t survivor_id; /* it has a log, while this controller has neither a log nor a leader */
    int32_t moved_id;    /* a voter of a static quorum whose address is not the one in this controller's list */
    bool refilling;      /* this controller's files were damaged, and it has not caught up since */
    uint64_t writing_ns;  /* the age of the log's write in flight; 0: there is none */
    uint32_t slow_writes; /* the consecutive writes before it that took a second or more */
};

struct quorum_trouble quorum_find_trouble(const struct quorum *quorum);

/* Whether another voter is known by a certificate with this subject: one that it has shown where it is reached. */
bool quorum_knows(const struct quorum *quorum, struct string subject);

/* For checkers that look on from outside of the loop. */
struct quorum_glimpse {
    uint64_t term;
    bool leading;
    uint64_t last_index;
    uint64_t commit_index;
    uint64_t applied_index;
    uint64_t base_index; /* entries up to here are not in memory: they are in a snapshot */
};

struct quorum_glimpse quorum_look(const struct quorum *quorum);
/* The entry at `index`: its term, its bytes (borrowed for the turn) and whether it is on this node's disk. False if it
 * is not in memory. */
MUST_USE bool quorum_look_at(const struct quorum *quorum, uint64_t index, uint64_t *term, struct bytes *entry,
                             bool *durable);

#endif
