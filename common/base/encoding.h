/* UTF-8, which is the encoding of all text files and of all output. No other encoding is detected or converted. */
#ifndef BASE_ENCODING_H
#define BASE_ENCODING_H

#include "common/base/buffer.h"

#define UTF8_MARK "\xef\xbb\xbf"
/* What to report when text_skip_mark fails. */
#define TEXT_IS_UTF16 "the text is UTF-16; save it as UTF-8"

/* Every reader of a text file calls this on the file's first bytes. Advances *text past a UTF-8 byte-order mark.
 * Returns false, and leaves *text unchanged, if it begins with a byte-order mark of UTF-16. */
MUST_USE bool text_skip_mark(struct bytes *text);

/* Length of the well-formed UTF-8 sequence at `at`, 0 if there is none. `left` is at least 1. */
size_t utf8_sequence(const uint8_t *at, size_t left);
/* True if `text` is well-formed UTF-8. */
bool utf8_valid(struct bytes text);
/* True if `bytes` is UTF-8 without characters below the space, other than tabs and line ends. */
bool utf8_is_plain_text(struct bytes bytes);
/* The control character that a sequence of `size` bytes is; -1 if it is none. */
int utf8_control(const uint8_t *at, size_t size);
/* The code point of a well-formed sequence of `size` bytes. */
uint32_t utf8_decode(const uint8_t *at, size_t size);
/* Writes a code point (below 0x110000) as UTF-8; returns how many bytes. */
size_t utf8_encode(uint32_t code, char to[4]);

#endif
