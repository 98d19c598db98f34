/* See threshold.h. */
#include "common/base/threshold.h"

int64_t (*threshold_source)(const char *name, int64_t usual, int64_t least, int64_t most);
