/* Text as editors, Windows and spreadsheets save it: a byte-order mark in front, and perhaps UTF-16 behind it. The
 * decoder gives UTF-8 without the mark, however the bytes are cut; what is neither passes through as it is. UTF-16
 * without a mark is known by its first two characters, if both are ASCII: no other text has a zero beside each. */
#ifndef BASE_ENCODING_H
#define BASE_ENCODING_H

#include "common/base/buffer.h"

enum encoding { ENCODING_PLAIN, ENCODING_UTF16_LE, ENCODING_UTF16_BE };

struct text_decoder {
    enum encoding encoding; /* of no meaning until `begun` */
    bool begun;             /* the first bytes have told the encoding */
    uint8_t held[4];        /* of them, or of a character: what came while the rest did not */
    size_t held_size;
};

void text_decoder_init(struct text_decoder *decoder);
/* Appends to `out` what `bytes` say. Half a surrogate pair becomes U+FFFD. */
void text_decoder_add(struct text_decoder *decoder, struct bytes bytes, struct buffer *out);
/* No more bytes will come: what is held counts as it is. */
void text_decoder_end(struct text_decoder *decoder, struct buffer *out);

/* Length of the well-formed UTF-8 sequence at `at`, 0 if there is none. `left` is at least 1. */
size_t utf8_sequence(const uint8_t *at, size_t left);
/* True if `text` is well-formed UTF-8. */
bool utf8_valid(struct bytes text);
/* The control character that a sequence of `size` bytes is; -1 if it is none. */
int utf8_control(const uint8_t *at, size_t size);
/* Writes a code point (below 0x110000) as UTF-8; returns how many bytes. */
size_t utf8_encode(uint32_t code, char to[4]);

#endif
