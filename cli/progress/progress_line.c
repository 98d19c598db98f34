/* See progress_line.h. */
#include "cli/progress/progress_line.h"

#include "common/env/env.h"

#include <stdio.h>
#include <sys/ioctl.h>
#include <time.h>
#include <unistd.h>

#define PROGRESS_DELAY_NS NS_PER_SECOND
#define PROGRESS_INTERVAL_NS (250 * NS_PER_MS)

/* A process has one standard error. */
static struct {
    struct progress_sample first; /* of the present phase; has no verb before the first sample */
    uint64_t due_ns;
    size_t width; /* of the text on the terminal; 0: none is there */
} progress_line;

static uint64_t progress_clock_ns(void)
{
    struct timespec now;

    (void)clock_gettime(CLOCK_MONOTONIC, &now);
    return ((uint64_t)now.tv_sec * NS_PER_SECOND) + (uint64_t)now.tv_nsec;
}

bool progress_line_is_due(void)
{
    if (progress_line.due_ns == 0) {
        progress_line.due_ns = isatty(STDERR_FILENO) ? 1 : UINT64_MAX;
    }
    return progress_line.due_ns != UINT64_MAX && progress_clock_ns() >= progress_line.due_ns;
}

/* Blanks erase the former text on any terminal. The cursor stays at the start, so that the output of another program
 * in the pipe overwrites the line instead of following it. */
static void draw_progress(struct bytes text)
{
    struct winsize size;

    if (ioctl(STDERR_FILENO, TIOCGWINSZ, &size) == 0 && size.ws_col > 0 && text.size >= size.ws_col) {
        text.size = size.ws_col - 1U;
    }
    (void)fprintf(stderr, "\r%-*.*s\r", (int)progress_line.width, (int)text.size, (const char *)text.data);
    progress_line.width = text.size;
}

void progress_line_show(struct progress_sample sample)
{
    const bool begun = progress_line.first.verb != NULL;
    struct buffer text = {0};

    if (!progress_line_is_due()) {
        return;
    }
    sample.at_ns = progress_clock_ns();
    progress_line.due_ns = sample.at_ns + (begun ? PROGRESS_INTERVAL_NS : PROGRESS_DELAY_NS);
    if (!begun || strcmp(progress_line.first.verb, sample.verb) != 0) {
        progress_line.first = sample;
        return;
    }
    progress_text(&progress_line.first, &sample, &text);
    draw_progress(buffer_bytes(&text));
    buffer_deinit(&text);
}

void progress_line_erase(int descriptor)
{
    if (progress_line.width > 0 && isatty(descriptor)) {
        draw_progress(bytes_of("", 0));
    }
}
