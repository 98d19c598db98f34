/* The state of ACL_SYNC_STEPS, and the step that `check` shares with them. */
#ifndef MIRROR_ACL_SYNC_H
#define MIRROR_ACL_SYNC_H

#include "storage-node/mirror/agent/acl_rules.h"
#include "storage-node/mirror/agent/round.h"

struct acl_sync {
    const struct describe_acls_response *source; /* NULL: the source has not told them */
    struct acl_scope scope;
    struct group_sync *other_groups; /* the round's, during the survey of this cluster's groups */
    size_t failures;                 /* the round's, before the survey */
    struct acl_plan plan;
    int stage; /* the next one */
    bool failed;
};

/* Whether the link copies ACLs now. The seal of a cut-over ends that, until a reversal gives it mirrors again. */
bool acl_sync_is_on(const struct image *image, const struct mirror_link *link);
/* Creates round->acl_sync with its plan, and changes nothing. */
void acl_sync_read(struct round *round);

#endif
