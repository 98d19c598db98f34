/* The one line of a terminal's standard error on which a command shows its progress. Nothing is shown elsewhere, nor
 * for work that takes less than a second. Messages and results erase the line before they are printed. */
#ifndef CLI_PROGRESS_LINE_H
#define CLI_PROGRESS_LINE_H

#include "cli/progress/progress_text.h"

/* Whether progress_line_show would use a sample now. For callers whose sample is costly. */
bool progress_line_is_due(void);
/* Call it often. It sets sample.at_ns itself. */
void progress_line_show(struct progress_sample sample);
/* Call it before writing to `descriptor`, which may be the same terminal. */
void progress_line_erase(int descriptor);

#endif
