/* See fetch.h. */
#include "controller/console/api/fetch.h"

#include "common/wire/error.h"

int16_t request_fetch(struct request *request, const struct topic_image *topic, int32_t index, int64_t offset,
                      bool read_committed, struct kafka_fetch *fetch)
{
    const struct kafka_position from = {topic_image_name(topic), topic_image_id(topic), index, .offset = offset};
    const struct kafka_fetch_options options = {
        .bytes = FETCH_BYTES, .min_bytes = 1, .wait_ms = FETCH_WAIT_MS, .read_committed = read_committed};

    kafka_fetch_init(fetch, from, options);
    link_call(request->link, &fetch->call, 1, CALL_TIMEOUT_MS);
    request_note_throttle(request, API_FETCH);
    const int16_t error = kafka_fetch_finish(fetch);

    return (int16_t)(fetch->row != NULL ? error : ERROR_BROKER_NOT_AVAILABLE);
}
