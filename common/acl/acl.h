/* Kafka's access control lists: the values of an ACL, their names, and what one ACL or filter applies to. Pure. The
 * numbers are those of the protocol. common/metadata/acls.h stores ACLs and decides by all of them together. */
#ifndef ACL_ACL_H
#define ACL_ACL_H

#include "common/base/bytes.h"

/* In each enumeration 0 is "unknown", and ANY (like MATCH) occurs in filters only. */
enum acl_resource_type {
    ACL_RESOURCE_ANY = 1,
    ACL_TOPIC,
    ACL_GROUP,
    ACL_CLUSTER,
    ACL_TRANSACTIONAL_ID,
    ACL_DELEGATION_TOKEN,
    ACL_USER,
    ACL_RESOURCE_TYPES
};

enum acl_pattern_type { ACL_PATTERN_ANY = 1, ACL_MATCH, ACL_LITERAL, ACL_PREFIXED, ACL_PATTERN_TYPES };

enum acl_operation {
    ACL_OPERATION_ANY = 1,
    ACL_ALL,
    ACL_READ,
    ACL_WRITE,
    ACL_CREATE,
    ACL_DELETE,
    ACL_ALTER,
    ACL_DESCRIBE,
    ACL_CLUSTER_ACTION,
    ACL_DESCRIBE_CONFIGS,
    ACL_ALTER_CONFIGS,
    ACL_IDEMPOTENT_WRITE,
    ACL_CREATE_TOKENS,
    ACL_DESCRIBE_TOKENS,
    ACL_TWO_PHASE_COMMIT,
    ACL_OPERATIONS
};

enum acl_permission { ACL_PERMISSION_ANY = 1, ACL_DENY, ACL_ALLOW, ACL_PERMISSIONS };

/* A set of operations has this bit for each, like the protocol's "authorized operations". */
#define ACL_BIT(operation) (UINT32_C(1) << (operation))

/* The one resource of type ACL_CLUSTER. */
#define ACL_CLUSTER_NAME STRING("kafka-cluster")
/* As a literal resource name: every resource of the type. As a host: every address. */
#define ACL_WILDCARD STRING("*")
#define ACL_EVERY_PRINCIPAL STRING("User:*")

/* An ACL, or a filter for ACLs, in which a null string stands for any. The strings are borrowed. */
struct acl {
    struct string name;      /* of the resource, or its prefix */
    struct string principal; /* "User:alice" */
    struct string host;      /* a numeric address or ACL_WILDCARD */
    int8_t resource_type;
    int8_t pattern_type;
    int8_t operation;
    int8_t permission;
};

/* A server's settings for ACLs. */
struct acl_settings {
    struct string super_users; /* super.users, borrowed; null: none */
    bool enabled;              /* authorizer.class.name is set */
    bool allow_if_no_acl;      /* allow.everyone.if.no.acl.found */
};

/* Kafka's names, as in "TransactionalId", "Prefixed", "DescribeConfigs" and "Allow"; "Unknown" for other values. */
const char *acl_resource_type_name(int type);
const char *acl_pattern_type_name(int type);
const char *acl_operation_name(int operation);
const char *acl_permission_name(int permission);

/* NULL if `acl` can be stored, else a static sentence that says why not. */
const char *acl_problem(const struct acl *acl);
/* Likewise for a filter. */
const char *acl_filter_problem(const struct acl *filter);
/* Whether DescribeAcls or DeleteAcls with this filter selects `acl`. */
bool acl_filter_selects(const struct acl *filter, const struct acl *acl);
/* A total order: by resource type, pattern type, name, principal, host, operation and permission. */
int acl_compare(const struct acl *a, const struct acl *b);

static inline bool acl_same_pattern(const struct acl *a, const struct acl *b)
{
    return a->resource_type == b->resource_type && a->pattern_type == b->pattern_type && string_equal(a->name, b->name);
}

/* Whether the ACL's pattern covers the resource. */
bool acl_covers_resource(const struct acl *acl, enum acl_resource_type type, struct string name);
/* Whether the ACL applies to a client at `address`, which is in the form of common/acl/ip_address.h. */
bool acl_covers_address(const struct acl *acl, struct string address);
/* The set of operations that the ACL allows or denies. Allowing Read, Write, Delete or Alter implies Describe, and
 * allowing AlterConfigs implies DescribeConfigs. Denying implies nothing. */
uint32_t acl_operations(const struct acl *acl);
/* The set of operations that exist for resources of a type. */
uint32_t acl_operations_of_type(enum acl_resource_type type);

#endif
