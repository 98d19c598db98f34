/* Which history of the metadata a controller's log belongs to (docs/decisions/0042-history-identity.md). The rules in
 * this header are pure; history_guard.c applies them.
 *
 * Raft compares logs by index and term, which a second history repeats. So a leader whose state has no history id
 * proposes one, and each controller announces the id in its log on every connection. */
#ifndef QUORUM_HISTORY_H
#define QUORUM_HISTORY_H

#include "controller/quorum/edge.h"

/* The values are part of the wire format. */
enum history_stage {
    HISTORY_EMPTY = 0,    /* the log has nothing from a leader */
    HISTORY_BEGUN = 1,    /* it has entries, but no command: perhaps nothing was ever committed */
    HISTORY_USED = 2,     /* it or its snapshot has a command, which a leader proposes only after a commit */
    HISTORY_COMMITTED = 3 /* its id is known to be committed */
};

struct history {
    enum history_stage stage;
    uint64_t id; /* 0: the log has none. Below HISTORY_COMMITTED, the next leader may replace it */
};

/* What a controller tells its peers at the start of each connection, and after each change. */
struct history_announcement {
    struct history history;
    bool unlisted; /* its file has no list of voters, so only its hello says where it listens */
};

/* Whether the two logs certainly belong to different histories. */
bool history_conflicts(struct history a, struct history b);
/* Whether a controller with `own` may vote for, or take entries from, a controller with `peer`. */
bool history_may_follow(struct history own, struct history peer);

/* On the wire an announcement is a stale append result of term 1, which Raft itself never sends. */
struct edge_message history_announcement_encode(struct history_announcement announcement, int32_t receiver);
/* False: the message is no announcement. */
bool history_announcement_decode(const struct edge_message *message, struct history_announcement *announcement);

#endif
