/* See owned_string.h. */
#include "storage-node/coordinator/runtime/owned_string.h"

#include "common/base/memory.h"

struct string own_string(struct string text)
{
    return text.data != NULL ? (struct string){memory_copy_text(text.data, text.size), text.size} : STRING_NULL;
}

void free_string(struct string text)
{
    memory_free((char *)(uintptr_t)text.data);
}

bool set_string(struct string *text, struct string value)
{
    const struct string before = *text;

    if (string_equal(before, value)) {
        return false;
    }
    *text = own_string(value);
    free_string(before);
    return true;
}
