/* The settings that delete records have one value for the cluster, so that no single node's file can empty a partition
 * (decision 13). Each node reports what its file sets, and the active controller records the value that keeps the most.
 * A node whose file lacks the setting counts with the default. Pure. */
#ifndef CONFIG_AGREED_RETENTION_H
#define CONFIG_AGREED_RETENTION_H

#include "common/config/cluster/topic_config.h"

/* Whether this is one of the topic configs concerned. Its value is reported under the key of its first synonym. */
bool retention_is_agreed(const struct topic_config_definition *definition);
/* The topic config that is reported under the server setting `key`; NULL if it is not one of them. */
const struct topic_config_definition *retention_reported_as(const char *key);

/* Whether a registered node has reported its retention. */
bool retention_has_reports(const struct image *image);
/* The value for the active controller to record; null if no reporting node's file has the setting. It is static or
 * borrowed from the image. */
struct string retention_agree(const struct image *image, const struct topic_config_definition *definition);

/* The value in effect for topics that have none of their own and no dynamic default; null: the default. `own` is what
 * the file of the asking node sets, or null. That counts only where it keeps more, because the node's report may not
 * have been recorded yet. The result is static, `own`, or borrowed from the image. */
struct string retention_in_effect(const struct image *image, const struct topic_config_definition *definition,
                                  struct string own);

#endif
