/* The problems of `millrace status` that concern other histories of the metadata and the voters' addresses. */
#ifndef API_QUORUM_PROBLEMS_H
#define API_QUORUM_PROBLEMS_H

#include "common/rpc/problems.h"
#include "controller/machine/machine.h"

void api_find_quorum_problems(const struct machine *machine, struct problems *problems);

#endif
