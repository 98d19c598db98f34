/* Whether a node's metadata came from this quorum's log. A node that outlives the controllers' volumes, or their
 * restore from a backup, has replayed batches that the present log never had. It must not continue from the same offset
 * of a different history, so it sends the offset and the checksum of its last batch with each registration. */
#include "controller/api/api.h"

#include "wire/broker_registration.h"

bool api_node_history_differs(struct machine *machine, const struct broker_registration_request *request)
{
    struct metadata_block *block;
    struct batch_header header;
    struct bytes batch;
    bool differs;

    /* Nodes only ever read committed batches, and the active controller has applied all of those. */
    if (request->metadata_offset > image_offset(machine->image)) {
        return true;
    }
    if (request->metadata_checksum < 0) {
        return false;
    }
    batch = metadata_log_read(&machine->log, request->metadata_offset, 0, &block);
    if (batch.data == NULL) {
        return false; /* too old to compare: the node gets a snapshot, and deletes nothing without proof */
    }
    differs = batch_header_read(batch, &header) == STATUS_OK &&
              (batch_last_offset(&header) != request->metadata_offset || header.crc != request->metadata_checksum);
    metadata_block_unref(block);
    return differs;
}
