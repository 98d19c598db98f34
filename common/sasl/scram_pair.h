/* `millrace user create` and the console store one password for both SCRAM mechanisms. A server sees no passwords, so
 * it recognizes such a pair of credentials by their salts and iterations (decision 112). Pure. */
#ifndef SASL_SCRAM_PAIR_H
#define SASL_SCRAM_PAIR_H

#include "common/sasl/scram.h"

/* Each credential of a pair has its own salt of so many random bytes. Stored users depend on both values. */
#define SCRAM_PAIR_SALT_SIZE 24
#define SCRAM_PAIR_ITERATIONS 4096

/* Whether a credential has the form of one half of a pair. */
bool scram_pair_matches(struct bytes salt, int32_t iterations);

#endif
