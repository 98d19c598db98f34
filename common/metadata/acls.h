/* The ACLs of an image, and what they allow a client to do.
 *
 * The ACLs form a set that is counted separately from the image. A holder of the set does not keep the rest of the
 * image alive, and sees another pointer in a later image exactly if an ACL has changed. A set that is held is
 * immutable, so any thread may read it. A decision costs a few binary searches among the ACLs of one principal. */
#ifndef METADATA_ACLS_H
#define METADATA_ACLS_H

#include "common/acl/acl.h"
#include "common/acl/groups.h"
#include "common/metadata/image.h"

struct acl_set;
struct principal_acls;

struct stored_acl {
    struct acl acl;
    struct uuid id;
};

/* Borrowed from the image; never NULL. */
const struct acl_set *image_acls(const struct image *image);
struct acl_set *acl_set_ref(const struct acl_set *set);
void acl_set_unref(struct acl_set *set); /* NULL is allowed */

/* Tells in constant time whether two sets have the same ACLs; 0: none. */
uint64_t acl_set_hash(const struct acl_set *set);
/* Ascending by acl_compare. All results are borrowed from the set. */
size_t acl_set_count(const struct acl_set *set);
const struct stored_acl *acl_set_at(const struct acl_set *set, size_t index);
bool acl_set_has(const struct acl_set *set, const struct acl *acl);
/* Calls `visit` for each ACL that the valid `filter` selects, in ascending order, until it returns false. Returns the
 * number of ACLs examined, which is small if the filter names a principal, or a resource type and name. */
size_t acl_set_select(const struct acl_set *set, const struct acl *filter,
                      bool (*visit)(void *context, const struct stored_acl *stored), void *context);

/* Adds the AccessControlEntryRecord that stores an ACL. It borrows the strings. */
struct record_list;
void acl_record_add(struct record_list *records, const struct stored_acl *stored);

#define ACL_VIEW_PRINCIPALS 16

/* One client's view of a set. It borrows the set and the strings. */
struct acl_view {
    const struct acl_set *set;
    /* The ACLs of the client, of User:* and of its groups, as far as they have any. */
    const struct principal_acls *principals[ACL_VIEW_PRINCIPALS];
    size_t principal_count;
    struct string groups;         /* as in common/acl/groups.h */
    struct string further_groups; /* those that did not fit into `principals`, which each decision looks up */
    struct string principal;
    struct string address;
    bool allow_if_no_acl; /* allow.everyone.if.no.acl.found */
};

struct acl_view acl_view_of(const struct acl_set *set, struct string principal, struct string address,
                            bool allow_if_no_acl);
/* Makes the ACLs of the client's groups apply to a new view too. Borrows the list. */
void acl_view_set_groups(struct acl_view *view, struct string groups);
/* The value of GROUPS_CLAIM_KEY, borrowed from `image`, which may be NULL. Empty, but never null, if it is not set. */
struct string image_groups_claim(const struct image *image);
/* The set of operations (ACL_BIT) that the client may perform on the resource: those that an ACL allows and none
 * denies, or all if `allow_if_no_acl` and no ACL of any principal covers the resource. */
uint32_t acl_view_operations(const struct acl_view *view, enum acl_resource_type type, struct string name);

/* Whether the client may perform the operation on the resource. NULL is the view of an unrestricted client. */
static inline bool acl_view_allows(const struct acl_view *view, enum acl_operation operation,
                                   enum acl_resource_type type, struct string name)
{
    return view == NULL || (acl_view_operations(view, type, name) & ACL_BIT(operation)) != 0;
}

/* Whether a Deny ACL covers the operation, as opposed to no ACL allowing it. `view` is not NULL. */
bool acl_view_denies(const struct acl_view *view, enum acl_operation operation, enum acl_resource_type type,
                     struct string name);

/* Whether the client may perform `operation` on at least one resource of the type, existing or not (KIP-679). */
bool acl_view_allows_some(const struct acl_view *view, enum acl_operation operation, enum acl_resource_type type);

/* The resource whose ACLs govern a config resource: the topic, the group, or else the cluster. Replaces `*name`. */
enum acl_resource_type acl_resource_of_config(int8_t config_resource, struct string *name);
/* The error code for a denied operation on a resource of this type, such as TOPIC_AUTHORIZATION_FAILED. */
int16_t acl_denial_error(enum acl_resource_type type);

#endif
