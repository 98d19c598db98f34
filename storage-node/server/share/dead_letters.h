/* Writes a dead letter (KIP-1191) for each record that a share-partition gives up.
 *
 * The records are stored as Archiving, then their letters are produced with acks=all, and then they are finished. A
 * crash or a timeout in between may duplicate a letter, but never loses one. While the target refuses them, the records
 * stay in the window. One batch per share-partition is under way at a time.
 *
 * The node produces as a cluster member, on behalf of the group's owner (common/metadata/dead_letter_owner.h).
 * Before it sends a batch, it checks that user's right to write and charges its quota. With or without an owner, it
 * writes only to a topic that has the configured prefix and has opted in, and never to the source topic or an internal
 * one. */
#ifndef SERVER_DEAD_LETTERS_H
#define SERVER_DEAD_LETTERS_H

#include "storage-node/server/share/share_partition.h"

struct problems;

/* Creates the shard's queue of Produce requests, and sets its limit of memory. */
void dead_letters_init(struct share_service *service);
/* Adds a problem if the ACLs keep a group's owner from writing to its dead-letter topic. */
void dead_letters_find_problems(const struct shard *shard, struct problems *problems);
/* Takes the next step, if there is one. The log must be online. */
void dead_letters_advance(struct share_partition *share);
/* Frees the batch, if there is one. Neither a worker nor the queue of requests may have it. */
void dead_letters_discard(struct share_partition *share);

#endif
