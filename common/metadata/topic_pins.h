/* Keeps a request that waits or is repeated from acting on a newer topic of the same name. The names are pinned to the
 * ids that they had at first, and the ids travel with the request in its Envelope. Pure. */
#ifndef METADATA_TOPIC_PINS_H
#define METADATA_TOPIC_PINS_H

#include "common/base/arena.h"
#include "common/base/bytes.h"
#include "common/base/uuid.h"

struct image;

/* All zero for a request that nobody has pinned. */
struct topic_pins {
    /* An id for each topic that the request names, in its order; a zero id: there was no such topic. Borrowed. */
    struct bytes ids;
    /* The offset of the metadata at the controller's first decision, from which `ids` then are. 0: they are from the
     * metadata of a node, which may have lagged. */
    int64_t offset;
    bool tracked; /* the forwarder sends the pins of a response with its next attempt */
};

/* The ids that the topics of a request body have in `image`, allocated from `arena`. Empty for an API that changes no
 * existing topic. */
struct bytes topic_pins_take(int16_t key, const void *body, const struct image *image, struct arena *arena);
/* Whether the name at `index` now belongs to another topic, with the id `present`, than when it was pinned. */
bool topic_pins_differ(struct bytes ids, size_t index, struct uuid present);
/* Whether that holds for any name of the request. Except in a deletion, a name that had no topic does not count,
 * because the node may only have lacked one that the client had just created. */
bool topic_pins_are_broken(struct bytes ids, int16_t key, const void *body, const struct image *image);

#endif
