/* The options of `millrace produce` that make records of fields: --csv and --key-field. */
#ifndef CLI_RECORD_FIELDS_H
#define CLI_RECORD_FIELDS_H

#include "cli/produce/record_encoder.h"

/* Starts zeroed, and must not move. */
struct record_fields {
    struct csv_options csv;
    struct key_fields key;
    struct schema_fields schemas[RECORD_PARTS];
};

/* Reads the options, and points `input` to what they ask for. False after an error line. */
bool record_fields_take(struct record_fields *fields, const struct cli *cli, struct produce_input_options *input);
/* Takes the fields' types from the schemas of the open encoder, into `arena`, which must have no limit. False after an
 * error line. */
bool record_fields_bind(struct record_fields *fields, const struct produce_input_options *input,
                        const struct record_encoder *encoder, struct arena *arena);

#endif
