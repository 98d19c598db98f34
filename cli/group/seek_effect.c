/* See seek_effect.h. */
#include "cli/group/seek_effect.h"

#include <inttypes.h>
#include <stdio.h>

#define CLAUSE_SIZE 80

void seek_effect_add(struct seek_effect *effect, const struct lag_position *position, struct reset_plan plan,
                     int64_t dropped)
{
    /* A share group has finished all before its start offset. It may have finished later records too. */
    const int64_t repeated = effect->share ? position->facts.committed - plan.offset : plan.repeated;

    effect->repeated += repeated > 0 ? repeated : 0;
    effect->dropped += dropped > 0 ? dropped : 0;
    effect->dropped_unknown |= dropped < 0;
}

const char *seek_effect_format(const struct seek_effect *effect, char text[SEEK_EFFECT_TEXT_SIZE])
{
    const char *kind = effect->share ? "unfinished" : "unread";
    char skips[CLAUSE_SIZE] = "";
    char repeats[CLAUSE_SIZE] = "";

    if (effect->dropped_unknown && effect->dropped == 0) {
        (void)snprintf(skips, sizeof(skips), "skip an unknown number of %s records", kind);
    } else if (effect->dropped > 0) {
        (void)snprintf(skips, sizeof(skips), "skip %s%" PRId64 " %s record%s",
                       effect->dropped_unknown ? "at least " : "", effect->dropped, kind,
                       effect->dropped == 1 ? "" : "s");
    } else if (effect->repeated == 0) {
        (void)snprintf(skips, sizeof(skips), "skip no %s record", kind);
    }
    if (effect->repeated > 0) {
        (void)snprintf(repeats, sizeof(repeats), "read %s%" PRId64 " record%s again", effect->share ? "at least " : "",
                       effect->repeated, effect->repeated == 1 ? "" : "s");
    }
    (void)snprintf(text, SEEK_EFFECT_TEXT_SIZE, "%s%s%s", skips, skips[0] != '\0' && repeats[0] != '\0' ? " and " : "",
                   repeats);
    return text;
}
