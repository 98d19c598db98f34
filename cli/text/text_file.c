/* See text_file.h. */
#include "cli/text/text_file.h"

#include "common/base/encoding.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

static int read_stream(FILE *file, size_t size_max, struct buffer *text)
{
    uint8_t piece[65536];

    for (bool first = true; feof(file) == 0; first = false) {
        struct bytes bytes = bytes_of(piece, fread(piece, 1, sizeof(piece), file));

        if (ferror(file) != 0) {
            return errno;
        }
        if (first && !text_skip_mark(&bytes)) {
            return EILSEQ;
        }
        buffer_append(text, bytes.data, bytes.size);
        if (text->size > size_max) {
            return EFBIG;
        }
    }
    return 0;
}

int text_file_read_path(const char *path, size_t size_max, struct buffer *text)
{
    FILE *file = fopen(path, "re");

    if (file == NULL) {
        return errno;
    }
    const int error = read_stream(file, size_max, text);

    (void)fclose(file);
    return error;
}

int text_file_read(const char *name, struct buffer *text)
{
    return strcmp(name, "-") == 0 ? read_stream(stdin, TEXT_FILE_BYTES_MAX, text)
                                  : text_file_read_path(name, TEXT_FILE_BYTES_MAX, text);
}

const char *text_file_error(int error)
{
    return error == EILSEQ ? TEXT_IS_UTF16 : strerror(error);
}
