/* The requests of a producer (producer.h), and a driver for owners that wait for each batch. */
#ifndef KAFKA_PRODUCE_CALLS_H
#define KAFKA_PRODUCE_CALLS_H

#include "common/client/producer.h"
#include "common/client/runner.h"

/* A call to any node for a producer id. It is retried. */
struct kafka_call producer_identity_call(void);
/* Sends the only pending batch, which is for `partition`, with acks=all and waits. The runner's retries repeat its
 * sequence, so a new leader stores it once. The batch must have been added at the time 0. Returns Kafka's error code;
 * the batch stays pending if it lacks a producer id. `call` is the last call, and needs kafka_call_deinit. */
int16_t producer_deliver(struct producer *producer, const struct kafka_runner *runner, struct string topic,
                         int32_t partition, struct kafka_call *call);
/* The leader's explanation, if the call is a Produce that has one; else null. Borrowed from the call. */
struct string producer_call_message(const struct kafka_call *call);

#endif
