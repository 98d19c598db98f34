/* What the files of the wiring share: quorum.c, inbound.c, quorum_check.c. Nobody else includes it. */
#ifndef QUORUM_QUORUM_STATE_H
#define QUORUM_QUORUM_STATE_H

#include "common/base/attributes.h"
#include "common/base/list.h"
#include "common/env/env.h"
#include "controller/quorum/core.h"
#include "controller/quorum/link.h"
#include "controller/quorum/quorum.h"
#include "controller/quorum/snapshot.h"
#include "controller/quorum/wal.h"

/* Another voter: the link to it and the link from it. */
struct quorum_peer {
    struct link link;
    int32_t id;
    struct quorum_inbound *inbound; /* the live one (Q11), or NULL */
    uint64_t last_contact_ns;
    uint64_t last_caught_up_ns;
};

struct quorum_inbound {
    struct list link; /* in quorum->inbounds */
    struct quorum *quorum; /* NULL: destroyed */
    void (*close)(void *context);
    void *context;
    struct buffer buffer;
    int32_t sender; /* QUORUM_ID_UNKNOWN before the first header */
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
    struct quorum_peer peers[QUORUM_VOTERS_MAX];
    int peer_count;
    struct list inbounds;
    uint64_t bytes_in; /* from other voters */
    uint64_t frames_in;
    bool performing;
    bool failed;
    bool created; /* before that no snapshot: the owner has yet to learn whether its state has loaded */
    char error[WAL_ERROR_MAX];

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
    bool has_caught_up;             /* see struct quorum_status */
};

uint64_t quorum_now_ms(struct quorum *quorum);
struct quorum_peer *quorum_peer_of(struct quorum *quorum, int32_t id); /* NULL: no other voter's id */

/* Before every event. A process that stood still for longer than an election timeout may have been replaced as leader
 * meanwhile: it steps down before it answers anything. */
void quorum_enter(struct quorum *quorum);
/* After every event: does what the core wants done. */
void quorum_perform(struct quorum *quorum);

/* At the end; their owners still say quorum_inbound_closed. */
void quorum_close_inbounds(struct quorum *quorum);

/* What was loaded must fit together, and be about these voters; else quorum->error says why. `damaged`: snapshots that
 * could not be read. *discard: the log's entries give way to the snapshot, which was being installed. */
MUST_USE enum status quorum_check(struct quorum *quorum, const struct wal_load *load, int damaged, bool *discard);

#endif
