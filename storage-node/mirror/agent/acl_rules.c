/* See acl_rules.h. */
#include "storage-node/mirror/agent/acl_rules.h"

#include "common/base/endian.h"
#include "common/base/hash.h"

#include <stdlib.h>

int64_t agent_acl_id_prefix(struct string link)
{
    return (int64_t)(hash_string(link) >> 2 | UINT64_C(1) << 62);
}

struct acl_scope {
    const struct mirror_link *link;
    const struct mirror_topic *topics;
    size_t topic_count;
};

/* Whether the ACL's pattern covers a topic of the link that is promoted, or one that is not. */
static bool covers_topic(const struct acl_scope *scope, const struct acl *acl, bool promoted)
{
    const bool all = acl->pattern_type == ACL_LITERAL && string_equal(acl->name, ACL_WILDCARD);
    size_t low = 0;

    for (size_t high = all ? 0 : scope->topic_count; low < high;) {
        const size_t middle = low + ((high - low) / 2);

        if (string_compare(scope->topics[middle].name, acl->name) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    for (; low < scope->topic_count && acl_covers_resource(acl, ACL_TOPIC, scope->topics[low].name); low++) {
        if (mirror_is_read_only(scope->topics[low].state) != promoted) {
            return true;
        }
    }
    return false;
}

static bool acl_is_wanted(const struct acl_scope *scope, const struct acl *acl)
{
    const bool one_name = acl->pattern_type == ACL_LITERAL && !string_equal(acl->name, ACL_WILDCARD);

    if (acl->resource_type == ACL_TOPIC) {
        return covers_topic(scope, acl, false);
    }
    if (acl->resource_type == ACL_GROUP) {
        return !one_name || mirror_link_selects_group(scope->link, acl->name);
    }
    return acl->resource_type == ACL_TRANSACTIONAL_ID;
}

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

static void plan_add(struct acl_plan *plan, enum acl_stage stage, const struct acl *acl)
{
    plan->changes[stage][plan->counts[stage]++] = *acl;
}

/* What a topic's ACL does here beyond what it does at the source. */
static void report_side_effects(const struct acl *acl, struct findings *findings)
{
    if (acl->permission == ACL_DENY && acl->operation == ACL_WRITE) {
        findings_add(findings, FINDING_NOTICE, "acl_denies_write", acl->name,
                     "the source's denial of Write to %.*s is copied; if it only fences the source for the "
                     "cut-over, delete it here after the promotion", STRING_ARGS(acl->principal));
    }
    if (acl->pattern_type == ACL_LITERAL && string_equal(acl->name, ACL_WILDCARD)) {
        findings_add(findings, FINDING_NOTICE, "acl_covers_all", acl->principal,
                     "its ACL for all topics is copied, and also applies to the topics here that are not mirrors");
    }
}

struct acl_plan agent_plan_acls(const struct describe_acls_response *source, const struct acl_set *local,
                                const struct mirror_link *link, const struct mirror_topic *topics, size_t topic_count,
                                struct arena *arena, struct findings *findings)
{
    const struct acl_scope scope = {.link = link, .topics = topics, .topic_count = topic_count};
    const int64_t prefix = agent_acl_id_prefix(link->name);
    struct acl_plan plan = {.wanted = 0};
    size_t count;
    const struct acl *acls = source_acls(source, arena, &count);

    for (int stage = 0; stage < ACL_STAGES; stage++) {
        const bool adds = stage == ACL_ADD_DENIALS || stage == ACL_ADD_GRANTS;

        plan.changes[stage] = arena_need(arena, (adds ? count : acl_set_count(local)) + 1, sizeof(struct acl));
    }
    for (size_t i = 0; i < count; i++) {
        const struct acl *acl = &acls[i];

        if (!acl_is_wanted(&scope, acl)) {
            continue;
        }
        if (acl_problem(acl) != NULL) {
            findings_add(findings, FINDING_NOTICE, "acl_refused", acl->name, "an ACL of %.*s is not copied: %s",
                         STRING_ARGS(acl->principal), acl_problem(acl));
            continue;
        }
        plan.wanted++;
        if (link->acls && acl->resource_type == ACL_TOPIC) {
            report_side_effects(acl, findings);
        }
        if (!acl_set_has(local, acl)) {
            plan_add(&plan, acl->permission == ACL_DENY ? ACL_ADD_DENIALS : ACL_ADD_GRANTS, acl);
        }
    }
    for (size_t i = 0; i < acl_set_count(local); i++) {
        const struct stored_acl *stored = acl_set_at(local, i);
        const struct acl *acl = &stored->acl;

        /* Cleaning up at the source after a promotion must not lock clients out here. */
        if (load_i64(stored->id.data) == prefix && bsearch(acl, acls, count, sizeof(*acls), compare_acls) == NULL &&
            (acl->resource_type != ACL_TOPIC || !covers_topic(&scope, acl, true))) {
            plan_add(&plan, acl->permission == ACL_DENY ? ACL_DROP_DENIALS : ACL_DROP_GRANTS, acl);
        }
    }
    return plan;
}
