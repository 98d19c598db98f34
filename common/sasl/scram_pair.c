/* See scram_pair.h. */
#include "common/sasl/scram_pair.h"

bool scram_pair_matches(struct bytes salt, int32_t iterations)
{
    if (salt.size != SCRAM_PAIR_SALT_SIZE || iterations != SCRAM_PAIR_ITERATIONS) {
        return false;
    }
    /* The salts of Kafka's Java client are text, and some have this size. */
    for (size_t i = 0; i < salt.size; i++) {
        if (salt.data[i] < ' ' || salt.data[i] > '~') {
            return true;
        }
    }
    return false;
}
