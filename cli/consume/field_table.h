/* The table of `consume --fields`, whose columns are the top-level fields of the values. Any record may add a column,
 * so the rows are kept until the last one has been read. A value that is not a JSON object is in the column "value",
 * and a tombstone's key is in the column "deleted_key". */
#ifndef CLI_FIELD_TABLE_H
#define CLI_FIELD_TABLE_H

#include "cli/text/format.h"

struct field_table;

/* Borrows the form. Never NULL. */
struct field_table *field_table_create(const struct csv_form *form);
/* NULL is allowed. */
void field_table_destroy(struct field_table *table);
/* The record must be decoded. False after an error line. */
bool field_table_add(struct field_table *table, const struct placed_record *placed);
/* Prints the header and all rows to standard output, or nothing if there is no row. False after an error line. */
bool field_table_print(struct field_table *table);

#endif
