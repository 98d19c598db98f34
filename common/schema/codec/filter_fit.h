/* Whether a filter fits the records that it has tested. For callers that act on its result, and so cannot leave it to
 * the user to notice that a misspelt field or a wrong type has selected everything or nothing. */
#ifndef SCHEMA_FILTER_FIT_H
#define SCHEMA_FILTER_FIT_H

#include "common/schema/codec/filter.h"

/* Both return a field as it was written, which lives as long as the filter; null if there is none, or `filter` is
 * NULL. The first has had a value of a type that its comparison does not apply to. No record has had the second;
 * with `compared`, it counts only if its comparison has been tried. */
struct string filter_incomparable_field(const struct filter *filter);
struct string filter_unseen_field(const struct filter *filter, bool compared);

#endif
