/* See encoding.h. */
#include "common/base/encoding.h"

#include "common/base/endian.h"

bool text_skip_mark(struct bytes *text)
{
    const struct string start = {(const char *)text->data, text->size};

    if (string_starts_with(start, STRING(UTF8_MARK))) {
        *text = bytes_of(text->data + strlen(UTF8_MARK), text->size - strlen(UTF8_MARK));
    }
    return !string_starts_with(start, STRING("\xff\xfe")) && !string_starts_with(start, STRING("\xfe\xff"));
}

/* The forms are those of Unicode 15, table 3-7. */
size_t utf8_sequence(const uint8_t *at, size_t left)
{
    static const struct {
        uint8_t first_min, first_max, second_min, second_max, size;
    } forms[] = {
        {0xc2, 0xdf, 0x80, 0xbf, 2}, {0xe0, 0xe0, 0xa0, 0xbf, 3}, {0xe1, 0xec, 0x80, 0xbf, 3},
        {0xed, 0xed, 0x80, 0x9f, 3}, {0xee, 0xef, 0x80, 0xbf, 3}, {0xf0, 0xf0, 0x90, 0xbf, 4},
        {0xf1, 0xf3, 0x80, 0xbf, 4}, {0xf4, 0xf4, 0x80, 0x8f, 4},
    };

    if (at[0] < 0x80) {
        return 1;
    }
    for (size_t i = 0; i < ARRAY_COUNT(forms); i++) {
        if (at[0] < forms[i].first_min || at[0] > forms[i].first_max) {
            continue;
        }
        if (left < forms[i].size || at[1] < forms[i].second_min || at[1] > forms[i].second_max) {
            return 0;
        }
        for (size_t k = 2; k < forms[i].size; k++) {
            if ((at[k] & 0xc0) != 0x80) {
                return 0;
            }
        }
        return forms[i].size;
    }
    return 0;
}

uint32_t utf8_decode(const uint8_t *at, size_t size)
{
    uint32_t code = size > 1 ? at[0] & (0x7fU >> size) : at[0];

    for (size_t i = 1; i < size; i++) {
        code = code << 6 | (at[i] & 0x3fU);
    }
    return code;
}

size_t utf8_encode(uint32_t code, char to[4])
{
    static const uint8_t leads[] = {0, 0, 0xc0, 0xe0, 0xf0};
    const size_t size = code < 0x80 ? 1 : code < 0x800 ? 2 : code < 0x10000 ? 3 : 4;

    for (size_t i = size; i-- > 1; code >>= 6) {
        to[i] = (char)(0x80 | (code & 0x3f));
    }
    to[0] = (char)(leads[size] | code);
    return size;
}

bool utf8_valid(struct bytes text)
{
    size_t at = 0;

    while (at < text.size) {
        const size_t size = text.data[at] < 0x80 ? 1 : utf8_sequence(text.data + at, text.size - at);

        if (size == 0) {
            return false;
        }
        at += size;
    }
    return true;
}

bool utf8_is_plain_text(struct bytes bytes)
{
    const uint64_t ones = 0x0101010101010101ULL;

    for (size_t at = 0; at < bytes.size;) {
        const uint8_t c = bytes.data[at];

        /* Eight bytes at once, if none has its top bit set or is below a space. */
        if (bytes.size - at >= sizeof(uint64_t)) {
            const uint64_t word = load_u64(bytes.data + at);

            if (((word | (word - ones * ' ')) & ones * 0x80) == 0) {
                at += sizeof(word);
                continue;
            }
        }
        const size_t size = c < 0x80 ? 1 : utf8_sequence(bytes.data + at, bytes.size - at);

        if (size == 0 || (c < ' ' && c != '\t' && c != '\n' && c != '\r')) {
            return false;
        }
        at += size;
    }
    return true;
}

int utf8_control(const uint8_t *at, size_t size)
{
    if (size == 1 && (at[0] < 0x20 || at[0] == 0x7f)) {
        return at[0];
    }
    return size == 2 && at[0] == 0xc2 && at[1] < 0xa0 ? at[1] : -1;
}
