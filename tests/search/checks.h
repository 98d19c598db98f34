/* What must hold in every state of the model. Each check returns NULL, or a static text that says what is wrong. */
#ifndef SEARCH_CHECKS_H
#define SEARCH_CHECKS_H

#include "tests/search/model.h"

/* Committed records stay. Call it after each step: it also adds what the leader has committed to the model. */
const char *check_records(struct model *model);
/* If nothing fails from here on and no node returns, two running replicas come to serve clients, unless both were left
 * behind. If neither was, no timeout has to expire for that. */
const char *check_service(const struct model *model);

#endif
