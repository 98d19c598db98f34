/* Decides whether read_committed may have records that lie before damage. The aborted transaction indexes do not list
 * a transaction whose marker is lost, and its records would pass for committed. */
#include "storage-node/log/directory/offset_list.h"
#include "storage-node/log/log_state.h"

/* The search runs on the loop. It gives up after this many batches and comparisons of producer ids. */
#define MARKER_SEARCH_STEPS 1000000

struct marker_search {
    int64_t from;
    int64_t to;
    int64_t intact_end;
    struct offset_list open; /* the ids of the producers whose marker is still to come */
    size_t steps;
};

/* Returns whether the search goes on. */
static bool search_take(struct marker_search *search, const struct batch_header *header)
{
    struct offset_list *open = &search->open;
    size_t at = 0;

    if (header->base_offset >= search->intact_end || (header->base_offset >= search->to && open->count == 0)) {
        return false;
    }
    while (at < open->count && open->offsets[at] != header->producer_id) {
        at++;
    }
    if (header->control && at < open->count) {
        open->offsets[at] = open->offsets[--open->count];
    } else if (header->transactional && !header->control && at == open->count && header->record_count > 0 &&
               batch_last_offset(header) >= search->from && header->base_offset < search->to) {
        offset_list_add(open, header->producer_id);
    }
    search->steps += at + 1;
    return search->steps < MARKER_SEARCH_STEPS;
}

/* END: the search goes on in the next segment. */
static enum status search_segment(struct marker_search *search, struct log_files *files, struct segment *segment)
{
    UNINITIALIZED uint8_t buffer[CURSOR_BUFFER_SMALL];
    struct batch_cursor cursor;
    struct batch_header header;
    uint32_t position = 0;
    enum status status =
        search->from > segment->base_offset ? segment_seek(files, segment, search->from, &position) : STATUS_OK;

    if (status == STATUS_OK) {
        status = segment_cursor(files, segment, (struct space){buffer, sizeof(buffer)}, position, &cursor);
    }
    while (status == STATUS_OK) {
        status = batch_cursor_next(&cursor, &header);
        if (status == STATUS_OK && !search_take(search, &header)) {
            break;
        }
    }
    return status;
}

enum status log_check_markers(struct partition_log *log, int64_t from, int64_t to, int64_t intact_end)
{
    struct marker_search search = {.from = from, .to = to, .intact_end = intact_end};
    const size_t last = log_segment_at(log, intact_end - 1);
    enum status status = STATUS_END;

    for (size_t i = log_segment_at(log, from); status == STATUS_END && i <= last; i++) {
        status = log_read_failed(log, log->segments[i], search_segment(&search, &log->files, log->segments[i]));
    }
    if (status == STATUS_OK || status == STATUS_END) {
        status = search.open.count == 0 && search.steps < MARKER_SEARCH_STEPS && to <= intact_end ? STATUS_OK
                                                                                                  : STATUS_CORRUPT;
    }
    offset_list_free(&search.open);
    return status;
}
