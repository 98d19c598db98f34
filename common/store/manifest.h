/* A manifest lists a partition's data objects: the newest ones itself, older ones through sealed pages. Each change is
 * stored as a new manifest under a new name. Pages never change, and are shared by successive manifests.
 *
 * The pages and then the objects never overlap, and cover the offsets from `start_offset` to `end_offset` without a
 * gap. Some may lie below the start. Their names may be another cluster's or topic's, after a restore or an undelete.
 *
 * Functions that take a store block, and set the call's problem when they fail. Besides the statuses of store_get they
 * return CORRUPT for damaged bytes and UNSUPPORTED for a later format version. */
#ifndef STORE_MANIFEST_H
#define STORE_MANIFEST_H

#include "common/store/object.h"

/* A manifest with this many objects of its own should be sealed. */
#define MANIFEST_PAGE_OBJECTS THRESHOLD("store.page_objects", 1000U, 2, 6)
/* Of an encoded manifest or page: about 400,000 names. One limit thus covers the index of every entry. */
#define MANIFEST_BYTES_MAX (192U << 20) /* room for the largest producer snapshot */

/* Entries in the order of their offsets. It is also the contents of a page. */
struct object_list {
    struct object_entry *entries;
    uint32_t count;
};

struct manifest_epoch {
    int32_t epoch;
    int64_t start_offset;
};

/* An object that the partition no longer needs. It stays for a while, for readers of an earlier manifest. */
struct manifest_garbage {
    struct store_name name;
    int64_t since_ms; /* wall clock */
};

/* Owns its arrays. A zeroed manifest is empty at offset 0. To begin elsewhere, set both offsets. */
struct manifest {
    int64_t sequence;     /* the writer's; not negative */
    int64_t written_ms;   /* the writer's wall clock */
    int64_t start_offset; /* the remote start: records below it are deleted */
    int64_t end_offset;   /* the remote end */
    /* A page's entry describes only those of its objects that are still listed. The page's other objects, which end at
     * or below the entry's base_offset, may have been deleted. */
    struct object_list pages;
    struct object_list objects;
    struct manifest_epoch *epochs; /* both fields ascend; the last is the epoch at the remote end */
    uint32_t epoch_count;
    struct manifest_garbage *garbage; /* in the order in which it was added */
    uint32_t garbage_count;
    struct open_transaction *open; /* at the remote end */
    uint32_t open_count;
    /* The producers' last batches as the uploading leader knew them, in the format of a producer snapshot. Some may
     * lie above the remote end. */
    struct buffer producers;
};

/* Leaves it zeroed. */
void manifest_deinit(struct manifest *manifest);
void object_list_deinit(struct object_list *list);
/* Overwrites `to` with a deep copy. */
void manifest_copy(struct manifest *to, const struct manifest *from);

/* Queries. */

/* The index of the first entry that ends after `offset`; `count` if there is none. */
uint32_t object_list_find(const struct object_list *list, int64_t offset);
/* Bytes of record batches, and number of data objects, including those in pages. */
uint64_t manifest_bytes(const struct manifest *manifest);
uint64_t manifest_object_count(const struct manifest *manifest);
/* The leader epoch of `offset`; -1 before the first. */
int32_t manifest_epoch_of(const struct manifest *manifest, int64_t offset);
/* Bytes of memory that it owns, for a cache's limit. */
size_t manifest_memory(const struct manifest *manifest);

/* Changes, normally to a copy. */

/* `entry` must begin at the manifest's end, and end after it. */
void manifest_append(struct manifest *manifest, const struct object_entry *entry);
/* Replaces the open transactions by a copy of `open`. */
void manifest_set_open(struct manifest *manifest, const struct open_transaction *open, uint32_t count);
/* Replaces the producers by a copy. */
void manifest_set_producers(struct manifest *manifest, struct bytes producers);
/* Does nothing unless `epoch` is greater than the last. An epoch that began at or after `start_offset` is replaced. */
void manifest_add_epoch(struct manifest *manifest, int32_t epoch, int64_t start_offset);
/* Moves the manifest's own objects, at least one, into a page, and appends the page's bytes to `out`. The caller must
 * store them as `name` before it stores the manifest. */
void manifest_seal(struct manifest *manifest, const struct store_name *name, struct buffer *out);
/* Raises the start to `start_offset`, and the end too if it is lower. Forgets the epochs that end before the start.
 * Objects stay listed until manifest_trim. */
void manifest_advance_start(struct manifest *manifest, int64_t start_offset);
/* Moves objects that end at or below the start to the garbage. If the manifest has pages, `first_page` is the contents
 * of the first one, and only that page is trimmed; it becomes garbage with its last object. With NULL nothing changes
 * then. Returns true if another call, with the page that is the first one now, may find more. */
bool manifest_trim(struct manifest *manifest, const struct object_list *first_page, int64_t now_ms);
void manifest_add_garbage(struct manifest *manifest, const struct store_name *name, int64_t now_ms);
/* Forgets the first `count` names of the garbage, after their objects have been removed. */
void manifest_forget_garbage(struct manifest *manifest, uint32_t count);

/* Storage. A manifest contains its own name, so that no other manifest can pass for it. After a failure the result of
 * decoding or loading is empty. */

/* Appends to `out`. TOO_LARGE: it would exceed MANIFEST_BYTES_MAX. INVALID: it breaks the rules above. */
MUST_USE enum status manifest_encode(const struct manifest *manifest, const char *name, struct buffer *out);
MUST_USE enum status manifest_decode(struct bytes input, const char *name, struct manifest *manifest);
MUST_USE enum status manifest_save(struct store *store, struct store_call *call, const char *name,
                                   const struct manifest *manifest);
MUST_USE enum status manifest_load(struct store *store, struct store_call *call, const char *name,
                                   struct manifest *manifest);
void manifest_page_encode(const struct object_list *page, struct buffer *out);
/* `entry` is one of a manifest's pages. The result has all objects that the page was sealed with. */
MUST_USE enum status manifest_page_decode(struct bytes input, const struct object_entry *entry,
                                          struct object_list *page);
MUST_USE enum status manifest_page_load(struct store *store, struct store_call *call, const struct object_entry *entry,
                                        struct object_list *page);

#endif
