/* A scan of the HTTP API. The input is a cursor, a line end, and the bytes that every fetch returns. */
#include "controller/console/api/scan/scan.h"
#include "tests/fuzz/fuzz.h"

#define PARTITIONS 3
#define LIMIT 4
#define BYTES_MAX 16
#define LOG_END 200

static void check_round_trip(const struct scan_partition *partitions, bool backward)
{
    struct scan_partition again[PARTITIONS] = {0};
    struct buffer text;
    bool read_backward = false;

    buffer_init(&text);
    scan_cursor_write(partitions, PARTITIONS, backward, &text);
    ASSERT(scan_cursor_read((struct string){(const char *)text.data, text.size}, again, PARTITIONS, &read_backward));
    for (int i = 0; i < PARTITIONS; i++) {
        ASSERT(again[i].position == partitions[i].position && read_backward == backward);
    }
    buffer_deinit(&text);
}

static bool has_headers(void *context, const struct record *records, size_t count, enum search_verdict *verdicts)
{
    (void)context;
    for (size_t i = 0; i < count; i++) {
        verdicts[i] = records[i].header_count > 0 ? SEARCH_MATCH : SEARCH_MISS;
    }
    return true;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const uint8_t *line_end = size > 0 ? memchr(data, '\n', size) : NULL;
    const size_t cursor_size = line_end != NULL ? (size_t)(line_end - data) : size;
    struct scan_partition partitions[PARTITIONS] = {{.end = LOG_END}, {.start = 1, .end = LOG_END}, {.end = 2}};
    struct scan_options options = {
        .search = size % 2 != 0 ? has_headers : NULL, .limit = LIMIT, .bytes_max = BYTES_MAX, .keep_aborted = true};
    struct string cursor = {(const char *)data, cursor_size};
    struct scan scan;
    int64_t offset;

    options.pace = scan_pace_read(&cursor);
    if (!scan_cursor_read(cursor, partitions, PARTITIONS, &options.backward)) {
        return 0;
    }
    check_round_trip(partitions, options.backward);
    scan_init(&scan, &options, partitions, PARTITIONS);
    while (line_end != NULL && scan_next(&scan, &offset) != NULL) {
        ASSERT(offset >= 0 && offset < LOG_END);
        scan_feed(&scan, bytes_of(line_end + 1, size - cursor_size - 1), NULL, 0);
    }
    ASSERT(scan.message_count <= LIMIT);
    for (size_t i = 0; i < scan.message_count; i++) {
        const struct record *record = &scan.messages[i]->record;

        ASSERT(record->value.size <= BYTES_MAX && record->key.size + record->headers.size <= BYTES_MAX);
    }
    check_round_trip(partitions, options.backward);
    scan_deinit(&scan);
    return 0;
}
