/* See jose.h. */
#include "common/oauth/jose.h"

#include "common/base/base64.h"

struct bytes jose_decode(struct string text, struct arena *arena)
{
    const size_t padded = (text.size + 3) / 4 * 4;
    char *standard = text.data != NULL ? arena_alloc(arena, padded + 1) : NULL;
    struct bytes bytes;

    if (standard == NULL) {
        return BYTES_NULL;
    }
    memset(standard, '=', padded);
    for (size_t i = 0; i < text.size; i++) {
        const char c = text.data[i];

        if (c == '+' || c == '/' || c == '=') {
            return BYTES_NULL;
        }
        standard[i] = c == '-' ? '+' : c == '_' ? '/' : c;
    }
    return base64_read((struct string){standard, padded}, arena, &bytes) == STATUS_OK ? bytes : BYTES_NULL;
}

const struct json_value *jose_object(struct bytes text, struct arena *arena)
{
    struct json_value *value;
    size_t error_at;

    if (text.data == NULL ||
        json_read((struct string){(const char *)text.data, text.size}, arena, &value, &error_at) != STATUS_OK) {
        return NULL;
    }
    return value->kind == JSON_OBJECT ? value : NULL;
}

struct string jose_string(const struct json_value *object, const char *name)
{
    const struct json_value *value = json_find(object, name);

    return value != NULL && value->kind == JSON_STRING ? value->text : STRING_NULL;
}

static bool is_string(const struct json_value *value, struct string text)
{
    return value->kind == JSON_STRING && string_equal(value->text, text);
}

bool jose_contains(const struct json_value *value, struct string text)
{
    if (value == NULL || value->kind != JSON_ARRAY) {
        return value != NULL && is_string(value, text);
    }
    for (const struct json_value *item = value->first; item != NULL; item = item->next) {
        if (is_string(item, text)) {
            return true;
        }
    }
    return false;
}
