/* Converts the cells of a table to JSON, by the type of their field. */
#ifndef CLI_CSV_CELLS_H
#define CLI_CSV_CELLS_H

#include "common/base/arena.h"
#include "common/base/buffer.h"
#include "common/schema/fields.h"

struct cell_reader {
    struct arena *scratch; /* borrowed; the owner resets it */
    bool decimal_comma;    /* numbers are written like 1,5 */
    bool zone_assumed;     /* set when a time without a zone is read as UTC */
};

/* Whether a spreadsheet would take the text for a formula, once any leading apostrophes are removed. */
bool cell_resembles_formula(struct bytes text);
/* Whether Excel would drop the leading zeros of an integer, or round its last digits. */
bool cell_has_fragile_digits(struct bytes text);
/* Whether Excel would do that, or take the text for another number, a date or a time. */
bool cell_is_changed_by_excel(struct bytes text, bool decimal_comma);
/* Whether the text is apostrophes before any of these kinds of text. An export guards those with an apostrophe, and
 * puts one more before text that already looks guarded. cell_text removes one, so that any text survives both. */
bool cell_has_guard(struct bytes text);
/* The text that a cell stands for. */
struct string cell_text(struct string cell);
/* The start of the text, for a message. */
struct string cell_shortened(struct string text);
/* Whether the cell, which may be null, has no value of this type. */
bool cell_is_empty(struct string cell, const struct schema_field *field);
/* Appends the JSON of a UTF-8 cell. Returns NULL, or a constant that says what is wrong with the cell. The encoder
 * may still refuse the value. */
const char *cell_append_json(struct cell_reader *reader, struct string cell, const struct schema_field *field,
                             struct buffer *out);

/* Whether two names are equal apart from letter case, blanks, hyphens and underscores. */
bool field_names_agree(struct string a, struct string b);
/* The field with exactly this name, or else the only one whose name agrees with it, or NULL. */
const struct schema_field *field_find(const struct schema_fields *fields, struct string name);

#endif
