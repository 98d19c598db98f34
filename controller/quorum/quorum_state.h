/* What the files of the wiring share: quorum.c, inbound.c, peers.c, changes.c, history_guard.c, rebuild.c,
 * quorum_check.c, damage.c. */
#ifndef QUORUM_QUORUM_STATE_H
#define QUORUM_QUORUM_STATE_H

#include "common/base/attributes.h"
#include "common/base/list.h"
#include "common/env/env.h"
#include "controller/quorum/core.h"
#include "controller/quorum/history.h"
#include "controller/quorum/link.h"
#include "controller/quorum/quorum.h"
#include "controller/quorum/snapshot.h"
#include "controller/quorum/wal.h"

#define QUORUM_WARN_INTERVAL_NS (30 * NS_PER_SECOND)
/* The members, and a few controllers that have greeted this one without being members. */
#define QUORUM_PEERS_MAX (QUORUM_MEMBERS_MAX + 6)

/* Another controller: the link to it and the link from it. */
struct quorum_peer {
    struct link link;
    int32_t id;
    struct quorum_inbound *inbound; /* the live one (Q11), or NULL */
    uint64_t last_contact_ns;
    uint64_t last_caught_up_ns;
    /* The match index as of the last append that the peer accepted on its current connection. The library's own never
     * decreases within a term, not even if the peer returns with an empty disk. */
    uint64_t confirmed_index;
    uint64_t known_ns;         /* its silence counts from here at the earliest */
    uint64_t greeted_ns;       /* when its last hello came; 0: none on the present connection */
    bool applies;              /* it has greeted this controller since it was last unregistered */
    struct quorum_member said; /* what its last hello said; the id is QUORUM_ID_UNKNOWN before the first */
    struct history_announcement announcement; /* its last one, which outlasts the connection */
    bool history_known;        /* `announcement` is set */
    bool announces;            /* an announcement came on the present connection */
    bool refused;              /* quorum_refuse_peer was called during that connection */
};

/* history_guard.c */
struct history_guard {
    uint64_t committed_id;  /* as in the file; 0: none, and the next three count instead */
    uint64_t command_index; /* of the log's first command; 0: it has none */
    uint64_t logged_id;     /* the newest id in the log; 0: none */
    uint64_t logged_index;
    uint64_t damaged_id;    /* while refilling: committed_id of the damaged directory; 0: none */
    struct history announced;
    uint64_t started_ms;
    int32_t foreign_id; /* a controller of another history, which is reported until foreign_until_ns */
    uint64_t foreign_until_ns;
};

struct quorum_inbound {
    struct list link; /* in quorum->inbounds */
    struct quorum *quorum; /* NULL: destroyed */
    void (*close)(void *context);
    void *context;
    struct buffer buffer;
    int32_t sender; /* QUORUM_ID_UNKNOWN before the first header */
    uint64_t lineage; /* of the sender's log, by its last hello; LINEAGE_FIRST without one */
    bool dynamic;     /* by its last hello */
    bool closing;
};

struct quorum {
    struct env *env;
    struct quorum_options options;
    const struct quorum_handler *handler;
    void *context;
    struct core core;
    struct wal wal;
    struct file *lock;
    struct env_timer timer;
    uint64_t deadline_ns; /* the timer's */
    struct env_hook hook;
    struct quorum_peer *peers[QUORUM_PEERS_MAX];
    int peer_count;
    struct link *seekers;          /* one for each bootstrap address, while this controller needs them; or NULL */
    struct quorum_members members; /* core.members with the addresses and directory ids that are known here */
    uint64_t members_version;      /* and lineage: the core's, as the peers have last followed them */
    uint64_t lineage;
    struct history_guard guard;
    struct env_timer tend_timer;
    bool changes_allowed;
    struct quorum_change *change;  /* in progress, or NULL */
    uint64_t stranger_warn_ns;     /* the log warns of a refused peer no sooner than this */
    uint64_t bytes_out;            /* of links that are gone */
    uint64_t frames_out;
    struct list inbounds;
    uint64_t bytes_in; /* from other voters */
    uint64_t frames_in;
    bool performing;
    bool failed;
    bool created; /* before that no snapshot: the owner has yet to learn whether its state has loaded */
    char error[QUORUM_ERROR_MAX];

    struct snapshot *snapshot;      /* the newest durable one, or NULL */
    uint64_t older_index;           /* of the one before it, or 0 */
    struct snapshot *saving;        /* being written: ours or an installed one */
    bool installing;
    uint64_t install_after;         /* the installation waits until this ticket is durable (Q9) */
    uint64_t reset_ticket;          /* of the reset record of the installation */
    struct snapshot_job *job;
    uint64_t snapshot_wal_bytes;    /* wal.bytes at the last snapshot */
    uint64_t news_ms;               /* when the first entry behind the last snapshot was applied; 0: there is none */
    uint64_t hard_ticket;           /* of the last term and vote */
    uint64_t warn_ns;               /* the log warns of withheld votes no sooner than this */
    bool fresh;                     /* the core's, as last performed */
    bool refilling;                 /* see damage.c */
    bool has_caught_up;             /* see struct quorum_status */
};

uint64_t quorum_now_ms(struct quorum *quorum);
/* Allocates a quorum, locks its directory and loads it. On failure quorum->error says why, and only quorum_free is left
 * to do. */
MUST_USE enum status quorum_open(struct env *env, const struct quorum_options *options, struct quorum **out,
                                 struct wal_load *load);
/* The locking and loading of quorum_open. On failure the log is closed and `load` owns nothing. */
MUST_USE enum status quorum_open_directory(struct quorum *quorum, struct wal_load *load);
void quorum_free(struct quorum *quorum);
/* Another controller can be reached. */
void quorum_met(void *context);

/* peers.c */
struct quorum_peer *quorum_peer_of(const struct quorum *quorum, int32_t id); /* NULL: there is none */
/* Like core_match_index, but only as far as a peer has confirmed it on its current connection. */
uint64_t quorum_match_index(const struct quorum *quorum, int32_t id);
/* This controller as a voter, with its address and directory id. */
struct quorum_member quorum_self(const struct quorum *quorum);
/* Before effects are performed: gives each member a peer, and keeps the hellos and quorum->members up to date. */
void peers_follow_members(struct quorum *quorum);
/* Whether a peer whose log has this lineage may be listened to. */
bool peers_admit(struct quorum *quorum, int32_t id, uint64_t lineage);
/* Takes a hello. False: there is no room for its sender. */
MUST_USE bool peers_greeted(struct quorum *quorum, const struct edge_message *message);
/* Sets every link's hello anew. `again`: a controller that has no leader repeats it. */
void peers_greet(struct quorum *quorum, bool again);
/* Whether nothing has come from the peer for so many election timeouts. */
bool peer_is_silent(const struct quorum *quorum, const struct quorum_peer *peer, uint32_t timeouts);
/* Removes the peers that are silent and no members. Never inside a callback of a link or of an inbound connection. */
void peers_prune(struct quorum *quorum);
void peers_close(struct quorum *quorum);
/* As quorum_trouble.moved_id. */
int32_t peers_find_moved(const struct quorum *quorum);
/* A controller whose options give no address for it takes the one in its log. STATUS_INVALID, with quorum->error: the
 * log has none either. */
MUST_USE enum status peers_find_own_address(struct quorum *quorum, const struct log *log);

/* history_guard.c */
/* Before the core starts. A failure is the disk's, and sets quorum->error. */
MUST_USE enum status guard_load(struct quorum *quorum, const struct wal_load *load);
struct history guard_history(const struct quorum *quorum);
/* The log has a new entry. Announces any change ahead of the frames that carry the entry. */
void guard_appended(struct quorum *quorum, uint64_t index, const struct log_entry *entry);
/* The state machine has taken an entry, or a snapshot. Blocks on the disk if its id is new; a failure is fatal. */
MUST_USE enum status guard_applied(struct quorum *quorum);
MUST_USE enum status guard_restored(struct quorum *quorum);
/* Sets core.founding from what the peers have announced. */
void guard_update(struct quorum *quorum);
/* Whether this controller has no log, and does not yet take part in a first election. */
bool guard_delays_election(struct quorum *quorum);
/* Takes a peer's announcement. May perform effects. */
void guard_hear(struct quorum *quorum, struct quorum_peer *peer, struct history_announcement announcement);
/* Whether the core may see this message of the peer. */
bool guard_admits(struct quorum *quorum, struct quorum_peer *peer, const struct edge_message *message);
bool guard_is_foreign(const struct quorum *quorum, const struct quorum_peer *peer);
/* Logs that the controller has another history, and notes it for quorum_find_trouble. */
void guard_report_foreign(struct quorum *quorum, int32_t id);
/* Once in each election timeout: repeats the reports. */
void guard_tend(struct quorum *quorum);

/* damage.c. These block on the disk. */
const char *refill_damaged_path(const struct quorum *quorum, char path[DISK_PATH_MAX]);
/* For a log that does not open: removes the segments that the snapshot covers, and returns whether there were any. A
 * directory that was copied in two passes may have an incomplete one, which the controller deleted in between. */
bool quorum_remove_covered(const struct quorum *quorum);
/* Sets quorum->refilling. */
MUST_USE enum status refill_detect(struct quorum *quorum);
/* Takes the result of quorum_open and returns one of the same meaning: begins a refill if that can repair the failure,
 * and otherwise adds the repair to quorum->error. */
MUST_USE enum status refill_if_damaged(struct quorum *quorum, enum status opened, struct wal_load *load);
/* Sets the directory aside, whose log is closed, and opens an empty one. Failures of both set quorum->error. */
MUST_USE enum status refill_begin(struct quorum *quorum, struct wal_load *load);
MUST_USE enum status refill_end(struct quorum *quorum);
/* Once in each election timeout: ends a refill that has caught up. */
void refill_tend(struct quorum *quorum);
/* Replaces quorum->snapshot by the newest intact one in `directory`, and appends the entries that follow it
 * without a gap to the empty `log`. A failure sets quorum->error. Blocks. */
MUST_USE enum status quorum_salvage(struct quorum *quorum, const char *directory, struct log *log);

/* changes.c: the callback of tend_timer. */
void changes_tend(void *context);

/* Before every event. A process that stood still for longer than an election timeout may have been replaced as leader
 * meanwhile: it steps down before it answers anything. */
void quorum_enter(struct quorum *quorum);
/* After every event: does what the core wants done. */
void quorum_perform(struct quorum *quorum);

/* Has the owner close the connection; nothing more is read from it. */
void quorum_inbound_shut(struct quorum_inbound *inbound);
/* At the end; their owners still say quorum_inbound_closed. */
void quorum_close_inbounds(struct quorum *quorum);

/* What was loaded must fit together, and be about these voters; else quorum->error says why. `damaged`: snapshots that
 * could not be read. *discard: the log's entries give way to the snapshot, which was being installed. */
MUST_USE enum status quorum_check(struct quorum *quorum, const struct wal_load *load, int damaged, bool *discard);

#endif
