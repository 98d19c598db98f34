/* On which machine each server runs (machine.name), as the active controller knows it. Nodes name theirs in their
 * heartbeats, and the other voters are asked. Nothing is stored: a new active controller learns it again. */
#ifndef MACHINE_MACHINE_NAMES_H
#define MACHINE_MACHINE_NAMES_H

#include "controller/machine/peer_reports.h"
#include "controller/state/nodes/shared_machines.h"

struct machine;
struct problems;

/* The members are private. All zero: nothing is known. */
struct machine_names {
    struct voter_machine {
        struct peer_question question;
        bool asking; /* `question` is in flight */
        int32_t id;
        uint64_t due_ns;                 /* of the next question */
        char name[MACHINE_NAME_MAX + 1]; /* empty: unknown */
    } voters[QUORUM_MEMBERS_MAX];        /* in the order of quorum_status.voters */
};

/* On the active controller: asks the voters that may have moved. Call it regularly; it is cheap. */
void machine_names_refresh(struct machine *machine);
/* Finds the shared machines, of which there are none unless this controller is active. */
void machine_names_share(const struct machine *machine, struct shared_machines *shared);
/* Adds a notice for each machine that holds a majority. May visit every partition. */
void machine_names_find_problems(const struct machine *machine, struct problems *problems);

#endif
