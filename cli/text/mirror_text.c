/* See mirror_text.h. */
#include "cli/text/mirror_text.h"

#include "cli/text/times.h"

#include <inttypes.h>

const char *mirror_verdict_text(enum mirror_verdict verdict)
{
    if (verdict == MIRROR_VERDICT_CAUGHT_UP) {
        return "caught up";
    }
    return verdict == MIRROR_VERDICT_CATCHING_UP ? "catching up" : mirror_verdict_name(verdict);
}

void mirror_append_summary(struct buffer *out, const struct mirror_link_view *link)
{
    const struct mirror_figures *figures = &link->figures;
    const int32_t percent = mirror_progress_percent(figures);
    const int64_t seconds = mirror_seconds_left(figures);
    char time[DURATION_TEXT_MAX];

    buffer_append_format(out, "%.*s: %s, %d partition%s", STRING_ARGS(link->stored->name),
                         mirror_verdict_text(figures->verdict), figures->partitions, plural_s(figures->partitions));
    if (figures->partitions == 0 || figures->verdict == MIRROR_VERDICT_PROMOTED ||
        figures->verdict == MIRROR_VERDICT_DELETED || figures->verdict == MIRROR_VERDICT_STRANDED) {
        return;
    }
    if (figures->lag_records < 0) {
        buffer_append_format(out, ", lag unknown");
        if (figures->lag_ms > 0) {
            buffer_append_format(out, ", %s behind", duration_round(figures->lag_ms, time));
        }
        return;
    }
    buffer_append_format(out, ", lag %" PRId64 " record%s", figures->lag_records, plural_s(figures->lag_records));
    if (figures->lag_ms > 0) {
        buffer_append_format(out, " and %s", duration_round(figures->lag_ms, time));
    }
    if (figures->verdict == MIRROR_VERDICT_CATCHING_UP && percent >= 0) {
        buffer_append_format(out, ", %d%% mirrored", percent);
    }
    if (figures->verdict == MIRROR_VERDICT_CATCHING_UP && seconds >= 0) {
        buffer_append_format(out, ", about %s left", duration_round_seconds(seconds, time));
    }
}
