/* See acl_rules.h. */
#include "storage-node/mirror/agent/acl_rules.h"

#include "common/acl/groups.h"
#include "common/base/assert.h"
#include "common/base/endian.h"
#include "common/mirror/link_rights.h"
#include "common/schema/schema.h"

#include <stdlib.h>

/* Confined grants multiply with the topics, and must not use up the cluster's ACLs. Further ones are only listed. */
#define CONFINED_GRANTS_MAX 50000

struct acl_planner {
    const struct acl_scope *scope;
    const struct acl *source; /* ascending */
    size_t source_count;
    struct acl_names local_ids;     /* transactional ids, or their prefixes */
    struct acl_names moved_users;   /* the principals of this cluster's grants on promoted topics */
    struct acl_names wide_prefixes; /* of the source's grants on many topics that hold here; empty for all topics */
    struct buffer changes[ACL_STAGES];
    size_t confined_grants;
    bool needs_origins;
    struct arena *arena;
    struct findings *findings;
};

/* --- patterns --- */

static int compare_acl_names(const void *a, const void *b)
{
    return string_compare(*(const struct string *)a, *(const struct string *)b);
}

void acl_names_sort(struct acl_names *names)
{
    qsort(names->items, names->count, sizeof(*names->items), compare_acl_names);
}

static bool has_name(struct acl_names names, struct string name)
{
    return bsearch(&name, names.items, names.count, sizeof(name), compare_acl_names) != NULL;
}

static bool covers_all(const struct acl *acl)
{
    return acl->pattern_type == ACL_LITERAL && string_equal(acl->name, ACL_WILDCARD);
}

static bool covers_many(const struct acl *acl)
{
    return acl->pattern_type != ACL_LITERAL || covers_all(acl);
}

static struct acl with_pattern(struct acl acl, int8_t pattern_type, struct string name)
{
    acl.pattern_type = pattern_type;
    acl.name = name;
    return acl;
}

/* The part of `names` that the ACL's pattern covers. */
static struct acl_names covered(struct acl_names names, const struct acl *acl)
{
    size_t low = 0;
    size_t count = 0;

    if (names.count == 0 || covers_all(acl)) {
        return names;
    }
    for (size_t high = names.count; low < high;) {
        const size_t middle = low + ((high - low) / 2);

        if (string_compare(names.items[middle], acl->name) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    while (low + count < names.count &&
           acl_covers_resource(acl, (enum acl_resource_type)acl->resource_type, names.items[low + count])) {
        count++;
    }
    return (struct acl_names){names.items + low, count};
}

/* No topic has a slash in its name. Such an ACL is for the registry's subjects of imported files. */
static bool is_for_imports(const struct acl *acl)
{
    return acl->resource_type == ACL_TOPIC && acl->name.size > 0 && memchr(acl->name.data, '/', acl->name.size) != NULL;
}

/* Whether a topic ACL covers one of `topics`, or subjects that one of them stores. */
static bool governs_any(struct acl_names topics, const struct acl *acl)
{
    return covered(topics, acl).count > 0 ||
           (topics.count > 0 && is_for_imports(acl) && has_name(topics, STRING(SCHEMAS_TOPIC)));
}

static struct acl_names covered_locals(const struct acl_planner *planner, const struct acl *acl)
{
    if (acl->resource_type == ACL_TOPIC) {
        return covered(planner->scope->local_topics, acl);
    }
    return covered(acl->resource_type == ACL_GROUP ? planner->scope->local_groups : planner->local_ids, acl);
}

static bool acl_is_wanted(const struct acl_scope *scope, const struct acl *acl)
{
    if (acl->resource_type == ACL_TOPIC) {
        return governs_any(scope->mirrors, acl);
    }
    if (acl->resource_type == ACL_GROUP) {
        return covers_many(acl) || mirror_link_selects_group(scope->link, acl->name);
    }
    return acl->resource_type == ACL_TRANSACTIONAL_ID;
}

/* Once the source has removed the topic's link, any cluster may have been the origin. */
static bool may_come_from(const struct mirror_report *report, const struct mirror_topic *topic,
                          struct string cluster_id)
{
    for (int32_t i = 0; i < report->links_count; i++) {
        if (string_equal(report->links[i].name, topic->link)) {
            return string_equal(report->links[i].source_cluster_id, cluster_id);
        }
    }
    return true;
}

void acl_scope_add_returning(struct acl_scope *scope, const struct mirror_report *report, struct string cluster_id,
                             struct arena *arena)
{
    struct acl_names taken = {.items = arena_need(arena, (size_t)report->topics_count + 1, sizeof(struct string))};
    struct acl_names all = {.items = arena_need(arena, scope->mirrors.count + 1, sizeof(struct string))};

    for (int32_t i = 0; i < report->topics_count; i++) {
        if (may_come_from(report, &report->topics[i], cluster_id)) {
            taken.items[taken.count++] = report->topics[i].name;
        }
    }
    acl_names_sort(&taken);
    for (size_t i = 0; i < scope->mirrors.count; i++) {
        if (has_name(taken, scope->mirrors.items[i]) || has_name(scope->reversed, scope->mirrors.items[i])) {
            all.items[all.count++] = scope->mirrors.items[i];
        }
    }
    scope->reversed = all;
}

/* --- the source's ACLs --- */

static int compare_acls(const void *a, const void *b)
{
    return acl_compare(a, b);
}

static struct acl *source_acls(const struct describe_acls_response *source, struct arena *arena, size_t *count)
{
    size_t total = 1;

    for (int32_t i = 0; i < source->resources_count; i++) {
        total += (size_t)source->resources[i].acls_count;
    }
    struct acl *acls = arena_need(arena, total, sizeof(*acls));

    *count = 0;
    for (int32_t i = 0; i < source->resources_count; i++) {
        const struct describe_acls_response_resources *resource = &source->resources[i];

        for (int32_t k = 0; k < resource->acls_count; k++) {
            acls[(*count)++] = (struct acl){.name = resource->resource_name,
                                            .principal = resource->acls[k].principal,
                                            .host = resource->acls[k].host,
                                            .resource_type = resource->resource_type,
                                            .pattern_type = resource->pattern_type,
                                            .operation = resource->acls[k].operation,
                                            .permission = resource->acls[k].permission_type};
        }
    }
    qsort(acls, *count, sizeof(*acls), compare_acls);
    return acls;
}

static bool source_has(const struct acl_planner *planner, const struct acl *acl)
{
    return bsearch(acl, planner->source, planner->source_count, sizeof(*acl), compare_acls) != NULL;
}

/* Whether the source has the same rule with a wider pattern, which does not exist here. */
static bool is_confined_copy(const struct acl_planner *planner, const struct acl *acl)
{
    for (size_t size = 0; !covers_all(acl) && size <= acl->name.size; size++) {
        const struct acl wider = size == 0 ? with_pattern(*acl, ACL_LITERAL, ACL_WILDCARD)
                                           : with_pattern(*acl, ACL_PREFIXED, (struct string){acl->name.data, size});

        if (source_has(planner, &wider) && !acl_set_has(planner->scope->acls, &wider)) {
            return true;
        }
    }
    return false;
}

static bool belongs_to_link(const struct acl_planner *planner, const struct stored_acl *stored)
{
    return load_i64(stored->id.data) == mirror_acl_id_prefix(planner->scope->link->name);
}

/* An idle transactional id names no topics. So it counts as local if an ACL that only this cluster has names it. */
static void find_local_ids(struct acl_planner *planner)
{
    const struct acl_set *acls = planner->scope->acls;

    planner->local_ids.items = arena_need(planner->arena, acl_set_count(acls) + 1, sizeof(struct string));
    for (size_t i = 0; planner->scope->local_topics.count > 0 && i < acl_set_count(acls); i++) {
        const struct stored_acl *stored = acl_set_at(acls, i);

        if (stored->acl.resource_type == ACL_TRANSACTIONAL_ID && !belongs_to_link(planner, stored) &&
            !source_has(planner, &stored->acl)) {
            planner->local_ids.items[planner->local_ids.count++] = stored->acl.name;
        }
    }
    acl_names_sort(&planner->local_ids);
}

static void find_moved_users(struct acl_planner *planner)
{
    const struct acl_scope *scope = planner->scope;

    planner->moved_users.items = arena_need(planner->arena, acl_set_count(scope->acls) + 1, sizeof(struct string));
    for (size_t i = 0; scope->promoted.count > 0 && i < acl_set_count(scope->acls); i++) {
        const struct acl *acl = &acl_set_at(scope->acls, i)->acl;

        if (acl->resource_type == ACL_TOPIC && acl->permission == ACL_ALLOW &&
            covered(scope->promoted, acl).count > 0) {
            planner->moved_users.items[planner->moved_users.count++] = acl->principal;
        }
    }
    acl_names_sort(&planner->moved_users);
}

static void find_wide_prefixes(struct acl_planner *planner)
{
    planner->wide_prefixes.items = arena_need(planner->arena, planner->source_count + 1, sizeof(struct string));
    for (const struct acl *acl = planner->source; acl < planner->source + planner->source_count; acl++) {
        if (acl->resource_type == ACL_TOPIC && acl->permission == ACL_ALLOW && covers_many(acl) &&
            acl_is_wanted(planner->scope, acl) &&
            (covered_locals(planner, acl).count == 0 || acl_set_has(planner->scope->acls, acl))) {
            planner->wide_prefixes.items[planner->wide_prefixes.count++] = covers_all(acl) ? STRING("") : acl->name;
        }
    }
    acl_names_sort(&planner->wide_prefixes);
}

static bool names_absent_topics(const struct acl_planner *planner, const struct acl *acl)
{
    return acl->resource_type == ACL_TOPIC && covered(planner->scope->mirrors, acl).count == 0 &&
           covered(planner->scope->promoted, acl).count == 0 && covered_locals(planner, acl).count == 0;
}

/* A copied grant also covers the topics that are created after the cut-over, so its exceptions must come with it. */
static bool limits_a_wide_grant(const struct acl_planner *planner, const struct acl *acl)
{
    for (size_t size = 0; acl->permission == ACL_DENY && size <= acl->name.size; size++) {
        if (has_name(planner->wide_prefixes, (struct string){acl->name.data, size})) {
            return names_absent_topics(planner, acl);
        }
    }
    return false;
}

/* A denial of shop* may cover no mirror, and still override a copied grant on the imports under shop/. */
static bool overrides_a_grant_on_imports(const struct acl_planner *planner, const struct acl *acl)
{
    for (size_t i = 0; acl->permission == ACL_DENY && covers_many(acl) && i < planner->source_count; i++) {
        const struct acl *grant = &planner->source[i];

        if (acl_covers_resource(acl, ACL_TOPIC, grant->name) && grant->permission == ACL_ALLOW &&
            is_for_imports(grant) && acl_is_wanted(planner->scope, grant)) {
            return true;
        }
    }
    return false;
}

/* --- the plan --- */

/* One word, by which an operator accepts the difference: User:bob/Allow/Read/Topic/shop-* and @HOST if it has one. */
static struct string acl_subject(const struct acl_planner *planner, const struct acl *acl)
{
    const struct string host = string_equal(acl->host, ACL_WILDCARD) ? STRING("") : acl->host;

    return arena_format(planner->arena, "%.*s/%s/%s/%s/%.*s%s%s%.*s", STRING_ARGS(acl->principal),
                        acl_permission_name(acl->permission), acl_operation_name(acl->operation),
                        acl_resource_type_name(acl->resource_type), STRING_ARGS(acl->name),
                        acl->pattern_type == ACL_PREFIXED ? "*" : "", host.size > 0 ? "@" : "", STRING_ARGS(host));
}

static struct loss acl_loss(const struct acl_planner *planner, const char *name, const struct acl *acl)
{
    return (struct loss){.name = name,
                         .subject = acl_subject(planner, acl),
                         .topic = acl->resource_type == ACL_TOPIC && !covers_many(acl) ? acl->name : STRING_NULL,
                         .size = 1};
}

static void plan_creation(struct acl_planner *planner, struct acl acl)
{
    ASSERT(covered_locals(planner, &acl).count == 0);
    if (!acl_set_has(planner->scope->acls, &acl)) {
        buffer_append(&planner->changes[acl.permission == ACL_DENY ? ACL_ADD_DENIALS : ACL_ADD_GRANTS], &acl,
                      sizeof(acl));
    }
}

static void plan_confined(struct acl_planner *planner, const struct acl *acl)
{
    const struct acl_scope *scope = planner->scope;
    const struct acl_names names = covered(acl->resource_type == ACL_TOPIC ? scope->mirrors : scope->link_groups, acl);

    for (size_t i = 0; acl->resource_type != ACL_TRANSACTIONAL_ID && i < names.count; i++) {
        const struct acl one = with_pattern(*acl, ACL_LITERAL, names.items[i]);

        /* A group may be named "*", or have a name that no ACL can have. */
        if (!covers_all(&one) && acl_problem(&one) == NULL &&
            (acl->permission == ACL_DENY || planner->confined_grants++ < CONFINED_GRANTS_MAX)) {
            plan_creation(planner, one);
        }
    }
    /* A grant that is copied whole also covers names that do not exist yet, and the denial must hold for those. */
    for (size_t i = 0; acl->permission == ACL_DENY && i < planner->source_count; i++) {
        const struct acl *grant = &planner->source[i];

        if (grant->permission == ACL_ALLOW && acl_problem(grant) == NULL &&
            acl_covers_resource(acl, (enum acl_resource_type)grant->resource_type, grant->name) &&
            acl_is_wanted(scope, grant) && covered_locals(planner, grant).count == 0) {
            plan_creation(planner, with_pattern(*acl, grant->pattern_type, grant->name));
        }
    }
}

static void plan_wanted_acl(struct acl_planner *planner, const struct acl *acl)
{
    const struct acl_names locals = covered_locals(planner, acl);

    if (acl->resource_type == ACL_TOPIC && acl->permission == ACL_DENY && acl->operation == ACL_WRITE) {
        findings_add(planner->findings, FINDING_NOTICE, "acl_denies_write", acl->name,
                     "the source's denial of Write to %.*s is mirrored; if it only fences the source for the "
                     "cut-over, delete it here after the promotion", STRING_ARGS(acl->principal));
    }
    if (acl_set_has(planner->scope->acls, acl) || (acl->resource_type == ACL_GROUP && planner->scope->groups_unknown)) {
        return;
    }
    if (locals.count > 0) {
        findings_add_loss(planner->findings, acl_loss(planner, "acl_confined", acl),
                          "the ACL would also cover %.*s, which does not belong to the link, so it is mirrored at most "
                          "for the link's topics and groups; to have all of it, add it here",
                          STRING_ARGS(locals.items[0]));
        plan_confined(planner, acl);
        return;
    }
    if (covers_many(acl)) {
        findings_add(planner->findings, FINDING_NOTICE, "acl_covers_all", acl_subject(planner, acl),
                     "the ACL is mirrored, and will also apply to matching names outside the link");
    }
    plan_creation(planner, *acl);
}

static void report_unwanted_acl(const struct acl_planner *planner, const struct acl *acl)
{
    if (acl->resource_type == ACL_GROUP || acl_set_has(planner->scope->acls, acl)) {
        return;
    }
    if (acl->resource_type != ACL_TOPIC) {
        findings_add(planner->findings, FINDING_NOTICE, "acl_not_copied", acl->principal,
                     "its ACLs of the type %s are never mirrored; add them here if it needs them",
                     acl_resource_type_name(acl->resource_type));
    } else if (names_absent_topics(planner, acl) && mirror_link_expects_topic(planner->scope->link, acl->name)) {
        findings_add(planner->findings, FINDING_NOTICE, "acl_not_copied", acl_subject(planner, acl),
                     "the ACL covers no mirror, so it is not mirrored; add it here if such a topic will be created");
    }
}

/* An ACL of this cluster for which the source has no original. */
static void plan_leftover(struct acl_planner *planner, const struct stored_acl *stored)
{
    const struct acl_scope *scope = planner->scope;
    const struct acl *acl = &stored->acl;
    const bool of_topic = acl->resource_type == ACL_TOPIC;
    const bool linked = belongs_to_link(planner, stored);
    const bool moved = of_topic ? governs_any(scope->promoted, acl)
                                : acl->permission == ACL_ALLOW && has_name(planner->moved_users, acl->principal);

    /* Cleaning up at the source after a promotion must not lock clients out here. */
    if (linked && !moved) {
        if (acl->permission != ACL_DENY || acl->resource_type != ACL_GROUP || !scope->groups_unknown) {
            buffer_append(&planner->changes[acl->permission == ACL_DENY ? ACL_DROP_DENIALS : ACL_DROP_GRANTS], acl,
                          sizeof(*acl));
            findings_add(planner->findings, FINDING_NOTICE, "acl_deleted", acl_subject(planner, acl),
                         "the source does not have this ACL, so the link deletes it here");
        }
        return;
    }
    const bool reversed = of_topic ? governs_any(scope->reversed, acl) : scope->reversed.count > 0;
    const bool of_local_group =
        acl->resource_type == ACL_GROUP && !covers_many(acl) && covered_locals(planner, acl).count > 0;

    if ((linked || (reversed && !of_local_group)) && acl_is_wanted(scope, acl)) {
        findings_add_loss(planner->findings, acl_loss(planner, "acl_only_here", acl),
                          "the source does not have this ACL; if it was deleted there, delete it here too");
    } else if (!of_local_group && scope->mirrors.count > 0 && acl_is_wanted(scope, acl)) {
        planner->needs_origins = true;
    }
}

static void review_local_acl(struct acl_planner *planner, const struct stored_acl *stored)
{
    if (!source_has(planner, &stored->acl) && !is_confined_copy(planner, &stored->acl)) {
        plan_leftover(planner, stored);
    } else if (belongs_to_link(planner, stored)) {
        /* It stays, because an application that has moved here may have created the resource with it. */
        const struct acl_names locals = covered_locals(planner, &stored->acl);

        if (locals.count > 0) {
            findings_add(planner->findings, FINDING_NOTICE, "acl_reaches_local", acl_subject(planner, &stored->acl),
                         "the mirrored ACL also covers %.*s, which does not belong to the link; delete the ACL here to "
                         "have it confined", STRING_ARGS(locals.items[0]));
        }
    }
}

struct acl_plan agent_plan_acls(const struct describe_acls_response *source, const struct acl_scope *scope,
                                struct arena *arena, struct findings *findings)
{
    struct acl_planner planner = {.scope = scope, .arena = arena, .findings = findings};
    struct acl_plan plan = {.wanted = 0};

    planner.source = source_acls(source, arena, &planner.source_count);
    find_local_ids(&planner);
    find_moved_users(&planner);
    find_wide_prefixes(&planner);
    for (const struct acl *acl = planner.source; acl < planner.source + planner.source_count; acl++) {
        if (!acl_is_wanted(scope, acl) && !limits_a_wide_grant(&planner, acl) &&
            !overrides_a_grant_on_imports(&planner, acl)) {
            report_unwanted_acl(&planner, acl);
        } else if (acl_problem(acl) != NULL) {
            findings_add_loss(findings, acl_loss(&planner, "acl_refused", acl), "the ACL is not mirrored: %s",
                              acl_problem(acl));
        } else {
            if (acl_names_group(acl->principal) && !scope->oauth_groups_on) {
                findings_add_loss(findings, acl_loss(&planner, "acl_without_effect", acl),
                                  "the ACL is mirrored, but neither allows nor denies until this cluster has "
                                  GROUPS_CLAIM_KEY);
            }
            plan.wanted++;
            plan_wanted_acl(&planner, acl);
        }
    }
    for (size_t i = 0; i < acl_set_count(scope->acls); i++) {
        review_local_acl(&planner, acl_set_at(scope->acls, i));
    }
    plan.needs_origins = planner.needs_origins;
    for (int stage = 0; stage < ACL_STAGES; stage++) {
        struct buffer *changes = &planner.changes[stage];

        plan.counts[stage] = changes->size / sizeof(struct acl);
        if (plan.counts[stage] > 0) {
            plan.changes[stage] =
                memcpy(arena_need(arena, plan.counts[stage], sizeof(struct acl)), changes->data, changes->size);
        }
        buffer_deinit(changes);
    }
    return plan;
}

void agent_find_missing_acls(const struct describe_acls_response *source, const struct acl_scope *scope,
                             struct string user, struct arena *arena, struct findings *findings)
{
    struct acl_planner planner = {.scope = scope, .arena = arena};
    const struct string principal = arena_format(arena, "User:%.*s", STRING_ARGS(user));

    planner.source = source_acls(source, arena, &planner.source_count);
    for (const struct acl *acl = planner.source; acl < planner.source + planner.source_count; acl++) {
        const bool exempt =
            string_equal(acl->principal, principal) || (acl->permission == ACL_DENY && acl->operation == ACL_WRITE);

        if (acl->resource_type == ACL_TOPIC && !exempt && acl_is_wanted(scope, acl) && !acl_set_has(scope->acls, acl)) {
            findings_add_loss(findings, acl_loss(&planner, "acl_missing", acl),
                              "the link mirrors no ACLs; add the ACL here, or give --acls to mirror add or mirror set");
        }
    }
}
