/* See acl.h. */
#include "common/acl/acl.h"

#include "common/acl/ip_address.h"
#include "common/base/attributes.h"

/* Bounds the memory of one ACL. Requests of the flexible versions could carry far longer strings. */
#define ACL_TEXT_MAX 4096

static const char *name_in(const char *const *names, size_t count, int value)
{
    return value > 0 && (size_t)value <= count ? names[value - 1] : "Unknown";
}

const char *acl_resource_type_name(int type)
{
    static const char *const names[] = {"Any",  "Topic", "Group", "Cluster", "TransactionalId", "DelegationToken",
                                        "User"};

    return name_in(names, ARRAY_COUNT(names), type);
}

const char *acl_pattern_type_name(int type)
{
    static const char *const names[] = {"Any", "Match", "Literal", "Prefixed"};

    return name_in(names, ARRAY_COUNT(names), type);
}

const char *acl_operation_name(int operation)
{
    static const char *const names[] = {
        "Any",          "All",             "Read",         "Write",          "Create",
        "Delete",       "Alter",           "Describe",     "ClusterAction",  "DescribeConfigs",
        "AlterConfigs", "IdempotentWrite", "CreateTokens", "DescribeTokens", "TwoPhaseCommit"};

    return name_in(names, ARRAY_COUNT(names), operation);
}

const char *acl_permission_name(int permission)
{
    static const char *const names[] = {"Any", "Deny", "Allow"};

    return name_in(names, ARRAY_COUNT(names), permission);
}

const char *acl_filter_problem(const struct acl *filter)
{
    if (filter->resource_type < ACL_RESOURCE_ANY || filter->resource_type >= ACL_RESOURCE_TYPES) {
        return "The resource type is unknown.";
    }
    if (filter->pattern_type < ACL_PATTERN_ANY || filter->pattern_type >= ACL_PATTERN_TYPES) {
        return "The pattern type is unknown.";
    }
    if (filter->operation < ACL_OPERATION_ANY || filter->operation >= ACL_OPERATIONS) {
        return "The operation is unknown.";
    }
    if (filter->permission < ACL_PERMISSION_ANY || filter->permission >= ACL_PERMISSIONS) {
        return "The permission type is unknown.";
    }
    return NULL;
}

const char *acl_problem(const struct acl *acl)
{
    const char *problem = acl_filter_problem(acl);

    if (problem != NULL) {
        return problem;
    }
    if (acl->resource_type == ACL_RESOURCE_ANY || acl->pattern_type < ACL_LITERAL ||
        acl->operation == ACL_OPERATION_ANY || acl->permission == ACL_PERMISSION_ANY) {
        return "ANY and MATCH are allowed only in a filter.";
    }
    if (acl->name.size == 0) {
        return "The resource name is empty.";
    }
    if (acl->resource_type == ACL_CLUSTER && !string_equal(acl->name, ACL_CLUSTER_NAME)) {
        return "The only valid name for the cluster resource is kafka-cluster.";
    }
    if (acl->principal.size == 0 || memchr(acl->principal.data, ':', acl->principal.size) == NULL) {
        return "The principal must have the form TYPE:NAME, as in User:alice.";
    }
    if (acl->name.size > ACL_TEXT_MAX || acl->principal.size > ACL_TEXT_MAX || acl->host.size > ACL_TEXT_MAX) {
        return "The resource name, principal or host is longer than 4096 bytes.";
    }
    return NULL;
}

static bool filter_selects_pattern(const struct acl *filter, const struct acl *acl)
{
    if (filter->pattern_type >= ACL_LITERAL && filter->pattern_type != acl->pattern_type) {
        return false;
    }
    if (filter->name.data == NULL) {
        return true;
    }
    return filter->pattern_type == ACL_MATCH
               ? acl_covers_resource(acl, (enum acl_resource_type)acl->resource_type, filter->name)
               : string_equal(filter->name, acl->name);
}

bool acl_filter_selects(const struct acl *filter, const struct acl *acl)
{
    return (filter->resource_type == ACL_RESOURCE_ANY || filter->resource_type == acl->resource_type) &&
           (filter->operation == ACL_OPERATION_ANY || filter->operation == acl->operation) &&
           (filter->permission == ACL_PERMISSION_ANY || filter->permission == acl->permission) &&
           (filter->principal.data == NULL || string_equal(filter->principal, acl->principal)) &&
           (filter->host.data == NULL || string_equal(filter->host, acl->host)) && filter_selects_pattern(filter, acl);
}

int acl_compare(const struct acl *a, const struct acl *b)
{
    int order = a->resource_type - b->resource_type;

    order = order != 0 ? order : a->pattern_type - b->pattern_type;
    order = order != 0 ? order : string_compare(a->name, b->name);
    order = order != 0 ? order : string_compare(a->principal, b->principal);
    order = order != 0 ? order : string_compare(a->host, b->host);
    order = order != 0 ? order : a->operation - b->operation;
    return order != 0 ? order : a->permission - b->permission;
}

bool acl_covers_resource(const struct acl *acl, enum acl_resource_type type, struct string name)
{
    if (acl->resource_type != (int8_t)type) {
        return false;
    }
    if (acl->pattern_type == ACL_PREFIXED) {
        return name.size >= acl->name.size && memcmp(name.data, acl->name.data, acl->name.size) == 0;
    }
    return string_equal(acl->name, name) || string_equal(acl->name, ACL_WILDCARD);
}

bool acl_covers_address(const struct acl *acl, struct string address)
{
    struct ip_address host;
    char text[IP_ADDRESS_TEXT_MAX];

    if (string_equal(acl->host, ACL_WILDCARD) || string_equal(acl->host, address)) {
        return true;
    }
    /* An IPv6 address has several spellings, and Java's tools use the longest. */
    return acl->host.size > 0 && memchr(acl->host.data, ':', acl->host.size) != NULL &&
           ip_address_parse(acl->host, &host) && string_equal(ip_address_format(&host, text), address);
}

uint32_t acl_operations(const struct acl *acl)
{
    const uint32_t describing = ACL_BIT(ACL_READ) | ACL_BIT(ACL_WRITE) | ACL_BIT(ACL_DELETE) | ACL_BIT(ACL_ALTER);
    uint32_t operations = acl->operation == ACL_ALL ? UINT32_MAX : ACL_BIT(acl->operation);

    if (acl->permission == ACL_ALLOW) {
        operations |= (operations & describing) != 0 ? ACL_BIT(ACL_DESCRIBE) : 0;
        operations |= acl->operation == ACL_ALTER_CONFIGS ? ACL_BIT(ACL_DESCRIBE_CONFIGS) : 0;
    }
    return operations;
}

uint32_t acl_operations_of_type(enum acl_resource_type type)
{
    const uint32_t configs = ACL_BIT(ACL_DESCRIBE_CONFIGS) | ACL_BIT(ACL_ALTER_CONFIGS);

    switch (type) {
    case ACL_TOPIC:
        return ACL_BIT(ACL_READ) | ACL_BIT(ACL_WRITE) | ACL_BIT(ACL_CREATE) | ACL_BIT(ACL_DELETE) | ACL_BIT(ACL_ALTER) |
               ACL_BIT(ACL_DESCRIBE) | configs;
    case ACL_GROUP:
        return ACL_BIT(ACL_READ) | ACL_BIT(ACL_DELETE) | ACL_BIT(ACL_DESCRIBE) | configs;
    case ACL_CLUSTER:
        return ACL_BIT(ACL_CREATE) | ACL_BIT(ACL_ALTER) | ACL_BIT(ACL_DESCRIBE) | ACL_BIT(ACL_CLUSTER_ACTION) |
               ACL_BIT(ACL_IDEMPOTENT_WRITE) | configs;
    case ACL_TRANSACTIONAL_ID:
        return ACL_BIT(ACL_WRITE) | ACL_BIT(ACL_DESCRIBE) | ACL_BIT(ACL_TWO_PHASE_COMMIT);
    case ACL_DELEGATION_TOKEN:
        return ACL_BIT(ACL_DESCRIBE);
    case ACL_USER:
        return ACL_BIT(ACL_CREATE_TOKENS) | ACL_BIT(ACL_DESCRIBE_TOKENS);
    case ACL_RESOURCE_ANY:
    case ACL_RESOURCE_TYPES:
        break;
    }
    return 0;
}
