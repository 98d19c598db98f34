/* Chooses one page of messages from a topic's partitions, forwards or backwards, without I/O: the caller fetches where
 * scan_next says and feeds the result.
 *
 * Only the best `limit` matches are held, by timestamp. Those of a partition are always the first in scan order, so
 * one offset for each partition continues the scan without loss or repetition, wherever it was interrupted. Kafka
 * fetches forwards only, so a backward scan reads windows of offsets that grow while they hold little. */
#ifndef CONSOLE_SCAN_H
#define CONSOLE_SCAN_H

#include "common/batch/consumer.h"
#include "common/schema/codec/search.h"

/* A batch that is larger when decompressed makes its partition unavailable. */
#define SCAN_BATCH_MAX (32U << 20)
#define SCAN_HEADERS_MAX 100

/* What an interrupted scan tells the next one, so that every partition advances however little each request reads. */
struct scan_pace {
    int64_t turn;   /* the partition to begin with, modulo their number */
    int64_t window; /* the most offsets in a partition's first window; 0: no limit */
};

/* Producers set timestamps, so a record of the range can be at any offset. */
struct scan_range {
    int64_t since_ms; /* 0: no bound, so that records without a timestamp are in the range too */
    int64_t until_ms; /* exclusive */
    bool has_until;
};

struct scan_options {
    /* Gives each of many records a verdict. If it returns false, the scan_feed that called it ends soon. NULL: every
     * record matches. */
    bool (*search)(void *context, const struct record *records, size_t count, enum search_verdict *verdicts);
    void *context;
    size_t limit;
    size_t bytes_max; /* of a message's value, and of its key and headers together */
    int64_t future_ms; /* timestamps from here on are wrong, and say nothing about the records that follow them */
    bool backward;
    bool keep_aborted; /* as in struct consumer_limits */
    struct scan_pace pace;
    struct scan_range range; /* no record outside it matches */
};

struct scan_counts {
    int64_t records;
    int64_t bytes;     /* decompressed keys, values and headers */
    int64_t undecoded; /* SEARCH_UNDECODED */
};

struct scan_partition {
    int32_t index;
    int16_t error; /* Kafka's code; unless 0, the partition is left alone */
    int64_t start; /* of the log */
    int64_t end;
    /* What is left is from here to `end` or, backwards, from `start` to before here. The caller may set any value. */
    int64_t position;
    /* Private. */
    bool closed; /* its further messages would not be among the best */
    int64_t rank;
    int64_t window;
    struct scan_counts passed;
};

struct scan_message {
    struct record record; /* with the kept parts of key, value and headers */
    size_t key_size;      /* of the whole */
    size_t value_size;
    struct scan_partition *partition;
    uint8_t compression;
    enum record_outcome outcome; /* OUTCOME_NONE only outside a transaction */
    /* Private. */
    int64_t rank;
    struct scan_counts passed; /* of its partition before it; while in the ring, of the window up to and with it */
    uint8_t data[];
};

struct scan {
    struct scan_options options;
    struct scan_partition *partitions;
    size_t partition_count;
    struct scan_message **messages; /* in the order of the response */
    size_t message_count;
    /* Private. */
    struct consumer consumer;
    struct scan_chunk *chunk;
    size_t turn;
    int64_t budget;
    struct scan_partition *current;
    int64_t next; /* the offset to fetch */
    struct {
        bool open;
        int64_t first; /* of the lead-in */
        int64_t low;
        int64_t latest; /* timestamp so far */
        int64_t bytes;
        int64_t oldest_rank;
        struct scan_message **ring; /* its last limit + 1 matches */
        size_t matches;
        struct scan_counts counts;
    } window;
};

/* The parts of `record` that fit `bytes_max`, as in struct scan_options. It borrows from `record`. */
struct record scan_truncate(const struct record *record, size_t bytes_max);

/* Borrows `partitions`, and keeps the positions of those without an error within their logs. */
void scan_init(struct scan *scan, const struct scan_options *options, struct scan_partition *partitions, size_t count);
void scan_deinit(struct scan *scan);
/* The partition to fetch next, from *offset; NULL if the page is complete. Follow it by scan_feed or scan_fail. */
struct scan_partition *scan_next(struct scan *scan, int64_t *offset);
/* `aborted` as for consumer_read. Takes bounded time, however well the records are compressed. */
void scan_feed(struct scan *scan, struct bytes records, struct aborted_transaction *aborted, size_t aborted_count);
void scan_fail(struct scan *scan, int16_t error);
/* The offset from which scan_next will have the partition fetched in its next turn, unless the page is complete
 * before; negative if it has no further turn. */
int64_t scan_upcoming_offset(const struct scan *scan, const struct scan_partition *partition);
/* Whether stopping now would waste a partly read window. */
bool scan_is_in_window(const struct scan *scan);
/* Whether no readable partition can have a better message than those held. If not, the scan was interrupted. */
bool scan_is_complete(const struct scan *scan);
/* If a backward page has nothing of the partition because it ends with old records: the time from which any record
 * further back would have belonged on the page. Otherwise negative. */
int64_t scan_passed_over(const struct scan *scan, const struct scan_partition *partition);
/* For the scan that continues this one. Call it after scan_next. */
struct scan_pace scan_next_pace(const struct scan *scan);
/* The records that the positions have passed. Those that the next page examines again do not count. */
struct scan_counts scan_passed(const struct scan *scan);
/* Offsets that are left in a partition. */
int64_t scan_remaining(const struct scan *scan, const struct scan_partition *partition);

/* A cursor is 'f' or 'b' and the partitions' positions, separated by dots; an empty one stands for the end. */
#define SCAN_AT_END INT64_MAX
void scan_cursor_write(const struct scan_partition *partitions, size_t count, bool backward, struct buffer *out);
/* Sets the positions. Partitions that were added since get 0. False if `text` is no cursor of at most `count`. */
bool scan_cursor_read(struct string text, struct scan_partition *partitions, size_t count, bool *backward);
/* A cursor may end with _TURN_WINDOW. Reading removes that from `text` if it is well-formed. */
void scan_pace_write(struct scan_pace pace, struct buffer *out);
struct scan_pace scan_pace_read(struct string *text);
/* A cursor replaces the parameter that began the range, so it may begin with 't' and `since_ms`. Reading removes that
 * from `text`, and returns 0 if it is absent or malformed. */
void scan_since_write(int64_t since_ms, struct buffer *out);
int64_t scan_since_read(struct string *text);

#endif
