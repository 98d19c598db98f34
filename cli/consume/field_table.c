/* See field_table.h. An item of the spool is the number of the row's cells, and their text, each after a separator. */
#include "cli/consume/field_table.h"

#include "cli/client/cli.h"
#include "cli/spool/spool.h"
#include "cli/text/csv_records.h"
#include "common/base/base64.h"
#include "common/base/encoding.h"
#include "common/base/endian.h"
#include "common/base/map.h"
#include "common/base/memory.h"
#include "common/json/json_text.h"
#include "common/schema/codec/json_scan.h"
#include "common/schema/codec/json_schema.h"

#define TABLE_OUT_SIZE 65536

struct field_column {
    struct string name;
    struct string cell; /* of the current row: JSON, or null */
};

struct field_table {
    const struct csv_form *form;
    struct field_column columns[CSV_CELLS_MAX];
    size_t count;
    struct map by_name;
    struct arena names;
    struct arena scratch;
    struct buffer json; /* a value or key that is not JSON, as a string */
    struct buffer row;
    struct spool rows;
};

struct field_table *field_table_create(const struct csv_form *form)
{
    struct field_table *table = memory_alloc_zero(1, sizeof(*table));

    table->form = form;
    map_init(&table->by_name);
    arena_init(&table->names, SIZE_MAX / 2);
    arena_init(&table->scratch, JSON_TREE_MAX);
    return table;
}

void field_table_destroy(struct field_table *table)
{
    if (table != NULL) {
        map_deinit(&table->by_name);
        arena_deinit(&table->names);
        arena_deinit(&table->scratch);
        buffer_deinit(&table->json);
        buffer_deinit(&table->row);
        spool_deinit(&table->rows);
        memory_free(table);
    }
}

static bool column_is_named(const void *column, const void *name)
{
    return string_equal(((const struct field_column *)column)->name, *(const struct string *)name);
}

/* Most records have their fields in the columns' order, so `expected` saves the lookup. False after an error line. */
static bool set_cell(struct field_table *table, size_t expected, struct string name, struct string json)
{
    struct field_column *column = expected < table->count && string_equal(table->columns[expected].name, name)
                                      ? &table->columns[expected]
                                      : map_find(&table->by_name, hash_keyed(name.data, name.size), column_is_named,
                                                 &name);

    if (column == NULL && table->count == CSV_CELLS_MAX) {
        cli_error("the records have more than %d different fields", CSV_CELLS_MAX);
        cli_hint("choose some with --columns, or export with --json");
        return false;
    }
    if (column == NULL) {
        column = &table->columns[table->count++];
        column->name = arena_copy_string(&table->names, name);
        map_insert(&table->by_name, hash_keyed(name.data, name.size), column);
    }
    column->cell = json;
    return true;
}

/* `object` is valid JSON. */
static bool set_member_cells(struct field_table *table, struct string object)
{
    const char *end = object.data + object.size;
    const char *at = json_skip_space(object.data + 1, end);
    bool set = true;

    for (size_t index = 0; set && at < end && *at == '"'; index++) {
        const char *name_end = json_skip_value(at, end);
        const char *value = json_skip_space(json_skip_space(name_end, end) + 1, end);
        const char *value_end = json_skip_value(value, end);
        const struct string name = json_unescape((struct string){at + 1, (size_t)(name_end - at) - 2}, &table->json);

        set = set_cell(table, index, name, (struct string){value, (size_t)(value_end - value)});
        at = json_skip_space(value_end, end);
        at = at < end && *at == ',' ? json_skip_space(at + 1, end) : end;
    }
    return set;
}

/* The part as JSON. Text that is not JSON becomes a string, and binary data "base64:...". */
static struct string json_of_part(struct field_table *table, const struct placed_record *placed, enum record_part part)
{
    const struct bytes bytes = part == RECORD_KEY ? placed->record->key : placed->record->value;
    const struct string text = {(const char *)bytes.data, bytes.size};
    struct json_value *value = NULL;
    size_t error_at = 0;

    if (placed->decoded[part].form == DECODED_SCHEMA || placed->decoded[part].form == DECODED_INTEGER) {
        return placed->decoded[part].json;
    }
    if (bytes.data == NULL) {
        return STRING("null");
    }
    arena_reset(&table->scratch);
    buffer_clear(&table->json);
    if (!utf8_is_plain_text(bytes)) {
        buffer_append_format(&table->json, "\"base64:");
        base64_append(&table->json, bytes);
        json_append_char(&table->json, '"');
    } else if (json_read(text, &table->scratch, &value, &error_at) == STATUS_OK && value->kind == JSON_OBJECT) {
        return value->source;
    } else if (!json_append_string(&table->json, text)) {
        return STRING("null");
    }
    return (struct string){(const char *)table->json.data, table->json.size};
}

bool field_table_add(struct field_table *table, const struct placed_record *placed)
{
    const bool tombstone = placed->record->value.data == NULL;
    const struct string json = json_of_part(table, placed, tombstone ? RECORD_KEY : RECORD_VALUE);
    const bool set = !tombstone && json.data[0] == '{'
                         ? set_member_cells(table, json)
                         : set_cell(table, 0, tombstone ? STRING(CSV_DELETED_KEY) : STRING("value"), json);

    buffer_clear(&table->row);
    for (size_t i = 0; i < table->count; i++) {
        format_print_csv_cell(table->form, table->columns[i].name, table->columns[i].cell, &table->row);
        table->columns[i].cell = STRING_NULL;
    }
    uint8_t *item = spool_add(&table->rows, sizeof(uint32_t) + table->row.size);

    store_u32(item, (uint32_t)table->count);
    memcpy(item + sizeof(uint32_t), buffer_bytes(&table->row).data, table->row.size);
    return set && !table->rows.failed;
}

bool field_table_print(struct field_table *table)
{
    struct buffer *out = &table->row;
    bool open = true;

    if (table->count == 0) {
        return true;
    }
    buffer_clear(out);
    buffer_append_format(out, "%s", table->form->excel ? UTF8_MARK : "");
    size_t start = out->size;

    for (size_t i = 0; i < table->count; i++) {
        format_print_csv_text(table->form, bytes_of_string(table->columns[i].name), out);
    }
    format_end_csv_row(start, out);
    for (struct bytes item; open && spool_next(&table->rows, &item);) {
        start = out->size;
        buffer_append(out, item.data + sizeof(uint32_t), item.size - sizeof(uint32_t));
        for (size_t i = load_u32(item.data); i < table->count; i++) {
            format_print_csv_field(table->form, STRING_NULL, out);
        }
        format_end_csv_row(start, out);
        if (out->size >= TABLE_OUT_SIZE) {
            open = cli_print(buffer_bytes(out));
            buffer_clear(out);
        }
    }
    (void)cli_print(buffer_bytes(out));
    return !table->rows.failed;
}
