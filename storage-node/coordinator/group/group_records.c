/* Encodes offset commits and classic group metadata for __consumer_offsets, in the versions that Kafka 4.3 writes.
 * group_table.c decodes them. */
#include "common/base/buffer.h"
#include "storage-node/coordinator/group/group_table.h"

#define OFFSET_VALUE_VERSION 4
#define OFFSET_VALUE_EXPIRING_VERSION 1 /* the only version with an expiry timestamp */
#define METADATA_VALUE_VERSION 3

static void append_int16(struct buffer *into, int16_t number)
{
    const uint8_t bytes[2] = {(uint8_t)(number >> 8), (uint8_t)number};

    buffer_append(into, bytes, sizeof(bytes));
}

/* Appends the int16 `first` (a key's type or a value's version), then `message` as encoded by `write`. */
#define APPEND_MESSAGE(into, first, write, message, version)       \
    do {                                                           \
        struct writer writer_;                                     \
                                                                   \
        writer_init(&writer_);                                     \
        write(message, &writer_, version);                         \
        append_int16(into, first);                                 \
        buffer_append(into, writer_.buffer.data, writer_.buffer.size); \
        writer_deinit(&writer_);                                   \
    } while (0)

void group_record_no_offset(struct string group, struct string topic, int32_t partition, struct buffer *key)
{
    const struct offset_commit_key name = {.group = group, .topic = topic, .partition = partition};

    APPEND_MESSAGE(key, GROUP_RECORD_OFFSET, offset_commit_key_write, &name, 0);
}

void group_record_of_offset(struct string group, struct string topic, struct uuid topic_id,
                            const struct committed_offset *value, struct string metadata, struct buffer *key,
                            struct buffer *record_value)
{
    const struct offset_commit_value message = {.offset = value->offset,
                                                .leader_epoch = value->leader_epoch,
                                                .metadata = metadata,
                                                .commit_timestamp = value->commit_ms,
                                                .expire_timestamp = value->expire_ms,
                                                .topic_id = topic_id};
    const int16_t version = value->expire_ms >= 0 ? OFFSET_VALUE_EXPIRING_VERSION : OFFSET_VALUE_VERSION;

    group_record_no_offset(group, topic, value->partition, key);
    APPEND_MESSAGE(record_value, version, offset_commit_value_write, &message, version);
}

void group_record_no_metadata(struct string group, struct buffer *key)
{
    const struct group_metadata_key name = {.group = group};

    APPEND_MESSAGE(key, GROUP_RECORD_METADATA, group_metadata_key_write, &name, 0);
}

void group_record_of_metadata(struct string group, const struct group_metadata_value *metadata, struct buffer *key,
                              struct buffer *value)
{
    group_record_no_metadata(group, key);
    APPEND_MESSAGE(value, METADATA_VALUE_VERSION, group_metadata_value_write, metadata, METADATA_VALUE_VERSION);
}
