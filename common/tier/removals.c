/* Gives the removals of a topic's partitions their common names; see removals.h. stored.c parses the metadata. */
#include "common/tier/removals.h"

#include "common/base/arena.h"
#include "common/base/buffer.h"
#include "common/base/integers.h"
#include "common/env/env.h"
#include "common/tier/earlier_copies.h"
#include "common/trace/utc.h"

#include <stdio.h>
#include <stdlib.h>

static const struct {
    const char *name;
    int64_t spread_ms; /* by so much the times of one event's removals may differ between the partitions */
} CAUSES[REMOVAL_CAUSES] = {
    [REMOVAL_EXPIRY] = {"expiry", 0},
    [REMOVAL_TRIM] = {"trim", 0},
    [REMOVAL_EMPTY] = {"empty", 0},
    [REMOVAL_DELETE_RECORDS] = {"delete-records", 10000},
    [REMOVAL_RETENTION] = {"retention", 3600000},
    [REMOVAL_SOURCE_TRIM] = {"source-trim", 3600000},
    [REMOVAL_COMPACTION] = {"compaction", 3600000},
    [REMOVAL_REVERSAL] = {"reversal", 3600000},
};

const char *removal_name(enum removal_cause cause, int64_t time_ms, char name[REMOVAL_NAME_MAX])
{
    char time[REMOVAL_NAME_MAX / 2];

    (void)snprintf(name, REMOVAL_NAME_MAX, "%s-%s", CAUSES[cause].name,
                   utc_write(time_ms, "%Y%m%dT%H%M%S", time, sizeof(time)));
    return name;
}

static int compare_parts(const void *left, const void *right)
{
    const struct removal *a = &((const struct removal_part *)left)->removal;
    const struct removal *b = &((const struct removal_part *)right)->removal;

    if (a->cause != b->cause) {
        return a->cause < b->cause ? -1 : 1;
    }
    if (a->time_ms != b->time_ms) {
        return a->time_ms < b->time_ms ? -1 : 1;
    }
    return (a->start > b->start) - (a->start < b->start);
}

static int compare_newest_first(const void *left, const void *right)
{
    const struct named_removal *a = left;
    const struct named_removal *b = right;

    return a->time_ms != b->time_ms ? (a->time_ms > b->time_ms ? -1 : 1) : strcmp(a->name, b->name);
}

/* The result is sorted by cause and time. */
static struct removal_part *gather_parts(const struct image *image, struct removal_scope scope, struct arena *arena,
                                         size_t *count)
{
    struct buffer found = {0};
    struct removal_part part = {0};

    for (; part.partition < scope.partition_count; part.partition++) {
        const struct topic_partition partition = {scope.topic_id, part.partition};

        for (enum removal_list list = REMOVALS_HELD; list <= REMOVALS_LISTED; list++) {
            for (size_t i = 0; tier_removal_at(image, partition, list, i, &part.removal); i++) {
                buffer_append(&found, &part, sizeof(part));
            }
        }
    }
    *count = found.size / sizeof(part);
    struct removal_part *parts = arena_need(arena, *count + 1, sizeof(part));

    if (*count > 0) {
        memcpy(parts, found.data, found.size);
        qsort(parts, *count, sizeof(part), compare_parts);
    }
    buffer_deinit(&found);
    return parts;
}

static void named_add(struct named_removal *named, struct removal_part *part, int64_t retention_ms)
{
    const struct removal *removal = &part->removal;

    named->kept_ms =
        removal->listed_ms == 0 ? -1 : int64_min(named->kept_ms, time_ms_after(removal->listed_ms, retention_ms));
    *(removal->gone ? &named->lost : &named->records) += removal->end - removal->start;
    named->lost += removal->lost;
    named->partitions++;
    part->next = named->parts;
    named->parts = part;
}

/* A part joins the oldest removal of its cause that is recent enough, and later than its partition's previous one. */
size_t tier_removals_of(const struct image *image, struct removal_scope scope, struct arena *arena,
                        const struct named_removal **named)
{
    size_t part_count;
    struct removal_part *parts = gather_parts(image, scope, arena, &part_count);
    struct named_removal *all = arena_need(arena, part_count + 1, sizeof(*all));
    size_t *next_of = arena_need(arena, (size_t)scope.partition_count + 1, sizeof(*next_of));
    size_t count = 0;
    size_t open = 0;
    size_t kept = 0;

    for (struct removal_part *part = parts; part < parts + part_count; part++) {
        const struct removal *removal = &part->removal;

        while (open < count && (all[open].parts->removal.cause != removal->cause ||
                                removal->time_ms - all[open].time_ms > CAUSES[removal->cause].spread_ms)) {
            open++;
        }
        const size_t at = open > next_of[part->partition] ? open : next_of[part->partition];

        if (at == count) {
            /* A repeated request can remove records twice under one time, and each backup needs its own name. */
            const int64_t time_ms = int64_max(removal->time_ms, open < count ? all[count - 1].time_ms + 1 : 0);

            all[count++] = (struct named_removal){.time_ms = time_ms, .kept_ms = INT64_MAX};
            (void)removal_name(removal->cause, time_ms, all[at].name);
        }
        named_add(&all[at], part, scope.retention_ms);
        next_of[part->partition] = at + 1;
    }
    for (size_t i = 0; i < count; i++) {
        if ((all[i].kept_ms < 0 || all[i].kept_ms >= scope.now_ms) && all[i].records + all[i].lost > 0) {
            all[kept++] = all[i];
        }
    }
    qsort(all, kept, sizeof(*all), compare_newest_first);
    *named = all;
    return kept;
}

bool tier_policy_changed(const struct image *image, struct topic_partition partition, int64_t first_policy,
                         int64_t policy)
{
    const int64_t known = tier_copy_list(image, partition).policy;
    const int64_t former = known != 0 ? known : first_policy;

    return former != 0 && former != policy;
}
