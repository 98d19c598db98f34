/* The top-level fields of a schema, reduced to what is needed to turn the text of a table's cell into their JSON. */
#ifndef SCHEMA_FIELDS_H
#define SCHEMA_FIELDS_H

#include "common/base/bytes.h"

enum schema_field_kind {
    SCHEMA_FIELD_ANY,    /* several kinds fit */
    SCHEMA_FIELD_STRING, /* any text, which may be empty */
    SCHEMA_FIELD_WORD,   /* text of a certain form, such as a symbol or a UUID */
    SCHEMA_FIELD_NUMBER,
    SCHEMA_FIELD_BOOLEAN,
    SCHEMA_FIELD_DATE,
    SCHEMA_FIELD_LOCAL_TIME, /* a date and a time without a zone */
    SCHEMA_FIELD_INSTANT,
    SCHEMA_FIELD_NESTED, /* an array or an object */
};

struct schema_field {
    struct string name; /* null for the only field of a schema that is not a record: it stands for the whole value */
    enum schema_field_kind kind;
    bool nullable;
    bool omissible; /* it has no value if it is left out, although it cannot be null */
    bool whole;     /* its numbers are integers */
    unsigned kinds; /* for SCHEMA_FIELD_ANY: a bit for each kind that fits; 0 if they are not known */
};

struct schema_fields {
    const struct schema_field *items;
    size_t count;
    bool open; /* the schema may accept other fields too */
};

static inline bool schema_fields_are_named(const struct schema_fields *fields)
{
    return fields->count != 1 || fields->items[0].name.data != NULL;
}

#endif
