/* See held_records.h. An item is a byte that is 1 for a tombstone, the size of the key, which is -1 for null, the key,
 * and the value. */
#include "cli/produce/held_records.h"

#include "common/base/endian.h"

#include <sys/stat.h>
#include <unistd.h>

#define KEY_START (1 + sizeof(int32_t))

int64_t input_files_size(const char *const *files, int file_count)
{
    int64_t size = 0;

    for (int i = 0; i < file_count; i++) {
        struct stat file;
        const bool named = strcmp(files[i], "-") != 0;

        /* A file that is missing is no stream, and its error must keep the others from being sent. */
        if ((named ? stat(files[i], &file) : fstat(STDIN_FILENO, &file)) != 0) {
            continue;
        }
        if (!S_ISREG(file.st_mode)) {
            return -1;
        }
        size += file.st_size;
    }
    return size;
}

bool held_records_wanted(const struct produce_input_options *input, const char *const *files, int file_count)
{
    return input->csv != NULL || (input->key_fields != NULL && input_files_size(files, file_count) >= 0);
}

void held_records_add(struct spool *spool, const struct record_draft *draft)
{
    uint8_t *item = spool_add(spool, KEY_START + draft->key.size + draft->value.size);

    item[0] = draft->value.data == NULL;
    store_u32(item + 1, draft->key.data != NULL ? (uint32_t)draft->key.size : UINT32_MAX);
    if (draft->key.size > 0) {
        memcpy(item + KEY_START, draft->key.data, draft->key.size);
    }
    if (draft->value.size > 0) {
        memcpy(item + KEY_START + draft->key.size, draft->value.data, draft->value.size);
    }
}

bool held_records_next(struct spool *spool, const struct produce_input_options *input, struct produce_record *record)
{
    struct bytes item;

    if (!spool_next(spool, &item)) {
        return false;
    }
    const int32_t key_size = load_i32(item.data + 1);
    const struct bytes key = key_size >= 0 ? bytes_of(item.data + KEY_START, (size_t)key_size) : BYTES_NULL;
    const size_t start = KEY_START + key.size;
    const struct bytes value = item.data[0] != 0 ? BYTES_NULL : bytes_of(item.data + start, item.size - start);

    record->draft = (struct record_draft){.timestamp = TIMESTAMP_NONE,
                                          .key = key,
                                          .value = value,
                                          .headers = input->headers,
                                          .header_count = input->header_count};
    record->partition = PRODUCE_PARTITION_ANY;
    record->zone_assumed = false;
    return true;
}
