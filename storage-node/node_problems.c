/* The problems that a node reports to `millrace status` (common/rpc/problems.h). Each check reads the node's current
 * state on the first loop and must be cheap: it runs for every `status`. */
#include "common/config/members.h"
#include "common/rpc/problems.h"
#include "storage-node/node_private.h"

static void check_controllers(const struct node *node, struct problems *problems)
{
    if (controller_link_history_differs(node->service.link)) {
        problems_add(problems, PROBLEM_UNHEALTHY, "metadata_lost",
                     "the controllers have lost metadata that the node has, so it does not follow them: restore their "
                     "volumes, or restart the node to accept the loss");
    } else if (controller_link_active(node->service.link) == NULL) {
        problems_add(problems, PROBLEM_UNHEALTHY, "no_controller",
                     "no active controller responds, so topics cannot be changed and leaders cannot be replaced");
    }
}

void node_find_problems(struct service *service, struct problems *problems)
{
    struct node *node = CONTAINER_OF(service, struct node, service);

    check_controllers(node, problems);
    node_report_strays(node, problems);
    for (const char **notice = members_notices(node->options.config, problems->arena); *notice != NULL; notice++) {
        problems_add(problems, PROBLEM_NOTICE, "members_not_verified", "%s", *notice);
    }
}
