/* See former_watch.h. */
#include "controller/store/former_watch.h"

#include "common/base/crc32c.h"
#include "common/env/env.h"
#include "common/metadata/restore.h"
#include "common/store/name.h"
#include "controller/store/owner.h"

#include <stdio.h>

bool former_watch_is_due(const struct image *image)
{
    return image_old_cluster_is_declared_gone(image) != image_old_cluster_was_found(image, RESTORE_FOUND_STOPPED);
}

static bool watch_visit(void *context, const struct store_entry *entry)
{
    struct former_watch *watch = context;

    watch->listed += (uint64_t)crc32c(entry->name, strlen(entry->name)) + 1;
    return true;
}

enum status former_watch_list(struct former_watch *watch, const struct image *image, struct store *store,
                              struct store_call *call)
{
    char folder[2 * STORE_NAME_MAX];
    enum status status = STATUS_OK;

    watch->listed = 0;
    for (size_t i = 0; status == STATUS_OK && !uuid_is_zero(image_former_cluster_at(image, i)); i++) {
        /* Of every history, because the backups of all are erased. */
        (void)snprintf(folder, sizeof(folder), "%scluster/claim/",
                       store_folder_of_cluster(image_former_cluster_at(image, i)).text);
        status = store_list(store, call, folder, NULL, watch_visit, watch);
    }
    return status;
}

static void watch_conclude(struct former_watch *watch, const struct decision *decision, struct string found)
{
    decision_set_config(decision, CONFIG_BROKER, STRING(RESTORE_RESOURCE), STRING(RESTORE_FOUND), found);
    *watch = (struct former_watch){0};
}

void former_watch_decide(struct former_watch *watch, const struct decision *decision, uint64_t began_ns,
                         uint64_t ended_ns)
{
    if (watch->first_ns == 0) {
        watch->first = watch->listed;
        watch->first_ns = ended_ns;
    }
    if (!image_old_cluster_is_declared_gone(decision->image)) {
        watch_conclude(watch, decision, STRING_NULL);
    } else if (watch->listed != watch->first) {
        decision_set_config(decision, CONFIG_BROKER, STRING(""), STRING(RESTORE_GONE_KEY), STRING_NULL);
        watch_conclude(watch, decision, STRING(RESTORE_FOUND_RUNNING));
    } else if (watch->listed == 0 || began_ns >= watch->first_ns + OWNER_SILENCE_NS(OWNER_PERIOD_MAX_NS)) {
        watch_conclude(watch, decision, STRING(RESTORE_FOUND_STOPPED));
    }
}
