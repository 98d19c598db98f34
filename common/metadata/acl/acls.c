/* Stores the ACLs of an image and selects them by filter. */
#include "common/metadata/acl/acl_set.h"

#include "common/base/hash.h"
#include "common/base/memory.h"
#include "common/metadata/parts.h"
#include "common/metadata/records.h"

static const void *item_key(const void *item)
{
    return &((const struct acl_item *)item)->stored.acl;
}

static int item_compare(const void *item, const void *key)
{
    return acl_compare(item_key(item), key);
}

static const void *item_id(const void *item)
{
    return &((const struct acl_item *)item)->stored.id;
}

static int item_compare_id(const void *item, const void *key)
{
    return memcmp(item_id(item), key, sizeof(struct uuid));
}

static const struct ordered_type items_by_value = {item_key, item_compare, NULL, memory_free};
static const struct ordered_type items_by_id = {item_id, item_compare_id, NULL, memory_free};

static struct acl_item *item_create(const struct stored_acl *from)
{
    struct acl_item *item =
        memory_alloc(sizeof(*item) + from->acl.name.size + from->acl.principal.size + from->acl.host.size);
    char *at = (char *)(item + 1);

    counted_init(&item->counted);
    item->stored = *from;
    item->stored.acl.name = pack_string(&at, from->acl.name);
    item->stored.acl.principal = pack_string(&at, from->acl.principal);
    item->stored.acl.host = pack_string(&at, from->acl.host);
    return item;
}

static uint32_t *index_count(struct acl_index *index, const struct acl *acl)
{
    const enum acl_shape literal = string_equal(acl->name, ACL_WILDCARD) ? ACL_SHAPE_WILDCARD : ACL_SHAPE_EXACT;

    return &index->counts[acl->resource_type][acl->pattern_type == ACL_PREFIXED ? ACL_SHAPE_PREFIX : literal];
}

static void index_copy(struct acl_index *copy, const struct acl_index *index)
{
    *copy = *index;
    ordered_copy(&copy->items, &index->items);
}

static void index_insert(struct acl_index *index, struct acl_item *item)
{
    counted_ref(&item->counted);
    ordered_insert(&index->items, item);
    ++*index_count(index, &item->stored.acl);
}

static void index_remove(struct acl_index *index, const struct acl *acl)
{
    --*index_count(index, acl);
    (void)ordered_remove(&index->items, acl);
}

static const void *principal_key(const void *item)
{
    return &((const struct principal_acls *)item)->principal;
}

static int principal_compare(const void *item, const void *key)
{
    return string_compare(((const struct principal_acls *)item)->principal, *(const struct string *)key);
}

static struct principal_acls *principal_create(struct string principal)
{
    struct principal_acls *item = memory_alloc_zero(1, sizeof(*item) + principal.size);
    char *at = (char *)(item + 1);

    counted_init(&item->counted);
    item->principal = pack_string(&at, principal);
    ordered_init(&item->index.items, &items_by_value);
    return item;
}

static void *principal_clone(const void *item)
{
    const struct principal_acls *from = item;
    struct principal_acls *copy = principal_create(from->principal);

    index_copy(&copy->index, &from->index);
    return copy;
}

static void principal_destroy(void *item)
{
    ordered_deinit(&((struct principal_acls *)item)->index.items);
    memory_free(item);
}

static const struct ordered_type principal_items = {principal_key, principal_compare, principal_clone,
                                                    principal_destroy};

struct acl_set *acl_set_create(void)
{
    struct acl_set *set = memory_alloc_zero(1, sizeof(*set));

    counted_init(&set->counted);
    ordered_init(&set->all.items, &items_by_value);
    ordered_init(&set->by_id, &items_by_id);
    ordered_init(&set->principals, &principal_items);
    return set;
}

struct acl_set *acl_set_ref(const struct acl_set *set)
{
    struct acl_set *counted = (struct acl_set *)(uintptr_t)set;

    counted_ref(&counted->counted);
    return counted;
}

void acl_set_unref(struct acl_set *set)
{
    if (set != NULL && counted_unref(&set->counted)) {
        ordered_deinit(&set->all.items);
        ordered_deinit(&set->by_id);
        ordered_deinit(&set->principals);
        memory_free(set);
    }
}

static struct acl_set *image_own_acls(struct image *image)
{
    struct acl_set *shared = image->acls;

    if (!counted_alone(&shared->counted)) {
        image->acls = acl_set_create();
        image->acls->hash = shared->hash;
        index_copy(&image->acls->all, &shared->all);
        ordered_copy(&image->acls->by_id, &shared->by_id);
        ordered_copy(&image->acls->principals, &shared->principals);
        acl_set_unref(shared);
    }
    return image->acls;
}

bool image_add_acl(struct image *image, const struct stored_acl *stored)
{
    struct principal_acls *principal;
    struct acl_item *item;
    struct acl_set *set;

    if (acl_set_has(image->acls, &stored->acl) || ordered_find(&image->acls->by_id, &stored->id) != NULL) {
        return false;
    }
    set = image_own_acls(image);
    principal = ordered_own(&set->principals, &stored->acl.principal);
    if (principal == NULL) {
        principal = principal_create(stored->acl.principal);
        ordered_insert(&set->principals, principal);
    }
    item = item_create(stored);
    set->hash += hash_bytes(&stored->id, sizeof(stored->id));
    ordered_insert(&set->by_id, item);
    index_insert(&set->all, item);
    index_insert(&principal->index, item);
    return true;
}

bool image_remove_acl(struct image *image, struct uuid id)
{
    const struct acl_item *item = ordered_find(&image->acls->by_id, &id);
    struct principal_acls *principal;
    struct acl_set *set;

    if (item == NULL) {
        return false;
    }
    set = image_own_acls(image);
    principal = ordered_own(&set->principals, &item->stored.acl.principal);
    index_remove(&principal->index, &item->stored.acl);
    if (principal->index.items.count == 0) {
        (void)ordered_remove(&set->principals, &item->stored.acl.principal);
    }
    index_remove(&set->all, &item->stored.acl);
    set->hash -= hash_bytes(&id, sizeof(id));
    /* Last, because this may free the item. */
    return ordered_remove(&set->by_id, &id);
}

const struct acl_set *image_acls(const struct image *image)
{
    return image->acls;
}

uint64_t acl_set_hash(const struct acl_set *set)
{
    return set->hash;
}

size_t acl_set_count(const struct acl_set *set)
{
    return set->all.items.count;
}

const struct stored_acl *acl_set_at(const struct acl_set *set, size_t index)
{
    return acl_index_at(&set->all, index);
}

bool acl_set_has(const struct acl_set *set, const struct acl *acl)
{
    return ordered_find(&set->all.items, acl) != NULL;
}

size_t acl_set_select(const struct acl_set *set, const struct acl *filter,
                      bool (*visit)(void *context, const struct stored_acl *stored), void *context)
{
    const bool one_pattern =
        filter->resource_type != ACL_RESOURCE_ANY && filter->pattern_type >= ACL_LITERAL && filter->name.data != NULL;
    const struct acl pattern = {
        .resource_type = filter->resource_type, .pattern_type = filter->pattern_type, .name = filter->name};
    const struct acl_index *index = &set->all;
    size_t examined = 0;

    if (filter->principal.data != NULL) {
        const struct principal_acls *principal = ordered_find(&set->principals, &filter->principal);

        if (principal == NULL) {
            return 0;
        }
        index = &principal->index;
    }
    for (size_t at = one_pattern ? ordered_lower_bound(&index->items, &pattern) : 0; at < index->items.count; at++) {
        const struct stored_acl *stored = acl_index_at(index, at);

        examined++;
        if ((one_pattern && !acl_same_pattern(&stored->acl, &pattern)) ||
            (acl_filter_selects(filter, &stored->acl) && !visit(context, stored))) {
            break;
        }
    }
    return examined;
}

void acl_record_add(struct record_list *records, const struct stored_acl *stored)
{
    struct access_control_entry_record *record = record_list_add(records, METADATA_ACCESS_CONTROL_ENTRY_RECORD);

    record->id = stored->id;
    record->resource_type = stored->acl.resource_type;
    record->resource_name = stored->acl.name;
    record->pattern_type = stored->acl.pattern_type;
    record->principal = stored->acl.principal;
    record->host = stored->acl.host;
    record->operation = stored->acl.operation;
    record->permission_type = stored->acl.permission;
}
