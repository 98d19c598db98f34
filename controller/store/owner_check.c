/* See owner_check.h. */
#include "controller/store/owner_check.h"

#include "common/base/integers.h"
#include "common/metadata/restore.h"
#include "common/store/inventory.h"
#include "common/store/marker.h"
#include "common/tier/tier.h"

#include <stdlib.h>

/* Higher numbers in a name leave no room above them, and no cluster has written them. */
#define USED_EPOCH_MAX (INT32_MAX - 1000000)
#define BACKUP_NUMBER_MAX (INT64_MAX / 2)

void owner_check_deinit(struct owner_check *check)
{
    image_unref(check->image);
    buffer_deinit(&check->epochs);
    *check = (struct owner_check){0};
}

/* A claim is stored only just after the marker was read, so it shows that this is the same store. Other objects may
 * have gone into a replaced bucket before their writers noticed, and count only if the operator asks for a repair. */
static enum status check_marker(struct owner_check *check, struct store *store, struct store_call *call,
                                const struct store_name *claims)
{
    const struct uuid id = tier_store_id(check->image);
    const int8_t request = check->ownership.request;
    const struct store_name witnesses = request == TIER_REPAIR ? store_folder_of_cluster(check->cluster_id) : *claims;
    enum status status = store_marker_check(store, call, check->cluster_id, id);

    if (store_status_is_damage(status) && status != STATUS_UNSUPPORTED &&
        (request == TIER_FORCE_REPAIR || store_marker_has_witness(store, check->cluster_id, id, witnesses.text))) {
        status = store_marker_write(store, call, check->cluster_id, id);
        check->marker_restored = status == STATUS_OK;
    }
    return status;
}

static int compare_partitions(const void *left, const void *right)
{
    const struct topic_partition *a = &((const struct used_epoch *)left)->partition;
    const struct topic_partition *b = &((const struct used_epoch *)right)->partition;
    const int order = uuid_compare(a->topic_id, b->topic_id);

    return order != 0 ? order : (a->index > b->index) - (a->index < b->index);
}

/* Merges `used` with the last entry if that is of the same partition. */
static void epochs_add(struct buffer *epochs, const struct used_epoch *used)
{
    struct used_epoch *last = epochs->size > 0 ? (void *)(epochs->data + epochs->size - sizeof(*last)) : NULL;

    if (last == NULL || compare_partitions(last, used) != 0) {
        buffer_append(epochs, used, sizeof(*used));
    } else if (used->epoch > last->epoch) {
        last->epoch = used->epoch;
    }
}

static bool check_visit(void *context, const struct store_entry *entry)
{
    struct owner_check *check = context;
    struct partition_image row;
    struct store_key key;

    if (!store_name_parse(string_of(entry->name), &key)) {
        return true;
    }
    const struct topic_image *topic = image_topic_by_id(check->image, key.location.topic);

    if (key.kind == STORE_KIND_METADATA && key.epoch == tier_history(check->image) &&
        key.number < BACKUP_NUMBER_MAX) {
        check->newest_backup = int64_max(check->newest_backup, key.number);
    } else if (topic != NULL && topic_image_partition(topic, key.location.partition, &row) &&
               key.epoch >= row.leader_epoch && key.epoch < USED_EPOCH_MAX) {
        epochs_add(&check->epochs, &(struct used_epoch){{key.location.topic, key.location.partition}, key.epoch});
    }
    return true;
}

static enum status check_objects(struct owner_check *check, struct store *store, struct store_call *call)
{
    const struct store_name folder =
        check->takes_over
            ? store_folder_of_cluster(check->cluster_id)
            : store_folder_of_kind(&(struct store_location){.cluster = check->cluster_id}, STORE_KIND_METADATA);

    call->persists = check->takes_over;
    const enum status status = store_list(store, call, folder.text, NULL, check_visit, check);
    struct buffer listed = check->epochs;
    struct used_epoch *used = (void *)listed.data;

    /* A partition's whole copies are listed apart from its other objects. */
    check->epochs = (struct buffer){0};
    if (listed.size > 0) {
        qsort(used, listed.size / sizeof(*used), sizeof(*used), compare_partitions);
    }
    for (size_t i = 0; i < listed.size / sizeof(*used); i++) {
        epochs_add(&check->epochs, &used[i]);
    }
    buffer_deinit(&listed);
    return status;
}

/* Only deletions make room in a full store, and they need a confirmed owner. A rival must store a claim to become one,
 * so the controller that has stored the last claim need only look for another. */
static enum status check_put(struct owner_check *check, struct store *store, struct store_call *call,
                             const struct store_name *folder)
{
    const struct tier_ownership *ownership = &check->ownership;
    const enum status status = store_claim_put(store, call, folder, ownership->claim, &check->claims);

    if (status != STATUS_NO_SPACE) {
        return status;
    }
    if (ownership->role != TIER_OWNER) {
        return store_fail(call, status, "the store is full; make room for one small object, and repeat millrace store "
                                        "claim: %s", call->problem);
    }
    check->full = check->proven || ownership->request == TIER_FORCE_CLAIM;
    return check->full ? store_claims_list(store, call, folder, ownership->claim, &check->claims)
                       : store_fail(call, status, "the store is full; to let this cluster delete there, run "
                                                  "millrace store claim --force: %s", call->problem);
}

enum status owner_check_run(struct owner_check *check, struct store *store, struct store_call *call)
{
    const struct store_name folder = store_folder_of_claims(check->cluster_id, tier_history(check->image));
    const struct store_claim claim = check->ownership.claim;
    const bool stores = !check->suspect && check->ownership.role != TIER_GUEST && claim.number > 0;
    const bool unclaimed = check->ownership.role == TIER_OWNER && !check->proven && claim.number == 0;
    enum status status = check_marker(check, store, call, &folder);

    if (status == STATUS_OK && !(stores && check->fresh)) {
        status = store_claims_list(store, call, &folder, claim, &check->claims);
    }
    /* The next check repeats a put that fails. */
    if (status == STATUS_OK && check->ownership.role == TIER_GUEST) {
        (void)!store_claim_contest(store, call, &folder, claim, &check->claims);
    }
    /* Also an inherited claim: if its number were skipped, a rival with that number would go unnoticed. */
    if (status == STATUS_OK && stores && !check->claims.own && !check->claims.foreign) {
        status = check_put(check, store, call, &folder);
    }
    if (status == STATUS_OK && (check->suspect || check->takes_over || unclaimed)) {
        status = check_objects(check, store, call);
    }
    check->claims.foreign |=
        unclaimed && check->newest_backup > image_offset(check->image) + check->ownership.backup_base;
    return status;
}
