/* Runs the registry's analyses in child processes, so that no schema can end or stall a node. Threads and children
 * start with the first task, and users take turns. */
#ifndef REGISTRY_HTTP_PARSERS_H
#define REGISTRY_HTTP_PARSERS_H

#include "storage-node/registry/service.h"

struct registry_analyzer *registry_parsers_create(void);
/* When the service is idle. */
void registry_parsers_destroy(struct registry_analyzer *analyzer);

#endif
