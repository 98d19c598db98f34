/* One fetch from a partition's leader, as the request's caller. */
#ifndef CONSOLE_FETCH_H
#define CONSOLE_FETCH_H

#include "common/batch/consumer.h"
#include "common/client/fetch.h"
#include "controller/console/api/request.h"

#define FETCH_BYTES (1 << 20) /* of one partition */
#define FETCH_WAIT_MS 500

/* Fetches about 1 MiB, and records the throttle time. Returns Kafka's error code, and does not fail the request.
 * Follow it by kafka_fetch_deinit, also after an error. */
int16_t request_fetch(struct request *request, const struct topic_image *topic, int32_t index, int64_t offset,
                      bool read_committed, struct kafka_fetch *fetch);

#endif
