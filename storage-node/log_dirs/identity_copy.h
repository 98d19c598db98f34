/* A copy of meta.properties with a checksum, from which a start repairs that file. All functions block.
 *
 *     LOG_DIR/.millrace_identity     DIRECTORY_ID NODE_ID CLUSTER_ID CRC-32C */
#ifndef LOG_DIRS_IDENTITY_COPY_H
#define LOG_DIRS_IDENTITY_COPY_H

#include "storage-node/log/directory/log_directory.h"

/* Writes meta.properties and its copy, each unless it has these values already. A failure of the copy is ignored, so
 * that a node starts on a full disk. */
MUST_USE enum status identity_store(struct disk *disk, const char *directory, const struct log_directory_meta *meta);
/* log_directory_meta_read, but first repairs the file if it is damaged and the copy is that of this node.
 * A file that an operator has removed or given other ids is not damaged. */
MUST_USE enum status identity_load(struct disk *disk, const char *directory, int32_t node_id,
                                   struct log_directory_meta *meta);
/* Sets *id to the copy's directory id. False: there is no intact copy of this node. */
bool identity_recall_id(struct disk *disk, const char *directory, int32_t node_id, struct uuid *id);

#endif
