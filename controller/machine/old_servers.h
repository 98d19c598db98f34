/* Keeps servers below common/rpc/release_floor.h out of the cluster, and reports them. A controller that is upgraded
 * too far thus stays apart from its quorum, which goes on without it. Everything happens on the controller's loop. */
#ifndef MACHINE_OLD_SERVERS_H
#define MACHINE_OLD_SERVERS_H

#include "controller/machine/peer_reports.h"

struct machine;
struct problems;

/* All zero at first. The members are private. */
struct old_servers {
    struct release_question {
        struct peer_question question;
        struct machine *machine; /* NULL: the slot is free */
        int32_t id;
    } questions[QUORUM_MEMBERS_MAX];
    char last[96];      /* describes the server that was refused last */
    const char *remedy; /* static */
    uint64_t until_ns;  /* a node is reported until then */
    int32_t last_id;
    bool is_controller; /* which is reported until it connects again */
};

/* Asks a controller that has just connected for its release. Nothing waits for the response. */
void old_servers_check_controller(struct machine *machine, int32_t id);
/* Whether a node that registers with this version must be refused. */
bool old_servers_refuse_node(struct machine *machine, int32_t id, struct string version);
void old_servers_find_problems(const struct machine *machine, struct problems *problems);

#endif
