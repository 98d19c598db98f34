/* The problems that a controller reports to `millrace status` (common/rpc/problems.h). Each check reads the
 * controller's current state and must be cheap: it runs for every `status`. */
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
}
