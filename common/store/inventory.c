/* See inventory.h. */
#include "common/store/inventory.h"

#include "common/base/assert.h"
#include "common/base/memory.h"

#include <stdio.h>
#include <stdlib.h>

void store_inventory_deinit(struct store_inventory *inventory)
{
    memory_free(inventory->items);
    *inventory = (struct store_inventory){0};
}

static void inventory_begin(struct store_inventory *inventory, const char *folder)
{
    inventory->count = 0;
    (void)snprintf(inventory->folder.text, sizeof(inventory->folder.text), "%s", folder);
}

static enum status inventory_end(struct store_inventory *inventory, enum status status)
{
    if (status != STATUS_OK) {
        store_inventory_deinit(inventory);
    }
    return status;
}

static bool inventory_add(void *context, const struct store_entry *entry)
{
    struct store_inventory *inventory = context;

    ASSERT(inventory->count == 0 || strcmp(inventory->items[inventory->count - 1].name.text, entry->name) < 0);
    MEMORY_GROW(inventory->items, inventory->capacity, inventory->count + 1);
    struct inventory_item *item = &inventory->items[inventory->count++];

    *item = (struct inventory_item){.size = entry->size, .written_ms = entry->written_ms};
    (void)snprintf(item->name.text, sizeof(item->name.text), "%s", entry->name);
    return true;
}

enum status store_inventory_load(struct store_inventory *inventory, struct store *store,
                                 struct store_call *call, const char *folder)
{
    inventory_begin(inventory, folder);
    return inventory_end(inventory, store_list(store, call, folder, NULL, inventory_add, inventory));
}

/* Ends the listing at the first object that is in a subfolder, and adds that folder. */
static bool inventory_add_folder(void *context, const struct store_entry *entry)
{
    struct store_inventory *inventory = context;
    const char *slash = strchr(entry->name + strlen(inventory->folder.text), '/');

    if (slash == NULL) {
        return true;
    }
    (void)inventory_add(inventory, entry);
    inventory->items[inventory->count - 1].name.text[slash + 1 - entry->name] = '\0';
    return false;
}

enum status store_inventory_load_folders(struct store_inventory *inventory, struct store *store,
                                         struct store_call *call, const char *folder)
{
    char after[STORE_NAME_MAX + 1];
    enum status status;
    size_t known;

    inventory_begin(inventory, folder);
    do {
        known = inventory->count;
        if (known > 0) {
            /* The tilde sorts after every character of a valid name. */
            (void)snprintf(after, sizeof(after), "%s~", inventory->items[known - 1].name.text);
        }
        status = store_list(store, call, folder, known > 0 ? after : NULL, inventory_add_folder, inventory);
    } while (status == STATUS_OK && inventory->count > known);
    return inventory_end(inventory, status);
}

static int inventory_compare(const void *name, const void *item)
{
    return strcmp(name, ((const struct inventory_item *)item)->name.text);
}

const struct inventory_item *store_inventory_find(const struct store_inventory *inventory, const char *name)
{
    return inventory->count > 0
               ? bsearch(name, inventory->items, inventory->count, sizeof(*inventory->items), inventory_compare)
               : NULL;
}

enum status store_inventory_erase(const struct store_inventory *inventory, struct store *store, struct store_call *call,
                                  const bool *kept)
{
    const char *names[STORE_REMOVE_MAX];
    enum status status = STATUS_OK;
    size_t count = 0;

    /* Backwards and folder by folder, so that a manifest goes before the data objects that it names. */
    for (size_t i = inventory->count; i > 0 && status == STATUS_OK; i--) {
        if (kept == NULL || !kept[i - 1]) {
            names[count++] = inventory->items[i - 1].name.text;
        }
        if (count > 0 && (i == 1 || count == STORE_REMOVE_MAX ||
                          !store_names_share_folder(names[0], inventory->items[i - 2].name.text))) {
            status = store_remove_many(store, call, names, count);
            count = 0;
        }
    }
    return status;
}

enum status store_inventory_erase_folder(struct store *store, struct store_call *call, const char *folder)
{
    struct store_inventory inventory = {0};

    ASSERT(folder[0] != '\0');
    enum status status = store_inventory_load(&inventory, store, call, folder);

    status = status == STATUS_OK ? store_inventory_erase(&inventory, store, call, NULL) : status;
    store_inventory_deinit(&inventory);
    return status;
}
