/* Talk of a client with a node's two loops: requests of one topic under construction, and their answers. */
#ifndef TESTS_UNIT_SERVER_TALK_H
#define TESTS_UNIT_SERVER_TALK_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "tests/unit/fixtures/batches.h"
#include "tests/unit/server/box.h"
#include "wire/fetch.h"
#include "wire/produce.h"

#define PARTITIONS 4
#define ROWS_MAX 16

/* Rows of a request under construction: one topic, a few partitions. */
struct fixture {
    struct box box;
    struct fake_stream *stream;
    struct fake_stream *other;
    struct arena arena;
    struct produce_request produce;
    struct produce_request_topic_data produce_topic;
    struct produce_request_topic_data_partition_data produce_rows[ROWS_MAX];
    struct produce_response produced;
    struct fetch_request fetch;
    struct fetch_request_topics fetch_topic;
    struct fetch_request_topics_partitions fetch_rows[ROWS_MAX];
    struct fetch_response fetched;
};

int setup(void **state);
int teardown(void **state);
/* The first partition that the loop owns. */
int32_t partition_on(struct fixture *fixture, uint32_t loop);

void begin_produce(struct fixture *fixture, int16_t acks);
/* `recipe` NULL: no records. */
struct produce_request_topic_data_partition_data *add_produce(struct fixture *fixture, int32_t partition,
                                                              const struct batch_recipe *recipe);
void ask_produce(struct fixture *fixture, int16_t version);
const struct produce_response_responses_partition_responses *produced(const struct fixture *fixture, int32_t index);
/* One batch of `records` to each partition given. */
void produce_to(struct fixture *fixture, int32_t first, int32_t count, int32_t records);

void begin_fetch(struct fixture *fixture, int32_t max_wait_ms);
struct fetch_request_topics_partitions *add_fetch(struct fixture *fixture, int32_t partition, int64_t offset);
/* Fails the test if there is no answer at once. */
void ask_fetch(struct fixture *fixture, int16_t version);
void send_fetch(struct fixture *fixture, int16_t version);
bool fetch_answered(struct fixture *fixture, int16_t version);
const struct fetch_response_responses_partitions *fetched(const struct fixture *fixture, int32_t index);
/* Records in the batches, which must all be of this codec. */
int32_t count_records(struct bytes rest, enum compression compression);

#endif
