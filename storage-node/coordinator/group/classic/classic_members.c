/* See classic_members.h. */
#include "storage-node/coordinator/group/classic/classic_members.h"

#include "common/base/assert.h"
#include "common/base/memory.h"
#include "storage-node/coordinator/runtime/names.h"
#include "storage-node/coordinator/runtime/owned_string.h"

/* Counts the members that support a protocol. */
struct protocol_support {
    struct string name; /* owned; first, for has_name */
    int32_t count;
    int32_t votes;                     /* scratch for classic_group_choose_protocol */
    const struct classic_member *last; /* the member counted last, so that a name it repeats counts once */
};

static bool member_has_id(const void *value, const void *key)
{
    return string_equal(((const struct classic_member *)value)->id, *(const struct string *)key);
}

static bool member_has_instance(const void *value, const void *key)
{
    return string_equal(((const struct classic_member *)value)->instance_id, *(const struct string *)key);
}

struct classic_member *classic_member_find(const struct classic_group *group, struct string id)
{
    return map_find(&group->by_id, name_hash(id), member_has_id, &id);
}

struct classic_member *classic_member_find_static(const struct classic_group *group, struct string instance_id)
{
    return map_find(&group->by_instance, name_hash(instance_id), member_has_instance, &instance_id);
}

/* --- protocols --- */

/* Returns false if the member has already listed the protocol. */
static bool support_add(struct classic_group *group, const struct classic_member *member, struct string name)
{
    struct protocol_support *support = name_map_find(&group->support, name);

    if (support == NULL) {
        support = memory_alloc_zero(1, sizeof(*support));
        support->name = own_string(name);
        map_insert(&group->support, name_hash(name), support);
    }
    if (support->last == member) {
        return false;
    }
    support->last = member;
    support->count++;
    return true;
}

static void member_drop_protocols(struct classic_group *group, struct classic_member *member)
{
    for (int32_t i = 0; i < member->protocol_count; i++) {
        struct protocol_support *support = name_map_find(&group->support, member->protocols[i].name);

        ASSERT(support != NULL);
        support->last = NULL;
        support->count--;
        if (support->count == 0) {
            map_remove(&group->support, name_hash(support->name), support);
            free_string(support->name);
            memory_free(support);
        }
    }
    memory_free(member->protocols);
    member->protocols = NULL;
    member->protocol_count = 0;
}

struct join_group_request_protocols *classic_protocols_copy(const struct join_group_request_protocols *protocols,
                                                            int32_t count)
{
    size_t size = (size_t)count * sizeof(*protocols);
    struct join_group_request_protocols *copy;
    uint8_t *at;

    for (int32_t i = 0; i < count; i++) {
        size += protocols[i].name.size + protocols[i].metadata.size;
    }
    copy = memory_alloc(size);
    at = (uint8_t *)(copy + count);
    for (int32_t i = 0; i < count; i++) {
        const struct join_group_request_protocols *protocol = &protocols[i];

        if (protocol->name.size > 0) {
            memcpy(at, protocol->name.data, protocol->name.size);
        }
        if (protocol->metadata.size > 0) {
            memcpy(at + protocol->name.size, protocol->metadata.data, protocol->metadata.size);
        }
        copy[i].name = (struct string){(const char *)at, protocol->name.size};
        copy[i].metadata = bytes_of(at + protocol->name.size, protocol->metadata.size);
        at += protocol->name.size + protocol->metadata.size;
    }
    return copy;
}

static void member_take_protocols(struct classic_group *group, struct classic_member *member,
                                  const struct join_group_request *request)
{
    member_drop_protocols(group, member);
    member->protocols = classic_protocols_copy(request->protocols, request->protocols_count);
    for (int32_t i = 0; i < request->protocols_count; i++) {
        if (support_add(group, member, request->protocols[i].name)) {
            member->protocols[member->protocol_count++] = member->protocols[i];
        }
    }
}

bool classic_group_supports(const struct classic_group *group, const struct join_group_request *request)
{
    if (group->state == CLASSIC_EMPTY || group->protocol_type.data == NULL) {
        return request->protocol_type.size > 0 && request->protocols_count > 0;
    }
    if (!string_equal(group->protocol_type, request->protocol_type)) {
        return false;
    }
    for (int32_t i = 0; i < request->protocols_count; i++) {
        const struct protocol_support *support = name_map_find(&group->support, request->protocols[i].name);

        if ((support != NULL ? support->count : 0) == group->member_count) {
            return true;
        }
    }
    return false;
}

struct string classic_group_choose_protocol(const struct classic_group *group)
{
    const struct protocol_support *best = NULL;
    struct protocol_support *support;
    size_t at = 0;

    while ((support = map_next(&group->support, &at)) != NULL) {
        support->votes = 0;
    }
    LIST_EACH(link, &group->members)
    {
        const struct classic_member *member = LIST_ENTRY(link, struct classic_member, link);

        for (int32_t i = 0; i < member->protocol_count; i++) {
            support = name_map_find(&group->support, member->protocols[i].name);
            if (support->count == group->member_count) {
                support->votes++;
                best = best == NULL || support->votes > best->votes ? support : best;
                break;
            }
        }
    }
    ASSERT(best != NULL);
    return best->name;
}

struct bytes classic_member_metadata(const struct classic_member *member, struct string protocol)
{
    for (int32_t i = 0; i < member->protocol_count; i++) {
        if (string_equal(member->protocols[i].name, protocol)) {
            return member->protocols[i].metadata;
        }
    }
    return bytes_of("", 0);
}

bool classic_member_matches(const struct classic_member *member, const struct join_group_request *request)
{
    if (member->protocol_count != request->protocols_count) {
        return false;
    }
    for (int32_t i = 0; i < member->protocol_count; i++) {
        const struct join_group_request_protocols *own = &member->protocols[i];
        const struct join_group_request_protocols *other = &request->protocols[i];

        if (!string_equal(own->name, other->name) || own->metadata.size != other->metadata.size ||
            (own->metadata.size > 0 && memcmp(own->metadata.data, other->metadata.data, own->metadata.size) != 0)) {
            return false;
        }
    }
    return true;
}

/* --- members --- */

struct classic_member *classic_member_add_pending(struct classic_group *group, struct string id)
{
    struct classic_member *member = memory_alloc_zero(1, sizeof(*member));

    member->id = own_string(id);
    member->pending = true;
    member->deadline_ms = GROUP_NEVER;
    list_append(&group->pending, &member->link);
    map_insert(&group->by_id, name_hash(member->id), member);
    return member;
}

struct classic_member *classic_member_add(struct classic_group *group, struct classic_member *pending, struct string id,
                                          const struct join_group_request *request, const struct group_client *client)
{
    struct classic_member *member = pending != NULL ? pending : classic_member_add_pending(group, id);

    if (group->member_count == 0) {
        free_string(group->protocol_type);
        group->protocol_type = own_string(request->protocol_type);
    }
    member->pending = false;
    member->client_id = own_string(client->id);
    member->client_host = own_string(client->host);
    member->instance_id = own_string(request->group_instance_id);
    if (member->instance_id.data != NULL) {
        map_insert(&group->by_instance, name_hash(member->instance_id), member);
    }
    list_remove(&member->link);
    list_append(&group->members, &member->link);
    group->member_count++;
    if (group->leader == NULL) {
        group->leader = member;
    }
    classic_member_update(group, member, request);
    return member;
}

void classic_member_update(struct classic_group *group, struct classic_member *member,
                           const struct join_group_request *request)
{
    member_take_protocols(group, member, request);
    member->session_timeout_ms = request->session_timeout_ms;
    member->rebalance_timeout_ms =
        request->rebalance_timeout_ms >= 0 ? request->rebalance_timeout_ms : request->session_timeout_ms;
}

void classic_member_rename(struct classic_group *group, struct classic_member *member, struct string id)
{
    map_remove(&group->by_id, name_hash(member->id), member);
    free_string(member->id);
    member->id = own_string(id);
    map_insert(&group->by_id, name_hash(member->id), member);
}

void classic_member_remove(struct classic_group *group, struct classic_member *member)
{
    ASSERT(member->joining == NULL);
    ASSERT(member->syncing == NULL);
    list_remove(&member->link);
    map_remove(&group->by_id, name_hash(member->id), member);
    if (!member->pending) {
        member_drop_protocols(group, member);
        group->member_count--;
        group->owing_count -= member->owes_sync ? 1 : 0;
    }
    if (member->instance_id.data != NULL) {
        map_remove(&group->by_instance, name_hash(member->instance_id), member);
    }
    if (group->leader == member) {
        group->leader =
            list_empty(&group->members) ? NULL : LIST_ENTRY(group->members.next, struct classic_member, link);
    }
    free_string(member->id);
    free_string(member->instance_id);
    free_string(member->client_id);
    free_string(member->client_host);
    classic_member_set_assignment(&member->assignment, BYTES_NULL);
    classic_member_set_assignment(&member->proposed, BYTES_NULL);
    memory_free(member);
}

void classic_member_set_assignment(struct bytes *assignment, struct bytes value)
{
    memory_free((uint8_t *)(uintptr_t)assignment->data);
    *assignment = value.size > 0 ? bytes_of(memory_copy(value.data, value.size), value.size) : BYTES_NULL;
}
