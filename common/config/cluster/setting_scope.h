/* Which of a node's dynamic settings can be set for that node alone. */
#ifndef CONFIG_SETTING_SCOPE_H
#define CONFIG_SETTING_SCOPE_H

#include "common/metadata/image.h"

/* Whether the key can be set only for the whole cluster. The controllers refuse it for one node. */
bool setting_is_cluster_wide(const struct image *image, struct string key);

#endif
