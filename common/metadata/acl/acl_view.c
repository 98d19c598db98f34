/* Decides what a set of ACLs allows one client to do, as Kafka's StandardAuthorizer does. */
#include "common/metadata/acl/acl_set.h"

#include "common/base/attributes.h"
#include "common/wire/error.h"

struct search {
    const struct acl_index *index;
    bool (*visit)(void *context, const struct acl *acl);
    void *context;
    bool ended; /* `visit` has returned false */
};

/* Visits the ACLs that have exactly this pattern. Returns the position of the first, or where it would be. */
static size_t search_pattern(struct search *search, const struct acl *pattern)
{
    const size_t first = ordered_lower_bound(&search->index->items, pattern);

    for (size_t at = first; at < search->index->items.count && !search->ended; at++) {
        const struct acl *acl = &acl_index_at(search->index, at)->acl;

        if (!acl_same_pattern(acl, pattern)) {
            break;
        }
        search->ended = !search->visit(search->context, acl);
    }
    return first;
}

static size_t common_prefix_size(struct string a, struct string b)
{
    size_t size = 0;

    while (size < a.size && size < b.size && a.data[size] == b.data[size]) {
        size++;
    }
    return size;
}

/* Every stored prefix of a name sorts between the empty string and the name, so it is also a prefix of the name's
 * predecessor in the index. The next candidate is therefore what the name has in common with its predecessor. */
static void search_prefixes(struct search *search, struct acl *pattern)
{
    while (pattern->name.size > 0 && !search->ended) {
        const size_t at = search_pattern(search, pattern);
        const struct acl *before = at > 0 ? &acl_index_at(search->index, at - 1)->acl : NULL;

        if (before == NULL || before->resource_type != pattern->resource_type || before->pattern_type != ACL_PREFIXED) {
            return;
        }
        pattern->name.size = common_prefix_size(pattern->name, before->name);
    }
}

/* Calls `visit` for each ACL of the index whose pattern covers the resource. True if `visit` ended the search by
 * returning false. */
static bool search_covering(const struct acl_index *index, enum acl_resource_type type, struct string name,
                            bool (*visit)(void *context, const struct acl *acl), void *context)
{
    struct search search = {.index = index, .visit = visit, .context = context};
    struct acl pattern = {.resource_type = (int8_t)type, .pattern_type = ACL_LITERAL, .name = ACL_WILDCARD};

    if (index->counts[type][ACL_SHAPE_WILDCARD] > 0) {
        (void)search_pattern(&search, &pattern);
    }
    pattern.name = name;
    if (index->counts[type][ACL_SHAPE_EXACT] > 0) {
        (void)search_pattern(&search, &pattern);
    }
    pattern.pattern_type = ACL_PREFIXED;
    if (index->counts[type][ACL_SHAPE_PREFIX] > 0) {
        search_prefixes(&search, &pattern);
    }
    return search.ended;
}

static void view_add_principal(struct acl_view *view, struct string principal)
{
    const struct principal_acls *acls = ordered_find(&view->set->principals, &principal);

    if (acls != NULL) {
        view->principals[view->principal_count++] = acls;
    }
}

struct acl_view acl_view_of(const struct acl_set *set, struct string principal, struct string address,
                            bool allow_if_no_acl)
{
    struct acl_view view = {.set = set, .principal = principal, .address = address, .allow_if_no_acl = allow_if_no_acl};

    view_add_principal(&view, principal);
    view_add_principal(&view, ACL_EVERY_PRINCIPAL);
    return view;
}

void acl_view_set_groups(struct acl_view *view, struct string groups)
{
    view->groups = groups;
    while (groups.size > 0 && view->principal_count < ACL_VIEW_PRINCIPALS) {
        view_add_principal(view, acl_groups_take(&groups));
    }
    view->further_groups = groups;
}

struct string image_groups_claim(const struct image *image)
{
    const struct string claim =
        image != NULL ? image_config(image, CONFIG_BROKER, STRING(""), STRING(GROUPS_CLAIM_KEY)) : STRING_NULL;

    return claim.size > 0 ? claim : STRING("");
}

struct view_cursor {
    size_t at;
    struct string groups; /* begins as the view's further_groups */
};

/* The ACLs of the view's next principal; NULL after the last. */
static const struct acl_index *view_next_index(const struct acl_view *view, struct view_cursor *cursor)
{
    const struct principal_acls *acls = cursor->at < view->principal_count ? view->principals[cursor->at++] : NULL;

    while (acls == NULL && cursor->groups.size > 0) {
        const struct string group = acl_groups_take(&cursor->groups);

        acls = ordered_find(&view->set->principals, &group);
    }
    return acls != NULL ? &acls->index : NULL;
}

struct verdict {
    struct string address;
    uint32_t allowed;
    uint32_t denied;
    bool without_exact; /* ignore ACLs for the exact name: it stands for all names that begin with it */
};

static bool verdict_add(void *context, const struct acl *acl)
{
    struct verdict *verdict = context;
    const bool ignored =
        verdict->without_exact && acl->pattern_type == ACL_LITERAL && !string_equal(acl->name, ACL_WILDCARD);

    if (!ignored && acl_covers_address(acl, verdict->address)) {
        *(acl->permission == ACL_ALLOW ? &verdict->allowed : &verdict->denied) |= acl_operations(acl);
    }
    return true;
}

static struct verdict view_verdict(const struct acl_view *view, enum acl_resource_type type, struct string name,
                                   bool as_prefix)
{
    struct verdict verdict = {.address = view->address, .without_exact = as_prefix};
    struct view_cursor cursor = {0, view->further_groups};

    for (const struct acl_index *index; (index = view_next_index(view, &cursor)) != NULL;) {
        (void)search_covering(index, type, name, verdict_add, &verdict);
    }
    return verdict;
}

static uint32_t view_grants(const struct acl_view *view, enum acl_resource_type type, struct string name,
                            bool as_prefix)
{
    const struct verdict verdict = view_verdict(view, type, name, as_prefix);

    return verdict.allowed & ~verdict.denied;
}

bool acl_view_denies(const struct acl_view *view, enum acl_operation operation, enum acl_resource_type type,
                     struct string name)
{
    return (view_verdict(view, type, name, false).denied & ACL_BIT(operation)) != 0;
}

static bool stop(void *context, const struct acl *acl)
{
    (void)context;
    (void)acl;
    return false;
}

uint32_t acl_view_operations(const struct acl_view *view, enum acl_resource_type type, struct string name)
{
    const uint32_t granted = view_grants(view, type, name, false);

    if (granted == 0 && view->allow_if_no_acl && !search_covering(&view->set->all, type, name, stop, NULL)) {
        return UINT32_MAX;
    }
    return granted;
}

bool acl_view_allows_some(const struct acl_view *view, enum acl_operation operation, enum acl_resource_type type)
{
    /* Only wildcards and the default cover the empty name. */
    if (acl_view_allows(view, operation, type, STRING(""))) {
        return true;
    }
    struct view_cursor cursor = {0, view->further_groups};

    for (const struct acl_index *index; (index = view_next_index(view, &cursor)) != NULL;) {
        for (size_t at = 0; at < index->items.count; at++) {
            const struct acl *acl = &acl_index_at(index, at)->acl;

            if (acl->resource_type == (int8_t)type && acl->permission == ACL_ALLOW &&
                (acl_operations(acl) & ACL_BIT(operation)) != 0 &&
                (view_grants(view, type, acl->name, acl->pattern_type == ACL_PREFIXED) & ACL_BIT(operation)) != 0) {
                return true;
            }
        }
    }
    return false;
}

enum acl_resource_type acl_resource_of_config(int8_t config_resource, struct string *name)
{
    if (config_resource == CONFIG_TOPIC || config_resource == CONFIG_GROUP) {
        return config_resource == CONFIG_TOPIC ? ACL_TOPIC : ACL_GROUP;
    }
    *name = ACL_CLUSTER_NAME;
    return ACL_CLUSTER;
}

int16_t acl_denial_error(enum acl_resource_type type)
{
    static const int16_t errors[ACL_RESOURCE_TYPES] = {
        [ACL_TOPIC] = ERROR_TOPIC_AUTHORIZATION_FAILED,
        [ACL_GROUP] = ERROR_GROUP_AUTHORIZATION_FAILED,
        [ACL_CLUSTER] = ERROR_CLUSTER_AUTHORIZATION_FAILED,
        [ACL_TRANSACTIONAL_ID] = ERROR_TRANSACTIONAL_ID_AUTHORIZATION_FAILED,
        [ACL_DELEGATION_TOKEN] = ERROR_DELEGATION_TOKEN_AUTHORIZATION_FAILED,
        [ACL_USER] = ERROR_DELEGATION_TOKEN_AUTHORIZATION_FAILED,
    };

    return errors[type];
}
