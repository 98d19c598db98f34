/* Requests that are answered, or prepared, from the metadata alone. What is about few things is done at once; what is
 * about thousands leaves the loop, which serves others meanwhile. */
#ifndef RPC_IMAGE_REQUEST_H
#define RPC_IMAGE_REQUEST_H

#include "common/base/threshold.h"
#include "common/metadata/image.h"
#include "common/rpc/server/server.h"

/* A request about no more things than this is done at once: about a tenth of a millisecond. */
#define RPC_LOOK_AT_ONCE THRESHOLD("rpc.look_at_once", 256, 0, 4)

/* Calls `look` with the image as it is now: here and now if the request is about few `things` (topics, partitions,
 * settings), else on a worker. `look` ends with rpc_request_complete, or with rpc_request_run_on for what is to be done
 * on the request's own loop; beside the image it sees only what the request carries and what nobody changes, which
 * excludes the loop's clock. `image` is borrowed for `look`: an answer that shows parts of it holds it on its own. On
 * the request's own loop. */
void rpc_request_look(struct rpc_request *request, const struct image *image, size_t things,
                      void (*look)(struct rpc_request *request, const struct image *image));

#endif
