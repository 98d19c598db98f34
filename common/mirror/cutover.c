/* See cutover.h. */
#include "common/mirror/cutover.h"

#include "common/base/assert.h"

size_t mirror_leave_out_deleted(struct mirror_view *view)
{
    const size_t count = view->topic_count;

    view->topic_count = 0;
    for (size_t i = 0; i < count; i++) {
        if (view->topics[i].figures.verdict != MIRROR_VERDICT_DELETED) {
            view->topics[view->topic_count++] = view->topics[i];
        }
    }
    return count - view->topic_count;
}

struct string mirror_left_out_text(size_t count, struct string link, struct arena *arena)
{
    if (count == 0) {
        return STRING_NULL;
    }
    return arena_format(arena,
                        "the source has deleted %zu topic%s, whose mirrors stay read-only; to use them too: "
                        "millrace mirror failover %.*s", count, count == 1 ? "" : "s", STRING_ARGS(link));
}

struct mirror_change_list mirror_state_changes(const struct mirror_view *view, enum mirror_operation operation,
                                               struct arena *arena)
{
    ASSERT(view->link_count > 0);
    struct mirror_change_list changes = {.items = arena_need(arena, view->topic_count + 1, sizeof(*changes.items))};
    const struct string link = arena_copy_string(arena, view->links[0].stored->name);

    for (size_t i = 0; i < view->topic_count; i++) {
        if (mirror_is_read_only(view->topics[i].stored->state)) {
            struct mirror_change *change = &changes.items[changes.count++];

            *change = mirror_topic_change(operation, view->topics[i].stored);
            change->link = link;
            change->topic = arena_copy_string(arena, change->topic);
        }
    }
    return changes;
}

bool mirror_needs_seal(const struct mirror_view *view, bool whole_link)
{
    return whole_link && !view->links[0].stored->sealed;
}

size_t mirror_count_in_state(const struct mirror_view *view, enum mirror_state state)
{
    size_t count = 0;

    for (size_t i = 0; i < view->topic_count; i++) {
        count += view->topics[i].stored->state == (int8_t)state;
    }
    return count;
}

static struct mirror_pattern *operator_patterns(const struct mirror_pattern *patterns, int32_t count, int32_t *kept,
                                                struct arena *arena)
{
    struct mirror_pattern *result = arena_need(arena, (size_t)count + 1, sizeof(*result));

    for (int32_t i = 0; i < count; i++) {
        if (patterns[i].from_ms != MIRROR_PATTERN_DELETED) {
            result[(*kept)++] =
                (struct mirror_pattern){.text = arena_copy_string(arena, patterns[i].text), .from_ms = -1};
        }
    }
    return result;
}

struct mirror_link mirror_link_selection(const struct mirror_link *link, struct arena *arena)
{
    struct mirror_link selection;

    mirror_link_init(&selection);
    if (link != NULL) {
        selection.topics = operator_patterns(link->topics, link->topics_count, &selection.topics_count, arena);
        selection.excluded_topics = operator_patterns(link->excluded_topics, link->excluded_topics_count,
                                                      &selection.excluded_topics_count, arena);
        selection.acls = link->acls;
    }
    return selection;
}

struct mirror_change mirror_way_back_change(struct string name, const struct mirror_link *own,
                                            const struct mirror_link *forward, struct arena *arena)
{
    const struct mirror_link ours = mirror_link_selection(own, arena);
    const struct mirror_link theirs = mirror_link_selection(forward, arena);
    const struct mirror_link *patterns = theirs.topics_count > 0 ? &theirs : &ours;
    const struct mirror_link *options = ours.topics_count > 0 ? &ours : &theirs;
    /* MIRROR_ADD lifts the exclusions that it does not repeat. */
    const struct mirror_link *exclusions = ours.excluded_topics_count > 0 ? &ours : options;
    struct mirror_change change = mirror_link_change(MIRROR_ADD, name);

    change.topics = patterns->topics;
    change.topics_count = patterns->topics_count;
    change.excluded_topics = exclusions->excluded_topics;
    change.excluded_topics_count = exclusions->excluded_topics_count;
    change.acls = options->acls ? 1 : -1;
    return change;
}

enum mirror_promotion mirror_promotion_of(const struct mirror_view *view)
{
    if (mirror_count_in_state(view, MIRROR_PROMOTED) == view->topic_count) {
        return MIRROR_PROMOTION_DONE;
    }
    return mirror_count_in_state(view, MIRROR_PROMOTING) > 0 ? MIRROR_PROMOTION_RUNNING : MIRROR_PROMOTION_FAILED;
}

struct mirror_risks mirror_failover_risks(const struct mirror_view *view)
{
    struct mirror_risks risks = {.groups_age_ms = view->links[0].agent.groups_age_ms};

    for (size_t i = 0; i < view->topic_count; i++) {
        risks.deleted_topics += view->topics[i].figures.verdict == MIRROR_VERDICT_DELETED;
        for (int32_t j = 0; j < view->topics[i].stored->partition_count; j++) {
            const struct mirror_figures *figures = &view->topics[i].partitions[j].figures;

            risks.unknown_partitions += figures->last_lag_records < 0;
            risks.missing_records += figures->last_lag_records > 0 ? figures->last_lag_records : 0;
            risks.source_alive = risks.source_alive || figures->verdict == MIRROR_VERDICT_CAUGHT_UP ||
                                 figures->verdict == MIRROR_VERDICT_CATCHING_UP;
            if (figures->verdict == MIRROR_VERDICT_PAUSED || figures->stopped > 0) {
                risks.groups_age_ms = -1; /* these get no group offsets */
            }
        }
    }
    return risks;
}
