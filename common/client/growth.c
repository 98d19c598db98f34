/* See growth.h. */
#include "common/client/growth.h"

#define GROWTH_GROUPS_SHOWN 20
#define GROWTH_PARTITIONS_SHOWN 8

void topic_growth_add_group(struct topic_growth *growth, struct string id, struct string type, struct arena *arena)
{
    size_t at = growth->group_count;

    /* A share group's coordinator starts it at the beginning of an added partition. */
    if (string_is(type, "share")) {
        return;
    }
    if ((at & (at - 1)) == 0) { /* the array doubles at each power of two */
        struct string *groups = arena_need(arena, (2 * at) + 1, sizeof(*groups));

        growth->groups = at > 0 ? memcpy(groups, growth->groups, at * sizeof(*groups)) : groups;
    }
    for (; at > 0 && string_compare(growth->groups[at - 1], id) > 0; at--) {
        growth->groups[at] = growth->groups[at - 1];
    }
    growth->groups[at] = arena_copy_string(arena, id);
    growth->group_count++;
}

static struct string growth_group_names(const struct topic_growth *growth, struct arena *arena)
{
    struct string names = STRING("");

    for (size_t i = 0; i < growth->group_count && i < GROWTH_GROUPS_SHOWN; i++) {
        names = arena_format(arena, "%s%s%.*s", names.data, i > 0 ? ", " : "", STRING_ARGS(growth->groups[i]));
    }
    return growth->group_count > GROWTH_GROUPS_SHOWN
               ? arena_format(arena, "%s and %zu more", names.data, growth->group_count - GROWTH_GROUPS_SHOWN)
               : names;
}

/* The options of `group seek` that select the added partitions. */
static struct string growth_partition_options(const struct topic_growth *growth, struct arena *arena)
{
    struct string options = STRING("");

    if (growth->partitions_before <= 0) {
        return STRING(" -p NEW-PARTITION");
    }
    if (growth->partitions_after - growth->partitions_before > GROWTH_PARTITIONS_SHOWN) {
        return arena_format(arena, " $(seq -f '-p %%.0f' %d %d)", growth->partitions_before,
                            growth->partitions_after - 1);
    }
    for (int32_t i = growth->partitions_before; i < growth->partitions_after; i++) {
        options = arena_format(arena, "%s -p %d", options.data, i);
    }
    return options;
}

struct string topic_growth_warning(const struct topic_growth *growth, struct arena *arena)
{
    if (growth->group_count == 0 && !growth->incomplete) {
        return STRING_NULL;
    }
    const struct string subject = growth->group_count == 0
                                      ? STRING("Groups that read the topic")
                                      : arena_format(arena, "The group%s %s", growth->group_count > 1 ? "s" : "",
                                                     growth_group_names(growth, arena).data);

    return arena_format(
        arena,
        "%s can skip records: with auto.offset.reset=latest, the clients' default, a group misses what is written to "
        "a new partition before it notices that partition, which can take five minutes.%s Unless a group uses "
        "earliest, stop its consumers after the change, and run: millrace group seek GROUP %.*s%s --to beginning",
        subject.data, growth->incomplete ? " Not all groups could be examined." : "", STRING_ARGS(growth->topic),
        growth_partition_options(growth, arena).data);
}

void topic_growth_json(const struct topic_growth *growth, struct arena *arena, struct json_writer *json)
{
    const struct string warning = topic_growth_warning(growth, arena);

    if (warning.data == NULL) {
        return;
    }
    json_name(json, "groups");
    json_begin_array(json);
    for (size_t i = 0; i < growth->group_count; i++) {
        json_string(json, growth->groups[i]);
    }
    json_end_array(json);
    json_member_string(json, "warning", warning);
}
