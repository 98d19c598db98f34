/* Fails one kind of the requests that a mirror's nodes send for a link, to either site, while all others succeed. Such
 * a request arrives after its sender has given up, loses its response, is slow, or times out. */
#ifndef SIM_REQUEST_FAULTS_H
#define SIM_REQUEST_FAULTS_H

#include "tests/sim/mirror/pair.h"

struct request_faults {
    struct pair *pair;
    unsigned site; /* of the mirror */
    const struct request_kind *kind;
    int32_t fault;
    int32_t one_in; /* of the requests of that kind */
    uint64_t until_ns;
};

/* Draws the kind and the fault, which last for some seconds, and becomes the world's tap. With `comparing`, the kind is
 * one that a check of promoted topics sends. `faults` must last as long as the world. */
void request_faults_begin(struct request_faults *faults, struct pair *pair, bool comparing);

#endif
