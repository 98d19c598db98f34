/* Remembers when the process last ran out of file descriptors. All threads share the limit, and any may call these. */
#ifndef RUNTIME_DESCRIPTORS_H
#define RUNTIME_DESCRIPTORS_H

#include <stdbool.h>

/* Takes the errno of a call that failed to open a file or socket. Ignores other causes, and leaves errno as it is. */
void descriptors_note_error(int error);
/* Whether such a call found no free descriptor within the last minute. A server without descriptors accepts no
 * connection, so it can only be asked afterwards. */
bool descriptors_ran_out(void);

#endif
