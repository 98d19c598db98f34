/* The defaults that depend on the cluster: on its nodes, on its store, and on FEATURE_DEFAULTS (decision 107). */
#ifndef CONFIG_SAFE_DEFAULTS_H
#define CONFIG_SAFE_DEFAULTS_H

#include "common/config/config.h"
#include "common/metadata/image.h"

/* The replication factor of a new topic whose creator names none. `config` is the server's own file. */
int16_t default_replication_factor(const struct image *image, const struct config *config);
/* Whether a server's file sets default.replication.factor. */
bool default_replication_is_set(const struct image *image, const struct config *config);
/* Whether the factor follows the number of nodes instead. */
bool default_replication_follows_nodes(const struct image *image, const struct config *config);

/* The default of a server setting or topic config in this cluster: static text, or else `standard`, which is the one in
 * the key's table. For min.insync.replicas it is that of a topic with `replicas` replicas, or of a new topic if
 * `replicas` is 0. `config` may be NULL. */
struct string cluster_default(const struct image *image, const struct config *config, const char *key, int32_t replicas,
                              struct string standard);

#endif
