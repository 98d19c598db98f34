/* What a storage node does as the coordinator of transactions. Names, ranges and defaults are Kafka's. */
#include "common/config/node_config.h"

#include "common/base/attributes.h"

#define NONE CONFIG_FLAG_NONE
#define PLAIN CONFIG_UNIT_NONE
#define BYTES CONFIG_UNIT_BYTES
#define MS CONFIG_UNIT_MS

static const struct config_definition rows[] = {
    CONFIG_INT32("transaction.max.timeout.ms", MS, NONE, "900000", 1, INT32_MAX,
                 "The longest time that a producer may ask for before his transaction is aborted."),
    CONFIG_INT64("transactional.id.expiration.ms", MS, NONE, "604800000", 1, INT64_MAX / 1000000,
                 "How long a transactional id is remembered that nobody uses."),
    CONFIG_INT32("transaction.state.log.num.partitions", PLAIN, NONE, "50", 1, 100000,
                 "Partitions of __transaction_state when it is made, which is when the first transactional producer "
                 "comes."),
    CONFIG_INT16("transaction.state.log.replication.factor", NONE, "3", 1, 32,
                 "Replicas of __transaction_state; with fewer nodes it grows as nodes join."),
    CONFIG_INT32("transaction.state.log.min.isr", PLAIN, NONE, "2", 1, 32,
                 "min.insync.replicas of __transaction_state; no more than it has replicas."),
    CONFIG_INT32("transaction.state.log.segment.bytes", BYTES, NONE, "104857600", 1, INT32_MAX,
                 "Size at which a segment of __transaction_state is closed."),
};

const struct config_table transaction_keys = {rows, ARRAY_COUNT(rows)};
