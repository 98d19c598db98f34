/* Scans of the committed offsets, in parts, from which consumer lag is computed. */
#include "storage-node/coordinator/group/copied_offsets.h"
#include "storage-node/coordinator/group/group_coordinator_private.h"
#include "storage-node/coordinator/runtime/names.h"

#include <stdlib.h>

static int scan_compare_names(const void *a, const void *b)
{
    return string_compare(*(const struct string *)a, *(const struct string *)b);
}

/* `names` are the sorted topics that members subscribe to. */
static void scan_offsets(const struct group *group, const struct string *names, size_t count,
                         const struct offset_scan *scan)
{
    const struct committed_topic *topic;
    size_t topic_at = 0;

    while ((topic = map_next(&group->offsets.topics, &topic_at)) != NULL) {
        const struct committed_offset *offset;
        size_t at = 0;

        if (scan->topic != NULL) {
            scan->topic(scan->context,
                        count > 0 && bsearch(&topic->name, names, count, sizeof(*names), scan_compare_names) == NULL);
        }
        while ((offset = map_next(&topic->partitions, &at)) != NULL) {
            scan->offset(scan->context, group->id, topic, offset);
        }
    }
}

/* Visits the implied offsets of the topics that are not among the sorted `names`, for which `subscribed` covers every
 * partition without a commit. Returns their number. */
static size_t scan_implied(const struct group *group, const struct image *image, const struct string *names,
                           int32_t count, const struct offset_scan *scan)
{
    size_t done = 0;
    size_t at = 0;

    for (const struct baseline *baseline; (baseline = map_next(&group->baselines.topics, &at)) != NULL;) {
        const struct committed_topic *committed = group_offsets_topic(&group->offsets, baseline->topic);
        const int32_t first = baseline_next_implied(baseline, committed, image, 0);
        /* A group that has skipped earlier partitions may assign its own, and then never reads the added ones. */
        const bool partial = committed != NULL && committed->partitions.count < (size_t)baseline->partitions;

        if (first < 0 || partial || names_have(names, count, baseline->topic)) {
            continue;
        }
        if (scan->topic != NULL) {
            scan->topic(scan->context, count > 0);
        }
        for (int32_t i = first; i >= 0; i = baseline_next_implied(baseline, committed, image, i + 1)) {
            /* No client has committed it here, so on a mirror it counts like a copy. */
            const struct committed_offset offset = {
                .partition = i, .topic_id = baseline->topic_id, .origin = OFFSET_ORIGIN_COPY};

            scan->offset(scan->context, group->id, &(struct committed_topic){.name = baseline->topic}, &offset);
            done++;
        }
    }
    return done;
}

static size_t scan_group(const struct group *group, const struct image *image, const struct offset_scan *scan)
{
    struct buffer listed;

    buffer_init(&listed);
    if (scan->group != NULL && group->ops->list_topics != NULL) {
        scan->group(scan->context, group->id, group->ops->status(group->state).members);
    }
    if (scan->subscribed != NULL && group->ops->list_topics != NULL) {
        group->ops->list_topics(group->state, &listed);
    }
    struct string *names = (struct string *)(void *)listed.data;
    size_t done = listed.size / sizeof(*names);
    const int32_t count = done > 0 ? names_sort(names, (int32_t)done) : 0;

    scan_offsets(group, names, (size_t)count, scan);
    done += scan_implied(group, image, names, count, scan);
    for (int32_t i = 0; scan->subscribed != NULL && i < count; i++) {
        done += scan->subscribed(scan->context, group->id, names[i], group_offsets_topic(&group->offsets, names[i]));
    }
    buffer_deinit(&listed);
    return 1 + group->offsets.count + done;
}

void group_service_begin_scan(struct group_service *service)
{
    struct group_coordinator *groups;
    bool loading = false;
    size_t at = 0;

    while ((groups = group_service_next(service, &at, &loading)) != NULL) {
        list_move_all(&groups->table.scanning, &groups->table.scanned);
    }
}

/* Starts at the first coordinator each time, because coordinators may come and go between two calls. */
bool group_service_scan_offsets(struct group_service *service, const struct offset_scan *scan, size_t count)
{
    struct group_coordinator *groups;
    bool loading = false;
    size_t done = 0;
    size_t at = 0;

    while (done < count && (groups = group_service_next(service, &at, &loading)) != NULL) {
        struct group_table *table = &groups->table;

        while (done < count && !list_empty(&table->scanning)) {
            struct group *group = LIST_ENTRY(list_take_first(&table->scanning), struct group, scan_link);

            list_append(&table->scanned, &group->scan_link);
            done += scan_group(group, *service->image, scan);
            /* A partition that was added to a queue without workers has a backlog only once it has a state. */
            if (group->ops == &SHARE_GROUP_OPS) {
                (void)group_coordinator_grow_share_state(groups, group->id, NULL);
            }
        }
    }
    return done >= count;
}
