/* Records the operator's requests about the store; see tier_table.h. */
#include "controller/state/tier/tier_table.h"

#include "common/tier/stored.h"

static const char *request_refusal(const struct image *image, enum tier_operation operation)
{
    if (uuid_is_zero(tier_store_id(image))) {
        return "The cluster has no store, or no controller could write to it yet; run `millrace doctor`.";
    }
    return operation == TIER_BACKUP && tier_ownership_of(image).role == TIER_GUEST ? TIER_GUEST_NOTICE : NULL;
}

bool tier_table_request(const struct decision *decision, enum tier_operation operation,
                        struct tier_change_result *result)
{
    const struct string denial = decision_denial(decision, ACL_ALTER, ACL_CLUSTER, ACL_CLUSTER_NAME);
    struct tier_ownership ownership = tier_ownership_of(decision->image);
    const char *refusal = request_refusal(decision->image, operation);

    if (denial.data != NULL || refusal != NULL) {
        result->error_code = denial.data != NULL ? ERROR_CLUSTER_AUTHORIZATION_FAILED : ERROR_POLICY_VIOLATION;
        result->error_message = denial.data != NULL ? denial : string_of(refusal);
        return false;
    }
    if (operation == TIER_BACKUP) {
        struct tier_backup_state state = tier_backup_state_of(decision->image);

        result->offset = state.request_offset = image_offset(decision->image) + (int64_t)decision->records->count + 1;
        tier_backup_state_store(decision->records, decision->image, &state);
        return true;
    }
    if (operation == TIER_REPAIR || operation == TIER_FORCE_REPAIR) {
        tier_notices_clear(decision->records, decision->image);
    }
    /* This ends an earlier consent at once, even if the controller cannot reach the store. */
    if (operation == TIER_REPAIR && ownership.accepts_loss) {
        ownership.accepts_loss = false;
        ownership.generation++;
    }
    ownership.request = (int8_t)operation;
    ownership.refused = false;
    tier_ownership_store(decision->records, decision->image, &ownership);
    result->offset = image_offset(decision->image) + (int64_t)decision->records->count;
    return true;
}

void tier_table_restored(const struct decision *decision)
{
    struct tier_ownership ownership = tier_ownership_of(decision->image);

    ownership.role = TIER_RESTORED;
    ownership.request = 0;
    ownership.accepts_loss = false;
    tier_ownership_store(decision->records, decision->image, &ownership);
}
