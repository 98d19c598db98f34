/* See consumer_protocol.h. The formats are:
 *
 *     subscription   version (int16), topic names, user data, owned partitions (v1+), generation (v2+), rack (v3+)
 *     assignment     version (int16), topics with partitions, user data */
#include "storage-node/coordinator/group/classic/consumer_protocol.h"

#include "common/wire/reader.h"
#include "common/wire/writer.h"

#define PROTOCOL_TOPICS_MAX 1000000

/* Reads topic names with their partitions. Topics and partitions that do not exist are skipped. */
static const struct member_assignment *read_partitions(struct reader *reader, const struct image *image,
                                                       struct arena *arena)
{
    const int32_t count = read_array_count(reader, false, false, 6, PROTOCOL_TOPICS_MAX);
    struct assigned_topic *topics = read_array_alloc(reader, count, sizeof(*topics));
    int32_t found = 0;

    for (int32_t i = 0; i < count && reader_ok(reader); i++) {
        const struct topic_image *topic = image_topic_by_name(image, read_string(reader, false));
        const int32_t partitions = read_array_count(reader, false, false, 4, PROTOCOL_TOPICS_MAX);
        int32_t *numbers = read_array_alloc(reader, partitions, sizeof(*numbers));
        int32_t good = 0;

        for (int32_t k = 0; k < partitions && reader_ok(reader); k++) {
            numbers[good] = read_int32(reader);
            good += topic != NULL && numbers[good] >= 0 && numbers[good] < topic_image_partition_count(topic) ? 1 : 0;
        }
        if (topic != NULL && reader_ok(reader)) {
            topics[found++] =
                (struct assigned_topic){.id = topic_image_id(topic), .count = good, .partitions = numbers};
        }
    }
    return assignment_sort(topics, reader_ok(reader) ? found : 0, arena);
}

bool classic_subscription_read(struct bytes metadata, const struct image *image, struct arena *arena,
                               struct classic_subscription *subscription)
{
    struct reader reader;

    reader_init(&reader, metadata, arena);
    *subscription = (struct classic_subscription){.version = read_int16(&reader), .rack_id = STRING_NULL};
    subscription->topic_count = read_array_count(&reader, false, false, 2, PROTOCOL_TOPICS_MAX);
    subscription->topics = read_array_alloc(&reader, subscription->topic_count, sizeof(struct string));
    for (int32_t i = 0; i < subscription->topic_count && reader_ok(&reader); i++) {
        subscription->topics[i] = read_string(&reader, false);
    }
    (void)read_nullable_bytes(&reader, false);
    subscription->owned = subscription->version >= 1 ? read_partitions(&reader, image, arena)
                                                     : assignment_sort(NULL, 0, arena);
    if (subscription->version >= 2) {
        (void)read_int32(&reader);
    }
    if (subscription->version >= 3) {
        subscription->rack_id = read_nullable_string(&reader, false);
    }
    return reader_ok(&reader) && subscription->version >= 0;
}

/* These assignors work without the user data of their assignments, which librdkafka's cooperative-sticky adds. */
static bool is_known_assignor(struct string protocol)
{
    return string_is(protocol, "range") || string_is(protocol, "roundrobin") || string_is(protocol, "sticky") ||
           string_is(protocol, "cooperative-sticky");
}

bool classic_assignment_read(struct bytes assignment, struct string protocol, const struct image *image,
                             struct arena *arena, const struct member_assignment **assigned)
{
    struct reader reader;

    if (assignment.size == 0) {
        *assigned = assignment_sort(NULL, 0, arena);
        return true;
    }
    reader_init(&reader, assignment, arena);
    (void)read_int16(&reader);
    *assigned = read_partitions(&reader, image, arena);
    return (read_nullable_bytes(&reader, false).size == 0 || is_known_assignor(protocol)) && reader_ok(&reader);
}

struct bytes classic_assignment_write(const struct member_assignment *assigned, int16_t version,
                                      const struct image *image, struct arena *arena)
{
    struct writer writer;
    struct string copy;
    int32_t count = 0;

    for (int32_t i = 0; i < assignment_topic_count(assigned); i++) {
        count += image_topic_by_id(image, assigned->topics[i].id) != NULL ? 1 : 0;
    }
    writer_init(&writer);
    write_int16(&writer, version);
    write_int32(&writer, count);
    for (int32_t i = 0; i < assignment_topic_count(assigned); i++) {
        const struct assigned_topic *held = &assigned->topics[i];
        const struct topic_image *topic = image_topic_by_id(image, held->id);

        if (topic == NULL) {
            continue;
        }
        write_string(&writer, topic_image_name(topic), false);
        write_int32(&writer, held->count);
        for (int32_t k = 0; k < held->count; k++) {
            write_int32(&writer, held->partitions[k]);
        }
    }
    write_int32(&writer, -1); /* null user data */
    copy = arena_copy_string(arena, (struct string){(const char *)writer.buffer.data, writer.buffer.size});
    writer_deinit(&writer);
    return bytes_of_string(copy);
}
