/* The problems that a controller reports to `millrace status` (common/rpc/problems.h). Each check reads the
 * controller's current state and must be cheap: it runs for every `status`. */
#include "common/config/members.h"
#include "controller/api/api.h"

static void check_quorum(const struct machine *machine, struct problems *problems)
{
    if (machine->orphaned) {
        problems_add(problems, PROBLEM_UNHEALTHY, "no_quorum",
                     "it has no contact with an active controller, its log says why");
    }
}

void api_find_problems(const struct machine *machine, struct problems *problems)
{
    check_quorum(machine, problems);
    for (const char **notice = members_notices(machine->options.config, problems->arena); *notice != NULL; notice++) {
        problems_add(problems, PROBLEM_NOTICE, "members_not_verified", "%s", *notice);
    }
}
