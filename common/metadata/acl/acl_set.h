/* The structure of a set of ACLs, for acls.c, which changes it, and acl_view.c, which decides by it. */
#ifndef METADATA_ACL_SET_H
#define METADATA_ACL_SET_H

#include "common/metadata/acls.h"
#include "common/metadata/ordered.h"

/* Shared by the three indexes of a set. Its strings follow it in one allocation. */
struct acl_item {
    struct counted counted;
    struct stored_acl stored;
};

enum acl_shape { ACL_SHAPE_EXACT, ACL_SHAPE_WILDCARD, ACL_SHAPE_PREFIX, ACL_SHAPES };

struct acl_index {
    struct ordered items;                            /* of struct acl_item, by acl_compare */
    uint32_t counts[ACL_RESOURCE_TYPES][ACL_SHAPES]; /* a search for a shape that does not occur is skipped */
};

struct principal_acls {
    struct counted counted;
    struct string principal; /* follows the structure */
    struct acl_index index;
};

struct acl_set {
    struct counted counted;
    uint64_t hash; /* the sum of the hashes of all ids */
    struct acl_index all;
    struct ordered by_id;      /* of struct acl_item */
    struct ordered principals; /* of struct principal_acls, by principal; none is empty */
};

static inline const struct stored_acl *acl_index_at(const struct acl_index *index, size_t at)
{
    return &((const struct acl_item *)ordered_at(&index->items, at))->stored;
}

#endif
