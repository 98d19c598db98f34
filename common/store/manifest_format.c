/* Manifests and pages as they are stored. See manifest.h and docs/on-disk-format.md. */
#include "common/store/manifest.h"

#include "common/base/memory.h"
#include "common/store/envelope.h"
#include "common/wire/reader.h"
#include "common/wire/writer.h"

/* The least encoded sizes, with a name of one byte. */
#define ENTRY_SIZE_MIN 63
#define EPOCH_SIZE 12
#define GARBAGE_SIZE_MIN 11
#define OPEN_SIZE 11

static void list_write(struct writer *writer, const struct object_list *list)
{
    write_array_count(writer, (int32_t)list->count, false);
    for (uint32_t i = 0; i < list->count; i++) {
        const struct object_entry *entry = &list->entries[i];

        write_string(writer, string_of(entry->name.text), false);
        write_int64(writer, entry->base_offset);
        write_int64(writer, entry->end_offset);
        write_int64(writer, (int64_t)entry->bytes);
        write_int64(writer, entry->first_timestamp);
        write_int64(writer, entry->max_timestamp);
        write_int64(writer, entry->uploaded_ms);
        write_uint32(writer, entry->object_count);
        write_uint32(writer, entry->index_size);
        write_uint32(writer, entry->index_crc);
    }
}

static void name_read(struct reader *reader, struct store_name *name)
{
    if (!store_name_set(name, read_string(reader, false))) {
        reader_fail(reader);
    }
}

/* Unlike Kafka's protocol, the format has one encoding of true. */
static bool flag_read(struct reader *reader)
{
    const int8_t flag = read_int8(reader);

    if (flag != 0 && flag != 1) {
        reader_fail(reader);
    }
    return flag == 1;
}

static void list_read(struct reader *reader, struct object_list *list)
{
    list->count = (uint32_t)read_array_count(reader, false, false, ENTRY_SIZE_MIN, INT32_MAX);
    list->entries = memory_alloc_zero(list->count, sizeof(*list->entries));
    for (uint32_t i = 0; i < list->count; i++) {
        struct object_entry *entry = &list->entries[i];

        name_read(reader, &entry->name);
        entry->base_offset = read_int64(reader);
        entry->end_offset = read_int64(reader);
        entry->bytes = (uint64_t)read_int64(reader);
        entry->first_timestamp = read_int64(reader);
        entry->max_timestamp = read_int64(reader);
        entry->uploaded_ms = read_int64(reader);
        entry->object_count = read_uint32(reader);
        entry->index_size = read_uint32(reader);
        entry->index_crc = read_uint32(reader);
    }
}

/* `*end_offset` is where the previous entry ended, and advances. A gap is allowed only below `start_offset`. */
static bool list_is_valid(const struct object_list *list, bool of_pages, int64_t start_offset, int64_t *end_offset)
{
    for (uint32_t i = 0; i < list->count; i++) {
        const struct object_entry *entry = &list->entries[i];

        if (entry->base_offset < *end_offset ||
            (entry->base_offset > *end_offset && entry->base_offset > start_offset) ||
            entry->end_offset <= entry->base_offset || entry->object_count == 0 ||
            (!of_pages && entry->object_count > 1) || entry->bytes > OBJECT_BYTES_MAX * entry->object_count ||
            entry->index_size < ENVELOPE_OVERHEAD || entry->index_size > OBJECT_FOOTER_BYTES_MAX ||
            !store_name_is_valid(string_of(entry->name.text))) {
            return false;
        }
        *end_offset = entry->end_offset;
    }
    return true;
}

static bool manifest_is_valid(const struct manifest *manifest)
{
    struct manifest_epoch previous = {.epoch = -1, .start_offset = -1};
    int64_t end_offset = 0;

    for (uint32_t i = 0; i < manifest->epoch_count; i++) {
        if (manifest->epochs[i].epoch <= previous.epoch || manifest->epochs[i].start_offset <= previous.start_offset) {
            return false;
        }
        previous = manifest->epochs[i];
    }
    for (uint32_t i = 0; i < manifest->garbage_count; i++) {
        if (!store_name_is_valid(string_of(manifest->garbage[i].name.text))) {
            return false;
        }
    }
    return manifest->sequence >= 0 && manifest->start_offset >= 0 &&
           list_is_valid(&manifest->pages, true, manifest->start_offset, &end_offset) &&
           list_is_valid(&manifest->objects, false, manifest->start_offset, &end_offset) &&
           manifest->end_offset == (end_offset > manifest->start_offset ? end_offset : manifest->start_offset);
}

enum status manifest_encode(const struct manifest *manifest, const char *name, struct buffer *out)
{
    struct writer writer;

    if (!manifest_is_valid(manifest)) {
        return STATUS_INVALID;
    }
    writer_init(&writer);
    write_string(&writer, string_of(name), false);
    write_int64(&writer, manifest->sequence);
    write_int64(&writer, manifest->written_ms);
    write_int64(&writer, manifest->start_offset);
    write_int64(&writer, manifest->end_offset);
    list_write(&writer, &manifest->pages);
    list_write(&writer, &manifest->objects);
    write_array_count(&writer, (int32_t)manifest->epoch_count, false);
    for (uint32_t i = 0; i < manifest->epoch_count; i++) {
        write_int32(&writer, manifest->epochs[i].epoch);
        write_int64(&writer, manifest->epochs[i].start_offset);
    }
    write_array_count(&writer, (int32_t)manifest->garbage_count, false);
    for (uint32_t i = 0; i < manifest->garbage_count; i++) {
        write_string(&writer, string_of(manifest->garbage[i].name.text), false);
        write_int64(&writer, manifest->garbage[i].since_ms);
    }
    write_array_count(&writer, (int32_t)manifest->open_count, false);
    for (uint32_t i = 0; i < manifest->open_count; i++) {
        write_int64(&writer, manifest->open[i].producer_id);
        write_int16(&writer, manifest->open[i].producer_epoch);
        write_bool(&writer, manifest->open[i].aborted);
    }
    if (manifest->producers.size > 0) {
        write_bytes(&writer, buffer_bytes(&manifest->producers), false);
    }
    const bool fits = writer.buffer.size + ENVELOPE_OVERHEAD <= MANIFEST_BYTES_MAX;

    if (fits) {
        envelope_write(out, ENVELOPE_MANIFEST, buffer_bytes(&writer.buffer));
    }
    writer_deinit(&writer);
    return fits ? STATUS_OK : STATUS_TOO_LARGE;
}

enum status manifest_decode(struct bytes input, const char *name, struct manifest *manifest)
{
    struct reader reader;
    struct bytes payload;
    const enum status status = envelope_read(input, ENVELOPE_MANIFEST, &payload);

    *manifest = (struct manifest){0};
    if (status != STATUS_OK) {
        return status;
    }
    reader_init(&reader, payload, NULL);
    const bool named = string_is(read_string(&reader, false), name);

    manifest->sequence = read_int64(&reader);
    manifest->written_ms = read_int64(&reader);
    manifest->start_offset = read_int64(&reader);
    manifest->end_offset = read_int64(&reader);
    list_read(&reader, &manifest->pages);
    list_read(&reader, &manifest->objects);
    manifest->epoch_count = (uint32_t)read_array_count(&reader, false, false, EPOCH_SIZE, INT32_MAX);
    manifest->epochs = memory_alloc_zero(manifest->epoch_count, sizeof(*manifest->epochs));
    for (uint32_t i = 0; i < manifest->epoch_count; i++) {
        manifest->epochs[i].epoch = read_int32(&reader);
        manifest->epochs[i].start_offset = read_int64(&reader);
    }
    manifest->garbage_count = (uint32_t)read_array_count(&reader, false, false, GARBAGE_SIZE_MIN, INT32_MAX);
    manifest->garbage = memory_alloc_zero(manifest->garbage_count, sizeof(*manifest->garbage));
    for (uint32_t i = 0; i < manifest->garbage_count; i++) {
        name_read(&reader, &manifest->garbage[i].name);
        manifest->garbage[i].since_ms = read_int64(&reader);
    }
    manifest->open_count = (uint32_t)read_array_count(&reader, false, false, OPEN_SIZE, INT32_MAX);
    manifest->open = memory_alloc_zero(manifest->open_count, sizeof(*manifest->open));
    for (uint32_t i = 0; i < manifest->open_count; i++) {
        manifest->open[i].producer_id = read_int64(&reader);
        manifest->open[i].producer_epoch = read_int16(&reader);
        manifest->open[i].aborted = flag_read(&reader);
    }
    if (!reader_done(&reader)) {
        manifest_set_producers(manifest, read_bytes(&reader, false));
        if (manifest->producers.size == 0) {
            reader_fail(&reader); /* a manifest without producers has one encoding only */
        }
    }
    if (!named || !reader_done(&reader) || !manifest_is_valid(manifest)) {
        manifest_deinit(manifest);
        return STATUS_CORRUPT;
    }
    return STATUS_OK;
}

enum status manifest_save(struct store *store, struct store_call *call, const char *name,
                          const struct manifest *manifest)
{
    struct buffer frame = {0};
    enum status status = manifest_encode(manifest, name, &frame);

    status = status == STATUS_OK ? store_put_bytes(store, call, name, buffer_bytes(&frame))
                                 : store_fail(call, status, "the new manifest is %s (%s)", status_text(status), name);
    buffer_deinit(&frame);
    return status;
}

enum status manifest_load(struct store *store, struct store_call *call, const char *name, struct manifest *manifest)
{
    struct buffer frame = {0};
    enum status status = store_get_whole(store, call, name, MANIFEST_BYTES_MAX, &frame);

    *manifest = (struct manifest){0};
    if (status == STATUS_OK) {
        status = envelope_explain(call, name, manifest_decode(buffer_bytes(&frame), name, manifest));
    }
    buffer_deinit(&frame);
    return status;
}

void manifest_page_encode(const struct object_list *page, struct buffer *out)
{
    struct writer writer;

    writer_init(&writer);
    list_write(&writer, page);
    envelope_write(out, ENVELOPE_PAGE, buffer_bytes(&writer.buffer));
    writer_deinit(&writer);
}

enum status manifest_page_decode(struct bytes input, const struct object_entry *entry, struct object_list *page)
{
    struct reader reader;
    struct bytes payload;
    int64_t end_offset = 0;
    const enum status status = envelope_read(input, ENVELOPE_PAGE, &payload);

    *page = (struct object_list){0};
    if (status != STATUS_OK) {
        return status;
    }
    reader_init(&reader, payload, NULL);
    list_read(&reader, page);
    /* A page does not know the manifest's start, so any gap is allowed. */
    if (!reader_done(&reader) || envelope_crc(input) != entry->index_crc || page->count == 0 ||
        !list_is_valid(page, false, INT64_MAX, &end_offset) || end_offset != entry->end_offset ||
        page->entries[0].base_offset > entry->base_offset) {
        object_list_deinit(page);
        return STATUS_CORRUPT;
    }
    return STATUS_OK;
}

enum status manifest_page_load(struct store *store, struct store_call *call, const struct object_entry *entry,
                               struct object_list *page)
{
    struct buffer frame = {0};
    enum status status = store_get(store, call, entry->name.text, 0, entry->index_size, &frame);

    *page = (struct object_list){0};
    if (status == STATUS_OK) {
        status = envelope_explain(call, entry->name.text, manifest_page_decode(buffer_bytes(&frame), entry, page));
    }
    buffer_deinit(&frame);
    return status;
}
