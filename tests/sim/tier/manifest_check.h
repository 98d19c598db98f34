/* A7 of archive.h: derives what a manifest and its pointer must say from the uploaded batches.
 * Each function returns the name of a field that differs, or NULL. */
#ifndef SIM_MANIFEST_CHECK_H
#define SIM_MANIFEST_CHECK_H

#include "common/store/manifest.h"
#include "common/tier/tier.h"
#include "tests/sim/tier/archive.h"

/* `batches` are those of the entry's data object. No clock has shown a time after `latest_ms`. */
const char *manifest_check_object(const struct object_entry *entry, struct bytes batches, int64_t latest_ms);
const char *manifest_check_page(const struct object_entry *entry, const struct object_list *page);
/* `log` has the manifest's batches and names already. */
const char *manifest_check(const struct manifest *manifest, const struct archive_log *log, int64_t latest_ms);
const char *manifest_check_pointer(const struct tier_pointer *pointer, const struct manifest *manifest,
                                   const struct archive_log *log);

#endif
