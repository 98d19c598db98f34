/* The state of ACL_SYNC_STEPS, and the step that `check` shares with them. */
#ifndef MIRROR_ACL_SYNC_H
#define MIRROR_ACL_SYNC_H

#include "storage-node/mirror/agent/acl_rules.h"
#include "storage-node/mirror/agent/round.h"

struct acl_sync {
    const struct describe_acls_response *source; /* NULL: the source has not told them */
    struct acl_plan plan;
    int stage; /* the next one */
    bool failed;
};

/* Creates round->acl_sync and reads all ACLs of the source. A failure is a finding if the link copies ACLs. */
void acl_sync_read(struct round *round);

#endif
