/* Hands the grants on a reversed topic to its link. */
#include "common/base/endian.h"
#include "common/mirror/link_rights.h"
#include "controller/state/mirror/mirror_decision.h"

/* Bounds the batch. The agent lists the further grants that the source lacks, instead of deleting them. */
#define ADOPTED_GRANTS_MAX 100

struct grant_adoption {
    const struct mirror_decision *step;
    size_t count;
};

static bool adopt_grant(void *context, const struct stored_acl *stored)
{
    struct grant_adoption *adoption = context;
    const struct decision *decision = &adoption->step->decision;
    struct stored_acl adopted = *stored;

    store_i64(adopted.id.data, mirror_acl_id_prefix(adoption->step->change->link));
    /* The link itself needs its owner's grants. */
    if (uuid_equal(adopted.id, stored->id) || string_equal(stored->acl.principal, adoption->step->link.owner)) {
        return true;
    }
    struct remove_access_control_entry_record *removal =
        record_list_add(decision->records, METADATA_REMOVE_ACCESS_CONTROL_ENTRY_RECORD);

    removal->id = stored->id;
    adopted.acl.name = arena_copy_string(decision->arena, stored->acl.name);
    adopted.acl.principal = arena_copy_string(decision->arena, stored->acl.principal);
    adopted.acl.host = arena_copy_string(decision->arena, stored->acl.host);
    acl_record_add(decision->records, &adopted);
    return ++adoption->count < ADOPTED_GRANTS_MAX;
}

void mirror_adopt_grants(const struct mirror_decision *step)
{
    const struct acl filter = {.name = step->topic.name,
                               .resource_type = ACL_TOPIC,
                               .pattern_type = ACL_LITERAL,
                               .operation = ACL_OPERATION_ANY,
                               .permission = ACL_ALLOW};

    (void)acl_set_select(image_acls(step->decision.image), &filter, adopt_grant,
                         &(struct grant_adoption){.step = step});
}
