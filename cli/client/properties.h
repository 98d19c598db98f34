/* Client properties by their Kafka names, as -X gives them: which exist, how they are read. */
#ifndef CLI_PROPERTIES_H
#define CLI_PROPERTIES_H

#include "cli/client/cli.h"
#include "common/client/producer.h"

struct client_properties {
    struct producer_options producer;
    int16_t acks;              /* 0, 1, -1 */
    int32_t request_timeout_ms;
    int32_t fetch_max_wait_ms;
    int32_t fetch_min_bytes;
    int32_t fetch_max_bytes;
    int32_t partition_max_bytes; /* max.partition.fetch.bytes */
    bool read_committed;       /* isolation.level */
    bool check_crcs;
};

/* Kafka's defaults, then every -X. Properties of Kafka's clients that mean nothing to these commands are named in a
 * note. False after an error line: unknown name (with the nearest one), one that cannot be left out, or a bad value. */
bool client_properties_read(const struct cli *cli, struct client_properties *properties);
/* Sets one property. END: Kafka's clients know it, and it has no effect here. On failure *why says what is wrong and,
 * for unknown names, *nearest what may be meant. */
MUST_USE enum status client_property_set(struct client_properties *properties, const char *name, const char *value,
                                         const char **why, const char **nearest);
void client_properties_default(struct client_properties *properties);
/* Warns of names that resemble a property of the connection. Without that property, a command might use another
 * cluster, no encryption or other certificate authorities. */
void client_properties_warn_of_typos(const struct property_options *given);

#endif
