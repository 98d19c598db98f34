/* See former_watch.h. */
#include "controller/store/former_watch.h"

#include "common/base/crc32c.h"
#include "common/env/env.h"
#include "common/metadata/restore.h"
#include "common/store/name.h"
#include "controller/store/owner.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

static struct string watch_recorded(const struct image *image)
{
    return image_config(image, CONFIG_BROKER, STRING(RESTORE_RESOURCE), STRING(RESTORE_FOUND));
}

bool former_watch_is_due(const struct image *image)
{
    return image_old_cluster_is_declared_gone(image)
               ? !image_old_cluster_was_found(image, RESTORE_FOUND_STOPPED)
               : watch_recorded(image).data != NULL && !image_old_cluster_was_found(image, RESTORE_FOUND_RUNNING);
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
        const struct store_location former = {.cluster = image_former_cluster_at(image, i)};

        /* Of every history, because the backups of all are erased. */
        (void)snprintf(folder, sizeof(folder), "%scluster/claim/", store_folder_of_cluster(former.cluster).text);
        status = store_list(store, call, folder, NULL, watch_visit, watch);
        if (status == STATUS_OK) {
            status = store_list(store, call, store_folder_of_kind(&former, STORE_KIND_METADATA).text, NULL, watch_visit,
                                watch);
        }
    }
    return status;
}

static void watch_record(const struct decision *decision, struct string found)
{
    decision_set_config(decision, CONFIG_BROKER, STRING(RESTORE_RESOURCE), STRING(RESTORE_FOUND), found);
}

void former_watch_decide(struct former_watch *watch, const struct decision *decision, uint64_t began_ns,
                         uint64_t ended_ns)
{
    const struct string recorded = watch_recorded(decision->image);
    char *hash;
    const int64_t since_ms =
        strtoll(recorded.size > 0 ? arena_format(decision->arena, "%.*s", STRING_ARGS(recorded)).data : "", &hash, 10);

    if (watch->first_ns == 0 || since_ms == 0) {
        watch->first_ns = ended_ns;
    }
    const bool silent = began_ns >= watch->first_ns + OWNER_SILENCE_NS(OWNER_PERIOD_MAX_NS);

    if (!image_old_cluster_is_declared_gone(decision->image)) {
        watch_record(decision, STRING_NULL);
    } else if (since_ms != 0 && watch->listed != strtoull(hash, NULL, 10)) {
        decision_set_config(decision, CONFIG_BROKER, STRING(""), STRING(RESTORE_GONE_KEY), STRING_NULL);
        watch_record(decision, STRING(RESTORE_FOUND_RUNNING));
    } else if (watch->listed == 0 || (silent && store_grace_has_passed(decision, since_ms))) {
        watch_record(decision, STRING(RESTORE_FOUND_STOPPED));
    } else if (since_ms == 0) {
        watch_record(decision, arena_format(decision->arena, "%" PRId64 " %" PRIu64, decision->now_ms, watch->listed));
    }
}
