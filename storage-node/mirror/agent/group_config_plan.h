/* Decides which configs of a group follow the source (docs/decisions/0062-following-a-source.md). Pure. */
#ifndef MIRROR_GROUP_CONFIG_PLAN_H
#define MIRROR_GROUP_CONFIG_PLAN_H

#include "common/config/config.h"
#include "storage-node/mirror/agent/agent_rules.h"

struct group_config_input {
    const struct image *image;
    const struct config *config; /* this node's */
    const struct mirror_link *link;
    const struct describe_configs_response_results *source; /* of the group, without an error */
    struct string topic; /* of the losses: the group's only mirror; null: it reads several */
};

/* The configs that must change here, in `arena`; an empty value removes one. Adds a finding for each config that
 * cannot have the effect that it has at the source. */
struct copied_settings group_config_plan(const struct group_config_input *input, struct arena *arena,
                                         struct findings *findings);

#endif
