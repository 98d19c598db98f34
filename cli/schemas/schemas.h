/* The codec of a command, with the source that its options name: the registry of --registry or schema.registry.url,
 * or else the cluster's own registry, or else the topic _schemas. The codec may block, and may run the session's loop
 * (schemas_topic.h). */
#ifndef CLI_SCHEMAS_H
#define CLI_SCHEMAS_H

#include "cli/schemas/cluster_registry.h"
#include "cli/schemas/schemas_topic.h"
#include "common/schema/codec/codec.h"

struct cli_schemas {
    struct codec *codec;
    struct schema_source *source;
    /* Private. */
    struct schema_source *registry;
    struct schema_source cluster; /* asks the next two */
    struct cluster_registry own;
    struct schemas_topic topic;
    struct arena found;      /* has the last definition from `own` */
    enum status own_status;  /* of the last lookup there */
    struct schema_problem own_problem;
    uint64_t forgotten_ns;
};

/* Opens the registry at `url` with the credentials among the command's properties, for registry_close. With NULL it is
 * that of schema.registry.url, if any. False after an error line. */
bool cli_registry_open(const struct cli *cli, const char *url, uint32_t timeout_ms, struct schema_source **registry);

/* Asks no server yet. `given` has RECORD_PARTS entries and is borrowed for the call, or is NULL. Returns NULL after an
 * error line if the URL or a given schema is invalid. */
struct cli_schemas *cli_schemas_open(struct session *session, const struct given_schema *given);
/* NULL is allowed. The session may have been destroyed. */
void cli_schemas_close(struct cli_schemas *schemas);
/* Call it when new records have arrived: they may name schemas that were registered since the last lookup. Schemas that
 * were missing are asked for again only twice a minute. Ends the life of the codec's results. */
void cli_schemas_expire(struct cli_schemas *schemas);
/* Prints the line below an error about a missing schema: where else schemas can come from. */
void cli_schemas_hint(const struct cli_schemas *schemas);

#endif
