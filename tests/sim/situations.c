/* See situations.h. */
#include "tests/sim/situations.h"

#include "common/base/assert.h"

#include <stdio.h>
#include <string.h>

static const char *listed[TALLIES_MAX];
static size_t listed_count;

void situations_declare(const char *const *names)
{
    for (; *names != NULL; names++) {
        ASSERT(listed_count < TALLIES_MAX && strlen(*names) < TALLY_NAME_SIZE);
        listed[listed_count++] = *names;
    }
}

bool situations_report(const struct tally *tally)
{
    size_t missing = 0;

    for (size_t i = 0; i < listed_count; i++) {
        if (tally_count(tally, listed[i]) == 0) {
            printf("never reached: %s\n", listed[i]);
            missing++;
        }
    }
    printf("%zu of %zu listed situations were reached\n", listed_count - missing, listed_count);
    return missing == 0;
}
