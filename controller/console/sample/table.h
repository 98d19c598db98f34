/* Every list of the API is a table: rows of one struct, whose columns are described once and then serve JSON output,
 * sorting, searching and the hiding of values. Tables live in a dataset, which is filled by one thread and then shared
 * by reference count. A table remembers its recent selections, so a page costs its own rows and not the whole list. */
#ifndef CONSOLE_TABLE_H
#define CONSOLE_TABLE_H

#include "common/json/json.h"
#include "common/metadata/acls.h"

#include <pthread.h>
#include <stdatomic.h>

/* A number that is not known. JSON shows null for it, and for every negative value of COLUMN_COUNT and COLUMN_REAL. */
#define UNKNOWN (-1)
#define UNKNOWN_SIGNED INT64_MIN
#define ROW_SIZE_MAX 256
#define PAGE_OUTPUT_MAX (4U << 20)

/* How much a viewer sees; each includes those before it. */
enum sight { SIGHT_METRICS, SIGHT_USER, SIGHT_CLUSTER };

struct viewer {
    const struct acl_view *acls; /* NULL: unrestricted */
    enum sight sight;
};

/* Equal for viewers who see the same. Users cannot provoke a collision, because the hash has a secret. */
uint64_t viewer_key(const struct viewer *viewer);

/* A word that sorts by its rank. */
struct ranked {
    struct string text;
    int64_t rank;
};

struct ids {
    const int32_t *items;
    size_t count;
};

struct texts {
    const struct string *items;
    size_t count;
};

enum column_kind {
    COLUMN_NAME,   /* struct string, searched */
    COLUMN_TEXT,   /* struct string */
    COLUMN_RANKED, /* struct ranked */
    COLUMN_COUNT,  /* int64_t */
    COLUMN_SIGNED, /* int64_t */
    COLUMN_REAL,   /* double */
    COLUMN_BOOL,   /* bool */
    COLUMN_IDS,    /* struct ids; cannot be sorted by, like the next two */
    COLUMN_TEXTS,  /* struct texts of topics: the first 10 are shown, and the member `topic_count` follows */
    COLUMN_QUERY,  /* struct string, shown percent-encoded */
};

struct column {
    const char *name; /* NULL ends a list */
    size_t offset;
    enum column_kind kind;
    enum sight sight; /* with less the value is null */
};

struct row_type {
    size_t size;
    const struct column *columns;
    /* Each may be NULL. The first two are called for restricted viewers only; `censor` gets a copy of the row. */
    bool (*visible)(const void *row, const struct acl_view *acls);
    void (*censor)(void *row, const struct acl_view *acls);
    bool (*passes)(const void *row, struct string filter);
};

/* The first member of whatever is shared. */
struct dataset {
    atomic_uint references;
    struct arena arena;
    struct image *image;   /* from which rows may borrow; a reference, or NULL */
    struct dataset *base; /* likewise */
    pthread_mutex_t lock;  /* of the tables' selections */
    struct table *tables;
};

/* `size` zeroed bytes that begin with a dataset with one reference. Takes a reference to `image`, unless NULL. */
void *dataset_create(size_t size, const struct image *image);
void *dataset_ref(struct dataset *dataset);
void dataset_unref(struct dataset *dataset); /* NULL is allowed */

#define TABLE_SELECTIONS 8

struct table {
    const struct row_type *type;
    size_t count;
    bool incomplete; /* a node did not respond */
    /* Private. */
    struct dataset *dataset;
    struct table *next;
    struct buffer rows;
    struct buffer names; /* each COLUMN_NAME of each row in lowercase, after its size as a size_t */
    struct selection {
        uint64_t key;
        uint32_t *rows; /* NULL: unused */
        size_t count;   /* of the rows on all pages, which may be more than `rows` has */
    } selections[TABLE_SELECTIONS];
    size_t selections_made;
};

struct table *table_create(struct dataset *dataset, const struct row_type *type);
/* Copies the row; what it points to must live as long as the dataset. Not after the first table_write. */
void table_add(struct table *table, const void *row);
/* Orders the rows by the first column, which must be a text. Not after the first table_write. */
void table_sort(struct table *table);
/* Valid until the next table_add. A search does not see changes to a COLUMN_NAME. */
void *table_row(const struct table *table, size_t index);
/* The column by which the API may sort under this name, or NULL. */
const struct column *table_sort_column(const struct row_type *type, struct string name);

struct page {
    const struct column *sort; /* NULL: the order of the table */
    bool descending;
    bool only_positive;   /* in the column `sort` */
    struct string search; /* a part of a COLUMN_NAME, in any ASCII case; may be empty */
    struct string filter; /* for the type's `passes`; null: none */
    size_t offset;
    size_t limit;
    const struct buffer *output; /* the writer's; the page ends once it has PAGE_OUTPUT_MAX bytes. May be NULL */
};

/* Writes the page as an array, and returns the number of rows on all pages. On any thread. */
size_t table_write(struct table *table, const struct viewer *viewer, const struct page *page, struct json_writer *json);
/* Writes one row as an object. */
void row_write(const struct row_type *type, const void *row, const struct viewer *viewer, struct json_writer *json);
/* Null if the value is negative. */
void value_real(struct json_writer *json, double value);

#endif
