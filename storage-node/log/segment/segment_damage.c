/* See segment_damage.h. */
#include "storage-node/log/segment/segment_damage.h"

#include "common/base/assert.h"
#include "common/base/memory.h"

void segment_damage_add(struct segment_damage *damage, struct damaged_range range)
{
    ASSERT(range.from <= range.to && range.position <= range.end_position);
    ASSERT(damage->count == 0 || damage->ranges[damage->count - 1].end_position <= range.position);
    if (damage->count == SEGMENT_DAMAGE_MAX) {
        struct damaged_range *last = &damage->ranges[damage->count - 1];

        last->to = range.to > last->to ? range.to : last->to;
        last->end_position = range.end_position;
        return;
    }
    damage->ranges = memory_resize(damage->ranges, damage->count + 1, sizeof(range));
    damage->ranges[damage->count++] = range;
}

static bool ranges_equal(const struct damaged_range *a, const struct damaged_range *b)
{
    return a->from == b->from && a->to == b->to && a->position == b->position && a->end_position == b->end_position;
}

bool segment_damage_update(struct segment_damage *damage, const struct segment_damage *found, uint32_t position,
                           uint32_t end_position)
{
    struct segment_damage merged = {0};

    for (uint32_t i = 0; i < damage->count && damage->ranges[i].position < position; i++) {
        struct damaged_range before = damage->ranges[i];

        before.end_position = before.end_position < position ? before.end_position : position;
        segment_damage_add(&merged, before);
    }
    for (uint32_t i = 0; i < found->count; i++) {
        segment_damage_add(&merged, found->ranges[i]);
    }
    for (uint32_t i = 0; i < damage->count; i++) {
        struct damaged_range after = damage->ranges[i];

        if (after.position >= end_position || after.end_position > end_position) {
            after.position = after.position > end_position ? after.position : end_position;
            segment_damage_add(&merged, after);
        }
    }
    bool changed = merged.count != damage->count;

    for (uint32_t i = 0; i < merged.count && !changed; i++) {
        changed = !ranges_equal(&merged.ranges[i], &damage->ranges[i]);
    }
    memory_free(damage->ranges);
    damage->ranges = merged.ranges;
    damage->count = merged.count;
    return changed;
}

const struct damaged_range *segment_damage_from(const struct segment_damage *damage, int64_t offset)
{
    for (uint32_t i = 0; i < damage->count; i++) {
        if (damage->ranges[i].to > offset) {
            return &damage->ranges[i];
        }
    }
    return NULL;
}

void segment_damage_outdate(struct segment_damage *damage, int64_t from, int64_t to, uint32_t size)
{
    damage->count = 0;
    segment_damage_add(damage,
                       (struct damaged_range){.from = from, .to = to, .end_position = size, .kind = DAMAGE_OUTDATED});
}

void segment_damage_clear(struct segment_damage *damage)
{
    memory_free(damage->ranges);
    *damage = (struct segment_damage){0};
}

const char *damage_kind_name(enum damage_kind kind)
{
    static const char *const NAMES[] = {[DAMAGE_CORRUPT] = "corrupt",
                                        [DAMAGE_MISSING] = "missing",
                                        [DAMAGE_UNREADABLE] = "unreadable",
                                        [DAMAGE_OUTDATED] = "outdated"};

    return NAMES[kind];
}
