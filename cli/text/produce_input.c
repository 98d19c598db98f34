/* Pieces and plain records: see produce_input.h. JSON is produce_json.c's. */
#include "cli/text/produce_input.h"

#include "cli/text/produce_json.h"
#include "cli/text/text.h"
#include "common/base/assert.h"
#include "common/base/encoding.h"
#include "common/json/json.h"

#define ARENA_LIMIT (4u * PRODUCE_PIECE_MAX)
/* Consumed text is moved out once it is this much. */
#define COMPACT_MIN 65536

void produce_input_init(struct produce_input *input, const struct produce_input_options *options)
{
    *input = (struct produce_input){.options = *options, .delimiter = options->delimiter};
    ASSERT(options->delimiter.data == NULL || options->delimiter.size > 0);
    if (options->delimiter.data == NULL) {
        input->delimiter = STRING("\n");
    }
    buffer_init(&input->text);
    arena_init(&input->arena, ARENA_LIMIT);
    input->table = options->csv != NULL ? csv_records_create(options->csv) : NULL;
}

void produce_input_deinit(struct produce_input *input)
{
    buffer_deinit(&input->text);
    arena_deinit(&input->arena);
    buffer_deinit(&input->key);
    csv_records_destroy(input->table);
}

static bool is_lines(const struct produce_input *input)
{
    return input->options.delimiter.data == NULL && !input->options.whole;
}

#define BIT(c) (UINT32_C(1) << (c))
#define TEXT_CONTROLS (BIT('\t') | BIT('\n') | BIT('\f') | BIT('\r') | BIT('\033'))
/* The separators of Hive, of ASCII and of HL7, which count as one kind. */
#define FIELD_SEPARATORS (BIT(1) | BIT(2) | BIT(3) | BIT('\v') | BIT(0x1c) | BIT(0x1d) | BIT(0x1e) | BIT(0x1f))

/* The set of the control characters in `bytes` that ordinary text lacks. */
static uint32_t unusual_controls(struct bytes bytes)
{
    uint32_t found = 0;

    for (size_t i = 0; i < bytes.size; i++) {
        found |= bytes.data[i] < ' ' ? BIT(bytes.data[i]) : 0;
    }
    return found & ~TEXT_CONTROLS;
}

bool produce_is_binary(struct bytes bytes)
{
    return unusual_controls(bytes) != 0;
}

bool produce_has_text_lines(struct bytes start)
{
    const uint32_t controls = unusual_controls(start);
    const bool one_kind = (controls & (controls - 1)) == 0 || (controls & ~FIELD_SEPARATORS) == 0;
    bool printable = false;
    size_t at = 0;

    for (; at < start.size && start.data[at] != '\n'; at++) {
        printable |= start.data[at] >= ' ';
    }
    return controls != 0 && (controls & BIT(0)) == 0 && one_kind && printable && at < start.size;
}

bool produce_is_ambiguous(struct bytes start)
{
    size_t lines = 0;

    for (size_t i = 0; i < start.size; i++) {
        lines += start.data[i] == '\n';
    }
    return lines >= 10 && (unusual_controls(start) & BIT(0)) == 0;
}

/* A key delimiter is often a control character, so only what follows it counts. */
static bool has_binary_value(const struct produce_input *input, struct bytes line)
{
    const struct string delimiter = input->options.key_delimiter;
    const uint8_t *split = delimiter.size > 0 ? memmem(line.data, line.size, delimiter.data, delimiter.size) : NULL;
    const size_t start = split != NULL ? (size_t)(split - line.data) + delimiter.size : 0;

    return !input->is_text && produce_is_binary(bytes_of(line.data + start, line.size - start));
}

void produce_input_add(struct produce_input *input, struct bytes bytes)
{
    if (input->table != NULL) {
        csv_records_add(input->table, bytes);
        return;
    }
    if (input->at >= COMPACT_MIN) {
        memmove(input->text.data, input->text.data + input->at, input->text.size - input->at);
        input->text.size -= input->at;
        input->searched -= input->at;
        input->at = 0;
    }
    buffer_append(&input->text, bytes.data, bytes.size);
}

void produce_input_end(struct produce_input *input)
{
    input->ended = true;
    if (input->table != NULL) {
        csv_records_end(input->table);
    }
    if (is_lines(input) && input->number == 0 && input->text.size > 0 &&
        memchr(input->text.data, '\n', input->text.size) == NULL &&
        !has_binary_value(input, buffer_bytes(&input->text))) {
        input->delimiter = STRING("\r");
        input->searched = 0;
    }
}

static enum status next_piece(struct produce_input *input, struct bytes *piece)
{
    const struct string delimiter = input->delimiter;
    const uint8_t *start = input->text.size > 0 ? input->text.data + input->at : NULL;
    const size_t left = input->text.size - input->at;
    const size_t skip = input->searched - input->at;
    const uint8_t *found = left > skip && !input->options.whole
                               ? memmem(start + skip, left - skip, delimiter.data, delimiter.size)
                               : NULL;

    if (found != NULL) {
        *piece = bytes_of(start, (size_t)(found - start));
        input->at += piece->size + delimiter.size;
        input->searched = input->at;
    } else if (input->ended && (left > 0 || (input->options.whole && input->number == 0))) {
        *piece = bytes_of(start != NULL ? start : (const uint8_t *)"", left);
        input->at = input->text.size;
        input->searched = input->at;
    } else {
        /* The delimiter may be cut at the end of what is here. */
        if (left >= delimiter.size) {
            const size_t searched = input->text.size - (delimiter.size - 1);

            input->searched = searched > input->searched ? searched : input->searched;
        }
        if (left <= PRODUCE_PIECE_MAX) {
            return STATUS_END;
        }
        *piece = bytes_of(start, left);
    }
    input->number++;
    return piece->size > PRODUCE_PIECE_MAX ? STATUS_TOO_LARGE : STATUS_OK;
}

/* Removes a byte-order mark, which also begins later lines where files were joined, and the carriage return of Windows.
 * A binary line stays as it is. False if the input is UTF-16. */
static bool trim_line(const struct produce_input *input, struct bytes *line)
{
    struct bytes text = *line;

    if (!text_skip_mark(&text) && input->number == 1) {
        return false;
    }
    text.size -= text.size > 0 && text.data[text.size - 1] == '\r';
    if (text.size < line->size && !has_binary_value(input, text)) {
        *line = text;
    }
    return true;
}

static bool is_blank(struct bytes line)
{
    size_t at = 0;

    while (at < line.size && (line.data[at] == ' ' || line.data[at] == '\t')) {
        at++;
    }
    return at == line.size;
}

/* The next piece that says something. */
static enum status next_record(struct produce_input *input, struct bytes *piece)
{
    const bool blank_deletes = input->options.empty_is_null && input->options.key.data != NULL && !input->options.json;
    enum status status;

    while ((status = next_piece(input, piece)) == STATUS_OK && is_lines(input)) {
        if (!trim_line(input, piece)) {
            return STATUS_INVALID;
        }
        if (!is_blank(*piece) || (blank_deletes && piece->size == 0)) {
            break;
        }
    }
    return status;
}

static struct bytes empty_or(struct bytes bytes, bool empty_is_null)
{
    return bytes.size == 0 && empty_is_null ? BYTES_NULL : bytes;
}

static void plain_record(const struct produce_input *input, struct bytes piece, struct produce_record *record)
{
    const struct string delimiter = input->options.key_delimiter;
    const bool null = input->options.empty_is_null;
    const uint8_t *split =
        delimiter.size > 0 && piece.size > 0 ? memmem(piece.data, piece.size, delimiter.data, delimiter.size) : NULL;

    if (split != NULL) {
        record->draft.key = empty_or(bytes_of(piece.data, (size_t)(split - piece.data)), null);
        piece = bytes_of(split + delimiter.size, piece.size - (size_t)(split - piece.data) - delimiter.size);
    }
    record->draft.value = empty_or(piece, null);
}

/* Whether `text` begins a JSON object or array and does not end it, like the first line of an indented document. */
static bool opens_json(struct bytes text, struct arena *arena)
{
    struct json_value *value;
    size_t error_at;

    return text.size > 0 && (text.data[0] == '{' || text.data[0] == '[') &&
           json_read((struct string){(const char *)text.data, text.size}, arena, &value, &error_at) == STATUS_INVALID &&
           error_at == text.size;
}

static void begin_record(const struct produce_input *input, struct produce_record *record)
{
    *record = (struct produce_record){
        .draft = {.timestamp = TIMESTAMP_NONE,
                  .key = input->options.key,
                  .headers = input->options.headers,
                  .header_count = input->options.header_count},
        .partition = PRODUCE_PARTITION_ANY,
    };
}

static enum status take_key_fields(struct produce_input *input, struct produce_record *record, const char **why)
{
    const struct string value = {(const char *)record->draft.value.data, record->draft.value.size};

    buffer_clear(&input->key);
    const enum status status = key_fields_read_json(input->options.key_fields, value.data != NULL ? value : STRING(""),
                                                    &input->arena, &input->key, &input->problem);

    record->draft.key = buffer_bytes(&input->key);
    *why = input->problem.text;
    return status;
}

static enum status next_table_record(struct produce_input *input, struct produce_record *record, const char **why)
{
    struct csv_record row;
    const enum status status = csv_records_next(input->table, &row, &input->problem);

    if (status != STATUS_END) {
        begin_record(input, record);
        record->draft.key = row.key.data != NULL ? row.key : input->options.key;
        record->draft.value = row.value;
        record->zone_assumed = row.zone_assumed;
        input->number = row.line;
        input->stopped = row.last;
        *why = input->problem.text;
    }
    return status;
}

static enum status read_piece(struct produce_input *input, struct bytes piece, struct produce_record *record,
                              const char **why)
{
    arena_reset(&input->arena);
    begin_record(input, record);
    if (!input->options.json) {
        plain_record(input, piece, record);
    }
    /* The advice for an array is that of take_key_fields. */
    const bool keyed_array = input->options.key_fields != NULL && piece.size > 0 && piece.data[0] == '[';

    if (!input->fits && is_lines(input) && !keyed_array &&
        opens_json(input->options.json ? piece : record->draft.value, &input->arena)) {
        *why = "the JSON does not end on this line; send the input as one record with --whole, or put each record on "
               "one line, as jq -c does";
        return STATUS_INVALID;
    }
    if (input->options.key_fields != NULL) {
        return take_key_fields(input, record, why);
    }
    return input->options.json ? produce_json_read(piece, &input->arena, record, why) : STATUS_OK;
}

enum status produce_input_next(struct produce_input *input, struct produce_record *record, const char **why)
{
    struct bytes piece;

    if (input->table != NULL) {
        return next_table_record(input, record, why);
    }
    enum status status = input->stopped ? STATUS_END : next_record(input, &piece);

    if (status != STATUS_OK) {
        input->stopped = input->stopped || status != STATUS_END;
        *why = status == STATUS_TOO_LARGE ? "the record is longer than 64 MiB"
               : status == STATUS_INVALID ? TEXT_IS_UTF16 ", or send its bytes unchanged with --whole"
                                          : NULL;
        return status;
    }
    status = read_piece(input, piece, record, why);
    /* If the first piece is no record, the input has another shape, and later pieces may be records only by chance. */
    input->fits = input->fits || status == STATUS_OK;
    input->stopped = !input->fits;
    return status;
}

bool produce_input_unfinished(const struct produce_input *input)
{
    return input->text.size > input->at;
}

enum status delimiter_parse(const char *text, struct arena *arena, struct string *delimiter)
{
    char *out = arena_need(arena, strlen(text) + 1, 1);
    size_t size = 0;

    for (; *text != '\0'; text++) {
        if (*text != '\\') {
            out[size++] = *text;
            continue;
        }
        const size_t used = text_read_escape(text + 1, &out[size++]);

        if (used == 0) {
            return STATUS_INVALID;
        }
        text += used;
    }
    *delimiter = (struct string){out, size};
    return size > 0 ? STATUS_OK : STATUS_INVALID;
}
