/* Cuts what `produce` reads into records: lines or other delimited pieces, with keys split off, JSON lines, or the rows
 * of a table. Pure: bytes are given as they come, records are taken until there is none.
 *
 * Lines lose a UTF-8 byte-order mark and the carriage return of Windows, unless they are binary. A text without line
 * feeds is split at carriage returns, a blank line is no record, and UTF-16 is refused. With other delimiters every
 * byte counts. */
#ifndef CLI_PRODUCE_INPUT_H
#define CLI_PRODUCE_INPUT_H

#include "cli/text/csv_records.h"
#include "common/base/arena.h"
#include "common/base/buffer.h"
#include "common/base/status.h"
#include "common/schema/framing.h"

/* A longer piece is an error of the input, not a reason to take all memory. */
#define PRODUCE_PIECE_MAX (64u << 20)
#define PRODUCE_HEADERS_MAX 1000
#define PRODUCE_IGNORED_MAX 16
#define PRODUCE_PARTITION_ANY (-1)

struct produce_input_options {
    struct string delimiter;     /* between records; null: lines */
    bool whole;                  /* all of the input is one record, which may be empty */
    struct string key_delimiter; /* between key and value; null: no keys */
    struct bytes key;            /* of records that have none of their own; null: none */
    bool empty_is_null;          /* -Z; a blank line is a record then if `key` gives it a key */
    bool json;                   /* -J */
    const struct record_header *headers; /* of every record */
    size_t header_count;
    const struct csv_options *csv;       /* NULL: the input is no table */
    const struct key_fields *key_fields; /* NULL: none */
};

struct produce_input {
    struct produce_input_options options;
    struct string delimiter; /* the present one */
    struct buffer text;
    size_t at;       /* of the next piece in `text` */
    size_t searched; /* no delimiter begins in [at, searched) */
    bool ended;
    bool is_text;    /* set by the caller: lines with control characters are trimmed like others */
    bool fits;       /* a piece has become a record */
    bool stopped;    /* a piece was too large, or the first one was no record: the rest is ignored */
    int64_t number;  /* of the last piece, from 1; blank lines count */
    struct arena arena; /* of the last record */
    struct csv_records *table; /* reads all the text if options.csv is set; else NULL */
    struct buffer key;         /* that key_fields has made */
    struct schema_problem problem;
};

/* The schema with which a key or value is to be encoded. */
struct produce_schema {
    struct schema_key key; /* all zero if the line was decoded with a schema from a file */
    struct string message; /* Protobuf; may be null */
    bool named;            /* false: none */
    bool in_header;
};

/* Views live until the next call. timestamp TIMESTAMP_NONE: now. */
struct produce_record {
    struct record_draft draft;
    struct string json[RECORD_PARTS];            /* key and value as they stand in a JSON line; else null */
    struct produce_schema schemas[RECORD_PARTS]; /* that the line names; the draft lacks these parts until encoded */
    int32_t partition; /* or PRODUCE_PARTITION_ANY */
    struct string ignored[PRODUCE_IGNORED_MAX]; /* the first names of JSON members that are not in the record */
    size_t ignored_count;
    bool zone_assumed; /* a time in it was written without a zone */
};

void produce_input_init(struct produce_input *input, const struct produce_input_options *options);
void produce_input_deinit(struct produce_input *input);
/* Copies. */
void produce_input_add(struct produce_input *input, struct bytes bytes);
/* No more bytes will come: a last piece without delimiter counts too. */
void produce_input_end(struct produce_input *input);
/* The next record. END: none now. INVALID: piece `number` is not what was said, the text says why; going on is
 * possible unless `stopped` is set. TOO_LARGE: it exceeds PRODUCE_PIECE_MAX. Once `stopped`, only END follows. */
MUST_USE enum status produce_input_next(struct produce_input *input, struct produce_record *record, const char **why);
/* After END: whether a piece has begun whose end has not come. */
bool produce_input_unfinished(const struct produce_input *input);

/* True if `bytes` has a control character other than tab, line feed, form feed, carriage return and escape. */
bool produce_is_binary(struct bytes bytes);
/* True if the start of a file has such characters but is lines of text, like an export with the separator 0x01: it has
 * one kind of them, which is not zero, and a complete first line with a printable character. */
bool produce_has_text_lines(struct bytes start);
/* True if the start of a binary file may as well be a log with a terminal's control characters: it has ten lines and no
 * zero byte. */
bool produce_is_ambiguous(struct bytes start);

/* Resolves \n \t \r \0 \\ \xNN in `text`. INVALID for anything else behind a backslash, and for empty text. */
MUST_USE enum status delimiter_parse(const char *text, struct arena *arena, struct string *delimiter);

#endif
