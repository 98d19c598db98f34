/* The problems that a controller reports to `millrace status` (common/rpc/problems.h). Each check reads the
 * controller's current state and must be cheap: it runs for every `status`. */
#include "common/config/members.h"
#include "controller/api/api.h"

static void check_quorum(const struct machine *machine, struct problems *problems)
{
    struct quorum_status status;

    if (machine->quorum == NULL) {
        return;
    }
    quorum_status_get(machine->quorum, &status);
    if (machine->orphaned) {
        problems_add(problems, PROBLEM_UNHEALTHY, "no_quorum",
                     "the controller has no contact with an active controller: see its log");
    } else if (!status.caught_up) {
        problems_add(problems, PROBLEM_UNHEALTHY, "controller_behind",
                     "the controller has not caught up with the active one: do not stop another controller yet");
    }
}

void api_find_problems(const struct machine *machine, struct problems *problems)
{
    check_quorum(machine, problems);
    for (const char **notice = members_notices(machine->options.config, problems->arena); *notice != NULL; notice++) {
        problems_add(problems, PROBLEM_NOTICE, "members_not_verified", "%s", *notice);
    }
}
