/* The operations on a link: its source, owner, rate and patterns. */
#include "controller/state/mirror/mirror_decision.h"

#include "common/metadata/topic_name.h"

#include <stdlib.h>

/* A request need not name the topics that exist. Those that the link finds so soon then count as existing. */
#define FIRST_MIRRORS_MS 60000
#define CLUSTER_ID_MAX 255
#define GROUP_PATTERN_MAX 255
#define ACCEPTED_NAME_MAX 1024
#define ACCEPTED_BYTES_MAX ((size_t)2 * 1024 * 1024) /* of all names, which each decision on the link may read */

/* The name of one of the link's topics that is not promoted; null: there is none. */
static struct string find_unpromoted(const struct mirror_decision *step)
{
    const struct image *image = step->decision.image;
    struct mirror_topic topic;

    for (size_t i = 0; i < mirror_topic_count(image); i++) {
        if (mirror_topic_find(image, mirror_topic_name_at(image, i), &topic) && mirror_is_read_only(topic.state) &&
            string_equal(topic.link, step->link.name)) {
            return topic.name;
        }
    }
    return STRING_NULL;
}

bool mirror_adopt_source(struct mirror_decision *step, bool may_replace)
{
    const struct string id = step->change->source_cluster_id;
    struct mirror_link *link = &step->link;

    /* A reversal may follow a source that was rebuilt since the agent last reached it. */
    if (may_replace && link->source_history_id != 0 && find_unpromoted(step).data == NULL) {
        link->source_history_id = 0;
    }
    if (id.size == 0 || string_equal(id, link->source_cluster_id)) {
        return true;
    }
    if (id.size > CLUSTER_ID_MAX) {
        return mirror_fail(step, ERROR_INVALID_REQUEST, "The source's cluster id is too long.");
    }
    if (string_equal(id, step->cluster_id)) {
        return mirror_fail(step, ERROR_INVALID_REQUEST, "The file of link %.*s leads to this cluster itself.",
                           STRING_ARGS(link->name));
    }
    if (link->source_cluster_id.size > 0 && (!may_replace || find_unpromoted(step).data != NULL)) {
        return mirror_fail(step, ERROR_INCONSISTENT_CLUSTER_ID,
                           "Link %.*s mirrors cluster %.*s, but its file leads to cluster %.*s.",
                           STRING_ARGS(link->name), STRING_ARGS(link->source_cluster_id), STRING_ARGS(id));
    }
    link->source_cluster_id = id;
    return true;
}

/* The generation stays, because a command that waits for its own change of the link would take this one for it. */
bool mirror_decide_identify(struct mirror_decision *step)
{
    const int64_t history_id = step->change->source_history_id;

    if (history_id == 0 || !image_has_safe_defaults(step->decision.image)) {
        return mirror_fail(step, ERROR_INVALID_REQUEST, "A history id must not be 0, and needs `millrace upgrade`.");
    }
    if (mirror_source_is_replaced(&step->link, history_id) && find_unpromoted(step).data != NULL) {
        return mirror_fail(step, ERROR_INCONSISTENT_CLUSTER_ID,
                           "The mirrors of link %.*s come from another history of its source.",
                           STRING_ARGS(step->link.name));
    }
    step->link.source_history_id = history_id;
    mirror_link_store(step->decision.records, step->decision.image, &step->link);
    return true;
}

static void store_link(struct mirror_decision *step)
{
    step->link.overrides |= step->link.generation == 0;
    step->link.generation++;
    mirror_link_store(step->decision.records, step->decision.image, &step->link);
}

void mirror_store_owned_link(struct mirror_decision *step)
{
    const struct acl_view *rights = step->decision.rights;

    step->link.owner = rights != NULL ? rights->principal : STRING("");
    step->link.author = step->decision.principal.size > 0 ? step->decision.principal : step->link.owner;
    step->link.owner_address = rights != NULL ? rights->address : STRING("");
    store_link(step);
}

static bool lists_pattern(const struct mirror_pattern *patterns, int32_t count, struct string text)
{
    for (int32_t i = 0; i < count; i++) {
        if (string_equal(patterns[i].text, text)) {
            return true;
        }
    }
    return false;
}

static bool topic_pattern_valid(struct string text)
{
    char name[TOPIC_NAME_MAX];

    if (text.size == 0 || text.size > sizeof(name)) {
        return false;
    }
    for (size_t i = 0; i < text.size; i++) {
        name[i] = (char)(text.data[i] == '*' || text.data[i] == '?' ? 'x' : text.data[i]);
    }
    return topic_name_valid((struct string){name, text.size});
}

/* Checks patterns that are to join the `kept` ones. */
static bool check_patterns(struct mirror_decision *step, enum mirror_list list, const struct mirror_pattern *patterns,
                           int32_t count, const struct mirror_pattern *kept, int32_t kept_count)
{
    const bool of_topics = list == MIRROR_TOPICS || list == MIRROR_EXCLUDED_TOPICS;
    int32_t added = 0;

    for (int32_t i = 0; i < count && count <= MIRROR_PATTERNS_MAX; i++) {
        const struct string text = patterns[i].text;

        if (of_topics && !topic_pattern_valid(text)) {
            return mirror_fail(step, ERROR_INVALID_TOPIC_EXCEPTION,
                               "A pattern of topics is a topic name in which '*' and '?' may occur, not '%.*s'.",
                               STRING_ARGS(text));
        }
        if (text.size == 0 || text.size > GROUP_PATTERN_MAX || memchr(text.data, 0, text.size) != NULL) {
            return mirror_fail(step, ERROR_INVALID_REQUEST, "A pattern of groups has 1 to %d bytes, none of them zero.",
                               GROUP_PATTERN_MAX);
        }
        if (patterns[i].from_ms < -1) {
            return mirror_fail(step, ERROR_INVALID_REQUEST, "A mirror cannot begin before 1970.");
        }
        added += !lists_pattern(kept, kept_count, text);
    }
    if (count > MIRROR_PATTERNS_MAX || (added > 0 && kept_count + added > MIRROR_PATTERNS_MAX)) {
        return mirror_fail(step, ERROR_INVALID_REQUEST, "Each list of a link can have at most %d patterns.",
                           MIRROR_PATTERNS_MAX);
    }
    return true;
}

static bool add_patterns(struct mirror_decision *step, enum mirror_list list, const struct mirror_pattern *patterns,
                         int32_t count, const struct mirror_pattern *kept, int32_t kept_count)
{
    if (!check_patterns(step, list, patterns, count, kept, kept_count)) {
        return false;
    }
    for (int32_t i = 0; i < count; i++) {
        mirror_pattern_store(step->decision.records, step->decision.image, step->link.name, list,
                             &(struct mirror_pattern){.text = patterns[i].text, .from_ms = -1});
    }
    return true;
}

static bool replace_patterns(struct mirror_decision *step, enum mirror_list list, const struct mirror_pattern *patterns,
                             int32_t count, const struct mirror_pattern *old, int32_t old_count)
{
    if (!add_patterns(step, list, patterns, count, NULL, 0)) {
        return false;
    }
    for (int32_t i = 0; i < old_count; i++) {
        if (!lists_pattern(patterns, count, old[i].text)) {
            mirror_pattern_erase(step->decision.records, step->decision.image, step->link.name, list, old[i].text);
        }
    }
    return true;
}

/* Drops the exclusions that the added patterns match, also from `old`, unless the change repeats them. */
static void lift_exclusions(struct mirror_decision *step, struct mirror_link *old)
{
    const struct mirror_change *change = step->change;
    int32_t kept = 0;

    for (int32_t i = 0; i < old->excluded_topics_count; i++) {
        const struct string text = old->excluded_topics[i].text;

        if (mirror_patterns_find(change->topics, change->topics_count, text) != NULL &&
            !lists_pattern(change->excluded_topics, change->excluded_topics_count, text)) {
            mirror_pattern_erase(step->decision.records, step->decision.image, old->name, MIRROR_EXCLUDED_TOPICS, text);
        } else {
            old->excluded_topics[kept++] = old->excluded_topics[i];
        }
    }
    old->excluded_topics_count = kept;
}

/* An operator that names a topic exactly learns at once why it would never be copied. */
static bool check_named_topic(struct mirror_decision *step, const struct mirror_link *old, struct string name)
{
    const struct mirror_pattern *exclusion =
        mirror_patterns_find(old->excluded_topics, old->excluded_topics_count, name);
    struct mirror_topic topic;

    if (mirror_topic_is_internal(name)) {
        return mirror_fail(step, ERROR_INVALID_TOPIC_EXCEPTION,
                           "Topics whose names begin with two underscores are internal, and are never mirrored.");
    }
    if (!topic_name_valid(name)) {
        return true;
    }
    (void)mirror_topic_find(step->decision.image, name, &topic);
    if (!uuid_is_zero(topic.id) && !string_equal(topic.link, old->name)) {
        return mirror_fail(step, ERROR_TOPIC_ALREADY_EXISTS, "Topic '%.*s' already exists in this cluster%s%.*s.",
                           STRING_ARGS(name), topic.link.size > 0 ? ", from link " : "", STRING_ARGS(topic.link));
    }
    return exclusion == NULL ||
           mirror_fail(step, ERROR_INVALID_REQUEST, "The link excludes '%.*s'; add that pattern to lift the exclusion.",
                       STRING_ARGS(exclusion->text));
}

/* A time is stored by topic, not with its pattern: a later topic may be filled with records that have older
 * timestamps, as a backfill or a changelog is, and must be copied whole. */
static void store_starts(struct mirror_decision *step)
{
    const struct mirror_change *change = step->change;

    for (int32_t i = 0; i < change->topics_count; i++) {
        struct mirror_pattern pattern = change->topics[i];

        pattern.from_ms = change->existing_topics_count < 0 ? pattern.from_ms : -1;
        mirror_pattern_start_store(step->decision.records, step->decision.image, step->link.name, pattern,
                                   step->decision.now_ms + FIRST_MIRRORS_MS);
    }
    for (int32_t i = 0; i < change->existing_topics_count; i++) {
        const struct string name = change->existing_topics[i].name;
        const int32_t count = change->existing_topics[i].partition_count;
        const struct mirror_pattern *pattern =
            topic_name_valid(name) ? mirror_patterns_find(change->topics, change->topics_count, name) : NULL;

        if (pattern != NULL && count >= 0 && mirror_topic_state(step->decision.image, name) == MIRROR_NONE) {
            mirror_start_store(step->decision.records, step->decision.image, step->link.name, name,
                               (struct mirror_start){pattern->from_ms, count});
        }
    }
}

static bool add_topic_patterns(struct mirror_decision *step, struct mirror_link *old)
{
    const struct mirror_change *change = step->change;

    if (!add_patterns(step, MIRROR_TOPICS, change->topics, change->topics_count, old->topics, old->topics_count)) {
        return false;
    }
    lift_exclusions(step, old);
    for (int32_t i = 0; i < change->topics_count; i++) {
        if (!check_named_topic(step, old, change->topics[i].text)) {
            return false;
        }
    }
    step->link.sealed = false;
    store_starts(step);
    return true;
}

bool mirror_decide_set(struct mirror_decision *step)
{
    const struct mirror_change *change = step->change;
    struct mirror_link old;

    if (change->rate < -1 || change->acls < -1 || change->acls > 1) {
        return mirror_fail(step, ERROR_INVALID_REQUEST, "The rate must not be negative, and acls must be 0 or 1.");
    }
    (void)mirror_link_find(step->decision.image, change->link, step->decision.arena, &old);
    if (!mirror_adopt_source(step, true) ||
        !add_patterns(step, MIRROR_EXCLUDED_TOPICS, change->excluded_topics, change->excluded_topics_count,
                      old.excluded_topics, old.excluded_topics_count) ||
        (change->operation == MIRROR_ADD && !add_topic_patterns(step, &old))) {
        return false;
    }
    if (change->set_groups &&
        !(replace_patterns(step, MIRROR_GROUPS, change->groups, change->groups_count, old.groups, old.groups_count) &&
          replace_patterns(step, MIRROR_EXCLUDED_GROUPS, change->excluded_groups, change->excluded_groups_count,
                           old.excluded_groups, old.excluded_groups_count))) {
        return false;
    }
    step->link.rate = change->rate >= 0 ? change->rate : step->link.rate;
    step->link.replicas = (int16_t)(change->replicas >= 0 ? change->replicas : step->link.replicas);
    step->link.acls = change->acls >= 0 ? change->acls == 1 : step->link.acls;
    mirror_store_owned_link(step);
    return true;
}

/* Promoted topics keep their state, because later leaders need own_epoch. */
static bool remove_link(struct mirror_decision *step)
{
    const struct image *image = step->decision.image;
    const struct string unpromoted = find_unpromoted(step);
    struct mirror_topic topic;

    if (unpromoted.data != NULL) {
        return mirror_fail(step, ERROR_POLICY_VIOLATION,
                           "Link %.*s still has mirrors, such as '%.*s'. Promote, fail over or delete them first.",
                           STRING_ARGS(step->link.name), STRING_ARGS(unpromoted));
    }
    for (size_t i = 0; i < mirror_topic_count(image); i++) {
        if (mirror_topic_find(image, mirror_topic_name_at(image, i), &topic) &&
            string_equal(topic.link, step->link.name)) {
            topic.link = STRING("");
            mirror_topic_store(step->decision.records, image, &topic);
        }
    }
    mirror_resource_erase(step->decision.records, image, CONFIG_MIRROR_LINK, step->link.name);
    return true;
}

bool mirror_decide_remove(struct mirror_decision *step)
{
    const struct mirror_change *change = step->change;
    const struct decision *decision = &step->decision;
    struct mirror_pattern *excluded = arena_need(decision->arena, (size_t)change->topics_count, sizeof(*excluded));
    struct mirror_link old;
    int32_t excluded_count = 0;
    int32_t kept = 0;

    if (change->topics_count == 0) {
        return remove_link(step);
    }
    if (!check_patterns(step, MIRROR_TOPICS, change->topics, change->topics_count, NULL, 0)) {
        return false;
    }
    (void)mirror_link_find(decision->image, change->link, decision->arena, &old);
    for (int32_t i = 0; i < change->topics_count; i++) {
        if (!lists_pattern(old.topics, old.topics_count, change->topics[i].text)) {
            excluded[excluded_count++] = change->topics[i];
        }
    }
    for (int32_t i = 0; i < old.topics_count; i++) {
        if (!lists_pattern(change->topics, change->topics_count, old.topics[i].text)) {
            const struct mirror_pattern swapped = old.topics[kept];

            old.topics[kept++] = old.topics[i];
            old.topics[i] = swapped;
        }
    }
    /* The patterns from `kept` on are dropped. One that a wider pattern still covers must be excluded too. */
    for (int32_t i = kept; i < old.topics_count; i++) {
        mirror_pattern_erase(decision->records, decision->image, old.name, MIRROR_TOPICS, old.topics[i].text);
        if (mirror_patterns_find(old.topics, kept, old.topics[i].text) != NULL) {
            excluded[excluded_count++] = old.topics[i];
        }
    }
    store_link(step);
    return add_patterns(step, MIRROR_EXCLUDED_TOPICS, excluded, excluded_count, old.excluded_topics,
                        old.excluded_topics_count);
}

bool mirror_decide_seal(struct mirror_decision *step)
{
    if (!step->link.sealed) {
        step->link.sealed = true;
        store_link(step);
    }
    return true;
}

static int compare_acceptances(const void *a, const void *b)
{
    return string_compare(((const struct mirror_acceptance *)a)->name, ((const struct mirror_acceptance *)b)->name);
}

/* One that replaces an earlier one needs no room. */
static bool acceptances_fit(const struct mirror_change *change, const struct mirror_link *old)
{
    size_t count = (size_t)old->accepted_count;
    size_t bytes = 0;

    for (int32_t i = 0; i < old->accepted_count; i++) {
        bytes += old->accepted[i].name.size;
    }
    for (int32_t i = 0; i < change->accepted_count; i++) {
        if (bsearch(&change->accepted[i], old->accepted, (size_t)old->accepted_count, sizeof(*old->accepted),
                    compare_acceptances) == NULL) {
            count++;
            bytes += change->accepted[i].name.size;
        }
    }
    return change->accepted_count <= MIRROR_ACCEPTED_MAX && count <= MIRROR_ACCEPTED_MAX && bytes <= ACCEPTED_BYTES_MAX;
}

bool mirror_decide_accept(struct mirror_decision *step)
{
    const struct mirror_change *change = step->change;
    struct mirror_link old;

    (void)mirror_link_find(step->decision.image, change->link, step->decision.arena, &old);
    if (!acceptances_fit(change, &old)) {
        return mirror_fail(step, ERROR_POLICY_VIOLATION, "A link can accept %d differences, with %zu bytes of names.",
                           MIRROR_ACCEPTED_MAX, ACCEPTED_BYTES_MAX);
    }
    for (int32_t i = 0; i < change->accepted_count; i++) {
        const struct string name = change->accepted[i].name;

        if (name.size == 0 || name.size > ACCEPTED_NAME_MAX || memchr(name.data, 0, name.size) != NULL ||
            change->accepted[i].loss < 1) {
            return mirror_fail(step, ERROR_INVALID_REQUEST,
                               "An accepted difference has a positive size, and a name of 1 to %d non-zero bytes.",
                               ACCEPTED_NAME_MAX);
        }
        mirror_acceptance_store(step->decision.records, step->decision.image, change->link, &change->accepted[i]);
    }
    store_link(step);
    return true;
}
