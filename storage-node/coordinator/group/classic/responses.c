/* The responses of the classic protocol. All data of the group is copied, because the group may change before the
 * response is sent. */
#include "common/wire/error.h"
#include "storage-node/coordinator/group/classic/classic_rebalance.h"

struct bytes classic_copy_bytes(struct arena *arena, struct bytes value)
{
    uint8_t *copy = arena_need(arena, value.size + 1, 1);

    if (value.size > 0) {
        memcpy(copy, value.data, value.size);
    }
    return bytes_of(copy, value.size);
}

void classic_refuse_join(struct group_wait *wait, struct string member_id, int16_t error, struct group_step *step)
{
    struct join_group_response *response = wait->response;

    response->error_code = error;
    response->protocol_name = wait->version >= JOIN_GROUP_NULL_PROTOCOL_VERSION ? STRING_NULL : STRING("");
    response->member_id = arena_copy_string(wait->arena, member_id);
    group_step_respond(step, wait);
}

void classic_fill_join(const struct classic_group *group, const struct classic_member *member, struct group_wait *wait)
{
    struct join_group_response *response = wait->response;
    struct join_group_response_members *row;

    response->generation_id = group->generation;
    response->protocol_type = arena_copy_string(wait->arena, group->protocol_type);
    response->protocol_name = arena_copy_string(wait->arena, group->protocol);
    response->leader = arena_copy_string(wait->arena, group->leader->id);
    response->member_id = arena_copy_string(wait->arena, member->id);
    if (member != group->leader) {
        return;
    }
    response->members = arena_need(wait->arena, (size_t)group->member_count, sizeof(*response->members));
    response->members_count = group->member_count;
    row = response->members;
    LIST_EACH(link, &group->members)
    {
        const struct classic_member *other = LIST_ENTRY(link, struct classic_member, link);

        join_group_response_members_init(row);
        row->member_id = arena_copy_string(wait->arena, other->id);
        row->group_instance_id = arena_copy_string(wait->arena, other->instance_id);
        row->metadata = classic_copy_bytes(wait->arena, classic_member_metadata(other, group->protocol));
        row++;
    }
}

void classic_respond_join(struct classic_group *group, struct classic_member *member, int16_t error,
                          struct group_step *step)
{
    struct group_wait *wait = member->joining;

    member->joining = NULL;
    member->joining_store = 0;
    group->joining_count--;
    if (error != ERROR_NONE) {
        classic_refuse_join(wait, error == ERROR_UNKNOWN_MEMBER_ID ? STRING("") : member->id, error, step);
        return;
    }
    classic_fill_join(group, member, wait);
    group_step_respond(step, wait);
}

void classic_respond_sync(const struct classic_group *group, const struct classic_member *member, int16_t error,
                          struct group_wait *wait, struct group_step *step)
{
    struct sync_group_response *response = wait->response;

    response->error_code = error;
    response->assignment = bytes_of("", 0);
    if (error == ERROR_NONE) {
        response->protocol_type = arena_copy_string(wait->arena, group->protocol_type);
        response->protocol_name = arena_copy_string(wait->arena, group->protocol);
        response->assignment = classic_copy_bytes(wait->arena, member->assignment);
    }
    group_step_respond(step, wait);
}

void classic_member_fail_requests(struct classic_group *group, struct classic_member *member, int16_t error,
                                  struct group_step *step)
{
    if (member->joining != NULL) {
        classic_respond_join(group, member, error, step);
    }
    if (member->syncing != NULL) {
        classic_respond_sync(group, member, error, member->syncing, step);
        member->syncing = NULL;
    }
}

void classic_refuse_leave(const struct leave_group_request *request, struct leave_group_response *response,
                          struct arena *arena)
{
    response->members_count = request->members_count;
    response->members = arena_need(arena, (size_t)request->members_count, sizeof(*response->members));
    for (int32_t i = 0; i < request->members_count; i++) {
        response->members[i] = (struct leave_group_response_members){
            .member_id = request->members[i].member_id,
            .group_instance_id = request->members[i].group_instance_id,
            .error_code = ERROR_UNKNOWN_MEMBER_ID};
    }
}
