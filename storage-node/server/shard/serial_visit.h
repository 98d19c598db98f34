/* Former names of scatter.h. */
#ifndef SERVER_SERIAL_VISIT_H
#define SERVER_SERIAL_VISIT_H

#include "storage-node/server/shard/scatter.h"

#define tour scatter
#define tour_stops scatter
#define tour_stop scatter_item
#define tour_plan scatter_create_serial
#define tour_add scatter_add_leader
#define tour_begin shard_scatter
#define tour_start shard_scatter_all
#define tour_next scatter_next
#define tour_shard scatter_shard
#define tour_spend scatter_spend
#define tour_has_had_its_turn scatter_budget_spent
#define tour_pause scatter_pause

#endif
