/* See record_writer.h. */
#include "storage-node/coordinator/group/base/record_writer.h"

#include "wire/consumer_group_records.h"

void record_begin(struct record_writer *record, struct string group_id, record_sink *sink, void *context)
{
    *record = (struct record_writer){.sink = sink, .context = context, .group_id = group_id};
    writer_init(&record->key);
    writer_init(&record->value);
    arena_init(&record->arena, SIZE_MAX / 2);
}

void record_end(struct record_writer *record)
{
    writer_deinit(&record->key);
    writer_deinit(&record->value);
    arena_deinit(&record->arena);
}

void record_key(struct record_writer *record, int16_t type, struct string name)
{
    arena_reset(&record->arena);
    writer_clear(&record->key);
    writer_clear(&record->value);
    write_int16(&record->key, type);
    if (name.data == NULL) {
        consumer_group_metadata_key_write(&(struct consumer_group_metadata_key){record->group_id}, &record->key, 0);
    } else {
        /* The keys of members and of patterns have the same form. */
        consumer_group_member_metadata_key_write(&(struct consumer_group_member_metadata_key){record->group_id, name},
                                                 &record->key, 0);
    }
    write_int16(&record->value, 0); /* the version of all values */
}

void record_put(const struct record_writer *record)
{
    record->sink(record->context, buffer_bytes(&record->key.buffer), buffer_bytes(&record->value.buffer));
}

void record_tombstone(struct record_writer *record, int16_t type, struct string name)
{
    record_key(record, type, name);
    record->sink(record->context, buffer_bytes(&record->key.buffer), BYTES_NULL);
}
