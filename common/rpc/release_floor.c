/* See release_floor.h. */
#include "common/rpc/release_floor.h"

#include <stdio.h>
#include <string.h>

bool release_is_before(struct string version, const char *release)
{
    char text[32];

    (void)snprintf(text, sizeof(text), "%.*s", STRING_ARGS(version));
    return strverscmp(text, release) < 0;
}
