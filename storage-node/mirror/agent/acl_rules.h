/* Which ACLs a link creates and deletes. Pure. */
#ifndef MIRROR_ACL_RULES_H
#define MIRROR_ACL_RULES_H

#include "common/metadata/acls.h"
#include "storage-node/mirror/agent/findings.h"

#include "wire/describe_acls.h"

/* In this order, no step allows anything that neither the old nor the new ACLs allow. */
enum acl_stage { ACL_ADD_DENIALS, ACL_DROP_GRANTS, ACL_ADD_GRANTS, ACL_DROP_DENIALS, ACL_STAGES };

struct acl_plan {
    struct acl *changes[ACL_STAGES]; /* they borrow the strings of the source's response and of the image */
    size_t counts[ACL_STAGES];
    int32_t wanted; /* the source's ACLs that the link copies */
};

/* The first half of the ids of the ACLs that the link creates. It deletes only those. Never 0. */
int64_t agent_acl_id_prefix(struct string link);
/* `topics` are the link's, ascending by name. */
struct acl_plan agent_plan_acls(const struct describe_acls_response *source, const struct acl_set *local,
                                const struct mirror_link *link, const struct mirror_topic *topics, size_t topic_count,
                                struct arena *arena, struct findings *findings);

#endif
