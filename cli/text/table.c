/* Tables: see table.h. Cells are kept as text until the widths of all are known. */
#include "cli/text/table.h"

#include "cli/text/text.h"
#include "common/base/assert.h"
#include "common/base/format.h"

#include <locale.h>
#include <stdarg.h>
#include <stdio.h>
#include <wchar.h>

#define CELL_SIZE_MAX 1024
#define GAP 2

/* Returns the terminal columns of the first character of `text`, and sets *size to its bytes. A character that the C
 * library does not know takes one column. Needs the locale that table_print selects. */
static size_t character_width(const char *text, size_t *size)
{
    mbstate_t state = {0};
    wchar_t character;

    *size = mbrtowc(&character, text, strnlen(text, 4), &state);
    if (*size > 4) {
        *size = 1;
        return ((unsigned char)*text & 0xc0) != 0x80;
    }
    const int width = wcwidth(character);

    return width >= 0 ? (size_t)width : 1;
}

static size_t text_width(const char *text)
{
    size_t width = 0;

    for (size_t size; *text != '\0'; text += size) {
        width += character_width(text, &size);
    }
    return width;
}

void table_init(struct table *table, const char *headings)
{
    *table = (struct table){0};
    buffer_init(&table->text);
    while (*headings != '\0') {
        const char *end = strchr(headings, ' ');
        size_t size = end != NULL ? (size_t)(end - headings) : strlen(headings);
        const char *next = headings + size + (end != NULL);

        ASSERT(size > 0);
        ASSERT(table->columns < TABLE_COLUMNS_MAX);
        if (headings[size - 1] == '>') {
            table->right[table->columns] = true;
            size--;
        }
        buffer_append(&table->text, headings, size);
        buffer_append(&table->text, "", 1);
        table->columns++;
        table->cells++;
        headings = next;
    }
    ASSERT(table->columns > 0);
}

void table_deinit(struct table *table)
{
    buffer_deinit(&table->text);
}

void table_string(struct table *table, struct string text)
{
    text_append_shown(&table->text, text);
    buffer_append(&table->text, "", 1);
    table->cells++;
}

void table_cell(struct table *table, const char *format, ...)
{
    char cell[CELL_SIZE_MAX];
    va_list list;

    va_start(list, format);
    format_message(cell, sizeof(cell), format, list);
    va_end(list);
    table_string(table, string_of(cell));
}

size_t table_rows(const struct table *table)
{
    return table->cells / table->columns - 1;
}

/* Appends at most `limit` columns of `text`; a cut one ends in a tilde. */
static void append_cut(struct buffer *out, const char *text, size_t limit)
{
    size_t width = 0;
    const char *end = text;

    if (text_width(text) <= limit) {
        buffer_append(out, text, strlen(text));
        return;
    }
    for (size_t size; *end != '\0'; end += size) {
        width += character_width(end, &size);
        if (width >= limit) {
            break;
        }
    }
    buffer_append(out, text, (size_t)(end - text));
    buffer_append(out, "~", 1);
}

static void append_rows(const struct table *table, size_t width, struct buffer *out)
{
    size_t widths[TABLE_COLUMNS_MAX] = {0};
    const char *cell = (const char *)table->text.data;

    ASSERT(table->cells % table->columns == 0);
    for (size_t i = 0; i < table->cells; i++, cell += strlen(cell) + 1) {
        const size_t wide = text_width(cell);

        if (wide > widths[i % table->columns]) {
            widths[i % table->columns] = wide;
        }
    }
    cell = (const char *)table->text.data;
    for (size_t i = 0, used = 0; i < table->cells; i++, cell += strlen(cell) + 1) {
        const size_t column = i % table->columns;
        const bool last = column + 1 == table->columns;
        const size_t pad = widths[column] - text_width(cell);

        if (table->right[column]) {
            buffer_append_format(out, "%*s", (int)pad, "");
        }
        if (last && width > used) {
            append_cut(out, cell, width - used > 8 ? width - used : 8);
        } else {
            buffer_append(out, cell, strlen(cell));
        }
        if (last) {
            buffer_append(out, "\n", 1);
            used = 0;
        } else {
            buffer_append_format(out, "%*s", (int)((table->right[column] ? 0 : pad) + GAP), "");
            used += widths[column] + GAP;
        }
    }
}

void table_print(const struct table *table, size_t width, struct buffer *out)
{
    /* The output is UTF-8 whatever the user's locale is, so the widths must be those of UTF-8 too. */
    const locale_t utf8 = newlocale(LC_CTYPE_MASK, "C.UTF-8", (locale_t)0);
    const locale_t before = uselocale(utf8);

    append_rows(table, width, out);
    (void)uselocale(before);
    if (utf8 != (locale_t)0) {
        freelocale(utf8);
    }
}

char *size_format(int64_t bytes, char text[SIZE_TEXT_MAX])
{
    static const char *const units[] = {"B", "KiB", "MiB", "GiB", "TiB", "PiB", "EiB"};
    double value = (double)bytes;
    size_t unit = 0;

    while (value >= 1024 && unit + 1 < ARRAY_COUNT(units)) {
        value /= 1024;
        unit++;
    }
    (void)snprintf(text, SIZE_TEXT_MAX, "%.*f %s", unit == 0 ? 0 : 1, value, units[unit]);
    return text;
}

void table_size(struct table *table, int64_t bytes)
{
    char text[SIZE_TEXT_MAX];

    table_cell(table, "%s", bytes < 0 ? "-" : size_format(bytes, text));
}
