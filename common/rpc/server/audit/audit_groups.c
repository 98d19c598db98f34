/* What the audit log says about changes of groups and their offsets: see audit_changes.c. */
#include "common/rpc/server/audit/change.h"

#include "wire/alter_share_group_offsets.h"
#include "wire/delete_groups.h"
#include "wire/delete_share_group_offsets.h"
#include "wire/offset_commit.h"
#include "wire/offset_delete.h"

static void delete_groups(struct change *change)
{
    const struct delete_groups_request *body = change->body;
    const struct delete_groups_response *response = change->response;

    EACH(result, response->results) {
        change_note(change, result->group_id, 0, result->error_code);
    }
    EACH(group, body->groups_names) {
        if (change_is_first_mention(change, *group, 0)) {
            (void)change_resource(change, "Group", *group);
        }
    }
}

static void offset_delete(struct change *change)
{
    const struct offset_delete_request *body = change->body;
    const struct offset_delete_response *response = change->response;

    change_note_whole(change, response->error_code);
    EACH(topic, response->topics) {
        EACH(result, topic->partitions) {
            change_note(change, topic->name, result->partition_index, result->error_code);
        }
    }
    EACH(topic, body->topics) {
        EACH(item, topic->partitions) {
            if (change_partition(change, topic->name, item->partition_index)) {
                audit_record_string(change->record, "group", body->group_id);
            }
        }
    }
}

/* `former` is the offset before the reset plus 1, or 0. */
static void reset_offsets(const struct change *change, int64_t offset, int64_t former)
{
    json_member_number(change->json, "offset", offset);
    if (former > 0) {
        json_member_number(change->json, "former_offset", former - 1);
    }
}

static void offset_commit(struct change *change)
{
    const struct offset_commit_request *body = change->body;
    const struct offset_commit_response *response = change->response;

    EACH(topic, response->topics) {
        EACH(result, topic->partitions) {
            change_note(change, topic->name, result->partition_index, result->error_code);
        }
    }
    EACH(topic, body->topics) {
        EACH(item, topic->partitions) {
            if (change_partition(change, topic->name, item->partition_index)) {
                audit_record_string(change->record, "group", body->group_id);
                reset_offsets(change, item->committed_offset, item->former_offset);
                if (body->undoes) {
                    json_member_bool(change->json, "undo", true);
                }
            }
        }
    }
}

static void alter_share_group_offsets(struct change *change)
{
    const struct alter_share_group_offsets_request *body = change->body;
    const struct alter_share_group_offsets_response *response = change->response;

    change_note_whole(change, response->error_code);
    EACH(topic, response->responses) {
        EACH(result, topic->partitions) {
            change_note(change, topic->topic_name, result->partition_index, result->error_code);
        }
    }
    EACH(topic, body->topics) {
        EACH(item, topic->partitions) {
            if (change_partition(change, topic->topic_name, item->partition_index)) {
                audit_record_string(change->record, "group", body->group_id);
                reset_offsets(change, item->start_offset, item->former_offset);
            }
        }
    }
}

static void delete_share_group_offsets(struct change *change)
{
    const struct delete_share_group_offsets_request *body = change->body;
    const struct delete_share_group_offsets_response *response = change->response;

    change_note_whole(change, response->error_code);
    EACH(result, response->responses) {
        change_note(change, result->topic_name, 0, result->error_code);
    }
    EACH(topic, body->topics) {
        if (change_is_first_mention(change, topic->topic_name, 0) &&
            change_resource(change, "Topic", topic->topic_name)) {
            audit_record_string(change->record, "group", body->group_id);
        }
    }
}

const struct audit_kind AUDIT_DELETE_GROUPS = {.describe = delete_groups, .by_node = true};
const struct audit_kind AUDIT_OFFSET_DELETE = {.describe = offset_delete, .by_node = true};
const struct audit_kind AUDIT_OFFSET_COMMIT = {.describe = offset_commit, .by_node = true};
const struct audit_kind AUDIT_ALTER_SHARE_GROUP_OFFSETS = {.describe = alter_share_group_offsets, .by_node = true};
const struct audit_kind AUDIT_DELETE_SHARE_GROUP_OFFSETS = {.describe = delete_share_group_offsets, .by_node = true};
