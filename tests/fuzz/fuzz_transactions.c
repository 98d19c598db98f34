/* Records of __transaction_state, and offsets that are committed in transactions: another program may have written
 * them. One behind the other, each with the sizes of key and value before it; 255: no value. */
#include "storage-node/coordinator/group/pending_offsets.h"
#include "storage-node/coordinator/transaction/transaction_table.h"
#include "tests/fuzz/fuzz.h"

static void ignore(void *context, const struct record *record)
{
    (void)context;
    (void)record;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct bytes input = bytes_of(data, size);
    struct transaction_table table;
    struct pending_offsets pending;
    int64_t at_ms;

    transaction_table_init(&table, 1000);
    pending_offsets_init(&pending);
    while (input.size >= 2 && input.size - 2 >= (size_t)input.data[0] + (input.data[1] < 255 ? input.data[1] : 0)) {
        const size_t key = input.data[0];
        const size_t value = input.data[1] < 255 ? input.data[1] : 0;
        const struct record record = {.key = bytes_of(input.data + 2, key),
                                      .value = input.data[1] < 255 ? bytes_of(input.data + 2 + key, value)
                                                                   : BYTES_NULL};

        transaction_table_replay(&table, &record);
        pending_offsets_add(&pending, input.data[0] % 3, &record);
        input = bytes_of(input.data + 2 + key + value, input.size - 2 - key - value);
    }
    transaction_table_begin(&table, 5);
    (void)transaction_table_next(&table, &at_ms);
    pending_offsets_end(&pending, 1, ignore, NULL);
    pending_offsets_deinit(&pending);
    transaction_table_deinit(&table);
    return 0;
}
