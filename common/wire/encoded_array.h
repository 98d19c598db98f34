/* Array elements that were encoded earlier, for a field with the attribute `reusable` (schema/README.md). */
#ifndef WIRE_ENCODED_ARRAY_H
#define WIRE_ENCODED_ARRAY_H

#include "common/wire/writer.h"

struct encoded_array {
    int32_t count;       /* of elements */
    int16_t error;       /* the first error code in them, as in struct writer */
    struct bytes *parts; /* the elements in the message's version, one after another */
    size_t part_count;
};

/* Writes the count and the elements. A part of at least WRITER_SPLICE_MIN bytes is borrowed until the output is
 * sent. */
void write_encoded_array(struct writer *writer, const struct encoded_array *array, bool flexible);

#endif
