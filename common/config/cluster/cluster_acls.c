/* See cluster_acls.h. */
#include "common/config/cluster/cluster_acls.h"

#include "common/config/cluster/reported_settings.h"
#include "common/metadata/acls.h"
#include "common/sasl/membership.h"

#include <inttypes.h>

#define CLUSTER (-1)
/* The cluster's value of REPORTED_AUTHORIZER says whose settings were recorded. */
#define FROM_NODES "nodes"
#define FROM_CONTROLLER "controller"
/* The id of the active controller if it has no authorizer although the cluster has one. */
#define UNGUARDED_CONTROLLER "controller.without.authorizer"
#define NOTICES_MAX 4
#define NODES_NAMED_MAX 10

static struct acl_settings settings_of(const struct image *image, int32_t node)
{
    if (reported_value(image, node, REPORTED_AUTHORIZER).size == 0) {
        return (struct acl_settings){0};
    }
    return (struct acl_settings){
        .super_users = reported_value(image, node, REPORTED_SUPER_USERS),
        .enabled = true,
        .allow_if_no_acl = string_is(reported_value(image, node, REPORTED_ALLOW_IF_NO_ACL), "true")};
}

struct acl_settings cluster_acls_recorded(const struct image *image)
{
    return image != NULL ? settings_of(image, CLUSTER) : (struct acl_settings){0};
}

struct acl_settings cluster_acls_in_force(const struct acl_settings *own, const struct image *image,
                                          struct string principal)
{
    struct acl_settings cluster = cluster_acls_recorded(image);

    if (!cluster.enabled || !own->enabled) {
        return cluster.enabled ? cluster : *own;
    }
    /* A controller's settings only stand in for those of the nodes. */
    if (!string_is(reported_value(image, CLUSTER, REPORTED_AUTHORIZER), FROM_NODES)) {
        return *own;
    }
    cluster.allow_if_no_acl = cluster.allow_if_no_acl && own->allow_if_no_acl;
    if (!principal_list_has(own->super_users, principal)) {
        cluster.super_users = STRING_NULL;
    }
    return cluster;
}

/* Nodes report this key even if their file lacks it. */
static bool reports_acl_settings(const struct image *image, int32_t node)
{
    return reported_value(image, node, REPORTED_ALLOW_IF_NO_ACL).data != NULL;
}

bool cluster_acls_are_uncertain(const struct image *image)
{
    for (size_t i = 0; i < image_broker_count(image) && acl_set_count(image_acls(image)) > 0; i++) {
        if (!reports_acl_settings(image, image_broker_at(image, i)->id)) {
            return true;
        }
    }
    return false;
}

static struct acl_settings strictest_of_nodes(const struct image *image, bool fenced, struct arena *arena)
{
    struct acl_settings strictest = {0};

    for (size_t i = 0; i < image_broker_count(image); i++) {
        const struct acl_settings node = settings_of(image, image_broker_at(image, i)->id);

        if (image_broker_at(image, i)->fenced != fenced) {
            continue;
        }
        if (!strictest.enabled) {
            strictest = node;
        } else if (node.enabled) {
            strictest.allow_if_no_acl = strictest.allow_if_no_acl && node.allow_if_no_acl;
            strictest.super_users = principal_list_intersect(strictest.super_users, node.super_users, arena);
        }
    }
    return strictest;
}

struct cluster_acls_record cluster_acls_agree(const struct image *image, int32_t controller_id,
                                              const struct acl_settings *own, struct arena *arena)
{
    /* Otherwise a node that was discarded with strict settings could lock out everybody who could remove it. */
    const struct acl_settings running = strictest_of_nodes(image, false, arena);
    const struct acl_settings nodes = running.enabled ? running : strictest_of_nodes(image, true, arena);
    const struct acl_settings *agreed = nodes.enabled ? &nodes : own;
    struct cluster_acls_record record = {{{.name = STRING(REPORTED_SUPER_USERS)},
                                          {.name = STRING(REPORTED_ALLOW_IF_NO_ACL)},
                                          {.name = STRING(REPORTED_AUTHORIZER)},
                                          {.name = STRING(UNGUARDED_CONTROLLER)}}};

    if (agreed->enabled) {
        record.entries[0].value =
            agreed->super_users.size > 0 ? arena_copy_string(arena, agreed->super_users) : STRING_NULL;
        record.entries[1].value = agreed->allow_if_no_acl ? STRING("true") : STRING_NULL;
        record.entries[2].value = nodes.enabled ? STRING(FROM_NODES) : STRING(FROM_CONTROLLER);
        record.entries[3].value = own->enabled ? STRING_NULL : arena_format(arena, "%" PRId32, controller_id);
    }
    return record;
}

/* --- notices --- */

/* Whether `a` allows something that `b` does not. */
static bool allows_more(const struct acl_settings *a, const struct acl_settings *b)
{
    return (a->allow_if_no_acl && !b->allow_if_no_acl) || !principal_list_includes(b->super_users, a->super_users);
}

enum node_kind { WITHOUT_AUTHORIZER, ALLOWING_MORE, STRICTEST };

static enum node_kind kind_of(const struct acl_settings *server, const struct acl_settings *cluster)
{
    if (!server->enabled) {
        return WITHOUT_AUTHORIZER;
    }
    return allows_more(server, cluster) ? ALLOWING_MORE : STRICTEST;
}

/* "node 1, node 4"; empty if there is none. */
static struct string name_nodes(const struct image *image, enum node_kind kind, struct arena *arena)
{
    const struct acl_settings cluster = settings_of(image, CLUSTER);
    struct string names = STRING("");
    size_t count = 0;

    for (size_t i = 0; i < image_broker_count(image); i++) {
        const int32_t id = image_broker_at(image, i)->id;
        const struct acl_settings node = settings_of(image, id);

        if (reports_acl_settings(image, id) && kind_of(&node, &cluster) == kind && count++ < NODES_NAMED_MAX) {
            names = arena_format(arena, "%.*s%snode %" PRId32, STRING_ARGS(names), count > 1 ? ", " : "", id);
        }
    }
    return count > NODES_NAMED_MAX ? arena_format(arena, "%.*s and others", STRING_ARGS(names)) : names;
}

static struct cluster_acls_notice missing(struct string servers, struct arena *arena)
{
    return (struct cluster_acls_notice){
        "authorizer_missing",
        arena_format(arena,
                     "authorizer.class.name is not set on %.*s, where the other servers' settings for ACLs apply "
                     "instead: set it on all servers or on none",
                     STRING_ARGS(servers))
            .data};
}

static struct cluster_acls_notice differing(struct string servers, struct string others, struct arena *arena)
{
    return (struct cluster_acls_notice){
        "acl_settings_differ",
        arena_format(arena,
                     "super.users or allow.everyone.if.no.acl.found differs between %.*s and %.*s, and the stricter "
                     "value applies: use the same values on all servers",
                     STRING_ARGS(servers), STRING_ARGS(others))
            .data};
}

const struct cluster_acls_notice *cluster_acls_notices(const struct acl_settings *own, const struct image *image,
                                                       int32_t id, bool controller, struct arena *arena)
{
    struct cluster_acls_notice *const notices = arena_need(arena, NOTICES_MAX + 1, sizeof(*notices));
    struct cluster_acls_notice *next = notices;
    const struct acl_settings cluster = settings_of(image, CLUSTER);
    const int64_t unguarded = reported_number(image, CLUSTER, UNGUARDED_CONTROLLER);
    const struct string self = arena_format(arena, "controller %" PRId32, id);

    if (!cluster.enabled) {
        if (controller && own->enabled && reported_by_all(image)) {
            *next = (struct cluster_acls_notice){
                "authorizer_missing", "neither the active controller nor a node reports an authorizer, so only this "
                                      "controller applies ACLs: set authorizer.class.name on all servers or on none"};
        }
        return notices;
    }
    const struct string without = name_nodes(image, WITHOUT_AUTHORIZER, arena);
    const struct string lenient = name_nodes(image, ALLOWING_MORE, arena);
    const struct string strict = name_nodes(image, STRICTEST, arena);

    if (without.size > 0) {
        *next++ = missing(without, arena);
    }
    if (lenient.size > 0) {
        *next++ = differing(lenient, strict.size > 0 ? strict : STRING("one another"), arena);
    }
    if (unguarded >= 0) {
        *next++ = missing(arena_format(arena, "controller %" PRId64, unguarded), arena);
    }
    if (controller && !own->enabled && unguarded != id) {
        *next = missing(self, arena);
    } else if (controller && own->enabled && (allows_more(own, &cluster) || allows_more(&cluster, own))) {
        *next = differing(self, STRING("other servers"), arena);
    }
    return notices;
}
