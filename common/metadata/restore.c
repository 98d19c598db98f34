/* See restore.h. */
#include "common/metadata/restore.h"

#include "common/base/crc32c.h"
#include "common/base/endian.h"
#include "common/batch/record.h"
#include "common/metadata/move_marks.h"
#include "common/metadata/records.h"
#include "common/metadata/replay.h"
#include "common/metadata/restored_partitions.h"

#include <stdio.h>
#include <stdlib.h>

#define BACKUP_CRC_AT 44
#define BACKUP_HEADER_SIZE 48
#define BACKUP_BATCH_BYTES ((size_t)64 * 1024)
/* Leaves room for the sums of a restore. */
#define BACKUP_NUMBER_MAX (INT64_C(1) << 60)

static const uint8_t backup_magic[8] = {'M', 'L', 'B', 'A', 'C', 'K', 0, 1};

static uint32_t backup_crc(struct bytes file)
{
    return crc32c_extend(crc32c(file.data, BACKUP_CRC_AT), file.data + BACKUP_HEADER_SIZE,
                         file.size - BACKUP_HEADER_SIZE);
}

void backup_encode(const struct backup *backup, struct buffer *into)
{
    const size_t start = into->size;
    uint8_t header[BACKUP_HEADER_SIZE] = {0};

    memcpy(header, backup_magic, sizeof(backup_magic));
    memcpy(header + 8, backup->cluster_id.data, sizeof(backup->cluster_id.data));
    store_i64(header + 24, backup->taken_ms);
    store_i64(header + 32, image_offset(backup->image));
    store_i32(header + 40, image_epoch(backup->image));
    buffer_append(into, header, sizeof(header));
    image_write_snapshot(backup->image, backup->taken_ms, BACKUP_BATCH_BYTES, into);
    store_u32(into->data + start + BACKUP_CRC_AT, backup_crc(bytes_of(into->data + start, into->size - start)));
}

enum status backup_decode(struct bytes file, struct backup *backup)
{
    int64_t offset;

    *backup = (struct backup){0};
    if (file.size < BACKUP_HEADER_SIZE || memcmp(file.data, backup_magic, sizeof(backup_magic)) != 0) {
        return STATUS_INVALID;
    }
    memcpy(backup->cluster_id.data, file.data + 8, sizeof(backup->cluster_id.data));
    backup->taken_ms = load_i64(file.data + 24);
    offset = load_i64(file.data + 32);
    if (load_u32(file.data + BACKUP_CRC_AT) != backup_crc(file) || uuid_is_zero(backup->cluster_id) || offset < 0 ||
        offset > BACKUP_NUMBER_MAX || backup->taken_ms < 0 || backup->taken_ms > BACKUP_NUMBER_MAX) {
        return STATUS_CORRUPT;
    }
    return image_load_snapshot(&backup->image, bytes_of(file.data + BACKUP_HEADER_SIZE, file.size - BACKUP_HEADER_SIZE),
                               offset, load_i32(file.data + 40));
}

static int64_t number_of(struct string text)
{
    char digits[24];

    snprintf(digits, sizeof(digits), "%.*s", STRING_ARGS(text));
    return strtoll(digits, NULL, 10);
}

int64_t image_restored_offset(const struct image *image)
{
    const struct string text = image_config(image, CONFIG_BROKER, STRING(RESTORE_RESOURCE), STRING(RESTORE_OFFSET));

    return text.data != NULL ? number_of(text) : -1;
}

uint64_t image_history_id(const struct image *image)
{
    const struct string text = image_config(image, CONFIG_BROKER, STRING(HISTORY_RESOURCE), STRING(HISTORY_ID));

    return text.data != NULL ? (uint64_t)number_of(text) : 0;
}

uint64_t batch_history_id(struct bytes batch)
{
    struct metadata_record decoded;
    struct record_iterator records;
    struct batch_header header;
    struct record first;
    struct arena arena;
    uint64_t id = 0;

    if (batch_header_read(batch, &header) != STATUS_OK) {
        return 0;
    }
    record_iterator_init(&records, &header,
                         bytes_of(batch.data + RECORD_BATCH_HEADER_SIZE, batch.size - RECORD_BATCH_HEADER_SIZE));
    arena_init(&arena, SIZE_MAX / 2);
    if (record_next(&records, &first) == STATUS_OK && first.value.data != NULL &&
        metadata_record_read(first.value, &arena, &decoded) == STATUS_OK && decoded.type == METADATA_CONFIG_RECORD) {
        const struct config_record *config = decoded.message;

        if (config->resource_type == CONFIG_BROKER && string_is(config->resource_name, HISTORY_RESOURCE) &&
            string_is(config->name, HISTORY_ID) && config->value.data != NULL) {
            id = (uint64_t)number_of(config->value);
        }
    }
    arena_deinit(&arena);
    return id;
}

bool image_deletion_is_paused(const struct image *image)
{
    return string_is(image_config(image, CONFIG_BROKER, STRING(""), STRING(RESTORE_PAUSE_KEY)), "true");
}

bool image_restore_is_pending(const struct image *image)
{
    return image_config(image, CONFIG_BROKER, STRING(RESTORE_RESOURCE), STRING(RESTORE_PENDING)).data != NULL;
}

/* Every other partition without a leader remembers a replica in one of these lists. */
bool image_partition_awaits_restore(const struct image *image, const struct partition_image *partition)
{
    return partition->leader < 0 && partition->isr_count == 0 && partition->elr_count == 0 &&
           partition->last_known_elr_count == 0 &&
           (image_restored_offset(image) >= 0 ||
            image_config_count(image, CONFIG_BROKER, STRING(RESTORE_UNDELETING_RESOURCE)) > 0);
}

void image_begin_history(struct image **image, int64_t offset)
{
    *image = image_own(*image);
    (*image)->offset = offset;
    removals_deinit(&(*image)->removals);
    removals_init(&(*image)->removals);
}

struct uuid image_former_cluster_at(const struct image *image, size_t index)
{
    const struct string resource = STRING(RESTORE_FORMER_RESOURCE);
    struct uuid id;

    return index < image_config_count(image, CONFIG_BROKER, resource) &&
                   uuid_parse(image_config_at(image, CONFIG_BROKER, resource, index).name, &id) == STATUS_OK
               ? id
               : UUID_ZERO;
}

bool image_old_cluster_is_declared_gone(const struct image *image)
{
    return string_is(image_config(image, CONFIG_BROKER, STRING(""), STRING(RESTORE_GONE_KEY)), "true");
}

bool image_old_cluster_was_found(const struct image *image, const char *found)
{
    return string_is(image_config(image, CONFIG_BROKER, STRING(RESTORE_RESOURCE), STRING(RESTORE_FOUND)), found);
}

bool image_old_cluster_is_gone(const struct image *image)
{
    return image_old_cluster_is_declared_gone(image) && image_old_cluster_was_found(image, RESTORE_FOUND_STOPPED);
}

int32_t image_restore_nodes(const struct image *image)
{
    const int64_t nodes = number_of(image_config(image, CONFIG_BROKER, STRING(""), STRING(RESTORE_NODES_KEY)));

    return nodes >= 1 && nodes <= INT32_MAX ? (int32_t)nodes : 1;
}

void image_forget_servers(struct image **image)
{
    struct image *own = *image = image_own(*image);

    ordered_deinit(&own->brokers);
    ordered_init(&own->brokers, &broker_items);
    ordered_deinit(&own->controllers);
    ordered_init(&own->controllers, &controller_items);
    /* The resource of a node's dynamic settings is its id. */
    for (const char *digit = "0123456789"; *digit != '\0'; digit++) {
        image_remove_configs_under(own, CONFIG_BROKER, (struct string){digit, 1});
    }
    image_remove_configs_under(own, CONFIG_BROKER, STRING("reported/")); /* config/cluster/reported_settings.h */
    image_remove_configs_under(own, CONFIG_BROKER, STRING(RESTORED_PARTITION_PREFIX));
    image_remove_configs(own, CONFIG_BROKER, MOVE_MARK_RESOURCE);
    image_remove_configs(own, CONFIG_BROKER, RACK_MARK_RESOURCE);
    image_remove_configs(own, CONFIG_BROKER, ORDER_MARK_RESOURCE);
}
