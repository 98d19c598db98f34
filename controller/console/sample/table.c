/* See table.h. */
#include "controller/console/sample/table.h"

#include "common/base/assert.h"
#include "common/base/hash.h"
#include "common/base/memory.h"
#include "common/base/url.h"

#include <ctype.h>
#include <stdlib.h>

#define TEXTS_SHOWN 10
/* Few users page further, so only so many rows are sorted until one does. */
#define FIRST_ROWS 100

void *dataset_create(size_t size, const struct image *image)
{
    struct dataset *dataset = memory_alloc_zero(1, size);

    atomic_init(&dataset->references, 1);
    arena_init(&dataset->arena, SIZE_MAX / 2);
    pthread_mutex_init(&dataset->lock, NULL);
    dataset->image = image != NULL ? image_ref(image) : NULL;
    return dataset;
}

void *dataset_ref(struct dataset *dataset)
{
    atomic_fetch_add(&dataset->references, 1);
    return dataset;
}

void dataset_unref(struct dataset *dataset)
{
    while (dataset != NULL && atomic_fetch_sub(&dataset->references, 1) == 1) {
        struct dataset *base = dataset->base;

        for (struct table *table = dataset->tables; table != NULL; table = table->next) {
            buffer_deinit(&table->rows);
            buffer_deinit(&table->names);
            for (size_t i = 0; i < TABLE_SELECTIONS; i++) {
                memory_free(table->selections[i].rows);
            }
        }
        image_unref(dataset->image);
        arena_deinit(&dataset->arena);
        pthread_mutex_destroy(&dataset->lock);
        memory_free(dataset);
        dataset = base;
    }
}

struct table *table_create(struct dataset *dataset, const struct row_type *type)
{
    struct table *table = arena_need(&dataset->arena, 1, sizeof(*table));

    ASSERT(type->size <= ROW_SIZE_MAX);
    *table = (struct table){.type = type, .dataset = dataset, .next = dataset->tables};
    dataset->tables = table;
    return table;
}

static const void *cell_of(const void *row, const struct column *column)
{
    return (const char *)row + column->offset;
}

static void append_lowercase(struct buffer *out, struct string text)
{
    uint8_t *folded = buffer_reserve(out, text.size + 1);

    for (size_t i = 0; i < text.size; i++) {
        folded[i] = (uint8_t)tolower((unsigned char)text.data[i]);
    }
    out->size += text.size;
}

/* A search reads this one copy in order. Following each row's pointers instead takes several times as long. */
static void add_names(struct table *table, const void *row)
{
    for (const struct column *column = table->type->columns; column->name != NULL; column++) {
        if (column->kind == COLUMN_NAME) {
            const struct string *name = cell_of(row, column);

            buffer_append(&table->names, &name->size, sizeof(name->size));
            append_lowercase(&table->names, *name);
        }
    }
}

void table_add(struct table *table, const void *row)
{
    add_names(table, row);
    buffer_append(&table->rows, row, table->type->size);
    table->count++;
}

static int compare_first_cells(const void *left, const void *right, void *context)
{
    const struct column *first = ((const struct table *)context)->type->columns;

    return string_compare(*(const struct string *)cell_of(left, first), *(const struct string *)cell_of(right, first));
}

void table_sort(struct table *table)
{
    ASSERT(table->type->columns->kind == COLUMN_NAME);
    if (table->count > 0) {
        qsort_r(table->rows.data, table->count, table->type->size, compare_first_cells, table);
    }
    buffer_clear(&table->names);
    for (size_t i = 0; i < table->count; i++) {
        add_names(table, table_row(table, i));
    }
}

void *table_row(const struct table *table, size_t index)
{
    return table->rows.data + index * table->type->size;
}

const struct column *table_sort_column(const struct row_type *type, struct string name)
{
    for (const struct column *column = type->columns; column->name != NULL; column++) {
        if (string_is(name, column->name) && column->kind < COLUMN_IDS) {
            return column;
        }
    }
    return NULL;
}

/* --- output --- */

void value_real(struct json_writer *json, double value)
{
    if (!(value >= 0 && value < 1e300)) {
        json_null(json);
    } else {
        json_real(json, value >= 1 && value < 1e12 ? (double)(int64_t)(value * 1000 + 0.5) / 1000 : value);
    }
}

static bool cell_is_null(const struct column *column, const void *cell)
{
    switch (column->kind) {
    case COLUMN_NAME:
    case COLUMN_TEXT:
    case COLUMN_RANKED:
        return ((const struct string *)cell)->data == NULL;
    case COLUMN_COUNT:
        return *(const int64_t *)cell < 0;
    case COLUMN_SIGNED:
        return *(const int64_t *)cell == UNKNOWN_SIGNED;
    case COLUMN_REAL:
        return *(const double *)cell < 0;
    default:
        return false;
    }
}

static void write_percent_encoded(struct json_writer *json, struct string text)
{
    struct buffer out;

    buffer_init(&out);
    (void)buffer_reserve(&out, text.size);
    url_encode(text, &out);
    json_string(json, (struct string){(const char *)out.data, out.size});
    buffer_deinit(&out);
}

static void cell_write(const struct column *column, const void *cell, struct json_writer *json)
{
    const struct ids *ids = cell;
    const struct texts *texts = cell;

    switch (column->kind) {
    case COLUMN_NAME:
    case COLUMN_TEXT:
    case COLUMN_RANKED:
        json_string(json, *(const struct string *)cell);
        break;
    case COLUMN_COUNT:
    case COLUMN_SIGNED:
        json_number(json, *(const int64_t *)cell);
        break;
    case COLUMN_REAL:
        value_real(json, *(const double *)cell);
        break;
    case COLUMN_BOOL:
        json_bool(json, *(const bool *)cell);
        break;
    case COLUMN_IDS:
        json_begin_array(json);
        for (size_t i = 0; i < ids->count; i++) {
            json_number(json, ids->items[i]);
        }
        json_end_array(json);
        break;
    case COLUMN_TEXTS:
        json_begin_array(json);
        for (size_t i = 0; i < texts->count && i < TEXTS_SHOWN; i++) {
            json_string(json, texts->items[i]);
        }
        json_end_array(json);
        json_member_number(json, "topic_count", (int64_t)texts->count);
        break;
    case COLUMN_QUERY:
        write_percent_encoded(json, *(const struct string *)cell);
        break;
    }
}

/* The row as the viewer may see it, which may be in `copy`. */
static const void *row_seen(const struct row_type *type, const void *row, const struct viewer *viewer, void *copy)
{
    if (type->censor == NULL || viewer->acls == NULL) {
        return row;
    }
    memcpy(copy, row, type->size);
    type->censor(copy, viewer->acls);
    return copy;
}

void row_write(const struct row_type *type, const void *row, const struct viewer *viewer, struct json_writer *json)
{
    max_align_t copy[ROW_SIZE_MAX / sizeof(max_align_t)];

    row = row_seen(type, row, viewer, copy);
    json_begin_object(json);
    for (const struct column *column = type->columns; column->name != NULL; column++) {
        json_name(json, column->name);
        if (column->sight > viewer->sight || cell_is_null(column, cell_of(row, column))) {
            json_null(json);
        } else {
            cell_write(column, cell_of(row, column), json);
        }
    }
    json_end_object(json);
}

/* --- selecting --- */

/* Goes through a table's `names`, row by row. */
struct search {
    struct buffer part; /* in lowercase */
    const uint8_t *next;
};

/* A text that ends in * is also a prefix, as in the command and in ACLs. */
static bool name_matches(const uint8_t *name, size_t size, const struct buffer *part)
{
    const size_t prefix = part->size - 1;

    return memmem(name, size, part->data, part->size) != NULL ||
           (prefix > 0 && part->data[prefix] == '*' && size >= prefix && memcmp(name, part->data, prefix) == 0);
}

static bool next_row_matches(const struct row_type *type, const struct viewer *viewer, struct search *search)
{
    bool found = search->part.size == 0;

    for (const struct column *column = type->columns; search->part.size > 0 && column->name != NULL; column++) {
        if (column->kind == COLUMN_NAME) {
            size_t size;

            memcpy(&size, search->next, sizeof(size));
            search->next += sizeof(size);
            found = found || (column->sight <= viewer->sight && name_matches(search->next, size, &search->part));
            search->next += size;
        }
    }
    return found;
}

/* What a row is sorted by, as its viewer sees it: the order must not give away hidden values. */
struct sort_key {
    struct string text;
    long double number; /* holds every int64_t */
    uint32_t row;
    bool null;
};

static struct sort_key sort_key_of(const struct column *column, const void *row, const struct viewer *viewer)
{
    const void *cell = cell_of(row, column);
    struct sort_key key = {.null = column->sight > viewer->sight || cell_is_null(column, cell)};

    if (key.null) {
        return key;
    }
    if (column->kind == COLUMN_NAME || column->kind == COLUMN_TEXT) {
        key.text = *(const struct string *)cell;
    } else if (column->kind == COLUMN_RANKED) {
        key.number = (long double)((const struct ranked *)cell)->rank;
    } else if (column->kind == COLUMN_REAL) {
        key.number = *(const double *)cell;
    } else {
        key.number = (long double)(column->kind == COLUMN_BOOL ? *(const bool *)cell : *(const int64_t *)cell);
    }
    return key;
}

static int compare_keys(const void *left, const void *right, void *descending)
{
    const struct sort_key *a = left;
    const struct sort_key *b = right;
    int order = (a->number > b->number) - (a->number < b->number);

    if (a->null != b->null) {
        return a->null ? 1 : -1;
    }
    order = order != 0 ? order : string_compare(a->text, b->text);
    if (order == 0) {
        return (a->row > b->row) - (a->row < b->row);
    }
    return *(const bool *)descending ? -order : order;
}

static size_t rows_wanted(const struct table *table, const struct page *page)
{
    const bool first = page->offset <= FIRST_ROWS && page->limit <= FIRST_ROWS - page->offset;

    return first && table->count > FIRST_ROWS ? FIRST_ROWS : table->count;
}

/* Keeps the `wanted` first of the keys that it is offered, in no order until it is cut. */
struct ranking {
    struct sort_key *keys; /* room for twice `wanted` */
    size_t count;
    size_t wanted;
    bool descending;
    bool full; /* it has been cut, so no key after keys[wanted - 1] is wanted */
};

static void ranking_cut(struct ranking *ranking)
{
    qsort_r(ranking->keys, ranking->count, sizeof(*ranking->keys), compare_keys, &ranking->descending);
    ranking->full = ranking->count >= ranking->wanted;
    ranking->count = ranking->full ? ranking->wanted : ranking->count;
}

static void ranking_offer(struct ranking *ranking, const struct sort_key *key)
{
    if (!ranking->full || compare_keys(key, &ranking->keys[ranking->wanted - 1], &ranking->descending) < 0) {
        ranking->keys[ranking->count++] = *key;
    }
    if (ranking->count == 2 * ranking->wanted) {
        ranking_cut(ranking);
    }
}

static void select_rows(const struct table *table, const struct viewer *viewer, const struct page *page,
                        struct selection *selection)
{
    const struct row_type *type = table->type;
    struct ranking ranking = {.wanted = rows_wanted(table, page), .descending = page->descending};
    max_align_t copy[ROW_SIZE_MAX / sizeof(max_align_t)];
    struct search search = {.next = table->names.data};

    ranking.keys = memory_resize(NULL, 2 * ranking.wanted + 1, sizeof(*ranking.keys));
    append_lowercase(&search.part, page->search);
    for (size_t i = 0; i < table->count; i++) {
        const void *row = table_row(table, i);

        if (!next_row_matches(type, viewer, &search) ||
            (viewer->acls != NULL && type->visible != NULL && !type->visible(row, viewer->acls))) {
            continue;
        }
        row = row_seen(type, row, viewer, copy);
        struct sort_key key =
            page->sort != NULL ? sort_key_of(page->sort, row, viewer) : (struct sort_key){.number = (long double)i};

        key.row = (uint32_t)i;
        if ((page->filter.data == NULL || type->passes(row, page->filter)) &&
            (!page->only_positive || key.number > 0)) {
            selection->count++;
            ranking_offer(&ranking, &key);
        }
    }
    ranking_cut(&ranking);
    selection->rows = memory_resize(NULL, ranking.count + 1, sizeof(*selection->rows));
    for (size_t i = 0; i < ranking.count; i++) {
        selection->rows[i] = ranking.keys[i].row;
    }
    memory_free(ranking.keys);
    buffer_deinit(&search.part);
}

static uint64_t hash_text(struct string text)
{
    return text.data != NULL ? hash_keyed(text.data, text.size) : 0;
}

uint64_t viewer_key(const struct viewer *viewer)
{
    const struct acl_view *acls = viewer->acls;
    const uint64_t parts[] = {viewer->sight, acls != NULL ? acl_set_hash(acls->set) : 0,
                              acls != NULL ? hash_text(acls->principal) : 0,
                              acls != NULL ? hash_text(acls->groups) : 0,
                              acls != NULL ? hash_text(acls->address) : 0};

    return hash_keyed(parts, sizeof(parts));
}

static uint64_t selection_key(const struct table *table, const struct viewer *viewer, const struct page *page)
{
    const uint64_t parts[] = {viewer_key(viewer),      (uintptr_t)page->sort,   page->descending,
                              page->only_positive,     hash_text(page->search), hash_text(page->filter),
                              rows_wanted(table, page)};

    return hash_keyed(parts, sizeof(parts));
}

/* With the lock held. */
static struct selection *find_selection(struct table *table, uint64_t key)
{
    for (size_t i = 0; i < TABLE_SELECTIONS; i++) {
        if (table->selections[i].rows != NULL && table->selections[i].key == key) {
            return &table->selections[i];
        }
    }
    return NULL;
}

/* Rows are immutable, so they are selected and written without the lock, which other requests need. */
size_t table_write(struct table *table, const struct viewer *viewer, const struct page *page, struct json_writer *json)
{
    struct selection made = {.key = selection_key(table, viewer, page)};
    struct selection *selection;

    pthread_mutex_lock(&table->dataset->lock);
    selection = find_selection(table, made.key);
    if (selection == NULL) {
        pthread_mutex_unlock(&table->dataset->lock);
        select_rows(table, viewer, page, &made);
        pthread_mutex_lock(&table->dataset->lock);
        selection = find_selection(table, made.key);
        selection = selection != NULL ? selection : &table->selections[table->selections_made++ % TABLE_SELECTIONS];
        memory_free(selection->rows);
        *selection = made;
    }
    const size_t total = selection->count;
    const size_t left = page->offset < total ? total - page->offset : 0;
    const size_t count = left < page->limit ? left : page->limit;
    uint32_t *rows = memory_alloc_zero(count + 1, sizeof(*rows));

    for (size_t i = 0; i < count; i++) {
        rows[i] = selection->rows[page->offset + i];
    }
    pthread_mutex_unlock(&table->dataset->lock);
    json_begin_array(json);
    for (size_t i = 0; i < count && (page->output == NULL || page->output->size < PAGE_OUTPUT_MAX); i++) {
        row_write(table->type, table_row(table, rows[i]), viewer, json);
    }
    json_end_array(json);
    memory_free(rows);
    return total;
}
