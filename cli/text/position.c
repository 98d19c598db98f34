/* See position.h. */
#include "cli/text/position.h"

#include "cli/text/text.h"
#include "cli/text/times.h"

#include <string.h>

/* "1700000000000", "2026-12-24T18:30", or how long ago: "1h", "-1h". */
bool moment_parse(const char *text, int64_t now_ms, int64_t *moment_ms)
{
    int64_t back;

    if (strcmp(text, "now") == 0) {
        *moment_ms = now_ms;
        return true;
    }
    if (duration_parse(text[0] == '-' ? text + 1 : text, &back)) {
        *moment_ms = now_ms > back ? now_ms - back : 0;
        return true;
    }
    return time_parse(text, moment_ms) || (integer_parse(text, moment_ms) && *moment_ms >= 0);
}

static bool word_parse(const char *text, struct position *position)
{
    if (strcmp(text, "end") == 0 || strcmp(text, "latest") == 0) {
        position->kind = POSITION_END;
        return true;
    }
    return strcmp(text, "beginning") == 0 || strcmp(text, "earliest") == 0;
}

enum status position_parse(const char *text, int64_t now_ms, struct position *position)
{
    *position = (struct position){0};
    if (word_parse(text, position)) {
        return STATUS_OK;
    }
    if ((text[0] == 's' || text[0] == 'e') && text[1] == '@') {
        position->kind = POSITION_TIME;
        position->stop = text[0] == 'e';
        return moment_parse(text + 2, now_ms, &position->value) ? STATUS_OK : STATUS_INVALID;
    }
    if (!integer_parse(text, &position->value)) {
        position->kind = POSITION_TIME;
        return moment_parse(text, now_ms, &position->value) ? STATUS_OK : STATUS_INVALID;
    }
    position->kind = text[0] == '-' ? POSITION_TAIL : POSITION_OFFSET;
    if (position->kind == POSITION_TAIL) {
        if (position->value == INT64_MIN) {
            return STATUS_INVALID;
        }
        position->value = -position->value;
    }
    return STATUS_OK;
}

bool position_resembles_seconds(const struct position *position)
{
    return position->kind == POSITION_TIME && position->value >= 1000000000 && position->value <= 9999999999;
}
