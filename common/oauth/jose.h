/* The encodings that JSON Web Tokens and JSON Web Keys share (RFC 7515). */
#ifndef OAUTH_JOSE_H
#define OAUTH_JOSE_H

#include "common/json/json.h"

/* Decodes base64url without padding into `arena`. Null if `text` is null or malformed, or if the arena is full. */
struct bytes jose_decode(struct string text, struct arena *arena);
/* The JSON object that fills `text`, in `arena`. NULL for null, for any other text, or if the arena is full. */
const struct json_value *jose_object(struct bytes text, struct arena *arena);
/* The value of a member of `object`; null if it is missing or not a string. */
struct string jose_string(const struct json_value *object, const char *name);
/* Whether `value` is the string `text` or an array that contains it. `value` may be NULL. */
bool jose_contains(const struct json_value *value, struct string text);

#endif
