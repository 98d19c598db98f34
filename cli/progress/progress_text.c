/* See progress_text.h. */
#include "cli/progress/progress_text.h"

#include "cli/text/table.h"
#include "cli/text/times.h"

#include <inttypes.h>

/* A longer estimate means nothing, and might not fit into an integer. */
#define SECONDS_LEFT_MAX 1e9

void progress_text(const struct progress_sample *first, const struct progress_sample *last, struct buffer *out)
{
    const double seconds = (double)(last->at_ns - first->at_ns) / 1e9;
    const int64_t rate = seconds > 0 && last->count > first->count
                             ? (int64_t)((double)(last->count - first->count) / seconds)
                             : 0;
    char size[SIZE_TEXT_MAX];
    char time[DURATION_TEXT_MAX];

    if (last->unit != NULL) {
        buffer_append_format(out, "%s %" PRId64 " %s, %" PRId64 "/s", last->verb, last->count, last->unit, rate);
    } else {
        buffer_append_format(out, "%s %s", last->verb, size_format(last->count, size));
        buffer_append_format(out, ", %s/s", size_format(rate, size));
    }
    if (last->total <= 0 || last->done < 0 || last->done > last->total) {
        return;
    }
    buffer_append_format(out, ", %d%%", (int)(100 * (double)last->done / (double)last->total));
    const double left = last->done > first->done
                            ? (double)(last->total - last->done) * seconds / (double)(last->done - first->done)
                            : SECONDS_LEFT_MAX;

    if (left < SECONDS_LEFT_MAX) {
        buffer_append_format(out, ", %s left", duration_round_seconds((int64_t)left + 1, time));
    }
}
