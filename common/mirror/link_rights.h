/* In whose name a link acts, and which ACLs belong to it. */
#ifndef MIRROR_LINK_RIGHTS_H
#define MIRROR_LINK_RIGHTS_H

#include "common/base/hash.h"
#include "common/mirror/mirror.h"

/* The principal that the audit log names for the link's changes; empty: unknown. */
static inline struct string mirror_audited_owner(const struct mirror_link *link)
{
    return link->owner.size > 0 ? link->owner : link->author;
}

/* The first half of the ids of the link's ACLs. It deletes only those. Never 0. */
static inline int64_t mirror_acl_id_prefix(struct string link)
{
    return (int64_t)(hash_string(link) >> 2 | UINT64_C(1) << 62);
}

#endif
