/* See release_floor.h. */
#include "common/rpc/release_floor.h"

#include <stdio.h>
#include <string.h>

bool release_is_too_old(struct string version)
{
    char text[32];

    (void)snprintf(text, sizeof(text), "%.*s", STRING_ARGS(version));
    return strverscmp(text, RELEASE_FLOOR) < 0;
}
