/* Follows the metadata log: long polls at a controller, replay into images, snapshots when the log no longer reaches
 * back. The image survives a change of controllers: the next one is asked from where the last one ended. What is about
 * more partitions than a loop should take on in one turn is replayed by a worker.
 *
 * The first image that the handler gets is the present one. The states that a start passes on its way there would undo
 * what has happened since: a replica that was once reassigned away, and later came back, would lose its files. */
#ifndef CLUSTER_METADATA_FETCHER_H
#define CLUSTER_METADATA_FETCHER_H

#include "common/env/env.h"
#include "common/metadata/image.h"

struct controller_link_listener;
struct metadata_fetcher;

struct metadata_fetcher_handler {
    void (*image)(void *context, struct image *image); /* moved on; borrowed for the call */
    /* This controller cannot be followed now. STATUS_OK: it said so itself; else what happened to the connection. */
    void (*lost)(void *context, enum status why);
    void (*idle)(void *context);                       /* after a pause: nothing is under way any more */
};

struct metadata_fetcher *metadata_fetcher_create(struct env *env, int32_t node_id, uint32_t timeout_ms,
                                                 uint32_t partitions_at_once,
                                                 const struct metadata_fetcher_handler *handler,
                                                 void *context);
/* Must be idle. */
void metadata_fetcher_destroy(struct metadata_fetcher *feed);
/* Connects and follows; `controller` is borrowed until the next pause. If the last connection is not gone yet, it
 * starts when it is. `cluster_id` is borrowed for the feed's life. */
void metadata_fetcher_start(struct metadata_fetcher *feed, const struct controller_link_listener *controller,
                            const char *cluster_id);
/* Closes the connection. */
void metadata_fetcher_pause(struct metadata_fetcher *feed);
bool metadata_fetcher_idle(const struct metadata_fetcher *feed);
/* What was replayed so far; borrowed until the next callback. Never NULL. */
struct image *metadata_fetcher_image(struct metadata_fetcher *feed);
/* The CRC-32C of the batch that the image ends with; -1 if it is empty or ends with a snapshot. */
int64_t metadata_fetcher_checksum(const struct metadata_fetcher *feed);

#endif
