/* Reads the command line's text files, which are UTF-8. */
#ifndef CLI_TEXT_FILE_H
#define CLI_TEXT_FILE_H

#include "common/base/buffer.h"

#define TEXT_FILE_BYTES_MAX ((size_t)256 << 20)

/* Appends the whole file to `text`, without its byte-order mark. Returns 0 or an errno: EILSEQ if the file is UTF-16,
 * and EFBIG once `text` has more than `size_max` bytes. What was read before an error stays in `text`. */
MUST_USE int text_file_read_path(const char *path, size_t size_max, struct buffer *text);
/* Reads a file that an argument names, or standard input for "-", with the limit TEXT_FILE_BYTES_MAX. */
MUST_USE int text_file_read(const char *name, struct buffer *text);
/* The message for an error of these functions. Borrowed, as from strerror. */
const char *text_file_error(int error);

#endif
