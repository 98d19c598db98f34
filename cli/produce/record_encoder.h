/* Encodes the JSON keys and values of `millrace produce` with registered schemas: those that the options name, or else
 * those that a line of `consume --decode --json` names. */
#ifndef CLI_RECORD_ENCODER_H
#define CLI_RECORD_ENCODER_H

#include "cli/schemas/schemas.h"
#include "cli/text/produce_input.h"

struct record_encoder {
    struct cli_schemas *schemas; /* NULL: neither the options nor the input can name a schema */
    struct produce_schema chosen[RECORD_PARTS];
    struct buffer subject; /* TOPIC-value */
    struct buffer key_subject;
    struct buffer headers; /* of struct record_header, for the last record */
    bool ignore_rules;
};

/* Takes the options of the session's command, and checks that their schemas exist. Returns EXIT_DONE, or another exit
 * code after an error line. record_encoder_close must follow in any case. */
int record_encoder_open(struct record_encoder *encoder, struct session *session);
void record_encoder_close(struct record_encoder *encoder);
/* Replaces the key, the value and the schema headers of record->draft with views that live until the next call. May run
 * the session's loop. */
MUST_USE enum status record_encoder_apply(struct record_encoder *encoder, struct produce_record *record,
                                          struct schema_problem *problem);

#endif
