/* Which releases may be in one cluster: this one runs beside the previous one, and no older one (decision 109). */
#ifndef RPC_RELEASE_FLOOR_H
#define RPC_RELEASE_FLOOR_H

#include "common/base/bytes.h"
#include "common/base/version.h"

#define RELEASE_FLOOR "0.8.0"
#define RELEASE_OF_DEFAULTS "0.9.0" /* the first that knows FEATURE_DEFAULTS */
#define RELEASE_FLOOR_REMEDY                                                                                           \
    "upgrade all servers to " RELEASE_FLOOR " first, or stop all servers and start them on " MILLRACE_VERSION

/* For a version as a server reports it. The empty text, of a server that reports none, is before all. */
bool release_is_before(struct string version, const char *release);

static inline bool release_is_too_old(struct string version)
{
    return release_is_before(version, RELEASE_FLOOR);
}

#endif
