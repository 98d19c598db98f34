/* The key that `produce --key-field` makes of a record's fields. Without a schema for keys, it is the text of one
 * field. With one, it is JSON for the encoder: an object if the fields are those of the schema, else one field. */
#ifndef CLI_KEY_FIELDS_H
#define CLI_KEY_FIELDS_H

#include "common/schema/fields.h"
#include "common/schema/schema.h"

#define KEY_FIELDS_MAX 16
#define JSON_ARRAY_ADVICE "put each element on a line: jq -c '.[]' FILE | millrace produce ..."

/* Zeroed, it takes no key. All views are borrowed. */
struct key_fields {
    struct string names[KEY_FIELDS_MAX]; /* as the user gave them */
    size_t count;
    /* Set by key_fields_bind. */
    struct schema_field types[KEY_FIELDS_MAX]; /* each has a name if the key is an object */
    bool encoded;
};

/* Fits the names to the schema of the keys, which is NULL if they are not encoded. STATUS_INVALID. */
MUST_USE enum status key_fields_bind(struct key_fields *key, const struct schema_fields *schema,
                                     struct schema_problem *problem);
/* Appends what precedes the field with this index; `index` == key->count appends what ends the key. */
void key_fields_punctuate(const struct key_fields *key, size_t index, struct buffer *out);
/* Makes 12 of a number 12.0 at the end of `out`, which some programs write for the same id. */
void key_fields_drop_zero_fraction(struct buffer *out);
/* Appends the key of a JSON object, in which a name may also be a path such as customer.id. STATUS_INVALID if `text` is
 * no such object, or has no value for a field. */
MUST_USE enum status key_fields_read_json(const struct key_fields *key, struct string text, struct arena *scratch,
                                          struct buffer *out, struct schema_problem *problem);

#endif
