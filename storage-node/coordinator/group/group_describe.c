/* DescribeGroups for classic groups, and ListGroups for groups of all kinds. */
#include "common/wire/error.h"
#include "storage-node/coordinator/group/classic/classic_members.h"
#include "storage-node/coordinator/group/group_coordinator_private.h"

void group_coordinator_describe(struct group_coordinator *groups, struct string group_id,
                                struct describe_groups_response_groups *answer, struct arena *arena)
{
    const struct group *group = group_table_find(&groups->table, group_id);
    const struct classic_group *classic = group_as(group, &CLASSIC_GROUP_OPS);
    bool stable;

    if (classic == NULL) {
        answer->error_code = ERROR_GROUP_ID_NOT_FOUND;
        return;
    }
    stable = classic->state == CLASSIC_STABLE;
    answer->group_state = string_of(group_state_name(group));
    answer->protocol_type = arena_copy_string(arena, classic->protocol_type);
    answer->protocol_data = stable ? arena_copy_string(arena, classic->protocol) : STRING("");
    answer->members = arena_need(arena, (size_t)classic->member_count, sizeof(*answer->members));
    LIST_EACH(link, &classic->members)
    {
        const struct classic_member *member = LIST_ENTRY(link, struct classic_member, link);
        struct describe_groups_response_groups_members *row = &answer->members[answer->members_count++];

        describe_groups_response_groups_members_init(row);
        row->member_id = arena_copy_string(arena, member->id);
        row->group_instance_id = arena_copy_string(arena, member->instance_id);
        row->client_id = arena_copy_string(arena, member->client_id);
        row->client_host = arena_copy_string(arena, member->client_host);
        if (stable) {
            row->member_metadata = classic_copy_bytes(arena, classic_member_metadata(member, classic->protocol));
            row->member_assignment = classic_copy_bytes(arena, member->assignment);
        }
    }
}

static bool filter_has(const struct string *filter, int32_t count, const char *word)
{
    const size_t size = strlen(word);

    for (int32_t i = 0; i < count; i++) {
        size_t same = 0;

        while (same < size && filter[i].size == size && (filter[i].data[same] | 0x20) == (word[same] | 0x20)) {
            same++;
        }
        if (same == size) {
            return true;
        }
    }
    return count == 0;
}

bool group_coordinator_list(struct group_coordinator *groups, const struct list_groups_request *request, size_t *at,
                            size_t count, struct arena *arena, struct group_list *list)
{
    const struct group *group;

    while (count > 0 && (group = map_next(&groups->table.groups, at)) != NULL) {
        const char *state = group_state_name(group);
        const char *type = group->ops->name;
        struct group_listed *row;

        count--;
        if (!filter_has(request->states_filter, request->states_filter_count, state) ||
            !filter_has(request->types_filter, request->types_filter_count, type)) {
            continue;
        }
        row = arena_need(arena, 1, sizeof(*row));
        list_groups_response_groups_init(&row->group);
        row->group.group_id = arena_copy_string(arena, group->id);
        row->group.protocol_type = arena_copy_string(arena, group_status(group).protocol_type);
        row->group.group_state = string_of(state);
        row->group.group_type = string_of(type);
        row->next = list->first;
        list->first = row;
        list->count++;
    }
    return count == 0;
}
