/* The files that are built into the controller: the browser application and the OpenAPI document. They hold no data of
 * the cluster and need no login. Thread-safe. */
#ifndef CONSOLE_ASSETS_H
#define CONSOLE_ASSETS_H

#include "controller/console/api/request.h"

struct assets;

struct assets *assets_create(void);
void assets_destroy(struct assets *assets);
/* Whether the path is an asset's. "/" is one only for a browser; other clients get the list of monitoring pages. */
bool assets_claim(const struct http_request *request);
/* False if the path is no asset's. */
bool assets_serve(struct assets *assets, struct request *request);

#endif
