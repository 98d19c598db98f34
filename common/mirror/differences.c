/* See differences.h. */
#include "common/mirror/differences.h"

#include "common/base/assert.h"
#include "common/base/hash.h"
#include "common/mirror/status.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define DIFFERENCE_NAME_SIZE 1024

struct difference_collector {
    const struct mirror_link *link;         /* may be NULL */
    const struct mirror_task_result *check; /* likewise */
    struct arena *arena;
    struct buffer items;
    bool partial;
};

static struct string loss_name(const struct mirror_finding *loss, char text[DIFFERENCE_NAME_SIZE])
{
    (void)snprintf(text, DIFFERENCE_NAME_SIZE, "%.*s:%.*s", STRING_ARGS(loss->name), STRING_ARGS(loss->subject));
    return string_of(text);
}

static int compare_with_acceptance(const void *name, const void *acceptance)
{
    return string_compare(*(const struct string *)name, ((const struct mirror_acceptance *)acceptance)->name);
}

/* The size up to which the loss is accepted; 0: it is not. */
static int64_t accepted_size(const struct mirror_link *link, const struct mirror_finding *loss)
{
    char text[DIFFERENCE_NAME_SIZE];

    ASSERT(loss->loss > 0);
    if (link->accepted_count <= 0) {
        return 0;
    }
    const struct string name = loss_name(loss, text);
    const struct mirror_acceptance *found =
        bsearch(&name, link->accepted, (size_t)link->accepted_count, sizeof(*found), compare_with_acceptance);

    return found != NULL && found->identity == loss->identity ? found->loss : 0;
}

bool mirror_loss_is_accepted(const struct mirror_link *link, const struct mirror_finding *loss)
{
    return accepted_size(link, loss) >= loss->loss;
}

bool mirror_loss_is_topic(const struct mirror_finding *loss)
{
    return string_is(loss->name, MIRROR_TOPIC_LEFT_BEHIND) || string_is(loss->name, MIRROR_TOPIC_REFUSED);
}

static void add_difference(struct difference_collector *collector, struct mirror_difference item)
{
    char text[DIFFERENCE_NAME_SIZE];

    item.name = arena_copy_string(collector->arena, loss_name(&item.finding, text));
    item.detail = item.detail.size > 0 ? item.detail : STRING("");
    item.accepted = collector->link != NULL && mirror_loss_is_accepted(collector->link, &item.finding);
    buffer_append(&collector->items, &item, sizeof(item));
}

/* A check also compares the mirrors that the link is about to create, but not those that it leaves out. */
static bool check_has_compared(const struct mirror_task_result *check, struct string topic)
{
    for (int32_t i = 0; i < check->topics_count; i++) {
        if (string_equal(check->topics[i].name, topic)) {
            return check->topics[i].refusal.size == 0;
        }
    }
    return false;
}

static void add_reported_losses(struct difference_collector *collector, const struct mirror_view *view,
                                const struct mirror_finding *findings, int32_t count)
{
    for (int32_t i = 0; i < count; i++) {
        const struct mirror_topic_view *topic = mirror_view_find(view, findings[i].topic);
        const bool created_since = mirror_loss_is_topic(&findings[i]) && topic != NULL && collector->link != NULL &&
                                   string_equal(topic->stored->link, collector->link->name);

        if (findings[i].loss > 0 && !created_since) {
            add_difference(collector, (struct mirror_difference){.finding = findings[i]});
        }
        if (created_since && collector->check != NULL && collector->check->compared == MIRROR_COMPARISON_CURRENT) {
            collector->partial |= !check_has_compared(collector->check, findings[i].topic);
        }
    }
}

/* A check changes nothing, but only a refused copy shows that a queue was used here. The agent knows those. */
static void add_stale_queues(struct difference_collector *collector, const struct mirror_view *view,
                             const struct mirror_link_status *agent)
{
    for (int32_t i = 0; i < agent->findings_count; i++) {
        if (string_is(agent->findings[i].name, MIRROR_QUEUE_STALE)) {
            add_reported_losses(collector, view, &agent->findings[i], 1);
        }
    }
}

static struct mirror_finding partition_loss(struct arena *arena, const struct mirror_topic *topic, int32_t index,
                                            const char *kind, int64_t size)
{
    return (struct mirror_finding){.name = string_of(kind),
                                   .subject = arena_format(arena, "%.*s-%d", STRING_ARGS(topic->name), index),
                                   .topic = topic->name,
                                   .loss = size,
                                   .identity = (int64_t)hash_bytes(&topic->id, sizeof(topic->id))};
}

static void add_partition_losses(struct difference_collector *collector, const struct mirror_topic *topic,
                                 struct mirror_partition_view *partition, int64_t source_end)
{
    struct arena *arena = collector->arena;
    const int32_t index = partition->stored.index;
    const int64_t own = partition->live.own_offset >= 0 ? partition->live.own_offset : partition->stored.own_offset;

    if (topic->state == MIRROR_PROMOTED && own >= 0 && source_end > own) {
        struct mirror_difference item = {
            .finding = partition_loss(arena, topic, index, "stranded", source_end - own),
            .detail = arena_format(arena, " (%" PRId64 " from offset %" PRId64 ")", source_end - own, own),
            .remedy = "stop the producers that still write to the source, transfer these records with millrace "
                      "consume --json and produce --json, and then accept the loss",
            .stranded = partition};

        item.finding.message = STRING("the source has records that the promoted topic lacks");
        item.finding.identity ^= topic->own_epoch; /* a later promotion strands other records */
        const int64_t accepted = accepted_size(collector->link, &item.finding);

        if (accepted > 0 && accepted < item.finding.loss) { /* those may have been copied by hand */
            item.detail = arena_format(arena, " (%" PRId64 " from offset %" PRId64 ", after %" PRId64 " accepted)",
                                       item.finding.loss - accepted, own + accepted, accepted);
        }
        add_difference(collector, item);
    }
    collector->partial |= topic->state == MIRROR_PROMOTED && own < 0 && source_end > 0;
}

/* A check reports the ends of a topic's partitions together and in order. */
static void add_topic_losses(struct difference_collector *collector, const struct mirror_topic_view *topic)
{
    const struct mirror_task_result *check = collector->check;
    const int32_t count = check != NULL ? check->watched_count : 0;
    int32_t at = 0;

    while (at < count && !uuid_equal(check->watched[at].topic_id, topic->stored->id)) {
        at++;
    }
    for (int32_t i = 0; i < topic->stored->partition_count; i++, at++) {
        const bool checked = at < count && uuid_equal(check->watched[at].topic_id, topic->stored->id) &&
                             check->watched[at].source_end >= 0;

        add_partition_losses(collector, topic->stored, &topic->partitions[i],
                             checked ? check->watched[at].source_end : topic->partitions[i].watched_end);
    }
}

/* Of several with one name, the first is the one to show. */
static int compare_differences(const void *a, const void *b)
{
    const struct mirror_difference *x = a;
    const struct mirror_difference *y = b;
    const int order = string_compare(x->name, y->name);

    if (order != 0 || x->accepted != y->accepted) {
        return order != 0 ? order : x->accepted - y->accepted;
    }
    return (x->finding.loss < y->finding.loss) - (x->finding.loss > y->finding.loss);
}

/* Several jobs of the agent may have reported the same loss. */
static void order_differences(struct difference_collector *collector, struct mirror_differences *list)
{
    struct mirror_difference *items = (void *)collector->items.data;
    const size_t count = collector->items.size / sizeof(*items);

    if (count == 0) {
        return;
    }
    qsort(items, count, sizeof(*items), compare_differences);
    list->items = arena_need(collector->arena, count, sizeof(*items));
    for (int accepted = 0; accepted <= 1; accepted++) {
        for (size_t i = 0; i < count; i++) {
            if (items[i].accepted == accepted && (i == 0 || !string_equal(items[i].name, items[i - 1].name))) {
                list->items[list->count++] = items[i];
                list->unaccepted += !accepted;
            }
        }
    }
}

struct mirror_differences mirror_differences_of(const struct mirror_view *view, const struct mirror_link_view *link,
                                                const struct mirror_task_result *check, struct arena *arena)
{
    struct difference_collector collector = {
        .link = link != NULL ? link->stored : NULL, .check = check, .arena = arena};
    struct mirror_differences list = {.state = MIRROR_COMPARISON_UNKNOWN};

    buffer_init(&collector.items);
    if (check != NULL) {
        add_reported_losses(&collector, view, check->findings, check->findings_count);
        collector.partial |= check->compared != MIRROR_COMPARISON_CURRENT;
        if (link != NULL) {
            add_stale_queues(&collector, view, &link->agent);
        }
    } else {
        ASSERT(link != NULL);
        add_reported_losses(&collector, view, link->agent.findings, link->agent.findings_count);
        collector.partial = link->agent.stale;
        list.age_ms = link->agent.topics_age_ms;
    }
    for (size_t i = 0; link != NULL && i < view->topic_count; i++) {
        if (string_equal(view->topics[i].stored->link, link->stored->name)) {
            add_topic_losses(&collector, &view->topics[i]);
        }
    }
    if (list.age_ms >= 0) {
        list.state = collector.partial ? MIRROR_COMPARISON_STALE : MIRROR_COMPARISON_CURRENT;
    }
    order_differences(&collector, &list);
    buffer_deinit(&collector.items);
    return list;
}

void mirror_differences_narrow(struct mirror_differences *list, const struct mirror_pattern *patterns, int32_t count)
{
    const size_t before = list->count;

    list->count = list->unaccepted = 0;
    for (size_t i = 0; i < before; i++) {
        const struct mirror_difference item = list->items[i];

        if (count == 0 || item.finding.topic.size == 0 ||
            mirror_patterns_find(patterns, count, item.finding.topic) != NULL) {
            ASSERT(item.accepted || list->count == list->unaccepted);
            list->items[list->count++] = item;
            list->unaccepted += !item.accepted;
        }
    }
}

bool mirror_differences_pass(const struct mirror_differences *list)
{
    return list->unaccepted == 0 && list->state != MIRROR_COMPARISON_STALE;
}

const char *mirror_differences_doubt(const struct mirror_differences *list)
{
    static const char *const doubts[] = {
        "no comparison with the source is known, so there may be differences that are not listed",
        "the last comparison with the source is incomplete or outdated, so the list may lack differences", NULL};

    return doubts[list->state];
}

void mirror_differences_json(const struct mirror_differences *list, struct json_writer *json)
{
    static const char *const states[] = {"unknown", "stale", "current"};

    json_name(json, "differences");
    json_begin_object(json);
    json_member_text(json, "state", states[list->state]);
    json_member_known(json, "age_ms", list->age_ms);
    json_name(json, "items");
    json_begin_array(json);
    for (size_t i = 0; i < list->count; i++) {
        const struct mirror_difference *item = &list->items[i];

        json_begin_object(json);
        json_member_string(json, "name", item->name);
        json_member_string(json, "topic", item->finding.topic.size > 0 ? item->finding.topic : STRING_NULL);
        json_member_number(json, "size", item->finding.loss);
        json_member_bool(json, "accepted", item->accepted);
        json_member_string(json, "message", item->finding.message);
        json_member_string(json, "detail", item->detail);
        json_member_text(json, "advice", item->remedy);
        json_end_object(json);
    }
    json_end_array(json);
    json_end_object(json);
}

struct mirror_change mirror_accept_change(struct string link, const struct mirror_difference *items, size_t count,
                                          struct arena *arena)
{
    struct mirror_change change = mirror_link_change(MIRROR_ACCEPT, link);

    change.accepted = arena_need(arena, count + 1, sizeof(*change.accepted));
    for (size_t i = 0; i < count; i++) {
        change.accepted[change.accepted_count++] =
            (struct mirror_acceptance){.name = arena_copy_string(arena, items[i].name),
                                       .loss = items[i].finding.loss,
                                       .identity = items[i].finding.identity};
    }
    return change;
}

bool mirror_finding_is_gap(const struct mirror_finding *finding)
{
    static const char *const NAMES[] = {
        "user_missing",      "users_unknown",  "quota_missing",  "feature_missing",    "cluster_setting_differs",
        "cluster_unchecked", "acls_unchecked", "acl_not_copied", "group_topic_absent", "group_configs_unknown",
        "tokens_not_copied", "registry_unadopted", MIRROR_SCHEMAS_MISSING, MIRROR_SCHEMAS_UNCHECKED};

    for (size_t i = 0; i < ARRAY_COUNT(NAMES); i++) {
        if (string_is(finding->name, NAMES[i])) {
            return true;
        }
    }
    return false;
}
