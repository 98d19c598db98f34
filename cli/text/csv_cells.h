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

/* Whether a spreadsheet would take the text for a formula, once any leading apostrophes are removed. An export puts one
 * more apostrophe before such text, and cell_text removes one, so that any text survives both. */
bool cell_resembles_formula(struct bytes text);
/* The text that a cell stands for. */
struct string cell_text(struct string cell);
/* Whether the cell, which may be null, has no value of this type. */
bool cell_is_empty(struct string cell, const struct schema_field *field);
/* Appends the JSON of a UTF-8 cell. Text that does not fit the field becomes a string, which the encoder then refuses
 * with the field's type. Returns NULL, or a constant that says what is wrong with the cell. */
const char *cell_append_json(struct cell_reader *reader, struct string cell, const struct schema_field *field,
                             struct buffer *out);

/* Whether two names are equal apart from letter case, blanks, hyphens and underscores. */
bool field_names_agree(struct string a, struct string b);
/* The field with exactly this name, or else the only one whose name agrees with it, or NULL. */
const struct schema_field *field_find(const struct schema_fields *fields, struct string name);

#endif
