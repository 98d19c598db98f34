/* Compares the input of `millrace produce` with the topic before it is sent. A check that the user lacks the rights for
 * is left out without a request, so that it leaves no denial in the audit log. */
#ifndef CLI_TOPIC_CHECKS_H
#define CLI_TOPIC_CHECKS_H

#include "cli/produce/produce.h"
#include "cli/schemas/schemas.h"

/* A bit for each operation that the user may apply to the topic, or `assumed` if no node responds. A response is kept
 * for later calls. */
uint32_t topic_rights(struct produce *produce, uint32_t assumed);
/* For input that is held back. Sets produce->message_size_max, and keeps the batches below it. False after an error
 * line if the topic is compacted and the records are not `keyed`. */
bool topic_check_settings(struct produce *produce, bool keyed);
/* Whether the topic would accept a batch of only this record, as far as its limit is known. */
bool topic_fits_record(const struct produce *produce, const struct record_draft *record);
/* For JSON values that are not encoded. False after an error line if the topic has a subject and most of its last
 * values have a schema. With `even_if_empty`, the subject is also looked up for a topic without values. May set
 * *schemas, which the caller closes after it has destroyed the session. */
bool topic_check_plain_json(struct produce *produce, bool even_if_empty, struct cli_schemas **schemas);

#endif
