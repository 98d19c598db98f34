/* The controller as a replicated state machine: what the quorum has committed, what is decided and on its way, and who
 * is active.
 *
 *     request --> decide on `ahead` --> records --> batch --> quorum --> apply on `image` --> answer
 *                       ^                 |                    |   \--> metadata log --> fetches of nodes
 *                       '-- replayed  <---'                    '--> the other controllers apply it too
 *
 * Only the active controller decides: the leader of the quorum, once it has applied everything that earlier leaders
 * committed. `ahead` is the image with all decided batches, committed or not, so that requests pipeline. When such a
 * batch comes back committed, the image that it had led to takes the place of `image`: what is decided here is replayed
 * once.
 *
 * A batch says, in its header, at which offset and in which term it was decided. Applying checks both: if it is not
 * exactly the next one, a batch before it was lost, so what it was decided on never came to be; every controller passes
 * over it alike, and its request fails. So no failure of a proposal can make the log contradict itself.
 *
 * Everything here happens on one loop, unless it says otherwise. */
#ifndef MACHINE_MACHINE_H
#define MACHINE_MACHINE_H

#include "common/batch/record_batch.h"
#include "common/config/config.h"
#include "common/events/state_events.h"
#include "common/metadata/image.h"
#include "common/metadata/records.h"
#include "common/sasl/scram.h"
#include "controller/machine/cluster_clocks.h"
#include "controller/machine/forwarder.h"
#include "controller/machine/machine_names.h"
#include "controller/machine/metadata_log.h"
#include "controller/machine/observers.h"
#include "controller/machine/old_servers.h"
#include "controller/machine/peer_reports.h"
#include "controller/machine/snapshot_cache.h"
#include "controller/quorum/quorum.h"
#include "controller/state/decision.h"
#include "controller/state/nodes/heartbeat_table.h"
#include "controller/state/partitions/log_ends.h"
#include "controller/state/partitions/partition_walk.h"
#include "controller/state/topics/replica_growth.h"

/* Between quorum_propose and its answer. Embedded in its owner, who keeps it until `done`. */
struct machine_write {
    /* STATUS_OK: applied, its first record at `offset`. STATUS_NOT_LEADER: certainly not done. STATUS_UNKNOWN_OUTCOME:
     * perhaps done. STATUS_TOO_LARGE, STATUS_FULL: not done. STATUS_INVALID: what was decided cannot be; not done.
     * STATUS_CLOSED: the controller stops, perhaps done. Never called inside machine_propose. */
    void (*done)(struct machine_write *write, enum status status);
    void *context;
    int64_t offset;
    /* Private to the machine. */
    struct list link;
    struct quorum_proposal proposal;
    struct machine *machine;
    struct buffer batch;  /* from machine_draft to machine_propose */
    int32_t term;         /* of the batch, as the next two */
    size_t size;
    uint32_t crc;
    uint64_t begun_ns;    /* when it was proposed */
    struct image *before; /* the image that it was decided on; held, as the next one, until `done` */
    struct image *after;  /* ... and with the batch. NULL: it contradicts that one */
    enum status refused;  /* not proposed: why */
    bool passed_over;
};

struct machine_options {
    struct quorum_options quorum;
    const struct config *config; /* borrowed: defaults of topics */
    const struct keystore *keystore; /* borrowed, like the next two */
    const struct credentials *credentials;
    const struct rpc_gate *gate;
    char cluster_id[UUID_TEXT_SIZE + 1];
    char listener_name[64];      /* of the controllers' addresses */
    uint64_t session_timeout_ns;
    size_t log_bytes_max;        /* batches kept in memory for nodes */
    uint32_t forward_timeout_ms; /* for an answer of the active controller */
    size_t forwarded_max;        /* requests that wait for the connection to it */
    uint8_t secret[SASL_SECRET_SIZE]; /* random bytes of this process */
};

struct machine_handler {
    /* The quorum cannot go on (quorum.h). */
    void (*fatal)(void *context, const char *what, enum status why);
    /* The active controller changed. May be NULL. */
    void (*role)(void *context);
};

/* The elections that the active controller starts by itself, the most urgent first. */
enum election_sweep_kind { SWEEP_RESTORED, SWEEP_UNAVAILABLE, SWEEP_IMPAIRED, SWEEP_PREFERRED, SWEEP_KINDS };

struct election_sweep {
    struct partition_walk walk;
    bool wanted; /* another walk is to follow: the present one may have passed what has changed */
};

struct machine {
    struct env *env;
    struct machine_options options;
    const struct machine_handler *handler;
    void *context;
    struct quorum *quorum; /* NULL before it is created and after it is gone */
    struct quorum_status closed_status; /* of the quorum that is gone */
    struct image *image;   /* committed */
    struct image *offered; /* of a snapshot that a leader has sent, until it is restored; or NULL */
    bool failed;
    bool lacks_journal; /* of the directory's file system; asked once, because a hung disk must not block the loop */
    uint16_t http_port; /* on which the HTTP listener has opened; 0: none */
    _Atomic int64_t scraped_ms; /* see struct monitor_server */

    bool active;
    bool closing;
    uint64_t term;
    int32_t leader_id; /* QUORUM_ID_UNKNOWN if unknown */
    struct env_hook lead_hook;      /* first work of an active controller, outside of the quorum's callbacks */
    struct env_timer orphan_timer;  /* no leader for so long that nodes should ask elsewhere */
    bool orphaned;

    struct image *ahead;      /* NULL while nothing is on its way: the image is the newest then */
    struct list writes;       /* of struct machine_write, as proposed */
    struct list refused;      /* of those that were not proposed, waiting for their `done` */
    size_t writes_bytes;
    bool doubtful;            /* one of them failed: no decisions until all are back */
    uint64_t changes;         /* of machine_newest: what was decided on it at another count may contradict it */
    uint64_t losses;          /* times that something was decided which never came to be, or perhaps not */
    struct list deliberated;  /* controller/api's: writes that take long to decide; the first is being decided */
    struct env_hook refused_hook;
    struct machine_write feature_write; /* a history's id, and in its first batch the levels of the features */
    bool feature_writing;

    struct heartbeat_table heartbeats;
    struct env_timer session_timer;
    uint64_t session_deadline_ns; /* when it should fire */

    struct env_hook election_hook;
    struct env_timer election_timer; /* continues the sweeps in a later turn */
    struct env_timer log_ends_timer; /* repeats them while partitions wait for reports */
    struct env_timer balance_timer;
    struct env_timer impaired_timer; /* starts SWEEP_IMPAIRED */
    int64_t impaired_offset;         /* of the metadata when that sweep was last started */
    struct election_sweep sweeps[SWEEP_KINDS];
    struct log_ends log_ends; /* of partitions without a leader; the loop's alone */
    struct machine_write election_write;
    bool electing;            /* it is on its way */

    struct machine_upkeep {
        struct env_hook hook;
        struct env_timer timer;
        struct env_timer token_timer; /* runs between removals of expired tokens, while there are tokens */
        struct machine_write write;
        bool writing; /* `write` is in flight */
    } upkeep;

    struct event_watch {
        struct env_timer timer;
        bool due;             /* the timer runs for a change, and not for the next expiry */
        struct image *seen;   /* the events up to this image are known; NULL unless this controller is active */
        struct image *before; /* while that is being compared with this one; else NULL */
        struct state_comparison comparison;
        struct arena arena;
        struct event_list events; /* not written yet */
        struct machine_write write;
        bool writing;
    } event_watch;

    struct balancer *balancer; /* controller/balancer's, set by the owner for the request handlers; may be NULL */
    const struct growth_space *space; /* the balancer's, set with it */
    struct store_keeper *keeper; /* likewise controller/store's; NULL without a store */

    struct metadata_log log;
    struct snapshot_cache snapshots;
    struct observers observers;
    struct observers outdated_nodes; /* refused because they run with the metadata from before a restore */
    struct machine_foreign_node {    /* the last node that was refused because it has followed another history */
        int32_t id;
        uint64_t until_ns; /* it is reported until then */
    } foreign_node;
    struct forwarder forwarder;
    struct peer_reports peer_reports;
    struct old_servers old_servers;
    struct machine_names names;
    void (*closed)(void *context); /* of machine_close */
    void *closed_context;
    struct list watches;      /* of struct machine_watch */
    struct env_hook watch_hook;
    uint64_t passed_over_total;
    struct machine_tally {  /* since the start, for those who watch */
        uint64_t elections; /* of partitions' leaders, decided here */
        uint64_t unclean_elections;
        uint64_t silent_nodes; /* fenced before their session timeout */
        uint64_t commits;   /* batches decided here, ... */
        uint64_t commit_ns; /* ... and how long they took all together */
    } tally;
    /* The last node that was fenced without closing its connection: when, and the metadata offset afterwards. */
    uint64_t silence_ns;
    int64_t silence_offset;
    struct cluster_clocks clocks; /* api/broker_heartbeat.c */
};

/* Opens the quorum in options->quorum.directory, which may block on the disk. On failure handler->fatal was called and
 * *out is NULL. Borrows handler and context for the machine's life. */
MUST_USE enum status machine_create(struct env *env, const struct machine_options *options,
                                    const struct machine_handler *handler, void *context, struct machine **out);
/* Ends decisions, fetches and forwarding: everything that waits is called back, in this or a later turn. The quorum is
 * closed. */
void machine_close(struct machine *machine, void (*closed)(void *context), void *context);
/* After `closed`. */
void machine_destroy(struct machine *machine);

/* Whether this controller may decide now. */
static inline bool machine_is_active(const struct machine *machine)
{
    return machine->active && !machine->doubtful && !machine->closing;
}

/* The image that decisions of the active controller are made on. Borrowed until the next machine_propose. */
static inline struct image *machine_newest(const struct machine *machine)
{
    return machine->ahead != NULL ? machine->ahead : machine->image;
}

/* The controllers; none once the machine is closing. Borrowed for the turn. */
const struct quorum_members *machine_members(const struct machine *machine);
/* Once the machine is closing: the last status, without a leader. The HTTP listener outlives the quorum, and relies on
 * `has_caught_up` and the counters never going back. */
void machine_quorum_status(const struct machine *machine, struct quorum_status *status);
/* On the active controller: a node that the elections after a restore wait for; -1: none. */
int32_t machine_restore_awaits(const struct machine *machine);
/* Runs the periodic election of preferred leaders in the next turn. Does nothing if this controller is not active, or
 * with auto.leader.rebalance.enable=false. */
void machine_prefer_leaders(struct machine *machine);

/* Fills *decision for a decision made now; `records` gets ready for it. Only if machine_is_active. */
void machine_begin(struct machine *machine, struct arena *arena, struct record_list *records,
                   struct decision *decision);
/* Makes the records of a decision, at least one, ready for machine_propose, which else does it: a batch, and the image
 * that will be. On any thread. `write` is zero but for `done` and `context`. */
void machine_draft(const struct decision *decision, struct machine_write *write);
/* Forgets what was made ready: it will not be proposed. */
void machine_drop_draft(struct machine_write *write);
/* Proposes the records of a decision. machine_newest must be what it was in machine_begin. */
void machine_propose(struct machine *machine, const struct decision *decision, struct machine_write *write);
/* For answers that changed nothing: `done` comes when everything decided so far is committed and this controller was
 * still the active one after this call. */
void machine_barrier(struct machine *machine, struct machine_write *write);

/* Somebody who waits for the log to grow or for this controller to lose touch. `wake` comes at the end of the turn in
 * which that happened. Embedded. */
struct machine_watch {
    struct list link;
    void (*wake)(struct machine_watch *watch);
};
void machine_watch(struct machine *machine, struct machine_watch *watch);
/* Wakes all: also used when the machine closes. */
void machine_wake_watches(struct machine *machine);
/* old_snapshots.c: call once, after machine_create. */
void machine_recover_removals(struct machine *machine);

/* Between the files of this folder. */

/* The image with a committed batch, if it is one that was decided here on the present image; else NULL. Borrowed. */
struct image *writes_image(const struct machine *machine, const struct batch_header *header, size_t size);
/* A committed entry; false: it was passed over. */
bool machine_apply(struct machine *machine, uint64_t index, uint64_t term, struct bytes entry);
/* Decisions end: this controller is not the active one any more. */
void writes_abandon(struct machine *machine);
void writes_init(struct machine *machine);
void elections_init(struct machine *machine);
/* This controller became active. */
void elections_start(struct machine *machine);
/* Partitions may need an election: all are inspected, beginning at the end of the turn. */
void elections_schedule(struct machine *machine);
/* Has the replicas of impaired log directories step back soon. Call it regularly; it is cheap. */
void elections_review_impaired(struct machine *machine);
void elections_stop(struct machine *machine);
void upkeep_init(struct machine *machine);
/* The metadata changed, or this controller became active: checks at the end of the turn what follows from it. */
void upkeep_schedule(struct machine *machine);
void upkeep_stop(struct machine *machine);
void event_watch_init(struct machine *machine);
/* This controller became active. */
void event_watch_start(struct machine *machine);
/* The metadata is changing. */
void event_watch_schedule(struct machine *machine);
/* Also releases its memory. */
void event_watch_stop(struct machine *machine);
/* A batch was applied or a heartbeat counted: the session timer runs if there is a session. */
void sessions_arm(struct machine *machine);
/* A session ends earlier than the timer expects. */
void sessions_rearm(struct machine *machine);
/* The connection that a node was last heard on broke. */
void sessions_lost(struct machine *machine, int32_t broker_id, uint64_t connection);
void sessions_init(struct machine *machine);
/* Every node has a whole session from now on. */
void sessions_restart(struct machine *machine);
void sessions_stop(struct machine *machine);

#endif
