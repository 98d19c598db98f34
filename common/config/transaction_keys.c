/* What a storage node does as the coordinator of transactions. Names, ranges and defaults are Kafka's. */
#include "common/config/node_config.h"

#include "common/base/attributes.h"

#define NONE CONFIG_FLAG_NONE
#define PLAIN CONFIG_UNIT_NONE
#define BYTES CONFIG_UNIT_BYTES
#define MS CONFIG_UNIT_MS

static const struct config_definition rows[] = {
    CONFIG_INT32("transaction.max.timeout.ms", MS, NONE, "900000", 1, INT32_MAX,
                 "Maximum transaction timeout that a producer may request."),
    CONFIG_INT64("transactional.id.expiration.ms", MS, NONE, "604800000", 1, INT64_MAX / 1000000,
                 "Idle time after which a transactional ID expires."),
    CONFIG_INT32("transaction.state.log.num.partitions", PLAIN, NONE, "50", 1, 100000,
                 "Number of partitions of __transaction_state, which is created when the first transactional producer "
                 "needs it."),
    CONFIG_INT16("transaction.state.log.replication.factor", NONE, "3", 1, 32,
                 "Replication factor of __transaction_state. With fewer nodes, replicas are added as nodes join."),
    CONFIG_INT32("transaction.state.log.min.isr", PLAIN, NONE, "2", 1, 32,
                 "min.insync.replicas of __transaction_state, capped at its number of replicas."),
    CONFIG_INT32("transaction.state.log.segment.bytes", BYTES, NONE, "104857600", 1, INT32_MAX,
                 "Segment size of __transaction_state."),
};

const struct config_table transaction_keys = {rows, ARRAY_COUNT(rows)};
