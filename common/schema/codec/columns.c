/* See columns.h. */
#include "common/schema/codec/columns.h"

#include "common/json/json_text.h"

/* The values of one cell, each after a comma. */
struct cell_values {
    struct buffer *out;
    size_t count;
    bool plain_text;
};

enum status columns_init(struct columns *columns, struct string list, struct filter *filter,
                         struct schema_problem *problem)
{
    struct string name;
    enum record_part part;

    *columns = (struct columns){0};
    if (list.size > 0 && filter_add_fields(&columns->owned, list, problem) != STATUS_OK) {
        return schema_fail(problem, STATUS_INVALID,
                           "columns are up to %d fields between commas, such as: total, customer.\"first name\"",
                           FILTER_COMPARISONS_MAX);
    }
    columns->paths = list.size > 0 ? columns->owned : filter;
    for (size_t field = 0; filter_next_field(columns->paths, &field, &name, &part); field++) {
        if (list.size > 0 || !string_is(name, "key")) { /* every table has the key already */
            columns->names[columns->count] = name;
            columns->fields[columns->count] = field;
            columns->parts[columns->count++] = part;
        }
    }
    return STATUS_OK;
}

void columns_deinit(struct columns *columns)
{
    filter_destroy(columns->owned);
    buffer_deinit(&columns->cell);
}

static void add_cell_value(void *context, struct string value)
{
    struct cell_values *values = context;

    json_append_char(values->out, ',');
    if (!values->plain_text) {
        json_append_raw(values->out, value);
    } else if (!json_append_string(values->out, value)) {
        return;
    }
    values->count++;
}

struct string columns_cell(struct columns *columns, size_t index, const struct record *record,
                           const struct decoded decoded[RECORD_PARTS])
{
    const enum record_part part = columns->parts[index];
    const struct filter_input input = search_input(part == RECORD_KEY ? record->key : record->value, &decoded[part]);
    struct buffer *cell = &columns->cell;
    struct cell_values values = {.out = cell, .plain_text = input.source == FILTER_TEXT};

    buffer_clear(cell);
    filter_visit(columns->paths, columns->fields[index], &input, add_cell_value, &values);
    if (values.count <= 1) {
        return values.count == 1 ? (struct string){(const char *)cell->data + 1, cell->size - 1} : STRING_NULL;
    }
    cell->data[0] = '[';
    json_append_char(cell, ']');
    return (struct string){(const char *)cell->data, cell->size};
}
